//! A complete scheduler run: unpack, constraints, assign, actions, order, graph.

use std::sync::Arc;

use base::Task;
use cib_model::text::{Str, op_key};
use xml::Document;

use crate::cluster::{Cluster, Options};
use crate::graph::Graph;
use crate::model::*;

/// Why the input cannot be scheduled.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The input is not a CIB.
    #[error("the document is <{0}>, not <cib>: the scheduler requires a complete CIB")]
    NotACib(String),
    /// The CIB was written by a newer version of Pacemaker.
    #[error("the CIB has feature set {0}, newer than {1}: upgrade Relevo on this node first")]
    TooNew(String, String),
}

/// The result of a scheduler run.
#[derive(Debug)]
pub struct Decision {
    /// The scheduler's state after the run.
    pub cluster: Cluster,
    pub graph: Graph,
}

/// Highest supported major version of the feature set.
const MAX_FEATURE_MAJOR: i64 = 3;

/// Computes the transition for a CIB.
///
/// # Errors
/// If the input is not a CIB, or was written by a version of Pacemaker that is too new.
pub fn schedule(cib: &Document, opts: &Options) -> Result<Decision, Error> {
    check_input(cib)?;
    schedule_shared(Arc::new(cib.clone()), opts)
}

/// As [`schedule`], without a copy of the CIB unless the configuration has to be changed.
///
/// # Errors
/// As [`schedule`].
pub fn schedule_shared(cib: Arc<Document>, opts: &Options) -> Result<Decision, Error> {
    check_input(&cib)?;
    Ok(crate::with_deep_stack(cib, |cib| {
        let mut cluster = Cluster::unpack_shared(cib, opts);
        let graph = cluster.decide();
        Decision { cluster, graph }
    }))
}

/// Rejects input that cannot be scheduled.
///
/// # Errors
/// See [`Error`].
pub fn check_input(cib: &Document) -> Result<(), Error> {
    let root = cib.root();
    if cib.name(root) != "cib" {
        return Err(Error::NotACib(cib.name(root).to_string()));
    }
    let version = cib.attr(root, "crm_feature_set").unwrap_or("");
    if cib_model::text::parse_int(version).unwrap_or(0) > MAX_FEATURE_MAJOR {
        return Err(Error::TooNew(version.to_string(), base::CRM_FEATURE_SET.to_string()));
    }
    Ok(())
}

impl Decision {
    /// The transition as Pacemaker's `<transition_graph>`.
    pub fn to_xml(&self) -> Document {
        self.cluster.graph_xml(&self.graph)
    }

    /// When to schedule again even if nothing happens, in seconds since 1970.
    pub fn recheck_by(&self) -> Option<i64> {
        self.cluster.recheck_by
    }
}

impl Cluster {
    /// Schedules an unpacked cluster. Must be called only once.
    pub fn decide(&mut self) -> Graph {
        self.apply_node_health();
        self.unpack_constraints();
        self.apply_node_criteria();
        self.internal_constraints();
        self.handle_config_changes();
        self.assign_resources();
        self.schedule_actions();
        self.order_remote_actions();
        self.schedule_fencing_and_shutdowns();
        self.apply_orderings();
        self.settle_action_nodes();
        self.create_graph()
    }

    fn schedule_actions(&mut self) {
        self.run_param_checks();
        if self.config.probe_resources {
            self.schedule_probes();
        }
        if self.config.stop_removed_resources {
            for rsc in self.top.clone() {
                self.clear_removed(rsc);
            }
        }
        for rsc in self.top.clone() {
            self.create_actions(rsc);
        }
    }

    fn clear_removed(&mut self, rsc: RscIx) {
        if !self.rscs[rsc].is(ResourceFlags::REMOVED) {
            return;
        }
        for node in self.node_order.clone() {
            if !self.nodes[node].online || self.fail_count(node, rsc, true, false, None).count == 0 {
                continue;
            }
            let clear = self.clear_failcount(rsc, node);
            let stop = op_key(&self.rscs[rsc].id, &Task::Stop, 0);
            self.new_ordering(
                (Some(rsc), None, Some(clear)),
                (Some(rsc), Some(stop), None),
                OrderFlags::ORDERED,
            );
        }
    }

