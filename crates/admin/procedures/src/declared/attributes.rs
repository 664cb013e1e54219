//! The node attributes that agents write. The scheduler's simulation runs no agent, so a plan has to assume their values.

use std::collections::BTreeSet;

use admin::resource::State;
use cib_model::nvset::{self, NvPair, SetKind};
use cib_model::resource::Resource;
use cib_model::{status, vip};
use simulate::what_if::{Change, Kind, list};
use xml::{Document, Element};

/// A resource whose purpose is to maintain a node attribute.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Writer {
    id: String,
    attribute: String,
    /// The value while its check passes.
    running: String,
    /// The value after its stop; empty if that deletes the attribute.
    stopped: String,
}

impl Writer {
    pub fn of(resource: Resource<'_>) -> Option<Writer> {
        let id = resource.id();
        let value = |name: &str, default: &str| resource.parameter(name).unwrap_or(default).to_string();
        let mut stopped = String::new();

        let (attribute, running) = match resource.agent().to_string().as_str() {
            "ocf:pacemaker:ping" => {
                let hosts = value("host_list", "").split_whitespace().count();
                let multiplier = value("multiplier", "1").parse().unwrap_or(1);
                (value("name", "pingd"), hosts.saturating_mul(multiplier).to_string())
            }
            "ocf:heartbeat:ethmonitor" => {
                (value("name", &format!("ethmonitor-{}", value("interface", ""))), value("multiplier", "1"))
            }
            "ocf:pacemaker:attribute" => {
                stopped = value("inactive_value", "0");
                (value("name", &format!("opa-{id}")), value("active_value", "1"))
            }
            agent if agent == vip::Part::Check.agent() => {
                (id.to_string(), vip::Level::Healthy.score().to_string())
            }
            _ => return None,
        };
        Some(Writer { id: id.into(), attribute, running, stopped })
    }
}

/// Each writer with each node on which it runs.
pub(super) struct ActiveWriters(BTreeSet<(Writer, String)>);

impl ActiveWriters {
    pub fn of(cib: &Document) -> ActiveWriters {
        let state = std::cell::LazyCell::new(|| State::of(cib));
        let mut active = BTreeSet::new();
        for writer in Resource::all(cib).filter_map(Writer::of) {
            for node in state.active(&writer.id).nodes() {
                active.insert((writer.clone(), node.to_string()));
            }
        }
        ActiveWriters(active)
    }

    /// The CIB with the attributes of the writers that have started or stopped since the last call, if any have.
    pub fn follow(&mut self, cib: &Document) -> Option<Document> {
        let former = std::mem::replace(self, ActiveWriters::of(cib));
        if former.0 == self.0 {
            return None;
        }

        let mut cib = cib.clone();
        for (writer, node) in former.0.difference(&self.0) {
            set_transient(&mut cib, node, &writer.attribute, &writer.stopped);
        }
        for (writer, node) in self.0.difference(&former.0) {
            set_transient(&mut cib, node, &writer.attribute, &writer.running);
        }
        Some(cib)
    }
}

fn set_transient(cib: &mut Document, node: &str, name: &str, value: &str) {
    let Some(state) = status::node_named(cib, node).map(|it| it.element().id()) else { return };
    let owner = cib.child(state, "transient_attributes");
    let owner = owner.unwrap_or_else(|| cib.append_with(state, "transient_attributes", &[("id", node)]));
    nvset::update(cib, owner, SetKind::Instance, &[(name, value)]);
}

/// Each node attribute in a location rule, with a resource or pattern to which the rule applies.
fn readers(cib: &Document) -> BTreeSet<(&str, &str)> {
    let section = cib.root_element().path(&["configuration", "constraints"]);
    let mut found = BTreeSet::new();
    for location in section.into_iter().flat_map(|it| it.children_named("rsc_location")) {
        let in_sets =
            location.descendants().filter(|it| it.name() == "resource_ref").filter_map(|it| it.attr("id"));
        for resource in in_sets.chain(location.attr("rsc")).chain(location.attr("rsc-pattern")) {
            let shared =
                location.children().filter_map(|rule| cib.root_element().find_id(rule.attr("id-ref")?));
            let parts = shared.chain([location]).flat_map(Element::descendants);
            let attributes = parts.filter_map(|it| it.attr("attribute").or(it.attr("score-attribute")));
            found.extend(attributes.filter(|name| !name.starts_with('#')).map(|name| (name, resource)));
        }
    }
    found
}

/// A sentence for each value on which these changes depend, and which an agent has yet to write.
pub(super) fn conditions(before: &Document, after: &Document, changes: &[Change]) -> Vec<String> {
    let writers: Vec<Writer> =
        [after, before].into_iter().flat_map(Resource::all).filter_map(Writer::of).collect();
    let nodes = after.root_element().path(&["configuration", "nodes"]);
    let permanent: BTreeSet<&str> =
        nodes.into_iter().flat_map(nvset::pairs_below).filter_map(NvPair::name).collect();

    // The former rules still apply while deleted resources stop, which matters if one of those is an unknown writer.
    let mut rules = readers(after);
    rules.extend(
        readers(before).into_iter().filter(|(name, _)| writers.iter().all(|it| it.attribute != *name)),
    );

    let mut lines = Vec::new();
    for group in Vec::from_iter(rules).chunk_by(|a, b| a.0 == b.0) {
        let attribute = group[0].0;
        let resources = list(&group.iter().map(|(_, resource)| *resource).collect::<Vec<_>>());
        let start = format!("The placement of {resources} depends on the node attribute {attribute}");

        match writers.iter().find(|it| it.attribute == attribute) {
            Some(Writer { id, .. }) => {
                if changes.iter().any(|it| it.resource == *id && !it.to.is_empty()) {
                    lines.push(format!(
                        "{start}, which {id} has yet to write. The plan holds once its check passes; until then, \
                         {resources} may stop or move."
                    ));
                } else if changes.iter().any(|it| it.resource == *id && it.kind == Kind::Stop) {
                    lines.push(format!("{start}, which {id} resets when it stops."));
                }
            }
            None if changes.is_empty() || permanent.contains(attribute) => {}
            None => lines.push(format!("{start}. The plan assumes that no agent changes it.")),
        }
    }

    let started = changes.iter().filter(|it| matches!(it.kind, Kind::Start | Kind::Restart | Kind::Move));
    let started: BTreeSet<&str> = started.map(|it| it.resource.as_str()).collect();
    for resource in
        Resource::all(after).filter(|it| started.contains(it.id()) && it.outermost().is_promotable())
    {
        lines.push(format!(
            "The promotion of {}, and whatever needs it, depends on scores that its agent has yet to write.",
            resource.id()
        ));
    }
    lines
}
