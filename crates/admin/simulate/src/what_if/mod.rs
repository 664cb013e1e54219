//! `relevo what-if`: what the cluster would do if a node were lost, a resource failed or a setting were changed.
//!
//! Transitions are scheduled and executed on a copy of the CIB until none is left. The result is the difference between the
//! first state and the last.

mod command;
mod definitions;
pub mod detection;
mod doubts;
mod error;
pub mod failover;
mod loops;
mod passing;
mod pcs_command;
mod quorum;
mod remote;
mod text;
mod trial;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use base::iso8601::Zone;
use cib_model::text::op_key;
pub use command::{Args, Programs, main};
pub use definitions::{Definitions, redefined};
pub use doubts::{Doubt, Unknown};
pub use error::Error;
use passing::Passing;
pub use quorum::{LiveQuorum, keeps_quorum, live_quorum};
use scheduler::config::{QuorumPolicy, Resource};
use scheduler::graph::{Action, Power, Subject, Work};
use scheduler::observed::ResourceState;
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role, Schedule, Settings, schedule};
pub use text::list;
pub use trial::{Outlook, Trial};
use xml::Document;

use crate::inject::Injections;
use crate::sim::{Request, run_shared};
use crate::why::{Reason, held_recovery, obstacle, target_node};
use crate::writers::Writers;

/// The most transitions that are simulated. A configuration that needs more is reported as never settling.
const TRANSITIONS_MAX: usize = 20;

/// The events to simulate.
#[derive(Debug, Clone, Default)]
pub struct Scenario {
    /// Nodes that lose power.
    pub lost: Vec<String>,
    /// Whether the other nodes have quorum then.
    pub keeps_quorum: bool,
    /// Resources whose next monitor fails.
    pub failed: Vec<String>,
}

/// What the cluster would do.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Prediction {
    /// Nodes that must be fenced before their resources are recovered.
    pub fenced: Vec<String>,
    pub changes: Vec<Change>,
    /// Whether the cluster reaches a stable state.
    pub is_settled: bool,
    /// Nodes whose loss was to be simulated, but which are offline already.
    pub away: Vec<String>,
    /// Each resource with each node on which it did not run at first, and is started and stopped again.
    pub detours: Vec<(String, String)>,
    pub doubts: Vec<Doubt>,
    /// The node attributes that agents write meanwhile.
    pub attributes: BTreeSet<String>,
    /// The resources of a new loop of orderings, unless a change is stalled by one already.
    pub ordering_loop: Vec<String>,
}

/// What happens to one resource; clones and their instances count as one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    pub resource: String,
    pub kind: Kind,
    pub from: Vec<String>,
    pub to: Vec<String>,
    /// Why it runs nowhere in the end, or why it is stalled or not recovered.
    pub obstacle: Option<Reason>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Start,
    Stop,
    Move,
    /// Stopped and started again on the same node.
    Restart,
    /// It gets its new parameters while it keeps running.
    Reload,
    Promote,
    Demote,
    /// It is new and does not start.
    Nowhere,
    /// One of its actions waits for a loop of orderings, and never runs.
    Stalled,
    /// It has failed, and cannot be stopped or demoted for its recovery.
    Unrecovered,
}

/// Where each resource is active, and in which role.
type Places = BTreeMap<String, BTreeMap<String, Role>>;

/// The state in which the cluster settles by itself. Pending actions are not a consequence of the simulated events.
///
/// # Errors
/// If the input is not a CIB.
pub fn at_rest(cib: Document, now_s: i64, zone: Zone) -> Result<Document, Error> {
    let options = Settings { now_s, zone, ..Settings::default() };
    let played = play(Arc::new(cib), Injections::default(), &mut Writers::default(), Until::Rest, &options)?;
    Ok(Arc::unwrap_or_clone(played.state))
}

