//! One-line summaries of inputs and outputs.

use executor::{Operation, is_meta};
use xml::{Document, Element};

use crate::interface::{Answer, Group, Input, LinkEvent, Output, Restored, Service};
use crate::recording::secrets::Secrets;

/// Attributes that summarize a message, in the order shown.
const SUMMARY_ATTRIBUTES: [&str; 20] = [
    "crm_task",
    "cib_op",
    "st_op",
    "task",
    "operation",
    "cib_section",
    "cib_rc",
    "rc-code",
    "join_id",
    "st_target",
    "st_device_action",
    "st_rc",
    "attr_host",
    "attr_name",
    "attr_value",
    "state",
    "op-status",
    "call-id",
    "on_node",
    "reason",
];
/// How many elements of a message are searched for them.
const SUMMARY_ELEMENTS_MAX: usize = 60;
/// Longer replies are not parsed; they are typically the whole CIB.
const ANSWER_BYTES_MAX: usize = 32 << 10;
/// Digits of a message's digest that are shown.
const DIGEST_DIGITS: usize = 8;

/// Summarizes a message.
fn gist(message: Element<'_>) -> String {
    let mut told = vec![message.name().to_string()];
    for name in SUMMARY_ATTRIBUTES {
        let found = message.descendants().take(SUMMARY_ELEMENTS_MAX).find_map(|element| element.attr(name));
        if let Some(value) = found {
            told.push(format!("{name}={value}"));
        }
    }
    let resources =
        message.descendants().take(SUMMARY_ELEMENTS_MAX).filter(|element| element.name() == "primitive");
    told.extend(resources.filter_map(|primitive| Some(format!("resource={}", primitive.attr("id")?))));
    told.join(" ")
}

fn remote_gist(message: Element<'_>) -> String {
    let names = ["lrmd_op", "lrmd_ipc_op", "lrmd_rsc_id", "lrmd_rsc_action", "lrmd_exec_rc", "lrmd_rc"];
    let own = names.into_iter().filter_map(|name| Some(format!(" {name}={}", message.attr(name)?)));
    gist(message) + &own.collect::<String>()
}

/// The summary, plus a digest of the comparable content. Embedded digests are excluded, since they may cover redacted
/// parameters. So is the requester of a fencing, which the recordings of earlier releases lack.
fn gist_of_text(text: &str, secrets: &mut Secrets) -> String {
    let Ok(mut message) = Document::parse(text) else { return "no XML".into() };
    secrets.hide(&mut message);
    let top = message.root();
    let mut next = Some(top);
    while let Some(node) = next {
        let excluded: Vec<String> = (message.attrs(node))
            .map(|(name, _)| name.to_string())
            .filter(|name| name.contains("digest") || fencer::Requester::ATTRIBUTES.contains(&name.as_str()))
            .collect();
        for name in excluded {
            message.remove_attr(node, &name);
        }
        next = message.next_in_order(top, node);
    }
    let digest = xml::md5_hex(message.to_text().as_bytes());
    format!("{} #{}", gist(message.root_element()), digest.get(..DIGEST_DIGITS).unwrap_or_default())
}

fn group_name(group: Group) -> &'static str {
    match group {
        Group::Cib => "cib",
        Group::Controller => "crmd",
        Group::Attributes => "attrd",
        Group::Fencer => "stonith-ng",
        Group::Manager => "pacemakerd",
    }
}

fn service_name(service: Service) -> &'static str {
    match service {
        Service::CibReadOnly => "cib_ro",
        Service::CibReadWrite => "cib_rw",
        Service::CibShared => "cib_shm",
        Service::Controller => "crmd",
        Service::Attributes => "attrd",
        Service::Fencer => "stonith-ng",
        Service::Manager => "pacemakerd",
        Service::Executor => "lrmd",
    }
}

fn pairs(parameters: &[(String, String)]) -> String {
    let own = parameters.iter().filter(|(name, _)| !is_meta(name));
    own.map(|(name, value)| format!(" {name}={value}")).collect()
}

