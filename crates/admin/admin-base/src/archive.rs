//! Reading the archives of `pcs config backup`.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Component, PathBuf};

use bzip2::read::BzDecoder;

/// The files of an archive by name.
pub type Contents = BTreeMap<String, Vec<u8>>;

/// As with `tar -x`, the last of several members with one name counts: `tar -r` and `tar -u` append new versions.
pub fn unpack(packed: &[u8]) -> std::io::Result<Contents> {
    let archive = sys::file::read_stream(BzDecoder::new(packed))?;
    let mut archive = tar::Archive::new(archive.as_slice());
    let mut found = Contents::new();
    for entry in archive.entries()? {
        let mut entry = entry?;
        if !entry.header().entry_type().is_file() {
            continue;
        }
        let path = entry.path()?;
        // `./a` and `a//b` are other spellings of `a` and `a/b`.
        let name: PathBuf = path.components().filter(|part| *part != Component::CurDir).collect();
        let mut content = Vec::new();
        entry.read_to_end(&mut content)?;
        found.insert(name.to_string_lossy().into_owned(), content);
    }
    Ok(found)
}

pub fn content<'a>(contents: &'a Contents, name: &str) -> Option<&'a [u8]> {
    contents.get(name).map(Vec::as_slice)
}

/// The corosync.conf in an archive that has been validated.
pub fn corosync_conf(packed: &[u8]) -> String {
    let contents = unpack(packed).unwrap_or_default();
    String::from_utf8_lossy(content(&contents, "corosync.conf").unwrap_or_default()).into_owned()
}
