//! Service cpg: closed process groups with ordered messages and process-level membership.
//!
//! The [`Table`] of groups changes only in [`Cpg::update`], which reports the difference to the local members.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base::NodeId;
use totem::{Configuration, Instant, Level, RingId};

use self::table::{Difference, Members, Table};
use crate::output::{Client, Ctx, Message};
use crate::short_timeouts::Agreement;
use crate::wire::{CsError, Msg, RESPONSE_HEADER, View, length};

mod requests;
mod table;

const SUBSYSTEM: &str = "CPG";
const SERVICE: u32 = 2 << 16;
const NAME_MAX: usize = 128;
const DOWNLIST_SIZE: usize = 1568;
const JOINLIST_ENTRY: usize = 144;
/// Maximum number of addresses in a membership reply.
const MEMBERS_MAX: usize = 128;
/// `dlm_controld` has a group for each lockspace, whose name starts with this.
const LOCKSPACE_PREFIX: &[u8] = b"dlm:ls:";

/// Follows the list of departed nodes in a downlist, and precedes the count and ids of those whose hosts are still up.
/// Upstream Corosync reads only the first list.
const HOSTS_UP_MARK: u32 = 0x5245_4c56;
/// Extra information for Relevo clients, stored in the unused bytes after the reason why a node left.
const HINT_HOST_UP: u32 = 0x5245_4c01;
const HINT_OWN_PAUSE: u32 = 0x5245_4c02;
/// Stored in the unused bytes after the process id, because it can accompany either of those.
const HINT_AUTOMATIC_TIMEOUT: u32 = 0x5245_4c03;

const REASON_JOIN: u32 = 1;
const REASON_LEAVE: u32 = 2;
const REASON_NODE_DOWN: u32 = 3;
const REASON_NODE_UP: u32 = 4;
const REASON_PROC_DOWN: u32 = 5;

/// Name of a group, 1 to 128 arbitrary bytes.
type Group = Vec<u8>;

/// A process in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Process {
    node: NodeId,
    pid: u32,
}

/// The process and group for which a client acts, from its request to join until the ring confirms its leave.
#[derive(Debug)]
struct Subscription {
    group: Group,
    process: Process,
    /// The change that the client has requested, until it shows in the table.
    awaits: Option<Move>,
    /// The client has asked for the members of the ring, without waiting for the next ring.
    wants_ring: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Move {
    In,
    Out,
}

impl Move {
    fn apply(self, members: &mut Members, process: Process) {
        match self {
            Self::In => members.insert(process),
            Self::Out => members.remove(&process),
        };
    }
}

impl Subscription {
    fn is_confirmed_by(&self, group: &Group, difference: &Difference) -> bool {
        let moved = match self.awaits {
            Some(Move::In) => &difference.joined,
            Some(Move::Out) => &difference.left,
            None => return false,
        };
        self.group == *group && moved.contains(&self.process)
    }

    /// A client sees exactly the events that the ring orders between its join and its leave.
    fn receives(&self, group: &Group) -> bool {
        self.group == *group && self.awaits != Some(Move::In)
    }

    /// The ring keeps the order of a node's messages, so what is sent now arrives after the join and before the leave.
    fn may_send(&self) -> bool {
        self.awaits != Some(Move::Out)
    }
}

/// What a client keeps from one subscription to the next.
#[derive(Debug, Default)]
struct Session {
    /// [`Subscription::wants_ring`] is served only once.
    has_initial_ring: bool,
    /// The group has changed since the client began a fragmented message, so a member may lack its start.
    is_interrupted: bool,
    iterators: BTreeMap<u64, VecDeque<(Group, Process)>>,
    next_handle: u64,
}

/// What a synchronisation has found out about the other nodes. An aborted one is replaced whole.
#[derive(Debug)]
struct Census {
    /// The nodes that have been away since the last synchronisation, even if they are back.
    departed: Vec<NodeId>,
    latest: BTreeMap<Group, BTreeMap<Process, Move>>,
}

impl Census {
    fn present(&self, group: &Group) -> impl Iterator<Item = Process> {
        let moves = self.latest.get(group).into_iter().flatten();
        moves.filter(|(_, movement)| **movement == Move::In).map(|(process, _)| *process)
    }
}

/// State of the service.
#[derive(Debug, Default)]
pub(crate) struct Cpg {
    sessions: BTreeMap<Client, Session>,
    subscriptions: BTreeMap<Client, Subscription>,
    table: Table,
    old_members: BTreeSet<NodeId>,
    members: Vec<NodeId>,
    /// Nodes whose Corosync has exited while the host is still up, as far as any member knows.
    hosts_up: BTreeSet<NodeId>,
    /// The other nodes left because they continued without this one.
    after_pause: bool,
    had_automatic_timeout: bool,
    ring: RingId,
    /// `None` outside synchronisation.
    census: Option<Census>,
    agreement: Agreement,
    last_peer_message: Option<Instant>,
}

/// A name field: length as u32, then 128 bytes from offset 8.
fn put_name(message: Msg, offset: usize, name: &[u8]) -> Msg {
    message.u32(offset, length(name.len())).put(offset + 8, name)
}

fn name(m: View<'_>, offset: usize) -> Option<Group> {
    let len = usize::try_from(m.u32(offset)?).ok()?;
    if len > NAME_MAX {
        return None;
    }
    m.bytes(offset + 8, len).map(<[u8]>::to_vec)
}

impl Cpg {
    pub(crate) fn connect(&mut self, client: Client) {
        self.session(client);
    }

