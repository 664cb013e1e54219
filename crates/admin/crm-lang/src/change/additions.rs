//! Adds new objects to a configuration in place. [`command`](super::command) copies and indexes the whole configuration, so
//! a script with one command for each resource would take quadratic time.

use std::collections::{HashMap, HashSet};

use xml::{Document, NodeId};

use super::ids::Ids;
use super::{Method, define, prepare};
use crate::object::section;
use crate::parse::{self, Definition, Instruction};
use crate::script::Statement;
use crate::{Environment, Kind, Object, objects, secrets};

/// The index of a configuration. It is valid for as long as the configuration changes only through [`Additions::add`].
#[derive(Debug)]
pub struct Additions {
    ids: Ids<'static>,
    stored: HashMap<String, (Kind, NodeId)>,
    /// The resources that constraints name.
    constrained: HashSet<String>,
}

impl Additions {
    pub fn to(doc: &Document) -> Additions {
        let all = objects(doc);
        Additions {
            constrained: all.iter().flat_map(|object| object.constrained()).map(str::to_string).collect(),
            stored: define::by_id(doc),
            ids: Ids::of(all).into_owned(),
        }
    }

    /// Applies a command that only adds a resource, a constraint or a tag, with the same result as
    /// [`command`](super::command). Returns the index for the next command, and the new element.
    ///
    /// Any other command, or one that would fail, gives `None` and changes nothing.
    pub fn add(
        mut self,
        doc: &mut Document,
        words: &[String],
        environment: &Environment,
    ) -> Option<(Additions, NodeId)> {
        let Ok(Instruction::Define(definitions)) = parse::parse(&Statement::command(words), environment)
        else {
            return None;
        };
        let [mut new] = <[Definition; 1]>::try_from(definitions).ok()?;
        if !self.affects_nothing_else(doc, &new) {
            return None;
        }
        secrets::restore(&mut new, None).ok()?;
        prepare::adapt_to_schema(&mut new, doc, None);
        // The new ids are not taken yet, so an object that refers to itself is left to the general case.
        define::check_references(&new, Method::Create, &self.stored, &self.ids).ok()?;
        self.ids.reserve(&new).ok()?;
        self.ids.complete(&mut new);

        let parent = section(doc, new.kind);
        let element = doc.import(parent, &new.xml, new.xml.root());
        let linked = define::link_members(doc, element, &self.stored);
        debug_assert!(linked.is_ok(), "the members have been checked");
        self.stored.insert(new.object().id().into(), (new.kind, element));
        self.constrained.extend(new.object().constrained().map(str::to_string));
        Some((self, element))
    }

    fn affects_nothing_else(&self, doc: &Document, new: &Definition) -> bool {
        let is_simple_kind = new.kind.is_resource()
            || new.kind.is_constraint()
            || matches!(new.kind, Kind::Tag | Kind::Template);
        // The target of a reference may get an id, and the constraints of a member pass to its container.
        let has_reference = new.object().parts().any(|part| part.attr("id-ref").is_some());
        let mut seen = HashSet::new();
        let can_join = |id: &str| {
            let member =
                self.stored.get(id).map(|(kind, node)| Object { kind: *kind, element: doc.element(*node) });
            !self.constrained.contains(id)
                && member.is_some_and(|member| define::check_member(new.kind, member).is_ok())
        };
        is_simple_kind
            && !new.is_xml()
            && !has_reference
            && new.members().all(|id| seen.insert(id) && can_join(id))
    }
}
