//! One debug line per input and output, for `PCMK_debug`. Contents are omitted, because resource parameters and parts of the
//! configuration may hold passwords.

use pacemaker_core::{Group, Input, Output, Service};
use xml::Element;

/// A daemon's name, and the message to log under it.
type DebugLine = Option<(&'static str, String)>;

const BASED: &str = "pacemaker-based";
const CONTROLD: &str = "pacemaker-controld";
const EXECD: &str = "pacemaker-execd";
const FENCED: &str = "pacemaker-fenced";
const SCHEDULERD: &str = "pacemaker-schedulerd";

/// The attributes that name a message's operation in each daemon's protocol.
const OPERATIONS: [&str; 5] = ["cib_op", "crm_task", "st_op", "lrmd_op", "task"];

fn of_group(group: Group) -> &'static str {
    match group {
        Group::Cib => BASED,
        Group::Controller => CONTROLD,
        Group::Attributes => "pacemaker-attrd",
        Group::Fencer => FENCED,
        Group::Manager => "pacemakerd",
    }
}

fn of_service(service: Service) -> &'static str {
    match service {
        Service::CibReadOnly | Service::CibReadWrite | Service::CibShared => BASED,
        Service::Controller => CONTROLD,
        Service::Attributes => "pacemaker-attrd",
        Service::Fencer => FENCED,
        Service::Manager => "pacemakerd",
        Service::Executor => EXECD,
    }
}

/// A message's operation, or else its element name.
fn operation(message: Element<'_>) -> &str {
    OPERATIONS.iter().find_map(|name| message.attr(name)).unwrap_or(message.name())
}

/// The line for an input. Inputs that occur in every loop iteration have none.
pub fn of_input(input: &Input) -> DebugLine {
    let told = match input {
        Input::Connected { service, conn, name, user, .. } => {
            (of_service(*service), format!("Connection {conn}: {name}, user {user}"))
        }
        Input::Disconnected { service, conn } => (of_service(*service), format!("Connection {conn}: closed")),
        Input::Request(request) => {
            let wanted =
                request.message.as_ref().map_or("no XML", |message| operation(message.root_element()));
            let text = format!("Connection {}: request {} ({wanted})", request.conn, request.id);
            (of_service(request.service), text)
        }
        Input::Membership { members, quorate } => {
            let quorum = if *quorate { "with" } else { "without" };
            (CONTROLD, format!("Corosync members: {members:?}, {quorum} quorum"))
        }
        Input::Members { group, members } => (
            of_group(*group),
            format!("Process group members: {:?}, lost: {:?}", members.nodes, members.dead),
        ),
        Input::Message { group, from, content, .. } => {
            (of_group(*group), format!("From {from}: {}", operation(content.root_element())))
        }
        Input::Decision { id, .. } => (SCHEDULERD, format!("Scheduler run {id} completed")),
        Input::OperationEnd { call_id, finish } => {
            (EXECD, format!("Call {call_id} completed: {} ({:?})", finish.rc, finish.status))
        }
        Input::FenceAgentEnd { run, ended } => {
            (FENCED, format!("Fence agent run {run} completed: {:?}", ended.end))
        }
        Input::WatcherGone(resource) => (EXECD, format!("The process of {resource} has exited")),
        Input::AddressesGone(gone) => (EXECD, format!("Addresses removed from this host: {gone:?}")),
        Input::Saved { number, .. } => (BASED, format!("CIB state {number} was written to disk")),
        _ => return None,
    };
    Some(told)
}

/// The line for an output.
pub fn of_output(output: &Output) -> DebugLine {
    let told = match output {
        // A broadcast is logged when it is delivered, in order with the other nodes' messages.
        Output::Send { group, to: Some(to), text } => {
            (of_group(*group), format!("To {to}: {} bytes", text.len()))
        }
        Output::Run { call_id, operation } => {
            let (resource, name) = (&operation.resource, &operation.task);
            let (interval_ms, timeout_ms) = (operation.interval_ms, operation.timeout_ms);
            let text = format!("Call {call_id}: {resource}_{name}_{interval_ms}, timeout {timeout_ms} ms");
            (EXECD, text)
        }
        Output::Kill { call_id } => (EXECD, format!("Killing call {call_id}")),
        Output::RunFenceAgent(order) => {
            let device = order.device.as_deref().unwrap_or("no device");
            (FENCED, format!("Run {}: {} {} for {device}", order.run, order.agent, order.action))
        }
        Output::KillFenceAgent(run) => (FENCED, format!("Killing run {run}")),
        Output::Schedule { id, .. } => (SCHEDULERD, format!("Scheduler run {id} requested")),
        Output::Save { number, .. } => (BASED, format!("Writing CIB state {number} to disk")),
        _ => return None,
    };
    Some(told)
}

#[cfg(test)]
mod tests {
    use super::*;
    use executor::Operation;
    use pacemaker_core::Request;
    use xml::Document;

    #[test]
    fn debug_lines_have_names_and_no_contents() {
        let order = "<rsc_op operation='start'><primitive id='db' class='ocf' type='pgsql'/>\
                     <attributes password='secret' CRM_meta_timeout='5000'/></rsc_op>";
        let operation = Operation::read(Document::parse(order).unwrap().root_element()).unwrap();
        let (daemon, text) = of_output(&Output::Run { call_id: 7, operation }).unwrap();
        assert_eq!((daemon, text.as_str()), (EXECD, "Call 7: db_start_0, timeout 5000 ms"));

        let message = "<cib_command cib_op='cib_modify'><cib_calldata><nvpair value='secret'/></cib_calldata></cib_command>";
        let request = Request {
            service: Service::CibReadWrite,
            conn: 3,
            id: 9,
            wants_response: true,
            message: Some(Document::parse(message).unwrap()),
            groups: None,
        };
        let told = of_input(&Input::Request(request)).unwrap();
        assert_eq!(told, (BASED, "Connection 3: request 9 (cib_modify)".to_string()));
        assert_eq!(of_input(&Input::Timeout), None);
    }
}
