//! Commands of users who are not root: the node daemon of this host runs them, with the rights that the user has in the
//! cluster. It knows who asks by its socket; where that is not there, by a token from `pcs client local-auth`.

use std::path::PathBuf;
use std::time::Duration;

use admin::Paths;
use admin::remote::{Body, Call, Fleet, Host, KnownHosts, PORT, ReplyError};
use serde_json::{Value, json};

use crate::context::Context;
use crate::options::Options;
use crate::report::{Failure, Message, Outcome};
use crate::router::Command;

/// Commands that need more than their user has.
const COMMANDS_OF_ROOT: &[&str] = &[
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

/// The name under which this host's own daemon is known.
const HERE: &str = "localhost";
/// Longest time for a command of the daemon.
const LIMIT: Duration = Duration::from_secs(60 * 60);

pub const COMMANDS: &[Command] = &[Command {
    path: "client local-auth",
    synopsis: "[<pcsd port>] [-u <username>] [-p <password>]",
    about: "For users who are not root: log in to the node daemon of this host, which then runs for you what needs root.",
    options: &["-u", "-p"],
    run: authenticate,
}];

fn is_for_root(words: &[String]) -> bool {
    let fits = |path: &&str| {
        let path: Vec<&str> = path.split(' ').collect();
        words.len() >= path.len() && words.iter().zip(&path).all(|(word, known)| word == known)
    };
    matches!(words, [only] if only == "status") || COMMANDS_OF_ROOT.iter().any(fits)
}

/// Files of this user.
fn known_hosts() -> Option<PathBuf> {
    std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".pcs/known-hosts"))
}

/// Lets the daemon run a command, if this user cannot. Gives its exit status.
pub fn delegate(options: &Options, words: &[String], context: &mut Context<'_>) -> Option<i32> {
    // A file that the user names is read with the user's own permissions.
    let is_local = ["--help", "-f", "--corosync_conf"].iter().any(|option| options.has(option));
    if rustix::process::geteuid().is_root() || !is_for_root(words) || is_local {
        return None;
    }
    Some(match ask(options, words, context) {
        Ok(status) => status,
        Err(text) => {
            context.message(Message::Error(text));
            1
        }
    })
}

fn ask(options: &Options, words: &[String], context: &mut Context<'_>) -> Result<i32, String> {
    if words.starts_with(&["config".to_string(), "restore".to_string()]) || options.has("--token") {
        return Err("Run this command as root".into());
    }
    let mut typed = options.typed();
    if words.get(1).is_some_and(|word| word == "auth") {
        // The daemon has no terminal to ask at.
        let admin::host::Credentials { username: user, password } =
            crate::cmd::credentials(context).map_err(|_| "no user name and password".to_string())?;
        typed.retain(|option| !option.starts_with("-u") && !option.starts_with("-p"));
        typed.extend(["-u".to_string(), user, "-p".to_string(), password]);
    }
    let form = vec![
        ("command".to_string(), json!(words).to_string()),
        ("options".to_string(), json!(typed).to_string()),
    ];
    let text = match admin::remote::client::ask_socket("run_pcs", &form, LIMIT) {
        Some(text) => text?,
        None => ask_port(form)?,
    };
    let answer: Value =
        serde_json::from_str(&text).map_err(|_| "Unable to communicate with pcsd".to_string())?;
    match answer.get("status").and_then(Value::as_str) {
        Some("ok") => {}
        Some("bad_command") => return Err("Command not allowed".into()),
        Some("access_denied") => return Err("Access denied".into()),
        _ => return Err("Unable to communicate with pcsd".into()),
    }
    let said = |name: &str| {
        answer.pointer(&format!("/data/{name}")).and_then(Value::as_str).unwrap_or("").trim_end()
    };
    if !said("stdout").is_empty() {
        context.output(said("stdout"));
    }
    if !said("stderr").is_empty() {
        context.info(said("stderr"));
    }
    let code = answer.pointer("/data/code").and_then(Value::as_i64);
    Ok(code.and_then(|code| i32::try_from(code).ok()).unwrap_or(1))
}

fn ask_port(form: Vec<(String, String)>) -> Result<String, String> {
    let known = known_hosts()
        .map(|path| KnownHosts::load(&path))
        .transpose()
        .map_err(|e| e.to_string())?
        .unwrap_or_default();
    let call =
        Call { host: known.find(HERE), path: "run_pcs".into(), body: Body::Form(form), timeout: LIMIT };
    let mut reply = None;
    Fleet::new().map_err(|e| e.to_string())?.run(vec![call], |_, answer| reply = Some(answer));
    match reply {
        Some(Ok(text)) => Ok(text),
        Some(Err(ReplyError::Unauthorized(_))) => Err(
            "Unable to authenticate against the local pcsd. Run the same command as root or authenticate yourself to the \
             local pcsd using command 'pcs client local-auth'"
                .into(),
        ),
        Some(Err(ReplyError::Denied(_))) => Err("Permission denied".into()),
        Some(Err(error)) => Err(error.to_string()),
        None => Err("Unable to communicate with pcsd".into()),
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
        known_hosts().ok_or_else(|| Failure::error("there is no home directory to keep the token in"))?;
    let admin::host::Credentials { username: user, password } = crate::cmd::credentials(context)?;
    let host = Host { name: HERE.into(), address: HERE.into(), port, token: String::new() };
    let body = Body::Form(vec![("username".into(), user), ("password".into(), password)]);
    let timeout = Duration::from_secs(context.options.request_timeout_s());
    let call = Call { host: host.clone(), path: "remote/auth".into(), body, timeout };
    let mut reply = None;
    Fleet::new()
        .map_err(|e| Failure::Error(e.to_string()))?
        .run(vec![call], |_, answer| reply = Some(answer));
    let token = match reply {
        Some(Ok(token)) if !token.trim().is_empty() => token.trim().to_string(),
        Some(Err(error)) => return Err(Failure::Error(error.to_string())),
        _ => return Err(Failure::Error(format!("{HERE}: Username and/or password is incorrect"))),
    };
    context.info(format!("{HERE}: Authorized"));
    if let Some(folder) = path.parent() {
        admin::files::make_own_folder(folder)
            .map_err(|error| Failure::Error(admin::files::reason(&error, folder)))?;
    }
    let mut known = KnownHosts::load(&path).map_err(|e| Failure::Error(e.to_string()))?;
    known.hosts.insert(HERE.into(), Host { token, ..host });
    admin::host::save(&mut known, &path).map_err(|e| Failure::Error(e.to_string()))
}

/// Files of a user who is not root, where they differ.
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
