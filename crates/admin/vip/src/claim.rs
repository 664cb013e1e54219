//! Keeps two setups from working on the same hosts at once.
//!
//! A command on a host without a cluster claims all named hosts before it plans. It takes them in the order of their host
//! names, so that one of several commands gets all. The others wait, and then plan for the cluster that they find.

use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::{Duration, Instant};

use admin::remote::{self, Body, Host, ssh};
use admin::{Env, Error, host, reports};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::survey::{CALL, Question};

const FILE: &str = "/run/relevo-vip-setup";
/// The claim of a command that has died ends after this time. It exceeds the time limits of a setup.
const LIFETIME: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// A member that is down must not delay a new host for long.
const REQUEST_TIMEOUT_S: u64 = 10;

reports! {
    enum ClaimReport {
        Waiting { host: String } = Other("Waiting for 'relevo vip add' on {host}, which is working on the same hosts..."),
        Busy { host: String } = Other("'relevo vip add' on {host} is working on the same hosts. Repeat the command when that has ended"),
    }
}

/// A running command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claimant {
    host: String,
    pid: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    Read,
    Take(Claimant),
    Release(Claimant),
}

/// A host's answer to an [`Action`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Standing {
    host_name: String,
    holder: Option<Claimant>,
}

#[derive(Serialize, Deserialize)]
struct Lease {
    holder: Claimant,
    until_ms: u64,
}

impl Claimant {
    fn this_process() -> Claimant {
        Claimant { host: ssh::host_name(), pid: std::process::id() }
    }

    /// Only its own host can tell.
    fn has_ended(&self) -> bool {
        self.host == ssh::host_name() && !Path::new("/proc").join(self.pid.to_string()).exists()
    }
}

impl Action {
    pub(super) fn run(&self) -> io::Result<Standing> {
        self.run_on(Path::new(FILE), sys::clock::monotonic_ms())
    }

    #[expect(clippy::disallowed_methods, reason = "a dry run claims nothing")]
    fn run_on(&self, path: &Path, now_ms: u64) -> io::Result<Standing> {
        let mut file =
            File::options().read(true).write(true).create(true).truncate(false).mode(0o600).open(path)?;
        file.lock()?;

        let mut text = String::new();
        file.read_to_string(&mut text)?;
        // A file that is empty or cut short has no claim.
        let mut lease = serde_json::from_str::<Lease>(&text).ok().filter(|lease| lease.until_ms > now_ms);

        let is_free_for = |claimant: &Claimant| lease.as_ref().is_none_or(|lease| lease.holder == *claimant);
        match self {
            Action::Take(claimant) if is_free_for(claimant) => {
                let until_ms = now_ms + LIFETIME.as_secs() * 1_000;
                lease = Some(Lease { holder: claimant.clone(), until_ms });
            }
            Action::Release(claimant) if is_free_for(claimant) => lease = None,
            _ => {}
        }

        file.set_len(0)?;
        file.rewind()?;
        if let Some(lease) = &lease {
            file.write_all(json!(lease).to_string().as_bytes())?;
        }
        Ok(Standing { host_name: ssh::host_name(), holder: lease.map(|lease| lease.holder) })
    }

    /// `None` stands for this host. One that does not answer, or runs an earlier release, is left to the plan.
    fn ask(&self, env: &mut Env<'_>, host: Option<&Host>) -> Option<Standing> {
        let Some(host) = host else { return self.run().ok() };
        let body = Body::data_json(&json!(Question::Claim(self.clone())));

        let timeout_s = std::mem::replace(&mut env.request_timeout_s, REQUEST_TIMEOUT_S);
        let reply = remote::query_one(env, host, &format!("remote/{CALL}"), &body);
        env.request_timeout_s = timeout_s;
        serde_json::from_str::<Result<Standing, String>>(&reply.ok()?.ok()?).ok()?.ok()
    }
}

/// The hosts that this command has claimed.
#[derive(Debug)]
#[must_use = "the hosts stay claimed until the release"]
pub struct Claim {
    /// In the order in which they are taken; `None` is this host.
    hosts: Vec<Option<Host>>,
}

impl Claim {
    /// Waits until no other setup works on this host or, unless it has a cluster, on `nodes`.
    ///
    /// # Errors
    /// If the other setup does not end.
    pub fn take(env: &mut Env<'_>, nodes: &[String]) -> Result<Claim, Error> {
        let mut named = vec![(ssh::host_name(), None)];
        if !env.paths.has_cluster() {
            for host in host::find_all(env.paths, nodes)? {
                let name = Action::Read.ask(env, Some(&host)).map(|standing| standing.host_name);
                named.extend(name.filter(|name| *name != ssh::host_name()).map(|name| (name, Some(host))));
            }
        }
        named.sort_by(|(one, _), (other, _)| one.cmp(other));
        let claim = Claim { hosts: named.into_iter().map(|(_, host)| host).collect() };

        let deadline = Instant::now() + LIFETIME + POLL_INTERVAL;
        let mut is_announced = false;
        while let Some(Claimant { host, .. }) = claim.rival(env) {
            if Instant::now() > deadline {
                claim.release(env);
                return Err(Error::failed(ClaimReport::Busy { host }));
            }
            if !std::mem::replace(&mut is_announced, true) {
                env.info(ClaimReport::Waiting { host });
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(claim)
    }

    /// Takes or extends the claim on each host, up to the first one that another command has.
    fn rival(&self, env: &mut Env<'_>) -> Option<Claimant> {
        let own = Claimant::this_process();
        for host in &self.hosts {
            let take = |env: &mut Env<'_>| Action::Take(own.clone()).ask(env, host.as_ref())?.holder;

            let mut holder = take(env);
            if let Some(ended) = holder.take_if(|holder| holder.has_ended()) {
                Action::Release(ended).ask(env, host.as_ref());
                holder = take(env);
            }
            if holder.as_ref().is_some_and(|holder| *holder != own) {
                return holder;
            }
        }
        None
    }

    /// # Errors
    /// If the claim has ended while the user was deciding, and another command has the hosts now.
    pub fn renew(&self, env: &mut Env<'_>) -> Result<(), Error> {
        self.rival(env).map_or(Ok(()), |Claimant { host, .. }| Err(Error::failed(ClaimReport::Busy { host })))
    }

    /// A host that cannot be told is free after [`LIFETIME`].
    pub fn release(self, env: &mut Env<'_>) {
        for host in self.hosts.iter().rev() {
            // The setup may have replaced the token.
            let current = host.as_ref().map(|host| {
                let found = host::find_all(env.paths, std::slice::from_ref(&host.name));
                found.ok().and_then(|mut found| found.pop()).unwrap_or(host.clone())
            });
            Action::Release(Claimant::this_process()).ask(env, current.as_ref());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_claim_excludes_others_until_it_is_released_or_ends() {
        let directory = tempfile::tempdir().unwrap();
        let holder = |action: Action, now_s: u64| {
            action.run_on(&directory.path().join("claim"), now_s * 1_000).unwrap().holder.map(|one| one.host)
        };
        let on = |host: &str| Claimant { host: host.into(), pid: 1 };

        assert_eq!(holder(Action::Take(on("a")), 0).as_deref(), Some("a"));
        assert_eq!(holder(Action::Take(on("b")), 299).as_deref(), Some("a"));
        assert_eq!(holder(Action::Release(on("b")), 299).as_deref(), Some("a"));
        assert_eq!(holder(Action::Take(on("b")), 300).as_deref(), Some("b"));
        assert_eq!(holder(Action::Release(on("b")), 301), None);
    }
}
