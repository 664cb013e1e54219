//! Finds the local devices that can fence a target. Some agents must be queried.

use std::collections::VecDeque;

use base::{FenceAction, OpStatus};
use xml::{Document, Element};

use crate::core::{Fencer, Level, Now};
use crate::device::{Device, HOST_CHECKS, HostCheck};
use crate::execute::{Command, Purpose};
use crate::message::{self, call_options, number, options, owned, set, with_attr};
use crate::outcome::Outcome;
use crate::parameters::{delay_base_s, delay_max_s, hosts, is_reboot, is_unfencing};
use crate::request::Sender;

/// Default timeout of an agent's `list` or `status`, in s.
const DEFAULT_TIMEOUT_S: i64 = 60;

/// The consumer of a search result.
#[derive(Debug, Clone)]
pub enum Asker {
    /// Send the devices to the requester.
    Query { sender: Sender, request: Vec<(&'static str, String)>, options: u32 },
    /// Use the devices for this action.
    Command(u64),
}

/// A search in progress.
#[derive(Debug, Clone)]
pub struct Search {
    target: Option<String>,
    action: Option<String>,
    allows_self: bool,
    timeout_s: i64,
    asker: Asker,
    /// Devices whose agents have not answered yet.
    waiting: usize,
    capable: Vec<String>,
}

/// What is known about a device without running its agent.
enum Verdict {
    Known(bool, String),
    /// The agent must be queried with this action.
    Ask(&'static str),
}

impl Search {
    /// Whether a device is eligible on the node `here` (FC3.2).
    fn verdict(&self, now: Now, device: &Device, here: &str) -> Verdict {
        let Some((target, action)) = self.target.as_deref().zip(self.action.as_deref()) else {
            return Verdict::Known(true, "the query is for all devices".into());
        };
        let may_run =
            |action, allows_self| device.may_act(action, target.eq_ignore_ascii_case(here), allows_self);
        let may_take_part = is_reboot(action)
            && (may_run(FenceAction::Off.as_str(), self.allows_self)
                || may_run(FenceAction::On.as_str(), false));

        if !may_take_part && !may_run(action, self.allows_self) {
            return Verdict::Known(false, "another node has to run this action".into());
        }
        if is_unfencing(action) && device.is_known && !device.abilities.on {
            return Verdict::Known(false, "its agent lacks the action 'on'".into());
        }
        coverage(now, device, target)
    }
}

/// Whether a device covers a target (FC3.3).
fn coverage(now: Now, device: &Device, target: &str) -> Verdict {
    let known = |covers, reason: &str| Verdict::Known(covers, reason.into());
    match device.host_check() {
        HostCheck::Static => known(device.names(target), "static-list"),
        HostCheck::Dynamic if device.has_fresh_list(now.ms) => known(device.lists(target), "dynamic-list"),
        HostCheck::Dynamic => Verdict::Ask("list"),
        HostCheck::Status => Verdict::Ask("status"),
        HostCheck::Any if device.is_known || device.parameter("pcmk_host_check").is_some() => {
            known(true, "none")
        }
        HostCheck::Any => known(false, "its agent's metadata is unavailable and pcmk_host_list is not set"),
        HostCheck::Unknown(value) => {
            let id = device.id();
            let valid = HOST_CHECKS.join(", ");
            known(
                false,
                &format!(
                    "pcmk_host_check={value} is not one of {valid}: pcs stonith update {id} pcmk_host_check=…"
                ),
            )
        }
    }
}

impl Fencer {
    /// Handles a query for all devices, or for those that can fence a target.
    pub(crate) fn handle_query(&mut self, now: Now, sender: Sender, query: Element<'_>) {
        let part = with_attr(query, "st_device_action");
        let options = call_options(query);
        let text = |name: &str| part.and_then(|part| owned(part, name));
        self.search(
            now,
            Search {
                target: text("st_target").map(|target| self.node_name(&target, options)),
                action: text("st_device_action"),
                allows_self: options & options::ALLOW_SELF != 0,
                timeout_s: number(query, "st_timeout").unwrap_or(0),
                asker: Asker::Query { sender, request: message::copied(query), options },
                waiting: 0,
                capable: Vec::new(),
            },
        );
    }

    /// Looks for the devices of an action against a target, and uses them.
    pub(crate) fn find_devices(&mut self, now: Now, key: u64) {
        let Some(command) = self.commands.get(&key) else { return };
        let search = Search {
            target: command.target.clone(),
            action: Some(command.action.clone()),
            // The coordinator chose this node deliberately.
            allows_self: true,
            timeout_s: command.default_timeout_s,
            asker: Asker::Command(key),
            waiting: 0,
            capable: Vec::new(),
        };
        self.search(now, search);
    }

    fn search(&mut self, now: Now, mut search: Search) {
        let is_visible = |id: &&String| match &search.asker {
            Asker::Query { sender, .. } => sender.may_see(id),
            Asker::Command(_) => true,
        };
        let ids: Vec<String> = self.devices.keys().filter(is_visible).cloned().collect();
        let mut questions = Vec::new();
        for id in ids {
            let Some(device) = self.devices.get(&id) else { continue };
            match search.verdict(now, device, &self.config.name) {
                Verdict::Known(can, reason) => {
                    let text = format!(
                        "{id} is{} eligible to fence ({}) {}: {reason}",
                        if can { "" } else { " not" },
                        search.action.as_deref().unwrap_or("unspecified action"),
                        search.target.as_deref().unwrap_or("unspecified target")
                    );
                    self.log(Level::Info, text);
                    if can {
                        search.capable.push(id);
                    }
                }
                Verdict::Ask(action) => questions.push((id, action)),
            }
        }
        search.waiting = questions.len();
        if questions.is_empty() {
            return self.found(now, search);
        }
        let key = self.next_key();
        let target = search.target.clone();
        let timeout_s = search.timeout_s;
        self.searches.insert(key, search);
        for (id, action) in questions {
            let target = target.clone().filter(|_| action == "status");
            let timeout_s = if timeout_s > 0 { timeout_s } else { DEFAULT_TIMEOUT_S };
            let command = self.question(now, key, action, target, timeout_s);
            let command = self.add_command(command);
            self.schedule(now, command, &id);
        }
    }

    fn question(
        &self,
        now: Now,
        search: u64,
        action: &str,
        target: Option<String>,
        timeout_s: i64,
    ) -> Command {
        let own = "pacemaker-fenced".to_string();
        Command {
            purpose: Purpose::Search(search),
            op: String::new(),
            call_id: -1,
            options: 0,
            origin: None,
            client: own.clone(),
            client_name: own,
            remote_op: None,
            target,
            action: action.to_string(),
            default_timeout_s: timeout_s,
            timeout_s,
            delay_s: 0,
            waits_ms: 0,
            created_ms: now.ms,
            device: None,
            next_devices: VecDeque::new(),
            attempt: None,
        }
    }

    /// Handles an agent's result for a search.
    pub(crate) fn searched(&mut self, now: Now, key: u64, id: Option<&str>, outcome: &Outcome) {
        let Some(mut search) = self.searches.remove(&key) else { return };
        let target = search.target.clone().unwrap_or_default();
        let device = id.and_then(|id| self.devices.get_mut(id));
        let (can, complaint) = match device {
            None => (false, None),
            Some(device) => {
                let (can, complaint) = match device.host_check() {
                    HostCheck::Status => status_answer(device, &target, outcome),
                    _ => list_answer(now, device, &target, outcome),
                };
                device.complaint = complaint.is_some().then(|| outcome.text());
                (can, complaint)
            }
        };
        if let Some(text) = complaint {
            self.log(Level::Warning, text);
        }
        if can {
            search.capable.extend(id.map(str::to_string));
        }
        search.waiting = search.waiting.saturating_sub(1);
        if search.waiting == 0 {
            self.found(now, search);
        } else {
            self.searches.insert(key, search);
        }
    }

    fn found(&mut self, now: Now, mut search: Search) {
        search.capable.sort();
        match search.asker.clone() {
            Asker::Command(key) => self.use_devices(now, key, search.capable),
            Asker::Query { sender, request, options } => {
                let mut answer = message::reply(&request, &Outcome::success());
                let root = answer.root();
                let wrapper = answer.append(root, "st_calldata");
                let list = answer.append(wrapper, "st_devices");
                if let Some(target) = &search.target {
                    answer.set_attr(list, "st_target", target);
                }
                let mut count = 0;
                for device in search.capable.iter().filter_map(|id| self.devices.get(id)) {
                    count += 1;
                    self.describe(&mut answer, list, device, &search);
                }
                answer.set_attr(list, "st-available-devices", &count.to_string());
                self.reply(&sender, options, answer);
            }
        }
    }

    fn describe(&self, answer: &mut Document, list: xml::NodeId, device: &Device, search: &Search) {
        let place = answer.append(list, "st_device_id");
        let flags = device.flags().to_string();
        let values = [
            ("id", Some(device.id())),
            ("namespace", device.given.namespace.as_deref()),
            ("agent", Some(device.given.agent.as_str())),
            ("st_monitor_verified", Some(if device.is_verified { "1" } else { "0" })),
            ("st_device_support_flags", Some(&flags)),
        ];
        set(answer, place, &values);
        let target = search.target.as_deref();
        let is_own = target.is_some_and(|target| self.is_own(target));
        let action = search.action.as_deref().unwrap_or("");
        describe_terms(answer, place, device, device.real_action(action), target);
        if is_reboot(action) {
            let refuse = |answer: &mut Document, place, action: &str, allows_self| {
                if !device.may_act(action, is_own, allows_self) {
                    answer.set_attr(place, "st_action_disallowed", "true");
                }
            };
            refuse(answer, place, device.real_action(action), search.allows_self);
            for (part, allows_self) in [(FenceAction::Off, search.allows_self), (FenceAction::On, false)] {
                let part = part.as_str();
                let child = answer.append_with(place, "st_device_action", &[("id", part)]);
                describe_terms(answer, child, device, part, target);
                refuse(answer, child, part, allows_self);
            }
        }
        if target.is_none() {
            let attributes = answer.append(place, "attributes");
            for (name, value) in &device.given.parameters {
                answer.set_attr(attributes, name, value);
            }
        }
    }

    /// Starts an action on the devices that can do it.
    fn use_devices(&mut self, now: Now, key: u64, devices: Vec<String>) {
        let Some(command) = self.commands.get_mut(&key) else { return };
        let can = |id: &String| {
            !is_unfencing(&command.action)
                || self.devices.get(id).is_some_and(|device| device.abilities.on || !device.is_known)
        };
        let mut usable: VecDeque<String> = devices.into_iter().filter(can).collect();
        match usable.pop_front() {
            Some(first) => {
                command.next_devices = usable;
                self.schedule(now, key, &first);
            }
            None => {
                let target = command.target.clone().unwrap_or_default();
                let reason = format!("No device configured for target '{target}'");
                self.finish(now, key, Outcome::error(OpStatus::NoFenceDevice, reason), 0);
            }
        }
    }
}

fn describe_terms(
    answer: &mut Document,
    place: xml::NodeId,
    device: &Device,
    action: &str,
    target: Option<&str>,
) {
    let parameters = &device.given.parameters;
    if device.is_required(action) {
        answer.set_attr(place, "st_required", "1");
    }
    for (name, seconds) in [
        ("st_action_timeout", device.timeout_s(action).unwrap_or(0)),
        ("st_delay_max", delay_max_s(parameters, action)),
        ("st_delay_base", delay_base_s(parameters, action, target)),
    ] {
        if seconds > 0 {
            answer.set_attr(place, name, &seconds.to_string());
        }
    }
}

/// Agents exit with 0 or 2 if they know the port, whether it is on or off.
fn status_answer(device: &Device, target: &str, outcome: &Outcome) -> (bool, Option<String>) {
    match (outcome.status, outcome.exit) {
        (OpStatus::Done, 0 | 2) => (true, None),
        (OpStatus::Done, 1) => (false, None),
        _ => {
            let id = device.id();
            (
                false,
                Some(format!(
                    "Assuming {id} cannot fence {target} because status failed: {}",
                    outcome.text()
                )),
            )
        }
    }
}

fn list_answer(now: Now, device: &mut Device, target: &str, outcome: &Outcome) -> (bool, Option<String>) {
    let mut complaint = None;
    if outcome.is_success() {
        device.targets = outcome.output.as_deref().map(hosts).unwrap_or_default();
        device.listed_at_ms = Some(now.ms);
    } else if device.targets.is_empty() {
        let id = device.id();
        let text = format!("Assuming {id} cannot fence {target} because list failed: {}", outcome.text());
        if device.parameter("pcmk_host_check").is_none() && device.abilities.status {
            complaint = Some(format!("{text}; using pcmk_host_check=status from now on"));
            device.cannot_list = true;
        } else {
            complaint = Some(format!(
                "{text}. To set its targets: pcs stonith update {id} pcmk_host_list=\"NODE …\""
            ));
        }
    }
    (device.lists(target), complaint)
}
