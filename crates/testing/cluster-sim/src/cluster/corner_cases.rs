//! Timings that random runs rarely hit: each test forces one, or tries many close to it.

#![allow(clippy::unwrap_used, reason = "tests report failures by panicking")]

mod elections;
mod isolation;
mod stale;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::NodeId;
use cib::{Operation, options};
use pacemaker_core::Group;
use xml::Document;

use super::configuration::{Layout, name};
use super::wire::Event;
use super::{CALM, Cluster, FORMING, Future, REST};
use crate::node_ids;
use crate::random::Random;

const MOMENT: Duration = Duration::from_micros(50);
/// The timeout of each step that sets up a race.
const SOON: Duration = Duration::from_secs(10);

/// The node after `id` in a cluster of `count` nodes.
fn successor(id: NodeId, count: u32) -> NodeId {
    NodeId(1 + id.0 % count)
}

/// A formed cluster without fencing.
fn formed(seed: u64, nodes: u32) -> Cluster {
    let mut cluster = forming(seed, nodes);
    cluster.until_well(FORMING).unwrap();
    cluster
}

fn forming(seed: u64, nodes: u32) -> Cluster {
    Cluster::new(Random::new(seed), &Layout::usual(nodes, false), 0).unwrap()
}

impl Cluster {
    /// Advances in small steps until a condition holds.
    fn until(&mut self, what: &str, mut is_so: impl FnMut(&Cluster) -> bool) {
        let end = self.ring.now.after(SOON);
        while !is_so(self) {
            assert!(self.ring.now < end, "not within {SOON:?}: {what}\n{}", self.told());
            self.pass(MOMENT);
        }
    }

    fn pass(&mut self, time: Duration) {
        let outcome = self.run(self.ring.now.after(time));
        outcome.unwrap_or_else(|problem| panic!("{problem}\n{}", self.told()));
    }

    /// Lets the cluster settle and checks that it stays settled.
    fn rest(&mut self) {
        let outcome = self.until_well(CALM).and_then(|()| self.run(self.ring.now.after(REST)));
        let outcome = outcome.and_then(|()| self.until_well(REST)).and_then(|()| self.check_rest());
        outcome.unwrap_or_else(|problem| panic!("{problem}\n{}", self.told()));
    }

    fn elected_dc(&self) -> NodeId {
        let leads = |id: &NodeId| {
            let pacemaker = self.hosts.get(id).and_then(|host| host.pacemaker.as_ref());
            pacemaker.is_some_and(|pacemaker| pacemaker.controller().is_dc())
        };
        node_ids(self.nodes).find(leads).unwrap()
    }

    fn places(&self) -> BTreeMap<NodeId, BTreeSet<String>> {
        self.hosts.values().map(|host| (host.id, host.active.clone())).collect()
    }

    /// Where a resource runs.
    fn holders(&self, resource: &str) -> Vec<NodeId> {
        self.hosts.values().filter(|host| host.active.contains(resource)).map(|host| host.id).collect()
    }

    /// Keeps a node's Pacemaker from handling Corosync events until it is released.
    fn hold(&mut self, id: NodeId) {
        self.until("it has nothing to do", |cluster| !cluster.hosts[&id].is_woken);
        self.hosts.get_mut(&id).unwrap().is_woken = true;
    }

    fn release(&mut self, id: NodeId) {
        self.hosts.get_mut(&id).unwrap().is_woken = false;
        self.wake(id);
    }

    /// How many votes were sent, by one node or by all.
    fn votes(&self, from: Option<NodeId>) -> usize {
        let is_vote = |posted: &&super::Posted| match &posted.content {
            Some(content) => content.attr(content.root(), "crm_task") == Some("vote"),
            None => posted.text.contains("crm_task=\"vote\""),
        };
        let is_meant = |posted: &&super::Posted| from.is_none_or(|from| posted.from == from);
        self.messages.iter().filter(is_meant).filter(is_vote).count()
    }

    fn copy_of(&self, id: NodeId) -> Document {
        Document::clone(self.hosts[&id].pacemaker.as_ref().unwrap().copy())
    }

    /// Whether this node has sent a message containing `words` since message `first`.
    fn has_said(&self, from: NodeId, first: usize, words: &str) -> bool {
        self.messages[first..].iter().filter(|posted| posted.from == from).any(|posted| {
            match &posted.content {
                Some(content) => content.to_text().contains(words),
                None => posted.text.contains(words),
            }
        })
    }

