//! Stores weeks of the event log in bounded space. A separate thread writes it, so a full or slow disk does not affect the
//! daemon; entries that cannot be written wait below `/run`, where the readers of the log find them too.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

use corosync_client::{Cmap, Map};
use event_log::{Entry, Event, Mask, OVERFLOW_DIRECTORY};

use crate::store::cluster_files;

pub const DIRECTORY: &str = "/var/lib/pacemaker/story";
const FILE: &str = "story.jsonl";
/// The previous, rotated file.
const OLD: &str = "story.old.jsonl";
const DIRECTORY_MODE: u32 = 0o750;
/// Same mode as `cib.xml`: ACLs hide parts of the configuration, and the event log covers all of it.
const FILE_MODE: u32 = 0o600;
/// Rotation size in bytes. The two files hold about 50,000 entries.
const FILE_BYTES_MAX: u64 = 4 << 20;
/// Maximum queued entries; further ones are dropped.
const WAITING_MAX: usize = 10_000;
/// How long an exit waits for a stalled disk.
const EXIT_WAIT: Duration = Duration::from_millis(500);

/// The newer of the two files.
pub fn file() -> PathBuf {
    Path::new(DIRECTORY).join(FILE)
}

/// A handle for appending entries.
pub struct EventStore {
    /// Dropping this ends the thread, so it must be the first field. The entries are boxed because an empty queue
    /// occupies the memory of all its slots.
    entries: SyncSender<Box<Entry>>,
    _writer: Writer,
}

/// Waits for the thread when it is dropped, so that a daemon's last entries are written before it exits.
struct Writer(Receiver<()>);

impl Drop for Writer {
    fn drop(&mut self) {
        let _ = self.0.recv_timeout(EXIT_WAIT);
    }
}

impl EventStore {
    pub fn start(directory: &Path) -> EventStore {
        let (entries, waiting) = sync_channel(WAITING_MAX);
        let (running, ended) = sync_channel(0);
        let directory = directory.to_path_buf();
        std::thread::spawn(move || {
            write(&directory, &waiting);
            drop(running);
        });
        EventStore { entries, _writer: Writer(ended) }
    }

    pub fn note(&self, entry: Entry) {
        // A full queue means that the disk has stalled for a long time; the entry is dropped.
        let _ = self.entries.try_send(Box::new(entry));
    }
}

fn write(directory: &Path, waiting: &Receiver<Box<Entry>>) {
    let (mut file, mut last_failed) = (None, None);
    while let Ok(first) = waiting.recv() {
        let entries = std::iter::once(first).chain(waiting.try_iter().take(WAITING_MAX));
        let lines = entries.map(|entry| completed(*entry, &mut last_failed));
        let text: String = lines.map(|entry| entry.to_line() + "\n").collect();
        store(directory, Path::new(OVERFLOW_DIRECTORY), &mut file, &text);
    }
}

fn store(directory: &Path, overflow: &Path, file: &mut Option<File>, text: &str) {
    let waiting = fs::read_to_string(overflow.join(FILE)).unwrap_or_default();
    if add(directory, file, &format!("{waiting}{text}")).is_err() {
        // Reopen the file next time, which also terminates any partial line.
        *file = None;
        // If that fails too, the entries are lost.
        let _ = add(overflow, &mut None, text);
    } else if !waiting.is_empty() {
        let _ = fs::remove_dir_all(overflow);
    }
}

/// The whole log, in order.
pub fn entries() -> Vec<Entry> {
    let mut entries = Vec::new();
    for directory in [DIRECTORY, OVERFLOW_DIRECTORY] {
        for bytes in [OLD, FILE].into_iter().filter_map(|name| fs::read(Path::new(directory).join(name)).ok())
        {
            entries.extend(String::from_utf8_lossy(&bytes).lines().filter_map(Entry::read));
        }
    }
    event_log::in_order(entries)
}

/// Adds the secrets of `cibsecret`, which are on the disk.
pub fn with_stored_secrets(mut mask: Mask) -> Mask {
    for secret in runner::secrets::all(Path::new(runner::secrets::DIRECTORY)) {
        mask.add(&secret);
    }
    mask
}

/// Does the work on an entry that the event loop must not wait for. `last_failed` is carried from one entry to the next.
pub fn completed(mut entry: Entry, last_failed: &mut Option<String>) -> Entry {
    if !entry.event.agent_texts().is_empty() {
        with_stored_secrets(Mask::default()).apply_to(&mut entry);
    }

    let failed = match &entry.event {
        Event::Operation { resource, failure: Some(_), .. } => Some(resource.clone()),
        _ => None,
    };
    with_interruption(entry, std::mem::replace(last_failed, failed))
}

