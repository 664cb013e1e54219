//! `/run_pcs`, which runs pcs commands for local users other than root.

use std::collections::HashMap;
use std::time::Duration;

use privileges::Privilege;
use serde_json::{Value, json};

use crate::auth::user::User;
use crate::node::programs;

const LIMIT: Duration = Duration::from_secs(60 * 60);

/// `--debug` and its abbreviations would disclose tokens.
const DEBUG: [&str; 4] = ["--de", "--deb", "--debu", "--debug"];

/// Options without a value that a caller may give. pcs runs as root, so no option may name a file (`-f`, `--token`,
/// `--corosync_conf`).
const FLAGS: &[&str] = &[
    "--all",
    "--corosync",
    "--dry-run",
    "--enable",
    "--force",
    "--full",
    "--future",
    "--hide-inactive",
    "--local",
    "--no-default-ops",
    "--no-stop",
    "--no-watchdog-validation",
    "--pacemaker",
    "--skip-offline",
    "--start",
    "--wait",
    "--yes",
];
/// Options with a value that a caller may give, each as it precedes an attached value.
const VALUED: [&str; 4] = ["--request-timeout=", "--wait=", "-u", "-p"];

/// The options in an unambiguous form, or the first option that is not allowed.
fn checked(options: &[String]) -> Result<Vec<String>, &str> {
    let mut checked = Vec::new();
    let mut rest = options.iter().map(String::as_str);
    while let Some(option) = rest.next() {
        if DEBUG.contains(&option) {
            continue;
        }
        if FLAGS.contains(&option) {
            checked.push(option.to_string());
        } else if let Some(prefix) = VALUED.iter().find(|prefix| prefix.trim_end_matches('=') == option) {
            match rest.next().ok_or(option)? {
                "" => checked.extend([option.to_string(), String::new()]),
                value => checked.push(format!("{prefix}{value}")),
            }
        } else if VALUED.iter().any(|prefix| option.starts_with(prefix)) {
            checked.push(option.to_string());
        } else {
            return Err(option);
        }
    }
    Ok(checked)
}

/// The command of a request for the log, without tokens and passwords.
pub fn logged(form: &HashMap<String, String>) -> String {
    let words: Vec<String> =
        form.get("command").and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    let has_tokens = words.starts_with(&["pcsd", "deauth"].map(str::to_string));
    let shown = |(at, word): (usize, &String)| match word.split_once('=') {
        _ if has_tokens && at > 1 => base::HIDDEN_VALUE.to_string(),
        Some((name, value)) if base::is_command_name(name) => {
            format!("{name}={}", base::logged_value(name, value))
        }
        _ => base::shown_argument(word),
    };
    words.iter().enumerate().map(shown).collect::<Value>().to_string()
}

/// Runs the command if it is allowed. Returns the response, and the result for the log.
pub async fn answer(
    user: &User,
    form: &HashMap<String, String>,
    may: impl Fn(Privilege) -> bool,
) -> (Option<String>, String) {
    let list = |name: &str| match form.get(name) {
        None => Ok(Vec::new()),
        Some(text) => serde_json::from_str::<Vec<String>>(text),
    };
    let say = |status: &str, data: Value| {
        serde_json::to_string_pretty(&json!({"status": status, "data": data})).ok()
    };
    let (Ok(words), Ok(options)) = (list("command"), list("options")) else {
        return (say("error", json!({})), "invalid request".into());
    };
    let Some(privilege) = privileges::of_command(&words) else {
        return (say("bad_command", json!({})), "command not allowed".into());
    };
    if !may(privilege) {
        return (None, "403".into());
    }
    let options = match checked(&options) {
        Ok(options) => options,
        Err(option) => {
            let stderr = format!(
                "Error: '{option}' is not accepted in a command that pcsd runs; run the command as root\n"
            );
            return (say("ok", json!({"stdout": "", "stderr": stderr, "code": 1})), "option refused".into());
        }
    };
    let options = options.iter().map(String::as_str);
    let arguments: Vec<&str> = options.chain(["--"]).chain(words.iter().map(String::as_str)).collect();
    let input = form.get("stdin").cloned().unwrap_or_default();
    let ended = programs::run_pcs(user, &arguments, input.as_bytes(), LIMIT).await;
    let answer = say("ok", json!({"stdout": ended.stdout, "stderr": ended.stderr, "code": ended.code}));
    (answer, format!("exit status {}", ended.code))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_cannot_change_the_command_or_name_files() {
        let of = |line: &str| {
            let options: Vec<String> = line.split(' ').map(str::to_string).collect();
            checked(&options).map(|options| options.join(" ")).map_err(str::to_string)
        };
        assert_eq!(of("--full --debug --wait=5 -u a -pb").unwrap(), "--full --wait=5 -ua -pb");
        assert_eq!(of("--request-timeout 9 -p --dry-run").unwrap(), "--request-timeout=9 -p--dry-run");
        for refused in
            ["acl", "--", "-f", "-f/x", "-hf/x", "--token=/x", "--tok=/x", "--corosync_conf=/x", "-p"]
        {
            assert_eq!(of(&format!("--full {refused}")), Err(refused.to_string()));
        }
    }

    #[test]
    fn the_log_has_no_secrets() {
        let of = |command: &str| logged(&HashMap::from([("command".to_string(), command.to_string())]));
        assert_eq!(of(r#"["pcsd", "deauth", "abc"]"#), r#"["pcsd","deauth","********"]"#);
        assert_eq!(of(r#"["x", "apikey=abc", "ip=1"]"#), r#"["x","apikey=********","ip=1"]"#);
    }
}
