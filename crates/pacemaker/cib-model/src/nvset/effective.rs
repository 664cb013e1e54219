//! Which value of a name is in effect, and which pairs to edit so that a new value takes effect.
//!
//! Both answers are about one owner. Inheritance from a parent resource or from defaults is the scheduler's job.

use std::cmp::Reverse;

use base::iso8601::Time;
use xml::{Document, Element, NodeId};

use super::{NvPair, NvSet, SetKind, append_pair, own_pairs, sets};
use crate::rules::{RuleInput, Verdict, evaluate};
use crate::{FIRST_SET, id};

/// A value that restores the built-in default.
const DEFAULT: &str = "#default";

/// The owner's sets with references resolved, in order of precedence: `cib-bootstrap-options` among cluster properties, then
/// the highest score, then the later of equal sets.
pub fn ranked(owner: Element<'_>, kind: SetKind) -> Vec<NvSet<'_>> {
    rank(sets(owner, kind), kind)
}

fn rank<'a>(sets: impl Iterator<Item = NvSet<'a>>, kind: SetKind) -> Vec<NvSet<'a>> {
    let mut ranked: Vec<NvSet<'_>> = sets.filter_map(NvSet::resolved).collect();
    ranked.reverse();
    ranked.sort_by_key(|set| {
        let is_first = kind == SetKind::ClusterProperties && set.id() == Some(FIRST_SET);
        Reverse((is_first, set.score()))
    });
    ranked
}

/// Visits the pairs of all sets whose rule is satisfied, in order of precedence, with name and value; the value `#default`
/// is passed as `None`. `next_change` becomes the earliest time at which a rule may change its result.
///
/// Returns whether any set has a rule.
pub fn visit_effective<'a>(
    owner: Element<'a>,
    kind: SetKind,
    input: &RuleInput<'_>,
    next_change: &mut Option<Time>,
    visit: &mut dyn FnMut(&'a str, Option<&'a str>),
) -> bool {
    visit_merged(std::iter::once(owner), kind, input, next_change, visit)
}

/// As [`visit_effective`], as if one element had the sets of all these owners, such as a template and its primitive.
pub fn visit_merged<'a>(
    owners: impl Iterator<Item = Element<'a>>,
    kind: SetKind,
    input: &RuleInput<'_>,
    next_change: &mut Option<Time>,
    visit: &mut dyn FnMut(&'a str, Option<&'a str>),
) -> bool {
    let mut any_rule = false;
    for set in rank(owners.flat_map(|owner| sets(owner, kind)), kind) {
        if let Some(rule) = set.rule() {
            any_rule = true;
            if evaluate(rule.document(), rule.id(), input, next_change) != Verdict::Satisfied {
                continue;
            }
        }
        for (name, value) in set.resolved_pairs().filter_map(NvPair::entry) {
            visit(name, (!value.eq_ignore_ascii_case(DEFAULT)).then_some(value));
        }
    }
    any_rule
}

/// The value that the owner's sets give to a name, with scores, rules and references applied.
pub fn effective<'a>(
    owner: Element<'a>,
    kind: SetKind,
    name: &str,
    input: &RuleInput<'_>,
) -> Option<&'a str> {
    let mut found = None;
    visit_effective(owner, kind, input, &mut None, &mut |other, value| {
        if other == name {
            found = value.and(found.or(value));
        }
    });
    found
}

/// The owner's pairs that a change or removal of this name must edit: all of them, because any one may be in effect at some
/// time or on some node. Pairs in a referenced set belong to another owner and are not included.
pub fn pairs_to_edit(owner: Element<'_>, kind: SetKind, name: &str) -> Vec<NodeId> {
    let is_named =
        |pair: &NvPair<'_>| pair.is_named(name) || pair.resolved().is_some_and(|to| to.is_named(name));
    own_pairs(owner, kind).filter(is_named).map(NvPair::node).collect()
}

