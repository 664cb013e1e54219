//! Groups of replicas without controllers, with totally ordered messages in each partition.

use base::NodeId;

use super::*;
use crate::options;

const NOW: &str = "Sat Dec 19 01:00:00 2026";

/// Nodes with connected CIB managers, and each node's disk contents.
struct Cluster {
    nodes: BTreeMap<NodeId, Replica>,
    disks: BTreeMap<NodeId, State>,
    parts: Vec<Vec<NodeId>>,
    held: Vec<(NodeId, Document)>,
    log: Vec<String>,
    lost: Vec<(NodeId, Box<Lost>)>,
}

fn names(size: u32) -> Vec<(NodeId, String)> {
    (1..=size).map(NodeId).map(|id| (id, format!("n{id}"))).collect()
}

impl Cluster {
    fn new(size: u32) -> Cluster {
        let fresh = State { cib: crate::empty_cib(), lineage: Lineage::default(), base: None };
        let nodes = (1..=size)
            .map(NodeId)
            .map(|id| (id, Replica::new(id, &format!("n{id}"), &names(size), "life", fresh.clone())))
            .collect();
        let disks = (1..=size).map(NodeId).map(|id| (id, fresh.clone())).collect();
        let mut cluster =
            Cluster { nodes, disks, parts: Vec::new(), held: Vec::new(), log: Vec::new(), lost: Vec::new() };
        cluster.join(&[&(1..=size).map(NodeId).collect::<Vec<NodeId>>()]);
        cluster
    }

    /// Splits the cluster into these partitions; all other nodes are down.
    fn split(&mut self, parts: &[&[NodeId]]) {
        self.parts = parts.iter().map(|part| part.to_vec()).collect();
        for part in self.parts.clone() {
            for id in &part {
                self.nodes.get_mut(id).unwrap().handle_members(&part);
            }
        }
    }

    /// Like [`Cluster::split`], then syncs each partition to its best copy, as a DC would.
    fn join(&mut self, parts: &[&[NodeId]]) {
        self.split(parts);
        for part in self.parts.clone() {
            let best =
                *part.iter().rev().max_by_key(|id| Version::of(self.nodes[*id].root_element())).unwrap();
            let takers = part.iter().copied().collect();
            let question =
                self.nodes.get_mut(&part[0]).unwrap().ask_for_copy(&format!("n{best}"), Some(&takers));
            self.send(part[0], &question);
        }
    }

    /// The DC of a quorate partition asks for reports of disk writes.
    fn gain_quorum(&mut self, leader: NodeId) {
        if let Some(request) = self.nodes.get_mut(&leader).unwrap().ask_for_reports(false) {
            self.send(leader, &request);
        }
    }

    /// Delivers a message and its consequences to the sender's partition. Returns the reply to the client.
    fn send(&mut self, from: NodeId, message: &Document) -> Option<Option<CibError>> {
        let part = self.parts.iter().find(|part| part.contains(&from)).unwrap().clone();
        let moment = Moment { written: NOW, expects_copy: true, dc: None };
        let (mut answer, mut next) = (None, Vec::new());
        for id in part {
            let node = self.nodes.get_mut(&id).unwrap();
            for event in node.deliver(from, &format!("n{from}"), message, &moment) {
                match event {
                    Event::Answer { error, .. } => answer = Some(error),
                    Event::Held => self.held.push((id, message.clone())),
                    Event::Save => {
                        let state = node.state();
                        next.extend(node.tell_kept(state.kept()).map(|kept| (id, kept)));
                        self.disks.insert(id, state);
                    }
                    Event::Send { message, .. } => next.push((id, message)),
                    Event::Lost(lost) => self.lost.push((id, lost)),
                    Event::Log(line) => self.log.push(line),
                    Event::Changed { .. } | Event::Copy(_) | Event::Overtaken => {}
                }
            }
        }
        for (id, message) in next {
            self.send(id, &message);
        }
        answer
    }

    /// A client of a node sets an option.
    fn set(&mut self, at: NodeId, option: &str) -> Option<Option<CibError>> {
        let text = format!(
            "<crm_config><cluster_property_set id='s'><nvpair id='s-{option}' name='{option}' value='{at}'/>\
             </cluster_property_set></crm_config>"
        );
        let data = Document::parse(&text).unwrap();
        let name = format!("n{at}");
        let section = Some("crm_config");
        let mut change =
            message::change(&name, 1, Operation::Modify, section, options::CAN_CREATE, Some(&data));
        let root = change.root();
        change.set_attr(root, "cib_clientid", "a client");
        HOLD.set(&mut change);
        self.send(at, &change)
    }

