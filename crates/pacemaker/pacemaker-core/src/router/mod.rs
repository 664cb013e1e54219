//! The top level: owns the parts, passes each input to those that it concerns, and performs their effects.
//!
//! [`Pacemaker::handle`] lists all inputs. Three kinds of them concern several parts, and have a file each: `membership` (a
//! node joins or is lost), `cib_changes`, and `messages` (from other nodes and from clients). `effects` passes on what a part
//! or the controller returns, and `outbox` orders what leaves the daemon.

mod cib_changes;
mod effects;
mod membership;
mod messages;
mod outbox;

use std::collections::BTreeMap;
use std::net::IpAddr;

use controller::Controller;
use outbox::Outbox;
use xml::Document;

use crate::cib_manager::CibManager;
use crate::common::{Clients, Effects, Shared, acl, env};
use crate::fence::Fences;
use crate::interface::{Config, Identity, Input, Now, Output, Request, Start};
use crate::lifecycle::{self, Lifecycle};
use crate::node_attributes::{self, Attrd};
use crate::reporting::Reporting;
use crate::resources::Resources;
use crate::scheduling::Scheduling;

/// The Pacemaker of one node. Outputs must be performed in order; one may be answered while others are still queued.
#[derive(Debug)]
pub struct Pacemaker {
    cib_manager: CibManager,
    scheduling: Scheduling,
    fences: Fences,
    resources: Resources,
    attributes: Attrd,
    lifecycle: Lifecycle,
    reporting: Reporting,

    /// The controller and the copy of the CIB. All parts read them, and only the router changes them.
    shared: Shared,
    /// Lent to the part that serves a client.
    clients: Clients,
    outbox: Outbox,
    /// The configuration version of which the parts were last told.
    followed: Option<cib::Epochs>,
    /// An input has arrived since the last CIB housekeeping.
    needs_cib_maintenance: bool,
    early_answer: Option<messages::EarlyAnswer>,
}

impl Pacemaker {
    /// Handles an input. Its effects are returned by [`Pacemaker::poll_output`].
    pub fn handle(&mut self, now: Now, input: Input) {
        if self.is_obsolete(&input) {
            return;
        }
        if is_timed(&input) {
            self.begin(now);
        }

        let mut effects = Effects::default();
        match input {
            // An agent has ended. The executor's report then goes to `Resources::record`.
            Input::OperationEnd { call_id, finish } => {
                self.resources.executor().finished(now.ms, now.wall_s, call_id, finish)
            }
            Input::AgentFile { agent, stamp } => {
                self.resources.handle_agent_file(&self.shared, &mut effects, &agent, stamp)
            }
            Input::AddressesGone(gone) => {
                self.resources.handle_addresses_gone(&self.shared, &mut effects, gone.as_ref())
            }
            Input::WatcherGone(resource) => {
                self.resources.executor().recheck(&resource, now.ms, now.wall_s);
            }
            Input::Link { link, event } => {
                self.resources.remotes_mut().handle_link(&self.shared, link, &event)
            }

            // A node has joined or is lost: see `membership`.
            Input::Membership { members, quorate } => self.handle_membership(&members, quorate),
            Input::Members { group, members } => self.handle_members(group, &members),
            Input::FellSilent(node) => self.shared.controller.note_silence(node),
            Input::Nodes(nodes) => self.know_nodes(&nodes),

            // A message of a node or a client: see `messages`. Those that change the CIB continue in `cib_changes`.
            Input::Message { group, node, from, content } => self.handle_message(group, node, &from, content),
            Input::Unreadable { group, from, is_direct, text } => {
                self.handle_unreadable(group, &from, is_direct, &text)
            }
            Input::Connected { service, conn, name, uid, user } => {
                self.clients.add(service, conn, name, (uid, user))
            }
            Input::Disconnected { service, conn } => self.clients.remove(service, conn),
            Input::Request(request) => self.handle_request(request),
            Input::Saved { number, kept } => {
                self.cib_manager.durability.handle_saved(&self.shared, &mut effects, number, kept)
            }

            // Scheduling.
            Input::Decision { id, recheck_ms, graph } => {
                self.shared.controller.handle_graph(&env!(self.shared), id, &graph, recheck_ms)
            }
            Input::NoDecision { id, reason } => {
                self.shared.controller.handle_scheduler_failure(&env!(self.shared), id, &reason)
            }
            Input::Handovers(handovers) => {
                self.shared.controller.handle_handovers(&env!(self.shared), handovers)
            }
            Input::Load(load) => self.scheduling.job_limit.handle_load(&self.shared, &mut effects, load),
            Input::TwoNode(is_on) => {
                self.set_time(now);
                self.scheduling.short_timeouts.handle_two_node(&self.shared, is_on);
            }

            // Fencing.
            Input::FenceAgentEnd { run, ended } => self.fences.handle_agent_end(&self.shared, run, ended),
            Input::Watchdog { runs, timeout_ms } => {
                self.shared.controller.set_watchdog(runs);
                self.fences.handle_watchdog(&self.shared, &mut effects, remote::Sbd { runs, timeout_ms });
            }

            // Facts about this host, which become node attributes.
            Input::NetworkForgets(file) => self.publish(base::NETWORK_ATTRIBUTE, file.as_deref()),
            Input::SbdState(state) => self.publish(fencer::sbd::SBD_ATTRIBUTE, state.as_deref()),
            Input::InterfacesDown(names) => self.handle_interfaces_down(now, names.as_deref()),

            // This node joins or leaves: see `membership`.
            Input::SavedStatus(saved) => self.inherit_status(saved),
            Input::SavedAttributes(saved) => self.restore_attributes(&saved),
            Input::Restored(restored) => self.handle_restored(restored),
            Input::Start => self.handle_start(),
            Input::SupervisorRestarted => lifecycle::announce_supervisor_restart(&self.shared, &mut effects),
            Input::ShutdownRequest => self.handle_shutdown_request(),
            Input::CorosyncGone => self.handle_corosync_gone(),
            Input::CorosyncGoneEverywhere => self.lifecycle.handle_corosync_gone_everywhere(),
            Input::CorosyncLost => self.handle_corosync_lost(),

            // The driver's loop.
            Input::Timeout => self.handle_timeout(),
            Input::Collected => {
                self.write_collected(now);
            }
            Input::PeerLost { .. } | Input::Ring { .. } | Input::NoCarrier => {}
        }
        self.perform_all(effects);
    }

