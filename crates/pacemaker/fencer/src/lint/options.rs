//! Checks the targets of fence devices and levels, and the `pcmk_*` options.

use cib_model::nvset::{self, NvPair, SetKind};
use xml::{Document, Element};

use super::{Fix, Mistake, check_targets};
use crate::device::HOST_CHECKS;
use crate::parameters::{host_map, host_pairs, hosts, seconds, with_semicolons};
use crate::topology::Topology;

/// The options and actions in an agent's metadata.
#[derive(Debug, Clone, Default)]
pub struct AgentMetadata {
    pub options: Vec<String>,
    pub actions: Vec<String>,
}

/// The findings that a configuration change introduces. `nodes` lists the nodes of a CIB, and is empty before the cluster's
/// first start. `agent` fetches a fence agent's metadata.
pub fn new_findings(
    before: &Document,
    after: &Document,
    nodes: impl Fn(&Document) -> Vec<String>,
    agent: impl Fn(&str) -> Option<AgentMetadata>,
) -> Vec<Mistake> {
    let old = findings(before, &nodes(before));

    // The DC enters a member of the ring again if a restored configuration lacks it.
    let mut remaining = nodes(after);
    for node in nodes(before) {
        let state = cib_model::status::node_named(before, &node);
        if !remaining.contains(&node) && state.is_some_and(|state| state.membership().is_present()) {
            remaining.push(node);
        }
    }

    let new = findings(after, &remaining).into_iter().filter(|finding| !old.contains(finding));
    new.chain(unknown_agent_values(before, after, agent)).collect()
}

/// All findings that do not need an agent's metadata.
fn findings(cib: &Document, nodes: &[String]) -> Vec<Mistake> {
    let of_devices = devices(cib).flat_map(|device| of_device(device, nodes));
    check_targets(devices(cib)).into_iter().chain(of_devices).chain(of_levels(cib, nodes)).collect()
}

fn devices(cib: &Document) -> impl Iterator<Item = Element<'_>> {
    let resources = cib.root_element().path(&["configuration", "resources"]);
    let all = resources.into_iter().flat_map(Element::descendants);
    all.filter(|element| element.name() == "primitive" && element.attr("class") == Some("stonith"))
}

/// The parameters of a device that have a value.
pub(super) fn options(device: Element<'_>) -> impl Iterator<Item = (&str, &str)> {
    nvset::own_pairs(device, SetKind::Instance)
        .filter_map(NvPair::entry)
        .filter(|(_, value)| !value.is_empty())
}

fn did_you_mean(near: Option<&str>) -> String {
    near.map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default()
}

fn quoted(items: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let mut all: Vec<String> = items.into_iter().map(|item| format!("'{}'", item.as_ref())).collect();
    all.sort();
    all.join(", ")
}

/// New option and action names that the device's agent does not know, and would reject during fencing.
fn unknown_agent_values(
    before: &Document,
    after: &Document,
    agent: impl Fn(&str) -> Option<AgentMetadata>,
) -> Vec<Mistake> {
    fn words(device: Element<'_>) -> Vec<(&str, &str)> {
        let is_word = |name: &str| {
            name == "pcmk_host_argument" || name.starts_with("pcmk_") && name.ends_with("_action")
        };
        options(device).filter(|(name, _)| is_word(name)).collect()
    }
    let mut found = Vec::new();
    for device in devices(after) {
        let id = device.attr("id").unwrap_or_default();
        let old = devices(before).find(|old| old.attr("id") == Some(id)).map(words).unwrap_or_default();
        let new: Vec<(&str, &str)> = words(device).into_iter().filter(|pair| !old.contains(pair)).collect();
        let kind = device.attr("type").unwrap_or_default();
        // Run the agent only if there is something to check.
        let Some(known) = (!new.is_empty()).then(|| agent(kind)).flatten() else { continue };
        for (name, value) in new {
            let is_option = name == "pcmk_host_argument";
            let known = if is_option { &known.options } else { &known.actions };
            if is_option && value.eq_ignore_ascii_case("none") || known.iter().any(|word| word == value) {
                continue;
            }
            let hint = did_you_mean(base::nearest(value, known.iter().map(String::as_str)));
            let expected = if is_option { "a parameter" } else { "an action" };
            let problem = format!("{name} of '{id}' is '{value}', which is not {expected} of {kind}{hint}");
            found.push(Mistake::new(problem, Fix::Describe { agent: kind.into() }));
        }
    }
    found
}

