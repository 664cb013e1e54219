//! `relevo export` and `relevo apply`: the command lines of [`crm_lang::declared`] and [`procedures::declared`].

use std::env::VarError;
use std::path::{Path, PathBuf};

use admin::files;
use base::ExitCode;
use crm_lang::declared::{Reference, Source};
use pcs::context::Context;
use pcs::report::{Failure, Outcome};
use pcs::standalone;
use procedures::declared::{self, Committed, Plan};
use serde_json::json;

use crate::definition::{Command, Form, JSON, Opt, YES};
use crate::{Call, Exit, out_json};

/// The exit status of `--check` if the cluster differs from the file.
const DRIFT: i32 = 2;
const TIMEOUT_S: u64 = 600;

const SECRETS: Opt =
    Opt::single("secrets", "DIRECTORY", "Write each secret to a file there, and refer to the files");
const CHECK: Opt = Opt::flag("check", "Only show the plan; the exit status is 2 if there is a difference");
const PRUNE: Opt = Opt::flag("prune", "Stop and delete what the file does not define");
const FORCE: Opt = Opt::flag(
    "force",
    "Accept unknown agents and parameters, and invalid or duplicate values; requires --yes or --check",
);
const TIMEOUT: Opt = Opt::single(
    "timeout",
    "TIME",
    "How long to wait for deleted resources, and for the result (default: 10min)",
);

pub(crate) const EXPORT: Command = Command {
    name: "export",
    about: "Print the configuration as a file for version control",
    forms: &[Form {
        usage: "",
        about: Some(""),
        examples: &["--secrets /root/secrets > cluster.crm"],
        options: &[SECRETS],
        run: start_export,
    }],
    notes: || {
        "The output is in the language of 'crm configure'; 'relevo apply' reads it. It omits standby,\n\
         maintenance mode, target roles, move constraints and values written by agents.\n\
         Secrets become references: @env:VARIABLE, or @file:PATH with --secrets."
            .into()
    },
};

pub(crate) const APPLY: Command = Command {
    name: "apply",
    about: "Make the configuration match a file, after showing the plan",
    forms: &[Form {
        usage: "FILE",
        about: Some(""),
        examples: &["cluster.crm --check"],
        options: &[CHECK, PRUNE, YES, FORCE, TIMEOUT, JSON],
        run: start_apply,
    }],
    notes: || {
        "FILE is in the language of 'crm configure'; - is standard input. Standby, maintenance mode,\n\
         target roles, move constraints and values written by agents stay, unless the file sets them.\n\
         A value @env:VARIABLE or @file:PATH is read from there."
            .into()
    },
};

fn file_failure(path: &Path, error: impl std::fmt::Display) -> Failure {
    Failure::error(format!("{}: {error}", path.display()))
}

fn start_export(call: &Call) -> Exit {
    let directory: Option<PathBuf> = call.parsed(SECRETS)?;
    let directory = directory.map(std::path::absolute).transpose()?;
    Ok(ExitCode(standalone::run("relevo export", false, |context| export(context, directory.as_deref()))))
}

fn export(context: &mut Context<'_>, directory: Option<&Path>) -> Outcome {
    let name = directory.map(Path::to_string_lossy);
    // Without the installed agents, the text does not depend on the node that exports it.
    let export = crm_lang::declared::export(&context.load()?, name.as_deref(), &Default::default());

    if let Some(directory) = directory {
        if !directory.is_dir() {
            files::create_private_dir(directory).map_err(|error| file_failure(directory, error))?;
        }
        for (name, value) in &export.secrets {
            let path = directory.join(name);
            files::replace(&path, format!("{value}\n").as_bytes(), 0o600)
                .map_err(|error| file_failure(&path, error))?;
        }
    }

    sys::out!("{}", export.text);
    Ok(())
}

