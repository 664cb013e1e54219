//! Node standby, maintenance, attributes and utilization.

use cib_model::nvset::{self, SetKind};
use cib_model::{Pairs, id, nodes, properties};
use serde::Serialize;
use xml::{Document, NodeId};

use crate::export::NvSet;
use crate::report::common;
use crate::{Env, Error, Report, Wait, reports};

reports! {
    pub enum NodeReport {
        /// pcs passes on the error of `crm_attribute` here.
        UnknownForAttribute { node: String, name: String } =
            NodeNotFound("unable to set attribute {name}\ncrm_attribute: Could not map name={node} to a UUID\n"),
        UnknownForUtilization { node: String } = NodeNotFound("Unable to find a node: {node}"),
        NoSuchAttribute { node: String, name: String } = Other("attribute: '{name}' doesn't exist for node: '{node}'"),
        /// `matches` holds the id and the value of each pair.
        AmbiguousAttribute { name: String, matches: Vec<(String, String)> } = Other(
            "unable to set attribute {name}\ncrm_attribute: Please choose from one of the matches below and supply the \
             'id' with --attr-id\nMultiple attributes match name={name}{}\n",
            matches.iter().map(|(id, value)| format!("\n  Value: {value} \t(id={id})")).collect::<String>()
        ),
        UtilizationUnused = Other(
            "Utilization attributes configuration has no effect until cluster property option 'placement-strategy' is \
             set to one of the values: 'balanced', 'minimal', 'utilization'"
        ),
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Standby,
    Maintenance,
}

/// The nodes that an operation applies to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Nodes {
    Local,
    All,
    Named(Vec<String>),
}

#[derive(Debug, Clone)]
pub struct SetMode {
    pub mode: Mode,
    pub enabled: bool,
    pub nodes: Nodes,
    pub wait: Wait,
}

/// The sorted names of all nodes that the scheduler knows, including guest and bundle nodes.
pub fn all_names(doc: &Document) -> Vec<String> {
    let cluster = scheduler::ClusterState::read(doc.clone(), &crate::verify::scheduler_options());
    let mut names: Vec<String> = cluster.config.nodes.iter().map(|node| node.name.to_string()).collect();
    names.sort();
    names
}

/// Puts nodes into standby or maintenance, or takes them out.
pub fn set_mode(env: &mut Env<'_>, request: &SetMode) -> Result<(), Error> {
    env.check_wait(request.wait)?;
    let named = match &request.nodes {
        Nodes::Local => Some(vec![env.local_node()?]),
        Nodes::Named(names) => Some(names.clone()),
        Nodes::All => None,
    };
    let attribute = match request.mode {
        Mode::Standby => "standby",
        Mode::Maintenance => "maintenance",
    };
    env.change(|env, doc| {
        let names = named.clone().unwrap_or_else(|| all_names(doc));
        require_known(env, doc, &names)?;
        for name in &names {
            let node = nodes::by_name_or_new(doc, name);
            nodes::set_attribute(doc, node, attribute, if request.enabled { "on" } else { "" });
        }
        Ok(())
    })?;
    env.wait(request.wait)
}

fn require_known(env: &mut Env<'_>, doc: &Document, names: &[String]) -> Result<(), Error> {
    // The configuration usually suffices, and reading it is much cheaper than running the scheduler.
    let configured = nodes::names(doc);
    if names.iter().all(|name| configured.contains(name)) {
        return Ok(());
    }
    let known = all_names(doc);
    let missing = names.iter().filter(|name| !known.contains(name));
    let missing: Vec<Report> = missing
        .map(|name| common::node_not_found(name).meant(name, known.iter().map(String::as_str)))
        .collect();
    if missing.is_empty() { Ok(()) } else { Err(env.fail(missing)) }
}

/// Makes a permanent attribute take effect on configured nodes, by setting it in all of their sets. Unlike [`set_mode`], this
/// can store an explicit `off`.
pub fn enforce_attribute(env: &mut Env<'_>, names: &[String], name: &str, value: &str) -> Result<(), Error> {
    env.change(|env, doc| {
        require_known(env, doc, names)?;
        for node in names {
            let element = nodes::by_name_or_new(doc, node);
            let set_id = format!("nodes-{}", doc.attr(element, "id").unwrap_or_default());
            nvset::assign(doc, element, SetKind::Instance, &set_id, name, value);
        }
        Ok(())
    })
}

