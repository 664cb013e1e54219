//! `crm_mon`: the state of the cluster, once or continuously.

mod background;
mod external_agent;
mod pager;
mod screen;
mod settings;

use std::ffi::OsString;
use std::io::IsTerminal;
use std::sync::Arc;

use base::ExitCode;
use pacemaker_client::{Error, Overview, Place};
use scheduler::{ClusterState, Level};
use status::{Outside, Sections, tree};

use crate::options::{Parsed, Tool, Value, opt, start};
use crate::session;
use crate::{err, out, out_raw};
use external_agent::Listener;
use settings::{Format, Shape};

const TOOL: Tool = Tool {
    name: "crm_mon",
    about: "Show the cluster status: nodes, resources and failures.",
    rest: "",
    groups: &[
        (
            "Mode",
            &[
                opt("one-shot", Some('1'), Value::None, "Show the status once and exit"),
                opt("interval", Some('i'), Value::Required("TIMESPEC"), "Maximum interval between updates"),
                opt("daemonize", Some('d'), Value::None, "Run in the background (with --output-to)"),
                opt(
                    "pid-file",
                    Some('p'),
                    Value::Required("FILE"),
                    "With --daemonize: write the process ID to this file",
                ),
                opt(
                    "external-agent",
                    Some('E'),
                    Value::Required("FILE"),
                    "Run this program for each operation result and fencing event, with CRM_notify_* \
                     in its environment",
                ),
                opt(
                    "external-recipient",
                    Some('e'),
                    Value::Required("RCPT"),
                    "Value of CRM_notify_recipient for the external agent",
                ),
                opt("watch-fencing", Some('W'), Value::None, ""),
                opt("disable-ncurses", Some('N'), Value::None, "Disable the full-screen display"),
                opt("xml-file", Some('x'), Value::Required("FILE"), ""),
            ],
        ),
        (
            "Display",
            &[
                opt("include", Some('I'), Value::Required("SECTION,…"), "Also show these sections"),
                opt("exclude", Some('U'), Value::Required("SECTION,…"), "Hide these sections"),
                opt("node", None, Value::Required("NODE"), "Show only this node"),
                opt("resource", None, Value::Required("RSC"), "Show only this resource"),
                opt("group-by-node", Some('n'), Value::None, "Group resources by node"),
                opt("inactive", Some('r'), Value::None, "Also show inactive resources"),
                opt("failcounts", Some('f'), Value::None, "Show fail counts"),
                opt("operations", Some('o'), Value::None, "Show the operation history"),
                opt(
                    "timing-details",
                    Some('t'),
                    Value::None,
                    "Show the operation history with timing details",
                ),
                opt("tickets", Some('c'), Value::None, "Tickets"),
                opt(
                    "fence-history",
                    Some('m'),
                    Value::Optional("LEVEL"),
                    "Fencing history: 0 none, 1 failed and pending, 2 or 3 all (default: 2)",
                ),
                opt("neg-locations", Some('L'), Value::Optional("PREFIX"), "Bans"),
                opt("show-node-attributes", Some('A'), Value::None, "Show node attributes"),
                opt("hide-headers", Some('D'), Value::None, "Hide the cluster summary"),
                opt(
                    "show-detail",
                    Some('R'),
                    Value::None,
                    "Show more detail: node IDs and individual clone instances",
                ),
                opt("show-description", None, Value::None, "Show resource descriptions"),
                opt("brief", Some('b'), Value::None, "Show resource counts instead of individual resources"),
                opt("pending", Some('j'), Value::None, ""),
                opt("simple-status", Some('s'), Value::None, "Show the status as one line"),
            ],
        ),
        (
            "Output",
            &[
                opt("output-as", None, Value::Required("text|xml|html|console"), "Format"),
                opt("output-to", None, Value::Required("FILE"), "To a file"),
                opt("as-xml", Some('X'), Value::None, ""),
                opt("as-html", Some('h'), Value::Required("FILE"), ""),
                opt("web-cgi", Some('w'), Value::None, ""),
                opt("html-cgi", None, Value::None, "Add CGI headers to HTML output"),
                opt("html-stylesheet", None, Value::Required("URI"), "Stylesheet of the HTML page"),
                opt("html-title", None, Value::Required("TITLE"), "Title of the HTML page"),
            ],
        ),
    ],
};

pub fn main(arguments: Vec<OsString>) -> i32 {
    let command = arguments.iter().map(|a| a.to_string_lossy()).collect::<Vec<_>>().join(" ");
    let again = arguments.clone();
    start(&TOOL, arguments, |parsed| run(parsed, command.trim(), &again))
}

