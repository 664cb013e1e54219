//! Commands of non-root users. The local pcsd runs them with the user's permissions in the cluster. It identifies the user
//! by its Unix socket or, if that is unavailable, by a token from `pcs client local-auth`.

use std::path::PathBuf;
use std::time::Duration;

use admin::Paths;
use admin::remote::{Body, Call, Client, Host, KnownHosts, PORT, ReplyError};
use serde_json::{Value, json};

use crate::context::Context;
use crate::options::Options;
use crate::report::{Failure, Outcome};
use crate::router::Command;

/// The commands that need root.
const ROOT_COMMANDS: &[&str] = &[
    "cluster auth",
    "cluster corosync",
    "cluster destroy",
    "cluster disable",
    "cluster enable",
    "cluster node",
    "cluster start",
    "cluster stop",
    "cluster sync",
    "config restore",
    "host auth",
    "host deauth",
    "pcsd deauth",
    "pcsd status",
    "pcsd sync-certificates",
    "quorum device status",
    "quorum status",
    "status corosync",
    "status pcsd",
    "status quorum",
    "status status",
];

/// The name of the local pcsd in the user's known-hosts file.
const LOCALHOST: &str = "localhost";
/// The timeout for a command that pcsd runs.
const TIMEOUT: Duration = Duration::from_secs(60 * 60);

pub const COMMANDS: &[Command] = &[Command {
    path: "client local-auth",
    synopsis: "[<pcsd port>] [-u <username>] [-p <password>]",
    about: "Authenticate a non-root user to the local pcsd, which then runs commands that require root on the \
        user's behalf.",
    options: &["-u", "-p"],
    run: authenticate,
}];

fn is_for_root(words: &[String]) -> bool {
    let fits = |path: &&str| {
        let path: Vec<&str> = path.split(' ').collect();
        words.len() >= path.len() && words.iter().zip(&path).all(|(word, known)| word == known)
    };
    matches!(words, [only] if only == "status") || ROOT_COMMANDS.iter().any(fits)
}

/// This user's known-hosts file.
fn known_hosts() -> Option<PathBuf> {
    std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".pcs/known-hosts"))
}

/// Has pcsd run a command if this user cannot. Returns its exit status.
pub fn delegate(options: &Options, words: &[String], context: &mut Context<'_>) -> Option<i32> {
    // A file that the user names is read with the user's own permissions.
    let is_local = ["--help", "-f", "--corosync_conf"].iter().any(|option| options.has(option));
    if rustix::process::geteuid().is_root() || !is_for_root(words) || is_local {
        return None;
    }
    Some(run_in_pcsd(options, words, context).unwrap_or_else(|failure| crate::finish(context, failure)))
}

fn failure(error: impl std::fmt::Display) -> Failure {
    Failure::Error(error.to_string())
}

fn run_in_pcsd(options: &Options, words: &[String], context: &mut Context<'_>) -> Result<i32, Failure> {
    if words.starts_with(&["config".to_string(), "restore".to_string()]) || options.has("--token") {
        return Err(Failure::error("Run this command as root"));
    }
    let mut typed = options.typed();
    if words.get(1).is_some_and(|word| word == "auth") {
        // pcsd has no terminal on which to ask.
        let admin::host::Credentials { username: user, password } =
            crate::cmd::credentials(context).map_err(|_| Failure::error("no user name and password"))?;
        typed.retain(|option| !option.starts_with("-u") && !option.starts_with("-p"));
        typed.extend(["-u".to_string(), user, "-p".to_string(), password]);
    }
    let form = vec![
        ("command".to_string(), json!(words).to_string()),
        ("options".to_string(), json!(typed).to_string()),
    ];
    let text = match admin::remote::client::send_to_local("run_pcs", &form, TIMEOUT) {
        Some(text) => text.map_err(failure)?,
        None => send_with_token(form)?,
    };
    let answer: Value =
        serde_json::from_str(&text).map_err(|_| Failure::error("Unable to communicate with pcsd"))?;
    match answer.get("status").and_then(Value::as_str) {
        Some("ok") => {}
        Some("bad_command") => return Err(Failure::error("Command not allowed")),
        Some("access_denied") => return Err(Failure::error("Access denied")),
        _ => return Err(Failure::error("Unable to communicate with pcsd")),
    }
    let stream = |name: &str| {
        answer.pointer(&format!("/data/{name}")).and_then(Value::as_str).unwrap_or("").trim_end()
    };
    if !stream("stdout").is_empty() {
        context.output(stream("stdout"));
    }
    if !stream("stderr").is_empty() {
        context.info(stream("stderr"));
    }
    let code = answer.pointer("/data/code").and_then(Value::as_i64);
    Ok(code.and_then(|code| i32::try_from(code).ok()).unwrap_or(1))
}

