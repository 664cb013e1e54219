//! Moves the addresses of `relevo vip` while unrelated actions are in flight, in a cluster without fencing.
//!
//! An aborted transition ends only with its slowest action. Meanwhile the scheduler runs as usual, but the DC executes only
//! the actions of those virtual IPs that are tied to nothing in flight, and that need no other resource to move.

use std::collections::{BTreeMap, BTreeSet};

use base::Task;
use cib_model::resource::{self, Resource};
use cib_model::status;
use cib_model::vip::Part;
use xml::Document;

use super::ties::Ties;
use super::{Graph, Kind};
use crate::active::instance_of;
use crate::context::{Context, Env};
use crate::fencing::has_fencing;
use crate::membership::Peer;
use crate::timers::Timer;

/// How long a virtual IP waits for the actions in flight, in ms. Most end within that time, and need no additional run.
const PATIENCE_MS: u64 = 100;

/// A part of a virtual IP with everything that it is tied to.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Unit {
    tied: BTreeSet<String>,
    /// The parts of virtual IPs and the plain addresses among them.
    movable: BTreeSet<String>,
    /// The resources among them that run commands after an address has moved.
    hooks: BTreeSet<String>,
}

#[derive(Debug, Default)]
pub(crate) struct Overtaking {
    /// Read when first needed after a change.
    units: Option<Vec<Unit>>,
    /// The units that have nothing in flight.
    idle: Vec<Unit>,
    is_due: bool,
    /// The scheduler has been asked about the idle units, and nothing has changed since.
    is_current: bool,
}

impl Overtaking {
    pub fn note_change(&mut self) {
        self.units = None;
        self.is_current = false;
    }

    pub fn note_due(&mut self) {
        self.is_due = true;
    }

    pub fn note_run(&mut self) {
        self.is_current = true;
    }

    pub fn is_current(&self) -> bool {
        self.is_current
    }

    /// Returns whether a scheduler run could move an address that the last one could not.
    pub fn prepare(&mut self, cx: &mut Context, env: &Env<'_>, graphs: &[Graph]) -> bool {
        let units = self.units.get_or_insert_with(|| units(env));
        if units.is_empty() {
            return false;
        }
        if !std::mem::take(&mut self.is_due) {
            let wait_ms = env.transition_delay_ms().unwrap_or(0).max(PATIENCE_MS);
            cx.timers.start_unless_set(Timer::Overtaking, env.now_ms, wait_ms);
            return false;
        }

        let Some(busy) = in_flight(cx, env.cib, graphs) else { return false };
        let idle: Vec<Unit> = units.iter().filter_map(|unit| unit.idle_part(&busy)).collect();
        self.is_current &= idle == self.idle;
        self.idle = idle;
        !self.is_current && !self.idle.is_empty()
    }

    /// The part of the scheduler's graph that may run now. `xml` is the source of `whole`.
    pub fn reduce(&self, whole: Graph, xml: &Document) -> Option<Graph> {
        if whole.actions().any(|action| action.operation == Task::Fence) {
            return None;
        }

        let inputs = whole.inputs();
        let ids: BTreeSet<i32> =
            self.idle.iter().filter_map(|unit| unit.actions(&whole, &inputs)).flatten().collect();

        let mut moves = Graph::read_some(xml, whole.id, |action| ids.contains(&action.id));
        moves.holders = whole.holders;
        moves.has_orders().then_some(moves)
    }
}

impl Unit {
    /// What may move despite the `busy` resources. A slow command must not keep an address on a failed node, so its hook is
    /// left behind, and follows in the next full transition.
    fn idle_part(&self, busy: &BTreeSet<String>) -> Option<Unit> {
        let is_free = self.tied.intersection(busy).all(|id| self.hooks.contains(id));
        is_free.then(|| Unit {
            tied: &self.tied - busy,
            movable: &self.movable - busy,
            hooks: &self.hooks - busy,
        })
    }

