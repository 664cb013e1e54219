//! Which forceable errors the caller overrides.

use serde::{Deserialize, Serialize};

use super::{Code, Report};

/// Overrides a whole class of errors. Serialised as in the `force_flags` of the API.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ForceFlag {
    #[serde(rename = "FORCE")]
    Force,
    #[serde(rename = "SKIP_OFFLINE_NODES")]
    SkipOffline,
    /// Confirms a dangerous action in advance. The API has no such flag; its callers use `Force`.
    #[serde(rename(serialize = "FORCE", deserialize = "CONFIRM"))]
    Confirm,
}

/// The errors that become warnings: by flag, or one code at a time. The default overrides nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Force {
    pub flags: Vec<ForceFlag>,
    pub codes: Vec<Code>,
}

impl Force {
    pub fn flags(flags: impl IntoIterator<Item = ForceFlag>) -> Force {
        Force { flags: flags.into_iter().collect(), codes: Vec::new() }
    }

    pub fn has(&self, flag: ForceFlag) -> bool {
        self.flags.contains(&flag)
    }

    pub fn overrides(&self, report: &Report) -> bool {
        report.open_flag().is_some_and(|flag| self.has(flag) || self.codes.contains(&report.code()))
    }
}
