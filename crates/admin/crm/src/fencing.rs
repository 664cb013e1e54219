//! `crm node fence` and `clearstate`, and fencing in `crm status`.

use std::io::IsTerminal;

use pacemaker_client::{FenceOrder, Fencer};
use xml::Document;

use crate::shell::{CLIENT, Shell};

/// Time for a fencing.
const TIMEOUT_S: u32 = 120;

impl Shell {
    /// Asks a person. A script has to say `--force`.
    fn is_sure(&self, question: &str) -> Result<(), String> {
        if self.confirms(question.trim_end_matches('?')) {
            Ok(())
        } else if std::io::stdin().is_terminal() {
            Err("nothing was done".into())
        } else {
            Err("nothing was done: this needs a yes; without a terminal, use crm --force".into())
        }
    }

    /// Lets the cluster's devices fence a node.
    pub(crate) fn fence_node(&self, words: &[String]) -> Result<(), String> {
        let [node] = words else { return Err("syntax in fence: fence <node>".into()) };
        self.place.must_be_live("the node would really be fenced").map_err(|error| error.to_string())?;
        let action = action(&self.load()?.1);
        self.is_sure(&format!(
            "Fencing {node} will shut down the node and migrate any resources that are running on it! Do you want to \
             fence {node}?"
        ))?;
        let order = FenceOrder { target: node, action, timeout_s: TIMEOUT_S, tolerance_s: 0, delay_s: 0 };
        Fencer::open(CLIENT)
            .and_then(|mut fencer| fencer.fence(&order))
            .map_err(|error| format!("could not fence {node}: {}", error.explained()))
    }

    /// Tells the cluster that a node is off.
    pub(crate) fn clear_state(&self, words: &[String]) -> Result<(), String> {
        let [node] = words else { return Err("syntax in clearstate: clearstate <node>".into()) };
        self.place.must_be_live("the running cluster would be told").map_err(|error| error.to_string())?;
        let doc = self.load()?.1;
        let states = doc.root_element().child("status");
        let mut states = states.into_iter().flat_map(|status| status.children_named("node_state"));
        if states.any(|s| {
            s.attr("uname").is_some_and(|name| name.eq_ignore_ascii_case(node))
                && s.attr("crmd") == Some("online")
        }) {
            return Err(format!("{node} is online; to forget what its resources did: crm resource cleanup"));
        }
        self.is_sure(&format!("Do you really want to drop state for node {node}?"))?;
        Fencer::open(CLIENT)
            .and_then(|mut fencer| fencer.confirm(node))
            .map_err(|error| format!("could not confirm that {node} is off: {}", error.explained()))
    }
}

/// What the cluster does to nodes that it fences.
fn action(cib: &Document) -> &'static str {
    let options = cib.root_element().path(&["configuration", "crm_config"]);
    let mut options = options.into_iter().flat_map(|config| config.descendants());
    let is_off = options.any(|option| {
        matches!(option.attr("name"), Some("stonith-action" | "fencing-action"))
            && matches!(option.attr("value"), Some("off" | "poweroff"))
    });
    if is_off { "off" } else { "reboot" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clusters_own_action() {
        let of = |options: &str| {
            let text =
                format!("<cib><configuration><crm_config>{options}</crm_config></configuration></cib>");
            action(&Document::parse(&text).unwrap())
        };
        assert_eq!(of(""), "reboot");
        assert_eq!(of("<nvpair name='stonith-action' value='off'/>"), "off");
    }
}
