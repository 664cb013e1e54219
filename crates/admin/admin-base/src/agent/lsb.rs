//! OCF-style metadata for an init script, built from its header (LSB, "Comment Conventions for Init Scripts").

use xml::{Document, NodeId};

const BEGIN: &str = "### BEGIN INIT INFO";
const END: &str = "### END INIT INFO";
/// The actions that every init script must support, with upstream's timeouts.
const ACTIONS: &[(&str, &str)] = &[
    ("meta-data", "5"),
    ("start", "15"),
    ("stop", "15"),
    ("status", "15"),
    ("restart", "15"),
    ("force-reload", "15"),
    ("monitor", "15"),
];
const HEADER_FIELDS: &[&str] = &[
    "Provides",
    "Required-Start",
    "Required-Stop",
    "Should-Start",
    "Should-Stop",
    "Default-Start",
    "Default-Stop",
];

/// The value of a header field such as `# Provides: web`. Continuation lines are indented.
fn header_field(script: &str, name: &str) -> String {
    let head = script.lines().skip_while(|line| line.trim() != BEGIN).skip(1);
    let mut head = head.take_while(|line| line.trim() != END).filter_map(|line| line.strip_prefix('#'));
    let of = |line: &str| Some(line.trim().strip_prefix(name)?.strip_prefix(':')?.trim().to_string());
    let Some(first) = head.find_map(of) else { return String::new() };
    let more = head.take_while(|line| line.starts_with("  ") || line.starts_with('\t'));
    [first].into_iter().chain(more.map(|line| line.trim().to_string())).collect::<Vec<_>>().join("\n")
}

pub(super) fn metadata(name: &str, script: &str) -> String {
    let mut doc = Document::new("resource-agent");
    let root = doc.root();
    doc.set_attr(root, "name", name);
    doc.set_attr(root, "version", "0.1");
    let say = |doc: &mut Document, at: NodeId, name: &str, text: &str| {
        let element = doc.append(at, name);
        doc.append_text(element, text);
        element
    };
    say(&mut doc, root, "version", "1.0");
    for (element, name) in [("longdesc", "Description"), ("shortdesc", "Short-Description")] {
        let text = say(&mut doc, root, element, &header_field(script, name));
        doc.set_attr(text, "lang", "en");
    }
    doc.append(root, "parameters");
    let actions = doc.append(root, "actions");
    for (action, timeout) in ACTIONS {
        let action_node = doc.append_with(actions, "action", &[("name", action), ("timeout", timeout)]);
        if *action == "monitor" {
            doc.set_attr(action_node, "interval", "15");
        }
    }
    let special = doc.append_with(root, "special", &[("tag", "LSB")]);
    for name in HEADER_FIELDS {
        say(&mut doc, special, name, &header_field(script, name));
    }
    format!("<?xml version=\"1.0\"?>\n{}", doc.to_pretty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_describes_itself() {
        let script = "#!/bin/sh\n### BEGIN INIT INFO\n# Provides:          web\n# Required-Start:    $network <all>\n\
                      # Short-Description: A server\n# Description:       Serves pages\n#                    and more.\n\
                      ### END INIT INFO\n# Description: not this\n";
        let doc = Document::parse(&metadata("web", script)).unwrap();
        let text = |path: &[&str]| doc.root_element().path(path).map(xml::Element::text);
        assert_eq!(text(&["longdesc"]).as_deref(), Some("Serves pages\nand more."));
        assert_eq!(text(&["shortdesc"]).as_deref(), Some("A server"));
        assert_eq!(text(&["special", "Required-Start"]).as_deref(), Some("$network <all>"));
        assert_eq!(text(&["special", "Default-Stop"]).as_deref(), Some(""));
        assert!(Document::parse(&metadata("bare", "#!/bin/sh\n")).is_ok());
    }
}