/// Makes `value` the effective value of `name`, whatever the rules say, without changing other owners. If a new set is
/// needed, its id is derived from `new_set_id`.
pub fn assign(doc: &mut Document, owner: NodeId, kind: SetKind, new_set_id: &str, name: &str, value: &str) {
    for pair in pairs_to_edit(doc.element(owner), kind, name) {
        if doc.attr(pair, "id-ref").is_some() {
            doc.remove(pair);
        } else {
            doc.set_attr(pair, "value", value);
        }
    }
    let is_plain = |set: &NvSet<'_>| set.rule().is_none() && !set.is_reference();
    // A referenced set is shared and cannot be edited, so it must be outranked.
    let shared = sets(doc.element(owner), kind).filter(|set| set.is_reference()).filter_map(NvSet::resolved);
    let rival =
        shared.filter(|set| set.resolved_pairs().any(|pair| pair.is_named(name))).map(NvSet::score).max();
    let is_usable = |set: &NvSet<'_>| is_plain(set) && rival.is_none_or(|rival| set.score() > rival);
    if sets(doc.element(owner), kind).any(|set| is_usable(&set) && set.pair(name).is_some()) {
        return;
    }
    let first = sets(doc.element(owner), kind).next();
    let (usable, first) = (first.filter(is_usable).map(NvSet::node), first.map(NvSet::node));
    let set = usable.unwrap_or_else(|| {
        let set_id = id::unique(doc, new_set_id);
        let set = doc.append_with(owner, kind.element(), &[("id", &set_id)]);
        if let Some(rival) = rival {
            doc.set_attr(set, "score", &(rival + 1).min(base::INFINITY).to_string());
        }
        // Scores cannot exceed INFINITY; there the later set wins.
        if rival != Some(base::INFINITY) {
            doc.move_to(set, owner, first);
        }
        set
    });
    let pair_id =
        id::unique(doc, &id::sanitize(&format!("{}-{name}", doc.attr(set, "id").unwrap_or_default())));
    append_pair(doc, set, &pair_id, name, value);
}

#[cfg(test)]
mod tests {
    use base::iso8601::{Moment, Zone};

    use super::*;

    const EXPIRED: &str = "<rule id='r'><date_expression id='d' operation='lt' end='2001-01-01'/></rule>";

    fn set(attributes: &str, rule: &str, value: &str) -> String {
        format!(
            "<meta_attributes {attributes}>{rule}<nvpair id='p-{value}' name='x' value='{value}'/></meta_attributes>"
        )
    }

    /// Resource `A` with these sets, and resource `B` whose set `shared` has `x=shared`.
    fn cib(sets: &str, shared_score: &str) -> Document {
        let shared = set(&format!("id='shared' score='{shared_score}'"), "", "shared");
        Document::parse(&format!(
            "<cib><primitive id='A'>{sets}</primitive><primitive id='B'>{shared}</primitive></cib>"
        ))
        .unwrap()
    }

    fn value<'a>(doc: &'a Document, id: &str) -> Option<&'a str> {
        let now = Moment { epoch_s: 1_600_000_000, zone: Zone::default() };
        effective(doc.root_element().find_id(id).unwrap(), SetKind::Meta, "x", &RuleInput::at(now))
    }

    /// Sets of `A`, and the value that they give according to Pacemaker Explained.
    fn cases() -> Vec<(String, Option<&'static str>)> {
        vec![
            (String::new(), None),
            (set("id='a' score='1'", "", "low") + &set("id='b' score='2'", "", "high"), Some("high")),
            (set("id='a' score='2'", "", "high") + &set("id='b' score='1'", "", "low"), Some("high")),
            (set("id='a' score='2'", EXPIRED, "old") + &set("id='b'", "", "now"), Some("now")),
            (set("id='a'", EXPIRED, "old"), None),
            ("<meta_attributes id-ref='shared'/>".into(), Some("shared")),
            (set("id='a'", "", "own") + "<meta_attributes id-ref='shared'/>", Some("shared")),
            ("<meta_attributes id='a'><nvpair id-ref='p-shared'/></meta_attributes>".into(), Some("shared")),
        ]
    }

    #[test]
    fn scores_rules_and_references_decide_the_value() {
        for (sets, expected) in cases() {
            assert_eq!(value(&cib(&sets, "5"), "A"), expected, "{sets}");
        }
    }

    #[test]
    fn an_assigned_value_takes_effect_and_leaves_other_owners_alone() {
        for ((sets, _), score) in
            cases().iter().flat_map(|case| ["0", "5", "INFINITY"].map(|score| (case, score)))
        {
            let mut doc = cib(sets, score);
            let owner = doc.find_id(doc.root(), "A").unwrap();
            assign(&mut doc, owner, SetKind::Meta, "A-meta", "x", "new");
            assert_eq!(
                (value(&doc, "A"), value(&doc, "B")),
                (Some("new"), Some("shared")),
                "{}",
                doc.to_text()
            );
        }
    }
}
