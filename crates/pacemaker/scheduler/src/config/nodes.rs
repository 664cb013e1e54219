//! The nodes that are listed or implied.

use base::Score;
use cib_model::fast_hash::FastMap;
use cib_model::nvset::SetKind;
use cib_model::text::{Str, Table, numeric_cmp};
use xml::Document;

use super::definition::add_values;
use super::{Configuration, keyword};
use crate::{NodeIdx, ResourceIdx};

/// Node attributes by name.
pub type Attributes = FastMap<Str, Str>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeKind {
    Cluster,
    Remote,
    /// Includes bundle nodes.
    Guest,
}

#[derive(Debug, Clone)]
pub struct Node {
    pub id: Str,
    pub name: Str,
    pub kind: NodeKind,
    /// Whether it has an element in `<nodes>`.
    pub is_listed: bool,
    /// The `score` attribute. The node's state has the base score in effect.
    pub configured_score: Score,
    pub connection: Option<ResourceIdx>,
    /// For a bundle node: the bundle and the number of the replica.
    pub replica: Option<(ResourceIdx, usize)>,
    /// The node's state has the attributes in effect.
    pub configured_attributes: Table,
    pub utilization: Table,
}

impl Node {
    pub fn is_cluster_node(&self) -> bool {
        self.kind == NodeKind::Cluster
    }

    pub fn is_guest(&self) -> bool {
        self.kind == NodeKind::Guest
    }
}

/// Finds nodes without regard to case.
#[derive(Debug, Clone, Default)]
pub(super) struct Names {
    by_name: FastMap<Str, NodeIdx>,
    by_id: FastMap<Str, NodeIdx>,
}

impl Names {
    pub(super) fn named(&self, name: &str) -> Option<NodeIdx> {
        self.by_name.get(&lower_case(name)).copied()
    }

    pub(super) fn with_id(&self, id: &str) -> Option<NodeIdx> {
        self.by_id.get(&lower_case(id)).copied()
    }
}

fn lower_case(text: &str) -> Str {
    if text.bytes().any(|byte| byte.is_ascii_uppercase()) {
        text.to_ascii_lowercase().into()
    } else {
        text.into()
    }
}

/// Reads the configured nodes.
pub(super) fn read(config: &mut Configuration, cib: &Document) {
    const KINDS: [(&str, NodeKind); 3] =
        [("member", NodeKind::Cluster), ("normal", NodeKind::Cluster), ("remote", NodeKind::Remote)];
    for listed in cib_model::nodes::all(cib) {
        let Some(id) = listed.id() else {
            config.messages.error("Ignoring <node> entry in configuration without id");
            continue;
        };
        let (element, name) = (listed.element(), listed.name().unwrap_or(id));
        let kind = element.attr("type").unwrap_or("member");
        if kind.eq_ignore_ascii_case("ping") {
            continue;
        }
        let Some(kind) = keyword(kind, &KINDS) else {
            config
                .messages
                .error(format!("Ignoring node {name} with unrecognized type '{kind}', and all later nodes"));
            break;
        };
        if config.node_named(name).is_some() {
            config.messages.warning(format!("More than one node entry has name '{name}'"));
        }
        let (node, input) = (add(config, id, name, kind), config.rule_input());
        let node = &mut config.nodes[node];
        node.is_listed = true;
        node.configured_score =
            element.attr("score").and_then(|text| config.options.score(text)).unwrap_or_default();
        let owner = [element.id()];
        add_values(
            cib,
            &owner,
            SetKind::Instance,
            &input,
            &mut config.recheck,
            &mut node.configured_attributes,
        );
        add_values(cib, &owner, SetKind::Utilization, &input, &mut config.recheck, &mut node.utilization);
    }
}

/// The node of a connection, which is added unless it exists.
pub(super) fn imply(config: &mut Configuration, name: &str) -> NodeIdx {
    config.node_named(name).unwrap_or_else(|| add(config, name, name, NodeKind::Remote))
}

fn add(config: &mut Configuration, id: &str, name: &str, kind: NodeKind) -> NodeIdx {
    let position =
        config.node_order.partition_point(|other| numeric_cmp(&config.nodes[*other].name, name).is_lt());
    let node = config.nodes.push(Node {
        id: id.into(),
        name: name.into(),
        kind,
        is_listed: false,
        configured_score: Score::ZERO,
        connection: None,
        replica: None,
        configured_attributes: Table::default(),
        utilization: Table::default(),
    });
    config.node_order.insert(position, node);
    config.node_names.by_name.entry(lower_case(name)).or_insert(node);
    config.node_names.by_id.entry(lower_case(id)).or_insert(node);
    node
}
