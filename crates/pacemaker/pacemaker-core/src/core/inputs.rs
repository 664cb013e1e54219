//! Passes each input to the parts that it concerns.

use std::collections::BTreeSet;
use std::net::IpAddr;

use base::NodeId;
use event_log::Event;
use executor::Finish;
use xml::Document;

use crate::attrd::{Attrd, wiring};
use crate::clients::{Request, Service};
use crate::core::{Now, Pacemaker};
use crate::corosync_loss::CorosyncLoss;
use crate::input::Input;
use crate::output::{Group, Members};
use crate::shared::env;
use crate::{acl, alerts, cib_service, controld, events, restart};

/// If the wall clock and the monotonic clock diverge by this much between two loop iterations, in s, the wall clock was
/// stepped.
const CLOCK_SET_S: i64 = 5;

impl Pacemaker {
    /// Handles an input. Its effects are returned by [`Pacemaker::poll_output`].
    pub fn handle(&mut self, now: Now, input: Input) {
        match input {
            // These were queued before the daemon left the cluster. With its peers back, it would wait for them instead of
            // stopping its resources.
            Input::Membership { .. }
            | Input::Members { .. }
            | Input::Message { .. }
            | Input::Unreadable { .. }
                if self.gives_up() => {}
            Input::SavedStatus(saved) => {
                self.begin(now);
                self.restart.inherit_status(&mut self.shared, saved);
            }
            Input::SavedAttributes(saved) => self.restore_attributes(now, &saved),
            Input::Restored(restored) => self.handle_restored(now, restored),
            Input::Start => self.handle_start(now),
            Input::PeerLost { .. } | Input::Ring { .. } | Input::NoCarrier => {}
            Input::Timeout => self.handle_timeout(now),
            Input::Collected => {
                self.write_collected(now);
            }
            Input::Connected { service, conn, name, uid, user } => {
                self.shared.clients.add(service, conn, name, (uid, user));
            }
            Input::Disconnected { service, conn } => self.shared.clients.remove(service, conn),
            Input::Request(request) => self.handle_request(now, request),
            Input::Nodes(nodes) => self.know_nodes(&nodes),
            Input::FellSilent(node) => self.shared.controller.note_silence(node),
            Input::Membership { members, quorate } => self.handle_membership(now, &members, quorate),
            Input::Members { group, members } => self.handle_members(now, group, &members),
            Input::Message { group, node, from, content } => {
                self.handle_message(now, group, node, &from, content);
            }
            Input::Unreadable { group, from, is_direct, text } => {
                self.handle_unreadable(now, group, &from, is_direct, &text);
            }
            Input::Decision { id, recheck_ms, graph } => {
                self.handle_graph(now, id, Ok((&graph, recheck_ms)));
            }
            Input::NoDecision { id, reason } => self.handle_graph(now, id, Err(&reason)),
            Input::OperationEnd { call_id, finish } => self.handle_operation_end(now, call_id, finish),
            Input::AgentFile { agent, stamp } => {
                self.begin(now);
                self.operations.handle_agent_file(&mut self.shared, &agent, stamp);
            }
            Input::FenceAgentEnd { run, ended } => {
                self.begin(now);
                self.with_fences(|fences, cx| fences.handle_agent_end(cx, run, ended));
            }
            Input::Watchdog { runs, timeout_ms } => {
                self.begin(now);
                self.with_fences(|fences, cx| fences.handle_watchdog(cx, remote::Sbd { runs, timeout_ms }))
            }
            Input::AddressesGone(gone) => self.handle_addresses_gone(now, gone.as_ref()),
            Input::NetworkForgets(file) => self.publish(now, base::NETWORK_ATTRIBUTE, file.as_deref()),
            Input::TwoNode(is_on) => {
                self.shared.set_time(now);
                self.short_timeouts.handle_two_node(&self.shared, is_on);
            }
            Input::InterfacesDown(names) => self.handle_interfaces_down(now, names.as_deref()),
            Input::SbdState(state) => self.publish(now, fencer::sbd::SBD_ATTRIBUTE, state.as_deref()),
            Input::Load(load) => {
                self.begin(now);
                self.local_options.handle_load(&mut self.shared, load);
            }
            Input::Saved { number, kept } => {
                self.begin(now);
                self.durability.handle_saved(&mut self.shared, number, kept);
            }
            Input::Link { link, event } => {
                self.begin(now);
                self.with_remotes(|remotes, cx| remotes.handle_link(cx, link, &event));
            }
            Input::SupervisorRestarted => {
                self.begin(now);
                restart::announce_supervisor_restart(&mut self.shared);
            }
            Input::ShutdownRequest => self.handle_shutdown_request(now),
            Input::CorosyncGone => self.handle_corosync_gone(now),
            Input::CorosyncGoneEverywhere => self.handle_corosync_gone_everywhere(),
            Input::CorosyncLost => self.handle_corosync_lost(now),
        }
    }

