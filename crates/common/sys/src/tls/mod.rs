//! TLS on a non-blocking socket, from the system's GnuTLS and under its crypto policy.
//!
//! Pacemaker Remote authenticates with external pre-shared keys of up to 4096 bytes. rustls has no such keys, and OpenSSL
//! limits them to 512 bytes. The library is loaded on first use, so that clusters without remote nodes do not need it.

mod expiry;
mod library;

use std::ffi::{CString, c_char, c_int, c_uint};
use std::io::ErrorKind;
use std::net::TcpStream;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::ptr::null_mut;

pub use expiry::Expiry;
use library::{Datum, Handle, Library};

/// The most bytes in one record. A smaller buffer for [`Session::receive`] leaves data where no poller sees it.
pub const RECORD_BYTES: usize = 16 << 10;

// Constants of gnutls.h.
const SERVER: c_uint = 1;
const CLIENT: c_uint = 1 << 1;
const NONBLOCK: c_uint = 1 << 3;
const NO_SIGNAL: c_uint = 1 << 6;
const NO_TICKETS: c_uint = 1 << 10;
const CRD_CERTIFICATE: c_int = 1;
const CRD_ANON: c_int = 2;
const CRD_PSK: c_int = 4;
const PSK_KEY_RAW: c_int = 0;
const X509_FMT_PEM: c_int = 1;
const CERT_REQUIRE: c_int = 2;
const SEC_PARAM_MEDIUM: c_int = 35;
const SHUT_WR: c_int = 1;
const E_FATAL_ALERT_RECEIVED: c_int = -12;
const E_AGAIN: c_int = -28;
const E_NO_CERTIFICATE_FOUND: c_int = -49;
const E_INTERRUPTED: c_int = -52;
const E_PUSH_ERROR: c_int = -53;
const E_PULL_ERROR: c_int = -54;
const E_PREMATURE_TERMINATION: c_int = -110;
const E_CERTIFICATE_REQUIRED: c_int = -112;
const E_CERTIFICATE_VERIFICATION_ERROR: c_int = -348;
/// Bits of `gnutls_certificate_status_t`, and what each says about a certificate.
const CERTIFICATE_DEFECTS: [(c_uint, &str); 9] = [
    (1 << 5, "has been revoked"),
    (1 << 6, "is not from a trusted CA"),
    (1 << 7, "is signed by a certificate that is not a CA"),
    (1 << 8, "uses an algorithm that the crypto policy forbids"),
    (1 << 9, "is not valid yet"),
    (1 << 10, "has expired"),
    (1 << 11, "has an invalid signature"),
    (1 << 12, "cannot be checked because the revocation list has expired"),
    (1 << 15, "cannot be checked because the revocation list is not valid yet"),
];

/// Which end of the handshake this is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    Client,
    Server,
}

/// PEM files. Both sides present a certificate, and its chain is verified; its name is not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Certificates {
    pub authority: PathBuf,
    pub revocations: Option<PathBuf>,
    pub certificate: PathBuf,
    pub key: PathBuf,
}

/// How the two sides authenticate each other.
#[derive(Clone, Copy)]
pub enum Authentication<'a> {
    /// A client sends the identity; a server accepts any.
    SharedKey {
        identity: &'a str,
        key: &'a [u8],
    },
    Certificates(&'a Certificates),
    /// Encryption only.
    Anonymous,
}

/// Why a session cannot be set up or continued.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("GnuTLS cannot be loaded ({0}); install the package libgnutls30 or gnutls")]
    NoLibrary(String),
    #[error("cannot use {what} for TLS: {reason}")]
    Setup { what: String, reason: String },
    #[error("the peer closed the connection")]
    Closed,
    /// The kernel has given up on the connection, for example after a timeout.
    #[error("the connection was lost: {0}")]
    Lost(ErrorKind),
    /// Either side has refused the other's key, certificate or data.
    #[error("{0}")]
    Refused(String),
}

/// Credentials of one session.
struct Credentials {
    handle: Handle,
    kind: c_int,
    free: unsafe extern "C" fn(Handle),
}

impl Drop for Credentials {
    fn drop(&mut self) {
        // SAFETY: `free` belongs to the function that allocated the handle, and the session was freed before.
        unsafe { (self.free)(self.handle) }
    }
}

