//! What the cluster has and a file does not define. It must keep its meaning, or the result would be a configuration that
//! neither of them describes.

use std::collections::{BTreeMap, HashMap, HashSet};

use cib_model::nvset::{self, NvPair, SetKind};
use cib_model::renamed;
use xml::Document;

use super::operational::{Operational, own_pairs};
use crate::parse::Definition;
use crate::{Error, Key, Kind, Object, compare, objects};

/// Compares the configurations before and after a file.
pub(super) struct Unmentioned<'d> {
    before: &'d Document,
    after: &'d Document,
    definitions: &'d [Definition],
    defined: HashSet<Key<'d>>,
    old: HashMap<Key<'d>, Object<'d>>,
    new: HashMap<Key<'d>, Object<'d>>,
    created: Vec<Object<'d>>,
}

impl<'d> Unmentioned<'d> {
    pub fn new(before: &'d Document, after: &'d Document, definitions: &'d [Definition]) -> Unmentioned<'d> {
        let old = compare::by_key(before);
        let mut created = objects(after);
        created.retain(|it| it.kind == Kind::Primitive && !old.contains_key(&it.key()));

        let defined = definitions.iter().map(|it| it.object().key()).collect();
        Unmentioned { before, after, definitions, defined, old, new: compare::by_key(after), created }
    }

    pub fn check(&self) -> Result<(), Error> {
        let operational = Operational::of(self.before);
        for old in objects(self.before).into_iter().filter(|it| !self.defined.contains(&it.key())) {
            if old.kind == Kind::Location && operational.has_object(old) {
                self.check_ban(old)?;
            }
            let Some(new) = self.new.get(&old.key()).copied() else { continue };

            if let (Some(container), None) = (old.container(), new.container()) {
                return Err(Error::Stranded { member: old.id().into(), container: container.id().into() });
            }
            if old.kind.is_constraint() && !old.constrained().eq(new.constrained()) {
                return Err(Error::Redirected(old.id().into()));
            }
            if let Some(twin) = self.created.iter().find(|it| is_same_service(old, **it)) {
                return Err(Error::Duplicate { new: twin.id().into(), old: old.id().into() });
            }
        }
        Ok(())
    }

    /// An operator's or DRBD's constraint must go on applying to each resource that stays, also under a new name.
    fn check_ban(&self, ban: Object<'d>) -> Result<(), Error> {
        for target in ban.constrained() {
            let covered = self.new.get(&Key::Id(target)).copied().map(primitives).unwrap_or_default();
            let is_free = |it: &&Object<'_>| covered.iter().all(|other| other.id() != it.id());

            for old in self.old.get(&Key::Id(target)).copied().map(primitives).unwrap_or_default() {
                let successors: Vec<&Object<'_>> = match self.new.get(&old.key()) {
                    Some(same) => vec![same],
                    None => self.created.iter().filter(|it| agent(**it) == agent(old)).collect(),
                };
                if let Some(freed) = successors.first().filter(|_| successors.iter().all(is_free)) {
                    return Err(Error::LostBan { constraint: ban.id().into(), resource: freed.id().into() });
                }
            }
        }
        Ok(())
    }

    /// The objects, properties and defaults that stay, each with its keyword.
    pub fn staying(&self) -> Vec<String> {
        let operational = Operational::of(self.after);
        let mut all = Vec::new();
        for object in objects(self.after) {
            let keyword = object.kind.keyword();
            if object.kind.default_set().is_some() {
                let names = own_pairs(object)
                    .filter(|it| !operational.has_pair(object, *it))
                    .filter_map(NvPair::name);
                all.extend(
                    names
                        .filter(|name| !self.sets(object.kind, name))
                        .map(|name| format!("{keyword} {name}")),
                );
            } else if object.kind != Kind::Node && !self.defined.contains(&object.key()) {
                all.push(format!("{keyword} {}", object.id()).trim_end().to_string());
            }
        }
        all
    }

    fn sets(&self, kind: Kind, name: &str) -> bool {
        let pairs =
            self.definitions.iter().filter(|it| it.kind == kind).flat_map(|it| own_pairs(it.object()));
        pairs.filter_map(NvPair::name).any(|given| given == name || renamed::other_name(name) == Some(given))
    }
}

fn primitives(resource: Object<'_>) -> Vec<Object<'_>> {
    if resource.kind == Kind::Primitive {
        vec![resource]
    } else {
        resource.members().flat_map(primitives).collect()
    }
}

fn agent(primitive: Object<'_>) -> [Option<&str>; 4] {
    ["class", "provider", "type", "template"].map(|name| primitive.element.attr(name))
}

fn parameters(primitive: Object<'_>) -> BTreeMap<&str, &str> {
    nvset::own_pairs(primitive.element, SetKind::Instance).filter_map(NvPair::entry).collect()
}

/// Whether two primitives would control the same thing.
fn is_same_service(old: Object<'_>, new: Object<'_>) -> bool {
    if old.kind != Kind::Primitive || agent(old) != agent(new) {
        return false;
    }

    let [ours, theirs] = [old, new].map(parameters);
    match (old.element.attr("class"), old.element.attr("type")) {
        // These agents control nothing, or something that is named after the resource.
        (Some("stonith"), _)
        | (Some("ocf"), Some("Dummy" | "Stateful" | "Delay" | "remote" | "healthcheck")) => false,
        (Some("ocf"), Some("Filesystem")) => ours.get("device") == theirs.get("device"),
        (None, _) => !ours.is_empty() && ours == theirs,
        _ => ours == theirs,
    }
}
