//! Removes elements of any supported type by their ids.

use cib_model::constraint::Kind;
use cib_model::find;
use xml::Element;

use crate::report::Common;
use crate::resource::{self, Delete};
use crate::{Env, Error, ForceFlag, constraint, reports, tag};

reports! {
    pub enum ElementReport {
        NotRemovable { id: String, current_type: String } =
            IdBelongsToUnexpectedType("'{id}' cannot be removed by this command"),
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Type {
    Constraint,
    FenceDevice,
    Resource,
    Tag,
}

/// Removes constraints, rules, resources, fence devices and tags, one type after the other in the order in which `ids`
/// first names them. A running resource is stopped first if `stop` is set, and is an error otherwise.
pub fn remove(env: &mut Env<'_>, ids: &[String], stop: bool) -> Result<(), Error> {
    let doc = env.load()?;
    let mut batches: Vec<(Type, Vec<String>)> = Vec::new();
    for id in ids.iter().cloned() {
        let mut all = doc.root_element().child("configuration").into_iter().flat_map(Element::descendants);
        let Some(element) = all.find(|element| element.attr("id") == Some(&id)) else {
            return Err(Error::failed(Common::IdNotFound { id, expected_types: String::new() }));
        };
        let kind = match element.name() {
            name if name == "rule" || Kind::from_element(name).is_some() => Type::Constraint,
            _ if find::is_stonith(element) => Type::FenceDevice,
            name if find::is_resource(name) => Type::Resource,
            "tag" => Type::Tag,
            name => return Err(Error::failed(ElementReport::NotRemovable { id, current_type: name.into() })),
        };
        match batches.iter_mut().find(|(known, _)| *known == kind) {
            Some((_, ids)) => ids.push(id),
            None => batches.push((kind, vec![id])),
        }
    }
    for (kind, ids) in batches {
        match kind {
            Type::Constraint => constraint::delete(env, &ids)?,
            Type::Tag => tag::delete(env, &ids)?,
            Type::FenceDevice | Type::Resource => {
                let no_stop = env.force.has(ForceFlag::Force)
                    || (kind == Type::Resource && !stop && env.store.is_live());
                resource::delete(env, &Delete { ids, no_stop })?;
            }
        }
    }
    Ok(())
}
