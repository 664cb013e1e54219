//! Booth at work: its service, its tickets, and its files on the other nodes. The program `booth` asks and orders the
//! daemons of all sites.

use std::path::{Path, PathBuf};

use admin::booth::config::Booth;
use admin::dry_run::Event;
use admin::files::{PUBLIC, SECRET};
use admin::remote::{Body, Host};
use admin::{Report, Reports, dry_run, files, program};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use cib_model::nvset;
use serde_json::{Value, json};
use xml::Element;

use super::{Files, key_file, sites_of, unreadable, unwritable};
use crate::cmd::cluster::push::{self, Nameless, Skip};
use crate::cmd::cluster::services;
use crate::cmd::cluster::setup::remote_text;
use crate::cmd::cluster::spread::spread;
use crate::cmd::host::{call_all, load, timeout};
use crate::cmd::{quorum, resource};
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

const PROGRAM: &str = "booth";
const TICKETS: &str = "crm_ticket";
const NAME: &[&str] = &["--name"];
const SHOWN: &str = "Show the tickets, the other daemons, and the one on this host.";

pub const COMMANDS: &[Command] = &[
    Command {
        path: "booth restart",
        synopsis: "",
        about: "Restart the resources that run booth in this cluster.",
        options: &["--force", "--name"],
        run: restart,
    },
    Command {
        path: "booth ticket grant",
        synopsis: "<ticket> [<site address>]",
        about: "Grant a ticket to a site, without an address to the local one. Take it from its holder first.",
        options: NAME,
        run: |context, words| order(context, words, "grant"),
    },
    Command {
        path: "booth ticket revoke",
        synopsis: "<ticket> [<site address>]",
        about: "Take a ticket from a site, without an address from the local one.",
        options: NAME,
        run: |context, words| order(context, words, "revoke"),
    },
    Command {
        path: "booth ticket cleanup",
        synopsis: "[<ticket>]",
        about: "Let this cluster forget a ticket; without a name all that booth has made and that are in its configuration no more.",
        options: NAME,
        run: clean,
    },
    Command {
        path: "booth ticket standby",
        synopsis: "<ticket>",
        about: "Stop in order what depends on a ticket in this cluster, before it is taken away.",
        options: &[],
        run: |context, words| change_ticket(context, words, &[STANDBY]),
    },
    Command {
        path: "booth ticket unstandby",
        synopsis: "<ticket>",
        about: "End the standby of a ticket.",
        options: &[],
        run: |context, words| change_ticket(context, words, &[ACTIVE]),
    },
    Command {
        path: "booth sync",
        synopsis: "[--skip-offline]",
        about: "Give the booth configuration of this node to all nodes of the cluster.",
        options: &["--booth-conf", "--booth-key", "--name", "--skip-offline"],
        run: sync,
    },
    Command {
        path: "booth enable",
        synopsis: "",
        about: "Let booth start with this host: for arbitrators. In a cluster it is a resource.",
        options: NAME,
        run: |context, _| switch(context, "enable", "enabled"),
    },
    Command {
        path: "booth disable",
        synopsis: "",
        about: "Do not let it start with this host.",
        options: NAME,
        run: |context, _| switch(context, "disable", "disabled"),
    },
    Command {
        path: "booth start",
        synopsis: "",
        about: "Start booth on this host: for arbitrators.",
        options: NAME,
        run: |context, _| switch(context, "start", "started"),
    },
    Command {
        path: "booth stop",
        synopsis: "",
        about: "Stop booth on this host.",
        options: NAME,
        run: |context, _| switch(context, "stop", "stopped"),
    },
    Command {
        path: "booth pull",
        synopsis: "<node>",
        about: "Take over the booth configuration of another host.",
        options: NAME,
        run: pull,
    },
    Command { path: "booth status", synopsis: "", about: SHOWN, options: NAME, run: status },
    Command { path: "status booth", synopsis: "", about: SHOWN, options: NAME, run: status },
];

/// How messages name a configuration that is not the usual one.
fn named(name: &str) -> String {
    if name == "booth" { String::new() } else { format!(" '{name}'") }
}

fn switch(context: &mut Context<'_>, verb: &str, done: &str) -> Outcome {
    let service = format!("booth@{}", Files::of(context)?.name);
    services::service(verb, &service)?;
    context.info(format!("{service} {done}"));
    Ok(())
}

