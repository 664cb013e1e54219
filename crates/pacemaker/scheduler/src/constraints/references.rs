//! The names in constraints: resources, templates, tags and sets.

use std::collections::HashSet;

use cib_model::fast_hash::FastMap;
use cib_model::rules;
use xml::Element;

use super::{Defect, required};
use crate::{ClusterState, ResourceIdx};

pub(crate) struct ResourceSet<'a> {
    pub element: Element<'a>,
    /// Templates and tags are replaced. Unknown names are kept.
    pub members: Vec<&'a str>,
}

pub(crate) struct References<'a> {
    pub state: &'a ClusterState,
    /// Templates and tags.
    lists: FastMap<&'a str, Vec<&'a str>>,
}

impl<'a> References<'a> {
    pub fn new(state: &'a ClusterState) -> References<'a> {
        let (mut lists, mut seen) = (FastMap::<_, Vec<_>>::default(), HashSet::new());
        for tag in state.config.section("tags").into_iter().flat_map(|tags| tags.children_named("tag")) {
            let Some(id) = tag.attr("id") else { continue };
            for member in tag.children_named("obj_ref").filter_map(|member| member.attr("id")) {
                if seen.insert((id, member)) {
                    lists.entry(id).or_default().push(member);
                }
            }
        }
        for (template, users) in &state.config.template_users {
            lists.insert(template.as_str(), users.iter().map(|user| user.as_str()).collect());
        }
        References { state, lists }
    }

    /// The resource that a name in a constraint refers to.
    pub fn resource(&self, name: &str) -> Option<ResourceIdx> {
        // The name of a cloned primitive must mean the same before and after its first probe.
        let is_anonymous = |instance: &ResourceIdx| {
            self.state.resource(*instance).is_primitive() && !self.state.resource(*instance).is_unique
        };
        let found = self
            .state
            .find(name)
            .or_else(|| self.state.config.resource_with_id(&format!("{name}:0")).filter(is_anonymous))?;
        Some(if self.state.resource(found).id.as_str() == name {
            found
        } else {
            self.state.config.outermost(found)
        })
    }

    pub fn known_resource(&self, name: &str) -> Result<ResourceIdx, Defect> {
        self.resource(name).ok_or_else(|| Defect::UnknownName(name.into()))
    }

    /// Whether a name is that of a template or tag.
    pub fn is_list(&self, name: &str) -> bool {
        self.lists.contains_key(name) && self.resource(name).is_none()
    }

    /// The names for which a name stands: itself, unless it is a template or tag.
    pub fn expand(&self, name: &'a str) -> Result<Vec<&'a str>, Defect> {
        self.known_resource(name)
            .map(|_| vec![name])
            .or_else(|unknown| self.lists.get(name).cloned().ok_or(unknown))
    }

    /// The sets of a constraint; `None` if an `id-ref` has no target.
    pub fn sets(&self, constraint: Element<'a>) -> Option<Vec<ResourceSet<'a>>> {
        let set = |element| ResourceSet { element, members: self.members(element) };
        constraint.children_named("resource_set").map(|written| dereference(written).map(set)).collect()
    }

    fn members(&self, set: Element<'a>) -> Vec<&'a str> {
        let names = set.children_named("resource_ref").map(|member| member.attr("id").unwrap_or_default());
        names.flat_map(|name| self.expand(name).unwrap_or_else(|_| vec![name])).collect()
    }

    /// Visits the resources of a location or ticket constraint, each with its set, up to the first unknown one.
    pub fn for_each_resource(
        &self,
        constraint: Element<'a>,
        mut visit: impl FnMut(ResourceIdx, Option<Element<'a>>),
    ) -> Result<(), Defect> {
        let sets = self.sets(constraint).ok_or(Defect::BrokenReference)?;
        if sets.is_empty() {
            for name in self.expand(required(constraint, "rsc")?)? {
                visit(self.known_resource(name)?, None);
            }
        }
        for set in sets {
            required(set.element, "id")?;
            for name in set.members {
                visit(self.known_resource(name)?, Some(set.element));
            }
        }
        Ok(())
    }
}

/// The element itself, or the one that its `id-ref` names.
pub(super) fn dereference(element: Element<'_>) -> Option<Element<'_>> {
    let cib = element.document();
    rules::resolve(cib, element.id()).map(|target| cib.element(target))
}
