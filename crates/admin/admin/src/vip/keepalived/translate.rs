//! Turns the directives of keepalived.conf into requests, and accounts for each directive.

use std::collections::BTreeMap;

use agents::command_line::CommandLine;
use agents::healthcheck::{COUNTS, Check};
use agents::vip_route;
use cib_model::id;

use super::syntax::{self, Directive};
use super::{Finding, Host, Outcome, Service, Translation, keywords};
use crate::Error;
use crate::vip::request::{Address, TimedCheck};
use crate::vip::{Millis, Request};

const DEFAULT_PRIORITY: u8 = 100;
const DEFAULT_INTERVAL: Millis = Millis(1_000);
/// The kernel keeps this much of the name of a process.
const PROCESS_NAME_BYTES: usize = 15;
/// In the order in which they are chosen as the one command for losing the address.
const LOSS_SCRIPTS: [&str; 3] = ["notify_backup", "notify_fault", "notify_stop"];

/// An error is the reason for refusing the directive.
type Handled = Result<Outcome, String>;

fn translated(how: &str) -> Handled {
    Ok(Outcome::Translated(how.into()))
}

fn reason(error: Error) -> String {
    error.into_reports().iter().map(ToString::to_string).collect()
}

/// A sync group, or an instance outside one.
#[derive(Default)]
struct Draft {
    request: Request,
    addresses: Vec<Address>,
    checks: Vec<TimedCheck>,
    on_gain: Vec<CommandLine>,
    on_loss: Vec<CommandLine>,
    priority: Option<u8>,
    is_master: bool,
    is_nopreempt: bool,
}

struct Translator<'a> {
    top: &'a Directive,
    script_user: Option<String>,
    findings: BTreeMap<usize, Finding>,
}

pub(super) fn translate(top: &Directive, host: &Host) -> Translation {
    let mut translator = Translator { top, script_user: host.script_user.clone(), findings: BTreeMap::new() };
    let named = |keyword| top.children.iter().filter(move |one| one.keyword == keyword);

    for block in named("global_defs") {
        translator.record(block, translated("see its directives"));
        for directive in block.children.iter().filter(|one| one.keyword == "script_user") {
            translator.script_user = user(&directive.arguments);
            translator.record(directive, translated("--user and --hook-user, unless it is root"));
        }
    }

    let mut services: Vec<Service> = Vec::new();
    for block in named("vrrp_sync_group").chain(named("vrrp_instance")) {
        if translator.findings.contains_key(&block.serial) {
            continue;
        }
        let mut draft = Draft::default();
        translator.block(block, &mut draft);

        let name = Some(id::sanitize(block.value())).filter(|name| !name.is_empty()).unwrap_or("vip".into());
        draft.request.id = Some(id::first_free(&name, |id| {
            services.iter().any(|one| one.request.id.as_deref() == Some(id))
        }));
        match draft.finish(host) {
            Ok(service) => services.push(service),
            Err(reason) => translator.record(block, Err(reason)),
        }
    }

    translator.account_for_rest(top);
    Translation { services, findings: translator.findings.into_values().collect() }
}

impl<'a> Translator<'a> {
    /// A refusal is never replaced, although several instances may visit the same script.
    fn record(&mut self, directive: &Directive, handled: Handled) {
        if !self.findings.get(&directive.serial).is_some_and(Finding::is_refusal) {
            let outcome = handled.unwrap_or_else(Outcome::Refused);
            self.findings.insert(
                directive.serial,
                Finding { at: directive.at.clone(), keyword: directive.keyword.clone(), outcome },
            );
        }
    }

    /// Gives a finding to each directive that has none, unless its whole block is unnecessary or refused.
    fn account_for_rest(&mut self, block: &Directive) {
        for directive in &block.children {
            let is_definition = ["vrrp_script", "vrrp_track_process"].contains(&directive.keyword.as_str());
            if self.findings.contains_key(&directive.serial) {
                self.account_for_rest(directive);
            } else if is_definition {
                self.record(directive, Ok(Outcome::Unnecessary("no instance tracks it")));
            } else {
                self.record(directive, Ok(keywords::outcome(&directive.keyword)));
            }
        }
    }

