//! The votes of a partition, as far as they show whether it keeps quorum without some nodes.

use std::time::Duration;

use base::NodeId;
use corosync_client::{Cfg, Cmap, Quorum, QuorumEvent, VoteQuorum, info_flags};
use sys::poll::Interest;

use crate::remote::{self, Body, Host, ReplyError};
use crate::{Env, Error};

/// How long Corosync may take to send the membership.
const MEMBERSHIP_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumState {
    pub is_quorate: bool,
    needed: u32,
    device_votes: u32,
    nodes: Vec<Voter>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Voter {
    pub name: String,
    votes: u32,
    /// It is the node that was asked.
    pub is_local: bool,
}

/// Whether output of `corosync-quorumtool`, which pcsd returns even with status 200, means that Corosync is not running.
pub fn means_stopped(text: &str) -> bool {
    text.trim_start().starts_with("Cannot initialize")
}

fn members(quorum: &mut Quorum) -> Result<(bool, Vec<NodeId>), corosync_client::Error> {
    quorum.track(true, false)?;
    loop {
        match quorum.poll_event()? {
            Some(QuorumEvent::State { quorate, members, .. }) => return Ok((quorate, members)),
            Some(_) => {}
            None if matches!(
                sys::poll::wait_one(quorum.fd(), Interest::READ, Some(MEMBERSHIP_TIMEOUT)),
                Ok(Some(_))
            ) => {}
            None => return Err(corosync_client::Error::Timeout),
        }
    }
}

/// The name in the node list, or else that of the node's first address.
#[allow(clippy::disallowed_methods, reason = "it only reads an address")]
fn node_name(map: &mut Cmap, id: NodeId) -> Result<String, corosync_client::Error> {
    for key in map.keys("nodelist.node.")? {
        if let Some(node) = key.strip_suffix(".nodeid")
            && map.find(&key)?.and_then(|value| value.as_u64()) == Some(id.0.into())
            && let Some(name) = map.find(&format!("{node}.name"))?.as_ref().and_then(|name| name.as_str())
        {
            return Ok(name.into());
        }
    }
    let address = Cfg::open()?.node_addresses(id)?.into_iter().next();
    Ok(address
        .map(|address| sys::socket::host_name(address).unwrap_or_else(|| address.to_string()))
        .unwrap_or_default())
}

impl QuorumState {
    /// The state of the local Corosync; `None` if it is not running.
    ///
    /// # Errors
    /// When it is running and does not give its state.
    pub fn local() -> Result<Option<QuorumState>, corosync_client::Error> {
        let (Ok(mut map), Ok(mut quorum)) = (Cmap::open(), Quorum::open()) else { return Ok(None) };
        let (is_quorate, members) = members(&mut quorum)?;
        let mut votequorum = VoteQuorum::open()?;
        let local = votequorum.info(NodeId::NONE)?;
        let mut nodes = Vec::new();
        for id in members {
            nodes.push(Voter {
                name: node_name(&mut map, id)?,
                votes: votequorum.info(id)?.votes,
                is_local: id == local.node,
            });
        }
        let voting = info_flags::DEVICE_REGISTERED | info_flags::DEVICE_CAST_VOTE;
        let device_votes = if local.flags & voting == voting { local.device_votes } else { 0 };
        Ok(Some(QuorumState { is_quorate, needed: local.quorum, device_votes, nodes }))
    }

    /// Parses the output of `corosync-quorumtool -p -s`, which is what the pcsd of another node returns.
    pub fn parse(text: &str) -> Option<QuorumState> {
        let (head, members) = text.split_once("Membership information")?;
        let value = |wanted: &str| {
            let mut pairs = head.lines().filter_map(|line| line.split_once(':'));
            pairs.find(|(name, _)| name.trim() == wanted).map(|(_, value)| value.trim())
        };
        let is_quorate = value("Quorate")?.eq_ignore_ascii_case("yes");
        let needed = value("Quorum")?.split(' ').next()?.parse().ok()?;
        let (mut device_votes, mut nodes) = (0, Vec::new());
        for line in members.lines() {
            let words: Vec<&str> = line.split_whitespace().collect();
            let (Some(id), Some(votes)) = (number(words.first()), number(words.get(1))) else { continue };
            if id == 0 {
                device_votes += votes;
                continue;
            }
            // The flags of a quorum device may appear between the votes and the name.
            let is_local = words.last() == Some(&"(local)");
            let name = words.iter().rev().nth(usize::from(is_local))?;
            nodes.push(Voter { name: (*name).to_string(), votes, is_local });
        }
        (!nodes.is_empty()).then_some(QuorumState { is_quorate, needed, device_votes, nodes })
    }

    pub fn member_count(&self) -> usize {
        self.nodes.len()
    }

    pub fn has(&self, name: &str) -> bool {
        self.nodes.iter().any(|node| node.name == name)
    }

    /// Whether the members lose quorum when the configured nodes come to have this many votes.
    pub fn is_lost_among(&self, configured_votes: u32) -> bool {
        let votes: u32 = self.nodes.iter().map(|node| node.votes).sum();
        self.is_quorate && 2 * (votes + self.device_votes) <= configured_votes + self.device_votes
    }

    /// Whether the remaining nodes lose quorum when these nodes leave. If none remain, nothing is lost.
    pub fn is_lost_without(&self, is_leaving: impl Fn(&Voter) -> bool) -> bool {
        let staying: Vec<&Voter> = self.nodes.iter().filter(|node| !is_leaving(node)).collect();
        let votes: u32 = staying.iter().map(|node| node.votes).sum();
        self.is_quorate && !staying.is_empty() && votes + self.device_votes < self.needed
    }
}

fn number(word: Option<&&str>) -> Option<u32> {
    word?.parse().ok()
}

/// Whether the remaining nodes lose quorum.
#[derive(Debug, PartialEq, Eq)]
pub enum Loss {
    No,
    Yes,
    /// No node could tell, for these reasons.
    Unknown(Vec<String>),
}

/// Asks the hosts what happens if the nodes `leaving` stop. Any quorate node can tell; if none is, there is no quorum to lose.
pub fn loss_without(env: &mut Env<'_>, leaving: &[String], hosts: &[Host]) -> Result<Loss, Error> {
    let (mut is_lost, mut reasons) = (None, Vec::new());
    remote::call_all(env, hosts, "remote/get_quorum_info", &Body::None, |_, node, reply| match reply {
        Ok(text) if means_stopped(text) => {}
        // Corosync is not running there.
        Err(ReplyError::Status { status: 400, .. }) => {}
        Ok(text) => match QuorumState::parse(text) {
            Some(state) if state.is_quorate => {
                is_lost = is_lost.or(Some(state.is_lost_without(|voter| leaving.contains(&voter.name))))
            }
            Some(_) => {}
            None => reasons.push(format!("{node}: Unable to get quorum status")),
        },
        Err(error) => reasons.push(format!("{node}: {error}")),
    })?;
    Ok(match is_lost {
        Some(true) => Loss::Yes,
        None if !reasons.is_empty() => Loss::Unknown(reasons),
        Some(false) | None => Loss::No,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const THREE: &str = "Quorum information\n------------------\nDate: now\nNodes: 3\nQuorate:          Yes\n\n\
                         Votequorum information\n----------------------\nExpected votes:   3\nQuorum:           2  \n\
                         Flags:            Quorate \n\nMembership information\n----------------------\n    Nodeid      \
                         Votes    Qdevice Name\n         1          1         NR n1 (local)\n         2          1         \
                         NR n2\n         3          1         NR n3\n";

    #[test]
    fn only_a_stopped_corosync_has_no_quorum_to_lose() {
        assert!(means_stopped("Cannot initialize CMAP service\n"));
        assert!(!means_stopped("Unable to get node 1 info\n"));
    }

    #[test]
    fn quorum_survives_the_loss_of_one_of_three_nodes() {
        let state = QuorumState::parse(THREE).unwrap();
        assert!(!state.is_lost_without(|node| node.is_local));
        assert!(state.is_lost_without(|node| node.name != "n1"));
        assert!(!state.is_lost_without(|_| true), "nobody is left");
        let blocked =
            QuorumState::parse(&THREE.replace("Yes", "No").replace("2  ", "2 Activity blocked")).unwrap();
        assert!(!blocked.is_lost_without(|node| node.is_local), "there is none to lose");
        let with_device =
            QuorumState::parse(&format!("{THREE}         0          1            Qdevice\n")).unwrap();
        assert!(!with_device.is_lost_without(|node| node.name != "n1"));
        assert_eq!(QuorumState::parse("Cannot initialize QUORUM service\n"), None);
    }
}
