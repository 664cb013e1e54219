//! The configure level: changes are collected in a copy and written by `commit`.

use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;
use std::process::Command;

use cib_model::nvset::{self, SetKind};
use cib_model::properties::{PROPERTIES, Property};
use scheduler::Level;
use xml::{Document, Element};

use crate::Error;
use crate::configure::{self, Existing};
use crate::input::{Input, logical_line, split};
use crate::selection::{changed, selected};
use crate::shell::scheduler_options;
use crate::shell::{Shell, ask, error, info, say, warn};
use crate::{agents, fence_lint, obscure, render};

impl Shell {
    pub(crate) fn configure(&mut self, verb: &str, words: &[String]) -> Option<Result<(), Error>> {
        let rest = words.get(1..).unwrap_or_default();
        Some(match verb {
            "show" => self.show(rest),
            "commit" => match rest {
                [] => self.commit(false),
                [word] if word == "force" => self.commit(true),
                _ => Err(Error::usage("commit", "[force]")),
            },
            "delete" | "remove" | "rm" => self.delete(rest),
            "verify" => self.verify(),
            "refresh" => {
                self.pending = None;
                Ok(())
            }
            "save" => self.save(rest),
            "load" => self.load_file(rest),
            "get_property" | "get-property" => self.get_property(rest),
            "edit" => self.edit_text(rest),
            "simulate" | "ptest" => self.simulate(rest),
            "erase" if rest.is_empty() => self.edit(|doc| {
                configure::erase(doc);
                Ok(())
            }),
            "erase" => Err(Error::syntax(format!(
                "erase takes no '{}', it erases the whole configuration",
                rest.join(" ")
            ))),
            "group" | "clone" | "ms" | "master" => self.restructure(words),
            _ if configure::WORDS.contains(&verb) => {
                self.edit(|doc| configure::apply(doc, words, Existing::Refused))
            }
            _ => return None,
        })
    }

    pub(crate) fn verify(&mut self) -> Result<(), Error> {
        let doc = match &self.pending {
            Some((_, after)) => after.clone(),
            None => self.load()?.1,
        };
        if let Err(faults) = cib::schema::validate(&doc) {
            let list: Vec<String> = faults.iter().map(ToString::to_string).collect();
            return Err(Error::Invalid(list.join("\n")));
        }
        let empty = Document::new("cib");
        fence_lint::check(&empty, &doc);
        let decision = scheduler::schedule(&doc, &scheduler_options())
            .map_err(|error| Error::Invalid(error.to_string()))?;
        let errors = decision.cluster.messages.iter().filter(|message| message.level == Level::Error);
        let mut problems: Vec<String> = errors.map(|message| message.text.to_string()).collect();
        problems.extend(agents::new_problems(&empty, &doc));
        problems.iter().for_each(error);
        if problems.is_empty() { Ok(()) } else { Err(Error::invalid("the configuration is not valid")) }
    }

    /// The configuration with the changes made so far.
    fn working(&mut self) -> Result<&mut Document, Error> {
        if self.pending.is_none() {
            let doc = self.load()?.1;
            self.pending = Some((doc.clone(), doc));
        }
        self.pending
            .as_mut()
            .map(|(_, after)| after)
            .ok_or_else(|| Error::invalid("there is no configuration"))
    }

    /// Applies a change to the working copy atomically.
    fn edit(&mut self, change: impl FnOnce(&mut Document) -> Result<(), Error>) -> Result<(), Error> {
        let before = self.working()?.clone();
        let mut after = before.clone();
        change(&mut after)?;
        obscure::restore(&mut after, &before)?;
        self.protect_running(&before, &after)?;
        *self.working()? = after;
        Ok(())
    }

