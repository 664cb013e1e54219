//! The pcs command line: parses arguments, calls the operations of [`admin`], and prints their results.
//!
//! Start with [`router`] (from arguments to a command), then [`context`] (what a command works with) and [`cmd`] (the
//! commands, one module per topic). All output goes through [`report`].

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests make their own files"))]

pub mod capabilities;
pub mod cmd;
mod completion;
pub mod context;
pub mod dialect;
mod dry_run;
mod format;
mod local;
mod old_spellings;
pub mod options;
pub mod report;
pub mod router;
pub mod standalone;
#[cfg(test)]
mod testing;
pub mod words;

use std::ffi::OsString;

use admin::dry_run::Simulated;
use admin::store::{FileStore, NewFileStore, Store};
use admin::{Paths, Report, live};
use context::Context;
use dialect::Dialect;
pub use dry_run::simulate;
use options::OptionError;
use pacemaker_client::Place;
use report::{CLOSING, Console, Failure, Message, Sink};

/// An entry point: takes the arguments without the program name and returns the exit status.
pub type Entry = fn(Vec<OsString>) -> i32;

/// The programs of this crate, by name.
pub const ENTRIES: &[(&str, Entry)] = &[("pcs", main)];

/// Exit status of every failure.
const FAILED: i32 = 1;

/// `pcs`: arguments without the program's name; returns the exit status.
pub fn main(arguments: Vec<OsString>) -> i32 {
    let mut console = Console::default();
    let arguments = match sys::arguments::resolve(arguments) {
        Ok(arguments) => arguments,
        Err(error) => {
            console.take(Message::Error(error.to_string()));
            return FAILED;
        }
    };
    let mut words = Vec::with_capacity(arguments.len());
    for argument in arguments {
        match argument.into_string() {
            Ok(word) => words.push(word),
            Err(_) => {
                console.take(Message::Error("arguments must be valid UTF-8".into()));
                return FAILED;
            }
        }
    }
    if let Some(text) = completion::answer() {
        sys::outln!("{text}");
        return 0;
    }
    run(&words, local::paths(), &mut console)
}

/// Runs one command line against the given files and sink; returns the exit status.
pub fn run(arguments: &[String], paths: Paths, sink: &mut dyn Sink) -> i32 {
    run_on(None, arguments, paths, sink)
}

/// A `simulated` cluster takes the place of the one that the command line chooses.
fn run_on(
    simulated: Option<Simulated<'_>>,
    arguments: &[String],
    mut paths: Paths,
    sink: &mut dyn Sink,
) -> i32 {
    let arguments = &old_spellings::translate(arguments, sink);
    let tried = dry_run::without_option(arguments);
    let (mut options, mut words) = match options::split(tried.as_deref().unwrap_or(arguments), sink) {
        Ok(parsed) => parsed,
        Err(error) => {
            sink.take(Message::Error(error.to_string()));
            // The usage text does not help a user who repeated an option or has been told which one was meant.
            let is_explained = match error {
                OptionError::Repeated(_) => true,
                OptionError::Unknown { near, .. } => near.is_some() && sink.is_for_people(),
                _ => false,
            };
            if !is_explained {
                sink.take(Message::Info(router::main_usage()));
            }
            return FAILED;
        }
    };
    if options.has("--version") {
        sink.take(Message::Output(pacemaker_client::versions::pcs(
            pacemaker_client::versions::Part::Pcs,
            options.has("--full"),
        )));
        return 0;
    }
    if options.has("--help") || options.has("--fullhelp") {
        words.insert(words.len().min(1), "help".into());
    }
    if let Some(conf) = options.value("--corosync_conf") {
        paths.corosync_conf = conf.into();
    }
    let is_simulated = simulated.is_some();
    let store: Box<dyn Store> = match Place::chosen(options.file().map(AsRef::as_ref)) {
        _ if let Some(simulated) = simulated => Box::new(simulated),
        Ok(Place::Live) => Box::new(live::LiveStore::default()),
        Ok(Place::File(path)) if options.file().is_some() && !path.exists() => {
            let text = format!("'{}' does not exist: starting with an empty configuration", path.display());
            sink.take(Message::Warning(text));
            Box::new(NewFileStore(path))
        }
        Ok(place) => Box::new(FileStore::new(place)),
        Err(error) => {
            sink.take(Message::Error(error.to_string()));
            return FAILED;
        }
    };
    match Dialect::choose(std::env::var_os(dialect::VARIABLE).as_deref(), &store.place()) {
        Ok(dialect) => options.dialect = dialect,
        Err(error) => {
            sink.take(Message::Error(error.to_string()));
            return FAILED;
        }
    }
    if tried.is_some() {
        // pcsd needs the option too if it runs the command for a user.
        options.give(dry_run::OPTION, "");
    }
    let mut context = Context { options, paths, store, sink, command: "" };
    if !is_simulated && let Some(status) = local::delegate(&context.options.clone(), &words, &mut context) {
        return status;
    }
    let carry_out = if tried.is_some() { dry_run::run } else { router::run };
    carry_out(&mut context, &words).map_or_else(|failure| finish(&mut context, failure), |()| 0)
}

/// Prints why a command failed.
fn finish(context: &mut Context<'_>, failure: Failure) -> i32 {
    match failure {
        Failure::Exit(status) => return status,
        Failure::Usage { message, hint } => {
            match message {
                Some(message) => context.message(Message::Error(message)),
                None => context.error_text(&router::main_usage()),
            }
            if let Some(hint) = hint {
                context.info(format!("Hint: {hint}"));
            }
        }
        Failure::Error(message) => context.message(Message::Error(message)),
        Failure::Hinted { message, hint } => {
            context.message(Message::Error(message));
            context.hint(hint);
        }
        Failure::Issues(issues) => {
            show_issues(context, &issues);
            context.message(Message::Error(CLOSING.into()));
        }
    }
    FAILED
}

/// Prints the reports, and then their hints.
pub(crate) fn show_issues(context: &mut Context<'_>, issues: &[Report]) {
    for issue in issues {
        context.message(Message::from(issue));
    }
    issues.iter().filter_map(report::report_hint).for_each(|hint| context.hint(hint));
}
