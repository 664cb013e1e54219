//! The certificate of this host's pcsd, and the tokens that it accepts.

use std::io::Read;
use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use pcsd_client::keys::{self, KeyError};
use serde_json::{Value, json};

use crate::cluster::conf::{self, Nameless};
use crate::files::{self, FileReport, NewFile, SECRET};
use crate::remote::{self, Body, Remedy, Skip, Step};
use crate::report::quoted_list;
use crate::{Env, Error, Paths, dry_run, reports};

const MAX_TOKEN_BYTES: usize = 256;
const TOKENS: &str = "pcs_users.conf";

reports! {
    pub enum PcsdReport {
        InvalidCertificate { reason: String } = Other("Unable to load SSL certificate and/or key: {reason}"),
        KeyMismatch = Other("SSL certificate does not match the key"),
        CertificateExists = FileAlreadyExists("certificate and/or key already exists, use --force to overwrite"),
        CertificateUpdated = Other("Certificate and key updated. If pcsd still presents the old certificate, restart it"),
        SendingCertificate { node_name_list: Vec<String> } = PcsdSslCertAndKeyDistributionStarted(
            "Synchronizing pcsd SSL certificates on node(s) {}...", quoted_list(node_name_list)
        ),
        CertificateSent { node: String } = PcsdSslCertAndKeySetSuccess("{node}: Success"),
        TokensNotEditable { file_path: String, reason: String } = FileIoError("Unable to edit data in {file_path}: {reason}"),
        TokensInvalid { file_path: String, reason: String } = Other("Unable to parse data in {file_path}: {reason}"),
        TokensNotFound { tokens: Vec<String> } = Other("Following tokens were not found: {}", quoted_list(tokens)),
        EmptyToken { file_path: String } = Other("File '{file_path}' is empty"),
        TokenTooLong = Other("Maximal token size of {MAX_TOKEN_BYTES} bytes exceeded"),
    }
}

fn check_pair(certificate: &[u8], key: &[u8]) -> Result<(), PcsdReport> {
    let invalid =
        |error: &dyn std::error::Error| PcsdReport::InvalidCertificate { reason: error.to_string() };
    let chain = keys::read_chain(certificate).map_err(|error| invalid(&error))?;
    let key = keys::read_key(key).map_err(|error| invalid(&error))?;
    keys::certified(chain, &key).map(drop).map_err(|error| match error {
        KeyError::Mismatch => PcsdReport::KeyMismatch,
        other => invalid(&other),
    })
}

/// Installs a certificate and its key, both in PEM. pcsd uses them after its next start.
///
/// # Errors
/// When they do not match, or a certificate exists and `overwrite` is not set.
pub fn set_certificate(
    env: &mut Env<'_>,
    certificate: &[u8],
    key: &[u8],
    overwrite: bool,
) -> Result<(), Error> {
    check_pair(certificate, key).map_err(Error::failed)?;
    let (certificate_path, key_path) = (env.paths.pcsd_file("pcsd.crt"), env.paths.pcsd_file("pcsd.key"));
    if !overwrite && (certificate_path.exists() || key_path.exists()) {
        return Err(Error::failed(PcsdReport::CertificateExists));
    }
    let new = |path, content| NewFile { path, content, permissions: SECRET, is_pacemakers: false };
    files::replace_all(&[new(key_path, key), new(certificate_path, certificate)]).map_err(Error::failed)?;
    env.info(PcsdReport::CertificateUpdated);
    Ok(())
}

/// Sends this host's certificate to all nodes.
///
/// # Errors
/// When it cannot be read, or a node does not take it.
pub fn sync_certificate(env: &mut Env<'_>) -> Result<(), Error> {
    let conf = conf::read(env.paths)?;
    let read = |name: &str| {
        let path = env.paths.pcsd_file(name);
        std::fs::read_to_string(&path).map_err(|error| Error::failed(FileReport::io(&error, &path)))
    };
    let body = Body::form([("ssl_cert", &read("pcsd.crt")?), ("ssl_key", &read("pcsd.key")?)]);
    let hosts = conf::online_hosts(env, &conf, Nameless::Omitted, Skip::Failing)?;
    env.info(PcsdReport::SendingCertificate { node_name_list: remote::names(&hosts) });
    remote::broadcast(env, &hosts, "remote/set_certs", &body, |node| PcsdReport::CertificateSent { node })?
        .require(Step::SendPcsdCertificate, Remedy::Repeat)
}

fn not_editable(path: &Path, error: &std::io::Error) -> Error {
    Error::failed(PcsdReport::TokensNotEditable {
        file_path: path.display().to_string(),
        reason: error.to_string(),
    })
}

pub(crate) fn read_tokens(paths: &Paths) -> Result<Vec<Value>, Error> {
    let path = paths.pcsd_file(TOKENS);
    match std::fs::read_to_string(&path) {
        Ok(text) if text.trim().is_empty() => Ok(Vec::new()),
        Ok(text) => serde_json::from_str(&text).map_err(|error| {
            Error::failed(PcsdReport::TokensInvalid {
                file_path: path.display().to_string(),
                reason: error.to_string(),
            })
        }),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(not_editable(&path, &error)),
    }
}

fn write_tokens(paths: &Paths, tokens: &[Value]) -> Result<(), Error> {
    let path = paths.pcsd_file(TOKENS);
    dry_run::note(format!("Tokens that pcsd accepts afterwards: {}.", tokens.len()));
    let text = serde_json::to_string_pretty(tokens).unwrap_or_else(|_| "[]".into());
    files::replace(&path, text.as_bytes(), SECRET).map_err(|error| not_editable(&path, &error))
}

/// Revokes tokens that this host has issued, or all of them if `revoked` is empty.
///
/// # Errors
/// When a token is not known.
pub fn revoke_tokens(env: &mut Env<'_>, revoked: &[String]) -> Result<(), Error> {
    if revoked.is_empty() {
        return write_tokens(env.paths, &[]);
    }
    let mut entries = read_tokens(env.paths)?;
    let is_unknown = |token: &&String| !entries.iter().any(|entry| entry["token"] == **token);
    let tokens: Vec<String> = revoked.iter().filter(is_unknown).cloned().collect();
    if !tokens.is_empty() {
        return Err(Error::failed(PcsdReport::TokensNotFound { tokens }));
    }
    entries.retain(|entry| !revoked.iter().any(|token| entry["token"] == *token));
    write_tokens(env.paths, &entries)
}

/// The token that a file stands for: its content in base64.
///
/// # Errors
/// When the file cannot be read, is empty or is too long.
pub fn token_from_file(path: &Path) -> Result<String, Error> {
    let mut bytes = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(MAX_TOKEN_BYTES as u64 + 1).read_to_end(&mut bytes))
        .map_err(|error| Error::failed(FileReport::read("file", &error, path)))?;
    match bytes.len() {
        0 => Err(Error::failed(PcsdReport::EmptyToken { file_path: path.display().to_string() })),
        1..=MAX_TOKEN_BYTES => Ok(STANDARD.encode(bytes)),
        _ => Err(Error::failed(PcsdReport::TokenTooLong)),
    }
}

/// Makes pcsd accept a token for the user `hacluster`.
///
/// # Errors
/// When the file of tokens cannot be changed.
pub fn accept_token(env: &mut Env<'_>, token: &str) -> Result<(), Error> {
    let mut tokens = read_tokens(env.paths)?;
    let now = sys::clock::local_now().strftime("%Y-%m-%d %H:%M:%S %z").to_string();
    tokens.push(json!({"username": "hacluster", "token": token, "creation_date": now}));
    write_tokens(env.paths, &tokens)
}
