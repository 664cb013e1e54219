//! What an open incident knows of the present.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Failure, Incident, Place, Trigger, Verdict, Wait};
use crate::diagnosis::Block;
use crate::health::{Level, Reason};

/// What is down now.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unserved {
    pub verdicts: BTreeMap<String, Verdict>,
    pub places: BTreeMap<String, Place>,
    /// A partition that has just lost quorum may still be stopping its services, and then has no verdicts yet.
    pub lacks_quorum: bool,
}

impl Unserved {
    #[must_use]
    pub fn of(incidents: &[&Incident]) -> Unserved {
        let mut unserved = Unserved::default();
        for incident in incidents {
            unserved.lacks_quorum |= incident.waits.contains(&Wait::Quorum);
            for (id, verdict) in incident.verdicts() {
                unserved.verdicts.insert(id.into(), verdict);
                unserved.places.extend(incident.places.get(id).map(|it| (id.into(), it.clone())));
            }
        }
        unserved
    }
}

impl Incident {
    /// The blocks of the status that show its problems, the most severe first.
    #[must_use]
    pub fn blocks(&self) -> Cow<'_, [Block]> {
        match &self.diagnosis {
            Some(blocks) => Cow::Borrowed(blocks),
            None => self.problems.iter().map(Block::of_problem).collect(),
        }
    }

    /// Whether its observer cannot see the nodes that may run its services.
    #[must_use]
    pub fn lacks_contact(&self) -> bool {
        self.waits.contains(&Wait::Quorum) || self.places.values().any(|it| it.may_run_elsewhere)
    }

    /// The services that do not work now, whether or not their downtime is being measured.
    fn verdicts(&self) -> impl Iterator<Item = (&str, Verdict)> {
        let troubled =
            self.problems.iter().filter(|it| it.level > Level::Degraded && it.reason != Reason::Unmonitored);
        let idle = troubled
            .filter_map(|it| it.resource.as_deref())
            .filter(|id| self.places.get(*id).is_some_and(|it| it.verdict() != Verdict::Serving));

        self.unavailable().chain(idle).map(|id| {
            let place = self.places.get(id);
            // An address that is in place serves nobody while the service behind it is down.
            let verdict = place.map(|it| self.verdict(it)).filter(|it| *it != Verdict::Serving);
            (id, verdict.unwrap_or(Verdict::Down))
        })
    }

    /// A partition without quorum, or a lost node that could not be fenced, may have started what is stopped here.
    #[must_use]
    pub fn verdict(&self, place: &Place) -> Verdict {
        match place.verdict() {
            Verdict::Down | Verdict::Unconfirmed if self.waits.contains(&Wait::Quorum) => Verdict::NotKnown,
            Verdict::Down if self.may_be_split() => Verdict::NotKnown,
            verdict => verdict,
        }
    }

    /// A lost node that could not be fenced may still serve clients.
    fn may_be_split(&self) -> bool {
        self.is_open()
            && matches!(self.trigger, Trigger::NodeLost { .. })
            && self.fencing.iter().any(|it| it.fenced_by.is_none() && it.last_failure.is_some())
    }

    /// The latest failure that still keeps a resource from working.
    #[must_use]
    pub fn unresolved_failure(&self) -> Option<&Failure> {
        self.failures.iter().rfind(|failure| {
            let Failure { resource, node, .. } = failure;
            let is_stuck =
                self.waits.contains(&Wait::Stop { resource: resource.clone(), node: node.clone() });

            let own = || self.problems.iter().filter(|it| it.resource.as_ref() == Some(resource));
            let is_impaired = own().next().is_some() || self.unavailable().any(|id| id == resource);
            let is_elsewhere =
                own().any(|it| it.node.is_some()) && own().all(|it| it.node.as_ref() != Some(node));
            is_stuck || (is_impaired && !is_elsewhere)
        })
    }

    /// The configuration change that may explain the present problems.
    #[must_use]
    pub fn suspect_change(&self) -> Option<&Trigger> {
        let is_down = self.unavailable().next().is_some();
        match &self.trigger {
            Trigger::ConfigurationChanged { .. } if is_down && self.failures.is_empty() => {
                Some(&self.trigger)
            }
            _ => self.change.as_ref().filter(|_| is_down || self.unresolved_failure().is_some()),
        }
    }
}
