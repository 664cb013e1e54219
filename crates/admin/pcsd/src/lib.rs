//! The node daemon: HTTPS on port 2224 with pcsd's own calls, tokens, and the page for people.
//!
//! Read [`connections`] and [`server`] for the way of a request, [`access`] for who may do what, [`remote`] for the table
//! of calls, [`api`] for the library of pcs over HTTPS, [`tokens`] and [`files`] for what lies on disk, [`web`] and [`acts`] for
//! what a browser sees and does; the markup is made by the crate `page`. [`elsewhere`] hands the calls of other web interfaces on
//! to other clusters, and [`web_ui`] serves pcs-web-ui.
//! Whatever changes the cluster is done by running our own `pcs` on this node, so that both ways have one
//! meaning: [`library`] for its calls, [`command`] for its commands.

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

const EXIT_USAGE: i32 = 64;

/// `pcsd`: serves until it is ended.
pub fn main(args: Vec<OsString>) -> i32 {
    use lexopt::prelude::*;
    let is_given = |option: &str| args.iter().any(|argument| argument == option);
    if is_given("--version") {
        let part = pacemaker_client::versions::Part::Pcsd;
        // Who reads only the beginning does no harm.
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
            // Used by the daemon itself: name and password on standard input.
            Ok(Some(Long(auth::user::CHECK_PASSWORD))) => return auth::user::check_password_child(),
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
    let served = settings.and_then(|mut settings| {
        settings.port = port.unwrap_or(settings.port);
        server::run(&settings).map_err(|error| error.to_string())
    });
    match served {
        Ok(()) => 0,
        Err(error) => {
            sys::errln!("pcsd: {error}");
            1
        }
    }
}
