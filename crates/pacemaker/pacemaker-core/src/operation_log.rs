//! The executor's log lines, in the wording that `crm history` and similar tools match.

use base::Task;
use executor::{Operation, Report};

use crate::output::{Level, Log};

const DAEMON: &str = "pacemaker-execd";

pub(crate) fn begun(log: &mut Log, call_id: i32, operation: &Operation) {
    if !operation.is_change() {
        return;
    }
    let Operation { resource, task, agent, parameters, .. } = operation;
    log.line(DAEMON, Level::Info, &format!("executing - rsc:{resource} action:{task} call_id:{call_id}"));
    let verb = match task {
        Task::Start => "Adding",
        Task::Stop => "Removing",
        _ => return,
    };
    let ip = parameters.iter().find(|(name, _)| agent.kind == "IPaddr2" && name == "ip");
    if let Some(ip) = ip.and_then(|(_, text)| text.trim().parse::<std::net::IpAddr>().ok()) {
        let family = if ip.is_ipv4() { "inet" } else { "inet6" };
        log.notice(DAEMON, &format!("IPaddr2({resource}): INFO: {verb} {family} address {ip}"));
    }
}

pub(crate) fn ended(log: &mut Log, report: &Report) {
    let Some(finish) = report.finish.as_ref().filter(|_| report.operation.is_change()) else { return };
    let Operation { resource, task, .. } = &report.operation;
    let text =
        format!("finished - rsc:{resource} action:{task} call_id:{} exit-code:{}", report.call_id, finish.rc);
    log.line(DAEMON, Level::Info, &text);
}

pub(crate) fn timed_out(log: &mut Log, operation: &Operation) {
    let Operation { resource, task, interval_ms, timeout_ms, .. } = operation;
    log.error(
        DAEMON,
        &format!("{resource}_{task}_{interval_ms} timed out after {timeout_ms}ms: killing its agent"),
    );
}
