//! The tour: a cluster walkthrough, run as a user would type it and checked step by step.

mod check;
mod client;
mod demonstration;
mod screen;
mod step;
mod terminal;
mod tutorial;

use crate::api::{Lab, LabOptions};
use crate::error::Result;
use crate::layout::{DIRECTORY_VARIABLE, Layout, Stack};
use client::Client;
use screen::Screen;
use std::ffi::OsStr;
use std::path::Path;
use std::time::{Duration, Instant};
use step::{Action, On, Section, Step};
use sys::signal::{SIGHUP, SIGINT, SIGTERM};

/// Lines of a command's output that the transcript shows.
const SHOWN_LINES: usize = 48;
/// Explains the times of the power cuts in the summary.
const TIMEOUTS: &str = "
A silent node is removed after 2.8 s while only virtual IPs can move, so that a brief outage moves nothing.
With fencing the wait is 6.6 s, as upstream. With `relevo vip add --fast` it is 0.225 s.";

/// The options of `relevo lab tour`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Options {
    /// Leave the lab up after a failure.
    pub(crate) keep: bool,
    /// Leave the lab up in any case.
    pub(crate) stay: bool,
    /// Print the full transcript.
    pub(crate) verbose: bool,
}

/// Outcome of a command.
#[derive(Clone, Debug, Default)]
struct Outcome {
    status: i32,
    text: String,
}

struct Tour<'a> {
    lab: &'a Lab,
    screen: Screen,
    passed: usize,
    failed: Vec<String>,
    blackouts: Vec<(&'static str, Duration)>,
}

/// System programs that the tour runs, and the packages that provide them.
const PROGRAMS: [(&str, &str); 2] = [("watch", "procps"), ("curl", "curl")];

/// If programs that the tour needs are missing, returns a message with the command to install them.
fn missing_programs(path: &OsStr) -> Option<String> {
    let is_there = |name: &str| std::env::split_paths(path).any(|folder| folder.join(name).exists());
    let missing: Vec<&(&str, &str)> = PROGRAMS.iter().filter(|(name, _)| !is_there(name)).collect();
    let list = |part: fn(&(&'static str, &'static str)) -> &'static str, between: &str| {
        missing.iter().map(|entry| part(entry)).collect::<Vec<_>>().join(between)
    };
    let (names, packages) = (list(|entry| entry.0, " and "), list(|entry| entry.1, " "));
    (!missing.is_empty()).then(|| {
        format!("The tour requires {names}, not installed on this machine: apt-get install {packages}")
    })
}

/// Runs the tour in its own lab and returns the exit status: 0 if every check passed.
pub(crate) fn run(program: &Path, stack: Stack, options: Options) -> Result<i32> {
    let start = Instant::now();
    if let Some(message) = missing_programs(&std::env::var_os("PATH").unwrap_or_default()) {
        sys::errln!("{message}");
        return Ok(1);
    }
    // Must precede any thread creation, so that only the waiting thread receives these signals.
    let signals = sys::SignalFd::new(&[SIGINT, SIGTERM, SIGHUP]);
    let mut dir = Layout::usual().dir.into_os_string();
    dir.push("-tour");
    sys::outln!("$ relevo lab up    # {stack}");
    let lab = Lab::up(&LabOptions { stack, dir: Some(dir.into()), ..LabOptions::new(program) })?;
    if let Ok(signals) = signals {
        take_down_when_interrupted(lab.clone(), signals);
    }

    let screen = Screen::new(options.verbose);
    let mut tour = Tour { lab: &lab, screen, passed: 0, failed: Vec::new(), blackouts: Vec::new() };
    let is_complete = tour.check_tutorial() && (stack == Stack::Upstream || tour.demonstrate());
    if !is_complete {
        sys::outln!("The remaining steps depend on this one; stopping the tour.");
    }

    let has_failed = !tour.failed.is_empty();
    tour.print_downtimes();
    if !has_failed && stack != Stack::Upstream {
        sys::outln!("{TIMEOUTS}");
        print_next_steps(&lab, options);
    }
    tour.print_result(start.elapsed());

    if has_failed && (options.keep || options.stay) {
        sys::outln!("  The lab is still up: export {DIRECTORY_VARIABLE}={}", lab.dir().display());
    } else if !options.stay {
        lab.down()?;
    }
    Ok(i32::from(has_failed))
}

