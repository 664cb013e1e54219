//! The levels, the prompt, and the dispatch of commands.

use std::io::{BufRead, IsTerminal, Write};

use admin::client_store::ClientStore;
use pacemaker_client::{Cib, Place};
use scheduler::{Cluster, Options};
use status::{Outside, Sections, Show, tree};
use xml::Document;

use crate::Error;
use crate::configure;
use crate::input::{Input, logical_line, split};
use crate::unsupported;

/// The client name under which changes are recorded.
pub(crate) const CLIENT: &str = "crmsh";

/// Levels below the top, with their commands; those of the configure level are in [`configure::WORDS`] too.
const LEVELS: &[(&str, &[&str])] = &[
    (
        "configure",
        &[
            "show",
            "edit",
            "load",
            "save",
            "commit",
            "verify",
            "simulate",
            "refresh",
            "erase",
            "get_property",
            "cib",
        ],
    ),
    (
        "resource",
        &[
            "status",
            "list",
            "start",
            "stop",
            "restart",
            "move",
            "ban",
            "clear",
            "cleanup",
            "refresh",
            "manage",
            "unmanage",
            "promote",
            "demote",
            "meta",
            "param",
            "locate",
            "constraints",
            "maintenance",
            "wait",
            "fail",
            "failcount",
            "operations",
            "scores",
            "secret",
            "trace",
            "untrace",
            "utilization",
        ],
    ),
    (
        "node",
        &[
            "show",
            "list",
            "status",
            "standby",
            "online",
            "maintenance",
            "ready",
            "attribute",
            "status-attr",
            "utilization",
            "delete",
            "server",
            "fence",
            "clearstate",
        ],
    ),
    ("maintenance", &["on", "off", "action"]),
    ("cluster", &["status", "start", "stop", "restart", "enable", "disable", "wait_for_startup"]),
    ("site", &["ticket"]),
    ("ra", &["list", "classes", "providers", "info", "meta"]),
    ("cib", &["new", "use", "list", "delete", "reset", "commit", "diff"]),
    ("corosync", &["status", "show", "reload"]),
];

/// The arguments of `status`, each with the corresponding option of `crm_mon`.
const STATUS_OPTIONS: &[(&str, &str)] = &[
    ("bynode", "-n"),
    ("inactive", "-r"),
    ("ops", "-o"),
    ("timing", "-t"),
    ("failcounts", "-f"),
    ("verbose", "-V"),
    ("quiet", "-Q"),
    ("html", "--output-as=html"),
    ("xml", "--output-as=xml"),
    ("simple", "-s"),
    ("tickets", "-c"),
    ("noheaders", "-D"),
    ("detail", "-R"),
    ("brief", "-b"),
    ("full", "-ncrft"),
];

const TOP: &[&str] = &["status", "verify", "report"];
const GLOBAL_COMMANDS: &[&str] = &["help", "up", "cd", "back", "end", "ls", "quit", "exit", "bye"];

/// The state of a session.
pub struct Shell {
    level: Option<&'static str>,
    host: String,
    /// Changes of the configure level, collected until `commit`: as loaded, and as changed.
    pub(crate) pending: Option<(Document, Document)>,
    pub(crate) force: bool,
    /// Whether a user types the commands, and can be asked about uncommitted changes.
    pub(crate) interactive: bool,
    /// The configuration that all commands work on.
    pub(crate) place: Place,
}

impl std::fmt::Debug for Shell {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Shell").field("level", &self.level).finish_non_exhaustive()
    }
}

/// What the shell does after a command.
enum Next {
    Go,
    Quit,
}

type Step = Result<Next, Error>;

pub(crate) fn say(text: &str) {
    sys::outln!("{}", text.trim_end_matches('\n'));
}

/// Prints a message with a severity prefix, which is coloured on a terminal.
fn log(word: &str, colour: u8, text: &str) {
    let stderr = std::io::stderr();
    let _ = if stderr.is_terminal() {
        writeln!(stderr.lock(), "\u{1b}[{colour}m{word}\u{1b}[0m: {text}")
    } else {
        writeln!(stderr.lock(), "{word}: {text}")
    };
}

/// Prints an error.
pub fn error(text: &(impl ToString + ?Sized)) {
    log("ERROR", 31, &text.to_string());
}

pub(crate) fn warn(text: &(impl ToString + ?Sized)) {
    log("WARNING", 33, &text.to_string());
}

