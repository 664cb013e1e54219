//! The test summary: each step with its time, and what was skipped.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Mutex;
use std::time::{Duration, Instant};

pub use test_support::SKIPPED;

/// Skip reasons that installing a package cannot fix.
const UNAVOIDABLE: &[&str] =
    &["this kernel does not", "no right to lock memory", crate::dependencies::NO_ADVISORIES];

/// Names the suites of upstream's that a workflow cannot fetch, separated by spaces.
const UNAVAILABLE_SUITES: &str = "RELEVO_UNAVAILABLE";

/// Whether CI and the release gate tolerate a test that is skipped for this reason.
pub fn is_excused(reason: &str) -> bool {
    is_excused_without(&std::env::var(UNAVAILABLE_SUITES).unwrap_or_default(), reason)
}

fn is_excused_without(suites: &str, reason: &str) -> bool {
    UNAVOIDABLE.iter().any(|limit| reason.contains(limit))
        || suites.split_whitespace().any(|name| is_lack_of(name, reason))
}

fn is_lack_of(suite: &str, reason: &str) -> bool {
    reason.contains(&test_support::missing_suite(suite))
}

/// The suites that tests have missed, and for which this checkout has no place. CI tolerates that, but the gate does not.
fn absent_suites(reasons: &[&String], expects_suite: impl Fn(&str) -> bool) -> Vec<&'static str> {
    let is_missed = |name| reasons.iter().any(|reason| is_lack_of(name, reason));
    test_support::UPSTREAM_SUITES.into_iter().filter(|name| is_missed(name) && !expects_suite(name)).collect()
}

/// What was skipped so far, by this program or by tests: the number of tests for each reason.
static MISSED: Mutex<BTreeMap<String, u64>> = Mutex::new(BTreeMap::new());

thread_local! {
    /// How many things this thread has skipped. Steps run concurrently, each on one thread.
    static SKIPPED_HERE: Cell<u64> = const { Cell::new(0) };
}

/// Records and prints that something was skipped.
pub fn skipped(reason: &str) {
    SKIPPED_HERE.set(SKIPPED_HERE.get() + 1);
    eprintln!("{SKIPPED} {reason}");
    note(reason);
}

/// Records that something was skipped.
pub fn note(reason: &str) {
    if let Ok(mut missed) = MISSED.lock() {
        *missed.entry(reason.trim().to_string()).or_default() += 1;
    }
}

fn missed() -> BTreeMap<String, u64> {
    MISSED.lock().map(|missed| missed.clone()).unwrap_or_default()
}

/// Test counts by result.
#[derive(Default)]
pub struct Count {
    pub passed: u64,
    pub failed: u64,
    pub ignored: u64,
    /// Tests that reported a missing prerequisite. They are not among those that passed.
    pub skipped: u64,
}

impl Count {
    pub fn add(&mut self, other: &Count) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.ignored += other.ignored;
        self.skipped += other.skipped;
    }

    fn not_run(&self) -> u64 {
        self.ignored + self.skipped
    }

    /// Adds `ok. 12 passed; 0 failed; 1 ignored; …`.
    pub fn add_result(&mut self, result: &str) {
        for part in result.split([';', '.']) {
            let mut words = part.split_whitespace();
            let (Some(number), Some(word)) =
                (words.next().and_then(|word| word.parse::<u64>().ok()), words.next())
            else {
                continue;
            };
            match word {
                "passed" => self.passed += number,
                "failed" => self.failed += number,
                "ignored" => self.ignored += number,
                _ => {}
            }
        }
    }
}

struct Step {
    name: String,
    seconds: f64,
    count: Count,
}

/// The result of a step: its test counts, and the reason if it failed.
type Outcome = (Count, Result<(), String>);

/// Runs a check that passes or fails as a whole, and counts it as one test.
fn counted(run: impl FnOnce() -> Result<(), String>) -> Outcome {
    let before = SKIPPED_HERE.get();
    let result = run();
    let skipped = SKIPPED_HERE.get() - before;
    let (passed, failed) = (u64::from(result.is_ok() && skipped == 0), u64::from(result.is_err()));
    (Count { passed, failed, skipped, ..Count::default() }, result)
}

/// The steps of a run.
pub struct Report {
    start: Instant,
    steps: Vec<Step>,
    faults: Vec<String>,
}

impl Default for Report {
    fn default() -> Report {
        Report { start: Instant::now(), steps: Vec::new(), faults: Vec::new() }
    }
}

impl Report {
    /// Runs a step that passes or fails as a whole. Returns whether it passed.
    pub fn step(&mut self, name: &str, run: impl FnOnce() -> Result<(), String>) -> bool {
        self.tests(name, || counted(run))
    }

    /// Runs a step that counts its tests. Returns whether all passed.
    pub fn tests(&mut self, name: &str, run: impl FnOnce() -> Outcome) -> bool {
        let start = Instant::now();
        let outcome = run();
        self.add(name, start.elapsed(), outcome)
    }

