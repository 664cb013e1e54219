//! `corosync-quorumtool`: votes and members.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::os::fd::AsFd;
use std::time::Duration;

use base::NodeId;
use corosync_client::{Cfg, Cmap, NodeInfo, Quorum, QuorumEvent, VoteQuorum, VoteQuorumEvent, info_flags};
use sys::Interest;

use super::{EXIT_FAILURE, EXIT_OK, Failed, arguments, code};

const PROGRAM: &str = "corosync-quorumtool";
const EXIT_NOT_QUORATE: i32 = 2;
/// The timeout for an event that the daemon sends immediately.
const EVENT_TIMEOUT: Duration = Duration::from_secs(10);

const USAGE: &str = "Usage: corosync-quorumtool [OPTION]...
Shows whether this partition has quorum, and changes votes.

  -s        Show the votes and the members
  -m        Show them again after each change
  -l        Show only the members
  -a        Include every link's name or address
  -i        Print addresses without looking up their names
  -H        Print node IDs in hexadecimal
  -o a|n|i  Sort by address (default), name or node ID
  -p        With -s or -l: format the output for scripts
  -V        Print the version
  -h        Print this help

With the provider corosync_votequorum:
  -e VOTES  Set the expected votes on all nodes
  -v VOTES  Set this node's votes
  -n ID     With -v: set that node's votes instead
  -f        Unregister the quorum device; the partition may lose quorum
";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Order {
    Address,
    Name,
    Id,
}

enum Action {
    Status,
    Monitor,
    Nodes,
    SetVotes(u32),
    SetExpected(u32),
    UnregisterDevice,
}

struct Options {
    action: Action,
    node: Option<NodeId>,
    hex: bool,
    addresses: bool,
    all_addresses: bool,
    machine: bool,
    order: Order,
}

