//! Schedules random clusters and compares the results with Pacemaker's `crm_simulate`.

use scheduler_tests::meaning::Meaning;
use scheduler_tests::random::{
    Clusters, Events, Pool, REFUSED, Reference, Start, Step, Verdict, compare, has_conflicting_options,
    history, history_of_incidents, inputs, installed, is_accident_of_order, listed, minimise, own_history,
};
use std::collections::HashSet;
use std::path::PathBuf;
use std::process::ExitCode;
use xml::Document;

const USAGE: &str = "\
scheduler-random [--seeds N] [--first SEED] [--steps N] [--reference PROGRAM] [--keep DIR] [--small]
                 [--rules | --clone-meta | --inputs DIR [--mutate | --incidents]] [--cache DIR]

  --seeds N       number of histories (100)
  --first SEED    seed of the first history (1)
  --steps N       decisions of each history (4)
  --reference P   crm_simulate to compare with (RELEVO_REFERENCE_CRM_SIMULATE, else target/pacemaker-3)
  --cache DIR     keep the reference's answers in this directory, and reuse them
  --keep DIR      write inputs whose answers differ, and the differences, to this directory
  --rules         configurations with many rules, at many dates
  --clone-meta    meta attributes of clones also on primitives, groups, templates and in rsc_defaults
  --inputs DIR    start from each .xml of this directory instead, once for each seed
  --mutate        start from a changed copy of one of these inputs, another one for each seed
  --incidents     start from one of these inputs, with failures and realistic changes before each step
  --record FILE   write digests of the reference's answers, by our own histories, to this file
  --reuse FILE    with --record: run the reference only where our answer differs from this earlier record
  --source TEXT   with --record: a description of the reference, for the head of the file
  --only NAME     keep this one only (as printed, SEED-STEP)
  --small         make these inputs as small as they can be (slow)
";

struct Args {
    seeds: u64,
    first: u64,
    steps: usize,
    reference: Option<PathBuf>,
    keep: Option<PathBuf>,
    small: bool,
    /// The content of an earlier record.
    earlier: String,
    source: String,
    only: Option<String>,
    inputs: Option<PathBuf>,
    mutate: bool,
    incidents: bool,
    cache: Option<PathBuf>,
    rules: bool,
    clone_meta: bool,
    record: Option<PathBuf>,
}

#[derive(Default)]
struct Count {
    same: usize,
    listed: usize,
    different: usize,
    refused: usize,
    broken: usize,
}

fn parse() -> Result<Args, lexopt::Error> {
    use lexopt::prelude::*;
    let mut args = Args {
        seeds: 100,
        first: 1,
        steps: 4,
        reference: installed(),
        keep: None,
        small: false,
        earlier: String::new(),
        source: "unknown".to_string(),
        only: None,
        inputs: None,
        mutate: false,
        incidents: false,
        cache: None,
        rules: false,
        clone_meta: false,
        record: None,
    };
    let mut parser = lexopt::Parser::from_env();
    while let Some(arg) = parser.next()? {
        match arg {
            Long("seeds") => args.seeds = parser.value()?.parse()?,
            Long("first") => args.first = parser.value()?.parse()?,
            Long("steps") => args.steps = parser.value()?.parse()?,
            Long("reference") => args.reference = Some(parser.value()?.into()),
            Long("keep") => args.keep = Some(parser.value()?.into()),
            Long("source") => args.source = parser.value()?.string()?,
            Long("reuse") => {
                args.earlier = parser.value()?.parse_with(|path| std::fs::read_to_string(path))?
            }
            Long("only") => args.only = Some(parser.value()?.string()?),
            Long("record") => args.record = Some(parser.value()?.into()),
            Long("inputs") => args.inputs = Some(parser.value()?.into()),
            Long("mutate") => args.mutate = true,
            Long("incidents") => args.incidents = true,
            Long("cache") => args.cache = Some(parser.value()?.into()),
            Long("rules") => args.rules = true,
            Long("clone-meta") => args.clone_meta = true,
            Long("small") => args.small = true,
            _ => return Err(arg.unexpected()),
        }
    }
    if args.incidents && (args.inputs.is_none() || args.record.is_some()) {
        return Err("--incidents needs --inputs, and cannot be recorded".into());
    }
    Ok(args)
}

