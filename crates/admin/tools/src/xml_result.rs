//! The envelope of XML output: the request, the result and the status.

use std::ffi::OsString;

use base::ExitCode;
use xml::{Document, NodeId};

/// The `api-version` of upstream's schemas.
const API_VERSION: &str = "2.38";

/// The command line for display, with arguments quoted if they contain spaces or special characters.
pub(crate) fn command_line(name: &str, arguments: &[OsString]) -> String {
    let words = arguments.iter().map(|argument| base::shell::word(&argument.to_string_lossy()));
    std::iter::once(name.to_string()).chain(words).collect::<Vec<_>>().join(" ")
}

/// An empty result document and its root element.
pub(crate) fn open(command: &str) -> (Document, NodeId) {
    let mut doc = Document::new("pacemaker-result");
    let root = doc.root();
    doc.set_attr(root, "api-version", API_VERSION);
    doc.set_attr(root, "request", command);
    (doc, root)
}

/// Adds the exit status and the error messages.
pub(crate) fn close<'a>(doc: &mut Document, status: ExitCode, errors: impl Iterator<Item = &'a str>) {
    let root = doc.root();
    let at = doc.append_with(
        root,
        "status",
        &[("code", status.0.to_string().as_str()), ("message", status.text())],
    );
    let mut list = None;
    for error in errors {
        let list = *list.get_or_insert_with(|| doc.append(at, "errors"));
        let place = doc.append(list, "error");
        doc.append_text(place, error);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_where_a_shell_needs_it() {
        let words = ["-x", "a b", "it's", "", "--output-as=xml"].map(OsString::from);
        assert_eq!(command_line("t", &words), r"t -x 'a b' 'it'\''s' '' --output-as=xml");
    }

    #[test]
    fn errors_are_listed_below_the_status() {
        let (mut doc, _) = open("t -x");
        close(&mut doc, ExitCode::CONFIG, ["a<b"].into_iter());
        let text = doc.to_text();
        assert!(
            text.contains("<status code=\"78\" message=\"Invalid configuration\"><errors><error>a&lt;b"),
            "{text}"
        );
    }
}
