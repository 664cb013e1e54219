//! Renaming a node wherever the CIB refers to it.

use cib_model::nvset::NvPair;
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
        let known = conf::members_if_any(env.paths)?;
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
        let elements = doc.root_element().child("configuration").into_iter().flat_map(Element::descendants);
        let mut changes: Vec<Change> = elements.filter_map(|element| Change::of(element, old, new)).collect();
        changes.sort_by_key(|change| change.mention);

        let is_unchanged = changes.is_empty();
        for change in changes {
            doc.set_attr(change.element, change.mention.attribute(), &change.value);
            env.info(change.report);
        }
        warn_about_indirect_references(env, doc);
        if is_unchanged {
            env.info(RenameCibReport::NoChange);
        }
        Ok(())
    })
}

/// The ways in which the configuration names a node, in the order in which changes are reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mention {
    Location,
    Expression,
    LevelTarget,
    LevelValue,
    HostList,
    HostMap,
}

impl Mention {
    /// How this element may name a node, and the object to which a user would attribute that.
    fn of(element: Element<'_>) -> Option<(Mention, Element<'_>)> {
        let is_uname = |attribute| element.attr(attribute) == Some("#uname");
        let fence_device = || {
            std::iter::successors(element.parent(), |above| above.parent())
                .find(|above| above.attr("class") == Some("stonith"))
        };
        Some(match (element.name(), element.attr("name")) {
            ("rsc_location", _) => (Mention::Location, element),
            ("expression", _) if is_uname("attribute") => (Mention::Expression, element.parent()?),
            ("fencing-level", _) if is_uname("target-attribute") => (Mention::LevelValue, element),
            ("fencing-level", _) => (Mention::LevelTarget, element),
            (NvPair::ELEMENT, Some("pcmk_host_list")) => (Mention::HostList, fence_device()?),
            (NvPair::ELEMENT, Some("pcmk_host_map")) => (Mention::HostMap, fence_device()?),
            _ => return None,
        })
    }

    /// The XML attribute that contains the name.
    fn attribute(self) -> &'static str {
        match self {
            Mention::Location => "node",
            Mention::LevelTarget => "target",
            Mention::LevelValue => "target-value",
            Mention::Expression | Mention::HostList | Mention::HostMap => "value",
        }
    }

    /// What a report calls the object and the setting.
    fn labels(self) -> (&'static str, &'static str) {
        match self {
            Mention::Location => ("Location constraint", "node"),
            Mention::Expression => ("Rule", "#uname expression"),
            Mention::LevelTarget => ("Fencing level", "target"),
            Mention::LevelValue => ("Fencing level", "target-value for target-attribute=#uname"),
            Mention::HostList => ("Resource", "pcmk_host_list"),
            Mention::HostMap => ("Resource", "pcmk_host_map"),
        }
    }

    /// The value with the new name in place of the old one.
    fn renamed(self, value: &str, old: &str, new: &str) -> String {
        match self {
            Mention::HostList => fencer::rename_in_list(value, old, new),
            Mention::HostMap => fencer::rename_in_map(value, old, new),
            _ if value == old => new.into(),
            _ => value.into(),
        }
    }
}

struct Change {
    element: NodeId,
    mention: Mention,
    value: String,
    report: RenameCibReport,
}

impl Change {
    /// `None` if the element does not name the node.
    fn of(element: Element<'_>, old: &str, new: &str) -> Option<Change> {
        let (mention, object) = Mention::of(element)?;
        let before = element.attr(mention.attribute())?;
        let value = mention.renamed(before, old, new);
        if value == before {
            return None;
        }

        let (element_type, attribute_desc) = mention.labels();
        let report = RenameCibReport::Updated {
            element_type,
            element_id: object.attr("id").unwrap_or_default().into(),
            attribute_desc,
            old_value: before.into(),
            new_value: value.clone(),
        };
        Some(Change { element: element.id(), mention, value, report })
    }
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
    fn a_node_is_renamed_in_every_form_of_host_list() {
        for (before, after) in [
            ("a b", "c b"),
            ("b, a", "b, c"),
            ("b;a", "b;c"),
            ("ab\tA\r\nba", "ab\tc\r\nba"),
            (r"b\na", r"b\nc"),
            ("", ""),
        ] {
            assert_eq!(super::Mention::HostList.renamed(before, "a", "c"), after);
        }
    }

    #[test]
    fn a_node_is_renamed_in_every_form_of_host_map() {
        for (before, after) in [
            ("a=1", "c=1"),
            ("b:1 a:2", "b:1 c:2"),
            ("ab:1,a;\tA=a;", "ab:1,a;\tc=a;"),
            (r"b:x\ a;\a:2", r"b:x\ a;c:2"),
            (r"b:x\\ a:2", r"b:x\\ c:2"),
            (r"a\:b:1", r"a\:b:1"),
        ] {
            assert_eq!(super::Mention::HostMap.renamed(before, "a", "c"), after);
        }
    }

    #[test]
    fn a_port_with_the_name_of_the_node_is_not_renamed() {
        assert_eq!(super::Mention::HostMap.renamed("a:1;b:a", "a", "c"), "c:1;b:a");
    }
}
