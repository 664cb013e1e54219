//! Builds and runs the workspace's test programs, and parses their output.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::channel;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::report::{Count, SKIPPED, note};
use crate::run::{BACKGROUND_NICENESS, DEFAULT_SIGNALS, root, side_by_side, stdout, target, without_package};
use crate::tier::{self, Tier};

/// The time after which a test counts as hung. It allows for a busy machine, on which tests without a lab come last.
const TEST_LIMIT: Duration = Duration::from_secs(30 * 60);
/// The same for the long matrices of the gate.
const GATE_TEST_LIMIT: Duration = Duration::from_secs(85 * 60);
/// The one program with a harness of its own, which has a single test.
const OWN_HARNESS: &str = "lab/lab";

/// A test program or one module of it, ready to run.
#[derive(Clone)]
pub struct Program {
    /// Package and target, or for a lab test its module: `relevo/lib`, `relevo/integration`, `relevo/ring`.
    pub name: String,
    tests: Vec<String>,
    path: PathBuf,
    /// The package's directory, in which the tests run.
    directory: PathBuf,
    /// Its manifest says `test = false`. Its tests mostly wait, so more of them can run at once.
    is_lab: bool,
}

/// The programs without a lab, and the modules of those with one.
pub struct Programs {
    pub alone: Vec<Program>,
    pub labs: Vec<Program>,
}

/// Builds only the tests with a lab, and the programs that they run.
///
/// # Errors
/// When something does not build.
pub fn build_labs() -> Result<Vec<Program>, String> {
    Ok(build_targets(&["--test", "lab*"])?.labs)
}

/// Builds all tests, and the programs that they run.
///
/// # Errors
/// When something does not build.
pub fn build(tier: Tier) -> Result<Programs, String> {
    // `--tests` would override the pattern, and leave out the lab tests.
    let mut options = vec!["--lib", "--bins", "--test", "*"];
    if tier != Tier::Ci {
        // Optimising the simulator takes much longer than it saves in these few runs.
        options.push("--config=profile.dev.package.cluster-sim.opt-level=0");
    }
    let programs = build_targets(&options)?;

    let exists = |name: &str| programs.labs.iter().chain(&programs.alone).any(|program| program.name == name);
    if let Some(unknown) = tier::named().find(|name| !exists(name)) {
        return Err(format!("there is no test program {unknown} (xtask/src/tier.rs)"));
    }
    Ok(programs)
}

