//! Location constraints: a resource prefers or avoids nodes.

use base::Role;
use cib_model::constraint::{self, Constraint, Kind};
use cib_model::{Pairs, id, nodes, role};
use xml::{Document, NodeId};

use super::{
    check_id, check_resource, duplicates, invalid_choice, refuse_duplicates, require_resource, require_score,
};
use crate::check::{Check, Force};
use crate::report::{Common, common, quoted_list, strings};
use crate::rule::{self, Allowed};
use crate::schema;
use crate::{Env, Error, ForceFlag, Report, Reports, reports};

reports! {
    pub enum LocationReport {
        NodeCheckSkipped = Other("Validation for node existence in the cluster will be skipped"),
        BadOption { option_name: String } = InvalidOptions("bad option '{option_name}'"),
        NotFound { ids: Vec<String> } = IdNotFound("Unable to find location constraints: {}", quoted_list(ids)),
    }
}

const DISCOVERY: &str = "resource-discovery";
const DISCOVERY_VALUES: &[&str] = &["always", "exclusive", "never"];

/// The resources that a location constraint applies to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    Resource(String),
    /// A regular expression for resource ids.
    Pattern(String),
}

impl Target {
    fn attribute(&self) -> (&'static str, &str) {
        match self {
            Target::Resource(id) => ("rsc", id),
            Target::Pattern(pattern) => ("rsc-pattern", pattern),
        }
    }
}

/// One constraint for each node, with a generated id.
#[derive(Debug, Clone)]
pub struct Preferences {
    pub target: Target,
    /// Negates the scores.
    pub avoid: bool,
    /// Node names with their scores. The default score is `INFINITY`.
    pub nodes: Vec<(String, Option<String>)>,
}

#[derive(Debug, Clone)]
pub struct NewLocation {
    pub id: String,
    pub target: Target,
    pub node: String,
    pub score: String,
    pub options: Pairs,
}

#[derive(Debug, Clone)]
pub struct NewRuleLocation {
    pub target: Target,
    pub rule: String,
    /// `id`, `role`, and `score` or `score-attribute`.
    pub rule_options: Pairs,
    /// `id` and `resource-discovery`.
    pub options: Pairs,
}

/// Whether node names are checked. They are not in a file, or if the caller forces the operation.
pub(super) fn checks_nodes(env: &mut Env<'_>) -> bool {
    let is_skipped = env.force.has(ForceFlag::Force) || !env.store.is_live();
    if is_skipped {
        env.warn(LocationReport::NodeCheckSkipped);
    }
    !is_skipped
}

/// The nodes in the CIB and in corosync.conf.
pub(super) fn known_nodes(env: &Env<'_>, doc: &Document) -> Vec<String> {
    nodes::names(doc)
        .into_iter()
        .chain(crate::cluster::conf::members(env.paths).unwrap_or_default())
        .collect()
}

pub fn prefer(env: &mut Env<'_>, request: &Preferences) -> Result<(), Error> {
    let checks_nodes = checks_nodes(env);
    let mut all = Vec::new();
    for (node, score) in &request.nodes {
        let score = score.as_deref().unwrap_or("INFINITY");
        require_score(score)?;
        let score = match score.strip_prefix('-') {
            _ if !request.avoid => score.to_string(),
            Some(positive) => positive.to_string(),
            None => format!("-{}", score.trim_start_matches('+')),
        };
        let id = id::sanitize(&format!("location-{}-{node}-{score}", request.target.attribute().1));
        all.push(NewLocation {
            id,
            target: request.target.clone(),
            node: node.clone(),
            score,
            options: Pairs::default(),
        });
    }
    write(env, &request.target, &all, checks_nodes)
}

pub fn add(env: &mut Env<'_>, new: &NewLocation) -> Result<(), Error> {
    for (name, _) in new.options.iter().filter(|(name, _)| *name != DISCOVERY) {
        env.refuse(Report::forceable(LocationReport::BadOption { option_name: name.into() }))?;
    }
    if let Some(value) = new.options.value(DISCOVERY).filter(|value| !DISCOVERY_VALUES.contains(value)) {
        env.refuse(invalid_choice(DISCOVERY, value, quoted_list(DISCOVERY_VALUES)).forceable_if(true))?;
    }
    let checks_nodes = checks_nodes(env);
    super::require_valid_id(&new.id)?;
    require_score(&new.score)?;
    write(env, &new.target, std::slice::from_ref(new), checks_nodes)
}

fn write(env: &mut Env<'_>, target: &Target, all: &[NewLocation], checks_nodes: bool) -> Result<(), Error> {
    env.change(|env, doc| {
        if checks_nodes {
            let known = known_nodes(env, doc);
            let unknown = all.iter().filter(|new| !known.contains(&new.node));
            let unknown: Vec<Report> =
                unknown.map(|new| common::unknown_node(doc, &new.node).forceable_if(true)).collect();
            if !unknown.iter().all(|report| env.force.overrides(report)) {
                return Err(env.fail(unknown));
            }
        }
        if let Target::Resource(id) = target {
            require_resource(env, doc, id)?;
        }
        all.iter().for_each(|new| replace(doc, new));
        Ok(())
    })
}

