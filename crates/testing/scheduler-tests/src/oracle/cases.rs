//! The inputs of the oracle. Histories advance with the reference, so a name means the same input for every candidate.

use std::error::Error;
use std::path::Path;
use std::sync::Arc;

use xml::Document;

use super::artefacts;
use crate::random::{self, Clusters, Dice, Events, Pool, Start};
use crate::simulator::{CLOCK_S, Simulator, portable};
use crate::suite;

/// The cases of one generated history.
const STEPS: usize = 4;

#[derive(Debug, Clone)]
pub struct Case {
    pub name: String,
    pub cib: Document,
    /// The simulated time, unless the CIB gives it.
    pub date: Option<String>,
}

impl Case {
    /// A CIB file, for a comparison with another program.
    ///
    /// # Errors
    /// If the file cannot be read or upgraded.
    pub fn from_file(path: &Path) -> Result<Case, Box<dyn Error>> {
        let bytes = std::fs::read(path)?;
        let text = String::from_utf8_lossy(&bytes);
        // An input that was saved with `--keep` ends with its date.
        let note = text.rsplit_once("<!-- crm_simulate -t '");
        let date = note.and_then(|(_, rest)| rest.split('\'').next()).map(str::to_string);

        let mut cib = portable(Document::parse_bytes(&bytes)?).ok_or("the CIB cannot be upgraded")?;
        if date.is_none() && cib.attr(cib.root(), "execution-date").is_none() {
            cib.set_attr(cib.root(), "execution-date", &CLOCK_S.to_string());
        }
        Ok(Case { name: format!("files/{}", path.file_stem().unwrap_or_default().display()), cib, date })
    }
}

/// A case of the suite, with the expected report and graph.
///
/// # Errors
/// If one of its files cannot be read.
pub fn suite_case(dir: &Path, name: &str) -> Result<(Case, String, Document), Box<dyn Error>> {
    let read = |kind: &str| {
        let path = dir.join(kind).join(format!("{name}.{kind}"));
        std::fs::read_to_string(&path).map_err(|error| format!("{}: {error}", path.display()))
    };
    let mut cib = Document::parse(&read("xml")?)?;
    cib::upgrade::for_decision(&mut cib)?;

    let case = Case { name: format!("suite/{name}"), cib, date: suite::date(name).map(str::to_string) };
    let report = format!("{}\nAssignment Scores:\n{}", read("summary")?, read("scores")?);
    Ok((case, report, Document::parse(&read("exp")?)?))
}

/// A generator of histories.
#[derive(Debug)]
pub enum Source {
    Incidents(Clusters),
    Partitions(Clusters),
    Mutated(Pool),
    Random,
    Rules,
    CloneMeta,
}

impl Source {
    /// The cases of a seed. There are none if its configuration is invalid, and fewer if the reference fails.
    pub fn history(&self, seed: u64, reference: &dyn Simulator) -> Vec<Case> {
        let given = |(_, cib)| Start::given(cib);
        let (kind, start) = match self {
            Source::Incidents(clusters) => ("incidents", clusters.get(seed).map(given)),
            Source::Partitions(clusters) => ("partitions", clusters.get(seed).map(given)),
            Source::Mutated(pool) => ("mutated", pool.mutated(seed).map(given)),
            Source::Random => ("random", Start::random(seed).ok()),
            Source::Rules => ("rules", Start::ruled(seed).ok()),
            Source::CloneMeta => ("clone-meta", Start::with_clone_meta(seed).ok()),
        };
        let mut cases = Vec::new();
        let Some(start) = start.filter(|start| cib::schema::validate_upgradable(&start.cib).is_ok()) else {
            return cases;
        };

        let date = Some(start.date.to_string());
        let mut dice = Dice::new(!seed);
        let mut next = portable(start.cib);
        if let Some(cib) = &mut next {
            artefacts::merge_numbered_histories(cib);
            artefacts::disambiguate(cib);
        }
        for step in 0..STEPS {
            let Some(mut cib) = next.take() else { break };
            let mut events = match self {
                Source::Incidents(_) => random::happen(&mut cib, &mut dice),
                Source::Partitions(_) => Events::default(),
                _ if step == 0 => Events::default(),
                _ => {
                    random::evolve(&mut cib, &mut dice);
                    random::events(&cib, &mut dice, reference)
                }
            };
            events.date.clone_from(&date);
            let Some(mut cib) = portable(cib) else { break };

            if let Ok(mut output) = reference.run(&cib, &events) {
                artefacts::remove(&cib, &mut output.next);
                if events.injections.any() {
                    let before = std::mem::replace(&mut cib, Arc::unwrap_or_clone(output.input));
                    artefacts::remove(&before, &mut cib);
                    artefacts::add_digests(&mut cib);
                    artefacts::add_digests(&mut output.next);
                }
                next = Some(output.next);
            }
            // The history goes on without the split, so that each case divides a whole cluster.
            if matches!(self, Source::Partitions(_)) && random::split(&mut cib, &mut dice).is_none() {
                break;
            }
            cases.push(Case { name: format!("{kind}/{seed}-{step}"), cib, date: date.clone() });
        }
        cases
    }
}
