//! `pcs stonith level`: which devices fence a node, and in which order.

use std::collections::BTreeSet;

use admin::report::quoted_list;
use admin::{Report, Reports};
use cib_model::find::section;
use cib_model::{find, id};
use xml::{Document, Element, NodeId};

use super::kinds::devices_only;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::{groups, joined, pair, typed};

/// Highest level.
const MOST: u32 = 9;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "stonith level config",
        synopsis: "",
        about: "Show fencing levels.",
        options: &["-f", "--output-format"],
        run: super::level_config::config,
    },
    Command {
        path: "stonith level add",
        synopsis: "<level> <target> <stonith id> [stonith id]... [id=<level id>]",
        about: "Let devices fence a target at a level: lower levels are tried first, all devices of a \
                level must succeed. The target is a node, regexp%<pattern>, or attrib%<name>=<value>.",
        options: &["-f", "--force"],
        run: add,
    },
    Command {
        path: "stonith level delete",
        synopsis: "<level> [target <target>] [stonith <stonith id>...]",
        about: "Remove a fencing level, or only that of a target or of these devices.",
        options: &["-f"],
        run: delete,
    },
    Command {
        path: "stonith level remove",
        synopsis: "<level> [target <target>] [stonith <stonith id>...]",
        about: "Same as 'pcs stonith level delete'.",
        options: &["-f"],
        run: delete,
    },
    Command {
        path: "stonith level clear",
        synopsis: "[target <target> | stonith <stonith id>...]",
        about: "Remove the fencing levels of a target or of these devices, without either all.",
        options: &["-f"],
        run: clear,
    },
    Command {
        path: "stonith level verify",
        synopsis: "",
        about: "Check whether the devices and nodes of all levels exist.",
        options: &["-f"],
        run: verify,
    },
];

/// Kinds of targets; a node is meant without one.
const TARGETS: &[&str] = &["node", "regexp", "attrib"];

/// What a target is called by in the configuration; the last value is its name in messages and ids.
fn target_attributes(target: &str) -> Result<Vec<(&'static str, String)>, Failure> {
    let (kind, value) = typed(target, TARGETS, "node")?;
    Ok(match kind {
        "regexp" => vec![("target-pattern", value.to_string())],
        "attrib" => {
            let (name, value) = pair(value)?;
            vec![("target-value", value.to_string()), ("target-attribute", name.to_string())]
        }
        _ => vec![("target", value.to_string())],
    })
}

/// A target without the word for its kind, as messages name it.
fn bare(target: &str) -> &str {
    target.split_once('%').map_or(target, |(_, value)| value)
}

/// Says what is missing in a new level, with a command that has it.
fn incomplete(context: &mut Context<'_>, words: &[&String]) -> Failure {
    let doc = context.load().ok();
    let nodes = doc.as_ref().map(cib_model::nodes::names).unwrap_or_default();
    let all = doc.as_ref().map(find::all).unwrap_or_default();
    let device = all.iter().find(|resource| find::is_stonith(**resource)).and_then(|one| one.attr("id"));
    let parts = [
        ("the level", "1"),
        ("the node", nodes.first().map_or("NODE", String::as_str)),
        ("the fence device", device.unwrap_or("DEVICE")),
    ];
    let missing: Vec<&str> = parts.iter().skip(words.len()).map(|(what, _)| *what).collect();
    let given = words.iter().map(|word| word.as_str());
    let line: Vec<&str> = given.chain(parts.iter().skip(words.len()).map(|(_, example)| *example)).collect();
    let next = match device {
        Some(_) => format!("pcs stonith level add {}", line.join(" ")),
        None => "there is no fence device yet: pcs stonith create".to_string(),
    };
    Failure::Usage { message: None, hint: Some(format!("missing: {}. Try: {next}", missing.join(", "))) }
}

fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (ids, words): (Vec<&String>, Vec<&String>) = words.iter().partition(|word| word.starts_with("id="));
    let [level, target, devices @ ..] = words.as_slice() else { return Err(incomplete(context, &words)) };
    let devices: Vec<&str> = devices.iter().flat_map(|d| d.split(',')).collect();
    if devices.is_empty() {
        return Err(incomplete(context, &words));
    }
    let twice: BTreeSet<&str> = devices
        .iter()
        .enumerate()
        .filter(|(at, id)| devices[..*at].contains(id))
        .map(|(_, id)| *id)
        .collect();
    if !twice.is_empty() {
        context.warn(format!(
            "{} named more than once: all devices of a level are used, and a second way needs a level of its own",
            quoted_list(&twice)
        ));
    }
    let attributes = target_attributes(target)?;
    let ids_of_devices: Vec<String> = devices.iter().map(ToString::to_string).collect();
    devices_only(context, &ids_of_devices, "")?;
    let number: Option<u32> = level.parse().ok().filter(|n| (1..=MOST).contains(n));
    context.change(|context, doc| {
        let mut issues = Reports::default();
        let chosen = ids.last().and_then(|word| word.strip_prefix("id="));
        if let Some(chosen) = chosen {
            if id::exists(doc, chosen) {
                issues.push(Report::new(format!("'{chosen}' already exists")));
            }
            issues.0.extend(id::faults("fencing level id", chosen).into_iter().map(Report::new));
        }
        if number.is_none() {
            issues.push(Report::new(format!("'{level}' is not a valid level value, use 1..{MOST}")));
        }
        if let [("target", node)] = attributes.as_slice()
            && !cib_model::nodes::names(doc).contains(node)
        {
            let mut issue = super::node::unknown_node(doc, node);
            issue.forceable = true;
            issues.push(issue);
        }
        check_devices(doc, &devices, &mut issues);
        context.settle(issues)?;
        // As it is written, also with zeros before it.
        let number = level.as_str();
        let list = devices.join(",");
        let levels = section(doc, "fencing-topology");
        let same = doc.element(levels).children().any(|l| {
            l.attr("index") == Some(number)
                && l.attr("devices") == Some(&list)
                && attributes.iter().all(|(n, v)| l.attr(n) == Some(v))
        });
        if same {
            return Err(Failure::issue(Report::new(format!(
                "Fencing level for '{}' at level '{number}' with device(s) {} already exists",
                bare(target),
                quoted_list(&devices)
            ))));
        }
        let name = attributes.last().map(|(_, v)| v.as_str()).unwrap_or_default();
        let level_id = chosen
            .map_or_else(|| id::unique(doc, &id::sanitize(&format!("fl-{name}-{number}"))), str::to_string);
        let element = doc.append_with(levels, "fencing-level", &[("index", number), ("devices", &list)]);
        for (name, value) in &attributes {
            doc.set_attr(element, name, value);
        }
        doc.set_attr(element, "id", &level_id);
        Ok(())
    })
}

/// Devices must have ids that can exist, and should exist.
fn check_devices(doc: &Document, devices: &[&str], issues: &mut Reports) {
    let (valid, invalid): (Vec<&str>, Vec<&str>) =
        devices.iter().partition(|device| id::validate("device id", device).is_ok());
    issues.0.extend(invalid.iter().flat_map(|device| id::faults("device id", device)).map(Report::new));
    let devices = find::all(doc).into_iter().filter(|resource| find::is_stonith(*resource));
    let ids: Vec<&str> = devices.filter_map(|device| device.attr("id")).collect();
    let wrong = valid.iter().find(|device| !ids.contains(device)).copied().unwrap_or_default();
    issues.0.extend(missing_devices(doc, &valid).map(|text| Report {
        next: Some("pcs stonith status".into()),
        ..Report::forceable(text).meant(wrong, ids.iter().copied())
    }));
}

/// The complaint about devices that are not configured.
fn missing_devices(doc: &Document, devices: &[&str]) -> Option<String> {
    let exists = |id: &str| find::resource(doc, id).is_some_and(|n| find::is_stonith(doc.element(n)));
    let missing: Vec<&str> = devices.iter().copied().filter(|device| !exists(device)).collect();
    (!missing.is_empty()).then(|| format!("Stonith resource(s) {} do not exist", quoted_list(missing)))
}

fn verify(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let issues = faults(&context.load()?);
    context.settle(issues)
}

/// Devices and nodes that levels name and that do not exist.
pub(super) fn faults(doc: &Document) -> Reports {
    let levels = doc.root_element().path(&["configuration", "fencing-topology"]);
    let all = || levels.into_iter().flat_map(|list| list.children_named("fencing-level"));
    let devices: BTreeSet<&str> =
        all().filter_map(|l| l.attr("devices")).flat_map(|d| d.split(',')).collect();
    let mut issues = Reports::default();
    issues.0.extend(missing_devices(doc, &Vec::from_iter(devices)).map(Report::new));
    let known = cib_model::nodes::names(doc);
    let targets: BTreeSet<&str> = all().filter_map(|l| l.attr("target")).collect();
    for node in targets.into_iter().filter(|node| !known.iter().any(|name| name == node)) {
        issues.push(super::node::unknown_node(doc, node));
    }
    issues
}

/// Which levels are meant; what is not given may be anything.
#[derive(Default)]
struct Wanted<'a> {
    level: Option<&'a str>,
    target: Option<&'a str>,
    devices: Vec<&'a str>,
}

