//! Booth, the ticket manager for multi-site clusters: its configuration, its service and its resources.

pub mod config;
pub mod site;
pub mod sync;
pub mod ticket;

use std::path::{Path, PathBuf};

use self::config::Booth;
use crate::cluster::duplicates;
use crate::files::{self, FileReport};
use crate::report::{plural, quoted_list};
use crate::service::{self, Action, ServiceReport, State};
use crate::{Env, Error, Paths, Report, Reports, program, reports};

/// The name of the default instance.
pub const DEFAULT_NAME: &str = "booth";
const PROGRAM: &str = "booth";
const CONFIG_FILE: &str = "Booth configuration";
const KEY_FILE: &str = "Booth key";
const KEY_BYTES: usize = 64;

reports! {
    pub enum BoothReport {
        InvalidName { name: String, forbidden_characters: char } =
            BoothInvalidName("booth name '{name}' is not valid, it cannot contain {forbidden_characters} characters"),
        UnexpectedLines { file_path: String, line_list: Vec<String> } = BoothConfigUnexpectedLines(
            "unexpected line{} in booth config '{file_path}':\n{}", plural(line_list.len()), line_list.join("\n")
        ),
        TooFewSites { sites: Vec<String> } =
            BoothLackOfSites("lack of sites for booth configuration (need 2 at least): sites {}", quoted_list(sites)),
        EvenPeers { number: usize } = BoothEvenPeersNum("odd number of peers is required (entered {number} peers)"),
        DuplicateAddresses { duplicate_addresses: Vec<String> } =
            BoothAddressDuplication("duplicate address for booth configuration: {}", quoted_list(duplicate_addresses)),
        InUse { name: String, detail: String } = BoothConfigIsUsed("booth instance '{name}' is used {detail}"),
        KeyOutsideDirectory { file_path: String, expected_dir: String } = BoothUnsupportedFileLocation(
            "Booth key '{file_path}' is outside of supported booth config directory '{expected_dir}', ignoring the file"
        ),
        NotRemoved { file_path: String, reason: String } = FileIoError("Unable to remove '{file_path}': {reason}"),
        DaemonStatusFailed { reason: String } = BoothDaemonStatusError("unable to get status of booth daemon: {reason}"),
        TicketStatusFailed { reason: String } = BoothTicketStatusError("unable to get status of booth tickets: {reason}"),
        PeerStatusFailed { reason: String } = BoothPeersStatusError("unable to get status of booth peers: {reason}"),
    }
}

/// One configuration of booth, and where its files are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Instance {
    name: String,
    config: PathBuf,
    key: PathBuf,
    /// The caller named the files, so the installed ones are not touched.
    is_explicit: bool,
}

impl Instance {
    /// The installed instance with this name, or the default one.
    ///
    /// # Errors
    /// When the name contains a slash.
    pub fn new(paths: &Paths, name: Option<&str>) -> Result<Instance, Error> {
        let name = name.unwrap_or(DEFAULT_NAME).to_string();
        if name.contains('/') {
            return Err(Report::new(BoothReport::InvalidName { name, forbidden_characters: '/' }).into());
        }
        let [config, key] =
            ["conf", "key"].map(|extension| paths.booth_dir.join(format!("{name}.{extension}")));
        Ok(Instance { name, config, key, is_explicit: false })
    }

    /// The same instance in other files.
    #[must_use]
    pub fn in_files(self, config: PathBuf, key: PathBuf) -> Instance {
        Instance { config, key, is_explicit: true, ..self }
    }

    /// The configuration file as it is.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn text(&self) -> Result<String, Report> {
        files::read_text(&self.config)
            .map_err(|error| Report::new(FileReport::read(CONFIG_FILE, &error, &self.config)))
    }

    fn read(&self) -> Result<Booth, Report> {
        let file_path = self.config.display().to_string();
        Booth::parse(&self.text()?)
            .map_err(|line_list| Report::new(BoothReport::UnexpectedLines { file_path, line_list }))
    }

    fn write(&self, text: &str) -> Result<(), Error> {
        let written = files::replace(&self.config, text.as_bytes(), files::PUBLIC);
        Ok(written.map_err(|error| Report::new(FileReport::write(CONFIG_FILE, &error, &self.config)))?)
    }

    fn service(&self) -> String {
        format!("booth@{}", self.name)
    }
}

fn write_key(path: &Path, key: &[u8]) -> Result<(), Error> {
    Ok(files::replace(path, key, files::SECRET)
        .map_err(|error| Report::new(FileReport::write(KEY_FILE, &error, path)))?)
}

/// The key file that a configuration names, provided that it is in booth's directory.
fn key_file(env: &mut Env<'_>, booth: &Booth) -> Option<PathBuf> {
    let (path, directory) = (Path::new(booth.value("authfile")?), &env.paths.booth_dir);
    if path.file_name().is_some() && path.parent() == Some(directory) {
        return Some(path.into());
    }
    env.warn(BoothReport::KeyOutsideDirectory {
        file_path: path.display().to_string(),
        expected_dir: directory.display().to_string(),
    });
    None
}

