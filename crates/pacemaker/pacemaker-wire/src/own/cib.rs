//! Additions to the messages of the CIB managers.

use std::collections::BTreeSet;

use base::NodeId;

use super::{Field, Flag, Value};

/// Marks the copies and join messages of Relevo nodes.
pub const LINEAGE: Field<Ancestors> = Field::new("relevo_standing");
/// In a request for a copy: the nodes that must adopt it.
pub const TAKERS: Field<BTreeSet<NodeId>> = Field::new("relevo_takers");

/// Marks a change that must be applied only when all members are in sync.
pub const HOLD: Flag = Flag::new("relevo_hold", "1");
/// Marks a change that is resent because it is unknown whether all nodes applied it.
pub const AGAIN: Flag = Flag::new("relevo_again", "1");
/// Marks a change that its node accepted while it had quorum.
pub const WITH_QUORUM: Flag = Flag::new("relevo_quorate", "1");
/// Whether an agent has made a request, as determined by the daemon on the client's host.
pub const BY_AGENT: Field<bool> = Field::new("relevo_agent");
/// Marks a change that is acknowledged as soon as it is applied, without waiting for disks or quorum.
pub const URGENT: Flag = Flag::new("relevo_urgent", "1");
/// Marks a request that has changed the configuration, while its reply is pending.
pub const CONFIGURES: Flag = Flag::new("relevo_configures", "1");
/// The groups of `cib_user` as resolved on the client's node, so that all nodes decide alike.
pub const GROUPS: Field<GroupNames> = Field::new("relevo_groups");
/// The command that makes a change.
pub const COMMAND: Field<Command> = Field::new("relevo_command");
/// A text for the user. It is set on a request and copied to the reply.
pub const WARNING: Field<String> = Field::new("relevo_warning");

/// In a `noop`: the DC's request for reports of disk writes.
pub const REPORTS: Field<Reports> = Field::new("relevo_term");
/// In a `noop`: such a report.
pub const KEPT: Field<DiskReport> = Field::new("relevo_kept");
/// In a `noop` that offers a saved status section: the members for which the offer was made.
pub const OFFER: Field<BTreeSet<NodeId>> = Field::new("relevo_saved_status");
/// In the answer to a comparison of digests: the node's time, in seconds since 1970.
pub const TIME: Field<i64> = Field::new("relevo_time_s");

/// One invocation of a program, or one action of the web UI. The event log stores it in this notation too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Command {
    pub id: u64,
    pub purpose: Option<Purpose>,
}

/// What the configuration history cannot tell from the changes of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    Undo,
    Restore,
}

impl Value for Command {
    fn encode(&self) -> String {
        let purpose = match self.purpose {
            Some(Purpose::Undo) => " undo",
            Some(Purpose::Restore) => " restore",
            None => "",
        };
        format!("{:016x}{purpose}", self.id)
    }

    fn decode(text: &str) -> Option<Command> {
        let mut words = text.split(' ');
        let id = u64::from_str_radix(words.next()?, 16).ok()?;
        let purpose = match words.next() {
            Some("undo") => Some(Purpose::Undo),
            Some("restore") => Some(Purpose::Restore),
            _ => None,
        };
        Some(Command { id, purpose })
    }
}

/// The names of a user's groups, separated by spaces.
///
/// White space within a name is written as its hexadecimal code between colons: `domain:20:admins`. The group database
/// allows no colon in a name, so that cannot be mistaken for another group.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct GroupNames(pub Vec<String>);

impl GroupNames {
    fn escape(name: &str) -> String {
        let mut word = String::new();
        for character in name.chars() {
            if character == ':' || character.is_whitespace() || character.is_control() {
                word += &format!(":{:x}:", u32::from(character));
            } else {
                word.push(character);
            }
        }
        word
    }

    fn unescape(word: &str) -> Option<String> {
        let mut parts = word.split(':');
        let mut name = parts.next()?.to_string();
        while let Some(code) = parts.next() {
            name.push(char::from_u32(u32::from_str_radix(code, 16).ok()?)?);
            name += parts.next()?;
        }
        Some(name)
    }
}

impl Value for GroupNames {
    fn encode(&self) -> String {
        self.0.iter().map(|name| GroupNames::escape(name)).collect::<Vec<_>>().encode()
    }

    fn decode(text: &str) -> Option<GroupNames> {
        let name = |word: &str| GroupNames::unescape(word).unwrap_or_else(|| word.to_string());
        Some(GroupNames(text.split_whitespace().map(name).collect()))
    }
}

/// The digests of the earlier configurations from which a copy derives, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Ancestors(pub Vec<String>);

impl Ancestors {
    /// How many ancestors a copy remembers. Each membership change adds at most one.
    pub const MAX: usize = 32;
}

impl Value for Ancestors {
    fn encode(&self) -> String {
        format!("ancestors={}", self.0.join(","))
    }

    fn decode(text: &str) -> Option<Ancestors> {
        let list = text.split_whitespace().find_map(|word| word.strip_prefix("ancestors="));
        let is_digest = |word: &&str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_hexdigit());
        let digests = list.unwrap_or_default().split(',').filter(is_digest);
        Some(Ancestors(digests.take(Ancestors::MAX).map(str::to_string).collect()))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reports {
    Wanted,
    /// A member runs upstream Pacemaker, which sends no reports.
    Unwanted,
}

impl Value for Reports {
    fn encode(&self) -> String {
        match self {
            Reports::Wanted => "minor".into(),
            Reports::Unwanted => "none".into(),
        }
    }

    fn decode(text: &str) -> Option<Reports> {
        Some(if text == "none" { Reports::Unwanted } else { Reports::Wanted })
    }
}

/// The configuration on a node's disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskReport {
    /// `admin_epoch` and `epoch`.
    pub epochs: (u32, u32),
}

impl Value for DiskReport {
    /// The first two words are unused.
    fn encode(&self) -> String {
        let (admin_epoch, epoch) = self.epochs;
        format!("0 0 {admin_epoch} {epoch}")
    }

    fn decode(text: &str) -> Option<DiskReport> {
        let mut epochs = text.split(' ').skip(2).map(|word| word.parse().ok());
        Some(DiskReport { epochs: (epochs.next()??, epochs.next()??) })
    }
}
