//! Tests of the blocks that the status shows, and of what the problems record for alerts.

use event_log::Entry;
use event_log::incident::table::Row;
use event_log::incident::{Incident, Trigger};
use serde_json::json;
use wording::{Account, block};

use super::*;

const AGENT: &str = "class='ocf' provider='pacemaker' type='Stateful'";
pub(super) const PROMOTABLE: &str = "<clone id='c'><meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/>\
    </meta_attributes><primitive id='db' class='ocf' provider='pacemaker' type='Stateful'/></clone>";

pub(super) fn primitives(ids: &[&str]) -> String {
    ids.iter().map(|id| format!("<primitive id='{id}' {AGENT}/>")).collect()
}

/// `history` has the items `ID` (started), `ID:REASON` (failed to start) and `NAME=VALUE` (a node attribute).
fn node(number: usize, history: &[&str]) -> String {
    if history == ["offline"] {
        return format!(
            "<node_state id='{number}' uname='n{number}' in_ccm='false' crmd='offline' join='down' expected='down'/>"
        );
    }

    let mut resources = String::new();
    let mut attributes = Vec::new();
    for item in history {
        if let Some((name, value)) = item.split_once('=') {
            attributes.push((name.to_string(), value));
            continue;
        }

        let record = |name: &str, task: &str, call: u8, code: u8, reason: &str| {
            format!(
                "<lrm_rsc_op id='{name}' operation='{task}' interval='0' call-id='{call}' op-status='0' rc-code='{code}' \
             exit-reason='{reason}' last-rc-change='{number}' op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8' \
             transition-key='1:1:0:00000000-0000-0000-0000-000000000000'/>"
            )
        };
        let (id, records) = match item.split_once(':') {
            Some((id, reason)) => {
                attributes.push((format!("fail-count-{id}#start_0"), "INFINITY"));
                let failure = record(&format!("{id}_last_failure_0"), "start", 1, 1, reason);
                (id, failure + &record(&format!("{id}_last_0"), "stop", 2, 0, ""))
            }
            None => (*item, record(&format!("{item}_last_0"), "start", 1, 0, "")),
        };
        resources += &format!("<lrm_resource id='{id}' {AGENT}>{records}</lrm_resource>");
    }

    let pairs: String = attributes
        .iter()
        .map(|(name, value)| format!("<nvpair id='{number}-{name}' name='{name}' value='{value}'/>"))
        .collect();
    format!(
        "<node_state id='{number}' uname='n{number}' in_ccm='true' crmd='online' join='member' expected='member'>\
         <lrm><lrm_resources>{resources}</lrm_resources></lrm><transient_attributes id='t{number}'>\
         <instance_attributes id='i{number}'>{pairs}</instance_attributes></transient_attributes></node_state>"
    )
}

pub(super) fn cluster(resources: &str, nodes: &[&[&str]]) -> String {
    let names: String = (1..=nodes.len()).map(|it| format!("<node id='{it}' uname='n{it}'/>")).collect();
    let states: String = nodes.iter().enumerate().map(|(index, history)| node(index + 1, history)).collect();
    format!(
        "<cib validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='1'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
         <nodes>{names}</nodes><resources>{resources}</resources><constraints/></configuration><status>{states}</status></cib>"
    )
}

/// Each block but that about fencing, as its title, its causes and its step.
pub(super) fn blocks(snapshot: &Snapshot) -> Vec<Vec<String>> {
    let mut all = Vec::new();
    for topic in snapshot.digest().iter().filter(|it| it.lead.is_none_or(|it| it.code != Code::Protection)) {
        let mut lines = vec![topic.title.to_string()];
        lines.extend(topic.causes.iter().map(ToString::to_string));
        lines.extend(topic.steps.iter().map(ToString::to_string));
        all.push(lines);
    }
    all
}

#[test]
fn a_missing_primary_is_explained_by_its_agent_before_the_scores() {
    let cib = cluster(PROMOTABLE, &[&["db:No space left"], &["db", "master-db=-1"]]);
    let snapshot = of_text(&cib, &Outside::default());

    let [block] = &blocks(&snapshot)[..] else { panic!("{:#?}", blocks(&snapshot)) };
    assert_eq!(block[1], "start of db failed on n1: No space left");
    assert!(block[2].contains("n2") && block[2].contains("promotion score"), "{block:?}");
    assert_eq!(block.last().unwrap(), "pcs resource cleanup db   (after fixing the cause on n1)");

    let problem = &snapshot.health.problems[0];
    assert!(problem.explanation.as_ref().unwrap().starts_with(&block[1]), "{problem:?}");
    assert_eq!(problem.remedy.as_ref(), block.last());
}

