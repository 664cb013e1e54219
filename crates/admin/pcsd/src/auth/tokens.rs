//! Authentication tokens, stored in upstream's `pcs_users.conf`.

use std::io;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq;

use crate::auth::access::SUPERUSER;
use crate::log::Log;

/// The maximum number of tokens per user; the oldest are dropped first. The superuser has no limit, because its oldest
/// tokens are those by which the nodes authenticate to each other.
const MAX_TOKENS: usize = 10_000;

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Entry {
    username: String,
    token: String,
    #[serde(default)]
    creation_date: Option<String>,
}

impl Entry {
    fn new(user: &str) -> io::Result<Entry> {
        let now = sys::clock::local_now().strftime("%Y-%m-%d %H:%M:%S %z").to_string();
        Ok(Entry { username: user.to_string(), token: random_text()?, creation_date: Some(now) })
    }
}

/// The token file.
#[derive(Clone)]
pub struct Tokens {
    path: PathBuf,
    /// Without a log, warnings go to standard error.
    log: Option<Log>,
}

impl Tokens {
    pub fn new(directory: &std::path::Path) -> Self {
        Tokens { path: directory.join("pcs_users.conf"), log: None }
    }

    #[must_use]
    pub fn with_log(self, log: Log) -> Self {
        Tokens { log: Some(log), ..self }
    }

    /// A damaged file gives an error of the kind `InvalidData`.
    fn read(&self) -> io::Result<Vec<Entry>> {
        match std::fs::read(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            Ok(bytes) if bytes.trim_ascii().is_empty() => Ok(Vec::new()),
            // The parser's message is dropped, because it may quote a token.
            bytes => serde_json::from_slice(&bytes?).map_err(|_| io::ErrorKind::InvalidData.into()),
        }
    }

    /// A damaged file must not prevent new logins. It is kept, because its tokens may be recovered from it.
    fn read_for_change(&self) -> io::Result<Vec<Entry>> {
        match self.read() {
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {}
            other => return other,
        }

        let copy = self.path.with_added_extension("damaged");
        std::fs::rename(&self.path, &copy)?;
        let warning = format!(
            "{} was damaged, and has been renamed to {}. Its tokens are no longer valid",
            self.path.display(),
            copy.display()
        );
        match &self.log {
            Some(log) => log.warning(&warning),
            None => sys::errln!("Warning: {warning}"),
        }
        Ok(Vec::new())
    }

    fn write(&self, entries: &[Entry]) -> io::Result<()> {
        let text = serde_json::to_string_pretty(entries).map_err(io::Error::other)?;
        sys::file::replace(&self.path, text.as_bytes(), 0o600)
    }

    /// Creates a token for a user.
    ///
    /// # Errors
    /// If the token cannot be stored.
    pub fn create(&self, user: &str) -> io::Result<String> {
        let mut entries = self.read_for_change()?;
        let own = entries.iter().filter(|entry| entry.username == user && user != SUPERUSER).count();
        let mut surplus = (own + 1).saturating_sub(MAX_TOKENS);
        entries.retain(|entry| {
            let is_dropped = surplus > 0 && entry.username == user;
            surplus -= usize::from(is_dropped);
            !is_dropped
        });

        let new = Entry::new(user)?;
        entries.push(new.clone());
        self.write(&entries)?;
        Ok(new.token)
    }

    /// Revokes tokens, selected by owner and token. If there are any, issues one to the owner of the latest. Returns the revoked ones and the new one.
    ///
    /// # Errors
    /// If the file cannot be changed.
    pub fn replace(
        &self,
        is_revoked: impl Fn(&str, &str) -> bool,
    ) -> io::Result<(Vec<String>, Option<String>)> {
        let (revoked, mut entries): (Vec<Entry>, Vec<Entry>) =
            self.read_for_change()?.into_iter().partition(|entry| is_revoked(&entry.username, &entry.token));
        let Some(latest) = revoked.last() else { return Ok((Vec::new(), None)) };

        let new = Entry::new(&latest.username)?;
        entries.push(new.clone());
        self.write(&entries)?;
        Ok((revoked.into_iter().map(|entry| entry.token).collect(), Some(new.token)))
    }

    /// The owner of a token. Every stored token is compared, each in constant time.
    pub fn user(&self, token: &str) -> Option<String> {
        let mut found = None;
        for entry in self.read().ok()? {
            if bool::from(entry.token.as_bytes().ct_eq(token.as_bytes())) && !token.is_empty() {
                found = Some(entry.username);
            }
        }
        found
    }
}

