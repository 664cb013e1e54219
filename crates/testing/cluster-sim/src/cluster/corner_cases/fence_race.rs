//! A two-node fence race has one survivor, whichever node's Pacemaker was down at the time of the split.

use crate::play_scenario;

/// The device refuses for a while, so both nodes keep retrying. The worst time for it to recover is just after both have
/// sent a request.
#[test]
fn a_pacemaker_that_missed_the_split_does_not_fence_simultaneously() {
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
