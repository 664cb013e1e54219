//! What the web UI shows in a real browser, on live clusters. The scripts in `browser/*.mjs` act as its users.

use std::path::{Path, PathBuf};

use crate::browser::scripts;
use crate::common::{Cluster, PASSWORD, cluster};

#[test]
fn the_web_ui_is_accessible() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = cluster("page-reach", 2) else { return };
    c.browse(&scripts, "reach.mjs");
}

/// Reads the event stream of a view up to the heartbeat that follows its first update.
fn first_update(c: &Cluster, cookies: &str, path: &str) -> String {
    const FILTER: &str = r"sed '/<\/main>/,$ { /^data: [0-9][0-9]*$/q }'";
    let url = format!("https://nodo1.example.com:2224/manage/live?at=/{}", path.replace('?', "%3F"));
    c.ok("host", &format!("curl -skN --max-time 60 -b {cookies} '{url}' | {FILTER}"))
}

/// After a period without viewers, a newly opened page must not receive stale state.
#[test]
fn a_page_that_is_opened_is_live_at_once() {
    let Some(c) = cluster("page-wake", 1) else { return };
    const LOOK: &str = "curl -sk -c /run/jar -b /run/jar";
    let root = "https://nodo1.example.com:2224";
    c.ok("host", &format!("{LOOK} -d username=hacluster -d password={PASSWORD} {root}/login"));
    let first = || {
        let text = first_update(&c, "/run/jar", "manage");
        let age = text
            .split("event: beat\ndata: ")
            .nth(1)
            .and_then(|rest| rest.lines().next()?.parse::<u64>().ok());
        (age.unwrap_or_else(|| panic!("{text}")), text)
    };
    first();
    c.ok("nodo1", "pcs resource create LATER ocf:pacemaker:Dummy --disabled");
    std::thread::sleep(std::time::Duration::from_secs(6));
    let (age_ms, text) = first();
    assert!(age_ms < 5_000, "the page would say that the cluster does not answer: {age_ms} ms");
    let shown = text.split("data: <").nth(1).unwrap_or_default();
    assert!(shown.contains("LATER"), "an old state is shown first: {text}");
}

/// The screenshots in the documentation, and the limit on their total size.
const PICTURES: [&str; 5] = ["overview.webp", "phone.webp", "reason.webp", "graph.webp", "timeline.webp"];
const PICTURES_MAX_BYTES: u64 = 400_000;

/// A web site on two nodes, with a virtual IP, a file system and a database.
const SITE: &str = "pcs stonith create power fence_lab pcmk_host_list='nodo1.example.com nodo2.example.com' \
    pcmk_delay_base=nodo2.example.com:5s; \
    pcs property set stonith-enabled=true; pcs resource defaults update resource-stickiness=100; \
    pcs resource create DATA ocf:heartbeat:Filesystem device=tmpfs directory=/run/site fstype=tmpfs --group SITE; \
    pcs resource create WEB ocf:pacemaker:Dummy --group SITE; \
    pcs constraint colocation add SITE with CLUSTER_IP; pcs constraint order CLUSTER_IP then SITE; \
    pcs resource create DB ocf:pacemaker:Stateful promotable --wait=30; \
    pcs constraint colocation add promoted DB-clone with CLUSTER_IP; \
    pcs resource move CLUSTER_IP nodo1.example.com";

