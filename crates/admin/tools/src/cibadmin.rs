//! `cibadmin`: query and change the configuration as XML.

use std::ffi::OsString;

use base::{CibError, ExitCode};
use cib::{Operation, options as flags};
use pacemaker_client::{Change, Cib, Error};
use xml::Document;

use crate::options::{Parsed, Tool, Value, opt, start};
use crate::output::{answer, verbatim};
use crate::show_access::{self, Style};
use crate::{err, out, out_raw};

pub(crate) const TOOL: Tool = Tool {
    name: "cibadmin",
    about: "Query and edit the Cluster Information Base (CIB) as XML.",
    rest: "",
    groups: &[
        (
            "Commands",
            &[
                opt("query", Some('Q'), Value::None, "Show the CIB or a part of it"),
                opt("create", Some('C'), Value::None, "Create an object; fails if it exists"),
                opt(
                    "modify",
                    Some('M'),
                    Value::None,
                    "Modify an object; it must exist unless --allow-create is given",
                ),
                opt("replace", Some('R'), Value::None, "Replace an existing object"),
                opt("delete", Some('D'), Value::None, "Delete the first object that matches the input"),
                opt(
                    "delete-all",
                    Some('d'),
                    Value::None,
                    "Delete everything that --xpath matches (requires --force)",
                ),
                opt("erase", Some('E'), Value::None, "Erase the configuration (requires --force)"),
                opt(
                    "upgrade",
                    Some('u'),
                    Value::None,
                    "Upgrade the configuration to the latest schema (requires --force)",
                ),
                opt("bump", Some('B'), Value::None, "Increment the CIB epoch"),
                opt("patch", Some('P'), Value::None, "Apply a patch created by crm_diff"),
                opt(
                    "empty",
                    Some('a'),
                    Value::Optional("SCHEMA"),
                    "Show an empty configuration, optionally for this schema",
                ),
                opt("md5-sum", Some('5'), Value::None, "Show the on-disk digest of the input"),
                opt(
                    "md5-sum-versioned",
                    Some('6'),
                    Value::None,
                    "Show the versioned digest of the input, as used between nodes",
                ),
            ],
        ),
        (
            "Data",
            &[
                opt("xml-text", Some('X'), Value::Required("TEXT"), "Read XML from this string"),
                opt("xml-file", Some('x'), Value::Required("FILE"), "Read XML from this file"),
                opt("xml-pipe", Some('p'), Value::None, "Read XML from standard input"),
                opt("scope", Some('o'), Value::Required("SECTION"), "Limit the operation to this section"),
                opt(
                    "xpath",
                    Some('A'),
                    Value::Required("XPATH"),
                    "Limit the operation to what this XPath matches",
                ),
                opt("node-path", Some('e'), Value::None, "With --xpath: show paths instead of content"),
            ],
        ),
        (
            "Additional options",
            &[
                opt("force", Some('f'), Value::None, "Force a dangerous operation, even without quorum"),
                opt("timeout", Some('t'), Value::Required("SECONDS"), "Timeout for the call"),
                opt("user", Some('U'), Value::Required("NAME"), "Run with the permissions of this user"),
                opt("sync-call", Some('s'), Value::None, "Wait for the call to complete"),
                opt("local", Some('l'), Value::None, "Use only the local CIB (for queries only)"),
                opt(
                    "score",
                    None,
                    Value::None,
                    "With -M: treat name++ and name+=N as increments (the default)",
                ),
                opt(
                    "allow-create",
                    Some('c'),
                    Value::None,
                    "With --modify: create the object if it does not exist",
                ),
                opt("no-children", Some('n'), Value::None, "With --query: omit child elements"),
                opt(
                    "show-access",
                    Some('S'),
                    Value::Optional("auto|color|text|namespace"),
                    "With --query and --user: mark what this user may read and write",
                ),
                opt("no-bcast", Some('b'), Value::None, ""),
                opt("node", Some('N'), Value::Required("NODE"), ""),
                opt("host", Some('h'), Value::Required("NODE"), ""),
            ],
        ),
    ],
};

const COMMANDS: &[&str] = &[
    "query",
    "create",
    "modify",
    "replace",
    "delete",
    "delete-all",
    "erase",
    "upgrade",
    "bump",
    "patch",
    "empty",
    "md5-sum",
    "md5-sum-versioned",
];

pub fn main(arguments: Vec<OsString>) -> i32 {
    start(&TOOL, arguments, run)
}

