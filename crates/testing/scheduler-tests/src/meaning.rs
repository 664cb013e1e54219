//! Compares two outputs of `crm_simulate` by meaning, as "What two correct schedulers agree on" in the specification
//! defines it. Action numbers, pseudo-actions, intermediate scores and the reasons in the summary are free.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt::Write;

use xml::{Document, Element};

/// Attributes that list nodes in no particular order.
const NODE_SETS: [&str; 3] =
    ["CRM_meta_notify_all_uname", "CRM_meta_notify_available_uname", "CRM_meta_notify_all_hosts"];

/// `actions` and the two kinds of orderings concern the actions that can be executed. `stalled` concerns those that are in the
/// graph but wait for ever. `reasons` is whether a blocked line of the summary has a reason.
pub const ASPECTS: [&str; 8] =
    ["status", "summary", "reasons", "actions", "lost-orderings", "extra-orderings", "stalled", "scores"];

/// The name of an input that is not in the graph, and therefore never completes.
const NEVER: &str = "never";

/// The aspects that differ, each with the expected (`-`) and the actual (`+`) lines.
pub type Differences = Vec<(&'static str, String)>;

/// An action that has an effect.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Action {
    name: String,
    xml: String,
    /// The names of all such actions that it waits for, directly or not.
    awaited: Vec<String>,
    /// It waits for an input that is not in the graph, or for a loop.
    is_stalled: bool,
}

/// The significant content of one run.
#[derive(Debug, Clone, Default)]
pub struct Meaning {
    /// The warnings, and the cluster before and after the transition.
    status: Vec<String>,
    summary: Vec<String>,
    /// The attributes of the graph.
    settings: String,
    actions: Vec<Action>,
    /// All values that were printed for each score, in order.
    scores: BTreeMap<String, Vec<String>>,
}

impl Meaning {
    /// `report` is the output of `-S`, `scores` that of `-s` and `graph` the file of `-G`.
    pub fn new(report: &str, scores: &str, graph: &Document) -> Meaning {
        let (status, summary) = sections(&without_real_times(report));
        // Pacemaker 3.0.0 has the older name.
        let settings =
            attributes(graph.root_element(), "batch-limit").replace("stonith-timeout", "fencing-timeout");
        let mut settings: Vec<&str> = settings.split(' ').collect();
        settings.sort_unstable();
        let mut meaning = Meaning {
            status,
            summary,
            settings: settings.join(" "),
            actions: actions(graph),
            scores: BTreeMap::new(),
        };
        for (subject, value) in scores.lines().filter_map(final_score) {
            meaning.scores.entry(subject).or_default().push(value.to_string());
        }
        meaning
    }

    pub fn differences_from(&self, expected: &Meaning) -> Differences {
        let texts = [
            difference(&expected.status, &self.status),
            difference(&expected.changes(), &self.changes()),
            if expected.changes() == self.changes() {
                difference(&expected.summary, &self.summary)
            } else {
                String::new()
            },
            difference(&expected.executable(), &self.executable()),
            expected.orderings_missing_in(self),
            self.orderings_missing_in(expected),
            difference(&expected.stalled(), &self.stalled()),
            self.score_difference(expected),
        ];
        ASPECTS.into_iter().zip(texts).filter(|(_, text)| !text.is_empty()).collect()
    }

    fn changes(&self) -> Vec<String> {
        self.summary.iter().map(|line| line.replace("(blocked)", "blocked")).collect()
    }

    fn executable(&self) -> Vec<String> {
        let actions = self.actions.iter().filter(|action| !action.is_stalled);
        actions.map(|action| action.xml.clone()).chain([self.settings.clone()]).collect()
    }

    fn stalled(&self) -> Vec<String> {
        let actions = self.actions.iter().filter(|action| action.is_stalled);
        actions.map(|action| format!("{} after {:?}", action.name, action.awaited)).collect()
    }

    /// The orderings that only this run has, among the actions that both can execute.
    fn orderings_missing_in(&self, other: &Meaning) -> String {
        let executable = other.actions.iter().filter(|action| !action.is_stalled);
        let mut awaited: HashMap<&String, Vec<&[String]>> = HashMap::new();
        for action in executable {
            awaited.entry(&action.name).or_default().push(&action.awaited);
        }

        let mut text = String::new();
        for action in self.actions.iter().filter(|action| !action.is_stalled) {
            let Some(theirs) = awaited.get(&action.name) else { continue };
            for first in &action.awaited {
                if theirs.iter().all(|names| names.binary_search(first).is_err())
                    && awaited.contains_key(first)
                {
                    let _ = writeln!(text, "{first} before {}", action.name);
                }
            }
        }
        text
    }

