//! The command line of `pacemaker-remoted`.

use std::ffi::OsString;

use base::ExitCode;
use pacemakerd::remoted::{NAME, Options, run};
use tools::options::{Tool, Value, opt, start};

/// Both spellings of the program's name.
pub const NAMES: [&str; 2] = [NAME, "pacemaker_remoted"];

const TOOL: Tool = Tool {
    name: NAME,
    about: "Run resources for a cluster on a host that has no Corosync. As a service: systemctl start pacemaker_remote",
    rest: "",
    groups: &[(
        "Options",
        &[
            opt(
                "port",
                Some('p'),
                Value::Required("PORT"),
                "Port to listen on (default: PCMK_remote_port, or 3121)",
            ),
            opt("logfile", Some('l'), Value::Required("FILE"), "Write the log to this file"),
        ],
    )],
};

pub fn main(words: Vec<OsString>) -> i32 {
    start(&TOOL, words, |parsed| {
        let [port, log_file] = ["port", "logfile"].map(|name| parsed.value(name).map(str::to_string));
        ExitCode(run(&Options { port, log_file, is_verbose: parsed.has("verbose") }))
    })
}
