//! Tests of when an open alert is sent again, and of what it then says.

use wording::Account;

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
    let alert =
        format!("{} {:?}", Account(incident).subject("WARNING shop", None, 0), Account(incident).brief(0));
    assert!(alert.contains("failed on n3") && !alert.contains("n2"), "{alert}");

    assert_eq!(fail_checks(&mut dc, &[], 20), [Info]);
    assert!(Account(&dc.sent[3].row.incident).brief(0).cause.english.contains("failed on n2"));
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
    assert_eq!(Account(&dc.sent[1].row.incident).brief(0).next.unwrap(), "repair");
}

#[test]
fn the_table_tells_while_the_rate_limit_holds_a_message_back() {
    let mut dc = Dc::new(Options { rate_limit: Some(1), ..Options::default() });
    let is_limited = |dc: &Dc| dc.incidents.table().current(0).rate_limited.contains("t");
    assert_eq!(fail_checks(&mut dc, &["n2"], 20), [Warning]);
    assert!(!is_limited(&dc));

    assert_eq!(fail_checks(&mut dc, &[], 20), [Info]);
    assert_eq!(fail_checks(&mut dc, &["n2"], 20), []);
    assert!(is_limited(&dc));

    assert_eq!(dc.wait(7_200), [Warning]);
    assert!(!is_limited(&dc));
}

#[test]
fn every_message_has_the_faults_of_all_open_incidents() {
    let titles = |dc: &Dc| {
        let problems = dc.sent.last().unwrap().status.blocks.iter().flat_map(|it| &it.undiagnosed);
        Vec::from_iter(problems.map(|it| wording::problem::summary(it).english))
    };
    let alone = |constraints: &str, history| cib(&primitive("a", ""), constraints, [history, "offline"]);

    let mut dc = Dc::new(Options::default());
    dc.note(loss());
    assert_eq!(dc.run(&alone("", "a:start:0"), 20), [Warning]);
    assert_eq!(dc.run(&alone(&ban("n1"), ""), 20), [Critical]);
    assert_eq!(titles(&dc), ["a is unavailable", "node n2 is offline"]);

    assert_eq!(dc.run(&alone("", "a:start:0"), 20), [Info], "the end of the outage tells what remains");
    assert_eq!(titles(&dc), ["node n2 is offline"]);
}

#[test]
fn a_further_outage_is_sent_although_other_faults_keep_changing() {
    let problem = |id: &str, level, node: &str| Problem {
        resource: Some(id.into()),
        ..Problem::new(level, Reason::CheckFailed { since_ms: Some(0) }).on(node)
    };
    let group = format!("<group id='g'>{}{}</group>", primitive("a", ""), primitive("b", ""));
    let mut health = health(&cib(&group, "", ["a:start:0 b:start:0", ""]), &[]);

    let mut dc = Dc::new(Options::default());
    health.problems = vec![problem("a", Level::Down, "n1")];
    dc.incidents.handle_health(dc.now, Some(health.clone()));
    assert_eq!(dc.wait(20), [Critical]);

    let mut sent = Vec::new();
    for second in 0..8 {
        health.problems.truncate(1);
        health.problems.push(problem("b", Level::Down, "n1"));
        health.problems.push(problem("a", Level::Degraded, &format!("n{second}")));
        dc.incidents.handle_health(dc.now, Some(health.clone()));
        sent.extend(dc.wait(1));
    }
    assert_eq!(sent, [Critical]);
}
