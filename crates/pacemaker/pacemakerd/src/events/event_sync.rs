//! Fetches the events that this node missed from the first of its peers, so that all nodes have the same event log.

use std::fs::File;
use std::io::{BufRead, BufReader, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use base::NodeId;
use event_log::{Entry, Event};
use sys::background::Lookup;
use xml::{Document, Element};

/// Task name of these messages. Upstream Pacemaker ignores unknown tasks.
const TASK: &str = "relevo_story";
/// Bytes read from the end of the file: about 1,500 entries.
const LATEST_BYTES: u64 = 256 << 10;

/// From the last entry of an earlier daemon to the start of this one, in ms since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Gap {
    pub since_ms: i64,
    pub until_ms: i64,
}

impl Gap {
    /// `None` if the disk hangs.
    pub fn before(now_ms: i64, file: &Path) -> Option<Gap> {
        static LAST: Lookup<PathBuf, Option<i64>> = Lookup::new();
        let last = LAST.current(file.into(), |file| latest(file).iter().map(|entry| entry.at_ms).max())?;
        Some(Gap { since_ms: last.unwrap_or(0), until_ms: now_ms })
    }

    /// Reads the entries of this gap from the disk, and builds the answer.
    pub fn answer(self, file: &Path) -> String {
        let mut answer = Document::new(TASK);
        let root = answer.root();
        answer.set_attr(root, "crm_task", TASK);
        for entry in latest(file) {
            let is_news = !matches!(entry.event, Event::Started { .. });
            if is_news && self.since_ms < entry.at_ms && entry.at_ms < self.until_ms {
                answer.append_with(root, "entry", &[("line", &entry.to_line())]);
            }
        }
        answer.to_text()
    }

    /// Builds the request to the node with this id.
    pub fn question(self, node: NodeId) -> Document {
        let mut message = Document::new(TASK);
        let root = message.root();
        message.set_attr(root, "crm_task", TASK);
        message.set_attr(root, "node", &node.to_string());
        message.set_attr(root, "since_ms", &self.since_ms.to_string());
        message.set_attr(root, "until_ms", &self.until_ms.to_string());
        message
    }

    /// The gap requested by a message addressed to node `own`.
    fn asked(message: Element<'_>, own: NodeId) -> Option<Gap> {
        let number = |name: &str| message.attr(name)?.parse::<i64>().ok();
        let is_own = number("node") == Some(i64::from(own.0));
        is_own.then_some(Gap { since_ms: number("since_ms")?, until_ms: number("until_ms")? })
    }
}

/// How to handle an event sync message.
pub enum SyncAction {
    /// Send [`Gap::answer`] to the requester.
    Answer(Gap),
    /// Append these to the local event log.
    Entries(Vec<Entry>),
    /// The sender announces an event that has just happened.
    Announced(Box<Entry>),
}

/// The message that announces an event. An earlier release reads it as an answer without entries.
pub fn announcement(entry: &Entry) -> String {
    let mut message = Document::new(TASK);
    message.set_attr(message.root(), "crm_task", TASK);
    message.set_attr(message.root(), "announced", &entry.to_line());
    message.to_text()
}

/// Parses a message; `None` if it is of another kind or not for this node.
pub fn read(message: Element<'_>, own: NodeId) -> Option<SyncAction> {
    if message.attr("crm_task") != Some(TASK) {
        return None;
    }
    if let Some(line) = message.attr("announced") {
        return Some(SyncAction::Announced(Box::new(Entry::read(line)?)));
    }
    if let Some(gap) = Gap::asked(message, own) {
        return Some(SyncAction::Answer(gap));
    }
    let lines = message.children_named("entry").filter_map(|entry| entry.attr("line"));
    Some(SyncAction::Entries(
        lines.filter_map(Entry::read).map(|entry| Entry { is_late: true, ..entry }).collect(),
    ))
}

fn latest(file: &Path) -> Vec<Entry> {
    let open = || {
        let mut file = File::open(file)?;
        let start = file.metadata()?.len().saturating_sub(LATEST_BYTES);
        file.seek(SeekFrom::Start(start))?;
        Ok::<File, std::io::Error>(file)
    };
    let Ok(file) = open() else { return Vec::new() };
    // The first line may be partial, and is then skipped.
    let lines = BufReader::new(file).split(b'\n').map_while(Result::ok);
    lines.filter_map(|line| Entry::read(std::str::from_utf8(&line).ok()?)).collect()
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use super::*;

    #[test]
    fn a_returning_node_receives_missed_events() {
        let file = std::env::temp_dir().join(format!("relevo-missed-{}", std::process::id()));
        let node = || "n1".to_string();
        let entry = |at_ms, event| Entry::new(at_ms, event).to_line() + "\n";
        let all = [
            entry(10, Event::Joined { node: node() }),
            entry(20, Event::Left { node: "<n2>\"".into() }),
            entry(30, Event::Started { node: node() }),
            entry(40, Event::Quorum { has: false }),
            entry(50, Event::Quorum { has: true }),
        ];
        std::fs::write(&file, all.concat()).unwrap();
        assert_eq!(Gap::before(99, &file), Some(Gap { since_ms: 50, until_ms: 99 }));

        let question = Gap { since_ms: 10, until_ms: 50 }.question(NodeId(3));
        let sent = Document::parse(&question.to_text()).unwrap();
        assert!(
            matches!(read(sent.root_element(), NodeId(4)), Some(SyncAction::Entries(none)) if none.is_empty()),
            "it is for another node"
        );
        let Some(SyncAction::Answer(gap)) = read(sent.root_element(), NodeId(3)) else { panic!("no answer") };
        let sent = Document::parse(&gap.answer(&file)).unwrap();
        let Some(SyncAction::Entries(entries)) = read(sent.root_element(), NodeId(1)) else {
            panic!("no entries")
        };
        let told: Vec<(i64, bool)> = entries.iter().map(|entry| (entry.at_ms, entry.is_late)).collect();
        assert_eq!(told, [(20, true), (40, true)]);
        assert_eq!(entries[0].event, Event::Left { node: "<n2>\"".into() });
        let other = Document::parse("<x crm_task='quit'/>").unwrap();
        assert!(read(other.root_element(), NodeId(1)).is_none());
        std::fs::remove_file(&file).unwrap();
    }
}