    fn reboot(&mut self, id: NodeId) {
        let mut state = self.disks[&id].clone();
        state.cib = crate::without_status(state.cib);
        let size = self.nodes.len() as u32;
        self.nodes.insert(id, Replica::new(id, &format!("n{id}"), &names(size), "next life", state));
    }

    fn has(&self, at: NodeId, option: &str) -> bool {
        self.nodes[&at].find_id(self.nodes[&at].root(), &format!("s-{option}")).is_some()
    }

    fn check_equal(&self) {
        let digests: BTreeSet<String> = self.nodes.values().map(|node| node.digest_filtered()).collect();
        assert_eq!(digests.len(), 1);
    }
}

#[test]
fn the_higher_version_wins_and_the_discarded_changes_are_reported() {
    for (winner, loser, reporters) in [(1, 3, vec![3]), (3, 1, vec![1, 2])] {
        let mut cluster = Cluster::new(3);
        cluster.gain_quorum(NodeId(1));
        cluster.set(NodeId(1), "all");
        cluster.split(&[&[NodeId(1), NodeId(2)], &[NodeId(3)]]);
        cluster.gain_quorum(NodeId(1));
        cluster.set(NodeId(loser), "discarded");
        cluster.set(NodeId(winner), "first");
        cluster.set(NodeId(winner), "second");

        (1..=3).map(NodeId).for_each(|id| cluster.reboot(id));
        cluster.join(&[&[NodeId(1), NodeId(2), NodeId(3)]]);
        cluster.check_equal();
        assert!(cluster.has(NodeId(2), "second") && !cluster.has(NodeId(2), "discarded"));

        assert_eq!(cluster.lost.iter().map(|(id, _)| id.0).collect::<Vec<_>>(), reporters);
        for (_, lost) in &cluster.lost {
            assert!(lost.ours.to_text().contains("discarded") && lost.base.to_text().contains("s-all"));
            assert!(!lost.base.to_text().contains("discarded"));
        }
    }
}

#[test]
fn an_older_copy_never_replaces_a_newer_one() {
    let mut cluster = Cluster::new(3);
    cluster.split(&[&[NodeId(1), NodeId(2)], &[NodeId(3)]]);
    cluster.set(NodeId(2), "newer");

    cluster.split(&[&[NodeId(3), NodeId(1), NodeId(2)]]);
    let takers = BTreeSet::from([1, 2, 3].map(NodeId));
    let request = cluster.nodes.get_mut(&NodeId(3)).unwrap().ask_for_copy("n3", Some(&takers));
    cluster.send(NodeId(3), &request);
    cluster.check_equal();
    assert!(cluster.has(NodeId(3), "newer"));
}

#[test]
fn a_change_that_the_winning_copy_builds_on_is_not_reported() {
    let mut cluster = Cluster::new(3);
    cluster.join(&[&[NodeId(1), NodeId(2)]]);
    cluster.set(NodeId(2), "changed-twice");
    cluster.join(&[&[NodeId(1), NodeId(3)]]);
    cluster.set(NodeId(3), "changed-twice");

    (1..=3).map(NodeId).for_each(|id| cluster.reboot(id));
    cluster.join(&[&[NodeId(2), NodeId(3)]]);
    assert!(cluster.lost.is_empty(), "{:?}", cluster.lost);
}

#[test]
fn without_quorum_anywhere_nothing_is_lost_when_all_meet() {
    let mut cluster = Cluster::new(3);
    cluster.gain_quorum(NodeId(1));
    cluster.set(NodeId(1), "all");
    (1..=3).map(NodeId).for_each(|id| cluster.reboot(id));
    cluster.split(&[&[NodeId(3)]]);
    cluster.set(NodeId(3), "alone");
    cluster.join(&[&[NodeId(1), NodeId(2), NodeId(3)]]);
    cluster.check_equal();
    assert!(cluster.has(NodeId(1), "all") && cluster.has(NodeId(1), "alone"));
    assert!(cluster.lost.is_empty());
}

