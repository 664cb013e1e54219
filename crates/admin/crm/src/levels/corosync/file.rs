//! Reading and changing this node's corosync.conf.

use std::path::PathBuf;
use std::process::Command;

use corosync_conf::{File, Section};

use super::CorosyncError;
use crate::Error;
use crate::completion::Request;
use crate::output::{ask, error, info, say, warn};
use crate::scratch::Scratch;
use crate::shell::Shell;

/// As in crmsh and in Corosync itself, the environment may name another file.
fn path() -> PathBuf {
    std::env::var_os("COROSYNC_MAIN_CONFIG_FILE").map_or(corosync_conf::PATH.into(), PathBuf::from)
}

pub(super) fn text() -> Result<String, Error> {
    File::read(path())
        .and_then(File::into_editable_text)
        .map_err(|error| Error::at(path().display(), std::io::Error::from(error)))
}

pub(super) fn read() -> Result<Section, Error> {
    Section::parse(&text()?)
        .map_err(|error| Error::at(path().display(), std::io::Error::other(error.to_string())))
}

/// Checks that Corosync would start with this file.
pub(super) fn validate(shell: &Shell, text: &str) -> Result<(), Error> {
    let directory = Scratch::new()?;
    let copy = directory.path().join("corosync.conf");
    std::fs::write(&copy, text)?;
    let output = shell
        .tool("corosync")
        .arg("-t")
        .arg("-c")
        .arg(&copy)
        .output()
        .map_err(|error| Error::at("corosync", error))?;
    if output.status.success() {
        return Ok(());
    }
    Err(CorosyncError::Invalid(
        String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).trim().into(),
    )
    .into())
}

pub(super) fn write(shell: &Shell, text: &str) -> Result<(), Error> {
    validate(shell, text)?;
    if text.contains(char::REPLACEMENT_CHARACTER) && File::read(path()).is_ok_and(|old| !old.is_utf8()) {
        warn("corosync.conf is now written as UTF-8; other characters in its comments have been replaced");
    }
    admin::files::rewrite(&path(), text.as_bytes()).map_err(|error| Error::at(path().display(), error))
}

/// Writes a changed file, and reminds the user of the other nodes.
fn save(shell: &Shell, text: &str) -> Result<(), Error> {
    write(shell, text)?;
    if Section::parse_lossy(text).nodes().count() > 1 {
        info("corosync.conf has changed on this node only; 'crm corosync push' copies it to the others");
    }
    Ok(())
}

fn save_section(shell: &Shell, conf: &Section) -> Result<(), Error> {
    save(shell, &conf.checked_text().map_err(|error| CorosyncError::Invalid(error.to_string()))?)
}

/// All options below a section, as paths with values, in file order.
fn options(section: &Section, prefix: &str) -> Vec<(String, String)> {
    let own = section.attributes().map(|(name, value)| (format!("{prefix}{name}"), value.to_string()));
    own.chain(section.sections.iter().flat_map(|child| options(child, &format!("{prefix}{}.", child.name))))
        .collect()
}

pub(super) fn paths(_: &Request<'_>) -> Vec<String> {
    read().iter().flat_map(|conf| options(conf, "")).map(|(path, _)| path).collect()
}

pub(super) fn get(_: &mut Shell, words: &[String]) -> Result<(), Error> {
    let wanted = words.concat();
    let values: Vec<String> = options(&read()?, "")
        .into_iter()
        .filter(|(path, _)| *path == wanted)
        .map(|(_, value)| value)
        .collect();
    if values.is_empty() {
        return Err(CorosyncError::NotSet(wanted).into());
    }
    say(&values.join("\n"));
    Ok(())
}

/// Sets an option. `index` selects among the innermost sections, and may be one past the last to add a section.
fn assign(conf: &mut Section, path: &str, value: &str, index: usize) -> Result<(), CorosyncError> {
    let parts: Vec<&str> = path.split('.').collect();
    let is_name =
        |name: &&str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    let ([outer @ .., section, name], true) = (parts.as_slice(), parts.iter().all(is_name)) else {
        return Err(CorosyncError::BadPath(path.into()));
    };
    let parent = outer.iter().fold(conf, |parent, name| parent.ensure(name));
    if parent.all(section).count() == index {
        parent.sections.push(Section::new(section));
    }
    let found = parent.sections.iter_mut().filter(|child| child.name == *section).nth(index);
    found.ok_or_else(|| CorosyncError::NoSection { section: section.to_string(), index })?.set(name, value);
    Ok(())
}

