//! `pcs qdevice`: the server of quorum devices on this host, which is corosync-qnetd. What the members of a cluster do for
//! their device is in [`member`].

use std::io::Read;

pub(crate) mod certificates;
pub(crate) mod member;

use admin::report::quoted_list;
use admin::{Report, Reports, program};

use super::cluster::services;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

const SERVICE: &str = "corosync-qnetd";
const TOOL: &str = "corosync-qnetd-tool";
/// How messages call the service.
const NAME: &str = "quorum device";
/// Longest certificate that is read, in base64.
const MAX_CERTIFICATE_BYTES: u64 = 1 << 20;

const SHOWN: &str =
    "Show the server of quorum devices on this host and the clusters that use it, or one of them.";

pub const COMMANDS: &[Command] = &[
    Command {
        path: "qdevice status",
        synopsis: "<device model> [--full] [<cluster name>]",
        about: SHOWN,
        options: &["--full"],
        run: status,
    },
    Command {
        path: "status qdevice",
        synopsis: "<device model> [--full] [<cluster name>]",
        about: SHOWN,
        options: &["--full"],
        run: status,
    },
    Command {
        path: "qdevice setup model",
        synopsis: "<device model> [--enable] [--start]",
        about: "Make this host the server of quorum devices: give it certificates. The model is 'net'. Clusters use it after \
                'pcs quorum device add'; the host must be in none of them.",
        options: &["--enable", "--start"],
        run: setup,
    },
    Command {
        path: "qdevice destroy",
        synopsis: "<device model>",
        about: "Stop the server of quorum devices on this host for good, and remove its certificates.",
        options: &["--force"],
        run: destroy,
    },
    Command {
        path: "qdevice start",
        synopsis: "<device model>",
        about: "Start the server of quorum devices on this host.",
        options: &[],
        run: start,
    },
    Command {
        path: "qdevice stop",
        synopsis: "<device model>",
        about: "Stop it; with --force also while clusters use it.",
        options: &["--force"],
        run: stop,
    },
    Command {
        path: "qdevice kill",
        synopsis: "<device model>",
        about: "End it by force.",
        options: &[],
        run: kill,
    },
    Command {
        path: "qdevice enable",
        synopsis: "<device model>",
        about: "Let it start with this host.",
        options: &[],
        run: |context, words| model(words).and_then(|()| switch(context, "enable", "enabled")),
    },
    Command {
        path: "qdevice disable",
        synopsis: "<device model>",
        about: "Do not let it start with this host.",
        options: &[],
        run: |context, words| model(words).and_then(|()| switch(context, "disable", "disabled")),
    },
    Command {
        path: "qdevice sign-net-cert-request",
        synopsis: "[<request>]",
        about: "Sign what a cluster asks for; the node daemon calls it.",
        options: &["--name"],
        run: sign,
    },
    Command {
        path: "qdevice net-client setup",
        synopsis: "[<certificate>]",
        about: "Take the certificate of the device's server; the node daemon calls it.",
        options: &[],
        run: |context, words| {
            let authority = input(words, "qnetd CA certificate")?;
            certificates::trust(&context.paths, &authority)
        },
    },
    Command {
        path: "qdevice net-client import-certificate",
        synopsis: "[<certificate>]",
        about: "Take the cluster's certificate for its quorum device; the node daemon calls it.",
        options: &[],
        run: |context, words| {
            let bundle = input(words, "qnetd client certificate")?;
            certificates::take(&context.paths, &bundle)
        },
    },
    Command {
        path: "qdevice net-client destroy",
        synopsis: "",
        about: "Remove this node's certificates for quorum devices.",
        options: &[],
        run: |context, _| certificates::forget(&context.paths.qdevice_certificates),
    },
];

/// There is one model.
fn model(words: &[String]) -> Outcome {
    match words {
        [model] if model == "net" => Ok(()),
        [model] => Err(Failure::Error(format!("'{model}' is not a valid model value, use 'net'"))),
        _ => Err(Failure::USAGE),
    }
}

/// A certificate in base64: as an argument, or on standard input.
fn input(words: &[String], what: &str) -> Result<Vec<u8>, Failure> {
    let text = match words {
        [text] => text.clone(),
        [] => {
            let mut text = String::new();
            let read = std::io::stdin().take(MAX_CERTIFICATE_BYTES).read_to_string(&mut text);
            read.map_err(|error| Failure::Error(format!("Unable to read {what}: {error}")))?;
            text
        }
        _ => return Err(Failure::USAGE),
    };
    // It may have a key with it, which belongs into no log.
    certificates::decoded(&text).ok_or_else(|| {
        Failure::Error(format!("'...' is not a valid {what} value, use 'base64 encoded certificate'"))
    })
}

/// Has the service manager do something, and says so.
fn switch(context: &mut Context<'_>, verb: &str, done: &str) -> Outcome {
    services::service(verb, SERVICE)?;
    context.info(format!("{NAME} {done}"));
    Ok(())
}

