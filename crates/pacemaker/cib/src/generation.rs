//! Chooses the winning copy of the CIB when nodes rejoin.
//!
//! Epochs only count changes, so a partitioned node with many changes would beat the majority. A quorate cluster therefore
//! has *terms*: a term begins when a majority of the configured nodes have the same configuration on disk. Each node stores
//! the latest term of its copy. Any two majorities share a node, which knows the older term, so terms increase and the copy
//! with the higher term had quorum last. See `docs/reference/cib.md`.

use std::cmp::Ordering;

use base::CibError;
use xml::Document;

use crate::version::Version;

/// `admin_epoch` and `epoch`, the counters of configuration changes.
pub type Epochs = (u32, u32);

/// The provenance of a copy of the CIB.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Generation {
    /// Whether the other fields are valid. False for a file written by another program, or a copy used under upstream
    /// Pacemaker.
    pub is_known: bool,
    /// The latest term that the copy was part of, or 0.
    pub term: u64,
    /// The newest term that this node has agreed to. It may not have begun.
    pub promised: u64,
    /// Since the term ended, half of the nodes or fewer have continued with quorum (`two_node`, a quorum device).
    pub is_minor: bool,
    /// The newest configuration that was made with quorum.
    pub made: Epochs,
}

impl Generation {
    /// The form used in messages and in `cib.xml`.
    pub fn to_text(self) -> String {
        let Generation { is_known, term, promised, is_minor, made } = self;
        let (is_known, is_minor) = (u8::from(is_known), u8::from(is_minor));
        format!(
            "known={is_known} term={term} promised={promised} minor={is_minor} made={}.{}",
            made.0, made.1
        )
    }

    /// `None` if the text is not in a format written by any Relevo version.
    pub fn parse(text: &str) -> Option<Generation> {
        let value = |name: &str| {
            text.split_whitespace()
                .find_map(|word| word.strip_prefix(name)?.strip_prefix('=').map(str::to_string))
        };
        let made = value("made")?;
        let (admin_epoch, epoch) = made.split_once('.')?;
        let term = value("term")?.parse().ok()?;
        Some(Generation {
            is_known: value("known")? == "1",
            term,
            promised: value("promised")?.parse::<u64>().ok()?.max(term),
            is_minor: value("minor")? == "1",
            made: (admin_epoch.parse().ok()?, epoch.parse().ok()?),
        })
    }

    pub(crate) fn order(&self, other: &Generation) -> Ordering {
        let key = |generation: &Generation| (generation.term, generation.is_minor, generation.made);
        key(self).cmp(&key(other))
    }
}

/// What a joining node reports about its copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Claim {
    pub version: Version,
    /// `None` if the node runs upstream Pacemaker.
    pub generation: Option<Generation>,
}

impl Claim {
    /// Whether this copy wins over `other`.
    pub fn beats(&self, other: &Claim) -> bool {
        choose(&[*other, *self]) == Some(1)
    }
}

/// The index of the winning copy; the first one on a tie.
///
/// If any node runs upstream Pacemaker, the higher version wins, as it does upstream. A copy of unknown generation (an
/// upgraded node, a manually edited file) also competes by version only.
pub fn choose(claims: &[Claim]) -> Option<usize> {
    let best = |fits: &dyn Fn(&Claim) -> bool, order: &dyn Fn(&Claim, &Claim) -> Ordering| {
        let places = (0..claims.len()).rev().filter(|at| fits(&claims[*at]));
        places.max_by(|left, right| order(&claims[*left], &claims[*right]))
    };
    let by_version = |left: &Claim, right: &Claim| left.version.cmp(&right.version);
    if claims.iter().any(|claim| claim.generation.is_none()) {
        return best(&|_| true, &by_version);
    }
    let is_known = |claim: &Claim| claim.generation.is_some_and(|generation| generation.is_known);
    let by_generation = |left: &Claim, right: &Claim| {
        let of = |claim: &Claim| claim.generation.unwrap_or_default();
        of(left).order(&of(right)).then(by_version(left, right))
    };
    let known = best(&is_known, &by_generation);
    let unknown = best(&|claim| !is_known(claim), &by_version);
    match (known, unknown) {
        (Some(known), Some(unknown)) if claims[unknown].version > claims[known].version => Some(unknown),
        (Some(known), _) => Some(known),
        (None, unknown) => unknown,
    }
}

