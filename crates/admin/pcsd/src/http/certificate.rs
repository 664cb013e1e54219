//! The daemon's certificate: the reference's files, made when they are not there.

use std::io;
use std::path::Path;
use std::sync::{Arc, PoisonError, RwLock};

use pcsd_client::keys;
use pcsd_client::keys::KeyError;
use rustls::ServerConfig;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use sys::file::Staged;
use tokio_rustls::TlsAcceptor;

use crate::log::Log;

/// Why there is no usable certificate.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    #[error("{0}: {1}; remove pcsd.crt and pcsd.key there to have new ones made")]
    Unreadable(String, String),
    #[error("a certificate cannot be made: {0}")]
    Make(#[from] rcgen::Error),
    #[error("a certificate cannot be stored: {0}")]
    Store(#[from] io::Error),
    #[error(transparent)]
    Key(#[from] KeyError),
    #[error("TLS cannot be set up: {0}")]
    Tls(#[from] rustls::Error),
}

/// Years that a certificate of ours holds, as the reference's.
const YEARS: i32 = 10;

/// What new connections are greeted with. It is exchanged while the daemon serves; connections that are there stay.
#[derive(Clone)]
pub struct TlsConfig {
    config: Arc<RwLock<Arc<ServerConfig>>>,
    tls12: bool,
}

impl TlsConfig {
    /// From the files of the directory, which are made if they are not there.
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
        // A config is whole or not there: nobody leaves half of one behind.
        TlsAcceptor::from(self.config.read().unwrap_or_else(PoisonError::into_inner).clone())
    }

    /// Takes another certificate with its key, and keeps both. Two empty texts change nothing.
    ///
    /// # Errors
    /// What is wrong with them; the old ones are used further then.
    pub fn set(&self, directory: &Path, certificate: &str, key: &str) -> Result<(), String> {
        match (certificate.is_empty(), key.is_empty()) {
            (true, true) => return Ok(()),
            (true, false) => return Err("cannot save ssl certificate without ssl key".into()),
            (false, true) => return Err("cannot save ssl key without ssl certificate".into()),
            (false, false) => {}
        }
        let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(certificate.as_bytes()).collect();
        let chain = chain.map_err(|error| format!("Invalid certificate: {error}"))?;
        if chain.is_empty() {
            return Err("Invalid certificate: there is none in it".into());
        }
        let private =
            PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|error| format!("Invalid key: {error}"))?;
        let certified = keys::certified(chain, &private).map_err(|error| match error {
            KeyError::Mismatch => "Certificate does not match the key".to_string(),
            other => format!("Invalid certificate or key: {other}"),
        })?;
        let config = config_of(certified, self.tls12).map_err(|error| error.to_string())?;
        store(directory, certificate, key).map_err(|error| format!("cannot save ssl files: {error}"))?;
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
    let chain = CertificateDer::pem_file_iter(&certificate).map_err(fault)?;
    let chain: Vec<CertificateDer<'static>> = chain.collect::<Result<_, _>>().map_err(fault)?;
    let key = PrivateKeyDer::from_pem_file(&key).map_err(fault)?;
    Ok(keys::certified(chain, &key)?)
}

/// `tls12`: TLS 1.2 is offered beside 1.3.
fn config_of(key: CertifiedKey, tls12: bool) -> Result<Arc<ServerConfig>, rustls::Error> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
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
    // From yesterday on: clocks of other hosts may be behind.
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
    fn only_a_pair_that_fits_is_taken() {
        let folder = |name: &str| {
            let path = std::env::temp_dir().join(format!("relevo-certificate-{name}-{}", std::process::id()));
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
        assert!(tls.set(&own, &certificate, &read(&own, "pcsd.key")).unwrap_err().contains("does not match"));
        for (certificate, key) in [("", key.as_str()), (&certificate, ""), ("x", &key), (&certificate, "x")] {
            assert!(tls.set(&own, certificate, key).is_err());
        }
        assert_eq!(read(&own, "pcsd.crt"), old);
        tls.set(&own, &certificate, &key).unwrap();
        assert_eq!((read(&own, "pcsd.crt"), read(&own, "pcsd.key")), (certificate, key));
        for folder in [own, other] {
            std::fs::remove_dir_all(folder).unwrap();
        }
    }

    /// Serves with a key that OpenSSL has generated, and connects with our client and with OpenSSL's. Returns whether
    /// the stored certificate was the one presented.
    async fn presents_stored_certificate(name: &str, new_key: &str) -> bool {
        let directory = std::env::temp_dir().join(format!("relevo-key-{name}-{}", std::process::id()));
        std::fs::create_dir_all(&directory).unwrap();
        let openssl = async |arguments: String| {
            let mut command = tokio::process::Command::new("openssl");
            command.args(arguments.split(' ')).current_dir(&directory).stdin(std::process::Stdio::null());
            let output = command.output().await.unwrap();
            assert!(output.status.success(), "{name}: {}", String::from_utf8_lossy(&output.stderr));
            String::from_utf8_lossy(&output.stdout).into_owned()
        };
        openssl(format!("req -x509 -nodes -subj /CN=n1 -keyout pcsd.key -out pcsd.crt -newkey {new_key}"))
            .await;
        let stored = std::fs::read_to_string(directory.join("pcsd.crt")).unwrap();
        let log = Log::open(Path::new("/dev/null"), false);
        let tls = TlsConfig::load(&directory, "n1", true, &log).unwrap();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let guests = crate::http::connections::Shared::new(log.clone());
        tokio::spawn(crate::http::connections::serve(listener, tls, axum::Router::new(), guests, log));
        let (question, limit) = (pcsd_client::Request::get(""), std::time::Duration::from_secs(120));
        assert_eq!(
            pcsd_client::send("127.0.0.1", port, "", &question, limit).await.unwrap(),
            (404, String::new())
        );
        let presented = openssl(format!("s_client -connect 127.0.0.1:{port}")).await;
        assert_eq!(std::fs::read_to_string(directory.join("pcsd.crt")).unwrap(), stored);
        std::fs::remove_dir_all(&directory).unwrap();
        presented.contains(stored.trim())
    }

    #[tokio::test]
    async fn keys_of_openssl_are_served() {
        assert!(presents_stored_certificate("p521", "ec -pkeyopt ec_paramgen_curve:P-521").await);
        assert!(presents_stored_certificate("pss", "rsa-pss -pkeyopt rsa_keygen_bits:2048").await);
        assert!(presents_stored_certificate("rsa", "rsa:2048").await);
    }

    #[tokio::test]
    async fn an_unsupported_key_leaves_the_daemon_available() {
        assert!(!presents_stored_certificate("ed448", "ed448").await);
    }
}
