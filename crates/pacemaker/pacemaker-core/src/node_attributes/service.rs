//! The IPC endpoint of [`Attrd`]: applies the client's ACLs, and acknowledges each request.

use base::ExitCode;
use cib_model::resource::Resource;
use cib_model::vip::{UNIT_FAILED, UNIT_SUFFIX};
use xml::{Document, Element};

use super::clients::Caller;
use super::{Attrd, Context, DAEMON};
use crate::common::{Clients, Effect, Effects, RemoteNodes, Shared, acl};
use crate::interface::{Group, Request};

impl Attrd {
    pub fn attribute_request(
        &self,
        shared: &Shared,
        clients: &mut Clients,
        effects: &mut Effects,
        remotes: &dyn RemoteNodes,
        request: Request,
    ) {
        let Some(message) = &request.message else {
            return clients.acknowledge(&request, ExitCode::PROTOCOL.0);
        };
        let context = Context::new(shared, remotes);
        let caller = Caller {
            node: clients.remote_node_of(&request).unwrap_or(&shared.identity.name),
            may_set: &|affected| acl::may_set_attributes(shared, clients, &request, affected),
            keep_readable: &|entries| acl::keep_readable_attributes(shared, clients, &request, entries),
        };

        let task = message.root_element().attr("task").unwrap_or("");
        if task == "query" {
            let answer = self.answer_query(&context, &caller, message.root_element());
            return clients.respond(request.service, request.conn, request.id, &answer);
        }

        match self.message_for_peers(&context, &caller, message) {
            Ok(message) => {
                clients.acknowledge(&request, 0);
                if let Some(message) = message {
                    for service in failing_services(&shared.cib, message.root_element()) {
                        effects.ask(Effect::Recheck(service));
                    }
                    effects.send(Group::Attributes, None, message.to_text());
                }
            }
            Err(refusal) => {
                let user = acl::requester(clients, &request).unwrap_or("");
                effects.warning(DAEMON, &format!("Refused the {task} request of user {user}: {refusal}"));
                clients.acknowledge(&request, refusal.status().0);
            }
        }
    }
}

/// If a check reports that systemd considers its unit failed, returns the resources of that unit. A unit that is merely
/// inactive is left to the recurring monitor, because its administrator may be about to start it again.
fn failing_services(cib: &Document, update: Element<'_>) -> Vec<String> {
    let name = update.attr("attr_value").filter(|value| *value == UNIT_FAILED).and(update.attr("attr_name"));
    let check = name.and_then(|name| Resource::find(cib, name.strip_suffix(UNIT_SUFFIX)?));
    let Some(unit) = check.and_then(|check| check.parameter("unit")) else { return Vec::new() };

    let mut services = Vec::new();
    for resource in Resource::all(cib) {
        let agent = resource.agent();
        if agent.class == "systemd" && agent.kind.trim_end_matches(".service") == unit {
            services.push(resource.id().to_owned());
        }
    }
    services
}
