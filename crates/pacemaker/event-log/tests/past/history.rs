use std::collections::BTreeMap;

use event_log::history::*;
use event_log::incident::Incident;
use event_log::{Active, Entry, Event};

/// Builds a log from lines such as `5000 start vip n1 30`. A leading `+` marks an entry that a peer supplied, and
/// `#ID` may follow the time.
pub(crate) fn log(text: &str) -> Vec<Entry> {
    let entry = |line: &str| {
        let words: Vec<&str> = line.trim_start_matches('+').split(' ').collect();
        let word = |index: usize| words[index].to_string();
        let event = match words[1] {
            "started" => Event::Started { node: word(2) },
            "stopped" => Event::Stopped { node: word(2) },
            "joined" => Event::Joined { node: word(2) },
            "left" => Event::Left { node: word(2) },
            "quorum" => Event::Quorum { has: words[2] == "yes" },
            "lost" => {
                let active = || Active { nodes: vec![word(2)], promoted: Vec::new() };
                let resources = words[4..].iter().map(|id| (id.to_string(), active())).collect();
                Event::Lost { node: word(2), noticed_after_ms: words[3].parse().ok(), resources }
            }
            "fenced" => {
                Event::Fenced { node: word(2), action: "reboot".into(), by: "peer".into(), failure: None }
            }
            "json" => serde_json::from_str(&words[2..].join(" ").replace('\'', "\"")).unwrap(),
            "found" => Event::Found { resource: word(2), node: word(3), promoted: false },
            "changed" => Event::Changed {
                user: "u".into(),
                client: "c".into(),
                node: "n1".into(),
                changes: vec![words[2..].join(" ")],
                connection: None,
                command: None,
            },
            operation => Event::Operation {
                resource: word(2),
                operation: operation.trim_end_matches('!').into(),
                node: word(3),
                took_ms: words[4].parse().unwrap(),
                failure: operation.ends_with('!').then(|| "error".into()),
                is_address: false,
                active: None,
                interval_ms: None,
            },
        };
        let (time, id) =
            words[0].split_once('#').map_or((words[0], None), |(time, id)| (time, Some(id.into())));
        Entry { at_ms: time.parse().unwrap(), event, id, is_late: line.starts_with('+') }
    };
    text.split(';').map(str::trim).map(entry).collect()
}

fn on(nodes: &[(&str, bool)]) -> Current {
    Current {
        nodes: nodes.iter().map(|(node, role)| (node.to_string(), *role)).collect(),
        ..Current::default()
    }
}

fn history(text: &str, current: &[(&str, Current)]) -> History {
    derived(&log(text), Some(&current.iter().map(|(id, now)| (id.to_string(), now.clone())).collect()))
}

const ALL: Interval = Interval { from_ms: 0, to_ms: 100_000 };

/// Uptime, downtime, disabled time and unknown time.
fn times(history: &History, id: &str) -> [u64; 4] {
    let found = history.summary(ALL).resources.into_iter().find(|one| one.resource == id).unwrap();
    [found.up_ms, found.down_ms, found.disabled_ms, found.unknown_ms]
}

fn gaps(history: &History) -> Vec<(GapReason, i64, i64)> {
    history.summary(ALL).gaps.iter().map(|gap| (gap.reason, gap.time.from_ms, gap.time.to_ms)).collect()
}

fn phases(failover: &Failover) -> Vec<(Phase, u64)> {
    failover.phases.iter().map(|(phase, time)| (*phase, time.length_ms())).collect()
}

#[test]
fn a_node_failure_has_phases_and_downtime() {
    let history = history(
        "0 started n2; 1000 start vip n1 20; 1000 start web n2 20; 13000 lost n1 3000 vip; 33000 fenced n1; \
         33500 stop web n2 400; 34000 start vip n2 100; 36000 start web n2 1500; 90000 joined n1",
        &[("vip", on(&[("n2", false)])), ("web", on(&[("n2", false)]))],
    );
    assert_eq!(times(&history, "vip"), [75_000, 24_000, 0, 1_000]);
    assert_eq!(times(&history, "web"), [96_100, 2_900, 0, 1_000]);
    assert_eq!(history.summary(ALL).resources[0].percent().unwrap(), "75.757");
    let [failover] = &history.failovers[..] else { panic!("{history:?}") };
    assert_eq!(failover.cause, Cause::NodeLost { node: "n1".into() });
    let expected =
        [(Phase::Detection, 3_000), (Phase::Fencing, 20_000), (Phase::Stop, 400), (Phase::Start, 2_100)];
    assert_eq!(phases(failover), expected);
    assert_eq!(
        (
            wording::incident::longest_downtime(failover, 100_000).english,
            failover.is_recovered(),
            failover.outages.len()
        ),
        ("24 s".into(), true, 2)
    );
    let runs: Vec<_> = history.resources["vip"]
        .runs
        .iter()
        .map(|run| (&*run.node, run.time.from_ms, run.time.to_ms))
        .collect();
    assert_eq!(runs, [("n1", 1_000, 10_000), ("n2", 34_000, OPEN)]);
    let late = history.summary(Interval { from_ms: 30_000, to_ms: 40_000 });
    assert_eq!((late.resources[0].down_ms, late.failovers.len()), (4_000, 0));
}