fn run(parsed: &Parsed, command: &str, arguments: &[OsString]) -> ExitCode {
    let shape = match Shape::of(parsed) {
        Ok(shape) => shape,
        Err(text) => {
            err(&format!("crm_mon: {text}"));
            return ExitCode::USAGE;
        }
    };
    let listener = Listener::of(parsed);
    if parsed.has("daemonize") {
        return if background::is_background() {
            screen::into_file(&shape, command, listener)
        } else {
            background::spawn(&shape, parsed.value("pid-file"), arguments)
        };
    }
    let file = parsed.value("xml-file");
    let is_file = file.is_some() || matches!(Place::chosen(None), Ok(Place::File(_) | Place::Shadow(_)));
    if shape.watch && !is_file {
        return screen::run(&shape, command, listener);
    }
    if listener.is_some() {
        err("crm_mon: warning: --external-agent receives events only while crm_mon keeps running");
    }
    let mut overview = match connect(&shape, command, file) {
        Ok(overview) => overview,
        Err(status) => return status,
    };
    complaints(&shape, &overview);
    let text = render(&shape, &mut overview, command);
    deliver(&shape, &text)
}

/// The exit status that Nagios reads as critical.
const NAGIOS_CRITICAL: ExitCode = ExitCode(2);

/// Loads the CIB from this file, or from where the environment says. Errors have already been printed.
fn connect(shape: &Shape, command: &str, file: Option<&str>) -> Result<Overview, ExitCode> {
    let place = Place::chosen(file.map(AsRef::as_ref));
    let overview = place.and_then(|place| pacemaker_client::overview("crm_mon", &place));
    overview.map_err(|error| unreachable_cluster(shape, command, &error))
}

/// Reports that the cluster's state is not available, in the format that was asked for.
fn unreachable_cluster(shape: &Shape, command: &str, error: &Error) -> ExitCode {
    let is_down = matches!(error, Error::NotConnected);
    let reason = if is_down { "Connection refused".to_string() } else { error.to_string() };
    if shape.simple {
        err(&format!("crm_mon: CLUSTER CRIT: Connection to cluster failed: {reason}"));
        return NAGIOS_CRITICAL;
    }
    let launcher = is_down.then(|| format!("error: Could not connect to launcher: {reason}"));
    let lines: Vec<String> =
        launcher.into_iter().chain([format!("crm_mon: Connection to cluster failed: {reason}")]).collect();
    if shape.format == Format::Xml {
        let mut doc = xml_frame(shape, command);
        if !shape.old_xml {
            crate::xml_result::close(&mut doc, error.exit(), lines.iter().map(String::as_str));
        }
        deliver(shape, &doc.to_pretty());
    }
    if shape.format != Format::Xml || shape.old_xml {
        lines.iter().for_each(|line| err(line));
    }
    error.exit()
}

/// Warnings and, with -V, the scheduler's messages.
fn complaints(shape: &Shape, overview: &Overview) {
    warnings(shape, overview).iter().for_each(|line| err(line));
    if shape.verbose == 0 {
        return;
    }
    for message in session::cluster(&overview.cib).messages() {
        let word = match message.level {
            Level::Error => "error",
            Level::Warning | Level::Situation if shape.verbose > 1 => "warning",

            _ => continue,
        };
        err(&format!("(unpack_resources) \t{word}: {}", message.text));
    }
}

/// Warnings for the user about unsafe configuration of the running cluster.
fn warnings(shape: &Shape, overview: &Overview) -> Vec<String> {
    if overview.manager.is_none() || shape.simple || shape.format != Format::Text {
        return Vec::new();
    }
    let cluster = ClusterState::read(overview.cib.clone(), &session::options());
    // Do not warn that fencing is disabled: that is deliberate, `pcs status` already says so, and cron jobs would mail it on
    // every run.
    let notices = if cluster.config.options.fencing_enabled {
        status::notices(&cluster, || status::fencing::known(overview.fence_history("crm_mon")))
    } else {
        Vec::new()
    };
    let all = notices.iter().map(ToString::to_string).chain(reasons(overview));
    all.map(|found| format!("Warning: {found}")).collect()
}

/// Why resources are stopped or not on their preferred node. Shown only on a terminal, because scripts search the output for
/// resource and node names.
fn reasons(overview: &Overview) -> Vec<String> {
    if !std::io::stdout().is_terminal() {
        return Vec::new();
    }
    let scheduler::Settings { now_s, zone, .. } = session::options();
    let outside = snapshot::Outside { now_s, zone, ..snapshot::Outside::default() };
    let Ok(snapshot) = snapshot::Snapshot::new(&Arc::new(overview.cib.clone()), &outside) else {
        return Vec::new();
    };
    let is_shown = |finding: &&snapshot::Finding| match finding.code {
        // The fencing warning already covers this cause.
        snapshot::Code::Stopped => finding.reason() != Some(&simulate::why::ReasonKind::NoFenceDevices),
        code => code == snapshot::Code::Displaced,
    };
    snapshot.findings.iter().filter(is_shown).map(snapshot::Finding::line).collect()
}

