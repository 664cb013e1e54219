//! `relevo metrics-token`: issues a token that can only read `/metrics`.

use std::ffi::OsString;

use base::ExitCode;

use crate::auth::tokens::Tokens;
use crate::settings::Places;

/// The owner of such tokens. No account can have this name, so every other request finds no user for them. That also holds
/// for earlier releases and for upstream, which read the same file.
pub const OWNER: &str = ":metrics";

const HELP: &str = "\
relevo metrics-token - issue a token that can only read this node's metrics

Usage: relevo metrics-token

Prints a new token for https://NODE:2224/metrics. It is valid only on this node, and for nothing else.
Run it as root. 'pcs pcsd deauth TOKEN' revokes the token.
";

/// Returns the exit status.
pub fn main(words: Vec<OsString>) -> i32 {
    match words.as_slice() {
        [] => {}
        [word] if word == "--help" || word == "-h" => {
            sys::out!("{HELP}");
            return 0;
        }
        _ => {
            sys::errln!(
                "relevo metrics-token: this command takes no arguments (relevo metrics-token --help)"
            );
            return ExitCode::USAGE.0;
        }
    }
    if sys::namespace::effective_uid() != 0 {
        sys::errln!("relevo metrics-token: run this command as root");
        return ExitCode::INSUFFICIENT_PRIV.0;
    }
    let directory = Places::default().directory;
    match Tokens::new(&directory).create(OWNER) {
        Ok(token) => {
            sys::outln!("{token}");
            0
        }
        Err(error) => {
            sys::errln!("relevo metrics-token: cannot store the token in {}: {error}", directory.display());
            ExitCode::CANTCREAT.0
        }
    }
}
