//! The blocks of the status as every text display prints them.

use event_log::diagnosis::{Block, Cause, Step};
use health::{Health, Problem};
use status::Remedy;

use crate::{Describe, problem};

/// The most errors of an agent that a block shows.
const ERRORS_MAX: usize = 3;
/// The most causes in the one-line form of a block, and the most blocks in that of the health.
const INLINE_MAX: usize = 3;

/// A line of a block below its title. A display chooses only its colour and where it breaks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    pub label: &'static str,
    pub form: Form,
    pub text: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    Prose,
    AgentError,
    Command,
    /// Prose that may contain commands.
    Advice,
}

#[must_use]
pub fn step_line(step: &Step) -> String {
    match &step.note {
        Some(note) => format!("{}   ({note})", step.text),
        None => step.text.clone(),
    }
}

#[must_use]
pub fn step_lines(step: &Step, label: &'static str) -> Vec<Line> {
    let form = if step.is_command { Form::Command } else { Form::Advice };
    let mut lines = vec![Line { label, form, text: step.text.clone() }];
    if let Some(note) = &step.note {
        lines.push(Line { label: "         ", form: Form::Advice, text: format!("({note})") });
    }
    lines
}

/// The lines below the title.
#[must_use]
pub fn lines(block: &Block) -> Vec<Line> {
    let prose = |label, text| Line { label, form: Form::Prose, text };
    let mut lines = Vec::from_iter(block.causes.iter().map(|it| prose("Cause:   ", it.text.clone())));
    if block.omitted_causes > 0 {
        lines.push(prose("Cause:   ", format!("{} more: relevo doctor", block.omitted_causes)));
    }
    lines.extend(error_lines(&block.errors));
    lines.extend(block.change.iter().map(|it| prose("Preceded by: ", it.describe().english)));

    lines.extend(block.steps.iter().flat_map(|it| step_lines(it, "Next:    ")));
    lines.extend(block.last_resort.iter().flat_map(|it| step_lines(it, "Or:      ")));
    lines
}

/// The title and the first causes in one line.
#[must_use]
pub fn summary(block: &Block) -> String {
    let causes = Vec::from_iter(block.causes.iter().take(INLINE_MAX).map(|it| it.text.as_str()));
    if causes.is_empty() {
        block.title.english.clone()
    } else {
        format!("{} ({})", block.title, causes.join("; "))
    }
}

/// Whether the title names a fault, and not only the services that are down or moving.
pub(crate) fn has_fault_as_title(block: &Block) -> bool {
    !block.is_outage && !block.is_changing
}

/// The last of an agent's errors.
pub fn error_lines(errors: &[String]) -> impl Iterator<Item = Line> {
    let last = errors.iter().skip(errors.len().saturating_sub(ERRORS_MAX));
    last.map(|text| Line { label: "       > ", form: Form::AgentError, text: text.clone() })
}

/// Gives words to a block that has none.
pub(crate) fn complete(mut block: Block) -> Block {
    let Some(problem) = block.undiagnosed.take() else { return block };
    let words = problem::detail(&problem).map(|it| it.english);
    let text = problem.explanation.clone().or(words.clone());

    block.title = problem::summary(&problem);
    block.causes.extend(text.map(|text| Cause { text, node: problem.node, words }));
    block
}

/// The blocks that show the selected problems, the most severe first.
pub fn of_health(health: &Health, is_selected: impl Fn(&Problem) -> bool) -> Vec<Block> {
    let Some(diagnosis) = &health.diagnosis else {
        let selected = health.problems.iter().filter(|it| is_selected(it));
        return selected.map(|it| complete(Block::of_problem(it))).collect();
    };
    let selected = diagnosis.iter().filter(|it| it.problems.iter().any(&is_selected));
    selected.map(|it| it.block.clone()).collect()
}

/// The level and the most severe blocks in one line.
#[must_use]
pub fn health_summary(health: &Health) -> String {
    let level = health.level.name();
    let blocks = of_health(health, |_| true);
    let named: Vec<String> = blocks.iter().take(INLINE_MAX).map(summary).collect();
    match blocks.len() {
        0 if health.has_unknown_failover() => format!("{level} (failover is not checked at this size)"),
        0 if !health.accepted.is_empty() => format!("{level} (silenced problems: {})", health.accepted.len()),
        0 => level.into(),
        1..=INLINE_MAX => format!("{level}: {}", named.join("; ")),
        count => format!("{level}: {}; and {} more", named.join("; "), count - INLINE_MAX),
    }
}

#[must_use]
pub fn step(remedy: &Remedy) -> Step {
    let text = match remedy {
        // Unlike the command of pcs, this one probes the node first.
        Remedy::EndStandby(node) => format!("relevo drain {node} --undo"),
        _ => remedy.command(),
    };
    Step { text, is_command: !matches!(remedy, Remedy::Manual(_)), note: remedy.note().map(|it| it.english) }
}

/// The health in `relevo why`: that of the first of these resources with the blocks of all, or else that of the cluster.
#[must_use]
pub fn why_lines(health: &Health, ids: &[&str]) -> String {
    let Some(id) = ids.first() else { return format!("Health: {}\n", health_summary(health)) };
    let Some(level) = health.services.get(*id) else { return String::new() };

    let obstacles = health.failover_obstacles(ids.iter().copied());
    let is_relevant = |problem: &Problem| match &problem.resource {
        Some(id) => ids.contains(&id.as_str()),
        None => obstacles.iter().any(|it| it.is_like(problem)),
    };

    let mut text = format!("Health: {}\n", level.name());
    for block in of_health(health, is_relevant) {
        text += &format!("  {}\n", summary(&block));
        text.extend(block.steps.iter().map(|it| format!("    Next: {}\n", step_line(it))));
    }
    text
}
