//! What a command works with: its options, the CIB, the files of this node, and the receiver of its messages.

use admin::store::Store;
use admin::{Env, Force, ForceFlag, Paths, Wait};
use xml::Document;

use crate::options::Options;
use crate::report::{Failure, Message, Outcome, Sink};

/// State of one command line.
pub struct Context<'a> {
    pub options: Options,
    pub paths: Paths,
    pub store: Box<dyn Store + 'a>,
    pub sink: &'a mut dyn Sink,
    /// The path of the running command, as in its table.
    pub command: &'static str,
}

impl std::fmt::Debug for Context<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Context").field("options", &self.options).finish_non_exhaustive()
    }
}

impl Context<'_> {
    /// The environment in which this command calls operations.
    pub fn env(&mut self) -> Env<'_> {
        let flags = [
            (self.options.force(), ForceFlag::Force),
            (self.options.has("--skip-offline"), ForceFlag::SkipOffline),
            (self.options.has("--yes"), ForceFlag::Confirm),
        ];
        let force = Force::flags(flags.into_iter().filter_map(|(is_given, flag)| is_given.then_some(flag)));
        Env {
            force: Force { codes: self.options.forced.clone(), ..force },
            request_timeout_s: self.options.request_timeout_s(),
            is_explicit_file: self.options.file().is_some(),
            is_explicit_corosync_conf: self.options.has("--corosync_conf"),
            ..Env::new(&self.paths, &mut *self.store, &mut self.sink)
        }
    }

    pub fn message(&mut self, message: Message) {
        self.sink.take(message);
    }

    pub fn output(&mut self, text: impl Into<String>) {
        self.sink.take(Message::Output(text.into()));
    }

    /// Outputs these lines, or nothing if there are none.
    pub fn lines(&mut self, lines: &[String]) {
        if !lines.is_empty() {
            self.output(lines.join("\n"));
        }
    }

    pub fn info(&mut self, text: impl Into<String>) {
        self.sink.take(Message::Info(text.into()));
    }

    /// Advice that is printed only for a person, after "Hint: ".
    pub fn hint(&mut self, text: impl Into<String>) {
        self.sink.take(Message::Hint(text.into()));
    }

    /// Writes a text, such as the usage, to standard error unchanged.
    pub fn error_text(&mut self, text: &str) {
        self.sink.take(Message::Info(text.to_string()));
    }

    pub fn warn(&mut self, text: impl Into<String>) {
        self.sink.take(Message::Warning(text.into()));
    }

    /// Warns of an option that is accepted, but changes nothing in this command line.
    pub fn warn_of_no_effect(&mut self, option: &str) {
        self.warn(format!("'{option}' has no effect here"));
    }

    pub fn deprecated(&mut self, text: impl Into<String>) {
        self.sink.take(Message::Deprecation(text.into()));
    }

    /// Whether to behave as pcs 0.11 does.
    pub fn is_v011(&self) -> bool {
        self.options.dialect.is_v011()
    }

    pub fn force(&self) -> bool {
        self.options.force()
    }

    /// Prints validation errors without the closing line, as some upstream commands do.
    ///
    /// # Errors
    /// Those of `outcome`.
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
        Ok(self.env().load()?)
    }

    /// # Errors
    /// When the command works on a file.
    pub fn need_live(&mut self) -> Outcome {
        Ok(self.env().need_live()?)
    }

    /// Parses `--wait[=n]`.
    ///
    /// # Errors
    /// For a malformed timeout, or on a file.
    pub fn wait_limit(&mut self) -> Result<Wait, Failure> {
        let wait = match self.options.wait() {
            None => Wait::No,
            Some(None) => Wait::Forever,
            Some(Some(text)) => Wait::parse(text)?,
        };
        self.env().check_wait(wait)?;
        Ok(wait)
    }
}

#[cfg(test)]
mod tests {
    use admin::store::StoreError;

    use super::*;
    use crate::report::Kept;
    use crate::testing::{cib, dummy};

    /// A CIB that another client changes just before the first change is saved.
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
    fn a_change_is_repeated_after_a_concurrent_change() {
        let line = "resource group add G A";
        let (outcome, text, _) = change(&format!("<group id='G'>{}</group>{}", dummy("B"), dummy("A")), line);
        assert_eq!(outcome, Ok(()));
        assert!(text.contains("<group id=\"G\"><primitive id=\"B\""), "{text}");
        assert_eq!(text.matches("<group").count(), 1, "{text}");
        // The other client has deleted the resource, so the repeated change fails.
        let (outcome, text, _) = change(&dummy("B"), line);
        assert!(outcome.is_err() && !text.contains("<group"), "{text}");
    }
}
