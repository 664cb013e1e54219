//! SSH as the transport of requests to other hosts, for clusters that do not use pcsd.
//!
//! Each request starts `relevo pcsd --call` as root on the host. That program reads a [`Request`] from standard input, answers
//! it with the handlers of pcsd, prints a [`Response`] and exits. The local node is served in the same way, without ssh.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::process::{Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};

use base::shell::quote;
use corosync_conf::Section;
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;

use super::sudo_login::{self, Administrator, SudoLogin};
use super::{Body, Call, Host, KnownHosts};

/// The call that lists the clients of a quorum server.
pub const QNETD_CLIENTS_CALL: &str = "relevo_qnetd_clients";
/// The call that returns a new token of the host's pcsd. It exists only over SSH, where the caller is root.
pub const TOKEN_CALL: &str = "relevo_token";
/// The option that makes `pcsd` answer one request.
pub const OPTION: &str = "call";
/// Operations take a host with a token as authenticated. ssh authenticates by itself, so this one is never sent.
const TOKEN: &str = "ssh";
pub(super) const CLIENT_OPTIONS: [&str; 7] =
    ["-T", "-o", "LogLevel=ERROR", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=15"];
/// The exit status of a shell that cannot find a program.
const NOT_FOUND: i32 = 127;

#[derive(Debug, Serialize, Deserialize)]
pub struct Request {
    /// The name of a `/remote/` call.
    pub name: String,
    pub fields: Vec<(String, String)>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Response {
    /// An HTTP status.
    pub status: u16,
    pub body: String,
}

/// Whether ssh may ask the user for a password or a passphrase.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Prompts {
    Never,
    Allowed,
}

/// The hosts that are reached over SSH.
#[derive(Debug, Clone, Default)]
pub struct Ssh {
    /// The name of the local node.
    pub local: String,
    /// The addresses of the hosts, by name.
    pub addresses: BTreeMap<String, String>,
    /// The login user of each host on which it is not root. That user needs `sudo` without a password.
    pub users: BTreeMap<String, String>,
    /// Further arguments of ssh, which take precedence over the defaults.
    pub options: Vec<String>,
    /// Let the remote command use this user's SSH agent.
    pub forwards_agent: bool,
    /// The hosts that are reached through their pcsd instead, by name.
    pub through_pcsd: BTreeMap<String, Host>,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error("could not run ssh: {0}")]
    Start(#[from] std::io::Error),
    #[error("no answer within {0} seconds")]
    Timeout(u64),
    #[error("Relevo is not installed there, or is not in the PATH of ssh sessions")]
    NotInstalled,
    #[error("{0}")]
    Exited(String),
    #[error("this request cannot be sent over ssh")]
    Unsupported,
}

/// What ssh prints for an unknown or changed host key.
pub(super) const KEY_REFUSED: &str = "Host key verification failed";

/// The results of [`Ssh::log_in`] by address, so that a process asks for each password once. `None` is root's own login.
fn logins() -> MutexGuard<'static, BTreeMap<String, Option<SudoLogin>>> {
    static LOGINS: Mutex<BTreeMap<String, Option<SudoLogin>>> = Mutex::new(BTreeMap::new());
    LOGINS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The option with which an ssh that cannot ask treats an unknown host key. `client` is ssh with the options of the login.
///
/// The configured `StrictHostKeyChecking` applies, except that its default, which would ask, accepts a new key. There is no
/// option if the configuration cannot be read, so that ssh reports the cause.
pub(super) fn host_key_option(mut client: Command, address: &str) -> Option<&'static str> {
    let settings = sudo_login::run(client.args(["-G", "--", address]), "").ok()?;
    let would_ask = settings.lines().any(|line| line == "stricthostkeychecking ask");
    would_ask.then_some("-oStrictHostKeyChecking=accept-new")
}

/// Whether the text is one of this host's IP addresses.
pub fn is_own(address: &str) -> bool {
    let Ok(ip) = address.parse::<IpAddr>() else { return false };
    let own = sys::rtnl::Rtnl::open().and_then(|mut rtnl| rtnl.addresses());
    own.is_ok_and(|own| own.iter().any(|own| own.ip == ip))
}

/// The name of this host.
pub fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

/// A host's name without its domain.
pub fn short(name: &str) -> String {
    name.split('.').next().unwrap_or(name).to_ascii_lowercase()
}

/// The name under which corosync.conf lists this host.
fn local_node(conf: &Section) -> Option<&str> {
    let host = host_name();
    let by_address = conf.nodes().find(|node| node.addresses().any(|(_, address)| is_own(address)));
    let by_name = || conf.nodes().find(|node| node.label() == Some(&host));
    let by_short_name =
        || conf.nodes().find(|node| node.label().is_some_and(|name| short(name) == short(&host)));
    by_address.or_else(by_name).or_else(by_short_name)?.label()
}

