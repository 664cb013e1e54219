//! HTTP, TCP and program checks.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::str::FromStr;
use std::sync::OnceLock;
use std::time::{Duration, Instant};
use std::{fmt, io};

use hyper::Uri;
use sys::{RunError, Spawn};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::runtime::Runtime;

use super::response::{BadStatus, Response, require_success};
use crate::command_line::{CommandLine, InvalidCommand};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Check {
    Server(Server),
    Program(CommandLine),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Server {
    url: String,
    request: String,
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

enum Failure {
    Final(io::Error),
    /// The server has accepted the connection, but has not answered over TLS.
    Tls(io::Error),
}

/// The result of an HTTP check at another address than that of its URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Answer {
    Passed,
    /// No connection was accepted.
    Closed,
    /// A connection was accepted, but the response was not complete in time.
    TimedOut,
    Status(u16),
    /// The response is not HTTP, or the connection has ended without one.
    Invalid,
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

    /// The name or address of the server, unless the check is a program.
    pub fn host(&self) -> Option<&str> {
        match self {
            Check::Server(server) => Some(&server.host),
            Check::Program(_) => None,
        }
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

        let deadline = Instant::now() + timeout;
        let stream = run_until(deadline, server.connect())??;
        server.ask(stream, deadline)
    }

    /// The server of an HTTP or HTTPS check.
    pub(crate) fn web_server(&self) -> Option<&Server> {
        match self {
            Check::Server(server) if server.protocol != Protocol::Tcp => Some(server),
            _ => None,
        }
    }
}

fn run_until<T>(deadline: Instant, work: impl Future<Output = T>) -> io::Result<T> {
    Ok(runtime()?.block_on(async { tokio::time::timeout_at(deadline.into(), work).await })?)
}

/// It is never dropped, because that would wait for a name lookup, which cannot be cancelled.
fn runtime() -> io::Result<&'static Runtime> {
    static RUNTIME: OnceLock<Runtime> = OnceLock::new();
    if let Some(runtime) = RUNTIME.get() {
        return Ok(runtime);
    }

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    Ok(RUNTIME.get_or_init(|| runtime))
}

impl Server {
    fn parse(text: &str) -> Option<Server> {
        if !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return None;
        }

        // The path and the query are sent as they are, because servers accept more than the syntax of a URI does.
        let (scheme, rest) = text.split('#').next()?.split_once("://")?;
        let (authority, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let target = target.strip_prefix('/').unwrap_or(target);

        let url: Uri = format!("{scheme}://{authority}/").parse().ok()?;
        let (protocol, default_port) = match url.scheme_str()? {
            "tcp" if target.is_empty() || target.starts_with('?') => (Protocol::Tcp, None),
            "http" => (Protocol::Http, Some(80)),
            "https" => (Protocol::Https, Some(443)),
            _ => return None,
        };

        let host = url.host().filter(|host| !host.is_empty())?;
        let port = match authority.strip_prefix(host)? {
            "" => default_port?,
            rest => rest.strip_prefix(':')?.parse().ok()?,
        };
        Some(Server {
            url: format!("{url}{target}"),
            request: format!(
                "GET /{target} HTTP/1.1\r\nHost: {authority}\r\nUser-Agent: relevo-healthcheck\r\n\
                 Accept: */*\r\nConnection: close\r\n\r\n"
            ),
            protocol,
            host: host.trim_matches(['[', ']']).into(),
            port,
        })
    }

    /// `localhost` is resolved only once, because a lookup costs more than the rest of a check.
    async fn connect(&self) -> io::Result<TcpStream> {
        static LOCALHOST: OnceLock<Vec<IpAddr>> = OnceLock::new();
        let target = (self.host.as_str(), self.port);
        if self.host != "localhost" {
            return TcpStream::connect(target).await;
        }

        if LOCALHOST.get().is_none() {
            let found = tokio::net::lookup_host(target).await?;
            LOCALHOST.get_or_init(|| found.map(|address| address.ip()).collect());
        }
        let addresses: Vec<_> =
            LOCALHOST.get().into_iter().flatten().map(|ip| SocketAddr::new(*ip, self.port)).collect();
        TcpStream::connect(addresses.as_slice()).await
    }

