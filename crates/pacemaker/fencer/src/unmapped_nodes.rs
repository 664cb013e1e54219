//! Detects nodes that are missing from a device's port list. The device's start result reports them, so status tools show
//! the problem long before such a node fails.
//!
//! If the targets are configured explicitly, an agent may accept port names that it does not list. So when it lists none of
//! the configured ports, it is also asked for the status of one, and only a negative answer is trusted.

use base::OpStatus;

use crate::core::{Fencer, Level, Now, Output};
use crate::device::{Device, HostCheck};
use crate::execute::{Command, Purpose};
use crate::lint::is_single_host_agent;
use crate::outcome::Outcome;
use crate::parameters::hosts;

/// Client name prefix of the executor, which starts devices; its PID follows.
pub(crate) const STARTER: &str = "pacemaker-execd";
/// Maximum time that a start waits for each port query, in s. It is limited to a third of the start's remaining time, since
/// there may be two queries.
const PORT_CHECK_TIMEOUT_S: i64 = 5;
/// Maximum number of ports shown in a message.
const MAX_SHOWN: usize = 5;
/// The message is an exit reason in the CIB, where tools of other versions read it, so its wording must not change.
const START: &str = "no plug for ";
const MIDDLE: &str = " among ";
/// The output of agents that have no ports to list.
const NOTHING: &str = "N/A";
/// Separators between list entries, between a switch and its port, and between a host and its domain.
const MARKS: [char; 8] = [',', ';', ':', '|', ' ', '\t', '/', '.'];

/// The ports of an agent's list, shortened.
pub(crate) fn plugs_text(plugs: &[String]) -> Option<String> {
    let all: Vec<&str> = plugs.iter().map(String::as_str).filter(|plug| *plug != NOTHING).collect();
    let rest = if all.len() > MAX_SHOWN { ", …" } else { "" };
    (!all.is_empty()).then(|| all.get(..MAX_SHOWN).unwrap_or(&all).join(", ") + rest)
}

/// The ports in an agent's list, for display: numbers, and aliases as written.
fn names(list: &str) -> Vec<String> {
    let of = |line: &str| match line.contains(',') {
        true => line
            .split(',')
            .filter(|name| !hosts(name).is_empty())
            .map(|name| name.trim().to_string())
            .collect(),
        false => hosts(line),
    };
    list.replace("\\n", "\n").lines().flat_map(of).collect()
}

/// A node for which a device has no port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unlisted {
    pub node: String,
    /// The configured port; if `None`, the port is the node's name.
    pub plug: Option<String>,
}

/// `no plug for n1, n2 (7) among 1, 2, 3`.
pub(crate) fn text(nodes: &[Unlisted], plugs: &[String]) -> String {
    let plugs = plugs_text(plugs).map_or(String::new(), |plugs| format!("{MIDDLE}{plugs}"));
    let of = |Unlisted { node, plug }: &Unlisted| match plug {
        Some(plug) => format!("{node} ({plug})"),
        None => node.clone(),
    };
    format!("{START}{}{plugs}", nodes.iter().map(of).collect::<Vec<_>>().join(", "))
}

/// Parses such a message into its nodes and ports, if any; `None` for any other text.
pub fn unlisted(text: &str) -> Option<(Vec<Unlisted>, Option<&str>)> {
    let rest = text.strip_prefix(START)?;
    let (nodes, plugs) = rest.split_once(MIDDLE).map_or((rest, None), |(nodes, plugs)| (nodes, Some(plugs)));
    let node = |text: &str| match text.strip_suffix(')').and_then(|text| text.split_once(" (")) {
        Some((node, plug)) => Unlisted { node: node.into(), plug: Some(plug.into()) },
        None => Unlisted { node: text.into(), plug: None },
    };
    Some((nodes.split(", ").map(node).collect(), plugs))
}