#[test]
fn a_promotable_clone_is_available_while_an_instance_is_promoted() {
    let db = Current { is_cloned: true, is_promotable: true, ..on(&[("n1", false), ("n2", true)]) };
    let history = history(
        "0 quorum yes; 10000 monitor! db n1 5; 10500 demote db n1 300; 11000 stop db n1 400; 40000 promote db n2 2000; \
         41000 start db n1 500",
        &[("db", db)],
    );
    assert_eq!(times(&history, "db"), [70_000, 30_000, 0, 0]);
    let [failover] = &history.failovers[..] else { panic!("{history:?}") };
    assert_eq!(phases(failover), [(Phase::Stop, 800), (Phase::Start, 3_000)]);
    assert_eq!(failover.outages[0].to_node.as_deref(), Some("n2"));
}

#[test]
fn a_clone_is_available_while_any_instance_runs() {
    let ping = Current { is_cloned: true, ..on(&[("n2", false)]) };
    assert_eq!(
        times(&history("0 quorum yes; 5000 stop ping:0 n1 10", &[("ping", ping.clone())]), "ping"),
        [100_000, 0, 0, 0]
    );
    let before_gap =
        history("0 quorum yes; 5000 stop ping n1 0; 9000 stopped n1; 50000 started n1", &[("ping", ping)]);
    assert_eq!(times(&before_gap, "ping"), [55_000, 0, 0, 45_000], "n2 may have run an instance");
}

#[test]
fn disabled_time_is_not_downtime_but_a_move_is() {
    let web = Current { parents: vec!["site".into()], ..on(&[("n2", false)]) };
    let history = history(
        "0 start web n1 0; 10000 changed site: target-role=Stopped; 10500 stop web n1 400; \
         50000 changed site: target-role removed; 51000 start web n1 900; 60000 stop web n1 100; 60400 start web n2 300",
        &[("web", web), ("off", Current { is_disabled: true, ..on(&[]) })],
    );
    assert_eq!(times(&history, "web"), [58_600, 500, 40_900, 0]);
    assert_eq!(times(&history, "off"), [0, 0, 100_000, 0]);
    assert_eq!(history.summary(ALL).resources[0].percent(), None);
    assert!(history.failovers.is_empty());
}

#[test]
fn time_that_the_log_does_not_cover_is_a_gap() {
    let vip = [("vip", on(&[("n2", false)]))];
    let alone = history(
        "5000 start vip n2 0; 20000 stopped n1; 60000 started n1; 70000 quorum no; 80000 quorum yes",
        &vip,
    );
    let expected = [
        (GapReason::BeforeLog, 0, 5_000),
        (GapReason::NotRunning, 20_000, 60_000),
        (GapReason::NoQuorum, 70_000, 80_000),
    ];
    assert_eq!(gaps(&alone), expected);
    assert_eq!(times(&alone, "vip"), [35_000, 0, 0, 65_000]);

    let supplied =
        history("0 start vip n1 0; +20000 lost n1 1000 vip; +21000 start vip n2 5; 60000 started n1", &vip);
    assert_eq!((gaps(&supplied), times(&supplied, "vip")), (vec![], [98_000, 2_000, 0, 0]));
    for interruption in ["stopped n2", "quorum yes"] {
        let text = format!("0 start vip n2 0; +20000 left n1; +30000 {interruption}; 60000 started n1");
        assert_eq!(gaps(&history(&text, &vip)), [(GapReason::NotRunning, 0, 60_000)]);
    }
    let stopped = derived(&log("0 start vip n1 0; 30000 joined n2"), None);
    assert_eq!(
        (gaps(&stopped), times(&stopped, "vip")),
        (vec![(GapReason::NotRunning, 30_000, 100_000)], [30_000, 0, 0, 70_000])
    );
    assert_eq!(gaps(&derived(&[], None)), [(GapReason::BeforeLog, 0, 100_000)]);
}

#[test]
fn a_resource_on_an_unreachable_node_is_not_reported_as_down() {
    let vip = [("vip", on(&[("n2", false)]))];
    let fenced =
        history("0 start vip n2 0; 13000 lost n2 3000 vip; +15000 fenced n1; 60000 started n1", &vip);
    assert_eq!(
        (gaps(&fenced), times(&fenced, "vip")),
        (vec![(GapReason::Partitioned, 10_000, 15_000)], [95_000, 0, 0, 5_000])
    );
    let back = history("0 start vip n2 0; 13000 lost n2 3000 vip; 50000 joined n2; 51000 found vip n2", &vip);
    assert_eq!(times(&back, "vip"), [59_000, 0, 0, 41_000]);
}

#[test]
fn a_log_that_contradicts_the_present_state_is_not_trusted() {
    let history = history("0 start vip n1 0; 9000 monitor! vip n1 0", &[("vip", on(&[("n1", false)]))]);
    assert_eq!(times(&history, "vip"), [9_000, 0, 0, 91_000]);
}

