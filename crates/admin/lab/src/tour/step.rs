//! The steps of which the tour consists.

use super::check::Check;
use super::client::Protocol;
use super::screen::Excerpt;
use super::terminal::Typing;
use std::time::Duration;

/// What a step does.
#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    /// A command line in a host.
    Run(&'static str, &'static str),
    /// The same, on a terminal, with what is typed into it.
    Type(&'static str, &'static str, &'static [Typing]),
    /// A command of the lab itself.
    Lab(&'static [&'static str]),
}

/// Which stacks a step is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum On {
    Both,
    /// Relevo only, for steps where its tools are meant to do more than upstream's.
    Ours,
    Upstream,
}

/// One step of the tour.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    pub(super) action: Action,
    pub(super) check: Check,
    /// How long the check is repeated until it passes; output checks repeat the command.
    pub(super) wait_timeout: Duration,
    /// If set, the virtual IP's downtime is measured and listed in the summary under this name.
    pub(super) measured: Option<(&'static str, Protocol)>,
    /// If set, the overview shows the command, with this part of its output.
    pub(super) excerpt: Option<Excerpt>,
    pub(super) on: On,
    /// Later steps depend on this one, so the tour ends if it fails.
    pub(super) essential: bool,
}

pub(super) struct Section {
    pub(super) title: &'static str,
    pub(super) steps: Vec<Step>,
}

pub(super) const fn step(action: Action, check: Check) -> Step {
    Step {
        action,
        check,
        wait_timeout: Duration::ZERO,
        measured: None,
        excerpt: None,
        on: On::Both,
        essential: false,
    }
}

pub(super) const fn run(host: &'static str, line: &'static str, check: Check) -> Step {
    step(Action::Run(host, line), check)
}

pub(super) const fn typed(
    host: &'static str,
    line: &'static str,
    typing: &'static [Typing],
    check: Check,
) -> Step {
    step(Action::Type(host, line, typing), check)
}

/// A step whose check may take some time to become true.
pub(super) const fn until(host: &'static str, line: &'static str, seconds: u64, check: Check) -> Step {
    let wait_timeout = Duration::from_secs(seconds);
    Step { wait_timeout, ..step(Action::Run(host, line), check) }
}

/// A step that moves the virtual IP and measures its downtime.
pub(super) const fn moved(name: &'static str, action: Action, check: Check) -> Step {
    let wait_timeout = Duration::from_secs(60);
    Step { wait_timeout, measured: Some((name, Protocol::Ping)), ..step(action, check) }
}

/// A step that later steps depend on.
pub(super) const fn essential(step: Step) -> Step {
    Step { essential: true, ..step }
}

pub(super) const fn only(on: On, step: Step) -> Step {
    Step { on, ..step }
}