/// `RELEVO_PICTURES=1` puts the screenshots into `docs/pictures`.
#[test]
fn views_and_pictures_after_a_failover() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = cluster("page-views", 2) else { return };
    for node in ["nodo1", "nodo2"] {
        // The agent requires modprobe, but lab hosts share the machine's kernel.
        c.ok(node, "printf '#!/bin/sh\\n' > /run/relevo/bin/modprobe && chmod +x /run/relevo/bin/modprobe");
    }
    let runs_on = |node: &str| {
        c.until(node, |c| {
            let text = c.run("nodo2", "pcs status").1;
            text.contains(&format!("Dummy):\t Started {node}"))
                && text.contains(&format!("Promoted: [ {node}"))
        });
    };
    // The last command fails if the address is already there.
    c.run("nodo1", SITE);
    c.settle();
    runs_on("nodo1");
    let killed = std::time::Instant::now();
    c.lab.kill("nodo1").unwrap();
    runs_on("nodo2");
    let observed_ms = killed.elapsed().as_millis();
    c.all_online();
    c.settle();

    let summary = |node: &str| -> serde_json::Value {
        serde_json::from_str(&c.ok(node, "relevo events --summary --json --since 1h CLUSTER_IP")).unwrap()
    };
    // The fenced node receives the events and the incident that it missed shortly after it has joined.
    c.until("both nodes have the failover", |_| {
        let has_ended = |node| summary(node)["failovers"][0]["outages"][0]["to_node"].is_string();
        ["nodo2", "nodo1"].into_iter().all(has_ended)
    });
    for summary in ["nodo2", "nodo1"].map(summary) {
        let failover = &summary["failovers"][0];
        assert_eq!(
            failover["cause"],
            serde_json::json!({"kind": "node-lost", "node": "nodo1.example.com"}),
            "{summary}"
        );
        assert_eq!(failover["outages"][0]["to_node"], "nodo2.example.com", "{summary}");
        // The downtime begins with the node's last sign of life, shortly before the power cut.
        let down_ms = u128::from(failover["outages"][0]["down_ms"].as_u64().unwrap());
        assert!((1..observed_ms + 3_000).contains(&down_ms), "observed {observed_ms} ms: {summary}");
    }
    let text = c.ok("nodo2", "relevo events --summary --since 1h");
    let row = text.lines().find(|line| line.starts_with("CLUSTER_IP")).unwrap();
    let downtime = row.split("  ").map(str::trim).filter(|cell| !cell.is_empty()).nth(2).unwrap();
    c.browse(&scripts, "pictures.mjs");
    let output = c.browse(&scripts, &format!("views.mjs '{downtime}'"));
    // The last of the displayed commands restores a checkpoint of nodo2, which undoes the others.
    let configuration = || c.ok("nodo2", "cibadmin -Q -o configuration");
    let restored = configuration();
    c.type_commands("nodo2", &output);
    assert_eq!(configuration(), restored, "{output}");

    let docs = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../docs");
    let made = scripts.0.join("pictures");
    if std::env::var_os("RELEVO_PICTURES").is_some() {
        std::fs::create_dir_all(docs.join("pictures")).unwrap();
        for name in PICTURES {
            std::fs::copy(made.join(name), docs.join("pictures").join(name)).unwrap();
        }
    }
    let bytes = |folder: &Path| -> u64 {
        PICTURES.iter().map(|name| std::fs::metadata(folder.join(name)).unwrap().len()).sum()
    };
    for folder in [made, docs.join("pictures")] {
        assert!(
            (1..PICTURES_MAX_BYTES).contains(&bytes(&folder)),
            "{}: {}",
            folder.display(),
            bytes(&folder)
        );
    }
    let page = std::fs::read_to_string(docs.join("how-to/web-ui.md")).unwrap();
    for name in PICTURES {
        assert!(
            page.contains(&format!("(../pictures/{name})")),
            "docs/how-to/web-ui.md does not show {name}"
        );
    }
}

/// `ana` may read everything except one resource, `eva` everything. Both have pcsd's full permission.
const RESTRICTED: &str = "pcs resource create HIDDEN ocf:pacemaker:Dummy fake=hush; pcs resource create SHOWN ocf:pacemaker:Dummy; \
    pcs resource create GONE ocf:pacemaker:Dummy --wait=30; pcs resource delete GONE; \
    pcs stonith create power fence_lab password=pulgar; pcs stonith update power password=pulgar2; \
    pcs constraint order HIDDEN then SHOWN id=o1; pcs constraint order SHOWN then CLUSTER_IP; \
    pcs acl role create all read xpath /cib; \
    pcs acl role create part deny xpath \"//*[@id='HIDDEN' or @first='HIDDEN']\"; \
    pcs acl user create ana all part; pcs acl user create eva all; pcs acl enable";