/// Simulates the events on `cib`, which is `before` with any configuration changes applied. `now_s` is the Unix time.
///
/// # Errors
/// If the input is not a CIB, or a node or resource does not exist.
pub fn predict(
    before: &Document,
    cib: Document,
    scenario: &Scenario,
    now_s: i64,
    zone: Zone,
) -> Result<Prediction, Error> {
    let options = Settings { now_s, zone, ..Settings::default() };
    scheduler::check_input(before)?;
    let cluster = ClusterState::read(before.clone(), &options);
    predict_after(Passing::default(), Writers::default(), &cluster, Arc::new(cib), None, scenario, &options)
}

/// As [`predict`], when `earlier` actions have led from `cluster` to `cib`. `idle` is as in [`Played`].
fn predict_after(
    earlier: Passing,
    mut writers: Writers,
    cluster: &ClusterState,
    mut cib: Arc<Document>,
    idle: Option<Schedule>,
    scenario: &Scenario,
    options: &Settings,
) -> Result<Prediction, Error> {
    writers.observe(cluster);
    let mut places_before = places(cluster);
    let is_away = |name: &String| {
        let node = node_named(cluster, name).ok()?;
        (!cluster.node_state(cluster.config.node_named(node)?).online).then(|| node.to_string())
    };
    let away: Vec<String> = scenario.lost.iter().filter_map(is_away).collect();
    places_before.values_mut().for_each(|on| on.retain(|node, _| !away.contains(node)));
    scheduler::check_input(&cib)?;

    let has_events = !scenario.lost.is_empty() || !scenario.failed.is_empty();
    let mut played = if has_events {
        remote::keep_down(Arc::make_mut(&mut cib), cluster, &scenario.lost);
        let injections = injections(&ClusterState::read(cib.clone(), options), scenario)?;
        play(cib, injections, &mut writers, Until::Rest, options)?
    } else if idle.is_some() && !writers.has_late_writes() {
        Played { is_settled: true, idle, ..Played::nothing(cib) }
    } else {
        play(cib, Injections::default(), &mut writers, Until::Rest, options)?
    };
    played.passing.extend(earlier);

    let decision = match played.idle {
        Some(idle) => idle,
        None => schedule(played.state, options)?,
    };
    let mut places_after = places(&decision.state);
    // Resources on a lost node are down, even if that node cannot be fenced.
    let is_lost = |name: &str| {
        // The cluster restarts a guest.
        !cluster.config.node_named(name).is_some_and(|node| cluster.node(node).is_guest())
            && scenario.lost.iter().any(|lost| node_named(cluster, lost).is_ok_and(|node| node == name))
    };
    places_after.values_mut().for_each(|on| on.retain(|node, _| !is_lost(node)));
    stop_without_quorum(cluster, &decision, &mut places_after);

    let mut found = Prediction {
        fenced: played.fenced,
        is_settled: played.is_settled,
        away,
        detours: played.passing.detours(&places(cluster), &places_after),
        ..Prediction::default()
    };
    let resources: BTreeSet<&String> = places_before.keys().chain(places_after.keys()).collect();
    let none = BTreeMap::new();
    for resource in resources {
        let was = places_before.get(resource).unwrap_or(&none);
        let is = places_after.get(resource).unwrap_or(&none);
        let mut changes = differences(resource, was, is);
        changes.extend(played.passing.changes(resource, was, is));
        if !places_before.contains_key(resource) && is.is_empty() {
            changes.push(change(resource, Kind::Nowhere, Vec::new(), Vec::new()));
        }
        // The connection to a lost remote node is kept down by constraints that exist only in the simulation.
        if is.is_empty()
            && !scenario.lost.iter().any(|name| node_named(cluster, name).is_ok_and(|node| node == *resource))
        {
            changes.iter_mut().for_each(|change| change.obstacle = obstacle(&decision, resource));
        }
        changes.extend(played.passing.stall(resource));
        found.changes.extend(changes);
    }
    found.changes.extend(unrecovered(cluster, &decision, &places_after));

    let former = (cluster, &scheduler::constraints::read(cluster));
    found.doubts = doubts::of(former, &decision, &writers, &found.changes);
    found.attributes = writers.written;
    if played.passing.stalled.is_empty() {
        found.ordering_loop = loops::introduced(former, (&decision.state, &decision.constraints));
    }
    Ok(found)
}

