//! Compares output with a recording.

use std::collections::BTreeSet;

use xml::{Document, Element};

/// Attributes of `<cib>` that change on every write.
const BOOKKEEPING: &[&str] = &[
    "epoch",
    "num_updates",
    "admin_epoch",
    "cib-last-written",
    "update-origin",
    "update-client",
    "update-user",
];

/// The newest schemas of upstream and of Relevo, which an upgrade leads to.
const NEWEST: &[&str] = &["pacemaker-4.0", base::CURRENT_SCHEMA];

fn normal(element: Element<'_>, is_root: bool, out: &mut String) {
    let counts = |name: &str| !(is_root && BOOKKEEPING.contains(&name));
    let mut attributes: Vec<String> = element
        .attrs()
        .filter(|(name, _)| counts(name))
        .map(|(name, value)| match name {
            "validate-with" if is_root && NEWEST.contains(&value) => " newest".to_string(),
            _ => format!(" {name}={value:?}"),
        })
        .collect();
    attributes.sort();
    out.push_str(&format!("<{}{}>{}", element.name(), attributes.concat(), element.text().trim()));
    element.children().for_each(|child| normal(child, false, out));
    out.push_str("</>");
}

/// Same configuration, or same lines.
pub fn same_file(got: &str, expected: &str) -> bool {
    match (Document::parse(got), Document::parse(expected)) {
        (Ok(got), Ok(expected)) => {
            let (mut a, mut b) = (String::new(), String::new());
            normal(got.root_element(), true, &mut a);
            normal(expected.root_element(), true, &mut b);
            a == b
        }
        _ => lines(got) == lines(expected),
    }
}

/// Prefixes of lines whose remainder differs on every call.
const CHANGING: &[&str] = &["Last updated: ", "last_update time=\"", "cluster_uuid: "];

/// The lines without what differs on every call: trailing white space, times and random numbers.
fn lines(text: &str) -> Vec<&str> {
    let cut = |line| {
        let start = CHANGING.iter().find_map(|mark| Some(str::find(line, mark)? + mark.len()));
        start.and_then(|at| line.get(..at)).unwrap_or(line).trim_end()
    };
    text.trim_end().lines().map(cut).collect()
}

/// Our usage texts have their own wording, so only the first line and the listed commands are compared.
fn usage<'a>(lines: &[&'a str]) -> Option<(Vec<&'a str>, BTreeSet<String>)> {
    let at = lines.iter().position(|line| line.starts_with("Usage: pcs"))?;
    let (before, after) = lines.split_at(at + 1);
    let command = |line: &&str| {
        let text = line.strip_prefix("    ").filter(|rest| !rest.starts_with(' '))?;
        let fixed =
            text.split("  ").next()?.split(' ').take_while(|word| !word.starts_with(['<', '[', '(', '-']));
        Some(fixed.collect::<Vec<_>>().join(" ")).filter(|command| !command.is_empty())
    };
    Some((before.to_vec(), after.iter().filter_map(command).collect()))
}

/// What differs between two texts, if anything does.
pub fn same_text(name: &str, expected: &str, got: &str) -> Option<String> {
    let (wanted, found) = (lines(expected), lines(got));
    let is_same = wanted == found || usage(&wanted).is_some_and(|wanted| usage(&found) == Some(wanted));
    let show = |mark: char, of: &[&str], other: &[&str]| {
        let only = of.iter().filter(|line| !other.contains(line)).map(|line| format!("\n  {mark} {line}"));
        only.collect::<String>()
    };
    (!is_same).then(|| format!("{name}:{}{}", show('-', &wanted, &found), show('+', &found, &wanted)))
}
