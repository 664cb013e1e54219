//! The environment of the user's checks and commands.
//!
//! They get the environment of Pacemaker's service, and the variables of a login. A test at setup runs over SSH, under sudo or
//! in pcsd, so it reconstructs that environment instead of passing on its own.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;

use nix::unistd::User;
use sys::env_file;

/// Searched after the service's own `PATH`, which may be short.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

#[derive(Debug, Clone)]
pub(crate) struct CommandEnvironment(BTreeMap<OsString, OsString>);

impl CommandEnvironment {
    /// For an agent, which has inherited the environment of the service.
    pub fn inherited() -> CommandEnvironment {
        CommandEnvironment::of(std::env::vars_os())
    }

    /// For any other process: what the service manager gives to all services, and the settings of Pacemaker.
    pub fn reconstructed() -> io::Result<CommandEnvironment> {
        // Without a service manager, there are no common variables.
        let common = sys::service::query(&["show-environment"]).ok().filter(|answer| answer.is_success());
        let mut texts = Vec::from_iter(common.map(|answer| answer.stdout_text().to_string()));
        for path in env_file::PACEMAKER_SETTINGS {
            texts.extend(env_file::read(path).map_err(|error| io::Error::other(format!("{path}: {error}")))?);
        }

        let assignments = texts.iter().flat_map(|text| env_file::assignments(text));
        Ok(CommandEnvironment::of(assignments.map(|(name, value)| (name.into(), value.into()))))
    }

    fn of(of_service: impl Iterator<Item = (OsString, OsString)>) -> CommandEnvironment {
        let mut variables = BTreeMap::from_iter(of_service);
        let path = variables.entry("PATH".into()).or_default();
        if !path.is_empty() {
            path.push(":");
        }
        path.push(PATH);
        CommandEnvironment(variables)
    }

    pub fn search_path(&self) -> OsString {
        self.0.get(&OsString::from("PATH")).cloned().unwrap_or_default()
    }

    /// All variables of a command that runs as this user, or else as the service's own.
    pub fn into_variables(mut self, user: Option<&User>) -> Vec<(OsString, OsString)> {
        if let Some(user) = user {
            self.0.extend(login_variables(user));
        } else if let Ok(Some(own)) = User::from_uid(nix::unistd::geteuid()) {
            // The administrator may have set these for the service.
            for (name, value) in login_variables(&own) {
                self.0.entry(name).or_insert(value);
            }
        }
        self.0.into_iter().collect()
    }
}

fn login_variables(user: &User) -> [(OsString, OsString); 3] {
    [
        ("HOME".into(), user.dir.clone().into()),
        ("USER".into(), user.name.clone().into()),
        ("LOGNAME".into(), user.name.clone().into()),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variables(of_service: &[(&str, &str)]) -> BTreeMap<OsString, OsString> {
        let pairs = of_service.iter().map(|(name, value)| (name.into(), value.into()));
        CommandEnvironment::of(pairs).into_variables(None).into_iter().collect()
    }

    #[test]
    fn a_command_gets_a_home_and_keeps_the_variables_of_the_service() {
        let own = User::from_uid(nix::unistd::geteuid()).unwrap().unwrap();
        let bare = variables(&[]);
        assert_eq!(bare[&OsString::from("HOME")], own.dir);
        assert_eq!(bare[&OsString::from("PATH")], PATH);

        let set = variables(&[("HOME", "/srv"), ("PATH", "/opt"), ("https_proxy", "proxy")]);
        assert_eq!(set[&OsString::from("HOME")], "/srv");
        assert_eq!(set[&OsString::from("PATH")], *format!("/opt:{PATH}"));
        assert_eq!(set[&OsString::from("https_proxy")], "proxy");
    }
}