/// Sets permanent attributes of a node. An empty value removes the attribute.
pub fn set_attributes(env: &mut Env<'_>, node: &str, pairs: &Pairs) -> Result<(), Error> {
    env.change(|env, doc| {
        let known = nodes::names(doc);
        // Node names are case-insensitive.
        let found = known.iter().find(|name| name.eq_ignore_ascii_case(node));
        let node = found.map_or(node, String::as_str);
        if found.is_some() && pairs.iter().any(|(_, value)| !value.is_empty()) {
            nodes::by_name_or_new(doc, node);
        }
        let Some(element) = nodes::by_name(doc, node) else {
            let name = pairs.iter().next().map_or("", |(name, _)| name).into();
            let report = Report::new(NodeReport::UnknownForAttribute { node: node.into(), name });
            return Err(env.fail([report.meant(node, known.iter().map(String::as_str))]));
        };
        for (name, value) in pairs.iter() {
            let all = nvset::own_pairs(doc.element(element), SetKind::Instance);
            let set = match all.filter(|pair| pair.is_named(name)).collect::<Vec<_>>().as_slice() {
                [] if value.is_empty() => {
                    env.refuse(Report::forceable(NodeReport::NoSuchAttribute {
                        node: node.into(),
                        name: name.into(),
                    }))?;
                    None
                }
                [] => Some(default_set(doc, element)),
                [pair] => doc.parent(pair.node()),
                several => {
                    let text = |text: Option<&str>| text.unwrap_or_default().to_string();
                    let matches = several.iter().map(|pair| (text(pair.id()), text(pair.value()))).collect();
                    return Err(Error::failed(NodeReport::AmbiguousAttribute { name: name.into(), matches }));
                }
            };
            set.into_iter().for_each(|set| nvset::set_pair(doc, set, name, value));
        }
        Ok(())
    })
}

/// The set for new attributes. It is the one that `crm_attribute` uses, because other sets may have a rule.
fn default_set(doc: &mut Document, node: NodeId) -> NodeId {
    let id = id::sanitize(&format!("nodes-{}", doc.attr(node, "id").unwrap_or_default()));
    let found = nvset::sets(doc.element(node), SetKind::Instance).find(|set| set.id() == Some(&id));
    match found.map(|set| set.node()) {
        Some(set) => set,
        None => nvset::append_with_id(doc, node, SetKind::Instance, &id::unique(doc, &id), &[]),
    }
}

/// Warns if the placement strategy ignores utilization.
pub fn warn_if_utilization_unused(env: &mut Env<'_>, doc: &Document) {
    if !matches!(
        properties::configured(doc, "placement-strategy"),
        Some("balanced" | "minimal" | "utilization")
    ) {
        env.warn(NodeReport::UtilizationUnused);
    }
}

/// Sets the capacity of a node. An empty value removes the attribute.
pub fn set_utilization(env: &mut Env<'_>, node: &str, pairs: &Pairs) -> Result<(), Error> {
    env.change(|env, doc| {
        warn_if_utilization_unused(env, doc);
        write_utilization(doc, node, &pairs.sorted(), env.store.is_live())
    })
}

fn write_utilization(
    doc: &mut Document,
    node: &str,
    pairs: &[(&str, &str)],
    is_live: bool,
) -> Result<(), Error> {
    // A running cluster knows remote and guest nodes before they have an entry.
    let has_entry = nodes::by_name(doc, node).is_some();
    if !(has_entry || is_live && all_names(doc).iter().any(|name| name == node)) {
        return Err(Error::failed(NodeReport::UnknownForUtilization { node: node.into() }));
    }
    if let Some(report) = common::invalid_utilization(pairs) {
        return Err(Error::Failed(report));
    }
    let only_removes = pairs.iter().all(|(_, value)| value.is_empty());
    if only_removes && !has_entry {
        return Ok(());
    }
    let element = nodes::by_name_or_new(doc, node);
    if doc.child(element, "utilization").is_none() && !only_removes {
        let id =
            id::unique(doc, &format!("nodes-{}-utilization", doc.attr(element, "id").unwrap_or_default()));
        nvset::append_with_id(doc, element, SetKind::Utilization, &id, &[]);
    }
    nvset::update(doc, element, SetKind::Utilization, pairs);
    Ok(())
}

/// All nodes as data.
#[derive(Debug, Serialize)]
pub struct Config<'a> {
    nodes: Vec<Node<'a>>,
}

#[derive(Debug, Serialize)]
struct Node<'a> {
    id: Option<&'a str>,
    uname: Option<&'a str>,
    description: Option<&'a str>,
    score: Option<&'a str>,
    r#type: Option<&'a str>,
    instance_attributes: Vec<NvSet<'a>>,
    utilization: Vec<NvSet<'a>>,
}

pub fn config(doc: &Document) -> Config<'_> {
    let all = nodes::all(doc).map(|node| Node {
        id: node.id(),
        uname: node.name(),
        description: node.element().attr("description"),
        score: node.element().attr("score"),
        r#type: node.element().attr("type"),
        instance_attributes: NvSet::all(node.element(), "instance_attributes"),
        utilization: NvSet::all(node.element(), "utilization"),
    });
    Config { nodes: all.collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remote_node_gets_its_entry_with_its_utilization() {
        let mut doc = Document::parse(
            "<cib><configuration><nodes/><resources><primitive id='far' class='ocf' provider='pacemaker' \
             type='remote'/></resources></configuration><status/></cib>",
        )
        .unwrap();
        assert!(write_utilization(&mut doc, "far", &[("cpu", "2")], false).is_err());
        assert!(write_utilization(&mut doc, "near", &[("cpu", "2")], true).is_err());
        write_utilization(&mut doc, "far", &[("cpu", "")], true).unwrap();
        assert_eq!(nodes::by_name(&doc, "far"), None);
        write_utilization(&mut doc, "far", &[("cpu", "2")], true).unwrap();
        let node = doc.element(nodes::by_name(&doc, "far").unwrap());
        assert_eq!(
            (node.attr("type"), nvset::value(node, SetKind::Utilization, "cpu")),
            (Some("remote"), Some("2"))
        );
    }
}