#[test]
fn history_and_logs_disclose_nothing_that_acls_hide() {
    let Some(c) = cluster("page-acls", 2) else { return };
    for node in ["nodo1", "nodo2"] {
        c.ok(node, "for u in ana eva; do useradd $u -G haclient; echo $u:pw | chpasswd; done");
    }
    c.change("nodo1", RESTRICTED);
    c.ok("nodo1", "crm_resource --fail -r HIDDEN -N $(crm_resource -W -r HIDDEN | sed 's/.*on: //')");
    c.until("the failure is an incident", |c| c.ok("nodo1", "relevo incidents").contains("HIDDEN"));
    let ask = |user: &str, more: &str, path: &str| {
        let line = format!(
            "curl -skL -c /run/{user}.jar -b /run/{user}.jar {more} 'https://nodo1.example.com:2224/{path}'"
        );
        c.ok("host", &line)
    };
    for (user, password) in [("hacluster", PASSWORD), ("ana", "pw"), ("eva", "pw")] {
        ask(user, &format!("-d username={user} -d password={password}"), "login");
    }
    let logs = ["manage/log?id=nodo1.example.com", "manage/log?id=nodo2.example.com"];
    assert!(
        logs.iter().all(|log| !ask("eva", "", log).contains("HIDDEN")),
        "logs require the full permission"
    );
    let full = r#"{"permissions": {"0": {"type": "group", "name": "haclient", "allow": {"full": "1"}}}}"#;
    let grant = format!(
        "curl -s --unix-socket /run/pcsd.socket --data-urlencode 'json_data={full}' http://localhost/remote/set_permissions"
    );
    assert_eq!(c.ok("nodo1", &grant), "Permissions saved");

    let listed = c.ok("nodo1", "pcs config checkpoint");
    let first = listed.split([' ', ':']).nth(1).unwrap();
    let diff = format!("manage/diff?from={first}");
    // The first checkpoint lacks the nodes, so nobody may restore it here.
    let last = listed.lines().last().and_then(|line| line.split([' ', ':']).nth(1)).unwrap();
    let restore = format!("manage?do=restore&checkpoint={last}");
    let views = [
        "manage/graph",
        "manage/resource?id=SHOWN",
        "manage",
        "manage/incidents",
        "manage/event-log",
        "manage/timeline",
        "manage/checkpoints",
        &diff,
    ];
    for path in views.into_iter().chain(logs) {
        let (all, part) = (ask("eva", "", path), ask("ana", "", path));
        assert!(all.contains("HIDDEN") && !all.contains("pulgar"), "{path}: {all}");
        for text in [part, first_update(&c, "/run/ana.jar", path)] {
            assert!(
                text.contains("<main")
                    && ["HIDDEN", "hush", "GONE", "pulgar"].iter().all(|word| !text.contains(word)),
                "{path}: {text}"
            );
        }
    }
    assert!(ask("ana", "", "manage/graph").contains("/manage/resource?id=SHOWN"));
    assert!(
        !ask("ana", "", &restore).contains("id=\"panel\" class")
            && ask("hacluster", "", &restore).contains("value=\"go\"")
    );
    assert!(
        ask("ana", &format!("-d do=restore -d checkpoint={first} -d step=look"), "manage/do")
            .starts_with("Permission denied")
    );
    assert!(ask("eva", "", &format!("{}&show=corosync", logs[1])).contains("[QUORUM]"));
    // A node checks the ACLs itself when another one asks for its log.
    let direct = |user: &str| {
        let token = format!(
            "$(curl -sk -d username={user} -d password=pw https://nodo2.example.com:2224/remote/auth)"
        );
        c.ok("host", &format!("curl -sk -b token={token} https://nodo2.example.com:2224/remote/relevo_log"))
    };
    assert!(direct("eva").contains("HIDDEN"));
    assert_eq!(direct("ana").trim(), "Permission denied");
}

