//! Cluster properties.

use cib_model::find::section;
use cib_model::properties::{self, Kind, PROPERTIES, Property, Use};
use cib_model::{FIRST_SET, Pairs, id, nvset, renamed};
use serde::Serialize;
use xml::{Document, NodeId};

use crate::export::{NvSet, Object};
use crate::report::{common, quoted_list, strings};
use crate::rule::Dates;
pub use crate::settings::in_effect;
use crate::validation::{self, Scope};
use crate::values::seconds;
use crate::{Env, Error, Report, Reports, reports};

const OPTION_TYPE: &str = "cluster property";

reports! {
    pub enum PropertyReport {
        DefaultSetIdTaken { nvset_id: &'static str } = CannotCreateDefaultClusterPropertySet(
            "Cannot create default cluster_property_set element, ID '{nvset_id}' already exists. Rename or delete the \
             element that has this ID."
        ),
        NotPresent { container_id: String, item_list: Vec<String> } = AddRemoveCannotRemoveItemsNotInTheContainer(
            "Cannot remove {} {}, {} not present in property set '{container_id}'",
            if item_list.len() == 1 { "property" } else { "properties" },
            quoted_list(item_list),
            if item_list.len() == 1 { "it is" } else { "they are" }
        ),
        FencingDisabled { name: String, value: String } = NoStonithMeansWouldBeLeftDueToProperties(
            "Setting property {name} to {value} leaves the cluster with no enabled means to fence nodes, so it cannot \
             safely recover the resources of a node that stops responding"
        ),
        UseClusterRename =
            UseCommandClusterRename("This command cannot be used for renaming a cluster, use 'pcs cluster rename'"),
    }
}

/// Sets properties in the first set. An empty value removes the property.
pub fn set(env: &mut Env<'_>, pairs: &Pairs) -> Result<(), Error> {
    env.change(|env, doc| {
        let target = TargetSet::of(doc)?;
        env.settle(target.review(env, pairs))?;
        target.write(doc, pairs);
        Ok(())
    })
}

/// The set that receives a change, as it is before that change.
struct TargetSet {
    /// `None` if the set has yet to be created.
    node: Option<NodeId>,
    id: String,
    names: Vec<String>,
}

impl TargetSet {
    fn of(doc: &Document) -> Result<TargetSet, Error> {
        match properties::first_set(doc) {
            Some(set) => Ok(TargetSet {
                node: Some(set.id()),
                id: set.attr("id").unwrap_or_default().into(),
                names: strings(nvset::pairs_below(set).filter_map(nvset::NvPair::name)),
            }),
            None if id::exists(doc, FIRST_SET) => {
                Err(Report::new(PropertyReport::DefaultSetIdTaken { nvset_id: FIRST_SET }).into())
            }
            None => Ok(TargetSet { node: None, id: FIRST_SET.into(), names: Vec::new() }),
        }
    }

    /// What is wrong with these pairs, followed by what they would mean for the cluster.
    fn review(&self, env: &Env<'_>, pairs: &Pairs) -> Reports {
        let present: Vec<&str> = self.names.iter().map(String::as_str).collect();
        let mut found = deprecations(pairs, env.store.is_live());
        found.extend(check(pairs, &present, &self.id).0);

        // The changes of one property under either of its names. Removing an absent name is reported above.
        let changes_of = |property: &'static str| {
            pairs
                .iter()
                .filter(move |(name, _)| *name == property || renamed::other_name(name) == Some(property))
                .filter(|(name, value)| !value.is_empty() || present.contains(name))
        };
        for (_, value) in changes_of("fencing-watchdog-timeout") {
            found.extend(check_watchdog_timeout(env, value));
        }
        for (name, value) in changes_of("fencing-enabled") {
            if base::parse_bool(value) == Some(false) {
                found.push(Report::warning(PropertyReport::FencingDisabled {
                    name: name.into(),
                    value: value.into(),
                }));
            }
        }
        if pairs.has("cluster-name") {
            found.push(Report::new(PropertyReport::UseClusterRename));
        }
        found
    }

    fn write(self, doc: &mut Document, pairs: &Pairs) {
        let set = self.node.unwrap_or_else(|| {
            let parent = section(doc, "crm_config");
            nvset::append_with_id(doc, parent, nvset::SetKind::ClusterProperties, &self.id, &[])
        });

        for (name, value) in pairs.iter() {
            nvset::set_brief_pair(doc, set, name, value);
            // A caller who gives both names of a property gets both values as given.
            if renamed::other_name(name).is_some_and(|other| !pairs.has(other)) {
                renamed::mirror(doc, &self.id, name, (!value.is_empty()).then_some(value));
            }
        }
    }
}

/// Checks the watchdog timeout against the SBD settings. A negative value always gives a timeout that is long enough.
fn check_watchdog_timeout(env: &Env<'_>, value: &str) -> Option<Report> {
    let is_negative = value.strip_prefix('-').and_then(seconds).is_some_and(|seconds| seconds > 0);
    let long_enough = u32::MAX.to_string();
    crate::sbd::check_watchdog_timeout(env, if is_negative { &long_enough } else { value })
}

