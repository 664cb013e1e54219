//! Runs a plan. Fencing is enabled last, after everything that it relies on has been seen to work. If a step fails, the earlier
//! ones are undone.

use std::time::{Duration, Instant};

use admin::cluster::conf::{self, Nameless};
use admin::cluster::{self, Component, Target};
use admin::procedure::{self, attempt, without};
use admin::quorum::device::{self, DeviceOptions};
use admin::remote::{self, Body};
use admin::sbd::timeouts::MAX_START_DELAY_S;
use admin::{
    Code, Env, Error, Force, ForceFlag, Report, Severity, Wait, defaults, host, property, qdevice, reports,
    resource, sbd,
};
use cib_model::nvset::{self, SetKind};
use cib_model::vip::WITHOUT_QUORUM;
use cib_model::{Pairs, find};
use scheduler::{ClusterState, Settings};
use status::fencing_delay::FencingDelay;
use status::protection::Ports;

use super::choices::gap_once_enabled;
use super::step::header_options;
use super::survey::{self, DiskContent};
use super::{Method, Plan, Step};

/// How long a node may take to join, and the cluster to settle afterwards.
const SETTLE: Wait = Wait::Seconds(300);
/// How long the nodes get to report that their watchdogs do not fit the new properties.
const OBJECTION_TIME: Duration = Duration::from_secs(2);
/// How long the cluster may take to report every node as fenceable.
const PROTECTION_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

reports! {
    enum ApplyReport {
        Risk { risk: String } = Other("{risk}"),
        DiskDiffers { path: String, node: String } = Other("{node} does not see the disk that was formatted at {path}"),
        Unprotected { reason: String } = Other("{reason}"),
        Undone = Other("Fencing was not set up. The cluster is running with its previous fencing settings"),
        NotUndone = Other("Fencing was not set up, and not all changes could be undone"),
        Done = Other("Fencing is set up. To test it: relevo protect --test NODE"),
    }
}

/// Runs a plan after confirmation. Returns false if the user declines.
///
/// # Errors
/// If there is no confirmation, or a step fails.
pub fn apply(env: &mut Env<'_>, plan: &Plan) -> Result<bool, Error> {
    if !env.confirm(ApplyReport::Risk { risk: plan.risk() })? {
        return Ok(false);
    }
    // The confirmation covers the steps, but overrides none of their checks.
    env.force = Force::flags([ForceFlag::Confirm]);
    env.request_timeout_s += MAX_START_DELAY_S;
    let before = env.load()?;
    if let Err(begun) = procedure::run(env, &plan.steps, |env, step| run(env, plan, step), require_protection)
    {
        let is_undone = undo(env, begun, &before);
        let report = Report::new(if is_undone { ApplyReport::Undone } else { ApplyReport::NotUndone });
        return Err(Error::Failed(report.try_next("relevo doctor")));
    }
    env.info(ApplyReport::Done);
    Ok(true)
}

fn run(env: &mut Env<'_>, plan: &Plan, step: &Step) -> Result<(), Error> {
    match step {
        Step::WaitForAll => set_wait_for_all(env, ""),
        Step::ResetTimeouts(options) => set_totem(env, options.iter().map(|(name, _)| (*name, ""))),
        Step::StartWitness(name) => {
            let hosts = host::find_all(env.paths, std::slice::from_ref(name))?;
            let replies =
                remote::query(env, &hosts, &format!("remote/{}", qdevice::ENSURE_CALL), &Body::None)?;
            replies.into_values().try_for_each(|reply| reply.map(drop).map_err(|error| error.report().into()))
        }
        Step::FormatDisk { path, timeouts } => {
            sbd::local::initialize_devices(env, std::slice::from_ref(path), &header_options(*timeouts))?;
            require_same_disk(env, path)
        }
        Step::AddQuorumDevice(options) => device::add(env, qdevice::MODEL, options),
        Step::UpdateQuorumDevice(options) => {
            device::update(env, options).and_then(|()| device::await_vote(env))
        }
        Step::EnableSbd(request) => without(
            env,
            |report| report.code() == Code::ClusterRestartRequiredToApplyChanges,
            |env| sbd::enable(env, request),
        ),
        Step::Restart(node) => {
            let target = Target::Nodes(vec![node.clone()]);
            cluster::stop(env, &target, Component::Both)?;
            start(env, &target)
        }
        Step::StopAll => cluster::stop(env, &Target::All, Component::Both),
        Step::StartAll => start(env, &Target::All),
        Step::CreateDiskDevice { id, disks, msgwait_s } => {
            sbd::fencing::create_device(env, id, disks, *msgwait_s, SETTLE)
        }
        Step::DelayFencing(delay) => {
            // The general remarks about defaults and meta attributes do not concern these settings.
            without(env, |report| report.severity != Severity::Error, |env| set_delay(env, delay))
        }
        Step::RequireFencing(ids) => set_requires(env, ids, ""),
        Step::SetProperties(pairs) => {
            require_working(env, plan.method)?;
            // The old names are the ones that every version of Pacemaker knows.
            without(env, |report| report.severity == Severity::Deprecation, |env| property::set(env, pairs))
        }
    }
}

