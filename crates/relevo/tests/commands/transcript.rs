//! Parses transcripts and compares output with them.

use std::collections::HashMap;
use std::fmt::Write;
use std::path::Path;

/// What a case must print, and its exit status.
pub struct Expected {
    text: Vec<String>,
    status: i32,
}

const BEGIN: &str = "=#=#=#= Begin test: ";
const END: &str = "=#=#=#= End test: ";
const MARK: &str = " =#=#=#=";

/// The cases of a transcript by title.
pub fn read(path: &Path) -> HashMap<String, Expected> {
    let text = std::fs::read_to_string(path).unwrap();
    let mut cases = HashMap::new();
    let mut open: Option<(String, Vec<String>)> = None;
    for line in text.lines() {
        if let Some(title) = line.strip_prefix(BEGIN).and_then(|l| l.strip_suffix(MARK)) {
            open = Some((title.to_string(), Vec::new()));
        } else if let Some(end) = line.strip_prefix(END) {
            let (title, text) = open.take().unwrap();
            let status = end.rsplit_once('(').and_then(|(_, s)| s.split_once(')')).unwrap().0;
            cases.insert(title, Expected { text, status: status.parse().unwrap() });
        } else if let Some((_, lines)) =
            open.as_mut().filter(|_| !is_log(line) && !is_intermediate_score(line))
        {
            lines.push(normal(reason(line)));
        }
    }
    cases
}

/// Upstream's suite logs to standard error; Relevo logs to a file.
fn is_log(line: &str) -> bool {
    let by_function = line.starts_with("unpack_") || line.starts_with("pcmk__");
    (by_function && line.contains(" \t")) || line.contains(" has extra content: ")
}

/// Whether a line has a score of a group, clone or bundle. Upstream prints those before it has finished with them.
fn is_intermediate_score(line: &str) -> bool {
    line.contains("<node_weight ") && !line.contains("pcmk__primitive_assign")
}

/// The sorted lines of a simulation, without the reasons and the lines that describe a scheduler's implementation.
fn decisions(lines: impl Iterator<Item = String>) -> Vec<String> {
    const FREE: [&str; 6] = [
        "Pseudo action:",
        "(blocked)",
        "blocked=\"true\"/>",
        "Only 'private' parameters",
        // Upstream assigns a node to an instance whose container cannot run.
        "httpd:2 utilization",
        // Upstream injects a failure without a digest, and then takes that for a changed definition.
        "clear_failcount for ping",
    ];
    let is_free_score = |line: &str| match line.split_whitespace().next() {
        Some("<node_weight") => line.contains(':') || line.contains("node=\"httpd-bundle-"),
        Some("<promotion_score") => !line.contains(" node="),
        _ => false,
    };

    let kept = lines.filter(|line| !is_free_score(line) && !FREE.iter().any(|text| line.contains(text)));
    let mut kept: Vec<_> = kept.map(|line| line.split(" due to ").next().unwrap().to_string()).collect();
    kept.sort();
    kept
}

/// Strips upstream's function name from a message, since Relevo prints none.
fn reason(line: &str) -> &str {
    let by_function = line.starts_with("parse_") || line.starts_with("crm_time_");
    line.split_once(" \t").filter(|_| by_function).map_or(line, |(_, reason)| reason)
}

