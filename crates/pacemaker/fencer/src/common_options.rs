//! The options that every fence device has, whatever its agent, as metadata: `pacemaker-fenced metadata`.

use std::fmt::Write;

/// Name, type, default, short description and long description.
type Described = (&'static str, &'static str, &'static str, &'static str, &'static str);

const OPTIONS: [Described; 7] = [
    (
        "pcmk_host_argument",
        "string",
        "port",
        "Advanced use only: The agent's option that names the plug",
        "Set it for agents that call it neither port nor plug; none: the agent gets no such option.",
    ),
    (
        "pcmk_host_map",
        "string",
        "",
        "Plugs of the nodes, where their names differ",
        "NODE:PLUG;NODE:PLUG, for example node1:1;node2:2,3 where node2 has two plugs.",
    ),
    ("pcmk_host_list", "string", "", "Nodes that the device can isolate", "For example node1,node2,node3."),
    (
        "pcmk_host_check",
        "string",
        "dynamic-list",
        "How it is found out which nodes the device can isolate",
        "static-list: those of pcmk_host_list and pcmk_host_map; dynamic-list: the agent lists them; status: the agent is \
         asked about each; none: all of them.",
    ),
    (
        "pcmk_delay_max",
        "time",
        "0s",
        "Longest delay before a node is isolated",
        "A random time is added to pcmk_delay_base, up to this.",
    ),
    (
        "pcmk_delay_base",
        "string",
        "0s",
        "Delay before a node is isolated",
        "One time for all nodes, or NODE:TIME;NODE:TIME. The node whose device waits survives when two lose each other.",
    ),
    (
        "pcmk_action_limit",
        "integer",
        "1",
        "How many actions may run on the device at once",
        "-1: any number. It counts where concurrent-fencing is on.",
    ),
];

/// Actions with a configurable name, timeout and retry count.
const ACTIONS: [&str; 6] = ["reboot", "off", "on", "list", "monitor", "status"];

/// The metadata, in the same format as an agent's.
pub fn metadata() -> String {
    let mut text = format!(
        "<?xml version=\"1.0\"?>\n<resource-agent name=\"pacemaker-fenced\" version=\"{}\">\n  \
         <version>1.1</version>\n  <longdesc lang=\"en\">Options of all fence devices, for the fencer and not for the \
         agent</longdesc>\n  <shortdesc lang=\"en\">Options of all fence devices</shortdesc>\n  <parameters>\n",
        base::PACEMAKER_VERSION
    );
    for (name, kind, default, short, long) in OPTIONS {
        describe(&mut text, name, kind, default, short, long);
    }
    for action in ACTIONS {
        let own = |what: &str| format!("pcmk_{action}_{what}");
        let word = format!("Advanced use only: The agent's word for '{action}'");
        describe(&mut text, &own("action"), "string", action, &word, "For agents that have another one.");
        let time = format!("Advanced use only: Time for '{action}'");
        describe(&mut text, &own("timeout"), "time", "60s", &time, "It counts instead of stonith-timeout.");
        let tries = format!("Advanced use only: How often '{action}' is tried");
        let long = "A further try begins only if there is time left for it.";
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
