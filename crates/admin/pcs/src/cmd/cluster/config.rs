//! Commands for corosync.conf: `pcs cluster config`, `corosync`, `sync`, `reload` and `authkey`.

use admin::cluster::{self, Config, ConfigUpdate, Options, conf};
use admin::export;
use admin::files::FileReport;

use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};
use crate::words::{groups, joined, pairs};

/// A titled list of options, unless it is empty.
fn block(indent: &str, title: &str, options: &Options) -> Vec<String> {
    let head = (!options.is_empty()).then(|| format!("{indent}{title}:"));
    head.into_iter().chain(options.iter().map(|(name, value)| format!("{indent}  {name}: {value}"))).collect()
}

fn lines(config: &Config) -> Vec<String> {
    let mut lines = vec![format!("Cluster Name: {}", config.cluster_name)];
    lines.extend(config.cluster_uuid.iter().map(|uuid| format!("Cluster UUID: {uuid}")));
    lines.extend([format!("Transport: {}", config.transport), "Nodes:".to_string()]);
    for node in &config.nodes {
        lines.push(format!("  {}:", node.name));
        lines.extend(
            node.addrs.iter().map(|address| format!("    Link {} address: {}", address.link, address.addr)),
        );
        lines.push(format!("    nodeid: {}", node.nodeid));
    }
    lines.extend((!config.links_options.is_empty()).then(|| "Links:".to_string()));
    lines.extend(
        config.links_options.iter().flat_map(|(number, link)| block("  ", &format!("Link {number}"), link)),
    );
    for (title, options) in [
        ("Transport Options", &config.transport_options),
        ("Compression Options", &config.compression_options),
        ("Crypto Options", &config.crypto_options),
        ("Totem Options", &config.totem_options),
        ("Quorum Options", &config.quorum_options),
    ] {
        lines.extend(block("", title, options));
    }
    if let Some(device) = &config.quorum_device {
        lines.push(format!("Quorum Device: {}", device.model));
        for (title, options) in [
            ("Options", &device.generic_options),
            ("Model Options", &device.model_options),
            ("Heuristics", &device.heuristics_options),
        ] {
            lines.extend(block("  ", title, &options.0.iter().cloned().collect()));
        }
    }
    lines
}

/// The command that sets up such a cluster.
fn command(config: &Config) -> String {
    let mut lines = vec![format!("pcs cluster setup {}", export::word(&config.cluster_name))];
    let mut nodes: Vec<_> = config.nodes.iter().collect();
    nodes.sort_by_key(|node| &node.nodeid);
    for node in nodes {
        let addresses = export::pairs(node.addrs.iter().map(|address| ("addr", &address.addr)));
        lines.push(format!("  {} {addresses}", export::word(&node.name)));
    }
    lines.extend(["  transport".to_string(), format!("  {}", config.transport)]);
    let mut add = |indent: &str, keyword: &str, options: &Options| {
        lines.extend((!options.is_empty() && !keyword.is_empty()).then(|| format!("{indent}{keyword}")));
        lines.extend(options.iter().map(|pair| format!("{indent}  {}", export::pairs([pair]))));
    };
    add("    ", "", &config.transport_options);
    config.links_options.values().for_each(|link| add("    ", "link", link));
    add("    ", "compression", &config.compression_options);
    add("    ", "crypto", &config.crypto_options);
    add("  ", "totem", &config.totem_options);
    add("  ", "quorum", &config.quorum_options);
    lines.extend(config.cluster_uuid.is_none().then(|| "  --no-cluster-uuid".to_string()));
    export::command(&lines)
}

pub(super) fn show(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    let format = Format::of(context)?;
    let config = Config::new(&conf::read(&context.paths)?);
    if format == Format::Cmd && config.quorum_device.is_some() {
        context.warn("This output omits the cluster's quorum device, which the command cannot export.");
    }
    context.output(match format {
        Format::Text => lines(&config).join("\n"),
        Format::Json => export::json_line(&config),
        Format::Cmd => command(&config),
    });
    Ok(())
}

pub(super) fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (first, found) = groups(words, &["transport", "compression", "crypto", "totem"]);
    if !first.is_empty() {
        return Err(Failure::USAGE);
    }
    let of = |keyword| pairs(&joined(&found, keyword));
    let update = ConfigUpdate {
        transport: of("transport")?,
        compression: of("compression")?,
        crypto: of("crypto")?,
        totem: of("totem")?,
    };
    Ok(cluster::update_config(&mut context.env(), &update)?)
}

pub(super) fn file(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let text = match words {
        [] => conf::text(&context.paths)?,
        [node] => conf::fetch(&mut context.env(), node)?,
        _ => return Err(Failure::USAGE),
    };
    context.output(text.trim_end());
    Ok(())
}

pub(super) fn sync(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    Ok(conf::sync(&mut context.env())?)
}

pub(in crate::cmd) fn authkey(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let unreadable =
        |error, path: &String| admin::Error::failed(FileReport::read("file", &error, path.as_ref()));
    let key = match words {
        [] => None,
        [path] => Some(sys::file::read_input(path).map_err(|error| unreadable(error, path))?),
        _ => return Err(Failure::USAGE),
    };
    Ok(cluster::set_authkey(&mut context.env(), key)?)
}

#[cfg(test)]
mod tests {
    use corosync_conf::Section;

    use super::*;

    #[test]
    fn a_cluster_and_the_command_for_it() {
        let conf = Section::parse(
            "totem {\n version: 2\n cluster_name: c\n crypto_hash: sha256\n token: 5000\n}\nnodelist {\n node {\n \
             ring0_addr: 192.0.2.1\n name: a\n nodeid: 1\n }\n}\nquorum {\n provider: corosync_votequorum\n}\n",
        );
        let Ok(conf) = conf else { panic!("the sample is no configuration") };
        let shown = Config::new(&conf);
        assert_eq!(
            lines(&shown).join("|"),
            "Cluster Name: c|Transport: knet|Nodes:|  a:|    Link 0 address: 192.0.2.1|    nodeid: 1|Crypto Options:|  \
             hash: sha256|Totem Options:|  token: 5000"
        );
        let expected = "pcs cluster setup c \\\n  a addr=192.0.2.1 \\\n  transport \\\n  knet \\\n    crypto \\\n      \
                       hash=sha256 \\\n  totem \\\n    token=5000 \\\n  --no-cluster-uuid";
        assert_eq!(command(&shown), expected);
    }

    /// The Ansible role ha_cluster compares lists.
    #[test]
    fn options_of_links_are_in_the_order_of_the_file() {
        let conf = Section::parse(
            "totem {\n transport: knet\n interface {\n knet_link_priority: 10\n knet_transport: udp\n linknumber: 1\n }\n}\n",
        );
        let Ok(conf) = conf else { panic!("the sample is no configuration") };
        let text = export::json_line(&Config::new(&conf));
        let links =
            r#""links_options": {"1": {"link_priority": "10", "transport": "udp", "linknumber": "1"}}"#;
        assert!(text.contains(links), "{text}");
    }
}
