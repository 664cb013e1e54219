//! Faults of hosts, Corosync, Pacemaker and the network.

use std::time::Duration;

use base::NodeId;

use super::configuration::name;
use super::devices::Cut;
use super::drive::COROSYNC_WAIT;
use super::{Broken, Cluster, Future};
use crate::{node_ids, world};

/// The others wait for a Pacemaker that restarts within this time, which includes a margin.
const RETURN: Duration = Duration::from_secs(18);

impl Cluster {
    pub(super) fn fault(&mut self) {
        let id = self.random.node(self.nodes);
        // CIB changes before, during and after the fault.
        for _ in 0..self.random.below(5) {
            let at = self.random.node(self.nodes);
            let after = self.random.micros(0, 12_000_000);
            self.plan(after, Future::Change(at));
        }
        let kind = match self.broken {
            // Choose the fault that exposes the deliberate bug.
            Some(Broken::ConfirmsEarly) => 0,
            Some(Broken::ForgetsChanges) => 9,
            _ => self.random.below(12),
        };
        match kind {
            0 | 1 => self.split(id),
            2 => {
                let others: Vec<NodeId> = node_ids(self.nodes).filter(|other| *other != id).collect();
                if let Some(other) = self.random.pick(&others).copied() {
                    self.tell(format!("FAULT {} does not hear {}", name(other), name(id)));
                    self.ring.cut.insert((id, other));
                    self.blame_all();
                }
            }
            3 => self.join_cables(),
            4 => self.freeze(id),
            5 => self.crash_pacemaker(id),
            6 => self.crash_corosync(id),
            7 => {
                self.tell(format!("FAULT power of {}", name(id)));
                self.lose_power(id);
                let after = self.random.micros(3_000_000, 30_000_000);
                self.plan(after, Future::PowerOn(id));
            }
            10 => self.begin_shutdown(id),
            // All nodes shut down at nearly the same time.
            11 => {
                // If they have only just started, `startup-fencing` applies to the remote nodes that are not connected yet.
                if self.missing_remote().is_some() {
                    self.blame_remotes();
                }
                node_ids(self.nodes).for_each(|id| self.begin_shutdown(id));
            }
            9 => {
                self.tell("FAULT power of all".into());
                for id in node_ids(self.nodes) {
                    self.lose_power(id);
                    let after = self.random.micros(1_000_000, 3_000_000);
                    self.plan(after, Future::PowerOn(id));
                }
            }
            _ => {
                self.tell(format!("FAULT disk of {} is full", name(id)));
                let until_ms = self.now_ms() + 1_000 + self.random.below(20_000);
                if let Some(host) = self.hosts.get_mut(&id) {
                    host.full_until_ms = until_ms;
                }
            }
        }
    }

    /// May step a node's wall clock, by minutes or by up to a year.
    pub(super) fn set_clocks(&mut self) {
        const LONGEST_S: [u64; 4] = [600, 7_200, 100_000, 31_536_000];
        if !self.more_random.chance(400) {
            return;
        }
        let id = self.more_random.node(self.nodes);
        let longest_s = *self.more_random.pick(&LONGEST_S).unwrap_or(&0);
        let by_s = i64::try_from(60 + self.more_random.below(longest_s)).unwrap_or(0);
        let by_s = if self.more_random.chance(500) { by_s } else { -by_s };
        self.tell(format!("FAULT the clock of {} is set by {by_s} s", name(id)));
        if let Some(host) = self.hosts.get_mut(&id) {
            host.clock_s += by_s;
        }
    }

    /// In a cluster with a promotable clone and a ticket: the ticket may change, and a Pacemaker daemon may hang for a
    /// while.
    pub(super) fn stateful_fault(&mut self) {
        let id = self.more_random.node(self.nodes);
        let Some(ticket) = self.tickets.values().next().cloned() else { return };
        if self.is_hung(id) || self.ring.paused.contains_key(&id) {
            return;
        }
        match self.more_random.below(5) {
            0 => {
                self.hang(id);
                let after = self.more_random.micros(100_000, 20_000_000);
                self.plan(after, Future::Resume(id));
            }
            choice => self.change_ticket(id, &ticket, choice > 1),
        }
    }

