//! `crm_ticket`: tickets that let a site of several run resources.

use std::ffi::OsString;

use base::ExitCode;
use cib::{Operation, options as flags};
use cib_model::iso8601::Zone;
use pacemaker_client::Change;
use xml::{Document, Element, NodeId};

use crate::options::{Parsed, Tool, Value, opt, start};
use crate::output::{answer, is_xml};
use crate::{err, out, session};

const TOOL: Tool = Tool {
    name: "crm_ticket",
    about: "Show and change the tickets that this site of several has.",
    rest: "",
    groups: &[
        (
            "Queries",
            &[
                opt("info", Some('l'), Value::None, "Tickets with their state"),
                opt("details", Some('L'), Value::None, "The same with all their attributes"),
                opt("raw", Some('w'), Value::None, "Ids of the tickets"),
                opt("query-xml", Some('q'), Value::None, "The XML of a ticket"),
                opt("constraints", Some('c'), Value::None, "Constraints that depend on a ticket"),
            ],
        ),
        (
            "Commands",
            &[
                opt("grant", Some('g'), Value::None, "Grant a ticket to this site (needs --force)"),
                opt("revoke", Some('r'), Value::None, "Revoke a ticket from this site (needs --force)"),
                opt("standby", Some('s'), Value::None, "Stop in order what depends on the ticket"),
                opt("activate", Some('a'), Value::None, "End the standby"),
            ],
        ),
        (
            "Advanced options",
            &[
                opt("get-attr", Some('G'), Value::Required("ATTRIBUTE"), "Show an attribute of a ticket"),
                opt("set-attr", Some('S'), Value::Required("ATTRIBUTE"), "Set an attribute of a ticket"),
                opt(
                    "delete-attr",
                    Some('D'),
                    Value::Required("ATTRIBUTE"),
                    "Delete an attribute of a ticket",
                ),
                opt("cleanup", Some('C'), Value::None, "Forget all about a ticket at this site"),
            ],
        ),
        (
            "Additional options",
            &[
                opt("ticket", Some('t'), Value::Required("ID"), "The ticket"),
                opt("attr-value", Some('v'), Value::Required("VALUE"), "Value for --set-attr"),
                opt(
                    "default",
                    Some('d'),
                    Value::Required("VALUE"),
                    "For --get-attr: shown when there is no value",
                ),
                opt("force", Some('f'), Value::None, "Do what can start or stop resources at once"),
                opt("set-name", Some('n'), Value::Required("ID"), ""),
                opt("nvpair", Some('i'), Value::Required("ID"), ""),
            ],
        ),
    ],
};

const COMMANDS: &[&str] = &[
    "info",
    "details",
    "raw",
    "query-xml",
    "constraints",
    "grant",
    "revoke",
    "standby",
    "activate",
    "get-attr",
    "set-attr",
    "delete-attr",
    "cleanup",
];

pub fn crm_ticket(arguments: Vec<OsString>) -> i32 {
    start(&TOOL, arguments, |parsed| run(parsed).err().unwrap_or(ExitCode::OK))
}

fn run(parsed: &Parsed) -> Result<(), ExitCode> {
    let command = parsed.last_of(COMMANDS).unwrap_or("info");
    let (_, doc) = session::load_cib("crm_ticket")?;
    if matches!(command, "info" | "details" | "raw") {
        return list(&doc, parsed.value("ticket"), command);
    }
    let Some(ticket) = parsed.value("ticket").filter(|id| !id.contains(['\'', '"'])) else {
        err("crm_ticket: Must supply ticket ID with -t");
        return Err(ExitCode::USAGE);
    };
    let dangerous = matches!(command, "grant" | "revoke")
        || (command == "cleanup"
            && find(&doc, ticket).is_some_and(|state| is_true(doc.attr(state, "granted"))))
        || matches!(parsed.value("set-attr").or(parsed.value("delete-attr")), Some("granted"));
    if dangerous && !parsed.has("force") {
        err(&format!(
            "crm_ticket: Ticket '{ticket}' is normally granted and revoked by a ticket manager such as booth. Done by \
             hand while another site has it, the same resources run at both sites and can destroy their data. If you \
             are sure, use --force."
        ));
        return Err(ExitCode::UNSAFE);
    }
    match command {
        "query-xml" => query(&doc, ticket),
        "constraints" => constraints(&doc, ticket),
        "get-attr" => get(parsed, &doc, ticket),
        "set-attr" => {
            let Some(value) = parsed.value("attr-value") else {
                err("crm_ticket: Must supply attribute value with -v for -S");
                return Err(ExitCode::USAGE);
            };
            set(&doc, ticket, parsed.value("set-attr").unwrap_or_default(), value)
        }
        "delete-attr" => unset(&doc, ticket, parsed.value("delete-attr").unwrap_or_default()),
        "grant" => set(&doc, ticket, "granted", "true"),
        "revoke" => set(&doc, ticket, "granted", "false"),
        "standby" => set(&doc, ticket, "standby", "true"),
        "activate" => set(&doc, ticket, "standby", "false"),
        _ => forget(&doc, ticket, parsed.has("force")),
    }
}

