//! Tests that compare the status with the alert that the DC makes of the same findings.

use event_log::Entry;
use event_log::incident::{Incident, Severity as Urgency};
use health::Level;
use health::incidents::{Incidents, Now, Partition, Stored};
use serde_json::{Value, json};
use wording::{Account, block};

use super::blocks::{PROMOTABLE, blocks, cluster, primitives};
use super::*;

/// The DC n1, with its table of incidents.
pub(super) struct Dc {
    pub incidents: Incidents,
    now: Now,
}

impl Dc {
    /// Each node has one vote.
    pub fn new(nodes: u32, quorum: u32) -> Dc {
        // Until the cluster has formed, only failures open incidents.
        let mut dc = Dc::booting(nodes, quorum);
        dc.run(&cluster("", &Vec::from_iter((0..nodes).map(|_| &[][..]))));
        dc
    }

    pub fn booting(nodes: u32, quorum: u32) -> Dc {
        let now = Now { monotonic_ms: 0, wall_ms: 1_000_000 };
        let mut incidents = Incidents::new(now, "n1".into(), String::new(), Stored::default());
        let partition = Partition { members: ["n1".into()].into(), dc: Some("n1".into()) };
        incidents.handle_partition(now, partition);

        let votes = (1..=nodes).map(|it| (format!("n{it}"), 1)).collect();
        incidents.facts_mut().votes = Some(health::Votes { quorum, nodes: votes, device: None });
        Dc { incidents, now }
    }

    pub fn note(&mut self, event: Value) {
        self.incidents.handle_event(self.now, Entry::new(0, serde_json::from_value(event).unwrap()));
    }

    pub fn fail(&mut self, operation: &str, resource: &str, node: &str, reason: &str) {
        self.note(json!({
            "event": "operation", "resource": resource, "operation": operation, "node": node, "took_ms": 1, "failure": reason,
        }));
    }

    /// Lets the cluster stay in this state for ten seconds, and returns its status.
    pub fn run(&mut self, cib: &str) -> Snapshot {
        let votes = self.incidents.facts().votes.clone().unwrap();
        let present = u32::try_from(cib.matches("crmd='online'").count()).unwrap();
        let expected = u32::try_from(votes.nodes.len()).unwrap();
        let votes = Some(Votes {
            present,
            quorum: votes.quorum,
            expected,
            highest_expected: expected,
            is_quorate: present >= votes.quorum,
            waits_for_all: false,
            has_device_vote: false,
        });
        let mut outside = Outside { votes, ..Outside::default() };
        outside.published.facts = self.incidents.facts().clone();

        let snapshot = of_text(cib, &outside);
        self.incidents.handle_health(self.now, Some(snapshot.health.clone()));
        for _ in 0..10 {
            self.now.monotonic_ms += 1_000;
            self.now.wall_ms += 1_000;
            self.incidents.handle_timeout(self.now);
        }
        snapshot
    }

    pub fn incident(&self) -> &Incident {
        &self.incidents.table().rows.last().unwrap().incident
    }

    /// The impact, the causes and the location of the latest incident.
    fn alert(&self) -> [String; 3] {
        let brief = Account(self.incident()).brief(self.now.wall_ms);
        [brief.impact, brief.cause, brief.place].map(|it| it.english)
    }
}

pub(super) fn with_property(cib: &str, name: &str, value: &str) -> String {
    let pair = format!("<nvpair id='{name}' name='{name}' value='{value}'/></cluster_property_set>");
    cib.replace("</cluster_property_set>", &pair)
}

pub(super) fn lost(node: &str) -> Value {
    json!({"event": "lost", "node": node})
}

