//! Authentication and authorisation in the node daemon, tested over HTTPS as nodes and browsers use it.

use std::time::{Duration, Instant};

use crate::common::{Cluster, PASSWORD, cluster};
use privileges::{Entrance, Permission, Privilege, Requirement, TABLE};

/// Creates `alice`, who is in haclient, and `bob`, who is not, and gives root a password.
const USERS: &str = "useradd alice -G haclient 2>/dev/null; useradd bob 2>/dev/null; \
    printf 'alice:a1\\nbob:b1\\nroot:r1\\n' | chpasswd && id alice bob";

impl Cluster {
    /// Status and body of a request to nodo1's daemon.
    fn ask(&self, path: &str, more: &str) -> (String, String) {
        let line = format!(
            "curl -sk --max-time 20 -w '\\n%{{http_code}}' {more} https://nodo1.example.com:2224/{path}"
        );
        let text = self.run("host", &line).1;
        let (body, code) = text.trim_end().rsplit_once('\n').unwrap_or(("", &text));
        (code.to_owned(), body.to_owned())
    }

    fn token(&self, user: &str, password: &str) -> String {
        self.ask("remote/auth", &format!("-d username={user} -d password={password}")).1
    }

    /// The HTTP status of a call with this token.
    fn call(&self, token: &str, name: &str, more: &str) -> String {
        self.ask(&format!("remote/{name}"), &format!("-b 'token={token}' {more}")).0
    }
}

/// A shell command that prints the entrance unless it refuses the user who has `$token` and the session in `/run/jar`.
fn unless_refused(entrance: Entrance<'_>) -> String {
    const SCRIPT: &str = "-b /run/jar -H 'X-Requested-With: XMLHttpRequest'";
    let (path, options, refusal) = match entrance {
        Entrance::Remote(name) => (format!("/remote/{name}"), "-b token=$token -d x=y".to_string(), " 403$"),
        Entrance::File(kind) => {
            let data = format!(r#"-d 'data_json={{"f":{{"type":"{kind}"}}}}'"#);
            ("/remote/remove_file".into(), format!("-b token=$token {data}"), " 403$")
        }
        Entrance::Command(pattern) => {
            let words: Vec<&str> =
                pattern.split(' ').map(|word| if word == "..." { "x" } else { word }).collect();
            ("/run_pcs".into(), format!("-b token=$token -d 'command={words:?}'"), " 403$")
        }
        Entrance::Api(name) => {
            let body = format!(r#"{{"command_name":"{name}","params":{{}},"options":{{}}}}"#);
            let options = format!("-b token=$token -H 'Content-Type: application/json' -d '{body}'");
            ("/api/v2/task/run".into(), options, "NOT_AUTHORIZED")
        }
        Entrance::Route(path @ "/manage/can-add-cluster-or-nodes") => (path.into(), SCRIPT.into(), " 403$"),
        Entrance::Route(path) => (path.into(), format!("{SCRIPT} -d x=y"), " 403$"),
    };
    let url = format!("https://nodo1.example.com:2224{path}");
    format!(
        "curl -sk -m 60 -w ' %{{http_code}}' {options} {url} | grep -q '{refusal}' || echo '{entrance:?}'\n"
    )
}

#[test]
fn a_reader_is_refused_at_every_entrance_that_needs_more() {
    let Some(c) = cluster("reader", 1) else { return };
    c.ok("nodo1", USERS);
    let settings = r#"{"format_version": 2, "data_version": 1, "clusters": [], "permissions": {"local_cluster":
        [{"type": "user", "name": "alice", "allow": ["read"]}]}}"#;
    c.ok("nodo1", &format!("printf %s '{settings}' > /var/lib/pcsd/pcs_settings.conf"));
    let token = c.token("alice", "a1");
    c.ask("login", "-c /run/jar -d username=alice -d password=a1");
    assert_eq!(c.ask("manage/nodes", "-b /run/jar").0, "200");
    let state = "cibadmin -Q -o configuration; cd /var/lib/pcsd; md5sum known-hosts pcs_settings.conf /etc/corosync/*.conf";
    let before = c.ok("nodo1", state);
    for rule in TABLE {
        let requirement = rule.privilege.requirement();
        if !matches!(
            requirement,
            Requirement::Nothing | Requirement::Login | Requirement::Has(Permission::Read)
        ) {
            let script: String = rule.entrances().map(unless_refused).collect();
            assert_eq!(c.ok("host", &format!("token={token}\n{script}")), "", "{:?}", rule.privilege);
        }
    }
    for action in web::actions::all().filter(|action| action.privilege != Privilege::View) {
        let form = format!("-b /run/jar -d do={} -d step=go", action.name);
        assert_eq!(c.ask("manage/do", &form).0, "403", "{}", action.name);
    }
    assert_eq!(c.ok("nodo1", state), before);

    // The commands are those of docs/how-to/monitoring.md. This token reads metrics and nothing else.
    let token = c.ok("nodo1", "relevo metrics-token").trim().to_string();
    let scrape = format!(
        "curl -sf --cacert /var/lib/pcsd/pcsd.crt -H 'Authorization: Bearer {token}' https://$(hostname):2224/metrics"
    );
    assert!(c.ok("nodo1", &scrape).contains("ha_cluster_pacemaker_nodes"));
    for call in ["check_auth", "status", "get_corosync_conf", "cluster_stop"] {
        assert_eq!(c.call(&token, call, ""), "401", "{call}");
    }
    let standby = c.ask("api/v1/node-standby-unstandby/v1", &format!("-b token={token} -d '{{}}'")).1;
    assert!(standby.contains("notauthorized"), "{standby}");
    c.ok("nodo1", &format!("pcs pcsd deauth {token}"));
    assert_ne!(c.run("nodo1", &scrape).0, 0);

    // Pacemaker warns 30 days before a certificate expires.
    let certificate = |days: u32| {
        let request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test";
        c.ok("nodo1", &format!("{request} -days {days} -keyout /run/key.pem -out /run/cert.pem 2>/dev/null"));
        let files = "PCMK_ca_file=/run/cert.pem PCMK_cert_file=/run/cert.pem PCMK_key_file=/run/key.pem";
        c.run("nodo1", &format!("{files} relevo doctor --local")).1
    };
    assert!(certificate(29).contains("the certificate /run/cert.pem expires in 2"));
    let findings = certificate(32);
    assert!(findings.contains('✓') && !findings.contains("/run/cert.pem"), "{findings}");
}

