//! Finds the command that the arguments name, and generates usage texts from the same table.

use crate::cmd;
use crate::context::Context;
use crate::old_spellings::{is_clone_id, master_id};
use crate::report::{Failure, Message, Outcome};

pub type Handler = fn(&mut Context<'_>, &[String]) -> Outcome;

/// One command: its name, its syntax and its handler.
#[derive(Debug, Clone, Copy)]
pub struct Command {
    /// The words that select it, such as `resource op add`.
    pub path: &'static str,
    /// The arguments, as the usage shows them.
    pub synopsis: &'static str,
    pub about: &'static str,
    /// The options that it accepts.
    pub options: &'static [&'static str],
    pub run: Handler,
}

impl Command {
    /// An alias of this command.
    pub const fn also(self, path: &'static str) -> Command {
        Command { path, ..self }
    }

    /// A deprecated alias, removed in pcs 0.12, of a command that now ends with `config`.
    pub const fn formerly(self, path: &'static str) -> Command {
        Command { path, about: "Deprecated alias of 'config'.", run: as_config, ..self }
    }
}

/// Warns about the deprecated name and runs the `config` command.
fn as_config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let topic = context.command.rsplit_once(' ').map_or("", |(topic, _)| topic);
    let today = format!("{topic} config");
    context.deprecated(format!(
        "This command is deprecated and will be removed. Its replacement is 'pcs {today}'."
    ));
    let known = command(&today).ok_or(Failure::USAGE)?;
    run_command(context, known, words)
}

/// The top-level commands in the order of the main usage, each with its synopsis and description.
pub const TOPICS: &[(&str, &str, &str)] = &[
    ("cluster", MANY, "Configure cluster options and nodes."),
    ("resource", MANY, "Manage cluster resources."),
    ("stonith", MANY, "Manage fence devices."),
    ("constraint", "[constraints]...", "Manage resource constraints."),
    ("property", MANY, "Manage pacemaker properties."),
    ("acl", MANY, "Manage access control lists (ACLs)."),
    ("qdevice", ONE, "Manage the quorum device provider on this node."),
    ("quorum", ONE, "Manage cluster quorum settings."),
    ("booth", ONE, "Manage booth (cluster ticket manager)."),
    ("status", MANY, "View cluster status."),
    ("config", MANY, "View and manage cluster configuration."),
    ("pcsd", MANY, "Manage pcs daemon."),
    ("host", MANY, "Manage hosts known to pcs/pcsd."),
    ("node", ONE, "Manage cluster nodes."),
    ("alert", ONE, "Manage pacemaker alerts."),
    ("client", ONE, "Manage pcsd client configuration."),
    ("dr", ONE, "Manage disaster recovery configuration."),
    ("tag", ONE, "Manage pacemaker tags."),
    ("cib", ONE, "Manage the Cluster Information Base (CIB)."),
];

/// With this synopsis, the usage repeats the words that were given.
const MANY: &str = "[commands]...";
const ONE: &str = "<command>";

/// The default subcommands.
const DEFAULTS: &[(&str, &str)] = &[
    ("resource", "resource status"),
    ("resource show", "resource status"),
    ("stonith show", "stonith status"),
    ("stonith", "stonith status"),
    ("constraint", "constraint config"),
    ("constraint location", "constraint location config"),
    ("constraint order", "constraint order config"),
    ("constraint colocation", "constraint colocation config"),
    ("constraint ticket", "constraint ticket config"),
    ("property", "property config"),
    ("status", "status status"),
    ("config", "config show"),
    ("resource failcount", "resource failcount show"),
    ("resource defaults", "resource defaults config"),
    ("resource op defaults", "resource op defaults config"),
    ("stonith level", "stonith level config"),
    ("stonith history", "stonith history show"),
    ("cluster config", "cluster config show"),
    ("config checkpoint", "config checkpoint list"),
    ("quorum", "quorum config"),
    ("acl", "acl config"),
    ("alert", "alert config"),
    ("tag", "tag config"),
];

