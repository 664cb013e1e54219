//! `stonith_admin`: fencing, fence devices and the fencing history.

mod table;

use std::ffi::OsString;
use std::time::Duration;

use base::{ExitCode, FenceAction};
use pacemaker_client::{Error, FenceOrder, Fencer, HistoryOf, Launcher, LevelTarget, Place};
use status::fencing::{FenceEvent, FenceHistory};
use xml::{Document, NodeId};

use crate::options::{Parsed, start};
use crate::output::{self, Page, answer, err, out};
use crate::{fence_agent, session, xml_result};

const NAME: &str = "stonith_admin";
const DEFAULT_TIMEOUT_S: u32 = 120;
/// Retries for a fencer that does not answer although Pacemaker is running.
const ATTEMPTS: u32 = 10;
const PAUSE: Duration = Duration::from_secs(2);

pub fn main(arguments: Vec<OsString>) -> i32 {
    let command = xml_result::command_line(NAME, &arguments);
    start(&table::TOOL, arguments, |parsed| {
        if let Err((text, status)) = choose_format(&command, parsed) {
            err(&format!("{NAME}: {text}"));
            return status;
        }
        let job = match Job::of(parsed) {
            Ok(job) => job,
            Err(text) => {
                err(&text);
                return ExitCode::USAGE;
            }
        };
        job.run(parsed).unwrap_or_else(|status| status)
    })
}

fn choose_format(command: &str, parsed: &Parsed) -> Result<(), (String, ExitCode)> {
    let format = parsed.value("output-as");
    let is_page = format == Some("html");
    output::begin(command, format.filter(|_| !is_page), parsed.value("output-to"))?;
    if is_page {
        output::begin_page(Page::new(parsed, command));
    }
    Ok(())
}

/// The settings that all commands share.
struct Job {
    command: &'static str,
    /// The client name in the fencing history.
    client: String,
    timeout_s: u32,
    delay_s: i32,
    tolerance_s: u32,
    level: i32,
    options: Vec<(String, String)>,
    quiet: bool,
}

/// The commands in upstream's order of evaluation; of several, the last in this list wins.
const COMMANDS: &[&str] = &[
    "validate",
    "list-installed",
    "list-registered",
    "register",
    "query",
    "deregister",
    "list-targets",
    "list",
    "metadata",
    "reboot",
    "fence",
    "unfence",
    "confirm",
    "last",
    "history",
    "register-level",
    "deregister-level",
];

/// The read-only commands. The others affect real nodes and fencers even when a CIB file is selected.
const QUESTIONS: &[&str] = &[
    "validate",
    "list-installed",
    "list-registered",
    "query",
    "list-targets",
    "list",
    "metadata",
    "last",
    "history",
];

impl Job {
    fn of(parsed: &Parsed) -> Result<Job, String> {
        let options = device_options(parsed)?;
        let number = |name: &str, short: &str, usual: i64| match parsed.value(name) {
            None => Ok(usual),
            Some(text) => text
                .parse::<i64>()
                .map_err(|_| format!("{NAME}: Cannot parse integer value “{text}” for {short}")),
        };
        let timeout_s = number("timeout", "-t", DEFAULT_TIMEOUT_S.into())?;
        let timeout_s = u32::try_from(timeout_s)
            .ok()
            .filter(|s| *s <= u32::MAX / 1000)
            .ok_or_else(|| format!("Integer value \"{timeout_s}\" for -t out of range"))?;
        let range = |name: &str, value: i64| {
            i32::try_from(value)
                .map_err(|_| format!("{NAME}: Integer value “{value}” for {name} out of range"))
        };
        let delay_s = range("-y", number("delay", "-y", 0)?)?;
        let level = range("-i", number("index", "-i", 0)?)?;
        let tolerance_ms = match parsed.value("tolerance") {
            None => 0,
            Some(text) => base::parse_interval_ms(text)
                .ok_or_else(|| format!("{NAME}: Invalid value '{text}' for --tolerance"))?,
        };
        let command = COMMANDS.iter().rev().find(|name| parsed.has(name)).copied();
        let Some(command) = command else { return Err(table::TOOL.help()) };
        if matches!(command, "validate" | "register" | "metadata") && !parsed.has("agent") {
            let hint = "Please specify an agent to query using -a,--agent [value]";
            return Err(format!("{hint}\n{}", table::TOOL.help()));
        }
        Ok(Job {
            command,
            client: parsed.value("tag").map_or_else(|| NAME.to_string(), |tag| format!("{NAME}.{tag}")),
            timeout_s,
            delay_s,
            tolerance_s: u32::try_from(tolerance_ms.div_ceil(1000)).unwrap_or(u32::MAX),
            level,
            options,
            quiet: parsed.has("quiet") && !output::is_xml(),
        })
    }

