//! Runs the scripts in this directory, which operate the web UI as a user would.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::common::{Cluster, PASSWORD, PROGRAM};

/// Ends a script whose browser hangs. Each of its steps has a much shorter timeout.
const SCRIPT_TIMEOUT_S: u32 = 3_000;

/// A directory with a copy of the scripts, below the npm packages that `cargo xtask test --install` installs, and the path of
/// the browser. `None` if either is missing.
pub fn scripts() -> Option<(PathBuf, String)> {
    let tools = Path::new(PROGRAM).ancestors().nth(2).unwrap().join("npm");
    // Prefer the headless shell: the full browser spends a third of its time on its own interface.
    let found = Command::new("sh")
        .args(["-c", "command -v chromium-headless-shell || command -v chromium || echo chromium"])
        .output();
    let chromium = String::from_utf8(found.unwrap().stdout).unwrap().trim().to_string();
    if !test_support::has_upstream(&[&chromium, "node", tools.join("node_modules").to_str().unwrap()]) {
        return None;
    }
    // Tests run concurrently, so each has its own directory.
    let place = tools.join(std::thread::current().name().unwrap().replace("::", "-"));
    std::fs::create_dir_all(&place).unwrap();
    for file in std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/browser")).unwrap() {
        let file = file.unwrap();
        std::fs::copy(file.path(), place.join(file.file_name())).unwrap();
    }
    Some((place, chromium))
}

impl Cluster {
    /// Types the commands that the web UI displayed to a script, whose output this is.
    pub fn type_commands(&self, node: &str, output: &str) {
        let commands: Vec<_> = output.lines().filter_map(|line| line.strip_prefix("command: ")).collect();
        assert!(!commands.is_empty(), "{output}");
        for command in commands {
            self.ok(node, command);

            let is_started = self.run(node, "cibadmin -Q").0 == 0;
            if is_started {
                self.settle();
            }
        }
    }

    /// Runs a script against the cluster from the client host.
    pub fn browse(&self, (place, chromium): &(PathBuf, String), script: &str) -> String {
        let given = |name: &str| std::env::var(name).unwrap_or_default();
        let (shots, look) = (given("RELEVO_SCREENSHOTS"), given("RELEVO_LOOK"));
        let line = format!(
            "cd {} && PASSWORD={PASSWORD} CHROMIUM={chromium} SHOTS={shots} LOOK={look} HOME=/tmp timeout {SCRIPT_TIMEOUT_S} node {script}",
            place.display()
        );
        self.ok("host", &line)
    }
}
