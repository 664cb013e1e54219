//! After the CIB is replaced, all nodes rejoin and report their state again.

use base::NodeId;

use crate::core::{Controller, Env, Role};
use crate::peers::Join;

impl Controller {
    /// Handles replacement of the CIB, including its status section, by a joining node's newer copy or by an administrator.
    /// Call before [`Controller::handle_cib_change`].
    ///
    /// That copy's node states are stale or missing. Scheduling on it would start resources that already run, so the DC
    /// waits until all nodes have reported their resources (upstream: `do_cib_replaced`).
    pub fn handle_cib_replaced(&mut self, env: &Env<'_>) {
        if self.role != Role::Dc {
            return;
        }
        self.log("The CIB was replaced: requesting resource history from all nodes");
        self.write_dc_facts(env);
        self.forget_attributes_of_absent(env);
        // A node that is still joining has not confirmed yet, and will do so on top of the new copy.
        let confirmed: Vec<NodeId> =
            self.peers.running().filter(|peer| peer.join == Join::Confirmed).map(|peer| peer.id).collect();
        for id in confirmed {
            self.offer(env, id);
        }
        self.request_transition("CIB replaced");
    }
}
