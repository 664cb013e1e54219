//! Parses device parameters: hosts, ports, delays and timeouts.

use std::collections::BTreeMap;

use base::FenceAction;

/// Parameters by name.
pub type Parameters = BTreeMap<String, String>;

const SEPARATORS: [char; 6] = [',', ';', ' ', '\t', '\n', '\r'];

/// Splits a host list: `pcmk_host_list`, or the output of an agent's `list` action (`plug,alias,status` or one per line).
/// Port status words are skipped.
pub fn hosts(text: &str) -> Vec<String> {
    let text = text.replace("\\n", "\n");
    // Some agents also print warnings about unknown parameters, or a notice that listing is unsupported.
    let is_talk = |line: &&str| {
        line.contains("invalid") || line.contains("variable") || line.trim_start().starts_with("NOTICE:")
    };
    let lines = text.lines().filter(|line| !is_talk(line));
    let words = lines.flat_map(|line| line.split(SEPARATORS)).map(str::trim).filter(|word| !word.is_empty());
    let is_state = |word: &str| ["on", "off"].iter().any(|state| word.eq_ignore_ascii_case(state));
    words.filter(|word| !is_state(word)).map(str::to_string).collect()
}

/// A mapping that cannot be read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BadMapping(pub String);

/// Parses `pcmk_host_map`, lowercasing node names. If a node appears twice, the last port wins.
pub fn host_map(text: &str) -> (BTreeMap<String, String>, Vec<BadMapping>) {
    let (pairs, bad) = host_pairs(text);
    (pairs.into_iter().map(|(node, plug)| (node.to_ascii_lowercase(), plug)).collect(), bad)
}

/// The nodes and ports of a `pcmk_host_map` as written: `node:port;node:port`. Any character in a port can be escaped with
/// `\`.
pub fn host_pairs(text: &str) -> (Vec<(String, String)>, Vec<BadMapping>) {
    let mut pairs = Vec::new();
    let mut bad = Vec::new();
    let mut parts = vec![String::new()];
    let mut chars = text.chars().chain([';']);
    while let Some(mark) = chars.next() {
        match (mark, parts.last_mut()) {
            ('\\', Some(part)) => part.extend(chars.next()),
            (':' | '=', _) => parts.push(String::new()),
            (';' | ' ' | '\t', _) => match std::mem::replace(&mut parts, vec![String::new()]).as_slice() {
                [node, plug] if !node.is_empty() && !plug.is_empty() => {
                    pairs.push((node.clone(), plug.clone()));
                }
                [part] if part.is_empty() => {}
                // More than two parts: the wrong separator was used between nodes.
                parts => bad.push(BadMapping(parts.join(":"))),
            },
            (other, Some(part)) => part.push(other),
            (_, None) => {}
        }
    }
    (pairs, bad)
}

/// Renames a node in a list that [`hosts`] reads, and keeps the separators. Case is ignored, as for a fencing target.
pub fn rename_in_list(list: &str, old: &str, new: &str) -> String {
    let rename = |entry: &str| {
        let name = entry.trim_end_matches(SEPARATORS).trim();
        if !name.is_empty() && name.eq_ignore_ascii_case(old) {
            entry.replacen(name, new, 1)
        } else {
            entry.to_string()
        }
    };
    let lines: Vec<String> =
        list.split("\\n").map(|line| line.split_inclusive(SEPARATORS).map(rename).collect()).collect();
    lines.join("\\n")
}

/// Renames a node in a map that [`host_map`] reads, and keeps the ports and separators.
pub fn rename_in_map(map: &str, old: &str, new: &str) -> String {
    let mut renamed = String::new();
    let mut start = 0;
    let mut unescaped = String::new();
    let mut is_port = false;

    let mut chars = map.char_indices().chain([(map.len(), ';')]);
    while let Some((at, mark)) = chars.next() {
        match mark {
            '\\' if at + 1 < map.len() => unescaped.extend(chars.next().map(|(_, escaped)| escaped)),
            ':' | '=' | ';' | ' ' | '\t' => {
                let is_old = !is_port && start < at && unescaped.eq_ignore_ascii_case(old);
                renamed.push_str(if is_old { new } else { &map[start..at] });
                if at < map.len() {
                    renamed.push(mark);
                }

                start = at + 1;
                unescaped.clear();
                is_port = matches!(mark, ':' | '=');
            }
            other => unescaped.push(other),
        }
    }
    renamed
}