    fn session(&mut self, client: Client) -> &mut Session {
        self.sessions.entry(client).or_default()
    }

    /// Removes a disconnected client from its group.
    pub(crate) fn disconnect(&mut self, ctx: &mut Ctx<'_>, client: Client) {
        self.sessions.remove(&client);
        if let Some(subscription) = self.subscriptions.remove(&client).filter(Subscription::may_send) {
            ctx.multicast(membership_message(1, &subscription, REASON_PROC_DOWN));
        }
    }

    /// Records what the ring knows about departing nodes; valid until the nodes have synchronised.
    pub(crate) fn note_departures(&mut self, configuration: &Configuration) {
        self.hosts_up.extend(&configuration.hosts_up);
        self.after_pause |= configuration.after_pause;
        self.had_automatic_timeout |= configuration.had_automatic_timeout;
    }

    /// Begins the synchronisation of a ring. The nodes in `stayed` have been with this one since the last completed one.
    pub(crate) fn sync_init(&mut self, stayed: &[NodeId], members: &[NodeId], ring: RingId) {
        self.ring = ring;
        self.members = members.to_vec();
        let departed = self.old_members.iter().copied().filter(|node| !stayed.contains(node)).collect();
        self.census = Some(Census { departed, latest: BTreeMap::new() });
        self.update_agreement();
    }

    pub(crate) fn agreement(&self) -> Agreement {
        self.agreement
    }

    pub(crate) fn last_peer_message(&self) -> Option<Instant> {
        self.last_peer_message
    }

    pub(crate) fn lockspace_clients(&self) -> impl Iterator<Item = Client> {
        let all = self.subscriptions.iter();
        all.filter(|(_, subscription)| subscription.group.starts_with(LOCKSPACE_PREFIX))
            .map(|(client, _)| *client)
    }

    fn update_agreement(&mut self) {
        // A node that left and is back has new processes, which are listed at the end of the synchronisation.
        let is_current = |node: &NodeId| !self.departed().contains(node);
        let current = self.table.iter().filter(|(process, _)| is_current(&process.node));
        self.agreement =
            Agreement::of(&self.members, current.map(|(process, group)| (process.node, &**group)));
    }

    fn departed(&self) -> &[NodeId] {
        self.census.as_ref().map_or(&[], |census| &census.departed)
    }

    /// The nodes that left, and which of their hosts are still up: only some members learn that from the host.
    fn downlist(&self) -> Vec<u8> {
        let downlist = Msg::request(SERVICE | 5, DOWNLIST_SIZE)
            .u32(16, length(self.old_members.len()))
            .u32(24, length(self.departed().len()))
            .ids(32, self.departed());
        let end = 32 + 4 * self.departed().len();
        if self.hosts_up.is_empty() || end + 8 + 4 * self.hosts_up.len() > DOWNLIST_SIZE {
            return downlist.done();
        }
        downlist
            .u32(end, HOSTS_UP_MARK)
            .u32(end + 4, length(self.hosts_up.len()))
            .ids(end + 8, &self.hosts_up)
            .done()
    }

    fn take_downlist(&mut self, m: View<'_>) -> Option<()> {
        let end = 32 + 4 * usize::try_from(m.u32(24)?).ok()?.min(DOWNLIST_SIZE);
        if m.u32(end) == Some(HOSTS_UP_MARK) {
            let count = usize::try_from(m.u32(end + 4)?).ok()?.min(DOWNLIST_SIZE);
            self.hosts_up.extend((0..count).map_while(|index| m.node(end + 8 + 4 * index)));
        }
        Some(())
    }

