//! The `site` level, which manages the tickets of multi-site clusters.

use xml::{Document, Element};

use crate::Error;
use crate::command::{Command, Level, Skill};
use crate::completion::{Request, choice};
use crate::output::say;
use crate::shell::Shell;

pub(super) static LEVEL: Level = Level::new(
    "site",
    "Tickets of multi-site clusters",
    &[Command::new(
        "ticket",
        "grant|revoke|standby|activate|show|time|delete <ticket>",
        "Show or change a ticket",
        ticket,
    )
    .arguments(2, 2)
    .completes(&[|_| choice(&["grant", "revoke", "standby", "activate", "show", "time", "delete"]), tickets])
    .waits()
    .skill(Skill::Administrator)
    .details(
        "Granting and revoking need 'crm --force', because the cluster cannot check whether another\n\
             site has the ticket. If booth manages the ticket, use booth instead.",
    )],
);

fn tickets(request: &Request<'_>) -> Vec<String> {
    let elements = request.cib().into_iter().flat_map(|doc| doc.root_element().descendants());
    let name = |element: Element<'_>| match element.name() {
        "rsc_ticket" => element.attr("ticket").map(str::to_string),
        "ticket_state" => element.attr("id").map(str::to_string),
        _ => None,
    };
    elements.filter_map(name).collect()
}

fn state<'d>(doc: &'d Document, ticket: &str) -> Result<Element<'d>, Error> {
    let mut states = doc.root_element().path(&["status", "tickets"]).into_iter().flat_map(Element::children);
    states.find(|state| state.attr("id") == Some(ticket)).ok_or_else(|| Error::not_found("ticket", ticket))
}

fn ticket(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let [action, ticket] = words else { return Err(Error::BadArguments) };
    let change: &[&str] = match action.as_str() {
        "grant" => &["--grant"],
        "revoke" => &["--revoke"],
        "standby" => &["--standby"],
        "activate" => &["--activate"],
        "delete" => &["--delete-attr", "granted"],
        "show" => {
            let is_granted = cib_model::text::is_true(state(&shell.load()?.1, ticket)?.attr("granted"));
            say(&format!("ticket {ticket} is {}", if is_granted { "granted" } else { "revoked" }));
            return Ok(());
        }
        "time" => {
            let seconds = state(&shell.load()?.1, ticket)?
                .attr("last-granted")
                .and_then(|time| time.parse::<i64>().ok());
            let time = seconds
                .filter(|seconds| *seconds >= 0)
                .and_then(|seconds| jiff::Timestamp::from_second(seconds).ok());
            say(&match time.map(|time| time.to_zoned_datetime(sys::clock::zone().clone())) {
                Some(time) => {
                    format!("ticket {ticket} last time granted on {}", time.strftime("%a %b %e %H:%M:%S %Y"))
                }
                None => format!("ticket {ticket} has never been granted"),
            });
            return Ok(());
        }
        _ => return Err(Error::BadArguments),
    };
    let force: &[&str] = if shell.force { &["--force"] } else { &[] };
    shell.run("crm_ticket", &[&["--ticket", ticket], change, force].concat())
}
