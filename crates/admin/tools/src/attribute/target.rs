//! Finds, shows, sets and deletes the attributes that a command line selects.

use base::{ExitCode, Score};
use cib_model::nvset::{self, NvPair, NvSet, SetKind};
use cib_model::{nodes, remote, renamed};
use pacemaker_client::{Cib, Error, Place, Update};
use regex_lite::Regex;
use xml::{Document, NodeId};

use super::wait;
use crate::output::answer;
use crate::{err, out, session};

/// Selects attributes by name.
pub(super) enum Names<'a> {
    All,
    One(&'a str),
    Matching(&'a str, Regex),
}

impl Names<'_> {
    fn fit(&self, name: &str) -> bool {
        match self {
            Names::All => true,
            Names::One(wanted) => *wanted == name,
            Names::Matching(_, pattern) => pattern.is_match(name),
        }
    }
}

/// The attributes to query or change.
pub(super) struct Target<'a> {
    pub tool: &'static str,
    pub names: Names<'a>,
    /// `None` for cluster options and defaults.
    pub node: Option<String>,
    pub section: &'static str,
    /// Transient attributes last until the node restarts.
    pub transient: bool,
    pub utilization: bool,
    /// Restricts the selection to the set with this id.
    pub set: Option<&'a str>,
    /// Restricts the selection to the pair with this id.
    pub id: Option<&'a str>,
}

/// A node, with its elements in the configuration and in the status section.
struct Node {
    id: String,
    name: String,
    entry: Option<NodeId>,
    state: Option<NodeId>,
}

