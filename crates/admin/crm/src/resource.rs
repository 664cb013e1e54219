//! The `resource` level.

use admin::resource::attribute::{self, AttributeReport};
use admin::resource::{self, Clear, Expiry, Move, Source};
use admin::store::Store;
use cib_model::resource::Resource;
use xml::Document;

use crate::Error;
use crate::shell::{Shell, info, unpack, warn};

/// The time that the cluster gets to stop resources, in seconds.
const STOP_TIMEOUT_S: u64 = 3600;

impl Shell {
    pub(crate) fn resource(&mut self, verb: &str, words: &[String]) -> Option<Result<(), Error>> {
        Some(match verb {
            "status" | "list" | "show" | "locate" if words.is_empty() => self.resource_list(),
            "status" | "list" | "show" | "locate" => words.iter().try_for_each(|id| self.locate(id)),
            "start" | "stop" | "promote" | "demote" => self.roles(verb, words),
            "manage" | "unmanage" => {
                let value = if verb == "manage" { "true" } else { "false" };
                self.set_meta(words, "is-managed", value)
            }
            "maintenance" => {
                let value = match words.get(1).map(String::as_str) {
                    None | Some("on" | "true" | "yes") => "true",
                    Some("off" | "false" | "no") => "false",
                    Some(other) => {
                        return Some(Err(Error::syntax(format!("maintenance is on or off, not '{other}'"))));
                    }
                };
                self.set_meta(words.get(..1).unwrap_or_default(), "maintenance", value)
            }
            "move" | "migrate" | "ban" => self.place(verb, words),
            "clear" | "unmove" | "unmigrate" | "unban" => match words.first() {
                Some(id) => self.clear(id, words.get(1)),
                None => Err(Error::usage(verb, "<rsc> [<node>]")),
            },
            "cleanup" => self.cleanup(verb, words),
            "refresh" | "reprobe" => self.cleanup("refresh", words),
            "restart" => self.restart(words),
            "wait" => self.run("crm_resource", &["--wait"]),
            "constraints" => match words {
                [id] => self.run("crm_resource", &["--constraints", "--resource", id]),
                _ => Err(Error::usage("constraints", "<rsc>")),
            },
            "fail" => self.fail(words),
            "failcount" => self.fail_count(words),
            "operations" => self.operations(words),
            "scores" => self.run("crm_simulate", &["--show-scores", "--show-utilization", "--live-check"]),
            "secret" => self.secret(words),
            "trace" | "untrace" => self.trace(verb, words),
            _ => return None,
        })
    }

    fn resource_list(&self) -> Result<(), Error> {
        self.run("crm_resource", &["--list"])
    }

    fn locate(&self, id: &str) -> Result<(), Error> {
        let doc = self.load()?.1;
        find(&doc, id)?;
        self.run("crm_resource", &["--locate", "--resource", id])
    }

    fn roles(&self, verb: &str, ids: &[String]) -> Result<(), Error> {
        if let ("promote" | "demote", [id]) = (verb, ids) {
            let doc = self.load()?.1;
            if !find(&doc, id)?.is_promotable() {
                return Err(Error::invalid(format!("{id} is not a promotable resource")));
            }
        }
        let role = match verb {
            "start" => "Started",
            "stop" => "Stopped",
            "promote" => "Promoted",
            _ => "Unpromoted",
        };
        self.set_meta(ids, "target-role", role)
    }

