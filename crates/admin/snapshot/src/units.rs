//! The system services that are resources, and that this host also starts at boot.

use cib_model::resource::{AgentName, Kind, Resource};
use status::Remedy;
use wording::Summary;
use xml::Document;

use crate::{Code, Finding};

/// Each query starts a process, and the status must stay quick.
const SINGLE_QUERIES_MAX: usize = 16;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EnabledUnit {
    pub resource: String,
    pub unit: String,
    pub node: String,
}

/// The id of each single resource that is a system service, and the name of its unit.
pub fn all(cib: &Document) -> Vec<(String, String)> {
    // The name becomes an argument of systemctl, and part of a command that the user will paste into a shell.
    let is_plain = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_alphanumeric())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.@".contains(c))
    };

    let mut found = Vec::new();
    for resource in Resource::all(cib).filter(|it| it.is(Kind::Primitive)) {
        let agent = resource.template().map_or_else(|| resource.agent(), AgentName::of);
        let is_service = matches!(agent.class.as_str(), "systemd" | "service" | "lsb");
        let is_single = !resource.outermost().kind().is_multi_instance();
        if is_service && is_single && is_plain(&agent.kind) {
            found.push((resource.id().to_string(), agent.kind));
        }
    }
    found
}

/// Those that are enabled on this host, which is called `node`.
pub fn enabled(cib: &Document, node: &str) -> Vec<EnabledUnit> {
    let all = all(cib);
    let names = Vec::from_iter(all.iter().map(|(_, unit)| unit.as_str()));
    let states = are_enabled(&names);

    let enabled = all.into_iter().zip(states).filter(|(_, is_enabled)| *is_enabled);
    enabled.map(|((resource, unit), _)| EnabledUnit { resource, unit, node: node.into() }).collect()
}

fn are_enabled(units: &[&str]) -> Vec<bool> {
    let ask = |units: &[&str]| {
        let answer = sys::service::query(&[&["is-enabled"], units].concat()).map(|it| it.stdout_text());
        Vec::from_iter(answer.unwrap_or_default().lines().map(|line| line.trim() == "enabled"))
    };

    let states = if units.is_empty() { Vec::new() } else { ask(units) };
    if states.len() == units.len() || units.len() == 1 {
        return states;
    }
    // Some versions of systemctl stop at a unit that is not installed.
    units.iter().take(SINGLE_QUERIES_MAX).map(|unit| ask(&[unit]) == [true]).collect()
}

impl EnabledUnit {
    pub fn finding(&self) -> Finding {
        let EnabledUnit { resource, unit, node } = self;
        let summary =
            Summary::EnabledUnit { resource: resource.into(), node: node.into(), unit: unit.into() };
        Finding::notice(Code::EnabledUnit, resource, summary, Remedy::DisableUnit(unit.clone()))
    }
}
