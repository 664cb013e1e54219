//! The licence notices of the linked third-party crates, as paragraphs of a Debian copyright file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::architecture::Architecture;
use crate::run::root;

/// The program that is packaged.
const PROGRAM: &str = "relevo";
/// Name prefixes of licence notice files.
const NAMES: [&str; 5] = ["LICENSE", "LICENCE", "COPYING", "COPYRIGHT", "NOTICE"];

/// A crate with its notices.
#[derive(Debug, PartialEq, Eq)]
struct Linked {
    name: String,
    licence: String,
    holders: String,
    text: String,
}

/// Collects the notices of all crates linked into the program.
///
/// # Errors
/// Cargo's metadata is unavailable, or a crate is missing.
pub fn collect(architecture: Architecture) -> Result<String, String> {
    Ok(paragraphs(&crates(architecture)?))
}

/// One line for each of those crates, with its version and licence.
///
/// # Errors
/// As [`collect`].
pub fn table(architecture: Architecture) -> Result<String, String> {
    Ok(crates(architecture)?.iter().map(|linked| format!("{}\t{}\n", linked.name, linked.licence)).collect())
}

fn crates(architecture: Architecture) -> Result<Vec<Linked>, String> {
    let metadata = metadata(architecture)?;
    let linked = linked(&metadata);
    if linked.is_empty() {
        return Err("cargo metadata names no crate that is linked in".to_owned());
    }
    let packages = list(&metadata["packages"]).iter().filter(|package| !package["source"].is_null());

    packages.filter(|package| linked.contains(text(&package["id"]))).map(read).collect()
}

