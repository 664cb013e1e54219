//! Removing the named root causes, one after another, lets a stopped resource run.

use cib_model::text::clone_strip;
use simulate::why::reason::{Colocation, ColocationOrigin};
use simulate::why::{Reason, ReasonKind, explain_all, obstacle_now};
use status::Remedy;
use xml::{Document, Element};

use super::{Cases, Findings, GENERATED, append, decide, is_resource, overriding, root_of, suite, wanted_on};

fn remove(cib: &mut Document, matches: impl Fn(Element<'_>) -> bool) {
    while let Some(found) =
        cib.root_element().descendants().find(|element| matches(*element)).map(Element::id)
    {
        cib.remove(found);
    }
}

fn is_inside(element: Element<'_>, owner: impl Fn(Element<'_>) -> bool) -> bool {
    element.parent().and_then(Element::parent).is_some_and(owner)
}

fn unset(cib: &mut Document, name: &str) {
    remove(cib, |pair| pair.attr("name") == Some(name));
}

fn set_meta(cib: &mut Document, id: &str, name: &str, value: &str) {
    remove(cib, |pair| pair.attr("name") == Some(name) && is_inside(pair, |owner| is_resource(owner, id)));
    append(cib, |element| is_resource(element, id), &overriding("meta_attributes", name, value));
}

/// Makes a cluster node a member without a history, as after a reboot. Returns false for any other node.
fn rejoin(cib: &mut Document, name: &str) -> bool {
    let is_named = |element: Element<'_>, kind| element.name() == kind && element.attr("uname") == Some(name);
    let node = cib
        .root_element()
        .descendants()
        .find(|node| is_named(*node, "node") && matches!(node.attr("type"), None | Some("member")));
    let Some(id) = node.and_then(|node| node.attr("id")).map(str::to_string) else { return false };
    let state = format!(
        "<node_state id='{id}' uname='{name}' in_ccm='true' crmd='online' join='member' expected='member'/>"
    );
    // The state of a pending node may lack its name.
    remove(cib, |element| {
        is_named(element, "node_state")
            || (element.name() == "node_state" && element.attr("id") == Some(id.as_str()))
    });
    append(cib, |element| element.name() == "status", &state);
    true
}

/// Follows the advice, or else removes what the reason names. Returns false for a cause that the test cannot remove,
/// such as a missing promotion score.
fn repair(cib: &mut Document, reason: &Reason) -> bool {
    match (&reason.remedy, reason.kind.root()) {
        (Some(Remedy::EnableResource(id)), _) => set_meta(cib, id, "target-role", "Started"),
        (Some(Remedy::ManageResource(id)), _) => set_meta(cib, id, "is-managed", "true"),
        (Some(Remedy::SetMeta { resource, name, value }), _) => set_meta(cib, resource, name, value),
        (Some(Remedy::SetProperty { name, value: false }), _) => unset(cib, name),
        (Some(Remedy::CleanUpResource(id)), _) => remove(cib, |element| {
            let counted = || element.attr("name")?.strip_prefix("fail-count-")?.split('#').next();
            let owner = if element.name() == "lrm_resource" { element.attr("id") } else { counted() };
            owner.map(clone_strip) == Some(id)
        }),
        (Some(Remedy::StartNode(node) | Remedy::FenceNode(node)), _) => return rejoin(cib, node),
        (_, ReasonKind::Unrunnable { reason, .. })
            if let Some(node) = reason.strip_suffix(" is still joining the cluster") =>
        {
            return rejoin(cib, node);
        }
        (
            Some(
                Remedy::EndStandby(node)
                | Remedy::EndMaintenance(node)
                | Remedy::DeleteTransientAttribute { node, .. },
            ),
            _,
        ) => remove(cib, |pair| {
            pair.attr("name") == Some(&reason.cause)
                && std::iter::successors(Some(pair), |element| element.parent())
                    .any(|owner| owner.attr("uname") == Some(node))
        }),
        (
            _,
            ReasonKind::Location { constraint: id, .. }
            | ReasonKind::LeftOver { constraint: id }
            | ReasonKind::Colocation(Colocation { origin: ColocationOrigin::Constraint { id, .. }, .. }),
        ) => remove(cib, |element| element.name().starts_with("rsc_") && element.attr("id") == Some(id)),
        (
            _,
            ReasonKind::TicketNotGranted { .. }
            | ReasonKind::TicketLost { .. }
            | ReasonKind::TicketInStandby { .. },
        ) => {
            remove(cib, |element| element.name() == "rsc_ticket");
        }
        (_, ReasonKind::NoQuorum { .. }) => cib.set_attr(cib.root(), "have-quorum", "1"),
        (_, ReasonKind::NoCapacity) => unset(cib, "placement-strategy"),
        (_, ReasonKind::NoAllowedNode) => unset(cib, "symmetric-cluster"),
        (_, ReasonKind::NodeHealth { .. }) => unset(cib, "node-health-strategy"),
        (_, ReasonKind::NoFenceDevices) => {
            append(
                cib,
                |element| element.name() == "resources",
                "<primitive id='test-power' class='stonith' type='x'/>",
            );
        }
        _ => return false,
    }
    true
}

/// Takes the last stopped primitive outside a clone, which tends to have the longest chain of dependencies.
fn check(cases: &Cases, least: usize) {
    let (mut findings, mut stopped, mut started) = (Findings::default(), 0, 0);
    for (case, cib) in cases {
        let mut schedule = decide(cib.clone());
        let idle = explain_all(&schedule).filter(|answer| {
            answer.wanted_on.is_none()
                && cib.root_element().descendants().any(|element| is_resource(element, &answer.resource))
        });
        let Some(id) = idle.last().map(|answer| answer.resource) else { continue };
        let (mut cib, mut removed) = (Document::clone(cib), Vec::new());
        while wanted_on(&schedule, &id).is_none()
            && let Some(reason) = obstacle_now(&schedule, &id)
        {
            let root = root_of(&schedule, reason);
            let persists = removed.contains(&root);
            findings.check(!persists, || format!("{case}: {id}: still {root:?}"));
            if persists || !repair(&mut cib, &root) {
                println!("{case}: {id} remains stopped: {root}");
                break;
            }
            removed.push(root);
            schedule = decide(cib.clone());
        }
        stopped += 1;
        started += usize::from(wanted_on(&schedule, &id).is_some());
    }
    findings.assert_none(least);
    assert!(started * 3 >= stopped * 2, "only {started} of {stopped} resources could be started");
}

#[test]
fn the_root_causes_in_generated_clusters_can_be_removed() {
    check(&GENERATED, 50);
}

#[test]
fn the_root_causes_in_the_suite_can_be_removed() {
    let Some(cases) = suite() else { return };
    check(&cases, 200);
}
