//! The configuration history, as one step for each command.
//!
//! Pacemaker keeps a checkpoint for each write, and a command such as `relevo vip remove` writes several times. Each write names
//! its command, and the event log records that. The states between the writes of a command are incomplete, so the history omits
//! them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::SystemTime;

use admin::{Error, Paths, checkpoint};
use event_log::{Entry, Event, Formatter};
use pacemaker_client::command::{self, Purpose, Value};
use web::{Diff, LIVE, Revision, Revisions};
use xml::Document;

use crate::node::local;

/// What the writes of one command have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Name<'a> {
    /// The client chooses the id, so it counts only together with the user.
    Command { user: &'a str, id: u64 },
    /// The client has named no command.
    Connection(&'a str),
}

/// A write, as the event log has it.
#[derive(Debug, Clone, Copy)]
struct Write<'a> {
    client: &'a str,
    name: Name<'a>,
    purpose: Option<Purpose>,
}

/// A checkpoint or the current configuration.
struct Version {
    name: String,
    at_s: Option<i64>,
    /// `None` if it is damaged.
    epoch: Option<u64>,
    /// The program that has made its last write.
    client: String,
    /// The other checkpoints with the same epoch. The file is also written without a change, when a node joins.
    aliases: Vec<String>,
}

/// One row of the history.
#[derive(Default)]
struct Command<'a> {
    /// Several if this node has no checkpoint between them.
    names: BTreeSet<Name<'a>>,
    /// The indexes of the versions that it has written, newest first. Never empty.
    written: Vec<usize>,
    purpose: Option<Purpose>,
}

impl Command<'_> {
    /// The index of the version before its first write.
    fn start(&self) -> usize {
        self.written.last().map_or(0, |first| first + 1)
    }
}

pub struct History<'a> {
    paths: &'a Paths,
    live: &'a Arc<Document>,
    /// Newest first.
    versions: Vec<Version>,
    /// By their last writes, newest first.
    commands: Vec<Command<'a>>,
    formatter: Formatter,
}

impl<'a> History<'a> {
    /// `log` is the event log, oldest first.
    pub fn read(paths: &'a Paths, live: &'a Arc<Document>, log: &'a [Entry]) -> Result<History<'a>, String> {
        let mut versions: Vec<Version> = Vec::new();
        for (name, written_s) in files(paths)? {
            let cib = document(paths, live, &name).ok();
            let stamp = |name| cib.as_deref().and_then(|cib| cib.attr(cib.root(), name));
            let epoch = stamp("epoch").and_then(|text| text.parse().ok());
            if let Some(newer) = versions.last_mut().filter(|it| epoch.is_some() && it.epoch == epoch) {
                newer.aliases.push(name);
                continue;
            }

            let at_s = cib.as_deref().and_then(changed_s).or(written_s);
            let client = stamp("update-client").unwrap_or_default().to_string();
            versions.push(Version { name, at_s, epoch, client, aliases: Vec::new() });
        }

        let commands = commands(&versions, &log.iter().filter_map(logged_write).collect());
        Ok(History { paths, live, versions, commands, formatter: Formatter::for_log(log) })
    }

    fn index_of(&self, checkpoint: &str) -> Option<usize> {
        let is_meant =
            |it: &Version| it.name == checkpoint || it.aliases.iter().any(|name| name == checkpoint);
        self.versions.iter().position(is_meant)
    }

    fn version(&self, index: usize) -> Option<Arc<Document>> {
        document(self.paths, self.live, &self.versions.get(index)?.name).ok()
    }

    /// The configuration after the last of these writes, preceded by the same without any of them. Other commands may have
    /// written in between; their changes are in both.
    ///
    /// `None` if a checkpoint is missing or damaged, and an error if another command has changed the same object.
    fn difference(&self, written: &[usize]) -> Option<Result<(Document, Arc<Document>), Error>> {
        let mut runs = written.chunk_by(|newer, older| newer + 1 == *older);
        let ends = |run: &[usize]| self.version(run.last()? + 1).zip(self.version(*run.first()?));

        let (before, after) = ends(runs.next()?)?;
        let mut without = Arc::unwrap_or_clone(before);
        for run in runs {
            let (before, after) = ends(run)?;
            match procedures::undo::reverted(&before, &after, &without) {
                Ok(reverted) => without = reverted,
                Err(conflict) => return Some(Err(conflict)),
            }
        }
        Some(Ok((without, after)))
    }

    /// The rows of these commands, for their writes that are newer than the version at `limit`. A damaged checkpoint is listed without
    /// details.
    fn revisions<'c>(&self, commands: impl Iterator<Item = &'c Command<'c>>, limit: usize) -> Vec<Revision> {
        let secrets = admin::agent::secrets(&self.paths.agents, self.live);
        let mut revisions = Vec::new();
        for command in commands {
            let written = &command.written[..command.written.partition_point(|index| *index < limit)];
            let Some((&last, &first)) = written.first().zip(written.last()) else { continue };
            let Version { name, at_s, .. } = &self.versions[last];

            let (before, after) = match self.difference(written) {
                Some(Ok((before, after))) => (Some(Arc::new(before)), Some(after)),
                // Its changes cannot be told from those of the other command, so both are shown.
                Some(Err(_)) => (self.version(first + 1), self.version(last)),
                None => (None, self.version(last)),
            };
            let previous = self.versions.get(first + 1).map(|it| it.name.as_str()).zip(before.as_deref());
            let mut revision = match after {
                Some(cib) => Revision::new(name, &cib, *at_s, previous, &secrets),
                None => Revision { name: name.clone(), at_s: *at_s, ..Revision::default() },
            };

            if let Some((_, changes)) = &mut revision.previous {
                *changes = self.formatter.main_changes(changes);
            }
            revisions.push(Revision { purpose: command.purpose, ..revision });
        }
        revisions
    }