#[test]
fn an_unfenced_peer_may_run_a_second_copy_until_it_is_known_to_be_off() {
    let alone = cluster(&primitives(&["a"]), &[&["a"], &["offline"]]);
    let mut dc = Dc::new(2, 1);
    dc.run(&cluster(&primitives(&["a"]), &[&["a"], &[]]));
    dc.note(lost("n2"));

    let status = dc.run(&alone);
    assert_eq!((status.health.level, status.health.services["a"]), (Level::Degraded, Level::Degraded));
    let [block] = &blocks(&status)[..] else { panic!("{:#?}", blocks(&status)) };
    assert_eq!(block[0], "a may also be running on n2");

    let [impact, cause, place] = dc.alert();
    assert_eq!(dc.incident().severity(), Urgency::Warning);
    assert_eq!([impact.as_str(), &place], [&block[0], "a runs on n1"]);
    assert!(cause.contains("was not fenced") && cause.contains("pcs stonith confirm n2"), "{cause}");

    dc.note(json!({"event": "fenced", "node": "n2", "action": "off", "by": "a human"}));
    let problems = dc.run(&alone).health.problems;
    assert!(
        problems[0].is_missing_node() && !problems.iter().any(|it| it.is_possible_split()),
        "{problems:?}"
    );
    assert_eq!(dc.incidents.table().rows.len(), 1);
}

#[test]
fn a_possible_split_locates_the_services_that_have_stayed_and_those_that_have_moved() {
    let services = primitives(&["a", "b"]);
    let mut dc = Dc::new(2, 1);
    dc.run(&cluster(&services, &[&["a"], &["b"]]));
    dc.note(lost("n2"));
    dc.run(&cluster(&services, &[&["a", "b"], &["offline"]]));
    assert_eq!(dc.alert()[2], "a, b run on n1");
}

#[test]
fn a_split_is_possible_only_if_the_lost_node_would_run_a_second_copy() {
    let may_be_split = |nodes, quorum, event: Value, cib: &str| {
        let mut dc = Dc::new(nodes, quorum);
        dc.note(event);
        dc.run(cib).health.problems.iter().any(|it| it.is_possible_split())
    };
    let pair = |resources: &str| cluster(resources, &[&["a"], &["offline"]]);
    let service = primitives(&["a"]);

    assert!(may_be_split(2, 1, lost("n2"), &pair(&service)));
    assert!(!may_be_split(2, 1, json!({"event": "left", "node": "n2"}), &pair(&service)));
    assert!(!may_be_split(2, 1, lost("n2"), &pair(&format!("<clone id='c'>{service}</clone>"))));

    let address = pair(&service).replace("pacemaker' type='Stateful", "heartbeat' type='IPaddr2");
    assert!(!may_be_split(2, 1, lost("n2"), &address));

    let ban = "<constraints><rsc_location id='l' rsc='a' node='n2' score='-INFINITY'/></constraints>";
    assert!(!may_be_split(2, 1, lost("n2"), &pair(&service).replace("<constraints/>", ban)));

    let silenced = with_property(&pair(&service), keys::PROPERTY, "node:n2");
    assert!(!may_be_split(2, 1, lost("n2"), &silenced));

    // A minority stops its resources, unless its policy says otherwise.
    let trio = cluster(&service, &[&["a"], &[], &["offline"]]);
    let with_policy =
        |cib: &str, policy| may_be_split(3, 2, lost("n3"), &with_property(cib, "no-quorum-policy", policy));
    assert_eq!(["stop", "freeze", "ignore"].map(|policy| with_policy(&trio, policy)), [false, false, true]);

    let taken_over = cluster(&service, &[&["a"], &[], &["a"]]).replace(
        "uname='n3' in_ccm='true' crmd='online' join='member'",
        "uname='n3' in_ccm='false' crmd='offline' join='down'",
    );
    assert_eq!(["stop", "freeze"].map(|policy| with_policy(&taken_over, policy)), [false, true]);
}

