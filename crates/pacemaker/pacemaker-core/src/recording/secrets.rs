//! Redacts passwords, keys, and parameters that agents mark as private from a recording.
//!
//! Each secret is replaced by the same placeholder everywhere, so that comparisons give the same result on replay. Digests
//! of whole documents that contain secrets cannot be derived from the placeholders, and are omitted.

use std::collections::{BTreeMap, BTreeSet};

use base::is_password_name;
use cib_model::nvset::NvPair;
use cib_model::secrets::FREE_TEXT_ATTRIBUTES;
use xml::{Document, NodeId};

use crate::common::malformed;
use crate::interface::{Input, LinkEvent, Start};

/// Marks a value that is stored in a separate file; the marker itself is not secret.
const KEPT_ELSEWHERE: &str = "lrm://";
/// Shorter secrets are not redacted in agent output, because they could match any word.
const WORD_BYTES_MIN: usize = 4;
/// Attribute names of name/value pairs.
const PAIRS: [[&str; 2]; 2] = [["name", "value"], ["attr_name", "attr_value"]];

/// The secrets seen so far.
#[derive(Debug, Default)]
pub(crate) struct Secrets {
    /// Parameters that agents mark as private.
    private: BTreeSet<String>,
    stand_ins: BTreeMap<String, usize>,
}

impl Secrets {
    pub fn new(private: BTreeSet<String>) -> Secrets {
        Secrets { private, stand_ins: BTreeMap::new() }
    }

    /// Whether anything has been redacted.
    pub fn are_there(&self) -> bool {
        !self.stand_ins.is_empty()
    }

    fn is_parameter(&self, name: &str) -> bool {
        !name.starts_with("CRM_meta_") && (self.private.contains(name) || base::is_secret_name(name))
    }

    /// The placeholder for a value; `None` if it needs no redaction.
    fn stand_in(&mut self, value: &str) -> Option<String> {
        if value.is_empty() || value == KEPT_ELSEWHERE || is_stand_in(value) {
            return None;
        }
        let next = self.stand_ins.len() + 1;
        let number = self.stand_ins.entry(value.to_string()).or_insert(next);
        Some(format!("(hidden {number})"))
    }

    /// The value of a parameter with placeholders for the secrets inside it; `None` if it has none.
    fn without_embedded(&mut self, name: &str, value: &str) -> Option<String> {
        if let Some(arguments) = base::command_arguments(value).filter(|_| base::is_command_name(name)) {
            let stand_in = self.stand_in(&value[arguments.clone()])?;
            return Some(format!("{}{stand_in}", &value[..arguments.start]));
        }

        let mut hidden = None;
        for secret in base::embedded_secrets(value).into_iter().rev() {
            // A secret that ends at a space would be only the first word of its placeholder.
            if value[secret.clone()] == *"(hidden" {
                continue;
            }
            if let Some(stand_in) = self.stand_in(&value[secret.clone()]) {
                hidden.get_or_insert_with(|| value.to_string()).replace_range(secret, &stand_in);
            }
        }
        hidden
    }

    pub fn hide_parameters(&mut self, parameters: &mut [(String, String)]) {
        for (name, value) in parameters {
            if self.is_parameter(name)
                && let Some(hidden) = self.stand_in(value)
            {
                *value = hidden;
            } else if let Some(hidden) = self.without_embedded(name, value) {
                *value = hidden;
            }
        }
    }

    pub fn hide_start(&mut self, start: &mut Start) {
        self.hide_parameters(&mut start.parameters);
    }

    /// Redacts secrets in free text.
    pub fn hide_words(&self, text: &mut String) {
        for (secret, number) in &self.stand_ins {
            if secret.len() >= WORD_BYTES_MIN && text.contains(secret.as_str()) {
                *text = text.replace(secret.as_str(), &format!("(hidden {number})"));
            }
        }
    }

    pub fn hide(&mut self, document: &mut Document) {
        let top = document.root();
        let mut next = Some(top);
        while let Some(node) = next {
            self.hide_in(document, node);
            next = document.next_in_order(top, node);
        }
        if self.are_there() {
            let mut next = Some(top);
            while let Some(node) = next {
                document.remove_attr(node, "digest");
                next = document.next_in_order(top, node);
            }
        }
    }

