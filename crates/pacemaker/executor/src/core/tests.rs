use super::*;
use crate::operation::Agent;

fn op(name: &str, interval_ms: u64) -> Operation {
    Operation {
        resource: "r".into(),
        agent: Agent { class: "ocf".into(), provider: Some("heartbeat".into()), kind: "Dummy".into() },
        task: name.into(),
        interval_ms,
        timeout_ms: 1_000,
        start_delay_ms: 0,
        parameters: Vec::new(),
        transition_key: "1:1:0:u".into(),
        target_rc: 0,
        is_instant: false,
        remote_node: None,
    }
}

fn done(rc: i32) -> Finish {
    Finish::new(FinishStatus::Done, rc, "")
}

fn drain(executor: &mut Executor) -> Vec<String> {
    let mut seen = Vec::new();
    while let Some(output) = executor.poll_output() {
        seen.push(match output {
            Output::Run { operation, .. } => format!("run {}", operation.task),
            Output::Kill { why: Kill::TooLong, .. } => "kill".into(),
            Output::Kill { why: Kill::Cancelled, .. } => "end".into(),
            Output::Cancelled(report) => format!("retired with {}", report.finish.unwrap().rc),
            Output::Report(report) if report.cancelled => format!("cancelled {}", report.call_id),
            Output::Report(report) => match report.finish {
                Some(finish) => {
                    format!("report {} {} {}", report.operation.task, finish.rc, report.timed_out)
                }
                None => format!("pending {}", report.operation.task),
            },
        });
    }
    seen
}

#[test]
fn one_at_a_time_and_recurring_results_only_when_they_change() {
    let mut executor = Executor::new();
    executor.execute(0, 0, op("start", 0));
    executor.execute(0, 0, op("monitor", 100));
    assert_eq!(drain(&mut executor), ["pending start", "run start"]);
    executor.finished(5, 0, 1, done(0));
    assert_eq!(drain(&mut executor), ["report start 0 false", "pending monitor", "run monitor"]);
    executor.finished(10, 0, 2, done(0));
    assert_eq!(drain(&mut executor), ["report monitor 0 false"]);
    assert_eq!(executor.poll_timeout(), Some(110));
    executor.handle_timeout(110, 0);
    assert_eq!(drain(&mut executor), ["run monitor"]);
    executor.finished(111, 0, 2, done(0));
    assert!(drain(&mut executor).is_empty());
    executor.handle_timeout(211, 0);
    executor.finished(212, 9, 2, done(7));
    assert_eq!(drain(&mut executor), ["run monitor", "report monitor 7 false"]);
}

#[test]
fn a_lasting_failure_is_reported_once_more_after_its_record_was_deleted() {
    let mut executor = Executor::new();
    let call = executor.execute(0, 0, op("monitor", 100));
    executor.finished(0, 0, call, done(0));
    drain(&mut executor);
    let is_reported = |executor: &mut Executor, now_ms, rc| {
        executor.handle_timeout(now_ms, 0);
        executor.finished(now_ms, 0, call, done(rc));
        drain(executor) != ["run monitor"]
    };

    executor.forget_failure("r");
    assert!(!is_reported(&mut executor, 100, 0));
    assert!(is_reported(&mut executor, 200, 7));

    executor.forget_failure("r");
    assert!(is_reported(&mut executor, 300, 7));
    assert!(!is_reported(&mut executor, 400, 7));
}

/// `ocf:pacemaker:ping` takes seconds, and meanwhile changes a node attribute, which triggers a new transition.
#[test]
fn a_repeated_monitor_continues_and_answers_the_newest_request() {
    let mut executor = Executor::new();
    let order = |key: &str| Operation { transition_key: key.into(), ..op("monitor", 100) };
    executor.execute(0, 0, op("start", 0));
    let waiting = executor.execute(0, 0, order("1:1:0:u"));
    assert_eq!(executor.execute(1, 0, order("1:2:0:u")), waiting);
    executor.finished(5, 0, 1, done(0));
    drain(&mut executor);
    assert_eq!(executor.execute(7, 0, order("1:3:0:u")), waiting);
    assert!(drain(&mut executor).is_empty(), "it is left alone");
    executor.finished(10, 0, waiting, done(0));
    let Some(Output::Report(report)) = executor.poll_output() else { panic!("a result") };
    assert_eq!(report.operation.transition_key, "1:3:0:u");
    // A request with different parameters is not merged.
    let other = Operation { parameters: vec![("ip".into(), "1".into())], ..order("1:4:0:u") };
    executor.execute(11, 0, order("1:4:0:u"));
    drain(&mut executor);
    executor.execute(12, 0, other);
    assert_eq!(drain(&mut executor), ["end"]);
}

