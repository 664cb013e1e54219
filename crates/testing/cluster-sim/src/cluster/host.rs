//! A host apart from Corosync: Pacemaker if it is running, the active resources, and what survives a crash.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base::NodeId;
use executor::{Finish, InheritedAgent, Operation};
use pacemaker_core::{Group, Pacemaker, SavedResource, Start};
use totem::Instant;
use xml::Document;

use crate::cluster::promotable::Instances;
use crate::cluster::recording::Tape;
use crate::cluster::wire::Event;

/// The event streams that a Pacemaker daemon reads: one per group, plus quorum. There is no ordering between streams.
pub(crate) const STREAMS: usize = Group::ALL.len() + 1;

/// A call of a resource agent.
#[derive(Debug)]
pub(crate) struct Agent {
    pub operation: Operation,
    pub began: Instant,
}

/// The host.
#[derive(Debug)]
pub(crate) struct Host {
    pub id: NodeId,
    pub is_on: bool,
    /// When it last lost its power.
    pub off_at: Instant,
    /// How far its wall clock is ahead of the others, in s.
    pub clock_s: i64,
    /// Number of this Pacemaker run, unique in the cluster; events planned for an earlier run are void.
    pub life: u64,
    pub pacemaker: Option<Pacemaker>,
    /// The recording of this run, if enabled.
    pub tape: Tape,
    /// Pacemaker runs, but handles nothing.
    pub is_hung: bool,
    pub inbox: [VecDeque<Event>; STREAMS],
    /// An iteration of Pacemaker's loop is scheduled.
    pub is_woken: bool,
    /// Pacemaker's next deadline, in ms.
    pub next_ms: Option<u64>,
    /// CPU time of Pacemaker.
    pub used_ns: u64,
    /// Resources that are active here, whether managed or not.
    pub active: BTreeSet<String>,
    pub instances: Instances,
    pub started: BTreeMap<String, Start>,
    /// The transient attributes that Pacemaker has saved for a restart.
    pub attributes: Option<Document>,
    /// The same for the resources, and when the daemon that saved them ended, in ms.
    pub resources: BTreeMap<String, SavedResource>,
    pub served_ms: u64,
    /// The saved status, and when the daemon last handled its inputs.
    pub status: Option<xml::Document>,
    pub turn_ms: u64,
    /// The results of agents that no daemon has recorded yet.
    pub results: Vec<(InheritedAgent, Finish)>,
    pub disk: cib::State,
    /// A CIB state that is being written to disk.
    pub unsaved: Option<(u64, Box<cib::State>)>,
    pub full_until_ms: u64,
    /// When disk writes began to fail.
    pub refuses_since_ms: Option<u64>,
    /// The agents that Pacemaker is running.
    pub agents: BTreeMap<i32, Agent>,
    /// The agents that have outlived their daemon, by its life and their call id.
    pub orphans: BTreeMap<(u64, i32), Agent>,
    pub fence_agents: BTreeSet<u64>,
}

impl Host {
    pub fn new(id: NodeId, disk: cib::State) -> Host {
        Host {
            id,
            is_on: true,
            off_at: Instant(0),
            clock_s: 0,
            life: 0,
            pacemaker: None,
            tape: Tape::default(),
            is_hung: false,
            inbox: Default::default(),
            is_woken: false,
            next_ms: None,
            used_ns: 0,
            active: BTreeSet::new(),
            instances: Instances::new(),
            started: BTreeMap::new(),
            attributes: None,
            resources: BTreeMap::new(),
            served_ms: 0,
            status: None,
            turn_ms: 0,
            results: Vec::new(),
            disk,
            unsaved: None,
            full_until_ms: 0,
            refuses_since_ms: None,
            agents: BTreeMap::new(),
            orphans: BTreeMap::new(),
            fence_agents: BTreeSet::new(),
        }
    }

    /// Pacemaker has died; the resources that it started keep running.
    pub fn lose_pacemaker(&mut self) {
        self.pacemaker = None;
        self.is_hung = false;
        self.inbox = Default::default();
        self.is_woken = false;
        self.next_ms = None;
        self.unsaved = None;
        self.refuses_since_ms = None;
        self.agents.clear();
        self.fence_agents.clear();
    }

    /// Discards all state except the disk.
    pub fn lose_power(&mut self, now: Instant) {
        self.lose_pacemaker();
        (self.is_on, self.off_at) = (false, now);
        self.orphans.clear();
        self.active.clear();
        self.instances.clear();
        self.started.clear();
        self.attributes = None;
        self.resources.clear();
        self.results.clear();
    }
}