    pub(crate) fn sync_send(&self, ctx: &mut Ctx<'_>) {
        ctx.multicast(self.downlist());
        let mut own = self.table.by_process();
        own.retain(|(process, _)| process.node == ctx.me);
        if own.is_empty() {
            return;
        }
        let size = RESPONSE_HEADER + JOINLIST_ENTRY * own.len();
        let mut joinlist = Msg::request(SERVICE | 2, size);
        for (index, (process, group)) in own.into_iter().enumerate() {
            let at = RESPONSE_HEADER + JOINLIST_ENTRY * index;
            joinlist = put_name(joinlist.u32(at, process.pid), at + 8, group);
        }
        ctx.multicast(joinlist.done());
    }

    /// Brings the table into line with what the other nodes have reported.
    pub(crate) fn sync_activate(&mut self, ctx: &mut Ctx<'_>) {
        let Some(census) = self.census.take() else { return };
        let me = ctx.me;

        // A node that is back has missed messages, so its processes must be seen to leave before they return.
        for group in self.table.names() {
            self.update(ctx, &group, REASON_NODE_DOWN, |members| {
                members.retain(|member| !census.departed.contains(&member.node))
            });
        }
        for group in census.latest.keys() {
            let reported = census.present(group).filter(|process| process.node != me);
            self.update(ctx, group, REASON_NODE_UP, |members| members.extend(reported));
        }
        // Each process that has ended unnoticed gets an event of its own, as if its node had announced the exit.
        for (process, group) in self.table.clone().by_process() {
            if process.node != me && census.present(group).all(|present| present != process) {
                self.update(ctx, group, REASON_PROC_DOWN, |members| Move::Out.apply(members, process));
            }
        }

        self.old_members = self.members.iter().copied().collect();
        self.hosts_up.clear();
        self.after_pause = false;
        self.had_automatic_timeout = false;
        self.update_agreement();
        for client in self.sessions.keys() {
            ctx.event(*client, self.totem_event());
        }
    }

    /// A message of the group `a` for this service; None if it is malformed.
    pub(crate) fn deliver(
        &mut self,
        ctx: &mut Ctx<'_>,
        function: u32,
        sender: NodeId,
        m: View<'_>,
    ) -> Option<()> {
        match function {
            0 => self.take_move(ctx, sender, Move::In, m)?,
            1 => self.take_move(ctx, sender, Move::Out, m)?,
            2 => self.store_joinlist(sender, m)?,
            3 => {
                let len = usize::try_from(m.u32(152)?).ok()?;
                let head = Msg::head(5, 184, len)
                    .u32(16, CsError::Ok as u32)
                    .u32(160, length(len))
                    .u32(168, sender.0)
                    .u32(176, m.u32(160)?);
                let group = name(m, 16)?;
                let event = put_name(head, 24, &group).before(m, 184, len)?;
                self.forward(ctx, sender, &group, event);
            }
            6 => {
                let len = usize::try_from(m.u32(160)?).ok()?;
                let head = Msg::head(17, 200, len)
                    .u32(16, CsError::Ok as u32)
                    .u32(160, m.u32(152)?)
                    .u32(168, length(len))
                    .u32(176, sender.0)
                    .u32(184, m.u32(168)?)
                    .u32(192, m.u32(176)?);
                let group = name(m, 16)?;
                let event = put_name(head, 24, &group).before(m, 200, len)?;
                self.forward(ctx, sender, &group, event);
            }
            // Each node computes the departed nodes itself; only the state of their hosts is new information.
            4 => {}
            5 => self.take_downlist(m)?,
            other => {
                let text = format!("unknown message {other} from node {sender} ignored");
                ctx.log(Level::Warning, SUBSYSTEM, text);
            }
        }
        Some(())
    }

    fn take_move(&mut self, ctx: &mut Ctx<'_>, sender: NodeId, movement: Move, m: View<'_>) -> Option<()> {
        let process = Process { node: sender, pid: m.u32(152)? };
        let group = name(m, 16)?;
        if let Some(census) = &mut self.census {
            census.latest.entry(group.clone()).or_default().insert(process, movement);
        }

        let reason = if movement == Move::In { REASON_JOIN } else { m.u32(160)? };
        self.update(ctx, &group, reason, |members| movement.apply(members, process));
        self.update_agreement();
        Some(())
    }

    fn store_joinlist(&mut self, sender: NodeId, m: View<'_>) -> Option<()> {
        let size = usize::try_from(m.u32(8)?).ok()?.min(m.len());
        let mut at = RESPONSE_HEADER;
        while at + JOINLIST_ENTRY <= size {
            let process = Process { node: sender, pid: m.u32(at)? };
            let group = name(m, at + 8)?;
            if let Some(census) = &mut self.census {
                // The list may be older than a join or leave that was delivered before it.
                census.latest.entry(group).or_default().entry(process).or_insert(Move::In);
            }
            at += JOINLIST_ENTRY;
        }
        Some(())
    }

