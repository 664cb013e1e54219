//! `pcs cluster config update` and `uuid generate`: the engine's settings changed in corosync.conf.

use admin::{Report, Reports};
use cib_model::Pairs;

use super::push::When;
use super::rules::{self, Purpose, Transport};
use super::setup::random_hex;
use crate::cmd::quorum;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::{groups, joined, pairs};

/// Options of the transport that running engines do not change.
const FIXED: &[&str] = &["ip_version", "netmtu"];

/// Options by kind, as the command line has them.
struct Options {
    transport: Pairs,
    compression: Pairs,
    crypto: Pairs,
    totem: Pairs,
}

pub(super) fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (first, found) = groups(words, &["transport", "compression", "crypto", "totem"]);
    let of = |keyword: &str| pairs(&joined(&found, keyword));
    if !first.is_empty() {
        return Err(Failure::USAGE);
    }
    let options = Options {
        transport: of("transport")?,
        compression: of("compression")?,
        crypto: of("crypto")?,
        totem: of("totem")?,
    };
    quorum::change(context, |context, conf| {
        let totem = conf.ensure("totem");
        let mut issues = Reports::default();
        rules::totem(&options.totem, Purpose::Change, &mut issues);
        let transport =
            Transport { own: &options.transport, compression: &options.compression, crypto: &options.crypto };
        let current = |name: &str| totem.value(&format!("crypto_{name}"));
        match totem.value("transport").unwrap_or("knet") {
            "knet" => rules::knet(transport, current, Purpose::Change, &mut issues),
            "udp" | "udpu" => rules::udp(transport, Purpose::Change, &mut issues),
            other => issues.push(Report::new(format!(
                "Transport '{other}' currently configured in corosync.conf is unsupported. Supported transport types are: \
                 'knet', 'udp', 'udpu'"
            ))),
        }
        context.settle(issues)?;
        let is_new = |name: &&str| {
            options.transport.value(name).is_some_and(|value| value != totem.value(name).unwrap_or_default())
        };
        let when = if FIXED.iter().any(is_new) { When::Stopped } else { When::AtOnce };
        for (prefix, own) in [
            ("", &options.totem),
            ("", &options.transport),
            ("knet_compression_", &options.compression),
            ("crypto_", &options.crypto),
        ] {
            for (name, value) in own.sorted() {
                totem.set(&format!("{prefix}{name}"), value);
            }
        }
        Ok(when)
    })
}

pub(super) fn uuid(context: &mut Context<'_>, _: &[String]) -> Outcome {
    quorum::change(context, |context, conf| {
        let totem = conf.ensure("totem");
        let mut issues = Reports::default();
        if totem.value("cluster_uuid").is_some() {
            issues.push(Report::forceable("Cluster UUID has already been set"));
        }
        context.settle(issues)?;
        totem.set("cluster_uuid", &random_hex());
        Ok(When::AtOnce)
    })
}