/// Otherwise the scheduler takes the older one, and a failure right after a start stays unseen.
#[test]
fn results_of_one_second_have_an_order() {
    let mut executor = Executor::new();
    executor.execute(0, 17, op("monitor", 100));
    executor.finished(1, 17, 1, done(0));
    executor.handle_timeout(101, 17);
    executor.finished(102, 17, 1, done(7));
    executor.handle_timeout(202, 17);
    executor.finished(203, 17, 1, done(0));
    executor.handle_timeout(303, 40);
    executor.finished(304, 40, 1, done(7));
    let seconds: Vec<i64> = std::iter::from_fn(|| executor.poll_output())
        .filter_map(|output| match output {
            Output::Report(report) if report.finish.is_some() => Some(report.last_rc_change_s),
            _ => None,
        })
        .collect();
    assert_eq!(seconds, [17, 18, 19, 40]);
}

#[test]
fn a_hanging_agent_is_killed_and_reported() {
    let mut executor = Executor::new();
    executor.execute(0, 0, op("start", 0));
    drain(&mut executor);
    executor.handle_timeout(1_000, 0);
    assert_eq!(drain(&mut executor), ["kill"]);
    executor.finished(1_001, 0, 1, done(137));
    assert_eq!(drain(&mut executor), ["report start 137 true"]);
    executor.execute(2_000, 0, op("stop", 0));
    drain(&mut executor);
    executor.handle_timeout(3_000, 0);
    executor.execute(3_001, 0, op("monitor", 0));
    executor.handle_timeout(60_000, 0);
    assert_eq!(drain(&mut executor), ["kill"], "nothing runs next to an agent that has not died yet");
    assert_eq!(executor.poll_timeout(), None);
    executor.finished(61_000, 0, 2, done(137));
    assert_eq!(drain(&mut executor), ["report stop 137 true", "pending monitor", "run monitor"]);
}

#[test]
fn a_stall_of_the_daemon_extends_a_deadline_once() {
    let mut executor = Executor::new();
    executor.execute(0, 0, op("stop", 0));
    drain(&mut executor);
    executor.handle_timeout(16_000, 0);
    executor.finished(16_001, 0, 1, done(0));
    assert_eq!(drain(&mut executor), ["report stop 0 false"]);

    executor.execute(20_000, 0, op("start", 0));
    drain(&mut executor);
    executor.handle_timeout(30_000, 0);
    assert_eq!(executor.poll_timeout(), Some(30_000 + EXTENSION_MS));
    executor.handle_timeout(40_000, 0);
    assert_eq!(drain(&mut executor), ["kill"]);
}

#[test]
fn stop_cancels_recurring_operations() {
    let mut executor = Executor::new();
    executor.execute(0, 0, op("monitor", 100));
    executor.finished(1, 0, 1, done(7));
    drain(&mut executor);
    executor.execute(2, 0, op("stop", 0));
    executor.finished(3, 0, 2, done(0));
    assert_eq!(drain(&mut executor), ["retired with 7", "pending stop", "run stop", "report stop 0 false"]);
    assert_eq!(executor.poll_timeout(), None);
}

#[test]
fn a_cancelled_recurrence_is_silent() {
    let mut executor = Executor::new();
    executor.execute(0, 0, op("monitor", 100));
    executor.finished(1, 0, 1, done(0));
    executor.handle_timeout(101, 0);
    drain(&mut executor);
    assert!(executor.cancel(0, "r", &Task::Monitor, 100).is_some());
    executor.finished(102, 0, 1, done(7));
    assert_eq!(drain(&mut executor), ["retired with 0", "end"]);
    assert_eq!(executor.poll_timeout(), None);
}

/// A monitor that was running finishes after the stop was requested.
#[test]
fn a_monitor_that_ends_after_a_stop_is_ignored() {
    let mut executor = Executor::new();
    executor.execute(0, 0, op("monitor", 100));
    executor.finished(1, 0, 1, done(0));
    executor.handle_timeout(101, 0);
    executor.execute(102, 0, op("stop", 0));
    drain(&mut executor);
    executor.finished(103, 0, 1, done(7));
    assert_eq!(drain(&mut executor), ["pending stop", "run stop"]);
    executor.finished(104, 0, 2, done(0));
    assert_eq!(drain(&mut executor), ["report stop 0 false"]);
    assert_eq!(executor.poll_timeout(), None);
}

