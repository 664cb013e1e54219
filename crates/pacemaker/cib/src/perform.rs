//! Performs one operation: applies the change, updates the version counters, validates, and produces the patch.

use base::CibError;
use xml::{Changes, Document, Element, NodeId};

use crate::acl::{Rights, User};
use crate::ops::{self, OpFailure};
use crate::patchset::{apply_in_place, is_stalled, make_patchset, make_patchset_since};
use crate::schema;
use crate::sections::parent_of;
use crate::version::Version;

/// A CIB operation. For the wire names, see [`Operation::from_name`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Operation {
    Query,
    Create,
    Modify,
    Replace,
    Delete,
    Erase,
    Bump,
    Upgrade,
    ApplyPatch,
    /// Several changes that succeed or fail together (Pacemaker 2.1.7 and later).
    Transaction,
}

impl Operation {
    pub fn from_name(name: &str) -> Option<Operation> {
        Some(match name {
            "cib_query" => Operation::Query,
            "cib_create" => Operation::Create,
            "cib_modify" => Operation::Modify,
            "cib_replace" => Operation::Replace,
            "cib_delete" | "cib_delete_alt" => Operation::Delete,
            "cib_erase" => Operation::Erase,
            "cib_bump" => Operation::Bump,
            "cib_upgrade" => Operation::Upgrade,
            "cib_apply_diff" => Operation::ApplyPatch,
            "cib_commit_transact" => Operation::Transaction,
            _ => return None,
        })
    }

    pub fn name(self) -> &'static str {
        match self {
            Operation::Query => "cib_query",
            Operation::Create => "cib_create",
            Operation::Modify => "cib_modify",
            Operation::Replace => "cib_replace",
            Operation::Delete => "cib_delete",
            Operation::Erase => "cib_erase",
            Operation::Bump => "cib_bump",
            Operation::Upgrade => "cib_upgrade",
            Operation::ApplyPatch => "cib_apply_diff",
            Operation::Transaction => "cib_commit_transact",
        }
    }
}

/// An operation, its arguments and its requester.
#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    pub operation: Operation,
    /// Section name, or an XPath when [`crate::options::XPATH`] is set.
    pub section: Option<&'a str>,
    /// Bits of [`crate::options`].
    pub options: u32,
    pub input: Option<Element<'a>>,
    /// The requesting node, client and user, and the time in `cib-last-written` format.
    pub origin: &'a str,
    pub client: &'a str,
    pub user: &'a str,
    /// The user whose ACLs apply: `user`, except when working on a private file.
    pub rights_of: User<'a>,
    pub written: &'a str,
    /// The input carries its own version (a full copy from another node), so no counter is incremented.
    pub keep_version: bool,
}

/// A changed document.
#[derive(Debug)]
pub struct Outcome {
    pub cib: Document,
    /// Whether anything changed.
    pub has_changed: bool,
    pub configuration_changed: bool,
    /// The tracked changes, if known.
    pub(crate) changes: Option<Changes>,
}

impl Outcome {
    /// The patch from `before` to this document; `None` if they are equal.
    pub fn patch(&self, before: &Document) -> Option<Document> {
        patch_between(before, &self.cib, self.changes.as_ref())
    }
}

pub(crate) fn patch_between(old: &Document, new: &Document, changes: Option<&Changes>) -> Option<Document> {
    match changes {
        Some(changes) => make_patchset_since(old, new, changes),
        None => make_patchset(old, new),
    }
}

/// A rejected operation. The current document is unchanged.
#[derive(Debug)]
pub struct Failure {
    pub error: CibError,
    /// The rejected objects (`<failed>`), or the invalid document.
    pub details: Option<Box<Document>>,
}

impl From<CibError> for Failure {
    fn from(error: CibError) -> Self {
        Failure { error, details: None }
    }
}

impl From<OpFailure> for Failure {
    fn from(failure: OpFailure) -> Self {
        Failure { error: failure.error, details: failure.details }
    }
}

/// Answers a query.
///
/// # Errors
/// [`CibError::NotFound`] if nothing matches, [`CibError::Invalid`] for an invalid XPath.
pub fn query(cib: &Document, section: Option<&str>, options: u32) -> Result<Document, CibError> {
    ops::query(cib, section, options)
}