fn restart(context: &mut Context<'_>, _: &[String]) -> Outcome {
    context.need_live()?;
    let place = Files::of(context)?;
    let doc = context.load()?;
    let ids: Vec<String> =
        sites_of(&doc, &place.config).iter().filter_map(|site| site.attr("id").map(str::to_string)).collect();
    context.settle(super::number_of_sites(&place, ids.len()))?;
    ids.into_iter().try_for_each(|id| resource::restart(context, &[id]))
}

/// The address of the local site, as the cluster runs it.
fn own_site(context: &mut Context<'_>, config: &Path) -> Option<String> {
    let doc = context.load().ok()?;
    let address = |beside: Element<'_>| {
        let is_address = beside.attr("type") == Some("IPaddr2");
        nvset::value(beside, "instance_attributes", "ip").filter(|_| is_address).map(str::to_string)
    };
    let groups = sites_of(&doc, config).into_iter().filter_map(Element::parent);
    let groups = groups.filter(|outer| outer.name() == "group");
    let mut found: Vec<String> = groups
        .flat_map(|group| group.children_named("primitive").filter_map(address).collect::<Vec<_>>())
        .collect();
    found.pop().filter(|_| found.is_empty())
}

/// Has the daemons decide about a ticket.
fn order(context: &mut Context<'_>, words: &[String], verb: &str) -> Outcome {
    context.need_live()?;
    let (ticket, site) = match words {
        [ticket] => (ticket, None),
        [ticket, site] => (ticket, Some(site.clone())),
        _ => return Err(Failure::USAGE),
    };
    let place = Files::of(context)?;
    let here = own_site(context, &place.config);
    let site = site
        .or_else(|| here.clone())
        .ok_or_else(|| Failure::error("cannot determine local site ip, please specify site parameter"))?;
    let problem = format!("unable to {verb} booth ticket '{ticket}' for site '{site}', reason");
    if verb == "revoke" || here.as_ref() == Some(&site) {
        dry_run::expect(Event::TicketGranted(ticket.clone(), verb == "grant"));
    }
    // Another configuration has another port, and other keys.
    let own: &[&str] = if place.name == "booth" { &[] } else { &["-c", &place.name] };
    program::must(PROGRAM, &[&[verb, "-s", &site], own, &[ticket.as_str()]].concat(), &problem)
        .map(drop)
        .map_err(Failure::from)
}

