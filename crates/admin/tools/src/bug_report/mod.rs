//! `crm_report`: the options of Pacemaker's tool for [`admin::bug_report`].

mod cts;
mod time;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use admin::bug_report::sanitize::Rules;
use admin::bug_report::{self, Contents, Failure, Request};
use admin::{Report, Reporter, Severity};
use base::ExitCode;

use crate::err;
use crate::options::{Parsed, Tool, Value, opt, start};

const TOOL: Tool = Tool {
    name: "crm_report",
    about: "Collect the logs and configuration needed to report a cluster problem.",
    rest: "[DEST]",
    groups: &[
        (
            "Time",
            &[
                opt(
                    "from",
                    Some('f'),
                    Value::Required("TIME"),
                    "Start of the period: \"YYYY-M-D H:M:S\", or a prefix of it",
                ),
                opt("to", Some('t'), Value::Required("TIME"), "End of the period (default: now)"),
                opt(
                    "cts",
                    Some('T'),
                    Value::Required("TEST"),
                    "Collect data for these CTS tests (for example 3,7-9)",
                ),
                opt("cts-log", None, Value::Required("FILE"), "CTS log file"),
            ],
        ),
        (
            "Nodes",
            &[
                opt(
                    "nodes",
                    Some('n'),
                    Value::Required("NODES"),
                    "Nodes to collect from; required only if the local cluster is not running",
                ),
                opt("node", None, Value::Required("NODE"), ""),
                opt("single-node", Some('S'), Value::None, "Collect from the local node only"),
                opt(
                    "user",
                    Some('u'),
                    Value::Required("USER"),
                    "User for logging in to other nodes (default: root)",
                ),
                opt("rsh", Some('e'), Value::Required("COMMAND"), "Remote shell command (default: ssh -T)"),
            ],
        ),
        (
            "Contents",
            &[
                opt("logfile", Some('l'), Value::Required("FILE"), "Also collect this log file"),
                opt("no-search", Some('M'), Value::None, "Collect only the logs given with --logfile"),
                opt(
                    "mask",
                    Some('p'),
                    Value::Required("PATTERN"),
                    "Mask the values of these parameters, in addition to passwords and keys",
                ),
                opt(
                    "pattern",
                    Some('L'),
                    Value::Required("PATTERN"),
                    "Also search logs for this pattern (default: CRIT: ERROR:)",
                ),
                opt("sos-mode", None, Value::None, "Skip what the sos tool collects itself"),
            ],
        ),
        (
            "Result",
            &[
                opt("dest", None, Value::Required("DEST"), "Destination directory or file name"),
                opt("as-directory", Some('d'), Value::None, "Create a directory instead of an archive"),
            ],
        ),
        (
            "Accepted for compatibility",
            &[
                opt("version", Some('v'), Value::None, ""),
                opt("features", None, Value::None, ""),
                opt("cluster", Some('c'), Value::Required("TYPE"), ""),
                opt("corosync", Some('C'), Value::None, ""),
                opt("max-depth", Some('D'), Value::Required("DEPTH"), ""),
                opt("trace", Some('x'), Value::None, ""),
                opt("s", Some('s'), Value::None, ""),
            ],
        ),
    ],
};

/// The period that a report covers, in Unix time.
#[derive(Debug)]
struct Span {
    /// The default name of the result.
    label: Option<String>,
    from_s: i64,
    to_s: i64,
}

pub fn main(mut arguments: Vec<OsString>) -> i32 {
    // Azure's checks pass this word. It is not an option, but upstream goes on.
    if arguments.extract_if(.., |argument| argument == "-yes").count() > 0 {
        say("WARN: Unknown option -yes is ignored");
    }
    start(&TOOL, arguments, |parsed| match report(parsed) {
        Ok(()) => ExitCode::OK,
        Err(text) => {
            say(&format!("ERROR: {text}"));
            ExitCode::ERROR
        }
    })
}

fn host() -> String {
    std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default().trim().to_owned()
}

/// Prints progress, prefixed by the host name like the output of the other nodes.
fn say(text: &str) {
    let host = host();
    err(&format!("{:<10}  {text}", format!("{}:", host.split('.').next().unwrap_or_default())));
}

