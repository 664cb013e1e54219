//! The daemon's TLS certificate. It uses upstream's files, and generates them if they are missing.

use std::io;
use std::path::Path;
use std::sync::{Arc, PoisonError, RwLock};

use pcsd_client::keys;
use pcsd_client::keys::KeyError;
use rustls::ServerConfig;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls_pki_types::PrivateKeyDer;
use sys::file::Staged;
use tokio_rustls::TlsAcceptor;

use crate::log::Log;

/// Why there is no usable certificate.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    #[error("{0}: {1}; remove pcsd.crt and pcsd.key from that directory to generate new ones")]
    Unreadable(String, String),
    #[error("cannot generate a certificate: {0}")]
    Make(#[from] rcgen::Error),
    #[error("cannot save the certificate: {0}")]
    Store(#[from] io::Error),
    #[error(transparent)]
    Key(#[from] KeyError),
    #[error("cannot set up TLS: {0}")]
    Tls(#[from] rustls::Error),
}

/// Why a new certificate is refused.
#[derive(Debug, thiserror::Error)]
pub enum ReplaceError {
    #[error("cannot save ssl certificate without ssl key")]
    NoCertificate,
    #[error("cannot save ssl key without ssl certificate")]
    NoKey,
    #[error("Invalid certificate: {0}")]
    InvalidCertificate(rustls_pki_types::pem::Error),
    #[error("Invalid certificate: no certificate found")]
    EmptyChain,
    #[error("Invalid key: {0}")]
    InvalidKey(rustls_pki_types::pem::Error),
    #[error("Certificate does not match the key")]
    Mismatch,
    #[error("Invalid certificate or key: {0}")]
    Unusable(KeyError),
    #[error(transparent)]
    Tls(#[from] rustls::Error),
    #[error("cannot save ssl files: {0}")]
    Store(#[from] io::Error),
}

/// The validity of a generated certificate, as in upstream.
const YEARS: i32 = 10;

/// The TLS configuration for new connections. It can be replaced at run time without affecting open connections.
#[derive(Clone)]
pub struct TlsConfig {
    config: Arc<RwLock<Arc<ServerConfig>>>,
    tls12: bool,
}

impl TlsConfig {
    /// Loads the certificate from the directory, generating one if necessary.
    ///
    /// # Errors
    /// [`CertificateError`].
    pub fn load(directory: &Path, host: &str, tls12: bool, log: &Log) -> Result<TlsConfig, CertificateError> {
        let key = match stored(directory, host) {
            // Without pcsd, pcs cannot reach this node, not even to install another certificate.
            Err(CertificateError::Key(error)) => {
                log.warning(&format!(
                    "pcsd.crt and pcsd.key in {} are not used: {error}. Serving with a temporary self-signed \
                     certificate. Install another pair with 'pcs pcsd certkey --force CERTIFICATE KEY' and restart pcsd",
                    directory.display()
                ));
                let (certificate, key) = generate(host)?;
                keys::certified(
                    vec![certificate.der().clone()],
                    &PrivateKeyDer::Pkcs8(key.serialize_der().into()),
                )?
            }
            other => other?,
        };
        Ok(TlsConfig { config: Arc::new(RwLock::new(config_of(key, tls12)?)), tls12 })
    }

    pub fn acceptor(&self) -> TlsAcceptor {
        // The configuration is replaced atomically, so poisoning can be ignored.
        TlsAcceptor::from(self.config.read().unwrap_or_else(PoisonError::into_inner).clone())
    }

    /// Installs and stores a new certificate and key. Two empty strings change nothing.
    ///
    /// # Errors
    /// If they are invalid or cannot be stored. The old ones then stay in use.
    pub fn set(&self, directory: &Path, certificate: &str, key: &str) -> Result<(), ReplaceError> {
        match (certificate.is_empty(), key.is_empty()) {
            (true, true) => return Ok(()),
            (true, false) => return Err(ReplaceError::NoCertificate),
            (false, true) => return Err(ReplaceError::NoKey),
            (false, false) => {}
        }
        let chain = keys::read_chain(certificate.as_bytes()).map_err(ReplaceError::InvalidCertificate)?;
        if chain.is_empty() {
            return Err(ReplaceError::EmptyChain);
        }
        let private = keys::read_key(key.as_bytes()).map_err(ReplaceError::InvalidKey)?;
        let certified = keys::certified(chain, &private).map_err(|error| match error {
            KeyError::Mismatch => ReplaceError::Mismatch,
            other => ReplaceError::Unusable(other),
        })?;
        let config = config_of(certified, self.tls12)?;
        store(directory, certificate, key)?;
        *self.config.write().unwrap_or_else(PoisonError::into_inner) = config;
        Ok(())
    }
}

/// Replaces `pcsd.crt` and `pcsd.key`, both or neither.
fn store(directory: &Path, certificate: &str, key: &str) -> io::Result<()> {
    std::fs::create_dir_all(directory)?;
    let stage = |name: &str, text: &str| Staged::new(&directory.join(name), text.as_bytes(), 0o600);
    sys::file::commit_all(vec![stage("pcsd.key", key)?, stage("pcsd.crt", certificate)?])
        .map_err(|(_, error)| error)
}

/// `pcsd.crt` and `pcsd.key` of a directory; they are generated if one is missing.
fn stored(directory: &Path, host: &str) -> Result<CertifiedKey, CertificateError> {
    let (certificate, key) = (directory.join("pcsd.crt"), directory.join("pcsd.key"));
    if !certificate.exists() || !key.exists() {
        let (certificate, key) = generate(host)?;
        store(directory, &certificate.pem(), &key.serialize_pem())?;
    }
    let fault = |error: rustls_pki_types::pem::Error| {
        CertificateError::Unreadable(directory.display().to_string(), error.to_string())
    };
    let read = |path| std::fs::read(path).map_err(|error| fault(rustls_pki_types::pem::Error::Io(error)));
    let chain = keys::read_chain(&read(&certificate)?).map_err(fault)?;
    let key = keys::read_key(&read(&key)?).map_err(fault)?;
    Ok(keys::certified(chain, &key)?)
}

/// With `tls12`, TLS 1.2 is offered in addition to 1.3.
fn config_of(key: CertifiedKey, tls12: bool) -> Result<Arc<ServerConfig>, rustls::Error> {
    let provider = Arc::new(pcsd_client::keys::provider());
    let newest: &[&rustls::SupportedProtocolVersion] = &[&rustls::version::TLS13];
    let config = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(if tls12 { rustls::ALL_VERSIONS } else { newest })?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(key)));
    Ok(Arc::new(config))
}

fn generate(host: &str) -> Result<(rcgen::Certificate, rcgen::KeyPair), rcgen::Error> {
    let mut parameters = rcgen::CertificateParams::new(vec![host.to_string()])?;
    parameters.distinguished_name.push(rcgen::DnType::CommonName, host);
    parameters.distinguished_name.push(rcgen::DnType::OrganizationName, "pcsd");
    let today = sys::clock::local_now().date();
    // The certificate is valid from yesterday, because other hosts' clocks may be behind.
    let first = today.yesterday().unwrap_or(today);
    let day = |year: i32| rcgen::date_time_ymd(year, first.month() as u8, (first.day() as u8).min(28));
    parameters.not_before = day(i32::from(first.year()));
    parameters.not_after = day(i32::from(first.year()) + YEARS);
    let pair = rcgen::KeyPair::generate()?;
    Ok((parameters.self_signed(&pair)?, pair))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_and_key_must_match() {
        let scratch = tempfile::tempdir().unwrap();
        let folder = |name: &str| {
            let path = scratch.path().join(name);
            std::fs::create_dir_all(&path).unwrap();
            path
        };
        let (own, other) = (folder("own"), folder("other"));
        let log = Log::open(&own.join("log"), false);
        let tls = TlsConfig::load(&own, "n1", true, &log).unwrap();
        TlsConfig::load(&other, "n2", true, &log).unwrap();
        let read = |folder: &Path, name: &str| std::fs::read_to_string(folder.join(name)).unwrap();
        let (certificate, key) = (read(&other, "pcsd.crt"), read(&other, "pcsd.key"));
        let old = read(&own, "pcsd.crt");
        assert!(matches!(tls.set(&own, &certificate, &read(&own, "pcsd.key")), Err(ReplaceError::Mismatch)));
        for (certificate, key) in [("", key.as_str()), (&certificate, ""), ("x", &key), (&certificate, "x")] {
            assert!(tls.set(&own, certificate, key).is_err());
        }
        assert_eq!(read(&own, "pcsd.crt"), old);
        tls.set(&own, &certificate, &key).unwrap();
        assert_eq!((read(&own, "pcsd.crt"), read(&own, "pcsd.key")), (certificate, key));
    }

    /// Serves with a key that OpenSSL has generated, and connects with our client and with OpenSSL's. Returns whether
    /// the stored certificate was the one presented.
    async fn presents_stored_certificate(name: &str, new_key: &str) -> bool {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join(name);
        std::fs::create_dir(&directory).unwrap();
        let openssl = async |arguments: String| {
            let mut command = tokio::process::Command::new("openssl");
            command.args(arguments.split(' ')).current_dir(&directory).stdin(std::process::Stdio::null());
            let output = command.output().await.unwrap();
            assert!(output.status.success(), "{name}: {}", String::from_utf8_lossy(&output.stderr));
            String::from_utf8_lossy(&output.stdout).into_owned()
        };
        // Without extensions, OpenSSL before 3.2 signs a certificate of X.509 version 1.
        openssl(format!("req -nodes -subj /CN=n1 -keyout pcsd.key -out request -newkey {new_key}")).await;
        openssl("x509 -req -in request -key pcsd.key -copy_extensions copy -out pcsd.crt".into()).await;
        let stored = std::fs::read_to_string(directory.join("pcsd.crt")).unwrap();
        let log = Log::open(Path::new("/dev/null"), false);
        let tls = TlsConfig::load(&directory, "n1", true, &log).unwrap();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let connections = crate::http::connections::Shared::new(log.clone());
        tokio::spawn(crate::http::connections::serve(listener, tls, axum::Router::new(), connections, log));
        let (question, limit) = (pcsd_client::Request::get(""), std::time::Duration::from_secs(120));
        assert_eq!(
            pcsd_client::send("127.0.0.1", port, "", &question, limit).await.unwrap(),
            (404, String::new())
        );
        let presented = openssl(format!("s_client -connect 127.0.0.1:{port}")).await;
        assert_eq!(std::fs::read_to_string(directory.join("pcsd.crt")).unwrap(), stored);
        presented.contains(stored.trim())
    }

    #[tokio::test]
    async fn keys_of_openssl_are_served() {
        assert!(presents_stored_certificate("p521", "ec -pkeyopt ec_paramgen_curve:P-521").await);
        assert!(presents_stored_certificate("pss", "rsa-pss -pkeyopt rsa_keygen_bits:2048").await);
        assert!(presents_stored_certificate("rsa", "rsa:2048").await);
        assert!(presents_stored_certificate("critical", "ed25519 -addext 1.2.3.4=critical,DER:0500").await);
    }

    #[test]
    fn byte_order_marks_and_the_label_of_trusted_certificates_are_accepted() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join("key-marks");
        let (certificate, key) = generate("n1").unwrap();
        let trusted = certificate.pem().replace(" CERTIFICATE", " TRUSTED CERTIFICATE");
        store(&directory, &format!("\u{feff}{trusted}"), &format!("\u{feff}{}", key.serialize_pem()))
            .unwrap();

        assert_eq!(stored(&directory, "n1").unwrap().cert, [certificate.der().clone()]);
    }

    #[tokio::test]
    async fn an_unsupported_key_leaves_the_daemon_available() {
        assert!(!presents_stored_certificate("ed448", "ed448").await);
    }
}