    fn run(&self, parsed: &Parsed) -> Result<ExitCode, ExitCode> {
        if !QUESTIONS.contains(&self.command) {
            let place = Place::chosen(None);
            let meant = place.and_then(|place| place.must_be_live("fencing acts on the live cluster"));
            meant.map_err(|error| {
                err(&format!("{NAME}: {error}"));
                error.exit()
            })?;
        }
        let value = parsed.value(self.command).unwrap_or_default();
        let agent = parsed.value("agent").unwrap_or_default();
        match self.command {
            "list-installed" => items("Installed fence devices", "fence device", &fence_agent::installed()),
            "metadata" => self.metadata(agent)?,
            "validate" => return self.validate(agent, parsed.value("device")),
            "reboot" => self.fence(value, FenceAction::Reboot)?,
            "fence" => self.fence(value, FenceAction::Off)?,
            "unfence" => self.fence(value, FenceAction::On)?,
            "last" => self.last(value, parsed.has("as-node-id"))?,
            _ => self.ask(parsed, value, agent)?,
        }
        Ok(ExitCode::OK)
    }

    /// Runs a command that fails immediately if the fencer is not available.
    fn ask(&self, parsed: &Parsed, value: &str, agent: &str) -> Result<(), ExitCode> {
        let mut fencer = Fencer::open(&self.client).map_err(|error| {
            err(&format!("Could not connect to fencer: {error}"));
            ExitCode::DISCONNECT
        })?;
        let level = |verb: &str, error: &Error| {
            failed(&format!("Can't {verb} topology level {} for {value}", self.level), error)
        };
        match self.command {
            "list-registered" | "list" => {
                let target = (self.command == "list").then_some(value);
                let devices = fencer.devices(target, self.timeout_s);
                let devices = devices.map_err(|e| failed("Failed to list registered devices", &e))?;
                items("Registered fence devices", "fence device", &devices);
            }
            "query" => {
                // A device that does not support monitor may still support list.
                fencer
                    .execute(value, "monitor", self.timeout_s)
                    .or_else(|_| fencer.execute(value, "list", self.timeout_s))
                    .map_err(|error| error.exit())?;
            }
            "list-targets" => {
                let found = fencer.execute(value, "list", self.timeout_s);
                let found = found.map_err(|e| failed("Couldn't list targets", &e))?;
                let targets = targets(&found);
                list(
                    "Fence Targets",
                    "fence target",
                    targets.len(),
                    || targets.join("\n"),
                    |doc, at| {
                        for target in &targets {
                            let item = doc.append(at, "item");
                            doc.append_text(item, target);
                        }
                    },
                );
            }
            "register" => fencer
                .register_device(value, agent, &self.options)
                .map_err(|e| failed(&format!("Can't register device {value} using agent {agent}"), &e))?,
            "deregister" => fencer
                .remove_device(value)
                .map_err(|e| failed(&format!("Can't unregister device {value}"), &e))?,
            "register-level" => {
                let devices: Vec<String> = given(parsed, "device").map(str::to_string).collect();
                fencer
                    .register_level(&LevelTarget::parse(value), self.level, &devices)
                    .map_err(|e| level("register", &e))?;
            }
            "deregister-level" => fencer
                .remove_level(&LevelTarget::parse(value), self.level)
                .map_err(|e| level("unregister", &e))?,
            "confirm" => fencer
                .confirm(value)
                .map_err(|e| failed(&format!("Can't confirm that {value} is off"), &e))?,
            _ => self.history(&mut fencer, parsed, value)?,
        }
        Ok(())
    }

