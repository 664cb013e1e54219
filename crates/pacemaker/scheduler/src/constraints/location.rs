//! Location constraints (S3.1 to S3.4).

use cib_model::rules::{self, RuleInput, Verdict};
use cib_model::text::Str;
use regex_lite::Regex;
use xml::Element;

use super::references::References;
use super::{Constraints, Defect, invalid, required};
use crate::config::keyword;
use crate::ids::index_type;
use crate::node_map::Scores;
use crate::{ClusterState, NodeIdx, Recheck, ResourceIdx, Role};

index_type! {
    /// A position in [`Constraints::locations`].
    LocationIdx
}

/// Whether a resource is probed on a node, in the order of S8.1.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Discovery {
    #[default]
    Always,
    Never,
    Exclusive,
}

/// The scores that a location constraint gives to one resource.
#[derive(Debug, Clone)]
pub struct Location {
    /// The ID of the rule, or of the constraint if it has none.
    pub id: Str,
    pub constraint: xml::NodeId,
    pub rule: Option<xml::NodeId>,
    pub resource: ResourceIdx,
    /// `Stopped` or `Promoted`; other roles count as none (S3.6).
    pub role: Option<Role>,
    pub discovery: Discovery,
    pub scores: Scores,
}

/// A resource to which a constraint applies, and how the constraint names it.
struct Target<'a> {
    resource: ResourceIdx,
    set: Option<Element<'a>>,
    /// The parts of its ID that `rsc-pattern` has matched.
    submatches: Vec<Option<(usize, usize)>>,
}

pub(super) fn read<'a>(
    references: &References<'a>,
    constraint: Element<'a>,
    out: &mut Constraints,
) -> Result<(), Defect> {
    let state = references.state;
    let mut targets = Vec::new();
    let mut result = Ok(());
    match constraint.attr("rsc-pattern") {
        Some(pattern) => targets = matching(state, pattern)?,
        None => {
            result = references.for_each_resource(constraint, |resource, set| {
                targets.push(Target { resource, set, submatches: Vec::new() });
            });
        }
    }
    if let Err(defect) = discovery(constraint) {
        out.messages.error(format!(
            "Invalid resource-discovery value in location constraint '{}': {defect}",
            required(constraint, "id")?
        ));
    }
    for target in targets {
        match location(state, constraint, &target, &mut out.recheck) {
            Ok(Some(location)) => _ = out.locations.push(location),
            Ok(None) => {}
            Err(defect) => result = Err(defect),
        }
    }
    result
}

fn discovery(constraint: Element<'_>) -> Result<Discovery, Defect> {
    let modes =
        [("always", Discovery::Always), ("never", Discovery::Never), ("exclusive", Discovery::Exclusive)];
    let text = constraint.attr("resource-discovery").unwrap_or("always");
    keyword(text, &modes).ok_or_else(|| invalid("discovery mode", text))
}

fn matching(state: &ClusterState, pattern: &str) -> Result<Vec<Target<'static>>, Defect> {
    let inverted = pattern.strip_prefix('!');
    let regex = Regex::new(inverted.unwrap_or(pattern)).map_err(|_| invalid("rsc-pattern", pattern))?;
    let mut targets = Vec::new();
    for &resource in &state.config.top_level {
        let captures = regex.captures(&state.resource(resource).id);
        if captures.is_some() != inverted.is_some() {
            let groups = captures.iter().flat_map(|captures| captures.iter());
            let submatches = groups.map(|group| group.map(|found| (found.start(), found.end()))).collect();
            targets.push(Target { resource, set: None, submatches });
        }
    }
    Ok(targets)
}

/// `None` if the constraint names an unknown node. That is not an error, because the node may join later.
fn location(
    state: &ClusterState,
    constraint: Element<'_>,
    target: &Target<'_>,
    recheck: &mut Recheck,
) -> Result<Option<Location>, Defect> {
    let setting = |name| target.set.and_then(|set| set.attr(name)).or(constraint.attr(name));
    let (rule, role, scores) = if let (Some(node), Some(score)) = (constraint.attr("node"), setting("score"))
    {
        let Some(node) = state.config.node_named(node) else { return Ok(None) };
        (None, super::role(setting("role"))?, Scores::single(node, Some(super::score(state, score)?)))
    } else {
        let missing =
            || Defect::Missing { element: constraint.name().into(), attribute: "rule, or node and score" };
        let (cib, written) = (constraint.document(), constraint.child("rule").ok_or_else(missing)?);
        let rule = cib.element(rules::resolve(cib, written.id()).ok_or(Defect::BrokenReference)?);
        (Some(rule), super::role(rule.attr("role"))?, rule_scores(state, rule, target, recheck)?)
    };
    Ok(Some(Location {
        id: required(rule.unwrap_or(constraint), "id")?.into(),
        constraint: constraint.id(),
        rule: rule.map(Element::id),
        resource: target.resource,
        role: role.filter(|role| *role != Role::Unpromoted),
        discovery: discovery(constraint).unwrap_or_default(),
        scores,
    }))
}

/// The scores that a location rule gives to the nodes (S3.3).
fn rule_scores(
    state: &ClusterState,
    rule: Element<'_>,
    target: &Target<'_>,
    recheck: &mut Recheck,
) -> Result<Scores, Defect> {
    if let Some(operator) = rule.attr("boolean-op") {
        rules::parse_combine(Some(operator)).ok_or_else(|| invalid("boolean-op", operator))?;
    }
    let resource = state.resource(target.resource);
    let input = RuleInput {
        rsc_meta: Some(&resource.meta),
        rsc_id: (!target.submatches.is_empty()).then_some(resource.id.as_str()),
        submatches: &target.submatches,
        ..state.config.rule_input()
    };
    let attribute = rule.attr("score-attribute").map(|name| rules::expand_submatches(name, &input));
    let fixed = if attribute.is_some() { None } else { Some(super::score(state, required(rule, "score")?)?) };
    let from_attribute = |node: NodeIdx| {
        let source = match state.config.node_launcher(node).filter(|_| resource.uses_host_attributes) {
            Some(launcher) => *state.resource_state(launcher).active_on.first()?,
            None => node,
        };
        state.config.options.score(state.node_state(source).attribute(attribute.as_deref()?)?)
    };
    let score_on = |node: NodeIdx| {
        let parameters = state.parameters(target.resource, Some(node), recheck);
        let input = RuleInput {
            node_attrs: Some(&state.node_state(node).attributes),
            rsc_params: Some(&parameters),
            ..input
        };
        let verdict = recheck.with_rules(|next| rules::evaluate(rule.document(), rule.id(), &input, next));
        if verdict == Verdict::Satisfied { fixed.or_else(|| from_attribute(node)) } else { None }
    };
    Ok(state.config.nodes.indices().map(score_on).collect())
}