/// Finds levels that match no node or name no device. The intended node would be fenced by any device, or by none.
fn of_levels(cib: &Document, nodes: &[String]) -> Vec<Mistake> {
    let topology = cib.root_element().path(&["configuration", "fencing-topology"]);
    let levels = topology.into_iter().flat_map(|all| all.children_named("fencing-level"));
    let ids: Vec<&str> = devices(cib).filter_map(|device| device.attr("id")).collect();
    levels.flat_map(|level| of_level(level, nodes, &ids)).collect()
}

fn of_level(level: Element<'_>, nodes: &[String], devices: &[&str]) -> Vec<Mistake> {
    let index = level.attr("index").unwrap_or_default();
    let (whom, target) = match (level.attr("target"), level.attr("target-pattern")) {
        (Some(node), _) => (node, node.to_string()),
        (None, Some(pattern)) => (pattern, format!("'regexp%{pattern}'")),
        // The attribute may be given to a node later.
        (None, None) => return Vec::new(),
    };
    let finding = |problem: &str| Mistake {
        problem: format!("Fencing level {index} for '{whom}' {problem}").into(),
        fix: Fix::RemoveLevel { index: index.into(), target: target.clone() },
    };
    let mut found = Vec::new();
    let mut own = Topology::default();
    let is_read = own.add(level).is_ok();
    if level.attr("target").is_none() && !is_read {
        found.push(finding("is ignored because its pattern is not a valid regular expression"));
    } else if is_read && !nodes.is_empty() && nodes.iter().all(|node| own.of(node, |_, _| false).is_none()) {
        found.push(finding(&format!("matches none of the nodes {}", quoted(nodes))));
    }
    let named = level.attr("devices").unwrap_or_default().split(',').map(str::trim);
    let is_unknown = |name: &&str| !name.is_empty() && !devices.contains(name) && *name != crate::WATCHDOG;
    found.extend(named.filter(is_unknown).map(|name| {
        let hint = did_you_mean(base::nearest(name, devices.iter().copied()));
        finding(&format!("refers to '{name}', which is not a fence device{hint}, so it always fails"))
    }));
    found
}

fn of_device(device: Element<'_>, known: &[String]) -> Vec<Mistake> {
    let id = device.attr("id").unwrap_or_default();
    let value = |wanted: &str| options(device).find(|(name, _)| *name == wanted).map(|(_, value)| value);
    let set = |option: &str, value: &str| Fix::set(id, option, value);
    let (map, bad) = value("pcmk_host_map").map(host_map).unwrap_or_default();
    let listed = value("pcmk_host_list").map(hosts).unwrap_or_default();
    let mut found: Vec<Mistake> = Vec::new();
    let right = value("pcmk_host_map").and_then(with_semicolons).unwrap_or("NODE:PORT;NODE:PORT".into());
    for mapping in bad {
        let problem = format!("pcmk_host_map of '{id}': '{}' is not NODE:PORT and is ignored", mapping.0);
        found.push(Mistake::new(problem, set("pcmk_host_map", &format!("\"{right}\""))));
    }
    // One delay for each node, or one for all.
    let delays = value("pcmk_delay_base").unwrap_or_default().split([';', ' ', '\t']);
    let delayed = delays.filter_map(|part| part.split_once(':')).map(|(node, _)| node.to_string()).collect();
    for (option, names) in [
        ("pcmk_host_map", map.into_keys().collect()),
        ("pcmk_host_list", listed),
        ("pcmk_delay_base", delayed),
    ] {
        found.extend(unknown_nodes(id, option, value(option).unwrap_or_default(), &names, known));
    }
    if let Some(check) = value("pcmk_host_check") {
        if !HOST_CHECKS.iter().any(|word| word.eq_ignore_ascii_case(check)) {
            let problem = format!(
                "pcmk_host_check of '{id}' is '{check}', which is not one of {}, so the device has no targets{}",
                quoted(HOST_CHECKS),
                did_you_mean(base::nearest(check, HOST_CHECKS))
            );
            found.push(Mistake::new(problem, set("pcmk_host_check", "WORD")));
        } else if check.eq_ignore_ascii_case("static-list")
            && value("pcmk_host_map").or(value("pcmk_host_list")).is_none()
        {
            let problem = format!(
                "pcmk_host_check of '{id}' is '{check}', but no host list is set, so the device has no targets"
            );
            found.push(Mistake::new(problem, set("pcmk_host_list", &format!("\"{}\"", known.join(" ")))));
        }
    }
    found.extend(named_twice(id, value("pcmk_host_map").unwrap_or_default()));
    found.extend(options(device).filter_map(|(name, value)| number(id, name, value)));
    found
}

