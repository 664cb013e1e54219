//! Recordings of Pacemaker daemons, as the daemon writes them.

use pacemaker_core::recording::{Origin, Recorder};
use pacemaker_core::{Input, Now, Output};

use super::{cluster_of, fingerprint};

/// The recording of one run of a Pacemaker daemon, or nothing.
#[derive(Debug, Default)]
pub(super) struct Tape {
    recorder: Option<Recorder>,
    pub text: String,
}

impl Tape {
    pub fn start(origin: &Origin<'_>) -> Tape {
        let (recorder, text) = Recorder::start(origin, Default::default());
        fingerprint::add(&text, false);
        Tape { recorder: Some(recorder), text }
    }

    pub fn input(&mut self, now: Now, input: &Input) {
        if let Some(recorder) = &mut self.recorder {
            let line = recorder.input(now, input);
            fingerprint::add(&line, false);
            self.text.push_str(&line);
        }
    }

    pub fn output(&mut self, output: Option<&Output>) {
        if let Some(line) = self.recorder.as_mut().and_then(|recorder| recorder.output(output)) {
            fingerprint::add(&line, matches!(output, Some(Output::Log(_) | Output::Note(_))));
            self.text.push_str(&line);
        }
    }
}

/// Runs the cluster for a seed, and returns a recording of each Pacemaker run.
///
/// # Errors
/// The cluster could not be created.
pub fn record_cluster(seed: u64) -> Result<Vec<String>, String> {
    let mut cluster = cluster_of(seed, None)?;
    cluster.tapes = Some(Vec::new());
    // A failure is recorded like anything else.
    let _ = cluster.play();
    let last = cluster.hosts.into_values().map(|host| host.tape);
    let tapes = cluster.tapes.into_iter().flatten().chain(last);
    Ok(tapes.map(|tape| tape.text).filter(|text| !text.is_empty()).collect())
}
