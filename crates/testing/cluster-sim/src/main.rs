//! `sim SEED` replays one ring with its log; `sim FROM TO` and `sim --seeds N` run many, on all processors. `--seeds` also
//! runs some whole clusters. `sim cluster SEED` replays a whole cluster with its Pacemaker daemons, and `sim cluster FROM
//! TO` runs many. `sim record SEED DIRECTORY` writes a recording of each daemon, `sim scenario FILE` runs a scenario, and
//! `sim load N` and `sim remotes N` measure a cluster with N resources or remote nodes. `sim overlaps FAULTS SEED` and
//! `sim overlaps FAULTS FROM TO` run clusters whose faults overlap with slow actions. `sim fingerprints FROM TO [FILE...]`
//! prints a fingerprint of each seed in each kind of whole cluster, and of each scenario. `sim search SPACE...` runs every
//! sequence of events within some bounds, `sim histories FROM TO` runs long random ones, and `sim sequence` repeats one.
//! `sim incidents FROM TO`, `sim displays FROM TO` and `sim splits FROM TO` judge the incidents, the status and the alerts.

use std::process::ExitCode;

use cluster_sim::{
    Extra, Fault, Fingerprint, Load, REMOTE_SEEDS, STATEFUL_SEEDS, Setup, Space, WATCHDOG_SEEDS,
};
use std::sync::atomic::{AtomicU64, Ordering};

/// The number of rings that `--seeds` runs per whole cluster, which is much slower to simulate.
const RINGS_PER_CLUSTER: u64 = 5;

fn main() -> ExitCode {
    let mut words: Vec<String> = std::env::args().skip(1).collect();
    if let [kind, file] = words.as_slice()
        && kind == "scenario"
    {
        return play(file);
    }
    if let [kind, seed, directory] = words.as_slice()
        && kind == "record"
        && let Ok(seed) = seed.parse()
    {
        return record(seed, directory);
    }
    if let [kind, faults, seeds @ ..] = words.as_slice()
        && kind == "overlaps"
    {
        return overlaps(faults, seeds);
    }
    if let [kind, from, to, files @ ..] = words.as_slice()
        && kind == "fingerprints"
        && let (Ok(from), Ok(to)) = (from.parse(), to.parse())
    {
        return fingerprints(from..to, files);
    }
    match words.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        ["search", names @ ..] => return search(names),
        ["histories", from, to] => return range("histories", from, to, cluster_sim::run_history),
        ["incidents", from, to] => return range("incidents", from, to, cluster_sim::run_incidents),
        ["displays", from, to] => return range("displays", from, to, cluster_sim::run_displays),
        ["splits", from, to] => return range("splits", from, to, cluster_sim::run_split),
        ["sequence", nodes, "plain", steps @ ..] => return sequence(nodes, None, steps),
        ["sequence", nodes, "promotable", steps @ ..] => {
            return sequence(nodes, Some(Extra::Promotable), steps);
        }
        ["sequence", nodes, "nameless", steps @ ..] => return sequence(nodes, Some(Extra::Nameless), steps),
        ["sequence", nodes, "remote", steps @ ..] => return sequence(nodes, Some(Extra::Remote), steps),
        _ => {}
    }
    if let [kind, count] = words.as_slice()
        && let Ok(count) = count.parse()
    {
        match kind.as_str() {
            "load" => return measure(&format!("{count} resources"), Load::new(count)),
            "remotes" => return measure(&format!("{count} remote nodes"), Load::with_remotes(count)),
            _ => {}
        }
    }
    let counts = words.first().is_some_and(|word| word == "--seeds");
    let is_cluster = words.first().is_some_and(|word| word == "cluster");
    words.retain(|word| word != "--seeds");
    let numbers: Vec<u64> = words.iter().filter_map(|word| word.parse().ok()).collect();
    match numbers.as_slice() {
        [seed] if is_cluster => show(cluster_sim::run_cluster(*seed, None)),
        [count] if counts => {
            let some =
                |what, first| many(what, first, first + count.div_ceil(2 * RINGS_PER_CLUSTER), cluster);
            let ends = [
                many("rings", 0, *count, ring),
                many("clusters", 0, count.div_ceil(RINGS_PER_CLUSTER), cluster),
                some("stateful clusters", STATEFUL_SEEDS),
                some("clusters with remote nodes", REMOTE_SEEDS),
                some("clusters with SBD", WATCHDOG_SEEDS),
            ];
            if ends.contains(&false) { ExitCode::FAILURE } else { ExitCode::SUCCESS }
        }
        [seed] => replay(*seed),
        [from, to] if is_cluster => match many("clusters", *from, *to, cluster) {
            true => ExitCode::SUCCESS,
            false => ExitCode::FAILURE,
        },
        [from, to] if many("rings", *from, *to, ring) => ExitCode::SUCCESS,
        [_, _] => ExitCode::FAILURE,
        _ => usage(),
    }
}

