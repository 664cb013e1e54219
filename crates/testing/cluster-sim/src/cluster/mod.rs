//! Whole clusters: each host runs Corosync and Pacemaker with the real scheduler, and has simulated agents, fence devices,
//! disks and clients.
//!
//! [`run_cluster`] runs one: it forms, suffers some faults, and must then settle. `check` has the invariants for each step
//! and for the end; `drive` does for Pacemaker what the daemon does; `devices` has the agents; `faults` injects faults.
//! `promotable`, `tickets`, `hangs`, `remotes` and `watchdogs` each have one feature with its invariants.
//! `supervisor` has what survives the crash of a daemon, and `overlaps` runs clusters whose faults overlap with slow actions.
//! `search` tries every order of a few events. `incidents` and `displays` check what the cluster reports.

mod check;
mod configuration;
#[cfg(test)]
mod corner_cases;
mod devices;
mod displays;
mod drive;
mod faults;
mod fingerprint;
mod hangs;
mod host;
mod incident_tables;
mod incidents;
mod load;
mod mutants;
mod overlaps;
mod promotable;
mod recording;
mod remotes;
mod scenario;
mod search;
mod supervisor;
mod tickets;
mod watchdogs;
mod wire;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use base::NodeId;
use check::Checks;
use configuration::{Layout, initial, name};
use devices::{AgentEnd, Cut};
pub use displays::{run_displays, run_split};
pub use fingerprint::Fingerprint;
use host::Host;
pub use incidents::run_incidents;
pub use load::Load;
pub use mutants::Broken;
use overlaps::{Agents, Judge};
pub use overlaps::{Fault, run_overlaps};
use pacemaker_core::Input;
use recording::Tape;
pub use recording::record_cluster;
use remotes::Remotes;
use scenario::Script;
pub use scenario::{Played, play_scenario};
pub use search::{Extra, SearchReport, Setup, Space, run_history, run_sequence, search};
use totem::Instant;
use xml::Document;

use crate::node_ids;
use crate::options::{Options, QuorumKind};
use crate::random::Random;
use crate::world::World;

/// The number of event log lines shown for a failure.
const EVENT_LOG_LINES: usize = 1_000;
/// How long a cluster may take to form, and to settle after its last fault, in virtual time.
const FORMING: Duration = Duration::from_secs(60);
const CALM: Duration = Duration::from_secs(150);
/// How long a settled cluster is observed.
const REST: Duration = Duration::from_secs(7);

/// Clusters of seeds from this one on also have a promotable clone with notifications, a ticket, and Pacemaker daemons that
/// hang.
pub const STATEFUL_SEEDS: u64 = 1_000_000_000;
/// Clusters of seeds from this one on have remote nodes and a guest node instead.
pub const REMOTE_SEEDS: u64 = 2_000_000_000;
/// Clusters of seeds from this one on have three to five nodes, and diskless SBD instead of a fence device.
pub const WATCHDOG_SEEDS: u64 = 3_000_000_000;

/// Statistics of a successful run.
#[derive(Clone, Copy, Debug, Default)]
pub struct ClusterReport {
    pub nodes: u32,
    pub shots: u32,
    /// The number of times that a fence device falsely reported a node as off.
    pub lies: u32,
    /// Actions that a Pacemaker guard has refused: none, unless something is broken on purpose.
    pub refused: u32,
    /// Changes that were acknowledged to clients.
    pub acknowledged: usize,
    /// Virtual time from the last fault until everything ran, in ms.
    pub settled_ms: u64,
}

/// A scheduled event. A `life` identifies the run of Pacemaker that it applies to.
enum Future {
    Turn {
        host: NodeId,
        life: u64,
    },
    OperationEnd {
        host: NodeId,
        life: u64,
        call: i32,
        end: AgentEnd,
    },
    OperationKilled {
        host: NodeId,
        life: u64,
        call: i32,
    },
    Decision {
        host: NodeId,
        life: u64,
        id: u32,
        cib: Box<Document>,
        now_s: i64,
    },
    Saved {
        host: NodeId,
        life: u64,
    },
    FenceAgentEnd {
        host: NodeId,
        life: u64,
        run: u64,
        ended: fencer::Ended,
        off: Option<NodeId>,
    },
    Cut(Cut),
    /// A fence device falsely reports a node as off.
    Lie(NodeId),
    MustHaveStopped {
        host: NodeId,
        life: u64,
    },
    MustBeFenced {
        host: NodeId,
        life: u64,
    },
    MissedHeartbeats {
        host: NodeId,
        life: u64,
    },
    Resume(NodeId),
    PowerOn(NodeId),
    CorosyncStart(NodeId),
    PacemakerStart(NodeId),
    Change(NodeId),
    Leave(NodeId),
    Remote(remotes::Event),
    Sbd,
}

