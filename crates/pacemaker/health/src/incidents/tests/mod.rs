mod causes;
mod merging;
mod observations;
mod paging;
mod periods;
mod repeats;
mod silences;

use event_log::incident::Severity::{self, Critical, Info, Warning};
use event_log::notification::{Channel, Options};
use wording::{Account, Describe};

use super::*;
use crate::tests::{
    DISABLED, ban, cib, failing_address, health, loss, primitive, with_attribute, with_property,
};

const HEALTHY: [&str; 2] = ["a:start:0", ""];
const ALONE: [&str; 2] = ["a:start:0", "offline"];

fn pair(nodes: [&str; 2]) -> String {
    cib(&primitive("a", ""), "", nodes)
}

fn down() -> String {
    cib(&primitive("a", ""), &(ban("n1") + &ban("n2")), ["", ""])
}

fn without_quorum() -> String {
    pair(["", "offline"]).replace("have-quorum='1'", "have-quorum='0'")
}

/// A DC and the messages that it has sent.
struct Dc {
    incidents: Incidents,
    now: Now,
    options: Options,
    log: Vec<Entry>,
    sent: Vec<Due>,
    updates: Vec<Update>,
    unsilenced: Vec<String>,
}

impl Dc {
    fn new(options: Options) -> Dc {
        let now = Now { monotonic_ms: 0, wall_ms: 1_000_000_000 };
        let incidents = Incidents::new(now, "n1".into(), String::new(), Stored::default());
        let mut dc = Dc {
            incidents,
            now,
            options,
            log: Vec::new(),
            sent: Vec::new(),
            updates: Vec::new(),
            unsilenced: Vec::new(),
        };
        dc.restart();
        dc.run(&pair(HEALTHY), 5);
        dc
    }

    fn restart(&mut self) {
        let stored = self.incidents.poll_stored().unwrap();
        self.start(stored);
    }

    fn start(&mut self, stored: Stored) {
        self.elect(Incidents::new(self.now, "n1".into(), self.now.monotonic_ms.to_string(), stored));
    }

    fn elect(&mut self, incidents: Incidents) {
        self.incidents = incidents;
        let partition = Partition { members: ["n1".into()].into(), dc: Some("n1".into()) };
        self.incidents.handle_partition(self.now, partition);
        self.configure_target();
    }

    fn configure_target(&mut self) {
        let channel = Channel::Script { path: "/t".into() };
        self.incidents.handle_targets(vec![Target {
            id: "t".into(),
            channel,
            options: self.options.clone(),
            is_enabled: true,
        }]);
    }

    /// Replaces the keeper with one that has only received its updates.
    fn hand_over(&mut self) {
        let mut successor = Incidents::new(self.now, "n1".into(), "next".into(), Stored::default());
        for update in self.updates.drain(..) {
            successor.handle_update(self.now, "n2", Update { now_ms: self.now.wall_ms, ..update });
        }
        self.elect(successor);
    }

    fn note(&mut self, entry: Entry) {
        self.log.push(entry.clone());
        self.incidents.handle_event(self.now, entry);
    }

    /// The impact, the first fault and the place of the incident in the last message.
    fn last_news(&self) -> String {
        let incident = &self.sent.last().unwrap().row.incident;
        let brief = Account(incident).brief(self.now.wall_ms);
        format!("{} | {} | {}", brief.impact, Account(incident).first_fault(), brief.place)
    }

    #[track_caller]
    fn assert_report_has(&self, parts: &[&str]) {
        let report = Account(&self.sent.last().unwrap().row.incident)
            .report(&[], self.now.wall_ms, &|ms| ms.to_string());
        assert!(parts.iter().all(|part| report.contains(part)), "{report}");
    }

    /// Returns the severities of the messages in that time.
    fn run(&mut self, cib: &str, seconds: u32) -> Vec<Severity> {
        self.incidents.handle_health(self.now, Some(health(cib, &self.log)));
        self.wait(seconds)
    }

