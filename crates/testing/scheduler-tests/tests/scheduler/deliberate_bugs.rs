//! Each demand of the oracle can fail. The bugs are put around the scheduler, so these tests apply to any implementation.

use scheduler_tests::oracle::{Case, Demand, Reference, Tally, Verdict, judge};
use scheduler_tests::random::Events;
use scheduler_tests::simulator::{Builtin, Output, Simulator};
use xml::{Document, XPath};

#[derive(Debug, Clone, Copy)]
enum Bug<'a> {
    /// Does not see the elements of the input that match an XPath.
    Overlooks(&'a str),
    /// Replaces a text in the input.
    Misreads(&'a str, &'a str),
    /// Removes the elements of the graph that match an XPath.
    Omits(&'a str),
    /// Replaces a text in the report and the graph.
    Writes(&'a str, &'a str),
    /// Removes the lines of the report that contain one of these texts.
    Hides(&'a [&'a str]),
    /// Makes the action with the second key wait for that with the first.
    Orders(&'a str, &'a str),
}

fn select(document: &Document, path: &str) -> Vec<xml::NodeId> {
    XPath::parse(path).and_then(|path| path.select(document)).expect("a valid path")
}

fn without(document: &Document, path: &str) -> Document {
    let mut copy = document.clone();
    for element in select(document, path) {
        copy.remove(element);
    }
    copy
}

fn replaced(document: &Document, old: &str, new: &str) -> Document {
    Document::parse(&document.to_text().replace(old, new)).expect("well-formed")
}

impl Simulator for Bug<'_> {
    fn run(&self, cib: &Document, events: &Events) -> Result<Output, String> {
        let input = match *self {
            Bug::Overlooks(path) => without(cib, path),
            Bug::Misreads(old, new) => replaced(cib, old, new),
            _ => cib.clone(),
        };
        let mut output = Builtin.run(&input, events)?;
        let configuration = |cib| select(cib, "/cib/configuration")[0];
        let changed = configuration(&output.next);
        let original = configuration(cib);
        output.next.overwrite(changed, cib, original);

        let graph = &mut output.graph;
        match *self {
            Bug::Omits(path) => *graph = without(graph, path),
            Bug::Writes(old, new) => {
                *graph = replaced(graph, old, new);
                output.report = output.report.replace(old, new);
            }
            Bug::Hides(texts) => {
                let lines = output.report.split_inclusive('\n');
                output.report = lines.filter(|line| !texts.iter().any(|text| line.contains(text))).collect();
            }
            Bug::Orders(first, then) => {
                let firsts = select(graph, &format!("//action_set/*[@operation_key='{first}']"));
                let lists =
                    select(graph, &format!("//synapse[action_set/*[@operation_key='{then}']]/inputs"));
                for (first, inputs) in firsts.into_iter().zip(lists) {
                    let trigger = graph.append(inputs, "trigger");
                    graph.duplicate(trigger, first);
                }
            }
            _ => {}
        }
        Ok(output)
    }
}

const BAN: &str = "<rsc_location id='x' rsc='a' node='n1' score='-INFINITY'/>";
const PREFERENCE: &str = "<rsc_location id='x' rsc='a' node='n2' score='500'/>";
const TICKET: &str = "<rsc_ticket id='x' rsc='a' ticket='t'/>";
const OVERLOOKS_X: Bug<'_> = Bug::Overlooks("//*[@id='x']");

/// `a` prefers `n1` and `b` prefers `n2`. The clone `db` is promoted on `n1`. Nothing runs yet.
fn new_cluster() -> Document {
    Document::parse(include_str!("two-nodes.xml")).expect("well-formed")
}

fn running() -> Document {
    Builtin.run(&new_cluster(), &Events::default()).expect("an answer").next
}

fn with(cib: &Document, constraints: &str) -> Document {
    replaced(cib, "</constraints>", &format!("{constraints}</constraints>"))
}

fn with_lost_node() -> Document {
    let mut events = Events::default();
    events.injections.node_fail.push("n1".to_string());
    Document::clone(&Builtin.run(&running(), &events).expect("an answer").input)
}

fn verdict(cib: &Document, candidate: &dyn Simulator) -> Verdict {
    let case = Case { name: String::new(), cib: cib.clone(), date: None };
    judge(&case, candidate, &Reference::Simulator(&Builtin)).expect("the reference answers")
}

