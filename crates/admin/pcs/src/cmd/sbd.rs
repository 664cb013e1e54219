//! `pcs stonith sbd`.

use std::collections::BTreeMap;
use std::io::Read;

use admin::sbd::{self, DERIVED_OPTIONS, Enable, NodeStatus, local};
use cib_model::Pairs;
use serde_json::json;

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::pairs;

/// The longest file of settings that is read.
const MAX_SETTINGS_BYTES: u64 = 1 << 20;
const ENABLE: &[&str] = &["--force", "--no-watchdog-validation", "--skip-offline"];

pub const COMMANDS: &[Command] = &[
    Command {
        path: "stonith sbd enable",
        synopsis: "[watchdog=<path>[@<node>]]... [device=<path>[@<node>]]... [<SBD option>=<value>]... \
                   [--no-watchdog-validation]",
        about: "Enable SBD on all nodes; it takes effect after a cluster restart. Options: \
            SBD_WATCHDOG_TIMEOUT (5 s), SBD_DELAY_START, SBD_STARTMODE, SBD_TIMEOUT_ACTION. The default \
            watchdog is /dev/watchdog. WARNING: validating the watchdog may reboot a node whose watchdog \
            cannot be closed; --no-watchdog-validation skips the validation.",
        options: ENABLE,
        run: enable,
    },
    Command {
        path: "stonith sbd disable",
        synopsis: "[--skip-offline]",
        about: "Disable SBD; it takes effect after a cluster restart.",
        options: &["--force", "--skip-offline"],
        run: disable,
    },
    Command {
        path: "stonith sbd status",
        synopsis: "[--full]",
        about: "Show on which nodes SBD is installed, enabled and running, and the messages on this node's SBD devices.",
        options: &["--full"],
        run: status,
    },
    Command {
        path: "stonith sbd config",
        synopsis: "",
        about: "Show the SBD configuration of all nodes.",
        options: &[],
        run: config,
    },
    Command {
        path: "stonith sbd device setup",
        synopsis: "device=<path> [device=<path>]... [watchdog-timeout=<integer>] [allocate-timeout=<integer>] \
                   [loop-timeout=<integer>] [msgwait-timeout=<integer>]",
        about: "Initialize devices for SBD. WARNING: their current content is overwritten.",
        options: &["--force", "--yes"],
        run: set_up_devices,
    },
    Command {
        path: "stonith sbd device message",
        synopsis: "<device path> <node> <message type>",
        about: "Write a message for a node to an SBD device: test, reset, off, crashdump, exit or clear.",
        options: &[],
        run: send_message,
    },
    Command {
        path: "stonith sbd watchdog list",
        synopsis: "",
        about: "List the watchdogs of this node. WARNING: this may reboot a node whose watchdog cannot be closed.",
        options: &[],
        run: list_watchdogs,
    },
    Command {
        path: "stonith sbd watchdog test",
        synopsis: "[<watchdog path>]",
        about: "Test a watchdog by letting it reboot this node immediately, without a shutdown.",
        options: &["--force", "--yes"],
        run: test_watchdog,
    },
    Command {
        path: "stonith sbd watchdog list_json",
        synopsis: "",
        about: "List the watchdogs as JSON (internal, called by pcsd).",
        options: &[],
        run: list_watchdogs_json,
    },
    Command {
        path: "stonith sbd local_config",
        synopsis: "[set]",
        about: "Show this node's SBD configuration, or read it from standard input (internal, called by pcsd).",
        options: &[],
        run: local_config,
    },
    Command {
        path: "stonith sbd local_config_in_json",
        synopsis: "",
        about: "List the watchdogs as JSON (internal, called by pcsd).",
        options: &[],
        run: local_config_json,
    },
];