impl<'a> Wanted<'a> {
    /// Reads `target <target>` and `stonith <stonith id>...`.
    fn parse(level: Option<&'a str>, words: &'a [String]) -> Result<Self, Failure> {
        let (first, groups) = groups(words, &["target", "stonith"]);
        if !first.is_empty() {
            return Err(Failure::USAGE);
        }
        let empty: Vec<String> = groups
            .iter()
            .filter(|(_, values)| values.is_empty())
            .map(|(word, _)| format!("'{word}'"))
            .collect();
        if !empty.is_empty() {
            return Err(Failure::usage(format!("Missing value after {}", empty.join(" and "))));
        }
        let target = match joined(&groups, "target").as_slice() {
            [] => None,
            [one] => Some(*one),
            _ => return Err(Failure::usage("At most one target can be specified")),
        };
        let devices = joined(&groups, "stonith").iter().flat_map(|d| d.split(',')).collect();
        Ok(Wanted { level, target, devices })
    }

    fn find(&self, doc: &Document) -> Result<Vec<NodeId>, Failure> {
        let target = self.target.map(target_attributes).transpose()?.unwrap_or_default();
        let devices = self.devices.join(",");
        let levels = doc.root_element().path(&["configuration", "fencing-topology"]);
        let found = levels
            .into_iter()
            .flat_map(|l| l.children_named("fencing-level"))
            .filter(|l| self.level.is_none_or(|level| l.attr("index") == Some(level)))
            .filter(|l| target.iter().all(|(name, value)| l.attr(name) == Some(value)))
            .filter(|l| devices.is_empty() || l.attr("devices") == Some(&devices))
            .map(Element::id);
        Ok(found.collect())
    }

    fn missing(&self) -> Failure {
        let mut text = "Fencing level".to_string();
        if let Some(target) = self.target {
            text.push_str(&format!(" for '{}'", bare(target)));
        }
        if let Some(level) = self.level {
            text.push_str(&format!(" at level '{level}'"));
        }
        if !self.devices.is_empty() {
            text.push_str(&format!(" with device(s) {}", quoted_list(&self.devices)));
        }
        Failure::issue(Report::new(format!("{text} does not exist")))
    }
}

fn remove(doc: &mut Document, found: Vec<NodeId>) {
    found.into_iter().for_each(|level| doc.remove(level));
}

fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [level, rest @ ..] = words else { return Err(Failure::USAGE) };
    // Of old, a target and devices followed without a word before them.
    let old = rest.first().is_some_and(|word| word != "target" && word != "stonith");
    if old && rest.iter().any(|word| word == "target" || word == "stonith") {
        return Err(Failure::USAGE);
    }
    let choices = if old {
        context.deprecated(
            "Syntax 'pcs stonith level delete | remove <level> [<target>] [<stonith id>...]' is deprecated and will be \
             removed. Please use 'pcs stonith level delete | remove <level> [target <target>] [stonith <stonith id>...]'.",
        );
        let devices = |words: &'_ [String]| -> Vec<String> {
            words.iter().flat_map(|d| d.split(',')).map(str::to_string).collect()
        };
        vec![(rest.first().cloned(), devices(rest.get(1..).unwrap_or_default())), (None, devices(rest))]
    } else {
        let wanted = Wanted::parse(Some(level), rest)?;
        vec![(wanted.target.map(str::to_string), wanted.devices.iter().map(ToString::to_string).collect())]
    };
    context.change(|_, doc| {
        let wanted = |(target, devices): &'_ (Option<String>, Vec<String>)| {
            let devices = devices.iter().map(String::as_str).collect();
            let wanted = Wanted { level: Some(level), target: target.as_deref(), devices };
            match wanted.find(doc)? {
                found if found.is_empty() => Err(wanted.missing()),
                found => Ok(found),
            }
        };
        let mut found = choices.iter().map(wanted);
        let first = found.next().unwrap_or(Err(Failure::USAGE));
        let found = first.or_else(|missing| found.find_map(Result::ok).ok_or(missing))?;
        remove(doc, found);
        Ok(())
    })
}