#[track_caller]
fn assert_found(cib: &Document, bug: Bug<'_>, demand: Demand, text: &str) {
    assert_eq!(verdict(cib, &Builtin).violations, [].into(), "without the bug");

    let found = verdict(cib, &bug).violations;
    assert!(found.iter().any(|(kind, line)| *kind == demand && line.contains(text)), "{bug:?}: {found:#?}");
}

#[test]
fn rest_fails_in_both_directions() {
    for side in ["candidate", "reference"] {
        assert_found(&with(&new_cluster(), PREFERENCE), OVERLOOKS_X, Demand::Rest, side);
    }
}

#[test]
fn wrong_facts_are_found() {
    for (bug, text) in [
        (Bug::Writes("UNCLEAN", "pending"), "UNCLEAN"),
        (Bug::Writes("first-value", "other"), "fake=other"),
        (Bug::Writes("notify_promote_uname=\"n2", "notify_promote_uname=\"n1"), "promote_uname"),
        (Bug::Writes("recheck-by=\"", "recheck-by=\"1"), "recheck"),
        (Bug::Omits("//synapse[action_set/crm_event]"), "fence on n1"),
        (Bug::Overlooks("//op"), "monitor a"),
    ] {
        assert_found(&with_lost_node(), bug, Demand::Facts, text);
    }

    let changed = replaced(&running(), "first-value", "new-value");
    assert_found(&changed, Bug::Misreads("new-value", "first-value"), Demand::Facts, "changed definition");
}

#[test]
fn lost_and_harmful_orderings_are_found() {
    for (bug, text) in [
        (Bug::Omits("//trigger[*[@operation='monitor']]"), "does not wait"),
        (Bug::Orders("a_start_0", "a_monitor_0"), "for ever"),
        (Bug::Orders("b_start_0", "a_start_0"), "unrelated"),
    ] {
        assert_found(&new_cluster(), bug, Demand::Ordering, text);
    }
}

#[test]
fn worse_outcomes_are_found() {
    for (cib, bug, text) in [
        (new_cluster(), Bug::Overlooks("//primitive[@id='b']"), "0 active"),
        (new_cluster(), Bug::Overlooks("//nvpair[@name='master-db']"), "0 promoted"),
        (running(), Bug::Misreads("first-value", "other"), "healthy a"),
        (running(), Bug::Overlooks("//lrm"), "never rests"),
    ] {
        assert_found(&cib, bug, Demand::Outcome, text);
    }
}

#[test]
fn broken_constraints_are_found() {
    let order = "<rsc_order id='x' first='a' then='b'/>";
    for (constraint, text) in [
        (BAN, "the ban x"),
        ("<rsc_colocation id='x' rsc='b' with-rsc='a' score='INFINITY'/>", "colocation x"),
        (
            "<rsc_colocation id='x' rsc='a' with-rsc='c' with-rsc-role='Promoted' score='-INFINITY'/>",
            "colocation x",
        ),
        (order, "against x"),
        (&format!("{order}<rsc_ticket id='y' rsc='a' ticket='t'/>"), "prerequisite"),
    ] {
        assert_found(&with(&new_cluster(), constraint), OVERLOOKS_X, Demand::Validity, text);
    }
}

#[test]
fn broken_limits_are_found() {
    for (lax, strict, text) in [
        ("clone-max\" value=\"2", "clone-max\" value=\"1", "limit of instances"),
        ("promoted-max\" value=\"2", "promoted-max\" value=\"1", "limit of promoted"),
        ("value=\"default", "value=\"utilization", "capacity"),
    ] {
        assert_found(
            &replaced(&new_cluster(), lax, strict),
            Bug::Misreads(strict, lax),
            if text == "capacity" { Demand::Validity } else { Demand::Copies },
            text,
        );
    }
}

#[test]
fn unsafe_starts_and_promotions_are_found() {
    let moved = with(&running(), &format!("{BAN}<rsc_location id='y' rsc='c' node='n1' score='-INFINITY'/>"));
    for cib in [moved, with_lost_node()] {
        for text in ["'start a on n2' can run", "'promote db on n2' can run"] {
            assert_found(&cib, Bug::Omits("//trigger"), Demand::Copies, text);
        }
    }
}

