//! The files that all nodes of a cluster share, and the choice between their copies.
//!
//! As with upstream's pcsd, the copy with the highest `data_version` wins. That alone would let a node that has missed a
//! change undo it, by counting its own copy up. So each node remembers the rights that its copy has lost until all others have
//! stored that change, and removes them from any copy that it adopts. Upstream's pcsd does not, so a node also remembers the
//! rights that its own change has merely carried over, and drops those that another node has withdrawn meanwhile.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// What a file grants, each item as a text without secrets: the permissions of users, or the tokens for hosts.
pub type Rights = BTreeSet<String>;

/// The content of a shared file. The default applies if there is no file.
pub trait SharedFile: Clone + Default {
    /// The name in pcsd's directory and in requests.
    const NAME: &str;
    const MODE: u32;

    /// `None` if the text is damaged.
    fn decode(text: &str) -> Option<Self>;
    fn encode(&self) -> String;
    fn version(&self) -> u64;
    fn set_version(&mut self, version: u64);
    /// Whether the two have the same effect, whatever their versions.
    fn has_same_content(&self, other: &Self) -> bool;
    fn rights(&self) -> Rights;
    /// Removes these rights. `own` is this node's copy, which may have a replacement for them.
    fn withdraw(&mut self, rights: &Rights, own: Option<&Self>);
    /// Combines two copies that were changed independently.
    fn merge(&mut self, other: &Self);
}

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("cannot read {}: {source}", path.display())]
    Unreadable { path: PathBuf, source: io::Error },
    #[error("{} is damaged; repair it, or copy it from another node", .0.display())]
    Damaged(PathBuf),
    #[error("cannot write {}: {source}", path.display())]
    Unwritable { path: PathBuf, source: io::Error },
}

/// One node's copy of a file.
#[derive(Debug, Clone)]
pub struct Replica<F> {
    /// It is passed on as it is, because upstream's pcsd compares texts.
    pub text: String,
    pub content: F,
}

impl<F: SharedFile> Replica<F> {
    pub fn parse(text: &str) -> Option<Replica<F>> {
        Some(Replica { text: text.into(), content: F::decode(text)? })
    }

    /// The copy in a response to `get_configs`, if the node has a valid one.
    pub fn in_response(response: &Value) -> Option<Replica<F>> {
        Replica::parse(response["configs"][F::NAME]["text"].as_str()?)
    }

    /// This content with the next version.
    pub fn succeeding(mut content: F) -> Replica<F> {
        content.set_version(content.version().saturating_add(1));
        Replica { text: content.encode(), content }
    }

    /// The copy in pcsd's directory; `None` if there is no file.
    ///
    /// # Errors
    /// When the file is unreadable or damaged.
    pub fn read(directory: &Path) -> Result<Option<Replica<F>>, Error> {
        let path = directory.join(F::NAME);
        let Some(bytes) = read_if_present(&path)? else { return Ok(None) };
        let replica = std::str::from_utf8(&bytes).ok().and_then(Replica::parse);
        replica.map(Some).ok_or(Error::Damaged(path))
    }

    /// As [`Replica::read`], but a damaged file counts as none, so that another node's copy can replace it.
    ///
    /// # Errors
    /// When the file is unreadable.
    pub fn read_valid(directory: &Path) -> Result<Option<Replica<F>>, Error> {
        match Replica::read(directory) {
            Err(Error::Damaged(_)) => Ok(None),
            other => other,
        }
    }

    /// # Errors
    /// When the file cannot be written.
    pub fn store(&self, directory: &Path) -> Result<(), Error> {
        let path = directory.join(F::NAME);
        sys::file::replace(&path, self.text.as_bytes(), F::MODE)
            .map_err(|source| Error::Unwritable { path, source })
    }

    /// Stores another node's change in place of `own`, and records its withdrawals, because that node may fail before the
    /// change has reached all others.
    ///
    /// # Errors
    /// When the file or the record cannot be written.
    pub fn adopt(&self, directory: &Path, own: Option<&Replica<F>>) -> Result<(), Error> {
        let before = own.map(|own| own.content.rights()).unwrap_or_default();
        let lost = &before - &self.content.rights();
        Withdrawals::update::<F>(directory, |record| record.add_adopted(lost))?;
        self.store(directory)
    }