    fn handle_timeout(&mut self, now: Now) {
        self.begin(now);
        self.detect_clock_step();
        let due = |at: Option<u64>| at.is_some_and(|at| at <= now.ms);
        if due(self.shared.controller.poll_timeout()) {
            self.shared.controller.handle_timeout(&env!(self.shared));
        }
        if due(self.shared.executor.poll_timeout()) {
            self.shared.executor.handle_timeout(now.ms, now.wall_s);
        }
        self.with_remotes(|remotes, cx| remotes.handle_timeout(cx));
        if due(self.attrd.poll_timeout()) {
            self.with_attrd(Attrd::handle_timeout);
        }
        self.with_attrd(Attrd::drop_absent);
        if due(self.fences.poll_timeout()) {
            self.with_fences(|fences, cx| fences.handle_timeout(cx));
        }
        if due(self.alone.as_ref().and_then(CorosyncLoss::poll_timeout)) {
            self.end_wait_for_corosync();
        }
        if due(self.short_timeouts.poll_timeout()) {
            self.short_timeouts.schedule_deferred(&mut self.shared);
        }
        // Running actions end first: the result of a stop can spare this node its fencing.
        if self.shared.controller.is_shutdown_overdue() && !self.shared.executor.is_busy() {
            self.shared.controller.force_shutdown();
        }
        self.follow_configuration();
        self.operations.probe_orphans(&mut self.shared);
        self.with_fences(|fences, cx| fences.configure(cx));
    }

    /// Call often: does nothing unless the configuration has changed.
    fn follow_configuration(&mut self) {
        if self.local_options.read_changes(&mut self.shared) {
            self.short_timeouts.review_short_timeouts(&self.shared);
        }
    }

    /// Detects whether the wall clock was stepped since the last loop iteration.
    fn detect_clock_step(&mut self) {
        let last = std::mem::replace(&mut self.last_turn, self.shared.now);
        let passed_s = i64::try_from(self.shared.now.ms.saturating_sub(last.ms) / 1_000).unwrap_or(i64::MAX);
        let set_s = self.shared.now.wall_s.saturating_sub(last.wall_s).saturating_sub(passed_s);
        if set_s.abs() < CLOCK_SET_S {
            return;
        }
        let (by_s, where_to) = (set_s.abs(), if set_s > 0 { "forward" } else { "back" });
        let text = format!("The system clock was set {where_to} by {by_s} s");
        self.shared.log.notice("pacemaker-controld", &text);
        self.shared.controller.handle_clock_set(&env!(self.shared));
    }

    fn know_nodes(&mut self, nodes: &[(NodeId, String)]) {
        self.shared.identity.nodes = nodes.to_vec();
        self.shared.controller.handle_node_list(&env!(self.shared), nodes);
        self.shared.cib.know_nodes(nodes);
        self.needs_cib_maintenance = true;
    }

    fn handle_membership(&mut self, now: Now, members: &[NodeId], quorate: bool) {
        self.begin(now);
        if quorate != self.shared.controller.is_quorate() {
            self.shared.outbox.note(Event::Quorum { has: quorate });
        }
        self.restart.forget_lost_witnesses(&mut self.shared, members);
        self.shared.controller.handle_membership(&env!(self.shared), members, quorate);
        // The first membership arrives before the first loop iteration has read the alerts.
        self.follow_configuration();
        alerts::alert_members(&mut self.shared, members);
    }

    fn handle_members(&mut self, now: Now, group: Group, members: &Members) {
        self.begin(now);
        if !members.dead.is_empty() {
            self.short_timeouts.note_node_loss(&mut self.shared, members);
        }
        match group {
            Group::Controller => {
                events::note_members(&mut self.shared, members);
                if self
                    .shared
                    .controller
                    .peers()
                    .any(|peer| peer.is_running() && !members.nodes.contains(&peer.id))
                {
                    self.shared.remotes.note_peer_loss(now.ms);
                }
                let processes = controller::Processes {
                    running: &members.nodes,
                    dead: &members.dead,
                    hosts_up: &members.hosts_up,
                    is_after_pause: members.after_pause,
                };
                self.shared.controller.handle_processes(&env!(self.shared), processes);
                if self.restart.take_deferred_shutdown() {
                    self.handle_shutdown_request(now);
                }
            }
            Group::Attributes => self.with_attrd(|attrd, context| attrd.handle_members(context, members)),
            Group::Cib => self.cib_members(&members.nodes),
            Group::Fencer => self.with_fences(|fences, cx| fences.handle_members(cx, &members.nodes)),
            Group::Manager => {}
        }
    }

