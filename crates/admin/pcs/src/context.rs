//! What a command works with: its options, the configuration, the files of this node, and where
//! its messages go.

use std::path::PathBuf;

use xml::Document;

use crate::agent::Library;
use crate::model;
use crate::options::Options;
use crate::report::{Failure, Issue, Issues, Kept, Message, Outcome, Sink};
use crate::store::{Store, StoreError};

/// Files of this node that commands read and write.
#[derive(Debug, Clone)]
pub struct Paths {
    pub corosync_conf: PathBuf,
    pub corosync_authkey: PathBuf,
    pub pacemaker_authkey: PathBuf,
    pub known_hosts: PathBuf,
    pub cib_dir: PathBuf,
    /// Who may talk to the engine: a file for each user or group.
    pub uidgid_dir: PathBuf,
    pub booth_dir: PathBuf,
    /// Certificates of the server of quorum devices, if this host is one.
    pub qnetd_certificates: PathBuf,
    /// What a member shows to the server of its quorum device.
    pub qdevice_certificates: PathBuf,
    pub sbd_settings: PathBuf,
    pub agents: AgentDirs,
}

/// Where agents are.
#[derive(Debug, Clone)]
pub struct AgentDirs {
    /// Roots of OCF agents (`<root>/<provider>/<type>`).
    pub ocf: Vec<PathBuf>,
    pub fence: Vec<PathBuf>,
    /// Units of systemd.
    pub units: Vec<PathBuf>,
    /// Init scripts.
    pub init: PathBuf,
}

impl Default for AgentDirs {
    fn default() -> Self {
        let all = |paths: &[&str]| paths.iter().map(PathBuf::from).collect();
        AgentDirs {
            ocf: all(&["/usr/lib/ocf/resource.d"]),
            fence: all(&["/usr/sbin", "/usr/local/sbin"]),
            units: all(&[
                "/etc/systemd/system",
                "/run/systemd/system",
                "/usr/lib/systemd/system",
                "/lib/systemd/system",
            ]),
            init: "/etc/init.d".into(),
        }
    }
}

impl Default for Paths {
    fn default() -> Self {
        Paths {
            corosync_conf: "/etc/corosync/corosync.conf".into(),
            corosync_authkey: "/etc/corosync/authkey".into(),
            pacemaker_authkey: "/etc/pacemaker/authkey".into(),
            known_hosts: "/var/lib/pcsd/known-hosts".into(),
            cib_dir: "/var/lib/pacemaker/cib".into(),
            uidgid_dir: "/etc/corosync/uidgid.d".into(),
            booth_dir: "/etc/booth".into(),
            qnetd_certificates: "/etc/corosync/qnetd/nssdb".into(),
            qdevice_certificates: "/etc/corosync/qdevice/net/nssdb".into(),
            sbd_settings: model::sbd::place(),
            agents: AgentDirs::default(),
        }
    }
}

/// How often a change is made anew because others were faster.
const OVERTAKEN_AT_MOST: usize = 20;

/// State of one command line.
pub struct Context<'a> {
    pub options: Options,
    pub paths: Paths,
    pub store: Box<dyn Store + 'a>,
    pub sink: &'a mut dyn Sink,
    /// The command that runs, in the words of the table.
    pub command: &'static str,
}

impl std::fmt::Debug for Context<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Context").field("options", &self.options).finish_non_exhaustive()
    }
}

