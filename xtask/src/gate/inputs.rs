//! Which files of the checkout can affect a part, and a fingerprint of their contents.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use sha2::{Digest, Sha256};

use crate::run::{root, stdout};

/// A file below these paths affects only the parts that name it. Any file that is not known here affects every part.
const ONLY_IF_NAMED: &[&str] = &[
    ".ci",
    ".github",
    "contrib",
    "docs",
    "fuzz",
    "packaging",
    "tests",
    "xtask/src/bench",
    "xtask/tests",
    "ARCHITECTURE.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "README.md",
    "SECURITY.md",
];

/// The length of a fingerprint, in bytes.
const FINGERPRINT_BYTES: usize = 8;

/// What a part builds and reads.
#[derive(Clone, Copy)]
pub struct Inputs {
    /// Crates of the workspace. They count with their dependencies, and without their directories `tests`.
    pub crates: &'static [&'static str],
    /// Further files and directories.
    pub paths: &'static [&'static str],
}

impl Inputs {
    pub const EVERYTHING: Inputs = Inputs { crates: &[], paths: &[""] };

    /// The sources of the program `relevo`, and these paths.
    pub const fn program_and(paths: &'static [&'static str]) -> Inputs {
        Inputs { crates: &["relevo"], paths }
    }
}

#[derive(Deserialize)]
struct Metadata {
    workspace_root: PathBuf,
    packages: Vec<Package>,
}

#[derive(Deserialize)]
struct Package {
    name: String,
    manifest_path: PathBuf,
    dependencies: Vec<Dependency>,
}

#[derive(Deserialize)]
struct Dependency {
    name: String,
    kind: Option<String>,
}

struct Crate {
    directory: PathBuf,
    /// Without those that only its tests have.
    dependencies: Vec<String>,
}

/// The state of the checkout, including changes that have not been committed.
pub struct Checkout {
    digests: BTreeMap<PathBuf, Vec<u8>>,
    crates: BTreeMap<String, Crate>,
}

/// A short hash of these pieces.
pub fn fingerprint<T: AsRef<[u8]>>(pieces: impl IntoIterator<Item = T>) -> String {
    let mut hash = Sha256::new();
    for piece in pieces {
        hash.update(piece);
        hash.update([0]);
    }
    hash.finalize()[..FINGERPRINT_BYTES].iter().map(|byte| format!("{byte:02x}")).collect()
}

fn digest(path: &Path) -> std::io::Result<Vec<u8>> {
    let metadata = path.symlink_metadata()?;
    let contents = if metadata.is_symlink() {
        path.read_link()?.into_os_string().into_encoded_bytes()
    } else {
        std::fs::read(path)?
    };

    let mut digest = Sha256::digest(contents).to_vec();
    digest.push(u8::from(metadata.permissions().mode() & 0o100 != 0));
    Ok(digest)
}

fn read_crates() -> Result<BTreeMap<String, Crate>, String> {
    let text = stdout("cargo", &["metadata", "--no-deps", "--format-version", "1"])
        .ok_or("cargo cannot describe the workspace")?;
    let metadata: Metadata =
        serde_json::from_str(&text).map_err(|error| format!("cargo metadata: {error}"))?;

    let mut crates = BTreeMap::new();
    for Package { name, manifest_path, mut dependencies } in metadata.packages {
        let directory =
            manifest_path.parent().and_then(|path| path.strip_prefix(&metadata.workspace_root).ok());
        let directory = directory.ok_or_else(|| format!("{name} is outside the workspace"))?.to_owned();

        dependencies.retain(|dependency| dependency.kind.as_deref() != Some("dev"));
        let dependencies = dependencies.into_iter().map(|dependency| dependency.name).collect();
        crates.insert(name, Crate { directory, dependencies });
    }
    Ok(crates)
}

impl Checkout {
    pub fn read() -> Result<Checkout, String> {
        let files = stdout("git", &["ls-files", "-z", "--cached", "--others", "--exclude-standard"])
            .ok_or("git cannot list the files")?;

        let mut digests = BTreeMap::new();
        for file in files.split_terminator('\0') {
            match digest(&root().join(file)) {
                Ok(digest) => drop(digests.insert(file.into(), digest)),
                // git lists a deleted file until the deletion is staged.
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
                Err(error) => return Err(format!("{file}: {error}")),
            }
        }
        Ok(Checkout { digests, crates: read_crates()? })
    }

