//! This node's transient attributes, saved for a restart after a crash. The file is below `/run`, so a reboot discards it.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use xml::Document;

pub const FILE: &str = "/run/relevo/attributes.xml";
const COROSYNC_PID_FILE: &str = "/run/corosync.pid";
/// Attribute of the root element that names the Corosync process under which the file was written.
const COROSYNC_ATTRIBUTE: &str = "engine";

/// Identifies the running Corosync process. A node whose Corosync was restarted has left the ring, and loses its attributes.
pub fn corosync_instance() -> String {
    let pid = fs::read_to_string(COROSYNC_PID_FILE).unwrap_or_default();
    let written = fs::metadata(COROSYNC_PID_FILE).map_or((0, 0), |file| (file.mtime(), file.mtime_nsec()));
    format!("{}:{}.{}", pid.trim(), written.0, written.1)
}

/// Reads what the previous daemon saved under the same Corosync process.
pub fn read(file: &Path, corosync_instance: &str) -> Option<Document> {
    let saved = Document::parse(&fs::read_to_string(file).ok()?).ok()?;
    (saved.root_element().attr(COROSYNC_ATTRIBUTE) == Some(corosync_instance)).then_some(saved)
}

/// Saves the attributes, or discards them.
///
/// # Errors
/// When the file cannot be written or removed. Older values are not left behind.
pub fn save(file: &Path, corosync_instance: &str, attributes: Option<Document>) -> io::Result<()> {
    let remove = || match fs::remove_file(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    };
    let Some(mut attributes) = attributes else { return remove() };
    attributes.set_attr(attributes.root(), COROSYNC_ATTRIBUTE, corosync_instance);
    runner::state_file::write(file, &attributes.to_text()).or_else(|error| remove().and(Err(error)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attributes_do_not_outlive_corosync_or_a_clean_stop() {
        let directory = std::env::temp_dir().join(format!("relevo-attributes-{}", std::process::id()));
        let file = directory.join("attributes.xml");
        save(&file, "7:1.0", Some(Document::new("table"))).unwrap();
        assert_eq!(read(&file, "7:1.0").unwrap().root_element().name(), "table");
        assert!(read(&file, "9:2.0").is_none());
        save(&file, "7:1.0", None).unwrap();
        save(&file, "7:1.0", None).unwrap();
        assert!(read(&file, "7:1.0").is_none());
        fs::remove_dir_all(directory).unwrap();
    }
}
