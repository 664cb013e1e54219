//! The configuration history, as one step for each command.
//!
//! Pacemaker keeps a checkpoint for each write, and a command such as `relevo vip remove` writes several times. The states
//! between those writes are incomplete, so the history omits them. The event log tells which writes belong together.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::sync::Arc;
use std::time::SystemTime;

use admin::store::Purpose;
use admin::{Paths, checkpoint};
use event_log::{Entry, Event, Formatter};
use web::{Diff, LIVE, Revision, Revisions};
use xml::Document;

use crate::node::local;

/// The longest pause between two writes of one command. An interactive shell keeps its connection for longer.
const COMMAND_PAUSE_MAX_S: i64 = 600;
/// The same for writes whose connection is unknown, which are grouped by their author alone.
const GUESSED_PAUSE_MAX_S: i64 = 10;

/// Who has written the CIB.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Writer {
    user: String,
    client: String,
    node: String,
    connection: Option<String>,
}

#[derive(Debug, Clone)]
struct Write {
    writer: Writer,
    at_s: i64,
}

impl Write {
    fn is_by_controller(&self) -> bool {
        self.writer.client == web::CONTROLLER
    }

    fn has_purpose(&self, purpose: Purpose) -> bool {
        Purpose::of_client(&self.writer.client) == Some(purpose)
    }

    /// Whether `next`, the write right after this one, belongs to the same change of the cluster's nodes. The controller
    /// records such a change, whichever command has asked for it.
    fn shares_node_change(&self, next: &Write) -> bool {
        let pause_s = (next.at_s - self.at_s).abs();
        match (self.is_by_controller(), next.is_by_controller()) {
            (true, true) => pause_s <= GUESSED_PAUSE_MAX_S,
            (true, false) => pause_s <= COMMAND_PAUSE_MAX_S && next.has_purpose(Purpose::AfterNodeChange),
            (false, true) => pause_s <= COMMAND_PAUSE_MAX_S && self.has_purpose(Purpose::BeforeNodeRemoval),
            (false, false) => false,
        }
    }
}

/// A checkpoint or the current configuration.
struct Version {
    name: String,
    at_s: Option<i64>,
    /// Its epoch and its last write; `None` if it is damaged.
    stamp: Option<(u64, Write)>,
}

impl Version {
    fn epoch(&self) -> Option<u64> {
        self.stamp.as_ref().map(|(epoch, _)| *epoch)
    }
}

pub struct History<'a> {
    paths: &'a Paths,
    live: &'a Arc<Document>,
    /// Newest first.
    versions: Vec<Version>,
    /// The epochs at which a command had made some of its writes, but not all.
    halfway: Vec<Range<u64>>,
    formatter: Formatter,
}

impl<'a> History<'a> {
    /// `log` is the event log, oldest first.
    pub fn read(paths: &'a Paths, live: &'a Arc<Document>, log: &[Entry]) -> Result<History<'a>, String> {
        let mut versions = Vec::new();
        for (name, written_s) in files(paths)? {
            let cib = document(paths, live, &name).ok();
            let at_s = cib.as_deref().and_then(changed_s).or(written_s);
            let stamp = cib.and_then(|cib| stamp(&cib, at_s?));
            versions.push(Version { name, at_s, stamp });
        }

