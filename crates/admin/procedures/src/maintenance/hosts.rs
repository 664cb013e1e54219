//! What a rolling run does on the nodes, over the administrator's SSH login.
//!
//! Marker files below `/run` make each action safe to repeat: they show that a command has succeeded, and their loss shows
//! that the node has rebooted.

use std::time::Duration;

use admin::cluster::conf;
use admin::remote::Administrator;
use admin::remote::ssh::{DISCONNECTED, Prompts, Ssh};
use admin::{Env, Error, reports};
use base::shell::quote;
use sys::child::Spawn;

use super::inquiry::{self, Answer, Question, Topic};

const MARKERS: &str = "/run/relevo-rolling";
const LOG: &str = "/var/log/relevo-rolling.log";
const UNIT: &str = "relevo-rolling.service";
/// Only root can write there, and systemd can read it before other file systems are mounted.
const UNIT_DIRECTORY: &str = "/etc/corosync";
/// The start of the unit's line that enables the cluster's services again.
const ENABLE: &str = "ExecStartPre=-/usr/bin/env systemctl enable --no-reload";
/// The time limit of a script that does not wait for anything.
const SHORT_TIMEOUT_S: u64 = 60;
/// How long a node may take to start its enabled units after it accepts logins.
const BOOT_TIMEOUT_S: u64 = 50;
/// The variables that the local node takes from the caller.
const LOGIN_VARIABLES: [&str; 6] = ["PATH", "HOME", "USER", "LOGNAME", "SHELL", "LANG"];

reports! {
    enum HostReport {
        NotMember { node: String } = Other("{node} is not listed in corosync.conf under this name"),
        Failed { node: String, reason: String } = Other("{node}: {reason}"),
        NoLogin { reason: String } = Other(
            "{reason}\nEach node needs an SSH login without a password: as root, as the user who runs sudo, or as --ssh-user. If your SSH \
             configuration checks host keys, they must be known. To keep your SSH agent, use 'sudo --preserve-env=SSH_AUTH_SOCK'"
        ),
        WrongHost { node: String, actual: String } = Other("the SSH login for {node} leads to the node '{actual}'"),
        StillRunning { node: String, timeout_s: u64 } =
            Other("the command on {node} has not ended within {timeout_s} s and was left running; see {LOG} there"),
        Occupied { node: String } =
            Other("the command of an earlier run is still running on {node}; wait for its end, and see {LOG} there"),
        NotRebooted { node: String } = Other("{node} has not rebooted"),
    }
}

pub(super) struct Hosts {
    ssh: Ssh,
    members: Vec<String>,
    run_id: i64,
}

impl Hosts {
    pub fn new(env: &Env<'_>, user: Option<&str>, run_id: i64) -> Result<Hosts, Error> {
        let conf = conf::read(env.paths)?;
        let members = conf.node_labels();
        let mut ssh = Ssh::of_cluster(Some(&conf));
        if let Some(user) = user {
            ssh.users.extend(members.iter().map(|node| (node.clone(), user.to_string())));
        }
        Ok(Hosts { ssh, members, run_id })
    }

    pub fn local(&self) -> &str {
        &self.ssh.local
    }

    fn spawn(&self, node: &str, script: &str) -> Result<Spawn, Error> {
        // The name comes from the CIB, which must not be able to direct the administrator's login to another host.
        if !self.members.iter().any(|member| member == node) {
            return Err(Error::failed(HostReport::NotMember { node: node.into() }));
        }

        let ssh = &self.ssh;
        if ssh.users.is_empty() && Administrator::of_process().is_some() {
            ssh.log_in(node, Prompts::Never).map_err(|error| {
                Error::failed(HostReport::Failed { node: node.into(), reason: error.to_string() })
            })?;
        }

        let command = ssh.command(node, script, Prompts::Never);
        let spawn = Spawn::new(command.get_program()).args(command.get_args()).in_foreground();
        Ok(Spawn { stdin: Some(ssh.input(node).into()), ..spawn })
    }

    /// `None` if the node has an older release.
    pub fn inquire(&self, node: &str, topic: Topic) -> Result<Option<Answer>, Error> {
        let question = serde_json::json!(Question { node: node.into(), topic }).to_string();
        let script = format!("exec relevo rolling answer {}", quote(&question));
        let line = match self.spawn(node, &script)?.run(Duration::from_secs(inquiry::TIMEOUT_S)) {
            Ok(finished) if finished.code() == Some(base::ExitCode::USAGE.0) => return Ok(None),
            result => checked(node, result)?,
        };
        serde_json::from_str(&line).map_err(|error| {
            Error::failed(HostReport::Failed { node: node.into(), reason: error.to_string() })
        })
    }

