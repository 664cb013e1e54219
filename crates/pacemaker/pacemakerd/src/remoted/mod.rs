//! `pacemaker-remoted`: the event loop around [`remote::server::Server`]. It runs agents and alerts with the code of a cluster
//! node.

mod init;
mod watchdog;

use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use pacemaker_core::fence::watchdog_objection;
use pacemaker_core::{Answer, Input, Level, RemotePings, Service};
use remote::server::{Client, Config, Note, Output, Server, Session};
use remote_transport::{Event, Links, Security};
use runner::Runner;
use sys::poll::{Interest, Poller};
use xml::Document;

use crate::alerts::{self, Alerts};
use crate::daemon::{now, random_uuid};
use crate::endpoints::{Endpoints, Gates, SERVICES};
use crate::log::Log;
use crate::settings::Settings;
use crate::signals::Signals;
use crate::store::cluster_files;
use crate::{EXIT_FATAL, sbd};

pub const NAME: &str = "pacemaker-remoted";
/// Where agents keep their state.
const AGENT_DIRECTORY: &str = "/run/resource-agents";

/// Messages of local clients wait while a link has this many bytes to send.
const CONGESTED_BYTES: usize = 256 << 10;

const TOKEN_SIGNAL: u64 = 1;
const TOKEN_LINKS: u64 = 2;
const TOKEN_SERVICE: u64 = 10;
const TOKEN_AGENT: u64 = 1_000;

/// What the command line says.
#[derive(Debug, Default)]
pub struct Options {
    pub port: Option<String>,
    pub log_file: Option<String>,
    pub is_verbose: bool,
}

