//! `corosync-quorumtool`: votes and members.

mod command_line;
mod provider;
mod render;
mod status;

use std::ffi::OsString;
use std::time::Duration;

use base::NodeId;
use corosync_client::{Cmap, info_flags};

use self::command_line::{Request, Style};
use self::provider::require_votequorum;
use self::status::{Status, Subscription, Updates, local_votes};
use super::{EXIT_FAILURE, EXIT_OK, Failed};

const PROGRAM: &str = "corosync-quorumtool";
const EXIT_NOT_QUORATE: i32 = 2;
/// The timeout for an event that the daemon sends immediately.
const EVENT_TIMEOUT: Duration = Duration::from_secs(10);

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

fn text(cmap: &mut Cmap, key: &str) -> Result<Option<String>, corosync_client::Error> {
    Ok(cmap.find(key)?.and_then(|value| value.as_str().map(str::to_owned)))
}

/// The entry point.
#[must_use]
pub fn quorumtool(args: Vec<OsString>) -> i32 {
    run(&args).unwrap_or_else(|problem| {
        if matches!(problem, QuorumError::Usage(_)) {
            sys::out!("{}", command_line::help());
        }
        sys::errln!("{problem}");
        EXIT_FAILURE
    })
}

fn run(args: &[OsString]) -> Result<i32, QuorumError> {
    let terms = command_line::terms(args)?;
    let style = command_line::style(&terms);

    match command_line::request(&terms) {
        Request::Help => sys::out!("{}", command_line::help()),
        Request::Version => sys::outln!("{PROGRAM} version: {}", crate::VERSION),
        Request::Status => {
            let status = present_status(&style)?;
            sys::out!("{}", render::status(&status, &style));
            if !status.is_quorate {
                return Ok(EXIT_NOT_QUORATE);
            }
        }
        Request::Members => {
            let status = present_status(&style)?;
            sys::out!("{}", render::members(&status, &style));
        }
        Request::Monitor => monitor(&style)?,
        Request::SetVotes { node, votes } => set_votes(node, votes)?,
        Request::SetExpected(votes) => {
            let mut votequorum = require_votequorum("change expected votes")?;
            votequorum.set_expected(votes).map_err(unable("set expected votes"))?;
        }
        Request::UnregisterDevice => unregister_device()?,
    }
    Ok(EXIT_OK)
}

fn present_status(style: &Style) -> Result<Status, QuorumError> {
    Subscription::start(Updates::Once)?.next_status(style, Some(EVENT_TIMEOUT))
}

/// Prints the status now and after each quorum decision, until the daemon or the reader of the output ends.
fn monitor(style: &Style) -> Result<(), QuorumError> {
    let mut subscription = Subscription::start(Updates::AtEachChange)?;
    if !subscription.has_provider() {
        let status = subscription.next_status(style, Some(EVENT_TIMEOUT))?;
        sys::out!("\nQuorum is not configured - cannot monitor\n{}", render::status(&status, style));
        return Ok(());
    }

    while !sys::console::is_closed() {
        let status = subscription.next_status(style, None)?;
        sys::outln!("{}", render::status(&status, style));
    }
    Ok(())
}

fn set_votes(node: Option<NodeId>, votes: u32) -> Result<(), QuorumError> {
    let mut votequorum = require_votequorum("change node votes")?;
    let node = match node {
        Some(node) => node,
        None => local_votes(&mut votequorum)?.node,
    };
    votequorum.set_votes(node, votes).map_err(|error| QuorumError::SetVotes {
        votes,
        node,
        status: error.into(),
    })
}

fn unregister_device() -> Result<(), QuorumError> {
    let mut votequorum = require_votequorum("unregister quorum device")?;
    let info = votequorum.info(NodeId::NONE).map_err(unable("get quorum device info"))?;
    if info.flags & info_flags::DEVICE_REGISTERED != 0 {
        votequorum.device_unregister(&info.device_name).map_err(unable("unregister quorum device"))?;
    }
    Ok(())
}