    /// The next output; `None` until there is another input.
    pub fn poll_output(&mut self) -> Option<Output> {
        loop {
            if let Some(line) = self.outbox.poll_line() {
                return Some(Output::Log(line));
            }
            if let Some(answer) =
                self.resources.remotes_mut().poll_local_answer(&self.shared, &mut self.clients)
            {
                return Some(Output::Answer(answer));
            }
            match self.outbox.poll_output() {
                Some(Output::Send { group, to, text })
                    if let Some(alone) = self.lifecycle.corosync_loss() =>
                {
                    alone.keep(group, to.as_deref(), text);
                }
                Some(output) => return Some(output),
                None if self.advance() => {}
                None if std::mem::take(&mut self.needs_cib_maintenance) => self.maintain_cib(),
                None if self.deliver_loopback() => {}
                None => return None,
            }
        }
    }

    /// Handles the next output of a core; false if there is none.
    fn advance(&mut self) -> bool {
        if let Some(output) = self.shared.controller.poll_output() {
            self.controller_output(output);
            return true;
        }
        if self.call(|core, effects| core.resources.advance_executor(&core.shared, effects)) {
            return true;
        }
        if let Some(message) = self.outbox.poll_loopback() {
            let name = self.shared.identity.name.clone();
            self.controller_message(self.shared.identity.id, &name, message);
            return true;
        }
        if self.call(|core, effects| {
            core.resources.advance_remote_nodes(&core.shared, &mut core.clients, effects)
        }) {
            return true;
        }
        let runs_resources = self.resources.runs_resources();
        self.call(|core, effects| {
            core.fences.advance(&core.shared, &mut core.clients, effects, runs_resources)
        })
    }

    /// When [`Input::Timeout`] is due, in ms of the monotonic clock.
    pub fn poll_timeout(&self) -> Option<u64> {
        let next = [
            self.shared.controller.poll_timeout(),
            self.cib_manager.durability.poll_timeout(),
            self.scheduling.short_timeouts.poll_timeout(),
            self.fences.poll_timeout(),
            self.resources.poll_timeout(),
            self.attributes.poll_timeout(),
            self.lifecycle.poll_timeout(),
            self.outbox.poll_timeout(),
        ];
        next.into_iter().flatten().min()
    }

