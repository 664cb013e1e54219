//! The `known-hosts` file in pcsd's directory, which has the addresses and tokens of other nodes.

use std::path::Path;

use pcsd_client::known_hosts::{self, KnownHosts};
use pcsd_client::shared::{self, SharedFile, Withdrawals};
use serde_json::{Map, Value};

#[derive(Debug, thiserror::Error)]
pub enum ChangeError {
    #[error(transparent)]
    Request(#[from] known_hosts::ChangeError),
    #[error(transparent)]
    File(#[from] known_hosts::Error),
    #[error(transparent)]
    Withdrawals(#[from] shared::Error),
}

/// # Errors
/// If the file exists but cannot be read.
pub fn load(directory: &Path) -> Result<KnownHosts, known_hosts::Error> {
    KnownHosts::load_lossy(&directory.join(KnownHosts::NAME))
}

/// The entries of those of these hosts that are known.
///
/// # Errors
/// As [`load`].
pub fn entries(directory: &Path, names: &[String]) -> Result<Map<String, Value>, known_hosts::Error> {
    let known = load(directory)?;
    Ok(known.entries(names.iter().filter_map(|name| known.hosts.get(name))))
}

/// Applies a `known_hosts_change` request to the file.
///
/// # Errors
/// If the request is malformed, or the file cannot be read or written.
pub fn change(directory: &Path, request: &Value) -> Result<(), ChangeError> {
    let old = load(directory)?;
    let mut known = old.clone();
    known.apply_change(request)?;
    // The node that made a change receives it too, and must end with the same version as the others.
    if known.has_same_content(&old) {
        return Ok(());
    }

    // A node that misses the change must not bring the old tokens back.
    Withdrawals::update::<KnownHosts>(directory, |record| {
        record.forget(&known.rights());
        record.add_adopted(&old.rights() - &known.rights());
    })?;
    Ok(known.save(&directory.join(KnownHosts::NAME))?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn changes_add_replace_and_remove() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().to_owned();
        let host = |token: &str| json!({"token": token, "dest_list": [{"addr": "10.0.0.1", "port": 2224}]});
        change(&directory, &json!({"known_hosts_add": {"a": host("1"), "b": host("2")}})).unwrap();
        change(&directory, &json!({"known_hosts_add": {"a": host("3")}, "known_hosts_remove": ["b"]}))
            .unwrap();
        let known = load(&directory).unwrap().hosts;
        assert_eq!(known.len(), 1);
        assert_eq!(known["a"].token, "3");
        assert!(change(&directory, &json!({})).is_err());
        assert!(change(&directory, &json!({"known_hosts_add": {"a": {"token": "1"}}})).is_err());
    }

    proptest::proptest! {
        #[test]
        fn arbitrary_changes_leave_a_readable_file(
            add in "\\PC{0,60}", name in "\\PC{0,8}", token in "\\PC{0,8}", port: u16, remove in "\\PC{0,8}",
        ) {
            let scratch = tempfile::tempdir().unwrap();
            let directory = scratch.path().to_owned();
            let any: Value = serde_json::from_str(&add).unwrap_or(json!(add));
            let whole = json!({"token": token, "dest_list": [{"addr": "a", "port": port}]});
            for host in [any, whole] {
                let data = json!({"known_hosts_add": {&name: host}, "known_hosts_remove": [&remove]});
                let _ = change(&directory, &data);
            }
            let known = load(&directory).unwrap().hosts;
            proptest::prop_assert!(remove == name || known.contains_key(&name));
        }
    }
}
