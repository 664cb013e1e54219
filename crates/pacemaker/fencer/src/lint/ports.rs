//! Detects nodes that are missing from a device's port list. `relevo doctor` reports them before such a node fails.
//!
//! If the targets are configured explicitly, an agent may accept port names that it does not list. So when it lists none of
//! the configured ports, it is also asked for the status of one, and only a negative answer is trusted.

use super::wrong_host::is_single_host_agent;
use crate::capabilities::{Capabilities, is_watchdog};
use crate::device::{Device, HostCheck, Registration};
use crate::parameters::hosts;

/// The exit status of the action `status` for a port that is switched off.
const PORT_IS_OFF: i32 = 2;
/// Maximum number of ports shown in a message.
const MAX_SHOWN: usize = 5;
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

/// The nodes for which a device has no port.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MissingPorts {
    pub nodes: Vec<Unlisted>,
    /// The first of the ports that it has, for display.
    pub listed: Option<String>,
}

/// An agent's answer to an action.
#[derive(Debug, Clone)]
pub enum Reply {
    Output(String),
    /// It exited with this status.
    Failed(i32),
    /// It could not be run, or timed out.
    None,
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

/// Compares a device's ports with the nodes. `ask` runs an action of the device, optionally for a node. Returns `None` if
/// no port is known to be missing.
pub fn missing_ports(
    given: Registration,
    nodes: &[String],
    mut ask: impl FnMut(&str, Option<&str>) -> Reply,
) -> Option<MissingPorts> {
    if is_watchdog(&given.agent) {
        return None;
    }
    let (mut device, _) = Device::new(given);
    let Reply::Output(metadata) = ask("metadata", None) else { return None };
    device.learn(&Capabilities::read(&metadata)?);
    if !device.has_plugs_to_compare() {
        return None;
    }

    let Reply::Output(list) = ask("list", None) else { return None };
    let mut lacking: Vec<&String> = nodes.iter().collect();
    if device.host_check() == HostCheck::Dynamic {
        device.targets = hosts(&list);
        lacking.retain(|node| !device.lists(node));
    } else if hosts(&list).is_empty() {
        return None;
    } else {
        lacking.retain(|node| device.names(node));
        let configured = lacking.len();
        lacking.retain(|node| device.plug_in_use(node).is_some_and(|plug| !is_listed(&list, plug)));

        let is_unknown = |reply| matches!(reply, Reply::Failed(status) if status != PORT_IS_OFF);
        if lacking.len() == configured && !is_unknown(ask("status", Some(lacking.first()?))) {
            return None;
        }
    }

    let nodes: Vec<Unlisted> = lacking.iter().map(|node| device.unlisted(node)).collect();
    (!nodes.is_empty()).then(|| MissingPorts { nodes, listed: plugs_text(&names(&list)) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_read_names_as_they_are_written() {
        assert_eq!(names("1,Web Server,ON\n2,db7\n"), ["1", "Web Server", "2", "db7"]);
        assert_eq!(names("n1 n2\n"), ["n1", "n2"]);
        assert_eq!(names("NOTICE: List option is not working on this device yet\n"), Vec::<String>::new());
    }

    /// A port that the agent knows by an alias, or cannot list, is not an error.
    #[test]
    fn nodes_without_a_port_are_found() {
        const METADATA: &str = "<resource-agent><parameters><parameter name='plug'/></parameters><actions>\
            <action name='list'/><action name='status'/></actions></resource-agent>";
        const TABLE: &str = "1,Web Server\n2,db\n";

        for (name, value, list, status, expected) in [
            ("ip", "x", "n1\nweb7\n", 1, "n2"),
            ("pcmk_host_map", "n1:1;n2:9", TABLE, PORT_IS_OFF, "n2"),
            ("pcmk_host_list", "n1 n2", TABLE, 1, "n1 n2"),
            ("pcmk_host_map", "n1:web\\ server;n2:DB", TABLE, 1, ""),
            ("pcmk_host_map", "n1:7;n2:8", TABLE, PORT_IS_OFF, ""),
            ("pcmk_host_map", "n1:7;n2:8", TABLE, 1, "n1 n2"),
            ("pcmk_host_map", "n1:7;n2:8", "", 1, ""),
            ("pcmk_host_check", "none", TABLE, 1, ""),
        ] {
            let parameters = [(name.to_string(), value.to_string())].into();
            let given = Registration {
                id: "f".into(),
                agent: "fence_x".into(),
                namespace: None,
                unfences: false,
                parameters,
            };
            let missing = missing_ports(given, &["n1".into(), "n2".into()], |action, _| match action {
                "metadata" => Reply::Output(METADATA.into()),
                "list" => Reply::Output(list.into()),
                _ => Reply::Failed(status),
            });

            let nodes: Vec<String> =
                missing.unwrap_or_default().nodes.into_iter().map(|one| one.node).collect();
            assert_eq!(nodes.join(" "), expected, "{name}={value} {list:?}");
        }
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
