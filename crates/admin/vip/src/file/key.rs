//! The cluster's key, from any secret that is long enough.

use std::ops::RangeInclusive;

use hkdf::Hkdf;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

const SECRET_MIN_BYTES: usize = 32;
/// Corosync takes a file of such a size as it is, so the key of an existing cluster stays the same.
const COROSYNC_BYTES: RangeInclusive<usize> = 128..=4096;
const DERIVED_BYTES: usize = 256;
/// Hosts of different releases must derive the same key, so this must never change.
const PURPOSE: &[u8] = b"relevo corosync authkey";
const DIGEST_BYTES: usize = 8;

/// The contents of Corosync's `authkey`.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Key(Vec<u8>);

impl std::fmt::Debug for Key {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Key")
    }
}

impl Key {
    pub(super) fn of_secret(secret: &[u8]) -> Result<Key, String> {
        if COROSYNC_BYTES.contains(&secret.len()) {
            return Ok(Key(secret.to_vec()));
        }

        // Editors and templates differ in the marks and the white space that they put around a text.
        let text = secret.strip_prefix("\u{feff}".as_bytes()).unwrap_or(secret);
        let secret = if text.is_ascii() { text.trim_ascii() } else { secret };
        if secret.len() < SECRET_MIN_BYTES {
            return Err(format!(
                "the key has {} bytes, but needs at least {SECRET_MIN_BYTES}. To make one: head -c 32 /dev/urandom | base64",
                secret.len()
            ));
        }

        let mut key = vec![0; DERIVED_BYTES];
        Hkdf::<Sha256>::new(None, secret).expand(PURPOSE, &mut key).map_err(|error| error.to_string())?;
        Ok(Key(key))
    }

    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// A short digest of the text and of this key. Without the key, it does not help to guess a password in the text.
    pub(super) fn digest(&self, text: &str) -> String {
        let mut mac = Hmac::<Sha256>::new_from_slice(&self.0).expect("HMAC takes a key of any length");
        mac.update(text.as_bytes());
        mac.finalize().into_bytes().iter().take(DIGEST_BYTES).map(|byte| format!("{byte:02x}")).collect()
    }
}