    pub fn page(&self, number: usize) -> Revisions {
        let own = self.commands.iter().skip(number.saturating_mul(Revisions::PAGE_SIZE));
        let results = self.commands.iter().filter_map(|command| command.written.first());
        Revisions {
            page: self.revisions(own.take(Revisions::PAGE_SIZE), usize::MAX),
            names: results.map(|index| self.versions[*index].name.clone()).collect(),
        }
    }

    /// The command whose first write follows a checkpoint. The controller's writes are no command.
    fn begun_after(&self, checkpoint: &str) -> Option<&Command<'a>> {
        let index = self.index_of(checkpoint)?;
        let command = self.commands.iter().find(|command| command.start() == index)?;
        (self.versions[*command.written.first()?].client != web::CONTROLLER).then_some(command)
    }

    /// The row of the command that follows a checkpoint.
    pub fn command_after(&self, checkpoint: &str) -> Option<Revision> {
        self.revisions(self.begun_after(checkpoint).into_iter(), usize::MAX).pop()
    }

    /// The configuration without and with the command that follows a checkpoint, if both are still known.
    pub fn difference_after(&self, checkpoint: &str) -> Option<Result<(Document, Arc<Document>), Error>> {
        self.difference(&self.begun_after(checkpoint)?.written)
    }

    /// Whether this checkpoint was written in the middle of a command.
    pub fn is_incomplete(&self, checkpoint: &str) -> bool {
        let Some(index) = self.index_of(checkpoint) else { return false };
        self.commands
            .iter()
            .any(|it| it.written.first().is_some_and(|last| *last < index) && index < it.start())
    }

    /// What restoring a checkpoint would revert.
    pub fn reverted_by(&self, checkpoint: &str) -> web::Reversal {
        let Some(index) = self.index_of(checkpoint) else { return web::Reversal::default() };
        web::Reversal {
            steps: self.revisions(self.commands.iter(), index),
            is_halfway: self.is_incomplete(checkpoint),
        }
    }
}

/// A write with its epoch.
fn logged_write(entry: &Entry) -> Option<(u64, Write<'_>)> {
    let Event::Changed { user, client, connection, command, .. } = &entry.event else { return None };
    let command = command.as_deref().and_then(command::Command::decode);
    let name = match command {
        Some(command) => Name::Command { user, id: command.id },
        None => Name::Connection(connection.as_deref()?),
    };
    Some((
        entry.id.as_ref()?.parse().ok()?,
        Write { client, name, purpose: command.and_then(|it| it.purpose) },
    ))
}

/// Groups the versions by the commands that have written them. One of which the event log says nothing stands alone.
fn commands<'a>(versions: &[Version], log: &BTreeMap<u64, Write<'a>>) -> Vec<Command<'a>> {
    let mut commands: Vec<Command<'a>> = Vec::new();
    for (index, version) in versions.iter().enumerate() {
        let writes = writes_of(version, versions.get(index + 1), log);
        let mut own = Command {
            names: writes.iter().map(|write| write.name).collect(),
            written: vec![index],
            purpose: writes.last().and_then(|write| write.purpose),
        };

        // The controller records the members and its version in several writes.
        let is_by_controller = |index: usize| versions[index].client == web::CONTROLLER;
        let continues_controller = |newer: &Command<'_>| {
            newer.start() == index && is_by_controller(index) && is_by_controller(index - 1)
        };
        let is_same =
            |newer: &mut Command<'a>| !newer.names.is_disjoint(&own.names) || continues_controller(newer);
        let same: Vec<Command<'a>> = commands.extract_if(.., is_same).collect();
        for newer in same {
            own.names.extend(newer.names);
            own.written.extend(newer.written);
            own.purpose = own.purpose.or(newer.purpose);
        }

        own.written.sort_unstable();
        commands.push(own);
    }

    commands.sort_by_key(|command| command.written.first().copied());
    commands
}

