//! `pcs dr`: another cluster that takes over when this site is lost. Each site knows the nodes of the other.

use admin::remote::{Body, Host};
use admin::{Report, Reports, files};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use corosync_conf::Section;
use serde_json::{Value, json};

use super::cluster::push::{self, Nameless, Skip};
use super::cluster::{naming, services, setup};
use super::host::{call_all, load, not_known, timeout};
use super::quorum;
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};
use crate::router::Command;

pub(super) const FILE: &str = "disaster-recovery";
pub(super) const KIND: &str = "pcs_disaster_recovery_conf";

pub const COMMANDS: &[Command] = &[
    Command {
        path: "dr config",
        synopsis: "",
        about: "Show the sites of this cluster.",
        options: &[],
        run: config,
    },
    Command {
        path: "dr status",
        synopsis: "[--full] [--hide-inactive]",
        about: "Show the status of the clusters of all sites.",
        options: &["--full", "--hide-inactive"],
        run: status,
    },
    Command {
        path: "dr set-recovery-site",
        synopsis: "<recovery site node>",
        about: "Let the cluster of that node be the recovery site of this one. Its nodes must be known ('pcs host auth').",
        options: &[],
        run: set,
    },
    Command {
        path: "dr destroy",
        synopsis: "",
        about: "Forget on the nodes of all sites that they belong together.",
        options: &["--skip-offline"],
        run: destroy,
    },
];

/// A site: what it is for, and its nodes.
struct Site {
    role: String,
    nodes: Vec<String>,
}

/// The role of this site, and the others.
fn read(context: &Context<'_>) -> Result<(String, Vec<Site>), Failure> {
    let path = context.paths.known_hosts.with_file_name(FILE);
    let text = std::fs::read_to_string(&path).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => Failure::issue(Report {
            next: Some("pcs dr set-recovery-site NODE".into()),
            ..Report::new("Disaster-recovery is not configured")
        }),
        _ => Failure::Error(format!(
            "Unable to read Disaster-recovery configuration: {}",
            files::reason(&error, &path)
        )),
    })?;
    let damaged = |what: &str| Failure::Error(format!("Unable to parse {}: {what}", path.display()));
    let found: Value = serde_json::from_str(&text).map_err(|error| damaged(&error.to_string()))?;
    let role = |site: &Value| site.get("role").and_then(Value::as_str).map(str::to_string);
    let own = found.get("local").and_then(role).ok_or_else(|| damaged("no local site"))?;
    let others = found.get("remote_sites").and_then(Value::as_array).into_iter().flatten().map(|site| {
        let nodes = site.get("nodes").and_then(Value::as_array).into_iter().flatten();
        let nodes = nodes.filter_map(|node| node.get("name").and_then(Value::as_str)).map(str::to_string);
        Some(Site { role: role(site)?, nodes: nodes.collect() })
    });
    let others: Option<Vec<Site>> = others.collect();
    Ok((own, others.ok_or_else(|| damaged("a site has no role"))?))
}

fn capital(role: &str) -> String {
    let mut letters = role.chars();
    letters
        .next()
        .map(|first| first.to_uppercase().chain(letters.flat_map(char::to_lowercase)).collect())
        .unwrap_or_default()
}

fn config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let (own, others) = read(context)?;
    let mut lines = vec!["Local site:".to_string(), format!("  Role: {}", capital(&own))];
    for site in others {
        lines.extend(["Remote site:".to_string(), format!("  Role: {}", capital(&site.role))]);
        if !site.nodes.is_empty() {
            let mut nodes = site.nodes;
            nodes.sort();
            lines.push("  Nodes:".into());
            lines.extend(nodes.iter().map(|node| format!("    {node}")));
        }
    }
    context.lines(&lines);
    Ok(())
}

/// A file for the nodes of a site.
fn file(role: &str, other: &str, nodes: &[String]) -> Value {
    let nodes: Vec<Value> = nodes.iter().map(|name| json!({ "name": name })).collect();
    let text =
        json!({"local": {"role": role}, "remote_sites": [{"role": other, "nodes": nodes}]}).to_string();
    json!({"disaster-recovery config": {"type": KIND, "data": STANDARD.encode(text), "rewrite_existing": true}})
}