impl Ssh {
    /// The local node, and the nodes and the qnetd server of a cluster. A node is reached by its name if that resolves, so
    /// that the user's ssh configuration applies, and otherwise by its first address.
    pub fn of_cluster(conf: Option<&Section>) -> Ssh {
        let mut ssh =
            Ssh { local: conf.and_then(local_node).map_or_else(host_name, str::to_string), ..Ssh::default() };
        for node in conf.into_iter().flat_map(Section::nodes) {
            let Some(name) = node.label() else { continue };
            ssh.add(name, node.addresses().next().map_or(name, |(_, address)| address));
        }
        if let Some(server) =
            conf.and_then(Section::quorum_device).and_then(|device| device.value_in("net", "host"))
        {
            ssh.addresses.insert(server.into(), server.into());
        }
        ssh.addresses.insert(ssh.local.clone(), ssh.local.clone());
        ssh
    }

    /// Hosts that are in no cluster yet, of which this host may be one.
    pub fn of_hosts(names: &[String]) -> Ssh {
        let host = host_name();
        let by_short_name = || names.iter().find(|name| short(name) == short(&host));
        let local = names
            .iter()
            .find(|name| **name == host || is_own(name))
            .or_else(by_short_name)
            .unwrap_or(&host)
            .clone();
        Ssh {
            local,
            addresses: names.iter().map(|name| (name.clone(), name.clone())).collect(),
            ..Ssh::default()
        }
    }

    /// Finds a login for the later commands on a host: that of root, or else that of the user who has run sudo.
    ///
    /// # Errors
    /// The message of ssh or sudo, if neither login works.
    pub fn log_in(&self, host: &str, prompts: Prompts) -> Result<(), String> {
        let address = self.address(host);
        if logins().contains_key(address) {
            return Ok(());
        }

        let login = match sudo_login::run(&mut self.command(host, "true", Prompts::Never), "") {
            Ok(_) => None,
            Err(refusal) => {
                // A key that root's ssh has refused is good only if the user has accepted it before.
                let needs_known_key = refusal.contains(KEY_REFUSED);
                let user = Administrator::of_process().ok_or(refusal)?;
                Some(SudoLogin::open(user, address, prompts, needs_known_key)?)
            }
        };
        logins().insert(address.into(), login);
        Ok(())
    }

    /// What the input of a command must begin with after [`Ssh::log_in`]: the password of sudo, if the host needs one.
    pub fn input(&self, host: &str) -> String {
        logins().get(self.address(host)).and_then(Option::as_ref).map(SudoLogin::input).unwrap_or_default()
    }

    pub fn address<'a>(&'a self, host: &'a str) -> &'a str {
        self.addresses.get(host).map_or(host, String::as_str)
    }

    pub fn rename(&mut self, host: &str, name: &str) {
        if let Some(address) = self.addresses.remove(host) {
            self.addresses.insert(name.into(), address);
        }
        if let Some(known) = self.through_pcsd.remove(host) {
            self.through_pcsd.insert(name.into(), Host { name: name.into(), ..known });
        }
        if self.local == host {
            self.local = name.into();
        }
    }

    pub fn add(&mut self, name: &str, address: &str) {
        let resolves = sys::names::address(name).is_ok_and(|found| found.iter().any(|ip| !ip.is_loopback()));
        self.addresses.insert(name.into(), if resolves { name } else { address }.into());
    }

    pub fn known_hosts(&self) -> KnownHosts {
        let mut known = KnownHosts::default();
        for (name, address) in &self.addresses {
            known.hosts.insert(
                name.clone(),
                Host { address: address.clone(), token: TOKEN.into(), ..Host::unknown(name) },
            );
        }
        known.hosts.extend(self.through_pcsd.clone());
        known
    }

    pub fn user(&self, host: &str) -> &str {
        self.users.get(host).map_or("root", String::as_str)
    }

    /// A command that runs a shell script as root on a host.
    pub fn command(&self, host: &str, script: &str, prompts: Prompts) -> Command {
        if host == self.local {
            let mut command = Command::new("/bin/sh");
            command.args(["-c", script]);
            return command;
        }
        if let Some(Some(login)) = logins().get(self.address(host)) {
            return login.command(script);
        }

        let mut command = self.client(host);
        command.args(host_key_option(self.client(host), self.address(host)));
        command.args(self.forwards_agent.then_some("-A")).args(CLIENT_OPTIONS);
        if prompts == Prompts::Never {
            command.args(["-o", "BatchMode=yes"]);
        }
        let sudo = match (self.user(host), self.forwards_agent) {
            ("root", _) => "",
            (_, false) => "sudo -n -H ",
            (_, true) => "sudo -n -H --preserve-env=SSH_AUTH_SOCK ",
        };
        command.args(["--", self.address(host)]);
        command.arg(format!("{sudo}/bin/sh -c {}", quote(script)));
        command
    }

    fn client(&self, host: &str) -> Command {
        let mut command = Command::new("ssh");
        command.args(&self.options).args(["-l", self.user(host)]);
        command
    }

