//! This node's transient attributes and resource history, saved for a restart after a crash. The files are below `/run`, so
//! a reboot discards them, and only root can read them, because parameters include passwords.

use std::path::{Path, PathBuf};
use std::{fs, io};

use pacemaker_core::SavedResource;
use runner::state_file::{self, file_of};
use xml::Document;

pub const DIRECTORY: &str = "/run/relevo";
const ATTRIBUTES: &str = "attributes.xml";
const RESOURCES: &str = "history";

/// The directory in which running agents are recorded.
pub fn agents(directory: &Path) -> PathBuf {
    directory.join("agents")
}

/// Reads the saved attributes, or discards them unless they are recent.
pub fn attributes(directory: &Path, is_recent: bool) -> Option<Document> {
    let file = directory.join(ATTRIBUTES);
    if !is_recent {
        // If the file stays, it is overwritten when this node has joined.
        let _ = remove(&file);
        return None;
    }
    Document::parse(&fs::read_to_string(file).ok()?).ok()
}

/// Reads the saved resources. A damaged file is removed, so its resource is probed.
pub fn resources(directory: &Path) -> Vec<SavedResource> {
    let mut all = Vec::new();
    for file in fs::read_dir(directory.join(RESOURCES)).into_iter().flatten().flatten() {
        let path = file.path();
        let is_complete = path.extension().is_some_and(|extension| extension == "json");
        match state_file::read_json(&path).filter(|_| is_complete) {
            Some(saved) => all.push(saved),
            None => drop(remove(&path)),
        }
    }
    all
}

/// Saves the attributes, or discards them.
///
/// # Errors
/// When the file cannot be written or removed. Older values are not left behind.
pub fn save_attributes(directory: &Path, attributes: Option<&Document>) -> io::Result<()> {
    let file = directory.join(ATTRIBUTES);
    replace(&file, attributes.map(|attributes| state_file::write(&file, &attributes.to_text())))
}

/// Saves the state of a resource, or discards it.
///
/// # Errors
/// As for [`save_attributes`].
pub fn save_resource(directory: &Path, resource: &str, saved: Option<&SavedResource>) -> io::Result<()> {
    let file = file_of(&directory.join(RESOURCES), resource, "json");
    replace(&file, saved.map(|saved| state_file::write_json(&file, saved)))
}

/// Removes a file unless it has just been written successfully.
fn replace(file: &Path, written: Option<io::Result<()>>) -> io::Result<()> {
    match written {
        Some(Ok(())) => Ok(()),
        Some(Err(error)) => remove(file).and(Err(error)),
        None => remove(file),
    }
}

fn remove(file: &Path) -> io::Result<()> {
    match fs::remove_file(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stale_attributes_and_damaged_history_are_discarded() {
        let directory = std::env::temp_dir().join(format!("relevo-saved-{}", std::process::id()));
        save_attributes(&directory, Some(&Document::new("table"))).unwrap();
        assert_eq!(attributes(&directory, true).unwrap().root_element().name(), "table");
        assert!(attributes(&directory, false).is_none());
        assert!(attributes(&directory, true).is_none());

        for id in ["a/b", "damaged", "removed"] {
            let history = Document::parse(&format!("<lrm_resource id='{id}'/>")).unwrap();
            let saved = SavedResource { history, recurring: Vec::new(), changing: Some(4) };
            save_resource(&directory, id, Some(&saved)).unwrap();
        }
        save_resource(&directory, "removed", None).unwrap();
        fs::write(directory.join("history/damaged.json"), "{\"history\":").unwrap();
        let found = resources(&directory);
        assert_eq!(
            found.iter().map(|saved| (saved.id(), saved.changing)).collect::<Vec<_>>(),
            [("a/b", Some(4))]
        );
        assert_eq!(fs::read_dir(directory.join(RESOURCES)).unwrap().count(), 1);
        fs::remove_dir_all(directory).unwrap();
    }
}
