//! Runs parts and keeps their results. Attempt N of a part has the files `PART/N.json` and `PART/N.log`.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Instant;

use serde::{Deserialize, Serialize};

use super::part::Part;
use super::queue::{self, Capacity};
use crate::report::{SKIPPED, is_excused};
use crate::run::{DEFAULT_SIGNALS, root, without_package};

/// Seeds are below this, so that a part can derive a range of seeds by multiplication.
const SEED_LIMIT: u64 = 1_000_000_000;

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Outcome {
    /// The part is running, or the gate was interrupted.
    Unfinished,
    Passed,
    /// The line that gives the reason.
    Skipped(String),
    Failed,
    TimedOut,
}

impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Outcome::Unfinished => "unfinished",
            Outcome::Passed => "passed",
            Outcome::Skipped(line) => line,
            Outcome::Failed => "FAILED",
            Outcome::TimedOut => "TIMED OUT",
        })
    }
}

#[derive(Serialize, Deserialize)]
struct Attempt {
    outcome: Outcome,
    seconds: u64,
    seed: Option<u64>,
    /// The fingerprint of the part's inputs.
    inputs: String,
    build: String,
    commit: String,
}

/// What the gate is testing now.
pub struct Subject {
    /// Identifies the files of the release.
    pub build: String,
    pub commit: String,
    /// The fingerprint of each part's inputs, by its name.
    pub inputs: BTreeMap<String, String>,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Standing {
    /// The part must run.
    Open,
    /// None of its inputs has changed since.
    Passed { build: String, commit: String },
    /// The part is random, and has failed with this very build and these inputs, so a pass would be luck.
    StaysFailed,
}

pub struct Ledger {
    directory: PathBuf,
    subject: Subject,
}

impl Ledger {
    pub fn new(directory: PathBuf, subject: Subject) -> Ledger {
        Ledger { directory, subject }
    }

    fn file(&self, part: &Part, attempt: usize, extension: &str) -> PathBuf {
        self.directory.join(&part.name).join(format!("{attempt}.{extension}"))
    }

    fn inputs(&self, part: &Part) -> &str {
        &self.subject.inputs[&part.name]
    }

    /// Oldest first.
    fn attempts(&self, part: &Part) -> io::Result<Vec<Attempt>> {
        let files = (1..).map(|number| self.file(part, number, "json")).take_while(|file| file.exists());
        files.map(|file| Ok(serde_json::from_slice(&fs::read(file)?)?)).collect()
    }

    fn stays_failed(&self, part: &Part) -> io::Result<bool> {
        let is_same =
            |attempt: &Attempt| attempt.inputs == self.inputs(part) && attempt.build == self.subject.build;
        let has_failed = |attempt: &Attempt| matches!(attempt.outcome, Outcome::Failed | Outcome::TimedOut);
        Ok(self
            .attempts(part)?
            .iter()
            .any(|attempt| attempt.seed.is_some() && has_failed(attempt) && is_same(attempt)))
    }

    pub fn standing(&self, part: &Part) -> io::Result<Standing> {
        if self.stays_failed(part)? {
            return Ok(Standing::StaysFailed);
        }

        let latest = self.attempts(part)?.into_iter().rfind(|attempt| attempt.inputs == self.inputs(part));
        Ok(match latest.filter(|attempt| attempt.outcome == Outcome::Passed) {
            None => Standing::Open,
            Some(Attempt { build, commit, .. }) => Standing::Passed { build, commit },
        })
    }

    /// All outcomes, so that a later pass does not hide a failure. It omits the passes that a change has outdated.
    pub fn history(&self, part: &Part) -> io::Result<String> {
        let mut attempts = self.attempts(part)?;
        let is_current = |attempt: &Attempt| attempt.inputs == self.inputs(part);
        attempts.retain(|attempt| is_current(attempt) || attempt.outcome != Outcome::Passed);

        let mut steps: Vec<String> = attempts.iter().map(|attempt| self.describe(attempt)).collect();
        if self.stays_failed(part)? {
            steps.push("stays FAILED until the build or its inputs change".into());
        } else if !attempts.iter().any(is_current) {
            steps.push("not run".into());
        }
        Ok(steps.join(", then "))
    }

    fn describe(&self, attempt: &Attempt) -> String {
        let mut text = attempt.outcome.to_string();
        if let Some(seed) = attempt.seed {
            text += &format!(" with seed {seed}");
        }
        if attempt.build != self.subject.build {
            text += &format!(" on the earlier build {} ({})", attempt.build, attempt.commit);
        }
        text
    }

    /// Runs each open part once, under the command `wrapper`.
    pub fn run(&self, parts: &[&Part], capacity: Capacity, wrapper: &[&str]) -> io::Result<()> {
        let mut open = Vec::new();
        for part in parts {
            if self.standing(part)? == Standing::Open {
                let attempts = self.attempts(part)?;
                open.push((
                    attempts.iter().filter(|attempt| attempt.inputs == self.inputs(part)).count(),
                    *part,
                ));
            }
        }
        // Otherwise a long part that keeps failing would hold up the rest at each resumption.
        open.sort_by_key(|(attempts, part)| (*attempts, part.load));

        queue::run(open.into_iter().map(|(_, part)| part).collect(), capacity, |part| {
            self.attempt(part, wrapper)
        })
    }