impl Target<'_> {
    fn fail(&self, error: &Error) -> ExitCode {
        err(&format!("{}: Error performing operation: {error}", self.tool));
        error.exit()
    }

    fn missing(&self) -> ExitCode {
        err(&format!("{}: Error performing operation: No such device or address", self.tool));
        ExitCode::NOSUCH
    }

    /// Looks a node up. A remote node has no `<node>` until it gets a permanent attribute.
    fn node(&self, doc: &Document, name: &str) -> Result<Node, ExitCode> {
        let root = doc.root_element();
        let [entry, state] = [root.path(&["configuration", "nodes"]), root.child("status")]
            .map(|section| section.and_then(|s| s.children().find(|n| is_named(*n, name))));
        let described = entry.or(state.filter(|state| remote::is_remote(*state)));
        let found =
            described.map(|node| ["id", "uname"].map(|name| node.attr(name).unwrap_or_default().to_string()));
        let configured =
            || nodes::remotes(doc).into_iter().find(|remote| remote.name.eq_ignore_ascii_case(name));
        let Some([id, name]) =
            found.or_else(|| configured().map(|remote| [remote.name.clone(), remote.name]))
        else {
            err(&format!("{}: Could not map name={name} to a UUID", self.tool));
            return Err(ExitCode::NOSUCH);
        };
        Ok(Node { id, name, entry: entry.map(xml::Element::id), state: state.map(xml::Element::id) })
    }

    /// The element that owns the sets.
    fn owner(&self, doc: &Document) -> Result<Option<NodeId>, ExitCode> {
        let Some(name) = &self.node else {
            return Ok(doc.root_element().path(&["configuration", self.section]).map(|s| s.id()));
        };
        let Node { entry, state, .. } = self.node(doc, name)?;
        Ok(if self.transient { state.and_then(|s| doc.child(s, "transient_attributes")) } else { entry })
    }

    fn kind(&self) -> SetKind {
        match self.section {
            "crm_config" => SetKind::ClusterProperties,
            "rsc_defaults" | "op_defaults" => SetKind::Meta,
            _ if self.utilization => SetKind::Utilization,
            _ => SetKind::Instance,
        }
    }

    pub(super) fn pairs(&self, doc: &Document) -> Result<Vec<NodeId>, ExitCode> {
        let Some(owner) = self.owner(doc)? else { return Ok(Vec::new()) };
        Ok(nvset::sets(doc.element(owner), self.kind())
            .filter(|set| self.set.is_none() || set.id() == self.set)
            .flat_map(NvSet::pairs)
            .filter(|pair| pair.name().is_some_and(|name| self.names.fit(name)))
            .filter(|pair| self.id.is_none() || pair.id() == self.id)
            .map(NvPair::node)
            .collect())
    }

    pub(super) fn query(&self, default: Option<&str>, quiet: bool) -> Result<(), ExitCode> {
        let (_, doc) = session::load_cib(self.tool)?;
        let pairs = self.pairs(&doc)?;
        for pair in &pairs {
            let text = |name| doc.attr(*pair, name).unwrap_or_default();
            self.show(text("name"), text("value"), quiet);
        }
        match (&self.names, default) {
            _ if !pairs.is_empty() => Ok(()),
            (Names::One(name), Some(value)) => {
                self.show(name, value, quiet);
                Ok(())
            }
            _ => Err(self.missing()),
        }
    }

    pub(super) fn show(&self, name: &str, value: &str, quiet: bool) {
        let scope = self.section;
        answer(
            || {
                if quiet {
                    format!("{value}\n")
                } else {
                    format!("scope={scope}  name={name} value={value}\n")
                }
            },
            |doc, root| {
                doc.append_with(root, "attribute", &[("name", name), ("value", value), ("scope", scope)]);
            },
        );
    }

    /// The pairs to change. A name must match at most one pair; a pattern may match several.
    fn chosen(&self, doc: &Document) -> Result<Vec<NodeId>, ExitCode> {
        let pairs = self.pairs(doc)?;
        let Names::One(name) = self.names else { return Ok(pairs) };
        if pairs.len() < 2 {
            return Ok(pairs);
        }
        err(&format!(
            "{}: Please choose from one of the matches below and supply the 'id' with --attr-id",
            self.tool
        ));
        out(&format!("Multiple attributes match name={name}"));
        for pair in pairs {
            let text = |name| doc.attr(pair, name).unwrap_or_default();
            out(&format!("  Value: {} \t(id={})", text("value"), text("id")));
        }
        Err(ExitCode::MULTIPLE)
    }

    pub(super) fn update(&self, value: &str) -> Result<(), ExitCode> {
        if self.is_in_memory()? {
            return self.send(Some(value));
        }
        let refused = |error: &Error| {
            let (Names::One(name) | Names::Matching(name, _)) = self.names else { return };
            let (section, set) = (self.section, self.set.unwrap_or("<null>"));
            err(&format!("Error setting {name}={value} (section={section}, set={set}): {error}"));
        };
        self.change(refused, |doc, before| {
            let pairs = self.chosen(before)?;
            for pair in &pairs {
                let old = before.attr(*pair, "value").unwrap_or_default();
                let value = incremented(old, value).unwrap_or_else(|| value.to_string());
                doc.set_attr(*pair, "value", &value);
                self.mirror(doc, before, *pair, Some(&value));
            }
            match self.names {
                Names::One(name) if pairs.is_empty() => self.insert(doc, before, name, value),
                _ => Ok(()),
            }
        })
    }

    /// Whether the attribute manager of the running cluster holds these attributes.
    fn is_in_memory(&self) -> Result<bool, ExitCode> {
        let place = Place::chosen(None).map_err(|e| self.fail(&e))?;
        Ok(self.transient && place.is_live())
    }

    fn change(
        &self,
        refused: impl FnOnce(&Error),
        change: impl FnOnce(&mut Document, &Document) -> Result<(), ExitCode>,
    ) -> Result<(), ExitCode> {
        let (mut cib, before): (Cib, Document) = session::load_cib(self.tool)?;
        let mut after = before.clone();
        change(&mut after, &before)?;
        cib.apply(&before, &after).map_err(|error| {
            refused(&error);
            self.fail(&error)
        })
    }

    fn insert(
        &self,
        after: &mut Document,
        before: &Document,
        name: &str,
        value: &str,
    ) -> Result<(), ExitCode> {
        let owner = match self.owner(before)? {
            Some(owner) => owner,
            None => self.new_owner(after, before)?,
        };
        // Use only the default set: another set may have a rule or a lower score.
        let set_id = self.set.map_or_else(|| self.new_set_id(after, owner), str::to_string);
        let existing = nvset::sets(after.element(owner), self.kind())
            .find(|set| set.id() == Some(&set_id))
            .map(NvSet::node);
        let set =
            existing.unwrap_or_else(|| after.append_with(owner, self.kind().element(), &[("id", &set_id)]));
        let id = format!("{set_id}-{}", sanitize(name));
        nvset::append_pair(after, set, self.id.unwrap_or(&id), name, value);
        if self.kind() == SetKind::ClusterProperties {
            renamed::mirror(after, &set_id, name, Some(value));
        }
        Ok(())
    }

    /// Repeats the change of a renamed cluster property for its other name, unless a pattern selects that one too.
    fn mirror(&self, after: &mut Document, before: &Document, pair: NodeId, value: Option<&str>) {
        let Some(pair) = NvPair::of(before.element(pair)) else { return };
        let (Some(set), Some(name)) = (pair.set(), pair.name()) else { return };
        let is_left_out = renamed::other_name(name).is_some_and(|other| !self.names.fit(other));
        if set.kind() == SetKind::ClusterProperties && is_left_out {
            renamed::mirror(after, set.id().unwrap_or_default(), name, value);
        }
    }

    fn new_set_id(&self, doc: &Document, owner: NodeId) -> String {
        let node = doc.attr(owner, "id").unwrap_or_default();
        match self.section {
            "crm_config" => cib_model::FIRST_SET.into(),
            "nodes" if self.utilization => format!("nodes-{node}-utilization"),
            "nodes" => format!("nodes-{node}"),
            "status" => format!("status-{node}"),
            section => format!("{section}-options"),
        }
    }

    fn new_owner(&self, after: &mut Document, before: &Document) -> Result<NodeId, ExitCode> {
        let root = after.root();
        let Some(name) = &self.node else {
            let configuration = after.child(root, "configuration").ok_or_else(|| self.missing())?;
            return Ok(after.append(configuration, self.section));
        };
        let Node { id, name, entry, state } = self.node(before, name)?;
        if !self.transient {
            return Ok(nodes::by_name_or_new(after, &name));
        }
        let state = match state {
            Some(state) => state,
            None => {
                let status = after.child(root, "status").unwrap_or_else(|| after.append(root, "status"));
                let state = after.append_with(status, "node_state", &[("id", &id), ("uname", &name)]);
                if entry.is_none_or(|entry| before.attr(entry, "type") == Some("remote")) {
                    after.set_attr(state, "remote_node", "true");
                }
                state
            }
        };
        Ok(after.append_with(state, "transient_attributes", &[("id", &id)]))
    }

    pub(super) fn delete(&self) -> Result<(), ExitCode> {
        if self.is_in_memory()? {
            return self.send(None);
        }
        let mut gone = Vec::new();
        self.change(
            |_| {},
            |doc, before| {
                for pair in self.chosen(before)? {
                    let text = |name| before.attr(pair, name).unwrap_or_default();
                    gone.push(format!("id={} name={}", text("id"), text("name")));
                    doc.remove(pair);
                    self.mirror(doc, before, pair, None);
                }
                Ok(())
            },
        )?;
        gone.iter().for_each(|what| self.print_deleted(what));
        Ok(())
    }

    fn print_deleted(&self, what: &str) {
        let kind = if self.node.is_some() { "attribute" } else { "option" };
        answer(|| format!("Deleted {} {kind}: {what}\n", self.section), |_, _| {});
    }

    /// With `waits`, waits until a transient attribute has changed. Other changes are synchronous.
    pub(super) fn arrived(&self, waits: bool, value: Option<&str>) -> Result<(), ExitCode> {
        let Names::One(name) = self.names else { return Ok(()) };
        if !waits || !self.is_in_memory()? {
            return Ok(());
        }
        let arrived = session::attributes(self.tool)
            .and_then(|mut attributes| wait::until(&mut attributes, name, self.node.as_deref(), value));
        arrived.map_err(|error| self.fail(&error))
    }

    fn send(&self, value: Option<&str>) -> Result<(), ExitCode> {
        let (name, pattern) = match &self.names {
            Names::One(name) => (*name, false),
            Names::Matching(pattern, _) => (*pattern, true),
            Names::All => return Err(self.missing()),
        };
        // The attribute manager accepts any node name, but could never write the value of an unknown node.
        let (node, (_, doc)) = (self.node.as_deref(), session::load_cib(self.tool)?);
        let found = node.map(|name| self.node(&doc, name)).transpose()?;
        let is_remote = found.is_some_and(|node| {
            node.state.is_some_and(|state| remote::is_remote(doc.element(state)))
                || nodes::remotes(&doc).iter().any(|remote| remote.name == node.name)
        });
        let (set, utilization) = (self.set, self.utilization);
        let update = Update { name, value, node, is_remote, set, pattern, utilization, ..Update::default() };
        session::attributes(self.tool).and_then(|mut a| a.update(&update)).map_err(|e| self.fail(&e))
    }
}

