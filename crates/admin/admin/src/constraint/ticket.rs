//! Ticket constraints: a resource runs only at the site that holds a ticket.

use cib_model::constraint::{self, Constraint, Kind};
use cib_model::{Pairs, id, role};

use super::{ROLES, check_id, check_resource, refuse_duplicates};
use crate::check::{Check, Force};
use crate::report::{common, quoted_list};
use crate::{Env, Error, Report, Reports, reports};

reports! {
    pub enum TicketReport {
        InvalidName { ticket_name: String } = BoothTicketNameInvalid(
            "booth ticket name '{ticket_name}' is not valid, use up to 63 alphanumeric characters or dash"
        ),
    }
}

pub(super) const LOSS_POLICIES: &[&str] = &["fence", "stop", "freeze", "demote"];

#[derive(Debug, Clone, Default)]
pub struct NewTicket {
    pub ticket: String,
    pub resource: String,
    pub role: Option<String>,
    /// `id` and `loss-policy`.
    pub options: Pairs,
}

/// An error, unless booth accepts this ticket name.
pub fn invalid_name(name: &str) -> Option<Report> {
    let is_valid =
        (1..=63).contains(&name.len()) && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    (!is_valid).then(|| Report::new(TicketReport::InvalidName { ticket_name: name.into() }))
}

/// A resource would wait forever for a ticket that booth cannot grant.
pub(super) fn check_name(ticket: &str) -> Option<Report> {
    if ticket.is_empty() { common::required_options(&["ticket"], "") } else { invalid_name(ticket) }
}

pub(super) fn check_policy(options: &Pairs, found: &mut Reports) {
    let is_known = |policy: &str| LOSS_POLICIES.contains(&policy.to_lowercase().as_str());
    Check::new(options, "", found).value("loss-policy", &quoted_list(LOSS_POLICIES), Force::No, is_known);
}

pub fn add(env: &mut Env<'_>, new: &NewTicket) -> Result<(), Error> {
    let NewTicket { ticket, resource, options, .. } = new;
    let role = new.role.as_deref().map(role::capitalize);
    let policy = options.value("loss-policy").map(str::to_lowercase);
    env.change(|env, doc| {
        let mut found =
            Reports(check_resource(doc, resource).into_iter().chain(check_name(ticket)).collect());
        Check::new(options, "", &mut found).names(&["id", "loss-policy"], Force::No);
        found.extend(check_id(doc, "constraint id", options.value("id")));
        if let Some(given) =
            new.role.as_deref().filter(|given| !role::ALL.contains(&role::capitalize(given).as_str()))
        {
            found.push(common::invalid_value("role", given, &quoted_list(ROLES)));
        }
        check_policy(options, &mut found);
        env.settle(found)?;
        let role = role.as_deref().map(|role| role::for_cib(role, role::new_names(doc)));
        let is_same = |other: &Constraint<'_>| {
            other.attr("ticket") == Some(ticket)
                && other.attr("rsc") == Some(resource)
                && other.attr("rsc-role").map(role::primary) == role.map(role::primary)
        };
        refuse_duplicates(env, &constraint::of_kind(doc, Kind::Ticket).filter(is_same).collect::<Vec<_>>())?;
        let suffix = role.map(|role| format!("-{role}")).unwrap_or_default();
        let generated = || id::unique(doc, &id::sanitize(&format!("ticket-{ticket}-{resource}{suffix}")));
        let id = options.value("id").map_or_else(generated, str::to_string);
        let mut attributes = vec![("id", id.as_str()), ("ticket", ticket), ("rsc", resource)];
        attributes.extend(role.map(|role| ("rsc-role", role)));
        attributes.extend(policy.as_deref().map(|policy| ("loss-policy", policy)));
        constraint::append(doc, Kind::Ticket, attributes);
        Ok(())
    })
}

/// Removes a resource from the constraints of a ticket. Returns false, and saves nothing, if it was in none.
pub fn delete(env: &mut Env<'_>, ticket: &str, resource: &str) -> Result<bool, Error> {
    let matching = |doc: &xml::Document| -> Vec<xml::NodeId> {
        let all = constraint::of_kind(doc, Kind::Ticket).filter(|one| one.attr("ticket") == Some(ticket));
        all.filter(|one| one.mentions(resource)).map(Constraint::node).collect()
    };
    if matching(&env.load()?).is_empty() {
        return Ok(false);
    }
    env.change(|_, doc| {
        let constraints = matching(doc);
        super::drop_resource(doc, &constraints, resource);
        Ok(!constraints.is_empty())
    })
}
