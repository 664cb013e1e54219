//! HTTP, TCP and program checks.

use std::error::Error;
use std::str::FromStr;
use std::time::Duration;
use std::{fmt, io};

use http_body_util::BodyExt;
use hyper::Uri;
use hyper::header::{CONNECTION, HOST, USER_AGENT};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::command_line::{CommandLine, InvalidCommand};

/// A response counts as complete after this much of its body.
const BODY_LIMIT_BYTES: usize = 1 << 20;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Check {
    Server(Server),
    Program(CommandLine),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Server {
    url: Uri,
    protocol: Protocol,
    host: String,
    port: u16,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Protocol {
    Tcp,
    Http,
    Https,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidCheck {
    #[error("a URL is http://HOST[:PORT]/PATH, https://HOST[:PORT]/PATH or tcp://HOST:PORT")]
    Url,
    #[error(transparent)]
    Command(#[from] InvalidCommand),
}

impl FromStr for Check {
    type Err = InvalidCheck;

    fn from_str(text: &str) -> Result<Check, InvalidCheck> {
        let text = text.trim_matches(' ');
        if text.split_once("://").is_some_and(|(scheme, _)| scheme.chars().all(char::is_alphanumeric)) {
            return Server::parse(text).map(Check::Server).ok_or(InvalidCheck::Url);
        }
        Ok(Check::Program(text.parse()?))
    }
}

impl fmt::Display for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Check::Server(server) => server.url.fmt(f),
            Check::Program(command) => command.fmt(f),
        }
    }
}

impl Check {
    /// Reads the agent's parameters. In `check`, the arguments of a program are split at spaces and have no quoting.
    ///
    /// # Errors
    /// If the value is malformed.
    pub fn of_parameters(check: Option<&str>, command: Option<&str>) -> Result<Option<Check>, InvalidCheck> {
        match (check, command) {
            (Some(text), _) if text.starts_with('/') => {
                Ok(Some(Check::Program(CommandLine::of_words(text.split_whitespace())?)))
            }
            (Some(text), _) | (None, Some(text)) => text.parse().map(Some),
            (None, None) => Ok(None),
        }
    }

    /// The name of the parameter from which [`Check::of_parameters`] reads this check's text back.
    pub fn parameter(&self) -> &'static str {
        if self.to_string().contains('\'') { "command" } else { "check" }
    }

    /// Whether each attempt starts a process or a TLS session.
    pub fn is_costly(&self) -> bool {
        !matches!(self, Check::Server(Server { protocol: Protocol::Tcp | Protocol::Http, .. }))
    }

    /// Runs the check once. `user` applies to a program.
    ///
    /// # Errors
    /// Why it has failed.
    pub fn run(&self, user: Option<&str>, timeout: Duration) -> io::Result<()> {
        let server = match self {
            Check::Program(command) => return command.run(user, timeout),
            Check::Server(server) => server,
        };

        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let result = runtime.block_on(async { tokio::time::timeout(timeout, server.ask()).await });
        // A name lookup cannot be cancelled, and must not extend the timeout.
        runtime.shutdown_background();
        result?
    }
}

impl Server {
    fn parse(text: &str) -> Option<Server> {
        let url: Uri = text.parse().ok().filter(|_| text.is_ascii())?;
        let (protocol, default_port) = match url.scheme_str()? {
            "tcp" if url.path().len() <= 1 => (Protocol::Tcp, None),
            "http" => (Protocol::Http, Some(80)),
            "https" => (Protocol::Https, Some(443)),
            _ => return None,
        };

        let host = url.host().filter(|host| !host.is_empty())?;
        let port = match url.authority()?.as_str().strip_prefix(host)? {
            "" => default_port?,
            rest => rest.strip_prefix(':')?.parse().ok()?,
        };
        Some(Server { host: host.trim_matches(['[', ']']).into(), url, protocol, port })
    }

    async fn ask(&self) -> io::Result<()> {
        let stream = TcpStream::connect((self.host.as_str(), self.port)).await?;
        match self.protocol {
            Protocol::Tcp => Ok(()),
            Protocol::Http => self.get(stream).await,
            // The certificate names the service, not the local address at which it is checked.
            Protocol::Https => {
                self.get(pcsd_client::unverified_tls(&self.host, stream).await.map_err(io::Error::other)?)
                    .await
            }
        }
    }