fn usage() -> ExitCode {
    eprintln!(
        "usage: sim SEED | sim FROM TO | sim --seeds N | sim cluster SEED | sim cluster FROM TO | sim overlaps FAULTS SEED | \
         sim overlaps FAULTS FROM TO | sim record SEED DIRECTORY | sim scenario FILE | sim load N | sim remotes N | \
         sim fingerprints FROM TO [FILE...] | sim search quick|full|SPACE... | sim histories FROM TO | \
         sim incidents|displays|splits FROM TO | sim sequence NODES plain|promotable|nameless|remote STEP...\n\
         FAULTS is `all`, or some of these with commas between them: {}",
        Fault::ALL.map(Fault::name).join(",")
    );
    ExitCode::from(64)
}

/// Replays one seed with its log, or runs a range and prints one line for each failure.
fn overlaps(faults: &str, seeds: &[String]) -> ExitCode {
    let faults = match faults {
        "all" => Ok(Fault::ALL.to_vec()),
        some => some.split(',').map(str::parse).collect::<Result<Vec<Fault>, String>>(),
    };
    let Ok(faults) = faults.inspect_err(|problem| eprintln!("{problem}")) else { return usage() };
    let run = |seed| {
        let outcome = cluster_sim::run_overlaps(seed, &faults, None);
        outcome.map(drop).map_err(|failure| failure.lines().next().unwrap_or_default().to_string())
    };
    match seeds.iter().map(|word| word.parse()).collect::<Result<Vec<u64>, _>>().as_deref() {
        Ok([seed]) => show(cluster_sim::run_overlaps(*seed, &faults, None)),
        Ok([from, to]) if many("clusters with overlapping faults", *from, *to, run) => ExitCode::SUCCESS,
        Ok([_, _]) => ExitCode::FAILURE,
        _ => usage(),
    }
}

