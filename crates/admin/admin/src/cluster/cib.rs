//! The CIB as a whole: exporting, replacing and upgrading it.

use cib_model::find;
use xml::Document;

use crate::{Env, Error, Wait, reports, validation};

/// The sections that can be exported or replaced on their own.
const SECTIONS: &[&str] = &[
    "acls",
    "alerts",
    "configuration",
    "constraints",
    "crm_config",
    "fencing-topology",
    "nodes",
    "op_defaults",
    "resources",
    "rsc_defaults",
    "tags",
];

reports! {
    pub enum CibReport {
        InvalidScope { scope: String } = Other("invalid CIB scope '{scope}'"),
        ScopeMissing { scope: &'static str } = CibLoadErrorScopeMissing("unable to get cib, scope '{scope}' not present in cib"),
        ScopeMissingInNew { scope: &'static str } = CibPushError("unable to push cib, scope '{scope}' not present in new cib"),
        Outdated = CibPushError(
            "Unable to push to the CIB because pushed configuration is older than existing one. Repeat the change on a \
             new copy from 'pcs cluster cib'. Pushing with --config also works, but discards what has changed in the \
             cluster since."
        ),
        DifferenceFailed { reason: String } = CibPushError("unable to push the difference: {reason}"),
        NoDifference = Other("The new CIB is the same as the original CIB, nothing to push."),
        Updated = Other("CIB updated"),
        /// In the words of `crm_verify`.
        Invalid { errors: Vec<String> } = Other(
            "{}error: CIB did not pass schema validation\nConfiguration invalid",
            errors.iter().map(|error| format!("error: {error}\n")).collect::<String>()
        ),
        UpgradeFailed { reason: String } = CibUpgradeFailed("Upgrading of CIB to the latest schema failed: {reason}"),
        Upgraded = CibUpgradeSuccessful("Cluster CIB has been upgraded to latest version"),
    }
}

/// A section of the CIB.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Scope(&'static str);

impl Scope {
    pub const CONFIGURATION: Scope = Scope("configuration");

    /// # Errors
    /// When no section has this name.
    pub fn parse(name: &str) -> Result<Scope, Error> {
        let known = SECTIONS.iter().find(|known| **known == name);
        known
            .map(|name| Scope(name))
            .ok_or_else(|| Error::failed(CibReport::InvalidScope { scope: name.into() }))
    }
}

/// The CIB, or one section of it, as indented XML.
///
/// # Errors
/// When the CIB cannot be loaded or lacks the section.
pub fn export(env: &mut Env<'_>, scope: Option<Scope>) -> Result<String, Error> {
    let doc = env.load()?;
    let node = match scope {
        None => doc.root(),
        Some(Scope(scope)) => cib::section_path(&doc, Some(scope))
            .ok_or_else(|| Error::failed(CibReport::ScopeMissing { scope }))?,
    };
    Ok(doc.node_to_pretty(node))
}

/// Replaces a section with that of `new`. Without a scope the configuration is replaced, unless `new` is outdated.
///
/// # Errors
/// When `new` is outdated, lacks the section, has a masked secret, or is refused.
pub fn push(env: &mut Env<'_>, new: &Document, scope: Option<Scope>, wait: Wait) -> Result<(), Error> {
    let before = env.load()?;
    let (current, given) = (cib::Version::of(before.root_element()), cib::Version::of(new.root_element()));
    if scope.is_none() && (given.admin_epoch, given.epoch) < (current.admin_epoch, current.epoch) {
        return Err(Error::failed(CibReport::Outdated));
    }
    let Scope(scope) = scope.unwrap_or(Scope::CONFIGURATION);
    let source =
        if new.name(new.root()) == scope { Some(new.root()) } else { cib::section_path(new, Some(scope)) };
    let source = source.ok_or_else(|| Error::failed(CibReport::ScopeMissingInNew { scope }))?;
    let mut after = before.clone();
    let target = cib::section_path(&after, Some(scope)).unwrap_or_else(|| find::section(&mut after, scope));
    after.overwrite(target, new, source);
    commit(env, &before, &after, wait)
}

/// Applies the difference between two documents to the current CIB.
///
/// # Errors
/// When the difference does not apply, has a masked secret, or is refused.
pub fn push_difference(
    env: &mut Env<'_>,
    original: &Document,
    new: &Document,
    wait: Wait,
) -> Result<(), Error> {
    let options = xml::patch::Options { ignore_attribute_order: true, ..Default::default() };
    let Some(mut patch) = cib::unversioned_patch(original, new, options) else {
        env.info(CibReport::NoDifference);
        return Ok(());
    };

    let before = env.load()?;
    cib::complete_root(&mut patch, &before);
    let mut after = before.clone();
    cib::apply_patchset(&mut after, patch.root_element())
        .map_err(|error| Error::failed(CibReport::DifferenceFailed { reason: error.to_string() }))?;
    commit(env, &before, &after, wait)
}

fn commit(env: &mut Env<'_>, before: &Document, after: &Document, wait: Wait) -> Result<(), Error> {
    env.settle(validation::masked_secrets(before, after))?;
    env.save(before, after)?;
    env.info(CibReport::Updated);
    // A user whom ACLs restrict gets a partial CIB without a version, which cannot be checked.
    if let Some(doc) = env.load().ok().filter(|doc| doc.attr(doc.root(), "epoch").is_some()) {
        let cluster = scheduler::ClusterState::read(
            doc,
            &scheduler::Settings { now_s: sys::clock::now_s(), ..Default::default() },
        );
        let errors = cluster.messages().filter(|message| message.level == scheduler::Level::Error);
        let errors: Vec<String> = errors.map(|message| message.text.to_string()).collect();
        if !errors.is_empty() {
            env.info(CibReport::Invalid { errors });
        }
    }
    env.wait(wait)
}

/// Upgrades the CIB to the latest schema.
///
/// # Errors
/// When the CIB cannot be transformed or saved.
pub fn upgrade(env: &mut Env<'_>) -> Result<(), Error> {
    env.change(|_, doc| match cib::schema::upgrade(doc) {
        Ok(()) | Err(base::CibError::SchemaUnchanged) => Ok(()),
        Err(error) => Err(Error::failed(CibReport::UpgradeFailed { reason: error.to_string() })),
    })?;
    env.info(CibReport::Upgraded);
    Ok(())
}
