//! Locations of the files and agents of this node.

use std::path::{Path, PathBuf};

pub use agents::catalog::AgentDirs;

/// Files of this node that commands read and write.
#[derive(Debug, Clone)]
pub struct Paths {
    pub corosync_conf: PathBuf,
    pub corosync_authkey: PathBuf,
    pub pacemaker_authkey: PathBuf,
    pub known_hosts: PathBuf,
    pub cib_dir: PathBuf,
    /// The users and groups that may connect to Corosync, one file for each.
    pub uidgid_dir: PathBuf,
    pub booth_dir: PathBuf,
    /// The certificates of qnetd, if this host runs it.
    pub qnetd_certificates: PathBuf,
    /// The certificates with which this node connects to qnetd.
    pub qdevice_certificates: PathBuf,
    pub sbd_settings: PathBuf,
    pub agents: AgentDirs,
    /// If set, other hosts are reached over SSH, and [`Paths::known_hosts`] is not used.
    pub ssh: Option<crate::remote::ssh::Ssh>,
}

impl Paths {
    /// Whether this host has a corosync.conf, readable or not.
    pub fn has_cluster(&self) -> bool {
        !corosync_conf::is_absent(&self.corosync_conf)
    }

    /// Whether requests to this host use SSH instead of its pcsd.
    pub fn is_over_ssh(&self, host: &str) -> bool {
        self.ssh.as_ref().is_some_and(|ssh| !ssh.through_pcsd.contains_key(host))
    }

    /// A file in pcsd's directory.
    pub fn pcsd_file(&self, name: &str) -> PathBuf {
        self.known_hosts.with_file_name(name)
    }
}

impl Default for Paths {
    fn default() -> Self {
        Paths {
            corosync_conf: "/etc/corosync/corosync.conf".into(),
            corosync_authkey: "/etc/corosync/authkey".into(),
            pacemaker_authkey: "/etc/pacemaker/authkey".into(),
            known_hosts: "/var/lib/pcsd/known-hosts".into(),
            cib_dir: "/var/lib/pacemaker/cib".into(),
            uidgid_dir: "/etc/corosync/uidgid.d".into(),
            booth_dir: "/etc/booth".into(),
            qnetd_certificates: "/etc/corosync/qnetd/nssdb".into(),
            qdevice_certificates: "/etc/corosync/qdevice/net/nssdb".into(),
            sbd_settings: sbd_settings(),
            agents: AgentDirs::default(),
            ssh: None,
        }
    }
}

/// Debian's file if it exists; otherwise the other distributions' if their directory exists.
fn sbd_settings() -> PathBuf {
    let files = ["/etc/default", "/etc/sysconfig"].map(|directory| Path::new(directory).join("sbd"));
    let [debian, other] = &files;
    let is_others = !debian.exists() && other.parent().is_some_and(Path::is_dir);
    if is_others { other.clone() } else { debian.clone() }
}
