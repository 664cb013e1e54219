//! The keys of the file, and what must hold between their values.

use std::net::IpAddr;

use admin::cluster::{VIP_CLUSTER_NAME, check_name};
use admin::notification::{self, Channel, Options, Target};
use admin::report::common;
use admin::{Error, Reports};
use corosync_conf::MAX_LINKS;
use toml::de::DeTable;

use super::reader::{Fault, Read, Table, Value, unless_skipped};
use super::{Definition, Files, Key, Node, derived_id};
use crate::request::{Address, is_gateway};
use crate::{CheckOptions, QuorumRule, Request, Role};

const NODES_MAX: usize = 32;
/// knet has 16 bits for an id.
const IDS: std::ops::RangeInclusive<u32> = 1..=65_535;
pub(super) const PER_CHECK: [&str; 5] = ["interval", "timeout", "fall", "rise", "user"];
/// Each follows those that it needs, because the request is validated after each one.
const VIP_KEYS: &[&str] = &[
    "interface",
    "track-interface",
    "fast",
    "quorum",
    "service",
    "check",
    "require",
    "gateway",
    "route",
    "on-gain",
    "on-loss",
    "notify-master",
    "notify-backup",
    "notify-fault",
    "notify-stop",
    "hook-timeout",
    "hook-user",
    "prefer",
    "prefer-delay",
    "handover",
];
/// The kinds of notification targets, each with the options that only some kinds have.
const KINDS: [(&str, &[&str]); 4] = [
    ("mail", &["server", "from", "user", "password", "starttls", "proxy", "max-bytes"]),
    ("webhook", &["proxy", "header", "template", "max-bytes"]),
    ("chat", &["proxy", "header", "max-bytes"]),
    ("script", &[]),
];
const TARGET_KEYS: [&str; 3] = ["rate-limit", "critical-only", "report"];

pub(super) fn definition(text: &str, files: Files<'_>) -> Read<Definition> {
    let document = DeTable::parse(text).map_err(|error| syntax_fault(text, &error))?;
    let top = Table::new(document.get_ref(), files);
    top.require_known(&["name", "key-file", "nodes", "vip", "notify"])?;

    let mut definition = Definition {
        name: top.get("name").map_or(Ok(VIP_CLUSTER_NAME.into()), name)?,
        key: Key::default(),
        nodes: nodes(top)?,
        virtual_ips: Vec::new(),
        targets: Vec::new(),
    };
    for value in entries(top, "vip")? {
        let request = unless_skipped(virtual_ip(value, &definition))?;
        definition.virtual_ips.extend(request);
    }
    for value in entries(top, "notify")? {
        let target = unless_skipped(target(value, &definition))?;
        definition.targets.extend(target);
    }

    let path = top
        .get("key-file")
        .ok_or_else(|| top.fault("key-file is missing; it names the secret of the hosts"))?;
    if let Some(secret) = unless_skipped(path.contents())? {
        definition.key = Key::of_secret(&secret).map_err(|problem| path.fault(problem))?;
    }
    Ok(definition)
}

pub(super) fn key_file(text: &str) -> Option<String> {
    Some(DeTable::parse(text).ok()?.get_ref().get("key-file")?.get_ref().as_str()?.into())
}

/// The parser takes an address or a time without quotes for a malformed number.
fn syntax_fault(text: &str, error: &toml::de::Error) -> Fault {
    let offset = error.span().map_or(0, |span| span.start);
    let before = text.get(..offset).and_then(|before| before.rsplit('\n').next()).unwrap_or_default();
    let advice = if before.contains('=') { "; addresses, times and other text need quotes" } else { "" };
    Fault::at(offset, format!("{}{advice}", error.message()))
}

fn entries<'a>(top: Table<'a>, key: &str) -> Read<Vec<Value<'a>>> {
    let Some(value) = top.get(key) else { return Ok(Vec::new()) };
    let all = value.table()?.values();
    match all.iter().find(|entry| entry.as_table().is_none()) {
        Some(entry) => Err(entry.fault(format!("this belongs in a table with a name, such as [{key}.web]"))),
        None => Ok(all),
    }
}