fn set_delay(env: &mut Env<'_>, delay: &FencingDelay) -> Result<(), Error> {
    if !delay.properties.is_empty() {
        property::set(env, &delay.properties)?;
    }
    if let Some(id) = &delay.defaults_set {
        defaults::update_set(env, defaults::Section::Resources, id, &delay.resource_defaults)?;
    } else if !delay.resource_defaults.is_empty() {
        defaults::update(env, defaults::Section::Resources, &delay.resource_defaults)?;
    }
    for id in &delay.devices {
        let request = resource::Update {
            id: id.clone(),
            parameters: delay.device_parameters.clone(),
            meta: delay.device_meta.clone(),
            ..Default::default()
        };
        resource::update(env, &request)?;
    }

    // A device restarts when its parameters change.
    env.wait(SETTLE)
}

fn set_totem<'a>(env: &mut Env<'_>, options: impl Iterator<Item = (&'a str, &'a str)>) -> Result<(), Error> {
    let totem = Pairs(options.map(|(name, value)| (name.into(), value.into())).collect());
    cluster::update_config(env, &cluster::ConfigUpdate { totem, ..Default::default() })
}

fn set_wait_for_all(env: &mut Env<'_>, value: &str) -> Result<(), Error> {
    let mut conf = conf::read(env.paths)?;
    conf.ensure("quorum").set("wait_for_all", value);
    let hosts = conf::hosts(env, &conf, Nameless::Refused)?;
    conf::distribute(env, &conf, &hosts)
}

fn set_requires(env: &mut Env<'_>, ids: &[String], value: &str) -> Result<(), Error> {
    env.change(|_, cib| {
        for id in ids {
            if let Some(primitive) = find::resource(cib, id) {
                nvset::update(cib, primitive, SetKind::Meta, &[(WITHOUT_QUORUM.0, value)]);
            }
        }
        Ok(())
    })
}

fn start(env: &mut Env<'_>, target: &Target) -> Result<(), Error> {
    env.store.expect_restart();
    cluster::start(env, target, SETTLE)?;
    env.wait(SETTLE)
}

/// Only the identity in the new header proves that the path leads to the same disk on every node.
fn require_same_disk(env: &mut Env<'_>, path: &str) -> Result<(), Error> {
    let hosts = conf::hosts(env, &conf::read(env.paths)?, Nameless::Refused)?;
    let own = sbd::local::header(path).map(DiskContent::Sbd);
    let uuid = own.as_ref().and_then(DiskContent::uuid);
    let is_same = |content: &Option<DiskContent>| {
        uuid.is_some() && content.as_ref().and_then(DiskContent::uuid) == uuid
    };
    match survey::of_hosts(env, &hosts, Some(path))?
        .into_iter()
        .find(|(_, survey)| !is_same(&survey.named_disk))
    {
        Some((node, _)) => Err(Error::failed(ApplyReport::DiskDiffers { path: path.into(), node })),
        None => Ok(()),
    }
}