fn clear(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let old = match words {
        [one] if one != "target" && one != "stonith" => Some(one.as_str()),
        _ => None,
    };
    if let Some(what) = old {
        context.deprecated(
            "Syntax 'pcs stonith level clear [<target> | <stonith id(s)>] is deprecated and will be removed. Please use \
             'pcs stonith level clear [target <target>] | [stonith <stonith id>...]'.",
        );
        return context.change(|_, doc| {
            let target = Wanted { target: Some(what), ..Wanted::default() };
            let devices = Wanted { devices: what.split(',').collect(), ..Wanted::default() };
            let found = [target.find(doc)?, devices.find(doc)?].concat();
            remove(doc, found);
            Ok(())
        });
    }
    let wanted = Wanted::parse(None, words)?;
    if wanted.target.is_some() && !wanted.devices.is_empty() {
        return Err(Failure::usage("Only one of 'target' and 'stonith' can be used"));
    }
    context.change(|_, doc| {
        let found = wanted.find(doc)?;
        if found.is_empty() && !words.is_empty() {
            return Err(wanted.missing());
        }
        // The section is there from now on, also when it has always been empty.
        section(doc, "fencing-topology");
        remove(doc, found);
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cmd::level_config::lines as level_lines;
    use crate::testing::{cib, run};

    #[test]
    fn levels_come_and_go() {
        let doc = cib("<primitive id='F' class='stonith' type='fence_x'/>");
        let (doc, _) = run(&doc, "stonith level add 1 nodo1.example.com F").unwrap();
        assert_eq!(level_lines(&doc), ["Target (node): nodo1.example.com", "  Level 1: F"]);
        assert!(run(&doc, "stonith level add 1 nodo1.example.com F").is_err());
        assert!(run(&doc, "stonith level add 12 nodo1.example.com F").is_err());
        assert!(run(&doc, "stonith level add 1 nodo9 F").is_err());
        assert!(run(&doc, "stonith level add 1 attrib%rack F").is_err());
        let (doc, _) = run(&doc, "stonith level delete 1").unwrap();
        assert!(level_lines(&doc).is_empty());
    }

    #[test]
    fn what_is_missing_is_named() {
        let doc = cib("<primitive id='F' class='stonith' type='fence_x'/>");
        let hint = |doc: &xml::Document, words: &str| {
            let mut sink = crate::report::Kept::default();
            let (options, paths) = (crate::options::Options::default(), admin::Paths::default());
            let store = Box::new(admin::store::MemoryStore(doc.clone()));
            let mut context = Context { options, paths, store, sink: &mut sink, command: "" };
            let words: Vec<String> = words.split_whitespace().map(str::to_string).collect();
            match add(&mut context, &words) {
                Err(Failure::Usage { message: None, hint: Some(hint) }) => hint,
                other => panic!("{other:?}"),
            }
        };
        assert_eq!(
            hint(&doc, "2 nodo2.example.com"),
            "missing: the fence device. Try: pcs stonith level add 2 nodo2.example.com F"
        );
        let all = "missing: the level, the node, the fence device. Try: ";
        assert_eq!(hint(&doc, ""), format!("{all}pcs stonith level add 1 nodo1.example.com F"));
        assert!(hint(&cib(""), "").ends_with("there is no fence device yet: pcs stonith create"));
    }

    /// As pcs 0.12.3 does it.
    #[test]
    fn the_section_stays_when_all_levels_go() {
        let (doc, _) = run(&cib(""), "stonith level clear").unwrap();
        assert!(doc.to_text().contains("<fencing-topology/>"), "{}", doc.to_text());
    }

    /// As pcs 0.11.5 does it.
    #[test]
    fn only_what_is_named_is_removed() {
        let devices =
            "<primitive id='F' class='stonith' type='x'/><primitive id='G' class='stonith' type='x'/>";
        let mut doc = cib(devices);
        for level in ["1 nodo1.example.com F", "2 nodo1.example.com F,G", "1 nodo2.example.com G"] {
            doc = run(&doc, &format!("stonith level add {level}")).unwrap().0;
        }
        let (n1, n2) = ("nodo1.example.com", "nodo2.example.com");
        for (command, left) in [
            ("clear", ""),
            ("clear target nodo1.example.com", "n2 1G"),
            ("clear nodo1.example.com", "n2 1G"),
            ("clear F", "n1 2F,G n2 1G"),
            ("clear stonith F G", "n1 1F n2 1G"),
            ("clear nope", "n1 1F 2F,G n2 1G"),
            ("delete 1", "n1 2F,G"),
            ("delete 1 target nodo1.example.com", "n1 2F,G n2 1G"),
            ("remove 1 nodo1.example.com F", "n1 2F,G n2 1G"),
            ("delete 1 F", "n1 2F,G n2 1G"),
        ] {
            let after = run(&doc, &format!("stonith level {command}")).unwrap().0;
            let lines = level_lines(&after)
                .join(" ")
                .replace("Target (node): ", "")
                .replace(n1, "n1")
                .replace(n2, "n2");
            assert_eq!(
                lines.replace("  Level ", "").replace(": ", "").replace("F G", "F,G"),
                left,
                "{command}"
            );
        }
        for wrong in [
            "verify nope",
            "clear target wrong%kind",
            "clear target nope",
            "clear target",
            "clear foo bar",
            "clear target nodo1.example.com stonith F",
            "delete 3",
            "delete 1 target nodo1.example.com stonith G",
            "config nodo1.example.com",
        ] {
            assert!(run(&doc, &format!("stonith level {wrong}")).is_err(), "{wrong}");
        }
    }
}
