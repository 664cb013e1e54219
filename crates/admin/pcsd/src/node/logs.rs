//! Reads the end of this node's logs for the web UI. The caller checks the user's permissions.

use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

use corosync_conf::File;
use event_log::Mask;
use web::{Filter, NodeLog};

/// The name of the `/remote/` call.
pub const CALL: &str = "relevo_log";
/// The bytes at the end of a file, or the lines of the journal, that are searched.
const TAIL_BYTES: u64 = 1 << 20;
const JOURNAL_LINES: &str = "5000";
const JOURNAL_TIMEOUT: Duration = Duration::from_secs(5);
/// The most lines that are returned, and the most characters of each.
const LINES_MAX: usize = 500;
const LINE_CHARS_MAX: usize = 1_000;
const PACEMAKER_LOG: &str = "/var/log/pacemaker/pacemaker.log";

/// The latest lines that contain the filter's words. `filter.show` names the daemon; the default is Pacemaker.
pub async fn read(filter: &Filter) -> Result<NodeLog, String> {
    let (unit, file) = match filter.show.as_str() {
        "corosync" => ("corosync", corosync_file()?),
        "pcsd" => ("pcsd", Some(crate::settings::LOG_FILE.into())),
        _ => ("pacemaker", Some(pacemaker_file()?)),
    };
    let (source, text) = match file.filter(|file| file.is_file()) {
        Some(file) => {
            let source = file.display().to_string();
            let text =
                tokio::task::spawn_blocking(move || tail(&file)).await.map_err(|error| error.to_string())?;
            (source.clone(), text.map_err(|error| format!("{source}: {error}"))?)
        }
        None => {
            let source = format!("journalctl -u {unit}");
            (
                source.clone(),
                journal(unit)
                    .await
                    .map_err(|error| format!("{unit} has no log file, and '{source}' failed: {error}"))?,
            )
        }
    };

    let mask = tokio::task::spawn_blocking(snapshot::secrets::stored_mask);
    let mask = mask.await.map_err(|error| error.to_string())?;
    Ok(NodeLog { source, lines: masked_lines(&text, filter, &mask) })
}

fn pacemaker_file() -> Result<PathBuf, String> {
    for path in sys::env_file::PACEMAKER_SETTINGS {
        let text = sys::env_file::read(path).map_err(|error| format!("{path}: {error}"))?;
        let file = text.and_then(|text| sys::env_file::value(&text, "PCMK_logfile"));
        if let Some(file) = file.filter(|file| !file.is_empty()) {
            return Ok(file.into());
        }
    }
    Ok(PACEMAKER_LOG.into())
}

fn corosync_file() -> Result<Option<PathBuf>, String> {
    let file = File::find(corosync_conf::PATH).map_err(|error| error.to_string())?;
    let conf = file.map(|file| file.parse_lossy()).unwrap_or_default();
    let logging = conf.all("logging").find(|logging| logging.value("to_logfile") == Some("yes"));
    Ok(logging.and_then(|logging| logging.value("logfile")).map(PathBuf::from))
}

/// The last complete lines of a file.
fn tail(path: &Path) -> std::io::Result<String> {
    let mut file = std::fs::File::open(path)?;
    let start = file.metadata()?.len().saturating_sub(TAIL_BYTES);
    file.seek(SeekFrom::Start(start))?;
    let mut bytes = Vec::new();
    file.take(TAIL_BYTES).read_to_end(&mut bytes)?;
    // A partial line could be a secret without its name.
    let partial =
        if start == 0 { 0 } else { bytes.iter().position(|byte| *byte == b'\n').unwrap_or(bytes.len()) };
    Ok(String::from_utf8_lossy(&bytes[partial..]).into_owned())
}

async fn journal(unit: &str) -> std::io::Result<String> {
    let mut command = tokio::process::Command::new("journalctl");
    command.args(["--quiet", "--no-pager", "--lines", JOURNAL_LINES, "--unit", unit]).kill_on_drop(true);
    let output = tokio::time::timeout(JOURNAL_TIMEOUT, command.output()).await??;
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        false => Err(std::io::Error::other(String::from_utf8_lossy(&output.stderr).trim().to_string())),
    }
}

/// Lines are searched after masking, so that a search cannot confirm a secret.
fn masked_lines(text: &str, filter: &Filter, mask: &Mask) -> Vec<String> {
    let shown = text
        .lines()
        .rev()
        .filter(|line| !line.is_empty() && filter.matches_level(line))
        .map(|line| mask.apply_to_log_line(line).chars().take(LINE_CHARS_MAX).collect::<String>());
    let mut lines: Vec<String> = shown.filter(|line| filter.matches(|| line)).take(LINES_MAX).collect();
    lines.reverse();
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str, filter: &Filter) -> Vec<String> {
        masked_lines(text, filter, &Mask::default())
    }

    #[test]
    fn secrets_are_hidden_and_cannot_be_searched() {
        let text = "ip=10.0.0.1 é=1\nfence: OCF_RESKEY_passwd='hush hush' x=1\n<nvpair name=\"password\" value=\"hush\"/>\n";
        assert_eq!(
            lines(text, &Filter::default()),
            [
                "ip=10.0.0.1 é=1",
                "fence: OCF_RESKEY_passwd='********' x=1",
                "<nvpair name=\"password\" value=\"********\"/>"
            ]
        );
        assert_eq!(lines(text, &Filter::search("hush")), [""; 0]);
        assert_eq!(lines(text, &Filter::search("IP 10.0")).len(), 1);
    }

    #[test]
    fn the_severity_filter_reaches_beyond_the_last_page() {
        let text = format!("x error: a\nx warning: b\n{}", "x notice: error\n".repeat(LINES_MAX));
        let of = |level: &str| lines(&text, &Filter { level: level.into(), ..Filter::default() });
        assert_eq!(of("error"), ["x error: a"]);
        assert_eq!(of("warning"), ["x error: a", "x warning: b"]);
    }

    #[test]
    fn only_the_end_of_a_large_file_is_read() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("pcsd-tail");
        std::fs::write(&path, (0..200_000).map(|number| format!("line {number}\n")).collect::<String>())
            .unwrap();
        let text = tail(&path).unwrap();
        assert!(text.starts_with("\nline ") && !text.contains("line 7\n"));
        let shown = lines(&text, &Filter::default());
        assert_eq!((shown.len(), shown.last().unwrap().as_str()), (LINES_MAX, "line 199999"));
    }
}