    fn wait(&mut self, seconds: u32) -> Vec<Severity> {
        let known = self.sent.len();
        for _ in 0..seconds {
            self.now.monotonic_ms += 1_000;
            self.now.wall_ms += 1_000;
            self.incidents.handle_timeout(self.now);
            while let Some(output) = self.incidents.poll_output() {
                match output {
                    Output::Deliver(due) => {
                        self.incidents.handle_attempt(self.now, due.attempt());
                        self.sent.push(*due);
                    }
                    Output::Announce(entry) => self.incidents.handle_event(self.now, *entry),
                    Output::Send(update) => self.updates.push(*update),
                    Output::Unsilence(key) => self.unsilenced.push(key.to_string()),
                }
            }
        }
        self.sent[known..].iter().map(|due| due.severity).collect()
    }
}

#[test]
fn an_outage_during_a_warning_has_its_own_key_and_only_it_reaches_a_pager() {
    let banned = cib(&primitive("a", ""), &ban("n2").replace("ban-", "cli-ban-"), HEALTHY);
    let story = [banned.clone(), down(), banned, pair(HEALTHY)];

    let mut dc = Dc::new(Options::default());
    assert_eq!(story.each_ref().map(|cib| dc.run(cib, 30)), [[Warning], [Critical], [Info], [Info]]);
    let keys: Vec<_> = dc.sent.iter().map(|due| &due.row.incident.id).collect();
    assert!(keys[0] != keys[1] && keys[0] == keys[3] && keys[1] == keys[2]);
    assert!(dc.last_news().starts_with("this fault has ended"));
    let shown = dc.incidents.table().current(dc.now.wall_ms).incidents();
    assert!(
        shown.iter().any(|it| it.id == *keys[1]),
        "the warning has ended last, but does not displace the outage"
    );

    let mut dc = Dc::new(Options { is_critical_only: true, ..Options::default() });
    assert_eq!(story.map(|cib| dc.run(&cib, 30)).concat(), [Critical, Info]);
}

#[test]
fn an_outage_keeps_its_id_and_duration_across_clock_steps_and_a_restart() {
    let mut dc = Dc::new(Options::default());
    for step_ms in [7_200_000, -86_400_000] {
        dc.run(&down(), 10);
        dc.now.wall_ms += step_ms;
    }
    dc.run(&down(), 10);
    dc.restart();
    assert_eq!(dc.run(&down(), 10), []);
    assert_eq!(dc.run(&pair(HEALTHY), 10), [Info]);

    let [incident] = &dc.incidents.table().incidents()[..] else { panic!() };
    assert_eq!(incident.downtime_ms(dc.now.wall_ms), 40_000);
    assert_eq!(incident.id, dc.sent[0].row.incident.id);
}

#[test]
fn a_lost_node_is_sent_at_once_and_one_that_was_shut_down_after_ten_minutes() {
    let mut dc = Dc::new(Options::default());
    dc.note(loss());
    assert_eq!(dc.run(&pair(ALONE), 5), [Warning]);
    assert_eq!(dc.last_news(), "node n2 is offline | node n2 was lost | a runs on n1");
    assert_eq!(dc.run(&pair(HEALTHY), 5), [Info]);

    dc.note(Entry::new(0, Event::Left { node: "n2".into() }));
    assert_eq!(dc.run(&pair(ALONE), 300), []);
    dc.restart();
    assert_eq!(dc.run(&pair(ALONE), 290), []);
    assert_eq!(dc.run(&pair(ALONE), 20), [Warning]);
    assert_eq!(dc.run(&with_property(&pair(ALONE), "relevo-silenced-warnings", "node:n2"), 5), [Info]);
}

#[test]
fn planned_work_holds_back_messages_for_a_limited_time() {
    let standby = with_attribute(&cib(&primitive("a", ""), &ban("n2"), ["", ""]), "standby", "on");
    let cases = [
        (with_property(&standby, crate::accepted::PLANNED_STOPS, "a/9999/n1"), 14_390, Critical),
        (with_property(&standby, crate::accepted::PLANNED_STOPS, "b/9999/n1"), 2, Critical),
        (with_property(&pair(HEALTHY), "maintenance-mode", "true"), 14_390, Warning),
        // A move whose start hangs.
        (pair(["", ""]), 25, Critical),
    ];
    for (cib, quiet_s, severity) in cases {
        let mut dc = Dc::new(Options::default());
        assert_eq!(dc.run(&cib, quiet_s), []);
        assert_eq!(dc.run(&cib, 20), [severity]);
    }
}

