//! A client on `host` that measures the downtime during a step.

use crate::api::{Lab, Watch};
use crate::error::{Context, Error, Result};
use crate::watch::WatchOptions;
use std::io::Read;
use std::process::{Child, Stdio};
use std::time::Duration;

/// Maximum time for which the address is pinged.
const WATCH_SECONDS: u64 = 120;
/// The client runs this long before the step, to see the address, and after it, to catch late gaps.
const MARGIN: Duration = Duration::from_millis(300);

#[derive(Clone, Copy, Debug)]
pub(super) enum Protocol {
    Ping,
    Http,
}

pub(super) enum Client {
    Ping(Watch),
    Http(Child),
}

impl Client {
    pub(super) fn start(lab: &Lab, protocol: Protocol) -> Result<Client> {
        let client = match protocol {
            Protocol::Ping => {
                let options =
                    WatchOptions { seconds: WATCH_SECONDS, interval_ms: 1, ..WatchOptions::default() };
                Client::Ping(lab.watch(&options)?)
            }
            Protocol::Http => Client::Http(start_http(lab).context(|| "cannot start the web client".into())?),
        };
        std::thread::sleep(MARGIN);
        Ok(client)
    }

    /// Stops the client and returns its longest outage.
    pub(super) fn finish(self) -> Result<Duration> {
        std::thread::sleep(MARGIN);
        let microseconds = match self {
            Client::Ping(watch) => watch.finish()?.longest_gap_us(),
            Client::Http(child) => {
                // Waiting closes the client's input, which ends it.
                let output = child.wait_with_output().context(|| "cannot wait for the web client".into())?;
                let number = String::from_utf8_lossy(&output.stdout).trim().parse();
                number.map_err(|_| Error::Failed("the web client returned no result".into()))?
            }
        };
        Ok(Duration::from_micros(microseconds))
    }
}

/// Returns when the client has sent its first request.
fn start_http(lab: &Lab) -> std::io::Result<Child> {
    let mut command = lab.command("host", &["relevo", "lab", "__hello-client"]);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    if let Some(output) = &mut child.stdout {
        output.read_exact(&mut [0])?;
    }
    Ok(child)
}
