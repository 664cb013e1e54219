//! `relevo what-if`: what the cluster would do if a node were lost, a resource failed or a setting were changed.
//!
//! The scheduler decides and its actions are played on a copy, again and again until there is nothing left to do. What is
//! told is the difference between the first state and the last one.

mod command;
pub mod detection;
pub mod failover;
mod rehearsal;
mod text;
mod trial;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cib_model::iso8601::Zone;
use cib_model::text::{interval_ms, op_key};
pub use command::{Programs, main};
use scheduler::{Cluster, NoQuorum, Options, Role, RscIx, Variant, rf, schedule};
pub use text::list;
pub use trial::{Outlook, Trial};
use xml::Document;

use crate::inject::Injections;
use crate::sim::{Request, run_shared};
use crate::why::{Reason, obstacle, startable};

/// Transitions that are played at most: a configuration that never comes to rest is told as such.
const TRANSITIONS_MAX: usize = 20;

/// What is supposed to happen.
#[derive(Debug, Clone, Default)]
pub struct Supposed {
    /// Nodes that lose their power.
    pub lost: Vec<String>,
    /// Whether the other nodes have quorum then.
    pub keeps_quorum: bool,
    /// Resources whose next monitor fails.
    pub failed: Vec<String>,
}

/// What the cluster would do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Foreseen {
    /// Nodes that are fenced before anything of theirs starts elsewhere.
    pub fenced: Vec<String>,
    pub changes: Vec<Change>,
    /// Nothing is left to do in the end.
    pub is_settled: bool,
    /// Nodes whose loss is supposed, and which are away as it is.
    pub away: Vec<String>,
}

/// What happens to one resource; clones and their instances count as one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    pub resource: String,
    pub kind: Kind,
    pub from: Vec<String>,
    pub to: Vec<String>,
    /// Why it runs nowhere in the end.
    pub obstacle: Option<Reason>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Start,
    Stop,
    Move,
    /// Stopped and started again where it is.
    Restart,
    Promote,
    Demote,
    /// It is new and does not start.
    Nowhere,
}

/// Where each resource is active, and in which role.
type Places = BTreeMap<String, BTreeMap<String, Role>>;

/// The state in which the cluster comes to rest by itself: what is under way already is no consequence of anything that
/// is supposed.
///
/// # Errors
/// When the input is no CIB.
pub fn at_rest(cib: Document, now_s: i64, zone: Zone) -> Result<Document, String> {
    let played = play(Arc::new(cib), Injections::default(), now_s, zone)?;
    Ok(Arc::unwrap_or_clone(played.state))
}

/// Plays what is supposed, from a state that differs from `before` by what was changed in the configuration.
/// `now_s` is the time in seconds since 1970 UTC.
///
/// # Errors
/// When the input is no CIB, or when a node or a resource is not there.
pub fn foresee(
    before: &Document,
    cib: Document,
    supposed: &Supposed,
    now_s: i64,
    zone: Zone,
) -> Result<Foreseen, String> {
    let options = Options { now_s, zone, ..Options::default() };
    scheduler::check_input(before).map_err(|error| error.to_string())?;
    let cluster = Cluster::unpack(before, &options);
    let mut places_before = places(&cluster);
    let is_away = |name: &String| {
        let node = node_named(&cluster, name).ok()?;
        cluster
            .nodes
            .iter()
            .find(|known| *known.name == *node && !known.online)
            .map(|known| known.name.to_string())
    };
    let away: Vec<String> = supposed.lost.iter().filter_map(is_away).collect();
    places_before.values_mut().for_each(|on| on.retain(|node, _| !away.contains(node)));
    scheduler::check_input(&cib).map_err(|error| error.to_string())?;
    let cib = Arc::new(cib);
    let injections = injections(&Cluster::unpack_shared(cib.clone(), &options), supposed)?;
    let played = play(cib, injections, now_s, zone)?;
    let decision =
        schedule(&played.state, &Options { trail: true, ..options }).map_err(|error| error.to_string())?;
    let mut places_after = places(&decision.cluster);
    // What was on a lost node is nowhere, also when nobody may fence that node.
    let is_lost = |name: &str| supposed.lost.iter().any(|lost| node_named(&cluster, lost) == Ok(name));
    places_after.values_mut().for_each(|on| on.retain(|node, _| !is_lost(node)));
    withdraw(&decision.cluster, &mut places_after);
    let mut found =
        Foreseen { fenced: played.fenced, changes: Vec::new(), is_settled: played.is_settled, away };
    let resources: BTreeSet<&String> = places_before.keys().chain(places_after.keys()).collect();
    let none = BTreeMap::new();
    for resource in resources {
        let was = places_before.get(resource).unwrap_or(&none);
        let is = places_after.get(resource).unwrap_or(&none);
        let mut changes = differences(resource, was, is);
        let again = played.restarted.get(resource).into_iter().flatten();
        let again: Vec<String> = again.filter(|node| is.contains_key(*node)).cloned().collect();
        if changes.is_empty() && !again.is_empty() {
            changes.push(change(resource, Kind::Restart, Vec::new(), again));
        }
        if !places_before.contains_key(resource) && is.is_empty() {
            changes.push(change(resource, Kind::Nowhere, Vec::new(), Vec::new()));
        }
        if is.is_empty() {
            changes.iter_mut().for_each(|change| change.obstacle = obstacle(&decision, resource));
        }
        found.changes.extend(changes);
    }
    Ok(found)
}

