//! Services of this host, through `systemctl`.

use sys::child::Child;

use crate::dry_run::{self, Event};
use crate::report::phrases;
use crate::{Error, program, reports};

phrases! {
    pub enum Action {
        Start = "start",
        Stop = "stop",
        Enable = "enable",
        Disable = "disable",
    }
}

impl Action {
    /// The present and the past participle.
    pub fn participles(self) -> (&'static str, &'static str) {
        match self {
            Action::Start => ("Starting", "started"),
            Action::Stop => ("Stopping", "stopped"),
            Action::Enable => ("Enabling", "enabled"),
            Action::Disable => ("Disabling", "disabled"),
        }
    }
}

reports! {
    pub enum ServiceReport {
        Started { action: Action, service: String } = ServiceActionStarted("{} {service}...", action.participles().0),
        Succeeded { action: Action, service: String } = ServiceActionSucceeded("{service} {}", action.participles().1),
        SucceededOn { action: Action, service: String, node: String } =
            ServiceActionSucceeded("{node}: {service} {}", action.participles().1),
        Skipped { action: Action, service: String, node: String, reason: String } =
            ServiceActionSkipped("{node}: not {} {service}: {reason}", action.participles().0.to_lowercase()),
        Failed { action: Action, service: String, reason: String } = ServiceActionFailed("Unable to {action} {service}: {reason}"),
    }
}

/// # Errors
/// When the service manager refuses. A dry run only checks that the service exists.
pub fn run(action: Action, service: &str) -> Result<(), Error> {
    let failed = |reason| Error::failed(ServiceReport::Failed { action, service: service.into(), reason });
    let verb = if dry_run::is_on() { "is-enabled".into() } else { action.to_string() };
    let output = program::output(sys::service::systemctl(&[&verb, service]));
    let output = output.map_err(|error| failed(format!("systemctl: {error}")))?;
    if dry_run::is_on() {
        if matches!(output.stdout.trim(), "" | "not-found") {
            return Err(failed(format!("{service}.service does not exist")));
        }
        dry_run::note(dry_run::calls::service_effect(&action.to_string(), service));
        match (action, service) {
            (Action::Start, "pacemaker") => dry_run::expect(Event::Joins(None)),
            (Action::Stop, "pacemaker" | "corosync") => dry_run::expect(Event::Leaves(None)),
            _ => {}
        }
    } else if output.code != 0 {
        let mut reason = output.stderr.trim().to_string();
        // The service manager reports only an exit status.
        if (action, service) == (Action::Start, "corosync")
            && let Ok(check) = program::run("corosync", &["-t"])
            && check.code != 0
        {
            reason = format!("{reason}\n'corosync -t' reports: {}", check.output());
        }
        return Err(failed(reason));
    }
    Ok(())
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    Active,
    Enabled,
    Disabled,
}

/// A running query about several services. The caller can do other work before it needs the result.
#[derive(Debug)]
pub struct Query {
    expected: &'static str,
    count: usize,
    child: Option<Child>,
}

impl Query {
    pub fn start(state: State, services: &[&str]) -> Query {
        let (verb, expected) = match state {
            State::Active => ("is-active", "active"),
            State::Enabled => ("is-enabled", "enabled"),
            State::Disabled => ("is-enabled", "disabled"),
        };
        let spawn = sys::service::systemctl(&[&[verb], services].concat()).in_foreground();
        Query { expected, count: services.len(), child: program::start(&spawn).ok().flatten() }
    }

    /// For each service, whether it is in the state.
    pub fn finish(self) -> Vec<bool> {
        let output = self.child.and_then(|child| child.finish(sys::service::QUERY_TIMEOUT).ok());
        let text = output.map(|output| output.stdout_text()).unwrap_or_default();
        let mut lines = text.lines().map(|line| line.trim() == self.expected);
        (0..self.count).map(|_| lines.next().unwrap_or(false)).collect()
    }
}

/// Whether any of these services is in the state.
pub fn any(state: State, services: &[&str]) -> bool {
    Query::start(state, services).finish().contains(&true)
}
