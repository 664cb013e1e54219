//! SBD on this host: its settings, its disks and watchdogs, by way of the program `sbd`.

use std::collections::BTreeMap;
use std::io::Read;

use admin::check::Check;
use admin::report::quoted_list;
use admin::sbd::config as sbd;
use admin::values::seconds;
use admin::{Report, Reports, dry_run, files, program};
use cib_model::Pairs;
use serde_json::{Value, json};

use crate::cmd::cluster::services;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::pairs;

const PROGRAM: &str = "sbd";
/// What can be written to a node's place on a disk.
const MESSAGES: &[&str] = &["test", "reset", "off", "crashdump", "exit", "clear"];
/// Times that a disk is given, with the options of the program.
const TIMES: &[(&str, &str)] = &[
    ("allocate-timeout", "-2"),
    ("loop-timeout", "-3"),
    ("msgwait-timeout", "-4"),
    ("watchdog-timeout", "-1"),
];
/// Longest file of settings that is read, in bytes.
const MAX_SETTINGS_BYTES: u64 = 1 << 20;

/// This node's settings; none when there is no file.
pub(super) fn settings(context: &Context<'_>) -> Pairs {
    std::fs::read_to_string(&context.paths.sbd_settings).map(|text| sbd::parse(&text)).unwrap_or_default()
}

/// Whether the service starts with this node.
pub(super) fn is_enabled() -> bool {
    services::ask("is-enabled", &[PROGRAM]).which("enabled") == [true]
}

/// What speaks against a time after which a node that watches itself counts as off.
pub(in crate::cmd) fn against_watchdog_timeout(context: &Context<'_>, value: &str) -> Option<Report> {
    let seconds = seconds(value).filter(|_| !value.is_empty());
    if !value.is_empty() && seconds.is_none() {
        // It is said elsewhere that it is no time.
        return None;
    }
    let is_set = seconds.is_some_and(|seconds| seconds > 0);
    let both = "fencing-watchdog-timeout / stonith-watchdog-timeout";
    if !is_enabled() {
        let text = format!("{both} can only be unset or set to 0 while SBD is disabled");
        // Whoever knows that SBD comes next may say so.
        return (is_set && !context.force()).then(|| Report::new(text));
    }
    let settings = settings(context);
    if !sbd::devices(&settings).is_empty() {
        let text = format!("{both} can only be unset or set to 0 while SBD is enabled with devices");
        return is_set.then(|| Report::forceable(text));
    }
    if !is_set {
        let text = format!("{both} cannot be unset or set to 0 while SBD is enabled without devices");
        return Some(Report::forceable(text));
    }
    let own = settings.value("SBD_WATCHDOG_TIMEOUT").unwrap_or(sbd::WATCHDOG_TIMEOUT_S);
    let own = own.parse::<u64>().unwrap_or_default();
    seconds.filter(|seconds| *seconds <= own).map(|_| {
        Report::forceable(format!(
            "The {both} must be greater than SBD watchdog timeout '{own}', entered '{value}'"
        ))
    })
}

pub(super) fn read(context: &Context<'_>) -> Result<String, Failure> {
    let path = &context.paths.sbd_settings;
    std::fs::read_to_string(path).map_err(|error| {
        let reason = files::reason(&error, path);
        Failure::Error(format!("Unable to get SBD configuration from node 'local node': {reason}"))
    })
}

/// `local_config`: shows the file as it is, or takes another one (`set`) from standard input.
pub(super) fn file(context: &mut Context<'_>, words: &[String]) -> Outcome {
    match words {
        [] => {
            let text = read(context)?;
            context.output(text.trim_end());
            Ok(())
        }
        [verb] if verb == "set" => {
            let mut text = String::new();
            let path = context.paths.sbd_settings.clone();
            let written = std::io::stdin()
                .take(MAX_SETTINGS_BYTES)
                .read_to_string(&mut text)
                .and_then(|_| files::replace(&path, text.as_bytes(), files::PUBLIC));
            written.map_err(|error| {
                Failure::Error(format!("Unable to save SBD configuration: {}", files::reason(&error, &path)))
            })?;
            context.output("SBD configuration saved.");
            Ok(())
        }
        _ => Err(Failure::USAGE),
    }
}

pub(super) fn as_json(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let settings = sbd::parse(&read(context)?);
    let all: BTreeMap<&str, &str> = settings.iter().collect();
    context.output(json!(all).to_string());
    Ok(())
}

/// What is on this node's disks, if they are in use; with all detail also how they are divided.
pub(super) fn show_devices(context: &mut Context<'_>, detail: bool) {
    if !is_enabled() {
        return;
    }
    let questions = [
        ("list", "Messages list on device", "Unable to get list of messages from device"),
        ("dump", "SBD header on device", "Unable to get SBD headers from device"),
    ];
    let questions = questions.get(..if detail { 2 } else { 1 }).unwrap_or_default();
    for device in sbd::devices(&settings(context)) {
        for (question, title, problem) in questions {
            let told = program::run(PROGRAM, &["-d", &device, question]);
            let text = match told {
                Ok(ended) if ended.code == 0 => ended.stdout,
                other => {
                    let why = other.map_or_else(|failure| format!("{failure:?}"), |ended| ended.said());
                    context.warn(format!("{problem} '{device}': {why}"));
                    "<unknown>".to_string()
                }
            };
            context.output(format!("\n{title} '{device}':\n{text}"));
        }
    }
}