/// Commands of older versions, with their replacements.
const OLD: &[(&str, &str)] = &[
    ("cluster standby", "node standby"),
    ("cluster unstandby", "node unstandby"),
    ("resource master", "resource promotable"),
    ("resource show", "resource config"),
    ("stonith show", "stonith config"),
];

/// Commands of older versions that have no direct replacement.
const REMOVED: &[&[&str]] = &[&["constraint", "rule"]];

/// Prefixes that are aliases. The table has only the second form.
const SHARED: &[(&str, &str)] = &[
    ("stonith defaults", "resource defaults"),
    ("stonith op defaults", "resource op defaults"),
    ("stonith failcount", "resource failcount"),
    ("stonith description", "cib element description"),
    ("resource description", "cib element description"),
    ("resource failcount reset", "resource cleanup"),
];

/// Older spellings, which work but are omitted from usage texts and completion.
const HIDDEN: &[&str] = &[
    "constraint list",
    "constraint show",
    "constraint colocation show",
    "constraint location show",
    "constraint order show",
    "constraint ticket show",
    "property get_cluster_properties_definition",
    "property list",
    "property show",
    "resource defaults",
    "resource op defaults",
];

const WIDTH: usize = 80;

fn commands() -> impl Iterator<Item = &'static Command> {
    cmd::TABLES.iter().flat_map(|table| table.iter())
}

/// Runs the command that the words name.
///
/// # Errors
/// The command's failure. An unknown command shows the usage of the nearest topic and exits with status 1.
pub fn run(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let Some(first) = words.first() else {
        context.error_text(&main_usage());
        return Err(Failure::Exit(1));
    };
    if first == "help" {
        context.output(main_usage());
        return Ok(());
    }
    if let Some(at) = words.iter().take(3).position(|w| w == "help")
        && at > 0
        && TOPICS.iter().any(|(topic, ..)| topic == first)
    {
        let path: Vec<&str> =
            words.iter().enumerate().filter(|(i, _)| *i != at).map(|(_, w)| w.as_str()).collect();
        context.output(help(&path));
        return Ok(());
    }
    let reordered = master_as_promotable(context, words);
    let words = reordered.as_deref().unwrap_or(words);
    match find(words) {
        Some((command, used)) => check_options(context, command)
            .and_then(|()| run_command(context, command, words.get(used..).unwrap_or_default()))
            .map(|()| warn_of_unread_options(context))
            .map_err(|failure| explain(context, failure, words.get(..used).unwrap_or_default())),
        None => Err(unknown(context, words)),
    }
}

/// pcs 0.9 takes the id of the new clone before the resource: `resource master [<clone id>] <resource id>`. The order of
/// `resource promotable` is accepted too, if the first id is that of a resource.
fn master_as_promotable(context: &mut Context<'_>, words: &[String]) -> Option<Vec<String>> {
    let [topic, command, first, rest @ ..] = words else { return None };
    if topic != "resource" || command != "master" {
        return None;
    }

    let mut words = words.to_vec();
    if !rest.first().is_some_and(|second| is_clone_id(second)) {
        words.insert(3, master_id(first));
    } else if cib_model::find::resource(&context.load().ok()?, first).is_none() {
        words.swap(2, 3);
    }
    Some(words)
}

/// The command with exactly this path in the table.
pub fn command(path: &str) -> Option<&'static Command> {
    commands().find(|command| command.path == path)
}

/// The command that a command line names.
pub(crate) fn command_in(arguments: &[String]) -> Option<&'static Command> {
    let (_, words) = crate::options::split(arguments, &mut crate::report::Kept::default()).ok()?;
    find(&words).map(|(command, _)| command)
}

/// Refuses arguments for a command that takes none, because it would then do more than the user asked for.
fn run_command(context: &mut Context<'_>, command: &Command, words: &[String]) -> Outcome {
    if !words.is_empty() && word_counts(command.synopsis).1 == Some(0) {
        return Err(Failure::USAGE);
    }
    context.command = command.path;
    (command.run)(context, words)
}