/// Waits until the cluster itself reports every node as fenceable.
fn require_protection(env: &mut Env<'_>) -> Result<(), Error> {
    env.wait(SETTLE)?;
    // A node says nothing if its watchdog fits, so there is no event to wait for.
    std::thread::sleep(OBJECTION_TIME);
    let deadline = Instant::now() + PROTECTION_TIMEOUT;
    loop {
        let found = status::protection(&ClusterState::read(env.load()?, &Settings::default()));
        let Some((verdict, remedy)) = found.and_then(|found| Some((found.verdict, found.remedy?))) else {
            return Ok(());
        };
        if Instant::now() > deadline {
            let report = Report::new(ApplyReport::Unprotected { reason: verdict.to_string() });
            return Err(Error::Failed(report.try_next(remedy.to_string())));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Checks what the method relies on.
fn require_working(env: &mut Env<'_>, method: Method) -> Result<(), Error> {
    if method != Method::Devices {
        sbd::fencing::require_working(env)?;
    }
    // Watchdog fencing has no device, and begins with the property that is about to be set.
    match gap_once_enabled(&env.load()?, &Ports::new()).filter(|_| method != Method::Watchdog) {
        Some(verdict) => Err(Error::failed(ApplyReport::Unprotected { reason: verdict.to_string() })),
        None => Ok(()),
    }
}

/// Gives these properties the values that they have in an earlier CIB.
fn restore_properties(env: &mut Env<'_>, pairs: &Pairs, before: &xml::Document) -> Result<(), Error> {
    let (now, mut old) = (env.load()?, Pairs::default());
    for (name, _) in pairs.iter() {
        let [was, is] = [before, &now].map(|cib| cib_model::properties::configured(cib, name));
        if was != is {
            old.set(name, was.unwrap_or_default());
        }
    }
    if old.is_empty() {
        return Ok(());
    }
    without(env, |report| report.severity != Severity::Error, |env| property::set(env, &old))
}

/// Undoes the steps that were begun. A formatted disk and the service on the witness stay, since they affect nothing.
fn undo(env: &mut Env<'_>, begun: &[Step], before: &xml::Document) -> bool {
    env.force = Force::flags([ForceFlag::Force, ForceFlag::SkipOffline]);
    let has = |test: fn(&Step) -> bool| begun.iter().any(test);
    let mut is_undone = true;
    for step in begun.iter().rev() {
        if let Step::SetProperties(pairs) = step {
            is_undone &= attempt(env, |env| restore_properties(env, pairs, before));
        }
        if let Step::ResetTimeouts(options) = step
            && is_undone
        {
            is_undone = attempt(env, |env| set_totem(env, options.iter().copied()));
        }
        if let Step::RequireFencing(ids) = step
            && is_undone
        {
            is_undone = attempt(env, |env| set_requires(env, ids, WITHOUT_QUORUM.1));
        }
        if let Step::DelayFencing(delay) = step {
            is_undone &= attempt(env, |env| set_delay(env, &delay.reverted()));
        }
        if let Step::CreateDiskDevice { id, .. } = step {
            let request = resource::Delete { ids: vec![id.clone()], ..Default::default() };
            let exists = env.load().is_ok_and(|cib| cib_model::id::exists(&cib, id));
            is_undone &= !exists || attempt(env, |env| resource::delete(env, &request));
        }
    }
    if is_undone && has(|step| *step == Step::WaitForAll) {
        is_undone = attempt(env, |env| set_wait_for_all(env, "0"));
    }
    let has_enabled = has(|step| matches!(step, Step::EnableSbd(_)));
    if has_enabled {
        is_undone &= attempt(env, sbd::disable);
    }
    // sbd runs until Corosync stops. The last node comes first, because it may be down.
    let restarted = begun.iter().rev().filter_map(|step| match step {
        Step::Restart(node) => Some(Target::Nodes(vec![node.clone()])),
        Step::StopAll => Some(Target::All),
        _ => None,
    });
    for target in restarted {
        let is_stopped = !has_enabled || attempt(env, |env| cluster::stop(env, &target, Component::Both));
        // While a node is down, stopping another one would stop the resources too.
        if !attempt(env, |env| start(env, &target)) {
            return false;
        }
        is_undone &= is_stopped;
    }
    // A node on which sbd still runs depends on the device's vote.
    if is_undone && has(|step| matches!(step, Step::AddQuorumDevice(_))) {
        let exists = conf::read(env.paths).is_ok_and(|conf| conf.quorum_device().is_some());
        is_undone = !exists || attempt(env, device::remove);
    }
    if is_undone && has(|step| matches!(step, Step::UpdateQuorumDevice(_))) {
        let mut defaults = DeviceOptions::default();
        defaults.generic.0.extend(["timeout", "sync_timeout"].map(|name| (name.into(), String::new())));
        is_undone = attempt(env, |env| device::update(env, &defaults));
    }
    is_undone
}
