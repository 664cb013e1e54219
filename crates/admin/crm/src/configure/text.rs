//! The commands that take a text with many objects: `load`, `edit` and `filter`.

use std::collections::HashSet;
use std::io::IsTerminal;
use std::process::{Command, Stdio};

use crm_lang::change::{self, Changed, Method};
use crm_lang::render::Layout;
use crm_lang::{Key, Kind, Object, objects, script};
use xml::Document;

use super::show::{Selection, xml_text};
use super::{ConfigureError, checks};
use crate::Error;
use crate::output::{ask, error, warn};
use crate::scratch::Scratch;
use crate::shell::Shell;

/// Reads a file, standard input for `-`, or a URL.
fn read(source: &str) -> Result<Vec<u8>, Error> {
    if ["http://", "https://", "ftp://"].iter().any(|scheme| source.starts_with(scheme)) {
        let mut curl = Command::new("curl");
        curl.args(["--fail", "--silent", "--show-error", "--location", "--max-time", "60", "--", source]);
        return output_of(&mut curl, "the download with", "curl");
    }
    Ok(match source {
        "-" => sys::file::read_stream(std::io::stdin().lock())?,
        _ => sys::file::read_input(source.strip_prefix("file://").unwrap_or(source))?,
    })
}

/// Runs a program and returns its standard output.
fn output_of(command: &mut Command, role: &'static str, name: &str) -> Result<Vec<u8>, Error> {
    let mut child = command.stdout(Stdio::piped()).spawn().map_err(|error| Error::at(name, error))?;
    let output = child.stdout.take().map(sys::file::read_stream).transpose();
    let status = child.wait()?;
    let output = output?.unwrap_or_default();
    if status.success() {
        Ok(output)
    } else {
        Err(ConfigureError::ProgramFailed { role, command: name.into(), status }.into())
    }
}

impl Shell {
    /// Applies a text in the language or in XML. `is_whole` says that it replaces the whole configuration.
    fn apply_text(
        &self,
        doc: &Document,
        bytes: &[u8],
        is_xml: bool,
        method: Method<'_>,
        is_whole: bool,
    ) -> Result<Changed, Error> {
        if is_xml {
            let given = Document::parse_bytes(bytes).map_err(crm_lang::Error::from)?;
            return Ok(change::load_xml(doc, &given, method, &self.environment())?);
        }
        let text = script::decode(bytes)?;
        if is_whole && text.lines().map(str::trim).all(|line| line.is_empty() || line.starts_with('#')) {
            return Err(ConfigureError::EmptyText.into());
        }
        Ok(change::load(doc, &text, method, &self.environment())?)
    }

    /// Puts the cluster members that a text lacks back. The cluster would add them again, but without their attributes.
    fn keep_members(&self, before: &Document, after: &mut Document) -> Result<(), Error> {
        for node in self.removed_members(before, after)? {
            warn(&format!("node {} is online, and stays in the configuration", node.name()));
            if let Some(nodes) = after.root_element().path(&["configuration", "nodes"]).map(xml::Element::id)
            {
                after.import(nodes, before, node.element.id());
            }
        }
        Ok(())
    }
}

/// `load [xml] {replace|update|push} <source>`
pub(super) fn load(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let Selection { is_xml, selectors: [method, source] } = Selection::new(words) else {
        return Err(Error::BadArguments);
    };
    let method = match method.as_str() {
        "replace" => Method::Replace,
        "update" => Method::Update,
        "push" => Method::Push,
        _ => return Err(Error::BadArguments),
    };
    let is_whole = !matches!(method, Method::Update);
    if is_whole && shell.interactive && shell.has_pending_changes() {
        shell.require_confirmation("This replaces the uncommitted changes. Do you want to proceed")?;
    }
    let in_source = |error| Error::at(if source == "-" { "standard input" } else { source }, error);
    let bytes = read(source).map_err(in_source)?;
    let doc = shell.working()?;
    let mut changed = shell.apply_text(&doc, &bytes, is_xml, method, is_whole).map_err(in_source)?;
    shell.keep_members(&doc, &mut changed.doc)?;
    warn_about_lost_states(&doc, &changed.doc);
    shell.accept(&doc, changed)
}

/// Warns if a loaded node statement ends standby or maintenance, which the author of a file can hardly have meant.
fn warn_about_lost_states(before: &Document, after: &Document) {
    for node in cib_model::nodes::all(after) {
        let old = cib_model::nodes::all(before).find(|old| old.name() == node.name());
        for state in ["standby", "maintenance"] {
            if old.is_some_and(|old| old.flag(state)) && node.attribute(state).is_none() {
                let name = node.name().unwrap_or_default();
                warn(&format!("node {name} leaves {state}, because its new definition lacks that attribute"));
            }
        }
    }
}

