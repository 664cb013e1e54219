//! A node whose Corosync has died, and one that stalled: no resource is active twice for longer than it takes to report it.
//! Fencing is disabled.

use base::NodeId;

use super::*;
use crate::cluster::configuration::Resource;
use crate::cluster::scenario::{self, Script};
use crate::node_ids;

/// How long stopping a group may take, including the scheduler run.
const STOPPING: Duration = Duration::from_millis(250);

/// A cluster with a two-resource group that may run anywhere, and a clone. Also returns the group's node.
fn site(seed: u64, nodes: u32, policy: Option<&str>) -> (Cluster, NodeId) {
    let resource = |name: &str| Resource::new(name, "Dummy");
    let mut layout = Layout::usual(nodes, false);
    layout.resources = ["ip", "web"].map(resource).into();
    layout.groups = vec![("site".into(), vec!["ip".into(), "web".into()])];
    layout.clones = vec![resource("disk")];
    layout.options.extend(policy.map(|policy| ("no-quorum-policy".to_string(), policy.to_string())));
    let mut cluster = Cluster::new(Random::new(seed), &layout, 0).unwrap();
    cluster.until_well(FORMING).unwrap();
    assert_eq!(cluster.holders("disk").len(), nodes as usize, "{}", cluster.told());
    let holder = cluster.holders("web")[0];
    (cluster, holder)
}

impl Cluster {
    /// As [`Cluster::until`], but also checks that the resources in `stays` remain on their nodes.
    fn until_while(&mut self, what: &str, stays: &[(&str, &[NodeId])], is_so: impl Fn(&Cluster) -> bool) {
        self.until(what, |cluster| {
            for (resource, nodes) in stays {
                let holders = cluster.holders(resource);
                assert!(
                    nodes.iter().all(|id| holders.contains(id)),
                    "{resource}: {holders:?}\n{}",
                    cluster.told()
                );
            }
            is_so(cluster)
        });
    }

    /// Stalls the node until another one also runs the group; returns that node.
    fn take_over(&mut self, frozen: NodeId) -> NodeId {
        self.stand_still(frozen);
        self.until("it is taken over", |cluster| cluster.holders("web").len() == 2);
        self.pass(Duration::from_secs(1));
        self.holders("web").into_iter().find(|id| *id != frozen).unwrap()
    }
}

#[test]
fn a_stalled_node_immediately_stops_what_others_took_over() {
    for seed in 0..8 {
        let nodes = 2 + seed as u32 % 4;
        let (mut cluster, frozen) = site(seed, nodes, None);
        let taker = cluster.take_over(frozen);
        let all: Vec<NodeId> = node_ids(nodes).collect();
        let stays: [(&str, &[NodeId]); 2] = [("web", &[taker]), ("disk", &all)];
        cluster.wake_up_after(frozen, Duration::ZERO);
        cluster.until_while("all are together", &stays, |cluster| cluster.ring.is_together());
        let woke = cluster.ring.now;
        cluster.until_while("it runs once", &stays, |cluster| {
            cluster.holders("web").len() == 1 && cluster.holders("ip").len() == 1
        });
        let twice = cluster.ring.now.since(woke);
        assert!(twice < STOPPING, "seed {seed}: twice for {twice:?}\n{}", cluster.told());
        cluster.rest();
        assert_eq!(cluster.holders("web"), [taker], "{}", cluster.told());
    }
}

