//! Reads this node's event log.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use event_log::Entry;

pub(crate) const DIRECTORY: &str = "/var/lib/pacemaker/story";
const DIRECTORIES: [&str; 2] = [DIRECTORY, event_log::OVERFLOW_DIRECTORY];
const NAMES: [&str; 2] = ["story.old.jsonl", "story.jsonl"];

/// How many bytes a snapshot reads: about 1,500 entries.
const LATEST_BYTES: u64 = 256 << 10;

/// The oldest first.
fn files() -> impl DoubleEndedIterator<Item = PathBuf> {
    DIRECTORIES.into_iter().flat_map(|directory| NAMES.map(|name| Path::new(directory).join(name)))
}

/// The latest entries, oldest first. Empty if the files are not readable.
pub fn latest() -> Vec<Entry> {
    let mut left = LATEST_BYTES;
    let mut read_end = |path: PathBuf| {
        let mut file = File::open(path)?;
        let length = file.metadata()?.len();
        // The first line may be partial, and is then skipped.
        file.seek(SeekFrom::Start(length.saturating_sub(left)))?;
        left = left.saturating_sub(length);
        Ok::<_, io::Error>(read_all(file))
    };
    let newest_first: Vec<_> = files().rev().map(|path| read_end(path).unwrap_or_default()).collect();
    event_log::in_order(newest_first.into_iter().rev().flatten().collect())
}

/// All entries in file order. Empty if no cluster has run on this node.
///
/// # Errors
/// If the files are not readable.
pub fn entries() -> io::Result<Vec<Entry>> {
    let mut found = Vec::new();
    for file in files() {
        found.extend(read(&file)?);
    }
    Ok(found)
}

fn read(file: &Path) -> io::Result<Vec<Entry>> {
    match File::open(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        other => other.map(read_all),
    }
}

fn read_all(file: File) -> Vec<Entry> {
    let lines = BufReader::new(file).split(b'\n').map_while(Result::ok);
    lines.filter_map(|line| Entry::read(std::str::from_utf8(&line).ok()?)).collect()
}
