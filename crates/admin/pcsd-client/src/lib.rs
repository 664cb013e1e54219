//! One request to the node daemon of another host. This daemon makes them, and so does `pcs`, to many hosts at once.

pub mod keys;

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::{Method, Request, header};
use hyper_util::rt::TokioIo;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{verify_tls12_signature, verify_tls13_signature};
use rustls::{ClientConfig, DigitallySignedStruct, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::keys::VERIFIERS;

/// Longest answer that is read, in bytes.
const ANSWER_MAX_BYTES: usize = 16 << 20;
/// The part of a request's time after which a host that does not even take the connection is given up. It may need the rest
/// for its answer.
const CONNECT_PART: u32 = 6;

/// What is asked.
#[derive(Debug, Clone)]
pub struct Question {
    pub method: Method,
    /// With its query, and without the slash before it.
    pub path: String,
    /// What the body is; empty when there is none.
    pub kind: String,
    pub body: Bytes,
}

impl Question {
    pub fn get(path: impl Into<String>) -> Question {
        let (path, kind) = (path.into(), String::new());
        Question { method: Method::GET, path, kind, body: Bytes::new() }
    }

    pub fn post(path: impl Into<String>, kind: impl Into<String>, body: impl Into<Bytes>) -> Question {
        Question { method: Method::POST, path: path.into(), kind: kind.into(), body: body.into() }
    }

    /// Fields of a form.
    pub fn form<T: AsRef<str>>(path: impl Into<String>, fields: &[(T, T)]) -> Question {
        let body = form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        Question::post(path, "application/x-www-form-urlencoded", body)
    }
}

/// Asks a host, and gives the status and the text of its answer. The cookies say who asks.
///
/// # Errors
/// Why there is no answer.
pub async fn ask(
    address: &str,
    port: u16,
    cookies: &str,
    question: &Question,
    limit: Duration,
) -> Result<(u16, String), String> {
    ask_on(&mut None, address, port, cookies, question, limit).await
}

/// A connection that has served one question and can take the next.
#[derive(Debug)]
pub struct Line(hyper::client::conn::http1::SendRequest<Full<Bytes>>);

/// The same on a connection to that host that is open, or else on a new one. After an answer it is left in `line`.
///
/// # Errors
/// Why there is no answer.
pub async fn ask_on(
    line: &mut Option<Line>,
    address: &str,
    port: u16,
    cookies: &str,
    question: &Question,
    limit: Duration,
) -> Result<(u16, String), String> {
    let host =
        if address.contains(':') { format!("[{address}]:{port}") } else { format!("{address}:{port}") };
    let exchange = async {
        // A connection has to have its turn to notice that the other end has closed it.
        tokio::task::yield_now().await;
        if let Some(mut open) = line.take()
            && open.0.ready().await.is_ok()
        {
            return open.ask(&host, cookies, question).await.inspect(|_| *line = Some(open));
        }
        let connecting = tokio::time::timeout(limit / CONNECT_PART, connect(address, port));
        let stream = match connecting.await {
            Ok(connected) => {
                connected.map_err(|error| format!("Failed to connect to {address} port {port}: {error}"))?
            }
            Err(_) => {
                let ms = (limit / CONNECT_PART).as_millis();
                return Err(format!("Connection timed out after {ms} milliseconds"));
            }
        };
        let name = ServerName::try_from(address.to_string()).or_else(|_| ServerName::try_from("pcsd"));
        let name = name.map_err(|error| error.to_string())?;
        let stream = CONNECTOR.clone()?.connect(name, stream).await;
        let stream = stream.map_err(|error| format!("TLS: {error}"))?;
        let mut open = Line::over(stream).await?;
        open.ask(&host, cookies, question).await.inspect(|_| *line = Some(open))
    };
    let late = |_| Err(format!("Operation timed out after {} milliseconds", limit.as_millis()));
    tokio::time::timeout(limit, exchange).await.unwrap_or_else(late)
}

/// To the first of the host's addresses that answers.
async fn connect(address: &str, port: u16) -> io::Result<TcpStream> {
    let name = address.to_string();
    let found = tokio::task::spawn_blocking(move || sys::names::address(&name)).await??;
    if found.is_empty() {
        return Err(io::Error::new(io::ErrorKind::NotFound, "Name or service not known"));
    }
    let all: Vec<_> = found.into_iter().map(|address| SocketAddr::new(address, port)).collect();
    TcpStream::connect(&*all).await
}

/// The only exchange of a connection, whatever that consists of.
///
/// # Errors
/// Why there is no answer.
pub async fn converse(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    host: &str,
    cookies: &str,
    question: &Question,
) -> Result<(u16, String), String> {
    Line::over(stream).await?.ask(host, cookies, question).await
}

impl Line {
    async fn over(stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) -> Result<Line, String> {
        let (sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream))
            .await
            .map_err(|error| error.to_string())?;
        // It ends with the line; what is wrong with it shows there.
        tokio::spawn(async move {
            let _ = connection.await;
        });
        Ok(Line(sender))
    }

    async fn ask(&mut self, host: &str, cookies: &str, question: &Question) -> Result<(u16, String), String> {
        let mut request = Request::builder()
            .method(question.method.clone())
            .uri(format!("/{}", question.path))
            .header(header::HOST, host)
            .header(header::USER_AGENT, "pcs");
        if !cookies.is_empty() {
            request = request.header(header::COOKIE, cookies);
        }
        if !question.kind.is_empty() {
            request = request
                .header(header::CONTENT_TYPE, &question.kind)
                .header(header::CONTENT_LENGTH, question.body.len());
        }
        let request = request.body(Full::new(question.body.clone())).map_err(|error| error.to_string())?;
        let response = self.0.send_request(request).await.map_err(|error| error.to_string())?;
        let code = response.status().as_u16();
        let body =
            Limited::new(response.into_body(), ANSWER_MAX_BYTES).collect().await.map(|body| body.to_bytes());
        let body = body.map_err(|error| error.to_string())?;
        Ok((code, String::from_utf8_lossy(&body).into_owned()))
    }
}

/// Certificates of nodes are their own: hosts prove themselves by knowing the token that they gave out.
static CONNECTOR: LazyLock<Result<TlsConnector, String>> = LazyLock::new(|| {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let config = config
        .map_err(|error| error.to_string())?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(AnyCertificate))
        .with_no_client_auth();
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
        verify_tls12_signature(message, certificate, signed, &VERIFIERS)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &VERIFIERS)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        VERIFIERS.supported_schemes()
    }
}
