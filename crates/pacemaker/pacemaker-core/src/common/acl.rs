//! ACLs: determines the user of a change or query, and applies the CIB's ACLs for that user.

use std::collections::BTreeSet;

use attributes::Update;
use attributes::status::Status;
use cib::acl::{Rights, User};
use cib::message::{groups_in, request_of};
use cib::{Operation, Request, options};
use pacemaker_wire::own::cib::{GROUPS, GroupNames};
use xml::{Document, Element};

use super::clients::{Client, Clients, Watcher};
use super::shared::Shared;
use crate::interface::{Request as ClientRequest, Service};

pub(crate) fn has_rules_for(shared: &Shared, user: &str) -> bool {
    Rights::of(&shared.cib, User::named(user)).is_some()
}

/// Records the user in a client's message.
pub(crate) fn name_user(message: &mut Document, client: &Client, groups: Option<&[String]>) {
    let (top, user) = (message.root(), user_of(message, client).to_string());
    message.set_attr(top, "cib_user", &user);
    message.remove_attr(top, GROUPS.name);
    if let Some(groups) = groups {
        GROUPS.write(message, &GroupNames(groups.to_vec()));
    }
}

/// The part of `cib` that the sender of a message may read; `None` if that is all of it.
pub(crate) fn readable_cib(
    shared: &Shared,
    message: &Document,
    cib: &Document,
) -> Result<Option<Document>, base::CibError> {
    let name = message.root_element().attr("cib_user").unwrap_or("");
    let groups = &groups_in(message);
    Rights::of(&shared.cib, User { name, groups }).map(|rights| rights.readable(cib)).transpose()
}

/// Whether the ACLs forbid a change. Each node checks again; rejecting early spares earlier releases and waiting clients
/// a change that cannot succeed.
pub(crate) fn is_forbidden(shared: &Shared, change: &Document) -> bool {
    let written = shared.written_now();
    request_of(change, &groups_in(change), &written).is_some_and(|request| refuses(shared, &request))
}

fn refuses(shared: &Shared, request: &Request<'_>) -> bool {
    Rights::of(&shared.cib, request.rights_of).is_some()
        && cib::perform(&shared.cib, request).is_err_and(|failure| failure.error == base::CibError::Denied)
}

/// The rights of the user who makes a request; `None` if no ACLs restrict that user.
fn rights_for(shared: &Shared, clients: &Clients, request: &ClientRequest) -> Option<Rights> {
    let name = requester(clients, request)?;
    Rights::of(&shared.cib, User { name, groups: request.groups.as_deref().unwrap_or_default() })
}

/// The user on whose behalf a request is made.
pub(crate) fn requester<'a>(clients: &'a Clients, request: &'a ClientRequest) -> Option<&'a str> {
    let client = clients.client(request.service, request.conn)?;
    Some(request.message.as_ref().map_or(&client.user, |message| user_of(message, client)))
}

/// Whether the ACLs allow a client to change these attributes. Private and delayed values are judged as if they were
/// written immediately.
pub(crate) fn may_set_attributes(
    shared: &Shared,
    clients: &Clients,
    request: &ClientRequest,
    affected: &dyn Fn() -> Vec<Update>,
) -> bool {
    let Some(rights) = rights_for(shared, clients, request) else { return true };
    let affected = affected();
    // ACLs judge only what changes in the CIB, and a value that is already there (or already absent) changes nothing.
    let changed = |entry: &Update| Some(format!("{} (changed)", entry.value.as_deref().unwrap_or("")));
    [cib_with(shared, &affected, |entry| entry.value.clone()), cib_with(shared, &affected, changed)]
        .iter()
        .all(|new| new.as_ref().is_some_and(|new| rights.permit(&shared.cib, new, None).is_ok()))
}

/// Removes the values that the ACLs would hide from a client if they were in the CIB.
pub(crate) fn keep_readable_attributes(
    shared: &Shared,
    clients: &Clients,
    request: &ClientRequest,
    entries: &mut Vec<Update>,
) {
    let Some(rights) = rights_for(shared, clients, request) else { return };
    let written = cib_with(shared, entries, |entry| Some(entry.value.clone().unwrap_or_default()));
    let readable = written.and_then(|cib| rights.readable(&cib).ok());
    let status = readable.as_ref().and_then(|cib| cib.root_element().child("status"));
    entries.retain(|entry| {
        let mut states = status.into_iter().flat_map(|status| status.children_named("node_state"));
        let state = states.find(|state| state.attr("id") == Some(&entry.node_id));
        let mut pairs = state.into_iter().flat_map(Element::descendants);
        pairs.any(|pair| pair.attr("name") == Some(&entry.name) && pair.attr("value").is_some())
    });
}

