//! Replays a recording against the current core.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base::iso8601::Zone;
use executor::OwnAgents;
use scheduler::digest::HIDDEN_DIGEST;
use xml::Document;

use crate::interface::{Identity, Input, Now, Output};
use crate::recording::format::{Beginning, FORMAT, Head, Line, Time};
use crate::recording::secrets::{self, Secrets};
use crate::recording::text;
use crate::router::Pacemaker;

/// Maximum outputs shown for a difference.
const SHOWN_MAX: usize = 8;
/// A longer gap between two inputs, in ms, indicates corruption.
const PAUSE_MAX_MS: u64 = 1 << 40;

/// Why a recording cannot be played.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    #[error("it is empty: Pacemaker has not written anything yet")]
    Empty,
    #[error(
        "line 1: this is not a Pacemaker recording; set PCMK_record=yes to create one \
         (docs/how-to/bug-reports.md)"
    )]
    Foreign,
    #[error(
        "line 1: it has format version {0}, but this program reads version {FORMAT}: replay it with relevo {1}"
    )]
    Version(u32, String),
    #[error("line {line}: {cause}")]
    Damaged { line: usize, cause: String },
}

/// What happens next in a recording.
#[derive(Debug)]
pub enum Step {
    Input {
        line: usize,
        now: Now,
        /// `None` for an iteration of the daemon's loop.
        text: Option<String>,
        /// The current scheduler computes different actions for the same CIB. The replay continues with the recorded ones.
        otherwise: Option<Difference>,
    },
    /// An output that matches the recording.
    Effect(String),
    /// A log message.
    Log(String),
    End(Ending),
}

/// How a recording ends.
#[derive(Debug, PartialEq, Eq)]
pub enum Ending {
    /// The last line gives the reason.
    Said(String),
    /// The daemon has ended, or still runs.
    Open,
    /// This line is truncated: the daemon was killed, or the file was cut off.
    Cut(usize),
    /// The current core behaves differently.
    Differs(Difference),
}

/// A point where the current program behaves differently.
#[derive(Debug, PartialEq, Eq)]
pub struct Difference {
    /// Line number in the recording.
    pub line: usize,
    /// The recorded outputs from there to the next input, and the current ones.
    pub then: Vec<String>,
    pub now: Vec<String>,
}

/// What a replay does with the outputs of the core.
#[derive(Debug, PartialEq, Eq)]
enum Mode {
    Compare,
    IgnoreDifferences,
    /// The core does not run, and the recorded outputs are returned.
    AsRecorded,
}

/// A recording that is being played.
#[derive(Debug)]
pub struct Replay<'a> {
    lines: std::iter::Peekable<std::iter::Enumerate<std::str::Lines<'a>>>,
    text: &'a str,
    title: String,
    pacemaker: Pacemaker,
    /// Mirrors the recorder's redaction state.
    secrets: Secrets,
    last: Time,
    utc_offset_s: i32,
    /// The inputs of requested scheduler runs.
    asked: BTreeMap<u32, (Document, i64)>,
    /// Steps not yet returned.
    steps: VecDeque<Step>,
    mode: Mode,
    is_over: bool,
}

impl<'a> Replay<'a> {
    /// # Errors
    /// If the text is not a recording that this version can read.
    pub fn new(text: &'a str, agents: OwnAgents) -> Result<Replay<'a>, Problem> {
        let mut lines = text.lines().enumerate().peekable();
        let (_, first) = lines.next().ok_or(Problem::Empty)?;
        let head: Head = serde_json::from_str(first).map_err(|_| Problem::Foreign)?;
        if head.relevo_recording != FORMAT {
            return Err(Problem::Version(head.relevo_recording, head.program));
        }
        let damaged = |cause: String| Problem::Damaged { line: 1, cause };
        let first: Beginning = serde_json::from_str(first).map_err(|error| damaged(error.to_string()))?;
        let now = first.at.now().ok_or_else(|| damaged("invalid timestamp".into()))?;
        let state = first.state();
        let config = first.config(agents);
        let Identity { name, cluster_name, .. } = &first.identity;
        let title = format!("{name} of cluster {cluster_name}, written by relevo {}", first.program);
        let pacemaker =
            Pacemaker::as_release(&first.program, now, first.identity, config, state, first.started);
        Ok(Replay {
            lines,
            text,
            title,
            pacemaker,
            secrets: Secrets::default(),
            last: first.at,
            utc_offset_s: first.utc_offset_s,
            asked: BTreeMap::new(),
            steps: VecDeque::new(),
            mode: Mode::Compare,
            is_over: false,
        })
    }

    /// The node and the program that made the recording.
    pub fn title(&self) -> &str {
        &self.title
    }

    /// Offset of the node's time zone, in s.
    pub fn utc_offset_s(&self) -> i32 {
        self.utc_offset_s
    }

    /// The current state of the core.
    pub fn pacemaker(&self) -> &Pacemaker {
        &self.pacemaker
    }

    /// Continues with the inputs even if the current core's outputs differ. For tests that have their own expectations.
    pub fn in_spite_of_differences(mut self) -> Replay<'a> {
        self.mode = Mode::IgnoreDifferences;
        self
    }