/// Prefix of the trailer line in `cib.xml` that holds the generation and a digest. Any other writer drops the line or
/// invalidates the digest, which discards the stale generation.
const LINE: &str = "<!-- relevo 1 ";

/// Serializes the contents of `cib.xml`.
pub fn to_file(cib: &Document, generation: Generation) -> String {
    let mut text = cib.to_pretty();
    if !text.ends_with('\n') {
        text.push('\n');
    }
    text.push_str(&format!("{LINE}{} digest={} -->\n", generation.to_text(), cib.digest_on_disk()));
    text
}

/// Parses `cib.xml`. The generation is `None` if another program modified the file.
///
/// # Errors
/// [`CibError::Corrupt`] if the file is not a CIB.
pub fn from_file(bytes: &[u8]) -> Result<(Document, Option<Generation>), CibError> {
    let cib = Document::parse_bytes(bytes).map_err(|_| CibError::Corrupt)?;
    if cib.name(cib.root()) != "cib" {
        return Err(CibError::Corrupt);
    }
    let text = bytes.rsplit(|byte| *byte == b'\n').find(|line| !line.is_empty()).unwrap_or_default();
    let line = std::str::from_utf8(text).ok().and_then(|line| line.strip_prefix(LINE));
    let digest = line.and_then(|line| line.split_whitespace().find_map(|word| word.strip_prefix("digest=")));
    let generation = line
        .filter(|_| digest.is_some_and(|digest| cib.has_digest_on_disk(digest)))
        .and_then(Generation::parse);
    Ok((cib, generation))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim(term: u64, is_minor: bool, made: u32, epoch: u32) -> Claim {
        let generation = Generation { is_known: true, term, promised: term, is_minor, made: (0, made) };
        Claim { version: Version { admin_epoch: 0, epoch, num_updates: 0 }, generation: Some(generation) }
    }

    fn foreign(epoch: u32) -> Claim {
        Claim { generation: None, ..claim(0, false, 0, epoch) }
    }

    fn unknown(epoch: u32) -> Claim {
        Claim { generation: Some(Generation::default()), ..claim(0, false, 0, epoch) }
    }

    #[test]
    fn the_last_quorate_copy_beats_any_inquorate_changes() {
        let majority = claim(6, false, 31, 31);
        let cut_off = claim(5, false, 30, 150);
        assert!(majority.beats(&cut_off) && !cut_off.beats(&majority));
        // All nodes lost quorum: changes made with quorum rank first, then the number of changes.
        assert!(claim(5, false, 31, 31).beats(&cut_off));
        assert!(cut_off.beats(&claim(5, false, 30, 40)));
    }

    #[test]
    fn two_nodes_that_both_had_quorum_are_compared_by_their_changes() {
        assert!(claim(5, true, 40, 40).beats(&claim(5, true, 35, 35)));
        assert!(claim(5, true, 31, 31).beats(&claim(5, false, 30, 90)), "one of them had none");
    }

    #[test]
    fn versions_decide_where_nothing_else_is_known() {
        assert!(foreign(150).beats(&claim(6, false, 31, 31)));
        assert!(unknown(32).beats(&claim(6, false, 31, 31)), "an upgraded node");
        assert!(!claim(0, false, 0, 32).beats(&claim(1, false, 1, 1)), "a node that never saw a term");
        let empty = unknown(0);
        let claims = [empty, claim(5, false, 30, 150), claim(6, false, 31, 31)];
        assert_eq!(choose(&claims), Some(2), "an empty node changes nothing");
        assert_eq!(choose(&[claim(1, false, 1, 1); 3]), Some(0));
        assert_eq!(choose(&[]), None);
    }

    #[test]
    fn the_file_keeps_its_generation_until_another_program_writes_it() {
        let cib = crate::empty_cib();
        let generation = Generation { is_known: true, term: 7, promised: 8, is_minor: true, made: (1, 31) };
        let text = to_file(&cib, generation);
        assert!(text.starts_with("<cib "), "{text}");
        let (read, found) = from_file(text.as_bytes()).unwrap();
        assert_eq!((read.to_text(), found), (cib.to_text(), Some(generation)));
        for changed in [cib.to_pretty(), text.replace("epoch=\"0\"", "epoch=\"9\"")] {
            assert_eq!(from_file(changed.as_bytes()).unwrap().1, None);
        }
        assert!(from_file(b"<cib epoch='9'>").is_err());
        assert!(from_file(b"<cab/>").is_err());
    }
}
