//! User and group lookup through the system's name services: `/etc/passwd`, LDAP, SSSD and so on.

use std::ffi::CString;
use std::io;
use std::path::PathBuf;

use nix::unistd::{Gid, Group, Uid, User, getgrouplist};

/// The UID of a user.
pub fn user_id(name: &str) -> Option<u32> {
    User::from_name(name).ok().flatten().map(|user| user.uid.as_raw())
}

/// The name of a user.
pub fn user_name(id: u32) -> Option<String> {
    User::from_uid(Uid::from_raw(id)).ok().flatten().map(|user| user.name)
}

/// The home directory of a user.
pub fn home(name: &str) -> Option<PathBuf> {
    User::from_name(name).ok().flatten().map(|user| user.dir)
}

/// What `/etc/shadow` says about an account's password. It has no `Debug`, because it holds the hash.
#[derive(Clone, PartialEq, Eq)]
pub struct Shadow {
    /// It starts with `!` if the password is locked.
    pub hash: String,
    /// The day on which the account expires; empty if it does not.
    pub expiry: String,
}

/// `None` for an account that is not in `/etc/shadow`, such as one of a directory service.
///
/// # Errors
/// When the file cannot be read, as by any user but root.
pub fn shadow(name: &str) -> io::Result<Option<Shadow>> {
    let bytes = std::fs::read("/etc/shadow")?;
    let text = String::from_utf8_lossy(&bytes);
    let Some(line) = text.lines().find(|line| line.split(':').next() == Some(name)) else { return Ok(None) };

    let field = |index| line.split(':').nth(index).unwrap_or_default().to_string();
    Ok(Some(Shadow { hash: field(1), expiry: field(7) }))
}

/// The GID of a group.
pub fn group_id(name: &str) -> Option<u32> {
    Group::from_name(name).ok().flatten().map(|group| group.gid.as_raw())
}

/// Names of a user's groups, including the primary group. An unknown user has none.
pub fn groups_of(user: &str) -> Vec<String> {
    let Some(own) = User::from_name(user).ok().flatten() else { return Vec::new() };
    let Ok(name) = CString::new(user) else { return Vec::new() };
    let ids: Vec<Gid> = getgrouplist(&name, own.gid).unwrap_or_default();
    ids.into_iter().filter_map(|id| Group::from_gid(id).ok().flatten()).map(|group| group.name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_is_found_and_unknown_users_are_not() {
        assert_eq!(user_id("root"), Some(0));
        assert_eq!(user_name(0).as_deref(), Some("root"));
        assert_eq!(group_id("root"), Some(0));
        assert!(groups_of("root").contains(&"root".to_string()));
        for nobody in ["no-such-user", "", "a\0b"] {
            assert_eq!((user_id(nobody), group_id(nobody)), (None, None));
            assert!(groups_of(nobody).is_empty());
        }
    }
}
