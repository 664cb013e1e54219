//! The syntax of scenarios: one step per line; `#` begins a comment.

use std::time::Duration;

use base::NodeId;

use super::Does;
use super::expectations::Fact;
use super::steps::{Part, Step};
use crate::cluster::configuration::{Behaviour, FENCE_AGENTS, Layout, Resource, name, number};
use crate::node_ids;

/// The keywords of lines that describe the cluster, which must precede all other lines.
const SETUP: [&str; 22] = [
    "nodes",
    "automatic",
    "fencing",
    "second",
    "resource",
    "address",
    "promotable",
    "database",
    "migrating",
    "blocking",
    "clone",
    "cloned",
    "slow",
    "ticket",
    "require",
    "group",
    "prefer",
    "priority",
    "stickiness",
    "failures",
    "option",
    "overruled",
];
const EVENTS: [&str; 28] = [
    "at",
    "after",
    "cut",
    "join",
    "power",
    "kill",
    "start",
    "fence",
    "freeze",
    "wake",
    "hang",
    "resume",
    "leave",
    "grant",
    "revoke",
    "attribute",
    "disk",
    "clock",
    "starts",
    "stops",
    "standby",
    "unstandby",
    "set",
    "device",
    "await",
    "refresh",
    "die",
    "expect",
];
/// The operations that can be slow.
const OPERATIONS: [&str; 7] = ["start", "stop", "promote", "demote", "notify", "migrate_to", "migrate_from"];
const FACTS: [&str; 11] = [
    "timeouts",
    "promoted",
    "calls",
    "attribute",
    "fenced",
    "quorum",
    "clocks",
    "failures",
    "started",
    "stopped",
    "confirmed",
];
/// Upper limit that keeps scenarios readable.
const NODES_MAX: u32 = 16;

/// A parsed scenario.
#[derive(Debug, Default)]
pub(super) struct Scenario {
    pub layout: Layout,
    /// How long each fence device takes.
    pub devices: Vec<Duration>,
    /// The steps, with their line numbers.
    pub steps: Vec<(usize, Step)>,
}

pub(super) fn read(text: &str) -> Result<Scenario, String> {
    let mut scenario = Scenario::default();
    for (line, number) in text.lines().zip(1..) {
        let words: Vec<&str> = without_comment(line).split_whitespace().collect();
        if !words.is_empty() {
            scenario.read_line(number, &words).map_err(|problem| format!("line {number}: {problem}"))?;
        }
    }
    match scenario.layout.nodes {
        0 => Err("no line says how many `nodes` there are".into()),
        _ => Ok(scenario),
    }
}

fn without_comment(line: &str) -> &str {
    line.split_once('#').map_or(line, |(line, _)| line)
}

/// Rewrites an `expect` line to state this fact, unless it already does.
pub(super) fn with_fact(line: &str, fact: &str) -> String {
    let words: Vec<&str> = without_comment(line).split_whitespace().skip(1).collect();
    if words.join(" ") == fact {
        return line.to_string();
    }
    let comment = line.split_once('#').map_or_else(String::new, |(_, comment)| format!("  #{comment}"));
    format!("expect {fact}{comment}")
}

/// The unparsed rest of a line.
struct Words<'a> {
    rest: &'a [&'a str],
    scenario: &'a Scenario,
}

