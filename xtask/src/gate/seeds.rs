//! The seeds with which random parts have failed. Each is a part of every later gate.

use std::fs::OpenOptions;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::path::PathBuf;

/// In the checkout. Each line has a part, a seed, and the fingerprint of the inputs with which that seed failed.
pub const FILE: &str = "tests/failed-seeds.txt";

/// Seeds are below this, so that a part can derive a range of seeds by multiplication.
const LIMIT: u64 = 1_000_000_000;

pub fn fresh() -> u64 {
    RandomState::new().hash_one(()) % LIMIT
}

#[derive(Debug, PartialEq, Eq)]
pub struct Failure {
    pub part: String,
    pub seed: u64,
    pub inputs: String,
}

pub struct FailedSeeds {
    pub file: PathBuf,
}

impl FailedSeeds {
    pub fn read(&self) -> Result<Vec<Failure>, String> {
        let file = self.file.display();
        let text = std::fs::read_to_string(&self.file).map_err(|error| format!("{file}: {error}"))?;
        let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        lines
            .map(|line| parse(line).ok_or_else(|| format!("{file}: '{line}' is not PART SEED INPUTS")))
            .collect()
    }

    pub fn add(&self, Failure { part, seed, inputs }: &Failure) -> io::Result<()> {
        // One write keeps the lines of concurrent parts apart.
        let line = format!("{part} {seed} {inputs}\n");
        OpenOptions::new().append(true).open(&self.file)?.write_all(line.as_bytes())
    }
}

fn parse(line: &str) -> Option<Failure> {
    let [part, seed, inputs] = line.split_whitespace().collect::<Vec<_>>()[..] else { return None };
    Some(Failure { part: part.into(), seed: seed.parse().ok()?, inputs: inputs.into() })
}
