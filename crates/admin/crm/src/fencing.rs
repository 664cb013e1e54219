//! `crm node fence` and `crm node clearstate`.

use std::io::IsTerminal;

use pacemaker_client::{FenceOrder, Fencer};
use xml::Document;

use crate::Error;
use crate::shell::{CLIENT, Shell};

/// The timeout of a fencing request, in seconds.
const TIMEOUT_S: u32 = 120;

impl Shell {
    /// Asks for confirmation. A script must use `--force`.
    fn require_confirmation(&self, question: &str) -> Result<(), Error> {
        if self.confirms(question.trim_end_matches('?')) {
            Ok(())
        } else if std::io::stdin().is_terminal() {
            Err(Error::invalid("nothing was done"))
        } else {
            Err(Error::invalid("nothing was done: this needs a yes; without a terminal, use crm --force"))
        }
    }

    /// Fences a node with the cluster's devices.
    pub(crate) fn fence_node(&self, words: &[String]) -> Result<(), Error> {
        let [node] = words else { return Err(Error::usage("fence", "<node>")) };
        self.place.must_be_live("the node would really be fenced")?;
        let action = action(&self.load()?.1);
        self.require_confirmation(&format!(
            "Fencing {node} will shut down the node and migrate any resources that are running on it! Do you want to \
             fence {node}?"
        ))?;
        let order = FenceOrder { target: node, action, timeout_s: TIMEOUT_S, tolerance_s: 0, delay_s: 0 };
        Fencer::open(CLIENT)
            .and_then(|mut fencer| fencer.fence(&order))
            .map_err(|error| Error::request(format!("could not fence {node}"), error))
    }

    /// Confirms to the cluster that a node is powered off.
    pub(crate) fn clear_state(&self, words: &[String]) -> Result<(), Error> {
        let [node] = words else { return Err(Error::usage("clearstate", "<node>")) };
        self.place.must_be_live("the running cluster would be told")?;
        let doc = self.load()?.1;
        let states = doc.root_element().child("status");
        let mut states = states.into_iter().flat_map(|status| status.children_named("node_state"));
        if states.any(|s| {
            s.attr("uname").is_some_and(|name| name.eq_ignore_ascii_case(node))
                && s.attr("crmd") == Some("online")
        }) {
            return Err(Error::invalid(format!(
                "{node} is online; to forget what its resources did: crm resource cleanup"
            )));
        }
        self.require_confirmation(&format!("Do you really want to drop state for node {node}?"))?;
        Fencer::open(CLIENT)
            .and_then(|mut fencer| fencer.confirm(node))
            .map_err(|error| Error::request(format!("could not confirm that {node} is off"), error))
    }
}

/// The cluster's configured fencing action.
fn action(cib: &Document) -> &'static str {
    let config = cib.root_element().path(&["configuration", "crm_config"]);
    let is_off = config
        .into_iter()
        .flat_map(cib_model::nvset::pairs_below)
        .any(|pair| matches!(pair.entry(), Some(("stonith-action" | "fencing-action", "off" | "poweroff"))));
    if is_off { "off" } else { "reboot" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_configured_action_is_used() {
        let of = |options: &str| {
            let text =
                format!("<cib><configuration><crm_config>{options}</crm_config></configuration></cib>");
            action(&Document::parse(&text).unwrap())
        };
        assert_eq!(of(""), "reboot");
        assert_eq!(of("<nvpair name='stonith-action' value='off'/>"), "off");
    }
}
