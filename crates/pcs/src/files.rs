//! Files of this node, written so that a full disk leaves no half of one.

use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;

/// Readable by all.
pub const PUBLIC: u32 = 0o644;
/// Readable by the owner alone.
pub const SECRET: u32 = 0o600;

/// Writes a file with these permissions in place of the old one.
///
/// # Errors
/// When the folder is missing, cannot be written, or is full; the old file is left alone then.
pub fn replace(path: &Path, content: &[u8], permissions: u32) -> io::Result<()> {
    let mut name = path.as_os_str().to_os_string();
    name.push(format!(".new-{}", std::process::id()));
    let written = std::fs::OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(permissions)
        .open(&name)
        .and_then(|mut file| file.write_all(content).and_then(|()| file.sync_all()))
        .and_then(|()| std::fs::rename(&name, path));
    if written.is_err() {
        // What is half written helps nobody.
        let _ = std::fs::remove_file(&name);
    }
    written
}

/// Writes into a file that the user has named, which stays what it is: a link, a pipe, somebody else's.
///
/// # Errors
/// When it cannot be written. On a full disk it keeps what it had.
pub fn rewrite(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut file = std::fs::OpenOptions::new().write(true).create(true).truncate(false).open(path)?;
    if !file.metadata()?.is_file() {
        return file.write_all(content);
    }
    let length = content.len() as u64;
    // Other errors say that this file system sets no room aside.
    if let Err(full @ (Errno::NOSPC | Errno::DQUOT)) = fallocate(&file, FallocateFlags::KEEP_SIZE, 0, length)
    {
        return Err(full.into());
    }
    file.write_all(content)?;
    file.set_len(length)
}

/// Why a file could not be used: `No such file or directory: '/etc/x'`.
pub fn reason(error: &io::Error, path: &Path) -> String {
    let text = error.to_string();
    let cause = text.split(" (os error").next().unwrap_or_default();
    format!("{cause}: '{}'", path.display())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_replaced_or_left() {
        let folder = std::env::temp_dir().join(format!("relevo-pcs-files-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        let path = folder.join("a");
        replace(&path, b"1", PUBLIC).unwrap();
        replace(&path, b"2", SECRET).unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), b"2");
        assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 1);
        let missing = folder.join("b/c");
        let error = replace(&missing, b"3", PUBLIC).unwrap_err();
        assert!(reason(&error, &missing).starts_with("No such file or directory: '/"));
        std::fs::remove_dir_all(&folder).unwrap();
    }
}