/// Nodes without quorum stop what needs it by themselves, also where a graph would wait for a lost one.
fn withdraw(decided: &Cluster, places: &mut Places) {
    if decided.config.quorate || matches!(decided.config.no_quorum, NoQuorum::Freeze | NoQuorum::Ignore) {
        return;
    }
    for index in decided.rscs.indices() {
        let rsc = &decided.rscs[index];
        let may_run = rsc.assigned.is_some() && startable(decided, index);
        if let Some(on) = places.get_mut(&*rsc.xml_id).filter(|_| rsc.is(rf::MANAGED) && !may_run) {
            on.retain(|name, _| rsc.active_nodes.iter().all(|node| decided.node_name(*node) != name));
        }
    }
}

/// What came of the transitions that were played.
struct Played {
    state: Arc<Document>,
    fenced: Vec<String>,
    restarted: Restarts,
    is_settled: bool,
}

fn play(cib: Arc<Document>, injections: Injections, now_s: i64, zone: Zone) -> Result<Played, String> {
    let mut request = Request { injections, zone, ..Request::full(now_s, None) };
    let mut played = Played { state: cib, fenced: Vec::new(), restarted: Restarts::new(), is_settled: false };
    let mut was_incomplete = false;
    for _ in 0..TRANSITIONS_MAX {
        let run = run_shared(played.state.clone(), &request).map_err(|error| error.to_string())?;
        // What was asked for and could not be done, such as a result for a resource that nobody knows.
        if let Some(error) = run.errors.first().filter(|_| request.injections.any() && run.complete) {
            return Err(error.clone());
        }
        request.injections = Injections::default();
        let (Some((cluster, _)), Some(output)) = (run.decided, run.output) else { break };
        let did = note_actions(&cluster, &mut played.fenced, &mut played.restarted);
        played.state = output;
        // What waits for a node that nobody may fence goes on waiting.
        let is_stuck = !run.complete && std::mem::replace(&mut was_incomplete, true);
        if !did || is_stuck {
            played.is_settled = true;
            break;
        }
    }
    Ok(played)
}

fn injections(cluster: &Cluster, supposed: &Supposed) -> Result<Injections, String> {
    let lost: Result<Vec<String>, String> =
        supposed.lost.iter().map(|name| node_named(cluster, name).map(str::to_string)).collect();
    let quorum = (!supposed.lost.is_empty()).then(|| u8::from(supposed.keeps_quorum).to_string());
    let failures: Result<Vec<String>, String> =
        supposed.failed.iter().map(|resource| failure(cluster, resource)).collect();
    Ok(Injections { quorum, node_fail: lost?, op_inject: failures?, ..Injections::default() })
}

/// The name of a node as the cluster knows it: in any case, and without its domain.
pub(crate) fn node_named<'a>(cluster: &'a Cluster, name: &str) -> Result<&'a str, String> {
    let names = || cluster.nodes.iter().map(|node| &*node.name);
    let host = |known: &str| known.split_once('.').is_some_and(|(host, _)| host.eq_ignore_ascii_case(name));
    let mut hosts = names().filter(|known| host(known));
    let exact = names().find(|known| known.eq_ignore_ascii_case(name));
    exact.or_else(|| hosts.next().filter(|_| hosts.next().is_none())).ok_or_else(|| {
        let near = base::nearest(name, names());
        let hint = near.map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default();
        format!("there is no node '{name}'{hint}")
    })
}

