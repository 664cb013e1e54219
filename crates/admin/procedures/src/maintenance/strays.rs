//! Finds the resources that a package or the boot has started on a node outside the cluster's control.
//!
//! If the cluster found a second copy of a single resource, it would restart the healthy one too. The node therefore runs
//! those agents itself. The cluster probes the anonymous clones, because their instances are independent.

use std::collections::BTreeSet;
use std::path::Path;

use admin::remote::ssh::Ssh;
use admin::resource::{self, Selection};
use admin::store::{FileStore, Store, StoreError};
use admin::{Env, Error, cluster, program, reports};
use base::OcfExit;
use cib_model::resource::{Kind, Resource};
use cib_model::status;
use scheduler::ResourceIdx;
pub(super) use snapshot::units::all as units;
use sys::child::Spawn;
use xml::{Document, Element};

use super::inquiry::{Answer, Question, Topic};
use super::preview;
use super::view::View;

const STORED_CIB: &str = "/var/lib/pacemaker/cib/cib.xml";
/// systemd keeps this file while a `shutdown` is pending.
const SCHEDULED_SHUTDOWN: &str = "/run/systemd/shutdown/scheduled";
/// The OCF agents whose stop changes only the kernel or the processes of their own node.
const LOCAL_AGENTS: &[&str] =
    &["IPaddr", "IPaddr2", "IPv6addr", "IPsrcaddr", "Route", "vip-route", "apache", "nginx"];
/// How long the cluster gets to stop the stray instances of clones. It adopts those that it finds later.
const CLONE_PROBES_S: u64 = 60;

reports! {
    enum StrayReport {
        WrongNode { node: String, actual: String } = Other("the request for {node} has reached {actual}"),
        Unfit { node: String, obstacles: Vec<String> } =
            Other("{node} cannot return to service: {}", obstacles.join("; ")),
        NotProbed { node: String, reason: String } = Other(
            "{node} was not probed, because {reason}. Verify that no service runs there outside the cluster's control"
        ),
    }
}

/// Reports the result of a probe. `answer` is an error if the node could not be asked.
pub(super) fn require_none(
    env: &mut Env<'_>,
    node: &str,
    answer: Result<Answer, String>,
) -> Result<(), Error> {
    let obstacles = match answer {
        Ok(answer) => answer.report(env),
        Err(reason) => {
            env.warn(StrayReport::NotProbed { node: node.into(), reason });
            Vec::new()
        }
    };
    if obstacles.is_empty() {
        Ok(())
    } else {
        Err(Error::failed(StrayReport::Unfit { node: node.into(), obstacles }))
    }
}

/// Lets the cluster probe the anonymous clones on a node in standby. It skips those that have failed there, because a refresh
/// would erase the failure.
pub(super) fn probe_clones(env: &mut Env<'_>, view: &View, node: &str) -> Result<(), Error> {
    let active = view.active_on(node);
    let failures = resource::fail_counts(env, None, Some(node), &Default::default())?;

    let instances = view.state.resources().filter(|(it, _)| it.is_primitive() && !it.is_unique);
    let mut ids: BTreeSet<String> = instances.map(|(it, _)| it.configured_id().to_string()).collect();
    ids.retain(|id| {
        let is_cloned = Resource::find(&view.cib, id).is_some_and(|it| it.outermost().is(Kind::Clone));
        is_cloned
            && view.is_service(id)
            && !active.contains(id)
            && failures.iter().all(|it| it.resource != *id)
    });

    for id in &ids {
        let selection =
            Selection { id: Some(id.clone()), node: Some(node.into()), strict: true, ..Selection::default() };
        resource::refresh(&mut env.reporting_to(&mut Vec::new()), &selection)?;
    }

    // A service that is down may be waiting for this node.
    if ids.is_empty() || view.outages().next().is_some() {
        return Ok(());
    }
    crate::idle::wait(env, CLONE_PROBES_S, || Ok(())).map(drop)
}

/// A warning for each single resource that this host, which is called `node`, also starts at boot.
pub fn enabled_units(cib: &Document, node: &str) -> Vec<String> {
    snapshot::units::enabled(cib, node).iter().map(|it| it.finding().line()).collect()
}

/// Probes the single resources on the local node, and stops the stray copies where that affects no other node.
pub(super) fn probe_here(env: &mut Env<'_>, question: &Question) -> Result<Answer, Error> {
    let host = LocalNode::load(env, question)?;
    let mut answer = Answer::default();
    if Path::new(SCHEDULED_SHUTDOWN).exists() {
        answer
            .obstacles
            .push("it is about to shut down; wait for its reboot, or run 'shutdown -c' there".into());
    }

    let mut candidates: Vec<Resource<'_>> = Resource::all(&host.view.cib).collect();
    // The members of a group stop in reverse order.
    candidates.reverse();
    for resource in candidates {
        let Some(index) = host.expected_stopped(resource) else { continue };
        let Some(finding) = host.probe(index) else { continue };

        // The node may have returned to service during the probes.
        let id = resource.id();
        if LocalNode::load(env, question)?.expected_stopped(resource).is_none() {
            continue;
        }

        match host.stop(index) {
            Ok(()) => answer.warnings.push(format!("{id} {finding} on {}, and was stopped there", host.name)),
            Err(reason) => answer.obstacles.push(format!(
                "{id} {finding} there, and {reason}; stop that copy by hand, until \
                 'crm_resource --force-check -r {id}' reports it as not running"
            )),
        }
    }
    Ok(answer)
}

struct LocalNode<'a> {
    name: &'a str,
    view: View,
    /// Otherwise the cluster has not started since the boot, and the view has only the stored configuration.
    is_live: bool,
    /// Whether the cluster is certain not to start anything here.
    is_withdrawn: bool,
}