/// The primitives that have failed since `before`, and remain so in their `places`.
fn unrecovered(before: &ClusterState, decision: &Schedule, places: &Places) -> Vec<Change> {
    let mut earlier = BTreeSet::new();
    for (resource, observed) in primitive_states(before).filter(|(_, observed)| observed.failed) {
        let id = resource.configured_id().to_string();
        earlier
            .extend(observed.active_on.iter().map(|node| (id.clone(), before.node_name(*node).to_string())));
    }

    let state = &decision.state;
    let mut changes = Vec::new();
    for (index, resource) in state.config.resources.enumerate().filter(|(_, it)| it.is_primitive()) {
        let Some(reason) = held_recovery(decision, index) else { continue };
        let id = resource.configured_id().to_string();
        let is_new = |node: &String| {
            places.get(&id).is_some_and(|on| on.contains_key(node))
                && !earlier.contains(&(id.clone(), node.clone()))
        };

        let nodes =
            state.resource_state(index).active_on.iter().map(|node| state.node_name(*node).to_string());
        let nodes: Vec<_> = nodes.filter(is_new).collect();
        if !nodes.is_empty() {
            changes
                .push(Change { obstacle: Some(reason), ..change(&id, Kind::Unrecovered, nodes, Vec::new()) });
        }
    }
    changes
}

/// A partition without quorum stops its resources by itself, even where the transition would wait for a lost node.
/// It cannot stop those on a node that was offline `before` the events.
fn stop_without_quorum(before: &ClusterState, schedule: &Schedule, places: &mut Places) {
    let (state, options) = (&schedule.state, &schedule.state.config.options);
    if options.has_quorum || matches!(options.no_quorum_policy, QuorumPolicy::Freeze | QuorumPolicy::Ignore) {
        return;
    }

    let was_offline =
        |name: &str| before.config.node_named(name).is_some_and(|node| !before.node_state(node).online);
    for (index, resource) in state.config.resources.enumerate() {
        let stops = schedule.state.is_controlled(index) && target_node(schedule, index).is_none();
        if let Some(on) = places.get_mut(resource.configured_id().as_str()).filter(|_| stops) {
            on.retain(|name, _| {
                was_offline(name)
                    || state.resource_state(index).active_on.iter().all(|node| state.node_name(*node) != name)
            });
        }
    }
}

/// The result of the simulated transitions.
struct Played {
    state: Arc<Document>,
    fenced: Vec<String>,
    passing: Passing,
    is_settled: bool,
    /// Where the resources were before the first transition.
    first_places: Option<Places>,
    /// The schedule for `state`, if it has no action at all.
    idle: Option<Schedule>,
}

impl Played {
    fn nothing(state: Arc<Document>) -> Played {
        Played {
            state,
            fenced: Vec::new(),
            passing: Passing::default(),
            is_settled: false,
            first_places: None,
            idle: None,
        }
    }
}

/// How long a simulation runs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Until {
    /// No transition is left, which is what a command waits for.
    Idle,
    /// The delayed node attributes have taken effect too.
    Rest,
}

fn play(
    cib: Arc<Document>,
    injections: Injections,
    writers: &mut Writers,
    until: Until,
    options: &Settings,
) -> Result<Played, Error> {
    let Settings { now_s, zone, sanitized, .. } = *options;
    let mut request = Request { injections, zone, sanitized, quiet: true, ..Request::full(now_s, None) };
    let mut played = Played::nothing(cib);
    let mut was_incomplete = false;
    for _ in 0..TRANSITIONS_MAX {
        let run = run_shared(played.state.clone(), &request)?;
        // An injection failed, for example a result for an unknown resource.
        if let Some(error) = run.errors.first().filter(|_| request.injections.any() && run.complete) {
            return Err(Error::Injection(error.clone()));
        }
        request.injections = Injections::default();
        let (Some(schedule), Some(mut output)) = (run.decided, run.output) else { break };
        played.first_places.get_or_insert_with(|| places(&schedule.state));
        let did = note_actions(&schedule, &mut played.fenced, &mut played.passing);
        remote::record_fencing(&mut output, &schedule, now_s);
        writers.follow(&schedule.state, executed(&schedule), &mut output);
        played.state = output;

        // Actions that wait for a loop of orderings will wait forever.
        let is_stuck = !run.complete && std::mem::replace(&mut was_incomplete, true);
        if !did || is_stuck {
            if until == Until::Rest && writers.catch_up(&mut played.state) {
                continue;
            }
            played.is_settled = true;
            played.idle = schedule.graph.actions.is_empty().then_some(schedule);
            break;
        }
    }
    Ok(played)
}

