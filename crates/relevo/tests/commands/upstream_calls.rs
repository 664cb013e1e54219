//! Command lines that agents, monitoring checks and guides use, compared with what upstream's tools answer.
//!
//! Each `calls/*.txt` is a transcript: a line `$ SCRIPT`, the script's standard output, then `[exit STATUS]`. Lines that
//! start with `#` between cases are comments. Every script runs in `bash` on a fresh copy of `calls/cib.xml`. The answers were
//! recorded from Pacemaker 2.1.5 and crmsh 4.4.1; to record them again, run the ignored test `record` where those are
//! installed.

use std::path::Path;
use std::process::{Command, Output, Stdio};

use crate::common::PROGRAM;

const DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/commands/calls");
const SYSTEM_PATH: &str = "/usr/sbin:/usr/bin:/sbin:/bin";

/// A temporary directory in which scripts run.
struct Runner {
    directory: tempfile::TempDir,
    path: String,
}

impl Runner {
    fn upstream() -> Runner {
        let directory = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(directory.path().join("bin")).unwrap();
        Runner { path: format!("{}/bin:{SYSTEM_PATH}", directory.path().display()), directory }
    }

    fn relevo() -> Runner {
        let runner = Runner::upstream();
        for name in super::printed(&["--names"]).lines() {
            std::os::unix::fs::symlink(PROGRAM, runner.directory.path().join("bin").join(name)).unwrap();
        }
        runner
    }

    /// The lines of a transcript that follow the script.
    fn answer(&self, script: &str) -> String {
        let cib = self.directory.path().join("cib.xml");
        std::fs::copy(Path::new(DIRECTORY).join("cib.xml"), &cib).unwrap();
        let mut command = Command::new("bash");
        command.args(["-c", script]).current_dir(self.directory.path()).stdin(Stdio::null()).env_clear();
        command.envs([("PATH", self.path.as_str()), ("LC_ALL", "C.UTF-8"), ("TZ", "UTC"), ("USER", "root")]);
        let output = command.env("HOME", self.directory.path()).env("CIB_file", cib).output().unwrap();
        transcribed(&output)
    }
}

fn transcribed(output: &Output) -> String {
    let text = String::from_utf8_lossy(&output.stdout);
    // crmsh prints its coloured warnings on standard output.
    let lines = text.lines().filter(|line| !line.starts_with('\u{1b}'));
    let lines: String = lines.map(|line| format!("{}\n", line.trim_end())).collect();
    format!("{lines}[exit {}]\n", output.status.code().unwrap())
}

/// One case of a transcript.
#[derive(Default)]
struct Case {
    comments: String,
    script: String,
    answer: String,
}

fn read(file: &Path) -> Vec<Case> {
    let (mut cases, mut comments) = (Vec::<Case>::new(), String::new());
    for line in std::fs::read_to_string(file).unwrap().lines() {
        if let Some(script) = line.strip_prefix("$ ") {
            cases.push(Case {
                comments: std::mem::take(&mut comments),
                script: script.into(),
                ..Case::default()
            });
        } else if line.starts_with("# ") {
            comments += &format!("{line}\n");
        } else {
            cases.last_mut().unwrap().answer += &format!("{line}\n");
        }
    }
    cases
}

fn check(name: &str) {
    let runner = Runner::relevo();
    compare(&format!("{name}.txt"), |script| runner.answer(script));
}

fn compare(file: &str, run: impl Fn(&str) -> String) {
    let cases = read(&Path::new(DIRECTORY).join(file));
    assert!(!cases.is_empty());
    let differs = |Case { script, answer, .. }: &Case| {
        let ours = run(script);
        (ours != *answer).then(|| format!("$ {script}\n── upstream\n{answer}── Relevo\n{ours}"))
    };
    let wrong: Vec<String> = cases.iter().filter_map(differs).collect();
    assert!(wrong.is_empty(), "{} of {} differ\n{}", wrong.len(), cases.len(), wrong.join("\n"));
}

#[test]
fn calls_of_resource_agents() {
    check("agents");
}

#[test]
fn calls_of_resource_agents_in_a_running_cluster() {
    const AWAIT: &str = r#"await() {
        text=$1; shift
        for i in $(seq 300); do "$@" 2>/dev/null | grep -q -- "$text" && break; sleep 0.1; done
        "$@"
    }"#;
    let Some(cluster) = crate::common::cluster("calls", 2) else { return };
    compare("live.lab", |script| {
        transcribed(&cluster.lab.shell("nodo1", &format!("{AWAIT}\n{script}")).unwrap())
    });
}

#[test]
fn calls_of_checks_and_scripts() {
    check("tools");
}

#[test]
fn calls_of_the_crm_shell() {
    check("crm");
}

/// This is not in a transcript because upstream aborts.
#[test]
fn crm_simulate_finds_a_node_in_another_case() {
    let answer = Runner::relevo().answer("crm_simulate -LS --node-down srv-b | grep OFFLINE");
    assert_eq!(answer, "    * OFFLINE: [ SRV-B ]\n[exit 0]\n");
}

/// This is not in a transcript because crmsh's line editor discards input that is typed ahead.
#[test]
fn at_the_crm_prompt_only_a_yes_commits() {
    let runner = Runner::relevo();
    for (typed, kept) in [(r"quit\n\nperhaps\nn\n", "1"), (r"quit\n\nperhaps\ny\n", "0")] {
        let session = format!(
            r"printf 'delete vm-prefers\n{typed}' | timeout 60 script -qec 'crm configure' /dev/null"
        );
        let answer = runner.answer(&format!(
            "{session} >log; grep -o 'changes pending' log; cibadmin -Q | grep -c vm-prefers"
        ));
        assert!(
            answer.starts_with("changes pending\n") && answer.contains(&format!("\n{kept}\n")),
            "{typed}: {answer}"
        );
    }
}

#[test]
#[ignore = "rewrites the transcripts with the answers of the installed upstream tools"]
fn record() {
    let runner = Runner::upstream();
    let files = std::fs::read_dir(DIRECTORY).unwrap().map(|entry| entry.unwrap().path());
    for file in files.filter(|file| file.extension().is_some_and(|ending| ending == "txt")) {
        let recorded =
            |case: &Case| format!("{}$ {}\n{}", case.comments, case.script, runner.answer(&case.script));
        std::fs::write(&file, read(&file).iter().map(recorded).collect::<String>()).unwrap();
    }
}
