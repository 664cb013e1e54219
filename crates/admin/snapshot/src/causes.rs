//! Groups the stopped resources by root cause, so that each cause is reported once.

use std::fmt;

use simulate::why::{Reason, ReasonKind};
use status::Remedy;

use crate::{Snapshot, Warning, risks};

/// A reason, and the resources that are stopped because of it. `Display` gives the English text without the remedy.
#[derive(Debug)]
pub struct Cause<'a> {
    pub reason: &'a Reason,
    pub stopped: Vec<&'a str>,
    /// The resources that depend on those.
    pub following: Vec<&'a str>,
}

impl Cause<'_> {
    /// The remedy, unless it would fix only one of several resources.
    pub fn remedy(&self) -> Option<&Remedy> {
        self.reason.remedy.as_ref().filter(|remedy| {
            self.stopped.len() == 1 || remedy.resource().is_none_or(|id| !self.stopped.contains(&id))
        })
    }
}

impl fmt::Display for Cause<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} cannot run: {}", self.stopped.join(", "), self.reason)?;
        if !self.following.is_empty() {
            write!(f, ". Also stopped as a result: {}", self.following.join(", "))?;
        }
        Ok(())
    }
}

impl Snapshot {
    /// Whether this reason only repeats the warning that the partition has no quorum.
    pub fn is_lack_of_quorum(&self, reason: &Reason) -> bool {
        !self.has_quorum && matches!(reason.kind, ReasonKind::NoQuorum { .. })
    }

    /// The stopped resources, grouped by root cause.
    pub fn causes(&self) -> Vec<Cause<'_>> {
        let (mut stopped, mut collections) = (Vec::new(), Vec::new());
        for (one, around) in self.primitives() {
            let Some(reason) = &one.reason else { continue };
            stopped.push((one.id.as_str(), reason));
            // A constraint may refer to the group or clone, whose reason is that of its first stopped member.
            collections.extend(around.into_iter().map(|id| (id, reason)));
        }
        let all = [stopped.as_slice(), &collections].concat();
        let mut causes: Vec<Cause<'_>> = Vec::new();
        for (id, reason) in &stopped {
            let first = *risks::first_cause(&all, reason, |reason| reason.remedy.as_ref());
            let at = causes.iter().position(|known| known.reason.kind == first.kind).unwrap_or_else(|| {
                causes.push(Cause { reason: first, stopped: Vec::new(), following: Vec::new() });
                causes.len() - 1
            });
            let is_own = std::ptr::eq(first, *reason);
            if is_own { causes[at].stopped.push(id) } else { causes[at].following.push(id) }
        }
        causes
    }

    /// Whether the reason of a stopped resource already leads to this warning's remedy.
    pub fn is_repeated(&self, warning: &Warning) -> bool {
        warning.remedy.is_some() && self.causes().iter().any(|cause| cause.reason.remedy == warning.remedy)
    }
}
