//! Runs `collect.sh` on one node, and unpacks what it sends.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

const COLLECTOR: &str = include_str!("collect.sh");
const BETWEEN: &str = include_str!("between.awk");
/// The patterns to search for in logs.
const TROUBLE: [&str; 2] = ["CRIT:", "ERROR:"];
/// Log lines this close to the period are included too.
const MARGIN_S: i64 = 10;
/// The line before the archive. The login scripts of the remote user may print something first.
const START: &str = "relevo-report-follows";

/// What is collected on each node.
#[derive(Debug, Clone, Default)]
pub struct Contents {
    /// The period, in Unix time.
    pub from_s: i64,
    pub to_s: i64,
    /// Further logs, of which the period is collected.
    pub logs: Vec<String>,
    /// Further files, which keep their names. One without timestamps is collected as a whole.
    pub files: Vec<String>,
    /// Logs and files to leave out.
    pub excluded: Vec<String>,
    /// Collect no logs but those named.
    pub no_search: bool,
    /// Basic regular expressions for the names of further parameters to hide.
    pub masks: Vec<String>,
    /// Further patterns to search for in the logs.
    pub patterns: Vec<String>,
    /// Skip what the sos tool collects itself.
    pub for_sos: bool,
    pub verbose: bool,
    /// Trace the script.
    pub trace: bool,
}

/// The script to run on a node.
fn script(contents: &Contents, node: &str) -> String {
    let yes = |is: bool| u8::from(is).to_string();
    let patterns = [TROUBLE.map(str::to_owned).as_slice(), &contents.patterns].concat();
    let values = [
        ("NODE", node.to_owned()),
        ("FROM", (contents.from_s - MARGIN_S).to_string()),
        ("TO", (contents.to_s + MARGIN_S).to_string()),
        ("PATTERNS", patterns.join("\n")),
        ("LOGS", contents.logs.join("\n")),
        ("FILES", contents.files.join("\n")),
        ("EXCLUDED", contents.excluded.join("\n")),
        ("SEARCH", yes(!contents.no_search)),
        ("SOS", yes(contents.for_sos)),
        ("VERBOSE", yes(contents.verbose)),
        ("BETWEEN", BETWEEN.to_owned()),
    ];
    let values = values.map(|(name, value)| format!("{name}={}\n", base::shell::quote(&value)));
    let trace = if contents.trace { "set -x\n" } else { "" };
    values.concat() + trace + COLLECTOR
}

pub(super) fn local_shell() -> Command {
    let mut shell = Command::new("sh");
    shell.arg("-s");
    shell
}

/// Collects the data of a node into a directory of its name, or returns the reason why not.
pub(super) fn run(shell: &mut Command, contents: &Contents, node: &str, into: &Path) -> Result<(), String> {
    let program = shell.get_program().display().to_string();
    let failed = |error: std::io::Error| format!("{program}: {error}");
    let mut child = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().map_err(failed)?;
    let script = format!("echo; echo {START}\n{}", script(contents, node));
    let written = child.stdin.take().map_or(Ok(()), |mut input| input.write_all(script.as_bytes()));
    let unpacked = child.stdout.take().map_or(Ok(false), |output| unpack(BufReader::new(output), into));
    let status = child.wait().map_err(failed)?;
    if !status.success() {
        return Err(format!("{program} failed ({status})"));
    }
    written.map_err(failed)?;
    match unpacked {
        Ok(true) if into.join(node).is_dir() => Ok(()),
        Ok(_) => Err("it sent no valid archive".into()),
        Err(error) => Err(format!("tar: {error}")),
    }
}

/// Returns whether the output has an archive that could be unpacked.
fn unpack(mut output: impl BufRead, into: &Path) -> std::io::Result<bool> {
    if !output.by_ref().split(b'\n').map_while(Result::ok).any(|line| line == START.as_bytes()) {
        return Ok(false);
    }
    let mut tar = Command::new("tar");
    let mut tar =
        tar.arg("-C").arg(into).args(["--no-same-owner", "-xmf", "-"]).stdin(Stdio::piped()).spawn()?;
    if let Some(mut input) = tar.stdin.take() {
        // tar may exit before it has read the padding; its status says whether it had everything.
        let _ = std::io::copy(&mut output, &mut input);
    }
    Ok(tar.wait()?.success())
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
        let files = vec!["it's".into(), "$(x)".into()];
        let logs = vec!["/a b.log".into()];
        let script = script(
            &Contents { from_s: 100, to_s: 200, files, logs, no_search: true, ..Contents::default() },
            "n1",
        );
        let text = script
            .replace(COLLECTOR, "printf '%s|' \"$NODE\" \"$FROM\" \"$TO\" \"$FILES\" \"$LOGS\" \"$SEARCH\"");
        let output = Command::new("sh").args(["-c", &text]).output().unwrap();
        assert_eq!(String::from_utf8(output.stdout).unwrap(), "n1|90|210|it's\n$(x)|/a b.log|0|");
    }
}
