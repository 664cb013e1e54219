//! Users and groups for the event loops. A name service such as LDAP may hang; its previous answer is then used. Each
//! function returns `None` if there is no such answer.

use pacemaker_core::DAEMON_USER;
use sys::accounts;
use sys::background::Lookup;

use crate::endpoints::DAEMON_GROUP;

/// A user's name, or the uid of a user who has none.
pub fn user_name(uid: u32) -> Option<String> {
    static NAMES: Lookup<u32, String> = Lookup::new();
    // Agents connect as root, and recovery must not depend on a name service.
    if uid == 0 {
        return Some("root".to_string());
    }
    NAMES.latest(uid, |uid| accounts::user_name(*uid).unwrap_or_else(|| uid.to_string()))
}

pub fn groups_of(user: &str) -> Option<Vec<String>> {
    static GROUPS: Lookup<String, Vec<String>> = Lookup::new();
    GROUPS.latest(user.to_string(), |user| accounts::groups_of(user))
}

/// The cluster's user and group, each if it exists.
pub fn daemon_ids() -> Option<(Option<u32>, Option<u32>)> {
    static IDS: Lookup<(), (Option<u32>, Option<u32>)> = Lookup::new();
    IDS.latest((), |()| (accounts::user_id(DAEMON_USER), accounts::group_id(DAEMON_GROUP)))
}
