//! Which version of pcs the output and the refusals follow.
//!
//! Scripts that were written for Debian 12 parse the listings of pcs 0.11.5, and select them with a variable.
//!
//! puppet-pacemaker was written for pcs 0.10 and 0.11: it parses their listings and uses commands as they worked then. It
//! cannot set a variable, but it always works on a copy of the CIB with a recognisable name.

use std::ffi::OsStr;

use pacemaker_client::Place;

/// The environment variable that selects the dialect.
pub const VARIABLE: &str = "RELEVO_PCS_DIALECT";

/// The prefix of the names of puppet-pacemaker's copies.
const PUPPET_COPY: &str = "puppet-cib-backup";

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Dialect {
    V011,
    /// As 0.11, but defaults are listed as before there were sets of them.
    Puppet,
    #[default]
    V012,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{0}' is not a valid {VARIABLE} value, use '0.11', '0.12'")]
pub struct UnknownDialect(String);

impl Dialect {
    /// Whether to behave as pcs 0.11 does.
    pub fn is_v011(self) -> bool {
        self != Dialect::V012
    }

    /// The dialect that `variable` names or, if it is unset or empty, the one that suits the CIB file.
    ///
    /// # Errors
    /// When the variable names no dialect.
    pub fn choose(variable: Option<&OsStr>, place: &Place) -> Result<Dialect, UnknownDialect> {
        let is_puppet_copy = matches!(place, Place::File(path)
            if path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(PUPPET_COPY)));
        match &*variable.unwrap_or_default().to_string_lossy() {
            "0.11" | "" if is_puppet_copy => Ok(Dialect::Puppet),
            "0.11" => Ok(Dialect::V011),
            "0.12" | "" => Ok(Dialect::V012),
            other => Err(UnknownDialect(other.into())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_variable_takes_precedence_over_the_file_name() {
        let choose = |variable: Option<&str>, place| Dialect::choose(variable.map(OsStr::new), place);
        let copy = Place::File("/var/lib/pacemaker/cib/puppet-cib-backup20260101-1-abc".into());
        assert_eq!(choose(None, &Place::Live), Ok(Dialect::V012));
        assert_eq!(choose(None, &copy), Ok(Dialect::Puppet));
        assert_eq!(choose(Some(""), &copy), Ok(Dialect::Puppet));
        assert_eq!(choose(Some("0.12"), &copy), Ok(Dialect::V012));
        assert_eq!(choose(Some("0.11"), &Place::Live), Ok(Dialect::V011));
        assert!(choose(Some("11"), &Place::Live).is_err());
    }
}
