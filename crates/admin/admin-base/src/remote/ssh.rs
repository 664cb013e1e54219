//! SSH as the transport of requests to other hosts, for clusters that do not use pcsd.
//!
//! Each request starts `relevo pcsd --call` as root on the host. That program reads a [`Request`] from standard input, answers
//! it with the handlers of pcsd, prints a [`Response`] and exits. The local node is served in the same way, without ssh.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;
use std::process::{Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};

use base::shell::{quote, word};
use corosync_conf::Section;
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;

use super::client::with_current_token;
pub use super::ssh_connection::close_connections;
use super::ssh_connection::{Route, run};
use super::sudo_login::{Administrator, SudoLogin};
use super::{Body, Call, Host, KnownHosts};

/// The call that lists the clients of a quorum server.
pub const QNETD_CLIENTS_CALL: &str = "relevo_qnetd_clients";
/// The call that returns a token of the host's pcsd: the one in the request if that is valid, or else a new one. It exists only
/// over SSH, where the caller is root.
pub const TOKEN_CALL: &str = "relevo_token";
/// The comment of a key that `crm cluster` has authorized, before the name of its node. crmsh uses it too.
pub const KEY_COMMENT: &str = "Cluster internal on ";
/// The option that makes `pcsd` answer one request.
pub const OPTION: &str = "call";
/// Operations take a host with a token as authenticated. ssh authenticates by itself, so this one is never sent.
const TOKEN: &str = "ssh";
/// The exit status of ssh when it has no connection.
pub const DISCONNECTED: i32 = 255;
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
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Prompts {
    Never,
    Allowed,
}

impl Prompts {
    pub(super) fn option(self) -> Option<&'static str> {
        (self == Prompts::Never).then_some("-oBatchMode=yes")
    }
}

/// Why there is no login on a host.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LoginError {
    /// It has the commands that remove the old key from each file.
    #[error(
        "Host key verification failed, because the key has changed. If the host was reinstalled, remove the old key: {}",
        .0.join(" && ")
    )]
    ChangedKey(Vec<String>),
    /// The message of ssh or sudo.
    #[error("{0}")]
    Refused(String),
}

impl LoginError {
    /// From the messages of the logins that were tried. Under sudo, root and the user each have a file of known keys.
    fn of(refusals: &[String]) -> LoginError {
        let last = refusals.last().cloned().unwrap_or_default();
        let mut removals: Vec<String> = refusals.iter().filter_map(|message| key_removal(message)).collect();
        removals.dedup();
        if removals.is_empty() || !last.contains(KEY_REFUSED) {
            return LoginError::Refused(last);
        }
        LoginError::ChangedKey(removals)
    }
}