/// The summary of an input; `None` for iterations of the daemon's loop.
pub(crate) fn of_input(input: &Input) -> Option<String> {
    let text = match input {
        Input::Timeout | Input::Collected => return None,
        Input::SavedStatus(_) => "the status was saved before a crash".into(),
        Input::SavedAttributes(_) => "attributes were saved before a crash".into(),
        Input::Restored(Restored { resources, agents }) => {
            format!("{} resources and {} agents are taken over", resources.len(), agents.len())
        }
        Input::CorosyncGoneEverywhere => "Corosync has exited on all other members too".into(),
        Input::Start => "Pacemaker starts".into(),
        Input::NoCarrier => "no cluster link has carrier".into(),
        Input::Ring { since_ms } => format!("the membership has been stable since {since_ms} ms"),
        Input::PeerLost { since_ms } => {
            format!("a previous Pacemaker process lost the peer at {since_ms} ms")
        }
        Input::Connected { service, conn, name, user, .. } => {
            format!("client {conn} connects to {}: process {name} of {user}", service_name(*service))
        }
        Input::Disconnected { service, conn } => {
            format!("client {conn} of {} disconnects", service_name(*service))
        }
        Input::Request(request) => {
            let what =
                request.message.as_ref().map_or("no XML".into(), |message| gist(message.root_element()));
            format!("client {} requests from {}: {what}", request.conn, service_name(request.service))
        }
        Input::Nodes(nodes) => format!("the configured nodes are {nodes:?}"),
        Input::FellSilent(node) => format!("node {node} has fallen silent"),
        Input::Membership { members, quorate } => {
            format!(
                "the members are {members:?}, {}",
                if *quorate { "with quorum" } else { "without quorum" }
            )
        }
        Input::Members { group, members } => {
            let mut text = format!("group {} has nodes {:?}", group_name(*group), members.nodes);
            if !members.dead.is_empty() {
                text.push_str(&format!(", {:?} failed", members.dead));
            }
            if members.after_pause {
                text.push_str(", after this node stalled");
            }
            text
        }
        Input::Message { group, from, content, .. } => {
            format!("{from} sends to {}: {}", group_name(*group), gist(content.root_element()))
        }
        Input::Unreadable { group, from, .. } => {
            format!("{from} sends to {}: invalid XML", group_name(*group))
        }
        Input::Decision { id, graph, .. } => {
            format!("transition {id}: {} actions", super::replay::actions(graph).len())
        }
        Input::NoDecision { id, reason } => format!("transition {id} not calculated: {reason}"),
        Input::OperationEnd { call_id, finish } => {
            format!("operation {call_id} completes: {:?} {} {}", finish.status, finish.rc, finish.exit_reason)
        }
        Input::AgentFile { agent, stamp } => {
            format!(
                "the agent file of {} is {}",
                agent.kind,
                if stamp.is_some() { "there" } else { "missing" }
            )
        }
        Input::FenceAgentEnd { run, ended } => format!("fence agent {run} completes: {:?}", ended.end),
        Input::Watchdog { runs, .. } => {
            format!("sbd {}", if *runs { "runs" } else { "is not running" })
        }
        Input::AddressesGone(gone) => {
            let gone: Vec<String> = gone.iter().flatten().map(ToString::to_string).collect();
            format!(
                "addresses were removed: {}",
                if gone.is_empty() { "unknown".into() } else { gone.join(" ") }
            )
        }
        Input::Handovers(handovers) => format!("the handovers under way are {handovers:?}"),
        Input::WatcherGone(resource) => format!("the process of {resource} has exited"),
        Input::NetworkForgets(Some(file)) => format!("systemd-networkd will remove addresses: {file}"),
        Input::Load(load) => format!("the load average is {}.{:02}", load / 100, load % 100),
        Input::NetworkForgets(None) => "systemd-networkd keeps addresses".into(),
        Input::TwoNode(is_on) => format!("two_node is {}", if *is_on { "on" } else { "off" }),
        Input::InterfacesDown(names) => {
            format!("interfaces with a virtual IP that are down: {}", names.as_deref().unwrap_or("none"))
        }
        Input::SbdState(state) => format!("SBD settings: {}", state.as_deref().unwrap_or("none")),
        Input::Saved { number, .. } => format!("CIB state {number} is on disk"),
        Input::Link { link, event } => match event {
            LinkEvent::Opened => format!("link {link} is open"),
            LinkEvent::Message(message) => {
                format!("link {link} says: {}", remote_gist(message.root_element()))
            }
            LinkEvent::Closed(failure) => format!("link {link} is closed: {failure}"),
        },
        Input::SupervisorRestarted => "the supervisor was restarted".into(),
        Input::ShutdownRequest => "shutdown is requested".into(),
        Input::CorosyncGone => "the Corosync connection is lost".into(),
        Input::CorosyncLost => "this node left the cluster".into(),
    };
    Some(text)
}

