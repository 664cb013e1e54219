//! Collects each node's logs, configuration, scheduler inputs and status into one archive, for `crm_report` and `crm report`.
//! `collect.sh` runs on each node. This host then applies the site's own rules ([`sanitize`]) and hides the secrets.

mod collect;
mod compare;
mod files;
pub mod sanitize;
mod secrets;

use std::fs::{DirBuilder, File};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::process::Command;

pub use collect::Contents;
use xml::Document;

use crate::remote::ssh::host_name;
use crate::{Report, Reporter, reports};

/// Compression programs, each with its tar option and file extension.
const PACKERS: [(&str, &str, &str); 3] = [("bzip2", "j", "bz2"), ("gzip", "z", "gz"), ("xz", "J", "xz")];
/// Every report has this file.
const ANALYSIS: &str = "analysis.txt";

reports! {
    pub enum BugReportStep {
        Collecting { nodes: Vec<String>, from: String, to: String } =
            Other("Collecting data from {} ({from} to {to})", nodes.join(" ")),
        NodeFailed { node: String, reason: String } = Other("nothing was collected from {node}: {reason}"),
        CoreLeftOut { file: String } = Other("{file} is left out, because the sanitize rules cannot be applied to it"),
    }
}

#[derive(Debug, thiserror::Error)]
pub enum Failure {
    #[error("{} already exists", .0.display())]
    Exists(PathBuf),
    #[error("{} exists and is not a report, so it is not replaced", .0.display())]
    NotAReport(PathBuf),
    #[error("'{0}' is not a valid regular expression for the names to mask")]
    InvalidMask(String),
    #[error("no data was collected from any node")]
    NothingCollected,
    #[error("none of bzip2, gzip and xz is installed: use --as-directory")]
    NoPacker,
    #[error("{}: {error}", .path.display())]
    Io { path: PathBuf, error: std::io::Error },
}

fn at(path: &Path) -> impl Fn(std::io::Error) -> Failure {
    move |error| Failure::Io { path: path.into(), error }
}

#[derive(Debug)]
pub struct Request {
    pub nodes: Vec<String>,
    pub contents: Contents,
    pub rules: sanitize::Rules,
    /// The result, without the extension of an archive.
    pub destination: PathBuf,
    pub as_directory: bool,
    /// Replace an earlier result of the same name.
    pub replace: bool,
}

/// The CIB of the running cluster, or else the stored one.
pub fn local_cib() -> Option<Document> {
    let live = pacemaker_client::Place::chosen(None)
        .and_then(|place| pacemaker_client::Cib::open("crm_report", &place))
        .and_then(|mut cib| cib.query(None, 0));
    live.or_else(|_| pacemaker_client::read_document(&crate::Paths::default().cib_dir.join("cib.xml"))).ok()
}

/// The names of the configured nodes.
pub fn nodes(cib: &Document) -> Vec<String> {
    cib_model::nodes::all(cib).filter_map(|node| node.name()).map(str::to_string).collect()
}

/// The cluster's name for this node, or else its host name.
pub fn local_node() -> String {
    crate::store::Store::local_node(&mut crate::live::LiveStore::default()).unwrap_or_else(|_| host_name())
}

fn is_local(node: &str) -> bool {
    let host = host_name();
    node == host || host.split('.').next() == Some(node) || node == local_node()
}