    fn handle_timeout(&mut self) {
        let now_ms = self.shared.now.ms;
        let due = |at: Option<u64>| at.is_some_and(|at| at <= now_ms);

        self.call(|core, effects| core.scheduling.detect_clock_step(&core.shared, effects));
        if due(self.shared.controller.poll_timeout()) {
            self.shared.controller.handle_timeout(&env!(self.shared));
        }
        self.call(|core, effects| core.resources.handle_timeout(&core.shared, effects));
        if due(self.attributes.poll_timeout()) {
            self.with_attributes(Attrd::handle_timeout);
        }
        self.with_attributes(Attrd::drop_absent);
        if due(self.fences.poll_timeout()) {
            self.call(|core, effects| core.fences.handle_timeout(&core.shared, effects));
        }
        if due(self.lifecycle.poll_timeout()) {
            self.call(|core, effects| core.lifecycle.end_wait_for_corosync(&core.shared, effects));
        }
        if due(self.scheduling.short_timeouts.poll_timeout()) {
            for id in self.scheduling.short_timeouts.take_deferred() {
                self.schedule(id);
            }
        }
        // Running actions end first: the result of a stop can spare this node its fencing.
        if self.shared.controller.is_shutdown_overdue() && !self.resources.executor().is_busy() {
            self.shared.controller.force_shutdown();
        }

        self.follow_configuration();
        self.call(|core, effects| core.resources.probe_orphans(&core.shared, effects));
        self.call(|core, effects| core.fences.configure(&core.shared, effects));
    }

    /// Writes the batch, unless an update with results is in flight. Returns false if there was nothing to write.
    pub fn write_collected(&mut self, now: Now) -> bool {
        let attributes = self.attributes.poll_write();
        let saved = self.poll_saved_attributes();
        let is_due = self.outbox.results().is_due(now.ms);
        let has_saved_resources =
            self.call(|core, effects| core.resources.save_changed_resources(&core.shared, effects));
        if attributes.is_none() && saved.is_none() && !is_due && !has_saved_resources {
            return false;
        }

        self.begin(now);
        if is_due {
            self.outbox.write_results();
        }
        if let Some(output) = saved {
            self.outbox.push(output);
        }
        if let Some(status) = attributes {
            self.call(|core, effects| node_attributes::write_attributes(&core.shared, effects, status));
        }
        true
    }

    /// Input from the ring was queued before the daemon left the cluster. With its peers back, it would wait for them instead
    /// of stopping its resources.
    fn is_obsolete(&self, input: &Input) -> bool {
        let is_from_ring = matches!(
            input,
            Input::Membership { .. }
                | Input::Members { .. }
                | Input::Message { .. }
                | Input::Unreadable { .. }
        );
        is_from_ring && self.gives_up()
    }

    fn begin(&mut self, now: Now) {
        self.set_time(now);
        self.needs_cib_maintenance = true;
    }

    fn set_time(&mut self, now: Now) {
        self.shared.now = now;
        self.outbox.set_time(now);
        self.shared.controller.tenures().note_input(now.ms);
    }

    /// Most changes of the network leave all interfaces up, and need no message.
    fn handle_interfaces_down(&mut self, now: Now, names: Option<&str>) {
        self.shared.controller.tenures().set_interface_down(names.is_some(), now.ms);
        if names.is_some()
            || self.attributes.has_entry(&self.shared.identity.name, base::INTERFACES_DOWN_ATTRIBUTE)
        {
            self.begin(now);
            self.publish(base::INTERFACES_DOWN_ATTRIBUTE, names);
        }
    }

    /// Publishes a fact about this host to all nodes, because the cluster status may be viewed from any of them.
    fn publish(&mut self, attribute: &str, value: Option<&str>) {
        let name = self.shared.identity.name.clone();
        self.send_attribute(&name, attribute, value);
    }
}

/// Construction, and the state that the driver reads.
impl Pacemaker {
    /// Creates a node's Pacemaker from its stored CIB and the start parameters of its running resources.
    pub fn new(
        now: Now,
        identity: Identity,
        config: Config,
        state: cib::State,
        started: BTreeMap<String, Start>,
    ) -> Pacemaker {
        Pacemaker::as_release(base::VERSION, now, identity, config, state, started)
    }

