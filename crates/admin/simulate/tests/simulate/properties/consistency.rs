//! Scores add up, only related resources are named, the state is not the plan, and the advice is safe.

use std::collections::{BTreeSet, HashMap};

use base::{Score, Task};
use scheduler::placement::ScoreReason;
use scheduler::{ClusterState, ResourceIdx};
use simulate::why::{
    Outlook, Progress, ReasonKind, Roots, displaced, explain_all, is_left_over, obstacle_now,
};
use status::Remedy;

use super::{Cases, Findings, GENERATED, decide, suite};

/// Connects the IDs that the XML mentions together, without the scheduler's reading of constraints.
#[derive(Default)]
struct Relations<'a>(HashMap<&'a str, &'a str>);

impl<'a> Relations<'a> {
    fn of(state: &'a ClusterState) -> Relations<'a> {
        let mut all = Relations::default();
        for resource in state.config.resources.iter() {
            all.join(&resource.id, resource.configured_id());
            for other in resource.parent.into_iter().chain(resource.launcher) {
                all.join(&resource.id, &state.resource(other).id);
            }
        }
        for element in state.config.cib.root_element().descendants() {
            if let (Some(id), "rsc_colocation" | "rsc_order" | "tag") = (element.attr("id"), element.name()) {
                for part in element.descendants().chain([element]) {
                    for name in ["id", "id-ref", "rsc", "with-rsc", "first", "then"] {
                        all.join(id, part.attr(name).unwrap_or(id));
                    }
                }
            } else if let (Some(id), Some(template)) = (element.attr("id"), element.attr("template")) {
                all.join(id, template);
            }
        }
        all.join_pings(&state.config.cib);
        all
    }

    /// A resource depends on the `ping` whose attribute one of its location rules reads.
    fn join_pings(&mut self, cib: &'a xml::Document) {
        let pings = cib_model::resource::Resource::all(cib).filter(|it| it.agent().kind == "ping");
        for ping in pings {
            let attribute = ping.parameter("name").unwrap_or("pingd");
            for location in cib.root_element().descendants().filter(|it| it.name() == "rsc_location") {
                let mut names = location
                    .descendants()
                    .filter_map(|it| it.attr("attribute").or(it.attr("score-attribute")));
                if let Some(reader) = location.attr("rsc").filter(|_| names.any(|name| name == attribute)) {
                    self.join(reader, ping.id());
                }
            }
        }
    }

    fn leader<'b>(&self, mut id: &'b str) -> &'b str
    where
        'a: 'b,
    {
        while let Some(next) = self.0.get(id) {
            id = next;
        }
        id
    }

    fn join(&mut self, one: &'a str, other: &'a str) {
        let (one, other) = (self.leader(one), self.leader(other));
        if one != other {
            self.0.insert(one, other);
        }
    }
}

fn named(kind: &ReasonKind) -> Vec<&str> {
    match kind {
        ReasonKind::Colocation(colocation) => vec![&colocation.dependent, &colocation.primary],
        ReasonKind::Dependent { resource, .. }
        | ReasonKind::InheritedBan { resource, .. }
        | ReasonKind::OrderedAfter { resource, .. }
        | ReasonKind::OrderedAfterDisabled { resource }
        | ReasonKind::OrderedAfterPromotion { resource }
        | ReasonKind::ColocatedWithBlocked { resource, .. } => vec![resource],
        _ => Vec::new(),
    }
}

/// Only a move's own constraints may be removed, and no first step may override fencing or quorum.
fn is_safe(state: &ClusterState, kind: &ReasonKind, remedy: &Remedy) -> bool {
    match remedy {
        Remedy::ClearResource(_) => {
            matches!(kind.root(), ReasonKind::LeftOver { constraint } if is_left_over(constraint))
        }
        Remedy::FenceNode(_) => {
            state.config.options.has_quorum && !matches!(kind, ReasonKind::PreferredNode(_))
        }
        _ => !remedy
            .command()
            .split(' ')
            .any(|word| ["delete", "remove", "confirm", "unblock", "--force"].contains(&word)),
    }
}