/// Makes a report, and returns its path. `remote_shell` gives a command that runs `sh -s` as root on another node.
///
/// # Errors
/// If the destination is taken or cannot be written, or no node sends data. A node that fails only gives a warning.
pub fn make(
    request: &Request,
    remote_shell: &dyn Fn(&str) -> Command,
    reporter: &mut dyn Reporter,
) -> Result<PathBuf, Failure> {
    let destination = std::path::absolute(&request.destination).map_err(at(&request.destination))?;
    let (parent, name) =
        destination.parent().zip(destination.file_name()).ok_or(Failure::NotAReport(destination.clone()))?;
    let packer = if request.as_directory { None } else { Some(packer()?) };
    let result = packer.map_or(destination.clone(), |(_, extension)| {
        destination.with_added_extension(format!("tar.{extension}"))
    });
    check_destination(&result, request.replace)?;

    let patterns = request
        .contents
        .masks
        .iter()
        .map(|text| secrets::name_pattern(text))
        .collect::<Result<Vec<_>, _>>()?;

    // An interrupted run must leave no secrets beside the destination, where a tool such as sos would archive them.
    let raw = Staging::new(&std::env::temp_dir())?;
    let staging = Staging::new(parent)?;
    let base = staging.0.join(name);
    DirBuilder::new().mode(0o700).create(&base).map_err(at(&base))?;
    let [from, to] = [request.contents.from_s, request.contents.to_s].map(local_time);
    reporter.report(Report::info(BugReportStep::Collecting { nodes: request.nodes.clone(), from, to }));
    let mut collected = Vec::new();
    for node in &request.nodes {
        let mut shell = if is_local(node) { collect::local_shell() } else { remote_shell(node) };
        match collect::run(&mut shell, &request.contents, node, &raw.0) {
            Ok(()) => collected.push(node.clone()),
            Err(reason) => {
                reporter.report(Report::warning(BugReportStep::NodeFailed { node: node.clone(), reason }))
            }
        }
    }
    if collected.is_empty() {
        return Err(Failure::NothingCollected);
    }

    let mask = secrets::find(&raw.0, &patterns).map_err(at(&raw.0))?;
    request.rules.apply(&raw.0, reporter).map_err(at(&raw.0))?;
    secrets::copy_masked(&raw.0, &base, &mask).map_err(at(&base))?;
    summarize(&base, &collected)?;

    let finished = match packer {
        Some((letter, _)) => pack(&staging.0, name.as_ref(), letter)?,
        None => base,
    };
    if request.replace && result.is_dir() {
        std::fs::remove_dir_all(&result).map_err(at(&result))?;
    }
    std::fs::rename(finished, &result).map_err(at(&result))?;
    Ok(result)
}

/// The tar option and the file extension of the first compression program that is installed.
fn packer() -> Result<(&'static str, &'static str), Failure> {
    let is_installed = |program: &str| Command::new(program).arg("--version").output().is_ok();
    let found = PACKERS.into_iter().find(|(program, ..)| is_installed(program));
    found.map(|(_, letter, extension)| (letter, extension)).ok_or(Failure::NoPacker)
}

fn check_destination(result: &Path, replace: bool) -> Result<(), Failure> {
    if !result.exists() {
        return Ok(());
    } else if !replace {
        return Err(Failure::Exists(result.into()));
    }
    // A mistyped destination must not cost the user a directory.
    let has_other_content = result.read_dir().is_ok_and(|mut entries| entries.next().is_some())
        && !result.join(ANALYSIS).exists();
    if has_other_content { Err(Failure::NotAReport(result.into())) } else { Ok(()) }
}

/// A private, temporary directory. The report has the whole configuration, whatever ACLs deny to other users.
struct Staging(PathBuf);

impl Staging {
    fn new(parent: &Path) -> Result<Staging, Failure> {
        let path = parent.join(format!(".report-{}-{}", std::process::id(), sys::clock::monotonic_ns()));
        std::fs::create_dir_all(parent)
            .and_then(|()| DirBuilder::new().mode(0o700).create(&path))
            .map_err(at(parent))?;
        Ok(Staging(path))
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

fn local_time(at_s: i64) -> String {
    let at = jiff::Timestamp::from_second(at_s).unwrap_or_default();
    at.to_zoned_datetime(sys::clock::zone().clone()).strftime("%F %T").to_string()
}

/// Summarises the findings of all nodes.
fn summarize(base: &Path, nodes: &[String]) -> Result<(), Failure> {
    let mut analysis = compare::nodes(base, nodes);
    let mut events = Vec::new();
    for node in nodes {
        let read = |name: &str| std::fs::read(base.join(node).join(name)).unwrap_or_default();
        analysis += &String::from_utf8_lossy(&read(ANALYSIS));
        events.extend(read("events.txt"));
    }
    let write = |name: &str, text: &[u8]| std::fs::write(base.join(name), text).map_err(at(&base.join(name)));
    write(ANALYSIS, analysis.as_bytes())?;
    if events.is_empty() { Ok(()) } else { write("events.txt", &events) }
}

/// Archives the directory `name` beside itself.
fn pack(parent: &Path, name: &Path, letter: &str) -> Result<PathBuf, Failure> {
    let archive = parent.join(name).with_added_extension("tar");
    let file =
        File::options().write(true).create_new(true).mode(0o600).open(&archive).map_err(at(&archive))?;
    let mut tar = Command::new("tar");
    tar.arg(format!("-c{letter}f")).args(["-", "-C"]).arg(parent).arg("--").arg(name).stdout(file);
    match tar.status().map_err(at(Path::new("tar")))? {
        status if status.success() => Ok(archive),
        status => Err(at(&archive)(std::io::Error::other(format!("tar failed ({status})")))),
    }
}
