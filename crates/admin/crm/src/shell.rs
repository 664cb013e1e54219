//! The state of a session, and the dispatch of commands through the tables.

use admin::client_store::ClientStore;
use admin::remote::ssh::host_name;
use admin::store::Store;
use admin::{Env, EnvReport, Force, ForceFlag, Report, Severity};
use pacemaker_client::{Cib, Place};
use scheduler::ClusterState;
use xml::Document;

use crate::command::{Action, Command, Level};
use crate::configure::Batch;
use crate::input::{Input, counted_line, split};
use crate::levels::{self, ROOT};
use crate::output::{info, warn};
use crate::settings::{Key, Settings};
use crate::{Error, help};

/// The client name under which changes are recorded.
pub(crate) const CLIENT: &str = "crmsh";

/// The longest time that the shell waits for the cluster to become idle, in seconds.
const IDLE_TIMEOUT_S: u64 = 3600;

/// The state of a session.
pub struct Shell {
    /// The current level, preceded by its parents.
    pub(crate) levels: Vec<&'static Level>,
    /// Changes of the configure level, collected until `commit`: as loaded, and as changed.
    pub(crate) pending: Option<(Document, Document)>,
    /// The index of the pending configuration, while a script does nothing but add objects to it.
    pub(crate) batch: Option<Batch>,
    pub(crate) settings: Settings,
    /// The preference `core.force`, which `--force` sets.
    pub(crate) force: bool,
    pub(crate) answers_no: bool,
    pub(crate) reports_commits: bool,
    /// Whether a user types the commands, and can be asked about uncommitted changes.
    pub(crate) interactive: bool,
    pub(crate) is_script: bool,
    pub(crate) has_quit: bool,
    /// The configuration that all commands work on.
    pub(crate) place: Place,
    /// What the other levels keep between commands.
    pub(crate) state: levels::State,
}

impl std::fmt::Debug for Shell {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Shell").field("level", &self.level().name).finish_non_exhaustive()
    }
}

impl Shell {
    /// A session at the top level, with default preferences.
    pub fn new(force: bool, place: Place) -> Shell {
        Shell {
            levels: vec![&ROOT],
            pending: None,
            batch: None,
            settings: Settings::default(),
            force,
            answers_no: false,
            reports_commits: false,
            interactive: false,
            is_script: false,
            has_quit: false,
            place,
            state: levels::State::default(),
        }
    }

    /// Makes changed preferences take effect.
    pub(crate) fn apply_settings(&mut self) {
        self.force = self.settings.flag(Key::Force);
        crate::output::set_plain_messages(!self.settings.text(Key::Style).contains("color"));
    }

    /// The configuration with the uncommitted changes, if the configure level has loaded it.
    pub(crate) fn working_copy(&self) -> Option<&Document> {
        self.pending.as_ref().map(|(_, changed)| changed)
    }

    pub(crate) fn has_pending_changes(&self) -> bool {
        self.pending
            .as_ref()
            .is_some_and(|(loaded, changed)| !loaded.is_same(loaded.root(), changed, changed.root()))
    }

    pub(crate) fn discard_changes(&mut self) {
        (self.pending, self.batch) = (None, None);
    }

    /// Runs a command that has its own option `--force`.
    pub(crate) fn with_force<T>(&mut self, is_forced: bool, command: impl FnOnce(&mut Shell) -> T) -> T {
        let before = self.force;
        self.force |= is_forced;
        let result = command(self);
        self.force = before;
        result
    }

    /// Runs lines of the configure level in a session of their own, and commits them.
    pub(crate) fn configure_lines(&self, lines: &str) -> Result<(), Error> {
        let script = Input::Text(std::io::Cursor::new(format!("configure\n{lines}")));
        Shell::new(self.force, self.place.clone()).run_script(script)
    }

