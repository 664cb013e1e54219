//! Tests of when a pager rings, and of the downtime that it is told.

use super::*;

fn pager() -> Dc {
    Dc::new(Options { is_critical_only: true, ..Options::default() })
}

/// A monitor with an interval of 20 s fails, and the service is restarted at once.
fn crash(dc: &mut Dc) {
    let mut failure = operation("a", "monitor", "n1", Some("dead"));
    if let Event::Operation { interval_ms, .. } = &mut failure.event {
        *interval_ms = Some(20_000);
    }
    dc.note(failure);
    dc.note(operation("a", "start", "n1", None));
}

/// Lets the service run with a failure in its history, and assesses it with the keeper's facts.
fn run_recovered(dc: &mut Dc, seconds: u32) -> Vec<Severity> {
    let failure = "<lrm_rsc_op id='a_last_failure_0' operation_key='a_monitor_20000' operation='monitor' interval='20000' \
        call-id='1' op-status='0' rc-code='7' transition-key='1:1:0:x'/></lrm_resource>";
    let cib = pair(HEALTHY).replace("call-id='1'", "call-id='3'").replace("</lrm_resource>", failure);
    let schedule = scheduler::schedule(xml::Document::parse(&cib).unwrap(), &Default::default()).unwrap();

    let mut sent = Vec::new();
    for _ in 0..seconds {
        let health = Health::of(&schedule, dc.incidents.facts());
        dc.incidents.handle_health(dc.now, Some(health));
        sent.extend(dc.wait(1));
    }
    sent
}

#[test]
fn a_crash_loop_is_an_outage_until_the_service_stays_up() {
    for (uptime_s, expected) in [(20, &[Critical, Info][..]), (60, &[])] {
        let mut dc = pager();
        let mut sent = Vec::new();
        for _ in 0..6 {
            crash(&mut dc);
            sent.extend(run_recovered(&mut dc, uptime_s));
        }
        assert!(!sent.contains(&Info));

        sent.extend(run_recovered(&mut dc, 30));
        assert_eq!(sent, expected);
    }
}

#[test]
fn the_downtime_reaches_back_to_the_last_passed_monitor_or_to_the_start() {
    let mut dc = Dc::new(Options::default());
    for expected in ["a was down for up to 20 s", "a was down for up to 12 s"] {
        crash(&mut dc);
        assert_eq!(dc.run(&pair(HEALTHY), 12), [Info]);
        dc.assert_report_has(&[expected]);
    }
}

#[test]
fn a_slow_start_pages_only_outside_a_drain_and_its_return() {
    let starting = |nodes| pair(nodes).replace("call-id='1' op-status='0'", "call-id='-1' op-status='-1'");
    let drained = |cib: String| with_attribute(&cib, "standby", "on");
    let leaving = starting(["", "a:start:193"]);

    let mut dc = pager();
    assert_eq!(dc.run(&drained(leaving.clone()), 100), []);
    assert_eq!(dc.run(&drained(pair(["", "a:start:0"])), 100), []);
    assert_eq!(dc.run(&starting(["a:start:193", ""]), 100), []);
    assert_eq!(dc.run(&pair(HEALTHY), 100), []);
    assert_eq!(dc.run(&leaving, 40), [Critical]);

    let mut dc = pager();
    dc.run(&drained(leaving), 120);
    dc.note(operation("a", "start", "n2", Some("timed out")));
    assert_eq!(dc.run(&drained(pair(["", "a:start:1"])), 5), [Critical]);
}

#[test]
fn lesser_messages_do_not_use_up_the_rate_limit_of_a_critical_one() {
    let mut dc = Dc::new(Options { rate_limit: Some(1), ..Options::default() });
    dc.note(Entry::new(0, Event::Crashed { node: "n2".into() }));
    assert_eq!(dc.run(&pair(HEALTHY), 30).len(), 1);
    assert_eq!(dc.run(&down(), 30), [Critical]);

    dc.run(&pair(HEALTHY), 30);
    assert_eq!(dc.run(&down(), 30), [], "critical messages are limited too");

    dc.options.rate_limit = Some(3_600);
    dc.configure_target();
    assert!(dc.run(&down(), 30).contains(&Critical), "a higher limit applies at once");
}

#[test]
fn the_rate_limit_never_keeps_an_alert_open() {
    let mut dc = Dc::new(Options { rate_limit: Some(1), ..Options::default() });
    assert_eq!(dc.run(&down(), 10), [Critical]);
    assert_eq!(dc.run(&pair(HEALTHY), 10), [Info]);
}

#[test]
fn the_end_of_an_outage_says_if_the_service_was_only_disabled() {
    let mut dc = Dc::new(Options::default());
    dc.run(&down(), 10);
    assert_eq!(dc.run(&cib(&primitive("a", DISABLED), "", ["", ""]), 10), [Info]);
    assert!(dc.last_news().starts_with("a was stopped on purpose, not repaired"), "{}", dc.last_news());
}

#[test]
fn the_all_clear_of_a_pager_is_about_the_outage_and_not_the_warning_that_remains() {
    let mut dc = pager();
    for _ in 0..6 {
        crash(&mut dc);
        run_recovered(&mut dc, 20);
    }
    assert_eq!(run_recovered(&mut dc, 30), [Info]);

    let subject = wording::alert::subject(&dc.sent[1], "shop", dc.now.wall_ms);
    assert!(subject.starts_with("RESOLVED shop: a was down for"), "{subject}");
}
