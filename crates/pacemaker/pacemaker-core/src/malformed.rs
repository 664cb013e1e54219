//! What can still be read of an order that cannot be read as a whole, so that whoever waits for its end is told.

use xml::Document;

/// `<rsc_op …><primitive …/></rsc_op>` of a message that is no XML; `None` if it is no order for a resource.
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
    fn the_resource_and_who_waits_are_found() {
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
