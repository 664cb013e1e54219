//! Short descriptions of the configuration changes in a patch.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::ops::Deref;

use cib_model::nvset::{NvPair, NvSet, SetKind};
use cib_model::resource::{Kind, Resource};
use cib_model::secrets::Secrets;
use xml::{Document, Element};

use crate::{Change, ChangeAction, ChangedElement, Event};

/// The most changes that are listed. Any others are only counted.
const LISTED_MAX: usize = 20;
/// Longer values are truncated.
const VALUE_CHARS_MAX: usize = 80;

/// Each change of a patch, such as `stonith-enabled=false`, `vip: ip=10.0.0.7`, or `primitive web removed`. `cib` is the state
/// after it.
#[must_use]
pub fn changes(patch: Element<'_>, before: &Document, cib: &Document) -> Vec<String> {
    described(patch, Some(before), cib, &LazyCell::new(|| Secrets::of(cib)))
}

/// The same for a CIB without an operation history, from which the private parameters could be known.
#[must_use]
pub fn changes_hiding(patch: Element<'_>, cib: &Document, secrets: &Secrets) -> Vec<String> {
    described(patch, None, cib, &secrets)
}

fn described(
    patch: Element<'_>,
    before: Option<&Document>,
    cib: &Document,
    secrets: &impl Deref<Target = Secrets>,
) -> Vec<String> {
    let all = patch.children_named("change");
    let in_configuration =
        all.filter(|change| change.attr("path").is_some_and(|path| path.starts_with("/cib/configuration")));
    let mut found: Vec<Change> = in_configuration.flat_map(|change| of_change(change, cib)).collect();
    merge_moves(&mut found, before, cib);
    for change in &mut found {
        if let Change::Pair { name, value: Some(value), .. } = change
            && secrets.private.contains(name)
        {
            *value = base::HIDDEN_VALUE.into();
        }
    }
    if found.len() > LISTED_MAX {
        let more = found.len() - LISTED_MAX;
        found.truncate(LISTED_MAX);
        found.push(Change::More(more));
    }
    found.iter().map(Change::to_stored).collect()
}

/// A patch deletes and creates a resource in order to move it into or out of a group or clone.
fn merge_moves(changes: &mut Vec<Change>, before: Option<&Document>, cib: &Document) {
    let (existing, mut moved) = (LazyCell::new(|| cib_model::find::by_id(cib)), Vec::new());
    for change in changes.iter_mut() {
        if let Change::Element { element, action: action @ ChangeAction::Removed } = change
            && cib_model::find::is_resource(&element.name)
            && element.id.as_deref().is_some_and(|id| existing.contains_key(id))
        {
            *action = ChangeAction::Moved;
            moved.push(Change::Element { element: element.clone(), action: ChangeAction::Created });
        }
    }
    changes.retain(|change| !moved.contains(change));
    // The members of a deleted group or clone have no deletion of their own.
    let Some(before) = before else { return };
    let existed = LazyCell::new(|| cib_model::find::by_id(before));
    for change in changes {
        if let Change::Element { element, action: action @ ChangeAction::Created } = change
            && cib_model::find::is_resource(&element.name)
            && element.id.as_deref().is_some_and(|id| existed.contains_key(id))
        {
            *action = ChangeAction::Moved;
        }
    }
}

/// The event for a change that decides which primitives are meant to run.
#[must_use]
pub fn target_roles(before: &Document, after: &Document) -> Option<Event> {
    let [before, after] = [before, after].map(|cib| {
        let is_enabled = |resource: &Resource<'_>| {
            !std::iter::successors(Some(*resource), |it| it.parent()).any(Resource::is_disabled)
        };
        let primitives = Resource::all(cib).filter(|resource| resource.is(Kind::Primitive));
        primitives.filter(is_enabled).map(Resource::id).collect::<BTreeSet<_>>()
    });
    let [disabled, enabled] = [before.difference(&after), after.difference(&before)]
        .map(|ids| ids.map(ToString::to_string).collect());
    (before != after).then_some(Event::TargetRoles { disabled, enabled })
}

