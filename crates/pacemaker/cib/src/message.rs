//! Messages between CIB managers: upstream's (`t="cib"`) and Relevo's extensions. The extensions are `noop` requests with
//! extra attributes, which upstream Pacemaker ignores.

use std::collections::BTreeSet;

use base::{CibError, NodeId};
use pacemaker_wire::own::cib::{GROUPS, HOLD, LINEAGE, TAKERS};
use pacemaker_wire::own::{Field, Value};
use xml::{Document, Element};

use crate::acl::User;
use crate::lineage::Lineage;
use crate::perform::{Operation, Request};
use crate::version::Version;

/// `cib_clientid` of the CIB managers' internal changes.
pub const INTERNAL: &str = "internal";
/// The schema at which an upgrade ends.
const SCHEMA_MAX: &str = "cib_schema_max";
/// `original_cib_op` of a copy that was sent because digests differed.
const PING: &str = "ping";

fn message(name: &str, attributes: &[(&str, &str)]) -> Document {
    let mut message = Document::new(name);
    let root = message.root();
    message.set_attr(root, "t", "cib");
    for (key, value) in attributes {
        message.set_attr(root, key, value);
    }
    message
}

fn with_data(mut message: Document, data: &Document) -> Document {
    let root = message.root();
    let place = message.append(root, "cib_calldata");
    message.import(place, data, data.root());
    message
}

/// An internal change by the CIB manager on node `from`. A `call` of 0 means that no reply is awaited.
pub fn change(
    from: &str,
    call: u32,
    operation: Operation,
    section: Option<&str>,
    options: u32,
    data: Option<&Document>,
) -> Document {
    let change = message(
        "cib_command",
        &[
            ("cib_op", operation.name()),
            ("cib_section", section.unwrap_or("")),
            ("cib_callid", &call.to_string()),
            ("cib_callopt", &options.to_string()),
            ("cib_clientid", INTERNAL),
            ("cib_clientname", "crmd"),
            ("cib_user", "hacluster"),
            ("src", from),
            ("cib_delegated_from", from),
        ],
    );
    match data {
        Some(data) => with_data(change, data),
        None => change,
    }
}

/// Asks these nodes to adopt the full copy of `source`. It must be broadcast, not sent only to `source`. `asker` and `call`
/// identify the request and are repeated in the copy.
pub(crate) fn ask_for_copy(
    from: &str,
    asker: &str,
    call: u64,
    source: &str,
    takers: &BTreeSet<NodeId>,
) -> Document {
    let attributes = [
        ("cib_op", "cib_sync"),
        ("cib_clientid", asker),
        ("cib_callid", &call.to_string()),
        ("cib_host", source),
        ("src", from),
    ];
    let mut request = message("cib_command", &attributes);
    TAKERS.write(&mut request, takers);
    request
}

/// The identifier of a copy request, present in both the request and the copy.
pub(crate) fn copy_request(message: Element<'_>) -> String {
    let attr = |name| message.attr(name).unwrap_or("");
    format!("{} {}", attr("cib_clientid"), attr("cib_callid"))
}

/// The recipients of a requested copy; `None` if upstream Pacemaker requested it.
pub(crate) fn takers(request: Element<'_>) -> Option<BTreeSet<NodeId>> {
    TAKERS.read(request)
}

/// The full copy of node `from`, in reply to `request` from `asker`. Upstream Pacemaker waits for this reply.
pub(crate) fn copy(
    from: &str,
    asker: &str,
    request: Element<'_>,
    cib: &Document,
    lineage: &Lineage,
) -> Document {
    let echo = |name: &str, usual: &'static str| request.attr(name).unwrap_or(usual).to_string();
    let mut copy = message(
        "copy",
        &[
            ("cib_op", Operation::Replace.name()),
            ("cib_callopt", &echo("cib_callopt", "0")),
            ("cib_callid", &echo("cib_callid", "0")),
            ("cib_clientid", &echo("cib_clientid", "")),
            ("cib_clientname", &echo("cib_clientname", "crmd")),
            ("cib_user", "hacluster"),
            ("src", from),
            ("cib_isreplyto", asker),
            ("original_cib_op", "cib_sync"),
            ("cib_update", "true"),
            ("crm_feature_set", base::CRM_FEATURE_SET),
            ("digest", &cib.digest_filtered()),
        ],
    );
    LINEAGE.write(&mut copy, &lineage.0);

    // Pacemaker rejects a copy with a wrong digest, and then joins with its old configuration. It accepts one without.
    if has_ambiguous_digest(cib) {
        copy.remove_attr(copy.root(), "digest");
    }
    with_data(copy, cib)
}