    /// The last line that a script prints. A login script may print others before it.
    fn ask(&self, node: &str, script: &str) -> Result<String, Error> {
        checked(node, self.spawn(node, script)?.run(Duration::from_secs(SHORT_TIMEOUT_S)))
    }

    /// Verifies the login, and that it leads to this node: a reboot of another one would hit running services.
    pub fn check(&self, node: &str) -> Result<(), Error> {
        let answer = self.ask(node, "setsid --wait flock --version && relevo crm_node --name");
        let actual =
            answer.map_err(|error| Error::failed(HostReport::NoLogin { reason: error.to_string() }))?;
        if actual != node {
            return Err(Error::failed(HostReport::WrongHost { node: node.into(), actual }));
        }

        // A reboot would interrupt the package manager of an abandoned run.
        let script = format!("test ! -e {MARKERS}/lock || flock --nonblock {MARKERS}/lock true || echo busy");
        if self.ask(node, &script)? == "busy" {
            return Err(Error::failed(HostReport::Occupied { node: node.into() }));
        }
        Ok(())
    }

    /// Runs a command unless it has already succeeded under this `name`, after waiting for an earlier attempt to end.
    ///
    /// The command has its own session and writes to a file, so that a lost terminal cannot interrupt a package manager.
    pub fn run_once(&self, node: &str, name: &str, command: &str, timeout_s: u64) -> Result<(), Error> {
        let done = format!("{MARKERS}/{}.{name}", self.run_id);
        let script = format!(
            "set -e
            mkdir -p -m 700 {MARKERS}
            exec 9>{MARKERS}/lock
            flock 9
            if [ -e {done} ]; then exit 0; fi
            (umask 077; date >>{LOG})
            start=$(wc -c <{LOG})
            cd /
            /bin/sh -c {} </dev/null >>{LOG} 2>&1 9>&- || {{
                echo \"the command failed with exit status $?; its output is in {LOG}\"
                tail -c +$((start + 1)) {LOG} | tail -n 20
                exit 1
            }} >&2
            touch {done}",
            quote(command)
        );

        let detached = format!("exec setsid --fork --wait /bin/sh -c {}", quote(&script));
        let mut spawn = self.spawn(node, &detached)?;
        if node == self.local() {
            spawn = with_login_environment(spawn);
        }

        match spawn.run(Duration::from_secs(timeout_s)) {
            Err(sys::RunError::TimedOut(_)) => {
                Err(Error::failed(HostReport::StillRunning { node: node.into(), timeout_s }))
            }
            result => checked(node, result).map(drop),
        }
    }

    fn boot_marker(&self) -> String {
        format!("{MARKERS}/{}.boot", self.run_id)
    }

    /// Marks the present boot as the one that has to end.
    pub fn mark_boot(&self, node: &str) -> Result<(), Error> {
        self.ask(node, &format!("mkdir -p -m 700 {MARKERS} && touch {}", self.boot_marker())).map(drop)
    }

    /// Fails while the node is unreachable or shutting down.
    pub fn has_rebooted(&self, node: &str) -> Result<bool, Error> {
        let script = format!(
            "if [ -e {} ]; then systemctl is-system-running || true; else echo rebooted; fi",
            self.boot_marker()
        );
        match self.ask(node, &script)?.as_str() {
            "stopping" => Err(Error::failed(HostReport::NotRebooted { node: node.into() })),
            answer => Ok(answer == "rebooted"),
        }
    }

    pub fn require_rebooted(&self, node: &str) -> Result<(), Error> {
        if self.has_rebooted(node)? {
            Ok(())
        } else {
            Err(Error::failed(HostReport::NotRebooted { node: node.into() }))
        }
    }