/// Prints the aspects in which the results differ, and saves the input if requested.
fn report(
    args: &Args,
    reference: &Reference,
    name: &str,
    (cib, events): (&Document, &Events),
    found: &[(&'static str, String)],
) {
    let kinds: Vec<&str> = found.iter().map(|(kind, _)| *kind).collect();
    println!("DIFFERENT {name} ({})", kinds.join(" "));
    let wanted = args.only.as_ref().is_none_or(|only| only == name);
    let Some(dir) = args.keep.as_ref().filter(|_| wanted) else { return };
    let (cib, events) = match args.small {
        true => minimise(reference, cib, events, found),
        false => (cib.clone(), events.clone()),
    };
    let mut text = format!("{}\n", events.options().join(" "));
    for (kind, difference) in found {
        text += &format!("--- {kind}\n{difference}\n");
    }
    let written = std::fs::create_dir_all(dir)
        .and_then(|()| std::fs::write(dir.join(format!("{name}.xml")), cib.to_pretty()))
        .and_then(|()| std::fs::write(dir.join(format!("{name}.txt")), text));
    if let Err(error) = written {
        eprintln!("{}: {error}", dir.display());
    }
}

impl Count {
    /// Runs one history and updates the counts.
    fn history(&mut self, args: &Args, reference: &Reference, start: (String, Start), seed: u64) {
        let (prefix, start) = start;
        let count = |step: Step| {
            let name = format!("{prefix}{seed}-{}", step.number);
            match &step.verdict {
                Verdict::Same(_) => self.same += 1,
                Verdict::Different(found, _) if let Some(reason) = listed(&step.cib, found) => {
                    self.listed += 1;
                    let aspects: Vec<&str> = found.iter().map(|(aspect, _)| *aspect).collect();
                    println!("LISTED {name} ({}): {reason}", aspects.join(" "));
                }
                Verdict::Different(found, _) => {
                    self.different += 1;
                    report(args, reference, &name, (&step.cib, &step.events), found);
                }
                Verdict::Refused(why) => {
                    self.refused += 1;
                    println!("REFUSED {name} {}", why.lines().next().unwrap_or(""));
                }
                Verdict::Broken(why) => {
                    self.broken += 1;
                    println!("REFERENCE FAILS {name} {}", why.lines().next().unwrap_or(""));
                }
            }
        };
        if args.incidents {
            history_of_incidents(reference, seed, start.cib, args.steps, count);
        } else {
            history(reference, seed, start, args.steps, count);
        }
    }
}

/// The source of the histories' initial inputs.
enum Starts {
    Random,
    Ruled,
    CloneMeta,
    Given(Vec<(String, Document)>),
    Mutated(Pool),
    Incidents(Clusters),
}

impl Starts {
    fn new(args: &Args) -> std::io::Result<Starts> {
        Ok(match (&args.inputs, args.mutate) {
            (None, _) if args.rules => Starts::Ruled,
            (None, _) if args.clone_meta => Starts::CloneMeta,
            (None, _) => Starts::Random,
            (Some(dir), _) if args.incidents => Starts::Incidents(Clusters::new(inputs(dir)?)),
            (Some(dir), false) => Starts::Given(inputs(dir)?),
            (Some(dir), true) => Starts::Mutated(Pool::new(inputs(dir)?)),
        })
    }

    /// The initial inputs for a seed, each preceded by its name prefix.
    fn of(&self, seed: u64) -> Vec<(String, Start)> {
        let named = |(name, cib): (String, Document)| (format!("{name}-"), Start::given(cib));
        let made = match self {
            Starts::Random => Start::random(seed),
            Starts::Ruled => Start::ruled(seed),
            Starts::CloneMeta => Start::with_clone_meta(seed),
            Starts::Given(all) => return all.iter().cloned().map(named).collect(),
            Starts::Incidents(clusters) => return clusters.get(seed).map(named).into_iter().collect(),
            Starts::Mutated(pool) => return pool.mutated(seed).map(named).into_iter().collect(),
        };
        let made = made.inspect_err(|error| println!("{seed}: {error}"));
        made.map(|start| (String::new(), start)).into_iter().collect()
    }
}

/// Digests of Pacemaker's results, one per line, after the number of steps. Steps for which Pacemaker gives no result are
/// skipped, and so are those with a deliberate difference.
fn record(args: &Args, starts: &Starts, reference: &Reference) -> String {
    let earlier: HashSet<&str> = args.earlier.lines().collect();
    let mut out = format!(
        "# SEED-STEP, then digests of the status, summary, graph and scores.\n# Source: {}\n",
        args.source
    );
    for seed in args.first..args.first.saturating_add(args.seeds) {
        for (_, start) in starts.of(seed) {
            own_history(seed, start, args.steps, |number, cib, events, ours| {
                if has_conflicting_options(cib, events) {
                    return;
                }
                let ours = ours.map_or_else(|_| REFUSED.to_string(), Meaning::digests);
                if let Some(line) = earlier.get(format!("{seed}-{number} {ours}").as_str()) {
                    out.extend([line, "\n"]);
                    return;
                }
                let theirs = match reference.run(cib, events).map_err(|verdict| *verdict) {
                    Ok((theirs, _)) => theirs.digests(),
                    Err(Verdict::Refused(_)) => REFUSED.to_string(),
                    Err(_) => return,
                };
                let name = format!("{seed}-{number}");
                if ours != theirs {
                    match compare(reference, cib, events) {
                        Verdict::Different(found, _) if is_accident_of_order(&found) => return,
                        Verdict::Different(found, _) => report(args, reference, &name, (cib, events), &found),
                        _ => println!("DIFFERENT {name} (only the digest)"),
                    }
                }
                out += &format!("{name} {theirs}\n");
            });
        }
    }
    out
}

fn run(args: &Args, starts: &Starts, reference: &Reference) -> Count {
    let mut count = Count::default();
    for seed in args.first..args.first.saturating_add(args.seeds) {
        for start in starts.of(seed) {
            count.history(args, reference, start, seed);
        }
    }
    count
}

fn main() -> ExitCode {
    let args = match parse() {
        Ok(args) => args,
        Err(error) => {
            eprint!("scheduler-random: {error}\n{USAGE}");
            return ExitCode::from(64);
        }
    };
    let Some(program) = args.reference.clone() else {
        test_support::skip!("random clusters: no crm_simulate of Pacemaker here");
        return ExitCode::SUCCESS;
    };
    let scratch = std::env::temp_dir().join(format!("scheduler-random-{}", std::process::id()));
    if let Err(error) = std::fs::create_dir_all(&scratch) {
        eprintln!("{}: {error}", scratch.display());
        return ExitCode::from(73);
    }
    let reference = Reference { program, scratch: scratch.clone(), cache: args.cache.clone() };
    let starts = match Starts::new(&args) {
        Ok(starts) => starts,
        Err(error) => {
            eprintln!("scheduler-random: {error}");
            return ExitCode::from(66);
        }
    };
    if let Some(file) = &args.record {
        let written = std::fs::write(file, record(&args, &starts, &reference));
        let _ = std::fs::remove_dir_all(&scratch);
        if let Err(error) = written {
            eprintln!("{}: {error}", file.display());
            return ExitCode::from(73);
        }
        return ExitCode::SUCCESS;
    }
    let count = run(&args, &starts, &reference);
    let _ = std::fs::remove_dir_all(&scratch);
    let all = count.same + count.listed + count.different;
    println!(
        "{} of {all} decisions equal, {} with listed differences, {} different; the reference refused {}, failed {}",
        count.same, count.listed, count.different, count.refused, count.broken
    );
    if count.different == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
