//! Fence agent capabilities, as advertised in metadata.

use xml::Document;

/// The agents of the watchdog device, which are not executables.
const WATCHDOG_AGENTS: [&str; 2] = ["fence_watchdog", "fence_watchdog_internal"];

/// The agent parameter for the node id.
pub const NODE_ID: &str = "nodeid";

pub fn is_watchdog(agent: &str) -> bool {
    WATCHDOG_AGENTS.contains(&agent)
}

/// An agent's capabilities. An agent without metadata has none, but is still tried.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Capabilities {
    pub list: bool,
    pub on: bool,
    pub reboot: bool,
    pub status: bool,
    /// Nodes must be unfenced with this agent before they can run resources.
    pub unfences: bool,
    /// Actions that must run on the target itself.
    pub on_target: Vec<String>,
    /// The option that names the port.
    pub host_argument: Option<&'static str>,
    /// The agent accepts a node id parameter.
    pub takes_node_id: bool,
}

impl Capabilities {
    /// Parses an agent's metadata; `None` if it is invalid.
    pub fn read(text: &str) -> Option<Capabilities> {
        // Some agents print a line before the document.
        let start = text.find("<?xml").or_else(|| text.find("<resource-agent"))?;
        let doc = Document::parse(text.get(start..)?).ok()?;
        let root = doc.root_element();
        if root.name() != "resource-agent" {
            return None;
        }
        let named = |kind: &'static str, name: &str| {
            root.descendants().any(|e| e.name() == kind && e.attr("name") == Some(name))
        };
        let is_true = |text: Option<&str>| text.is_some_and(base::is_true);
        let actions = || root.descendants().filter(|e| e.name() == "action");
        let unfences = actions().any(|action| {
            action.attr("name") == Some("on")
                && (is_true(action.attr("automatic")) || is_true(action.attr("required")))
        });
        let on_target = actions().filter(|action| is_true(action.attr("on_target")));
        Some(Capabilities {
            list: named("action", "list"),
            on: named("action", "on"),
            reboot: named("action", "reboot"),
            status: named("action", "status"),
            unfences,
            on_target: on_target.filter_map(|action| action.attr("name").map(str::to_string)).collect(),
            host_argument: ["plug", "port"].into_iter().find(|name| named("parameter", name)),
            takes_node_id: named("parameter", NODE_ID),
        })
    }

    pub fn watchdog() -> Capabilities {
        Capabilities { reboot: true, list: true, ..Capabilities::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_and_invalid_metadata() {
        let text = "a word before\n<?xml version=\"1.0\"?>\n<resource-agent name='f'><parameters><parameter name='port'/>\
            </parameters><actions><action name='on' on_target='1' automatic='1'/><action name='off'/>\
            <action name='list'/></actions></resource-agent>";
        let abilities = Capabilities::read(text).unwrap();
        assert!(
            abilities.on && abilities.list && abilities.unfences && !abilities.reboot && !abilities.status
        );
        assert_eq!((abilities.on_target, abilities.host_argument), (vec!["on".to_string()], Some("port")));
        for rubbish in
            ["", "fence_x: command not found", "<html/>", "<resource-agent", "<?xml version='1.0'?><a/>"]
        {
            assert_eq!(Capabilities::read(rubbish), None, "{rubbish}");
        }
    }
}