/// A group message, addressed to one node or to all.
struct Posted {
    from: NodeId,
    to: Option<String>,
    content: Option<Document>,
    text: String,
}

/// One cluster.
struct Cluster {
    ring: World,
    random: Random,
    /// A separate generator for faults that were added later, so that old seeds keep their meaning.
    more_random: Random,
    nodes: u32,
    has_fencing: bool,
    /// Corosync's node list has names, and not only addresses.
    has_names: bool,
    /// Resources that may be active on only one node.
    resources: BTreeSet<String>,
    /// Promotable clones with notifications.
    promotables: BTreeSet<String>,
    /// How many of their instances may be promoted.
    promoted_max: usize,
    agents: Agents,
    /// The faults that last until they are repaired.
    faults: displays::Faults,
    /// The checks for overlapping faults, if the cluster has slow operations.
    judge: Option<Judge>,
    /// In a search: which nodes may be fenced.
    ledger: Option<search::Ledger>,
    /// The answer to the last query of an attribute.
    queried: Option<String>,
    /// The ticket that a resource depends on.
    tickets: BTreeMap<String, String>,
    broken: Option<Broken>,
    /// In a scenario, only the faults and restarts that it names occur.
    script: Option<Script>,
    hosts: BTreeMap<NodeId, Host>,
    remotes: Remotes,
    watchdogs: watchdogs::Watchdogs,
    futures: BTreeMap<(Instant, u64), Future>,
    count: u64,
    incarnations: u64,
    /// The recordings of Pacemaker daemons that have exited, if recording is enabled.
    tapes: Option<Vec<Tape>>,
    /// The nodes' event logs, if incidents are checked.
    event_logs: Option<incident_tables::EventLogs>,
    messages: Vec<Posted>,
    changes: u32,
    checks: Checks,
    /// When all daemons share one processor: the time to read one peer message, and until when the processor is busy.
    reading: Duration,
    busy_until: Instant,
    /// Agents and devices work reliably, and no further faults occur.
    is_calm: bool,
    story: VecDeque<String>,
    /// The first violation.
    problem: Option<String>,
}

/// Runs the cluster for a seed.
///
/// # Errors
/// The violation, and the events that preceded it.
pub fn run_cluster(seed: u64, broken: Option<Broken>) -> Result<ClusterReport, String> {
    let mut cluster = cluster_of(seed, broken)?;
    let outcome = cluster.play();
    outcome.map_err(|problem| {
        let (nodes, has_fencing) = (cluster.nodes, cluster.has_fencing);
        let story: Vec<String> = cluster.story.into();
        format!("seed {seed}, {nodes} nodes, fencing {has_fencing}: {problem}\n{}", story.join("\n"))
    })
}

fn cluster_of(seed: u64, broken: Option<Broken>) -> Result<Cluster, String> {
    let mut random = Random::new(seed);
    if seed >= WATCHDOG_SEEDS || broken == Some(Broken::TrustsWatchdogsEarly) {
        let mut layout = Layout::usual(3 + u32::try_from(random.below(3)).unwrap_or(0), false);
        layout.watchdog_wait_ms = Some(if broken.is_some() { 1_000 } else { 2 * watchdogs::TIMEOUT_MS });
        let mut cluster =
            Cluster { broken, more_random: Random::new(!seed), ..Cluster::new(random, &layout, 0)? };
        cluster.start_watchdogs();
        return Ok(cluster);
    }
    let nodes = match broken {
        Some(Broken::ConfirmsEarly) => 2,
        Some(Broken::ForgetsChanges) => 3,
        _ => 2 + u32::try_from(random.below(3)).unwrap_or(0),
    };
    // Without fencing, a remote node that is lost cannot be recovered safely.
    let has_fencing = broken.is_some() || random.chance(750) || seed >= REMOTE_SEEDS;
    let loss = if random.chance(300) { random.below(30) } else { 0 };
    let mut layout = Layout::usual(nodes, has_fencing);
    layout.failure_timeout_s = matches!(seed % 8, 1 | 3).then_some(20);
    if seed >= REMOTE_SEEDS {
        layout.add_remotes();
    } else if seed >= STATEFUL_SEEDS {
        layout.add_stateful();
    }
    let mut cluster = Cluster::new(random, &layout, loss)?;
    cluster.more_random = Random::new(!seed);
    cluster.broken = broken;
    Ok(cluster)
}

