//! The result of a fencer request: an execution status, an exit status and an exit reason.

use base::{ExitCode, OpStatus};
use fencer::{Outcome, exit};
use xml::Element;

/// Why fencing, or a request about it, failed; the text is the one that the tools print.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum FenceFailure {
    #[error("Operation now in progress")]
    Pending,
    #[error("Operation canceled")]
    Cancelled,
    #[error("Timer expired")]
    TimedOut,
    #[error("No such file or directory")]
    NotInstalled,
    #[error("Operation not supported")]
    Unsupported,
    #[error("Transport endpoint is not connected")]
    NotConnected,
    #[error("No such device")]
    NoDevice,
    #[error("Permission denied")]
    Denied,
    #[error("Invalid argument")]
    Invalid,
    #[error("Protocol error")]
    Protocol,
    #[error("No route to host")]
    Expired,
    #[error("No data available")]
    Failed,
}

/// Each failure with the legacy error code that old fencers send instead of a full result, and the tools' exit status.
const FAILURES: &[(FenceFailure, i32, ExitCode)] = &[
    (FenceFailure::Pending, 115, ExitCode::ERROR),
    (FenceFailure::Cancelled, 125, ExitCode::ERROR),
    (FenceFailure::TimedOut, 62, ExitCode::TIMEOUT),
    (FenceFailure::TimedOut, 110, ExitCode::TIMEOUT),
    (FenceFailure::NotInstalled, 2, ExitCode::NOSUCH),
    (FenceFailure::Unsupported, 95, ExitCode::UNIMPLEMENTED),
    (FenceFailure::Unsupported, 93, ExitCode::UNIMPLEMENTED),
    (FenceFailure::NotConnected, 107, ExitCode::DISCONNECT),
    (FenceFailure::NoDevice, 19, ExitCode::NOSUCH),
    (FenceFailure::Denied, 13, ExitCode::INSUFFICIENT_PRIV),
    (FenceFailure::Invalid, 22, ExitCode::SOFTWARE),
    (FenceFailure::Protocol, 71, ExitCode::PROTOCOL),
    (FenceFailure::Expired, 113, ExitCode::ERROR),
];

impl FenceFailure {
    /// The exit status for this failure.
    pub fn exit(self) -> ExitCode {
        FAILURES.iter().find(|(failure, ..)| *failure == self).map_or(ExitCode::ERROR, |(.., exit)| *exit)
    }

    fn of_errno(errno: i32) -> FenceFailure {
        let known = FAILURES.iter().find(|(_, number, _)| *number == errno);
        known.map_or(FenceFailure::Failed, |(failure, ..)| *failure)
    }
}

/// An unsuccessful result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FenceError {
    pub failure: FenceFailure,
    /// The reason given by the fencer or the agent.
    pub reason: Option<String>,
    /// The exit status of the agent, if it ran to its end.
    pub agent_exit: Option<i32>,
}

/// Classifies a failed action.
fn failure(outcome: &Outcome) -> FenceFailure {
    match (outcome.status, outcome.exit) {
        (OpStatus::Pending, _) => FenceFailure::Pending,
        (OpStatus::Cancelled, _) => FenceFailure::Cancelled,
        (OpStatus::Timeout, _) => FenceFailure::TimedOut,
        (OpStatus::NotSupported, _) => FenceFailure::Unsupported,
        (OpStatus::NotInstalled, _) => FenceFailure::NotInstalled,
        (OpStatus::NotConnected, _) => FenceFailure::NotConnected,
        (OpStatus::NoFenceDevice, _) => FenceFailure::NoDevice,
        (OpStatus::NoSecrets, _) | (OpStatus::Invalid, exit::INSUFFICIENT_PRIV) => FenceFailure::Denied,
        // Requests that run no agent: the exit status says what was wrong with them.
        (OpStatus::Invalid, exit::INVALID_PARAM) => FenceFailure::Invalid,
        (OpStatus::Invalid, exit::PROTOCOL) => FenceFailure::Protocol,
        (OpStatus::Invalid, exit::EXPIRED) => FenceFailure::Expired,
        _ => FenceFailure::Failed,
    }
}

/// The result that an element carries.
pub(super) fn outcome(element: Element<'_>) -> Result<(), FenceError> {
    let legacy = || element.attr("st_rc").and_then(|value| value.parse::<i32>().ok());
    let failure = match (Outcome::of(element), legacy()) {
        (Some(outcome), _) if outcome.is_success() => return Ok(()),
        (Some(outcome), _) => failure(&outcome),
        // Fencers before 2.1.3 send only an error code. "In progress" means that the request was accepted.
        (None, Some(0 | -115)) => return Ok(()),
        (None, Some(legacy)) => FenceFailure::of_errno(legacy.saturating_abs()),
        (None, None) => FenceFailure::Protocol,
    };
    let reason = element.attr("exit-reason").filter(|text| !text.is_empty()).map(str::to_string);
    let ended = Outcome::of(element).filter(|outcome| outcome.status == OpStatus::Done);
    Err(FenceError { failure, reason, agent_exit: ended.map(|outcome| outcome.exit) })
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use super::*;

    fn of(text: &str) -> Result<(), FenceError> {
        outcome(Document::parse(text).unwrap().root_element())
    }

    #[test]
    fn results_of_today_and_of_old_fencers() {
        assert_eq!(of("<r op-status='0' rc-code='0' st_rc='0'/>"), Ok(()));
        let exit = |text: &str| of(text).unwrap_err().failure.exit();
        assert_eq!(exit("<r op-status='10' rc-code='1' st_rc='-19'/>"), ExitCode::NOSUCH);
        assert_eq!(exit("<r op-status='2' rc-code='1'/>"), ExitCode::TIMEOUT);
        assert_eq!(exit("<r op-status='0' rc-code='1'/>"), ExitCode::ERROR);
        assert_eq!(exit("<r op-status='9' rc-code='2'/>"), ExitCode::SOFTWARE);
        assert_eq!(of("<r st_rc='-115'/>"), Ok(()));
        assert_eq!(exit("<r st_rc='-62'/>"), ExitCode::TIMEOUT);
        assert_eq!(exit("<r/>"), ExitCode::PROTOCOL);
    }

    #[test]
    fn the_reason_is_kept() {
        let error = of("<r op-status='10' rc-code='1' exit-reason='no device'/>").unwrap_err();
        assert_eq!(error.reason.as_deref(), Some("no device"));
    }
}
