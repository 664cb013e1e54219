//! The `description` attribute of resources and other configuration elements.

use cib_model::{find, id};
use xml::{Document, Element};

use super::{invalid, missing};
use crate::{Env, Error, reports};

reports! {
    pub enum DescriptionReport {
        Unsupported { element_id: String, element_type: String } = Other(
            "'{element_id}' is a {element_type}, descriptions are only supported for ACL permission / ACL role / alert / \
             alert recipient / bundle / clone / group / node / resource"
        ),
    }
}

/// The elements other than resources that can have a description.
const DESCRIBED: &[&str] = &["acl_permission", "acl_role", "alert", "node", "recipient"];

fn find_element<'a>(doc: &'a Document, id: &str) -> Result<Element<'a>, Error> {
    let element = id::find(doc, id).ok_or_else(|| missing(doc, id, ""))?;
    let element_type = match element.name() {
        name if find::is_resource(name) || DESCRIBED.contains(&name) => return Ok(element),
        "acl_group" => "ACL group",
        "acl_target" => "ACL user",
        "fencing-level" => "fencing level",
        "resource_set" => "resource set",
        "rsc_colocation" => "colocation constraint",
        "rsc_location" => "location constraint",
        "rsc_order" => "order constraint",
        "rsc_ticket" => "ticket constraint",
        other => other,
    };
    Err(invalid(DescriptionReport::Unsupported { element_id: id.into(), element_type: element_type.into() }))
}

/// The description of an element; empty if it has none.
///
/// # Errors
/// If the element does not exist or cannot have a description.
pub fn description(env: &mut Env<'_>, id: &str) -> Result<String, Error> {
    Ok(find_element(&env.load()?, id)?.attr("description").unwrap_or_default().to_string())
}

/// Sets the description of an element. An empty text removes it.
///
/// # Errors
/// As [`description`], and if the change is refused.
pub fn set_description(env: &mut Env<'_>, id: &str, text: &str) -> Result<(), Error> {
    env.change(|_, doc| {
        let node = find_element(doc, id)?.id();
        if text.is_empty() {
            doc.remove_attr(node, "description");
        } else {
            doc.set_attr(node, "description", text);
        }
        Ok(())
    })
}