/// A change of a ticket in this cluster alone: its name, the options of the program, and what is said of it.
type Change = (&'static str, &'static [&'static str], fn(&str) -> String);

const STANDBY: Change =
    ("standby", &["--standby"], |id| format!("Changing state of ticket '{id}' to standby"));
const ACTIVE: Change =
    ("unstandby", &["--activate"], |id| format!("Changing state of ticket '{id}' to active"));
const CLEANUP: Change =
    ("cleanup", &["--cleanup", "--force"], |id| format!("Cleaning up ticket '{id}' from CIB"));

fn change_ticket(context: &mut Context<'_>, words: &[String], changes: &[Change]) -> Outcome {
    let [ticket] = words else { return Err(Failure::USAGE) };
    let doc = context.load()?;
    let states = doc.root_element().path(&["status", "tickets"]);
    let known = || states.into_iter().flat_map(Element::children).filter_map(|state| state.attr("id"));
    // The program would make a new one of a misspelt name.
    if !known().any(|id| id == ticket) {
        return Err(Failure::issue(
            Report::new(format!("Unable to find ticket '{ticket}' in CIB")).meant(ticket, known()),
        ));
    }
    for (name, options, told) in changes {
        context.info(told(ticket));
        let problem = format!("unable to {name} booth ticket '{ticket}', reason");
        program::must(TICKETS, &[&["--ticket", ticket], *options].concat(), &problem)?;
        dry_run::expect(Event::TicketInStandby(ticket.clone(), *name != ACTIVE.0));
    }
    Ok(())
}

fn clean(context: &mut Context<'_>, words: &[String]) -> Outcome {
    context.need_live()?;
    let tickets = match words {
        [ticket] => vec![ticket.clone()],
        [_, ..] => return Err(Failure::USAGE),
        [] => {
            let place = Files::of(context)?;
            let booth = place.read()?;
            let doc = context.load()?;
            let states = doc.root_element().path(&["status", "tickets"]);
            let is_stale = |state: &Element<'_>| {
                state.attr("booth-cfg-name") == Some(&place.name)
                    && state.attr("id").is_some_and(|id| !booth.has_ticket(id))
            };
            let stale = states.into_iter().flat_map(Element::children).filter(is_stale);
            stale.filter_map(|state| state.attr("id").map(str::to_string)).collect()
        }
    };
    // Standby first: what depends on the ticket is to stop in order, not by its policy for a loss, which may be fencing.
    tickets.into_iter().try_for_each(|ticket| change_ticket(context, &[ticket], &[STANDBY, CLEANUP]))
}

/// What the program says; `idle` is its status when there is nothing to tell.
fn ask(name: &str, question: &str, idle: i32, problem: &str) -> Result<String, Failure> {
    let ended = program::run(PROGRAM, &[question, "-c", name])?;
    if ended.code == 0 || ended.code == idle {
        return Ok(ended.stdout);
    }
    let next = "\nHint: try: pcs booth start (arbitrator), or pcs booth create ip <address> (cluster)";
    Err(Failure::Error(format!("{problem}: {}{next}", ended.said())))
}

fn status(context: &mut Context<'_>, _: &[String]) -> Outcome {
    context.need_live()?;
    let name = Files::of(context)?.name;
    // 7: no daemon runs here.
    let daemon = ask(&name, "status", 7, "unable to get status of booth daemon")?;
    let tickets = ask(&name, "list", 0, "unable to get status of booth tickets")?;
    let peers = ask(&name, "peers", 0, "unable to get status of booth peers")?;
    for (title, text) in [("TICKETS:", tickets), ("PEERS:", peers), ("DAEMON STATUS:", daemon)] {
        if !text.is_empty() {
            context.output(format!("{title}\n{text}"));
        }
    }
    Ok(())
}

/// The key of a configuration: the name of its file, and what is in it.
fn key(
    context: &mut Context<'_>,
    booth: &Booth,
    place: &Files,
) -> Result<Option<(String, Vec<u8>)>, Failure> {
    let named =
        if place.given { booth.value("authfile").map(PathBuf::from) } else { key_file(context, booth) };
    let Some((named, name)) = named.as_ref().and_then(|path| Some((path, path.file_name()?))) else {
        return Ok(None);
    };
    let path = if place.given { &place.key } else { named };
    let content = sys::file::read_input(path).map_err(|error| {
        Failure::issue(Report::new(format!(
            "Unable to read Booth key '{}': {}",
            path.display(),
            files::reason(&error, path)
        )))
    })?;
    Ok(Some((name.to_string_lossy().into_owned(), content)))
}

/// A configuration with its key, as hosts give it to each other.
fn with_key(context: &mut Context<'_>, place: &Files) -> Result<Value, Failure> {
    let booth = place.read()?;
    let text = admin::files::read_text(&place.config)
        .map_err(|error| Failure::issue(Report::new(unreadable(&error, &place.config))))?;
    let mut data = json!({"config": {"name": format!("{}.conf", place.name), "data": text}});
    if let Some((name, key)) = key(context, &booth, place)? {
        data["authfile"] = json!({"name": name, "data": STANDARD.encode(key)});
    }
    Ok(data)
}

/// The same for programs, to which a missing key is null.
pub(crate) fn export(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let place = Files::of(context)?;
    let data = with_key(context, &place)?;
    context.output(json!({"config": data["config"], "authfile": data["authfile"]}).to_string());
    Ok(())
}

const SENDING: &str = "Sending booth configuration to cluster nodes...";

fn sync(context: &mut Context<'_>, _: &[String]) -> Outcome {
    const THEN: &str = "mend that, then run this command again";
    context.need_live()?;
    let place = Files::of(context)?;
    let data = with_key(context, &place)?;
    let conf = quorum::read(context)?;
    let hosts = push::hosts(context, &conf, Nameless::Omitted)?;
    let hosts = push::online(context, &hosts, Skip::Failing)?;
    context.info(SENDING);
    let body = Body::Form(vec![("data_json".into(), data.to_string())]);
    let desc = named(&place.name);
    let told = |context: &mut Context<'_>, name: &str, _: &str| {
        context.info(format!("{name}: Booth config{desc} saved"));
    };
    spread(context, &hosts, "remote/booth_set_config", |_| body.clone(), told)?
        .finish("The booth configuration is on", THEN)
}

