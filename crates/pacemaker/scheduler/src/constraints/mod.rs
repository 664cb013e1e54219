//! Reads the constraints, with their sets, tags, patterns and rules resolved to resources and nodes.

mod colocation;
mod discovery;
mod location;
mod ordering;
pub(crate) mod references;
mod ticket;

use base::Task;
use xml::Element;

pub use colocation::{Colocation, ColocationIdx, ColocationOrigin};
pub(crate) use discovery::Discoveries;
pub use location::{Discovery, Location, LocationIdx};
pub use ordering::Phase;
pub(crate) use ordering::{Ordering, OrderingKind};
use references::References;
pub use ticket::{LossPolicy, TicketConstraint, TicketConstraintIdx};

use crate::ids::IndexVec;
use crate::{ClusterState, Messages, Recheck, ResourceIdx, Role};

/// The valid constraints in document order. One element can give several.
#[derive(Debug, Clone)]
pub struct Constraints {
    pub locations: IndexVec<LocationIdx, Location>,
    pub colocations: IndexVec<ColocationIdx, Colocation>,
    pub tickets: IndexVec<TicketConstraintIdx, TicketConstraint>,
    pub(crate) orderings: Vec<Ordering>,
    pub messages: Messages,
    /// Includes the times that the earlier stages propose.
    pub recheck: Recheck,
}

impl Constraints {
    /// The first and the later operation of each mandatory ordering that has no alternatives.
    pub fn prerequisites(&self) -> impl Iterator<Item = [(ResourceIdx, Task); 2]> {
        let strict = self
            .orderings
            .iter()
            .filter(|ordering| ordering.kind == OrderingKind::Mandatory && ordering.at_least.is_none());
        strict.flat_map(|ordering| {
            ordering.first.iter().map(|first| {
                [(*first, ordering.first_phase.task()), (ordering.then, ordering.then_phase.task())]
            })
        })
    }
}

/// Why a constraint, or the rest of it, is ignored.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Defect {
    #[error("'{0}' is not a valid resource or tag")]
    UnknownName(String),
    #[error("'{value}' is not a valid {attribute}")]
    Invalid { attribute: &'static str, value: String },
    #[error("<{element}> has no {attribute}")]
    Missing { element: String, attribute: &'static str },
    #[error("an id-ref in it has no target")]
    BrokenReference,
    #[error("two templates or tags cannot be colocated")]
    TwoTags,
}

pub fn read(state: &ClusterState) -> Constraints {
    let mut constraints = Constraints {
        locations: IndexVec::default(),
        colocations: IndexVec::default(),
        tickets: IndexVec::default(),
        orderings: Vec::new(),
        messages: Messages::default(),
        recheck: state.observed.recheck,
    };
    let references = References::new(state);
    for element in state.config.section("constraints").into_iter().flat_map(Element::children) {
        let Some(id) = element.attr("id") else {
            constraints.messages.error(format!("Ignoring <{}> constraint without id", element.name()));
            continue;
        };

        let result = match element.name() {
            "rsc_location" => location::read(&references, element, &mut constraints),
            "rsc_colocation" => colocation::read(&references, element, &mut constraints),
            "rsc_order" => ordering::read(&references, element, &mut constraints),
            "rsc_ticket" => ticket::read(&references, element, &mut constraints),
            other => Err(invalid("constraint type", other)),
        };
        if let Err(defect) = result {
            constraints.messages.error(format!("Ignoring constraint '{id}' because {defect}"));
        }
    }
    constraints
}

fn required<'a>(element: Element<'a>, attribute: &'static str) -> Result<&'a str, Defect> {
    element.attr(attribute).ok_or_else(|| Defect::Missing { element: element.name().into(), attribute })
}

fn invalid(attribute: &'static str, value: &str) -> Defect {
    Defect::Invalid { attribute, value: value.into() }
}

fn score(state: &ClusterState, text: &str) -> Result<base::Score, Defect> {
    state.config.options.score(text).ok_or_else(|| invalid("score", text))
}

/// The role to which a constraint is limited.
fn role(text: Option<&str>) -> Result<Option<Role>, Defect> {
    let role = text.map(|text| Role::parse(text).ok_or_else(|| invalid("role", text))).transpose()?;
    Ok(role.filter(|role| *role != Role::Started))
}