    fn any_managed(&self, rsc: RscIx) -> bool {
        self.rscs[rsc].is(ResourceFlags::MANAGED)
            || self.rscs[rsc].children.iter().any(|c| self.any_managed(*c))
    }

    fn schedule_fencing_and_shutdowns(&mut self) {
        let have_managed = self.top.iter().any(|r| self.any_managed(*r));
        let (mut dc_down, mut fencing, mut shutdowns): (Option<ActIx>, Vec<ActIx>, Vec<ActIx>) =
            Default::default();
        for node in self.node_order.clone() {
            let is_dc = self.dc == Some(node);
            if self.is_guest(node) {
                if self.nodes[node].is(NodeFlags::REMOTE_RESET) && have_managed && self.can_fence(Some(node))
                {
                    self.fence_guest(node);
                }
                continue;
            }
            if have_managed && self.nodes[node].unclean && self.can_fence(Some(node)) {
                let action = self.fence_op(node, None, false, Some("node is unclean"), false);
                let text = format!("Scheduling node {} for fencing", self.nodes[node].name);
                self.situation(text);
                self.order_vs_fencing(action);
                if is_dc {
                    dc_down = Some(action);
                } else {
                    if let Some(last) = fencing.last().filter(|_| !self.config.concurrent_fencing) {
                        self.order_actions(*last, action, OrderFlags::ORDERED);
                    }
                    fencing.push(action);
                }
                continue;
            }
            if !self.nodes[node].is_remote && self.nodes[node].online && self.nodes[node].shutdown {
                let action = self.shutdown_action(node);
                if is_dc {
                    dc_down = Some(action);
                } else {
                    shutdowns.push(action);
                }
            }
            if self.nodes[node].unclean {
                let text = format!("Node {} is unclean but cannot be fenced", self.nodes[node].name);
                self.warn(text);
            }
        }
        let Some(dc_down) = dc_down else { return };
        if self.actions[dc_down].task == Task::Shutdown {
            for shutdown in shutdowns.into_iter().rev() {
                self.order_actions(shutdown, dc_down, OrderFlags::ORDERED);
            }
        }
        if self.config.concurrent_fencing {
            for fence in fencing.into_iter().rev() {
                self.order_actions(fence, dc_down, OrderFlags::ORDERED);
            }
        } else if let Some(last) = fencing.last() {
            self.order_actions(*last, dc_down, OrderFlags::ORDERED);
        }
    }

    /// The label of an action in a diagram of the graph.
    pub fn action_label(&self, action: ActIx) -> String {
        let a = &self.actions[action];
        let host = match a.node {
            Some(node) => Some(self.nodes[node].name.clone()),
            None if !a.is(ActionFlags::PSEUDO) => Some(Str::lit("<none>")),
            None => None,
        };
        // A configured operation may be named "cancel". It cancels nothing, but is labelled like a cancellation.
        let (prefix, task) = match a.task == Task::Cancel {
            true => ("Cancel ", a.cancel_task.as_ref().unwrap_or(&a.task)),
            false => ("", &a.task),
        };
        let with_host = |name: &str| match &host {
            Some(host) => format!("{prefix}{name} {host}"),
            None => format!("{prefix}{name}"),
        };
        if let Some(history) = a.rsc.and_then(|r| self.rscs[r].history_id.as_ref()) {
            let get = |name: &str| a.meta.get(name).unwrap_or("(null)");
            let key = match &a.task {
                Task::Notify | Task::Notified => {
                    cib_model::text::notify_key(history, get("notify_key_type"), get("notify_key_operation"))
                }
                _ => op_key(history, task, cib_model::text::parse_uint(a.meta.get("interval"))),
            };
            return with_host(&key);
        }
        match &host {
            _ if a.task == Task::Fence => {
                let op = a.meta.get("stonith_action").unwrap_or("");
                format!("{prefix}stonith '{op}' {}", host.unwrap_or_default())
            }
            Some(_) if a.rsc.is_some() => with_host(&a.key),
            Some(_) => with_host(a.task.as_str()),
            None => a.key.to_string(),
        }
    }
}