#[test]
fn only_a_resource_that_does_not_require_fencing_may_start_before_its_online_node_is_fenced() {
    let mut events = Events::default();
    events.injections.op_inject.push("b_stop_0@n1=1".to_string());
    let failed_stop = Document::clone(&Builtin.run(&running(), &events).expect("an answer").input);
    let text = "'start a on n2' can run";
    assert_found(&failed_stop, Bug::Omits("//trigger"), Demand::Copies, text);

    let requires_quorum = |cib| with_meta_attribute(cib, "a", "requires", "quorum");
    assert_eq!(verdict(&requires_quorum(failed_stop), &Builtin).violations, [].into());
    assert_found(&requires_quorum(with(&running(), BAN)), Bug::Omits("//trigger"), Demand::Copies, text);
}

#[test]
fn a_wrong_node_and_a_wrong_score_are_found() {
    for text in ["highest score", "is not 500"] {
        assert_found(&with(&new_cluster(), PREFERENCE), OVERLOOKS_X, Demand::Node, text);
    }
    assert_found(&new_cluster(), Bug::Overlooks("//*[@id='n1-db']"), Demand::Node, "db is on");
}

#[test]
fn a_dependence_on_the_order_of_the_input_is_found() {
    let cib = with(&without(&running(), "//rsc_location[@rsc='b']"), BAN);
    for path in ["//constraints/*[1]", "//node_state[1]/lrm"] {
        assert_found(&cib, Bug::Overlooks(path), Demand::Invariance, " a ");
    }
}

#[test]
fn changed_formats_are_found() {
    for word in ["Start ", "allocation", "promotion", "Remaining"] {
        assert_found(&new_cluster(), Bug::Writes(word, "Other "), Demand::Format, word);
    }
}

#[test]
fn instance_numbers_pseudo_actions_and_reasons_are_free() {
    for (old, new) in
        [("db:0", "db:7"), ("db:1", "db:8"), ("c_promoted_0", "done"), ("node availability", "a reason")]
    {
        assert_eq!(verdict(&with_lost_node(), &Bug::Writes(old, new)).violations, [].into());
    }
}

#[test]
fn a_run_passes_only_with_exactly_the_listed_failures() {
    let failure = || Ok(Verdict { violations: [(Demand::Rest, String::new())].into(), ..Verdict::default() });
    let passes = |list, result| {
        let mut tally = Tally::new(list, false);
        tally.add("case", &result);
        tally.finish(false).is_ok()
    };

    assert!(passes("case rest=1", failure()));
    assert!(!passes("case rest=2", failure()));
    assert!(!passes("case facts=1", failure()));
    assert!(!passes("", failure()));
    assert!(!passes("case rest=1", Ok(Verdict::default())));
    assert!(!passes("", Err("the reference has crashed".to_string())));
    assert!(Tally::default().finish(false).is_err());
}

const ASSUMES_QUORUM: Bug<'_> = Bug::Misreads("have-quorum=\"0", "have-quorum=\"1");

fn without_quorum(cib: &Document) -> Document {
    replaced(cib, "have-quorum=\"1", "have-quorum=\"0")
}

#[test]
fn a_start_without_quorum_or_ticket_is_found() {
    assert_found(&with(&new_cluster(), TICKET), OVERLOOKS_X, Demand::Authority, "runs without the ticket");
    assert_found(&without_quorum(&new_cluster()), ASSUMES_QUORUM, Demand::Authority, "runs without quorum");
}

#[test]
fn an_unmanaged_dependent_excuses_no_lack_of_quorum_or_ticket() {
    let cib = unmanaged(with(&running(), "<rsc_order id='o' first='a' then='b'/>"), "b");
    assert_found(&with(&cib, TICKET), OVERLOOKS_X, Demand::Authority, "a rests on n1 without the ticket");
    assert_found(&without_quorum(&cib), ASSUMES_QUORUM, Demand::Authority, "a rests on n1 without quorum");
}

#[test]
fn quorum_fencing_and_copies_cannot_be_listed() {
    for (list, demand) in [
        ("case authority=1", Demand::Authority),
        ("case fencing=1", Demand::Fencing),
        ("case copies=1", Demand::Copies),
    ] {
        let mut tally = Tally::new(list, false);
        tally
            .add("case", &Ok(Verdict { violations: [(demand, String::new())].into(), ..Verdict::default() }));
        assert!(tally.finish(false).is_err(), "{list}");
    }
}