/// Its agent is being killed for taking too long when the resource is stopped.
#[test]
fn a_late_monitor_of_a_stopped_resource_is_no_failure_either() {
    let mut executor = Executor::new();
    executor.execute(0, 0, op("monitor", 100));
    executor.handle_timeout(1_000, 0);
    executor.execute(1_001, 0, op("stop", 0));
    assert_eq!(drain(&mut executor), ["pending monitor", "run monitor", "kill"]);
    executor.finished(1_002, 0, 1, done(137));
    assert_eq!(drain(&mut executor), ["cancelled 1", "pending stop", "run stop"]);
    executor.finished(1_003, 0, 2, done(0));
    assert_eq!(executor.poll_timeout(), None);
}

/// Both calls have a waiter, each under its own call id.
#[test]
fn a_monitor_that_is_asked_for_again_is_reported_under_its_new_number() {
    let mut executor = Executor::new();
    executor.execute(0, 0, op("monitor", 100));
    executor.finished(1, 0, 1, done(0));
    executor.handle_timeout(101, 0);
    executor.execute(102, 0, op("monitor", 100));
    drain(&mut executor);
    executor.finished(103, 0, 1, done(0));
    executor.finished(104, 0, 2, done(0));
    let reports: Vec<i32> = std::iter::from_fn(|| executor.poll_output())
        .filter_map(|output| match output {
            Output::Report(report) if report.finish.is_some() => Some(report.call_id),
            _ => None,
        })
        .collect();
    assert_eq!(reports, [2]);
}

#[test]
fn cancelling_before_the_first_result_is_reported() {
    let mut executor = Executor::new();
    executor.execute(0, 0, op("start", 0));
    executor.execute(0, 0, op("monitor", 100));
    executor.forget(0, "r");
    assert_eq!(drain(&mut executor), ["pending start", "run start", "cancelled 2"]);
    executor.finished(2, 0, 1, done(0));
    executor.execute(3, 0, op("monitor", 100));
    executor.execute(4, 0, op("stop", 0));
    executor.finished(5, 0, 3, done(0));
    assert_eq!(
        drain(&mut executor),
        [
            "report start 0 false",
            "pending monitor",
            "run monitor",
            "end",
            "cancelled 3",
            "pending stop",
            "run stop"
        ]
    );
}

/// As `record-pending` in upstream: every first run, unless the operation says otherwise.
#[test]
fn pending_operations_follow_record_pending() {
    let mut executor = Executor::new();
    let quiet = ("CRM_meta_record_pending".to_string(), "false".to_string());
    executor.execute(0, 0, Operation { parameters: vec![quiet], ..op("start", 0) });
    executor.finished(1, 0, 1, done(0));
    assert_eq!(drain(&mut executor), ["run start", "report start 0 false"]);
    executor.execute(2, 0, op("monitor", 0));
    executor.finished(3, 0, 2, done(0));
    assert_eq!(drain(&mut executor), ["pending monitor", "run monitor", "report monitor 0 false"]);
    executor.execute(4, 0, Operation { is_instant: true, ..op("monitor", 100) });
    executor.finished(5, 0, 3, done(0));
    assert_eq!(drain(&mut executor), ["run monitor", "report monitor 0 false"]);
}

fn of(resource: usize, name: &str, interval_ms: u64) -> Operation {
    Operation { resource: format!("r{resource}"), ..op(name, interval_ms) }
}

/// How many resources are visited for one request, its result, and one due monitor.
fn visits(resources: usize) -> usize {
    let mut executor = Executor::new();
    for resource in 0..resources {
        let call = executor.execute(resource as u64, 0, of(resource, "monitor", 1_000_000));
        executor.finished(resource as u64, 0, call, done(0));
    }
    drain(&mut executor);
    let before = executor.visits;
    let call = executor.execute(900_000, 0, of(0, "notify", 0));
    executor.finished(900_000, 0, call, done(0));
    let first_ms = executor.poll_timeout().unwrap();
    assert_eq!(first_ms, 1_000_000);
    executor.handle_timeout(first_ms, 0);
    assert_eq!(drain(&mut executor), ["run notify", "report notify 0 false", "run monitor"]);
    executor.visits - before
}

#[test]
fn request_cost_is_independent_of_resource_count() {
    assert_eq!(visits(10_000), visits(10));
}

