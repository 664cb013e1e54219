//! Waiting for the cluster after a change, and checking the state that the resources have reached.

use cib_model::resource::{Kind, Resource};
use xml::Document;

use super::{State, owned_ids};
use crate::verify::scheduler_options;
use crate::{Env, Error, Report, Reports, Wait, reports};

reports! {
    /// Why a resource is not running. `member` is the primitive concerned, if that is not the resource itself.
    pub enum WaitReport {
        Failed { member: Option<String>, reason: String } = Other("{}it failed: {reason}", prefix(member.as_deref())),
        Prevented { member: Option<String>, reason: String, remedy: Option<String> } = Other(
            "{}{reason}{}",
            prefix(member.as_deref()),
            remedy.as_ref().map(|remedy| format!("; next: {remedy}")).unwrap_or_default()
        ),
    }
}

fn prefix(member: Option<&str>) -> String {
    member.map(|member| format!("{member}: ")).unwrap_or_default()
}

/// The state that resources must have reached once the cluster has settled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expected {
    Running,
    Stopped,
    /// Stopped if disabled, and otherwise running.
    AsConfigured,
    /// The state is only reported.
    Any,
}

/// Waits for the cluster to settle, and reports where the resources (or the members of tags) run.
///
/// # Errors
/// If the timeout expires, or a resource is not in the expected state.
pub fn wait_for_state(
    env: &mut Env<'_>,
    ids: &[String],
    wait: Wait,
    expected: Expected,
) -> Result<(), Error> {
    if wait == Wait::No {
        return Ok(());
    }
    env.wait(wait)?;
    let doc = env.load()?;
    let state = State::of(&doc);
    let mut unexpected = Reports::default();
    let expand = |id: &String| Resource::find_or_tagged(&doc, id).map_or_else(|| vec![id.clone()], owned_ids);
    for id in ids.iter().flat_map(expand) {
        let resource = Resource::find(&doc, &id);
        let should_stop = match expected {
            Expected::Running => false,
            Expected::Stopped => true,
            Expected::AsConfigured | Expected::Any => resource.is_some_and(is_disabled),
        };
        let roles = if should_stop { state.active(&id) } else { state.working(&id) };
        if roles.is_empty()
            && !should_stop
            && let Some(reason) = resource.and_then(|resource| why_not_running(&doc, &state, resource))
        {
            env.hint(reason);
        }
        if expected == Expected::Any || roles.is_empty() == should_stop {
            env.info(roles.report(&id));
        } else {
            unexpected.push(Report::new(roles.report(&id)));
        }
    }
    env.settle(unexpected)
}

/// For a group or clone, the reason concerns its first primitive that is not running.
fn why_not_running(doc: &Document, state: &State, resource: Resource<'_>) -> Option<WaitReport> {
    let id = resource
        .primitives()
        .map(Resource::id)
        .find(|id| state.working(id).is_empty())
        .unwrap_or(resource.id());
    let member = (id != resource.id()).then(|| id.to_string());
    if let Some(reason) = cib_model::status::failure_reason(doc, id) {
        return Some(WaitReport::Failed { member, reason: reason.into() });
    }
    let decision = scheduler::schedule(doc.clone(), &scheduler_options()).ok()?;
    let obstacle = simulate::why::obstacle_now(&decision, id)?;
    Some(WaitReport::Prevented {
        member,
        reason: obstacle.to_string(),
        remedy: obstacle.remedy.map(|remedy| remedy.to_string()),
    })
}

/// Whether the resource or its clone is configured not to run. A disabled group does not count: a user who creates a member
/// of it should be told that the member is not running.
fn is_disabled(resource: Resource<'_>) -> bool {
    let mut chain =
        std::iter::successors(Some(resource), |at| at.parent().filter(|parent| !parent.is(Kind::Group)));
    chain.any(|resource| {
        let is_zero = |name| resource.meta(name).is_some_and(|limit| limit.parse() == Ok(0));
        resource.is_disabled()
            || (resource.is(Kind::Clone) && (is_zero("clone-max") || is_zero("clone-node-max")))
    })
}