/// If a node is mapped twice, the last port counts. Usually one entry was meant for another node.
fn named_twice(id: &str, map: &str) -> Vec<Mistake> {
    let mut seen: Vec<(String, String)> = Vec::new();
    let mut found = Vec::new();
    for (node, plug) in host_pairs(map).0 {
        let twin = seen.iter().find(|(known, other)| known.eq_ignore_ascii_case(&node) && *other != plug);
        if let Some((_, other)) = twin {
            let map = format!("\"NODE:{other};{node}:{plug}\"");
            let problem =
                format!("pcmk_host_map of '{id}' contains '{node}' twice, so port {other} is ignored");
            found.push(Mistake::new(problem, Fix::set(id, "pcmk_host_map", &map)));
        }
        seen.push((node, plug));
    }
    found
}

/// Names in an option that are not nodes, each with the probable correction.
fn unknown_nodes(id: &str, option: &str, value: &str, names: &[String], known: &[String]) -> Vec<Mistake> {
    let is_named = |node: &&String| names.iter().any(|name| name.eq_ignore_ascii_case(node));
    // A node that the option names already is not a candidate.
    let mut free: Vec<&String> = known.iter().filter(|node| !is_named(node)).collect();
    let is_unknown = |name: &&String| !known.iter().any(|node| node.eq_ignore_ascii_case(name));
    let wrong = names.iter().filter(|_| !known.is_empty()).filter(is_unknown);
    let wrong: Vec<(&String, Option<&str>)> = wrong
        .map(|name| {
            let meant = base::nearest(name, free.iter().map(|node| node.as_str()));
            free.retain(|node| Some(node.as_str()) != meant);
            (name, meant)
        })
        .collect();
    let (nodes, right) = match wrong.iter().all(|(_, meant)| meant.is_some()) {
        true => (String::new(), format!("\"{}\"", renamed(option, value, &wrong))),
        false => (format!("; the nodes are {}", quoted(known)), "…".to_string()),
    };
    let finding = |(name, meant): &(&String, Option<&str>)| {
        let hint = did_you_mean(*meant);
        let problem =
            format!("{option} of '{id}' contains '{name}', which is not a cluster node{hint}{nodes}");
        Mistake::new(problem, Fix::set(id, option, &right))
    };
    wrong.iter().map(finding).collect()
}

/// A host list or map with these node names replaced. Everything else, including ports, is unchanged.
fn renamed(option: &str, value: &str, names: &[(&String, Option<&str>)]) -> String {
    let is_mark = |c: char| ";,:= \t\n".contains(c);
    let (mut text, mut is_plug) = (String::new(), false);
    for part in value.split_inclusive(is_mark) {
        let name = part.trim_end_matches(is_mark);
        let node = names.iter().find(|(wrong, _)| !is_plug && wrong.eq_ignore_ascii_case(name));
        text.push_str(node.and_then(|(_, node)| *node).unwrap_or(name));
        text.push_str(part.get(name.len()..).unwrap_or_default());
        // The ports of one node are separated by commas.
        is_plug =
            option != "pcmk_host_list" && (part.ends_with([':', '=']) || is_plug && part.ends_with(','));
    }
    text
}

