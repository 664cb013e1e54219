//! Tests of when an open alert is sent again, and of what it then says.

use super::*;
use crate::{Level, Problem, Reason};

/// Lets the check of the service fail on these nodes. Returns the severities of the messages in that time.
fn fail_checks(dc: &mut Dc, nodes: &[&str], seconds: u32) -> Vec<Severity> {
    let mut health = health(&pair(HEALTHY), &[]);
    for node in nodes {
        health.problems.push(Problem {
            resource: Some("a".into()),
            detail: Some(format!("refused at {}", dc.now.monotonic_ms)),
            remedy: Some(format!("repair {node}")),
            ..Problem::new(Level::Degraded, Reason::CheckFailed { since_ms: Some(0) }).on(node)
        });
    }
    dc.incidents.handle_health(dc.now, Some(health));
    dc.wait(seconds)
}

#[test]
fn an_alert_follows_its_remedies_and_forgets_a_repaired_fault() {
    let mut dc = Dc::new(Options::default());
    assert_eq!(fail_checks(&mut dc, &["n2"], 20), [Warning]);
    assert_eq!(fail_checks(&mut dc, &["n2"], 20), [], "only the words of the check have changed");
    assert_eq!(fail_checks(&mut dc, &["n2", "n3"], 20), [Warning]);

    dc.hand_over();
    assert_eq!(fail_checks(&mut dc, &["n3"], 20), [Warning]);
    let incident = &dc.sent[2].row.incident;
    let alert = format!("{} {:?}", incident.subject("WARNING shop", 0), incident.brief(0));
    assert!(alert.contains("failed on n3") && !alert.contains("n2"), "{alert}");

    assert_eq!(fail_checks(&mut dc, &[], 20), [Info]);
    assert!(dc.sent[3].row.incident.brief(0).cause.english.contains("failed on n2"));
}

#[test]
fn a_remedy_that_has_not_settled_is_not_sent() {
    let mut dc = Dc::new(Options::default());
    fail_checks(&mut dc, &["n2"], 20);
    for node in ["n3", "n4", "n3", "n4", "n2"] {
        assert_eq!(fail_checks(&mut dc, &[node], 3), []);
    }
    assert_eq!(dc.wait(20), []);
}

#[test]
fn a_page_that_says_to_wait_is_followed_by_one_with_the_repair() {
    let mut dc = Dc::new(Options { is_critical_only: true, ..Options::default() });
    dc.note(operation("a", "monitor", "n1", Some("dead")));

    let starting = pair(["", ""]);
    let story =
        [(&starting, "wait", &[Critical][..]), (&down(), "repair", &[Critical]), (&starting, "wait", &[])];
    for (cib, remedy, expected) in story {
        let mut health = health(cib, &dc.log);
        health.problems[0].remedy = Some(remedy.into());
        dc.incidents.handle_health(dc.now, Some(health));
        assert_eq!(dc.wait(20), expected, "{remedy}");
    }
    assert_eq!(dc.sent[1].row.incident.brief(0).next.unwrap(), "repair");
}

#[test]
fn the_table_tells_while_the_rate_limit_holds_a_message_back() {
    let mut dc = Dc::new(Options { rate_limit: Some(1), ..Options::default() });
    let is_limited = |dc: &Dc| dc.incidents.table().current(0).rate_limited.contains("t");
    assert_eq!(fail_checks(&mut dc, &["n2"], 20), [Warning]);
    assert!(!is_limited(&dc));

    assert_eq!(fail_checks(&mut dc, &[], 20), []);
    assert!(is_limited(&dc));

    assert_eq!(dc.wait(3_600), [Info]);
    assert!(!is_limited(&dc));
}

#[test]
fn an_alert_does_not_repeat_a_part_of_an_earlier_cause() {
    let mut incident = Incident::new("i".into(), 0, Trigger::Unknown);
    for text in ["start failed: full; no score on n10", "start failed: full", "no score on n1"] {
        incident
            .problems
            .push(Problem { explanation: Some(text.into()), ..Problem::new(Level::Down, Reason::NoPrimary) });
    }
    let causes = Vec::from_iter(incident.present_causes().into_iter().map(|it| it.english));
    assert_eq!(causes, ["start failed: full; no score on n10", "no score on n1"]);
}

#[test]
fn a_start_that_fails_for_another_reason_is_sent_again() {
    let clone = format!("<clone id='c'>{}</clone>", primitive("a", ""));
    let mut dc = Dc::new(Options::default());
    for (reason, expected) in [("no space", &[Warning][..]), ("no space", &[]), ("no login", &[Warning])] {
        dc.note(operation("a", "start", "n2", Some(reason)));
        let mut health =
            health(&cib(&clone, "", ["a:start:0", "a:start:1"]).replace("no space", reason), &dc.log);
        health.problems[0].remedy = Some("repair".into());
        dc.incidents.handle_health(dc.now, Some(health));

        assert_eq!(dc.wait(20), expected, "{reason}");
        assert!(dc.sent.last().unwrap().row.incident.brief(0).cause.english.contains(reason));
    }
}
