//! The configuration language of the `crm` shell, without any I/O.
//!
//! A configuration is a list of [`Object`]s: nodes, resources, constraints and so on. [`script`] splits a text into
//! statements, `parse` turns a statement into the XML of one object, and [`change`] stores those in a CIB. [`render`] does the
//! reverse. It parses its own output, and prints an object as `xml` unless the result is the same object, so no text loses
//! information.

pub mod change;
pub mod compare;
pub mod declared;
mod error;
pub mod graph;
mod object;
mod parse;
pub mod render;
pub mod script;
pub mod secrets;
pub mod select;
mod shortcut;

use std::collections::HashMap;

pub use error::{Error, Problem, SyntaxError};
pub use object::{Key, Kind, Object, objects};
pub use parse::{DATE_SPEC_FIELDS, OPERATION_ATTRIBUTES, bundle_options};

/// What the language needs to know about the system on which it is used.
#[derive(Debug, Clone, Default)]
pub struct Environment {
    /// The provider of each OCF agent type.
    providers: HashMap<String, String>,
    /// Whether a cluster uses the configuration. The properties that it maintains then survive `erase` and `load replace`.
    pub has_cluster: bool,
}

/// The provider of an OCF agent whose name has none, unless only other providers have the agent.
const DEFAULT_PROVIDER: &str = "heartbeat";

impl Environment {
    /// An environment with these installed OCF agents, each given as provider and type.
    pub fn with_agents(agents: impl IntoIterator<Item = (String, String)>) -> Environment {
        let mut agents = Vec::from_iter(agents);
        agents.sort_by_key(|(provider, _)| (provider != DEFAULT_PROVIDER, provider != "pacemaker"));
        let providers = agents.into_iter().rev().map(|(provider, kind)| (kind, provider)).collect();
        Environment { providers, has_cluster: false }
    }

    /// The class, provider and type that `[<class>:[<provider>:]]<type>` stands for.
    pub fn agent(&self, name: &str) -> Option<cib_model::resource::AgentName> {
        let provider = |kind: &str| self.providers.get(kind).map_or(DEFAULT_PROVIDER, String::as_str);
        let (class, provider, kind) = match *name.split(':').collect::<Vec<_>>() {
            [kind] if kind.starts_with("fence_") => ("stonith", None, kind),
            [kind] | ["ocf", kind] => ("ocf", Some(provider(kind)), kind),
            ["ocf", provider, kind] => ("ocf", Some(provider), kind),
            [class, kind] => (class, None, kind),
            // The name of a systemd instance may contain colons.
            [class @ ("systemd" | "service"), unit, ..] if unit.contains('@') => {
                (class, None, name.split_once(':')?.1)
            }
            _ => return None,
        };
        let is_complete = !class.is_empty() && !kind.is_empty() && provider != Some("");
        is_complete.then(|| cib_model::resource::AgentName {
            class: class.into(),
            provider: provider.map(str::to_string),
            kind: kind.into(),
        })
    }
}
