//! Invalid configurations: every interface rejects them with the same message, and one written directly to the CIB file is
//! tolerated.

use std::process::Command;
use std::time::Duration;

use crate::common::{Cluster, cluster, directory, machines_with};
use lab::Stack;

const STORED: &str = "/var/lib/pacemaker/cib/cib.xml";
const SIGNATURE: &str = "/var/lib/pacemaker/cib/cib.xml.sig";
/// Constraints with a typo and a reference to an id that does not exist.
const CONSTRAINTS: &str = r#"<constraints>
<rsc_location id="where" rsc="CLUSTER_IP" node="nodo2.example.com" score="INFINITY"/>
<rsc_location id="typo" rsc="CLUSTER_IP" node="nodo1.example.com" scor="5"/>
<rsc_colocation id="nobody" rsc="CLUSTER_IP" with-rsc="NOPE" score="1"/>
</constraints>"#;
const FAULTS: [&str; 3] = [
    "/cib/configuration/constraints/rsc_location[@id='typo']: <rsc_location> has no attribute 'scor'",
    "/cib/configuration/constraints/rsc_location[@id='typo']: <rsc_location> needs the attribute 'score'",
    "/cib/configuration/constraints/rsc_colocation[@id='nobody']: with-rsc='NOPE' refers to an id that does not exist",
];
const WARNING: &str = "The configuration does not conform to its schema";

/// Runs a command that must fail with this status and name all faults.
fn refused(c: &Cluster, line: &str, expected: i32, faults: &[&str]) {
    let (status, text) = c.run("nodo1", line);
    assert_eq!(status, expected, "{line}\n{text}");
    // The error may be embedded in XML.
    let text = text.replace("&lt;", "<").replace("&gt;", ">");
    for fault in faults {
        assert!(text.contains(fault), "{line} does not say '{fault}'\n{text}");
    }
}

/// Edits the CIB file on every node while the cluster is stopped, runs `between`, and starts the cluster again.
fn edit_stored(c: &Cluster, between: &str) {
    c.ok("nodo1", "pcs cluster stop --all");
    let one_line = CONSTRAINTS.replace('\n', "");
    for node in ["nodo1", "nodo2"] {
        c.ok(node, &format!("sed -i 's#<constraints/>#{one_line}#' {STORED}; grep scor= {STORED}"));
        c.ok(node, between);
    }
    c.ok("nodo1", "pcs cluster start --all");
    c.all_online();
    c.until("the address is somewhere", |c| c.holders().len() == 1);
}

/// The signature shows that another program wrote the file, so the previous version is used, as upstream does.
fn an_edit_that_the_signature_shows_is_not_used(c: &Cluster) {
    // The previous version is the one before the last change.
    c.ok("nodo1", "pcs property set cluster-delay=61s");
    edit_stored(c, "true");
    let cib = c.ok("nodo1", "cibadmin -Q -o constraints");
    assert!(!cib.contains("typo"), "{cib}");
    c.ok("nodo1", "grep 'digest mismatch' /var/log/pacemaker/pacemaker.log");
    c.ok("nodo1", "crm_verify -LV");

    let warning = "started from an earlier version of the configuration";
    assert!(c.ok("nodo1", "relevo status").contains(warning));
    c.everywhere("grep typo /var/lib/pacemaker/cib/rejected.xml && rm /var/lib/pacemaker/cib/rejected.xml");
    assert!(!c.ok("nodo1", "relevo status").contains(warning));
}

#[test]
fn commands_that_change_a_stopped_cluster_keep_its_last_change() {
    let Some(c) = cluster("stopped-edit", 2) else { return };
    let edit = format!("pcs -f {STORED} property set batch-limit=7");

    for (delay_s, command) in [
        (61, "pcs cluster rename shop"),
        (62, &edit),
        (63, "pcs cluster node remove nodo2.example.com --force"),
    ] {
        c.ok("nodo1", &format!("pcs property set cluster-delay={delay_s}s && pcs cluster stop --all"));
        c.ok("nodo1", command);
        c.ok("nodo1", "pcs cluster start --all --wait=60");
        let properties = c.ok("nodo1", "pcs property config");
        assert!(properties.contains(&format!("cluster-delay={delay_s}s")), "{command}: {properties}");
    }

    let properties = c.ok("nodo1", "pcs property config");
    assert!(properties.contains("cluster-name=shop") && properties.contains("batch-limit=7"), "{properties}");
}