pub(super) fn set_up_device(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (devices, rest): (Vec<&String>, Vec<&String>) =
        words.iter().partition(|word| word.starts_with("device="));
    let devices: Vec<&str> = devices.into_iter().filter_map(|word| Some(word.split_once('=')?.1)).collect();
    let times = pairs(&rest)?;
    if devices.is_empty() {
        return Err(Failure::usage("No device defined"));
    }
    let mut issues = Reports::default();
    let names: Vec<&str> = TIMES.iter().map(|(name, _)| *name).collect();
    let mut check = Check::new(&times, "", &mut issues);
    check.names(&names, admin::check::Force::No);
    names.iter().for_each(|name| check.not_negative(name));
    context.settle(issues)?;
    let list = quoted_list(&devices);
    if !context.confirm(&format!("All current content on device(s) {list} will be overwritten"))? {
        return Ok(());
    }
    let plural = if devices.len() == 1 { "" } else { "s" };
    context.info(format!("Initializing device{plural} {list}..."));
    let mut line: Vec<&str> = devices.iter().flat_map(|device| ["-d", device]).collect();
    let times = TIMES.iter().filter_map(|(name, option)| Some([*option, times.value(name)?]));
    line.extend(times.flatten());
    line.push("create");
    program::must(PROGRAM, &line, &format!("Initialization of device{plural} {list} failed"))?;
    context.info(format!("Device{plural} initialized successfully"));
    Ok(())
}

pub(super) fn send(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [device, node, message] = words else { return Err(Failure::USAGE) };
    let mut issues = Reports::default();
    let missing: Vec<&str> = [("device", device), ("node", node)]
        .iter()
        .filter(|(_, value)| value.is_empty())
        .map(|(n, _)| *n)
        .collect();
    if !missing.is_empty() {
        let (plural, are) = if missing.len() == 1 { ("", "is") } else { ("s", "are") };
        issues.push(Report::new(format!("required option{plural} {} {are} missing", quoted_list(missing))));
    }
    if !MESSAGES.contains(&message.as_str()) {
        let text = format!("'{message}' is not a valid message value, use {}", quoted_list(MESSAGES));
        issues.push(Report::new(text).meant(message, MESSAGES.iter().copied()));
    }
    context.settle(issues)?;
    let problem = format!("Unable to set message '{message}' for node '{node}' on device '{device}'");
    program::must(PROGRAM, &["-d", device, "message", node, message], &problem)
        .map(drop)
        .map_err(Failure::from)
}

/// The watchdogs that the program lists, with their drivers.
fn watchdogs(text: &str) -> BTreeMap<String, Value> {
    let mut found: Vec<(String, Value)> = Vec::new();
    for line in text.lines() {
        if let Some((number, path)) = line.strip_prefix('[').and_then(|line| line.split_once("] "))
            && number.chars().all(|c| c.is_ascii_digit())
        {
            found.push((path.to_string(), json!({"identity": null, "driver": null, "caution": null})));
        } else if let (Some((_, facts)), Some((name, value))) = (found.last_mut(), line.split_once(": "))
            && matches!(name, "Identity" | "Driver" | "CAUTION")
        {
            facts[name.to_lowercase()] = value.into();
        }
    }
    found.into_iter().collect()
}

fn all_watchdogs() -> Result<BTreeMap<String, Value>, Failure> {
    let problem = "Unable to query available watchdogs from sbd";
    program::must(PROGRAM, &["query-watchdog"], problem).map(|text| watchdogs(&text)).map_err(Failure::from)
}

pub(super) fn list(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let found = all_watchdogs()?;
    if found.is_empty() {
        context.info("No available watchdog");
        return Ok(());
    }
    let lines = found.keys().map(|path| format!("\n  {path}"));
    context.output(format!("Available watchdog(s):{}", lines.collect::<String>()));
    Ok(())
}

pub(super) fn list_as_json(context: &mut Context<'_>, _: &[String]) -> Outcome {
    context.output(json!(all_watchdogs()?).to_string());
    Ok(())
}

pub(super) fn test(context: &mut Context<'_>, words: &[String]) -> Outcome {
    const RISK: &str =
        "This operation is expected to force-reboot this system without following any shutdown procedures";
    if words.len() > 1 {
        return Err(Failure::USAGE);
    }
    if !context.confirm(RISK)? {
        return Ok(());
    }
    context.info("System will reset shortly");
    let watchdog: Vec<&str> = words.first().into_iter().flat_map(|path| ["-w", path.as_str()]).collect();
    let ended = program::run(PROGRAM, &[&["test-watchdog"], watchdog.as_slice()].concat())?;
    if dry_run::instead(|| "The watchdog resets this host at once.".into()) {
        dry_run::expect(dry_run::Event::Lost(None));
        return Ok(());
    }
    Err(Failure::Error(match ended.code {
        0 => "System should have been reset already".to_string(),
        _ if ended.stdout.contains("Multiple watchdog devices discovered") => {
            "Multiple watchdog devices available, therefore, watchdog which should be tested has to be specified.\nHint: try: \
             pcs stonith sbd watchdog list"
                .to_string()
        }
        _ => format!("Unable to initialize test of the watchdog: {}", ended.said()),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn watchdogs_are_read() {
        let text = "\nDiscovered 2 watchdog devices:\n\n[1] /dev/watchdog\nIdentity: Software Watchdog\nDriver: softdog\n\
                    CAUTION: Not recommended for use with sbd.\n\n[2] /dev/watchdog1\nIdentity: X: Y\nDriver: iTCO\n";
        let found = watchdogs(text);
        assert_eq!(found.keys().collect::<Vec<_>>(), ["/dev/watchdog", "/dev/watchdog1"]);
        assert_eq!(found["/dev/watchdog"]["driver"], "softdog");
        assert_eq!(found["/dev/watchdog1"], json!({"identity": "X: Y", "driver": "iTCO", "caution": null}));
    }
}