#[test]
fn a_passed_test_ends_the_warning_about_a_failed_delivery() {
    let mut dc = Dc::new(Options::default());
    dc.run(&down(), 20);
    let delivered = dc.sent[0].attempt();
    dc.incidents.handle_passed_test(&delivered.target);
    assert_eq!(dc.incidents.table().attempts.len(), 1, "the record of a delivery stays");

    let failed = Attempt { failure: Some("no route".into()), ..delivered.clone() };
    dc.note(Entry { at_ms: 0, event: event_log::Event::Notified(failed), id: None, is_late: false });
    dc.incidents.handle_passed_test("another");
    assert_eq!(dc.incidents.table().attempts.len(), 1);
    dc.incidents.handle_passed_test(&delivered.target);
    assert!(dc.incidents.table().attempts.is_empty());
}

#[test]
fn a_delivery_that_failed_without_contact_is_forgotten_when_the_nodes_meet() {
    for (cib, remaining) in [(without_quorum(), 0), (down(), 1)] {
        let mut dc = Dc::new(Options::default());
        dc.run(&cib, 20);
        let failed = Attempt { failure: Some("no route".into()), ..dc.sent[0].attempt() };
        dc.note(Entry::new(0, event_log::Event::Notified(failed)));
        assert_eq!(dc.incidents.table().attempts.len(), 1);

        let members = ["n1", "n2", "n3"].map(String::from).into();
        dc.incidents.handle_partition(dc.now, Partition { members, dc: Some("n1".into()) });
        assert_eq!(dc.incidents.table().attempts.len(), remaining);
    }
}

#[test]
fn the_rate_limit_merges_messages_and_drops_no_incident() {
    let mut dc = Dc::new(Options::default());
    for _ in 0..40 {
        dc.note(Entry::new(0, Event::Crashed { node: "n2".into() }));
        dc.run(&pair(HEALTHY), 5);
    }
    dc.run(&pair(HEALTHY), 120);
    assert!(dc.sent.len() <= 10 + 4, "a burst, and then one per minute");
    assert_eq!(dc.sent.iter().flat_map(Due::incidents).count(), 40);
}

/// The loss of the second node while it runs the service.
fn loss_of_holder() -> Entry {
    let active = event_log::Active { nodes: vec!["n2".into()], promoted: Vec::new() };
    Entry::new(
        0,
        Event::Lost { node: "n2".into(), noticed_after_ms: None, resources: [("a".into(), active)].into() },
    )
}

#[test]
fn maintenance_does_not_excuse_a_service_that_is_lost_with_its_node() {
    let in_maintenance = |nodes| with_property(&pair(nodes), "maintenance-mode", "true");
    let mut dc = Dc::new(Options { is_critical_only: true, ..Options::default() });
    assert_eq!(dc.run(&in_maintenance(["", "a:start:0"]), 10), []);

    dc.note(loss_of_holder());
    assert_eq!(dc.run(&in_maintenance(["", "offline"]), 10), [Critical]);
    assert_eq!(dc.run(&in_maintenance(["", ""]), 10), [], "the node is back, but the service is not");
    assert_eq!(dc.run(&pair(HEALTHY), 10), [Info]);
    assert_eq!(dc.sent[1].row.incident.downtime_ms(dc.now.wall_ms), 20_000);
    assert_eq!(dc.incidents.facts().lost_node_of("a"), None);
}

#[test]
fn a_lost_node_in_maintenance_is_the_trigger_of_the_outage_that_it_causes() {
    let node = "<node id='2' uname='n2'><instance_attributes id='i'>\
        <nvpair id='w' name='maintenance' value='on'/></instance_attributes></node>";
    let withdrawn = |nodes| pair(nodes).replace("<node id='2' uname='n2'/>", node);
    let mut dc = Dc::new(Options::default());
    dc.run(&withdrawn(["", "a:start:0"]), 5);

    dc.note(loss_of_holder());
    dc.run(&withdrawn(ALONE), 10);
    assert_eq!(Account(&dc.sent[0].row.incident).first_fault().english, "node n2 was lost");
}

