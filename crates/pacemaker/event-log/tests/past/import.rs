use event_log::Entry;
use event_log::history::{Interval, Phase};
use event_log::incident::table::Subject;
use event_log::incident::*;
use wording::Account;

use crate::history::{derived, log};

fn find(entries: &[Entry], is_running: bool) -> Vec<Incident> {
    legacy::import(entries, is_running).rows.into_iter().map(|row| row.incident).collect()
}

fn headlines(text: &str) -> Vec<String> {
    find(&log(text), true)
        .iter()
        .map(|it| format!("{} {}", it.state, Account(it).headline(100_000)))
        .collect()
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
        assert_eq!(headlines(&begun), ["open db is down: stop of db failed on n1: error"]);
        assert_eq!(Account(&find(&log(&begun), true)[0]).brief(0).next.unwrap(), "relevo why db");
        let entries = log(&format!(
            "{begun}; 40000 fenced n1; 40100 stop app n2 0; 40200 stop other n2 0; 41000 start db n2 0; 42000 start app n2 0"
        ));
        let [incident] = &find(&entries, true)[..] else { panic!("{entries:?}") };
        assert_eq!(
            Account(incident).brief(50_000).impact.english,
            "db was down for up to 40 s, and app for less"
        );
        assert_eq!(incident.fencing[0].cause, FenceCause::Scheduler { reason: "db failed there".into() });
        let report = Account(incident).report(&entries, 50_000, &|ms| ms.to_string());
        assert!(report.contains("30000 n1 was lost after its fencing had been requested"), "{report}");
        assert!(report.contains("; not running for 40 s"), "{report}");
    }
}

#[test]
fn simultaneous_failures_of_unrelated_resources_are_separate() {
    assert_eq!(
        headlines(
            "0 quorum yes; 1000 monitor! a n1 0; 1001 monitor! b n2 0; 1100 stop a n1 0; 1100 stop b n2 0; 2000 start a n1 0"
        ),
        [
            "resolved a was down for 1.00 s: monitor of a failed on n1: error",
            "open b is down: monitor of b failed on n2: error"
        ]
    );
}

#[test]
fn a_failed_clone_instance_is_no_outage_although_the_log_never_saw_the_others() {
    let text = "0 quorum yes; 1000 json {'event':'operation','resource':'c','operation':'monitor','node':'n1','took_ms':0,\
        'failure':'x','active':{'nodes':['n1','n2']}}; 2000 stop c n1 0";
    assert_eq!(headlines(text), ["resolved no downtime was observed: monitor of c failed on n1: x"]);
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
            ["open services may be down: this partition lost contact with n2, n3 and lost quorum"]
        );
        assert_eq!(find(&log(&text), true)[0].id, "r");
        assert_eq!(
            headlines(&format!("{text}; +3000 fenced n1; 9000 started n1")),
            ["unobserved the downtime is unknown: node n1 was lost"]
        );
    }
    assert_eq!(headlines("0 quorum yes; 1000 left n2; 1500 quorum no"), [""; 0]);
}

#[test]
fn the_wait_for_a_repair_is_part_of_no_phase() {
    let entries = log(
        "0 quorum yes; 1000 start! a n1 10; 1100 stop a n1 20; 50000 start! a n1 10; 50100 stop a n1 20; 70000 start a n1 30",
    );
    let phases = &derived(&entries, None).failovers[0].phases;
    assert_eq!([phases[&Phase::Stop], phases[&Phase::Start]].map(Interval::length_ms), [20, 30]);
}

#[test]
fn the_log_of_a_former_release_has_incidents() {
    let entries =
        event_log::in_order(include_str!("../stored/story.jsonl").lines().filter_map(Entry::read).collect());
    let is_loss = |it: &Incident| matches!(&it.trigger, Trigger::NodeLost { nodes, .. } if nodes == &["n2"]);
    assert!(find(&entries, true).iter().any(is_loss));
}

const OPENED: &str = "0 quorum yes; 10000#i monitor! a n1 0";

const HEALTHY: &str = "json {'event':'health'}";
const OFFLINE: &str = "{'level':'degraded','kind':'node-offline','node':'n2'}";
const DOWN: &str = "{'level':'down','kind':'not-running','resource':'a'}";

fn report(faults: &str) -> String {
    format!("json {{'event':'health','faults':[{faults}]}}")
}

fn only(text: &str) -> Incident {
    let mut all = find(&log(text), true);
    assert_eq!(all.len(), 1, "{all:?}");
    all.remove(0)
}