/// Ids of the resources that a client may read; `None` if no ACLs restrict it.
pub(crate) fn readable_resources(
    shared: &Shared,
    clients: &Clients,
    request: &ClientRequest,
) -> Option<BTreeSet<String>> {
    let readable = rights_for(shared, clients, request)?.readable(&shared.cib).ok();
    let resources =
        readable.as_ref().and_then(|cib| cib.root_element().path(&["configuration", "resources"]));
    let primitives = resources.into_iter().flat_map(Element::descendants).filter(|e| e.name() == "primitive");
    // A denied element that holds something readable keeps only its id.
    let whole = primitives.filter(|primitive| primitive.attrs().count() > 1);
    Some(whole.filter_map(|primitive| primitive.attr("id")).map(str::to_string).collect())
}

/// A copy of the CIB with these attributes written to it.
fn cib_with(
    shared: &Shared,
    entries: &[Update],
    value: impl Fn(&Update) -> Option<String>,
) -> Option<Document> {
    let mut status = Status::default();
    for entry in entries {
        status.add(&entry.name, &entry.definition, &entry.node_id, value(entry).as_deref());
    }
    let request = Request {
        operation: Operation::Modify,
        section: Some("status"),
        options: options::CAN_CREATE | options::MIXED_UPDATE,
        input: Some(status.document().root_element()),
        origin: &shared.identity.name,
        client: "pacemaker-attrd",
        user: "",
        rights_of: User::named(""),
        written: "",
        keep_version: true,
    };
    cib::perform(&shared.cib, &request).ok().map(|outcome| outcome.cib)
}

/// Whether the ACLs forbid this client's controller request. Queries are always allowed. A cleanup requires permission
/// to delete the resource's history; all other requests require a user that ACLs do not restrict.
pub(crate) fn may_not_command(
    shared: &Shared,
    client: &Client,
    groups: Option<&[String]>,
    message: &Document,
) -> bool {
    let (user, message) = (user_of(message, client), message.root_element());
    if !has_rules_for(shared, user) {
        return false;
    }
    let resource = controller::message::body(message)
        .and_then(|operation| operation.child("primitive")?.attr("id"))
        .filter(|id| !id.contains('\''));
    let results = match (message.attr("crm_task").unwrap_or(""), resource) {
        ("hello" | "ping" | "node-info" | "list-nodes" | "noop", _) => return false,
        ("lrm_delete", Some(id)) => format!("/cib/status//lrm_resource[@id='{id}']"),
        ("probe_again", _) => "/cib/status//lrm_resource".to_string(),
        _ => return true,
    };
    refuses(
        shared,
        &Request {
            operation: Operation::Delete,
            section: Some(&results),
            options: options::XPATH | options::MULTIPLE,
            input: None,
            origin: &shared.identity.name,
            client: &client.name,
            user,
            rights_of: User { name: user, groups: groups.unwrap_or_default() },
            written: "",
            keep_version: false,
        },
    )
}

/// See [`crate::Pacemaker::asks_groups_for`].
pub(crate) fn user_of_request(shared: &Shared, clients: &Clients, request: &ClientRequest) -> Option<String> {
    let client = clients.client(request.service, request.conn)?;
    if matches!(request.service, Service::Manager | Service::Executor) {
        return None;
    }
    let user = user_of(request.message.as_ref()?, client);
    // A subscription lasts, and ACLs may be enabled later.
    let subscribes = request.message.as_ref()?.root_element().attr("cib_op") == Some("cib_notify");
    (has_rules_for(shared, user) || (subscribes && !User::named(user).is_privileged()))
        .then(|| user.to_string())
}

/// See [`crate::Pacemaker::asks_groups_of`].
pub(crate) fn user_of_message(shared: &Shared, message: &Document) -> Option<String> {
    let root = message.root_element();
    let user = root.attr("cib_user").unwrap_or("");
    (!GROUPS.is_in(root) && has_rules_for(shared, user)).then(|| user.to_string())
}

impl Watcher {
    /// What this user may read of a CIB.
    pub(crate) fn view_of(&self, cib: &Document) -> Document {
        match Rights::of(cib, User { name: &self.user, groups: &self.groups }) {
            Some(rights) => rights.readable(cib).unwrap_or_else(|_| Document::new("cib")),
            None => cib.clone(),
        }
    }
}

/// Only root and the cluster user may act on behalf of other users, as `pcsd` does.
pub(crate) fn user_of<'a>(message: &'a Document, client: &'a Client) -> &'a str {
    let is_for_cib =
        matches!(client.service, Service::CibReadOnly | Service::CibReadWrite | Service::CibShared);
    let attribute = if is_for_cib { "cib_user" } else { "acl_target" };
    let named = message.root_element().attr(attribute).filter(|name| !name.is_empty());
    let is_trusted = client.uid == 0 || User::named(&client.user).is_privileged();
    named.filter(|_| is_trusted).unwrap_or(&client.user)
}
