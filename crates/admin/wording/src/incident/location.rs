//! Where the services of an incident run, as far as the cluster knows.

use std::collections::BTreeMap;

use base::{Text, text};
use event_log::health::Reason;
use event_log::incident::{Place, Verdict};

use super::Account;
use crate::NAMED_MAX;
use crate::problem::not_known;

/// Earlier variants matter more.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Whereabouts<'a> {
    Down,
    /// It may be running in another partition.
    OutOfSight,
    Unconfirmed {
        node: &'a str,
    },
    /// The address stays, although its check fails.
    Kept,
    /// This incident has ended, and another one has the service's outage.
    SeparateOutage {
        incident: &'a str,
    },
    /// It has run twice, and this copy remains.
    LastPrimary {
        node: &'a str,
    },
    LastCopy {
        node: &'a str,
    },
    Running {
        nodes: &'a [String],
    },
}

impl Account<'_> {
    /// One statement for each location. The services that do not work come first, and then the addresses.
    pub(super) fn location(&self) -> Text {
        let mut groups: BTreeMap<Whereabouts<'_>, Vec<(&String, &Place)>> = BTreeMap::new();
        for (id, place) in &self.places {
            groups.entry(self.whereabouts(id, place)).or_default().push((id, place));
        }

        let mut groups = Vec::from_iter(groups);
        groups.sort_by_key(|(whereabouts, members)| {
            let is_running = matches!(whereabouts, Whereabouts::Running { .. });
            (is_running, is_running && members.iter().all(|(_, it)| it.address.is_none()))
        });

        let statements = groups.iter().take(NAMED_MAX).map(|(whereabouts, members)| {
            let name = |(id, place): &(&String, &Place)| match &place.address {
                Some(address) => format!("{id} ({address})"),
                None => id.to_string(),
            };
            self.statement(whereabouts, &Vec::from_iter(members.iter().map(name)))
        });
        statements
            .reduce(|list, next| text!("{list}; {next}", "{list:#}; {next:#}"))
            .unwrap_or_else(|| text!("no location is recorded", "no consta ninguna ubicación"))
    }

    fn whereabouts<'a>(&self, id: &str, place: &'a Place) -> Whereabouts<'a> {
        let duplicate = self.duplicates.iter().find(|it| it.resource.as_deref() == Some(id));
        if let ([node], Some(duplicate)) = (&place.nodes[..], duplicate)
            && !self.is_open()
        {
            return match duplicate.reason {
                Reason::RunsTwice { is_promoted: true, .. } => Whereabouts::LastPrimary { node },
                _ => Whereabouts::LastCopy { node },
            };
        }

        let separate_outage = place.separate_outage.as_deref().filter(|_| !self.is_open());
        match (self.verdict(place), separate_outage) {
            (Verdict::Serving, _) => Whereabouts::Running { nodes: &place.nodes },
            (_, Some(incident)) => Whereabouts::SeparateOutage { incident },
            (Verdict::Unverified, _) => Whereabouts::Kept,
            (Verdict::NotKnown, _) => Whereabouts::OutOfSight,
            (Verdict::Unconfirmed, _) => {
                Whereabouts::Unconfirmed { node: place.may_run_on.as_deref().unwrap_or_default() }
            }
            (Verdict::Down, _) => Whereabouts::Down,
        }
    }

    fn statement(&self, whereabouts: &Whereabouts<'_>, names: &[String]) -> Text {
        let (singular, plural) = match whereabouts {
            Whereabouts::Unconfirmed { .. } => ("may", "may"),
            Whereabouts::SeparateOutage { .. } => ("has", "have"),
            Whereabouts::LastCopy { .. } => ("now runs", "now run"),
            Whereabouts::Running { .. } => ("runs", "run"),
            _ => ("is", "are"),
        };
        let (ids, names) = (names, self.with_verb(names, singular, plural));

        match whereabouts {
            Whereabouts::Down => {
                text!("{names} not in service on any node", "{names:#} sin servicio en ningún nodo")
            }
            Whereabouts::OutOfSight => not_known(&Text::list(ids)),
            Whereabouts::Unconfirmed { node } => {
                text!("{names} still be running on {node}", "{names:#} quizá aún en ejecución en {node}")
            }
            Whereabouts::Kept => text!("{names} kept in place", "{names:#} sin traslado"),
            Whereabouts::SeparateOutage { incident } => text!(
                "{names} a separate outage (incident {incident})",
                "{names:#} con otra interrupción (incidente {incident})"
            ),
            Whereabouts::LastPrimary { node } => {
                text!(
                    "{names} now promoted only on {node}",
                    "{names:#} con el rol promovido ahora solo en {node}"
                )
            }
            Whereabouts::LastCopy { node } => {
                text!("{names} only on {node}", "{names:#} ahora solo en {node}")
            }
            Whereabouts::Running { nodes } => {
                let nodes = Text::list(nodes);
                text!("{names} on {nodes}", "{names:#} en {nodes:#}")
            }
        }
    }
}