#[test]
fn an_invalid_stored_cib_is_tolerated() {
    let Some(c) = cluster("stored", 2) else { return };
    an_edit_that_the_signature_shows_is_not_used(&c);

    // Without a signature the file is used, as upstream does, and Relevo schedules from it.
    edit_stored(&c, &format!("rm {SIGNATURE}"));
    c.until("what conforms decides", |c| c.holders() == ["nodo2"]);
    for line in FAULTS.into_iter().chain(["CIB does not validate with pacemaker-3."]) {
        c.ok("nodo1", &format!("grep -F \"{line}\" /var/log/pacemaker/pacemaker.log"));
    }
    refused(&c, "crm_verify -LV", 78, &FAULTS);
    refused(&c, "crm_verify -L", 78, &["Configuration invalid (-V may provide more detail)"]);
    refused(&c, "crm_simulate -L", 78, &FAULTS);
    refused(&c, "pcs cluster verify", 1, &FAULTS);
    refused(&c, "crm configure verify", 1, &FAULTS);
    let status = c.ok("nodo1", "pcs status");
    assert!(status.contains("WARNINGS:") && status.contains(WARNING), "{status}");
    for (line, code) in [
        ("pcs property set no-quorum-policy=ignore", 1),
        ("pcs resource create D ocf:pacemaker:Dummy", 1),
        ("crm configure primitive D ocf:pacemaker:Dummy", 1),
        ("crm resource stop CLUSTER_IP", 1),
        (
            "cibadmin -C -o constraints -X '<rsc_location id=\"l\" rsc=\"CLUSTER_IP\" node=\"nodo1.example.com\" score=\"1\"/>'",
            78,
        ),
    ] {
        refused(&c, line, code, &FAULTS);
    }
    the_reference_refuses_the_file(&c);

    // Running resources stay managed.
    c.lab.kill("nodo2").unwrap();
    c.until("the other node takes over", |c| c.holders() == ["nodo1"]);
    // The fix: replace the whole configuration with a corrected one.
    c.ok("nodo1", "cibadmin -Q > /root/cib; sed -i 's/scor=/score=/; /id=\"nobody\"/d' /root/cib");
    c.ok("nodo1", "cibadmin --replace --xml-file /root/cib");
    c.ok("nodo1", "crm_verify -LV");
    assert!(!c.ok("nodo1", "pcs status").contains(WARNING));
    c.ok("nodo1", "pcs property set no-quorum-policy=ignore");
}

/// Debian's tools reject the same configuration.
fn the_reference_refuses_the_file(c: &Cluster) {
    let file = directory("stored-cib").with_extension("xml");
    std::fs::write(&file, c.ok("nodo1", "cibadmin -Q")).unwrap();
    for (program, option) in [("/usr/sbin/crm_verify", "-V"), ("/usr/sbin/crm_simulate", "-s")] {
        if !test_support::has_upstream(&[program]) {
            continue;
        }
        let output = Command::new(program).arg(option).arg("-x").arg(&file).output().unwrap();
        assert_eq!(output.status.code(), Some(78), "{program}: {output:?}");
    }
    std::fs::remove_file(file).unwrap();
}

const REFERENCE_CONF: &str = "totem {\\n version: 2\\n cluster_name: one\\n transport: udpu\\n}\\n\
     nodelist {\\n node {\\n  ring0_addr: 172.31.0.11\\n  name: nodo1.example.com\\n  nodeid: 1\\n }\\n}\\n\
     quorum {\\n provider: corosync_votequorum\\n}\\n";

/// With such a file, Debian's Pacemaker exits and stays down (see `docs/reference/differences.md` for Relevo's behaviour).
#[test]
fn upstream_refuses_an_invalid_stored_cib() {
    if !test_support::has_upstream(&["/usr/sbin/pacemakerd"]) {
        return;
    }
    let Some(c) = machines_with("stored-theirs", 1, Stack::Upstream) else { return };
    let run = |line: &str| c.run("nodo1", line);

    let constraints = CONSTRAINTS.replace('\n', "");
    let (status, text) = run(&format!(
        "printf '{REFERENCE_CONF}' > /etc/corosync/corosync.conf && cibadmin --empty > {STORED} && \
             sed -i 's#<constraints/>#{constraints}#' {STORED} && chown hacluster:haclient {STORED} && \
             chmod 600 {STORED} && systemctl start corosync && systemctl start pacemaker"
    ));
    assert_eq!(status, 0, "{text}");

    let log = "/var/log/pacemaker/pacemaker.log";
    for words in
        ["cluster configuration is invalid. Please repair and restart", "staying down after fatal error"]
    {
        let waited =
            live::wait_until(Duration::from_secs(90), || run(&format!("grep '{words}' {log}")).0 == 0);
        assert!(waited.is_some(), "{words}: {}", run(&format!("tail -50 {log}")).1);
    }
    assert_ne!(run("crm_mon -1").0, 0);
}

