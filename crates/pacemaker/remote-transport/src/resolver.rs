//! Resolves host names on threads of their own, because a name server can take many seconds to answer.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};

use sys::poll::EventFd;

/// Each name has at most one thread, however often it is asked for.
pub(crate) struct Resolver {
    /// The links that wait for each name.
    waiting: BTreeMap<String, Vec<u64>>,
    sender: Sender<(String, Vec<IpAddr>)>,
    answers: Receiver<(String, Vec<IpAddr>)>,
    wake: Arc<EventFd>,
}

impl Resolver {
    /// `wake` is raised with each answer.
    pub fn new(wake: Arc<EventFd>) -> Resolver {
        let (sender, answers) = channel();
        Resolver { waiting: BTreeMap::new(), sender, answers, wake }
    }

    pub fn ask(&mut self, link: u64, host: &str) -> io::Result<()> {
        if !self.waiting.contains_key(host) {
            let (host, sender, wake) = (host.to_string(), self.sender.clone(), self.wake.clone());
            std::thread::Builder::new().spawn(move || {
                let addresses = sys::names::address(&host).unwrap_or_default();
                // Nobody waits for the answer if the receiver is gone.
                let _ = sender.send((host, addresses));
                wake.notify();
            })?;
        }
        self.waiting.entry(host.to_string()).or_default().push(link);
        Ok(())
    }

    /// Links with the addresses of their hosts; none if the name does not resolve.
    pub fn take(&mut self) -> Vec<(u64, Vec<IpAddr>)> {
        let mut found = Vec::new();
        for (host, addresses) in self.answers.try_iter() {
            found.extend(
                self.waiting.remove(&host).into_iter().flatten().map(|link| (link, addresses.clone())),
            );
        }
        found
    }
}
