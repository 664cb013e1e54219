//! Node names that the configuration alone does not give.

use std::path::Path;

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
    let text = crate::files::read_text(path).ok()?;
    Some(conf_nodes(&text))
}

fn conf_nodes(text: &str) -> Vec<String> {
    let mut names = Vec::new();
    let mut section: Vec<String> = Vec::new();
    let (mut name, mut address) = (None, None);
    for line in text.lines().map(str::trim) {
        if let Some(open) = line.strip_suffix('{') {
            section.push(open.trim().to_string());
            (name, address) = (None, None);
        } else if line == "}" {
            if section.last().is_some_and(|s| s == "node") {
                names.extend(name.take().or(address.take()));
            }
            section.pop();
        } else if section.last().is_some_and(|s| s == "node")
            && let Some((key, value)) = line.split_once(':')
        {
            match key.trim() {
                "name" => name = Some(value.trim().to_string()),
                "ring0_addr" => address = Some(value.trim().to_string()),
                _ => {}
            }
        }
    }
    names
}

/// The value of one key in the `totem` section.
pub fn conf_totem(path: &Path, key: &str) -> Option<String> {
    let text = crate::files::read_text(path).ok()?;
    let mut depth = 0usize;
    let mut inside = false;
    for line in text.lines().map(str::trim) {
        if let Some(open) = line.strip_suffix('{') {
            inside = depth == 0 && open.trim() == "totem";
            depth += 1;
        } else if line == "}" {
            depth = depth.saturating_sub(1);
        } else if inside
            && depth == 1
            && let Some((found, value)) = line.split_once(':')
            && found.trim() == key
        {
            return Some(value.trim().to_string());
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_from_corosync_conf() {
        let text = "totem {\n version: 2\n}\nnodelist {\n node {\n  ring0_addr: 1.2.3.4\n  name: a\n }\n node {\n ring0_addr: 1.2.3.5\n }\n}\n";
        assert_eq!(conf_nodes(text), ["a", "1.2.3.5"]);
    }
}