/// Corrects a `pcmk_host_map` that uses commas instead of semicolons: `n1:1,n2:2,3` becomes `n1:1;n2:2,3`.
pub fn with_semicolons(map: &str) -> Option<String> {
    let mut mappings: Vec<String> = Vec::new();
    for part in map.split([',', ';', ' ', '\t']).filter(|part| !part.is_empty()) {
        match (part.contains([':', '=']), mappings.last_mut()) {
            (true, _) => mappings.push(part.to_string()),
            // A further port of the same node.
            (false, Some(last)) => last.extend([",", part]),
            (false, None) => return None,
        }
    }
    let right = mappings.join(";");
    let (pairs, bad) = host_pairs(&right);
    (bad.is_empty() && pairs.len() > 1 && !host_pairs(map).1.is_empty()).then_some(right)
}

/// Parses an interval as whole seconds, rounding up.
pub fn seconds(text: &str) -> Option<i64> {
    let ms = base::configured_interval_ms(text)?;
    i64::try_from(ms.div_ceil(1000)).ok().map(|s| s.min(i64::from(i32::MAX)))
}

/// Whether an action takes a node out of service. Actions are kept as names, because a client may request any action of an
/// agent, and expects the same spelling in the result.
pub fn is_fencing(action: &str) -> bool {
    FenceAction::parse(action).is_some_and(FenceAction::is_fencing)
}

pub fn is_unfencing(action: &str) -> bool {
    FenceAction::parse(action) == Some(FenceAction::On)
}

pub fn is_reboot(action: &str) -> bool {
    FenceAction::parse(action) == Some(FenceAction::Reboot)
}

/// Fence agent actions that leave the node running, whatever their result.
const HARMLESS: [&str; 9] =
    ["on", "enable", "status", "monitor", "list", "list-status", "metadata", "manpage", "validate-all"];

/// The value of `pcmk_ACTION_action` if it replaces a fencing action with one that does not fence, and would thus report
/// false success.
pub fn non_fencing_action<'a>(parameters: &'a Parameters, action: &str) -> Option<&'a str> {
    if !is_fencing(action) {
        return None;
    }
    let word = parameters.get(&format!("pcmk_{action}_action"))?;
    HARMLESS.iter().any(|harmless| harmless.eq_ignore_ascii_case(word.trim())).then_some(word)
}

/// Turns the deprecated `action` parameter into `pcmk_reboot_action` and `pcmk_off_action`, as Pacemaker 2 does. A device
/// with `action=off` must leave its target off. `reboot` and words that fence nothing are ignored, as in Pacemaker 3.
pub fn map_action(parameters: &mut Parameters) {
    let Some(word) = parameters.get("action").cloned() else { return };
    if word.is_empty()
        || is_reboot(&word)
        || HARMLESS.iter().any(|harmless| harmless.eq_ignore_ascii_case(word.trim()))
    {
        return;
    }
    for name in ["pcmk_reboot_action", "pcmk_off_action"] {
        parameters.entry(name.to_string()).or_insert_with(|| word.clone());
    }
}

/// `pcmk_delay_base`, which may differ by target: `node1:5s;node2:0`.
pub fn delay_base_s(parameters: &Parameters, action: &str, target: Option<&str>) -> i64 {
    if !is_fencing(action) {
        return 0;
    }
    let Some(text) = parameters.get("pcmk_delay_base") else { return 0 };
    let of_target = |target: &str| {
        let mappings = text.split([';', ' ', '\t']).filter_map(|mapping| mapping.split_once(':'));
        let mut fitting = mappings.filter(|(node, _)| node.eq_ignore_ascii_case(target));
        fitting.next().map(|(_, delay)| delay)
    };
    seconds(target.and_then(of_target).unwrap_or(text)).unwrap_or(0)
}

pub fn delay_max_s(parameters: &Parameters, action: &str) -> i64 {
    if !is_fencing(action) {
        return 0;
    }
    let text = parameters.get("pcmk_delay_max");
    text.and_then(|text| seconds(text)).unwrap_or(0)
}

/// `pcmk_ACTION_timeout`; zero counts as unset.
pub fn timeout_s(parameters: &Parameters, action: &str) -> Option<i64> {
    parameters.get(&format!("pcmk_{action}_timeout")).and_then(|text| seconds(text)).filter(|s| *s > 0)
}

/// Maximum concurrent actions on a device; `None` if unlimited.
pub fn action_limit(parameters: &Parameters) -> Option<usize> {
    let limit = parameters.get("pcmk_action_limit").and_then(|text| text.trim().parse::<i64>().ok());
    match limit {
        None | Some(0) => Some(1),
        Some(limit) => usize::try_from(limit).ok(),
    }
}

