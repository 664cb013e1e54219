//! Reads the response to an HTTP check.
//!
//! Many health endpoints are scripts behind xinetd or netcat. They answer before the request, omit the blank line after the
//! headers, announce a wrong length, or end with a reset. An HTTP library refuses those, so this reader judges only the status.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, BufReader, Take};

/// A response counts as complete after this much of it.
const LIMIT_BYTES: u64 = 1 << 20;
/// How long a body without an announced length is read.
const CLOSE_WAIT: Duration = Duration::from_millis(50);
/// No Content and Not Modified.
const WITHOUT_BODY: [u16; 2] = [204, 304];

/// How the end of the body is marked.
enum Framing {
    Length(u64),
    Chunks,
    Close,
}

pub struct Response<S> {
    stream: Take<BufReader<S>>,
    status: u16,
}

/// A status that is neither a success nor a redirection.
#[derive(Debug, thiserror::Error)]
#[error("HTTP status {0}")]
pub(super) struct BadStatus(pub u16);

pub(super) fn require_success(status: u16) -> io::Result<()> {
    if (200..400).contains(&status) { Ok(()) } else { Err(io::Error::other(BadStatus(status))) }
}

fn incomplete() -> io::Error {
    io::Error::other("incomplete response: the server has closed the connection")
}

fn status_of(line: &str) -> Option<u16> {
    line.strip_prefix("HTTP/")?.split_whitespace().nth(1)?.get(..3)?.parse().ok()
}

impl<S: AsyncRead + Unpin> Response<S> {
    /// Reads up to the final status, which informational responses may precede.
    ///
    /// # Errors
    /// The connection ends before a status, or the server does not speak HTTP.
    pub async fn begin(stream: S) -> io::Result<Response<S>> {
        let mut response = Response { stream: BufReader::new(stream).take(LIMIT_BYTES), status: 0 };
        loop {
            let line = response.line().await.ok_or_else(incomplete)?;
            response.status = status_of(&line).ok_or_else(|| io::Error::other("the response is not HTTP"))?;
            if response.status >= 200 {
                return Ok(response);
            }
            response.headers().await;
        }
    }

    /// Succeeds if the status is good. Waits for an announced body or the end of the connection, so that the check times out on a
    /// server that hangs after its headers.
    ///
    /// # Errors
    /// The status is neither a success nor a redirection.
    pub async fn judge(mut self) -> io::Result<()> {
        require_success(self.status)?;

        match self.headers().await {
            _ if WITHOUT_BODY.contains(&self.status) => {}
            Framing::Length(length) => self.discard(length).await,
            Framing::Chunks => self.discard_chunks().await,
            // Such a server may never close the connection. The short wait spares the others a broken pipe.
            Framing::Close => {
                let _ = tokio::time::timeout(CLOSE_WAIT, self.discard(LIMIT_BYTES)).await;
            }
        }
        Ok(())
    }

    /// `None` at the end of the connection.
    async fn line(&mut self) -> Option<String> {
        let mut bytes = Vec::new();
        // A reset, or an end without closing TLS first, is an end like any other.
        let _ = self.stream.read_until(b'\n', &mut bytes).await;
        (!bytes.is_empty()).then(|| String::from_utf8_lossy(&bytes).trim().to_string())
    }

    async fn headers(&mut self) -> Framing {
        let mut framing = Framing::Close;
        while let Some(line) = self.line().await {
            if line.is_empty() {
                return framing;
            }
            match line.to_ascii_lowercase().split_once(':') {
                Some(("transfer-encoding", value)) if value.ends_with("chunked") => framing = Framing::Chunks,
                Some(("content-length", value)) if matches!(framing, Framing::Close) => {
                    framing = value.trim().parse().map_or(Framing::Close, Framing::Length);
                }
                _ => {}
            }
        }
        Framing::Close
    }

    async fn discard(&mut self, length: u64) {
        let mut part = (&mut self.stream).take(length);
        let _ = tokio::io::copy_buf(&mut part, &mut tokio::io::sink()).await;
    }

    async fn discard_chunks(&mut self) {
        while let Some(line) = self.line().await {
            let digits = line.split([';', ' ']).next().unwrap_or_default();
            let Ok(length @ 1..) = u64::from_str_radix(digits, 16) else { return };
            self.discard(length).await;
            self.line().await;
        }
    }
}