fn run(parsed: &Parsed) -> ExitCode {
    if !parsed.words.is_empty() {
        err(&format!("non-option ARGV-elements: {}", parsed.words.join(" ")));
        return ExitCode::USAGE;
    }
    // XML input shows that a change was meant, and a query would appear to have made it.
    let has_input = ["xml-file", "xml-pipe", "xml-text"].into_iter().any(|option| parsed.has(option));
    let Some(command) = parsed.last_of(COMMANDS).or((!has_input).then_some("query")) else {
        err(&TOOL.help());
        return ExitCode::USAGE;
    };
    if command == "empty" {
        let mut empty = cib::empty_cib();
        if let Some(schema) = parsed.value("empty") {
            if !cib::schema::is_known(schema) {
                err(&format!("cibadmin: Warning: {schema} is not a known schema"));
            }
            empty.set_attr(empty.root(), "validate-with", schema);
        }
        out_raw(&empty.to_pretty());
        return ExitCode::OK;
    }
    let dangerous = matches!(command, "delete-all" | "erase" | "upgrade") || parsed.has("no-bcast");
    if dangerous && !parsed.has("force") {
        err(
            "cibadmin: The supplied command is considered dangerous. To prevent accidental destruction of the cluster, \
             the --force flag is required in order to proceed.",
        );
        return ExitCode::UNSAFE;
    }
    let input = match input(parsed) {
        Ok(input) => input,
        Err(text) => {
            err(&text);
            return ExitCode::CONFIG;
        }
    };
    match command {
        "md5-sum" | "md5-sum-versioned" => digest(command, input.as_ref()),
        _ => call(command, parsed, input),
    }
}

/// The XML input of the command.
fn input(parsed: &Parsed) -> Result<Option<Document>, String> {
    let file = parsed.value("xml-file").or(parsed.has("xml-pipe").then_some("-"));
    if let Some(path) = file {
        let source = if path == "-" { "STDIN" } else { path };
        return pacemaker_client::read_document(path.as_ref())
            .map(Some)
            .map_err(|error| format!("{error}\nCouldn't parse input from {source}."));
    }
    let Some(text) = parsed.value("xml-text") else { return Ok(None) };
    Document::parse(text)
        .map(Some)
        .map_err(|error| format!("{error}\nCouldn't parse input from input string."))
}

fn digest(command: &str, input: Option<&Document>) -> ExitCode {
    let Some(input) = input else {
        err("Please supply XML to process with -X, -x or -p");
        return ExitCode::USAGE;
    };
    if command == "md5-sum" {
        print_digest(&input.digest_on_disk());
    } else {
        print_digest(&input.digest_filtered());
    }
    ExitCode::OK
}

fn print_digest(digest: &str) {
    answer(
        || format!("{digest}\n"),
        |doc, root| {
            doc.append_with(root, "md5-sum", &[("digest", digest)]);
        },
    );
}

fn option_bits(command: &str, parsed: &Parsed) -> u32 {
    let mut bits = 0;
    for (name, bit) in [
        ("xpath", flags::XPATH),
        ("node-path", flags::XPATH_ADDRESS),
        ("allow-create", flags::CAN_CREATE),
        ("no-children", flags::NO_CHILDREN),
        ("local", flags::SCOPE_LOCAL),
        ("force", flags::QUORUM_OVERRIDE),
    ] {
        if parsed.has(name) {
            bits |= bit;
        }
    }
    if command == "delete-all" {
        bits |= flags::MULTIPLE;
    }
    bits
}