#[test]
fn a_power_loss_of_all_nodes_is_sent_once_they_have_quorum_again() {
    let mut dc = Dc::new(Options::default());
    dc.start(Stored { was_interrupted: true, ..Stored::default() });
    assert_eq!(dc.run(&without_quorum(), 10), []);
    assert_eq!(dc.run(&down(), 1), []);
    assert_eq!(dc.run(&pair(HEALTHY), 30), [Info]);

    let incident = &dc.sent[0].row.incident;
    assert_eq!(incident.trigger, Trigger::ClusterInterrupted { node: "n1".into() });
    assert_eq!(Account(incident).brief(0).impact.english, "the downtime is unknown");

    dc.restart();
    assert_eq!(dc.run(&pair(HEALTHY), 30), []);
}

#[test]
fn the_loss_of_a_node_names_the_service_even_if_that_is_already_down() {
    let mut dc = Dc::new(Options::default());
    dc.run(&down(), 10);
    dc.note(loss());
    dc.run(&cib(&primitive("a", ""), &ban("n1"), ["", "offline"]), 10);
    assert_eq!(dc.last_news(), "node n2 is offline | node n2 was lost | a is not in service on any node");
}

#[test]
fn an_incident_that_ended_while_the_clock_was_ahead_hides_no_later_one() {
    let mut dc = Dc::new(Options::default());
    for step_ms in [86_400_000, -86_400_000] {
        dc.now.wall_ms += step_ms;
        dc.run(&down(), 10);
        dc.run(&pair(HEALTHY), 10);
    }

    let published = dc.incidents.table().current(dc.now.wall_ms).incidents();
    assert_eq!(event_log::incident::current(published, dc.now.wall_ms)[0].id, dc.sent[3].row.incident.id);
}

fn operation(resource: &str, operation: &str, node: &str, failure: Option<&str>) -> Entry {
    let event = Event::Operation {
        resource: resource.into(),
        operation: operation.into(),
        node: node.into(),
        took_ms: 0,
        failure: failure.map(str::to_string),
        is_address: false,
        active: None,
        interval_ms: None,
    };
    Entry::new(0, event)
}

#[test]
fn a_new_keeper_does_not_take_a_restarted_instance_for_the_only_one() {
    let clone = format!("<clone id='c'>{}</clone>", primitive("a", ""));
    let active = event_log::Active { nodes: vec!["n1".into(), "n2".into()], promoted: Vec::new() };
    let resources = [("a".into(), active)].into();
    let mut dc = Dc::new(Options::default());
    dc.start(Stored::default());

    dc.note(operation("a", "start", "n2", None));
    dc.note(Entry::new(0, Event::Lost { node: "n2".into(), noticed_after_ms: Some(1_000), resources }));
    dc.run(&cib(&clone, "", ALONE), 10);
    assert_eq!(dc.last_news(), "node n2 is offline | node n2 was lost | a runs on n1");
}

#[test]
fn a_partition_without_quorum_measures_no_downtime() {
    for is_started in [true, false] {
        let mut dc = Dc::new(Options::default());
        dc.note(loss_of_holder());
        dc.note(Entry::new(0, Event::Quorum { has: false }));
        assert_eq!(dc.run(&without_quorum(), 40), [Critical]);
        assert!(dc.last_news().contains("the state of a is not known from here"), "{}", dc.last_news());

        dc.hand_over();
        if is_started {
            dc.note(operation("a", "start", "n1", None));
        }
        assert_eq!(dc.run(&pair(HEALTHY), 10), [Info]);
        assert!(dc.last_news().starts_with("the downtime is unknown"), "{}", dc.last_news());
    }
}

#[test]
fn a_failure_during_a_move_names_the_whole_group_and_no_other_service() {
    let resources =
        format!("<group id='g'>{}{}</group>{}", primitive("a", ""), primitive("b", ""), primitive("c", ""));
    let running = cib(&resources, "", ["a:start:0 b:start:0 c:start:0", ""]);
    let mut dc = Dc::new(Options::default());
    dc.run(&running, 5);

    for id in ["c", "b", "a"] {
        dc.note(operation(id, "stop", "n1", None));
    }
    dc.note(operation("a", "start", "n2", Some("no such device")));
    assert_eq!(dc.run(&cib(&resources, "", ["", ""]), 5), [Critical]);
    assert_eq!(dc.sent[0].row.incident.unavailable().collect::<Vec<_>>(), ["a", "b"]);
    assert_eq!(dc.run(&running, 10), [Info]);
}

