//! Client for the fencer: devices, levels, fencing and history.

mod outcome;

use std::time::{Duration, Instant};

use base::FenceAction;
use xml::{Document, Element};

use crate::connection::Connection;
use crate::error::Error;
use outcome::outcome;
pub use outcome::{FenceError, FenceFailure};

/// Call option flags.
mod bits {
    pub const ALLOW_SELF: u32 = 1 << 1;
    pub const MANUAL: u32 = 1 << 3;
    pub const NODE_ID: u32 = 1 << 9;
    pub const SYNC: u32 = 1 << 12;
    pub const CLEANUP: u32 = 1 << 19;
    pub const BROADCAST: u32 = 1 << 20;
}

/// Grace period for the fencer's reply, in addition to the action's timeout.
const GRACE: Duration = Duration::from_secs(60);

/// The target of a fencing level.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LevelTarget {
    Node(String),
    /// Nodes whose names match a regular expression.
    Pattern(String),
    /// Nodes with this value of a node attribute.
    Attribute(String, String),
}

impl LevelTarget {
    /// `NAME`, `@PATTERN` or `ATTRIBUTE=VALUE`.
    pub fn parse(text: &str) -> LevelTarget {
        if let Some((name, value)) = text.split_once('=') {
            return LevelTarget::Attribute(name.to_string(), value.to_string());
        }
        match text.strip_prefix('@') {
            Some(pattern) => LevelTarget::Pattern(pattern.to_string()),
            None => LevelTarget::Node(text.to_string()),
        }
    }

    fn write(&self, level: &mut Document) {
        let root = level.root();
        match self {
            LevelTarget::Node(name) => level.set_attr(root, "target", name),
            LevelTarget::Pattern(pattern) => level.set_attr(root, "target-pattern", pattern),
            LevelTarget::Attribute(name, value) => {
                level.set_attr(root, "target-attribute", name);
                level.set_attr(root, "target-value", value);
            }
        }
    }
}

/// A fencing or unfencing request.
#[derive(Debug, Clone, Copy)]
pub struct FenceOrder<'a> {
    pub target: &'a str,
    pub action: FenceAction,
    pub timeout_s: u32,
    /// An identical operation that succeeded within this many seconds satisfies the request.
    pub tolerance_s: u32,
    /// The delay; -1 also disables all configured delays.
    pub delay_s: i32,
}

/// Selects part of the fencing history.
#[derive(Debug, Clone, Copy, Default)]
pub struct HistoryOf<'a> {
    /// One target, or all if `None`.
    pub target: Option<&'a str>,
    /// The target is a node id.
    pub is_node_id: bool,
    /// Synchronize the history between the nodes first.
    pub broadcast: bool,
}

/// A connection to the fencer.
#[derive(Debug)]
pub struct Fencer {
    connection: Connection,
    token: String,
    call_id: i32,
}

impl Fencer {
    /// Connects and registers.
    ///
    /// # Errors
    /// [`Error::NotConnected`] when there is no fencer.
    pub fn open(client: &str) -> Result<Fencer, Error> {
        let mut connection = Connection::open("stonith-ng")?;
        let hello = message(
            "stonith_command",
            &[("t", "stonith-ng"), ("st_op", "register"), ("st_clientname", client)],
        );
        let reply = connection.request(&hello, GRACE)?;
        let reply = reply.root_element();
        let token = reply.attr("st_clientid").filter(|_| reply.attr("st_op") == Some("register"));
        let token = token.ok_or_else(|| Error::Protocol("the registration reply has no client id".into()))?;
        Ok(Fencer { connection, token: token.to_string(), call_id: 0 })
    }

    /// Ids of the devices that can fence a target, or of all devices if none is given.
    ///
    /// # Errors
    /// On a connection error, or if the fencer rejects the request.
    pub fn devices(&mut self, target: Option<&str>, timeout_s: u32) -> Result<Vec<String>, Error> {
        let mut data = message("st_device_id", &[("st_device_action", FenceAction::Off.as_str())]);
        if let Some(target) = target {
            let root = data.root();
            data.set_attr(root, "st_target", target);
        }
        let reply = self.call("st_query", Some(&data), 0, timeout_s)?;
        let devices = reply.root_element().descendants().filter(|e| e.attr("agent").is_some());
        Ok(devices.filter_map(|e| e.attr("id")).map(str::to_string).collect())
    }

