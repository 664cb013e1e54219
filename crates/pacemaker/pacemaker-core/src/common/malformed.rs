//! Salvages enough of a malformed action request to report its failure to the requester.

use xml::Document;

/// The `<rsc_op …><primitive …/></rsc_op>` of a message that is not valid XML; `None` if it is not a resource action.
pub fn salvage(text: &str) -> Option<Document> {
    let start_tag = |name: &str| {
        let rest = &text[text.find(&format!("<{name} "))?..];
        let tag = &rest[..rest.find('>')?];
        Some(tag.trim_end_matches('/'))
    };
    let order = start_tag("rsc_op")?;
    let resource = start_tag("primitive").map(|tag| format!("{tag}/>")).unwrap_or_default();
    Document::parse(&format!("{order}>{resource}</rsc_op>")).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_resource_and_the_requester_are_salvaged() {
        let text = "<create_request_adv crm_task='lrm_invoke'><crm_xml><rsc_op id='3' operation='start' \
            transition-key='3:1:0:u'><primitive id='w1' class='ocf' type='Dummy'/><attributes my option='x'/>\
            </rsc_op></crm_xml></create_request_adv>";
        assert!(Document::parse(text).is_err());
        let order = salvage(text).unwrap();
        let order = order.root_element();
        assert_eq!(order.attr("transition-key"), Some("3:1:0:u"));
        assert_eq!(order.child("primitive").and_then(|rsc| rsc.attr("id")), Some("w1"));
        assert!(salvage("<ping a b='1'/>").is_none() && salvage("<rsc_op ").is_none());
    }
}