#[test]
fn the_loss_of_a_node_is_open_until_it_returns_and_records_a_split_brain() {
    let lost = format!("0 {HEALTHY}; 1000 lost n2 0 a; 1100 start a n1 0");
    assert!(only(&lost).is_open());
    let reported = format!("{lost}; 2000 {}", report(OFFLINE));
    assert_eq!(only(&reported).severity(), Severity::Warning);

    let met = only(&format!(
        "{reported}; 900000 joined n2; 900100 json {{'event':'decided','occasion':{{'kind':'routine'}},'actions':[],\
         'problems':[{{'level':'down','kind':'runs-twice','resource':'a','nodes':['n1','n2']}}]}}; 901000 {HEALTHY}"
    ));
    assert_eq!((met.state, met.updated_ms, met.duplicates.len()), (State::Resolved, 901_000, 1));
}

#[test]
fn an_outage_without_a_failure_stays_open_across_a_restart() {
    let down = report(DOWN);
    let restarted = format!(
        "0 {HEALTHY}; 0 start a n1 0; 1000 stop a n1 0; 6000 {down}; 9000 stopped n1; 50000 started n1"
    );
    assert!(only(&restarted).is_open());

    let ended = only(&format!("{restarted}; 51000 {down}; 60000 start a n1 0; 61000 {HEALTHY}"));
    assert_eq!((ended.state, ended.unobserved_ms(99_000)), (State::Resolved, 41_000));
    let times: Vec<_> = ended.outages.iter().map(|it| (it.time.from_ms, it.time.to_ms)).collect();
    assert_eq!(times, [(1_000, 9_000), (51_000, 60_000)]);
    assert_eq!(ended.downtime_ms(99_000), 8_000 + 9_000);
}

#[test]
fn downtime_counts_from_the_first_failed_check() {
    let failing = report("{'level':'down','kind':'check-failed','since_ms':2000,'resource':'a','node':'n1'}");
    let text = format!("0 {HEALTHY}; 0 start a n1 0; 9000 {failing}; 36000 {HEALTHY}");
    assert_eq!(only(&text).downtime_ms(99_000), 34_000);

    let history = derived(&log(&text), None);
    assert_eq!(history.summary(Interval { from_ms: 0, to_ms: 36_000 }).resources[0].down_ms, 34_000);
}

/// The texts are those that earlier releases hashed.
#[test]
fn incidents_without_a_logged_id_keep_theirs() {
    for (event, hashed) in [
        ("lost n2 0", r#"NodeLost { nodes: ["n2"], quorum_lost: false }"#),
        ("quorum no", "QuorumLost"),
        ("fenced n2", r#"Fencing { node: "n2", cause: Unknown }"#),
        (
            "start! a n'1 0",
            r#"OperationFailed { resource: "a", operation: "start", node: "n'1", reason: "error" }"#,
        ),
    ] {
        assert_eq!(only(&format!("7 {event}")).id, event_log::short_id(&format!("7 {hashed}")));
    }
}

#[test]
fn an_outage_that_no_report_has_seen_stays_open_across_a_restart() {
    let restarted = format!("0 {HEALTHY}; 1000 start! a n1 0; 2000 stopped n1; 9000 started n1");
    assert!(only(&restarted).is_open());
    assert!(!only(&format!("{restarted}; 10000 {HEALTHY}")).is_open());

    let starting = format!("{restarted}; 10000 json {{'event':'health','pending':['a']}}");
    assert!(only(&starting).is_open());
    assert!(only(&format!("{starting}; 18000 start! a n2 8000; 19000 {}", report(DOWN))).is_open());
}

#[test]
fn a_decision_after_a_restart_does_not_take_over_an_open_outage() {
    let moved = "json {'event':'decided','occasion':{'kind':'attribute','node':'n1','name':'link','from':null,'to':'1'},\
        'actions':[{'verb':'move','subject':'a'}]}";
    let incident = only(&format!(
        "0 {HEALTHY}; 1000#i {}; 2000 stopped n1; 9000 started n1; 10000 {moved}; \
         11000 json {{'event':'health','pending':['a']}}",
        report(DOWN)
    ));
    assert_eq!((&*incident.id, incident.state), ("i", State::Open));
}

#[test]
fn a_crash_is_not_resolved_before_the_dc_has_reported() {
    let restarted = format!(
        "0 {HEALTHY}; 1000 json {{'event':'crashed','node':'n2'}}; 1200 json {{'event':'joined','node':'n2'}}"
    );
    assert!(only(&restarted).is_open());
    assert!(!only(&format!("{restarted}; 1500 {HEALTHY}")).is_open());
}

#[test]
fn an_open_incident_keeps_its_id_and_what_was_sent() {
    let sent = "13000 json {'event':'notified','incident':'i','target':'t','open':true,'failure':null}";
    let [row] = &legacy::import(&log(&format!("{OPENED}; {sent}")), true).rows[..] else { panic!() };
    assert_eq!((&*row.incident.id, row.deliveries["t"].sent), ("i", Some(Severity::Critical)));
    assert_eq!(legacy::import(&log(sent), true).attempts["t"].0, 13_000);
    assert!(row.has(&Subject::Resource("a".into())));
}
