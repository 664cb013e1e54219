//! The `--dry-run` option: runs a command under [`admin::dry_run`] and prints what it would do.

use std::io::IsTerminal;

use crate::context::Context;
use crate::report::{Failure, Kept, Message, Outcome, Sink, Stream};
use admin::dry_run::{Copy, Simulated, Step, instead, take};
use pacemaker_client::Place;
use simulate::what_if::{self, Trial};

pub(crate) const OPTION: &str = "--dry-run";
/// The commands that do more on a cluster than on a file, but need only its CIB. They wait between their changes, or check the
/// names of nodes.
const AS_IF_LIVE: [&str; 6] = [
    "resource move",
    "resource restart",
    "resource delete",
    "resource remove",
    "constraint location",
    "constraint location add",
];

/// The command line without the option, if it has it. The option counts even where another option would take it as its
/// value, because a user who types it expects that nothing is changed.
pub(crate) fn without_option(words: &[String]) -> Option<Vec<String>> {
    let (options, rest) = words.split_at(words.iter().position(|word| word == "--").unwrap_or(words.len()));
    let kept = options.iter().filter(|word| *word != OPTION).chain(rest);
    options.iter().any(|word| word == OPTION).then(|| kept.cloned().collect())
}

/// Holds back a command's messages, which describe effects that do not take place.
struct Held<'a> {
    sink: &'a mut dyn Sink,
    messages: Vec<Message>,
}

impl Sink for Held<'_> {
    fn take(&mut self, message: Message) {
        self.messages.push(message);
    }

    fn is_for_people(&self) -> bool {
        self.sink.is_for_people()
    }

    fn status(&mut self, line: Option<&str>) {
        self.sink.status(line);
    }

    fn raw(&mut self, bytes: &[u8]) {
        self.sink.raw(bytes);
    }

    /// Where the user would be asked, the answer is assumed to be yes.
    fn confirm(&mut self, risk: &str) -> Option<bool> {
        let is_asked = std::io::stdin().is_terminal() && std::io::stdout().is_terminal();
        (is_asked && instead(|| format!("You are asked to confirm: {risk}."))).then_some(true)
    }
}

/// Runs a command without its effects, and prints them.
///
/// # Errors
/// Those with which the command itself would fail.
pub(crate) fn run(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let mut copy = Copy::of(&mut *context.store);
    let mut held = Held { sink: &mut *context.sink, messages: Vec::new() };
    let (options, paths) = (context.options.clone(), context.paths.clone());
    let (outcome, notes) = take(|| {
        let mut trying = Context { options, paths, store: Box::new(&mut copy), sink: &mut held, command: "" };
        crate::router::run(&mut trying, words)
    });
    let messages = held.messages;
    let has_ended = matches!(outcome, Ok(()) | Err(Failure::Exit(0)));
    if !notes.has_skipped {
        messages.into_iter().for_each(|message| context.message(message));
        if has_ended {
            context.info("Dry run: this command changes nothing.");
        }
        return notes.refusal.map_or(outcome, |refusal| Err(refusal.into()));
    }
    let (errors, warnings): (Vec<Message>, Vec<Message>) = messages
        .into_iter()
        .filter(|message| !matches!(message, Message::Info(_) | Message::Output(_)))
        .partition(|message| matches!(message, Message::Error(_) | Message::Hint(_)));
    let mut lines = vec![match (&notes.refusal, has_ended) {
        (Some(_), _) => {
            "The command would be refused now. Once that is fixed, this would happen:".to_string()
        }
        (None, true) => "What would happen:".to_string(),
        (None, false) => "The command would fail. Before failing, this would happen:".to_string(),
    }];
    lines.extend(steps(&notes.steps));
    lines.extend(copy.describe(&notes.events, &context.paths));
    lines.push("Nothing was changed.".into());
    warnings.into_iter().for_each(|message| context.message(message));
    context.lines(&lines);
    errors.into_iter().for_each(|message| context.message(message));
    notes.refusal.map_or(outcome, |refusal| Err(refusal.into()))
}

/// Runs a command on a simulated cluster, for `relevo what-if`.
///
/// # Errors
/// If the command fails, or needs more of a cluster than its CIB.
pub fn simulate(trial: &mut Trial, words: &[String]) -> Result<(), what_if::Error> {
    let command = words.iter().map(|word| base::shown_argument(word)).collect::<Vec<_>>().join(" ");
    // Any other command would consult this host or its peers, which need not belong to the simulated cluster.
    let place = match crate::router::command_in(words) {
        Some(found) if AS_IF_LIVE.contains(&found.path) => Place::Live,
        Some(found) if !found.options.contains(&"-f") => {
            return Err(what_if::Error::NeedsCluster { command });
        }
        _ => Place::File("(simulation)".into()),
    };

    let mut messages = Kept::default();
    let cluster = Simulated { trial, place };
    let (status, _) = take(|| crate::run_on(Some(cluster), words, crate::local::paths(), &mut messages));
    if status == 0 {
        return Ok(());
    }

    let written = messages.0.into_iter().filter_map(|message| message.written(false));
    let errors: Vec<String> =
        written.filter(|(stream, _)| *stream == Stream::Error).map(|(_, text)| text).collect();
    Err(what_if::Error::PcsFailed { command, output: errors.join("\n").trim().to_string() })
}

/// The steps in their order, under the names of their hosts.
fn steps(steps: &[Step]) -> Vec<String> {
    let mut lines = Vec::new();
    for together in steps.chunk_by(|one, next| one.hosts == next.hosts) {
        lines.extend(together.first().map(|step| match step.hosts.as_slice() {
            [] => "On this host:".to_string(),
            hosts => format!("On {}:", what_if::list(hosts)),
        }));
        lines.extend(together.iter().map(|step| format!("  {}", step.text)));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_option_is_taken_out() {
        let of = |line: &str| {
            let words: Vec<String> = line.split(' ').map(str::to_string).collect();
            without_option(&words).map(|kept| kept.join(" "))
        };
        assert_eq!(of("resource disable web"), None);
        assert_eq!(of("-f x.xml --dry-run resource disable web").unwrap(), "-f x.xml resource disable web");
        assert_eq!(of("host auth n1 -p --dry-run").unwrap(), "host auth n1 -p");
        assert_eq!(of("resource create a -- --dry-run"), None, "behind the two dashes it is a word");
    }
}
