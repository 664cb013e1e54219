//! Configuration changes under concurrency, power loss, partitions, upstream Pacemaker and other versions.

use crate::common::{Cluster, cluster};

const UPSTREAM_PACEMAKERD: &str = "/usr/sbin/pacemakerd";
const CIB: &str = "/var/lib/pacemaker/cib";

impl Cluster {
    fn names(&self) -> Vec<String> {
        (1..=self.nodes).map(|n| format!("nodo{n}")).collect()
    }

    /// Counts the occurrences of a word in a node's copy of the cluster options.
    fn count(&self, node: &str, word: &str) -> usize {
        self.run(node, "cibadmin -Q -o crm_config").1.matches(word).count()
    }

    /// The configuration section and the CIB's version numbers.
    fn configuration(&self, node: &str) -> String {
        let text = self.run(node, "cibadmin -Q").1;
        let root = text.lines().next().unwrap_or_default().to_string();
        let version: Vec<&str> = root.split(' ').filter(|word| word.contains("epoch=")).collect();
        let end = text.find("<status").unwrap_or(text.len());
        let start = text.find("<configuration").unwrap_or(end);
        format!("{version:?}{}", &text[start..end])
    }

    fn are_equal(&self) -> bool {
        let first = self.configuration("nodo1");
        self.names().iter().all(|node| self.configuration(node) == first)
    }

    /// The status section and the number of its updates.
    fn status_section(&self, node: &str) -> String {
        self.ok(node, "cibadmin -Q | grep -o 'num_updates=[^ ]*' && cibadmin -Q -o status")
    }

    fn count_in_log(&self, node: &str, words: &str) -> usize {
        self.ok(node, "cut -c 1-300 /var/log/pacemaker/pacemaker.log").matches(words).count()
    }

    /// Waits until upstream Pacemaker on nodo2 sends its digest, which the DC requests a few seconds after a change.
    fn wait_for_digest(&self) {
        const REPORT: &str = "Reporting our current digest";
        let reports = self.count_in_log("nodo2", REPORT);
        self.ok("nodo1", &format!("crm_attribute --name reports --update {reports}"));
        self.until("nodo2 reports its digest", |c| c.count_in_log("nodo2", REPORT) > reports);
    }
}

#[test]
fn a_hundred_changes_at_once_are_made_and_survive_a_power_cut() {
    let Some(c) = cluster("parallel", 3) else { return };
    std::thread::scope(|scope| {
        for node in c.names() {
            let line = format!(
                "for i in $(seq 40); do (crm_attribute --name {node}-$i --update probe || echo refused) & done; wait"
            );
            let c = &c;
            scope.spawn(move || assert_eq!(c.ok(&node, &line), "", "{node}"));
        }
    });
    assert_eq!(c.count("nodo2", "\"probe\""), 120);
    // No node can write anything after the reply.
    c.ok(
        "nodo1",
        "crm_attribute --name last --update probe && kill -9 $(pidof pacemakerd pacemaker-controld)",
    );
    for node in c.names() {
        c.lab.kill(&node).unwrap();
    }
    for node in c.names() {
        c.lab.boot(&node).unwrap();
    }
    c.all_online();
    assert_eq!(c.count("nodo3", "\"probe\""), 121, "{}", c.state());

    c.ok("nodo2", "pcs resource create D ocf:heartbeat:Dummy");
    c.until("the last change is told", |c| {
        let text = c.run("nodo1", "crm_mon -1").1;
        text.contains("by root via pcs on nodo2.example.com")
    });
    assert!(c.are_equal());
}

