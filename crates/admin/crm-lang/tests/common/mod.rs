//! The operations of the `configure` level, on a document.

use crm_lang::change::{self, Method};
use crm_lang::render::{self, Format};
use crm_lang::{Environment, Error, Object, objects, script, select};
use xml::Document;

pub fn show(doc: &Document) -> String {
    render::statements(doc, &objects(doc), &Environment::default(), Format::default()).as_str().to_string()
}

pub fn run(doc: &mut Document, line: &str) -> Result<(), Error> {
    *doc = change::command(doc, &script::split(line)?, &Environment::default())?.doc;
    Ok(())
}

pub fn load(doc: &mut Document, text: &str, method: Method<'_>) -> Result<(), Error> {
    *doc = change::load(doc, &script::decode(text.as_bytes())?, method, &Environment::default())?.doc;
    Ok(())
}

/// Replaces the selected objects, or all of them, with a text.
pub fn edit(doc: &mut Document, selection: &[&str], text: &str) -> Result<(), Error> {
    let old = doc.clone();
    let words: Vec<String> = selection.iter().map(ToString::to_string).collect();
    let keys = select::select(&old, &old, &words)?.into_iter().map(Object::key).collect();
    load(doc, text, Method::Edit(&keys))
}
