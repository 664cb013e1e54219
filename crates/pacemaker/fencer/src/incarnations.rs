//! Tracks when nodes joined, and which incarnation of their fencer is running.
//!
//! An incarnation is one run of a fencer, and has a random id. A message can wait in a broken ring for longer than a node
//! needs to reboot, so a result names the id of its target instead of a time.

use std::collections::BTreeMap;

use base::NodeId;
use pacemaker_wire::own::fencer::{AGE, INCARNATION};
use xml::Document;

use crate::message::command;

/// What is known about one node. Times are in ms.
#[derive(Debug)]
struct Life {
    came_ms: u64,
    /// It has left and joined again.
    has_returned: bool,
    /// It has greeted since it came. Until then, the fields below describe the fencer that left.
    has_greeted: bool,
    /// Upstream and releases up to 0.4.0 announce none.
    incarnation: Option<u64>,
    /// The fencer started at this time or earlier. Upstream does not tell.
    born_ms: Option<u64>,
}

/// The latest incarnation of each node, including nodes that have left.
#[derive(Debug, Default)]
pub struct Incarnations(BTreeMap<NodeId, Life>);

pub fn greeting(incarnation: u64, age_ms: u64) -> Document {
    let mut message = command("poke", 0, 0);
    INCARNATION.write(&mut message, &incarnation);
    AGE.write(&mut message, &age_ms);
    message
}

impl Incarnations {
    pub fn node_came(&mut self, id: NodeId, now_ms: u64) {
        if let Some(life) = self.0.get_mut(&id) {
            life.came_ms = now_ms;
            life.has_returned = true;
            life.has_greeted = false;
            return;
        }

        let life = Life {
            came_ms: now_ms,
            has_returned: false,
            has_greeted: false,
            incarnation: None,
            born_ms: None,
        };
        self.0.insert(id, life);
    }

    /// A delay makes a fencer appear younger than it is. That is safe, because it can only keep a result from counting. It
    /// would cost a second fencing, so a known incarnation keeps its earliest date.
    pub fn greeted(&mut self, id: NodeId, now_ms: u64, incarnation: Option<u64>, age_ms: Option<u64>) {
        let Some(life) = self.0.get_mut(&id) else { return };
        let born_ms = age_ms.map(|age_ms| now_ms.saturating_sub(age_ms));
        let is_known = incarnation.is_some() && incarnation == life.incarnation;

        life.born_ms = if is_known { born_ms.min(life.born_ms) } else { born_ms };
        life.incarnation = incarnation;
        life.has_greeted = true;
    }

    pub fn has_come_since(&self, id: NodeId, ms: u64) -> bool {
        self.0.get(&id).is_some_and(|life| life.came_ms > ms)
    }

    pub fn has_returned(&self, id: NodeId) -> bool {
        self.0.get(&id).is_some_and(|life| life.has_returned)
    }

    /// The incarnation that has greeted last.
    pub fn latest(&self, id: NodeId) -> Option<u64> {
        self.0.get(&id)?.incarnation
    }

    /// The same, if it is certain to have started by the given time.
    pub fn started_by(&self, id: NodeId, ms: u64) -> Option<u64> {
        let life = self.0.get(&id)?;
        if life.born_ms? <= ms { life.incarnation } else { None }
    }

    /// Whether a node's fencer has started after the given time; `None` if it has joined since without telling its uptime.
    pub fn is_born_since(&self, id: NodeId, ms: u64) -> Option<bool> {
        match self.0.get(&id) {
            Some(life) if life.came_ms <= ms => Some(false),
            Some(life) if life.has_greeted => Some(life.born_ms? > ms),
            Some(_) => None,
            None => Some(false),
        }
    }
}
