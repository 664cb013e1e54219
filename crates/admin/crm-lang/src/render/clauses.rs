//! The clauses that many statements share: sets of pairs, and rules.

use cib_model::nvset::{NvPair, NvSet, SetKind};
use xml::Element;

use super::{Part, Writer, Written};
use crate::DATE_SPEC_FIELDS;
use crate::compare::is_default;

/// The keywords for instance attributes and for meta attributes.
pub(super) type Keywords = [&'static str; 2];

pub(super) const OF_RESOURCES: Keywords = ["params", "meta"];
pub(super) const OF_OPERATIONS: Keywords = ["op_params", "op_meta"];
pub(super) const OF_NODES_AND_ALERTS: Keywords = ["attributes", "meta"];

impl Writer<'_> {
    /// Writes each set of an element as a clause.
    pub(super) fn sets(&mut self, owner: Element<'_>, keywords: Keywords) -> Written {
        owner.children().filter_map(NvSet::of).try_for_each(|set| {
            self.out.clause();
            self.set(set, keywords)
        })
    }

    pub(super) fn set(&mut self, set: NvSet<'_>, [instance, meta]: Keywords) -> Written {
        self.out.keyword(match set.kind() {
            SetKind::Instance => instance,
            SetKind::Utilization => "utilization",
            _ => meta,
        });
        let element = set.element();
        self.id_if_referenced(element);
        self.id_reference(element);
        if let Some(score) = element.attr("score") {
            self.out.marked(Part::Score, score).push(":");
        }
        element.children_named("rule").try_for_each(|rule| self.rule(rule))?;
        element.children().filter_map(NvPair::of).try_for_each(|pair| self.pair(pair))
    }

    /// Writes `$id-ref=<id>` if the element is a reference, and returns whether it is.
    pub(super) fn id_reference(&mut self, element: Element<'_>) -> bool {
        element.attr("id-ref").map(|target| self.out.pair("$id-ref", target)).is_some()
    }

    pub(super) fn pair(&mut self, pair: NvPair<'_>) -> Written {
        self.out.space();
        if let Some(target) = pair.element().attr("id-ref") {
            self.out.push("@").mark(Part::Reference, target);
            if let Some(name) = pair.name() {
                self.out.push(":").mark(Part::Name, name);
            }
            return Some(());
        }
        if let Some(id) = pair.id().filter(|id| self.referenced.contains(id)) {
            self.out.push("$").push(id).push(":");
        }
        self.out.mark(Part::Name, pair.name()?);
        if let Some(value) = pair.value() {
            self.out.push("=").value(value);
        }
        Some(())
    }

    pub(super) fn rule(&mut self, rule: Element<'_>) -> Written {
        self.out.keyword("rule");
        if self.id_reference(rule) {
            return Some(());
        }
        self.id_if_referenced(rule);
        if let Some(role) = rule.attr("role") {
            self.out.pair("$role", role);
        }
        if let Some(score) =
            rule.attr("score").or(rule.attr("score-attribute")).filter(|score| *score != "INFINITY")
        {
            self.out.score(score);
        }
        for (number, expression) in rule.children().enumerate() {
            if number > 0 {
                self.out.keyword(rule.attr("boolean-op").unwrap_or("and"));
            }
            match expression.name() {
                "expression" => self.expression(expression)?,
                "date_expression" => self.date_expression(expression)?,
                _ => return None,
            }
        }
        Some(())
    }

    fn expression(&mut self, expression: Element<'_>) -> Written {
        let (attribute, operation) = (expression.attr("attribute")?, expression.attr("operation")?);
        let Some(value) = expression.attr("value") else {
            self.out.keyword(operation).word(attribute);
            return Some(());
        };
        self.out.word(attribute).space();
        if let Some(kind) = expression.attr("type").filter(|kind| !is_default(expression, "type", kind)) {
            self.out.push(kind).push(":");
        }
        self.out.mark(Part::Keyword, operation);
        match expression.attr("value-source").filter(|source| *source != "literal") {
            Some(source) => self.out.word(source).push("{").push(value).push("}"),
            None => self.out.word(value),
        };
        Some(())
    }

    fn date_expression(&mut self, expression: Element<'_>) -> Written {
        self.out.keyword("date");
        let fields = || expression.children().flat_map(Element::attrs).filter(|(name, _)| *name != "id");
        match expression.attr("operation")? {
            comparison @ ("lt" | "gt") => {
                self.out
                    .keyword(comparison)
                    .space()
                    .value(expression.attr("end").or(expression.attr("start"))?);
            }
            "date_spec" => {
                self.out.keyword("spec");
            }
            _ => {
                // crmsh does not read a range that is open at one end.
                let limits = ["start", "end"].into_iter().filter_map(|name| expression.attr(name));
                (limits.count() + fields().count() >= 2).then_some(())?;
                self.out.keyword("in");
                self.attributes(expression, &["start", "end"]);
            }
        }
        for (name, value) in fields() {
            self.out.pair(name, value);
        }
        fields().all(|(name, _)| DATE_SPEC_FIELDS.contains(&name)).then_some(())
    }
}
