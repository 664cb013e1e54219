//! Renaming a node wherever the CIB refers to it.

use cib_model::nvset;
use xml::{Document, Element, NodeId};

use super::{conf, rename};
use crate::{Env, Error, Report, Reports, reports};

reports! {
    enum RenameCibReport {
        NewNameUnknown { new_name: String } =
            CibNodeRenameNewNodeNotInCorosync("Corosync has no node '{new_name}'; check the spelling of the new name"),
        OldNameStillKnown { old_name: String } = CibNodeRenameOldNodeInCorosync(
            "Corosync still has a node '{old_name}'; rename it in corosync.conf first"
        ),
        NoChange = CibNodeRenameNoChange("No CIB configuration changes needed for node rename"),
        Updated { element_type: &'static str, element_id: String, attribute_desc: &'static str, old_value: String, new_value: String } =
            CibNodeRenameElementUpdated("{element_type} '{element_id}': {attribute_desc} updated from '{old_value}' to '{new_value}'"),
        PatternMayMatch { level_id: String, pattern: String } = CibNodeRenameFencingLevelPatternExists(
            "Check that target-pattern '{pattern}' of fencing level '{level_id}' still selects the intended \
             nodes after the rename"
        ),
        AclsExist = CibNodeRenameAclsExist(
            "Node names in ACL rules are not updated; check whether a rule uses the old name"
        ),
    }
}

/// # Errors
/// When corosync.conf does not yet have the new name in place of the old one (forceable).
pub fn rename_node_in_cib(env: &mut Env<'_>, old: &str, new: &str) -> Result<(), Error> {
    rename::require_different(old, new)?;
    if env.store.is_live() {
        let known = conf::members(env.paths).unwrap_or_default();
        let mut issues = Reports::default();
        if !known.iter().any(|name| name == new) {
            issues.push(Report::forceable(RenameCibReport::NewNameUnknown { new_name: new.into() }));
        }
        if known.iter().any(|name| name == old) {
            issues.push(Report::forceable(RenameCibReport::OldNameStillKnown { old_name: old.into() }));
        }
        env.settle(issues)?;
    }
    env.change(|env, doc| {
        let changes = changes(doc, old, new);
        let is_unchanged = changes.is_empty();
        for change in changes {
            doc.set_attr(change.element, change.attribute, &change.value);
            env.info(change.report);
        }
        warn_about_indirect_references(env, doc);
        if is_unchanged {
            env.info(RenameCibReport::NoChange);
        }
        Ok(())
    })
}

struct Change {
    element: NodeId,
    attribute: &'static str,
    value: String,
    report: RenameCibReport,
}

/// Grouped by the kind of reference.
fn changes(doc: &Document, old: &str, new: &str) -> Vec<Change> {
    let Some(configuration) = doc.root_element().child("configuration") else { return Vec::new() };
    let mut found = Vec::new();
    let mut add =
        |element: Element<'_>, attribute, value: String, owner: Element<'_>, element_type, attribute_desc| {
            let old_value = element.attr(attribute).unwrap_or_default().to_string();
            if value != old_value {
                let element_id = owner.attr("id").unwrap_or_default().into();
                let report = RenameCibReport::Updated {
                    element_type,
                    element_id,
                    attribute_desc,
                    old_value,
                    new_value: value.clone(),
                };
                found.push(Change { element: element.id(), attribute, value, report });
            }
        };
    let named =
        |name: &'static str| configuration.descendants().filter(move |element| element.name() == name);
    for location in named("rsc_location").filter(|location| location.attr("node") == Some(old)) {
        add(location, "node", new.into(), location, "Location constraint", "node");
    }
    for test in named("expression")
        .filter(|test| test.attr("attribute") == Some("#uname") && test.attr("value") == Some(old))
    {
        add(test, "value", new.into(), test.parent().unwrap_or(test), "Rule", "#uname expression");
    }
    for level in named("fencing-level") {
        if level.attr("target") == Some(old) {
            add(level, "target", new.into(), level, "Fencing level", "target");
        } else if level.attr("target-attribute") == Some("#uname") && level.attr("target-value") == Some(old)
        {
            add(
                level,
                "target-value",
                new.into(),
                level,
                "Fencing level",
                "target-value for target-attribute=#uname",
            );
        }
    }
    for (option, renamed) in
        [("pcmk_host_list", in_list as fn(&str, &str, &str) -> String), ("pcmk_host_map", in_map)]
    {
        for device in configuration.descendants().filter(|element| element.attr("class") == Some("stonith")) {
            for pair in nvset::pairs_below(device).filter(|pair| pair.is_named(option)) {
                add(
                    pair.element(),
                    "value",
                    renamed(pair.value().unwrap_or_default(), old, new),
                    device,
                    "Resource",
                    option,
                );
            }
        }
    }
    found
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

/// Patterns and ACLs may refer to a node in ways that cannot be rewritten automatically.
fn warn_about_indirect_references(env: &mut Env<'_>, doc: &Document) {
    let section =
        |name| doc.root_element().path(&["configuration", name]).into_iter().flat_map(Element::children);
    for level in section("fencing-topology") {
        if let Some(pattern) = level.attr("target-pattern") {
            env.warn(RenameCibReport::PatternMayMatch {
                level_id: level.attr("id").unwrap_or_default().into(),
                pattern: pattern.into(),
            });
        }
    }
    if section("acls").next().is_some() {
        env.warn(RenameCibReport::AclsExist);
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_port_with_the_name_of_the_node_is_not_renamed() {
        assert_eq!(super::in_map("a:1;b:a", "a", "c"), "c:1;b:a");
    }
}
