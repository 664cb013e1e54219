//! What is known of a missing node.

use base::{Text, text};
use event_log::incident::{FenceCause, Trigger};
use health::FailedStop;

use crate::Describe;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Absence {
    /// It has stopped answering, and is not known to have been fenced.
    Lost(Doubt),
    /// It is to be fenced although it has not been lost.
    FencingRequested(FenceCause),
    Fenced {
        by: String,
        time: String,
        cause: FenceCause,
        /// The stop that had failed there when the scheduler had it fenced.
        failed_stop: Option<FailedStop>,
    },
}

/// What is not known of a lost node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Doubt {
    /// This partition has no quorum or no network, or sees its addresses served. The other nodes may well be the working cluster.
    NoContact,
    /// Fencing is disabled. If the node is only cut off, it runs a second copy of a service.
    SecondCopy,
    /// Fencing is disabled, so its services may still run.
    Services,
    /// Fencing is disabled, but the node can run nothing except addresses.
    Addresses,
    UntilFenced,
}

pub(crate) fn absent(name: &str, absence: &Absence) -> Text {
    let unfenced = text!(
        "node {name} was lost, and was not fenced because fencing is disabled",
        "se perdió el nodo {name}, y no hubo fencing porque está deshabilitado"
    );

    match absence {
        Absence::Fenced { by, time, cause, .. } => text!(
            "{name} was fenced by {by} at {time} ({cause})",
            "{by} hizo el fencing de {name} el {time} ({cause:#})"
        ),
        Absence::FencingRequested(cause) => {
            Trigger::Fencing { node: name.into(), cause: cause.clone() }.describe()
        }
        Absence::Lost(Doubt::NoContact) => {
            text!("this partition has no contact with {name}", "esta partición no tiene contacto con {name}")
        }
        Absence::Lost(Doubt::SecondCopy) => text!(
            "{unfenced}; if it is only cut off, repair the network, or else power it off and run pcs stonith confirm {name}",
            "{unfenced:#}; si solo está aislado, repare la red, o apáguelo y ejecute pcs stonith confirm {name}"
        ),
        Absence::Lost(Doubt::Services) => text!(
            "{unfenced}; any services that it ran may still be running there too",
            "{unfenced:#}; los servicios que ejecutaba pueden seguir activos también allí"
        ),
        Absence::Lost(Doubt::Addresses) => unfenced,
        Absence::Lost(Doubt::UntilFenced) => {
            Trigger::NodeLost { nodes: vec![name.into()], quorum_lost: false }.describe()
        }
    }
}