#[test]
fn a_new_keeper_measures_the_outage_of_a_group_that_its_predecessor_failed_to_stop() {
    let group = format!("<group id='g'>{}{}</group>", primitive("a", ""), primitive("b", ""));
    let mut dc = Dc::new(Options::default());
    dc.run(&cib(&group, "", ["", "a:start:0 b:start:0"]), 5);
    dc.hand_over();
    dc.note(operation("b", "stop", "n2", None));
    dc.note(operation("a", "stop", "n2", Some("busy")));

    dc.now.monotonic_ms += 9_000;
    dc.now.wall_ms += 9_000;
    dc.note(loss());
    dc.note(operation("a", "start", "n1", None));
    dc.note(operation("b", "start", "n1", None));
    dc.run(&cib(&group, "", ["a:start:0 b:start:0", "offline"]), 10);

    let news = dc.last_news();
    assert!(news.starts_with("a, b were down for 9"), "{news}");
}

#[test]
fn a_new_keeper_measures_the_time_without_a_primary_after_a_failed_stop() {
    let promotable =
        "<meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/></meta_attributes>";
    let clone = format!("<clone id='c'>{promotable}{}</clone>", primitive("a", ""));

    let mut dc = Dc::new(Options::default());
    dc.run(&cib(&clone, "", ["a:start:0", "a:promote:0"]), 1);
    dc.hand_over();
    dc.note(operation("a", "demote", "n2", None));
    dc.note(operation("a", "stop", "n2", Some("busy")));

    dc.now.monotonic_ms += 9_000;
    dc.now.wall_ms += 9_000;
    dc.note(loss());
    dc.note(operation("a", "promote", "n1", None));
    dc.run(&cib(&clone, "", ["a:promote:0", "offline"]), 10);
    assert_eq!(dc.sent[0].row.incident.downtime_ms(dc.now.wall_ms), 9_000);
}

#[test]
fn an_ignored_failure_of_a_monitor_is_no_outage() {
    let monitor = "<operations><op id='m' name='monitor' interval='1s' on-fail='ignore'/></operations>";
    let failing = cib(&primitive("a", monitor), "", ["a:monitor:1", ""])
        .replace("interval='0'", "interval='1000'")
        .replace("a_monitor_0", "a_monitor_1000");

    let mut dc = Dc::new(Options::default());
    dc.note(operation("a", "monitor", "n1", Some("read-only")));
    assert_eq!(dc.run(&failing, 10), [Warning]);
    assert_eq!(dc.sent[0].row.incident.outages, []);
}

#[test]
fn a_dependent_that_a_later_transition_restarts_has_its_own_downtime() {
    let resources = primitive("a", "") + &primitive("b", "");
    let constraints =
        "<rsc_order id='x' first='a' then='b'/><rsc_location id='l' rsc='b' node='n1' score='9'/>"
            .to_string()
            + &ban("n2");
    let with = |history| cib(&resources, &constraints, [history, ""]);
    let mut dc = Dc::new(Options::default());
    dc.run(&with("a:start:0 b:start:0"), 5);

    dc.note(operation("a", "monitor", "n1", Some("dead")));
    dc.run(&with("b:start:0"), 20);
    dc.note(operation("b", "stop", "n1", None));
    dc.run(&with(""), 12);
    dc.note(operation("a", "start", "n1", None));
    dc.note(operation("b", "start", "n1", None));
    assert_eq!(dc.run(&with("a:start:0 b:start:0"), 10), [Info]);

    dc.assert_report_has(&["a was down for up to 32 s, and b for less", "b on n1: unavailable for 12 s"]);
}

#[test]
fn a_move_whose_target_is_lost_with_the_keeper_is_an_outage() {
    let mut dc = Dc::new(Options::default());
    dc.note(operation("a", "stop", "n1", None));
    dc.run(&pair(["", ""]), 12);

    dc.hand_over();
    dc.note(loss());
    dc.note(operation("a", "start", "n1", None));
    dc.run(&pair(ALONE), 10);
    assert_eq!(dc.last_news(), "a was down for 12 s | node n2 was lost | a runs on n1");
}

