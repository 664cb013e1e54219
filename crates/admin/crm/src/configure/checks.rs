//! Checks that go beyond the schema: agents and their parameters, operations, options, and what constraints name.

use std::collections::{HashMap, HashSet};

use admin::agent::Metadata;
use admin::resource::KNOWN_META;
use admin::validation::{self, ValueReport};
use cib_model::nvset::{self, NvPair, NvSet, SetKind};
use cib_model::properties::{self, PROPERTIES};
use crm_lang::{Key, Kind, OPERATION_ATTRIBUTES, Object, compare, objects};
use xml::Document;

use super::agents::{Agents, Primitive, advised_timeout};
use crate::output::{error, warn};

/// The meta attributes of groups and clones, besides those of primitives.
pub(super) const CONTAINER_META: &[&str] = &[
    "clone-max",
    "clone-min",
    "clone-node-max",
    "globally-unique",
    "interleave",
    "notify",
    "ordered",
    "promotable",
    "promoted-max",
    "promoted-node-max",
];
/// Meta attributes that are valid but rare or deprecated.
const OTHER_META: &[&str] = &[
    "collocated",
    "container",
    "description",
    "master-max",
    "master-node-max",
    "provides",
    cib_model::vip::OWNER,
    cib_model::vip::QUORUM,
    cib_model::vip::ROLE_CHECK,
];

#[derive(Debug, Clone, PartialEq, Eq, Hash, thiserror::Error)]
#[error("{object}: {problem}")]
pub(super) struct Finding {
    object: String,
    problem: Problem,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, thiserror::Error)]
enum Problem {
    #[error("no such resource agent: {0} is not installed here or has no metadata")]
    NoAgent(String),
    #[error("required parameter \"{0}\" not defined")]
    MissingParameter(String),
    #[error("parameter \"{name}\" is not known to {agent}{}", did_you_mean(.near.as_deref()))]
    UnknownParameter { name: String, agent: String, near: Option<String> },
    #[error("parameter \"{name}\" must be unique, but {other} has the same value")]
    NotUnique { name: String, other: String },
    #[error("the agent does not list the action {0} in its metadata")]
    UnknownAction(String),
    #[error("timeout {timeout} for {action} is smaller than the advised {advised}")]
    ShortTimeout { action: String, timeout: String, advised: String },
    #[error("the interval of {0} must be 0")]
    Recurring(String),
    #[error("two {0} operations have the same interval, so only one of them is used")]
    SameInterval(String),
    #[error("unknown attribute '{name}'{}", did_you_mean(.near.as_deref()))]
    UnknownOption { name: String, near: Option<String> },
    #[error("{text}{}", did_you_mean(.near.as_deref()))]
    InvalidValue { text: String, near: Option<String> },
    #[error("{}", ValueReport::NoValue { option_name: name.clone() })]
    NoValue { name: String },
    #[error("{0} is given twice in one set, and only the first value is used")]
    Repeated(String),
    #[error("referenced node {0} does not exist")]
    UnknownNode(String),
    #[error("{member} is a member of {container}; apply the constraint to {container}")]
    ConstrainedMember { member: String, container: String },
    #[error("a remote connection cannot be a member of {0}; the cluster would not know its node")]
    ContainedConnection(String),
    #[error("{0} does not exist")]
    Dangling(String),
}

fn did_you_mean(near: Option<&str>) -> String {
    near.map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default()
}

impl Finding {
    /// Whether a commit needs force. The other findings are warnings.
    pub fn is_error(&self) -> bool {
        matches!(
            self.problem,
            Problem::NoAgent(_)
                | Problem::MissingParameter(_)
                | Problem::UnknownParameter { .. }
                | Problem::InvalidValue { .. }
                | Problem::ContainedConnection(_)
        )
    }
}

pub(super) fn print(findings: &[Finding], is_forced: bool) {
    findings
        .iter()
        .for_each(|finding| if finding.is_error() && !is_forced { error(finding) } else { warn(finding) });
}

/// The findings about a whole configuration.
pub(super) fn all(doc: &Document) -> Vec<Finding> {
    Checker::new(doc, &mut Agents::default()).check(&objects(doc))
}

/// The findings that `after` has and `before` did not have.
pub(super) fn introduced(before: &Document, after: &Document) -> Vec<Finding> {
    let changed: HashSet<Key<'_>> = compare::changed(before, after).into_iter().map(Object::key).collect();
    // A primitive also depends on its template and its containers.
    let is_affected = |object: &Object<'_>| {
        let mut outward = std::iter::successors(Some(*object), |inner| inner.container());
        outward.any(|object| changed.contains(&object.key()))
            || object.element.attr("template").is_some_and(|id| changed.contains(&Key::Id(id)))
    };
    let mut agents = Agents::default();
    let affected: Vec<Object<'_>> = objects(after).into_iter().filter(is_affected).collect();
    let mut found = Checker::new(after, &mut agents).check(&affected);
    if !found.is_empty() {
        let keys: HashSet<Key<'_>> = affected.into_iter().map(Object::key).collect();
        let former: Vec<Object<'_>> =
            objects(before).into_iter().filter(|object| keys.contains(&object.key())).collect();
        let known: HashSet<Finding> = Checker::new(before, &mut agents).check(&former).into_iter().collect();
        found.retain(|finding| !known.contains(finding));
    }
    found
}

