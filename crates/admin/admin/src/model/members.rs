//! Node names that the configuration alone does not give.

use std::path::Path;

use corosync_conf::Section;

/// Node names in corosync.conf: `name` of each node, or its first address.
pub fn in_corosync_conf(path: &Path) -> Option<Vec<String>> {
    Some(Section::parse_lossy(&crate::files::read_text(path).ok()?).node_labels())
}

/// The value of one key in the `totem` section.
pub fn conf_totem(path: &Path, key: &str) -> Option<String> {
    Section::parse_lossy(&crate::files::read_text(path).ok()?).value_in("totem", key).map(str::to_string)
}
