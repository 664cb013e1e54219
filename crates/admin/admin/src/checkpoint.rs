//! Checkpoints: the earlier configurations that Pacemaker keeps on each node as `cib-N.raw`.

use std::time::SystemTime;

use xml::Document;

use crate::{Env, Error, Paths, reports};

reports! {
    pub enum CheckpointReport {
        ListFailed { reason: String } = Other("unable to list checkpoints: {reason}"),
        Unreadable { reason: String } = Other("unable to read the checkpoint: {reason}"),
        NoConfiguration = CibLoadErrorBadFormat("unable to get cib, there is no configuration"),
    }
}

#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("it is not a checkpoint number (pcs config checkpoint lists them)")]
    NotANumber,
    #[error("it has no configuration")]
    NoConfiguration,
    #[error("{0}")]
    File(pacemaker_client::Error),
}

impl From<ReadError> for Error {
    fn from(error: ReadError) -> Error {
        Error::failed(CheckpointReport::Unreadable { reason: error.to_string() })
    }
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Checkpoint {
    pub time: SystemTime,
    pub number: String,
}

fn has_only_digits(text: &str) -> bool {
    text.chars().all(|c| c.is_ascii_digit())
}

/// The checkpoints of this node, oldest first.
pub fn list(paths: &Paths) -> Result<Vec<Checkpoint>, Error> {
    let entries = std::fs::read_dir(&paths.cib_dir)
        .map_err(|error| Error::failed(CheckpointReport::ListFailed { reason: error.to_string() }))?;
    let checkpoint = |entry: std::fs::DirEntry| {
        let name = entry.file_name().into_string().ok()?;
        let number =
            name.strip_prefix("cib-")?.strip_suffix(".raw").filter(|number| has_only_digits(number))?;
        Some(Checkpoint { time: entry.metadata().ok()?.modified().ok()?, number: number.into() })
    };
    let mut found: Vec<Checkpoint> = entries.flatten().filter_map(checkpoint).collect();
    found.sort();
    Ok(found)
}

pub fn read(paths: &Paths, number: &str) -> Result<Document, ReadError> {
    // Anything else could name a file outside the directory.
    if number.is_empty() || !has_only_digits(number) {
        return Err(ReadError::NotANumber);
    }
    pacemaker_client::read_document(&paths.cib_dir.join(format!("cib-{number}.raw"))).map_err(ReadError::File)
}

/// Replaces the configuration with that of a checkpoint. The status section is kept.
pub fn restore(env: &mut Env<'_>, number: &str) -> Result<(), Error> {
    let old = read(env.paths, number)?;
    let source = old.child(old.root(), "configuration").ok_or(ReadError::NoConfiguration)?;
    env.change(|_, doc| {
        let target = doc.child(doc.root(), "configuration");
        doc.overwrite(target.ok_or_else(|| Error::failed(CheckpointReport::NoConfiguration))?, &old, source);
        Ok(())
    })
}