impl Cluster {
    fn new(mut random: Random, layout: &Layout, loss: u64) -> Result<Cluster, String> {
        let nodes = layout.nodes;
        let listed = nodes + layout.spare_nodes;
        let options = Options {
            quorum: if listed == 2 { QuorumKind::TwoNode } else { QuorumKind::Majority },
            is_automatic: layout.has_automatic_timeout,
            ..Options::for_pacemaker(listed, loss)
        };
        let mut ring = World::new(options, Random::new(random.next()))?;
        ring.dark.extend(node_ids(listed).filter(|id| id.0 > nodes));
        let agents = Agents::of(layout);
        let disk = initial(layout)?;
        let mut cluster = Cluster {
            ring,
            random,
            more_random: Random::new(0),
            nodes,
            has_fencing: layout.devices > 0,
            has_names: true,
            resources: (layout.resources.iter().map(|resource| resource.name.clone()))
                .chain(layout.promotables.iter().map(|clone| promotable::promoted(&clone.name)))
                .collect(),
            promotables: layout.promotables.iter().map(|clone| clone.name.clone()).collect(),
            promoted_max: layout.promoted_max.max(1),
            judge: agents.has_slow_operations().then(Judge::default),
            agents,
            faults: displays::Faults::default(),
            ledger: None,
            queried: None,
            tickets: layout
                .resources
                .iter()
                .filter_map(|r| Some((r.name.clone(), r.ticket.clone()?)))
                .collect(),
            broken: None,
            script: None,
            hosts: node_ids(nodes).map(|id| (id, Host::new(id, disk.clone()))).collect(),
            remotes: Remotes::new(&layout.remotes, &layout.guests),
            watchdogs: None,
            futures: BTreeMap::new(),
            count: 0,
            incarnations: 0,
            tapes: None,
            event_logs: None,
            messages: Vec::new(),
            changes: 0,
            checks: Checks::default(),
            reading: Duration::ZERO,
            busy_until: Instant(0),
            is_calm: true,
            story: VecDeque::new(),
            problem: None,
        };
        for id in node_ids(nodes) {
            let after = cluster.random.micros(0, 900_000);
            cluster.plan(after, Future::PacemakerStart(id));
        }
        cluster.start_remotes();
        Ok(cluster)
    }

    fn play(&mut self) -> Result<ClusterReport, String> {
        self.until_well(FORMING)?;
        self.check_notified()?;
        self.is_calm = false;
        for _ in 0..=self.random.below(4) {
            let has_remotes = !self.remotes.nodes.is_empty();
            if !has_remotes || self.random.chance(500) {
                self.fault();
            }
            if has_remotes && self.random.chance(750) {
                self.remote_fault();
            }
            // The scheduler, like upstream's, orders the steps of a migration by the clocks of two nodes.
            if !has_remotes {
                self.set_clocks();
            }
            self.stateful_fault();
            let pause = self.random.micros(10_000, 15_000_000);
            self.run(self.ring.now.after(pause))?;
        }
        self.mend();
        let start = self.ring.now;
        self.until_well(CALM)?;
        let settled = self.ring.now.since(start);
        if self.has_fencing && !self.promotables.is_empty() && self.more_random.chance(300) {
            self.run(self.ring.now.after(REST))?;
            self.until_well(CALM)?;
            self.evacuate_hung_member()?;
        }
        self.run(self.ring.now.after(REST))?;
        self.until_well(REST)?;
        self.check_rest()?;
        Ok(self.report(settled))
    }