impl<'a> Words<'a> {
    fn next(&mut self, what: &str) -> Result<&'a str, String> {
        let (first, rest) = self.rest.split_first().ok_or_else(|| format!("{what} is missing"))?;
        self.rest = rest;
        Ok(first)
    }

    fn one_of<'k>(&mut self, known: &[&'k str]) -> Result<&'k str, String> {
        let word = self.next(&format!("one of {}", known.join(", ")))?;
        known.iter().copied().find(|known| *known == word).ok_or_else(|| unknown(word, known))
    }

    fn count(&mut self) -> Result<u32, String> {
        let word = self.next("a number")?;
        word.parse().map_err(|_| format!("`{word}` is not a number"))
    }

    fn time(&mut self) -> Result<Duration, String> {
        let word = self.next("a time, such as 5s or 100ms,")?;
        let ms = base::parse_interval_ms(word);
        ms.map(Duration::from_millis).ok_or_else(|| format!("`{word}` is not a time, such as 5s or 100ms"))
    }

    fn node(&mut self) -> Result<NodeId, String> {
        let word = self.next("a node")?;
        let nodes = self.scenario.layout.nodes;
        let known = number(word).filter(|id| (1..=nodes).contains(&id.0) && name(*id) == word);
        known.ok_or_else(|| format!("`{word}` is not a node: they are n1 to n{nodes}"))
    }

    /// All nodes to the end of the line.
    fn nodes(&mut self) -> Result<Vec<NodeId>, String> {
        if self.rest == ["all"] {
            self.rest = &[];
            return Ok(node_ids(self.scenario.layout.nodes).collect());
        }
        let mut nodes = vec![self.node()?];
        while !self.rest.is_empty() {
            nodes.push(self.node()?);
        }
        Ok(nodes)
    }

    fn known_resources(&self) -> Vec<&'a str> {
        self.scenario.layout.primitives().map(|resource| resource.name.as_str()).collect()
    }

    fn resource(&mut self) -> Result<&'a str, String> {
        self.one_of(&self.known_resources())
    }

    /// A resource that is not a clone.
    fn primitive(&mut self) -> Result<&'a str, String> {
        let known: Vec<&str> =
            self.scenario.layout.resources.iter().map(|known| known.name.as_str()).collect();
        self.one_of(&known)
    }

    fn name(&mut self, what: &str) -> Result<String, String> {
        let name = self.next(what)?;
        match name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c)) {
            true => Ok(name.to_string()),
            false => Err("names are made of letters, digits, - and _".into()),
        }
    }

    fn new_resource(&mut self) -> Result<String, String> {
        let name = self.name("a name")?;
        match FACTS.contains(&name.as_str()) || self.known_resources().contains(&name.as_str()) {
            true => Err(format!("`{name}` means something already")),
            false => Ok(name),
        }
    }

    fn option(&mut self) -> Result<(String, String), String> {
        let word = self.next("NAME=VALUE")?;
        let is_plain = |text: &str| !text.is_empty() && !text.contains(['\'', '<', '&', '=']);
        let pair = word.split_once('=').filter(|(name, value)| is_plain(name) && is_plain(value));
        let (name, value) = pair.ok_or_else(|| format!("`{word}` is not NAME=VALUE"))?;
        Ok((name.to_string(), value.to_string()))
    }

    /// Parses the subject of an `expect` line. The rest is checked only for misspelt words.
    fn fact(&mut self) -> Result<Fact, String> {
        let resources = self.known_resources();
        if self.rest.first().is_some_and(|word| word.contains('=')) {
            let (name, value) = self.option()?;
            self.places()?;
            return Ok(Fact::Option { name, value });
        }
        let subjects: Vec<&str> = FACTS.iter().copied().chain(resources.iter().copied()).collect();
        let subject = self.one_of(&subjects)?;
        match subject {
            "fenced" | "quorum" => {
                if !self.ends_with("nobody") {
                    self.nodes()?;
                }
                Ok(if subject == "fenced" { Fact::Fenced } else { Fact::Quorum })
            }
            "promoted" => {
                let resource = self.one_of(&resources)?;
                self.places().map(|()| Fact::Promoted(resource.to_string()))
            }
            "calls" => {
                let resource = self.one_of(&resources)?;
                self.one_of(&["on"])?;
                let node = self.node()?;
                self.rest = &[];
                Ok(Fact::Calls(resource.to_string(), node))
            }
            "attribute" => {
                let name = self.name("an attribute")?;
                self.places().map(|()| Fact::Attribute(name))
            }
            "timeouts" => {
                if !self.ends_with("default") {
                    self.one_of(&["default", "short"])?;
                }
                Ok(Fact::Timeouts)
            }
            "clocks" => {
                if !self.ends_with("equal") {
                    self.one_of(&["equal", "differ"])?;
                }
                Ok(Fact::Clocks)
            }
            "failures" => {
                // The number is compared with the actual value later; a line that is to be rewritten may omit it.
                self.rest = self.rest.get(1..).unwrap_or_default();
                Ok(Fact::Failures)
            }
            "started" | "stopped" => {
                while !self.ends_with("nothing") {
                    self.one_of(&resources)?;
                }
                Ok(if subject == "started" { Fact::Started } else { Fact::Stopped })
            }
            "confirmed" => {
                while !self.ends_with("nothing") {
                    self.option()?;
                }
                Ok(Fact::Confirmed)
            }
            resource => {
                self.places()?;
                Ok(Fact::Place(resource.to_string()))
            }
        }
    }

    /// `on n1 n2`, or `nowhere`.
    fn places(&mut self) -> Result<(), String> {
        if self.ends_with("nowhere") {
            return Ok(());
        }
        self.one_of(&["on", "nowhere"])?;
        self.nodes().map(drop)
    }

    /// Accepts only this word or the end of the line, since expected values may be omitted when they are to be regenerated.
    fn ends_with(&mut self, word: &str) -> bool {
        let ends = self.rest.is_empty() || self.rest == [word];
        if ends {
            self.rest = &[];
        }
        ends
    }
}