/// Cargo's description of the workspace and of all its dependencies.
pub fn metadata(architecture: Architecture) -> Result<Value, String> {
    let platform = architecture.rust_target();
    let words = ["metadata", "--format-version", "1", "--locked", "--filter-platform", &platform];
    let output = Command::new("cargo").args(words).current_dir(root()).output();
    let output = output.map_err(|error| format!("cargo metadata: {error}"))?;
    let complaint = |_| format!("cargo metadata: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).map_err(complaint)
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The ids of the program's run-time dependencies, excluding build and dev dependencies.
pub fn linked(metadata: &Value) -> BTreeSet<&str> {
    let nodes: BTreeMap<&str, &Value> =
        list(&metadata["resolve"]["nodes"]).iter().map(|node| (text(&node["id"]), node)).collect();
    let mut found = BTreeSet::new();
    let first = list(&metadata["packages"]).iter().find(|package| text(&package["name"]) == PROGRAM);
    let mut waiting: Vec<&str> = first.map(|package| text(&package["id"])).into_iter().collect();
    while let Some(id) = waiting.pop() {
        if !found.insert(id) {
            continue;
        }
        let needed = nodes.get(id).map_or(&[][..], |node| list(&node["deps"]));
        let is_linked =
            |needed: &&Value| list(&needed["dep_kinds"]).iter().any(|kind| kind["kind"].is_null());
        waiting.extend(needed.iter().filter(is_linked).map(|needed| text(&needed["pkg"])));
    }
    found
}

fn read(package: &Value) -> Result<Linked, String> {
    let name = format!("{}-{}", text(&package["name"]), text(&package["version"]));
    let directory = Path::new(text(&package["manifest_path"])).parent().unwrap_or(Path::new("/"));
    let entries =
        std::fs::read_dir(directory).map_err(|error| format!("{}: {error}", directory.display()))?;
    let mut files: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    files.sort();
    let is_notice = |path: &&std::path::PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
        path.is_file() && NAMES.iter().any(|start| name.starts_with(start))
    };
    let texts = files.iter().filter(is_notice).filter_map(|path| std::fs::read_to_string(path).ok());
    let texts: Vec<String> =
        texts.map(|text| without_apache(&text)).filter(|text| !text.is_empty()).collect();
    let notices = texts.iter().map(|text| text.trim()).collect::<Vec<_>>().join("\n\n");
    let authors: Vec<&str> = list(&package["authors"]).iter().map(text).collect();
    let holders = match authors.as_slice() {
        [] => format!("the authors of {}", text(&package["name"])),
        some => some.join(", "),
    };
    Ok(Linked { name, licence: text(&package["license"]).to_owned(), holders, text: notices })
}

/// Every Debian system has the text of this licence, so only the text before and after it is kept.
fn without_apache(text: &str) -> String {
    const TITLE: &str = "Apache License";
    const END: &str = "END OF TERMS AND CONDITIONS";
    let Some((before, rest)) = text.split_once(TITLE).filter(|(_, rest)| rest.contains(END)) else {
        return text.to_owned();
    };
    let behind = rest.split_once(END).map_or("", |(_, behind)| behind.trim());
    // The appendix only explains how to apply the licence.
    let behind = if behind.starts_with("APPENDIX") { "" } else { behind };
    match (before.trim(), behind) {
        ("", "") => String::new(),
        (before, behind) => format!("{before}\n[{TITLE} 2.0]\n{behind}"),
    }
}

/// One paragraph for all crates with the same notices.
fn paragraphs(crates: &[Linked]) -> String {
    let mut groups: BTreeMap<(&str, &str), Vec<&Linked>> = BTreeMap::new();
    for one in crates {
        groups.entry((&one.licence, &one.text)).or_default().push(one);
    }
    let mut result = String::new();
    for (number, ((licence, notices), group)) in groups.iter().enumerate() {
        let files: Vec<String> = group.iter().map(|one| format!("linked/{}/*", one.name)).collect();
        let holders: BTreeSet<&str> = group.iter().map(|one| one.holders.as_str()).collect();
        let holders: Vec<&str> = holders.into_iter().collect();
        let notices = if notices.is_empty() { "No further notice." } else { notices };
        let lines = notices.lines().map(|line| match line.trim_end() {
            "" => " .\n".to_owned(),
            line => format!(" {line}\n"),
        });
        result += &format!(
            "\nFiles: {}\nCopyright: {}\nLicense: linked-{}\n {licence}\n .\n{}",
            files.join("\n "),
            holders.join("\n "),
            number + 1,
            lines.collect::<String>()
        );
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_linked_crates_count() {
        let dependency =
            |name: &str, kind: Value| serde_json::json!({"pkg": name, "dep_kinds": [{"kind": kind}]});
        let metadata = serde_json::json!({
            "packages": [{"name": "relevo", "id": "r"}],
            "resolve": {"nodes": [
                {"id": "r", "deps": [dependency("a", Value::Null), dependency("t", "dev".into())]},
                {"id": "a", "deps": [dependency("b", "build".into()), dependency("r", Value::Null)]},
            ]},
        });
        assert_eq!(linked(&metadata), BTreeSet::from(["a", "r"]));
    }

    #[test]
    fn common_licence_texts_are_omitted() {
        let licence = "  Apache License\nVersion 2.0\nTERMS AND CONDITIONS\nx\nEND OF TERMS AND CONDITIONS\n";
        assert_eq!(without_apache(licence), "");
        assert_eq!(without_apache(&format!("{licence}\nAPPENDIX: how to")), "");
        let more = format!("(c) Ada\n{licence}\nMIT too");
        assert_eq!(without_apache(&more), "(c) Ada\n[Apache License 2.0]\nMIT too");
        assert_eq!(without_apache("under the Apache License"), "under the Apache License");
    }

    #[test]
    fn identical_notices_are_merged() {
        let one = |name: &str, text: &str| Linked {
            name: name.into(),
            licence: "MIT".into(),
            holders: "Ada".into(),
            text: text.into(),
        };
        let text = paragraphs(&[one("a-1", "x\n\ny"), one("b-2", "x\n\ny"), one("c-3", "z")]);
        assert!(text.contains(
            "Files: linked/a-1/*\n linked/b-2/*\nCopyright: Ada\nLicense: linked-1\n MIT\n .\n x\n .\n y\n"
        ));
        assert_eq!(text.matches("License: ").count(), 2);
    }
}
