//! Applies suggested commands to a copy of the CIB.

use cib_model::nvset::{self, SetKind};
use scheduler::{Schedule, Settings};
use status::Remedy;
use xml::{Document, Element, NodeId};

use super::is_left_over;
use crate::what_if::{Error, Trial};

/// Whether [`after`] can apply a remedy.
pub(super) fn covers(remedy: &Remedy) -> bool {
    matches!(
        remedy,
        Remedy::EnableResource(_)
            | Remedy::ManageResource(_)
            | Remedy::SetMeta { .. }
            | Remedy::CleanUpResource(_)
            | Remedy::ClearResource(_)
            | Remedy::MoveResource { .. }
            | Remedy::StartNode(_)
            | Remedy::EndStandby(_)
            | Remedy::EndMaintenance(_)
            | Remedy::DeleteTransientAttribute { .. }
            | Remedy::SetProperty { .. }
            | Remedy::CreateFenceDevice
    )
}

/// The schedule after the commands. The cluster comes to rest after each, as it does when they are typed.
pub(super) fn after(cib: &Document, settings: &Settings, commands: &[Remedy]) -> Result<Schedule, Error> {
    let mut trial = Trial::without_assumptions(cib.clone(), settings.now_s, settings.zone)?;
    let cluster = trial.cluster();
    let joining = cluster.nodes().filter(|(node, state)| node.is_cluster_node() && state.pending);
    let joining: Vec<String> = joining.map(|(node, _)| node.name.to_string()).collect();
    if !joining.is_empty() {
        trial.join(joining)?;
    }

    for command in commands {
        match command {
            Remedy::CleanUpResource(id) => trial.clean_up(Some(id))?,
            Remedy::StartNode(node) => trial.join(vec![node.clone()])?,
            Remedy::MoveResource { .. } => trial.move_temporarily(edited(trial.cib(), command))?,
            _ => trial.replace(edited(trial.cib(), command)),
        }
        trial.settle(Default::default())?;
    }
    Ok(scheduler::schedule(trial.cib().clone(), settings)?)
}

fn edited(cib: &Document, command: &Remedy) -> Document {
    let mut cib = cib.clone();
    match command {
        Remedy::EnableResource(id) => unset_meta(&mut cib, id, "target-role"),
        Remedy::ManageResource(id) => unset_meta(&mut cib, id, "is-managed"),
        Remedy::SetMeta { resource, name, value } => {
            if let Some(owner) = resource_element(&cib, resource).map(Element::id) {
                nvset::update(&mut cib, owner, SetKind::Meta, &[(name, value)]);
            }
        }
        Remedy::ClearResource(id) => remove(&mut cib, |element| {
            element.name() == "rsc_location"
                && element.attr("rsc") == Some(id)
                && element.attr("id").is_some_and(is_left_over)
        }),
        Remedy::MoveResource { resource, node } => {
            let values =
                [("id", "relevo-why-move"), ("rsc", resource), ("node", node), ("score", "INFINITY")];
            if let Some(constraints) = section(&cib, "constraints") {
                cib.append_with(constraints, "rsc_location", &values);
            }
        }
        Remedy::EndStandby(node) => unset_attribute(&mut cib, "node", node, "standby"),
        Remedy::EndMaintenance(node) => unset_attribute(&mut cib, "node", node, "maintenance"),
        Remedy::DeleteTransientAttribute { node, name } => {
            unset_attribute(&mut cib, "node_state", node, name)
        }
        Remedy::SetProperty { name, value } => {
            let properties = section(&cib, "crm_config").map(|section| cib.element(section));
            let pairs =
                properties.into_iter().flat_map(nvset::pairs_below).filter(|pair| pair.is_named(name));
            for pair in Vec::from_iter(pairs.map(|pair| pair.node())) {
                cib.set_attr(pair, "value", &value.to_string());
            }
        }
        Remedy::CreateFenceDevice => {
            let values = [("id", "relevo-why-device"), ("class", "stonith"), ("type", "fence_ipmilan")];
            if let Some(resources) = section(&cib, "resources") {
                cib.append_with(resources, "primitive", &values);
            }
        }
        _ => {}
    }
    cib
}

fn section(cib: &Document, name: &str) -> Option<NodeId> {
    cib.root_element().path(&["configuration", name]).map(Element::id)
}

fn resource_element<'a>(cib: &'a Document, id: &str) -> Option<Element<'a>> {
    cib.element(section(cib, "resources")?).descendants().find(|element| element.attr("id") == Some(id))
}

fn remove(cib: &mut Document, matches: impl Fn(Element<'_>) -> bool) {
    let found = cib.root_element().descendants().filter(|element| matches(*element));
    for element in Vec::from_iter(found.map(Element::id)) {
        cib.remove(element);
    }
}

fn unset_meta(cib: &mut Document, id: &str, name: &str) {
    let Some(resource) = resource_element(cib, id) else { return };
    for pair in nvset::pairs_to_edit(resource, SetKind::Meta, name) {
        cib.remove(pair);
    }
}

/// `owner` is the element that holds the permanent or the transient attributes of a node.
fn unset_attribute(cib: &mut Document, owner: &str, node: &str, name: &str) {
    remove(cib, |pair| {
        let mut lineage = std::iter::successors(Some(pair), |element| element.parent());
        pair.attr("name") == Some(name)
            && lineage.any(|element| element.name() == owner && element.attr("uname") == Some(node))
    });
}
