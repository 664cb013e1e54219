//! `pcs pcsd` and `pcs cluster authkey`: certificates, tokens and keys of this node and its cluster.

use std::io::Read;
use std::path::PathBuf;

use admin::files::SECRET;
use admin::remote::{Body, Host};
use admin::report::quoted_list;
use admin::{Report, Reports, files};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use pcsd_client::keys::KeyError;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::{Value, json};

use super::cluster::push::{self, Nameless, Skip};
use super::cluster::setup;
use super::host::{load, not_known, timeout};
use super::quorum;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "cluster authkey corosync",
        synopsis: "[<path>]",
        about: "Give all nodes a new key of the engine, from a file or at random.",
        options: &["--force", "--skip-offline"],
        run: authkey,
    },
    Command {
        path: "pcsd certkey",
        synopsis: "<certificate file> <key file>",
        about: "Let the node daemon here use another certificate with its key, after its next start.",
        options: &["--force"],
        run: certkey,
    },
    Command {
        path: "pcsd sync-certificates",
        synopsis: "",
        about: "Let the node daemons of all nodes use the certificate of this one.",
        options: &["--skip-offline"],
        run: sync_certificates,
    },
    Command {
        path: "pcsd deauth",
        synopsis: "[<token>]...",
        about: "Forget tokens that this node has given out, without one all of them: who has them must log in again.",
        options: &[],
        run: deauth,
    },
    Command {
        path: "pcsd accept_token",
        synopsis: "<path>",
        about: "Take the content of a file as a token of the cluster's user; 'pcs host auth --token' gives it to others.",
        options: &[],
        run: accept_token,
    },
];

const DEPRECATED: &str = "This command is deprecated and might be removed in a future release";
/// Length of the engine's key.
const KEY_BYTES: usize = 256;
/// Longest token in a file.
const TOKEN_BYTES: usize = 256;

fn authkey(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let key = match words {
        [] => setup::random_bytes::<KEY_BYTES>()?.to_vec(),
        [path] => sys::file::read_input(path).map_err(|error| {
            Failure::Error(format!("Unable to read file '{path}': {}", files::reason(&error, path.as_ref())))
        })?,
        _ => return Err(Failure::USAGE),
    };
    if key.len() != KEY_BYTES {
        let plural = if key.len() == 1 { "" } else { "s" };
        context.settle(Reports(vec![Report::forceable(format!(
            "{KEY_BYTES} bytes key must be provided for a corosync authkey, {} byte{plural} key provided",
            key.len()
        ))]))?;
    }
    let conf = quorum::read(context)?;
    let all = push::hosts(context, &conf, Nameless::Refused)?;
    // A node with the old key drops out of the cluster, and of one that is not known nobody can tell that it is off.
    let unknown = all.iter().filter(|host| host.token.is_empty());
    context.settle(Reports(unknown.map(|host| not_known(&host.name)).collect()))?;
    let online = push::online(context, &all, Skip::Absent)?;
    context
        .info(format!("Sending 'corosync authkey' to {}", quoted_list(online.iter().map(|host| &host.name))));
    let file = json!({"data": STANDARD.encode(key), "type": "corosync_authkey", "rewrite_existing": true});
    let keys = json!({ "corosync authkey": file });
    setup::files(context, &online, "remote/put_file", &keys, "successful distribution of the file")?;
    push::reload(context, &online)
}

/// Files of the node daemon here.
fn own(context: &Context<'_>, name: &str) -> PathBuf {
    context.paths.known_hosts.with_file_name(name)
}

/// Why a certificate and a key do not fit.
fn check_pair(certificate: &[u8], key: &[u8]) -> Result<(), String> {
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(certificate).collect();
    let chain = chain.map_err(|error| format!("Unable to load SSL certificate and/or key: {error}"))?;
    let key = PrivateKeyDer::from_pem_slice(key)
        .map_err(|error| format!("Unable to load SSL certificate and/or key: {error}"))?;
    pcsd_client::keys::certified(chain, &key).map(drop).map_err(|error| match error {
        KeyError::Mismatch => "SSL certificate does not match the key".to_string(),
        other => format!("Unable to load SSL certificate and/or key: {other}"),
    })
}

fn certkey(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [certificate, key] = words else { return Err(Failure::USAGE) };
    context.deprecated(DEPRECATED);
    let read = |path: &String| {
        sys::file::read_input(path).map_err(|error| Failure::Error(files::reason(&error, path.as_ref())))
    };
    let (certificate, key) = (read(certificate)?, read(key)?);
    check_pair(&certificate, &key).map_err(Failure::Error)?;
    let (own_certificate, own_key) = (own(context, "pcsd.crt"), own(context, "pcsd.key"));
    if !context.force() && (own_certificate.exists() || own_key.exists()) {
        return Err(Failure::error("certificate and/or key already exists, use --force to overwrite"));
    }
    let new = |path, content| files::NewFile { path, content, permissions: SECRET, is_pacemakers: false };
    files::replace_all(&[new(own_key, &key), new(own_certificate, &certificate)])
        .map_err(admin::Error::failed)?;
    context.info("Certificate and key updated, you may need to restart pcsd for new settings to take effect");
    Ok(())
}

