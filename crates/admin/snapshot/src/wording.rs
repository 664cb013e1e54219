//! The words for each kind of [`Observation`], in both languages, and for the steps of a block.

use std::fmt;

use base::{Text, text};
use event_log::diagnosis::{Cause, Step};
use event_log::incident::Trigger;
use status::Remedy;

use crate::{Absence, Doubt, Observation};

impl Observation {
    /// Only the web UI has the scheduler's reasons in Spanish.
    pub fn describe(&self) -> Text {
        match self {
            Observation::Failure { resource, node, operation, words } => text!(
                "{operation} of {resource} failed on {node}: {words}",
                "la operación {operation} de {resource} falló en {node}: {words}"
            ),
            Observation::Detail { words, .. } => words.into(),
            Observation::Check(check) => check.describe(),
            Observation::Absence { node, absence } => absent(node, absence),
            Observation::CutOff { node } => text!(
                "{node} is cut off, and whether another node runs the service is not known from here",
                "{node} está aislado, y desde aquí no se sabe si otro nodo ejecuta el servicio"
            ),
            Observation::NotKnown(names) => event_log::health::not_known(names),
            Observation::FencingFailure { words, .. } => {
                text!("the last attempt failed: {words}", "el último intento falló: {words}")
            }
            Observation::FencingProgress { progress, .. } => progress.clone(),
            Observation::Standby { node } => text!("{node} is in standby", "{node} está en standby"),
            Observation::Spare { resource, node, is_instance, is_in_run } => {
                let service = if *is_instance {
                    text!("an instance of {resource}", "una instancia de {resource}")
                } else {
                    resource.into()
                };
                let step = if *is_in_run {
                    text!("see relevo rolling status", "vea relevo rolling status")
                } else {
                    text!(
                        "to end that: relevo drain {node} --undo",
                        "para sacarlo: relevo drain {node} --undo"
                    )
                };
                text!(
                    "{node} could run {service}, but is in standby ({step})",
                    "{node} podría ejecutar {service:#}, pero está en standby ({step:#})"
                )
            }
            Observation::Scheduler(reason) => reason.to_string().into(),
            Observation::Finding { summary, cause: None } => summary.clone(),
            Observation::Finding { summary, cause: Some(cause) } => {
                let cause = cause.describe();
                text!("{summary}: {cause}", "{summary:#}: {cause:#}")
            }
        }
    }

    pub(crate) fn to_cause(&self) -> Cause {
        let (node, words) = self.quotation().unzip();
        Cause { text: self.to_string(), node: node.flatten().cloned(), words: words.cloned() }
    }
}

impl fmt::Display for Observation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.describe().fmt(f)
    }
}

fn absent(name: &str, absence: &Absence) -> Text {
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

pub(crate) fn step(remedy: &Remedy) -> Step {
    let text = match remedy {
        // Unlike the command of pcs, this one probes the node first.
        Remedy::EndStandby(node) => format!("relevo drain {node} --undo"),
        _ => remedy.command(),
    };
    Step { text, is_command: !matches!(remedy, Remedy::Manual(_)), note: remedy.note().map(|it| it.english) }
}
