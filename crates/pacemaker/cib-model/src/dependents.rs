//! Which resources cannot run without a given one, according to groups, mandatory colocations and mandatory orderings.

use std::collections::{BTreeSet, HashMap};

use base::{Score, parse_bool};
use xml::{Document, Element};

use crate::constraint::{self, Constraint};
use crate::resource::{Kind, Resource};
use crate::rules::{self, RuleInput};

pub(crate) struct Dependencies<'a> {
    resources: HashMap<&'a str, Resource<'a>>,
    /// The members of each tag, and the primitives of each template.
    lists: HashMap<&'a str, Vec<&'a str>>,
    /// For each primitive and bundle, those that need it directly.
    dependents: HashMap<&'a str, Vec<Resource<'a>>>,
}

/// A resource set, in which tags and templates have been replaced by their resources.
struct Set<'a> {
    element: Element<'a>,
    members: Vec<&'a str>,
}

impl Set<'_> {
    fn is_sequential(&self) -> bool {
        self.element.attr("sequential").and_then(parse_bool) != Some(false)
    }
}

/// The options that a set of an ordering inherits from its constraint.
#[derive(Clone, Copy)]
struct OrderOptions {
    is_mandatory: bool,
    is_symmetrical: bool,
}

impl OrderOptions {
    const DEFAULT: OrderOptions = OrderOptions { is_mandatory: true, is_symmetrical: true };

    fn overridden_by(self, element: Element<'_>) -> OrderOptions {
        let is_mandatory = match (element.attr("kind"), element.attr("score")) {
            (Some(kind), _) => kind.eq_ignore_ascii_case("Mandatory"),
            (None, Some(score)) => score.parse() != Ok(Score::ZERO),
            (None, None) => self.is_mandatory,
        };
        let is_symmetrical = element.attr("symmetrical").and_then(parse_bool).unwrap_or(self.is_symmetrical);
        OrderOptions { is_mandatory, is_symmetrical }
    }
}

/// Resources, and the action of theirs that an ordering names. The default action is the start.
type Step<'s, 'a> = (&'s [&'a str], Option<&'a str>);

fn raises_role(action: Option<&str>) -> bool {
    action.is_none_or(|action| ["start", "promote"].iter().any(|own| action.eq_ignore_ascii_case(own)))
}

fn is_infinite(score: Option<&str>) -> bool {
    score.is_some_and(|score| score.parse() == Ok(Score::INFINITY))
}

impl<'a> Dependencies<'a> {
    pub fn of(cib: &'a Document, input: &RuleInput<'_>) -> Dependencies<'a> {
        let mut all = Dependencies {
            resources: Resource::all(cib).map(|resource| (resource.id(), resource)).collect(),
            lists: lists(cib),
            dependents: HashMap::new(),
        };

