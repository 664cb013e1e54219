//! Publishes the table of incidents below `/run`, and keeps a copy on the disk. A full or stalled disk affects only that copy.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::mpsc::{SyncSender, TrySendError, sync_channel};
use std::thread::JoinHandle;

use health::Facts;
use health::incidents::{CURRENT_FILE, DIRECTORY, FACTS_FILE, Incidents, Stored, TABLE_FILE};

use crate::events::event_store;
use crate::log::Log;
use crate::store::cluster_files;

const DIRECTORY_MODE: u32 = 0o750;
/// Without ACLs, the group `haclient` may read the whole CIB, and therefore the incidents.
const GROUP_MODE: u32 = 0o640;
const PRIVATE_MODE: u32 = 0o600;
/// Exists on the disk while the daemon runs. Unlike a field of the table, it can be removed at the exit without a flush.
const RUNNING_FILE: &str = "story.running";
/// Has the [`Progress`], for `relevo lab settle`.
const PROGRESS_FILE: &str = "assessed";

/// Which CIB the published table describes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    /// Another node assesses the health.
    Follows,
    Outdated,
    Assessed(cib::Version),
}

/// `None` if this node has never kept a table. The peers restore one that is damaged.
pub fn load(log: &Log) -> Option<Stored> {
    // A boot empties /run, and a restart of the daemon does not.
    let was_interrupted = Path::new(event_store::DIRECTORY).join(RUNNING_FILE).exists()
        && !Path::new(DIRECTORY).join(TABLE_FILE).exists();

    let mut exists = false;
    for path in [DIRECTORY, event_store::DIRECTORY].map(|directory| Path::new(directory).join(TABLE_FILE)) {
        let Ok(bytes) = fs::read(&path) else { continue };
        exists = true;
        match serde_json::from_slice(&bytes) {
            Ok(stored) => return Some(Stored { was_interrupted, ..stored }),
            Err(error) => log.warning("pacemakerd", &format!("Cannot read {}: {error}", path.display())),
        }
    }
    exists.then(Stored::default)
}

fn write(directory: &str, name: &str, mode: u32, content: &[u8]) -> io::Result<()> {
    cluster_files::directory(Path::new(directory), DIRECTORY_MODE)?;
    cluster_files::replace(&Path::new(directory).join(name), mode, content)
}

fn json(value: &impl serde::Serialize) -> Vec<u8> {
    // Serialisation fails only for maps with non-string keys, and there are none.
    serde_json::to_vec(value).unwrap_or_default()
}

pub struct Files {
    mode: u32,
    facts: Option<Facts>,
    progress: Option<Progress>,
    /// The files that wait for room below `/run`, and the table that waits for the disk's thread.
    unpublished: Vec<(&'static str, Vec<u8>)>,
    unsaved: Option<Vec<u8>>,
    disk: SyncSender<Vec<u8>>,
    writer: JoinHandle<()>,
}

impl Files {
    pub fn start() -> Files {
        let (disk, tables) = sync_channel::<Vec<u8>>(1);
        let writer = std::thread::spawn(move || {
            let _ = write(event_store::DIRECTORY, RUNNING_FILE, PRIVATE_MODE, &[]);
            for table in tables {
                // A full disk is an incident, whose end causes another attempt.
                let _ = write(event_store::DIRECTORY, TABLE_FILE, PRIVATE_MODE, &table);
            }
        });
        Files {
            mode: PRIVATE_MODE,
            facts: None,
            progress: None,
            unpublished: Vec::new(),
            unsaved: None,
            disk,
            writer,
        }
    }

    pub fn set_acls(&mut self, has_acls: bool) {
        self.mode = if has_acls { PRIVATE_MODE } else { GROUP_MODE };
        for name in [CURRENT_FILE, TABLE_FILE] {
            // The file may not exist yet.
            let _ = fs::set_permissions(Path::new(DIRECTORY).join(name), Permissions::from_mode(self.mode));
        }
    }

    /// Writes what has changed, or could not be written before.
    pub fn publish(&mut self, incidents: &mut Incidents) {
        let facts = incidents.facts();
        if self.facts.as_ref() != Some(facts)
            && write(DIRECTORY, FACTS_FILE, GROUP_MODE, &json(facts)).is_ok()
        {
            self.facts = Some(facts.clone());
        }

        if let Some(stored) = incidents.poll_stored() {
            let table = json(&stored);
            self.unpublished = vec![
                (CURRENT_FILE, json(&stored.table.current(stored.saved_ms))),
                (TABLE_FILE, table.clone()),
            ];
            self.unsaved = Some(table);
        }
        self.unpublished.retain(|(name, content)| write(DIRECTORY, name, self.mode, content).is_err());
        if let Some(Err(TrySendError::Full(table))) =
            self.unsaved.take().map(|table| self.disk.try_send(table))
        {
            self.unsaved = Some(table);
        }
    }

    /// Call after [`Files::publish`].
    pub fn publish_progress(&mut self, progress: Progress) {
        if self.progress == Some(progress) {
            return;
        }

        let text = match progress {
            Progress::Follows => String::new(),
            Progress::Outdated => "outdated".into(),
            Progress::Assessed(version) => version.to_string(),
        };
        if self.unpublished.is_empty() && write(DIRECTORY, PROGRESS_FILE, GROUP_MODE, text.as_bytes()).is_ok()
        {
            self.progress = Some(progress);
        }
    }

    /// Withdraws what describes the present, and waits for the disk.
    pub fn close(self) {
        for name in [FACTS_FILE, CURRENT_FILE, PROGRESS_FILE] {
            let _ = fs::remove_file(Path::new(DIRECTORY).join(name));
        }
        let _ = fs::remove_file(Path::new(event_store::DIRECTORY).join(RUNNING_FILE));
        if let Some(table) = self.unsaved {
            let _ = self.disk.send(table);
        }
        drop(self.disk);
        let _ = self.writer.join();
    }
}