/// A TLS session and its socket.
pub struct Session {
    library: &'static Library,
    handle: Handle,
    credentials: Option<Credentials>,
    /// A server's pre-shared key. It is boxed because the session holds a pointer to it.
    key: Box<ServerKey>,
    socket: TcpStream,
    is_established: bool,
}

struct ServerKey(Vec<u8>);

// SAFETY: GnuTLS allows a session to move between threads if only one uses it at a time.
unsafe impl Send for Session {}

impl Session {
    /// Prepares a session. `priorities` replaces the system's default priority string.
    ///
    /// # Errors
    /// If GnuTLS is missing, or refuses the credentials or priorities.
    pub fn new(
        socket: TcpStream,
        side: Side,
        authentication: Authentication<'_>,
        priorities: Option<&str>,
    ) -> Result<Session, Error> {
        let library = library::load().map_err(Error::NoLibrary)?;
        let role = if side == Side::Server { SERVER } else { CLIENT };
        let mut handle = null_mut();
        // SAFETY: `handle` is a valid place for the result.
        let code = unsafe { (library.init)(&mut handle, role | NONBLOCK | NO_SIGNAL | NO_TICKETS) };
        check(library, code, "a new session")?;
        let key = Box::new(ServerKey(Vec::new()));
        let mut session = Session { library, handle, credentials: None, key, socket, is_established: false };
        session.set_priorities(priorities, authentication)?;
        let credentials = match authentication {
            Authentication::SharedKey { identity, key } => session.shared_key(side, identity, key)?,
            Authentication::Certificates(files) => session.certificates(side, files)?,
            Authentication::Anonymous => session.anonymous(side)?,
        };
        let credentials = session.credentials.insert(credentials);
        let fd = session.socket.as_raw_fd();
        // SAFETY: the credentials and the socket live as long as the session.
        let code = unsafe {
            (library.transport_set_int2)(handle, fd, fd);
            // The caller has its own deadline.
            (library.handshake_set_timeout)(handle, 0);
            (library.credentials_set)(handle, credentials.kind, credentials.handle)
        };
        check(library, code, "the credentials")?;
        Ok(session)
    }

    /// Adds the key exchanges that the authentication needs. Those that the system's policy forbids stay disabled.
    fn set_priorities(&self, base: Option<&str>, authentication: Authentication<'_>) -> Result<(), Error> {
        let added = match authentication {
            Authentication::SharedKey { .. } => Some("+ECDHE-PSK:+DHE-PSK:+PSK"),
            Authentication::Anonymous => Some("+ANON-ECDH:+ANON-DH"),
            Authentication::Certificates(_) => None,
        };
        let text = [base, added].into_iter().flatten().collect::<Vec<_>>().join(":");
        let what = format!("the priority string '{text}'");
        let terminated = terminated(text.as_bytes(), &what)?;
        let (library, string) = (self.library, terminated.as_ptr());
        // SAFETY: the string outlives the call.
        let code = unsafe {
            match (base, added) {
                (Some(_), _) => (library.priority_set_direct)(self.handle, string, null_mut()),
                (None, Some(_)) => (library.set_default_priority_append)(self.handle, string, null_mut(), 0),
                (None, None) => (library.set_default_priority)(self.handle),
            }
        };
        check(library, code, &what)
    }

    fn allocate(
        &self,
        kind: c_int,
        allocate: unsafe extern "C" fn(*mut Handle) -> c_int,
        free: unsafe extern "C" fn(Handle),
    ) -> Result<Credentials, Error> {
        let mut handle = null_mut();
        // SAFETY: `handle` is a valid place for the result.
        check(self.library, unsafe { allocate(&mut handle) }, "new credentials")?;
        Ok(Credentials { handle, kind, free })
    }