fn states<'a>(doc: &'a Document) -> impl Iterator<Item = Element<'a>> {
    let list = doc.root_element().path(&["status", "tickets"]);
    list.into_iter().flat_map(|list| list.children_named("ticket_state"))
}

fn find(doc: &Document, ticket: &str) -> Option<NodeId> {
    states(doc).find(|state| state.attr("id") == Some(ticket)).map(|state| state.id())
}

fn existing(doc: &Document, ticket: &str) -> Result<NodeId, ExitCode> {
    find(doc, ticket).ok_or_else(|| {
        err(&format!("crm_ticket: Could not find ticket '{ticket}'"));
        ExitCode::NOSUCH
    })
}

fn is_true(value: Option<&str>) -> bool {
    matches!(value.map(str::to_ascii_lowercase).as_deref(), Some("true" | "on" | "yes" | "y" | "1"))
}

fn list(doc: &Document, only: Option<&str>, command: &str) -> Result<(), ExitCode> {
    if let Some(ticket) = only {
        existing(doc, ticket)?;
    }
    let shown = || states(doc).filter(|state| only.is_none_or(|id| state.attr("id") == Some(id)));
    let zone = session::options().zone;
    answer(
        || shown().map(|state| line(state, command, zone) + "\n").collect(),
        |answer, root| {
            let list = answer.append(root, "tickets");
            for state in shown() {
                let id = state.attr("id").unwrap_or_default();
                let standby = if is_true(state.attr("standby")) { "true" } else { "false" };
                let at = answer.append_with(
                    list,
                    "ticket",
                    &[("id", id), ("status", status(state)), ("standby", standby)],
                );
                for (name, value) in details(state, zone).filter(|(name, _)| *name != "standby") {
                    answer.set_attr(at, name, &value);
                }
            }
        },
    );
    Ok(())
}

fn status(state: Element<'_>) -> &'static str {
    if is_true(state.attr("granted")) { "granted" } else { "revoked" }
}

/// The attributes of a ticket, with dates in the place of seconds.
fn details<'a>(state: Element<'a>, zone: Zone) -> impl Iterator<Item = (&'a str, String)> {
    state.attrs().filter(|(name, _)| *name != "id").map(move |(name, value)| match (name, value.parse()) {
        ("last-granted" | "expires", Ok(epoch_s)) => (name, status::time_text(epoch_s, zone)),
        _ => (name, value.to_string()),
    })
}

fn line(state: Element<'_>, command: &str, zone: Zone) -> String {
    let id = state.attr("id").unwrap_or_default();
    let standby = if is_true(state.attr("standby")) { " [standby]" } else { "" };
    let start = format!("{id}\t{}{standby}", status(state));
    let granted_at = details(state, zone).find(|(name, _)| *name == "last-granted");
    let all: Vec<String> = details(state, zone).map(|(name, value)| format!("{name}={value}")).collect();
    match (command, granted_at) {
        ("raw", _) => id.to_string(),
        ("details", None) if !all.is_empty() => format!("{start}\t({})", all.join(", ")),
        ("details", Some(_)) => format!("{start} \t({})", all.join(", ")),
        (_, Some((_, date))) => format!("{start} last-granted=\"{date}\""),
        (_, None) => start,
    }
}

fn query(doc: &Document, ticket: &str) -> Result<(), ExitCode> {
    let state = existing(doc, ticket)?;
    answer(
        || format!("State XML:\n\n{}", doc.node_to_pretty(state)),
        |answer, root| {
            let list = answer.append(root, "tickets");
            let at = answer.append(list, "ticket");
            for (name, value) in doc.element(state).attrs() {
                answer.set_attr(at, name, value);
            }
        },
    );
    Ok(())
}

