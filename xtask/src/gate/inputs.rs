//! Which changes of the checkout repeat a part that has passed, and a fingerprint of those files.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use crate::run::{root, stdout};

/// The length of a fingerprint, in bytes.
const FINGERPRINT_BYTES: usize = 8;

/// Files and directories of the checkout.
#[derive(Clone, Copy)]
pub struct Inputs {
    /// Parts of the product. The tests of their crates do not count.
    pub product: &'static [&'static str],
    pub tests: &'static [&'static str],
}

impl Inputs {
    pub const EVERYTHING: Inputs = Inputs { product: &[], tests: &[""] };

    /// For a part that runs once on a candidate, and again only if its own tests change.
    pub const fn once(tests: &'static [&'static str]) -> Inputs {
        Inputs { product: &[], tests }
    }

    /// For a part that runs again after each fix in the program.
    pub const fn program_and(tests: &'static [&'static str]) -> Inputs {
        Inputs { product: &["Cargo.lock", "Cargo.toml", "crates"], tests }
    }

    /// For a part that runs again after a fix in the code that meets the operating system.
    pub const fn system_and(tests: &'static [&'static str]) -> Inputs {
        const SYSTEM: &[&str] = &[
            "packaging",
            "crates/common/sys",
            "crates/corosync/corosync",
            "crates/pacemaker/pacemakerd",
            "crates/admin/pcsd",
            "crates/admin/node",
            "crates/pacemaker/agents",
            "crates/pacemaker/connections",
            "crates/pacemaker/runner",
        ];
        Inputs { product: SYSTEM, tests }
    }

    fn contains(self, file: &Path) -> bool {
        let is_below = |paths: &[&str]| paths.iter().any(|path| file.starts_with(path));
        let is_test = file.starts_with("crates/testing") || file.iter().any(|name| name == "tests");
        is_below(self.tests) || (is_below(self.product) && !is_test)
    }
}

/// The state of the checkout, including changes that have not been committed.
pub struct Checkout {
    digests: BTreeMap<PathBuf, Vec<u8>>,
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
        Ok(Checkout { digests })
    }

    /// Changes whenever a file among the inputs does.
    pub fn fingerprint(&self, inputs: Inputs) -> String {
        let files = self.digests.iter().filter(|(file, _)| inputs.contains(file));
        fingerprint(files.flat_map(|(file, digest)| [file.as_os_str().as_encoded_bytes(), digest]))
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

        for file in ["crates/corosync/totem/src/lib.rs", "tests/twin/new.py", "Cargo.lock"] {
            assert!(is_noticed(file), "{file}");
        }
        for file in ["README.md", "tests/soak/new.py", "crates/relevo/tests/labs.rs"] {
            assert!(!is_noticed(file), "{file}");
        }
    }

    #[test]
    fn a_late_fix_repeats_the_parts_that_the_rule_names() {
        let parts = parts::all(&root()).unwrap();
        let names = [
            "source/ci",
            "source/seeds",
            "twin/notify",
            "packages/trixie/vip",
            "vm/nfs",
            "soak/fenced",
            "labs/remote",
        ];
        let repeated = |file: &str| -> Vec<&str> {
            let inputs = |name: &str| parts.iter().find(|part| part.name == name).unwrap().inputs;
            names.into_iter().filter(|name| inputs(name).contains(Path::new(file))).collect()
        };

        for core_or_front_end in ["corosync/totem", "corosync/corosync-core", "admin/web", "admin/pcs"] {
            assert_eq!(repeated(&format!("crates/{core_or_front_end}/src/lib.rs")), names[..3]);
        }
        for system in ["common/sys", "corosync/corosync", "pacemaker/pacemakerd", "pacemaker/agents"] {
            assert_eq!(repeated(&format!("crates/{system}/src/lib.rs")), names[..5]);
        }

        assert_eq!(repeated("packaging/build"), ["source/ci", "packages/trixie/vip", "vm/nfs"]);
        assert_eq!(repeated("tests/twin/generator.py"), ["source/ci", "twin/notify"]);
        assert_eq!(repeated("tests/soak/fence.sh"), ["source/ci", "soak/fenced"]);
        assert_eq!(repeated("crates/testing/cluster-sim/src/lib.rs"), ["source/ci", "source/seeds"]);
        for file in ["docs/how-to/nfs.md", "crates/relevo/tests/vip/mod.rs", "tests/failed-plans/new.plan"] {
            assert_eq!(repeated(file), ["source/ci"]);
        }
    }

    /// A misspelt or outdated name would let results survive a change that affects them.
    #[test]
    fn all_inputs_exist() {
        for part in parts::all(&root()).unwrap() {
            for path in part.inputs.product.iter().chain(part.inputs.tests) {
                assert!(root().join(path).exists(), "{}: {path}", part.name);
            }
        }
    }
}
