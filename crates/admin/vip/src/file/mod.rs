//! `relevo.toml`: the nodes, the virtual IPs and the notification targets of a cluster, the same on every host.
//!
//! [`parse`] turns the text into the [`Request`]s that `relevo vip add` takes, and [`print`] does the reverse. [`ring`] derives
//! corosync.conf, and [`adoption`] brings the CIB in line through the planner. The crate `node` decides when.

mod adoption;
pub mod declaration;
mod key;
mod parse;
mod print;
mod reader;
mod ring;
#[cfg(test)]
mod tests;

use std::io;
use std::net::IpAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use admin::live::LiveStore;
use admin::notification::Target;
use admin::store::Store;
use admin::{Env, Error, reports};
pub use adoption::Inspection;
pub use key::Key;
pub use print::{of_cluster, of_import};
use reader::Fault;
pub use ring::ring_of;
use sha2::{Digest, Sha256};

use crate::Request;

pub const PATH: &str = "/etc/relevo/relevo.toml";
const KEY_PATH: &str = "/etc/relevo/key";
/// Derived ids stay clear of those that pcs assigns, and below knet's limit.
const DERIVED_IDS: std::ops::Range<u32> = 1_000..65_000;

reports! {
    enum FileReport {
        Unreadable { path: String, reason: String } = Other("Cannot read {path}: {reason}"),
        Invalid { path: String, line: usize, problem: String } = Other("{path}:{line}: {problem}"),
        Followed = Other(
            "This cluster follows a file, normally {PATH}. Change that on each host, and run 'relevo run --reload' there"
        ),
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    pub name: String,
    pub id: u32,
    /// One for each link.
    pub addresses: Vec<IpAddr>,
}

/// What a file says, with its secrets. Each list is in the order of the names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Definition {
    pub name: String,
    pub key: Key,
    pub nodes: Vec<Node>,
    /// Each has an id.
    pub virtual_ips: Vec<Request>,
    pub targets: Vec<Target>,
}

/// Reads the files that a definition names. `None` stands for one that this user need not be able to read.
pub type Files<'a> = &'a dyn Fn(&str) -> io::Result<Option<Vec<u8>>>;

/// The id of a node that has none in the file. It depends on nothing but the name.
fn derived_id(name: &str) -> u32 {
    let hash = Sha256::digest(name.as_bytes());
    let number = u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]);
    DERIVED_IDS.start + number % (DERIVED_IDS.end - DERIVED_IDS.start)
}

fn invalid(path: &str, contents: &[u8], fault: Fault) -> Error {
    let line = 1 + contents.iter().take(fault.offset).filter(|byte| **byte == b'\n').count();
    Error::failed(FileReport::Invalid { path: path.into(), line, problem: fault.problem })
}

impl Definition {
    /// # Errors
    /// If the file, or one that it names, cannot be read or is invalid.
    pub fn read(path: &Path) -> Result<Definition, Error> {
        Definition::read_with(path, &|named| sys::file::read_input(named).map(Some))
    }

    /// As [`Definition::read`], but leaves out the tables whose secrets are out of this user's reach. Also returns those files.
    ///
    /// # Errors
    /// If the file cannot be read or is invalid.
    pub fn read_without_secrets(path: &Path) -> Result<(Definition, Vec<String>), Error> {
        let skipped = std::cell::RefCell::new(Vec::new());
        let definition = Definition::read_with(path, &|named| match sys::file::read_input(named) {
            Err(error)
                if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied) =>
            {
                skipped.borrow_mut().push(named.to_string());
                Ok(None)
            }
            outcome => outcome.map(Some),
        })?;
        Ok((definition, skipped.into_inner()))
    }

    fn read_with(path: &Path, files: Files<'_>) -> Result<Definition, Error> {
        let name = path.display().to_string();
        let bytes = sys::file::read_input(path).map_err(|error| {
            Error::failed(FileReport::Unreadable { path: name.clone(), reason: error.to_string() })
        })?;
        let text = str::from_utf8(&bytes).map_err(|error| {
            invalid(
                &name,
                &bytes,
                Fault::at(error.valid_up_to(), "this is not UTF-8; save the file in that encoding"),
            )
        })?;

        let directory = path.parent().unwrap_or(Path::new(""));
        Definition::parse(&name, text, &|named| files(&directory.join(named).to_string_lossy()))
    }

    /// # Errors
    /// The first fault, with its line.
    pub fn parse(path: &str, text: &str, files: Files<'_>) -> Result<Definition, Error> {
        parse::definition(text, files).map_err(|fault| invalid(path, text.as_bytes(), fault))
    }

    pub fn node(&self, name: &str) -> Option<&Node> {
        self.nodes.iter().find(|node| node.name == name)
    }

    /// Equal for equal definitions, whatever their layout and comments. It reveals no secret.
    pub fn digest(&self) -> String {
        self.key.digest(&self.text())
    }
}

/// A warning if every user can read the key that this file names.
pub fn exposed_key(path: &Path) -> Option<String> {
    let key = path.parent()?.join(parse::key_file(&admin::files::read_text(path).ok()?)?);
    let is_exposed = key.metadata().ok()?.permissions().mode() & 0o004 != 0;
    is_exposed.then(|| {
        format!("every user can read {}, and so control all hosts. Run 'chmod 600' on it", key.display())
    })
}

/// # Errors
/// If `relevo run` runs this host or another node, so that a command's change would not last.
pub fn require_not_followed(env: &Env<'_>) -> Result<(), Error> {
    // A connection of its own, because the command may restart Pacemaker before it first uses its store.
    let has_follower =
        || LiveStore::default().load().is_ok_and(|cib| cib_model::vip::file::is_followed(&cib));
    let is_followed = env.store.is_live() && (sys::service::is_one_unit() || has_follower());
    if is_followed { Err(Error::failed(FileReport::Followed)) } else { Ok(()) }
}