fn constraints(doc: &Document, ticket: &str) -> Result<(), ExitCode> {
    let all = doc.root_element().path(&["configuration", "constraints"]);
    let found: Vec<Element<'_>> = all
        .into_iter()
        .flat_map(|list| list.children_named("rsc_ticket"))
        .filter(|constraint| constraint.attr("ticket") == Some(ticket))
        .collect();
    answer(
        || {
            let text: String = found.iter().map(|c| doc.node_to_pretty(c.id())).collect();
            format!("Constraints XML:\n\n{text}")
        },
        |answer, root| {
            let list = answer.append(root, "tickets");
            let at = answer.append_with(list, "ticket", &[("id", ticket)]);
            let place = answer.append(at, "constraints");
            let resources = answer.append(root, "resources");
            for constraint in &found {
                answer.import(place, doc, constraint.id());
                if let Some(id) = constraint.attr("rsc") {
                    answer.append_with(resources, "resource", &[("id", id)]);
                }
            }
        },
    );
    Ok(())
}

fn get(parsed: &Parsed, doc: &Document, ticket: &str) -> Result<(), ExitCode> {
    let name = parsed.value("get-attr").unwrap_or_default();
    let found = find(doc, ticket).and_then(|state| doc.attr(state, name));
    let Some(value) = found.or(parsed.value("default")) else {
        err(&format!("crm_ticket: Ticket '{ticket}' has no attribute '{name}'"));
        return Err(ExitCode::NOSUCH);
    };
    answer(
        || format!("{value}\n"),
        |answer, root| {
            let list = answer.append(root, "tickets");
            let at = answer.append_with(list, "ticket", &[("id", ticket)]);
            answer.append_with(at, "attribute", &[("name", name), ("value", value)]);
        },
    );
    Ok(())
}

/// Sets an attribute; a ticket comes into being with its first one.
fn set(doc: &Document, ticket: &str, name: &str, value: &str) -> Result<(), ExitCode> {
    let mut input = Document::new("tickets");
    let root = input.root();
    let state = input.append_with(root, "ticket_state", &[("id", ticket), (name, value)]);
    let granted = |value| name == "granted" && is_true(value);
    let was_granted = find(doc, ticket).is_some_and(|old| is_true(doc.attr(old, "granted")));
    if granted(Some(value)) && !was_granted {
        input.set_attr(state, "last-granted", &sys::clock::now_s().to_string());
    }
    send(ticket, Operation::Modify, "status", &input, flags::CAN_CREATE)
}

fn unset(doc: &Document, ticket: &str, name: &str) -> Result<(), ExitCode> {
    let mut state = doc.extract(existing(doc, ticket)?);
    let root = state.root();
    if !state.remove_attr(root, name) {
        return Ok(());
    }
    let path = format!("/cib/status/tickets/ticket_state[@id='{ticket}']");
    send(ticket, Operation::Replace, &path, &state, flags::XPATH)
}

fn send(
    ticket: &str,
    operation: Operation,
    section: &str,
    input: &Document,
    options: u32,
) -> Result<(), ExitCode> {
    let change = Change { operation, section: Some(section), input: Some(input), options };
    crate::open_cib("crm_ticket").and_then(|mut cib| cib.change(&change)).map(|_| ()).map_err(|error| {
        err(&format!("crm_ticket: Could not change ticket '{ticket}': {}", error.explained()));
        error.exit()
    })
}

fn forget(doc: &Document, ticket: &str, force: bool) -> Result<(), ExitCode> {
    let names_it =
        |element: Element<'_>| element.name() == "rsc_ticket" && element.attr("ticket") == Some(ticket);
    if !force && !doc.root_element().descendants().any(names_it) {
        existing(doc, ticket)?;
    }
    let mut object = Document::new("ticket_state");
    let root = object.root();
    object.set_attr(root, "id", ticket);
    send(ticket, Operation::Delete, "status", &object, 0)?;
    if !is_xml() {
        out(&format!("Cleaned up {ticket}"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The forms are those of Pacemaker 3.0.
    #[test]
    fn tickets_are_listed_with_what_they_have_and_with_dates() {
        let shown = |attributes: &str, command| {
            let doc = Document::parse(&format!("<ticket_state id='T' {attributes}/>")).unwrap();
            line(doc.root_element(), command, Zone::Fixed(0))
        };
        assert_eq!(shown("granted='false'", "details"), "T\trevoked\t(granted=false)");
        assert_eq!(shown("standby='true'", "details"), "T\trevoked [standby]\t(standby=true)");
        let granted = "granted='true' last-granted='1000000000'";
        assert_eq!(shown(granted, "info"), "T\tgranted last-granted=\"Sun Sep  9 01:46:40 2001\"");
        assert_eq!(
            shown(granted, "details"),
            "T\tgranted \t(granted=true, last-granted=Sun Sep  9 01:46:40 2001)"
        );
    }
}
