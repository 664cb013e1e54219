//! Compares the files that should be the same on all nodes. The copies of each are grouped by content.

use std::cmp::Reverse;
use std::io::ErrorKind;
use std::path::Path;

use xml::Document;

const CIB: &str = "cib.xml";
const COMPARED: [&str; 4] = ["members.txt", CIB, "crm_mon.txt", "sysinfo.txt"];
/// Attributes of the CIB that depend on the moment at which a node stored its copy.
const VOLATILE: [&str; 7] = [
    "cib-last-written",
    "num_updates",
    "have-quorum",
    "dc-uuid",
    "update-origin",
    "update-client",
    "update-user",
];
const CONTEXT_LINES: usize = 3;

/// What a node has of a file.
#[derive(PartialEq, Eq)]
enum Content {
    Text(String),
    Missing,
    Unreadable(String),
}

/// The nodes whose copies are equal.
struct Group<'a> {
    content: Content,
    nodes: Vec<&'a str>,
}

/// Describes which nodes agree about each file, and how the others differ. `base` has a directory for each node.
pub fn nodes(base: &Path, nodes: &[String]) -> String {
    COMPARED.iter().map(|file| describe(file, &groups(base, nodes, file))).collect()
}

/// The largest group is the first.
fn groups<'a>(base: &Path, nodes: &'a [String], file: &str) -> Vec<Group<'a>> {
    let mut groups: Vec<Group<'a>> = Vec::new();
    for node in nodes {
        let content = read(&base.join(node), file);
        match groups.iter_mut().find(|group| group.content == content) {
            Some(group) => group.nodes.push(node),
            None => groups.push(Group { content, nodes: vec![node] }),
        }
    }

    groups.sort_by_key(|group| Reverse(group.nodes.len()));
    groups
}

fn read(directory: &Path, file: &str) -> Content {
    let text = match std::fs::read(directory.join(file)) {
        Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
        Err(error) if error.kind() == ErrorKind::NotFound => return Content::Missing,
        Err(error) => return Content::Unreadable(error.to_string()),
    };

    // A damaged CIB is compared as it is.
    if file == CIB
        && let Ok(cib) = Document::parse(&text)
    {
        return Content::Text(normalized(cib));
    }
    Content::Text(text)
}

/// The configuration and its version, in one layout and with sorted attributes.
fn normalized(mut cib: Document) -> String {
    let root = cib.root();
    for name in VOLATILE {
        cib.remove_attr(root, name);
    }
    if let Some(status) = cib.child(root, "status") {
        cib.remove(status);
    }

    let elements: Vec<_> = cib.root_element().descendants().map(xml::Element::id).collect();
    for element in elements.into_iter().chain([root]) {
        cib.sort_attrs(element);
    }
    cib.to_pretty()
}

/// Lists the groups. Each version of the file is shown as its difference from the most common one.
fn describe(file: &str, groups: &[Group<'_>]) -> String {
    if let [Group { content: Content::Text(_), .. }] = groups {
        return format!("Diff {file}... OK\n");
    }

    let mut report = format!("Diff {file}...\n");
    let mut common = None;
    for group in groups {
        let nodes = group.nodes.join(", ");
        report += &match (&group.content, common) {
            (Content::Missing, _) => format!("Missing on {nodes}\n"),
            (Content::Unreadable(reason), _) => format!("Unreadable for {nodes}: {reason}\n"),
            (Content::Text(text), None) => {
                common = Some(text);
                format!("Reference version on {nodes}\n")
            }
            (Content::Text(text), Some(common)) => {
                format!("Different version on {nodes}:\n{}", base::diff::unified(common, text, CONTEXT_LINES))
            }
        };
    }
    report + "\n"
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// The comparison of the nodes n1, n2 … with these copies of one file.
    fn compared(file: &str, copies: &[Option<&str>]) -> String {
        let base = tempfile::tempdir().unwrap();
        let names: Vec<String> = (1..=copies.len()).map(|number| format!("n{number}")).collect();
        for (name, copy) in names.iter().zip(copies) {
            fs::create_dir(base.path().join(name)).unwrap();
            if let Some(text) = copy {
                fs::write(base.path().join(name).join(file), text).unwrap();
            }
        }

        let text = nodes(base.path(), &names);
        assert_eq!(base.path().read_dir().unwrap().count(), names.len(), "the files stay with their nodes");
        text
    }

    #[test]
    fn equal_copies_are_ok_and_absent_ones_are_not() {
        let text = compared("members.txt", &[Some("n1 n2\n"), Some("n1 n2\n")]);
        assert!(text.starts_with("Diff members.txt... OK\nDiff cib.xml...\nMissing on n1, n2\n"), "{text}");
    }

    #[test]
    fn each_version_is_compared_once_with_the_most_common_one() {
        let copies = [Some("a\n"), Some("b\n"), None, Some("b\n"), Some("a\n"), Some("b\n")];
        let text = compared("sysinfo.txt", &copies);
        let expected = "Diff sysinfo.txt...\nReference version on n2, n4, n6\n\
                        Different version on n1, n5:\n@@ -1 +1 @@\n-b\n+a\nMissing on n3\n\n";
        assert!(text.ends_with(expected), "{text}");
    }

    #[test]
    fn only_the_configuration_and_the_version_of_a_cib_count() {
        let cib =
            "<cib epoch='3' num_updates='0'><configuration><node id='1' uname='a'/></configuration></cib>";
        let same = "<cib cib-last-written='now' num_updates='7' dc-uuid='2' epoch='3'>\n <configuration>\n  \
                    <node uname='a' id='1'/>\n </configuration>\n <status><node_state id='1'/></status>\n</cib>\n";
        let text = compared(CIB, &[Some(cib), Some(same)]);
        assert!(text.contains("Diff cib.xml... OK\n"), "{text}");

        for other in [cib.replace("'a'", "'b'"), cib.replace("'3'", "'4'"), cib.replace("</cib>", "")] {
            let text = compared(CIB, &[Some(cib), Some(&other)]);
            assert!(
                text.contains("Diff cib.xml...\nReference version on n1\nDifferent version on n2:"),
                "{text}"
            );
        }
    }
}
