//! Feature sets: which versions of Pacemaker can form a cluster.

use xml::Document;

/// Schemas that Pacemaker 2.1.5 does not know, each with the first feature set that supports it.
const NEWER_SCHEMAS: [(&str, (u32, u32)); 2] = [("pacemaker-3.10", (3, 19)), ("pacemaker-4.", (3, 20))];

/// Whether upstream Pacemaker with this feature set can read a configuration with this `validate-with`.
pub fn can_read(feature_set: &str, schema: &str) -> bool {
    let mut parts = feature_set.split('.').map(|part| part.parse().unwrap_or(0));
    let version: (u32, u32) = (parts.next().unwrap_or(0), parts.next().unwrap_or(0));
    NEWER_SCHEMAS.iter().all(|(name, needed)| !schema.starts_with(name) || version >= *needed)
}

pub(crate) fn major(feature_set: &str) -> &str {
    feature_set.split('.').next().unwrap_or("")
}

/// The feature set to announce with this CIB: the CIB's own, if a newer Pacemaker wrote it. (The schema determines the CIB's
/// content, and the daemons' messages have not changed since our feature set.)
pub(crate) fn feature_set_of(cib: &Document) -> &str {
    newer(base::CRM_FEATURE_SET, cib.attr(cib.root(), "crm_feature_set").unwrap_or(""))
}

pub(crate) fn newer<'a>(one: &'a str, other: &'a str) -> &'a str {
    let parts = |text: &str| -> Vec<u32> { text.split('.').map(|part| part.parse().unwrap_or(0)).collect() };
    if parts(other) > parts(one) { other } else { one }
}