    fn place(&self, verb: &str, words: &[String]) -> Result<(), Error> {
        let usage = || Error::usage(verb, "<rsc> [<node>] [<lifetime>] [force]");
        let rest: Vec<&String> = words.iter().filter(|w| *w != "force" && *w != "--force").collect();
        let is_lifetime = |word: &str| {
            Expiry::after(word).is_ok() && self.load().is_ok_and(|(_, doc)| known_node(&doc, word).is_err())
        };
        let (id, node, lifetime) = match rest.as_slice() {
            [id] => (*id, None, None),
            [id, second] if is_lifetime(second) => (*id, None, Some(*second)),
            [id, node] => (*id, Some(*node), None),
            [id, node, lifetime] => (*id, Some(*node), Some(*lifetime)),
            _ => return Err(usage()),
        };
        if verb != "ban" && node.is_none() && !self.force && rest.len() == words.len() {
            return Err(Error::invalid(format!(
                "No target node: name one, or add 'force' to ban {id} from the node where it runs now"
            )));
        }
        let expiry = |text: &String| {
            Expiry::after(text).map_err(|_| Error::Invalid(format!("'{text}' is not a duration")))
        };
        let until = lifetime.map(expiry).transpose()?;
        let doc = self.load()?.1;
        find(&doc, id)?;
        let node = node.map(|node| known_node(&doc, node)).transpose()?;
        let request =
            Move { id: id.clone(), node, until, source: Source::Ignore, lenient: true, ..Move::default() };
        if verb == "ban" {
            let (node, _) = self.store()?.run(|env| resource::ban(env, &request))?;
            info(&format!("Ban constraint created for {id} on {node}"));
        } else {
            let (node, _) = self.store()?.run(|env| resource::move_with_constraint(env, &request))?;
            let direction = if request.node.is_some() { "to" } else { "away from" };
            info(&format!("Move constraint created for {id} {direction} {node}"));
        }
        info(&format!("Use `crm resource clear {id}` to remove this constraint"));
        Ok(())
    }

    fn clear(&self, id: &str, node: Option<&String>) -> Result<(), Error> {
        let request = Clear { id: Some(id.into()), node: node.cloned(), lenient: true, ..Clear::default() };
        self.store()?.run(|env| resource::clear(env, &request))?;
        info(&format!("Removed migration constraints for {id}"));
        Ok(())
    }

    /// As in crmsh, this is a stop followed by a start. Unlike [`resource::restart`], it also starts a stopped resource, works
    /// on a CIB file, leaves `target-role=Started`, and does not wait for the start.
    fn restart(&self, ids: &[String]) -> Result<(), Error> {
        for id in ids {
            info(&format!("ordering {id} to stop"));
            self.stop_and_wait(std::slice::from_ref(id))?;
            info(&format!("ordering {id} to start"));
            self.set_meta(std::slice::from_ref(id), "target-role", "Started")?;
        }
        Ok(())
    }

    pub(crate) fn stop_and_wait(&self, ids: &[String]) -> Result<(), Error> {
        self.set_meta(ids, "target-role", "Stopped")?;
        self.store()?
            .wait_idle(Some(STOP_TIMEOUT_S))
            .map_err(|error| Error::Operation(admin::Report::new(error)))
    }

    /// Sets a meta attribute so that it takes effect. The user decides about group members that have their own value.
    fn set_meta(&self, ids: &[String], name: &str, value: &str) -> Result<(), Error> {
        if ids.is_empty() {
            return Err(Error::invalid("name a resource"));
        }
        let mut may_override =
            |id: &str| self.confirms(&format!("Do you want to override '{name}' for child resource {id}"));
        let ((), reports) =
            self.store()?.run(|env| attribute::enforce_meta(env, ids, (name, value), &mut may_override))?;
        for report in
            reports.iter().filter(|report| matches!(report.kind(), Some(AttributeReport::ValueKept { .. })))
        {
            warn(&format!("{report}; to override it, use crm --force"));
        }
        Ok(())
    }
}

pub(crate) fn find<'a>(doc: &'a Document, id: &str) -> Result<Resource<'a>, Error> {
    Resource::find(doc, id).ok_or_else(|| Error::not_found("resource", id))
}

/// The configured spelling of a node's name, which is compared without regard to case.
fn known_node(doc: &Document, name: &str) -> Result<String, Error> {
    let cluster = unpack(doc);
    let node = cluster.find_node(name).ok_or_else(|| Error::UnknownNode(name.into()))?;
    Ok(cluster.node_name(node).to_string())
}
