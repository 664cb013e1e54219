//! Runs cases of Pacemaker's command-line suite, which the external `suite.json` describes.

use std::collections::HashMap;
use std::path::PathBuf;
use std::process::Command;

use serde_json::Value;

use super::transcript::{self, Expected};
use crate::common::PROGRAM;

/// Replaces `@TOMORROW@`, which only has to lie in the future.
const FUTURE: &str = "2999-01-01 00:00:00 ";

struct Group {
    data: PathBuf,
    scratch: PathBuf,
    expected: HashMap<String, Expected>,
    is_selected: fn(&Value) -> bool,
    /// For each case that ran, its difference from the transcript.
    results: Vec<Option<String>>,
}

/// Compares the selected cases of a group with its transcript. They must not need a shadow CIB or setup commands.
pub fn check(name: &str, is_selected: fn(&Value) -> bool) {
    let Some(data) = test_support::upstream_data("pacemaker-cli-suite") else { return };
    let suite: Value = serde_json::from_slice(&std::fs::read(data.join("suite.json")).unwrap()).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let scratch = directory.path().to_path_buf();
    let expected = transcript::read(&data.join(format!("regression.{name}.exp")));
    let mut group = Group { data, scratch, expected, is_selected, results: Vec::new() };
    for node in suite["groups"][name].as_array().unwrap() {
        group.visit(node, None);
    }
    let count = group.results.len();
    let wrong: Vec<String> = group.results.into_iter().flatten().collect();
    assert!(count > 0 && wrong.is_empty(), "{} of {count} cases differ\n{}", wrong.len(), wrong.join("\n"));
}

impl Group {
    fn text(&self, value: &Value) -> Option<String> {
        Some(value.as_str()?.replace("@DATA@", &self.data.to_string_lossy()).replace("@TOMORROW@", FUTURE))
    }

    /// Writes a CIB or an input, however the suite gives it, to a scratch file.
    fn file(&self, name: &str, source: &Value) -> Option<PathBuf> {
        let (kind, value) = source.as_object()?.iter().next()?;
        let value = self.text(value).unwrap();
        let content = match kind.as_str() {
            "text" => value.into_bytes(),
            "command" => Command::new("sh").args(["-c", &value]).output().unwrap().stdout,
            _ => std::fs::read(value).unwrap(),
        };
        let path = self.scratch.join(name);
        std::fs::write(&path, content).unwrap();
        Some(path)
    }

    /// Runs a case, or the cases below a node, which inherit its CIB.
    fn visit(&mut self, node: &Value, inherited: Option<PathBuf>) {
        let named = self.text(&node["env"]["CIB_file"]).map(PathBuf::from);
        let cib = self.file("cib.xml", &node["cib"]).or(named).or(inherited);
        if let Some(children) = node["tests"].as_array() {
            children.iter().for_each(|child| self.visit(child, cib.clone()));
        } else if (self.is_selected)(node) {
            self.results.push(self.difference(node, cib));
        }
    }

    fn difference(&self, case: &Value, cib: Option<PathBuf>) -> Option<String> {
        let (title, line) = (case["test"].as_str().unwrap(), self.text(&case["command"]).unwrap());
        let mut command = Command::new("sh");
        command.args(["-c", &format!("exec \"$0\" {line}"), PROGRAM]);
        command
            .env("LC_ALL", "C")
            .env("TZ", "UTC")
            .env_remove("CIB_file")
            .envs(cib.map(|path| ("CIB_file", path)));
        if let Some(path) = self.file("input", &case["stdin"]) {
            command.stdin(std::fs::File::open(path).unwrap());
        }
        let output = command.output().unwrap();
        let printed = [output.stdout, output.stderr].concat();
        let printed =
            String::from_utf8_lossy(&printed).replace(&*self.data.to_string_lossy(), "CTS_CLI_DATA");
        let (expected, status) = (&self.expected[title], output.status.code().unwrap_or(-1));
        // Relevo explains an invalid CIB in its own words.
        let difference = if line.starts_with("crm_simulate") && case["status"] != 0 {
            expected.other_status(&printed, status)
        } else if line.starts_with("crm_simulate") {
            expected.other_decisions(&printed, status)
        } else {
            expected.difference(&printed, status)
        };
        difference.map(|difference| format!("── {title}: {line}\n{difference}"))
    }
}
