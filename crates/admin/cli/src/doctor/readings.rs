//! Where Relevo and upstream's Corosync may read the same corosync.conf differently. A node that has migrated would then form
//! a ring of its own.

use std::path::Path;

use corosync_conf::{File, Section};

use super::CONFIGURATION;

/// One warning for each difference. `authkey` is the default location of the key.
pub(super) fn differences(file: &File, authkey: &Path) -> Vec<String> {
    let mut found = Vec::from_iter(default_encryption(&file.parse_lossy(), authkey));
    if let Some(line) = file.undecodable_setting() {
        found.push(format!(
            "line {line} of {CONFIGURATION} is not UTF-8, so Relevo reads another value than Corosync does; \
             change it on all nodes first"
        ));
    }
    found
}

/// Corosync does not report its defaults, and distributions may change them, so the version would prove nothing. But it cannot
/// encrypt without a key, nor with another transport.
fn default_encryption(conf: &Section, authkey: &Path) -> Option<String> {
    let has = |name: &str| conf.value_in("totem", name).is_some();
    let has_key = has("key") || has("keyfile") || authkey.exists();
    let missing: Vec<&str> = ["crypto_cipher", "crypto_hash"].into_iter().filter(|name| !has(name)).collect();
    if missing.is_empty() || has("secauth") || !has_key || conf.transport() != "knet" {
        return None;
    }

    Some(format!(
        "the cluster has an authkey, but {CONFIGURATION} does not set {}. Relevo's default is none. If the \
         installed Corosync encrypts by default (see man corosync.conf), this node would not rejoin the \
         others; set the values in use on all nodes first",
        missing.join(" or ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warnings(totem: &[u8], has_key: bool) -> Vec<String> {
        let scratch = tempfile::tempdir().unwrap();
        let [conf, key] = ["corosync.conf", "authkey"].map(|name| scratch.path().join(name));
        std::fs::write(&conf, [b"totem {\n", totem, b"\n}\n"].concat()).unwrap();
        if has_key {
            std::fs::write(&key, "key").unwrap();
        }
        differences(&File::read(conf).unwrap(), &key)
    }

    #[test]
    fn a_key_without_a_cipher_depends_on_the_default() {
        for (totem, has_key, expected) in [
            ("", true, 1),
            ("", false, 0),
            ("keyfile: /etc/corosync/other", false, 1),
            ("crypto_hash: sha256", true, 1),
            ("crypto_cipher: none\ncrypto_hash: none", true, 0),
            ("secauth: on", true, 0),
            ("transport: udpu", true, 0),
        ] {
            assert_eq!(warnings(totem.as_bytes(), has_key).len(), expected, "{totem}");
        }
    }

    #[test]
    fn the_encoding_matters_in_a_value_but_not_in_a_comment() {
        assert_eq!(warnings(b"# cl\xfaster", false), [""; 0]);
        assert!(warnings(b"cluster_name: cl\xfaster", false)[0].starts_with("line 2 "));
    }
}