/// Applies a change to a copy of `current`.
///
/// # Errors
/// [`Failure`] with the reason; see [`CibError`].
pub fn perform(current: &Document, request: &Request<'_>) -> Result<Outcome, Failure> {
    if request.operation == Operation::Transaction {
        return commit(current, request);
    }

    let mut cib = current.clone();
    cib.watch();
    change(&mut cib, request)?;
    if cib.name(cib.root()) != "cib" {
        return Err(CibError::Invalid.into());
    }
    // A larger document could not be parsed again.
    if cib.size().1 > xml::MAX_BYTES {
        return Err(CibError::NoSpace.into());
    }
    reject_future_feature_set(&cib)?;
    strip_text(&mut cib);
    let (old, new) = (Version::of(current.root_element()), Version::of(cib.root_element()));
    if (new.admin_epoch, new.epoch) < (old.admin_epoch, old.epoch) {
        return Err(CibError::OldData.into());
    }
    // The remaining steps change only the root, which is always compared.
    let noted = cib.unwatch();
    let changes = noted.as_ref();
    if let Some(rights) = Rights::of(current, request.rights_of) {
        let mut asked = cib.clone();
        if request.operation == Operation::ApplyPatch {
            // A patch sets its own source and target versions; the user does not request that change.
            old.write(&mut asked);
        }
        rights.permit(current, &asked, changes)?;
    }
    let configuration_changed = has_other_configuration(current, &cib, changes);
    let has_changed = differs(current, &cib, changes);
    if !request.keep_version && has_changed {
        count(&mut cib, new, configuration_changed);
        if configuration_changed && request.options & crate::options::NO_MTIME == 0 {
            stamp(&mut cib, request);
        }
    }
    let schema_of = |cib: &Document| cib.attr(cib.root(), "validate-with").map(str::to_string);
    // Status-only changes are not validated, because an operation result cannot be rejected.
    if (configuration_changed || schema_of(&cib) != schema_of(current))
        && let Err(faults) = schema::validate(&cib).and_then(|()| schema::refuse_newer_words(current, &cib))
    {
        let mut details = Document::new("failed");
        let root = details.root();
        for fault in faults {
            details.append_with(root, "fault", &[("message", &fault.to_string())]);
        }
        return Err(Failure { error: CibError::SchemaValidation, details: Some(Box::new(details)) });
    }
    Ok(Outcome { cib, has_changed, configuration_changed, changes: noted })
}

/// Applies all steps of a transaction, or none. Each step is checked and counted like a single change, and the whole counts
/// once more. Pacemaker's nodes arrive at that version, and would otherwise find that the copies differ.
fn commit(current: &Document, transaction: &Request<'_>) -> Result<Outcome, Failure> {
    let mut cib = current.clone();
    for step in crate::message::steps_of(transaction)? {
        cib.share();
        cib = perform(&cib, &step)?.cib;
    }

    let configuration_changed = is_configuration_change(current, &cib);
    let has_changed = differs(current, &cib, None);
    if has_changed {
        let version = Version::of(cib.root_element());
        count(&mut cib, version, configuration_changed);
    }
    Ok(Outcome { cib, has_changed, configuration_changed, changes: None })
}

fn change(cib: &mut Document, request: &Request<'_>) -> Result<(), Failure> {
    let Request { section, options, .. } = *request;
    let input = meant_part(request)?;
    match request.operation {
        Operation::Query | Operation::Transaction => return Err(CibError::Invalid.into()),
        Operation::Create => ops::create(cib, section, options, input)?,
        Operation::Modify => ops::modify(cib, section, options, input)?,
        Operation::Replace => ops::replace(cib, section, options, input)?,
        Operation::Delete => ops::delete(cib, section, options, input)?,
        Operation::Erase => ops::erase(cib)?,
        Operation::Bump => ops::bump(cib)?,
        Operation::Upgrade => {
            schema::upgrade(cib)?;
            // Count as upstream does, so that all nodes give the result the same version.
            let old = Version::of(cib.root_element());
            Version { admin_epoch: old.admin_epoch.saturating_add(1), epoch: 0, num_updates: 0 }.write(cib);
        }
        Operation::ApplyPatch => {
            let patch = input.ok_or(CibError::Invalid)?;
            if is_stalled(patch) {
                return Err(CibError::OldData.into());
            }
            apply_in_place(cib, patch)?;
        }
    }
    Ok(())
}

