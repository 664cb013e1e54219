//! Performs what one part asks of the others.

use std::collections::BTreeSet;

use base::{OpStatus, Task};
use controller::outdated_history;
use controller::remote_nodes::{remote_state, state_path};
use event_log::Event;
use executor::{Kill, Report};

use crate::attrd::{Attrd, wiring};
use crate::context::{Context, Effect, RemoteEffect};
use crate::core::Pacemaker;
use crate::fence::Fences;
use crate::output::{Group, Output};
use crate::remote_nodes::{Remotes, request_self_fencing};
use crate::shared::env;
use crate::{attrd, cib_sync, controld, history, operation_log};

impl Pacemaker {
    /// Handles the next output of a core; false if there is none.
    pub(super) fn advance(&mut self) -> bool {
        if let Some(output) = self.shared.controller.poll_output() {
            self.controller_output(output);
        } else if let Some(output) = self.shared.executor.poll_output() {
            self.executor_output(output);
        } else if let Some(message) = self.shared.outbox.poll_loopback() {
            let name = self.shared.identity.name.clone();
            self.controller_message(self.shared.identity.id, &name, message);
        } else {
            return self.with_remotes(|remotes, cx| remotes.advance(cx))
                || self.with_fences(|fences, cx| fences.advance(cx));
        }
        true
    }

    fn controller_output(&mut self, output: controller::Output) {
        use controller::Output as Effect;
        match output {
            Effect::Send { host, message } => self.shared.outbox.send_controller(host.as_deref(), message),
            Effect::Cib { call, operation, section, options, data } => {
                self.shared.outbox.internal_cib(call, operation, section.as_deref(), options, data.as_ref());
            }
            Effect::SyncOurs => cib_sync::sync_ours(&mut self.shared),
            Effect::SyncFrom(node) => {
                let takers = BTreeSet::from([self.shared.identity.id]);
                cib_sync::ask_for_cib(&mut self.shared, &node, Some(&takers));
            }
            Effect::Schedule(id) => self.short_timeouts.schedule(&mut self.shared, id),
            Effect::Attribute { node, name, value } => self.send_attribute(&node, &name, value.as_deref()),
            Effect::ClearFailures { resource, node, operation } => {
                self.send_clear_failures(Some(&resource), Some(&node), operation.as_ref());
            }
            Effect::Fence(order) => self.with_fences(|fences, cx| fences.fence(cx, order)),
            Effect::RemoteDown(node) => {
                self.purge_attributes(&node);
                self.with_remotes(|_, cx| crate::remote_nodes::announce(cx, &node, false));
            }
            Effect::Announce(resources) => {
                self.shared.outbox.push(Output::Announce(self.shared.virtual_ips.addresses_of(&resources)))
            }
            Effect::StillRuns(resources) => self.leave_behind(&resources),
            Effect::SelfFence => {
                self.shared.log.error(
                    "pacemaker-controld",
                    "Quorum lost: resetting this host, as no-quorum-policy requires",
                );
                self.shared.outbox.push(Output::EndHost);
            }
            Effect::Exit => {
                self.shared.log.notice("pacemaker-controld", "Leaving the cluster");
                self.shared.outbox.note(Event::Stopped { node: self.shared.identity.name.clone() });
                self.restart.discard_saved_state(&mut self.shared);
                self.shared.outbox.push(Output::Leave);
            }
            Effect::Log(level, text) => match level {
                controller::Level::Error => self.shared.log.error("pacemaker-controld", &text),
                controller::Level::Warning => self.shared.log.warning("pacemaker-controld", &text),
                controller::Level::Notice => self.shared.log.notice("pacemaker-controld", &text),
            },
        }
        self.attrd.set_writer(self.shared.controller.is_dc());
    }

    fn executor_output(&mut self, output: executor::Output) {
        match output {
            executor::Output::Run { call_id, operation } => {
                self.restart.save_before(&mut self.shared, call_id, &operation);
                operation_log::begun(&mut self.shared.log, call_id, &operation);
                if operation.agent.class == "stonith" {
                    self.with_fences(|fences, cx| fences.operate_device(cx, call_id, &operation));
                } else if operation.agent.is_remote_connection() {
                    self.with_remotes(|remotes, cx| remotes.operate_connection(cx, call_id, &operation));
                } else {
                    self.shared.outbox.push(Output::Run { call_id, operation });
                }
            }
            executor::Output::Kill { call_id, why }
                if self.with_remotes(|remotes, cx| remotes.give_up_connection(cx, call_id, why)) => {}
            executor::Output::Kill { call_id, why } => {
                if why == Kill::TooLong
                    && let Some(operation) = self.shared.executor.running(call_id)
                {
                    operation_log::timed_out(&mut self.shared.log, operation);
                }
                if !self.with_fences(|fences, cx| fences.give_up_device(cx, call_id)) {
                    self.shared.outbox.push(Output::Kill { call_id });
                }
            }
            executor::Output::Report(report) => {
                operation_log::ended(&mut self.shared.log, &report);
                if let Some(report) = self.restart.admit(*report) {
                    self.record(&report);
                }
            }
            executor::Output::Cancelled(report) => {
                self.operations.alert_cancellation(&mut self.shared, &report)
            }
        }
    }

