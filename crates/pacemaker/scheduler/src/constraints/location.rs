//! Location constraints.

use base::Score;
use cib_model::rules::{self, RuleInput, Verdict};
use cib_model::text::Str;
use regex_lite::Regex;
use xml::Element;

use super::references::{References, dereference};
use super::{Constraints, Defect, invalid, required};
use crate::config::keyword;
use crate::ids::index_type;
use crate::node_map::Scores;
use crate::{ClusterState, NodeIdx, Recheck, ResourceIdx, Role};

index_type! {
    /// A position in [`Constraints::locations`].
    LocationIdx
}

/// Whether a resource is probed on a node. Of several modes, the later variant applies.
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
    /// `Stopped` or `Promoted`; other roles count as none.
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
        match Preference::of(state, constraint, target.set) {
            Ok(preference) => preference.add(state, constraint, &target, out),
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

/// What a constraint says, whichever resource it is applied to.
struct Preference<'a> {
    id: &'a str,
    role: Option<Role>,
    selector: Selector<'a>,
    amount: Amount<'a>,
}

/// The nodes that get a score.
#[derive(Clone, Copy)]
enum Selector<'a> {
    /// An unknown name is not an error, because the node may join later.
    Name(Option<NodeIdx>),
    Rule(Element<'a>),
}

#[derive(Clone, Copy)]
enum Amount<'a> {
    Fixed(Score),
    NodeAttribute(&'a str),
}

impl<'a> Preference<'a> {
    fn of(
        state: &ClusterState,
        constraint: Element<'a>,
        set: Option<Element<'a>>,
    ) -> Result<Preference<'a>, Defect> {
        let selector = Selector::of(state, constraint)?;
        // A rule has all settings itself. Otherwise those of a set override the constraint's.
        let owner = selector.rule().unwrap_or(constraint);
        let setting = |name| selector.rule().or(set).and_then(|inner| inner.attr(name)).or(owner.attr(name));
        let amount = match (setting("score-attribute"), setting("score")) {
            (Some(name), _) => Amount::NodeAttribute(name),
            (None, Some(text)) => Amount::Fixed(super::score(state, text)?),
            (None, None) => return Err(Defect::Missing { element: owner.name().into(), attribute: "score" }),
        };
        let role = super::role(setting("role"))?.filter(|role| *role != Role::Unpromoted);
        Ok(Preference { id: required(owner, "id")?, role, selector, amount })
    }

    fn add(&self, state: &ClusterState, constraint: Element<'_>, target: &Target<'_>, out: &mut Constraints) {
        let nodes = match self.selector {
            Selector::Name(None) => return,
            Selector::Name(Some(node)) => vec![node],
            Selector::Rule(rule) => state
                .config
                .nodes
                .indices()
                .filter(|node| target.satisfies(state, rule, *node, &mut out.recheck))
                .collect(),
        };
        out.locations.push(Location {
            id: self.id.into(),
            constraint: constraint.id(),
            rule: self.selector.rule().map(Element::id),
            resource: target.resource,
            role: self.role,
            discovery: discovery(constraint).unwrap_or_default(),
            scores: Scores::from_pairs(
                nodes.into_iter().map(|node| (node, self.amount.on(state, target, node))),
            ),
        });
    }
}

impl<'a> Selector<'a> {
    fn of(state: &ClusterState, constraint: Element<'a>) -> Result<Selector<'a>, Defect> {
        if let Some(name) = constraint.attr("node") {
            return Ok(Selector::Name(state.config.node_named(name)));
        }
        let missing =
            || Defect::Missing { element: constraint.name().into(), attribute: "rule, or node and score" };
        let rule =
            dereference(constraint.child("rule").ok_or_else(missing)?).ok_or(Defect::BrokenReference)?;
        match rule.attr("boolean-op") {
            Some(text) if rules::parse_combine(Some(text)).is_none() => Err(invalid("boolean-op", text)),
            _ => Ok(Selector::Rule(rule)),
        }
    }

    fn rule(self) -> Option<Element<'a>> {
        if let Selector::Rule(rule) = self { Some(rule) } else { None }
    }
}

impl Amount<'_> {
    fn on(self, state: &ClusterState, target: &Target<'_>, node: NodeIdx) -> Option<Score> {
        match self {
            Amount::Fixed(score) => Some(score),
            Amount::NodeAttribute(pattern) => {
                let launcher = state
                    .config
                    .node_launcher(node)
                    .filter(|_| state.resource(target.resource).uses_host_attributes);
                let owner = launcher.map_or(Some(node), |launcher| state.current_node(launcher))?;
                let name = rules::expand_submatches(pattern, &target.rule_input(state));
                state.config.options.score(state.node_state(owner).attribute(&name)?)
            }
        }
    }
}

impl Target<'_> {
    fn rule_input<'a>(&'a self, state: &'a ClusterState) -> RuleInput<'a> {
        let resource = state.resource(self.resource);
        RuleInput {
            rsc_meta: Some(&resource.meta),
            rsc_id: (!self.submatches.is_empty()).then_some(resource.id.as_str()),
            submatches: &self.submatches,
            ..state.config.rule_input()
        }
    }

    fn satisfies(
        &self,
        state: &ClusterState,
        rule: Element<'_>,
        node: NodeIdx,
        recheck: &mut Recheck,
    ) -> bool {
        let parameters = state.parameters(self.resource, Some(node), recheck);
        let input = RuleInput {
            node_attrs: Some(&state.node_state(node).attributes),
            rsc_params: Some(&parameters),
            ..self.rule_input(state)
        };
        recheck.with_rules(|next| rules::evaluate(rule.document(), rule.id(), &input, next))
            == Verdict::Satisfied
    }
}