    fn metadata(&self, agent: &str) -> Result<(), ExitCode> {
        let timeout = Duration::from_secs(self.timeout_s.into());
        let found = fence_agent::metadata(agent, timeout).map_err(|failure| {
            err(&format!("Can't get fence agent meta-data: {failure}"));
            failure.exit()
        })?;
        let text = found.to_pretty();
        answer(
            || text.clone(),
            |doc, root| {
                let at = doc.append(root, "metadata");
                output::verbatim(doc, at, &text);
            },
        );
        Ok(())
    }

    fn validate(&self, agent: &str, device: Option<&str>) -> Result<ExitCode, ExitCode> {
        let timeout = Duration::from_secs(self.timeout_s.into());
        let (status, stdout, errors) = match fence_agent::validate(agent, &self.options, timeout) {
            Ok(result) if result.succeeded => (ExitCode::OK, result.output, result.errors),
            Ok(result) => (ExitCode::ERROR, result.output, result.errors),
            Err(pacemaker_client::FenceFailure::NoDevice) => {
                (ExitCode::NOSUCH, String::new(), format!("Agent {agent} not found"))
            }
            Err(failure) => (failure.exit(), String::new(), failure.to_string()),
        };
        let is_valid = status == ExitCode::OK;
        if self.quiet {
            return Ok(status);
        }
        answer(
            || {
                let on = device.map(|id| format!(" on {id}")).unwrap_or_default();
                let verdict = if is_valid { "succeeded" } else { "failed" };
                let mut text = format!("Validation of {agent}{on} {verdict}\n");
                for part in [&stdout, &errors].into_iter().filter(|part| !part.is_empty()) {
                    text.push_str(&format!("{part}\n"));
                }
                text
            },
            |doc, root| {
                let valid = if is_valid { "true" } else { "false" };
                let at = doc.append_with(root, "validate", &[("agent", agent), ("valid", valid)]);
                if let Some(device) = device {
                    doc.set_attr(at, "device", device);
                }
                let command = doc.append_with(at, "command", &[("code", &status.0.to_string())]);
                for (source, text) in [("stdout", &stdout), ("stderr", &errors)] {
                    if !text.is_empty() {
                        let place = doc.append_with(command, "output", &[("source", source)]);
                        doc.append_text(place, text);
                    }
                }
            },
        );
        Ok(status)
    }

    /// Connects for a fencing request, and waits for a fencer that is restarting.
    fn connect_with_retries(&self) -> Result<Fencer, Error> {
        for _ in 1..ATTEMPTS {
            match Fencer::open(&self.client) {
                // If Pacemaker is not running, no fencer will start.
                Err(Error::NotConnected) if Launcher::open(&self.client).is_ok() => std::thread::sleep(PAUSE),
                result => return result,
            }
        }
        Fencer::open(&self.client)
    }

    fn fence(&self, target: &str, action: FenceAction) -> Result<(), ExitCode> {
        let order = FenceOrder {
            target,
            action,
            timeout_s: self.timeout_s,
            tolerance_s: self.tolerance_s,
            delay_s: self.delay_s,
        };
        self.connect_with_retries().and_then(|mut fencer| fencer.fence(&order)).map_err(|error| {
            let verb = if action.is_fencing() { "fence" } else { "unfence" };
            err(&format!("{NAME}: Couldn't {verb} {target}: {}", error.explained()));
            error.exit()
        })
    }

