//! Turns the directives of keepalived.conf into requests, and accounts for each directive.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use admin::Error;
use agents::command_line::CommandLine;
use agents::healthcheck::{COUNTS, Check};
use agents::vip_route;
use cib_model::id;

use super::syntax::{self, Directive};
use super::{Files, Finding, Host, Outcome, Service, Translation, keywords, scripts};
use crate::request::{Address, TimedCheck};
use crate::{Millis, Request, Role};

const DEFAULT_PRIORITY: u8 = 100;
const DEFAULT_INTERVAL: Millis = Millis(1_000);
/// The kernel keeps this much of the name of a process.
const PROCESS_NAME_BYTES: usize = 15;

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
    /// Also if it was refused.
    has_address_entry: bool,
    checks: Vec<TimedCheck>,
    notify: BTreeMap<Role, Vec<CommandLine>>,
    peers: Vec<IpAddr>,
    weight: Option<u16>,
    /// In a sync group of several instances, keepalived ignores whatever has a weight, unless it is told otherwise.
    ignores_weights: bool,
    /// The name and the `virtual_router_id` of the first instance.
    instance: Option<(String, u8)>,
    priority: Option<u8>,
    is_master: bool,
    is_nopreempt: bool,
}

struct Translator<'a> {
    top: &'a Directive,
    files: Files<'a>,
    script_user: Option<String>,
    findings: BTreeMap<usize, Finding>,
}