/// Whether a value has a character that the versions of Pacemaker escape differently for a digest.
fn has_ambiguous_digest(cib: &Document) -> bool {
    let mut attributes = cib.root_element().descendants().flat_map(Element::attrs);
    attributes.any(|(_, value)| {
        value.bytes().any(|byte| byte == b'\'' || byte.is_ascii_control() || !byte.is_ascii())
    })
}

/// A message that only Relevo peers understand.
pub(crate) fn notice<T: Value>(from: &str, field: &Field<T>, value: &T) -> Document {
    message("cib_command", &[("cib_op", "noop"), ("src", from), (field.name, &value.encode())])
}

/// Asks all nodes for the digests of their copies.
pub(crate) fn ping(from: &str, number: u64) -> Document {
    let attributes = [
        ("cib_op", PING),
        ("cib_ping_id", &number.to_string()),
        ("crm_feature_set", base::CRM_FEATURE_SET),
        ("src", from),
    ];
    message("ping", &attributes)
}

/// The answer to a [`ping`]: the digest of our copy, and its root for the log.
pub(crate) fn pong(from: &str, asker: &str, number: &str, cib: &Document) -> Document {
    let mut content = Document::new("ping_response");
    let root = content.root();
    content.set_attr(root, "crm_feature_set", base::CRM_FEATURE_SET);
    content.set_attr(root, "digest", &cib.digest_filtered());
    content.set_attr(root, "cib_ping_id", number);
    let place = content.append(root, "cib_calldata");
    let attributes: Vec<(&str, &str)> = cib.attrs(cib.root()).collect();
    content.append_with(place, "cib", &attributes);
    let answer = message(
        "cib-reply",
        &[("cib_op", PING), ("cib_callopt", "0"), ("cib_rc", "0"), ("src", from), ("cib_isreplyto", asker)],
    );
    with_data(answer, &content)
}

/// The acknowledgement that a departing CIB manager awaits from each peer.
pub(crate) fn shutdown_ack(from: &str, to: &str) -> Document {
    let attributes = [("cib_op", "cib_shutdown_req"), ("cib_rc", "0"), ("src", from), ("cib_isreplyto", to)];
    message("cib-reply", &attributes)
}

/// The content of a [`pong`].
pub(crate) struct Digest<'a> {
    pub number: &'a str,
    pub digest: &'a str,
    pub version: Version,
}

