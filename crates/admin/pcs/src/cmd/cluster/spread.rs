//! Steps that change several hosts: where they were done, and what it means when they were not done everywhere.

use admin::Report;
use admin::remote::{Body, Call, Host};

use super::setup::remote_text;
use crate::cmd::host::{call_each, timeout};
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};

/// How far a step came.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    pub(crate) done: Vec<String>,
    pub(crate) failed: Vec<String>,
}

/// How the hosts are after a call, in the words that [`Progress::finish`] begins with, and the command that does it alone.
const DONE: &[(&str, &str, &str)] = &[
    ("remote/cluster_destroy", "What was left of another cluster is gone from", ""),
    ("remote/cluster_enable", "The cluster is enabled on", "pcs cluster enable --all"),
    ("remote/cluster_start", "The cluster was started on", "pcs cluster start --all"),
    ("remote/known_hosts_change", "The cluster's hosts are known on", ""),
    ("remote/put_file", "The new files are on", ""),
    ("remote/remove_file", "The old files are gone from", ""),
    ("remote/remove_nodes_from_cib", "The node is forgotten on", "pcs cluster node clear NODE"),
    ("remote/set_certs", "The new certificate is on", ""),
];
/// Commands whose first steps make a host look like one of a cluster.
const AGAIN_BY_FORCE: &[&str] = &["cluster setup", "cluster node add"];

/// Makes a call to each host, with a body of its own. Failures are shown; `done` gets the good answers.
pub(crate) fn spread(
    context: &mut Context<'_>,
    hosts: &[Host],
    path: &str,
    body: impl Fn(&Host) -> Body,
    mut done: impl FnMut(&mut Context<'_>, &str, &str),
) -> Result<Progress, Failure> {
    let timeout = timeout(context);
    let calls =
        hosts.iter().map(|host| Call { host: host.clone(), path: path.into(), body: body(host), timeout });
    let mut progress = Progress::default();
    call_each(context, calls.collect(), |context, name, reply| match reply {
        Ok(text) => {
            progress.done.push(name.to_string());
            done(context, name, text);
        }
        Err(error) => {
            progress.failed.push(name.to_string());
            context.message(Message::Error(remote_text(error)));
        }
    })?;
    Ok(progress)
}

impl Progress {
    /// Ends a command of several steps when a host failed in the one of this path.
    pub(crate) fn finish_step(self, context: &Context<'_>, path: &str) -> Outcome {
        let (what, alone) = DONE
            .iter()
            .find(|(known, ..)| *known == path)
            .map_or(("This is done on", ""), |(_, what, alone)| (*what, *alone));
        let next = match alone {
            "" if AGAIN_BY_FORCE.contains(&context.command) => "this command again, with --force".to_string(),
            "" => "this command again".to_string(),
            alone => format!("'{alone}'"),
        };
        self.finish(what, &format!("mend that, then run {next}")).map_err(|failure| match failure {
            Failure::Error(text) => Failure::issue(Report::new(text)),
            other => other,
        })
    }

    /// Ends the command when a host failed. `what` begins the sentence that tells how the hosts are now ("The new file is
    /// on"), `next` says what follows from it.
    pub(crate) fn finish(mut self, what: &str, next: &str) -> Outcome {
        if self.failed.is_empty() {
            return Ok(());
        }
        // Not as they happened to answer.
        self.done.sort();
        self.failed.sort();
        let done = if self.done.is_empty() { "no node".to_string() } else { self.done.join(", ") };
        Err(Failure::Error(format!("{what} {done}, and not on {}: {next}", self.failed.join(", "))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_step_says_how_to_go_on() {
        let mut sink = crate::report::Kept::default();
        let store = Box::new(admin::store::MemoryStore(xml::Document::new("cib")));
        let (options, paths) = (crate::options::Options::default(), admin::Paths::default());
        let mut context =
            Context { options, paths, store, sink: &mut sink, command: "cluster authkey corosync" };
        let progress = || Progress { done: vec!["n3".into(), "n1".into()], failed: vec!["n2".into()] };
        let said = |text: &str| Err(Failure::issue(Report::new(text.to_string())));
        let files = "The new files are on n1, n3, and not on n2: mend that, then run this command again";
        assert_eq!(progress().finish_step(&context, "remote/put_file"), said(files));
        context.command = "cluster setup";
        let by_force = format!("{files}, with --force");
        assert_eq!(progress().finish_step(&context, "remote/put_file"), said(&by_force));
        let started =
            "The cluster was started on n1, n3, and not on n2: mend that, then run 'pcs cluster start --all'";
        assert_eq!(progress().finish_step(&context, "remote/cluster_start"), said(started));
    }

    #[test]
    fn who_has_what_is_told() {
        let names = |list: &[&str]| list.iter().map(ToString::to_string).collect::<Vec<_>>();
        let progress = |done: &[&str], failed: &[&str]| Progress { done: names(done), failed: names(failed) };
        assert_eq!(progress(&["n1"], &[]).finish("It is on", "go on"), Ok(()));
        let said = |progress: Progress| progress.finish("It is on", "try again").unwrap_err();
        assert_eq!(
            said(progress(&["n1"], &["n2", "n3"])),
            Failure::error("It is on n1, and not on n2, n3: try again")
        );
        assert_eq!(
            said(progress(&[], &["n2"])),
            Failure::error("It is on no node, and not on n2: try again")
        );
    }
}
