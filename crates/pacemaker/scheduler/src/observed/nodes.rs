//! The condition of a node, from the membership or from the state of its connection.

use cib_model::nvset::SetKind;
use cib_model::status::{self, Join, Presence};
use cib_model::text::{Table, is_true, ms_to_s};

use super::fail_counts::Counters;
use super::{FenceReason, Reports, fencing};
use crate::config::{Attributes, NodeKind, QuorumPolicy, add_values};
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

#[derive(Debug, Clone, Default)]
pub struct NodeState {
    pub online: bool,
    /// Resources may be active there beyond the cluster's control.
    pub unclean: bool,
    /// Set for an unclean node, and for a guest node that has to be restarted.
    pub fence_reason: Option<FenceReason>,
    /// It is a member, but its controller has not joined yet.
    pub pending: bool,
    pub shutting_down: bool,
    pub expected_up: bool,
    pub standby: bool,
    pub standby_on_fail: bool,
    pub maintenance: bool,
    /// The controller already treats this remote node as in maintenance.
    pub(crate) has_announced_maintenance: bool,
    /// This remote node has been fenced since it was last connected.
    pub was_fenced: bool,
    /// It has no `node_state`, and `startup-fencing` forbids the assumption that it runs nothing.
    pub(crate) is_unaccounted: bool,
    /// The built-in, permanent and transient attributes.
    pub attributes: Attributes,
    /// The permanent and transient utilization attributes.
    pub capacity: Table,
    /// The primitives that are active there.
    pub active: Vec<ResourceIdx>,
    /// The sum of their priorities, for `priority-fencing-delay`.
    pub priority: i64,
    pub(super) counters: Counters,
    pub(crate) suspicions: fencing::Suspicions,
}

impl NodeState {
    pub fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes.get(name).map(|value| value.as_str())
    }

    pub fn is_online_and_clean(&self) -> bool {
        self.online && !self.unclean
    }

    /// Whether resources may be placed there.
    pub fn is_available(&self) -> bool {
        self.is_online_and_clean() && self.accepts_resources()
    }

    /// As [`NodeState::is_available`], provided that the node can be reached.
    pub(crate) fn accepts_resources(&self) -> bool {
        !(self.standby || self.shutting_down || self.maintenance || self.pending)
    }
}

enum NodeCondition {
    Up,
    Joining,
    Down,
    /// It is still a member, but has to be fenced.
    Faulty(FenceReason),
    /// It has gone without proof that its resources have stopped.
    Lost(FenceReason),
}

/// Gives a state to the nodes that have none yet, and returns them in the order of the status section.
pub(super) fn add_missing<'a>(
    state: &mut ClusterState,
    unmatched: &mut Vec<status::NodeState<'a>>,
    reports: &mut Reports<'a>,
) -> Vec<NodeIdx> {
    let mut added = Vec::new();
    unmatched.retain(|report| {
        let Some(id) = report.id() else { return false };
        let Some(node) = state.config.node_with_id(id).or_else(|| state.config.node_named(report.name()?))
        else {
            return true;
        };
        if reports.insert(node, *report).is_none() {
            added.push(node);
        }
        false
    });

    for node in state.config.nodes.indices().skip(state.observed.nodes.len()) {
        let report = reports.get(&node).copied();
        let mut own = NodeState { attributes: attributes(state, node, report), ..NodeState::default() };
        own.counters = Counters::of(&own.attributes);
        own.capacity = transient(state, report, SetKind::Utilization);
        own.capacity.fill_from(&state.node(node).utilization);
        if report.is_some() || !state.node(node).is_cluster_node() {
            own.standby = is_true(own.attribute("standby"));
            own.maintenance = is_true(own.attribute("maintenance"));
        }
        own.shutting_down = own.attribute("shutdown").is_some_and(|time| time != "0");
        match report {
            Some(report) => {
                own.was_fenced = report.was_fenced();
                own.has_announced_maintenance = report.is_in_maintenance();
                own.expected_up = report.expected() == Some(Join::Member) && !own.shutting_down;
            }
            None => {
                let options = &state.config.options;
                own.is_unaccounted = options.fencing_enabled && options.startup_fencing;
                added.push(node);
            }
        }
        state.observed.nodes.push(own);
    }
    added
}

fn transient(state: &mut ClusterState, report: Option<status::NodeState<'_>>, kind: SetKind) -> Table {
    let mut values = Table::default();
    let owner = report.and_then(status::NodeState::attribute_owner).map(xml::Element::id);
    add_values(
        &state.config.cib,
        &owner,
        kind,
        &state.config.rule_input(),
        &mut state.observed.recheck,
        &mut values,
    );
    values
}

