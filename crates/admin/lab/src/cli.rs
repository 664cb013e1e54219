//! The command line of `relevo lab`.

use crate::api::{Lab, LabOptions};
use crate::error::{Context, Error, Result};
use crate::files::resolver_file;
use crate::help::{commands, help};
use crate::layout::{Layout, MAX_NODES, MAX_REMOTES, Stack};
use crate::supervisor::is_inside_host;
use crate::watch::{self, Format, WatchOptions};
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

/// Exit status for a usage error.
const STATUS_USAGE: i32 = 2;
/// The default time limit of `settle`.
const SETTLE_SECONDS: u32 = 60;

/// Entry point of `relevo lab`. Takes the arguments after `lab` and returns the exit status.
pub fn main(args: Vec<OsString>) -> i32 {
    let words: Vec<String> = args.iter().map(|a| a.to_string_lossy().into_owned()).collect();
    let refs: Vec<&str> = words.iter().map(String::as_str).collect();
    match run(&refs, &args) {
        Ok(status) => status,
        Err(e @ Error::Usage(_)) => {
            sys::errln!("relevo lab: {e}");
            STATUS_USAGE
        }
        Err(e) => {
            sys::errln!("relevo lab: {e}");
            1
        }
    }
}

fn run(words: &[&str], raw: &[OsString]) -> Result<i32> {
    match words {
        [topic @ ("help" | "--help" | "-h")] | [topic, "--help" | "-h"] => {
            sys::out!("{}", help(topic));
            Ok(0)
        }
        [] => Err(Error::Usage(format!("missing command\n{}", help("")))),
        ["__keeper"] => crate::keeper::run(Layout::usual()).map(|()| 0),
        ["__boot", host] => {
            // The keeper reads standard output; the host keeps standard error for its lifetime.
            let outcome = crate::boot::boot(&Layout::usual(), host);
            sys::outln!("{}", outcome.as_ref().map_or_else(|e| format!("error {e}"), |pid| pid.to_string()));
            Ok(i32::from(outcome.is_err()))
        }
        ["__init", host, plan] => crate::init::run(host, plan).map(|()| 0),
        ["__addresses"] => crate::inside::addresses().map(|()| 0),
        ["__neighbours"] => crate::inside::neighbours().map(|()| 0),
        ["__hello"] if is_inside_host() => crate::hello::serve().map(|()| 0),
        ["__hello-client"] if is_inside_host() => crate::hello::measure_downtime().map(|()| 0),
        ["__terminal", ..] => crate::inside::on_terminal(raw.get(1..).unwrap_or_default()).map(|()| 0),
        ["up", options @ ..] => up(options),
        ["down"] => Lab::attach(None)?.down().map(|()| 0),
        ["status"] => status(),
        ["settle", words @ ..] => settle(words).map(|()| 0),
        ["shell", host] => shell(host),
        ["exec", host, rest @ ..] => exec(host, rest, raw),
        ["cut", host] => Lab::attach(None)?.cut(host).map(|()| 0),
        ["heal", host] => Lab::attach(None)?.heal(host).map(|()| 0),
        ["kill", host] => Lab::attach(None)?.kill(host).map(|()| 0),
        ["boot", host] => Lab::attach(None)?.boot(host).map(|()| 0),
        ["freeze", host] => Lab::attach(None)?.freeze(host).map(|()| 0),
        ["thaw", host] => Lab::attach(None)?.thaw(host).map(|()| 0),
        ["loss", host, percent] => loss(host, percent),
        ["strip"] => {
            sys::out!("{}", Lab::attach(None)?.strips()?);
            Ok(0)
        }
        ["strip", _] => Err(Error::Usage(format!("missing power strip setting\n{}", help("strip")))),
        ["strip", name, changes @ ..] => Lab::attach(None)?.strip(name, &changes.join(" ")).map(|()| 0),
        ["watch", address, options @ ..] => watch_address(address, options),
        ["web"] => crate::web::forward(&Lab::attach(None)?, crate::services::PCSD_PORT).map(|()| 0),
        ["web", port] => {
            let port = port.parse().map_err(|_| Error::Usage(format!("{port} is not a port")))?;
            crate::web::forward(&Lab::attach(None)?, port).map(|()| 0)
        }
        ["dns", state @ ("on" | "off")] => dns(*state == "on"),
        ["tour", options @ ..] => tour(options),
        [other, ..] => Err(Error::Usage(unknown(other))),
    }
}