    /// All of its actions, or `None` if one would have to wait. Half a move would leave the address stopped, or apart from
    /// its service, until the slow action has ended.
    fn actions(&self, graph: &Graph, inputs: &BTreeMap<i32, Vec<i32>>) -> Option<BTreeSet<i32>> {
        let own = graph
            .actions()
            .filter(|action| action.resource().is_some_and(|id| self.tied.contains(instance_of(id))));
        let mut unvisited: Vec<i32> = own.map(|action| action.id).collect();
        let mut ids = BTreeSet::new();

        while let Some(id) = unvisited.pop() {
            let action = graph.action(id)?;
            let is_movable = action.resource().is_some_and(|id| self.movable.contains(instance_of(id)));
            // The connection of a remote node may be the action in flight.
            let is_remote = action.host() != action.node;
            if action.kind != Kind::Pseudo && (!is_movable || is_remote) {
                return None;
            }
            if ids.insert(id) {
                unvisited.extend(inputs.get(&id).into_iter().flatten());
            }
        }
        Some(ids)
    }
}

fn units(env: &Env<'_>) -> Vec<Unit> {
    let mut parts = BTreeSet::new();
    for vip in cib_model::vip::all(env.cib) {
        parts.extend(vip.members.iter().map(|(_, member)| member.id()));
        parts.extend(vip.checks.iter().map(|check| check.resource.id()));
    }

    if parts.is_empty() || has_fencing(&env.options()) {
        return Vec::new();
    }
    // Each transition counts only its own actions, so two could exceed the administrator's limit.
    if env.options().get("batch-limit").is_some_and(|limit| limit != "0") {
        return Vec::new();
    }

    let mut ties = Ties::of(env.cib);
    let mut units: Vec<Unit> = Vec::new();
    let mut visited = BTreeSet::new();
    for part in &parts {
        if visited.contains(part) {
            continue;
        }
        let tied = ties.take_set(part);
        visited.extend(tied.iter().copied());

        // The actions of a bundle do not carry its id, so they would pass for unrelated.
        let resources: Vec<Resource<'_>> = tied.iter().filter_map(|id| Resource::find(env.cib, id)).collect();
        if resources.iter().any(|resource| resource.is(resource::Kind::Bundle)) {
            continue;
        }

        let movable = resources
            .iter()
            .filter(|resource| parts.contains(resource.id()) || resource.agent().kind == "IPaddr2");
        let hooks = resources.iter().filter(|resource| Part::of(**resource) == Some(Part::Hook));
        units.push(Unit {
            hooks: hooks.map(|resource| resource.id().to_string()).collect(),
            tied: tied.into_iter().map(str::to_string).collect(),
            movable: movable.map(|resource| resource.id().to_string()).collect(),
        });
    }
    units
}

/// The resources with an action in flight, whichever DC began it; `None` during a fencing.
fn in_flight(cx: &Context, cib: &Document, graphs: &[Graph]) -> Option<BTreeSet<String>> {
    let mut busy = BTreeSet::new();
    for action in graphs.iter().flat_map(Graph::running) {
        if action.operation == Task::Fence {
            return None;
        }
        busy.extend(action.resource().map(|id| instance_of(id).to_string()));
    }

    for state in status::nodes(cib) {
        let peer = state.name().and_then(|name| cx.peers.by_name(name));
        if !peer.is_none_or(Peer::is_running) {
            continue;
        }
        for history in state.histories() {
            if history.records().any(|record| record.is_pending() && record.interval_ms() == 0) {
                busy.extend(history.id().map(|id| instance_of(id).to_string()));
            }
        }
    }

    // The legacy layout scores a missing result like a failure. The probe or start in flight is about to publish one, so
    // moving now would take the address from a healthy node, as after each restart of a rolling upgrade.
    for vip in cib_model::vip::all(cib).iter().filter(|vip| vip.is_legacy) {
        let mut results =
            status::nodes(cib).filter_map(|state| state.name()).flat_map(|node| vip.results(node));
        if results.any(|result| result.level.is_none() && busy.contains(result.check)) {
            busy.insert(vip.id.into());
        }
    }
    Some(busy)
}
