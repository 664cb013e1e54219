//! `pcs cluster config`: the engine's settings as text, as JSON, and as the command that makes such a cluster.

use std::collections::BTreeMap;

use admin::export;
use admin::export::Json;
use corosync_conf::Section;

use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};

type Options = BTreeMap<String, String>;

/// Names in corosync.conf, and what pcs calls them.
const TRANSPORT: &[(&str, &str)] = &[
    ("ip_version", "ip_version"),
    ("knet_pmtud_interval", "knet_pmtud_interval"),
    ("link_mode", "link_mode"),
    ("netmtu", "netmtu"),
];
const COMPRESSION: &[(&str, &str)] = &[
    ("knet_compression_level", "level"),
    ("knet_compression_model", "model"),
    ("knet_compression_threshold", "threshold"),
];
const CRYPTO: &[(&str, &str)] =
    &[("crypto_cipher", "cipher"), ("crypto_hash", "hash"), ("crypto_model", "model")];
const LINK: &[(&str, &str)] = &[
    ("bindnetaddr", "bindnetaddr"),
    ("broadcast", "broadcast"),
    ("knet_link_priority", "link_priority"),
    ("knet_ping_interval", "ping_interval"),
    ("knet_ping_precision", "ping_precision"),
    ("knet_ping_timeout", "ping_timeout"),
    ("knet_pong_count", "pong_count"),
    ("knet_transport", "transport"),
    ("linknumber", "linknumber"),
    ("mcastaddr", "mcastaddr"),
    ("mcastport", "mcastport"),
    ("ttl", "ttl"),
];
/// Settings of totem that are shown elsewhere or follow from others.
const NOT_TOTEM: &[&str] = &["cluster_name", "cluster_uuid", "transport", "version", "secauth"];
const QUORUM: &[&str] =
    &["auto_tie_breaker", "last_man_standing", "last_man_standing_window", "wait_for_all"];

struct Node<'a> {
    name: &'a str,
    id: &'a str,
    /// Link number and address.
    addresses: Vec<(String, &'a str)>,
}

