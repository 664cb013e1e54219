//! This host's addresses, and the files that `relevo run` derives.

use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use ::vip::file::Key;
use admin::cluster::conf;
use admin::{Paths, property};
use cib_model::vip;
use corosync_client::Cmap;
use corosync_conf::Section;
use pacemaker_client::store::{CIB_DIRECTORY, Loaded, Store};
use sys::rtnl::Rtnl;
use xml::Document;

use crate::{Failure, control, doing, log};

/// The packages of Corosync and Pacemaker, which would create these, need not be installed.
const DIRECTORIES: [&str; 3] = ["/etc/corosync", "/var/lib/corosync", "/var/lib/pacemaker"];
const MARKER_TEXT: &str = "While this file exists, relevo.service runs the node in place of corosync.service and pacemaker.service.\n";

pub(crate) fn addresses() -> Result<Vec<IpAddr>, Failure> {
    let all =
        Rtnl::open().and_then(|mut kernel| kernel.addresses()).map_err(doing("Cannot list the addresses"))?;
    Ok(all.into_iter().map(|address| address.ip).collect())
}

pub(crate) fn present_conf() -> Result<Option<Section>, Failure> {
    Ok(conf::find(&Paths::default())?)
}

pub(crate) fn store() -> Store {
    Store::new(CIB_DIRECTORY, None)
}

pub(crate) fn stored_cib() -> Option<Document> {
    match store().load() {
        Loaded::Current(state) | Loaded::History(state, _) => Some(state.cib),
        Loaded::Nothing | Loaded::Unusable(_) => None,
    }
}

pub(crate) fn has_fencing(cib: &Document) -> bool {
    property::in_effect(cib).is_on("fencing-enabled")
}

fn write(path: &Path, content: &[u8], mode: u32) -> Result<(), Failure> {
    sys::file::replace(path, content, mode).map_err(doing(format!("Cannot write {}", path.display())))
}

/// Takes the host from the units of Corosync and Pacemaker.
pub(crate) fn claim() -> Result<(), Failure> {
    for directory in DIRECTORIES {
        fs::create_dir_all(directory).map_err(doing(format!("Cannot create {directory}")))?;
    }
    write(Path::new(sys::service::ONE_UNIT_MARKER), MARKER_TEXT.as_bytes(), 0o644)
}

pub(crate) fn write_conf(conf: &Section) -> Result<(), Failure> {
    write(&Paths::default().corosync_conf, conf.text().as_bytes(), 0o644)
}

/// corosync.conf comes last, because it records which key it belongs to.
pub(crate) fn write_ring(conf: &Section, key: &Key) -> Result<(), Failure> {
    write(&Paths::default().corosync_authkey, key.bytes(), 0o400)?;
    write_conf(conf)
}

pub(crate) fn require_no_daemons() -> Result<(), Failure> {
    if Cmap::open().is_err() && pacemaker_client::LiveCib::open(crate::CLIENT).is_err() {
        return Ok(());
    }
    Err(Failure::Refused(
        "Corosync or Pacemaker is running on this host already. To change over to the file, first run 'pcs cluster stop'".into(),
    ))
}

/// It exists from Pacemaker's start until its resources are known to be stopped.
fn running_marker() -> PathBuf {
    Path::new(control::DIRECTORY).join("running")
}

pub(crate) fn note_running() -> Result<(), Failure> {
    write(&running_marker(), b"", 0o600)
}

pub(crate) fn note_stopped() {
    // There is none unless Pacemaker was started.
    let _ = fs::remove_file(running_marker());
}

/// Removes the virtual IPs that a killed Pacemaker has left. The other nodes take them over, and this one may not start again.
pub(crate) fn remove_abandoned_addresses() {
    let is_running = pacemaker_client::LiveCib::open(crate::CLIENT).is_ok();
    let Some(cib) = stored_cib().filter(|_| running_marker().exists() && !is_running) else { return };
    let state = admin::resource::State::of(&cib);
    let all = vip::all(&cib);
    let managed =
        all.iter().flat_map(|vip| vip.addresses()).filter(|(resource, _)| state.is_managed(resource.id()));
    let ips = Vec::from_iter(managed.map(|(_, ip)| ip));

    let removal = Rtnl::open().and_then(|mut kernel| {
        for address in kernel.addresses()?.into_iter().filter(|address| ips.contains(&address.ip)) {
            log(format!("Removing {}, which Pacemaker has left", address.ip));
            kernel.delete_address(address.index, address.ip, address.prefix)?;
        }
        Ok(())
    });
    if let Err(error) = removal {
        log(format!("Cannot remove the addresses that Pacemaker has left: {error}. Use 'ip address delete'"));
    }
}
