//! `pcs stonith level`.

use admin::fencing::level::{self, NewLevel, Selector, Target};
use admin::report::strings;

use super::kinds::devices_only;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::{groups, joined, pair, typed};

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
        about: "Add a fencing level for a target. Lower levels are tried first, and all devices in a level \
            must succeed. The target is a node, regexp%<pattern>, or attrib%<name>=<value>.",
        options: &["-f", "--force"],
        run: add,
    },
    Command {
        path: "stonith level delete",
        synopsis: "<level> [target <target>] [stonith <stonith id>...]",
        about: "Remove a fencing level, optionally only for a target or for the given devices.",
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
        about: "Remove the fencing levels of a target or of the given devices (default: all levels).",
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

/// Parses `[node%]name`, `regexp%pattern` or `attrib%name=value`.
fn parse_target(word: &str) -> Result<Target, Failure> {
    Ok(match typed(word, &["node", "regexp", "attrib"], "node")? {
        ("regexp", pattern) => Target::Pattern(pattern.into()),
        ("attrib", text) => {
            let (name, value) = pair(text)?;
            Target::Attribute { name: name.into(), value: value.into() }
        }
        (_, node) => Target::Node(node.into()),
    })
}

/// Devices are separated by spaces or commas.
fn parse_devices<S: AsRef<str>>(words: &[S]) -> Vec<String> {
    strings(words.iter().flat_map(|word| word.as_ref().split(',')))
}

/// The usage error for missing arguments, with a hint that shows a complete command.
fn incomplete(context: &mut Context<'_>, words: &[&String]) -> Failure {
    let doc = context.load().ok();
    let nodes = doc.as_ref().map(cib_model::nodes::names).unwrap_or_default();
    let device = doc.as_ref().and_then(|doc| level::device_ids(doc).first().copied());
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
        None => "no fence device is configured yet: pcs stonith create".to_string(),
    };
    context.hint(format!("missing: {}. Try: {next}", missing.join(", ")));
    Failure::USAGE
}

fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (ids, words): (Vec<&String>, Vec<&String>) = words.iter().partition(|word| word.starts_with("id="));
    let [level, target, devices @ ..] = words.as_slice() else { return Err(incomplete(context, &words)) };
    if devices.is_empty() {
        return Err(incomplete(context, &words));
    }
    let new = NewLevel {
        level: level.to_string(),
        target: parse_target(target)?,
        devices: parse_devices(devices),
        id: ids.last().and_then(|word| word.strip_prefix("id=")).map(str::to_string),
    };
    devices_only(context, &new.devices, "")?;
    Ok(level::add(&mut context.env(), &new)?)
}

fn verify(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let found = level::verify(&context.load()?);
    Ok(context.env().settle(found)?)
}

fn is_keyword(word: &str) -> bool {
    matches!(word, "target" | "stonith")
}

/// Parses `target <target>` and `stonith <stonith id>...`.
fn parse_selector(level: Option<&String>, words: &[String]) -> Result<Selector, Failure> {
    let (first, groups) = groups(words, &["target", "stonith"]);
    if !first.is_empty() {
        return Err(Failure::USAGE);
    }
    let empty: Vec<String> =
        groups.iter().filter(|(_, values)| values.is_empty()).map(|(word, _)| format!("'{word}'")).collect();
    if !empty.is_empty() {
        return Err(Failure::usage(format!("Missing value after {}", empty.join(" and "))));
    }
    let target = match joined(&groups, "target").as_slice() {
        [] => None,
        [one] => Some(parse_target(one)?),
        _ => return Err(Failure::usage("At most one target can be specified")),
    };
    Ok(Selector { level: level.cloned(), target, devices: parse_devices(&joined(&groups, "stonith")) })
}

fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [level, rest @ ..] = words else { return Err(Failure::USAGE) };
    // The old syntax has no keywords, so its first argument is either a target or a device.
    let Some((first, others)) = rest.split_first().filter(|(first, _)| !is_keyword(first)) else {
        return Ok(level::remove(&mut context.env(), &parse_selector(Some(level), rest)?)?);
    };
    if others.iter().any(|word| is_keyword(word)) {
        return Err(Failure::USAGE);
    }
    context.deprecated(
        "Syntax 'pcs stonith level delete | remove <level> [<target>] [<stonith id>...]' is deprecated. Write 'target' \
         before the node and 'stonith' before the devices.",
    );
    let level = Some(level.clone());
    let by_target =
        Selector { level: level.clone(), target: Some(parse_target(first)?), devices: parse_devices(others) };
    let by_devices = Selector { level, target: None, devices: parse_devices(rest) };
    Ok(level::remove_or_else(&mut context.env(), &by_target, Some(&by_devices))?)
}

fn clear(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if let [word] = words
        && !is_keyword(word)
    {
        context.deprecated(
            "Syntax 'pcs stonith level clear [<target> | <stonith id(s)>] is deprecated. Write 'target' before a node \
         and 'stonith' before devices.",
        );
        let by_target = Selector { target: Some(parse_target(word)?), ..Selector::default() };
        let by_devices = Selector { devices: parse_devices(words), ..Selector::default() };
        return Ok(level::remove_matching(&mut context.env(), &[by_target, by_devices])?);
    }
    let selector = parse_selector(None, words)?;
    if selector.target.is_some() && !selector.devices.is_empty() {
        return Err(Failure::usage("Only one of 'target' and 'stonith' can be used"));
    }
    Ok(level::remove(&mut context.env(), &selector)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, run};

    fn level_lines(doc: &xml::Document) -> Vec<String> {
        crate::cmd::level_config::lines(doc, crate::dialect::Dialect::V012)
    }

    #[test]
    fn levels_are_added_and_removed() {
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
    fn missing_objects_are_reported() {
        let doc = cib("<primitive id='F' class='stonith' type='fence_x'/>");
        let hint = |doc: &xml::Document, words: &str| {
            let mut sink = crate::report::Kept::default();
            let (options, paths) = (crate::options::Options::default(), admin::Paths::default());
            let store = Box::new(admin::store::MemoryStore(doc.clone()));
            let mut context = Context { options, paths, store, sink: &mut sink, command: "" };
            let words: Vec<String> = words.split_whitespace().map(str::to_string).collect();
            assert_eq!(add(&mut context, &words), Err(Failure::USAGE));
            drop(context);
            match sink.0.as_slice() {
                [crate::report::Message::Hint(hint)] => hint.clone(),
                other => panic!("{other:?}"),
            }
        };
        assert_eq!(
            hint(&doc, "2 nodo2.example.com"),
            "missing: the fence device. Try: pcs stonith level add 2 nodo2.example.com F"
        );
        let all = "missing: the level, the node, the fence device. Try: ";
        assert_eq!(hint(&doc, ""), format!("{all}pcs stonith level add 1 nodo1.example.com F"));
        assert!(hint(&cib(""), "").ends_with("no fence device is configured yet: pcs stonith create"));
    }

    /// As pcs 0.12.3 does it.
    #[test]
    fn the_topology_section_stays_without_levels() {
        let (doc, _) = run(&cib(""), "stonith level clear").unwrap();
        assert!(doc.to_text().contains("<fencing-topology/>"), "{}", doc.to_text());
    }

    /// As pcs 0.11.5 does it.
    #[test]
    fn only_the_named_levels_are_removed() {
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
