//! HTTP, TCP and script checks. No shell is involved in any of them.

use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::str::FromStr;
use std::time::{Duration, Instant};

use sys::child::{ChildExit, Output, Spawn};
use sys::poll::{Interest, wait_one};

/// How much of a response is read. Servers log an error if the client leaves earlier.
const RESPONSE_LIMIT_BYTES: usize = 64 << 10;
const HTTP_PORT: u16 = 80;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Check {
    Tcp { host: String, port: u16 },
    Http { host: String, port: u16, request: String },
    Program { path: String, arguments: Vec<String> },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "a check is http://HOST[:PORT]/PATH, https://HOST[:PORT]/PATH, tcp://HOST:PORT, or the absolute path of a program"
)]
pub struct InvalidCheck;

impl FromStr for Check {
    type Err = InvalidCheck;

    fn from_str(text: &str) -> Result<Check, InvalidCheck> {
        if text.starts_with('/') && !text.contains(char::is_control) {
            let mut words = text.split_whitespace().map(str::to_string);
            return Ok(Check::Program {
                path: words.next().ok_or(InvalidCheck)?,
                arguments: words.collect(),
            });
        }
        if !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(InvalidCheck);
        }
        let (scheme, rest) = text.split_once("://").ok_or(InvalidCheck)?;
        let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
        let (host, port) = host_and_port(authority).ok_or(InvalidCheck)?;
        match (scheme, port) {
            ("tcp", Some(port)) if path.is_empty() => Ok(Check::Tcp { host, port }),
            ("http", _) => {
                let request = format!(
                    "GET /{path} HTTP/1.1\r\nHost: {authority}\r\nUser-Agent: relevo-healthcheck\r\nConnection: close\r\n\r\n"
                );
                Ok(Check::Http { host, port: port.unwrap_or(HTTP_PORT), request })
            }
            ("https", _) => {
                // The certificate names the service, not the local address at which it is checked.
                let words =
                    ["--disable", "--fail", "--insecure", "--globoff", "--noproxy", "*", "--url", text];
                Ok(Check::Program { path: "curl".into(), arguments: words.map(str::to_string).into() })
            }
            _ => Err(InvalidCheck),
        }
    }
}

fn host_and_port(authority: &str) -> Option<(String, Option<u16>)> {
    let (host, rest) = match authority.strip_prefix('[') {
        Some(rest) => rest.split_once(']')?,
        None => authority.split_at(authority.find(':').unwrap_or(authority.len())),
    };
    let port = if rest.is_empty() { None } else { Some(rest.strip_prefix(':')?.parse().ok()?) };
    let is_plain = host.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:".contains(c));
    (is_plain && !host.is_empty()).then(|| (host.to_string(), port))
}

impl Check {
    /// Runs the check once.
    ///
    /// # Errors
    /// Why it has failed.
    pub fn run(&self, timeout: Duration) -> io::Result<()> {
        let deadline = Instant::now() + timeout;
        match self {
            Check::Tcp { host, port } => connect(host, *port, deadline).map(drop),
            Check::Http { host, port, request } => get(connect(host, *port, deadline)?, request, deadline),
            Check::Program { path, arguments } => {
                let spawn = arguments.iter().fold(Spawn::new(path), Spawn::arg);
                execute(spawn, timeout).map_err(|error| io::Error::other(format!("{path}: {error}")))
            }
        }
    }
}

fn remaining(deadline: Instant) -> io::Result<Duration> {
    deadline.checked_duration_since(Instant::now()).ok_or_else(|| io::ErrorKind::TimedOut.into())
}

fn connect(host: &str, port: u16, deadline: Instant) -> io::Result<TcpStream> {
    let mut result = Err(io::ErrorKind::AddrNotAvailable.into());
    for address in (host, port).to_socket_addrs()? {
        result = TcpStream::connect_timeout(&address, remaining(deadline)?);
        if result.is_ok() {
            break;
        }
    }
    result
}

fn get(mut stream: TcpStream, request: &str, deadline: Instant) -> io::Result<()> {
    stream.set_write_timeout(Some(remaining(deadline)?))?;
    stream.write_all(request.as_bytes())?;
    let (mut response, mut buffer) = (Vec::new(), [0; 4_096]);
    while response.len() < RESPONSE_LIMIT_BYTES {
        let ready = remaining(deadline).and_then(|left| stream.set_read_timeout(Some(left)));
        match ready.and_then(|()| stream.read(&mut buffer)) {
            Ok(0) => break,
            Ok(count) => response.extend(&buffer[..count]),
            Err(_) if status(&response).is_some() => break,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                return Err(io::ErrorKind::TimedOut.into());
            }
            Err(error) => return Err(error),
        }
    }
    match status(&response) {
        Some(200..400) => Ok(()),
        Some(status) => Err(io::Error::other(format!("HTTP status {status}"))),
        None => Err(io::Error::other("the response is not HTTP")),
    }
}

fn status(response: &[u8]) -> Option<u16> {
    str::from_utf8(response.strip_prefix(b"HTTP/1.")?.get(2..5)?).ok()?.parse().ok()
}

/// Runs a program, and kills its process group after the timeout.
pub(super) fn execute(spawn: Spawn, timeout: Duration) -> io::Result<()> {
    let mut child = Spawn { output: Output::Discard, ..spawn }.start()?;
    wait_one(child.exit_fd(), Interest::READ, Some(timeout))?;
    match child.try_wait()? {
        Some(ChildExit::Code(0)) => Ok(()),
        Some(ChildExit::Code(code)) => Err(io::Error::other(format!("exit status {code}"))),
        Some(ChildExit::Signal(signal)) => Err(io::Error::other(format!("killed by signal {signal}"))),
        None => {
            child.signal_group(sys::signal::SIGKILL)?;
            wait_one(child.exit_fd(), Interest::READ, Some(timeout))?;
            child.try_wait()?;
            Err(io::ErrorKind::TimedOut.into())
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    fn run(text: &str, timeout_ms: u64) -> Result<(), String> {
        text.parse::<Check>()
            .unwrap()
            .run(Duration::from_millis(timeout_ms))
            .map_err(|error| error.to_string())
    }

    #[test]
    fn malformed_checks_are_refused() {
        for text in [
            "",
            "true",
            "tcp://a",
            "tcp://a:70000",
            "ftp://a/",
            "http:///",
            "http://u:p@a/",
            "http://a/\r\nX: y",
            "http://[::1",
        ] {
            assert_eq!(text.parse::<Check>(), Err(InvalidCheck), "{text}");
        }
        assert_eq!("tcp://[::1]:25".parse(), Ok(Check::Tcp { host: "::1".into(), port: 25 }));
    }

    #[test]
    fn arguments_are_not_interpreted() {
        assert_eq!(run("/usr/bin/test $(true) != ;", 30_000), Ok(()));
        assert_eq!(run("/bin/false || /bin/true", 30_000), Err("/bin/false: exit status 1".into()));
    }

    #[test]
    fn a_check_that_hangs_fails() {
        assert_eq!(run("/bin/sleep 60", 50), Err("/bin/sleep: timed out".into()));
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let failure = run(&format!("http://{}/", silent.local_addr().unwrap()), 50).unwrap_err();
        assert!(failure.ends_with("timed out"), "{failure}");
    }
}