    fn attempt(&self, part: &Part, wrapper: &[&str]) -> io::Result<()> {
        let earlier = self.attempts(part)?;
        let number = earlier.len() + 1;
        let mut attempt = Attempt {
            outcome: Outcome::Unfinished,
            seconds: 0,
            seed: part.seed_arguments.map(|_| next_seed(&earlier)),
            inputs: self.inputs(part).into(),
            build: self.subject.build.clone(),
            commit: self.subject.commit.clone(),
        };
        fs::create_dir_all(self.directory.join(&part.name))?;
        save(&attempt, &self.file(part, number, "json"))?;

        let log = self.file(part, number, "log");
        println!("▸ {}: {}", part.name, log.display());
        let start = Instant::now();
        attempt.outcome = execute(part, attempt.seed, wrapper, &log)?;
        attempt.seconds = start.elapsed().as_secs();
        println!("  {}: {} ({} s)", part.name, self.describe(&attempt), attempt.seconds);

        save(&attempt, &self.file(part, number, "json"))
    }
}

/// A seed is repeated until it has passed, so that another seed cannot hide its failure.
fn next_seed(earlier: &[Attempt]) -> u64 {
    let open = earlier.last().filter(|attempt| attempt.outcome != Outcome::Passed);
    open.and_then(|attempt| attempt.seed).unwrap_or_else(|| RandomState::new().hash_one(()) % SEED_LIMIT)
}

/// Replaces the file in one step, so that an interruption cannot leave half of it.
fn save(attempt: &Attempt, file: &Path) -> io::Result<()> {
    let partial = file.with_extension("partial");
    fs::write(&partial, serde_json::to_vec_pretty(attempt)?)?;
    fs::rename(partial, file)
}

fn execute(part: &Part, seed: Option<u64>, wrapper: &[&str], log: &Path) -> io::Result<Outcome> {
    let limit_s = part.limit.as_secs_f64().to_string();
    let mut command =
        part.command_under([&[DEFAULT_SIGNALS], wrapper, &["timeout", "--kill-after=30", &limit_s]].concat());
    if let (Some(arguments), Some(seed)) = (part.seed_arguments, seed) {
        command.args(arguments(seed));
    }
    without_package(&mut command);
    let output = File::create(log)?;
    command.current_dir(root()).stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);

    let start = Instant::now();
    if !command.status()?.success() {
        return Ok(if start.elapsed() >= part.limit { Outcome::TimedOut } else { Outcome::Failed });
    }

    let output = String::from_utf8_lossy(&fs::read(log)?).into_owned();
    let skip = output.lines().find(|line| line.starts_with(SKIPPED) && !is_excused(line));
    Ok(skip.map_or(Outcome::Passed, |line| Outcome::Skipped(line.into())))
}

#[cfg(test)]
mod tests {
    use std::process::Command;
    use std::time::Duration;

    use super::*;
    use crate::gate::inputs::Inputs;
    use crate::gate::part::Load;

    const ONE_AT_A_TIME: Capacity = Capacity { parts: 1, computing: 1 };

    /// The directory in which stand-ins for parts run, and in which the gate keeps its files.
    struct Scratch(tempfile::TempDir);

    impl Scratch {
        fn new() -> Scratch {
            Scratch(tempfile::tempdir().unwrap())
        }

        fn touch(&self, name: &str) {
            fs::write(self.0.path().join(name), "").unwrap();
        }

        /// A part that notes its name and its seed in the file `ran`, and then runs a script.
        fn part(&self, name: &str, script: &str) -> Part {
            let script = format!(r#"cd "${{PLACE:?}}"; echo {name} $1 >>ran; {script}"#);
            let mut command = Command::new("sh");
            command.env("PLACE", self.0.path()).args(["-ec", &script, "sh"]);
            Part::new(name, 10, Load::Waits, Inputs::EVERYTHING, command)
        }

        fn random_parts(&self, script: &str) -> [Part; 1] {
            [self.part("random", script).with_seed(|seed| vec![seed.to_string()])]
        }

        /// Runs a gate in which each part has the fingerprint that `inputs` gives for its name.
        fn run(&self, parts: &[Part], build: &str, inputs: fn(&str) -> &str) -> Ledger {
            let inputs = parts.iter().map(|part| (part.name.clone(), inputs(&part.name).into())).collect();
            let subject = Subject { build: build.into(), commit: format!("commit {build}"), inputs };
            let ledger = Ledger::new(self.0.path().join("results"), subject);
            ledger.run(&parts.iter().collect::<Vec<_>>(), ONE_AT_A_TIME, &[]).unwrap();
            ledger
        }

        /// What has run since the last call.
        fn ran(&self) -> Vec<String> {
            let text = fs::read_to_string(self.0.path().join("ran")).unwrap();
            self.touch("ran");
            text.lines().map(str::to_string).collect()
        }
    }