#[test]
fn the_higher_version_wins_and_the_changes_of_the_other_are_saved() {
    let Some(c) = cluster("sides", 3) else { return };
    c.lab.cut("nodo3").unwrap();
    c.until("nodo3 is alone", |c| {
        c.run("nodo3", "crm_mon -1").1.contains("partition WITHOUT quorum")
            && c.run("nodo1", "crm_mon -1").1.contains("OFFLINE: [ nodo3.example.com ]")
    });
    assert_eq!(c.ok("nodo1", "crm_attribute --name majority --update 1"), "");
    // Both partitions react to the same problem by setting the same option.
    c.ok("nodo1", "pcs property set batch-limit=7");
    for (line, warns) in [
        ("pcs property set batch-limit=9", true),
        ("crm_attribute --name by-hand --update 1", true),
        ("OCF_RESOURCE_INSTANCE=db crm_attribute --name by-agent --update 1", false),
        ("crm_ticket --ticket site --grant --force", false),
    ] {
        assert_eq!(c.ok("nodo3", line).contains("Warning: This node has no quorum"), warns, "{line}");
    }
    for n in 0..10 {
        c.ok("nodo3", &format!("crm_attribute --name minority-{n} --update 1"));
    }
    c.ok("nodo3", "pcs resource create D ocf:heartbeat:Dummy");
    c.ok("nodo1", "cibadmin --modify --xml-text '<cib admin_epoch=\"1\"/>'");
    c.lab.heal("nodo3").unwrap();
    c.all_online();
    c.until("all have one configuration", |c| c.are_equal());
    assert_eq!((c.count("nodo3", "majority"), c.count("nodo3", "minority")), (2, 0), "{}", c.state());

    let log = c.ok("nodo3", "grep 'was superseded' /var/log/pacemaker/pacemaker.log");
    assert_eq!(log.lines().count(), 1, "{log}");
    for status in ["pcs status", "relevo status"] {
        assert!(c.ok("nodo3", status).contains("superseded"), "{status}");
    }
    assert!(!c.ok("nodo1", "pcs status").contains("superseded"));
    let command = |start: &str| {
        let text = &log[log.find(start).unwrap_or_else(|| panic!("no {start} in {log}"))..];
        text.split(';').next().unwrap().trim().to_string()
    };
    let (_, shown) = c.run("nodo3", &command("crm_diff"));
    assert!(shown.contains("minority-9") && !shown.contains("majority"), "{shown}");
    c.ok("nodo3", &command("pcs cluster cib-push"));
    c.until("the changes are made again", |c| c.are_equal() && c.count("nodo1", "name=\"minority") == 10);
    assert_eq!(c.count("nodo1", "name=\"majority"), 1);
    assert!(c.ok("nodo1", "pcs property config batch-limit").contains("batch-limit=9"));
    c.ok("nodo1", "pcs resource config D");
}

