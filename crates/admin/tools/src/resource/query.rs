//! Queries about resources.

use base::ExitCode;
use scheduler::config::Kind;
use scheduler::{ClusterState, ResourceIdx, Role};
use status::{Outside, Sections, Show, tree};
use xml::Document;

use super::{find, find_configured, unpacked};
use crate::options::Parsed;
use crate::output::{answer, is_xml, verbatim};
use crate::session;
use crate::{err, out, out_raw};

/// Loads the CIB from the place that the options select.
pub(super) fn load(parsed: &Parsed) -> Result<Document, ExitCode> {
    match parsed.value("xml-file") {
        None => session::load_cib("crm_resource").map(|(_, doc)| doc),
        Some(path) => pacemaker_client::read_document(path.as_ref()).map_err(|error| {
            err(&format!("crm_resource: {error}"));
            session::failed(error.exit())
        }),
    }
}

pub(super) fn list(parsed: &Parsed) -> Result<(), ExitCode> {
    let doc = load(parsed)?;
    if parsed.has("list-cts") {
        let cluster = session::cluster(&doc);
        cluster.config.top_level.iter().for_each(|rsc| print_cts_record(&cluster, *rsc));
        let constraints = doc.root_element().path(&["configuration", "constraints"]);
        for colocation in constraints.into_iter().flat_map(|all| all.children_named("rsc_colocation")) {
            let fields = ["id", "rsc", "with-rsc", "score", "rsc-role", "with-rsc-role"];
            let fields = fields.map(|name| colocation.attr(name).unwrap_or("NA"));
            out(&format!("Constraint rsc_colocation {}", fields.join(" ")));
        }
        return Ok(());
    }
    if parsed.has("list-raw") {
        let cluster = session::cluster(&doc);
        let mut ids = Vec::new();
        cluster.config.top_level.iter().for_each(|rsc| instance_ids(&cluster, *rsc, &mut ids));
        if ids.is_empty() {
            err("crm_resource: NO resources configured");
            return Err(session::failed(ExitCode::NOSUCH));
        }
        answer(
            || ids.iter().map(|id| format!("{id}\n")).collect(),
            |answer, root| items(answer, root, "resource names", ids.iter().map(|id| ("resource", *id))),
        );
        return Ok(());
    }
    let cluster = session::cluster(&doc);
    let mut show = Show::default();
    (show.inactive, show.pending) = (true, true);
    let sections = Sections { nodes: false, ..Sections::SHORT };
    if is_xml() {
        answer(String::new, |doc, root| {
            status::xml::xml(doc, root, &cluster, &show, &sections, &Outside::default());
        });
    } else {
        let items = status::sections(&cluster, &show, &sections, &Outside::default());
        for line in tree::text(&items).lines() {
            out(&without_node(&cluster, line));
        }
    }
    if cluster.config.top_level.is_empty() {
        err("crm_resource: Error performing operation: No such object");
        return Err(ExitCode::NOSUCH);
    }
    Ok(())
}

/// Prints a resource and its members in the format that Pacemaker's cluster test suite parses.
fn print_cts_record(cluster: &ClusterState, rsc: ResourceIdx) {
    // The suite reads only these flags, at these positions.
    let resource = cluster.resource(rsc);
    let bits =
        [(resource.is_orphan, 0x1), (cluster.resource_state(rsc).managed, 0x2), (resource.is_unique, 0x20)];
    let flags: u64 = bits.iter().filter(|(is_set, _)| *is_set).map(|(_, bit)| bit).sum();
    let fields = [
        Some(resource.kind().name()),
        Some(&*resource.id),
        Some(cluster.history_name(rsc).as_str()),
        resource.parent.map(|parent| &*cluster.resource(parent).id),
        resource.agent().provider.as_deref(),
        resource.agent().class.as_deref(),
        resource.agent().kind.as_deref(),
        cluster.current_node(rsc).map(|node| cluster.node_name(node)),
    ];
    let fields = fields.map(|field| field.unwrap_or("NA")).join(" ");
    let needs_quorum = u8::from(!resource.is_fence_device);
    out(&format!("Resource: {fields} {needs_quorum} {flags} {flags:#018x}"));
    resource.children.iter().for_each(|child| print_cts_record(cluster, *child));
}

/// Adds the ids of the primitives in a resource, with each instance of a clone.
fn instance_ids<'c>(cluster: &'c ClusterState, rsc: ResourceIdx, ids: &mut Vec<&'c str>) {
    let resource = cluster.resource(rsc);
    if resource.children.is_empty() {
        ids.push(&resource.id);
    }
    resource.children.iter().for_each(|child| instance_ids(cluster, *child, ids));
}

/// A list of names and values in an XML answer.
fn items<'a>(
    answer: &mut Document,
    root: xml::NodeId,
    title: &str,
    items: impl ExactSizeIterator<Item = (&'a str, &'a str)>,
) {
    let list = answer.append_with(root, "list", &[("name", title), ("count", &items.len().to_string())]);
    for (name, value) in items {
        let item = answer.append_with(list, "item", &[("name", name)]);
        answer.append_text(item, value);
    }
}

