//! Commands that create the same resources again.

use admin::export::{command, commands, pairs, words};
use admin::report::quoted_list;
use cib_model::{find, nvset};
use xml::Element;

use super::{Chosen, id, is_inner, members, parts};
use crate::context::Context;

pub(super) fn all(context: &mut Context<'_>, chosen: &Chosen<'_>) -> String {
    let mut out: Vec<String> = Vec::new();
    let mut in_bundles = Vec::new();
    for bundle in &chosen.bundles {
        if find::container(*bundle).is_none() {
            context.warn(format!(
                "Bundle resource '{}' uses unsupported container type, therefore pcs is unable to create it. The \
                 resource will be omitted.",
                id(*bundle)
            ));
            continue;
        }
        let member = members(*bundle).next();
        if let Some(device) = member.filter(|member| find::is_stonith(*member)) {
            unsupported(context, "bundle resource", *bundle, &[device], false);
            continue;
        }
        out.extend(create_bundle(*bundle));
        if let Some(member) = member {
            out.extend(create_primitive(member, Some(id(*bundle))));
            in_bundles.push(id(member));
        }
    }
    for primitive in &chosen.primitives {
        let is_lost = !chosen.are_devices && find::is_stonith(*primitive) && is_inner(*primitive);
        if !is_lost && !in_bundles.contains(&id(*primitive)) {
            out.extend(create_primitive(*primitive, None));
        }
    }
    chosen.groups.iter().for_each(|group| out.extend(create_group(context, *group)));
    chosen.clones.iter().for_each(|clone| out.extend(create_clone(context, *clone)));
    commands(&out)
}

/// Says what is left out, because fence devices stand alone.
fn unsupported(
    context: &mut Context<'_>,
    what: &str,
    outer: Element<'_>,
    devices: &[Element<'_>],
    partly: bool,
) {
    let noun = if devices.len() == 1 { "resource" } else { "resources" };
    let title = cib_model::role::capitalize(what);
    let list = quoted_list(devices.iter().map(|device| id(*device)));
    let omitted = if partly { format!("stonith {noun}") } else { what.to_string() };
    context.warn(format!(
        "{title} '{}' contains stonith {noun}: {list}, which is unsupported. The {omitted} will be omitted.",
        id(outer)
    ));
}

fn indent(lines: Vec<String>) -> impl Iterator<Item = String> {
    lines.into_iter().map(|line| format!("  {line}"))
}

/// The first set of a kind as words, behind a keyword.
fn set(element: Element<'_>, kind: &str, keyword: &str) -> Option<String> {
    let list = element.child(kind).map(nvset::in_order).filter(|pairs| !pairs.is_empty())?;
    Some(format!("{keyword}{}", pairs(list)))
}

fn describe(element: Element<'_>) -> Option<String> {
    let text = element.attr("description").filter(|text| !text.is_empty())?;
    Some(words(["pcs", "cib", "element", "description", id(element), text]))
}

fn create_primitive(element: Element<'_>, bundle: Option<&str>) -> Vec<String> {
    let is_device = find::is_stonith(element);
    let agent = if is_device {
        element.attr("type").unwrap_or_default().to_string()
    } else {
        find::agent_name(element)
    };
    let topic = if is_device { "stonith" } else { "resource" };
    let head = words(["pcs", topic, "create", "--no-default-ops", "--force", "--", id(element), &agent]);
    let mut options: Vec<String> = set(element, "instance_attributes", "").into_iter().collect();
    let operations = element.child("operations").into_iter().flat_map(|list| list.children_named("op"));
    let operations: Vec<String> = operations
        .map(|op| format!("{} {}", op.attr("name").unwrap_or_default(), pairs(parts::operation(op))))
        .collect();
    if !operations.is_empty() {
        options.push("op".to_string());
        options.extend(indent(operations));
    }
    options.extend(set(element, "meta_attributes", "meta "));
    options.extend(bundle.map(|bundle| format!("bundle {bundle}")));
    let lines: Vec<String> = [head].into_iter().chain(indent(options)).collect();
    let mut out = vec![command(&lines)];
    if let Some(utilization) = set(element, "utilization", "  ") {
        out.push(command(&[words(["pcs", "resource", "utilization", id(element)]), utilization]));
    }
    out.extend(describe(element));
    out
}

fn create_bundle(bundle: Element<'_>) -> Vec<String> {
    let Some(container) = find::container(bundle) else { return Vec::new() };
    let mut options = vec![
        format!("container {}", container.name()),
        format!("  {}", pairs(parts::container_options(container))),
    ];
    let network = parts::network(bundle);
    if !network.is_empty() {
        options.push(format!("network {}", pairs(network)));
    }
    options.extend(parts::port_maps(bundle).map(|map| format!("port-map {}", pairs(parts::port_map(map)))));
    options.extend(
        parts::storage_maps(bundle).map(|map| format!("storage-map {}", pairs(parts::storage_map(map)))),
    );
    options.extend(set(bundle, "meta_attributes", "meta "));
    let head = words(["pcs", "resource", "bundle", "create", id(bundle)]);
    let lines: Vec<String> = [head].into_iter().chain(indent(options)).collect();
    [command(&lines)].into_iter().chain(describe(bundle)).collect()
}

fn create_group(context: &mut Context<'_>, group: Element<'_>) -> Vec<String> {
    let (devices, rest): (Vec<_>, Vec<_>) = members(group).partition(|member| find::is_stonith(*member));
    if !devices.is_empty() {
        unsupported(context, "group", group, &devices, !rest.is_empty());
    }
    if rest.is_empty() {
        return Vec::new();
    }
    let head = words(["pcs", "resource", "group", "add", id(group)]);
    let mut out = vec![command(&[head, format!("  {}", words(rest.into_iter().map(id)))])];
    if let Some(meta) = set(group, "meta_attributes", "  ") {
        out.push(command(&[words(["pcs", "resource", "meta", id(group)]), meta]));
    }
    out.extend(describe(group));
    out
}

fn create_clone(context: &mut Context<'_>, clone: Element<'_>) -> Vec<String> {
    let Some(member) = members(clone).next() else { return Vec::new() };
    let inner: Vec<Element<'_>> = member.descendants().filter(|e| e.name() == "primitive").collect();
    if !inner.is_empty() && inner.iter().all(|primitive| find::is_stonith(*primitive)) {
        unsupported(context, "clone", clone, &inner, false);
        return Vec::new();
    }
    let head = words(["pcs", "resource", "clone", id(member), id(clone)]);
    let lines: Vec<String> = [head].into_iter().chain(set(clone, "meta_attributes", "  meta ")).collect();
    [command(&lines)].into_iter().chain(describe(clone)).collect()
}