#[test]
fn an_outage_names_its_failure_even_if_an_older_warning_has_that_node() {
    let mut dc = Dc::new(Options::default());
    dc.note(loss());
    dc.run(&pair(ALONE), 10);
    dc.run(&pair(["", "a:start:0"]), 1);

    dc.note(loss_of_holder());
    assert_eq!(dc.run(&with_attribute(&pair(["", "offline"]), "standby", "on"), 10), [Critical]);
    assert_eq!(dc.last_news(), "a is down | node n2 was lost | a is not in service on any node");
}

#[test]
fn the_services_of_a_guest_node_are_down_with_its_virtual_machine() {
    let guest = "<meta_attributes id='m'><nvpair id='r' name='remote-node' value='g'/></meta_attributes>";
    let mut running =
        health(&cib(&(primitive("a", "") + &primitive("vm", guest)), "", ["a:start:0 vm:start:0", ""]), &[]);
    running.primitives.get_mut("a").unwrap().place.nodes = vec!["g".into()];

    let mut outages = Outages::default();
    outages.update(&running, &[], 0);
    let events = [
        Entry { at_ms: 1_000, ..operation("vm", "monitor", "n1", Some("dead")) },
        Entry { at_ms: 9_000, ..operation("a", "start", "g", None) },
    ];
    outages.update(&running, &events, 10_000);
    assert_eq!(outages.of("a").map(|it| it.time.length_ms()).collect::<Vec<_>>(), [8_000]);
}

#[test]
fn an_address_is_down_while_the_instance_on_its_node_is() {
    let resources = format!("<clone id='c'>{}</clone>{}", primitive("b", ""), primitive("a", ""));
    let colocation = "<rsc_colocation id='x' rsc='a' with-rsc='c' score='INFINITY'/>";
    let assess = |first| {
        let document = xml::Document::parse(&cib(&resources, colocation, [first, "b:start:0"])).unwrap();
        let schedule = scheduler::schedule(document, &scheduler::Settings::default()).unwrap();
        let mut health = Health::of(&schedule, &Facts::default());
        health.primitives.get_mut("a").unwrap().place.address = Some("192.0.2.1".into());
        health.relations = crate::Relations::of(&schedule, &health.primitives);
        health
    };

    let running = assess("a:start:0 b:start:0");
    let mut outages = Outages::default();
    outages.update(&running, &[], 0);
    outages.update(
        &running,
        &[operation("b", "monitor", "n2", Some("dead")), operation("b", "start", "n2", None)],
        0,
    );
    assert_eq!(outages.all().count(), 0);

    outages.update(&assess("a:start:0"), &[operation("b", "monitor", "n1", Some("dead"))], 1_000);
    outages.update(&running, &[Entry { at_ms: 4_000, ..operation("b", "start", "n1", None) }], 5_000);
    assert_eq!(outages.of("a").map(|it| it.time.length_ms()).collect::<Vec<_>>(), [4_000]);
}

#[test]
fn the_loss_of_a_node_does_not_resolve_its_earlier_fault() {
    let full =
        crate::Problem::new(crate::Level::Degraded, crate::Reason::DiskFull { path: "/run".into() }).on("n2");
    let mut dc = Dc::new(Options::default());
    dc.note(Entry::new(0, Event::Host { node: "n2".into(), faults: vec![full] }));
    assert_eq!(dc.run(&pair(HEALTHY), 10), [Warning]);

    dc.note(loss());
    assert_eq!(dc.run(&pair(ALONE), 10), [Warning]);

    dc.note(Entry::new(0, Event::Host { node: "n2".into(), faults: Vec::new() }));
    assert_eq!(dc.run(&pair(HEALTHY), 10), [Info, Info]);
}

#[test]
fn the_downtime_on_a_lost_remote_node_is_a_lower_limit() {
    let mut dc = Dc::new(Options::default());
    dc.run(&pair(["", "a:start:0"]), 1);
    dc.note(operation("n2", "monitor", "n1", Some("no answer")));
    dc.note(loss_of_holder());
    dc.note(operation("a", "start", "n1", None));
    dc.run(&pair(HEALTHY), 10);
    assert!(dc.last_news().starts_with("a was down for at least"), "{}", dc.last_news());
}

