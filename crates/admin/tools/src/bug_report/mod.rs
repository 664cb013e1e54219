//! `crm_report`: collects each node's logs, configuration, scheduler inputs and status into one archive. It runs
//! `collect.sh` on the other nodes through ssh.

mod compare;
mod cts;
mod time;

use std::ffi::OsString;
use std::fs::{DirBuilder, File};
use std::io::Write as _;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use base::ExitCode;

use crate::options::{Parsed, Tool, Value, opt, start};
use crate::{err, session};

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

const COLLECTOR: &str = include_str!("collect.sh");
const BETWEEN: &str = include_str!("between.awk");
/// The patterns to search for in logs.
const TROUBLE: [&str; 2] = ["CRIT:", "ERROR:"];
/// Log lines this close to the period are included too.
const MARGIN_S: i64 = 10;
/// Compression programs, each with its tar option and file extension.
const PACKERS: [(&str, &str, &str); 3] = [("bzip2", "j", "bz2"), ("gzip", "z", "gz"), ("xz", "J", "xz")];

pub fn main(arguments: Vec<OsString>) -> i32 {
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

/// Collects, compares and archives the data of one period.
fn make(parsed: &Parsed, now: &jiff::Zoned, span: Span) -> Result<(), String> {
    let Span { label, from_s, to_s } = span;
    let nodes = nodes(parsed)?;
    let base = destination(parsed, now, label)?;
    say(&format!("Collecting data from {} ({} to {})", nodes.join(" "), local(from_s), local(to_s)));
    let collected: Vec<String> =
        nodes.into_iter().filter(|node| collect(parsed, node, &base, (from_s, to_s))).collect();
    if collected.is_empty() {
        let _ = std::fs::remove_dir(&base);
        return Err("no data was collected from any node".into());
    }
    summarize(&base, &collected)?;
    let result = if parsed.has("as-directory") { base } else { pack(&base)? };
    say(&format!("Collected results are available in {}", result.display()));
    Ok(())
}

fn local(at_s: i64) -> String {
    let at = jiff::Timestamp::from_second(at_s).unwrap_or_default();
    at.to_zoned(sys::clock::zone().clone()).strftime("%F %T").to_string()
}

/// The named nodes, or else all cluster nodes.
fn nodes(parsed: &Parsed) -> Result<Vec<String>, String> {
    if parsed.has("single-node") || parsed.has("sos-mode") {
        return Ok(vec![own_name()]);
    }
    let named = parsed.given.iter().filter(|(name, _)| matches!(*name, "nodes" | "node"));
    let named: Vec<String> = named
        .flat_map(|(_, value)| value.as_deref().unwrap_or_default().split_whitespace())
        .map(str::to_owned)
        .collect();
    if !named.is_empty() {
        return Ok(named);
    }
    let live = crate::open_cib("crm_report").and_then(|mut cib| cib.query(None, 0));
    let cib = live.or_else(|_| pacemaker_client::read_document(Path::new("/var/lib/pacemaker/cib/cib.xml")));
    let cib = cib.map_err(|_| "specify the nodes with --nodes \"NAME NAME\" or --single-node")?;
    let all = cib.root_element().path(&["configuration", "nodes"]);
    let all = all.into_iter().flat_map(|nodes| nodes.children_named("node"));
    Ok(all.filter_map(|node| node.attr("uname").map(str::to_owned)).collect())
}

/// The cluster's name for this node.
fn own_name() -> String {
    session::local_node("crm_report").unwrap_or_else(|_| host())
}

fn is_here(node: &str) -> bool {
    let host = host();
    node == host || node == own_name() || host.split('.').next() == Some(node)
}

/// Creates the directory for the result.
fn destination(parsed: &Parsed, now: &jiff::Zoned, label: Option<String>) -> Result<PathBuf, String> {
    let given = parsed.words.first().map(String::as_str).or(parsed.value("dest"));
    let base = match given {
        Some(name) => std::path::absolute(name).map_err(|error| format!("{name}: {error}"))?,
        None => {
            let home = std::env::var_os("HOME").unwrap_or_else(|| "/root".into());
            let label = label.unwrap_or_else(|| now.strftime("pcmk-%a-%d-%b-%Y").to_string());
            Path::new(&home).join(label)
        }
    };
    let taken = [base.clone()].into_iter().chain(PACKERS.map(|(_, _, end)| archive(&base, end)));
    if let Some(taken) = taken.into_iter().find(|path| path.exists()) {
        return Err(format!("{} already exists, specify an alternate name with --dest", taken.display()));
    }
    // The report has the whole configuration, whatever ACLs deny to other users.
    let parent = base.parent().map_or(Ok(()), std::fs::create_dir_all);
    let made = parent.and_then(|()| DirBuilder::new().mode(0o700).create(&base));
    made.map(|()| base.clone()).map_err(|error| format!("{}: {error}", base.display()))
}

fn archive(base: &Path, end: &str) -> PathBuf {
    let mut name = base.as_os_str().to_owned();
    name.push(format!(".tar.{end}"));
    name.into()
}

/// The script to run on a node.
fn script(parsed: &Parsed, node: &str, (from_s, to_s): (i64, i64)) -> String {
    let all = |name: &str| {
        let given = parsed.given.iter().filter(|(option, _)| *option == name);
        given.filter_map(|(_, value)| value.clone()).collect::<Vec<_>>()
    };
    let yes = |is: bool| u8::from(is).to_string();
    let mask: Vec<String> =
        all("mask").iter().flat_map(|text| text.split_whitespace()).map(str::to_owned).collect();
    let patterns = [TROUBLE.map(str::to_owned).to_vec(), all("pattern")].concat();
    let values = [
        ("NODE", node.to_owned()),
        ("FROM", (from_s - MARGIN_S).to_string()),
        ("TO", (to_s + MARGIN_S).to_string()),
        ("SECRETS", base::secret_name_regex()),
        ("MASK", mask.join("\n")),
        ("PATTERNS", patterns.join("\n")),
        ("LOGS", all("logfile").join("\n")),
        ("SEARCH", yes(!parsed.has("no-search"))),
        ("SOS", yes(parsed.has("sos-mode"))),
        ("VERBOSE", yes(parsed.has("verbose"))),
        ("BETWEEN", BETWEEN.to_owned()),
    ];
    let values = values.map(|(name, value)| format!("{name}={}\n", base::shell::quote(&value)));
    let trace = if parsed.has("trace") { "set -x\n" } else { "" };
    values.concat() + trace + COLLECTOR
}

/// Collects the data of one node, and reports a failure.
fn collect(parsed: &Parsed, node: &str, base: &Path, span_s: (i64, i64)) -> bool {
    let mut words: Vec<&str> = Vec::new();
    if !is_here(node) {
        words.extend(parsed.value("rsh").unwrap_or("ssh -T").split_whitespace());
        words.extend(["-l", parsed.value("user").unwrap_or("root"), node, "--"]);
    }
    words.extend(["sh", "-s"]);
    let done = run(&words, &script(parsed, node, span_s), base);
    let is_there = done.is_ok() && base.join(node).is_dir();
    if !is_there {
        let reason = done.err().unwrap_or_else(|| "it sent no data".to_owned());
        say(&format!("WARN: nothing was collected from {node}: {reason}"));
    }
    is_there
}

/// Runs a script and unpacks the archive that it prints.
fn run(words: &[&str], script: &str, into: &Path) -> Result<(), String> {
    let Some((program, words)) = words.split_first() else { return Err("no command".to_owned()) };
    let failed = |error: std::io::Error| format!("{program}: {error}");
    let mut child = Command::new(program)
        .args(words)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .map_err(failed)?;
    let packed = child.stdout.take().map_or_else(Stdio::null, Stdio::from);
    let unpack =
        Command::new("tar").arg("-C").arg(into).args(["--no-same-owner", "-xmf", "-"]).stdin(packed).spawn();
    let written = child.stdin.take().map_or(Ok(()), |mut input| input.write_all(script.as_bytes()));
    let status = child.wait().map_err(failed)?;
    let unpacked = unpack.and_then(|mut tar| tar.wait()).map_err(|error| format!("tar: {error}"))?;
    written.map_err(failed)?;
    match (status.success(), unpacked.success()) {
        (true, true) => Ok(()),
        (false, _) => Err(format!("{program} failed ({status})")),
        (true, false) => Err("its archive is corrupt".to_owned()),
    }
}

/// Summarises the findings of all nodes.
fn summarize(base: &Path, nodes: &[String]) -> Result<(), String> {
    let mut analysis = compare::nodes(base, nodes);
    let mut events = Vec::new();
    for node in nodes {
        let read = |name: &str| std::fs::read(base.join(node).join(name)).unwrap_or_default();
        analysis += &String::from_utf8_lossy(&read("analysis.txt"));
        events.extend(read("events.txt"));
    }
    let write = |name: &str, text: &[u8]| {
        std::fs::write(base.join(name), text).map_err(|error| format!("{}/{name}: {error}", base.display()))
    };
    write("analysis.txt", analysis.as_bytes())?;
    if events.is_empty() { Ok(()) } else { write("events.txt", &events) }
}

/// Archives the directory.
fn pack(base: &Path) -> Result<PathBuf, String> {
    let is_installed = |program: &str| Command::new(program).arg("--version").output().is_ok();
    let packer = PACKERS.iter().find(|(program, ..)| is_installed(program));
    let (_, letter, end) = packer.ok_or("none of bzip2, gzip and xz is installed: use --as-directory")?;
    let target = archive(base, end);
    let (directory, name) = (base.parent().unwrap_or(Path::new("/")), base.file_name().unwrap_or_default());
    let packed = File::options().write(true).create_new(true).mode(0o600).open(&target).and_then(|file| {
        Command::new("tar")
            .arg(format!("-c{letter}f"))
            .args(["-", "-C"])
            .arg(directory)
            .arg(name)
            .stdout(file)
            .status()
    });
    if !packed.is_ok_and(|status| status.success()) {
        return Err(format!("{} cannot be written; the files are in {}", target.display(), base.display()));
    }
    std::fs::remove_dir_all(base).map_err(|error| format!("{}: {error}", base.display()))?;
    Ok(target)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_are_cut_by_time() {
        let log = "Dec 31 23:59:58.100 n1 a\nDec 31 23:59:59.100 n1 b\n  goes on\nJan  1 00:00:01 [7] n1 c\n\
                   2027-01-01T00:00:02.5+01:00 n1 d\nJan 02 00:00:00 n1 e\n";
        let cut = |from: &str, to: &str| {
            let script = format!("printf '%s' \"$1\" | awk -v from={from} -v to={to} \"$2\"");
            let output = Command::new("sh").args(["-c", &script, "sh", log, BETWEEN]).output().unwrap();
            assert!(output.stderr.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
            let text = String::from_utf8(output.stdout).unwrap();
            text.lines().filter_map(|line| line.chars().last()).collect::<String>()
        };
        assert_eq!(cut("1231235959", "0101000002"), "bncd");
        assert_eq!(cut("0101000002", "0102000000"), "de");
        assert_eq!(cut("0601000000", "0602000000"), "");
    }

    #[test]
    fn values_reach_the_script_as_they_are() {
        let words = ["-p", "it's $(x)", "-l", "/a b.log", "-M"].map(OsString::from);
        let parsed = TOOL.parse(words.into()).unwrap();
        let script = script(&parsed, "n1", (100, 200));
        let text = script
            .replace(COLLECTOR, "printf '%s|' \"$NODE\" \"$FROM\" \"$TO\" \"$MASK\" \"$LOGS\" \"$SEARCH\"");
        let output = Command::new("sh").args(["-c", &text]).output().unwrap();
        assert_eq!(String::from_utf8(output.stdout).unwrap(), "n1|90|210|it's\n$(x)|/a b.log|0|");
    }

    #[test]
    fn every_secret_parameter_is_masked() {
        let parsed = TOOL.parse(["-p", "own.*"].map(OsString::from).into()).unwrap();
        let script = script(&parsed, "n1", (100, 200));
        let (functions, _) = script.split_once("\nunpacked() {").unwrap();
        let mask = |text: String| {
            let script = format!("{functions}\nprintf '%s' \"$1\" | mask >&3");
            String::from_utf8(Command::new("sh").args(["-c", &script, "sh", &text]).output().unwrap().stdout)
                .unwrap()
        };
        let forms = |name: &str, value: &str| {
            format!(
                "<nvpair name=\"ip\" value=\"1\"/><nvpair name=\"{name}\" value=\"{value}\"/>\n\
                 <nvpair value=\"{value}\" id=\"x\" name=\"{name}\"/>\n\
                 <attributes {name}=\"{value}\" ip=\"1\"/>\npcs stonith update f {name}={value} ip=1\n"
            )
        };
        for name in [
            "passwd",
            "Password",
            "apikey",
            "hexadecimal_kg",
            "community",
            "snmp_priv_passwd",
            "secret_key",
            "token",
        ] {
            assert_eq!(mask(forms(name, "hush")), forms(name, "****"));
        }
        let history =
            "<lrm_rsc_op operation_key=\"a_start_0\" transition-key=\"1:2:0:x\"/>\n    token: 3000\n";
        for kept in [forms("keyboard", "x"), forms("bypass", "x"), history.to_string()] {
            assert_eq!(mask(kept.clone()), kept);
        }
        assert_eq!(
            mask("<nvpair name=\"owner\" value=\"x\"/>".into()),
            "<nvpair name=\"owner\" value=\"****\"/>"
        );
        assert_eq!(mask("    key: hush\n".into()), "    key: ****\n");
    }
}