    /// When a node was last fenced. If the fencer is unreachable, no time is printed, as if it had never been fenced.
    fn last(&self, target: &str, is_node_id: bool) -> Result<(), ExitCode> {
        let of = HistoryOf { target: Some(target), is_node_id, broadcast: false };
        let found = Fencer::open(&self.client).and_then(|mut fencer| fencer.history(of, DEFAULT_TIMEOUT_S));
        if let Err(error) = &found {
            err(&format!("{NAME}: Could not ask the fencer: {error}"));
        }
        let history = found.map(|doc| FenceHistory::read(&doc)).unwrap_or_default();
        let when_s = history.last_success().map(|event| event.completed.0);
        let zone = session::options().zone;
        answer(
            || match when_s {
                Some(when_s) => {
                    format!("Node {target} last fenced at: {}\n", status::time_text(when_s, zone))
                }
                None => format!("Node {target} has never been fenced\n"),
            },
            |doc, root| {
                if let Some(when_s) = when_s {
                    let when = zone.time(when_s).zoned_text();
                    doc.append_with(root, "last-fenced", &[("target", target), ("when", &when)]);
                }
            },
        );
        Ok(())
    }

    fn history(&self, fencer: &mut Fencer, parsed: &Parsed, target: &str) -> Result<(), ExitCode> {
        let say = |line: &str| {
            if !self.quiet && !output::is_xml() {
                out(line);
            }
        };
        let broadcast = parsed.has("broadcast");
        let of = HistoryOf { target: Some(target).filter(|t| *t != "*"), is_node_id: false, broadcast };
        let cleanup = parsed.has("cleanup");
        if cleanup {
            say(&format!("cleaning up fencing-history for node {target}"));
        }
        if broadcast {
            say("gather fencing-history from all nodes");
        }
        if cleanup {
            return fencer
                .forget_history(of, self.timeout_s)
                .map_err(|e| failed("Can't clean up the history of fencing", &e));
        }
        let found = fencer.history(of, self.timeout_s).map_err(|error| error.exit())?;
        let history = FenceHistory::read(&found);
        let zone = session::options().zone;
        if self.quiet {
            if let Some(event) = history.last_success() {
                out(&event.completed.0.to_string());
            }
            return Ok(());
        }
        let whole = parsed.has("verbose");
        answer(
            || history.lines(whole, zone).iter().map(|line| format!("{line}\n")).collect(),
            |doc, root| {
                let shown = history.events().iter().filter(|_| whole);
                let shown: Vec<&FenceEvent> =
                    shown.chain(history.last_success().filter(|_| !whole)).collect();
                let count = shown.len().to_string();
                let at = doc.append_with(root, "list", &[("name", "fencing history"), ("count", &count)]);
                shown.iter().for_each(|event| event.element(doc, at, zone));
            },
        );
        Ok(())
    }
}

/// Prints the fencer's error.
fn failed(what: &str, error: &Error) -> ExitCode {
    err(&format!("{what}: {error}"));
    error.exit()
}

fn given<'a>(parsed: &'a Parsed, wanted: &'a str) -> impl Iterator<Item = &'a str> {
    parsed.given.iter().filter(move |(name, _)| *name == wanted).filter_map(|(_, value)| value.as_deref())
}

/// Device options from `--option` and `--env-option`. The last value of a name wins.
fn device_options(parsed: &Parsed) -> Result<Vec<(String, String)>, String> {
    let mut options: Vec<(String, String)> = Vec::new();
    for (kind, word) in &parsed.given {
        let Some(word) = word else { continue };
        let (name, value) = match *kind {
            "option" => word
                .split_once('=')
                .filter(|(name, _)| !name.is_empty())
                .map(|(name, value)| (name.to_string(), value.to_string()))
                .ok_or_else(|| format!("{NAME}: Invalid option: -o {word}: Bad name/value pair given"))?,
            "env-option" => std::env::var(format!("OCF_RESKEY_{word}"))
                .map(|value| (word.clone(), value))
                .map_err(|_| format!("{NAME}: Invalid option: -e {word}"))?,
            _ => continue,
        };
        let is_part = |c: char| c.is_alphanumeric() || "_-.:".contains(c);
        if !name.chars().all(is_part) || !name.starts_with(|c: char| c.is_alphabetic() || c == '_') {
            return Err(format!(
                "{NAME}: Invalid option: -o {word}: '{name}' cannot be the name of an option"
            ));
        }
        options.retain(|(known, _)| *known != name);
        options.push((name, value));
    }
    Ok(options)
}