/// Whether a parameter is for the fencer and not for the agent.
pub fn is_own(name: &str) -> bool {
    if matches!(name, "provides" | "stonith-timeout" | "crm_feature_set") || name.starts_with("CRM_meta_") {
        return true;
    }
    let Some(rest) = name.strip_prefix("pcmk_") else { return false };
    let known =
        ["action_limit", "delay_base", "delay_max", "host_argument", "host_check", "host_list", "host_map"];
    known.contains(&rest) || ["_action", "_timeout", "_retries"].iter().any(|end| rest.ends_with(end))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_deprecated_action_parameter_is_mapped() {
        let words = |given: &[(&str, &str)]| {
            let mut parameters =
                given.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
            map_action(&mut parameters);
            ["reboot", "off"]
                .map(|action| parameters.remove(&format!("pcmk_{action}_action")).unwrap_or(action.into()))
        };
        assert_eq!(words(&[("action", "off")]), ["off", "off"]);
        assert_eq!(words(&[("action", "poweroff")]), ["poweroff", "poweroff"]);
        assert_eq!(words(&[("action", "off"), ("pcmk_reboot_action", "cycle")]), ["cycle", "off"]);
        for ignored in ["", "reboot", "status"] {
            assert_eq!(words(&[("action", ignored)]), ["reboot", "off"]);
        }
    }

    fn of(pairs: &[(&str, &str)]) -> Parameters {
        pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
    }

    #[test]
    fn lists_of_hosts() {
        for text in ["a b c", "a,b,c", "a;b;c", "a\nb\nc\n", " a ,b; c", "a,b,ON\nc,off"] {
            assert_eq!(hosts(text), ["a", "b", "c"], "{text}");
        }
        assert_eq!(hosts("p1\\np2"), ["p1", "p2"]);
        // fence_ipmilan of fence-agents 4.12.
        assert!(hosts("NOTICE: List option is not working on this device yet\n").is_empty());
    }

    #[test]
    fn a_typing_error_in_a_map_is_found() {
        let (map, bad) = host_map("Nodo1:3;nodo2=4,5 nodo3 :7 x:");
        assert_eq!(
            map.into_iter().collect::<Vec<_>>(),
            [("nodo1".into(), "3".into()), ("nodo2".into(), "4,5".into())]
        );
        assert_eq!(bad, ["nodo3", ":7", "x:"].map(|text| BadMapping(text.into())));
        let (map, bad) = host_map("nodo1:1,nodo2:2");
        assert_eq!((map.len(), bad), (0, vec![BadMapping("nodo1:1,nodo2:2".into())]));
        let (map, bad) = host_map("nodo1:Rack\\ 3\\:7;nodo2:8");
        assert_eq!((map["nodo1"].as_str(), map["nodo2"].as_str(), bad.len()), ("Rack 3:7", "8", 0));
    }

    #[test]
    fn commas_for_semicolons_are_understood() {
        assert_eq!(with_semicolons("n1:1,n2:2,3").as_deref(), Some("n1:1;n2:2,3"));
        assert_eq!(with_semicolons("n1:1;n2:2,n3:3").as_deref(), Some("n1:1;n2:2;n3:3"));
        for other in ["n1:1;n2:2,3", "n1,n2:2", "n1:1", "n1", "n1:1,n2:"] {
            assert_eq!(with_semicolons(other), None, "{other}");
        }
    }

    #[test]
    fn delays_may_differ_by_target() {
        let parameters = of(&[("pcmk_delay_base", "n1:5s;n2:1min"), ("pcmk_delay_max", "1500ms")]);
        let base = |action, target| delay_base_s(&parameters, action, target);
        assert_eq!(
            [base("off", Some("N1")), base("reboot", Some("n2")), base("off", Some("n3"))],
            [5, 60, 0]
        );
        assert_eq!((base("on", Some("n1")), delay_max_s(&parameters, "off")), (0, 2));
        assert_eq!(delay_base_s(&of(&[("pcmk_delay_base", "3")]), "off", Some("n1")), 3);
    }

    /// Debian's pacemaker-fenced treats zero as no limit; an agent could never finish within a zero timeout.
    #[test]
    fn a_zero_timeout_is_not_a_limit() {
        let parameters = of(&[("pcmk_off_timeout", "0"), ("pcmk_on_timeout", "3s")]);
        assert_eq!([timeout_s(&parameters, "off"), timeout_s(&parameters, "on")], [None, Some(3)]);
    }

    #[test]
    fn fencer_options_are_not_passed_to_agents() {
        for name in
            ["pcmk_host_map", "pcmk_off_timeout", "pcmk_reboot_action", "CRM_meta_timeout", "provides"]
        {
            assert!(is_own(name), "{name}");
        }
        for name in ["ip", "pcmk_x", "plug", "password"] {
            assert!(!is_own(name), "{name}");
        }
    }
}
