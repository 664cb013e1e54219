//! Enabling and disabling resources, and predicting which other resources a stop would affect.

use std::collections::{BTreeMap, BTreeSet};

use base::Task;
use cib_model::nvset;
use cib_model::resource::{Kind, Resource};
use xml::{Document, NodeId};

use super::forecast::{self, Forecast};
use super::{Expected, ResourceReport, State, fencing_left, owned_ids, resources_or_tags, wait_for_state};
use crate::report::plural;
use crate::report::quoted_list;
use crate::{Env, Error, Report, Wait, reports};

reports! {
    pub enum DisableReport {
        AffectsOthers { disabled_resource_list: Vec<String>, affected_resource_list: Vec<String> } =
            ResourceDisableAffectsOtherResources(
                "Disabling specified resource{} would have an effect on {}: {}",
                plural(disabled_resource_list.len()),
                if affected_resource_list.len() == 1 { "this resource" } else { "these resources" },
                quoted_list(affected_resource_list)
            ),
        Simulation { plaintext_output: String } = PacemakerSimulationResult("\nSimulation result:\n{plaintext_output}"),
    }
}

/// The request of [`enable`], [`disable`] and their variants.
#[derive(Debug, Clone, Default)]
pub struct Enable {
    /// Resources, fence devices or tags.
    pub ids: Vec<String>,
    pub wait: Wait,
}

/// What may happen to other resources when a resource is disabled safely.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tolerance {
    Nothing,
    /// They may move or restart, but must not remain stopped or demoted.
    Moves,
}

/// The predicted effect of disabling resources.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Simulation {
    /// The output of `crm_simulate`.
    pub text: String,
    /// The other resources that would be affected, sorted.
    pub affected: Vec<String>,
}

/// A clone or bundle together with its child, whichever of the two is given; any other resource alone.
pub(super) fn with_counterpart(resource: Resource<'_>) -> Vec<Resource<'_>> {
    let wraps = |resource: &Resource<'_>| resource.kind().is_multi_instance();
    match Some(resource).filter(wraps).or(resource.parent().filter(wraps)) {
        Some(outer) => std::iter::once(outer).chain(outer.children()).collect(),
        None => vec![resource],
    }
}

/// The resources among these that the cluster will neither start nor stop, each once.
pub(super) fn unmanaged<'a>(
    doc: &Document,
    resources: impl IntoIterator<Item = Resource<'a>>,
) -> Vec<ResourceReport> {
    let state = State::of(doc);
    let mut seen = BTreeSet::new();
    let ids = resources.into_iter().map(Resource::id).filter(|id| !state.is_managed(id) && seen.insert(*id));
    ids.map(|id| ResourceReport::Unmanaged { resource_id: id.into() }).collect()
}