fn deliver(shape: &Shape, text: &str) -> ExitCode {
    let Some(path) = &shape.file else {
        out_raw(text);
        return ExitCode::OK;
    };
    match std::fs::write(path, text) {
        Ok(()) => ExitCode::OK,
        Err(error) => {
            err(&format!("crm_mon: Could not write {path}: {error}"));
            ExitCode::CANTCREAT
        }
    }
}

/// Renders one state.
pub(crate) fn render(shape: &Shape, overview: &mut Overview, command: &str) -> String {
    let cluster = session::cluster(&overview.cib);
    if shape.simple {
        return simple(&cluster);
    }
    let outside = Outside { fencing: fencing(shape, overview), ..Outside::default() };
    match shape.format {
        Format::Xml => xml(shape, &cluster, overview, command, &outside),
        Format::Html => {
            let items = status::sections(&cluster, &shape.show, &shape.sections, &outside);
            shape.page.with_items(&items)
        }
        Format::Text => {
            let items = status::sections(&cluster, &shape.show, &shape.sections, &outside);
            format!("{}{}", header(shape, overview), tree::text(&items))
        }
    }
}

/// `Status of pacemakerd: …`, unless the summary is excluded.
fn header(shape: &Shape, overview: &Overview) -> String {
    let Some(manager) = overview.manager.as_ref().filter(|_| shape.sections.stack) else {
        return String::new();
    };
    format!(
        "Status of pacemakerd: '{}' (last updated {})\n",
        manager.state_text(),
        utc_text(manager.last_good_s)
    )
}

/// `2026-11-22 14:16:25Z`.
fn utc_text(epoch_s: i64) -> String {
    jiff::Timestamp::from_second(epoch_s)
        .map(|t| t.strftime("%Y-%m-%d %H:%M:%SZ").to_string())
        .unwrap_or_default()
}

/// The requested part of the fencing history. The continuous display shows only the last event of each kind.
fn fencing(shape: &Shape, overview: &Overview) -> status::fencing::Known {
    let Sections { fence_failed, fence_pending, fence_worked, .. } = shape.sections;
    if !(fence_failed || fence_pending || fence_worked) {
        return None;
    }
    let known = status::fencing::known(overview.fence_history("crm_mon"))?;
    let whole = !shape.watch || (fence_failed && fence_pending && fence_worked);
    Some(if whole { known } else { known.map(|history| history.reduced()) })
}

/// The root element of XML output.
fn xml_frame(shape: &Shape, command: &str) -> ::xml::Document {
    let mut doc = ::xml::Document::new(if shape.old_xml { "crm_mon" } else { "pacemaker-result" });
    let root = doc.root();
    if shape.old_xml {
        doc.set_attr(root, "version", pacemaker_client::versions::PACEMAKER);
    } else {
        doc.set_attr(root, "api-version", "2.25");
        doc.set_attr(root, "request", format!("crm_mon {command}").trim());
    }
    doc
}

fn xml(
    shape: &Shape,
    cluster: &ClusterState,
    overview: &Overview,
    command: &str,
    outside: &Outside,
) -> String {
    let mut doc = xml_frame(shape, command);
    let root = doc.root();
    if let Some(manager) = &overview.manager {
        let seen = utc_text(manager.last_good_s);
        let attributes = [
            ("sys_from", manager.from.as_str()),
            ("state", manager.state.as_str()),
            ("last_updated", seen.as_str()),
        ];
        doc.append_with(root, "pacemakerd", &attributes);
    }
    status::xml::xml(&mut doc, root, cluster, &shape.show, &shape.sections, outside);
    if !shape.old_xml {
        doc.append_with(root, "status", &[("code", "0"), ("message", "OK")]);
    }
    doc.to_pretty()
}

/// One line for Nagios: the numbers of nodes and resources, or the problems.
fn simple(cluster: &ClusterState) -> String {
    let (mut online, mut standby, mut maintenance, mut offline) = (0, 0, 0, Vec::new());
    for (identity, node) in cluster.nodes() {
        if !node.online {
            offline.push(format!("offline node: {}", identity.name));
        } else if node.standby {
            standby += 1;
        } else if node.maintenance {
            maintenance += 1;
        } else {
            online += 1;
        }
    }
    let mut problems: Vec<String> = cluster.config.dc.is_none().then(|| "No DC".into()).into_iter().collect();
    problems.extend((!offline.is_empty()).then(|| offline.join(" ")));
    if !problems.is_empty() {
        return format!("CLUSTER WARN: {}\n", problems.join(", "));
    }
    let counted = |count: usize, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
    let mut parts = vec![format!("{} online", counted(online, "node"))];
    parts.extend((standby > 0).then(|| counted(standby, "standby node")));
    parts.extend((maintenance > 0).then(|| counted(maintenance, "maintenance node")));
    let (instances, ..) = status::sections::counts(cluster);
    parts.push(format!("{} configured", counted(instances, "resource instance")));
    format!("CLUSTER OK: {}\n", parts.join(", "))
}

/// Prints a line for the continuous display.
fn say(line: &str) {
    out(line);
}