    /// Whether both have the same version and content. The layout of their texts may differ.
    pub fn agrees_with(&self, other: &Replica<F>) -> bool {
        self.content.version() == other.content.version() && self.content.has_same_content(&other.content)
    }
}

/// The content that is in effect on this node.
///
/// # Errors
/// When the file is unreadable or damaged.
pub fn load<F: SharedFile>(directory: &Path) -> Result<F, Error> {
    Ok(Replica::read(directory)?.map(|replica| replica.content).unwrap_or_default())
}

fn read_if_present(path: &Path) -> Result<Option<Vec<u8>>, Error> {
    match std::fs::read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        // A dangling link is not absent.
        Err(error) if error.kind() == ErrorKind::NotFound && !path.is_symlink() => Ok(None),
        Err(source) => Err(Error::Unreadable { path: path.into(), source }),
    }
}

/// The copy that all nodes should have. `None` if no copy has a version, which every change gives it.
pub fn newest<F: SharedFile>(
    own: Option<&Replica<F>>,
    others: &[Replica<F>],
    withdrawn: &Rights,
) -> Option<Replica<F>> {
    let all = || own.into_iter().chain(others);
    let version = all().map(|replica| replica.content.version()).max().filter(|version| *version > 0)?;
    let mut latest: Vec<_> = all().filter(|replica| replica.content.version() == version).collect();
    // Any order will do, but all nodes must use the same.
    latest.sort_by(|one, other| one.text.cmp(&other.text));
    let chosen = latest.pop()?;

    let mut content = chosen.content.clone();
    latest.retain(|other| !other.agrees_with(chosen));
    for other in &latest {
        content.merge(&other.content);
    }
    content.withdraw(withdrawn, own.map(|own| &own.content));

    let is_new = !latest.is_empty() || !content.has_same_content(&chosen.content);
    Some(if is_new { Replica::succeeding(content) } else { chosen.clone() })
}

/// What this node remembers of its changes to a file, until all other nodes have stored them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Withdrawals {
    /// The rights that the changes have withdrawn.
    rights: Rights,
    /// The version from which the first change started, and those of its rights that no change has touched.
    base_version: u64,
    inherited: Rights,
    /// The nodes that have stored the latest change.
    stored_on: BTreeSet<String>,
}

impl Withdrawals {
    fn path<F: SharedFile>(directory: &Path) -> PathBuf {
        directory.join(format!("relevo-withdrawn-{}", F::NAME))
    }

    /// # Errors
    /// When the record is unreadable or damaged.
    pub fn read<F: SharedFile>(directory: &Path) -> Result<Withdrawals, Error> {
        let path = Withdrawals::path::<F>(directory);
        let Some(bytes) = read_if_present(&path)? else { return Ok(Withdrawals::default()) };
        serde_json::from_slice(&bytes).map_err(|error| Error::Unreadable { path, source: error.into() })
    }

    /// Changes the stored record. An empty one has no file.
    ///
    /// # Errors
    /// When the record cannot be read or written.
    pub fn update<F: SharedFile>(
        directory: &Path,
        change: impl FnOnce(&mut Withdrawals),
    ) -> Result<(), Error> {
        let old = Withdrawals::read::<F>(directory)?;
        let mut new = old.clone();
        change(&mut new);
        if new == old || (new.is_empty() && old.is_empty()) {
            return Ok(());
        }

        let path = Withdrawals::path::<F>(directory);
        let written = if new.is_empty() {
            std::fs::remove_file(&path)
        } else {
            sys::file::replace(&path, serde_json::json!(new).to_string().as_bytes(), 0o600)
        };
        written.map_err(|source| Error::Unwritable { path, source })
    }

    fn is_empty(&self) -> bool {
        self.rights.is_empty() && self.inherited.is_empty()
    }

