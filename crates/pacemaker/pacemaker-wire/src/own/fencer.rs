//! Additions to the messages of the fencers.

use super::{Field, Flag};

/// In a greeting: the random id of this run of the fencer. In a result: the id that its target had at the request.
pub const INCARNATION: Field<u64> = Field::new("relevo-incarnation");
/// In a greeting: for how many ms the fencer has run.
pub const AGE: Field<u64> = Field::new("relevo-age");

/// In a request: the program that has made it.
pub const CLIENT: Field<String> = Field::new("relevo_client");
pub const CLIENT_NODE: Field<String> = Field::new("relevo_client_node");
pub const CLIENT_USER: Field<String> = Field::new("relevo_client_user");

/// In a history entry whose target waits to be fenced: when it was lost, in seconds since 1970.
pub const LOST_SINCE: Field<i64> = Field::new("relevo-lost-since");
/// In a pending history entry: the device that is in use now.
pub const DEVICE: Field<String> = Field::new("relevo-device");
/// In a pending history entry: the node that uses the device.
pub const WORKER: Field<String> = Field::new("relevo-worker");
/// Marks a history entry whose target received the notification of its own fencing: the device did not power it off.
pub const SURVIVED: Flag = Flag::new("relevo-survived", "1");