fn unknown(word: &str) -> String {
    if commands().any(|(name, _)| name == word) {
        return format!("wrong number of arguments for {word}\n{}", help(word));
    }
    let near = commands().map(|(name, _)| name).find(|name| name.starts_with(word) || word.starts_with(name));
    let hint = near.map(|c| format!(" (did you mean {c}?)")).unwrap_or_default();
    format!("unknown command {word}{hint}; see relevo lab help")
}

/// Path of the running program.
fn own_program() -> Result<PathBuf> {
    std::env::current_exe().context(|| "cannot find the running program".into())
}

fn up_options(options: &[&str], program: PathBuf) -> Result<LabOptions> {
    let (mut lab, mut corosync) = (LabOptions::new(program), Stack::Relevo);
    let count = |option: &str, value: Option<&&str>, range: std::ops::RangeInclusive<u8>| {
        value.and_then(|n| n.parse().ok()).filter(|n| range.contains(n)).ok_or_else(|| {
            Error::Usage(format!("{option} takes a number from {} to {}", range.start(), range.end()))
        })
    };
    let mut rest = options.iter();
    let choice = |option: &str, value: Option<&&str>, other: Stack| match value {
        Some(&"relevo") => Ok(Stack::Relevo),
        Some(&("upstream" | "reference")) => Ok(other),
        _ => Err(Error::Usage(format!("{option} takes relevo or upstream"))),
    };
    while let Some(option) = rest.next() {
        match *option {
            "--nodes" => lab.nodes = count(option, rest.next(), 1..=MAX_NODES)?,
            "--remotes" => lab.remotes = count(option, rest.next(), 0..=MAX_REMOTES)?,
            "--remoted" => {
                let path = rest.next().ok_or_else(|| Error::Usage("--remoted takes a program".into()))?;
                lab.remoted = Some(path.into());
            }
            "--stack" => lab.stack = choice("--stack", rest.next(), Stack::Upstream)?,
            "--corosync" | "--engine" => corosync = choice(option, rest.next(), Stack::UpstreamCorosync)?,
            other => return Err(Error::Usage(format!("unknown option {other}"))),
        }
    }
    Ok(LabOptions { stack: if lab.stack == Stack::Relevo { corosync } else { lab.stack }, ..lab })
}

fn up(options: &[&str]) -> Result<i32> {
    let lab = Lab::up(&up_options(options, own_program()?)?)?;
    let stack = lab.plan().stack;
    let names: Vec<String> = lab.plan().hosts().iter().map(|h| h.name.clone()).collect();
    sys::outln!("up: {} ({stack}); next: relevo lab shell nodo1", names.join(", "));
    Ok(0)
}

fn tour(words: &[&str]) -> Result<i32> {
    let mut options = crate::tour::Options::default();
    let mut others = Vec::new();
    for word in words {
        match *word {
            "--keep" => options.keep = true,
            "--stay" => options.stay = true,
            "--verbose" => options.verbose = true,
            other => others.push(other),
        }
    }

    let lab = up_options(&others, own_program()?)?;
    crate::tour::run(&lab.program, lab.stack, options)
}

fn status() -> Result<i32> {
    let lab = Lab::attach(None)?;
    sys::outln!("{} in {}", lab.plan().stack, lab.dir().display());
    for line in lab.status()?.lines() {
        let fields: Vec<&str> = line.split('\t').collect();
        if let [name, address, mac, state] = fields.as_slice() {
            sys::outln!("  {name:<20} {address:<14} {mac}  {state}");
        }
    }
    Ok(0)
}

fn settle(words: &[&str]) -> Result<()> {
    let mut seconds = SETTLE_SECONDS;
    let mut is_local = false;
    let mut hosts = Vec::new();
    let mut rest = words.iter().copied();
    while let Some(word) = rest.next() {
        match word {
            "--local" => is_local = true,
            "--seconds" => {
                let number = rest.next().and_then(|text| text.parse().ok());
                seconds = number.ok_or_else(|| Error::Usage("--seconds takes a whole number".into()))?;
            }
            _ if word.starts_with('-') => return Err(Error::Usage(format!("unknown option {word}"))),
            _ => hosts.push(word),
        }
    }

    let limit = Duration::from_secs(seconds.into());
    match (is_local, hosts.is_empty()) {
        (true, true) => crate::barrier::settle_locally(limit),
        (true, false) => Err(Error::Usage("--local takes no hosts".into())),
        (false, _) => Lab::attach(None)?.settle(&hosts, limit),
    }
}