/// The primitives and bundles in a resource. Disabling these stops it even if a member has its own `target-role`.
pub(super) fn stoppable_parts(resource: Resource<'_>) -> impl Iterator<Item = Resource<'_>> {
    resource.subtree().filter(|part| matches!(part.kind(), Kind::Primitive | Kind::Bundle))
}

/// Allows the cluster to start resources.
///
/// # Errors
/// If an id is unknown, or a resource is not running after the wait.
pub fn enable(env: &mut Env<'_>, request: &Enable) -> Result<(), Error> {
    env.check_wait(request.wait)?;
    env.change(|env, doc| {
        let (found, mut reports) = resources_or_tags(doc, &request.ids);
        let parts: BTreeMap<NodeId, Resource<'_>> =
            found.into_iter().flat_map(with_counterpart).map(|part| (part.node(), part)).collect();
        reports.extend(unmanaged(doc, parts.values().copied()).into_iter().map(Report::warning));
        env.settle(reports)?;
        let nodes: Vec<NodeId> = parts.into_keys().collect();
        nvset::set_meta_of_all(doc, nodes, "target-role", "");
        Ok(())
    })?;
    wait_for_state(env, &request.ids, request.wait, Expected::Running)
}

/// Makes the cluster stop resources and keep them stopped.
///
/// # Errors
/// If an id is unknown, no fence device would be left, or a resource is still active after the wait.
pub fn disable(env: &mut Env<'_>, request: &Enable) -> Result<(), Error> {
    env.check_wait(request.wait)?;
    env.change(|env, doc| set_disabled(env, doc, &request.ids).map(drop))?;
    wait_for_state(env, &request.ids, request.wait, Expected::Stopped)
}

/// Disables the primitives and bundles in resources, so that they stop whatever their own options say.
///
/// # Errors
/// As [`disable`], and if one of them is unmanaged.
pub fn stop(env: &mut Env<'_>, request: &Enable) -> Result<(), Error> {
    let doc = env.load()?;
    // `disable` reports unknown ids.
    let parts = |id: &String| match Resource::find_or_tagged(&doc, id) {
        Some(found) => owned_ids(found.into_iter().flat_map(stoppable_parts)),
        None => vec![id.clone()],
    };
    let ids: BTreeSet<String> = request.ids.iter().flat_map(parts).collect();
    let state = State::of(&doc);
    if let Some(id) = ids.iter().find(|id| !state.is_managed(id)) {
        env.refuse(Report::forceable(ResourceReport::Unmanaged { resource_id: id.clone() }))?;
    }
    disable(env, &Enable { ids: ids.into_iter().collect(), wait: request.wait })
}

fn set_disabled(env: &mut Env<'_>, doc: &mut Document, ids: &[String]) -> Result<Vec<NodeId>, Error> {
    let (found, mut reports) = resources_or_tags(doc, ids);
    reports.extend(fencing_left(env, doc, &found));
    reports.extend(unmanaged(doc, found.iter().copied()).into_iter().map(Report::warning));
    env.settle(reports)?;
    let nodes: Vec<NodeId> = found.into_iter().map(Resource::node).collect();
    nvset::set_meta_of_all(doc, nodes.iter().copied(), "target-role", "Stopped");
    Ok(nodes)
}

/// Disables resources in the running cluster, unless that would affect other resources.
///
/// # Errors
/// As [`disable`]. If others would be affected, the error is followed by the simulation.
pub fn disable_safe(env: &mut Env<'_>, request: &Enable, tolerance: Tolerance) -> Result<(), Error> {
    env.need_live()?;
    // The simulation runs on the very CIB that is saved.
    env.change(|env, doc| {
        let disabled = set_disabled(env, doc, &request.ids)?;
        let affected_resource_list = affected(doc, &disabled, tolerance)?;
        if affected_resource_list.is_empty() {
            return Ok(());
        }
        Err(Error::Invalid(vec![
            Report::new(DisableReport::AffectsOthers {
                disabled_resource_list: request.ids.clone(),
                affected_resource_list,
            }),
            Report::info(DisableReport::Simulation { plaintext_output: forecast::simulation(doc)? }),
        ]))
    })?;
    wait_for_state(env, &request.ids, request.wait, Expected::Stopped)
}

/// Predicts what the running cluster would do if resources were disabled. Nothing is changed.
///
/// # Errors
/// If the resources cannot be disabled, or the simulation fails.
pub fn simulate_disable(
    env: &mut Env<'_>,
    ids: &[String],
    tolerance: Tolerance,
) -> Result<Simulation, Error> {
    env.need_live()?;
    let mut doc = env.load()?;
    let disabled = set_disabled(env, &mut doc, ids)?;
    Ok(Simulation { affected: affected(&doc, &disabled, tolerance)?, text: forecast::simulation(&doc)? })
}

/// The resources outside `disabled` that the next transition affects by more than the tolerance.
fn affected(doc: &Document, disabled: &[NodeId], tolerance: Tolerance) -> Result<Vec<String>, Error> {
    let forecast = Forecast::of(doc)?;
    // For each resource: stops minus starts, and demotions minus promotions.
    let mut balance: BTreeMap<String, [i32; 2]> = BTreeMap::new();
    for action in forecast.state_changes() {
        let [stopped, demoted] = balance.entry(action.resource.to_string()).or_default();
        match action.task {
            Task::Stop => *stopped += 1,
            Task::Start => *stopped -= 1,
            Task::Demote => *demoted += 1,
            Task::Promote => *demoted -= 1,
            _ => {}
        }
    }
    let disabled = disabled.iter().filter_map(|node| Resource::at(doc, *node));
    let own: BTreeSet<&str> =
        disabled.flat_map(|resource| resource.primitives().chain([resource])).map(Resource::id).collect();
    balance.retain(|id, counts| {
        !own.contains(id.as_str())
            && (tolerance == Tolerance::Nothing || counts.iter().any(|count| *count > 0))
    });
    Ok(balance.into_keys().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Pacemaker's digest of an operation without parameters.
    const NO_PARAMETERS: &str = "f2317cad3d54cec5d7d7aa7d0bf35cf8";

    /// The resources that are affected if `A` is disabled while `A` and `B` run on one node.
    fn affected_by_stop(constraint: &str) -> Vec<String> {
        let agent = "class='ocf' provider='pacemaker' type='Dummy'";
        let started = |id: &str, call: u32| {
            format!(
                "<lrm_resource id='{id}' {agent}><lrm_rsc_op id='{id}_last_0' operation_key='{id}_start_0' \
                 operation='start' op-digest='{NO_PARAMETERS}' call-id='{call}' rc-code='0' op-status='0' interval='0' \
                 transition-key='1:1:0:x' transition-magic='0:0;1:1:0:x'/></lrm_resource>"
            )
        };
        let text = format!(
            "<cib validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0' have-quorum='1'><configuration>\
             <crm_config><cluster_property_set id='o'><nvpair id='f' name='stonith-enabled' value='false'/>\
             </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/></nodes>\
             <resources><primitive id='A' {agent}/><primitive id='B' {agent}/></resources>\
             <constraints>{constraint}</constraints></configuration><status><node_state id='1' uname='n1' in_ccm='true' \
             crmd='online' join='member' expected='member'><lrm id='1'><lrm_resources>{}{}</lrm_resources></lrm>\
             </node_state></status></cib>",
            started("A", 1),
            started("B", 2)
        );
        let mut doc = Document::parse(&text).unwrap();
        let node = Resource::find(&doc, "A").unwrap().node();
        nvset::set_meta(&mut doc, node, "target-role", "Stopped");
        let text = forecast::simulation(&doc).unwrap();
        assert!(text.contains("Stop       A"), "{text}");
        affected(&doc, &[node], Tolerance::Nothing).unwrap()
    }

    #[test]
    fn dependent_resources_are_affected() {
        assert_eq!(affected_by_stop(""), Vec::<String>::new());
        assert_eq!(affected_by_stop("<rsc_colocation id='c' rsc='B' with-rsc='A' score='INFINITY'/>"), ["B"]);
    }
}
