//! Attributes as they appear in the status section of the CIB.

use cib_model::nvset::NvPair;
use xml::{Document, Element, NodeId};

use crate::table::Definition;

/// Marks an entry that a mixed update deletes.
const DELETED: &str = "__delete__";

/// A `<status>` to merge into the status section with a mixed update, which deletes the marked entries.
#[derive(Debug)]
pub struct Status(Document);

impl Default for Status {
    fn default() -> Self {
        Status(Document::new("status"))
    }
}

impl Status {
    /// Sets the value of an attribute on a node; `None` deletes it.
    pub fn add(&mut self, name: &str, definition: &Definition, node_id: &str, value: Option<&str>) {
        let state = self.child(self.0.root(), "node_state", node_id);
        let transient = self.child(state, "transient_attributes", node_id);
        let set_id = definition.set.as_deref().map_or_else(|| format!("status-{node_id}"), sanitize);
        let set = self.child(transient, definition.set_type.element(), &set_id);
        let id = format!("{set_id}-{}", sanitize(name));
        let pair = self.0.append_with(set, NvPair::ELEMENT, &[("id", &id), ("name", name)]);
        match value {
            Some(value) => self.0.set_attr(pair, "value", value),
            None => self.0.set_attr(pair, DELETED, "true"),
        }
    }

    /// Gives the entries the ids that Pacemaker 3 would give them, because its writer works beside ours.
    pub fn use_pacemaker_3_ids(&mut self) {
        let is_illegal = |letter: char| !letter.is_alphanumeric() && !":_-".contains(letter);
        for (set, pair) in self.unusual_entries() {
            let set_id = self.0.element(set).attr("id").unwrap_or_default();
            let name = self.0.element(pair).attr("name").unwrap_or_default();
            let id = format!("{set_id}-{}", name.replace(is_illegal, "."));
            self.0.set_attr(pair, "id", &id);
        }
    }

    /// Also deletes the entries that the CIB has for the same attributes under other ids. A fail count or promotion score that
    /// another version wrote would otherwise stay in effect.
    pub fn delete_duplicates(&mut self, cib: &Document) {
        let Some(status) = cib.root_element().child("status") else { return };
        for (set, pair) in self.unusual_entries() {
            let Some(stored) = counterpart(self.0.element(set), status) else { continue };
            let own = self.0.element(pair);
            let is_duplicate =
                |it: &Element<'_>| it.attr("name") == own.attr("name") && it.attr("id") != own.attr("id");
            let ids: Vec<&str> =
                stored.children().filter(is_duplicate).filter_map(|it| it.attr("id")).collect();

            for id in ids {
                self.0.append_with(set, NvPair::ELEMENT, &[("id", id), (DELETED, "true")]);
            }
        }
    }

    /// The sets and entries of the attributes whose ids differ between versions of Pacemaker.
    fn unusual_entries(&self) -> Vec<(NodeId, NodeId)> {
        let is_unusual = |letter: char| !letter.is_ascii_alphanumeric() && !"#._-".contains(letter);
        let elements = self.0.root_element().descendants();
        let pairs = elements.filter(|it| it.attr("name").is_some_and(|name| name.contains(is_unusual)));
        pairs.filter_map(|pair| Some((pair.parent()?.id(), pair.id()))).collect()
    }

    pub fn is_empty(&self) -> bool {
        self.0.first_child(self.0.root()).is_none()
    }

    pub fn document(&self) -> &Document {
        &self.0
    }

    /// The same change without a mixed update: the XPaths of the entries to delete, and the rest to merge.
    pub fn split(&self) -> (Vec<String>, Document) {
        let mut rest = self.0.clone();
        let mut paths = Vec::new();
        for pair in self.0.root_element().descendants().filter(|pair| pair.attr(DELETED).is_some()) {
            paths.push(format!("/cib{}", self.0.xpath_of(pair.id())));
            rest.remove(pair.id());
        }
        (paths, rest)
    }

    fn child(&mut self, parent: NodeId, name: &str, id: &str) -> NodeId {
        let known = self.0.element(parent).children_named(name).find(|child| child.attr("id") == Some(id));
        let known = known.map(|child| child.id());
        known.unwrap_or_else(|| self.0.append_with(parent, name, &[("id", id)]))
    }
}

/// The element below `root` that has the same path as `element` in its own document.
fn counterpart<'d>(element: Element<'_>, root: Element<'d>) -> Option<Element<'d>> {
    let Some(parent) = element.parent() else { return Some(root) };
    counterpart(parent, root)?
        .children()
        .find(|it| it.name() == element.name() && it.attr("id") == element.attr("id"))
}

/// Replaces characters that an XML id cannot have.
fn sanitize(id: &str) -> String {
    id.replace([':', '#', ' ', '/', '&'], ".")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_that_pacemaker_3_wrote_is_updated_or_replaced() {
        let cib = "<cib><status><node_state id='1'><transient_attributes id='1'><instance_attributes id='status-1'>\
            <nvpair id='status-1-master-U:1' name='master-U:1' value='9'/>\
            </instance_attributes></transient_attributes></node_state></status></cib>";
        let cib = Document::parse(cib).unwrap();
        let update = || {
            let mut status = Status::default();
            status.add("master-U:1", &Definition::default(), "1", Some("5"));
            status
        };

        let mut beside = update();
        beside.use_pacemaker_3_ids();
        beside.delete_duplicates(&cib);
        let (paths, rest) = beside.split();
        assert!(paths.is_empty() && rest.find_id(rest.root(), "status-1-master-U:1").is_some());

        let mut afterwards = update();
        afterwards.delete_duplicates(&cib);
        let (paths, _) = afterwards.split();
        assert!(matches!(&paths[..], [path] if path.ends_with("[@id='status-1-master-U:1']")));
    }

    #[test]
    fn deletions_can_be_written_separately() {
        let mut status = Status::default();
        status.add("old", &Definition::default(), "1", None);
        status.add("new", &Definition::default(), "1", Some("5"));

        let (paths, rest) = status.split();
        let set = "/cib/status/node_state[@id='1']/transient_attributes[@id='1']/instance_attributes[@id='status-1']";
        assert_eq!(paths, [format!("{set}/nvpair[@id='status-1-old']")]);
        assert!(rest.find_id(rest.root(), "status-1-new").is_some());
        assert!(rest.find_id(rest.root(), "status-1-old").is_none());
    }
}