/// Whether an agent's list includes a port, by number or alias, ignoring case.
fn is_listed(list: &str, plug: &str) -> bool {
    let list = list.to_lowercase();
    let is_there = |plug: &str| {
        let plug = plug.trim().to_lowercase();
        let is_whole = |(at, found): (usize, &str)| {
            let before = list.get(..at).and_then(|text| text.chars().next_back());
            let after = list.get(at + found.len()..).and_then(|text| text.chars().next());
            [before, after].into_iter().flatten().all(|mark| mark.is_control() || MARKS.contains(&mark))
        };
        !plug.is_empty() && list.match_indices(plug.as_str()).any(is_whole)
    };
    let is_known = |plug: &str| {
        // The port may be qualified with a switch, which the agent's list omits, or be a host name with a domain.
        let own = plug.rsplit_once(':').map(|(_, own)| own);
        let host =
            plug.split_once('.').map(|(host, _)| host).filter(|host| host.contains(char::is_alphabetic));
        is_there(plug) || own.is_some_and(is_there) || host.is_some_and(is_there)
    };
    // Two power supplies of one node.
    is_known(plug) || plug.split(',').all(is_known)
}

impl Device {
    /// Whether its port list can be checked against its targets.
    fn has_plugs_to_compare(&self) -> bool {
        match self.host_check() {
            HostCheck::Dynamic => true,
            HostCheck::Static => {
                let can_tell = self.abilities.list && self.abilities.status;
                can_tell && self.host_argument().is_some() && !is_single_host_agent(&self.given.agent)
            }
            HostCheck::Status | HostCheck::Any | HostCheck::Unknown(_) => false,
        }
    }

    fn unlisted(&self, node: &str) -> Unlisted {
        let plug = self.plug_in_use(node).filter(|plug| !plug.eq_ignore_ascii_case(node));
        Unlisted { node: node.to_string(), plug: plug.map(str::to_string) }
    }
}

impl Fencer {
    /// Lists the ports of a newly started device before its start completes. Returns whether it does so.
    pub(crate) fn start_port_check(&mut self, now: Now, command: &Command, outcome: &Outcome) -> bool {
        let is_start = command.purpose == Purpose::Answer
            && command.action == "monitor"
            && command.client_name.starts_with(STARTER)
            && outcome.is_success();
        let Some(id) = command.device.clone().filter(|_| is_start) else { return false };
        let Some(device) = self.devices.get_mut(&id).filter(|device| !device.ports_checked) else {
            return false;
        };
        device.ports_checked = true;
        // Queued actions take priority over the port check.
        if !device.queue.is_empty() || !device.has_plugs_to_compare() {
            return false;
        }
        let waited_s = i64::try_from(now.ms.saturating_sub(command.created_ms) / 1000).unwrap_or(i64::MAX);
        let time_s = PORT_CHECK_TIMEOUT_S.min(command.default_timeout_s.saturating_sub(waited_s) / 3);
        let look = Command { default_timeout_s: time_s, ..command.clone() };
        time_s > 0 && self.look(now, &look, "list", None)
    }

    fn look(&mut self, now: Now, command: &Command, action: &str, target: Option<String>) -> bool {
        let Some(id) = command.device.clone() else { return false };
        let look = Command {
            purpose: Purpose::Plugs,
            action: action.into(),
            target,
            attempt: None,
            ..command.clone()
        };
        let key = self.add_command(look);
        self.schedule(now, key, &id);
        true
    }