#[test]
fn a_group_is_one_block_with_the_reason_of_each_node() {
    let group = format!("<group id='shop'>{}</group>", primitives(&["fs", "db", "app", "ip"]));
    let snapshot = of_text(&cluster(&group, &[&["fs:no disk"], &["fs:bad superblock"]]), &Outside::default());
    let expected = [
        "4 services of shop are down",
        "start of fs failed on n2: bad superblock",
        "start of fs failed on n1: no disk",
        "pcs resource cleanup fs   (after fixing the cause on n1, n2)",
    ];
    assert_eq!(blocks(&snapshot), [expected]);
}

#[test]
fn the_latest_failure_in_a_group_is_its_first_cause() {
    let group = format!("<group id='shop'>{}</group>", primitives(&["fs", "app"]));
    let cib = cluster(&group, &[&["fs:no disk", "app:bad config"], &["fs:no disk", "app:bad config"]]);
    for (id, reason) in [("fs", "no disk"), ("app", "bad config")] {
        let later =
            cib.replace(&format!("'{reason}' last-rc-change='2'"), &format!("'{reason}' last-rc-change='9'"));
        assert_eq!(
            blocks(&of_text(&later, &Outside::default()))[0][1],
            format!("start of {id} failed on n2: {reason}")
        );
    }
}

#[test]
fn unrelated_services_have_their_own_blocks() {
    let cib = cluster(&primitives(&["a", "b"]), &[&["a", "b:expired"], &["b", "a:full"]]);
    let all = blocks(&of_text(&cib, &Outside::default()));
    let reasons = Vec::from_iter(all.iter().map(|it| it[1].as_str()));
    assert_eq!(reasons, ["start of a failed on n2: full", "start of b failed on n1: expired"]);
}

#[test]
fn a_failure_that_bars_a_spare_node_is_a_warning() {
    let snapshot = of_text(&cluster(&primitives(&["a"]), &[&["a"], &["a:full"], &[]]), &Outside::default());
    assert_eq!(snapshot.health.level, health::Level::Ok);
    assert_eq!(blocks(&snapshot)[0][..2], ["a cannot run on n2", "start of a failed on n2: full"]);
}

#[test]
fn the_first_fault_of_an_incident_is_in_no_block() {
    let cib = cluster(&primitives(&["a"]), &[&["a"], &["a:expired"]]);
    let trigger = Trigger::OperationFailed {
        resource: "a".into(),
        operation: "start".into(),
        node: "n1".into(),
        reason: "repaired since".into(),
    };
    let mut incident = Incident::new("i".into(), 0, trigger);
    incident.problems = of_text(&cib, &Outside::default()).health.problems;
    let alert =
        format!("{} {:?}", Account(&incident).subject("WARNING shop", None, 0), Account(&incident).brief(0));

    let mut outside = Outside::default();
    outside.published.table.rows.push(Row::new(incident));
    let snapshot = of_text(&cib, &outside);
    assert_eq!(snapshot.digest()[0].incident.unwrap().id, "i");

    for text in [alert, blocks(&snapshot).concat().join(" ")] {
        assert!(text.contains("expired") && !text.contains("repaired since"), "{text}");
    }
}

/// Three nodes, of which the last is offline after these events.
fn after(events: &[serde_json::Value]) -> Vec<Vec<String>> {
    let votes = Votes {
        present: 2,
        quorum: 2,
        expected: 3,
        highest_expected: 3,
        is_quorate: true,
        waits_for_all: false,
        has_device_vote: false,
    };
    let mut outside = Outside { votes: Some(votes), zone: Zone::Fixed(0), ..Outside::default() };
    let facts = &mut outside.published.facts;
    let nodes = ["n1", "n2", "n3"].map(|name| (name.to_string(), 1)).into();
    facts.votes = Some(health::Votes { quorum: 2, nodes, device: None });
    for event in events {
        facts.note(&Entry::new(60_000, serde_json::from_value(event.clone()).unwrap()));
    }
    blocks(&of_text(&cluster(&primitives(&["a"]), &[&["a"], &[], &["offline"]]), &outside))
}