    pub(super) fn handle_message(
        &mut self,
        now: Now,
        group: Group,
        node: NodeId,
        from: &str,
        message: Document,
    ) {
        self.begin(now);
        self.shared.controller.handle_name(&env!(self.shared), node, from);
        match group {
            Group::Cib => self.cib_message(node, from, message),
            Group::Controller => self.controller_message(node, from, message),
            Group::Attributes => {
                self.with_attrd(|attrd, context| attrd.handle_message(context, from, &message))
            }
            Group::Fencer => self.with_fences(|fences, cx| fences.handle_message(cx, node, from, message)),
            Group::Manager => {}
        }
    }

    fn handle_unreadable(&mut self, now: Now, group: Group, from: &str, is_direct: bool, text: &str) {
        self.begin(now);
        self.shared.log.error("pacemakerd", &format!("Ignoring message from {from}: invalid XML"));
        // A broadcast is never an action for a local resource.
        if group == Group::Controller
            && is_direct
            && let Some(order) = crate::malformed::salvage(text)
            && let Some(refusal) = self.operations.refuse_action(
                &mut self.shared,
                order.root_element(),
                "the action is not valid XML",
            )
        {
            self.record(&refusal);
        }
    }

    pub(super) fn handle_request(&mut self, now: Now, request: Request) {
        self.begin(now);
        let admitted = match &mut self.alone {
            Some(alone) => alone.admit(request),
            None => Some(request),
        };
        let Some(request) = admitted else { return };
        match request.service {
            Service::CibReadOnly | Service::CibReadWrite | Service::CibShared => {
                cib_service::cib_request(&mut self.shared, request, self.alone.is_none())
            }
            Service::Controller => controld::controller_request(&mut self.shared, request),
            Service::Attributes => wiring::attribute_request(&mut self.shared, &self.attrd, request),
            Service::Manager => {
                if self.shutdown.manager_request(&mut self.shared, request) {
                    self.handle_shutdown_request(now);
                }
            }
            Service::Fencer => {
                let readable = acl::readable_resources(&self.shared, &request);
                self.with_fences(|fences, cx| fences.handle_request(cx, request, readable));
            }
            Service::Executor => self.shared.clients.acknowledge(&request, base::ExitCode::PROTOCOL.0),
        }
    }

    fn handle_graph(&mut self, now: Now, id: u32, decision: Result<(&Document, Option<u64>), &str>) {
        self.begin(now);
        match decision {
            Ok((graph, recheck_ms)) => {
                self.shared.controller.handle_graph(&env!(self.shared), id, graph, recheck_ms);
            }
            Err(reason) => self.shared.controller.handle_scheduler_failure(&env!(self.shared), id, reason),
        }
    }

    fn handle_operation_end(&mut self, now: Now, call_id: i32, finish: Finish) {
        self.begin(now);
        self.shared.executor.finished(now.ms, now.wall_s, call_id, finish);
    }

    fn handle_addresses_gone(&mut self, now: Now, gone: Option<&BTreeSet<IpAddr>>) {
        self.begin(now);
        for resource in self.shared.virtual_ips.lost(gone) {
            let text =
                format!("The address of {resource} was removed from its interface: running its monitor now");
            self.shared.log.notice("pacemaker-execd", &text);
            self.shared.executor.recheck(&resource, now.ms, now.wall_s);
        }
    }

    /// Most changes of the network leave all interfaces up, and need no message.
    fn handle_interfaces_down(&mut self, now: Now, names: Option<&str>) {
        self.shared.controller.tenures().set_interface_down(names.is_some(), now.ms);
        if names.is_some()
            || self.attrd.has_entry(&self.shared.identity.name, base::INTERFACES_DOWN_ATTRIBUTE)
        {
            self.publish(now, base::INTERFACES_DOWN_ATTRIBUTE, names);
        }
    }

    /// Publishes a fact about this host to all nodes, because the cluster status may be viewed from any of them.
    fn publish(&mut self, now: Now, attribute: &str, value: Option<&str>) {
        self.begin(now);
        let name = self.shared.identity.name.clone();
        self.send_attribute(&name, attribute, value);
    }
}