/// The findings that `after` has and `before` did not have, for `relevo apply`.
pub fn introduced_findings(before: &Document, after: &Document) -> Vec<validation::Finding> {
    let convert = |it: Finding| validation::Finding {
        text: it.to_string(),
        // crmsh only warns. In a file, this is usually a renamed resource that would run beside its predecessor.
        is_error: it.is_error() || matches!(it.problem, Problem::NotUnique { .. }),
        object: it.object,
    };
    introduced(before, after).into_iter().map(convert).collect()
}

/// An agent, and the names and values of parameters whose combination must be unique among its resources.
type UniqueValues<'d> = (String, Vec<(String, Option<&'d str>)>);

struct Checker<'a, 'd> {
    doc: &'d Document,
    agents: &'a mut Agents,
    by_id: HashMap<&'d str, Object<'d>>,
    nodes: Vec<String>,
    /// The primitives that have each combination, for the agents that have been looked at.
    unique: HashMap<UniqueValues<'d>, Vec<&'d str>>,
    indexed_agents: HashSet<String>,
    problems: Vec<Problem>,
}

impl<'a, 'd> Checker<'a, 'd> {
    fn new(doc: &'d Document, agents: &'a mut Agents) -> Checker<'a, 'd> {
        let by_id = objects(doc)
            .into_iter()
            .filter(|object| matches!(object.key(), Key::Id(_)))
            .map(|object| (object.id(), object));
        let nodes = cib_model::nodes::names(doc);
        let (unique, indexed_agents, problems) = Default::default();
        Checker { doc, agents, by_id: by_id.collect(), nodes, unique, indexed_agents, problems }
    }

    fn check(mut self, objects: &[Object<'d>]) -> Vec<Finding> {
        let mut findings = Vec::new();
        for object in objects {
            self.options(*object);
            self.references(*object);
            if let Some(container) = object.container()
                && Primitive::of(*object).is_some_and(|primitive| primitive.agent().is_remote_connection())
            {
                self.problems.push(Problem::ContainedConnection(container.id().into()));
            }
            if let Some(primitive) = Primitive::of(*object).filter(|primitive| primitive.has_metadata()) {
                self.primitive(primitive);
            }
            findings.extend(
                self.problems.drain(..).map(|problem| Finding { object: object.name().into(), problem }),
            );
        }
        findings
    }

    fn primitive(&mut self, primitive: Primitive<'d>) {
        let agent = primitive.agent();
        match self.agents.metadata(&agent) {
            Some(metadata) => {
                self.parameters(primitive, &metadata);
                self.uniqueness(primitive, &metadata);
                self.operations(primitive, &metadata);
            }
            // In an opt-in cluster an agent need not be installed on every node.
            None if properties::configured(self.doc, "symmetric-cluster").and_then(base::parse_bool)
                == Some(false) => {}
            None => self.problems.push(Problem::NoAgent(agent.to_string())),
        }
    }

    fn parameters(&mut self, primitive: Primitive<'d>, metadata: &Metadata) {
        let given: HashSet<&str> =
            primitive.parameters().chain(primitive.inherited_parameters()).map(|(name, _)| name).collect();
        // A template leaves the rest to its primitives.
        if primitive.object.kind == Kind::Primitive {
            for parameter in metadata.missing_parameters(|name| given.contains(name)) {
                self.problems.push(Problem::MissingParameter(parameter.name.clone()));
            }
        }
        for (name, _) in primitive.parameters().filter(|(name, _)| !metadata.accepts(name)) {
            let known = metadata.parameters.iter().map(|parameter| parameter.name.as_str());
            let near = base::nearest(name, known).map(str::to_string);
            self.problems.push(Problem::UnknownParameter {
                name: name.into(),
                agent: metadata.name.to_string(),
                near,
            });
        }
    }

    fn uniqueness(&mut self, primitive: Primitive<'d>, metadata: &Metadata) {
        let groups = metadata.unique_groups();
        let combinations = |primitive: Primitive<'d>| {
            let entry = |name: &&str| {
                (
                    name.to_string(),
                    primitive.parameters().find(|(own, _)| own == name).and_then(|(_, value)| value),
                )
            };
            let all = groups.values().map(|names| names.iter().map(entry).collect::<Vec<_>>());
            let used = all.filter(|values| values.iter().any(|(_, value)| value.is_some()));
            used.filter(|_| primitive.object.kind == Kind::Primitive)
                .map(|values| (metadata.name.to_string(), values))
                .collect::<Vec<_>>()
        };
        let own = combinations(primitive);
        if !own.is_empty() && self.indexed_agents.insert(metadata.name.to_string()) {
            for other in objects(self.doc)
                .into_iter()
                .filter_map(Primitive::of)
                .filter(|other| other.agent() == metadata.name)
            {
                combinations(other)
                    .into_iter()
                    .for_each(|key| self.unique.entry(key).or_default().push(other.object.id()));
            }
        }
        for key in own {
            if let Some(other) =
                self.unique.get(&key).into_iter().flatten().find(|id| **id != primitive.object.id())
            {
                let name = key.1.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(", ");
                self.problems.push(Problem::NotUnique { name, other: other.to_string() });
            }
        }
    }

