//! Editing a single attribute of a resource, wherever among its sets, parents and children the attribute is defined.
//!
//! [`update_meta`](super::update_meta) and [`update`](super::update) validate their input and write to the first set of the
//! resource that is named. The operations here do not check names, but look for the pairs that matter.

use std::collections::BTreeMap;

use cib_model::nvset::{self, NvPair, SetKind};
use cib_model::resource::{Kind, Resource};
use xml::{Document, Element, NodeId};

use super::{ANY, missing};
use crate::{Env, Error, reports};

reports! {
    pub enum AttributeReport {
        /// `pairs` has the id and the value of each.
        SeveralMatches { name: String, pairs: Vec<(String, String)> } = Other(
            "Multiple attributes match name={name}{}",
            String::from_iter(pairs.iter().map(|(id, value)| format!("\n  Value: {value} \t(id={id})")))
        ),
        EditingParent { verb: &'static str, name: String, parent: String, child: String } =
            Other("Performing {verb} of '{name}' on '{parent}', the parent of '{child}'"),
        EditingChild { verb: &'static str, name: String, parent: String, child: String } = Other(
            "Applying the {verb} to '{child}' instead of its parent '{parent}', because it has its own \
             value for '{name}'"
        ),
        ShadowsMeta { resource_id: String, name: String, pair_id: String } =
            Other("There is already a meta attribute for '{resource_id}' called '{name}' (id={pair_id})"),
        Ambiguous { resource_id: String, name: String } = Other("'{resource_id}' has several attributes called '{name}'"),
        ValueKept { resource_id: String, name: String, value: String } = Other("{resource_id} keeps its own {name}={value}"),
    }
}

/// One attribute of a resource or template.
#[derive(Debug, Clone)]
pub struct Attribute {
    pub resource: String,
    pub kind: SetKind,
    pub name: String,
    /// Only in the set with this id, which is created if necessary.
    pub set_id: Option<String>,
    /// Only the pair with this id.
    pub pair_id: Option<String>,
    /// Edit the resource itself and never a parent or child instead, and allow a parameter named like a meta attribute.
    pub exact: bool,
}

/// A pair that was set or deleted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edited {
    pub resource: String,
    /// The XML element of the resource, such as `primitive`.
    pub element: String,
    pub set_id: String,
    pub pair_id: String,
    pub is_new: bool,
}

/// The lines with which both `crm_resource` and `crm` confirm an edit.
impl Edited {
    pub fn set_line(&self, name: &str, value: &str) -> String {
        let set = if self.is_new { format!(" set={}", self.set_id) } else { String::new() };
        format!("Set '{}' option: id={}{set} name={name} value={value}", self.resource, self.pair_id)
    }

    pub fn deleted_line(&self, attribute: &Attribute) -> String {
        let set = attribute.set_id.as_ref().map(|set| format!(" set={set}")).unwrap_or_default();
        format!("Deleted '{}' option: id={}{set} name={}", self.resource, self.pair_id, attribute.name)
    }
}

fn id_of(element: Element<'_>) -> &str {
    element.attr("id").unwrap_or_default()
}

/// The resource or template with this id.
pub fn find_owner<'a>(doc: &'a Document, id: &str) -> Option<Element<'a>> {
    let template = || {
        doc.root_element()
            .path(&["configuration", "resources"])?
            .children_named("template")
            .find(|one| id_of(*one) == id)
    };
    Resource::find(doc, id).map(Resource::element).or_else(template)
}

