//! The `shutdown-lock` option: resources stopped by a node's shutdown stay locked to that node and do not start elsewhere.
//!
//! The scheduler puts the lock time on its actions. The node copies it into the resource history, where later scheduler runs
//! find it, and resets it to 0 as soon as the resource is not stopped.

use std::collections::BTreeMap;

use base::{OcfExit, OpStatus};
use executor::history::Record;
use xml::{Document, Element};

use crate::Env;
use crate::output::Outbox;

/// Name of the cluster option, and of the attribute in actions and resource history.
pub(crate) const LOCK: &str = "shutdown-lock";
pub(crate) const LIFTED: &str = "0";
/// XPath condition for an `<lrm_resource>` whose lock holds.
const IS_LOCKED: &str = "@shutdown-lock!='0'";

/// The locks carried by the latest actions for this node, by resource.
#[derive(Debug, Default)]
pub struct Locks(BTreeMap<String, String>);

impl Locks {
    pub fn note_action(&mut self, resource: &str, order: Element<'_>) {
        match order.attr(LOCK) {
            Some(since) => self.0.insert(resource.to_string(), since.to_string()),
            None => self.0.remove(resource),
        };
    }

    /// Sets or clears the lock in a result's `<lrm_resource>`.
    pub fn write(&self, record: &Record, entry: &mut Document) {
        let Some(since) = self.0.get(&record.resource).filter(|_| record.status != OpStatus::Pending) else {
            return;
        };
        let is_stopped = matches!(
            (record.operation.as_str(), OcfExit(record.rc)),
            ("stop", OcfExit::OK) | ("monitor", OcfExit::NOT_RUNNING)
        );
        // A recurring monitor that finds nothing has failed: the resource must be free to recover elsewhere.
        let holds = is_stopped && record.interval_ms == 0;
        let root = entry.root();
        entry.set_attr(root, LOCK, if holds { since } else { LIFTED });
    }
}

/// XPath of the history that is deleted when a node joins: everything except its locks. `state` is the XPath of its
/// `<node_state>`.
pub fn outdated_history(env: &Env<'_>, state: &str) -> String {
    let history = format!("{state}/lrm");
    if !env.options().is_on(LOCK) {
        return history;
    }
    format!("{history}//lrm_resource[not({IS_LOCKED})]|{history}//lrm_resource[{IS_LOCKED}]/lrm_rsc_op")
}

/// Clears a lock without involving its node, which may be offline. Unlocked history is kept, because it shows what may
/// still be active there.
pub(crate) fn lift(out: &mut Outbox, node: &str, resource: &str) {
    // No node or resource has such a name, and it would change the meaning of the XPath.
    if node.contains('\'') || resource.contains('\'') {
        return;
    }
    let xpath = format!("//node_state[@uname='{node}']//lrm_resource[@id='{resource}'][{IS_LOCKED}]");
    out.delete(&xpath);
}
