//! Certificates between a cluster and the server of its quorum device. The tools for them take files, and say in which
//! files they leave what they made.

use std::path::{Path, PathBuf};

use admin::files::SECRET;
use admin::{Paths, dry_run, files, program};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::report::{Failure, Outcome};

/// Of the server, and of the members.
const SERVER: &str = "corosync-qnetd-certutil";
const MEMBER: &str = "corosync-qdevice-net-certutil";
/// Any of these makes a folder a database of certificates.
const DATABASE: &[&str] = &["cert9.db", "key4.db", "pkcs11.txt", "cert8.db", "key3.db", "secmod.db"];
/// The server's own certificate, in the folder of a member.
const AUTHORITY: &str = "qnetd-cacert.crt";
const NOT_MADE: &str = "Unable to initialize quorum device 'net'";

/// Whether the folder has certificates.
pub(crate) fn exist(folder: &Path) -> bool {
    DATABASE.iter().any(|name| folder.join(name).exists())
}

fn need(folder: &Path) -> Outcome {
    // In a dry run they may have been made by a step that was left out.
    if exist(folder) || dry_run::has_left_out() {
        Ok(())
    } else {
        Err(Failure::error("Quorum device 'net' has not been initialized yet"))
    }
}

/// Removes all certificates; there may be none.
pub(crate) fn forget(folder: &Path) -> Outcome {
    match files::remove_folder(folder) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            let reason = files::reason(&error, folder);
            Err(Failure::Error(format!("Unable to destroy quorum device 'net': {reason}")))
        }
        _ => Ok(()),
    }
}

/// A file for a tool, in a folder that nobody else may write to. It ends with this value.
struct Handed(PathBuf);

impl Handed {
    fn new(folder: &Path, content: &[u8], what: &str) -> Result<Handed, Failure> {
        let path = folder.join(format!("pcs-{}", std::process::id()));
        files::replace(&path, content, SECRET)
            .map_err(|error| Failure::Error(format!("{what}: {}", files::reason(&error, &path))))?;
        Ok(Handed(path))
    }

    fn path(&self) -> String {
        self.0.to_string_lossy().into_owned()
    }
}

impl Drop for Handed {
    fn drop(&mut self) {
        // Nobody finds it anyway.
        let _ = files::remove(&self.0);
    }
}

/// Reads what a tool says it has stored.
fn stored(output: &str, what: &str) -> Result<Vec<u8>, Failure> {
    let path = output.lines().find_map(|line| {
        line.strip_prefix("Certificate stored in ")
            .or_else(|| line.strip_prefix("Certificate request stored in "))
    });
    let Some(path) = path else { return Err(Failure::Error(format!("{what}: {}", output.trim()))) };
    std::fs::read(path)
        .map_err(|error| Failure::Error(format!("{what}: {}", files::reason(&error, path.as_ref()))))
}

/// True in a dry run, which tells what a tool would do, and not with which files.
fn is_only_told(tool: &str, sentence: &str) -> Result<bool, Failure> {
    if dry_run::is_on() && !program::is_installed(tool) {
        return Err(program::missing(tool).into());
    }
    Ok(dry_run::instead(|| sentence.to_string()))
}

/// Makes this host ready to be the server of quorum devices.
pub(super) fn make(paths: &Paths) -> Outcome {
    if exist(&paths.qnetd_certificates) {
        return Err(Failure::error("Quorum device 'net' has been already initialized"));
    }
    if is_only_told(SERVER, "Certificates for the server of quorum devices are made.")? {
        return Ok(());
    }
    program::must(SERVER, &["-i"], NOT_MADE).map(drop).map_err(Failure::from)
}

/// The server signs what a cluster asks for.
pub(super) fn sign(paths: &Paths, request: &[u8], cluster: &str) -> Result<Vec<u8>, Failure> {
    const WHAT: &str = "Unable to sign quorum device certificate";
    need(&paths.qnetd_certificates)?;
    if is_only_told(SERVER, "The cluster's certificate is signed.")? {
        return Ok(Vec::new());
    }
    let file = Handed::new(&paths.qnetd_certificates, request, WHAT)?;
    stored(&program::must(SERVER, &["-s", "-c", &file.path(), "-n", cluster], WHAT)?, WHAT)
}

/// A member starts afresh with the certificate of the server.
pub(crate) fn trust(paths: &Paths, authority: &[u8]) -> Outcome {
    let folder = &paths.qdevice_certificates;
    forget(folder)?;
    if is_only_told(MEMBER, "The certificate of the device's server is stored.")? {
        return Ok(());
    }
    let path = folder.join(AUTHORITY);
    files::make_own_folder(folder)
        .and_then(|()| files::replace(&path, authority, files::PUBLIC))
        .map_err(|error| Failure::Error(format!("{NOT_MADE}: {}", files::reason(&error, &path))))?;
    program::must(MEMBER, &["-i", "-c", &path.to_string_lossy()], NOT_MADE).map(drop).map_err(Failure::from)
}