/// Adds a constraint in place of those with the same id, or with the same resource and node.
fn replace(doc: &mut Document, new: &NewLocation) {
    let (attribute, target) = new.target.attribute();
    let is_replaced = |old: &Constraint<'_>| {
        old.id() == new.id || (old.attr("node") == Some(&new.node) && old.attr(attribute) == Some(target))
    };
    let old: Vec<NodeId> =
        constraint::of_kind(doc, Kind::Location).filter(is_replaced).map(Constraint::node).collect();
    let mut attributes =
        vec![("id", new.id.as_str()), (attribute, target), ("node", &new.node), ("score", &new.score)];
    attributes.extend(new.options.iter());
    // Automation repeats its commands. An identical constraint must not change the CIB, not even the order of elements.
    if let [old] = old.as_slice() {
        let old = doc.element(*old);
        let is_same = attributes.iter().all(|(name, value)| old.attr(name) == Some(value));
        if is_same && old.attrs().count() == attributes.len() && old.children().next().is_none() {
            return;
        }
    }
    old.into_iter().for_each(|old| doc.remove(old));
    constraint::append(doc, Kind::Location, attributes);
}

/// As [`super::delete`], but only for location constraints.
pub fn delete(env: &mut Env<'_>, ids: &[String]) -> Result<(), Error> {
    env.change(|env, doc| {
        let exists =
            |id: &str| constraint::of_kind(doc, Kind::Location).any(|constraint| constraint.id() == id);
        let missing = strings(ids.iter().filter(|id| !exists(id)));
        if !missing.is_empty() {
            return Err(Error::failed(LocationReport::NotFound { ids: missing }));
        }
        super::remove(env, doc, ids);
        Ok(())
    })
}

pub fn add_with_rule(env: &mut Env<'_>, new: &NewRuleLocation) -> Result<(), Error> {
    let rule_id = new.rule_options.value("id");
    env.change(|env, doc| {
        let mut found = check_with_rule(doc, new);
        let condition = rule::read(&new.rule, Allowed { attributes: true, ..Allowed::default() }, &mut found);
        schema::require(env, doc, schema::RULES, schema::UPGRADED)?;
        env.settle(found)?;
        let condition = condition.ok_or_else(|| Error::failed(rule::RuleReport::Empty))?;
        let (attribute, target) = new.target.attribute();
        // The id of the rule is not in the CIB yet, but it is taken.
        let is_taken = |id: &str| id::exists(doc, id) || rule_id == Some(id);
        let generated = || id::first_free(&id::sanitize(&format!("location-{target}")), is_taken);
        let id = new.options.value("id").map_or_else(generated, str::to_string);
        let discovery =
            new.options.value(DISCOVERY).filter(|value| !value.is_empty()).map(|value| (DISCOVERY, value));
        let element = constraint::append(
            doc,
            Kind::Location,
            [("id", id.as_str()), (attribute, target)].into_iter().chain(discovery),
        );
        let role = new.rule_options.value("role").map(role::capitalize);
        let role = role.as_deref().map(|role| ("role", role::for_cib(role, role::new_names(doc))));
        // With an empty attribute name the rule would never apply.
        let score = match new.rule_options.value("score-attribute").filter(|name| !name.is_empty()) {
            Some(name) => ("score-attribute", name),
            None => ("score", new.rule_options.value("score").unwrap_or("INFINITY")),
        };
        rule::build(doc, element, rule_id, &role.into_iter().chain([score]).collect::<Vec<_>>(), &condition);
        let is_same = |new: Constraint<'_>, other: Constraint<'_>| {
            ["rsc", "rsc-pattern"].iter().all(|name| new.attr(name) == other.attr(name))
                && other
                    .rules()
                    .map(rule::meaning)
                    .any(|meaning| new.rules().any(|own| rule::meaning(own) == meaning))
        };
        refuse_duplicates(env, &duplicates(doc, element, is_same))
    })
}

fn check_with_rule(doc: &Document, new: &NewRuleLocation) -> Reports {
    let NewRuleLocation { rule_options, options, .. } = new;
    let mut found = Reports::default();
    if let Target::Resource(id) = &new.target {
        found.extend(check_resource(doc, id));
    }
    found.extend(check_id(doc, "constraint id", options.value("id")));
    let mut check = Check::new(options, "constraint", &mut found);
    check.names(&["id", DISCOVERY], Force::No);
    check.choice(DISCOVERY, DISCOVERY_VALUES, Force::Yes);
    Check::new(rule_options, "rule", &mut found)
        .names(&["id", "role", "score", "score-attribute"], Force::No);
    if rule_options.has("score") && rule_options.has("score-attribute") {
        let option_names = strings(["score", "score-attribute"]);
        found
            .push(Report::new(Common::MutuallyExclusiveOptions { option_names, option_type: "rule".into() }));
    }
    let id = rule_options.value("id");
    let invalid = check_id(doc, "rule id", id);
    found.extend(id.filter(|_| invalid.is_empty() && options.value("id") == id).map(common::id_exists));
    found.extend(invalid);
    found.extend(rule_options.value("score").and_then(common::invalid_score));
    Check::new(rule_options, "rule", &mut found).value(
        "role",
        "'Promoted', 'Unpromoted'",
        Force::No,
        |role| matches!(Role::parse(role), Some(Role::Promoted | Role::Unpromoted)),
    );
    found
}