#[test]
fn the_health_check_answers_for_a_resource_on_this_node() {
    let Some(c) = cluster("healthz", 2) else { return };
    let answers = |node: &str, query: &str, expected: &str| {
        let line = format!("curl -sk -w '%{{http_code}}' 'https://127.0.0.1:2224/healthz?resource={query}'");
        c.until(&format!("{node}, {query}: {expected}"), |c| c.run(node, &line).1 == expected);
    };
    let (ok, absent) = ("ok\n200", "not running here\n503");
    for line in [
        "pcs resource group add SITE CLUSTER_IP",
        "pcs resource create WEB ocf:pacemaker:Dummy --group SITE",
        "pcs constraint location SITE prefers nodo1.example.com",
        "pcs resource create DB ocf:pacemaker:Stateful promotable",
        "pcs resource ban DB-clone nodo2.example.com --promoted",
        "pcs resource create PROXY ocf:pacemaker:Dummy op monitor interval=1s on-fail=block clone --wait=60",
    ] {
        c.ok("nodo1", line);
    }
    answers("nodo1", "SITE", ok);
    answers("nodo1", "DB-clone&role=promoted", ok);
    answers("nodo2", "DB&role=unpromoted", ok);
    answers("nodo2", "DB-clone&role=promoted", "other role\n503");
    answers("nodo2", "DB&role=primary", "role must be promoted or unpromoted\n400");
    for id in ["SITE", "UNKNOWN", ""] {
        answers("nodo2", id, absent);
    }
    // A failed instance of a clone does not count against the other node, and a group needs all its members.
    answers("nodo2", "PROXY-clone", ok);
    c.ok("nodo2", "crm_resource --force-stop -r PROXY --force");
    answers("nodo2", "PROXY-clone", absent);
    c.ok("nodo1", "pcs resource disable WEB");
    answers("nodo1", "SITE", absent);
    answers("nodo1", "CLUSTER_IP", ok);
    answers("nodo1", "PROXY-clone", ok);
}

/// Saves the exporter's metrics and Relevo's for an idle cluster.
const METRICS: &str = "rm -f /run/theirs; \
    (timeout 20 ha_cluster_exporter --web.listen-address=127.0.0.1:9664 > /run/exporter.log 2>&1 & echo $! > /run/exporter.pid); \
    for i in $(seq 50); do curl -s http://127.0.0.1:9664/metrics > /run/theirs && break; sleep 0.1; done; \
    kill $(cat /run/exporter.pid); \
    token=$(curl -sk -d username=hacluster -d password=hapass https://127.0.0.1:2224/remote/auth); \
    curl -sk -H \"Authorization: Bearer $token\" https://127.0.0.1:2224/metrics > /run/ours";

/// A cluster with many kinds of resources, and subsequent changes to it.
const STATES: [&str; 5] = [
    "pcs resource create WEB ocf:pacemaker:Dummy --group G; pcs resource create DB ocf:pacemaker:Stateful promotable; \
     pcs resource create OFF ocf:pacemaker:Dummy --disabled; pcs constraint location WEB prefers nodo2.example.com=50",
    "pcs resource unmanage DB; pcs resource ban WEB nodo1.example.com",
    "crm_resource --fail -r CLUSTER_IP -N $(crm_resource -W -r CLUSTER_IP | sed 's/.*on: //')",
    "pcs node standby nodo1.example.com; pcs node maintenance nodo2.example.com",
    "pcs property set maintenance-mode=true",
];

#[test]
fn metrics_are_those_of_the_exporter() {
    if !test_support::has_upstream(&["/usr/bin/ha_cluster_exporter"]) {
        return;
    }
    let Some(c) = cluster("metrics", 2) else { return };
    let samples = |file: &str| -> Vec<(String, f64)> {
        let text = c.ok("nodo1", &format!("cat /run/{file}"));
        // Ignore the exporter's own run time.
        let lines =
            text.lines().filter(|line| line.starts_with("ha_cluster_") && !line.contains("_duration_"));
        let sample = |line: &str| {
            let (name, rest) =
                line.split_at(line.rfind('}').map_or_else(|| line.find(' ').unwrap(), |at| at + 1));
            (name.to_string(), rest.split_whitespace().next().unwrap().parse::<f64>().unwrap())
        };
        let mut all: Vec<(String, f64)> = lines.map(sample).collect();
        all.sort_by(|one, other| one.0.cmp(&other.0));
        all
    };
    let compare = |state: &str| {
        c.settle();
        c.ok("nodo1", METRICS);
        let theirs = samples("theirs");
        assert!(theirs.len() > 60, "{state}: {theirs:?}");
        assert_eq!(samples("ours"), theirs, "{state}");
    };
    for state in STATES {
        c.ok("nodo1", state);
        compare(state);
    }
    c.ok("nodo1", "pcs property set maintenance-mode=false; pcs node unstandby --all");
    c.lab.kill("nodo2").unwrap();
    c.until("the other node is missed", |c| c.run("nodo1", "crm_mon -1").1.contains("OFFLINE"));
    compare("a node is lost");
    assert_eq!(c.run("nodo1", "curl -sk https://127.0.0.1:2224/healthz").1, "ok\n");
    c.ok("nodo1", "pcs cluster stop --force");
    c.until("the node says that it is stopped", |c| {
        c.run("nodo1", "curl -sk -w '%{http_code}' https://127.0.0.1:2224/healthz").1 == "stopped\n503"
    });
}