fn print_next_steps(lab: &Lab, options: Options) {
    // Under `cargo run`, the program is not in PATH.
    let program = std::env::args_os().next().unwrap_or_default();
    let relevo = program.to_string_lossy();

    if options.stay {
        sys::outln!("\nThe cluster is still running. To use it:");
    } else {
        sys::outln!("\nTo keep this cluster and open its web UI:");
        sys::outln!("  {relevo} lab tour --stay");
    }
    sys::outln!("  export {DIRECTORY_VARIABLE}={}", lab.dir().display());
    sys::outln!("  {relevo} lab web           # the web UI; user hacluster, password hapass");
    sys::outln!("  {relevo} lab shell nodo1   # a shell on a node");
    sys::outln!("  {relevo} lab down          # removes the lab");
    sys::outln!("To build your own, follow docs/getting-started.md.\n");
}

fn take_down_when_interrupted(lab: Lab, signals: sys::SignalFd) {
    std::thread::spawn(move || {
        if sys::poll::wait_one(&signals, sys::Interest::READ, None).is_ok() {
            sys::errln!("\ninterrupted; taking the lab down");
            let _ = lab.down();
            std::process::exit(130);
        }
    });
}

impl Tour<'_> {
    /// Returns whether the tour can continue.
    fn check_tutorial(&mut self) -> bool {
        self.screen.overview("\n=== Checking the pcs tutorial (--verbose shows every command) ===");
        for section in tutorial::sections() {
            if !self.section(&section) {
                return false;
            }
            self.screen.overview(&format!("  ✓ {}", section.title));
        }
        true
    }

    /// Returns whether all steps were run.
    fn demonstrate(&mut self) -> bool {
        for section in demonstration::sections() {
            self.screen.overview(&format!("\n=== {} ===", section.title));
            if !self.section(&section) {
                return false;
            }
        }
        true
    }

    /// Returns whether the tour can continue.
    fn section(&mut self, section: &Section) -> bool {
        self.screen.transcript(&format!("\n=== {} ===\n", section.title));
        let stack = if self.lab.plan().stack == Stack::Upstream { On::Upstream } else { On::Ours };
        for step in section.steps.iter().filter(|step| step.on == On::Both || step.on == stack) {
            if !self.step(step) && step.essential {
                return false;
            }
        }
        true
    }

    /// Runs a step and returns whether its check passed.
    fn step(&mut self, step: &Step) -> bool {
        let (prompt, command) = match step.action {
            Action::Run(host, line) | Action::Type(host, line, _) => (format!("{host}:~# "), line.to_owned()),
            Action::Lab(words) => ("$ relevo lab ".to_owned(), words.join(" ")),
        };
        self.screen.transcript(&format!("{prompt}{command}"));
        if step.excerpt.is_some() {
            self.screen.overview(&format!("{prompt}{command}"));
        }

        let client = step.measured.and_then(|(_, protocol)| Client::start(self.lab, protocol).ok());
        let (outcome, verdict) = self.act_until_checked(step);
        let downtime = client.and_then(|client| client.finish().ok());
        if let (Some((name, _)), Some(downtime)) = (step.measured, downtime) {
            self.blackouts.push((name, downtime));
        }

        self.transcribe(&outcome);
        if let Err(reason) = verdict {
            self.screen.reveal();
            self.screen.transcript(&format!("  ✗ {}: {reason}\n", step.check.describe()));
            self.failed.push(format!("{command}: {reason}"));
            return false;
        }
        self.passed += 1;
        self.show_success(step, &outcome, downtime);
        true
    }

    fn act_until_checked(&self, step: &Step) -> (Outcome, std::result::Result<(), String>) {
        let start = Instant::now();
        let mut outcome = self.act(&step.action);
        loop {
            let verdict = step.check.judge(self.lab, &outcome);
            if verdict.is_ok() || start.elapsed() > step.wait_timeout {
                return (outcome, verdict);
            }
            std::thread::sleep(Duration::from_millis(20));
            if step.check.repeats_command() {
                outcome = self.act(&step.action);
            }
        }
    }

    fn act(&self, action: &Action) -> Outcome {
        let outcome = match action {
            Action::Run(host, line) => self.lab.shell(host, line).map(|output| {
                let (stdout, stderr) =
                    (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
                Outcome { status: output.status.code().unwrap_or(1), text: format!("{stderr}{stdout}") }
            }),
            Action::Type(host, line, typing) => {
                terminal::run(self.lab, host, line, typing).map(|(status, text)| Outcome { status, text })
            }
            Action::Lab(words) => self.order(words).map(|()| Outcome::default()),
        };
        outcome.unwrap_or_else(|e| Outcome { status: 1, text: format!("relevo lab: {e}\n") })
    }

    fn order(&self, words: &[&str]) -> Result<()> {
        match words {
            ["dns", state] => crate::cli::set_dns(self.lab, *state == "on"),
            ["kill", host] => self.lab.kill(host),
            ["boot", host] => self.lab.boot(host),
            _ => Err(crate::Error::Failed(format!("no such step: {words:?}"))),
        }
    }

    fn transcribe(&mut self, outcome: &Outcome) {
        let lines: Vec<&str> = outcome.text.lines().collect();
        for line in lines.iter().take(SHOWN_LINES) {
            self.screen.transcript(line);
        }
        if lines.len() > SHOWN_LINES {
            self.screen.transcript(&format!("… {} more lines", lines.len() - SHOWN_LINES));
        }
        if outcome.status != 0 {
            self.screen.transcript(&format!("[exit status {}]", outcome.status));
        }
    }

    fn show_success(&mut self, step: &Step, outcome: &Outcome, downtime: Option<Duration>) {
        let blackout = downtime.map(|time| format!(" · blackout {:.1} ms", time.as_secs_f64() * 1000.0));
        self.screen.transcript(&format!("  ✓ {}{}\n", step.check.describe(), blackout.unwrap_or_default()));

        let Some(excerpt) = step.excerpt else { return };
        for line in excerpt.of(&outcome.text) {
            self.screen.overview(line);
        }
        if let Some(downtime) = downtime {
            self.screen
                .overview(&format!("  ✓ the client's requests failed for {:.2} s", downtime.as_secs_f64()));
        }
    }

    fn print_downtimes(&self) {
        sys::outln!("\n=== Summary ===");
        for (name, downtime) in &self.blackouts {
            sys::outln!("  {name:<44} blackout {:>9.1} ms", downtime.as_secs_f64() * 1000.0);
        }
    }

    fn print_result(&self, took: Duration) {
        sys::outln!(
            "  {} checks passed, {} failed, in {:.1} s",
            self.passed,
            self.failed.len(),
            took.as_secs_f64()
        );
        for failure in &self.failed {
            sys::outln!("  ✗ {failure}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::missing_programs;

    #[test]
    fn missing_programs_are_reported_with_their_packages() {
        let nowhere = missing_programs("/nonexistent:/proc".as_ref()).unwrap();
        assert!(
            nowhere.contains("watch and curl") && nowhere.ends_with("apt-get install procps curl"),
            "{nowhere}"
        );
        let scratch = tempfile::tempdir().unwrap();
        let folder = scratch.path().to_owned();
        std::fs::write(folder.join("watch"), "").unwrap();
        assert!(missing_programs(folder.as_os_str()).unwrap().ends_with("apt-get install curl"));
        std::fs::write(folder.join("curl"), "").unwrap();
        assert_eq!(missing_programs(folder.as_os_str()), None);
    }
}
