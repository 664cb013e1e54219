//! Attributes as they appear in the status section of the CIB.

use xml::{Document, NodeId};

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
        let pair = self.0.append_with(set, cib_model::nvset::NvPair::ELEMENT, &[("id", &id), ("name", name)]);
        match value {
            Some(value) => self.0.set_attr(pair, "value", value),
            None => self.0.set_attr(pair, DELETED, "true"),
        }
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

/// Replaces characters that an XML id cannot have.
fn sanitize(id: &str) -> String {
    id.replace([':', '#', ' ', '/', '&'], ".")
}

#[cfg(test)]
mod tests {
    use super::*;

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