/// A configuration fragment, the location of its error, and the cause.
const WRONG: [(&str, &str, &str); 7] = [
    (
        "constraints",
        r#"<rsc_colocation id="bad" rsc="CLUSTER_IP" with-rsc="NOPE" score="1"/>"#,
        "/cib/configuration/constraints/rsc_colocation[@id='bad']: with-rsc='NOPE' refers to an id that does not exist",
    ),
    (
        "constraints",
        r#"<rsc_order id="bad" first="CLUSTER_IP" then="CLUSTER_IP" kind="Sometimes"/>"#,
        "/cib/configuration/constraints/rsc_order[@id='bad']: 'Sometimes' is not a valid value for 'kind': expected one of Optional, Mandatory, Serialize",
    ),
    (
        "constraints",
        r#"<rsc_location id="bad" rsc="CLUSTER_IP" node="nodo1.example.com" scor="5"/>"#,
        "/cib/configuration/constraints/rsc_location[@id='bad']: <rsc_location> has no attribute 'scor'",
    ),
    (
        "constraints",
        r#"<rsc_location id="bad" rsc="CLUSTER_IP" node="nodo1.example.com"/>"#,
        "/cib/configuration/constraints/rsc_location[@id='bad']: <rsc_location> needs the attribute 'score'",
    ),
    (
        "resources",
        r#"<primitive id="bad" class="ocf" provider="pacemaker" type="Dummy"><operations><op id="badop" name="monitor" interval="9" role="Nonsense"/></operations></primitive>"#,
        "/cib/configuration/resources/primitive[@id='bad']/operations/op[@id='badop']: 'Nonsense' is not a valid value for 'role': expected one of Stopped, Started, Promoted, Unpromoted, Master, Slave",
    ),
    ("resources", r#"<group id="bad"/>"#, "/cib/configuration/resources/group[@id='bad']: "),
    (
        "resources",
        r#"<primitive id="CLUSTER_IP" class="ocf" provider="pacemaker" type="Dummy"/>"#,
        "CLUSTER_IP",
    ),
];

/// `cibadmin`, `pcs` and `crm` all report the same location, cause and fix, and leave the configuration unchanged.
#[test]
fn every_interface_rejects_with_the_same_message() {
    let Some(c) = cluster("doors", 2) else { return };
    c.ok("nodo1", "cibadmin -Q > /root/good");
    let before = c.ok("nodo1", "cibadmin -Q -o configuration");
    for (section, part, fault) in WRONG {
        let end = if section == "constraints" {
            "s#<constraints/>#<constraints>PART</constraints>#"
        } else {
            "s#</resources>#PART</resources>#"
        };
        c.ok("nodo1", &format!("sed '{}' /root/good > /root/bad", end.replace("PART", part)));
        for (line, code) in [
            ("crm_verify -V -x /root/bad", 78),
            ("cibadmin --replace --xml-file /root/bad", 78),
            ("pcs cluster cib-push /root/bad", 1),
            ("pcs cluster verify -f /root/bad", 1),
            ("CIB_file=/root/bad crm configure verify", 1),
            ("CIB_file=/root/bad crm configure primitive D ocf:pacemaker:Dummy", 1),
            ("CIB_file=/root/bad crm resource stop CLUSTER_IP", 1),
            ("pcs -f /root/bad resource create D ocf:pacemaker:Dummy", 1),
        ] {
            refused(&c, line, code, &[fault]);
        }
        assert_eq!(c.ok("nodo1", "cibadmin -Q -o configuration"), before, "{part}");
    }
    // Input to the crm shell.
    refused(
        &c,
        "crm configure primitive bad ocf:pacemaker:Dummy op monitor interval=9 role=Nonsense",
        1,
        &["at 'role=Nonsense': expected one of Stopped, Started, Promoted, Unpromoted, Master, Slave"],
    );
    refused(&c, "crm configure colocation bad inf: CLUSTER_IP NOPE", 1, &["object NOPE does not exist"]);
    refused(
        &c,
        "crm configure order bad Sometimes: CLUSTER_IP CLUSTER_IP",
        1,
        &["'Sometimes:'", "Mandatory, Optional, Serialize"],
    );
    assert_eq!(c.ok("nodo1", "cibadmin -Q -o configuration"), before);
}
