//! The iterations of the event loop.

use std::time::Duration;

use corosync_core::{Action, Map, Output, Service};
use sys::{Interest, Ready};
use totem::{Instant, Level};

use super::start::{TOKEN_RELOAD, TOKEN_RING, TOKEN_SERVERS, TOKEN_SIGNALS, reread};
use super::{Daemon, Exit, Reloaded, now};
use crate::conf;
use crate::ipc::ClientEvent;
use crate::log::LogConfig;
use crate::settings::{Settings, Transport};
use crate::state_writer::Failure;
use crate::transport::Received;

/// The longest time that the loop sleeps.
const WAIT_MAX: Duration = Duration::from_secs(1);
const NANOS_PER_MS: u64 = 1_000_000;
/// How long a departing daemon waits for its last messages to be sent.
const LEAVE_LIMIT: Duration = Duration::from_millis(500);
/// A configuration that is read within this time is applied immediately, because other nodes start to use new keys right
/// away.
const RELOAD_WAIT: Duration = Duration::from_millis(10);
/// CPG clients that are waiting for the token are served after this time even if it has not arrived.
const TOKEN_WAIT: Duration = Duration::from_millis(5);
/// How many times the CPG clients are polled before the token is handled. Each poll takes a few dozen requests from each
/// client.
const POLLS_PER_TOKEN: usize = 32;

impl Daemon {
    /// Runs until the daemon is told to exit.
    pub fn run(mut self) -> i32 {
        let mut ready = Vec::new();
        self.settle(now());
        while self.exit.is_none() {
            let timeout = self.next_timeout();
            if self.poller.wait(&mut ready, Some(timeout)).is_err() {
                self.exit = Some(Exit::Fatal);
                break;
            }
            self.turn(&ready);
        }
        self.announce_leave()
    }

    fn next_timeout(&self) -> Duration {
        let now = now();
        let deadlines = [
            self.node.poll_timeout(),
            self.transport.next_deadline(),
            self.leave_deadline(),
            self.held_events.next_check(now),
        ];
        let next = deadlines.into_iter().flatten().min();
        let most = if self.cpg_waits_for_token { TOKEN_WAIT } else { WAIT_MAX };
        next.map_or(most, |at| at.since(now).min(most))
    }

    fn leave_deadline(&self) -> Option<Instant> {
        self.leaving_since.map(|since| since.after(LEAVE_LIMIT))
    }

    fn turn(&mut self, ready: &[Ready]) {
        let now = now();
        let pause = self.node.ring.handle_wakeup(now);
        if let Some(pause) = pause {
            self.misses.note(sys::clock::realtime_ns() / NANOS_PER_MS, pause);
        }
        let paused = pause.is_some();
        // Serve the clients first, so that their requests can go out with a token that has just arrived.
        self.serve_all(now, ready);
        if paused || ready.iter().any(|event| event.token == TOKEN_RING) {
            self.receive(now, paused);
        }
        if self.transport.next_deadline().is_some_and(|at| at <= now) {
            let news = self.transport.handle_timeout(now);
            self.take_peer_events(now, &news);
        }
        self.node.handle_timeout(now);
        self.node.set_lagging(self.servers.is_lagging());
        self.watch_stats(now);
        self.settle(now);
        self.release_events(now);
        self.servers.wake_clients();
        self.watch_cpg(now, ready.is_empty());
        self.log_failed_writes();
        self.finish_leaving(now);
    }

    /// While the token circulates, nothing can be sent until it arrives, so individual requests need not wake this process.
    /// If it does not arrive, they are served after a timeout.
    fn watch_cpg(&mut self, now: Instant, is_late: bool) {
        if self.cpg_waits_for_token && is_late {
            self.serve_before_token(now);
        }
        let waits = self.node.ring.is_rotating();
        if waits == self.cpg_waits_for_token {
            return;
        }
        let interest = if waits { Interest::NONE } else { Interest::READ };
        if let Some((token, fd)) = self.servers.cpg_fd()
            && self.poller.modify(fd, TOKEN_SERVERS + token, interest).is_ok()
        {
            self.cpg_waits_for_token = waits;
        }
    }

    fn serve_all(&mut self, now: Instant, ready: &[Ready]) {
        for event in ready {
            match event.token {
                TOKEN_SIGNALS => self.take_signals(now),
                TOKEN_RING => {}
                TOKEN_RELOAD => self.finish_reload(),
                token => {
                    let index = usize::try_from(token.saturating_sub(TOKEN_SERVERS)).unwrap_or(usize::MAX);
                    self.serve(now, index);
                }
            }
        }
    }

    fn receive(&mut self, now: Instant, everything: bool) {
        let mut received = self.transport.receive(now, everything);
        for packet in core::mem::take(&mut received.packets) {
            if totem::wire::is_token(&packet) {
                self.serve_before_token(now);
            }
            self.node.ring.handle_packet(now, &packet);
            self.settle(now);
        }
        self.servers.wake_clients();
        self.take_peer_events(now, &received);
    }