#[test]
fn an_absent_node_is_one_block_that_says_whether_it_was_fenced() {
    let lost = json!({"event": "lost", "node": "n3"});
    let decided = json!({
        "event": "decided", "occasion": {"kind": "failure"},
        "actions": [{"verb": "fence", "subject": "n3", "reason": "it has left the cluster"}],
    });
    let fenced = json!({"event": "fenced", "node": "n3", "action": "reboot", "by": "n1"});
    let expected = [
        "node n3 is offline; the loss of another node would cost quorum",
        "n3 was fenced by n1 at 1970-01-01 00:01:00Z (reason: it has left the cluster)",
        "pcs cluster start n3",
    ];
    assert_eq!(after(&[lost.clone(), decided.clone(), fenced.clone()]), [expected]);

    let rejoined = json!({"event": "joined", "node": "n3"});
    let [block] = &after(&[lost.clone(), decided, fenced, rejoined, lost])[..] else {
        panic!("expected one block")
    };
    assert!(block[1].contains("was not fenced") && block[2].contains("check its power"), "{block:?}");
    assert!(block[2].contains("not needed if it was only cut off"), "{block:?}");
}

#[test]
fn only_a_cluster_of_addresses_needs_no_step_for_its_missing_fencing() {
    let address = "<primitive id='ip' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes id='i'>\
        <nvpair id='v' name='ip' value='192.0.2.1'/></instance_attributes></primitive>";
    let has_step = |resources: &str| {
        let snapshot = of_text(&cluster(resources, &[&[], &[]]), &Outside::default());
        snapshot.digest().iter().any(|it| it.steps == [Remedy::Protect])
    };
    assert!(!has_step(address));
    assert!(has_step(&(primitives(&["a"]) + address)));
}

#[test]
fn the_silence_of_an_absent_node_covers_the_lost_redundancy_but_no_other_fault() {
    let silenced = |nodes: &[&[&str]]| {
        let key = "<nvpair id='k' name='relevo-silenced-warnings' value='node:n2'/></cluster_property_set>";
        let cib = cluster(&primitives(&["a"]), nodes).replace("</cluster_property_set>", key);
        of_text(&cib, &Outside::default())
    };

    let alone = silenced(&[&["a"], &["offline"]]);
    assert_eq!(alone.health.level, health::Level::Ok);
    assert_eq!(alone.health.services["a"], health::Level::Ok);
    assert!(blocks(&alone).is_empty(), "{:?}", blocks(&alone));
    assert_eq!(Vec::from_iter(alone.silenced_problems().map(|it| it.subject.as_str())), ["n2"]);

    assert_eq!(silenced(&[&["a"], &["offline"], &["a:full"]]).health.level, health::Level::Degraded);
    assert_eq!(silenced(&[&["a:full"], &["offline"]]).health.level, health::Level::Down);
    assert_eq!(silenced(&[&["a"], &["offline"], &["offline"]]).health.services["a"], health::Level::Degraded);
}

#[test]
fn a_foreign_host_with_the_address_is_not_blamed_on_the_holder() {
    let resources = "<primitive id='a' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes id='i'>\
        <nvpair id='v' name='ip' value='192.0.2.1'/></instance_attributes></primitive>\
        <primitive id='a-check' class='ocf' provider='relevo' type='healthcheck'/>";
    let holder = ["a", "a-check=1000", "a-check-conflict=1", "a-check-warning=another host answers"];
    let cib = cluster(resources, &[&holder, &["a-check=1000"]])
        .replace(AGENT, "class='ocf' provider='heartbeat' type='IPaddr2'");

    let expected = [
        "the address of a is in use twice",
        "another host answers",
        "remove 192.0.2.1 from the other host that answers for it; on a removed node, run pcs cluster destroy",
    ];
    assert_eq!(blocks(&of_text(&cib, &Outside::default()))[0], expected);
}

#[test]
fn a_node_that_was_fenced_for_a_failed_stop_keeps_the_reason_of_its_agent() {
    let stop = json!({
        "event": "operation", "resource": "a", "operation": "stop", "node": "n3", "took_ms": 1, "failure": "target is busy",
    });
    let decided = json!({
        "event": "decided", "occasion": {"kind": "failure"},
        "actions": [{"verb": "fence", "subject": "n3", "reason": "a failed there"}],
    });
    let fenced = json!({"event": "fenced", "node": "n3", "action": "reboot", "by": "n1"});

    let [block] = &after(&[stop.clone(), decided.clone(), fenced.clone()])[..] else {
        panic!("expected one block")
    };
    assert_eq!(block[1], "stop of a failed on n3: target is busy");
    assert!(block[2].starts_with("n3 was fenced"), "{block:?}");
    assert_eq!(block[3], "pcs cluster start n3   (after fixing the cause)");

    let rejoined = json!({"event": "joined", "node": "n3"});
    assert!(!after(&[stop, rejoined, decided, fenced]).concat().concat().contains("busy"));
}

