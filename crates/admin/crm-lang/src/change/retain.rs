//! For [`Method::Declare`](super::Method::Declare): adds to the definitions what stays although they do not mention it.

use std::collections::HashSet;

use cib_model::nvset::{self, NvPair, NvSet};
use xml::{Document, Element, NodeId};

use super::prepare::{Plan, is_equivalent, plain_set};
use crate::declared::operational::{Operational, monitors, own_pairs, suspended_monitors};
use crate::parse::Definition;
use crate::{Kind, Object};

pub(super) fn complete<'d>(
    doc: &'d Document,
    existing: &[Object<'d>],
    plans: &mut Vec<Plan<'d>>,
    prunes: bool,
) {
    let retention = Retention { operational: Operational::of(doc), prunes };
    if prunes {
        let defined: HashSet<NodeId> = plans.iter().filter_map(|plan| Some(plan.old?.element.id())).collect();
        let undefined = existing.iter().filter(|old| !defined.contains(&old.element.id()));
        plans.extend(undefined.filter_map(|old| retention.emptied(*old)));
    }

    for plan in plans {
        if let Some(old) = plan.old {
            retention.complete(&mut plan.new, old);
        }
    }
}

struct Retention<'d> {
    operational: Operational<'d>,
    prunes: bool,
}

impl<'d> Retention<'d> {
    /// A set of properties or defaults that holds operational state is emptied instead of deleted.
    fn emptied(&self, old: Object<'d>) -> Option<Plan<'d>> {
        old.kind.default_set()?;
        own_pairs(old).find(|pair| self.operational.has_pair(old, *pair))?;

        let mut new = Definition::of(old);
        for child in new.xml.child_elements(new.xml.root()) {
            new.xml.remove(child);
        }
        Some(Plan { new, old: Some(old) })
    }

    fn kept_pairs<'o>(&self, old: Object<'o>, new: &Definition) -> Vec<NvPair<'o>> {
        // Any attribute of a node may be the state of an agent that is not recognised.
        let keeps_all = old.kind == Kind::Node || (old.kind.default_set().is_some() && !self.prunes);
        let is_kept = |pair: &NvPair<'_>| {
            let mut given = own_pairs(new.object()).filter(|given| is_same_setting(*given, *pair));
            if self.operational.has_pair(old, *pair) {
                // A value with a rule does not replace the one that an operator has set.
                given.all(|given| given.set().and_then(NvSet::rule).is_some())
            } else {
                keeps_all && given.next().is_none()
            }
        };
        own_pairs(old).filter(is_kept).collect()
    }

    fn complete(&self, new: &mut Definition, old: Object<'_>) {
        keep_monitors_suspended(new, old);

        let whole = Definition { line: new.line, ..Definition::of(old) };
        let kept = self.kept_pairs(whole.object(), new);
        let mut described = whole.clone();
        for pair in &kept {
            described.xml.remove(pair.node());
        }

        if is_equivalent(&self.normalized(new.clone()), self.normalized(described).object()) {
            *new = whole;
            return;
        }
        for pairs in kept.chunk_by(|a, b| a.set().map(NvSet::node) == b.set().map(NvSet::node)) {
            let Some(set) = pairs[0].set() else { continue };
            let target = counterpart(&mut new.xml, set);
            for pair in pairs {
                new.xml.import(target, &whole.xml, pair.node());
            }
        }
    }

    /// Empty sets and the order of different names make no difference.
    fn normalized(&self, mut definition: Definition) -> Definition {
        let root = definition.xml.root();
        self.operational.remove_empty_sets(&mut definition.xml, root);

        let mut pairs: Vec<NvPair<'_>> = own_pairs(definition.object()).collect();
        pairs.sort_by_key(|pair| pair.name());
        let places: Vec<_> =
            pairs.iter().filter_map(|pair| Some((pair.node(), pair.set()?.node()))).collect();
        for (pair, set) in places {
            definition.xml.move_to(pair, set, None);
        }
        definition
    }
}

fn is_same_setting(a: NvPair<'_>, b: NvPair<'_>) -> bool {
    let [a, b] =
        [a, b].map(|pair| (pair.set().map(NvSet::kind), pair.name().or(pair.element().attr("id-ref"))));
    a == b
}

/// The set of a new definition that takes the remaining pairs of an old set.
fn counterpart(xml: &mut Document, old: NvSet<'_>) -> NodeId {
    let root = xml.root();
    let source = old.element().document();
    if old.node() == source.root() {
        return root;
    }
    if let Some(namesake) = old.id().and_then(|id| xml.find_id(root, id)) {
        return namesake;
    }
    if old.rule().is_none() && nvset::sets(source.root_element(), old.kind()).count() == 1 {
        return plain_set(xml, root, old.kind());
    }

    // Several sets stay apart, because their scores, rules and order decide which value counts.
    let copy = xml.import(root, source, old.node());
    for child in xml.child_elements(copy) {
        if xml.name(child) == NvPair::ELEMENT {
            xml.remove(child);
        }
    }
    copy
}

/// A monitor that ran during work on an unmanaged resource would record a failure, and so cause a recovery afterwards.
fn keep_monitors_suspended(new: &mut Definition, old: Object<'_>) {
    let suspended = suspended_monitors(old);
    let Some(value) = suspended.first().and_then(|monitor| monitor.attr("enabled")) else { return };
    if nvset::value(new.xml.root_element(), nvset::SetKind::Meta, "is-managed").and_then(base::parse_bool)
        == Some(true)
    {
        return;
    }

    let is_suspended = |monitor: &Element<'_>| {
        let former = monitors(old).find(|it| it.attr("interval") == monitor.attr("interval"));
        monitor.attr("enabled").is_none()
            && former.is_none_or(|former| suspended.iter().any(|it| it.id() == former.id()))
    };
    for monitor in monitors(new.object()).filter(is_suspended).map(Element::id).collect::<Vec<_>>() {
        new.xml.set_attr(monitor, "enabled", value);
    }
}
