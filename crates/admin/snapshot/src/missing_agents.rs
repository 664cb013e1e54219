//! Finds nodes that lack a resource's agent or its dependencies, which goes unnoticed until the resource has to fail over.

use base::{OpStatus, Task};
use cib_model::status::Record;
use status::Remedy;
use wording::Summary;
use xml::Element;

use crate::{Code, Finding, Kind, Resource, Snapshot};

/// An exit reason that names a file in this directory means that the agent itself is missing.
const AGENTS: &str = "/ocf/resource.d/";
/// The Debian packages that provide agents.
const PACKAGES: [(&str, &str); 2] =
    [("ocf:heartbeat:", "resource-agents"), ("ocf:pacemaker:", "pacemaker-resource-agents")];

pub(crate) fn all(snapshot: &Snapshot, cib: Element<'_>) -> Vec<Finding> {
    let services = snapshot.primitives();
    let mut found = Vec::new();
    for state in cib_model::status::nodes(cib.document()) {
        let Some(node) = state.name().and_then(|name| snapshot.node(name)) else { continue };
        for history in state.histories().filter(|_| node.state.is_there()) {
            let Some(failure) =
                history.records().find(|record| record.exit() == Some(base::OcfExit::NOT_INSTALLED))
            else {
                continue;
            };
            let id = history.id().unwrap_or_default().split(':').next().unwrap_or_default();
            let service = services.iter().find(|(service, _)| service.id == id);
            // Fence devices are covered by the fencing verdict, and stopped resources by their own reason.
            let fits = |(service, around): &&(&Resource, Vec<&str>)| {
                !service.is_fence_device
                    && !service.places.is_empty()
                    && may_run(snapshot, id, around, &node.name)
            };
            if let Some((service, _)) = service.filter(fits) {
                found.push(missing_agent(service, &node.name, failure));
            }
        }
    }
    found
}

fn missing_agent(resource: &Resource, node: &str, failure: Record<'_>) -> Finding {
    let Resource { id, agent, .. } = resource;
    let exit_reason = failure.exit_reason().unwrap_or_default();

    // The agent has run. Many, such as that of nginx, also give this exit status for an invalid configuration file.
    if failure.task() == Some(Task::Start)
        && failure.status() == Some(OpStatus::Done)
        && exit_reason.is_empty()
    {
        let summary = Summary::NotInstalled { id: id.into(), node: node.into() };
        return Finding::notice(Code::AgentMissing, id, summary, Remedy::CleanUpResource(id.clone()));
    }

    let is_agent =
        exit_reason.is_empty() || exit_reason.contains("No such file") || exit_reason.contains(AGENTS);
    let summary = if is_agent {
        Summary::MissingAgent { id: id.into(), node: node.into(), agent: agent.into() }
    } else {
        Summary::MissingDependency { id: id.into(), node: node.into(), exit_reason: exit_reason.into() }
    };

    let package = PACKAGES.iter().find(|(prefix, _)| is_agent && agent.starts_with(prefix)).map(|it| it.1);
    Finding::notice(Code::AgentMissing, id, summary, Remedy::InstallAgent { package, resource: id.clone() })
}

/// Whether the constraints allow the resource on the node. If not, nothing needs to be installed there.
fn may_run(snapshot: &Snapshot, id: &str, around: &[&str], node: &str) -> bool {
    let is_own = |name: &str| name == id || around.contains(&name);
    let own = snapshot.constraints.iter().filter(|rule| match &rule.kind {
        Kind::Location { resource, node: place, .. } => {
            is_own(&resource.id) && place.as_deref() == Some(node)
        }
        _ => false,
    });
    let (against, wishes): (Vec<_>, Vec<_>) = own.partition(|rule| rule.is_against());
    !against.iter().any(|rule| rule.score.contains("INF")) && (!snapshot.is_opt_in || !wishes.is_empty())
}

/// Removes the finding that a failure has displaced a resource, if another one says that its agent is missing there.
pub(crate) fn drop_consequences(found: &mut Vec<Finding>) {
    let missing = found.iter().filter(|it| it.code == Code::AgentMissing);
    let cleanups: Vec<_> = missing.map(|it| Some(Remedy::CleanUpResource(it.subject.clone()))).collect();
    found.retain(|it| it.code != Code::Displaced || !cleanups.contains(&it.remedy));
}