    fn power_cut(&mut self) {
        for id in node_ids(self.nodes) {
            self.lose_power(id);
            self.plan(Duration::from_secs(1), Future::PowerOn(id));
        }
    }

    /// `cibadmin --replace` with an old copy that was given a newer version.
    fn replace(&mut self, at: NodeId, mut old: Document) {
        let newest = self.copy_of(at);
        let number = |name: &str| newest.attr(newest.root(), name).unwrap().parse::<u64>().unwrap();
        let root = old.root();
        old.set_attr(root, "admin_epoch", &number("admin_epoch").to_string());
        old.set_attr(root, "epoch", &(number("epoch") + 1).to_string());
        self.tell(format!("{}: its client puts an old CIB in the place of this one", name(at)));
        self.change_by_client(at, Operation::Replace, None, 0, Some(&old));
    }

    fn change_by_client(
        &mut self,
        at: NodeId,
        operation: Operation,
        section: Option<&str>,
        bits: u32,
        data: Option<&Document>,
    ) {
        self.ask(at, |call| {
            let mut effect = cib::message::change("", call, operation, section, bits, data);
            let root = effect.root();
            effect.remove_attr(root, "cib_clientid");
            Some(effect)
        });
    }
}

#[test]
fn restoring_an_old_cib_moves_nothing() {
    for seed in 0..12 {
        let nodes = 2 + u32::try_from(seed % 4).unwrap();
        let mut cluster = formed(seed, nodes);
        let (old, before) = (cluster.copy_of(NodeId(1)), cluster.places());
        let at = NodeId(1 + u32::try_from(seed).unwrap() % nodes);
        node_ids(nodes).for_each(|id| cluster.change(id));
        let pause = cluster.random.micros(0, 3_000_000);
        cluster.pass(pause);
        cluster.replace(at, old);
        if seed % 3 == 0 {
            let pause = cluster.random.micros(0, 5_000);
            cluster.pass(pause);
            assert!(cluster.kill_pacemaker(at));
            cluster.plan(Duration::from_secs(1), Future::PacemakerStart(at));
        }
        cluster.pass(Duration::from_secs(3));
        // Earlier changes are gone, as requested.
        cluster.checks.acknowledged.clear();
        cluster.rest();
        assert_eq!(cluster.places(), before, "seed {seed}\n{}", cluster.told());
    }
}

/// Some or all Pacemaker daemons crash at arbitrary times and restart within the grace period.
#[test]
fn restarted_daemons_find_resources_in_place() {
    for seed in 0..16 {
        let nodes = 2 + u32::try_from(seed % 4).unwrap();
        let mut cluster = formed(seed, nodes);
        let before = cluster.places();
        for _ in 0..=cluster.random.below(4) {
            let id = cluster.random.node(nodes);
            if cluster.kill_pacemaker(id) {
                let away = cluster.random.micros(50_000, 2_000_000);
                cluster.plan(away, Future::PacemakerStart(id));
            }
            let pause = cluster.random.micros(0, 400_000);
            cluster.pass(pause);
        }
        cluster.rest();
        assert_eq!(cluster.places(), before, "seed {seed}\n{}", cluster.told());
    }
}

/// Two nodes start together; the election winner fails before it becomes DC. No other node will make a join offer.
#[test]
fn a_lost_candidate_is_not_waited_for() {
    let mut checked = 0;
    for seed in 0..8 {
        let mut cluster = forming(seed, 2);
        let agrees = |cluster: &Cluster, id| cluster.has_said(id, 0, "crm_task=\"no-vote\"");
        cluster.until("somebody agrees", |cluster| agrees(cluster, NodeId(1)) || agrees(cluster, NodeId(2)));
        let voter = if agrees(&cluster, NodeId(1)) { NodeId(1) } else { NodeId(2) };
        if cluster.hosts[&successor(voter, 2)].pacemaker.as_ref().unwrap().controller().is_dc() {
            continue;
        }
        checked += 1;
        cluster.lose_power(successor(voter, 2));
        // The ring is formed again first.
        cluster.pass(Duration::from_secs(3));
        let pacemaker = cluster.hosts[&voter].pacemaker.as_ref().unwrap();
        assert!(pacemaker.controller().is_dc(), "seed {seed}\n{}", cluster.told());
    }
    assert!(checked > 2, "{checked}");
}

