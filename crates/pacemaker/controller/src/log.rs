//! The controller's log lines. Those that log monitors and guides depend on have upstream's wording.

use base::{OcfExit, OpStatus};
use xml::Element;

use crate::Env;
use crate::core::{Controller, Output};
use crate::event::OperationResult;
use crate::transition::Graph;

/// The severity of a log line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    Error,
    Warning,
    Notice,
}

impl Controller {
    pub(crate) fn log(&mut self, text: &str) {
        self.log_at(Level::Notice, text.to_string());
    }

    pub(crate) fn log_at(&mut self, level: Level, text: String) {
        self.outputs.push_back(Output::Log(level, text));
    }

    pub(crate) fn log_quorum(&mut self) {
        match self.quorate {
            true => self.log("Quorum acquired"),
            false => self.log_at(Level::Warning, "Quorum lost".into()),
        }
    }

    pub(crate) fn log_membership(&mut self, changed: &[base::NodeId]) {
        for peer in changed.iter().filter_map(|id| self.peers.0.get(id)) {
            let state = if peer.is_member { "member" } else { "lost" };
            let text = format!("Node {} state is now {state} | nodeid={}", peer.name, peer.id);
            self.outputs.push_back(Output::Log(Level::Notice, text));
        }
    }

    /// Only the DC knows which nodes a transition is bringing down.
    pub(crate) fn log_departures(&mut self, env: &Env<'_>, left: &[base::NodeId]) {
        for id in left {
            let Some(peer) = self.peers.0.get(id).filter(|_| self.is_dc()) else { continue };
            let is_planned = self.graphs.iter().any(|graph| graph.downs(&id.to_string()));
            if !is_planned && !self.is_expected_to_go(env, *id) {
                self.log_at(
                    Level::Warning,
                    format!("Stonith/shutdown of node {} was not expected", peer.name),
                );
            }
        }
    }

    /// Logs the DC's state if it has changed since the last call.
    pub(crate) fn log_state(&mut self) {
        let state = self.state_name();
        let previous = std::mem::replace(&mut self.logged_state, state);
        if previous != state {
            self.log(&format!("State transition {previous} -> {state}"));
        }
    }

    pub(crate) fn log_initiation(&mut self, id: i32, action: Element<'_>, node: &str) {
        let [task, key] = ["operation", "operation_key"].map(|name| action.attr(name).unwrap_or_default());
        let locally = if node == self.config.name { " locally" } else { "" };
        let text = format!("Initiating {task} operation {key}{locally} on {node} | action {id}");
        self.log_at(Level::Notice, text);
    }

    pub(crate) fn log_end(&mut self, graph: &Graph) {
        if let Some(reason) = &graph.aborted {
            self.log(&format!("Transition {} aborted: {reason}", graph.id));
        }
        let (level, end) = match (graph.is_complete(), &graph.aborted) {
            (true, _) => (Level::Notice, "Complete"),
            (false, Some(_)) => (Level::Notice, "Stopped"),
            (false, None) => (Level::Warning, "Terminated"),
        };
        let (complete, incomplete) = (graph.len() - graph.incomplete(), graph.incomplete());
        let source = graph.source().map(|path| format!(", Source={path}")).unwrap_or_default();
        let text =
            format!("Transition {} (Complete={complete}, Incomplete={incomplete}{source}): {end}", graph.id);
        self.log_at(level, text);
    }
}

/// Describes a result that differs from the expected one. A probe that finds a resource running is such a result, and is no
/// failure.
pub(crate) fn unexpected(result: &OperationResult, target_rc: i32) -> String {
    let got = match result.status {
        OpStatus::Done => OcfExit(result.rc).text(),
        status => status.text(),
    };
    format!(
        "({}_{}_{} on {}): expected '{}' but got '{got}'",
        result.resource,
        result.operation,
        result.interval_ms,
        result.node,
        OcfExit(target_rc).text()
    )
}
