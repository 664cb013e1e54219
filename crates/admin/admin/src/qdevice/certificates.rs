//! The certificates between a cluster and its qnetd server. The tools take files, and print where they store their results.

use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::{MODEL, QdeviceReport};
use crate::report::common::invalid_value;
use crate::{Error, Paths, dry_run, files, program};

const SERVER_TOOL: &str = "corosync-qnetd-certutil";
const CLIENT_TOOL: &str = "corosync-qdevice-net-certutil";
/// Any of these makes a directory an NSS database.
const DATABASE: &[&str] = &["cert9.db", "key4.db", "pkcs11.txt", "cert8.db", "key3.db", "secmod.db"];
/// The server's CA certificate, in the directory of a node.
const CA_CERTIFICATE: &str = "qnetd-cacert.crt";

/// Makes the report for a failed step from its reason.
type Failure = fn(String) -> QdeviceReport;

const INIT_FAILED: Failure = |reason| QdeviceReport::InitializationFailed { model: MODEL, reason };
const IMPORT_FAILED: Failure = |reason| QdeviceReport::ImportFailed { reason };

pub(crate) fn exist(directory: &Path) -> bool {
    DATABASE.iter().any(|name| directory.join(name).exists())
}

fn require(directory: &Path) -> Result<(), Error> {
    // A dry run may have skipped the step that creates them.
    if exist(directory) || dry_run::has_skipped() {
        Ok(())
    } else {
        Err(Error::failed(QdeviceReport::NotInitialized { model: MODEL }))
    }
}

/// Removes a directory of certificates, if it exists.
///
/// # Errors
/// When it cannot be removed.
pub fn destroy(directory: &Path) -> Result<(), Error> {
    match files::remove_dir(directory) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(Error::failed(QdeviceReport::DestroyFailed {
                model: MODEL,
                reason: files::reason(&error, directory),
            }))
        }
        _ => Ok(()),
    }
}

/// An input file for a tool, in a directory that no other user can write to. It is removed when dropped.
struct TempFile(PathBuf);

impl TempFile {
    fn new(directory: &Path, content: &[u8], failure: Failure) -> Result<TempFile, Error> {
        let path = directory.join(format!("pcs-{}", std::process::id()));
        files::replace(&path, content, files::SECRET)
            .map_err(|error| Error::failed(failure(files::reason(&error, &path))))?;
        Ok(TempFile(path))
    }
}

impl Drop for TempFile {
    fn drop(&mut self) {
        // The file is private, so a leftover does no harm.
        let _ = files::remove(&self.0);
    }
}

/// Reads the file that a tool's output names.
fn stored(output: &str, failure: Failure) -> Result<Vec<u8>, Error> {
    let path = output.lines().find_map(|line| {
        line.strip_prefix("Certificate stored in ")
            .or_else(|| line.strip_prefix("Certificate request stored in "))
    });
    let path = path.ok_or_else(|| Error::failed(failure(output.trim().into())))?;
    std::fs::read(path).map_err(|error| Error::failed(failure(files::reason(&error, path.as_ref()))))
}

/// True in a dry run, which notes the tool's effect instead of its temporary files.
fn is_skipped(tool: &str, effect: &str) -> Result<bool, Error> {
    if dry_run::is_on() && !program::is_installed(tool) {
        return Err(program::missing(tool));
    }
    Ok(dry_run::instead(|| effect.to_string()))
}

pub(super) fn init_server(paths: &Paths) -> Result<(), Error> {
    if exist(&paths.qnetd_certificates) {
        return Err(Error::failed(QdeviceReport::AlreadyInitialized { model: MODEL }));
    }
    if is_skipped(SERVER_TOOL, "The qnetd certificates are created.")? {
        return Ok(());
    }
    program::stdout(SERVER_TOOL, &["-i"], INIT_FAILED).map(drop)
}

/// Signs a cluster's request, on the server.
///
/// # Errors
/// When the server has no certificates or its tool fails.
pub fn sign(paths: &Paths, request: &[u8], cluster: &str) -> Result<Vec<u8>, Error> {
    let failure: Failure = |reason| QdeviceReport::SignFailed { reason };
    require(&paths.qnetd_certificates)?;
    if is_skipped(SERVER_TOOL, "The cluster's certificate is signed.")? {
        return Ok(Vec::new());
    }
    let file = TempFile::new(&paths.qnetd_certificates, request, failure)?;
    stored(
        &program::stdout(SERVER_TOOL, &["-s", "-c", &file.0.to_string_lossy(), "-n", cluster], failure)?,
        failure,
    )
}

/// Replaces this node's certificates with a new database that trusts the server.
///
/// # Errors
/// When the tool fails.
pub fn init_client(paths: &Paths, ca_certificate: &[u8]) -> Result<(), Error> {
    let directory = &paths.qdevice_certificates;
    destroy(directory)?;
    if is_skipped(CLIENT_TOOL, "The qnetd CA certificate is stored.")? {
        return Ok(());
    }
    let path = directory.join(CA_CERTIFICATE);
    files::create_private_dir(directory)
        .and_then(|()| files::replace(&path, ca_certificate, files::PUBLIC))
        .map_err(|error| Error::failed(INIT_FAILED(files::reason(&error, &path))))?;
    program::stdout(CLIENT_TOOL, &["-i", "-c", &path.to_string_lossy()], INIT_FAILED).map(drop)
}