pub(crate) fn info(text: &str) {
    log("INFO", 32, text);
}

/// Asks until the answer is yes or no. The end of the input means no.
pub(crate) fn ask(question: &str) -> bool {
    loop {
        sys::out!("{question} (y/n)? ");
        let mut answer = String::new();
        if !std::io::stdin().lock().read_line(&mut answer).is_ok_and(|length| length > 0) {
            return false;
        }
        match answer.trim().to_ascii_lowercase().as_str() {
            "y" | "yes" => return true,
            "n" | "no" => return false,
            _ => {}
        }
    }
}

impl Shell {
    /// Whether the user agrees: always with `--force`, and never without a terminal.
    pub(crate) fn confirms(&self, question: &str) -> bool {
        if self.force {
            info(&format!("{question}? [YES]"));
        }
        self.force || (std::io::stdin().is_terminal() && ask(question))
    }

    pub fn new(force: bool, place: Place) -> Shell {
        let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
        Shell { level: None, host: host.trim().to_string(), pending: None, force, interactive: false, place }
    }

    /// Whether these words only name a level: its commands are then read from standard input.
    pub fn is_level(words: &[String]) -> bool {
        matches!(words, [word] if LEVELS.iter().any(|(name, _)| name == word))
    }

    /// Runs one command given on the command line; changes are committed at once.
    pub fn run_once(&mut self, words: &[String]) -> i32 {
        let before = self.place.shadow_name().map(str::to_string);
        let result = self.execute(words).and_then(|_| self.commit(false));
        match result {
            Ok(()) => {
                self.print_shadow_hint(before.as_deref());
                0
            }
            Err(failure) => {
                error(&failure);
                1
            }
        }
    }

    /// The choice of a shadow CIB ends with the process, so a user who made it in a single command is told how to keep it.
    fn print_shadow_hint(&self, before: Option<&str>) {
        match self.place.shadow_name() {
            now if now == before => {}
            Some(name) => info(&format!("to use it in the next commands: export CIB_shadow={name}")),
            None => info("to use the live configuration in the next commands: unset CIB_shadow"),
        }
    }

    /// Enters a level, if one is named.
    pub fn enter_level(&mut self, words: &[String]) -> i32 {
        match words.first().map(|level| self.enter(level)) {
            None | Some(Ok(_)) => 0,
            Some(Err(failure)) => {
                error(&failure);
                1
            }
        }
    }

    /// Reads commands until the end of the input. Without a prompt, the first failure ends the script and discards its
    /// uncommitted changes.
    pub fn run_lines(&mut self, mut input: Input, prompt: bool) -> i32 {
        self.interactive = prompt;
        let mut status = 0;
        loop {
            if prompt {
                let level = self.level.unwrap_or_default();
                let place =
                    self.place.shadow_name().unwrap_or(if self.place.is_live() { "live" } else { "file" });
                sys::out!("crm({place}/{}){level}# ", self.host);
            }
            let line = match logical_line(&mut input) {
                Ok(Some(line)) => line,
                Ok(None) => break,
                Err(failure) => {
                    error(&failure);
                    return 1;
                }
            };
            match split(&line).and_then(|words| self.execute(&words)) {
                Ok(Next::Go) => {}
                Ok(Next::Quit) => break,
                Err(failure) => {
                    error(&failure);
                    status = 1;
                    if !prompt {
                        return status;
                    }
                }
            }
        }
        if let Err(failure) = self.leave_configure() {
            error(&failure);
            status = 1;
        }
        status
    }

    fn execute(&mut self, words: &[String]) -> Step {
        let words = &expand_abbreviations(self.level, words);
        let Some(first) = words.first() else { return Ok(Next::Go) };
        match first.as_str() {
            "quit" | "exit" | "bye" => return Ok(Next::Quit),
            "up" | "back" | "end" => {
                self.leave_configure()?;
                self.level = None;
                return Ok(Next::Go);
            }
            "cd" => {
                let target = words.get(1).map_or("..", String::as_str);
                if target == ".." {
                    self.leave_configure()?;
                    self.level = None;
                    return Ok(Next::Go);
                }
                return self.enter(target);
            }
            "help" | "?" => {
                say(&self.help(words.get(1).map(String::as_str)));
                return Ok(Next::Go);
            }
            "ls" => {
                say(&self.names().join("\n"));
                return Ok(Next::Go);
            }
            _ => {}
        }
        if self.level.is_none() && LEVELS.iter().any(|(name, _)| name == first) {
            return match words.get(1..) {
                Some(rest) if !rest.is_empty() => {
                    let level = LEVELS.iter().map(|(n, _)| *n).find(|n| n == first);
                    // A command with a level prefix leaves that level again, because the next command may switch to another
                    // CIB.
                    let next = self.command(level, rest)?;
                    self.leave_configure().map(|()| next)
                }
                _ => self.enter(first),
            };
        }
        self.command(self.level, words)
    }

