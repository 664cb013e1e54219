//! Fencing levels: which devices fence a node, and in which order.

use std::collections::BTreeSet;
use std::fmt;

use cib_model::find::{self, section};
use cib_model::{id, nodes};
use serde::Serialize;
use xml::{Document, Element, NodeId};

use crate::report::{common, quoted_list, strings};
use crate::{Env, Error, Report, Reports, reports};

const MAX_LEVEL: u32 = 9;

reports! {
    pub enum LevelReport {
        Exists { level: String, target_value: String, devices: Vec<String> } = CibFencingLevelAlreadyExists(
            "Fencing level for '{target_value}' at level '{level}' with device(s) {} already exists",
            quoted_list(devices)
        ),
        NotFound { level: Option<String>, target_value: Option<String>, devices: Vec<String> } =
            CibFencingLevelDoesNotExist(
                "Fencing level{}{}{} does not exist",
                target_value.as_ref().map(|target| format!(" for '{target}'")).unwrap_or_default(),
                level.as_ref().map(|level| format!(" at level '{level}'")).unwrap_or_default(),
                if devices.is_empty() { String::new() } else { format!(" with device(s) {}", quoted_list(devices)) }
            ),
        DevicesNotFound { stonith_ids: Vec<String> } =
            StonithResourcesDoNotExist("Stonith resource(s) {} do not exist", quoted_list(stonith_ids)),
        DevicesRepeated { devices: Vec<String> } = Other(
            "{} specified more than once: all devices in a level are used, so a fallback device needs \
             its own level",
            quoted_list(devices)
        ),
    }
}

/// The nodes that a level applies to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    Node(String),
    /// A regular expression for node names.
    Pattern(String),
    Attribute {
        name: String,
        value: String,
    },
}

impl Target {
    fn attributes(&self) -> Vec<(&'static str, &str)> {
        match self {
            Target::Node(node) => vec![("target", node)],
            Target::Pattern(pattern) => vec![("target-pattern", pattern)],
            Target::Attribute { name, value } => vec![("target-value", value), ("target-attribute", name)],
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Node(text) | Target::Pattern(text) => f.write_str(text),
            Target::Attribute { name, value } => write!(f, "{name}={value}"),
        }
    }
}

#[derive(Debug, Clone)]
pub struct NewLevel {
    /// Stored as written, including leading zeros.
    pub level: String,
    pub target: Target,
    pub devices: Vec<String>,
    pub id: Option<String>,
}

/// Selects levels. A field that is empty matches every level.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Selector {
    pub level: Option<String>,
    pub target: Option<Target>,
    /// Exactly these devices, in this order.
    pub devices: Vec<String>,
}

fn elements(doc: &Document) -> impl Iterator<Item = Element<'_>> {
    let topology = doc.root_element().path(&["configuration", "fencing-topology"]);
    topology.into_iter().flat_map(|list| list.children_named("fencing-level"))
}

impl Selector {
    fn find(&self, doc: &Document) -> Vec<NodeId> {
        let target = self.target.as_ref().map(Target::attributes).unwrap_or_default();
        let devices = self.devices.join(",");
        elements(doc)
            .filter(|level| self.level.is_none() || level.attr("index") == self.level.as_deref())
            .filter(|level| target.iter().all(|(name, value)| level.attr(name) == Some(value)))
            .filter(|level| devices.is_empty() || level.attr("devices") == Some(&devices))
            .map(Element::id)
            .collect()
    }

    fn not_found(&self) -> Error {
        let target_value = self.target.as_ref().map(Target::to_string);
        Report::new(LevelReport::NotFound {
            level: self.level.clone(),
            target_value,
            devices: self.devices.clone(),
        })
        .into()
    }
}

pub fn add(env: &mut Env<'_>, new: &NewLevel) -> Result<(), Error> {
    let NewLevel { level, target, devices, .. } = new;
    let mut seen = BTreeSet::new();
    let repeated: BTreeSet<&String> = devices.iter().filter(|device| !seen.insert(*device)).collect();
    if !repeated.is_empty() {
        env.warn(LevelReport::DevicesRepeated { devices: strings(repeated) });
    }
    env.change(|env, doc| {
        env.settle(check(doc, new))?;
        let same =
            Selector { level: Some(level.clone()), target: Some(target.clone()), devices: devices.clone() };
        if !same.find(doc).is_empty() {
            let (level, target_value, devices) = (level.clone(), target.to_string(), devices.clone());
            return Err(Report::new(LevelReport::Exists { level, target_value, devices }).into());
        }
        let (Target::Node(name) | Target::Pattern(name) | Target::Attribute { name, .. }) = target;
        let id =
            new.id.clone().unwrap_or_else(|| id::unique(doc, &id::sanitize(&format!("fl-{name}-{level}"))));
        let topology = section(doc, "fencing-topology");
        let element =
            doc.append_with(topology, "fencing-level", &[("index", level), ("devices", &devices.join(","))]);
        for (name, value) in target.attributes() {
            doc.set_attr(element, name, value);
        }
        doc.set_attr(element, "id", &id);
        Ok(())
    })
}