    fn passed_on(build: &str) -> Standing {
        Standing::Passed { build: build.into(), commit: format!("commit {build}") }
    }

    fn histories(ledger: &Ledger, parts: &[Part]) -> Vec<String> {
        parts.iter().map(|part| ledger.history(part).unwrap()).collect()
    }

    fn standings(ledger: &Ledger, parts: &[Part]) -> Vec<Standing> {
        parts.iter().map(|part| ledger.standing(part).unwrap()).collect()
    }

    /// Leaves the files as a gate does that is killed during the part's first attempt.
    fn interrupt(ledger: &Ledger, part: &Part) {
        let attempt = Attempt { outcome: Outcome::Unfinished, ..ledger.attempts(part).unwrap().remove(0) };
        save(&attempt, &ledger.file(part, 1, "json")).unwrap();
    }

    #[test]
    fn a_failure_a_skip_or_a_hang_is_recorded_and_stops_nothing() {
        let scratch = Scratch::new();
        let parts = [
            scratch.part("fails", "exit 1"),
            scratch.part("skips", "echo SKIPPED: needs qemu >&2"),
            Part { limit: Duration::from_millis(100), ..scratch.part("hangs", "sleep 600") },
            Part { command: Command::new("/missing/program"), ..scratch.part("missing", "") },
            scratch.part("group/passes", "true"),
        ];
        let ledger = scratch.run(&parts, "1", |_| "same");

        assert_eq!(
            histories(&ledger, &parts),
            ["FAILED", "SKIPPED: needs qemu", "TIMED OUT", "FAILED", "passed"]
        );
        assert_eq!(standings(&ledger, &parts[..4]), [const { Standing::Open }; 4]);
        assert_eq!(standings(&ledger, &parts[4..]), [passed_on("1")]);
    }

    #[test]
    fn a_resumed_run_begins_with_new_parts_and_keeps_earlier_failures() {
        let scratch = Scratch::new();
        let parts = [("a", "true"), ("b", "test -e repaired"), ("c", "true"), ("d", "true")]
            .map(|(name, script)| scratch.part(name, script));
        interrupt(&scratch.run(&parts[..3], "1", |_| "same"), &parts[2]);
        assert_eq!(scratch.ran(), ["a", "b", "c"]);

        scratch.touch("repaired");
        let ledger = scratch.run(&parts, "1", |_| "same");

        assert_eq!(scratch.ran(), ["d", "b", "c"]);
        let expected = ["passed", "FAILED, then passed", "unfinished, then passed", "passed"];
        assert_eq!(histories(&ledger, &parts), expected);
    }

    #[test]
    fn a_new_build_repeats_only_the_parts_whose_inputs_have_changed() {
        let scratch = Scratch::new();
        let parts = ["changed", "same"].map(|name| scratch.part(name, "true"));
        scratch.run(&parts, "1", |_| "same");
        scratch.ran();

        let ledger = scratch.run(&parts, "2", |name| name);

        assert_eq!(scratch.ran(), ["changed"]);
        assert_eq!(standings(&ledger, &parts), [passed_on("2"), passed_on("1")]);
        assert_eq!(histories(&ledger, &parts), ["passed", "passed on the earlier build 1 (commit 1)"]);
    }

    #[test]
    fn a_failed_seed_stays_failed_until_a_change_passes_it() {
        let scratch = Scratch::new();
        scratch.run(&scratch.random_parts("false"), "1", |_| "faulty");
        let failed = scratch.ran().remove(0);

        // Luck does not pass it.
        let parts = scratch.random_parts("true");
        let ledger = scratch.run(&parts, "1", |_| "faulty");
        assert_eq!(standings(&ledger, &parts), [Standing::StaysFailed]);
        assert!(scratch.ran().is_empty());

        // Neither does another seed, after a change that does not repair the fault.
        let parts = scratch.random_parts(&format!(r#"test "random $1" != "{failed}""#));
        let ledger = scratch.run(&parts, "2", |_| "faulty");
        assert_eq!(standings(&ledger, &parts), [Standing::StaysFailed]);
        assert_eq!(scratch.ran(), [failed.as_str()]);

        let parts = scratch.random_parts("true");
        let ledger = scratch.run(&parts, "3", |_| "faulty");
        assert_eq!(standings(&ledger, &parts), [passed_on("3")]);
        assert_eq!(scratch.ran(), [failed]);
    }

    #[test]
    fn a_seed_is_repeated_after_an_interruption_but_not_after_a_pass() {
        let scratch = Scratch::new();
        let parts = scratch.random_parts("true");
        interrupt(&scratch.run(&parts, "1", |_| "same"), &parts[0]);
        scratch.run(&parts, "1", |_| "same");
        scratch.run(&parts, "2", |_| "changed");

        let ran = scratch.ran();
        assert_eq!(ran[0], ran[1]);
        assert_ne!(ran[1], ran[2]);
    }
}
