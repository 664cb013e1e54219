//! Runs the regression suite: `scheduler-suite [--diff] [DIR] [NAME…]`.

use std::path::Path;
use std::process::ExitCode;

use scheduler_tests::suite;

fn main() -> ExitCode {
    let (diff, mut names): (Vec<String>, Vec<String>) =
        std::env::args().skip(1).partition(|word| word == "--diff");
    let has_directory = names.first().is_some_and(|word| Path::new(word).is_dir());
    let dir = if has_directory { names.remove(0).into() } else { suite::directory() };
    match if names.is_empty() { suite::names(&dir) } else { Ok(names) } {
        Ok(names) => {
            let (passed, report) = suite::run(&dir, &names, !diff.is_empty());
            print!("{report}");
            if passed { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Err(error) => {
            eprintln!("{}: {error}", dir.display());
            ExitCode::FAILURE
        }
    }
}
