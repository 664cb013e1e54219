//! The health of a virtual IP in every display, and its actions in the web UI.

use super::on_call::{OnCall, assert_says};
use crate::common::PASSWORD;

/// The command with which a user requests a page of nodo1.
fn web(user: &str, options: &str, path: &str) -> String {
    format!(
        "curl -skL -c /run/{user}.jar -b /run/{user}.jar {options} 'https://nodo1.example.com:2224/{path}'"
    )
}

fn confirm(o: &OnCall, fields: &str, command: &str) {
    o.c.ok(
        "host",
        &web("hacluster", &format!("-d 'step=go&{fields}' --data-urlencode 'looked={command}'"), "manage/do"),
    );
}

#[test]
fn a_failing_check_is_shown_everywhere() {
    let Some(o) = OnCall::new("incident-vip", 2) else { return };
    let page = |path: &str, parts: &[&str]| o.until_says("host", &web("hacluster", "", path), parts);
    let check = |parts: &[&str]| o.until_says("nodo2", "relevo status --check; echo exit $?", parts);
    o.configure("pcs resource delete CLUSTER_IP; pcs resource defaults update resource-stickiness=");
    o.configure("relevo vip add 172.31.0.101/16 --check '/usr/bin/test ! -e /run/sick' --fall 2 --yes");
    o.until_says("nodo1", "relevo vip | grep -c ': healthy'", &["2"]);
    o.configure("relevo vip move vip nodo2.example.com");

    o.c.ok("host", &web("hacluster", &format!("-d username=hacluster -d password={PASSWORD}"), "login"));
    confirm(&o, "do=vip-move&resource=vip&node=nodo1.example.com", "relevo vip move vip nodo1.example.com");
    page("healthz?resource=vip", &["ok"]);
    o.until_says("nodo1", "pcs constraint --full", &["!cli-prefer"]);
    check(&["CLUSTER OK", "exit 0"]);
    o.until_says(
        "nodo2",
        "relevo status",
        &["Health: ok", "172.31.0.101  serving  nodo1", "passing", "!vip-"],
    );
    for command in ["why", "why vip", "failover-time", "drain nodo1.example.com --dry-run"] {
        o.until_says("nodo2", &format!("relevo {command}"), &["vip ", "!vip-"]);
    }
    page("manage/resource?id=vip", &["/usr/bin/test", "!id=vip-", "!id=relevo-"]);
    page("manage/resources", &[">Healthy<", "!vip-check"]);

    o.c.ok("nodo2", "touch /run/sick");
    check(&["CLUSTER WARNING", "the check of vip failed on nodo2", "exit 1"]);
    page("manage/resource?id=vip", &["Unhealthy", "exit status 1", ">Degraded<", "!Move here", "!vip-check"]);
    o.until_says("nodo1", "relevo status", &["/usr/bin/test: ", "none", "repair the service on nodo2"]);
    o.until_says("nodo1", "relevo what-if --standby nodo1", &["a check fails on nodo2", "!vip-"]);
    let warning = "A health check of vip fails on nodo2";
    page("manage?do=move&resource=vip", &[warning, "!Move and keep", "!value=\"go\""]);
    page("manage?do=standby&node=nodo1.example.com", &["the check of vip failed on nodo2", "!value=\"go\""]);

    o.c.ok("nodo1", "touch /run/sick");
    check(&["CLUSTER CRITICAL", "exit 2"]);
    page("healthz?resource=vip", &["!ok"]);
    for command in ["relevo why vip", "relevo doctor", "relevo status", "relevo incidents --open"] {
        o.until_says("nodo1", command, &["the check of vip failed on nodo1"]);
    }
    assert_says(&o.first_screen("nodo1"), &["Health: down"]);
    let metrics = web("none", "-b token=$(relevo metrics-token)", "metrics");
    o.until_says("nodo1", &metrics, &["level=\"down\",resource=\"vip\"} 1", "severity=\"critical\"} 1"]);
    o.until_says(
        "host",
        "tail -n 1 /run/inbox/hook",
        &["CRITICAL cluster1: the check of vip fails on all nodes"],
    );

    o.c.everywhere("rm /run/sick");
    o.until_says(
        "host",
        "tail -n 2 /run/inbox/hook",
        &["RESOLVED cluster1: ", "the check of vip failed on all nodes for"],
    );
    o.until_says("nodo1", "relevo events --failures", &["vip on nodo2: the check failed: ", "exit status 1"]);
    o.until_says("nodo1", "relevo events", &["the check passes again", "!vip-check"]);
    a_reader_has_no_controls(&o);

    page("manage?do=update&resource=vip", &["Edit the virtual IP", "value=\"/usr/bin/test"]);
    let fields = "do=vip-update&resource=vip&ip=172.31.0.101/16&check=/usr/bin/true";
    let preview =
        o.until_says("host", &web("hacluster", &format!("-d '{fields}'"), "manage/do"), &["name=\"looked\""]);
    let command = preview.split("name=\"looked\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    confirm(&o, fields, command);
    o.until_says("nodo1", "relevo vip config", &["/usr/bin/true", "--fall 2", "!sick"]);
    o.until_says("nodo1", "grep 'relevo vip add' /var/log/pcsd/pcsd.log", &[": done"]);

    page("manage?do=delete&resource=vip", &["relevo vip remove vip", "value=\"go\""]);
    confirm(&o, "do=vip-remove&resource=vip", "relevo vip remove vip");
    o.until_says("nodo1", "cibadmin -Q -o resources", &["!vip"]);
}

#[test]
fn an_outage_names_what_prevents_the_failover() {
    let Some(o) = OnCall::new("incident-stuck", 2) else { return };
    let status = |parts: &[&str]| o.until_says("nodo1", "relevo status | tr -s '\\n ' ' '", parts);
    o.configure("pcs resource delete CLUSTER_IP; pcs resource defaults update resource-stickiness=");
    o.configure("relevo vip add 172.31.0.101/16 --check '/usr/bin/test ! -e /run/sick' --fall 2 --yes");
    o.configure("pcs node standby nodo2.example.com");
    status(&["serving nodo1"]);

    o.c.ok("nodo1", "touch /run/sick");
    status(&["vip is down", "relevo drain nodo2 --undo"]);

    o.configure("pcs resource ban vip nodo2.example.com; pcs node unstandby nodo2.example.com");
    status(&["vip is down", "move or ban: pcs resource clear vip", "!relevo why"]);

    o.configure("pcs resource clear vip");
    status(&["serving nodo2"]);
    o.c.lab.cut("nodo1").unwrap();
    status(&["vip may be down", "cut off", "!vip is down"]);
}

fn a_reader_has_no_controls(o: &OnCall) {
    o.configure(
        "useradd eva -G haclient; echo eva:pw | chpasswd; \
         pcs acl role create reader read xpath /cib; pcs acl user create eva reader; pcs acl enable",
    );
    o.c.ok("host", &web("eva", "-d username=eva -d password=pw", "login"));
    o.until_says("host", &web("eva", "", "manage/resource?id=vip"), &["Nodes and checks", "!do="]);
    o.until_says(
        "host",
        &web("eva", "-d do=notify-test -d target=notify-webhook", "manage/do"),
        &["Permission denied"],
    );
}
