//! Runs the scripts in this directory, which operate the web UI as a user would.

use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;

use crate::common::{Cluster, PASSWORD};

/// The directory with the scripts and their npm packages; `None` without a browser or npm.
pub fn scripts() -> Option<(PathBuf, String)> {
    // Copy only once: a second copy would truncate the scripts of a running test.
    static PLACE: OnceLock<Result<(PathBuf, String), String>> = OnceLock::new();
    let place = PLACE.get_or_init(install).clone();
    place.inspect_err(|reason| test_support::skip!("the page is not looked at: {reason}")).ok()
}

fn install() -> Result<(PathBuf, String), String> {
    let found = |name: &str| {
        let output = Command::new("sh").args(["-c", &format!("command -v {name}")]).output().ok()?;
        let path = String::from_utf8(output.stdout).ok()?.trim().to_string();
        (!path.is_empty()).then_some(path)
    };
    // Prefer the headless shell: the full browser spends a third of its time on its own interface.
    let chromium = found("chromium-headless-shell").or_else(|| found("chromium"));
    let Some(chromium) = chromium.filter(|_| found("node").is_some() && found("npm").is_some()) else {
        return Err("apt install chromium-headless-shell nodejs npm".into());
    };
    let here = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/browser");
    // Test programs run concurrently, so each has its own directory.
    let place = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(env!("CARGO_CRATE_NAME"));
    std::fs::create_dir_all(&place).unwrap();
    for file in std::fs::read_dir(here).unwrap().map(|file| file.unwrap()) {
        std::fs::copy(file.path(), place.join(file.file_name())).unwrap();
    }
    let install = Command::new("npm")
        .args(["install", "--no-audit", "--no-fund", "--no-package-lock", "--ignore-scripts"])
        .current_dir(&place)
        .output()
        .unwrap();
    if !install.status.success() {
        return Err(format!("npm install: {}", String::from_utf8_lossy(&install.stderr)));
    }
    Ok((place, chromium))
}

impl Cluster {
    /// Runs a script against the cluster from the client host.
    pub fn browse(&self, (place, chromium): &(PathBuf, String), script: &str) -> String {
        let given = |name: &str| std::env::var(name).unwrap_or_default();
        let (shots, look) = (given("RELEVO_SCREENSHOTS"), given("RELEVO_LOOK"));
        let limit_s = if look.is_empty() { 600 } else { 3_000 };
        let line = format!(
            "cd {} && PASSWORD={PASSWORD} CHROMIUM={chromium} SHOTS={shots} LOOK={look} HOME=/tmp timeout {limit_s} node {script}",
            place.display()
        );
        self.ok("host", &line)
    }
}
