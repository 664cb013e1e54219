//! The cluster's present settings, against which every change is checked.

use base::iso8601::{Moment, Zone};
use cib_model::ClusterOptions;
use corosync_conf::{File, ReadError, Section};
use xml::Document;

use crate::files::FileReport;
use crate::{Error, Paths};

/// What messages call corosync.conf.
pub const FILE_TYPE: &str = "Corosync configuration";

/// The values that apply now.
pub fn in_effect(doc: &Document) -> ClusterOptions {
    ClusterOptions::of(
        doc,
        Moment { epoch_s: sys::clock::now_s(), zone: Zone::Local(sys::clock::utc_offset_s) },
    )
}

/// Reads corosync.conf for its names, even if it is damaged. `None` if this host has no cluster.
///
/// # Errors
/// When the file exists but cannot be read.
pub fn find(paths: &Paths) -> Result<Option<Section>, Error> {
    let file = File::find(&paths.corosync_conf).map_err(|error| unreadable(paths, error))?;
    Ok(file.as_ref().map(File::parse_lossy))
}

/// The failure to read corosync.conf, in the words of pcs.
pub fn unreadable(paths: &Paths, error: ReadError) -> Error {
    Error::failed(FileReport::read(FILE_TYPE, &error.into(), &paths.corosync_conf))
}