    /// Runs two sequences of steps concurrently.
    pub fn beside(&mut self, first: impl FnOnce(&mut Report), second: impl FnOnce(&mut Report) + Send) {
        let mut other = Report::default();
        std::thread::scope(|scope| {
            scope.spawn(|| second(&mut other));
            first(self);
        });
        self.steps.append(&mut other.steps);
        self.faults.append(&mut other.faults);
    }

    fn add(&mut self, name: &str, took: Duration, (count, result): Outcome) -> bool {
        self.steps.push(Step { name: name.to_string(), seconds: took.as_secs_f64(), count });
        let is_passed = result.is_ok();
        self.faults.extend(result.err().map(|reason| format!("{name}: {reason}")));
        is_passed
    }

    /// Prints the table. With `is_strict`, a skipped test that could have run on this machine counts as failed.
    ///
    /// # Errors
    /// When a step failed.
    pub fn finish(mut self, is_strict: bool) -> Result<(), String> {
        let missed = missed();
        let absent = absent_suites(&missed.keys().collect::<Vec<_>>(), test_support::expects_suite);
        if is_strict {
            let avoidable =
                |reason: &&String| !is_excused(reason) && !absent.iter().any(|name| is_lack_of(name, reason));
            self.faults.extend(missed.keys().filter(avoidable).map(|reason| format!("skipped: {reason}")));
        }
        println!("\n{}", self.table());
        for (reason, count) in &missed {
            println!("{SKIPPED} {count:>4}  {reason}");
        }
        if !absent.is_empty() {
            println!("This checkout lacks these suites (see CONTRIBUTING.md): {}", absent.join(", "));
        }
        for fault in &self.faults {
            println!("FAILED: {fault}");
        }
        if missed.keys().any(|reason| reason.contains(test_support::NO_NAMESPACES)) {
            println!(
                "WARNING: no cluster was tested, because this user may not create namespaces.\n\
                 Run the tests as root; a container must be privileged. On Ubuntu, you can instead run:\n\
                 sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0"
            );
        }
        let sum = |of: fn(&Step) -> u64| self.steps.iter().map(of).sum::<u64>();
        let (passed, failed) = (sum(|step| step.count.passed), sum(|step| step.count.failed));
        let skipped = sum(|step| step.count.not_run());
        println!("{passed} passed, {failed} failed, {skipped} skipped");
        if self.faults.is_empty() {
            Ok(())
        } else {
            Err(format!("{} failures, see above", self.faults.len()))
        }
    }

    fn table(&self) -> String {
        let mut text =
            format!("{:<28}{:>9}{:>9}{:>9}{:>10}\n", "step", "seconds", "passed", "failed", "skipped");
        for Step { name, seconds, count } in &self.steps {
            let (Count { passed, failed, .. }, skipped) = (count, count.not_run());
            let _ = writeln!(text, "{name:<28}{seconds:>9.0}{passed:>9}{failed:>9}{skipped:>10}");
        }
        let seconds = self.start.elapsed().as_secs_f64();
        let _ = write!(text, "{:<28}{seconds:>9.0}", "all");
        text
    }
}

#[cfg(test)]
mod tests {
    use super::{Count, Report, absent_suites, is_excused_without};

    #[test]
    fn each_step_has_a_row_and_a_result_of_its_own() {
        let mut report = Report::default();
        let failing = Count { passed: 2, skipped: 1, ..Count::default() };
        assert!(report.tests("labs", || (Count { passed: 3, ..Count::default() }, Ok(()))));
        assert!(!report.tests("packages", || (failing, Err("no network".to_string()))));
        let rows: Vec<Vec<String>> =
            report.table().lines().map(|line| line.split_whitespace().map(str::to_owned).collect()).collect();
        assert_eq!(rows[1], ["labs", "0", "3", "0", "0"]);
        assert_eq!(rows[2], ["packages", "0", "2", "0", "1"]);
        assert_eq!(report.faults, ["packages: no network"]);
    }

    #[test]
    fn results_are_added_up() {
        let mut count = Count::default();
        count.add_result("ok. 12 passed; 0 failed; 1 ignored; 0 measured; 3 filtered out; finished in 0.24s");
        count.add_result(
            "FAILED. 3 passed; 2 failed; 0 ignored; 0 measured; 0 filtered out; finished in 1.00s",
        );
        assert_eq!((count.passed, count.failed, count.ignored), (15, 2, 1));
    }

    #[test]
    fn a_missing_suite_is_excused_only_by_its_name() {
        let reason = test_support::missing_suite("pcs-suite");
        assert!(is_excused_without("crm-suite pcs-suite", &reason));
        for suites in ["", "crm-suite", "suite"] {
            assert!(!is_excused_without(suites, &reason), "{suites}");
        }
    }

    #[test]
    fn only_a_suite_without_a_place_may_be_absent() {
        let reasons = [test_support::missing_suite("pcs-suite"), "needs nft".to_string()];
        assert_eq!(absent_suites(&reasons.each_ref(), |_| false), ["pcs-suite"]);
        assert!(absent_suites(&reasons.each_ref(), |_| true).is_empty());
    }
}
