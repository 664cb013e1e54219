//! The SBD settings of one node, in the form in which the other nodes learn them.

use std::fmt;

/// The transient attribute in which a node that runs sbd publishes its [`SbdState`].
pub const SBD_ATTRIBUTE: &str = "#sbd";
/// The watchdog timeout of sbd if none is set, in seconds.
pub const DEFAULT_TIMEOUT_S: u64 = 5;
pub const DEFAULT_WATCHDOG: &str = "/dev/watchdog";
/// The value of `SBD_WATCHDOG_DEV` with which sbd uses no watchdog.
const NO_DEVICE: &str = "/dev/null";

/// `Display` gives the attribute value: `name=value` pairs separated by semicolons, which no SBD path can contain.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SbdState {
    pub watchdog: String,
    /// The timeout in the header of the disks if that is known, and otherwise `SBD_WATCHDOG_TIMEOUT`.
    pub timeout_s: u64,
    /// From the header of the disks, which Pacemaker does not read.
    pub msgwait_s: Option<u64>,
    pub disks: Vec<String>,
    /// Those of the watchdog and the disks that do not exist on the node.
    pub missing: Vec<String>,
}

impl SbdState {
    /// The state with these settings (sbd(8)), on a node that has the devices for which `exists` is true.
    pub fn new(setting: impl Fn(&str) -> Option<String>, exists: impl Fn(&str) -> bool) -> SbdState {
        let value = |name| {
            let text = setting(name)?;
            Some(text.trim_matches(['"', '\'']).trim().to_string()).filter(|text| !text.is_empty())
        };
        let watchdog = value("SBD_WATCHDOG_DEV").unwrap_or_else(|| DEFAULT_WATCHDOG.into());
        let list = value("SBD_DEVICE").unwrap_or_default();
        let disks: Vec<String> =
            list.split(';').map(str::trim).filter(|disk| !disk.is_empty()).map(str::to_string).collect();
        let is_missing = |path: &&String| *path == NO_DEVICE || !exists(path);
        SbdState {
            missing: std::iter::once(&watchdog).chain(&disks).filter(is_missing).cloned().collect(),
            timeout_s: (value("SBD_WATCHDOG_TIMEOUT").and_then(|text| text.parse().ok()))
                .unwrap_or(DEFAULT_TIMEOUT_S),
            msgwait_s: None,
            watchdog,
            disks,
        }
    }

    /// Reads an attribute value. Names from later releases are ignored.
    pub fn parse(text: &str) -> Option<SbdState> {
        let pairs = || text.split(';').filter_map(|pair| pair.split_once('='));
        let all =
            |wanted| pairs().filter(move |(name, _)| *name == wanted).map(|(_, value)| value.to_string());
        Some(SbdState {
            watchdog: all("watchdog").next()?,
            timeout_s: all("timeout").next()?.parse().ok()?,
            msgwait_s: all("msgwait").next().and_then(|text| text.parse().ok()),
            disks: all("disk").collect(),
            missing: all("missing").collect(),
        })
    }
}

impl fmt::Display for SbdState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "watchdog={};timeout={}", self.watchdog, self.timeout_s)?;
        self.msgwait_s.iter().try_for_each(|seconds| write!(f, ";msgwait={seconds}"))?;
        self.disks.iter().try_for_each(|path| write!(f, ";disk={path}"))?;
        self.missing.iter().try_for_each(|path| write!(f, ";missing={path}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_read_with_the_defaults_of_sbd() {
        let state = SbdState::new(|_| None, |_| true);
        assert_eq!((state.watchdog.as_str(), state.timeout_s, state.disks.len()), ("/dev/watchdog", 5, 0));
        let setting = |name: &str| match name {
            "SBD_DEVICE" => Some("\"/dev/a; /dev/b=1\"".to_string()),
            "SBD_WATCHDOG_DEV" => Some("/dev/null".into()),
            _ => Some("20".into()),
        };
        let state = SbdState { msgwait_s: Some(40), ..SbdState::new(setting, |path| path != "/dev/b=1") };
        assert_eq!((state.timeout_s, state.missing.join(" ")), (20, "/dev/null /dev/b=1".into()));
        assert_eq!(SbdState::parse(&format!("{state};later=1")), Some(state));
        assert_eq!(SbdState::parse("yes"), None);
    }
}