    fn report(&self, settled: Duration) -> ClusterReport {
        ClusterReport {
            nodes: self.nodes,
            shots: self.checks.shots,
            lies: self.checks.lies,
            refused: self.checks.refused,
            acknowledged: self.checks.acknowledged.len(),
            settled_ms: u64::try_from(settled.as_millis()).unwrap_or(u64::MAX),
        }
    }

    /// Runs until all resources are active.
    fn until_well(&mut self, limit: Duration) -> Result<(), String> {
        const LOOK: Duration = Duration::from_millis(200);
        let end = self.ring.now.after(limit);
        loop {
            self.run(self.ring.now.after(LOOK))?;
            // The others may not have noticed a stall yet, and will still fence the node.
            let stall = (!self.ring.paused.is_empty()).then(|| "a node is stalled".to_string());
            match self.what_is_missing().or(stall) {
                None => return Ok(()),
                Some(missing) if self.ring.now >= end => {
                    return Err(format!("not at rest after {limit:?}: {missing}"));
                }
                Some(_) => {}
            }
        }
    }

    fn plan(&mut self, after: Duration, future: Future) {
        self.count += 1;
        self.futures.insert((self.ring.now.after(after), self.count), future);
    }

    fn now_ms(&self) -> u64 {
        self.ring.now.0 / 1_000_000
    }

    fn tell(&mut self, text: String) {
        if self.story.len() >= EVENT_LOG_LINES {
            self.story.pop_front();
        }
        self.story.push_back(format!("{:>7} {text}", self.now_ms()));
    }

    fn fail(&mut self, problem: String) {
        self.problem.get_or_insert(problem);
    }

    /// Schedules an event, except in a scenario, which must name its events explicitly.
    fn plan_by_chance(&mut self, after: Duration, future: Future) {
        if self.script.is_none() {
            self.plan(after, future);
        }
    }

    /// Advances virtual time to `end`.
    fn run(&mut self, end: Instant) -> Result<(), String> {
        loop {
            let planned = self.futures.keys().next().map(|(at, _)| *at);
            let wanted = self.hosts.values().filter(|host| !host.is_woken).filter_map(|host| host.next_ms);
            let wanted = wanted.min().map(|ms| Instant(ms * 1_000_000));
            let next = [planned, wanted].into_iter().flatten().min().unwrap_or(end).min(end);
            let has_news = |ring: &World| ring.nodes.values().any(|node| !node.told.is_empty());
            if self.ring.run(next.max(self.ring.now), has_news)? {
                self.take_news();
            } else if next == end && planned != Some(end) {
                return Ok(());
            } else if planned == Some(next) {
                if let Some((_, future)) = self.futures.pop_first() {
                    self.happen(future);
                }
            } else {
                self.wake_late();
            }

            self.forget_replaced_transitions();
            if let Some(problem) = self.problem.take() {
                return Err(problem);
            }
        }
    }

    fn take_news(&mut self) {
        let told: Vec<_> = self
            .ring
            .nodes
            .iter_mut()
            .flat_map(|(id, node)| std::mem::take(&mut node.told).into_iter().map(|told| (*id, told)))
            .collect();
        for (id, (client, bytes)) in told {
            let Some(host) = self.hosts.get_mut(&id).filter(|host| host.life == client.conn / 10) else {
                continue;
            };
            let stream = if client.service == corosync_core::Service::Quorum {
                host::STREAMS - 1
            } else {
                (client.conn % 10) as usize
            };
            if let Some(event) = wire::read(client, &bytes) {
                host.inbox[stream].push_back(event);
                self.wake(id);
            }
        }
    }

    fn wake(&mut self, id: NodeId) {
        let after = self.random.micros(10, 400) + self.busy_until.since(self.ring.now);
        let Some(host) = self.hosts.get_mut(&id).filter(|host| !host.is_woken) else { return };
        host.is_woken = true;
        let life = host.life;
        self.plan(after, Future::Turn { host: id, life });
    }

    /// Wakes the Pacemaker daemons whose deadlines have passed.
    fn wake_late(&mut self) {
        let now_ms = self.now_ms();
        let is_due = |host: &&Host| !host.is_woken && host.next_ms.is_some_and(|at| at <= now_ms);
        let due: Vec<NodeId> = self.hosts.values().filter(is_due).map(|host| host.id).collect();
        due.into_iter().for_each(|id| self.wake(id));
    }

