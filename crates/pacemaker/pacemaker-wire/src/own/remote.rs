//! Additions to the Pacemaker Remote protocol.

use super::Field;

/// The `lrmd_op` that says whether sbd must watch the node. Only Relevo's daemon gets it.
pub const WATCH: &str = "relevo_watch";
/// The `lrmd_op` that says that the cluster is waiting for the node to self-fence. Only Relevo's daemon gets it.
pub const SELF_FENCE: &str = "relevo_self_fence";

/// In a registration: the name of the remote node that the cluster expects to reach.
pub const NODE: Field<String> = Field::new("relevo_node");
/// In a registration: the link only serves IPC sessions, and must not displace another one. Absent otherwise.
pub const IS_INTERIM: Field<bool> = Field::new("relevo_interim");
/// In the refusal of a registration: the name under which the remote node is already connected.
pub const CONNECTED_AS: Field<String> = Field::new("relevo_connected_as");
/// In the answer to a registration: no other cluster node is connected, so no recurring operation is running.
pub const IS_FIRST: Field<bool> = Field::new("relevo_first");
/// In [`WATCH`]: whether the cluster relies on the node's watchdog. In its reply and notification: whether sbd is watching.
pub const IS_WATCHED: Field<bool> = Field::new("relevo_watched");

/// Whether sbd runs on the remote node.
pub const SBD_RUNS: Field<bool> = Field::new("relevo_sbd");
/// Its watchdog timeout, in ms.
pub const SBD_TIMEOUT: Field<u64> = Field::new("relevo_sbd_timeout_ms");
/// The node name that it uses.
pub const SBD_NODE: Field<String> = Field::new("relevo_sbd_node");
