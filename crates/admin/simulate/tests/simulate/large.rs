//! Configurations that would take minutes, or never finish, if the scheduler repeated a traversal.

use simulate::sim::{self, Request};
use std::fmt::Write;
use xml::Document;

const NODES: usize = 4;

/// A cluster with primitives `r0` … and constraints, nothing started.
fn cib(primitives: usize, constraints: &str) -> Document {
    with_resources(&(0..primitives).map(|rsc| primitive(&format!("r{rsc}"))).collect::<String>(), constraints)
}

fn primitive(id: &str) -> String {
    format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'/>")
}

fn with_resources(resources: &str, constraints: &str) -> Document {
    let mut text = String::from(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1' epoch='1' \
         num_updates='0' admin_epoch='0'><configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='of' name='stonith-enabled' value='false'/></cluster_property_set></crm_config><nodes>",
    );
    for node in 1..=NODES {
        let _ = write!(text, "<node id='{node}' uname='node{node}'/>");
    }
    let _ = write!(
        text,
        "</nodes><resources>{resources}</resources><constraints>{constraints}</constraints></configuration><status>"
    );
    for node in 1..=NODES {
        let _ = write!(
            text,
            "<node_state id='{node}' uname='node{node}' in_ccm='true' crmd='online' join='member' \
             expected='member'/>"
        );
    }
    text.push_str("</status></cib>");
    Document::parse(&text).expect("well-formed")
}

fn constraint(kind: &str, first: usize, then: usize) -> String {
    match kind {
        "order" => format!("<rsc_order id='o{first}-{then}' first='r{first}' then='r{then}'/>"),
        _ => format!(
            "<rsc_colocation id='c{first}-{then}' rsc='r{then}' with-rsc='r{first}' score='INFINITY'/>"
        ),
    }
}

/// The number of scheduled starts.
fn decide(doc: &Document) -> usize {
    let request = Request { process: true, quiet: true, now_s: 17_810_000_000, ..Request::default() };
    let run = sim::run(doc, &request).expect("a CIB");
    let schedule = run.decided.expect("a decision");
    schedule.agent_calls().filter(|call| call.task == base::Task::Start).count()
}

#[test]
fn chains_are_walked_once() {
    const LENGTH: usize = 10_000;
    for kinds in [&["order"][..], &["colocation"], &["order", "colocation"]] {
        let pairs = (1..LENGTH).flat_map(|then| kinds.iter().map(move |k| constraint(k, then - 1, then)));
        assert_eq!(decide(&cib(LENGTH, &pairs.collect::<String>())), LENGTH, "{kinds:?}");
    }
}

#[test]
fn a_loop_of_orderings_starts_nothing_twice_and_ends() {
    const LENGTH: usize = 2_000;
    let pairs = (0..LENGTH).map(|first| constraint("order", first, (first + 1) % LENGTH));
    let starts = decide(&cib(LENGTH, &pairs.collect::<String>()));
    assert_eq!(starts, LENGTH);
}

#[test]
fn colocations_between_all_pairs_count_once() {
    for (all, kinds) in [(16, &["colocation", "order"][..]), (60, &["colocation"])] {
        let pairs = (0..all).flat_map(|a| (0..all).filter(move |b| *b != a).map(move |b| (a, b)));
        let constraints: String =
            pairs.flat_map(|(a, b)| kinds.iter().map(move |k| constraint(k, a, b))).collect();
        assert_eq!(decide(&cib(all, &constraints)), all);
    }
}

/// Each instance is ordered with its clone, whose state follows from all instances.
#[test]
fn a_large_cloned_group_starts() {
    const INSTANCES: usize = 100;
    const MEMBERS: usize = 10;
    let members: String = (0..MEMBERS).map(|at| primitive(&format!("m{at}"))).collect();
    let clone = format!(
        "<clone id='c'><meta_attributes id='m'><nvpair id='a' name='clone-max' value='{INSTANCES}'/>\
         <nvpair id='b' name='clone-node-max' value='{INSTANCES}'/></meta_attributes>\
         <group id='g'>{members}</group></clone>"
    );
    assert_eq!(decide(&with_resources(&clone, "")), INSTANCES * MEMBERS);
}