fn build_targets(options: &[&str]) -> Result<Programs, String> {
    let format = "--message-format=json-render-diagnostics";
    let arguments = [&["test", "--quiet", "--workspace", "--no-run", format], options].concat();
    eprintln!("\n▸ cargo {}", arguments.join(" "));

    let mut command = Command::new("nice");
    command.args(["-n", BACKGROUND_NICENESS, "cargo"]);
    without_package(&mut command);
    let output = command.args(arguments).current_dir(root()).stderr(Stdio::inherit()).output();
    let output = output.map_err(|error| format!("cargo test: {error}"))?;
    if !output.status.success() {
        return Err("the tests do not build".into());
    }

    let mut labs = Vec::new();
    let mut alone = Vec::new();
    for mut program in String::from_utf8_lossy(&output.stdout).lines().filter_map(program) {
        program.tests = program.list()?;
        if program.is_lab {
            labs.extend(program.modules());
        } else {
            alone.push(program);
        }
    }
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
    fn list(&self) -> Result<Vec<String>, String> {
        if self.name == OWN_HARNESS {
            return Ok(vec!["all".into()]);
        }

        let list = stdout(&self.path.to_string_lossy(), &["--list", "--format=terse"]);
        let list = list.ok_or_else(|| format!("{} cannot list its tests", self.name))?;
        Ok(list.lines().filter_map(|line| line.strip_suffix(": test")).map(String::from).collect())
    }

    /// Splits a program of lab tests into its modules, which the tiers and the command line select.
    fn modules(self) -> Vec<Program> {
        let Some(package) = self.name.strip_suffix("/labs") else { return vec![self] };
        let mut modules: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for test in &self.tests {
            let module = test.split("::").next().unwrap_or(test);
            modules.entry(format!("{package}/{module}")).or_default().push(test.clone());
        }
        modules.into_iter().map(|(name, tests)| Program { name, tests, ..self.clone() }).collect()
    }

    /// Runs one test in a process of its own.
    fn run(&self, test: &str, tier: Tier) -> Outcome {
        let name = format!("{} {test}", self.name);
        let mut command = self.command(test, tier);
        let limit = if Tier::Ci.has_lab(&self.name) { TEST_LIMIT } else { GATE_TEST_LIMIT };
        // A lab has its own directories, and removes them.
        if self.is_lab {
            return run_one(&name, command, limit);
        }

        // This is not in the checkout, whose path may be too long for a socket.
        match tempfile::tempdir() {
            Ok(scratch) => {
                command.env("TMPDIR", scratch.path()).env("CIB_shadow_dir", scratch.path());
                run_one(&name, command, limit)
            }
            Err(error) => Outcome { failed: vec![format!("{name}: {error}")], ..Outcome::default() },
        }
    }

    fn command(&self, test: &str, tier: Tier) -> Command {
        // The daemons in a lab have real timeouts, so they take precedence over tests that only compute.
        let mut command = Command::new("env");
        command
            .args([DEFAULT_SIGNALS, "nice", "-n", if self.is_lab { "0" } else { BACKGROUND_NICENESS }])
            .arg(&self.path);
        if self.name != OWN_HARNESS {
            command.args(["--exact", test]);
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

/// The combined results of some processes.
#[derive(Default)]
struct Outcome {
    count: Count,
    failed: Vec<String>,
    processes: usize,
    took: Duration,
}

impl Outcome {
    fn add(&mut self, other: &Outcome) {
        self.count.add(&other.count);
        self.failed.extend_from_slice(&other.failed);
        self.processes += other.processes;
        self.took += other.took;
    }

    fn print(&self, name: &str) {
        let mark = if self.failed.is_empty() { '✓' } else { '✗' };
        let Count { passed, failed, .. } = self.count;
        println!(
            "  {mark} {name:<28} {passed:>4} passed {failed:>4} failed {:>6.1} s",
            self.took.as_secs_f64()
        );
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

/// Runs each test of a tier once, `at_a_time` in parallel. Their output is saved in `target/tests`.
pub fn run(mut programs: Vec<Program>, at_a_time: usize, tier: Tier) -> (Count, Result<(), String>) {
    for program in &mut programs {
        let omitted = tier.omitted(&program.name);
        program.tests.retain(|test| !omitted.iter().any(|part| test.contains(part)));
    }

    // The labs of each module are spread over the whole run, because those with a browser or upstream are all expensive.
    let mut tests = Vec::new();
    for (index, program) in programs.iter().enumerate() {
        for (position, test) in program.tests.iter().enumerate() {
            let percent = if program.is_lab { 100 * position / program.tests.len() } else { 0 };
            tests.push((percent, index, test));
        }
    }
    tests.sort();

    let outcomes = Mutex::new(BTreeMap::<usize, Outcome>::new());
    side_by_side(tests, at_a_time, |(_, index, test)| {
        let program = &programs[index];
        let result = program.run(test, tier);

        let mut outcomes = outcomes.lock().unwrap_or_else(PoisonError::into_inner);
        let outcome = outcomes.entry(index).or_default();
        outcome.add(&result);
        if outcome.processes == program.tests.len() {
            outcome.print(&program.name);
        }
    });

    let mut total = Outcome::default();
    for outcome in outcomes.into_inner().unwrap_or_else(PoisonError::into_inner).values() {
        total.add(outcome);
    }
    total.finish()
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
    let outcome = run_one(name, command, Duration::MAX);
    outcome.print(name);
    outcome.finish()
}

fn run_one(name: &str, mut command: Command, limit: Duration) -> Outcome {
    let start = Instant::now();
    let result = output_within(name, &mut command, limit);
    let took = start.elapsed();

    let mut count = Count::default();
    let fault = match result {
        Ok((status, text)) => {
            show(&text, &mut count, &mut std::io::stdout().lock());
            match (status.success(), count.failed) {
                (true, _) => None,
                (false, 0) => Some(format!("ended early, {status}")),
                (false, failed) => Some(format!("{failed} tests failed{}", first_panic(&text))),
            }
        }
        Err(reason) => Some(reason),
    };
    Outcome {
        count,
        failed: fault.map(|fault| format!("{name}: {fault}")).into_iter().collect(),
        processes: 1,
        took,
    }
}

/// The place and the end of the first panic's message, for the summary: CI services show only the end of a long log.
fn first_panic(output: &str) -> String {
    const LINES_MAX: usize = 10;
    const WIDTH_MAX: usize = 200;

    let mut lines = output.lines().skip_while(|line| !line.contains(" panicked at "));
    let Some(place) = lines.next() else { return String::new() };
    let is_end = |line: &str| ["stack backtrace:", "note: run with"].iter().any(|end| line.starts_with(end));
    let message: Vec<&str> = lines.take_while(|line| !is_end(line)).collect();

    let mut excerpt = String::new();
    for line in [place].iter().chain(&message[message.len().saturating_sub(LINES_MAX)..]) {
        excerpt.push_str("\n    ");
        excerpt.extend(line.chars().take(WIDTH_MAX));
    }
    excerpt + "\n"
}

/// The exit status and output. Output goes to a file, because a pipe would stay open as long as any process that a test left
/// behind, and a file can be followed meanwhile.
///
/// # Errors
/// When it cannot start, or the file cannot be written or read.
pub fn output(name: &str, command: &mut Command) -> Result<(ExitStatus, String), String> {
    output_within(name, command, Duration::MAX)
}

fn output_within(name: &str, command: &mut Command, limit: Duration) -> Result<(ExitStatus, String), String> {
    let directory = target().join("tests");
    let path = directory.join(format!("{}.log", name.replace("::", "-").replace(['/', ' '], "-")));
    let place = |error: std::io::Error| format!("{}: {error}", path.display());
    std::fs::create_dir_all(&directory).map_err(place)?;
    let file = std::fs::File::create(&path).map_err(place)?;
    let child = command.stdin(Stdio::null()).stdout(file).spawn().map_err(|error| error.to_string())?;
    let status = wait(child, limit)?;
    let bytes = std::fs::read(&path).map_err(place)?;
    Ok((status, String::from_utf8_lossy(&bytes).into_owned()))
}

/// Waits for a process. After the limit, it is killed and its labs are removed.
fn wait(mut child: Child, limit: Duration) -> Result<ExitStatus, String> {
    let id = child.id();
    let pid = Pid::from_child(&child);
    let (sender, ended) = channel();
    std::thread::spawn(move || sender.send(child.wait()));
    if let Ok(status) = ended.recv_timeout(limit) {
        return status.map_err(|error| error.to_string());
    }

    let _ = kill_process(pid, Signal::KILL);
    live::remove_labs_of(id);
    Err(format!("did not end within {} s", limit.as_secs()))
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
            run_script("a-script", command)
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
    fn the_summary_has_the_end_of_a_panic() {
        let message = "earlier\n".repeat(50) + "the cause";
        let excerpt =
            first_panic(&format!("ok\nthread 't' panicked at a.rs:1:\n{message}\nstack backtrace:\n 0"));
        assert!(excerpt.starts_with("\n    thread 't' panicked at a.rs:1:\n"), "{excerpt}");
        assert!(excerpt.ends_with("the cause\n") && excerpt.lines().count() == 12, "{excerpt}");
        assert_eq!(first_panic("ok"), "");
    }

    #[test]
    fn a_test_that_hangs_fails() {
        let mut command = Command::new("sleep");
        command.arg("600");
        let (_, result) = run_one("a-hung-test", command, Duration::ZERO).finish();
        assert!(result.is_err_and(|reason| reason.contains("did not end")));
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
