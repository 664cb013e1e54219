//! A node reports that it stalled, and immediately stops the resources that now run elsewhere. It joins afterwards, so that
//! its history includes the results.

use std::collections::BTreeSet;

use base::NodeId;
use cib_model::status::{self, Activity, NodeState};
use xml::Document;

use super::tenures;
use super::views::with_everything_stopped;
use crate::active::{has_one_promoted, instance_of, presumed_activity, runs_once};
use crate::context::{Context, Env};
use crate::fencing::has_fencing;
use crate::transition::{Graph, Kind, Purpose, Transitions};

/// The resources that a node must stop.
#[derive(Debug)]
pub(crate) struct Eviction {
    scheduler_run: u32,
    node: NodeId,
    resources: BTreeSet<String>,
}

impl Eviction {
    /// Asks the scheduler for the stops, if the node has anything to stop.
    pub fn begin(
        cx: &mut Context,
        env: &Env<'_>,
        transitions: &mut Transitions,
        node: NodeId,
    ) -> Option<Eviction> {
        if has_fencing(&env.options()) {
            return None;
        }

        let resources = &taken_over(env, node) - &tenures::kept_by(cx, env, node);
        if resources.is_empty() {
            return None;
        }

        let list = Vec::from_iter(resources.iter().map(String::as_str)).join(" ");
        let name = cx.peers.name(node);
        cx.out.log(format!("{name} was considered lost but still runs {list}: stopping them there"));
        Some(Eviction { scheduler_run: transitions.run_scheduler(&mut cx.out), node, resources })
    }

    /// Asks the scheduler for the stops of virtual IPs that another node has served for longer, if there are any.
    pub fn of_later_copies(
        cx: &mut Context,
        env: &Env<'_>,
        transitions: &mut Transitions,
    ) -> Option<Eviction> {
        let (node, resources) = tenures::take_later_copies(cx, env)?;

        let list = Vec::from_iter(resources.iter().map(String::as_str)).join(" ");
        let name = cx.peers.name(node);
        cx.out.log(format!(
            "Another node keeps {list} after the partitions have merged: stopping them on {name}"
        ));
        Some(Eviction { scheduler_run: transitions.run_scheduler(&mut cx.out), node, resources })
    }

    pub fn awaits(&self, scheduler_run: u32) -> bool {
        self.scheduler_run == scheduler_run
    }

    pub fn scheduler_input(&self, cib: &Document) -> Document {
        with_everything_stopped(cib.clone(), self.node)
    }

    /// Reduces the scheduler's result to the stops of the resources that were taken over.
    pub fn into_graph(self, graph: &Document) -> Graph {
        let mut graph = Graph::read_some(graph, self.scheduler_run as i32, |action| {
            let is_taken_over = action.resource().is_some_and(|id| self.resources.contains(instance_of(id)));
            action.gives_up() && (action.kind == Kind::Pseudo || is_taken_over)
        });
        graph.purpose = Purpose::Eviction;
        graph
    }
}

/// Single-instance resources that the CIB shows as active both on `node` and elsewhere.
fn taken_over(env: &Env<'_>, node: NodeId) -> BTreeSet<String> {
    let cib = env.cib;
    let id = node.to_string();
    let (own, others): (Vec<_>, Vec<_>) = status::nodes(cib).partition(|state| state.id() == Some(&id));
    let is_there = |state: &NodeState<'_>| {
        state.controller().is_present() || state.is_remote() && state.membership().is_present()
    };
    let elsewhere: Vec<(&str, Activity)> = others.into_iter().filter(is_there).flat_map(active).collect();

    let is_double = |(id, here): &(&str, Activity)| {
        elsewhere.iter().any(|(other, there)| {
            let are_promoted = (*here, *there) == (Activity::Promoted, Activity::Promoted);
            instance_of(other) == instance_of(id)
                && (runs_once(cib, id) || are_promoted && has_one_promoted(env, id))
        })
    };
    own.into_iter().flat_map(active).filter(is_double).map(|(id, _)| instance_of(id).to_string()).collect()
}

/// The active resources of a node. A failed stop is not a takeover: the scheduler recovers it according to `on-fail`.
fn active(state: NodeState<'_>) -> impl Iterator<Item = (&str, Activity)> {
    let all = state.histories().filter_map(|history| Some((history.id()?, presumed_activity(history))));
    all.filter(|(_, activity)| !matches!(activity, Activity::Stopped | Activity::StopFailed))
}
