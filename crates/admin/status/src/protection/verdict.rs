//! The results of the fencing check.

use std::fmt;

use base::{Text, text};

use crate::Remedy;

/// Whether every node can be fenced. `Display` gives one line, including the remedy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Protection {
    pub verdict: Verdict,
    /// `None` if the cluster is protected.
    pub remedy: Option<Remedy>,
}

impl fmt::Display for Protection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.remedy {
            Some(remedy) => write!(f, "{}. Next: {remedy}", self.verdict),
            None => write!(f, "{}.", self.verdict),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// How the nodes are fenced.
    Protected(Text),
    FencingDisabled {
        has_devices: bool,
    },
    /// Fencing is enabled without any device, so no resource starts.
    NoDevices,
    /// A device would fail, or would fence the wrong host.
    Misconfigured(Text),
    Unfenceable {
        node: String,
        cause: Text,
    },
    /// The device cannot run anywhere, and these nodes have no other.
    DeviceFailed {
        device: String,
        nodes: Vec<String>,
        cause: Text,
    },
    /// The last attempt to fence the node, which has these devices, has failed.
    Failing {
        devices: Vec<String>,
        node: String,
        exit_reason: Option<String>,
    },
}

impl Verdict {
    pub fn describe(&self) -> Text {
        let unfenceable = |nodes: &str, cause: &Text| {
            text!("{nodes} cannot be fenced: {cause}", "No es posible el fencing de {nodes}: {cause:#}")
        };
        let disabled = text!(
            "Fencing is disabled, so nothing prevents split brain",
            "El fencing está deshabilitado: un recurso podría ejecutarse en dos nodos a la vez (split brain)"
        );
        match self {
            Self::Protected(means) => {
                text!("Fencing is configured: {means}", "El fencing está configurado: {means:#}")
            }
            Self::FencingDisabled { has_devices: true } => disabled,
            Self::FencingDisabled { has_devices: false } => {
                text!("{disabled}; no fence device is configured", "{disabled:#}; no hay ningún dispositivo")
            }
            Self::NoDevices => text!(
                "Resources cannot start: fencing is enabled, but no fence device is configured",
                "Los recursos no se inician: el fencing está habilitado y no hay ningún dispositivo"
            ),
            Self::Misconfigured(problem) => problem.clone(),
            Self::Unfenceable { node, cause } => unfenceable(node, cause),
            Self::DeviceFailed { nodes, cause, .. } => unfenceable(&nodes.join(", "), cause),
            Self::Failing { devices, node, exit_reason } => {
                let devices = devices.join(", ");
                let reason = exit_reason.as_deref().unwrap_or("no reason given");
                text!(
                    "Fencing is failing: {devices} could not fence {node} ({reason})",
                    "El fencing está fallando: no se pudo hacer fencing de {node} con {devices} ({reason})"
                )
            }
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.describe().fmt(f)
    }
}

/// An unclean node whose resources cannot be recovered until it has been fenced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PendingFencing {
    pub node: String,
    pub summary: Text,
    /// How far the fencing has got.
    pub progress: Text,
    /// Why the last attempt has failed, in the words of the device.
    pub last_failure: Option<String>,
    /// The safe next step, once an attempt has failed or while the cluster manages no resource and so makes none.
    pub remedy: Option<Remedy>,
    /// The step that corrupts data if the node is still running.
    pub last_resort: Option<Remedy>,
}

/// A fencing problem of a running cluster that needs the administrator. `Display` gives one line, including the advice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Notice {
    Unprotected(Protection),
    Pending(PendingFencing),
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unprotected(protection) => protection.fmt(f),
            Self::Pending(pending) => {
                write!(f, "{}: {}", pending.summary, pending.progress)?;
                match &pending.remedy {
                    Some(retry @ Remedy::FenceNode(_)) => {
                        write!(f, ". Next: fix the fence device, then {}", retry.command())?;
                    }
                    Some(remedy) => write!(f, ". Next: {remedy}")?,
                    None => {}
                }
                match &pending.last_resort {
                    Some(confirm) => {
                        write!(f, ". If you have verified that it is powered off: {}", confirm.command())
                    }
                    None => Ok(()),
                }
            }
        }
    }
}