fn check(cases: &Cases) -> Findings {
    let mut findings = Findings::default();
    for (case, cib) in cases {
        let schedule = decide(cib.clone());
        let (state, mut roots) = (&schedule.state, Roots::new(&schedule));
        let mut relations = Relations::of(state);
        // A resource also depends on the connections of its nodes, and of the guests that it could use if they ran.
        for (index, resource) in state.config.resources.enumerate() {
            let table = schedule.placement.scores(index);
            let awaited = table.nodes().filter(|&node| {
                state.node(node).is_guest()
                    && !schedule.placement.is_available(node)
                    && table.steps(node).all(|step| {
                        step.to > Some(Score::MINUS_INFINITY) || step.reason == ScoreReason::NodeUnavailable
                    })
            });
            let nodes =
                state.resource_state(index).active_on.iter().copied().chain(schedule.placement.node(index));
            for connection in nodes.chain(awaited).filter_map(|node| state.node(node).connection) {
                relations.join(&resource.id, &state.resource(connection).id);
            }
        }
        let stops = schedule.agent_calls().filter(|call| call.task == Task::Stop);
        let stops: BTreeSet<_> =
            stops.map(|call| (call.long_id.unwrap_or(call.resource), call.node)).collect();
        for answer in explain_all(&schedule) {
            let id = answer.resource.as_str();
            let index: ResourceIdx = state.config.resource_with_id(id).expect("it exists");
            let mut check = |holds, what: &dyn std::fmt::Debug| {
                findings.check(holds, || format!("{case}: {id}: {what:?}"))
            };
            for place in &answer.nodes {
                let sum =
                    place.steps.iter().try_fold(None, |score, step| (step.from == score).then_some(step.to));
                check(sum == Some(place.score), place);
            }
            if let Some(candidacy) = &answer.promotion {
                let sum = candidacy
                    .steps
                    .iter()
                    .try_fold(None, |score, step| (step.from == score).then_some(step.to));
                check(sum == Some(Some(candidacy.score)), candidacy);
            }
            let is_unclean =
                state.resource_state(index).active_on.iter().any(|node| state.node_state(*node).unclean);
            check(!is_unclean || matches!(answer.progress, Some(Progress::Unknown { .. })), &answer.progress);
            let is_stopped = answer.active_on.iter().any(|node| stops.contains(&(id, node.as_str())));
            let is_stalled =
                answer.actions.iter().all(|action| action.task != Task::Stop || action.blocked_by.is_some());
            check(
                !is_stopped
                    || (is_stalled && answer.outlook == Outlook::Waiting)
                    || !matches!(answer.outlook, Outlook::Normal | Outlook::Waiting),
                &answer.outlook,
            );

            let obstacle = answer.wanted_on.is_none().then(|| obstacle_now(&schedule, id)).flatten();
            check(answer.wanted_on.is_some() || obstacle.is_some() || answer.nodes.is_empty(), &"no reason");
            let root = obstacle.as_ref().and_then(|reason| roots.of(reason));
            let of_nodes = answer.nodes.iter().flat_map(|place| {
                place
                    .steps
                    .iter()
                    .flat_map(|step| step.origin.iter().chain([&step.reason]))
                    .chain(&place.unusable)
            });
            for reason in
                of_nodes.chain(&answer.reasons).chain(&obstacle).chain(root.as_ref().map(|root| &root.reason))
            {
                let mut others =
                    named(&reason.kind).into_iter().chain(reason.remedy.as_ref().and_then(Remedy::resource));
                check(others.all(|other| relations.leader(other) == relations.leader(id)), reason);
                check(
                    reason.remedy.as_ref().is_none_or(|remedy| is_safe(state, &reason.kind, remedy)),
                    reason,
                );
            }
        }
        for one in displaced(&schedule) {
            findings.check(is_safe(state, &one.reason, &one.remedy), || format!("{case}: {one:?}"));
        }
    }
    findings
}

#[test]
fn a_ping_is_related_only_to_the_readers_of_its_attribute() {
    let cib = "<cib><configuration><resources><primitive id='gw' type='ping'/></resources><constraints>\
        <rsc_location rsc='reader'><rule><expression attribute='pingd'/></rule></rsc_location>\
        <rsc_location rsc='other'><rule><expression attribute='rack'/></rule></rsc_location>\
        </constraints></configuration></cib>";
    let cib = xml::Document::parse(cib).unwrap();
    let mut relations = Relations::default();
    relations.join_pings(&cib);
    assert_eq!(relations.leader("reader"), relations.leader("gw"));
    assert_ne!(relations.leader("other"), relations.leader("gw"));
}

#[test]
fn answers_about_generated_clusters_are_consistent() {
    check(&GENERATED).assert_none(10_000);
}

#[test]
fn answers_about_the_suite_are_consistent() {
    let Some(cases) = suite() else { return };
    check(&cases).assert_none(50_000);
}
