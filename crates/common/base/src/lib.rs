//! Node IDs, scores, exit codes, durations and named limits: basic types shared by all other crates.
//!
//! Read [`Score`] and [`ExitCode`] first.

mod boolean;
pub mod diff;
mod exit;
mod fence_action;
mod integer;
mod interval;
pub mod iso8601;
mod limits;
mod nearest;
mod node_id;
mod ocf;
mod op_status;
mod role;
mod score;
mod secret;
pub mod shell;
mod task;
mod text;

pub use boolean::{is_true, parse_bool};
pub use exit::{CibError, ExitCode};
pub use fence_action::FenceAction;
pub use integer::leading_int;
pub use interval::{configured_interval_ms, parse_interval_ms, parse_ms, scheduler_interval_ms};
pub use limits::{MAX_FILE_BYTES, MAX_STREAM_BYTES};
pub use nearest::nearest;
pub use node_id::NodeId;
pub use ocf::OcfExit;
pub use op_status::OpStatus;
pub use role::Role;
pub use score::{INFINITY, Score};
pub use secret::{
    HIDDEN_VALUE, command_arguments, embedded_secrets, embedded_secrets_named, has_placeholder,
    hide_embedded_secrets, is_command_name, is_password_name, is_secret_name, logged_value,
    quoted_command_arguments, restore_embedded_secrets, shown_argument, shown_value,
};
pub use task::Task;
pub use text::Text;

/// The feature set that Relevo announces and records in histories, which is that of Pacemaker 2.1.5.
pub const CRM_FEATURE_SET: &str = "3.16.1";
/// Transient node attribute: how many seconds the node's clock is ahead of the DC's. Set only while the clocks differ.
pub const CLOCK_ATTRIBUTE: &str = "#clock-ahead";
/// Attribute of the `<node_state>` of a node that runs Pacemaker, written by a Relevo DC. Its value is that node's feature set.
pub const FOREIGN_MARK: &str = "relevo_foreign";
/// Transient node attribute: the configuration file that will cause the node's network manager to remove virtual IPs.
pub const NETWORK_ATTRIBUTE: &str = "#network-forgets";
/// Transient node attribute: the interfaces that have a virtual IP and are down, separated by spaces.
pub const INTERFACES_DOWN_ATTRIBUTE: &str = "#interfaces-down";
/// Schema that new configurations are validated with.
pub const CURRENT_SCHEMA: &str = "pacemaker-3.9";
/// The Pacemaker version that Relevo emulates, followed by its own. Reported in tools, the CIB and alerts.
pub const PACEMAKER_VERSION: &str = concat!("2.1.5-relevo.", env!("CARGO_PKG_VERSION"));
/// Relevo's version, shown wherever upstream shows its own.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
