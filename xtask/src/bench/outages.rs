//! The outage matrix, whose runner is in `tests/outages`.

use std::path::Path;
use std::process::{Command, Stdio};

use super::keep;
use crate::run::{command, root, take_option, target};

/// The options of the runner that leave the matrix whole. Each has a value.
const WHOLE_MATRIX: [&str; 2] = ["--jobs", "--rounds"];

/// Passes the options to the runner. Only a run of all cells rewrites the tables.
pub fn run(program: &Path, options: &[String]) -> Result<(), String> {
    let mut options = options.to_vec();
    let file = match take_option(&mut options, "--json")? {
        Some(file) => std::path::absolute(&file).map_err(|error| format!("{file}: {error}"))?,
        None => target().join("outages.jsonl"),
    };
    // The runner appends.
    std::fs::write(&file, "").map_err(|error| format!("{}: {error}", file.display()))?;

    let program = program.to_string_lossy();
    let file = file.to_string_lossy();
    let mut arguments = vec!["-B", "tests/outages/run.py", &program, "--json", &file];
    arguments.extend(options.iter().map(String::as_str));
    command("python3", &arguments)?;

    if options.iter().step_by(2).all(|option| WHOLE_MATRIX.contains(&option.as_str())) {
        write_tables(&[file.into_owned()])?;
    }
    Ok(())
}

/// Rewrites the summary and the matrix from the runner's JSON files.
pub fn write_tables(files: &[String]) -> Result<(), String> {
    for (section, table) in [("outages", "summary"), ("outage-matrix", "matrix")] {
        let mut report = Command::new("python3");
        report.arg("-B").arg(root().join("tests/outages/report.py")).arg(table).args(files);
        let output = report.stderr(Stdio::inherit()).output().map_err(|error| format!("python3: {error}"))?;
        if !output.status.success() {
            return Err(format!("cannot format the results in {}", files.join(" ")));
        }

        keep(section, &String::from_utf8_lossy(&output.stdout))?;
    }
    Ok(())
}