/// Strips trailing blanks, and values that vary between runs (times, versions).
fn normal(line: &str) -> String {
    let mut line = line.trim_end().to_string();
    // The advice after the error about missing fence devices is our own.
    for (before, after) in [
        ("no fencing resources have been defined.", ""),
        ("Last updated:", ""),
        ("Last change:", ""),
        ("(version ", ")"),
    ] {
        if let Some(at) = line.find(before) {
            let from = at + before.len();
            let rest = if after.is_empty() { None } else { line[from..].find(after).map(|e| from + e) };
            line.replace_range(from.min(line.len())..rest.unwrap_or(line.len()), "");
        }
    }
    line = line.replace("(version )", "(version)");
    if let Some(at) = line.find("Injecting attribute last-failure-")
        && let Some(value) = line[at..].find('=').map(|found| at + found + 1)
        && let Some(end) = line[value..].find(' ').map(|found| value + found)
    {
        line.replace_range(value..end, "");
    }
    if let Some(at) = line.find(" -X '")
        && let Some(end) = line.rfind('\'').filter(|end| *end > at + 4)
    {
        line.replace_range(at + 5..end, "...");
    }
    for name in ["api-version", "version", "last-rc-change", "crm_feature_set", "validate-with"] {
        line = without(&line, name);
    }
    for element in ["<last_update time=", "<last_change time="] {
        if let Some(at) = line.find(element) {
            let from = at + element.len() + 1;
            let to = line.rfind('"').unwrap_or(line.len());
            line.replace_range(from..to, "");
        }
    }
    if line.contains("   ( ") {
        // Column widths in a table of changes depend on its contents, so they are normalised.
        line = format!("  {}", line.split_whitespace().collect::<Vec<_>>().join(" "));
    }
    line.trim_end().to_string()
}

/// A line without the attribute of this name.
fn without(line: &str, name: &str) -> String {
    let mut line = line.to_string();
    for quote in ['"', '\''] {
        let start = format!(" {name}={quote}");
        while let Some(at) = line.find(&start) {
            let from = at + start.len();
            let Some(end) = line[from..].find(quote) else { break };
            let comma = usize::from(line[from + end + 1..].starts_with(','));
            line.replace_range(at..from + end + 1 + comma, "");
        }
    }
    line
}

impl Expected {
    /// For errors with Relevo's own wording: checks for an error with the same exit status.
    pub fn other_status(&self, found: &str, status: i32) -> Option<String> {
        let fits = status == self.status && status != 0 && !found.trim().is_empty();
        (!fits).then(|| format!("exit status {status}, not {}\n{found}", self.status))
    }

    /// As [`Expected::difference`], but only for the decisions of a simulation, in any order.
    pub fn other_decisions(&self, found: &str, status: i32) -> Option<String> {
        let expected = Expected { text: decisions(self.text.iter().cloned()), status: self.status };
        expected.difference(&(decisions(found.lines().map(normal)).join("\n") + "\n"), status)
    }

    /// The difference, if any: missing lines (`-`) and unexpected lines (`+`).
    pub fn difference(&self, found: &str, status: i32) -> Option<String> {
        let found: Vec<String> =
            found.lines().filter(|line| !is_intermediate_score(line)).map(normal).collect();
        if found == self.text && status == self.status {
            return None;
        }
        let mut out = String::new();
        if status != self.status {
            let _ = writeln!(out, "exit status {status}, not {}", self.status);
        }
        for (mark, line) in edits(&self.text, &found) {
            let _ = writeln!(out, "{mark} {line}");
        }
        Some(out)
    }
}

/// The lines to delete and insert, based on a longest common subsequence.
fn edits<'a>(want: &'a [String], found: &'a [String]) -> Vec<(char, &'a str)> {
    let mut longest = vec![vec![0u32; found.len() + 1]; want.len() + 1];
    for a in (0..want.len()).rev() {
        for b in (0..found.len()).rev() {
            longest[a][b] = match want[a] == found[b] {
                true => longest[a + 1][b + 1] + 1,
                false => longest[a + 1][b].max(longest[a][b + 1]),
            };
        }
    }
    let (mut a, mut b, mut out) = (0, 0, Vec::new());
    while a < want.len() || b < found.len() {
        if a < want.len() && b < found.len() && want[a] == found[b] {
            (a, b) = (a + 1, b + 1);
        } else if b == found.len() || (a < want.len() && longest[a + 1][b] >= longest[a][b + 1]) {
            out.push(('-', &*want[a]));
            a += 1;
        } else {
            out.push(('+', &*found[b]));
            b += 1;
        }
    }
    out
}