#[test]
fn the_web_ui_cannot_do_what_the_acls_of_its_user_forbid() {
    let Some(c) = cluster("acl-web", 2) else { return };
    for node in ["nodo1", "nodo2"] {
        c.ok(node, USERS);
    }
    // A user without any write access would be refused before the action begins.
    c.ok("nodo1", "pcs acl role create ro read xpath /cib write xpath //tags && pcs acl user create alice ro && pcs acl enable");
    c.ask("login", "-c /run/jar -d username=alice -d password=a1");
    let node = "node=nodo2.example.com";
    for (fields, command) in [
        (format!("do=fence&{node}"), "pcs stonith fence nodo2.example.com"),
        (format!("do=confirm&{node}"), "pcs stonith confirm nodo2.example.com --force"),
        ("do=refresh&resource=CLUSTER_IP".into(), "pcs resource refresh CLUSTER_IP"),
    ] {
        let form = format!("-L -b /run/jar -d '{fields}&step=go' --data-urlencode 'looked={command}'");
        c.ask("manage/do", &form);
        let logged = format!("grep -F \"{command}: \" /var/log/pcsd/pcsd.log");
        c.until("the action has ended", |c| c.run("nodo1", &logged).0 == 0);
        assert!(c.ok("nodo1", &logged).ends_with(": failed\n"), "{command}");
    }
    // This is what a worker does.
    for line in
        ["stonith_admin --confirm nodo2.example.com", "attrd_updater -n x -U 1", "crm_resource --refresh"]
    {
        let (status, text) = c.run("nodo1", &format!("CIB_user=alice {line}"));
        assert!(status == 4 && !text.contains("connect"), "{line}: {status} {text}");
    }
    c.ok("nodo1", "CIB_user=alice stonith_admin --history nodo2.example.com && CIB_user=alice crm_mon -1");
    assert!(!c.ok("nodo1", "pcs stonith history").contains("nodo2"));
}

