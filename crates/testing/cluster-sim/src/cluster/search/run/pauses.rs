//! Lets time pass between events, and judges the recovery.

use std::time::Duration;

use base::NodeId;

use super::Run;
use crate::cluster::CALM;
use crate::cluster::configuration::name;
use crate::cluster::search::step::{Device, Pause};
use crate::node_ids;

/// The interval between checks, and the length of [`Pause::Soon`].
const LOOK: Duration = Duration::from_millis(250);
const LATER: Duration = Duration::from_secs(5);
/// The time in which a loss is detected and fencing is attempted, including the fencing delay of a pair.
const DETECTION: Duration = Duration::from_secs(15);
/// How long a cluster must remain idle to count as settled. It exceeds the delay before a failed fencing is retried.
const IDLE: Duration = Duration::from_secs(2);
/// How long recovery may take while faults last. The slowest case is a controller that hangs four times before it is fenced.
const RECOVERY: Duration = Duration::from_secs(140);

impl Run {
    /// Whether a pause leads to a state that the others do not reach.
    pub fn is_distinct(&self, pause: Pause) -> bool {
        pause != Pause::Fencing || self.cluster.all_hosts().any(|host| self.may_be_fenced(host.id))
    }

    pub(super) fn pause(&mut self, pause: Pause) -> Result<(), String> {
        match pause {
            Pause::Soon => self.advance(LOOK),
            Pause::Fencing => self.await_fence_agent(),
            Pause::Later => self.advance(LATER),
            Pause::Settled => self.settle(),
            Pause::Healed => self.heal(),
        }
    }

    fn advance(&mut self, time: Duration) -> Result<(), String> {
        let end = self.cluster.ring.now.after(time);
        while self.cluster.ring.now < end {
            self.continue_events();
            self.cluster.run(self.cluster.ring.now.after(LOOK))?;
        }
        Ok(())
    }

    fn await_fence_agent(&mut self) -> Result<(), String> {
        // The loss of a remote node is detected only when a monitor times out.
        let limit = if self.cluster.remotes.nodes.is_empty() { DETECTION } else { 3 * DETECTION };
        let end = self.cluster.ring.now.after(limit);
        let attempts = self.cluster.checks.attempts;
        while self.cluster.ring.now < end && self.cluster.checks.attempts == attempts {
            self.advance(LOOK)?;
        }
        self.advance(LOOK)
    }

    fn settle(&mut self) -> Result<(), String> {
        let start = self.cluster.ring.now;
        let mut was_idle = false;
        loop {
            let attempts = self.cluster.checks.attempts;
            self.advance(if was_idle { IDLE } else { 2 * LOOK })?;
            let waited = self.cluster.ring.now.since(start);
            let can_recover = self.can_recover();
            let outage = if can_recover { self.outage() } else { None };
            // A cluster with a lasting fault need not become idle.
            if can_recover && outage.is_none() && !self.lasting.is_empty() {
                return Ok(());
            }

            // Between two attempts at an administrator's request, no agent runs and the DC is idle.
            let retry =
                (self.cluster.checks.attempts > attempts).then(|| "fencing is being attempted".to_string());
            match outage.or_else(|| self.cluster.what_goes_on()).or(retry) {
                None if was_idle => break,
                None => was_idle = true,
                Some(_) if !can_recover && waited >= DETECTION => return Ok(()),
                Some(problem) if waited >= RECOVERY => {
                    return Err(format!("no recovery within {} s: {problem}", RECOVERY.as_secs()));
                }
                Some(_) => was_idle = false,
            }
        }
        if self.can_recover() {
            self.note_settled();
        }
        Ok(())
    }

    /// Whether a working node has quorum, and can fence the nodes that require it.
    fn can_recover(&self) -> bool {
        let nodes = node_ids(self.setup.nodes);
        let members = self.members();
        let needs_fencing = nodes.clone().any(|id| !members.contains(&id) && self.may_be_fenced(id));
        if needs_fencing && self.device == Device::Fails {
            return false;
        }
        // Upstream starts nothing while it waits to probe a pending node, unless it has seen that node stop.
        if nodes.clone().any(|id| self.is_pending(id) && self.may_be_fenced(id)) {
            return false;
        }
        nodes.into_iter().any(|id| self.is_working(id) && self.has_quorum(id))
    }

    /// Whether a node is in the ring, but has Pacemaker stopped.
    fn is_pending(&self, id: NodeId) -> bool {
        let has_fault =
            self.is_frozen(id) || self.partitioned.contains(&id) || self.lasting.contains_key(&id);
        self.is_on(id) && !self.cluster.has_daemon(id) && !has_fault
    }

    fn has_quorum(&self, id: NodeId) -> bool {
        self.cluster.ring.nodes.get(&id).is_some_and(|node| node.core.engine.is_quorate())
    }

    /// A resource that does not run exactly once, on a responsive node.
    fn outage(&self) -> Option<String> {
        for resource in &self.cluster.resources {
            let holders = self.cluster.all_hosts().filter(|host| host.active.contains(resource));
            let holders: Vec<NodeId> = holders.map(|host| host.id).collect();
            if !matches!(holders[..], [id] if self.is_responsive(id)) {
                let names: Vec<String> = holders.into_iter().map(name).collect();
                return Some(format!("{resource} runs on {names:?}"));
            }
        }
        None
    }

    fn is_responsive(&self, id: NodeId) -> bool {
        let is_unplugged = self.cluster.remotes.nodes.get(&id).is_some_and(|remote| remote.is_unplugged);
        !is_unplugged && !self.is_frozen(id) && !self.cluster.agents.hang_on.contains(&id)
    }

    fn heal(&mut self) -> Result<(), String> {
        self.set_device(Device::Works);
        self.halting.clear();
        self.lasting.clear();
        self.cluster.agents.hang_on.clear();
        self.cluster.start_remotes();

        let end = self.cluster.ring.now.after(CALM);
        let mut was_well = false;
        loop {
            // A fencing that was still pending may switch a node off again.
            for id in node_ids(self.setup.nodes) {
                self.bring_back(id);
            }
            self.advance(IDLE)?;
            match self.cluster.what_is_missing().or_else(|| self.cluster.what_goes_on()) {
                None if was_well => break,
                Some(problem) if self.cluster.ring.now >= end => {
                    return Err(format!("not healthy {} s after the last fault: {problem}", CALM.as_secs()));
                }
                problem => was_well = problem.is_none(),
            }
        }
        self.note_settled();
        self.cluster.check_rest()
    }

    fn note_settled(&mut self) {
        let mut members = self.members();
        if self.cluster.missing_remote().is_none() {
            members.extend(self.cluster.remotes.nodes.keys().filter(|id| self.is_responsive(**id)));
        }
        if let Some(ledger) = &mut self.cluster.ledger {
            ledger.note_settled(&members);
        }
    }
}
