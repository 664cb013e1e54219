//! What the cluster has and a file does not define. It must keep its meaning, or the result would be a configuration that
//! neither of them describes.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::Path;

use cib_model::nvset::{self, NvPair, SetKind};
use cib_model::renamed;
use xml::{Document, Element};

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
                let definition = self.definitions.iter().find(|it| it.object().key() == twin.key());
                let error = Error::Duplicate { new: twin.id().into(), old: old.id().into() };
                return Err(error.at(definition.and_then(|it| it.line)));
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

fn template(primitive: Object<'_>) -> Option<Element<'_>> {
    let id = primitive.element.attr("template")?;
    primitive.element.document().root_element().path(&["configuration", "resources"])?.find_id(id)
}

/// The class, provider and type, with one spelling for each system service.
fn agent(primitive: Object<'_>) -> [&str; 3] {
    let element = template(primitive).unwrap_or(primitive.element);
    match ["class", "provider", "type"].map(|name| element.attr(name).unwrap_or_default()) {
        ["systemd" | "service" | "lsb", _, unit] => ["service", "", unit.trim_end_matches(".service")],
        other => other,
    }
}

fn parameters(primitive: Object<'_>) -> BTreeMap<&str, &str> {
    let owners = template(primitive).into_iter().chain([primitive.element]);
    owners.flat_map(|it| nvset::own_pairs(it, SetKind::Instance)).filter_map(NvPair::entry).collect()
}

/// Whether two primitives may control the same thing.
fn is_same_service(old: Object<'_>, new: Object<'_>) -> bool {
    if old.kind != Kind::Primitive || agent(old) != agent(new) {
        return false;
    }

    let [ours, theirs] = [old, new].map(parameters);
    let is_same = |name: &str| ours.get(name) == theirs.get(name);
    let is_same_path = |name: &str| ours.get(name).map(Path::new) == theirs.get(name).map(Path::new);
    match agent(old) {
        // These agents control nothing, or something that is named after the resource.
        ["stonith", ..]
        | ["ocf", _, "Dummy" | "Stateful" | "Delay" | "remote" | "healthcheck" | "attribute"] => false,
        // A device has several names, so the mount point counts too.
        ["ocf", _, "Filesystem"] => {
            is_same_path("directory") || (is_same_path("device") && ours.get("fstype") != Some(&"tmpfs"))
        }
        ["ocf", _, "LVM-activate"] => {
            let covers_group = !ours.contains_key("lvname") || !theirs.contains_key("lvname");
            is_same("vgname") && (covers_group || is_same("lvname"))
        }
        ["ocf", ..] if ours.is_empty() && template(old).is_some() && template(new).is_some() => false,
        // A parameter that only one of them sets may merely repeat the agent's default.
        _ => ours.keys().all(|name| is_same(name)) || theirs.keys().all(|name| is_same(name)),
    }
}
