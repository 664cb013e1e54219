//! Client for the launcher (`pacemakerd`): status and shutdown.

use std::time::{Duration, Instant};

use xml::Document;

use crate::connection::Connection;
use crate::controller::request;
use crate::error::Error;

const CALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The launcher's reply to a ping.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ping {
    /// `init`, `starting_daemons`, `wait_for_ping`, `running`, `shutting_down`, `shutdown_complete`, `remote`.
    pub state: String,
    pub from: String,
    pub result: String,
    /// When all its daemons were last known to be healthy, in seconds since the epoch.
    pub last_good_s: i64,
}

/// A connection to the launcher.
#[derive(Debug)]
pub struct Launcher {
    /// `None` on a remote node, which has no launcher.
    connection: Option<Connection>,
    client: String,
}

impl Launcher {
    /// # Errors
    /// [`Error::NotConnected`] if the launcher is not running.
    pub fn open(client: &str) -> Result<Launcher, Error> {
        let connection = match Connection::connect("pacemakerd") {
            Err(qb::ConnectError::System { errno: sys::Errno::REMOTEIO, .. }) => None,
            other => Some(other?),
        };
        Ok(Launcher { connection, client: client.to_string() })
    }

    /// # Errors
    /// On a connection error.
    pub fn ping(&mut self) -> Result<Ping, Error> {
        if self.connection.is_none() {
            let (state, from, result) = ("remote".into(), "pacemaker-remoted".into(), "ok".into());
            return Ok(Ping { state, from, result, last_good_s: sys::clock::now_s() });
        }
        let reply = self.ask("ping")?;
        let data = reply.root_element().child("crm_xml").and_then(|d| d.children().next());
        let text = |name: &str| data.and_then(|d| d.attr(name)).unwrap_or_default().to_string();
        Ok(Ping {
            state: text("pacemakerd_state"),
            from: text("crm_subsystem"),
            result: text("result"),
            last_good_s: text("crm-timestamp").parse().or_else(|_| text("tstamp").parse()).unwrap_or(0),
        })
    }

    /// Asks Pacemaker to stop its resources and exit, and waits until it has.
    ///
    /// # Errors
    /// If this user lacks permission, or Pacemaker is still running after `wait_timeout`.
    pub fn shut_down(mut self, wait_timeout: Duration) -> Result<(), Error> {
        let deadline = Instant::now() + wait_timeout;
        let reply = self.ask("quit")?;
        let data = reply.root_element().child("crm_xml").and_then(|d| d.children().next());
        if data.and_then(|d| d.attr("op-status")) != Some("0") {
            return Err(Error::Denied);
        }
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            match self.connection()?.event(left) {
                Ok(Some(_)) => {}
                Ok(None) => return Err(Error::Timeout),
                Err(Error::NotConnected) => return Ok(()),
                Err(error) => return Err(error),
            }
        }
    }

    fn connection(&mut self) -> Result<&mut Connection, Error> {
        self.connection.as_mut().ok_or(Error::NotConnected)
    }

    /// Sends a request. The first reply is only an acknowledgement.
    fn ask(&mut self, task: &str) -> Result<Document, Error> {
        let from = format!("{}_{}", std::process::id(), self.client);
        let reference = format!("{task}-{}-0-0", self.client);
        let message = request(task, None, None, Some("pacemakerd"), &from, &reference);
        let deadline = Instant::now() + CALL_TIMEOUT;
        let mut reply = self.connection()?.request(&message, CALL_TIMEOUT)?;
        while reply.root_element().name() == "ack" {
            let left = deadline.saturating_duration_since(Instant::now());
            reply = self.connection()?.event(left)?.ok_or(Error::Timeout)?;
        }
        Ok(reply)
    }
}
