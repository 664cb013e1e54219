//! The SSH login of an administrator who runs a command with sudo. On most hosts root has no key and may not log in, so ssh
//! runs as that administrator, and uses sudo on the other host too.

use std::io::IsTerminal;
use std::process::Command;

use base::shell::quote;

use super::ssh::{KEY_REFUSED, Prompts};
use super::ssh_connection::{Route, run};

/// The user who has run sudo.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Administrator {
    pub name: String,
    pub(super) uid: u32,
    pub(super) gid: u32,
}

impl Administrator {
    /// `None` unless an ordinary user has started this process with sudo.
    pub fn of_process() -> Option<Administrator> {
        let id = |variable| std::env::var(variable).ok()?.parse().ok();
        let uid = id("SUDO_UID").filter(|uid| *uid != 0)?;
        Some(Administrator { name: sys::accounts::user_name(uid)?, uid, gid: id("SUDO_GID")? })
    }
}

/// A verified way to run commands as root on one host. It has no `Debug`, because it holds a password.
#[derive(Clone)]
pub(super) struct SudoLogin {
    route: Route,
    sudo_password: Option<String>,
}

impl SudoLogin {
    /// Logs in, and returns the message of ssh or sudo if that fails. `prompts` applies to ssh; the password of sudo is asked
    /// for at any terminal.
    pub fn open(
        user: Administrator,
        address: &str,
        prompts: Prompts,
        needs_known_key: bool,
    ) -> Result<SudoLogin, String> {
        let question = format!("[sudo] password for {} on {address}: ", user.name);
        let options = Vec::from_iter(needs_known_key.then(|| "-oStrictHostKeyChecking=yes".into()));
        let route = Route { runs_as: Some(user), options, address: address.into() };

        let is_terminal = std::io::stdin().is_terminal();
        let prompts = if is_terminal { prompts } else { Prompts::Never };
        if let Err(refusal) = route.command("true", prompts) {
            // At a terminal, ssh may always ask about an unknown key.
            if !is_terminal || needs_known_key || !refusal.contains(KEY_REFUSED) {
                return Err(refusal);
            }
            route.command("true", Prompts::Allowed)?;
        }

        let mut login = SudoLogin { route, sudo_password: None };
        if let Err(refusal) = run(&mut login.command("true")?, "") {
            if !is_terminal {
                return Err(refusal);
            }
            login.sudo_password = sys::console::ask(&mut std::io::stderr(), &question, false);
            run(&mut login.command("true")?, &login.input())?;
        }
        Ok(login)
    }

    /// A command that runs a shell script as root. Its input must begin with [`SudoLogin::input`].
    pub fn command(&self, script: &str) -> Result<Command, String> {
        // With -k, sudo ignores cached credentials. Otherwise it could leave the password in the script's input.
        let password = if self.sudo_password.is_some() { "-S -p ''" } else { "-n" };
        self.route.command(&format!("sudo -k {password} -H /bin/sh -c {}", quote(script)), Prompts::Never)
    }

    pub fn input(&self) -> String {
        self.sudo_password.as_ref().map(|password| format!("{password}\n")).unwrap_or_default()
    }
}