#[test]
fn a_power_cut_a_stopped_cluster_and_a_pcsd_restart_are_shown_live() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = cluster("page-live", 2) else { return };
    let (active, other) = c.active_and_other();
    let log = crate::common::directory("page-live-log");
    let script = format!("live.mjs {active} {other} > {} 2>&1", log.display());
    let read = || std::fs::read_to_string(&log).unwrap_or_default();
    std::thread::scope(|scope| {
        scope.spawn(|| c.browse(&scripts, &script));
        c.until("both pages are live", |_| read().contains("ready"));
        c.lab.kill(&active).unwrap();
        c.until("the power cut is seen", |_| read().contains("stop\n") || read().contains("rror"));
        c.ok(&other, "pcs cluster stop --force");
        c.until("the stopped cluster is seen", |_| read().contains("restart\n") || read().contains("rror"));
        c.ok(&other, "systemctl restart pcsd");
    });
    let told = read();
    let _ = std::fs::remove_file(&log);
    assert!(told.contains("told"), "a stopped cluster or a new daemon is not said: {told}");
}

/// This header identifies requests from the web UI's scripts.
const SCRIPT: &str = "-H 'X-Requested-With: XMLHttpRequest'";

/// Web UI requests for the other cluster, proxied through this cluster's node. The other cluster's nodes decide each user's
/// permissions.
fn speak_with_it(c: &Cluster, ask: &impl Fn(&str, &str, &str) -> String) {
    let state = ask("nodo1", SCRIPT, "managec/dos/cluster_status");
    let state: serde_json::Value =
        serde_json::from_str(&state).unwrap_or_else(|error| panic!("{error}: {state}"));
    assert_eq!((&state["cluster_name"], &state["node_list"][0]["status"]), (&"dos".into(), &"online".into()));
    assert!(
        ask("nodo1", SCRIPT, "managec/uno/cluster_status").contains("nodo2.example.com"),
        "its own one too"
    );
    assert!(
        ask("nodo1", "", "managec/dos/cluster_status").contains("notauthorized"),
        "a link of another site"
    );
    assert_eq!(ask("nodo1", SCRIPT, "managec/tres/cluster_status"), "Unknown cluster");
    assert!(
        ask("nodo1", &format!("{SCRIPT} --path-as-is"), "managec/dos/../login").contains("unknown command")
    );

    let standby = "-H 'Content-Type: application/json' -d '{\"standby\": true, \"node_names\": [\"nodo3.example.com\"]}'";
    let text = ask("nodo1", &format!("{SCRIPT} {standby}"), "managec/dos/api/v1/node-standby-unstandby");
    assert!(text.contains("\"status\":\"success\"") || text.contains("\"status\": \"success\""), "{text}");
    c.until("it is in standby", |c| c.run("nodo3", "crm_mon -1").1.contains("nodo3.example.com: standby"));

    // Ana has write access to this cluster, and read-only access to the other.
    let allow = "permissions%5B0%5D%5Bname%5D=ana&permissions%5B0%5D%5Btype%5D=user&permissions%5B0%5D%5Ballow%5D%5Bread%5D=1";
    let text = ask("nodo1", &format!("{SCRIPT} -d '{allow}'"), "managec/dos/permissions_save");
    assert_eq!(text, "Permissions saved");
    c.ok("nodo1", "useradd ana -G haclient 2>/dev/null; printf 'ana:a1\\n' | chpasswd && id ana");
    let as_ana = |more: &str, path: &str| {
        let line = format!(
            "curl -skL --max-time 20 -c /run/ana.jar -b /run/ana.jar {more} https://nodo1.example.com:2224/{path}"
        );
        c.ok("host", &line)
    };
    assert_eq!(as_ana("-d username=ana -d password=a2", "ui/login"), "Incorrect user name or password.");
    assert_eq!(as_ana("-d username=ana -d password=a1", "ui/login"), "");
    assert!(as_ana(SCRIPT, "managec/dos/cluster_status").contains("\"username\":\"ana\""));
    assert_eq!(as_ana(&format!("{SCRIPT} -d x=1"), "managec/dos/cluster_stop"), "Permission denied");
}

