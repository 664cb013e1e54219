//! The lab as a library, for tests, benchmarks, the tour and the command line.

use crate::control;
use crate::error::{Context, Error, Result};
use crate::layout::{DIRECTORY_VARIABLE, Host, Layout, Plan, Stack};
use crate::watch::{WatchOptions, WatchReport};
use std::ffi::OsStr;
use std::io::{BufRead, BufReader, Read};
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

/// Options for creating a lab.
#[derive(Clone, Debug)]
pub struct LabOptions {
    /// Number of nodes, 1 to 64.
    pub nodes: u8,
    /// Number of remote hosts, up to 100.
    pub remotes: u8,
    pub stack: Stack,
    /// The multi-call program; usually the running one.
    pub program: PathBuf,
    /// Replaces the `pacemaker-remoted` of the stack.
    pub remoted: Option<PathBuf>,
    /// The lab's directory; `None` for the default.
    pub dir: Option<PathBuf>,
}

impl LabOptions {
    /// Two nodes with the Relevo stack, run by `program`.
    pub fn new(program: impl Into<PathBuf>) -> LabOptions {
        LabOptions {
            nodes: crate::layout::DEFAULT_NODES,
            stack: Stack::Relevo,
            program: program.into(),
            dir: None,
            remotes: 0,
            remoted: None,
        }
    }
}

/// A fault that silences a host without ending its processes.
#[derive(Clone, Copy, Debug)]
pub enum Outage {
    /// Its cable is unplugged, so it loses the carrier.
    Cut,
    /// All of its frames are dropped.
    Loss,
    Freeze,
}

/// A running lab. Dropping it leaves it running; see [`Lab::down`].
#[derive(Clone, Debug)]
pub struct Lab {
    layout: Layout,
    plan: Plan,
}

impl Lab {
    /// Creates a lab and powers on all its hosts.
    pub fn up(options: &LabOptions) -> Result<Lab> {
        let layout = match &options.dir {
            Some(dir) => Layout { dir: dir.clone() },
            None => Layout::usual(),
        };
        if !(1..=crate::layout::MAX_NODES).contains(&options.nodes) {
            return Err(Error::Usage(format!(
                "--nodes takes a number from 1 to {}",
                crate::layout::MAX_NODES
            )));
        }
        if options.remotes > crate::layout::MAX_REMOTES {
            return Err(Error::Usage(format!(
                "--remotes takes a number up to {}",
                crate::layout::MAX_REMOTES
            )));
        }
        if control::call(&layout.control(), &["status"]).is_ok() {
            return Err(Error::AlreadyUp(layout.dir));
        }
        crate::upstream::ensure(options.stack)?;
        if options.remotes > 0 && options.remoted.is_none() {
            crate::upstream::ensure_remoted(options.stack)?;
        }
        // Remove leftovers from a lab that was not shut down cleanly.
        let _ = std::fs::remove_dir_all(&layout.dir);
        let find = |path: &PathBuf| {
            std::fs::canonicalize(path).context(|| format!("cannot find {}", path.display()))
        };
        let (program, remoted) = (find(&options.program)?, options.remoted.as_ref().map(find).transpose()?);
        let plan =
            Plan { nodes: options.nodes, remotes: options.remotes, stack: options.stack, program, remoted };
        make_directory(&layout)?;
        std::fs::write(layout.plan_file(), plan.encode()).context(|| "cannot write the plan".into())?;
        let lab = Lab { layout, plan };
        if let Err(e) = lab.start_keeper() {
            let _ = std::fs::remove_dir_all(&lab.layout.dir);
            return Err(e);
        }
        Ok(lab)
    }

    /// Attaches to the lab running in `dir` or the default directory.
    pub fn attach(dir: Option<PathBuf>) -> Result<Lab> {
        let layout = dir.map_or_else(Layout::usual, |dir| Layout { dir });
        let plan = layout.plan()?;
        let lab = Lab { layout, plan };
        lab.order(&["status"])?;
        Ok(lab)
    }

