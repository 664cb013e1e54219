//! The SBD settings of one node: what they mean to sbd, and the form in which the other nodes learn them.

use std::fmt;
use std::ops::Range;

/// The transient attribute in which a node that runs sbd publishes its [`SbdState`].
pub const SBD_ATTRIBUTE: &str = "#sbd";
/// The watchdog timeout of sbd if none is set, in seconds.
pub const DEFAULT_TIMEOUT_S: u64 = 5;
pub const DEFAULT_WATCHDOG: &str = "/dev/watchdog";
/// The value of `SBD_WATCHDOG_DEV` with which sbd uses no watchdog.
pub const NO_DEVICE: &str = "/dev/null";
/// The options of sbd that take a value (sbd(8)).
const OPTIONS_WITH_VALUE: &str = "Cwdnp12345tIFSsr";

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("SBD_WATCHDOG_TIMEOUT is '{0}', which is not a time such as 15 or 15s")]
pub struct UnreadableTimeout(pub String);

/// The settings as sbd reads them. An option in `SBD_OPTS` overrides the variable with the same purpose.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Settings {
    /// `None` if sbd uses [`DEFAULT_WATCHDOG`].
    pub watchdog: Option<String>,
    pub disks: Vec<String>,
    /// The name of the node, if sbd does not use the host name.
    pub node: Option<String>,
    timeout: Option<String>,
}

impl Settings {
    /// `variable` gives the value of a variable, without its quotes.
    pub fn read(variable: impl Fn(&str) -> Option<String>) -> Settings {
        let value = |name| Some(variable(name)?.trim().to_string()).filter(|text| !text.is_empty());
        let words = value("SBD_OPTS").unwrap_or_default();
        let options = options(&words);
        let all = |letter| {
            let own = options.iter().filter(move |option| option.letter == letter);
            own.map(|option| option.value.to_string())
        };
        let mut disks: Vec<String> = all('d').collect();
        if disks.is_empty() {
            let list = value("SBD_DEVICE").unwrap_or_default();
            disks =
                list.split(';').map(str::trim).filter(|disk| !disk.is_empty()).map(str::to_string).collect();
        }
        Settings {
            watchdog: all('w').next_back().or_else(|| value("SBD_WATCHDOG_DEV")),
            disks,
            node: all('n').next_back(),
            timeout: all('1').next_back().or_else(|| value("SBD_WATCHDOG_TIMEOUT")),
        }
    }

    pub fn watchdog(&self) -> &str {
        self.watchdog.as_deref().unwrap_or(DEFAULT_WATCHDOG)
    }

    /// The watchdog timeout in whole seconds, if one is set. The header of a disk overrides it.
    ///
    /// # Errors
    /// If sbd cannot read it.
    pub fn configured_timeout_s(&self) -> Result<Option<u64>, UnreadableTimeout> {
        let Some(text) = &self.timeout else { return Ok(None) };
        let ms = base::parse_ms(text).and_then(|ms| u64::try_from(ms).ok());
        ms.map(|ms| Some(ms / 1_000)).ok_or_else(|| UnreadableTimeout(text.clone()))
    }

    /// The same, with sbd's default.
    ///
    /// # Errors
    /// If sbd cannot read it.
    pub fn timeout_s(&self) -> Result<u64, UnreadableTimeout> {
        Ok(self.configured_timeout_s()?.unwrap_or(DEFAULT_TIMEOUT_S))
    }
}

/// An option with a value in `SBD_OPTS`.
struct DaemonOption<'a> {
    letter: char,
    value: &'a str,
    /// The options without a value that precede it in the same word.
    flags: &'a str,
    /// The indices of its one or two words.
    words: Range<usize>,
}

fn options(text: &str) -> Vec<DaemonOption<'_>> {
    let mut found = Vec::new();
    let mut words = text.split_whitespace().enumerate();
    while let Some((index, word)) = words.next() {
        let Some(letters) = word.strip_prefix('-') else { continue };
        let Some((at, letter)) = letters.char_indices().find(|(_, c)| OPTIONS_WITH_VALUE.contains(*c)) else {
            continue;
        };
        let attached = Some((index, &letters[at + 1..])).filter(|(_, value)| !value.is_empty());
        if let Some((last, value)) = attached.or_else(|| words.next()) {
            let value = value.trim_matches(['"', '\'']);
            found.push(DaemonOption { letter, value, flags: &letters[..at], words: index..last + 1 });
        }
    }
    found
}