fn of_change(change: Element<'_>, cib: &Document) -> Vec<Change> {
    let path = change.attr("path").unwrap_or("");
    let owner = owner(path, cib);
    match change.attr("operation") {
        Some("create") => change.children().flat_map(|new| of_new(new, owner.as_deref())).collect(),
        Some("delete") => vec![match removed_option(path) {
            Some(name) => Change::Pair { owner, name: name.to_string(), value: None },
            None => Change::Element { element: element_at(path), action: ChangeAction::Removed },
        }],
        // The order of the pairs in a set has no meaning.
        Some("move") if element_at(path).name == NvPair::ELEMENT => Vec::new(),
        Some("move") => vec![Change::Element { element: element_at(path), action: ChangeAction::Moved }],
        Some("modify") => {
            let now = change.child("change-result").and_then(|result| result.children().next());
            if let Some(pair) = now.and_then(NvPair::of) {
                return vec![of_pair(pair, owner.as_deref())];
            }
            let has_secret = now.is_some_and(|now| Secrets::default().has_secret_value(now));
            let set = change.child("change-list").into_iter().flat_map(|list| list.children());
            let of_attribute = |attribute: Element<'_>| {
                let name = attribute.attr("name").unwrap_or_default();
                let value = if has_secret && name == "value" {
                    Some(base::HIDDEN_VALUE.into())
                } else {
                    attribute.attr("value").map(|value| shown(name, value))
                };
                Change::Pair { owner: None, name: name.to_string(), value }.to_stored()
            };
            let attributes = set.map(of_attribute).collect::<Vec<_>>().join(" ");
            vec![Change::Modified { element: element_at(path), attributes }]
        }
        _ => Vec::new(),
    }
}

/// Describes a new element. A name-value set is described by its pairs.
fn of_new(new: Element<'_>, owner: Option<&str>) -> Vec<Change> {
    if let Some(pair) = NvPair::of(new) {
        return vec![of_pair(pair, owner)];
    }
    if let Some(set) = NvSet::of(new) {
        return set.pairs().map(|pair| of_pair(pair, owner)).collect();
    }
    let element = ChangedElement { name: new.name().to_string(), id: new.attr("id").map(str::to_string) };
    vec![Change::Element { element, action: ChangeAction::Created }]
}

fn of_pair(pair: NvPair<'_>, owner: Option<&str>) -> Change {
    let name = pair.name().or(pair.id()).unwrap_or_default();
    let is_secret = Secrets::default().has_secret_value(pair.element());
    let value =
        Some(shown(name, if is_secret { base::HIDDEN_VALUE } else { pair.value().unwrap_or_default() }));
    Change::Pair { owner: owner.map(str::to_string), name: name.to_string(), value }
}

pub(crate) fn shown(name: &str, value: &str) -> String {
    let value = base::logged_value(name, value);
    let mut text: String = value.chars().take(VALUE_CHARS_MAX).collect();
    if text.len() < value.len() {
        text.push('…');
    }
    text
}

/// The elements of a path that have an id: (name, id).
fn named(path: &str) -> impl DoubleEndedIterator<Item = (&str, &str)> {
    // An id cannot contain a quotation mark.
    let steps = path.split("[@id='").collect::<Vec<_>>();
    let pairs = steps.windows(2).map(|pair| {
        let name = pair[0].rsplit('/').next().unwrap_or_default();
        (name, pair[1].split('\'').next().unwrap_or_default())
    });
    pairs.collect::<Vec<_>>().into_iter()
}

/// The resource, node or rule that owns a name-value set; `None` for cluster-wide sets.
fn owner(path: &str, cib: &Document) -> Option<String> {
    let is_owner =
        |(name, _): &(&str, &str)| SetKind::from_element(name).is_none() && *name != NvPair::ELEMENT;
    let (name, id) = named(path).rfind(is_owner)?;
    // Show a node's name rather than its numeric id.
    let node = cib.find_id(cib.root(), id).filter(|_| name == "node");
    Some(node.and_then(|node| cib.attr(node, "uname")).unwrap_or(id).to_string())
}

/// The name of a removed pair. The tools derive its id from the set's id and the name.
fn removed_option(path: &str) -> Option<&str> {
    let mut last = named(path).rev();
    let (option, set) = (last.next()?, last.next()?);
    let is_option = option.0 == NvPair::ELEMENT && SetKind::from_element(set.0).is_some();
    option.1.strip_prefix(set.1)?.strip_prefix('-').filter(|name| is_option && !name.is_empty())
}