    /// Handles what the transport has learnt about other nodes.
    fn take_peer_events(&mut self, now: Instant, news: &Received) {
        news.hosts_up.iter().for_each(|node| self.node.ring.host_answers(*node));
        if news.has_new_path {
            self.node.ring.peer_reachable(now);
        }
    }

    /// Serves the clients before handling the token, so that their pending requests go out with it as far as flow control
    /// allows, and they can read their events in the meantime.
    fn serve_before_token(&mut self, now: Instant) {
        self.servers.wake_clients();
        for _ in 0..POLLS_PER_TOKEN {
            if !self.node.ring.wants_more() {
                break;
            }
            let events = self.servers.dispatch_cpg();
            if events.is_empty() {
                break;
            }
            self.take_client_events(now, events);
        }
    }

    /// Performs the cores' outputs until there are none. This terminates because each ring event is handled once, and no
    /// response to it causes another before the token returns.
    fn settle(&mut self, now: Instant) {
        loop {
            while let Some(action) = self.node.poll_action(now) {
                match action {
                    Action::Service(output) => self.take_output(now, output),
                    Action::Flow { stop } => self.servers.set_flow(stop),
                    Action::StoreRingSeq(seq) => self.state.store_ring_seq(seq),
                    Action::Transmit(transmit) => {
                        self.transport.send(now, &transmit, self.node.ring.ring_members());
                    }
                    Action::Note(note) => self.logger.line(note.level, "TOTEM", note.text),
                }
            }
            self.transport.flush(now);
            while let Some(note) = self.transport.poll_note() {
                self.logger.line(note.level, "KNET", note.text);
            }
            let Some(event) = self.node.ring.poll_event() else { break };
            self.node.engine.handle_event(now, event);
        }
    }

    /// A failed write is only logged: exiting would remove this node from the cluster just when another one has failed.
    /// After a restart the ring sequence is learnt from the other nodes' join messages.
    fn log_failed_writes(&mut self) {
        while let Some(failure) = self.state.poll_failure() {
            match failure {
                Failure::RingSeq(seq, error) => {
                    let directory = self.settings.state_dir.display();
                    let text = format!(
                        "Couldn't store new ring id {seq:x} to stable storage: {error}; check {directory}"
                    );
                    self.logger.line(Level::Error, "MAIN", text);
                }
                Failure::EvTracking(error) => {
                    let text = format!("Unable to update ev_tracking_barrier on disk data!!! ({error})");
                    self.logger.line(Level::Warning, "VOTEQ", text);
                }
            }
        }
    }

    fn take_output(&mut self, now: Instant, output: Output) {
        match output {
            Output::Respond { client, bytes } => self.servers.respond(client, &bytes),
            Output::Event { client, message } => self.send_event(now, client, message),
            Output::Log { level, subsystem, text } => self.logger.line(level, subsystem, text),
            Output::Shutdown => self.begin_leaving(now),
            Output::Kill => self.exit = Some(Exit::Fatal),
            Output::Reload => self.reload(),
            Output::ActivateKey => self.transport.activate_key(now),
            Output::ForgetOldKey => self.transport.forget_old_key(),
            Output::ReopenLogs => self.logger.reopen(),
            Output::DumpLog => self.logger.dump(&self.settings.state_dir),
            Output::ClearStats(what) => self.clear_stats(what),
            Output::AccessChanged => self.servers.refresh_access(self.node.engine.map()),
            Output::LoggingChanged => {
                let config = LogConfig::from_map(self.node.engine.map(), self.options.foreground);
                self.logger.configure(config);
            }
            Output::StoreEvTracking(barrier) => self.state.store_ev_tracking(barrier),
            // The core handles these internally.
            Output::Multicast { .. } | Output::Synchronised(_) | Output::Flow { .. } => {}
        }
    }

    fn serve(&mut self, now: Instant, index: usize) {
        let events = self.servers.dispatch(index);
        self.take_client_events(now, events);
    }

    fn take_client_events(&mut self, now: Instant, events: Vec<ClientEvent>) {
        for event in events {
            match event {
                ClientEvent::Connected(client) => {
                    self.remember_client(client);
                    self.node.engine.handle_connect(client);
                    if self.node.is_stopped() {
                        self.servers.set_flow(true);
                    }
                }
                ClientEvent::Request(client, bytes) => {
                    if self.node.engine.wants_stats(client) {
                        self.refresh_stats(now);
                    }
                    if client.service == Service::Cfg {
                        self.node.engine.set_links(self.transport.links(&self.settings, now));
                    }
                    let bytes = self.buffers.resolve(client, bytes);
                    self.node.engine.handle_request(now, client, &bytes);
                }
                ClientEvent::Disconnected(client) => {
                    self.counters.closed += 1;
                    self.clients.remove(&client);
                    self.buffers.forget(client);
                    self.node.engine.handle_disconnect(now, client);
                }
            }
        }
        self.settle(now);
    }

