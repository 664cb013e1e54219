//! The quorum status as one value, and how it is collected from the daemon.

use std::collections::BTreeMap;
use std::time::Duration;

use base::NodeId;
use corosync_client::{Cfg, Cmap, Error, NodeInfo, Quorum, QuorumEvent, RingId, VoteQuorum};
use sys::Interest;

use super::command_line::Style;
use super::provider::{Provider, open_cfg, open_cmap, open_quorum};
use super::{QuorumError, text, unable};

pub(super) struct Status {
    pub date: String,
    pub provider: Option<String>,
    pub is_quorate: bool,
    pub ring: RingId,
    /// The votes as the local node counts them; `None` without votequorum.
    pub local: Option<NodeInfo>,
    /// In the daemon's order.
    pub members: Vec<Member>,
}

pub(super) struct Member {
    pub id: NodeId,
    /// The name or address of each link that was asked for.
    pub names: Vec<String>,
    /// `None` if votequorum is not used or does not know the node.
    pub info: Option<NodeInfo>,
}

/// When the daemon reports its quorum decision. It always reports the present one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Updates {
    Once,
    AtEachChange,
}

/// A subscription to the daemon's quorum decisions, with the sources of the members' votes and names.
pub(super) struct Subscription {
    quorum: Quorum,
    provider: Provider,
    cmap: Cmap,
    cfg: Cfg,
}

impl Subscription {
    pub fn start(updates: Updates) -> Result<Subscription, QuorumError> {
        let mut cmap = open_cmap()?;
        let mut quorum = open_quorum()?;
        let provider = Provider::query(&mut cmap, &quorum)?;

        let wants_changes = updates == Updates::AtEachChange && provider.name().is_some();
        quorum.track(true, wants_changes).map_err(unable("start quorum status tracking"))?;

        Ok(Subscription { quorum, provider, cmap, cfg: open_cfg()? })
    }

    pub fn has_provider(&self) -> bool {
        self.provider.name().is_some()
    }

    /// Waits for the next reported decision, and completes it with the votes and the names.
    pub fn next_status(&mut self, style: &Style, timeout: Option<Duration>) -> Result<Status, QuorumError> {
        let (is_quorate, ring, ids) = loop {
            match self.quorum.poll_event().map_err(unable("dispatch quorum status"))? {
                Some(QuorumEvent::Quorum { quorate, ring, members }) => break (quorate, ring, members),
                Some(_) => {}
                None => self.wait(timeout)?,
            }
        };

        // All votes are read before any name, because they may change while a name server is slow.
        let local = self.provider.votequorum().map(local_votes).transpose()?;
        let mut members = Vec::new();
        for id in ids {
            let info = self.votes(id).map_err(unable("get the votes of a member"))?;
            members.push(Member { id, names: Vec::new(), info });
        }

        let configured = configured_names(&mut self.cmap).map_err(unable("get the node list"))?;
        for member in &mut members {
            let name = configured.get(&member.id).filter(|_| !style.addresses);
            member.names = self.names(member.id, name, style).map_err(unable("get node address"))?;
        }

        let date = sys::clock::local_now().strftime("%a %b %e %H:%M:%S %Y").to_string();
        let provider = self.provider.name().map(str::to_owned);
        Ok(Status { date, provider, is_quorate, ring, local, members })
    }

    fn wait(&self, timeout: Option<Duration>) -> Result<(), QuorumError> {
        match sys::poll::wait_one(self.quorum.fd(), Interest::READ, timeout) {
            Ok(Some(_)) => Ok(()),
            Ok(None) => Err(QuorumError::Timeout),
            Err(error) => Err(QuorumError::Poll(error)),
        }
    }

    fn votes(&mut self, id: NodeId) -> Result<Option<NodeInfo>, Error> {
        match self.provider.votequorum() {
            Some(votequorum) => if_known(votequorum.info(id)),
            None => Ok(None),
        }
    }

    /// The names of a member's links. A configured name replaces that of the first link.
    fn names(
        &mut self,
        id: NodeId,
        configured: Option<&String>,
        style: &Style,
    ) -> Result<Vec<String>, Error> {
        let mut addresses = if_known(self.cfg.node_addresses(id))?.unwrap_or_default();
        if !style.all_addresses {
            addresses.truncate(1);
        }

        let mut names = Vec::from_iter(configured.cloned());
        for address in addresses.into_iter().skip(names.len()) {
            let name = if style.addresses { None } else { sys::socket::host_name(address) };
            names.push(name.unwrap_or_else(|| address.to_string()));
        }
        Ok(names)
    }
}

pub(super) fn local_votes(votequorum: &mut VoteQuorum) -> Result<NodeInfo, QuorumError> {
    votequorum.info(NodeId::NONE).map_err(unable("get the votes of this node"))
}

/// Accepts that the daemon does not know a member, which a reload may have removed since the decision.
fn if_known<T>(answer: Result<T, Error>) -> Result<Option<T>, Error> {
    match answer {
        Err(Error::Status(corosync_client::Status::NOT_EXIST)) => Ok(None),
        other => other.map(Some),
    }
}

/// The names in the node list.
fn configured_names(cmap: &mut Cmap) -> Result<BTreeMap<NodeId, String>, Error> {
    let mut names = BTreeMap::new();
    for key in cmap.keys("nodelist.node.")? {
        let Some(node) = key.strip_suffix(".nodeid") else { continue };
        let id = cmap.find(&key)?.and_then(|value| u32::try_from(value.as_u64()?).ok());
        let name = text(cmap, &format!("{node}.name"))?;
        names.extend(id.map(NodeId).zip(name));
    }
    Ok(names)
}
