//! Constraints as structured values, from which a sentence can be built in any language.

use serde::Serialize;
use xml::Element;

/// A resource, and the role or action to which the constraint applies (may be empty).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Member {
    pub id: String,
    pub word: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase", tag = "kind")]
pub enum Kind {
    Location {
        resource: Member,
        node: Option<String>,
        rule: Option<String>,
    },
    Colocation {
        resource: Member,
        with: Member,
    },
    Order {
        first: Member,
        then: Member,
        is_optional: bool,
    },
    Ticket {
        resource: Member,
        ticket: String,
        loss_policy: String,
    },
    /// A constraint on resource sets. `of` is the kind of constraint.
    Sets {
        of: String,
        sets: Vec<Vec<String>>,
        /// A location constraint has either a node or a rule.
        node: Option<String>,
        rule: Option<String>,
        ticket: Option<String>,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Constraint {
    pub id: String,
    #[serde(flatten)]
    pub kind: Kind,
    /// As it is written: a number, `INFINITY` or `-INFINITY`; empty when none is given.
    pub score: String,
    /// `Mandatory`, `Optional` or `Serialize` for an order constraint, else empty.
    #[serde(skip)]
    pub order_kind: String,
    /// Whether a move or ban created it.
    pub is_left_over: bool,
}

impl Constraint {
    /// Whether its score is negative.
    pub fn is_against(&self) -> bool {
        self.score.starts_with('-')
    }

    /// Whether it is about this resource.
    pub fn concerns(&self, id: &str) -> bool {
        match &self.kind {
            Kind::Location { resource, .. } | Kind::Ticket { resource, .. } => resource.id == id,
            Kind::Colocation { resource, with } => resource.id == id || with.id == id,
            Kind::Order { first, then, .. } => first.id == id || then.id == id,
            Kind::Sets { sets, .. } => sets.iter().flatten().any(|member| member == id),
        }
    }
}

pub(crate) fn all(configuration: Option<Element<'_>>) -> Vec<Constraint> {
    let constraints = configuration.and_then(|all| all.child("constraints"));
    constraints.into_iter().flat_map(|all| all.children()).filter_map(one).collect()
}

fn one(element: Element<'_>) -> Option<Constraint> {
    let text = |name: &str| element.attr(name).unwrap_or_default().to_string();
    let member = |id: &str, word: &str| Member { id: text(id), word: text(word) };
    let sets: Vec<Vec<String>> = element
        .children_named("resource_set")
        .map(|set| {
            set.children_named("resource_ref").filter_map(|one| one.attr("id")).map(str::to_string).collect()
        })
        .collect();
    let rule = element.child("rule");
    let score =
        element.attr("score").or(rule.and_then(|rule| rule.attr("score").or(rule.attr("score-attribute"))));
    let kind = match element.name() {
        "rsc_location" if sets.is_empty() => Kind::Location {
            resource: Member {
                id: element.attr("rsc").or(element.attr("rsc-pattern")).unwrap_or_default().to_string(),
                word: element
                    .attr("role")
                    .or(rule.and_then(|rule| rule.attr("role")))
                    .unwrap_or_default()
                    .into(),
            },
            node: element.attr("node").map(str::to_string),
            rule: rule.map(rule_text),
        },
        "rsc_colocation" if sets.is_empty() => Kind::Colocation {
            resource: member("rsc", "rsc-role"),
            with: member("with-rsc", "with-rsc-role"),
        },
        "rsc_order" if sets.is_empty() => Kind::Order {
            first: member("first", "first-action"),
            then: member("then", "then-action"),
            is_optional: element.attr("kind").is_some_and(|kind| kind.eq_ignore_ascii_case("Optional"))
                || element.attr("score") == Some("0"),
        },
        "rsc_ticket" if sets.is_empty() => Kind::Ticket {
            resource: member("rsc", "rsc-role"),
            ticket: text("ticket"),
            loss_policy: text("loss-policy"),
        },
        "rsc_location" | "rsc_colocation" | "rsc_order" | "rsc_ticket" => Kind::Sets {
            of: element.name().trim_start_matches("rsc_").to_string(),
            sets,
            node: element.attr("node").map(str::to_string),
            rule: rule.map(rule_text),
            ticket: element.attr("ticket").map(str::to_string),
        },
        _ => return None,
    };
    let id = text("id");
    let is_left_over = simulate::why::is_left_over(&id);
    let default_kind = if score == Some("0") { "Optional" } else { "Mandatory" };
    let order_kind =
        (element.name() == "rsc_order").then(|| element.attr("kind").unwrap_or(default_kind).to_string());
    Some(Constraint {
        kind,
        order_kind: order_kind.unwrap_or_default(),
        score: score.unwrap_or_default().to_string(),
        is_left_over,
        id,
    })
}

/// A rule in pcs syntax, such as `#uname eq nodo1 and date gt 2026-01-01`.
fn rule_text(rule: Element<'_>) -> String {
    let parts: Vec<String> = rule
        .children()
        .filter_map(|part| {
            let text = |name: &str| part.attr(name).unwrap_or_default();
            Some(match part.name() {
                "rule" => format!("({})", rule_text(part)),
                "expression" if part.attr("value").is_none() => {
                    format!("{} {}", text("operation"), text("attribute"))
                }
                "expression" => format!("{} {} {}", text("attribute"), text("operation"), text("value")),
                "date_expression" => date(part),
                "rsc_expression" | "op_expression" => {
                    let attributes = part.attrs().filter(|(name, _)| *name != "id");
                    attributes.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" ")
                }
                _ => return None,
            })
        })
        .collect();
    parts.join(&format!(" {} ", rule.attr("boolean-op").unwrap_or("and")))
}

fn date(part: Element<'_>) -> String {
    let given = ["start", "end"].iter().filter_map(|name| part.attr(name)).collect::<Vec<_>>().join(" to ");
    let spec =
        part.children().flat_map(|spec| spec.attrs().collect::<Vec<_>>()).filter(|(name, _)| *name != "id");
    let spec = spec.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" ");
    let operation = part.attr("operation").unwrap_or("in_range");
    [format!("date {operation}"), given, spec]
        .into_iter()
        .filter(|text| !text.is_empty())
        .collect::<Vec<_>>()
        .join(" ")
}
