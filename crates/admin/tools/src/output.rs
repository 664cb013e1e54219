//! A tool's output: text as it arises or, with `--output-as=xml`, one document at the end. It goes to standard output or,
//! with `--output-to`, to a file.

use std::cell::RefCell;
use std::fs::File;
use std::io::Write;

use base::ExitCode;
use status::tree::{self, Item};
use xml::{Document, NodeId};

use crate::xml_result;

#[derive(Default)]
struct Output {
    file: Option<File>,
    document: Option<Answer>,
    page: Option<Page>,
}

/// Settings for HTML output.
#[derive(Debug, Default, Clone)]
pub(crate) struct Page {
    pub title: String,
    /// Start with a CGI header.
    pub is_cgi: bool,
    pub stylesheet: Option<String>,
    pub lines: String,
}

impl Page {
    /// The page that the HTML options ask for.
    pub fn new(parsed: &crate::options::Parsed, default_title: &str) -> Page {
        Page {
            title: parsed.value("html-title").unwrap_or(default_title).to_string(),
            is_cgi: parsed.has("html-cgi") || parsed.has("web-cgi"),
            stylesheet: parsed.value("html-stylesheet").map(str::to_string),
            lines: String::new(),
        }
    }

    fn html(&self) -> String {
        let items: Vec<Item> = self.lines.lines().map(Item::line).collect();
        self.with_items(&items)
    }

    /// The page with these items in place of its lines.
    pub fn with_items(&self, items: &[Item]) -> String {
        let mut text = tree::html(&self.title, items);
        if let Some(address) = &self.stylesheet {
            let address = address.replace('&', "&amp;").replace('"', "&quot;");
            text = text.replacen(
                "</head>",
                &format!("<link rel=\"stylesheet\" href=\"{address}\">\n</head>"),
                1,
            );
        }
        if self.is_cgi { format!("Content-Type: text/html\n\n{text}") } else { text }
    }
}

/// The XML output so far.
struct Answer {
    doc: Document,
    /// Lines that have no element of their own.
    lines: String,
    errors: Vec<String>,
}

thread_local! {
    // Global, like standard output.
    static OUTPUT: RefCell<Output> = RefCell::default();
}

thread_local! {
    /// Texts that appear in the output verbatim.
    static BLOCKS: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Delimiters around the index of such a text. No name or value contains them.
const BLOCK: (char, char) = ('\u{f0000}', '\u{f0001}');

/// Adds text to an element as CDATA, because programs search its content.
pub(crate) fn verbatim(doc: &mut Document, at: NodeId, text: &str) {
    let number = BLOCKS.with_borrow_mut(|blocks| {
        // This sequence would end the CDATA section early.
        blocks.push(text.replace("]]>", "]]]]><![CDATA[>"));
        blocks.len() - 1
    });
    doc.append_text(at, &format!("{}{number}{}", BLOCK.0, BLOCK.1));
}

/// Replaces the placeholders in a document's text by their CDATA sections.
fn with_blocks(mut text: String) -> String {
    for (number, block) in BLOCKS.take().into_iter().enumerate() {
        text = text.replace(&format!("{}{number}{}", BLOCK.0, BLOCK.1), &format!("<![CDATA[{block}]]>"));
    }
    text
}

/// Sets up the output of `command` as the options request.
///
/// # Errors
/// The message and status for an unknown format, or a file that cannot be written.
pub(crate) fn begin(
    command: &str,
    format: Option<&str>,
    destination: Option<&str>,
) -> Result<(), (String, ExitCode)> {
    let document = match format {
        None | Some("text") => None,
        Some("xml") => {
            Some(Answer { doc: xml_result::open(command).0, lines: String::new(), errors: Vec::new() })
        }
        Some(other) => {
            let text = format!("Invalid output format '{other}': use text or xml");
            return Err((text, ExitCode::USAGE));
        }
    };
    let file = match destination {
        None | Some("-") => None,
        Some(path) => Some(
            File::create(path)
                .map_err(|error| (format!("Could not write {path}: {error}"), ExitCode::CANTCREAT))?,
        ),
    };
    OUTPUT.replace(Output { file, document, page: None });
    Ok(())
}

/// Switches the output to HTML.
pub(crate) fn begin_page(page: Page) {
    OUTPUT.with_borrow_mut(|output| output.page = Some(page));
}

/// Completes the output.
pub(crate) fn end(status: ExitCode) {
    if let Some(page) = OUTPUT.with_borrow_mut(|output| output.page.take()) {
        out_raw(&page.html());
    }
    let Some(mut answer) = OUTPUT.with_borrow_mut(|output| output.document.take()) else { return };
    if !answer.lines.is_empty() {
        let root = answer.doc.root();
        let place = answer.doc.append_with(root, "output", &[("source", "stdout")]);
        answer.doc.append_text(place, answer.lines.trim_end_matches('\n'));
    }
    xml_result::close(&mut answer.doc, status, answer.errors.iter().map(String::as_str));
    out_raw(&with_blocks(answer.doc.to_pretty()));
}

/// Whether the output is XML.
pub(crate) fn is_xml() -> bool {
    OUTPUT.with_borrow(|output| output.document.is_some())
}

/// Outputs a result as text or as XML elements.
pub(crate) fn answer(text: impl FnOnce() -> String, elements: impl FnOnce(&mut Document, NodeId)) {
    let as_xml = OUTPUT.with_borrow_mut(|output| {
        let Some(answer) = &mut output.document else { return false };
        let root = answer.doc.root();
        elements(&mut answer.doc, root);
        true
    });
    if !as_xml {
        out_raw(&text());
    }
}

/// Outputs a line.
pub(crate) fn out(line: &str) {
    out_raw(&format!("{line}\n"));
}

/// Outputs a line for the user. XML output omits it.
pub(crate) fn info(line: &str) {
    if !is_xml() {
        out(line);
    }
}

/// Outputs text without a newline.
pub(crate) fn out_raw(text: &str) {
    OUTPUT.with_borrow_mut(|output| match output {
        Output { document: Some(answer), .. } => answer.lines.push_str(text),
        Output { page: Some(page), .. } => page.lines.push_str(text),
        Output { file: Some(file), .. } => sys::console::note(file.write_all(text.as_bytes())),
        _ => sys::out!("{text}"),
    });
}

/// Outputs an error message.
pub(crate) fn err(line: &str) {
    err_raw(&format!("{line}\n"));
}

fn err_raw(text: &str) {
    OUTPUT.with_borrow_mut(|output| match &mut output.document {
        Some(answer) => answer.errors.push(text.trim_end_matches('\n').to_string()),
        None => sys::err!("{text}"),
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_has_a_title_and_the_lines() {
        let page = Page {
            title: "a<b".into(),
            is_cgi: true,
            stylesheet: Some("x.css".into()),
            lines: "p\n1 fence device found\n".into(),
        };
        let text = page.html();
        for part in [
            "Content-Type: text/html\n\n<!DOCTYPE html>",
            "<title>a&lt;b</title>",
            "<link rel=\"stylesheet\" href=\"x.css\">\n</head>",
            "<p>1 fence device found</p>",
        ] {
            assert!(text.contains(part), "{text}");
        }
    }

    #[test]
    fn text_blocks_are_unchanged() {
        let mut doc = Document::new("a");
        let root = doc.root();
        verbatim(&mut doc, root, "<x>]]></x>");
        assert!(with_blocks(doc.to_pretty()).contains("<a><![CDATA[<x>]]]]><![CDATA[></x>]]></a>"));
    }
}