/// Adds the time that it took to detect a node's loss. It is queried here to keep the main thread free during recovery.
/// `failed` is the resource whose failure the previous entry reported.
fn with_interruption(mut entry: Entry, failed: Option<String>) -> Entry {
    // An entry received later from a peer already has the time measured there.
    if !entry.is_late
        && let Event::Lost { node, noticed_after_ms, .. } = &mut entry.event
        // A remote node is lost when its connection fails, which Corosync knows nothing about.
        && failed.as_ref() != Some(node)
    {
        let told =
            Cmap::open_map(Map::Statistics).and_then(|mut map| map.find("stats.relevo.interruption_ms"));
        // Other Corosync implementations do not provide it.
        *noticed_after_ms = told.ok().flatten().and_then(|value| value.as_u64());
    }
    entry
}

fn add(directory: &Path, file: &mut Option<File>, text: &str) -> io::Result<()> {
    let path = directory.join(FILE);
    if fs::metadata(&path).is_ok_and(|found| found.len() >= FILE_BYTES_MAX) {
        fs::rename(&path, directory.join(OLD))?;
        *file = None;
    }
    let open = match file {
        // The file may have been deleted.
        Some(open) if path.exists() => open,
        _ => file.insert(open(directory, &path)?),
    };

    // The entries will be written again, so none of them may remain.
    let length = open.metadata()?.len();
    open.write_all(text.as_bytes()).or_else(|error| open.set_len(length).and(Err(error)))
}

/// Opens the file for appending. A partial last line must not corrupt the next entry.
fn open(directory: &Path, path: &PathBuf) -> io::Result<File> {
    cluster_files::directory(directory, DIRECTORY_MODE)?;
    let mut file = cluster_files::append(path, FILE_MODE)?;
    let mut last = *b"\n";
    if let Ok(mut whole) = File::open(path)
        && whole.seek(SeekFrom::End(-1)).is_ok()
    {
        whole.read_exact(&mut last)?;
    }
    if last != *b"\n" {
        file.write_all(b"\n")?;
    }
    Ok(file)
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use super::*;

    fn line(at_ms: i64) -> String {
        Entry { at_ms, event: Event::Joined { node: "n1".into() }, is_late: false, id: None }.to_line() + "\n"
    }

    #[test]
    fn a_node_loss_reported_later_keeps_its_time() {
        let event =
            Event::Lost { node: "n1".into(), noticed_after_ms: Some(752), resources: Default::default() };
        let entry = Entry { at_ms: 1, event, is_late: true, id: None };
        assert_eq!(with_interruption(entry.clone(), None), entry);
    }

    #[test]
    fn entries_wait_until_the_disk_can_be_written() {
        let scratch = tempfile::tempdir().unwrap();
        let root = scratch.path().join("overflow");
        let [disk, overflow] = ["disk", "overflow"].map(|name| root.join(name));
        fs::create_dir_all(disk.join(FILE)).unwrap();
        store(&disk, &overflow, &mut None, &line(1));
        store(&disk, &overflow, &mut None, &line(2));
        assert_eq!(fs::read_to_string(overflow.join(FILE)).unwrap(), line(1) + &line(2));

        fs::remove_dir(disk.join(FILE)).unwrap();
        store(&disk, &overflow, &mut None, &line(3));
        assert_eq!(fs::read_to_string(disk.join(FILE)).unwrap(), [1, 2, 3].map(line).concat());
        assert!(!overflow.exists());
    }

    #[test]
    fn an_unfinished_line_costs_one_entry_and_the_space_is_bounded() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join("story");
        let path = directory.join(FILE);
        add(&directory, &mut None, &line(1)).unwrap();
        let whole = fs::read_to_string(&path).unwrap();
        fs::write(&path, whole + "{\"at_ms\":2,\"ev").unwrap();
        let mut file = None;
        add(&directory, &mut file, &line(3)).unwrap();
        let read = |name: &str| {
            let text = fs::read_to_string(directory.join(name)).unwrap();
            text.lines().filter_map(Entry::read).map(|entry| entry.at_ms).collect::<Vec<_>>()
        };
        assert_eq!(read(FILE), [1, 3]);
        file.as_ref().unwrap().write_all(&vec![b'\n'; FILE_BYTES_MAX as usize]).unwrap();
        add(&directory, &mut file, &line(4)).unwrap();
        assert_eq!((read(OLD), read(FILE)), (vec![1, 3], vec![4]));
        fs::remove_file(&path).unwrap();
        add(&directory, &mut file, &line(5)).unwrap();
        assert_eq!(read(FILE), [5]);
    }
}