fn start_apply(call: &Call) -> Exit {
    if (call.is_json() || call.has(FORCE)) && !call.has(YES) && !call.has(CHECK) {
        return Err("--json and --force require --yes or --check".into());
    }
    let timeout_s = call.seconds(TIMEOUT)?.unwrap_or(TIMEOUT_S);
    Ok(ExitCode(standalone::run("relevo apply", call.has(YES), |context| apply(context, call, timeout_s))))
}

fn read(path: &Path) -> Result<String, Failure> {
    let bytes =
        if path == "-" { sys::file::read_stream(std::io::stdin()) } else { sys::file::read_input(path) };
    let bytes = bytes.map_err(|error| file_failure(path, error))?;
    crm_lang::script::decode(&bytes).map_err(|error| file_failure(path, error))
}

/// The path of a secret is relative to the `file` that refers to it.
fn look_up(file: &Path, reference: Reference<'_>) -> Result<Option<String>, String> {
    match reference {
        Reference::Variable(name) => match std::env::var(name) {
            Ok(value) => Ok(Some(value)),
            Err(VarError::NotPresent) => Ok(None),
            Err(VarError::NotUnicode(_)) => Err("it is not UTF-8".into()),
        },
        Reference::File(path) => {
            let bytes =
                sys::file::read_input(file.with_file_name(path)).map_err(|error| error.to_string())?;
            let text = String::from_utf8(bytes).map_err(|_| "it is not UTF-8")?;

            // What a Windows editor adds would silently become part of a password.
            let text = text.strip_prefix('\u{feff}').unwrap_or(&text);
            let secret = text.strip_suffix("\r\n").or(text.strip_suffix('\n')).unwrap_or(text);
            Ok(Some(secret.into()))
        }
    }
}

fn apply(context: &mut Context<'_>, call: &Call, timeout_s: u64) -> Outcome {
    if call.has(FORCE) {
        context.options.give("--force", "");
    }
    let path = Path::new(call.operand());
    let source = Source {
        text: &read(path)?,
        prunes: call.has(PRUNE),
        lookup: &|reference| look_up(path, reference),
        environment: &Default::default(),
    };

    let plan = declared::plan(&mut context.env(), source, crm::introduced_findings)?;
    if !call.is_json() {
        print_plan(context, &plan);
    }

    let committed =
        if call.has(CHECK) { None } else { declared::commit(&mut context.env(), source, &plan, timeout_s)? };
    if call.is_json() {
        print_json(&plan, committed.as_ref());
    } else if let Some(committed) = &committed {
        context.output("The file was applied.");
        if let Some((_, summary)) = &committed.health {
            context.output(format!("The cluster is {summary}."));
        }
    }

    if let Some(error) = committed.and_then(|it| it.failure) {
        return Err(error.into());
    }
    if call.has(CHECK) && !plan.differences.is_empty() { Err(Failure::Exit(DRIFT)) } else { Ok(()) }
}

fn print_plan(context: &mut Context<'_>, plan: &Plan) {
    for it in &plan.differences {
        context.output(format!("{} {} {}\n{}\n", it.action.name(), it.kind, it.name, it.text));
    }
    if !plan.staying.is_empty() {
        context.output(format!(
            "These stay, although the file does not define them: {}",
            plan.staying.join(", ")
        ));
    }
    match &plan.effects {
        Some(effects) => context.lines(&effects.lines()),
        None => context.output("The configuration matches the file."),
    }
}

fn print_json(plan: &Plan, committed: Option<&Committed>) {
    let objects = plan.differences.iter().map(|it| {
        json!({ "action": it.action.name(), "kind": it.kind.keyword(), "id": it.name, "difference": it.text })
    });
    out_json(json!({
        "changed": !plan.differences.is_empty(),
        "applied": committed.is_some(),
        "objects": objects.collect::<Vec<_>>(),
        "effects": plan.effects.iter().flat_map(|effects| effects.lines()).collect::<Vec<_>>(),
        "staying": plan.staying,
        "health": committed.and_then(|it| it.health.as_ref()).map(|(level, _)| level),
    }));
}
