//! Why a simulation fails.

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Scheduler(#[from] scheduler::Error),
    /// The message of `crm_simulate` for an event that it cannot inject.
    #[error("{0}")]
    Injection(String),
    #[error("there is no node '{name}'{}", did_you_mean(.near))]
    UnknownNode { name: String, near: Option<String> },
    #[error("there is no resource '{id}'{}", did_you_mean(.near))]
    UnknownResource { id: String, near: Option<String> },
    #[error("no node has the name of this host, {host}: name the node in the command")]
    UnknownLocalNode { host: String },
    #[error("{id} does not run, so it cannot fail")]
    NotRunning { id: String },
    #[error("{id} is a group: say which of its members fails ({})", .members.join(", "))]
    IsGroup { id: String, members: Vec<String> },
    #[error("{id} is not managed, so the cluster would leave it as it is. Next: relevo why {id}")]
    Unmanaged { id: String },
    #[error(
        "{id} has no monitor, so the cluster would not notice that it fails. Next: pcs resource op add {primitive} monitor \
         interval=10s"
    )]
    NoMonitor { id: String, primitive: String },
    #[error("{id} does not run or is not managed, so it cannot be restarted. Next: relevo why {id}")]
    NotRestartable { id: String },
    #[error(
        "'pcs {command}' does more than change the configuration, so it cannot be tried on a copy. Next: pcs {command} --dry-run"
    )]
    NeedsCluster { command: String },
    /// `output` is what pcs wrote to standard error.
    #[error("pcs {command}: {output}")]
    PcsFailed { command: String, output: String },
    #[error("cannot make a copy to work on: {0}")]
    Copy(std::io::Error),
    #[error("cannot run pcs: {0}")]
    Spawn(std::io::Error),
    #[error(transparent)]
    Xml(#[from] xml::XmlError),
}

fn did_you_mean(near: &Option<String>) -> String {
    near.as_ref().map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default()
}
