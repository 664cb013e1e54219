//! Access to the other nodes: operations of [`admin`] over SSH or pcsd, and shell commands over SSH.

pub(crate) mod keys;
mod reports;

use std::io::Write;
use std::process::{Command, Output, Stdio};

use admin::cluster::conf;
use admin::host::PcsdStatus;
use admin::live::LiveStore;
use admin::remote::ssh::{Prompts, Ssh};
use admin::{Env, Force, ForceFlag, Paths};
use corosync_conf::Section;

use crate::Error;
use crate::settings::Key;
use crate::shell::Shell;
pub use reports::Failures;

#[derive(Debug, thiserror::Error)]
pub enum PeerError {
    #[error("this node is not in a cluster; run 'crm cluster init' or 'crm cluster join'")]
    NoCluster,
    #[error("{name} is not a node of this cluster; its nodes are {}", .members.join(", "))]
    NotMember { name: String, members: Vec<String> },
    #[error("'{0}' is not a valid host; use HOST or USER@HOST")]
    BadHost(String),
    #[error(
        "no SSH agent with a key is available; load a key with ssh-add (and use 'sudo --preserve-env=SSH_AUTH_SOCK'), or \
         let each node have its own key with --no-use-ssh-agent"
    )]
    NoAgentKey,
    #[error("this command must be run as root")]
    NotRoot,
    #[error("{node}: {message}")]
    Failed { node: String, message: String },
    #[error("the command failed on {}", .0.join(", "))]
    FailedOn(Vec<String>),
    #[error("{0}")]
    Operation(Failures),
}

/// The nodes of the local cluster, and the way to reach them.
pub(crate) struct Peers {
    pub ssh: Ssh,
    /// Empty if this node is not in a cluster.
    pub members: Vec<String>,
    /// The errors that operations are to override.
    pub force: Force,
    obeys_force: bool,
    uses_pcsd: bool,
    /// The nodes get no keys of their own; the user's SSH agent is forwarded to them instead.
    uses_agent: bool,
}

/// Splits `[USER@]HOST`.
pub(crate) fn user_and_host(word: &str) -> Result<(Option<&str>, &str), PeerError> {
    let (user, host) = word.split_once('@').map_or((None, word), |(user, host)| (Some(user), host));
    let is_name = |name: &str| {
        !name.is_empty()
            && !name.starts_with('-')
            && name.chars().all(|c| c.is_ascii_alphanumeric() || "._-:".contains(c))
    };
    if is_name(host) && user.is_none_or(is_name) {
        Ok((user, host))
    } else {
        Err(PeerError::BadHost(word.into()))
    }
}

pub(crate) fn require_root() -> Result<(), PeerError> {
    if rustix::process::geteuid().is_root() { Ok(()) } else { Err(PeerError::NotRoot) }
}

/// This node's corosync.conf, even if it is damaged; `None` if the node is in no cluster.
pub(crate) fn local_conf() -> Result<Option<Section>, Error> {
    conf::find(&Paths::default()).map_err(|error| std::io::Error::other(error.to_string()).into())
}

impl Peers {
    /// The hosts in corosync.conf, if there is one, over SSH.
    pub fn over_ssh(shell: &Shell) -> Result<Peers, Error> {
        let conf = local_conf()?;
        let members = conf.as_ref().map(|conf| conf.node_labels()).unwrap_or_default();
        let mut peers = Peers {
            ssh: Ssh::of_cluster(conf.as_ref()),
            members,
            force: Force::default(),
            obeys_force: false,
            uses_pcsd: false,
            uses_agent: false,
        };
        peers.read_logins(shell);
        Ok(peers)
    }

    /// Only this host, which is about to get a new corosync.conf.
    pub fn alone(shell: &Shell) -> Peers {
        let mut peers = Peers {
            ssh: Ssh::of_cluster(None),
            members: Vec::new(),
            force: Force::default(),
            obeys_force: false,
            uses_pcsd: false,
            uses_agent: false,
        };
        peers.read_logins(shell);
        peers
    }

    fn read_logins(&mut self, shell: &Shell) {
        self.uses_agent = shell.settings.flag(Key::NoGeneratedKeys);
        let logins =
            shell.settings.text(Key::Hosts).split([',', ' ']).filter_map(|login| login.split_once('@'));
        self.ssh.users.extend(logins.map(|(user, host)| (host.into(), user.into())));
    }