fn unknown(word: &str, known: &[&str]) -> String {
    match base::nearest(word, known.iter().copied()) {
        Some(meant) => format!("`{word}` is unknown: did you mean `{meant}`?"),
        None => format!("`{word}` is unknown: {} are known here", known.join(", ")),
    }
}

impl Scenario {
    fn read_line(&mut self, number: usize, line: &[&str]) -> Result<(), String> {
        let mut words = Words { rest: line, scenario: self };
        let first = words.one_of(&[&SETUP[..], &EVENTS[..]].concat())?;
        if !SETUP.contains(&first) {
            let step = event(first, &mut words)?;
            end(&words)?;
            self.steps.push((number, step));
            return Ok(());
        }
        if !self.steps.is_empty() {
            return Err(format!("`{first}` describes the cluster: it belongs before the first event"));
        }
        let mut layout = self.layout.clone();
        let mut devices = self.devices.clone();
        match first {
            "nodes" => {
                layout.nodes = words.count()?;
                if !(1..=NODES_MAX).contains(&layout.nodes) {
                    return Err(format!("there can be 1 to {NODES_MAX} nodes"));
                }
            }
            "automatic" => {
                words.one_of(&["timeout"])?;
                layout.has_automatic_timeout = true;
            }
            "fencing" => {
                devices = vec![words.time()?];
                while !words.rest.is_empty() {
                    layout.device_options.push(words.option()?);
                }
            }
            "overruled" => layout.overruled_options.push(words.option()?),
            "option" => layout.options.push(words.option()?),
            "second" => {
                words.one_of(&["device"])?;
                if devices.len() != 1 {
                    return Err("the second device comes after one line with `fencing`".into());
                }
                devices.push(words.time()?);
            }
            "resource" => {
                let (name, agent) = (words.new_resource()?, words.name("an agent, such as Dummy,")?);
                layout.resources.push(Resource::new(&name, &agent));
            }
            "address" => {
                let mut address = Resource::address(&words.new_resource()?);
                while !words.rest.is_empty() {
                    address.meta.push(words.option()?);
                }
                layout.resources.push(address);
            }
            "promotable" => layout.promotables.push(Resource::new(&words.new_resource()?, "Stateful")),
            "database" => {
                let database = Resource::new(&words.new_resource()?, "Database");
                layout.promotables.push(Resource { behaviour: Behaviour::Database, ..database });
            }
            "migrating" | "blocking" => {
                let behaviour = if first == "migrating" { Behaviour::Migrating } else { Behaviour::Blocking };
                layout
                    .resources
                    .push(Resource { behaviour, ..Resource::new(&words.new_resource()?, "Dummy") });
            }
            "clone" => {
                let mut clone = Resource::new(&words.new_resource()?, "Dummy");
                while !words.rest.is_empty() {
                    clone.meta.push(words.option()?);
                }
                layout.clones.push(clone);
            }
            "cloned" => {
                words.one_of(&["group"])?;
                while layout.cloned_group.is_empty() || !words.rest.is_empty() {
                    layout.cloned_group.push(Resource::new(&words.new_resource()?, "Dummy"));
                }
            }
            "slow" => {
                let (resource, operation, time) =
                    (words.resource()?, words.one_of(&OPERATIONS)?, words.time()?);
                let all = layout
                    .resources
                    .iter_mut()
                    .chain(&mut layout.promotables)
                    .chain(&mut layout.cloned_group);
                for known in all.filter(|known| known.name == resource) {
                    known.slow.insert(operation, time);
                }
            }
            "ticket" | "require" => {
                let (resource, name) = (words.primitive()?, words.name("a name")?);
                for resource in layout.resources.iter_mut().filter(|known| known.name == resource) {
                    let field = if first == "ticket" { &mut resource.ticket } else { &mut resource.needs };
                    *field = Some(name.clone());
                }
            }
            "group" => {
                let name = words.next("a name")?.to_string();
                let mut members = vec![words.primitive()?.to_string()];
                while !words.rest.is_empty() {
                    members.push(words.primitive()?.to_string());
                }
                layout.groups.push((name, members));
            }
            "prefer" => {
                let (resource, nodes) = (words.primitive()?, words.nodes()?);
                layout.resources.iter_mut().filter(|known| known.name == resource).for_each(|resource| {
                    resource.prefers.clone_from(&nodes);
                });
            }
            "priority" => {
                let (resource, priority) = (words.primitive()?, words.count()?);
                let meant = layout.resources.iter_mut().filter(|known| known.name == resource);
                meant.for_each(|resource| resource.priority = Some(priority));
            }
            "failures" => {
                words.one_of(&["expire"])?;
                layout.failure_timeout_s = Some(words.time()?.as_secs());
            }
            _ => layout.stickiness = Some(words.count()?),
        }
        end(&words)?;
        layout.devices = devices.len().min(FENCE_AGENTS.len());
        (self.layout, self.devices) = (layout, devices);
        Ok(())
    }
}

