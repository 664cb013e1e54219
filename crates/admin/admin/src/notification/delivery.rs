//! Hands a message to curl, sendmail or a script.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::path::PathBuf;
use std::time::Duration;

use event_log::Mask;
use rustix::fs::{MemfdFlags, memfd_create};
use sys::accounts::{group_id, user_id};
use sys::child::ChildExit;
use sys::{Finished, RunError, Spawn};

use super::{Channel, Message, NotificationReport, Options, Target, check_stored, host};

const SENDMAIL: &str = "/usr/sbin/sendmail";
const TIMEOUT: Duration = Duration::from_secs(15);
/// The most characters that are kept of a server's explanation.
const EXPLANATION_CHARS_MAX: usize = 300;
/// A shorter part of a URL or header is not taken for a credential.
const TOKEN_BYTES_MIN: usize = 8;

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
    #[error("the server answered with HTTP status {status}{explanation}")]
    Refused { status: String, explanation: String, retry_after_s: Option<u32> },
    #[error(transparent)]
    System(#[from] io::Error),
}

impl DeliveryError {
    /// The pause that the server has asked for.
    pub fn retry_after_s(&self) -> Option<u32> {
        match self {
            DeliveryError::Refused { retry_after_s, .. } => *retry_after_s,
            _ => None,
        }
    }
}

/// Makes one attempt to send a message.
///
/// # Errors
/// If it was not accepted. The error has no secrets.
pub fn deliver(target: &Target, message: &Message) -> Result<(), DeliveryError> {
    let Target { channel, options, .. } = target;
    // The alert may have been edited with another tool.
    check_stored(channel, options).map_err(DeliveryError::Invalid)?;

    match channel {
        Channel::Webhook { url } => post(url, options, &message.webhook(options)),
        Channel::Chat { url } => post(url, options, &message.chat(options)),
        Channel::Script { path } => {
            let script = Spawn::new(path)
                .env("RELEVO_STATUS", &message.status)
                .env("RELEVO_SEVERITY", message.severity.name())
                .env("RELEVO_SUBJECT", &message.subject)
                .env("RELEVO_TEXT", &message.text);
            run_local(script, message.webhook(options))
        }
        Channel::Mail { to, from, server } => {
            let from = from.clone().unwrap_or_else(|| format!("hacluster@{}", message.sender.host));
            let mail = message.mail(&from, to, options);
            let Some(server) = server else {
                return run_local(
                    Spawn::new(SENDMAIL).args(["-i", "-f", &from, to]),
                    mail.replace("\r\n", "\n"),
                );
            };
            // The path is the name with which curl greets the server.
            let url = format!("{}/{}", server.trim_end_matches('/'), message.sender.host);
            submit(&url, options, [&from, to], &mail)
        }
    }
}

fn submit(url: &str, options: &Options, [from, to]: [&str; 2], mail: &str) -> Result<(), DeliveryError> {
    let (_open, body) = in_memory(mail)?;
    let mut arguments = vec![
        "--mail-from",
        from,
        "--mail-rcpt",
        to,
        "--upload-file",
        &body,
        "--proxytunnel",
        "--dump-header",
        "-",
    ];
    // A password is never sent unencrypted.
    if options.requires_starttls || options.user.is_some() || url.contains('@') {
        arguments.push("--ssl-reqd");
    }

    let finished = curl(url, options, &arguments)?;
    let mask = secrets(url.rsplit_once('/').map_or(url, |(server, _)| server), options);
    let Some(error) = failure("curl", &finished, &mask) else { return Ok(()) };

    let replies = finished.stdout_text();
    let refusals: Vec<&str> = replies.lines().filter(|line| line.starts_with(['4', '5'])).collect();
    Err(DeliveryError::Failed(error + &explanation(&refusals.join(" "), &mask)))
}

fn post(url: &str, options: &Options, json: &str) -> Result<(), DeliveryError> {
    let (_open, path) = in_memory(json)?;
    let body = format!("@{path}");
    let mut arguments =
        vec!["--data-binary", &body, "--header", "Expect:", "--include", "--suppress-connect-headers"];
    if !options.headers.iter().any(|header| header.to_ascii_lowercase().starts_with("content-type:")) {
        arguments.extend(["--header", "Content-Type: application/json"]);
    }

    let finished = curl(url, options, &arguments)?;
    let mask = secrets(url, options);
    match failure("curl", &finished, &mask) {
        Some(error) => Err(DeliveryError::Failed(error)),
        None => judge(&finished.stdout_text().replace("\r\n", "\n"), &mask),
    }
}

