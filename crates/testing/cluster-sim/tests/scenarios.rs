//! Runs `tests/scenarios/*.txt`; the README there describes their syntax. With `RELEVO_REWRITE=1`, their `expect` lines are
//! rewritten to the actual values. That proves nothing: a human must check each rewritten line against upstream's behaviour
//! or the documentation before it is committed.

use std::path::PathBuf;

/// Each scenario runs with several seeds, because its expectations must not depend on small timing differences.
const SEEDS: std::ops::Range<u64> = 0..2;

fn files() -> Vec<PathBuf> {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/scenarios");
    let entries = std::fs::read_dir(folder).expect("the folder is there");
    let paths = entries.map(|entry| entry.expect("it can be read").path());
    let mut files: Vec<PathBuf> =
        paths.filter(|path| path.extension().is_some_and(|is| is == "txt")).collect();
    files.sort();
    files
}

/// Lines in which the expected and the actual values differ.
fn differences(wanted: &str, found: &str) -> Vec<String> {
    let pairs = wanted.lines().zip(found.lines()).zip(1..).filter(|((wanted, found), _)| wanted != found);
    pairs.map(|((wanted, found), line)| format!("line {line}: {wanted}\n    is so: {found}")).collect()
}

#[test]
fn scenarios_meet_their_expectations() {
    let rewrites = std::env::var("RELEVO_REWRITE").is_ok_and(|value| value == "1");
    let mut failures = Vec::new();
    let files = files();
    assert!(!files.is_empty(), "there are scenarios");
    for file in files {
        let mut text = std::fs::read_to_string(&file).expect("it can be read");
        for seed in SEEDS {
            let head = format!("{}, seed {seed}", file.display());
            match cluster_sim::play_scenario(&text, seed) {
                Ok(played) if played.text == text => continue,
                Ok(played) if rewrites && seed == SEEDS.start => {
                    std::fs::write(&file, &played.text).expect("it can be written");
                    println!("{head}: rewritten, check it:\n{}", differences(&text, &played.text).join("\n"));
                    text = played.text;
                    continue;
                }
                Ok(played) => {
                    let lines = differences(&text, &played.text).join("\n");
                    failures.push(format!("{head}\n{lines}\n{}", played.story));
                }
                Err(problem) => failures.push(format!("{head}\n{problem}")),
            }
            break;
        }
    }
    let heads: Vec<String> = failures
        .iter()
        .map(|text| {
            text.lines()
                .take_while(|line| !line.starts_with("   ") || line.contains("is so"))
                .collect::<Vec<_>>()
                .join("\n")
        })
        .collect();
    assert!(failures.is_empty(), "{}\n\nThe first of {}:\n{}", heads.join("\n"), failures.len(), failures[0]);
}
