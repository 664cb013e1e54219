//! Where the result of an operation goes: to the history and the CIB, or directly to the DC, and to the log and the alerts.

use base::{OcfExit, OpStatus, Task};
use controller::TransitionKey;
use controller::alerts::Event;
use executor::history::{Record, status_of};
use xml::Document;

use super::hosts::Hosts;
use crate::common::result_batch::StateUpdate;
use crate::common::{Effect, Effects, Shared};
use crate::interface::Level;

/// Sends a result that is not kept in the history to the DC, or to this node's controller if it asked itself.
pub(super) fn send_to_dc(shared: &Shared, effects: &mut Effects, record: &Record) {
    let is_own =
        TransitionKey::parse(&record.transition_key).is_some_and(|key| key.uuid == shared.config.uuid);
    let entry = record.to_xml(node_of(shared, record), "send_direct_ack");
    let state = wrap(shared, record.remote_node.as_deref(), &entry);
    let mut message = Document::new("create_request_adv");
    let root = message.root();
    for (name, value) in [
        ("origin", "controld_ack_event_directly"),
        ("t", "crmd"),
        ("version", base::CRM_FEATURE_SET),
        ("subt", "request"),
        ("reference", &format!("lrm_invoke-lrmd-{}-{}", shared.now.wall_s, record.call_id)),
        ("crm_task", "lrm_invoke"),
        ("crm_sys_to", "tengine"),
        ("crm_sys_from", "lrmd"),
    ] {
        message.set_attr(root, name, value);
    }
    let data = message.append(root, "crm_xml");
    message.import(data, &state, state.root());

    if is_own {
        message.set_attr(root, "crm_host_to", &shared.identity.name);
        effects.send_controller(Some(&shared.identity.name), message);
    } else {
        effects.ask(Effect::SendToDc(message));
    }
}

/// `<node_state><lrm><lrm_resources>` around an `<lrm_resource>`.
fn wrap(shared: &Shared, remote: Option<&str>, resource: &Document) -> Document {
    let mut state = StateUpdate::of(&shared.identity, remote);
    state.add(resource.root_element());
    state.into_document()
}

pub(super) fn node_of<'a>(shared: &'a Shared, record: &'a Record) -> &'a str {
    record.remote_node.as_ref().unwrap_or(&shared.identity.name)
}

/// A failed notification is only logged. If it were reported, the DC would compute the same transition repeatedly, and
/// the announced stop or promotion would never run.
pub(super) fn without_failed_notification(
    shared: &Shared,
    effects: &mut Effects,
    record: Record,
    timeout_ms: u64,
) -> Record {
    if record.operation != Task::Notify || !record.is_failure() {
        return record;
    }
    log_result(shared, effects, &record, timeout_ms);
    Record { status: OpStatus::Done, rc: OcfExit::OK.0, exit_reason: String::new(), ..record }
}

/// An operation that was cancelled before its first result must not remain recorded as pending.
pub(super) fn forget_beginning(shared: &Shared, hosts: &mut Hosts, effects: &mut Effects, record: &Record) {
    let key =
        executor::history::operation_key(&record.resource, record.operation.as_str(), record.interval_ms);
    let remote = record.remote_node.as_deref();
    let entry = hosts.resources_of(remote).history.entry(&record.resource, &key);
    if entry.is_some_and(|entry| status_of(entry) == Some(OpStatus::Pending)) {
        hosts.resources_of(remote).history.forget_entry(shared, effects, remote, &record.resource, &key);
    }
}

pub(super) fn alert_result(shared: &Shared, effects: &mut Effects, record: &Record) {
    if let Some(event) = Event::operation(node_of(shared, record), record) {
        effects.ask(Effect::Alert(event));
    }
}

pub(super) fn log_result(shared: &Shared, effects: &mut Effects, record: &Record, timeout_ms: u64) {
    let reason =
        if record.exit_reason.is_empty() { String::new() } else { format!(" ({})", record.exit_reason) };
    let (level, result) = match record.status {
        OpStatus::Done => (Level::Notice, base::OcfExit(record.rc).text()),
        OpStatus::Cancelled | OpStatus::Pending => (Level::Notice, record.status.text()),
        OpStatus::Timeout => (Level::Error, &*format!("Timed Out after {}s", timeout_ms as f64 / 1000.0)),
        status => (Level::Error, status.text()),
    };
    let Record { resource, operation, interval_ms, call_id, rc, exec_ms, .. } = record;
    let text = format!(
        "Result of {} operation for {resource} on {}: {result}{reason} | call={call_id} \
         key={resource}_{operation}_{interval_ms} rc={rc} exec-time={exec_ms}ms",
        readable(operation.as_str(), *interval_ms),
        node_of(shared, record),
    );
    effects.line("pacemaker-controld", level, &text);
}

pub(super) fn write_record(
    shared: &Shared,
    hosts: &mut Hosts,
    effects: &mut Effects,
    record: &Record,
    origin: &str,
) {
    let (remote, mut entry) = (record.remote_node.as_deref(), record.to_xml(node_of(shared, record), origin));
    hosts.resources_of(remote).locks.write(record, &mut entry);
    effects.add_result(remote, entry.clone());
    hosts.resources_of(remote).history.keep(entry);
}

/// The human-readable name of an operation.
pub(super) fn readable(name: &str, interval_ms: u64) -> &str {
    if name == "monitor" && interval_ms == 0 { "probe" } else { name }
}