    fn shared_key(&mut self, side: Side, identity: &str, key: &[u8]) -> Result<Credentials, Error> {
        const WHAT: &str = "the pre-shared key";
        let library = self.library;
        let size = c_uint::try_from(key.len()).map_err(|error| setup(WHAT, error))?;
        if side == Side::Client {
            let made = self.allocate(
                CRD_PSK,
                library.psk_allocate_client_credentials,
                library.psk_free_client_credentials,
            )?;
            let (identity, key) =
                (terminated(identity.as_bytes(), WHAT)?, Datum { data: key.as_ptr().cast_mut(), size });
            // SAFETY: GnuTLS only reads the identity and the key, and copies both.
            let code = unsafe {
                (library.psk_set_client_credentials)(made.handle, identity.as_ptr(), &key, PSK_KEY_RAW)
            };
            return check(library, code, WHAT).map(|()| made);
        }
        let made = self.allocate(
            CRD_PSK,
            library.psk_allocate_server_credentials,
            library.psk_free_server_credentials,
        )?;
        self.key.0 = key.to_vec();
        // SAFETY: the boxed key stays in place and unchanged for the life of the session.
        let code = unsafe {
            (library.session_set_ptr)(self.handle, (&raw const *self.key).cast_mut().cast());
            (library.psk_set_server_credentials_function)(made.handle, give_key);
            (library.psk_set_server_known_dh_params)(made.handle, SEC_PARAM_MEDIUM)
        };
        check(library, code, WHAT).map(|()| made)
    }

    fn anonymous(&self, side: Side) -> Result<Credentials, Error> {
        let library = self.library;
        if side == Side::Client {
            return self.allocate(
                CRD_ANON,
                library.anon_allocate_client_credentials,
                library.anon_free_client_credentials,
            );
        }
        let made = self.allocate(
            CRD_ANON,
            library.anon_allocate_server_credentials,
            library.anon_free_server_credentials,
        )?;
        // SAFETY: the handle was just allocated.
        let code = unsafe { (library.anon_set_server_known_dh_params)(made.handle, SEC_PARAM_MEDIUM) };
        check(library, code, "Diffie-Hellman parameters").map(|()| made)
    }

    fn certificates(&self, side: Side, files: &Certificates) -> Result<Credentials, Error> {
        let library = self.library;
        let made = self.allocate(
            CRD_CERTIFICATE,
            library.certificate_allocate_credentials,
            library.certificate_free_credentials,
        )?;
        let path = |file: &Path| terminated(file.as_os_str().as_bytes(), &file.display().to_string());
        let lists = [
            (library.certificate_set_x509_trust_file, Some(&files.authority)),
            (library.certificate_set_x509_crl_file, files.revocations.as_ref()),
        ];
        for (load, file) in lists.into_iter().filter_map(|(load, file)| Some((load, file?))) {
            let (name, what) = (path(file)?, file.display().to_string());
            // SAFETY: the name outlives the call.
            let count = unsafe { load(made.handle, name.as_ptr(), X509_FMT_PEM) };
            check(library, count, &what)?;
            if count == 0 {
                return Err(setup(&what, "it has no entry in PEM format"));
            }
        }
        let (certificate, key) = (path(&files.certificate)?, path(&files.key)?);
        // SAFETY: the names outlive the call; a null host name skips the name check.
        let code = unsafe {
            (library.session_set_verify_cert)(self.handle, std::ptr::null(), 0);
            if side == Side::Server {
                (library.certificate_server_set_request)(self.handle, CERT_REQUIRE);
            }
            (library.certificate_set_x509_key_file)(
                made.handle,
                certificate.as_ptr(),
                key.as_ptr(),
                X509_FMT_PEM,
            )
        };
        let what = format!("{} with {}", files.certificate.display(), files.key.display());
        check(library, code, &what).map(|()| made)
    }

    pub fn socket(&self) -> &TcpStream {
        &self.socket
    }

    /// Continues the handshake; true once it is complete.
    ///
    /// # Errors
    /// If the handshake has failed. The peer is told why.
    pub fn handshake(&mut self) -> Result<bool, Error> {
        // SAFETY: the session is initialised.
        let code = unsafe { (self.library.handshake)(self.handle) };
        self.is_established = self.progress(code as isize)?.is_some();
        Ok(self.is_established)
    }

    /// Whether an incomplete handshake waits to write, rather than to read.
    pub fn waits_to_write(&self) -> bool {
        // SAFETY: the session is initialised.
        unsafe { (self.library.record_get_direction)(self.handle) == 1 }
    }

    /// Sends up to one record, and returns its length. After `None`, call it again with the same bytes.
    ///
    /// # Errors
    /// If the connection has ended.
    pub fn send(&mut self, bytes: &[u8]) -> Result<Option<usize>, Error> {
        // SAFETY: the pointer and length describe one slice.
        self.progress(unsafe { (self.library.record_send)(self.handle, bytes.as_ptr(), bytes.len()) })
    }

