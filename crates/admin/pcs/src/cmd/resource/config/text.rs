//! The text format of `pcs resource config`.

use admin::export::sets;
use admin::resource::config::{port_mappings, storage_mappings};
use admin::resource::secrets::hidden;
use admin::rule;
use admin::rule::Dates;
use cib_model::resource::{AgentName, Kind, Operation, Resource};
use cib_model::{find, nvset, role};
use xml::Element;

use super::parts;
use crate::dialect::Dialect;

pub(super) fn lines(roots: &[Resource<'_>], dialect: Dialect) -> Vec<String> {
    roots.iter().flat_map(|root| resource_lines(*root, dialect)).collect()
}

/// One resource with its members.
fn resource_lines(resource: Resource<'_>, dialect: Dialect) -> Vec<String> {
    let (id, element) = (resource.id(), resource.element());
    let mut inner = Vec::from_iter(element.attr("description").map(|text| format!("Description: {text}")));
    let mut operations = Vec::new();
    let title = match resource.kind() {
        Kind::Primitive => {
            operations
                .extend(resource.operations().flat_map(|operation| operation_lines(operation, dialect)));
            let AgentName { class, provider, kind } = resource.agent();
            let provider = provider.map(|provider| format!(" provider={provider}")).unwrap_or_default();
            format!("Resource: {id} (class={class}{provider} type={kind})")
        }
        Kind::Group => format!("Group: {id}"),
        Kind::Clone => format!("Clone: {id}"),
        Kind::Bundle => {
            inner.extend(bundle_lines(element));
            format!("Bundle: {id}")
        }
    };
    inner.extend(set_lines(element));
    if !operations.is_empty() {
        inner.push("Operations:".to_string());
        inner.extend(indent(operations));
    }
    inner.extend(resource.children().flat_map(|child| resource_lines(child, dialect)));
    [title].into_iter().chain(indent(inner)).collect()
}

fn indent(lines: Vec<String>) -> impl Iterator<Item = String> {
    lines.into_iter().map(|line| format!("  {line}"))
}

fn shown(pairs: &parts::Pairs) -> String {
    pairs.iter().map(|(name, value)| sets::show(name, value)).collect::<Vec<_>>().join(" ")
}

fn operation_lines(operation: Operation<'_>, dialect: Dialect) -> Vec<String> {
    let mut pairs = parts::of_operation(operation);
    pairs.retain(|(name, _)| *name != "id");
    let options = if dialect.is_v011() {
        pairs.iter().map(|(name, value)| sets::show(name, value)).collect()
    } else {
        vec![shown(&pairs)]
    };
    [format!("{}: {}", operation.name(), operation.id())].into_iter().chain(indent(options)).collect()
}

/// The first set of each kind that a resource has: options, meta attributes, utilization.
fn set_lines(element: Element<'_>) -> Vec<String> {
    let mut lines = Vec::new();
    for (kind, title) in super::SETS {
        let Some(set) = element.child(kind).filter(|set| nvset::pairs_below(*set).next().is_some()) else {
            continue;
        };
        let (secrets, plain): (Vec<_>, Vec<_>) = nvset::pairs(set)
            .into_iter()
            .partition(|(_, value)| kind == "instance_attributes" && hidden(value).is_some());
        lines.push(sets::heading(set, title));
        lines.extend(plain.iter().map(|(name, value)| format!("  {}", sets::show(name, value))));
        if !secrets.is_empty() {
            lines.push(format!("  Secret {title}:"));
            lines.extend(secrets.iter().map(|(name, value)| match hidden(value).flatten() {
                Some(value) => format!("    {}", sets::show(name, value)),
                None => format!("    {}", sets::quote(name, "= ")),
            }));
        }
        let rule = set.child("rule");
        lines.extend(rule.into_iter().flat_map(|rule| rule::lines(rule, false, 2, Dates::AsWritten)));
    }
    lines
}

fn bundle_lines(bundle: Element<'_>) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(container) = find::container(bundle) {
        let options = shown(&parts::of(container));
        lines.push(format!("{}: {options}", role::capitalize(container.name())));
    }
    let network = bundle.child("network").map(parts::of).unwrap_or_default();
    if !network.is_empty() {
        lines.push(format!("Network: {}", shown(&network)));
    }
    let ports: Vec<String> = port_mappings(bundle)
        .map(|map| format!("{} ({})", shown(&parts::of(map)), map.attr("id").unwrap_or_default()))
        .collect();
    if !ports.is_empty() {
        lines.push("Port Mapping:".to_string());
        lines.extend(indent(ports));
    }
    let storage: Vec<String> = storage_mappings(bundle)
        .map(|map| format!("{} ({})", shown(&parts::of(map)), map.attr("id").unwrap_or_default()))
        .collect();
    if !storage.is_empty() {
        lines.push("Storage Mapping:".to_string());
        lines.extend(indent(storage));
    }
    lines
}
