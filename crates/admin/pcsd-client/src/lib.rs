//! Requests to the pcsd of another host. Both pcsd and `pcs` make them.

pub mod keys;
pub mod known_hosts;
pub mod renewal;
pub mod settings;
pub mod shared;

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::{Method, header};
use hyper_util::rt::TokioIo;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::verify_tls13_signature_with_raw_key;
use rustls::{ClientConfig, DigitallySignedStruct, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::keys::VERIFIERS;

/// The largest response that is read.
const MAX_RESPONSE_BYTES: usize = 16 << 20;
/// Connecting may take this fraction of a request's timeout. The rest is left for the response.
const CONNECT_TIMEOUT_DIVISOR: u32 = 6;

/// The default port of pcsd.
pub const PORT: u16 = 2224;

/// Why there is no response.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("Failed to connect to {address} port {port}: {source}")]
    Connect { address: String, port: u16, source: io::Error },
    #[error("Connection timed out after {} milliseconds: no answer from {address} port {port}", after.as_millis())]
    ConnectTimeout { address: String, port: u16, after: Duration },
    #[error("Operation timed out after {} milliseconds", .0.as_millis())]
    Timeout(Duration),
    #[error("TLS: {0}")]
    Tls(io::Error),
    #[error(transparent)]
    TlsSetup(#[from] rustls::Error),
    #[error(transparent)]
    ServerName(#[from] rustls_pki_types::InvalidDnsNameError),
    #[error(transparent)]
    InvalidRequest(#[from] hyper::http::Error),
    #[error(transparent)]
    Http(#[from] hyper::Error),
    /// The body is truncated or too long.
    #[error(transparent)]
    Body(Box<dyn std::error::Error + Send + Sync>),
}

#[derive(Debug, Clone)]
pub struct Request {
    pub method: Method,
    /// Including the query, without the leading slash.
    pub path: String,
    /// Empty if there is no body.
    pub content_type: String,
    pub body: Bytes,
}

impl Request {
    pub fn get(path: impl Into<String>) -> Request {
        let (path, content_type) = (path.into(), String::new());
        Request { method: Method::GET, path, content_type, body: Bytes::new() }
    }

    pub fn post(path: impl Into<String>, content_type: impl Into<String>, body: impl Into<Bytes>) -> Request {
        Request {
            method: Method::POST,
            path: path.into(),
            content_type: content_type.into(),
            body: body.into(),
        }
    }

    /// A POST request with a form.
    pub fn form<T: AsRef<str>>(path: impl Into<String>, fields: &[(T, T)]) -> Request {
        let body = form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        Request::post(path, "application/x-www-form-urlencoded", body)
    }
}

/// Sends a request to a host, and returns the status and the body of the response. The cookies identify the caller.
///
/// # Errors
/// When there is no response.
pub async fn send(
    address: &str,
    port: u16,
    cookies: &str,
    request: &Request,
    timeout: Duration,
) -> Result<(u16, String), Error> {
    send_on(&mut None, address, port, cookies, request, timeout).await
}

/// An idle connection that can be reused.
#[derive(Debug)]
pub struct Connection(hyper::client::conn::http1::SendRequest<Full<Bytes>>);

/// As [`send`], but reuses `connection` if it is open. After a response, `connection` holds the connection.
///
/// # Errors
/// When there is no response.
pub async fn send_on(
    connection: &mut Option<Connection>,
    address: &str,
    port: u16,
    cookies: &str,
    request: &Request,
    timeout: Duration,
) -> Result<(u16, String), Error> {
    let host =
        if address.contains(':') { format!("[{address}]:{port}") } else { format!("{address}:{port}") };
    let exchange = async {
        // The connection's task must run once to notice that the peer has closed it.
        tokio::task::yield_now().await;
        if let Some(mut open) = connection.take()
            && open.0.ready().await.is_ok()
        {
            return open.send(&host, cookies, request).await.inspect(|_| *connection = Some(open));
        }
        let after = timeout / CONNECT_TIMEOUT_DIVISOR;
        let connecting = tokio::time::timeout(after, connect(address, port));
        let stream =
            connecting.await.map_err(|_| Error::ConnectTimeout { address: address.into(), port, after })?;
        let stream = stream.map_err(|source| Error::Connect { address: address.into(), port, source })?;
        let stream = unverified_tls(address, stream).await?;
        let mut open = Connection::over(stream).await?;
        open.send(&host, cookies, request).await.inspect(|_| *connection = Some(open))
    };
    tokio::time::timeout(timeout, exchange).await.unwrap_or(Err(Error::Timeout(timeout)))
}

/// Starts TLS, and accepts any certificate.
///
/// # Errors
/// When the handshake fails.
pub async fn unverified_tls(
    host: &str,
    stream: TcpStream,
) -> Result<tokio_rustls::client::TlsStream<TcpStream>, Error> {
    let name = ServerName::try_from(host.to_string()).or_else(|_| ServerName::try_from("pcsd"))?;
    CONNECTOR.clone()?.connect(name, stream).await.map_err(Error::Tls)
}

/// Connects to the first of the host's addresses that accepts.
async fn connect(address: &str, port: u16) -> io::Result<TcpStream> {
    let name = address.to_string();
    let found = tokio::task::spawn_blocking(move || sys::names::address(&name)).await??;
    if found.is_empty() {
        return Err(io::Error::new(io::ErrorKind::NotFound, "Name or service not known"));
    }
    let all: Vec<_> = found.into_iter().map(|address| SocketAddr::new(address, port)).collect();
    TcpStream::connect(&*all).await
}

/// Sends a single request over any stream.
///
/// # Errors
/// When there is no response.
pub async fn send_over(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    host: &str,
    cookies: &str,
    request: &Request,
) -> Result<(u16, String), Error> {
    Connection::over(stream).await?.send(host, cookies, request).await
}

impl Connection {
    async fn over(stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) -> Result<Connection, Error> {
        let (sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
        // The task ends with the connection, and its errors surface in the requests.
        tokio::spawn(async move {
            let _ = connection.await;
        });
        Ok(Connection(sender))
    }

    async fn send(&mut self, host: &str, cookies: &str, request: &Request) -> Result<(u16, String), Error> {
        let mut message = hyper::Request::builder()
            .method(request.method.clone())
            .uri(format!("/{}", request.path))
            .header(header::HOST, host)
            .header(header::USER_AGENT, "pcs");
        if !cookies.is_empty() {
            message = message.header(header::COOKIE, cookies);
        }
        if !request.content_type.is_empty() {
            message = message
                .header(header::CONTENT_TYPE, &request.content_type)
                .header(header::CONTENT_LENGTH, request.body.len());
        }
        let message = message.body(Full::new(request.body.clone()))?;
        let response = self.0.send_request(message).await?;
        let code = response.status().as_u16();
        let body = Limited::new(response.into_body(), MAX_RESPONSE_BYTES)
            .collect()
            .await
            .map(|body| body.to_bytes());
        let body = body.map_err(Error::Body)?;
        Ok((code, String::from_utf8_lossy(&body).into_owned()))
    }
}

/// Nodes have self-signed certificates. A host proves its identity by accepting the token that it issued.
static CONNECTOR: LazyLock<Result<TlsConnector, rustls::Error>> = LazyLock::new(|| {
    let provider = Arc::new(keys::provider());
    let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let config =
        config?.dangerous().with_custom_certificate_verifier(Arc::new(AnyCertificate)).with_no_client_auth();
    Ok(TlsConnector::from(Arc::new(config)))
});

/// Accepts every certificate, but insists that the peer holds its key.
#[derive(Debug)]
struct AnyCertificate;

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        keys::verify_tls12(message, certificate, signed).map(|()| HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature_with_raw_key(message, &keys::public_key(certificate)?, signed, &VERIFIERS)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        VERIFIERS.supported_schemes()
    }
}
