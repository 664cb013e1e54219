//! The benchmarks whose runners are Python programs in `tests`.

use std::path::Path;
use std::process::{Command, Stdio};

use super::keep;
use crate::run::{command, root, take_option, target};

/// The options of a runner that leave out no case. Each has a value.
const ALL_CASES: [&str; 3] = ["--jobs", "--logs", "--rounds"];

pub const CONNECTIONS: Scripted =
    Scripted { name: "connections", tables: [("connections", "summary"), ("connection-cost", "cost")] };
pub const OUTAGES: Scripted =
    Scripted { name: "outages", tables: [("outages", "summary"), ("outage-matrix", "matrix")] };

pub struct Scripted {
    /// Also the directory in `tests` that has `run.py` and `report.py`.
    pub name: &'static str,
    /// The sections of the manual, each with the name under which `report.py` prints it.
    tables: [(&'static str, &'static str); 2],
}

impl Scripted {
    /// Passes the options to the runner. Only a run of all cases rewrites the tables.
    pub fn run(&self, program: &Path, options: &[String]) -> Result<(), String> {
        let mut options = options.to_vec();
        let file = match take_option(&mut options, "--json")? {
            Some(file) => std::path::absolute(&file).map_err(|error| format!("{file}: {error}"))?,
            None => target().join(format!("{}.jsonl", self.name)),
        };
        // The runner appends.
        std::fs::write(&file, "").map_err(|error| format!("{}: {error}", file.display()))?;

        let runner = format!("tests/{}/run.py", self.name);
        let program = program.to_string_lossy();
        let file = file.to_string_lossy();
        let mut arguments = vec!["-B", &runner, &program, "--json", &file];
        arguments.extend(options.iter().map(String::as_str));
        command("python3", &arguments)?;

        if options.iter().step_by(2).all(|option| ALL_CASES.contains(&option.as_str())) {
            self.write_tables(&[file.into_owned()])?;
        }
        Ok(())
    }

    /// Rewrites the tables from the runner's JSON files.
    pub fn write_tables(&self, files: &[String]) -> Result<(), String> {
        let script = root().join("tests").join(self.name).join("report.py");
        for (section, table) in self.tables {
            let mut report = Command::new("python3");
            report.arg("-B").arg(&script).arg(table).args(files).stderr(Stdio::inherit());
            let output = report.output().map_err(|error| format!("python3: {error}"))?;
            if !output.status.success() {
                return Err(format!("cannot format the results in {}", files.join(" ")));
            }

            keep(section, &String::from_utf8_lossy(&output.stdout))?;
        }
        Ok(())
    }
}
