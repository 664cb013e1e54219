//! Shows and changes the permissions on the local cluster.

use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;

use pcsd_client::settings::{Entry, Settings};
use pcsd_client::shared::{self, Rights, SharedFile};
use privileges::{Permission, Privilege};
use serde_json::{Map, Value, json};
use web::Permit;

use crate::auth::access;
use crate::auth::access::is_allowed;
use crate::auth::user::User;
use crate::peers::convergence::{self, Round, Unstored};

/// The permissions that each permission implies.
const IMPLIED: [(&str, &[&str]); 2] = [("write", &["read"]), ("full", &["read", "write", "grant"])];

/// The entries, groups first and then by name.
fn entries(directory: &Path) -> Result<Vec<Entry>, shared::Error> {
    let mut entries = shared::load::<Settings>(directory)?.permissions;
    entries.sort_by_key(|entry| (entry.kind(), entry.name.clone()));
    Ok(entries)
}

/// The permissions, with the labels and descriptions that pcs-web-ui shows.
///
/// # Errors
/// If the file is unreadable or damaged.
pub fn get(directory: &Path) -> Result<Value, shared::Error> {
    let entries: Vec<Value> = entries(directory)?.iter().map(Entry::to_json).collect();
    let kind =
        |code: &str, label: &str, text: &str| json!({"code": code, "label": label, "description": text});
    Ok(json!({
        "user_types": [kind("user", "User", ""), kind("group", "Group", "")],
        "permission_types": [
            kind("read", "Read", "View the cluster's status and configuration"),
            kind("write", "Write", "Modify the cluster, except permissions and ACLs"),
            kind("grant", "Grant", "Modify permissions and ACLs"),
            kind("full", "Full", "Unrestricted access, including nodes, keys and certificates"),
        ],
        "permissions_dependencies": {"also_allows": IMPLIED.iter().copied().collect::<std::collections::BTreeMap<_, _>>()},
        "users_permissions": entries,
    }))
}

/// Why a change of permissions is refused.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error(r#"{{"status":"bad_json"}}"#)]
    InvalidJson,
    #[error("Missing user name")]
    MissingName,
    #[error("Missing user type")]
    MissingType,
    #[error("Unknown user type '{0}'")]
    UnknownType(String),
    #[error("Duplicate permissions for {kind} {name}")]
    Duplicate { kind: String, name: String },
    #[error("Unknown permission '{0}'")]
    UnknownPermission(String),
    #[error(
        "Permission denied\nOnly hacluster and users with Full permission can grant or revoke Full permission."
    )]
    NeedsFull,
    /// The user had the permission only in this node's outdated copy.
    #[error("Permission denied")]
    NeedsGrant,
    #[error("Unable to save permissions: {reason}")]
    NotSaved { reason: String },
}

impl From<convergence::Error> for Refusal {
    fn from(error: convergence::Error) -> Refusal {
        Refusal::NotSaved { reason: error.to_string() }
    }
}

/// A change that this node has stored. It is displayed as its warnings, one on each line.
#[derive(Debug)]
pub struct Saved {
    /// What the request copied from this node's outdated list, and was left out.
    outdated: Rights,
    /// What another node had granted, and the request has replaced.
    overwritten: Rights,
    unstored: Unstored,
}

impl fmt::Display for Saved {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (rights, fate) in [
            (&self.outdated, "were withdrawn on another node, and stay withdrawn"),
            (&self.overwritten, "were granted on another node, and are not in the saved list"),
        ] {
            if !rights.is_empty() {
                let list = Vec::from_iter(rights.iter().map(String::as_str)).join(", ");
                writeln!(f, "Warning: these permissions {fate}: {list}")?;
            }
        }
        self.unstored.fmt(f)
    }
}

/// Parses the entries of a form. Their keys are ignored.
fn read(data: &Value) -> Result<Vec<Entry>, Refusal> {
    let empty = Map::new();
    let given = data.get("permissions").and_then(Value::as_object).unwrap_or(&empty);
    let mut entries: Vec<Entry> = Vec::new();
    for entry in given.values() {
        let text = |name: &str| entry.get(name).and_then(Value::as_str).unwrap_or("").trim().to_string();
        let (name, kind) = (text("name"), text("type"));
        if name.is_empty() {
            return Err(Refusal::MissingName);
        }
        if kind.is_empty() {
            return Err(Refusal::MissingType);
        }
        if !matches!(kind.as_str(), "user" | "group") {
            return Err(Refusal::UnknownType(kind));
        }
        if entries.iter().any(|known| known.name == name && known.kind() == kind) {
            return Err(Refusal::Duplicate { kind, name });
        }
        let mut new = Entry { is_group: kind == "group", name, allow: Vec::new() };
        let wanted = entry.get("allow").and_then(Value::as_object).into_iter().flatten();
        for (access, _) in wanted.filter(|(_, is_on)| *is_on == "1") {
            let permission = Permission::from_name(access);
            new.allow.push(permission.ok_or_else(|| Refusal::UnknownPermission(access.clone()))?);
        }
        new.allow = new.effective().collect();
        entries.push(new);
    }
    Ok(entries)
}

fn with_everything(settings: &Settings) -> BTreeSet<(bool, &str)> {
    let all = settings.permissions.iter().filter(|entry| entry.allows(Permission::Full));
    all.map(|entry| (entry.is_group, entry.name.as_str())).collect()
}