    async fn get(&self, stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) -> io::Result<()> {
        let (mut sender, connection) = hyper::client::conn::http1::Builder::new()
            .title_case_headers(true)
            .ignore_invalid_headers_in_responses(true)
            .handshake(TokioIo::new(stream))
            .await
            .map_err(bad_response)?;
        tokio::spawn(connection);

        let query = self.url.query().map(|query| format!("?{query}")).unwrap_or_default();
        let request = hyper::Request::get(format!("{}{query}", self.url.path()))
            .header(HOST, self.url.authority().map_or("", |authority| authority.as_str()))
            .header(USER_AGENT, "relevo-healthcheck")
            .header(CONNECTION, "close")
            .body(String::new())
            .map_err(io::Error::other)?;
        let mut response = sender.send_request(request).await.map_err(bad_response)?;
        let status = response.status().as_u16();
        if !(200..400).contains(&status) {
            return Err(io::Error::other(format!("HTTP status {status}")));
        }

        let has_length =
            ["content-length", "transfer-encoding"].iter().any(|name| response.headers().contains_key(*name));
        let mut received = 0;
        while received < BODY_LIMIT_BYTES {
            match response.frame().await {
                Some(Ok(frame)) => received += frame.data_ref().map_or(0, |data| data.len()),
                Some(Err(error)) if has_length => return Err(bad_response(error)),
                // Simple servers end the body with a reset, or without closing TLS first.
                Some(Err(_)) | None => break,
            }
        }
        Ok(())
    }
}

fn bad_response(error: hyper::Error) -> io::Error {
    if error.is_parse() {
        return io::Error::other("the response is not HTTP");
    }
    io::Error::other(format!("incomplete response: {}", error.source().unwrap_or(&error)))
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::net::TcpListener;

    use super::*;

    fn run(text: &str, timeout_ms: u64) -> Result<(), String> {
        text.parse::<Check>()
            .unwrap()
            .run(None, Duration::from_millis(timeout_ms))
            .map_err(|error| error.to_string())
    }

    fn verdict_on(response: &'static str, stays_open: bool) -> Result<(), String> {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            BufReader::new(&stream).lines().map(Result::unwrap).find(String::is_empty);
            stream.write_all(response.as_bytes()).unwrap();
            stays_open.then_some(stream)
        });
        let verdict = run(&url, 60_000);
        server.join().unwrap();
        verdict
    }

    #[test]
    fn malformed_urls_are_refused() {
        for text in [
            "tcp://a",
            "http://a:70000",
            "ftp://a/",
            "http:///",
            "http://u:p@a/",
            "http://a/\r\nX: y",
            "http://[::1",
        ] {
            assert_eq!(text.parse::<Check>(), Err(InvalidCheck::Url), "{text}");
        }
    }

    #[test]
    fn a_stored_check_keeps_its_literal_arguments() {
        let stored = Check::of_parameters(Some("/bin/test $(a) != 'b;"), None).unwrap().unwrap();
        assert_eq!(
            stored,
            Check::Program(CommandLine::of_words(["/bin/test", "$(a)", "!=", "'b;"]).unwrap())
        );
        assert_eq!(stored.parameter(), "command");
        assert_eq!(Check::of_parameters(None, Some(&stored.to_string())), Ok(Some(stored)));
    }

    #[test]
    fn the_final_and_complete_response_decides() {
        assert_eq!(
            verdict_on("HTTP/1.1 103 Hints\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", true),
            Ok(())
        );
        assert_eq!(verdict_on("HTTP/1.0 200 OK\r\n\r\nok", false), Ok(()));
        assert_eq!(verdict_on("HTTP/1.0 503 No\r\n\r\n", false), Err("HTTP status 503".into()));
        assert_eq!(verdict_on("SSH-2.0\r\n", false), Err("the response is not HTTP".into()));
        let cut = verdict_on("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nok", false);
        assert!(cut.unwrap_err().starts_with("incomplete response"));
    }

    #[test]
    fn a_check_that_hangs_fails() {
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = silent.local_addr().unwrap();
        for check in ["sleep 60".into(), format!("http://{address}/"), format!("https://{address}/")] {
            assert!(run(&check, 50).unwrap_err().contains("timed out"), "{check}");
        }
    }
}