fn element_at(path: &str) -> ChangedElement {
    match named(path).next_back() {
        Some((name, id)) if path.ends_with("']") => {
            ChangedElement { name: name.to_string(), id: Some(id.to_string()) }
        }
        _ => ChangedElement { name: path.rsplit('/').next().unwrap_or_default().to_string(), id: None },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib><configuration><nodes><node id='3' uname='n3'/></nodes><crm_config><cluster_property_set id='c'><nvpair id='c-s' name='stonith-enabled' \
        value='true'/></cluster_property_set></crm_config><resources><primitive id='vip' class='ocf'><instance_attributes id='i'>\
        <nvpair id='i-ip' name='ip' value='10.0.0.1'/></instance_attributes></primitive><primitive id='db' class='ocf'/></resources>\
        </configuration></cib>";

    fn texts(replacements: &[(&str, &str)]) -> Vec<String> {
        let old = Document::parse(CIB).unwrap();
        let new = replacements.iter().fold(CIB.to_string(), |text, (from, to)| {
            assert!(text.contains(from));
            text.replace(from, to)
        });
        let new = Document::parse(&new).unwrap();
        changes(xml::patch::diff(&old, &new).unwrap().root_element(), &old, &new)
    }

    #[test]
    fn changes_are_described_in_the_terms_of_commands() {
        assert_eq!(texts(&[("value='true'", "value='false'")]), ["stonith-enabled=false"]);
        assert_eq!(texts(&[("10.0.0.1", "10.0.0.7")]), ["vip: ip=10.0.0.7"]);
        assert_eq!(texts(&[("<primitive id='db' class='ocf'/>", "")]), ["primitive db removed"]);
        assert_eq!(texts(&[("<nvpair id='i-ip' name='ip' value='10.0.0.1'/>", "")]), ["vip: ip removed"]);
        let standby = "<node id='3' uname='n3'><instance_attributes id='nodes-3'><nvpair id='nodes-3-standby' name='standby' \
            value='on'/></instance_attributes></node>";
        assert_eq!(texts(&[("<node id='3' uname='n3'/>", standby)]), ["n3: standby=on"]);
        assert_eq!(
            texts(&[("</resources>", "<primitive id='web'/></resources>")]),
            ["primitive web created"]
        );
        assert_eq!(
            texts(&[(
                "</cluster_property_set>",
                "<nvpair id='c-m' name='maintenance-mode' value='true'/></cluster_property_set>"
            )]),
            ["maintenance-mode=true"]
        );
        let set = "<primitive id='db' class='ocf'><meta_attributes id='m'><nvpair id='m-t' name='target-role' value='Stopped'/>\
            </meta_attributes></primitive>";
        assert_eq!(texts(&[("<primitive id='db' class='ocf'/>", set)]), ["db: target-role=Stopped"]);
        assert_eq!(texts(&[("id='db' class='ocf'", "id='db' class='lsb'")]), ["primitive db: class=lsb"]);
    }

    #[test]
    fn regrouping_neither_removes_nor_disables_a_resource() {
        const DB: &str = "<primitive id='db' class='ocf'/>";
        let cib = |db: &str| Document::parse(&CIB.replace(DB, db)).unwrap();
        for wrapper in ["group", "clone"] {
            let wrapped = format!("<{wrapper} id='w'>{DB}</{wrapper}>");
            assert_eq!(
                texts(&[(DB, &wrapped)]),
                ["primitive db moved".into(), format!("{wrapper} w created")]
            );
            assert_eq!(target_roles(&cib(DB), &cib(&wrapped)), None);
            assert_eq!(target_roles(&cib(&wrapped), &cib(DB)), None);
        }
        let renamed = Event::TargetRoles { disabled: vec!["db".into()], enabled: vec!["pg".into()] };
        assert_eq!(target_roles(&cib(DB), &cib("<primitive id='pg'/>")), Some(renamed));
    }

    #[test]
    fn secrets_are_hidden_and_changes_are_limited() {
        let secret = "<nvpair id='i-p' name='passwd' value='hush'/></instance_attributes>";
        assert_eq!(texts(&[("</instance_attributes>", secret)]), ["vip: passwd=********"]);
        let many: String = (0..50).map(|number| format!("<primitive id='r{number}'/>")).collect();
        let texts = texts(&[("</resources>", &format!("{many}</resources>"))]);
        assert_eq!((texts.len(), texts.last().unwrap().as_str()), (LISTED_MAX + 1, "and 30 more"));
    }
}
