//! The files of `cargo xtask release` that the gate tests.

use std::env::consts::ARCH;
use std::path::{Path, PathBuf};

use super::inputs::{Checkout, Inputs};
use crate::release;
use crate::run::{command, stdout, target};

/// The sources of the release: all files except the tests.
const INPUTS: Inputs = Inputs { product: &[""], tests: &[] };

/// In the directory of the release: the fingerprint of the sources from which the gate has built it.
const SOURCE: &str = ".source";

const UNPACK: &str = r#"cd "$1"; exec 9>lock; flock 9; [ ! -e unpacked ] || exit 0
    rm -rf apt rpm root; mkdir apt rpm
    tar -xzf "$0"/relevo-*-"$2"-apt.tar.gz -C apt; cp "$0"/relevo-*-"$2".tar.gz relevo.tar.gz; cp "$0"/*.rpm rpm
    cp "$0"/relevo-*-"$2".run relevo.run
    dpkg-deb -x apt/relevo_*.deb root; sync -f .; touch unpacked"#;

pub struct Artifact {
    files: PathBuf,
    /// Identifies the contents of the files.
    pub hash: String,
    /// Has the unpacked packages, and what failed parts leave behind.
    pub directory: PathBuf,
}

/// The shortened SHA-256 hash of what a script prints.
fn hash(script: &str, argument: &Path) -> Option<String> {
    let line = format!("{{ {script}; }} | sha256sum");
    let printed = stdout("bash", &["-o", "pipefail", "-c", &line, &argument.to_string_lossy()])?;
    printed.get(..16).map(str::to_string)
}

fn is_built_from(checkout: &Checkout, files: &Path) -> bool {
    std::fs::read_to_string(files.join(SOURCE)).is_ok_and(|source| source == checkout.fingerprint(INPUTS))
}

impl Artifact {
    pub fn open(files: &Path) -> Result<Artifact, String> {
        let files = files.canonicalize().map_err(|error| format!("{}: {error}", files.display()))?;
        let hash = hash(r#"cd "$0" && LC_ALL=C && sha256sum -- *.tar.gz *.rpm *.run"#, &files)
            .ok_or_else(|| format!("{} does not have the files of 'cargo xtask release'", files.display()))?;
        Ok(Artifact { files, directory: target().join("gate").join(&hash), hash })
    }

    /// Whether the gate has built these files from the sources that the checkout has now.
    pub fn is_of(&self, checkout: &Checkout) -> bool {
        is_built_from(checkout, &self.files)
    }

    /// The release that [`Artifact::build`] has made, unless its sources have changed since.
    pub fn of_checkout(checkout: &Checkout) -> Result<Option<Artifact>, String> {
        let files = target().join(release::DIRECTORY);
        is_built_from(checkout, &files).then(|| Artifact::open(&files)).transpose()
    }

    pub fn build(checkout: &Checkout) -> Result<Artifact, String> {
        release::release(&[])?;

        let files = target().join(release::DIRECTORY);
        std::fs::write(files.join(SOURCE), checkout.fingerprint(INPUTS))
            .map_err(|error| format!("{}: {error}", files.display()))?;
        Artifact::open(&files)
    }

    /// Unpacks the packages once, because another gate may be using them.
    pub fn unpack(&self) -> Result<(), String> {
        std::fs::create_dir_all(&self.directory)
            .map_err(|error| format!("{}: {error}", self.directory.display()))?;
        command(
            "sh",
            &["-ec", UNPACK, &self.files.to_string_lossy(), &self.directory.to_string_lossy(), ARCH],
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_build_is_identified_by_the_contents_of_its_files() {
        let scratch = tempfile::tempdir().unwrap();
        let files = scratch.path().to_owned();
        assert!(Artifact::open(&files).is_err());

        std::fs::write(files.join("a.tar.gz"), "").unwrap();
        std::fs::write(files.join("a.run"), "").unwrap();
        let directory_for = |contents| {
            std::fs::write(files.join("a.rpm"), contents).unwrap();
            Artifact::open(&files).unwrap().directory
        };
        assert_eq!(directory_for("one"), directory_for("one"));
        assert_ne!(directory_for("one"), directory_for("other"));
    }
}