#[test]
fn a_promotion_that_keeps_failing_needs_a_repair_also_between_its_attempts() {
    let restarted = cluster(PROMOTABLE, &[&["db:read-only", "master-db=10"], &["db"]])
        .replacen("operation='start'", "operation='promote'", 1)
        .replace("operation='stop'", "operation='start'")
        .replace("#start_0' value='INFINITY'", "#promote_0' value='2'");
    let failure = json!({
        "event": "operation", "resource": "db", "operation": "promote", "node": "n1", "took_ms": 1, "failure": "read-only",
    });
    let problem_after = |attempts: usize| {
        let mut outside = Outside::default();
        for _ in 0..attempts {
            outside.published.facts.note(&Entry::new(0, serde_json::from_value(failure.clone()).unwrap()));
        }
        of_text(&restarted, &outside).health.problems.remove(0)
    };

    assert_eq!(problem_after(1).origin, health::Origin::Transition);
    assert_eq!(problem_after(2).remedy.unwrap(), "pcs resource cleanup db   (after fixing the cause on n1)");
}

#[test]
fn a_fencing_that_maintenance_mode_withholds_is_not_awaited() {
    let device = "<primitive id='f' class='stonith' type='fence_x'/>";
    let cib = cluster(&(primitives(&["a"]) + device), &[&["a"], &[], &["offline"]])
        .replace("name='stonith-enabled' value='false'", "name='maintenance-mode' value='true'")
        .replace("expected='down'", "expected='member'");
    let snapshot = of_text(&cib, &Outside::default());
    let step = "pcs property set maintenance-mode=false";

    let all = blocks(&snapshot);
    let block = all.iter().find(|it| it[0].starts_with("n3 is waiting to be fenced")).unwrap();
    assert_eq!(block[1..], ["fencing does not start while maintenance mode is enabled", step]);

    let problem = snapshot.health.problems.iter().find(|it| it.reason == health::Reason::NodeUnclean);
    assert_eq!(problem.unwrap().remedy.as_deref(), Some(step));
}

#[test]
fn services_other_than_addresses_may_still_run_on_an_unfenced_node() {
    let is_stated = |resources: &str| {
        let mut outside = Outside::default();
        let lost = serde_json::from_value(json!({"event": "lost", "node": "n2"})).unwrap();
        outside.published.facts.note(&Entry::new(0, lost));
        let snapshot = of_text(&cluster(resources, &[&[], &["offline"]]), &outside);

        let status = blocks(&snapshot).concat().concat();
        let alert: String = snapshot.health.problems.iter().filter_map(|it| it.explanation.clone()).collect();
        [status, alert].map(|text| text.contains("may still be running there too"))
    };

    let address = "<primitive id='ip' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes id='i'>\
        <nvpair id='v' name='ip' value='192.0.2.1'/></instance_attributes></primitive>";
    assert_eq!(is_stated(&primitives(&["a"])), [true, true]);
    assert_eq!(is_stated(address), [false, false]);
}

#[test]
fn an_outage_names_the_node_in_standby_that_could_end_it() {
    let with_spare = |spare: &[&str]| {
        let strategy =
            "<nvpair id='h' name='node-health-strategy' value='migrate-on-red'/></cluster_property_set>";
        let cib = cluster(&primitives(&["a"]), &[spare, &["#health-disk=red"], &["a:expired"]]);
        of_text(&cib.replace("</cluster_property_set>", strategy), &Outside::default())
    };
    let offer = "n1 could run a, but is in standby (to end that: relevo drain n1 --undo)";

    let snapshot = with_spare(&["standby=on"]);
    let block = &blocks(&snapshot)[0];
    assert_eq!(block[..3], ["a is down", "start of a failed on n3: expired", offer]);
    assert_eq!(block.last().unwrap(), "pcs node unstandby n1");

    let problem = &snapshot.health.problems[0];
    assert!(problem.explanation.as_ref().unwrap().contains(offer), "{problem:?}");
    assert_eq!(problem.remedy.as_ref(), Some(&block::step_line(&snapshot.digest()[0].block().steps[0])));

    let barred = blocks(&with_spare(&["standby=on", "a:full"]));
    assert!(!barred.concat().concat().contains("could run"), "{barred:?}");
}