        let mut writes: BTreeMap<u64, Write> = versions.iter().filter_map(|it| it.stamp.clone()).collect();
        writes.extend(log.iter().filter_map(logged_write));
        // Greater epochs are those of an earlier cluster on this host.
        if let Some(current) = versions.first().and_then(Version::epoch) {
            writes.retain(|epoch, _| *epoch <= current);
        }
        Ok(History { paths, live, versions, halfway: halfway(&writes), formatter: Formatter::for_log(log) })
    }

    fn is_halfway(&self, version: &Version) -> bool {
        version.epoch().is_some_and(|epoch| self.halfway.iter().any(|epochs| epochs.contains(&epoch)))
    }

    /// The versions between commands, newest first. The file is also written without a change, when a node joins.
    fn complete(&self) -> Vec<&Version> {
        let mut found: Vec<_> = self.versions.iter().filter(|it| !self.is_halfway(it)).collect();
        found.dedup_by(|older, newer| older.epoch().is_some() && older.epoch() == newer.epoch());
        found
    }

    /// The step that leads to each of these versions from the next. A damaged checkpoint is listed without details.
    fn steps(&self, versions: &[&Version], count: usize) -> Vec<Revision> {
        let secrets = admin::agent::secrets(&self.paths.agents, self.live);
        let mut documents =
            versions.iter().map(|it| (*it, document(self.paths, self.live, &it.name).ok())).peekable();
        let mut steps = Vec::new();
        while steps.len() < count
            && let Some((version, cib)) = documents.next()
        {
            let previous =
                documents.peek().and_then(|(older, cib)| Some((older.name.as_str(), cib.as_deref()?)));
            let mut step = match cib {
                Some(cib) => Revision::new(&version.name, &cib, version.at_s, previous, &secrets),
                None => Revision { name: version.name.clone(), at_s: version.at_s, ..Revision::default() },
            };
            if let Some((_, changes)) = &mut step.previous {
                *changes = self.formatter.main_changes(changes);
            }
            steps.push(step);
        }
        steps
    }

    pub fn page(&self, number: usize) -> Revisions {
        let all = self.complete();
        let own = all.get(number.saturating_mul(Revisions::PAGE_SIZE)..).unwrap_or_default();
        Revisions {
            page: self.steps(own, Revisions::PAGE_SIZE),
            names: all.iter().map(|version| version.name.clone()).collect(),
        }
    }

    /// The command that follows a checkpoint, if the result of that command is still known.
    pub fn command_after(&self, checkpoint: &str) -> Option<Revision> {
        let start = self.versions.iter().find(|version| version.name == checkpoint)?;
        let all = self.complete();
        let index =
            all.iter().position(|version| version.epoch().is_some() && version.epoch() == start.epoch())?;
        let step = self.steps(all.get(index.checked_sub(1)?..=index)?, 1).pop()?;
        step.previous.is_some().then_some(step)
    }

    /// The configuration of a checkpoint, or the current one.
    pub fn document(&self, name: &str) -> Result<Arc<Document>, String> {
        document(self.paths, self.live, name)
    }

    /// Whether this checkpoint was written in the middle of a command.
    pub fn is_incomplete(&self, checkpoint: &str) -> bool {
        self.versions.iter().any(|version| version.name == checkpoint && self.is_halfway(version))
    }

    /// What restoring a checkpoint would revert.
    pub fn reverted_by(&self, checkpoint: &str) -> web::Reversal {
        let Some(target) = self.versions.iter().find(|version| version.name == checkpoint) else {
            return web::Reversal::default();
        };
        let is_later = |version: &&Version| version.name != checkpoint && version.epoch() != target.epoch();
        let later = self.versions.iter().take_while(is_later).filter(|version| !self.is_halfway(version));
        let mut versions: Vec<&Version> = later.collect();
        let count = versions.len();
        versions.push(target);
        web::Reversal { steps: self.steps(&versions, count), is_halfway: self.is_halfway(target) }
    }
}

fn stamp(cib: &Document, at_s: i64) -> Option<(u64, Write)> {
    let text = |name: &str| cib.attr(cib.root(), name).unwrap_or_default().to_string();
    let writer = Writer {
        user: text("update-user"),
        client: text("update-client"),
        node: text("update-origin"),
        connection: None,
    };
    Some((text("epoch").parse().ok()?, Write { writer, at_s }))
}

fn logged_write(entry: &Entry) -> Option<(u64, Write)> {
    let Event::Changed { user, client, node, connection, .. } = entry.event.clone() else { return None };
    let write = Write { writer: Writer { user, client, node, connection }, at_s: entry.at_ms / 1_000 };
    Some((entry.id.as_ref()?.parse().ok()?, write))
}

/// The epochs from each write up to the next one of the same command.
fn halfway(writes: &BTreeMap<u64, Write>) -> Vec<Range<u64>> {
    let mut latest: HashMap<&Writer, (u64, i64)> = HashMap::new();
    let mut found = Vec::new();
    for ((&epoch, write), (&next_epoch, next)) in writes.iter().zip(writes.iter().skip(1)) {
        if write.shares_node_change(next) {
            found.push(epoch..next_epoch);
        }
    }

    // The controller's writes are no command, so they must not absorb the commands between them.
    for (&epoch, write) in writes.iter().filter(|(_, write)| !write.is_by_controller()) {
        let limit_s =
            if write.writer.connection.is_some() { COMMAND_PAUSE_MAX_S } else { GUESSED_PAUSE_MAX_S };
        if let Some((earlier, earlier_s)) = latest.insert(&write.writer, (epoch, write.at_s))
            && (write.at_s - earlier_s).abs() <= limit_s
        {
            found.push(earlier..epoch);
        }
    }
    found
}

