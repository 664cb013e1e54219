//! Fencing topology: the devices of each level, and the order of fallback.

use std::collections::BTreeMap;

use base::OpStatus;
use regex_lite::Regex;
use xml::Element;

use crate::outcome::{Outcome, exit};

/// Levels are numbered from 1 to this.
pub const MAX_LEVEL: usize = 9;

/// The target of a set of levels.
#[derive(Debug, Clone)]
enum Whom {
    Name(String),
    Pattern(Option<Regex>),
    Attribute(String, String),
}

/// The levels of one target, pattern or attribute.
#[derive(Debug, Clone)]
pub struct Levels {
    whom: Whom,
    /// Devices by level.
    devices: BTreeMap<usize, Vec<String>>,
}

impl Levels {
    /// The first level above `level`, and its devices.
    pub fn next(&self, level: usize) -> Option<(usize, &[String])> {
        self.devices.range(level + 1..).next().map(|(level, devices)| (*level, devices.as_slice()))
    }

    pub fn all_devices(&self) -> impl Iterator<Item = &str> {
        self.devices.values().flatten().map(String::as_str)
    }

    /// The target in the syntax of `pcs stonith level`.
    pub fn target(&self) -> String {
        match &self.whom {
            Whom::Name(name) => name.clone(),
            Whom::Pattern(pattern) => {
                format!("'regexp%{}'", pattern.as_ref().map(Regex::as_str).unwrap_or_default())
            }
            Whom::Attribute(name, value) => format!("'attrib%{name}={value}'"),
        }
    }
}

/// All levels.
#[derive(Debug, Clone, Default)]
pub struct Topology(BTreeMap<String, Levels>);

fn whom(level: Element<'_>) -> Option<(String, Whom)> {
    let text = |name: &str| level.attr(name).filter(|text| !text.is_empty());
    if let Some(name) = text("target") {
        return Some((name.to_string(), Whom::Name(name.to_string())));
    }
    if let Some(pattern) = text("target-pattern") {
        return Some((pattern.to_string(), Whom::Pattern(Regex::new(pattern).ok())));
    }
    let name = text("target-attribute")?;
    let value = text("target-value")?;
    Some((format!("{name}={value}"), Whom::Attribute(name.to_string(), value.to_string())))
}

fn refusal(reason: String) -> Outcome {
    Outcome::new(OpStatus::Invalid, exit::INVALID_PARAM, Some(&reason))
}

impl Topology {
    /// Adds the devices of a `<fencing-level>`.
    ///
    /// # Errors
    /// If the level is invalid.
    pub fn add(&mut self, level: Element<'_>) -> Result<(), Outcome> {
        let Some(id) = level.attr("id").filter(|id| !id.is_empty()) else {
            return Err(refusal("Topology level is invalid without ID".into()));
        };
        let Some((key, whom)) = whom(level) else {
            return Err(refusal(format!("Invalid target for topology level '{id}'")));
        };
        let text = level.attr("index").unwrap_or("");
        let Some(index) = text.parse().ok().filter(|index| (1..=MAX_LEVEL).contains(index)) else {
            return Err(refusal(format!("Invalid level number '{text}' for topology level '{id}'")));
        };
        if matches!(whom, Whom::Pattern(None)) {
            return Err(refusal(format!(
                "'{key}' of topology level '{id}' is not a valid regular expression"
            )));
        }
        let names =
            level.attr("devices").unwrap_or("").split(',').map(str::trim).filter(|name| !name.is_empty());
        let devices: Vec<String> = names.map(str::to_string).collect();
        if devices.is_empty() {
            return Err(refusal(format!("Topology level '{id}' has no devices")));
        }
        let levels = self.0.entry(key).or_insert_with(|| Levels { whom, devices: BTreeMap::new() });
        levels.devices.entry(index).or_default().extend(devices);
        Ok(())
    }

    /// Removes a level, or with number 0 all levels of that target.
    ///
    /// # Errors
    /// If the request is invalid.
    pub fn remove(&mut self, level: Element<'_>) -> Result<(), Outcome> {
        let Some((key, _)) = whom(level) else { return Err(Outcome::bad_request()) };
        let text = level.attr("index").unwrap_or("");
        let Some(index) = text.parse::<usize>().ok().filter(|index| *index <= MAX_LEVEL) else {
            return Err(refusal(format!("Invalid level number '{text}' for topology level {key}")));
        };
        if let Some(levels) = self.0.get_mut(&key) {
            levels.devices.remove(&index);
            if index == 0 || levels.devices.is_empty() {
                self.0.remove(&key);
            }
        }
        Ok(())
    }

    /// The levels for a node. `has_attribute` knows the nodes' permanent attributes.
    pub fn of(&self, node: &str, has_attribute: impl Fn(&str, &str) -> bool) -> Option<&Levels> {
        let fits = |levels: &&Levels| match &levels.whom {
            Whom::Name(name) => name.eq_ignore_ascii_case(node),
            Whom::Pattern(pattern) => pattern.as_ref().is_some_and(|pattern| pattern.is_match(node)),
            Whom::Attribute(name, value) => has_attribute(name, value),
        };
        // A level that names this node takes precedence.
        self.0.get(node).or_else(|| self.0.values().find(fits))
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &Levels)> {
        self.0.iter().map(|(key, levels)| (key.as_str(), levels))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn level(attributes: &str) -> xml::Document {
        xml::Document::parse(&format!("<fencing-level id='l' {attributes}/>")).unwrap()
    }

    fn devices(topology: &Topology, node: &str) -> Vec<String> {
        let levels = topology.of(node, |name, value| node == "n9" && (name, value) == ("rack", "1"));
        levels.into_iter().flat_map(Levels::all_devices).map(str::to_string).collect()
    }

    #[test]
    fn levels_by_name_pattern_and_attribute() {
        let mut topology = Topology::default();
        for text in [
            "target='n1' index='2' devices='b,c'",
            "target='n1' index='1' devices='a'",
            "target-pattern='n[1-4]$' index='1' devices='p'",
            "target-attribute='rack' target-value='1' index='1' devices='r'",
        ] {
            topology.add(level(text).root_element()).unwrap();
        }
        assert_eq!(devices(&topology, "n1"), ["a", "b", "c"]);
        assert_eq!(devices(&topology, "n4"), ["p"]);
        assert_eq!((devices(&topology, "n9"), devices(&topology, "n5")), (vec!["r".to_string()], vec![]));
        topology.remove(level("target='n1' index='1'").root_element()).unwrap();
        assert_eq!(devices(&topology, "n1"), ["b", "c"]);
        topology.remove(level("target='n1' index='0'").root_element()).unwrap();
        assert_eq!(devices(&topology, "n1"), ["p"]);
    }

    #[test]
    fn invalid_levels_are_refused() {
        let mut topology = Topology::default();
        for (text, reason) in [
            ("target='n' index='0' devices='a'", "level number '0'"),
            ("target='n' index='10' devices='a'", "level number '10'"),
            ("target='n' index='x' devices='a'", "level number 'x'"),
            ("index='1' devices='a'", "Invalid target"),
            ("target='n' index='1' devices=' , '", "has no devices"),
            ("target-pattern='(' index='1' devices='a'", "regular expression"),
        ] {
            let refused = topology.add(level(text).root_element()).unwrap_err();
            assert!(refused.reason.as_ref().is_some_and(|text| text.contains(reason)), "{refused:?}");
        }
    }
}
