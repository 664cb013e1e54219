//! Hosts of a lab with an SSH server and without pcsd. All keys are in the hosts' own home directories.

use std::path::{Path, PathBuf};

use super::{Cluster, PROGRAM, machines};

/// The password of root on all hosts.
pub const ROOT_PASSWORD: &str = "rootpass";
/// Makes ssh in a command take the password from a script, as if a user had typed it.
pub const WITH_PASSWORD: &str = "SSH_ASKPASS=/root/password SSH_ASKPASS_REQUIRE=force";

/// The machine's sshd, or the one that `cargo xtask test --install` unpacks.
fn server() -> PathBuf {
    let unpacked = Path::new(PROGRAM).ancestors().nth(2).unwrap().join("unpacked/usr/sbin/sshd");
    if unpacked.exists() { unpacked } else { "/usr/sbin/sshd".into() }
}

/// The command that starts a host's SSH server, which a boot of the host does not.
pub fn start_server() -> String {
    format!("mkdir -p /run/sshd && {} -f /root/sshd/config -E /var/log/sshd.log", server().display())
}

/// Whether the prerequisites of an SSH server are there.
pub fn has_server() -> bool {
    test_support::has_tools(&[server().to_str().unwrap(), "ssh"]) && test_support::has_root()
}

/// Hosts on which root can log in with [`ROOT_PASSWORD`]; `None` if a prerequisite is missing.
pub fn machines_with_ssh(name: &str, nodes: u8) -> Option<Cluster> {
    let c = has_server().then(|| machines(name, nodes))??;
    for n in 1..=nodes {
        c.ok(&format!("nodo{n}"), "systemctl stop pcsd && systemctl disable pcsd");
    }
    serve(&c, nodes);
    Some(c)
}

/// Lets root of nodo1 log in to all hosts without a password.
pub fn trust_first_node(c: &Cluster, nodes: u8) {
    serve(c, nodes);
    let key = c.ok(
        "nodo1",
        "mkdir -p /root/.ssh && echo StrictHostKeyChecking no >/root/.ssh/config && \
         ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519 && cat /root/.ssh/id_ed25519.pub",
    );
    c.everywhere(&format!("mkdir -p /root/.ssh && echo '{}' >/root/.ssh/authorized_keys", key.trim()));
}

fn serve(c: &Cluster, nodes: u8) {
    let script = format!(
        r#"set -e
        echo root:{ROOT_PASSWORD} | chpasswd
        printf '#!/bin/sh\necho {ROOT_PASSWORD}\n' >/root/password; chmod 700 /root /root/password
        grep -q ^sshd: /etc/passwd || echo sshd:x:990:65534::/run/sshd:/usr/sbin/nologin >>/etc/passwd
        mkdir -p /root/sshd
        ssh-keygen -q -t ed25519 -N '' -f /root/sshd/key
        printf '%s\n' 'HostKey /root/sshd/key' 'PermitRootLogin yes' 'KexAlgorithms curve25519-sha256' \
            "SetEnv PATH=/root/bin:$PATH" >/root/sshd/config
        {}"#,
        start_server()
    );
    for n in 1..=nodes {
        c.ok(&format!("nodo{n}"), &script);
    }
}

/// Applies the rule of `ufw limit ssh`, which rejects the sixth new connection from one source within 30 s.
pub fn limit_connections(c: &Cluster, node: &str) {
    let rule = "iptables -A INPUT -p tcp --dport 22 -m conntrack --ctstate NEW -m recent";
    c.ok(node, &format!("{rule} --set && {rule} --update --seconds 30 --hitcount 6 -j REJECT"));
}
