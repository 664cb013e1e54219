//! The secrets of a configuration: what [`base::shown_value`] hides, and the parameters that agents mark as private.

use std::borrow::Cow;
use std::collections::BTreeSet;

use base::HIDDEN_VALUE;
use xml::{Document, Element};

use crate::nvset::NvPair;

/// The value of a parameter that `cibsecret` keeps outside the CIB.
pub const EXTERNAL: &str = "lrm://";
/// The end of the id of an element whose value was given by reference, and has nothing else that shows it to be secret. All
/// tools and releases keep an id when they change the value.
pub const MARK: &str = ".relevo-secret";
/// The parameters that Pacemaker records as private for an agent that marks none.
const ASSUMED_PRIVATE: [&str; 3] = ["password", "passwd", "user"];

/// The names of private parameters. A name that one agent marks is hidden for all resources.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Secrets {
    pub private: BTreeSet<String>,
}

impl Secrets {
    /// Takes the names from the operation history, which has them for each resource that a node has probed.
    pub fn of(cib: &Document) -> Secrets {
        let history = cib.root_element().child("status").into_iter().flat_map(Element::descendants);
        let lists: BTreeSet<&str> = history.filter_map(|op| op.attr("op-secure-params")).collect();
        let is_marked = |list: &&str| list.split_whitespace().any(|name| !ASSUMED_PRIVATE.contains(&name));
        let names = lists.into_iter().filter(is_marked).flat_map(str::split_whitespace);
        Secrets { private: names.map(str::to_string).collect() }
    }

    /// Whether the whole value of a parameter is secret.
    pub fn is_secret(&self, name: &str) -> bool {
        self.private.contains(name) || base::is_secret_name(name)
    }

    /// The value of a parameter as it may be shown.
    pub fn shown<'a>(&self, name: &str, value: &'a str) -> Cow<'a, str> {
        if !value.is_empty() && self.private.contains(name) {
            return HIDDEN_VALUE.into();
        }
        base::shown_value(name, value)
    }

    /// Whether the whole `value` attribute of an element is secret.
    pub fn has_secret_value(&self, element: Element<'_>) -> bool {
        let value = element.attr("value").unwrap_or_default();
        if value.is_empty() {
            return false;
        }

        // The path of a webhook is often its only credential.
        let is_webhook = element.name() == "recipient" && value.contains("://");
        let is_marked = element.attr("id").is_some_and(|id| id.ends_with(MARK));
        is_webhook
            || is_marked
            || NvPair::of(element).and_then(NvPair::name).is_some_and(|name| self.is_secret(name))
    }

    /// Hides the secrets in all attributes of a document, such as a pair's value, a container's options or a recipient's URL.
    pub fn hide(&self, doc: &mut Document) {
        let secret = doc.root_element().descendants().filter(|element| self.has_secret_value(*element));
        for element in secret.map(Element::id).collect::<Vec<_>>() {
            doc.set_attr(element, "value", HIDDEN_VALUE);
        }
        hide_embedded(doc, HIDDEN_VALUE);
    }
}

/// The attributes whose text is passed on to a program, and so may have secrets inside.
pub const FREE_TEXT_ATTRIBUTES: [&str; 3] = ["value", "options", "run-command"];

/// Replaces the secrets inside values with a placeholder.
pub fn hide_embedded(doc: &mut Document, placeholder: &str) {
    let mut changes = Vec::new();
    for element in doc.root_element().descendants() {
        for name in FREE_TEXT_ATTRIBUTES {
            let value = element.attr(name).unwrap_or_default();
            if let Cow::Owned(shown) = base::hide_embedded_secrets(value, placeholder) {
                changes.push((element.id(), name, shown));
            }
        }
    }
    for (node, name, shown) in changes {
        doc.set_attr(node, name, &shown);
    }
}

/// Leaves only the program of each stored command, for a document that is logged or leaves the site.
pub fn hide_arguments(doc: &mut Document, placeholder: &str) {
    let mut changes = Vec::new();
    for element in doc.root_element().descendants() {
        let is_command_pair = NvPair::of(element).and_then(NvPair::name).is_some_and(base::is_command_name);
        for (name, value) in element.attrs() {
            let is_command = if name == "value" { is_command_pair } else { name == "run-command" };
            if is_command && let Some(arguments) = base::command_arguments(value) {
                changes.push((
                    element.id(),
                    name.to_string(),
                    format!("{}{placeholder}", &value[..arguments.start]),
                ));
            }
        }
    }
    for (node, name, shown) in changes {
        doc.set_attr(node, &name, &shown);
    }
}

/// The private parameters in an agent's metadata. The text may also be a script that prints it.
pub fn private_parameters(text: &str) -> BTreeSet<String> {
    let tags = text.split("<parameter ").skip(1).filter_map(|rest| Some(rest.split_once('>')?.0));
    let value = |tag: &str, name: &str| {
        let (_, rest) = tag.split_once(&format!("{name}="))?;
        let quote = rest.chars().next().filter(|c| matches!(c, '"' | '\''))?;
        Some(rest.get(1..)?.split_once(quote)?.0.to_string())
    };
    let private = tags.filter(|tag| value(tag, "private").is_some_and(|text| base::is_true(&text)));
    private.filter_map(|tag| value(tag, "name")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn private_parameters_and_secrets_inside_values_are_hidden() {
        let mut cib = Document::parse(
            "<cib><configuration><nvpair name='licence' value='x1'/><nvpair name='user' value='ana'/>\
             <podman options='-e DB_PASSWORD=x2'/><recipient value='https://h/x3'/></configuration>\
             <status><lrm_rsc_op op-secure-params=' licence '/><lrm_rsc_op op-secure-params=' user password '/>\
             </status></cib>",
        )
        .unwrap();
        Secrets::of(&cib).hide(&mut cib);
        let text = cib.to_text();
        assert!(["x1", "x2", "x3"].iter().all(|secret| !text.contains(secret)), "{text}");
        assert!(text.contains("\"ana\"") && text.contains("-e DB_PASSWORD=********"), "{text}");
    }
}
