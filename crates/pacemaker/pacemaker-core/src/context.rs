//! What fencing and the remote nodes may use of the rest of the daemon, and what they may ask of it.

use base::iso8601::Moment;
use cib_model::ClusterOptions;
use controller::{Controller, Env};
use executor::{Executor, Finish, Report};
use xml::Document;

use crate::clients::{Clients, Request};
use crate::core::{Identity, Now};
use crate::output::{Log, Output};
use crate::start_params::Started;

pub(crate) struct Context<'a> {
    pub now: Now,
    pub identity: &'a Identity,
    pub cib: &'a cib::Replica,
    pub env: Env<'a>,
    pub controller: &'a mut Controller,
    pub executor: &'a mut Executor,
    /// The resources that may be active on this node.
    pub started: &'a Started,
    pub clients: &'a mut Clients,
    pub log: &'a mut Log,
    pub effects: Vec<Effect>,
}

/// Work that involves further parts of the daemon. It is done in order, after the call that asks for it.
pub(crate) enum Effect {
    Output(Output),
    SendToFencers {
        to: Option<String>,
        text: String,
    },
    SendToControllers {
        to: Option<String>,
        message: Document,
    },
    Note {
        id: String,
        event: event_log::Event,
    },
    Alert(controller::alerts::Event),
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
    /// A request of a client on a remote node.
    Request(Request),
    Record(Box<Report>),
    Cancelled(Box<Report>),
    /// The fencing configuration has changed, and with it perhaps which remote nodes sbd must watch.
    FencingConfigured,
    /// The fencer has reported the fencing of another node.
    Fenced(String),
    Remote(String, RemoteEffect),
}

/// What to do about one remote node.
pub(crate) enum RemoteEffect {
    /// Set whether it is connected, and possibly one more attribute of its state.
    WriteState {
        is_up: bool,
        more: Option<(&'static str, &'static str)>,
    },
    EraseHistory,
    EraseAttributes,
    AddResult(Document),
    ForgetResource(String),
    ApplyStartState(String),
    RecordConnectionStop,
    RecordConnectionFailure(String),
    RequestSelfFencing,
}

impl Context<'_> {
    pub fn ask(&mut self, effect: Effect) {
        self.effects.push(effect);
    }

    pub fn ask_for(&mut self, node: &str, effect: RemoteEffect) {
        self.ask(Effect::Remote(node.to_string(), effect));
    }

    pub fn output(&mut self, output: Output) {
        self.ask(Effect::Output(output));
    }

    pub fn send_controller(&mut self, to: Option<&str>, message: Document) {
        self.ask(Effect::SendToControllers { to: to.map(str::to_string), message });
    }

    pub fn note_with_id(&mut self, id: String, event: event_log::Event) {
        self.ask(Effect::Note { id, event });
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
        self.executor.finished(self.now.ms, self.now.wall_s, call_id, finish);
    }

    pub fn moment(&self) -> Moment {
        Moment { epoch_s: self.env.wall_s, zone: self.env.zone }
    }

    pub fn options(&self) -> ClusterOptions {
        self.env.options()
    }
}