#[test]
fn a_promotion_that_fails_on_two_nodes_names_both() {
    let nodes: [&[&str]; 2] = [&["db:read-only", "master-db=10"], &["db:old timeline", "master-db=10"]];
    let cib = cluster(PROMOTABLE, &nodes)
        .replace("operation='start'", "operation='promote'")
        .replace("operation='stop'", "operation='start'")
        .replace("#start_0' value='INFINITY'", "#promote_0' value='2'");
    let texts = |failing: [&str; 2]| {
        let mut dc = Dc::new(2, 1);
        for node in failing {
            dc.fail("promote", "db", node, "see the CIB");
        }
        let status = blocks(&dc.run(&cib)).concat().join(" | ");
        [status, dc.alert()[1].clone()]
    };

    for text in texts(["n1", "n2"]) {
        assert!(text.contains("on n1: read-only") && text.contains("on n2: old timeline"), "{text}");
    }
    // Here the failure on n1 precedes the last successful promotion.
    for text in texts(["n2", "n2"]) {
        assert!(!text.contains("read-only"), "{text}");
    }
}

#[test]
fn an_outage_names_the_failures_of_the_resources_that_it_needs() {
    let colocation =
        "<constraints><rsc_colocation id='x' rsc='app' with-rsc='fs' score='INFINITY'/></constraints>";
    let nodes: [&[&str]; 3] =
        [&["fs:bad superblock", "mail:no relay"], &["fs", "mail", "app:syntax error"], &["app:no memory"]];
    let group = format!("<group id='g'>{}</group>{}", primitives(&["fs", "app"]), primitives(&["mail"]));
    let colocated =
        cluster(&primitives(&["fs", "app", "mail"]), &nodes).replace("<constraints/>", colocation);

    for cib in [cluster(&group, &nodes), colocated] {
        let mut dc = Dc::new(3, 2);
        let block = blocks(&dc.run(&cib)).remove(0);
        assert_eq!(block.last().unwrap(), "pcs resource cleanup app   (after fixing the cause on n2, n3)");

        for text in [block.join(" | "), dc.alert()[1].clone()] {
            let reasons = ["n1: bad superblock", "n2: syntax error", "n3: no memory"];
            assert!(reasons.iter().all(|it| text.contains(it)) && !text.contains("no relay"), "{text}");
        }
    }
}

#[test]
fn an_alert_counts_the_failures_that_it_omits() {
    let mut dc = Dc::new(6, 4);
    dc.run(&cluster(&primitives(&["a"]), &[&["a:full"][..]; 6]));
    let lines = Vec::from_iter(block::lines(&dc.incident().blocks()[0]).into_iter().map(|it| it.text));
    assert!(
        lines[..5].iter().all(|it| it.contains("failed on")) && lines[5].starts_with("1 more"),
        "{lines:?}"
    );
}

/// The address `a` runs on n1, and its check passes on both nodes.
fn checked_address() -> String {
    let resources = "<primitive id='a' class='ocf' provider='heartbeat' type='IPaddr2'><meta_attributes id='m'>\
        <nvpair id='t' name='failure-timeout' value='10s'/></meta_attributes></primitive>\
        <primitive id='a-check' class='ocf' provider='relevo' type='healthcheck'/>";
    cluster(resources, &[&["a", "a-check=1000"], &["a-check=1000"]])
        .replace("pacemaker' type='Stateful", "heartbeat' type='IPaddr2")
}

/// The decision that follows when the check fails on the holder.
pub(super) fn failed_check(node: &str, since_ms: i64) -> Value {
    json!({
        "event": "decided", "occasion": {"kind": "attribute", "node": node, "name": "a-check"}, "actions": [],
        "problems": [{
            "kind": "check-failed", "since_ms": since_ms, "level": "down", "resource": "a", "node": node, "detail": "HTTP 502",
        }],
    })
}