    /// Stops the cluster on a node, and restarts it some time after it has left.
    pub(super) fn begin_shutdown(&mut self, id: NodeId) {
        self.tell(format!("{} is told to leave", name(id)));
        let after = self.random.micros(0, 100_000);
        self.plan(after, Future::Leave(id));
    }

    /// Partitions one node from the others.
    pub(super) fn split(&mut self, id: NodeId) {
        self.tell(format!("FAULT {} is cut off", name(id)));
        self.ring.cut.clear();
        self.ring.cut_off(id);
        self.blame_all();
    }

    pub(super) fn join_cables(&mut self) {
        if !self.ring.cut.is_empty() {
            self.tell("all cables are whole".into());
            self.note_isolated_nodes();
            self.ring.cut.clear();
            self.blame_all();
        }
    }

    /// Tells the checks which nodes are partitioned from the DC of the others.
    pub(super) fn note_isolated_nodes(&mut self) {
        for id in node_ids(self.nodes).filter(|id| self.is_cut_off(*id)).collect::<Vec<_>>() {
            self.judge(|judge| judge.node_lost(id));
        }
    }

    fn freeze(&mut self, id: NodeId) {
        if !self.ring.nodes.contains_key(&id) {
            return;
        }
        let time = self.random.micros(50_000, 12_000_000);
        self.tell(format!("{} will stand still for {} ms", name(id), time.as_millis()));
        self.stand_still(id);
        self.wake_up_after(id, time);
    }

    pub(super) fn stand_still(&mut self, id: NodeId) {
        self.tell(format!("FAULT {} stands still", name(id)));
        self.blame(id);
        self.lose_sight();
        self.ring.paused.entry(id).or_default();
    }

    pub(super) fn wake_up_after(&mut self, id: NodeId, time: Duration) {
        self.ring.plan(time, world::Future::Resume(id));
    }

    /// Kills Pacemaker; its resources keep running. False if it was not running.
    pub(super) fn kill_pacemaker(&mut self, id: NodeId) -> bool {
        if !self.has_daemon(id) {
            return false;
        }
        self.end_daemon(id);
        self.judge(|judge| judge.daemon_crashed(id));
        // While the ring waits for a dead member, the DC cannot learn of the crash, so it acts as if the daemon hung.
        let nodes = &self.ring.nodes;
        let is_dead = |member| !nodes.contains_key(member);
        if nodes.get(&id).is_some_and(|node| node.core.engine.members().iter().any(is_dead)) {
            self.judge(|judge| judge.daemon_hung(id));
        }
        self.tell(format!("FAULT the manager of {} crashes", name(id)));
        // A daemon that is restarted promptly is no reason to fence its node, but its connections end with it.
        if self.judge.is_some() && self.script.is_none() {
            self.blame_remotes();
        } else {
            self.blame(id);
        }
        self.disconnect(id);
        true
    }

    fn crash_pacemaker(&mut self, id: NodeId) {
        if !self.kill_pacemaker(id) {
            return;
        }
        let longest = if self.random.chance(700) { 2_000_000 } else { 30_000_000 };
        let after = self.random.micros(50_000, longest);
        if after > RETURN {
            self.lose_sight();
        }
        self.plan(after, Future::PacemakerStart(id));
    }

    /// Kills Corosync; the host stays up. False if it was not running.
    pub(super) fn kill_corosync(&mut self, id: NodeId) -> bool {
        if self.ring.nodes.remove(&id).is_none() {
            return false;
        }
        self.ring.paused.remove(&id);
        self.resume(id);
        // With fencing, no transition waits for the node.
        if self.has_fencing {
            self.judge(|judge| judge.node_lost(id));
        } else {
            self.judge(|judge| judge.daemon_crashed(id));
        }
        self.tell(format!("FAULT the engine of {} crashes", name(id)));
        self.blame(id);
        self.part(id, false);
        true
    }