struct Shown<'a> {
    name: &'a str,
    uuid: Option<&'a str>,
    transport: &'a str,
    nodes: Vec<Node<'a>>,
    links: BTreeMap<String, Options>,
    /// Title, keyword of the command, name in JSON.
    groups: [(&'static str, &'static str, &'static str, Options); 5],
    device: Option<&'a Section>,
}

fn named(section: Option<&Section>, names: &[(&str, &str)]) -> Options {
    let value =
        |(name, shown): &(&str, &str)| Some(((*shown).to_string(), section?.value(name)?.to_string()));
    names.iter().filter_map(value).collect()
}

/// The options of a section `interface`, as commands take them.
pub(super) fn link_options(section: &Section) -> Options {
    let mut options = named(Some(section), LINK);
    if options.remove("broadcast").is_some_and(|value| value == "yes") {
        options.insert("broadcast".into(), "1".into());
    }
    options
}

impl<'a> Shown<'a> {
    fn new(conf: &'a Section) -> Shown<'a> {
        let totem = conf.all("totem").next();
        let text = |name: &str| totem.and_then(|totem| totem.value(name));
        let quorum = conf.all("quorum").next();
        let nodes = conf.all("nodelist").flat_map(|list| list.all("node")).map(|node| Node {
            name: node.value("name").or(node.value("ring0_addr")).unwrap_or_default(),
            id: node.value("nodeid").unwrap_or_default(),
            addresses: (0..8u8)
                .filter_map(|link| Some((link.to_string(), node.value(&format!("ring{link}_addr"))?)))
                .collect(),
        });
        let links = totem.into_iter().flat_map(|totem| totem.all("interface")).map(|link| {
            let mut options = link_options(link);
            let number = options.remove("linknumber").unwrap_or_else(|| "0".into());
            // The other transports have one link, and their commands take no number.
            if text("transport").is_none_or(|kind| kind == "knet") {
                options.insert("linknumber".into(), number.clone());
            }
            (number, options)
        });
        let elsewhere = |name: &str| {
            [TRANSPORT, COMPRESSION, CRYPTO].iter().any(|names| names.iter().any(|(known, _)| *known == name))
                || NOT_TOTEM.contains(&name)
        };
        let totem_options =
            totem.into_iter().flat_map(Section::attributes).filter(|(name, _)| !elsewhere(name));
        let quorum_options =
            quorum.into_iter().flat_map(Section::attributes).filter(|(name, _)| QUORUM.contains(name));
        let owned = |(name, value): (&str, &str)| (name.to_string(), value.to_string());
        Shown {
            name: text("cluster_name").unwrap_or_default(),
            uuid: text("cluster_uuid"),
            transport: text("transport").unwrap_or("knet"),
            nodes: nodes.collect(),
            links: links.collect(),
            groups: [
                ("Transport Options", "", "transport_options", named(totem, TRANSPORT)),
                ("Compression Options", "compression", "compression_options", named(totem, COMPRESSION)),
                ("Crypto Options", "crypto", "crypto_options", named(totem, CRYPTO)),
                ("Totem Options", "totem", "totem_options", totem_options.map(owned).collect()),
                ("Quorum Options", "quorum", "quorum_options", quorum_options.map(owned).collect()),
            ],
            device: quorum.and_then(|quorum| quorum.all("device").next()),
        }
    }

    fn lines(&self) -> Vec<String> {
        let mut lines = vec![format!("Cluster Name: {}", self.name)];
        lines.extend(self.uuid.map(|uuid| format!("Cluster UUID: {uuid}")));
        lines.extend([format!("Transport: {}", self.transport), "Nodes:".to_string()]);
        for node in &self.nodes {
            lines.push(format!("  {}:", node.name));
            lines.extend(
                node.addresses.iter().map(|(link, address)| format!("    Link {link} address: {address}")),
            );
            lines.push(format!("    nodeid: {}", node.id));
        }
        let options = |indent: &str, title: &str, options: &Options| {
            let head = (!options.is_empty()).then(|| format!("{indent}{title}:"));
            let rest = options.iter().map(|(name, value)| format!("{indent}  {name}: {value}"));
            head.into_iter().chain(rest).collect::<Vec<_>>()
        };
        if !self.links.is_empty() {
            lines.push("Links:".to_string());
            lines.extend(
                self.links.iter().flat_map(|(number, link)| options("  ", &format!("Link {number}"), link)),
            );
        }
        for (title, _, _, group) in &self.groups {
            lines.extend(options("", title, group));
        }
        if let Some(device) = self.device {
            let model = device.value("model").unwrap_or_default();
            let all = |section: Option<&Section>| -> Options {
                let pairs =
                    section.into_iter().flat_map(Section::attributes).filter(|(name, _)| *name != "model");
                pairs.map(|(name, value)| (name.to_string(), value.to_string())).collect()
            };
            lines.push(format!("Quorum Device: {model}"));
            lines.extend(options("  ", "Options", &all(Some(device))));
            lines.extend(options("  ", "Model Options", &all(device.all(model).next())));
            lines.extend(options("  ", "Heuristics", &all(device.all("heuristics").next())));
        }
        lines
    }

    fn command(&self) -> String {
        let mut lines = vec![format!("pcs cluster setup {}", export::word(self.name))];
        let mut nodes: Vec<&Node<'_>> = self.nodes.iter().collect();
        nodes.sort_by_key(|node| node.id);
        lines.extend(nodes.into_iter().map(|node| {
            let addresses = node.addresses.iter().map(|(_, address)| ("addr", *address));
            format!("  {} {}", export::word(node.name), export::pairs(addresses))
        }));
        lines.extend(["  transport".to_string(), format!("  {}", self.transport)]);
        let add = |lines: &mut Vec<String>, indent: &str, keyword: &str, options: &Options| {
            if !options.is_empty() && !keyword.is_empty() {
                lines.push(format!("{indent}{keyword}"));
            }
            lines.extend(options.iter().map(|pair| format!("{indent}  {}", export::pairs([pair]))));
        };
        let [transport, compression, crypto, totem, quorum] = &self.groups;
        add(&mut lines, "    ", transport.1, &transport.3);
        self.links.values().for_each(|link| add(&mut lines, "    ", "link", link));
        add(&mut lines, "    ", compression.1, &compression.3);
        add(&mut lines, "    ", crypto.1, &crypto.3);
        add(&mut lines, "  ", totem.1, &totem.3);
        add(&mut lines, "  ", quorum.1, &quorum.3);
        if self.uuid.is_none() {
            lines.push("  --no-cluster-uuid".to_string());
        }
        export::command(&lines)
    }

    fn json(&self) -> Json {
        let map =
            |options: &Options| Json::map(options.iter().map(|(name, value)| (name, value.as_str().into())));
        let address = |(link, address): &(String, &str)| {
            let kind = match address.parse::<std::net::IpAddr>() {
                Ok(std::net::IpAddr::V4(_)) => "IPv4",
                Ok(std::net::IpAddr::V6(_)) => "IPv6",
                Err(_) => "FQDN",
            };
            Json::map([("addr", (*address).into()), ("link", link.as_str().into()), ("type", kind.into())])
        };
        let node = |node: &Node<'_>| {
            Json::map([
                ("name", node.name.into()),
                ("nodeid", node.id.into()),
                ("addrs", Json::list(node.addresses.iter().map(address))),
            ])
        };
        let [transport, compression, crypto, totem, quorum] = &self.groups;
        let group = |group: &(&'static str, &'static str, &'static str, Options)| map(&group.3);
        // In the order in which the file has them.
        let of_link = |link: &Options| {
            let in_file = |name: &str| {
                let found = LINK.iter().find(|(_, shown)| *shown == name);
                found.map_or(name, |(stored, _)| stored).to_string()
            };
            let mut pairs: Vec<(&String, &String)> = link.iter().collect();
            pairs.sort_by_cached_key(|(name, _)| in_file(name));
            Json::map(pairs.into_iter().map(|(name, value)| (name, value.as_str().into())))
        };
        let links = self.links.iter().map(|(number, link)| (number.clone(), of_link(link)));
        let device = self.device.map_or(Json::Null, |device| {
            let all = |section: Option<&Section>, skip: &str| {
                let pairs =
                    section.into_iter().flat_map(Section::attributes).filter(|(name, _)| *name != skip);
                Json::map(pairs.map(|(name, value)| (name, value.into())))
            };
            let model = device.value("model").unwrap_or_default();
            Json::map([
                ("model", model.into()),
                ("model_options", all(device.all(model).next(), "")),
                ("generic_options", all(Some(device), "model")),
                ("heuristics_options", all(device.all("heuristics").next(), "")),
            ])
        });
        Json::map([
            ("cluster_name", self.name.into()),
            ("cluster_uuid", self.uuid.into()),
            ("transport", self.transport.to_uppercase().as_str().into()),
            (totem.2, group(totem)),
            (transport.2, group(transport)),
            (compression.2, group(compression)),
            (crypto.2, group(crypto)),
            ("nodes", Json::list(self.nodes.iter().map(node))),
            ("links_options", Json::map(links)),
            (quorum.2, group(quorum)),
            ("quorum_device", device),
        ])
    }
}

pub(super) fn config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    let format = Format::of(context)?;
    let conf = crate::cmd::quorum::read(context)?;
    let shown = Shown::new(&conf);
    if format == Format::Cmd && shown.device.is_some() {
        context.warn("Quorum device configuration detected but not yet supported by this command.");
    }
    context.output(match format {
        Format::Text => shown.lines().join("\n"),
        Format::Json => shown.json().to_string(),
        Format::Cmd => shown.command(),
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_and_the_command_for_it() {
        let conf = Section::parse(
            "totem {\n version: 2\n cluster_name: c\n crypto_hash: sha256\n token: 5000\n}\nnodelist {\n node {\n \
             ring0_addr: 192.0.2.1\n name: a\n nodeid: 1\n }\n}\nquorum {\n provider: corosync_votequorum\n}\n",
        );
        let Ok(conf) = conf else { panic!("the sample is no configuration") };
        let shown = Shown::new(&conf);
        assert_eq!(
            shown.lines().join("|"),
            "Cluster Name: c|Transport: knet|Nodes:|  a:|    Link 0 address: 192.0.2.1|    nodeid: 1|Crypto Options:|  \
             hash: sha256|Totem Options:|  token: 5000"
        );
        let command = "pcs cluster setup c \\\n  a addr=192.0.2.1 \\\n  transport \\\n  knet \\\n    crypto \\\n      \
                       hash=sha256 \\\n  totem \\\n    token=5000 \\\n  --no-cluster-uuid";
        assert_eq!(shown.command(), command);
    }

    /// The Ansible role ha_cluster compares lists.
    #[test]
    fn options_of_links_are_in_the_order_of_the_file() {
        let conf = Section::parse(
            "totem {\n transport: knet\n interface {\n knet_link_priority: 10\n knet_transport: udp\n linknumber: 1\n }\n}\n",
        );
        let Ok(conf) = conf else { panic!("the sample is no configuration") };
        let text = Shown::new(&conf).json().to_string();
        let links =
            r#""links_options": {"1": {"link_priority": "10", "transport": "udp", "linknumber": "1"}}"#;
        assert!(text.contains(links), "{text}");
    }
}
