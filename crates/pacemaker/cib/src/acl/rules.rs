//! Parses the ACL rules of a CIB.

use cib_model::nvset::{NvSet, SetKind, ranked};
use xml::{Document, Element, NodeId, XPath};

use super::User;

pub(super) const SECTION: &str = "acls";

/// The permission that a rule grants. Later variants win when several rules select the same element.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Read,
    Write,
    Deny,
}

#[derive(Debug)]
pub(super) struct Rule {
    pub kind: Kind,
    selector: Selector,
}

#[derive(Debug)]
enum Selector {
    XPath(XPath),
    /// Elements with this name, id and attribute, where one is given.
    Parts {
        name: Option<String>,
        id: Option<String>,
        attribute: Option<String>,
    },
    /// Matches everything; used for a deny rule that cannot be parsed.
    All,
}

impl Rule {
    fn new(kind: Kind, rule: Element<'_>) -> Option<Rule> {
        // The second name of each pair is the legacy spelling.
        let attr = |names: [&str; 2]| names.iter().find_map(|name| rule.attr(name)).map(str::to_string);
        let (name, id) = (attr(["object-type", "tag"]), attr(["reference", "ref"]));
        let selector = match rule.attr("xpath") {
            Some(text) => match XPath::parse(text) {
                Ok(xpath) => Selector::XPath(xpath),
                Err(_) if kind == Kind::Deny => Selector::All,
                Err(_) => return None,
            },
            None if name.is_none() && id.is_none() => return None,
            None => Selector::Parts { name, id, attribute: rule.attr("attribute").map(str::to_string) },
        };
        Some(Rule { kind, selector })
    }

    pub(super) fn selected(&self, cib: &Document) -> Vec<NodeId> {
        match &self.selector {
            Selector::XPath(xpath) => match xpath.select(cib) {
                Ok(nodes) => nodes,
                Err(_) if self.kind == Kind::Deny => vec![cib.root()],
                Err(_) => Vec::new(),
            },
            Selector::All => vec![cib.root()],
            Selector::Parts { name, id, attribute } => {
                let fits = |node: &NodeId| {
                    name.as_deref().is_none_or(|name| cib.name(*node) == name)
                        && id.as_deref().is_none_or(|id| cib.attr(*node, "id") == Some(id))
                        && attribute.as_deref().is_none_or(|name| cib.attr(*node, name).is_some())
                };
                let next = |node: &NodeId| cib.next_in_order(cib.root(), *node);
                std::iter::successors(Some(cib.root()), next).filter(fits).collect()
            }
        }
    }
}

/// Whether the cluster option `enable-acl` is on.
pub fn are_enabled(cib: &Document) -> bool {
    let Some(options) = cib.root_element().path(&["configuration", "crm_config"]) else { return false };
    let answer = |set: NvSet<'_>| {
        let is_on = base::is_true(set.resolved_pairs().find(|pair| pair.is_named("enable-acl"))?.value()?);
        // All nodes must reach the same verdict, so the clock is not consulted: a set with a rule can only enable ACLs.
        (is_on || set.rule().is_none()).then_some(is_on)
    };
    ranked(options, SetKind::ClusterProperties).into_iter().find_map(answer).unwrap_or(false)
}

/// The rules that apply to a user, by name and by group.
pub(super) fn rules_of(cib: &Document, user: &User<'_>) -> Vec<Rule> {
    let mut rules = Vec::new();
    let Some(section) = cib.root_element().path(&["configuration", SECTION]) else { return rules };
    for entry in section.children() {
        let Some(name) = entry.attr("name").or_else(|| entry.attr("id")) else { continue };
        let is_theirs = match entry.name() {
            "acl_target" | "acl_user" => name == user.name,
            "acl_group" => user.is_in(name),
            _ => false,
        };
        if !is_theirs {
            continue;
        }
        for child in entry.children() {
            if matches!(child.name(), "role" | "role_ref") {
                let is_named =
                    |role: &Element<'_>| role.attr("id").is_some() && role.attr("id") == child.attr("id");
                if let Some(role) = section.children_named("acl_role").find(is_named) {
                    rules.extend(role.children().filter_map(rule));
                }
            } else {
                rules.extend(rule(child));
            }
        }
    }
    rules
}

/// `<acl_permission kind="read" …>`, or `<read …>` in older configurations.
fn rule(element: Element<'_>) -> Option<Rule> {
    let kind = match element.name() {
        "acl_permission" => element.attr("kind").unwrap_or(""),
        name => name,
    };
    let kind = match kind {
        "read" => Kind::Read,
        "write" => Kind::Write,
        "deny" => Kind::Deny,
        _ => return None,
    };
    Rule::new(kind, element)
}
