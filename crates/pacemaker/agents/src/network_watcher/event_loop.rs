//! The loop of the network watcher. Each round reads the interfaces once, for all duties.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::os::unix::net::UnixListener;
use std::time::{Duration, Instant};

use sys::poll::{Interest, Poller, wait_one};
use sys::rtnl;
use sys::signal::{SIGTERM, SignalFd};

use super::cluster::Observer;
use super::gains::Gains;
use super::holdings::Holdings;
use super::link::LinkCheck;
use super::lone_start::LoneStart;
use super::role::{Commands, RoleKeeper};
use super::{Duty, NAME, contested_path, routes, socket_path};
use crate::Parameters;
use crate::healthcheck::network::Interfaces;
use crate::healthcheck::process::{self, Process};
use crate::healthcheck::tracker::{AUDIT_INTERVAL, IDLE_PAUSE, Publisher};

/// The watcher counts as hung if a round and the following pause take longer.
const PATIENCE: Duration = Duration::from_secs(12);
/// The shortest pause between two rounds, in which the events of many addresses gather.
const GATHERING: Duration = Duration::from_millis(10);
/// How often the cluster is read while a fault is compared with those of other nodes, or an address is unaccounted for.
const CLOSE_WATCH: Duration = Duration::from_secs(1);
/// The kernel's events that one round handles.
const MAX_CHANGES: usize = 1_000;

struct Watcher {
    links: BTreeMap<String, LinkCheck>,
    roles: BTreeMap<String, RoleKeeper>,
    commands: Commands,
    gains: Gains,
    holdings: Holdings,
    lone_start: LoneStart,
    cluster: Observer,
    publisher: Publisher,
}

impl Watcher {
    fn read_duties(&mut self, trusts_first: bool) {
        let mut links = std::mem::take(&mut self.links);
        for (id, parameters) in Duty::Link.all() {
            let kept = links.remove(&id).filter(|link| link.parameters == parameters);
            if let Some(link) = kept.or_else(|| LinkCheck::new(parameters, trusts_first)) {
                self.links.insert(id, link);
            }
        }

        let mut roles = std::mem::take(&mut self.roles);
        for (id, parameters) in Duty::Notify.all() {
            let kept = roles.remove(&id).filter(|role| role.parameters == parameters);
            self.roles.insert(id, kept.unwrap_or_else(|| RoleKeeper::new(parameters)));
        }
        self.gains.read_duties();

        for ip in self.holdings.watched.clone() {
            if std::fs::remove_file(contested_path(ip)).is_ok() {
                self.holdings.interrupt(ip);
            }
        }
    }

    /// Takes the addresses to watch from the cluster's configuration. Returns whether they have changed.
    fn follow_addresses(&mut self) -> io::Result<bool> {
        for link in self.links.values_mut() {
            link.follow(&self.cluster);
        }
        for role in self.roles.values_mut() {
            role.follow_addresses(&self.cluster);
        }

        let mut addresses: Vec<IpAddr> =
            self.roles.values().flat_map(|role| &role.addresses).copied().collect();
        addresses.extend(self.links.values().flat_map(|link| link.tracker.config.announced()));
        addresses.sort();
        addresses.dedup();
        if addresses == self.holdings.watched {
            return Ok(false);
        }

        Process::of(NAME).set_announced(&addresses)?;
        self.holdings.watched = addresses;
        Ok(true)
    }

    /// How often the cluster must be read; `None` while nothing depends on it.
    fn interest(&self, interfaces: &Interfaces) -> Option<Duration> {
        let is_impaired = self.links.values().any(|link| link.is_impaired(interfaces));
        if is_impaired
            || self.gains.has_failures()
            || self.holdings.has_unconfirmed()
            || self.lone_start.is_waiting()
        {
            return Some(CLOSE_WATCH);
        }
        (!self.roles.is_empty() || self.links.values().any(LinkCheck::is_down)).then_some(AUDIT_INTERVAL)
    }

