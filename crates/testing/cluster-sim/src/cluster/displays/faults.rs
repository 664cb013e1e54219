//! Faults that last until they are repaired, each with an exit reason of its own.

use base::{NodeId, Task};
use cib_model::vip::{self, Level};
use executor::Operation;

use super::{ADDRESS, DATABASE, GROUP};
use crate::cluster::configuration::{Layout, check_of, name};
use crate::cluster::promotable::promoted;
use crate::cluster::{Cluster, Future};
use crate::node_ids;

/// No reason is a part of another, or names a node.
const REASONS: [&str; 3] = ["No space left on device", "certificate has expired", "HTTP status 502"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// The node has no power.
    NodeDown,
    /// The check of the virtual IP fails on the node.
    CheckFails,
    /// The resource dies on the node, and cannot start there.
    CannotStart(&'static str),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Fault {
    pub kind: Kind,
    pub node: NodeId,
    pub reason: &'static str,
    /// When it began, as Unix time in ms.
    since_ms: i64,
    /// An agent has reported it, and neither a cleanup nor a reboot has erased that. Otherwise the cluster cannot know of it.
    pub is_reported: bool,
}

impl Fault {
    pub fn resource(&self) -> Option<&'static str> {
        match self.kind {
            Kind::CannotStart(resource) => Some(resource),
            _ => None,
        }
    }

    pub fn is_named_in(&self, text: &str) -> bool {
        text.contains(&name(self.node)) && (self.kind == Kind::NodeDown || text.contains(self.reason))
    }
}

#[derive(Debug, Default)]
pub(in crate::cluster) struct Faults {
    pub(super) lasting: Vec<Fault>,
    pub(super) repaired: Vec<Fault>,
}

impl Faults {
    /// The exit reason with which an operation must fail.
    pub fn reason(&self, node: NodeId, operation: &Operation) -> Option<&'static str> {
        let is_hit = |it: &&Fault| it.node == node && it.resource() == Some(&operation.resource);
        self.lasting.iter().find(is_hit).filter(|_| operation.task == Task::Start).map(|it| it.reason)
    }

    /// Notes that an agent has ended with this exit reason.
    pub fn note_report(&mut self, reason: &str) {
        for fault in self.lasting.iter_mut().filter(|it| it.reason == reason) {
            fault.is_reported = true;
        }
    }

    pub(super) fn has(&self, kind: Kind, node: NodeId) -> bool {
        self.lasting.iter().any(|it| it.kind == kind && it.node == node)
    }
}

impl Cluster {
    /// A fault that is not present yet. At most one node is down, so that the others keep their quorum.
    pub(super) fn draw_fault(&mut self, layout: &Layout) -> Fault {
        let mut kinds = Vec::new();
        if layout.checked_address.is_some() {
            kinds.push((Kind::CheckFails, ADDRESS.to_string()));
        }
        if !layout.groups.is_empty() {
            kinds.extend(GROUP.map(|id| (Kind::CannotStart(id), id.to_string())));
        }
        if !layout.promotables.is_empty() {
            kinds.push((Kind::CannotStart(DATABASE), promoted(DATABASE)));
        }

        let may_lose_node = self.hosts.values().all(|host| host.pacemaker.is_some())
            && self.faults.lasting.iter().all(|it| it.kind != Kind::NodeDown);
        let mut choices = Vec::new();
        for host in self.hosts.values().filter(|host| host.is_on) {
            for (kind, service) in kinds.iter().filter(|(kind, _)| !self.faults.has(*kind, host.id)) {
                // A fault where the service runs has the most consequences.
                let weight = if host.active.contains(service) { 4 } else { 1 };
                choices.extend(std::iter::repeat_n((*kind, host.id), weight));
            }
            if may_lose_node {
                choices.push((Kind::NodeDown, host.id));
            }
        }

        // Only a lost node's check or agent may be left to break.
        let spare = node_ids(self.nodes).find(|id| !self.faults.has(kinds[0].0, *id));
        let spare = (kinds[0].0, spare.unwrap_or(NodeId(1)));
        let (kind, node) = self.random.pick(&choices).copied().unwrap_or(spare);
        let reason = REASONS[self.faults.lasting.len() + self.faults.repaired.len()];
        Fault { kind, node, reason, since_ms: self.wall_s(node) * 1_000, is_reported: false }
    }