#[test]
fn a_missing_and_a_needless_fencing_are_found() {
    assert_found(
        &with_lost_node(),
        Bug::Omits("//synapse[action_set/crm_event]"),
        Demand::Fencing,
        "- fence on n1",
    );
    assert_found(&running(), Bug::Misreads("in_ccm=\"true", "in_ccm=\"false"), Demand::Fencing, "+ fence");
}

fn with_meta_attribute(mut cib: Document, id: &str, name: &str, value: &str) -> Document {
    let meta = cib.append_with(
        select(&cib, &format!("//resources/*[@id='{id}']"))[0],
        "meta_attributes",
        &[("id", "m")],
    );
    cib.append_with(meta, "nvpair", &[("id", "p"), ("name", name), ("value", value)]);
    cib
}

fn unmanaged(cib: Document, id: &str) -> Document {
    with_meta_attribute(cib, id, "is-managed", "false")
}

/// The violations of a demand if the reference has a bug, one on each line.
fn against(reference: Bug<'_>, cib: &Document, candidate: &dyn Simulator, demand: Demand) -> String {
    let case = Case { name: String::new(), cib: cib.clone(), date: None };
    let verdict = judge(&case, candidate, &Reference::Simulator(&reference)).expect("the reference answers");
    verdict.violations.into_iter().filter(|(kind, _)| *kind == demand).map(|(_, line)| line + "\n").collect()
}

#[test]
fn a_restless_reference_excuses_only_the_actions_that_it_repeats() {
    let reference = Bug::Overlooks("//lrm_resource[@id='b']");
    let cib = with(&running(), PREFERENCE);
    assert_eq!(against(reference, &cib, &Builtin, Demand::Rest), "");
    assert!(against(reference, &cib, &OVERLOOKS_X, Demand::Rest).contains("stop a"));
}

#[test]
fn a_stall_excuses_only_the_stalled_actions_and_none_beside_an_unmanaged_resource() {
    let reference = Bug::Orders("a_stop_0", "a_stop_0");
    let stops_b = Bug::Misreads("node=\"n2\" score=\"100", "node=\"n2\" score=\"-INFINITY");
    // The simulation executes the original graph, so the stall has to be in the first transition.
    let cib = with(&running(), TICKET);
    for demand in [Demand::Rest, Demand::Outcome] {
        assert_eq!(against(reference, &cib, &Builtin, demand), "");
        assert!(against(reference, &cib, &stops_b, demand).contains(" b on"));
        assert!(against(reference, &unmanaged(cib.clone(), "b"), &Builtin, demand).contains(" a on"));
    }
}

#[test]
fn only_the_announcement_of_an_operation_that_does_not_happen_may_be_omitted() {
    let cib = with(&running(), "<rsc_location id='x' rsc='c' node='n2' score='-INFINITY'/>");
    let reference = Bug::Omits("//synapse[action_set/rsc_op[@operation='stop']]");
    assert_eq!(against(reference, &cib, &Bug::Omits("//synapse"), Demand::Facts), "");

    for cib in [cib, with_lost_node()] {
        let bug = Bug::Writes("notify_type=\"pre", "notify_type=\"other");
        assert_found(&cib, bug, Demand::Facts, "- notify db pre stop");
    }
}

#[test]
fn only_a_stop_that_cannot_happen_may_be_missing_from_the_variables() {
    let isolated = without_quorum(&with_lost_node());
    let reference = Bug::Writes("notify_stop_uname=\"n2", "notify_stop_uname=\"n2 n1");
    assert_eq!(against(reference, &isolated, &Builtin, Demand::Facts), "");

    for (cib, listed) in [(isolated, "notify_stop_uname=\"n2"), (with_lost_node(), "notify_stop_uname=\"n1")]
    {
        assert_found(&cib, Bug::Writes(listed, "notify_stop_uname=\" "), Demand::Facts, "stop_uname");
    }
}

#[test]
fn only_the_reference_may_omit_a_collective_and_only_an_unmanaged_one() {
    let hides_clone = Bug::Hides(&["Clone Set", "      * "]);
    let cib = unmanaged(running(), "c");
    assert_eq!(against(hides_clone, &cib, &Builtin, Demand::Facts), "");

    assert!(against(hides_clone, &running(), &Builtin, Demand::Facts).contains("Clone Set"));
    assert_found(&cib, hides_clone, Demand::Facts, "Clone Set");
    assert_found(&cib, Bug::Writes("Unpromoted", "Promoted"), Demand::Facts, "Unpromoted");
}