fn send_with_token(form: Vec<(String, String)>) -> Result<String, Failure> {
    let known =
        known_hosts().map(|path| KnownHosts::load(&path)).transpose().map_err(failure)?.unwrap_or_default();
    let call = Call {
        host: known.find(LOCALHOST),
        path: "run_pcs".into(),
        body: Body::Form(form),
        timeout: TIMEOUT,
    };
    let mut reply = None;
    Client::new().map_err(failure)?.run(vec![call], |_, answer| reply = Some(answer));
    match reply {
        Some(Ok(text)) => Ok(text),
        Some(Err(ReplyError::Unauthorized(_))) => Err(Failure::error(
            "Unable to authenticate against the local pcsd. Log in with 'pcs client local-auth', or become root",
        )),
        Some(Err(ReplyError::Denied(_))) => Err(Failure::error("Permission denied")),
        Some(Err(error)) => Err(failure(error)),
        None => Err(Failure::error("Unable to communicate with pcsd")),
    }
}

fn authenticate(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if rustix::process::geteuid().is_root() {
        return Err(Failure::error("This command cannot be run as superuser"));
    }
    let port = match words {
        [] => PORT,
        [port] => port.parse().ok().filter(|port| *port > 0).ok_or(Failure::USAGE)?,
        _ => return Err(Failure::USAGE),
    };
    let path =
        known_hosts().ok_or_else(|| Failure::error("no home directory in which to store the token"))?;
    let admin::host::Credentials { username: user, password } = crate::cmd::credentials(context)?;
    let host = Host { name: LOCALHOST.into(), address: LOCALHOST.into(), port, token: String::new() };
    let body = Body::Form(vec![("username".into(), user), ("password".into(), password)]);
    let timeout = Duration::from_secs(context.options.request_timeout_s());
    let call = Call { host: host.clone(), path: "remote/auth".into(), body, timeout };
    let mut reply = None;
    Client::new().map_err(failure)?.run(vec![call], |_, answer| reply = Some(answer));
    let token = match reply {
        Some(Ok(token)) if !token.trim().is_empty() => token.trim().to_string(),
        Some(Err(error)) => return Err(Failure::Error(error.to_string())),
        _ => return Err(Failure::Error(format!("{LOCALHOST}: Username and/or password is incorrect"))),
    };
    context.info(format!("{LOCALHOST}: Authorized"));
    if let Some(folder) = path.parent() {
        admin::files::create_private_dir(folder)
            .map_err(|error| Failure::Error(admin::files::reason(&error, folder)))?;
    }
    let mut known = KnownHosts::load(&path).map_err(failure)?;
    known.hosts.insert(LOCALHOST.into(), Host { token, ..host });
    Ok(admin::host::save(&mut known, &path)?)
}

/// The paths for this user: a non-root user has their own known-hosts file.
pub fn paths() -> Paths {
    let mut paths = Paths::default();
    if let Some(own) = known_hosts().filter(|_| !rustix::process::geteuid().is_root()) {
        paths.known_hosts = own;
    }
    paths
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_that_need_root() {
        let is = |line: &str| is_for_root(&line.split(' ').map(str::to_string).collect::<Vec<_>>());
        for line in ["status", "status status", "cluster start", "cluster start --all n1", "host auth n1"] {
            assert!(is(line), "{line}");
        }
        for line in ["status resources", "resource create A Dummy", "cluster cib", "config"] {
            assert!(!is(line), "{line}");
        }
    }
}