    /// Continues after a difference with what was recorded. The remaining inputs answer the outputs of the recorded core, so
    /// the reactions of the current core to them would mean nothing.
    pub fn continue_as_recorded(&mut self, difference: &Difference) {
        self.lines = self.text.lines().enumerate().peekable();
        while self.lines.next_if(|(index, _)| index + 1 < difference.line).is_some() {}
        self.mode = Mode::AsRecorded;
        self.is_over = false;
    }

    /// The next step; `None` after the end.
    ///
    /// # Errors
    /// If a line is corrupt.
    pub fn step(&mut self) -> Result<Option<Step>, Problem> {
        while self.steps.is_empty() && !self.is_over {
            self.play_line()?;
        }
        Ok(self.steps.pop_front())
    }

    fn end(&mut self, ending: Ending) {
        self.is_over = true;
        self.steps.push_back(Step::End(ending));
    }

    fn play_line(&mut self) -> Result<(), Problem> {
        let Some((at, text)) = self.lines.next() else {
            self.end(Ending::Open);
            return Ok(());
        };
        let line = at + 1;
        let runs_core = self.mode != Mode::AsRecorded;
        match serde_json::from_str(text) {
            Ok(Line::End(reason)) => self.end(Ending::Said(reason)),
            Ok(Line::Log(then)) if !runs_core => self.steps.push_back(Step::Log(then)),
            Ok(Line::Log(_)) => {}
            Ok(Line::Effect(then)) if !runs_core => self.steps.push_back(Step::Effect(then)),
            Ok(Line::Effect(then)) => {
                let now = self.effect();
                self.compare(line, Some(then), now);
            }
            Ok(Line::At { time, amid, input }) => {
                while runs_core
                    && !amid
                    && !self.is_over
                    && let Some(now) = self.effect()
                {
                    self.compare(line, None, Some(now));
                }
                let now = self.check_time(time).ok_or_else(|| Problem::Damaged {
                    line,
                    cause: "its timestamp is inconsistent with the previous line".into(),
                })?;
                if !runs_core {
                    self.steps.push_back(Step::Input {
                        line,
                        now,
                        text: text::of_input(&input),
                        otherwise: None,
                    });
                } else if !self.is_over {
                    self.input(line, now, *input);
                }
            }
            Err(_) if !self.text.ends_with('\n') && self.lines.peek().is_none() => {
                self.end(Ending::Cut(line))
            }
            Err(error) => return Err(Problem::Damaged { line, cause: error.to_string() }),
        }
        Ok(())
    }

    /// Compares a recorded output with the current one; a difference ends the replay.
    fn compare(&mut self, line: usize, then: Option<String>, now: Option<String>) {
        if then == now || self.mode == Mode::IgnoreDifferences {
            return self.steps.extend(now.map(Step::Effect));
        }
        let mut told = Difference { line, then: Vec::from_iter(then), now: Vec::from_iter(now) };
        while !told.now.is_empty()
            && told.now.len() < SHOWN_MAX
            && let Some(now) = self.effect()
        {
            told.now.push(now);
        }
        while !told.then.is_empty() && told.then.len() < SHOWN_MAX {
            match self.lines.next().map(|(_, text)| serde_json::from_str(text)) {
                Some(Ok(Line::Effect(then))) => told.then.push(then),
                Some(Ok(Line::Log(_))) => {}
                _ => break,
            }
        }
        self.end(Ending::Differs(told));
    }

