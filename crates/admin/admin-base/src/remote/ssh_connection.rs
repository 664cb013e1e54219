//! The SSH connections of this process. All commands on a host share one, because firewalls limit the rate of new
//! connections (`ufw limit ssh` rejects the sixth within 30 s), and so that ssh asks for a password only once.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::{Duration, Instant};

use super::ssh::Prompts;
use super::sudo_login::Administrator;

/// ssh refuses to run a command if its configuration has a `RemoteCommand`.
const CLIENT_OPTIONS: [&str; 5] =
    ["-T", "-oLogLevel=ERROR", "-oConnectTimeout=10", "-oServerAliveInterval=15", "-oRemoteCommand=none"];
/// What the other host prints once the connection is open.
const CONNECTED: &str = "relevo-connected";
/// How long a login may take if no user has to answer.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(60);
/// The pause after a failed attempt. ufw counts a rejected attempt twice, so faster attempts would never be admitted again.
const RETRY_INTERVAL: Duration = Duration::from_secs(11);
/// The start of the name of each user's directory of control sockets.
const SOCKETS: &str = "/run/relevo-ssh";

/// How to log in to a host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Route {
    /// The local user who runs ssh, if it is not the user of this process.
    pub runs_as: Option<Administrator>,
    /// Arguments of ssh, which take precedence over the defaults.
    pub options: Vec<String>,
    pub address: String,
}

enum State {
    Closed,
    Open(Master),
    /// The user has a master connection to this host, which may have needed a second factor.
    Borrowed,
    Failed {
        at: Instant,
        prompts: Prompts,
        message: String,
    },
}

type Connections = BTreeMap<Route, Arc<Mutex<State>>>;

fn connections() -> MutexGuard<'static, Connections> {
    static CONNECTIONS: Mutex<Connections> = Mutex::new(BTreeMap::new());
    CONNECTIONS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Closes all SSH connections. Call it at the end of a command.
pub fn close_connections() {
    connections().clear();
}

/// An ssh that holds a connection. If this process is killed, it ends too, because its remote command reads from a pipe.
struct Master {
    ssh: Child,
    /// The arguments with which another ssh uses the connection.
    options: Vec<String>,
    socket: Option<PathBuf>,
}

impl Drop for Master {
    fn drop(&mut self) {
        // Each step fails only if ssh has ended by itself.
        let _ = self.ssh.kill();
        let _ = self.ssh.wait();
        let _ = self.socket.as_ref().map(std::fs::remove_file);
    }
}

impl Route {
    /// A command that runs a command line on the host. The connection is opened first, unless it is still open.
    ///
    /// # Errors
    /// The message of ssh, if the login fails or has just failed.
    pub fn command(&self, line: &str, prompts: Prompts) -> Result<Command, String> {
        let shared = connections().entry(self.clone()).or_insert(Arc::new(Mutex::new(State::Closed))).clone();
        let mut state = shared.lock().unwrap_or_else(PoisonError::into_inner);
        let is_current = match &mut *state {
            State::Closed => false,
            State::Open(master) => matches!(master.ssh.try_wait(), Ok(None)),
            State::Borrowed => self.has_users_master(),
            State::Failed { at, prompts: tried, .. } => at.elapsed() < RETRY_INTERVAL && prompts <= *tried,
        };
        if !is_current {
            let failed = |message| State::Failed { at: Instant::now(), prompts, message };
            *state = self.connect(prompts).unwrap_or_else(failed);
        }

        let mut command = self.client();
        match &*state {
            State::Failed { message, .. } => return Err(message.clone()),
            State::Open(master) => drop(command.args(&master.options)),
            State::Closed | State::Borrowed => {}
        }
        // Without a connection to share, this ssh logs in by itself.
        command.arg("-oControlMaster=no").args(prompts.option());
        command.args(["--", &self.address, line]);
        Ok(command)
    }

    /// The user's configuration can make ssh run other programs, so it must not run as root.
    fn client(&self) -> Command {
        let mut command = Command::new(if self.runs_as.is_some() { "setpriv" } else { "ssh" });
        if let Some(user) = &self.runs_as {
            command.arg(format!("--reuid={}", user.uid)).arg(format!("--regid={}", user.gid));
            command.args(["--init-groups", "ssh"]);
        }
        command.args(&self.options).args(CLIENT_OPTIONS);
        command
    }

    fn has_users_master(&self) -> bool {
        run(self.client().args(["-Ocheck", "--", &self.address]), "").is_ok()
    }