    /// Passes a message to the local members of its group.
    fn forward(&mut self, ctx: &mut Ctx<'_>, sender: NodeId, group: &Group, event: Message) {
        if sender != ctx.me {
            self.last_peer_message = Some(ctx.now);
        }

        let mut receivers =
            self.subscriptions.iter().filter(|(_, subscription)| subscription.receives(group));
        let Some((last, _)) = receivers.next_back() else { return };
        // Clients keep state for each member, and could not place a message from a node that has none.
        if self.table.members(group).iter().all(|member| member.node != sender) {
            return ctx.log(Level::Warning, SUBSYSTEM, "Unknown node -> we will not deliver message");
        }

        // The usual single receiver needs no copy.
        for (client, _) in receivers {
            ctx.event(*client, event.clone());
        }
        ctx.event(*last, event);
    }

    /// Edits the members of a group, and reports the difference to its local clients.
    fn update(&mut self, ctx: &mut Ctx<'_>, group: &Group, reason: u32, edit: impl FnOnce(&mut Members)) {
        let Some(difference) = self.table.edit(group, edit) else { return };
        let event = self.confchg_event(group, &difference, reason);

        let mut confirmed = Vec::new();
        for (client, subscription) in &self.subscriptions {
            let is_confirmed = subscription.is_confirmed_by(group, &difference);
            if is_confirmed {
                confirmed.push(*client);
            }
            if is_confirmed || subscription.receives(group) {
                ctx.event(*client, event.clone());
                self.sessions.entry(*client).or_default().is_interrupted = true;
            }
        }

        for client in confirmed {
            self.complete_move(ctx, client);
        }
    }

    fn complete_move(&mut self, ctx: &mut Ctx<'_>, client: Client) {
        let Some(subscription) = self.subscriptions.get_mut(&client) else { return };
        if subscription.awaits.take() == Some(Move::Out) {
            self.subscriptions.remove(&client);
        } else if subscription.wants_ring && !self.session(client).has_initial_ring {
            self.session(client).has_initial_ring = true;
            ctx.event(client, self.totem_event());
        }
    }

    fn confchg_event(&self, group: &Group, difference: &Difference, reason: u32) -> Vec<u8> {
        let Difference { joined, left } = difference;
        let members = self.table.members(group);
        let total = members.len() + joined.len() + left.len();
        let mut event = Msg::response(4, 184 + 24 * total, CsError::Ok)
            .u32(160, length(members.len()))
            .u32(168, length(joined.len()))
            .u32(176, length(left.len()));
        let changed = left.iter().chain(joined).map(|process| (process, reason));
        let addresses = members.iter().map(|process| (process, 0)).chain(changed);
        for (index, (process, reason)) in addresses.enumerate() {
            let at = 184 + 24 * index;
            event = event.node(at, process.node).u32(at + 8, process.pid).u32(at + 16, reason);
            if reason == REASON_NODE_DOWN {
                event = event.u32(at + 20, self.hint(process.node));
                if self.had_automatic_timeout {
                    event = event.u32(at + 12, HINT_AUTOMATIC_TIMEOUT);
                }
            }
        }
        put_name(event, 24, group).done()
    }

    fn hint(&self, node: NodeId) -> u32 {
        match (self.after_pause, self.hosts_up.contains(&node)) {
            (true, _) => HINT_OWN_PAUSE,
            (false, true) => HINT_HOST_UP,
            (false, false) => 0,
        }
    }

    fn totem_event(&self) -> Vec<u8> {
        Msg::response(13, 48 + 4 * self.old_members.len(), CsError::Ok)
            .node(24, self.ring.rep)
            .u64(32, self.ring.seq)
            .u32(40, length(self.old_members.len()))
            .ids(44, &self.old_members)
            .done()
    }
}

fn membership_message(function: u32, subscription: &Subscription, reason: u32) -> Vec<u8> {
    let message = Msg::request(SERVICE | function, 168).u32(152, subscription.process.pid).u32(160, reason);
    put_name(message, 16, &subscription.group).done()
}

/// True if a request of this id needs the ring.
pub(crate) fn needs_ring(id: u32) -> bool {
    matches!(id, 0 | 1 | 2 | 8 | 11 | 12)
}

/// True if a request has no reply; it is queued until the ring can accept it.
pub(crate) fn is_async(id: u32) -> bool {
    id == 2
}