#[derive(Debug, thiserror::Error)]
enum QuorumError {
    #[error(transparent)]
    Usage(#[from] super::UsageError),
    #[error("New expected votes value was not valid, try a positive number")]
    InvalidExpectedVotes,
    #[error("New votes value was not valid, try a positive number or zero")]
    InvalidVotes,
    #[error("The nodeid was not valid, try a positive number")]
    InvalidNodeId,
    #[error("Invalid ordering option. valid orders are a(address), i(node ID) or n(name)")]
    InvalidOrder,
    /// Upstream has both spellings, and pcs recognises a stopped daemon by this one.
    #[error("Cannot initialize {0} service")]
    Initialize(&'static str),
    #[error("Cannot initialise {0} service")]
    Initialise(&'static str),
    #[error("Unable to retrieve this_node_id")]
    NoNodeId,
    #[error("You cannot {0}, corosync is not using votequorum")]
    NeedsVotequorum(&'static str),
    #[error("Unable to {action}: {status}")]
    Request { action: &'static str, status: Failed },
    #[error("Unable to set votes {votes} for nodeid: {node}: {status}")]
    SetVotes { votes: u32, node: NodeId, status: Failed },
    #[error("Unable to dispatch quorum status: CS_ERR_TIMEOUT")]
    Timeout,
    #[error("Unable to dispatch quorum status: {0}")]
    Poll(sys::Errno),
}

fn unable(action: &'static str) -> impl Fn(corosync_client::Error) -> QuorumError + Copy {
    move |error| QuorumError::Request { action, status: error.into() }
}

/// The entry point.
#[must_use]
pub fn quorumtool(args: Vec<OsString>) -> i32 {
    let options = match parse(&args) {
        Ok(Some(options)) => options,
        Ok(None) => return EXIT_OK,
        Err(problem) => {
            sys::errln!("{problem}");
            return EXIT_FAILURE;
        }
    };
    let mut session = match Session::open() {
        Ok(session) => session,
        Err(problem) => {
            sys::errln!("{problem}");
            return EXIT_FAILURE;
        }
    };
    let outcome = match options.action {
        Action::Status => session.show_status(&options),
        Action::Monitor => session.monitor(&options),
        Action::Nodes => {
            session.read_view().and_then(|view| session.print_nodes(&options, &view).map(|()| EXIT_OK))
        }
        Action::SetVotes(votes) => session.set_votes(options.node, votes),
        Action::SetExpected(votes) => session.set_expected(votes),
        Action::UnregisterDevice => session.unregister_device(),
    };
    outcome.unwrap_or_else(|problem| {
        sys::errln!("{problem}");
        EXIT_FAILURE
    })
}

/// `None` if the help or the version has been printed.
fn parse(args: &[OsString]) -> Result<Option<Options>, QuorumError> {
    let parsed =
        arguments::parse(PROGRAM, args, "VHaslpmfe:v:hin:o:", &[]).inspect_err(|_| sys::out!("{USAGE}"))?;
    let mut options = Options {
        action: Action::Status,
        node: None,
        hex: false,
        addresses: false,
        all_addresses: false,
        machine: false,
        order: Order::Address,
    };
    for (letter, value) in parsed.options {
        let number = |min: u32, max: u32| value.parse::<u32>().ok().filter(|n| (min..=max).contains(n));
        let int_max = u32::MAX / 2;
        match letter {
            's' => options.action = Action::Status,
            'm' => options.action = Action::Monitor,
            'l' => options.action = Action::Nodes,
            'f' => options.action = Action::UnregisterDevice,
            'a' => options.all_addresses = true,
            'i' => options.addresses = true,
            'H' => options.hex = true,
            'p' => options.machine = true,
            'e' => {
                let votes = number(1, int_max).ok_or(QuorumError::InvalidExpectedVotes)?;
                options.action = Action::SetExpected(votes);
            }
            'v' => {
                let votes = number(0, int_max).ok_or(QuorumError::InvalidVotes)?;
                options.action = Action::SetVotes(votes);
            }
            'n' => {
                let id = number(1, u32::MAX).ok_or(QuorumError::InvalidNodeId)?;
                options.node = Some(NodeId(id));
            }
            'o' => {
                options.order = match value.as_str() {
                    "a" => Order::Address,
                    "i" => Order::Id,
                    "n" => Order::Name,
                    _ => return Err(QuorumError::InvalidOrder),
                }
            }
            'V' => {
                sys::outln!("corosync-quorumtool version: {}", crate::VERSION);
                return Ok(None);
            }
            _ => {
                sys::out!("{USAGE}");
                return Ok(None);
            }
        }
    }
    Ok(Some(options))
}

/// Members and ring of the last notification.
struct View {
    quorate: bool,
    ring_sequence: u64,
    members: Vec<NodeId>,
}

struct Session {
    cmap: Cmap,
    quorum: Quorum,
    cfg: Cfg,
    votequorum: Option<VoteQuorum>,
    provider: Option<String>,
    local: NodeId,
}

/// Waits for one event.
fn wait(fd: impl AsFd, timeout: Option<Duration>) -> Result<(), QuorumError> {
    match sys::poll::wait_one(fd, Interest::READ, timeout) {
        Ok(Some(_)) => Ok(()),
        Ok(None) => Err(QuorumError::Timeout),
        Err(error) => Err(QuorumError::Poll(error)),
    }
}

impl Session {
    fn open() -> Result<Self, QuorumError> {
        let mut cmap = Cmap::open().map_err(|_| QuorumError::Initialize("CMAP"))?;
        let quorum = Quorum::open().map_err(|_| QuorumError::Initialize("QUORUM"))?;
        let cfg = Cfg::open().map_err(|_| QuorumError::Initialise("CFG"))?;
        let provider = if quorum.is_enabled() {
            cmap.find("quorum.provider").ok().flatten().and_then(|value| value.as_str().map(str::to_owned))
        } else {
            None
        };
        let mut session = Self { cmap, quorum, cfg, votequorum: None, provider, local: NodeId::NONE };
        if session.provider.as_deref() == Some("corosync_votequorum") {
            let votequorum = VoteQuorum::open().map_err(|_| QuorumError::Initialise("VOTEQUORUM"))?;
            session.votequorum = Some(votequorum);
            let id = session.cmap.find("runtime.votequorum.this_node_id").ok().flatten();
            let id = id.and_then(|value| value.as_u64()).and_then(|id| u32::try_from(id).ok());
            session.local = id.map(NodeId).ok_or(QuorumError::NoNodeId)?;
        }
        Ok(session)
    }

    fn read_view(&mut self) -> Result<View, QuorumError> {
        self.quorum.track(true, false).map_err(unable("start quorum status tracking"))?;
        let view = self.next_view(Some(EVENT_TIMEOUT))?;
        if let Err(error) = self.quorum.track_stop() {
            sys::errln!("Unable to stop quorum status tracking: {}", code(&error).name());
        }
        Ok(view)
    }

    fn next_view(&mut self, timeout: Option<Duration>) -> Result<View, QuorumError> {
        loop {
            let event = self.quorum.poll_event().map_err(unable("dispatch quorum status"))?;
            match event {
                Some(QuorumEvent::State { quorate, ring_sequence, members }) => {
                    return Ok(View { quorate, ring_sequence, members });
                }
                Some(_) => {}
                None => wait(self.quorum.fd(), timeout)?,
            }
        }
    }

    /// The representative of the ring, which only votequorum reports.
    fn ring_node(&mut self, track: bool, timeout: Option<Duration>) -> Result<NodeId, QuorumError> {
        let Some(votequorum) = &mut self.votequorum else { return Ok(NodeId::NONE) };
        if track {
            votequorum.track(0, true, false).map_err(unable("start votequorum status tracking"))?;
        }
        loop {
            let event = votequorum.poll_event().map_err(unable("dispatch votequorum status"))?;
            match event {
                Some(VoteQuorumEvent::Nodes { ring, .. }) => return Ok(ring.node),
                Some(_) => {}
                None => wait(votequorum.fd(), timeout)?,
            }
        }
    }

    fn show_status(&mut self, options: &Options) -> Result<i32, QuorumError> {
        let quorate = self.quorum.is_quorate().map_err(unable("get cluster quorate status"))?;
        let view = self.read_view()?;
        let ring_node = self.ring_node(true, Some(EVENT_TIMEOUT))?;
        self.print_status(options, &View { quorate, ..view }, ring_node)?;
        Ok(if quorate { EXIT_OK } else { EXIT_NOT_QUORATE })
    }

    fn monitor(&mut self, options: &Options) -> Result<i32, QuorumError> {
        if self.provider.is_none() {
            sys::outln!("\nQuorum is not configured - cannot monitor");
            return self.show_status(options);
        }
        let failed = unable("start quorum status tracking");
        self.quorum.track(false, true).map_err(failed)?;
        if let Some(votequorum) = &mut self.votequorum {
            votequorum.track(0, false, true).map_err(failed)?;
        }
        while !sys::console::is_closed() {
            let view = self.next_view(None)?;
            let ring_node = self.ring_node(false, None)?;
            self.print_status(options, &view, ring_node)?;
            sys::out!("\n");
        }
        Ok(EXIT_OK)
    }

    fn print_status(&mut self, options: &Options, view: &View, ring_node: NodeId) -> Result<(), QuorumError> {
        sys::outln!("Quorum information");
        sys::outln!("------------------");
        sys::outln!("Date:             {}", sys::clock::local_now().strftime("%a %b %e %H:%M:%S %Y"));
        sys::outln!("Quorum provider:  {}", self.provider.as_deref().unwrap_or("Not configured"));
        sys::outln!("Nodes:            {}", view.members.len());
        sys::outln!("Node ID:          {}", id_text(self.local, options.hex));
        let Some(votequorum) = &mut self.votequorum else {
            sys::outln!("Ring ID:          {:x}", view.ring_sequence);
            sys::outln!("Quorate:          {}", if view.quorate { "Yes" } else { "No" });
            return Ok(());
        };
        sys::outln!("Ring ID:          {ring_node:x}.{:x}", view.ring_sequence);
        sys::outln!("Quorate:          {}", if view.quorate { "Yes" } else { "No" });
        let info = votequorum.info(self.local).map_err(unable("get node info"))?;
        print_votes(&info);
        self.print_nodes(options, view)
    }

    fn print_nodes(&mut self, options: &Options, view: &View) -> Result<(), QuorumError> {
        let mut infos: BTreeMap<NodeId, NodeInfo> = BTreeMap::new();
        if let Some(votequorum) = &mut self.votequorum {
            for id in &view.members {
                match votequorum.info(*id) {
                    Ok(info) => {
                        infos.insert(*id, info);
                    }
                    Err(_) => sys::outln!("Unable to get node {id} info"),
                }
            }
        }
        let has_device = infos.values().any(|info| info.flags & info_flags::DEVICE_REGISTERED != 0);
        let mut rows: Vec<(NodeId, String)> = Vec::new();
        for id in &view.members {
            rows.push((*id, self.node_name(*id, options)));
        }
        match options.order {
            Order::Address => {}
            Order::Id => rows.sort(),
            Order::Name => rows.sort_by(|a, b| a.1.cmp(&b.1)),
        }
        sys::outln!("\nMembership information");
        sys::outln!("----------------------");
        let votes_column = self.votequorum.is_some();
        let device_column = votes_column && (has_device || options.machine);
        let mut header = format!("{:>10} ", "Nodeid");
        if votes_column {
            header += &format!("{:>10} ", "Votes");
        }
        if device_column {
            header += &format!("{:>10} ", "Qdevice");
        }
        sys::outln!("{header}Name");
        for (id, name) in &rows {
            let mut line = id_column(*id, options.hex);
            let info = infos.get(id);
            if votes_column {
                line += &format!("{:>10} ", info.map_or(0, |info| info.votes));
            }
            if device_column {
                line += &format!("{:>10} ", device_state(info.map_or(0, |info| info.flags)));
            }
            let local = if *id == self.local { " (local)" } else { "" };
            sys::outln!("{line}{name}{local}");
        }
        if has_device {
            print_device(options, infos.get(&self.local));
        }
        Ok(())
    }

    /// The name in the node list, or else that of the first address. `-a` adds the names of the other addresses.
    fn node_name(&mut self, id: NodeId, options: &Options) -> String {
        let mut names: Vec<String> = Vec::new();
        if !options.addresses {
            names.extend(self.listed_name(id));
        }
        let addresses = match self.cfg.node_addresses(id) {
            Ok(addresses) => addresses,
            Err(error) => {
                sys::errln!("Unable to get node address for nodeid {id}: {}", code(&error).name());
                return String::new();
            }
        };
        let shown = if options.all_addresses { addresses.len() } else { 1 };
        let rest = addresses.iter().take(shown).skip(names.len());
        names.extend(rest.map(|address| {
            let name = if options.addresses { None } else { sys::socket::host_name(*address) };
            name.unwrap_or_else(|| address.to_string())
        }));
        names.join(", ")
    }

    fn listed_name(&mut self, id: NodeId) -> Option<String> {
        let keys = self.cmap.keys("nodelist.node.").ok()?;
        let own = keys.iter().filter(|key| key.ends_with(".nodeid")).find(|key| {
            let value = self.cmap.find(key).ok().flatten();
            value.and_then(|value| value.as_u64()) == Some(u64::from(id.0))
        })?;
        let name = self.cmap.find(&own.replace(".nodeid", ".name")).ok().flatten()?;
        name.as_str().filter(|name| !name.is_empty()).map(str::to_owned)
    }

    fn set_votes(&mut self, node: Option<NodeId>, votes: u32) -> Result<i32, QuorumError> {
        let node = node.unwrap_or(self.local);
        let Some(votequorum) = &mut self.votequorum else {
            return Err(QuorumError::NeedsVotequorum("change node votes"));
        };
        votequorum.set_votes(node, votes).map_err(|error| QuorumError::SetVotes {
            votes,
            node,
            status: error.into(),
        })?;
        Ok(EXIT_OK)
    }

    fn set_expected(&mut self, votes: u32) -> Result<i32, QuorumError> {
        let Some(votequorum) = &mut self.votequorum else {
            return Err(QuorumError::NeedsVotequorum("change expected votes"));
        };
        votequorum.set_expected(votes).map_err(unable("set expected votes"))?;
        Ok(EXIT_OK)
    }

    fn unregister_device(&mut self) -> Result<i32, QuorumError> {
        let local = self.local;
        let Some(votequorum) = &mut self.votequorum else {
            return Err(QuorumError::NeedsVotequorum("unregister quorum device"));
        };
        let info = votequorum.info(local).map_err(unable("get quorum device info"))?;
        if info.flags & info_flags::DEVICE_REGISTERED != 0 {
            votequorum.device_unregister(&info.device_name).map_err(unable("unregister quorum device"))?;
        }
        Ok(EXIT_OK)
    }
}

fn id_text(id: NodeId, hex: bool) -> String {
    if hex { format!("0x{id:08x}") } else { id.to_string() }
}

fn id_column(id: NodeId, hex: bool) -> String {
    if hex { format!("0x{id:08x} ") } else { format!("{id:>10} ") }
}

fn print_votes(info: &NodeInfo) {
    sys::outln!("\nVotequorum information");
    sys::outln!("----------------------");
    sys::outln!("Expected votes:   {}", info.expected_votes);
    sys::outln!("Highest expected: {}", info.highest_expected);
    sys::outln!("Total votes:      {}", info.total_votes);
    let quorate = info.flags & info_flags::QUORATE != 0;
    sys::outln!("Quorum:           {} {}", info.quorum, if quorate { " " } else { "Activity blocked" });
    let names = [
        (info_flags::TWO_NODE, "2Node "),
        (info_flags::QUORATE, "Quorate "),
        (info_flags::WAIT_FOR_ALL, "WaitForAll "),
        (info_flags::LAST_MAN_STANDING, "LastManStanding "),
        (info_flags::AUTO_TIE_BREAKER, "AutoTieBreaker "),
        (info_flags::ALLOW_DOWNSCALE, "AllowDownscale "),
        (info_flags::DEVICE_REGISTERED, "Qdevice "),
    ];
    let flags: String =
        names.iter().filter(|(bit, _)| info.flags & bit != 0).map(|(_, name)| *name).collect();
    sys::outln!("Flags:            {flags}");
}

fn device_state(flags: u32) -> String {
    if flags & info_flags::DEVICE_REGISTERED == 0 {
        return "NR".to_owned();
    }
    let pick = |bit: u32, yes: &'static str, no: &'static str| if flags & bit != 0 { yes } else { no };
    format!(
        "{},{},{}",
        pick(info_flags::DEVICE_ALIVE, "A", "NA"),
        pick(info_flags::DEVICE_CAST_VOTE, "V", "NV"),
        pick(info_flags::DEVICE_MASTER_WINS, "MW", "NMW")
    )
}

fn print_device(options: &Options, own: Option<&NodeInfo>) {
    let Some(own) = own else { return };
    let casts = own.flags & info_flags::DEVICE_CAST_VOTE != 0;
    let votes = if casts { own.device_votes } else { 0 };
    let note = if casts { String::new() } else { format!(" (votes {})", own.device_votes) };
    sys::outln!("{}{votes:>10}            {}{note}", id_column(NodeId::NONE, options.hex), own.device_name);
}
