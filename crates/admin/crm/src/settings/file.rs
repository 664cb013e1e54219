//! Edits a file in the format of Python's `configparser` in place, keeping its comments, its order and its other options.

use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

const BOM: &[u8] = b"\xef\xbb\xbf";

/// Sets options, given as `section.name`, or removes those whose value is `None`.
pub(super) fn change(path: &Path, changes: &[(&str, Option<&str>)]) -> io::Result<()> {
    // The file may be a link into a collection of dotfiles.
    let path = path.canonicalize().unwrap_or_else(|_| path.into());
    let old = path.metadata().ok();
    let mut text = if old.is_some() { std::fs::read(&path)? } else { Vec::new() };
    for (option, value) in changes {
        text = with_option(&text, option, *value);
    }
    path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
    sys::file::replace(&path, &text, old.as_ref().map_or(0o644, |old| old.permissions().mode() & 0o777))?;
    // Only root can have changed the owner, by running the shell in another user's home directory.
    match old.filter(|_| rustix::process::geteuid().is_root()) {
        Some(old) => std::os::unix::fs::chown(&path, Some(old.uid()), Some(old.gid())),
        None => Ok(()),
    }
}

/// Works on bytes, because a comment may be in any encoding.
fn with_option(text: &[u8], option: &str, value: Option<&str>) -> Vec<u8> {
    let (section, name) = option.split_once('.').unwrap_or_default();
    let (bom, text) = text.split_at(if text.starts_with(BOM) { BOM.len() } else { 0 });
    let line_end = if text.windows(2).any(|pair| pair == b"\r\n") { "\r\n" } else { "\n" };
    let mut lines: Vec<Vec<u8>> = Vec::new();
    // Where the option was, and where its section ends.
    let (mut place, mut section_end) = (None, None);
    let mut is_in_section = false;
    // The indentation of the last option, and whether it is the one to change. Lines that are indented further continue it.
    let mut last: Option<(usize, bool)> = None;
    for bytes in text.split_inclusive(|byte| *byte == b'\n') {
        let line = String::from_utf8_lossy(bytes);
        let (content, indentation) = (line.trim(), line.len() - line.trim_start().len());
        if content.is_empty() || content.starts_with(['#', ';']) {
            lines.push(bytes.into());
            continue;
        }
        if last.is_none_or(|(own, _)| indentation <= own) {
            if let Some((header, _)) = content.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
                (is_in_section, last) = (header.trim().eq_ignore_ascii_case(section), None);
            } else {
                let key = content.split(['=', ':']).next().unwrap_or_default().trim();
                last = Some((indentation, is_in_section && key.eq_ignore_ascii_case(name)));
            }
        }
        match last {
            Some((indentation, true)) => drop(place.get_or_insert((lines.len(), indentation))),
            _ => lines.push(bytes.into()),
        }
        if is_in_section {
            section_end = Some((lines.len(), last.map_or(0, |(indentation, _)| indentation)));
        }
    }
    if let Some(value) = value {
        let (at, indentation) = place.or(section_end).unwrap_or((lines.len(), 0));
        let is_open = at.checked_sub(1).is_some_and(|before| !lines[before].ends_with(b"\n"));
        let mut new = if is_open { line_end.to_string() } else { String::new() };
        if section_end.is_none() {
            new += &format!("[{section}]{line_end}");
        }
        new += &format!("{:indentation$}{name} = {value}{line_end}", "");
        lines.insert(at, new.into_bytes());
    }
    [bom, &lines.concat()].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_lines_of_the_option_change() {
        for (before, value, after) in [
            ("", Some("vi"), "[core]\neditor = vi\n"),
            (
                "# mine\n[core]\n; editor = ed\nEditor: nano\nx=1\n",
                Some("vi"),
                "# mine\n[core]\n; editor = ed\neditor = vi\nx=1\n",
            ),
            (
                "[core]\nx = a\n  editor = b\n\n[path]\neditor = c\n",
                Some("vi"),
                "[core]\nx = a\n  editor = b\neditor = vi\n\n[path]\neditor = c\n",
            ),
            ("[core]\neditor = a\n\tb\n# next\nx = 1\n", None, "[core]\n# next\nx = 1\n"),
            (
                "[core]\n  x = 1\n  editor = a\n  y = 2\n",
                Some("vi"),
                "[core]\n  x = 1\n  editor = vi\n  y = 2\n",
            ),
            ("\u{feff}[core]\r\nx = 1", Some("vi"), "\u{feff}[core]\r\nx = 1\r\neditor = vi\r\n"),
            ("[sbd]\nx = 1", Some("vi"), "[sbd]\nx = 1\n[core]\neditor = vi\n"),
        ] {
            assert_eq!(
                String::from_utf8(with_option(before.as_bytes(), "core.editor", value)).unwrap(),
                after
            );
        }
    }
}