    /// Records a result in the local history and the CIB, or sends it directly to the DC.
    pub(super) fn record(&mut self, report: &Report) {
        let is_local = report.operation.remote_node.is_none();
        let Some(record) = self.operations.receive_report(&mut self.shared, report) else { return };

        if report.operation.agent.is_remote_connection() && record.interval_ms > 0 && record.is_failure() {
            self.with_remotes(|remotes, cx| remotes.connection_failed(cx, &record.resource));
        }
        if is_local && record.interval_ms > 0 && !report.cancelled && record.is_failure() {
            self.with_remotes(|remotes, cx| remotes.container_failed(cx, &record.resource));
        }

        let is_final =
            !report.cancelled && record.operation != Task::Notify && record.status != OpStatus::Pending;
        if is_local && is_final {
            self.restart.note_result(&record.resource, record.call_id);
        }
        self.operations.store_result(&mut self.shared, report, record);
    }

    pub(super) fn with_fences<T>(&mut self, call: impl FnOnce(&mut Fences, &mut Context<'_>) -> T) -> T {
        self.with_context(|fences, _, cx| call(fences, cx))
    }

    pub(super) fn with_remotes<T>(&mut self, call: impl FnOnce(&mut Remotes, &mut Context<'_>) -> T) -> T {
        self.with_context(|_, remotes, cx| call(remotes, cx))
    }

    fn with_context<T>(&mut self, call: impl FnOnce(&mut Fences, &mut Remotes, &mut Context<'_>) -> T) -> T {
        let mut cx = Context {
            now: self.shared.now,
            identity: &self.shared.identity,
            cib: &self.shared.cib,
            env: env!(self.shared),
            controller: &mut self.shared.controller,
            executor: &mut self.shared.executor,
            started: &self.shared.local.started,
            clients: &mut self.shared.clients,
            log: &mut self.shared.log,
            effects: Vec::new(),
        };
        let result = call(&mut self.fences, &mut self.shared.remotes, &mut cx);

        for effect in cx.effects {
            self.perform(effect);
        }
        result
    }

    fn perform(&mut self, effect: Effect) {
        match effect {
            Effect::Output(output) => self.shared.outbox.push(output),
            Effect::SendToFencers { to, text } => self.shared.outbox.send(Group::Fencer, to.as_deref(), text),
            Effect::SendToControllers { to, message } => {
                self.shared.outbox.send_controller(to.as_deref(), message)
            }
            Effect::Note { id, event } => self.shared.outbox.note_with_id(id, event),
            Effect::Alert(event) => self.shared.alert(&event),
            Effect::TransientAttribute { node, name, value } => {
                self.send_attribute(&node, name, value.as_deref())
            }
            Effect::NodeAttribute { remote, name, value } => {
                controld::set_node_attribute(&mut self.shared, remote.as_deref(), name, value)
            }
            Effect::Request(request) => self.handle_request(self.shared.now, request),
            Effect::Record(report) => self.record(&report),
            Effect::Cancelled(report) => self.operations.alert_cancellation(&mut self.shared, &report),
            Effect::FencingConfigured => self.with_remotes(Remotes::follow_watchdogs),
            Effect::Fenced(target) => self.note_fenced(&target),
            Effect::Remote(node, effect) => self.perform_for(&node, effect),
        }
    }

    fn note_fenced(&mut self, target: &str) {
        let node = match self.shared.controller.peers().find(|peer| peer.name.eq_ignore_ascii_case(target)) {
            Some(peer) => peer.name.clone(),
            None if self.shared.is_remote_node(target)
                || cib_model::nodes::by_name(&self.shared.cib, target).is_some() =>
            {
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
            cib_model::remote::state(&self.shared.cib, node).is_some_and(|state| state.child(child).is_some())
        };
        match effect {
            RemoteEffect::WriteState { is_up, more } => {
                self.shared
                    .outbox
                    .results()
                    .set_state(node, &[&remote_state(node, is_up), more.as_slice()].concat());
            }
            RemoteEffect::EraseHistory => {
                if has("lrm") {
                    self.shared
                        .outbox
                        .results()
                        .erase_history(node, outdated_history(&env!(self.shared), &state_path(node)));
                }
            }
            RemoteEffect::EraseAttributes => {
                if has("transient_attributes") {
                    self.shared.outbox.results().erase(format!("{}/transient_attributes", state_path(node)));
                }
                self.purge_attributes(node);
            }
            RemoteEffect::AddResult(result) => self.shared.outbox.add_result(Some(node), &result),
            RemoteEffect::ForgetResource(resource) => {
                history::forget_history(&mut self.shared, Some(node), &resource)
            }
            RemoteEffect::ApplyStartState(state) => {
                controld::apply_start_state(&mut self.shared, Some(node), &state)
            }
            RemoteEffect::RecordConnectionStop => {
                self.operations.record_connection_stop(&mut self.shared, node)
            }
            RemoteEffect::RecordConnectionFailure(reason) => {
                self.operations.record_connection_failure(&mut self.shared, node, &reason)
            }
            RemoteEffect::RequestSelfFencing => self.with_remotes(|_, cx| request_self_fencing(cx, node)),
        }
    }

    pub(super) fn with_attrd<T>(&mut self, call: impl FnOnce(&mut Attrd, &attrd::Context<'_>) -> T) -> T {
        let result = call(&mut self.attrd, &wiring::context_of(&self.shared));
        wiring::perform_attribute_effects(&mut self.shared, &mut self.attrd);
        result
    }

    pub(super) fn send_attribute(&mut self, node: &str, name: &str, value: Option<&str>) {
        self.with_attrd(|attrd, context| attrd.set(context, node, name, value));
    }

    pub(super) fn send_clear_failures(
        &mut self,
        resource: Option<&str>,
        node: Option<&str>,
        operation: Option<&(String, u64)>,
    ) {
        self.with_attrd(|attrd, context| attrd.clear_failures(context, resource, node, operation));
    }

    fn purge_attributes(&mut self, node: &str) {
        self.with_attrd(|attrd, _| attrd.purge(node));
    }
}