    pub(crate) fn level(&self) -> &'static Level {
        self.levels.last().copied().unwrap_or(&ROOT)
    }

    fn level_names(&self) -> Vec<&'static str> {
        self.levels.iter().skip(1).map(|level| level.name).collect()
    }

    pub(crate) fn prompt(&self) -> String {
        let place = self.place.shadow_name().unwrap_or(if self.place.is_live() { "live" } else { "file" });
        format!("crm({place}/{}){}# ", host_name(), self.level_names().join(" "))
    }

    /// Leaves the current level.
    pub(crate) fn up(&mut self) -> Result<(), Error> {
        if self.levels.len() > 1 {
            self.level().on_leave.map_or(Ok(()), |hook| hook(self))?;
            self.levels.pop();
        }
        Ok(())
    }

    /// Leaves all levels and ends the session.
    pub(crate) fn quit(&mut self) -> Result<(), Error> {
        while self.levels.len() > 1 {
            self.up()?;
        }
        self.has_quit = true;
        Ok(())
    }

    /// Runs the command in the program's arguments, or enters the level that they name.
    ///
    /// # Errors
    /// If the command fails.
    pub fn run_once(&mut self, words: &[String]) -> Result<(), Error> {
        let before = self.place.shadow_name().map(str::to_string);
        self.execute(words)?;
        // The choice of a shadow CIB ends with the process, so the user is told how to keep it.
        match self.place.shadow_name() {
            now if now == before.as_deref() => {}
            Some(name) => info(&format!("to use it in the next commands: export CIB_shadow={name}")),
            None => info("to use the live configuration in the next commands: unset CIB_shadow"),
        }
        Ok(())
    }

    /// Runs a script, and commits the changes that are pending at its end.
    ///
    /// # Errors
    /// The first failure ends the script and discards its uncommitted changes.
    pub fn run_script(&mut self, mut input: Input) -> Result<(), Error> {
        (self.is_script, self.has_quit) = (true, false);
        let result = self.run_input(&mut input).and_then(|()| self.quit());
        self.discard_changes();
        self.levels.truncate(1);
        result.and_then(|()| self.wait_if_requested())
    }

    /// Runs commands until the input ends or one of them fails.
    pub(crate) fn run_input(&mut self, input: &mut Input) -> Result<(), Error> {
        let mut count = 0;
        while !self.has_quit {
            let number = count + 1;
            let Some(line) = counted_line(input, &mut count)? else { break };
            let result = split(&line).map_err(Error::from).and_then(|words| self.execute(&words));
            result.map_err(|error| {
                if self.is_script { Error::at(format!("line {number}"), error) } else { error }
            })?;
        }
        Ok(())
    }

    /// Runs one line. Levels that precede a command are entered for that command only.
    fn execute(&mut self, words: &[String]) -> Result<(), Error> {
        let depth = self.levels.len();
        let resolved = self.resolve(words).inspect_err(|_| self.levels.truncate(depth))?;
        let Some((command, arguments)) = resolved else { return Ok(()) };
        let result = self.dispatch(command, arguments);
        if matches!(command.action, Action::Navigate(_)) && result.is_ok() {
            return Ok(());
        }
        let may_commit = self.levels.iter().skip(depth).any(|level| level.on_leave.is_some());
        let result = result.and_then(|()| self.return_to(depth));
        if result.is_err()
            && may_commit
            && self.levels.iter().take(depth).all(|level| level.on_leave.is_none())
        {
            self.discard_changes();
        }
        self.levels.truncate(depth);
        result?;
        if command.waits || may_commit { self.wait_if_requested() } else { Ok(()) }
    }

    /// Enters the levels that a line starts with, and returns the command that follows them, with its arguments.
    fn resolve<'w>(
        &mut self,
        mut words: &'w [String],
    ) -> Result<Option<(&'static Command, &'w [String])>, Error> {
        while let Some((first, rest)) = words.split_first() {
            let level = self.level();
            let command = level.find(first).ok_or_else(|| Error::NoSuchCommand {
                kind: "command",
                name: self.qualified(first),
                near: level.nearest(first),
            })?;
            match command.sublevel() {
                Some(sublevel) => self.levels.push(sublevel),
                None => return Ok(Some((command, rest))),
            }
            words = rest;
        }
        Ok(None)
    }

    fn qualified(&self, name: &str) -> String {
        [self.level_names().as_slice(), &[name]].concat().join(".")
    }

    fn dispatch(&mut self, command: &'static Command, arguments: &[String]) -> Result<(), Error> {
        let run = match command.action {
            Action::Run(run) | Action::Navigate(run) => run,
            Action::Refuse(alternative) => {
                return Err(Error::Unsupported { command: self.qualified(command.name()), alternative });
            }
            Action::Enter(_) => return Ok(()),
        };
        if matches!(arguments, [word] if word == "-h" || word == "--help") {
            return self.page(&help::of_command(command));
        }
        command.check_arity(arguments)?;
        if self.settings.skill() < command.skill {
            return Err(Error::SkillLevel {
                command: self.qualified(command.name()),
                required: command.skill,
            });
        }

        let result = run(self, arguments);
        admin::remote::ssh::close_connections();
        result.map_err(|error| if matches!(error, Error::BadArguments) { command.usage() } else { error })
    }

    /// Leaves the levels that were entered for one command. As in crmsh, its changes are committed without a question.
    fn return_to(&mut self, depth: usize) -> Result<(), Error> {
        let interactive = std::mem::take(&mut self.interactive);
        let result = (depth..self.levels.len()).try_for_each(|_| self.up());
        self.interactive = interactive;
        result
    }

    fn wait_if_requested(&self) -> Result<(), Error> {
        if self.settings.flag(Key::Wait) && self.place.is_live() { self.wait_until_idle() } else { Ok(()) }
    }

    pub(crate) fn wait_until_idle(&self) -> Result<(), Error> {
        self.store()?
            .wait_idle(Some(IDLE_TIMEOUT_S))
            .map_err(|error| Error::Operation(admin::Report::new(error)))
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

    /// Runs an operation of [`admin`], prints its warnings, and returns its other reports. `--force` overrides its errors.
    pub(crate) fn operate<T>(
        &self,
        operation: impl FnOnce(&mut Env<'_>) -> Result<T, admin::Error>,
    ) -> Result<(T, Vec<Report>), Error> {
        let (result, mut reports) = self.store()?.run(|env| {
            env.is_strict = true;
            env.force = Force::flags(self.force.then_some(ForceFlag::Force));
            operation(env)
        })?;
        // This shell has its own wording of the warnings about fence devices.
        reports.retain(|report| !matches!(report.kind(), Some(EnvReport::FencingMisconfigured { .. })));
        reports
            .extract_if(.., |report| report.severity == Severity::Warning)
            .for_each(|report| warn(&report));
        Ok((result, reports))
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

    /// Runs one of the cluster's tools on the same configuration, with its output passed through.
    pub(crate) fn run(&self, program: &str, arguments: &[&str]) -> Result<(), Error> {
        let status = self.tool(program).args(arguments).status().map_err(|e| Error::at(program, e))?;
        if status.success() {
            return Ok(());
        }
        Err(Error::Program { program: program.into(), status: status.code().unwrap_or(1) })
    }

    /// Runs one of the cluster's tools on the same configuration, and returns its standard output.
    pub(crate) fn capture(&self, program: &str, arguments: &[&str]) -> Result<String, Error> {
        let output = self.tool(program).args(arguments).stderr(std::process::Stdio::inherit()).output();
        let output = output.map_err(|e| Error::at(program, e))?;
        if output.status.success() {
            return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
        }
        Err(Error::Program { program: program.into(), status: output.status.code().unwrap_or(1) })
    }

    /// A command that runs one of Relevo's own tools, even if another program of that name is installed.
    pub(crate) fn tool(&self, name: &str) -> std::process::Command {
        let mut command = std::process::Command::new(sys::child::own_program());
        command.arg(name);
        for (variable, value) in self.place.environment() {
            match value {
                Some(value) => command.env(variable, value),
                None => command.env_remove(variable),
            };
        }
        command
    }
}

pub(crate) use admin::verify::scheduler_options;

pub(crate) fn unpack(doc: &Document) -> ClusterState {
    ClusterState::read(doc.clone(), &scheduler_options())
}

#[cfg(test)]
mod tests;