    // ---- reload

    /// Rereads the configuration, in a thread because that may take long. A second request in the meantime shares the
    /// result.
    fn reload(&mut self) {
        let (path, sender) = (self.config_file.clone(), self.reloader.sender.clone());
        let wake = std::sync::Arc::clone(&self.reloader.wake);
        let transport = self.settings.transport.key();
        let work = move || {
            let _ = sender.try_send(reread(&path, transport));
            wake.notify();
        };
        if let Err(error) = std::thread::Builder::new().name("reload".to_owned()).spawn(work) {
            self.node.engine.apply_reload(Err(format!("cannot start a thread: {error}")));
        } else if let Ok(outcome) = self.reloader.receiver.recv_timeout(RELOAD_WAIT) {
            self.finish_reread(outcome);
        }
    }

    fn finish_reload(&mut self) {
        self.reloader.wake.clear();
        while let Ok(outcome) = self.reloader.receiver.try_recv() {
            self.finish_reread(outcome);
        }
    }

    fn finish_reread(&mut self, outcome: Reloaded) {
        match outcome {
            Ok(mut new) => {
                let obstacle = new
                    .obstacle
                    .map(|cause| format!("This node will fail to start with the new corosync.conf: {cause}"));
                let warnings: Vec<String> =
                    obstacle.into_iter().chain(new.tolerated.iter().map(conf::ConfError::warning)).collect();
                if let Some(first) = warnings.first() {
                    new.map.set(corosync_core::RELOAD_WARNING, first.as_str());
                }
                for text in warnings {
                    self.logger.line(Level::Warning, "CFG", text);
                }
                for text in conf::misleading_keys(&new.map) {
                    self.logger.line(Level::Notice, "CFG", text);
                }
                self.apply_config(new.map, new.settings, now());
            }
            Err(error) => self.node.engine.apply_reload(Err(error.to_string())),
        }
    }

    fn apply_config(&mut self, mut map: Map, settings: Settings, now: Instant) {
        // Upstream cannot change the address of a link. `relevo run` does so only when all members have the same file.
        let (section, key) = corosync_conf::RING_DIGEST;
        let is_derived = map.get(&format!("{section}.{key}")).is_some();
        if let Some(problem) = self.settings.forbids(&settings).filter(|_| !is_derived) {
            self.node.engine.apply_reload(Err(problem));
            return;
        }
        settings.publish(&mut map);
        let changed = self.transport.reconfigure(&settings, now);
        if let Err(error) = &changed {
            self.logger.line(Level::Error, "TOTEM", error.to_string());
        }
        self.node.ring.set_timing(settings.timing.clone());
        self.node.ring.set_known_nodes(settings.known_nodes());
        // The node's identity and the type of transport cannot change at run time.
        self.settings.nodes = settings.nodes;
        self.settings.timing = settings.timing;
        if let (Transport::Knet(_), Transport::Knet(_)) = (&self.settings.transport, &settings.transport) {
            self.settings.transport = settings.transport;
        }
        self.node.engine.apply_reload(Ok((map, self.transport.links(&self.settings, now))));
        if matches!(changed, Ok(true)) {
            self.node.engine.begin_crypto_change();
        }
    }

    // ---- shutdown

    fn take_signals(&mut self, now: Instant) {
        while let Some(signal) = self.signals.next_signal() {
            match signal {
                sys::signal::SIGHUP => self.logger.reopen(),
                sys::signal::SIGUSR2 => self.logger.dump(&self.settings.state_dir),
                _ => {
                    self.logger.line(Level::Notice, "MAIN", "Node was shut down by a signal");
                    self.begin_leaving(now);
                }
            }
        }
    }

    fn begin_leaving(&mut self, now: Instant) {
        if self.leaving_since.is_none() {
            self.logger.line(Level::Notice, "SERV", "Unloading all Corosync service engines.");
            self.node.engine.announce_leave(now);
            self.leaving_since = Some(now);
        }
    }

    /// The last messages must be sent before leaving the ring, unless the ring is broken.
    fn finish_leaving(&mut self, now: Instant) {
        let Some(deadline) = self.leave_deadline() else { return };
        let is_sent = self.node.is_drained();
        if is_sent || now >= deadline {
            self.node.ring.leave(now);
            self.settle(now);
            self.exit.get_or_insert(Exit::Normal);
        }
    }

    fn announce_leave(mut self) -> i32 {
        let exit = self.exit.unwrap_or(Exit::Normal);
        let text = match exit {
            Exit::Normal => "Corosync Cluster Engine exiting normally".to_owned(),
            other => format!("Corosync Cluster Engine exiting with status {}", other as i32),
        };
        self.logger.line(Level::Notice, "MAIN", text);
        self.state.finish();
        exit as i32
    }
}
