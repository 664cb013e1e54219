//! Constraints and their resource sets.

use xml::Element;

use super::{Part, Writer, Written};
use crate::parse::EXPLICIT_SET;

fn is_false(set: Element<'_>, name: &str) -> bool {
    set.attr(name).and_then(base::parse_bool) == Some(false)
}

impl Writer<'_> {
    pub(super) fn location(&mut self, location: Element<'_>) -> Written {
        if let Some(resource) = location.attr("rsc") {
            self.out.marked(Part::Resource, resource);
        } else if let Some(pattern) = location.attr("rsc-pattern") {
            self.out.marked(Part::Resource, &format!("/{pattern}/"));
        } else {
            self.out.word("{");
            self.resources(location, &[], "role")?;
            self.out.word("}");
        }
        self.attributes(location, &["role", "resource-discovery"]);
        if let Some(node) = location.attr("node") {
            self.out.score(location.attr("score")?).word(node);
        }
        location.children_named("rule").try_for_each(|rule| {
            self.out.clause();
            self.rule(rule)
        })
    }

    pub(super) fn colocation(&mut self, colocation: Element<'_>) -> Written {
        self.out.score(colocation.attr("score")?);
        self.resources(colocation, &["rsc", "with-rsc"], "role")?;
        self.attributes(colocation, &["node-attribute"]);
        Some(())
    }

    pub(super) fn order(&mut self, order: Element<'_>) -> Written {
        if let Some(kind) = order.attr("kind") {
            self.out.score(kind);
        }
        self.resources(order, &["first", "then"], "action")?;
        self.attributes(order, &["symmetrical"]);
        Some(())
    }

    pub(super) fn ticket(&mut self, ticket: Element<'_>) -> Written {
        self.out.marked(Part::Ticket, ticket.attr("ticket")?).push(":");
        self.resources(ticket, &["rsc"], "role")?;
        self.attributes(ticket, &["loss-policy"]);
        Some(())
    }

    fn resource(&mut self, id: &str, suffix: Option<&str>) {
        self.out.marked(Part::Resource, id);
        if let Some(suffix) = suffix {
            self.out.push(":").push(suffix);
        }
    }

    /// Writes the resources of a constraint: its sets, or else the attributes `plain`.
    fn resources(&mut self, constraint: Element<'_>, plain: &[&str], suffix: &str) -> Written {
        let sets: Vec<Element<'_>> = constraint.children_named("resource_set").collect();
        let Some(last) = sets.last() else {
            for name in plain {
                self.resource(constraint.attr(name)?, constraint.attr(&format!("{name}-{suffix}")));
            }
            return Some(());
        };
        let count = sets.iter().flat_map(|set| set.children()).count();
        if count <= plain.len() && !is_false(*last, "sequential") && !is_false(*last, "require-all") {
            self.out.word(EXPLICIT_SET);
        }
        for set in sets {
            let (open, close) = match (is_false(set, "require-all"), is_false(set, "sequential")) {
                (true, true) => (" [", " ]"),
                (true, false) => (" [", " sequential=true ]"),
                (false, true) => (" (", " )"),
                (false, false) => ("", ""),
            };
            self.out.push(open);
            for member in set.children() {
                self.resource(member.attr("id")?, set.attr(suffix));
            }
            self.out.push(close);
        }
        Some(())
    }
}
