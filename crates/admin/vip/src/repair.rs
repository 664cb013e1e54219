//! Enables the parts of a virtual IP that are disabled, as in a checkpoint from the middle of its removal.

use admin::Error;
use cib_model::resource::Kind;
use cib_model::vip;
use xml::Document;

use super::edit::{Edit, Primitive};
use super::pairs;

/// Makes the edits in `cib`, and returns each with the id of its resource.
pub(super) fn enable_parts(cib: &mut Document, id: &str) -> Result<Vec<(String, Edit)>, Error> {
    let mut disabled = Vec::new();
    for vip in vip::all(cib).iter().filter(|vip| vip.id == id) {
        let parts =
            vip.members.iter().map(|(_, part)| *part).chain(vip.checks.iter().map(|check| check.resource));
        // A group around a part is the administrator's, but its clone is not.
        let resources =
            parts.flat_map(|part| [Some(part), part.parent().filter(|parent| parent.is(Kind::Clone))]);
        disabled.extend(resources.flatten().filter(|one| one.is_disabled()).map(|one| one.id().to_string()));
    }

    let mut edits = Vec::new();
    for id in disabled {
        let edit = Edit::Update(Primitive {
            id: id.clone(),
            meta: pairs(&[("target-role", "")]),
            ..Primitive::default()
        });
        edit.apply(cib)?;
        edits.push((id, edit));
    }
    Ok(edits)
}
