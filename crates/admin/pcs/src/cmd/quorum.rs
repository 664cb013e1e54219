//! `pcs quorum` and `pcs quorum device`.

use admin::cluster::conf;
use admin::quorum::device::{self, DeviceOptions};
use admin::quorum::{self, OPTIONS};
use admin::report::common::invalid_value;
use corosync_conf::Section;

use crate::context::Context;
use crate::dialect::Dialect;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::{groups, joined, pairs};

const DEVICE_OPTIONS: &[&str] = &["--force", "--skip-offline"];

pub const COMMANDS: &[Command] = &[
    Command {
        path: "quorum config",
        synopsis: "",
        about: "Show the quorum options.",
        options: &[],
        run: |c, _| {
            let lines = lines(&conf::read(&c.paths)?, c.options.dialect);
            c.lines(&lines);
            Ok(())
        },
    },
    Command {
        path: "quorum update",
        synopsis: "[auto_tie_breaker=[0|1]] [last_man_standing=[0|1]] [last_man_standing_window=[<time in ms>]] \
                   [wait_for_all=[0|1]]",
        about: "Update the quorum options in corosync.conf; an empty value removes an option. The cluster \
            must be stopped.",
        options: &["--force", "--skip-offline"],
        run: update,
    },
    Command {
        path: "quorum unblock",
        synopsis: "[--yes]",
        about: "Stop waiting for nodes that have not joined since the cluster started (wait_for_all). They \
            are treated as fenced: if one is still running, its resources run on two nodes and data may \
            be corrupted.",
        options: &["--force", "--yes"],
        run: unblock,
    },
    Command {
        path: "quorum device add",
        synopsis: "[<generic options>] model <device model> [<model options>] [heuristics <heuristics options>]",
        about: "Add a quorum device to the cluster: set up certificates, corosync.conf and the \
            corosync-qdevice service on all nodes. The device's host must be authenticated ('pcs host \
            auth') and set up with 'pcs qdevice setup model net --enable --start'. Generic options: \
            sync_timeout, timeout; options of the model 'net': host and algorithm (ffsplit or lms), port, \
            tie_breaker, connect_timeout, force_ip_version, tls, keep_active_partition_tie_breaker; \
            heuristics: mode (on, off, sync), interval, timeout, sync_timeout, exec_NAME.",
        options: DEVICE_OPTIONS,
        run: add_device,
    },
    Command {
        path: "quorum device update",
        synopsis: "[<generic options>] [model <model options>] [heuristics <heuristics options>]",
        about: "Change options of the quorum device; an empty value removes one.",
        options: DEVICE_OPTIONS,
        run: update_device,
    },
    Command {
        path: "quorum device delete",
        synopsis: "",
        about: "Remove the quorum device.",
        options: DEVICE_OPTIONS,
        run: |context, _| Ok(device::remove(&mut context.env())?),
    },
    Command {
        path: "quorum device remove",
        synopsis: "",
        about: "Same as 'pcs quorum device delete'.",
        options: DEVICE_OPTIONS,
        run: |context, _| Ok(device::remove(&mut context.env())?),
    },
    Command {
        path: "quorum device heuristics delete",
        synopsis: "",
        about: "Remove the heuristics of the quorum device.",
        options: DEVICE_OPTIONS,
        run: |context, _| Ok(device::remove_heuristics(&mut context.env())?),
    },
    Command {
        path: "quorum device heuristics remove",
        synopsis: "",
        about: "Same as 'pcs quorum device heuristics delete'.",
        options: DEVICE_OPTIONS,
        run: |context, _| Ok(device::remove_heuristics(&mut context.env())?),
    },
    Command {
        path: "quorum device status",
        synopsis: "[--full]",
        about: "Show the runtime status of the quorum device on this node.",
        options: &["--full"],
        run: status,
    },
    Command {
        path: "quorum device check_local_qnetd_certs",
        synopsis: "<qnetd host> <cluster name>",
        about: "Check whether this node has certificates for the given qnetd host and cluster (for automation).",
        options: &[],
        run: check_certificates,
    },
    Command {
        path: "quorum device setup_local_qnetd_certs",
        synopsis: "<qnetd host> <cluster name>",
        about: "Set up qnetd certificates on this node only.",
        options: &[],
        run: make_certificates,
    },
];