    /// Reboots a node, whose next boot then continues this run.
    ///
    /// The cluster is disabled for that boot, so that the node is probed before it joins. If the reboot is refused, the unit is
    /// removed, because it would start the cluster at a later boot, such as one after fencing.
    pub fn reboot(&self, node: &str, timeout_s: u64, settle_s: u64) -> Result<(), Error> {
        let script = format!(
            "test -e {marker} || exit 0
            restore() {{ {restore}; }}
            restore || exit
            if [ -e {one_unit} ]; then names=relevo; else names='corosync pacemaker'; fi
            enabled=$(for name in $names; do systemctl --quiet is-enabled $name && printf ' %s' $name; done)
            umask 022
            printf %s {unit} \"${{enabled:+{ENABLE}$enabled}}\" '\n' >{UNIT_DIRECTORY}/{UNIT} &&
                systemctl enable {UNIT_DIRECTORY}/{UNIT} &&
                {{ test -z \"$enabled\" || systemctl disable $enabled; }} &&
                systemctl reboot
            status=$?
            if [ $status -gt 0 ] && [ $status -lt 128 ]; then restore; exit 1; fi",
            marker = self.boot_marker(),
            one_unit = sys::service::ONE_UNIT_MARKER,
            restore = restore_script(),
            unit = quote(&self.unit(timeout_s, settle_s)),
        );
        match self.spawn(node, &script)?.run(Duration::from_secs(SHORT_TIMEOUT_S)) {
            // The shutdown may end the connection or the program before it has answered.
            Ok(finished) if matches!(finished.code(), None | Some(DISCONNECTED)) => Ok(()),
            Err(sys::RunError::TimedOut(_)) => Ok(()),
            result => checked(node, result).map(drop),
        }
    }

    /// Starts the cluster's services, which need not be enabled at boot.
    pub fn start_cluster(&self, node: &str) -> Result<(), Error> {
        self.ask(node, "relevo pcs cluster start").map(drop)
    }

    /// Writes the attributes to the CIB that a node has set with a delay, such as `pingd`.
    pub fn publish_attributes(&self, node: &str) -> Result<(), Error> {
        self.ask(node, "relevo attrd_updater --refresh").map(drop)
    }

    fn unit(&self, timeout_s: u64, settle_s: u64) -> String {
        format!(
            "[Unit]\n\
             Description=Return this node to service after 'relevo rolling --reboot'\n\
             Wants=network-online.target\n\
             After=network-online.target pacemaker.service\n\
             [Install]\n\
             WantedBy=multi-user.target\n\
             [Service]\n\
             ExecStart=/usr/bin/env relevo rolling after-boot {} --timeout {timeout_s} --settle {settle_s}\n",
            self.run_id
        )
    }

    /// Undoes what [`Hosts::reboot`] has prepared, when the node has started its enabled units.
    pub fn finish_boot(&self, node: &str) -> Result<(), Error> {
        let script =
            format!("timeout {BOOT_TIMEOUT_S} systemctl is-system-running --wait; {}", restore_script());
        self.ask(node, &script).map(drop)
    }
}

/// Enables the cluster's services if they were enabled, and removes the unit.
fn restore_script() -> String {
    format!(
        "if enabled=$(sed -n 's|^{ENABLE}||p' {UNIT_DIRECTORY}/{UNIT} 2>/dev/null); then
            test -z \"$enabled\" || systemctl enable --no-reload $enabled || exit
            systemctl disable --no-reload {UNIT}
            rm -f {UNIT_DIRECTORY}/{UNIT}
        fi"
    )
}

/// A command must behave alike on all nodes, and an SSH login passes none of the caller's variables on.
fn with_login_environment(mut spawn: Spawn) -> Spawn {
    let text = std::fs::read_to_string("/etc/environment").unwrap_or_default();
    let lines = text
        .lines()
        .map(|line| line.trim().trim_start_matches("export "))
        .filter(|line| !line.starts_with('#'));
    let configured: Vec<_> =
        lines.filter_map(|line| line.split_once('=')).filter(|(name, _)| *name != "PATH").collect();

    for (name, _) in std::env::vars_os() {
        if LOGIN_VARIABLES.iter().chain(configured.iter().map(|(own, _)| own)).all(|kept| name != *kept) {
            spawn = spawn.without_env(name);
        }
    }
    for (name, value) in configured {
        spawn = spawn.env(name, value.trim_matches(['"', '\'']));
    }
    spawn
}

fn checked(node: &str, result: Result<sys::Finished, sys::RunError>) -> Result<String, Error> {
    let reason = match result {
        Ok(finished) if finished.is_success() => {
            return Ok(finished.stdout_text().lines().last().unwrap_or_default().into());
        }
        Ok(finished) if finished.stderr.is_empty() => {
            "the connection or the command ended without a message".into()
        }
        Ok(finished) => finished.stderr_text().trim().into(),
        Err(error) => error.to_string(),
    };
    Err(Error::failed(HostReport::Failed { node: node.into(), reason }))
}
