//! How a link is protected. Keys and certificates are read for each link, so replacing them needs no restart.

use std::fs::File;
use std::io::{ErrorKind, Read};
use std::net::TcpStream;
use std::path::{Path, PathBuf};

use sys::background::Lookup;
use sys::tls::{Authentication, Certificates, Session, Side};

use crate::Failure;
use crate::link::Stream;

/// Where the key of Pacemaker Remote is, unless `PCMK_authkey_location` is set. Pacemaker 2.1 also tries the second place.
const KEY_FILES: [&str; 2] = ["/etc/pacemaker/authkey", "/etc/corosync/authkey"];
/// The identity that upstream's client sends with the key.
const IDENTITY: &str = "lrmd";
/// TLS has a 16-bit field for the length of a pre-shared key.
const MAX_KEY_BYTES: u64 = 65_535;

/// What a link authenticates with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Credentials {
    /// No TLS.
    Clear,
    /// TLS without authentication.
    Anonymous,
    /// A pre-shared key: all bytes of the first of these files that exists.
    Key(Vec<PathBuf>),
    Certificates(Certificates),
}

/// The TLS settings of one side.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Security {
    pub credentials: Credentials,
    /// A GnuTLS priority string, instead of the system's default.
    pub priorities: Option<String>,
}

impl Security {
    pub const CLEAR: Security = Security { credentials: Credentials::Clear, priorities: None };

    /// For Pacemaker Remote: X.509 if it is configured, else the shared key. `setting` looks up a name without its prefix.
    pub fn of_remote_nodes(setting: impl Fn(&str) -> Option<String>) -> Security {
        let files =
            setting("authkey_location").map(PathBuf::from).into_iter().chain(KEY_FILES.map(PathBuf::from));
        Security::certificates_or(Credentials::Key(files.collect()), setting)
    }

    /// For remote CIB access: X.509 if it is configured, else encryption only.
    pub fn of_cib(setting: impl Fn(&str) -> Option<String>) -> Security {
        Security::certificates_or(Credentials::Anonymous, setting)
    }

    fn certificates_or(otherwise: Credentials, setting: impl Fn(&str) -> Option<String>) -> Security {
        let file = |name| setting(name).map(PathBuf::from);
        let credentials = match ["ca_file", "cert_file", "key_file"].map(file) {
            [Some(authority), Some(certificate), Some(key)] => Credentials::Certificates(Certificates {
                authority,
                revocations: file("crl_file"),
                certificate,
                key,
            }),
            _ => otherwise,
        };
        Security { credentials, priorities: setting("tls_priorities") }
    }

    /// Checks that the key can be read, if one is used.
    ///
    /// # Errors
    /// [`Failure::NoKey`].
    pub fn check_key(&self) -> Result<(), Failure> {
        match &self.credentials {
            Credentials::Key(files) => read_key(files).map(drop),
            _ => Ok(()),
        }
    }

    pub(crate) fn protect(&self, socket: TcpStream, side: Side) -> Result<Stream, Failure> {
        let key;
        let authentication = match &self.credentials {
            Credentials::Clear => return Ok(Stream::Clear(socket)),
            Credentials::Anonymous => Authentication::Anonymous,
            Credentials::Certificates(files) => {
                let Certificates { authority, revocations, certificate, key } = files;
                for file in [authority, certificate, key].into_iter().chain(revocations) {
                    check_responds(file)?;
                }
                Authentication::Certificates(files)
            }
            Credentials::Key(files) => {
                key = read_key(files)?;
                Authentication::SharedKey { identity: IDENTITY, key: &key }
            }
        };
        Session::new(socket, side, authentication, self.priorities.as_deref())
            .map(Stream::Tls)
            .map_err(Failure::Setup)
    }
}

/// Tries a file on a thread first, so that a hung mount fails the link and does not block the event loop.
fn check_responds(path: &Path) -> Result<(), Failure> {
    static READS: Lookup<PathBuf, ()> = Lookup::new();
    let responded = READS.current(path.to_path_buf(), |path| {
        // The caller's own read reports any error.
        let _ = File::open(path).and_then(|file| file.take(MAX_KEY_BYTES).read_to_end(&mut Vec::new()));
    });
    responded.ok_or_else(|| Failure::NoKey {
        path: path.to_path_buf(),
        cause: "its file system does not answer".into(),
    })
}

fn read_key(files: &[PathBuf]) -> Result<Vec<u8>, Failure> {
    let failure = |path: &Path, cause: String| Failure::NoKey { path: path.to_path_buf(), cause };
    for path in files {
        check_responds(path)?;
        let mut key = Vec::new();
        return match File::open(path).and_then(|file| file.take(MAX_KEY_BYTES + 1).read_to_end(&mut key)) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            Err(error) => Err(failure(path, crate::without_number(&error))),
            Ok(0) => Err(failure(path, "the file is empty".into())),
            Ok(bytes) if bytes as u64 > MAX_KEY_BYTES => {
                Err(failure(path, format!("the file is longer than {MAX_KEY_BYTES} bytes")))
            }
            Ok(_) => Ok(key),
        };
    }
    let first = files.first().map_or(Path::new(KEY_FILES[0]), PathBuf::as_path);
    Err(failure(first, "no such file; copy it from another node of the cluster".into()))
}
