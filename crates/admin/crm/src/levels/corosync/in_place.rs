//! Sets one option in the text of corosync.conf, keeping its comments and its layout.

const INDENT: &str = "    ";

/// Sets the option at a path such as `totem.token`. `index` selects among the innermost sections; missing ones are added.
pub(super) fn set(text: &str, path: &str, value: &str, index: usize) -> String {
    let mut sections: Vec<&str> = path.split('.').collect();
    let name = sections.pop().unwrap_or_default();
    let mut lines: Vec<String> = text.lines().map(str::to_string).collect();
    let mut body = 0..lines.len();
    for (depth, section) in sections.iter().enumerate() {
        let wanted = if depth + 1 == sections.len() { index } else { 0 };
        let found = entries(&lines, body.clone())
            .into_iter()
            .filter(|entry| entry.is_section && entry.name == *section)
            .nth(wanted);
        body = match found {
            Some(entry) => entry.first + 1..entry.last,
            None => {
                let indent = INDENT.repeat(depth);
                lines.splice(body.end..body.end, [format!("{indent}{section} {{"), format!("{indent}}}")]);
                body.end + 1..body.end + 1
            }
        };
    }
    let options: Vec<Entry> =
        entries(&lines, body.clone()).into_iter().filter(|entry| !entry.is_section).collect();
    let indent_of = |entry: &Entry| lines[entry.first].replace(lines[entry.first].trim_start(), "");
    let indent = options.last().map_or(INDENT.repeat(sections.len()), indent_of);
    let line = format!("{indent}{name}: {value}");
    match options.iter().rfind(|entry| entry.name == name) {
        Some(entry) => lines[entry.first] = line,
        None => lines.insert(options.last().map_or(body.start, |entry| entry.last + 1), line),
    }
    let line_end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    lines.join(line_end) + line_end
}

/// An option or a section, with the numbers of its first and last lines.
struct Entry {
    name: String,
    is_section: bool,
    first: usize,
    last: usize,
}

/// The entries directly in a range of lines.
fn entries(lines: &[String], range: std::ops::Range<usize>) -> Vec<Entry> {
    let (mut found, mut depth) = (Vec::<Entry>::new(), 0_usize);
    for (number, line) in range.clone().zip(&lines[range]) {
        let line = line.trim();
        if line.starts_with('#') {
            continue;
        }
        if line == "}" {
            depth = depth.saturating_sub(1);
            if let Some(section) = found.last_mut() {
                section.last = number;
            }
        } else if let Some(at) = line.find([':', '{']) {
            let is_section = line[at..].starts_with('{');
            if depth == 0 {
                found.push(Entry { name: line[..at].trim().into(), is_section, first: number, last: number });
            }
            depth += usize::from(is_section);
        }
    }
    // A section that is not closed has no lines to change.
    found.retain(|entry| !entry.is_section || entry.last > entry.first);
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_line_of_the_option_changes() {
        let text = "# Ours\ntotem {\n\t# token: 1\n\ttoken: 3000\n\tinterface {\n\t\ttoken: 2\n\t}\n}\n\
                    nodelist {\n  node {\n    name: a\n  }\n  node {\n    name: b\n  }\n}\n";
        assert_eq!(set(text, "totem.token", "5", 0), text.replace("3000", "5"));
        assert_eq!(set(text, "totem.join", "6", 0), text.replace("3000\n", "3000\n\tjoin: 6\n"));
        assert_eq!(set(text, "nodelist.node.name", "c", 1), text.replace("name: b", "name: c"));
        let added = "quorum {\n    device {\n        votes: 1\n    }\n}\n";
        assert_eq!(set(text, "quorum.device.votes", "1", 0), format!("{text}{added}"));
    }
}