/// The primitive in a clone, which has the parameters and the utilization; any other resource has its own.
pub fn parameter_owner(element: Element<'_>) -> Element<'_> {
    cloned_primitive(element).unwrap_or(element)
}

fn cloned_primitive(element: Element<'_>) -> Option<Element<'_>> {
    let clone = Resource::of(element).filter(|resource| resource.is(Kind::Clone))?;
    clone.children().find(|child| child.is(Kind::Primitive)).map(Resource::element)
}

impl Attribute {
    fn find<'a>(&self, doc: &'a Document) -> Result<Element<'a>, Error> {
        find_owner(doc, &self.resource).ok_or_else(|| missing(doc, &self.resource, ANY).into())
    }

    fn matches(&self, pair: &NvPair<'_>) -> bool {
        pair.is_named(&self.name) && self.pair_id.as_deref().is_none_or(|id| pair.id() == Some(id))
    }

    fn pairs<'a>(&self, owner: Element<'a>, kind: SetKind) -> Vec<NvPair<'a>> {
        let sets = nvset::sets(owner, kind)
            .filter(|set| self.set_id.as_deref().is_none_or(|id| set.id() == Some(id)));
        sets.flat_map(|set| set.pairs()).filter(|pair| self.matches(pair)).collect()
    }

    fn only_pair<'a>(&self, owner: Element<'a>) -> Result<Option<NvPair<'a>>, Error> {
        match *self.pairs(owner, self.kind).as_slice() {
            [] => Ok(None),
            [pair] => Ok(Some(pair)),
            _ => Err(Error::failed(AttributeReport::Ambiguous {
                resource_id: id_of(owner).into(),
                name: self.name.clone(),
            })),
        }
    }

    /// The report for an attribute that is defined more than once in the resource's group, clone or bundle.
    pub fn several_matches(&self, doc: &Document) -> Option<AttributeReport> {
        let owner = find_owner(doc, &self.resource).filter(|_| self.pair_id.is_none() && !self.exact)?;
        let top = Resource::of(owner).map_or(owner, |resource| resource.outermost().element());
        let entry = |pair: NvPair<'_>| {
            (pair.id().unwrap_or_default().into(), pair.value().unwrap_or_default().into())
        };
        let pairs: Vec<_> = nvset::pairs_below(top).filter(|pair| self.matches(pair)).map(entry).collect();
        (pairs.len() > 1).then(|| AttributeReport::SeveralMatches { name: self.name.clone(), pairs })
    }

    /// The resources to edit, with the one that is named last. A clone and its child count as one, and a group includes the
    /// members that override the attribute.
    fn owners(&self, env: &mut Env<'_>, element: Element<'_>, verb: &'static str) -> Vec<NodeId> {
        let Some(named) = Resource::of(element).filter(|_| !self.exact) else { return vec![element.id()] };
        let has_value = |owner: Element<'_>| !self.pairs(owner, self.kind).is_empty();

        let (clone, inner) = match named.parent_of_kind(Kind::Clone) {
            Some(clone) => (clone.element(), Some(element)),
            None if named.is(Kind::Clone) => (element, cloned_primitive(element)),
            // An id selects one place, so the members are left alone.
            None if self.set_id.is_some() || self.pair_id.is_some() => return vec![element.id()],
            None => {
                let overriding = named.children().filter(|member| has_value(member.element()));
                return overriding.chain([named]).map(Resource::node).collect();
            }
        };

        // Whichever of the two is named, a value inside the clone hides that of the clone.
        let owner = inner.filter(|inner| has_value(*inner)).unwrap_or(clone);
        if owner.id() != element.id() {
            let name = self.name.clone();
            let parent = id_of(clone).into();
            env.info(if named.is(Kind::Clone) {
                AttributeReport::EditingChild { verb, name, parent, child: id_of(owner).into() }
            } else {
                AttributeReport::EditingParent { verb, name, parent, child: named.id().into() }
            });
        }
        vec![owner.id()]
    }

    fn edited(&self, owner: Element<'_>, pair: NvPair<'_>, is_new: bool) -> Edited {
        Edited {
            resource: id_of(owner).into(),
            element: owner.name().into(),
            set_id: pair.set().and_then(|set| set.id()).unwrap_or_default().into(),
            pair_id: pair.id().unwrap_or_default().into(),
            is_new,
        }
    }

    fn write(&self, doc: &mut Document, owner: NodeId, value: &str) -> Result<Edited, Error> {
        let element = doc.element(owner);
        if let Some(pair) = self.only_pair(element)? {
            let (node, edited) = (pair.node(), self.edited(element, pair, false));
            doc.set_attr(node, "value", value);
            return Ok(edited);
        }
        let (resource, element_name) = (id_of(element).to_string(), element.name().to_string());
        let set_id = self.set_id.clone().unwrap_or_else(|| format!("{resource}-{}", self.kind.element()));
        let set = nvset::sets(element, self.kind).find(|set| set.id() == Some(&set_id)).map(|set| set.node());
        let set = set.unwrap_or_else(|| doc.append_with(owner, self.kind.element(), &[("id", &set_id)]));
        let pair_id = self.pair_id.clone().unwrap_or_else(|| format!("{set_id}-{}", self.name));
        nvset::append_pair(doc, set, &pair_id, &self.name, value);
        Ok(Edited { resource, element: element_name, set_id, pair_id, is_new: true })
    }
}

