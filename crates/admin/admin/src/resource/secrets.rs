//! Secret parameters. The CIB holds only `lrm://`, and each node keeps the value in a local file.

use std::path::Path;

use cib_model::nvset::{self, SetKind};
use cib_model::resource::Resource;
use xml::{Document, NodeId};

use crate::{Env, Error, reports};

reports! {
    pub enum SecretReport {
        Unavailable { resource_id: String, secret_name: String } =
            CibResourceSecretUnableToGet("Unable to get secret '{secret_name}' for resource '{resource_id}'"),
    }
}

const DIRECTORY: &str = "/var/lib/pacemaker/lrm/secrets";
/// The placeholder in the CIB.
const MARK: &str = "lrm://";
/// Separates the placeholder from a revealed value. XML cannot contain this character.
const REVEALED: char = '\u{1}';

/// `None` if the value is not a secret; otherwise the secret's value, if it has been revealed.
pub fn hidden(value: &str) -> Option<Option<&str>> {
    match value.strip_prefix(MARK)? {
        "" => Some(None),
        rest => rest.strip_prefix(REVEALED).map(Some),
    }
}

/// The value of a secret parameter. A file is read only for a parameter that the CIB marks as secret.
fn value(doc: &Document, resource: &str, name: &str) -> Option<String> {
    let owner = Resource::find(doc, resource)?;
    let is_name = |text: &str| !text.is_empty() && !text.contains('/') && !text.starts_with('.');
    if owner.parameter(name) != Some(MARK) || !is_name(resource) || !is_name(name) {
        return None;
    }
    let text = std::fs::read_to_string(Path::new(DIRECTORY).join(resource).join(name)).ok()?;
    Some(text.trim_end_matches('\n').to_string())
}

/// The values of secret parameters, each named by its resource and its name.
///
/// # Errors
/// If a parameter is not a secret, or this node does not have its value.
pub fn values(env: &mut Env<'_>, queries: &[(String, String)]) -> Result<Vec<String>, Error> {
    let doc = env.load()?;
    let one = |(resource, name): &(String, String)| {
        let unavailable =
            || SecretReport::Unavailable { resource_id: resource.clone(), secret_name: name.clone() };
        value(&doc, resource, name).ok_or_else(|| Error::failed(unavailable()))
    };
    queries.iter().map(one).collect()
}

/// Inserts the secret values into a CIB for display. Returns a report for each value that this node does not have.
pub fn reveal(doc: &mut Document) -> Vec<SecretReport> {
    let secrets_of = |resource: Resource<'_>| -> Vec<(NodeId, String, String)> {
        let pairs =
            nvset::own_pairs(resource.element(), SetKind::Instance).filter(|pair| pair.value() == Some(MARK));
        pairs
            .map(|pair| (pair.node(), resource.id().into(), pair.name().unwrap_or_default().into()))
            .collect()
    };
    let marked: Vec<_> = Resource::all(doc).flat_map(secrets_of).collect();
    let mut missing = Vec::new();
    for (pair, resource, name) in marked {
        match value(doc, &resource, &name) {
            Some(value) => doc.set_attr(pair, "value", &format!("{MARK}{REVEALED}{value}")),
            None => missing.push(SecretReport::Unavailable { resource_id: resource, secret_name: name }),
        }
    }
    missing
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_exact_placeholder_is_a_secret() {
        assert_eq!(hidden("lrm://"), Some(None));
        assert_eq!(hidden("lrm://\u{1}word"), Some(Some("word")));
        assert_eq!(hidden("lrm://word"), None);
        let text = "<cib><configuration><resources><primitive id='A'><instance_attributes id='i'><nvpair id='p' \
                    name='password' value='lrm://'/></instance_attributes></primitive></resources></configuration></cib>";
        let mut doc = Document::parse(text).unwrap();
        assert_eq!(
            reveal(&mut doc),
            [SecretReport::Unavailable { resource_id: "A".into(), secret_name: "password".into() }]
        );
    }
}