/// The name and time of the current configuration and of all checkpoints, newest first.
fn files(paths: &Paths) -> Result<Vec<(String, Option<i64>)>, String> {
    let seconds = |time: SystemTime| jiff::Timestamp::try_from(time).ok().map(|time| time.as_second());
    let checkpoints = checkpoint::list(paths)
        .map_err(|error| error.into_reports().iter().map(ToString::to_string).collect::<String>())?;
    let written = paths.cib_dir.join("cib.xml").metadata().and_then(|file| file.modified()).ok();
    let older = checkpoints.into_iter().rev().map(|one| (one.number, seconds(one.time)));
    Ok([(LIVE.to_string(), written.and_then(seconds))].into_iter().chain(older).collect())
}

/// When the configuration was changed. Its file may be younger, because it is also written when a node joins.
fn changed_s(cib: &Document) -> Option<i64> {
    local::last_written_s(cib.attr(cib.root(), "cib-last-written")?)
}

fn document(paths: &Paths, live: &Arc<Document>, name: &str) -> Result<Arc<Document>, String> {
    match name {
        LIVE => Ok(live.clone()),
        number => checkpoint::read(paths, number)
            .map(Arc::new)
            .map_err(|error| format!("checkpoint '{number:.20}': {error}")),
    }
}

pub fn diff(paths: &Paths, live: &Arc<Document>, [from, to]: [&str; 2]) -> Result<Diff, String> {
    let (all, old, new) = (files(paths)?, document(paths, live, from)?, document(paths, live, to)?);
    let mut secrets = admin::agent::secrets(&paths.agents, live);
    for cib in [&old, &new] {
        secrets.private.extend(admin::agent::secrets(&paths.agents, cib).private);
    }
    let revision = |name: &str, cib: &Document| {
        let written_s = all.iter().find(|(own, _)| own == name).and_then(|(_, at_s)| *at_s);
        Revision::new(name, cib, changed_s(cib).or(written_s), None, &secrets)
    };
    Ok(Diff::new([revision(from, &old), revision(to, &new)], &old, &new, &secrets))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// The writes to a CIB: the user (and after a colon the client, unless that is pcs), the connection if the event log has it, the time in seconds, and the resources afterwards.
    type Writes<'a> = [(&'a str, Option<&'a str>, u64, &'a str)];

    /// Stores each write but the last as the checkpoint with the number of its epoch, which begins at 1.
    fn with_history(writes: &Writes<'_>, test: impl FnOnce(History<'_>)) {
        let scratch = tempfile::tempdir().unwrap();
        let paths = Paths { cib_dir: scratch.path().to_owned(), ..Paths::default() };
        let mut log = Vec::new();
        let mut text = String::new();
        for (&(user, connection, at_s, ids), epoch) in writes.iter().zip(1..) {
            let (user, client) = user.split_once(':').unwrap_or((user, "pcs"));
            let resources: String =
                ids.split_whitespace().map(|id| format!("<primitive id='{id}'/>")).collect();
            text = format!(
                "<cib epoch='{epoch}' update-user='{user}' update-client='{client}' update-origin='n1'><configuration>\
                 <resources>{resources}</resources></configuration><status/></cib>"
            );
            let name = if epoch == writes.len() { "cib.xml".into() } else { format!("cib-{epoch}.raw") };
            let path = paths.cib_dir.join(name);
            std::fs::write(&path, &text).unwrap();
            let time = SystemTime::UNIX_EPOCH + Duration::from_secs(at_s);
            std::fs::File::open(&path).unwrap().set_modified(time).unwrap();

            if let Some(connection) = connection {
                let line = format!(
                    r#"{{"at_ms":{at_s}000,"event":"changed","id":"{epoch}","user":"{user}","client":"{client}","node":"n1","changes":[],"connection":"{connection}"}}"#
                );
                log.push(Entry::read(&line).unwrap());
            }
        }
        let live = Arc::new(Document::parse(&text).unwrap());
        test(History::read(&paths, &live, &log).unwrap());
    }

    /// Each step as its author, the checkpoint that undoes it, and its changes.
    fn rows(steps: &[Revision]) -> Vec<String> {
        let row = |step: &Revision| match &step.previous {
            Some((before, changes)) => format!("{} {before}: {}", step.user, changes.join(", ")),
            None => step.user.clone(),
        };
        steps.iter().map(row).collect()
    }

    /// A slow command of three writes, during which the controller writes too, and a second command right after it.
    const SLOW: &Writes<'static> = &[
        ("root", Some("c1"), 100, "a b"),
        ("ana", Some("c2"), 200, "a"),
        ("hacluster", None, 230, "a"),
        ("ana", Some("c2"), 290, ""),
        ("ana", Some("c3"), 291, "c"),
    ];

    #[test]
    fn a_command_is_one_step_however_long_it_takes() {
        with_history(SLOW, |history| {
            let expected =
                ["ana 4: primitive c created", "ana 1: primitive a removed, primitive b removed", "root"];
            assert_eq!(rows(&history.page(0).page), expected);
            assert!(history.page(usize::MAX).page.is_empty());
        });
    }

    #[test]
    fn without_the_event_log_close_writes_of_one_author_are_one_step() {
        let writes = [
            ("root", None, 100, ""),
            ("ana", None, 200, "a"),
            ("ana", None, 203, "a b"),
            ("ana", None, 300, "b"),
        ];
        with_history(&writes, |history| {
            let expected =
                ["ana 3: primitive a removed", "ana 1: primitive a created, primitive b created", "root"];
            assert_eq!(rows(&history.page(0).page), expected);
        });
    }

    #[test]
    fn a_restore_reverts_all_later_commands() {
        with_history(SLOW, |history| {
            let reversal = history.reverted_by("1");
            assert_eq!(rows(&reversal.steps), rows(&history.page(0).page[..2]));
            assert!(!reversal.is_halfway);
            assert!(history.reverted_by("2").is_halfway);
            assert_eq!(
                ["1", "2", "3", "4"].map(|name| history.is_incomplete(name)),
                [false, true, true, false]
            );
        });
    }

    #[test]
    fn an_undo_concerns_the_whole_next_command() {
        with_history(SLOW, |history| {
            let after = |name| history.command_after(name).map(|step| step.name);
            assert_eq!(["1", "2", "4", LIVE].map(after), [Some("4".into()), None, Some(LIVE.into()), None]);
        });
    }

    #[test]
    fn a_damaged_checkpoint_is_listed_but_cannot_be_compared() {
        with_history(SLOW, |history| {
            let History { paths, live, .. } = history;
            std::fs::write(paths.cib_dir.join("cib-4.raw"), "<cib").unwrap();
            let page = History::read(paths, live, &[]).unwrap().page(0).page;
            assert!(page.iter().any(|step| step.name == "4" && step.previous.is_none()));

            assert!(diff(paths, live, ["3", LIVE]).is_ok());
            for name in ["4", "9", "", "../cib"] {
                assert!(diff(paths, live, [name, LIVE]).is_err(), "{name}");
            }
        });
    }

    #[test]
    fn commands_between_two_writes_of_the_controller_keep_their_steps() {
        let writes = [
            ("hacluster:crmd", None, 100, ""),
            ("hacluster:crmd", None, 101, "a"),
            ("ana", Some("c1"), 102, "a b"),
            ("hacluster:crmd", None, 104, "a b c"),
        ];
        with_history(&writes, |history| {
            let expected = ["hacluster 3: primitive c created", "ana 2: primitive b created", "hacluster"];
            assert_eq!(rows(&history.page(0).page), expected);
        });
    }

    #[test]
    fn a_change_of_the_nodes_is_one_step_with_the_other_writes_of_its_command() {
        let writes = [
            ("root", Some("c1"), 100, ""),
            ("hacluster:crmd", None, 200, "a"),
            ("ana:web-ui node-change", Some("c2"), 240, "a b"),
            ("eva:relevo vip node-removal", Some("c3"), 250, "a"),
            ("hacluster:crmd", None, 290, ""),
        ];
        with_history(&writes, |history| {
            let expected = [
                "hacluster 3: primitive a removed, primitive b removed",
                "ana 1: primitive a created, primitive b created",
                "root",
            ];
            assert_eq!(rows(&history.page(0).page), expected);
        });
    }
}