fn name(value: Value<'_>) -> Read<String> {
    let name = value.literal()?;
    let mut issues = Reports::default();
    check_name(name, &mut issues);
    if let Some(issue) = issues.0.iter().find(|issue| !issue.forceable) {
        return Err(value.fault(issue));
    }
    if !base::shell::is_plain(name) {
        return Err(value.fault("use letters, digits, '.', '-' and '_'"));
    }
    Ok(name.into())
}

fn nodes(top: Table<'_>) -> Read<Vec<Node>> {
    let listed = top.get("nodes").map(Value::table).transpose()?.unwrap_or(top);
    let values = if top.get("nodes").is_some() { listed.values() } else { Vec::new() };
    if !(1..=NODES_MAX).contains(&values.len()) {
        return Err(
            listed.fault(format!("[nodes] needs 1 to {NODES_MAX} lines such as lb1 = \"192.0.2.11\""))
        );
    }

    let mut all: Vec<Node> = Vec::new();
    for value in values {
        let node = node(value)?;
        let versions = |node: &Node| Vec::from_iter(node.addresses.iter().map(IpAddr::is_ipv4));
        for earlier in &all {
            let other = &earlier.name;
            if other.eq_ignore_ascii_case(&node.name) {
                return Err(value.fault(format!("the name differs from {other} only by its case")));
            }
            if earlier.id == node.id {
                return Err(value.fault(format!(
                    "{other} has the same id; give one, as in {{ addresses = \"…\", id = 7 }}"
                )));
            }
            if let Some(ip) = node.addresses.iter().find(|ip| earlier.addresses.contains(ip)) {
                return Err(value.fault(format!("{other} has the address {ip} too")));
            }
            if versions(earlier) != versions(&node) {
                return Err(value.fault(format!(
                    "it needs one address for each link of {other}, of the same IP version"
                )));
            }
        }
        all.push(node);
    }
    Ok(all)
}

fn node(value: Value<'_>) -> Read<Node> {
    let name = value.key;
    let is_name = name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.chars().all(|one| one.is_ascii_alphanumeric() || ".-_".contains(one));
    if !is_name {
        return Err(value.fault("the name of a node has letters, digits, '.', '-' and '_'"));
    }

    let mut id = derived_id(name);
    let mut list = value;
    if let Some(table) = value.as_table() {
        table.require_known(&["addresses", "id"]).map_err(|fault| Fault {
            problem: format!("{} (a name with dots needs quotes)", fault.problem),
            ..fault
        })?;
        list = table.get("addresses").ok_or_else(|| value.fault("addresses is missing"))?;
        id = table.parsed("id")?.unwrap_or(id);
    }
    if !IDS.contains(&id) {
        return Err(value.fault(format!("an id is a number from {} to {}", IDS.start(), IDS.end())));
    }

    let mut addresses: Vec<IpAddr> = Vec::new();
    for entry in list.list() {
        let text = entry.literal()?;
        let Some(ip) = text.parse().ok().filter(|_| is_gateway(text)) else {
            return Err(entry.fault(format!("{text:?} is not a unicast IP address, such as 192.0.2.11")));
        };
        if addresses.contains(&ip) {
            return Err(entry.fault(format!("{ip} is given twice")));
        }
        addresses.push(ip);
    }
    if !(1..=MAX_LINKS).contains(&addresses.len()) {
        return Err(value.fault(format!("a node has 1 to {MAX_LINKS} addresses")));
    }
    Ok(Node { name: name.into(), id, addresses })
}

fn require_id(value: Value<'_>) -> Read<()> {
    common::invalid_id("id", value.key).into_iter().next().map_or(Ok(()), |report| Err(value.fault(report)))
}

