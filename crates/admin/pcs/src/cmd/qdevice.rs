//! `pcs qdevice`: the server of quorum devices on this host.

use std::io::Read;

use admin::qdevice::{self, MODEL, certificates};
use admin::report::common::invalid_value;
use admin::service::Action;

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

/// The longest certificate that is read, in base64.
const MAX_CERTIFICATE_BYTES: u64 = 1 << 20;

const SHOWN: &str =
    "Show the status of the local quorum device provider (qnetd), for all clusters or for the given one.";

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
        about: "Configure this host as a quorum device provider and create its certificates. The model is \
            'net'. Clusters connect to it with 'pcs quorum device add'; the host must not be a node of \
            those clusters.",
        options: &["--enable", "--start"],
        run: setup,
    },
    Command {
        path: "qdevice destroy",
        synopsis: "<device model>",
        about: "Permanently stop the local quorum device provider and remove its certificates.",
        options: &["--force"],
        run: destroy,
    },
    Command {
        path: "qdevice start",
        synopsis: "<device model>",
        about: "Start the local quorum device provider.",
        options: &[],
        run: |context, words| control(context, words, Action::Start),
    },
    Command {
        path: "qdevice stop",
        synopsis: "<device model>",
        about: "Stop the local quorum device provider; with --force, even if clusters are using it.",
        options: &["--force"],
        run: |context, words| control(context, words, Action::Stop),
    },
    Command {
        path: "qdevice kill",
        synopsis: "<device model>",
        about: "Kill the local quorum device provider.",
        options: &[],
        run: kill,
    },
    Command {
        path: "qdevice enable",
        synopsis: "<device model>",
        about: "Enable the quorum device provider at boot.",
        options: &[],
        run: |context, words| control(context, words, Action::Enable),
    },
    Command {
        path: "qdevice disable",
        synopsis: "<device model>",
        about: "Disable the quorum device provider at boot.",
        options: &[],
        run: |context, words| control(context, words, Action::Disable),
    },
    Command {
        path: "qdevice sign-net-cert-request",
        synopsis: "[<request>]",
        about: "Sign a cluster's certificate request (internal, called by pcsd).",
        options: &["--name"],
        run: sign,
    },
    Command {
        path: "qdevice net-client setup",
        synopsis: "[<certificate>]",
        about: "Install the qnetd CA certificate (internal, called by pcsd).",
        options: &[],
        run: |context, words| {
            let authority = input(words, "qnetd CA certificate")?;
            Ok(certificates::init_client(&context.paths, &authority)?)
        },
    },
    Command {
        path: "qdevice net-client import-certificate",
        synopsis: "[<certificate>]",
        about: "Import the cluster's qdevice certificate (internal, called by pcsd).",
        options: &[],
        run: |context, words| {
            let bundle = input(words, "qnetd client certificate")?;
            Ok(certificates::import_client(&context.paths, &bundle)?)
        },
    },
    Command {
        path: "qdevice net-client destroy",
        synopsis: "",
        about: "Remove this node's certificates for quorum devices.",
        options: &[],
        run: |context, _| Ok(certificates::destroy(&context.paths.qdevice_certificates)?),
    },
];

fn model(words: &[String]) -> Outcome {
    match words {
        [model] if model == MODEL => Ok(()),
        [model] => Err(admin::Error::Failed(invalid_value("model", model, "'net'")).into()),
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
    Ok(certificates::decode_input(&text, what)?)
}

fn control(context: &mut Context<'_>, words: &[String], action: Action) -> Outcome {
    model(words)?;
    Ok(qdevice::control(&mut context.env(), action)?)
}

fn setup(context: &mut Context<'_>, words: &[String]) -> Outcome {
    model(words)?;
    let (enable, start) = (context.options.has("--enable"), context.options.has("--start"));
    Ok(qdevice::setup(&mut context.env(), enable, start)?)
}

fn destroy(context: &mut Context<'_>, words: &[String]) -> Outcome {
    model(words)?;
    Ok(qdevice::destroy(&mut context.env())?)
}

fn kill(context: &mut Context<'_>, words: &[String]) -> Outcome {
    model(words).map(|()| qdevice::kill(&mut context.env()))
}

fn status(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let ([kind] | [kind, _]) = words else { return Err(Failure::USAGE) };
    model(std::slice::from_ref(kind))?;
    context.output(qdevice::status(words.get(1).map(String::as_str), context.options.has("--full"))?);
    Ok(())
}

fn sign(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request = input(words, "qnetd certificate request")?;
    let signed =
        certificates::sign(&context.paths, &request, context.options.value("--name").unwrap_or_default())?;
    context.output(certificates::encode(&signed));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, run};

    #[test]
    fn only_the_model_net_is_accepted() {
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