    fn definition(&self, keyword: &str, name: &str) -> Result<&'a Directive, String> {
        let found = self.top.children.iter().find(|one| one.keyword == keyword && one.value() == name);
        found.ok_or_else(|| format!("there is no {keyword} {name:?}"))
    }

    /// Reads an instance or a sync group.
    fn block(&mut self, block: &Directive, draft: &mut Draft) {
        self.record(block, translated("relevo vip add"));
        for directive in &block.children {
            let handled = match directive.keyword.as_str() {
                "group"
                | "virtual_ipaddress"
                | "virtual_ipaddress_excluded"
                | "virtual_routes"
                | "track_interface"
                | "track_script"
                | "track_process" => self.list(block, directive, draft),
                "notify" | "notify_master" | "notify_backup" | "notify_fault" | "notify_stop" => {
                    self.notify(block, directive, draft)
                }
                "interface" | "state" | "priority" | "nopreempt" | "preempt" | "preempt_delay" => {
                    draft.setting(directive)
                }
                _ => continue,
            };
            self.record(directive, handled);
        }
    }

    fn list(&mut self, block: &Directive, list: &Directive, draft: &mut Draft) -> Handled {
        if !list.arguments.is_empty() {
            return Err("its entries must be in braces".into());
        }
        for entry in &list.children {
            let handled = match list.keyword.as_str() {
                "group" if block.keyword != "vrrp_sync_group" => {
                    Err("only a vrrp_sync_group has members".into())
                }
                "group" => self.members(entry, draft),
                "virtual_routes" => draft.route(entry),
                "track_interface" => draft.track_interface(entry),
                "track_script" => self.track(entry, "vrrp_script", draft),
                "track_process" => self.track(entry, "vrrp_track_process", draft),
                _ => draft.address(entry, block.child("interface").map(Directive::value)),
            };
            self.record(entry, handled);
        }
        translated("see its entries")
    }

    fn members(&mut self, entry: &Directive, draft: &mut Draft) -> Handled {
        for name in entry.words() {
            let instance = self.definition("vrrp_instance", name)?;
            if self.findings.contains_key(&instance.serial) {
                return Err(format!("{name:?} is already in a group"));
            }
            self.block(instance, draft);
        }
        translated("its addresses move with those of the group")
    }

    fn track(&mut self, entry: &Directive, kind: &str, draft: &mut Draft) -> Handled {
        let definition = self.definition(kind, &entry.keyword)?;
        let mut check = new_check();
        if kind == "vrrp_script" {
            check.user.clone_from(&self.script_user);
        }

        for directive in &definition.children {
            let handled = match (kind, directive.keyword.as_str()) {
                (_, "weight") => has_weight(directive.words()).and_then(|has_weight| {
                    check.is_required = !has_weight;
                    translated("a weight other than 0 gives --check: a node that passes is preferred, whatever its priority")
                }),
                ("vrrp_script", _) => script_setting(directive, &mut check),
                _ => process_setting(definition, directive, &mut check),
            };
            self.record(directive, handled);
        }
        self.record(definition, translated("a check"));

        if kind == "vrrp_script" && definition.child("timeout").is_none() {
            check.timeout = check.interval;
        }
        if !entry.arguments.is_empty() {
            check.is_required = !has_weight(entry.words().skip(1))?;
        }
        if check.check.is_none() {
            return Err("its definition has no usable command".into());
        }
        draft.add_check(check)
    }

    fn notify(&self, block: &Directive, directive: &Directive, draft: &mut Draft) -> Handled {
        let keyword = directive.keyword.as_str();
        let command = syntax::script(directive.value())?;
        let chosen = LOSS_SCRIPTS.iter().find_map(|keyword| block.child(keyword));
        if let Some(chosen) =
            chosen.filter(|chosen| LOSS_SCRIPTS.contains(&keyword) && chosen.serial != directive.serial)
        {
            return translated(&format!(
                "--on-loss, but with the command of {}: one command runs for every cause",
                chosen.keyword
            ));
        }

        let user = match directive.arguments.get(1..).unwrap_or_default() {
            [] => self.script_user.clone(),
            names @ ([_] | [_, _]) => user(names),
            _ => return Err("put the command and its arguments in double quotes".into()),
        };
        let is_first = draft.on_gain.is_empty() && draft.on_loss.is_empty();
        if !is_first && draft.request.hook_user != user {
            return Err("all commands of a virtual IP must run as the same user".into());
        }
        draft.request.hook_user = user;

        match keyword {
            "notify" => {
                let kind = if block.keyword == "vrrp_sync_group" { "GROUP" } else { "INSTANCE" };
                for (list, state) in [(&mut draft.on_gain, "MASTER"), (&mut draft.on_loss, "BACKUP")] {
                    let line = format!("{command} {kind} {} {state} 0", base::shell::word(block.value()));
                    list.push(line.parse::<CommandLine>().map_err(|error| error.to_string())?);
                }
                translated("--on-gain with MASTER and --on-loss with BACKUP; the priority argument is 0")
            }
            "notify_master" => {
                draft.on_gain.push(command);
                translated("--on-gain")
            }
            _ => {
                draft.on_loss.push(command);
                translated("--on-loss, which runs only on a node that had the address")
            }
        }
    }
}