    /// Whether the URL names the host that runs the check, or one of these virtual IPs. It waits for a name lookup.
    pub(crate) fn is_on_holder(&self, virtual_ips: &[IpAddr]) -> bool {
        let is_holder = |ip: IpAddr| ip.is_loopback() || ip.is_unspecified() || virtual_ips.contains(&ip);
        let found = (self.host.as_str(), self.port).to_socket_addrs();
        found.is_ok_and(|mut addresses| addresses.any(|address| is_holder(address.ip())))
    }

    /// Sends the request to another address. The port, the `Host` header and the name for TLS remain those of the URL.
    pub(crate) fn ask_at(&self, ip: IpAddr, timeout: Duration) -> Answer {
        let Ok(Ok(stream)) = run_until(Instant::now() + timeout, TcpStream::connect((ip, self.port))) else {
            return Answer::Closed;
        };
        let Err(error) = self.ask(stream, Instant::now() + timeout) else { return Answer::Passed };

        match error.get_ref().and_then(|cause| cause.downcast_ref()) {
            Some(BadStatus(status)) => Answer::Status(*status),
            None if error.kind() == io::ErrorKind::TimedOut => Answer::TimedOut,
            None => Answer::Invalid,
        }
    }

    fn ask(&self, stream: TcpStream, deadline: Instant) -> io::Result<()> {
        let peer = stream.peer_addr();
        match run_until(deadline, self.exchange(stream))? {
            Ok(()) => Ok(()),
            Err(Failure::Final(error)) => Err(error),
            Err(Failure::Tls(error)) => {
                self.ask_with_curl(peer?, error, deadline.saturating_duration_since(Instant::now()))
            }
        }
    }

    async fn exchange(&self, stream: TcpStream) -> Result<(), Failure> {
        let verdict = match self.protocol {
            Protocol::Tcp => Ok(()),
            Protocol::Http => self.get(stream).await.map_err(Failure::Final)?.judge().await,
            Protocol::Https => {
                // The certificate names the service, not the local address at which it is checked.
                let stream = pcsd_client::unverified_tls(&self.host, stream).await;
                let stream = stream.map_err(|error| Failure::Tls(io::Error::other(error)))?;
                self.get(stream).await.map_err(Failure::Tls)?.judge().await
            }
        };
        verdict.map_err(Failure::Final)
    }

    async fn get<S: AsyncRead + AsyncWrite + Unpin>(&self, mut stream: S) -> io::Result<Response<S>> {
        stream.write_all(self.request.as_bytes()).await?;
        stream.flush().await?;
        Response::begin(stream).await
    }