/// Selected objects as a text, and a way to replace them with a changed one.
struct Excerpt<'d> {
    doc: &'d Document,
    keys: HashSet<Key<'d>>,
    text: String,
    is_xml: bool,
    is_whole: bool,
}

impl<'d> Excerpt<'d> {
    fn new(shell: &Shell, doc: &'d Document, words: &[String], layout: Layout) -> Result<Excerpt<'d>, Error> {
        let selection = Selection::new(words);
        let mut selected = shell.select(doc, &selection)?;
        let text = if selection.is_xml {
            // XML has the outermost container of a resource, with all its members.
            let cib = selection.cib(doc, &selected);
            let included: HashSet<Key<'_>> = objects(&cib).into_iter().map(Object::key).collect();
            selected = objects(doc).into_iter().filter(|object| included.contains(&object.key())).collect();
            xml_text(&cib)
        } else {
            shell.statements(doc, &selected, layout).as_str().into()
        };
        let is_whole =
            selection.selectors.is_empty() && selected.iter().any(|object| object.kind != Kind::Node);
        Ok(Excerpt {
            doc,
            keys: selected.into_iter().map(Object::key).collect(),
            text,
            is_xml: selection.is_xml,
            is_whole,
        })
    }

    fn replaced(&self, shell: &Shell, text: &[u8]) -> Result<Changed, Error> {
        let mut changed =
            shell.apply_text(self.doc, text, self.is_xml, Method::Edit(&self.keys), self.is_whole)?;
        shell.keep_members(self.doc, &mut changed.doc)?;
        shell.protect_running(self.doc, &changed.doc)?;
        super::agents::correct_parameter_names(self.doc, &mut changed.doc);
        Ok(changed)
    }

    /// Writes the text to a file in a private directory.
    fn file(&self, directory: &Scratch) -> Result<std::path::PathBuf, Error> {
        // Vim has syntax highlighting for the extension `pcmk`.
        let path = directory.path().join(if self.is_xml { "cib.xml" } else { "cib.pcmk" });
        std::fs::write(&path, &self.text).map_err(|error| Error::at(path.display(), error))?;
        Ok(path)
    }
}

/// `filter <program> [xml] [<selector>...]`
pub(super) fn filter(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (program, words) = words.split_first().ok_or(Error::BadArguments)?;
    let (doc, directory) = (shell.working()?, Scratch::new()?);
    let excerpt = Excerpt::new(shell, &doc, words, Layout::OneLine)?;
    let input = std::fs::File::open(excerpt.file(&directory)?)?;
    let output =
        output_of(Command::new("/bin/sh").args(["-c", program]).stdin(input), "the filter", program)?;
    let changed =
        excerpt.replaced(shell, &output).map_err(|error| Error::at("the output of the filter", error))?;
    shell.accept(&doc, changed)
}

/// `edit [xml] [<selector>...]`. After a mistake, the user can return to the editor with the text as it was saved.
pub(super) fn edit(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (doc, directory, editor) = (shell.working()?, Scratch::new()?, shell.settings.editor());
    let excerpt = Excerpt::new(shell, &doc, words, Layout::Indented)?;
    let path = excerpt.file(&directory)?;
    // `--force` must not answer these questions, or an editor that is a script would run for ever.
    let can_ask = std::io::stdin().is_terminal() && !shell.answers_no;
    loop {
        // The editor's command may include options.
        let status =
            Command::new("/bin/sh").args(["-c", &format!("{editor} \"$1\""), "crm"]).arg(&path).status()?;
        if !status.success() {
            return Err(ConfigureError::ProgramFailed { role: "the editor", command: editor, status }.into());
        }
        let text = sys::file::read_input(&path)?;
        if text == excerpt.text.as_bytes() {
            return Ok(());
        }
        let changed = match excerpt.replaced(shell, &text) {
            Ok(changed) => changed,
            Err(failure) if !can_ask => return Err(failure),
            Err(failure) => {
                error(&failure);
                if ask("Edit or discard changes (yes to edit, no to discard)") {
                    continue;
                }
                return Err(ConfigureError::EditDiscarded.into());
            }
        };
        if can_ask && !shell.force && shell.checks_each_change() && !shell.is_relaxed() {
            let mut mistakes = checks::introduced(&doc, &changed.doc);
            mistakes.retain(checks::Finding::is_error);
            checks::print(&mistakes, false);
            if !mistakes.is_empty() && ask("Do you want to edit again") {
                continue;
            }
        }
        return shell.accept(&doc, changed);
    }
}
