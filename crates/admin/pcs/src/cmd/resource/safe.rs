//! `pcs resource disable --safe`, `--simulate` and `pcs resource safe-disable`: what else would stop, before it does.

use std::collections::{BTreeMap, BTreeSet};

use admin::Report;
use admin::report::quoted_list;
use cib_model::find;
use xml::Document;

use super::forecast::{self, Forecast};
use super::{Expected, OPERATIONS, change_and_expect, meta};
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};

/// The resources that disabling would affect beyond those asked for. `is_strict`: other resources must not even move.
fn others(after: &Document, asked: &[xml::NodeId], is_strict: bool) -> Result<BTreeSet<String>, Failure> {
    let forecast = Forecast::of(after)?;
    // How often each resource is stopped and not started again, or demoted and not promoted again.
    let mut balance: BTreeMap<String, [i32; 2]> = BTreeMap::new();
    for action in forecast.actions().filter(|action| OPERATIONS.contains(&action.operation)) {
        let [stopped, demoted] = balance.entry(action.resource.to_string()).or_default();
        match action.operation {
            "stop" => *stopped += 1,
            "start" => *stopped -= 1,
            "demote" => *demoted += 1,
            "promote" => *demoted -= 1,
            _ => {}
        }
    }
    let own: BTreeSet<&str> = asked
        .iter()
        .flat_map(|node| find::primitives_in(after, *node).into_iter().chain([*node]))
        .filter_map(|node| after.attr(node, "id"))
        .collect();
    let is_hit = |balance: &[i32; 2]| is_strict || balance.iter().any(|count| *count > 0);
    let others = balance.into_iter().filter(|(id, balance)| !own.contains(id.as_str()) && is_hit(balance));
    Ok(others.map(|(id, _)| id).collect())
}

/// `pcs resource disable` with its options.
pub(super) fn disable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let has = |name: &str| context.options.has(name);
    let wish = (has("--simulate"), has("--safe") || has("--no-strict"));
    let single: Vec<&str> = ["-f", "--simulate", "--wait"].into_iter().filter(|name| has(name)).collect();
    if single.len() > 1 {
        return Err(Failure::usage(format!("Only one of {} can be used", quoted_list(single))));
    }
    let apart = [("--simulate", ["--safe"].as_slice()), ("--safe", &["-f"]), ("--no-strict", &["-f"])];
    for (one, others) in apart {
        let clashing: Vec<&&str> = others.iter().filter(|other| has(other)).collect();
        if has(one) && !clashing.is_empty() {
            return Err(Failure::usage(format!("'{one}' cannot be used with {}", quoted_list(clashing))));
        }
    }
    match wish {
        (true, _) => simulate(context, words),
        (false, true) => safely(context, words),
        (false, false) => meta::disable(context, words),
    }
}

/// `pcs resource safe-disable`: as `disable --safe`.
pub(super) fn safe_disable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if context.force() {
        let others: Vec<&str> =
            ["--no-strict", "--simulate"].into_iter().filter(|name| context.options.has(name)).collect();
        if !others.is_empty() {
            return Err(Failure::usage(format!("'--force' cannot be used with {}", quoted_list(others))));
        }
        context.warn(
            "option '--force' is specified therefore checks for disabling resource safely will be skipped",
        );
        return meta::disable(context, words);
    }
    if context.options.has("--simulate") { simulate(context, words) } else { safely(context, words) }
}

fn ensure_possible(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::usage("You must specify resource(s) to disable"));
    }
    context.need_live()
}

fn tried(
    context: &mut Context<'_>,
    doc: &mut Document,
    words: &[String],
) -> Result<BTreeSet<String>, Failure> {
    let asked = meta::set_disabled(context, doc, words)?;
    others(doc, &asked, !context.options.has("--no-strict"))
}

fn simulate(context: &mut Context<'_>, words: &[String]) -> Outcome {
    ensure_possible(context, words)?;
    let mut doc = context.load()?;
    let others = tried(context, &mut doc, words)?;
    if context.options.has("--brief") {
        context.lines(&others.into_iter().collect::<Vec<_>>());
    } else {
        context.output(forecast::simulation(&doc)?);
    }
    Ok(())
}

