//! `pcsd.log`, which records logins, requests and their results in upstream's line format.

use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::Path;
use std::sync::mpsc::{SyncSender, sync_channel};

/// The maximum number of queued lines. Further lines are dropped.
const MAX_WAITING: usize = 10_000;

/// Writes lines on a separate thread, so that a full or slow disk does not delay requests.
#[derive(Clone)]
pub struct Log {
    lines: SyncSender<String>,
    debug: bool,
}

impl Log {
    pub fn open(path: &Path, debug: bool) -> Log {
        let (lines, inbox) = sync_channel::<String>(MAX_WAITING);
        let path = path.to_owned();
        std::thread::spawn(move || {
            if let Some(directory) = path.parent() {
                // If the file cannot be created, the lines go to standard error.
                let _ = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(directory);
            }
            while let Ok(line) = inbox.recv() {
                // Reopened for each line, because logrotate may have moved the file.
                let file = OpenOptions::new().create(true).append(true).mode(0o600).open(&path);
                if file.and_then(|mut file| file.write_all(line.as_bytes())).is_err() {
                    sys::err!("pcsd: {line}");
                }
            }
        });
        Log { lines, debug }
    }

    fn write(&self, level: &str, text: &str) {
        let now = sys::clock::local_now().strftime("%Y-%m-%dT%H:%M:%S%.3f");
        // The text may have untrusted names, which must not be able to forge log lines.
        let text: String = text.chars().map(|c| if c.is_control() { '?' } else { c }).collect();
        let initial = level.get(..1).unwrap_or("");
        // The queue fills only if the disk stalls. Losing lines is then better than blocking requests.
        let _ = self.lines.try_send(format!("{initial}, [{now} #00000] {level:>8} -- : {text}\n"));
    }

    pub fn info(&self, text: &str) {
        self.write("INFO", text);
    }

    pub fn warning(&self, text: &str) {
        self.write("WARNING", text);
    }

    pub fn debug(&self, text: &str) {
        if self.debug {
            self.write("DEBUG", text);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_cannot_forge_lines() {
        let path = std::env::temp_dir().join(format!("relevo-pcsd-log-{}", std::process::id()));
        let _ = std::fs::remove_file(&path);
        let log = Log::open(&path, false);
        log.debug("not asked for");
        log.info("Failed login by 'a\nI, [forged'");
        let text = (0..500)
            .find_map(|_| {
                std::thread::sleep(std::time::Duration::from_millis(10));
                std::fs::read_to_string(&path).ok().filter(|text| text.ends_with('\n'))
            })
            .unwrap();
        std::fs::remove_file(&path).unwrap();
        assert_eq!(text.lines().count(), 1, "{text}");
        assert!(text.starts_with("I, [20") && text.contains(" INFO -- : Failed login by 'a?I, ["), "{text}");
    }
}
