//! Failures and fail counts of resources.

use status::Whereabouts;
use xml::Document;

use super::{ResourceError, find};
use crate::Error;
use crate::levels::node::{known_name, transient_attributes};
use crate::shell::{Shell, unpack};

/// `cleanup` and `refresh`; `action` is the option of `crm_resource`.
pub(super) fn clean(shell: &Shell, action: &str, words: &[String]) -> Result<(), Error> {
    shell.place.must_be_live("only the running cluster has an operation history")?;
    let (words, mut options) = match words.split_last() {
        Some((last, rest)) if last == "force" => (rest, vec![action, "--force"]),
        _ => (words, vec![action]),
    };
    match words {
        [] => {}
        [id] => options.extend(["--resource", id]),
        [id, node] => options.extend(["--resource", id, "--node", node]),
        _ => return Err(Error::BadArguments),
    }
    shell.run("crm_resource", &options)
}

/// Marks a resource as failed on the named node, or else where it runs.
pub(super) fn fail(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (id, node) = words.split_first().ok_or(Error::BadArguments)?;
    let doc = shell.load()?.1;
    find(&doc, id)?;
    let places = Whereabouts::of(&unpack(&doc), id);
    let node = node.first().map(String::as_str).or(places.meant());
    let node = node.ok_or_else(|| ResourceError::NoSingleNode(id.clone()))?;
    shell.run("crm_resource", &["--fail", "--resource", id, "--node", node])
}

pub(super) fn fail_count(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let [id, action, node, rest @ ..] = words else { return Err(Error::BadArguments) };
    let mut options = vec!["--resource", id.as_str(), "--node", node];
    match (action.as_str(), rest) {
        ("show" | "get", []) => options.push("--query"),
        ("delete", []) => options.push("--delete"),
        ("set", [zero, operation @ ..]) if zero == "0" => {
            options.push("--delete");
            for (option, word) in ["--operation", "--interval"].into_iter().zip(operation) {
                options.extend([option, word]);
            }
        }
        ("set", [value, operation @ ..]) => {
            if value != "INFINITY" && value.parse::<u32>().is_err() {
                return Err(ResourceError::BadFailCount(value.clone()).into());
            }
            let doc = shell.load()?.1;
            find(&doc, id)?;
            let node = known_name(&doc, node)?;
            let name = attribute_name(&doc, id, &node, operation)?;
            return shell.run(
                "crm_attribute",
                &["--type", "status", "--node", &node, "--name", &name, "--update", value],
            );
        }
        _ => return Err(Error::BadArguments),
    }
    shell.run("crm_failcount", &options)
}

/// The node attribute with the fail count of an operation. Its name and interval may be omitted if only one count matches.
fn attribute_name(doc: &Document, id: &str, node: &str, operation: &[String]) -> Result<String, Error> {
    let prefix = match operation {
        [name, interval] => {
            let interval_ms = base::parse_interval_ms(interval).ok_or(Error::BadArguments)?;
            return Ok(format!("fail-count-{id}#{name}_{interval_ms}"));
        }
        [name] => format!("fail-count-{id}#{name}_"),
        _ => format!("fail-count-{id}#"),
    };
    let mut names =
        transient_attributes(doc, node).map(|(name, _)| name).filter(|name| name.starts_with(&prefix));
    match (names.next(), names.next()) {
        (Some(name), None) => Ok(name.into()),
        _ => Err(ResourceError::UnclearOperation { id: id.into(), node: node.into() }.into()),
    }
}