#[test]
fn a_service_that_is_given_up_does_not_lengthen_the_recovery_of_another() {
    let group = |meta, history| {
        let members = primitive("a", "") + &primitive("b", meta);
        cib(&format!("<group id='g'>{members}</group>"), "", [history, ""])
    };
    let mut dc = Dc::new(Options::default());
    dc.run(&group("", "a:start:0 b:start:0"), 5);

    dc.note(operation("b", "monitor", "n1", Some("dead")));
    dc.note(operation("a", "stop", "n1", None));
    dc.run(&group("", ""), 12);
    dc.run(&group("", "a:start:0"), 20);
    assert_eq!(dc.run(&group(DISABLED, "a:start:0"), 10), [Info]);

    dc.assert_report_has(&[
        "a on n1: unavailable for 12 s",
        "b on n1: unavailable for 32 s, then stopped on purpose",
    ]);
}

#[test]
fn a_service_that_is_found_dead_after_maintenance_may_have_been_down_all_along() {
    for (monitored_s, is_unknown) in [(0, true), (30, false)] {
        let mut dc = Dc::new(Options::default());
        dc.run(&with_property(&pair(HEALTHY), "maintenance-mode", "true"), 40);
        dc.run(&pair(HEALTHY), monitored_s);

        dc.note(operation("a", "monitor", "n1", Some("dead")));
        dc.note(operation("a", "start", "n1", None));
        assert_eq!(dc.run(&pair(HEALTHY), 10), [Info]);

        let news = dc.last_news();
        assert_eq!(news.contains("down for at least"), is_unknown, "{news}");
        assert_eq!(dc.sent[0].row.incident.unobserved_ms(dc.now.wall_ms) == 40_000, is_unknown);
    }
}

#[test]
fn a_replica_that_cannot_take_over_is_reported_with_the_cause() {
    let promotable =
        "<meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/></meta_attributes>";
    let clone = format!("<clone id='c'>{promotable}{}</clone>", primitive("a", ""));
    let summary = |replica, log: &[Entry]| {
        crate::tests::summary(&health(
            &with_attribute(&cib(&clone, "", ["a:promote:0", replica]), "master-a", "10"),
            log,
        ))
    };

    let log = [operation("a", "start", "n2", Some("corrupt")), operation("a", "start", "n2", None)];
    assert!(summary("a:demote:7", &log[..1]).contains("start failed on n2: corrupt"));
    assert!(summary("a:demote:7", &log).contains("demote failed on n2"));
    assert!(summary("a:start:0", &[]).contains("promotion score is negative or missing on n2"));
}

#[test]
fn a_failed_restart_names_its_change_although_the_start_was_scheduled_again() {
    let decision = |verb, epochs: Option<[u64; 2]>| {
        serde_json::json!({
            "at_ms": 0, "event": "decided", "occasion": {"kind": "routine"}, "epochs": epochs,
            "actions": [{"verb": verb, "subject": "a"}],
        })
    };
    let change = serde_json::json!({
        "at_ms": 0, "event": "changed", "id": "7", "user": "root", "client": "pcs", "node": "n1", "changes": ["a: port=x"],
    });

    let mut dc = Dc::new(Options::default());
    for entry in [change, decision("restart", Some([7, 7])), decision("start", None)] {
        dc.note(serde_json::from_value(entry).unwrap());
    }
    dc.note(operation("a", "start", "n1", Some("bad port")));
    dc.run(&down(), 10);
    assert!(dc.sent[0].row.incident.change.as_ref().unwrap().describe().english.contains("port=x"));
}

#[test]
fn a_dead_remote_node_without_services_is_a_warning() {
    let remote = |nodes| pair(nodes).replace("Stateful", "remote");
    let dead = down().replace("Stateful", "remote");
    assert_eq!(health(&dead, &[]).level, crate::Level::Degraded);

    let mut dc = Dc::new(Options::default());
    dc.run(&remote(HEALTHY), 1);
    dc.note(operation("a", "monitor", "n1", Some("no answer")));
    assert_eq!(dc.run(&dead, 20), [Warning]);
}