impl Draft {
    fn setting(&mut self, directive: &Directive) -> Handled {
        let arguments: Vec<&str> = directive.words().skip(1).collect();
        match (directive.keyword.as_str(), arguments.as_slice()) {
            ("interface", [name]) => {
                self.request.tracked.push(name.to_string());
                return translated("it is tracked, and is the default for the addresses");
            }
            ("state", [state]) => self.is_master |= *state == "MASTER",
            ("priority", [number]) => {
                self.priority =
                    self.priority.max(Some(number.parse().map_err(|_| "expected a number up to 255")?))
            }
            ("nopreempt", []) => {
                self.is_nopreempt = true;
                return translated("no --prefer, unless the state is MASTER");
            }
            ("preempt", []) => self.is_nopreempt = false,
            ("preempt_delay", [_]) => {
                self.request.prefer_delay =
                    if directive.value() == "0" { None } else { Some(seconds(directive)?) };
                return translated("--prefer-delay, if there is a preferred node");
            }
            _ => return Err("it has the wrong number of values".into()),
        }
        translated("--prefer for the node with the highest priority, if it preempts")
    }

    fn address(&mut self, entry: &Directive, default_interface: Option<&str>) -> Handled {
        let mut interface = default_interface;
        let mut label = None;
        let mut remark = "an address";
        let mut options = entry.words().skip(1);
        while let Some(option) = options.next() {
            match (option, options.next()) {
                ("dev", Some(name)) => interface = Some(name),
                ("label", Some(name)) => label = Some(name),
                ("scope", Some("global")) | ("preferred_lft", Some("0")) => {}
                ("brd" | "broadcast", Some(_)) => {
                    remark = "an address, with the broadcast address of its interface"
                }
                _ => return Err(format!("the option {option:?} is not supported")),
            }
        }

        if label.is_some_and(|label| label.split(':').next() != interface) {
            return Err("a label must have the form INTERFACE:NAME".into());
        }
        let mut address = Address::parse(&entry.keyword, label.or(interface)).map_err(reason)?;
        address.prefix.get_or_insert(if address.ip.is_ipv4() { 32 } else { 128 });
        self.addresses.push(address);
        translated(remark)
    }

    fn route(&mut self, entry: &Directive) -> Handled {
        let mut route = Vec::new();
        let mut words =
            entry.words().map(|word| if word == "gw" { "via" } else { word }).filter(|word| *word != "to");
        while let Some(word) = words.next() {
            if vip_route::OPTIONS.contains(&word) {
                route.push(word);
                route.extend(words.next());
            } else {
                route.insert(0, word);
            }
        }

        let route = route.join(" ");
        if !vip_route::is_valid(&route) {
            return Err(format!("a route can have only a destination and {}", vip_route::OPTIONS.join(", ")));
        }
        self.request.routes.push(route);
        translated("--route")
    }

    fn track_interface(&mut self, entry: &Directive) -> Handled {
        if !has_weight(entry.words().skip(1))? {
            self.request.tracked.push(entry.keyword.clone());
            return translated("--track-interface, unless an address is on it");
        }
        let check = program(&["grep", "-qx", "1", &format!("/sys/class/net/{}/carrier", entry.keyword)])?;
        self.add_check(TimedCheck { check: Some(check), is_required: false, ..new_check() })
    }

    fn add_check(&mut self, check: TimedCheck) -> Handled {
        let option = if check.is_required { "--require" } else { "--check" };
        match self.checks.iter_mut().find(|known| known.check == check.check) {
            Some(known) => known.is_required |= check.is_required,
            None => self.checks.push(check),
        }
        translated(option)
    }

    fn finish(self, host: &Host) -> Result<Service, String> {
        let mut request = self.request;
        request.addresses = self.addresses.iter().map(ToString::to_string).collect();
        request
            .tracked
            .retain(|name| self.addresses.iter().all(|address| address.interface.as_ref() != Some(name)));
        request.tracked.sort();
        request.tracked.dedup();
        request.add_checks(self.checks);
        request.on_gain = in_sequence(&self.on_gain);
        request.on_loss = in_sequence(&self.on_loss);

        let mut service = Service {
            priority: self.priority.unwrap_or(DEFAULT_PRIORITY),
            preempts: self.is_master || !self.is_nopreempt,
            preempt_delay: request.prefer_delay.take().filter(|_| !self.is_master),
            request,
        };
        // Without the other nodes' files, only the state tells which node has the highest priority.
        service.request.prefer = self.is_master.then(|| host.name.clone());
        service.request.validate().map_err(reason)?;
        Ok(service)
    }
}