/// Sets an attribute. With `with_dependents`, a meta attribute is also set on the resources that are colocated with this one,
/// recursively.
///
/// # Errors
/// If the resource does not exist, it has several such pairs, or a parameter would be named like one of its meta attributes.
pub fn set(
    env: &mut Env<'_>,
    attribute: &Attribute,
    value: &str,
    with_dependents: bool,
) -> Result<Vec<Edited>, Error> {
    env.change(|env, doc| {
        let element = attribute.find(doc)?;
        let mut owners = match attribute.kind {
            SetKind::Instance => vec![parameter_owner(element).id()],
            _ => attribute.owners(env, element, "update"),
        };
        let may_shadow = attribute.kind != SetKind::Instance || attribute.exact;
        if let Some(meta) = attribute.pairs(element, SetKind::Meta).first().filter(|_| !may_shadow) {
            let (resource_id, name) = (attribute.resource.clone(), attribute.name.clone());
            return Err(Error::failed(AttributeReport::ShadowsMeta {
                resource_id,
                name,
                pair_id: meta.id().unwrap_or_default().into(),
            }));
        }
        if with_dependents && attribute.kind == SetKind::Meta {
            add_dependents(doc, &mut owners);
        }
        owners.into_iter().map(|owner| attribute.write(doc, owner, value)).collect()
    })
}

/// Appends the resources that have a positive colocation with the last of `owners`, and theirs.
fn add_dependents(doc: &Document, owners: &mut Vec<NodeId>) {
    let Some(primary) = owners.last().and_then(|primary| doc.attr(*primary, "id")) else { return };
    let is_positive =
        |score: &str| !score.starts_with('-') && !score.trim_start_matches(['+', '0']).is_empty();
    let constraints = doc.root_element().path(&["configuration", "constraints"]);
    let colocations = constraints.into_iter().flat_map(|all| all.children_named("rsc_colocation"));
    let colocations = colocations
        .filter(|one| one.attr("with-rsc") == Some(primary) && one.attr("score").is_some_and(is_positive));
    let mut ids: Vec<&str> = colocations.filter_map(|one| one.attr("rsc")).collect();
    ids.sort_unstable();
    for dependent in ids.into_iter().filter_map(|id| find_owner(doc, id)) {
        if !owners.contains(&dependent.id()) {
            owners.push(dependent.id());
            add_dependents(doc, owners);
        }
    }
}

/// Deletes an attribute. It is not an error if there is none.
///
/// # Errors
/// If the resource does not exist, or it has several such pairs.
pub fn delete(env: &mut Env<'_>, attribute: &Attribute) -> Result<Vec<Edited>, Error> {
    let before = env.load()?;
    let element = attribute.find(&before)?;
    let owners = match attribute.kind {
        SetKind::Meta => attribute.owners(env, element, "delete"),
        _ => vec![parameter_owner(element).id()],
    };
    let (mut after, mut deleted) = (before.clone(), Vec::new());
    for owner in owners.into_iter().map(|owner| before.element(owner)) {
        if let Some(pair) = attribute.only_pair(owner)? {
            after.remove(pair.node());
            deleted.push(attribute.edited(owner, pair, false));
        }
    }
    if !deleted.is_empty() {
        env.save(&before, &after)?;
    }
    Ok(deleted)
}

/// Makes a meta attribute take effect on resources (or the members of tags): it is set in all of their sets, and removed from
/// the resources in them. A cloned resource is controlled through its clone.
///
/// A member of a group may have its own value on purpose, so `may_override` is asked, once for each such member.
///
/// # Errors
/// If a resource does not exist or the change is refused.
pub fn enforce_meta(
    env: &mut Env<'_>,
    ids: &[String],
    (name, value): (&str, &str),
    may_override: &mut dyn FnMut(&str) -> bool,
) -> Result<(), Error> {
    let mut answers: BTreeMap<String, bool> = BTreeMap::new();
    env.change(|env, doc| {
        let (found, reports) = super::resources_or_tags(doc, ids);
        env.settle(reports)?;
        let targets =
            found.into_iter().map(|resource| resource.parent_of_kind(Kind::Clone).unwrap_or(resource));
        for target in targets.map(Resource::node).collect::<Vec<_>>() {
            let mut overriding = Vec::new();
            for child in Resource::at(doc, target).into_iter().flat_map(|target| target.subtree().skip(1)) {
                let pairs = nvset::pairs_to_edit(child.element(), SetKind::Meta, name);
                let is_member = !pairs.is_empty() && child.parent_of_kind(Kind::Group).is_some();
                let mut values = pairs.iter().filter_map(|pair| doc.attr(*pair, "value"));
                if !is_member || *answers.entry(child.id().into()).or_insert_with(|| may_override(child.id()))
                {
                    overriding.extend(&pairs);
                } else if let Some(own) = values.find(|own| !own.eq_ignore_ascii_case(value)) {
                    env.warn(AttributeReport::ValueKept {
                        resource_id: child.id().into(),
                        name: name.into(),
                        value: own.into(),
                    });
                }
            }
            overriding.into_iter().for_each(|pair| doc.remove(pair));
            let set_id = format!("{}-{}", id_of(doc.element(target)), SetKind::Meta.element());
            nvset::assign(doc, target, SetKind::Meta, &set_id, name, value);
        }
        Ok(())
    })
}
