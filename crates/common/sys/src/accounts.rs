//! User and group lookup through the system's name services: `/etc/passwd`, LDAP, SSSD and so on.

use std::ffi::CString;

use nix::unistd::{Gid, Group, Uid, User, getgrouplist};

/// The UID of a user.
pub fn user_id(name: &str) -> Option<u32> {
    User::from_name(name).ok().flatten().map(|user| user.uid.as_raw())
}

/// The name of a user.
pub fn user_name(id: u32) -> Option<String> {
    User::from_uid(Uid::from_raw(id)).ok().flatten().map(|user| user.name)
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
