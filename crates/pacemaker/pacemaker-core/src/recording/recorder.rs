//! Writing a recording.

use std::collections::{BTreeMap, BTreeSet};

use base::iso8601::Zone;
use cib::State;

use crate::interface::{Config, Identity, Input, Now, Output, Start};
use crate::recording::format::{Beginning, FORMAT, Line};
use crate::recording::secrets::Secrets;
use crate::recording::text;

/// The core's initial state.
#[derive(Debug, Clone, Copy)]
pub struct Origin<'a> {
    pub now: Now,
    pub identity: &'a Identity,
    pub config: &'a Config,
    pub state: &'a State,
    pub started: &'a BTreeMap<String, Start>,
}

/// Makes the lines of a recording.
#[derive(Debug)]
pub struct Recorder {
    pub(super) secrets: Secrets,
    /// No outputs are queued.
    is_drained: bool,
}

impl Recorder {
    /// Starts a recording and returns its first line. `private` lists the parameters that agents mark as private, in
    /// addition to those recognized by name.
    pub fn start(origin: &Origin<'_>, private: BTreeSet<String>) -> (Recorder, String) {
        let mut secrets = Secrets::new(private);
        let Origin { now, identity, config, state, started } = *origin;
        let mut hidden = |document: &xml::Document| {
            let mut document = document.clone();
            secrets.hide(&mut document);
            document
        };
        let (cib, base) = (hidden(&state.cib), state.base.as_deref().map(&mut hidden));
        let mut started = started.clone();
        started.values_mut().for_each(|start| secrets.hide_start(start));
        let first = Beginning {
            relevo_recording: FORMAT,
            program: env!("CARGO_PKG_VERSION").into(),
            at: now.into(),
            identity: identity.clone(),
            uuid: config.uuid.clone(),
            pid: config.pid,
            seed: config.seed,
            utc_offset_s: match config.zone {
                Zone::Fixed(offset_s) => offset_s,
                Zone::Local(offset_s_at) => offset_s_at(now.wall_s),
            },
            start_state: config.start_state.clone(),
            action_limit: config.action_limit.clone(),
            processors: config.processors,
            own_agents: config.agents.is_some(),
            lineage: state.lineage.to_text(),
            cib,
            base,
            started,
        };
        (Recorder { secrets, is_drained: true }, line(&first))
    }

    /// The line for an input. Call before the core handles it.
    pub fn input(&mut self, now: Now, input: &Input) -> String {
        let mut input = Box::new(input.clone());
        self.secrets.hide_input(&mut input);
        let amid = !std::mem::take(&mut self.is_drained);
        line(&Line::At { time: now.into(), amid, input })
    }

    /// The line for a result of [`Pacemaker::poll_output`](crate::Pacemaker::poll_output); pass `None` when the queue is
    /// drained.
    pub fn output(&mut self, output: Option<&Output>) -> Option<String> {
        self.is_drained = output.is_none();
        // Saved resources and the saved status repeat what the other lines say.
        let output =
            output.filter(|output| !matches!(output, Output::SaveResource { .. } | Output::SaveStatus(_)))?;
        let text = text::of_output(output, &mut self.secrets);
        Some(line(&if matches!(output, Output::Log(_) | Output::Note(_)) {
            Line::Log(text)
        } else {
            Line::Effect(text)
        }))
    }

    /// The last line.
    pub fn end(reason: &str) -> String {
        line(&Line::End(reason.into()))
    }
}

/// Serialization can fail only for maps with non-string keys, and none of these types has one.
fn line(content: &impl serde::Serialize) -> String {
    let mut text = serde_json::to_string(content).unwrap_or_default();
    text.push('\n');
    text
}