    /// Where several values are expected for a score, any of them is correct.
    fn score_difference(&self, expected: &Meaning) -> String {
        let mut text = String::new();
        for subject in expected.scores.keys().chain(self.scores.keys()).collect::<BTreeSet<_>>() {
            let [right, found] =
                [expected, self].map(|side| side.scores.get(subject).map_or(&[][..], Vec::as_slice));
            // Pacemaker 3.0.0 also lists the capacity of bundle nodes.
            if found.is_empty()
                && (right == [""] || (subject.contains("-bundle-") && !subject.contains(" on ")))
            {
                continue;
            }
            if found.is_empty() || found.iter().any(|value| !right.contains(value)) {
                let _ = writeln!(text, "{subject}: expected {right:?}, found {found:?}");
            }
        }
        text
    }

    /// A short digest of each aspect. A digest cannot express alternatives, so it has the last value of each score.
    pub fn digests(&self) -> String {
        let scores =
            self.scores.iter().map(|(subject, values)| format!("{subject} {:?}", values.last())).collect();
        let digest = |lines: &Vec<String>| xml::md5_hex(lines.join("\n").as_bytes())[..8].to_string();
        let actions =
            self.actions.iter().map(|action| format!("{} after [{}]", action.xml, action.awaited.join(", ")));
        let mut graph: Vec<String> = actions.chain([self.settings.clone()]).collect();
        graph.sort();
        [&self.status, &self.summary, &graph, &scores].map(digest).join(" ")
    }
}

fn difference(expected: &[String], found: &[String]) -> String {
    let mut text = String::new();
    if expected == found {
        return text;
    }
    let [expected, found] =
        [expected, found].map(|lines| lines.iter().flat_map(|line| [line, "\n"]).collect::<String>());
    for line in base::diff::lines(&expected, &found) {
        if line.change != base::diff::Change::Same {
            let _ = write!(text, "{}{}", line.change.mark(), line.text);
        }
    }
    text
}

/// Replaces timestamps from 2023 to 2033, which come from the clock rather than from the input.
fn without_real_times(mut text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    while let Some(start) = text.bytes().position(|byte| byte.is_ascii_digit()) {
        let (before, rest) = text.split_at(start);
        let (digits, after) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
        out.push_str(before);
        out.push_str(if digits.len() == 10 && ("17".."20").contains(&digits) { "T" } else { digits });
        text = after;
    }
    out + text
}

/// The status lines in order, and the sorted lines of the transition summary, all without white space.
fn sections(report: &str) -> (Vec<String>, Vec<String>) {
    let (mut status, mut summary) = (Vec::new(), Vec::new());
    let mut section = Some(&mut status);
    for line in report.lines().filter(|line| !line.trim().is_empty()) {
        if line.starts_with("Transition Summary") {
            section = Some(&mut summary);
        } else if line.starts_with("Executing Cluster Transition") {
            section = None;
        } else if line.starts_with("Revised Cluster Status") {
            section = Some(&mut status);
        } else if let Some(section) = &mut section {
            let (subject, reason) = line.split_once(" due to ").unwrap_or((line, ""));
            let blocked = reason.ends_with(" (blocked)").then_some("(blocked)");
            section.push(subject.split_whitespace().chain(blocked).collect());
        }
    }
    summary.sort();
    (status, summary)
}

/// The subject and value of a line with a primitive's score, a promotion score or a node's capacity.
fn final_score(line: &str) -> Option<(String, &str)> {
    let line = line.trim_start_matches([' ', '*']);
    if let Some((subject, amounts)) = line.split_once(" capacity:") {
        return Some((subject.to_string(), amounts));
    }
    let (subject, rest) = line.split_once(" score on ")?;
    let subject = if subject.ends_with(" promotion") {
        subject
    } else {
        subject.strip_prefix("pcmk__primitive_assign: ")?
    };
    let (node, value) = rest.rsplit_once(": ")?;
    Some((format!("{subject} on {}", node.split(' ').next()?), value))
}

fn attributes(element: Element<'_>, ignored: &str) -> String {
    let mut pairs = Vec::new();
    for (name, value) in element.attrs().filter(|(name, _)| *name != ignored) {
        let mut words =
            if NODE_SETS.contains(&name) { value.split_whitespace().collect() } else { vec![value] };
        words.sort_unstable();
        pairs.push(format!("{name}=\"{}\"", without_real_times(&words.join(" "))));
    }
    pairs.sort();
    pairs.join(" ")
}

fn canonical(element: Element<'_>, ignored: &str) -> String {
    let mut children: Vec<String> =
        element.children().map(|child| canonical(child, "crm_feature_set")).collect();
    children.sort();
    format!("<{} {}{}>", element.name(), attributes(element, ignored), children.concat())
}

/// The name of an action that has an effect.
fn effective_name(action: Element<'_>) -> Option<String> {
    let has_effect =
        action.name() != "pseudo_event" || action.child("downed").or(action.child("maintenance")).is_some();
    has_effect.then(|| {
        ["operation", "operation_key", "on_node"].map(|name| action.attr(name).unwrap_or("-")).join(" ")
    })
}