    fn start_keeper(&self) -> Result<()> {
        let log =
            std::fs::File::create(self.layout.keeper_log()).context(|| "cannot write the log".into())?;
        let mut keeper = Command::new(&self.plan.program)
            .args(["lab", "__keeper"])
            .env(DIRECTORY_VARIABLE, &self.layout.dir)
            .current_dir("/")
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(log)
            .spawn()
            .context(|| format!("cannot start {}", self.plan.program.display()))?;
        let mut said = String::new();
        if let Some(stdout) = keeper.stdout.take() {
            // If the keeper dies, the pipe closes and the reply is empty.
            let _ = BufReader::new(stdout).take(64).read_line(&mut said);
        }
        if said == "ready\n" {
            return Ok(());
        }
        let _ = keeper.wait();
        let reason = std::fs::read_to_string(self.layout.keeper_log()).unwrap_or_default();
        let reason = reason.trim().trim_start_matches("relevo lab: ");
        if said.trim() == crate::restriction::ANSWER {
            return Err(Error::Failed(format!("{reason}\n{}", crate::restriction::remedy())));
        }
        Err(Error::Failed(reason.to_owned()))
    }

    /// Where the lab keeps its files.
    pub fn dir(&self) -> &std::path::Path {
        &self.layout.dir
    }

    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    pub(crate) fn order(&self, words: &[&str]) -> Result<String> {
        let answer = match control::call(&self.layout.control(), words) {
            Err(e)
                if matches!(
                    e.kind(),
                    std::io::ErrorKind::NotFound | std::io::ErrorKind::ConnectionRefused
                ) =>
            {
                return Err(Error::NotUp);
            }
            other => other.context(|| "the lab supervisor is not responding".into())?,
        };
        if answer.status == 0 { Ok(answer.stdout) } else { Err(Error::Failed(answer.stderr)) }
    }

    fn order_for(&self, what: &str, host: &str) -> Result<()> {
        let host = self.plan.host(host)?;
        self.order(&[what, &host.name]).map(drop)
    }

    /// The PID of a host's init process.
    pub fn pid(&self, host: &str) -> Result<i32> {
        let name = self.plan.host(host)?.name;
        let text = self.order(&["pid", &name])?;
        text.parse().map_err(|_| Error::Failed("invalid reply from the lab supervisor".into()))
    }

    /// Terminates all processes of the lab and removes its files.
    pub fn down(&self) -> Result<()> {
        self.order(&["down"]).map(drop)
    }

    /// One line per host: name, address, hardware address, state, separated by tabs.
    pub fn status(&self) -> Result<String> {
        self.order(&["status"])
    }

    /// The hosts that are powered on, and neither frozen nor cut off.
    pub(crate) fn reachable_hosts(&self) -> Result<Vec<Host>> {
        let mut hosts = Vec::new();
        for line in self.status()?.lines() {
            let [name, _, _, state] = line.split('\t').collect::<Vec<_>>()[..] else {
                return Err(Error::Failed("invalid reply from the lab supervisor".into()));
            };
            if !state.split(", ").any(|word| matches!(word, "off" | "frozen" | "cable cut")) {
                hosts.push(self.plan.host(name)?);
            }
        }
        Ok(hosts)
    }

    /// Silences a host for at least this time. Returns how long the outage has lasted at most, which on a busy machine can
    /// be much longer.
    pub fn interrupt(&self, host: &str, outage: Outage, duration: Duration) -> Result<Duration> {
        let start = Instant::now();
        match outage {
            Outage::Cut => self.cut(host)?,
            Outage::Loss => self.loss(host, 100.0)?,
            Outage::Freeze => self.freeze(host)?,
        }

        std::thread::sleep(duration);

        match outage {
            Outage::Cut => self.heal(host)?,
            Outage::Loss => self.loss(host, 0.0)?,
            Outage::Freeze => self.thaw(host)?,
        }
        Ok(start.elapsed())
    }

    /// Unplugs a host's cable at the switch.
    pub fn cut(&self, host: &str) -> Result<()> {
        self.order_for("cut", host)
    }

    /// Plugs it in again.
    pub fn heal(&self, host: &str) -> Result<()> {
        self.order_for("heal", host)
    }

