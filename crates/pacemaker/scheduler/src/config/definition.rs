//! A resource as it is written or implied, before inheritance and defaults.

use base::Task;
use cib_model::fast_hash::FastMap;
use cib_model::nvset::{self, NvPair, SetKind, own_pairs, visit_merged};
use cib_model::rules::RuleInput;
use cib_model::text::{Str, Table};
use xml::{Document, Element};

use super::Operation;
use crate::{Messages, Recheck};

/// The `<template>` elements by ID.
pub(super) type Templates<'a> = FastMap<&'a str, Element<'a>>;

/// The agent of a primitive. A collective has none of the parts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Agent {
    pub class: Option<Str>,
    pub provider: Option<Str>,
    /// The `type` attribute.
    pub kind: Option<Str>,
}

impl Agent {
    pub(super) fn has_class(&self, class: &str) -> bool {
        self.class.as_ref().is_some_and(|own| own.eq_ignore_ascii_case(class))
    }

    /// Whether it runs the commands of a virtual IP.
    pub(super) fn is_hook(&self) -> bool {
        let names = [&self.class, &self.provider, &self.kind].map(Option::as_deref);
        cib_model::vip::Part::Hook.agent().split(':').map(Some).eq(names)
    }

    /// Makes the agent visible to rules.
    pub(super) fn visible_in<'a>(&'a self, input: RuleInput<'a>) -> RuleInput<'a> {
        RuleInput {
            class: self.class.as_deref(),
            provider: self.provider.as_deref(),
            agent: self.kind.as_deref(),
            ..input
        }
    }
}

#[derive(Debug, Clone, Default)]
pub struct Definition {
    pub id: Str,
    /// `None` for an implied resource and for a top-level orphan.
    pub element: Option<xml::NodeId>,
    pub template: Option<xml::NodeId>,
    /// The XML attributes.
    pub attributes: Table,
    pub agent: Agent,
    pub operations: Vec<Operation>,
    /// What an implied resource has in place of sets.
    pub implied_meta: Table,
    pub implied_parameters: Table,
}

impl Definition {
    pub(super) fn with_attributes(attributes: Table) -> Definition {
        let [id, class, provider, kind] =
            ["id", "class", "provider", "type"].map(|name| attributes.get_str(name));
        Definition {
            id: id.unwrap_or_default(),
            agent: Agent { class, provider, kind },
            attributes,
            ..Definition::default()
        }
    }

    /// Returns `None` if the element is invalid.
    pub(super) fn read(
        element: Element<'_>,
        templates: &Templates<'_>,
        messages: &mut Messages,
    ) -> Option<Definition> {
        let Some(id) = element.attr("id") else {
            messages.error(format!("Ignoring <{}> resource without ID", element.name()));
            return None;
        };
        let mut operations = Operation::read_all(element);
        let mut template = None;
        if let Some(name) = element.attr("template") {
            let Some(found) = templates.get(name).filter(|_| name != id) else {
                messages.error(format!("No template named '{name}'"));
                return None;
            };
            // The primitive's operations are combined with those of its template.
            let lists = element.child("operations").zip(found.child("operations"));
            let inherits =
                lists.is_none_or(|(own, other)| own.attr("id-ref").or(other.attr("id-ref")).is_none());
            let mut inherited = if inherits { Operation::read_all(*found) } else { Vec::new() };
            inherited.retain(|other| !operations.iter().any(|own| own.overrides(other)));
            operations.append(&mut inherited);
            template = Some(*found);
        }
        let mut attributes: Table = template.unwrap_or(element).attrs().collect();
        attributes.set("id", id);
        Some(Definition {
            element: Some(element.id()),
            template: template.map(Element::id),
            operations,
            ..Definition::with_attributes(attributes)
        })
    }

    /// An implied OCF primitive.
    pub(super) fn implied(id: &str, provider: &str, kind: &str) -> Definition {
        Definition::with_attributes(Table::from_iter([
            ("id", id),
            ("class", "ocf"),
            ("provider", provider),
            ("type", kind),
        ]))
    }

    /// The connection to a guest or bundle node.
    pub(super) fn connection(
        id: &str,
        launcher: &str,
        address: Option<&str>,
        port: Option<&str>,
    ) -> Definition {
        Definition {
            implied_meta: Table::from_iter([("internal_rsc", "true"), ("container", launcher)]),
            implied_parameters: present([("addr", address), ("port", port)]),
            operations: vec![Operation::implied(id, Task::Monitor, "30s", Some("30s"))],
            ..Definition::implied(id, "pacemaker", "remote")
        }
    }

