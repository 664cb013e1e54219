//! Checkpoints: the earlier configurations that Pacemaker keeps on each node as `cib-N.raw`.

use std::collections::BTreeSet;
use std::time::SystemTime;

use cib_model::resource::{Kind, Resource};
use cib_model::{nodes, vip};
use xml::Document;

use crate::resource::State;
use crate::{Env, Error, Paths, reports};

reports! {
    pub enum CheckpointReport {
        ListFailed { reason: String } = Other("unable to list checkpoints: {reason}"),
        Unreadable { reason: String } = Other("unable to read the checkpoint: {reason}"),
        NoConfiguration = CibLoadErrorBadFormat("unable to get cib, there is no configuration"),
        OtherMembers { nodes: String } = Other(
            "The cluster's nodes have changed since this checkpoint ({nodes}), so it cannot be restored: the cluster would \
             forget a member, or fence a host that has left it. Revert the changes individually instead"
        ),
        Halfway { number: String } = Other(
            "Checkpoint {number} was written in the middle of a command, so its configuration is incomplete. Undo that \
             command as a whole; the history and 'relevo undo' list it"
        ),
        AdoptedService { id: String } = Other(
            "Restoring this checkpoint would stop {id} on all nodes, although it may have been running before the cluster \
             adopted it. To keep it running, revert the changes individually: 'relevo vip remove', or repeating 'relevo vip \
             add' without --service, leaves it running. If it is to stop, disable it first"
        ),
        UnorderedStops { ids: String } = Other(
            "Restoring this checkpoint would delete the running resources {ids}, and stop them all at once, regardless of \
             groups and ordering constraints. Disable them first, and repeat this when they have stopped"
        ),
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

/// The names of the cluster nodes that only one of two configurations has, or that have another id in each.
pub fn changed_members(old: &Document, new: &Document) -> BTreeSet<String> {
    let members = |cib| -> BTreeSet<_> {
        nodes::all(cib).filter(|node| !node.is_remote()).map(|node| (node.name(), node.id())).collect()
    };
    let before = members(old);
    let after = members(new);
    before.symmetric_difference(&after).filter_map(|(name, id)| name.or(*id)).map(str::to_string).collect()
}

/// The running services of `live` that `old` lacks. Fence devices and the helpers of virtual IPs need no order.
pub fn deleted_services(old: &Document, live: &Document) -> Vec<String> {
    let state = State::of(live);
    let helpers = vip::helpers(live);
    let primitives = Resource::all(live).filter(|it| it.kind() == Kind::Primitive);
    let services = primitives.filter(|it| !it.is_fence_device() && !helpers.contains(it.id()));
    let deleted = services.map(|it| it.id()).filter(|id| Resource::find(old, id).is_none());
    deleted.filter(|id| !state.active(id).is_empty()).map(str::to_string).collect()
}

/// Whether a primitive is a cloned systemd unit, as the `--service` of a virtual IP is, even after that has been removed. The
/// CIB does not record whether the unit ran before the cluster adopted it, so stopping it may not restore the earlier state.
fn may_be_adopted(primitive: Resource<'_>) -> bool {
    primitive.agent().class == "systemd" && primitive.outermost().is(Kind::Clone)
}

/// Replaces the configuration with that of a checkpoint. The status section is kept.
pub fn restore(env: &mut Env<'_>, number: &str) -> Result<(), Error> {
    restore_if(env, number, |_, _| Ok(()))
}

/// As [`restore`], unless that would endanger a running cluster.
///
/// # Errors
/// If the checkpoint has other cluster nodes, because corosync.conf is not restored with it. If it lacks several running
/// services, because their order is deleted with them. If it lacks a running unit that the cluster may have adopted.
pub fn restore_checked(env: &mut Env<'_>, number: &str) -> Result<(), Error> {
    restore_if(env, number, |old, live| {
        let nodes = Vec::from_iter(changed_members(old, live));
        if !nodes.is_empty() {
            return Err(Error::failed(CheckpointReport::OtherMembers { nodes: nodes.join(", ") }));
        }

        let ids = deleted_services(old, live);
        if let Some(id) = ids.iter().find(|id| Resource::find(live, id).is_some_and(may_be_adopted)) {
            return Err(Error::failed(CheckpointReport::AdoptedService { id: id.clone() }));
        }
        if ids.len() > 1 {
            return Err(Error::failed(CheckpointReport::UnorderedStops { ids: ids.join(", ") }));
        }
        Ok(())
    })
}

/// `check` gets the checkpoint and the CIB that it is about to replace.
fn restore_if(
    env: &mut Env<'_>,
    number: &str,
    check: impl Fn(&Document, &Document) -> Result<(), Error>,
) -> Result<(), Error> {
    let old = read(env.paths, number)?;
    let source = old.child(old.root(), "configuration").ok_or(ReadError::NoConfiguration)?;
    env.change(|_, doc| {
        check(&old, doc)?;
        let target = doc.child(doc.root(), "configuration");
        doc.overwrite(target.ok_or_else(|| Error::failed(CheckpointReport::NoConfiguration))?, &old, source);
        Ok(())
    })
}
