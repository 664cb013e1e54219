//! pcsd, the node daemon. It serves the `/remote/` calls, the API, the web UI and metrics over HTTPS on port 2224.
//!
//! `server` routes requests from `http` to the handlers in `remote`, `api`, `ui`, `web_ui` and `monitoring`, which share
//! only `state`. `auth` has users and permissions, `node` this node's files and services, and `peers` the requests to other
//! nodes. Changes to the cluster are operations of the crate `admin`, which `worker` runs in a separate process under the
//! user's ACLs. The crate `web` renders the HTML.

mod api;
mod auth;
mod http;
mod log;
mod monitoring;
mod node;
mod peers;
mod remote;
pub mod server;
pub mod settings;
mod state;
mod ui;
mod web_ui;
mod worker;

use std::ffi::OsString;

pub use monitoring::token::main as metrics_token_main;
pub use worker::process::main as worker_main;

const EXIT_USAGE: i32 = 64;

/// The main function of `pcsd`.
pub fn main(args: Vec<OsString>) -> i32 {
    use lexopt::prelude::*;
    let is_given = |option: &str| args.iter().any(|argument| argument == option);
    if is_given("--version") {
        let part = pacemaker_client::versions::Part::Pcsd;
        // A closed pipe is not an error.
        sys::outln!("{}", pacemaker_client::versions::pcs(part, is_given("--full")));
        return 0;
    }
    let mut parser = lexopt::Parser::from_args(args);
    let mut port = None;
    loop {
        match parser.next() {
            Ok(None) => break,
            Ok(Some(Long("port"))) => {
                port =
                    parser.value().ok().and_then(|value| value.parse::<u16>().ok()).filter(|port| *port > 0);
                if port.is_none() {
                    sys::errln!("pcsd: --port needs a number from 1 to 65535");
                    return EXIT_USAGE;
                }
            }
            // Internal: the child process that checks a password.
            Ok(Some(Long(auth::user::CHECK_PASSWORD))) => return auth::user::check_password_child(),
            Ok(Some(Long(worker::protocol::OPTION))) => {
                return worker_main(&settings::Places::default().directory);
            }
            Ok(Some(Long(admin::remote::ssh::OPTION))) => return remote::one_call::main(),
            Ok(Some(Long("help") | Short('h'))) => {
                sys::outln!(
                    "pcsd: the cluster's HTTPS node daemon\n\nUsage: pcsd [--port N] [--version [--full]]\nSettings: PCSD_PORT, PCSD_BIND_ADDR and others, in the environment or /etc/default/pcsd"
                );
                return 0;
            }
            Ok(Some(argument)) => {
                sys::errln!("pcsd: {}", argument.unexpected());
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