    fn hide_in(&mut self, document: &mut Document, node: NodeId) {
        let is_list = document.name(node) == "attributes";
        let attributes = document.attrs(node).map(|(name, _)| name);
        let mut secret: Vec<String> = attributes
            .filter(|name| is_password_name(name) || is_list && self.is_parameter(name))
            .map(str::to_string)
            .collect();
        for [name, value] in PAIRS {
            // An update of a pair may omit its name.
            let id = || document.attr(node, "id").filter(|_| document.name(node) == NvPair::ELEMENT);
            if document.attr(node, name).or_else(id).is_some_and(|name| self.is_parameter(name)) {
                secret.push(value.to_string());
            }
        }
        if self.is_change_of_secret(document, node) || is_secret_recipient(document, node) {
            secret.push("value".to_string());
        }
        for name in secret {
            let hidden =
                document.attr(node, &name).map(str::to_string).and_then(|value| self.stand_in(&value));
            if let Some(hidden) = hidden {
                document.set_attr(node, &name, &hidden);
            }
        }
        let is_text = |name: &str| is_list || name == "attr_value" || FREE_TEXT_ATTRIBUTES.contains(&name);
        let texts = document.attrs(node).filter(|(name, _)| is_text(name));
        let hidden = texts.filter_map(|(name, value)| {
            let parameter = parameter_of(document, node, name).unwrap_or(name);
            Some((name.to_string(), self.without_embedded(parameter, value)?))
        });
        for (name, value) in hidden.collect::<Vec<_>>() {
            document.set_attr(node, &name, &value);
        }
    }

    fn is_change_of_secret(&self, document: &Document, node: NodeId) -> bool {
        changed_element(document, node).is_some_and(|changed| {
            let name = document.attr(changed, "name").or_else(|| document.attr(changed, "id"));
            name.is_some_and(|name| self.is_parameter(name)) || is_secret_recipient(document, changed)
        })
    }

    pub fn hide_input(&mut self, input: &mut Input) {
        match input {
            Input::Message { content, .. } => self.hide(content),
            Input::Decision { graph, .. } => self.hide(graph),
            Input::SavedStatus(saved) => self.hide(&mut saved.status),
            Input::Restored(restored) => {
                for agent in &mut restored.agents {
                    self.hide_parameters(&mut agent.operation.parameters);
                }
                for recurrence in restored.resources.iter_mut().flat_map(|saved| &mut saved.recurring) {
                    self.hide_parameters(&mut recurrence.operation.parameters);
                }
            }
            Input::Request(request) => {
                if let Some(message) = &mut request.message {
                    self.hide(message);
                }
            }
            // Malformed text may contain anything. The core only salvages an action from it, without parameters.
            Input::Unreadable { text, .. } => {
                *text = malformed::salvage(text).map(|order| order.to_text()).unwrap_or_default();
            }
            Input::Link { event: LinkEvent::Message(message), .. } => {
                self.hide(message);
                let root = message.root();
                // An agent's output may contain anything, and the core does not read it.
                message.remove_attr(root, "lrmd_rsc_output");
                if let Some(mut reason) = message.attr(root, "lrmd_rsc_exit_reason").map(str::to_string) {
                    self.hide_words(&mut reason);
                    message.set_attr(root, "lrmd_rsc_exit_reason", &reason);
                }
            }
            Input::OperationEnd { finish, .. } => self.hide_words(&mut finish.exit_reason),
            Input::FenceAgentEnd { ended, .. } => self.hide_words(&mut ended.errors),
            _ => {}
        }
    }
}

/// The element whose value a `change-attr` sets. A patch has the form
/// `<change path><change-list><change-attr name='value' …/></change-list><change-result>`, with the whole element last.
fn changed_element(document: &Document, node: NodeId) -> Option<NodeId> {
    if document.name(node) != "change-attr" || document.attr(node, "name") != Some("value") {
        return None;
    }
    let change = document.parent(document.parent(node)?)?;
    document.first_child(document.child(change, "change-result")?)
}

/// The name of the pair whose value is in this attribute.
fn parameter_of<'a>(document: &'a Document, node: NodeId, attribute: &str) -> Option<&'a str> {
    let [name, _] = PAIRS.into_iter().find(|[_, value]| *value == attribute)?;
    document.attr(changed_element(document, node).unwrap_or(node), name)
}

/// Whether the node is an alert's recipient with a secret address.
fn is_secret_recipient(document: &Document, node: NodeId) -> bool {
    document.name(node) == "recipient"
        && cib_model::secrets::Secrets::default().has_secret_value(document.element(node))
}

pub(super) fn is_stand_in(value: &str) -> bool {
    value.starts_with("(hidden ") && value.ends_with(')')
}