/// `Options:` and `Device:` with what is set.
pub(super) fn lines(conf: &Section, dialect: Dialect) -> Vec<String> {
    let mut lines = Vec::new();
    let quorum = conf.all("quorum").last();
    let options = OPTIONS.iter().filter_map(|name| Some(format!("  {name}: {}", quorum?.value(name)?)));
    let options: Vec<String> = options.collect();
    if !options.is_empty() || dialect.is_v011() {
        lines.push("Options:".to_string());
        lines.extend(options);
    }
    if let Some(device) = conf.quorum_device() {
        let sorted = |section: &Section, pad: &str| -> Vec<String> {
            let mut all: Vec<(&str, &str)> =
                section.attributes().filter(|(name, _)| *name != "model").collect();
            all.sort_unstable();
            all.iter().map(|(name, value)| format!("{pad}{name}: {value}")).collect()
        };
        let model = device.value("model").unwrap_or_default();
        lines.push("Device:".to_string());
        lines.extend(sorted(device, "  "));
        lines.push(format!("  Model: {model}"));
        lines.extend(device.all(model).flat_map(|section| sorted(section, "    ")));
        let heuristics: Vec<String> =
            device.all("heuristics").flat_map(|section| sorted(section, "    ")).collect();
        if !heuristics.is_empty() {
            lines.push("  Heuristics:".to_string());
            lines.extend(heuristics);
        }
    }
    lines
}

fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    Ok(quorum::update(&mut context.env(), &pairs(words)?)?)
}

fn unblock(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    Ok(quorum::unblock(&mut context.env())?)
}

pub(super) fn expected_votes(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [votes] = words else { return Err(Failure::USAGE) };
    let votes = votes
        .parse()
        .map_err(|_| Failure::issue(invalid_value("expected votes", votes, "a positive integer")))?;
    Ok(quorum::set_expected_votes(&mut context.env(), votes)?)
}

/// The options without those of the model, and the words after `model`.
fn parse_device(words: &[String]) -> Result<(DeviceOptions, Vec<&str>), Failure> {
    let (first, found) = groups(words, &["model", "heuristics"]);
    for keyword in ["heuristics", "model"] {
        if found.iter().filter(|(known, _)| *known == keyword).count() > 1 {
            return Err(Failure::usage(format!("'{keyword}' cannot be used more than once")));
        }
    }
    let generic = pairs(&first)?;
    if generic.has("model") {
        return Err(Failure::usage("Model cannot be specified in generic options"));
    }
    let heuristics = pairs(&joined(&found, "heuristics"))?;
    Ok((DeviceOptions { generic, heuristics, ..DeviceOptions::default() }, joined(&found, "model")))
}

fn add_device(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (options, words) = parse_device(words)?;
    let (model, rest) =
        words.split_first().filter(|(model, _)| !model.contains('=')).ok_or(Failure::USAGE)?;
    Ok(device::add(&mut context.env(), model, &DeviceOptions { model: pairs(rest)?, ..options })?)
}

fn update_device(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    let (options, words) = parse_device(words)?;
    Ok(device::update(&mut context.env(), &DeviceOptions { model: pairs(&words)?, ..options })?)
}

fn status(context: &mut Context<'_>, _: &[String]) -> Outcome {
    context.output(device::status(context.options.has("--full"))?);
    Ok(())
}

fn server_and_cluster<'a>(context: &Context<'_>, words: &'a [String]) -> Result<(&'a str, &'a str), Failure> {
    let [server, cluster] = words else {
        return Err(Failure::usage("Expected arguments: <qnetd_host> <cluster_name>"));
    };
    if context.options.has("--corosync_conf") {
        return Err(Failure::issue(admin::Report::new(device::DeviceReport::FileNotSupported)));
    }
    Ok((server, cluster))
}

fn check_certificates(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (server, cluster) = server_and_cluster(context, words)?;
    let is_present = device::has_local_certificates(&mut context.env(), server, cluster)?;
    context.output(if is_present { "certificate present" } else { "certificate missing" });
    Ok(())
}

fn make_certificates(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (server, cluster) = server_and_cluster(context, words)?;
    Ok(device::set_up_local_certificates(&mut context.env(), server, cluster)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_device_without_options_shows_its_model() {
        let mut conf = Section::default();
        conf.ensure("quorum").ensure("device").set("model", "net");
        assert_eq!(lines(&conf, Dialect::V012), ["Device:", "  Model: net"]);
    }

    #[test]
    fn device_arguments_are_parsed() {
        let parses = |line: &str| parse_device(&admin::report::strings(line.split(' '))).is_ok();
        assert!(parses("model net host=h heuristics mode=on"));
        for wrong in ["model net model net", "model=net", "x model net", "heuristics a=b heuristics c=d"] {
            assert!(!parses(wrong), "{wrong}");
        }
    }
}
