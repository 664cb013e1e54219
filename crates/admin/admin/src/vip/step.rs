//! The steps of a plan, and the pcs commands that do the same.

use std::fmt;

use base::shell::word;
use cib_model::Pairs;

use crate::cluster;
use crate::procedure::words;

/// `Display` gives the command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    SetUpCluster(Box<cluster::Plan>),
    /// Only for a cluster that the same plan has created.
    DisableFencing,
    SetTotem {
        options: Pairs,
        previous: Pairs,
    },
    Create(NewResource),
    Locate(Rule),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Address,
    /// A clone that publishes a node attribute with its own id.
    Health,
    /// A clone of a systemd unit.
    Service,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewResource {
    pub(super) purpose: Purpose,
    pub(super) id: String,
    pub(super) agent: String,
    pub(super) parameters: Pairs,
    pub(super) meta: Pairs,
    pub(super) monitor: Pairs,
}

/// A location constraint with a rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rule {
    pub(super) id: String,
    pub(super) resource: String,
    pub(super) score: Pairs,
    pub(super) expression: String,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::SetUpCluster(plan) => {
                write!(f, "pcs cluster setup {}", plan.name)?;
                for node in &plan.nodes {
                    write!(f, " {}", word(&node.name))?;
                    for address in &node.addresses {
                        write!(f, " addr={address}")?;
                    }
                }
                f.write_str(" --enable --start --wait")
            }
            Step::DisableFencing => f.write_str("pcs property set stonith-enabled=false"),
            Step::SetTotem { options, .. } => write!(f, "pcs cluster config update totem{}", words(options)),
            Step::Create(new) => {
                let [parameters, monitor, meta] = [&new.parameters, &new.monitor, &new.meta].map(words);
                let clone = if new.purpose == Purpose::Address { "" } else { " clone" };
                write!(
                    f,
                    "pcs resource create {} {}{parameters} op monitor{monitor} meta{meta}{clone} --wait",
                    new.id,
                    word(&new.agent)
                )
            }
            Step::Locate(Rule { id, resource, score, expression }) => {
                write!(
                    f,
                    "pcs constraint location {resource} rule constraint-id={id}{} {}",
                    words(score),
                    word(expression)
                )
            }
        }
    }
}
