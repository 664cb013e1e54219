//! `relevo capabilities`: the table of supported pcs capabilities.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use pacemaker_client::versions::{PCS, Part, capabilities, upstream_capabilities};

/// Notes on capabilities, by name prefix. The first match wins.
const NOTES: &[(&str, &str)] = &[
    ("booth", "with the package booth"),
    ("cluster.create.transport.knet", "without sctp, and without compression by lzma and lzo2"),
    ("corosync.qdevice", "with the package corosync-qnetd"),
    ("corosync.quorum.device", "with the package corosync-qdevice"),
    ("node.guest", "with the package pacemaker-remote; see docs/how-to/remote-nodes.md"),
    ("node.remote", "with the package pacemaker-remote; see docs/how-to/remote-nodes.md"),
    ("pcmk.resource.bundle", "with podman or docker; see docs/how-to/bundles.md"),
    (
        "pcs.automatic-pcs-configs-sync",
        "pcsd keeps the permissions and the known hosts the same on all nodes",
    ),
    ("sbd", "with the package sbd; see docs/how-to/sbd.md"),
];

fn note(name: &str) -> &'static str {
    let begins = |start: &str| {
        name.strip_prefix(start).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '-']))
    };
    NOTES.iter().find(|(start, _)| begins(start)).map_or("", |(_, note)| note)
}

/// The page.
pub fn page() -> String {
    let since: BTreeMap<&str, &str> = upstream_capabilities().collect();
    let parts = [capabilities(Part::Pcs), capabilities(Part::Pcsd)];
    let is_there = |name: &str| parts.iter().any(|part| part.contains(&name));
    let mut names: Vec<&str> = since.keys().copied().collect();
    let area_of = |name: &str| name.split('.').next().unwrap_or_default().to_string();
    names.sort_by_cached_key(|name| (area_of(name), *name));

    let (there, absent): (Vec<&str>, Vec<&str>) = names.into_iter().partition(|name| is_there(name));

    let mut text = format!(
        "# pcs capabilities\n\n\
         Scripts read capabilities from `pcs --version --full` and `pcsd --version --full`. Relevo has these of pcs {PCS}: {} of {}. *Since* \
         is the first pcs version with that capability. `relevo capabilities` generates this page.\n\n## Missing\n",
        there.len(),
        there.len() + absent.len()
    );
    let since = |name: &str| since.get(name).copied().unwrap_or_default();
    text.push_str("\n| capability | since | instead |\n|---|---|---|\n");
    for name in absent {
        let _ = writeln!(text, "| `{name}` | {} | {} |", since(name), note(name));
    }
    let mut area = String::new();
    for name in there {
        let own = area_of(name);
        if own != area {
            let _ = write!(
                text,
                "\n## {own}\n\n| capability | pcs | pcsd | since | notes |\n|---|---|---|---|---|\n"
            );
            area = own;
        }
        let [pcs, pcsd] = parts.each_ref().map(|part| if part.contains(&name) { "yes" } else { "" });
        let _ = writeln!(text, "| `{name}` | {pcs} | {pcsd} | {} | {} |", since(name), note(name));
    }
    text
}

/// Prints the page.
pub fn main(_: Vec<std::ffi::OsString>) -> i32 {
    sys::out!("{}", page());
    0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_capability_has_advice() {
        let page = page();
        let missing = page.split("## Missing").nth(1).and_then(|rest| rest.split("\n## ").next()).unwrap();
        let empty: Vec<&str> =
            missing.lines().filter(|line| line.starts_with("| `") && line.ends_with("|  |")).collect();
        assert!(empty.is_empty(), "{empty:?}");
    }
}