    /// Receives up to one record; `None` if there is none yet.
    ///
    /// # Errors
    /// If the connection has ended.
    pub fn receive(&mut self, into: &mut [u8; RECORD_BYTES]) -> Result<Option<usize>, Error> {
        // SAFETY: the pointer and length describe one array.
        match unsafe { (self.library.record_recv)(self.handle, into.as_mut_ptr(), into.len()) } {
            0 => Err(Error::Closed),
            result => self.progress(result),
        }
    }

    /// Interprets the result of a call that may block.
    fn progress(&self, result: isize) -> Result<Option<usize>, Error> {
        if let Ok(bytes) = usize::try_from(result) {
            return Ok(Some(bytes));
        }
        let cause = std::io::Error::last_os_error().kind();
        let is_lost =
            matches!(cause, ErrorKind::TimedOut | ErrorKind::HostUnreachable | ErrorKind::NetworkUnreachable);
        let (library, code) = (self.library, c_int::try_from(result).unwrap_or(c_int::MIN));
        // SAFETY: the session is initialised, and the library's texts are static.
        unsafe {
            match code {
                E_AGAIN | E_INTERRUPTED => Ok(None),
                E_PUSH_ERROR | E_PULL_ERROR if is_lost => Err(Error::Lost(cause)),
                E_PUSH_ERROR | E_PULL_ERROR | E_PREMATURE_TERMINATION => Err(Error::Closed),
                E_FATAL_ALERT_RECEIVED => {
                    let alert = library::text((library.alert_get_name)((library.alert_get)(self.handle)));
                    Err(Error::Refused(format!("the peer sent the TLS alert '{alert}'")))
                }
                _ if (library.error_is_fatal)(code) == 0 => Ok(None),
                _ => {
                    (library.alert_send_appropriate)(self.handle, code);
                    let reason = self.certificate_defect(code);
                    Err(Error::Refused(reason.unwrap_or_else(|| library::text((library.strerror)(code)))))
                }
            }
        }
    }

    /// Why the peer's certificate was refused, if the error is about that. GnuTLS's own texts do not say.
    fn certificate_defect(&self, code: c_int) -> Option<String> {
        match code {
            // A client withholds a certificate whose CA the server has not named.
            E_NO_CERTIFICATE_FOUND | E_CERTIFICATE_REQUIRED => {
                Some("the peer has no certificate from a trusted CA".into())
            }
            E_CERTIFICATE_VERIFICATION_ERROR => {
                // SAFETY: the session is initialised.
                let status = unsafe { (self.library.session_get_verify_cert_status)(self.handle) };
                let (_, defect) = CERTIFICATE_DEFECTS.iter().find(|(bit, _)| status & bit != 0)?;
                Some(format!("the peer's certificate {defect}"))
            }
            _ => None,
        }
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        // SAFETY: the session is initialised and not used afterwards. The socket does not block, and is still open.
        unsafe {
            if self.is_established {
                (self.library.bye)(self.handle, SHUT_WR);
            }
            (self.library.deinit)(self.handle);
        }
    }
}

/// Gives GnuTLS a copy of the server's key, whatever identity the client has sent.
extern "C" fn give_key(session: Handle, _identity: *const c_char, result: *mut Datum) -> c_int {
    let Ok(library) = library::load() else { return -1 };
    // SAFETY: the session's pointer is its `ServerKey`, whose length fits the size field. GnuTLS frees the copy.
    unsafe {
        let ServerKey(key) = &*(library.session_get_ptr)(session).cast::<ServerKey>();
        let data = (library.malloc)(key.len()).cast::<u8>();
        if data.is_null() {
            return -1;
        }
        data.copy_from_nonoverlapping(key.as_ptr(), key.len());
        result.write(Datum { data, size: key.len() as c_uint });
    }
    0
}

fn check(library: &Library, code: c_int, what: &str) -> Result<(), Error> {
    if code >= 0 {
        return Ok(());
    }
    // SAFETY: the library's texts are static.
    Err(setup(what, unsafe { library::text((library.strerror)(code)) }))
}

fn setup(what: &str, reason: impl ToString) -> Error {
    Error::Setup { what: what.to_string(), reason: reason.to_string() }
}

fn terminated(bytes: &[u8], what: &str) -> Result<CString, Error> {
    CString::new(bytes).map_err(|error| setup(what, error))
}