    /// Returns when the next round is due.
    fn round(&mut self) -> io::Result<Instant> {
        let now = Instant::now();
        let Ok(mut interfaces) = Interfaces::read() else { return Ok(now + CLOSE_WATCH) };

        self.gains.collect(&self.cluster);
        self.holdings.compare(&interfaces);
        self.cluster.refresh(self.interest(&interfaces));
        if self.follow_addresses()? {
            // A virtual IP is none of the node's own addresses.
            interfaces = Interfaces::read().unwrap_or(interfaces);
            self.holdings.compare(&interfaces);
            self.cluster.refresh(self.interest(&interfaces));
        }
        self.holdings.confirm(&self.cluster, &interfaces);

        let mut deadlines = Vec::from_iter(self.lone_start.probe(&self.cluster, &interfaces, &self.holdings));
        for link in self.links.values_mut() {
            deadlines.extend(link.judge(
                &interfaces,
                &self.cluster,
                &self.holdings,
                &self.gains,
                &self.lone_start,
                now,
            ));
        }
        for role in self.roles.values_mut() {
            let service = self.cluster.service_of(role.parameters.id());
            let link = service.and_then(|service| service.parts.iter().find_map(|id| self.links.get(id)));
            deadlines.extend(role.follow(&self.cluster, &self.holdings, link, &mut self.commands));
        }
        if self.publisher.publish(self.links.values_mut().map(|link| &mut link.tracker).collect()) {
            self.cluster.expect_change();
        }

        deadlines.extend(self.holdings.announce(&interfaces));
        deadlines.extend(self.holdings.probe());
        deadlines.extend(self.cluster.due());
        Ok(deadlines.into_iter().fold(now + IDLE_PAUSE, Instant::min))
    }
}

fn pending_changes(kernel: &mut rtnl::Watcher) -> io::Result<Vec<rtnl::Change>> {
    let mut all = Vec::new();
    while all.len() < MAX_CHANGES && wait_one(&*kernel, Interest::READ, Some(Duration::ZERO))?.is_some() {
        all.extend(kernel.changes()?);
    }
    Ok(all)
}

/// Runs until SIGTERM. The parameters are those of the resource whose agent has started the watcher.
pub(crate) fn run(parameters: &Parameters) -> io::Result<()> {
    let heartbeat = Process::of(NAME).register()?;
    heartbeat.promise_next_within(PATIENCE)?;

    // Only an earlier watcher has left a socket.
    let _ = std::fs::remove_file(socket_path());
    let listener = UnixListener::bind(socket_path())?;
    listener.set_nonblocking(true)?;
    let signals = SignalFd::new(&[SIGTERM])?;
    let mut kernel = rtnl::Watcher::open()?;

    let poller = Poller::new()?;
    poller.add(&listener, 0, Interest::READ)?;
    poller.add(&signals, 0, Interest::READ)?;
    poller.add(&kernel, 0, Interest::READ)?;
    routes::watch()?;

    let mut watcher = Watcher {
        links: BTreeMap::new(),
        roles: BTreeMap::new(),
        commands: Commands::default(),
        gains: Gains::default(),
        holdings: Holdings::new(),
        lone_start: LoneStart::default(),
        cluster: Observer::new(parameters.node()),
        publisher: Publisher::new(),
    };
    watcher.read_duties(parameters.is_true("trust_first", false));
    let mut due = watcher.round()?;
    process::report_ready();

    loop {
        heartbeat.promise_next_within(PATIENCE)?;
        poller.wait(&mut Vec::new(), Some(due.saturating_duration_since(Instant::now())))?;
        if signals.next_signal().is_some() {
            return Ok(());
        }

        let callers: Vec<_> = listener.incoming().map_while(Result::ok).collect();
        if !callers.is_empty() {
            watcher.read_duties(false);
            watcher.cluster.expect_change();
        }
        for change in pending_changes(&mut kernel)? {
            watcher.holdings.note(&change);
            watcher.cluster.expect_change();
        }

        due = watcher.round()?;
        // Closing a connection is the answer.
        drop(callers);
        std::thread::sleep(GATHERING);
    }
}