pub(super) fn set(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let [path, value, index @ ..] = words else { return Err(Error::BadArguments) };
    let index = index.first().map_or(Ok(0), |index| index.parse()).map_err(|_| Error::BadArguments)?;
    if value.is_empty() {
        return Err(Error::EmptyValue(path.clone()));
    }
    let mut conf = read()?;
    conf.merge_repeated();
    assign(&mut conf, path, value, index)?;
    let edited = super::in_place::set(&text()?, path, value, index);
    // A file with repeated sections or an unusual layout is written anew.
    let means_the_same = Section::parse(&edited).is_ok_and(|mut parsed| {
        parsed.merge_repeated();
        parsed.checked_text().is_ok_and(|text| text == conf.text())
    });
    if means_the_same { save(shell, &edited) } else { save_section(shell, &conf) }
}

pub(super) fn edit(shell: &mut Shell, _: &[String]) -> Result<(), Error> {
    let (before, directory, editor) = (text()?, Scratch::new()?, shell.settings.editor());
    let copy = directory.path().join("corosync.conf");
    std::fs::write(&copy, &before)?;
    loop {
        // The editor's command may include options.
        let status =
            Command::new("/bin/sh").args(["-c", &format!("{editor} \"$1\""), "crm"]).arg(&copy).status()?;
        if !status.success() {
            return Err(Error::Program { program: editor, status: status.code().unwrap_or(1) });
        }
        let after = std::fs::read_to_string(&copy)?;
        match if after == before { Ok(()) } else { save(shell, &after) } {
            Err(failure) if std::io::IsTerminal::is_terminal(&std::io::stdin()) && !shell.answers_no => {
                error(&failure);
                if !ask("Do you want to edit again") {
                    return Err(Error::Declined);
                }
            }
            result => return result,
        }
    }
}

fn is_node(node: &Section, word: &str) -> bool {
    node.name == "node"
        && node.attributes().any(|(name, value)| value == word && (name == "name" || name.ends_with("_addr")))
}

pub(super) fn add_node(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let mut conf = read()?;
    if let Some(word) = words.iter().find(|word| conf.nodes_mut().any(|node| is_node(node, word))) {
        return Err(CorosyncError::NodeExists(word.clone()).into());
    }
    let id =
        conf.nodes().filter_map(|node| node.id()?.parse::<u32>().ok()).max().unwrap_or(0).saturating_add(1);
    let mut node = Section::new("node");
    ["ring0_addr", "name"].iter().zip(words).for_each(|(name, value)| node.set(name, value));
    node.set("nodeid", &id.to_string());
    conf.ensure("nodelist").sections.push(node);
    conf.update_two_node();
    save_section(shell, &conf)
}

pub(super) fn delete_node(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (mut conf, word) = (read()?, words.concat());
    conf.merge_repeated();
    let nodes = &mut conf.ensure("nodelist").sections;
    nodes.remove(
        nodes.iter().position(|node| is_node(node, &word)).ok_or_else(|| Error::not_found("node", &word))?,
    );
    conf.update_two_node();
    save_section(shell, &conf)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_are_set_by_path_and_index() {
        let mut conf =
            Section::parse("totem {\ntoken: 1\n}\nnodelist {\nnode {\nname: a\n}\nnode {\nname: b\n}\n}\n")
                .unwrap();
        for (path, value, index) in
            [("totem.token", "2", 0), ("nodelist.node.name", "c", 1), ("quorum.device.net.host", "q", 0)]
        {
            assign(&mut conf, path, value, index).unwrap();
        }
        let all: Vec<String> =
            options(&conf, "").iter().map(|(path, value)| format!("{path}={value}")).collect();
        assert_eq!(
            all,
            ["totem.token=2", "nodelist.node.name=a", "nodelist.node.name=c", "quorum.device.net.host=q"]
        );
        for (path, index) in [("token", 0), ("totem..token", 0), ("totem.a b", 0), ("nodelist.node.name", 3)]
        {
            assert!(assign(&mut conf, path, "1", index).is_err(), "{path}");
        }
    }
}