#[test]
fn a_change_waits_until_all_have_one_copy() {
    let mut cluster = Cluster::new(3);
    cluster.gain_quorum(NodeId(1));
    cluster.split(&[&[NodeId(1), NodeId(2)], &[NodeId(3)]]);
    cluster.set(NodeId(3), "minority");
    cluster.split(&[&[NodeId(1), NodeId(2), NodeId(3)]]);
    assert_eq!(cluster.set(NodeId(3), "early"), None, "neither done nor refused");
    assert!(!cluster.has(NodeId(1), "early") && !cluster.has(NodeId(3), "early"));
    cluster.join(&[&[NodeId(1), NodeId(2), NodeId(3)]]);
    let held = std::mem::take(&mut cluster.held);
    assert_eq!(held.len(), 1);
    assert_eq!(cluster.send(held[0].0, &held[0].1), Some(None));
    assert!(cluster.has(NodeId(1), "early"));
    cluster.check_equal();
}

#[test]
fn a_difference_is_found_and_healed() {
    for (is_mixed, epoch, goes_on) in [(false, "1", "1"), (false, "70", "wrong"), (true, "70", "1")] {
        let mut cluster = Cluster::new(3);
        if is_mixed {
            cluster.nodes.values_mut().for_each(Replica::follow_foreign);
        }
        cluster.set(NodeId(1), "all");
        let ping = cluster.nodes.get_mut(&NodeId(1)).unwrap().ping();
        cluster.send(NodeId(1), &ping);
        assert!(cluster.log.is_empty(), "{:?}", cluster.log);
        let damaged = &mut cluster.nodes.get_mut(&NodeId(2)).unwrap().cib;
        let set = damaged.find_id(damaged.root(), "s-all").unwrap();
        damaged.set_attr(set, "value", "wrong");
        let root = damaged.root();
        damaged.set_attr(root, "epoch", epoch);
        let ping = cluster.nodes.get_mut(&NodeId(1)).unwrap().ping();
        cluster.send(NodeId(1), &ping);
        cluster.check_equal();
        let cib = &cluster.nodes[&NodeId(3)];
        let value = cib.find_id(cib.root(), "s-all").and_then(|set| cib.attr(set, "value"));
        assert_eq!(value, Some(goes_on), "{:?}", cluster.log);
        assert!(cluster.log[0].contains("0.1.0") && cluster.log[0].contains(&format!("n2: 0.{epoch}.0")));
        assert!(!is_mixed || cib.epochs() > (0, 70), "a real Pacemaker takes no older copy");
    }
}

/// Random partitions, reboots and changes: every change that was on a majority of disks when it was acknowledged survives
/// or is reported, and all copies end up equal.
#[test]
fn a_change_stored_by_a_majority_is_never_lost_silently() {
    for seed in 1..60u64 {
        let mut random = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
        let mut below = |limit: u64| {
            random ^= random << 13;
            random ^= random >> 7;
            random ^= random << 17;
            random % limit
        };
        let size = 3 + below(3) as u32;
        let mut cluster = Cluster::new(size);
        let mut answered: Vec<String> = Vec::new();
        for step in 0..30 {
            match below(4) {
                0 => {
                    let (mut one, mut two) = (Vec::new(), Vec::new());
                    for id in (1..=size).map(NodeId) {
                        if below(3) == 0 {
                            cluster.reboot(id);
                        }
                        [&mut one, &mut two][below(2) as usize].push(id);
                    }
                    let parts: Vec<&[NodeId]> =
                        [&one[..], &two[..]].into_iter().filter(|part| !part.is_empty()).collect();
                    cluster.join(&parts);
                    let larger = if one.len() > two.len() { &one } else { &two };
                    if larger.len() as u32 * 2 > size && below(4) > 0 {
                        cluster.gain_quorum(larger[0]);
                    }
                }
                _ => {
                    let (at, option) = (1 + below(u64::from(size)) as u32, format!("o{step}"));
                    let done = cluster.set(NodeId(at), &option) == Some(None);
                    if done && cluster.nodes[&NodeId(at)].is_kept(cluster.nodes[&NodeId(at)].epochs()) {
                        answered.push(option);
                    }
                }
            }
        }
        cluster.join(&[&(1..=size).map(NodeId).collect::<Vec<NodeId>>()]);
        cluster.check_equal();
        let is_reported = |option: &str| {
            cluster
                .lost
                .iter()
                .any(|(_, lost)| lost.ours.find_id(lost.ours.root(), &format!("s-{option}")).is_some())
        };
        let missing: Vec<&String> = answered
            .iter()
            .filter(|option| !cluster.has(NodeId(1), option) && !is_reported(option))
            .collect();
        assert!(missing.is_empty(), "seed {seed}: {missing:?}");
    }
}