/// `earlier` has the nodes and the virtual IPs before this one.
fn virtual_ip(value: Value<'_>, earlier: &Definition) -> Read<Request> {
    let table = value.table()?;
    table.require_known(&[&["addresses"], VIP_KEYS, &PER_CHECK].concat())?;
    require_id(value)?;

    let addresses = table.get("addresses").ok_or_else(|| value.fault("addresses is missing"))?;
    let mut request = Request {
        id: Some(value.key.into()),
        addresses: addresses.texts()?,
        // A link-local address is valid only with it.
        interface: table.text("interface")?,
        ..Request::default()
    };
    request.validate().map_err(|error| addresses.fault(error))?;
    require_unused(&request, earlier).map_err(|problem| addresses.fault(problem))?;

    for value in VIP_KEYS.iter().filter_map(|key| table.get(key)) {
        set(&mut request, value, earlier)?;
        request.validate().map_err(|error| value.fault(error))?;
    }
    set_check_options(&mut request, table)?;
    Ok(request)
}

pub(super) fn ips(request: &Request) -> Vec<IpAddr> {
    let parsed =
        request.addresses.iter().filter_map(|text| Address::parse(text, request.interface.as_deref()).ok());
    parsed.map(|address| address.ip).collect()
}

fn require_unused(request: &Request, earlier: &Definition) -> Result<(), String> {
    for ip in ips(request) {
        if let Some(node) = earlier.nodes.iter().find(|node| node.addresses.contains(&ip)) {
            return Err(format!("{ip} is the address of the node {}", node.name));
        }
        if let Some(other) = earlier.virtual_ips.iter().find(|other| ips(other).contains(&ip)) {
            return Err(format!("[vip.{}] has {ip} too", other.id.as_deref().unwrap_or_default()));
        }
    }
    Ok(())
}

fn set(request: &mut Request, value: Value<'_>, earlier: &Definition) -> Read<()> {
    let checks =
        || value.list().into_iter().map(|entry| with_options(entry).map_or(Ok(entry), subject)?.text());
    match value.key {
        "interface" => request.interface = Some(value.text()?),
        "track-interface" => request.tracked = value.texts()?,
        "fast" => request.is_fast = value.flag()?,
        "quorum" => {
            request.quorum = Some(if value.flag()? { QuorumRule::Majority } else { QuorumRule::AnyNode })
        }
        "service" => request.service = Some(value.text()?),
        "check" => request.checks = checks().collect::<Read<_>>()?,
        "require" => request.required = checks().collect::<Read<_>>()?,
        "gateway" => request.gateway = Some(value.text()?),
        "route" => request.routes = value.texts()?,
        "on-gain" => request.on_gain = Some(value.text()?),
        "on-loss" => request.on_loss = Some(value.text()?),
        "notify-master" => drop(request.notify.insert(Role::Master, value.text()?)),
        "notify-backup" => drop(request.notify.insert(Role::Backup, value.text()?)),
        "notify-fault" => drop(request.notify.insert(Role::Fault, value.text()?)),
        "notify-stop" => drop(request.notify.insert(Role::Stop, value.text()?)),
        "hook-timeout" => request.hook_timeout = Some(value.parsed()?),
        "hook-user" => request.hook_user = Some(value.text()?),
        "prefer" => request.set_preferred(&preferred(value, earlier)?),
        "prefer-delay" => request.prefer_delay = Some(value.parsed()?),
        "handover" => request.handover = Some(value.parsed()?),
        _ => return Err(value.fault("this key has no effect")),
    }
    Ok(())
}

fn preferred(value: Value<'_>, definition: &Definition) -> Read<Vec<String>> {
    let nodes = value.texts()?;
    let Some(unknown) = nodes.iter().find(|name| definition.node(name).is_none()) else { return Ok(nodes) };

    let near = base::nearest(unknown, definition.nodes.iter().map(|node| node.name.as_str()));
    let advice = match near {
        _ if unknown.contains(',') => "; write several nodes as a list, such as [\"lb1\", \"lb2\"]".into(),
        Some(near) => format!("; did you mean '{near}'?"),
        None => String::new(),
    };
    Err(value.fault(format!("{unknown:?} is not in [nodes]{advice}")))
}

