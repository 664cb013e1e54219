//! Input and error handling that `relevo why`, `what-if` and `failover-time` share.

use std::io::Write;
use std::path::Path;

use base::ExitCode;
use xml::Document;

use crate::Live;

/// Exit status and message.
pub(crate) struct Failure(pub ExitCode, pub String);

/// Prints an answer, or a failure after the program's name; returns the exit status.
pub(crate) fn print(program: &str, answer: Result<String, Failure>) -> i32 {
    match answer {
        Ok(text) => {
            sys::out!("{text}");
            0
        }
        Err(Failure(code, message)) => {
            let _ = writeln!(std::io::stderr().lock(), "{program}: {message}");
            code.0
        }
    }
}

/// The CIB of a file (`-`: standard input), or of the running cluster.
pub(crate) fn load(file: Option<&Path>, live: Live<'_>) -> Result<Document, Failure> {
    let Some(path) = file else {
        let hint = "start it with pcs cluster start, or specify a CIB with -x FILE";
        return live().map_err(|text| {
            Failure(ExitCode::DISCONNECT, format!("cannot connect to the cluster: {text} ({hint})"))
        });
    };
    let name = path.display();
    let read = if path.as_os_str() == "-" {
        sys::file::read_stream(std::io::stdin().lock())
    } else {
        sys::file::read_input(path)
    };
    let bytes = read.map_err(|error| Failure(ExitCode::NOINPUT, format!("cannot read {name}: {error}")))?;
    Document::parse_bytes(&bytes).map_err(|error| Failure(ExitCode::DATAERR, format!("{name}: {error}")))
}
