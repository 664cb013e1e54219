//! Writes node attributes to the CIB: the transient ones, and the few permanent ones that the daemon sets itself.

use attributes::status::Status;
use cib::{Operation as CibOperation, options};
use cib_model::nvset::{NvPair, SetKind, append_pair, pairs_below};
use xml::{Document, Element};

use crate::common::{Effects, Shared};

const PACEMAKER_3_FEATURE_SET: &str = "3.20.0";

/// Merges the writer's pending values into the CIB.
pub(crate) fn write_attributes(shared: &Shared, effects: &mut Effects, mut status: Status) {
    let foreign = shared.controller.foreign_members(&shared.cib);
    if foreign.iter().any(|(_, set)| cib_model::text::compare_versions(set, PACEMAKER_3_FEATURE_SET).is_ge())
    {
        status.use_pacemaker_3_ids();
    }
    status.delete_duplicates(&shared.cib);

    let bits = options::CAN_CREATE | options::QUORUM_OVERRIDE;
    if foreign.is_empty() {
        return effects.write_cib(
            &shared.identity.name,
            CibOperation::Modify,
            "status",
            bits | options::MIXED_UPDATE,
            Some(status.document()),
        );
    }

    // Pacemaker 3 has no mixed updates. Its copy would keep a deleted promotion score or fail count.
    let (deleted, rest) = status.split();
    for path in deleted {
        effects.write_cib(
            &shared.identity.name,
            CibOperation::Delete,
            &path,
            options::XPATH | options::QUORUM_OVERRIDE,
            None,
        );
    }
    effects.write_cib(&shared.identity.name, CibOperation::Modify, "status", bits, Some(&rest));
}

/// Deletes a node's transient attributes from the CIB.
pub(super) fn erase_attributes(effects: &mut Effects, own_name: &str, node: &str) {
    let xpath = format!("//node_state[@uname='{node}']/transient_attributes");
    effects.write_cib(
        own_name,
        CibOperation::Delete,
        &xpath,
        options::XPATH | options::QUORUM_OVERRIDE,
        None,
    );
}

/// Applies the `PCMK_node_start_state` of a remote node, or else of this one.
pub(crate) fn apply_start_state(shared: &Shared, effects: &mut Effects, remote: Option<&str>, state: &str) {
    let standby = match state {
        "standby" => "on",
        "online" => "off",
        "default" => return,
        other => {
            let text = format!(
                "Ignoring PCMK_node_start_state={other}: valid values are standby, online and default"
            );
            return effects.warning("pacemaker-controld", &text);
        }
    };
    let node = remote.unwrap_or(&shared.identity.name);
    let text = format!("{node} joins with standby={standby}, as set by PCMK_node_start_state");
    effects.notice("pacemaker-controld", &text);
    set_node_attribute(shared, effects, remote, "standby", Some(standby));
}

/// Sets a permanent attribute of a remote node, or else of this one, or removes it.
pub(crate) fn set_node_attribute(
    shared: &Shared,
    effects: &mut Effects,
    remote: Option<&str>,
    name: &str,
    value: Option<&str>,
) {
    let id = remote.map_or_else(|| shared.identity.id.to_string(), str::to_string);
    let known =
        shared.cib.root_element().path(&["configuration", "nodes"]).and_then(|nodes| nodes.find_id(&id));
    let pair = known.into_iter().flat_map(pairs_below).find(|pair| pair.is_named(name));
    if (value.is_none() || remote.is_some()) && pair.and_then(NvPair::value) == value {
        return;
    }
    let ids = pair.and_then(|pair| Some((pair.set()?.id()?.to_string(), pair.id()?.to_string())));
    let (set, pair) = ids.unwrap_or_else(|| (format!("nodes-{id}"), format!("nodes-{id}-{name}")));
    let Some(value) = value else {
        let mut gone = Document::new(NvPair::ELEMENT);
        let root = gone.root();
        gone.set_attr(root, "id", &pair);
        return effects.write_cib(
            &shared.identity.name,
            CibOperation::Delete,
            "nodes",
            options::QUORUM_OVERRIDE,
            Some(&gone),
        );
    };
    let mut nodes = Document::new("nodes");
    let root = nodes.root();
    let node =
        nodes.append_with(root, "node", &[("id", &id), ("uname", remote.unwrap_or(&shared.identity.name))]);
    if remote.is_some() {
        nodes.set_attr(node, "type", "remote");
    }
    let set = nodes.append_with(node, SetKind::Instance.element(), &[("id", &set)]);
    append_pair(&mut nodes, set, &pair, name, value);
    let bits = options::CAN_CREATE | options::QUORUM_OVERRIDE;
    effects.write_cib(&shared.identity.name, CibOperation::Modify, "nodes", bits, Some(&nodes));
}

/// Whether a patch deletes all transient attributes of a node. The deleting node may have known less than the attribute
/// writer: a partitioned DC considers all others lost until it hears from them again, and a lost node may be back with new
/// values.
pub(super) fn loses_attributes(patch: Element<'_>) -> bool {
    patch.children_named("change").any(|change| {
        let path = change.attr("path").unwrap_or("");
        change.attr("operation") == Some("delete")
            && path.starts_with("/cib/status")
            && !["/lrm", "/nvpair", "/tickets"].iter().any(|other| path.contains(other))
    })
}
