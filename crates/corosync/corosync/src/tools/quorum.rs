//! `corosync-quorumtool`: votes and members.

mod render;
mod status;

use std::ffi::OsString;
use std::time::Duration;

use base::NodeId;
use corosync_client::{VoteQuorum, info_flags};

use self::status::{Daemon, Status, local_votes};
use super::{EXIT_FAILURE, EXIT_OK, Failed, arguments};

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
    run(&args).unwrap_or_else(|problem| {
        sys::errln!("{problem}");
        EXIT_FAILURE
    })
}

fn run(args: &[OsString]) -> Result<i32, QuorumError> {
    let Some(options) = parse(args)? else { return Ok(EXIT_OK) };
    let mut daemon = Daemon::connect()?;

    match options.action {
        Action::Status => {
            let status = present_status(&mut daemon, &options)?;
            sys::out!("{}", render::status(&status, &options));
            if !status.is_quorate {
                return Ok(EXIT_NOT_QUORATE);
            }
        }
        Action::Nodes => {
            let status = present_status(&mut daemon, &options)?;
            sys::out!("{}", render::members(&status, &options));
        }
        Action::Monitor => monitor(&mut daemon, &options)?,
        Action::SetVotes(votes) => set_votes(&mut daemon, options.node, votes)?,
        Action::SetExpected(votes) => {
            let votequorum = require_votequorum(&mut daemon, "change expected votes")?;
            votequorum.set_expected(votes).map_err(unable("set expected votes"))?;
        }
        Action::UnregisterDevice => unregister_device(&mut daemon)?,
    }
    Ok(EXIT_OK)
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

fn present_status(daemon: &mut Daemon, options: &Options) -> Result<Status, QuorumError> {
    daemon.subscribe(false)?;
    daemon.next_status(options, Some(EVENT_TIMEOUT))
}

/// Prints the status now and after each quorum decision, until the daemon or the reader of the output ends.
fn monitor(daemon: &mut Daemon, options: &Options) -> Result<(), QuorumError> {
    if !daemon.has_provider() {
        let status = present_status(daemon, options)?;
        sys::out!("\nQuorum is not configured - cannot monitor\n{}", render::status(&status, options));
        return Ok(());
    }

    daemon.subscribe(true)?;
    while !sys::console::is_closed() {
        let status = daemon.next_status(options, None)?;
        sys::outln!("{}", render::status(&status, options));
    }
    Ok(())
}

fn require_votequorum<'d>(
    daemon: &'d mut Daemon,
    action: &'static str,
) -> Result<&'d mut VoteQuorum, QuorumError> {
    daemon.votequorum.as_mut().ok_or(QuorumError::NeedsVotequorum(action))
}

fn set_votes(daemon: &mut Daemon, node: Option<NodeId>, votes: u32) -> Result<(), QuorumError> {
    let votequorum = require_votequorum(daemon, "change node votes")?;
    let node = match node {
        Some(node) => node,
        None => local_votes(votequorum)?.node,
    };
    votequorum.set_votes(node, votes).map_err(|error| QuorumError::SetVotes {
        votes,
        node,
        status: error.into(),
    })
}

fn unregister_device(daemon: &mut Daemon) -> Result<(), QuorumError> {
    let votequorum = require_votequorum(daemon, "unregister quorum device")?;
    let info = votequorum.info(NodeId::NONE).map_err(unable("get quorum device info"))?;
    if info.flags & info_flags::DEVICE_REGISTERED != 0 {
        votequorum.device_unregister(&info.device_name).map_err(unable("unregister quorum device"))?;
    }
    Ok(())
}