    /// Runs a non-fencing action (`monitor`, `list`) on a device, and returns its output.
    ///
    /// # Errors
    /// On a connection or device error.
    pub fn execute(&mut self, device: &str, action: &str, timeout_s: u32) -> Result<String, Error> {
        self.execute_for(device, action, None, timeout_s)
    }

    /// The same for an action that may concern a node, such as `status`.
    ///
    /// # Errors
    /// On a connection or device error.
    pub fn execute_for(
        &mut self,
        device: &str,
        action: &str,
        target: Option<&str>,
        timeout_s: u32,
    ) -> Result<String, Error> {
        let mut data = message("st_device_id", &[("st_device_id", device), ("st_device_action", action)]);
        if let Some(target) = target {
            data.set_attr(data.root(), "st_target", target);
        }
        let reply = self.call("st_execute", Some(&data), 0, timeout_s)?;
        Ok(reply.root_element().attr("st_output").unwrap_or_default().to_string())
    }

    /// Registers a device until the fencer exits.
    ///
    /// # Errors
    /// On a connection error, or if the fencer rejects the request.
    pub fn register_device(
        &mut self,
        id: &str,
        agent: &str,
        options: &[(String, String)],
    ) -> Result<(), Error> {
        let mut data = message("st_device_id", &[("id", id), ("agent", agent)]);
        let root = data.root();
        let attributes = data.append(root, "attributes");
        for (name, value) in options {
            data.set_attr(attributes, name, value);
        }
        self.call("st_device_register", Some(&data), 0, 0).map(|_| ())
    }

    /// # Errors
    /// On a connection error, or if the fencer rejects the request.
    pub fn remove_device(&mut self, id: &str) -> Result<(), Error> {
        let data = message("st_device_id", &[("id", id)]);
        self.call("st_device_remove", Some(&data), 0, 0).map(|_| ())
    }

    /// Registers a level until the fencer exits. The devices are appended to the level's existing ones.
    ///
    /// # Errors
    /// On a connection error, or if the fencer rejects the request.
    pub fn register_level(
        &mut self,
        target: &LevelTarget,
        index: i32,
        devices: &[String],
    ) -> Result<(), Error> {
        let index = index.to_string();
        let mut data = message("fencing-level", &[("id", &index), ("index", &index)]);
        target.write(&mut data);
        if !devices.is_empty() {
            let root = data.root();
            data.set_attr(root, "devices", &devices.join(","));
        }
        self.call("st_level_add", Some(&data), 0, 0).map(|_| ())
    }

    /// # Errors
    /// On a connection error, or if the fencer rejects the request.
    pub fn remove_level(&mut self, target: &LevelTarget, index: i32) -> Result<(), Error> {
        let mut data = message("fencing-level", &[("index", &index.to_string())]);
        target.write(&mut data);
        self.call("st_level_remove", Some(&data), 0, 0).map(|_| ())
    }

    /// Confirms manually that a node is safely down.
    ///
    /// # Errors
    /// On a connection error, or if the fencer rejects the request.
    pub fn confirm(&mut self, target: &str) -> Result<(), Error> {
        let order = FenceOrder { target, action: FenceAction::Off, timeout_s: 0, tolerance_s: 0, delay_s: 0 };
        match self.call("st_fence", Some(&order.message()), bits::MANUAL, 0) {
            // The confirmation has yet to be broadcast.
            Err(Error::Fencing(FenceError { failure: FenceFailure::Pending, .. })) => Ok(()),
            result => result.map(|_| ()),
        }
    }

