//! Booth's tickets: in its configuration, among the sites, and in this cluster's CIB.

use cib_model::Pairs;
use xml::{Document, Element};

use super::config::{GLOBAL_OPTIONS, TICKET_OPTIONS};
use super::{DEFAULT_NAME, Instance, PROGRAM, site};
use crate::check::{Check, Force};
use crate::dry_run::{self, Event};
use crate::{Env, Error, Report, Reports, program, reports};

reports! {
    pub enum TicketReport {
        Exists { ticket_name: String } = BoothTicketDuplicate("booth ticket name '{ticket_name}' already exists in configuration"),
        NotFound { ticket_name: String } = BoothTicketDoesNotExist("booth ticket name '{ticket_name}' does not exist"),
        EmptyValue { option_name: String } = InvalidOptionValue("{option_name} cannot be empty"),
        SiteUnknown = BoothCannotDetermineLocalSiteIp("cannot determine local site ip, please specify site parameter"),
        Failed { operation: &'static str, ticket_name: String, site_ip: Option<String>, reason: String } = BoothTicketOperationFailed(
            "unable to {operation} booth ticket '{ticket_name}'{}, reason: {reason}",
            site_ip.as_ref().map(|site| format!(" for site '{site}'")).unwrap_or_default()
        ),
        NotInCib { ticket_name: String } = BoothTicketNotInCib("Unable to find ticket '{ticket_name}' in CIB"),
        ChangingState { ticket_name: String, state: &'static str } = BoothTicketChangingState("Changing state of ticket '{ticket_name}' to {state}"),
        CleaningUp { ticket_name: String } = BoothTicketCleanup("Cleaning up ticket '{ticket_name}' from CIB"),
    }
}

/// Adds a ticket to the configuration.
///
/// # Errors
/// When the ticket is invalid or exists, or the file cannot be changed.
pub fn add(env: &mut Env<'_>, instance: &Instance, name: &str, options: &Pairs) -> Result<(), Error> {
    let (mut booth, mut options) = (instance.read()?, options.clone());
    if let Some(mode) = options.take("mode") {
        options.set("mode", &mode.to_lowercase());
    }
    let mut issues = Reports(crate::constraint::ticket::invalid_name(name).into_iter().collect());
    if booth.has_ticket(name) {
        issues.push(Report::new(TicketReport::Exists { ticket_name: name.into() }));
    }
    check_options(&options, &mut issues);
    env.settle(issues)?;
    booth.add_ticket(name, &options.sorted());
    instance.write(&booth.text())
}

fn check_options(options: &Pairs, issues: &mut Reports) {
    // A global option would apply to the whole file even here, so it cannot be forced.
    let force =
        if options.iter().any(|(name, _)| GLOBAL_OPTIONS.contains(&name)) { Force::No } else { Force::Yes };
    Check::new(options, "booth ticket", issues).names(TICKET_OPTIONS, force);
    for (name, _) in options.iter().filter(|(name, value)| *name != "mode" && value.trim().is_empty()) {
        issues.push(Report::new(TicketReport::EmptyValue { option_name: name.into() }));
    }
    Check::new(options, "booth ticket", issues).choice("mode", &["auto", "manual"], Force::Yes);
}

/// Removes a ticket from the configuration.
///
/// # Errors
/// When there is no such ticket, or the file cannot be changed.
pub fn remove(instance: &Instance, name: &str) -> Result<(), Error> {
    let mut booth = instance.read()?;
    if !booth.has_ticket(name) {
        return Err(Report::new(TicketReport::NotFound { ticket_name: name.into() }).into());
    }
    booth.remove_ticket(name);
    instance.write(&booth.text())
}

/// Grants a ticket to a site or revokes it. The default is the local site.
///
/// # Errors
/// When the local site is not known, or booth refuses.
pub fn set_granted(
    env: &mut Env<'_>,
    instance: &Instance,
    ticket: &str,
    site: Option<&str>,
    is_granted: bool,
) -> Result<(), Error> {
    env.need_live()?;
    let local = site::local_address(env, instance);
    let site = site.or(local.as_deref()).ok_or_else(|| Error::failed(TicketReport::SiteUnknown))?;
    if !is_granted || local.as_deref() == Some(site) {
        dry_run::expect(Event::TicketGranted(ticket.into(), is_granted));
    }
    let operation = if is_granted { "grant" } else { "revoke" };
    // Another instance has its own port and key.
    let config: &[&str] = if instance.name == DEFAULT_NAME { &[] } else { &["-c", &instance.name] };
    let failure = |reason| TicketReport::Failed {
        operation,
        ticket_name: ticket.into(),
        site_ip: Some(site.into()),
        reason,
    };
    program::stdout(PROGRAM, &[&[operation, "-s", site], config, &[ticket]].concat(), failure).map(drop)
}

fn states(doc: &Document) -> impl Iterator<Item = Element<'_>> {
    doc.root_element().path(&["status", "tickets"]).into_iter().flat_map(Element::children)
}

