//! The commands that recreate resources.

use admin::export::{command, commands, pairs, words};
use admin::report::quoted_list;
use admin::resource::config::{port_mappings, storage_mappings};
use cib_model::resource::Resource;
use cib_model::{find, nvset};

use super::{Selection, parts};
use crate::context::Context;

pub(super) fn all(context: &mut Context<'_>, chosen: &Selection<'_>) -> String {
    let mut out: Vec<String> = Vec::new();
    let mut in_bundles = Vec::new();
    for bundle in &chosen.bundles {
        if find::container(bundle.element()).is_none() {
            context.warn(format!(
                "Omitting bundle '{}': pcs cannot create a bundle with its container type.",
                bundle.id()
            ));
            continue;
        }
        let member = bundle.children().next();
        if let Some(device) = member.filter(|member| member.is_fence_device()) {
            unsupported(context, "bundle resource", *bundle, &[device], false);
            continue;
        }
        out.extend(create_bundle(*bundle));
        if let Some(member) = member {
            out.extend(create_primitive(member, Some(bundle.id())));
            in_bundles.push(member.id());
        }
    }
    for primitive in &chosen.primitives {
        let is_lost = !chosen.are_devices && primitive.is_fence_device() && primitive.parent().is_some();
        if !is_lost && !in_bundles.contains(&primitive.id()) {
            out.extend(create_primitive(*primitive, None));
        }
    }
    chosen.groups.iter().for_each(|group| out.extend(create_group(context, *group)));
    chosen.clones.iter().for_each(|clone| out.extend(create_clone(context, *clone)));
    commands(&out)
}

/// Warns that fence devices in a group, clone or bundle are omitted, because pcs cannot create them there.
fn unsupported(
    context: &mut Context<'_>,
    what: &str,
    outer: Resource<'_>,
    devices: &[Resource<'_>],
    partly: bool,
) {
    let noun = if devices.len() == 1 { "resource" } else { "resources" };
    let title = cib_model::role::capitalize(what);
    let list = quoted_list(devices.iter().map(|device| device.id()));
    let omitted = if partly { format!("stonith {noun}") } else { what.to_string() };
    context.warn(format!(
        "{title} '{}' contains stonith {noun}: {list}, which is unsupported. The {omitted} will be omitted.",
        outer.id()
    ));
}

fn indent(lines: Vec<String>) -> impl Iterator<Item = String> {
    lines.into_iter().map(|line| format!("  {line}"))
}

/// The pairs of the first set of a kind, preceded by a keyword.
fn set(resource: Resource<'_>, kind: &str, keyword: &str) -> Option<String> {
    let list = resource.element().child(kind).map(nvset::in_order).filter(|pairs| !pairs.is_empty())?;
    Some(format!("{keyword}{}", pairs(list)))
}

fn describe(resource: Resource<'_>) -> Option<String> {
    let text = resource.element().attr("description").filter(|text| !text.is_empty())?;
    Some(words(["pcs", "cib", "element", "description", resource.id(), text]))
}

fn create_primitive(resource: Resource<'_>, bundle: Option<&str>) -> Vec<String> {
    let is_device = resource.is_fence_device();
    let agent = if is_device { resource.agent().kind } else { resource.agent().to_string() };
    let topic = if is_device { "stonith" } else { "resource" };
    let head = words(["pcs", topic, "create", "--no-default-ops", "--force", "--", resource.id(), &agent]);
    let mut options: Vec<String> = set(resource, "instance_attributes", "").into_iter().collect();
    let operations = resource.operations();
    let operations: Vec<String> =
        operations.map(|op| format!("{} {}", op.name(), pairs(parts::operation(op)))).collect();
    if !operations.is_empty() {
        options.push("op".to_string());
        options.extend(indent(operations));
    }
    options.extend(set(resource, "meta_attributes", "meta "));
    options.extend(bundle.map(|bundle| format!("bundle {bundle}")));
    let lines: Vec<String> = [head].into_iter().chain(indent(options)).collect();
    let mut out = vec![command(&lines)];
    if let Some(utilization) = set(resource, "utilization", "  ") {
        out.push(command(&[words(["pcs", "resource", "utilization", resource.id()]), utilization]));
    }
    out.extend(describe(resource));
    out
}

fn create_bundle(bundle: Resource<'_>) -> Vec<String> {
    let Some(container) = find::container(bundle.element()) else { return Vec::new() };
    let mut options = vec![
        format!("container {}", container.name()),
        format!("  {}", pairs(parts::container_options(container))),
    ];
    let network = parts::network(bundle.element());
    if !network.is_empty() {
        options.push(format!("network {}", pairs(network)));
    }
    options.extend(
        port_mappings(bundle.element()).map(|map| format!("port-map {}", pairs(parts::port_map(map)))),
    );
    options.extend(
        storage_mappings(bundle.element())
            .map(|map| format!("storage-map {}", pairs(parts::storage_map(map)))),
    );
    options.extend(set(bundle, "meta_attributes", "meta "));
    let head = words(["pcs", "resource", "bundle", "create", bundle.id()]);
    let lines: Vec<String> = [head].into_iter().chain(indent(options)).collect();
    [command(&lines)].into_iter().chain(describe(bundle)).collect()
}

fn create_group(context: &mut Context<'_>, group: Resource<'_>) -> Vec<String> {
    let (devices, rest): (Vec<_>, Vec<_>) = group.children().partition(|member| member.is_fence_device());
    if !devices.is_empty() {
        unsupported(context, "group", group, &devices, !rest.is_empty());
    }
    if rest.is_empty() {
        return Vec::new();
    }
    let head = words(["pcs", "resource", "group", "add", group.id()]);
    let mut out = vec![command(&[head, format!("  {}", words(rest.into_iter().map(Resource::id)))])];
    if let Some(meta) = set(group, "meta_attributes", "  ") {
        out.push(command(&[words(["pcs", "resource", "meta", group.id()]), meta]));
    }
    out.extend(describe(group));
    out
}

fn create_clone(context: &mut Context<'_>, clone: Resource<'_>) -> Vec<String> {
    let Some(member) = clone.children().next() else { return Vec::new() };
    let inner: Vec<Resource<'_>> = member.primitives().collect();
    if !inner.is_empty() && inner.iter().all(|primitive| primitive.is_fence_device()) {
        unsupported(context, "clone", clone, &inner, false);
        return Vec::new();
    }
    let head = words(["pcs", "resource", "clone", member.id(), clone.id()]);
    let lines: Vec<String> = [head].into_iter().chain(set(clone, "meta_attributes", "  meta ")).collect();
    [command(&lines)].into_iter().chain(describe(clone)).collect()
}
