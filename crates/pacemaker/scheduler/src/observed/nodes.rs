//! The attributes and the state of nodes (N1 to N3).

use base::{Score, parse_bool};
use cib_model::nvset::{SetKind, visit_effective};
use cib_model::status::{self, Join, Presence};
use cib_model::text::{Str, Table, fitting_int, is_true, ms_to_s};

use super::fail_counts::FailCounts;
use super::{FenceReason, NodeState, fencing};
use crate::config::{Attributes, Configuration, NodeKind, QuorumPolicy, add_values};
use crate::{ClusterState, NodeIdx, Role};

/// The state of a node about which the status section says nothing (N1.5, N2.1, N3.1).
pub(super) fn initial(config: &Configuration, index: NodeIdx) -> NodeState {
    let node = &config.nodes[index];
    let (kind, may_run_resources) = match node.kind {
        // A cluster node can have a connection with the same name (N1.2).
        NodeKind::Cluster
            if config.resource_with_id(&node.name).is_some_and(|connection| {
                config.resources[connection].is_connection && config.resources[connection].launcher.is_some()
            }) =>
        {
            ("container", true)
        }
        NodeKind::Cluster => ("cluster", true),
        NodeKind::Remote => ("remote", node.connection.is_some()),
        NodeKind::Guest => ("container", false),
    };
    let mut attributes = Attributes::default();
    attributes.insert(Str::lit("#kind"), Str::lit(kind));
    if node.is_listed {
        add_identity(config, index, &mut attributes);
        for (name, value) in node.configured_attributes.iter() {
            attributes.entry(name.clone()).or_insert_with(|| value.clone());
        }
        add_site_name(&mut attributes);
    }
    NodeState {
        unclean: may_run_resources && config.options.fencing_enabled && config.options.startup_fencing,
        unconfirmed: !node.is_cluster_node(),
        allows_probes: true,
        capacity: node.utilization.clone(),
        base_score: if node.replica.is_some() { Score::MINUS_INFINITY } else { node.configured_score },
        fail_counts: FailCounts::read(&attributes, &config.options),
        attributes,
        ..NodeState::default()
    }
}

fn add_identity(config: &Configuration, node: NodeIdx, attributes: &mut Attributes) {
    attributes.insert(Str::lit("#uname"), config.nodes[node].name.clone());
    attributes.insert(Str::lit("#id"), config.nodes[node].id.clone());
    attributes.insert(Str::lit("#is_dc"), Str::lit(if config.dc == Some(node) { "true" } else { "false" }));
    if let Some(name) = config.options.text("cluster-name") {
        attributes.insert(Str::lit("#cluster-name"), name.into());
    }
}

fn add_site_name(attributes: &mut Attributes) {
    if let Some(name) = attributes.get("site-name").or(attributes.get("#cluster-name")).cloned() {
        attributes.entry(Str::lit("#site-name")).or_insert(name);
    }
}

/// Collects a node's attributes and its capacity (N1.4 and N1.6).
fn read_attributes(state: &mut ClusterState, index: NodeIdx, recorded: status::NodeState<'_>) {
    let (config, node) = (&state.config, &mut state.observed.nodes[index]);
    add_identity(config, index, &mut node.attributes);
    if let Some(owner) = recorded.attribute_owner() {
        let (input, mut capacity) = (config.rule_input(), Table::default());
        add_values(
            &config.cib,
            &[owner.id()],
            SetKind::Utilization,
            &input,
            &mut state.observed.recheck,
            &mut capacity,
        );
        for (name, value) in capacity.iter() {
            node.capacity.add(name.clone(), value.clone());
        }
        let mut transient = Attributes::default();
        state.observed.recheck.with_rules(|next_change| {
            visit_effective(
                owner,
                SetKind::Instance,
                &config.rule_input(),
                next_change,
                &mut |name, value| {
                    if let Some(value) = value {
                        transient.entry(name.into()).or_insert_with(|| value.into());
                    } else {
                        transient.remove(name);
                    }
                },
            )
        });
        node.attributes.extend(transient);
    }
    add_site_name(&mut node.attributes);
    node.fail_counts = FailCounts::read(&node.attributes, &config.options);
    node.standby |= is_true(node.attribute("standby"));
    node.maintenance |= is_true(node.attribute("maintenance"));
    node.shutting_down |= node.attribute("shutdown").is_some_and(|value| value != "0");
}

/// The node to which a `<node_state>` belongs (N2.1).
pub(super) fn identify(config: &Configuration, recorded: status::NodeState<'_>) -> Option<NodeIdx> {
    config.node_with_id(recorded.id()?).or_else(|| config.node_named(recorded.name()?))
}

/// Reads what is known of a node before any history (N2, N3.4).
pub(super) fn read_membership(state: &mut ClusterState, index: NodeIdx, recorded: status::NodeState<'_>) {
    let node = &mut state.observed.nodes[index];
    let is_first = node.element.is_none();
    node.element.get_or_insert(recorded.element().id());
    if !state.config.nodes[index].is_cluster_node() {
        node.was_fenced = recorded.was_fenced();
        return;
    }
    if is_first {
        node.unclean = false;
    }
    read_attributes(state, index, recorded);
    let (online, condition) = if state.config.options.fencing_enabled {
        condition_with_fencing(state, index, recorded)
    } else {
        condition_without_fencing(state.node_state(index), recorded)
    };
    let is_pending = condition == Condition::Pending;
    if let Condition::Unclean(reason) = condition {
        fencing::request(state, index, reason);
    }
    let (node, options) = (&mut state.observed.nodes[index], &state.config.options);
    node.online |= online;
    node.pending |= is_pending;
    node.standby |= is_pending;
    node.expected_up = !node.shutting_down && recorded.expected() == Some(Join::Member);
    if !online || node.shutting_down {
        node.base_score = Score::MINUS_INFINITY;
    }
    if node.unclean {
        state.observed.messages.situation(format!("{} is unclean", state.config.nodes[index].name));
    }
    if node.online && !options.has_quorum && options.no_quorum_policy == QuorumPolicy::Fence {
        fencing::request(state, index, FenceReason::NoQuorum);
    }
}

