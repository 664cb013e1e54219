//! `crm report`: the options and defaults of crmsh for [`admin::bug_report`].

use std::io::{IsTerminal, Read};
use std::process::Command;

use admin::bug_report::sanitize::{InvalidRule, Rules};
use admin::bug_report::{self, Contents, Failure, Request};
use admin::remote::ssh::Prompts;
use admin::{Report, Reporter, Severity};

use super::time;
use crate::Error;
use crate::flags::{Flag, Parsed, Position};
use crate::output::{info, warn};
use crate::peers::{Peers, user_and_host};
use crate::settings::Key;
use crate::shell::Shell;

pub(super) const DETAILS: &str = "\
A time is a date, a time of day or both, or an age in Y(ears), m(onths), d(ays), H(ours)
or M(inutes). Secrets are always hidden; the preference report.sanitize_rule names more.

Examples:
  report
  report -f 2pm -t 14:30 /tmp/outage
  report -f \"2026-03-01 14:00\" -E /var/log/app.log";

/// The long names are those of `crm_report`.
pub(super) const FLAGS: &[Flag] = &[
    Flag::new('f', "from", "TIME", "The start of the period; the default is twelve hours ago"),
    Flag::new('t', "to", "TIME", "The end of the period; the default is now"),
    Flag::new('n', "nodes", "NODES", "Collect from these nodes; may be repeated"),
    Flag::new('S', "single-node", "", "Collect from this node only"),
    Flag::new('u', "user", "USER", "Log in to the other nodes as this user, and use sudo"),
    Flag::new('X', "ssh-option", "OPTIONS", "Further options of ssh; may be repeated"),
    Flag::long("rsh", "COMMAND", "Log in with this command instead of ssh"),
    Flag::new('l', "logfile", "FILE", "Also collect this log with its rotated parts"),
    Flag::new('E', "extra", "FILE", "Also collect this file; may be repeated"),
    Flag::new('e', "exclude", "FILE", "Do not collect this log; may be repeated"),
    Flag::new('M', "no-search", "", "Collect no logs but those that are named"),
    Flag::new('L', "pattern", "PATTERN", "Also search the logs for this pattern"),
    Flag::new('p', "mask", "RULE", "Hide the values of the parameters with these names; may be repeated"),
    Flag::long("sos-mode", "", "Skip what the sos tool collects itself"),
    Flag::long("dest", "DESTINATION", "The name of the result"),
    Flag::new('d', "as-directory", "", "Create a directory instead of an archive"),
    Flag::new('Z', "replace", "", "Replace a report directory of the same name"),
    Flag::new('v', "verbose", "", "Print more messages"),
    Flag::new('V', "version", "", "Alone, show the version; otherwise the same as -v"),
    Flag::new('s', "sanitize", "", "Accepted for compatibility; secrets are always hidden"),
    Flag::new('Q', "quick", "", "Accepted for compatibility; no slow step is ever taken"),
    Flag::new('D', "no-editor", "", "Accepted for compatibility; no editor is ever opened"),
    Flag::new('C', "corosync", "", "Accepted for compatibility; has no effect"),
];

/// Options that only `crm_report` has. `crm report` used to be that program, and still runs it for a call with one of them.
const FORMER_OPTIONS: &[&str] = &[
    "--output-to",
    "--output-as",
    "--features",
    "--cts",
    "-T",
    "--cts-log",
    "--node",
    "--cluster",
    "-c",
    "--max-depth",
    "--trace",
    "-x",
    "-yes",
];

#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    #[error(
        "'{0}' is not a time; write for example 14:30, 2pm, \"2026-03-01 14:30\", \"Mar 1 14:30\" or 12H"
    )]
    BadTime(String),
    #[error("the start of the period must be before its end")]
    EmptyPeriod,
    #[error("this node knows no cluster nodes; name them with -n, or use -S")]
    NoNodes,
    #[error(transparent)]
    Rule(InvalidRule),
    #[error("{0}; use -Z to replace it")]
    Exists(Failure),
    #[error(transparent)]
    Failed(Failure),
}