#[test]
fn only_repeats_of_one_fault_keep_failing_and_the_last_one_is_the_cause() {
    let crash = json!({
        "event": "operation", "resource": "a", "operation": "monitor", "node": "n1", "took_ms": 1, "failure": "not running",
    });
    let restart =
        json!({"event": "operation", "resource": "a", "operation": "start", "node": "n1", "took_ms": 1});
    let flapping = |events: [Value; 3]| {
        let mut dc = Dc::new(2, 1);
        let mut all = Vec::new();
        for event in events {
            dc.note(event);
            dc.note(restart.clone());
            all = blocks(&dc.run(&checked_address()));
        }
        all.into_iter().find(|it| it[0] == "a keeps failing (3 times so far)").map(|it| it[1].clone())
    };

    let crashes = flapping([crash.clone(), crash.clone(), crash.clone()]);
    assert_eq!(crashes.unwrap(), "its monitor last failed on n1: not running");
    let checks = flapping([1, 2, 3].map(|since_ms| failed_check("n2", since_ms)));
    assert_eq!(checks.unwrap(), "its check has repeatedly failed on n2: HTTP 502");

    assert_eq!(flapping([failed_check("n1", 1), failed_check("n1", 2), crash]), None);
    assert_eq!(flapping([failed_check("n1", 1), failed_check("n1", 2), failed_check("n2", 3)]), None);
    assert_eq!(flapping([1, 1, 1].map(|since_ms| failed_check("n1", since_ms))), None);
}

#[test]
fn failures_before_a_cleanup_do_not_count_towards_keeps_failing() {
    let clean = cluster(&primitives(&["a"]), &[&["a"], &[]]);
    let recovered = cluster(&primitives(&["a"]), &[&["a:dead"], &[]])
        .replace("operation='start'", "operation='monitor'")
        .replace("operation='stop'", "operation='start'")
        .replace("#start_0' value='INFINITY'", "#monitor_0' value='1'");
    let keeps_failing = |between: &str| {
        let mut dc = Dc::new(2, 1);
        for _ in 0..2 {
            dc.fail("monitor", "a", "n1", "dead");
            dc.run(&recovered);
            dc.run(between);
        }
        dc.fail("monitor", "a", "n1", "dead");
        block::health_summary(&dc.run(&recovered).health).contains("keeps failing")
    };
    assert_eq!([keeps_failing(&recovered), keeps_failing(&clean)], [true, false]);
}

/// Turns the failed start on the first node into a failed stop.
fn with_failed_stop(cib: &str) -> String {
    cib.replacen("operation='start' interval='0' call-id='1'", "operation='stop' interval='0' call-id='1'", 1)
        .replace("operation='stop' interval='0' call-id='2'", "operation='start' interval='0' call-id='0'")
        .replace("#start_0", "#stop_0")
}

#[test]
fn a_service_whose_stop_has_failed_may_still_be_running() {
    let group = format!("<group id='g'>{}</group>", primitives(&["fs", "app"]));
    let blocked = with_failed_stop(&cluster(&group, &[&["fs:target is busy"], &[]]));
    let mut dc = Dc::new(2, 1);
    dc.run(&cluster(&group, &[&["fs", "app"], &[]]));
    dc.fail("stop", "fs", "n1", "target is busy");
    let status = blocks(&dc.run(&blocked)).concat().join(" | ");

    let [impact, cause, place] = dc.alert();
    assert_eq!(impact, "app is down, and fs may be down");
    assert_eq!(place, "app is not in service on any node; fs may still be running on n1");
    for text in [status, cause] {
        assert!(text.contains("fs, which is blocked") && !text.contains("cannot start"), "{text}");
    }
}

#[test]
fn a_blocked_replica_is_one_block_with_its_cause() {
    let clone = format!("<clone id='c'>{}</clone>", primitives(&["db"]));
    let cib = with_failed_stop(&cluster(&clone, &[&["db:target is busy"], &["db"]]));
    let all = blocks(&Dc::new(2, 1).run(&cib));
    assert!(matches!(&all[..], [block] if block[1] == "stop of db failed on n1: target is busy"), "{all:?}");
}

