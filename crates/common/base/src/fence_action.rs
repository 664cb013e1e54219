//! What a fencing request does to its target.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The action of a fencing request. Serialised as its name in messages and transition graphs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FenceAction {
    #[default]
    Reboot,
    #[serde(alias = "poweroff")]
    Off,
    /// Unfencing.
    On,
}

impl FenceAction {
    /// Reads a name in lower case, including `poweroff`, the former name of `off`.
    pub fn parse(text: &str) -> Option<FenceAction> {
        match text {
            "reboot" => Some(FenceAction::Reboot),
            "off" | "poweroff" => Some(FenceAction::Off),
            "on" => Some(FenceAction::On),
            _ => None,
        }
    }

    pub const fn as_str(self) -> &'static str {
        match self {
            FenceAction::Reboot => "reboot",
            FenceAction::Off => "off",
            FenceAction::On => "on",
        }
    }

    /// Whether the action takes its target out of service.
    pub fn is_fencing(self) -> bool {
        self != FenceAction::On
    }
}

impl fmt::Display for FenceAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}