fn in_sequence(commands: &[CommandLine]) -> Option<String> {
    let mut lines: Vec<String> = commands.iter().map(ToString::to_string).collect();
    if lines.len() > 1 {
        Some(format!("sh -c {}", base::shell::quote(&lines.join("; "))))
    } else {
        lines.pop()
    }
}

/// A check with keepalived's defaults.
fn new_check() -> TimedCheck {
    TimedCheck {
        unit: None,
        check: None,
        is_required: true,
        interval: DEFAULT_INTERVAL,
        timeout: Millis(agents::healthcheck::DEFAULT_TIMEOUT_MS),
        fall: 1,
        rise: 1,
        user: None,
    }
}

fn program(words: &[&str]) -> Result<Check, String> {
    CommandLine::of_words(words.iter().copied()).map(Check::Program).map_err(|error| error.to_string())
}

/// From the name of a user and perhaps of a group; `None` for root.
fn user(names: &[String]) -> Option<String> {
    names.iter().any(|name| name != "root").then(|| names.join(":"))
}

fn seconds(directive: &Directive) -> Result<Millis, String> {
    let time = directive.value().parse::<f64>().ok().and_then(|_| directive.value().parse().ok());
    time.ok_or_else(|| "expected a number of seconds from 0.01 to 3600".into())
}

fn has_weight<'a>(words: impl Iterator<Item = &'a str>) -> Result<bool, String> {
    match words.collect::<Vec<_>>()[..] {
        [] => Ok(false),
        ["weight", number] | ["weight", number, "noreverse"] => {
            Ok(number.parse::<i16>().map_err(|_| "the weight is not a number")? != 0)
        }
        [.., "reverse"] => Err("a reversed weight is not supported; negate the check instead".into()),
        _ => Err("expected one name on each line, and perhaps 'weight NUMBER'".into()),
    }
}

fn script_setting(directive: &Directive, check: &mut TimedCheck) -> Handled {
    let count = || {
        directive
            .value()
            .parse()
            .ok()
            .filter(|count| COUNTS.contains(count))
            .ok_or("expected a number from 1 to 100")
    };
    match directive.keyword.as_str() {
        "script" if directive.arguments.len() > 1 => {
            return Err("put the command and its arguments in double quotes".into());
        }
        "script" => {
            check.check = Some(Check::Program(syntax::script(directive.value())?));
            return translated("the command of the check");
        }
        "user" => check.user = user(&directive.arguments),
        _ if directive.arguments.len() > 1 => return Err("it has too many values".into()),
        "interval" => check.interval = seconds(directive)?,
        "timeout" => check.timeout = seconds(directive)?,
        "fall" => check.fall = count()?,
        "rise" => check.rise = count()?,
        other => return Ok(keywords::outcome(other)),
    }
    translated(&format!("--{}", directive.keyword))
}

fn process_setting(definition: &Directive, directive: &Directive, check: &mut TimedCheck) -> Handled {
    match directive.keyword.as_str() {
        "process" if directive.arguments.len() != 1 => {
            Err("match the arguments of a process with a vrrp_script and pgrep -f".into())
        }
        "process" => {
            let name = directive.value();
            let pattern = regex_lite::escape(name).replace("\\-", "-");
            let is_full = definition.child("full_command").is_some() || name.len() > PROCESS_NAME_BYTES;
            let command = if is_full {
                program(&["pgrep", "-f", &format!("^{pattern}( |$)")])
            } else {
                program(&["pgrep", "-x", &pattern])
            };
            check.check = Some(command?);
            translated("a check with pgrep, once a second")
        }
        "full_command" => translated("pgrep -f"),
        "quorum" if directive.value() == "1" => Ok(Outcome::Unnecessary("one process is enough")),
        keyword @ ("delay" | "fork_delay" | "terminate_delay") => {
            let count = if directive.value() == "0" {
                1
            } else {
                1 + seconds(directive)?.0.div_ceil(check.interval.0)
            };
            if keyword != "fork_delay" {
                check.fall = count;
            }
            if keyword != "terminate_delay" {
                check.rise = count;
            }
            translated("--fall and --rise")
        }
        other => Ok(keywords::outcome(other)),
    }
}
