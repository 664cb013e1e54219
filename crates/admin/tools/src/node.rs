//! `crm_node` and `crmadmin`: nodes and controllers.

use std::ffi::OsString;

use base::ExitCode;
use cib::Operation;
use cib_model::nvset::{self, SetKind};
use pacemaker_client::{Change, ClusterNode, Controller, Error, Launcher};
use xml::{Document, Element};

use crate::options::{Parsed, Tool, Value, opt, start};
use crate::output::answer;
use crate::{err, out, session};

const NODE: Tool = Tool {
    name: "crm_node",
    about: "Show node and membership information.",
    rest: "",
    groups: &[
        (
            "Commands",
            &[
                opt("cluster-id", Some('i'), Value::None, "Show the ID of the local node"),
                opt("list", Some('l'), Value::None, "List all known nodes"),
                opt("name", Some('n'), Value::None, "Show the name of the local node"),
                opt("partition", Some('p'), Value::None, "List the members of the local partition"),
                opt("quorum", Some('q'), Value::None, "Print 1 if this partition has quorum, 0 if not"),
                opt(
                    "name-for-id",
                    Some('N'),
                    Value::Required("ID"),
                    "Show the name of the node with this ID",
                ),
                opt(
                    "remove",
                    Some('R'),
                    Value::Required("NAME"),
                    "Remove a node that has permanently left the cluster (requires --force)",
                ),
            ],
        ),
        (
            "Additional options",
            &[
                opt("force", Some('f'), Value::None, "Force the action"),
                // Obsolete: Corosync is the only supported cluster layer.
                opt("corosync", Some('C'), Value::None, ""),
            ],
        ),
    ],
};

pub fn crm_node(arguments: Vec<OsString>) -> i32 {
    start(&NODE, arguments, |parsed| node(parsed).err().unwrap_or(ExitCode::OK))
}

fn not_connected(error: &Error) -> ExitCode {
    match error {
        Error::NotConnected => err("error: Could not connect to controller: Connection refused"),
        other => err(&format!("error: Could not connect to controller: {other}")),
    }
    error.exit()
}

fn node(parsed: &Parsed) -> Result<(), ExitCode> {
    const COMMANDS: &[&str] = &["cluster-id", "list", "name", "partition", "quorum", "name-for-id", "remove"];
    let Some(command) = parsed.last_of(COMMANDS) else {
        err("crm_node: Must specify a command option");
        return Err(ExitCode::USAGE);
    };
    let mut controller = session::controller("crm_node").map_err(|e| not_connected(&e))?;
    match command {
        "list" | "partition" => {
            let mut nodes = controller.nodes().map_err(|e| not_connected(&e))?;
            nodes.sort_by_key(|n| n.id.parse::<u64>().unwrap_or(u64::MAX));
            if command == "partition" {
                nodes.retain(|n| n.state == "member");
            }
            let line = |n: &ClusterNode| format!("{} {} {}\n", n.id, n.name, n.state);
            let text = || match command {
                "list" => nodes.iter().map(line).collect(),
                _ => nodes.iter().map(|n| format!("{} ", n.name)).collect::<String>() + "\n",
            };
            answer(text, |doc, root| {
                let list = doc.append(root, "nodes");
                for n in &nodes {
                    let about =
                        [("id", n.id.as_str()), ("name", n.name.as_str()), ("state", n.state.as_str())];
                    doc.append_with(list, "node", &about);
                }
            });
            Ok(())
        }
        "remove" => remove(parsed, &mut controller),
        _ => {
            let id = match parsed.value("name-for-id") {
                Some(text) => Some(text.parse::<base::NodeId>().map_err(|_| {
                    err(&format!("crm_node: Invalid ID: {text}"));
                    ExitCode(2)
                })?),
                None => None,
            };
            let info = controller.node_info(id).map_err(|e| not_connected(&e))?;
            let id = info.id.to_string();
            match command {
                "cluster-id" => print_value(&id, "node-info", &[("nodeid", &id)]),
                "quorum" if info.quorate => print_value("1", "cluster-info", &[("quorum", "true")]),
                "quorum" => print_value("0", "cluster-info", &[("quorum", "false")]),
                _ => match info.name {
                    Some(name) => print_value(&name, "node-info", &[("nodeid", &id), ("uname", &name)]),
                    None => {
                        err("Node is not known to cluster");
                        return Err(ExitCode::NOHOST);
                    }
                },
            }
            Ok(())
        }
    }
}

