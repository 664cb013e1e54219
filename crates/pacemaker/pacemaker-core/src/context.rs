//! What fencing and the remote nodes may use of the rest of the daemon, and what they may ask of it.

use base::iso8601::Moment;
use cib_model::ClusterOptions;
use controller::remote_nodes::{remote_state, state_path};
use controller::{Controller, Env, outdated_history};
use executor::{Executor, Finish, Report};
use xml::Document;

use crate::clients::{Clients, Request};
use crate::core::{Identity, Now, Pacemaker, env};
use crate::fence::Fences;
use crate::output::{Group, Log, Output};
use crate::remote_nodes::{NodeResources, Remotes, request_self_fencing};

pub(crate) struct Context<'a> {
    pub now: Now,
    pub identity: &'a Identity,
    pub cib: &'a cib::Replica,
    pub env: Env<'a>,
    pub controller: &'a mut Controller,
    pub executor: &'a mut Executor,
    pub clients: &'a mut Clients,
    pub log: &'a mut Log,
    effects: Vec<Effect>,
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

impl Pacemaker {
    pub(crate) fn with_fences<T>(&mut self, call: impl FnOnce(&mut Fences, &mut Context<'_>) -> T) -> T {
        self.with_context(|fences, _, cx| call(fences, cx))
    }

    pub(crate) fn with_remotes<T>(&mut self, call: impl FnOnce(&mut Remotes, &mut Context<'_>) -> T) -> T {
        self.with_context(|_, remotes, cx| call(remotes, cx))
    }

    fn with_context<T>(&mut self, call: impl FnOnce(&mut Fences, &mut Remotes, &mut Context<'_>) -> T) -> T {
        let mut cx = Context {
            now: self.now,
            identity: &self.identity,
            cib: &self.cib,
            env: env!(self),
            controller: &mut self.controller,
            executor: &mut self.executor,
            clients: &mut self.clients,
            log: &mut self.log,
            effects: Vec::new(),
        };
        let result = call(&mut self.fences, &mut self.remotes, &mut cx);

        for effect in cx.effects {
            self.perform(effect);
        }
        result
    }

    fn perform(&mut self, effect: Effect) {
        match effect {
            Effect::Output(output) => self.outputs.push_back(output),
            Effect::SendToFencers { to, text } => self.send(Group::Fencer, to.as_deref(), text),
            Effect::SendToControllers { to, message } => self.send_controller(to.as_deref(), message),
            Effect::Note { id, event } => self.note_with_id(id, event),
            Effect::Alert(event) => self.alert(&event),
            Effect::TransientAttribute { node, name, value } => {
                self.send_attribute(&node, name, value.as_deref())
            }
            Effect::NodeAttribute { remote, name, value } => {
                self.set_node_attribute(remote.as_deref(), name, value)
            }
            Effect::Request(request) => self.handle_request(self.now, request),
            Effect::Record(report) => self.record(&report),
            Effect::Cancelled(report) => self.alert_cancellation(&report),
            Effect::FencingConfigured => self.with_remotes(Remotes::follow_watchdogs),
            Effect::Fenced(target) => self.note_fenced(&target),
            Effect::Remote(node, effect) => self.perform_for(&node, effect),
        }
    }

    fn note_fenced(&mut self, target: &str) {
        let node = match self.controller.peers().find(|peer| peer.name.eq_ignore_ascii_case(target)) {
            Some(peer) => peer.name.clone(),
            None if self.is_remote_node(target) || cib_model::nodes::by_name(&self.cib, target).is_some() => {
                target.to_string()
            }
            None => return,
        };

        self.with_context(|fences, remotes, cx| {
            remotes.node_fenced(cx, &node);
            cx.controller.handle_node_fenced(&cx.env, &node);
            fences.confirm_requests(cx, &node);
        });
    }

    fn perform_for(&mut self, node: &str, effect: RemoteEffect) {
        let has = |child: &str| {
            cib_model::remote::state(&self.cib, node).is_some_and(|state| state.child(child).is_some())
        };
        match effect {
            RemoteEffect::WriteState { is_up, more } => {
                self.results.set_state(node, &[&remote_state(node, is_up), more.as_slice()].concat());
            }
            RemoteEffect::EraseHistory => {
                if has("lrm") {
                    self.results.erase_history(node, outdated_history(&env!(self), &state_path(node)));
                }
            }
            RemoteEffect::EraseAttributes => {
                if has("transient_attributes") {
                    self.results.erase(format!("{}/transient_attributes", state_path(node)));
                }
                self.purge_attributes(node);
            }
            RemoteEffect::AddResult(result) => self.add_result(Some(node), &result),
            RemoteEffect::ForgetResource(resource) => self.forget_history(Some(node), &resource),
            RemoteEffect::ApplyStartState(state) => self.apply_start_state(Some(node), &state),
            RemoteEffect::RecordConnectionStop => self.record_connection_stop(node),
            RemoteEffect::RecordConnectionFailure(reason) => self.record_connection_failure(node, &reason),
            RemoteEffect::RequestSelfFencing => self.with_remotes(|_, cx| request_self_fencing(cx, node)),
        }
    }

    /// The resources of a remote node, or else of this one.
    pub(crate) fn resources_of(&mut self, remote: Option<&str>) -> &mut NodeResources {
        match remote {
            Some(node) => self.remotes.resources(node),
            None => &mut self.local,
        }
    }

    pub(crate) fn is_remote_node(&self, node: &str) -> bool {
        self.remotes.is_remote_node(&self.controller, &self.cib, node)
    }
}
