//! `status.resources_status`: the state of the resources as JSON.

use std::collections::HashSet;

use admin::status::FullStatus;
use admin::{Env, Error, reports};
use base::{Role, is_true};
use serde_json::{Value, json};
use xml::Element;

use crate::calls;

reports! {
    pub enum StatusReport {
        MemberIdIsImplicit { bundle_id: String, bad_ids: Vec<String> } = ClusterStatusBundleMemberIdAsImplicit(
            "Skipping bundle '{bundle_id}': the id of resource {} collides with one that the bundle \
             generates",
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
                // The other resources are still reported.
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

/// The role that the resource is to have, by its current name.
fn target_role(element: Element<'_>) -> Option<&'static str> {
    Some(Role::parse(element.attr("target_role")?).unwrap_or(Role::Stopped).as_str())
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

/// The place of a primitive in a bundle's replica.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    Container,
    Address,
    Connection,
    Member,
}

impl Part {
    /// An implicit resource has both the generated ID and the matching agent.
    fn of(bundle: Element<'_>, replica: Element<'_>, resource: Element<'_>) -> Part {
        let (engine, number) = (text(bundle, "type"), text(replica, "id"));
        let suffix = text(resource, "id").strip_prefix(text(bundle, "id")).unwrap_or_default();
        match text(resource, "resource_agent").rsplit_once(':') {
            Some(("ocf:heartbeat", agent)) if agent == engine && suffix == format!("-{engine}-{number}") => {
                Part::Container
            }
            Some(("ocf:heartbeat", "IPaddr2")) if suffix.starts_with("-ip-") => Part::Address,
            Some(("ocf:pacemaker", "remote")) if suffix == format!("-{number}") => Part::Connection,
            _ => Part::Member,
        }
    }
}

fn text<'a>(element: Element<'a>, name: &str) -> &'a str {
    element.attr(name).unwrap_or_default()
}

fn bundle(element: Element<'_>) -> Result<Value, StatusReport> {
    let replicas = element.children_named("replica").map(|one| replica(element, one));
    Ok(json!({
        "resource_id": element.attr("id"),
        "type": element.attr("type"),
        "image": element.attr("image"),
        "unique": is(element, "unique"),
        "maintenance": is(element, "maintenance"),
        "description": element.attr("description"),
        "managed": is(element, "managed"),
        "failed": is(element, "failed"),
        "replicas": replicas.collect::<Result<Vec<_>, _>>()?,
    }))
}

fn replica(bundle: Element<'_>, element: Element<'_>) -> Result<Value, StatusReport> {
    let (bundle_id, number, is_unique) = (text(bundle, "id"), text(element, "id"), is(bundle, "unique"));
    let resources = || element.children_named("resource");
    let part = |part| {
        resources().find(|one| Part::of(bundle, element, *one) == part).map(|one| primitive(one, is_unique))
    };
    // The generated IDs differ from each other, so a repeated ID is the member's.
    let mut seen = HashSet::new();
    let repeated = resources().map(|one| split(one, is_unique).0).find(|id| !seen.insert(*id));
    match (repeated, part(Part::Container)) {
        (Some(id), _) => {
            Err(StatusReport::MemberIdIsImplicit { bundle_id: bundle_id.into(), bad_ids: vec![id.into()] })
        }
        (None, None) => Err(StatusReport::BadState {
            reason: format!(
                "Replica '{number}' of bundle '{bundle_id}' is missing implicit container resource"
            ),
        }),
        (None, Some(container)) => Ok(json!({
            "replica_id": number,
            "member": part(Part::Member),
            "remote": part(Part::Connection),
            "container": container,
            "ip_address": part(Part::Address),
        })),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONTAINER: &str = "<resource id='B-podman-0' resource_agent='ocf:heartbeat:podman'/>";

    fn with_parts(parts: &str) -> Result<Value, StatusReport> {
        let text = format!("<bundle id='B' type='podman'><replica id='0'>{parts}</replica></bundle>");
        bundle(xml::Document::parse(&text).unwrap().root_element())
    }

    #[test]
    fn a_member_may_use_the_agent_of_an_implicit_resource() {
        let found =
            with_parts(&format!("{CONTAINER}<resource id='vip' resource_agent='ocf:heartbeat:IPaddr2'/>"));
        let replica = &found.unwrap()["replicas"][0];
        assert_eq!(replica["member"]["resource_id"], "vip");
        assert_eq!(replica["ip_address"], Value::Null);
    }

    #[test]
    fn an_ambiguous_or_incomplete_replica_is_reported() {
        let namesake = "<resource id='B-podman-0' resource_agent='ocf:pacemaker:Dummy'/>";
        assert!(matches!(with_parts(namesake), Err(StatusReport::BadState { .. })));
        let found = with_parts(&format!("{CONTAINER}{namesake}"));
        assert!(
            matches!(found, Err(StatusReport::MemberIdIsImplicit { bad_ids, .. }) if bad_ids == ["B-podman-0"])
        );
    }
}
