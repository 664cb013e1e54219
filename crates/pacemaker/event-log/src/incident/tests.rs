use super::*;
use crate::history::tests::log;
use crate::history::{History, Interval, Phase};
use crate::notification::{Channel, Target};

fn headlines(text: &str) -> Vec<String> {
    find(&log(text), true).iter().map(|it| format!("{} {}", it.state, it.headline(100_000))).collect()
}

const DECISION: &str = "json {'event':'decided','occasion':{'kind':'failure'},'unclean':['n1'],'actions':[\
    {'verb':'fence','subject':'n1','reason':'db failed there'},{'verb':'recover','subject':'db'},{'verb':'restart','subject':'app'}]}";
const REQUEST: &str = "json {'event':'fencing-requested','node':'n1','action':'reboot','client':'pacemaker-controld',\
    'origin':'n2','member':true}";

#[test]
fn a_failed_stop_its_fencing_and_the_recovery_are_one_incident_in_any_order_of_arrival() {
    let failure = "stop! db n1 0";
    for [first, second, third] in
        [[failure, DECISION, REQUEST], [DECISION, failure, REQUEST], [DECISION, REQUEST, failure]]
    {
        let begun = format!("0 start db n1 0; 1000 {first}; 1000 {second}; 1000 {third}; 30000 lost n1 3000");
        assert_eq!(
            headlines(&begun),
            ["open stop of db failed on n1: error; waiting for the fencing of n1; db is unavailable"]
        );
        assert_eq!(find(&log(&begun), true)[0].next_steps(), ["relevo why db"]);
        let entries = log(&format!(
            "{begun}; 40000 fenced n1; 40100 stop app n2 0; 40200 stop other n2 0; 41000 start db n2 0; 42000 start app n2 0"
        ));
        let [incident] = &find(&entries, true)[..] else { panic!("{entries:?}") };
        assert_eq!(
            incident.outcome(50_000),
            "n1 was fenced; app, db were recovered within 40 s; n1 has not rejoined"
        );
        assert_eq!(incident.fencing[0].cause, FenceCause::Scheduler { reason: "db failed there".into() });
        let report = incident.report(&entries, 50_000, &|ms| ms.to_string());
        assert!(report.contains("30000 n1 was lost after its fencing had been requested"), "{report}");
        assert!(report.contains("; downtime 40 s"), "{report}");
    }
}

#[test]
fn simultaneous_failures_of_unrelated_resources_are_separate() {
    assert_eq!(
        headlines(
            "0 quorum yes; 1000 monitor! a n1 0; 1001 monitor! b n2 0; 1100 stop a n1 0; 1100 stop b n2 0; 2000 start a n1 0"
        ),
        [
            "resolved monitor of a failed on n1: error; a was recovered within 1.00 s",
            "open monitor of b failed on n2: error; b is unavailable"
        ]
    );
}

#[test]
fn a_failed_clone_instance_is_no_outage_although_the_log_never_saw_the_others() {
    let text = "0 quorum yes; 1000 json {'event':'operation','resource':'c','operation':'monitor','node':'n1','took_ms':0,\
        'failure':'x','active':{'nodes':['n1','n2']}}; 2000 stop c n1 0";
    assert_eq!(headlines(text), ["resolved monitor of c failed on n1: x; no downtime was observed"]);
}

#[test]
fn an_incident_ends_when_its_resource_is_disabled_and_is_unobserved_after_a_gap() {
    let failed = "0 quorum yes; 1000 start! a n1 0; 1100 stop a n1 0";
    let state = |rest: &str| find(&log(&format!("{failed}; {rest}")), true)[0].state;
    assert_eq!(state("5000 joined n2"), State::Open);
    assert_eq!(state("5000 json {'event':'target-roles','disabled':['a'],'enabled':[]}"), State::Resolved);
    assert_eq!(state("5000 stopped n1; 9000 started n1"), State::Unobserved);
    assert_eq!(find(&log(failed), false)[0].state, State::Unobserved);
}