#[test]
fn secrets_inside_values_and_private_parameters_are_not_shown() {
    if !test_support::has_upstream(&["/usr/lib/ocf/resource.d/heartbeat/Dummy"]) {
        return;
    }
    let Some(c) = cluster("secrets", 1) else { return };
    let parameters = r#"<parameter name="licence" private="1"><content type="string"/></parameter>\n&"#;
    c.ok(
        "nodo1",
        &format!(
            "set -e; cp -a /usr/lib/ocf/resource.d /run/ocf; mount --bind /run/ocf /usr/lib/ocf/resource.d
            cd /run/ocf; mkdir own; sed 's|<parameter name=\"fake\".*|{parameters}|' heartbeat/Dummy >own/Db
            chmod +x own/Db; pcs resource create db ocf:own:Db licence=Hush1 fake=vers=3,password=Hush2 --wait=60
            pcs alert create id=a path=/bin/true; pcs alert recipient add a value=https://ana:Hush3@example.com/
            pcs resource update db licence=Hush4 fake=https://ana:Hush5@example.com/ --wait=60"
        ),
    );
    let report = "cd /run; crm_report -S -f '2001-01-01 00:00:00' --as-directory report >/dev/null 2>&1; grep -rh 'licence\\|H[u]sh' report";
    for line in ["relevo events", "relevo status --json", "crm configure show", report] {
        let text = c.ok("nodo1", line);
        assert!(text.contains("licence") && !text.contains("Hush"), "{line}\n{text}");
    }
    let (status, text) = c.run("nodo1", "pcs resource update db 'fake=vers=4,password=********'");
    assert!(status == 1 && text.contains("placeholder"), "{text}");

    c.ask("login", &format!("-c /run/jar -d username=hacluster -d password={PASSWORD}"));
    for view in ["manage", "manage/event-log", "manage/resource?id=db", "manage/checkpoints"] {
        let (code, page) = c.ask(view, "-b /run/jar");
        assert!(code == "200" && !page.contains("Hush"), "{view:?}\n{page}");
        // The overview omits changes of the configuration.
        assert_eq!(page.contains("licence"), view != "manage", "{view:?}\n{page}");
    }
}

#[test]
fn permissions_hold_for_every_call() {
    if !test_support::has_root() {
        return;
    }
    let Some(c) = cluster("rights", 2) else { return };
    c.ok("nodo1", USERS);

    // Only members of haclient get a token; root does not, even with its password.
    assert_eq!(c.token("root", "r1"), "");
    assert_eq!(c.token("bob", "b1"), "");
    assert_eq!(c.token("alice", "wrong"), "");
    let alice = c.token("alice", "a1");
    let hacluster = c.token("hacluster", PASSWORD);
    assert!(alice.len() >= 32 && hacluster.len() >= 32, "{alice} {hacluster}");

    // Without a settings file, members may read and write, but cannot read secrets.
    assert_eq!(c.call(&alice, "get_corosync_conf", ""), "200");
    assert_eq!(c.call(&alice, "cluster_enable", ""), "200");
    assert_eq!(c.call(&alice, "get_cluster_known_hosts", ""), "403");
    assert_eq!(c.call(&hacluster, "get_cluster_known_hosts", ""), "200");
    assert_eq!(c.call("0123", "get_corosync_conf", ""), "401");

    // Only the superuser may act on behalf of other users, with their permissions.
    assert_eq!(c.call(&format!("{hacluster};CIB_user=alice"), "get_cluster_known_hosts", ""), "403");
    assert_eq!(c.call(&format!("{alice};CIB_user=hacluster"), "get_cluster_known_hosts", ""), "403");

    // Permissions from the file apply from the next call on.
    let settings = r#"{"format_version": 2, "data_version": 1, "clusters": [], "permissions": {"local_cluster":
        [{"type": "user", "name": "alice", "allow": ["read"]}]}}"#;
    c.ok("nodo1", &format!("printf %s '{settings}' > /var/lib/pcsd/pcs_settings.conf"));
    assert_eq!(c.call(&alice, "get_corosync_conf", ""), "200");
    for call in ["cluster_stop", "cluster_destroy", "set_corosync_conf", "cluster_enable", "put_file"] {
        assert_eq!(c.call(&alice, call, "-d x=y"), "403", "{call}");
    }
    assert_eq!(c.call(&hacluster, "cluster_enable", ""), "200");

    // A user with write permission cannot gain more by deleting the settings, which would restore the defaults.
    c.ok("nodo1", "sed -i s/read/write/ /var/lib/pcsd/pcs_settings.conf");
    let file = |kind: &str, more: &str| format!("-d 'data_json={{\"f\":{{\"type\":\"{kind}\"{more}}}}}'");
    assert_eq!(c.call(&alice, "remove_file", &file("pcsd_settings", "")), "403");
    assert_eq!(c.call(&alice, "put_file", &file("corosync_authkey", ",\"data\":\"eA==\"")), "403");
    assert_eq!(c.call(&alice, "put_file", &file("pcmk_remote_authkey", ",\"data\":\"eA==\"")), "200");
    assert_eq!(c.call(&alice, "get_permissions", ""), "403");

    // A user who leaves the group loses access immediately, even with an existing token.
    c.ok("nodo1", "gpasswd -d alice haclient 2>/dev/null; id -Gn alice");
    assert_eq!(c.call(&alice, "get_corosync_conf", ""), "401");

    let log = c.run("nodo1", "cat /var/log/pcsd/pcsd.log").1;
    for line in [
        "Successful login by 'alice' from 172.31.0.1",
        "Failed login by 'root' from 172.31.0.1",
        "cluster_stop by 'alice' from 172.31.0.1: 403",
    ] {
        assert!(log.contains(line), "{line} is missing in {log}");
    }
}

