//! The tour: a cluster walkthrough, run as a user would type it and checked step by step.

mod check;
mod steps;
mod terminal;

use crate::api::{Lab, LabOptions};
use crate::error::Result;
use crate::layout::{Layout, Stack};
use crate::watch::{WatchOptions, WatchReport};
use check::Check;
use std::ffi::OsStr;
use std::path::Path;
use std::time::{Duration, Instant};
use sys::signal::{SIGHUP, SIGINT, SIGTERM};
use terminal::Typing;

/// Lines of a command's output that are shown.
const SHOWN_LINES: usize = 48;
/// Maximum time for which a measured step is watched.
const WATCH_SECONDS: u64 = 120;
/// A watch continues this long after the check has passed, to catch late gaps.
const WATCH_TAIL: Duration = Duration::from_millis(300);

/// What a step does.
#[derive(Clone, Copy, Debug)]
enum Action {
    /// A command line in a host.
    Run(&'static str, &'static str),
    /// The same, on a terminal, with what is typed into it.
    Type(&'static str, &'static str, &'static [Typing]),
    /// A command of the lab itself.
    Lab(&'static [&'static str]),
}

/// Which stacks a step is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum On {
    Both,
    /// Relevo only, for steps where its tools are meant to do more than upstream's.
    Ours,
    Upstream,
}

/// One step of the tour.
#[derive(Clone, Copy, Debug)]
struct Step {
    action: Action,
    check: Check,
    /// How long the check is repeated until it passes; output checks repeat the command.
    wait_timeout: Duration,
    /// If set, the virtual IP's downtime is measured and listed in the summary under this name.
    measured: Option<&'static str>,
    on: On,
    /// Later steps depend on this one, so the tour ends if it fails.
    essential: bool,
}

#[derive(Debug)]
enum Item {
    Title(&'static str),
    Step(Step),
}

/// Outcome of a command.
#[derive(Clone, Debug, Default)]
struct Outcome {
    status: i32,
    text: String,
}

struct Tour<'a> {
    lab: &'a Lab,
    passed: usize,
    failed: Vec<String>,
    blackouts: Vec<(&'static str, WatchReport)>,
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

/// Runs the tour in its own lab and returns the exit status: 0 if every check passed. With `keep`, the lab stays up for
/// inspection after a failure.
pub(crate) fn run(program: &Path, stack: Stack, keep: bool) -> Result<i32> {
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
    let mut tour = Tour { lab: &lab, passed: 0, failed: Vec::new(), blackouts: Vec::new() };
    for item in steps::steps() {
        match item {
            Item::Title(title) => sys::outln!("\n=== {title} ===\n"),
            Item::Step(step) => {
                let ours = lab.plan().stack != Stack::Upstream;
                let meant = step.on == On::Both || (step.on == On::Ours) == ours;
                if meant && !tour.step(&step) && step.essential {
                    sys::outln!("The remaining steps depend on this one; stopping the tour.\n");
                    break;
                }
            }
        }
    }
    let status = tour.summary(start.elapsed());
    if keep && status != 0 {
        sys::outln!(
            "  The lab is still up: export {}={}",
            crate::layout::DIRECTORY_VARIABLE,
            lab.dir().display()
        );
    } else {
        lab.down()?;
    }
    Ok(status)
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
    /// Runs a step and returns whether its check passed.
    fn step(&mut self, step: &Step) -> bool {
        let (prompt, command) = match step.action {
            Action::Run(host, line) | Action::Type(host, line, _) => (format!("{host}:~# "), line.to_owned()),
            Action::Lab(words) => ("$ relevo lab ".to_owned(), words.join(" ")),
        };
        sys::outln!("{prompt}{command}");
        let watch = step.measured.and_then(|_| {
            self.lab
                .watch(&WatchOptions { seconds: WATCH_SECONDS, interval_ms: 1, ..WatchOptions::default() })
                .ok()
        });
        if watch.is_some() {
            // Let the watch see the address before it goes away.
            std::thread::sleep(WATCH_TAIL);
        }
        let (outcome, verdict) = self.act_until_checked(step);
        let report = watch.and_then(|watch| {
            std::thread::sleep(WATCH_TAIL);
            watch.finish().ok()
        });
        show(&outcome);
        let passed = verdict.is_ok();
        self.judge(&command, step, report, verdict);
        passed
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

    fn judge(
        &mut self,
        command: &str,
        step: &Step,
        report: Option<WatchReport>,
        verdict: std::result::Result<(), String>,
    ) {
        let blackout =
            report.as_ref().map(|r| format!(" · blackout {:.1} ms", r.longest_gap_us() as f64 / 1000.0));
        match verdict {
            Ok(()) => {
                self.passed += 1;
                sys::outln!("  ✓ {}{}\n", step.check.describe(), blackout.unwrap_or_default());
            }
            Err(reason) => {
                sys::outln!("  ✗ {}: {reason}\n", step.check.describe());
                self.failed.push(format!("{command}: {reason}"));
            }
        }
        if let (Some(name), Some(report)) = (step.measured, report) {
            self.blackouts.push((name, report));
        }
    }

    fn summary(&self, took: Duration) -> i32 {
        sys::outln!("=== Summary ===\n");
        for (name, report) in &self.blackouts {
            sys::outln!("  {name:<44} blackout {:>9.1} ms", report.longest_gap_us() as f64 / 1000.0);
        }
        sys::outln!(
            "  {} checks passed, {} failed, in {:.1} s",
            self.passed,
            self.failed.len(),
            took.as_secs_f64()
        );
        for failure in &self.failed {
            sys::outln!("  ✗ {failure}");
        }
        i32::from(!self.failed.is_empty())
    }
}

fn show(outcome: &Outcome) {
    let lines: Vec<&str> = outcome.text.lines().collect();
    for line in lines.iter().take(SHOWN_LINES) {
        sys::outln!("{line}");
    }
    if lines.len() > SHOWN_LINES {
        sys::outln!("… {} more lines", lines.len() - SHOWN_LINES);
    }
    if outcome.status != 0 {
        sys::outln!("[exit status {}]", outcome.status);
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
        let folder = std::env::temp_dir().join(format!("relevo-tour-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("watch"), "").unwrap();
        assert!(missing_programs(folder.as_os_str()).unwrap().ends_with("apt-get install curl"));
        std::fs::write(folder.join("curl"), "").unwrap();
        assert_eq!(missing_programs(folder.as_os_str()), None);
        std::fs::remove_dir_all(&folder).unwrap();
    }
}