/// Finds an invalid duration or number, for which the fencer would silently use the default.
fn number(id: &str, name: &str, value: &str) -> Option<Mistake> {
    let own = name.strip_prefix("pcmk_")?;
    let is_time = |text: &str| seconds(text).is_some();
    let (is_valid, expected, example) = if own == "delay_base" {
        // One delay for all nodes, or one for each node.
        let mut parts = value.split([';', ' ', '\t']).filter(|part| !part.is_empty());
        (parts.all(|part| is_time(part.split_once(':').map_or(part, |(_, time)| time))), "duration", "5s")
    } else if own == "delay_max" || own.ends_with("_timeout") {
        (is_time(value), "duration", "60s")
    } else if own == "action_limit" || own.ends_with("_retries") {
        (value.trim().parse::<i32>().is_ok(), "number", "2")
    } else {
        return None;
    };
    let problem = format!("{name} of '{id}' is '{value}', which is not a {expected} and is ignored");
    (!is_valid).then(|| Mistake::new(problem, Fix::set(id, name, example)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lint::Shell;

    fn cib(resources: &str, levels: &str) -> Document {
        let text = format!(
            "<cib><configuration><resources>{resources}</resources><fencing-topology>{levels}</fencing-topology>\
             </configuration></cib>"
        );
        Document::parse(&text).unwrap()
    }

    fn device(options: &[(&str, &str)]) -> String {
        let pairs = options.iter().map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>"));
        format!(
            "<primitive id='f' class='stonith' type='fence_x'><instance_attributes>{}</instance_attributes></primitive>",
            pairs.collect::<String>()
        )
    }

    fn texts(cib: &Document) -> Vec<String> {
        let nodes = ["nodo1.example.com", "nodo2.example.com"].map(str::to_string);
        findings(cib, &nodes).iter().map(|finding| finding.render(Shell::Pcs)).collect()
    }

    fn lines(options: &[(&str, &str)]) -> Vec<String> {
        texts(&cib(&device(options), ""))
    }

    #[test]
    fn unknown_nodes_are_reported() {
        let fine = [
            ("pcmk_host_map", "nodo1.example.com:1;NODO2.example.com:2"),
            ("pcmk_host_list", "nodo1.example.com"),
        ];
        assert_eq!(lines(&fine), Vec::<String>::new());
        assert_eq!(
            lines(&[("pcmk_host_map", "nodo1.exmaple.com:1 nodo2=nodo2"), ("pcmk_host_list", "nodo3")]),
            [
                "pcmk_host_map of 'f' contains 'nodo1.exmaple.com', which is not a cluster node (did you mean \
                 'nodo1.example.com'?); to fix it: pcs stonith update f pcmk_host_map=\"nodo1.example.com:1 \
                 nodo2.example.com=nodo2\"",
                "pcmk_host_map of 'f' contains 'nodo2', which is not a cluster node (did you mean 'nodo2.example.com'?); to fix it: pcs stonith update f pcmk_host_map=\"nodo1.example.com:1 nodo2.example.com=nodo2\"",
                "pcmk_host_list of 'f' contains 'nodo3', which is not a cluster node; the nodes are 'nodo1.example.com', \
                 'nodo2.example.com'; to fix it: pcs stonith update f pcmk_host_list=…",
            ]
        );
        // The correction must not give one node the port of another.
        let text = lines(&[("pcmk_host_map", "nodo1.example.com:1;nodo9.example.com:2")]).join("");
        assert!(text.ends_with("pcmk_host_map=\"nodo1.example.com:1;nodo2.example.com:2\""), "{text}");
        assert!(lines(&[("pcmk_host_map", "nodo1.example.com")])[0].contains("is not NODE:PORT"));
        let text = lines(&[("pcmk_host_map", "nodo1.example.com:1,nodo2.example.com:2")]).join("");
        assert!(text.ends_with("pcmk_host_map=\"nodo1.example.com:1;nodo2.example.com:2\""), "{text}");
    }

    #[test]
    fn ports_and_delays_of_the_wrong_node() {
        let one = |options: &[(&str, &str)], words: &str| {
            let lines = lines(options);
            assert!(lines.len() == 1 && lines[0].contains(words), "{lines:?}");
        };
        one(
            &[("pcmk_host_map", "nodo1.example.com:1;nodo1.example.com:2")],
            "contains 'nodo1.example.com' twice",
        );
        one(
            &[("pcmk_host_map", "nodo1.example.com:1;nodo2.example.com:1")],
            "pcs stonith update f pcmk_host_map=\"nodo1.example.com:1;nodo2.example.com:PORT\"",
        );
        one(
            &[("pcmk_delay_base", "nodo1:5s")],
            "pcs stonith update f pcmk_delay_base=\"nodo1.example.com:5s\"",
        );
    }

    #[test]
    fn levels_without_targets_or_devices() {
        let level = |whom: &str, devices: &str| {
            let level = format!("<fencing-level id='l' index='2' {whom} devices='{devices}'/>");
            texts(&cib(&device(&[]), &level)).join("\n")
        };
        for (whom, devices, expected) in [
            (
                "target-pattern='nodo['",
                "f",
                "not a valid regular expression; to remove it: pcs stonith level remove 2 target 'regexp%nodo['",
            ),
            (
                "target-pattern='web.*'",
                "f",
                "matches none of the nodes 'nodo1.example.com', 'nodo2.example.com'",
            ),
            ("target='nodo3'", "f", "level remove 2 target nodo3"),
            ("target='nodo1.example.com'", "f,g1", "refers to 'g1', which is not a fence device"),
        ] {
            let text = level(whom, devices);
            assert!(text.contains(expected), "{text}");
        }
        for whom in [
            "target-pattern='nodo[12]'",
            "target='nodo1.example.com'",
            "target-attribute='a' target-value='1'",
        ] {
            assert_eq!(level(whom, "f,watchdog"), "");
        }
    }

    #[test]
    fn names_unknown_to_the_agent() {
        let before = cib(&device(&[("pcmk_off_action", "cut")]), "");
        let after = cib(
            &device(&[
                ("pcmk_off_action", "cut"),
                ("pcmk_reboot_action", "rebot"),
                ("pcmk_host_argument", "prot"),
                ("pcmk_list_action", "list"),
            ]),
            "",
        );
        let agent = |kind: &str| {
            assert_eq!(kind, "fence_x");
            let words = |words: &[&str]| words.iter().map(|word| word.to_string()).collect();
            Some(AgentMetadata { options: words(&["port"]), actions: words(&["reboot", "list"]) })
        };
        let lines: Vec<String> = unknown_agent_values(&before, &after, agent)
            .iter()
            .map(|finding| finding.render(Shell::Pcs))
            .collect();
        assert_eq!(lines.len(), 2, "{lines:?}");
        assert!(
            lines[0].contains("'rebot', which is not an action of fence_x (did you mean 'reboot'?)"),
            "{lines:?}"
        );
        assert!(
            lines[1].contains("'prot', which is not a parameter of fence_x (did you mean 'port'?)"),
            "{lines:?}"
        );
        assert!(unknown_agent_values(&after, &after, agent).is_empty());
    }

    #[test]
    fn ineffective_values_are_reported() {
        for (name, wrong, right) in [
            ("pcmk_host_check", "statik-list", "none"),
            ("pcmk_host_check", "static-list", "dynamic-list"),
            ("pcmk_off_timeout", "abc", "2min"),
            (
                "pcmk_delay_base",
                "nodo1.example.com:x;nodo2.example.com:3",
                "nodo1.example.com:5s;nodo2.example.com:3",
            ),
            ("pcmk_reboot_retries", "often", "3"),
        ] {
            let text = lines(&[(name, wrong)]).join("\n");
            assert!(
                text.starts_with(&format!("{name} of 'f'")) && text.contains("pcs stonith update f"),
                "{text}"
            );
            assert_eq!(lines(&[(name, right)]), Vec::<String>::new());
        }
    }
}