    /// Changes whenever a file among the inputs does.
    pub fn fingerprint(&self, inputs: Inputs) -> String {
        let is_input = self.filter(inputs);
        let files = self.digests.iter().filter(|(file, _)| is_input(file));
        fingerprint(files.flat_map(|(file, digest)| [file.as_os_str().as_encoded_bytes(), digest]))
    }

    /// The test of whether a file can affect a part with these inputs.
    pub fn filter(&self, inputs: Inputs) -> impl Fn(&Path) -> bool {
        let built = self.with_dependencies(inputs.crates);
        move |file| {
            let is_below = |paths: &[&str]| paths.iter().any(|path| file.starts_with(path));
            if is_below(inputs.paths) {
                return true;
            }

            let owner = self.crates.iter().find(|(_, found)| file.starts_with(&found.directory));
            match owner {
                Some((name, owner)) if file.starts_with("crates") => {
                    built.contains(name.as_str()) && !file.starts_with(owner.directory.join("tests"))
                }
                _ => !is_below(ONLY_IF_NAMED),
            }
        }
    }

    fn with_dependencies<'a>(&'a self, names: &[&'a str]) -> BTreeSet<&'a str> {
        let mut found = BTreeSet::new();
        let mut waiting = names.to_vec();
        while let Some(name) = waiting.pop() {
            if let Some(own) = self.crates.get(name)
                && found.insert(name)
            {
                waiting.extend(own.dependencies.iter().map(String::as_str));
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::parts;

    #[test]
    fn only_a_change_of_an_input_changes_the_fingerprint() {
        let inputs = Inputs::program_and(&["tests/twin"]);
        let mut checkout = Checkout::read().unwrap();
        let mut is_noticed = |file: &str| {
            let before = checkout.fingerprint(inputs);
            checkout.digests.insert(file.into(), b"changed".to_vec());
            checkout.fingerprint(inputs) != before
        };

        for file in ["crates/corosync/totem/src/lib.rs", "tests/twin/new.py", "Cargo.lock", "unknown/file"] {
            assert!(is_noticed(file), "{file}");
        }
        for file in ["README.md", "tests/soak/new.py", "crates/relevo/tests/labs.rs"] {
            assert!(!is_noticed(file), "{file}");
        }
    }

    #[test]
    fn a_change_affects_the_parts_that_build_or_read_the_file() {
        let checkout = Checkout::read().unwrap();
        let parts = parts::all(&root()).unwrap();
        let names =
            ["packages/trixie/vip", "twin/notify", "vm/nfs", "source/seeds", "source/scheduler/walks"];
        let affected = |file: &str| -> Vec<&str> {
            let inputs = |name: &str| parts.iter().find(|part| part.name == name).unwrap().inputs;
            names.into_iter().filter(|name| checkout.filter(inputs(name))(Path::new(file))).collect()
        };

        assert_eq!(affected("crates/pacemaker/scheduler/src/lib.rs"), names);
        assert_eq!(affected("crates/corosync/totem/src/lib.rs"), names[..4]);
        assert_eq!(affected("crates/admin/web/src/lib.rs"), names[..3]);
        assert_eq!(affected("tests/twin/generator.py"), ["twin/notify"]);
        assert_eq!(affected("docs/how-to/nfs.md"), ["packages/trixie/vip", "vm/nfs"]);
        assert!(affected("docs/reference/benchmarks.md").is_empty());
        assert!(affected("crates/relevo/tests/vip/mod.rs").is_empty());

        let tour = parts.iter().find(|part| part.name == "packages/trixie/tour").unwrap();
        assert!(checkout.filter(tour.inputs)(Path::new("README.md")));
    }

    /// A misspelt or outdated name would let results survive a change that affects them.
    #[test]
    fn all_inputs_exist() {
        let checkout = Checkout::read().unwrap();
        for part in parts::all(&root()).unwrap() {
            for name in part.inputs.crates {
                assert!(checkout.crates.contains_key(*name), "{}: {name}", part.name);
            }
            for path in part.inputs.paths {
                assert!(root().join(path).exists(), "{}: {path}", part.name);
            }
        }
    }
}
