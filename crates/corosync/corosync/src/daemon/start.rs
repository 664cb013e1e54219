//! Start-up: from the command line and the configuration file to a running daemon.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::sync_channel;

use corosync_core::{Map, Service, Services};
use sys::{EventFd, Interest, Poller, SignalFd};
use totem::{Level, Totem};

use super::{Daemon, Exit, NewConfig, Reloaded, Reloader, now};
use crate::conf;
use crate::ipc::Servers;
use crate::log::{LogConfig, Logger};
use crate::settings::{Settings, SettingsError};
use crate::state_dir::StateDir;
use crate::state_writer::StateWriter;
use crate::stats::{Counters, ScheduleMisses};
use crate::transport::{Transport, TransportError};

pub(super) const TOKEN_SIGNALS: u64 = 0;
pub(super) const TOKEN_RING: u64 = 1;
pub(super) const TOKEN_RELOAD: u64 = 2;
pub(super) const TOKEN_SERVERS: u64 = 16;

/// The options from the command line.
#[derive(Clone, Debug)]
pub struct Options {
    pub config_file: PathBuf,
    pub foreground: bool,
}

/// Why the daemon cannot start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("Can't read file {}: {source}", path.display())]
    Read { path: PathBuf, source: std::io::Error },
    #[error(transparent)]
    Conf(#[from] conf::ConfError),
    #[error(transparent)]
    Settings(#[from] SettingsError),
    #[error("crypto_cipher, crypto_hash and secauth require transport knet; remove them for udp and udpu")]
    CryptoNeedsKnet,
    #[error("Can't list the addresses of this host: {0}")]
    Addresses(sys::Errno),
    #[error("{0}")]
    Services(corosync_core::ConfigError),
    #[error("Cannot use state directory {}: {source}", path.display())]
    StateDir { path: PathBuf, source: std::io::Error },
    #[error("Cannot write to state directory {}: {source}", path.display())]
    StateFile { path: PathBuf, source: std::io::Error },
    #[error("Cannot open log file {path}: {source}; see \"logfile\" in section \"logging\"")]
    LogFile { path: String, source: std::io::Error },
    #[error("The authentication key {} {problem}; generate a new one with corosync-keygen", path.display())]
    Key { path: PathBuf, problem: String },
    #[error(transparent)]
    Transport(#[from] TransportError),
    #[error(transparent)]
    Server(#[from] qb::ServerError),
    #[error("System call failed: {0}")]
    System(#[from] sys::Errno),
}

impl StartError {
    /// The exit status that upstream uses for this error.
    #[must_use]
    pub fn exit(&self) -> Exit {
        match self {
            Self::Conf(error) if error.is_logging => Exit::Logging,
            Self::LogFile { .. } => Exit::Logging,
            Self::StateDir { .. } => Exit::StateDir,
            Self::StateFile { .. } => Exit::StoreRingId,
            _ => Exit::Config,
        }
    }
}

/// Reads and validates the configuration file and the directory uidgid.d next to it.
///
/// # Errors
/// The first problem, with file and line. That includes the mistakes that the daemon tolerates.
pub fn read_config(path: &Path) -> Result<Map, StartError> {
    let (map, tolerated) = read_leniently(path)?;
    tolerated.into_iter().next().map_or(Ok(map), |mistake| Err(mistake.into()))
}

/// Reads the configuration as the daemon does. Also returns the mistakes to warn of.
fn read_leniently(path: &Path) -> Result<(Map, Vec<conf::ConfError>), StartError> {
    let text = read_text(path)?;
    let name = path.display().to_string();
    let root = conf::parse(&name, &text)?;
    let mut map = Map::default();
    let tolerated = conf::load(&name, &root, &mut map)?;
    let dir = path.parent().unwrap_or(Path::new("/")).join("uidgid.d");
    let Ok(entries) = std::fs::read_dir(dir) else { return Ok((map, tolerated)) };
    let mut files: Vec<PathBuf> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
    files.sort();
    for file in files.into_iter().filter(|file| file.is_file()) {
        let name = file.display().to_string();
        let root = conf::parse(&name, &read_text(&file)?)?;
        conf::uidgid_keys(&name, &root, &mut map)?;
    }
    Ok((map, tolerated))
}

fn read_text(path: &Path) -> Result<String, StartError> {
    match corosync_conf::File::read(path) {
        Ok(file) => Ok(file.text().to_owned()),
        Err(error) => Err(StartError::Read { path: path.to_path_buf(), source: error.into() }),
    }
}

/// Addresses of this host, with the index of their interface.
fn local_addresses() -> sys::Result<Vec<(IpAddr, u32)>> {
    let all = sys::rtnl::Rtnl::open()?.addresses()?;
    Ok(all.into_iter().map(|a| (a.ip, a.index)).collect())
}

pub(super) fn host_name() -> String {
    std::fs::read_to_string("/proc/sys/kernel/hostname")
        .map(|name| name.trim().to_owned())
        .unwrap_or_default()
}

/// Derives this host's settings from the keys.
fn settings_of(map: &Map) -> Result<(Settings, u32), StartError> {
    let local = local_addresses().map_err(StartError::Addresses)?;
    let ips: Vec<IpAddr> = local.iter().map(|(ip, _)| *ip).collect();
    let settings = Settings::from_map(map, &ips, &host_name())?;
    let index = local.iter().find(|(ip, _)| *ip == settings.address).map_or(0, |(_, index)| *index);
    Ok((settings, index))
}

/// A warning if none of the local node's addresses is configured on this host.
#[must_use]
pub fn missing_address(map: &Map) -> Option<String> {
    late_address(&settings_of(map).ok()?.0)
}

fn late_address(settings: &Settings) -> Option<String> {
    let local = local_addresses().ok()?;
    let own = settings.nodes.iter().find(|node| node.id == settings.nodeid)?;
    let is_here = |address: &IpAddr| address.is_loopback() || local.iter().any(|(ip, _)| ip == address);
    (!own.links.values().any(is_here)).then(|| {
        format!(
            "The address {} is not configured on this host; the node will join the cluster once it is",
            own.address
        )
    })
}

/// Reads the configuration for a running daemon. The transport cannot change, so the nodes are read for the running
/// transport, whatever the file now says.
pub(super) fn reread(path: &Path, transport: &'static str) -> Reloaded {
    let (map, tolerated) = read_leniently(path)?;
    let read = settings_of(&map);
    let is_same = map.text("totem.transport").unwrap_or("knet") == transport;
    if is_same && read.is_ok() {
        return Ok(NewConfig { settings: read?.0, map, tolerated, obstacle: None });
    }
    let mut as_ours = map.clone();
    as_ours.set("totem.transport", transport);
    if transport != "knet" {
        let is_further = |key: &&str| key.ends_with("_addr") && !key.ends_with(".ring0_addr");
        let nodes = map.with_prefix("nodelist.node.").map(|(key, _)| key);
        for key in nodes.filter(is_further) {
            as_ours.remove(key);
        }
    }
    let (settings, _) = settings_of(&as_ours)?;
    Ok(NewConfig { settings, map, tolerated, obstacle: read.err().map(|error| error.to_string()) })
}

/// udp and udpu do not use the key, but a damaged key should be noticed before a switch to knet.
fn check_key(map: &Map) -> Result<(), StartError> {
    if map.text("totem.transport").unwrap_or("knet") == "knet" {
        return Ok(());
    }
    let wants = |key: &str| map.text(key).is_some_and(|value| value != "none");
    let wants_crypto =
        wants("totem.crypto_cipher") || wants("totem.crypto_hash") || map.text("totem.secauth") == Some("on");
    if wants_crypto {
        return Err(StartError::CryptoNeedsKnet);
    }
    let Some(file) = map.text("totem.keyfile") else { return Ok(()) };
    let path = PathBuf::from(file);
    let problem = match std::fs::metadata(&path) {
        Err(error) => format!("cannot be read: {error}"),
        Ok(meta) if !(128..=4096).contains(&meta.len()) => {
            format!("has {} bytes, 128 to 4096 are permitted", meta.len())
        }
        Ok(_) => return Ok(()),
    };
    Err(StartError::Key { path, problem })
}

fn check_log_file(config: &LogConfig) -> Result<(), StartError> {
    config.check_file().map_err(|(path, source)| StartError::LogFile { path, source })
}

fn open_state_dir(settings: &Settings) -> Result<StateDir, StartError> {
    let path = &settings.state_dir;
    StateDir::open(path, settings.nodeid)
        .map_err(|source| StartError::StateDir { path: path.clone(), source })
}

/// Checks a configuration as far as that is possible without starting.
///
/// # Errors
/// The first problem.
pub fn check(map: &Map) -> Result<(), StartError> {
    check_log_file(&LogConfig::from_map(map, false))?;
    check_key(map)?;
    let (settings, _) = settings_of(map)?;
    let state = open_state_dir(&settings)?;
    // Other users may check a configuration too, and their lack of write access says nothing about the daemon's.
    if sys::namespace::effective_uid() == 0 {
        let path = settings.state_dir.clone();
        state.check().map_err(|source| StartError::StateFile { path, source })?;
    }
    check_content(map)
}

/// The part of [`check`] that writes nothing, and so may run beside another Corosync.
///
/// # Errors
/// If a setting is invalid or not supported.
pub fn check_content(map: &Map) -> Result<(), StartError> {
    let (settings, _) = settings_of(map)?;
    let mut copy = Map::default();
    for (key, value) in map.with_prefix("") {
        copy.set(key, value.clone());
    }
    settings.publish(&mut copy);
    let config = corosync_core::Config { nodeid: settings.nodeid, ..corosync_core::Config::default() };
    Services::new(config, copy, now()).map(drop).map_err(StartError::Services)
}

/// Logs to syslog, because a service has no terminal and the configured log is not known yet.
fn log_to_syslog(error: &StartError) {
    Logger::start(LogConfig::system()).line(Level::Error, "MAIN", error.to_string());
}

/// Builds the daemon. The caller starts it with [`Daemon::run`].
///
/// # Errors
/// Anything that prevents it from joining a cluster.
pub fn start(options: Options) -> Result<Daemon, StartError> {
    let signals = SignalFd::new(&[
        sys::signal::SIGTERM,
        sys::signal::SIGINT,
        sys::signal::SIGQUIT,
        sys::signal::SIGHUP,
        sys::signal::SIGUSR2,
    ])?;
    sys::signal::ignore_sigpipe();
    let configured = read_leniently(&options.config_file).and_then(|(map, tolerated)| {
        let log_config = LogConfig::from_map(&map, options.foreground);
        check_log_file(&log_config).map(|()| (map, tolerated, log_config))
    });
    let (mut map, tolerated, log_config) = configured.inspect_err(log_to_syslog)?;
    let mut logger = Logger::start(LogConfig::early());
    logger.configure(log_config);
    logger.line(Level::Notice, "MAIN", format!("Corosync Cluster Engine {} starting up", crate::VERSION));
    for mistake in tolerated {
        logger.line(Level::Warning, "MAIN", mistake.warning());
    }
    match assemble(options, &mut map, &mut logger, signals) {
        Ok(parts) => Ok(parts.finish(logger)),
        Err(error) => {
            logger.line(Level::Error, "MAIN", error.to_string());
            let status = error.exit() as i32;
            let text = format!("Corosync Cluster Engine exiting with status {status}");
            logger.line(Level::Error, "MAIN", text);
            logger.flush();
            Err(error)
        }
    }
}

/// The daemon without its logger.
struct Parts {
    options: Options,
    settings: Settings,
    state: StateWriter,
    poller: Poller,
    signals: SignalFd,
    ring: Totem,
    engine: Services,
    transport: Transport,
    servers: Servers,
    reloader: Reloader,
}

impl Parts {
    fn finish(self, logger: Logger) -> Daemon {
        Daemon {
            config_file: self.options.config_file.clone(),
            options: self.options,
            settings: self.settings,
            state: self.state,
            logger,
            poller: self.poller,
            signals: self.signals,
            node: corosync_core::Node::new(self.ring, self.engine),
            transport: self.transport,
            servers: self.servers,
            reloader: self.reloader,
            cpg_waits_for_token: false,
            stats_at: now(),
            buffers: super::buffers::Buffers::default(),
            held_events: super::dlm_order::HeldEvents::default(),
            counters: Counters::default(),
            misses: ScheduleMisses::default(),
            clients: BTreeMap::new(),
            leaving_since: None,
            exit: None,
        }
    }
}

fn assemble(
    options: Options,
    map: &mut Map,
    logger: &mut Logger,
    signals: SignalFd,
) -> Result<Parts, StartError> {
    check_key(map)?;
    let (settings, interface_index) = settings_of(map)?;
    enable_real_time(&settings, logger);
    for text in conf::misleading_keys(map) {
        logger.line(Level::Notice, "MAIN", text);
    }
    let state = open_state_dir(&settings)?;
    let text = format!("Initializing transport ({}).", settings.transport.label());
    logger.line(Level::Notice, "TOTEM", text);
    let mut transport = Transport::open(&settings, interface_index, now())?;
    while let Some(note) = transport.poll_note() {
        logger.line(note.level, "TOTEM", note.text);
    }
    match late_address(&settings) {
        Some(text) => logger.line(Level::Warning, "TOTEM", text),
        None => logger.line(
            Level::Notice,
            "TOTEM",
            format!("The network interface [{}] is now up.", settings.address),
        ),
    }
    settings.publish(map);
    let seed = sys::clock::realtime_ns() ^ u64::from(settings.nodeid.0);
    let ring_config = settings.ring_config(map, seed);
    let engine = start_services(core::mem::take(map), &settings, &transport, &state, logger)?;
    let mut services = vec![Service::Cmap, Service::Cfg, Service::Cpg, Service::Quorum];
    if engine.map().text("quorum.provider").is_some() {
        services.push(Service::Votequorum);
    }
    let servers = Servers::bind(&services, engine.map())?;
    for service in &services {
        logger.line(Level::Info, "QB", format!("server name: {}", service.name()));
    }
    for node in &settings.nodes {
        let text = format!("adding new {} member {{{}}}", settings.transport.member_label(), node.address);
        logger.line(Level::Notice, "TOTEM", text);
    }
    let stored = state.ring_seq();
    // Verify that the ring sequence can be stored before that becomes necessary.
    let path = settings.state_dir.clone();
    let writer = state.store_ring_seq(stored).and_then(|()| StateWriter::start(state));
    let state = writer.map_err(|source| StartError::StateFile { path, source })?;
    let poller = Poller::new()?;
    poller.add(&signals, TOKEN_SIGNALS, Interest::READ)?;
    for fd in transport.fds() {
        poller.add(fd, TOKEN_RING, Interest::READ)?;
    }
    for (token, fd) in (TOKEN_SERVERS..).zip(servers.fds()) {
        poller.add(fd, token, Interest::READ)?;
    }
    let (sender, receiver) = sync_channel(1);
    let reloader = Reloader { wake: Arc::new(EventFd::new()?), sender, receiver };
    poller.add(&*reloader.wake, TOKEN_RELOAD, Interest::READ)?;
    let ring = Totem::new(ring_config, stored, now());
    Ok(Parts { options, settings, state, poller, signals, ring, engine, transport, servers, reloader })
}

fn start_services(
    map: Map,
    settings: &Settings,
    transport: &Transport,
    state: &StateDir,
    logger: &mut Logger,
) -> Result<Services, StartError> {
    let config = corosync_core::Config {
        nodeid: settings.nodeid,
        nodes: transport.links(settings, now()),
        stored_ev_tracking: state.ev_tracking(),
    };
    let engine = Services::new(config, map, now()).map_err(StartError::Services)?;
    for (name, number) in [
        ("configuration map access", 0),
        ("configuration service", 1),
        ("cluster closed process group service v1.01", 2),
        ("cluster quorum service v0.1", 3),
    ] {
        let text = format!("Service engine loaded: corosync {name} [{number}]");
        logger.line(Level::Notice, "SERV", text);
    }
    if engine.map().text("quorum.provider").is_some() {
        let text = "Service engine loaded: corosync vote quorum service v1.0 [5]";
        logger.line(Level::Notice, "SERV", text);
    }
    Ok(engine)
}

/// Real-time scheduling and locked memory where the system permits them.
fn enable_real_time(settings: &Settings, logger: &mut Logger) {
    if let Err(error) = sys::memory::unlimited_memlock() {
        let text = format!("Could not increase RLIMIT_MEMLOCK, not locking memory: {error}");
        logger.line(Level::Warning, "MAIN", text);
    } else if let Err(error) = sys::memory::lock_all() {
        logger.line(
            Level::Warning,
            "MAIN",
            format!("Could not lock memory of service to avoid page faults: {error}"),
        );
    }
    if settings.sched_rr {
        if let Err(error) = sys::memory::round_robin(0) {
            let text = format!("Could not set SCHED_RR at priority 99: {error}");
            logger.line(Level::Warning, "MAIN", text);
            let _ = sys::memory::set_nice(-20);
        }
    } else if let Some(nice) = settings.nice
        && let Err(error) = sys::memory::set_nice(nice)
    {
        logger.line(Level::Warning, "MAIN", format!("Could not set priority {nice}: {error}"));
    }
}
