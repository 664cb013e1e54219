//! Chooses and changes parts of a CIB at random.

use xml::{Document, NodeId, XPath};

use crate::random::dice::Dice;
use crate::random::evolve::one;

pub const BOOLEANS: &[&str] = &["true", "false"];
pub const SCORES: &[&str] = &["INFINITY", "INFINITY", "-INFINITY", "0", "1", "50", "-50", "1000", "-1000"];
pub const ON_FAIL: &[&str] =
    &["ignore", "block", "stop", "restart", "standby", "fence", "demote", "restart-container"];
pub const STATES: &str = "/cib/status/node_state[@uname]";

pub struct Editor<'a> {
    pub cib: &'a mut Document,
    pub dice: &'a mut Dice,
}

impl Editor<'_> {
    pub fn all(&self, path: &str) -> Vec<NodeId> {
        XPath::parse(path).and_then(|path| path.select(self.cib)).expect("the mutations use valid paths")
    }

    pub fn any(&mut self, path: &str) -> Option<NodeId> {
        let all = self.all(path);
        one(self.dice, &all)
    }

    /// One of the elements with this name in a subtree.
    pub fn any_within(&mut self, top: NodeId, name: &str) -> Option<NodeId> {
        let named = self.cib.element(top).descendants().filter(|element| element.name() == name);
        one(self.dice, &named.map(|element| element.id()).collect::<Vec<_>>())
    }

    pub fn choose<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.dice.roll(from.len())]
    }

    pub fn attr(&self, element: NodeId, name: &str) -> String {
        self.cib.attr(element, name).unwrap_or_default().to_string()
    }

    pub fn set(&mut self, element: NodeId, attributes: &[(&str, &str)]) {
        for (name, value) in attributes {
            self.cib.set_attr(element, name, value);
        }
    }

    /// Sets an attribute to one of the values, with a probability in percent.
    pub fn maybe(&mut self, percent: usize, element: NodeId, name: &str, values: &[&str]) {
        if self.dice.chance(percent) {
            self.cib.set_attr(element, name, self.dice.pick(values));
        }
    }

    /// Appends an element with a new ID.
    pub fn add(&mut self, parent: NodeId, name: &str, attributes: &[(&str, &str)]) -> NodeId {
        let element =
            self.cib.append_with(parent, name, &[("id", &format!("m{:x}", self.dice.roll(1 << 28)))]);
        self.set(element, attributes);
        element
    }

    /// A child that has no ID, created if it is missing.
    pub fn section(&mut self, parent: NodeId, name: &str) -> NodeId {
        self.cib.child(parent, name).unwrap_or_else(|| self.cib.append(parent, name))
    }

    /// Gives a name one of the values, in all of the owner's sets of this kind that have it, or else in a new set.
    pub fn put(&mut self, owner: NodeId, kind: &str, name: &str, values: &[&str]) {
        let value = self.dice.pick(values);
        let pairs = self.cib.element(owner).children_named(kind).flat_map(|set| set.children());
        let known: Vec<NodeId> =
            pairs.filter(|pair| pair.attr("name") == Some(name)).map(|pair| pair.id()).collect();
        if known.is_empty() {
            // A node has only one set of transient attributes.
            let only_set =
                self.cib.child(owner, kind).filter(|_| self.cib.name(owner) == "transient_attributes");
            let set = only_set.unwrap_or_else(|| self.add(owner, kind, &[]));
            self.add(set, "nvpair", &[("name", name), ("value", value)]);
        }
        for pair in known {
            self.cib.set_attr(pair, "value", value);
        }
    }

    pub fn option(&mut self, name: &str, values: &[&str]) -> Option<()> {
        let options = self.any("/cib/configuration/crm_config")?;
        self.put(options, "cluster_property_set", name, values);
        Some(())
    }

    pub fn transient(&mut self, state: NodeId, name: &str, values: &[&str]) {
        let id = self.attr(state, "id");
        let attributes = self.section(state, "transient_attributes");
        self.cib.set_attr(attributes, "id", &id);
        self.put(attributes, "instance_attributes", name, values);
    }

    pub fn constraint(&mut self, kind: &str, attributes: &[(&str, &str)]) -> Option<NodeId> {
        let constraints = self.any("/cib/configuration/constraints")?;
        Some(self.add(constraints, kind, attributes))
    }

    pub fn is_promotable(&self, resource: NodeId) -> bool {
        let mut parts = self.cib.element(resource).descendants();
        parts.any(|part| part.attr("name") == Some("promotable") || part.attr("promoted-max").is_some())
    }
}
