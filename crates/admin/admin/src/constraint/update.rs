//! Changes the options of a constraint in place. Deleting and recreating it would let the cluster act on the state between.

use cib_model::constraint::{self, Constraint, Kind};
use cib_model::{Pairs, role};
use xml::{Document, Element, NodeId};

use super::{ConstraintReport, invalid_choice, location, order, require_score, ticket};
use crate::report::{common, quoted_list};
use crate::rule::{self, Allowed};
use crate::{Env, Error, Report, Reports, reports};

reports! {
    pub enum UpdateReport {
        Required { option_name: String } = InvalidOptionValue("option '{option_name}' of this constraint cannot be removed"),
    }
}

const RULE: &str = "rule";
const ROLES: &[&str] = &["Started", "Promoted", "Unpromoted"];
const ACTIONS: &[&str] = &["start", "stop", "promote", "demote"];

/// An option that [`update`] can change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Editable {
    pub name: &'static str,
    /// Empty if it is not set.
    pub value: String,
    /// Empty for free text.
    pub choices: &'static [&'static str],
    /// `None` if the option is required.
    pub default: Option<&'static str>,
    /// The constraint, or its rule.
    owner: NodeId,
}

/// The options of the constraint with this id; `None` if there is no such constraint.
pub fn editable(doc: &Document, id: &str) -> Option<Vec<Editable>> {
    let constraint = constraint::all(doc).find(|constraint| constraint.id() == id)?;
    let of = |owner: Element<'_>, name, choices, default| {
        let value = owner.attr(name).unwrap_or_default().to_string();
        Editable { name, value, choices, default, owner: owner.id() }
    };
    let own = |name, choices, default| of(constraint.element(), name, choices, default);
    let is_plain = !constraint.has_sets();
    let mut all = Vec::new();
    match constraint.kind() {
        Kind::Location => {
            match constraint.rules().collect::<Vec<_>>()[..] {
                [] => all.extend([
                    own("node", &[], None),
                    own("score", &[], None),
                    own("role", ROLES, Some("Started")),
                ]),
                [rule] if rule.attr("id-ref").is_none() => {
                    let score =
                        if rule.attr("score-attribute").is_some() { "score-attribute" } else { "score" };
                    all.push(Editable { value: rule::string(rule), ..of(rule, RULE, &[], None) });
                    all.extend([of(rule, score, &[], None), of(rule, "role", ROLES, Some("Started"))]);
                }
                _ => {}
            }
            all.push(own("resource-discovery", &["always", "exclusive", "never"], Some("always")));
        }
        Kind::Colocation => {
            all.push(own("score", &[], None));
            all.extend(
                ["rsc-role", "with-rsc-role"]
                    .into_iter()
                    .filter(|_| is_plain)
                    .map(|name| own(name, ROLES, Some("Started"))),
            );
        }
        Kind::Order => {
            // The deprecated score takes the place of the kind.
            let has_score = constraint.attr("score").is_some();
            all.push(if has_score {
                own("score", &[], None)
            } else {
                own("kind", order::KINDS, Some("Mandatory"))
            });
            if is_plain {
                all.extend([
                    own("first-action", ACTIONS, Some("start")),
                    own("then-action", ACTIONS, Some("first-action")),
                ]);
            }
            all.push(own("symmetrical", &["true", "false"], Some("true")));
        }
        Kind::Ticket => {
            all.extend([own("ticket", &[], None), own("loss-policy", ticket::LOSS_POLICIES, Some("stop"))]);
            all.extend(is_plain.then(|| own("rsc-role", ROLES, Some("Started"))));
        }
    }
    Some(all)
}

/// Sets options of a constraint. An empty value restores the default.
pub fn update(env: &mut Env<'_>, id: &str, options: &Pairs) -> Result<(), Error> {
    env.change(|env, doc| {
        let Some(editable) = editable(doc, id) else {
            let missing = Report::new(ConstraintReport::NotFound { ids: vec![id.into()] });
            return Err(Error::Failed(missing.meant(id, constraint::all(doc).map(Constraint::id))));
        };
        let find = |name: &str| editable.iter().find(|option| option.name == name);
        let unknown: Vec<&str> =
            options.iter().map(|(name, _)| name).filter(|name| find(name).is_none()).collect();
        if let Some(report) =
            common::invalid_options(&unknown, editable.iter().map(|option| option.name), "constraint")
        {
            return Err(Error::Failed(report.forceable_if(false)));
        }
        let mut changes: Vec<(&Editable, &str)> =
            options.iter().filter_map(|(name, value)| Some((find(name)?, value))).collect();
        // A new rule replaces the element to which other options refer.
        changes.sort_by_key(|(option, _)| option.name == RULE);
        changes.into_iter().try_for_each(|(option, value)| set(env, doc, option, value))
    })
}

