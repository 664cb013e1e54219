//! The `cluster`, `ra` and `corosync` levels.

use admin::AgentDirs;
use admin::agent::{Library, STANDARDS};

use crate::Error;
use crate::shell::{Shell, say};

impl Shell {
    pub(crate) fn cluster(&self, verb: &str, words: &[String]) -> Option<Result<(), Error>> {
        let all: Vec<&str> = words.iter().map(String::as_str).collect();
        match verb {
            "status" => Some(self.run("pcs", &["cluster", "status"])),
            "start" | "stop" | "enable" | "disable" => {
                Some(self.run("pcs", &[["cluster", verb].as_slice(), all.as_slice()].concat()))
            }
            "wait_for_startup" => Some(self.wait_for_startup(words)),
            "restart" => Some(
                self.run("pcs", &["cluster", "stop"]).and_then(|()| self.run("pcs", &["cluster", "start"])),
            ),
            _ => None,
        }
    }

    pub(crate) fn ra(&self, verb: &str, words: &[String]) -> Option<Result<(), Error>> {
        let first = words.first().map_or("", String::as_str);
        let agents = words.join(":");
        match verb {
            "classes" => {
                print_agent_classes();
                Some(Ok(()))
            }
            "providers" => Some(self.run("crm_resource", &["--list-ocf-alternatives", first])),
            "list" => Some(self.run("crm_resource", &["--list-agents", &agents])),
            "info" | "meta" => Some(self.run("pcs", &["resource", "describe", first])),
            _ => None,
        }
    }

    pub(crate) fn corosync(&self, verb: &str) -> Option<Result<(), Error>> {
        match verb {
            "status" => Some(self.run("corosync-quorumtool", &["-s"])),
            "show" => Some(self.run("pcs", &["cluster", "corosync"])),
            "reload" => Some(self.run("corosync-cfgtool", &["-R"])),
            _ => None,
        }
    }
}

/// Prints the standards of agents, with the providers of OCF agents.
fn print_agent_classes() {
    let mut classes = STANDARDS.to_vec();
    classes.sort_unstable();
    for class in classes {
        match class {
            "ocf" => say(&format!("ocf / {}", Library::new(&AgentDirs::default()).providers().join(" "))),
            _ => say(class),
        }
    }
}