fn safely(context: &mut Context<'_>, words: &[String]) -> Outcome {
    ensure_possible(context, words)?;
    // What is saved is the very configuration that was tried.
    change_and_expect(context, words, Expected::Stopped, |context, doc| {
        disable_if_harmless(context, doc, words)
    })
}

fn disable_if_harmless(context: &mut Context<'_>, doc: &mut Document, words: &[String]) -> Outcome {
    let others = tried(context, doc, words)?;
    if others.is_empty() {
        return Ok(());
    }
    let noun = |count: usize| if count == 1 { "resource" } else { "resources" };
    let these = if others.len() == 1 { "this" } else { "these" };
    let issue = Report::new(format!(
        "Disabling specified {} would have an effect on {these} {}: {}",
        noun(words.len()),
        noun(others.len()),
        quoted_list(&others)
    ));
    context.message(Message::Error(crate::report::report_text(&issue)));
    if !context.options.has("--brief") {
        context.info(format!("\nSimulation result:\n{}", forecast::simulation(doc)?));
    }
    context.message(Message::Error(crate::report::CLOSING.into()));
    Err(Failure::Exit(1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::cib;

    /// Pacemaker's digest of an operation without parameters.
    const NO_PARAMETERS: &str = "f2317cad3d54cec5d7d7aa7d0bf35cf8";

    /// Two resources run on a node; one of them needs the other.
    fn pair(constraint: &str) -> Document {
        let resource =
            |id: &str| format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'/>");
        let text = cib(&format!("{}{}", resource("A"), resource("B"))).to_text();
        let ran = |id: &str, call: u32| {
            format!(
                "<lrm_resource id=\"{id}\" class=\"ocf\" provider=\"pacemaker\" type=\"Dummy\"><lrm_rsc_op \
                 id=\"{id}_last_0\" operation_key=\"{id}_start_0\" operation=\"start\" op-digest=\"{NO_PARAMETERS}\" \
                 call-id=\"{call}\" rc-code=\"0\" op-status=\"0\" interval=\"0\" transition-key=\"1:1:0:x\" transition-magic=\"0:0;1:1:0:x\"/></lrm_resource>"
            )
        };
        let status = format!(
            "<status><node_state id=\"1\" uname=\"nodo1.example.com\" in_ccm=\"true\" crmd=\"online\" join=\"member\" \
             expected=\"member\"><lrm id=\"1\"><lrm_resources>{}{}</lrm_resources></lrm></node_state></status>",
            ran("A", 1),
            ran("B", 2)
        );
        let off = "<nvpair id=\"f\" name=\"stonith-enabled\" value=\"false\"/></cluster_property_set>";
        let text = text
            .replace("<cib ", "<cib have-quorum=\"1\" ")
            .replace("<status/>", &status)
            .replace("<constraints/>", &format!("<constraints>{constraint}</constraints>"))
            .replace(
                "<cluster_property_set id=\"cib-bootstrap-options\"/>",
                &format!("<cluster_property_set id=\"cib-bootstrap-options\">{off}"),
            );
        Document::parse(&text).unwrap()
    }

    fn others(constraint: &str) -> Vec<String> {
        let mut doc = pair(constraint);
        let node = find::resource(&doc, "A").unwrap();
        cib_model::nvset::set_meta(&mut doc, node, "target-role", "Stopped");
        let text = forecast::simulation(&doc).unwrap();
        assert!(text.contains("Stop       A"), "{text}");
        super::others(&doc, &[node], true).unwrap().into_iter().collect()
    }

    #[test]
    fn who_needs_the_resource_is_named() {
        assert_eq!(others(""), Vec::<String>::new());
        let needs = "<rsc_colocation id=\"c\" rsc=\"B\" with-rsc=\"A\" score=\"INFINITY\"/>";
        assert_eq!(others(needs), ["B"]);
    }
}
