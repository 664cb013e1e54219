//! Checks the layering: a crate may depend only on lower layers, and sans-IO cores on nothing that does I/O.

use std::collections::BTreeMap;
use std::process::Command;

use serde_json::Value;

/// Layers, lowest first. A crate depends on crates of earlier lines only.
const LAYERS: &[&[&str]] = &[
    &["base", "corosync-conf", "getopt", "privileges", "test-support"],
    &["xml", "sys"],
    &["cib-model", "pacemaker-wire"],
    &[
        "totem",
        "pcsd-client",
        "cib",
        "executor",
        "fencer",
        "attributes",
        "qb",
        "event-log",
        "remote-transport",
    ],
    &["corosync-core", "scheduler", "corosync-client", "knet", "remote", "crm-lang"],
    &["status", "health", "pacemaker-client"],
    &["agents"],
    &["runner", "connections"],
    &["simulate", "corosync"],
    &["wording"],
    &["snapshot", "scheduler-tests"],
    &["admin-base"],
    &["admin"],
    &["api", "tools", "procedures"],
    &["vip"],
    &["operations", "node"],
    &["web"],
    &["pcsd"],
    &["pcs", "crm"],
    // Above the front ends, so that an edit of the controller does not rebuild them.
    &["controller"],
    &["pacemaker-core"],
    &["cluster-sim", "pacemakerd"],
    &["lab", "cli"],
    &["live"],
    &["relevo"],
    &["xtask"],
];

/// Sans-IO crates: within the workspace, they may depend only on each other.
const CORES: &[&str] = &[
    "base",
    "xml",
    "totem",
    "knet",
    "corosync-core",
    "cib",
    "cib-model",
    "crm-lang",
    "pacemaker-wire",
    "scheduler",
    "controller",
    "executor",
    "fencer",
    "remote",
    "pacemaker-core",
    "attributes",
    "event-log",
    "health",
];

/// Third-party crates that give a core no access to I/O.
const PURE: &[&str] = &[
    "thiserror",
    "bitflags",
    "serde",
    "serde_json",
    "foldhash",
    "hashbrown",
    "quick-xml",
    "md-5",
    "regex",
    "regex-lite",
    "imara-diff",
    "jiff",
    "indexmap",
    "smallvec",
    "smol_str",
    "aes",
    "bytes",
    "bzip2",
    "encoding_rs",
    "cbc",
    "flate2",
    "hmac",
    "lz4_flex",
    "lzma-rust2",
    "sha1",
    "sha2",
    "yore",
    "zstd",
];

/// Checks all edges.
///
/// # Errors
/// One line for each dependency that violates the layering.
pub fn check() -> Result<(), String> {
    let output = Command::new("cargo").args(["metadata", "--no-deps", "--format-version", "1"]).output();
    let output = output.map_err(|error| format!("cargo metadata: {error}"))?;
    let metadata: Value = serde_json::from_slice(&output.stdout).map_err(|error| error.to_string())?;
    let faults = faults(&metadata);
    if faults.is_empty() {
        eprintln!("✓ all dependencies point the right way");
        Ok(())
    } else {
        Err(format!("dependencies in a wrong direction:\n  {}", faults.join("\n  ")))
    }
}

fn faults(metadata: &Value) -> Vec<String> {
    let layers: BTreeMap<&str, usize> = LAYERS
        .iter()
        .enumerate()
        .flat_map(|(level, names)| names.iter().map(move |name| (*name, level)))
        .collect();
    let mut found = Vec::new();
    for package in metadata["packages"].as_array().into_iter().flatten() {
        let name = package["name"].as_str().unwrap_or("");
        let Some(level) = layers.get(name) else {
            found.push(format!("{name}: not in the table of layers (xtask/src/edges.rs)"));
            continue;
        };
        for dependency in package["dependencies"].as_array().into_iter().flatten() {
            let other = dependency["name"].as_str().unwrap_or("");
            let for_tests = dependency["kind"].as_str() == Some("dev");
            if for_tests {
                continue;
            }
            match layers.get(other) {
                Some(other_level) if other_level >= level => {
                    found.push(format!("{name} → {other}: not a lower layer"))
                }
                Some(_) if CORES.contains(&name) && !CORES.contains(&other) => {
                    found.push(format!("{name} → {other}: a core uses cores only"));
                }
                None if CORES.contains(&name) && !PURE.contains(&other) => {
                    found.push(format!("{name} → {other}: a core needs no such crate"));
                }
                _ => {}
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(name: &str, dependency: &str) -> Vec<String> {
        let package = serde_json::json!({"name": name, "dependencies": [{"name": dependency, "kind": null}]});
        faults(&serde_json::json!({ "packages": [package] }))
    }

    #[test]
    fn wrong_edges_are_found() {
        assert!(with("controller", "cib").is_empty());
        assert_eq!(with("cib", "controller").len(), 1);
        assert_eq!(with("scheduler", "qb").len(), 1);
        assert_eq!(with("totem", "tokio").len(), 1);
        assert!(with("pcsd", "tokio").is_empty());
        assert_eq!(with("unheard-of", "base").len(), 1);
    }

    #[test]
    fn the_workspace_has_no_wrong_edge() {
        assert_eq!(check(), Ok(()));
    }
}