#[test]
fn an_incident_includes_the_failback_unless_that_hangs() {
    for (start_s, meanwhile, downtime_ms) in [(6, &[][..], 8_000), (40, &[Info, Critical], 40_000)] {
        let mut dc = Dc::new(Options::default());
        dc.run(&pair(["", "a:start:0"]), 5);
        dc.note(loss_of_holder());
        dc.run(&pair(["", "offline"]), 2);
        assert_eq!(dc.run(&pair(ALONE), 20), [Warning]);

        dc.note(operation("a", "stop", "n1", None));
        assert_eq!(dc.run(&pair(["", ""]), start_s), meanwhile);
        assert_eq!(dc.run(&pair(["", "a:start:0"]), 10), [Info]);
        assert_eq!(dc.sent.last().unwrap().row.incident.downtime_ms(dc.now.wall_ms), downtime_ms);
    }
}

#[test]
fn a_node_that_has_returned_unfenced_is_lost_again_in_a_new_incident() {
    let fenced = |nodes| cib("", "", nodes).replace("value='false'", "value='true'");
    let failure = serde_json::json!({
        "at_ms": 0, "event": "fenced", "node": "n2", "action": "reboot", "by": "n1", "failure": "jammed",
    });

    let mut dc = Dc::new(Options::default());
    dc.note(loss());
    dc.note(serde_json::from_value(failure).unwrap());
    dc.run(&pair(ALONE), 10);

    let mut facts = Facts::default();
    facts.unrepaired_fencing = Some("jammed".into());
    let document = xml::Document::parse(&fenced(["", ""])).unwrap();
    let schedule = scheduler::schedule(document, &scheduler::Settings::default()).unwrap();
    dc.incidents.handle_health(dc.now, Some(Health::of(&schedule, &facts)));
    assert!(!dc.wait(20).contains(&Info));

    dc.note(loss());
    dc.run(&pair(ALONE), 10);
    let last = dc.sent.last().unwrap();
    assert_eq!(last.severity, Warning);
    assert_ne!(last.row.incident.id, dc.sent[0].row.incident.id);
}

#[test]
fn a_service_that_is_down_in_a_newer_incident_is_not_called_recovered() {
    let mut dc = Dc::new(Options::default());
    dc.run(&pair(["", "a:start:0"]), 5);
    dc.note(loss_of_holder());
    dc.run(&pair(ALONE), 20);
    assert_eq!(dc.run(&cib(&primitive("a", ""), &ban("n1"), ["", "offline"]), 20), [Critical]);

    assert_eq!(dc.run(&down(), 10), [Info]);
    let newer = &dc.incidents.table().rows[1].incident.id;
    dc.assert_report_has(&[
        &format!("Outcome: a has a separate outage (incident {newer})"),
        &format!("Another outage: incident {newer}"),
    ]);
}

#[test]
fn a_slow_move_names_the_operation_in_progress() {
    let group = format!("<group id='g'>{}{}</group>", primitive("fs", ""), primitive("a", ""));
    let stopping = cib(&group, &ban("n1"), ["fs:stop:193", ""])
        .replace("call-id='1' op-status='0'", "call-id='-1' op-status='-1'");

    let mut dc = Dc::new(Options::default());
    assert_eq!(dc.run(&stopping, 40), [Critical]);
    let cause = Account(&dc.sent[0].row.incident).brief(0).cause.english;
    assert_eq!(cause.matches("stop of fs in progress on n1").count(), 1, "{cause}");
    assert!(!cause.contains("being started"));
}

#[test]
fn an_outage_that_outlasts_maintenance_is_reported_in_full() {
    let failing = with_property(&failing_address(HEALTHY), "maintenance-mode", "true");
    let decision = serde_json::json!({
        "at_ms": 0, "event": "decided", "occasion": {"kind": "routine"}, "epochs": [7, 7],
        "actions": [{"verb": "move", "subject": "a"}], "problems": [health(&failing, &[]).failed_check("a", "n1")],
    });

    let mut dc = Dc::new(Options::default());
    assert_eq!(dc.run(&failing, 20), []);

    dc.note(serde_json::from_value(decision).unwrap());
    assert_eq!(dc.run(&pair(["", "a:start:0"]), 10), [Info]);
    assert!(dc.last_news().starts_with("a was down for 20 s | the check of a failed on n1"));
}