struct Progress;

impl Reporter for Progress {
    fn report(&mut self, report: Report) {
        if report.severity == Severity::Warning { warn(&report) } else { info(&report.to_string()) }
    }
}

pub(super) fn run(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let mut arguments = crate::input::split(shell.settings.text(Key::ReportOptions))?;
    arguments.extend_from_slice(words);
    let is_former = |word: &String| word.split('=').next().is_some_and(|name| FORMER_OPTIONS.contains(&name));
    let options = match Parsed::new(FLAGS, &arguments, Position::Anywhere) {
        Err(_) if words.iter().any(is_former) => {
            return shell.run("crm_report", &Vec::from_iter(words.iter().map(String::as_str)));
        }
        parsed => parsed?,
    };
    if words == ["-V"] || words.iter().any(|word| word == "--version") {
        crate::output::say(&format!("crmsh: {}", pacemaker_client::versions::CRMSH));
        return Ok(());
    }
    let now = sys::clock::local_now();
    let destination = match options.words.as_slice() {
        [] => options
            .values("dest")
            .last()
            .map_or_else(|| now.strftime("crm_report-%a-%d-%b-%Y").to_string(), str::to_string),
        [destination] => destination.clone(),
        [_, extra, ..] => return Err(Error::ExtraArgument { command: "report", word: extra.clone() }),
    };
    let rules: Vec<&str> = options.values("mask").chain([shell.settings.text(Key::SanitizeRule)]).collect();
    let as_directory = options.has("as-directory") || !shell.settings.flag(Key::ReportCompress);
    let mut peers = Peers::over_ssh(shell)?;
    let request = Request {
        contents: contents(shell, &options, &now)?,
        rules: Rules::parse(&rules.join(" ")).map_err(ReportError::Rule)?,
        nodes: nodes(shell, &options, &mut peers)?,
        destination: destination.into(),
        as_directory,
        // As in crmsh, an archive is always replaced.
        replace: !as_directory || options.has("replace") || shell.settings.flag(Key::ReportReplace),
    };
    peers.ssh.options = ssh_options(&options)?;
    let prompts = if std::io::stdin().is_terminal() { Prompts::Allowed } else { Prompts::Never };
    let login = options.values("rsh").last().or_else(|| former_login(&options));
    let remote_shell = |node: &str| {
        let mut words = login.unwrap_or_default().split_whitespace();
        let Some(program) = words.next() else { return peers.ssh.command(node, "exec sh -s", prompts) };
        let mut command = Command::new(program);
        command.args(words).args(["-l", peers.ssh.user(node), node, "--", "sh", "-s"]);
        command
    };
    let result =
        bug_report::make(&request, &remote_shell, &mut Progress).map_err(|failure| match failure {
            Failure::Exists(_) => ReportError::Exists(failure),
            _ => ReportError::Failed(failure),
        })?;
    info(&format!("The report is saved in {}", result.display()));
    Ok(())
}

/// The value of `-e` if it is a remote shell, as for `crm_report`, and not a log to exclude.
fn former_login(options: &Parsed) -> Option<&str> {
    let value = options.values("exclude").last()?;
    let program = value.split_whitespace().next()?;

    if is_remote_shell(program) {
        warn(&format!(
            "logging in with '{value}'; write --rsh for that, because -e also names a log to exclude"
        ));
        return Some(value);
    }
    if !program.contains('/') && admin::program::is_installed(program) {
        warn(&format!("'{value}' is taken for a log to exclude; to log in with that program, use --rsh"));
    }
    None
}

/// A log may be executable, or have the name of a daemon such as `cron`. Neither must be run.
fn is_remote_shell(program: &str) -> bool {
    if !program.contains('/') {
        return matches!(program, "ssh" | "rsh");
    }
    let mut start = [0; 4];
    let read = std::fs::File::open(program).and_then(|mut file| file.read_exact(&mut start));
    read.is_ok() && (start.starts_with(b"#!") || start == *b"\x7fELF")
}

