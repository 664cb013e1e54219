//! `crm_verify`: checks a configuration's syntax, schema and semantics.

use std::ffi::OsString;

use base::ExitCode;
use xml::Document;

use crate::options::{Parsed, Tool, Value, opt, start};
use crate::xml_result::{self, command_line};
use crate::{err, out_raw, session};

const VERIFY: Tool = Tool {
    name: "crm_verify",
    about: "Check a configuration for syntax errors and common mistakes.",
    rest: "",
    groups: &[
        (
            "Data sources",
            &[
                opt("live-check", Some('L'), Value::None, "Check the live cluster's configuration"),
                opt("xml-file", Some('x'), Value::Required("FILE"), "A file"),
                opt("xml-pipe", Some('p'), Value::None, "Read XML from standard input"),
                opt("xml-text", Some('X'), Value::Required("TEXT"), "Read XML from this string"),
            ],
        ),
        (
            "Additional options",
            &[
                opt("save-xml", Some('S'), Value::Required("FILE"), "Save the checked XML to this file"),
                opt("output-as", None, Value::Required("text|xml"), "Format"),
            ],
        ),
    ],
};

pub(crate) fn crm_verify(arguments: Vec<OsString>) -> i32 {
    let command = command_line("crm_verify", &arguments);
    start(&VERIFY, arguments, |parsed| verify(parsed, &command))
}

fn source(parsed: &Parsed) -> Result<Document, ExitCode> {
    let file = parsed.value("xml-file").or(parsed.has("xml-pipe").then_some("-"));
    let doc = if let Some(text) = parsed.value("xml-text") {
        Document::parse(text).map_err(|error| {
            err(&format!("crm_verify: Couldn't parse input: {error}"));
            ExitCode::CONFIG
        })?
    } else if let Some(path) = file {
        pacemaker_client::read_document(path.as_ref()).map_err(|error| {
            err(&format!("crm_verify: Couldn't parse input: {error}"));
            ExitCode::CONFIG
        })?
    } else if parsed.has("live-check") {
        let loaded = crate::open_cib("crm_verify").and_then(|mut cib| cib.query(None, 0));
        let doc = loaded.map_err(|error| {
            err(&format!("crm_verify: CIB query failed: {error}"));
            error.exit()
        })?;
        // A user with partial read access gets the enclosing elements without attributes. That is not a configuration error.
        if doc.attr(doc.root(), "epoch").is_none() && session::is_live() {
            err("crm_verify: ACLs hide part of the configuration from this user, so it cannot be \
                 checked; run crm_verify -L as root");
            return Err(ExitCode::INSUFFICIENT_PRIV);
        }
        return Ok(doc);
    } else {
        err("crm_verify: No configuration source specified.  Use --help for usage information.");
        return Err(ExitCode::ERROR);
    };
    if doc.name(doc.root()) != "cib" {
        err("crm_verify: This tool can only check complete configurations (those starting with <cib>).");
        return Err(ExitCode::DATAERR);
    }
    Ok(doc)
}

fn verify(parsed: &Parsed, command: &str) -> ExitCode {
    let doc = match source(parsed).and_then(|doc| save(parsed, doc)) {
        Ok(doc) => doc,
        Err(status) => return status,
    };
    let verbose = parsed.count("verbose");
    let found = admin::verify::check(&doc, verbose);
    let status = if found.verdict().is_some() { ExitCode::CONFIG } else { ExitCode::OK };
    let verdict = found.verdict().filter(|_| !parsed.has("quiet"));

    if parsed.value("output-as") == Some("xml") {
        let errors = found.lines.iter().map(String::as_str).chain(verdict);
        let (mut result, _) = xml_result::open(command);
        xml_result::close(&mut result, status, errors);
        out_raw(&result.to_pretty());
        return status;
    }
    if verbose > 0 {
        found.lines.iter().for_each(|line| err(line));
    }
    if let Some(verdict) = verdict {
        let hint = if verbose == 0 { " (-V may provide more detail)" } else { "" };
        err(&format!("{verdict}{hint}"));
    }
    status
}

fn save(parsed: &Parsed, doc: Document) -> Result<Document, ExitCode> {
    if let Some(path) = parsed.value("save-xml") {
        std::fs::write(path, doc.to_pretty()).map_err(|error| {
            err(&format!("crm_verify: Could not save XML to {path}: {error}"));
            ExitCode::CANTCREAT
        })?;
    }
    Ok(doc)
}
