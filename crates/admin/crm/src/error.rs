//! Why a command failed. The texts are crmsh's where it has the same error.

use admin::Report;
use admin::client_store::ClientFailure;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The arguments do not fit a command. `form` is its usage, or the line as it was given.
    #[error("syntax in {command}: {command} {form}")]
    Usage { command: String, form: String },
    /// The arguments match no form of the command. The shell replaces this with the usage from the command's table.
    #[error("invalid arguments")]
    BadArguments,
    #[error("{command}: unexpected argument '{word}'")]
    ExtraArgument { command: &'static str, word: String },
    #[error("the new value of {0} is empty; nothing was changed")]
    EmptyValue(String),
    #[error("arguments must be valid UTF-8")]
    NotUtf8,
    #[error(transparent)]
    Flag(#[from] crate::flags::FlagError),
    #[error(transparent)]
    Setting(#[from] crate::settings::SettingError),
    #[error(transparent)]
    Level(crate::levels::LevelError),
    #[error("{command} requires the skill level {}; see 'crm options skill-level'", format!("{:?}", .required).to_lowercase())]
    SkillLevel { command: String, required: crate::command::Skill },
    #[error("cancelled; nothing was changed")]
    Declined,
    #[error("nothing was changed, because this needs confirmation; without a terminal, use crm --force")]
    NeedsConfirmation,
    #[error("could not read from the terminal: {0}")]
    Terminal(#[from] rustyline::error::ReadlineError),
    #[error(transparent)]
    Language(#[from] crm_lang::Error),
    #[error(transparent)]
    Configure(#[from] crate::configure::ConfigureError),
    /// `kind` is "object", "resource" or "node".
    #[error("{kind} {id} does not exist{}", did_you_mean(.near.as_deref()))]
    NotFound { kind: &'static str, id: String, near: Option<String> },
    /// `kind` is "command" or "level".
    #[error("{name}: No such {kind}{}", did_you_mean(*.near))]
    NoSuchCommand { kind: &'static str, name: String, near: Option<&'static str> },
    /// A command of crmsh that this shell lacks.
    #[error("{command} is not supported; {alternative}")]
    Unsupported { command: String, alternative: &'static str },
    #[error("resource {0} is not running; name the node")]
    StoppedAndNoNode(String),
    #[error("resource {id} is active on several nodes ({}); name the node", .nodes.join(", "))]
    SeveralNodes { id: String, nodes: Vec<String> },
    #[error("Could not connect to the CIB: is the cluster running on this node?")]
    NotRunning,
    #[error(transparent)]
    Client(#[from] pacemaker_client::Error),
    /// A request to Pacemaker failed. `action` says which, as in "could not commit the changes".
    #[error("{action}: {}", .error.explained())]
    Request { action: String, error: pacemaker_client::Error },
    /// The error of an operation, for which this shell has no wording of its own.
    #[error("{0}{near}{force}", near = did_you_mean(.0.near.as_deref()), force = override_hint(.0))]
    Operation(Report),
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error("{program} exited with status {status}")]
    Program { program: String, status: i32 },
    /// An error in a file, a line or a program that could not be started.
    #[error("{place}: {error}")]
    In { place: String, error: Box<Error> },
}

fn did_you_mean(near: Option<&str>) -> String {
    near.map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default()
}

fn override_hint(report: &Report) -> &'static str {
    if report.open_flag().is_some() { "; to override this, use crm --force" } else { "" }
}

impl Error {
    pub(crate) fn usage(command: &str, form: impl Into<String>) -> Error {
        Error::Usage { command: command.into(), form: form.into() }
    }

    pub(crate) fn not_found(kind: &'static str, id: &str) -> Error {
        Error::NotFound { kind, id: id.into(), near: None }
    }

    pub(crate) fn request(action: impl Into<String>, error: pacemaker_client::Error) -> Error {
        Error::Request { action: action.into(), error }
    }

    pub(crate) fn at(place: impl ToString, error: impl Into<Error>) -> Error {
        Error::In { place: place.to_string(), error: Box::new(error.into()) }
    }
}

impl From<ClientFailure> for Error {
    fn from(failure: ClientFailure) -> Error {
        use admin::report::Common;
        use admin::resource::{HistoryReport, MoveReport};
        let report = match failure {
            ClientFailure::Cib(error) => return Error::request("could not change the configuration", error),
            ClientFailure::Report(report) => report,
        };
        if let Some(
            HistoryReport::NothingToCleanUp { resource } | HistoryReport::NothingToRefresh { resource },
        ) = report.kind()
        {
            return Error::NotFound { kind: "resource", id: resource.clone(), near: report.near.clone() };
        }
        match (report.kind(), report.kind()) {
            (Some(Common::IdNotFound { id, .. } | Common::IdOfOtherType { id, .. }), _) => {
                Error::NotFound { kind: "resource", id: id.clone(), near: report.near.clone() }
            }
            (_, Some(MoveReport::StoppedAndNoNode { resource_id })) => {
                Error::StoppedAndNoNode(resource_id.clone())
            }
            (_, Some(MoveReport::SeveralInstancesAndNoNode { resource_id, active, .. })) => {
                Error::SeveralNodes { id: resource_id.clone(), nodes: active.clone() }
            }
            _ => Error::Operation(report),
        }
    }
}
