//! `corosync-cfgtool`: links, reload, shutdown.

use std::collections::BTreeMap;
use std::ffi::OsString;

use base::NodeId;
use corosync_client::{Cfg, Cmap, Error, NodeStatus, ShutdownKind, Status};

use super::{EXIT_FAILURE, EXIT_OK, arguments, code};

const PROGRAM: &str = "corosync-cfgtool";
const USAGE: &str = "Usage: corosync-cfgtool OPTION...
Inspects and controls the running Corosync.

  -s       Show each local link, and the nodes that it reaches
  -b       With -s: use one character per node
  -i LINK  With -s: show only the link with this number or address
  -n       Show each reachable node, and the links to it
  -a ID    Print a node's addresses
  -R       Reload corosync.conf on all nodes
  -L       Reopen the log files, for example after rotating them
  -k ID    Make Corosync on that node exit at once
  -H       Stop Corosync on this node, if its clients agree
  --force  With -H: stop even if a client objects
  -h       Print this help
";
const LINKS_MAX: u8 = 8;

enum Action {
    Usage,
    Links,
    Nodes,
    Reload,
    ReopenLogs,
    Kill(NodeId),
    Shutdown,
    Addresses(NodeId),
}

/// The entry point.
#[must_use]
pub fn cfgtool(args: Vec<OsString>) -> i32 {
    let long = [
        ("if", 'i'),
        ("status", 's'),
        ("nodes", 'n'),
        ("brief", 'b'),
        ("reload", 'R'),
        ("reopen", 'L'),
        ("kill", 'k'),
        ("address", 'a'),
        ("shutdown", 'H'),
        ("force", 'F'),
    ];
    let parsed = match arguments::parse(PROGRAM, &args, "i:snbrRLk:a:hHF", &long) {
        Ok(parsed) => parsed,
        Err(problem) => {
            sys::errln!("{problem}");
            return EXIT_FAILURE;
        }
    };
    let mut action = Action::Usage;
    let (mut brief, mut force) = (false, false);
    for (letter, value) in parsed.options {
        let node = || value.parse::<NodeId>().ok().filter(|id| *id != NodeId::NONE);
        match letter {
            's' => action = Action::Links,
            'n' => action = Action::Nodes,
            'b' => brief = true,
            'R' => action = Action::Reload,
            'L' => action = Action::ReopenLogs,
            'H' => action = Action::Shutdown,
            'F' => force = true,
            'k' | 'a' => {
                let Some(id) = node() else {
                    sys::errln!("The nodeid was not valid, try a positive number");
                    return EXIT_FAILURE;
                };
                action = if letter == 'k' { Action::Kill(id) } else { Action::Addresses(id) };
            }
            _ => {}
        }
    }
    run(&action, brief, force)
}

fn run(action: &Action, brief: bool, force: bool) -> i32 {
    if matches!(action, Action::Usage) {
        sys::out!("{USAGE}");
        return EXIT_OK;
    }
    match action {
        Action::Reload => sys::outln!("Reloading corosync.conf..."),
        Action::Kill(id) => sys::outln!("Killing node {id}"),
        _ => {}
    }
    let mut cfg = match Cfg::open() {
        Ok(cfg) => cfg,
        Err(error) => {
            match action {
                Action::Reload | Action::ReopenLogs => {
                    sys::errln!(
                        "Could not initialize corosync configuration API error {}",
                        code(&error).name()
                    )
                }
                _ => sys::errln!("Could not initialize corosync configuration API error {}", code(&error).0),
            }
            return EXIT_FAILURE;
        }
    };
    match action {
        Action::Usage => EXIT_OK,
        Action::Links => status(&mut cfg, |view| print_links(view, brief)),
        Action::Nodes => status(&mut cfg, print_nodes),
        Action::Reload => reload(&mut cfg),
        Action::ReopenLogs => match cfg.reopen_logs() {
            Ok(()) => EXIT_OK,
            Err(error) => {
                sys::errln!("Could not reopen corosync logging files. Error {}", code(&error).name());
                code(&error).0
            }
        },
        Action::Kill(id) => match cfg.kill_node(*id, "Killed by corosync-cfgtool") {
            Ok(()) => EXIT_OK,
            Err(error) => {
                sys::errln!("Could not kill node (error = {})", code(&error).name());
                EXIT_FAILURE
            }
        },
        Action::Shutdown => shutdown(&mut cfg, force),
        Action::Addresses(id) => addresses(&mut cfg, *id),
    }
}

