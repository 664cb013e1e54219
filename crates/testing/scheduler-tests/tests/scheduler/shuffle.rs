//! The order of the implied orderings and of the edges affects nothing, not even the reasons that are recorded.

use scheduler::actions::{self, Inputs};
use scheduler::{ClusterState, Schedule, Settings, graph, order};
use scheduler_tests::random::{Dice, Start, inputs, own_history};
use xml::Document;

fn assert_order_is_irrelevant(name: &str, cib: Document, dice: &mut Dice) {
    let plain = Schedule::of(ClusterState::read(cib, &Settings::default()));
    let inputs = Inputs { state: &plain.state, constraints: &plain.constraints, placement: &plain.placement };
    let expected: Vec<_> = plain.graph.synapses().map(|synapse| (synapse.action, synapse.inputs)).collect();
    for _ in 0..2 {
        let shuffled = order::resolve_shuffled(inputs, actions::plan(inputs), || dice.roll(usize::MAX));
        assert_eq!(shuffled.actions().ids().len(), plain.actions().ids().len(), "{name}");
        for id in plain.actions().ids() {
            assert_eq!(shuffled.actions()[id], plain.actions()[id], "{name}: {}", plain.label(id));
        }

        let graph = graph::build(inputs, &shuffled);
        let found: Vec<_> = graph.synapses().map(|synapse| (synapse.action, synapse.inputs)).collect();
        assert_eq!(found, expected, "{name}");
    }
}

#[test]
fn shuffling_changes_nothing_in_random_clusters() {
    for seed in 1..=200 {
        let mut dice = Dice::new(seed);
        own_history(seed, Start::random(seed).expect("well-formed"), 2, |step, cib, _, _| {
            assert_order_is_irrelevant(&format!("{seed}-{step}"), cib.clone(), &mut dice);
        });
    }
}

#[test]
fn shuffling_changes_nothing_in_the_regression_suite() {
    let Some(suite) = test_support::upstream_data(test_support::SCHEDULER_SUITE) else { return };
    let mut dice = Dice::new(1);
    for (name, mut cib) in inputs(&suite.join("xml")).expect("the suite is readable") {
        cib::upgrade::for_decision(&mut cib).expect("the suite's inputs can be upgraded");
        assert_order_is_irrelevant(&name, cib, &mut dice);
    }
}