/// If a request names a section but carries a whole CIB, only that section is used.
fn meant_part<'a>(request: &Request<'a>) -> Result<Option<Element<'a>>, CibError> {
    let Request { section, options, input, .. } = *request;
    let whole = input.filter(|input| input.name() == "cib" && options & crate::options::XPATH == 0);
    let steps = section.and_then(|section| Some((section, parent_of(section)?)));
    let (Some(whole), Some((section, parents))) = (whole, steps) else { return Ok(input) };
    let path: Vec<&str> = parents.iter().skip(1).copied().chain([section]).collect();
    whole.path(&path).map(Some).ok_or(CibError::Invalid)
}

/// Rejects a CIB with a future feature set, whose content cannot be understood. Newer revisions of the current feature set
/// use the same syntax, which the schema checks.
fn reject_future_feature_set(cib: &Document) -> Result<(), Failure> {
    let feature_set = cib.root_element().attr("crm_feature_set").unwrap_or("");
    let major = |text: &str| text.split('.').next().and_then(|major| major.parse::<u32>().ok()).unwrap_or(0);
    if major(feature_set) <= major(base::CRM_FEATURE_SET) {
        return Ok(());
    }
    let message = format!(
        "crm_feature_set='{feature_set}' is newer than the supported feature set {}: upgrade Relevo on \
         all nodes first",
        base::CRM_FEATURE_SET
    );
    let mut details = Document::new("failed");
    let root = details.root();
    details.append_with(root, "fault", &[("message", &message)]);
    Err(Failure { error: CibError::BadSchemaName, details: Some(Box::new(details)) })
}

fn differs(old: &Document, new: &Document, changes: Option<&Changes>) -> bool {
    !is_same(old, old.root(), new, new.root(), changes)
}

fn is_same(
    old: &Document,
    old_node: NodeId,
    new: &Document,
    new_node: NodeId,
    changes: Option<&Changes>,
) -> bool {
    match changes {
        Some(changes) => new.is_same_since(new_node, old, old_node, changes),
        None => new.is_same(new_node, old, old_node),
    }
}

fn count(cib: &mut Document, version: Version, configuration_changed: bool) {
    let mut next = version;
    if configuration_changed {
        next.epoch = next.epoch.saturating_add(1);
        next.num_updates = 0;
    } else {
        next.num_updates = next.num_updates.saturating_add(1);
    }
    next.write(cib);
}

fn stamp(cib: &mut Document, request: &Request<'_>) {
    let root = cib.root();
    cib.set_attr(root, "cib-last-written", request.written);
    for (name, value) in
        [("update-origin", request.origin), ("update-client", request.client), ("update-user", request.user)]
    {
        if value.is_empty() {
            cib.remove_attr(root, name);
        } else {
            cib.set_attr(root, name, value);
        }
    }
}

/// Whether the configuration section differs (attributes of the root do not count).
pub fn is_configuration_change(old: &Document, new: &Document) -> bool {
    has_other_configuration(old, new, None)
}

fn has_other_configuration(old: &Document, new: &Document, changes: Option<&Changes>) -> bool {
    let part = |cib: &Document| cib.child(cib.root(), "configuration");
    match (part(old), part(new)) {
        (Some(old_part), Some(new_part)) => !is_same(old, old_part, new, new_part, changes),
        (None, None) => false,
        _ => true,
    }
}

/// Text nodes have no meaning in a CIB; upstream drops them too.
pub fn strip_text(cib: &mut Document) {
    if !cib.has_text() {
        return;
    }
    let mut at = Some(cib.root());
    let mut texts = Vec::new();
    while let Some(node) = at {
        if cib.kind(node) == xml::NodeKind::Text {
            texts.push(node);
        }
        at = cib.next_in_order(cib.root(), node);
    }
    for node in texts {
        cib.remove(node);
    }
}

#[cfg(test)]
mod tests;