fn reload(cfg: &mut Cfg) -> i32 {
    match cfg.reload() {
        Ok(()) => {
            sys::outln!("Done");
            if let Some(warning) = reload_message("config.reload_warning") {
                sys::errln!("Warning: {warning}");
            }
            EXIT_OK
        }
        Err(error) => {
            sys::errln!("Could not reload configuration. Error {}", code(&error).name());
            if let Some(reason) = reload_message("config.reload_error_message") {
                sys::errln!("{reason}");
            }
            code(&error).0
        }
    }
}

/// The daemon's message about the reload that has just finished.
fn reload_message(key: &str) -> Option<String> {
    let value = Cmap::open().ok()?.find(key).ok()??;
    value.as_str().map(str::to_owned)
}

fn shutdown(cfg: &mut Cfg, force: bool) -> i32 {
    sys::outln!("Shutting down corosync");
    let kind = if force { ShutdownKind::Regardless } else { ShutdownKind::Request };
    match cfg.try_shutdown(kind) {
        // The daemon may exit before its response is read.
        Ok(()) | Err(Error::Disconnected) => EXIT_OK,
        Err(error) => {
            sys::errln!("Could not shutdown (error = {})", code(&error).0);
            if code(&error) == Status::BUSY {
                sys::errln!(
                    "A client such as Pacemaker vetoed the shutdown: use pcs cluster stop, or -H --force"
                );
            }
            EXIT_FAILURE
        }
    }
}

fn addresses(cfg: &mut Cfg, id: NodeId) -> i32 {
    match cfg.node_addresses(id) {
        Ok(addresses) => {
            let list: Vec<String> = addresses.iter().map(ToString::to_string).collect();
            sys::outln!("{}", list.join(" "));
            EXIT_OK
        }
        Err(_) => {
            sys::errln!("Could not get node address for nodeid {id}");
            EXIT_FAILURE
        }
    }
}

/// What `-s` and `-n` show.
struct StatusView {
    local: NodeId,
    transport: String,
    /// The protocol of each link; empty for udp and udpu.
    link_transports: BTreeMap<u8, String>,
    /// Why links are down, by node and link, as far as the daemon knows.
    faults: BTreeMap<(NodeId, u8), String>,
    nodes: Vec<(NodeId, Option<NodeStatus>)>,
}

fn status(cfg: &mut Cfg, print: impl Fn(&StatusView)) -> i32 {
    match read_status(cfg) {
        Ok(view) => {
            sys::outln!("Local node ID {}, transport {}", view.local, view.transport);
            print(&view);
            EXIT_OK
        }
        Err(problem) => {
            sys::errln!("{problem}");
            EXIT_FAILURE
        }
    }
}

#[derive(Debug, thiserror::Error)]
enum StatusError {
    #[error("Could not initialize corosync cmap API error {}", code(.0).0)]
    Cmap(Error),
    #[error("Could not get the local node id, the error is: {}", code(.0).0)]
    LocalNode(Error),
    #[error("Could not get nodelist from cmap. error {}", code(.0).0)]
    NodeList(Error),
    #[error("No nodes found in nodelist")]
    NoNodes,
}

fn read_status(cfg: &mut Cfg) -> Result<StatusView, StatusError> {
    let mut cmap = Cmap::open().map_err(StatusError::Cmap)?;
    let mut text =
        |key: &str| cmap.find(key).ok().flatten().and_then(|value| value.as_str().map(str::to_owned));
    let transport = text("totem.transport").unwrap_or_else(|| "knet".to_owned());
    let default = if transport == "knet" { "udp" } else { "" };
    let link_transports = (0..LINKS_MAX)
        .map(|link| {
            let name = text(&format!("totem.interface.{link}.knet_transport"));
            (link, name.unwrap_or_else(|| default.to_owned()))
        })
        .collect();
    let local = cfg.local_node().map_err(StatusError::LocalNode)?;
    let keys = cmap.keys("nodelist.node.").map_err(StatusError::NodeList)?;
    let mut ids: Vec<NodeId> = Vec::new();
    for key in keys.iter().filter(|key| key.ends_with(".nodeid")) {
        let id = cmap.find(key).ok().flatten().and_then(|value| value.as_u64());
        ids.extend(id.and_then(|id| u32::try_from(id).ok()).map(NodeId));
    }
    if ids.is_empty() {
        return Err(StatusError::NoNodes);
    }
    ids.sort_unstable();
    let mut nodes = Vec::new();
    for id in ids {
        let status = cfg.node_status(id);
        if let Err(error) = &status {
            let number = code(error).0;
            sys::errln!("Could not get the node status for nodeid {id}, the error is: {number}");
        }
        nodes.push((id, status.ok()));
    }
    let faults = if transport == "knet" { read_faults() } else { BTreeMap::new() };
    Ok(StatusView { local, transport, link_transports, faults, nodes })
}

