//! What the web UI must know about fencing before and after an operation.

use admin::resource::State;
use admin::store::StoreError;
use admin::{Env, Error, Report};
use cib_model::resource::Resource;
use procedures::protect;
use scheduler::ClusterState;
use status::protection::{Ports, Verdict};
use web::panel::FencingOffer;
use web::{Language, WebReport};
use xml::Document;

/// How long the choice of fencing waits for a device to start. It must leave time for the rest of a preview.
const DEVICE_START_TIMEOUT_S: u64 = 10;

/// The choice of fencing. A device's start is its test, so a device that has just been entered is awaited.
pub(super) fn offer(
    env: &mut Env<'_>,
    request: &protect::Request,
    language: Language,
) -> Result<FencingOffer, Error> {
    let mut starting = Vec::new();
    if !stopped_devices(&env.load()?).is_empty() {
        match env.store.wait_idle(Some(DEVICE_START_TIMEOUT_S)) {
            Err(StoreError::Timeout) => starting = stopped_devices(&env.load()?),
            outcome => outcome?,
        }
    }

    // No device is offered while one is starting, and waiting for its ports too would exceed the time for a preview.
    let proposal = if starting.is_empty() {
        protect::propose(env, request)?
    } else {
        protect::propose_with(env, request, |_| Ports::new())?
    };
    Ok(FencingOffer::new(language, &proposal, &starting))
}

/// The fence devices that are enabled, but do not run.
fn stopped_devices(cib: &Document) -> Vec<String> {
    let state = State::of(cib);
    let devices = Resource::all(cib).filter(|it| it.is_fence_device() && !it.is_disabled());
    devices.map(Resource::id).filter(|id| state.working(id).is_empty()).map(str::to_string).collect()
}

/// Warns if fencing is enabled but cannot reach a node, such as one that has just been added.
pub(super) fn warn_of_gap(env: &mut Env<'_>) {
    // The operation has succeeded even if this host no longer has the CIB. The overview reports the gap too.
    let Ok(cib) = env.load() else { return };
    let verdict = status::protection(&ClusterState::read(cib, &Default::default())).map(|it| it.verdict);
    if let Some(verdict @ (Verdict::Unfenceable { .. } | Verdict::Misconfigured(_))) = verdict {
        env.report(Report::warning(WebReport::fencing_gap(&verdict)));
    }
}
