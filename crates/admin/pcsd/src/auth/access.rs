//! Checks a user's permissions against `pcs_settings.conf`.

use std::path::Path;

use pcsd_client::settings::Settings;
use pcsd_client::shared;
use privileges::{Permission, Privilege, Requirement};

use crate::auth::user::User;

/// Has all permissions, regardless of the file.
pub const SUPERUSER: &str = "hacluster";

/// Whether an authenticated user has a privilege on the local cluster.
pub fn may(directory: &Path, user: &User, privilege: Privilege) -> bool {
    match privilege.requirement() {
        Requirement::Nothing | Requirement::Login => true,
        Requirement::Has(permission) => is_allowed(directory, user, permission),
        Requirement::Superuser => user.name == SUPERUSER,
    }
}

/// A user's permissions, named as in the file. The superuser has an additional one.
pub fn given(directory: &Path, user: &User) -> Vec<&'static str> {
    named(user, |access| is_allowed(directory, user, access))
}

/// A user's permissions under the given settings.
pub fn given_by(settings: &Settings, user: &User) -> Vec<&'static str> {
    named(user, |access| user.name == SUPERUSER || allows(settings, user, access))
}

fn named(user: &User, may: impl Fn(Permission) -> bool) -> Vec<&'static str> {
    let own = Permission::ALL.into_iter().filter(|permission| may(*permission)).map(Permission::name);
    own.chain((user.name == SUPERUSER).then_some("superuser")).collect()
}

/// Whether a user has a permission on the local cluster.
pub fn is_allowed(directory: &Path, user: &User, access: Permission) -> bool {
    if user.name == SUPERUSER {
        return true;
    }
    // An unreadable or damaged file grants nothing.
    shared::load(directory).is_ok_and(|settings| allows(&settings, user, access))
}

fn allows(settings: &Settings, user: &User, access: Permission) -> bool {
    settings.permissions.iter().any(|entry| {
        let concerns =
            if entry.is_group { user.groups.contains(&entry.name) } else { entry.name == user.name };
        concerns && entry.allows(access)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: [Permission; 4] = Permission::ALL;

    fn alice() -> User {
        User { name: "alice".into(), groups: vec!["users".into(), "haclient".into()] }
    }

    fn given(file: &str) -> Vec<Permission> {
        let scratch = tempfile::tempdir().unwrap();
        std::fs::write(scratch.path().join("pcs_settings.conf"), file).unwrap();
        ALL.into_iter().filter(|access| is_allowed(scratch.path(), &alice(), *access)).collect()
    }

    fn file(kind: &str, name: &str, allow: &str) -> String {
        format!(
            r#"{{"format_version": 2, "data_version": 3, "clusters": [], "permissions": {{"local_cluster":
                [{{"type": "{kind}", "name": "{name}", "allow": [{allow}]}}]}}}}"#
        )
    }

    #[test]
    fn permissions_of_users_and_groups() {
        assert_eq!(given(&file("user", "alice", r#""read""#)), [Permission::Read]);
        assert_eq!(given(&file("group", "users", r#""write""#)), [Permission::Read, Permission::Write]);
        assert_eq!(
            given(&file("user", "alice", r#""grant", "read""#)),
            [Permission::Read, Permission::Grant]
        );
        assert_eq!(given(&file("group", "haclient", r#""full""#)), ALL);
        assert_eq!(given(&file("user", "haclient", r#""full""#)), [], "a group's name is no user's");
        assert_eq!(given(&file("group", "others", r#""full""#)), []);
    }

    #[test]
    fn default_permissions() {
        let usual = [Permission::Read, Permission::Write, Permission::Grant];
        assert_eq!(given("[]"), usual, "the oldest format");
        assert_eq!(given(r#"{"format_version": 2}"#), []);
        assert_eq!(given("damaged"), []);
        assert_eq!(given(""), []);
        let nowhere = Path::new("/nonexistent");
        assert_eq!(ALL.map(|access| is_allowed(nowhere, &alice(), access)), [true, true, true, false]);
        let stranger = User { name: "bob".into(), groups: vec!["users".into()] };
        assert!(!is_allowed(nowhere, &stranger, Permission::Read));
        let superuser = User { name: SUPERUSER.into(), groups: vec![] };
        assert!(is_allowed(nowhere, &superuser, Permission::Full));
    }
}
