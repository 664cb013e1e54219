//! The commands that print the configuration.

use std::io::IsTerminal;

use cib_model::nvset::{self, SetKind};
use cib_model::properties::{PROPERTIES, Property};
use crm_lang::render::{self, Format, Layout, Part, Text};
use crm_lang::{Object, compare, objects, secrets, select};
use xml::Document;

use super::ConfigureError;
use crate::Error;
use crate::output::{columns, say, warn};
use crate::settings::Key;
use crate::shell::Shell;

/// The arguments `[xml] [<selector>...]`.
pub(super) struct Selection<'w> {
    pub is_xml: bool,
    pub selectors: &'w [String],
}

impl Selection<'_> {
    pub fn new(words: &[String]) -> Selection<'_> {
        match words {
            [first, selectors @ ..] if first == "xml" => Selection { is_xml: true, selectors },
            selectors => Selection { is_xml: false, selectors },
        }
    }

    /// A CIB without a status that has the selected objects.
    pub fn cib(&self, doc: &Document, selected: &[Object<'_>]) -> Document {
        if !self.selectors.is_empty() {
            return render::cib_of(doc, selected);
        }
        let mut whole = doc.clone();
        if let Some(status) = whole.child(whole.root(), "status") {
            whole.remove(status);
        }
        whole
    }
}

pub(super) fn xml_text(cib: &Document) -> String {
    format!("<?xml version=\"1.0\" ?>\n{}", cib.to_pretty())
}

/// The colour that crmsh gives each part of a statement, as an ANSI code.
fn colour(part: Part) -> Option<u8> {
    match part {
        Part::Value => Some(31),
        Part::Resource | Part::Reference => Some(32),
        Part::Keyword => Some(33),
        Part::Score | Part::Ticket => Some(35),
        Part::Name => Some(36),
        Part::Identifier => None,
    }
}

impl Shell {
    pub(super) fn select<'d>(
        &self,
        doc: &'d Document,
        selection: &Selection<'_>,
    ) -> Result<Vec<Object<'d>>, Error> {
        let original = self.pending.as_ref().map_or(doc, |(original, _)| original);
        Ok(select::select(doc, original, selection.selectors)?)
    }

    pub(super) fn statements(&self, doc: &Document, selected: &[Object<'_>], layout: Layout) -> Text {
        render::statements(
            doc,
            selected,
            &self.environment(),
            Format { layout, sorted: self.settings.flag(Key::SortElements) },
        )
    }

    /// A copy without the values of secrets, and of the parameters that match these patterns or the preference.
    fn without_secrets(&self, doc: &Document, patterns: &[&str]) -> Document {
        let preferred: Vec<&str> = self
            .settings
            .text(Key::ObscurePattern)
            .split([' ', '|'])
            .filter(|pattern| !pattern.is_empty())
            .collect();
        let mut copy = doc.clone();
        let known = admin::agent::secrets(&admin::AgentDirs::default(), doc);
        // As in crmsh, an empty preference shows all values.
        if !preferred.is_empty() {
            secrets::hide_inside_values(&mut copy);
        }
        secrets::hide(&mut copy, |name| {
            (!preferred.is_empty() && known.is_secret(name))
                || preferred.iter().chain(patterns).any(|pattern| select::matches_pattern(name, pattern))
        });
        copy
    }

    /// The lines that a change removes and adds, in the format of a unified diff.
    pub(super) fn difference(&self, before: &Document, after: &Document) -> String {
        let names = compare::differing(before, after);
        let [old, new] = [before, after].map(|doc| {
            let doc = self.without_secrets(doc, &[]);
            let differing: Vec<Object<'_>> =
                objects(&doc).into_iter().filter(|object| names.contains(object.name())).collect();
            self.statements(&doc, &differing, Layout::Indented).as_str().to_string()
        });
        base::diff::lines(&old, &new)
            .iter()
            .map(|line| format!("{}{}", line.change.mark(), line.text))
            .collect()
    }
}