fn parse(words: &[String]) -> Result<Enable, Failure> {
    let (mut request, mut rest) = (Enable::default(), Vec::new());
    for word in words {
        let (name, value) = word.split_once('=').unwrap_or((word, ""));
        let (value, node) = value.rsplit_once('@').map_or((value, None), |(value, node)| (value, Some(node)));
        let value = value.to_string();
        match (name, node) {
            ("watchdog", None) if request.default_watchdog.is_some() => {
                return Err(Failure::usage("Multiple watchdog definitions."));
            }
            ("watchdog", None) => request.default_watchdog = Some(value),
            ("watchdog", Some(node)) => {
                if request.watchdogs.insert(node.into(), value).is_some() {
                    return Err(Failure::usage(format!("Multiple watchdog definitions for node '{node}'")));
                }
            }
            ("device", None) => request.default_devices.push(value),
            ("device", Some(node)) => request.devices.entry(node.into()).or_default().push(value),
            _ => rest.push(word),
        }
    }
    Ok(Enable { options: pairs(&rest)?, ..request })
}

fn enable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request =
        Enable { no_watchdog_validation: context.options.has("--no-watchdog-validation"), ..parse(words)? };
    Ok(sbd::enable(&mut context.env(), &request)?)
}

fn disable(context: &mut Context<'_>, _: &[String]) -> Outcome {
    Ok(sbd::disable(&mut context.env())?)
}

fn status(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let lines: Vec<String> = sbd::status(&mut context.env())?.iter().map(status_line).collect();
    if lines.is_empty() {
        return Err(Failure::error("Unable to get SBD status from any node."));
    }
    context.output("SBD STATUS\n<node name>: <installed> | <enabled> | <running>");
    context.output(lines.join("\n"));
    for device in local::devices(&context.paths)? {
        let messages = local::device_messages(&mut context.env(), &device);
        context.output(format!(
            "\nMessages list on device '{device}':\n{}",
            messages.as_deref().unwrap_or("<unknown>")
        ));
        if context.options.has("--full") {
            let header = local::device_header(&mut context.env(), &device);
            context.output(format!(
                "\nSBD header on device '{device}':\n{}",
                header.as_deref().unwrap_or("<unknown>")
            ));
        }
    }
    Ok(())
}

fn status_line(status: &NodeStatus) -> String {
    let words = [status.installed, status.enabled, status.running].map(|state| match state {
        Some(true) => "YES",
        Some(false) => " NO",
        None => "N/A",
    });
    format!("{}: {}", status.node, words.join(" | "))
}

fn config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let texts = sbd::node_configs(&mut context.env())?.into_iter();
    let all: Vec<_> = texts.map(|(node, text)| (node, text.as_deref().map(sbd::config::parse))).collect();
    let first = all
        .iter()
        .find_map(|(_, settings)| settings.as_ref())
        .ok_or_else(|| Failure::error("No config obtained."))?;
    context.output(config_lines(first, &all).join("\n"));
    Ok(())
}

/// The common settings, then those that differ from node to node.
fn config_lines(first: &Pairs, all: &[(String, Option<Pairs>)]) -> Vec<String> {
    let common = first.iter().filter(|(name, _)| !DERIVED_OPTIONS.contains(name));
    let mut lines: Vec<String> = common.map(|(name, value)| format!("{name}={value}")).collect();
    for (title, name) in [("Watchdogs:", "SBD_WATCHDOG_DEV"), ("Devices:", "SBD_DEVICE")] {
        if name == "SBD_DEVICE" && !first.has(name) {
            continue;
        }
        lines.extend([String::new(), title.to_string()]);
        lines.extend(all.iter().map(|(node, settings)| {
            let value = settings.as_ref().and_then(|settings| settings.value(name)).unwrap_or("<unknown>");
            format!("  {node}: {value}")
        }));
    }
    lines
}