/// Reads an HTTP response, which informational ones may precede.
fn judge(mut response: &str, mask: &Mask) -> Result<(), DeliveryError> {
    loop {
        let (head, body) = response.split_once("\n\n").unwrap_or((response, ""));
        let status = head.split_whitespace().nth(1).unwrap_or_default();
        match status.chars().next() {
            Some('1') => response = body,
            Some('2') => return Ok(()),
            _ => {
                let explanation = explanation(body, mask);
                return Err(DeliveryError::Refused {
                    status: status.into(),
                    explanation,
                    retry_after_s: retry_after_s(head),
                });
            }
        }
    }
}

/// The header has either seconds or a date.
fn retry_after_s(head: &str) -> Option<u32> {
    let mut headers = head.lines().filter_map(|line| line.split_once(':'));
    let value = headers.find(|(name, _)| name.eq_ignore_ascii_case("retry-after"))?.1.trim();
    value.parse().ok().or_else(|| {
        let at_s = jiff::fmt::rfc2822::parse(value).ok()?.timestamp().as_second();
        u32::try_from(at_s - sys::clock::now_s()).ok()
    })
}

/// A server's text as the end of an error message.
fn explanation(text: &str, mask: &Mask) -> String {
    let line = mask.apply(text).split_whitespace().collect::<Vec<_>>().join(" ");
    let line: String = line.chars().take(EXPLANATION_CHARS_MAX).collect();
    mask.last_lines(line.lines()).pop().map(|line| format!(": {line}")).unwrap_or_default()
}

/// What a server or curl must not quote in an error.
fn secrets(url: &str, options: &Options) -> Mask {
    let mut mask = Mask::default();
    for secret in [Some(url), options.proxy.as_deref(), options.password.as_deref()].into_iter().flatten() {
        mask.add_parameter("secret", secret);
    }

    let of_path = url.split(['/', '?', '&', '=']).skip(3);
    let of_headers = options.headers.iter().flat_map(|header| header.split([':', ' ']).skip(1));
    let of_template =
        options.template.iter().flat_map(|it| it.split('"')).filter(|it| it.contains(char::is_numeric));
    for token in of_path.chain(of_headers).chain(of_template).filter(|it| it.len() >= TOKEN_BYTES_MIN) {
        mask.add(token);
    }
    mask
}

/// A file that child processes inherit, and its path for them.
fn in_memory(text: &str) -> io::Result<(File, String)> {
    let mut file = File::from(memfd_create("notification", MemfdFlags::empty())?);
    file.write_all(text.as_bytes())?;
    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    Ok((file, path))
}

/// The URL and the credentials are passed on standard input, because every user can read a command line.
fn curl(url: &str, options: &Options, arguments: &[&str]) -> Result<Finished, DeliveryError> {
    let line = |name: &str, value: &str| {
        format!("{name} = \"{}\"\n", value.replace('\\', "\\\\").replace('"', "\\\""))
    };
    let mut config = line("url", url);
    config.extend(options.headers.iter().map(|header| line("header", header)));
    if let Some(proxy) = &options.proxy {
        config += &line("proxy", proxy);
        config += &line("noproxy", "");
    }
    if let (Some(user), Some(password)) = (&options.user, &options.password) {
        config += &line("user", &format!("{user}:{password}"));
    }

    let mut curl = Spawn::new("curl").args(["--disable", "--silent", "--globoff", "--config", "-"]);
    // curl's errors name the host, which in an ambiguous URL may be a part of the password.
    if !host(url).is_empty() {
        curl = curl.arg("--show-error");
    }
    run(curl.args(arguments), config)
}

fn run_local(spawn: Spawn, input: String) -> Result<(), DeliveryError> {
    let program = spawn.program.display().to_string();
    failure(&program, &run(spawn, input)?, &Mask::default())
        .map_or(Ok(()), |error| Err(DeliveryError::Failed(error)))
}

/// Runs a program without root's privileges, as alert agents run.
fn run(mut spawn: Spawn, input: String) -> Result<Finished, DeliveryError> {
    spawn.stdin = Some(input.into_bytes());
    spawn.directory = Some("/".into());
    spawn.user =
        user_id("hacluster").zip(group_id("haclient")).filter(|_| rustix::process::geteuid().is_root());

    spawn.run(TIMEOUT).map_err(|error| match error {
        RunError::TimedOut(_) => DeliveryError::TimedOut,
        RunError::Io(error) if error.kind() == io::ErrorKind::NotFound => {
            DeliveryError::Missing(spawn.program)
        }
        RunError::Io(error) => DeliveryError::NotStarted(spawn.program, error),
    })
}

/// What a program that has failed has reported, or else its exit status.
fn failure(program: &str, finished: &Finished, mask: &Mask) -> Option<String> {
    let end = match finished.exit {
        ChildExit::Code(0) => return None,
        ChildExit::Code(code) => format!("{program} exited with status {code}"),
        ChildExit::Signal(signal) => format!("{program} was killed by signal {signal}"),
    };
    Some(mask.last_lines(finished.stderr_text().lines()).into_iter().next().unwrap_or(end))
}
