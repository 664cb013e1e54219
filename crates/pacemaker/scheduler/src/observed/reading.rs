//! The order in which the status section is read (H1).

use std::sync::Arc;

use base::Score;
use cib_model::status::{self, EmptyProbes, Record, ResourceHistory};
use cib_model::text::ms_to_s;
use xml::Document;

use super::entry::Entry;
use super::evidence::{Evidence, Finding};
use super::expiry::Expiry;
use super::recovery::Diagnosis;
use super::report::Report;
use super::{
    Demand, Observed, ShutdownLock, Ticket, aftermath, fail_counts, merge, migration, nodes, owner, records,
    resources,
};
use crate::config::{self, Configuration};
use crate::ids::NodeSet;
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

/// Reads the status section. The configuration is returned with the orphans and their nodes appended.
pub fn observe(config: Configuration) -> ClusterState {
    let cib = Arc::clone(&config.cib);
    let observed = Observed {
        nodes: config.nodes.indices().map(|node| nodes::initial(&config, node)).collect(),
        resources: config.resources.iter().map(resources::initial).collect(),
        tickets: tickets(&cib),
        failures: Vec::new(),
        score_effects: Vec::new(),
        reached_thresholds: Vec::new(),
        demands: Vec::new(),
        deferred_failures: Vec::new(),
        comparer: Default::default(),
        messages: Default::default(),
        recheck: config.recheck,
        history_names: Default::default(),
    };
    let mut state = ClusterState { config, observed };
    for recorded in status::nodes(&cib) {
        if let Some(node) = nodes::identify(&state.config, recorded) {
            nodes::read_membership(&mut state, node, recorded);
        } else if recorded.id().is_none() {
            state.observed.messages.error("Ignoring invalid node_state entry without id");
        }
    }
    let mut reader = Reader {
        state,
        cib: &cib,
        done: NodeSet::default(),
        empty_probes: EmptyProbes::new(&cib),
        failed_containers: Vec::new(),
    };
    // Every pass but the last reads at least one more node.
    while reader.pass(is_ready) {}
    if reader.state.config.options.fencing_enabled {
        reader.pass(|_, _| true);
    }
    reader.finish()
}

/// Of several states for one ticket, the last applies.
fn tickets(cib: &Document) -> Vec<Ticket> {
    let mut tickets: Vec<Ticket> = Vec::new();
    for recorded in status::tickets(cib) {
        let Some(id) = recorded.id().filter(|id| !id.is_empty()) else { continue };
        tickets.retain(|ticket| ticket.id != id);
        tickets.push(Ticket {
            id: id.into(),
            granted: recorded.is_granted(),
            standby: recorded.is_in_standby(),
            last_granted_s: recorded.last_granted_s(),
        });
    }
    tickets
}

/// Whether a node's history can be judged yet. That of a remote or guest node depends on its connection (H1.1).
fn is_ready(state: &ClusterState, node: NodeIdx) -> bool {
    let options = &state.config.options;
    if state.node(node).is_cluster_node() {
        return state.node_state(node).online || options.fencing_enabled || options.shutdown_lock;
    }
    let is_started = |resource| state.resource_state(resource).role == Role::Started;
    match (state.node(node).connection, state.config.node_launcher(node)) {
        (Some(connection), Some(launcher)) => is_started(connection) && is_started(launcher),
        (Some(connection), None) => is_started(connection) || options.shutdown_lock,
        (None, _) => false,
    }
}

struct Reader<'a> {
    state: ClusterState,
    cib: &'a Document,
    /// The nodes whose histories have been read.
    done: NodeSet,
    empty_probes: EmptyProbes<'a>,
    /// Containers of bundles that must be stopped once their nodes are known (F5.1).
    failed_containers: Vec<ResourceIdx>,
}

impl<'a> Reader<'a> {
    /// Reads the histories of the nodes that are ready, and returns whether there were any.
    fn pass(&mut self, is_ready: fn(&ClusterState, NodeIdx) -> bool) -> bool {
        let mut any = false;
        for recorded in status::nodes(self.cib).filter(|recorded| recorded.name().is_some()) {
            let Some(node) = nodes::identify(&self.state.config, recorded) else { continue };
            if !self.done.contains(node) && is_ready(&self.state, node) {
                self.done.insert(node);
                self.read_node(node, recorded);
                any = true;
            }
        }
        any
    }

