//! The processor architecture for which packages are built.

use std::env::consts::ARCH;
use std::path::PathBuf;

use crate::run::target;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Architecture {
    /// That of this machine.
    Native,
    /// arm64, on a machine of another architecture.
    ForeignArm64,
}

impl Architecture {
    /// Accepts Debian's name for arm64 too.
    ///
    /// # Errors
    /// This machine cannot build packages for that architecture.
    pub fn parse(name: &str) -> Result<Architecture, String> {
        match name {
            "arm64" | "aarch64" if ARCH != "aarch64" => Ok(Architecture::ForeignArm64),
            "arm64" => Ok(Architecture::Native),
            _ if name == ARCH => Ok(Architecture::Native),
            _ => Err(format!(
                "packages can be built for this machine ({ARCH}) or for arm64, but not for {name}"
            )),
        }
    }

    /// The name that `uname -m` prints, which is also in the names of a release's files.
    pub fn name(self) -> &'static str {
        match self {
            Architecture::Native => ARCH,
            Architecture::ForeignArm64 => "aarch64",
        }
    }

    pub fn rust_target(self) -> String {
        format!("{}-unknown-linux-gnu", self.name())
    }

    /// The directory for the packages and the release. Those of another architecture do not replace the native ones.
    pub fn output(self) -> PathBuf {
        match self {
            Architecture::Native => target(),
            Architecture::ForeignArm64 => target().join(self.rust_target()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_architecture_is_foreign_only_on_another_machine() {
        assert_eq!(Architecture::parse(ARCH), Ok(Architecture::Native));
        assert_eq!(Architecture::parse("arm64"), Architecture::parse("aarch64"));
        assert_eq!(Architecture::parse("arm64").unwrap().rust_target(), "aarch64-unknown-linux-gnu");
        assert!(Architecture::parse("armhf").unwrap_err().contains("not for armhf"));
    }
}
