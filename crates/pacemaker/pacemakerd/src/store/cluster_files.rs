//! Files that belong to the cluster's user and group, so that Pacemaker's own daemons and tools can use them too.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt, fchown};
use std::path::Path;

use sys::accounts::{group_id, user_id};

const USER: &str = "hacluster";
const GROUP: &str = "haclient";

/// Creates a directory and its parents; an existing one is left unchanged.
///
/// # Errors
/// Any I/O error.
pub fn directory(path: &Path, mode: u32) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    fs::create_dir_all(path)?;
    give(&File::open(path)?, mode)
}

/// Creates a directory that belongs to root and that everyone may read.
///
/// # Errors
/// Any I/O error.
pub fn root_directory(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    fs::create_dir_all(path)?;
    fs::set_permissions(path, Permissions::from_mode(0o755))
}

/// Opens a file for appending.
///
/// # Errors
/// Any I/O error.
pub fn append(path: &Path, mode: u32) -> io::Result<File> {
    let file = OpenOptions::new().create(true).append(true).mode(0o600).open(path)?;
    give(&file, mode)?;
    Ok(file)
}

/// Replaces a file atomically.
///
/// # Errors
/// Any I/O error; the old file is then unchanged.
pub fn replace(path: &Path, mode: u32, content: &[u8]) -> io::Result<()> {
    let mut new = path.as_os_str().to_os_string();
    new.push(".new");
    let written = (|| {
        let mut file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&new)?;
        give(&file, mode)?;
        io::Write::write_all(&mut file, content)?;
        fs::rename(&new, path)
    })();
    if written.is_err() {
        let _ = fs::remove_file(&new);
    }
    written
}

/// Without permission to change ownership, or if the user does not exist, the owner is unchanged.
fn give(file: &File, mode: u32) -> io::Result<()> {
    file.set_permissions(Permissions::from_mode(mode))?;
    let _ = fchown(file, user_id(USER), group_id(GROUP));
    Ok(())
}