    /// The successful start result, which names the nodes without a port. `None` if the agent is queried once more.
    pub(crate) fn finish_port_check(
        &mut self,
        now: Now,
        command: &Command,
        said: &Outcome,
    ) -> Option<Outcome> {
        let mut outcome = Outcome::success();
        let Some(device) = command.device.as_ref().and_then(|id| self.devices.get_mut(id)) else {
            return Some(outcome);
        };
        if command.target.is_some() {
            let is_unknown = said.status == OpStatus::Done && !matches!(said.exit, 0 | 2);
            outcome.reason = device.doubt.take().filter(|_| is_unknown);
        } else if said.is_success() {
            let list = said.output.as_deref().unwrap_or_default();
            let plugs = hosts(list);
            let is_dynamic = device.host_check() == HostCheck::Dynamic;
            if is_dynamic {
                device.targets.clone_from(&plugs);
                device.listed_at_ms = Some(now.ms);
            }
            let is_meant = |node: &&str| is_dynamic || !plugs.is_empty() && device.names(node);
            let has_plug = |node: &&str| match is_dynamic {
                true => device.lists(node),
                false => device.plug_in_use(node).is_none_or(|plug| is_listed(list, plug)),
            };
            let nodes = self.names.values().map(String::as_str).filter(is_meant);
            let (listed, lacking): (Vec<&str>, Vec<&str>) = nodes.partition(has_plug);
            let found: Vec<Unlisted> = lacking.iter().map(|node| device.unlisted(node)).collect();
            outcome.reason = (!found.is_empty()).then(|| text(&found, &names(list)));
            if let Some(first) = lacking.first().filter(|_| !is_dynamic && listed.is_empty()) {
                let target = Some((*first).to_string());
                device.doubt = outcome.reason;
                self.look(now, command, "status", target);
                return None;
            }
        }
        if let (Some(reason), Some(id)) = (&outcome.reason, &command.device) {
            let text =
                format!("{id} has {reason}: pcs stonith update {id} pcmk_host_map=\"NODE:PORT;NODE:PORT\"");
            self.log(Level::Warning, text);
        }
        Some(outcome)
    }

    /// The device is needed now, so its start completes without the port check.
    pub(crate) fn cancel_port_check(&mut self, now: Now, id: &str) {
        let looks =
            |command: &Command| command.purpose == Purpose::Plugs && command.device.as_deref() == Some(id);
        let Some(key) = self.commands.iter().find(|(_, command)| looks(command)).map(|(key, _)| *key) else {
            return;
        };
        let run = self.commands.get(&key).and_then(|command| command.attempt.as_ref()?.run);
        self.outputs.extend(run.map(Output::Kill));
        self.finish(now, key, Outcome::error(OpStatus::Cancelled, "the device is needed"), 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str, plug: Option<&str>) -> Unlisted {
        Unlisted { node: name.into(), plug: plug.map(str::to_string) }
    }

    #[test]
    fn people_read_names_as_they_are_written() {
        assert_eq!(names("1,Web Server,ON\n2,db7\n"), ["1", "Web Server", "2", "db7"]);
        assert_eq!(names("n1 n2\n"), ["n1", "n2"]);
        assert_eq!(names("NOTICE: List option is not working on this device yet\n"), Vec::<String>::new());
    }

    #[test]
    fn the_text_round_trips() {
        let plugs = |count: u32| (1..=count).map(|n| n.to_string()).collect::<Vec<_>>();
        let both = [node("n1", None), node("n2", Some("Rack 7"))];
        assert_eq!(unlisted(&text(&both, &plugs(2))), Some((both.to_vec(), Some("1, 2"))));
        let one = [node("n1", None)];
        assert_eq!(unlisted(&text(&one, &plugs(9))), Some((one.to_vec(), Some("1, 2, 3, 4, 5, …"))));
        assert_eq!(unlisted(&text(&one, &["N/A".into()])), Some((one.to_vec(), None)));
        assert_eq!(unlisted("the plug is jammed"), None);
    }

    /// `fencing.py` of the fence-agents prints a port and its alias for each line; others print names alone, or all of them
    /// in one line.
    #[test]
    fn a_port_has_several_names() {
        let list = "1,Web Server\n2,db7\n13,Outlet 4\n";
        for plug in ["1", "web server", "DB7", "13", "3:2", "1,2", "Outlet 4"] {
            assert!(is_listed(list, plug), "{plug}");
        }
        for plug in ["3", "db", "12", "1,3", "3:7", ""] {
            assert!(!is_listed(list, plug), "{plug}");
        }
        assert!(is_listed("node1 node2", "Node2") && !is_listed("10.0.0.1", "10.0.0.2"));
        assert!(is_listed("node1.example.com", "node1") && is_listed("node1", "node1.example.com"));
    }
}
