//! Running our own programs on this node, bounded in time and output.

use std::io;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::{Child, Command};

use crate::auth::user::User;

/// Bytes kept of each stream.
const MAX_OUTPUT_BYTES: u64 = 4 << 20;
/// Programs whose arguments may contain passwords. They get them on standard input, out of the process list.
const TAKE_SECRETS: [&str; 2] = ["pcs", "what-if"];

/// How a program ended.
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

/// Runs one of our programs by name, with all rights.
pub async fn run(program: &str, arguments: &[&str], limit: Duration) -> Ended {
    complete(own(program), program, arguments, Vec::new(), limit).await
}

/// Runs one of our programs in a user's name: the cluster's access rules are those of that user.
pub async fn run_as(user: &User, program: &str, arguments: &[&str], limit: Duration) -> Ended {
    run_with(user, program, arguments, Vec::new(), limit).await
}

/// Runs one of our programs in a user's name with this text on its standard input.
pub async fn run_with(
    user: &User,
    program: &str,
    arguments: &[&str],
    input: Vec<u8>,
    limit: Duration,
) -> Ended {
    complete(as_user(user, program), program, arguments, input, limit).await
}

/// One of our programs, which ends with this daemon's interest in it.
fn own(program: &str) -> Command {
    let mut command = Command::new(sys::child::own_program());
    command.arg(program).stdout(Stdio::piped()).kill_on_drop(true);
    command
}

/// The same in a user's name.
pub fn as_user(user: &User, program: &str) -> Command {
    let mut command = own(program);
    command.env("CIB_user", &user.name).env("CIB_user_groups", user.groups.join(" "));
    command
}

/// Starts `command`, which runs `program`, and writes `input` to it in the background.
///
/// # Errors
/// When the program cannot be started.
pub fn spawn(
    mut command: Command,
    program: &str,
    arguments: &[&str],
    mut input: Vec<u8>,
) -> io::Result<Child> {
    if TAKE_SECRETS.contains(&program) {
        command.arg(sys::arguments::FROM_STDIN);
        input.splice(..0, sys::arguments::encode(arguments)?);
    } else {
        command.args(arguments);
    }
    let mut child = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    if let Some(mut stdin) = child.stdin.take() {
        // A program may end without reading its input.
        tokio::spawn(async move { stdin.write_all(&input).await });
    }
    Ok(child)
}

async fn complete(
    command: Command,
    program: &str,
    arguments: &[&str],
    input: Vec<u8>,
    limit: Duration,
) -> Ended {
    let mut child = match spawn(command, program, arguments, input) {
        Ok(child) => child,
        Err(error) => return Ended::failed(format!("{program}: {error}")),
    };
    let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
    let work = async {
        let (stdout, stderr) = tokio::join!(collect(stdout), collect(stderr));
        let code = child.wait().await.ok().and_then(|status| status.code()).unwrap_or(-1);
        Ended { code, stdout, stderr }
    };
    match tokio::time::timeout(limit, work).await {
        Ok(ended) => ended,
        Err(_) => Ended::failed(format!("{program} did not end within {} s", limit.as_secs())),
    }
}

async fn collect(stream: Option<impl tokio::io::AsyncRead + Unpin>) -> String {
    let mut bytes = Vec::new();
    if let Some(stream) = stream {
        // What cannot be read is not there.
        let _ = stream.take(MAX_OUTPUT_BYTES).read_to_end(&mut bytes).await;
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
