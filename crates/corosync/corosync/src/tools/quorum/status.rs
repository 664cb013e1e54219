//! The quorum status as one value, and how it is collected from the daemon.

use std::collections::BTreeMap;
use std::time::Duration;

use base::NodeId;
use corosync_client::{Cfg, Cmap, Error, NodeInfo, Quorum, QuorumEvent, RingId, VoteQuorum};
use sys::Interest;

use super::{Options, QuorumError, unable};

const VOTEQUORUM: &str = "corosync_votequorum";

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

/// The connections to the local daemon.
pub(super) struct Daemon {
    cmap: Cmap,
    quorum: Quorum,
    cfg: Cfg,
    provider: Option<String>,
    /// `None` if votequorum is not the provider.
    pub votequorum: Option<VoteQuorum>,
}

impl Daemon {
    pub fn connect() -> Result<Daemon, QuorumError> {
        let mut cmap = Cmap::open().map_err(|_| QuorumError::Initialize("CMAP"))?;
        let quorum = Quorum::open_v1().map_err(|_| QuorumError::Initialize("QUORUM"))?;
        let cfg = Cfg::open().map_err(|_| QuorumError::Initialise("CFG"))?;

        let provider = text(&mut cmap, "quorum.provider").map_err(unable("get the quorum provider"))?;
        let provider = provider.filter(|_| quorum.is_enabled());
        let votequorum = match provider.as_deref() {
            Some(VOTEQUORUM) => Some(VoteQuorum::open().map_err(|_| QuorumError::Initialise("VOTEQUORUM"))?),
            _ => None,
        };
        Ok(Daemon { cmap, quorum, cfg, provider, votequorum })
    }

    pub fn has_provider(&self) -> bool {
        self.provider.is_some()
    }

    /// Makes the daemon report its present quorum decision, and with `changes` also each later one.
    pub fn subscribe(&mut self, changes: bool) -> Result<(), QuorumError> {
        self.quorum.track(true, changes).map_err(unable("start quorum status tracking"))
    }

    /// Waits for the next reported decision, and completes it with the votes and the names.
    pub fn next_status(
        &mut self,
        options: &Options,
        timeout: Option<Duration>,
    ) -> Result<Status, QuorumError> {
        let (is_quorate, ring, ids) = loop {
            match self.quorum.poll_event().map_err(unable("dispatch quorum status"))? {
                Some(QuorumEvent::Quorum { quorate, ring, members }) => break (quorate, ring, members),
                Some(_) => {}
                None => self.wait(timeout)?,
            }
        };

        // All votes are read before any name, because they may change while a name server is slow.
        let local = self.votequorum.as_mut().map(local_votes).transpose()?;
        let mut members = Vec::new();
        for id in ids {
            let info = self.votes(id).map_err(unable("get the votes of a member"))?;
            members.push(Member { id, names: Vec::new(), info });
        }

        let configured = configured_names(&mut self.cmap).map_err(unable("get the node list"))?;
        for member in &mut members {
            let name = configured.get(&member.id).filter(|_| !options.addresses);
            member.names = self.names(member.id, name, options).map_err(unable("get node address"))?;
        }

        let date = sys::clock::local_now().strftime("%a %b %e %H:%M:%S %Y").to_string();
        Ok(Status { date, provider: self.provider.clone(), is_quorate, ring, local, members })
    }

    fn wait(&self, timeout: Option<Duration>) -> Result<(), QuorumError> {
        match sys::poll::wait_one(self.quorum.fd(), Interest::READ, timeout) {
            Ok(Some(_)) => Ok(()),
            Ok(None) => Err(QuorumError::Timeout),
            Err(error) => Err(QuorumError::Poll(error)),
        }
    }

    fn votes(&mut self, id: NodeId) -> Result<Option<NodeInfo>, Error> {
        match &mut self.votequorum {
            Some(votequorum) => if_known(votequorum.info(id)),
            None => Ok(None),
        }
    }

    /// The names of a member's links. A configured name replaces that of the first link.
    fn names(
        &mut self,
        id: NodeId,
        configured: Option<&String>,
        options: &Options,
    ) -> Result<Vec<String>, Error> {
        let mut addresses = if_known(self.cfg.node_addresses(id))?.unwrap_or_default();
        if !options.all_addresses {
            addresses.truncate(1);
        }

        let mut names = Vec::from_iter(configured.cloned());
        for address in addresses.into_iter().skip(names.len()) {
            let name = if options.addresses { None } else { sys::socket::host_name(address) };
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

fn text(cmap: &mut Cmap, key: &str) -> Result<Option<String>, Error> {
    Ok(cmap.find(key)?.and_then(|value| value.as_str().map(str::to_owned)))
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
