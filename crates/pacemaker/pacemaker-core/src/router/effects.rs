//! Performs what a part or the controller asks of the others.

use std::collections::BTreeSet;

use controller::outdated_history;
use controller::remote_nodes::{remote_state, state_path};

use super::Pacemaker;
use crate::common::{ControllerInput, Effect, Effects, RemoteEffect, RemoteNodes, Shared, env};
use crate::interface::{Level, Now, Output};
use crate::node_attributes::{self, Attrd};
use crate::resources::remote_nodes;
use crate::{fence, scheduling};

const DAEMON: &str = "pacemaker-controld";

impl Pacemaker {
    /// Calls a part, and then performs its effects.
    pub(super) fn call<T>(&mut self, call: impl FnOnce(&mut Pacemaker, &mut Effects) -> T) -> T {
        let mut effects = Effects::default();
        let result = call(self, &mut effects);

        self.perform_all(effects);
        result
    }

    /// The same for the attribute manager, which collects its effects itself.
    pub(super) fn with_attributes<T>(
        &mut self,
        call: impl FnOnce(&mut Attrd, &node_attributes::Context<'_>) -> T,
    ) -> T {
        let context = node_attributes::Context::new(&self.shared, self.resources.remotes());
        let result = call(&mut self.attributes, &context);

        let effects = self.attributes.take_effects();
        self.perform_all(effects);
        result
    }

    pub(super) fn perform_all(&mut self, effects: Effects) {
        for effect in effects {
            self.perform(effect);
        }
    }

    /// The effects that this one causes are performed before the next.
    fn perform(&mut self, effect: Effect) {
        let Now { ms, wall_s, .. } = self.shared.now;
        let mut effects = Effects::default();
        match effect {
            Effect::Output(output) => self.outbox.push(output),
            Effect::Log(line) => self.outbox.log(line.daemon, line.level, line.text),
            Effect::Note { id, event } => self.outbox.note(id, event),
            Effect::Send { group, to, text } => self.outbox.send(group, to.as_deref(), text),
            Effect::SendToControllers { to, message } => self.outbox.send_controller(to.as_deref(), message),
            Effect::SendToDc(mut message) => {
                let dc = self.shared.controller.accepting_dc();
                if let Some(dc) = dc {
                    message.set_attr(message.root(), "crm_host_to", dc);
                }
                self.outbox.send_controller(dc, message);
            }

            Effect::AddResult { remote, entry } => self.outbox.add_result(remote.as_deref(), &entry),
            Effect::WriteResults => self.outbox.write_results(),
            Effect::ResultsArrived => self.outbox.results().arrived(),
            Effect::Remote(node, effect) => self.perform_for(&node, effect),

            Effect::Controller(input) => self.controller_input(input),
            Effect::SyncFromDc(dc) => self.ask_for_cib(&dc, None),

            Effect::EndOperation { call_id, finish } => {
                self.resources.executor().finished(ms, wall_s, call_id, finish)
            }
            Effect::Recheck(resource) => self.resources.executor().recheck(&resource, ms, wall_s),
            Effect::ForgetFailure { node, resource } => {
                self.resources.forget_failure(&self.shared, &mut effects, &node, &resource)
            }
            Effect::FencingConfigured => {
                self.resources.remotes_mut().follow_watchdogs(&self.shared, &mut effects)
            }

            Effect::OperateDevice { call_id, operation } => {
                self.fences.operate_device(&self.shared, &mut effects, call_id, &operation)
            }
            Effect::Kill(call_id) => {
                if !self.call(|core, effects| core.fences.give_up_device(effects, call_id)) {
                    self.outbox.push(Output::Kill { call_id });
                }
            }

            Effect::TransientAttribute { node, name, value } => {
                self.send_attribute(&node, name, value.as_deref())
            }
            Effect::NodeAttribute { remote, name, value } => {
                let remote = remote.as_deref();
                node_attributes::set_node_attribute(&self.shared, &mut effects, remote, name, value);
            }
            Effect::StartState { remote, state } => {
                node_attributes::apply_start_state(&self.shared, &mut effects, remote.as_deref(), &state)
            }

            Effect::Alert(event) => self.reporting.alerts.send(&mut effects, &event),

            Effect::Request(request) => {
                self.begin(self.shared.now);
                self.handle_request(request);
            }
            Effect::Fenced(target) => self.note_fenced(&target),
            Effect::GiveUpCorosync => self.handle_corosync_lost(),
        }
        self.perform_all(effects);
    }

    fn controller_input(&mut self, input: ControllerInput) {
        let env = env!(self.shared);
        let controller = &mut self.shared.controller;
        match input {
            ControllerInput::CibReply { call, error } => controller.handle_cib_reply(&env, call, error),
            ControllerInput::Copy(from) => controller.handle_copy(&env, from),
            ControllerInput::ClockSet => controller.handle_clock_set(&env),
            ControllerInput::Throttle(throttle) => controller.set_throttle(&env, throttle),
            ControllerInput::Reschedule(reason) => {
                controller.request_transition(&reason);
                controller.handle_timeout(&env);
            }
            ControllerInput::ShutdownRequest => controller.handle_shutdown_request(&env),
            ControllerInput::RepeatShutdownRequest => controller.request_shutdown(&env),
            ControllerInput::LostState => controller.note_lost_state(),
            ControllerInput::LiftLock { node, resource } => controller.lift_lock(&node, &resource),
            ControllerInput::TenureBegan(resource) => controller.tenures().begin(&resource, env.now_ms),
            ControllerInput::TenureEnded(resource) => controller.tenures().end(&resource),
            ControllerInput::RemoteNode { node, is_up } => controller.handle_remote_node(&env, &node, is_up),
            ControllerInput::FencingTargets(targets) => controller.handle_fencing_targets(&env, &targets),
            ControllerInput::Fenced(order, end) => controller.handle_fenced(&env, &order, end),
            ControllerInput::LateFencing(node) => controller.handle_late_fencing(&env, &node),
            ControllerInput::NewIncarnation(node) => controller.handle_new_incarnation(&env, node),
        }
    }

    pub(super) fn controller_output(&mut self, output: controller::Output) {
        use controller::Output as Effect;
        match output {
            Effect::Send { host, message } => self.outbox.send_controller(host.as_deref(), message),
            Effect::Cib { call, operation, section, options, data } => {
                self.outbox.internal_cib(call, operation, section.as_deref(), options, data.as_ref());
            }
            Effect::SyncOurs => self.sync_ours(),
            Effect::SyncFrom(node) => {
                self.ask_for_cib(&node, Some(&BTreeSet::from([self.shared.identity.id])))
            }
            Effect::Schedule(id) => self.schedule(id),
            Effect::Attribute { node, name, value } => self.send_attribute(&node, &name, value.as_deref()),
            Effect::ClearFailures { resource, node, operation } => {
                self.send_clear_failures(Some(&resource), Some(&node), operation.as_ref());
            }
            Effect::Fence(order) => {
                self.call(|core, effects| core.fences.fence(&core.shared, effects, order))
            }
            Effect::RemoteDown(node) => {
                self.purge_attributes(&node);
                self.call(|core, effects| remote_nodes::announce(&core.shared, effects, &node, false));
            }
            Effect::Announce(resources) => {
                self.outbox.push(Output::Announce(self.resources.virtual_ips().addresses_of(&resources)))
            }
            Effect::StillRuns(resources) => {
                self.call(|core, effects| core.lifecycle.leave_behind(effects, &resources));
                self.call(|core, effects| fence::self_fence_if_configured(&core.shared, effects));
            }
            Effect::SelfFence => {
                let text = "Quorum lost: resetting this host, as no-quorum-policy requires";
                self.outbox.log(DAEMON, Level::Error, text.into());
                self.outbox.push(Output::EndHost);
            }
            Effect::Exit => {
                self.outbox.log(DAEMON, Level::Notice, "Leaving the cluster".into());
                self.leave();
            }
            Effect::Log(level, text) => match level {
                controller::Level::Error => self.outbox.log(DAEMON, Level::Error, text),
                controller::Level::Warning => self.outbox.log(DAEMON, Level::Warning, text),
                controller::Level::Notice => self.outbox.log(DAEMON, Level::Notice, text),
            },
        }
        self.attributes.set_writer(self.shared.controller.is_dc());
    }

    /// Runs the scheduler, immediately unless a recent failure verdict is still in doubt.
    pub(super) fn schedule(&mut self, id: u32) {
        if !self.call(|core, effects| core.scheduling.short_timeouts.admit_run(&core.shared, effects, id)) {
            return;
        }

        let mut cib = self.shared.controller.scheduler_input(&self.shared.env(), id);
        for text in node_attributes::bar_unconfirmed(&mut cib) {
            self.outbox.log(DAEMON, Level::Warning, text);
        }
        let faults = self.shared.cib.faults();
        self.call(|core, effects| scheduling::run_scheduler(&core.shared, effects, id, cib, &faults));
    }

    fn note_fenced(&mut self, target: &str) {
        let Shared { controller, cib, .. } = &self.shared;
        let is_known = || {
            self.resources.remotes().is_remote_node(controller, cib, target)
                || cib_model::nodes::by_name(cib, target).is_some()
        };
        let node = match controller.peers().find(|peer| peer.name.eq_ignore_ascii_case(target)) {
            Some(peer) => peer.name.clone(),
            None if is_known() => target.to_string(),
            None => return,
        };

        self.resources.remotes_mut().node_fenced(&self.shared, &node);
        self.shared.controller.handle_node_fenced(&env!(self.shared), &node);
        self.call(|core, effects| core.fences.confirm_requests(effects, &node));
    }

    fn perform_for(&mut self, node: &str, effect: RemoteEffect) {
        let has = |child: &str| {
            cib_model::remote::state(&self.shared.cib, node).is_some_and(|state| state.child(child).is_some())
        };
        match effect {
            RemoteEffect::WriteState { is_up, more } => {
                self.outbox
                    .results()
                    .set_state(node, &[&remote_state(node, is_up), more.as_slice()].concat());
            }
            RemoteEffect::EraseHistory => {
                if has("lrm") {
                    self.outbox
                        .results()
                        .erase_history(node, outdated_history(&env!(self.shared), &state_path(node)));
                }
            }
            RemoteEffect::EraseAttributes => {
                if has("transient_attributes") {
                    self.outbox.results().erase(format!("{}/transient_attributes", state_path(node)));
                }
                self.purge_attributes(node);
            }
            RemoteEffect::RequestSelfFencing => {
                self.call(|core, effects| remote_nodes::request_self_fencing(&core.shared, effects, node))
            }
        }
    }

    pub(super) fn send_attribute(&mut self, node: &str, name: &str, value: Option<&str>) {
        self.with_attributes(|attrd, context| attrd.set(context, node, name, value));
    }

    pub(super) fn send_clear_failures(
        &mut self,
        resource: Option<&str>,
        node: Option<&str>,
        operation: Option<&(String, u64)>,
    ) {
        self.with_attributes(|attrd, context| attrd.clear_failures(context, resource, node, operation));
    }

    fn purge_attributes(&mut self, node: &str) {
        self.with_attributes(|attrd, _| attrd.purge(node));
    }
}