/// 32 random bytes as hexadecimal digits.
///
/// # Errors
/// If the kernel cannot supply random bytes.
pub fn random_text() -> io::Result<String> {
    let mut bytes = [0u8; 32];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// `tests/stored` in the crate `relevo` has the files that an earlier release wrote on one node.
    #[test]
    fn tokens_of_an_earlier_release_are_accepted() {
        let stored = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../relevo/tests/stored/pcsd");
        let hosts = crate::node::known_hosts::load(&stored).unwrap().hosts;
        assert_eq!(hosts.keys().collect::<Vec<_>>(), ["nodo1.example.com", "nodo2.example.com"]);
        let own = &hosts["nodo1.example.com"].token;
        assert_eq!(Tokens::new(&stored).user(own).as_deref(), Some("hacluster"));
    }

    #[test]
    fn tokens_are_found_again_and_others_are_not() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().to_owned();
        let tokens = Tokens::new(&directory);
        let token = tokens.create("hacluster").unwrap();
        let other = tokens.create("alice").unwrap();
        assert_eq!(tokens.user(&token).as_deref(), Some("hacluster"));
        assert_eq!(tokens.user(&other).as_deref(), Some("alice"));
        assert_eq!(tokens.user(""), None);
        assert_eq!(tokens.user(&token[1..]), None);
        std::fs::write(directory.join("pcs_users.conf"), "not json").unwrap();
        assert_eq!(tokens.user(&token), None);
    }

    #[test]
    fn a_damaged_file_is_kept_when_a_token_is_issued() {
        let scratch = tempfile::tempdir().unwrap();
        let damaged = r#"[{"username": "hacluster", "token": "old"#;
        std::fs::write(scratch.path().join("pcs_users.conf"), damaged).unwrap();

        let tokens = Tokens::new(scratch.path());
        assert_eq!(tokens.user(&tokens.create("ana").unwrap()).as_deref(), Some("ana"));
        assert_eq!(std::fs::read_to_string(scratch.path().join("pcs_users.conf.damaged")).unwrap(), damaged);
    }

    #[test]
    fn logins_drop_no_token_of_another_user_or_of_the_nodes() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().to_owned();
        let of = |user: &'static str| {
            (0..MAX_TOKENS).map(move |n| serde_json::json!({"username": user, "token": format!("{user}{n}")}))
        };
        let entries: serde_json::Value = of(SUPERUSER).chain(of("alice")).collect();
        std::fs::write(directory.join("pcs_users.conf"), entries.to_string()).unwrap();
        let tokens = Tokens::new(&directory);
        tokens.create("alice").and_then(|_| tokens.create(SUPERUSER)).unwrap();
        assert_eq!(
            ["hacluster0", "alice0", "alice1"].map(|token| tokens.user(token).is_some()),
            [true, false, true]
        );
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]
        /// If several entries have the same token, the last one counts. Unknown fields are ignored.
        #[test]
        fn files_written_by_upstream(entries in proptest::collection::vec(("[a-c\"é]{0,3}", "[01\\PC]{0,2}"), 0..8), asked in "[01]{0,2}") {
            let scratch = tempfile::tempdir().unwrap();
            let directory = scratch.path().to_owned();
            let list: Vec<serde_json::Value> = entries
                .iter()
                .map(|(user, token)| serde_json::json!({"username": user, "token": token, "more": [1]}))
                .collect();
            std::fs::write(directory.join("pcs_users.conf"), serde_json::json!(list).to_string()).unwrap();
            let tokens = Tokens::new(&directory);
            let last = entries.iter().rev().find(|(_, token)| *token == asked && !asked.is_empty());
            prop_assert_eq!(tokens.user(&asked), last.map(|(user, _)| user.clone()));
            // Creating a token keeps the existing ones.
            let new = tokens.create("new").unwrap();
            prop_assert_eq!(tokens.user(&new), Some("new".to_owned()));
            prop_assert_eq!(tokens.user(&asked), last.map(|(user, _)| user.clone()));
        }

        /// A corrupt file does not authenticate a user who was not in it.
        #[test]
        fn damaged_files(bytes in proptest::collection::vec(any::<u8>(), 0..60), at: usize, asked in "[0-9a-f]{0,3}") {
            let scratch = tempfile::tempdir().unwrap();
            let directory = scratch.path().to_owned();
            let good = br#"[{"username":"u","token":"0123456789abcdef","creation_date":"x"}]"#;
            let at = at % good.len();
            for content in [bytes.clone(), [&good[..at], &bytes].concat(), [&good[..at], &bytes, &good[at..]].concat()] {
                std::fs::write(directory.join("pcs_users.conf"), &content).unwrap();
                if let Some(user) = Tokens::new(&directory).user(&asked) {
                    let text = String::from_utf8(content).unwrap();
                    prop_assert!(text.contains(&asked) && text.contains("\"token\"") && text.contains("username"), "{} {}", user, text);
                }
            }
        }
    }
}
