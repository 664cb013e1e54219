//! The text of a definition, and the definitions of an existing cluster and of a keepalived.conf.

use std::net::IpAddr;

use admin::cluster::{VIP_CLUSTER_NAME, conf};
use admin::host::network;
use admin::notification::{Channel, Target};
use admin::{Env, Error, reports};
use cib_model::vip;

use super::parse::PER_CHECK;
use super::{Definition, KEY_PATH, Key, Node, derived_id};
use crate::{QuorumRule, Request};

/// The options of `relevo vip add` that are no key of a table, or that [`virtual_ip`] writes itself.
const NOT_PLAIN: [&str; 7] = ["id", "nodes", "name", "remove-node", "check", "require", "prefer"];
const LISTS: [&str; 2] = ["track-interface", "route"];

reports! {
    enum PrintReport {
        Legacy { id: String } = Other("{id} has the layout of an earlier release. Run 'relevo vip convert' first"),
        Transport = Other("The file describes only a cluster with knet, a key, and links that are numbered from 0 without a gap"),
        Unresolved { host: String } = Other("The file needs the IP address of each node, but {host} does not resolve"),
        Nameless = Other("A node in corosync.conf lacks its name or its id"),
    }
}

fn quoted(text: &str) -> String {
    // JSON's escapes are those of TOML, which also forbids DEL.
    serde_json::Value::from(text).to_string().replace('\x7f', "\\u007f")
}

fn list<T: AsRef<str>>(values: impl IntoIterator<Item = T>) -> String {
    format!("[{}]", Vec::from_iter(values.into_iter().map(|value| quoted(value.as_ref()))).join(", "))
}

fn key(name: &str) -> String {
    let is_bare = name.chars().all(|one| one.is_ascii_alphanumeric() || "-_".contains(one));
    if is_bare { name.into() } else { quoted(name) }
}

/// Counts are numbers, and all else is text.
fn scalar(name: &str, value: &str) -> String {
    let value = if ["fall", "rise"].contains(&name) { value.into() } else { quoted(value) };
    format!("{name} = {value}")
}

pub(super) fn node(node: &Node) -> String {
    let addresses = match node.addresses.as_slice() {
        [only] => quoted(&only.to_string()),
        all => list(all.iter().map(IpAddr::to_string)),
    };
    if node.id == derived_id(&node.name) {
        return format!("{} = {addresses}", key(&node.name));
    }
    format!("{} = {{ addresses = {addresses}, id = {} }}", key(&node.name), node.id)
}

fn checks(request: &Request) -> Vec<String> {
    let (common, own): (Vec<_>, Vec<_>) =
        request.per_check_options().into_iter().partition(|(_, values)| values.len() < 2);
    let entry = |index: usize, text: &String| {
        let options = own.iter().filter_map(|(name, values)| Some(scalar(name, values.get(index)?)));
        let options = Vec::from_iter(options).join(", ");
        if options.is_empty() { quoted(text) } else { format!("{{ check = {}, {options} }}", quoted(text)) }
    };

    let mut lines = Vec::new();
    // A service without a check has the first of each option's values, and takes the table's.
    let is_service_alone = request.service.is_some() && request.checks.is_empty();
    let first_required = request.checks.len() + usize::from(is_service_alone);
    for (name, texts, first) in
        [("check", &request.checks, 0), ("require", &request.required, first_required)]
    {
        if !texts.is_empty() {
            let entries = Vec::from_iter((first..).zip(texts).map(|(index, text)| entry(index, text)));
            lines.push(format!("{name} = [{}]", entries.join(", ")));
        }
    }

    let of_table = common.iter().chain(own.iter().filter(|_| is_service_alone));
    lines.extend(of_table.filter_map(|(name, values)| Some(scalar(name, values.first()?))));
    lines
}

fn virtual_ip(request: &Request) -> Vec<String> {
    let mut lines = vec![
        format!("[vip.{}]", key(request.id.as_deref().unwrap_or("vip"))),
        format!("addresses = {}", list(&request.addresses)),
    ];
    lines.extend(checks(request));

    for (name, values) in request.options() {
        let Some(first) = values.first().filter(|_| !NOT_PLAIN.contains(&name) && !PER_CHECK.contains(&name))
        else {
            continue;
        };
        lines.push(if LISTS.contains(&name) {
            format!("{name} = {}", list(&values))
        } else {
            scalar(name, first)
        });
    }

    lines.extend(request.prefer.is_some().then(|| format!("prefer = {}", list(request.preferred()))));
    lines.extend(request.is_fast.then(|| "fast = true".into()));
    lines.extend(request.quorum.map(|rule| format!("quorum = {}", rule == QuorumRule::Majority)));
    lines
}