    /// Simulates a power cut: all of the host's processes are killed immediately, and it sends nothing more.
    pub fn kill(&self, host: &str) -> Result<()> {
        self.order_for("kill", host)
    }

    /// Powers a host on. Its /etc, /var/lib and /var/log are preserved.
    pub fn boot(&self, host: &str) -> Result<()> {
        self.order_for("boot", host)
    }

    /// Suspends all processes of a host (its kernel keeps answering pings).
    pub fn freeze(&self, host: &str) -> Result<()> {
        self.order_for("freeze", host)
    }

    pub fn thaw(&self, host: &str) -> Result<()> {
        self.order_for("thaw", host)
    }

    /// Sets a power strip's fault, delay or password, in the syntax of `relevo lab strip`: "jammed delay=100".
    pub fn strip(&self, strip: &str, words: &str) -> Result<()> {
        let words = words.split_whitespace();
        self.order(&["strip", strip].into_iter().chain(words).collect::<Vec<_>>()).map(drop)
    }

    /// The state of each power strip, one per line, followed by their event log: `strip-a reboot nodo1 for nodo2`.
    pub fn strips(&self) -> Result<String> {
        self.order(&["strips"])
    }

    /// Drops a percentage of a host's frames in both directions; 0 to 100, to two decimals.
    pub fn loss(&self, host: &str, percent: f64) -> Result<()> {
        if !(0.0..=100.0).contains(&percent) {
            return Err(Error::Usage("the packet loss must be a number from 0 to 100".into()));
        }
        let name = self.plan.host(host)?.name;
        self.order(&["loss", &name, &((percent * 100.0).round() as u32).to_string()]).map(drop)
    }

    /// A command that runs in a host; set its streams and start it.
    pub fn command<S: AsRef<OsStr>>(&self, host: &str, words: &[S]) -> Command {
        let mut command = Command::new(&self.plan.program);
        command.args(["lab", "exec", host, "--"]).args(words).env(DIRECTORY_VARIABLE, &self.layout.dir);
        command
    }

    /// Runs a program in a host and collects its output.
    pub fn exec<S: AsRef<OsStr>>(&self, host: &str, words: &[S]) -> Result<Output> {
        let mut command = self.command(host, words);
        command.stdin(Stdio::null()).output().context(|| "cannot run a program in the host".into())
    }

    /// Runs a shell command line in a host.
    pub fn shell(&self, host: &str, line: &str) -> Result<Output> {
        self.exec(host, &["/bin/sh", "-c", line])
    }

    /// Starts watching an address from `host`; wait for the report with [`Watch::finish`].
    pub fn watch(&self, options: &WatchOptions) -> Result<Watch> {
        let mut command = Command::new(&self.plan.program);
        command.args(["lab", "watch", &options.address.to_string(), "--lines"]);
        command.args([
            "--seconds",
            &options.seconds.to_string(),
            "--interval-ms",
            &options.interval_ms.to_string(),
        ]);
        command.env(DIRECTORY_VARIABLE, &self.layout.dir).stdin(Stdio::piped()).stdout(Stdio::piped());
        Ok(Watch { child: command.spawn().context(|| "cannot start the ping monitor".into())? })
    }
}

/// A watch in progress.
#[derive(Debug)]
pub struct Watch {
    child: Child,
}

impl Watch {
    /// Ends the watch now and returns what it saw.
    pub fn finish(mut self) -> Result<WatchReport> {
        // The watch stops when its standard input is closed.
        drop(self.child.stdin.take());
        let output = self.child.wait_with_output().context(|| "cannot wait for the ping monitor".into())?;
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        WatchReport::decode(&text).ok_or_else(|| Error::Failed("the ping monitor returned no result".into()))
    }
}

fn make_directory(layout: &Layout) -> Result<()> {
    use std::os::unix::fs::DirBuilderExt;
    let make = || {
        if let Some(parent) = layout.dir.parent() {
            std::fs::create_dir_all(parent)?;
        }
        std::fs::DirBuilder::new().mode(0o700).create(&layout.dir)
    };
    make().context(|| format!("cannot create {}", layout.dir.display()))
}
