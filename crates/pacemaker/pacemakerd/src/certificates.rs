//! Warnings about certificates that expire soon. A remote node whose certificate has expired cannot reconnect, and is fenced.

use remote_transport::{Credentials, Security};
use sys::tls::Expiry;

use crate::log::Log;
use crate::settings::Settings;

const INTERVAL_MS: u64 = 24 * 60 * 60 * 1_000;

fn expiring(security: &Security) -> Vec<Expiry> {
    match &security.credentials {
        Credentials::Certificates(files) => files.expiring(sys::clock::now_s()),
        _ => Vec::new(),
    }
}

/// The certificates of this host's Pacemaker that expire within 30 days.
pub fn expiring_certificates() -> Vec<Expiry> {
    expiring(&Settings::load().remote_security())
}

/// Logs the warnings at the start, and then once a day.
#[derive(Debug, Default)]
pub(crate) struct ExpiryWatch {
    next_ms: u64,
}

impl ExpiryWatch {
    pub(crate) fn check(&mut self, security: &Security, log: &Log, daemon: &'static str, now_ms: u64) {
        if now_ms < self.next_ms || !matches!(security.credentials, Credentials::Certificates(_)) {
            return;
        }
        self.next_ms = now_ms + INTERVAL_MS;

        // Reading the files may hang. Without a thread, the warning comes a day later.
        let security = security.clone();
        let log = log.clone();
        let _ = std::thread::Builder::new().spawn(move || {
            for expiry in expiring(&security) {
                log.warning(daemon, &format!("Replace a TLS certificate: {expiry}"));
            }
        });
    }
}