#[test]
fn other_nodes_check_the_permissions_of_the_original_user() {
    if !test_support::has_root() {
        return;
    }
    let Some(c) = cluster("behalf", 2) else { return };
    c.ok("nodo1", USERS);
    let settings = r#"{"format_version": 2, "data_version": 1, "clusters": [], "permissions": {"local_cluster":
        [{"type": "user", "name": "alice", "allow": ["read"]}]}}"#;
    for node in ["nodo1", "nodo2"] {
        c.ok(node, &format!("printf %s '{settings}' > /var/lib/pcsd/pcs_settings.conf"));
    }
    let stop = "su alice -s /bin/sh -c 'pcs cluster stop nodo2.example.com'";
    let (status, text) = c.run("nodo1", stop);
    assert!(
        status != 0 && text.contains("Permission denied"),
        "who may only read stopped another node: {text}"
    );
    c.all_online();
    c.ok("nodo1", "su alice -s /bin/sh -c 'pcs cluster corosync nodo2.example.com'");

    // With ACLs, the combined answers of all nodes reveal no more than a single node would.
    c.ok("nodo1", "pcs resource create HIDDEN ocf:pacemaker:Dummy && pcs acl enable");
    let alice = c.token("alice", "a1");
    let text = c.ask("remote/cluster_status", &format!("-b token={alice}")).1;
    assert!(text.contains("cluster1") && !text.contains("HIDDEN"), "{text}");
    c.ask("login", "-c /run/jar -d username=alice -d password=a1 -o /dev/null");
    let text = c.ask("manage/state.json", "-b /run/jar").1;
    assert!(text.contains("ACLs do not allow alice") && !text.contains("HIDDEN"), "{text}");
    let text =
        c.run("host", "timeout 2 curl -skN -b /run/jar https://nodo1.example.com:2224/manage/events").1;
    assert!(text.contains("ACLs do not allow alice") && !text.contains("HIDDEN"), "{text}");

    let log = c.run("nodo1", "cat /var/log/pcsd/pcsd.log").1;
    let line = r#"run_pcs ["cluster","stop","nodo2.example.com"] by 'alice' from 127.0.0.1: exit status 1"#;
    assert!(log.contains(line), "{log}");
}

