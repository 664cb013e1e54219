//! An interim link, which keeps a watched remote node alive after the cluster node that held its connection has failed.
//!
//! sbd resets a remote node that has lost the CIB for a few seconds, but the start of the connection elsewhere may have to
//! wait, for a running transition or for fencing. Until then the quorate partition serves the node's IPC sessions over this
//! link, and nothing else. The watch continues: sbd still resets the node if this link fails, or if the CIB shows it as unclean.

use xml::Element;

use super::{ATTEMPT_MS, Connection, Output, State};
use crate::message::{self, Kind, number, op};

/// The pause between attempts, in ms. The remote node refuses them until it has noticed that its old link is dead.
const PAUSE_MS: u64 = 250;
/// After this long without a link, the remote node has reset itself or has another one, in ms.
const GIVE_UP_MS: u64 = 60_000;

#[derive(Debug)]
pub(super) struct Interim {
    pub server: String,
    pub port: u16,
    until_ms: u64,
    /// When the present attempt is given up, or the next one begins; `None` once the link is accepted.
    pub next_ms: Option<u64>,
}

impl Connection {
    /// Makes an interim link, unless the connection is in use. Any action of the connection resource but a probe ends it.
    pub fn begin_interim(&mut self, now_ms: u64, server: &str, port: u16) {
        if matches!(self.state, State::Stopped) {
            let (server, until_ms) = (server.to_string(), now_ms + GIVE_UP_MS);
            self.state = State::Interim(Interim { server, port, until_ms, next_ms: Some(now_ms) });
        }
    }

    pub fn end_interim(&mut self, wall_s: i64) {
        if matches!(self.state, State::Interim(_)) {
            self.disconnect(wall_s);
            self.state = State::Stopped;
        }
    }

    pub(super) fn interim_timeout(&mut self, now_ms: u64, wall_s: i64) {
        self.disconnect(wall_s);
        let State::Interim(interim) = &mut self.state else { return };
        if now_ms >= interim.until_ms {
            return self.end_interim(wall_s);
        }
        interim.next_ms = Some(now_ms + ATTEMPT_MS);
        let (server, port) = (interim.server.clone(), interim.port);
        self.open_link(server, port);
    }

    pub(super) fn interim_failed(&mut self, now_ms: u64, wall_s: i64) {
        self.disconnect(wall_s);
        match &mut self.state {
            State::Interim(Interim { next_ms: Some(next_ms), .. }) => *next_ms = now_ms + PAUSE_MS,
            // The node may be being fenced by now, so a lost link must stay lost.
            _ => self.end_interim(wall_s),
        }
    }

    pub(super) fn interim_message(&mut self, now_ms: u64, wall_s: i64, message: Element<'_>) {
        let State::Interim(interim) = &mut self.state else { return };
        match (Kind::of(message), interim.next_ms) {
            (Some(Kind::Reply), Some(_)) if number(message, "lrmd_rc") == Some(0) => {
                interim.next_ms = None;
                self.calls.sbd = message::RemoteSbd::read(message);
                self.outputs.push_back(Output::InterimLinked);
            }
            (Some(Kind::Reply), Some(_)) => self.interim_failed(now_ms, wall_s),
            (Some(Kind::Reply), None) => self.acknowledged(message::id_of(message)),
            _ if message.attr("lrmd_op") == Some(op::NEW_CLIENT) => self.end_interim(wall_s),
            _ if let Some(session) = message.attr("lrmd_ipc_session") => {
                self.session_message(session, message)
            }
            _ => {}
        }
    }
}