#[test]
fn a_fencing_is_not_awaited_while_no_resource_is_managed() {
    let device = "<primitive id='f' class='stonith' type='fence_x'/>";
    let defaults = "<constraints/><rsc_defaults><meta_attributes id='d'>\
        <nvpair id='u' name='is-managed' value='false'/></meta_attributes></rsc_defaults>";
    let cib = cluster(&(primitives(&["a"]) + device), &[&["a"], &[], &["offline"]])
        .replace("name='stonith-enabled' value='false'", "name='stonith-enabled' value='true'")
        .replace("<constraints/>", defaults)
        .replace("expected='down'", "expected='member'");

    let mut dc = Dc::new(3, 2);
    dc.note(lost("n3"));
    let all = blocks(&dc.run(&cib));
    let block = all.iter().find(|it| it[0].starts_with("n3 is waiting to be fenced")).unwrap();
    assert_eq!(block[2], "fencing does not start while no resource is managed");
    assert!(block[3].ends_with("pcs stonith fence n3"), "{block:?}");
    assert_eq!(Account(dc.incident()).brief(0).next.as_ref(), block.last());
}

#[test]
fn an_incident_that_ends_during_another_outage_refers_to_it() {
    let service = primitives(&["a"]);
    let mut dc = Dc::new(3, 2);
    dc.run(&cluster(&service, &[&["a"], &[], &[]]));
    dc.note(lost("n3"));
    dc.run(&cluster(&service, &[&["a"], &[], &["offline"]]));
    dc.run(&cluster(&service, &[&["a:full"], &["a:full"], &["offline"]]));

    dc.note(json!({"event": "joined", "node": "n3"}));
    dc.run(&cluster(&service, &[&["a:full"][..]; 3]));
    let [ended, open] = &dc.incidents.table().incidents()[..] else { panic!("expected two incidents") };
    assert_eq!([ended.is_open(), open.is_open()], [false, true]);
    assert_eq!(
        Account(ended).brief(0).place.english,
        format!("a has a separate outage (incident {})", open.id)
    );
}

#[test]
fn a_partition_without_quorum_does_not_call_the_other_nodes_lost() {
    let device = "<primitive id='f' class='stonith' type='fence_x'/>";
    let cib = cluster(&(primitives(&["a"]) + device), &[&[], &["offline"], &["offline"]])
        .replace("name='stonith-enabled' value='false'", "name='stonith-enabled' value='true'")
        .replace("have-quorum='1'", "have-quorum='0'")
        .replace("expected='down'", "expected='member'");
    let mut dc = Dc::new(3, 2);
    for event in [lost("n2"), lost("n3"), json!({"event": "quorum", "has": false})] {
        dc.note(event);
    }

    let status = blocks(&dc.run(&cib)).concat().join(" | ");
    for text in [status, dc.alert()[1].clone()] {
        assert!(text.contains("this partition has no contact with n2"), "{text}");
        assert!(!text.contains("was lost") && !text.contains("unclean"), "{text}");
    }
}

#[test]
fn a_silenced_node_is_no_next_step_of_any_warning() {
    let preference = "<constraints><rsc_location id='l' rsc='a' node='n3' score='50'/></constraints>";
    let cib =
        cluster(&primitives(&["a"]), &[&["a"], &[], &["offline"]]).replace("<constraints/>", preference);
    let mut dc = Dc::new(3, 2);
    dc.note(lost("n3"));
    let status = dc.run(&with_property(&cib, keys::PROPERTY, "node:n3"));
    assert!(blocks(&status).is_empty(), "{:?}", blocks(&status));
}

#[test]
fn a_missing_primary_names_the_node_in_standby() {
    let mut dc = Dc::new(3, 2);
    let cib = cluster(PROMOTABLE, &[&["db:No space left"], &["db", "master-db=-1"], &["standby=on"]]);
    let block = blocks(&dc.run(&cib)).remove(0);
    for text in [block.join(" | "), dc.alert()[1].clone()] {
        assert!(text.contains("n3 could run an instance of db, but is in standby"), "{text}");
    }
}