/// The daemon's diagnosis of links that are down. Upstream's daemon does not provide this.
fn read_faults() -> BTreeMap<(NodeId, u8), String> {
    let Ok(mut cmap) = Cmap::open_map(corosync_client::Map::Statistics) else { return BTreeMap::new() };
    let keys = cmap.keys("stats.knet.node").unwrap_or_default();
    let mut faults = BTreeMap::new();
    for key in keys.iter().filter(|key| key.ends_with(".fault")) {
        let place = key.trim_start_matches("stats.knet.node").trim_end_matches(".fault");
        let place =
            place.split_once(".link").and_then(|(node, link)| Some((node.parse().ok()?, link.parse().ok()?)));
        let text = cmap.find(key).ok().flatten().and_then(|value| value.as_str().map(str::to_owned));
        if let (Some(place), Some(text)) = (place, text) {
            faults.insert(place, text);
        }
    }
    faults
}

impl StatusView {
    /// Why a link is down, in brackets.
    fn fault(&self, node: NodeId, link: u8) -> String {
        self.faults.get(&(node, link)).map_or_else(String::new, |text| format!(" ({text})"))
    }
}

fn print_nodes(view: &StatusView) {
    for status in view.nodes.iter().filter_map(|(_, status)| status.as_ref()) {
        if !status.reachable || status.node == view.local {
            continue;
        }
        let remote = if status.remote { " remote" } else { "" };
        let external = if status.external { " external" } else { "" };
        let mut line = format!("nodeid: {} reachable{remote}{external}", status.node);
        // A daemon without protocol versioning reports no version.
        if view.transport == "knet" && status.wire_max > 0 {
            let versions = (status.wire_min, status.wire_max, status.wire_version);
            line += &format!("   onwire (min/max/cur): {}, {}, {}", versions.0, versions.1, versions.2);
        }
        sys::outln!("{line}");
        for link in status.links.iter().filter(|link| link.enabled) {
            let arrow = if view.transport == "knet" { "->" } else { "" };
            let carrier = view.link_transports.get(&link.link).map_or("", String::as_str);
            let connected = if link.connected { " connected" } else { "" };
            let dynamic = if link.dynamic_connected { " dynconnected" } else { "" };
            sys::outln!(
                "   LINK: {} {carrier} ({}{arrow}{}) enabled{connected}{dynamic} mtu: {}{}",
                link.link,
                link.source,
                link.destination,
                link.mtu,
                view.fault(status.node, link.link)
            );
        }
        sys::out!("\n");
    }
}

fn print_links(view: &StatusView, brief: bool) {
    // The status of any other node shows which links exist. A single node has only its loopback link.
    let other = view.nodes.iter().rfind(|(id, _)| *id != view.local);
    let most = if other.is_some() { usize::from(LINKS_MAX) } else { 1 };
    let Some((_, Some(shown))) = other.or(view.nodes.first()) else { return };
    for link in shown.links.iter().filter(|link| link.enabled).take(most) {
        let carrier = view.link_transports.get(&link.link).map_or("", String::as_str);
        sys::outln!("LINK ID {} {carrier}", link.link);
        let interface =
            link.source.parse().ok().and_then(|address| crate::settings::interface_of(address, None));
        let zone = interface.map(|interface| format!("%{}", interface.name)).unwrap_or_default();
        sys::outln!("\taddr\t= {}{zone}", link.source);
        let of = |status: &Option<NodeStatus>| {
            let found = status.as_ref().and_then(|s| s.links.iter().find(|l| l.link == link.link));
            found.map_or((false, false), |found| (found.enabled, found.connected))
        };
        if brief {
            let letters: String = view
                .nodes
                .iter()
                .map(|(id, status)| match of(status) {
                    _ if *id == view.local => 'n',
                    (enabled, connected) => char::from(b'0' + u8::from(enabled) + 2 * u8::from(connected)),
                })
                .collect();
            sys::outln!("\tstatus\t= {letters}");
            continue;
        }
        sys::outln!("\tstatus:");
        for (id, status) in &view.nodes {
            let state = match of(status) {
                _ if *id == view.local => "localhost",
                (_, true) => "connected",
                (_, false) => "disconnected",
            };
            sys::outln!("\t\tnodeid: {id:>10}:\t{state}{}", view.fault(*id, link.link));
        }
    }
}