fn of_operation(call_id: i32, operation: &Operation, secrets: &mut Secrets) -> String {
    let Operation { resource, task: name, interval_ms, agent, .. } = operation;
    let mut parameters = operation.parameters.clone();
    secrets.hide_parameters(&mut parameters);
    let provider = agent.provider.as_ref().map_or(String::new(), |provider| format!("{provider}:"));
    let every = if *interval_ms > 0 { format!(" every {interval_ms} ms") } else { String::new() };
    let kind = format!("{}:{provider}{}", agent.class, agent.kind);
    format!("run {name} of {resource}{every} as operation {call_id}: {kind}{}", pairs(&parameters))
}

fn of_answer(answer: &Answer, secrets: &mut Secrets) -> String {
    let (service, conn) = (service_name(answer.service), answer.conn);
    let what = match answer.text.len() {
        0..=ANSWER_BYTES_MAX => gist_of_text(&answer.text, secrets),
        _ => "a long one".into(),
    };
    let kind = if answer.request.is_some() { "answer" } else { "tell" };
    format!("{kind} client {conn} of {service}: {what}")
}

/// The summary of an output. Equal outputs have equal summaries.
pub(crate) fn of_output(output: &Output, secrets: &mut Secrets) -> String {
    match output {
        Output::Log(line) => {
            let mut text = format!("{}: {}: {}", line.daemon, line.level.name(), line.text);
            secrets.hide_words(&mut text);
            text
        }
        Output::Answer(answer) => of_answer(answer, secrets),
        Output::Send { group, to, text } => {
            let to = to.as_deref().unwrap_or("all");
            format!("say to {to} in {}: {}", group_name(*group), gist_of_text(text, secrets))
        }
        Output::Run { call_id, operation } => of_operation(*call_id, operation, secrets),
        Output::Kill { call_id } => format!("end operation {call_id}"),
        Output::Announce(addresses) => format!("announce {addresses:?}"),
        Output::StatAgent(agent) => format!("look at the file of {}", agent.kind),
        Output::Remember { resource, start: Some(_) } => format!("remember what {resource} is started with"),
        Output::Remember { resource, start: None } => format!("forget what {resource} was started with"),
        Output::SaveResource { resource, .. } => format!("save the state of {resource}"),
        Output::SaveStatus(Some(_)) => "save the status".into(),
        Output::SaveStatus(None) => "discard the saved status".into(),
        Output::SaveAttributes(Some(_)) => "save this node's attributes".into(),
        Output::SaveAttributes(None) => "discard the saved attributes".into(),
        Output::RunFenceAgent(order) => {
            let mut input = order.input.clone();
            secrets.hide_parameters(&mut input);
            format!("run fence agent {} as {}: {}{}", order.agent, order.run, order.action, pairs(&input))
        }
        Output::KillFenceAgent(run) => format!("end fence agent {run}"),
        Output::InterruptFenceAgent(run) => format!("interrupt fence agent {run}"),
        Output::Dial { link, server, port } => format!("open link {link} to {server} port {port}"),
        Output::SendRemote { link, text } if text.len() > ANSWER_BYTES_MAX => {
            format!("send a long message on link {link}")
        }
        Output::SendRemote { link, text } => format!("send on link {link}: {}", gist_of_text(text, secrets)),
        Output::CloseLink(link) => format!("close link {link}"),
        Output::CheckWatchdog => "look for the watchdog's daemon".into(),
        Output::Alert { alert, number, .. } => format!("call alert {} ({number})", alert.id),
        Output::Schedule { id, cib, .. } => {
            let root = cib.root_element();
            let version = ["admin_epoch", "epoch", "num_updates"].map(|name| root.attr(name).unwrap_or("0"));
            format!("ask for decision {id} on CIB {}", version.join("."))
        }
        Output::Save { number, .. } => format!("save state {number}"),
        Output::Keep(_) => "keep changes that gave way".into(),
        Output::Note(entry) => {
            let mut text = format!("story: {}", entry.to_line());
            secrets.hide_words(&mut text);
            text
        }
        Output::EndHost => "end this host".into(),
        Output::Part { .. } => "part from the others".into(),
        Output::Leave => "leave".into(),
    }
}
