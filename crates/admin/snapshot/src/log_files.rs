//! The cluster's story as this node has kept it.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Seek, SeekFrom};
use std::path::Path;

use event_log::Entry;

/// The older file first.
const FILES: [&str; 2] = ["/var/lib/pacemaker/story/story.old.jsonl", "/var/lib/pacemaker/story/story.jsonl"];

/// How much of the newer file a picture shows, in bytes: some 1,000 entries.
const LATEST_BYTES: u64 = 128 << 10;

/// The latest entries, the oldest first; none where the files may not be read.
pub fn latest() -> Vec<Entry> {
    let open = || {
        let mut file = File::open(FILES[1])?;
        let start = file.metadata()?.len().saturating_sub(LATEST_BYTES);
        file.seek(SeekFrom::Start(start))?;
        Ok::<File, io::Error>(file)
    };
    // Of the first line only the end may be there; it is no entry then.
    event_log::in_order(open().map(read_all).unwrap_or_default())
}

/// All entries as they came; none where no cluster has run yet.
///
/// # Errors
/// When the files may not be read.
pub fn entries() -> io::Result<Vec<Entry>> {
    let mut found = Vec::new();
    for file in FILES {
        found.extend(read(Path::new(file))?);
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
