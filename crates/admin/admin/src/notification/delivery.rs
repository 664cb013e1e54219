//! Hands a message to curl, sendmail or a script.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use event_log::Mask;
use rustix::fs::{MemfdFlags, memfd_create};
use sys::accounts::{group_id, user_id};
use sys::child::{ChildExit, Spawn};

use super::{Channel, Message, NotificationReport, check};

const SENDMAIL: &str = "/usr/sbin/sendmail";
const TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

#[derive(Debug, thiserror::Error)]
pub enum DeliveryError {
    #[error("{0}")]
    Invalid(NotificationReport),
    #[error("{0} is not installed on this node")]
    Missing(PathBuf),
    #[error("cannot run {0}: {1}")]
    NotStarted(PathBuf, io::Error),
    #[error("timed out after {} s", TIMEOUT.as_secs())]
    TimedOut,
    /// What the program has reported, or else its exit status.
    #[error("{0}")]
    Failed(String),
    #[error("the server answered with HTTP status {0}")]
    Refused(String),
    #[error(transparent)]
    System(#[from] io::Error),
}

/// Makes one attempt to send a message.
///
/// # Errors
/// If it was not accepted. The error has no secrets.
pub fn deliver(channel: &Channel, message: &Message) -> Result<(), DeliveryError> {
    // The alert may have been edited with another tool.
    check(channel).map_err(DeliveryError::Invalid)?;
    match channel {
        Channel::Webhook { url } => post(url, &message.json()),
        Channel::Chat { url } => post(url, &message.chat()),
        Channel::Script { path } => {
            let script = Spawn::new(path)
                .env("RELEVO_STATUS", &message.status)
                .env("RELEVO_SUBJECT", message.subject())
                .env("RELEVO_TEXT", &message.text);
            run(script, message.json(), &Mask::default()).map(drop)
        }
        Channel::Mail { to, from, server } => {
            let from = from.clone().unwrap_or_else(|| format!("hacluster@{}", message.sender.host));
            let mail = message.mail(&from, to);
            let Some(server) = server else {
                let sendmail = ["-i", "-f", &from, to].into_iter().fold(Spawn::new(SENDMAIL), Spawn::arg);
                return run(sendmail, mail, &Mask::default()).map(drop);
            };
            let (_open, body) = in_memory(&mail.replace('\n', "\r\n"))?;
            let mut options = vec!["--mail-from", &from, "--mail-rcpt", to, "--upload-file", &body];
            // A password is never sent unencrypted.
            options.extend(server.contains('@').then_some("--ssl-reqd"));
            // The path is the name with which curl greets the server.
            curl(&format!("{}/{}", server.trim_end_matches('/'), message.sender.host), &options).map(drop)
        }
    }
}

fn post(url: &str, json: &str) -> Result<(), DeliveryError> {
    let (_open, body) = in_memory(json)?;
    let headers = ["--header", "Content-Type: application/json", "--header", "Expect:"];
    let options =
        ["--data-binary", &format!("@{body}"), "--output", "/dev/null", "--write-out", "%{http_code}"];
    let status = curl(url, &[&headers[..], &options].concat())?;
    if status.starts_with('2') { Ok(()) } else { Err(DeliveryError::Refused(status)) }
}

/// A file that child processes inherit, and its path for them.
fn in_memory(text: &str) -> io::Result<(File, String)> {
    let mut file = File::from(memfd_create("notification", MemfdFlags::empty())?);
    file.write_all(text.as_bytes())?;
    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    Ok((file, path))
}

/// The URL is passed on standard input, because every user can read a command line.
fn curl(url: &str, options: &[&str]) -> Result<String, DeliveryError> {
    let common = ["--disable", "--silent", "--show-error", "--globoff", "--config", "-"];
    let mut mask = Mask::default();
    mask.add(url);
    run(
        common.iter().chain(options).fold(Spawn::new("curl"), Spawn::arg),
        format!("url = \"{url}\"\n"),
        &mask,
    )
}

/// Runs a program without root's privileges, as alert agents run, and returns its output.
fn run(mut spawn: Spawn, input: String, mask: &Mask) -> Result<String, DeliveryError> {
    spawn.stdin = Some(input.into_bytes());
    spawn.directory = Some("/".into());
    spawn.user =
        user_id("hacluster").zip(group_id("haclient")).filter(|_| rustix::process::geteuid().is_root());
    let mut child = spawn.start().map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => DeliveryError::Missing(spawn.program.clone()),
        _ => DeliveryError::NotStarted(spawn.program.clone(), error),
    })?;
    let start = Instant::now();
    let exit = loop {
        let exit = child.try_wait().map_err(io::Error::from)?;
        child.read_output();
        match exit {
            Some(exit) => break exit,
            None if start.elapsed() < TIMEOUT => std::thread::sleep(POLL_INTERVAL),
            None => {
                // It may have just exited.
                let _ = child.signal_group(sys::signal::SIGKILL);
                return Err(DeliveryError::TimedOut);
            }
        }
    };
    let end = match exit {
        ChildExit::Code(0) => return Ok(String::from_utf8_lossy(child.stdout()).into_owned()),
        ChildExit::Code(code) => format!("exited with status {code}"),
        ChildExit::Signal(signal) => format!("was killed by signal {signal}"),
    };
    let error = mask.last_lines(String::from_utf8_lossy(child.stderr()).lines()).into_iter().next();
    Err(DeliveryError::Failed(error.unwrap_or_else(|| format!("{} {end}", spawn.program.display()))))
}
