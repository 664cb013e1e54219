//! Agreement on the short timeouts: the automatic one, and that of `relevo vip add --fast`.
//!
//! The Pacemaker daemon of a node joins [`SHORT_TIMEOUTS_GROUP`] while a false failure verdict can move only virtual IPs in its
//! cluster. The short timeouts apply while every member of the ring has a process in that group, and nothing but Pacemaker
//! uses process groups: DLM, sbd or pmxcfs would act on a false verdict themselves. Group membership changes in total
//! order and ends with the process, so all nodes reach the same answer and a crash withdraws the agreement.

use std::collections::BTreeSet;

use base::NodeId;
use totem::Shortcuts;

/// Name of the process group, with the final NUL that Pacemaker's group names have.
///
/// Releases up to 0.4.0 have an automatic timeout of 0.75 s, and use both names without the suffix. Both sides of a partition
/// must decide at the same time, so a ring with such a member reaches no agreement.
pub const SHORT_TIMEOUTS_GROUP: &[u8] = b"relevo-short-timeouts-2\0";
/// The group that a node joins instead if fencing is disabled, but more than the addresses of `relevo vip` can move.
pub const FAST_TIMEOUTS_GROUP: &[u8] = b"relevo-fast-timeouts-2\0";

const PACEMAKER_GROUPS: [&[u8]; 5] = [b"cib\0", b"crmd\0", b"attrd\0", b"stonith-ng\0", b"pacemakerd\0"];

/// Whether the members agree on the short timeouts, or why not.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Agreement {
    /// At least one member has no process in the group.
    #[default]
    NotRequested,
    /// All members ask for them, but another program uses a process group.
    OtherClients,
    /// All members ask for them, but some only through [`FAST_TIMEOUTS_GROUP`].
    IfFast,
    Agreed,
}

impl Agreement {
    /// `processes` has the node and the group of each process.
    pub(crate) fn of<'a>(members: &[NodeId], processes: impl Iterator<Item = (NodeId, &'a [u8])>) -> Self {
        let mut requesting = BTreeSet::new();
        let mut is_conditional = false;
        let mut has_other_clients = false;
        for (node, group) in processes {
            if group == SHORT_TIMEOUTS_GROUP || group == FAST_TIMEOUTS_GROUP {
                is_conditional |= group == FAST_TIMEOUTS_GROUP;
                requesting.insert(node);
            } else {
                has_other_clients |= !PACEMAKER_GROUPS.contains(&group);
            }
        }
        if members.is_empty() || !members.iter().all(|node| requesting.contains(node)) {
            Self::NotRequested
        } else if has_other_clients {
            Self::OtherClients
        } else if is_conditional {
            Self::IfFast
        } else {
            Self::Agreed
        }
    }

    pub(crate) fn shortcuts(self) -> Shortcuts {
        match self {
            Self::NotRequested | Self::OtherClients => Shortcuts::Forbidden,
            Self::IfFast => Shortcuts::IfFast,
            Self::Agreed => Shortcuts::Allowed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_member_must_ask_and_nothing_else_may_use_the_ring() {
        let of =
            |processes: &[(NodeId, &[u8])]| Agreement::of(&[NodeId(1), NodeId(2)], processes.iter().copied());
        let (one, two) = ((NodeId(1), SHORT_TIMEOUTS_GROUP), (NodeId(2), SHORT_TIMEOUTS_GROUP));
        assert_eq!(of(&[one, (NodeId(2), FAST_TIMEOUTS_GROUP)]), Agreement::IfFast);
        assert_eq!(of(&[]), Agreement::NotRequested);
        assert_eq!(of(&[one, (NodeId(2), b"crmd\0")]), Agreement::NotRequested);
        assert_eq!(of(&[one, two, (NodeId(2), b"crmd\0")]), Agreement::Agreed);
        assert_eq!(of(&[one, two, (NodeId(2), b"dlm:controld\0")]), Agreement::OtherClients);
        assert_eq!(of(&[one, (NodeId(2), b"relevo-short-timeouts\0")]), Agreement::NotRequested);
    }
}