fn report(parsed: &Parsed) -> Result<(), String> {
    if parsed.has("features") {
        crate::out(&format!("{}: agent-manpages corosync-ge-2", pacemaker_client::versions::PACEMAKER));
        return Ok(());
    }
    if parsed.has("max-depth") {
        say("WARN: --max-depth has no effect: file locations are taken from the configuration");
    }
    if let Some(kind) = parsed.value("cluster").filter(|kind| !["corosync", "any"].contains(kind)) {
        return Err(format!("unsupported cluster type {kind}: only corosync is supported"));
    }
    let now = sys::clock::local_now();
    if let Some(tests) = parsed.value("cts") {
        let spans = cts::spans(tests, parsed.value("cts-log"), &now)?;
        return spans.into_iter().try_for_each(|span| make(parsed, &now, span));
    }
    let read = |name: &str| {
        let given = parsed.value(name).map(|text| {
            time::parse(text, &now).ok_or_else(|| format!("--{name} {text}: write \"YYYY-M-D H:M:S\""))
        });
        given.transpose()
    };
    let from_s = read("from")?.ok_or("specify when the problem began with --from \"YYYY-M-D H:M:S\"")?;
    let to_s = read("to")?.unwrap_or(now.timestamp().as_second());
    if from_s > to_s {
        return Err("--from is later than --to".into());
    }
    make(parsed, &now, Span { label: None, from_s, to_s })
}

/// Prints the steps of a report.
struct Progress;

impl Reporter for Progress {
    fn report(&mut self, report: Report) {
        say(&format!("{}{report}", if report.severity == Severity::Warning { "WARN: " } else { "" }));
    }
}

/// Makes the report of one period.
fn make(parsed: &Parsed, now: &jiff::ZonedDateTime, span: Span) -> Result<(), String> {
    let all = |name: &str| {
        let given = parsed.given.iter().filter(|(option, _)| *option == name);
        given.filter_map(|(_, value)| value.clone()).collect::<Vec<_>>()
    };
    let words = |name: &str| all(name).join(" ").split_whitespace().map(str::to_owned).collect::<Vec<_>>();
    let mut nodes = [words("nodes"), words("node")].concat();
    if parsed.has("single-node") || parsed.has("sos-mode") {
        nodes = vec![bug_report::local_node()];
    } else if nodes.is_empty() {
        let cib =
            bug_report::local_cib().ok_or("specify the nodes with --nodes \"NAME NAME\" or --single-node")?;
        nodes = bug_report::nodes(&cib);
    }
    let default_destination = || {
        let home = std::env::var_os("HOME").unwrap_or_else(|| "/root".into());
        Path::new(&home)
            .join(span.label.clone().unwrap_or_else(|| now.strftime("pcmk-%a-%d-%b-%Y").to_string()))
    };
    let given = parsed.words.first().map(String::as_str).or(parsed.value("dest"));
    let request = Request {
        nodes,
        contents: Contents {
            from_s: span.from_s,
            to_s: span.to_s,
            logs: all("logfile"),
            no_search: parsed.has("no-search"),
            masks: words("mask"),
            patterns: all("pattern"),
            for_sos: parsed.has("sos-mode"),
            verbose: parsed.has("verbose"),
            trace: parsed.has("trace"),
            ..Contents::default()
        },
        rules: Rules::default(),
        destination: given.map_or_else(default_destination, PathBuf::from),
        as_directory: parsed.has("as-directory"),
        replace: false,
    };
    let remote_shell = |node: &str| {
        let mut words = parsed.value("rsh").unwrap_or("ssh -T -oRemoteCommand=none").split_whitespace();
        let mut command = Command::new(words.next().unwrap_or("ssh"));
        command.args(words).args(["-l", parsed.value("user").unwrap_or("root"), node, "--", "sh", "-s"]);
        command
    };
    let result =
        bug_report::make(&request, &remote_shell, &mut Progress).map_err(|failure| match failure {
            Failure::Exists(_) => format!("{failure}, specify an alternate name with --dest"),
            _ => failure.to_string(),
        })?;
    say(&format!("Collected results are available in {}", result.display()));
    Ok(())
}
