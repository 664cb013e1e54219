//! Node names that the configuration alone does not give.

use std::path::Path;

use corosync_conf::Section;
use xml::Document;

/// Names of everything that the cluster treats as a node, in ascending order: also containers that resources run in.
pub fn everywhere(doc: &Document) -> Vec<String> {
    let zone = cib_model::iso8601::Zone::Local(sys::clock::utc_offset_s);
    let options = scheduler::Options { now_s: sys::clock::now_s(), zone, ..Default::default() };
    let cluster = scheduler::Cluster::unpack(doc, &options);
    let mut names: Vec<String> = cluster.nodes.iter().map(|node| node.name.to_string()).collect();
    names.sort();
    names
}

/// Node names in corosync.conf: `name` of each node, or its first address.
pub fn in_corosync_conf(path: &Path) -> Option<Vec<String>> {
    Some(Section::parse_lossy(&crate::files::read_text(path).ok()?).node_labels())
}

/// The value of one key in the `totem` section.
pub fn conf_totem(path: &Path, key: &str) -> Option<String> {
    Section::parse_lossy(&crate::files::read_text(path).ok()?).value_in("totem", key).map(str::to_string)
}
