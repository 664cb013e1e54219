//! The findings about virtual IPs that do not follow their definition.

use base::text;
use cib_model::vip;
use status::Remedy;
use xml::Document;

use crate::{Code, Finding};

pub(crate) fn findings(cib: &Document) -> Vec<Finding> {
    let mut found = Vec::new();
    for vip in vip::all(cib) {
        let Some(node) = vip.overridden_preference() else { continue };
        let id = vip.id;
        let summary = text!(
            "{id} was moved by hand, and does not return to its preferred node {node}",
            "{id} se movió a mano y no regresa a su nodo preferido, {node}"
        );
        found.push(Finding::notice(Code::LeftOver, vip.leader.id(), summary, Remedy::UndoMove(id.into())));
    }
    found
}