impl<'a> LocalNode<'a> {
    fn load(env: &mut Env<'_>, question: &'a Question) -> Result<LocalNode<'a>, Error> {
        let name = question.node.as_str();
        let (cib, is_live) = match env.store.load() {
            Err(StoreError::NotRunning) => {
                (FileStore::new(pacemaker_client::Place::File(STORED_CIB.into())).load()?, false)
            }
            other => (other?, true),
        };

        // On any other node, the healthy copies would be taken for strays.
        let actual = if is_live {
            env.local_node()?
        } else {
            Ssh::of_cluster(Some(&cluster::conf::read(env.paths)?)).local
        };
        if actual != name {
            return Err(Error::failed(StrayReport::WrongNode { node: name.into(), actual }));
        }

        let mut view = View::new(cib, Default::default())?;
        let mut is_withdrawn =
            cib_model::nodes::all(&view.cib).any(|it| it.name() == Some(name) && it.flag("standby"));
        if question.topic == Topic::StraysInMaintenance {
            // Only the history tells which resources are meant to keep running here.
            is_withdrawn =
                is_live && view.state.config.options.maintenance_mode && view.require_online(name).is_ok();
            view = View::new(preview::managed(&view.cib)?, Default::default())?;
        }
        Ok(LocalNode { name, view, is_live, is_withdrawn })
    }

    /// The index of a single resource that the cluster believes to be stopped on this node.
    fn expected_stopped(&self, resource: Resource<'_>) -> Option<ResourceIdx> {
        if !self.is_withdrawn
            || !resource.is(Kind::Primitive)
            || resource.outermost().kind().is_multi_instance()
        {
            return None;
        }

        let state = &self.view.state;
        let index = state.find(resource.id())?;
        let own = state.resource_state(index);
        let node = state.config.node_named(self.name)?;
        if state.resource(index).is_fence_device
            || state.resource(index).is_connection
            || own.active_on.contains(&node)
        {
            return None;
        }

        let is_known = if self.is_live {
            // Without a result, the cluster has yet to probe the resource here, or must not do so.
            status::node_named(&self.view.cib, self.name)?
                .history(resource.id())?
                .records()
                .all(|it| !it.is_pending())
        } else {
            resource.agent().class != "ocf" || !limits_discovery(resource)
        };
        is_known.then_some(index)
    }

    /// What is wrong, unless the resource is stopped.
    fn probe(&self, index: ResourceIdx) -> Option<String> {
        match self.run("--force-check", index) {
            OcfExit::NOT_RUNNING | OcfExit::NOT_INSTALLED | OcfExit::INVALID_PARAM => None,
            OcfExit::OK => Some("was found running outside the cluster's control".into()),
            // Some agents need the cluster. It probes them when it starts.
            _ if !self.is_live => None,
            other => Some(format!("has failed its probe ({})", other.text())),
        }
    }

    fn stop(&self, index: ResourceIdx) -> Result<(), &'static str> {
        if !self.view.state.resource_state(index).managed {
            return Err("it is unmanaged");
        }
        if !self.has_local_stop(index) {
            return Err("its stop might affect shared storage or another node");
        }
        if self.run("--force-stop", index) != OcfExit::OK || self.probe(index).is_some() {
            return Err("its stop has failed");
        }
        Ok(())
    }

    fn has_local_stop(&self, index: ResourceIdx) -> bool {
        let agent = self.view.state.resource(index).agent();
        let kind = agent.kind.as_deref().unwrap_or_default();
        match (agent.class.as_deref(), agent.provider.as_deref()) {
            // Unmounting writes to a file system that another node is using.
            (Some("systemd" | "service" | "lsb"), _) => !kind.ends_with(".mount"),
            (_, Some("heartbeat" | "pacemaker")) if kind == "Dummy" => {
                let is_local = |path: &str| path.starts_with("/run/") || path.starts_with("/var/run/");
                self.parameters(index, Some(self.name))
                    .iter()
                    .all(|(name, path)| name != "state" || is_local(path))
            }
            (_, Some("heartbeat" | "relevo")) => LOCAL_AGENTS.contains(&kind),
            _ => false,
        }
    }

    fn parameters(&self, index: ResourceIdx, node: Option<&str>) -> Vec<(String, String)> {
        let state = &self.view.state;
        admin::agent::environment::parameters(
            state,
            index,
            node.and_then(|name| state.config.node_named(name)),
        )
    }

    /// `crm_resource` enforces the operation's timeout.
    fn run(&self, action: &str, index: ResourceIdx) -> OcfExit {
        let id = self.view.state.resource(index).configured_id().as_str();
        let mut spawn = Spawn::new(sys::child::own_program())
            .args(["crm_resource", action, "--resource", id, "CRM_meta_interval=0"])
            .arg(format!("CRM_meta_on_node={}", self.name));
        if !self.is_live {
            spawn = spawn.env("CIB_file", STORED_CIB);
        }

        // It does not evaluate the rules that depend on the node.
        let general = self.parameters(index, None);
        for (name, value) in self.parameters(index, Some(self.name)).iter().filter(|it| !general.contains(it))
        {
            spawn = spawn.arg(format!("{name}={value}"));
        }
        program::output(spawn).map_or(OcfExit::UNKNOWN_ERROR, |finished| OcfExit(finished.code))
    }
}

/// Whether a constraint may forbid probes of the resource on some nodes.
fn limits_discovery(resource: Resource<'_>) -> bool {
    let section = resource.element().document().root_element().path(&["configuration", "constraints"]);
    section.into_iter().flat_map(Element::children).any(|constraint| {
        constraint.attr("resource-discovery").is_some_and(|mode| mode != "always")
            && constraint.attr("rsc").is_none_or(|id| id == resource.id() || id == resource.outermost().id())
    })
}