    fn read_node(&mut self, node: NodeIdx, recorded: status::NodeState<'a>) {
        if !self.state.node(node).is_cluster_node() {
            nodes::read_remote(&mut self.state, node, recorded);
        }
        let mut orphans = Vec::new();
        for history in recorded.histories() {
            let Some(resource) = owner::find(&mut self.state, node, history) else { continue };
            self.read_entry(resource, node, history);
            if self.state.resource(resource).is_orphan {
                orphans.push(resource);
            }
        }
        // H2.4: the launcher may be an orphan whose entry comes later.
        for orphan in orphans {
            let resource = self.state.resource(orphan);
            let named =
                resource.definition.attributes.get("container").filter(|_| resource.launcher.is_none());
            if let Some(launcher) = named.and_then(|id| self.state.find(id)) {
                config::link_launcher(&mut self.state.config, orphan, launcher);
            }
        }
    }

    fn read_entry(&mut self, resource: ResourceIdx, node: NodeIdx, history: ResourceHistory<'a>) {
        let state = &mut self.state;
        if state.config.options.shutdown_lock {
            read_lock(state, resource, node, history);
        }
        let mut entry = Entry::new(state, resource, node);
        // With a fail count, even such a probe takes part in expiry (F2.4, F2.5).
        if self.empty_probes.matches(history) && state.fail_count(resource, node).total == Score::ZERO {
            entry = entry.absent();
        } else {
            let records = records::oldest_first(history);
            let evidence = records.iter().filter_map(|record| examine(state, resource, node, *record));
            entry = evidence.fold(entry, Entry::after);
            if state.node_state(node).online {
                for record in &records[records::Period::last(&records).begin..] {
                    if let (interval_ms @ 1.., Some(task), false) =
                        (record.interval_ms(), record.task(), record.is_pending())
                    {
                        state.observed.demands.push(Demand::RunningRecurring {
                            resource,
                            node,
                            task,
                            interval_ms,
                        });
                    }
                }
            }
        }
        let diagnosis = Diagnosis::of(state, &entry);
        self.failed_containers.extend(merge::entry(state, &entry, diagnosis));
    }

    fn finish(self) -> ClusterState {
        let mut state = self.state;
        for container in self.failed_containers {
            if let Some(host) = state.current_node(container) {
                resources::demand_stop(&mut state, container, host);
            }
        }
        for node in state.config.node_order.clone() {
            let Some(connection) =
                state.node(node).connection.filter(|_| !state.node(node).is_cluster_node())
            else {
                continue;
            };
            // A remote node shuts down by having its connection stopped (N3.5).
            if state.node_state(node).shutting_down {
                state.observed.resources[connection].next_role = Role::Stopped;
            }
            if !self.done.contains(node) {
                nodes::follow_connection(&mut state, node);
            }
        }
        state.observed.reached_thresholds = fail_counts::reached_thresholds(&mut state, self.cib);
        // The meta attributes of orphans may have proposed a time.
        if let Some(time_s) = state.config.recheck.time_s() {
            state.observed.recheck.propose(time_s);
        }
        state
    }
}

/// Classifies a record, and notes those of its consequences that no later record undoes.
fn examine<'a>(
    state: &mut ClusterState,
    resource: ResourceIdx,
    node: NodeIdx,
    record: Record<'a>,
) -> Option<Evidence<'a>> {
    let report = Report::of(resource, node, record, &mut state.observed.messages)?;
    let expiry = Expiry::of(state, &report);
    merge::expiry(state, &report, expiry);

    let mut recheck = state.observed.recheck;
    let finding = Finding::of(state, &report, expiry.has_expired, &mut recheck);
    state.observed.recheck = recheck;
    let migrated_role = migration::reconcile(state, &report, finding);
    aftermath::record(state, &report, finding, expiry.has_expired);
    Some(Evidence::new(state, report, finding, expiry.has_expired, migrated_role))
}

/// Keeps a resource from moving while its node is cleanly shut down, up to the limit (H7.1).
fn read_lock(state: &mut ClusterState, resource: ResourceIdx, node: NodeIdx, history: ResourceHistory<'_>) {
    let Some(since_s) = history.shutdown_lock_s() else { return };
    let limit_s = ms_to_s(state.config.options.shutdown_lock_limit_ms);
    if limit_s > 0 && state.config.settings.now_s > since_s.saturating_add(limit_s.into()) {
        state.observed.demands.push(Demand::ExpiredLock { resource, node });
    } else {
        state.observed.resources[resource].lock = Some(ShutdownLock { node, since_s });
    }
}