fn crm_ticket(operation: &'static str, ticket: &str, options: &[&str]) -> Result<(), Error> {
    let failure =
        |reason| TicketReport::Failed { operation, ticket_name: ticket.into(), site_ip: None, reason };
    program::stdout("crm_ticket", &[&["--ticket", ticket], options].concat(), failure).map(drop)
}

/// Puts a ticket in standby in this cluster, which stops its resources in order, or ends the standby.
///
/// # Errors
/// When the CIB does not have the ticket, or the change is refused.
pub fn set_standby(env: &mut Env<'_>, ticket: &str, is_standby: bool) -> Result<(), Error> {
    let doc = env.load()?;
    let known = || states(&doc).filter_map(|state| state.attr("id"));
    // crm_ticket would create a ticket with a misspelt name.
    if !known().any(|id| id == ticket) {
        return Err(Report::new(TicketReport::NotInCib { ticket_name: ticket.into() })
            .meant(ticket, known())
            .into());
    }
    let (operation, state, option) =
        if is_standby { ("standby", "standby", "--standby") } else { ("unstandby", "active", "--activate") };
    env.info(TicketReport::ChangingState { ticket_name: ticket.into(), state });
    crm_ticket(operation, ticket, &[option])?;
    dry_run::expect(Event::TicketInStandby(ticket.into(), is_standby));
    Ok(())
}

/// Removes a ticket from the CIB.
///
/// # Errors
/// As [`set_standby`].
pub fn cleanup(env: &mut Env<'_>, ticket: &str) -> Result<(), Error> {
    env.need_live()?;
    // Standby comes first, so that the ticket's resources stop in order and its loss policy, which may be fencing, does not apply.
    set_standby(env, ticket, true)?;
    env.info(TicketReport::CleaningUp { ticket_name: ticket.into() });
    crm_ticket("cleanup", ticket, &["--cleanup", "--force"])
}

/// Removes from the CIB the tickets that this instance created and that its configuration no longer has.
///
/// # Errors
/// When the configuration cannot be read, and as [`cleanup`].
pub fn cleanup_stale(env: &mut Env<'_>, instance: &Instance) -> Result<(), Error> {
    env.need_live()?;
    let (booth, doc) = (instance.read()?, env.load()?);
    let own = states(&doc).filter(|state| state.attr("booth-cfg-name") == Some(&instance.name));
    own.filter_map(|state| state.attr("id"))
        .filter(|id| !booth.has_ticket(id))
        .try_for_each(|id| cleanup(env, id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_global_option_cannot_be_forced_into_a_ticket() {
        let mut issues = Reports::default();
        for name in ["site", "other"] {
            check_options(&Pairs(vec![(name.into(), "a".into())]), &mut issues);
        }
        assert_eq!(issues.0.iter().map(|issue| issue.forceable).collect::<Vec<_>>(), [false, true]);
    }
}
