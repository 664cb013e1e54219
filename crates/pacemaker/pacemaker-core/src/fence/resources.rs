//! Fence devices as resources: a started one is monitored by the fencer of its node.

use base::{OpStatus, Task};
use executor::{Agent, Finish, FinishStatus, Operation, is_meta};
use fencer::{Outcome, options};
use xml::Document;

use super::Fences;
use crate::common::{Effects, Shared};

const CLIENT: &str = "pacemaker-execd";
const INSTALLED_NOT: i32 = 5;
const IMPLEMENTED_NOT: i32 = 3;

/// An operation that waits for the fencer.
#[derive(Debug)]
pub(crate) struct Running {
    call_id: i32,
    /// Set if a monitor follows the device's registration.
    then_monitors: Option<(String, i64)>,
}

impl Fences {
    /// Executes an operation on a fence device.
    pub fn operate_device(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        call_id: i32,
        operation: &Operation,
    ) {
        let id = operation.resource.as_str();
        let timeout_s = i64::try_from(operation.timeout_ms.div_ceil(1000)).unwrap_or(i64::MAX);
        let done = |rc| Finish::new(FinishStatus::Done, rc, "");
        match &operation.task {
            Task::Start => {
                let call = self.register_device(shared, id, &operation.agent, &operation.parameters);
                let then_monitors = Some((id.to_string(), timeout_s));
                self.operations.insert(call, Running { call_id, then_monitors });
            }
            Task::Stop => {
                let mut device = Document::new("st_device_id");
                let root = device.root();
                device.set_attr(root, "id", id);
                self.ask(
                    shared.now.of_fencer(),
                    CLIENT,
                    "st_device_remove",
                    options::SYNC,
                    timeout_s,
                    &device,
                );
                effects.end_operation(call_id, done(0));
            }
            Task::Monitor | Task::Status if operation.interval_ms == 0 => {
                // The device may have been added in this iteration of the event loop.
                self.configure(shared, effects);
                self.probes.begin(shared.now.ms, call_id, operation);
            }
            Task::Monitor | Task::Status => self.monitor_device(shared, call_id, id, timeout_s),
            other => {
                let reason = format!("fence devices do not support the operation '{other}'");
                effects.end_operation(call_id, Finish::new(FinishStatus::Done, IMPLEMENTED_NOT, reason));
            }
        }
    }

    /// Tells the fencer that a device is started on this node; returns the fencer's call id.
    pub fn register_device(
        &mut self,
        shared: &Shared,
        id: &str,
        agent: &Agent,
        parameters: &[(String, String)],
    ) -> i32 {
        let mut device = Document::new("st_device_id");
        let root = device.root();
        device.set_attr(root, "id", id);
        device.set_attr(root, "agent", &agent.kind);
        let attributes = device.append(root, "attributes");
        for (name, value) in parameters.iter().filter(|(name, _)| !is_meta(name)) {
            device.append_with(attributes, "param", &[("name", name), ("value", value)]);
        }
        self.ask(shared.now.of_fencer(), CLIENT, "st_device_register", options::SYNC, 0, &device)
    }

    fn monitor_device(&mut self, shared: &Shared, call_id: i32, id: &str, timeout_s: i64) {
        let mut data = Document::new("st_device_id");
        let root = data.root();
        data.set_attr(root, "st_device_id", id);
        data.set_attr(root, "st_device_action", "monitor");
        let call = self.ask(shared.now.of_fencer(), CLIENT, "st_execute", options::SYNC, timeout_s, &data);
        self.operations.insert(call, Running { call_id, then_monitors: None });
    }

    /// Handles the fencer's result of an operation.
    pub(super) fn device_answered(&mut self, shared: &Shared, effects: &mut Effects, message: &Document) {
        let root = message.root_element();
        let call = root.attr("st_callid").and_then(|text| text.parse().ok());
        let Some(running) = call.and_then(|call: i32| self.operations.remove(&call)) else { return };
        let outcome = Outcome::read(root);
        match running.then_monitors.filter(|_| outcome.is_success()) {
            Some((id, timeout_s)) => self.monitor_device(shared, running.call_id, &id, timeout_s),
            None => effects.end_operation(running.call_id, finish(&outcome)),
        }
    }

    /// The executor cancels an operation. Returns whether it was for a fence device.
    pub fn give_up_device(&mut self, effects: &mut Effects, call_id: i32) -> bool {
        let calls = self.operations.iter().filter(|(_, running)| running.call_id == call_id);
        let calls: Vec<i32> = calls.map(|(call, _)| *call).collect();
        for call in &calls {
            self.operations.remove(call);
            effects.end_operation(call_id, Finish::new(FinishStatus::Error, 1, "the fence agent timed out"));
        }
        !calls.is_empty() || self.probes.expire(call_id)
    }
}

fn finish(outcome: &Outcome) -> Finish {
    let reason = outcome.reason.clone().unwrap_or_default();
    match outcome.status {
        _ if outcome.is_success() => Finish::new(FinishStatus::Done, 0, reason),
        OpStatus::NotInstalled => Finish::new(FinishStatus::NotInstalled, INSTALLED_NOT, reason),
        OpStatus::Done => Finish::new(FinishStatus::Done, 1, reason),
        _ => Finish::new(FinishStatus::Error, 1, reason),
    }
}
