//! The options of operations and bundles in the order in which all formats show them.

use base::is_true;
use cib_model::resource::Operation;
use xml::Element;

/// Name and value.
pub(super) type Pairs = Vec<(&'static str, String)>;

fn switch(value: &str) -> String {
    if is_true(value) { "1" } else { "0" }.to_string()
}

fn given(element: Element<'_>, names: &[&'static str]) -> Pairs {
    names.iter().filter_map(|name| Some((*name, element.attr(name)?.to_string()))).collect()
}

/// Options of an operation; its id is among them.
pub(super) fn operation(operation: Operation<'_>) -> Pairs {
    let op = operation.element();
    let mut pairs = vec![("interval", op.attr("interval").unwrap_or_default().to_string())];
    pairs.extend(given(op, &["id"]));
    // These two options exclude each other.
    let start = given(op, &["start-delay"]);
    pairs.extend(if start.is_empty() { given(op, &["interval-origin"]) } else { start });
    pairs.extend(given(op, &["timeout"]));
    pairs.extend(given(op, &["enabled", "record-pending"]).into_iter().map(|(n, v)| (n, switch(&v))));
    pairs.extend(operation.role().map(|role| ("role", role.to_string())));
    pairs.extend(given(op, &["on-fail"]));
    pairs.extend(operation.check_level().map(|level| ("OCF_CHECK_LEVEL", level.to_string())));
    pairs
}

pub(super) fn container_options(container: Element<'_>) -> Pairs {
    let mut pairs = given(container, &["image", "replicas", "replicas-per-host"]);
    // Older schemas call it `masters`.
    let promoted = container.attr("promoted-max").or(container.attr("masters"));
    pairs.extend(promoted.map(|value| ("promoted-max", value.to_string())));
    pairs.extend(given(container, &["run-command", "network", "options"]));
    pairs
}

pub(super) fn network(bundle: Element<'_>) -> Pairs {
    let Some(network) = bundle.child("network") else { return Vec::new() };
    let mut pairs = given(network, &["ip-range-start", "control-port", "host-interface", "host-netmask"]);
    pairs.extend(network.attr("add-host").map(|value| ("add-host", switch(value))));
    pairs
}

pub(super) fn port_map(map: Element<'_>) -> Pairs {
    given(map, &["port", "internal-port", "range"])
}

pub(super) fn storage_map(map: Element<'_>) -> Pairs {
    given(map, &["source-dir", "source-dir-root", "target-dir", "options"])
}