#[test]
fn separate_failures_are_separate_failovers() {
    let history = history(
        "0 start a n1 0; 5000 monitor! a n1 0; 5100 stop a n1 50; 5200 start a n1 50; 9000 monitor! a n1 0; \
         9100 stop a n1 50; 9200 start! a n1 50; 9300 stop a n1 50",
        &[("a", on(&[]))],
    );
    let found: Vec<_> = history
        .failovers
        .iter()
        .map(|one| {
            (
                one.steps.len(),
                one.is_recovered(),
                downtimes_ms(&one.outages, 100_000).into_values().max().unwrap_or(0),
            )
        })
        .collect();
    assert_eq!(found, [(3, true, 200), (4, false, 91_000)]);
    let figures = &history.summary(ALL).resources[0];
    assert_eq!((figures.outages, figures.failures, figures.longest_outage_ms), (2, 3, 91_000));
}

#[test]
fn the_figures_add_up_for_any_order_of_entries() {
    let lines = "started n1;stopped n1;joined n2;quorum yes;quorum no;lost n2 900 a;lost n1 50000;fenced n2;found a n2;\
        changed a: target-role=Stopped;start a n1 5;start a n2 9000;stop a n1 7000;stop! a n2 1;monitor! a n1 0;promote a n1 3";
    let lines: Vec<&str> = lines.split(';').collect();
    let mut seed = 1_u64;
    let mut random = |below: usize| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(seed >> 40).unwrap() % below
    };
    for _ in 0..500 {
        // The clock jumps back and forth.
        let entries = (0..30).map(|step| {
            format!(
                "{}{} {}",
                ["", "", "+"][random(3)],
                step * 3_000 + random(8_000),
                lines[random(lines.len())]
            )
        });
        let text = entries.collect::<Vec<_>>().join(";");
        let history = history(&text, &[("a", on(&[("n1", false)]))]);
        let statuses = &history.resources["a"].statuses;
        assert!(statuses.windows(2).all(|pair| pair[0].1.to_ms <= pair[1].1.from_ms), "{text}");
        let gap_ms: u64 = history.summary(ALL).gaps.iter().map(|gap| gap.time.length_ms()).sum();
        let times = times(&history, "a");
        assert!(times.iter().sum::<u64>() == 100_000 && times[3] >= gap_ms, "{text}");
    }
}

#[test]
fn durations_have_two_units() {
    assert_eq!(
        [0, 1_500, 61_000, 3_600_000, 90_000_000].map(duration),
        ["0 s", "1.50 s", "1 min 1 s", "1 h", "1 d 1 h"]
    );
}

/// The history of a log of an earlier release.
pub(crate) fn derived(entries: &[Entry], current: Option<&BTreeMap<String, Current>>) -> History {
    let rows = event_log::incident::legacy::import(entries, current.is_some()).rows;
    History::new(entries, &rows.into_iter().map(|row| row.incident).collect::<Vec<_>>(), current)
}

#[test]
fn downtime_is_counted_on_both_sides_of_a_clock_that_is_set_back() {
    let text = "7200000 start a n1 0; 7201000 stop a n1 0; 7203000 start a n1 0; 50000 joined n2; 60000 stop a n1 0; 63000 start a n1 0";
    assert_eq!(history(text, &[("a", on(&[("n1", false)]))]).summary(ALL).resources[0].down_ms, 5_000);
}

#[test]
fn the_time_since_the_last_passed_monitor_is_not_uptime() {
    let failure = "json {'event':'operation','resource':'a','operation':'monitor','node':'n1','took_ms':0,'failure':'x','interval_ms':20000}";
    let entries = log(&format!(
        "0 start a n1 0; 50000 {failure}; 51000 start a n1 0; 56000 {failure}; 57000 start a n1 0"
    ));
    let figures = derived(&entries, None).summary(Interval { from_ms: 0, to_ms: 57_000 }).resources.remove(0);
    assert_eq!([figures.up_ms, figures.down_ms, figures.unknown_ms], [30_000, 2_000, 25_000]);
    assert_eq!(wording::incident::total_downtime(&figures).english, "up to 27 s");
}

#[test]
fn the_availability_has_the_downtime_that_the_incident_has_measured() {
    let entries = log("0 started n1; 1000 start vip n1 0; 10000 monitor! vip n1 0; 14000 start vip n1 0");
    let current = [("vip".to_string(), on(&[("n1", false)]))].into();
    let downtime_ms = |is_unobserved| {
        let mut incident = Incident::new("i".into(), 10_000, event_log::incident::Trigger::Unknown);
        incident.outages.push(Outage {
            resource: "vip".into(),
            from_node: "n1".into(),
            to_node: Some("n1".into()),
            time: Interval { from_ms: 8_000, to_ms: 14_500 },
            is_promotion: false,
            is_unobserved,
            undetected_ms: 0,
            is_address_kept: false,
        });
        let history = History::new(&entries, &[incident], Some(&current));
        history.summary(Interval { from_ms: 0, to_ms: 20_000 }).resources[0].down_ms
    };
    assert_eq!([downtime_ms(false), downtime_ms(true)], [6_500, 0]);
}