/// A node joins with a newer CIB, and an older copy overtakes the request for it. A newer configuration must not be lost; a
/// copy that only had a higher update count is not waited for.
#[test]
fn an_older_copy_overtakes_a_newer_one() {
    for (seed, counter) in (0..8).zip(["epoch", "num_updates"].into_iter().cycle()) {
        let mut cluster = formed(seed, 3);
        let dc = cluster.elected_dc();
        let other = successor(dc, 3);
        cluster.lose_power(other);
        cluster.pass(Duration::from_secs(5));
        let disk = &mut cluster.hosts.get_mut(&other).unwrap().disk;
        let root = disk.cib.root();
        disk.cib.set_attr(root, counter, "1000");
        let first = cluster.messages.len();
        cluster.power_on(other);
        cluster
            .until("it asks to join", |cluster| cluster.has_said(other, first, "crm_task=\"join_request\""));
        let nodes: Vec<(NodeId, String)> = node_ids(3).map(|id| (id, name(id))).collect();
        let state = cluster.hosts[&dc].pacemaker.as_ref().unwrap().copy().state();
        let mut asker = cib::Replica::new(dc, &name(dc), &nodes, "hand-made", state);
        let question = asker.ask_for_copy(&name(dc), Some(&node_ids(3).collect()));
        cluster.send(dc, Group::Cib, None, question.to_text());
        let start = cluster.ring.now;
        cluster.until_well(CALM).unwrap();
        assert!(cluster.ring.now.since(start) < Duration::from_secs(3), "seed {seed}\n{}", cluster.told());
        cluster.rest();
        let copy = cluster.copy_of(dc);
        let epoch: u64 = copy.attr(copy.root(), "epoch").unwrap().parse().unwrap();
        assert_eq!(epoch >= 1_000, counter == "epoch", "seed {seed}\n{}", cluster.told());
    }
}

/// A change is acknowledged only once it is on disk: here no node gets to write anything after the acknowledgement.
#[test]
fn a_power_cut_right_after_the_answer_loses_nothing() {
    for seed in 0..8 {
        let mut cluster = formed(seed, 1 + u32::try_from(seed % 4).unwrap());
        for at in node_ids(cluster.nodes.min(2)) {
            let answered = cluster.checks.acknowledged.len();
            cluster.change(at);
            cluster.until("an answer", |cluster| cluster.checks.acknowledged.len() > answered);
            cluster.power_cut();
            cluster.rest();
        }
    }
}

/// One node misses a change, which goes unnoticed until the copies are compared.
#[test]
fn copies_that_differ_are_made_equal() {
    for seed in 0..6 {
        let mut cluster = formed(seed, 3);
        let misses = NodeId(1 + u32::try_from(seed % 3).unwrap());
        let first = cluster.messages.len() as u64;
        cluster.change(successor(misses, 3));
        let is_change =
            |event: &Event| matches!(event, Event::Message { group: Group::Cib, number } if *number >= first);
        let end = cluster.ring.now.after(SOON);
        loop {
            let inbox = &mut cluster.hosts.get_mut(&misses).unwrap().inbox[0];
            if let Some(place) = inbox.iter().position(is_change) {
                inbox.remove(place);
                break;
            }
            assert!(cluster.ring.now < end, "{}", cluster.told());
            cluster.pass(Duration::from_micros(5));
        }
        cluster.pass(Duration::from_millis(5));
        let digest = |cluster: &Cluster, id| cluster.copy_of(id).digest_filtered();
        assert_ne!(
            digest(&cluster, misses),
            digest(&cluster, successor(misses, 3)),
            "the change has reached all"
        );
        cluster.pass(SOON);
        assert_eq!(digest(&cluster, misses), digest(&cluster, successor(misses, 3)), "{}", cluster.told());
        cluster.rest();
    }
}

/// Without fencing, only timing keeps a resource from running in both partitions.
#[test]
fn an_inquorate_node_stops_resources_before_others_start_them() {
    for seed in 0..12 {
        let nodes = 3 + u32::try_from(seed % 3).unwrap();
        let mut cluster = formed(seed, nodes);
        let holder = cluster.hosts.values().find(|host| host.active.contains("vip")).unwrap().id;
        let next = successor(holder, nodes);
        let part = if nodes == 5 && seed % 2 == 0 { vec![holder, next] } else { vec![holder] };
        cluster.cut(&part);
        // Each start is checked as if all nodes could see each other.
        cluster.checks.unseen.clear();
        cluster.until("it is taken over", |cluster| {
            cluster.hosts.values().any(|host| !part.contains(&host.id) && host.active.contains("vip"))
        });
        cluster.pass(Duration::from_secs(30));
        cluster.join_cables();
        cluster.checks.unseen.clear();
        cluster.rest();
    }
}