fn resource_named(cluster: &Cluster, name: &str) -> Result<RscIx, String> {
    cluster.find_rsc(name).ok_or_else(|| {
        let near = base::nearest(name, cluster.rscs.iter().map(|rsc| &*rsc.id));
        let hint = near.map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default();
        format!("there is no resource '{name}'{hint}")
    })
}

/// The failed monitor of a resource where it runs, as `crm_simulate --op-inject` takes it.
fn failure(cluster: &Cluster, name: &str) -> Result<String, String> {
    let rsc = resource_named(cluster, name)?;
    let mut parts = Vec::new();
    primitives(cluster, rsc, &mut parts);
    let active = parts.iter().find(|part| !cluster.rscs[**part].active_nodes.is_empty());
    let Some(part) = active else { return Err(format!("{name} does not run, so it cannot fail")) };
    let part = &cluster.rscs[*part];
    if cluster.rscs[rsc].variant == Variant::Group && parts.len() > 1 {
        let members: Vec<&str> = parts.iter().map(|part| &*cluster.rscs[*part].id).collect();
        return Err(format!("{name} is a group: say which of its members fails ({})", members.join(", ")));
    }
    if !part.is(rf::MANAGED) {
        return Err(format!(
            "{name} is not managed, so the cluster would leave it as it is. Next: relevo why {name}"
        ));
    }
    let operations = cluster.doc.element(part.xml).children_named("operations");
    let monitors = operations
        .flat_map(|all| all.children_named("op"))
        .filter(|op| op.attr("name") == Some("monitor") && op.attr("enabled") != Some("false"));
    let interval = monitors.map(|op| interval_ms(op.attr("interval"))).find(|interval| *interval > 0);
    let Some(interval) = interval else {
        return Err(format!(
            "{name} has no monitor, so the cluster would not notice that it fails. Next: pcs resource op add {} monitor \
             interval=10s",
            part.xml_id
        ));
    };
    let node = part.active_nodes.first().map(|node| cluster.node_name(*node)).unwrap_or_default();
    let id = part.history_id.as_ref().unwrap_or(&part.id);
    Ok(format!("{}@{node}=1", op_key(id, "monitor", interval)))
}

fn primitives(cluster: &Cluster, rsc: RscIx, out: &mut Vec<RscIx>) {
    let r = &cluster.rscs[rsc];
    match r.variant {
        Variant::Primitive => out.push(rsc),
        _ => r.children.iter().for_each(|child| primitives(cluster, *child, out)),
    }
}

fn places(cluster: &Cluster) -> Places {
    let mut found = Places::new();
    for rsc in cluster.rscs.iter().filter(|rsc| rsc.variant == Variant::Primitive) {
        let places = found.entry(rsc.xml_id.to_string()).or_default();
        for node in &rsc.active_nodes {
            let role = places.entry(cluster.node_name(*node).to_string()).or_insert(rsc.role);
            *role = (*role).max(rsc.role);
        }
    }
    found
}

/// What is started again where it was.
type Restarts = BTreeMap<String, BTreeSet<String>>;

/// Takes down who is fenced and what is started again. False when there was nothing to do.
fn note_actions(cluster: &Cluster, fenced: &mut Vec<String>, restarted: &mut Restarts) -> bool {
    let mut any = false;
    for record in crate::summary::summary(cluster) {
        let attr = |name: &str| record.attrs.iter().find(|(known, _)| *known == name).map(|(_, value)| value);
        if attr("blocked").is_some() {
            continue;
        }
        any = true;
        let is_fencing = attr("task").is_some_and(|task| task.starts_with("Fence"));
        fenced.extend(attr("node").filter(|node| is_fencing && !fenced.contains(node)).cloned());
        let is_restart =
            attr("action").is_some_and(|action| matches!(action.as_str(), "restart" | "recover"));
        let rsc = attr("resource").filter(|_| is_restart).and_then(|resource| cluster.find_rsc(resource));
        if let (Some(rsc), Some(node)) = (rsc, attr("source").or(attr("node"))) {
            restarted.entry(cluster.rscs[rsc].xml_id.to_string()).or_default().insert(node.clone());
        }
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
