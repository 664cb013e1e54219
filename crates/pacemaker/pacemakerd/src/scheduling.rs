//! The scheduler's interface as the daemon uses it.

use std::sync::Arc;

use base::iso8601::Zone;
use pacemaker_core::Level as LogLevel;
use scheduler::{Level, Schedule, Settings};
use xml::Document;

use crate::pe_inputs::Series;

/// The most scheduler messages that one run logs. They are repeated by every run for as long as their cause remains.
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
}

/// Runs the scheduler.
///
/// # Errors
/// If the scheduler fails.
pub fn schedule(cib: Arc<Document>, now_s: i64) -> Result<Answer, scheduler::Error> {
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
    Ok(Answer { graph: decision.graph_xml(), recheck_ms, series, most, log: log_lines(&decision) })
}

fn log_lines(schedule: &Schedule) -> Vec<(LogLevel, String)> {
    let level = |level| match level {
        Level::Situation | Level::Warning => LogLevel::Warning,
        Level::Error => LogLevel::Error,
    };
    let messages = schedule.messages().take(MESSAGES_MAX);
    let mut lines: Vec<_> = messages.map(|message| (level(message.level), message.text.clone())).collect();
    let more = schedule.messages().skip(MESSAGES_MAX).count();
    if more > 0 {
        lines.push((LogLevel::Warning, format!("Omitted {more} more messages; see crm_verify -LV")));
    }
    lines.extend(schedule.summary().into_iter().map(|line| {
        let prefix = if line.is_node_action() { " *" } else { "Actions:" };
        (LogLevel::Notice, format!("{prefix} {}", line.text))
    }));
    lines
}