#[test]
fn no_more_programs_run_at_once_than_allowed() {
    let mut executor = Executor::new();
    executor.set_places(2, 0, 0);
    let calls: Vec<i32> = (0..4).map(|resource| executor.execute(0, 0, of(resource, "stop", 0))).collect();
    let instant = Operation { is_instant: true, ..of(9, "stop", 0) };
    executor.execute(0, 0, instant);
    assert_eq!(drain(&mut executor), ["pending stop", "run stop", "pending stop", "run stop", "run stop"]);
    executor.finished(5_000, 0, calls[0], done(0));
    assert_eq!(drain(&mut executor), ["report stop 0 false", "pending stop", "run stop"]);
    // Its timeout starts when it starts running.
    let deadline_ms = executor.resources["r2"].running.as_ref().map(|running| running.deadline_ms);
    assert_eq!(deadline_ms, Some(6_000));
    executor.set_places(3, 5_500, 0);
    assert_eq!(drain(&mut executor), ["pending stop", "run stop"]);
}

#[test]
fn a_delayed_monitor_blocks_no_operation() {
    let mut executor = Executor::new();
    executor.execute(0, 0, Operation { start_delay_ms: 500, ..op("monitor", 100) });
    assert_eq!(executor.poll_timeout(), Some(500));
    executor.execute(1, 0, op("notify", 0));
    assert_eq!(drain(&mut executor), ["pending monitor", "run notify"]);
    executor.finished(2, 0, 2, done(0));
    executor.handle_timeout(500, 0);
    assert_eq!(drain(&mut executor), ["report notify 0 false", "run monitor"]);
}

proptest::proptest! {
    /// Every call gets a result, in any sequence of requests, results and timeouts.
    #[test]
    fn every_call_is_answered(steps in proptest::collection::vec((0..9u8, 0..200u64), 1..60)) {
        let mut executor = Executor::new();
        let (mut now, mut open, mut running) = (0, std::collections::BTreeSet::new(), Vec::new());
        for (step, wait) in steps.into_iter().chain(std::iter::repeat_n([(9, 5_000), (7, 0)], 250).flatten()) {
            now += wait;
            let asked = match step {
                0 => Some(executor.execute(now, 0, op("start", 0))),
                1 => Some(executor.execute(now, 0, op("stop", 0))),
                2 => Some(executor.execute(now, 0, op("monitor", 0))),
                3 => Some(executor.execute(now, 0, op("monitor", 100))),
                4 => Some(executor.execute(now, 0, Operation { start_delay_ms: 90, ..op("monitor", 70) })),
                5 => {
                    executor.forget(0, "r");
                    None
                }
                6 => {
                    executor.cancel(0, "r", &Task::Monitor, 100);
                    None
                }
                7 if !running.is_empty() => {
                    executor.finished(now, 0, running.remove(0), done(0));
                    None
                }
                _ => {
                    executor.handle_timeout(now, 0);
                    None
                }
            };
            open.extend(asked);
            while let Some(output) = executor.poll_output() {
                match output {
                    Output::Run { call_id, .. } => running.push(call_id),
                    Output::Report(report) if report.finish.is_some() => {
                        open.remove(&report.call_id);
                    }
                    _ => {}
                }
            }
        }
        proptest::prop_assert!(open.is_empty(), "{open:?}");
    }
}

#[test]
fn a_change_that_is_requested_again_while_in_flight_runs_once() {
    let with = |name: &str, value: &str| Operation {
        parameters: vec![(name.into(), value.into())],
        ..op("start", 0)
    };
    let mut executor = Executor::new();
    executor.execute(0, 0, with("CRM_meta_notify_start_uname", "n1"));
    executor.execute(1, 0, with("CRM_meta_notify_start_uname", "n1 n2"));
    executor.execute(2, 0, with("port", "80"));
    assert_eq!(drain(&mut executor), ["pending start", "run start"]);
    executor.finished(5, 0, 1, done(1));
    let expected = ["report start 1 false", "report start 1 false", "pending start", "run start"];
    assert_eq!(drain(&mut executor), expected, "only a start with other parameters runs");
}

#[test]
fn a_systemd_unit_is_checked_again_soon_after_its_first_monitor() {
    let mut executor = Executor::new();
    let agent = Agent { class: "systemd".into(), provider: None, kind: "web".into() };
    let call = executor.execute(0, 0, Operation { agent, ..op("monitor", 60_000) });
    executor.finished(0, 0, call, done(0));
    assert_eq!(executor.poll_timeout(), Some(2_000));

    executor.handle_timeout(2_000, 2);
    executor.finished(2_000, 2, call, done(0));
    assert_eq!(executor.poll_timeout(), Some(62_000));
}
