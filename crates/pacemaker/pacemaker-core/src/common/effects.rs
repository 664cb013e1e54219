//! What a part asks of the rest of the daemon. The router performs the effects in order, after the part has returned.

use std::collections::BTreeSet;

use base::{CibError, NodeId};
use controller::{FenceOrder, Fencing, Throttle};
use executor::{Finish, Operation};
use xml::Document;

use super::result_batch::NO_CALL;
use crate::interface::{Group, Level, Line, Output, Request};

#[derive(Debug)]
pub(crate) enum Effect {
    // For the driver and the other nodes.
    Output(Output),
    Log(Line),
    Note {
        /// Set if all nodes give the event the same id.
        id: Option<String>,
        event: event_log::Event,
    },
    Send {
        group: Group,
        to: Option<String>,
        text: String,
    },
    SendToControllers {
        to: Option<String>,
        message: Document,
    },
    /// During an election it goes to all nodes, because the DC that waits for it may be elected again.
    SendToDc(Document),

    // For the batch of results.
    /// An `<lrm_resource>` with new results of a remote node, or else of this one.
    AddResult {
        remote: Option<String>,
        entry: Document,
    },
    WriteResults,
    /// An update with results was applied or rejected.
    ResultsArrived,
    Remote(String, RemoteEffect),

    // For the controller and the copy of the CIB.
    Controller(ControllerInput),
    /// Request the DC's CIB for all nodes that have the same copy as this one.
    SyncFromDc(String),

    // For `resources`.
    EndOperation {
        call_id: i32,
        finish: Finish,
    },
    /// Run the recurring operations of a resource now.
    Recheck(String),
    /// Delete the history entry of a failure whose count was cleared.
    ForgetFailure {
        node: String,
        resource: String,
    },
    /// The fencing configuration has changed, and with it perhaps which remote nodes sbd must watch.
    FencingConfigured,

    // For `fence`.
    OperateDevice {
        call_id: i32,
        operation: Box<Operation>,
    },
    /// End a call, which is either that of a fence device or a process of the driver.
    Kill(i32),

    // For `node_attributes`.
    TransientAttribute {
        node: String,
        name: &'static str,
        value: Option<String>,
    },
    /// A permanent attribute of a remote node, or else of this one.
    NodeAttribute {
        remote: Option<String>,
        name: &'static str,
        value: Option<&'static str>,
    },
    /// The `PCMK_node_start_state` of a remote node, or else of this one.
    StartState {
        remote: Option<String>,
        state: String,
    },

    // For `reporting`.
    Alert(controller::alerts::Event),

    // For several parts.
    /// A request of a client on a remote node.
    Request(Request),
    /// The fencer has reported the fencing of another node.
    Fenced(String),
    /// The daemon no longer waits for Corosync, and stops all local resources.
    GiveUpCorosync,
}

/// What to do about one remote node.
#[derive(Debug)]
pub(crate) enum RemoteEffect {
    /// Set whether it is connected, and possibly one more attribute of its state.
    WriteState {
        is_up: bool,
        more: Option<(&'static str, &'static str)>,
    },
    EraseHistory,
    EraseAttributes,
    RequestSelfFencing,
}

/// A call of the controller. Its methods document the meaning.
#[derive(Debug)]
pub(crate) enum ControllerInput {
    CibReply {
        call: u32,
        error: Option<CibError>,
    },
    Copy(NodeId),
    ClockSet,
    Throttle(Throttle),
    /// Run the scheduler now, for this reason.
    Reschedule(String),
    ShutdownRequest,
    RepeatShutdownRequest,
    LostState,
    LiftLock {
        node: String,
        resource: String,
    },
    TenureBegan(String),
    TenureEnded(String),
    RemoteNode {
        node: String,
        is_up: bool,
    },
    FencingTargets(BTreeSet<String>),
    Fenced(FenceOrder, Fencing),
    LateFencing(String),
    NewIncarnation(NodeId),
}

/// The effects of one call of a part. A part can only append to the list.
#[derive(Debug, Default)]
pub(crate) struct Effects(Vec<Effect>);

impl IntoIterator for Effects {
    type Item = Effect;
    type IntoIter = std::vec::IntoIter<Effect>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl Effects {
    pub fn ask(&mut self, effect: Effect) {
        self.0.push(effect);
    }

    pub fn ask_for(&mut self, node: &str, effect: RemoteEffect) {
        self.ask(Effect::Remote(node.to_string(), effect));
    }

    pub fn tell_controller(&mut self, input: ControllerInput) {
        self.ask(Effect::Controller(input));
    }

    pub fn output(&mut self, output: Output) {
        self.ask(Effect::Output(output));
    }

    pub fn line(&mut self, daemon: &'static str, level: Level, text: &str) {
        self.ask(Effect::Log(Line { daemon, level, text: text.to_string() }));
    }

    pub fn notice(&mut self, daemon: &'static str, text: &str) {
        self.line(daemon, Level::Notice, text);
    }

    pub fn warning(&mut self, daemon: &'static str, text: &str) {
        self.line(daemon, Level::Warning, text);
    }

    pub fn error(&mut self, daemon: &'static str, text: &str) {
        self.line(daemon, Level::Error, text);
    }

    pub fn note(&mut self, event: event_log::Event) {
        self.ask(Effect::Note { id: None, event });
    }

    pub fn note_with_id(&mut self, id: String, event: event_log::Event) {
        self.ask(Effect::Note { id: Some(id), event });
    }

    pub fn send(&mut self, group: Group, to: Option<&str>, text: String) {
        self.ask(Effect::Send { group, to: to.map(str::to_string), text });
    }

    pub fn send_controller(&mut self, to: Option<&str>, message: Document) {
        self.ask(Effect::SendToControllers { to: to.map(str::to_string), message });
    }

    /// A change that the daemon itself makes, and whose reply is not needed.
    pub fn write_cib(
        &mut self,
        own_name: &str,
        operation: cib::Operation,
        section: &str,
        bits: u32,
        data: Option<&Document>,
    ) {
        let change = cib::message::change(own_name, NO_CALL, operation, Some(section), bits, data);
        self.send(Group::Cib, None, change.to_text());
    }

    pub fn add_result(&mut self, remote: Option<&str>, entry: Document) {
        self.ask(Effect::AddResult { remote: remote.map(str::to_string), entry });
    }

    pub fn send_attribute(&mut self, node: &str, name: &'static str, value: Option<&str>) {
        self.ask(Effect::TransientAttribute { node: node.into(), name, value: value.map(str::to_string) });
    }

    pub fn set_node_attribute(
        &mut self,
        remote: Option<&str>,
        name: &'static str,
        value: Option<&'static str>,
    ) {
        self.ask(Effect::NodeAttribute { remote: remote.map(str::to_string), name, value });
    }

    pub fn end_operation(&mut self, call_id: i32, finish: Finish) {
        self.ask(Effect::EndOperation { call_id, finish });
    }
}