fn set(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [node] = words else { return Err(Failure::USAGE) };
    let mut issues = Reports::default();
    if context.paths.known_hosts.with_file_name(FILE).exists() {
        issues.push(Report::new("Disaster-recovery already configured"));
    }
    naming::refuse_files(context)?;
    let own = services::members(context)?;
    issues.0.extend(push::check_names(&quorum::read(context)?, Nameless::Refused));
    if own.contains(node) {
        issues.push(Report::new(format!("Node '{node}' is part of local cluster")));
    }
    let known = load(context)?;
    let unknown = |name: &String| not_known(name);
    issues.0.extend(own.iter().chain([node]).filter(|name| !known.hosts.contains_key(*name)).map(unknown));
    context.settle(issues)?;
    let limit = timeout(context);
    let asked = [known.find(node)];
    let reply = call_all(context, &asked, "remote/get_corosync_conf", &Body::None, limit, |_, _, _| {})?;
    let text = match reply.into_values().next() {
        Some(Ok(text)) => text,
        Some(Err(error)) => return Err(Failure::issue(Report::new(setup::remote_text(&error)))),
        None => return Err(Failure::Error(format!("{node} gave no answer"))),
    };
    let conf = Section::parse(&text)
        .map_err(|why| Failure::Error(format!("Unable to parse corosync config of '{node}': {why}")))?;
    let others: Vec<String> =
        push::hosts(context, &conf, Nameless::Refused)?.into_iter().map(|host| host.name).collect();
    let missing = others.iter().filter(|name| !known.hosts.contains_key(*name)).map(unknown);
    context.settle(Reports(missing.collect()))?;
    // The other site first: when it fails there, this one is not bound to anything.
    for (nodes, data) in
        [(&others, file("RECOVERY", "PRIMARY", &own)), (&own, file("PRIMARY", "RECOVERY", &others))]
    {
        let hosts: Vec<Host> = nodes.iter().map(|name| known.find(name)).collect();
        let names = admin::report::quoted_list(nodes);
        context.info(format!("Sending 'disaster-recovery config' to {names}"));
        setup::files(context, &hosts, "remote/put_file", &data, "successful distribution of the file")?;
    }
    Ok(())
}

fn status(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let (own, others) = read(context)?;
    let members = services::members(context)?;
    let known = load(context)?;
    let options = json!({
        "hide_inactive_resources": context.options.has("--hide-inactive"),
        "verbose": context.options.has("--full"),
    });
    let body = Body::Form(vec![("data_json".into(), options.to_string())]);
    let limit = timeout(context);
    let mut parts = Vec::new();
    let mut has_failed = false;
    let sites = [("Local", Site { role: own, nodes: members })]
        .into_iter()
        .chain(others.into_iter().map(|site| ("Remote", site)));
    for (place, site) in sites {
        parts.push(format!("--- {place} cluster - {} site ---", capital(&site.role)));
        // Any node of a site can tell.
        let mut found = None;
        for name in &site.nodes {
            let asked = [known.find(name)];
            let reply =
                call_all(context, &asked, "remote/cluster_status_plaintext", &body, limit, |_, _, _| {})?;
            let text = reply.into_values().next().and_then(Result::ok).unwrap_or_default();
            let answer: Value = serde_json::from_str(&text).unwrap_or_default();
            found = answer.get("data").and_then(Value::as_str).map(|text| text.trim().to_string());
            if found.is_some() {
                break;
            }
        }
        has_failed |= found.is_none();
        parts.push(found.map_or_else(
            || "Error: Unable to get status of the cluster from any node\n".to_string(),
            |text| format!("{text}\n\n"),
        ));
    }
    context.output(parts.join("\n").trim());
    if has_failed { Err(Failure::error("Unable to get status of all sites")) } else { Ok(()) }
}

fn destroy(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let (_, others) = read(context)?;
    let known = load(context)?;
    let names = others.into_iter().flat_map(|site| site.nodes).chain(services::members(context)?);
    let hosts: Vec<Host> = names.map(|name| known.find(&name)).collect();
    let online = push::online(context, &hosts, Skip::Failing)?;
    let data = json!({"pcs disaster-recovery config": { "type": KIND }});
    setup::files(context, &online, "remote/remove_file", &data, "successful removal of the file")?;
    if online.len() < hosts.len() {
        context.message(Message::Warning("The nodes that were left out keep the configuration".into()));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use admin::Paths;

    use super::*;
    use crate::report::Kept;

    #[test]
    fn sites_are_shown_as_they_are_stored() {
        let folder = std::env::temp_dir().join(format!("relevo-recovery-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        let config = || {
            let mut kept = Kept::default();
            let paths = Paths { known_hosts: folder.join("known-hosts"), ..Paths::default() };
            let status = crate::run(&["dr".into(), "config".into()], paths, &mut kept);
            (status, kept.0)
        };
        assert_eq!(config().0, 1);
        let sent = file("PRIMARY", "RECOVERY", &["r2".into(), "r1".into()]);
        let text = sent["disaster-recovery config"]["data"].as_str().unwrap();
        std::fs::write(folder.join(FILE), STANDARD.decode(text).unwrap()).unwrap();
        let shown = "Local site:\n  Role: Primary\nRemote site:\n  Role: Recovery\n  Nodes:\n    r1\n    r2";
        assert_eq!(config(), (0, vec![Message::Output(shown.into())]));
        std::fs::remove_dir_all(&folder).unwrap();
    }
}
