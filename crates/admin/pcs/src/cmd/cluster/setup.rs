//! `pcs cluster setup`.

use admin::cluster::{self, NewNode, Plan, Setup};
use admin::report::quoted_list;

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::{self, groups, joined};

pub(super) fn setup(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name, rest @ ..] = words else { return Err(Failure::USAGE) };
    if rest.is_empty() {
        return Err(Failure::USAGE);
    }
    let has = |name| context.options.has(name);
    let is_file = has("--corosync_conf");
    let overwrite = is_file && has("--overwrite");
    let no_keys_sync = !is_file && has("--no-keys-sync");
    let no_cluster_uuid = has("--no-cluster-uuid");
    // Writing a file starts and enables nothing. The other two options are accepted, because scripts may have them.
    if is_file && (has("--enable") || has("--start")) {
        let list = quoted_list(["--enable", "--no-keys-sync", "--start", "--wait"]);
        return Err(Failure::usage(format!(
            "Cannot specify any of {list} when '--corosync_conf' is specified"
        )));
    }
    let request =
        Setup { startup: super::startup(context)?, plan: parse(name, rest)?, no_keys_sync, no_cluster_uuid };
    let env = &mut context.env();
    Ok(if is_file { cluster::setup_file(env, &request, overwrite) } else { cluster::setup(env, &request) }?)
}

fn parse(name: &str, words: &[String]) -> Result<Plan, Failure> {
    let (nodes, found) = groups(words, &["transport", "totem", "quorum"]);
    let mut plan = Plan { name: name.into(), ..Plan::default() };
    for word in nodes {
        match word.split_once('=') {
            None if plan.nodes.iter().any(|n| n.name == word) => {
                return Err(Failure::usage(format!("Node name '{word}' defined multiple times")));
            }
            None => plan.nodes.push(NewNode { name: word.into(), addresses: Vec::new() }),
            Some(("addr", address)) => match plan.nodes.last_mut() {
                Some(node) => node.addresses.push(address.into()),
                None => return Err(Failure::usage(format!("Invalid character '=' in node name '{word}'"))),
            },
            Some((option, _)) if plan.nodes.is_empty() => {
                return Err(Failure::usage(format!("Invalid character '=' in node name '{option}'")));
            }
            Some((option, _)) => return Err(Failure::usage(format!("Unknown option '{option}'"))),
        }
    }
    if plan.nodes.is_empty() {
        return Err(Failure::USAGE);
    }
    plan.totem = words::pairs(&joined(&found, "totem"))?;
    plan.quorum = words::pairs(&joined(&found, "quorum"))?;
    let transport = joined(&found, "transport");
    if transport.is_empty() && found.iter().any(|(keyword, _)| *keyword == "transport") {
        return Err(Failure::usage("Transport type not defined"));
    }
    if let Some((kind, options)) = transport.split_first() {
        if kind.contains('=') {
            return Err(Failure::usage("Transport type not specified".to_string()));
        }
        plan.transport = (*kind).to_string();
        let options: Vec<String> = options.iter().map(|w| (*w).to_string()).collect();
        let (own, parts) = groups(&options, &["link", "compression", "crypto"]);
        plan.transport_options = words::pairs(&own)?;
        plan.compression = words::pairs(&joined(&parts, "compression"))?;
        plan.crypto = words::pairs(&joined(&parts, "crypto"))?;
        for (_, link) in parts.iter().filter(|(k, _)| *k == "link") {
            plan.links.push(words::pairs(link)?);
        }
    }
    Ok(plan)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_string).collect()
    }

    #[test]
    fn arguments_are_parsed() {
        let plan = parse(
            "c",
            &words("n1 addr=1 addr=2 n2 transport knet link_mode=active link linknumber=1 mcastport=5 crypto cipher=none totem token=5000 quorum wait_for_all=1"),
        )
        .unwrap();
        assert_eq!(plan.nodes[0].addresses, ["1", "2"]);
        assert_eq!(plan.transport_options.value("link_mode"), Some("active"));
        assert_eq!(plan.links.len(), 1);
        assert_eq!(plan.crypto.value("cipher"), Some("none"));
        assert_eq!(plan.totem.value("token"), Some("5000"));
        for wrong in ["addr=1 n1", "n1 n1", "n1 adr=1", "transport udp", "n1 transport"] {
            assert!(parse("c", &words(wrong)).is_err(), "{wrong}");
        }
    }
}