/// The requests that pcs-web-ui makes to single nodes, and to a cluster whose first node is stopped or denies access.
fn speak_with_its_nodes(c: &Cluster, ask: &impl Fn(&str, &str, &str) -> String) {
    let own =
        |more: &str, call: &str| ask("nodo1", &format!("{SCRIPT} {more}"), &format!("managec/uno/{call}"));
    let runs = || ["nodo1", "nodo2"].map(|node| c.run(node, "systemctl is-active corosync").0 == 0);
    own("-d name=nodo2.example.com", "cluster_stop");
    assert_eq!(runs(), [true, false], "the node that is named stops, not the one that is asked first");
    own("-d name=nodo2.example.com", "cluster_start");
    assert_eq!(runs(), [true, true]);
    assert!(own("-d name=nobody", "cluster_stop").contains("pcs host auth nobody"));
    c.until("it is back", |c| {
        c.run("nodo2", "crm_mon -1").1.contains("nodo1.example.com nodo2.example.com ]")
    });
    c.ok("nodo1", "pcs cluster stop");
    let device = r#"{"stonith_id": "F", "stonith_agent_name": "fence_lab", "operations": [], "meta_attributes": {},
        "instance_attributes": {}}"#;
    let text = own(&format!("-d '{device}'"), "api/v1/stonith-create");
    assert!(text.contains("\"status\":\"success\""), "the next node is asked: {text}");
    // pcs-web-ui offers to force the action if the message names the option, and reads the messages as text.
    assert!(own("-d resid-F=true", "remove_resource").contains(", use --force to override"));
    assert!(own("-d resource=none", "resource_cleanup").contains("\"stderror\":\"Error"));
    assert!(
        ask("nodo1", "-d clusterid-uno=true", "manage/removecluster")
            .contains("cannot be removed from the list")
    );

    // Cockpit has no session: the socket's credentials identify the user.
    for path in ["imported-cluster-list", "managec/uno/cluster_status"] {
        let text = c
            .ok("nodo2", &format!("curl -s --unix-socket /run/pcsd.socket {SCRIPT} http://localhost/{path}"));
        assert!(text.contains("name\":\"uno\""), "{path}: {text}");
    }
    let stranger = format!(
        "curl -skL {SCRIPT} -d clusterid-tres=true https://nodo1.example.com:2224/manage/removecluster"
    );
    assert!(
        c.ok("host", &stranger).contains("notauthorized"),
        "the page of the log-in would count as a success"
    );

    let tokens = "curl -s --unix-socket /run/pcsd.socket http://localhost/remote/get_cluster_known_hosts";
    let text = c.ok("nodo1", tokens);
    assert!(text.contains("nodo2") && !text.contains("nodo4"), "tokens for other clusters stay here");
    c.ok("nodo2", r#"sed -i 's/"token": *"/&spoilt/g' /var/lib/pcsd/known-hosts"#);
    let state: serde_json::Value = serde_json::from_str(&own("", "cluster_status")).unwrap();
    assert_eq!(state["node_list"][1]["warning_list"][0]["type"], "nodes_not_authorized", "{state}");
    assert!(ask("nodo2", SCRIPT, "managec/uno/cluster_status").contains("nodes_not_authorized"));
}

