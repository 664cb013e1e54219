//! Applies one [`Mask`] to all files of a report, because any of them may quote a secret of any node's CIB.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::os::unix::fs::symlink;
use std::path::Path;

use cib_model::secrets::{Secrets, private_parameters};
use event_log::Mask;
use regex_lite::Regex;
use xml::Document;

use super::Failure;
use super::files::{files_below, is_cib, is_compressed, is_core, read, write};
use crate::validation::REPORT_PLACEHOLDER;

/// The lines of a node's agents that declare private parameters.
const PRIVATE_PARAMETERS: &str = "private-parameters.txt";

/// Converts a pattern of `--mask`, which is a POSIX basic regular expression for whole names.
pub(super) fn name_pattern(basic: &str) -> Result<Regex, Failure> {
    let mut extended = String::new();
    for character in basic.chars() {
        // A backslash before these characters has the opposite meaning in the two syntaxes.
        if "(){}|+?".contains(character) {
            if extended.ends_with('\\') {
                extended.pop();
            } else {
                extended.push('\\');
            }
        }
        extended.push(character);
    }
    Regex::new(&format!("^(?:{extended})$")).map_err(|_| Failure::InvalidMask(basic.into()))
}

/// Finds the secrets in the collected CIBs. The scheduler inputs have those that were changed during the period.
pub(super) fn find(directory: &Path, patterns: &[Regex]) -> io::Result<Mask> {
    let mut files = files_below(directory)?;
    files.retain(|path| !is_core(path));
    let mut mask = Mask::with_placeholder(REPORT_PLACEHOLDER);
    snapshot::secrets::add_stored(&mut mask);

    for path in &files {
        if path.ends_with(PRIVATE_PARAMETERS) {
            mask.add_names(private_parameters(&String::from_utf8_lossy(&read(path)?)));
        } else if path.ends_with("cib.xml.live")
            && let Some(cib) = parse_cib(path)?
        {
            mask.add_names(Secrets::of(&cib).private);
        }
        if !patterns.is_empty() {
            mask.add_names(matching_names(&String::from_utf8_lossy(&read(path)?), patterns));
        }
    }

    for path in &files {
        if let Some(cib) = parse_cib(path)? {
            mask.add_cib(&cib);
        }
    }
    Ok(mask)
}

fn matching_names(text: &str, patterns: &[Regex]) -> Vec<String> {
    let names = text.split("name=\"").skip(1).filter_map(|rest| rest.split('"').next());
    names.filter(|name| patterns.iter().any(|pattern| pattern.is_match(name))).map(str::to_string).collect()
}

/// Returns `None` for other files, and for a damaged CIB, which is then masked as text.
fn parse_cib(path: &Path) -> io::Result<Option<Document>> {
    Ok(if is_cib(path) { Document::parse_bytes(&read(path)?).ok() } else { None })
}

/// Copies the contents of a directory into an existing one, without their secrets.
pub(super) fn copy_masked(from: &Path, to: &Path, mask: &Mask) -> io::Result<()> {
    for entry in from.read_dir()? {
        let entry = entry?;
        let source = entry.path();
        let target = to.join(entry.file_name());
        let metadata = entry.metadata()?;

        if metadata.is_symlink() {
            symlink(source.read_link()?, &target)?;
        } else if metadata.is_dir() {
            fs::create_dir(&target)?;
            copy_masked(&source, &target, mask)?;
            fs::set_permissions(&target, metadata.permissions())?;
        } else if metadata.is_file() && !source.ends_with(PRIVATE_PARAMETERS) {
            copy_file(&source, &target, mask)?;
            fs::set_permissions(&target, metadata.permissions())?;
        }
    }
    Ok(())
}

fn copy_file(source: &Path, target: &Path, mask: &Mask) -> io::Result<()> {
    if is_core(source) {
        fs::copy(source, target).map(drop)
    } else if let Some(mut cib) = parse_cib(source)? {
        mask.apply_to_cib(&mut cib);
        write(target, cib.to_pretty().as_bytes())
    } else if is_compressed(source) {
        let mut text = Vec::new();
        copy_lines(read(source)?.as_slice(), &mut text, mask)?;
        write(target, &text)
    } else {
        copy_lines(BufReader::new(File::open(source)?), BufWriter::new(File::create(target)?), mask)
    }
}

fn copy_lines(mut input: impl BufRead, mut output: impl Write, mask: &Mask) -> io::Result<()> {
    let mut bytes = Vec::new();
    while input.read_until(b'\n', &mut bytes)? > 0 {
        let text = String::from_utf8_lossy(&bytes);
        let line = text.trim_end_matches('\n');
        let shown = mask.apply_to_log_line(line);

        // A line without secrets keeps its bytes, whatever their encoding.
        if shown == line {
            output.write_all(&bytes)?;
        } else {
            writeln!(output, "{shown}")?;
        }
        bytes.clear();
    }
    output.flush()
}

#[cfg(test)]
mod tests {
    use super::super::Staging;
    use super::*;

    #[test]
    fn a_secret_of_any_cib_is_hidden_in_every_file() {
        let [raw, masked] = [(); 2].map(|()| Staging::new(&std::env::temp_dir()).unwrap());
        let cib = |content: &str| format!("<cib><configuration>{content}</configuration></cib>");
        let files = [
            ("cib.xml", cib(r#"<nvpair name="licence" value="hush1"/><recipient value="https://h/hush2"/>"#)),
            (
                "pe-input-1.bz2",
                cib(
                    r#"<nvpair name="check" value="/bin/probe hush6"/><nvpair name="passwd" value="hush3"/><nvpair name="owner" value="hush4"/>"#,
                ),
            ),
            ("pe-input-2.bz2", r#"<cib><nvpair name="passwd" value="hush5"/>"#.into()),
            ("crm_mon.txt", "hush1 https://h/hush2 app/hush3 hush4\n".into()),
        ];
        for (name, text) in &files {
            write(&raw.0.join(name), text.as_bytes()).unwrap();
        }
        fs::write(raw.0.join(PRIVATE_PARAMETERS), "<parameter name='licence' private='1'>").unwrap();
        fs::write(raw.0.join("pe-input-3.bz2"), "BZh9").unwrap();

        let mask = find(&raw.0, &[name_pattern(r"\(own\|site\).*").unwrap()]).unwrap();
        copy_masked(&raw.0, &masked.0, &mask).unwrap();

        for (name, _) in files {
            let text = String::from_utf8(read(&masked.0.join(name)).unwrap()).unwrap();
            assert!(text.contains(REPORT_PLACEHOLDER) && !text.contains("hush"), "{name}: {text}");
        }
    }
}