/// A check that is written as `{ check = "…", interval = "…" }`.
fn with_options(entry: Value<'_>) -> Option<Table<'_>> {
    entry.as_table().filter(|table| table.get("file").is_none())
}

fn subject(table: Table<'_>) -> Read<Value<'_>> {
    table.require_known(&[&["check"][..], &PER_CHECK].concat())?;
    table.get("check").ok_or_else(|| table.fault("check is missing"))
}

fn check_options(table: Table<'_>, common: &CheckOptions) -> Read<CheckOptions> {
    let options = CheckOptions {
        interval: table.parsed("interval")?.or(common.interval),
        timeout: table.parsed("timeout")?.or(common.timeout),
        fall: table.parsed("fall")?.or(common.fall),
        rise: table.parsed("rise")?.or(common.rise),
        user: table.text("user")?.or(common.user.clone()),
    };

    // A request with one check of its own gives each fault its line.
    let mut trial =
        Request { addresses: vec!["192.0.2.1".into()], checks: vec!["true".into()], ..Request::default() };
    for value in PER_CHECK.iter().filter_map(|key| table.get(key)) {
        match value.key {
            "fall" => trial.fall.extend(options.fall),
            "rise" => trial.rise.extend(options.rise),
            "user" => trial.user.extend(options.user.clone()),
            _ => {}
        }
        trial.validate().map_err(|error| value.fault(error))?;
    }
    Ok(options)
}

fn set_check_options(request: &mut Request, table: Table<'_>) -> Read<()> {
    let common = check_options(table, &CheckOptions::default())?;
    let mut all = Vec::new();
    if request.service.is_some() && request.checks.is_empty() {
        all.push(common.clone());
    }
    for entry in ["check", "require"].into_iter().filter_map(|key| table.get(key)).flat_map(Value::list) {
        all.push(with_options(entry).map_or(Ok(common.clone()), |own| check_options(own, &common))?);
    }

    if let Some(value) = PER_CHECK.iter().find_map(|key| table.get(key)).filter(|_| all.is_empty()) {
        return Err(value.fault("this needs a service or a check"));
    }
    request.set_check_options(all).map_err(|error| table.fault(error))
}

fn target(value: Value<'_>, earlier: &Definition) -> Read<Target> {
    let table = value.table()?;
    let mut every_key =
        Vec::from_iter(KINDS.iter().flat_map(|(kind, keys)| keys.iter().copied().chain([*kind])));
    every_key.extend(TARGET_KEYS);
    every_key.sort_unstable();
    every_key.dedup();
    table.require_known(&every_key)?;

    require_id(value)?;
    if earlier.virtual_ips.iter().any(|request| request.id.as_deref() == Some(value.key)) {
        return Err(value.fault("a virtual IP has this name too"));
    }

    let given = Vec::from_iter(KINDS.iter().filter_map(|(kind, keys)| Some((table.get(kind)?, *keys))));
    let [(destination, own_keys)] = given[..] else {
        return Err(value.fault("give one of mail, webhook, chat and script"));
    };
    table.require_known(&[&[destination.key], own_keys, &TARGET_KEYS].concat())?;

    let text = destination.text()?;
    let channel = match destination.key {
        "mail" => Channel::Mail { to: text, from: table.text("from")?, server: table.text("server")? },
        "webhook" => Channel::Webhook { url: text },
        "chat" => Channel::Chat { url: text },
        _ => Channel::Script { path: text },
    };
    let options = Options {
        proxy: table.text("proxy")?,
        headers: table.get("header").map_or(Ok(Vec::new()), Value::texts)?,
        template: table.get("template").map(template).transpose()?,
        user: table.text("user")?,
        password: table.text("password")?,
        requires_starttls: table.flag("starttls")?,
        max_bytes: table.parsed("max-bytes")?,
        rate_limit: table.parsed("rate-limit")?,
        is_critical_only: table.flag("critical-only")?,
        has_report: table.flag("report")?,
    };

    notification::check(&channel, &options).map_err(|report| value.fault(Error::failed(report)))?;
    Ok(Target { id: value.key.into(), channel, options, is_enabled: true })
}

/// The name of a file, as for `notify add`, or the JSON itself.
fn template(value: Value<'_>) -> Read<String> {
    let given = value.literal()?;
    let text =
        if given.trim_start().starts_with(['{', '[']) { given.into() } else { value.text_contents()? };
    Ok(text.lines().map(str::trim).collect())
}