/// The configuration that a stopped node has stored.
fn stored_cib(error: Error) -> Result<Document, Error> {
    let path = admin::Paths::default().cib_dir.join("cib.xml");
    let stored = matches!(error, Error::NotRunning).then(|| pacemaker_client::read_document(&path).ok());
    let doc = stored.flatten().ok_or(error)?;
    crate::output::warn(&format!(
        "the cluster is not running on this node; this is its copy in {}",
        path.display()
    ));
    Ok(doc)
}

/// `show [xml] [<selector>...] [obscure:<pattern>...]`. Unlike `edit` and `save`, it hides secrets.
pub(super) fn show(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let patterns: Vec<&str> = words.iter().filter_map(|word| word.strip_prefix("obscure:")).collect();
    let words: Vec<String> = words.iter().filter(|word| !word.starts_with("obscure:")).cloned().collect();
    let (selection, doc) = (Selection::new(&words), shell.working().or_else(stored_cib)?);
    let shown = shell.without_secrets(&doc, &patterns);
    let in_copy =
        |object: Object<'_>| Object { kind: object.kind, element: shown.element(object.element.id()) };
    let selected: Vec<Object<'_>> = shell.select(&doc, &selection)?.into_iter().map(in_copy).collect();

    // The owner of a backup job must learn this before the restore fails.
    let is_altered = |object: &Object<'_>| !shown.is_same(object.element.id(), &doc, object.element.id());
    if patterns.is_empty() && !std::io::stdout().is_terminal() && selected.iter().any(is_altered) {
        warn("secrets are hidden in this output; for a backup, use: crm configure save FILE");
    }

    if selection.is_xml {
        return shell.page(&xml_text(&selection.cib(&shown, &selected)));
    }
    let text = shell.statements(&shown, &selected, Layout::Indented);
    let (has_colours, is_uppercase) =
        (shell.colours(), shell.settings.text(Key::Style).contains("uppercase"));
    if !has_colours && !is_uppercase {
        return shell.page(text.as_str());
    }
    shell.page(&text.painted(|part, word| {
        let word = if is_uppercase && part == Part::Keyword { word.to_uppercase() } else { word.into() };
        colour(part)
            .filter(|_| has_colours)
            .map(|code| format!("\u{1b}[{code}m{word}\u{1b}[0m"))
            .unwrap_or(word)
    }))
}

/// `save [xml] [<selector>...] <file>`
pub(super) fn save(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (path, words) = words.split_last().ok_or(Error::BadArguments)?;
    let (selection, doc) = (Selection::new(words), shell.working()?);
    let selected = shell.select(&doc, &selection)?;
    let text = match selection.is_xml {
        true => xml_text(&selection.cib(&doc, &selected)),
        false => shell.statements(&doc, &selected, Layout::Indented).as_str().into(),
    };
    if path == "-" {
        sys::out!("{text}");
        return Ok(());
    }
    std::fs::write(path, text).map_err(|error| Error::at(path, error))
}

pub(super) fn property_names() -> Vec<&'static str> {
    PROPERTIES.iter().filter(|property| !property.is_hidden()).map(|property| property.name).collect()
}

/// `get_property [-t|--true] [<name>...]`: the configured values, or the defaults.
pub(super) fn get_property(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (options, names): (Vec<&String>, Vec<&String>) =
        words.iter().partition(|word| matches!(word.as_str(), "-t" | "--true"));
    if names.is_empty() {
        return shell.page(&columns(&property_names()));
    }
    let doc = shell.working()?;
    for name in names {
        match (property(&doc, name), options.is_empty()) {
            (value, false) => say(&cib_model::text::is_true(value).to_string()),
            (Some(value), true) => say(value),
            (None, true) => return Err(ConfigureError::NoProperty(name.clone()).into()),
        }
    }
    Ok(())
}

/// The value of a cluster property under its current or its former name, or else its default.
fn property<'d>(doc: &'d Document, name: &str) -> Option<&'d str> {
    let config = doc.root_element().path(&["configuration", "crm_config"]);
    let sets = config.map(|config| nvset::ranked(config, SetKind::ClusterProperties)).unwrap_or_default();
    let configured = |name: &str| sets.iter().find_map(|set| set.pair(name))?.value();
    let known = Property::find(name);
    let default = known.map(|property| property.default).filter(|default| !default.is_empty());
    configured(name).or_else(|| configured(cib_model::renamed::other_name(name)?)).or(default)
}
