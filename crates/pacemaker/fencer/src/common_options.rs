//! The options that every fence device has, whatever its agent, as metadata: `pacemaker-fenced metadata`.

use std::fmt::Write;

/// Name, type, default, short description and long description.
type Described = (&'static str, &'static str, &'static str, &'static str, &'static str);

const OPTIONS: [Described; 7] = [
    (
        "pcmk_host_argument",
        "string",
        "port",
        "Advanced use only: Agent parameter that identifies the target",
        "Set this for agents whose target parameter is neither port nor plug. Use none to pass no such parameter.",
    ),
    (
        "pcmk_host_map",
        "string",
        "",
        "The port of each node, if the device knows it by another name",
        "NODE:PORT;NODE:PORT. Commas separate the ports of one node, as in alpha:4;beta:7,8.",
    ),
    ("pcmk_host_list", "string", "", "Nodes that this device can fence", "For example node1,node2,node3."),
    (
        "pcmk_host_check",
        "string",
        "dynamic-list",
        "How to determine which nodes this device can fence",
        "static-list: use pcmk_host_list and pcmk_host_map; dynamic-list: use the agent's list action; \
         status: use the agent's status action; none: assume that it can fence every node.",
    ),
    (
        "pcmk_delay_max",
        "time",
        "0s",
        "Maximum delay before fencing",
        "A random delay is added to pcmk_delay_base so that the total does not exceed this value.",
    ),
    (
        "pcmk_delay_base",
        "string",
        "0s",
        "Static delay before fencing",
        "One delay for all nodes, or NODE:DELAY;NODE:DELAY. In a two-node split, the node with the \
         longer delay survives.",
    ),
    (
        "pcmk_action_limit",
        "integer",
        "1",
        "Maximum number of parallel actions on this device",
        "-1 means unlimited. Requires concurrent-fencing=true.",
    ),
];

/// Actions with a configurable name, timeout and retry count.
const ACTIONS: [&str; 6] = ["reboot", "off", "on", "list", "monitor", "status"];

/// The metadata, in the same format as an agent's.
pub fn metadata() -> String {
    let mut text = format!(
        "<?xml version=\"1.0\"?>\n<resource-agent name=\"pacemaker-fenced\" version=\"{}\">\n  \
         <version>1.1</version>\n  <longdesc lang=\"en\">Parameters of all fence devices, interpreted by the fencer rather than the agent</longdesc>\n  <shortdesc lang=\"en\">Parameters common to all fence devices</shortdesc>\n  <parameters>\n",
        base::PACEMAKER_VERSION
    );
    for (name, kind, default, short, long) in OPTIONS {
        describe(&mut text, name, kind, default, short, long);
    }
    for action in ACTIONS {
        let own = |what: &str| format!("pcmk_{action}_{what}");
        let word = format!("Advanced use only: Alternate action to run instead of '{action}'");
        describe(
            &mut text,
            &own("action"),
            "string",
            action,
            &word,
            "Set this for agents that use a different action name.",
        );
        let time = format!("Advanced use only: Timeout for '{action}' actions");
        describe(
            &mut text,
            &own("timeout"),
            "time",
            "60s",
            &time,
            "Overrides stonith-timeout for this action.",
        );
        let tries = format!("Advanced use only: Maximum number of attempts for '{action}' actions");
        let long = "An action is retried only if enough of its timeout remains.";
        describe(&mut text, &own("retries"), "integer", "2", &tries, long);
    }
    text + "  </parameters>\n</resource-agent>\n"
}

fn describe(text: &mut String, name: &str, kind: &str, default: &str, short: &str, long: &str) {
    // Writing to a string does not fail.
    let _ = writeln!(
        text,
        "    <parameter name=\"{name}\">\n      <longdesc lang=\"en\">{long}</longdesc>\n      \
         <shortdesc lang=\"en\">{short}</shortdesc>\n      <content type=\"{kind}\" default=\"{default}\"/>\n    </parameter>"
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_option_is_one_that_agents_do_not_see() {
        let doc = xml::Document::parse(&metadata()).unwrap();
        let all = doc.root_element().descendants().filter(|element| element.name() == "parameter");
        let names: Vec<&str> = all.filter_map(|parameter| parameter.attr("name")).collect();
        assert_eq!(names.len(), 25);
        assert!(names.iter().all(|name| crate::parameters::is_own(name)), "{names:?}");
    }
}