/// The minimum and maximum number of arguments in a synopsis. `None` means unlimited.
fn word_counts(synopsis: &str) -> (usize, Option<usize>) {
    let (mut least, mut most, mut depth, mut word) = (0, Some(0), 0usize, String::new());
    // Whether there are several words in these brackets.
    let (mut in_name, mut several) = (false, false);
    for c in synopsis.chars().chain([' ']) {
        match c {
            '<' => in_name = true,
            '>' => in_name = false,
            '[' | '(' => depth += 1,
            ']' | ')' => depth = depth.saturating_sub(1),
            ' ' if depth == 0 && !in_name => {
                let is_choice = word.contains(" | ");
                let is_option = word.trim_start_matches('[').starts_with('-') && !is_choice;
                if !word.is_empty() && !is_option {
                    least += usize::from(!word.starts_with('['));
                    let many = several || is_choice || word.contains("...");
                    most = if many { None } else { most.map(|n| n + 1) };
                }
                word.clear();
                several = false;
                continue;
            }
            ' ' if !in_name => several = true,
            _ => {}
        }
        word.push(c);
    }
    (least, most)
}

/// The command with the longest matching path, and the length of that path.
fn find(words: &[String]) -> Option<(&'static Command, usize)> {
    for length in (1..=words.len().min(5)).rev() {
        let path = shared(&words.get(..length)?.join(" "));
        if length == words.len()
            && let Some((_, target)) = DEFAULTS.iter().find(|(from, _)| *from == path)
        {
            return commands().find(|c| c.path == *target).map(|c| (c, length));
        }
        let path = OLD.iter().find(|(old, _)| *old == path).map_or(path.as_str(), |(_, today)| today);
        if let Some(command) = commands().find(|c| c.path == path) {
            return Some((command, length));
        }
    }
    None
}

/// Resolves the aliases in [`SHARED`].
fn shared(path: &str) -> String {
    let found = SHARED.iter().find_map(|(from, to)| {
        path.strip_prefix(from)
            .filter(|rest| rest.is_empty() || rest.starts_with(' '))
            .map(|rest| format!("{to}{rest}"))
    });
    found.unwrap_or_else(|| path.to_string())
}

fn check_options(context: &Context<'_>, command: &Command) -> Outcome {
    let mut wrong: Vec<&str> = context
        .options
        .names()
        .filter(|name| !command.options.contains(name) && !ALWAYS.contains(name))
        .collect();
    wrong.sort_unstable();
    if wrong.is_empty() {
        return Ok(());
    }
    Err(Failure::unsupported(&wrong, None))
}

/// Some options apply only to some forms of their command, and some are accepted only because earlier versions did.
fn warn_of_unread_options(context: &mut Context<'_>) {
    // The CIB file is opened before the command runs, and credentials are read only if a host asks for them.
    let is_exempt = |name: &&str| ["-f", "-u", "-p"].contains(name) || ALWAYS.contains(name);
    let unread = context.options.unread().filter(|name| !is_exempt(name));
    for name in admin::report::strings(unread) {
        context.warn_of_no_effect(&name);
    }
}

/// The hint for syntax of older versions.
pub const CHANGED: &str = "Syntax has changed from previous version. See 'man pcs' -> Changes in pcs-0.12.";

/// Options every command takes.
const ALWAYS: &[&str] = &["--debug", crate::dry_run::OPTION, "--request-timeout", "--corosync_conf"];

/// Prints a syntax error with the command's usage.
fn explain(context: &mut Context<'_>, failure: Failure, words: &[String]) -> Failure {
    let Failure::Usage { message, hint } = failure else { return failure };
    let with_usage = message.is_none();
    if let Some(message) = message {
        context.message(Message::Error(message));
    }
    if let Some(hint) = hint {
        context.message(Message::Info(format!("Hint: {hint}")));
    }
    if with_usage {
        let (topic, rest) = words.split_first().map_or(("", &[][..]), |(topic, rest)| (topic.as_str(), rest));
        context.error_text(&usage(topic, Some(&rest.join(" "))));
    }
    Failure::Exit(1)
}

