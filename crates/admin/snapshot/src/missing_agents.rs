//! Finds nodes that lack a resource's agent or its dependencies, which goes unnoticed until the resource has to fail over.

use std::fmt;

use status::Remedy;
use xml::Element;

use crate::warnings::{Warning, WarningKind};
use crate::{Kind, Resource, Snapshot};

/// An exit reason that names a file in this directory means that the agent itself is missing.
const AGENTS: &str = "/ocf/resource.d/";
/// The Debian packages that provide agents.
const PACKAGES: [(&str, &str); 2] =
    [("ocf:heartbeat:", "resource-agents"), ("ocf:pacemaker:", "pacemaker-resource-agents")];

/// Why a resource that runs elsewhere cannot run on a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MissingAgent {
    pub resource: String,
    pub agent: String,
    pub node: String,
    /// The agent's exit reason, if the agent is installed but something that it needs is not.
    pub dependency: Option<String>,
}

impl MissingAgent {
    pub(crate) fn remedy(&self) -> Remedy {
        let package =
            PACKAGES.iter().find(|(prefix, _)| self.dependency.is_none() && self.agent.starts_with(prefix));
        Remedy::InstallAgent { package: package.map(|(_, name)| *name), resource: self.resource.clone() }
    }
}

impl fmt::Display for MissingAgent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { resource, agent, node, dependency } = self;
        match dependency {
            None => write!(f, "{agent}, required by {resource}, is not installed on {node}"),
            Some(exit_reason) => write!(f, "{resource} is missing a dependency on {node}: {exit_reason}"),
        }
    }
}

impl From<MissingAgent> for Warning {
    fn from(missing: MissingAgent) -> Warning {
        let remedy = missing.remedy();
        Warning::notice(WarningKind::MissingAgent(missing), remedy)
    }
}

pub(crate) fn all(snapshot: &Snapshot, cib: Element<'_>) -> Vec<MissingAgent> {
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
                found.push(missing_agent(service, &node.name, failure.exit_reason().unwrap_or_default()));
            }
        }
    }
    found
}

fn missing_agent(resource: &Resource, node: &str, exit_reason: &str) -> MissingAgent {
    let is_agent =
        exit_reason.is_empty() || exit_reason.contains("No such file") || exit_reason.contains(AGENTS);
    let dependency = (!is_agent).then(|| exit_reason.to_string());
    MissingAgent {
        resource: resource.id.clone(),
        agent: resource.agent.clone(),
        node: node.into(),
        dependency,
    }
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