fn contents(shell: &Shell, options: &Parsed, now: &jiff::ZonedDateTime) -> Result<Contents, Error> {
    let seconds = |text: &str| {
        let found = time::crmsh_age(text, now).or_else(|| time::parse(text, now));
        found.map(jiff::Timestamp::as_second).ok_or_else(|| ReportError::BadTime(text.into()))
    };
    let from_s = seconds(options.values("from").last().unwrap_or(shell.settings.text(Key::ReportFrom)))?;
    let to_s = options.values("to").last().map_or(Ok(now.timestamp().as_second()), seconds)?;
    if from_s > to_s {
        return Err(ReportError::EmptyPeriod.into());
    }
    // The collector runs in another directory.
    let paths = |words: Vec<&str>| -> Vec<String> {
        words
            .iter()
            .filter_map(|word| Some(std::path::absolute(word).ok()?.to_string_lossy().into_owned()))
            .collect()
    };
    let mut files = options.list("extra");
    for file in files.iter().filter(|file| !std::path::Path::new(file).is_file()) {
        warn(&format!("{file} does not exist on this node"));
    }
    if !options.has("no-search") {
        files.extend(shell.settings.text(Key::ReportExtraLogs).split_whitespace());
    }
    Ok(Contents {
        from_s,
        to_s,
        logs: paths(options.values("logfile").collect()),
        files: paths(files),
        excluded: options.list("exclude").into_iter().map(str::to_string).collect(),
        no_search: options.has("no-search"),
        patterns: options.values("pattern").map(str::to_string).collect(),
        for_sos: options.has("sos-mode"),
        verbose: options.has("verbose") || options.has("version"),
        ..Contents::default()
    })
}

/// The nodes to collect from. They are made known to `peers`, with the user to log in as.
fn nodes(shell: &Shell, options: &Parsed, peers: &mut Peers) -> Result<Vec<String>, Error> {
    if options.has("single-node") || options.has("sos-mode") || shell.settings.flag(Key::ReportSingleNode) {
        return Ok(vec![bug_report::local_node()]);
    }
    let mut named: Vec<String> = options.list("nodes").into_iter().map(str::to_string).collect();
    if named.is_empty() {
        named = bug_report::local_cib().map(|cib| bug_report::nodes(&cib)).unwrap_or_default();
    }
    if named.is_empty() {
        named = peers.named_or_all(&[]).map_err(|_| ReportError::NoNodes)?;
    }
    let mut nodes = Vec::new();
    for word in &named {
        let (user, host) = user_and_host(word)?;
        let node = peers.member(host).or_else(|_| peers.add_host(host))?;
        // `core.hosts` may have a node under its short name.
        let user = user
            .or(options.values("user").last())
            .map(str::to_string)
            .or_else(|| peers.ssh.users.get(host).cloned());
        peers.ssh.users.extend(user.map(|user| (node.clone(), user)));
        if !nodes.contains(&node) {
            nodes.push(node);
        }
    }
    Ok(nodes)
}

/// crmsh 4 takes arguments of ssh, such as `-p 2222`, and crmsh 5 takes settings, such as `Port=2222`.
fn ssh_options(options: &Parsed) -> Result<Vec<String>, Error> {
    let mut arguments = Vec::new();
    for text in options.values("ssh-option") {
        for word in crate::input::split(text)? {
            if !text.trim_start().starts_with('-') {
                arguments.push("-o".into());
            }
            arguments.push(word);
        }
    }
    Ok(arguments)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remote_shell_is_told_from_a_log() {
        for program in ["ssh", "/bin/sh"] {
            assert!(is_remote_shell(program), "{program}");
        }
        for log in ["cron", "/etc/passwd", "/var/log/no-such.log"] {
            assert!(!is_remote_shell(log), "{log}");
        }
    }
}
