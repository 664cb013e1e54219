//! Watchdog fencing: after `stonith-watchdog-timeout`, a lost node is assumed to have self-fenced through SBD.
//!
//! Only the node itself knows whether that assumption holds. If it does not, upstream Pacemaker exits. Relevo keeps running
//! and records the problem in a permanent node attribute, which the other nodes still have when the node is lost.

use fencer::{NO_WATCHDOG, Settings};
use remote::Sbd;
use xml::Document;

use super::devices::remote_node_names;
use super::{DAEMON, Fences};
use crate::common::watchdog::{Wait, listed_nodes};
use crate::common::{Effects, Shared};

impl Fences {
    pub fn handle_watchdog(&mut self, shared: &Shared, effects: &mut Effects, sbd: Sbd) {
        if let Some(relevant) = self.awaits_watchdog.take() {
            self.set_fencing(shared, effects, &relevant, sbd);
        }
    }

    /// Which nodes self-fence, and how soon. A node whose own watchdog is misconfigured does not rely on any other node's.
    pub(super) fn watchdog_settings(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        cib: &Document,
        sbd: Sbd,
    ) -> Settings {
        let wait = Wait::of(cib, shared.moment());
        let watchdog_ms = wait.map_or(0, |wait| wait.ms(sbd));
        let remote_nodes = remote_node_names(shared);
        let mut settings =
            Settings { watchdog_ms, watchdog_nodes: listed_nodes(cib), remote_nodes, ..Settings::default() };
        let objection =
            wait.filter(|_| settings.lists(&shared.identity.name)).and_then(|wait| wait.objection(sbd));
        if let Some(objection) = objection {
            settings.watchdog_ms = 0;
            let text = format!(
                "Watchdog fencing is configured, but on this node {objection}: it will not be assumed \
                 fenced after stonith-watchdog-timeout, and will not assume so of other nodes. See pcs \
                 stonith sbd status, or: pcs property set stonith-watchdog-timeout=0"
            );
            effects.error(DAEMON, &text);
        }
        self.objection = objection;
        settings
    }

    /// Sets or removes this node's attribute. Before it has joined a cluster with quorum, its copy of the CIB may be an old one.
    pub(super) fn publish_watchdog_state(&mut self, shared: &Shared, effects: &mut Effects) {
        let may_write = shared.controller.expects_copy() && shared.controller.is_quorate();
        if may_write && self.awaits_watchdog.is_none() && !self.is_objection_published {
            self.is_objection_published = true;
            effects.set_node_attribute(None, NO_WATCHDOG, self.objection);
        }
    }
}
