//! The nodes that are listed or implied.

use base::Score;
use cib_model::fast_hash::FastMap;
use cib_model::nvset::SetKind;
use cib_model::text::{Str, Table, numeric_cmp};
use xml::{Document, Element};

use super::definition::add_values;
use super::{Configuration, keyword, section};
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
    fn new(id: &str, name: &str, kind: NodeKind) -> Node {
        Node {
            id: id.into(),
            name: name.into(),
            kind,
            is_listed: false,
            configured_score: Score::ZERO,
            connection: None,
            replica: None,
            configured_attributes: Table::default(),
            utilization: Table::default(),
        }
    }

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

/// The values of `type`. A ping node only votes, so it does not exist for the scheduler.
const TYPES: [(&str, Option<NodeKind>); 4] = [
    ("member", Some(NodeKind::Cluster)),
    ("normal", Some(NodeKind::Cluster)),
    ("ping", None),
    ("remote", Some(NodeKind::Remote)),
];

/// A `<node>` that has an ID.
struct Entry<'a> {
    element: Element<'a>,
    id: &'a str,
    name: &'a str,
    type_name: &'a str,
}

impl<'a> Entry<'a> {
    fn of(element: Element<'a>) -> Option<Entry<'a>> {
        let id = element.attr("id")?;
        Some(Entry {
            element,
            id,
            name: element.attr("uname").unwrap_or(id),
            type_name: element.attr("type").unwrap_or("member"),
        })
    }

    fn values(&self, config: &mut Configuration, kind: SetKind) -> Table {
        let mut values = Table::default();
        add_values(
            &config.cib,
            &[self.element.id()],
            kind,
            &config.rule_input(),
            &mut config.recheck,
            &mut values,
        );
        values
    }

    fn to_node(&self, config: &mut Configuration, kind: NodeKind) -> Node {
        let score = self.element.attr("score").and_then(|text| config.options.score(text));
        Node {
            is_listed: true,
            configured_score: score.unwrap_or_default(),
            configured_attributes: self.values(config, SetKind::Instance),
            utilization: self.values(config, SetKind::Utilization),
            ..Node::new(self.id, self.name, kind)
        }
    }
}

/// Reads the configured nodes.
pub(super) fn read(config: &mut Configuration, cib: &Document) {
    let elements = section(cib, "nodes").into_iter().flat_map(|all| all.children_named("node"));
    for entry in elements.map(Entry::of) {
        let Some(entry) = entry else {
            config.messages.error("Ignoring <node> entry in configuration without id");
            continue;
        };
        let Some(kind) = keyword(entry.type_name, &TYPES) else {
            config.messages.error(format!(
                "Ignoring node {} with unrecognized type '{}', and all later nodes",
                entry.name, entry.type_name
            ));
            return;
        };
        if let Some(kind) = kind {
            let node = entry.to_node(config, kind);
            add(config, node);
        }
    }
}

/// The node of a connection, which is added unless it exists.
pub(super) fn imply(config: &mut Configuration, name: &str) -> NodeIdx {
    config.node_named(name).unwrap_or_else(|| add(config, Node::new(name, name, NodeKind::Remote)))
}

/// Of several nodes with one name or ID, lookups find the first.
fn add(config: &mut Configuration, node: Node) -> NodeIdx {
    let position = config
        .node_order
        .partition_point(|other| numeric_cmp(&config.nodes[*other].name, &node.name).is_lt());
    let index = config.nodes.push(node);
    config.node_order.insert(position, index);

    let Node { id, name, .. } = &config.nodes[index];
    config.node_names.by_id.entry(lower_case(id)).or_insert(index);
    let first = *config.node_names.by_name.entry(lower_case(name)).or_insert(index);
    if first != index {
        config.messages.warning(format!("More than one node entry has name '{name}'"));
    }
    index
}
