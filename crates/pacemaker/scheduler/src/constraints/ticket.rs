//! Ticket constraints.

use cib_model::text::Str;
use xml::Element;

use super::references::References;
use super::{Constraints, Defect, required};
use crate::config::keyword;
use crate::ids::index_type;
use crate::{ResourceIdx, Role};

index_type! {
    /// A position in [`Constraints::tickets`].
    TicketConstraintIdx
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LossPolicy {
    Stop,
    Demote,
    Fence,
    Freeze,
}

const POLICIES: [(&str, LossPolicy); 4] = [
    ("stop", LossPolicy::Stop),
    ("demote", LossPolicy::Demote),
    ("fence", LossPolicy::Fence),
    ("freeze", LossPolicy::Freeze),
];

/// The dependency of one resource on a ticket.
#[derive(Debug, Clone)]
pub struct TicketConstraint {
    pub ticket: Str,
    pub resource: ResourceIdx,
    pub role: Option<Role>,
    pub loss_policy: LossPolicy,
    pub granted: bool,
    pub standby: bool,
}

impl TicketConstraint {
    pub fn permits(&self) -> bool {
        self.granted && !self.standby
    }

    pub(crate) fn forbids_running(&self) -> bool {
        !self.permits() && (self.role != Some(Role::Promoted) || self.loss_policy == LossPolicy::Stop)
    }
}

pub(super) fn read<'a>(
    references: &References<'a>,
    constraint: Element<'a>,
    out: &mut Constraints,
) -> Result<(), Defect> {
    let ticket = required(constraint, "ticket")?;
    let found = references.state.observed.tickets.iter().find(|known| known.id.as_str() == ticket);
    let (granted, standby) = found.map_or((false, false), |found| (found.granted, found.standby));
    let mut policy = constraint.attr("loss-policy").and_then(|text| keyword(text, &POLICIES));
    if policy == Some(LossPolicy::Fence) && !references.state.config.options.fencing_enabled {
        out.messages.error(format!(
            "Resetting 'loss-policy' for ticket '{ticket}' to 'stop' because fencing is disabled"
        ));
        policy = Some(LossPolicy::Stop);
    }
    let mut result = Ok(());
    references.for_each_resource(constraint, |resource, set| {
        match super::role(set.map_or(constraint.attr("rsc-role"), |set| set.attr("role"))) {
            Ok(role) => {
                let default =
                    if role == Some(Role::Promoted) { LossPolicy::Demote } else { LossPolicy::Stop };
                let loss_policy = policy.unwrap_or(default);
                out.tickets.push(TicketConstraint {
                    ticket: ticket.into(),
                    resource,
                    role,
                    loss_policy,
                    granted,
                    standby,
                });
            }
            Err(defect) => result = Err(defect),
        }
    })?;
    result
}
