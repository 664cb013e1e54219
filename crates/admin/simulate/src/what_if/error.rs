//! Why a simulation fails.

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Scheduler(#[from] scheduler::Error),
    /// The message of `crm_simulate` for an event that it cannot inject.
    #[error("{0}")]
    Injection(String),
    #[error("node '{name}' does not exist{}", did_you_mean(.near))]
    UnknownNode { name: String, near: Option<String> },
    #[error("resource '{id}' does not exist{}", did_you_mean(.near))]
    UnknownResource { id: String, near: Option<String> },
    #[error("the local host name, {host}, is not a node name: specify the node in the command")]
    UnknownLocalNode { host: String },
    #[error("{id} is not running, so it cannot fail")]
    NotRunning { id: String },
    #[error("{id} is a group: specify which member fails ({})", .members.join(", "))]
    IsGroup { id: String, members: Vec<String> },
    #[error("{id} is unmanaged, so the cluster would not recover it. Next: relevo why {id}")]
    Unmanaged { id: String },
    #[error(
        "{id} has no monitor operation, so the cluster would not detect its failure. Next: pcs \
         resource op add {primitive} monitor interval=10s"
    )]
    NoMonitor { id: String, primitive: String },
    #[error(
        "'pcs {command}' does more than change the configuration, so it cannot be simulated. Next: pcs \
         {command} --dry-run"
    )]
    NeedsCluster { command: String },
    /// `output` is what pcs wrote to standard error.
    #[error("pcs {command}: {output}")]
    PcsFailed { command: String, output: String },
}

fn did_you_mean(near: &Option<String>) -> String {
    near.as_ref().map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default()
}
