//! Resource defaults and operation defaults.

use std::collections::BTreeSet;

use cib_model::find::section;
use cib_model::nvset::{self, SetKind};
use cib_model::{Pairs, id};
use serde::Serialize;
use xml::{Document, Element, NodeId};

use crate::check::{Check, Force};
use crate::export::NvSet;
use crate::report::common;
use crate::resource::{MetaScope, unknown_meta};
use crate::rule::{self, Allowed, Dates};
use crate::schema;
use crate::{Env, Error, Report, Reports, reports};

reports! {
    pub enum DefaultsReport {
        CanBeOverridden = DefaultsCanBeOverridden(
            "Defaults do not apply to resources which override them with their own defined values"
        ),
        NotValidated = MetaAttrsNotValidatedUnsupportedType(
            "Meta attributes of bundle / clone / group / resource are not validated"
        ),
        SeveralSets { pcs_command: &'static str } = CibNvsetAmbiguousProvideNvsetId(
            "Several options sets exist, please use the 'pcs {pcs_command} defaults set update' command and specify \
             an option set ID"
        ),
        SetElsewhere { object_type: String, object_id: String, expected_context_type: &'static str } =
            ObjectWithIdInUnexpectedContext(
                "{object_type} '{object_id}' exists but does not belong to '{expected_context_type}'"
            ),
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Section {
    Resources,
    Operations,
}

impl Section {
    fn element(self) -> &'static str {
        match self {
            Section::Resources => "rsc_defaults",
            Section::Operations => "op_defaults",
        }
    }

    /// The words before `defaults` in pcs commands.
    pub fn command(self) -> &'static str {
        match self {
            Section::Resources => "resource",
            Section::Operations => "resource op",
        }
    }

    fn sets_of_kind(self, doc: &Document, kind: SetKind) -> impl Iterator<Item = Element<'_>> {
        let owner = doc.root_element().path(&["configuration", self.element()]);
        owner.into_iter().flat_map(move |owner| nvset::sets(owner, kind)).map(|set| set.element())
    }

    /// The sets of meta attributes in this section.
    pub fn sets(self, doc: &Document) -> impl Iterator<Item = Element<'_>> {
        self.sets_of_kind(doc, SetKind::Meta)
    }
}

#[derive(Debug, Clone, Default)]
pub struct NewSet {
    /// `id` and `score`.
    pub options: Pairs,
    pub meta: Pairs,
    pub rule: Option<String>,
}

pub fn is_expired(set: Element<'_>) -> bool {
    set.child("rule").is_some_and(|rule| Dates::Judged.effect(rule) == rule::Effect::Expired)
}

/// Warns about unknown meta attributes. They are known only for primitives, that is, if the rule selects agents.
fn check_names(section: Section, selects_agents: bool, meta: &Pairs) -> Option<Report> {
    if section != Section::Resources || meta.is_empty() {
        None
    } else if selects_agents {
        unknown_meta(MetaScope::Defaults, meta)
    } else {
        Some(Report::warning(DefaultsReport::NotValidated))
    }
}

fn selects_agents(rule: Element<'_>) -> bool {
    rule.children()
        .all(|part| part.name() == "rsc_expression" || (part.name() == "rule" && selects_agents(part)))
}

fn warn_of_names(env: &mut Env<'_>, section: Section, set: Element<'_>, meta: &Pairs) {
    if let Some(warning) = check_names(section, set.child("rule").is_some_and(selects_agents), meta) {
        env.report(warning);
    }
}

fn write(doc: &mut Document, set: NodeId, meta: &Pairs) {
    meta.iter().for_each(|(name, value)| nvset::set_brief_pair(doc, set, name, value));
}

/// Changes the only set of a section, and creates it if necessary. An empty value removes the default.
pub fn update(env: &mut Env<'_>, of: Section, meta: &Pairs) -> Result<(), Error> {
    env.change(|env, doc| {
        let sets: Vec<NodeId> = of.sets(doc).map(Element::id).collect();
        if sets.len() > 1 {
            return Err(Report::new(DefaultsReport::SeveralSets { pcs_command: of.command() }).into());
        }
        env.warn(DefaultsReport::CanBeOverridden);
        let set = match sets.first() {
            Some(set) => *set,
            None if meta.iter().all(|(_, value)| value.is_empty()) => return Ok(()),
            None => {
                let owner = section(doc, of.element());
                nvset::append(doc, owner, SetKind::Meta, &[])
            }
        };
        warn_of_names(env, of, doc.element(set), meta);
        write(doc, set, meta);
        Ok(())
    })
}