fn end(words: &Words<'_>) -> Result<(), String> {
    words.rest.first().map_or(Ok(()), |word| Err(format!("`{word}` is too much here")))
}

fn event(first: &str, words: &mut Words<'_>) -> Result<Step, String> {
    let part = |words: &mut Words<'_>| {
        Ok::<_, String>(match words.one_of(&["manager", "engine"])? {
            "manager" => Part::Manager,
            _ => Part::Engine,
        })
    };
    Ok(match first {
        "at" => {
            words.one_of(&["rest"])?;
            Step::Rest
        }
        "after" => Step::After(words.time()?),
        "cut" => Step::Cut(words.nodes()?),
        "join" => Step::Join,
        "await" => {
            Step::Await { resource: words.resource()?.into(), task: words.one_of(&OPERATIONS)?.into() }
        }
        "refresh" if words.rest.len() > 1 => {
            let resource = words.resource()?.into();
            words.one_of(&["on"])?;
            Step::RefreshOn { resource, node: words.node()? }
        }
        "refresh" => Step::Refresh(words.resource()?.into()),
        "die" => Step::Die(words.resource()?.into()),
        "power" => {
            let is_on = words.one_of(&["off", "on"])? == "on";
            Step::Power { is_on, nodes: words.nodes()? }
        }
        "kill" => Step::Kill(part(words)?, words.node()?),
        "start" => Step::Start(part(words)?, words.node()?),
        "fence" => Step::Fence(words.node()?),
        "freeze" => Step::Freeze(words.node()?),
        "wake" => Step::Wake(words.node()?),
        "hang" if words.rest.first() == Some(&"controller") => {
            words.one_of(&["controller"])?;
            Step::HangSupervised(words.node()?)
        }
        "hang" => Step::Hang(words.node()?),
        "resume" => Step::Resume(words.node()?),
        "leave" => Step::Leave(words.node()?),
        "grant" | "revoke" => {
            let resources = &words.scenario.layout.resources;
            let known: Vec<&str> =
                resources.iter().filter_map(|resource| resource.ticket.as_deref()).collect();
            Step::Ticket { is_granted: first == "grant", ticket: words.one_of(&known)?.to_string() }
        }
        "attribute" => {
            let name = words.name("an attribute")?;
            words.one_of(&["on"])?;
            Step::Attribute { name, node: words.node()? }
        }
        "disk" => {
            let is_full = words.one_of(&["full", "free"])? == "full";
            Step::Disk { is_full, node: words.node()? }
        }
        "clock" => {
            let node = words.node()?;
            let is_forward = words.one_of(&["forward", "back"])? == "forward";
            Step::Clock { node, is_forward, time: words.time()? }
        }
        "starts" | "stops" => {
            words.one_of(&["fail"])?;
            let operation = if first == "starts" { "start" } else { "stop" };
            Step::Fail { operation, count: words.count()? }
        }
        "standby" => Step::Standby { is_on: true, node: words.node()? },
        "unstandby" => Step::Standby { is_on: false, node: words.node()? },
        "set" => {
            let (name, value) = words.option()?;
            words.one_of(&["on"])?;
            Step::Set { name, value, node: words.node()? }
        }
        "device" => {
            let mut does = words.one_of(&["second", "dead", "late", "lies", "works"])?;
            let device = usize::from(does == "second");
            if device == 1 {
                does = words.one_of(&["dead", "late", "lies", "works"])?;
            }
            if device >= words.scenario.devices.len() {
                return Err("there is no such device: see `fencing` and `second device`".into());
            }
            let does = match does {
                "dead" => Does::Nothing,
                "lies" => Does::Lie,
                "late" => Does::Late(words.time()?),
                _ => Does::Its,
            };
            Step::Device { device, does }
        }
        _ => Step::Expect(words.fact()?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_word_is_named_with_its_line_and_the_nearest_known_one() {
        let head = "nodes 3\nfencing 100ms\nresource vip Dummy\n";
        for (line, expected) in [
            ("expct vip on n1", "line 4: `expct` is unknown: did you mean `expect`?"),
            ("expect vpi on n1", "line 4: `vpi` is unknown: did you mean `vip`?"),
            ("expect vip on n4", "line 4: `n4` is not a node: they are n1 to n3"),
            ("expect fenced noboby", "line 4: `noboby` is not a node: they are n1 to n3"),
            ("power of n1", "line 4: `of` is unknown: did you mean `off`?"),
            ("after soon", "line 4: `soon` is not a time, such as 5s or 100ms"),
            ("kill manager", "line 4: a node is missing"),
            ("at rest now", "line 4: `now` is too much here"),
            ("device second dead", "line 4: there is no such device: see `fencing` and `second device`"),
            ("join\nnodes 4", "line 5: `nodes` describes the cluster: it belongs before the first event"),
        ] {
            assert_eq!(read(&format!("{head}{line}\n")).err().as_deref(), Some(expected), "{line}");
        }
    }

    #[test]
    fn only_the_expected_part_of_a_line_is_rewritten() {
        assert_eq!(with_fact("expect  vip on n1 # why", "vip on n1"), "expect  vip on n1 # why");
        assert_eq!(with_fact("expect vip on n1 # why", "vip on n2"), "expect vip on n2  # why");
    }

    /// The README must list every keyword for authors of scenarios.
    #[test]
    fn the_list_of_keywords_is_complete() {
        let list = include_str!("../../../tests/scenarios/README.md");
        for word in SETUP.iter().chain(&EVENTS) {
            assert!(list.contains(&format!("`{word}")), "{word}");
        }
        for word in FACTS {
            assert!(list.contains(&format!("`expect {word}")), "{word}");
        }
    }
}
