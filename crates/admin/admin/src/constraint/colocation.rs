//! Colocation constraints: a resource runs with, or away from, another.

use cib_model::constraint::{self, Kind};
use cib_model::{Pairs, role};
use xml::Document;

use super::{ROLES, invalid_choice, new_id, refuse_plain_duplicates, require_resource, require_score};
use crate::report::quoted_list;
use crate::schema;
use crate::{Env, Error, Report, reports};

reports! {
    pub enum ColocationReport {
        Interchanged = Other(
            "Removing a colocation constraint that names these resources in the opposite order. This is \
             deprecated: name the dependent resource first."
        ),
        NotFound { resource: String, with_resource: String } = Other(
            "Unable to find colocation constraint with source resource '{resource}' and target resource \
             '{with_resource}'"
        ),
    }
}

#[derive(Debug, Clone, Default)]
pub struct NewColocation {
    pub resource: String,
    pub role: Option<String>,
    pub with_resource: String,
    pub with_role: Option<String>,
    /// The default is `INFINITY`.
    pub score: Option<String>,
    /// Further attributes of the constraint, such as `id` and `influence`.
    pub options: Pairs,
}

pub fn add(env: &mut Env<'_>, new: &NewColocation) -> Result<(), Error> {
    let (resource, with_resource) = (new.resource.as_str(), new.with_resource.as_str());
    let score = new.score.as_deref().unwrap_or("INFINITY");
    env.change(|env, doc| {
        if new.options.has("influence") {
            schema::require(env, doc, schema::INFLUENCE, schema::UPGRADED_OLD)?;
        }
        let roles = [stored_role(doc, new.role.as_deref())?, stored_role(doc, new.with_role.as_deref())?];
        require_resource(env, doc, resource)?;
        require_resource(env, doc, with_resource)?;
        require_score(score)?;
        let id =
            new_id(doc, new.options.value("id"), &format!("colocation-{resource}-{with_resource}-{score}"))?;
        let mut attributes = vec![("rsc", resource), ("with-rsc", with_resource), ("score", score)];
        if roles.iter().any(Option::is_some) {
            let roles = roles.iter().map(|role| role.as_deref().unwrap_or("Started"));
            attributes.extend(["rsc-role", "with-rsc-role"].into_iter().zip(roles));
        }
        attributes.extend(new.options.iter().filter(|(name, _)| *name != "id").chain([("id", id.as_str())]));
        let element = constraint::append(doc, Kind::Colocation, attributes);
        refuse_plain_duplicates(env, doc, element, |colocation| {
            let role = |name| {
                role::primary(&role::capitalize(colocation.attr(name).unwrap_or("Started"))).to_string()
            };
            let resources =
                ["rsc", "with-rsc"].map(|name| colocation.attr(name).unwrap_or_default().to_string());
            (resources, ["rsc-role", "with-rsc-role"].map(role))
        })
    })
}

fn stored_role(doc: &Document, given: Option<&str>) -> Result<Option<String>, Error> {
    let Some(given) = given else { return Ok(None) };
    let role = role::capitalize(given);
    if !role::ALL.contains(&role.as_str()) {
        return Err(Error::Failed(invalid_choice("role", given, quoted_list(ROLES))));
    }
    Ok(Some(role::for_cib(&role, role::new_names(doc)).to_string()))
}

/// Deletes the colocations of two resources, in either direction.
pub fn delete(env: &mut Env<'_>, resource: &str, with_resource: &str) -> Result<(), Error> {
    env.change(|env, doc| {
        let mut ids = Vec::new();
        for colocation in constraint::of_kind(doc, Kind::Colocation) {
            let ends = (colocation.attr("rsc"), colocation.attr("with-rsc"));
            if ends != (Some(resource), Some(with_resource)) {
                if ends != (Some(with_resource), Some(resource)) {
                    continue;
                }
                env.report(Report::deprecation(ColocationReport::Interchanged));
            }
            ids.push(colocation.id().to_string());
        }
        if ids.is_empty() {
            let (resource, with_resource) = (resource.into(), with_resource.into());
            return Err(Error::failed(ColocationReport::NotFound { resource, with_resource }));
        }
        super::remove(env, doc, &ids);
        Ok(())
    })
}