impl Context<'_> {
    pub fn message(&mut self, message: Message) {
        self.sink.take(message);
    }

    pub fn output(&mut self, text: impl Into<String>) {
        self.sink.take(Message::Output(text.into()));
    }

    /// Lines of a result; nothing at all when there are none.
    pub fn lines(&mut self, lines: &[String]) {
        if !lines.is_empty() {
            self.output(lines.join("\n"));
        }
    }

    pub fn info(&mut self, text: impl Into<String>) {
        self.sink.take(Message::Info(text.into()));
    }

    /// Text for standard error as it is (usage).
    pub fn error_text(&mut self, text: &str) {
        self.sink.take(Message::Info(text.to_string()));
    }

    pub fn warn(&mut self, text: impl Into<String>) {
        self.sink.take(Message::Warning(text.into()));
    }

    pub fn deprecated(&mut self, text: impl Into<String>) {
        self.sink.take(Message::Deprecation(text.into()));
    }

    pub fn force(&self) -> bool {
        self.options.force()
    }

    /// Ends validation: see [`Issues::settle`].
    ///
    /// # Errors
    /// The issues that `--force` does not lift.
    pub fn settle(&mut self, issues: Issues) -> Outcome {
        issues.settle(self.options.force(), self.sink)
    }

    /// Some commands show what is wrong without the closing line.
    ///
    /// # Errors
    /// Of the outcome.
    pub fn plainly(&mut self, outcome: Outcome) -> Outcome {
        match outcome {
            Err(Failure::Issues(found)) => {
                crate::show_issues(self, &found);
                Err(Failure::Exit(1))
            }
            other => other,
        }
    }

    /// # Errors
    /// When the configuration cannot be read.
    pub fn load(&mut self) -> Result<Document, Failure> {
        self.store.load().map_err(store_failure)
    }

    /// # Errors
    /// When the cluster refuses the change.
    pub fn save(&mut self, before: &Document, after: &Document) -> Outcome {
        self.put(before, after).map_err(store_failure)
    }

    fn put(&mut self, before: &Document, after: &Document) -> Result<(), StoreError> {
        self.store.save(before, after)?;
        if self.store.is_live() {
            let old = status::unserved(before);
            for found in status::unserved(after).into_iter().filter(|found| !old.contains(found)) {
                self.warn(found.to_string());
            }
            let found = model::fencing::new_mistakes(before, after, &Library::new(&self.paths.agents));
            found.into_iter().for_each(|found| self.warn(found));
        }
        Ok(())
    }

    /// Loads the configuration, lets `change` work on it, and saves it. Where somebody else has changed the same things
    /// meanwhile, `change` works again on what they made of it.
    ///
    /// # Errors
    /// Of reading, of `change` (nothing is saved then), or of saving.
    pub fn change<T>(
        &mut self,
        mut change: impl FnMut(&mut Context<'_>, &mut Document) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let epochs = |doc: &Document| cib::Version::of(doc.root_element()).epochs();
        let mut before = self.load()?;
        let mut after = before.clone();
        let mut result = change(self, &mut after)?;
        for _ in 0..OVERTAKEN_AT_MOST {
            let Err(refused) = self.put(&before, &after) else { return Ok(result) };
            // Without an answer it may have been made all the same.
            let is_refused = !matches!(refused, StoreError::Unanswered(_));
            let fresh = self.load().ok().filter(|fresh| is_refused && epochs(fresh) != epochs(&before));
            let Some(fresh) = fresh else { return Err(store_failure(refused)) };
            after = fresh.clone();
            result = self.silently(|context| change(context, &mut after))?;
            before = fresh;
        }
        self.save(&before, &after).map(|()| result)
    }

    /// Does something again whose messages have been shown. Those of a failure are new.
    fn silently<T>(
        &mut self,
        work: impl FnOnce(&mut Context<'_>) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let mut said = Kept::default();
        let result = work(&mut Context {
            options: self.options.clone(),
            paths: self.paths.clone(),
            store: Box::new(&mut *self.store),
            sink: &mut said,
            command: self.command,
        });
        if result.is_err() {
            said.0.into_iter().for_each(|message| self.message(message));
        }
        result
    }

    /// # Errors
    /// When the command works on a file.
    pub fn need_live(&self) -> Outcome {
        if self.store.is_live() {
            return Ok(());
        }
        let text = match self.options.file() {
            Some(_) => "This command does not support passing '-f': it needs the running cluster".to_string(),
            None => self.store.place().must_be_live("this command needs the running cluster").map_or_else(
                |error| error.to_string(),
                |()| "This command needs the running cluster".to_string(),
            ),
        };
        Err(Failure::issue(Issue::new(text)))
    }
}

/// Answers to a question that mean yes.
const YES: &[&str] = &["yes", "y"];

impl Context<'_> {
    /// Whether to do something dangerous: `--yes` says so, a person is asked.
    ///
    /// # Errors
    /// When there is neither.
    pub fn confirm(&mut self, risk: &str) -> Result<bool, Failure> {
        let yes = self.options.has("--yes");
        if self.force() && !yes {
            self.deprecated(
                "Using --force to confirm this action is deprecated and might be removed in a future release, use \
                 --yes instead",
            );
        }
        if yes || self.force() {
            self.warn(risk);
            return Ok(true);
        }
        let question = format!("WARNING: {risk}\nType 'yes' or 'y' to proceed, anything else to cancel: ");
        let Some(answer) = self.sink.ask(&question) else {
            return Err(Failure::Error(format!("{risk}, use --yes to override")));
        };
        let agreed = YES.contains(&answer.as_str());
        if !agreed {
            self.output("Canceled");
        }
        Ok(agreed)
    }
}

