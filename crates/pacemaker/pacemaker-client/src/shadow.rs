//! Shadow CIBs: working copies of the configuration, in files that are compatible with upstream's tools.

use std::path::{Path, PathBuf};

use cib::Operation;
use xml::Document;

use crate::cib::{Change, Cib};
use crate::error::Error;
use crate::file::{read_document, write_document};

/// Overrides the directory of shadow CIBs.
const DIR: &str = "CIB_shadow_dir";
/// Directory of the shadow CIBs of root and the cluster user.
const CLUSTER_DIR: &str = "/var/lib/pacemaker/cib";
/// The cluster's own user.
const CLUSTER_USER: &str = "hacluster";
/// File name prefix.
const PREFIX: &str = "shadow.";

/// Names of the existing shadow CIBs, sorted.
pub fn names() -> Vec<String> {
    let Ok(entries) = std::fs::read_dir(dir()) else { return Vec::new() };
    let mut names: Vec<String> = entries
        .flatten()
        .filter_map(|entry| entry.file_name().into_string().ok())
        .filter_map(|name| name.strip_prefix(PREFIX).map(str::to_string))
        .collect();
    names.sort();
    names
}

/// The file of a shadow CIB, whether it exists or not.
pub fn file(name: &str) -> PathBuf {
    dir().join(format!("{PREFIX}{name}"))
}

/// # Errors
/// If it does not exist or is corrupt.
pub fn read(name: &str) -> Result<Document, Error> {
    let path = file(name);
    if path.exists() { read_document(&path) } else { Err(Error::NoShadow(name.to_string())) }
}

/// Creates a shadow CIB with this content.
///
/// # Errors
/// [`Error::ShadowExists`] if it already exists and `replace` is false.
pub fn create(name: &str, content: &Document, replace: bool) -> Result<(), Error> {
    let path = file(name);
    if path.exists() && !replace {
        return Err(Error::ShadowExists(name.to_string()));
    }
    write_document(&path, content)
}

/// Removes a shadow CIB; returns whether it existed.
///
/// # Errors
/// When its file cannot be removed.
pub fn delete(name: &str) -> Result<bool, Error> {
    let path = file(name);
    match std::fs::remove_file(&path) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(Error::File { path: path.display().to_string(), cause: error.to_string() }),
    }
}

/// Replaces the configuration with a shadow CIB. With `everything`, the status is replaced too.
///
/// # Errors
/// If the shadow CIB does not exist, or the target rejects it.
pub fn commit(name: &str, target: &mut Cib, everything: bool) -> Result<(), Error> {
    let copy = read(name)?;
    let (section, input) = if everything {
        (None, copy)
    } else {
        let root = copy.root_element();
        let Some(configuration) = root.child("configuration") else {
            let cause = "it has no <configuration> section".to_string();
            return Err(Error::File { path: file(name).display().to_string(), cause });
        };
        (Some("configuration"), copy.extract(configuration.id()))
    };
    let change = Change { operation: Operation::Replace, section, input: Some(&input), options: 0 };
    target.change(&change).map(|_| ())
}

/// This user's shadow CIB directory. The environment overrides it. Otherwise root and the cluster user share one, and other
/// users have `~/.cib`, or the temporary directory if that cannot be created.
fn dir() -> PathBuf {
    if let Some(dir) = std::env::var_os(DIR) {
        return dir.into();
    }
    let user =
        sys::accounts::user_name(sys::namespace::effective_uid()).or_else(|| std::env::var("USER").ok());
    if matches!(user.as_deref(), Some("root" | CLUSTER_USER)) {
        return CLUSTER_DIR.into();
    }
    let home = std::env::var_os("HOME").map(PathBuf::from).filter(|home| home.is_absolute());
    match home.map(|home| home.join(".cib")) {
        Some(dir) if dir.is_dir() || make_private(&dir).is_ok() => dir,
        _ => std::env::temp_dir(),
    }
}

/// Restricts access, because shadow CIBs may contain passwords.
fn make_private(dir: &Path) -> std::io::Result<()> {
    use std::os::unix::fs::DirBuilderExt;
    std::fs::DirBuilder::new().mode(0o700).create(dir)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_are_private_and_not_lost_by_accident() {
        use std::os::unix::fs::PermissionsExt;
        let name = format!("test-{}", std::process::id());
        let path = file(&name);
        if !path.parent().is_some_and(Path::is_dir) {
            test_support::skip!("needs {CLUSTER_DIR}, which has the shadow CIBs of root");
            return;
        }
        let content = Document::parse("<cib><configuration/></cib>").unwrap();
        assert!(matches!(read(&name), Err(Error::NoShadow(_))));
        create(&name, &content, false).unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert!(names().contains(&name));
        assert!(matches!(create(&name, &content, false), Err(Error::ShadowExists(_))));
        assert_eq!(read(&name).unwrap().to_text(), content.to_text());
        assert!(delete(&name).unwrap());
        assert!(!delete(&name).unwrap());
    }
}
