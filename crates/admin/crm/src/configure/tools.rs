//! The commands that hand the working copy to another program, and those that change the schema.

use std::path::PathBuf;
use std::process::Command;

use crm_lang::{graph, objects};
use xml::Document;

use super::ConfigureError;
use crate::Error;
use crate::output::{info, say};
use crate::scratch::Scratch;
use crate::settings::{SettingError, user_directory};
use crate::shell::Shell;

fn write(directory: &Scratch, name: &str, text: &str) -> Result<PathBuf, Error> {
    let path = directory.path().join(name);
    std::fs::write(&path, text).map_err(|error| Error::at(path.display(), error))?;
    Ok(path)
}

fn finish(command: &mut Command, program: &str) -> Result<(), Error> {
    let status = command.status().map_err(|error| Error::at(program, error))?;
    if status.success() {
        Ok(())
    } else {
        Err(Error::Program { program: program.into(), status: status.code().unwrap_or(1) })
    }
}

impl Shell {
    /// Runs one of the cluster's tools on a copy of a CIB.
    fn run_on(&self, cib: &Document, program: &str, arguments: &[&str]) -> Result<(), Error> {
        let directory = Scratch::new()?;
        let path = write(&directory, "cib.xml", &cib.to_text())?;
        finish(self.tool(program).args(arguments).env_remove("CIB_shadow").env("CIB_file", path), program)
    }
}

/// Shows what the cluster would do if the changes were committed.
pub(super) fn simulate(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let mode = if words.iter().any(|word| word == "actions") { "--run" } else { "--simulate" };
    let mut options = vec!["--live-check", mode];
    for word in words {
        match word.as_str() {
            "scores" => options.push("--show-scores"),
            "utilization" => options.push("--show-utilization"),
            "nograph" | "actions" => {}
            verbose if verbose.trim_start_matches('v').is_empty() => {
                options.extend(verbose.bytes().map(|_| "--verbose"))
            }
            _ => return Err(Error::BadArguments),
        }
    }
    let mut cib = shell.working()?;
    // The status in the working copy is as old as its first change.
    let current = shell.load()?.1;
    if let Some((old, new)) = cib.child(cib.root(), "status").zip(current.child(current.root(), "status")) {
        cib.overwrite(old, &current, new);
    }
    shell.run_on(&shell.with_edited_status(cib), "crm_simulate", &options)
}

/// Asks the agent of a primitive whether it accepts its parameters.
pub(super) fn validate_all(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let doc = shell.working()?;
    let all = objects(&doc);
    for id in &super::objects::primitive_ids(&all, words)? {
        shell.run_on(&doc, "crm_resource", &["--validate", "--resource", id])?;
    }
    Ok(())
}

/// `graph [dot [<file> [<format>]]]` or `graph exportsettings`
pub(super) fn graph(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let styles = user_directory("XDG_CONFIG_HOME", ".config").map(|directory| directory.join("graphviz"));
    let (file, format) = match *Vec::from_iter(words.iter().map(String::as_str)) {
        ["exportsettings"] => return export_styles(styles.ok_or(SettingError::NoHome)?),
        [] | ["dot"] => ("-", "dot"),
        ["dot", file] => (file, "dot"),
        ["dot", file, format] => (file, format),
        _ => return Err(Error::BadArguments),
    };
    let styles =
        styles.filter(|path| path.is_file()).map(sys::file::read_input).transpose()?.unwrap_or_default();
    let text = graph::dot(&shell.working()?, &String::from_utf8_lossy(&styles));
    match (file, format) {
        ("-", "dot") => say(&text),
        (_, "dot") => std::fs::write(file, text).map_err(|error| Error::at(file, error))?,
        _ => {
            let directory = Scratch::new()?;
            let mut dot = Command::new("dot");
            dot.arg(format!("-T{format}")).args((file != "-").then(|| format!("-o{file}")));
            finish(dot.arg(write(&directory, "cib.dot", &text)?), "dot (from the package graphviz)")?;
        }
    }
    Ok(())
}

fn export_styles(path: PathBuf) -> Result<(), Error> {
    if path.exists() {
        return Err(ConfigureError::StylesExist(path).into());
    }
    let written = path
        .parent()
        .map_or(Ok(()), std::fs::create_dir_all)
        .and_then(|()| std::fs::write(&path, graph::DEFAULT_STYLES));
    written.map_err(|error| Error::at(path.display(), error))?;
    info(&format!("the graph styles are in {}", path.display()));
    Ok(())
}

/// `schema [<schema>]`
pub(super) fn schema(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let before = shell.working()?;
    let Some(name) = words.first() else {
        say(before.attr(before.root(), "validate-with").unwrap_or("none"));
        return Ok(());
    };
    if !cib::schema::is_known(name) {
        return Err(ConfigureError::UnknownSchema(name.clone()).into());
    }
    let mut doc = before.clone();
    doc.set_attr(doc.root(), "validate-with", name);
    let valid = cib::schema::validate(&doc).and_then(|()| cib::schema::refuse_newer_words(&before, &doc));
    valid.map_err(ConfigureError::Schema)?;
    shell.accept(&before, doc.into())
}

/// `upgrade force`. The cluster transforms its configuration, so this takes effect without a commit.
pub(super) fn upgrade(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    if words.iter().any(|word| word != "force") {
        return Err(Error::BadArguments);
    } else if words.is_empty() && !shell.force {
        return Err(ConfigureError::UpgradeNeedsForce.into());
    } else if shell.has_pending_changes() {
        return Err(ConfigureError::Pending.into());
    }
    shell.run("cibadmin", &["--upgrade", "--force"])?;
    let doc = shell.working()?;
    info(&format!("the schema is now {}", doc.attr(doc.root(), "validate-with").unwrap_or("none")));
    Ok(())
}