/// The settings that a change replaces. A damaged file grants nothing, and the superuser may replace it.
fn present(directory: &Path) -> Result<Settings, Refusal> {
    match shared::load(directory) {
        Err(shared::Error::Damaged(_)) => Ok(Settings { permissions: Vec::new(), ..Settings::default() }),
        other => other.map_err(|error| Refusal::NotSaved { reason: error.to_string() }),
    }
}

fn requested(text: &str) -> Result<Vec<Entry>, Refusal> {
    read(&serde_json::from_str(text).map_err(|_| Refusal::InvalidJson)?)
}

fn check_full(directory: &Path, user: &User, old: &Settings, new: &Settings) -> Result<(), Refusal> {
    if with_everything(old) != with_everything(new) && !is_allowed(directory, user, Permission::Full) {
        return Err(Refusal::NeedsFull);
    }
    Ok(())
}

/// Saves the permissions on all nodes that can be reached.
///
/// # Errors
/// [`Refusal`].
pub async fn set(directory: &Path, user: &User, text: &str) -> Result<Saved, Refusal> {
    let permissions = requested(text)?;
    let seen = present(directory)?;

    let round = Round::begin(directory).await?;
    if !access::may(directory, user, Privilege::ChangePermissions) {
        return Err(Refusal::NeedsGrant);
    }

    // A request has the whole list, which its sender has built from this node's copy.
    let old = present(directory)?;
    let mut new = Settings { permissions, ..old.clone() };
    let outdated = &(&seen.rights() - &old.rights()) & &new.rights();
    new.withdraw(&outdated, None);
    check_full(directory, user, &old, &new)?;

    let overwritten = &(&old.rights() - &seen.rights()) - &new.rights();
    Ok(Saved { outdated, overwritten, unstored: round.change(&old, new).await? })
}

/// The permissions that the user would lose through this change.
///
/// # Errors
/// The same [`Refusal`] as from [`set`].
pub fn losses(directory: &Path, user: &User, text: &str) -> Result<Vec<&'static str>, Refusal> {
    let old = present(directory)?;
    let new = Settings { permissions: requested(text)?, ..old.clone() };
    check_full(directory, user, &old, &new)?;

    let after = access::given_by(&new, user);
    let mut before = access::given_by(&old, user);
    before.retain(|name| !after.contains(name));
    Ok(before)
}

/// The entries as the web UI shows them. An unreadable or damaged file grants nothing, so it has none.
pub fn permits(directory: &Path) -> Vec<Permit> {
    let permit = |entry: Entry| Permit {
        is_group: entry.is_group,
        allow: Permission::ALL.into_iter().filter(|right| entry.allow.contains(right)).collect(),
        name: entry.name,
        groups: Vec::new(),
    };
    entries(directory).unwrap_or_default().into_iter().map(permit).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::auth::access::SUPERUSER;

    fn user(name: &str) -> User {
        User { name: name.into(), groups: vec!["haclient".into()] }
    }

    /// The directory has no known hosts, so no other node is contacted.
    fn set(directory: &Path, user: &User, text: &str) -> Result<Saved, Refusal> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(super::set(directory, user, text))
    }

    #[test]
    fn granting_full_requires_full() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().to_owned();
        let give = |by: &str, access: &str| {
            let data = json!({"permissions": {"0": {"name": "alice", "type": "user", "allow": {access: "1", "read": "0"}},
                "1": {"name": "haclient", "type": "group", "allow": {"grant": "1"}}}});
            set(&directory, &user(by), &data.to_string())
        };
        give("bob", "write").unwrap();
        let found = get(&directory).unwrap();
        assert_eq!(
            found["users_permissions"][1],
            json!({"type": "user", "name": "alice", "allow": ["read", "write"]})
        );
        assert!(matches!(give("bob", "full"), Err(Refusal::NeedsFull)));
        // Bob's permissions come from the group. Without them he cannot even read.
        let less =
            json!({"permissions": {"0": {"name": "haclient", "type": "group", "allow": {"read": "1"}}}});
        assert_eq!(losses(&directory, &user("bob"), &less.to_string()), Ok(vec!["grant"]));
        assert_eq!(losses(&directory, &user(SUPERUSER), r#"{"permissions": {}}"#), Ok(vec![]));
        let seen = permits(&directory);
        assert_eq!((seen[0].name.as_str(), seen[0].is_group, seen[1].allow.len()), ("haclient", true, 2));
        give(SUPERUSER, "full").unwrap();
        assert_eq!(present(&directory).unwrap().data_version, 2);
        assert!(matches!(give("bob", "read"), Err(Refusal::NeedsFull)), "to take it away as well");
        for (wrong, why) in [
            (json!({"0": {"type": "user"}}), "Missing user name"),
            (json!({"0": {"name": "a", "type": "x"}}), "Unknown user type 'x'"),
            (json!({"0": {"name": "a", "type": "user", "allow": {"all": "1"}}}), "Unknown permission 'all'"),
            (
                json!({"0": {"name": "a", "type": "user"}, "1": {"name": "a", "type": "user"}}),
                "Duplicate permissions for user a",
            ),
        ] {
            let refusal = set(&directory, &user("bob"), &json!({ "permissions": wrong }).to_string());
            assert_eq!(refusal.unwrap_err().to_string(), why);
        }
    }
}