    /// Applies a line that may change other objects too, and reports those.
    fn restructure(&mut self, words: &[String]) -> Result<(), Error> {
        let before = self.working()?.clone();
        self.edit(|doc| configure::apply(doc, words, Existing::Refused))?;
        let after = &*self.working()?;
        let left = render::objects(after);
        for old in render::objects(&before) {
            let id = old.attr("id").unwrap_or_default();
            match left.iter().find(|new| new.attr("id") == Some(id) && new.name() == old.name()) {
                None if !words.iter().any(|word| word == id) => info(&format!("hanging {id} deleted")),
                Some(new)
                    if old.name().starts_with("rsc_") && !after.is_same(new.id(), &before, old.id()) =>
                {
                    info(&format!("constraint {id} updated: {}", render::some(after, [*new]).trim_end()));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// `delete [--force] <id>...`. With force, running resources are stopped first, and ids that do not exist are ignored.
    fn delete(&mut self, words: &[String]) -> Result<(), Error> {
        let (options, mut ids): (Vec<String>, Vec<String>) =
            words.iter().cloned().partition(|word| matches!(word.as_str(), "--force" | "-f"));
        let line = |ids: &[String]| [&["delete".to_string()], ids].concat();
        if (self.force || !options.is_empty()) && !ids.is_empty() {
            let before = self.working()?.clone();
            ids.retain(|id| render::objects(&before).iter().any(|object| object.attr("id") == Some(id)));
            if ids.is_empty() {
                return Ok(());
            }
            let mut after = before.clone();
            configure::apply(&mut after, &line(&ids), Existing::Refused)?;
            self.stop_removed(&before, &after)?;
            // The stop has changed the CIB, so a working copy without changes of its own is loaded again.
            self.pending.take_if(|(loaded, changed)| loaded.to_text() == changed.to_text());
        }
        self.restructure(&line(&ids))
    }

    fn save(&mut self, words: &[String]) -> Result<(), Error> {
        let (as_xml, path) = match words {
            [path] => (false, path),
            [word, path] if word == "xml" => (true, path),
            _ => return Err(Error::usage("save", "[xml] <file>")),
        };
        let doc = self.working()?;
        let text = if as_xml { doc.to_pretty() } else { render::all(doc) };
        if path == "-" {
            say(&text);
            return Ok(());
        }
        std::fs::write(path, text).map_err(|e| Error::at(path, e))
    }

    /// `load [xml] replace|update|push <file>`
    fn load_file(&mut self, words: &[String]) -> Result<(), Error> {
        let usage = || Error::usage("load", "[xml] replace|update <file>");
        let (as_xml, words) = match words {
            [first, rest @ ..] if first == "xml" => (true, rest),
            _ => (false, words),
        };
        let [method, path] = words else { return Err(usage()) };
        let replace = match method.as_str() {
            // `push` also removes the objects that the file does not have.
            "replace" | "push" => true,
            "update" => false,
            _ => return Err(usage()),
        };
        if as_xml {
            let given = pacemaker_client::read_document(path.as_ref())?;
            return self.edit(|doc| load_xml(doc, &given, replace));
        }
        let lines = read_lines(path)?;
        if lines.is_empty() {
            return Err(Error::invalid(format!("{path}: there is no object in it")));
        }
        self.edit(|doc| configure::load(doc, &lines, replace)).map_err(|error| Error::at(path, error))
    }

    /// Lets the user change the configuration, or objects of it, in an editor.
    fn edit_text(&mut self, ids: &[String]) -> Result<(), Error> {
        let editor =
            ["EDITOR", "VISUAL"].iter().find_map(|name| std::env::var_os(name).filter(|e| !e.is_empty()));
        let editor = editor.unwrap_or_else(|| "vi".into());
        // The editor's command may include options.
        let line = format!("{} \"$1\"", editor.to_string_lossy());
        let doc: &Document = self.working()?;
        let objects = selected(doc, ids)?;
        let text = if ids.is_empty() { render::all(doc) } else { render::some(doc, objects.iter().copied()) };
        let objects: Vec<_> = objects.into_iter().map(Element::id).collect();
        let file = TempFile::new("crm", &text)?;
        let status = Command::new("/bin/sh").args(["-c", &line, "crm"]).arg(&file.path).status();
        if !status.as_ref().is_ok_and(std::process::ExitStatus::success) {
            return Err(Error::invalid(format!(
                "the editor {} failed, and nothing was changed (see EDITOR)",
                editor.display()
            )));
        }
        if std::fs::read_to_string(&file.path)? == text {
            return Ok(());
        }
        let path = file.path.display().to_string();
        if ids.is_empty() {
            return self.load_file(&["replace".to_string(), path]);
        }
        let lines = read_lines(&path)?;
        self.edit(|doc| configure::replace_selected(doc, &objects, &lines))
    }

    /// Shows what the cluster would do if the changes were committed.
    fn simulate(&mut self, words: &[String]) -> Result<(), Error> {
        let mut options = vec!["--simulate", "--xml-file"];
        let text = self.working()?.to_pretty();
        let file = TempFile::new("xml", &text)?;
        let path = file.path.display().to_string();
        options.push(&path);
        for word in words {
            match word.as_str() {
                "scores" => options.push("--show-scores"),
                "utilization" => options.push("--show-utilization"),
                "nograph" | "actions" => {}
                verbose if verbose.trim_start_matches('v').is_empty() => {}
                other => {
                    return Err(Error::syntax(format!("simulate [scores] [utilization], and no '{other}'")));
                }
            }
        }
        self.run("crm_simulate", &options)
    }

    /// `get_property [-t|--true] <name>...`: the configured values, or the defaults.
    fn get_property(&mut self, words: &[String]) -> Result<(), Error> {
        let (options, names): (Vec<&String>, Vec<&String>) =
            words.iter().partition(|word| matches!(word.as_str(), "-t" | "--true"));
        if names.is_empty() {
            return Err(Error::usage("get_property", "[-t|--true] <name>..."));
        }
        let doc = self.working()?;
        for name in names {
            match (property(doc, name), options.is_empty()) {
                (value, false) => say(&cib_model::text::is_true(value).to_string()),
                (Some(value), true) => say(value),
                (None, true) => {
                    return Err(Error::invalid(format!(
                        "the property {name} is not set, and has no default"
                    )));
                }
            }
        }
        Ok(())
    }

    /// `show [xml] [changed | <id>...] [obscure:<pattern>...]`. Unlike `edit` and `save`, it hides secrets.
    fn show(&mut self, words: &[String]) -> Result<(), Error> {
        let patterns: Vec<&str> = words.iter().filter_map(|word| word.strip_prefix("obscure:")).collect();
        let words: Vec<String> = words.iter().filter(|word| !word.starts_with("obscure:")).cloned().collect();
        let mut doc = obscure::hidden(self.working()?, &patterns);
        let text = match words.as_slice() {
            [] => render::all(&doc),
            [xml] if xml == "xml" => {
                if let Some(status) = doc.child(doc.root(), "status") {
                    doc.remove(status);
                }
                format!("<?xml version=\"1.0\" ?>\n{}", doc.to_pretty())
            }
            [word] if word == "changed" => {
                let changed = self.pending.iter().flat_map(|(before, after)| changed(before, after));
                render::some(&doc, changed.map(|object| doc.element(object.id())))
            }
            [xml, ids @ ..] if xml == "xml" => {
                selected(&doc, ids)?.into_iter().map(|object| doc.node_to_pretty(object.id())).collect()
            }
            ids => render::some(&doc, selected(&doc, ids)?),
        };
        sys::out!("{text}");
        Ok(())
    }

    /// Refuses changes that violate the schema, or that give an agent the wrong parameters.
    fn check(&self, before: &Document, after: &Document, force: bool) -> Result<(), Error> {
        if !force && let Err(faults) = cib::schema::validate(after) {
            let list: Vec<String> = faults.iter().map(ToString::to_string).collect();
            return Err(Error::invalid(format!("the configuration does not conform: {}", list.join("; "))));
        }
        let problems = agents::new_problems(before, after);
        problems.iter().for_each(|problem| if force { warn(problem) } else { error(problem) });
        if problems.is_empty() || force || self.confirms("Do you still want to commit") {
            return Ok(());
        }
        Err(Error::invalid(
            "nothing was committed; correct the configuration, or use crm --force or 'commit force'",
        ))
    }

    /// Writes collected changes, after a check.
    pub(crate) fn commit(&mut self, force: bool) -> Result<(), Error> {
        let Some((before, after)) = self.pending.take() else { return Ok(()) };
        if before.to_text() == after.to_text() {
            return Ok(());
        }
        let checked = self.check(&before, &after, force || self.force);
        let result = checked.and_then(|()| self.cib()).and_then(|mut cib| {
            cib.apply(&before, &after).map_err(|e| Error::request("could not commit the changes", e))
        });
        if result.is_err() {
            self.pending = Some((before, after));
            return result;
        }
        if self.place.is_live() {
            let old = status::unsupported(&before);
            for found in status::unsupported(&after).iter().filter(|found| !old.contains(found)) {
                warn(&found.to_string());
            }
            fence_lint::check(&before, &after);
        }
        Ok(())
    }

    /// Handles uncommitted changes on leaving the level: an interactive user is asked, and a script commits them.
    pub(crate) fn leave_configure(&mut self) -> Result<(), Error> {
        let changed =
            self.pending.as_ref().is_some_and(|(before, after)| before.to_text() != after.to_text());
        if !changed {
            self.pending = None;
            return Ok(());
        }
        if self.interactive && !ask("There are changes pending. Do you want to commit them") {
            self.pending = None;
            return Ok(());
        }
        self.commit(false)
    }
}

/// The value of a cluster property under its current or its former name, or else its default.
fn property<'d>(doc: &'d Document, name: &str) -> Option<&'d str> {
    let config = doc.root_element().path(&["configuration", "crm_config"]);
    let mut sets =
        Vec::from_iter(config.into_iter().flat_map(|config| nvset::sets(config, SetKind::ClusterProperties)));
    sets.sort_by_key(|set| set.id() != Some(cib_model::FIRST_SET));
    let configured = |name: &str| sets.iter().find_map(|set| set.pair(name))?.value();
    let known = Property::find(name);
    let former = PROPERTIES.iter().find(|other| other.today() == Some(name)).map(|other| other.name);
    let default = known.map(|property| property.default).filter(|default| !default.is_empty());
    configured(name).or_else(|| configured(known.and_then(Property::today).or(former)?)).or(default)
}

/// The lines of a file of objects, with their numbers.
fn read_lines(path: &str) -> Result<Vec<(usize, Vec<String>)>, Error> {
    let mut input = Input::file(path)?;
    let mut lines = Vec::new();
    let mut number = 0;
    while let Some(line) = logical_line(&mut input)? {
        number += 1;
        let words = split(&line).map_err(|error| Error::at(format!("{path}: line {number}"), error))?;
        // The file may be a script for the prompt.
        let only_frame = matches!(words.as_slice(), [word] if matches!(word.as_str(), "configure" | "commit" | "quit" | "exit"));
        if !words.is_empty() && !only_frame {
            lines.push((number, words));
        }
    }
    Ok(lines)
}

/// A temporary file that only its owner can read.
struct TempFile {
    path: PathBuf,
}

impl TempFile {
    fn new(ending: &str, text: &str) -> Result<TempFile, Error> {
        let path = std::env::temp_dir().join(format!("crm-{}.{ending}", std::process::id()));
        let failed = |error: std::io::Error| Error::at(path.display(), error);
        let mut options = std::fs::OpenOptions::new();
        let mut file = options.write(true).create_new(true).mode(0o600).open(&path).map_err(failed)?;
        file.write_all(text.as_bytes()).map_err(failed)?;
        Ok(TempFile { path })
    }
}

impl Drop for TempFile {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.path);
    }
}

/// Loads a configuration from XML: a whole CIB, or its configuration section.
fn load_xml(doc: &mut Document, given: &Document, replace: bool) -> Result<(), Error> {
    let root = given.root();
    let source =
        if given.name(root) == "configuration" { Some(root) } else { given.child(root, "configuration") };
    let source = source.ok_or_else(|| Error::invalid("there is no <configuration> in the file"))?;
    let target =
        doc.child(doc.root(), "configuration").ok_or_else(|| Error::invalid("there is no configuration"))?;
    if replace {
        doc.overwrite(target, given, source);
        return Ok(());
    }
    for section in given.child_elements(source) {
        let is_defaults = matches!(given.name(section), "rsc_defaults" | "op_defaults");
        for object in if is_defaults { vec![section] } else { given.child_elements(section) } {
            let words = ["xml".to_string(), given.node_to_text(object)];
            configure::apply(doc, &words, Existing::Updated)?;
        }
    }
    Ok(())
}