pub(super) fn signing_request(paths: &Paths, cluster: &str) -> Result<Vec<u8>, Error> {
    require(&paths.qdevice_certificates)?;
    if is_skipped(CLIENT_TOOL, "A key and a certificate request are created for the cluster.")? {
        return Ok(Vec::new());
    }
    stored(&program::stdout(CLIENT_TOOL, &["-r", "-n", cluster], INIT_FAILED)?, INIT_FAILED)
}

/// Packs the signed certificate with its key (PKCS #12).
pub(super) fn bundle(paths: &Paths, signed: &[u8]) -> Result<Vec<u8>, Error> {
    require(&paths.qdevice_certificates)?;
    if is_skipped(CLIENT_TOOL, "The certificate is exported together with its key.")? {
        return Ok(Vec::new());
    }
    let file = TempFile::new(&paths.qdevice_certificates, signed, IMPORT_FAILED)?;
    stored(
        &program::stdout(CLIENT_TOOL, &["-M", "-c", &file.0.to_string_lossy()], IMPORT_FAILED)?,
        IMPORT_FAILED,
    )
}

/// Imports the cluster's certificate and key on this node.
///
/// # Errors
/// When [`init_client`] has not run, or the tool fails.
pub fn import_client(paths: &Paths, bundle: &[u8]) -> Result<(), Error> {
    require(&paths.qdevice_certificates)?;
    if is_skipped(CLIENT_TOOL, "The cluster's qdevice certificate is stored.")? {
        return Ok(());
    }
    let file = TempFile::new(&paths.qdevice_certificates, bundle, IMPORT_FAILED)?;
    program::stdout(CLIENT_TOOL, &["-m", "-c", &file.0.to_string_lossy()], IMPORT_FAILED).map(drop)
}

/// The base64 part of a PEM certificate, without white space.
fn pem_body(text: &str) -> Result<String, Error> {
    let inside =
        text.split_once("-----BEGIN CERTIFICATE-----").and_then(|(_, rest)| rest.split_once("-----END"));
    let inside = inside.map(|(inside, _)| inside.split_whitespace().collect::<String>());
    inside.filter(|inside| !inside.is_empty()).ok_or_else(|| Error::failed(QdeviceReport::BadFormat))
}

/// Whether this node's database has the certificate of this cluster and that of this server.
pub(crate) fn client_matches(paths: &Paths, ca_certificate: &[u8], cluster: &str) -> Result<bool, Error> {
    let directory = paths.qdevice_certificates.to_string_lossy();
    let list = |arguments: &[&str]| {
        program::stdout("certutil", &[&["-d", &directory, "-L"], arguments].concat(), |reason| {
            QdeviceReport::ReadFailed { reason }
        })
    };
    let names = list(&[])?;
    Ok(["QNet CA", "Cluster Cert"].iter().all(|name| names.lines().any(|line| line.starts_with(name)))
        && list(&["-n", "Cluster Cert"])?
            .lines()
            .any(|line| line.trim() == format!("Subject: \"CN={cluster}\""))
        && pem_body(&String::from_utf8_lossy(ca_certificate))? == pem_body(&list(&["-n", "QNet CA", "-a"])?)?)
}

/// Decodes base64, which upstream breaks into lines.
pub(super) fn decode(text: &str) -> Option<Vec<u8>> {
    STANDARD.decode(text.split_whitespace().collect::<String>()).ok().filter(|bytes| !bytes.is_empty())
}

/// Decodes a certificate in base64 that a caller has sent. `description` names it in the error.
///
/// # Errors
/// When it is not base64. The text is not quoted, because it may contain a key.
pub fn decode_input(text: &str, description: &str) -> Result<Vec<u8>, Error> {
    decode(text)
        .ok_or_else(|| Error::Failed(invalid_value(description, "...", "'base64 encoded certificate'")))
}

pub fn encode(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificates_are_decoded() {
        assert_eq!(decode("YWJj\nZGVm\n").as_deref(), Some(&b"abcdef"[..]));
        assert_eq!((decode("?"), decode("")), (None, None));
        let text = "x\n-----BEGIN CERTIFICATE-----\nAB\r\nCD\n-----END CERTIFICATE-----\n";
        assert_eq!(pem_body(text), Ok("ABCD".into()));
        assert!(pem_body("AB").is_err());
    }

    #[test]
    fn the_file_that_a_tool_names_is_read() {
        let path = std::env::temp_dir().join(format!("relevo-stored-{}", std::process::id()));
        std::fs::write(&path, "it").unwrap();
        let output = format!("Creating\nCertificate request stored in {}\n", path.display());
        assert_eq!(stored(&output, INIT_FAILED).unwrap(), b"it");
        std::fs::remove_file(&path).unwrap();
        assert!(stored(&output, INIT_FAILED).is_err());
        assert_eq!(stored("nothing\n", INIT_FAILED), Err(Error::failed(INIT_FAILED("nothing".into()))));
    }
}
