//! What a rolling run does on the nodes, over the administrator's SSH login.
//!
//! Marker files below `/run` make each action safe to repeat: they show that a command has succeeded, and their loss shows
//! that the node has rebooted.

use std::time::Duration;

use base::shell::quote;
use sys::child::Spawn;

use crate::cluster::conf;
use crate::remote::ssh::{Prompts, Ssh};
use crate::{Env, Error, reports};

const MARKERS: &str = "/run/relevo-rolling";
const LOG: &str = "/var/log/relevo-rolling.log";
const UNIT: &str = "relevo-rolling.service";
/// Only root can write there, and systemd can read it before other file systems are mounted.
const UNIT_DIRECTORY: &str = "/etc/corosync";
/// The time limit of a script that does not wait for anything.
const SHORT_TIMEOUT_S: u64 = 60;
/// The exit status of ssh when it has lost the connection.
const DISCONNECTED: i32 = 255;

reports! {
    enum HostReport {
        NotMember { node: String } = Other("{node} is not listed in corosync.conf under this name"),
        Failed { node: String, reason: String } = Other("{node}: {reason}"),
        NoLogin { reason: String } = Other(
            "{reason}\nEach node needs an SSH login without a password: as root, or as --ssh-user with sudo"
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
        let command = self.ssh.command(node, script, Prompts::Never);
        Ok(Spawn::new(command.get_program()).args(command.get_args()).in_foreground())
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
        match self.spawn(node, &detached)?.run(Duration::from_secs(timeout_s)) {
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

    pub fn reboot(&self, node: &str) -> Result<(), Error> {
        let script = format!("if [ -e {} ]; then exec systemctl reboot; fi", self.boot_marker());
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

    /// Makes the next boot of the local node continue this run.
    pub fn install_unit(&self, timeout_s: u64, settle_s: u64) -> Result<(), Error> {
        let unit = format!(
            "[Unit]\n\
             Description=Return this node to service after 'relevo rolling --reboot'\n\
             Wants=network-online.target\n\
             After=network-online.target pacemaker.service\n\
             [Service]\n\
             ExecStart=/usr/bin/env relevo rolling after-boot {} --timeout {timeout_s} --settle {settle_s}\n\
             [Install]\n\
             WantedBy=multi-user.target\n",
            self.run_id
        );
        let path = format!("{UNIT_DIRECTORY}/{UNIT}");
        self.ask(
            self.local(),
            &format!("umask 022 && printf %s {} >{path} && systemctl enable {path}", quote(&unit)),
        )
        .map(drop)
    }

    pub fn remove_unit(&self) -> Result<(), Error> {
        self.ask(
            self.local(),
            &format!("systemctl disable --no-reload {UNIT}; rm -f {UNIT_DIRECTORY}/{UNIT}"),
        )
        .map(drop)
    }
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
