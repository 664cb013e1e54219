//! `relevo export` and `relevo apply` on a running cluster.

use crate::common::terminal::{IN_SESSION, Session};
use crate::common::{Cluster, cluster};

const EXTRA: &str = "primitive extra ocf:pacemaker:Dummy params state=/run/extra passwd=@env:WORD
order first Mandatory: extra CLUSTER_IP";

fn shows(c: &Cluster, line: &str, status: i32, parts: &[&str]) {
    let (actual, text) = c.run("nodo1", line);
    assert!(actual == status && parts.iter().all(|part| text.contains(part)), "{line}: {actual}\n{text}");
    assert!(!text.contains("hush"), "{line} shows a secret\n{text}");
}

#[test]
fn a_file_is_planned_applied_and_pruned() {
    let Some(c) = cluster("declared", 1) else { return };
    c.ok("nodo1", &format!("relevo export >/root/base; {{ cat /root/base; echo '{EXTRA}'; }} >/root/more"));
    shows(&c, "relevo apply /root/base --check --prune", 0, &["matches"]);
    shows(&c, "WORD=hush relevo apply /root/more --check", 2, &["+primitive extra", "extra starts"]);

    c.refused("relevo apply /root/more --yes", "@env:WORD");
    c.refused("WORD=hush relevo apply /root/more </dev/null", "--yes");
    for mistake in
        ["node ghost", "primitive a NoSuchAgent", "primitive a IPaddr2", "xml <group id=\"g\" odd=\"1\"/>"]
    {
        c.refused(&format!("printf 'property batch-limit=7\\n{mistake}' | relevo apply - --yes"), "line 2: ");
    }

    shows(&c, "WORD=hush relevo apply /root/more --yes --json", 0, &["\"changed\": true"]);
    shows(&c, "WORD=hush relevo apply /root/more --yes --json", 0, &["\"changed\": false"]);
    c.ok("nodo1", "crm_resource --wait && test -e /run/extra");
    shows(&c, "relevo export", 0, &["@env:RELEVO_SECRET_EXTRA_PASSWD"]);
    shows(&c, "relevo export --secrets /root/s | relevo apply - --check --prune", 0, &["matches"]);
    assert_eq!(c.ok("nodo1", "stat -c %a /root/s/*; cat /root/s/*"), "600\nhush\n");

    c.ok("nodo1", "pcs resource unmanage extra");
    c.refused("relevo apply /root/base --prune --yes", "unmanaged");
    c.ok("nodo1", "pcs resource manage extra");

    let prune = [&IN_SESSION[..], &["relevo", "apply", "/root/base", "--prune"]].concat();
    let mut session = Session::start(c.lab.command("nodo1", &prune));
    session.expect("to cancel: ");
    c.ok("nodo1", "pcs resource meta extra priority=3");
    assert_eq!(session.send("y\r").expect("extra changed after the plan").finish(), Some(1));
    c.ok("nodo1", "test -e /run/extra");

    let mut session = Session::start(c.lab.command("nodo1", &prune));
    session.expect("CLUSTER_IP restarts").expect("to cancel: ");
    c.ok("nodo1", "pcs node attribute nodo1.example.com rack=2");
    assert_eq!(session.send("y\r").expect("Stopping extra").expect("was applied").finish(), Some(0));
    c.ok("nodo1", "test ! -e /run/extra && relevo export | grep rack=2");
    shows(&c, "relevo apply /root/base --check --prune", 0, &["matches"]);
}