    pub(super) fn begin_fault(&mut self, fault: Fault) {
        self.tell(format!("FAULT {:?} on {} ({})", fault.kind, name(fault.node), fault.reason));
        match fault.kind {
            Kind::NodeDown => {
                self.lose_power(fault.node);
                for other in self.faults.lasting.iter_mut().filter(|it| it.node == fault.node) {
                    other.is_reported = false;
                }
            }
            Kind::CannotStart(resource) => {
                if let Some(host) = self.hosts.get_mut(&fault.node) {
                    host.active.remove(resource);
                    host.active.remove(&promoted(resource));
                }
                self.blame(fault.node);
            }
            Kind::CheckFails => {}
        }
        self.faults.lasting.push(fault);
    }

    pub(super) fn repair(&mut self, fault: &Fault) {
        self.tell(format!("REPAIR {:?} on {}", fault.kind, name(fault.node)));
        self.faults.lasting.retain(|it| it.reason != fault.reason);
        self.faults.repaired.push(fault.clone());
        if fault.kind == Kind::NodeDown {
            self.power_on(fault.node);
        }
    }

    /// `pcs resource cleanup` of one resource on one node.
    pub(super) fn clean_up(&mut self, resource: &str, node: NodeId) {
        let Some(pacemaker) = self.hosts.get(&node).and_then(|host| host.pacemaker.as_ref()) else { return };
        let Some(state) = cib_model::status::node_named(pacemaker.copy(), &name(node)) else { return };
        let prefixes = ["fail-count", "last-failure"].map(|prefix| format!("{prefix}-{resource}#"));
        let attributes: Vec<String> = state
            .attributes()
            .filter_map(|pair| pair.name())
            .filter(|name| prefixes.iter().any(|prefix| name.starts_with(prefix)))
            .map(String::from)
            .collect();
        if attributes.is_empty() {
            return;
        }

        self.blame(node);
        for attribute in attributes {
            self.set_attribute(node, &attribute, None);
        }
        self.refresh(node, resource);
        for fault in self.faults.lasting.iter_mut().filter(|it| it.node == node) {
            fault.is_reported &= fault.resource() != Some(resource);
        }
    }

    /// Keeps a node without power from booting after its fencing, and publishes the results of the check.
    pub(super) fn sustain_faults(&mut self) {
        self.futures.retain(
            |_, future| !matches!(future, Future::PowerOn(id) if self.faults.has(Kind::NodeDown, *id)),
        );

        let check = check_of(ADDRESS);
        for id in node_ids(self.nodes) {
            let Some(host) = self.hosts.get(&id).filter(|host| host.active.contains(&check)) else {
                continue;
            };
            let Some(pacemaker) = &host.pacemaker else { continue };
            let published = vip::CheckResult::read(pacemaker.copy(), &name(id), &check);

            let fault = self.faults.lasting.iter().find(|it| it.kind == Kind::CheckFails && it.node == id);
            let reason = fault.map(|it| it.reason);
            let since_ms = fault.map(|it| it.since_ms.to_string());
            let level = if fault.is_some() { Level::Failed } else { Level::Healthy };
            if published.level != Some(level) || published.reason != reason {
                self.set_attribute(id, &vip::reason_attribute(&check), reason);
                self.set_attribute(id, &vip::since_attribute(&check), since_ms.as_deref());
                self.set_attribute(id, &check, Some(&level.score().to_string()));
            }
            if let Some(reason) = reason {
                self.faults.note_report(reason);
            }
        }
    }
}
