//! Types of parameters that several calls share.

use std::collections::BTreeMap;

use admin::{Code, Env, Error, ForceFlag};
use cib_model::Pairs;
use serde::Deserialize;

use crate::ApiReport;

pub(crate) fn invalid(reason: impl ToString) -> Error {
    Error::failed(ApiReport::InvalidPayload { reason: reason.to_string() })
}

/// A list that must not be empty.
pub(crate) fn non_empty<T>(list: Vec<T>) -> Result<Vec<T>, Error> {
    if list.is_empty() { Err(invalid("a required parameter is missing")) } else { Ok(list) }
}

/// An object of options, sorted by name.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(try_from = "BTreeMap<String, String>")]
pub(crate) struct Options(pub Pairs);

impl TryFrom<BTreeMap<String, String>> for Options {
    type Error = String;

    fn try_from(options: BTreeMap<String, String>) -> Result<Options, String> {
        // No command could refer to such an option afterwards.
        match options.keys().find(|name| name.is_empty() || name.contains('=')) {
            Some(name) => Err(format!("'{name}' is not a valid option name")),
            None => Ok(Options(Pairs(options.into_iter().collect()))),
        }
    }
}

/// How long to wait for the cluster: not at all (`false`), without a limit (`null`), or for a time.
#[derive(Debug, Clone, Deserialize)]
#[serde(untagged)]
pub(crate) enum Wait {
    Flag(bool),
    Seconds(u64),
    Text(String),
    Forever,
}

impl Default for Wait {
    fn default() -> Wait {
        Wait::Flag(false)
    }
}

impl Wait {
    pub(crate) fn parse(self) -> Result<admin::Wait, Error> {
        match self {
            Wait::Flag(false) => Ok(admin::Wait::No),
            Wait::Flag(true) | Wait::Forever | Wait::Seconds(0) => Ok(admin::Wait::Forever),
            Wait::Seconds(seconds) => Ok(admin::Wait::Seconds(seconds)),
            Wait::Text(text) => admin::Wait::parse(&text),
        }
    }
}

/// The `force_flags` of a call. Unknown flags are ignored.
pub(crate) type Flags = Vec<String>;

/// How the parameters of a call override errors.
pub(crate) trait Override {
    fn with_flags(&mut self, flags: &[String]) -> &mut Self;

    /// Overrides the errors with these codes, and no others.
    fn allow(&mut self, is_allowed: bool, codes: &[Code]) -> &mut Self;

    fn skip_offline(&mut self, is_skipped: bool) -> &mut Self;
}

impl Override for Env<'_> {
    fn with_flags(&mut self, flags: &[String]) -> &mut Self {
        let has = |name: &str| flags.iter().any(|flag| flag == name);
        self.force.flags.extend(has("FORCE").then_some(ForceFlag::Force));
        self.skip_offline(has("SKIP_OFFLINE_NODES"))
    }

    fn allow(&mut self, is_allowed: bool, codes: &[Code]) -> &mut Self {
        self.force.codes.extend(codes.iter().filter(|_| is_allowed));
        self
    }

    fn skip_offline(&mut self, is_skipped: bool) -> &mut Self {
        self.force.flags.extend(is_skipped.then_some(ForceFlag::SkipOffline));
        self
    }
}