    /// Records a change on this node.
    pub fn add<F: SharedFile>(&mut self, old: &F, new: &F) {
        let (before, after) = (old.rights(), new.rights());
        if self.is_empty() {
            self.base_version = old.version();
            self.inherited.clone_from(&before);
        }

        self.inherited.retain(|right| after.contains(right));
        self.forget(&after);
        self.rights.extend(&before - &after);
        self.stored_on.clear();
    }

    /// Records the withdrawals of another node's change.
    pub fn add_adopted(&mut self, lost: Rights) {
        if lost.is_empty() {
            return;
        }

        self.inherited.retain(|right| !lost.contains(right));
        self.rights.extend(lost);
        self.stored_on.clear();
    }

    /// The rights that this node has withdrawn, and those that the nodes with these copies have withdrawn meanwhile.
    pub fn beside<F: SharedFile>(&self, others: &[Replica<F>]) -> Rights {
        let mut withdrawn = self.rights.clone();
        for other in others.iter().filter(|other| other.content.version() > self.base_version) {
            withdrawn.extend(&self.inherited - &other.content.rights());
        }
        withdrawn
    }

    /// Whether a copy with these rights has none that this node has withdrawn.
    pub fn are_absent_from(&self, rights: &Rights) -> bool {
        self.rights.is_disjoint(rights)
    }

    /// Forgets rights that an administrator has granted again.
    pub fn forget(&mut self, granted: &Rights) {
        self.rights.retain(|right| !granted.contains(right));
    }