fn sync_certificates(context: &mut Context<'_>, _: &[String]) -> Outcome {
    context.deprecated(DEPRECATED);
    let conf = quorum::read(context)?;
    let read = |name: &str| {
        let path = own(context, name);
        std::fs::read_to_string(&path).map_err(|error| Failure::Error(files::reason(&error, &path)))
    };
    let (certificate, key) = (read("pcsd.crt")?, read("pcsd.key")?);
    let all = push::hosts(context, &conf, Nameless::Omitted)?;
    let online = push::online(context, &all, Skip::Failing)?;
    let names = quoted_list(online.iter().map(|host| &host.name));
    context.info(format!("Synchronizing pcsd SSL certificates on node(s) {names}..."));
    let body = Body::Form(vec![("ssl_cert".into(), certificate), ("ssl_key".into(), key)]);
    setup::step(context, &online, "remote/set_certs", &body, |context, name, _| {
        context.info(format!("{name}: Success"));
    })
}

fn read_tokens(context: &Context<'_>) -> Result<Vec<Value>, Failure> {
    let path = own(context, "pcs_users.conf");
    let text = match std::fs::read_to_string(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => {
            return Err(Failure::Error(format!("Unable to edit data in {}: {error}", path.display())));
        }
    };
    if text.trim().is_empty() {
        return Ok(Vec::new());
    }
    serde_json::from_str(&text)
        .map_err(|error| Failure::Error(format!("Unable to parse data in {}: {error}", path.display())))
}

fn write_tokens(context: &Context<'_>, tokens: &[Value]) -> Outcome {
    let path = own(context, "pcs_users.conf");
    admin::dry_run::note(format!("Tokens that pcsd takes from then on: {}.", tokens.len()));
    let text = serde_json::to_string_pretty(tokens).unwrap_or_else(|_| "[]".into());
    files::replace(&path, text.as_bytes(), SECRET)
        .map_err(|error| Failure::Error(format!("Unable to edit data in {}: {error}", path.display())))
}

fn deauth(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return write_tokens(context, &[]);
    }
    let mut tokens = read_tokens(context)?;
    let has = |entry: &Value, token: &String| entry.get("token").and_then(Value::as_str) == Some(token);
    let mut missing: Vec<&str> = words
        .iter()
        .filter(|token| !tokens.iter().any(|entry| has(entry, token)))
        .map(String::as_str)
        .collect();
    if !missing.is_empty() {
        missing.sort_unstable();
        return Err(Failure::Error(format!("Following tokens were not found: '{}'", missing.join("', '"))));
    }
    tokens.retain(|entry| !words.iter().any(|token| has(entry, token)));
    write_tokens(context, &tokens)
}

/// The token that a file stands for.
///
/// # Errors
/// When it cannot be read, is empty or too long.
pub(super) fn token_of(path: &str) -> Result<String, Failure> {
    let mut bytes = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(TOKEN_BYTES as u64 + 1).read_to_end(&mut bytes))
        .map_err(|error| {
            Failure::Error(format!("Unable to read file '{path}': {}", files::reason(&error, path.as_ref())))
        })?;
    match bytes.len() {
        0 => Err(Failure::Error(format!("File '{path}' is empty"))),
        length if length > TOKEN_BYTES => {
            Err(Failure::Error(format!("Maximal token size of {TOKEN_BYTES} bytes exceeded")))
        }
        _ => Ok(STANDARD.encode(bytes)),
    }
}

fn accept_token(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [path] = words else { return Err(Failure::usage("1 argument required")) };
    let token = token_of(path)?;
    let mut tokens = read_tokens(context)?;
    let now = sys::clock::local_now().strftime("%Y-%m-%d %H:%M:%S %z").to_string();
    tokens.push(json!({"username": "hacluster", "token": token, "creation_date": now}));
    write_tokens(context, &tokens)
}

/// Hosts that are given a token which they have been told already.
pub(super) fn with_token(context: &mut Context<'_>, hosts: Vec<Host>, path: &str) -> Outcome {
    let token = token_of(path)?;
    let mut known = load(context)?;
    for host in hosts {
        known.hosts.insert(host.name.clone(), Host { token: token.clone(), ..host });
    }
    // A mistake shows at once, not with the next command. It is no failure: the hosts may be told the token later.
    let new: Vec<Host> = known.hosts.values().filter(|host| host.token == token).cloned().collect();
    let limit = timeout(context);
    super::host::call_all(context, &new, "remote/check_auth", &Body::None, limit, |context, name, reply| {
        match reply {
            Ok(_) => context.info(format!("{name}: Authorized")),
            Err(error) => context.warn(error.to_string()),
        }
    })?;
    admin::host::save(&mut known, &context.paths.known_hosts).map_err(|e| Failure::Error(e.to_string()))?;
    super::host::share(context, &known, &[])
}

#[cfg(test)]
mod tests {
    use admin::Paths;

    use crate::report::Kept;

    #[test]
    fn tokens_are_taken_and_forgotten() {
        let folder = std::env::temp_dir().join(format!("relevo-pcsd-tokens-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        let path = folder.join("token");
        std::fs::write(&path, "secret").unwrap();
        let run = |line: &[&str]| {
            let paths = Paths { known_hosts: folder.join("known-hosts"), ..Paths::default() };
            let words: Vec<String> = line.iter().map(ToString::to_string).collect();
            crate::run(&words, paths, &mut Kept::default())
        };
        assert_eq!(run(&["pcsd", "accept_token", path.to_str().unwrap()]), 0);
        let text = std::fs::read_to_string(folder.join("pcs_users.conf")).unwrap();
        assert!(text.contains("c2VjcmV0") && text.contains("hacluster"), "{text}");
        assert_eq!(run(&["pcsd", "deauth", "other"]), 1);
        assert_eq!(run(&["pcsd", "deauth", "c2VjcmV0"]), 0);
        assert_eq!(std::fs::read_to_string(folder.join("pcs_users.conf")).unwrap(), "[]");
        std::fs::remove_dir_all(&folder).unwrap();
    }
}
