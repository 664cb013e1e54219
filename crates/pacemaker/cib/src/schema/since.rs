//! Syntax that older schemas lack. A change that needs a newer schema is rejected, because upstream nodes would reject it
//! and diverge. (Derived from upstream's schema files 1.2 to 3.9.)

use xml::{Document, Element};

use super::{Fault, MAX_FAULTS, number_of};

type Since = (u32, u32);

const ELEMENTS: &[(&str, Since)] = &[
    ("acls", (1, 2)),
    ("fencing-topology", (1, 2)),
    ("rsc_ticket", (1, 2)),
    ("template", (1, 2)),
    ("utilization", (1, 2)),
    ("obj_ref", (1, 3)),
    ("tags", (1, 3)),
    ("acl_group", (2, 0)),
    ("acl_permission", (2, 0)),
    ("acl_target", (2, 0)),
    ("alerts", (2, 5)),
    ("bundle", (2, 8)),
    ("select", (2, 10)),
    ("podman", (3, 2)),
    ("op_expression", (3, 4)),
    ("rsc_expression", (3, 4)),
];

/// Attributes that were added to existing elements.
const ATTRIBUTES: &[(&str, &str, Since)] = &[
    ("resource_set", "ordering", (2, 1)),
    ("rsc_location", "resource-discovery", (2, 2)),
    ("rsc_order", "require-all", (2, 3)),
    ("fencing-level", "target-attribute", (2, 4)),
    ("rsc_location", "rsc-pattern", (2, 6)),
    ("expression", "value-source", (2, 9)),
    ("resource_set", "kind", (3, 0)),
    ("rsc_colocation", "influence", (3, 6)),
];

/// This schema and later ones support all syntax in the tables.
const NEWEST: Since = (3, 6);

/// Rejects a change that adds syntax newer than the configuration's schema. Existing content may stay.
///
/// # Errors
/// The elements that need a newer schema.
pub fn refuse_newer_words(old: &Document, new: &Document) -> Result<(), Vec<Fault>> {
    let mut faults = newer_syntax(new);
    if !faults.is_empty() {
        let known = newer_syntax(old);
        faults.retain(|fault| !known.contains(fault));
    }
    if faults.is_empty() { Ok(()) } else { Err(faults) }
}

/// Finds syntax newer than the declared schema; each error names the first schema that supports it.
fn newer_syntax(cib: &Document) -> Vec<Fault> {
    let schema = cib.root_element().attr("validate-with").unwrap_or_default();
    let Some(have) = number_of(schema).filter(|have| *have < NEWEST) else { return Vec::new() };
    let all = cib.root_element().child("configuration").into_iter().flat_map(Element::descendants);
    let fault = |element: Element<'_>| {
        let (word, since) = newest_syntax(element).filter(|(_, since)| *since > have)?;
        let message = format!(
            "{word} requires schema pacemaker-{}.{} or later, but this configuration uses {schema}: \
             upgrade it with 'cibadmin --upgrade --force'",
            since.0, since.1
        );
        Some(Fault { place: cib.xpath_of(element.id()), message })
    };
    all.filter_map(fault).take(MAX_FAULTS).collect()
}

/// The newest syntax that an element uses, and the schema that introduced it.
fn newest_syntax(element: Element<'_>) -> Option<(String, Since)> {
    let name = element.name();
    let own =
        ELEMENTS.iter().filter(|(known, _)| *known == name).map(|(_, since)| (format!("<{name}>"), *since));
    let attributes =
        ATTRIBUTES.iter().filter(|(of, attribute, _)| *of == name && element.attr(attribute).is_some());
    own.chain(attributes.map(|(_, attribute, since)| (format!("'{attribute}'"), *since)))
        .max_by_key(|(_, since)| *since)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_schema_decides_what_is_known() {
        let faults = |schema: &str, inside: &str| {
            let text = format!("<cib validate-with='{schema}'><configuration>{inside}</configuration></cib>");
            newer_syntax(&Document::parse(&text).unwrap()).len()
        };
        assert_eq!(faults("pacemaker-1.2", "<tags/>"), 1);
        assert_eq!(faults("pacemaker-1.3", "<tags/>"), 0);
        assert_eq!(faults("pacemaker-2.10", "<alerts/><rsc_order require-all='0'/>"), 0);
        assert_eq!(faults("pacemaker-2.9", "<select/><podman/><rsc_colocation influence='0'/>"), 3);
        assert_eq!(faults("pacemaker-3.9", "<podman/>") + faults("none", "<podman/>"), 0);
    }
}