/// Handles an unknown command: suggests a similar one, or shows the usage of the longest known prefix.
fn unknown(context: &mut Context<'_>, words: &[String]) -> Failure {
    let path: Vec<&str> = words.iter().map(String::as_str).collect();
    if REMOVED.iter().any(|gone| path.starts_with(gone)) {
        return Failure::error("This command has been removed. See 'man pcs' -> Changes in pcs-0.12.");
    }
    if let Some(text) = meant(&path) {
        return Failure::Error(text);
    }
    let depth = known_words(&path);
    if context.sink.is_for_people() {
        return Failure::Error(choices(words, depth));
    }
    let text = match path.split_first() {
        Some((topic, [])) if depth == 1 => usage(topic, None),
        Some((topic, rest)) if depth > 0 => {
            let known = rest.get(..depth - 1).unwrap_or_default().join(" ");
            // A trailing space marks where a subcommand was expected.
            let end = if rest.len() >= depth && !known.is_empty() { " " } else { "" };
            usage(topic, Some(&format!("{known}{end}")))
        }
        _ => main_usage(),
    };
    context.error_text(&text);
    Failure::Exit(1)
}

/// One line with the subcommands of the known prefix.
fn choices(words: &[String], depth: usize) -> String {
    let (known, rest) = words.split_at(depth);
    let lead = format!("pcs {}", known.join(" "));
    let lead = lead.trim_end();
    let wrong = rest.first().map_or(String::new(), |word| format!("'{word}' is not a command; "));
    format!("{wrong}'{lead}' takes {}. More: {lead} --help", next_words(known, false).join(", "))
}

/// The length of the longest known prefix.
fn known_words(path: &[&str]) -> usize {
    (1..=path.len()).take_while(|n| is_prefix(&path.get(..*n).unwrap_or_default().join(" "))).count()
}

/// The error that names the unknown word and a similar command.
fn meant(path: &[&str]) -> Option<String> {
    let known = path.get(..known_words(path))?;
    let wrong = path.get(known.len())?;
    let lead = ["pcs"].iter().chain(known).copied().collect::<Vec<_>>().join(" ");
    let next = commands().filter_map(|c| {
        let mut parts = c.path.split(' ');
        known.iter().all(|w| parts.next() == Some(*w)).then(|| parts.next()).flatten()
    });
    let near = base::nearest(wrong, next)?;
    Some(format!("'{wrong}' is not a command of '{lead}', did you mean '{lead} {near}'?"))
}

/// The words that may come next: subcommands, or the options of the named command.
pub fn next_words(before: &[String], with_options: bool) -> Vec<String> {
    if with_options {
        let found = find(before).map(|(command, _)| command.options).unwrap_or_default();
        return found.iter().chain(ALWAYS).map(|name| (*name).to_string()).collect();
    }
    let next = |path: &str| {
        let mut words = path.split(' ');
        before
            .iter()
            .all(|word| words.next() == Some(word))
            .then(|| words.next().map(str::to_string))
            .flatten()
    };
    let shared = SHARED.iter().flat_map(|(from, to)| {
        let below =
            commands().filter_map(move |command| Some(format!("{from}{}", command.path.strip_prefix(to)?)));
        below.chain([(*from).to_string()])
    });
    let shown =
        commands().filter(|command| !HIDDEN.contains(&command.path)).map(|command| command.path.to_string());
    shown.chain(shared).filter_map(|path| next(&path)).collect()
}

fn is_prefix(path: &str) -> bool {
    let path = shared(path);
    let begins = |full: &str| {
        full.strip_prefix(path.as_str()).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '))
    };
    commands().any(|c| begins(c.path)) || SHARED.iter().any(|(from, _)| begins(from))
}

/// What `help` shows for these words.
pub fn help(path: &[&str]) -> String {
    match path.split_first() {
        Some((topic, [])) => usage(topic, None),
        Some((topic, rest)) => usage(topic, Some(&rest.join(" "))),
        None => main_usage(),
    }
}

