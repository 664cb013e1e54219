//! Checks a configuration as `crm_verify` does.

use cib::upgrade::{self, Goal, Note};
use scheduler::Level;
use xml::Document;

/// Options for running the scheduler at the present local time.
pub fn scheduler_options() -> scheduler::Settings {
    let zone = base::iso8601::Zone::Local(sys::clock::utc_offset_s);
    scheduler::Settings { now_s: sys::clock::now_s(), zone, ..Default::default() }
}

/// The messages of a check, and their worst severity.
#[derive(Debug, Default)]
pub struct Findings {
    pub lines: Vec<String>,
    has_errors: bool,
    has_warnings: bool,
}

/// Checks a configuration against its schema and then with the scheduler.
pub fn check(doc: &Document, verbose: usize) -> Findings {
    match cib::schema::validate(doc) {
        Ok(()) => of_conforming(doc, verbose),
        Err(faults) => Findings::faults(&faults).closed(),
    }
}

/// What the scheduler finds in a configuration that conforms to its schema.
pub fn of_conforming(doc: &Document, verbose: usize) -> Findings {
    let mut found = Findings::default();
    if verbose > 0 {
        for note in upgrade::transform(&mut doc.clone(), Goal::V4) {
            if let Note::Obsolete(text) = note {
                found.lines.push(format!("notice: {text}"));
            }
        }
    }
    match scheduler::schedule(doc.clone(), &scheduler_options()) {
        Ok(decision) => found.take(&decision, verbose),
        Err(error) => found = Findings::faults(&[error]),
    }
    found.closed()
}

impl Findings {
    fn faults(faults: &[impl std::fmt::Display]) -> Findings {
        let lines = faults.iter().map(|fault| format!("error: {fault}")).collect();
        Findings { lines, has_errors: true, has_warnings: false }
    }

    /// Adds upstream's last line, which mentions the schema after any error.
    fn closed(mut self) -> Findings {
        self.lines.extend(self.has_errors.then(|| "error: CIB did not pass schema validation".into()));
        self
    }

    fn take(&mut self, schedule: &scheduler::Schedule, verbose: usize) {
        for message in schedule.messages() {
            let word = match message.level {
                Level::Error => "error",
                Level::Warning => "warning",
                Level::Situation if verbose > 1 => "warning",

                Level::Situation => continue,
            };
            self.has_errors |= message.level == Level::Error;
            self.has_warnings |= message.level == Level::Warning;
            self.lines.push(format!("{word}: {}", message.text));
        }

        // Pacemaker accepts such a configuration, so the verdict stays the same.
        if verbose > 0 {
            for pair in simulate::ties::untied(&schedule.state.config, &schedule.constraints) {
                self.lines.push(format!("notice: {}", pair.text()));
            }
        }
    }

    /// The verdict in one line, or `None` if there are no errors or warnings.
    pub fn verdict(&self) -> Option<&'static str> {
        match (self.has_errors, self.has_warnings) {
            (true, _) => Some("Configuration invalid"),
            (_, true) => Some("Configuration may need attention"),
            _ => None,
        }
    }
}
