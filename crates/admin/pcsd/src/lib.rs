//! pcsd, the node daemon. It serves the `/remote/` calls, the API, the web UI and metrics over HTTPS on port 2224.
//!
//! `server` routes requests from `http` to five groups of handlers, which share only `state`:
//!
//! | Module | Serves |
//! |---|---|
//! | `web_pages` | Relevo's own web UI, whose HTML the crate `web` renders |
//! | `pcs_web_ui` | upstream's pcs-web-ui |
//! | `node_calls` | pcs and the other nodes |
//! | `api` | the pcs library over HTTPS |
//! | `monitoring` | health checks and metrics |
//!
//! `auth` has users and permissions, `node` this node's files and services, and `peers` the requests to other nodes. Changes
//! to the cluster are operations of the crate `admin`, which `worker` runs in a separate process under the user's ACLs.

mod api;
mod auth;
mod http;
mod log;
mod monitoring;
mod node;
mod node_calls;
mod pcs_web_ui;
mod peers;
pub mod server;
pub mod settings;
mod state;
mod web_pages;
mod worker;

use std::ffi::OsString;

use getopt::{Argument, Opt, Parser, Syntax};

pub use monitoring::token::main as metrics_token_main;
pub use worker::process::main as worker_main;
pub use worker::undo::{recent_commands, undo, undone_by};

const EXIT_USAGE: i32 = 64;

const OPTIONS: &[Opt] = &[
    Opt::long("port", "N", ""),
    Opt::new('h', "help", "", ""),
    // These select the roles of child processes.
    Opt::long(auth::user::CHECK_PASSWORD, "", ""),
    Opt::long(worker::protocol::OPTION, "", ""),
    Opt::long(admin::remote::ssh::OPTION, "", ""),
];

/// The main function of `pcsd`.
pub fn main(args: Vec<OsString>) -> i32 {
    let is_given = |option: &str| args.iter().any(|argument| argument == option);
    if is_given("--version") {
        let part = pacemaker_client::versions::Part::Pcsd;
        // A closed pipe is not an error.
        sys::outln!("{}", pacemaker_client::versions::pcs(part, is_given("--full")));
        return 0;
    }
    let mut port = None;
    for argument in Parser::new(OPTIONS, Syntax::EXACT, args) {
        match argument {
            Ok(Argument::Option(Opt { long: "port", .. }, value)) => {
                port = value.and_then(|value| value.to_str()?.parse::<u16>().ok()).filter(|port| *port > 0);
                if port.is_none() {
                    sys::errln!("pcsd: --port needs a number from 1 to 65535");
                    return EXIT_USAGE;
                }
            }
            Ok(Argument::Option(Opt { long: auth::user::CHECK_PASSWORD, .. }, _)) => {
                return auth::user::check_password_child();
            }
            Ok(Argument::Option(Opt { long: worker::protocol::OPTION, .. }, _)) => {
                return worker_main(&settings::Places::default().directory);
            }
            Ok(Argument::Option(Opt { long: admin::remote::ssh::OPTION, .. }, _)) => {
                return node_calls::one_call::main();
            }
            Ok(Argument::Option(..)) => {
                sys::outln!(
                    "pcsd: the cluster's HTTPS node daemon\n\nUsage: pcsd [--port N] [--version [--full]]\nSettings: PCSD_PORT, PCSD_BIND_ADDR and others, in the environment or /etc/default/pcsd"
                );
                return 0;
            }
            Ok(Argument::Word(word)) => {
                sys::errln!("pcsd: unexpected argument {word:?}");
                return EXIT_USAGE;
            }
            Err(error) => {
                sys::errln!("pcsd: {error}");
                return EXIT_USAGE;
            }
        }
    }
    sys::signal::ignore_sigpipe();
    let settings = settings::Settings::load();
    let served = settings.map_err(server::ServeError::from).and_then(|mut settings| {
        settings.port = port.unwrap_or(settings.port);
        server::run(&settings)
    });
    match served {
        Ok(()) => 0,
        Err(error) => {
            sys::errln!("pcsd: {error}");
            1
        }
    }
}