    /// The fencing history: a document with one element per completed or pending operation.
    ///
    /// # Errors
    /// On a connection error, or if the fencer rejects the request.
    pub fn history(&mut self, of: HistoryOf<'_>, timeout_s: u32) -> Result<Document, Error> {
        let flag = |on: bool, bit: u32| if on { bit } else { 0 };
        let options = flag(of.is_node_id, bits::NODE_ID) | flag(of.broadcast, bits::BROADCAST);
        let reply = self.call("st_fence_history", history_target(of).as_ref(), options, timeout_s)?;
        let found = reply.root_element().descendants().find(|e| e.name() == "st_history");
        Ok(found.map_or_else(|| Document::new("st_history"), |found| found.document().extract(found.id())))
    }

    /// Clears the fencing history.
    ///
    /// # Errors
    /// On a connection error, or if the fencer rejects the request.
    pub fn forget_history(&mut self, of: HistoryOf<'_>, timeout_s: u32) -> Result<(), Error> {
        let options = bits::CLEANUP | if of.broadcast { bits::BROADCAST } else { 0 };
        self.call("st_fence_history", history_target(of).as_ref(), options, timeout_s).map(|_| ())
    }

    /// Fences, or unfences, a node, and waits until it is done.
    ///
    /// # Errors
    /// [`Error::Fencing`] when no device could do it.
    pub fn fence(&mut self, order: &FenceOrder<'_>) -> Result<(), Error> {
        let notice =
            message("stonith_notify", &[("st_op", "st_notify"), ("st_notify_activate", "st_notify_fence")]);
        self.connection.request(&notice, GRACE)?;
        let call_id = self.next_call();
        let mut request =
            self.command("st_fence", Some(&order.message()), call_id, bits::ALLOW_SELF, order.timeout_s);
        let root = request.root();
        request.set_attr(root, "st_delay", &order.delay_s.to_string());
        self.connection.post(&request, GRACE)?;
        let delay_s = u32::try_from(order.delay_s).unwrap_or(0);
        let mut deadline = deadline_after(order.timeout_s.saturating_add(delay_s));
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let Some(event) = self.connection.event(left)? else { return Err(unanswered()) };
            match verdict(event.root_element(), order, call_id) {
                Verdict::Done(result) => return result.map_err(Error::Fencing),
                Verdict::Longer(timeout_s) => deadline = deadline_after(timeout_s),
                Verdict::Nothing => {}
            }
        }
    }

    fn next_call(&mut self) -> i32 {
        self.call_id = self.call_id.checked_add(1).unwrap_or(1);
        self.call_id
    }

    fn command(
        &self,
        operation: &str,
        data: Option<&Document>,
        call_id: i32,
        options: u32,
        timeout_s: u32,
    ) -> Document {
        let mut command = message(
            "stonith_command",
            &[
                ("t", "stonith-ng"),
                ("st_async_id", &self.token),
                ("st_op", operation),
                ("st_callid", &call_id.to_string()),
                ("st_callopt", &options.to_string()),
                ("st_timeout", &timeout_s.to_string()),
            ],
        );
        if let Some(data) = data {
            let root = command.root();
            let holder = command.append(root, "st_calldata");
            command.import(holder, data, data.root());
        }
        command
    }

    /// Sends a request and waits for the reply.
    fn call(
        &mut self,
        operation: &str,
        data: Option<&Document>,
        options: u32,
        timeout_s: u32,
    ) -> Result<Document, Error> {
        let call_id = self.next_call();
        let options = options | bits::SYNC | bits::ALLOW_SELF;
        let request = self.command(operation, data, call_id, options, timeout_s);
        let reply = self.connection.request(&request, GRACE + Duration::from_secs(timeout_s.into()))?;
        let root = reply.root_element();
        if root.attr("st_callid") != Some(call_id.to_string().as_str()) {
            return Err(Error::Protocol(format!("the reply <{}> belongs to another call", root.name())));
        }
        outcome(root).map_err(Error::Fencing)?;
        Ok(reply)
    }
}

impl FenceOrder<'_> {
    fn message(&self) -> Document {
        message(
            "st_order",
            &[
                ("st_target", self.target),
                ("st_device_action", self.action.as_str()),
                ("st_timeout", &self.timeout_s.to_string()),
                ("st_tolerance", &self.tolerance_s.to_string()),
                ("st_delay", &self.delay_s.to_string()),
            ],
        )
    }
}