/// A command as the usage shows it, without its topic. A default subcommand is in brackets.
fn shown(command: &Command) -> String {
    let path = command.path.split_once(' ').map_or("", |(_, rest)| rest);
    let parent = command.path.rsplit_once(' ').map_or("", |(parent, _)| parent);
    if !DEFAULTS.contains(&(parent, command.path)) {
        return path.to_string();
    }
    match path.rsplit_once(' ') {
        Some((parent, last)) => format!("{parent} [{last}]"),
        None => format!("[{path}]"),
    }
}

/// The commands of a topic, each with its usage form and its path after the topic.
fn of_topic(topic: &str) -> Vec<(String, String, &'static Command)> {
    let mut all = Vec::new();
    for command in commands().filter(|command| !HIDDEN.contains(&command.path)) {
        let (own, rest) = command.path.split_once(' ').unwrap_or((command.path, ""));
        if own == topic {
            all.push((shown(command), rest.to_string(), command));
        }
        for (from, to) in SHARED.iter().filter(|(from, _)| from.split(' ').next() == Some(topic)) {
            let target = to.split_once(' ').map_or("", |(_, rest)| rest);
            let place = from.split_once(' ').map_or("", |(_, rest)| rest);
            let inside = |text: &str| {
                let rest = text.strip_prefix(target)?;
                (rest.is_empty() || rest.starts_with(' ')).then(|| format!("{place}{rest}"))
            };
            if to.split(' ').next() == Some(own)
                && !place.ends_with("reset")
                && let (Some(shown), Some(rest)) = (inside(&shown(command)), inside(rest))
            {
                all.push((shown, rest, command));
            }
        }
    }
    all
}

/// Usage of a topic: of all its commands, or of those that begin with these words.
pub fn usage(topic: &str, words: Option<&str>) -> String {
    let Some((_, form, about)) = TOPICS.iter().find(|(name, ..)| *name == topic) else { return main_usage() };
    let commands = of_topic(topic);
    let mut wanted = words.unwrap_or_default();
    // The usage does not list commands of older versions.
    let is_wanted =
        |shown: &str, path: &str, wanted: &str| shown.starts_with(wanted) || path == wanted.trim_end();
    while !wanted.is_empty() && !commands.iter().any(|(shown, path, _)| is_wanted(shown, path, wanted)) {
        wanted = wanted.trim_end().rsplit_once(' ').map_or("", |(parent, _)| parent);
    }
    let words = words.map(|words| if wanted.is_empty() { "" } else { words });
    let mut text = match words {
        Some(words) if *form == MANY => format!("\nUsage: pcs {topic} {words}...\n"),
        Some(_) => format!("\nUsage: pcs {topic} {form}\n"),
        None => format!("\nUsage: pcs {topic} {form}\n{about}\n\nCommands:\n"),
    };
    for (shown, _, command) in commands.iter().filter(|(shown, path, _)| is_wanted(shown, path, wanted)) {
        let head = format!("{shown} {}", command.synopsis);
        text.push_str(&wrap(head.trim(), 4, (5 + shown.len()).min(16)));
        text.push_str(&wrap(command.about, 8, 8));
        text.push('\n');
    }
    text.truncate(text.trim_end().len());
    text.push('\n');
    text
}

/// The usage of the program itself.
pub fn main_usage() -> String {
    let mut text = String::from(
        "\nUsage: pcs [-f file] [-h] [commands]...\nControl and configure pacemaker and corosync.\n\nOptions:\n",
    );
    for (name, about) in [
        ("-h, --help", "Show this text, or the usage of the given command."),
        ("-f file", "Read and modify a CIB file instead of the live cluster."),
        ("--debug", "Show requests to other nodes and external commands."),
        (
            crate::dry_run::OPTION,
            "Validate the command and show what it would do, without changing anything.",
        ),
        ("--version", "Print the version."),
        ("--request-timeout", "Timeout in seconds for each request to another node. Default is 60s."),
        (
            "--force",
            "Override checks that would stop the command. The effect depends on the command; use it \
             only if you understand why the check fails.",
        ),
    ] {
        let body = wrap(about, 23, 23);
        let lead = format!("    {name:<18} ");
        text.push_str(&lead);
        text.push_str(body.trim_start());
    }
    text.push_str("\nCommands:\n");
    for (topic, _, about) in TOPICS {
        text.push_str(&format!("    {topic:<11} {about}\n"));
    }
    text.push_str("\nTo diagnose a problem, run relevo why RESOURCE, relevo events or relevo doctor.\n");
    text
}

