//! The unit `hello`, a minimal web server that needs nothing installed, and a client that measures its downtime.

use crate::error::{Context, Result};
use crate::layout::VIRTUAL_IP;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::time::{Duration, Instant};

pub(crate) const PORT: u16 = 80;
const PID_FILE: &str = "/run/hello.pid";
const STATUS_LINE: &str = "HTTP/1.0 200 OK\r\n";
const MAX_MESSAGE_BYTES: u64 = 128 * 1024;
const SERVER_TIMEOUT: Duration = Duration::from_secs(5);
/// Short, so that the client measures the outage and not the retransmission timer of TCP.
const CLIENT_TIMEOUT: Duration = Duration::from_millis(100);
const REQUEST_INTERVAL: Duration = Duration::from_millis(10);

/// Answers every request with the name of the host. Request bodies go to the unit's log, to show notifications.
pub(crate) fn serve() -> Result<()> {
    let host =
        std::fs::read_to_string("/proc/sys/kernel/hostname").context(|| "cannot read the hostname".into())?;
    let page = format!("Hello from {host}");
    let response = format!("{STATUS_LINE}Content-Length: {}\r\n\r\n{page}", page.len());

    std::fs::write(PID_FILE, format!("{}\n", std::process::id()))
        .context(|| format!("cannot write {PID_FILE}"))?;
    let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, PORT))
        .context(|| format!("cannot listen on port {PORT}"))?;
    for stream in listener.incoming().flatten() {
        let response = response.clone();
        std::thread::spawn(move || answer(&stream, &response));
    }
    Ok(())
}

fn answer(mut stream: &TcpStream, response: &str) -> io::Result<()> {
    stream.set_read_timeout(Some(SERVER_TIMEOUT))?;
    let mut request = BufReader::new(stream.take(MAX_MESSAGE_BYTES));

    let mut length = 0;
    for line in request.by_ref().lines() {
        let line = line?.to_ascii_lowercase();
        if line.is_empty() {
            break;
        }
        if let Some(value) = line.strip_prefix("content-length:") {
            length = value.trim().parse().map_err(io::Error::other)?;
        }
    }

    if length > 0 {
        sys::outln!("{}", io::read_to_string(request.take(length))?);
    }
    stream.write_all(response.as_bytes())
}

/// Requests the page from the virtual IP until standard input ends. Prints an empty line after the first request, and
/// at the end the longest outage in microseconds.
pub(crate) fn measure_downtime() -> Result<()> {
    let mut longest = Duration::ZERO;
    let mut down_since = (!is_served()).then(Instant::now);
    sys::outln!("");

    loop {
        let sent = Instant::now();
        if let Some(since) = down_since {
            longest = longest.max(sent - since);
        }
        down_since = if is_served() { None } else { down_since.or(Some(sent)) };

        let input = sys::poll::wait_one(io::stdin(), sys::Interest::READ, Some(REQUEST_INTERVAL));
        if input.context(|| "cannot read standard input".into())?.is_some() {
            sys::outln!("{}", longest.as_micros());
            return Ok(());
        }
    }
}

fn is_served() -> bool {
    fetch().is_ok_and(|response| response.starts_with(STATUS_LINE))
}

fn fetch() -> io::Result<String> {
    let mut stream = TcpStream::connect_timeout(&(VIRTUAL_IP, PORT).into(), CLIENT_TIMEOUT)?;
    stream.set_read_timeout(Some(CLIENT_TIMEOUT))?;
    stream.write_all(b"GET / HTTP/1.0\r\n\r\n")?;
    io::read_to_string(stream.take(MAX_MESSAGE_BYTES))
}
