//! Files of `NAME=value` lines, such as those in `/etc/default`. They are read by systemd, by shells, and by daemons started
//! without either.

use std::io;
use std::ops::Range;
use std::path::Path;

/// The settings of Pacemaker's service, on Debian and on Red Hat systems.
pub const PACEMAKER_SETTINGS: [&str; 2] = ["/etc/default/pacemaker", "/etc/sysconfig/pacemaker"];

/// The characters that a backslash protects inside double quotes.
const ESCAPED: [char; 4] = ['"', '\\', '$', '`'];

/// One assignment, with its place in the file.
struct Assignment<'a> {
    name: &'a str,
    /// Without quotes and escapes.
    value: String,
    /// The value as it is written.
    written: Range<usize>,
    /// All its lines, with the final line break.
    lines: Range<usize>,
}

/// The text of a file; `None` if there is none. Bytes that are not UTF-8 become U+FFFD, because systemd and shells accept
/// comments in any encoding.
///
/// # Errors
/// When the file exists but cannot be read.
pub fn read(path: impl AsRef<Path>) -> io::Result<Option<String>> {
    match crate::file::read_input(path) {
        Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// A file's assignments, in order. Comments and other lines are skipped.
pub fn assignments(text: &str) -> impl Iterator<Item = (String, String)> {
    scan(text).into_iter().map(|found| (found.name.to_string(), found.value))
}

/// The same, with each value as it is written, quotes included.
pub fn written_assignments(text: &str) -> impl Iterator<Item = (&str, &str)> {
    scan(text).into_iter().map(|found| (found.name, &text[found.written]))
}

/// The value of a setting. The last assignment counts.
pub fn value(text: &str, name: &str) -> Option<String> {
    scan(text).into_iter().rfind(|found| found.name == name).map(|found| found.value)
}

pub fn is_name(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}

/// A value in double quotes, which systemd and shells read alike.
pub fn quoted(value: &str) -> String {
    let mut text = String::from('"');
    for c in value.chars() {
        if ESCAPED.contains(&c) {
            text.push('\\');
        }
        text.push(c);
    }
    text + "\""
}

/// Gives a setting a new value, written as it is to appear in the file. Everything else in the file stays as it is.
pub fn set(text: &mut String, name: &str, written: &str) {
    let Some(old) = scan(text).into_iter().rfind(|found| found.name == name) else {
        if !text.is_empty() && !text.ends_with('\n') {
            text.push('\n');
        }
        return text.push_str(&format!("{name}={written}\n"));
    };
    let (value, lines) = (old.written, old.lines);
    let rest = &text[value.end..lines.end];
    let (comment, line_break) = (rest.trim(), &rest[rest.trim_end_matches(['\r', '\n']).len()..]);
    // systemd ignores a line with `export`, and takes a comment after a value for a part of it.
    let comment = if comment.is_empty() { String::new() } else { format!("{comment}\n") };
    let new = format!("{comment}{name}={written}{line_break}");
    text.replace_range(lines, &new);
}

/// Removes all assignments of a setting.
pub fn remove(text: &mut String, name: &str) {
    let found = scan(text).into_iter().filter(|found| found.name == name);
    for lines in found.map(|found| found.lines).rev().collect::<Vec<_>>() {
        text.replace_range(lines, "");
    }
}

fn scan(text: &str) -> Vec<Assignment<'_>> {
    let end_of_line = |from: usize| text[from..].find('\n').map_or(text.len(), |at| from + at + 1);
    let mut found = Vec::new();
    let mut start = text.len() - text.trim_start_matches('\u{feff}').len();
    while start < text.len() {
        let mut end = end_of_line(start);
        if let Some((before, after)) = text[start..end].split_once('=') {
            let name = before.trim();
            let name = name.strip_prefix("export ").map_or(name, str::trim_start);
            let after = after.trim_start_matches([' ', '\t']);
            if is_name(name) {
                let from = end - after.len();
                let is_comment = after.starts_with('#') && !text[..from].ends_with('=');
                let (value, length) = if is_comment { Default::default() } else { read_value(&text[from..]) };
                end = end_of_line(from + length);
                found.push(Assignment { name, value, written: from..from + length, lines: start..end });
            }
        }
        start = end;
    }
    found
}

/// The value at the start of the text, and the length of its written form.
fn read_value(text: &str) -> (String, usize) {
    let (mut value, mut quote) = (String::new(), None);
    // The lengths of the value and of the text up to the last character that is not trailing white space.
    let mut kept = (0, 0);
    let mut is_after_quotes = true;
    let mut chars = text.char_indices().peekable();
    while let Some((at, c)) = chars.next() {
        let is_closed = |c| text[at + 1..].contains(c);
        let mut end = at + c.len_utf8();
        match (quote, c) {
            (Some(open), _) if c == open => quote = None,
            (None | Some('"'), '\\') => {
                let is_escaped = |next| next == '\n' || quote.is_none() || ESCAPED.contains(&next);
                match chars.next_if(|(_, next)| is_escaped(*next)) {
                    Some((_, '\n')) => continue,
                    Some((_, next)) => {
                        value.push(next);
                        end += next.len_utf8();
                    }
                    None => value.push(c),
                }
            }
            (Some(_), _) => value.push(c),
            (None, '\n') => break,
            (None, '#') if text[..at].ends_with([' ', '\t']) => break,
            (None, '"' | '\'') if is_after_quotes && is_closed(c) => quote = Some(c),
            (None, _) => {
                value.push(c);
                is_after_quotes = false;
                if c.is_whitespace() {
                    continue;
                }
            }
        }
        kept = (value.len(), end);
    }
    value.truncate(kept.0);
    (value, kept.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all(file: &str) -> String {
        assignments(file).map(|(name, value)| format!("{name}<{value}>")).collect()
    }

    #[test]
    fn a_file_is_absent_or_unreadable_or_has_its_settings() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("sbd");
        assert_eq!(read(&path).unwrap(), None);
        assert!(read(scratch.path()).is_err());

        std::fs::write(&path, b"# Configuraci\xf3n\nA=1\n").unwrap();
        assert_eq!(all(&read(&path).unwrap().unwrap()), "A<1>");
    }

    #[test]
    fn assignments_are_parsed_as_in_shells() {
        let file =
            "# A=0\nA=1\n  export B=\"two words\" # here\nC='x # y'\nD=a, b # c\nE=\nnot a line\n=x\nF G=1\n";
        assert_eq!(all(file), "A<1>B<two words>C<x # y>D<a, b>E<>");
    }

    /// The rules are those of `EnvironmentFile` in systemd.exec(5).
    #[test]
    fn values_may_span_lines_and_have_escapes() {
        assert_eq!(all("\u{feff}A = 1\r\n;B=2\r\nC=\"x\"\r\n"), "A<1>C<x>");
        assert_eq!(all("A=\"-n \\\nn1\"\nB='x\nC=y'\nD=a\\\nb\n"), "A<-n n1>B<x\nC=y>D<ab>");
        assert_eq!(
            all("A=\"a\\\"b\\$c\\d\"\nB=it's\nC=\"open\nD= # none"),
            "A<a\"b$c\\d>B<it's>C<\"open>D<>"
        );
    }

    #[test]
    fn an_edit_changes_only_its_setting() {
        let mut text = "# A=0\nA=1\r\nB=\"x \\\ny\"\nC=1\n\nC=2 # agreed\nD='z'".to_string();
        set(&mut text, "A", "5");
        set(&mut text, "C", "3");
        set(&mut text, "E", "1");
        assert_eq!(text, "# A=0\nA=5\r\nB=\"x \\\ny\"\nC=1\n\n# agreed\nC=3\nD='z'\nE=1\n");
        remove(&mut text, "B");
        remove(&mut text, "C");
        assert_eq!(text, "# A=0\nA=5\r\n\n# agreed\nD='z'\nE=1\n");
    }

    #[test]
    fn a_quoted_value_reaches_a_shell_unchanged() {
        for wanted in ["", "a b", "$(id) `id` \"\\ ; # it's"] {
            let line = format!("A={}\n", quoted(wanted));
            let script = format!("{line}printf %s \"$A\"");
            let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
            assert_eq!(
                (output.stdout.as_slice(), value(&line, "A")),
                (wanted.as_bytes(), Some(wanted.into()))
            );
        }
    }
}