/// Breaks a text into lines of at most 80 columns, with these indents for the first and the next lines.
pub fn wrap(text: &str, first: usize, next: usize) -> String {
    wrap_to(text, WIDTH - 1, first, next)
}

/// Like [`wrap`], for another width. A longer word is not broken.
pub fn wrap_to(text: &str, width: usize, first: usize, next: usize) -> String {
    let mut out = String::new();
    for paragraph in text.split('\n') {
        let mut line = " ".repeat(first);
        let mut empty = true;
        for word in paragraph.split_whitespace() {
            if !empty && line.chars().count() + 1 + word.chars().count() > width {
                out.push_str(line.trim_end());
                out.push('\n');
                line = " ".repeat(next);
                empty = true;
            }
            if !empty {
                line.push(' ');
            }
            line.push_str(word);
            empty = false;
        }
        out.push_str(line.trim_end());
        out.push('\n');
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_a_known_topic_and_a_unique_path() {
        let mut paths: Vec<&str> = commands().map(|c| c.path).collect();
        for path in &paths {
            let topic = path.split(' ').next().unwrap_or_default();
            assert!(TOPICS.iter().any(|(t, ..)| *t == topic), "{path}");
        }
        let count = paths.len();
        paths.sort_unstable();
        paths.dedup();
        assert_eq!(paths.len(), count);
    }

    #[test]
    fn a_misspelt_command_gets_one_line() {
        let said = |line: &str| meant(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(
            said("resource craete A Dummy").as_deref(),
            Some("'craete' is not a command of 'pcs resource', did you mean 'pcs resource create'?")
        );
        assert_eq!(
            said("resorce").as_deref(),
            Some("'resorce' is not a command of 'pcs', did you mean 'pcs resource'?")
        );
        assert_eq!(said("resource xyzzy"), None);
    }

    #[test]
    fn a_synopsis_counts_words() {
        for (synopsis, counts) in [
            ("", (0, Some(0))),
            ("[--full] [--wait[=<n>]]", (0, Some(0))),
            ("<old name> <new name> [--skip-offline]", (2, Some(2))),
            ("<ticket> [<site address>]", (1, Some(2))),
            ("<stonith id>...", (1, None)),
            ("[<host>]...", (0, None)),
            ("[scope=<scope> | --config]", (0, None)),
        ] {
            assert_eq!(word_counts(synopsis), counts, "{synopsis}");
        }
    }

    #[test]
    fn usage_names_what_begins_with_the_words() {
        let first = |topic: &str, words: &str| {
            usage(topic, Some(words)).lines().nth(1).map(str::to_string).unwrap_or_default()
        };
        assert_eq!(first("resource", "op add"), "Usage: pcs resource op add...");
        assert_eq!(first("tag", "create"), "Usage: pcs tag <command>");
        assert!(usage("stonith", Some("op defaults set create")).contains("\n    op defaults set create"));
        assert!(!usage("resource", Some("op add")).contains("\n    create"));
    }

    #[test]
    fn defaults_name_commands() {
        for (_, target) in DEFAULTS.iter().chain(OLD).chain(SHARED) {
            assert!(is_prefix(target), "{target}");
        }
    }

    #[test]
    fn usage_lines_fit_the_screen() {
        for (topic, ..) in TOPICS {
            assert!(usage(topic, None).lines().all(|line| line.len() <= WIDTH), "{topic}");
        }
    }
}
