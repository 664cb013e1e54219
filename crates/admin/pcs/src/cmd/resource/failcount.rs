//! `pcs resource failcount show`: how often resources have failed, as the nodes' attributes count it.

use std::collections::BTreeMap;

use cib_model::nvset;
use xml::Document;

use super::history;
use crate::context::Context;
use crate::report::Outcome;

/// What is counted together: resource, node, and with `--full` operation and interval.
type Key = (String, String, Option<(String, u64)>);

pub(super) fn show(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request = history::Request::parse(words, &["node", "operation", "interval"])?;
    let interval_ms = request.interval_ms()?;
    let doc = context.load()?;
    let is_full = context.options.has("--full");
    let fits = |wanted: &Option<String>, found: &str| wanted.as_ref().is_none_or(|wanted| wanted == found);
    let mut counts: BTreeMap<Key, i64> = BTreeMap::new();
    for (node, name, value) in attributes(&doc) {
        let Some((resource, operation, ms)) = counter(name) else { continue };
        let is_meant = fits(&request.resource, resource)
            && fits(&request.node, node)
            && fits(&request.operation, operation)
            && interval_ms.is_none_or(|wanted| wanted == ms);
        if !is_meant {
            continue;
        }
        let infinity = i64::from(base::INFINITY);
        let count = match value {
            // The time of a failure counts nothing, and still tells of one.
            _ if name.starts_with(LAST_FAILURE) => 0,
            value if value.eq_ignore_ascii_case("INFINITY") => infinity,
            value => value.parse().unwrap_or(1),
        };
        let detail = is_full.then(|| (operation.to_string(), ms));
        let sum = counts.entry((resource.into(), node.into(), detail)).or_default();
        *sum = sum.saturating_add(count).min(infinity);
    }
    if counts.is_empty() {
        context.output(title("No failcounts", request.resource.as_deref(), &request));
        return Ok(());
    }
    let mut lines = Vec::new();
    let (mut last_resource, mut last_node) = (String::new(), String::new());
    for ((resource, node, detail), count) in counts {
        let shown = if count >= i64::from(base::INFINITY) { "INFINITY".into() } else { count.to_string() };
        if resource != last_resource {
            lines.push(title("Failcounts", Some(&resource), &request));
            last_node.clear();
        }
        match detail {
            None => lines.push(format!("  {node}: {shown}")),
            Some((operation, ms)) => {
                if node != last_node {
                    lines.push(format!("  {node}:"));
                }
                lines.push(format!("    {operation} {ms}ms: {shown}"));
            }
        }
        (last_resource, last_node) = (resource, node);
    }
    context.lines(&lines);
    Ok(())
}

/// `Failcounts for operation 'monitor' of resource 'A' on node 'n1'`.
fn title(what: &str, resource: Option<&str>, request: &history::Request) -> String {
    let mut text = what.to_string();
    if let Some(operation) = &request.operation {
        text.push_str(&format!(" for operation '{operation}'"));
        text.extend(request.interval.iter().map(|interval| format!(" with interval '{interval}'")));
    }
    let link = if request.operation.is_some() { "of" } else { "for" };
    text.extend(resource.iter().map(|resource| format!(" {link} resource '{resource}'")));
    text.extend(request.node.iter().map(|node| format!(" on node '{node}'")));
    text
}

/// Node, name and value of all transient attributes.
fn attributes(doc: &Document) -> impl Iterator<Item = (&str, &str, &str)> {
    let states = doc.root_element().child("status").into_iter().flat_map(|s| s.children_named("node_state"));
    states.flat_map(|state| {
        let node = state.attr("uname").unwrap_or_default();
        let sets = state.child("transient_attributes").into_iter().flat_map(|all| all.children());
        sets.flat_map(nvset::in_order).map(move |(name, value)| (node, name, value))
    })
}

const LAST_FAILURE: &str = "last-failure-";

/// Resource, operation and interval of `fail-count-RESOURCE#OPERATION_INTERVAL`. Instances of a clone count together.
fn counter(name: &str) -> Option<(&str, &str, u64)> {
    let rest = name.strip_prefix("fail-count-").or(name.strip_prefix(LAST_FAILURE))?;
    let (resource, rest) = rest.split_once('#').unwrap_or((rest, ""));
    let resource = resource.split_once(':').map_or(resource, |(resource, _)| resource);
    let (operation, interval) = rest.rsplit_once('_').unwrap_or((rest, "0"));
    Some((resource, operation, interval.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use crate::testing::run;

    #[test]
    fn counts_are_told_apart_when_asked() {
        let pair = |name: &str, value: &str| format!("<nvpair id='{name}' name='{name}' value='{value}'/>");
        let text = format!(
            "<cib validate-with='pacemaker-3.9'><configuration><crm_config/><nodes/><resources/><constraints/></configuration>\
             <status><node_state id='1' uname='n1'><transient_attributes id='1'><instance_attributes id='s'>{}{}{}\
             </instance_attributes></transient_attributes></node_state></status></cib>",
            pair("fail-count-A#monitor_20000", "2"),
            pair("fail-count-A#start_0", "INFINITY"),
            pair("fail-count-B#monitor_10000", "1")
        );
        let doc = Document::parse(&text).unwrap();
        let said = |line: &str| {
            let (_, messages) = run(&doc, line).unwrap();
            messages.iter().map(|message| format!("{message:?}")).collect::<String>()
        };
        let all = said("resource failcount");
        assert!(
            all.contains(
                "Failcounts for resource 'A'\\n  n1: INFINITY\\nFailcounts for resource 'B'\\n  n1: 1"
            ),
            "{all}"
        );
        let one = said("resource failcount show A operation=monitor interval=20s");
        assert!(
            one.contains("for operation 'monitor' with interval '20s' of resource 'A'\\n  n1: 2"),
            "{one}"
        );
        let full = said("resource failcount show A --full");
        assert!(full.contains("  n1:\\n    monitor 20000ms: 2\\n    start 0ms: INFINITY"), "{full}");
        assert!(
            said("resource failcount show B operation=start")
                .contains("No failcounts for operation 'start' of")
        );
        assert!(run(&doc, "resource failcount show B interval=10s").is_err());
    }
}