    fn operations(&mut self, primitive: Primitive<'d>, metadata: &Metadata) {
        let mut seen = HashSet::new();
        for op in primitive.object.parts().filter(|part| part.name() == "op") {
            let action = op.attr("name").unwrap_or_default();
            let interval = op.attr("interval").and_then(base::configured_interval_ms);
            if !metadata.has_action(action) && !matches!(action, "start" | "stop" | "monitor") {
                self.problems.push(Problem::UnknownAction(action.into()));
            }
            if matches!(action, "start" | "stop" | "promote" | "demote") && interval.is_some_and(|ms| ms > 0)
            {
                self.problems.push(Problem::Recurring(action.into()));
            }
            if nvset::value(op, SetKind::Instance, "start_delay").is_some() {
                self.problems.push(Problem::UnknownOption {
                    name: "start_delay".into(),
                    near: Some("start-delay".into()),
                });
            }
            if !seen.insert((action, interval)) {
                self.problems.push(Problem::SameInterval(action.into()));
            }
            if let Some((timeout, advised)) =
                op.attr("timeout").zip(advised_timeout(metadata, action, op.attr("role")))
                && base::parse_ms(timeout)
                    .zip(base::parse_ms(advised))
                    .is_some_and(|(timeout, advised)| timeout < advised)
            {
                self.problems.push(Problem::ShortTimeout {
                    action: action.into(),
                    timeout: timeout.into(),
                    advised: advised.into(),
                });
            }
        }
    }

    fn options(&mut self, object: Object<'d>) {
        let mut without_value = HashSet::new();
        for report in object.parts().flat_map(validation::check_element) {
            if let Some(ValueReport::NoValue { option_name }) = report.kind() {
                without_value.insert(option_name.clone());
            }
            self.problems.push(Problem::InvalidValue { text: report.to_string(), near: report.near });
        }
        for set in object.parts().filter_map(NvSet::of) {
            let mut seen = HashSet::new();
            for (pair, name) in set.pairs().filter_map(|pair| Some((pair, pair.name()?))) {
                if pair.id().is_some() && pair.value().is_none() && !without_value.contains(name) {
                    self.problems.push(Problem::NoValue { name: name.into() });
                } else if !seen.insert(name) {
                    self.problems.push(Problem::Repeated(name.into()));
                }
            }
        }
        let meta = || [KNOWN_META, CONTAINER_META, OTHER_META].concat();
        let (known, pairs): (Vec<&str>, Vec<NvPair<'_>>) = match (object.kind, NvSet::of(object.element)) {
            // Agents keep their own state in other sets.
            (Kind::Property, Some(set)) if object.id() == cib_model::FIRST_SET => {
                (PROPERTIES.iter().map(|property| property.name).collect(), set.pairs().collect())
            }
            (Kind::RscDefaults, Some(set)) => (meta(), set.pairs().collect()),
            (Kind::OpDefaults, Some(set)) => (OPERATION_ATTRIBUTES.to_vec(), set.pairs().collect()),
            (kind, _) if kind.is_resource() || kind == Kind::Template => {
                (meta(), nvset::own_pairs(object.element, SetKind::Meta).collect())
            }
            _ => return,
        };
        for name in pairs
            .into_iter()
            .filter_map(NvPair::entry)
            .map(|(name, _)| name)
            .filter(|name| !known.contains(name))
        {
            let near = base::nearest(name, known.iter().copied()).map(str::to_string);
            self.problems.push(Problem::UnknownOption { name: name.into(), near });
        }
    }

    fn references(&mut self, object: Object<'d>) {
        let named_nodes = object.parts().filter_map(|part| match part.name() {
            "rsc_location" => part.attr("node"),
            "expression"
                if part.attr("attribute") == Some("#uname")
                    && matches!(part.attr("operation"), Some("eq" | "ne")) =>
            {
                part.attr("value").filter(|_| part.attr("value-source").is_none())
            }
            _ => None,
        });
        for name in named_nodes {
            // Remote and guest nodes are defined by resources.
            let is_remote = || cib_model::nodes::remotes(self.doc).iter().any(|remote| remote.name == name);
            if !self.nodes.iter().any(|node| node.eq_ignore_ascii_case(name)) && !is_remote() {
                self.problems.push(Problem::UnknownNode(name.into()));
            }
        }
        for member in object.constrained().filter_map(|id| self.by_id.get(id)) {
            if let Some(container) =
                member.container().filter(|container| matches!(container.kind, Kind::Clone | Kind::Master))
            {
                self.problems.push(Problem::ConstrainedMember {
                    member: member.id().into(),
                    container: container.id().into(),
                });
            }
        }
        let tagged = object.element.children_named("obj_ref").filter_map(|entry| entry.attr("id"));
        self.problems
            .extend(tagged.filter(|id| !self.by_id.contains_key(id)).map(|id| Problem::Dangling(id.into())));
    }
}