fn attributes(state: &mut ClusterState, index: NodeIdx, report: Option<status::NodeState<'_>>) -> Attributes {
    let mut all = transient(state, report, SetKind::Instance);
    let config = &state.config;
    let node = &config.nodes[index];
    all.add("#uname", node.name.clone());
    all.add("#id", node.id.clone());
    all.add("#is_dc", (config.dc == Some(index)).to_string());
    all.add(
        "#kind",
        match node.kind {
            NodeKind::Cluster => "cluster",
            NodeKind::Remote => "remote",
            NodeKind::Guest => "container",
        },
    );
    if let Some(name) = config.options.text("cluster-name") {
        all.add("#cluster-name", name);
    }
    all.fill_from(&node.configured_attributes);
    if let Some(site) = all.get_str("site-name").or(all.get_str("#cluster-name")) {
        all.add("#site-name", site);
    }
    all.iter().map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// Takes the nodes whose condition depends on no other unread node. A guest's launcher can run on a remote node.
pub(super) fn take_layer(state: &ClusterState, unread: &mut Vec<NodeIdx>) -> Vec<NodeIdx> {
    let depth = |node: NodeIdx| match state.config.node_launcher(node) {
        _ if state.node(node).is_cluster_node() => 0,
        Some(launcher) if state.resource_state(launcher).active_on.is_empty() => 2,
        _ => 1,
    };
    let least = unread.iter().copied().map(depth).min();
    unread.extract_if(.., |node| Some(depth(*node)) == least).collect()
}

/// Determines a node's condition.
pub(super) fn assess(state: &mut ClusterState, node: NodeIdx, report: Option<status::NodeState<'_>>) {
    inherit_modes(state, node, report.is_some());
    let options = &state.config.options;
    let fences_partition = !options.has_quorum && options.no_quorum_policy == QuorumPolicy::Fence;
    let is_unaccounted = state.node_state(node).is_unaccounted;
    let condition = match (state.node(node).connection, report) {
        (Some(connection), _) => {
            Machine::behind(state, connection, is_unaccounted).condition(state.resource_state(connection))
        }
        _ if !state.node(node).is_cluster_node() => NodeCondition::Down,
        (_, None) if is_unaccounted => NodeCondition::Lost(FenceReason::Unaccounted),
        (_, None) => NodeCondition::Down,
        (_, Some(report)) => match of_member(state, node, report) {
            NodeCondition::Up | NodeCondition::Joining if fences_partition => {
                NodeCondition::Faulty(FenceReason::NoQuorum)
            }
            condition => condition,
        },
    };

    let own = &mut state.observed.nodes[node];
    own.pending = matches!(condition, NodeCondition::Joining);
    own.standby |= own.pending;
    own.online = match condition {
        NodeCondition::Up | NodeCondition::Faulty(_) => true,
        NodeCondition::Joining => report.is_some_and(|report| report.membership().is_present()),
        NodeCondition::Down | NodeCondition::Lost(_) => false,
    };
    match condition {
        NodeCondition::Lost(FenceReason::GuestFailed) => own.fence_reason = Some(FenceReason::GuestFailed),
        NodeCondition::Faulty(reason) | NodeCondition::Lost(reason) => own.suspicions.add(reason),
        _ => {}
    }
    fencing::judge(state, [node]);
}

/// How much of the stack runs on a cluster node.
#[derive(Clone, Copy)]
enum Stack {
    Nothing,
    Corosync,
    Controller(Join),
}

/// What the cluster expects of a cluster node.
#[derive(Clone, Copy)]
enum Intent {
    Absent,
    Present,
    Leaving,
    Terminated,
}

/// A node is fenced if less runs on it than the cluster expects, because its resources are then out of control.
fn of_member(state: &mut ClusterState, node: NodeIdx, report: status::NodeState<'_>) -> NodeCondition {
    use NodeCondition::{Down, Faulty, Joining, Lost, Up};

    let own = state.node_state(node);
    let has_controller = report.controller().is_present();
    let stack = match (report.membership().is_present(), has_controller) {
        (false, _) => Stack::Nothing,
        (true, false) => Stack::Corosync,
        (true, true) => Stack::Controller(report.join().unwrap_or(Join::Invalid)),
    };
    if !state.config.options.fencing_enabled {
        return match stack {
            Stack::Controller(Join::Member) => Up,
            Stack::Corosync if own.expected_up => Lost(FenceReason::ControllerLost),
            _ => Down,
        };
    }

    let intent = match report.expected() {
        _ if own.shutting_down => Intent::Leaving,
        _ if own.attribute("terminate").is_some_and(|text| {
            base::is_true(text) || text.trim().parse::<i64>().is_ok_and(|time_s| time_s > 0)
        }) =>
        {
            Intent::Terminated
        }
        None | Some(Join::Down) => Intent::Absent,
        Some(_) => Intent::Present,
    };
    match (stack, intent) {
        (_, Intent::Leaving) => {
            if has_controller {
                Up
            } else {
                Down
            }
        }

        (Stack::Nothing, _) if report.membership() == Presence::Unknown => Lost(FenceReason::NeverSeen),
        (Stack::Nothing, _) if report.join() == Some(Join::Banned) => Lost(FenceReason::Rejected),
        (Stack::Nothing, Intent::Absent) => {
            if has_controller {
                Joining
            } else {
                Down
            }
        }
        (Stack::Nothing, Intent::Terminated) if !has_controller && report.join() == Some(Join::Down) => Down,
        (Stack::Nothing, _) => Lost(FenceReason::NoLongerMember),

        _ if report.join() == Some(Join::Banned) => Faulty(FenceReason::Rejected),
        (Stack::Corosync, Intent::Absent) => awaiting_controller(state, report),
        (Stack::Corosync, _) => Faulty(FenceReason::ControllerLost),

        (Stack::Controller(_), Intent::Terminated) => Faulty(FenceReason::Requested),
        (Stack::Controller(_), Intent::Absent) | (Stack::Controller(Join::Pending | Join::Down), _) => {
            Joining
        }
        (Stack::Controller(Join::Member), _) => Up,
        (Stack::Controller(_), _) => Faulty(FenceReason::InvalidState),
    }
}

/// A member without a controller cannot be probed and delays starts, so `node-pending-timeout` limits the wait.
fn awaiting_controller(state: &mut ClusterState, report: status::NodeState<'_>) -> NodeCondition {
    let timeout_s = i64::from(ms_to_s(state.config.options.node_pending_timeout_ms));
    if let Presence::Present { since_s: Some(since_s) } = report.membership()
        && timeout_s > 0
    {
        let deadline_s = since_s.saturating_add(timeout_s);
        if state.config.settings.now_s >= deadline_s {
            return NodeCondition::Faulty(FenceReason::PendingTooLong);
        }
        state.observed.recheck.propose(deadline_s);
    }
    NodeCondition::Joining
}

/// What is known of the machine behind a connection, apart from the connection itself.
#[derive(Clone, Copy)]
enum Machine {
    Unsuspected,
    NeverSeen,
    /// It has never been seen, and a healthy host has failed to reach it.
    Silent,
    Off,
    Crashed,
    OnLostHost,
    /// A guest that is running, but whose connection is on a lost node. That node may have been acting on its resources.
    CutOff,
}

impl Machine {
    fn behind(state: &ClusterState, connection: ResourceIdx, is_unaccounted: bool) -> Machine {
        let Some(launcher) =
            state.resource(connection).launcher.map(|launcher| state.resource_state(launcher))
        else {
            let link = state.resource_state(connection);
            let has_failed =
                link.failed && link.active_on.iter().any(|host| !state.node_state(*host).unclean);
            return match (is_unaccounted, has_failed) {
                (false, _) => Machine::Unsuspected,
                (true, false) => Machine::NeverSeen,
                (true, true) => Machine::Silent,
            };
        };

        let holders = &state.resource_state(connection).active_on;
        let is_cut_off = launcher.managed && holders.iter().all(|holder| !state.node_state(*holder).online);
        let hosts = launcher.active_on.iter().map(|host| state.node_state(*host));
        match (launcher.failed, hosts.map(|host| host.online || !host.unclean).max()) {
            (true, _) => Machine::Crashed,
            (_, None) => Machine::Off,
            (_, Some(false)) => Machine::OnLostHost,
            (_, Some(true)) if is_cut_off => Machine::CutOff,
            (_, Some(true)) => Machine::Unsuspected,
        }
    }

    fn condition(self, connection: &super::ResourceState) -> NodeCondition {
        let is_connected = connection.role == Role::Started && !connection.failed;
        match (self, is_connected) {
            (Machine::Unsuspected | Machine::NeverSeen, true) => NodeCondition::Up,
            (Machine::Unsuspected | Machine::OnLostHost, false) | (Machine::Off | Machine::CutOff, _) => {
                NodeCondition::Down
            }
            (Machine::Silent, _) => NodeCondition::Lost(FenceReason::ConnectionFailed),
            (Machine::NeverSeen, false) => NodeCondition::Lost(FenceReason::Unaccounted),
            (Machine::OnLostHost, true) | (Machine::Crashed, _) => {
                NodeCondition::Lost(FenceReason::GuestFailed)
            }
        }
    }
}

/// A remote node follows what the administrator does with the resources that provide it.
fn inherit_modes(state: &mut ClusterState, node: NodeIdx, has_report: bool) {
    let Some(connection) = state.node(node).connection else { return };
    let link = &state.observed.resources[connection];
    let launcher = state.config.node_launcher(node).map(|launcher| &state.observed.resources[launcher]);
    let is_open = link.role == Role::Started;
    // A guest on a remote host has its connection elsewhere, so the maintenance of that host does not cut it off.
    let is_suspended = link.maintenance
        || launcher.is_some_and(|launcher| {
            launcher
                .active_on
                .iter()
                .any(|host| state.node_state(*host).maintenance && state.node(*host).is_cluster_node())
        });
    let own = &mut state.observed.nodes[node];

    // Only fencing makes the cluster act on a node without a connection. A shutdown is complete then, and must not keep it closed.
    let is_reachable = is_open && launcher.is_none_or(|launcher| launcher.role > Role::Stopped);
    if !is_reachable && !state.config.options.fencing_enabled {
        own.shutting_down &= link.role > Role::Stopped;
        own.has_announced_maintenance = own.maintenance;
        return;
    }

    // The cluster could not restore an unmanaged connection, so it must not depend on one.
    own.maintenance |= has_report && !link.managed;
    own.maintenance |= is_open && is_suspended;
    own.shutting_down |= is_open && state.config.resources[connection].role_limit == Some(Role::Stopped);
}