/// What a member asks the server to sign.
pub(crate) fn request(paths: &Paths, cluster: &str) -> Result<Vec<u8>, Failure> {
    need(&paths.qdevice_certificates)?;
    if is_only_told(MEMBER, "A key for the cluster is made, and a request for its certificate.")? {
        return Ok(Vec::new());
    }
    stored(&program::must(MEMBER, &["-r", "-n", cluster], NOT_MADE)?, NOT_MADE)
}

const NOT_TAKEN: &str = "Unable to import quorum device certificate";

/// The signed certificate with its key, as all members get it.
pub(crate) fn bundle(paths: &Paths, signed: &[u8]) -> Result<Vec<u8>, Failure> {
    need(&paths.qdevice_certificates)?;
    if is_only_told(MEMBER, "The certificate is packed with its key.")? {
        return Ok(Vec::new());
    }
    let file = Handed::new(&paths.qdevice_certificates, signed, NOT_TAKEN)?;
    stored(&program::must(MEMBER, &["-M", "-c", &file.path()], NOT_TAKEN)?, NOT_TAKEN)
}

/// A member takes the certificate of its cluster.
pub(crate) fn take(paths: &Paths, bundle: &[u8]) -> Outcome {
    need(&paths.qdevice_certificates)?;
    if is_only_told(MEMBER, "The cluster's certificate for the device is stored.")? {
        return Ok(());
    }
    let file = Handed::new(&paths.qdevice_certificates, bundle, NOT_TAKEN)?;
    program::must(MEMBER, &["-m", "-c", &file.path()], NOT_TAKEN).map(drop).map_err(Failure::from)
}

/// Asks the member's database.
fn listed(folder: &Path, words: &[&str]) -> Result<String, Failure> {
    let folder = folder.to_string_lossy();
    let words: Vec<&str> = ["-d", &*folder, "-L"].into_iter().chain(words.iter().copied()).collect();
    program::must("certutil", &words, "Unable to read quorum device certificate").map_err(Failure::from)
}

/// What stands between the marks of a certificate, without line ends.
fn body(text: &str) -> Result<String, Failure> {
    let inside =
        text.split_once("-----BEGIN CERTIFICATE-----").and_then(|(_, rest)| rest.split_once("-----END"));
    let inside = inside.map(|(inside, _)| inside.split_whitespace().collect::<String>());
    inside
        .filter(|inside| !inside.is_empty())
        .ok_or_else(|| Failure::error("Unable to parse quorum device certificate"))
}

/// Whether this member has the certificate of the cluster, and that of this server.
pub(crate) fn fit(paths: &Paths, authority: &[u8], cluster: &str) -> Result<bool, Failure> {
    let folder = &paths.qdevice_certificates;
    if !exist(folder) {
        return Ok(false);
    }
    let names = listed(folder, &[])?;
    let has = |name: &str| names.lines().any(|line| line.starts_with(name));
    if !has("QNet CA") || !has("Cluster Cert") {
        return Ok(false);
    }
    let own = listed(folder, &["-n", "Cluster Cert"])?;
    if !own.lines().any(|line| line.trim() == format!("Subject: \"CN={cluster}\"")) {
        return Ok(false);
    }
    Ok(body(&String::from_utf8_lossy(authority))? == body(&listed(folder, &["-n", "QNet CA", "-a"])?)?)
}

/// Reads base64, which others break into lines.
pub(crate) fn decoded(text: &str) -> Option<Vec<u8>> {
    let text: String = text.split_whitespace().collect();
    STANDARD.decode(text).ok().filter(|bytes| !bytes.is_empty())
}

pub(crate) fn encoded(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificates_are_read() {
        assert_eq!(decoded("YWJj\nZGVm\n").as_deref(), Some(&b"abcdef"[..]));
        assert_eq!((decoded("?"), decoded("")), (None, None));
        let text = "x\n-----BEGIN CERTIFICATE-----\nAB\r\nCD\n-----END CERTIFICATE-----\n";
        assert_eq!(body(text), Ok("ABCD".into()));
        assert!(body("AB").is_err());
    }

    #[test]
    fn what_a_tool_made_is_found() {
        let path = std::env::temp_dir().join(format!("relevo-stored-{}", std::process::id()));
        std::fs::write(&path, "it").unwrap();
        let output = format!("Creating\nCertificate request stored in {}\n", path.display());
        assert_eq!(stored(&output, "x").unwrap(), b"it");
        std::fs::remove_file(&path).unwrap();
        assert!(stored(&output, "x").is_err());
        assert_eq!(stored("nothing\n", "It failed"), Err(Failure::error("It failed: nothing")));
    }
}
