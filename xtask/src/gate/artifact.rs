//! The files of `cargo xtask release` that the gate tests.

use std::env::consts::ARCH;
use std::path::{Path, PathBuf};

use crate::release;
use crate::run::{command, stdout, target};

/// In the directory of the release: the hash of the sources from which the gate has built it.
const SOURCE: &str = ".source";

const UNPACK: &str = r#"cd "$1"; exec 9>lock; flock 9; [ ! -e unpacked ] || exit 0
    rm -rf apt rpm root; mkdir apt rpm
    tar -xzf "$0"/relevo-*-"$2"-apt.tar.gz -C apt; cp "$0"/relevo-*-"$2".tar.gz relevo.tar.gz; cp "$0"/*.rpm rpm
    cp "$0"/relevo-*-"$2"-apt.run relevo.run
    dpkg-deb -x apt/relevo_*.deb root; sync -f .; touch unpacked"#;

pub struct Artifact {
    files: PathBuf,
    /// Named after the hash of the files. It has the results and the unpacked packages.
    pub directory: PathBuf,
}

/// The shortened SHA-256 hash of what a script prints.
fn hash(script: &str, argument: &Path) -> Option<String> {
    let line = format!("{{ {script}; }} | sha256sum");
    let printed = stdout("bash", &["-o", "pipefail", "-c", &line, &argument.to_string_lossy()])?;
    printed.get(..16).map(str::to_string)
}

fn source_hash() -> Result<String, String> {
    let script = "git rev-parse HEAD && git diff --binary HEAD && git ls-files -zo --exclude-standard | xargs -0r sha256sum";
    hash(script, Path::new("bash")).ok_or_else(|| "git cannot describe the checkout".into())
}

impl Artifact {
    pub fn open(files: &Path) -> Result<Artifact, String> {
        let files = files.canonicalize().map_err(|error| format!("{}: {error}", files.display()))?;
        let hash = hash(r#"cd "$0" && LC_ALL=C && sha256sum -- *.tar.gz *.rpm *.run"#, &files)
            .ok_or_else(|| format!("{} does not have the files of 'cargo xtask release'", files.display()))?;
        Ok(Artifact { files, directory: target().join("gate").join(hash) })
    }

    /// The release that [`Artifact::build`] has made, unless the checkout has changed since.
    pub fn of_checkout() -> Result<Option<Artifact>, String> {
        let files = target().join(release::DIRECTORY);
        let is_current = std::fs::read_to_string(files.join(SOURCE)).ok() == Some(source_hash()?);
        is_current.then(|| Artifact::open(&files)).transpose()
    }

    pub fn build() -> Result<Artifact, String> {
        let source = source_hash()?;
        release::release(&[])?;

        let files = target().join(release::DIRECTORY);
        std::fs::write(files.join(SOURCE), source)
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
    fn results_belong_to_the_contents_of_the_files() {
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
