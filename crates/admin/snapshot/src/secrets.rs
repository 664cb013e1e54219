//! Removes secrets from what agents have written into the CIB, before anything is derived from it.

use std::path::Path;
use std::sync::Arc;

use event_log::Mask;
use status::fencing::Known;
use xml::Document;

const STORED_CIB: &str = "/var/lib/pacemaker/cib/cib.xml";

/// The secrets in the CIB, and those of `cibsecret` if this user may read them.
pub fn mask(cib: Option<&Document>) -> Mask {
    let mut mask = cib.map(Mask::of).unwrap_or_default();
    add_stored(&mut mask);
    mask
}

/// The same for the CIB on this node's disk, which is available when the daemons do not answer. A new host has none.
pub fn stored_mask() -> Mask {
    mask(pacemaker_client::read_document(Path::new(STORED_CIB)).ok().as_ref())
}

/// Adds the secrets of `cibsecret`, if this user may read them.
pub fn add_stored(mask: &mut Mask) {
    for secret in runner::secrets::all(Path::new(runner::secrets::DIRECTORY)) {
        mask.add(&secret);
    }
}

/// The CIB with masked exit reasons and reasons of checks. It is copied only if one of them has a secret.
pub fn masked(mut cib: Arc<Document>) -> Arc<Document> {
    let mut lazy_mask = None;
    let mut changes = Vec::new();
    for element in cib.root_element().child("status").into_iter().flat_map(|status| status.descendants()) {
        let is_reason = element.attr("name").is_some_and(|name| name.ends_with("-reason"));
        let attribute = if is_reason { "value" } else { "exit-reason" };
        let Some(text) = element.attr(attribute).filter(|text| !text.is_empty()) else { continue };

        let shown = lazy_mask.get_or_insert_with(|| mask(Some(&cib))).apply(text);
        if shown != text {
            changes.push((element.id(), attribute, shown));
        }
    }

    for (element, attribute, text) in changes {
        Arc::make_mut(&mut cib).set_attr(element, attribute, &text);
    }
    cib
}

/// The fencing history with masked exit reasons.
pub fn masked_history(mut known: Known, cib: &Document) -> Known {
    let mut lazy_mask = None;
    for reason in known.iter_mut().flatten().flat_map(|history| history.exit_reasons_mut()) {
        *reason = lazy_mask.get_or_insert_with(|| mask(Some(cib))).apply(reason);
    }
    known
}
