//! A resource with its effective settings.

use std::sync::Arc;

use base::Score;
use cib_model::resource::Kind;
use cib_model::text::{Str, Table};

use super::{Agent, Definition, Operation};
use crate::{NodeIdx, ResourceIdx, Role};

/// What a start or promotion needs, in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Requires {
    Nothing,
    Quorum,
    Fencing,
    Unfencing,
}

/// What to do with a resource that is found active on several nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MultipleActive {
    StopStart,
    StopOnly,
    Block,
    StopUnexpected,
}

/// The settings that only one kind of resource has.
#[derive(Debug, Clone)]
pub enum Details {
    Primitive,
    Group(GroupSettings),
    Clone(CloneSettings),
    Bundle(Box<Bundle>),
}

/// How the members of a group are tied to each other.
#[derive(Debug, Clone, Copy)]
pub struct GroupSettings {
    pub ordered: bool,
    pub colocated: bool,
}

/// Where a resource's value of `globally-unique` comes from, in ascending order of precedence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum UniquenessSource {
    /// The default, which depends on `clone-node-max`.
    Implied,
    /// The resource, its template, an ancestor or the resource defaults.
    Configured,
}

/// How many instances a clone has, and how they relate.
#[derive(Debug, Clone, Copy)]
pub struct CloneSettings {
    pub max: u32,
    pub node_max: u32,
    pub promoted_max: u32,
    pub promoted_node_max: u32,
    /// Set if an agent has made the clone anonymous, to the reason why its primitive would have been unique.
    pub(super) overruled_uniqueness: Option<UniquenessSource>,
    pub ordered: bool,
}

/// A bundle's limits, and the resources that it expands to.
#[derive(Debug, Clone)]
pub struct Bundle {
    /// `docker` or `podman`.
    pub engine: &'static str,
    pub image: Option<Str>,
    /// The configured number of replicas. There are fewer if the agent forces the clone to be anonymous.
    pub replicas_max: u32,
    pub replicas_per_host: u32,
    pub promoted_max: u32,
    pub inner_clone: Option<ResourceIdx>,
    pub replicas: Vec<Replica>,
    /// The container of each replica, in ascending order.
    pub containers: Vec<ResourceIdx>,
}

/// One container of a bundle, with the resources that belong to it.
#[derive(Debug, Clone)]
pub struct Replica {
    pub address: Option<Str>,
    pub container: ResourceIdx,
    pub ip: Option<ResourceIdx>,
    pub connection: Option<ResourceIdx>,
    pub instance: Option<ResourceIdx>,
    pub node: Option<NodeIdx>,
}

/// A primitive, collective, instance or orphan. [`ResourceState`](crate::observed::ResourceState) has the properties that
/// the history can change.
#[derive(Debug, Clone)]
pub struct Resource {
    /// Includes the instance number.
    pub id: Str,
    /// The instance number, in an instance and in its members.
    pub instance: Option<u32>,
    /// Shared by the instances of a clone.
    pub definition: Arc<Definition>,
    pub details: Details,
    pub parent: Option<ResourceIdx>,
    /// Instances are in numerical order. A bundle has the parts of each replica, and then its clone.
    pub children: Vec<ResourceIdx>,
    pub launcher: Option<ResourceIdx>,
    /// The resources whose launcher this is.
    pub launched: Vec<ResourceIdx>,
    /// For a connection: its node.
    pub remote_node: Option<NodeIdx>,
    /// The effective meta attributes, without the instance number.
    pub meta: Arc<Table>,
    pub utilization: Table,
    /// The effective parameters, if no rule affects them.
    pub fixed_parameters: Option<Arc<Table>>,
    pub is_orphan: bool,
    pub is_unique: bool,
    pub(super) uniqueness_source: UniquenessSource,
    /// Set for a promotable clone, but not for its descendants.
    pub is_promotable: bool,
    pub is_fence_device: bool,
    pub is_connection: bool,
    /// A bundle's connection whose `addr` is `#uname`.
    pub uses_host_address: bool,
    pub priority: Score,
    pub stickiness: Score,
    pub migration_threshold: Score,
    pub multiple_active: MultipleActive,
    /// The highest role that `target-role` permits.
    pub role_limit: Option<Role>,
    pub requires: Requires,
    pub critical: bool,
    pub notify: bool,
    pub interleave: bool,
    pub allow_unhealthy_nodes: bool,
    /// `container-attribute-target` is `host`.
    pub uses_host_attributes: bool,
    /// A connection's `reconnect_interval`; 0 without one.
    pub reconnect_interval_ms: u32,
    pub(crate) initial: InitialState,
}

/// The configured values of the properties that the history can change.
#[derive(Debug, Clone, Copy)]
pub(crate) struct InitialState {
    pub managed: bool,
    pub maintenance: bool,
    pub allow_migrate: bool,
    pub failure_timeout_ms: u32,
}

impl Resource {
    /// The ID without the instance number.
    pub fn configured_id(&self) -> &Str {
        &self.definition.id
    }

    /// The ID, without the instance number in an anonymous clone.
    pub fn display_id(&self) -> &Str {
        if self.is_unique { &self.id } else { self.configured_id() }
    }

    pub fn agent(&self) -> &Agent {
        &self.definition.agent
    }

    pub fn operations(&self) -> &[Operation] {
        &self.definition.operations
    }

    pub fn kind(&self) -> Kind {
        match self.details {
            Details::Primitive => Kind::Primitive,
            Details::Group(_) => Kind::Group,
            Details::Clone(_) => Kind::Clone,
            Details::Bundle(_) => Kind::Bundle,
        }
    }

    /// Whether it is an orphan without a configuration, and not merely an instance beyond `clone-max`.
    pub fn is_removed(&self) -> bool {
        self.is_orphan && self.parent.is_none()
    }

    pub fn is_primitive(&self) -> bool {
        self.kind() == Kind::Primitive
    }

    pub fn as_group(&self) -> Option<&GroupSettings> {
        if let Details::Group(group) = &self.details { Some(group) } else { None }
    }

    pub fn as_clone(&self) -> Option<&CloneSettings> {
        if let Details::Clone(clone) = &self.details { Some(clone) } else { None }
    }

    pub fn as_bundle(&self) -> Option<&Bundle> {
        if let Details::Bundle(bundle) = &self.details { Some(bundle) } else { None }
    }

    /// Whether it is a fence device that has to admit a node before that may run resources.
    pub fn provides_unfencing(&self) -> bool {
        self.is_fence_device
            && self.meta.get("provides").is_some_and(|text| text.eq_ignore_ascii_case("unfencing"))
    }

    pub fn requires_fencing(&self) -> bool {
        self.requires >= Requires::Fencing
    }
}
