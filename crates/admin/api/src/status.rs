//! `status.resources_status`: how resources stand, as data.

use admin::status::FullStatus;
use admin::{Env, Error, reports};
use base::is_true;
use serde_json::{Value, json};
use xml::Element;

use crate::calls;

reports! {
    pub enum StatusReport {
        MemberIdIsImplicit { bundle_id: String, bad_ids: Vec<String> } = ClusterStatusBundleMemberIdAsImplicit(
            "Skipping bundle '{bundle_id}': resource {} has the same id as some of the implicit bundle resources",
            admin::report::quoted_list(bad_ids)
        ),
        BadState { reason: String } =
            BadClusterStateData("Cannot load cluster status, xml does not describe valid cluster status: {reason}"),
    }
}

calls! { env;
    "status.full_cluster_status_plaintext"(; hide_inactive_resources: bool, verbose: bool) =>
        admin::status::full(
            env,
            FullStatus { verbose, hide_inactive: hide_inactive_resources, ..FullStatus::default() },
        ),
    "status.resources_status"() => resources(env),
}

fn resources(env: &mut Env<'_>) -> Result<Value, Error> {
    let state = admin::status::xml(env)?;
    let mut all = Vec::new();
    for resource in state.root_element().child("resources").into_iter().flat_map(|list| list.children()) {
        match resource.name() {
            "resource" => all.push(primitive(resource, false)),
            "group" => all.push(group(resource, false)),
            "clone" => all.push(clone(resource)),
            "bundle" => match bundle(resource) {
                Ok(found) => all.push(found),
                // The others are told all the same.
                Err(report) => env.warn(report),
            },
            _ => {}
        }
    }
    Ok(json!({ "resources": all }))
}

fn is(element: Element<'_>, name: &str) -> bool {
    element.attr(name).is_some_and(is_true)
}

/// Id of a resource, and the number of its instance where that has been taken off.
fn split(element: Element<'_>, is_instance: bool) -> (&str, Option<&str>) {
    let id = element.attr("id").unwrap_or_default();
    match id.rsplit_once(':').filter(|_| is_instance) {
        Some((id, number)) => (id, Some(number)),
        None => (id, None),
    }
}

/// The role that the resource is to have, under its name of today.
fn target_role(element: Element<'_>) -> Option<&'static str> {
    Some(match element.attr("target_role")?.to_lowercase().as_str() {
        "started" => "Started",
        "promoted" | "master" => "Promoted",
        "unpromoted" | "slave" => "Unpromoted",
        _ => "Stopped",
    })
}

/// `is_instance`: the id ends with the number of the instance.
fn primitive(element: Element<'_>, is_instance: bool) -> Value {
    let (id, number) = split(element, is_instance);
    let nodes: Vec<&str> = element.children_named("node").filter_map(|node| node.attr("name")).collect();
    json!({
        "resource_id": id,
        "instance_id": number,
        "resource_agent": element.attr("resource_agent"),
        "role": element.attr("role"),
        "target_role": target_role(element),
        "active": is(element, "active"),
        "orphaned": is(element, "orphaned"),
        "blocked": is(element, "blocked"),
        "maintenance": is(element, "maintenance"),
        "description": element.attr("description"),
        "failed": is(element, "failed"),
        "managed": is(element, "managed"),
        "failure_ignored": is(element, "failure_ignored"),
        "node_names": nodes,
        "pending": element.attr("pending"),
        "locked_to": element.attr("locked_to"),
    })
}

fn group(element: Element<'_>, is_unique: bool) -> Value {
    // In a clone, groups always have the number of their instance.
    let (id, number) = split(element, true);
    let members = element.children_named("resource").map(|member| primitive(member, is_unique));
    json!({
        "resource_id": id,
        "instance_id": number,
        "maintenance": is(element, "maintenance"),
        "description": element.attr("description"),
        "managed": is(element, "managed"),
        "disabled": is(element, "disabled"),
        "members": members.collect::<Vec<_>>(),
    })
}

fn clone(element: Element<'_>) -> Value {
    let is_unique = is(element, "unique");
    let instances = element.children().map(|instance| match instance.name() {
        "group" => group(instance, is_unique),
        _ => primitive(instance, is_unique),
    });
    json!({
        "resource_id": element.attr("id"),
        "multi_state": is(element, "multi_state"),
        "unique": is_unique,
        "maintenance": is(element, "maintenance"),
        "description": element.attr("description"),
        "managed": is(element, "managed"),
        "disabled": is(element, "disabled"),
        "failed": is(element, "failed"),
        "failure_ignored": is(element, "failure_ignored"),
        "target_role": target_role(element),
        "instances": instances.collect::<Vec<_>>(),
    })
}

fn bundle(element: Element<'_>) -> Result<Value, StatusReport> {
    let id = element.attr("id").unwrap_or_default();
    let kind = element.attr("type").unwrap_or_default();
    let is_unique = is(element, "unique");
    let ids = |replica: Element<'_>| -> Vec<String> {
        replica.children_named("resource").map(|part| split(part, is_unique).0.to_string()).collect()
    };
    for ids in element.children_named("replica").map(ids) {
        if let Some(twice) = ids.iter().find(|one| ids.iter().filter(|other| other == one).count() > 1) {
            return Err(StatusReport::MemberIdIsImplicit {
                bundle_id: id.into(),
                bad_ids: vec![twice.clone()],
            });
        }
    }
    let replicas: Result<Vec<Value>, StatusReport> = element
        .children_named("replica")
        .map(|replica| {
            let number = replica.attr("id").unwrap_or_default();
            let mut parts: Vec<Value> =
                replica.children_named("resource").map(|part| primitive(part, is_unique)).collect();
            let mut take = |fits: &dyn Fn(&str) -> bool, agent: &str| {
                let own = |part: &Value| {
                    part["resource_id"].as_str().is_some_and(fits) && part["resource_agent"] == agent
                };
                parts.iter().position(own).map(|at| parts.remove(at))
            };
            let container =
                take(&|found| found == format!("{id}-{kind}-{number}"), &format!("ocf:heartbeat:{kind}"));
            let remote = take(&|found| found == format!("{id}-{number}"), "ocf:pacemaker:remote");
            let address = take(&|found| found.starts_with(&format!("{id}-ip-")), "ocf:heartbeat:IPaddr2");
            let Some(container) = container else {
                let reason =
                    format!("Replica '{number}' of bundle '{id}' is missing implicit container resource");
                return Err(StatusReport::BadState { reason });
            };
            Ok(json!({
                "replica_id": number,
                "member": parts.pop(),
                "remote": remote,
                "container": container,
                "ip_address": address,
            }))
        })
        .collect();
    Ok(json!({
        "resource_id": id,
        "type": kind,
        "image": element.attr("image"),
        "unique": is_unique,
        "maintenance": is(element, "maintenance"),
        "description": element.attr("description"),
        "managed": is(element, "managed"),
        "failed": is(element, "failed"),
        "replicas": replicas?,
    }))
}