fn injections(cluster: &ClusterState, scenario: &Scenario) -> Result<Injections, Error> {
    let lost: Result<Vec<String>, Error> =
        scenario.lost.iter().map(|name| node_named(cluster, name).map(str::to_string)).collect();
    let (remotes, node_fail): (Vec<String>, Vec<String>) =
        lost?.into_iter().partition(|name| remote::is_remote(cluster, name));
    let quorum = (!node_fail.is_empty()).then(|| u8::from(scenario.keeps_quorum).to_string());
    // The cluster notices the loss of a remote node as a failure of its connection, which has the name of the node.
    let connected = remotes
        .iter()
        .filter(|name| cluster.config.node_named(name).is_some_and(|node| cluster.node_state(node).online));
    let failures: Result<Vec<String>, Error> =
        scenario.failed.iter().chain(connected).map(|resource| failure(cluster, resource)).collect();
    Ok(Injections { quorum, node_fail, op_inject: failures?, ..Injections::default() })
}

/// The cluster's name for a node. Case is ignored, and the domain may be omitted.
///
/// # Errors
/// If there is no such node.
pub fn node_named<'a>(cluster: &'a ClusterState, name: &str) -> Result<&'a str, Error> {
    let names = || cluster.config.nodes.iter().map(|node| &*node.name);
    let host = |known: &str| known.split_once('.').is_some_and(|(host, _)| host.eq_ignore_ascii_case(name));
    let mut hosts = names().filter(|known| host(known));
    let exact = names().find(|known| known.eq_ignore_ascii_case(name));
    exact.or_else(|| hosts.next().filter(|_| hosts.next().is_none())).ok_or_else(|| Error::UnknownNode {
        name: name.into(),
        near: base::nearest(name, names()).map(str::to_string),
    })
}

fn resource_named(cluster: &ClusterState, name: &str) -> Result<ResourceIdx, Error> {
    cluster.find(name).ok_or_else(|| {
        let near = base::nearest(name, cluster.config.resources.iter().map(|rsc| &*rsc.id));
        Error::UnknownResource { id: name.into(), near: near.map(str::to_string) }
    })
}

/// A failed monitor of the resource on its current node, in the syntax of `crm_simulate --op-inject`.
fn failure(cluster: &ClusterState, name: &str) -> Result<String, Error> {
    let rsc = resource_named(cluster, name)?;
    let parts: Vec<_> = cluster.config.primitives(rsc).collect();
    let active =
        parts.iter().find_map(|part| Some((*part, *cluster.resource_state(*part).active_on.first()?)));
    let Some((part, node)) = active else { return Err(Error::NotRunning { id: name.into() }) };
    if cluster.resource(rsc).as_group().is_some() && parts.len() > 1 {
        let members = parts.iter().map(|part| cluster.resource(*part).id.to_string()).collect();
        return Err(Error::IsGroup { id: name.into(), members });
    }
    if !cluster.resource_state(part).managed {
        return Err(Error::Unmanaged { id: name.into() });
    }
    let Some(interval_ms) = monitor_intervals_ms(cluster.resource(part)).next() else {
        return Err(Error::NoMonitor {
            id: name.into(),
            primitive: cluster.resource(part).configured_id().to_string(),
        });
    };
    Ok(format!(
        "{}@{}=1",
        op_key(cluster.history_name(part), "monitor", interval_ms),
        cluster.node_name(node)
    ))
}

