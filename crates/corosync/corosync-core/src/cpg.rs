//! Service cpg: closed process groups with ordered messages and process-level membership.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base::NodeId;
use totem::{Configuration, Instant, Level, RingId};

use crate::output::{Client, Ctx, Message};
use crate::short_timeouts::Agreement;
use crate::wire::{CsError, Msg, RESPONSE_HEADER, View, length};

mod requests;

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

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Unjoined,
    JoinStarted,
    Joined,
    LeaveStarted,
}

#[derive(Debug, Default)]
struct Connection {
    phase: Phase,
    pid: u32,
    group: Group,
    wants_totem: bool,
    totem_sent: bool,
    /// Counts the configuration changes that this client has seen; a fragmented message must not span one.
    transitions: u64,
    transitions_at_start: u64,
    next_handle: u64,
    iterators: BTreeMap<u64, VecDeque<(Group, Process)>>,
}

/// State of the service.
#[derive(Debug, Default)]
pub(crate) struct Cpg {
    clients: BTreeMap<Client, Connection>,
    /// All processes in all groups, in (node, pid) order.
    processes: BTreeSet<(Process, Group)>,
    old_members: BTreeSet<NodeId>,
    members: Vec<NodeId>,
    left: Vec<NodeId>,
    /// Nodes whose Corosync has exited while the host is still up, as far as any member knows.
    hosts_up: BTreeSet<NodeId>,
    /// The other nodes left because they continued without this one.
    after_pause: bool,
    ring: RingId,
    joinlists: Vec<(Process, Group)>,
    /// Processes that joined (true) or left during synchronisation; the nodes' join lists may be older. `None` outside
    /// synchronisation.
    meanwhile: Option<BTreeMap<(Process, Group), bool>>,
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
        self.clients.insert(client, Connection::default());
    }

    /// Removes a disconnected client from its group.
    pub(crate) fn disconnect(&mut self, ctx: &mut Ctx<'_>, client: Client) {
        let Some(connection) = self.clients.remove(&client) else { return };
        if matches!(connection.phase, Phase::JoinStarted | Phase::Joined) {
            ctx.multicast(membership_message(1, &connection.group, connection.pid, REASON_PROC_DOWN));
        }
    }

    /// Records what the ring knows about departing nodes; valid until the nodes have synchronised.
    pub(crate) fn note_departures(&mut self, configuration: &Configuration) {
        self.hosts_up.extend(&configuration.hosts_up);
        self.after_pause |= configuration.after_pause;
    }

    pub(crate) fn sync_init(&mut self, trans: &[NodeId], members: &[NodeId], ring: RingId) {
        self.members = members.to_vec();
        self.ring = ring;
        self.left = self.old_members.iter().copied().filter(|id| !trans.contains(id)).collect();
        self.joinlists.clear();
        self.meanwhile = Some(BTreeMap::new());
        self.update_agreement();
    }

    pub(crate) fn agreement(&self) -> Agreement {
        self.agreement
    }

    pub(crate) fn last_peer_message(&self) -> Option<Instant> {
        self.last_peer_message
    }

    pub(crate) fn lockspace_clients(&self) -> impl Iterator<Item = Client> {
        let all = self.clients.iter();
        all.filter(|(_, connection)| connection.group.starts_with(LOCKSPACE_PREFIX))
            .map(|(client, _)| *client)
    }

    fn update_agreement(&mut self) {
        // A node that left and is back has new processes, which are listed at the end of the synchronisation.
        let is_current = |node: &NodeId| self.meanwhile.is_none() || !self.left.contains(node);
        let current = self.processes.iter().filter(|(process, _)| is_current(&process.node));
        self.agreement =
            Agreement::of(&self.members, current.map(|(process, group)| (process.node, &**group)));
    }

    pub(crate) fn sync_abort(&mut self) {
        self.joinlists.clear();
    }

    /// The nodes that left, and which of their hosts are still up: only some members learn that from the host.
    fn downlist(&self) -> Vec<u8> {
        let downlist = Msg::request(SERVICE | 5, DOWNLIST_SIZE)
            .u32(16, length(self.old_members.len()))
            .u32(24, length(self.left.len()))
            .ids(32, &self.left);
        let end = 32 + 4 * self.left.len();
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
        let own: Vec<&(Process, Group)> = self.processes.iter().filter(|(p, _)| p.node == ctx.me).collect();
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

    pub(crate) fn sync_activate(&mut self, ctx: &mut Ctx<'_>) {
        self.old_members = self.members.iter().copied().collect();
        self.remove_left_nodes(ctx);
        self.hosts_up.clear();
        self.after_pause = false;
        self.take_joinlists(ctx);
        self.update_agreement();
        for client in self.clients.keys() {
            ctx.event(*client, self.totem_event());
        }
    }

    fn remove_left_nodes(&mut self, ctx: &mut Ctx<'_>) {
        let mut by_group: BTreeMap<Group, Vec<(Process, u32)>> = BTreeMap::new();
        let left = &self.left;
        self.processes.retain(|(process, group)| {
            let is_gone = left.contains(&process.node);
            if is_gone {
                by_group.entry(group.clone()).or_default().push((*process, REASON_NODE_DOWN));
            }
            !is_gone
        });
        for (group, gone) in by_group {
            self.notify(ctx, &group, &[], &gone);
        }
    }

    /// Adds the processes in the other nodes' join lists, and removes those no longer listed.
    fn take_joinlists(&mut self, ctx: &mut Ctx<'_>) {
        let me = ctx.me;
        let mut listed: BTreeSet<(Process, Group)> =
            core::mem::take(&mut self.joinlists).into_iter().collect();
        for (entry, is_in) in self.meanwhile.take().unwrap_or_default() {
            if is_in {
                listed.insert(entry);
            } else {
                listed.remove(&entry);
            }
        }
        let mut by_group: BTreeMap<Group, Vec<(Process, u32)>> = BTreeMap::new();
        for entry in listed.iter().filter(|(process, _)| process.node != me) {
            if self.processes.insert(entry.clone()) {
                by_group.entry(entry.1.clone()).or_default().push((entry.0, REASON_NODE_UP));
            }
        }
        for (group, joined) in by_group {
            self.notify(ctx, &group, &joined, &[]);
        }
        let is_zombie = |entry: &&(Process, Group)| entry.0.node != me && !listed.contains(entry);
        let zombies: Vec<(Process, Group)> = self.processes.iter().filter(is_zombie).cloned().collect();
        for (process, group) in zombies {
            self.leave(ctx, process, group, REASON_PROC_DOWN);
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
            0 => {
                let process = Process { node: sender, pid: m.u32(152)? };
                let group = name(m, 16)?;
                self.note_change(process, &group, true);
                if self.processes.insert((process, group.clone())) {
                    self.notify(ctx, &group, &[(process, REASON_JOIN)], &[]);
                }
                self.update_agreement();
            }
            1 => {
                let process = Process { node: sender, pid: m.u32(152)? };
                let group = name(m, 16)?;
                self.note_change(process, &group, false);
                self.leave(ctx, process, group, m.u32(160)?);
                self.update_agreement();
            }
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
                self.deliver_message(ctx, sender, &group, event);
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
                self.deliver_message(ctx, sender, &group, event);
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

    fn note_change(&mut self, process: Process, group: &Group, is_in: bool) {
        if let Some(meanwhile) = &mut self.meanwhile {
            meanwhile.insert((process, group.clone()), is_in);
        }
    }

    fn store_joinlist(&mut self, sender: NodeId, m: View<'_>) -> Option<()> {
        let size = usize::try_from(m.u32(8)?).ok()?.min(m.len());
        let mut at = RESPONSE_HEADER;
        while at + JOINLIST_ENTRY <= size {
            let process = Process { node: sender, pid: m.u32(at)? };
            self.joinlists.push((process, name(m, at + 8)?));
            at += JOINLIST_ENTRY;
        }
        Some(())
    }

    fn leave(&mut self, ctx: &mut Ctx<'_>, process: Process, group: Group, reason: u32) {
        let entry = (process, group);
        if self.processes.remove(&entry) {
            self.notify(ctx, &entry.1, &[], &[(process, reason)]);
        }
    }

    fn deliver_message(&mut self, ctx: &mut Ctx<'_>, sender: NodeId, group: &Group, event: Message) {
        if sender != ctx.me {
            self.last_peer_message = Some(ctx.now);
        }

        let is_known = self.processes.iter().any(|(p, g)| p.node == sender && g == group);
        let mut last = None;
        for (client, connection) in &self.clients {
            let listens = matches!(connection.phase, Phase::Joined | Phase::LeaveStarted);
            if !listens || connection.group != *group {
                continue;
            }
            if !is_known {
                ctx.log(Level::Warning, SUBSYSTEM, "Unknown node -> we will not deliver message");
                return;
            }
            if let Some(earlier) = last.replace(*client) {
                ctx.event(earlier, event.clone());
            }
        }
        if let Some(client) = last {
            ctx.event(client, event);
        }
    }

    /// Reports a change to the local members of the group.
    fn notify(
        &mut self,
        ctx: &mut Ctx<'_>,
        group: &Group,
        joined: &[(Process, u32)],
        left: &[(Process, u32)],
    ) {
        let me = ctx.me;
        let is_own = |connection: &Connection, list: &[(Process, u32)]| {
            list.iter().any(|(p, _)| p.node == me && p.pid == connection.pid)
        };
        for connection in self.clients.values_mut().filter(|c| c.group == *group) {
            if connection.phase == Phase::JoinStarted && is_own(connection, joined) {
                connection.phase = Phase::Joined;
            }
        }
        let event = self.confchg_event(group, joined, left);
        let mut newcomers = Vec::new();
        for (client, connection) in self.clients.iter_mut().filter(|(_, c)| c.group == *group) {
            if !matches!(connection.phase, Phase::Joined | Phase::LeaveStarted) {
                continue;
            }
            ctx.event(*client, event.clone());
            connection.transitions += 1;
            if connection.phase == Phase::LeaveStarted && is_own(connection, left) {
                connection.phase = Phase::Unjoined;
                connection.pid = 0;
                connection.group.clear();
            }
            if connection.wants_totem && !connection.totem_sent {
                connection.totem_sent = true;
                newcomers.push(*client);
            }
        }
        for client in newcomers {
            ctx.event(client, self.totem_event());
        }
    }

    fn confchg_event(&self, group: &Group, joined: &[(Process, u32)], left: &[(Process, u32)]) -> Vec<u8> {
        let members = self.processes.iter().filter(|(_, g)| g == group).map(|(p, _)| (*p, 0));
        let members: Vec<(Process, u32)> = members.collect();
        let total = members.len() + joined.len() + left.len();
        let mut event = Msg::response(4, 184 + 24 * total, CsError::Ok)
            .u32(160, length(members.len()))
            .u32(168, length(joined.len()))
            .u32(176, length(left.len()));
        let addresses = members.iter().chain(left).chain(joined);
        for (index, (process, reason)) in addresses.enumerate() {
            let at = 184 + 24 * index;
            event = event.node(at, process.node).u32(at + 8, process.pid).u32(at + 16, *reason);
            if *reason == REASON_NODE_DOWN {
                event = event.u32(at + 20, self.hint(process.node));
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

fn membership_message(function: u32, group: &[u8], pid: u32, reason: u32) -> Vec<u8> {
    let message = Msg::request(SERVICE | function, 168).u32(152, pid).u32(160, reason);
    put_name(message, 16, group).done()
}

/// True if a request of this id needs the ring.
pub(crate) fn needs_ring(id: u32) -> bool {
    matches!(id, 0 | 1 | 2 | 8 | 11 | 12)
}

/// True if a request has no reply; it is queued until the ring can accept it.
pub(crate) fn is_async(id: u32) -> bool {
    id == 2
}
