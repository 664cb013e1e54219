//! Decides when this node enters another role for a virtual IP.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use cib_model::vip::Level;

use super::cluster::Observer;
use super::duty;
use super::holdings::Holdings;
use super::link::LinkCheck;
use crate::vip_notify::{self, Role};
use crate::{Parameters, log};

/// How long a role waits for the cluster to confirm it. The cluster puts back an address that was removed by accident, and
/// the node must not be demoted meanwhile.
const CONFIRMATION_WAIT: Duration = Duration::from_millis(1_500);
const LOCK_POLL: Duration = Duration::from_millis(20);

/// The threads that wait for the commands of all roles.
#[derive(Default)]
pub(super) struct Commands {
    threads: Vec<JoinHandle<()>>,
    is_ending: Arc<AtomicBool>,
}

impl Commands {
    fn start(&mut self, role: Role, parameters: Parameters, turn: std::fs::File) -> std::io::Result<()> {
        let is_ending = self.is_ending.clone();
        let work = move || role.run_command(&parameters, Some(turn), || !is_ending.load(Ordering::Relaxed));

        self.threads.retain(|thread| !thread.is_finished());
        self.threads.push(std::thread::Builder::new().spawn(work)?);
        Ok(())
    }
}

impl Drop for Commands {
    /// A slow demotion must outlive the watcher, so each thread first gives its command's output to another reader.
    fn drop(&mut self) {
        self.is_ending.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}

pub(super) struct RoleKeeper {
    pub parameters: Parameters,
    role: Option<Role>,
    pub addresses: Vec<IpAddr>,
    has_held: bool,
    /// The master has been without its addresses, as when a partition heals. Another node may have claimed the role.
    is_interrupted: bool,
    unconfirmed: Option<(Role, Instant)>,
}

impl RoleKeeper {
    pub fn new(parameters: Parameters) -> RoleKeeper {
        let role = Role::saved(parameters.id());
        let addresses = vip_notify::addresses(&parameters);
        RoleKeeper { parameters, role, addresses, has_held: false, is_interrupted: false, unconfirmed: None }
    }

    pub fn follow_addresses(&mut self, cluster: &Observer) {
        if let Some(service) = cluster.service_of(self.parameters.id()) {
            self.addresses = service.interfaces.keys().copied().collect();
        }
    }

    /// The present role if it is known, and whether the cluster confirms it.
    fn observe(
        &mut self,
        cluster: &Observer,
        holdings: &Holdings,
        link: Option<&LinkCheck>,
    ) -> Option<(Role, bool)> {
        let service = cluster.service_of(self.parameters.id());

        // If the cluster communicates over the failed interface, it learns of the fault only after its token timeout.
        if link.is_some_and(LinkCheck::is_down) {
            return Some((Role::Fault, true));
        }
        if self.role == Some(Role::Fault)
            && link.is_some_and(|link| link.tracker.verdict.level == Some(Level::Uncertain))
        {
            return None;
        }

        let addresses = &self.addresses;
        if addresses.iter().any(|ip| holdings.is_confirmed(*ip)) {
            self.has_held = true;
            return Some((Role::Master, service.is_some_and(|service| service.is_complete)));
        }

        self.is_interrupted |= std::mem::take(&mut self.has_held);
        let is_assigned = addresses.iter().any(|ip| holdings.is_assigned(*ip));
        let is_elsewhere = service.is_some_and(|service| service.is_elsewhere);
        if is_assigned && !(is_elsewhere && cluster.is_current) {
            return None;
        }

        // The addresses return with their interface, unless the hold time passes first.
        let is_holding = link.is_some_and(|link| link.tracker.verdict.level == Some(Level::Uncertain));
        if self.role == Some(Role::Master) && is_holding && !is_elsewhere {
            return None;
        }

        let is_confirmed = cluster.is_current && !is_assigned;
        match service.map(|service| service.required) {
            Some(Level::Failed) => Some((Role::Fault, is_confirmed)),
            Some(Level::Uncertain) | None if self.role == Some(Role::Fault) => None,
            _ => Some((Role::Backup, is_confirmed && (is_elsewhere || self.role != Some(Role::Master)))),
        }
    }

    /// Returns when to call again, if a change is waiting.
    pub fn follow(
        &mut self,
        cluster: &Observer,
        holdings: &Holdings,
        link: Option<&LinkCheck>,
        commands: &mut Commands,
    ) -> Option<Instant> {
        let now = Instant::now();
        let unconfirmed = self.unconfirmed.take();
        let (mut role, is_confirmed) = self.observe(cluster, holdings, link)?;
        if self.role == Some(role) && !(role == Role::Master && self.is_interrupted) {
            return None;
        }

        let since = unconfirmed.filter(|(earlier, _)| *earlier == role).map_or(now, |(_, since)| since);
        self.unconfirmed = Some((role, since));
        if !is_confirmed && now < since + CONFIRMATION_WAIT {
            return Some(since + CONFIRMATION_WAIT);
        }

        // Scripts rely on this step of VRRP: what the command for a fault has stopped, that for a backup starts.
        if self.role == Some(Role::Fault) {
            role = Role::Backup;
        }
        if let Err(error) = self.enter(role, commands) {
            log::warning(self.parameters.id(), &format!("cannot enter the role {}: {error}", role.name()));
            return None;
        }
        Some(now + LOCK_POLL)
    }

    /// Does nothing while the previous command has its turn.
    fn enter(&mut self, role: Role, commands: &mut Commands) -> std::io::Result<()> {
        let turn = duty::lock_file(self.parameters.id())?;
        if turn.try_lock().is_err() {
            return Ok(());
        }

        role.save(self.parameters.id())?;
        commands.start(role, self.parameters.clone(), turn)?;
        self.role = Some(role);
        self.is_interrupted = false;
        Ok(())
    }
}
