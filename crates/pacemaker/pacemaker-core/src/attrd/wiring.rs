//! Connects [`Attrd`] to the clients, the CIB and the history.

use attributes::status::Status;
use base::ExitCode;
use cib::{Operation as CibOperation, options};

use super::clients::Caller;
use super::{Attrd, Context, Effect};
use crate::clients::Request;
use crate::output::Group;
use crate::shared::Shared;
use crate::virtual_ips::failing_services;
use crate::{acl, history};

const PACEMAKER_3_FEATURE_SET: &str = "3.20.0";

const DAEMON: &str = "pacemaker-attrd";

pub(crate) fn context_of(shared: &Shared) -> Context<'_> {
    Context {
        now: shared.now,
        name: &shared.identity.name,
        controller: &shared.controller,
        cib: &shared.cib,
        remotes: &shared.remotes,
    }
}

pub(crate) fn attribute_request(shared: &mut Shared, attrd: &Attrd, request: Request) {
    let Some(message) = &request.message else {
        return shared.clients.acknowledge(&request, ExitCode::PROTOCOL.0);
    };
    let caller = Caller {
        node: shared.clients.remote_node_of(&request).unwrap_or(&shared.identity.name),
        may_set: &|affected| acl::may_set_attributes(shared, &request, affected),
        keep_readable: &|entries| acl::keep_readable_attributes(shared, &request, entries),
    };

    let task = message.root_element().attr("task").unwrap_or("");
    if task == "query" {
        let answer = attrd.answer_query(&context_of(shared), &caller, message.root_element());
        return shared.clients.respond(request.service, request.conn, request.id, &answer);
    }

    match attrd.message_for_peers(&context_of(shared), &caller, message) {
        Ok(message) => {
            shared.clients.acknowledge(&request, 0);
            if let Some(message) = message {
                for service in failing_services(&shared.cib, message.root_element()) {
                    shared.executor.recheck(&service, shared.now.ms, shared.now.wall_s);
                }
                shared.outbox.send(Group::Attributes, None, message.to_text());
            }
        }
        Err(refusal) => {
            let user = acl::requester(shared, &request).unwrap_or("");
            shared.log.warning(DAEMON, &format!("Refused the {task} request of user {user}: {refusal}"));
            shared.clients.acknowledge(&request, refusal.status().0);
        }
    }
}

/// Merges the writer's pending values into the CIB.
pub(crate) fn write_attributes(shared: &mut Shared, mut status: Status) {
    let foreign = shared.controller.foreign_members(&shared.cib);
    if foreign.iter().any(|(_, set)| cib_model::text::compare_versions(set, PACEMAKER_3_FEATURE_SET).is_ge())
    {
        status.use_pacemaker_3_ids();
    }
    status.delete_duplicates(&shared.cib);

    let bits = options::CAN_CREATE | options::QUORUM_OVERRIDE;
    if foreign.is_empty() {
        return shared.outbox.write_cib(
            CibOperation::Modify,
            "status",
            bits | options::MIXED_UPDATE,
            Some(status.document()),
        );
    }

    // Pacemaker 3 has no mixed updates. Its copy would keep a deleted promotion score or fail count.
    let (deleted, rest) = status.split();
    for path in deleted {
        shared.outbox.write_cib(CibOperation::Delete, &path, options::XPATH | options::QUORUM_OVERRIDE, None);
    }
    shared.outbox.write_cib(CibOperation::Modify, "status", bits, Some(&rest));
}

fn forget_failure(shared: &mut Shared, node: &str, resource: &str) {
    let key = format!("{resource}_last_failure_0");
    if node == shared.identity.name {
        if shared.local.history.entry(resource, &key).is_some() {
            history::remove_entry(shared, None, resource, &key);
            // A new failure may have replaced the expired one while the request was on its way.
            shared.executor.forget_failure(resource);
        }
    } else if shared.remotes.is_connected(node) || shared.controller.is_dc() && shared.is_remote_node(node) {
        // The DC acts for a remote node that is connected nowhere.
        history::remove_entry(shared, Some(node), resource, &key);
    }
}

pub(crate) fn perform_attribute_effects(shared: &mut Shared, attrd: &mut Attrd) {
    while let Some(effect) = attrd.effects.pop_front() {
        match effect {
            Effect::Send { to, text } => shared.outbox.send(Group::Attributes, to.as_deref(), text),
            Effect::Erase(node) => {
                let xpath = format!("//node_state[@uname='{node}']/transient_attributes");
                shared.outbox.write_cib(
                    CibOperation::Delete,
                    &xpath,
                    options::XPATH | options::QUORUM_OVERRIDE,
                    None,
                );
            }
            Effect::ForgetFailure { node, resource } => forget_failure(shared, &node, &resource),
            Effect::Alert(event) => shared.alert(&event),
            Effect::Log(text) => shared.log.notice(DAEMON, &text),
        }
    }
}
