//! The release gate, `cargo xtask test --full`: runs each part that has not yet passed with its present inputs.

mod artifact;
mod inputs;
mod ledger;
mod part;
mod parts;
mod queue;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use artifact::Artifact;
use inputs::Checkout;
use ledger::{Ledger, Standing, Subject};
use part::Part;
use queue::Capacity;

use crate::prerequisites;
use crate::run::{can_run_labs, processors, root, stdout, target};

const USAGE: &str =
    "usage: cargo xtask test --full [--install] [--artifact DIRECTORY] [--jobs N] [--list] [PART…]";

/// Gives a part its own PID namespace, so that its labs end with it, also at its time limit or if the gate is killed. The
/// shell stays as the first process, and reaps orphans.
const ISOLATION: &[&str] = &[
    "setpriv",
    "--pdeathsig=KILL",
    "unshare",
    "--pid",
    "--fork",
    "--kill-child",
    "--mount-proc",
    "sh",
    "-c",
    r#""$@"; exit $?"#,
    "sh",
];

#[derive(Default)]
struct Options<'a> {
    installs: bool,
    only_lists: bool,
    artifact: Option<PathBuf>,
    jobs: Option<NonZeroUsize>,
    /// Parts such as `vm/drbd`, or groups such as `vm`. Empty for all.
    selection: Vec<&'a str>,
}

fn parse<'a>(words: &[&'a str]) -> Result<Options<'a>, String> {
    let mut options = Options::default();
    let mut rest = words.iter().copied();
    while let Some(word) = rest.next() {
        match word {
            "--full" => {}
            "--install" => options.installs = true,
            "--list" => options.only_lists = true,
            "--artifact" => options.artifact = Some(rest.next().ok_or(USAGE)?.into()),
            "--jobs" => options.jobs = Some(rest.next().and_then(|word| word.parse().ok()).ok_or(USAGE)?),
            _ if word.starts_with('-') => return Err(USAGE.into()),
            _ => options.selection.push(word),
        }
    }
    Ok(options)
}

fn select<'a>(parts: &'a [Part], selection: &[&str]) -> Result<Vec<&'a Part>, String> {
    let is_in = |part: &Part, group: &str| Path::new(&part.name).starts_with(group);
    if let Some(unknown) = selection.iter().find(|group| !parts.iter().any(|part| is_in(part, group))) {
        return Err(format!("there is no part '{unknown}'; --list names them"));
    }
    Ok(parts
        .iter()
        .filter(|part| selection.is_empty() || selection.iter().any(|group| is_in(part, group)))
        .collect())
}

/// Keeps other gates from running these parts, or any that share their directories.
fn lock_parts(parts: &[&Part], directory: &Path) -> Result<Vec<File>, String> {
    let names: BTreeSet<&str> = parts.iter().map(|part| part.lock.as_str()).collect();
    let mut locks = Vec::new();
    for name in names {
        let file = directory.join(name.replace('/', "-"));
        let lock = std::fs::create_dir_all(directory).and_then(|()| File::create(file));
        let lock = lock.map_err(|error| format!("{}: {error}", directory.display()))?;
        lock.try_lock().map_err(|_| format!("another gate is running '{name}'; --list shows its results"))?;
        locks.push(lock);
    }
    Ok(locks)
}

fn subject(parts: &[Part], checkout: &Checkout, artifact: &Artifact) -> Subject {
    // Files whose sources are unknown share their results with no other build, and neither do two versions.
    let is_foreign = !artifact.is_of(checkout);
    let fingerprint = |part: &Part| {
        let sources = checkout.fingerprint(part.inputs);
        let build = if is_foreign && part.tests_artifact() { &artifact.hash } else { "" };
        inputs::fingerprint([env!("CARGO_PKG_VERSION"), build, &sources])
    };

    Subject {
        build: artifact.hash.clone(),
        commit: stdout("git", &["describe", "--always", "--dirty"]).unwrap_or_default().trim().into(),
        inputs: parts.iter().map(|part| (part.name.clone(), fingerprint(part))).collect(),
    }
}

/// One line for each build, with the number of parts of each group that have passed on it.
fn passes_by_build(standings: &[(&str, Standing)]) -> Vec<String> {
    let mut builds: BTreeMap<String, BTreeMap<&str, usize>> = BTreeMap::new();
    for (name, standing) in standings {
        let Standing::Passed { build, commit } = standing else { continue };
        // The parts of `source` follow different rules, so its subgroups are listed separately.
        let depth = usize::from(name.starts_with("source/"));
        let group = name.match_indices('/').nth(depth).map_or(*name, |(end, _)| &name[..end]);
        *builds.entry(format!("{build} ({commit})")).or_default().entry(group).or_default() += 1;
    }

    let mut lines = Vec::new();
    for (build, groups) in builds {
        let counts: Vec<String> = groups.iter().map(|(group, count)| format!("{group} {count}")).collect();
        lines.push(format!("Passed on build {build}: {}", counts.join(", ")));
    }
    lines
}

