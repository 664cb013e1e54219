//! What the subcommands of `relevo` share that report and ask in the manner of pcs.

use admin::store::{FileStore, Store};
use admin::{Paths, live};
use pacemaker_client::Place;

use crate::context::Context;
use crate::options::Options;
use crate::report::{Console, Failure, Outcome};

/// Runs a command on the console, and returns its exit status. `yes` confirms its questions in advance.
pub fn run(name: &'static str, yes: bool, command: impl FnOnce(&mut Context<'_>) -> Outcome) -> i32 {
    let store: Box<dyn Store> = match Place::chosen(None) {
        Ok(Place::Live) => Box::new(live::LiveStore::for_client(name)),
        Ok(place) => Box::new(FileStore::new(place)),
        Err(error) => {
            sys::errln!("{name}: {error}");
            return crate::FAILED;
        }
    };
    let (mut options, sink) = (Options::default(), &mut Console::default());
    if yes {
        options.give("--yes", "");
    }
    let mut context = Context { options, paths: Paths::default(), store, sink, command: "" };
    match command(&mut context) {
        Ok(()) => 0,
        // The closing line of pcs would name a program that the user has not run.
        Err(Failure::Issues(issues)) if !issues.is_empty() => {
            crate::show_issues(&mut context, &issues);
            crate::FAILED
        }
        Err(failure) => crate::finish(&mut context, failure),
    }
}

pub fn require_root() -> Outcome {
    if !rustix::process::geteuid().is_root() {
        return Err(Failure::error("Run this command as root"));
    }
    Ok(())
}

/// Runs `pcs host auth`, which asks for the password.
pub fn authenticate(context: &mut Context<'_>, hosts: &[String]) -> Outcome {
    let words = [&["host".into(), "auth".into()], hosts, &["-u".into(), "hacluster".into()]].concat();
    context.info(format!("+ pcs {}", words.join(" ")));
    match crate::run(&words, context.paths.clone(), context.sink) {
        0 => Ok(()),
        status => Err(Failure::Exit(status)),
    }
}