    /// The connection that a primitive implies if it launches a guest node.
    pub(super) fn guest_connection(launcher: Element<'_>) -> Option<Definition> {
        let written = |name| {
            own_pairs(launcher, SetKind::Meta)
                .filter(|pair| pair.is_named(name))
                .last()
                .and_then(NvPair::value)
        };
        let id = written("remote-node")?;
        let mut connection =
            Definition::connection(id, launcher.attr("id")?, written("remote-addr"), written("remote-port"));
        let meta =
            [("allow-migrate", written("remote-allow-migrate")), ("is-managed", written("is-managed"))];
        connection.implied_meta.fill_from(&present(meta));
        let timeout = written("remote-connect-timeout").unwrap_or("60s");
        connection.operations.push(Operation::implied(id, Task::Start, "0", Some(timeout)));
        Some(connection)
    }

    /// The definition as one element, with its template merged in.
    pub fn to_xml(&self, cib: &Document) -> Document {
        if let (Some(element), None) = (self.element, self.template) {
            return cib.extract(element);
        }
        let mut doc = Document::new(if self.agent.class.is_some() { "primitive" } else { "clone" });
        let root = doc.root();
        for (name, value) in self.attributes.iter() {
            doc.set_attr(root, name, value);
        }
        let children =
            self.template.iter().chain(&self.element).flat_map(|owner| cib.element(*owner).children());
        for child in children.filter(|child| child.name() != "operations") {
            doc.import(root, cib, child.id());
        }
        for (kind, values) in
            [(SetKind::Meta, &self.implied_meta), (SetKind::Instance, &self.implied_parameters)]
        {
            let pairs: Vec<_> = values.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
            if !pairs.is_empty() {
                nvset::append(&mut doc, root, kind, &pairs);
            }
        }
        let mut list = None;
        for operation in &self.operations {
            let list = *list.get_or_insert_with(|| doc.append(root, "operations"));
            if let Some(element) = operation.element {
                doc.import(list, cib, element);
            } else {
                let op = doc.append_with(list, "op", &[("id", operation.id.as_deref().unwrap_or_default())]);
                for (name, value) in operation.attributes.iter() {
                    doc.set_attr(op, name, value);
                }
            }
        }
        doc
    }

    /// The definition of an operation.
    pub fn operation(&self, task: &Task, interval_ms: u32) -> Option<&Operation> {
        let find = |name: &str, interval_ms| {
            self.operations.iter().find(|op| op.interval_ms == interval_ms && op.task.as_str() == name)
        };
        find(task.as_str(), interval_ms).or_else(|| match task {
            Task::MigrateTo | Task::MigrateFrom => find("migrate", 0),
            Task::Notify | Task::Notified => find("notify", 0),
            _ => None,
        })
    }

    /// As [`add_values`], for the resource's own sets.
    pub(super) fn add_values(
        &self,
        cib: &Document,
        kind: SetKind,
        input: &RuleInput<'_>,
        recheck: &mut Recheck,
        table: &mut Table,
    ) -> bool {
        match kind {
            SetKind::Meta => table.fill_from(&self.implied_meta),
            SetKind::Instance => table.fill_from(&self.implied_parameters),
            SetKind::Utilization | SetKind::ClusterProperties => {}
        }
        add_values(cib, self.template.iter().chain(&self.element), kind, input, recheck, table)
    }
}

/// Adds the values in the owners' sets for the names that have none yet. Returns whether any set has a rule.
pub(crate) fn add_values<'a>(
    cib: &Document,
    owners: impl IntoIterator<Item = &'a xml::NodeId>,
    kind: SetKind,
    input: &RuleInput<'_>,
    recheck: &mut Recheck,
    table: &mut Table,
) -> bool {
    let owners = owners.into_iter().map(|owner| cib.element(*owner));
    recheck.with_rules(|next_change| {
        visit_merged(owners, kind, input, next_change, &mut |name, value| match value {
            Some(value) => table.add(name, value),
            None => table.remove(name),
        })
    })
}

/// A table of the pairs that have a value.
pub(super) fn present<const N: usize>(pairs: [(&str, Option<&str>); N]) -> Table {
    pairs.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
}

/// Whether the class, provider and type are those of a connection.
pub(super) fn is_connection_agent(parts: [Option<&str>; 3]) -> bool {
    let mut pairs = parts.into_iter().zip(["ocf", "pacemaker", "remote"]);
    pairs.all(|(part, expected)| part.is_some_and(|part| part.eq_ignore_ascii_case(expected)))
}