/// The names in a device's `list` output. They are separated by spaces, commas or semicolons, and may be followed by an
/// alias.
fn targets(output: &str) -> Vec<String> {
    let is_part = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
    output
        .split(['\n'])
        .flat_map(|line| line.split("\\n"))
        // Skip complaints about options that the device does not know.
        .filter(|line| !line.contains("invalid") && !line.contains("variable"))
        .flat_map(|line| line.split(|c: char| c.is_whitespace() || c == ',' || c == ';'))
        .map(|entry| entry.split(|c| !is_part(c)).next().unwrap_or_default())
        .filter(|name| {
            !name.is_empty() && !name.eq_ignore_ascii_case("on") && !name.eq_ignore_ascii_case("off")
        })
        .map(str::to_string)
        .collect()
}

/// Prints a list followed by its count.
fn list(
    title: &str,
    noun: &str,
    count: usize,
    text: impl FnOnce() -> String,
    elements: impl FnOnce(&mut Document, NodeId),
) {
    answer(
        || {
            let lines = text();
            let end = if lines.is_empty() { "" } else { "\n" };
            format!("{lines}{end}{count} {noun}{} found\n", if count == 1 { "" } else { "s" })
        },
        |doc, root| {
            let attributes = [("name", &*title.to_lowercase()), ("count", &*count.to_string())];
            let at = doc.append_with(root, "list", &attributes);
            elements(doc, at);
        },
    );
}

fn items(title: &str, noun: &str, names: &[String]) {
    list(
        title,
        noun,
        names.len(),
        || names.join("\n"),
        |doc, at| {
            for name in names {
                let item = doc.append_with(at, "item", &[("name", "device")]);
                doc.append_text(item, name);
            }
        },
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &[&str]) -> Parsed {
        table::TOOL.parse(line.iter().map(OsString::from).collect()).unwrap()
    }

    #[test]
    fn short_options_match_upstream() {
        let of = |line: &[&str]| Job::of(&parsed(line)).map(|job| job.command);
        assert_eq!(of(&["-F", "n1"]), Ok("fence"));
        assert_eq!(of(&["-h", "n1"]), Ok("last"));
        assert_eq!(of(&["-H", "*", "-V"]), Ok("history"));
        assert_eq!(of(&["-Q", "d", "-q"]), Ok("query"));
        assert_eq!(of(&["-U", "n1"]), Ok("unfence"));
        assert_eq!(of(&["-r", "n1", "-i", "1", "-v", "d"]), Ok("register-level"));
        assert!(of(&[]).is_err());
        assert!(of(&["-M"]).is_err_and(|text| text.starts_with("Please specify an agent")));
        assert!(of(&["-F", "n1", "-t", "x"]).is_err());
        assert!(of(&["-F", "n1", "-t", "-1"]).is_err_and(|text| text.contains("out of range")));
    }

    #[test]
    fn options_of_devices() {
        let of = |line: &[&str]| device_options(&parsed(line));
        let pairs = of(&["-o", "a=1", "-o", "b=x=y", "-o", "a=2"]).unwrap();
        assert_eq!(pairs, [("b".to_string(), "x=y".to_string()), ("a".to_string(), "2".to_string())]);
        for wrong in ["a", "=1", "a b=1", "1a=2", "<a=1"] {
            assert!(of(&["-o", wrong]).is_err(), "{wrong}");
        }
    }

    #[test]
    fn targets_that_devices_print() {
        assert_eq!(targets("n1,n2;n3 n4\nn5\\nn6:on"), ["n1", "n2", "n3", "n4", "n5", "n6"]);
        assert_eq!(targets("n1 on\nn2 OFF\ninvalid option x"), ["n1", "n2"]);
    }
}