    /// The host of a cluster node or a remote node.
    fn host(&self, id: NodeId) -> Option<&Host> {
        self.hosts.get(&id).or_else(|| self.remotes.nodes.get(&id).map(|remote| &remote.host))
    }

    fn host_mut(&mut self, id: NodeId) -> Option<&mut Host> {
        self.hosts.get_mut(&id).or_else(|| self.remotes.nodes.get_mut(&id).map(|remote| &mut remote.host))
    }

    fn all_hosts(&self) -> impl Iterator<Item = &Host> {
        self.hosts.values().chain(self.remotes.hosts())
    }

    /// True if Pacemaker or `pacemaker-remoted` runs on a host.
    fn has_daemon(&self, id: NodeId) -> bool {
        self.hosts.get(&id).is_some_and(|host| host.pacemaker.is_some())
            || self.remotes.nodes.get(&id).is_some_and(|remote| remote.daemon.is_some())
    }

    /// True if this run of the daemon is still alive.
    fn incarnations(&self, id: NodeId, life: u64) -> bool {
        self.has_daemon(id) && self.host(id).is_some_and(|host| host.life == life)
    }

    fn happen(&mut self, future: Future) {
        // A stalled host handles the event when it resumes.
        let host = match &future {
            Future::Turn { host, .. }
            | Future::OperationEnd { host, .. }
            | Future::OperationKilled { host, .. }
            | Future::Decision { host, .. }
            | Future::Saved { host, .. }
            | Future::MustHaveStopped { host, .. }
            | Future::FenceAgentEnd { host, .. } => Some(*host),
            Future::CorosyncStart(host)
            | Future::PacemakerStart(host)
            | Future::Change(host)
            | Future::Leave(host) => Some(*host),
            Future::Cut(_)
            | Future::Lie(_)
            | Future::PowerOn(_)
            | Future::Resume(_)
            | Future::Remote(_)
            | Future::Sbd
            | Future::MissedHeartbeats { .. }
            | Future::MustBeFenced { .. } => None,
        };
        if host.is_some_and(|host| self.ring.paused.contains_key(&host) || self.is_hung(host)) {
            let after = match future {
                Future::MustHaveStopped { .. } => drive::TIME_TO_STOP,
                _ => self.random.micros(1_000, 20_000),
            };
            return self.plan(after, future);
        }
        match future {
            Future::Turn { host, life } if self.incarnations(host, life) => self.turn(host),
            Future::OperationEnd { host, life, call, .. } if self.awaits_daemon(host, life, call) => {
                self.plan(Duration::from_millis(100), future);
            }
            Future::OperationEnd { host, life, call, end } if self.incarnations(host, life) => {
                self.operation_ended(host, call, end);
            }
            Future::OperationKilled { host, life, call } if self.incarnations(host, life) => {
                self.operation_killed(host, call);
            }
            Future::OperationEnd { host, life, call, end } => self.orphan_ended(host, life, call, end),
            Future::Decision { host, life, id, cib, now_s } if self.incarnations(host, life) => {
                self.decide(host, id, &cib, now_s);
            }
            Future::Saved { host, life } if self.incarnations(host, life) => self.saved(host),
            Future::FenceAgentEnd { host, life, run, ended, off } if self.incarnations(host, life) => {
                self.fence_agent_ended(host, run, ended, off);
            }
            Future::MustHaveStopped { host, life } if self.incarnations(host, life) => {
                self.check_stopped(host)
            }
            Future::MustBeFenced { host, life } if self.incarnations(host, life) => {
                self.check_hung_is_fenced(host)
            }
            Future::MissedHeartbeats { host, life } if self.incarnations(host, life) => {
                self.kill_hung_daemon(host)
            }
            Future::Resume(id) => self.resume(id),
            Future::Remote(event) => self.remote_event(event),
            Future::Sbd => self.run_sbd(),
            Future::Lie(target) => self.lie(target),
            Future::Cut(cut) => self.cut_power(cut),
            Future::PowerOn(id) => self.power_on(id),
            Future::CorosyncStart(id) => self.start_corosync(id),
            Future::PacemakerStart(id) => self.start_pacemaker(id),
            Future::Change(id) => self.change(id),
            Future::Leave(id) => {
                self.with(id, Input::ShutdownRequest);
                self.wake(id);
            }
            _ => {}
        }
    }
}
