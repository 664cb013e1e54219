//! The scheduler's interface as the daemon uses it.

use std::collections::HashSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use base::iso8601::Zone;
use pacemaker_core::{Decisions, Level as LogLevel};
use scheduler::graph::SummaryLine;
use scheduler::{Level, Role, Schedule, Settings, Topic};
use xml::Document;

use crate::store::pe_inputs::Series;

/// The most scheduler messages that one run logs. Most are repeated by every run for as long as their cause remains.
const MESSAGES_MAX: usize = 100;

/// The result of a scheduler run.
#[derive(Debug)]
pub struct Answer {
    pub graph: Document,
    /// When to recheck, in ms from now.
    pub recheck_ms: Option<u64>,
    /// Whether it came with warnings or errors, and how many inputs of this kind are kept.
    pub series: Series,
    pub most: i64,
    /// The scheduler's messages and the transition summary.
    pub log: Vec<(LogLevel, String)>,
    pub news: Option<event_log::decision::Decision>,
}

/// The lines of the previous run that are logged only once. An old failure would otherwise look like a new one.
#[derive(Default)]
pub struct Logged(HashSet<String>);

/// Runs the scheduler.
///
/// # Errors
/// If the scheduler fails.
pub fn schedule(
    cib: Arc<Document>,
    now_s: i64,
    logged: &mut Logged,
    decisions: &mut Decisions,
) -> Result<Answer, scheduler::Error> {
    let options = Settings { now_s, zone: Zone::Local(sys::clock::utc_offset_s), ..Settings::default() };
    let decision = scheduler::schedule(cib, &options)?;
    let recheck_ms =
        decision.recheck_by().map(|at| u64::try_from(at - now_s).unwrap_or(0).saturating_mul(1000));
    let has = |levels: &[Level]| decision.messages().any(|message| levels.contains(&message.level));
    let series = if has(&[Level::Error]) {
        Series::Error
    } else if has(&[Level::Warning, Level::Situation]) {
        Series::Warning
    } else {
        Series::Input
    };
    let most = decision
        .state
        .config
        .options
        .text(series.option())
        .unwrap_or_default()
        .parse()
        .unwrap_or(series.default_max());
    let summary = decision.summary();
    // A bug in the description must not cost the cluster its transition.
    let news = catch_unwind(AssertUnwindSafe(|| decisions.next(&decision, &summary))).unwrap_or_default();
    Ok(Answer {
        news,
        graph: decision.graph_xml(),
        recheck_ms,
        series,
        most,
        log: log_lines(&decision, &summary, logged),
    })
}

fn log_lines(schedule: &Schedule, summary: &[SummaryLine], logged: &mut Logged) -> Vec<(LogLevel, String)> {
    let level = |level| match level {
        Level::Situation | Level::Warning => LogLevel::Warning,
        Level::Error => LogLevel::Error,
    };
    let previous = std::mem::take(&mut logged.0);
    let mut is_new = |text: &String| logged.0.insert(text.clone()) && !previous.contains(text);
    let messages =
        schedule.messages().filter(|message| message.topic != Topic::FailedAction || is_new(&message.text));
    let mut lines: Vec<_> = messages.map(|message| (level(message.level), message.text.clone())).collect();
    let more = lines.len().saturating_sub(MESSAGES_MAX);
    if more > 0 {
        lines.truncate(MESSAGES_MAX);
        lines.push((LogLevel::Warning, format!("Omitted {more} more messages; see crm_verify -LV")));
    }
    let conditions: Vec<_> = conditions(schedule).into_iter().filter(|(_, text)| is_new(text)).collect();
    lines.extend(conditions.into_iter().take(MESSAGES_MAX));
    lines.extend(summary.iter().map(|line| {
        let prefix = if line.is_node_action() { " *" } else { "Actions:" };
        (LogLevel::Notice, format!("{prefix} {}", line.text))
    }));
    lines
}

/// Lasting conditions for which the transition summary has no line.
fn conditions(Schedule { state, placement, .. }: &Schedule) -> Vec<(LogLevel, String)> {
    let primitives = || state.config.top_level.iter().flat_map(|top| state.config.primitives(*top));
    if !primitives().any(|primitive| state.is_controlled(primitive)) {
        return vec![(LogLevel::Notice, "No fencing will be done while no resource is managed".into())];
    }
    let mut lines = Vec::new();
    for index in primitives().filter(|index| state.is_controlled(*index) && placement.node(*index).is_none())
    {
        let resource = state.resource(index);
        if !resource.is_orphan && resource.role_limit != Some(Role::Stopped) {
            let text =
                format!("{} cannot run anywhere; see: relevo why {}", resource.id, resource.configured_id());
            lines.push((LogLevel::Info, text));
        }
    }
    lines
}