fn call(command: &str, parsed: &Parsed, mut input: Option<Document>) -> ExitCode {
    let mut cib = match crate::open_cib("cibadmin") {
        Ok(cib) => cib,
        Err(error) => {
            err(&format!(
                "Could not connect to the CIB: {error}\nInit failed, could not perform requested operations"
            ));
            return error.exit();
        }
    };
    match parsed.time("timeout") {
        Ok(limit) => limit.into_iter().for_each(|limit| cib.limit(limit)),
        Err(text) => {
            err(&format!("cibadmin: {text}"));
            return ExitCode::USAGE;
        }
    }
    if parsed.has("show-access") {
        return show_access(&mut cib, command, parsed);
    }
    if let Some(user) = parsed.value("user") {
        cib.act_for(user);
    }
    let section = parsed.value("xpath").or(parsed.value("scope"));
    let bits = option_bits(command, parsed);
    if command == "query" {
        return match cib.query(section, bits) {
            Ok(found) => {
                show(&found, bits);
                ExitCode::OK
            }
            Err(error) => failed(&error),
        };
    }
    let operation = match command {
        "create" => Operation::Create,
        "modify" => Operation::Modify,
        "replace" => Operation::Replace,
        "delete" | "delete-all" => Operation::Delete,
        "erase" => Operation::Erase,
        "upgrade" => Operation::Upgrade,
        "patch" => Operation::ApplyPatch,
        _ => Operation::Bump,
    };
    warn_of_no_effect(parsed, command);
    let twin = input.as_ref().filter(|_| operation == Operation::Modify);
    if let Some(twin) = twin.and_then(|input| cib::with_a_twin(input.root_element())) {
        err(&format!(
            "cibadmin: the input has two different <{}> elements with the id '{}', which would be \
             merged: nothing was changed. Give each a unique id",
            twin.name(),
            twin.attr("id").unwrap_or_default()
        ));
        return ExitCode::CONFIG;
    }
    if operation == Operation::Replace
        && let Some(doc) = input.as_mut().filter(|d| d.root_element().name() == "cib")
        && doc.child(doc.root(), "status").is_none()
    {
        let root = doc.root();
        doc.append(root, "status");
    }
    if operation == Operation::ApplyPatch
        && let Some(patch) = input.as_mut().filter(|patch| cib::needs_root(patch))
    {
        match cib.query(None, flags::NO_CHILDREN) {
            Ok(current) => cib::complete_root(patch, &current),
            Err(error) => return failed(&error),
        }
    }
    let change = Change { operation, section, input: input.as_ref(), options: bits };
    match cib.change(&change) {
        Ok(answer) => {
            if let Some(found) = answer {
                show(&found, bits);
            }
            ExitCode::OK
        }
        Err(error) if error.cib() == Some(CibError::SchemaUnchanged) => {
            out(&format!("Upgrade unnecessary: {}", CibError::SchemaUnchanged));
            ExitCode::OK
        }
        Err(error) => failed(&error),
    }
}

/// Warns of the options that do not apply to a command that changes the CIB.
fn warn_of_no_effect(parsed: &Parsed, command: &str) {
    parsed.warn_of_no_effect(&["no-children", "node-path"], command);
    if command != "modify" {
        parsed.warn_of_no_effect(&["allow-create", "score"], command);
    }
    if matches!(command, "erase" | "upgrade" | "bump") {
        parsed.warn_of_no_effect(&["xml-file", "xml-pipe", "xml-text"], command);
    }

    if matches!(command, "erase" | "upgrade" | "bump" | "patch") {
        parsed.warn_of_no_effect(&["scope", "xpath"], command);
    } else if parsed.has("xpath") {
        parsed.warn_of_no_effect(&["scope"], "xpath");
    }
}

/// Prints the CIB annotated with a user's access.
fn show_access(cib: &mut Cib, command: &str, parsed: &Parsed) -> ExitCode {
    let style = match Style::of(parsed.value("show-access")) {
        Ok(style) => style,
        Err(text) => {
            err(&format!("cibadmin: {text}"));
            return ExitCode::USAGE;
        }
    };
    let Some(user) = parsed.value("user").filter(|_| command == "query") else {
        err("cibadmin: The supplied command is only valid with --query and --user");
        return ExitCode::USAGE;
    };
    match cib.query(None, 0) {
        Ok(found) => {
            match show_access::render(&found, user, style) {
                Some(text) => out_raw(&text),
                None => {
                    err(&format!("cibadmin: No ACLs apply to {user} (see the cluster property enable-acl)"));
                    return ExitCode::NOSUCH;
                }
            }
            ExitCode::OK
        }
        Err(error) => failed(&error),
    }
}

fn show(found: &Document, bits: u32) {
    if bits & flags::XPATH_ADDRESS == 0 {
        answer(
            || found.to_pretty(),
            |doc, root| {
                let place = doc.append(root, "output");
                verbatim(doc, place, &found.to_pretty());
            },
        );
        return;
    }
    let root = found.root_element();
    if root.name() == "xpath-query" {
        root.children().filter_map(|c| c.attr("id")).for_each(out);
    } else if let Some(id) = root.attr("id") {
        out(id);
    }
}

fn failed(error: &Error) -> ExitCode {
    err(&format!("cibadmin: CIB API call failed: {error}"));
    if let Error::Refused { details: Some(details), .. } = error {
        // Upstream prints the refused objects, but no output for a schema violation; those details are a diagnostic.
        if error.exit() == ExitCode::CONFIG {
            err(details.to_pretty().trim_end());
        } else {
            out_raw(&details.to_pretty());
        }
    }
    error.exit()
}