#[test]
fn sessions_of_browsers() {
    let Some(c) = cluster("sessions", 1) else { return };
    c.ok("nodo1", USERS);
    let log_in = |more: &str| {
        c.ask("login", &format!("-c /run/jar -d username=alice -d password=a1 -o /dev/null {more}")).0
    };
    assert_eq!(log_in("-H 'Sec-Fetch-Site: cross-site'"), "403", "a form on another site");
    assert_eq!(log_in("-H 'Sec-Fetch-Site: same-origin'"), "303");
    assert_eq!(c.ask("manage/state.json", "-b /run/jar").0, "200");

    // The event stream sends several times a second and ends with the session.
    let stream = "timeout 20 curl -skN -b /run/jar https://nodo1.example.com:2224/manage/events > /run/events & p=$!; \
        sleep 2; curl -sk -b /run/jar -X POST https://nodo1.example.com:2224/logout; wait $p; echo ended $?; cat /run/events";
    let text = c.run("host", stream).1;
    assert!(text.contains("ended 0") && text.trim_end().ends_with("logged out"), "{text}");
    assert!(text.matches("event: beat").count() >= 3 && text.contains("\"running\":true"), "{text}");
    assert_eq!(c.ask("manage/state.json", "-b /run/jar").0, "401");

    for change in ["usermod --lock alice", "echo alice:a2 | chpasswd", "usermod --expiredate 1 alice"] {
        c.ok("nodo1", "echo alice:a1 | chpasswd");
        assert_eq!(log_in("-H 'Sec-Fetch-Site: same-origin'"), "303");
        c.ok("nodo1", "echo bob:b2 | chpasswd");
        assert_eq!(c.ask("manage/state.json", "-b /run/jar").0, "200");
        c.ok("nodo1", change);
        assert_eq!(c.ask("manage/state.json", "-b /run/jar").0, "401", "{change}");
    }

    c.ok("nodo1", "usermod --expiredate '' alice && passwd --delete alice");
    assert_eq!(c.token("alice", ""), "", "an account without a password");

    // Every response has the browser security headers, including errors and redirects.
    for path in ["", "login", "manage/state.json", "remote/nothing", "nothing", "assets/icon.svg"] {
        let headers = c.ask(path, "-D - -o /dev/null").1.to_lowercase();
        for name in [
            "strict-transport-security",
            "x-content-type-options",
            "x-frame-options",
            "content-security-policy",
        ] {
            assert!(headers.contains(name), "{name} is missing at /{path}: {headers}");
        }
    }
    // An unknown URL is logged in truncated form.
    assert_eq!(c.ask(&"x".repeat(1_000), "").0, "404");
    for path in ["nothing".to_string(), "x".repeat(199)] {
        let line = format!(" /{path} from 172.31.0.1: 404");
        c.until(&line, |c| c.ok("nodo1", "cat /var/log/pcsd/pcsd.log").contains(&line));
    }
}

/// Opens requests that never complete, and prints their number.
const HOLD: &str = r#"
import socket, ssl, time
context = ssl._create_unverified_context()
held = []
for _ in range(300):
    try:
        held.append(context.wrap_socket(socket.create_connection(("172.31.0.11", 2224), 5)))
        held[-1].sendall(b"POST /remote/auth HTTP/1.1\r\nHost: x\r\nContent-Length: 9000\r\n\r\nuser")
    except OSError:
        pass
open("/run/held", "w").write(str(len(held)))
time.sleep(12)
"#;

/// Unauthenticated clients hold more half-sent requests than the daemon has slots; users and nodes can still connect.
#[test]
fn incomplete_requests_do_not_block_other_clients() {
    if !test_support::has_tools(&["python3"]) {
        return;
    }
    let Some(c) = cluster("half", 2) else { return };
    let wait = "for i in $(seq 300); do test -s /run/held && break; sleep 0.2; done; cat /run/held";
    let held = c.ok("host", &format!("python3 -c '{HOLD}' >/dev/null 2>&1 & {wait}"));
    assert!(held.trim().parse::<u32>().unwrap() > 250, "only {held} requests were held open");
    let begun = Instant::now();
    let text = c.ok("nodo2", "pcs pcsd status");
    assert!(!text.contains("Offline"), "{text}");
    assert!(c.token("hacluster", PASSWORD).len() >= 32);
    assert!(begun.elapsed() < Duration::from_secs(10), "the requests were no longer held open");
}

