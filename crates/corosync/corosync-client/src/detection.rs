//! The failure-detection timeouts that are in force on the local node, read from the cmap service.

use crate::{Cmap, Error, Map};

/// Why the current token timeout applies: the value of the statistics key `stats.relevo.timeout_reason`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeoutReason {
    /// corosync.conf sets a timeout.
    Configured,
    /// The automatic timeout: fencing is disabled and only virtual IPs can move.
    VirtualIpsOnly,
    /// Corosync's default, because the automatic timeout is not requested on every member.
    Default,
    /// Corosync's default, because a program other than Pacemaker uses process groups.
    OtherClients,
    /// Corosync's default token and consensus timeouts, because a member runs upstream Corosync.
    UpstreamMember,
}

impl TimeoutReason {
    const ALL: [Self; 5] =
        [Self::Configured, Self::VirtualIpsOnly, Self::Default, Self::OtherClients, Self::UpstreamMember];

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Configured => "configured",
            Self::VirtualIpsOnly => "virtual-ips-only",
            Self::Default => "default",
            Self::OtherClients => "other-clients",
            Self::UpstreamMember => "upstream-member",
        }
    }
}

/// The longest stall that a member has seen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stall {
    /// The node's name, or its id if the node list has no name.
    pub node: String,
    /// Zero if there was none.
    pub longest_ms: u64,
}

/// How the local Corosync detects a failed node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Detection {
    pub token_ms: u64,
    pub consensus_ms: u64,
    pub reason: TimeoutReason,
    /// Members that run upstream Corosync do not report stalls.
    pub stalls: Vec<Stall>,
}

impl Detection {
    /// Asks the local Corosync, which may be upstream's. `None` if it does not publish its timeouts.
    ///
    /// # Errors
    /// When Corosync does not answer.
    pub fn read() -> Result<Option<Self>, Error> {
        let (mut map, mut statistics) = (Cmap::open()?, Cmap::open_map(Map::Statistics)?);
        let name = statistics.find("stats.relevo.timeout_reason")?;
        let name = name.as_ref().and_then(|value| value.as_str());
        let reason = TimeoutReason::ALL.into_iter().find(|reason| Some(reason.name()) == name);
        let mut timeout = |name: &str| -> Result<Option<u64>, Error> {
            match number(&mut statistics, &format!("stats.relevo.{name}_ms"))? {
                Some(ms) => Ok(Some(ms)),
                None => number(&mut map, &format!("runtime.config.totem.{name}")),
            }
        };
        let (Some(token_ms), Some(consensus_ms)) = (timeout("token")?, timeout("consensus")?) else {
            return Ok(None);
        };
        let mut stalls = Vec::new();
        for position in 0.. {
            let Some(id) = number(&mut map, &format!("nodelist.node.{position}.nodeid"))? else { break };
            let key = format!("stats.relevo.node{id}.longest_stall_ms");
            if let Some(longest_ms) = number(&mut statistics, &key)? {
                let name = map.find(&format!("nodelist.node.{position}.name"))?;
                let name = name.as_ref().and_then(|value| value.as_str());
                stalls.push(Stall { node: name.map_or_else(|| id.to_string(), str::to_owned), longest_ms });
            }
        }
        let reason = match reason {
            Some(reason) => reason,
            None if map.find("totem.token")?.is_some() => TimeoutReason::Configured,
            None => TimeoutReason::UpstreamMember,
        };
        Ok(Some(Self { token_ms, consensus_ms, reason, stalls }))
    }
}

fn number(map: &mut Cmap, key: &str) -> Result<Option<u64>, Error> {
    Ok(map.find(key)?.and_then(|value| value.as_u64()))
}