/// A step that adds the state of a node.
fn step(operation: &str, id: &str) -> String {
    format!(
        "<cib_command cib_op='{operation}' cib_section='status' cib_callopt='1024' cib_user='root'>\
         <cib_calldata><node_state id='s-{id}'/></cib_calldata></cib_command>"
    )
}

fn transaction(steps: &[String]) -> Document {
    let text = format!(
        "<cib_command cib_op='cib_commit_transact' cib_delegated_from='n1' cib_user='root'>\
         <cib_calldata><cib_transaction>{}</cib_transaction></cib_calldata></cib_command>",
        steps.concat()
    );
    Document::parse(&text).unwrap()
}

#[test]
fn a_transaction_is_applied_whole_or_not_at_all() {
    let mut cluster = Cluster::new(2);
    let good = transaction(&[step("cib_create", "a"), step("cib_create", "b")]);
    assert_eq!(cluster.send(NodeId(1), &good), Some(None));
    assert!(cluster.has(NodeId(2), "a") && cluster.has(NodeId(2), "b"));
    assert_eq!(Version::of(cluster.nodes[&NodeId(2)].root_element()).num_updates, 3);

    for (operation, error) in
        [("cib_create", CibError::Exists), ("cib_commit_transact", CibError::Unsupported)]
    {
        let bad = transaction(&[step("cib_create", "c"), step(operation, "a")]);
        assert_eq!(cluster.send(NodeId(1), &bad), Some(Some(error)));
        assert!(!cluster.has(NodeId(2), "c"));
    }
    cluster.check_equal();
}

#[test]
fn the_steps_of_a_transaction_have_the_rights_of_its_user() {
    let mut cluster = Cluster::new(1);
    cluster.set(NodeId(1), "enable-acl");
    let mut change = transaction(&[step("cib_create", "a")]);
    change.set_attr(change.root(), "cib_user", "guest");
    assert_eq!(cluster.send(NodeId(1), &change), Some(Some(CibError::Denied)));
}

#[test]
fn the_copy_that_follows_a_transaction_does_not_undo_later_changes() {
    let mut cluster = Cluster::new(2);
    cluster.send(NodeId(1), &transaction(&[step("cib_create", "a")]));
    let copy = format!(
        "<copy cib_op='cib_replace' original_cib_op='cib_commit_transact' cib_update='true'>\
         <cib_calldata>{}</cib_calldata></copy>",
        cluster.nodes[&NodeId(1)].to_text()
    );

    cluster.send(NodeId(2), &Document::parse(&step("cib_create", "later")).unwrap());
    cluster.send(NodeId(1), &Document::parse(&copy).unwrap());
    assert!(cluster.has(NodeId(2), "later"));
}

#[test]
fn an_unknown_change_is_logged_and_fetched_from_its_sender() {
    let unknown = step("cib_future", "a");
    let upgrade = Document::parse("<up cib_op='cib_upgrade' cib_schema_max='pacemaker-4.0'/>").unwrap();
    for (name, change) in [
        ("cib_future", Document::parse(&unknown).unwrap()),
        ("cib_future", transaction(&[unknown])),
        ("cib_upgrade", upgrade),
    ] {
        let mut cluster = Cluster::new(3);
        let sender = &mut cluster.nodes.get_mut(&NodeId(1)).unwrap().cib;
        let status = sender.child(sender.root(), "status").unwrap();
        sender.append_with(status, "node_state", &[("id", "s-a")]);

        cluster.send(NodeId(1), &change);
        assert!(cluster.log.iter().any(|line| line.contains(&format!("'{name}' from n1"))));
        assert!(cluster.has(NodeId(3), "a"));
        cluster.check_equal();
    }
}

#[test]
fn the_dry_run_of_a_peer_changes_nothing() {
    let mut cluster = Cluster::new(2);
    let mut change = Document::parse(&step("cib_create", "a")).unwrap();
    change.set_attr(change.root(), "cib_callopt", &options::DRY_RUN.to_string());
    cluster.send(NodeId(1), &change);
    assert!(!cluster.has(NodeId(2), "a"));
}
