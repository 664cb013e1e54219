//! `relevo metrics-token`: issues a token that can only read `/metrics`.

use base::ExitCode;

use crate::definition::{Command, Form};

pub(crate) const COMMAND: Command = Command {
    name: "metrics-token",
    about: "Issue a token that can only read this node's metrics",
    forms: &[Form {
        usage: "",
        about: Some(""),
        examples: &["> relevo.token"],
        options: &[],
        run: |_| Ok(ExitCode(pcsd::metrics_token_main())),
    }],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
Prints a new token for https://NODE:2224/metrics. It is valid only on this node, and for nothing else.
Run it as root. 'pcs pcsd deauth TOKEN' revokes the token.";