/// Outputs a value as text or as an XML element.
fn print_value(text: &str, element: &str, attributes: &[(&str, &str)]) {
    answer(
        || format!("{text}\n"),
        |doc, root| {
            doc.append_with(root, element, attributes);
        },
    );
}

/// Removes a node from the caches of all daemons and from the CIB.
fn remove(parsed: &Parsed, controller: &mut Controller) -> Result<(), ExitCode> {
    let name = parsed.value("remove").unwrap_or_default();
    if !parsed.has("force") {
        err(
            "The supplied command is considered dangerous.  To prevent accidental destruction of the cluster, \
             the --force flag is required in order to proceed.",
        );
        return Err(ExitCode::USAGE);
    }
    let active = controller.nodes().map_err(|e| not_connected(&e))?;
    let known = active.iter().find(|n| n.name.eq_ignore_ascii_case(name) || n.id == name);
    if known.is_some_and(|n| n.state == "member") {
        err(&format!(
            "crm_node: Node {name} is still an active member of the cluster: stop the cluster there first"
        ));
        return Err(ExitCode(1));
    }
    let (mut cib, doc) = session::load_cib("crm_node")?;
    let configured = all_nodes(&doc).into_iter().find(|(_, known, _)| known.eq_ignore_ascii_case(name));
    let name = known.map(|n| n.name.as_str()).or(configured.map(|(_, name, _)| name)).unwrap_or(name);
    controller.forget_node(None, name).map_err(|e| not_connected(&e))?;
    if let Ok(mut attributes) = session::attributes("crm_node") {
        attributes.purge(name).map_err(|e| not_connected(&e))?;
    }
    for (section, element) in [("nodes", "node"), ("status", "node_state")] {
        let mut object = Document::new(element);
        let root = object.root();
        object.set_attr(root, "uname", name);
        let change =
            Change { operation: Operation::Delete, section: Some(section), input: Some(&object), options: 0 };
        match cib.change(&change) {
            Ok(_) => {}
            Err(error) if error.cib() == Some(base::CibError::NotFound) => {}
            Err(error) => {
                err(&format!("crm_node: Could not remove {name} from the CIB: {error}"));
                return Err(error.exit());
            }
        }
    }
    Ok(())
}

const ADMIN: Tool = Tool {
    name: "crmadmin",
    about: "Query the Pacemaker controller.",
    rest: "",
    groups: &[
        (
            "Commands",
            &[
                opt("status", Some('S'), Value::Required("NODE"), "Show the state of a node's controller"),
                opt("pacemakerd", Some('P'), Value::None, "Show the state of the local pacemakerd"),
                opt("dc_lookup", Some('D'), Value::None, "Show the Designated Controller (DC)"),
                opt("nodes", Some('N'), Value::Optional("TYPE"), "List nodes by type"),
                opt("election", Some('E'), Value::None, ""),
                opt("kill", Some('K'), Value::Required("NODE"), ""),
                opt("health", Some('H'), Value::None, ""),
            ],
        ),
        (
            "Additional options",
            &[
                opt("timeout", Some('t'), Value::Required("TIME"), "Timeout for the call"),
                opt("bash-export", Some('B'), Value::None, "With --nodes: print shell export commands"),
                opt("ipc-name", Some('i'), Value::Required("NAME"), ""),
            ],
        ),
    ],
};

pub fn crmadmin(arguments: Vec<OsString>) -> i32 {
    start(&ADMIN, arguments, |parsed| admin(parsed).err().unwrap_or(ExitCode::OK))
}

/// A node's type, name and id.
type Listed<'a> = (&'static str, &'a str, &'a str);

/// Cluster nodes, guests, and remote nodes, in this order.
fn all_nodes(cib: &Document) -> Vec<Listed<'_>> {
    let configuration = |name| cib.root_element().path(&["configuration", name]);
    let of = |is_remote: bool| {
        let nodes = configuration("nodes").into_iter().flat_map(|nodes| nodes.children_named("node"));
        nodes.filter(move |node| (node.attr("type") == Some("remote")) == is_remote)
    };
    let primitives = || {
        let all = configuration("resources").into_iter().flat_map(Element::descendants);
        all.filter(|element| element.name() == "primitive")
    };
    let meta_sets = primitives().flat_map(|resource| nvset::sets(resource, SetKind::Meta));
    let guests = meta_sets.filter_map(|set| set.pair("remote-node")?.value());
    let is_connection = |resource: &Element<'_>| {
        resource.attr("provider") == Some("pacemaker") && resource.attr("type") == Some("remote")
    };
    let connections = primitives().filter(is_connection).filter_map(|resource| resource.attr("id"));
    let mut all: Vec<Listed<'_>> =
        of(false).filter_map(|node| Some(("cluster", node.attr("uname")?, node.attr("id")?))).collect();
    all.extend(guests.map(|name| ("guest", name, name)));
    let remotes = of(true).filter_map(|node| node.attr("uname")).chain(connections);
    for name in remotes {
        if !all.iter().any(|(_, known, _)| *known == name) {
            all.push(("remote", name, name));
        }
    }
    all
}