fn start_now(context: &mut Context<'_>) -> Outcome {
    context.info(format!("Starting {NAME}..."));
    switch(context, "start", "started")
}

fn stop_now(context: &mut Context<'_>) -> Outcome {
    context.info(format!("Stopping {NAME}..."));
    switch(context, "stop", "stopped")
}

fn setup(context: &mut Context<'_>, words: &[String]) -> Outcome {
    model(words)?;
    certificates::make(&context.paths)?;
    context.info("Quorum device 'net' initialized");
    if context.options.has("--enable") {
        switch(context, "enable", "enabled")?;
    }
    if context.options.has("--start") {
        start_now(context)?;
    }
    Ok(())
}

fn start(context: &mut Context<'_>, words: &[String]) -> Outcome {
    model(words)?;
    if !certificates::exist(&context.paths.qnetd_certificates) {
        return Err(Failure::error(
            "Quorum device 'net' has not been initialized yet\nHint: try: pcs qdevice setup model net --enable --start",
        ));
    }
    start_now(context)
}

fn stop(context: &mut Context<'_>, words: &[String]) -> Outcome {
    model(words)?;
    need_unused(context)?;
    stop_now(context)
}

fn destroy(context: &mut Context<'_>, words: &[String]) -> Outcome {
    model(words)?;
    // Automation asks for this on all members of a cluster, and few of them ever were a server.
    if program::is_installed(TOOL) {
        need_unused(context)?;
        stop_now(context)?;
        switch(context, "disable", "disabled")?;
    }
    certificates::forget(&context.paths.qnetd_certificates)?;
    context.info("Quorum device 'net' configuration files removed");
    Ok(())
}

fn kill(context: &mut Context<'_>, words: &[String]) -> Outcome {
    model(words)?;
    program::kill(&[SERVICE]);
    context.info(format!("{NAME} killed"));
    Ok(())
}

/// What the server's tool says. Nothing: the server does not run.
fn ask(words: &[&str]) -> Result<Option<String>, Failure> {
    let ended = program::run(TOOL, words)?;
    match ended.code {
        0 => Ok(Some(ended.stdout)),
        3 if ended.stderr.to_lowercase().contains("is qnetd running?") => Ok(None),
        _ => Err(Failure::Error(format!("Unable to get status of quorum device 'net': {}", ended.said()))),
    }
}

/// Clusters that are connected.
fn clusters(list: &str) -> Vec<&str> {
    list.lines().filter_map(|line| line.strip_prefix("Cluster \"")?.strip_suffix("\":")).collect()
}

/// Clusters would lose a vote.
fn need_unused(context: &mut Context<'_>) -> Outcome {
    let list = ask(&["-l"])?.unwrap_or_default();
    let used = clusters(&list);
    if used.is_empty() {
        return Ok(());
    }
    let text = format!("Quorum device is currently being used by cluster(s): {}", quoted_list(used));
    context.settle(Reports(vec![Report::forceable(text)]))
}

fn status(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (kind, cluster) = match words {
        [_] => (words, None),
        [_, cluster] => (words.get(..1).unwrap_or_default(), Some(cluster.as_str())),
        _ => return Err(Failure::USAGE),
    };
    model(kind)?;
    let detail: &[&str] = if context.options.has("--full") { &["-v"] } else { &[] };
    let of_cluster: Vec<&str> = cluster.into_iter().flat_map(|cluster| ["-c", cluster]).collect();
    let mut text = String::new();
    for words in [[&["-s"], detail].concat(), [&["-l"], detail, &of_cluster].concat()] {
        let Some(part) = ask(&words)? else {
            return Err(Failure::error(
                "Quorum device 'net' is not running\nHint: try: pcs qdevice start net",
            ));
        };
        text.push_str(&part);
    }
    context.output(text);
    Ok(())
}

fn sign(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request = input(words, "qnetd certificate request")?;
    let cluster = context.options.value("--name").unwrap_or_default().to_string();
    let signed = certificates::sign(&context.paths, &request, &cluster)?;
    context.output(certificates::encoded(&signed));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, run};

    #[test]
    fn clusters_that_use_the_server() {
        let list =
            "Cluster \"one\":\n    Algorithm:          Fifty-Fifty split\n    Node ID 1:\nCluster \"t w\":\n";
        assert_eq!(clusters(list), ["one", "t w"]);
        assert!(clusters("").is_empty());
    }

    #[test]
    fn there_is_one_model() {
        for line in ["qdevice start disk", "qdevice setup model disk", "qdevice status disk"] {
            assert_eq!(
                run(&cib(""), line).unwrap_err(),
                Failure::error("'disk' is not a valid model value, use 'net'"),
                "{line}"
            );
        }
        let said = run(&cib(""), "qdevice net-client setup ???").unwrap_err();
        assert!(matches!(said, Failure::Error(text) if text.contains("is not a valid qnetd CA certificate")));
    }
}
