//! `crm_ticket`: tickets, which allow one of several sites to run resources.

use std::ffi::OsString;

use base::ExitCode;
use cib::{Operation, options as flags};
use cib_model::constraint::{self, Constraint, Kind};
use pacemaker_client::Change;
use status::ticket::TicketState;
use xml::{Document, Element, NodeId};

use crate::options::{Parsed, Tool, Value, opt, start};
use crate::output::{answer, is_xml};
use crate::{err, out, session};

pub(crate) const TOOL: Tool = Tool {
    name: "crm_ticket",
    about: "Query and manage the tickets of a multi-site cluster.",
    rest: "",
    groups: &[
        (
            "Queries",
            &[
                opt("info", Some('l'), Value::None, "Show tickets and their state"),
                opt("details", Some('L'), Value::None, "Show tickets with all their attributes"),
                opt("raw", Some('w'), Value::None, "List ticket IDs"),
                opt("query-xml", Some('q'), Value::None, "Show the XML of a ticket"),
                opt("constraints", Some('c'), Value::None, "Show the constraints that depend on a ticket"),
            ],
        ),
        (
            "Commands",
            &[
                opt("grant", Some('g'), Value::None, "Grant a ticket to this site (requires --force)"),
                opt("revoke", Some('r'), Value::None, "Revoke a ticket from this site (requires --force)"),
                opt(
                    "standby",
                    Some('s'),
                    Value::None,
                    "Put a ticket in standby, stopping its dependent resources gracefully",
                ),
                opt("activate", Some('a'), Value::None, "Take a ticket out of standby"),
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
                opt("cleanup", Some('C'), Value::None, "Delete all state of a ticket at this site"),
            ],
        ),
        (
            "Additional options",
            &[
                opt("ticket", Some('t'), Value::Required("ID"), "Ticket ID"),
                opt("attr-value", Some('v'), Value::Required("VALUE"), "Value for --set-attr"),
                opt(
                    "default",
                    Some('d'),
                    Value::Required("VALUE"),
                    "With --get-attr: value to show if the attribute is not set",
                ),
                opt(
                    "force",
                    Some('f'),
                    Value::None,
                    "Force an action that may start or stop resources immediately",
                ),
                opt("xml-file", Some('x'), Value::Required("FILE"), ""),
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
    let doc = load(parsed, command)?;
    if matches!(command, "info" | "details" | "raw") {
        return list(&doc, parsed.value("ticket"), command);
    }
    let Some(ticket) = parsed.value("ticket").filter(|id| !id.contains(['\'', '"'])) else {
        err("crm_ticket: Must supply ticket ID with -t");
        return Err(ExitCode::USAGE);
    };
    let edits = Edits::of(parsed)?;
    let dangerous = edits.touches("granted")
        || (command == "cleanup"
            && find(&doc, ticket).is_some_and(|state| is_true(doc.attr(state, "granted"))));
    if dangerous && !parsed.has("force") {
        err(&format!(
            "crm_ticket: Ticket '{ticket}' is normally granted and revoked by a ticket manager such as \
             booth. If you grant it manually while another site holds it, the same resources run at \
             both sites and may corrupt their data. To proceed anyway, use --force."
        ));
        return Err(if command == "cleanup" { ExitCode::INSUFFICIENT_PRIV } else { ExitCode::UNSAFE });
    }
    if command != "get-attr" {
        parsed.warn_of_no_effect(&["default"], command);
    }
    if !parsed.has("set-attr") {
        parsed.warn_of_no_effect(&["attr-value"], command);
    }

    match command {
        "query-xml" => query(&doc, ticket),
        "constraints" => constraints(&doc, ticket),
        "get-attr" => get(parsed, &doc, ticket),
        "cleanup" => forget(&doc, ticket, parsed.has("force")),
        _ => edit(&doc, ticket, &edits),
    }
}

/// The changes of one call. Booth grants or revokes a ticket and sets its own attributes in a single call.
#[derive(Default)]
struct Edits<'a> {
    deleted: Vec<&'a str>,
    /// A later value replaces an earlier one.
    set: Vec<(&'a str, &'a str)>,
}

impl<'a> Edits<'a> {
    fn of(parsed: &'a Parsed) -> Result<Edits<'a>, ExitCode> {
        let mut edits = Edits::default();
        // A name and its value may come in either order.
        let (mut name, mut value) = (None, None);
        for (option, argument) in &parsed.given {
            match *option {
                "grant" => edits.set.push(("granted", "true")),
                "revoke" => edits.set.push(("granted", "false")),
                "standby" => edits.set.push(("standby", "true")),
                "activate" => edits.set.push(("standby", "false")),
                "delete-attr" => edits.deleted.extend(argument.as_deref()),
                "set-attr" => name = argument.as_deref(),
                "attr-value" => value = argument.as_deref(),
                _ => {}
            }
            if let Some(pair) = name.zip(value) {
                edits.set.push(pair);
                (name, value) = (None, None);
            }
        }
        if name.is_some() {
            err("crm_ticket: Must supply attribute value with -v for -S");
            return Err(ExitCode::USAGE);
        }
        Ok(edits)
    }

    fn touches(&self, attribute: &str) -> bool {
        self.deleted.contains(&attribute) || self.set.iter().any(|(name, _)| *name == attribute)
    }
}

/// The CIB to query. Upstream also reads `--xml-file` for a change, but then makes it in the cluster.
fn load(parsed: &Parsed, command: &str) -> Result<Document, ExitCode> {
    let Some(path) = parsed.value("xml-file") else { return Ok(session::load_cib("crm_ticket")?.1) };
    if !matches!(command, "info" | "details" | "raw" | "query-xml" | "constraints" | "get-attr") {
        err("crm_ticket: --xml-file is only for queries; to change a file, set CIB_file=FILE");
        return Err(ExitCode::USAGE);
    }
    pacemaker_client::read_document(path.as_ref()).map_err(|error| {
        err(&format!("crm_ticket: Could not read the CIB: {error}"));
        error.exit()
    })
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
    value.is_some_and(base::is_true)
}

fn list(doc: &Document, only: Option<&str>, command: &str) -> Result<(), ExitCode> {
    if let Some(ticket) = only {
        existing(doc, ticket)?;
    }
    let zone = session::options().zone;
    let all =
        states(doc).map(|state| TicketState::new(state.attr("id").unwrap_or_default(), state.attrs(), zone));
    let shown: Vec<TicketState<'_>> = all.filter(|ticket| only.is_none_or(|id| ticket.id == id)).collect();
    let line = |ticket: &TicketState<'_>| match command {
        "raw" => format!("{}\n", ticket.id),
        _ => ticket.line(command == "details") + "\n",
    };
    answer(
        || shown.iter().map(line).collect(),
        |answer, root| {
            let list = answer.append(root, "tickets");
            for ticket in &shown {
                let standby = ticket.is_standby.to_string();
                let attributes = [("id", ticket.id), ("status", ticket.status()), ("standby", &standby)];
                let at = answer.append_with(list, "ticket", &attributes);
                for (name, value) in ticket.attributes.iter().filter(|(name, _)| *name != "standby") {
                    answer.set_attr(at, name, value);
                }
            }
        },
    );
    Ok(())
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

fn constraints_of<'a>(doc: &'a Document, ticket: &'a str) -> impl Iterator<Item = Constraint<'a>> {
    constraint::of_kind(doc, Kind::Ticket).filter(move |constraint| constraint.attr("ticket") == Some(ticket))
}

fn constraints(doc: &Document, ticket: &str) -> Result<(), ExitCode> {
    let found: Vec<Constraint<'_>> = constraints_of(doc, ticket).collect();
    answer(
        || {
            let text: String = found.iter().map(|c| doc.node_to_pretty(c.node())).collect();
            format!("Constraints XML:\n\n{text}")
        },
        |answer, root| {
            let list = answer.append(root, "tickets");
            let at = answer.append_with(list, "ticket", &[("id", ticket)]);
            let place = answer.append(at, "constraints");
            let resources = answer.append(root, "resources");
            for constraint in &found {
                answer.import(place, doc, constraint.node());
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

/// Makes all changes in one update, and creates the ticket's state if necessary.
fn edit(doc: &Document, ticket: &str, edits: &Edits<'_>) -> Result<(), ExitCode> {
    let old = if edits.set.is_empty() { Some(existing(doc, ticket)?) } else { find(doc, ticket) };
    let was_granted = old.is_some_and(|old| is_true(doc.attr(old, "granted")));
    let set = |input: &mut Document, state: NodeId| {
        for (name, value) in &edits.set {
            input.set_attr(state, name, value);
        }
        if is_true(input.attr(state, "granted")) && !was_granted {
            input.set_attr(state, "last-granted", &sys::clock::now_s().to_string());
        }
    };
    // Only a replacement can delete an attribute.
    if let Some(old) = old.filter(|old| edits.deleted.iter().any(|name| doc.attr(*old, name).is_some())) {
        let mut input = doc.extract(old);
        let state = input.root();
        for name in &edits.deleted {
            input.remove_attr(state, name);
        }
        set(&mut input, state);
        let path = format!("/cib/status/tickets/ticket_state[@id='{ticket}']");
        return send(ticket, Operation::Replace, &path, &input, flags::XPATH);
    }
    let mut input = Document::new("tickets");
    let state = input.append_with(input.root(), "ticket_state", &[("id", ticket)]);
    set(&mut input, state);
    send(ticket, Operation::Modify, "status", &input, flags::CAN_CREATE)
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
    if !force && constraints_of(doc, ticket).next().is_none() {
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