    /// A command that runs one of Relevo's programs as root on a host.
    pub fn program(&self, host: &str, words: &[&str]) -> Command {
        if host == self.local {
            let mut command = Command::new(sys::child::own_program());
            command.args(words);
            return command;
        }
        let words: Vec<String> = words.iter().map(|word| quote(word)).collect();
        self.command(host, &format!("exec relevo {}", words.join(" ")), Prompts::Never)
    }

    /// Sends a request, and returns the status and the body of the response.
    pub(super) async fn send(&self, call: &Call) -> Result<(u16, String), Failure> {
        let name = call.path.strip_prefix("remote/").and_then(|rest| rest.split('?').next());
        let fields = match &call.body {
            Body::None => Vec::new(),
            Body::Form(fields) => fields.clone(),
            Body::Text(..) => return Err(Failure::Unsupported),
        };
        let request = Request { name: name.ok_or(Failure::Unsupported)?.into(), fields };
        let script = qnetd_script(&request);
        let (command, input) = match &script {
            Some(script) => (self.command(&call.host.name, script, Prompts::Never), String::new()),
            None => (
                self.program(&call.host.name, &["pcsd", &format!("--{OPTION}")]),
                serde_json::json!(request).to_string(),
            ),
        };
        let input = self.input(&call.host.name) + &input;
        let output = tokio::time::timeout(call.timeout, exchange(command, input)).await;
        let output = output.map_err(|_| Failure::Timeout(call.timeout.as_secs()))??;
        let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        // The login scripts of the remote user may have printed something first.
        let last = stdout.lines().next_back().unwrap_or_default();
        match (output.status.code(), serde_json::from_str::<Response>(last)) {
            (Some(0), _) if script.is_some() => Ok((200, last.into())),
            (_, Ok(response)) => Ok((response.status, response.body)),
            (Some(NOT_FOUND), _) if script.is_none() => Err(Failure::NotInstalled),
            _ if stderr.trim().is_empty() => Err(Failure::Exited(output.status.to_string())),
            _ => Err(Failure::Exited(stderr.trim().into())),
        }
    }
}

async fn exchange(command: Command, input: String) -> std::io::Result<std::process::Output> {
    let mut command = tokio::process::Command::from(command);
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    if let Some(mut stdin) = child.stdin.take() {
        // If ssh fails, it does not read its input; its exit status then has the cause.
        let _ = stdin.write_all(input.as_bytes()).await;
    }
    child.wait_with_output().await
}

/// The script for a request to a qnetd server, which usually has only the package corosync-qnetd and not Relevo.
fn qnetd_script(request: &Request) -> Option<String> {
    const DATABASE: &str = "/etc/corosync/qnetd/nssdb";
    let field =
        |name: &str| request.fields.iter().find(|(own, _)| own == name).map(|(_, value)| quote(value));
    match request.name.as_str() {
        "qdevice_net_get_ca_certificate" => Some(format!("base64 -w0 {DATABASE}/qnetd-cacert.crt")),
        QNETD_CLIENTS_CALL => Some("echo; corosync-qnetd-tool -l 2>/dev/null | base64 -w0; echo".into()),
        "qdevice_net_sign_node_certificate" => Some(format!(
            "set -e; file=$(mktemp); trap 'rm -f \"$file\"' EXIT; echo {} | base64 -d >\"$file\"; \
             corosync-qnetd-certutil -s -c \"$file\" -n {1} >&2; base64 -w0 {DATABASE}/cluster-{1}.crt",
            field("certificate_request")?,
            field("cluster_name")?
        )),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quoted_word_reaches_the_shell_unchanged() {
        let ssh = Ssh { local: "here".into(), ..Ssh::default() };
        for word in ["", "it's", "$(id) `id` \"\\ ; *\n"] {
            let script = format!("printf %s {}", quote(word));
            assert_eq!(
                ssh.command("here", &script, Prompts::Never).output().unwrap().stdout,
                word.as_bytes()
            );
        }
    }

    #[test]
    fn a_host_name_is_never_taken_for_an_option() {
        let ssh = Ssh { users: [("-oX".into(), "ana".into())].into(), ..Ssh::default() };
        let command = ssh.command("-oX", "true", Prompts::Never);
        let words: Vec<_> = command.get_args().filter_map(|word| word.to_str()).collect();
        assert!(words.starts_with(&["-l", "ana"]), "{words:?}");
        assert!(words.ends_with(&["--", "-oX", "sudo -n -H /bin/sh -c 'true'"]), "{words:?}");
    }

    #[test]
    fn only_the_default_policy_for_host_keys_is_replaced() {
        if !test_support::has_tools(&["ssh"]) {
            return;
        }
        let scratch = tempfile::tempdir().unwrap();
        let file = scratch.path().join("config");
        std::fs::write(&file, "Match host strict user root\nStrictHostKeyChecking yes\n").unwrap();

        let ssh = Ssh { options: vec![format!("-F{}", file.display())], ..Ssh::default() };
        let accepts_new = |host| {
            let command = ssh.command(host, "true", Prompts::Never);
            command.get_args().any(|word| word.to_string_lossy().contains("accept-new"))
        };
        assert!(accepts_new("other") && !accepts_new("strict"));
    }
}