fn store_failure(error: StoreError) -> Failure {
    Failure::Error(error.to_string())
}

/// How long to wait for the cluster to settle after a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wait {
    No,
    /// Without a limit.
    Forever,
    Seconds(u64),
}

impl Context<'_> {
    /// The meaning of `--wait[=n]`.
    ///
    /// # Errors
    /// For a time that is malformed, or on a file.
    pub fn wait_limit(&self) -> Result<Wait, Failure> {
        let wait = match self.options.wait() {
            None => return Ok(Wait::No),
            Some(None) => Wait::Forever,
            Some(Some(text)) => match crate::words::seconds(text) {
                Some(0) => Wait::Forever,
                Some(s) => Wait::Seconds(s),
                None => {
                    let text = format!("'{text}' is not a valid number of seconds to wait");
                    return Err(Failure::issue(Issue::new(text)));
                }
            },
        };
        if !self.store.is_live() {
            let text = match self.options.file() {
                Some(_) => return Err(Failure::error("Cannot use '-f' together with '--wait'")),
                None => "Cannot use '--wait' on a copy of the configuration (CIB_file, CIB_shadow)",
            };
            return Err(Failure::issue(Issue::new(text)));
        }
        Ok(wait)
    }

    /// Waits until the cluster has nothing left to do.
    ///
    /// # Errors
    /// When the time is up first.
    pub fn settle_wait(&mut self, wait: Wait) -> Outcome {
        let limit_s = match wait {
            Wait::No => return Ok(()),
            Wait::Forever => {
                self.info("Waiting for the cluster to apply configuration changes...");
                None
            }
            Wait::Seconds(s) => {
                let plural = if s == 1 { "" } else { "s" };
                self.info(format!(
                    "Waiting for the cluster to apply configuration changes (timeout: {s} second{plural})..."
                ));
                Some(s)
            }
        };
        self.store.wait_idle(limit_s).map_err(store_failure)
    }

    /// Name of the node that this command runs on.
    ///
    /// # Errors
    /// When the command works on a file or the manager does not answer.
    pub fn local_node(&mut self) -> Result<String, Failure> {
        self.store.local_node().map_err(store_failure)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, dummy};

    /// A configuration that somebody else changes just before the first change is made.
    struct Busy {
        now: Document,
        others: Option<Document>,
    }

    impl Store for Busy {
        fn load(&mut self) -> Result<Document, StoreError> {
            Ok(self.now.clone())
        }

        fn save(&mut self, _: &Document, after: &Document) -> Result<(), StoreError> {
            if let Some(others) = self.others.take() {
                self.now = others;
                return Err(StoreError::Refused("Update was older than existing configuration".into()));
            }
            self.now = after.clone();
            Ok(())
        }

        fn place(&self) -> pacemaker_client::Place {
            pacemaker_client::Place::File("(memory)".into())
        }
    }

    fn change(others: &str, line: &str) -> (Outcome, String, Vec<Message>) {
        let others =
            cib(others).to_text().replace("epoch='1'", "epoch='2'").replace("epoch=\"1\"", "epoch=\"2\"");
        let mut store = Busy { now: cib(&dummy("A")), others: Some(Document::parse(&others).unwrap()) };
        let mut said = Kept::default();
        let words: Vec<String> = line.split(' ').map(str::to_string).collect();
        let outcome = crate::router::run(
            &mut Context {
                options: Options::default(),
                paths: Paths::default(),
                store: Box::new(&mut store),
                sink: &mut said,
                command: "",
            },
            &words,
        );
        (outcome, store.now.to_text(), said.0)
    }

    #[test]
    fn a_change_is_made_anew_on_what_others_have_changed() {
        let line = "resource group add G A";
        let (outcome, text, _) = change(&format!("<group id='G'>{}</group>{}", dummy("B"), dummy("A")), line);
        assert_eq!(outcome, Ok(()));
        assert!(text.contains("<group id=\"G\"><primitive id=\"B\""), "{text}");
        assert_eq!(text.matches("<group").count(), 1, "{text}");
        // What they have taken away cannot be changed.
        let (outcome, text, _) = change(&dummy("B"), line);
        assert!(outcome.is_err() && !text.contains("<group"), "{text}");
    }
}