/// One node runs Debian's Pacemaker on the files that Relevo left there.
#[test]
fn upstream_pacemaker_gets_every_change() {
    const MISMATCH: &str = "differs from the CIB on";
    if !test_support::has_upstream(&[UPSTREAM_PACEMAKERD]) {
        return;
    }
    let Some(c) = cluster("mixed", 2) else { return };
    // From now on the CIB is too large for one ring message.
    c.ok(
        "nodo1",
        "x=$(head -c 1500000 /dev/zero | tr '\\0' x); echo \"<nodes><node id='1' description='$x'/></nodes>\" > /run/long; \
         cibadmin -M -o nodes -x /run/long",
    );
    // Versions differ in how such characters enter the digest.
    c.ok("nodo1", "crm_attribute --name note --update \"it's <its> José's\"");
    c.ok("nodo2", "systemctl stop pacemaker");
    let owners = c.ok(
        "nodo2",
        &format!("stat -c '%U:%G %a %n' {CIB} {CIB}/* | grep -v '^hacluster:haclient [67][05]0 '; true"),
    );
    assert_eq!(owners, "");
    c.ok("nodo2", &format!("(setsid {UPSTREAM_PACEMAKERD} -f > /run/pacemakerd.out 2>&1 &)"));
    c.all_online();

    // A joining upstream node overwrites its first node attribute with the DC's copy. The attribute is written again, but at
    // another position, so the first comparison may find a difference and correct it.
    c.wait_for_digest();
    c.until("the join has left no difference", |c| {
        c.are_equal() && c.status_section("nodo1") == c.status_section("nodo2")
    });
    let mismatches = c.count_in_log("nodo1", MISMATCH);

    for n in 0..10 {
        c.ok("nodo1", &format!("crm_attribute --name ours-{n} --update 1"));
        c.ok("nodo1", &format!("pcs resource create D{n} ocf:heartbeat:Dummy"));
        c.ok("nodo2", &format!("/run/relevo/machine-sbin/crm_attribute --name theirs-{n} --update 1"));
    }
    c.until("both have one configuration", |c| c.are_equal());
    assert_eq!(
        (c.count("nodo2", "name=\"ours"), c.count("nodo1", "name=\"theirs")),
        (10, 10),
        "{}",
        c.state()
    );
    assert_eq!(c.run("nodo2", "cibadmin -Q -o resources").1.matches("<primitive").count(), 11);

    // Messages arrive in order, so the DC has compared the digest once it has the next change from that node.
    c.wait_for_digest();
    c.ok("nodo2", "/run/relevo/machine-sbin/crm_attribute --name after-digest --update 1");
    c.until("the DC has compared the digests", |c| c.count("nodo1", "after-digest") > 0);
    assert_eq!(c.count_in_log("nodo1", MISMATCH), mismatches, "{}", c.state());

    // A change made on only one node is detected and reverted. Upstream forwards it to all nodes if it has only `--local`.
    let delete = "--node nodo2.example.com --delete --xpath '//nvpair[@name=\"ours-3\"]'";
    c.ok("nodo2", &format!("/run/relevo/machine-sbin/cibadmin {delete}"));
    c.wait_for_digest();
    c.until("the DC reports the difference", |c| c.count_in_log("nodo1", MISMATCH) > mismatches);
    c.until("the copies are equal again", |c| c.are_equal());
    assert_eq!(c.count("nodo2", "name=\"ours"), 10);

    c.ok("nodo2", "kill $(pidof pacemakerd); while pidof pacemakerd; do sleep 0.1; done");
    c.ok("nodo2", "systemctl start pacemaker");
    c.all_online();
    assert!(c.are_equal());
}

/// A Pacemaker 3.0.2 configuration accepts changes from all tools and keeps its version.
#[test]
fn a_configuration_of_a_newer_pacemaker_is_taken() {
    const NEWER: &str = "<cib crm_feature_set=\"3.20.5\" validate-with=\"pacemaker-4.0\" admin_epoch=\"9\" epoch=\"1\" \
        num_updates=\"0\"><configuration><crm_config><cluster_property_set id=\"cib-bootstrap-options\">\
        <nvpair id=\"o1\" name=\"stonith-enabled\" value=\"false\"/></cluster_property_set></crm_config>\
        <nodes><node id=\"1\" uname=\"nodo1.example.com\"/><node id=\"2\" uname=\"nodo2.example.com\"/></nodes>\
        <resources><primitive id=\"d1\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\"/></resources>\
        <constraints/></configuration><status/></cib>";
    let Some(c) = cluster("newer", 2) else { return };
    c.ok("nodo1", &format!("echo '{NEWER}' > /run/newer.xml"));
    c.ok("nodo1", "pcs -f /run/newer.xml resource create d2 ocf:heartbeat:Dummy");
    c.ok("nodo1", "cibadmin --replace --xml-file /run/newer.xml");
    for line in [
        "pcs property set maintenance-mode=false",
        "pcs resource create d3 ocf:heartbeat:Dummy",
        "crm_attribute --name probe --update 1",
        "crm_resource --resource d1 --meta --set-parameter target-role --parameter-value Started",
        "crm configure primitive d4 ocf:heartbeat:Dummy",
        "cibadmin --modify -o crm_config -X '<nvpair id=\"o1\" value=\"no\"/>'",
    ] {
        c.ok("nodo2", line);
    }
    c.lab.kill("nodo1").unwrap();
    c.lab.boot("nodo1").unwrap();
    c.all_online();
    c.until("all have one configuration", |c| c.are_equal());
    let text = c.ok("nodo1", "cibadmin -Q");
    assert!(text.contains("crm_feature_set=\"3.20.5\"") && text.matches("<primitive").count() == 4, "{text}");
}