pub fn create_set(env: &mut Env<'_>, of: Section, new: &NewSet) -> Result<(), Error> {
    let NewSet { options, meta, .. } = new;
    let is_operations = of == Section::Operations;
    let allowed = Allowed { attributes: is_operations, resources: true, operations: is_operations };
    env.change(|env, doc| {
        let mut found = Reports::default();
        Check::new(options, "", &mut found).names(&["id", "score"], Force::Yes);
        found.extend(options.value("id").into_iter().flat_map(|id| common::invalid_new_id(doc, "id", id)));
        found.extend(options.value("score").and_then(common::invalid_score));
        let mut condition = None;
        if let Some(text) = &new.rule {
            condition = rule::read(text, allowed, &mut found);
            schema::require(env, doc, schema::RULES, schema::UPGRADED)?;
        }
        found.extend(check_names(
            of,
            condition.as_ref().is_some_and(rule::Condition::selects_only_agents),
            meta,
        ));
        env.settle(found)?;
        let owner = section(doc, of.element());
        let set = match options.value("id") {
            Some(id) => nvset::append_with_id(doc, owner, SetKind::Meta, id, &[]),
            None => nvset::append(doc, owner, SetKind::Meta, &[]),
        };
        for (name, value) in options.iter().filter(|(_, value)| !value.is_empty()) {
            doc.set_attr(set, name, value);
        }
        if let Some(condition) = &condition {
            rule::build(doc, set, None, &[], condition);
        }
        env.warn(DefaultsReport::CanBeOverridden);
        write(doc, set, meta);
        Ok(())
    })
}

pub fn update_set(env: &mut Env<'_>, of: Section, id: &str, meta: &Pairs) -> Result<(), Error> {
    env.change(|env, doc| {
        let set =
            of.sets(doc).find(|set| set.attr("id") == Some(id)).ok_or_else(|| set_not_found(doc, of, id))?;
        warn_of_names(env, of, set, meta);
        env.warn(DefaultsReport::CanBeOverridden);
        let set = set.id();
        write(doc, set, meta);
        Ok(())
    })
}

fn set_not_found(doc: &Document, of: Section, id: &str) -> Report {
    match id::find(doc, id).map(Element::name) {
        Some(kind @ ("meta_attributes" | "instance_attributes")) => {
            Report::new(DefaultsReport::SetElsewhere {
                object_type: kind.into(),
                object_id: id.into(),
                expected_context_type: of.element(),
            })
        }
        _ => common::id_not_found(doc, "options set", id),
    }
}

pub fn delete_sets(env: &mut Env<'_>, of: Section, ids: &[String]) -> Result<(), Error> {
    env.change(|env, doc| {
        let owner = section(doc, of.element());
        let (mut found, mut sets) = (Reports::default(), BTreeSet::new());
        for id in ids {
            match doc.element(owner).children().find(|set| set.attr("id") == Some(id)) {
                Some(set) => drop(sets.insert(set.id())),
                None => found.push(set_not_found(doc, of, id)),
            }
        }
        env.settle(found)?;
        sets.into_iter().for_each(|set| doc.remove(set));
        Ok(())
    })
}

/// The defaults of one section as data.
#[derive(Debug, Serialize)]
pub struct Config<'a> {
    instance_attributes: Vec<NvSet<'a>>,
    meta_attributes: Vec<NvSet<'a>>,
}

pub fn config(doc: &Document, of: Section, with_expired: bool, dates: Dates) -> Config<'_> {
    let list = |kind| {
        let shown = of.sets_of_kind(doc, kind).filter(|set| with_expired || !is_expired(*set));
        shown.map(|set| NvSet::new(set, dates)).collect()
    };
    Config { instance_attributes: list(SetKind::Instance), meta_attributes: list(SetKind::Meta) }
}