    /// The same under the version number of another release. The DC writes its version into the CIB, so a replay needs the
    /// recorded one.
    pub(crate) fn as_release(
        release: &str,
        now: Now,
        identity: Identity,
        config: Config,
        state: cib::State,
        started: BTreeMap<String, Start>,
    ) -> Pacemaker {
        let mut controller = Controller::new(controller::Config {
            id: identity.id,
            name: identity.name.clone(),
            cluster_name: identity.cluster_name.clone(),
            nodes: identity.nodes.clone(),
            version: base::PACEMAKER_VERSION.trim_end_matches(base::VERSION).to_string() + release,
            uuid: config.uuid.clone(),
        });
        if let Some(agents) = config.agents {
            controller.set_builtin_agents(agents.is_instant);
        }

        let cib = cib::Replica::new(identity.id, &identity.name, &identity.nodes, &config.uuid, state);
        let mut shared = Shared { config, identity, now, cib, controller, has_left: false };
        shared.controller.handle_node_list(&env!(shared), &shared.identity.nodes);

        Pacemaker {
            cib_manager: CibManager::default(),
            scheduling: Scheduling::new(now),
            fences: Fences::new(&shared.identity, &shared.config),
            resources: Resources::new(&shared.identity, &shared.config, started),
            attributes: Attrd::default(),
            lifecycle: Lifecycle::default(),
            reporting: Reporting::default(),
            clients: Clients::new(&shared.config.uuid),
            outbox: Outbox::new(&shared.identity, now),
            followed: None,
            needs_cib_maintenance: false,
            early_answer: None,
            shared,
        }
    }

    /// This node's copy of the CIB.
    pub fn copy(&self) -> &cib::Replica {
        &self.shared.cib
    }

    pub fn fencer(&self) -> &fencer::Fencer {
        self.fences.fencer()
    }

    pub fn controller(&self) -> &Controller {
        &self.shared.controller
    }

    /// The virtual IPs that are active on this node.
    pub fn virtual_ips(&self) -> impl Iterator<Item = &IpAddr> + Clone {
        self.resources.virtual_ips().addresses()
    }

    /// The user whose groups must accompany a request, because the ACLs need them.
    pub fn asks_groups_for(&self, request: &Request) -> Option<String> {
        acl::user_of_request(&self.shared, &self.clients, request)
    }

    /// The user whose groups must be added to a CIB group message ([`GROUPS`]) before it is handled. Upstream's messages do
    /// not include them.
    pub fn asks_groups_of(&self, message: &Document) -> Option<String> {
        acl::user_of_message(&self.shared, message)
    }

    /// True while a falsely detected node failure is harmless in this cluster. The driver informs Corosync before it
    /// performs the next output.
    pub fn wants_short_timeouts(&self) -> bool {
        self.scheduling.short_timeouts.is_wanted()
    }

    /// True while fencing is disabled in a cluster of `relevo vip`. Corosync knows whether `--fast` has set the token timeout.
    pub fn permits_fast_timeouts(&self) -> bool {
        self.scheduling.short_timeouts.permits_fast()
    }

    /// The value of one of this node's transient attributes, which may be private.
    pub fn own_attribute(&self, name: &str) -> Option<&str> {
        self.attributes.value(name, &self.shared.identity.name)
    }

    /// Whether the results of all agents that have exited are in the saved history, once the outputs are performed.
    pub fn has_recorded_all_results(&self) -> bool {
        !self.resources.holds_results()
    }

    /// Whether this node has left the cluster and discarded its saved state.
    pub fn has_left(&self) -> bool {
        self.shared.has_left
    }

    /// Whether an sbd that knows the handshake is watching this daemon.
    pub fn has_sbd_pinged(&self) -> bool {
        self.lifecycle.shutdown.has_sbd_pinged()
    }

    /// Whether the daemon exited on request and stopped all its resources.
    pub fn has_shut_down_cleanly(&self) -> bool {
        self.shared.controller.is_shutting_down() && !self.lifecycle.shutdown.has_failed()
    }

    /// Whether Corosync is still there and the daemon has not disconnected from it.
    pub fn has_corosync(&self) -> bool {
        self.lifecycle.has_corosync()
    }

    /// Whether the daemon has stopped waiting for Corosync, and will exit.
    pub fn gives_up(&self) -> bool {
        self.lifecycle.gives_up()
    }

    /// Whether fencing is enabled.
    pub fn has_fencing(&self) -> bool {
        lifecycle::has_fencing(&self.shared)
    }
}

/// Whether an input always advances the core's clock, and is followed by the CIB's housekeeping.
fn is_timed(input: &Input) -> bool {
    !matches!(
        input,
        Input::Connected { .. }
            | Input::Disconnected { .. }
            | Input::Nodes(_)
            | Input::FellSilent(_)
            | Input::TwoNode(_)
            | Input::InterfacesDown(_)
            | Input::CorosyncGoneEverywhere
            | Input::Collected
            | Input::PeerLost { .. }
            | Input::Ring { .. }
            | Input::NoCarrier
    )
}