    fn check_time(&mut self, time: Time) -> Option<Now> {
        let last = std::mem::replace(&mut self.last, time);
        time.now().filter(|_| (last.0..last.0.saturating_add(PAUSE_MAX_MS)).contains(&time.0))
    }

    fn input(&mut self, line: usize, now: Now, input: Input) {
        let otherwise = match &input {
            Input::Decision { id, graph, .. } => self.other_graph(line, *id, graph),
            _ => None,
        };
        let text = text::of_input(&input);
        self.pacemaker.handle(now, input);
        self.steps.push_back(Step::Input { line, now, text, otherwise });
    }

    fn other_graph(&mut self, line: usize, id: u32, graph: &Document) -> Option<Difference> {
        let (mut cib, now_s) = self.asked.remove(&id)?;
        forget_hidden_digests(&mut cib);
        let zone = Zone::Fixed(self.utc_offset_s);
        let options = scheduler::Settings { now_s, zone, ..scheduler::Settings::default() };
        let now = match scheduler::schedule(cib, &options) {
            Ok(decision) => actions(&decision.graph_xml()),
            Err(error) => BTreeSet::from([format!("scheduler error: {error}")]),
        };
        let then = actions(graph);
        let only = |these: &BTreeSet<String>, those| these.difference(those).cloned().collect();
        (then != now).then(|| Difference { line, then: only(&then, &now), now: only(&now, &then) })
    }

    /// The core's next output, as text. Log messages are passed on to the caller.
    fn effect(&mut self) -> Option<String> {
        loop {
            let output = self.pacemaker.poll_output()?;
            let text = text::of_output(&output, &mut self.secrets);
            match output {
                Output::Log(_) | Output::Note(_) => {
                    self.steps.push_back(Step::Log(text));
                    continue;
                }
                Output::SaveResource { .. } | Output::SaveStatus(_) => continue,
                Output::Schedule { id, cib, now_s } => {
                    self.asked.insert(id, (cib, now_s));
                }
                _ => {}
            }
            return Some(text);
        }
    }
}

/// Results carry digests of their parameters. Digests of redacted parameters no longer match, and would look like a change
/// that needs a restart.
fn forget_hidden_digests(cib: &mut Document) {
    let root = cib.root_element();
    let holders = || root.descendants().filter(|e| matches!(e.name(), "primitive" | "template"));
    let has_hidden = |holder: &xml::Element<'_>| {
        holder.descendants().any(|pair| pair.attr("value").is_some_and(secrets::is_stand_in))
    };
    let mut hidden: BTreeSet<&str> = holders().filter(has_hidden).filter_map(|e| e.attr("id")).collect();
    let heirs = holders().filter(|e| e.attr("template").is_some_and(|template| hidden.contains(template)));
    let heirs: Vec<&str> = heirs.filter_map(|e| e.attr("id")).collect();
    hidden.extend(heirs);
    let is_hidden = |id: &str| hidden.contains(id.split(':').next().unwrap_or(id));
    let results =
        root.descendants().filter(|e| e.name() == "lrm_resource" && e.attr("id").is_some_and(is_hidden));
    let results: Vec<xml::NodeId> = results.flat_map(|e| e.children()).map(|result| result.id()).collect();
    for result in results {
        for name in ["op-restart-digest", "op-secure-digest"] {
            cib.remove_attr(result, name);
        }
        if cib.attr(result, "op-digest").is_some() {
            cib.set_attr(result, "op-digest", HIDDEN_DIGEST);
        }
    }
}

/// A graph's actions, without pseudo-actions.
pub(super) fn actions(graph: &Document) -> BTreeSet<String> {
    let real = graph.root_element().descendants().filter(|e| matches!(e.name(), "rsc_op" | "crm_event"));
    let text = |action: xml::Element<'_>| {
        let what = action.attr("operation_key").or_else(|| action.attr("operation")).unwrap_or("?");
        format!("{what} on {}", action.attr("on_node").unwrap_or("?"))
    };
    // An action also appears as a `trigger` in the inputs of its dependents, without an operation key.
    real.filter(|action| action.parent().is_some_and(|set| set.name() == "action_set")).map(text).collect()
}