#[derive(PartialEq)]
enum Condition {
    Clean,
    Pending,
    Unclean(FenceReason),
}

/// N2.3: whether the node is online, and its condition.
fn condition_with_fencing(
    state: &mut ClusterState,
    index: NodeIdx,
    recorded: status::NodeState<'_>,
) -> (bool, Condition) {
    let (membership, controller_up) = (recorded.membership(), recorded.controller().is_present());
    let (node, member) = (state.node_state(index), membership.is_present());
    if node.shutting_down {
        return (controller_up, Condition::Clean);
    }
    let requested = node
        .attribute("terminate")
        .is_some_and(|value| parse_bool(value).unwrap_or(fitting_int(value) > Some(0)));
    let condition = match recorded.join() {
        _ if membership == Presence::Unknown => Condition::Unclean(FenceReason::NeverSeen),
        Some(Join::Banned) => Condition::Unclean(FenceReason::FailedMembership),
        Some(Join::Down) if requested && !member && !controller_up => Condition::Clean,
        _ if requested => Condition::Unclean(FenceReason::Requested),
        _ if matches!(recorded.expected(), None | Some(Join::Down)) => {
            if !controller_up && has_waited_too_long(state, membership) {
                Condition::Unclean(FenceReason::PendingTooLong)
            } else if member || controller_up {
                Condition::Pending
            } else {
                Condition::Clean
            }
        }
        _ if !member => Condition::Unclean(FenceReason::NoLongerMember),
        _ if !controller_up => Condition::Unclean(FenceReason::ControllerLost),
        Some(Join::Pending | Join::Down) => Condition::Pending,
        Some(Join::Member) => Condition::Clean,
        Some(Join::Invalid) | None => Condition::Unclean(FenceReason::UnknownState),
    };
    (member, condition)
}

/// Whether a member has failed to join the controllers within `node-pending-timeout` (N2.4).
fn has_waited_too_long(state: &mut ClusterState, membership: Presence) -> bool {
    let (now_s, timeout_s) =
        (state.config.settings.now_s, ms_to_s(state.config.options.node_pending_timeout_ms));
    let (Presence::Present { since_s }, 1..) = (membership, timeout_s) else { return false };
    let deadline_s = since_s.unwrap_or(now_s).saturating_add(timeout_s.into());
    state.observed.recheck.propose(deadline_s);
    now_s >= deadline_s
}

/// The condition of a cluster node when fencing is disabled (N2.5).
fn condition_without_fencing(node: &NodeState, recorded: status::NodeState<'_>) -> (bool, Condition) {
    let has_lost_controller = recorded.membership().is_present() && !recorded.controller().is_present();
    if has_lost_controller && recorded.expected() == Some(Join::Member) && !node.shutting_down {
        return (false, Condition::Unclean(FenceReason::UnexpectedlyDown));
    }
    (recorded.is_online() && recorded.join() == Some(Join::Member), Condition::Clean)
}

/// Derives the state of a remote or guest node from its connection and launcher (N3.2).
pub(super) fn follow_connection(state: &mut ClusterState, index: NodeIdx) {
    let Some(connection) = state.node(index).connection else { return };
    let connection = &state.observed.resources[connection];
    let launcher = state.config.node_launcher(index).map(|launcher| &state.observed.resources[launcher]);
    let host_is_lost = matches!(connection.active_on[..], [host] if !state.node_state(host).online && state.node_state(host).unclean);
    let node = &mut state.observed.nodes[index];
    node.shutting_down |= connection.role == Role::Started && connection.next_role == Role::Stopped;
    (node.online, node.needs_reset) = if launcher.is_some_and(|launcher| launcher.failed) {
        (false, true)
    } else if connection.failed {
        (false, node.needs_reset)
    } else if connection.role == Role::Stopped
        || launcher.is_some_and(|launcher| launcher.role == Role::Stopped)
    {
        (false, false)
    } else if launcher.is_some() && host_is_lost {
        (false, true)
    } else {
        (connection.role == Role::Started, node.needs_reset)
    };
}

/// Prepares a remote or guest node for the reading of its history (N3.3).
pub(super) fn read_remote(state: &mut ClusterState, index: NodeIdx, recorded: status::NodeState<'_>) {
    follow_connection(state, index);
    read_attributes(state, index, recorded);
    let is_unmanaged =
        state.node(index).connection.is_some_and(|connection| !state.resource_state(connection).managed);
    let may_skip_probes = state.config.options.fencing_enabled || state.node(index).is_guest();
    let node = &mut state.observed.nodes[index];
    node.element.get_or_insert(recorded.element().id());
    if !node.needs_reset {
        node.unclean = false;
        node.unconfirmed = false;
    }
    node.maintenance |= is_unmanaged;
    node.allows_probes = node.attribute("resource-discovery-enabled").is_none_or(base::is_true);
    if !node.allows_probes && !may_skip_probes {
        node.allows_probes = true;
        state.observed.messages.warning("Ignoring resource-discovery-enabled because fencing is disabled");
    }
    node.recorded_maintenance = recorded.is_in_maintenance();
}
