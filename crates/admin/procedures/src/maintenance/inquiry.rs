//! The questions that a node answers about itself, with the program that is installed there.

use admin::remote::Body;
use admin::{Env, Error, host, procedure, reports};
use serde::{Deserialize, Serialize};

use super::hosts::Hosts;
use super::view::View;
use super::{preview, strays};

/// The pcsd call. Its field [`FIELD`] has a [`Question`] as JSON.
pub const CALL: &str = "relevo_maintenance";
pub const FIELD: &str = "question";
/// An answer may include the stops of several resources.
pub const TIMEOUT_S: u64 = 600;
/// The limit of a question that runs no agent.
const QUICK_TIMEOUT_S: u64 = 20;

reports! {
    enum InquiryReport {
        Remark { text: String } = Other("{text}"),
        Unreachable = Other("neither pcsd nor SSH reaches a Relevo of this release there"),
    }
}

/// Its serialised form, like that of [`Answer`], is read by other versions during an upgrade.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Question {
    pub(super) node: String,
    pub(super) topic: Topic,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Topic {
    EnabledUnits,
    /// Probe a node in standby, and stop the stray copies.
    Strays,
    /// The same in the maintenance mode that a rolling run has begun.
    StraysInMaintenance,
    /// What the scheduler would do at the end of maintenance mode.
    Preview,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Answer {
    pub(super) warnings: Vec<String>,
    /// Why the procedure must not go on.
    pub(super) obstacles: Vec<String>,
}

impl Answer {
    /// Reports the warnings, and returns the obstacles.
    pub(super) fn report(self, env: &mut Env<'_>) -> Vec<String> {
        for text in self.warnings {
            env.warn(InquiryReport::Remark { text });
        }
        self.obstacles
    }
}

/// Answers a question about the local node.
///
/// # Errors
/// If the cluster cannot be read. For a probe that is an obstacle instead, so that the node stays drained.
pub fn answer(env: &mut Env<'_>, question: &Question) -> Result<Answer, Error> {
    let mut answer = Answer::default();
    match question.topic {
        Topic::EnabledUnits => answer.warnings = strays::enabled_units(&env.load()?, &question.node),
        Topic::Preview => answer.obstacles = preview::surprises(&View::when_idle(env)?.cib)?,
        Topic::Strays | Topic::StraysInMaintenance => match strays::probe_here(env, question) {
            Ok(found) => answer = found,
            Err(error) => answer.obstacles.push(format!("its probe has failed: {error}")),
        },
    }
    Ok(answer)
}

/// Asks a node by any available means, because `relevo drain` requires neither pcsd nor SSH.
pub(super) fn ask_anyhow(env: &mut Env<'_>, node: &str, topic: Topic) -> Result<Answer, Error> {
    let question = Question { node: node.into(), topic };
    if env.local_node().is_ok_and(|local| local == node) {
        return answer(env, &question);
    }
    if let Some(answer) = ask_pcsd(&mut env.reporting_to(&mut Vec::new()), &question) {
        return Ok(answer);
    }

    let answer = Hosts::new(env, None, 0).and_then(|hosts| hosts.inquire(node, topic));
    answer.ok().flatten().ok_or_else(|| Error::failed(InquiryReport::Unreachable))
}

fn ask_pcsd(env: &mut Env<'_>, question: &Question) -> Option<Answer> {
    env.request_timeout_s = QUICK_TIMEOUT_S;
    if question.topic != Topic::EnabledUnits {
        // If packets to pcsd are dropped, the long limit would delay the attempt over SSH by minutes.
        ask_pcsd(env, &Question { topic: Topic::EnabledUnits, ..question.clone() })?;
        env.request_timeout_s = TIMEOUT_S;
    }
    let hosts = host::find_all(env.paths, std::slice::from_ref(&question.node)).ok()?;
    let body = Body::Form(vec![(FIELD.into(), serde_json::json!(question).to_string())]);
    let (_, answer) = procedure::inspect(env, &hosts, CALL, &body).ok()?.pop()?;
    Some(answer)
}