pub(crate) fn digest_in(pong: Element<'_>) -> Option<Digest<'_>> {
    let content = calldata(pong)?;
    let version = calldata(content).map(Version::of).unwrap_or_default();
    Some(Digest { number: content.attr("cib_ping_id")?, digest: content.attr("digest")?, version })
}

/// Whether a message carries a node's whole copy, not a change.
pub(crate) fn is_copy(message: Element<'_>) -> bool {
    matches!(message.attr("cib_update"), Some("true" | "1"))
}

/// Whether the DC sent its copy because ours has another digest.
pub(crate) fn is_correction(message: Element<'_>) -> bool {
    message.attr("original_cib_op") == Some(PING)
}

/// Whether a copy only repeats the result of a transaction, for nodes that are too old to apply it.
pub(crate) fn repeats_transaction(message: Element<'_>) -> bool {
    message.attr("original_cib_op") == Some(Operation::Transaction.name())
}

/// Whether a message leaves the copies as they are: a reply, a dry run, or a request about a manager's role or schemas.
pub(crate) fn has_no_effect(message: Element<'_>) -> bool {
    const READ_ONLY: [&str; 5] = ["cib_master", "cib_slave", "cib_slave_all", "cib_ismaster", "cib_schemas"];
    message.name() == "cib-reply"
        || message.attr("cib_upgrade_rc").is_some()
        || options_of(message) & crate::options::DRY_RUN != 0
        || message.attr("cib_op").is_none_or(|name| READ_ONLY.contains(&name))
}

/// States in a client's change what Relevo assumes, so that Pacemaker's nodes arrive at the same result.
pub fn make_explicit(change: &mut Document) {
    let root = change.root();
    match change.attr(root, "cib_op").and_then(Operation::from_name) {
        Some(Operation::Modify) => {
            let options = options_of(change.root_element()) | crate::options::SCORE_UPDATE;
            change.set_attr(root, "cib_callopt", &options.to_string());
        }
        Some(Operation::Upgrade) => change.set_attr(root, SCHEMA_MAX, base::CURRENT_SCHEMA),
        _ => {}
    }
}

/// Whether this is an upgrade that waits for the DC to choose the schema. Relevo's own requests, which are held, do not.
pub(crate) fn asks_dc_to_upgrade(message: Element<'_>) -> bool {
    message.attr("cib_op") == Some(Operation::Upgrade.name())
        && message.attr(SCHEMA_MAX).is_none()
        && !HOLD.is_in(message)
}

/// The first operation in a message whose result Relevo cannot compute, such as an upgrade to another schema than its own.
pub(crate) fn unknown_operation(message: Element<'_>) -> Option<&str> {
    changes_in(message).find_map(|change| {
        let name = change.attr("cib_op")?;
        let has_other_goal = change.attr(SCHEMA_MAX).is_some_and(|schema| schema != base::CURRENT_SCHEMA);
        (has_other_goal || Operation::from_name(name).is_none()).then_some(name)
    })
}

/// The changes in a message: the steps of a transaction, or the message itself.
pub fn changes_in(message: Element<'_>) -> impl Iterator<Item = Element<'_>> {
    let is_transaction = message.attr("cib_op") == Some(Operation::Transaction.name());
    let list = if is_transaction { calldata(message) } else { None };
    list.into_iter()
        .flat_map(|list| list.children_named("cib_command"))
        .chain((!is_transaction).then_some(message))
}

/// The steps of a transaction. They have its user, because a client could name any other in a step.
pub(crate) fn steps_of<'a>(transaction: &Request<'a>) -> Result<Vec<Request<'a>>, CibError> {
    let list = transaction.input.filter(|list| list.name() == "cib_transaction").ok_or(CibError::Invalid)?;
    let mut steps = Vec::new();
    for step in list.children_named("cib_command") {
        let operation = step.attr("cib_op").and_then(Operation::from_name).ok_or(CibError::Unsupported)?;
        if matches!(operation, Operation::Query | Operation::Transaction) || step.attr("cib_host").is_some() {
            return Err(CibError::Unsupported);
        }
        steps.push(Request {
            operation,
            section: section_of(step),
            options: options_of(step),
            input: calldata(step),
            ..*transaction
        });
    }
    Ok(steps)
}

fn section_of(message: Element<'_>) -> Option<&str> {
    message.attr("cib_section").filter(|section| !section.is_empty())
}

fn options_of(message: Element<'_>) -> u32 {
    message.attr("cib_callopt").and_then(|bits| bits.parse().ok()).unwrap_or(0)
}

pub(crate) fn calldata(message: Element<'_>) -> Option<Element<'_>> {
    message.child("cib_calldata").and_then(|data| data.children().next())
}

/// The groups of the user who has sent a message.
pub fn groups_in(message: &Document) -> Vec<String> {
    GROUPS.read(message.root_element()).unwrap_or_default().0
}

/// Parses the change request in a message; `None` for an unknown operation. `groups` come from [`groups_in`].
pub fn request_of<'a>(message: &'a Document, groups: &'a [String], written: &'a str) -> Option<Request<'a>> {
    let root = message.root_element();
    let attr = |name| root.attr(name).unwrap_or("");
    Some(Request {
        operation: Operation::from_name(attr("cib_op"))?,
        section: section_of(root),
        options: options_of(root),
        input: calldata(root),
        origin: attr("src"),
        client: attr("cib_clientname"),
        user: attr("cib_user"),
        rights_of: User { name: attr("cib_user"), groups },
        written,
        keep_version: is_copy(root),
    })
}