/// A value of `SBD_OPTS` without the option with this letter and its value; `None` if it has no such option.
pub fn without_option(text: &str, letter: char) -> Option<String> {
    let mut words: Vec<String> = text.split_whitespace().map(str::to_string).collect();
    let mut is_found = false;
    for option in options(text).into_iter().rev().filter(|option| option.letter == letter) {
        words.splice(option.words, (!option.flags.is_empty()).then(|| format!("-{}", option.flags)));
        is_found = true;
    }
    is_found.then(|| words.join(" "))
}

/// `Display` gives the attribute value: `name=value` pairs separated by semicolons, which no SBD path can contain.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SbdState {
    pub watchdog: String,
    /// The timeout in the header of the disks if that is known, and otherwise `SBD_WATCHDOG_TIMEOUT`. Like sbd, it has 0 for a
    /// value that cannot be read.
    pub timeout_s: u64,
    /// From the header of the disks, which Pacemaker does not read.
    pub msgwait_s: Option<u64>,
    pub disks: Vec<String>,
    /// Those of the watchdog and the disks that do not exist on the node.
    pub missing: Vec<String>,
}

impl SbdState {
    /// The state with these settings, on a node that has the devices for which `exists` is true.
    pub fn new(settings: &Settings, exists: impl Fn(&str) -> bool) -> SbdState {
        let watchdog = settings.watchdog().to_string();
        let disks = settings.disks.clone();
        let is_missing = |path: &&String| *path == NO_DEVICE || !exists(path);
        SbdState {
            missing: std::iter::once(&watchdog).chain(&disks).filter(is_missing).cloned().collect(),
            timeout_s: settings.timeout_s().unwrap_or(0),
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
        let state = SbdState::new(&Settings::default(), |_| true);
        assert_eq!((state.watchdog.as_str(), state.timeout_s, state.disks.len()), ("/dev/watchdog", 5, 0));
        let setting = |name: &str| match name {
            "SBD_DEVICE" => Some("/dev/a; /dev/b=1".to_string()),
            "SBD_WATCHDOG_DEV" => Some("/dev/null".into()),
            _ => Some("20".into()),
        };
        let state = SbdState {
            msgwait_s: Some(40),
            ..SbdState::new(&Settings::read(setting), |path| path != "/dev/b=1")
        };
        assert_eq!((state.timeout_s, state.missing.join(" ")), (20, "/dev/null /dev/b=1".into()));
        assert_eq!(SbdState::parse(&format!("{state};later=1")), Some(state));
        assert_eq!(SbdState::parse("yes"), None);
    }

    /// sbd reads the timeout with Pacemaker's parser for durations.
    #[test]
    fn the_timeout_may_have_a_unit() {
        let of = |text: &str| Settings::read(|name| (name == "SBD_WATCHDOG_TIMEOUT").then(|| text.into()));
        for (text, seconds) in [("15", 15), ("15s", 15), (" 1min", 60), ("2500ms", 2), ("", 5)] {
            assert_eq!(of(text).timeout_s(), Ok(seconds), "{text}");
        }
        for text in ["soon", "-5", "15 # agreed", "PT15S"] {
            assert!(of(text).timeout_s().is_err(), "{text}");
            assert_eq!(SbdState::new(&of(text), |_| true).timeout_s, 0);
        }
    }

    #[test]
    fn options_override_the_variables() {
        let words = "-t 0 -Pn n1 -1 30 -w/dev/w -d /dev/a -d /dev/b -v";
        let settings = Settings::read(|name| Some(if name == "SBD_OPTS" { words } else { "7" }.into()));
        assert_eq!((settings.timeout_s(), settings.watchdog()), (Ok(30), "/dev/w"));
        assert_eq!(
            (settings.node.as_deref(), settings.disks.join(" ")),
            (Some("n1"), "/dev/a /dev/b".into())
        );
        assert_eq!(without_option(words, 'd').as_deref(), Some("-t 0 -Pn n1 -1 30 -w/dev/w -v"));
        assert_eq!(without_option("-t 0 -Pn n1", 'n').as_deref(), Some("-t 0 -P"));
        assert_eq!([without_option("-t 0", 'n'), without_option("-v -n", 'n')], [None, None]);
    }
}