fn check(doc: &Document, new: &NewLevel) -> Reports {
    let mut found = Reports::default();
    if let Some(id) = &new.id {
        found.extend(id::exists(doc, id).then(|| common::id_exists(id)));
        found.extend(common::invalid_id("fencing level id", id));
    }
    if !new.level.parse().is_ok_and(|level| (1..=MAX_LEVEL).contains(&level)) {
        found.push(common::invalid_value("level", &new.level, &format!("1..{MAX_LEVEL}")));
    }
    if let Target::Node(node) = &new.target
        && !nodes::names(doc).contains(node)
    {
        found.push(common::unknown_node(doc, node).forceable_if(true));
    }
    if new.devices.is_empty() {
        found.extend(common::required_options(&["stonith devices"], ""));
    }
    let invalid = |device: &str| common::invalid_id("device id", device);
    found.extend(new.devices.iter().flat_map(|device| invalid(device)));
    let known = device_ids(doc);
    let valid = new.devices.iter().map(String::as_str).filter(|device| invalid(device).is_empty());
    let missing: Vec<&str> = valid.filter(|device| !known.contains(device)).collect();
    if let Some(first) = missing.first() {
        let report = Report::forceable(LevelReport::DevicesNotFound { stonith_ids: strings(&missing) });
        found.push(report.meant(first, known).try_next("pcs stonith status"));
    }
    found
}

/// The ids of all fence devices.
pub fn device_ids(doc: &Document) -> Vec<&str> {
    let devices = find::all(doc).into_iter().filter(|resource| find::is_stonith(*resource));
    devices.filter_map(|device| device.attr("id")).collect()
}

/// Finds the devices and nodes that levels refer to but that do not exist.
pub fn verify(doc: &Document) -> Reports {
    let (known_devices, known_nodes) = (device_ids(doc), nodes::names(doc));
    let devices = elements(doc).flat_map(cib_model::removal::devices);
    let missing: BTreeSet<&str> = devices.filter(|device| !known_devices.contains(device)).collect();
    let mut found = Reports::default();
    if !missing.is_empty() {
        found.push(Report::new(LevelReport::DevicesNotFound { stonith_ids: strings(missing) }));
    }
    let targets: BTreeSet<&str> = elements(doc).filter_map(|level| level.attr("target")).collect();
    let unknown = targets.into_iter().filter(|node| !known_nodes.iter().any(|name| name == node));
    found.extend(unknown.map(|node| common::unknown_node(doc, node)));
    found
}

/// Removes the selected levels. It is an error if there are none, unless the selector is empty.
pub fn remove(env: &mut Env<'_>, selector: &Selector) -> Result<(), Error> {
    remove_or_else(env, selector, None)
}

/// As [`remove`], but uses `fallback` if `selector` matches nothing.
pub fn remove_or_else(
    env: &mut Env<'_>,
    selector: &Selector,
    fallback: Option<&Selector>,
) -> Result<(), Error> {
    env.change(|_, doc| {
        let mut levels = selector.find(doc);
        if let Some(fallback) = fallback.filter(|_| levels.is_empty()) {
            levels = fallback.find(doc);
        }
        if levels.is_empty() && *selector != Selector::default() {
            return Err(selector.not_found());
        }
        // As upstream does, leave an empty section even if there was none.
        section(doc, "fencing-topology");
        levels.into_iter().for_each(|level| doc.remove(level));
        Ok(())
    })
}

/// Removes the levels that match any selector. It is no error if there are none.
pub fn remove_matching(env: &mut Env<'_>, selectors: &[Selector]) -> Result<(), Error> {
    env.change(|_, doc| {
        let levels: BTreeSet<NodeId> = selectors.iter().flat_map(|selector| selector.find(doc)).collect();
        levels.into_iter().for_each(|level| doc.remove(level));
        Ok(())
    })
}

/// All levels as data, by the type of their target and in document order.
#[derive(Debug, Serialize)]
pub struct Config<'a> {
    pub target_node: Vec<Level<'a>>,
    pub target_regex: Vec<Level<'a>>,
    pub target_attribute: Vec<Level<'a>>,
}

#[derive(Debug, Serialize)]
pub struct Level<'a> {
    pub id: &'a str,
    #[serde(flatten, serialize_with = "target_members")]
    pub target: Target,
    pub index: i64,
    pub devices: Vec<&'a str>,
}

fn target_members<S: serde::Serializer>(target: &Target, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(match target {
        Target::Node(node) => vec![("target", node)],
        Target::Pattern(pattern) => vec![("target_pattern", pattern)],
        Target::Attribute { name, value } => vec![("target_attribute", name), ("target_value", value)],
    })
}

pub fn config(doc: &Document) -> Config<'_> {
    let levels = |target: fn(Element<'_>) -> Option<Target>| {
        let all = elements(doc).filter_map(|level| {
            Some(Level {
                id: level.attr("id").unwrap_or_default(),
                target: target(level)?,
                index: level.attr("index").and_then(|index| index.parse().ok()).unwrap_or(0),
                devices: level.attr("devices").unwrap_or_default().split(',').collect(),
            })
        });
        all.collect()
    };
    Config {
        target_node: levels(|level| Some(Target::Node(level.attr("target")?.into()))),
        target_regex: levels(|level| Some(Target::Pattern(level.attr("target-pattern")?.into()))),
        target_attribute: levels(|level| {
            let name = level.attr("target-attribute").unwrap_or_default().into();
            Some(Target::Attribute { name, value: level.attr("target-value")?.into() })
        }),
    }
}