/// The command that removes the key which, according to a message of ssh, has changed.
fn key_removal(message: &str) -> Option<String> {
    let after = |start: &str| message.lines().find_map(|line| line.trim().strip_prefix(start));
    let (file, _line) = after("Offending ")?.split_once(" key in ")?.1.rsplit_once(':')?;
    let (host, _) = message.split_once("ost key for ")?.1.split_once(" has changed")?;

    // ssh-keygen replaces the file, so it must run as the owner.
    let owner = std::fs::metadata(file).ok()?.uid();
    let sudo = if owner == 0 && Administrator::of_process().is_some() { "sudo " } else { "" };
    Some(format!("{sudo}ssh-keygen -f {} -R {}", word(file), word(host)))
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
    /// If neither login works.
    pub fn log_in(&self, host: &str, prompts: Prompts) -> Result<(), LoginError> {
        let address = self.address(host);
        if logins().contains_key(address) {
            return Ok(());
        }

        let login =
            match (run(&mut self.command(host, "true", Prompts::Never), ""), Administrator::of_process()) {
                (Ok(_), _) => None,
                (Err(of_root), None) => return Err(LoginError::of(&[of_root])),
                (Err(of_root), Some(user)) => {
                    // A key that root's ssh has refused is good only if the user has accepted it before.
                    let login = SudoLogin::open(user, address, prompts, of_root.contains(KEY_REFUSED));
                    Some(login.map_err(|of_user| LoginError::of(&[of_root, of_user]))?)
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
        known
            .hosts
            .extend(self.through_pcsd.iter().map(|(name, host)| (name.clone(), with_current_token(host))));
        known
    }

    pub fn user(&self, host: &str) -> &str {
        self.users.get(host).map_or("root", String::as_str)
    }

    /// A command that runs a shell script as root on a host. This opens the connection; if that fails, the command fails as
    /// ssh has.
    pub fn command(&self, host: &str, script: &str, prompts: Prompts) -> Command {
        if host == self.local {
            return shell(script);
        }

        let sudo_login = logins().get(self.address(host)).cloned().flatten();
        let command = match sudo_login {
            Some(login) => login.command(script),
            None => self.direct_command(host, script, prompts),
        };
        command.unwrap_or_else(|message| {
            shell(&format!("printf '%s\\n' {} >&2; exit {DISCONNECTED}", quote(&message)))
        })
    }

    fn direct_command(&self, host: &str, script: &str, prompts: Prompts) -> Result<Command, String> {
        let mut options = self.options.clone();
        options.extend(["-l".into(), self.user(host).into()]);
        options.extend(self.forwards_agent.then(|| "-A".into()));
        let route = Route { runs_as: None, options, address: self.address(host).into() };

        let sudo = match (self.user(host), self.forwards_agent) {
            ("root", _) => "",
            (_, false) => "sudo -n -H ",
            (_, true) => "sudo -n -H --preserve-env=SSH_AUTH_SOCK ",
        };
        route.command(&format!("{sudo}/bin/sh -c {}", quote(script)), prompts)
    }

    /// A command that runs one of Relevo's programs as root on a host.
    pub fn program(&self, host: &str, words: &[&str]) -> Command {
        if host == self.local {
            let mut command = Command::new(sys::child::own_program());
            command.args(words);
            return command;
        }
        let words: Vec<String> = words.iter().map(|text| quote(text)).collect();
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
        let input = if script.is_some() { String::new() } else { serde_json::json!(request).to_string() };
        let input = self.input(&call.host.name) + &input;

        // A login blocks, and must not delay the requests to other hosts.
        let (ssh, host, own_script) = (self.clone(), call.host.name.clone(), script.clone());
        let command = tokio::task::spawn_blocking(move || match own_script {
            Some(script) => ssh.command(&host, &script, Prompts::Never),
            None => ssh.program(&host, &["pcsd", &format!("--{OPTION}")]),
        });
        let output =
            tokio::time::timeout(call.timeout, async { exchange(command.await?, input).await }).await;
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

fn shell(script: &str) -> Command {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", script]);
    command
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

    /// The messages are those of OpenSSH 9.2, without their banner.
    #[test]
    fn a_changed_host_key_names_each_file_that_has_the_old_one() {
        let scratch = tempfile::tempdir().unwrap();
        let files = ["of-root", "of-user"].map(|name| scratch.path().join(name).display().to_string());
        let changed = files.each_ref().map(|file| {
            std::fs::write(file, "").unwrap();
            format!(
                "Offending ED25519 key in {file}:1\r\nHost key for lb2 has changed and you have requested strict \
                 checking.\r\nHost key verification failed."
            )
        });
        let named = |refusals: &[String]| {
            let text = LoginError::of(refusals).to_string();
            files.each_ref().map(|file| text.contains(&format!("ssh-keygen -f {file} -R lb2")))
        };
        assert_eq!(named(&changed), [true, true]);

        let unknown = "No ED25519 host key is known for lb2 and you have requested strict checking.\r\n\
                       Host key verification failed.";
        assert_eq!(named(&[changed[0].clone(), unknown.into()]), [true, false]);
        assert_eq!(named(&[changed[0].clone(), "sudo: a password is required".into()]), [false, false]);
    }
}