        for group in Resource::all(cib).filter(|resource| resource.is(Kind::Group)) {
            all.add_group(group, input);
        }
        for constraint in constraint::all(cib) {
            match constraint.kind() {
                constraint::Kind::Colocation => all.add_colocation(constraint),
                constraint::Kind::Order => all.add_ordering(constraint),
                constraint::Kind::Location | constraint::Kind::Ticket => {}
            }
        }
        all
    }

    /// The enabled primitives and bundles that need one of `primaries`, directly or through other enabled ones.
    pub fn enabled_dependents(&self, primaries: &[&'a str], input: &RuleInput<'_>) -> Vec<Resource<'a>> {
        let is_enabled = |resource: Resource<'_>| {
            let role = resource.effective_meta("target-role", input);
            !role.is_some_and(|role| role.eq_ignore_ascii_case("stopped"))
        };

        let mut found = Vec::new();
        let mut visited = BTreeSet::from_iter(primaries.iter().copied());
        let mut waiting = primaries.to_vec();
        while let Some(id) = waiting.pop() {
            for &dependent in self.dependents.get(id).into_iter().flatten() {
                if visited.insert(dependent.id()) && is_enabled(dependent) {
                    found.push(dependent);
                    waiting.push(dependent.id());
                }
            }
        }
        found
    }

    /// The resources for which a name in a constraint stands.
    fn expand(&self, name: Option<&'a str>) -> Vec<&'a str> {
        let list = name.and_then(|name| self.lists.get(name));
        list.cloned().unwrap_or_else(|| Vec::from_iter(name))
    }

    fn sets(&self, constraint: Constraint<'a>) -> Vec<Set<'a>> {
        let cib = constraint.element().document();
        let resolved = constraint.sets().filter_map(|set| rules::resolve(cib, set.element().id()));

        let mut sets = Vec::new();
        for element in resolved.map(|node| cib.element(node)) {
            let references = element.children_named("resource_ref");
            let members = references.flat_map(|member| self.expand(member.attr("id"))).collect();
            sets.push(Set { element, members });
        }
        sets
    }

    /// The primitives and bundles in these resources.
    fn contents(&self, ids: &[&str]) -> Vec<Resource<'a>> {
        let resources = ids.iter().filter_map(|id| self.resources.get(id));
        let contents = resources.flat_map(|resource| resource.subtree());
        contents.filter(|one| one.is(Kind::Primitive) || one.is(Kind::Bundle)).collect()
    }

    fn add(&mut self, primaries: &[&str], dependents: &[&str]) {
        let dependents = self.contents(dependents);
        for primary in self.contents(primaries) {
            self.dependents.entry(primary.id()).or_default().extend(&dependents);
        }
    }

    fn add_group(&mut self, group: Resource<'a>, input: &RuleInput<'_>) {
        let is_off = |name| group.effective_meta(name, input).and_then(parse_bool) == Some(false);
        if is_off("ordered") && is_off("collocated") {
            return;
        }

        let members = Vec::from_iter(group.children().map(Resource::id));
        for pair in members.windows(2) {
            self.add(&pair[..1], &pair[1..]);
        }
    }

    fn add_colocation(&mut self, constraint: Constraint<'a>) {
        let score = constraint.attr("score");
        if is_infinite(score) {
            self.add(&self.expand(constraint.attr("with-rsc")), &self.expand(constraint.attr("rsc")));
        }

        // A member follows the previous member of its set, but a set follows the next set.
        let sets = self.sets(constraint);
        for set in &sets {
            if !set.is_sequential() || !is_infinite(set.element.attr("score").or(score)) {
                continue;
            }

            let is_reversed =
                set.element.attr("ordering").is_some_and(|it| !it.eq_ignore_ascii_case("group"));
            for pair in set.members.windows(2) {
                let (earlier, later) = pair.split_at(1);
                if is_reversed { self.add(later, earlier) } else { self.add(earlier, later) }
            }
        }
        if is_infinite(score) {
            for pair in sets.windows(2) {
                self.add(&pair[1].members, &pair[0].members);
            }
        }
    }

    fn add_ordering(&mut self, constraint: Constraint<'a>) {
        let options = OrderOptions::DEFAULT.overridden_by(constraint.element());
        let first_action = constraint.attr("first-action");
        let then_action = constraint.attr("then-action").or(first_action);
        let first = self.expand(constraint.attr("first"));
        let then = self.expand(constraint.attr("then"));
        self.add_steps((&first, first_action), (&then, then_action), options);

        let sets = self.sets(constraint);
        for set in sets.iter().filter(|set| set.is_sequential()) {
            let action = set.element.attr("action");
            let options = options.overridden_by(set.element);
            for pair in set.members.windows(2) {
                self.add_steps((&pair[..1], action), (&pair[1..], action), options);
            }
        }
        for pair in sets.windows(2) {
            let [first, then] =
                [&pair[0], &pair[1]].map(|set| (&set.members[..], set.element.attr("action")));
            self.add_steps(first, then, options);
        }
    }

    fn add_steps(&mut self, first: Step<'_, 'a>, then: Step<'_, 'a>, options: OrderOptions) {
        if !options.is_mandatory {
            return;
        }

        let (first, first_action) = first;
        let (then, then_action) = then;
        match (raises_role(first_action), raises_role(then_action)) {
            (true, true) => self.add(first, then),
            // A symmetrical ordering of two stops implies the opposite ordering of the starts.
            (false, false) if options.is_symmetrical => self.add(then, first),
            _ => {}
        }
    }
}

fn lists(cib: &Document) -> HashMap<&str, Vec<&str>> {
    let mut lists: HashMap<&str, Vec<&str>> = HashMap::new();
    for resource in Resource::all(cib) {
        if let Some(template) = resource.element().attr("template") {
            lists.entry(template).or_default().push(resource.id());
        }
    }

    let tags = cib.root_element().path(&["configuration", "tags"]);
    for tag in tags.into_iter().flat_map(Element::children) {
        let members = tag.children_named("obj_ref").filter_map(|member| member.attr("id"));
        lists.insert(tag.attr("id").unwrap_or_default(), members.collect());
    }
    lists
}
