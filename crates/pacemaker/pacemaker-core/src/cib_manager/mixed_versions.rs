//! Rejects changes that an older upstream Pacemaker in the cluster could not read. That node would keep its old
//! configuration, and report it only in its log.

use xml::{Document, Element};

use crate::common::Shared;

/// The details of the refusal, if a member could not read the result of a change.
pub(crate) fn unreadable_elsewhere(shared: &Shared, change: &Document) -> Option<Document> {
    let schema = cib::message::changes_in(change.root_element()).filter_map(wanted_schema).last()?;
    if shared.cib.root_element().attr("validate-with") == Some(schema) {
        return None;
    }
    let members = shared.controller.foreign_members(&shared.cib);
    let (node, feature_set) = members.into_iter().find(|(_, set)| !controller::can_read(set, schema))?;
    let message = format!(
        "validate-with='{schema}' is not supported by Pacemaker on {node} (feature set \
         {feature_set}), which would keep its old configuration: upgrade {node} first, or use \
         validate-with='{}'",
        base::CURRENT_SCHEMA
    );
    let mut details = Document::new("failed");
    let root = details.root();
    details.append_with(root, "fault", &[("message", &message)]);
    Some(details)
}

/// The schema that a change names for the whole CIB, as a new root or as a step of a patch.
fn wanted_schema(change: Element<'_>) -> Option<&str> {
    let data = change.child("cib_calldata")?.children().next()?;
    if data.name() == "cib" {
        return data.attr("validate-with");
    }
    let mut steps = data.descendants().filter(|step| step.name() == "change-attr");
    steps.find(|step| step.attr("name") == Some("validate-with"))?.attr("value")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schema_is_found_in_every_kind_of_change() {
        let of = |data: &str| {
            let text = format!("<cib_command cib_op='x'><cib_calldata>{data}</cib_calldata></cib_command>");
            wanted_schema(Document::parse(&text).unwrap().root_element()).map(str::to_string)
        };
        assert_eq!(of("<cib validate-with='pacemaker-4.0'/>").as_deref(), Some("pacemaker-4.0"));
        let patch = "<diff format='2'><change operation='modify' path='/cib'><change-list>\
                     <change-attr name='epoch' operation='set' value='9'/>\
                     <change-attr name='validate-with' operation='set' value='pacemaker-4.0'/>\
                     </change-list></change></diff>";
        assert_eq!(of(patch).as_deref(), Some("pacemaker-4.0"));
        assert_eq!(of("<resources/>"), None);
    }
}