fn target(Target { id, channel, options, .. }: &Target) -> Vec<String> {
    let mut texts = match channel {
        Channel::Mail { to, from, server } => {
            vec![("mail", Some(to)), ("from", from.as_ref()), ("server", server.as_ref())]
        }
        Channel::Webhook { url } | Channel::Chat { url } => vec![(channel.kind(), Some(url))],
        Channel::Script { path } => vec![("script", Some(path))],
    };
    texts.extend([
        ("user", options.user.as_ref()),
        ("password", options.password.as_ref()),
        ("proxy", options.proxy.as_ref()),
        ("template", options.template.as_ref()),
    ]);

    let mut lines = vec![format!("[notify.{}]", key(id))];
    lines.extend(texts.into_iter().filter_map(|(name, value)| Some(scalar(name, value?))));
    lines.extend((!options.headers.is_empty()).then(|| format!("header = {}", list(&options.headers))));
    lines.extend(options.max_bytes.map(|bytes| format!("max-bytes = {bytes}")));
    lines.extend(options.rate_limit.map(|count| format!("rate-limit = {count}")));
    for (name, is_set) in [
        ("starttls", options.requires_starttls),
        ("critical-only", options.is_critical_only),
        ("report", options.has_report),
    ] {
        lines.extend(is_set.then(|| format!("{name} = true")));
    }
    lines
}

impl Definition {
    /// The file, with its secrets but without the key.
    pub fn text(&self) -> String {
        let mut blocks = vec![
            vec![scalar("name", &self.name), scalar("key-file", KEY_PATH)],
            ["[nodes]".to_string()].into_iter().chain(self.nodes.iter().map(node)).collect(),
        ];
        blocks.extend(self.virtual_ips.iter().map(virtual_ip));
        blocks.extend(self.targets.iter().map(target));
        Vec::from_iter(blocks.iter().map(|lines| lines.join("\n"))).join("\n\n")
    }
}

pub(super) fn resolved(host: &str) -> Result<IpAddr, Error> {
    let found = host.parse().ok().or_else(|| network::resolve(host).into_iter().find(|ip| !ip.is_loopback()));
    found.ok_or_else(|| Error::failed(PrintReport::Unresolved { host: host.into() }))
}

/// The nodes of a corosync.conf, in the order of their names.
pub(super) fn nodes_of(conf: &corosync_conf::Section) -> Result<Vec<Node>, Error> {
    let mut nodes = Vec::new();
    for node in conf.nodes() {
        let (Some(name), Some(Ok(id))) = (node.name(), node.id().map(str::parse)) else {
            return Err(Error::failed(PrintReport::Nameless));
        };
        let addresses = node.addresses().map(|(_, host)| resolved(host)).collect::<Result<_, _>>()?;
        nodes.push(Node { name: name.into(), id, addresses });
    }
    nodes.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(nodes)
}

/// The definition of a cluster, without its key.
pub(super) fn definition_of(cib: &xml::Document, conf: &corosync_conf::Section) -> Result<Definition, Error> {
    if !conf.is_authenticated() || conf.links().into_iter().enumerate().any(|(index, link)| index != link) {
        return Err(Error::failed(PrintReport::Transport));
    }

    let mut virtual_ips = Vec::new();
    for vip in vip::all(cib) {
        if vip.is_legacy {
            return Err(Error::failed(PrintReport::Legacy { id: vip.id.into() }));
        }
        // Without this key, the file withdraws the rule.
        let quorum = vip.has_majority_rule().then_some(QuorumRule::Majority);
        virtual_ips.push(Request { quorum, ..Request::of(&vip) });
    }

    Ok(Definition {
        name: conf.cluster_name().unwrap_or(VIP_CLUSTER_NAME).into(),
        key: Key::default(),
        nodes: nodes_of(conf)?,
        virtual_ips,
        targets: Target::all(cib),
    })
}

/// The file that leaves this host's cluster as it is.
///
/// # Errors
/// If the cluster does not run, or has something that the file cannot express.
pub fn of_cluster(env: &mut Env<'_>) -> Result<String, Error> {
    let definition = definition_of(&env.load()?, &conf::read(env.paths)?)?;
    let authkey = env.paths.corosync_authkey.display();
    Ok(format!("# On each host, keep the key: install -D -m 600 {authkey} {KEY_PATH}\n{}", definition.text()))
}

/// The file for translated instances. Each of the `nodes` is a name with the host by which the user has given it.
///
/// # Errors
/// If the address of a node is unknown.
pub fn of_import(requests: &[Request], nodes: &[(String, String)]) -> Result<String, Error> {
    let mut definition = Definition {
        name: VIP_CLUSTER_NAME.into(),
        key: Key::default(),
        nodes: Vec::new(),
        virtual_ips: requests.to_vec(),
        targets: Vec::new(),
    };
    for (name, host) in nodes {
        definition.nodes.push(Node {
            name: name.clone(),
            id: derived_id(name),
            addresses: vec![resolved(host)?],
        });
    }

    let advice =
        if nodes.is_empty() { "# List each host under [nodes], as in: lb1 = \"192.0.2.11\"\n" } else { "" };
    Ok(format!("{advice}{}", definition.text()))
}