fn search(names: &[&str]) -> ExitCode {
    let mut spaces = Vec::new();
    for name in names {
        let named = Space::QUICK.iter().chain(Space::FULL).find(|space| space.name == *name);
        match (*name, named) {
            ("quick", _) => spaces.extend(Space::QUICK),
            ("full", _) => spaces.extend(Space::FULL),
            (_, Some(space)) => spaces.push(space),
            (_, None) => return usage(),
        }
    }
    if spaces.is_empty() {
        return usage();
    }

    let searches: Vec<(&Space, u32)> =
        spaces.into_iter().flat_map(|space| [(space, 3), (space, 2)]).collect();
    let run = |index: u64| {
        let (space, nodes) = searches[index as usize];
        let report = cluster_sim::search(space, nodes, |failure| println!("{failure}"))?;
        let summary = format!("{} on {nodes} nodes: {report:?}", space.name);
        if report.failures > 0 {
            return Err(summary);
        }

        // Each quick space has faults that require fencing, so a search without any has tested nothing.
        let is_quick = Space::QUICK.iter().any(|quick| quick.name == space.name);
        if is_quick && report.fencings == 0 {
            return Err(format!("no node was fenced in {summary}"));
        }

        println!("{summary}");
        Ok(())
    };
    if many("searches", 0, searches.len() as u64, run) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn range<T>(what: &str, from: &str, to: &str, run: fn(u64) -> Result<T, String>) -> ExitCode {
    let (Ok(from), Ok(to)) = (from.parse(), to.parse()) else { return usage() };
    if many(what, from, to, |seed| run(seed).map(drop)) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn sequence(nodes: &str, extra: Option<Extra>, steps: &[&str]) -> ExitCode {
    let Ok(nodes) = nodes.parse() else { return usage() };
    match cluster_sim::run_sequence(Setup { nodes, extra }, &steps.join(" ")) {
        Ok(log) => {
            println!("{log}");
            ExitCode::SUCCESS
        }
        Err(failure) => {
            println!("{failure}");
            ExitCode::FAILURE
        }
    }
}

fn fingerprints(seeds: std::ops::Range<u64>, files: &[String]) -> ExitCode {
    for seed in seeds {
        for first in [0, STATEFUL_SEEDS, REMOTE_SEEDS, WATCHDOG_SEEDS] {
            print_fingerprint("cluster", first + seed, cluster);
        }
        print_fingerprint("overlaps", seed, |seed| cluster_sim::run_overlaps(seed, &Fault::ALL, None));
        print_fingerprint("incidents", seed, cluster_sim::run_incidents);
    }

    for file in files {
        match std::fs::read_to_string(file) {
            Ok(text) => print_fingerprint(file, 0, |seed| cluster_sim::play_scenario(&text, seed)),
            Err(error) => {
                eprintln!("{file}: {error}");
                return ExitCode::FAILURE;
            }
        }
    }
    ExitCode::SUCCESS
}

fn print_fingerprint<T>(kind: &str, seed: u64, run: impl FnOnce(u64) -> Result<T, String>) {
    let (fingerprint, outcome) = Fingerprint::of(|| run(seed));
    let verdict = if outcome.is_ok() { "ok" } else { "FAILED" };
    println!("{kind} {seed} {verdict} {fingerprint}");
}

fn replay(seed: u64) -> ExitCode {
    let (outcome, trace) = cluster_sim::replay(seed);
    for line in trace {
        println!("{line}");
    }
    match outcome {
        Ok(report) => {
            println!("{report:?}");
            ExitCode::SUCCESS
        }
        Err(failure) => {
            println!("{failure}");
            ExitCode::FAILURE
        }
    }
}

fn play(file: &str) -> ExitCode {
    let played = std::fs::read_to_string(file).map_err(|error| error.to_string());
    match played.and_then(|text| cluster_sim::play_scenario(&text, 0)) {
        Ok(played) => {
            println!("{}\n\n{}", played.story, played.text);
            ExitCode::SUCCESS
        }
        Err(problem) => {
            println!("{file}: {problem}");
            ExitCode::FAILURE
        }
    }
}

fn measure(size: &str, load: Result<Load, String>) -> ExitCode {
    let mut load = match load {
        Ok(load) => load,
        Err(problem) => {
            println!("{problem}");
            return ExitCode::FAILURE;
        }
    };
    for (what, part) in [("started", Load::start as fn(&mut _) -> _), ("moved", Load::move_away)] {
        let begin = std::time::Instant::now();
        match part(&mut load) {
            Ok(time) => println!(
                "{size}, {what}: {:.2} s of this machine, {:.1} s in the cluster",
                begin.elapsed().as_secs_f64(),
                time.as_secs_f64()
            ),
            Err(problem) => {
                println!("{what}: {problem}");
                return ExitCode::FAILURE;
            }
        }
    }
    ExitCode::SUCCESS
}

fn show(outcome: Result<cluster_sim::ClusterReport, String>) -> ExitCode {
    match outcome {
        Ok(report) => {
            println!("{report:?}");
            ExitCode::SUCCESS
        }
        Err(failure) => {
            println!("{failure}");
            ExitCode::FAILURE
        }
    }
}

fn record(seed: u64, directory: &str) -> ExitCode {
    let write = |(run, text): (usize, &String)| {
        std::fs::write(format!("{directory}/{seed}-{run}"), text)
            .map_err(|error| format!("{directory}: {error}"))
    };
    match cluster_sim::record_cluster(seed).and_then(|tapes| tapes.iter().enumerate().try_for_each(write)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(problem) => {
            println!("{problem}");
            ExitCode::FAILURE
        }
    }
}

fn ring(seed: u64) -> Result<(), String> {
    cluster_sim::run(seed).map(drop).map_err(|failure| failure.to_string())
}

fn cluster(seed: u64) -> Result<(), String> {
    cluster_sim::run_cluster(seed, None).map(drop)
}

/// Runs all seeds of a range; false if one has failed.
fn many(what: &str, from: u64, to: u64, run: impl Fn(u64) -> Result<(), String> + Sync) -> bool {
    if from >= to {
        eprintln!("{what}: the range {from}..{to} is empty");
        return false;
    }

    let workers = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let (next, failures) = (AtomicU64::new(from), AtomicU64::new(0));
    std::thread::scope(|scope| {
        for _ in 0..workers {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= to {
                        return;
                    }
                    if let Err(failure) = run(seed) {
                        println!("{failure}");
                        failures.fetch_add(1, Ordering::Relaxed);
                    }
                }
            });
        }
    });
    let failures = failures.into_inner();
    println!("{} {what}, {failures} failures", to.saturating_sub(from));
    failures == 0
}
