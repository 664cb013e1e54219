//! Slow attempts to connect to remote nodes.
//!
//! An attempt to reach a dead remote node lasts for the whole start timeout. An aborted transition normally waits for its
//! actions in flight, so every other recovery would wait too. Where it is safe, the DC therefore lets such an attempt run on
//! by itself, and schedules as if that node were still offline.

use std::collections::BTreeMap;

use xml::Document;

use super::Graph;
use crate::Env;
use crate::context::Context;
use crate::remote_nodes::{is_clean, keep_off};

/// An attempt to connect that no transition waits for any more.
#[derive(Debug)]
struct Attempt {
    /// The cluster node that makes it.
    host: String,
    until_ms: u64,
}

/// By remote node.
#[derive(Debug, Default)]
pub(crate) struct Attempts(BTreeMap<String, Attempt>);

impl Attempts {
    /// Stops an aborted transition from waiting for slow attempts to reach nodes that run nothing.
    pub fn detach_from(&mut self, cx: &mut Context, env: &Env<'_>, graph: &mut Graph) {
        // The history of a node that was never connected is empty, whatever it runs.
        let is_down = |node: &str| {
            is_clean(env.cib, node) && cx.account.verdict(cx.peers.node(node), &env.options()).is_some()
        };
        for (node, host, until_ms) in graph.detach_slow_connections(env.now_ms, is_down) {
            cx.out.log(format!("Not waiting for {host} to connect to {node}: scheduling without that node"));
            self.0.insert(node, Attempt { host, until_ms });
        }
    }

    /// Returns whether there was an attempt for this node.
    pub fn end(&mut self, node: &str) -> bool {
        self.0.remove(node).is_some()
    }

    pub fn end_those_of(&mut self, host: &str) {
        self.0.retain(|_, attempt| attempt.host != host);
    }

    /// Drops the attempts that are overdue; returns whether there were any.
    pub fn expire(&mut self, now_ms: u64) -> bool {
        self.0.extract_if(.., |_, attempt| attempt.until_ms <= now_ms).count() > 0
    }

    pub fn deadline_ms(&self) -> Option<u64> {
        self.0.values().map(|attempt| attempt.until_ms).min()
    }

    /// The scheduler takes a pending start for a connection that is up. This keeps resources and probes off those nodes.
    pub fn hide_nodes(&self, input: &mut Document) {
        for node in self.0.keys() {
            keep_off(input, node);
        }
    }

    /// Leaves the actions on those nodes and their connections to the transition after the attempt.
    pub fn hold_actions(&self, graph: &mut Graph) {
        let is_unreachable = |node: &str| self.0.contains_key(node);
        graph.hold(|action| is_unreachable(&action.node) || action.resource().is_some_and(is_unreachable));
    }
}
