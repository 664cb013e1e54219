//! The commands that show the event log.

use cib_model::resource::Resource;
use event_log::{Entry, Event, Formatter};
use regex_lite::Regex;

use super::{HistoryError, period};
use crate::Error;
use crate::output::say;
use crate::shell::Shell;

/// An entry of the event log with its text.
pub(super) struct Line {
    pub entry: Entry,
    text: String,
}

/// The events in the chosen period, oldest first.
pub(super) fn read(shell: &Shell) -> Result<Vec<Line>, Error> {
    let session = &shell.state.history;
    if session.report.is_some() {
        return Err(HistoryError::EventsOfReport.into());
    }
    let entries = event_log::in_order(snapshot::log_files::entries().map_err(HistoryError::Unreadable)?);
    // The text of an entry depends on the earlier ones, so all are formatted.
    let mut formatter = Formatter::default();
    let lines = entries.into_iter().map(|entry| Line { text: formatter.format(&entry), entry });
    let is_shown = |line: &Line| {
        !line.entry.event.is_internal()
            && session.period.contains(line.entry.at_ms)
            && !session.excluded.iter().any(|pattern| pattern.is_match(&line.text))
    };
    Ok(lines.filter(is_shown).collect())
}

pub(super) fn text(shell: &Shell, is_wanted: impl Fn(&Entry) -> bool) -> Result<String, Error> {
    let lines = read(shell)?.into_iter().filter(|line| is_wanted(&line.entry));
    Ok(lines.map(|line| format!("{} {}\n", period::format(line.entry.at_ms), line.text)).collect())
}

fn compile(pattern: &str, whole: &str) -> Result<Regex, HistoryError> {
    Regex::new(whole).map_err(|error| HistoryError::BadPattern { pattern: pattern.into(), error })
}

/// Patterns that each match a whole name, or a name followed by `suffix`.
fn name_patterns(words: &[String], suffix: &str) -> Result<Vec<Regex>, HistoryError> {
    words.iter().map(|word| compile(word, &format!("^(?:{word})(?:{suffix})?$"))).collect()
}

pub(super) fn all(shell: &mut Shell, _: &[String]) -> Result<(), Error> {
    shell.page(&text(shell, |_| true)?)
}

fn node_of(event: &Event) -> Option<&str> {
    match event {
        Event::Started { node }
        | Event::Stopped { node }
        | Event::Joined { node }
        | Event::Left { node }
        | Event::Crashed { node }
        | Event::Stalled { node }
        | Event::Lost { node, .. }
        | Event::Found { node, .. }
        | Event::Attribute { node, .. }
        | Event::Check { node, .. }
        | Event::Connections { node, .. }
        | Event::FencingRequested { node, .. }
        | Event::AgentOutput { node, .. }
        | Event::Fenced { node, .. }
        | Event::Operation { node, .. }
        | Event::Changed { node, .. } => Some(node),
        _ => None,
    }
}

pub(super) fn of_nodes(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    // A node may be given without its domain.
    let patterns = name_patterns(words, r"\..*")?;
    let matches = |node: &str| patterns.iter().any(|pattern| pattern.is_match(node));
    shell.page(&text(shell, |entry| words.is_empty() || node_of(&entry.event).is_some_and(matches))?)
}

pub(super) fn of_resources(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let mut words = words.to_vec();
    // The history is also available while the cluster is stopped.
    if let Ok((_, cib)) = shell.load() {
        let members = words.iter().filter_map(|id| Resource::find(&cib, id)).flat_map(Resource::primitives);
        let members: Vec<String> = members.map(|member| regex_lite::escape(member.id())).collect();
        words.extend(members);
    }
    let patterns = name_patterns(&words, r":\d+")?;
    let matches = |id: &String| patterns.iter().any(|pattern| pattern.is_match(id));
    shell.page(&text(shell, |entry| match &entry.event {
        Event::Found { resource, .. }
        | Event::AgentOutput { resource, .. }
        | Event::Operation { resource, .. } => matches(resource),
        Event::Lost { resources, .. } => resources.keys().any(matches),
        _ => false,
    })?)
}

pub(super) fn exclude(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let excluded = &mut shell.state.history.excluded;
    match words.first().map(String::as_str) {
        None => excluded.iter().for_each(|pattern| say(pattern.as_str())),
        Some("clear") => excluded.clear(),
        Some(pattern) => excluded.push(compile(pattern, pattern)?),
    }
    Ok(())
}