    /// Records that these nodes have this node's copy. The record ends when all `peers` have had it.
    pub fn confirm(&mut self, nodes: impl IntoIterator<Item = String>, peers: &[String]) {
        self.stored_on.extend(nodes);
        if peers.iter().all(|peer| self.stored_on.contains(peer)) {
            *self = Withdrawals::default();
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::known_hosts::KnownHosts;
    use crate::settings::Settings;

    /// Each word of `users` is `NAME:PERMISSION`.
    fn settings(version: u64, users: &str) -> Replica<Settings> {
        let pairs = users.split(' ').filter_map(|word| word.split_once(':'));
        let entries = pairs.map(|(name, allow)| json!({"type": "user", "name": name, "allow": [allow]}));
        let file =
            json!({"data_version": version, "permissions": {"local_cluster": Value::from_iter(entries)}});
        Replica::parse(&file.to_string()).unwrap()
    }

    /// Each word of `tokens` is `HOST:TOKEN`.
    fn hosts(version: u64, tokens: &str) -> Replica<KnownHosts> {
        let pairs = tokens.split(' ').filter_map(|word| word.split_once(':'));
        let entries =
            pairs.map(|(name, token)| (name, json!({"token": token, "dest_list": [{"addr": name}]})));
        Replica::parse(
            &json!({"data_version": version, "known_hosts": Value::from_iter(entries)}).to_string(),
        )
        .unwrap()
    }

    /// Both nodes must come to the expected result, whichever of them compares first.
    #[track_caller]
    fn assert_meet<F: SharedFile>(one: &Replica<F>, other: &Replica<F>, expected: &Replica<F>) {
        for (own, peer) in [(one, other), (other, one)] {
            let found = newest(Some(own), std::slice::from_ref(peer), &Rights::new()).unwrap();
            assert!(found.agrees_with(expected), "{}", found.text);
        }
    }

    #[test]
    fn the_highest_version_wins_with_its_text() {
        let (old, new) = (settings(1, "ana:write eva:write"), settings(2, "eva:write"));
        assert_meet(&old, &new, &new);
        assert_eq!(newest(None, &[new.clone(), old], &Rights::new()).unwrap().text, new.text);
    }

    #[test]
    fn a_copy_without_a_version_is_not_spread() {
        assert!(newest(None, &[settings(0, "ana:full")], &Rights::new()).is_none());
    }

    #[test]
    fn concurrent_changes_keep_only_common_permissions_but_all_hosts() {
        let (one, other) = (settings(2, "ana:full eva:write"), settings(2, "ana:read eva:write bob:read"));
        assert_meet(&one, &other, &settings(3, "ana:read eva:write"));
        assert_meet(&one, &settings(2, "ana:read"), &settings(3, "ana:read"));
        assert_meet(&hosts(2, "a:1 b:1"), &hosts(2, "a:1 c:1"), &hosts(3, "a:1 b:1 c:1"));
    }

    #[test]
    fn a_stale_copy_with_a_higher_version_brings_back_no_permission() {
        let (before, own) = (settings(1, "ana:write eva:write"), settings(2, "ana:read"));
        let withdrawn = &before.content.rights() - &own.content.rights();
        let stale = settings(5, "ana:full eva:write bob:read");

        let found = newest(Some(&own), &[stale], &withdrawn).unwrap();
        let expected = ["grant for user ana", "read for user ana", "read for user bob"];
        assert_eq!((found.content.version(), found.content.rights()), (6, expected.map(String::from).into()));
    }

    #[test]
    fn a_stale_copy_with_a_higher_version_brings_back_no_token() {
        let (before, own) = (hosts(1, "a:old b:old"), hosts(2, "a:new"));
        let withdrawn = &before.content.rights() - &own.content.rights();
        assert!(withdrawn.iter().all(|right| !right.contains("old")), "{withdrawn:?}");

        let found = newest(Some(&own), &[hosts(5, "a:old b:old c:1")], &withdrawn).unwrap();
        assert!(found.agrees_with(&hosts(6, "a:new c:1")), "{}", found.text);
    }

    #[test]
    fn a_stale_node_drops_what_another_has_withdrawn_meanwhile() {
        let base = settings(3, "ana:write eva:write");
        let own = settings(6, "ana:write eva:write bob:write");
        let mut record = Withdrawals::default();
        record.add(&base.content, &own.content);
        let meet = |other| {
            let others = [other];
            newest(Some(&own), &others, &record.beside(&others)).unwrap()
        };

        assert!(meet(settings(4, "eva:write")).agrees_with(&settings(7, "eva:write bob:write")));
        assert!(meet(settings(2, "eva:write")).agrees_with(&own), "that node has missed the grant");
    }

    #[test]
    fn a_withdrawal_is_remembered_until_each_peer_has_stored_it() {
        let scratch = tempfile::tempdir().unwrap();
        let peers = ["n2", "n3"].map(String::from);
        let after = |change: &dyn Fn(&mut Withdrawals)| {
            Withdrawals::update::<Settings>(scratch.path(), change).unwrap();
            Withdrawals::read::<Settings>(scratch.path()).unwrap().rights.len()
        };

        let [first, second, third] =
            ["a:read b:read c:read", "b:read c:read", ""].map(|it| settings(1, it).content);
        assert_eq!(after(&|record| record.add(&first, &second)), 1);
        assert_eq!(after(&|record| record.confirm(["n2".into()], &peers)), 1);
        assert_eq!(after(&|record| record.add(&second, &third)), 3);
        assert_eq!(after(&|record| record.forget(&["read for user c".into()].into())), 2);
        assert_eq!(after(&|record| record.confirm(["n3".into()], &peers)), 2);
        assert_eq!(after(&|record| record.confirm(["n2".into()], &peers)), 0);
        assert_eq!(std::fs::read_dir(scratch.path()).unwrap().count(), 0);
    }

    #[test]
    fn only_an_absent_file_has_the_default_permissions() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join(Settings::NAME);
        assert_eq!(load::<Settings>(scratch.path()).unwrap(), Settings::default());

        for damaged in [&b""[..], b"{", b"7", b"{\"a\": \"\xf3\"}"] {
            std::fs::write(&path, damaged).unwrap();
            assert!(matches!(load::<Settings>(scratch.path()), Err(Error::Damaged(_))));
        }

        std::fs::remove_file(&path).unwrap();
        std::fs::create_dir(&path).unwrap();
        assert!(matches!(load::<Settings>(scratch.path()), Err(Error::Unreadable { .. })));
    }
}
