//! The command line of `pacemakerd`.

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::time::Duration;

use base::ExitCode;
use pacemaker_client::Launcher;
use tools::options::{Parsed, Tool, Value, opt, start};

const NAME: &str = "pacemakerd";

const TOOL: Tool = Tool {
    name: NAME,
    about: "Run the Pacemaker cluster resource manager on this node. As a service: systemctl start pacemaker",
    rest: "",
    groups: &[(
        "Options",
        &[
            opt("shutdown", Some('S'), Value::None, "Stop Pacemaker and all resources on this node"),
            opt("standby", Some('s'), Value::None, "Join the cluster in standby"),
            opt("features", Some('F'), Value::None, "Show the version and the supported feature set"),
            // The daemon always runs in the foreground.
            opt("foreground", Some('f'), Value::None, ""),
            opt("pid-file", Some('p'), Value::Required("FILE"), ""),
            // Only for pacemaker.service.
            opt("await-time-sync", None, Value::None, ""),
        ],
    )],
};

/// The shutdown timeout; a resource may take a long time to stop.
const WAIT_TIMEOUT: Duration = Duration::from_secs(30 * 60);
/// Equivalent to `--standby`; overrides the settings files.
const START_STATE: &str = "PCMK_node_start_state";

pub fn main(words: Vec<OsString>) -> i32 {
    start(&TOOL, words, |parsed| ExitCode(run(parsed)))
}

fn run(parsed: &Parsed) -> i32 {
    if parsed.has("features") {
        sys::outln!(
            "Pacemaker {} (Build: relevo)\n Supporting v{}: agent-manpages corosync-ge-2",
            base::PACEMAKER_VERSION,
            base::CRM_FEATURE_SET
        );
        return 0;
    }
    if parsed.has("shutdown") {
        return shut_down();
    }
    if parsed.has("await-time-sync") {
        pacemakerd::await_time_sync();
        return 0;
    }
    let is_verbose = parsed.has("verbose");
    if parsed.has("standby") {
        let mut again = Command::new(sys::child::own_program());
        again.arg(NAME).args(is_verbose.then_some("--verbose")).env(START_STATE, "standby");
        sys::errln!("{NAME}: {}", again.exec());
        return ExitCode::OSERR.0;
    }
    pacemakerd::run(is_verbose)
}

fn shut_down() -> i32 {
    match Launcher::open(NAME).and_then(|launcher| launcher.shut_down(WAIT_TIMEOUT)) {
        Ok(()) => 0,
        Err(error) => {
            let reason = match error {
                pacemaker_client::Error::NotConnected => "Pacemaker is not running on this node".to_owned(),
                pacemaker_client::Error::Denied => "only root may stop Pacemaker".to_owned(),
                pacemaker_client::Error::Timeout => {
                    "Pacemaker is still running; crm_mon -1 shows which resources have not stopped".to_owned()
                }
                ref other => other.to_string(),
            };
            sys::errln!("{NAME}: {reason}");
            error.exit().0
        }
    }
}
