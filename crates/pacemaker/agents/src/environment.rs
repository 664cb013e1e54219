//! The OCF calling convention: the action is the first argument, and parameters are in the environment.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt::Write as _;

use base::{OcfExit, Task};
use serde::{Deserialize, Serialize};

use crate::{Agent, Outcome};

const PREFIX: &str = "OCF_RESKEY_";
pub(crate) const PROVIDER: &str = "OCF_RESOURCE_PROVIDER";
const REASON: &str = "ocf-exit-reason:";
/// The monitor's check level, which is the only parameter without the prefix.
pub(crate) const CHECK_LEVEL: &str = "OCF_CHECK_LEVEL";

/// Parameters of a resource by name, `CRM_meta_*` included, the name of the instance, and that of the agent's provider.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parameters {
    values: BTreeMap<String, String>,
    pub instance: String,
    pub provider: String,
}

/// The id without the number of a clone instance.
pub(crate) fn resource_id(instance: &str) -> &str {
    instance.split(':').next().unwrap_or_default()
}

impl Parameters {
    pub fn new(instance: &str, values: impl IntoIterator<Item = (String, String)>) -> Parameters {
        Parameters {
            values: values.into_iter().collect(),
            instance: instance.to_string(),
            ..Parameters::default()
        }
    }

    pub fn of_provider(mut self, provider: &str) -> Parameters {
        self.provider = provider.to_string();
        self
    }

    pub(crate) fn with(&self, name: &str, value: &str) -> Parameters {
        let mut changed = self.clone();
        changed.values.insert(name.into(), value.into());
        changed
    }

    pub(crate) fn id(&self) -> &str {
        resource_id(&self.instance)
    }

    pub(crate) fn node(&self) -> &str {
        self.text("CRM_meta_on_node").unwrap_or("localhost")
    }

    /// Whether a monitor with these parameters is a probe.
    pub(crate) fn is_probe(&self) -> bool {
        self.number("CRM_meta_interval", 0) == Some(0)
    }

    fn from_environment() -> Parameters {
        let values = std::env::vars_os().filter_map(|(name, value)| {
            let name = name.into_string().ok()?;
            let own = if name == CHECK_LEVEL { &name } else { name.strip_prefix(PREFIX)? };
            Some((own.to_string(), value.into_string().ok()?))
        });
        let instance = std::env::var("OCF_RESOURCE_INSTANCE").unwrap_or_else(|_| "default".into());
        let provider = std::env::var(PROVIDER).unwrap_or_default();
        Parameters::new(&instance, values).of_provider(&provider)
    }

    /// A parameter that is given and not empty.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    pub fn is_true(&self, name: &str, default: bool) -> bool {
        // The values that the packaged agents treat as true.
        match self.text(name) {
            Some("yes" | "true" | "1" | "YES" | "TRUE" | "True" | "ja" | "on" | "ON") => true,
            Some(_) => false,
            None => default,
        }
    }

    /// A numeric parameter, or the default if it is unset. Returns `None` if it is not a number.
    pub fn number(&self, name: &str, default: u64) -> Option<u64> {
        self.text(name).map_or(Some(default), |text| text.parse().ok())
    }
}

/// Runs an agent as a program and returns its exit status.
pub fn run_as_program(agent: &Agent, arguments: &[OsString]) -> i32 {
    let action = arguments.first().and_then(|word| word.to_str()).unwrap_or("");
    if matches!(action, "meta-data" | "metadata") {
        sys::outln!("{}", (agent.metadata)());
        return 0;
    }
    if matches!(action, "" | "usage" | "help" | "--help") {
        sys::outln!("usage: {} start|stop|monitor|status|validate-all|meta-data", agent.name);
        return if action.is_empty() { OcfExit::UNIMPLEMENTED.0 } else { 0 };
    }
    let (action, parameters) = (&Task::from(action), Parameters::from_environment());
    let Outcome { exit, reason } = match ((agent.foreign)(&parameters), action) {
        (None, _) => (agent.run)(action, &parameters),
        // A resource that could not have been started is not running.
        (Some(_), Task::Stop) => Outcome::of(OcfExit::OK),
        (Some(_), Task::Monitor | Task::Status) => Outcome::of(OcfExit::NOT_RUNNING),
        (Some(reason), _) => Outcome::because(OcfExit::NOT_CONFIGURED, reason),
    };
    if !reason.is_empty() {
        sys::errln!("{REASON}{reason}");
    }
    exit.0
}

/// A parameter as the metadata describes it.
pub(crate) struct Described {
    pub name: &'static str,
    pub kind: &'static str,
    pub required: bool,
    /// Additional XML attributes: `unique="1"`, `reloadable="1"`.
    pub marks: &'static str,
    pub default: &'static str,
    pub short: &'static str,
    pub long: &'static str,
}

impl Described {
    /// From a name, a type, a default and a description.
    pub fn optional(
        (name, kind, default, short): (&'static str, &'static str, &'static str, &'static str),
    ) -> Described {
        Described { name, kind, required: false, marks: "", default, short, long: short }
    }
}

/// An agent's metadata, with the OCF version that it implements. Each action is (name, timeout, interval, role).
pub(crate) fn metadata(
    (name, version): (&str, &str),
    short: &str,
    long: &str,
    parameters: &[Described],
    actions: &[(&str, &str, &str, &str)],
) -> String {
    let mut text = format!(
        "<?xml version=\"1.0\"?>\n<!DOCTYPE resource-agent SYSTEM \"ra-api-1.dtd\">\n\
         <resource-agent name=\"{name}\" version=\"1.0\">\n<version>{version}</version>\n\n\
         <longdesc lang=\"en\">\n{long}\n</longdesc>\n<shortdesc lang=\"en\">{short}</shortdesc>\n\n<parameters>\n"
    );
    for parameter in parameters {
        let Described { name, kind, required, marks, default, short, long } = parameter;
        // Writing to a String cannot fail.
        let _ = writeln!(
            text,
            "<parameter name=\"{name}\" {marks} required=\"{}\">\n<longdesc lang=\"en\">\n{long}\n</longdesc>\n\
             <shortdesc lang=\"en\">{short}</shortdesc>\n<content type=\"{kind}\" default=\"{default}\"/>\n</parameter>",
            u8::from(*required),
        );
    }
    text.push_str("</parameters>\n\n<actions>\n");
    for (name, timeout, interval, role) in actions {
        let depth = if *name == "monitor" || *name == "status" { " depth=\"0\"" } else { "" };
        let interval = if interval.is_empty() { String::new() } else { format!(" interval=\"{interval}\"") };
        let role = if role.is_empty() { String::new() } else { format!(" role=\"{role}\"") };
        let _ = writeln!(text, "<action name=\"{name}\"{depth} timeout=\"{timeout}\"{interval}{role}/>");
    }
    text.push_str("</actions>\n</resource-agent>");
    text
}