/// The logged writes that lead to a version from the one before it, oldest first.
fn writes_of<'a>(
    version: &Version,
    older: Option<&Version>,
    log: &BTreeMap<u64, Write<'a>>,
) -> Vec<Write<'a>> {
    let Some(epoch) = version.epoch else { return Vec::new() };
    // An earlier cluster on this host, or a partition whose copy has lost, has used the same epochs.
    if log.get(&epoch).is_some_and(|write| write.client != version.client) {
        return Vec::new();
    }

    let first = older.and_then(|it| it.epoch).filter(|older| *older < epoch).map_or(epoch, |older| older + 1);
    log.range(first..=epoch).map(|(_, write)| *write).collect()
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

    /// The writes to a CIB: the user (and after a colon the client, unless that is pcs), the command (or after `@` the connection) if the event log has it, the time in seconds, and the resources afterwards.
    type Writes<'a> = [(&'a str, Option<&'a str>, u64, &'a str)];

    /// Stores each write but the last as the checkpoint with the number of its epoch, which begins at 1.
    fn with_history(writes: &Writes<'_>, test: impl FnOnce(History<'_>)) {
        with_checkpoints(writes, None, test);
    }

    /// The same without the checkpoint of the epoch `missing`.
    fn with_checkpoints(writes: &Writes<'_>, missing: Option<usize>, test: impl FnOnce(History<'_>)) {
        let scratch = tempfile::tempdir().unwrap();
        let paths = Paths { cib_dir: scratch.path().to_owned(), ..Paths::default() };
        let mut log = Vec::new();
        let mut text = String::new();
        for (&(user, command, at_s, ids), epoch) in writes.iter().zip(1..) {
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

            if let Some(name) = command {
                let names = match name.strip_prefix('@') {
                    Some(connection) => format!(r#""connection":"{connection}""#),
                    None => format!(r#""connection":"of-{epoch}","command":"{name}""#),
                };
                let line = format!(
                    r#"{{"at_ms":{at_s}000,"event":"changed","id":"{epoch}","user":"{user}","client":"{client}","node":"n1","changes":[],{names}}}"#
                );
                log.push(Entry::read(&line).unwrap());
            }
        }
        if let Some(epoch) = missing {
            std::fs::remove_file(paths.cib_dir.join(format!("cib-{epoch}.raw"))).unwrap();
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

    /// A slow command of three writes, and a second command right after it.
    const SLOW: &Writes<'static> = &[
        ("root", Some("c1"), 100, "a b"),
        ("ana", Some("c2"), 200, "a"),
        ("ana", Some("c2"), 230, "a"),
        ("ana", Some("c2"), 9_000, ""),
        ("ana", Some("c3"), 9_000, "c"),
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
    fn writes_that_name_no_command_belong_together_only_on_one_connection() {
        let writes = [
            ("root", None, 100, ""),
            ("ana", None, 200, "a"),
            ("ana", None, 200, "a b"),
            ("ana", Some("@x"), 200, "b"),
            ("ana", Some("@x"), 201, ""),
        ];
        with_history(&writes, |history| {
            let expected = [
                "ana 3: primitive a removed, primitive b removed",
                "ana 2: primitive b created",
                "ana 1: primitive a created",
                "root",
            ];
            assert_eq!(rows(&history.page(0).page), expected);
        });
    }

    /// The resources without and with the command that follows a checkpoint.
    fn difference(history: &History<'_>, checkpoint: &str) -> Result<[String; 2], Error> {
        let (before, after) = history.difference_after(checkpoint).unwrap()?;
        let ids =
            |cib: &Document| cib_model::resource::Resource::all(cib).map(|it| it.id().to_string()).collect();
        Ok([ids(&before), ids(&after)])
    }

    #[test]
    fn a_command_in_the_middle_of_another_has_its_own_difference() {
        let writes = [
            ("root", Some("c1"), 100, "a b"),
            ("ana", Some("c2"), 200, "b"),
            ("eva", Some("c2"), 201, "b x"),
            ("ana", Some("c2 undo"), 202, "x"),
        ];
        with_history(&writes, |history| {
            let page = history.page(0).page;
            let expected =
                ["ana 1: primitive a removed, primitive b removed", "eva 2: primitive x created", "root"];
            assert_eq!(rows(&page), expected);
            assert_eq!([page[0].purpose, page[1].purpose], [Some(Purpose::Undo), None]);

            assert_eq!(difference(&history, "1"), Ok(["abx".into(), "x".into()]));
            assert_eq!(difference(&history, "2"), Ok(["b".into(), "bx".into()]));
            assert!(history.difference_after("3").is_none() && history.is_incomplete("3"));
        });
    }

    #[test]
    fn a_command_whose_object_another_has_changed_meanwhile_has_no_difference() {
        let writes = [
            ("root", Some("c1"), 100, ""),
            ("ana", Some("c2"), 200, "a"),
            ("eva", Some("c3"), 201, ""),
            ("ana", Some("c2"), 202, "b"),
        ];
        with_history(&writes, |history| {
            assert!(difference(&history, "1").unwrap_err().to_string().contains("has changed a"));
        });
    }

    #[test]
    fn commands_without_a_checkpoint_between_them_share_a_row() {
        let writes = [
            ("root", Some("c1"), 100, ""),
            ("ana", Some("c2"), 200, "a"),
            ("ana", Some("c2"), 201, "a b"),
            ("eva", Some("c3"), 202, "a b c"),
        ];
        with_checkpoints(&writes, Some(3), |history| {
            assert_eq!(difference(&history, "1"), Ok(["".into(), "abc".into()]));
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
            assert!(history.difference_after("3").is_none());
        });
    }
}