#[test]
fn a_minority_claims_no_downtime_and_a_planned_loss_of_quorum_is_no_incident() {
    for cut in [
        "1000 quorum no; 1001#r lost n2 0 a; 1001#r lost n3 0",
        "1000#r lost n2 0 a; 1000#r lost n3 0; 1001 quorum no",
    ] {
        let text = format!("0 quorum yes; {cut}");
        assert_eq!(
            headlines(&text),
            ["open this partition lost contact with n2, n3 and lost quorum; waiting for quorum"]
        );
        assert_eq!(find(&log(&text), true)[0].id, "r");
        assert_eq!(
            headlines(&format!("{text}; +3000 fenced n1; 9000 started n1")),
            [
                "unobserved node n1 was lost; n1 was fenced; this node was down or cut off, and did not observe the outcome"
            ]
        );
    }
    assert_eq!(headlines("0 quorum yes; 1000 left n2; 1500 quorum no"), [""; 0]);
}

#[test]
fn the_wait_for_a_repair_is_part_of_no_phase() {
    let entries = log(
        "0 quorum yes; 1000 start! a n1 10; 1100 stop a n1 20; 50000 start! a n1 10; 50100 stop a n1 20; 70000 start a n1 30",
    );
    let phases = &History::new(&entries, None).failovers[0].phases;
    assert_eq!([phases[&Phase::Stop], phases[&Phase::Start]].map(Interval::length_ms), [20, 30]);
}

#[test]
fn the_log_of_a_former_release_has_incidents() {
    let entries = crate::in_order(
        include_str!("../../tests/stored/story.jsonl").lines().filter_map(Entry::read).collect(),
    );
    let is_loss = |it: &Incident| matches!(&it.trigger, Trigger::NodeLost { nodes, .. } if nodes == &["n2"]);
    assert!(find(&entries, true).iter().any(is_loss));
}

const OPENED: &str = "0 quorum yes; 10000#i monitor! a n1 0";

fn due(text: &str, since_s: i64, now_ms: i64) -> Option<i64> {
    let target =
        Target { id: "t".into(), channel: Channel::Script { path: "/s".into() }, since_s, is_enabled: true };
    let entries = log(text);
    target.due_ms(&find(&entries, true)[0], &entries, now_ms)
}

fn attempt(at_ms: i64, is_open: bool, failure: &str) -> String {
    format!(
        "; {at_ms} json {{'event':'notified','incident':'i','target':'t','open':{is_open},'failure':{failure}}}"
    )
}

#[test]
fn each_state_of_an_incident_is_sent_once() {
    assert_eq!(due(OPENED, 0, 10_000), Some(13_000));
    let sent = OPENED.to_string() + &attempt(13_000, true, "null");
    assert_eq!(due(&sent, 0, 20_000), None);
    let ended = sent + "; 30000 start a n1 0";
    assert_eq!(due(&ended, 0, 30_000), Some(33_000));
    assert_eq!(due(&(ended + &attempt(33_000, false, "null")), 0, 40_000), None);
}

#[test]
fn retries_are_bounded_and_old_incidents_are_not_sent() {
    let (mut text, mut times) = (OPENED.to_string(), Vec::new());
    while let Some(at_ms) = due(&text, 0, 0).filter(|_| times.len() < 100) {
        times.push(at_ms / 1_000);
        text += &attempt(at_ms, true, "'refused'");
    }
    assert_eq!(times, [13, 18, 48, 168, 468, 1_368]);
    let ended = format!("{OPENED}; 11000 start a n1 0");
    assert_eq!(due(OPENED, 11, 20_000), None, "it is older than the target");
    assert_eq!(due(&ended, 0, 4_000_000), None);
    assert_eq!(due(&format!("{ended}; 20000 started n1"), 0, 30_000), None);
}