    /// The supervisor restarts Corosync either promptly or too late.
    fn crash_corosync(&mut self, id: NodeId) {
        if !self.kill_corosync(id) {
            return;
        }
        let longest = if self.random.chance(700) { 1_000_000 } else { 10_000_000 };
        let after = self.random.micros(50_000, longest);
        if after >= COROSYNC_WAIT {
            self.lose_sight();
        }
        self.plan(after, Future::CorosyncStart(id));
    }

    pub(super) fn start_corosync(&mut self, id: NodeId) {
        if !self.hosts.get(&id).is_some_and(|host| host.is_on) || self.ring.nodes.contains_key(&id) {
            return;
        }
        if let Err(problem) = self.ring.start(id) {
            self.fail(problem);
        }
        self.tell(format!("{}: its engine starts", name(id)));
        // A Pacemaker that has not begun to stop all resources restarts.
        let Some(host) = self.hosts.get(&id) else { return };
        if host.pacemaker.as_ref().is_some_and(|pacemaker| !pacemaker.has_corosync() && !pacemaker.gives_up())
        {
            self.end_daemon(id);
        }
        self.plan(Duration::from_millis(20), Future::PacemakerStart(id));
    }

    pub(super) fn lose_power(&mut self, id: NodeId) {
        self.blame(id);
        self.judge(|judge| judge.node_lost(id));
        if self.remotes.nodes.contains_key(&id) {
            return self.remote_loses_power(id);
        }
        for resource in self.host(id).map(|host| host.active.clone()).unwrap_or_default() {
            self.container_changed(&resource, false);
        }
        self.checks.left_behind.remove(&id);
        self.disarm(id);
        self.ring.nodes.remove(&id);
        self.ring.paused.remove(&id);
        self.ring.dark.insert(id);
        // A device has already reported the node as off, and it has not rejoined since, so the others have been notified
        // already.
        let is_given_up = self.has_fencing && self.checks.unseen.contains(&id);
        if let Some(host) = self.hosts.get_mut(&id) {
            if !is_given_up {
                self.checks.has_died(id, &host.active);
            }
            host.lose_power(self.ring.now);
        }
    }

    pub(super) fn cut_power(&mut self, cut: Cut) {
        let target = cut.target;
        self.tell(format!("{} is switched off", name(target)));
        self.note_fault(target);
        self.lose_power(target);
        self.judge_power_cut(target);
        self.checks.shots += 1;
        if self.remotes.nodes.contains_key(&target) {
            let after = self.random.micros(3_000_000, 12_000_000);
            return self.plan(after, Future::Remote(super::remotes::Event::Start(target)));
        }
        if let Some(script) = &mut self.script {
            script.fenced.push(target);
        }
        let after = self.random.micros(3_000_000, 12_000_000);
        self.plan_by_chance(after, Future::PowerOn(target));
    }

    pub(super) fn power_on(&mut self, id: NodeId) {
        let Some(host) = self.hosts.get_mut(&id).filter(|host| !host.is_on) else { return };
        host.is_on = true;
        self.start_corosync(id);
    }

    /// Ends all faults.
    pub(super) fn mend(&mut self) {
        self.tell("no more faults".into());
        self.is_calm = true;
        self.join_cables();
        self.start_remotes();
        self.futures.retain(|_, future| !matches!(future, Future::Cut(Cut { is_late: true, .. })));
        for id in node_ids(self.nodes) {
            if let Some(host) = self.hosts.get_mut(&id) {
                host.full_until_ms = 0;
            }
            self.plan(Duration::from_millis(1), Future::PowerOn(id));
            self.plan(Duration::from_secs(1), Future::PacemakerStart(id));
            // Abandoned actions are retried when something changes.
            for s in [5, 30, 60, 90] {
                self.plan(Duration::from_secs(s), Future::Change(id));
            }
        }
    }
}
