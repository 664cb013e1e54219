//! Primitives, templates, groups, clones and bundles.

use cib_model::nvset::{NvSet, SetKind};
use cib_model::resource::AgentName;
use xml::Element;

use super::clauses::{OF_OPERATIONS, OF_RESOURCES};
use super::{Part, Writer, Written};
use crate::{DEFAULT_PROVIDER, Object};

impl Writer<'_> {
    pub(super) fn primitive(&mut self, primitive: Element<'_>) -> Written {
        if let Some(template) = primitive.attr("template") {
            self.out.word("@").mark(Part::Reference, template);
        } else {
            let agent = AgentName::of(primitive);
            let is_short = agent.provider.as_deref() == Some(DEFAULT_PROVIDER)
                && self.environment.agent(&agent.kind).as_ref() == Some(&agent);
            self.out.word(&if is_short { agent.kind } else { agent.to_string() });
        }
        self.description(primitive);
        primitive.children().try_for_each(|child| match NvSet::of(child) {
            Some(set) => {
                self.out.clause();
                self.set(set, OF_RESOURCES)
            }
            None => self.operations(child),
        })
    }

    fn operations(&mut self, list: Element<'_>) -> Written {
        if list.attrs().next().is_some() {
            self.out.clause().keyword("operations");
            if let Some(id) = list.attr("id") {
                self.out.pair("$id", id);
            }
            self.id_reference(list);
        }
        for op in list.children() {
            self.out.clause().keyword("op").word(op.attr("name")?);
            for (name, value) in op.attrs() {
                if name != "name" && (name != "id" || self.referenced.contains(value)) {
                    self.out.pair(name, value);
                }
            }
            self.sets(op, OF_OPERATIONS)?;
        }
        Some(())
    }

    pub(super) fn container(&mut self, container: Object<'_>) -> Written {
        for member in container.members() {
            self.out.marked(Part::Resource, member.id());
        }
        self.description(container.element);
        self.sets(container.element, OF_RESOURCES)
    }

    pub(super) fn bundle(&mut self, bundle: Object<'_>) -> Written {
        self.description(bundle.element);
        for (number, part) in bundle.element.children().filter(|part| part.name() != "primitive").enumerate()
        {
            self.out.clause();
            if let Some(set) = NvSet::of(part) {
                // crmsh reads no parameters of a bundle, and takes a container after `meta` for one of its pairs.
                (set.kind() == SetKind::Meta && number > 0).then_some(())?;
                self.set(set, OF_RESOURCES)?;
                continue;
            }
            for element in part.descendants() {
                self.out.keyword(element.name());
                for (name, value) in element.attrs() {
                    self.out.pair(name, value);
                }
            }
        }
        for member in bundle.members() {
            self.out.clause().keyword("primitive").marked(Part::Resource, member.id());
        }
        Some(())
    }
}