/// The result of applying `value++` or `value+=N` to the current value, or `None` for any other text.
fn incremented(old: &str, text: &str) -> Option<String> {
    let score = |text: &str| i64::from(text.parse::<Score>().unwrap_or(Score::ZERO).value());
    let step = if text == "value++" { 1 } else { score(text.strip_prefix("value+=")?) };
    Some(Score::new(score(old) + step).value().to_string())
}

/// Whether a `<node>` or `<node_state>` is that of this node. Node names compare without case.
pub(super) fn is_named(element: xml::Element<'_>, node: &str) -> bool {
    element.attr("uname").is_some_and(|name| name.eq_ignore_ascii_case(node))
}

fn sanitize(name: &str) -> String {
    name.chars().map(|c| if c.is_alphanumeric() || "-_.".contains(c) { c } else { '.' }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_incremented() {
        assert_eq!(incremented("5", "value++").as_deref(), Some("6"));
        assert_eq!(incremented("5", "value+=2").as_deref(), Some("7"));
        assert_eq!(incremented("999999", "value+=2").as_deref(), Some("1000000"));
        assert_eq!(incremented("INFINITY", "value+=-1").as_deref(), Some("999999"));
        assert_eq!(incremented("5", "value"), None);
        assert_eq!(incremented("5", "on"), None);
    }
}
