//! Upgrades the CIB schema for options that need a newer one.

use xml::Document;

use crate::{Env, Error, reports};

/// Rules as of Pacemaker 3.
pub const RULES: (u32, u32) = (3, 9);
/// `influence` of colocations.
pub const INFLUENCE: (u32, u32) = (3, 6);
/// `on-fail=demote`.
pub const DEMOTE: (u32, u32) = (3, 4);

reports! {
    pub enum SchemaReport {
        Upgraded = CibUpgradeSuccessful("CIB has been upgraded to the latest schema version."),
        /// The wording of upstream's older commands.
        UpgradedLegacy = CibUpgradeSuccessful("Cluster CIB has been upgraded to latest version"),
        UpgradeFailed { reason: String } = CibUpgradeFailed("Upgrading of CIB to the latest schema failed: {reason}"),
    }
}

pub const UPGRADED: SchemaReport = SchemaReport::Upgraded;
pub const UPGRADED_OLD: SchemaReport = SchemaReport::UpgradedLegacy;

/// Upgrades the CIB to the latest schema if its schema is older than `least`.
///
/// # Errors
/// When the upgraded CIB is not valid.
pub fn require(
    env: &mut Env<'_>,
    doc: &mut Document,
    least: (u32, u32),
    said: SchemaReport,
) -> Result<(), Error> {
    let schema = doc.attr(doc.root(), "validate-with").unwrap_or_default();
    let version = schema.strip_prefix("pacemaker-").and_then(|version| version.split_once('.'));
    let version = version.and_then(|(major, minor)| Some((major.parse().ok()?, minor.parse().ok()?)));
    // A schema without a version is either the newest or not validated.
    if version.is_none_or(|version: (u32, u32)| version >= least) {
        return Ok(());
    }
    match cib::schema::upgrade(doc) {
        Ok(()) => env.info(said),
        Err(base::CibError::SchemaUnchanged) => {}
        Err(error) => {
            return Err(Error::failed(SchemaReport::UpgradeFailed { reason: error.to_string() }));
        }
    }
    Ok(())
}