    fn enter(&mut self, name: &str) -> Step {
        let Some((level, _)) = LEVELS.iter().find(|(n, _)| *n == name) else {
            return Err(Error::NoSuchCommand {
                kind: "level",
                name: name.into(),
                near: nearest(name, self.names()),
            });
        };
        self.level = Some(level);
        Ok(Next::Go)
    }

    fn names(&self) -> Vec<&'static str> {
        let mut own = match self.level {
            None => TOP.iter().chain(LEVELS.iter().map(|(n, _)| n)).copied().collect::<Vec<_>>(),
            Some(level) => commands(level),
        };
        own.extend(GLOBAL_COMMANDS);
        own
    }

    fn help(&self, topic: Option<&str>) -> String {
        if let Some((name, _)) = topic.and_then(|t| LEVELS.iter().find(|(n, _)| *n == t)) {
            return format!("Level {name}: {}", commands(name).join(", "));
        }
        let place = self.level.unwrap_or("top");
        format!(
            "Commands at the {place} level: {}\nA level's name enters it, 'up' leaves it, 'quit' ends.",
            self.names().join(", ")
        )
    }

    fn command(&mut self, level: Option<&'static str>, words: &[String]) -> Step {
        let (verb, rest) = words.split_first().ok_or_else(|| Error::invalid("nothing to do"))?;
        let verb = verb.as_str();
        if level == Some("configure") && verb == "cib" && !rest.is_empty() {
            // crmsh also has the `cib` level below `configure`, and the Ansible role ha_cluster uses it there.
            self.leave_configure()?;
            return self.command(Some("cib"), rest);
        }
        crate::arity::check(level, verb, rest)?;
        let done = match level {
            None => self.top(verb, rest),
            Some("configure") => self.configure(verb, words),
            Some(level) if let Some(done) = self.attributes(level, verb, rest) => Some(done),
            Some("resource") => self.resource(verb, rest),
            Some("node") => self.node(verb, rest),
            Some("maintenance") => self.maintenance(verb, rest),
            Some("site") => self.site(verb, rest),
            Some("cluster") => self.cluster(verb, rest),
            Some("ra") => self.ra(verb, rest),
            Some("cib") => self.shadow(verb, rest),
            Some("corosync") => self.corosync(verb),
            Some(_) => None,
        };
        match done {
            Some(result) => result.map(|()| Next::Go),
            None if let Some(error) = unsupported::check(level, verb) => Err(error),
            None => {
                let place = level.map(|l| format!("{l}.")).unwrap_or_default();
                let near = nearest(verb, level.map_or_else(|| self.names(), commands));
                Err(Error::NoSuchCommand { kind: "command", name: format!("{place}{verb}"), near })
            }
        }
    }

    pub(crate) fn cib(&self) -> Result<Cib, Error> {
        Cib::open(CLIENT, &self.place).map_err(|error| match error {
            pacemaker_client::Error::NotConnected => Error::NotRunning,
            other => Error::at("Could not connect to the CIB", other),
        })
    }

    /// A connection on which operations of [`admin`] can run.
    pub(crate) fn store(&self) -> Result<ClientStore, Error> {
        Ok(ClientStore::new(self.cib()?, self.place.clone()))
    }

    pub(crate) fn load(&self) -> Result<(Cib, Document), Error> {
        let mut cib = self.cib()?;
        let doc = cib.query(None, 0)?;
        Ok((cib, doc))
    }

    /// Loads the CIB, changes it, and saves it immediately.
    pub(crate) fn change(
        &self,
        change: impl FnOnce(&mut Document) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let (mut cib, before) = self.load()?;
        let mut after = before.clone();
        change(&mut after)?;
        cib.apply(&before, &after).map_err(|e| Error::request("could not change the configuration", e))
    }

    fn top(&mut self, verb: &str, words: &[String]) -> Option<Result<(), Error>> {
        match verb {
            "status" if !words.is_empty() => Some(self.status_with(words)),
            "status" => Some(self.status(true)),
            "verify" => Some(self.verify()),
            "report" => Some(self.run("crm_report", &words.iter().map(String::as_str).collect::<Vec<_>>())),
            _ => None,
        }
    }

    /// Runs `crm_mon` with the options that the arguments stand for.
    fn status_with(&self, words: &[String]) -> Result<(), Error> {
        let mut options = vec!["-1"];
        for word in words {
            let known = STATUS_OPTIONS.iter().find(|(name, _)| name == word);
            options.push(match known {
                Some((_, option)) => option,
                None if word.starts_with('-') => word,
                None => return Err(Error::syntax(format!("status takes no '{word}'"))),
            });
        }
        self.run("crm_mon", &options)
    }

    fn status(&self, full: bool) -> Result<(), Error> {
        let overview = pacemaker_client::overview(CLIENT, &self.place).map_err(|e| {
            Error::invalid(format!("crm_mon (rc={}): Connection to cluster failed: {e}", e.exit().0))
        })?;
        let mut cluster = unpack(&overview.cib);
        let mut text = String::new();
        if full && let Some(manager) = &overview.manager {
            let seen = jiff::Timestamp::from_second(manager.last_good_s)
                .map(|t| t.strftime("%Y-%m-%d %H:%M:%SZ").to_string())
                .unwrap_or_default();
            text = format!("Status of pacemakerd: '{}' (last updated {seen})\n", manager.state_text());
        }
        // As `crm_mon` does, warn about nodes that could not be fenced and about pending fencing.
        if full && overview.manager.is_some() && cluster.config.fencing_enabled {
            let ask = || status::fencing::known(overview.fence_history(CLIENT));
            status::notices(&cluster, ask).iter().for_each(|notice| warn(&notice.to_string()));
        }
        let mut show = Show::default();
        (show.inactive, show.pending) = (true, true);
        let sections = if full { Sections::MON } else { Sections { nodes: false, ..Sections::SHORT } };
        let fencing = if full { status::fencing::known(overview.fence_history(CLIENT)) } else { None };
        let outside = Outside { fencing, ..Outside::default() };
        text.push_str(&tree::text(&status::sections(&mut cluster, &show, &sections, &outside)));
        say(&text);
        if full {
            say("");
        }
        Ok(())
    }
}

