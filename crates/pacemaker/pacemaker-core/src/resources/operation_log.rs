//! The executor's log lines, in the wording that `crm history` and similar tools match.

use base::Task;
use executor::{Operation, Report};

use crate::common::Effects;
use crate::interface::Level;

const DAEMON: &str = "pacemaker-execd";

pub(crate) fn begun(effects: &mut Effects, call_id: i32, operation: &Operation) {
    if !operation.is_change() {
        return;
    }
    let Operation { resource, task, agent, parameters, .. } = operation;
    effects.line(DAEMON, Level::Info, &format!("executing - rsc:{resource} action:{task} call_id:{call_id}"));
    let verb = match task {
        Task::Start => "Adding",
        Task::Stop => "Removing",
        _ => return,
    };
    let ip = parameters.iter().find(|(name, _)| agent.kind == "IPaddr2" && name == "ip");
    if let Some(ip) = ip.and_then(|(_, text)| text.trim().parse::<std::net::IpAddr>().ok()) {
        let family = if ip.is_ipv4() { "inet" } else { "inet6" };
        effects.notice(DAEMON, &format!("IPaddr2({resource}): INFO: {verb} {family} address {ip}"));
    }
}

pub(crate) fn ended(effects: &mut Effects, report: &Report) {
    let Some(finish) = report.finish.as_ref().filter(|_| report.operation.is_change()) else { return };
    let Operation { resource, task, .. } = &report.operation;
    let text =
        format!("finished - rsc:{resource} action:{task} call_id:{} exit-code:{}", report.call_id, finish.rc);
    effects.line(DAEMON, Level::Info, &text);
}

pub(crate) fn timed_out(effects: &mut Effects, operation: &Operation) {
    let Operation { resource, task, interval_ms, timeout_ms, .. } = operation;
    effects.error(
        DAEMON,
        &format!("{resource}_{task}_{interval_ms} timed out after {timeout_ms}ms: killing its agent"),
    );
}
