//! Nodes that lack what a service needs: all is well until it has to move there.

use xml::Element;

use crate::warnings::{Warning, Weight, warning};
use crate::{Kind, Picture, Resource};

/// Exit status of an agent whose programs are not there, and of one that is not there itself.
const NOT_INSTALLED: &str = "5";

/// Where agents are: who complains of a file there lacks the agent itself.
const AGENTS: &str = "/ocf/resource.d/";
/// Debian's packages of agents.
const PACKAGES: [(&str, &str); 2] =
    [("ocf:heartbeat:", "resource-agents"), ("ocf:pacemaker:", "pacemaker-resource-agents")];

/// Why a service that runs elsewhere cannot run on a node.
pub(crate) struct Lack {
    pub id: String,
    pub text: String,
    pub fix: String,
}

impl From<Lack> for Warning {
    fn from(lack: Lack) -> Warning {
        warning("agent-missing", Weight::Notice, &lack.id, lack.text, Some(lack.fix))
    }
}

pub(crate) fn all(picture: &Picture, cib: Element<'_>) -> Vec<Lack> {
    let services = picture.primitives();
    let states = cib.child("status").into_iter().flat_map(|status| status.children_named("node_state"));
    let mut found = Vec::new();
    for state in states {
        let Some(node) = state.attr("uname").and_then(|name| picture.node(name)) else { continue };
        let histories = state.path(&["lrm", "lrm_resources"]).into_iter();
        let histories = histories.flat_map(|all| all.children_named("lrm_resource"));
        for history in histories.filter(|_| node.state.is_there()) {
            let is_failure = |done: &Element<'_>| done.attr("rc-code") == Some(NOT_INSTALLED);
            let Some(failure) = history.children_named("lrm_rsc_op").find(is_failure) else { continue };
            let id = history.attr("id").unwrap_or_default().split(':').next().unwrap_or_default();
            let service = services.iter().find(|(service, _)| service.id == id);
            // Of fence devices the line about protection speaks, of what runs nowhere its own reason.
            let fits = |(service, around): &&(&Resource, Vec<&str>)| {
                !service.is_fence_device
                    && !service.places.is_empty()
                    && may_run(picture, id, around, &node.name)
            };
            if let Some((service, _)) = service.filter(fits) {
                found.push(lack(service, &node.name, failure.attr("exit-reason").unwrap_or_default()));
            }
        }
    }
    found
}

fn lack(service: &Resource, node: &str, said: &str) -> Lack {
    let (id, agent) = (&service.id, &service.agent);
    let is_agent = said.is_empty() || said.contains("No such file") || said.contains(AGENTS);
    let text = match is_agent {
        true => format!("{agent}, which {id} needs, is not installed on {node}"),
        false => format!("{node} lacks what {id} needs: {said}"),
    };
    let package = PACKAGES.iter().find(|(start, _)| is_agent && agent.starts_with(start));
    let install = package.map_or_else(|| "install it".to_string(), |(_, name)| format!("apt install {name}"));
    Lack { id: id.clone(), text, fix: format!("{install} (there), then pcs resource cleanup {id}") }
}

/// Whether the rules leave the node to the service. Who keeps it away need not install anything there.
fn may_run(picture: &Picture, id: &str, around: &[&str], node: &str) -> bool {
    let is_own = |name: &str| name == id || around.contains(&name);
    let own = picture.constraints.iter().filter(|rule| match &rule.kind {
        Kind::Location { resource, node: place, .. } => {
            is_own(&resource.id) && place.as_deref() == Some(node)
        }
        _ => false,
    });
    let (against, wishes): (Vec<_>, Vec<_>) = own.partition(|rule| rule.is_against());
    !against.iter().any(|rule| rule.score.contains("INF")) && (!picture.is_opt_in || !wishes.is_empty())
}