pub(crate) fn scheduler_options() -> Options {
    let zone = base::iso8601::Zone::Local(sys::clock::utc_offset_s);
    Options { now_s: sys::clock::now_s(), zone, ..Options::default() }
}

pub(crate) fn unpack(doc: &Document) -> Cluster {
    Cluster::unpack(doc, &scheduler_options())
}

/// Expands abbreviated commands: `crm conf sh` becomes `crm configure show`. A prefix of several crmsh commands is left as
/// it is.
pub fn expand_abbreviations(level: Option<&str>, words: &[String]) -> Vec<String> {
    let mut words = words.to_vec();
    let Some(first) = words.first_mut() else { return words };
    let own: Vec<&str> = match level {
        None => TOP.iter().chain(LEVELS.iter().map(|(name, _)| name)).copied().collect(),
        Some(level) => commands(level),
    };
    *first = complete_word(
        first,
        own.into_iter().chain(GLOBAL_COMMANDS.iter().copied()).chain(unsupported::words(level)),
    );
    let entered = LEVELS.iter().map(|(name, _)| *name).find(|name| level.is_none() && name == first);
    if let (Some(level), Some(second)) = (entered, words.get_mut(1)) {
        *second = complete_word(second, commands(level).into_iter().chain(unsupported::words(Some(level))));
    }
    words
}

/// The only known word with this prefix, or else the word itself.
fn complete_word(word: &str, known: impl Iterator<Item = &'static str>) -> String {
    let known: Vec<&str> = known.collect();
    let mut begun = known.iter().filter(|known| known.starts_with(word) && !word.is_empty());
    match (begun.next(), begun.next()) {
        (Some(one), None) if !known.contains(&word) => (*one).to_string(),
        _ => word.to_string(),
    }
}

/// Commands of a level.
fn commands(level: &str) -> Vec<&'static str> {
    let own = LEVELS.iter().find(|(name, _)| *name == level).map_or(Vec::new(), |(_, own)| own.to_vec());
    if level == "configure" { [own.as_slice(), configure::WORDS].concat() } else { own }
}

