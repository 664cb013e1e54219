//! `pcs resource failcount show`.

use std::collections::BTreeMap;

use admin::resource::{self, FailCount, OperationFilter};

use super::history;
use crate::context::Context;
use crate::report::Outcome;

/// Fail counts are summed by resource and node, and with `--full` also by operation and interval.
type Key = (String, String, Option<(String, u64)>);

pub(super) fn show(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (selection, filter) = history::parse(context, words, &["node", "operation", "interval"])?;
    let (id, node) = (selection.id.as_deref(), selection.node.as_deref());
    let title = |what: &str, resource: Option<&str>| title(what, resource, node, &filter);
    let mut counts: BTreeMap<Key, i64> = BTreeMap::new();
    for found in resource::fail_counts(&mut context.env(), id, node, &filter)? {
        let FailCount { resource, node, operation, interval_ms, count } = found;
        let detail = context.options.has("--full").then_some((operation, interval_ms));
        let sum = counts.entry((resource, node, detail)).or_default();
        *sum = sum.saturating_add(count).min(base::INFINITY.into());
    }
    if counts.is_empty() {
        context.output(title("No failcounts", id));
        return Ok(());
    }
    let mut lines = Vec::new();
    let (mut last_resource, mut last_node) = (String::new(), String::new());
    for ((resource, node, detail), count) in counts {
        let shown = if count >= i64::from(base::INFINITY) { "INFINITY".into() } else { count.to_string() };
        if resource != last_resource {
            lines.push(title("Failcounts", Some(&resource)));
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
fn title(what: &str, resource: Option<&str>, node: Option<&str>, filter: &OperationFilter) -> String {
    let mut text = what.to_string();
    if let Some(operation) = &filter.name {
        text.push_str(&format!(" for operation '{operation}'"));
        text.extend(filter.interval.iter().map(|interval| format!(" with interval '{interval}'")));
    }
    let link = if filter.name.is_some() { "of" } else { "for" };
    text.extend(resource.iter().map(|resource| format!(" {link} resource '{resource}'")));
    text.extend(node.iter().map(|node| format!(" on node '{node}'")));
    text
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use crate::testing::run;

    #[test]
    fn fail_counts_can_be_filtered() {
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
