//! The cluster's present settings, against which every change is checked.

use base::iso8601::{Moment, Zone};
use cib_model::ClusterOptions;
use corosync_conf::Section;
use xml::Document;

use crate::{Paths, files};

/// The values that apply now.
pub fn in_effect(doc: &Document) -> ClusterOptions {
    ClusterOptions::of(
        doc,
        Moment { epoch_s: sys::clock::now_s(), zone: Zone::Local(sys::clock::utc_offset_s) },
    )
}

/// Reads corosync.conf for its names, even if it is damaged. `None` if there is no readable file.
pub fn read_lossy(paths: &Paths) -> Option<Section> {
    files::read_text(&paths.corosync_conf).ok().map(|text| Section::parse_lossy(&text))
}
