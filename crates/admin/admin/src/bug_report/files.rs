//! The collected files, of which the scheduler inputs are compressed.

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

pub(super) fn files_below(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in directory.read_dir()? {
        let (kind, path) = entry.and_then(|entry| Ok((entry.file_type()?, entry.path())))?;
        if kind.is_dir() {
            files.extend(files_below(&path)?);
        } else if kind.is_file() {
            files.push(path);
        }
    }
    Ok(files)
}

pub(super) fn is_cib(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with("cib.xml") || name.starts_with("pe-")
}

pub(super) fn is_compressed(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "bz2")
}

pub(super) fn read(path: &Path) -> io::Result<Vec<u8>> {
    if !is_compressed(path) {
        return std::fs::read(path);
    }
    let mut text = Vec::new();
    let compressed = std::fs::read(path)?;
    // A node that was fenced while it wrote a scheduler input must not prevent the report.
    if let Err(error) = bzip2::read::MultiBzDecoder::new(compressed.as_slice()).read_to_end(&mut text) {
        writeln!(text, "\nThe rest of this file is damaged: {error}")?;
    }
    Ok(text)
}

pub(super) fn write(path: &Path, text: &[u8]) -> io::Result<()> {
    if !is_compressed(path) {
        return std::fs::write(path, text);
    }
    let mut encoder =
        bzip2::write::BzEncoder::new(std::fs::File::create(path)?, bzip2::Compression::default());
    encoder.write_all(text)?;
    encoder.finish().map(drop)
}

pub(super) fn is_core(path: &Path) -> bool {
    path.parent().is_some_and(|directory| directory.ends_with("cores"))
}
