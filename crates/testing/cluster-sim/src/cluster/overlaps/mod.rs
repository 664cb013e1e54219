//! Faults that overlap with slow actions.
//!
//! Each cluster has a promotable database that depends on a ping attribute, a virtual machine that migrates, and a resource
//! with `on-fail=block`; some have a cloned group with notifications. In each round an administrator makes the cluster busy,
//! one or two faults strike while a slow agent runs, and the cluster must then recover. `agents` has the agents, `faults` the
//! faults, and `invariants` the checks.

mod agents;
mod faults;
mod invariants;

use std::time::Duration;

pub(super) use agents::{Agents, meta};
use base::NodeId;
pub use faults::Fault;
pub(super) use invariants::Judge;

use super::configuration::{Behaviour, Layout, PING_ATTRIBUTE, Resource, name};
use super::{Broken, Cluster, ClusterReport, REST};
use crate::random::Random;

const DATABASE: &str = "store";
const GUEST: &str = "machine";
const BLOCKING: &str = "ledger";
/// How long the cluster gets for a change that precedes a fault. It includes one monitor interval.
const ROUND_CHANGES: Duration = Duration::from_secs(12);
/// How long recovery may take, in addition to two runs of every slow operation.
const RECOVERY: Duration = Duration::from_secs(200);
const LOOK: Duration = Duration::from_millis(200);

/// Runs the cluster for a seed, with these kinds of faults.
///
/// # Errors
/// The violation, and the events that preceded it.
pub fn run_overlaps(seed: u64, faults: &[Fault], broken: Option<Broken>) -> Result<ClusterReport, String> {
    let mut random = Random::new(seed);
    let has_remotes = faults.contains(&Fault::Remote) && random.chance(250);
    let faults: Vec<Fault> = faults.iter().copied().filter(|fault| *fault != Fault::Remote).collect();
    let rounds: Vec<Vec<Fault>> = (0..=random.below(2)).map(|_| draw_round(&mut random, &faults)).collect();
    let grows = rounds.iter().flatten().any(|fault| *fault == Fault::Addition);
    let layout = draw_layout(&mut random, has_remotes, grows);
    // The fencing delay of a pair gives the device only a few seconds.
    let fencing_takes = (layout.nodes > 2).then(|| random.micros(1_000_000, 15_000_000));
    let mut cluster = Cluster::new(random, &layout, 0)?;
    cluster.agents.fencing_takes = fencing_takes;
    cluster.judge = Some(Judge::default());
    cluster.broken = broken;
    match cluster.play_rounds(&rounds) {
        Ok(settled) => Ok(cluster.report(settled)),
        Err(problem) => {
            let remotes = if has_remotes { " and remote nodes" } else { "" };
            let (nodes, has_fencing) = (layout.nodes, cluster.has_fencing);
            let head = format!("seed {seed}, {nodes} nodes{remotes}, fencing {has_fencing}, {rounds:?}");
            Err(format!("{head}: {problem}\n{}", cluster.told()))
        }
    }
}

fn draw_round(random: &mut Random, faults: &[Fault]) -> Vec<Fault> {
    let mut round: Vec<Fault> = (0..=random.below(2)).filter_map(|_| random.pick(faults).copied()).collect();
    // A node that is stopped in maintenance mode leaves its resources running, as upstream's does.
    if round.contains(&Fault::Maintenance) {
        round.retain(|fault| *fault != Fault::Stop);
    }
    round
}

fn draw_layout(random: &mut Random, has_remotes: bool, grows: bool) -> Layout {
    let nodes = [2, 3, 3, 3, 4].get(usize::try_from(random.below(5)).unwrap_or(0)).copied().unwrap_or(3);
    // Without fencing, a remote node that is lost cannot be recovered safely.
    let mut layout = Layout::usual(nodes, random.chance(750) || has_remotes);
    layout.spare_nodes = u32::from(grows);
    layout.options.retain(|(name, _)| name != "stonith-timeout");
    layout.stickiness = random.chance(500).then_some(10);
    layout.promoted_max = if nodes == 4 && random.chance(500) { 2 } else { 1 };
    let has_group = random.chance(400);
    let mut resource = |name: &str, behaviour, tasks: &[&'static str]| {
        let mut resource = Resource { behaviour, ..Resource::new(name, "Sim") };
        for task in tasks {
            if random.chance(if *task == "notify" { 150 } else { 450 }) {
                let longest_s = if *task == "notify" { 3 } else { 18 };
                resource.slow.insert(task, Duration::from_secs(1 + random.below(longest_s)));
            }
        }
        resource
    };
    layout.resources = vec![
        Resource { prefers: vec![NodeId(2)], ..resource("web", Behaviour::Plain, &["start", "stop"]) },
        resource(GUEST, Behaviour::Migrating, &["migrate_to", "migrate_from"]),
        resource(BLOCKING, Behaviour::Blocking, &[]),
    ];
    let database = resource(DATABASE, Behaviour::Database, &["start", "stop", "promote", "demote", "notify"]);
    layout.promotables.push(Resource { needs: Some(PING_ATTRIBUTE.into()), ..database });
    layout.clones.push(resource("ping", Behaviour::Ping, &[]));
    if has_group {
        let members = [("volume", &["stop"]), ("export", &["start"])];
        layout.cloned_group = members.map(|(name, tasks)| resource(name, Behaviour::Plain, tasks)).into();
    }
    if has_remotes {
        layout.add_remotes();
    } else if random.chance(600) {
        let needs = Some(PING_ATTRIBUTE.into());
        layout.resources.push(Resource { needs, prefers: vec![NodeId(1)], ..Resource::address("vip") });
    }
    layout
}