/// The user `nobody` may read everything and set one role, and `daemon` has no ACL; both may connect.
#[test]
fn acls_apply_through_every_interface() {
    if !test_support::has_root() {
        return;
    }
    const RULES: &str = "<acls><acl_role id=\"watch\"><acl_permission id=\"w1\" kind=\"read\" xpath=\"/cib\"/>\
        <acl_permission id=\"w2\" kind=\"write\" xpath=\"//nvpair[@name='target-role']\"/></acl_role>\
        <acl_role id=\"keep\"><acl_permission id=\"k1\" kind=\"write\" object-type=\"resources\"/></acl_role>\
        <acl_target id=\"nobody\"><role id=\"watch\"/></acl_target>\
        <acl_group id=\"keepers\"><role id=\"keep\"/></acl_group></acls>";
    let Some(c) = cluster("rules", 2) else { return };
    for node in ["nodo1", "nodo2"] {
        c.ok(node, "groupadd keepers; useradd -G haclient,keepers eva 2>/dev/null; id eva");
    }
    let by =
        |user: &str, line: &str| format!("setpriv --reuid={user} --regid=haclient --clear-groups {line}");
    let set_role = "crm_resource -r CLUSTER_IP --meta -p target-role -v Started";
    // Until ACLs are enabled, any user who may connect has full access.
    c.ok("nodo1", &format!("cibadmin -M -c -o configuration -X '{RULES}'"));
    c.ok("nodo1", &by("daemon", "crm_attribute -n batch-limit -v 7"));
    c.ok("nodo1", &by("nobody", set_role));
    c.ok("nodo1", "crm_attribute -n enable-acl -v true");

    for node in ["nodo1", "nodo2"] {
        let denied = |line: &str| {
            let before = c.ok("nodo1", "cibadmin -Q -o configuration");
            let (status, text) = c.run(node, line);
            assert!(status == 4 && text.contains("Permission denied"), "{line}: {status} {text}");
            assert_eq!(c.ok("nodo1", "cibadmin -Q -o configuration"), before, "{line}");
        };
        denied(&by("nobody", "crm_attribute -n maintenance-mode -v true"));
        denied(&by("nobody", "crm_resource -r CLUSTER_IP --ban"));
        denied(&by("nobody", "cibadmin -D -X '<primitive id=\"CLUSTER_IP\"/>'"));
        denied(&by("nobody", "cibadmin --erase --force"));
        denied(&by("daemon", "cibadmin -Q"));
        denied(&by("daemon", &format!("cibadmin --user root -M -o crm_config -X '{OPTION}'")));
        denied(&format!("cibadmin --user nobody -M -o crm_config -X '{OPTION}'"));
        denied(&format!("CIB_user=nobody cibadmin -M -o crm_config -X '{OPTION}'"));
        denied(&by("eva", "crm_attribute -n maintenance-mode -v true"));
        c.ok(node, "attrd_updater -n net -U 1000 -W local; attrd_updater -n kept -U 1 -p -W local");
        for change in ["load -U 3", "net -U 0 -p", "net -D -p", "net -Y -d 1h", "kept -D", "new -U 1 -p"] {
            denied(&by("nobody", &format!("attrd_updater -n {change}")));
        }
        assert!(c.ok(node, &by("nobody", "attrd_updater -n net -Q")).contains("value=\"1000\""));
        assert!(c.run(node, &by("eva", "attrd_updater -n net -Q -A")).1.contains("does not exist"));
        assert_eq!(c.ok(node, &by("nobody", "crm_node -n")).trim(), format!("{node}.example.com"));
        assert_eq!(c.ok(node, &by("nobody", "crm_node -q")).trim(), "1");
        denied(&by("nobody", "crm_resource --refresh -r CLUSTER_IP"));
        denied(&by("nobody", "crm_resource --fail -r CLUSTER_IP -N nodo1.example.com"));
        for act in ["--fence", "--confirm", "--cleanup --history"] {
            denied(&by("nobody", &format!("stonith_admin {act} nodo2.example.com")));
        }
        c.ok(node, &by("nobody", "stonith_admin --history nodo2.example.com"));
        c.ok(node, &by("nobody", "crm_mon -1"));
        c.ok(node, &by("nobody", "crm_verify -L"));
        let (status, text) = c.run(node, &by("eva", "crm_verify -L"));
        assert!(status == 4 && text.contains("ACLs hide part of the configuration"), "{status} {text}");
        c.ok(node, &by("nobody", set_role));
        c.ok(node, &by("eva", &format!("cibadmin -M -c -o resources -X '{DUMMY}'")));
        c.ok(node, "crm_attribute -n batch-limit -v 9");
    }
    assert!(!c.ok("nodo1", "cibadmin -Q").contains("name=\"load\""));
}

const OPTION: &str = "<cluster_property_set id=\"cib-bootstrap-options\"><nvpair id=\"z\" name=\"batch-limit\" value=\"5\"/>\
    </cluster_property_set>";
const DUMMY: &str = "<primitive id=\"d\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\"/>";
