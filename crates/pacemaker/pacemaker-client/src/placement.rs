//! The constraints of manual moves, `cli-ban-…` and `cli-prefer-…`, with or without a lifetime. (crm_resource(8): --move,
//! --ban, --clear.)

use base::Role;
use base::iso8601::{Duration, Time, Zone};
use xml::{Document, NodeId};

/// A move of one resource.
#[derive(Debug, Clone, Copy)]
pub struct Placement<'a> {
    pub resource: &'a str,
    pub node: &'a str,
    /// Restricts the constraint to this role.
    pub role: Option<&'a str>,
    /// The ISO 8601 time at which the constraint expires. Without one, it stays until it is cleared.
    pub until: Option<&'a str>,
}

/// Dates are written with four digits for the year.
const YEAR_MAX: i64 = 9999;

/// The end of a lifetime that begins at `now_s`, for [`Placement::until`]. The lifetime is a duration such as `30min`, or an
/// ISO 8601 duration, in which `P1M` is a calendar month and `PT1M` a minute. `None` if it is malformed, zero or too long.
pub fn end_of_lifetime(text: &str, now_s: i64) -> Option<String> {
    let mut end = Time::from_epoch(now_s, 0);
    match base::parse_interval_ms(text) {
        Some(0) => return None,
        Some(ms) => end.add_seconds(i64::try_from(ms / 1000).ok()?),
        None => end = Some(end.plus(&Duration::parse(text).ok()?)).filter(|end| end.epoch() > now_s)?,
    }
    (end.calendar().0 <= YEAR_MAX).then(|| end.utc_text())
}

/// Keeps the resource off the node. Returns the constraint's id.
pub fn ban(doc: &mut Document, placement: &Placement<'_>) -> String {
    let id = format!("cli-ban-{}-on-{}", placement.resource, placement.node);
    let parts = [format!("{id}-rule"), format!("{id}-expr"), format!("{id}-lifetime")];
    put(doc, &id, &parts, "-INFINITY", placement);
    id
}

/// Makes the resource prefer the node. Returns the constraint's id.
pub fn prefer(doc: &mut Document, placement: &Placement<'_>) -> String {
    let resource = placement.resource;
    let id = format!("cli-prefer-{resource}");
    let parts = [
        format!("cli-prefer-rule-{resource}"),
        format!("cli-prefer-expr-{resource}"),
        format!("cli-prefer-lifetime-end-{resource}"),
    ];
    put(doc, &id, &parts, "INFINITY", placement);
    id
}

/// Moves the resource to the node. Earlier preferences and a ban from this node are removed; other bans stay. Returns the
/// constraint's id.
pub fn bring(doc: &mut Document, placement: &Placement<'_>) -> String {
    let top = constraints(doc);
    let ban = format!("cli-ban-{}-on-{}", placement.resource, placement.node);
    if let Some(old) = doc.find_id(top, &ban) {
        doc.remove(old);
    }
    prefer(doc, placement)
}

fn constraints(doc: &mut Document) -> NodeId {
    let root = doc.root();
    let configuration = doc.child(root, "configuration").unwrap_or_else(|| doc.append(root, "configuration"));
    doc.child(configuration, "constraints").unwrap_or_else(|| doc.append(configuration, "constraints"))
}

fn put(doc: &mut Document, id: &str, parts: &[String; 3], score: &str, placement: &Placement<'_>) {
    let top = constraints(doc);
    if let Some(old) = doc.find_id(top, id) {
        doc.remove(old);
    }
    let role = placement.role.unwrap_or("Started");
    let element =
        doc.append_with(top, "rsc_location", &[("id", id), ("rsc", placement.resource), ("role", role)]);
    let Some(until) = placement.until else {
        doc.set_attr(element, "node", placement.node);
        doc.set_attr(element, "score", score);
        return;
    };
    let [rule_id, expression_id, end_id] = parts;
    let rule = doc.append_with(element, "rule", &[("id", rule_id), ("score", score), ("boolean-op", "and")]);
    doc.append_with(
        rule,
        "expression",
        &[
            ("id", expression_id),
            ("attribute", "#uname"),
            ("operation", "eq"),
            ("value", placement.node),
            ("type", "string"),
        ],
    );
    doc.append_with(rule, "date_expression", &[("id", end_id), ("operation", "lt"), ("end", until)]);
}

/// Removes what [`ban`] and [`prefer`] wrote for a resource, for one node or for all. Returns the ids.
pub fn clear(doc: &mut Document, resource: &str, node: Option<&str>) -> Vec<String> {
    let top = constraints(doc);
    let prefer = format!("cli-prefer-{resource}");
    let bans = format!("cli-ban-{resource}-on-");
    let mut removed = Vec::new();
    for constraint in doc.child_elements(top) {
        let id = doc.attr(constraint, "id").unwrap_or_default().to_string();
        let own = doc.attr(constraint, "rsc") == Some(resource);
        let fits = match node {
            _ if !own => false,
            None => id == prefer || id.starts_with(&bans),
            Some(node) => {
                id.strip_prefix(&bans).is_some_and(|banned| banned.eq_ignore_ascii_case(node))
                    || (id == prefer && is_about(doc, constraint, node))
            }
        };
        if fits {
            doc.remove(constraint);
            removed.push(id);
        }
    }
    removed
}

