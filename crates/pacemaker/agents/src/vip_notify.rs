//! `vip-notify`: a clone that runs the command for each node's present role, as keepalived runs its notify scripts.
//!
//! The [`network_watcher`] starts the commands, so neither the cluster nor another node waits for one.

use std::fs::{self, File};
use std::io;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use base::{OcfExit, Task};

use crate::environment::{Described, metadata};
use crate::healthcheck::network::Interfaces;
use crate::network_watcher::{self, Duty, duty};
use crate::script::Script;
use crate::vip_hook::command;
use crate::{Agent, Outcome, Parameters, log};

pub(crate) const AGENT: Agent = Agent {
    name: "vip-notify",
    providers: &["relevo"],
    metadata: describe,
    run,
    foreign: |_| None,
    is_stopped: |_| false,
    is_instant: |_, _| false,
};

/// How long a command delays the next one on its node. Quick commands thus keep their order, and a hung one blocks nothing.
const TURN: Duration = Duration::from_secs(2);
/// How long the stop of the resource waits for a command, which then continues in the background.
const STOP_WAIT: Duration = Duration::from_secs(5);
/// The timeout that the stop operation needs.
pub const STOP_TIMEOUT: &str = "60s";
const POLL: Duration = Duration::from_millis(200);
const ROLE_FILE: &str = "role";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum Role {
    /// The node holds the addresses.
    Master,
    Backup,
    /// An interface or a required check has failed.
    Fault,
    /// The node is in standby, or the cluster stops on it.
    Stop,
}

impl Role {
    pub const ALL: [Role; 4] = [Role::Master, Role::Backup, Role::Fault, Role::Stop];

    /// Also the name of the parameter with its command.
    pub const fn name(self) -> &'static str {
        match self {
            Role::Master => "master",
            Role::Backup => "backup",
            Role::Fault => "fault",
            Role::Stop => "stop",
        }
    }

    pub(crate) fn saved(id: &str) -> Option<Role> {
        let text = fs::read_to_string(duty::path(id, ROLE_FILE)).ok()?;
        Role::ALL.into_iter().find(|role| role.name() == text)
    }

    pub(crate) fn save(self, id: &str) -> io::Result<()> {
        fs::write(duty::path(id, ROLE_FILE), self.name())
    }

    /// Frees the lock `turn` after [`TURN`], and leaves the command running once `is_patient` is false. A failure is only logged.
    pub(crate) fn run_command(
        self,
        parameters: &Parameters,
        turn: Option<File>,
        is_patient: impl Fn() -> bool,
    ) {
        let id = parameters.id();
        log::notice(id, &format!("entering the role {}", self.name()));
        if let Err(error) = self.execute(parameters, turn, is_patient) {
            log::warning(id, &format!("the command for the role {} has failed: {error}", self.name()));
        }
    }

    fn execute(
        self,
        parameters: &Parameters,
        mut turn: Option<File>,
        is_patient: impl Fn() -> bool,
    ) -> io::Result<()> {
        let Some(command) = command(parameters, self.name())? else { return Ok(()) };
        let timeout_ms = parameters.text("timeout_ms").and_then(|text| text.parse().ok());
        let timeout = timeout_ms.map_or(Duration::MAX, Duration::from_millis);

        let mut script = Script::start(&command, parameters.text("user"), timeout)?;
        let began = Instant::now();
        let result = loop {
            match script.wait(POLL) {
                Some(result) => break result,
                None if is_patient() => drop(turn.take_if(|_| began.elapsed() >= TURN)),
                None => break Ok(()),
            }
        };

        script.log_messages(parameters.id(), result.is_err());
        result
    }
}

pub(crate) fn addresses(parameters: &Parameters) -> Vec<IpAddr> {
    let words = parameters.text("addresses").unwrap_or_default().split_whitespace();
    words.filter_map(|word| word.parse().ok()).collect()
}

fn validate(parameters: &Parameters) -> io::Result<()> {
    if addresses(parameters).is_empty() {
        return Err(io::Error::other("addresses must be a list of IP addresses"));
    }
    Role::ALL.iter().try_for_each(|role| command(parameters, role.name()).map(drop))
}

fn start(parameters: &Parameters) -> io::Result<()> {
    validate(parameters)?;
    network_watcher::assign(Duty::Notify, parameters)
}

fn stop(id: &str) -> io::Result<()> {
    let Some(parameters) = Duty::Notify.read(id) else { return Ok(()) };
    // A command that the watcher has begun gets its turn first.
    let _turn = duty::lock_for_stop(id);
    network_watcher::release(Duty::Notify, id)?;

    let was_master = Role::saved(id) == Some(Role::Master);
    // There is no file before the first role.
    let _ = fs::remove_file(duty::path(id, ROLE_FILE));

    let enter = |role: Role| {
        let began = Instant::now();
        role.run_command(&parameters, None, || began.elapsed() < STOP_WAIT);
    };
    if was_master {
        let addresses = network_watcher::configured_addresses(id).unwrap_or_else(|| addresses(&parameters));
        let holds = |state: Interfaces| addresses.iter().any(|ip| state.with_address(*ip).next().is_some());
        if Interfaces::read().is_ok_and(holds) {
            // Only this resource stops, and the node continues to serve.
            return Ok(());
        }
        // Many configurations have no command for the stop, and a node in standby must not remain a master.
        enter(Role::Backup);
    }
    enter(Role::Stop);
    Ok(())
}

fn run(action: &Task, parameters: &Parameters) -> Outcome {
    let result = match action {
        Task::Monitor | Task::Status if !Duty::Notify.is_assigned(parameters.id()) => {
            return Outcome::of(OcfExit::NOT_RUNNING);
        }
        Task::Monitor | Task::Status => network_watcher::repair(),
        Task::Start => start(parameters),
        Task::Stop => stop(parameters.id()),
        Task::ValidateAll => validate(parameters),
        _ if action.as_str() == "reload-agent" => start(parameters),
        _ => return Outcome::because(OcfExit::UNIMPLEMENTED, format!("unsupported action '{action}'")),
    };
    Outcome::of_result(result)
}

fn describe() -> String {
    let parameters = [
        ("addresses", "string", "", "The addresses of the virtual IP, separated by spaces"),
        ("master", "string", "", "Command for a node that holds the addresses"),
        ("backup", "string", "", "Command for a node that could hold them"),
        ("fault", "string", "", "Command for a node on which an interface or a required check has failed"),
        ("stop", "string", "", "Command for a node on which this resource stops"),
        ("user", "string", "", "USER or USER:GROUP to run them as, instead of root"),
        ("timeout_ms", "integer", "", "Time after which a command is killed, in milliseconds"),
    ]
    .map(|row| Described { marks: "reloadable=\"1\"", ..Described::optional(row) });
    let actions = [
        ("start", "20s", "", ""),
        ("stop", STOP_TIMEOUT, "", ""),
        ("monitor", "20s", "10s", ""),
        ("reload-agent", "20s", "", ""),
        ("validate-all", "20s", "", ""),
        ("meta-data", "5s", "", ""),
    ];
    let long = "relevo vip creates this resource as a clone. Each node runs the command for its role when the resource \
                starts, and whenever the role changes. A failure of a command is logged and has no other effect.";
    metadata((AGENT.name, "1.1"), "Runs a command for each role of a node", long, &parameters, &actions)
}
