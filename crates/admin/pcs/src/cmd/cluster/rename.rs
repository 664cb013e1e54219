//! `pcs cluster node rename-cib`: what names a node in the configuration names it anew.

use admin::model::members;
use admin::{Report, Reports};
use xml::{Document, NodeId};

use crate::context::Context;
use crate::report::{Failure, Outcome};

pub(super) fn in_cib(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [old, new] = words else { return Err(Failure::USAGE) };
    if old == new {
        return Err(Failure::issue(Report::new(format!(
            "Unable to rename node '{old}': new name is the same as the current name"
        ))));
    }
    if context.store.is_live() {
        let known = members::in_corosync_conf(&context.paths.corosync_conf).unwrap_or_default();
        let mut issues = Reports::default();
        if !known.contains(new) {
            issues.push(Report::forceable(format!(
                "Node '{new}' is not known to corosync, the node name may be incorrect"
            )));
        }
        if known.contains(old) {
            issues.push(Report::forceable(format!(
                "Node '{old}' is still known to corosync, the node may not have been renamed in corosync.conf yet"
            )));
        }
        context.settle(issues)?;
    }
    context.change(|context, doc| {
        let changes = changes(doc, old, new);
        if changes.is_empty() {
            warn(context, doc);
            context.info("No CIB configuration changes needed for node rename");
            return Ok(());
        }
        for change in changes {
            context.info(format!(
                "{} '{}': {} updated from '{}' to '{}'",
                change.what, change.id, change.part, change.old, change.new
            ));
            doc.set_attr(change.element, change.attribute, &change.new);
        }
        warn(context, doc);
        Ok(())
    })
}

/// An attribute that names the node.
struct Change {
    element: NodeId,
    attribute: &'static str,
    /// What messages call the element that people know.
    what: &'static str,
    id: String,
    part: &'static str,
    old: String,
    new: String,
}

fn changes(doc: &Document, old: &str, new: &str) -> Vec<Change> {
    let configuration = doc.root_element().child("configuration");
    let mut ranked: Vec<(u8, Change)> = Vec::new();
    for element in configuration.into_iter().flat_map(|all| all.descendants()) {
        let has = |name: &str, value: &str| element.attr(name) == Some(value);
        let outer = |levels: usize| {
            let mut at = element;
            for _ in 0..levels {
                at = at.parent().unwrap_or(at);
            }
            at
        };
        let (rank, attribute, what, owner, part) = match element.name() {
            "rsc_location" if has("node", old) => (0, "node", "Location constraint", element, "node"),
            "expression" if has("attribute", "#uname") && has("value", old) => {
                (1, "value", "Rule", outer(1), "#uname expression")
            }
            "fencing-level" if has("target", old) => (2, "target", "Fencing level", element, "target"),
            "fencing-level" if has("target-attribute", "#uname") && has("target-value", old) => {
                (2, "target-value", "Fencing level", element, "target-value for target-attribute=#uname")
            }
            "nvpair" if outer(2).attr("class") == Some("stonith") && has("name", "pcmk_host_list") => {
                (3, "value", "Resource", outer(2), "pcmk_host_list")
            }
            "nvpair" if outer(2).attr("class") == Some("stonith") && has("name", "pcmk_host_map") => {
                (4, "value", "Resource", outer(2), "pcmk_host_map")
            }
            _ => continue,
        };
        let before = element.attr(attribute).unwrap_or_default().to_string();
        let after = match part {
            "pcmk_host_list" => in_list(&before, old, new),
            "pcmk_host_map" => in_map(&before, old, new),
            _ => new.to_string(),
        };
        if after != before {
            let id = owner.attr("id").unwrap_or_default().to_string();
            let change = Change { element: element.id(), attribute, what, id, part, old: before, new: after };
            ranked.push((rank, change));
        }
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, change)| change).collect()
}

/// `a,b,c`
fn in_list(list: &str, old: &str, new: &str) -> String {
    list.split(',').map(|host| if host == old { new } else { host }).collect::<Vec<_>>().join(",")
}

/// `a:1,2;b:3`
fn in_map(map: &str, old: &str, new: &str) -> String {
    let renamed = map.split(';').map(|entry| match entry.split_once(':') {
        Some((host, ports)) if host == old => format!("{new}:{ports}"),
        None if entry == old => new.to_string(),
        _ => entry.to_string(),
    });
    renamed.collect::<Vec<_>>().join(";")
}

/// What may name a node in ways that only people see through.
fn warn(context: &mut Context<'_>, doc: &Document) {
    let configuration = doc.root_element().child("configuration");
    let levels = configuration.and_then(|all| all.child("fencing-topology"));
    for level in levels.into_iter().flat_map(|levels| levels.children()) {
        if let Some(pattern) = level.attr("target-pattern") {
            context.warn(format!(
                "Fencing level '{}' uses target-pattern '{pattern}', which may match the renamed node, check the \
                 pattern and adjust the configuration if necessary",
                level.attr("id").unwrap_or_default()
            ));
        }
    }
    if configuration.and_then(|all| all.child("acls")).is_some_and(|acls| acls.children().next().is_some()) {
        context.warn(
            "ACL rules exist in CIB and may contain references to node names, check the ACL configuration and adjust it \
             if necessary",
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, run};

    #[test]
    fn a_node_is_renamed_wherever_it_is_named() {
        let doc = cib("<primitive id='F' class='stonith' type='fence_x'><instance_attributes id='F-i'>\
             <nvpair id='F-l' name='pcmk_host_list' value='ab,a'/></instance_attributes></primitive>");
        let (doc, _) = run(&doc, "constraint location F prefers nodo1.example.com").unwrap();
        let (doc, said) = run(&doc, "cluster node rename-cib nodo1.example.com n1").unwrap();
        assert!(doc.to_text().contains("node=\"n1\""));
        assert_eq!(said.len(), 1);
        let (doc, _) = run(&doc, "cluster node rename-cib a c").unwrap();
        assert!(doc.to_text().contains("value=\"ab,c\""));
        assert_eq!(in_map("a:1;b:a", "a", "c"), "c:1;b:a");
    }
}