    /// The configured `StrictHostKeyChecking` applies, except that its default, which would ask, accepts a new key. There is
    /// no option if the configuration cannot be read, so that ssh reports the cause.
    fn host_key_option(&self) -> Option<&'static str> {
        let settings = run(self.client().args(["-G", "--", &self.address]), "").ok()?;
        let would_ask = settings.lines().any(|line| line == "stricthostkeychecking ask");
        would_ask.then_some("-oStrictHostKeyChecking=accept-new")
    }

    /// An unused path in a directory that only the user of ssh can enter.
    fn new_socket(&self) -> io::Result<PathBuf> {
        let uid = self.runs_as.as_ref().map_or_else(sys::namespace::effective_uid, |user| user.uid);
        let directory = format!("{SOCKETS}-{uid}");
        std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&directory)?;
        std::os::unix::fs::chown(&directory, Some(uid), None)?;

        let name = getrandom::u64().map_err(|error| io::Error::other(error.to_string()))?;
        Ok(Path::new(&directory).join(format!("{name:016x}")))
    }

    fn connect(&self, prompts: Prompts) -> Result<State, String> {
        if self.has_users_master() {
            return Ok(State::Borrowed);
        }

        // Only root can create the directory, and only while /run has space. Commands work without sharing too.
        let socket = self.new_socket().ok();
        let path = socket.as_ref().map_or("none".into(), |socket| socket.display().to_string());
        let mut options = vec![format!("-oControlPath={path}")];
        // The password of sudo may follow, so that user is asked about an unknown key as the configuration says.
        let asks_about_key = self.runs_as.is_some() && io::IsTerminal::is_terminal(&io::stdin());
        if !asks_about_key {
            options.extend(self.host_key_option().map(String::from));
        }

        let mut command = self.client();
        command.args(&options).args(["-oControlMaster=yes", "-oControlPersist=no"]).args(prompts.option());
        command.args(["--", &self.address, &format!("echo {CONNECTED}; cat")]);
        sys::child::reset_signals(&mut command);

        let mut master = Master { ssh: spawn(&mut command)?, options, socket };
        master.await_login(prompts)?;
        Ok(State::Open(master))
    }
}

impl Master {
    fn await_login(&mut self, prompts: Prompts) -> Result<(), String> {
        let (Some(output), Some(mut errors)) = (self.ssh.stdout.take(), self.ssh.stderr.take()) else {
            return Err("the output of ssh cannot be read".into());
        };

        let (sender, receiver) = mpsc::channel();
        std::thread::spawn(move || {
            block_interruptions();
            // The login scripts of the remote user may print something first.
            let mut printed = Vec::new();
            for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
                if line.ends_with(CONNECTED.as_bytes()) {
                    let _ = sender.send(Ok(()));
                    return drop(io::copy(&mut errors, &mut io::sink()));
                }
                printed = line;
            }

            let mut message = Vec::new();
            let _ = errors.read_to_end(&mut message);
            let _ = sender.send(Err(if message.is_empty() { printed } else { message }));
        });

        let limit = if prompts == Prompts::Never { LOGIN_TIMEOUT } else { Duration::MAX };
        match receiver.recv_timeout(limit) {
            Ok(Ok(())) => Ok(()),
            Ok(Err(message)) if message.is_empty() => Err("ssh ended without a message".into()),
            Ok(Err(message)) => Err(String::from_utf8_lossy(&message).trim().into()),
            Err(_) => Err(format!("the login did not complete within {} s", LOGIN_TIMEOUT.as_secs())),
        }
    }
}

/// While a procedure blocks these signals, the kernel would deliver them to another thread, and end the process.
pub(super) fn block_interruptions() {
    use sys::signal::{SIGHUP, SIGINT, SIGTERM, SignalFd};

    let _ = SignalFd::new(&[SIGINT, SIGHUP, SIGTERM]);
}

fn not_run(error: io::Error) -> String {
    if error.kind() == io::ErrorKind::NotFound {
        return format!("could not run ssh: {error}; check that the OpenSSH client is installed");
    }
    format!("could not run ssh: {error}")
}

fn spawn(command: &mut Command) -> Result<Child, String> {
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().map_err(not_run)
}

/// The output of a command, or its error message.
pub(super) fn run(command: &mut Command, input: &str) -> Result<String, String> {
    let mut child = spawn(command)?;
    if let Some(mut stdin) = child.stdin.take() {
        // If ssh fails, it does not read its input; its message then has the cause.
        let _ = stdin.write_all(input.as_bytes());
    }

    let output = child.wait_with_output().map_err(not_run)?;
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).trim().into());
    }
    Ok(String::from_utf8_lossy(&output.stdout).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_default_policy_for_host_keys_is_replaced() {
        if !test_support::has_tools(&["ssh"]) {
            return;
        }
        let scratch = tempfile::tempdir().unwrap();
        let file = scratch.path().join("config");
        std::fs::write(&file, "Match host strict user root\nStrictHostKeyChecking yes\n").unwrap();

        let options = vec![format!("-F{}", file.display()), "-lroot".into()];
        let option = |host: &str| {
            Route { runs_as: None, options: options.clone(), address: host.into() }.host_key_option()
        };
        assert!(option("other").is_some() && option("strict").is_none());
    }

    /// The proxy command stands in for the network, and counts the attempts.
    #[test]
    fn a_failed_login_is_not_repeated_at_once() {
        if !test_support::has_tools(&["ssh"]) {
            return;
        }
        let scratch = tempfile::tempdir().unwrap();
        let attempts = scratch.path().join("attempts");
        let proxy = format!("-oProxyCommand=sh -c 'echo >>{}'", attempts.display());
        let route = Route { runs_as: None, options: vec!["-Fnone".into(), proxy], address: "host".into() };
        let attempts_after = |prompts| {
            assert!(route.command("true", prompts).is_err());
            std::fs::read(&attempts).unwrap().len()
        };

        let sequence = [Prompts::Never, Prompts::Never, Prompts::Allowed, Prompts::Never];
        assert_eq!(sequence.map(attempts_after), [1, 1, 2, 2]);
    }

    #[test]
    fn a_host_name_is_never_taken_for_an_option() {
        if !test_support::has_tools(&["ssh"]) {
            return;
        }
        let options = vec!["-Fnone".into(), "-oProxyCommand=false".into()];
        let route = Route { runs_as: None, options, address: "-V".into() };
        let message = route.command("true", Prompts::Never).unwrap_err();
        assert!(!message.contains("OpenSSH_"), "{message}");
    }
}
