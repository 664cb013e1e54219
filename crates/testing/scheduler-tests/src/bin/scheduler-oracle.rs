//! Judges the scheduler. See `docs/internals/scheduler-oracle.md`.

use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use scheduler_tests::oracle::{
    Case, KNOWN_FAILURES, Reference, Source, Tally, UNORDERED_LISTS, Verdict, judge, shuffled, suite_case,
};
use scheduler_tests::random::{Clusters, Pool, inputs};
use scheduler_tests::simulator::{Builtin, Program, Simulator};
use scheduler_tests::suite;
use xml::Element;

const USAGE: &str = "\
usage: scheduler-oracle [OPTIONS] suite [NAME…]
       scheduler-oracle [OPTIONS] files FILE…
       scheduler-oracle [OPTIONS] incidents|partitions|mutated|random|rules|clone-meta FIRST_SEED [LAST_SEED]

  --reference PROGRAM  the crm_simulate to compare with (target/pacemaker-3); not for the suite
  --candidate PROGRAM  the crm_simulate to judge (that of this source tree)
  --verbose            show all violations, also those of listed cases
  --keep DIR           save each input that violates a demand, its shuffled copy and its states at rest
  --small              first remove what the violation does not need (slow); not for the suite";

/// The elements that every CIB needs.
const FRAME: [&str; 7] =
    ["cib", "configuration", "crm_config", "nodes", "resources", "constraints", "status"];

#[derive(Default)]
struct Args {
    words: Vec<String>,
    reference: Option<Program>,
    candidate: Option<Program>,
    verbose: bool,
    keep: Option<PathBuf>,
    small: bool,
}

impl Args {
    fn parse() -> Result<Args, lexopt::Error> {
        use lexopt::prelude::*;

        let mut args = Args::default();
        let mut parser = lexopt::Parser::from_env();
        while let Some(arg) = parser.next()? {
            match arg {
                Long("reference") => args.reference = Some(Program(parser.value()?.into())),
                Long("candidate") => args.candidate = Some(Program(parser.value()?.into())),
                Long("verbose") => args.verbose = true,
                Long("keep") => args.keep = Some(parser.value()?.into()),
                Long("small") => args.small = true,
                Value(word) => args.words.push(word.string()?),
                _ => return Err(arg.unexpected()),
            }
        }
        Ok(args)
    }

    fn candidate(&self) -> &dyn Simulator {
        match &self.candidate {
            Some(program) => program,
            None => &Builtin,
        }
    }

    fn check(&self, tally: &mut Tally, mut case: Case, reference: &Reference<'_>) -> std::io::Result<()> {
        let result = judge(&case, self.candidate(), reference);
        print!("{}", tally.add(&case.name, &result));

        let Some(dir) = &self.keep else { return Ok(()) };
        let mut verdict = match result {
            Ok(verdict) if verdict.violations.is_empty() => return Ok(()),
            result => result.unwrap_or_default(),
        };
        if self.small && !verdict.violations.is_empty() {
            case = self.minimized(case, reference, &verdict);
            verdict = judge(&case, self.candidate(), reference).unwrap_or_default();
        }

        let name = case.name.replace('/', "-");
        let date =
            case.date.as_ref().map(|date| format!("<!-- crm_simulate -t '{date}' -->\n")).unwrap_or_default();
        fs::create_dir_all(dir)?;
        for (side, settled) in ["reference", "candidate"].into_iter().zip(verdict.settled) {
            if let Some(cib) = settled {
                fs::write(dir.join(format!("{name}.{side}.xml")), cib.to_pretty() + &date)?;
            }
        }
        fs::write(dir.join(format!("{name}.xml")), case.cib.to_pretty() + &date)?;
        fs::write(
            dir.join(format!("{name}.shuffled.xml")),
            shuffled(&case.cib, &UNORDERED_LISTS).to_pretty() + &date,
        )
    }

    /// Removes each element, the outer ones first, if one of the violations remains without it.
    fn minimized(&self, mut case: Case, reference: &Reference<'_>, wanted: &Verdict) -> Case {
        let mut position = 0;
        loop {
            let mut removable =
                case.cib.root_element().descendants().filter(|element| !FRAME.contains(&element.name()));
            let Some(element) = removable.nth(position).map(Element::id) else { return case };
            let mut smaller = case.clone();
            smaller.cib.remove(element);

            match judge(&smaller, self.candidate(), reference) {
                Ok(verdict) if !verdict.violations.is_disjoint(&wanted.violations) => case = smaller,
                _ => position += 1,
            }
        }
    }
}

fn run() -> Result<String, Box<dyn Error>> {
    let args = Args::parse().map_err(|error| format!("{error}\n{USAGE}"))?;
    let (command, operands) = args.words.split_first().ok_or(USAGE)?;
    let dir = suite::directory();
    let unreadable = |error| format!("{}: {error}", dir.display());
    let packaged = Program::pacemaker_3();
    let program = args.reference.as_ref().unwrap_or(&packaged);
    // Another reference generates other histories, to which the list does not apply.
    let mut tally = Tally::new(if args.reference.is_none() { KNOWN_FAILURES } else { "" }, args.verbose);

    match (command.as_str(), operands) {
        ("suite", _) if args.reference.is_some() || args.small => return Err(USAGE.into()),
        ("suite", _) => {
            let names =
                if operands.is_empty() { suite::names(&dir).map_err(unreadable)? } else { operands.to_vec() };
            for name in names {
                let (case, report, graph) = suite_case(&dir, &name)?;
                args.check(&mut tally, case, &Reference::Expected { report: &report, graph: &graph })?;
            }
        }
        _ if !program.0.exists() => {
            return Err(format!(
                "{} does not exist; name a crm_simulate with --reference",
                program.0.display()
            )
            .into());
        }
        ("files", _) => {
            for file in operands {
                let case = Case::from_file(Path::new(file)).map_err(|error| format!("{file}: {error}"))?;
                args.check(&mut tally, case, &Reference::Simulator(program))?;
            }
        }
        (kind, [first @ last] | [first, last]) => {
            let source = match kind {
                "incidents" => {
                    Source::Incidents(Clusters::new(inputs(&dir.join("xml")).map_err(unreadable)?))
                }
                "partitions" => {
                    Source::Partitions(Clusters::divisible(inputs(&dir.join("xml")).map_err(unreadable)?))
                }
                "mutated" => Source::Mutated(Pool::new(inputs(&dir.join("xml")).map_err(unreadable)?)),
                "random" => Source::Random,
                "rules" => Source::Rules,
                "clone-meta" => Source::CloneMeta,
                _ => return Err(USAGE.into()),
            };
            for seed in first.parse()?..=last.parse()? {
                for case in source.history(seed, program) {
                    args.check(&mut tally, case, &Reference::Simulator(program))?;
                }
            }
        }
        _ => return Err(USAGE.into()),
    }
    Ok(tally.finish(command == "suite")?)
}

fn main() -> ExitCode {
    match run() {
        Ok(totals) => {
            println!("{totals}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}
