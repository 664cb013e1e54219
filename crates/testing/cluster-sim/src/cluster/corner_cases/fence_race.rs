//! Two nodes with fencing that lose each other: one survives, whoever's manager was away at that moment.

use crate::play_scenario;

/// The device refuses for a while, so both nodes order again and again. Of all the times at which it may work again, the worst
/// is the one at which both have just ordered.
#[test]
fn a_manager_that_was_away_at_the_loss_does_not_shoot_with_the_other_one() {
    for (seed, refuses_s) in (0..).zip(21..45) {
        let text = format!(
            "nodes 2\nfencing 3s\nresource vip Dummy\nprefer vip n1\nat rest\n\
             kill manager n1\nafter 200ms\ndevice dead\ncut n1\nafter 2500ms\nstart manager n1\n\
             after {refuses_s}s\ndevice works\nafter 60s\nexpect fenced n1 n2\n"
        );
        let played = play_scenario(&text, seed).unwrap_or_else(|problem| panic!("{refuses_s} s: {problem}"));
        let end = played.text.lines().last().unwrap_or_default();
        assert!(end == "expect fenced n1" || end == "expect fenced n2", "{end}\n{}", played.story);
    }
}