#[test]
fn a_stalled_node_needs_no_dc_to_stop_exclusive_resources() {
    for seed in 0..9 {
        let policy = [None, Some("ignore"), Some("freeze")][seed as usize / 3];
        let nodes = 3 + seed as u32 % 3;
        let (mut cluster, frozen) = site(seed, nodes, policy);
        cluster.take_over(frozen);
        // The other nodes are busy when the stalled node resumes.
        let others: Vec<NodeId> = node_ids(nodes).filter(|id| *id != frozen).collect();
        others.iter().for_each(|id| cluster.hold(*id));
        let all: Vec<NodeId> = node_ids(nodes).collect();
        cluster.wake_up_after(frozen, Duration::ZERO);
        cluster.until_while("all are together", &[("disk", &all)], |cluster| cluster.ring.is_together());
        cluster.pass(STOPPING);
        let has_given_up =
            !cluster.holders("web").contains(&frozen) && !cluster.holders("ip").contains(&frozen);
        assert_eq!(has_given_up, policy.is_none(), "seed {seed}, {policy:?}\n{}", cluster.told());
        others.iter().for_each(|id| cluster.release(*id));
        cluster.until_while("it runs once", &[("disk", &all)], |cluster| cluster.holders("web").len() == 1);
        cluster.rest();
        assert_eq!(cluster.holders("ip"), cluster.holders("web"), "seed {seed}\n{}", cluster.told());
        assert_eq!(cluster.holders("disk"), all, "a clone may run everywhere");
    }
}

/// The node and the DC both decide to demote the instance. Either can be the first, and the slow notification makes them overlap.
#[test]
fn the_instance_of_a_stalled_node_is_demoted_once() {
    let text =
        "nodes 3\npromotable store\nslow store notify 1s\nat rest\nfreeze n1\nafter 10s\nwake n1\nafter 4s\n";
    for seed in 0..4 {
        let log = scenario::played(text, seed).unwrap().told();
        let demotions = log.matches("local execution of demote operation for store on n1").count();
        assert_eq!(demotions, 1, "seed {seed}\n{log}");
    }
}

#[test]
fn a_corosync_restart_moves_nothing() {
    for seed in 0..4 {
        let (mut cluster, holder) = site(seed, 3, None);
        let stays: [(&str, &[NodeId]); 2] =
            [("web", &[holder]), ("disk", &[NodeId(1), NodeId(2), NodeId(3)])];
        assert!(cluster.kill_corosync(holder));
        let back = cluster.ring.now.after(Duration::from_millis(1_800));
        cluster.until_while("it is time", &stays, |cluster| cluster.ring.now >= back);
        cluster.start_corosync(holder);
        let end = cluster.ring.now.after(Duration::from_secs(5));
        cluster.until_while("it has joined", &stays, |cluster| cluster.ring.now >= end);
        cluster.rest();
        assert_eq!(cluster.holders("web"), [holder], "{}", cluster.told());
    }
}

/// Corosync has rejoined the ring, but its Pacemaker needs a little longer. If it never returns, the others stop waiting for
/// it.
#[test]
fn corosync_returning_before_pacemaker_moves_nothing() {
    for seed in 0..4 {
        let (mut cluster, holder) = site(seed, 3, None);
        assert!(cluster.kill_corosync(holder));
        cluster.pass(Duration::from_millis(50));
        cluster.start_corosync(holder);
        cluster.futures.retain(|_, future| !matches!(future, Future::PacemakerStart(_)));
        cluster.pass(Duration::from_secs(3));
        assert_eq!(cluster.holders("web"), [holder], "{}", cluster.told());
        cluster.lose_sight();
        cluster.pass(Duration::from_secs(4));
        assert_eq!(cluster.holders("web").len(), 2, "{}", cluster.told());
    }
}

/// The other node of the pair has had no ring without it, and assumes that it was itself the absent one. The ring then
/// breaks again before Pacemaker is back.
#[test]
fn an_unnoticed_corosync_restart_moves_nothing() {
    for (seed, away_ms) in (0..).zip([0, 5, 15, 30, 60]) {
        let (mut cluster, holder) = site(seed, 2, None);
        assert!(cluster.kill_corosync(holder));
        cluster.pass(Duration::from_millis(away_ms));
        cluster.start_corosync(holder);
        cluster.futures.retain(|_, future| !matches!(future, Future::PacemakerStart(_)));
        cluster.pass(Duration::from_millis(300));
        assert!(cluster.kill_corosync(holder));
        cluster.pass(Duration::from_secs(1));
        assert_eq!(cluster.holders("web"), [holder], "seed {seed}\n{}", cluster.told());
    }
}