/// `--get-parameter`: the value that the scheduler uses, after templates, inheritance, defaults and rules.
pub(super) fn parameter(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let name = parsed.value("get-parameter").unwrap_or_default();
    let cluster = session::cluster(&load(parsed)?);
    let rsc = unpacked(&cluster, id)?;
    let id = cluster.resource(rsc).id.clone();
    let (node, active) = (cluster.current_node(rsc), cluster.resource_state(rsc).active_on.len());
    if active > 1 {
        err(&format!("{id} is active on more than one node, returning the default value for {name}"));
    }
    let resource = cluster.resource(rsc);
    let value = if parsed.has("element") {
        resource.definition.attributes.get(name).map(str::to_string)
    } else if parsed.has("meta") {
        resource.meta.get(name).map(str::to_string)
    } else if parsed.has("utilization") {
        resource.utilization.get(name).map(str::to_string)
    } else {
        cluster.parameters_on(rsc, node.filter(|_| active == 1)).get(name).map(str::to_string)
    };
    match value {
        Some(value) => answer(
            || format!("{value}\n"),
            |answer, root| items(answer, root, "attributes", [(name, value.as_str())].into_iter()),
        ),
        // Upstream exits with 0 here, and agents rely on that.
        None => err(&format!("Attribute '{name}' not found for '{id}'")),
    }
    Ok(())
}

/// The list of resources shows their state, but not their node.
fn without_node(cluster: &ClusterState, line: &str) -> String {
    let Some((head, state)) = line.split_once("):\t ") else { return line.to_string() };
    let is_node = |word: &str| cluster.config.nodes.iter().any(|n| &*n.name == word);
    let words: Vec<&str> = state.split(' ').filter(|w| !is_node(w)).collect();
    format!("{head}):\t {}", words.join(" "))
}

pub(super) fn xml(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let doc = load(parsed)?;
    let node = find_configured(&doc, id)?;
    let cluster = session::cluster(&doc);
    let mut show = Show::default();
    (show.inactive, show.only_rscs) = (true, vec![id.to_string()]);
    let sections = Sections { nodes: false, ..Sections::SHORT };
    if is_xml() {
        answer(String::new, |answer, root| {
            let place = answer.append(root, "resource_config");
            status::xml::xml(answer, place, &cluster, &show, &sections, &Outside::default());
            // Here the resource is not wrapped in a list.
            if let Some(list) = answer.child(place, "resources") {
                for resource in answer.child_elements(list) {
                    answer.move_to(resource, place, None);
                }
                answer.remove(list);
            }
            let text = answer.append(place, "xml");
            verbatim(answer, text, &doc.node_to_pretty(node));
        });
        return Ok(());
    }
    match cluster.find(id).filter(|r| cluster.resource(*r).children.is_empty()) {
        Some(rsc) => {
            let node = cluster.current_node(rsc);
            out(&status::resources::primitive_line(&cluster, rsc, id, node, &show));
        }
        None => {
            let text = tree::text(&status::sections(&cluster, &show, &sections, &Outside::default()));
            for line in text.lines().skip(1) {
                out(line.strip_prefix("  * ").unwrap_or(line));
            }
        }
    }
    out("Resource XML:");
    out_raw(&doc.node_to_pretty(node));
    Ok(())
}

pub(super) fn locate(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let doc = load(parsed)?;
    let cluster = session::cluster(&doc);
    let rsc = unpacked(&cluster, id)?;
    // The id of an anonymous clone's child stands for all its instances; `name:0` stands for one.
    let top = cluster.config.outermost(rsc);
    let is_clone = |rsc: ResourceIdx| cluster.resource(rsc).kind() == Kind::Clone;
    let parts = if is_clone(rsc) {
        cluster.resource(rsc).children.clone()
    } else if is_clone(top) && &*cluster.resource(rsc).id != id && !cluster.resource(rsc).is_unique {
        cluster.resource(top).children.clone()
    } else {
        vec![rsc]
    };
    let places =
        |part: ResourceIdx| cluster.resource_state(part).active_on.iter().map(move |node| (part, *node));
    let mut found: Vec<_> = parts.into_iter().flat_map(places).collect();
    // The latest instance comes first.
    found.reverse();
    if is_xml() {
        answer(String::new, |doc, root| {
            let list = doc.append_with(root, "nodes", &[("resource", id)]);
            for (instance, node) in &found {
                let place = doc.append(list, "node");
                doc.append_text(place, cluster.node_name(*node));
                if cluster.role(*instance) == Role::Promoted {
                    doc.set_attr(place, "state", "promoted");
                }
            }
        });
        return Ok(());
    }
    let quiet = parsed.has("quiet");
    if found.is_empty() {
        if !quiet {
            err(&format!("resource {id} is NOT running"));
        }
        return Ok(());
    }
    for (instance, node) in found {
        let name = cluster.node_name(node);
        if quiet {
            out(name);
            continue;
        }
        let promoted = if cluster.role(instance) == Role::Promoted { " Promoted" } else { "" };
        out(&format!("resource {id} is running on: {name}{promoted}"));
    }
    Ok(())
}

pub(super) fn property(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let doc = load(parsed)?;
    let node = find(&doc, id)?;
    let name = parsed.value("get-property").unwrap_or_default();
    match doc.attr(node, name) {
        Some(value) => {
            out(value);
            Ok(())
        }
        None => Err(session::failed(ExitCode::NOSUCH)),
    }
}
