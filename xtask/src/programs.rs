//! Builds and runs the workspace's test programs, and parses their output.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use serde_json::Value;

use crate::report::{Count, SKIPPED, note};
use crate::run::{BACKGROUND_NICENESS, DEFAULT_SIGNALS, root, side_by_side, target, without_package};
use crate::tier::{self, Tier};

/// The longest lab programs, which start first so that none of them runs alone at the end.
const LONGEST: &[&str] = &[
    "relevo/remote_suite",
    "relevo/web_actions",
    "relevo/vip",
    "relevo/mixed",
    "relevo/incidents",
    "corosync/knet",
    "relevo/web_ui",
    "relevo/ring",
    "relevo/fenced_faults",
    "relevo/cluster",
    "relevo/fencing_suite",
    "corosync/hostile",
    "relevo/fencing",
    "relevo/crm_cluster",
    "relevo/crashes",
    "relevo/resources",
    "relevo/maintenance",
    "relevo/upgrade",
];

/// A test program or one module of it, ready to run.
#[derive(Clone)]
pub struct Program {
    /// Package and target, or for a lab test its module: `relevo/lib`, `relevo/integration`, `relevo/ring`.
    pub name: String,
    /// The tests to run; all if empty.
    tests: Vec<String>,
    path: PathBuf,
    /// The package's directory, in which the tests run.
    directory: PathBuf,
    /// Its manifest says `test = false`. It has one lab at a time and mostly waits, so several can run at once.
    is_lab: bool,
}

/// The programs that run one at a time, and the lab programs, longest first.
pub struct Programs {
    pub alone: Vec<Program>,
    pub labs: Vec<Program>,
}

/// Builds all tests, and the programs that they run.
///
/// # Errors
/// When something does not build.
pub fn build() -> Result<Programs, String> {
    let format = "--message-format=json-render-diagnostics";
    // `--tests` would override the pattern, and leave out the lab tests.
    let arguments = ["test", "--quiet", "--workspace", "--lib", "--bins", "--test", "*", "--no-run", format];
    eprintln!("\n▸ cargo {}", arguments.join(" "));
    let mut command = Command::new("cargo");
    without_package(&mut command);
    let output = command.args(arguments).current_dir(root()).stderr(Stdio::inherit()).output();
    let output = output.map_err(|error| format!("cargo test: {error}"))?;
    if !output.status.success() {
        return Err("the tests do not build".into());
    }
    let text = String::from_utf8_lossy(&output.stdout);
    let all: Vec<Program> = text.lines().filter_map(program).collect();
    let (mut labs, mut alone) = (Vec::new(), Vec::new());
    for program in all {
        if program.is_lab {
            labs.extend(program.modules()?);
        } else {
            alone.push(program);
        }
    }
    let exists = |name: &str| labs.iter().chain(&alone).any(|program| program.name == name);
    if let Some(unknown) = LONGEST.iter().copied().chain(tier::named()).find(|name| !exists(name)) {
        return Err(format!("there is no test program {unknown} (xtask/src/programs.rs or tier.rs)"));
    }
    labs.sort_by_key(|program| LONGEST.iter().position(|name| *name == program.name).unwrap_or(usize::MAX));
    Ok(Programs { alone, labs })
}

/// Parses a Cargo message; returns the test program that it describes, if any.
fn program(line: &str) -> Option<Program> {
    let message: Value = serde_json::from_str(line).ok()?;
    let path = message["executable"].as_str().filter(|_| message["profile"]["test"] == true)?;
    let directory = Path::new(message["manifest_path"].as_str()?).parent()?;
    let target = &message["target"];
    let kind = target["kind"][0].as_str()?;
    let name = if kind == "test" { target["name"].as_str()? } else { kind };
    let package = directory.file_name()?.to_str()?;
    let is_lab = target["test"] == false;
    if is_lab && kind != "test" {
        // A helper program of the tests.
        return None;
    }
    Some(Program {
        name: format!("{package}/{name}"),
        tests: Vec::new(),
        path: path.into(),
        directory: directory.into(),
        is_lab,
    })
}

impl Program {
    /// Splits a program with the standard harness into its modules, so that each can run in a process of its own.
    fn modules(self) -> Result<Vec<Program>, String> {
        let Some(package) = self.name.strip_suffix("/labs") else { return Ok(vec![self]) };
        let list = Command::new(&self.path).args(["--list", "--format=terse"]).output();
        let list = list.map_err(|error| format!("{}: {error}", self.name))?;
        let mut modules: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for test in
            String::from_utf8_lossy(&list.stdout).lines().filter_map(|line| line.strip_suffix(": test"))
        {
            let module = test.split_once("::").map_or(test, |(module, _)| module);
            modules.entry(format!("{package}/{module}")).or_default().push(test.into());
        }
        Ok(modules.into_iter().map(|(name, tests)| Program { name, tests, ..self.clone() }).collect())
    }