fn list_nodes(parsed: &Parsed, cib: &Document) {
    let wanted = parsed.value("nodes").filter(|kinds| *kinds != "all");
    let mut all = all_nodes(cib);
    all.retain(|(kind, ..)| wanted.is_none_or(|kinds| kinds.split(',').any(|wanted| wanted == *kind)));
    let line = |(kind, name, id): &Listed<'_>| {
        if parsed.has("quiet") {
            format!("{name}\n")
        } else if parsed.has("bash-export") {
            format!("export {name}={id}\n")
        } else {
            format!("{kind} node: {name} ({id})\n")
        }
    };
    answer(
        || all.iter().map(line).collect(),
        |answer, root| {
            let list = answer.append(root, "nodes");
            for (kind, name, id) in &all {
                answer.append_with(list, "node", &[("type", kind), ("name", name), ("id", id)]);
            }
        },
    );
}

/// A controller connection with the timeout that the user gave.
fn connect_with_timeout(parsed: &Parsed) -> Result<Controller, ExitCode> {
    let limit = parsed.time("timeout").map_err(|text| {
        err(&format!("crmadmin: {text}"));
        ExitCode::USAGE
    })?;
    let mut controller = session::controller("crmadmin").map_err(|e| not_connected(&e))?;
    limit.into_iter().for_each(|limit| controller.limit(limit));
    Ok(controller)
}

/// Removed options of `crmadmin`, with their replacements.
const REMOVED_OPTIONS: &[(&str, &str)] = &[
    ("election", "the nodes elect a DC automatically when needed"),
    ("kill", "use 'pcs cluster stop NODE', or 'systemctl stop pacemaker' there"),
    ("health", "use 'crm_mon -1' or 'pcs status'"),
];

fn admin(parsed: &Parsed) -> Result<(), ExitCode> {
    let quiet = parsed.has("quiet");
    if let Some((name, way)) = REMOVED_OPTIONS.iter().find(|(name, _)| parsed.has(name)) {
        err(&format!("crmadmin: --{name} is no longer supported: {way}"));
        return Err(ExitCode::UNIMPLEMENTED);
    }
    if parsed.has("dc_lookup") {
        let info = connect_with_timeout(parsed)?.ping(None).map_err(|e| not_connected(&e))?;
        match info.host {
            Some(host) if quiet => out(&host),
            Some(host) => out(&format!("Designated Controller is: {host}")),
            None => {
                out("Designated Controller is: not yet elected");
                return Err(ExitCode::NOHOST);
            }
        }
        return Ok(());
    }
    if let Some(node) = parsed.value("status") {
        let mut controller = connect_with_timeout(parsed)?;
        let nodes = controller.nodes().map_err(|e| not_connected(&e))?;
        let node = nodes.iter().find(|n| n.name.eq_ignore_ascii_case(node)).map_or(node, |n| &n.name);
        let info = controller.ping(Some(node)).map_err(|e| not_connected(&e))?;
        if quiet {
            out(&info.state);
        } else {
            out(&format!("Controller on {node} in state {}: {}", info.state, info.result));
        }
        return Ok(());
    }
    if parsed.has("pacemakerd") {
        let ping = Launcher::open(parsed.value("ipc-name").unwrap_or("crmadmin"))
            .and_then(|mut l| l.ping())
            .map_err(|error| {
                err(&format!("error: Could not connect to launcher: {error}"));
                error.exit()
            })?;
        let seen = jiff::Timestamp::from_second(ping.last_good_s)
            .map(|t| t.strftime("%Y-%m-%d %H:%M:%SZ").to_string())
            .unwrap_or_default();
        if quiet {
            out(&ping.state);
        } else {
            out(&format!("Status of pacemakerd: '{}' (last updated {seen})", ping.state_text()));
        }
        return Ok(());
    }
    if parsed.has("nodes") {
        let (_, doc) = session::load_cib("crmadmin")?;
        list_nodes(parsed, &doc);
        return Ok(());
    }
    err("crmadmin: Must specify a command option");
    Err(ExitCode::USAGE)
}