/// Removes what [`prefer`] wrote for a resource, whichever node it names. Returns the id.
pub fn clear_preference(doc: &mut Document, resource: &str) -> Option<String> {
    let top = constraints(doc);
    let id = format!("cli-prefer-{resource}");
    let constraint = doc.find_id(top, &id).filter(|found| doc.attr(*found, "rsc") == Some(resource))?;
    doc.remove(constraint);
    Some(id)
}

/// Whether a constraint names this node. Node names are compared without regard to case.
fn is_about(doc: &Document, constraint: NodeId, node: &str) -> bool {
    let named = doc.attr(constraint, "node").or_else(|| {
        let rule = doc.child(constraint, "rule")?;
        doc.attr(doc.child(rule, "expression")?, "value")
    });
    named.is_some_and(|named| named.eq_ignore_ascii_case(node))
}

/// Removes expired bans and preferences, optionally only those of a resource, a node or the promoted role.
pub fn clear_expired(
    doc: &mut Document,
    resource: Option<&str>,
    node: Option<&str>,
    promoted_only: bool,
    now_s: i64,
) -> Vec<String> {
    let now = Zone::Local(sys::clock::utc_offset_s).time(now_s);
    let top = constraints(doc);
    let mut removed = Vec::new();
    for constraint in doc.child_elements(top) {
        let id = doc.attr(constraint, "id").unwrap_or_default().to_string();
        let is_meant = id.starts_with("cli-")
            && resource.is_none_or(|resource| doc.attr(constraint, "rsc") == Some(resource))
            && node.is_none_or(|node| is_about(doc, constraint, node))
            && (!promoted_only || doc.attr(constraint, "role").and_then(Role::parse) == Some(Role::Promoted));
        if !is_meant {
            continue;
        }
        let end = doc
            .child(constraint, "rule")
            .and_then(|rule| doc.child(rule, "date_expression"))
            .and_then(|date| doc.attr(date, "end"));
        // Pacemaker's tools write the end in the local time of their node.
        if end.and_then(|end| Time::parse(end, now).ok()).is_some_and(|end| end.epoch() <= now_s) {
            doc.remove(constraint);
            removed.push(id);
        }
    }
    removed
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lifetimes_go_by_the_calendar() {
        // 2020-01-31 12:00:00
        let end = |text| end_of_lifetime(text, 1_580_472_000);
        for (text, expected) in [
            ("PT1M", "2020-01-31 12:01:00Z"),
            ("30min", "2020-01-31 12:30:00Z"),
            ("P1M", "2020-02-29 12:00:00Z"),
            ("P1Y2DT3H", "2021-02-02 15:00:00Z"),
        ] {
            assert_eq!(end(text).as_deref(), Some(expected), "{text}");
        }
        for text in ["", "soon", "P", "PT0S", "P0M", "P9000Y", "99999999999999999999h"] {
            assert_eq!(end(text), None, "{text}");
        }
    }

    #[test]
    fn bans_add_up_and_a_move_lifts_its_own() {
        let mut doc = Document::parse("<cib><configuration><constraints/></configuration></cib>").unwrap();
        let at = |node| Placement { resource: "A", node, role: None, until: None };
        ban(&mut doc, &at("n1"));
        ban(&mut doc, &at("n2"));
        prefer(&mut doc, &at("n3"));
        bring(&mut doc, &at("n2"));
        let left: Vec<&str> = doc.root_element().descendants().filter_map(|e| e.attr("id")).collect();
        assert_eq!(left, ["cli-ban-A-on-n1", "cli-prefer-A"]);
        assert!(doc.to_text().contains("rsc=\"A\" role=\"Started\" node=\"n2\" score=\"INFINITY\""));
    }

    #[test]
    fn ban_prefer_and_clear() {
        let mut doc = Document::parse("<cib><configuration><constraints/></configuration></cib>").unwrap();
        let end = "2026-11-22 17:25:57Z";
        let at = |node, until| Placement { resource: "A", node, role: None, until };
        assert_eq!(ban(&mut doc, &at("n1", None)), "cli-ban-A-on-n1");
        prefer(&mut doc, &at("n2", Some(end)));
        let text = doc.to_text();
        assert!(text.contains(
            "<rsc_location id=\"cli-ban-A-on-n1\" rsc=\"A\" role=\"Started\" node=\"n1\" score=\"-INFINITY\"/>"
        ));
        assert!(text.contains("operation=\"lt\" end=\"2026-11-22 17:25:57Z\""));
        let end_s = 1_795_368_357;
        assert!(clear_expired(&mut doc.clone(), None, None, false, end_s - 1).is_empty());
        assert_eq!(clear_expired(&mut doc.clone(), Some("A"), Some("n2"), false, end_s), ["cli-prefer-A"]);
        assert!(clear_expired(&mut doc.clone(), Some("A"), Some("n1"), false, end_s).is_empty());
        assert!(clear_expired(&mut doc.clone(), Some("A"), None, true, end_s).is_empty());
        let mut west = doc.clone();
        prefer(&mut west, &at("n2", Some("2026-11-22 12:25:57 -05:00")));
        assert!(clear_expired(&mut west, None, None, false, end_s - 1).is_empty());
        assert_eq!(clear_expired(&mut west, None, None, false, end_s), ["cli-prefer-A"]);
        assert_eq!(clear(&mut doc.clone(), "A", Some("n2")), ["cli-prefer-A"]);
        assert_eq!(clear(&mut doc, "A", None), ["cli-ban-A-on-n1", "cli-prefer-A"]);
        assert!(clear(&mut doc, "A", None).is_empty());
    }
}
