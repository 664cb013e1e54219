//! Patchsets: patches with their source and target versions.

use base::CibError;
use xml::{Changes, Document, Element, patch};

use crate::version::Version;

/// The patch from `old` to `new`, with both versions; `None` when nothing differs.
pub fn make_patchset(old: &Document, new: &Document) -> Option<Document> {
    patch::diff(old, new).map(|patch| with_versions(patch, old, new))
}

/// Like [`make_patchset`], for a copy of `old` whose changes were tracked.
pub fn make_patchset_since(old: &Document, new: &Document, changes: &Changes) -> Option<Document> {
    patch::diff_since(old, new, changes).map(|patch| with_versions(patch, old, new))
}

/// Adds the source and target versions to a patch.
pub fn with_versions(mut patchset: Document, old: &Document, new: &Document) -> Document {
    let root = patchset.root();
    let first = patchset.first_child(root);
    let version = patchset.append(root, "version");
    patchset.move_to(version, root, first);
    for (name, cib) in [("source", old), ("target", new)] {
        let at = Version::of(cib.root_element());
        let counters = [
            ("admin_epoch", at.admin_epoch.to_string()),
            ("epoch", at.epoch.to_string()),
            ("num_updates", at.num_updates.to_string()),
        ];
        let attributes: Vec<(&str, &str)> =
            counters.iter().map(|(name, value)| (*name, value.as_str())).collect();
        patchset.append_with(version, name, &attributes);
    }
    patchset
}

/// Applies a patchset to its source version.
///
/// # Errors
/// [`CibError::OldData`] when the document is already newer, [`CibError::DiffResync`] when it is older
/// than the patch's start, [`CibError::DiffFailed`] when the changes do not fit or the digest differs.
pub fn apply_patchset(cib: &mut Document, patchset: Element<'_>) -> Result<(), CibError> {
    let mut next = cib.clone();
    apply_in_place(&mut next, patchset)?;
    *cib = next;
    Ok(())
}

/// Checks that the document is at the patch's source version. A patch without versions always matches.
///
/// # Errors
/// [`CibError::OldData`] when the document is already newer, [`CibError::DiffResync`] when it is older.
pub fn starts_from(cib: &Document, patchset: Element<'_>) -> Result<(), CibError> {
    let have = Version::of(cib.root_element());
    match patchset.path(&["version", "source"]).map(Version::of) {
        Some(source) if have > source => Err(CibError::OldData),
        Some(source) if have < source => Err(CibError::DiffResync),
        _ => Ok(()),
    }
}

/// Whether a patch fails to advance the version. Upstream treats such a patch as old.
pub(crate) fn is_stalled(patchset: Element<'_>) -> bool {
    let version = |name| patchset.path(&["version", name]).map(Version::of);
    let (Some(source), Some(target)) = (version("source"), version("target")) else { return false };
    target.admin_epoch <= source.admin_epoch
        && target.epoch <= source.epoch
        && target.num_updates <= source.num_updates
}

/// Like [`apply_patchset`], but the document must be discarded after an error.
pub(crate) fn apply_in_place(cib: &mut Document, patchset: Element<'_>) -> Result<(), CibError> {
    if patchset.attr("format").is_some_and(|format| format != "2") {
        return Err(CibError::DiffFailed);
    }
    starts_from(cib, patchset)?;
    patch::apply_in_place(cib, patchset).map_err(|_| CibError::DiffFailed)?;
    if let Some(target) = patchset.path(&["version", "target"]).map(Version::of) {
        target.write(cib);
    }
    if patchset.attr("digest").is_some_and(|digest| !cib.has_digest_filtered(digest)) {
        return Err(CibError::DiffFailed);
    }
    Ok(())
}