fn shell(name: &str) -> Result<i32> {
    let lab = Lab::attach(None)?;
    let (host, pid) = (lab.plan().host(name)?, lab.pid(name)?);
    crate::enter::shell(&host, pid)
}

fn exec(name: &str, rest: &[&str], raw: &[OsString]) -> Result<i32> {
    let lab = Lab::attach(None)?;
    let (host, pid) = (lab.plan().host(name)?, lab.pid(name)?);
    // Pass on the arguments after `exec HOST` and an optional `--` unchanged, since they may not be UTF-8.
    let skip = if rest.first() == Some(&"--") { 3 } else { 2 };
    crate::enter::exec(&host, pid, raw.get(skip..).unwrap_or_default())
}

fn loss(host: &str, percent: &str) -> Result<i32> {
    let number = percent.trim_end_matches('%').trim().parse();
    let number = number.map_err(|_| Error::Usage(format!("{percent} is not a number")))?;
    Lab::attach(None)?.loss(host, number).map(|()| 0)
}

fn watch_address(address: &str, options: &[&str]) -> Result<i32> {
    let lab = Lab::attach(None)?;
    let address = address.parse().map_err(|_| Error::Usage(format!("{address} is not an IPv4 address")))?;
    let mut watch = WatchOptions { address, ..WatchOptions::default() };
    let mut format = Format::Text;
    let mut rest = options.iter();
    while let Some(option) = rest.next() {
        let mut number = |range: std::ops::RangeInclusive<u64>| {
            let value = rest.next().and_then(|n| n.parse().ok()).filter(|n| range.contains(n));
            value.ok_or_else(|| {
                Error::Usage(format!("{option} takes a number from {} to {}", range.start(), range.end()))
            })
        };
        match *option {
            "--seconds" => watch.seconds = number(1..=86_400)?,
            "--interval-ms" => watch.interval_ms = number(1..=1000)?,
            "--json" => format = Format::Json,
            "--lines" => format = Format::Lines,
            other => return Err(Error::Usage(format!("unknown option {other}"))),
        }
    }
    watch::run(&lab, &watch, format).map(|()| 0)
}

/// Switches the name server of `host`, by writing its resolver configuration.
fn dns(on: bool) -> Result<i32> {
    let lab = Lab::attach(None)?;
    set_dns(&lab, on)?;
    sys::outln!("host resolves {}", if on { "through dns.example.com" } else { "through /etc/hosts only" });
    Ok(0)
}

pub(crate) fn set_dns(lab: &Lab, on: bool) -> Result<()> {
    let host = lab.plan().host("host")?;
    let file = Layout { dir: lab.dir().to_owned() }.host_dir(&host).join("etc/resolv.conf");
    let text = if on { resolver_file(lab.plan()) } else { String::new() };
    std::fs::write(&file, text).context(|| format!("cannot write {}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_of_up() {
        let remote = up_options(&["--remotes", "3", "--remoted", "/x"], "relevo".into()).unwrap();
        assert_eq!((remote.remotes, remote.remoted), (3, Some("/x".into())));
        let up_options =
            |words: &[&str]| up_options(words, "relevo".into()).map(|lab| (lab.nodes, lab.stack));
        assert!(up_options(&["--remotes", "101"]).is_err());
        assert_eq!(up_options(&[]).unwrap(), (2, Stack::Relevo));
        assert_eq!(
            up_options(&["--nodes", "5", "--engine", "reference"]).unwrap(),
            (5, Stack::UpstreamCorosync)
        );
        assert_eq!(up_options(&["--stack", "reference"]).unwrap(), (2, Stack::Upstream));
        assert!(up_options(&["--nodes", "0"]).is_err());
        assert!(up_options(&["--nodes", "65"]).is_err());
        assert_eq!(up_options(&["--stack", "upstream"]).unwrap(), (2, Stack::Upstream));
        assert_eq!(up_options(&["--corosync", "upstream"]).unwrap(), (2, Stack::UpstreamCorosync));
        assert!(up_options(&["--stack", "other"]).is_err());
        assert!(up_options(&["--nonsense"]).is_err());
        assert!(unknown("sta").contains("status"));
    }
}
