//! Runs a program of this product and relays its output unparsed, with limits on time and size.
//!
//! Only calls whose protocol is a program's output use this, such as `/run_pcs`. Everything else goes through a worker.

use std::process::Stdio;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;

use crate::auth::user::User;

/// The maximum output kept per stream, in bytes.
const MAX_OUTPUT_BYTES: u64 = 4 << 20;

/// The exit status and output of a program.
#[derive(Debug, Clone)]
pub struct Ended {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Ended {
    pub fn is_success(&self) -> bool {
        self.code == 0
    }

    fn failed(reason: String) -> Ended {
        Ended { code: -1, stdout: String::new(), stderr: reason }
    }
}

/// Runs a program as root.
pub async fn run(program: &str, arguments: &[&str], limit: Duration) -> Ended {
    let mut command = own(program);
    command.args(arguments);
    complete(command, program, Vec::new(), limit).await
}

/// Runs pcs under a user's ACLs. The arguments may contain passwords, so they precede `input` on standard input.
pub async fn run_pcs(user: &User, arguments: &[&str], input: &[u8], limit: Duration) -> Ended {
    let mut command = as_user(user, "pcs");
    command.arg(sys::arguments::FROM_STDIN);
    match sys::arguments::encode(arguments) {
        Ok(arguments) => complete(command, "pcs", [&arguments, input].concat(), limit).await,
        Err(error) => Ended::failed(format!("pcs: {error}")),
    }
}

/// A command for one of our programs. Dropping the child kills it.
fn own(program: &str) -> Command {
    let mut command = Command::new(sys::child::own_program());
    command.arg(program).env_remove("NOTIFY_SOCKET").stdout(Stdio::piped()).kill_on_drop(true);
    command
}

/// The same, run under a user's ACLs.
pub fn as_user(user: &User, program: &str) -> Command {
    let mut command = own(program);
    command.env("CIB_user", &user.name).env("CIB_user_groups", user.group_list());
    command
}

async fn complete(mut command: Command, program: &str, input: Vec<u8>, limit: Duration) -> Ended {
    let mut child = match command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn() {
        Ok(child) => child,
        Err(error) => return Ended::failed(format!("{program}: {error}")),
    };
    if let Some(mut stdin) = child.stdin.take() {
        // A program may exit without reading its input.
        tokio::spawn(async move { stdin.write_all(&input).await });
    }
    let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
    let work = async {
        let (stdout, stderr) = tokio::join!(collect(stdout), collect(stderr));
        let code = child.wait().await.ok().and_then(|status| status.code()).unwrap_or(-1);
        Ended { code, stdout, stderr }
    };
    match tokio::time::timeout(limit, work).await {
        Ok(ended) => ended,
        Err(_) => Ended::failed(format!("{program} timed out after {} s", limit.as_secs())),
    }
}

async fn collect(stream: Option<impl tokio::io::AsyncRead + Unpin>) -> String {
    let mut bytes = Vec::new();
    if let Some(stream) = stream {
        // A read error only truncates the output.
        let _ = stream.take(MAX_OUTPUT_BYTES).read_to_end(&mut bytes).await;
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
