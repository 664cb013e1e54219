//! The blocks of the status, in the form in which incidents store them.
//!
//! The crate `snapshot` makes them. To the cores, their texts are opaque: only the flags and the marks decide anything.

use std::collections::BTreeSet;

use base::Text;
use serde::{Deserialize, Serialize};

use crate::health::{Level, Origin, Problem, Reason};
use crate::incident::Trigger;

/// What is wrong with one service, group, chain of dependents or node, why, and what to do.
///
/// It is stored on disk and sent between nodes, so a new field needs a default.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Block {
    #[serde(with = "StoredText")]
    pub title: Text,
    /// The problem from which `wording` makes the title and the cause; see [`Block::of_problem`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undiagnosed: Option<Problem>,
    /// A service is down, may be down, or cannot be recovered.
    pub is_urgent: bool,
    /// The title says no more than which services do not work.
    pub is_outage: bool,
    /// The cluster is working on all of its problems.
    pub is_changing: bool,
    pub causes: Vec<Cause>,
    pub omitted_causes: usize,
    /// The resource and the node of its latest failed operation, and the last errors of that agent.
    pub failure: Option<(String, String)>,
    pub errors: Vec<String>,
    /// The configuration change that the cluster was carrying out.
    pub change: Option<Trigger>,
    pub steps: Vec<Step>,
    /// A step that can harm data. It never appears without another step.
    pub last_resort: Option<Step>,
    /// One [`mark`] for each lasting observation and step. An alert is out of date when these have changed.
    pub marks: BTreeSet<String>,
    /// Those of them that stand for an outage.
    pub outage_marks: BTreeSet<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Text")]
struct StoredText {
    english: String,
    spanish: String,
}

/// One observation in words.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Cause {
    pub text: String,
    pub node: Option<String>,
    /// The part of the text that an agent, a check or a fence device has reported.
    pub words: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Step {
    pub text: String,
    /// The whole text can be pasted into a shell.
    pub is_command: bool,
    pub note: Option<String>,
}

/// A short id for the typed parts that identify an observation or a step.
#[must_use]
pub fn mark(parts: &impl Serialize) -> String {
    crate::short_id(&serde_json::json!(parts).to_string())
}

impl Block {
    /// For a problem that comes without a diagnosis, as in a row that the previous release has stored. It has no words yet.
    #[must_use]
    pub fn of_problem(problem: &Problem) -> Block {
        let step = problem.remedy.clone().map(|text| Step { text, ..Step::default() });
        let mut block = Block {
            undiagnosed: Some(problem.clone()),
            is_outage: matches!(problem.reason, Reason::NotRunning | Reason::NoPrimary | Reason::Unconfirmed),
            steps: Vec::from_iter(step),
            ..Block::default()
        };
        block.add_problems(&[problem]);
        block
    }

    /// Takes all of its problems, after its steps are known.
    pub fn add_problems(&mut self, problems: &[&Problem]) {
        // This keeps a row small enough to be sent at each change.
        const MARKED_MAX: usize = 100;

        self.is_urgent |=
            problems.iter().any(|it| it.level > Level::Degraded && it.reason != Reason::Unmonitored);
        self.is_changing = !problems.is_empty() && problems.iter().all(|it| it.origin == Origin::Transition);
        if self.is_changing {
            self.marks.clear();
            return;
        }

        // What only follows from an absence or a standby is no news of its own.
        let faults = problems.iter().filter(|it| it.origin == Origin::Fault || it.is_missing_node());
        for problem in faults.take(MARKED_MAX) {
            let kind = &serde_json::json!(problem.reason)["kind"];
            // A failing `--on-gain` is one fault, before and after it has failed the link check.
            let checks = if problem.is_on_gain { &[][..] } else { &problem.checks };
            self.marks.insert(mark(&(kind, &problem.resource, &problem.node, checks)));
            if problem.level > Level::Degraded {
                self.outage_marks.insert(mark(&(Level::Down, &problem.resource)));
            }
        }
        self.marks.extend(self.outage_marks.iter().cloned());
        self.marks.extend(self.steps.iter().map(mark));
    }

    /// All texts that may quote an agent, and may therefore contain secrets.
    pub fn texts_mut(&mut self) -> Vec<&mut String> {
        let mut texts = vec![&mut self.title.english, &mut self.title.spanish];
        for cause in &mut self.causes {
            texts.push(&mut cause.text);
            texts.extend(&mut cause.words);
        }
        texts.extend(&mut self.errors);
        texts.extend(self.steps.iter_mut().map(|it| &mut it.text));
        texts
    }
}