/// The requests with which pcs-web-ui creates a cluster on a new host.
fn make_one(c: &Cluster, ask: &impl Fn(&str, &str, &str) -> String) {
    const NODE: &str = "nodo4.example.com";
    c.ok("nodo4", &format!("echo hacluster:{PASSWORD} | chpasswd"));
    let is_in = || ask("nodo1", SCRIPT, &format!("manage/check_auth_against_nodes?node_list%5B%5D={NODE}"));
    assert!(is_in().contains("Unable to authenticate"));
    let data = format!(
        r#"{{"nodes": {{"{NODE}": {{"password": "{PASSWORD}", "dest_list": [{{"addr": "", "port": ""}}]}}}}}}"#
    );
    let text = ask(
        "nodo1",
        &format!("{SCRIPT} --data-urlencode 'data_json={data}'"),
        "manage/auth_gui_against_nodes",
    );
    assert!(text.contains(&format!("\"{NODE}\":0")), "{text}");
    assert!(is_in().contains("Online"));
    let free = |name: &str| {
        ask(
            "nodo1",
            SCRIPT,
            &format!("manage/can-add-cluster-or-nodes?cluster={name}&node_names%5B%5D={NODE}"),
        )
    };
    assert!(free("dos").contains("'dos' is already in use"));
    assert_eq!(free("tres"), "");
    let names = format!("{SCRIPT} -d target_node={NODE} --data-urlencode 'node_names[]={NODE}'");
    assert_eq!(ask("nodo1", &names, "manage/send-known-hosts-to-node"), "success");
    let setup = format!(r#"{{"cluster_name": "tres", "nodes": [{{"name": "{NODE}"}}], "start": true}}"#);
    let setup = format!("{SCRIPT} -d target_node={NODE} --data-urlencode 'setup_data={setup}'");
    let text = ask("nodo1", &setup, "manage/api/v1/cluster-setup");
    assert!(text.replace(' ', "").contains("\"status\":\"success\""), "{text}");
    let list = format!("{SCRIPT} -d cluster_name=tres --data-urlencode 'nodes[]={NODE}'");
    assert_eq!(ask("nodo1", &list, "manage/remember-cluster"), "");
    c.until("it has a state", |_| ask("nodo1", SCRIPT, "managec/tres/cluster_status").contains("\"online\""));
}

/// Two nodes form one cluster and the third forms another; the first two show both.
#[test]
fn another_cluster_is_listed() {
    let Some(c) = crate::common::machines("clusters", 4) else { return };
    for (nodes, name) in [(&[1, 2][..], "uno"), (&[3][..], "dos")] {
        let list: Vec<String> = nodes.iter().map(|n| format!("nodo{n}.example.com")).collect();
        let (first, list) = (format!("nodo{}", nodes[0]), list.join(" "));
        nodes
            .iter()
            .for_each(|n| drop(c.ok(&format!("nodo{n}"), &format!("echo hacluster:{PASSWORD} | chpasswd"))));
        c.until("pcsd answers", |c| {
            c.run(&first, &format!("pcs host auth {list} -u hacluster -p {PASSWORD}")).0 == 0
        });
        c.ok(&first, &format!("pcs cluster setup {name} {list} --start --wait=60"));
    }
    let ask = |node: &str, more: &str, path: &str| {
        let line = format!(
            "curl -skL --max-time 20 -c /run/{node}.jar -b /run/{node}.jar {more} 'https://{node}.example.com:2224/{path}'"
        );
        c.ok("host", &line)
    };
    let log_in = format!("-d username=hacluster -d password={PASSWORD}");
    for node in ["nodo1", "nodo2"] {
        ask(node, &log_in, "login");
    }
    let add = |host: &str, password: &str| {
        ask(
            "nodo1",
            &format!("-d back=1 -d node-name={host} -d password={password}"),
            "manage/existingcluster",
        )
    };
    let text = add("nodo3.example.com", "wrong");
    assert!(text.contains(">Failed.<"), "{text}");
    let text = add("nodo2.example.com", PASSWORD);
    assert!(
        text.contains("The cluster name &#39;uno&#39; is already in use")
            || text.contains("'uno' is already in use"),
        "{text}"
    );
    add("nodo3.example.com", PASSWORD);
    // Each node of the first cluster shows the other cluster, with a link to its web UI.
    for node in ["nodo1", "nodo2"] {
        let text = ask(node, "", "manage/clusters");
        assert!(text.contains("<a href=\"https://nodo3.example.com:2224/manage\">dos</a>"), "{text}");
        assert!(text.contains("<span>nodo3.example.com</span>"), "{text}");
    }
    let list = ask("nodo1", "", "imported-cluster-list");
    assert!(list.contains("{\"cluster_list\":[{\"name\":\"uno\"},{\"name\":\"dos\"}]}"), "{list}");
    speak_with_it(&c, &ask);
    make_one(&c, &ask);

    c.lab.kill("nodo3").unwrap();
    c.until("its silence is said", |_| ask("nodo1", "", "manage/clusters").contains(">Unreachable<"));
    let text = ask("nodo1", "-d back=1 -d clusterid-dos=on", "manage/removecluster");
    assert!(text.contains("Other clusters") && !text.contains("nodo3.example.com</span>"), "{text}");
    speak_with_its_nodes(&c, &ask);
}

/// Commands that act on the running cluster, and where the address is after each.
const REHEARSED: [(&str, &str); 7] = [
    ("resource move CLUSTER_IP nodo2.example.com", "nodo2"),
    ("constraint location CLUSTER_IP prefers nodo1.example.com=100", "nodo1"),
    ("node standby --wait=30", "nodo2"),
    ("node unstandby", "nodo1"),
    ("constraint location CLUSTER_IP prefers nodo2.example.com=200", "nodo2"),
    ("cluster stop nodo2.example.com", "nodo1"),
    ("cluster start nodo2.example.com", "nodo2"),
];

#[test]
fn a_preview_matches_the_result_and_has_a_reason() {
    let Some(c) = cluster("page-foreseen", 2) else { return };
    let is_on = |node: &str| {
        c.until(node, |c| c.run("nodo1", "crm_resource -W -r CLUSTER_IP").1.contains(node));
        c.settle();
    };
    let says = |line: &str, words: &str| {
        let text = c.ok("nodo1", line);
        assert!(text.contains(words), "{line}: {text}");
    };
    let rehearse = |command: &str, node: &str| {
        let before = c.holders();
        says(&format!("pcs {command} --dry-run"), &format!(" to {node}.example.com."));
        assert_eq!(c.holders(), before, "{command}");
        c.ok("nodo1", &format!("pcs {command}"));
        is_on(node);
    };
    c.ok("nodo1", "pcs resource meta CLUSTER_IP resource-stickiness=1 migration-threshold=1");
    is_on("nodo1");
    says("relevo what-if --standby nodo1", "CLUSTER_IP moves from nodo1");
    says("relevo what-if -- pcs stonith fence nodo1.example.com", "CLUSTER_IP moves from nodo1");
    says("pcs resource restart CLUSTER_IP --dry-run", "CLUSTER_IP restarts on nodo1");
    says("pcs cluster destroy --all --dry-run", "CLUSTER_IP stops on nodo1");
    for (command, node) in REHEARSED {
        rehearse(command, node);
    }
    for program in ["relevo what-if -- pcs", "pcs"] {
        c.refused(&format!("{program} resource move CLUSTER_IP"), "might move again");
    }
    c.ok("nodo1", "crm_resource --fail -r CLUSTER_IP -N nodo2.example.com");
    is_on("nodo1");
    const ON_A_TERMINAL: &str = "script -qec 'crm_mon -1' /dev/null";
    for line in ["pcs status", "relevo why", "relevo status --json", ON_A_TERMINAL] {
        says(line, "not on its preferred node nodo2.example.com: reached migration-threshold there");
    }
    assert!(!c.ok("nodo1", "crm_mon -1").contains("preferred"), "scripts get what they know");
    rehearse("resource cleanup CLUSTER_IP", "nodo2");
    c.ok("nodo1", "pcs node standby --all --wait=30");
    says(ON_A_TERMINAL, "CLUSTER_IP cannot run: every node is in standby");
}