    /// The nodes of the local cluster. Operations use pcsd if `pcs host auth` has set it up for all nodes, and else SSH.
    pub fn of_cluster(shell: &Shell) -> Result<Peers, Error> {
        let mut peers = Peers { uses_pcsd: true, ..Peers::over_ssh(shell)? };
        let members = &peers.members;
        if members.is_empty() {
            return Err(PeerError::NoCluster.into());
        }
        let is_usable = |env: &mut Env<'_>| {
            let has_tokens =
                admin::host::find_all(env.paths, members)?.iter().all(|host| !host.token.is_empty());
            Ok(has_tokens
                && admin::host::pcsd_status(env, members)?
                    .values()
                    .any(|status| *status == PcsdStatus::Online))
        };
        peers.uses_pcsd = peers.run(is_usable).unwrap_or(false);
        Ok(peers)
    }

    /// Lets `crm --force` override the errors of operations, and skip the nodes that cannot be reached.
    pub fn obey_force(&mut self, shell: &Shell) {
        self.obeys_force = true;
        if shell.force {
            self.force.flags.extend([ForceFlag::Force, ForceFlag::SkipOffline]);
        }
    }

    /// Makes a host known that is given as `[USER@]HOST`, and returns its name.
    pub fn add_host(&mut self, word: &str) -> Result<String, Error> {
        let (user, host) = user_and_host(word)?;
        self.ssh.addresses.entry(host.into()).or_insert_with(|| host.into());
        self.ssh.users.extend(user.map(|user| (host.into(), user.into())));
        Ok(host.into())
    }

    /// The member with this name, short name or address.
    pub fn member(&self, word: &str) -> Result<String, Error> {
        let conf = local_conf()?.unwrap_or_default();
        let is_short =
            |name: &&String| name.split('.').next().is_some_and(|short| short.eq_ignore_ascii_case(word));
        let mut short = self.members.iter().filter(is_short);
        let found = self
            .members
            .iter()
            .find(|name| *name == word)
            .or(short.next().filter(|_| short.next().is_none()));
        let by_address =
            || conf.nodes().find(|node| node.addresses().any(|(_, address)| address == word))?.label();
        let found = found.map(String::as_str).or_else(by_address).map(str::to_string);
        found.ok_or_else(|| PeerError::NotMember { name: word.into(), members: self.members.clone() }.into())
    }

    /// The named members, or all of them if none is named.
    pub fn named_or_all(&self, words: &[String]) -> Result<Vec<String>, Error> {
        if self.members.is_empty() {
            return Err(PeerError::NoCluster.into());
        }
        if words.is_empty() {
            Ok(self.members.clone())
        } else {
            words.iter().map(|word| self.member(word)).collect()
        }
    }

    /// The named members, or all except this node if none is named.
    pub fn named_or_others(&self, words: &[String]) -> Result<Vec<String>, Error> {
        let mut nodes = self.named_or_all(words)?;
        nodes.retain(|node| *node != self.ssh.local);
        Ok(nodes)
    }

    /// Runs an operation on the live cluster, and prints its warnings.
    pub fn run<T>(
        &self,
        operation: impl FnOnce(&mut Env<'_>) -> Result<T, admin::Error>,
    ) -> Result<T, Failures> {
        let paths = Paths { ssh: (!self.uses_pcsd).then(|| self.ssh.clone()), ..Paths::default() };
        let mut printer = reports::Printer::new(!self.uses_pcsd, self.obeys_force);
        let mut store = LiveStore::default();
        let mut force = self.force.clone();
        // crmsh accepts any name for a cluster, so one that GFS2 cannot use gives only a warning.
        force.codes.push(admin::Code::CorosyncClusterNameInvalidForGfs2);
        let result = operation(&mut Env { force, ..Env::new(&paths, &mut store, &mut printer) });
        result.map_err(|error| printer.failures(error))
    }

    /// Runs a shell script as root on a host, and returns its standard output.
    pub fn script(&self, host: &str, script: &str, input: &str, prompts: Prompts) -> Result<String, Error> {
        let output = finish(self.ssh.command(host, script, prompts), input.as_bytes())?;
        succeeded(host, output).map(|stdout| String::from_utf8_lossy(&stdout).into_owned())
    }

    /// Runs `crm` as root on a host, with its output passed through.
    pub fn crm(&self, host: &str, words: &[&str]) -> Result<(), Error> {
        // That command may in turn log in to other nodes.
        let ssh = Ssh { forwards_agent: self.uses_agent, ..self.ssh.clone() };
        let mut command = ssh.program(host, &[&["crm"], words].concat());
        let status = command.stdin(Stdio::null()).status().map_err(|error| Error::at("ssh", error))?;
        if status.success() { Ok(()) } else { Err(PeerError::FailedOn(vec![host.into()]).into()) }
    }

    /// Runs a command for each node in parallel, and returns the results in the order of the nodes.
    pub fn each(
        &self,
        nodes: &[String],
        command: impl Fn(&str) -> Command + Sync,
    ) -> Vec<Result<Output, Error>> {
        std::thread::scope(|scope| {
            let command = &command;
            let start = |node| scope.spawn(move || command_output(command(node)));
            let threads: Vec<_> = nodes.iter().map(String::as_str).map(start).collect();
            let outputs = threads
                .into_iter()
                .map(|thread| thread.join().unwrap_or_else(|_| Err(std::io::ErrorKind::Other.into())));
            outputs.map(|output| output.map_err(|error| Error::at("ssh", error))).collect()
        })
    }
}

fn command_output(mut command: Command) -> std::io::Result<Output> {
    command.stdin(Stdio::null()).output()
}

/// Runs a command with a small input, and collects its output.
fn finish(mut command: Command, input: &[u8]) -> Result<Output, Error> {
    let started = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let mut child = started.map_err(|error| Error::at(command.get_program().display(), error))?;
    if let Some(mut stdin) = child.stdin.take() {
        // If ssh fails, it does not read its input; its exit status then has the cause.
        let _ = stdin.write_all(input);
    }
    Ok(child.wait_with_output()?)
}

/// The standard output of a command, if it succeeded.
pub(crate) fn succeeded(node: &str, output: Output) -> Result<Vec<u8>, Error> {
    if output.status.success() {
        return Ok(output.stdout);
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    let message = if stderr.trim().is_empty() { output.status.to_string() } else { stderr.trim().into() };
    Err(PeerError::Failed { node: node.into(), message }.into())
}

/// Prints the error of each node, and fails if there is one.
pub(crate) fn conclude<'n>(
    results: impl IntoIterator<Item = (&'n String, Result<(), Error>)>,
) -> Result<(), Error> {
    let failures = results
        .into_iter()
        .filter_map(|(node, result)| result.inspect_err(crate::output::error).err().map(|_| node.clone()));
    let failed: Vec<String> = failures.collect();
    if failed.is_empty() { Ok(()) } else { Err(PeerError::FailedOn(failed).into()) }
}

impl From<Failures> for Error {
    fn from(failures: Failures) -> Error {
        PeerError::Operation(failures).into()
    }
}