/// The meaning of an event for a pending fencing request.
#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    Done(Result<(), FenceError>),
    /// The timeout was extended to this many seconds from now.
    Longer(u32),
    Nothing,
}

/// Recognizes the reply, or the notification of another client's identical request, since requests are merged.
fn verdict(event: Element<'_>, order: &FenceOrder<'_>, call_id: i32) -> Verdict {
    let is_ours = event.attr("st_callid").and_then(|id| id.parse().ok()) == Some(call_id);
    match event.attr("t") {
        Some("stonith-ng") if is_ours => Verdict::Done(outcome(event)),
        Some("st-async-timeout-value" | "st_async_timeout_value") if is_ours => {
            event.attr("st_timeout").and_then(|t| t.parse().ok()).map_or(Verdict::Nothing, Verdict::Longer)
        }
        Some("st_notify") if event.attr("subt") == Some("st_notify_fence") => {
            let same = event.descendants().any(|data| {
                data.attr("st_target").is_some_and(|target| target.eq_ignore_ascii_case(order.target))
                    && data.attr("st_device_action") == Some(order.action.as_str())
            });
            if same { Verdict::Done(outcome(event)) } else { Verdict::Nothing }
        }
        _ => Verdict::Nothing,
    }
}

fn deadline_after(timeout_s: u32) -> Instant {
    Instant::now() + GRACE + Duration::from_secs(timeout_s.into())
}

fn unanswered() -> Error {
    let reason = Some("Fencer accepted request but did not reply in time".to_string());
    Error::Fencing(FenceError { failure: FenceFailure::TimedOut, reason, agent_exit: None })
}

fn history_target(of: HistoryOf<'_>) -> Option<Document> {
    of.target.map(|target| message("st_order", &[("st_target", target)]))
}

fn message(name: &str, attributes: &[(&str, &str)]) -> Document {
    let mut message = Document::new(name);
    let root = message.root();
    for (name, value) in attributes {
        message.set_attr(root, name, value);
    }
    message
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORDER: FenceOrder<'_> =
        FenceOrder { target: "n2", action: FenceAction::Off, timeout_s: 5, tolerance_s: 0, delay_s: 0 };

    fn of(event: &str) -> Verdict {
        verdict(Document::parse(event).unwrap().root_element(), &ORDER, 3)
    }

    #[test]
    fn replies_and_notices_end_the_wait() {
        assert_eq!(of("<r t='stonith-ng' st_callid='3' op-status='0' rc-code='0'/>"), Verdict::Done(Ok(())));
        assert_eq!(of("<r t='stonith-ng' st_callid='2' op-status='0' rc-code='0'/>"), Verdict::Nothing);
        let notice = |target: &str, action: &str| {
            of(&format!(
                "<notify t='st_notify' subt='st_notify_fence' op-status='0' rc-code='0'><st_calldata>\
                 <st_notify_fence st_target='{target}' st_device_action='{action}'/></st_calldata></notify>"
            ))
        };
        assert_eq!(notice("N2", "off"), Verdict::Done(Ok(())));
        assert_eq!(notice("n2", "reboot"), Verdict::Nothing);
        assert_eq!(notice("n1", "off"), Verdict::Nothing);
    }

    #[test]
    fn the_fencer_may_ask_for_more_time() {
        assert_eq!(of("<r t='st-async-timeout-value' st_callid='3' st_timeout='48'/>"), Verdict::Longer(48));
        assert_eq!(of("<r t='st-async-timeout-value' st_callid='4' st_timeout='48'/>"), Verdict::Nothing);
    }

    #[test]
    fn targets_of_levels() {
        assert_eq!(LevelTarget::parse("n1"), LevelTarget::Node("n1".into()));
        assert_eq!(LevelTarget::parse("@n.*"), LevelTarget::Pattern("n.*".into()));
        assert_eq!(LevelTarget::parse("rack=1"), LevelTarget::Attribute("rack".into(), "1".into()));
    }
}
