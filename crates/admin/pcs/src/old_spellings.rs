//! Translates command lines of pcs 0.9 to 0.11, which tutorials and playbooks still use, into the present ones.

use base::shell::quote;

use crate::report::{Message, Sink};

/// The options of `cluster setup` in pcs 0.9 that are now part of a section.
const SETUP_OPTIONS: &[(&str, &[&str])] = &[
    ("totem", &["token", "token_coefficient", "join", "consensus", "miss_count_const", "fail_recv_const"]),
    ("quorum", &["wait_for_all", "auto_tie_breaker", "last_man_standing", "last_man_standing_window"]),
];

/// The arguments in their present form. A warning says what that is.
pub(crate) fn translate(arguments: &[String], sink: &mut dyn Sink) -> Vec<String> {
    let mut arguments = arguments.to_vec();
    let words = word_positions(&arguments);
    let command: Vec<&str> = words.iter().take(2).map(|at| arguments[*at].as_str()).collect();
    let present = match command.as_slice() {
        ["cluster", "auth"] if words.len() > 2 => {
            arguments[words[0]] = "host".into();
            // The present command always authenticates again, and stores the tokens locally.
            arguments.retain(|argument| argument != "--force" && argument != "--local");
            Some("pcs host auth".to_string())
        }
        ["cluster", "setup"] => cluster_setup(&mut arguments),
        ["resource", "create"] => resource_create(&mut arguments, &words),
        ["stonith", "create"] if words.len() > 3 && arguments.iter().any(|one| is_option(one, "--group")) => {
            arguments[words[0]] = "resource".into();
            arguments[words[3]] = format!("stonith:{}", arguments[words[3]].trim_start_matches("stonith:"));
            None
        }
        _ => None,
    };
    if let Some(present) = present {
        sink.take(Message::Deprecation(format!(
            "This syntax is from an older version of pcs. Please use '{present}' instead."
        )));
    }
    arguments
}

fn is_option(argument: &str, name: &str) -> bool {
    argument.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('='))
}

/// The positions of the arguments that are neither options nor their values.
fn word_positions(arguments: &[String]) -> Vec<usize> {
    let is_word = |at: &usize| {
        let is_value =
            at.checked_sub(1).is_some_and(|before| crate::options::takes_value(&arguments[before]));
        !is_value && !arguments[*at].starts_with('-')
    };
    (0..arguments.len()).filter(is_word).collect()
}

/// Removes `NAME VALUE` or `NAME=VALUE`, and returns the value.
fn take_option(arguments: &mut Vec<String>, name: &str) -> Option<String> {
    let at = arguments.iter().position(|argument| is_option(argument, name))?;
    if arguments[at] == name {
        return (at + 1 < arguments.len()).then(|| arguments.drain(at..=at + 1).next_back()).flatten();
    }
    arguments.remove(at).split_once('=').map(|(_, value)| value.into())
}

/// `cluster setup --name <name> <node>[,<address>]... [--transport <type>] [--token <ms>] ...`
fn cluster_setup(arguments: &mut Vec<String>) -> Option<String> {
    let name = take_option(arguments, "--name")?;
    let mut sections = Vec::new();
    if let Some(transport) = take_option(arguments, "--transport") {
        sections.extend(["transport".to_string(), transport]);
    }
    for (section, options) in SETUP_OPTIONS {
        let pair =
            |option: &&str| Some(format!("{option}={}", take_option(arguments, &format!("--{option}"))?));
        let pairs: Vec<String> = options.iter().filter_map(pair).collect();
        if !pairs.is_empty() {
            sections.push(section.to_string());
            sections.extend(pairs);
        }
    }
    let words = word_positions(arguments);
    for &at in words.iter().skip(2).rev() {
        if let Some((node, second)) = arguments[at].split_once(',') {
            let links = [node.to_string(), format!("addr={node}"), format!("addr={second}")];
            arguments.splice(at..=at, links);
        }
    }
    arguments.insert(words.get(1).map_or(arguments.len(), |setup| setup + 1), name);
    arguments.extend(sections);
    Some(format!("pcs {}", Vec::from_iter(arguments.iter().map(|argument| quote(argument))).join(" ")))
}

/// `--clone`, `--master` and `master` have become the keywords `clone` and `promotable`. The clone's options follow them.
fn resource_create(arguments: &mut Vec<String>, words: &[usize]) -> Option<String> {
    const BEFORE_NAME: &[&str] = &["after", "before", "bundle", "clone", "group", "op", "promotable"];
    let agent = *words.get(3)?;
    let is_old = |at: &usize| match arguments[*at].as_str() {
        "--clone" | "--master" => true,
        "master" => *at > agent && words.contains(at) && !BEFORE_NAME.contains(&arguments[at - 1].as_str()),
        _ => false,
    };
    let at = (0..arguments.len()).find(is_old)?;
    let id = arguments[words[2]].clone();
    let is_promotable = arguments.remove(at) != "--clone";
    let at = if at < agent { arguments.len() } else { at };

    let mut clone = vec![if is_promotable { "promotable" } else { "clone" }.to_string()];
    if is_promotable && !arguments.get(at).is_some_and(|next| is_clone_id(next)) {
        clone.push(master_id(&id));
    }
    let present = format!("pcs resource create ... {}", clone.join(" "));
    arguments.splice(at..at, clone);
    Some(present)
}

/// The default id of a master in pcs 0.9, which its scripts go on to name in constraints.
pub(crate) fn master_id(resource: &str) -> String {
    format!("{resource}-master")
}

/// Whether this word, where a clone's options may begin, is the clone's id instead.
pub(crate) fn is_clone_id(word: &str) -> bool {
    !word.contains('=') && !word.starts_with('-') && !matches!(word, "meta" | "op")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::Kept;

    /// The pairs are from the editions of Clusters from Scratch for pcs 0.9 and 0.10, and from pcs(8), "Changes in pcs-0.10".
    #[test]
    fn old_command_lines_become_the_present_ones() {
        for (old, present) in [
            ("cluster auth n1 n2 -u hacluster -p auth --force", "host auth n1 n2 -u hacluster -p auth"),
            ("cluster auth -u hacluster -p secret", "cluster auth -u hacluster -p secret"),
            ("cluster setup --name web n1 n2 --start", "cluster setup web n1 n2 --start"),
            ("cluster setup --start n1,a --name=web", "cluster setup web --start n1 addr=n1 addr=a"),
            (
                "cluster setup --name web n1 --token 5000 --transport udpu --wait_for_all=0",
                "cluster setup web n1 transport udpu totem token=5000 quorum wait_for_all=0",
            ),
            (
                "-f cib resource create A Dummy --clone clone-max=2",
                "-f cib resource create A Dummy clone clone-max=2",
            ),
            ("resource create --master A Stateful a=b", "resource create A Stateful a=b promotable A-master"),
            (
                "resource create A Stateful master notify=true",
                "resource create A Stateful promotable A-master notify=true",
            ),
            ("resource create master Dummy --group master", "resource create master Dummy --group master"),
            ("resource move A --master", "resource move A --master"),
            ("stonith create F fence_x --group G", "resource create F stonith:fence_x --group G"),
        ] {
            let arguments: Vec<String> = old.split(' ').map(str::to_string).collect();
            assert_eq!(translate(&arguments, &mut Kept::default()).join(" "), present);
        }
    }
}
