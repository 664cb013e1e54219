//! Finds misconfigured fence devices and levels, which would otherwise go unnoticed until a node has to be fenced.

mod mistake;
mod options;
mod ports;
mod wrong_host;

pub use mistake::{Fix, Mistake, Shell};
pub use options::{AgentMetadata, new_findings};
pub(crate) use ports::plugs_text;
pub use ports::{MissingPorts, Reply, Unlisted, missing_ports};
pub use wrong_host::check_targets;
