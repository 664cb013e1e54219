//! Finds misconfigured fence devices and levels, which would otherwise go unnoticed until a node has to be fenced.

mod finding;
mod options;
mod wrong_host;

pub use finding::{Finding, Fix, LevelProblem, Problem, Shell};
pub use options::{AgentMetadata, new_findings};
pub use wrong_host::check_targets;
pub(crate) use wrong_host::is_single_host_agent;