impl Cluster {
    /// Returns the longest recovery.
    fn play_rounds(&mut self, rounds: &[Vec<Fault>]) -> Result<Duration, String> {
        self.recover()?;
        let mut longest = Duration::ZERO;
        for round in rounds {
            self.play_round(round)?;
            let start = self.ring.now;
            self.recover()?;
            longest = longest.max(self.ring.now.since(start));
        }
        self.check_rest().map(|()| longest)
    }

    fn play_round(&mut self, faults: &[Fault]) -> Result<(), String> {
        // An idle node is cut off first, so that it returns in the middle of the transition.
        if faults.contains(&Fault::Heal)
            && self.random.chance(400)
            && let Some(id) = self.victim()
        {
            self.cut(&[id]);
            let pause = self.random.micros(0, 8_000_000);
            self.run(self.ring.now.after(pause))?;
        }
        self.make_busy()?;
        for fault in faults {
            let end = self.ring.now.after(ROUND_CHANGES);
            while self.ring.now < end && !self.has_slow_action() {
                self.run(self.ring.now.after(LOOK))?;
            }
            let longest_us = if self.random.chance(600) { 2_000_000 } else { 15_000_000 };
            let pause = self.random.micros(0, longest_us);
            self.run(self.ring.now.after(pause))?;
            self.inject(*fault)?;
        }
        let pause = self.random.micros(2_000_000, 25_000_000);
        self.run(self.ring.now.after(pause))
    }

    fn has_slow_action(&self) -> bool {
        self.hosts.values().any(|host| self.slow_resource(host.id).is_some() || !host.fence_agents.is_empty())
    }

    /// Ends the faults, and runs until the cluster has been stable for a while. The administrator only undoes their own
    /// changes, and cleans up a blocked resource once the cluster is idle.
    fn recover(&mut self) -> Result<(), String> {
        self.tell("no more faults".into());
        self.join_cables();
        self.agents.unconnected.clear();
        self.agents.fails_next = None;
        let end = self.ring.now.after(RECOVERY + 2 * self.agents.total_duration());
        let (mut stable_since, mut idle_since) = (self.ring.now, self.ring.now);
        let mut is_cleaned_up = false;
        while self.ring.now.since(stable_since) < REST {
            self.run(self.ring.now.after(LOOK))?;
            if self.undo_changes() || self.what_goes_on().is_some() {
                idle_since = self.ring.now;
            }
            self.unblock_shutdown();
            let is_blocked = !self.all_hosts().any(|host| host.active.contains(BLOCKING));
            if is_blocked && !is_cleaned_up && self.ring.now.since(idle_since) >= ROUND_CHANGES {
                self.refresh_everywhere(BLOCKING);
                is_cleaned_up = true;
            }
            let activity = (idle_since == self.ring.now).then(|| self.what_goes_on().unwrap_or_default());
            if let Some(missing) = self.what_is_not_recovered().or(activity) {
                if self.ring.now >= end {
                    return Err(format!("recovery does not complete: {missing}"));
                }
                stable_since = self.ring.now;
            }
        }
        self.checks.forgive();
        self.judge_rest()
    }

    /// A blocked resource keeps its node from shutting down, as upstream, until the administrator cleans it up.
    fn unblock_shutdown(&mut self) {
        let Some(id) = self.judge.as_ref().and_then(|judge| judge.blocked_on(BLOCKING)) else { return };
        let Some(daemon) = self.hosts.get(&id).and_then(|host| host.pacemaker.as_ref()) else { return };
        if daemon.controller().is_shutting_down() && daemon.controller().is_idle() {
            self.tell(format!("{BLOCKING} is refreshed on {}", name(id)));
            self.judge(|judge| judge.refreshed(id, BLOCKING));
            self.refresh(id, BLOCKING);
        }
    }

    fn what_is_not_recovered(&self) -> Option<String> {
        let clones = self.promotables.iter().chain(&self.agents.group);
        let mut instances = clones.flat_map(|clone| self.hosts.values().map(move |host| (clone, host)));
        let stopped = instances.find(|(clone, host)| !host.active.contains(*clone));
        self.what_is_missing()
            .or_else(|| stopped.map(|(clone, host)| format!("{clone} is stopped on {}", name(host.id))))
    }
}