fn set(env: &mut Env<'_>, doc: &mut Document, option: &Editable, value: &str) -> Result<(), Error> {
    let name = option.name;
    if value.is_empty() {
        option.default.ok_or_else(|| Error::failed(UpdateReport::Required { option_name: name.into() }))?;
        doc.remove_attr(option.owner, name);
        return Ok(());
    }
    let value = match name {
        RULE => return replace_rule(env, doc, option.owner, value),
        "score" => require_score(value).map(|()| value)?,
        "node" => {
            if location::checks_nodes(env)
                && !location::known_nodes(env, doc).iter().any(|node| node == value)
            {
                env.refuse(common::unknown_node(doc, value).forceable_if(true))?;
            }
            value
        }
        _ if option.choices.is_empty() => value,
        _ => {
            let choice = option.choices.iter().find(|choice| choice.eq_ignore_ascii_case(value));
            let choice = choice
                .ok_or_else(|| Error::Failed(invalid_choice(name, value, quoted_list(option.choices))))?;
            role::for_cib(choice, role::new_names(doc))
        }
    };
    doc.set_attr(option.owner, name, value);
    Ok(())
}

fn replace_rule(env: &mut Env<'_>, doc: &mut Document, old: NodeId, text: &str) -> Result<(), Error> {
    let mut found = Reports::default();
    let condition = rule::read(text, Allowed { attributes: true, ..Allowed::default() }, &mut found);
    env.settle(found)?;
    let (Some(condition), Some(owner)) = (condition, doc.parent(old)) else {
        return Err(Error::failed(rule::RuleReport::Empty));
    };
    let kept = |name| doc.attr(old, name).map(str::to_string);
    let (id, kept) = (kept("id"), ["role", "score", "score-attribute"].map(|name| (name, kept(name))));
    let attributes: Vec<(&str, &str)> =
        kept.iter().filter_map(|(name, value)| Some((*name, value.as_deref()?))).collect();
    doc.remove(old);
    rule::build(doc, owner, id.as_deref(), &attributes, &condition);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Paths;
    use crate::store::MemoryStore;

    const CIB: &str = "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/>\
        <nodes/><resources/><constraints><rsc_location id='l' rsc='a' node='n1' score='5'/><rsc_location id='r' rsc='a'>\
        <rule id='r-rule' score='7'><expression id='e' attribute='cpu' operation='gt' type='integer' value='2'/></rule>\
        </rsc_location><rsc_colocation id='c' rsc='a' with-rsc='b' score='INFINITY' with-rsc-role='Promoted'/>\
        <rsc_order id='o' first='b' then='a'/></constraints></configuration><status/></cib>";

    /// The options that are set after the update.
    fn updated(id: &str, options: &[(&str, &str)]) -> Option<String> {
        let (paths, mut store, mut reports) =
            (Paths::default(), MemoryStore(Document::parse(CIB).unwrap()), Vec::new());
        let options =
            Pairs(options.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect());
        if update(&mut Env::new(&paths, &mut store, &mut reports), id, &options).is_err() {
            assert_eq!(store.0.to_text(), Document::parse(CIB).unwrap().to_text());
            return None;
        }
        let set = editable(&store.0, id)?.into_iter().filter(|option| !option.value.is_empty());
        Some(set.map(|option| format!("{}={}", option.name, option.value)).collect::<Vec<_>>().join(", "))
    }

    #[test]
    fn options_are_changed_and_removed() {
        assert_eq!(updated("l", &[("score", "-INFINITY")]).unwrap(), "node=n1, score=-INFINITY");
        assert_eq!(
            updated("c", &[("with-rsc-role", ""), ("rsc-role", "promoted")]).unwrap(),
            "score=INFINITY, rsc-role=Promoted"
        );
        assert_eq!(updated("o", &[("kind", "optional")]).unwrap(), "kind=Optional");
        assert_eq!(updated("r", &[("score", "9")]).unwrap(), "rule=cpu gt integer 2, score=9");
        assert_eq!(
            updated("r", &[("rule", "rack eq b"), ("score", "9")]).unwrap(),
            "rule=rack eq b, score=9"
        );
    }

    #[test]
    fn an_invalid_update_changes_nothing() {
        for (id, option) in [
            ("l", ("score", "high")),
            ("l", ("node", "")),
            ("l", ("kind", "Optional")),
            ("o", ("kind", "Sometimes")),
            ("r", ("rule", "rack eq")),
            ("missing", ("score", "1")),
        ] {
            assert_eq!(updated(id, &[option]), None, "{id} {option:?}");
        }
    }
}