pub(super) fn translate(top: &Directive, host: &Host, files: Files<'_>) -> Translation {
    let mut translator =
        Translator { top, files, script_user: host.script_user.clone(), findings: BTreeMap::new() };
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
            Ok(service) => {
                if service.without_address.is_some() {
                    translator.record(
                        block,
                        translated("relevo vip add, with a placeholder on lo, since it has no address"),
                    );
                }
                services.push(service);
            }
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
            } else if ["smtp_alert", "smtp_alert_vrrp"].contains(&directive.keyword.as_str()) {
                self.record(directive, Ok(self.mail_advice(directive)));
            } else if is_definition {
                self.record(directive, Ok(Outcome::Unnecessary("no instance tracks it")));
            } else {
                self.record(directive, Ok(keywords::outcome(&directive.keyword)));
            }
        }
    }

    fn mail_advice(&self, alert: &Directive) -> Outcome {
        if ["false", "no", "off"].contains(&alert.value()) {
            return Outcome::Unnecessary("it turns mail off");
        }

        let global = |keyword| self.top.child("global_defs")?.child(keyword);
        let shown = |text: &str| base::shell::word(&text.replace(char::is_control, ""));
        let mut options = String::new();
        if let Some(server) = global("smtp_server") {
            options += &format!(" --server {}", shown(&format!("smtp://{}", server.arguments.join(":"))));
        }
        if let Some(sender) = global("notification_email_from") {
            options += &format!(" --from {}", shown(sender.value()));
        }

        let entries = global("notification_email").into_iter().flat_map(|list| &list.children);
        let mut recipients: Vec<String> = entries.flat_map(Directive::words).map(shown).collect();
        if recipients.is_empty() {
            recipients.push("ADDRESS".into());
        }
        let commands: Vec<String> =
            recipients.iter().map(|to| format!("relevo notify add mail {to}{options}")).collect();
        Outcome::Advice(format!("mail is not imported; afterwards, run: {}", commands.join("; ")))
    }

    fn definition(&self, keyword: &str, name: &str) -> Result<&'a Directive, String> {
        let found = self.top.children.iter().find(|one| one.keyword == keyword && one.value() == name);
        found.ok_or_else(|| format!("there is no {keyword} {name:?}"))
    }

    /// Reads an instance or a sync group.
    fn block(&mut self, block: &Directive, draft: &mut Draft) {
        self.record(block, translated("relevo vip add"));
        if let Some(group) = block.child("group") {
            let has_weights =
                block.child("sync_group_tracking_weight").or(block.child("global_tracking")).is_some();
            draft.ignores_weights =
                !has_weights && group.children.iter().flat_map(Directive::words).count() > 1;
        }
        if let Some(number) = block.child("virtual_router_id").and_then(|one| one.value().parse().ok()) {
            draft.instance.get_or_insert((block.value().into(), number));
        }

        for directive in &block.children {
            let handled = match directive.keyword.as_str() {
                "group"
                | "virtual_ipaddress"
                | "virtual_ipaddress_excluded"
                | "virtual_routes"
                | "unicast_peer"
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
                "unicast_peer" => draft.peer(entry),
                "track_interface" => draft.track_interface(block, entry),
                "track_script" => self.track(block, entry, "vrrp_script", draft),
                "track_process" => self.track(block, entry, "vrrp_track_process", draft),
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

    fn track(&mut self, block: &Directive, entry: &Directive, kind: &str, draft: &mut Draft) -> Handled {
        let definition = self.definition(kind, &entry.keyword)?;
        let mut check = new_check();
        if kind == "vrrp_script" {
            check.user.clone_from(&self.script_user);
        }

        let mut weight = 0;
        for directive in &definition.children {
            let handled = match (kind, directive.keyword.as_str()) {
                (_, "weight") => weight_of(directive.words()).and_then(|number| {
                    weight = number;
                    translated("a weight other than 0 gives --check: a node that passes is preferred, whatever its priority")
                }),
                ("vrrp_script", _) => script_setting(directive, &mut check, self.files),
                _ => process_setting(definition, directive, &mut check),
            };
            self.record(directive, handled);
        }
        self.record(definition, translated("a check"));

        if kind == "vrrp_script" && definition.child("timeout").is_none() {
            check.timeout = check.interval;
        }
        if !entry.arguments.is_empty() {
            weight = weight_of(entry.words().skip(1))?;
        }
        if check.check.is_none() {
            return Err("its definition has no usable command".into());
        }
        draft.add_check(block, check, weight)
    }

    fn notify(&self, block: &Directive, directive: &Directive, draft: &mut Draft) -> Handled {
        let keyword = directive.keyword.as_str();
        let command = syntax::script(directive.value())?;
        scripts::require_independent(&command, self.files)?;

        let user = match directive.arguments.get(1..).unwrap_or_default() {
            [] => self.script_user.clone(),
            names @ ([_] | [_, _]) => user(names),
            _ => return Err("put the command and its arguments in double quotes".into()),
        };
        if !draft.notify.is_empty() && draft.request.hook_user != user {
            return Err("all commands of a virtual IP must run as the same user".into());
        }
        draft.request.hook_user = user;

        if let Some(role) =
            Role::ALL.into_iter().find(|role| keyword.strip_prefix("notify_") == Some(role.name()))
        {
            // keepalived starts it before the script for all roles.
            draft.notify.entry(role).or_default().insert(0, command);
            return translated(&format!("--notify-{}", role.name()));
        }

        let kind = if block.keyword == "vrrp_sync_group" { "GROUP" } else { "INSTANCE" };
        for role in Role::ALL {
            let state = role.name().to_uppercase();
            let line = CommandLine::of_words(command.words().chain([kind, block.value(), &state, "0"]));
            draft.notify.entry(role).or_default().push(line.map_err(|error| error.to_string())?);
        }
        translated("a --notify option for each role; the priority argument is 0")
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
        self.has_address_entry = true;
        let mut interface = default_interface;
        let mut label = None;
        let mut remark = "an address";
        let mut options = entry.words().skip(1);
        while let Some(option) = options.next() {
            match (option, options.next()) {
                ("dev", Some(name)) => interface = Some(name),
                ("label", Some(name)) => label = Some(name),
                ("scope", Some("global")) | ("preferred_lft", Some("0")) => {}
                ("scope", Some("link" | "site")) => remark = "an address, with global scope",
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

    fn peer(&mut self, entry: &Directive) -> Handled {
        let addresses: Vec<IpAddr> = entry.words().filter_map(|word| word.parse().ok()).collect();
        if addresses.is_empty() {
            return Err("expected an IP address".into());
        }
        self.peers.extend(addresses);
        translated("its host must be one of --nodes")
    }

    fn track_interface(&mut self, block: &Directive, entry: &Directive) -> Handled {
        let weight = weight_of(entry.words().skip(1))?;
        if weight == 0 {
            self.request.tracked.push(entry.keyword.clone());
            return translated("--track-interface, unless an address is on it");
        }
        let check = program(&["grep", "-qx", "1", &format!("/sys/class/net/{}/carrier", entry.keyword)])?;
        self.add_check(block, TimedCheck { check: Some(check), ..new_check() }, weight)
    }

    fn add_check(&mut self, block: &Directive, mut check: TimedCheck, weight: u16) -> Handled {
        if weight != 0 && self.ignores_weights && block.keyword == "vrrp_instance" {
            return Err("keepalived ignores a check with a weight in a member of a sync group; remove the weight or the check".into());
        }

        check.is_required = weight == 0;
        let option = if check.is_required { "--require" } else { "--check" };
        match self.checks.iter_mut().find(|known| known.check == check.check) {
            Some(known) => known.is_required |= check.is_required,
            None => self.checks.push(check),
        }

        if weight != 0 && *self.weight.get_or_insert(weight) != weight {
            return Err("its weight differs from that of another check, but the cluster does not rank checks. Give them the same \
                        weight, remove the weight of one that must pass, or combine them in one script".into());
        }
        translated(option)
    }

    fn finish(mut self, host: &Host) -> Result<Service, String> {
        // In a cloud, the scripts move the provider's address. The cluster needs one to place, and RFC 3927 reserves these.
        let without_address = self.instance.filter(|_| !self.has_address_entry && !self.notify.is_empty());
        if let Some((_, number)) = without_address {
            let ip = Ipv4Addr::new(169, 254, 255, number).into();
            self.addresses.push(Address { ip, prefix: Some(32), interface: Some("lo".into()), label: None });
        }

        let mut request = self.request;
        request.addresses = self.addresses.iter().map(ToString::to_string).collect();
        request
            .tracked
            .retain(|name| self.addresses.iter().all(|address| address.interface.as_ref() != Some(name)));
        request.tracked.sort();
        request.tracked.dedup();
        request.add_checks(self.checks);
        request.notify = self.notify.iter().map(|(role, all)| (*role, together(all))).collect();

        let mut service = Service {
            priority: self.priority.unwrap_or(DEFAULT_PRIORITY),
            preempts: self.is_master || !self.is_nopreempt,
            preempt_delay: request.prefer_delay.take().filter(|_| !self.is_master),
            peers: self.peers,
            weight: self.weight,
            without_address: without_address.map(|(name, _)| name),
            request,
        };
        // Without the other nodes' files, only the state tells which node has the highest priority.
        service.request.prefer = self.is_master.then(|| host.name.clone());
        service.request.validate().map_err(reason)?;
        Ok(service)
    }
}

/// Starts all commands at once, as keepalived does. One that waited for a slow one could run after those of the next role.
fn together(commands: &[CommandLine]) -> String {
    if let [command] = commands {
        return command.to_string();
    }

    let starts: Vec<String> = commands.iter().map(|command| format!("{command} & set -- $* $!")).collect();
    let script = format!("{}; e=0; for p; do wait $p || e=$?; done; exit $e", starts.join("; "));
    format!("sh -c {}", base::shell::quote(&script))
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

/// How much lower the priority is while a check fails than while it passes.
fn weight_of<'a>(words: impl Iterator<Item = &'a str>) -> Result<u16, String> {
    match words.collect::<Vec<_>>()[..] {
        [] => Ok(0),
        ["weight", number] | ["weight", number, "noreverse"] => {
            Ok(number.parse::<i16>().map_err(|_| "the weight is not a number")?.unsigned_abs())
        }
        [.., "reverse"] => Err("a reversed weight is not supported; negate the check instead".into()),
        _ => Err("expected one name on each line, and perhaps 'weight NUMBER'".into()),
    }
}

fn script_setting(directive: &Directive, check: &mut TimedCheck, files: Files<'_>) -> Handled {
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
            let command = syntax::script(directive.value())?;
            scripts::require_independent(&command, files)?;
            check.check = Some(Check::Program(command));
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