    fn command(&self, tier: Tier) -> Command {
        // The daemons in a lab have real timeouts, so they take precedence over tests that only compute.
        let mut command = Command::new("env");
        command
            .args([DEFAULT_SIGNALS, "nice", "-n", if self.is_lab { "0" } else { BACKGROUND_NICENESS }])
            .arg(&self.path);
        if !self.tests.is_empty() {
            command.arg("--exact").args(&self.tests);
        }
        for name in tier.omitted(&self.name) {
            command.args(["--skip", name]);
        }
        if tier != Tier::Ci {
            command.env(test_support::RELEVO_ONLY, "1");
        }
        // The tests of an ordinary user need the system's programs too.
        command.env("PATH", format!("{}:/usr/sbin:/sbin", std::env::var("PATH").unwrap_or_default()));
        without_package(&mut command);
        // Use the same environment and directory as Cargo.
        command.env("CARGO_MANIFEST_DIR", &self.directory).current_dir(&self.directory).arg("--show-output");
        command
    }
}

/// The combined results of a step's programs.
#[derive(Default)]
struct Outcome {
    count: Count,
    failed: Vec<String>,
}

/// The result of one program.
struct Run {
    count: Count,
    fault: Option<String>,
}

impl Outcome {
    fn add(&mut self, run: &Run) {
        self.count.add(&run.count);
        self.failed.extend(run.fault.clone());
    }

    fn finish(self) -> (Count, Result<(), String>) {
        let result = match (self.failed.is_empty(), self.count.passed) {
            (true, 0) if self.count.skipped == 0 => Err("no test ran".into()),
            (true, _) => Ok(()),
            (false, _) => Err(self.failed.join("; ")),
        };
        (self.count, result)
    }
}

/// Runs each program once, `at_a_time` in parallel. Their output is saved in `target/tests`.
pub fn run(programs: Vec<Program>, at_a_time: usize, tier: Tier) -> (Count, Result<(), String>) {
    let outcome = Mutex::new(Outcome::default());
    side_by_side(programs.into_iter().enumerate().collect(), at_a_time, |(index, program)| {
        let command = program.command(tier);
        // A lab has its own directories, and removes them.
        let run = if program.is_lab {
            run_one(&program.name, command)
        } else {
            run_in_scratch(&program.name, command, index)
        };
        outcome.lock().unwrap_or_else(PoisonError::into_inner).add(&run);
    });
    outcome.into_inner().unwrap_or_else(PoisonError::into_inner).finish()
}

/// Gives a program a directory for temporary files and shadow CIBs, and removes it afterwards. It is not in the checkout,
/// whose path may be too long for a socket.
fn run_in_scratch(name: &str, mut command: Command, index: usize) -> Run {
    let scratch = std::env::temp_dir().join(format!("relevo-{}-{index}", std::process::id()));
    let describe = |error: std::io::Error| format!("{name}: {}: {error}", scratch.display());
    // A run that was killed may have had the same process ID.
    let _ = std::fs::remove_dir_all(&scratch);
    if let Err(error) = std::fs::create_dir(&scratch) {
        return Run { count: Count::default(), fault: Some(describe(error)) };
    }
    command.env("TMPDIR", &scratch).env("CIB_shadow_dir", &scratch);
    let run = run_one(name, command);
    if let Err(error) = std::fs::remove_dir_all(&scratch) {
        eprintln!("cannot remove the temporary files of {}", describe(error));
    }
    run
}

/// Runs the examples in the documentation.
pub fn run_examples() -> (Count, Result<(), String>) {
    let mut command = Command::new("cargo");
    without_package(&mut command);
    command.args(["test", "--workspace", "--no-fail-fast", "--doc"]).current_dir(root());
    run_script("examples", command)
}

/// Runs a program that prints a result line like the test harness.
pub fn run_script(name: &str, command: Command) -> (Count, Result<(), String>) {
    let mut outcome = Outcome::default();
    outcome.add(&run_one(name, command));
    outcome.finish()
}

/// Held while a program's output is printed, so that outputs do not interleave.
static PRINTS: Mutex<()> = Mutex::new(());

fn run_one(name: &str, mut command: Command) -> Run {
    let start = Instant::now();
    let result = output(name, &mut command);
    let took_s = start.elapsed().as_secs_f64();
    let _turn = PRINTS.lock().unwrap_or_else(PoisonError::into_inner);
    let mut count = Count::default();
    let fault = match result {
        Ok((status, text)) => {
            show(&text, &mut count, &mut std::io::stdout().lock());
            match (status.success(), count.failed) {
                (true, _) => None,
                (false, 0) => Some(format!("ended early, {status}")),
                (false, failed) => Some(format!("{failed} tests failed")),
            }
        }
        Err(reason) => Some(reason),
    };
    let (mark, Count { passed, failed, .. }) = (if fault.is_none() { '✓' } else { '✗' }, &count);
    println!("  {mark} {name:<28} {passed:>4} passed {failed:>4} failed {took_s:>6.1} s");
    Run { count, fault: fault.map(|fault| format!("{name}: {fault}")) }
}

