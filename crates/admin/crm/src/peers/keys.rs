//! SSH keys with which root on each node logs in to the other nodes without a password: its own, or those of the
//! user's SSH agent.

use admin::remote::ssh::{KEY_COMMENT, Prompts};
use base::shell::quote;

use super::{PeerError, Peers};
use crate::Error;
use crate::output::info;

/// Prints root's public key, which is created if there is none. A key with a passphrase is of no use to a script.
const PRINT_KEY: &str = r#"
set -e; umask 077; keys=$(getent passwd root | cut -d: -f6)/.ssh; mkdir -p "$keys"
for name in id_ed25519 id_ecdsa id_rsa; do
    if [ -e "$keys/$name" ] && ssh-keygen -y -P '' -f "$keys/$name" 2>/dev/null; then exit 0; fi
done
for type in ed25519 ecdsa rsa; do
    if [ ! -e "$keys/id_$type" ] && ssh-keygen -q -t $type -N '' -C "Cluster internal on $(uname -n)" -f "$keys/id_$type"; then
        exec cat "$keys/id_$type.pub"
    fi
done
echo "could not create an ssh key in $keys" >&2; exit 1
"#;

/// Adds the public keys on standard input to the authorized keys of the user `$user`.
const AUTHORIZE: &str = r#"
set -e; umask 077; home=$(getent passwd "$user" | cut -d: -f6); file=${home:?no such user}/.ssh/authorized_keys
[ -d "$home/.ssh" ] || { mkdir "$home/.ssh"; chown "$user:" "$home/.ssh"; }
[ -e "$file" ] || { : >"$file"; chown "$user:" "$file"; }
[ -z "$(tail -c 1 "$file")" ] || echo >>"$file"
while read -r type key comment; do
    grep -q "^$type $key" "$file" || printf '%s %s %s\n' "$type" "$key" "$comment" >>"$file"
done
"#;

/// The preference that records that a cluster was set up with an agent.
pub(crate) const USES_AGENT: &str = "core.no_generating_ssh_key";

/// The public keys in the user's SSH agent, one on each line.
pub(crate) fn agent_keys() -> Result<String, PeerError> {
    let output = std::process::Command::new("ssh-add")
        .arg("-L")
        .output()
        .ok()
        .filter(|output| output.status.success());
    Ok(String::from_utf8_lossy(&output.ok_or(PeerError::NoAgentKey)?.stdout).into_owned())
}

impl Peers {
    /// The public keys with which root on a host logs in, one on each line.
    pub fn public_key(&self, host: &str) -> Result<String, Error> {
        if self.uses_agent {
            return Ok(agent_keys()?);
        }
        let output = self.script(host, PRINT_KEY, "", Prompts::Never)?;
        // The login scripts of the remote user may have printed something first.
        let line =
            output.lines().next_back().filter(|line| line.starts_with("ssh-") || line.starts_with("ecdsa-"));
        let failed =
            || PeerError::Failed { node: host.into(), message: "ssh-keygen printed no public key".into() };

        // The removal of the node finds its key by this comment.
        let key = Vec::from_iter(line.ok_or_else(failed)?.split(' ').take(2)).join(" ");
        Ok(format!("{key} {KEY_COMMENT}{}\n", self.node_name(host)?))
    }

    /// The name that a host has as a node, or gets when it joins.
    fn node_name(&self, host: &str) -> Result<String, Error> {
        if self.members.iter().any(|member| member == host) {
            return Ok(host.into());
        }
        let output = self.script(host, "uname -n", "", Prompts::Never)?;
        Ok(output.lines().next_back().unwrap_or(host).into())
    }

    /// Lets the owners of these public keys log in to a host.
    pub fn authorize(&self, host: &str, keys: &str, prompts: Prompts) -> Result<(), Error> {
        self.script(host, &format!("user={}{AUTHORIZE}", quote(self.ssh.user(host))), keys, prompts).map(drop)
    }

    /// Lets this node log in to a host. If it cannot yet, ssh asks for the password.
    pub fn introduce(&self, host: &str) -> Result<(), Error> {
        if host != self.ssh.local {
            info(&format!("Configuring passwordless ssh to {}@{host}", self.ssh.user(host)));
        }
        self.authorize(host, &self.public_key(&self.ssh.local)?, Prompts::Allowed)?;
        if host == self.ssh.local { self.record_agent(host) } else { Ok(()) }
    }

    /// Keeps later commands on a node from creating keys.
    fn record_agent(&self, node: &str) -> Result<(), Error> {
        if self.uses_agent { self.crm(node, &["options", "set", USES_AGENT, "yes"]) } else { Ok(()) }
    }

    /// Lets each of these nodes log in to all others, and to a qnetd server. This node must be able to log in to them.
    pub fn exchange_keys(&self, nodes: &[String], qnetd: Option<&str>) -> Result<(), Error> {
        let keys = nodes.iter().map(|node| self.public_key(node)).collect::<Result<String, Error>>()?;
        for host in nodes.iter().map(String::as_str).chain(qnetd) {
            self.authorize(host, &keys, Prompts::Never)?;
        }
        nodes.iter().try_for_each(|node| self.record_agent(node))?;
        let logins = self.ssh.users.iter().filter(|(_, user)| *user != "root");
        let logins: Vec<String> = logins.map(|(host, user)| format!("{user}@{host}")).collect();
        if logins.is_empty() {
            return Ok(());
        }
        nodes
            .iter()
            .try_for_each(|node| self.crm(node, &["options", "set", "core.hosts", &logins.join(", ")]))
    }
}
