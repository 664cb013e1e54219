//! Selects the CIB that a program works on. All tools use this module, so that none changes the live cluster while the user
//! is working on a copy.

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;

use crate::error::Error;
use crate::shadow;

/// Names a shadow CIB, as created by `crm_shadow`.
const SHADOW: &str = "CIB_shadow";
/// Names a file.
const FILE: &str = "CIB_file";
/// Names a port of another host's cluster.
const PORT: &str = "CIB_port";

/// The configuration that a program works on.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Place {
    /// The live CIB.
    #[default]
    Live,
    /// A file; `-` is standard input.
    File(PathBuf),
    /// A shadow CIB, by its name.
    Shadow(String),
    /// The live CIB of the host that `CIB_server` names, at this port. Only the CIB can be reached there.
    Remote(u16),
}

impl Place {
    /// Selects the target, in order of precedence: the file given as an option, a shadow CIB (`CIB_shadow`), a file
    /// (`CIB_file`), another host (`CIB_port`), or the live cluster.
    ///
    /// # Errors
    /// When the environment names something that cannot be used.
    pub fn chosen(named: Option<&OsStr>) -> Result<Place, Error> {
        match named {
            Some(file) => Ok(Place::File(file.into())),
            None => Place::of(|name| std::env::var_os(name)),
        }
    }

    /// The CIB that shadow CIBs are created from and committed to: the file named in the environment, or else the live
    /// cluster.
    ///
    /// # Errors
    /// As [`Place::chosen`].
    pub fn behind_shadows() -> Result<Place, Error> {
        Place::of(|name| if name == SHADOW { None } else { std::env::var_os(name) })
    }

    fn of(variable: impl Fn(&str) -> Option<OsString>) -> Result<Place, Error> {
        let given = |name: &str| variable(name).filter(|value| !value.is_empty());
        if let Some(name) = given(SHADOW) {
            let name =
                name.into_string().map_err(|_| Error::Place(format!("{SHADOW} is not valid UTF-8")))?;
            return Place::shadow(&name);
        }
        if let Some(file) = given(FILE) {
            return Ok(Place::File(file.into()));
        }
        match given(PORT) {
            Some(port) => {
                let number = port.to_str().and_then(|text| text.trim().parse().ok()).filter(|port| *port > 0);
                let invalid =
                    || Error::Place(format!("{PORT}={} is not a number from 1 to 65535", port.display()));
                number.map(Place::Remote).ok_or_else(invalid)
            }
            None => Ok(Place::Live),
        }
    }

    /// A shadow CIB, whether it exists or not.
    ///
    /// # Errors
    /// If the name is invalid.
    pub fn shadow(name: &str) -> Result<Place, Error> {
        if name.is_empty() || name.contains(['/', '\0', '\n']) {
            return Err(Error::Place(format!("'{name}' is not a valid shadow CIB name ({SHADOW})")));
        }
        Ok(Place::Shadow(name.to_string()))
    }

    pub fn is_live(&self) -> bool {
        *self == Place::Live
    }

    /// Name of the shadow CIB, if this is one.
    pub fn shadow_name(&self) -> Option<&str> {
        match self {
            Place::Shadow(name) => Some(name),
            _ => None,
        }
    }

    /// The file that holds the CIB; `None` for the live cluster.
    pub fn path(&self) -> Option<PathBuf> {
        match self {
            Place::Live | Place::Remote(_) => None,
            Place::File(path) => Some(path.clone()),
            Place::Shadow(name) => Some(shadow::file(name)),
        }
    }

    /// The variables to set or, without a value, to remove, so that a child process uses the same target.
    pub fn environment(&self) -> Vec<(&'static str, Option<OsString>)> {
        // The CIB underlying a shadow CIB is inherited unchanged.
        let names: &[&str] = if matches!(self, Place::Shadow(_)) { &[SHADOW] } else { &[SHADOW, FILE, PORT] };
        let value = |name| self.variable().filter(|(own, _)| *own == name).map(|(_, value)| value);
        names.iter().map(|name| (*name, value(*name))).collect()
    }

    /// The environment variable and value that select this target in other programs.
    pub fn variable(&self) -> Option<(&'static str, OsString)> {
        match self {
            Place::Live => None,
            Place::File(path) => Some((FILE, path.clone().into())),
            Place::Shadow(name) => Some((SHADOW, name.into())),
            Place::Remote(port) => Some((PORT, port.to_string().into())),
        }
    }

    /// Fails unless the target is the live cluster; `what` describes the operation.
    ///
    /// # Errors
    /// [`Error::TrialCopy`] for any other target.
    pub fn must_be_live(&self, what: &str) -> Result<(), Error> {
        match self.variable() {
            None => Ok(()),
            Some((PORT, port)) => Err(Error::Place(format!(
                "{PORT}={} gives access only to the CIB of another host, but {what}: run the command on a node of that cluster",
                port.display()
            ))),
            Some((name, value)) => Err(Error::TrialCopy(format!(
                "{name}={} selects a copy of the configuration, but {what}: unset {name} if that is what you want",
                value.display()
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(variables: &[(&str, &str)]) -> Result<Place, Error> {
        Place::of(|name| variables.iter().find(|(n, _)| *n == name).map(|(_, value)| value.into()))
    }

    #[test]
    fn precedence_is_shadow_then_file_then_cluster() {
        let file = Place::File("/a".into());
        assert_eq!(place(&[]).unwrap(), Place::Live);
        assert_eq!(place(&[(SHADOW, ""), (FILE, "")]).unwrap(), Place::Live);
        assert_eq!(place(&[(FILE, "/a")]).unwrap(), file);
        assert_eq!(place(&[(FILE, "/a"), (SHADOW, "t")]).unwrap(), Place::Shadow("t".into()));
        assert_eq!(Place::chosen(Some("/a".as_ref())).unwrap(), file);
        assert_eq!(place(&[(PORT, "1234")]).unwrap(), Place::Remote(1234));
        assert!(matches!(place(&[(PORT, "0")]), Err(Error::Place(_))));
        assert!(matches!(place(&[(SHADOW, "../x")]), Err(Error::Place(_))));
    }

    #[test]
    fn only_the_cluster_is_live() {
        assert!(Place::Live.must_be_live("x").is_ok());
        let copy = place(&[(SHADOW, "t")]).unwrap();
        let text = copy.must_be_live("this changes the running cluster").unwrap_err().to_string();
        assert!(
            text.starts_with("CIB_shadow=t selects a copy of the configuration, but this changes"),
            "{text}"
        );
    }
}
