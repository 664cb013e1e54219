//! The quorum device of `crm cluster init`.

use admin::quorum::device::{self, DeviceOptions};
use admin::remote::ssh::Prompts;
use admin::{Env, Paths};

use super::dialogue::Dialogue;
use super::{ClusterError, services};
use crate::Error;
use crate::flags::{FlagError, Parsed};
use crate::levels::sbd::setup as sbd;
use crate::output::info;
use crate::peers::{Peers, user_and_host};
use crate::scratch::Scratch;
use crate::shell::Shell;

/// Creates the server's certificates if it has none, and starts it.
const START_SERVER: &str = r#"
set -e
command -v corosync-qnetd-certutil >/dev/null || { echo "the package corosync-qnetd is not installed" >&2; exit 1; }
[ -e /etc/corosync/qnetd/nssdb/qnetd-cacert.crt ] || corosync-qnetd-certutil -i >/dev/null
systemctl enable corosync-qnetd
systemctl start corosync-qnetd
"#;

/// The options of `init`, each with its name in corosync.conf and its default.
const NET_OPTIONS: &[(&str, &str, &str)] = &[
    ("qdevice-algo", "algorithm", "ffsplit"),
    ("qdevice-tie-breaker", "tie_breaker", "lowest"),
    ("qdevice-tls", "tls", "on"),
    ("qdevice-port", "port", ""),
    ("qnetd-port", "port", ""),
];

pub(super) struct Qdevice {
    /// The server, as `[USER@]HOST`.
    login: String,
    options: DeviceOptions,
}

impl Qdevice {
    /// The device that the options or the user's answers ask for.
    pub fn requested(options: &Parsed, dialogue: &Dialogue) -> Result<Option<Qdevice>, Error> {
        let mut names = NET_OPTIONS
            .iter()
            .map(|(name, ..)| *name)
            .chain(["qdevice-heuristics", "qdevice-heuristics-mode"]);
        let login = match (options.value("qnetd-hostname")?, names.find(|name| options.has(name))) {
            (Some(login), _) => login.to_string(),
            (None, Some(option)) => return Err(FlagError::Requires(option, "qnetd-hostname").into()),
            (None, None) if dialogue.offer("Do you want to configure a quorum device") => {
                dialogue.value("Host name or address of the qnetd server", "", |word| {
                    Ok(user_and_host(word).map(|_| word.into())?)
                })?
            }
            (None, None) => return Ok(None),
        };
        let mut device = DeviceOptions::default();
        device.model.set("host", user_and_host(&login)?.1);
        for (option, name, default) in NET_OPTIONS {
            let value = options.value(option)?.unwrap_or(default);
            if !value.is_empty() {
                device.model.set(name, value);
            }
        }
        match (options.value("qdevice-heuristics")?, options.value("qdevice-heuristics-mode")?) {
            (None, None) => {}
            (None, Some(_)) => {
                return Err(FlagError::Requires("qdevice-heuristics-mode", "qdevice-heuristics").into());
            }
            (Some(commands), mode) => {
                device.heuristics.set("mode", mode.unwrap_or("sync"));
                for (index, command) in
                    commands.split(';').map(str::trim).filter(|command| !command.is_empty()).enumerate()
                {
                    device.heuristics.set(&format!("exec_check{index}"), command);
                }
            }
        }
        Ok(Some(Qdevice { login, options: device }))
    }

    /// Checks the options for a cluster that does not exist yet, by adding the device to a file.
    pub fn check(&self, peers: &Peers) -> Result<(), Error> {
        let directory = Scratch::new()?;
        let paths = Paths { corosync_conf: directory.path().join("corosync.conf"), ..Paths::default() };
        std::fs::write(&paths.corosync_conf, "nodelist {\nnode {\nnodeid: 1\n}\n}\n")?;
        Ok(peers.run(|env| {
            let env =
                &mut Env { is_explicit_corosync_conf: true, ..Env::new(&paths, env.store, env.reporter) };
            device::add(env, "net", &self.options)
        })?)
    }

    /// Checks that the nodes have the client, and starts the server.
    pub fn prepare(&self, peers: &mut Peers, nodes: &[String]) -> Result<(), Error> {
        let server = peers.add_host(&self.login)?;
        if nodes.contains(&server) || peers.member(&server).is_ok_and(|name| nodes.contains(&name)) {
            return Err(ClusterError::QnetdIsMember(server).into());
        }
        for node in nodes {
            if peers
                .script(node, "command -v corosync-qdevice-net-certutil || true", "", Prompts::Never)?
                .trim()
                .is_empty()
            {
                return Err(ClusterError::QdeviceMissing(node.clone()).into());
            }
        }
        peers.introduce(&server)?;
        peers.exchange_keys(nodes, Some(&server))?;
        info(&format!("Starting corosync-qnetd on {server}"));
        peers.script(&server, START_SERVER, "", Prompts::Never).map(drop)
    }

    /// Refuses a name that another cluster uses on the server, before a cluster gets it.
    pub fn require_free_name(&self, peers: &Peers, name: &str) -> Result<(), Error> {
        let server = user_and_host(&self.login)?.1;
        Ok(peers.run(|env| device::require_free_name(env, server, name))?)
    }

    pub fn await_vote(peers: &Peers) -> Result<(), Error> {
        info("Waiting for the vote of the quorum device");
        Ok(peers.run(device::await_vote)?)
    }

    /// Adds the device to a cluster that has not been started yet.
    pub fn add(&self, peers: &Peers) -> Result<(), Error> {
        info("Configuring the quorum device");
        Ok(peers.run(|env| device::add(env, "net", &self.options))?)
    }

    /// The stage `qdevice`.
    pub fn add_to_cluster(&self, shell: &mut Shell) -> Result<(), Error> {
        let mut peers = Peers::over_ssh(shell)?;
        let members = peers.named_or_all(&[])?;
        sbd::require_timeout_for_qdevice()?;
        self.prepare(&mut peers, &members)?;
        info("Configuring the quorum device");
        services::stopping_if_needed(shell, &peers, "adding the quorum device", |env| {
            device::add(env, "net", &self.options)
        })?;
        // If the cluster had to be stopped, the operation could not wait.
        Qdevice::await_vote(&peers)?;
        sbd::adjust_fencing_delay(shell)
    }
}