#[test]
fn a_node_that_is_fenced_during_its_drain_stays_an_incident() {
    let standby = "<node id='3' uname='n3'><instance_attributes id='s3'><nvpair id='w' name='standby' value='on'/>\
        </instance_attributes></node>";
    let cib = cluster(&primitives(&["a"]), &[&["a"], &[], &["offline"]])
        .replace("<node id='3' uname='n3'/>", standby);

    let mut dc = Dc::new(3, 2);
    dc.note(json!({"event": "fenced", "node": "n3", "action": "reboot", "by": "n1"}));
    dc.run(&cib);
    assert!(dc.incident().is_open() && dc.alert()[1].contains("n3 was fenced by n1"), "{:?}", dc.incident());
}

#[test]
fn a_failed_fencing_is_quoted_although_the_fencer_has_not_seen_the_loss() {
    let device = "<primitive id='f' class='stonith' type='fence_x'/>";
    let cib = cluster(&(primitives(&["a"]) + device), &[&[], &[], &["offline"]])
        .replace("name='stonith-enabled' value='false'", "name='stonith-enabled' value='true'")
        .replace("expected='down'", "expected='member'");

    let mut dc = Dc::new(3, 2);
    let waiting = dc.run(&cib).digest()[0].block();
    assert!(waiting.last_resort.is_some() && waiting.steps[0].text == "pcs status --full", "{waiting:?}");

    dc.note(json!({"event": "fenced", "node": "n3", "action": "reboot", "by": "n1", "failure": "jammed"}));
    let status = blocks(&dc.run(&cib)).concat().join(" | ");
    for text in [status, dc.alert()[1].clone()] {
        assert!(text.contains("jammed") && !text.contains("not started"), "{text}");
    }
}

#[test]
fn an_address_that_follows_a_role_needs_no_repair_of_the_replica() {
    let own = |id: &str, pairs: &str| {
        format!(
            "<meta_attributes id='{id}-m'><nvpair id='{id}-o' name='relevo-vip' value='a'/>{pairs}</meta_attributes>"
        )
    };
    let role = format!("<nvpair id='r' name='{}' value='true'/>", cib_model::vip::ROLE_CHECK);
    let resources = format!(
        "<primitive id='a' class='ocf' provider='heartbeat' type='IPaddr2'>{}</primitive>\
         <primitive id='a-require' class='ocf' provider='relevo' type='healthcheck'>{}</primitive>",
        own("a", ""),
        own("a-require", &role)
    );
    let ban = "<constraints><rsc_location id='relevo-a-require' rsc='a'><rule id='x' score='-INFINITY'>\
        <expression id='e' attribute='a-require' operation='eq' value='0'/></rule></rsc_location></constraints>";
    let cib = cluster(&resources, &[&["a", "a-require=1000"], &["a-require=0"]])
        .replace("pacemaker' type='Stateful", "heartbeat' type='IPaddr2")
        .replace("<constraints/>", ban);

    let snapshot = of_text(&cib, &Outside::default());
    assert_eq!(snapshot.health.primitives["a"].failover, health::Failover::WithRole);
    assert!(snapshot.findings.iter().all(|it| it.code != Code::NoSurvivor), "{:?}", snapshot.findings);

    let stopped = cluster(&resources, &[&["a-require=0"], &["a-require=0"]]).replace("<constraints/>", ban);
    let without_primary = of_text(&stopped, &Outside::default());
    let findings = format!("{:?}", without_primary.findings);
    assert!(
        findings.contains("no online node has the role") && !findings.contains("repair n2"),
        "{findings}"
    );
}

#[test]
fn an_address_is_down_while_its_gain_fails() {
    let end = "</instance_attributes></transient_attributes>";
    let warning = "<nvpair id='w' name='a-check-warning' value='token expired'/><nvpair id='c' name='a-check-cause' value='on-gain'/>";
    let failing = checked_address().replacen(end, &format!("{warning}{end}"), 1);

    let mut dc = Dc::new(2, 1);
    dc.run(&checked_address());
    let status = dc.run(&failing);
    assert_eq!((status.health.level, dc.incident().severity()), (Level::Down, Urgency::Critical));
    assert_eq!(status.health.problems.len(), 1, "{:?}", status.health.problems);

    let [impact, cause, _] = dc.alert();
    assert!(
        impact == "a is down" && cause.contains("--on-gain") && cause.contains("token expired"),
        "{cause}"
    );
}