/// Prints the history of the selected parts, and returns how many of them have not passed.
fn summarise(ledger: &Ledger, parts: &[Part], selected: &[&Part]) -> io::Result<usize> {
    let has_passed = |standing: &Standing| matches!(standing, Standing::Passed { .. });

    println!();
    let mut open = 0;
    for part in selected {
        println!("{:<50} {}", part.name, ledger.history(part)?);
        open += usize::from(!has_passed(&ledger.standing(part)?));
    }

    let mut standings = Vec::new();
    for part in parts {
        standings.push((part.name.as_str(), ledger.standing(part)?));
    }

    println!();
    for line in passes_by_build(&standings) {
        println!("{line}");
    }
    let passed = standings.iter().filter(|(_, standing)| has_passed(standing)).count();
    println!("{passed} of all {} parts have passed", parts.len());
    Ok(open)
}

/// # Errors
/// The release cannot be built, or a selected part has not passed.
pub fn gate(words: &[&str]) -> Result<(), String> {
    let options = parse(words)?;
    // The names do not depend on the artifact, so a wrong one is reported before the build.
    let names = parts::all(&root())?;
    let named = select(&names, &options.selection)?;

    if options.installs {
        prerequisites::install_packages(true)?;
        prerequisites::install_tools()?;
    }
    if !options.only_lists && !can_run_labs("the release gate") {
        return Err("no part can run".into());
    }

    let checkout = Checkout::read()?;
    let artifact = match options.artifact {
        Some(files) => Some(Artifact::open(&files)?),
        None if options.only_lists => Artifact::of_checkout(&checkout)?,
        None => Some(Artifact::of_checkout(&checkout)?.map_or_else(|| Artifact::build(&checkout), Ok)?),
    };
    let Some(artifact) = artifact else {
        for part in named {
            println!("{}", part.name);
        }
        return Ok(());
    };

    let parts = parts::all(&artifact.directory)?;
    let selected = select(&parts, &options.selection)?;
    let results = target().join("gate/results");
    let in_results = |error: io::Error| format!("{}: {error}", results.display());
    let ledger = Ledger::new(results.clone(), subject(&parts, &checkout, &artifact));

    if !options.only_lists {
        let _locks = lock_parts(&selected, &target().join("gate/locks"))?;
        artifact.unpack()?;

        let mut capacity = Capacity::of(processors());
        if let Some(jobs) = options.jobs {
            capacity.parts = jobs.get();
        }
        ledger.run(&selected, capacity, ISOLATION).map_err(in_results)?;
    }

    let open = summarise(&ledger, &parts, &selected).map_err(in_results)?;
    println!("This build is {}. The logs are in {}", artifact.hash, results.display());
    if open > 0 && !options.only_lists {
        return Err(format!("{open} of the selected parts have not passed"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_gates_can_run_only_parts_that_share_nothing() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join("gate-locks");
        let parts = parts::all(&root()).unwrap();
        let lock = |selection: &[&str]| lock_parts(&select(&parts, selection).unwrap(), &directory);

        let _first = lock(&["vm/sbd-disk", "packages/trixie/apt", "source/ci"]).unwrap();
        assert!(lock(&["soak", "twin", "vm/nfs", "packages/bookworm", "source/search"]).is_ok());
        assert!(lock(&["vm/sbd-disk"]).unwrap_err().contains("'vm/sbd-disk'"));
        assert!(lock(&["packages/trixie/vip"]).unwrap_err().contains("'packages/trixie'"));
        assert!(lock(&["source/knet"]).unwrap_err().contains("'source'"));
    }

    #[test]
    fn the_summary_names_the_groups_that_have_passed_on_each_build() {
        let passed = |build: &str| Standing::Passed { build: build.into(), commit: format!("c{build}") };
        let standings = [
            ("vm/nfs", passed("1")),
            ("vm/drbd", passed("1")),
            ("source/ci", passed("2")),
            ("twin/notify", passed("2")),
            ("soak/fenced", Standing::StaysFailed),
            ("soak/remote", passed("1")),
        ];

        let expected =
            ["Passed on build 1 (c1): soak 1, vm 2", "Passed on build 2 (c2): source/ci 1, twin 1"];
        assert_eq!(passes_by_build(&standings), expected);
    }

    #[test]
    fn parts_are_selected_by_name_or_group() {
        let parts = parts::all(&root()).unwrap();
        let count = |selection: &[&str]| select(&parts, selection).map(|found| found.len());

        assert_eq!(count(&[]), Ok(parts.len()));
        assert_eq!(count(&["vm/sbd-disk", "twin/notify", "packages/trixie/upgrade"]), Ok(3));
        assert!(count(&["vm"]).unwrap() > 1);
        assert!(count(&["vm/sbd"]).is_err());
        for part in &parts {
            assert_eq!(count(&[&part.name]), Ok(1), "{}", part.name);
        }
    }
}