    /// rustls lacks CBC ciphers, RSA and DHE key exchange, renegotiation and some key types. The system's curl has them.
    fn ask_with_curl(&self, peer: SocketAddr, tls_error: io::Error, timeout: Duration) -> io::Result<()> {
        let curl = Spawn::new("curl")
            .args(["--disable", "--silent", "--insecure", "--globoff", "--noproxy", "*"])
            .args(["--connect-to", &format!("::{peer}")])
            .args(["--output", "/dev/null", "--write-out", "%{http_code}", "--url", &self.url]);
        let finished = curl.run(timeout).map_err(|error| match error {
            RunError::TimedOut(_) => io::ErrorKind::TimedOut.into(),
            RunError::Io(error) => io::Error::other(format!(
                "{tls_error}; curl, which supports older servers, cannot run: {error}"
            )),
        })?;

        let Ok(status @ 1..) = finished.stdout_text().parse::<u16>() else { return Err(tls_error) };
        require_success(status)
    }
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
        verdict_within(60_000, response, stays_open)
    }

    fn verdict_within(timeout_ms: u64, response: &'static str, stays_open: bool) -> Result<(), String> {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            BufReader::new(&stream).lines().map(Result::unwrap).find(String::is_empty);
            stream.write_all(response.as_bytes()).unwrap();
            stays_open.then_some(stream)
        });
        let verdict = run(&url, timeout_ms);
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
    fn the_final_status_decides() {
        assert_eq!(
            verdict_on("HTTP/1.1 103 Hints\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", true),
            Ok(())
        );
        assert_eq!(verdict_on("HTTP/1.0 200 OK\r\n\r\nok", false), Ok(()));
        assert_eq!(verdict_on("HTTP/1.0 503 No\r\n\r\n", false), Err("HTTP status 503".into()));
        assert_eq!(verdict_on("SSH-2.0\r\n", false), Err("the response is not HTTP".into()));
        assert_eq!(verdict_on("HTTP/1.0 200 OK\r\n\r\nok", true), Ok(()));
    }

    #[test]
    fn a_check_that_hangs_fails() {
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = silent.local_addr().unwrap();
        for check in ["sleep 60".into(), format!("http://{address}/"), format!("https://{address}/")] {
            assert!(run(&check, 50).unwrap_err().contains("timed out"), "{check}");
        }
    }

    #[test]
    fn the_responses_of_simple_scripts_pass() {
        for response in [
            "HTTP/1.1 200 OK",
            "HTTP/1.1 200 OK\n",
            "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nok",
            "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nok",
            "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nok",
            "HTTP/1.1 200 OK\r\nContent-Length: two\r\n\r\nok",
            r"HTTP/1.1 200 OK\r\n\r\n",
        ] {
            assert_eq!(verdict_on(response, false), Ok(()), "{response}");
        }
        assert_eq!(verdict_on("HTTP/1.1 503 No\n", false), Err("HTTP status 503".into()));
    }

    #[test]
    fn a_chunked_body_ends_with_its_last_chunk() {
        let whole = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1;a=b\r\n0\r\n0\r\n\r\n";
        assert_eq!(verdict_on(whole, true), Ok(()));
        let stalled = verdict_within(1_000, whole.strip_suffix("0\r\n\r\n").unwrap(), true);
        assert!(stalled.unwrap_err().contains("timed out"));
        assert_eq!(verdict_on("HTTP/1.1 204 No Content\r\n\r\n", true), Ok(()));
    }

    #[test]
    fn a_stored_url_may_have_any_visible_character() {
        let url = r#"http://[::1]:81/a<b>`?query=up{job="x"}>0"#;
        assert_eq!(Check::of_parameters(Some(url), None).unwrap().unwrap().to_string(), url);
    }

    #[test]
    fn servers_with_old_ciphers_pass() {
        if !test_support::has_tools(&["openssl", "curl"]) {
            return;
        }
        let scratch = tempfile::tempdir().unwrap();
        let key = scratch.path().join("check-key");
        let script = r#"[ -e "$0" ] || openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=a -keyout - >"$0" 2>/dev/null
            exec openssl s_server -www -accept 127.0.0.1:0 -cert "$0" -tls1_2 -cipher "$1" 2>/dev/null"#;

        for cipher in ["ECDHE-RSA-AES128-SHA256", "AES128-GCM-SHA256"] {
            let mut command = std::process::Command::new("sh");
            command.args(["-c", script]).arg(&key).arg(cipher).stdout(std::process::Stdio::piped());
            let mut server = command.spawn().unwrap();
            let mut lines = BufReader::new(server.stdout.take().unwrap()).lines().map(Result::unwrap);
            let listening = lines.find(|line| line.starts_with("ACCEPT ")).unwrap();

            let verdict = run(&listening.replace("ACCEPT ", "https://"), 60_000);
            server.kill().unwrap();
            server.wait().unwrap();
            assert_eq!(verdict, Ok(()), "{cipher}");
        }
    }
}
