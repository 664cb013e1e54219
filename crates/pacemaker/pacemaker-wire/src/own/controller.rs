//! Additions to the messages of the controllers.

use base::NodeId;

use super::{Field, Flag, Value};

/// Marks the join announcement of a controller that stalled.
pub const STALLED: Flag = Flag::new("relevo-stood-still", "true");
/// In a join offer: the feature set of the cluster's CIB.
pub const CLUSTER_FEATURE_SET: Field<String> = Field::new("relevo_feature_set");
/// In a join request: whether the node has its history and transient attributes.
pub const HAS_STATE: Field<bool> = Field::new("relevo_has_state");
/// In a join request: the standing of the sender's copy of the CIB. In an acknowledgement: that of the DC's copy.
pub const STANDING: Field<Standing> = Field::new("relevo_standing");
/// Marks the join request of a node whose configuration comes from the file of `relevo run`, and has no fencing.
pub const FROM_FILE: Flag = Flag::new("relevo_from_file", "true");
/// In a join request or announcement: how long the node has served each address resource, in ms.
pub const TENURES: Field<Vec<(String, u64)>> = Field::new("relevo_tenures");
/// In a `noop`: the address resources that the recipient must announce again, because another node has had them too.
pub const RECLAIM: Field<Vec<String>> = Field::new("relevo_reclaim");
/// In a join confirmation: the transition keys of the actions that the node has accepted and not finished.
pub const UNFINISHED: Field<Vec<String>> = Field::new("relevo_unfinished");
/// In a join confirmation: how long those actions may still take, in ms.
pub const UNFINISHED_MS: Field<u64> = Field::new("relevo_unfinished_ms");

/// In a join request or a `noop`: the sender's account, by node name. A join offer has an empty one, to show that the DC
/// keeps an account.
pub const ACCOUNT: Field<Vec<(String, AccountEntry)>> = Field::new("relevo_account");
/// The ids of the cluster nodes in an account.
pub const IDS: Field<Vec<(String, NodeId)>> = Field::new("relevo_ids");

/// In a `noop`: a leaving DC looks for a witness, or a member answers.
pub const WITNESS: Field<WitnessCall> = Field::new("relevo_witness");
/// Marks a `noop` as the news that the sender's `pacemakerd` has crashed.
pub const SUPERVISOR_RESTARTED: Flag = Flag::new("relevo_supervisor_restarted", "true");
/// In the answer to a ping: a text that says why the DC does not schedule.
pub const WAIT: Field<String> = Field::new("relevo_wait");
/// The `crm_task` that asks the holder of a connection to have its remote node self-fence.
pub const SELF_FENCE: &str = "relevo_self_fence";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WitnessCall {
    Wanted,
    Present,
}

impl Value for WitnessCall {
    fn encode(&self) -> String {
        match self {
            WitnessCall::Wanted => "wanted".into(),
            WitnessCall::Present => "present".into(),
        }
    }

    fn decode(text: &str) -> Option<WitnessCall> {
        match text {
            "wanted" => Some(WitnessCall::Wanted),
            "present" => Some(WitnessCall::Present),
            _ => None,
        }
    }
}

/// Whether a copy of the CIB is that of a partition with quorum. Of two copies with equal epochs, the higher one wins.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    /// It has come from a disk, and no partition with quorum has used it since.
    #[default]
    NeverQuorate,
    /// Its partition has lost quorum.
    FormerlyQuorate,
    Quorate,
}

impl Value for Standing {
    fn encode(&self) -> String {
        let word = match self {
            Standing::NeverQuorate => "never-quorate",
            Standing::FormerlyQuorate => "formerly-quorate",
            Standing::Quorate => "quorate",
        };
        word.into()
    }

    fn decode(text: &str) -> Option<Standing> {
        match text {
            "never-quorate" => Some(Standing::NeverQuorate),
            "formerly-quorate" => Some(Standing::FormerlyQuorate),
            "quorate" => Some(Standing::Quorate),
            _ => None,
        }
    }
}

/// What an account says about one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AccountEntry {
    Seen,
    Joined,
    Fenced,
    Stopped,
    NeverJoined,
    ReportedDown,
}

impl Value for AccountEntry {
    fn encode(&self) -> String {
        let word = match self {
            AccountEntry::Seen => "seen",
            AccountEntry::Joined => "joined",
            AccountEntry::Fenced => "fenced",
            AccountEntry::Stopped => "stopped",
            AccountEntry::NeverJoined => "pending",
            AccountEntry::ReportedDown => "reported",
        };
        word.into()
    }

    fn decode(text: &str) -> Option<AccountEntry> {
        // Release 0.5.0 appends a question mark to most words.
        Some(match text.trim_end_matches('?') {
            "seen" => AccountEntry::Seen,
            "fenced" => AccountEntry::Fenced,
            "stopped" => AccountEntry::Stopped,
            "pending" => AccountEntry::NeverJoined,
            "reported" => AccountEntry::ReportedDown,
            // A word of a later release is no evidence that the node is down.
            _ => AccountEntry::Joined,
        })
    }
}
