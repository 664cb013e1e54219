//! Resources as JSON, member by member as the reference names them.

use admin::export::{Json, sets};
use base::is_true;
use cib_model::{find, role};
use xml::Element;

use super::{Chosen, id, members, parts};

pub(super) fn all(chosen: &Chosen<'_>) -> Json {
    let list =
        |elements: &[Element<'_>], one: fn(Element<'_>) -> Json| Json::list(elements.iter().map(|e| one(*e)));
    Json::map([
        ("primitives", list(&chosen.primitives, primitive)),
        ("clones", list(&chosen.clones, clone)),
        ("groups", list(&chosen.groups, group)),
        ("bundles", list(&chosen.bundles, bundle)),
    ])
}

fn sets(element: Element<'_>, kind: &str) -> Json {
    Json::list(element.children_named(kind).map(sets::json))
}

fn boolean(value: Option<&str>) -> Json {
    value.map_or(Json::Null, |value| Json::Bool(is_true(value)))
}

fn primitive(element: Element<'_>) -> Json {
    let operations = element.child("operations").into_iter().flat_map(|list| list.children_named("op"));
    let agent = Json::map([
        ("standard", element.attr("class").into()),
        ("provider", element.attr("provider").into()),
        ("type", element.attr("type").into()),
    ]);
    Json::map([
        ("id", id(element).into()),
        ("agent_name", agent),
        ("description", element.attr("description").into()),
        ("operations", Json::list(operations.map(operation))),
        ("meta_attributes", sets(element, "meta_attributes")),
        ("instance_attributes", sets(element, "instance_attributes")),
        ("utilization", sets(element, "utilization")),
    ])
}

fn operation(op: Element<'_>) -> Json {
    let text = |name: &str| Json::from(op.attr(name));
    Json::map([
        ("id", text("id")),
        ("name", text("name")),
        ("interval", text("interval")),
        ("description", text("description")),
        ("start_delay", text("start-delay")),
        ("interval_origin", text("interval-origin")),
        ("timeout", text("timeout")),
        ("enabled", boolean(op.attr("enabled"))),
        ("record_pending", boolean(op.attr("record-pending"))),
        ("role", op.attr("role").map(role::primary).into()),
        ("on_fail", text("on-fail")),
        ("meta_attributes", sets(op, "meta_attributes")),
        ("instance_attributes", sets(op, "instance_attributes")),
    ])
}

fn clone(element: Element<'_>) -> Json {
    Json::map([
        ("id", id(element).into()),
        ("description", element.attr("description").into()),
        ("member_id", members(element).next().map(id).into()),
        ("meta_attributes", sets(element, "meta_attributes")),
        ("instance_attributes", sets(element, "instance_attributes")),
    ])
}

fn group(element: Element<'_>) -> Json {
    Json::map([
        ("id", id(element).into()),
        ("description", element.attr("description").into()),
        ("member_ids", Json::list(members(element).map(|member| id(member).into()))),
        ("meta_attributes", sets(element, "meta_attributes")),
        ("instance_attributes", sets(element, "instance_attributes")),
    ])
}

fn bundle(element: Element<'_>) -> Json {
    let container = find::container(element);
    let options = container.map_or(Json::Null, |container| {
        let number = |name: &str| Json::number(container.attr(name));
        Json::map([
            ("image", container.attr("image").into()),
            ("replicas", number("replicas")),
            ("replicas_per_host", number("replicas-per-host")),
            ("promoted_max", Json::number(container.attr("promoted-max").or(container.attr("masters")))),
            ("run_command", container.attr("run-command").into()),
            ("network", container.attr("network").into()),
            ("options", container.attr("options").into()),
        ])
    });
    let network = element.child("network").map_or(Json::Null, |network| {
        Json::map([
            ("ip_range_start", network.attr("ip-range-start").into()),
            ("control_port", Json::number(network.attr("control-port"))),
            ("host_interface", network.attr("host-interface").into()),
            ("host_netmask", Json::number(network.attr("host-netmask"))),
            ("add_host", boolean(network.attr("add-host"))),
        ])
    });
    let port = |map: Element<'_>| {
        Json::map([
            ("id", id(map).into()),
            ("port", Json::number(map.attr("port"))),
            ("internal_port", Json::number(map.attr("internal-port"))),
            ("range", map.attr("range").into()),
        ])
    };
    let storage = |map: Element<'_>| {
        Json::map([
            ("id", id(map).into()),
            ("source_dir", map.attr("source-dir").into()),
            ("source_dir_root", map.attr("source-dir-root").into()),
            ("target_dir", map.attr("target-dir").into()),
            ("options", map.attr("options").into()),
        ])
    };
    Json::map([
        ("id", id(element).into()),
        ("description", element.attr("description").into()),
        ("member_id", members(element).next().map(id).into()),
        ("container_type", container.map(Element::name).into()),
        ("container_options", options),
        ("network", network),
        ("port_mappings", Json::list(parts::port_maps(element).map(port))),
        ("storage_mappings", Json::list(parts::storage_maps(element).map(storage))),
        ("meta_attributes", sets(element, "meta_attributes")),
        ("instance_attributes", sets(element, "instance_attributes")),
    ])
}