/// The word that was probably meant.
fn nearest(word: &str, known: Vec<&'static str>) -> Option<&'static str> {
    let begun = || known.iter().copied().find(|name| word.len() > 2 && name.starts_with(word));
    base::nearest(word, known.iter().copied()).or_else(begun)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_may_be_abbreviated() {
        let full = |level, line: &str| {
            expand_abbreviations(level, &line.split(' ').map(str::to_string).collect::<Vec<_>>()).join(" ")
        };
        assert_eq!(full(None, "conf sh sh"), "configure show sh");
        assert_eq!(full(None, "res cleanup res"), "resource cleanup res");
        assert_eq!(full(None, "stat"), "status");
        assert_eq!(full(Some("configure"), "prim A"), "primitive A");
        // These prefixes are ambiguous, in some cases with commands that only crmsh has.
        for (level, line) in
            [(None, "s"), (None, "c show"), (None, "resource st A"), (Some("configure"), "r")]
        {
            assert_eq!(full(level, line), line);
        }
    }

    #[test]
    fn a_script_changes_a_file() {
        let path = std::env::temp_dir().join(format!("relevo-crm-{}.xml", std::process::id()));
        let text = "<cib validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0'><configuration>\
                    <crm_config/><nodes><node id='1' uname='n1'/></nodes><resources/><constraints/></configuration><status/></cib>";
        std::fs::write(&path, text).unwrap();
        let mut shell = Shell::new(false, Place::File(path.clone()));
        let script = "configure\nprimitive A ocf:pacemaker:Dummy \\\n op monitor interval=10s\ncommit\nup\n\
                      resource stop A\nnode standby n1\n";
        let mut run = |text: &str| shell.run_lines(Input::Text(std::io::Cursor::new(text.into())), false);
        assert_eq!(run(script), 0);
        let saved = std::fs::read_to_string(&path).unwrap();
        assert!(
            saved.contains("value=\"Stopped\"") && saved.contains("name=\"standby\" value=\"on\""),
            "{saved}"
        );
        for wrong in [
            "configure erase nodes",
            "configure erase A",
            "configure primitive B ocf:pacemaker:Dummy params fake=<<EOF\nquit\nEOF",
            "resource promote A",
            "resource maintenance A maybe",
            "resource clear A n1 n2",
            "resource cleanup A n9",
            "node ready n1 n2",
            "node standby n1 soon",
            "node attribute n1 set a 1 2",
            "status everything",
            "verify A",
        ] {
            assert_eq!(run(&format!("{wrong}\n")), 1, "{wrong}");
        }
        assert_eq!(std::fs::read_to_string(&path).unwrap(), saved, "what is refused changes nothing");
        assert_eq!(run("resource stop B\n"), 1);
        assert_eq!(run("node standby n9\n"), 1);
        assert_eq!(run("nonsense\n"), 1);
        std::fs::remove_file(&path).unwrap();
    }

    #[test]
    fn changes_stay_with_the_configuration_that_they_were_made_to() {
        let file =
            |name: &str| std::env::temp_dir().join(format!("relevo-crm-{name}-{}.xml", std::process::id()));
        let paths = [file("first"), file("second")];
        let text = "<cib validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0'><configuration>\
                    <crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>";
        paths.iter().for_each(|path| std::fs::write(path, text).unwrap());
        let [first, second] = &paths;
        let mut shell = Shell::new(false, Place::File(first.clone()));
        let mut run = |text: &str| shell.run_lines(Input::Text(std::io::Cursor::new(text.into())), false);
        assert_eq!(run("configure property maintenance-mode=true\n"), 0);
        // Changes that are pending at the end of a script are committed to the CIB that they were made on.
        assert_eq!(run("configure\nproperty stop-all-resources=true\n"), 0);
        shell.place = Place::File(second.clone());
        let mut run = |text: &str| shell.run_lines(Input::Text(std::io::Cursor::new(text.into())), false);
        assert_eq!(run("up\n"), 0);
        let has = |path: &std::path::Path, what: &str| std::fs::read_to_string(path).unwrap().contains(what);
        assert!(has(first, "maintenance-mode") && has(first, "stop-all-resources"));
        assert!(!has(second, "maintenance-mode") && !has(second, "stop-all-resources"));
        paths.iter().for_each(|path| std::fs::remove_file(path).unwrap());
    }
}