/// For each action, whether it ever becomes ready. Inputs beyond the list are not in the graph.
fn completing(inputs: &[Vec<usize>]) -> Vec<bool> {
    let mut completes = vec![false; inputs.len()];
    let mut waiting: Vec<usize> = (0..inputs.len()).collect();
    loop {
        let before = waiting.len();
        waiting.retain(|&action| {
            completes[action] = inputs[action].iter().all(|input| completes.get(*input) == Some(&true));
            !completes[action]
        });
        if waiting.len() == before {
            return completes;
        }
    }
}

fn actions(graph: &Document) -> Vec<Action> {
    let mut actions = Vec::new();
    for synapse in graph.root_element().children_named("synapse") {
        let members = synapse.children_named("action_set").flat_map(Element::children);
        actions.extend(members.map(|action| (synapse, action)));
    }
    let mut positions: HashMap<_, usize> =
        actions.iter().map(|(_, action)| action.attr("id")).zip(0..).collect();
    let mut names: Vec<Option<String>> = actions.iter().map(|(_, action)| effective_name(*action)).collect();
    let mut inputs = vec![Vec::new(); actions.len()];
    for ((synapse, _), inputs) in actions.iter().zip(&mut inputs) {
        for input in synapse.children_named("inputs").flat_map(Element::children).flat_map(Element::children)
        {
            inputs.push(*positions.entry(input.attr("id")).or_insert_with(|| {
                names.push(Some(NEVER.to_string()));
                names.len() - 1
            }));
        }
    }
    let completes = completing(&inputs);
    let mut effective = Vec::new();
    for (position, (_, action)) in
        actions.iter().enumerate().filter(|(position, _)| names[*position].is_some())
    {
        let (mut seen, mut queue, mut awaited) =
            (vec![false; names.len()], inputs[position].clone(), Vec::new());
        while let Some(first) = queue.pop() {
            if !std::mem::replace(&mut seen[first], true) {
                awaited.extend(names[first].clone());
                queue.extend(inputs.get(first).into_iter().flatten());
            }
        }
        awaited.sort_unstable();
        let name = names[position].clone().unwrap_or_default();
        effective.push(Action {
            name,
            xml: canonical(*action, "id"),
            awaited,
            is_stalled: !completes[position],
        });
    }
    effective.sort();
    effective
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A graph of actions, each with its element, number, operation and input.
    fn graph(actions: &[(&str, u32, &str, Option<u32>)]) -> Meaning {
        let mut text = String::from("<transition_graph>");
        for (element, id, operation, input) in actions {
            let input = input.map(|id| format!("<trigger><rsc_op id='{id}'/></trigger>")).unwrap_or_default();
            text += &format!(
                "<synapse><action_set><{element} id='{id}' operation='{operation}'/></action_set><inputs>{input}</inputs></synapse>"
            );
        }
        Meaning::new("", "", &Document::parse(&(text + "</transition_graph>")).expect("well-formed"))
    }

    #[test]
    fn graphs_differ_in_orderings_but_not_in_numbers_or_pseudo_actions() {
        let direct = graph(&[("rsc_op", 1, "stop", None), ("rsc_op", 2, "start", Some(1))]);
        let indirect = |input| {
            graph(&[
                ("rsc_op", 7, "start", Some(8)),
                ("pseudo_event", 8, "stopped", input),
                ("rsc_op", 9, "stop", None),
            ])
        };
        assert_eq!(indirect(Some(9)).differences_from(&direct), []);
        assert_ne!(indirect(None).differences_from(&direct), []);
        assert_ne!(indirect(Some(99)).differences_from(&indirect(None)), []);
    }

    #[test]
    fn any_expected_value_of_a_score_is_correct() {
        let scores = |values: &[i32]| {
            let lines = values
                .iter()
                .map(|value| format!("pcmk__primitive_assign: r allocation score on n: {value}\n"));
            Meaning::new("", &lines.collect::<String>(), &Document::new("transition_graph"))
        };
        assert_eq!(scores(&[1]).differences_from(&scores(&[1, 2])), []);
        assert_ne!(scores(&[3]).differences_from(&scores(&[1, 2])), []);
        assert_ne!(scores(&[]).differences_from(&scores(&[1])), []);
        assert_ne!(scores(&[1]).differences_from(&scores(&[])), []);
    }

    #[test]
    fn a_summary_line_loses_its_reason_but_stays_blocked() {
        let (_, summary) = sections(
            "Transition Summary:\n * Stop b ( n )  due to x (blocked)\n * Start a ( n )  due to y\n",
        );
        assert_eq!(summary, ["*Starta(n)", "*Stopb(n)(blocked)"]);
    }
}