fn check(pairs: &Pairs, present: &[&str], set_id: &str) -> Reports {
    let writable = |name: &str| Property::find(name).filter(|property| !property.is_read_only());
    let names = |test: &dyn Fn(&str, &str) -> bool| -> Vec<&str> {
        pairs.iter().filter(|(name, value)| test(name, value)).map(|(name, _)| name).collect()
    };
    let mut found = Reports::default();
    let absent = names(&|name, value| value.is_empty() && !present.contains(&name));
    if let Some(first) = absent.first() {
        let kind = PropertyReport::NotPresent { container_id: set_id.into(), item_list: strings(&absent) };
        found.push(Report::forceable(kind).meant(first, present.iter().copied()));
    }
    let invalid = |names: &[&str]| {
        let allowed = visible().filter(|property| !property.is_read_only());
        common::invalid_options(names, allowed.map(|property| property.name), OPTION_TYPE)
    };
    found.extend(invalid(&names(&|name, value| Property::find(name).is_none() && !value.is_empty())));
    let read_only = names(&|name, _| Property::find(name).is_some_and(Property::is_read_only));
    found.extend(invalid(&read_only).map(|report| report.forceable_if(false)));
    let set = pairs.iter().filter(|(_, value)| !value.is_empty());
    let set = set.filter(|(name, _)| writable(name).is_some());
    found.extend(set.filter_map(|(name, value)| validation::check(Scope::Property, name, Some(value))));
    found
}

/// A running cluster gets no advice against the former name of a renamed property: only that name is understood by every
/// version of Pacemaker that a node may run, and so the manual and the remedies use it. For a file, pcs's warning stays.
fn deprecations(pairs: &Pairs, is_live: bool) -> Reports {
    let properties = pairs.iter().filter_map(|(name, _)| Property::find(name));
    Reports(
        properties.filter(|property| !is_live || property.today().is_none()).filter_map(deprecated).collect(),
    )
}

fn deprecated(property: &Property) -> Option<Report> {
    let successor = property.today();
    (successor.is_some() || property.whose == Use::Deprecated)
        .then(|| common::deprecated_option(property.name, successor.as_slice(), OPTION_TYPE))
}

/// The properties that are listed and described to users.
pub fn visible() -> impl Iterator<Item = &'static Property> {
    PROPERTIES.iter().filter(|property| !property.is_hidden())
}

/// The first set of properties as data.
#[derive(Debug, Serialize)]
pub struct Config<'a> {
    nvsets: Vec<NvSet<'a>>,
}

pub fn config(doc: &Document) -> Config<'_> {
    Config {
        nvsets: properties::first_set(doc).map(|set| NvSet::new(set, Dates::AsWritten)).into_iter().collect(),
    }
}

/// All properties, described like the parameters of an agent.
#[derive(Debug, Serialize)]
pub struct Metadata {
    properties_metadata: Vec<Parameter>,
    readonly_properties: Vec<&'static str>,
}

#[derive(Debug, Serialize)]
struct Parameter {
    name: &'static str,
    shortdesc: &'static str,
    longdesc: &'static str,
    r#type: &'static str,
    default: Option<&'static str>,
    enum_values: Option<Vec<&'static str>>,
    required: bool,
    advanced: bool,
    deprecated: bool,
    deprecated_by: Vec<&'static str>,
    deprecated_desc: (),
    unique_group: (),
    reloadable: bool,
}

pub fn metadata() -> Metadata {
    let parameter = |property: &'static Property| Parameter {
        name: property.name,
        shortdesc: property.about,
        longdesc: property.about,
        r#type: property.kind_name(),
        default: Some(property.default).filter(|text| !text.is_empty()),
        enum_values: property.choices(),
        required: false,
        advanced: property.is_advanced(),
        deprecated: property.today().is_some() || property.whose == Use::Deprecated,
        deprecated_by: property.today().into_iter().collect(),
        deprecated_desc: (),
        unique_group: (),
        reloadable: false,
    };
    Metadata {
        properties_metadata: visible().map(parameter).collect(),
        readonly_properties: visible().filter(|one| one.is_read_only()).map(|one| one.name).collect(),
    }
}

/// A property in the older format, which pcs-web-ui reads.
#[derive(Debug, Serialize)]
pub struct Definition {
    name: &'static str,
    shortdesc: &'static str,
    longdesc: &'static str,
    r#type: &'static str,
    default: &'static str,
    advanced: bool,
    readable_name: &'static str,
    source: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    r#enum: Option<Vec<&'static str>>,
}

pub fn definitions() -> Object<&'static str, Definition> {
    let definition = |property: &'static Property| Definition {
        name: property.name,
        shortdesc: property.about,
        longdesc: property.about,
        r#type: if matches!(property.kind, Kind::OneOf(_)) { "enum" } else { property.kind_name() },
        default: property.default,
        advanced: property.is_advanced(),
        readable_name: property.name,
        source: "cluster-options",
        r#enum: property.choices(),
    };
    visible().map(|property| (property.name, definition(property))).collect()
}