/// Prints the file of settings, or with `set` replaces it with standard input.
fn local_config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    match words {
        [] => context.output(local::config_text(&context.paths)?.trim_end()),
        [verb] if verb == "set" => {
            let text = std::io::read_to_string(std::io::stdin().take(MAX_SETTINGS_BYTES));
            let text =
                text.map_err(|error| Failure::Error(format!("Unable to save SBD configuration: {error}")))?;
            local::set_config(&context.paths, &text)?;
            context.output("SBD configuration saved.");
        }
        _ => return Err(Failure::USAGE),
    }
    Ok(())
}

fn local_config_json(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let settings = sbd::config::parse(&local::config_text(&context.paths)?);
    context.output(json!(settings.iter().collect::<BTreeMap<_, _>>()).to_string());
    Ok(())
}

fn set_up_devices(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let devices = admin::report::strings(words.iter().filter_map(|word| word.strip_prefix("device=")));
    let timeouts = pairs(&words.iter().filter(|word| !word.starts_with("device=")).collect::<Vec<_>>())?;
    if devices.is_empty() {
        return Err(Failure::usage("No device defined"));
    }
    Ok(local::initialize_devices(&mut context.env(), &devices, &timeouts)?)
}

fn send_message(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [device, node, message] = words else { return Err(Failure::USAGE) };
    Ok(local::send_message(&mut context.env(), device, node, message)?)
}

fn list_watchdogs(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let lines: String = local::watchdogs()?.keys().map(|path| format!("\n  {path}")).collect();
    match lines.is_empty() {
        true => context.info("No available watchdog"),
        false => context.output(format!("Available watchdog(s):{lines}")),
    }
    Ok(())
}

fn list_watchdogs_json(context: &mut Context<'_>, _: &[String]) -> Outcome {
    context.output(json!(local::watchdogs()?).to_string());
    Ok(())
}

fn test_watchdog(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.len() > 1 {
        return Err(Failure::USAGE);
    }
    Ok(local::test_watchdog(&mut context.env(), words.first().map(String::as_str))?)
}

#[cfg(test)]
mod tests {
    use admin::report::strings;

    use super::*;

    #[test]
    fn an_unknown_state_is_shown_as_such() {
        let unknown = NodeStatus { node: "n1".into(), ..NodeStatus::default() };
        assert_eq!(status_line(&unknown), "n1: N/A | N/A | N/A");
        assert_eq!(
            status_line(&NodeStatus { installed: Some(true), enabled: Some(false), ..unknown }),
            "n1: YES |  NO | N/A"
        );
    }

    #[test]
    fn watchdogs_and_disks_for_all_nodes_and_for_one() {
        let parse = |line: &str| parse(&strings(line.split(' ')));
        let request = parse("watchdog=/dev/w1@n1 device=/dev/a device=/dev/b@n2 watchdog=/dev/w").unwrap();
        assert_eq!([request.watchdog_of("n1"), request.watchdog_of("n2")], ["/dev/w1", "/dev/w"]);
        assert_eq!([request.devices_of("n1"), request.devices_of("n2")], [["/dev/a"], ["/dev/b"]]);
        for wrong in ["watchdog=a watchdog=b", "watchdog=a@n1 watchdog=b@n1", "SBD_DELAY_START"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn settings_are_shown_by_node() {
        let first = sbd::config::parse(
            "SBD_DELAY_START=no\nSBD_STARTMODE=always\nSBD_WATCHDOG_DEV=/dev/w\nSBD_WATCHDOG_TIMEOUT=5\n\
             SBD_OPTS=\"-n n1\"\nSBD_DEVICE=\"/dev/a\"\n",
        );
        let shown =
            config_lines(&first, &[("n1".into(), Some(first.clone())), ("n2".into(), None)]).join("\n");
        assert_eq!(
            shown,
            "SBD_DELAY_START=no\nSBD_STARTMODE=always\nSBD_WATCHDOG_TIMEOUT=5\n\nWatchdogs:\n  n1: /dev/w\n  n2: \
             <unknown>\n\nDevices:\n  n1: \"/dev/a\"\n  n2: <unknown>"
        );
    }
}
