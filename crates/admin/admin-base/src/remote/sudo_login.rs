//! The SSH login of an administrator who runs a command with sudo. On most hosts root has no key and may not log in, so ssh
//! runs as that administrator, and uses sudo on the other host too.

use std::io::{BufRead, BufReader, IsTerminal, Write};
use std::process::{Child, Command, Stdio};

use base::shell::quote;

use super::ssh::{CLIENT_OPTIONS, KEY_REFUSED, Prompts, host_key_option};

/// What the other host prints once a shared connection is open.
const CONNECTED: &str = "relevo-connected";

/// The user who has run sudo.
#[derive(Debug)]
pub struct Administrator {
    name: String,
    uid: u32,
    gid: u32,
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
pub(super) struct SudoLogin {
    user: Administrator,
    address: String,
    options: Vec<String>,
    sudo_password: Option<String>,
    /// An ssh that has asked for a password, and whose connection the later ones use. It ends when this process does.
    shared_connection: Option<Child>,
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
        let mut login = SudoLogin {
            user,
            address: address.into(),
            options: Vec::new(),
            sudo_password: None,
            shared_connection: None,
        };

        // At a terminal, a password may follow, so ssh asks about an unknown key as the user has configured it.
        let is_terminal = std::io::stdin().is_terminal();
        if needs_known_key {
            login.options.push("-oStrictHostKeyChecking=yes".into());
        } else if !is_terminal {
            let option = host_key_option(login.client(), address);
            login.options.extend(option.map(String::from));
        }

        if let Err(refusal) = run(&mut login.unprivileged("true"), "") {
            let lacks_password = prompts == Prompts::Allowed && refusal.contains("Permission denied");
            let lacks_key = !needs_known_key && refusal.contains(KEY_REFUSED);
            let may_ask = is_terminal && (lacks_password || lacks_key);
            if !may_ask || !login.share_connection() {
                return Err(refusal);
            }
        }

        if let Err(refusal) = run(&mut login.command("true"), "") {
            if !is_terminal {
                return Err(refusal);
            }
            let question = format!("[sudo] password for {} on {address}: ", login.user.name);
            login.sudo_password = sys::console::ask(&mut std::io::stderr(), &question, false);
            run(&mut login.command("true"), &login.input())?;
        }
        Ok(login)
    }

    /// The user's configuration can make ssh run other programs, so it must not run as root.
    fn client(&self) -> Command {
        let mut command = Command::new("setpriv");
        command.arg(format!("--reuid={}", self.user.uid)).arg(format!("--regid={}", self.user.gid));
        command.args(["--init-groups", "ssh"]).args(&self.options);
        command
    }

    fn unprivileged(&self, line: &str) -> Command {
        let mut command = self.client();
        command.args(CLIENT_OPTIONS).args(["-oBatchMode=yes", "--", &self.address, line]);
        command
    }

    /// Lets ssh ask about the host key, and for a password or a passphrase, once for all commands. Returns whether the login has succeeded.
    fn share_connection(&mut self) -> bool {
        self.options.push(format!("-oControlPath=~/.ssh/relevo-{}-%h", std::process::id()));
        let mut command = self.client();
        command.args(CLIENT_OPTIONS).args(["-M", "-oControlPersist=no", "--", &self.address]);
        command.arg(format!("echo {CONNECTED}; cat"));
        self.shared_connection = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().ok();

        let output = self.shared_connection.as_mut().and_then(|ssh| ssh.stdout.as_mut());
        output.is_some_and(|output| {
            BufReader::new(output).lines().map_while(Result::ok).any(|line| line.ends_with(CONNECTED))
        })
    }

    /// A command that runs a shell script as root. Its input must begin with [`SudoLogin::input`].
    pub fn command(&self, script: &str) -> Command {
        // With -k, sudo ignores cached credentials. Otherwise it could leave the password in the script's input.
        let password = if self.sudo_password.is_some() { "-S -p ''" } else { "-n" };
        self.unprivileged(&format!("sudo -k {password} -H /bin/sh -c {}", quote(script)))
    }

    pub fn input(&self) -> String {
        self.sudo_password.as_ref().map(|password| format!("{password}\n")).unwrap_or_default()
    }
}

/// The output of a command, or its error message.
pub(super) fn run(command: &mut Command, input: &str) -> Result<String, String> {
    let not_run = |error| format!("could not run ssh: {error}");
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().map_err(not_run)?;
    if let Some(mut stdin) = child.stdin.take() {
        // If ssh fails, it does not read its input; its message then has the cause.
        let _ = stdin.write_all(input.as_bytes());
    }

    let output = child.wait_with_output().map_err(not_run)?;
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).trim().into());
    }
    Ok(String::from_utf8_lossy(&output.stdout).into())
}
