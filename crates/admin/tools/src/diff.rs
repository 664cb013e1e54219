//! `crm_diff`.

use std::ffi::OsString;

use base::{CibError, ExitCode};
use xml::Document;

use crate::err;
use crate::options::{Parsed, Tool, Value, opt, start};
use crate::output::{answer, verbatim};

const DIFF: Tool = Tool {
    name: "crm_diff",
    about: "Compare two configurations, or apply a patch to one.",
    rest: "",
    groups: &[(
        "Options",
        &[
            opt(
                "original",
                Some('o'),
                Value::Required("FILE"),
                "File with the original XML (- for standard input, as for all files)",
            ),
            opt("original-string", Some('O'), Value::Required("XML"), "The original XML, as a string"),
            opt("new", Some('n'), Value::Required("FILE"), "The new XML"),
            opt("new-string", Some('N'), Value::Required("XML"), "The new XML"),
            opt("patch", Some('p'), Value::Required("FILE"), "Apply this patch to the original"),
            opt("cib", Some('c'), Value::None, "Compare as CIBs, including versions and a digest"),
            opt("stdin", Some('s'), Value::None, "Read the original from standard input"),
            opt("no-version", Some('u'), Value::None, "Omit version information from the patch"),
        ],
    )],
};

pub fn crm_diff(arguments: Vec<OsString>) -> i32 {
    start(&DIFF, arguments, |parsed| diff(parsed).unwrap_or_else(|status| status))
}

fn read(parsed: &Parsed, file: &str, text: &str) -> Result<Option<Document>, ExitCode> {
    let bad = |error: &dyn std::fmt::Display| {
        err(&format!("crm_diff: Could not parse the XML: {error}"));
        ExitCode::DATAERR
    };
    if let Some(text) = parsed.value(text) {
        return Document::parse(text).map(Some).map_err(|error| bad(&error));
    }
    let path = match parsed.value(file) {
        Some(path) => path,
        None if file == "original" && parsed.has("stdin") => "-",
        None => return Ok(None),
    };
    pacemaker_client::read_document(path.as_ref()).map(Some).map_err(|error| bad(&error))
}

/// The patch in the form that the options select. `None` if the documents do not differ.
fn comparison(original: &Document, new: Document, parsed: &Parsed) -> Option<Document> {
    let options = xml::patch::Options { ignore_attribute_order: parsed.has("cib"), patch_comments: true };
    if parsed.has("no-version") {
        return cib::unversioned_patch(original, &new, options);
    }
    let patch = cib::with_versions(xml::patch::diff_with(original, &new, options)?, original, &new);
    Some(if parsed.has("cib") { with_digest(patch, original, new) } else { patch })
}

/// Adds the digest that a receiver computes. Its result can differ from `new` in the order of attributes.
fn with_digest(mut patch: Document, original: &Document, new: Document) -> Document {
    let mut patched = original.clone();
    let result = if apply(&mut patched, &patch, false).is_ok() { patched } else { new };
    patch.set_attr(patch.root(), "digest", &result.digest_filtered());
    patch
}

/// Applies a patch. For a CIB, the patch must match its version.
fn apply(original: &mut Document, patch: &Document, as_cib: bool) -> Result<(), CibError> {
    let patch = patch.root_element();
    if as_cib {
        cib::starts_from(original, patch)?;
    }
    xml::patch::apply(original, patch).map_err(|_| CibError::DiffFailed)?;
    match patch.attr("digest") {
        Some(digest) if digest != original.digest_filtered() => Err(CibError::DiffFailed),
        _ => Ok(()),
    }
}

/// Adds a document to the output.
fn print_document(name: &str, doc: &Document) {
    answer(
        || doc.to_pretty(),
        |answer, root| {
            let place = answer.append(root, name);
            verbatim(answer, place, &doc.to_pretty());
        },
    );
}

fn diff(parsed: &Parsed) -> Result<ExitCode, ExitCode> {
    if parsed.has("cib") && parsed.has("no-version") {
        err("crm_diff: -u/--no-version incompatible with -c/--cib");
        return Err(ExitCode::USAGE);
    }
    let piped = ["original", "new", "patch"].iter().filter(|file| parsed.value(file) == Some("-")).count();
    if piped + usize::from(parsed.has("stdin")) > 1 {
        err("crm_diff: Only one of the files can be standard input");
        return Err(ExitCode::USAGE);
    }
    let Some(mut original) = read(parsed, "original", "original-string")? else {
        err("crm_diff: Either --original or --original-string must be specified");
        return Err(ExitCode::USAGE);
    };
    if let Some(mut patch) = read(parsed, "patch", "")? {
        if parsed.has("no-version") {
            err("Warning: -u/--no-version ignored with -p/--patch");
        }
        cib::complete_root(&mut patch, &original);
        apply(&mut original, &patch, parsed.has("cib")).map_err(|error| {
            err(&format!("crm_diff: Could not apply patch: {error}"));
            if error == CibError::DiffFailed { ExitCode::ERROR } else { error.exit() }
        })?;
        print_document("updated", &original);
        return Ok(ExitCode::OK);
    }
    let Some(new) = read(parsed, "new", "new-string")? else {
        err("crm_diff: Either --new, --new-string, or --patch must be specified");
        return Err(ExitCode::USAGE);
    };
    match comparison(&original, new, parsed) {
        None => Ok(ExitCode::OK),
        Some(patch) => {
            print_document("patchset", &patch);
            // A difference is not a failure, but scripts test the exit status.
            Ok(ExitCode::ERROR)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_newer_version_alone_is_no_difference() {
        let cib = |epoch: u32, inside: &str| {
            let text = format!(
                "<cib admin_epoch=\"0\" epoch=\"{epoch}\" num_updates=\"0\"><configuration>{inside}</configuration></cib>"
            );
            Document::parse(&text).unwrap()
        };
        let options = |words: &str| DIFF.parse(words.split_whitespace().map(Into::into).collect()).unwrap();
        let (plain, without) = (options(""), options("--no-version"));
        assert!(comparison(&cib(1, ""), cib(7, ""), &without).is_none());
        assert!(comparison(&cib(1, ""), cib(7, ""), &plain).is_some());
        let text = comparison(&cib(1, ""), cib(7, "<nodes/>"), &without).unwrap().to_pretty();
        assert!(text.contains("nodes") && !text.contains("epoch"), "{text}");
    }

    #[test]
    fn the_digest_is_that_of_the_patched_document() {
        let cib = |inside: &str| Document::parse(&format!("<cib epoch='1'>{inside}</cib>")).unwrap();
        let (mut old, new) = (cib("<a id='1' x='2' y='3'/>"), cib("<a id='1' y='3' x='2'/><b/>"));
        let options = DIFF.parse(vec!["--cib".into()]).unwrap();
        let made = comparison(&old, new, &options).unwrap();
        assert_eq!(apply(&mut old, &made, true), Ok(()));
        assert!(old.to_text().contains("<b/>"));
    }

    #[test]
    fn a_patch_of_a_configuration_fits_no_other_version() {
        let cib = |epoch: u32| {
            Document::parse(&format!("<cib admin_epoch='0' epoch='{epoch}' num_updates='0'/>")).unwrap()
        };
        let options = DIFF.parse(vec!["--cib".into()]).unwrap();
        let made = comparison(&cib(1), cib(2), &options).unwrap();
        assert_eq!(apply(&mut cib(2), &made, true), Err(CibError::OldData));
        let mut target = cib(1);
        assert_eq!(apply(&mut target, &made, true), Ok(()));
        assert_eq!(target.to_text(), cib(2).to_text());
    }
}