/// The exit status and output. Output goes to a file, because a pipe would stay open as long as any process that a test left
/// behind, and a file can be followed meanwhile.
///
/// # Errors
/// When it cannot start, or the file cannot be written or read.
pub fn output(name: &str, command: &mut Command) -> Result<(ExitStatus, String), String> {
    let directory = target().join("tests");
    let path = directory.join(format!("{}.log", name.replace('/', "-")));
    let place = |error: std::io::Error| format!("{}: {error}", path.display());
    std::fs::create_dir_all(&directory).map_err(place)?;
    let file = std::fs::File::create(&path).map_err(place)?;
    let status = command.stdin(Stdio::null()).stdout(file).status().map_err(|error| error.to_string())?;
    let bytes = std::fs::read(&path).map_err(place)?;
    Ok((status, String::from_utf8_lossy(&bytes).into_owned()))
}

/// Prints the relevant lines, records skipped tests, and updates the counts.
fn show(text: &str, count: &mut Count, output: &mut impl Write) {
    let mut is_shown = true;
    let mut skipping = BTreeSet::new();
    for line in text.lines() {
        match line {
            "successes:" => is_shown = false,
            "failures:" => is_shown = true,
            _ => {}
        }
        if let Some(numbers) = line.strip_prefix("test result: ") {
            is_shown = true;
            count.add_result(numbers);
            continue;
        }
        if let Some(reason) = line.strip_prefix(SKIPPED) {
            // A test names itself in brackets and may skip several parts. A script counts its own results.
            match reason.trim_start().strip_prefix('[').and_then(|rest| rest.split_once(']')) {
                Some((test, reason)) => {
                    if skipping.insert(test) {
                        note(reason);
                    }
                }
                None => {
                    note(reason);
                    count.skipped += 1;
                }
            }
        }
        // Omit the hundreds of lines that only say "ok".
        let is_plain = line.starts_with("running ")
            || line.ends_with(" has been running for over 60 seconds")
            || (line.starts_with("test ") && line.ends_with(" ... ok"));
        if (is_shown && !is_plain && !line.is_empty()) || line.starts_with(SKIPPED) {
            let _ = writeln!(output, "{line}");
        }
    }
    // The test harness has counted them as passed.
    let tests = u64::try_from(skipping.len()).unwrap_or(u64::MAX);
    count.passed = count.passed.saturating_sub(tests);
    count.skipped += tests;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cargo_names_the_test_programs() {
        let message = |kind: &str, is_test: bool| {
            let target = serde_json::json!({ "kind": [kind], "name": "ring" });
            let profile = serde_json::json!({ "test": is_test });
            let path = "/x/relevo/Cargo.toml";
            serde_json::json!({ "manifest_path": path, "target": target, "profile": profile, "executable": "/x/p" })
                .to_string()
        };
        let named = |line: &str| program(line).map(|program| (program.name, program.directory));
        assert_eq!(named(&message("test", true)), Some(("relevo/ring".into(), "/x/relevo".into())));
        assert_eq!(named(&message("lib", true)), Some(("relevo/lib".into(), "/x/relevo".into())));
        assert_eq!(named(&message("bin", false)), None);
        assert_eq!(named("{\"reason\":\"build-finished\"}"), None);
    }

    #[test]
    fn skipped_and_failed_tests_are_counted() {
        let run = |script: &str| {
            let mut command = Command::new("/bin/sh");
            command.args(["-c", script]);
            let mut outcome = Outcome::default();
            outcome.add(&run_one("a-script", command));
            outcome.finish()
        };
        let (count, result) = run("echo 'test result: ok. 3 passed; 0 failed; 1 ignored;'");
        assert_eq!((count.passed, count.failed, count.ignored, result), (3, 0, 1, Ok(())));
        let (count, result) = run("echo 'test result: FAILED. 2 passed; 1 failed; 0 ignored;'; exit 101");
        assert_eq!((count.passed, count.failed), (2, 1));
        assert!(result.is_err_and(|reason| reason.contains("1 tests failed")));
        // A program that dies before its result is a failure too.
        assert!(run("kill -9 $$").1.is_err_and(|reason| reason.contains("ended early")));
    }

    #[test]
    fn a_skipped_test_does_not_count_as_passed() {
        let mut count = Count::default();
        show(
            "SKIPPED: [a] no x\nSKIPPED: [a] no y\ntest result: ok. 3 passed; 0 failed;\n",
            &mut count,
            &mut std::io::sink(),
        );
        assert_eq!((count.passed, count.skipped), (2, 1));
    }
}
