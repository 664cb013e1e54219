//! Log lines for configuration changes, in the notation that log analysis tools expect from Pacemaker.

use cib_model::secrets::{Secrets, hide_arguments};
use xml::{Document, Element};

/// The most lines for one update.
const LINES_MAX: usize = 200;
/// Longer values are truncated.
const VALUE_CHARS_MAX: usize = 200;

/// Describes the changes of a patch to the configuration section, without secrets.
pub(crate) fn lines(patch: Element<'_>, secrets: &Secrets) -> Vec<String> {
    let mut lines = Vec::new();
    for change in patch.children_named("change") {
        let Some(path) = change.attr("path").filter(|path| path.starts_with("/cib/configuration")) else {
            continue;
        };
        let mut shown: Document = change.document().extract(change.id());
        hide_arguments(&mut shown, base::HIDDEN_VALUE);
        secrets.hide(&mut shown);
        let change = shown.root_element();
        match change.attr("operation") {
            Some("create") => {
                let new = change.descendants().filter(|element| element.id() != change.id());
                lines.extend(new.take(LINES_MAX + 1).map(|element| format!("++ {path}:  {}", tag(element))));
            }
            Some("delete") => lines.push(format!("-- {path}")),
            Some("move") => {
                lines.push(format!("+~ {path} moved to offset {}", change.attr("position").unwrap_or("?")));
            }
            _ => lines.extend(modification(path, change)),
        }
        if lines.len() > LINES_MAX {
            lines.truncate(LINES_MAX);
            lines.push("Further changes of this update are omitted; see: pcs config checkpoint".into());
            break;
        }
    }
    lines
}

fn modification(path: &str, change: Element<'_>) -> Vec<String> {
    // Only the resulting element has the name that shows whether a value is secret.
    let result = change.child("change-result").and_then(|result| result.children().next());
    let list = change.child("change-list").into_iter().flat_map(|list| list.children());
    let line = |name: &str| match result.and_then(|result| result.attr(name)) {
        Some(value) => format!("+  {path}:  @{name}={}", one_line(value)),
        None => format!("-- {path}:  @{name}"),
    };
    list.filter_map(|attribute| attribute.attr("name")).map(line).collect()
}

fn tag(element: Element<'_>) -> String {
    let attributes = element.document().attrs(element.id());
    let attributes: String =
        attributes.map(|(name, value)| format!(" {name}=\"{}\"", one_line(value))).collect();
    format!("<{}{attributes}/>", element.name())
}

/// A value must not be able to forge a log line.
fn one_line(value: &str) -> String {
    let mut text: String =
        value.chars().take(VALUE_CHARS_MAX).map(|c| if c.is_control() { ' ' } else { c }).collect();
    if value.chars().nth(VALUE_CHARS_MAX).is_some() {
        text.push('…');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn logged(old: &str, new: &str) -> String {
        let [old, new] = [old, new].map(|pairs| {
            let set = format!("<cluster_property_set id='s'>{pairs}</cluster_property_set>");
            Document::parse(&format!(
                "<cib><configuration><crm_config>{set}</crm_config></configuration></cib>"
            ))
            .unwrap()
        });
        lines(cib::make_patchset(&old, &new).unwrap().root_element(), &Secrets::default()).join("\n")
    }

    #[test]
    fn a_command_is_logged_without_its_arguments() {
        let pair = |value: &str| format!("<nvpair id='p' name='on_gain' value='{value}'/>");
        for text in
            [logged("", &pair("/bin/claim hush")), logged(&pair("/bin/true"), &pair("/bin/claim hush"))]
        {
            assert!(text.contains("/bin/claim ") && !text.contains("hush"), "{text}");
        }
    }

    #[test]
    fn values_are_logged_unless_they_are_secret() {
        let pair = |name: &str, value: &str| format!("<nvpair id='p' name='{name}' value='{value}'/>");
        let changed = logged(&pair("standby", "off"), &pair("standby", "on&#10;x"));
        assert!(
            changed.starts_with("+  /cib/") && changed.ends_with("nvpair[@id='p']:  @value=on x"),
            "{changed}"
        );
        for old in [String::new(), pair("password", "first")] {
            let text = logged(&old, &pair("password", "hush"));
            assert!(text.contains(base::HIDDEN_VALUE) && !text.contains("hush"), "{text}");
        }
    }

    #[test]
    fn a_large_update_is_truncated() {
        let pairs: String = (0..500).map(|n| format!("<nvpair id='p{n}' name='n{n}' value='v'/>")).collect();
        assert_eq!(logged("", &pairs).lines().count(), LINES_MAX + 1);
    }
}