/// All configurations of booth with their keys, for hosts that join the cluster. With `--force` those are left out that
/// cannot be read.
pub(crate) fn all_files(context: &mut Context<'_>, issues: &mut Reports) -> Result<Vec<Value>, Failure> {
    let folder = std::fs::read_dir(&context.paths.booth_dir);
    let mut paths: Vec<_> = folder.into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| path.extension().is_some_and(|end| end == "conf") && path.is_file());
    paths.sort();
    let mut list = Vec::new();
    for config in paths {
        let name = config.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let place = Files { name, key: config.with_extension("key"), config, given: false };
        let data = match with_key(context, &place) {
            Ok(data) => data,
            Err(Failure::Issues(found)) => {
                issues.0.extend(found.into_iter().map(|issue| Report { forceable: true, ..issue }));
                continue;
            }
            Err(other) => return Err(other),
        };
        for (part, is_key) in [("authfile", true), ("config", false)] {
            let told =
                |file: &Value| json!({"name": file["name"], "data": file["data"], "is_authfile": is_key});
            list.extend(data.get(part).map(told));
        }
    }
    Ok(list)
}

/// Gives them these files.
pub(crate) fn send_all(context: &mut Context<'_>, hosts: &[Host], list: Vec<Value>) -> Outcome {
    if list.is_empty() {
        return Ok(());
    }
    context.info(SENDING);
    let mut fields = vec![("data_json".to_string(), Value::from(list).to_string())];
    if context.force() {
        fields.push(("rewrite_existing".into(), "1".into()));
    }
    let body = Body::Form(fields);
    let mut issues = Reports::default();
    spread(
        context,
        hosts,
        "remote/booth_save_files",
        |_| body.clone(),
        |context, name, text| {
            let answer: Value = serde_json::from_str(text).unwrap_or_default();
            for file in answer["existing"].as_array().into_iter().flatten().filter_map(Value::as_str) {
                issues.push(Report::forceable(format!("{name}: file '{file}' already exists")));
            }
            for (file, why) in answer["failed"].as_object().into_iter().flatten() {
                let why = why.as_str().unwrap_or_default();
                issues.push(Report::new(format!(
                    "Unable to save booth config '{file}' on node '{name}': {why}"
                )));
            }
            context.info(format!("{name}: Booth config saved"));
        },
    )?
    .finish("The booth configuration is on", "mend that, then run this command again")?;
    context.settle(issues)
}

/// The configuration of another host, with its key.
pub(super) fn fetch(context: &mut Context<'_>, name: &str, node: &str) -> Result<Value, Failure> {
    let host = load(context)?.find(node);
    let body = Body::Form(vec![("name".into(), name.into())]);
    let limit = timeout(context);
    let replies = call_all(
        context,
        std::slice::from_ref(&host),
        "remote/booth_get_config",
        &body,
        limit,
        |_, _, _| {},
    )?;
    let text = match replies.into_values().next() {
        Some(Ok(text)) => text,
        Some(Err(error)) => return Err(Failure::issue(Report::new(remote_text(&error)))),
        None => String::new(),
    };
    let answer: Value = serde_json::from_str(&text).unwrap_or_default();
    if answer["config"]["data"].is_string() {
        return Ok(answer);
    }
    Err(Failure::issue(Report::new(format!("{node}: Invalid format of response"))))
}

fn pull(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [node] = words else { return Err(Failure::USAGE) };
    let place = Files::of(context)?;
    context.info(format!("Fetching booth config{} from node '{node}'...", named(&place.name)));
    let answer = fetch(context, &place.name, node)?;
    let folder = context.paths.booth_dir.clone();
    if !folder.is_dir() {
        return Err(Failure::issue(Report::new(format!(
            "Configuration directory for booth '{}' is missing. Is booth installed?",
            folder.display()
        ))));
    }
    let key = &answer["authfile"];
    if let (Some(name), Some(data)) =
        (key["name"].as_str(), key["data"].as_str().filter(|data| !data.is_empty()))
    {
        let content = STANDARD.decode(data).ok().filter(|_| !name.contains('/') && !name.starts_with('.'));
        let Some(content) = content else {
            return Err(Failure::issue(Report::new(format!("{node}: Invalid format of response"))));
        };
        let path = folder.join(name);
        files::replace(&path, &content, SECRET).map_err(|error| unwritable("Booth key", &error, &path))?;
    }
    let text = answer["config"]["data"].as_str().unwrap_or_default();
    files::replace(&place.config, text.as_bytes(), PUBLIC)
        .map_err(|error| unwritable("Booth configuration", &error, &place.config))?;
    context.info(format!("Booth config{} saved", named(&place.name)));
    Ok(())
}