/// Why the daemon could not start.
#[derive(Debug, thiserror::Error)]
enum StartError {
    #[error("{0}; a host runs either pacemaker or pacemaker_remote, and only once")]
    Endpoint(#[from] qb::ServerError),
    #[error("'{0}' is not a port from 1 to 65535 (--port or PCMK_remote_port)")]
    Port(String),
    #[error("PCMK_remote_address={0} is neither an IP address nor a name that resolves")]
    Address(String),
    #[error("Cannot listen on port {0}: {1}")]
    Listen(u16, io::Error),
    #[error("A system call failed: {0}")]
    System(#[from] sys::Errno),
}

struct Remoted {
    server: Server,
    poller: Poller,
    signals: Signals,
    links: Links,
    endpoints: Endpoints,
    gates: Arc<Gates>,
    pings: RemotePings,
    /// When to look at sbd again, in ms.
    next_look_ms: u64,
    settings: Arc<Settings>,
    runner: Runner,
    alerts: Alerts,
    log: Log,
    exit: Option<i32>,
}

/// Runs the daemon until it is told to shut down, and returns its exit status.
pub fn run(options: &Options) -> i32 {
    if let Some(status) = init::run_if_needed() {
        return status;
    }
    // The signals must be blocked before the log's thread starts.
    let signals = Signals::new();
    crate::prepare_process();
    let mut settings = Settings::load();
    settings.set("remote_port", options.port.as_deref());
    settings.set("logfile", options.log_file.as_deref());
    let settings = Arc::new(settings);
    let log = Log::start(settings.clone(), &crate::node::host_name(), options.is_verbose);
    settings.warn_of_mistakes(&log, NAME);
    let status =
        match signals.map_err(StartError::from).and_then(|signals| Remoted::new(signals, &settings, &log)) {
            Ok(remoted) => remoted.serve(),
            Err(error) => {
                sys::errln!("{NAME}: {error}");
                log.error(NAME, &error.to_string());
                EXIT_FATAL
            }
        };
    log.notice(NAME, "Exiting");
    log.settle();
    status
}

fn listen_address(settings: &Settings) -> Result<(Option<IpAddr>, u16), StartError> {
    let port = settings.text("remote_port").map_or(Ok(remote::DEFAULT_PORT), |text| {
        text.parse().ok().filter(|port| *port > 0).ok_or_else(|| StartError::Port(text.into()))
    })?;
    let resolve = |host: &str| {
        let found = sys::names::address(host).ok().and_then(|all| all.first().copied());
        found.ok_or_else(|| StartError::Address(host.into()))
    };
    Ok((settings.text("remote_address").map(resolve).transpose()?, port))
}

impl Remoted {
    fn new(signals: Signals, settings: &Arc<Settings>, log: &Log) -> Result<Remoted, StartError> {
        let poller = Poller::new()?;
        poller.add(&signals, TOKEN_SIGNAL, Interest::READ)?;
        let gates = Arc::default();
        let endpoints = Endpoints::open_proxies(&gates)?;
        // The endpoints prove that no other daemon is running.
        watchdog::self_fence_after_crash(settings, log);
        for (service, server) in endpoints.servers() {
            let index = SERVICES.iter().position(|(known, _)| *known == service).unwrap_or(0);
            poller.add(server.fd(), TOKEN_SERVICE + index as u64, Interest::READ)?;
        }
        let security = settings.remote_security();
        if let Err(failure) = security.check_key() {
            log.warning(NAME, &format!("No cluster can connect yet: {failure}"));
        }
        if let Err(error) = cluster_files::root_directory(Path::new(AGENT_DIRECTORY)) {
            log.warning(NAME, &format!("Cannot create {AGENT_DIRECTORY} for resource agents: {error}"));
        }
        watchdog::await_sbd(log);
        let links = listen(settings, security, log)?;
        poller.add(links.fd(), TOKEN_LINKS, Interest::READ)?;
        let start_state = settings.text("node_start_state").map(str::to_string);
        let runner = Runner::new(&poller, TOKEN_AGENT, settings.for_agents(NAME), Vec::new())?;
        Ok(Remoted {
            server: Server::new(Config { uuid: random_uuid(), started_ms: now().ms, start_state }),
            poller,
            signals,
            links,
            endpoints,
            gates,
            pings: RemotePings::default(),
            next_look_ms: 0,
            settings: settings.clone(),
            runner,
            alerts: Alerts::new(log.clone()),
            log: log.clone(),
            exit: None,
        })
    }

    fn serve(mut self) -> i32 {
        let mut ready = Vec::new();
        let (security, mut expiry) =
            (self.settings.remote_security(), crate::certificates::ExpiryWatch::default());
        loop {
            expiry.check(&security, &self.log, NAME, now().ms);
            self.pump();
            self.links.flush();
            while self.forward() {
                self.links.flush();
            }
            if let Some(status) = self.exit {
                watchdog::remember_watch(false, &self.log);
                return status;
            }
            let next_ms = self.server.poll_timeout().into_iter().chain(self.alerts.poll_timeout()).min();
            let timeout = next_ms.map(|at_ms| Duration::from_millis(at_ms.saturating_sub(now().ms)));
            if let Err(error) = self.poller.wait(&mut ready, timeout) {
                self.log.error(NAME, &format!("Cannot wait for events: {error}"));
                return base::ExitCode::OSERR.0;
            }
            for event in &ready {
                self.dispatch(event.token);
                self.pump();
            }
            let now = now();
            self.alerts.handle_timeout(now.ms);
            self.server.handle_timeout(now.ms, now.wall_s);
        }
    }

    fn dispatch(&mut self, token: u64) {
        match token {
            TOKEN_SIGNAL => {
                while let Some(signal) = self.signals.next_shutdown() {
                    self.log.notice(NAME, &format!("Caught '{}' signal", sys::signal::description(signal)));
                    self.server.handle_shutdown_request(now().ms);
                }
            }
            TOKEN_LINKS => self.links.dispatch().into_iter().for_each(|event| self.link_event(event)),
            alerts::FIRST_TOKEN.. => self.alerts.ready(&self.poller, token),
            TOKEN_AGENT.. => {
                for ended in self.runner.ready(&self.poller, token) {
                    self.log.agent_output(NAME, &ended);
                    let now = now();
                    self.server.handle_finished(now.ms, now.wall_s, ended.call_id, ended.finish);
                }
            }
            _ => {
                if let Some((service, name)) = SERVICES.get(token.wrapping_sub(TOKEN_SERVICE) as usize) {
                    for input in self.endpoints.dispatch(*service) {
                        match service {
                            Service::Manager => self.sbd_event(input),
                            _ => self.client_event(name, input),
                        }
                    }
                }
            }
        }
    }

    fn link_event(&mut self, event: Event) {
        let now = now();
        self.look_at_sbd(now.ms);
        match event {
            // The handshake has proved that the peer has the key or a certificate.
            Event::Opened { link, peer } => {
                self.links.trust(link);
                self.limit_silence();
                self.server.handle_opened(link, peer.ip().to_string());
            }
            Event::Message { link, text } => match Document::parse(&text) {
                Ok(message) => self.server.handle_message(now.ms, now.wall_s, link, &message),
                Err(error) => self
                    .log
                    .error(NAME, &format!("Ignoring a message from the cluster: invalid XML ({error})")),
            },
            Event::Closed { link, failure } => {
                let level = if matches!(failure, remote_transport::Failure::Closed) {
                    Level::Info
                } else {
                    Level::Warning
                };
                self.log.line(NAME, level, &format!("Connection from the cluster ended: {failure}"));
                self.server.handle_closed(now.ms, now.wall_s, link);
            }
            Event::Refused { peer, reason, is_last } => self.log.refusal(NAME, peer, &reason, is_last),
        }
        self.pump();
    }

    fn client_event(&mut self, service: &'static str, input: Input) {
        match input {
            Input::Connected { conn, name, user, .. } => {
                self.server.handle_session_opened(Session { service, conn }, Client { name, user });
            }
            Input::Disconnected { conn, .. } => self.server.handle_session_closed(Session { service, conn }),
            Input::Request(request) => {
                let session = Session { service, conn: request.conn };
                match request.message {
                    Some(message) => {
                        self.server.handle_session_request(
                            session,
                            request.id,
                            request.wants_response,
                            message.to_text(),
                        );
                    }
                    None => {
                        self.endpoints.disconnect(request.service, request.conn);
                        self.server.handle_session_closed(session);
                    }
                }
            }
            _ => {}
        }
    }

    /// Queues as many messages of local clients as the links have room for. Returns whether there were any.
    fn forward(&mut self) -> bool {
        let mut has_sent = false;
        while let Some((link, text)) =
            self.server.poll_forwarded(|link| self.links.queued_bytes(link) < CONGESTED_BYTES)
        {
            self.links.send(link, text);
            has_sent = true;
        }
        has_sent
    }

    fn pump(&mut self) {
        self.forward();
        while let Some(output) = self.server.poll_output() {
            self.perform(output);
        }
        self.gates.has_cluster.store(self.server.has_cluster(), Ordering::Relaxed);
        self.gates.is_watched.store(self.server.is_watched(), Ordering::Relaxed);
    }

    fn perform(&mut self, output: Output) {
        match output {
            Output::Send { link, text } => self.links.send(link, text),
            Output::Close(link) => self.links.close(link),
            Output::Run { call_id, operation } => {
                if let Some(finish) = self.runner.start(call_id, operation) {
                    let now = now();
                    self.server.handle_finished(now.ms, now.wall_s, call_id, finish);
                }
            }
            Output::Kill(call_id) => self.runner.kill(call_id),
            Output::Alert(call) => self.alerts.run(&self.poller, call),
            Output::CheckWatchdog(timeout) => {
                if let Some(objection) = watchdog_objection(&timeout, sbd::state()) {
                    let text = format!(
                        "Shutting down: stonith-watchdog-timeout is {timeout}, but on this node {objection}"
                    );
                    self.log.error(NAME, &text);
                    self.exit = Some(EXIT_FATAL);
                }
            }
            Output::Watched(is_watched) => {
                watchdog::remember_watch(is_watched, &self.log);
                self.limit_silence();
            }
            Output::SelfFence => {
                self.log.error(NAME, "Watchdog self-fencing required: fencing this node");
                self.settings.self_fence(&self.log, NAME);
            }
            Output::Answer { session, id, text } => {
                self.endpoints.answer(Answer {
                    service: service_of(session),
                    conn: session.conn,
                    request: id,
                    text,
                });
            }
            Output::CloseSession(session) => self.endpoints.disconnect(service_of(session), session.conn),
            Output::Log(note) => self.log.line(NAME, level_of(&note), &note.to_string()),
            Output::StopListening => self.links.stop_listening(),
            Output::Exit => self.exit = self.exit.or(Some(0)),
        }
    }
}

fn listen(settings: &Settings, security: Security, log: &Log) -> Result<Links, StartError> {
    let (address, port) = listen_address(settings)?;
    let mut links = Links::new(base::MAX_STREAM_BYTES)?;
    let address = links.listen(address, port, security).map_err(|error| StartError::Listen(port, error))?;
    log.notice(
        NAME,
        &format!("Pacemaker remote executor successfully started and accepting connections on {address}"),
    );
    Ok(links)
}

fn service_of(session: Session) -> Service {
    SERVICES
        .iter()
        .find(|(_, name)| *name == session.service)
        .map_or(Service::Executor, |(service, _)| *service)
}

fn level_of(note: &Note) -> Level {
    match note {
        Note::Connected(_)
        | Note::Disconnected(_)
        | Note::Result { .. }
        | Note::ShutdownRequested
        | Note::AwaitingSbd => Level::Notice,
        Note::Superseded(_) | Note::RequestTooLarge | Note::Overloaded | Note::ShutdownDeclined => {
            Level::Warning
        }
        Note::OtherName { .. }
        | Note::OldVersion { .. }
        | Note::TimedOut(_)
        | Note::ShutdownUnanswered
        | Note::AwaitingReset => Level::Error,
    }
}
