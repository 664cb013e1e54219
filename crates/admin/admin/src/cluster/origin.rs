//! The cluster from which a change of its nodes starts. A host that is not a member yet gets it from one that is.

use corosync_conf::Section;
use serde::{Deserialize, Serialize};
use snapshot::ring_settings::has_vip_marker;
use xml::Document;

use super::conf::{self, ConfReport};
use crate::files::FileReport;
use crate::quorum_state::QuorumState;
use crate::remote::{self, Body, File, Host};
use crate::{Env, Error, Paths, dr, property, sbd};

type Files = Vec<(File, Vec<u8>)>;

/// What a member tells a host that is to join. It has no `Debug`, because it holds the cluster's keys.
#[derive(Serialize, Deserialize)]
pub struct Description {
    conf: String,
    cib: String,
    files: Files,
    has_add_ons: bool,
}

impl Description {
    /// # Errors
    /// When a file cannot be read.
    pub fn of_this_node(paths: &Paths, cib: &Document) -> Result<Description, Error> {
        let mut booth_files = std::fs::read_dir(&paths.booth_dir).into_iter().flatten().flatten();
        Ok(Description {
            conf: conf::text(paths)?,
            cib: cib.to_text(),
            files: shared_files(paths)?,
            has_add_ons: sbd::local::is_enabled()
                || conf::read(paths)?.quorum_device().is_some()
                || booth_files.any(|file| file.path().extension().is_some_and(|end| end == "conf")),
        })
    }
}

pub struct Origin {
    pub conf: Section,
    /// `None` if it cannot be read.
    pub cib: Option<Document>,
    /// The nodes that are known to be out of reach. They are skipped without a request.
    pub absent: Vec<String>,
    /// A change that would cost the members their quorum must be forced.
    pub needs_quorum: bool,
    /// The cluster has SBD, a quorum device or booth, whose files this host lacks. It cannot change the nodes then.
    pub lacks_add_ons: bool,
    pub(super) quorum: Option<QuorumState>,
    /// `None` if this host has them.
    files: Option<Files>,
}

impl Origin {
    /// # Errors
    /// When corosync.conf cannot be read.
    pub fn local(env: &mut Env<'_>) -> Result<Origin, Error> {
        Ok(Origin {
            conf: conf::read(env.paths)?,
            cib: env.load().ok(),
            absent: Vec::new(),
            needs_quorum: true,
            lacks_add_ons: false,
            // A Corosync that does not answer fails the reload, and the change is undone.
            quorum: QuorumState::local().ok().flatten(),
            files: None,
        })
    }

    /// # Errors
    /// When the member does not answer, or its corosync.conf is invalid.
    pub fn described(env: &mut Env<'_>, member: &Host, description: Description) -> Result<Origin, Error> {
        let mut conf = Section::parse(&description.conf)
            .map_err(|error| Error::failed(ConfReport::Invalid { reason: error.to_string() }))?;
        conf.merge_repeated();
        let quorum = remote::query_one(env, member, "remote/get_quorum_info", &Body::None)?;

        Ok(Origin {
            conf,
            cib: Document::parse(&description.cib).ok(),
            absent: Vec::new(),
            needs_quorum: true,
            lacks_add_ons: description.has_add_ons,
            quorum: QuorumState::parse(&quorum.map_err(|error| error.report())?),
            files: Some(description.files),
        })
    }

    /// The keys and settings that every node has.
    ///
    /// # Errors
    /// When one cannot be read.
    pub fn files(&self, paths: &Paths) -> Result<Files, Error> {
        self.files.clone().map_or_else(|| shared_files(paths), Ok)
    }

    /// The nodes that are not absent.
    pub fn present(&self, nodes: &[Host]) -> Vec<Host> {
        nodes.iter().filter(|host| !self.absent.contains(&host.name)).cloned().collect()
    }
}

/// Whether a cluster has no fencing, and no resources but virtual IPs of `relevo vip` and their services.
pub fn has_only_addresses(cib: &Document) -> bool {
    let properties = property::in_effect(cib);
    let has_fencing = properties.is_on("fencing-enabled") || properties.is_on("have-watchdog");
    !has_fencing && snapshot::hazards::beside_virtual_ips(cib).is_empty()
}

/// The name that `relevo vip` gives a new cluster by default.
pub const VIP_CLUSTER_NAME: &str = "relevo";

/// Whether `relevo vip` has chosen the links of a cluster, so that it may choose those of further nodes too. A cluster that
/// release 0.5.0 or an earlier one has created has no marker, but always had the default name.
pub(super) fn has_automatic_links(conf: &Section) -> bool {
    has_vip_marker(conf) || conf.cluster_name() == Some(VIP_CLUSTER_NAME)
}

/// Whether `relevo vip` has created a cluster, and it still [`has_only_addresses`].
pub fn is_address_cluster(conf: &Section, cib: &Document) -> bool {
    has_automatic_links(conf) && has_only_addresses(cib)
}

fn shared_files(paths: &Paths) -> Result<Files, Error> {
    let mut found = Vec::new();
    for (file, path) in [
        (File::CorosyncAuthkey, &paths.corosync_authkey),
        (File::PacemakerAuthkey, &paths.pacemaker_authkey),
        (File::DisasterRecovery, &paths.pcsd_file(dr::FILE)),
        (File::Settings, &paths.pcsd_file("pcs_settings.conf")),
    ] {
        match std::fs::read(path) {
            Ok(content) => found.push((file, content)),
            // A cluster without encryption may have no keys, and most have no settings.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            Err(error) => return Err(Error::failed(FileReport::read_path(&error, path))),
        }
    }
    Ok(found)
}