/// The intervals of the enabled recurring monitors.
fn monitor_intervals_ms(resource: &Resource) -> impl Iterator<Item = u32> {
    let monitors = resource
        .operations()
        .iter()
        .filter(|operation| operation.enabled && operation.task == base::Task::Monitor);
    monitors.map(|monitor| monitor.interval_ms).filter(|interval_ms| *interval_ms > 0)
}

fn primitive_states(cluster: &ClusterState) -> impl Iterator<Item = (&Resource, &ResourceState)> {
    cluster
        .config
        .resources
        .iter()
        .zip(cluster.observed.resources.iter())
        .filter(|(resource, _)| resource.is_primitive())
}

fn places(cluster: &ClusterState) -> Places {
    let mut found = Places::new();
    for (resource, observed) in primitive_states(cluster) {
        let places = found.entry(resource.configured_id().to_string()).or_default();
        for node in &observed.active_on {
            let role = places.entry(cluster.node_name(*node).to_string()).or_default();
            *role = observed.role.max(*role);
        }
    }
    found
}

/// The actions of a transition, without those that wait for a loop of orderings.
fn executed(schedule: &Schedule) -> impl Iterator<Item = &Action> {
    let graph = &schedule.graph;
    graph
        .actions
        .enumerate()
        .filter(|(index, _)| graph.awaited_loop(*index).is_none())
        .map(|(_, action)| action)
}

/// The nodes that a transition switches off or reboots.
fn fenced_nodes(schedule: &Schedule) -> Vec<NodeIdx> {
    let fencings =
        executed(schedule).filter(|action| matches!(action.work, Work::Fence(Power::Off | Power::Reboot)));
    fencings.filter_map(|action| action.node).collect()
}

/// Records the fenced nodes and the passing actions. Returns false if the transition is empty.
fn note_actions(schedule: &Schedule, fenced: &mut Vec<String>, passing: &mut Passing) -> bool {
    passing.note_stops(schedule);
    passing.note_stalls(schedule);

    let targets = fenced_nodes(schedule);
    let mut any = false;
    for line in schedule.summary() {
        match line.subject {
            Subject::Fencing { node, power, .. } if power != Power::On && targets.contains(&node) => {
                // The attribute names a guest together with its launcher.
                let node = line.attrs.into_iter().find(|(name, _)| *name == "node").map(|(_, node)| node);
                fenced.extend(node.filter(|node| !fenced.contains(node)));
            }
            Subject::Fencing { .. } => {}
            Subject::Resource(change) if change.is_blocked => continue,
            Subject::Resource(change) => passing.note(schedule, &change),
        }
        any = true;
    }
    any
}

fn change(resource: &str, kind: Kind, from: Vec<String>, to: Vec<String>) -> Change {
    Change { resource: resource.to_string(), kind, from, to, obstacle: None }
}

fn differences(resource: &str, was: &BTreeMap<String, Role>, is: &BTreeMap<String, Role>) -> Vec<Change> {
    let left: Vec<String> = was.keys().filter(|node| !is.contains_key(*node)).cloned().collect();
    let new: Vec<String> = is.keys().filter(|node| !was.contains_key(*node)).cloned().collect();
    let mut found = Vec::new();
    match (left.is_empty(), new.is_empty()) {
        (true, true) => {}
        (false, false) => found.push(change(resource, Kind::Move, left, new)),
        (false, true) => found.push(change(resource, Kind::Stop, left, Vec::new())),
        (true, false) => found.push(change(resource, Kind::Start, Vec::new(), new)),
    }
    let promoted = |places: &BTreeMap<String, Role>, node: &String| places.get(node) == Some(&Role::Promoted);
    let up: Vec<String> =
        is.keys().filter(|node| promoted(is, node) && !promoted(was, node)).cloned().collect();
    let down: Vec<String> =
        is.keys().filter(|node| promoted(was, node) && !promoted(is, node)).cloned().collect();
    if !up.is_empty() {
        found.push(change(resource, Kind::Promote, Vec::new(), up));
    }
    if !down.is_empty() {
        found.push(change(resource, Kind::Demote, Vec::new(), down));
    }
    found
}
