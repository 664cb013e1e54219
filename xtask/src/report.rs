//! What became of the test run: each step with its time, and what was left out.

use std::fmt::Write as _;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// How tests say that they cannot do their work here.
pub const LEFT_OUT: &str = "LEFT OUT:";

/// Reasons that no installed package removes.
const LIMITS_OF_MACHINES: &[&str] =
    &["this kernel does not", "no right to lock memory", "systemd-nspawn cannot run here"];

/// What was left out so far, by this program or by tests.
static MISSED: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Test programs that failed beside others and passed alone.
static DOUBTFUL: Mutex<Vec<String>> = Mutex::new(Vec::new());

pub fn doubt(program: &str) {
    if let Ok(mut all) = DOUBTFUL.lock() {
        all.push(program.to_string());
    }
}

/// Notes, and says, that something was not tested.
pub fn left_out(reason: &str) {
    eprintln!("{LEFT_OUT} {reason}");
    note(reason);
}

/// Notes that something was not tested.
pub fn note(reason: &str) {
    if let Ok(mut missed) = MISSED.lock() {
        missed.push(reason.trim().to_string());
    }
}

fn missed() -> Vec<String> {
    MISSED.lock().map(|missed| missed.clone()).unwrap_or_default()
}

/// Tests that have run, or not.
#[derive(Default)]
pub struct Count {
    pub passed: u64,
    pub failed: u64,
    pub ignored: u64,
    /// What a test could not do here, and said so.
    pub left_out: u64,
}

impl Count {
    pub fn add(&mut self, other: &Count) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.ignored += other.ignored;
        self.left_out += other.left_out;
    }

    fn skipped(&self) -> u64 {
        self.ignored + self.left_out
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

/// What became of a step: its tests, and why it failed.
type Outcome = (Count, Result<(), String>);

/// Runs a check that passes or fails as a whole, and counts it as one test.
pub fn counted(run: impl FnOnce() -> Result<(), String>) -> Outcome {
    let before = missed().len();
    let result = run();
    let left_out = u64::try_from(missed().len() - before).unwrap_or(0);
    let (passed, failed) = (u64::from(result.is_ok()), u64::from(result.is_err()));
    (Count { passed, failed, left_out, ..Count::default() }, result)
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
    /// Runs a step that passes or fails as a whole. Says whether it passed.
    pub fn step(&mut self, name: &str, run: impl FnOnce() -> Result<(), String>) -> bool {
        self.tests(name, || counted(run))
    }

    /// Runs a step that counts its tests. Says whether all passed.
    pub fn tests(&mut self, name: &str, run: impl FnOnce() -> Outcome) -> bool {
        let start = Instant::now();
        let outcome = run();
        self.add(name, start.elapsed(), outcome)
    }

    /// Runs a step that counts its tests beside others, which `others` adds first. Says whether all of them passed.
    pub fn beside(
        &mut self,
        name: &str,
        run: impl FnOnce() -> Outcome + Send,
        others: impl FnOnce(&mut Report) -> bool,
    ) -> bool {
        let start = Instant::now();
        let (are_passed, ended) = std::thread::scope(|scope| {
            let running = scope.spawn(move || (run(), Instant::now()));
            (others(self), running.join())
        });
        let (outcome, end) =
            ended.unwrap_or_else(|_| ((Count::default(), Err("it has panicked".into())), Instant::now()));
        self.add(name, end - start, outcome) && are_passed
    }

    fn add(&mut self, name: &str, took: Duration, (count, result): Outcome) -> bool {
        self.steps.push(Step { name: name.to_string(), seconds: took.as_secs_f64(), count });
        let is_passed = result.is_ok();
        self.faults.extend(result.err().map(|reason| format!("{name}: {reason}")));
        is_passed
    }

    /// Prints the table. `is_strict`: what could have been tested here counts as failed when it was left out.
    ///
    /// # Errors
    /// When a step failed.
    pub fn finish(mut self, is_strict: bool) -> Result<(), String> {
        let missed = missed();
        if is_strict {
            let avoidable = |reason: &&String| !LIMITS_OF_MACHINES.iter().any(|limit| reason.contains(limit));
            self.faults.extend(missed.iter().filter(avoidable).map(|reason| format!("left out: {reason}")));
        }
        println!("\n{}", self.table());
        for reason in &missed {
            println!("{LEFT_OUT} {reason}");
        }
        for program in DOUBTFUL.lock().iter().flat_map(|all| all.iter()) {
            println!(
                "LOOK AT {program}: it failed beside other labs and passed alone; target/tests has both"
            );
        }
        for fault in &self.faults {
            println!("FAILED: {fault}");
        }
        let sum = |of: fn(&Step) -> u64| self.steps.iter().map(of).sum::<u64>();
        let (passed, failed) = (sum(|step| step.count.passed), sum(|step| step.count.failed));
        let skipped = sum(|step| step.count.skipped());
        println!("{passed} passed, {failed} failed, {skipped} skipped");
        if self.faults.is_empty() { Ok(()) } else { Err(format!("{} faults, see above", self.faults.len())) }
    }

    fn table(&self) -> String {
        let mut text =
            format!("{:<28}{:>9}{:>9}{:>9}{:>10}\n", "step", "seconds", "passed", "failed", "left out");
        for Step { name, seconds, count } in &self.steps {
            let (Count { passed, failed, .. }, left_out) = (count, count.skipped());
            let _ = writeln!(text, "{name:<28}{seconds:>9.0}{passed:>9}{failed:>9}{left_out:>10}");
        }
        // Some steps run side by side.
        let seconds = self.start.elapsed().as_secs_f64();
        let _ = write!(text, "{:<28}{seconds:>9.0}", "all");
        text
    }
}

#[cfg(test)]
mod tests {
    use super::{Count, Report};

    #[test]
    fn a_step_beside_others_has_a_row_and_a_result_of_its_own() {
        let mut report = Report::default();
        let fails = || (Count { passed: 2, left_out: 1, ..Count::default() }, Err("no network".to_string()));
        let is_sound = report.beside("packages", fails, |report| {
            report.tests("labs", || (Count { passed: 3, ..Count::default() }, Ok(())))
        });
        assert!(!is_sound);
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
}
