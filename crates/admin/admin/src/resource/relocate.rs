//! Relocation: moving resources to the nodes that they would run on without stickiness.

use std::collections::HashSet;
use std::sync::Arc;

use base::Task;
use cib_model::resource::Resource;
use cib_model::{find, id, role};
use xml::{Document, Element, NodeId};

use super::forecast::{self, Forecast};
use crate::{Env, Error, reports};

reports! {
    pub enum RelocateReport {
        NotFound { id: String } = Other("unable to find a resource/clone/group: {id}"),
        ConstraintCreated { resource_id: String, node: String, promoted: bool } = Other(
            "Creating location constraint: {resource_id} prefers {node}=INFINITY{}",
            if *promoted { " role=Promoted" } else { "" }
        ),
        Waiting = Other("\nWaiting for resources to move...\n"),
        ConstraintRemoved { id: String } = Other("Removing constraint {id}"),
    }
}

/// The prefix of the ids of the temporary constraints.
const PREFIX: &str = "pcs-relocate-";

struct Relocation {
    resource: String,
    node: String,
    promoted: bool,
}

/// The resources whose stickiness is ignored: those given, or else all.
fn without_stickiness(doc: &Document, ids: &[String]) -> Result<HashSet<String>, Error> {
    if ids.is_empty() {
        return Ok(Resource::all(doc)
            .filter(|one| one.parent().is_none())
            .map(|one| one.id().to_string())
            .collect());
    }
    match ids.iter().find(|id| find::resource(doc, id).is_none()) {
        Some(id) => Err(Error::failed(RelocateReport::NotFound { id: id.clone() })),
        None => Ok(ids.iter().cloned().collect()),
    }
}

fn plan(doc: &Arc<Document>, ids: &[String]) -> Result<Vec<Relocation>, Error> {
    let forecast = Forecast::without_stickiness(Arc::clone(doc), without_stickiness(doc, ids)?)?;
    let by_id = find::by_id(doc);
    let find = |id: &str| Resource::at(doc, *by_id.get(id)?);
    let named = ids.iter().filter_map(|id| find(id));
    let chosen: HashSet<NodeId> =
        named.flat_map(|one| one.primitives().chain([one])).map(Resource::node).collect();
    let (mut moves, mut seen, mut promotable) = (Vec::new(), HashSet::new(), HashSet::new());
    for action in forecast.actions() {
        let promoted = match action.task {
            Task::Start | Task::MigrateFrom => false,
            Task::Promote => true,
            _ => continue,
        };
        let Some(resource) = action.resource.split(':').next().and_then(find) else { continue };
        // The constraint is on the clone or bundle; a member of a plain group gets its own.
        let outer = resource.wrapper().unwrap_or(resource);
        let is_chosen = ids.is_empty() || chosen.contains(&outer.node()) || chosen.contains(&resource.node());
        if is_chosen && seen.insert((outer.id(), action.node, promoted)) {
            moves.push(Relocation { resource: outer.id().into(), node: action.node.into(), promoted });
            promotable.extend(promoted.then_some(outer.id()));
        }
    }
    // A promotion implies a start on that node.
    moves.retain(|one| one.promoted || !promotable.contains(one.resource.as_str()));
    Ok(moves)
}

fn add_constraints(env: &mut Env<'_>, doc: &mut Document, moves: Vec<Relocation>) {
    let top = find::constraints(doc);
    let new_names = role::new_names(doc);
    let mut ids = id::Supply::default();
    for Relocation { resource, node, promoted } in moves {
        let id = ids.unique(doc, &format!("{PREFIX}{resource}"));
        let attributes = [("id", id.as_str()), ("rsc", &resource), ("score", "INFINITY"), ("node", &node)];
        let constraint = doc.append_with(top, "rsc_location", &attributes);
        if promoted {
            doc.set_attr(constraint, "role", role::for_cib("Promoted", new_names));
        }
        env.info(RelocateReport::ConstraintCreated { resource_id: resource, node, promoted });
    }
}

fn remove_constraints(env: &mut Env<'_>, doc: &mut Document) {
    let top = doc.root_element().path(&["configuration", "constraints"]);
    let locations = top.into_iter().flat_map(|top| top.children_named("rsc_location"));
    let temporary =
        |one: Element<'_>| Some((one.id(), one.attr("id").filter(|id| id.starts_with(PREFIX))?.to_string()));
    for (constraint, id) in locations.filter_map(temporary).collect::<Vec<_>>() {
        env.info(RelocateReport::ConstraintRemoved { id });
        doc.remove(constraint);
    }
}

/// The cluster's state and the transition that it would run without stickiness, as `crm_simulate` prints them.
///
/// # Errors
/// If the CIB cannot be read or simulated.
pub fn summary(env: &mut Env<'_>) -> Result<String, Error> {
    let doc = env.load()?;
    let all = without_stickiness(&doc, &[])?;
    forecast::summary(doc, all)
}

/// Reports what [`run`] would do.
///
/// # Errors
/// If a resource does not exist, or the CIB cannot be read or simulated.
pub fn dry_run(env: &mut Env<'_>, ids: &[String]) -> Result<(), Error> {
    let doc = Arc::new(env.load()?);
    let moves = plan(&doc, ids)?;
    if !moves.is_empty() {
        let mut doc = Arc::unwrap_or_clone(doc);
        add_constraints(env, &mut doc, moves);
        env.info(RelocateReport::Waiting);
        remove_constraints(env, &mut doc);
    }
    Ok(())
}

/// Relocates these resources, or all if none is given.
///
/// # Errors
/// As [`dry_run`], and if a change is refused or the wait fails. The constraints are removed after a failed wait too.
pub fn run(env: &mut Env<'_>, ids: &[String]) -> Result<(), Error> {
    env.need_live()?;
    let before = Arc::new(env.load()?);
    let moves = plan(&before, ids)?;
    if moves.is_empty() {
        return Ok(());
    }
    let mut moved = Document::clone(&before);
    add_constraints(env, &mut moved, moves);
    env.save(&before, &moved)?;
    env.info(RelocateReport::Waiting);
    let waited = env.store.wait_idle(None);
    clear(env)?;
    Ok(waited?)
}

/// Removes the constraints that an interrupted relocation has left.
///
/// # Errors
/// If the change is refused.
pub fn clear(env: &mut Env<'_>) -> Result<(), Error> {
    env.change(|env, doc| {
        remove_constraints(env, doc);
        Ok(())
    })
}
