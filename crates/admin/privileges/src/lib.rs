//! Who may do what through pcsd.
//!
//! One operation can be reached in several ways: as a pcs command of a user other than root, a `/remote/` call, a call of the
//! API, or a route of its own. [`TABLE`] lists them all under the [`Privilege`] that they use, and gives that privilege one
//! [`Requirement`]. An [`Entrance`] that is not listed is not served. An action of the web UI names its privilege in its own
//! definition. The worker that runs an operation checks the privilege again.

mod table;

pub use table::{Privilege, TABLE};

/// A permission in `pcs_settings.conf`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Permission {
    Read,
    Write,
    Grant,
    Full,
}

impl Permission {
    pub const ALL: [Permission; 4] =
        [Permission::Read, Permission::Write, Permission::Grant, Permission::Full];

    /// Its name in the file and in the API.
    pub fn name(self) -> &'static str {
        match self {
            Permission::Read => "read",
            Permission::Write => "write",
            Permission::Grant => "grant",
            Permission::Full => "full",
        }
    }

    pub fn from_name(name: &str) -> Option<Permission> {
        Permission::ALL.into_iter().find(|permission| permission.name() == name)
    }

    /// Whether this permission implies the other.
    pub fn includes(self, other: Permission) -> bool {
        self == other || self == Permission::Full || (self == Permission::Write && other == Permission::Read)
    }
}

/// What a user needs for a privilege.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Requirement {
    Nothing,
    /// Being an authenticated member of `haclient`.
    Login,
    Has(Permission),
    /// Being the user `hacluster`.
    Superuser,
}

/// A way to ask pcsd for something.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entrance<'a> {
    /// The words of a pcs command that pcsd runs for a local user, or in the table a pattern for them.
    Command(&'a str),
    /// The name of a `/remote/` call.
    Remote(&'a str),
    /// The type of a file in the calls `put_file` and `remove_file`.
    File(&'a str),
    /// The name of a call in version 2 of the API.
    Api(&'a str),
    /// The path of an HTTP route, as the router has it.
    Route(&'a str),
}

impl Entrance<'_> {
    /// The privilege that it uses; `None` if the table does not list it.
    pub fn privilege(self) -> Option<Privilege> {
        let rule = TABLE.iter().find(|rule| rule.entrances().any(|listed| listed == self));
        rule.map(|rule| rule.privilege)
    }
}

/// The privilege that a pcs command uses. A pattern that ends in `...` matches one or more further words.
pub fn of_command(words: &[String]) -> Option<Privilege> {
    let matches = |entrance| {
        let Entrance::Command(pattern) = entrance else { return false };
        let start: Vec<&str> = pattern.trim_end_matches(" ...").split(' ').collect();
        let has_length =
            if pattern.ends_with("...") { words.len() > start.len() } else { words.len() == start.len() };
        has_length && words.iter().zip(start).all(|(word, known)| word == known)
    };
    TABLE.iter().find(|rule| rule.entrances().any(matches)).map(|rule| rule.privilege)
}

/// The privileges that setting these cluster properties uses. Enabling or disabling ACLs counts as changing them.
pub fn of_properties<'a>(names: impl IntoIterator<Item = &'a str>) -> Vec<Privilege> {
    let of_name = |name: &str| match name.eq_ignore_ascii_case("enable-acl") {
        true => Privilege::ChangeAcls,
        false => Privilege::Configure,
    };
    let found: Vec<Privilege> = names.into_iter().map(of_name).collect();
    if found.is_empty() { vec![Privilege::Configure] } else { found }
}

/// A privilege and its entrances. Commands are separated by commas, and other names by white space.
#[derive(Debug)]
pub struct Rule {
    pub privilege: Privilege,
    commands: &'static str,
    remote: &'static str,
    files: &'static str,
    api: &'static str,
    routes: &'static str,
}

impl Rule {
    pub fn entrances(&self) -> impl Iterator<Item = Entrance<'static>> {
        let commands = self.commands.split(',').map(str::trim).filter(|pattern| !pattern.is_empty());
        (commands.map(Entrance::Command))
            .chain(self.remote.split_whitespace().map(Entrance::Remote))
            .chain(self.files.split_whitespace().map(Entrance::File))
            .chain(self.api.split_whitespace().map(Entrance::Api))
            .chain(self.routes.split_whitespace().map(Entrance::Route))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_entrance_is_listed_twice() {
        let all: Vec<Entrance<'_>> = TABLE.iter().flat_map(Rule::entrances).collect();
        for (index, entrance) in all.iter().enumerate() {
            assert!(!all[..index].contains(entrance), "{entrance:?}");
        }
    }

    #[test]
    fn only_known_commands_have_a_privilege() {
        let of = |line: &str| of_command(&line.split(' ').map(str::to_string).collect::<Vec<_>>());
        assert_eq!(of("cluster start"), Some(Privilege::ControlServices));
        assert_eq!(of("cluster start n1"), Some(Privilege::Forward));
        assert_eq!(of("cluster destroy"), Some(Privilege::ChangeMembership));
        assert_eq!(of("status"), Some(Privilege::View));
        for wrong in ["status resources", "cluster", "resource create", "", "cluster cib", "--worker"] {
            assert_eq!(of(wrong), None, "{wrong}");
        }
    }
}