/// Every start on another node is checked: no resource may be active twice.
#[test]
fn without_corosync_a_node_stops_everything_before_others_start_it() {
    for seed in 0..4 {
        let (mut cluster, holder) = site(seed, 3, None);
        assert!(cluster.kill_corosync(holder));
        let runs = |cluster: &Cluster, resource: &str| cluster.holders(resource).contains(&holder);
        cluster.until("web is stopped", |cluster| !runs(cluster, "web"));
        assert!(runs(&cluster, "ip"), "the order of the group\n{}", cluster.told());
        cluster.until("all is stopped", |cluster| cluster.hosts[&holder].active.is_empty());
        assert!(cluster.holders("web").is_empty(), "{}", cluster.told());
        cluster.until("the others start it", |cluster| cluster.holders("web").len() == 1);
    }
}

/// An isolated node retries failed stops, also in a group, and then exits regardless.
#[test]
fn an_isolated_node_retries_a_failed_stop() {
    for (fails, left) in [(3, vec![]), (99, vec!["disk", "ip", "web"])] {
        let (mut cluster, holder) = site(1, 3, None);
        cluster.script = Some(Script::default());
        let events = format!("stops fail {fails}\nkill engine n{holder}\nafter 4900ms\n");
        scenario::go_on(&mut cluster, &events).unwrap();
        assert!(cluster.hosts[&holder].active.iter().eq(&left), "{}", cluster.told());
        let warning = cluster.checks.left_behind.get(&holder);
        assert_eq!(warning.is_some(), !left.is_empty(), "{}", cluster.told());
        assert!(left.iter().all(|resource| warning.unwrap().contains(resource)), "{warning:?}");
    }
}

/// The DC of a minority partition has recorded the loss of quorum, and its Corosync sends that update after the merge. It
/// must not stop any resource.
#[test]
fn a_stale_quorum_update_of_another_dc_is_corrected() {
    let (mut cluster, holder) = site(1, 3, None);
    let dc = cluster.elected_dc();
    let claim = Document::parse("<cib dc-uuid='9' have-quorum='0'/>").unwrap();
    let said = |cluster: &Cluster| {
        let copy = cluster.copy_of(dc);
        ["have-quorum", "dc-uuid"].map(|name| copy.attr(copy.root(), name).map(str::to_string))
    };
    let before = said(&cluster);
    cluster.change_by_client(
        NodeId(3),
        Operation::Modify,
        Some("cib"),
        options::QUORUM_OVERRIDE,
        Some(&claim),
    );
    cluster.until("it is written", |cluster| said(cluster) != before);
    let stays: [(&str, &[NodeId]); 2] = [("web", &[holder]), ("disk", &[NodeId(1), NodeId(2), NodeId(3)])];
    cluster.until_while("it is put right", &stays, |cluster| said(cluster) == before);
    let end = cluster.ring.now.after(Duration::from_secs(2));
    cluster.until_while("nothing follows", &stays, |cluster| cluster.ring.now >= end);
    cluster.checks.acknowledged.clear();
    cluster.rest();
}

/// The node's host does not respond, so the other nodes do not wait for it.
#[test]
fn a_node_without_power_is_not_waited_for() {
    let (mut cluster, holder) = site(1, 3, None);
    cluster.lose_power(holder);
    cluster.until("the others have a ring", |cluster| {
        let mut nodes = cluster.ring.nodes.values();
        nodes.all(|node| node.is_settled() && node.core.engine.members().len() == 2)
    });
    cluster.pass(Duration::from_millis(400));
    assert_eq!(cluster.holders("web").len(), 1, "{}", cluster.told());
}
