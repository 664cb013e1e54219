//! Persists the fence race state across a daemon restart. The file is below `/run`, because the state must not survive a
//! reboot.

use std::fs;
use std::io;
use std::path::Path;

use controller::FenceRace;
use xml::Document;

pub const FILE: &str = "/run/relevo/turns.xml";
/// Version of the file format. A newer daemon reads the file after an in-place upgrade.
const FORMAT: &str = "1";

/// Reads the state saved by a previous daemon on this node.
pub fn read(file: &Path) -> Option<FenceRace> {
    let doc = Document::parse(&fs::read_to_string(file).ok()?).ok()?;
    let root = doc.root_element();
    let is_true = |name: &str| root.attr(name)?.parse::<bool>().ok();
    if root.attr("version") != Some(FORMAT) {
        return None;
    }
    Some(FenceRace {
        since_ms: root.attr("since")?.parse().ok()?,
        is_first: is_true("first")?,
        waits: is_true("waits")?,
        is_unplugged: is_true("unplugged").unwrap_or(false),
    })
}

/// Saves the state, or discards it.
///
/// # Errors
/// Any I/O error.
pub fn keep(file: &Path, turns: Option<FenceRace>) -> io::Result<()> {
    let Some(turns) = turns else {
        return match fs::remove_file(file) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        };
    };
    let mut doc = Document::new("turns");
    let root = doc.root();
    let (since, first, waits) =
        (turns.since_ms.to_string(), turns.is_first.to_string(), turns.waits.to_string());
    for (name, value) in [("version", FORMAT), ("since", &since), ("first", &first), ("waits", &waits)] {
        doc.set_attr(root, name, value);
    }
    doc.set_attr(root, "unplugged", &turns.is_unplugged.to_string());
    runner::state_file::write(file, &doc.to_text())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fence_race_survives_a_restart() {
        let directory = std::env::temp_dir().join(format!("relevo-turns-{}", std::process::id()));
        let file = directory.join("turns.xml");
        assert_eq!(read(&file), None);
        let turns = FenceRace { since_ms: 12_345, is_first: false, waits: true, is_unplugged: true };
        keep(&file, Some(turns)).unwrap();
        assert_eq!(read(&file), Some(turns));
        fs::write(&file, fs::read_to_string(&file).unwrap().replace("version=\"1\"", "version=\"2\""))
            .unwrap();
        assert_eq!(read(&file), None, "a format of later");
        keep(&file, None).unwrap();
        keep(&file, None).unwrap();
        assert!(!file.exists());
        fs::remove_dir_all(directory).unwrap();
    }
}
