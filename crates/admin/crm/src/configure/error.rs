//! The errors of the `configure` level, apart from those of the language.

use std::path::PathBuf;

use cib::schema::Fault;

#[derive(Debug, thiserror::Error)]
pub enum ConfigureError {
    #[error("resource {} is running, can't delete it or change its id; stop it first: crm --wait resource stop {}", .0.first().map_or("", String::as_str), .0.join(" "))]
    Running(Vec<String>),
    #[error(
        "node {0} is online and cannot be deleted; to remove it from the cluster, use 'crm cluster remove {0}'"
    )]
    NodeOnline(String),
    #[error("the configuration does not conform to the schema: {}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    Schema(Vec<Fault>),
    #[error("the configuration is not valid")]
    NotValid,
    #[error("nothing was committed; correct the configuration, or use crm --force or 'commit force'")]
    CommitRefused,
    #[error("nothing was committed, because someone else has changed {} in the meantime; {}", .objects.join(", "), next_step(.saved.as_ref()))]
    Conflict { objects: Vec<String>, saved: Option<PathBuf> },
    #[error("the text has no objects, so it would delete the whole configuration; use 'erase' for that")]
    EmptyText,
    #[error("{role} '{command}' failed ({status}), and nothing was changed")]
    ProgramFailed { role: &'static str, command: String, status: std::process::ExitStatus },
    #[error("the edit was discarded, and nothing was changed")]
    EditDiscarded,
    #[error("the property {0} is not set, and has no default")]
    NoProperty(String),
    #[error("{0} is not a primitive")]
    NotPrimitive(String),
    #[error("{resource}: the agent {agent} is not installed here or has no metadata")]
    NoAgent { resource: String, agent: String },
    #[error("schema {0} is not supported; the newest ones are pacemaker-3.10 and pacemaker-4.0")]
    UnknownSchema(String),
    #[error(
        "nodes with an older version cannot use an upgraded configuration; to proceed, use 'upgrade force'"
    )]
    UpgradeNeedsForce,
    #[error("there are uncommitted changes; use 'commit' or 'refresh' first")]
    Pending,
    #[error("{} already exists; remove it to get the default styles again", .0.display())]
    StylesExist(PathBuf),
    #[error(transparent)]
    Test(super::rsctest::TestError),
}

fn next_step(saved: Option<&PathBuf>) -> String {
    match saved {
        Some(path) => format!("your version is in {}", path.display()),
        None => {
            "use 'save changed FILE' to keep your version, and 'refresh' to start again from theirs".into()
        }
    }
}
