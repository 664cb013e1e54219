//! `relevo metrics-token`: issues a token that can only read `/metrics`.

use base::ExitCode;

use crate::auth::tokens::Tokens;
use crate::settings::Places;

/// The owner of such tokens. No account can have this name, so every other request finds no user for them. That also holds
/// for earlier releases and for upstream, which read the same file.
pub const OWNER: &str = ":metrics";

/// Prints a new token, and returns the exit status.
pub fn main() -> i32 {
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