#[test]
fn a_rolling_run_keeps_its_node_drained() {
    let record = r#"{"pending":["n2"],"failure":"exit status 100"}"#;
    let set = format!(
        "<cluster_property_set id='relevo-rolling'><nvpair id='r' name='relevo-rolling' value='{record}'/>\
         </cluster_property_set></crm_config>"
    );
    let cib = cluster(&primitives(&["a"]), &[&["a"], &["standby=on"]]).replace("</crm_config>", &set);

    let text = blocks(&of_text(&cib, &Outside::default())).concat().join(" | ");
    assert!(text.contains("has stopped at n2 | exit status 100 | relevo rolling status"), "{text}");
    assert!(!text.contains("unstandby"), "{text}");
}

#[test]
fn a_start_that_fails_for_another_reason_is_news() {
    let marks = |history: &str| {
        let snapshot = of_text(&cluster(&primitives(&["a"]), &[&["a"], &[history]]), &Outside::default());
        block::of_health(&snapshot.health, |_| true).remove(0).marks
    };
    assert_eq!(marks("a:no space"), marks("a:no space"));
    assert_ne!(marks("a:no space"), marks("a:no login"));
}

#[test]
fn a_node_that_sees_its_only_address_served_warns_about_itself() {
    let held_back = ["a-check=0", "a-check-cause=served-elsewhere", "a-check-reason=another host serves it"];
    let alone = |others: &str, quorum: &str| {
        let resources = format!(
            "<primitive id='a' class='ocf' provider='heartbeat' type='IPaddr2'/>\
             <primitive id='a-check' class='ocf' provider='relevo' type='healthcheck'/>{others}"
        );
        cluster(&resources, &[&held_back, &["offline"]]).replace("have-quorum='1'", quorum)
    };

    // The other hosts get a minute to boot.
    let after_boot = |votes, cib: &str| {
        let mut dc = Dc::new(2, votes);
        for _ in 0..6 {
            dc.run(cib);
        }
        (dc.run(cib), dc)
    };

    for (votes, quorum) in [(1, "have-quorum='1'"), (2, "have-quorum='0'")] {
        let (status, dc) = after_boot(votes, &alone("", quorum));
        let [block] = &blocks(&status)[..] else { panic!("{:#?}", blocks(&status)) };
        assert_eq!(block[0], "n1 has no contact with the host that serves a");
        assert!(block.last().unwrap().contains("firewall"), "{block:?}");
        assert_eq!((status.health.level, dc.incident().severity()), (Level::Degraded, Urgency::Warning));
        assert_eq!(dc.incident().outages, []);
    }

    let (status, dc) = after_boot(2, &alone(&primitives(&["db"]), "have-quorum='0'"));
    assert_eq!((status.health.level, dc.incident().severity()), (Level::Down, Urgency::Critical));
    assert!(
        blocks(&status)[0].contains(&"the state of db is not known from here".into()),
        "{:?}",
        blocks(&status)
    );
}

#[test]
fn a_primary_that_has_restarted_as_a_replica_is_found_unpromoted() {
    let cib = cluster(PROMOTABLE, &[&["db:"], &[]])
        .replacen("operation='start' interval='0'", "operation='monitor' interval='1000'", 1)
        .replacen("rc-code='1'", "rc-code='0'", 1)
        .replacen("transition-key='1:1:0:", "transition-key='1:1:8:", 1);
    assert_eq!(
        of_text(&cib, &Outside::default()).resource("db").unwrap().failures[0].text,
        "found unpromoted"
    );
}
