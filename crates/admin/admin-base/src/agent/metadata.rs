//! Agent metadata, OCF 1.0 and 1.1 alike. (resource-agents: doc/dev-guides/ra-dev-guide, OCF RA API 1.1.)

use xml::{Document, Element};

use super::{AgentError, AgentName};

/// The parsed metadata of an agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Metadata {
    pub name: AgentName,
    /// Written for OCF 1.1.
    pub ocf_1_1: bool,
    /// False for an agent without metadata, whose use was forced.
    pub exists: bool,
    /// Whether this is a fence agent that unfences nodes automatically.
    pub unfences: bool,
    pub short: String,
    pub long: String,
    pub parameters: Vec<Parameter>,
    pub actions: Vec<Action>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Parameter {
    pub name: String,
    pub kind: String,
    pub default: Option<String>,
    pub required: bool,
    /// The combined values of the parameters in one group must be unique among the resources of this agent.
    pub unique_group: Option<String>,
    pub deprecated: bool,
    pub deprecated_by: Vec<String>,
    /// For advanced use only.
    pub advanced: bool,
    /// A change takes effect with a reload, without a restart.
    pub reloadable: bool,
    /// The allowed values; empty if any value is allowed.
    pub choices: Vec<String>,
    pub short: String,
    pub long: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Action {
    pub name: String,
    pub timeout: Option<String>,
    pub interval: Option<String>,
    pub role: Option<String>,
    pub start_delay: Option<String>,
    pub depth: Option<String>,
}

/// The tracing parameters that the agents of the providers `heartbeat` and `pacemaker` accept through `ocf-shellfuncs`.
const TRACE: &[(&str, &str)] = &[
    ("trace_ra", "Set to 1 to write a trace of the agent's execution to a file."),
    (
        "trace_file",
        "Path of the trace file. By default, each call writes a file in the agent trace directory.",
    ),
];

impl Metadata {
    /// Parses what an agent printed.
    ///
    /// # Errors
    /// If the text is not agent metadata.
    pub fn parse(name: &AgentName, text: &str) -> Result<Metadata, AgentError> {
        let doc = Document::parse(text).map_err(|error| AgentError::NotXml(error.to_string()))?;
        let root = doc.root_element();
        if root.name() != "resource-agent" {
            return Err(AgentError::NotMetadata);
        }
        let ocf_1_1 = root.child("version").is_some_and(|v| v.text().trim() == "1.1");
        let mut parameters: Vec<Parameter> = root
            .child("parameters")
            .map(|list| list.children_named("parameter").filter_map(|p| parameter(p, ocf_1_1)).collect())
            .unwrap_or_default();
        if !ocf_1_1 {
            obsoleted(root, &mut parameters);
        }
        if name.class == "ocf" && matches!(name.provider.as_deref(), Some("heartbeat" | "pacemaker")) {
            for (trace, about) in TRACE {
                if !parameters.iter().any(|p| p.name == *trace) {
                    parameters.push(Parameter {
                        name: (*trace).into(),
                        kind: "string".into(),
                        short: (*about).into(),
                        ..Parameter::default()
                    });
                }
            }
        }
        if name.class == "stonith" {
            add_fence_parameters(&mut parameters);
        }
        let mut actions: Vec<Action> = root
            .child("actions")
            .map(|list| list.children_named("action").filter_map(action).collect())
            .unwrap_or_default();
        if name.class == "stonith" {
            // Pacemaker performs these actions itself, but their timeouts can be configured.
            for own in ["start", "stop"] {
                if !actions.iter().any(|known| known.name == own) {
                    let timeout = Some("20s".into());
                    actions.push(Action { name: own.into(), timeout, ..Action::default() });
                }
            }
        }
        Ok(Metadata {
            name: name.clone(),
            ocf_1_1,
            exists: true,
            unfences: root.child("actions").is_some_and(|list| list.children_named("action").any(unfences)),
            short: Some(description(root, "shortdesc"))
                .filter(|text| !text.is_empty())
                // Fence agents have it as an attribute.
                .or_else(|| root.attr("shortdesc").map(|text| text.trim().to_string()))
                .unwrap_or_default(),
            long: description(root, "longdesc"),
            parameters,
            actions,
        })
    }

    /// Empty metadata, for an agent whose use was forced.
    pub fn unknown(name: &AgentName) -> Metadata {
        Metadata {
            name: name.clone(),
            ocf_1_1: false,
            exists: false,
            unfences: false,
            short: String::new(),
            long: String::new(),
            parameters: Vec::new(),
            actions: Vec::new(),
        }
    }

    /// The metadata that Pacemaker assumes for a systemd unit or an init script.
    pub fn of_service(name: &AgentName, is_init_script: bool) -> Metadata {
        let timeouts: &[(&str, &str)] = if is_init_script {
            &[("start", "15s"), ("stop", "15s"), ("restart", "15s")]
        } else {
            &[("start", "100s"), ("stop", "100s")]
        };
        let mut actions: Vec<Action> = timeouts
            .iter()
            .map(|(name, timeout)| Action {
                name: (*name).into(),
                timeout: Some((*timeout).into()),
                ..Action::default()
            })
            .collect();
        // These actions exist, but the cluster never schedules them.
        actions.extend(["status", "meta-data"].map(|name| Action { name: name.into(), ..Action::default() }));
        let (timeout, interval) = if is_init_script { ("15s", "15s") } else { ("100s", "60s") };
        actions.push(Action {
            name: "monitor".into(),
            timeout: Some(timeout.into()),
            interval: Some(interval.into()),
            ..Action::default()
        });
        if is_init_script {
            actions.push(Action {
                name: "force-reload".into(),
                timeout: Some("15s".into()),
                ..Action::default()
            });
        }
        Metadata {
            name: name.clone(),
            ocf_1_1: false,
            exists: true,
            unfences: false,
            short: format!("{} unit or script for {}", name.class, name.kind),
            long: String::new(),
            parameters: Vec::new(),
            actions,
        }
    }

    pub fn has_action(&self, name: &str) -> bool {
        self.actions.iter().any(|action| action.name == name)
    }

    pub fn parameter(&self, name: &str) -> Option<&Parameter> {
        self.parameters.iter().find(|p| p.name == name)
    }

    /// The operations that a new resource gets by default.
    pub fn default_operations(&self, necessary_only: bool) -> Vec<Action> {
        let wanted = |action: &&Action| {
            if necessary_only || self.name.class == "stonith" {
                action.name == "monitor"
            } else {
                !matches!(action.name.as_str(), "meta-data" | "status" | "validate-all")
            }
        };
        let mut found: Vec<Action> = self.actions.iter().filter(wanted).cloned().collect();
        if !found.iter().any(|a| a.name == "monitor") {
            found.push(Action { name: "monitor".into(), ..Action::default() });
        }
        found
    }
}

/// Legacy parameters that every fence device still accepts, but that are not listed.
pub const OLD_FENCE_PARAMETERS: &[&str] = &["priority", "stonith-timeout"];
/// Options of fence agents that only make sense on a command line.
const NOT_FOR_DEVICES: &[&str] = &["help", "version"];
/// The prefix with which the fencer marks its advanced options.
const ADVANCED: &str = "Advanced use only: ";

/// In OCF 1.0, a new parameter names the one that it replaces.
fn obsoleted(root: Element<'_>, parameters: &mut [Parameter]) {
    let successors = root.child("parameters").into_iter().flat_map(|list| list.children_named("parameter"));
    for (new, old) in successors.filter_map(|p| Some((p.attr("name")?, p.attr("obsoletes")?))) {
        if let Some(parameter) = parameters.iter_mut().find(|p| p.name == old) {
            parameter.deprecated_by.push(new.to_string());
        }
    }
}

/// The options that the fencer itself defines for every device.
fn fencer_parameters() -> Vec<Parameter> {
    let described = Document::parse(&fencer::metadata()).ok();
    let list = described.as_ref().and_then(|doc| doc.root_element().child("parameters"));
    let all = list.into_iter().flat_map(|list| list.children_named("parameter"));
    all.filter_map(|element| {
        let mut own = parameter(element, true)?;
        let short = own.short.strip_prefix(ADVANCED).map(str::to_string);
        own.advanced = short.is_some();
        own.short = short.unwrap_or(own.short);
        own.long = format!("{}. {}", own.short, own.long).trim_end().to_string();
        if own.name == "pcmk_host_check" {
            own.choices = fencer::HOST_CHECKS.iter().map(ToString::to_string).collect();
        }
        Some(own)
    })
    .collect()
}

fn add_fence_parameters(parameters: &mut Vec<Parameter>) {
    parameters.retain(|parameter| !NOT_FOR_DEVICES.contains(&parameter.name.as_str()));
    let old = OLD_FENCE_PARAMETERS.iter().map(|name| Parameter {
        name: (*name).into(),
        kind: "string".into(),
        ..Parameter::default()
    });
    for own in fencer_parameters().into_iter().chain(old) {
        if !parameters.iter().any(|known| known.name == own.name) {
            parameters.push(own);
        }
    }
    // Pacemaker supplies these parameters itself.
    for parameter in parameters.iter_mut() {
        if matches!(parameter.name.as_str(), "port" | "plug" | "action") {
            parameter.required = false;
        }
        if parameter.name == "action" {
            parameter.deprecated = true;
            parameter.advanced = true;
            parameter.deprecated_by = vec!["pcmk_off_action".into(), "pcmk_reboot_action".into()];
        }
    }
}

fn parameter(element: Element<'_>, ocf_1_1: bool) -> Option<Parameter> {
    let name = element.attr("name")?.to_string();
    let yes = |attribute: &str| element.attr(attribute) == Some("1");
    let content = element.child("content");
    let unique_group = if ocf_1_1 {
        element.attr("unique-group").map(str::to_string)
    } else {
        yes("unique").then(|| format!("_pcs_unique_group_{name}"))
    };
    let deprecated = element.child("deprecated");
    Some(Parameter {
        kind: content.and_then(|c| c.attr("type")).unwrap_or("string").to_string(),
        default: content.and_then(|c| c.attr("default")).map(str::to_string),
        required: yes("required"),
        unique_group,
        deprecated: yes("deprecated") || deprecated.is_some(),
        deprecated_by: deprecated
            .map(|d| {
                d.children_named("replaced-with").filter_map(|r| r.attr("name").map(String::from)).collect()
            })
            .unwrap_or_default(),
        advanced: yes("advanced"),
        // In OCF 1.0, `unique` also marked a parameter as reloadable.
        reloadable: yes(if ocf_1_1 { "reloadable" } else { "unique" }),
        choices: content
            .map(|c| c.children_named("option").filter_map(|o| o.attr("value").map(String::from)).collect())
            .unwrap_or_default(),
        short: description(element, "shortdesc"),
        long: description(element, "longdesc"),
        name,
    })
}

/// Whether each node must run the device's `on` action for itself, automatically.
fn unfences(action: Element<'_>) -> bool {
    let yes = |name: &str| action.attr(name) == Some("1");
    action.attr("name") == Some("on") && yes("on_target") && yes("automatic")
}

fn action(element: Element<'_>) -> Option<Action> {
    let text = |name: &str| element.attr(name).filter(|v| !v.is_empty()).map(str::to_string);
    Some(Action {
        name: text("name")?,
        timeout: text("timeout"),
        // An interval of 0 means that the action does not recur.
        interval: text("interval").filter(|i| i != "0"),
        role: text("role"),
        start_delay: text("start-delay"),
        depth: text("depth"),
    })
}

fn description(element: Element<'_>, name: &str) -> String {
    element.child(name).map(|d| d.text().trim().to_string()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="IPaddr2" version="1.0"><version>1.0</version>
<longdesc lang="en">Long</longdesc><shortdesc lang="en">Short</shortdesc>
<parameters><parameter name="ip" unique="1" required="1"><content type="string" default=""/></parameter></parameters>
<actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/>
<action name="monitor" depth="0" timeout="20s" interval="10s"/>
<action name="meta-data" timeout="5s"/><action name="validate-all" timeout="20s"/></actions></resource-agent>"#;

    fn name() -> AgentName {
        AgentName { class: "ocf".into(), provider: Some("heartbeat".into()), kind: "IPaddr2".into() }
    }

    #[test]
    fn ocf_1_0() {
        let metadata = Metadata::parse(&name(), TEXT).unwrap();
        assert_eq!(metadata.short, "Short");
        let ip = metadata.parameter("ip").unwrap();
        assert!(ip.required && ip.unique_group.is_some());
        assert!(metadata.parameter("trace_ra").is_some());
        let defaults: Vec<String> = metadata.default_operations(false).into_iter().map(|a| a.name).collect();
        assert_eq!(defaults, ["start", "stop", "monitor"]);
        assert_eq!(metadata.default_operations(true).len(), 1);
    }

    /// The metadata has the form that the package `fence-agents` uses.
    #[test]
    fn fence_agents() {
        let text = r#"<resource-agent name="fence_x" shortdesc="Fence agent for X"><parameters>
            <parameter name="ip" required="1"><content type="string"/></parameter>
            <parameter name="plug" required="1" obsoletes="port"><content type="string"/></parameter>
            <parameter name="help"/><parameter name="version"/></parameters></resource-agent>"#;
        let name = AgentName { class: "stonith".into(), provider: None, kind: "fence_x".into() };
        let metadata = Metadata::parse(&name, text).unwrap();
        assert_eq!(metadata.short, "Fence agent for X");
        assert!(metadata.parameter("help").is_none() && metadata.parameter("version").is_none());
        assert!(metadata.parameter("ip").unwrap().required && !metadata.parameter("plug").unwrap().required);
        let check = metadata.parameter("pcmk_host_check").unwrap();
        assert_eq!(check.choices, ["dynamic-list", "none", "static-list", "status"]);
        assert!(!check.advanced && metadata.parameter("pcmk_host_argument").unwrap().advanced);
        assert!(
            metadata.parameters.iter().filter(|p| p.name.starts_with("pcmk_")).all(|p| !p.long.is_empty())
        );
    }

    #[test]
    fn other_output_is_not_metadata() {
        for text in ["", "usage: agent", "<html/>", "<resource-agent>"] {
            assert!(Metadata::parse(&name(), text).is_err(), "{text}");
        }
    }

    /// Upstream accepts `pcs stonith create … op start timeout=60s`.
    #[test]
    fn fence_devices_start_and_stop() {
        let name = AgentName { class: "stonith".into(), provider: None, kind: "fence_x".into() };
        let text = "<resource-agent><actions><action name='off'/><action name='monitor'/></actions></resource-agent>";
        let metadata = Metadata::parse(&name, text).unwrap();
        let names: Vec<&str> = metadata.actions.iter().map(|action| action.name.as_str()).collect();
        assert_eq!(names, ["off", "monitor", "start", "stop"]);
        let default: Vec<Action> = metadata.default_operations(false);
        assert_eq!(default.iter().map(|action| action.name.as_str()).collect::<Vec<_>>(), ["monitor"]);
    }
}