/// Writes a new configuration with a new key.
///
/// # Errors
/// When the peers are invalid, the files exist (forceable), or they cannot be written.
pub fn setup(
    env: &mut Env<'_>,
    instance: &Instance,
    sites: &[String],
    arbitrators: &[String],
) -> Result<(), Error> {
    let mut issues = Reports::default();
    if sites.len() < 2 {
        issues.push(Report::new(BoothReport::TooFewSites { sites: sites.to_vec() }));
    }
    let number = sites.len() + arbitrators.len();
    if number.is_multiple_of(2) {
        issues.push(Report::new(BoothReport::EvenPeers { number }));
    }
    let duplicate_addresses = duplicates(sites.iter().chain(arbitrators));
    if !duplicate_addresses.is_empty() {
        issues.push(Report::new(BoothReport::DuplicateAddresses { duplicate_addresses }));
    }
    for (file_type, path) in [(KEY_FILE, &instance.key), (CONFIG_FILE, &instance.config)] {
        if !instance.is_explicit && path.exists() {
            issues.push(Report::forceable(FileReport::Exists {
                file_type,
                file_path: path.display().to_string(),
            }));
        }
    }
    env.settle(issues)?;
    let mut booth = Booth::default();
    booth.add("authfile", &instance.key.to_string_lossy());
    sites.iter().for_each(|site| booth.add("site", site));
    arbitrators.iter().for_each(|peer| booth.add("arbitrator", peer));
    write_key(&instance.key, &files::random_bytes(KEY_BYTES)?)?;
    instance.write(&booth.text())
}

/// Removes a configuration and its key from this host.
///
/// # Errors
/// When booth is running or is set up to run with it, it cannot be read (forceable), or it cannot be removed.
pub fn destroy(env: &mut Env<'_>, instance: &Instance) -> Result<(), Error> {
    env.need_live()?;
    require_unused(env, instance)?;
    let key = match instance.read() {
        Ok(booth) => key_file(env, &booth),
        // Its key is unknown, and the file with its name may belong to another configuration.
        Err(report) => env.settle(Reports(vec![report.forceable_if(true)])).map(|()| None)?,
    };
    for path in key.iter().chain([&instance.config]) {
        if let Err(error) = files::remove(path)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            let (file_path, reason) = (path.display().to_string(), files::reason(&error, path));
            return Err(Report::new(BoothReport::NotRemoved { file_path, reason }).into());
        }
    }
    Ok(())
}

fn require_unused(env: &mut Env<'_>, instance: &Instance) -> Result<(), Error> {
    let name = &instance.name;
    let in_use = |detail, verb: &str| {
        Report::new(BoothReport::InUse { name: name.clone(), detail })
            .try_next(format!("pcs booth {verb} --name {name}"))
    };
    let mut issues = Reports::default();
    // An arbitrator has no CIB.
    if env.paths.cib_dir.join("cib.xml").exists()
        && let Some(user) = site::resources(&env.load()?, instance).first().and_then(|found| found.attr("id"))
    {
        issues.push(in_use(format!("in cluster resource '{user}'"), "remove"));
    }
    for (state, word, verb) in [(State::Active, "running", "stop"), (State::Enabled, "enabled", "disable")] {
        if service::any(state, &[&instance.service()]) {
            issues.push(in_use(format!("- it is {word} in service manager"), verb));
        }
    }
    env.settle(issues)
}

/// Starts, stops, enables or disables booth as a service of this host, as an arbitrator runs it.
///
/// # Errors
/// When the service manager refuses.
pub fn control(env: &mut Env<'_>, instance: &Instance, action: Action) -> Result<(), Error> {
    service::run(action, &instance.service())?;
    env.info(ServiceReport::Succeeded { action, service: instance.service() });
    Ok(())
}

/// As the program `booth` prints them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    pub daemon: String,
    pub tickets: String,
    pub peers: String,
}

/// # Errors
/// When the program fails.
pub fn status(env: &mut Env<'_>, instance: &Instance) -> Result<Status, Error> {
    /// The exit status of `booth status` when no daemon runs on this host.
    const NOT_RUNNING: i32 = 7;
    env.need_live()?;
    let query = |command, also_accepted, failure: fn(String) -> BoothReport| {
        let finished = program::run(PROGRAM, &[command, "-c", &instance.name])?;
        if finished.code == 0 || finished.code == also_accepted {
            return Ok(finished.stdout);
        }
        let next = "pcs booth start (arbitrator), or pcs booth create ip <address> (cluster)";
        Err(Error::Failed(Report::new(failure(finished.output())).try_next(next)))
    };
    Ok(Status {
        daemon: query("status", NOT_RUNNING, |reason| BoothReport::DaemonStatusFailed { reason })?,
        tickets: query("list", 0, |reason| BoothReport::TicketStatusFailed { reason })?,
        peers: query("peers", 0, |reason| BoothReport::PeerStatusFailed { reason })?,
    })
}
