//! What `/healthz` knows: whether this node has the quorum that it needs, and which resources work on it.

use std::collections::HashMap;

use base::Task;
use base::iso8601::Zone;
use scheduler::{Role, Settings};
use snapshot::Resource;
use web::{ClusterState, Running};

use crate::web_pages::live_state::Observed;

/// The ids of the resources that work on a node, and whether each is promoted.
type Working = HashMap<String, bool>;

pub enum NodeHealth {
    NoCluster,
    Stopped,
    NoQuorum,
    Quorate(Working),
}

impl NodeHealth {
    pub fn of(observed: &Observed) -> NodeHealth {
        match &observed.scene {
            ClusterState::Running(running) if !running.snapshot.lacks_quorum() => {
                Self::Quorate(working(running, &observed.here))
            }
            ClusterState::Running(_) => Self::NoQuorum,
            ClusterState::Stopped(_) => Self::Stopped,
            ClusterState::New => Self::NoCluster,
        }
    }

    /// The body of a negative answer. Anyone may ask, so it does not tell an unknown resource from a stopped one.
    pub fn problem(&self, resource: Option<&str>, promoted: Option<bool>) -> Option<&'static str> {
        match self {
            Self::NoCluster => Some("no cluster\n"),
            Self::Stopped => Some("stopped\n"),
            Self::NoQuorum => Some("no quorum\n"),
            Self::Quorate(working) => match working.get(resource?) {
                None => Some("not running here\n"),
                Some(is_promoted) if promoted == Some(!is_promoted) => Some("other role\n"),
                Some(_) => None,
            },
        }
    }
}

/// The snapshot has one state for all instances of a clone, so they are read from the CIB.
fn working(running: &Running, here: &str) -> Working {
    let settings = Settings {
        now_s: sys::clock::now_s(),
        zone: Zone::Local(sys::clock::utc_offset_s),
        ..Settings::default()
    };
    let cluster = scheduler::ClusterState::read(running.cib.clone(), &settings);
    let is_here = |name: &str| {
        name == here
            || running
                .snapshot
                .node(name)
                .is_some_and(|node| node.bundle.is_some() && node.host.as_deref() == Some(here))
    };
    let works = |resource| {
        let state = cluster.resource_state(resource);
        let is_changing = state.pending.as_ref().is_some_and(|pending| {
            matches!(pending.task, Task::Start | Task::Stop | Task::Promote | Task::Demote)
        });
        let is_active = state
            .active_on
            .iter()
            .any(|node| is_here(cluster.node_name(*node)) && !cluster.node_state(*node).unclean);
        is_active && !state.failed && !is_changing
    };
    let mut working = Working::new();
    for index in cluster.config.resources.indices() {
        let resource = cluster.resource(index);
        let is_working = match resource.as_bundle() {
            Some(bundle) => bundle.replicas.iter().any(|replica| works(replica.container)),
            None => works(index),
        };
        let mut problems = running.snapshot.health.problems_of(resource.configured_id());
        if is_working && !problems.any(|it| it.is_failed_holder(here)) {
            *working.entry(resource.configured_id().to_string()).or_default() |=
                cluster.resource_state(index).role == Role::Promoted;
        }
    }
    for resource in &running.snapshot.resources {
        add_collection(resource, &mut working);
    }

    for id in running.snapshot.health.virtual_ips.keys() {
        if let Some(&is_promoted) = working.get(cib_model::vip::resource_id(&running.cib, id)) {
            working.insert(id.clone(), is_promoted);
        }
    }
    working
}

/// A group, clone or bundle works if all its members do.
fn add_collection(resource: &Resource, working: &mut Working) {
    if resource.members.is_empty() {
        return;
    }
    for member in &resource.members {
        add_collection(member, working);
    }
    let promoted: Option<Vec<bool>> =
        resource.members.iter().map(|member| working.get(&member.id).copied()).collect();
    match promoted {
        Some(promoted) => working.insert(resource.id.clone(), !promoted.contains(&false)),
        None => working.remove(&resource.id),
    };
}
