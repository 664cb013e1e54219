//! Applies a configuration file: the plan, its checks, and the commit. [`crm_lang::declared`] has the meaning of the file.

mod effects;

use std::collections::{HashMap, HashSet};

use cib_model::nvset;
use cib_model::resource::Resource;
use crm_lang::Kind;
use crm_lang::declared::{self, Action, Applied, Difference, Source};
pub use effects::Effects;
use event_log::Mask;
use simulate::writers::Writer;
use snapshot::health::Level;
use sys::signal::{SIGHUP, SIGINT, SIGTERM, SignalFd};
use wording::block;
use xml::Document;

use crate::maintenance::View;
use admin::agent::Library;
use admin::resource::{SelfValidationReport, State, fencing_left, self_validation};
use admin::validation::Finding;
use admin::{Env, Error, Report, Reports, reports, verify};

reports! {
    pub enum ApplyReport {
        Mistake { line: Option<usize>, reason: String } =
            Other("{}{reason}", line.map(|line| format!("line {line}: ")).unwrap_or_default()),
        Unset { variables: Vec<String> } =
            Other("These variables are not set, so the stored secrets stay: {}", variables.join(", ")),
        Unmanaged { resource_id: String } =
            Other("{resource_id} cannot be stopped for its deletion, because it is unmanaged or in maintenance mode"),
        Confirm = Other("This changes the configuration as shown"),
        Outdated { objects: Vec<String> } =
            Other("{} changed after the plan was made, so the file was not applied; run the command again", objects.join(", ")),
        OtherEffects { effects: Vec<String> } = Other(
            "the cluster changed after the plan was made, so the file was not applied; it would now have these effects too: {}",
            effects.join("; ")
        ),
        Stopping { resources: Vec<String> } = Other("Stopping {}", resources.join(", ")),
        StillActive { resources: Vec<String> } =
            Other("the file was not applied, because these resources have not stopped: {}", resources.join(", ")),
        Stalled { change: String } = Other("{change}"),
        Interrupted = Other("the file was not applied, because the command was interrupted"),
        WaitInterrupted = Other("the wait was interrupted"),
        Unverified { reason: String } = Other(
            "the file was applied, but the cluster has not reached the planned state: {reason}. See 'relevo why', and apply \
             a corrected file or the former one"
        ),
        Restored = Other("The resources to be deleted have their former target roles again."),
        LeftDisabled { resources: Vec<String> } =
            Other("The resources to be deleted stay disabled. To start them: pcs resource enable {}", resources.join(" ")),
    }
}

#[derive(Debug)]
pub struct Plan {
    pub differences: Vec<Difference>,
    /// What the cluster would do; `None` without differences.
    pub effects: Option<Effects>,
    /// What stays although the file does not define it.
    pub staying: Vec<String>,
    /// The resources that are disabled before the commit.
    to_stop: Vec<String>,
}

/// The result of a commit.
#[derive(Debug, Default)]
pub struct Committed {
    /// The level and its summary; `None` for a CIB file.
    pub health: Option<(Level, String)>,
    /// Why the cluster is not as planned, although the file was applied.
    pub failure: Option<Error>,
}

/// Compares a file with the configuration. `inspect` gives the findings that its second CIB has and its first has not.
///
/// # Errors
/// If the file has a mistake, or cannot be applied safely.
pub fn plan(
    env: &mut Env<'_>,
    source: Source<'_>,
    inspect: fn(&Document, &Document) -> Vec<Finding>,
) -> Result<Plan, Error> {
    let before = env.load()?;
    let applied = evaluate(&before, source)?;
    if !applied.unset.is_empty() {
        env.warn(ApplyReport::Unset { variables: applied.unset.iter().cloned().collect() });
    }
    if applied.differences.is_empty() {
        return Ok(Plan {
            differences: Vec::new(),
            effects: None,
            staying: applied.staying,
            to_stop: Vec::new(),
        });
    }

    env.settle(schema_faults(&applied))?;
    env.settle(admin::validation::masked_secrets(&before, &applied.doc))?;
    let mut reports = Reports::default();
    let mut findings = inspect(&before, &applied.doc);
    if env.force.has(admin::ForceFlag::Force) || findings.iter().all(|it| !it.is_error) {
        findings.extend(agent_findings(env, &before, &applied.doc));
    }
    for finding in findings {
        let mistake = ApplyReport::Mistake {
            line: applied.lines.get(&finding.object).copied(),
            reason: Mask::of(&applied.doc).apply(&finding.text),
        };
        reports.push(if finding.is_error { Report::forceable(mistake) } else { Report::warning(mistake) });
    }
    reports.0.extend(scheduler_messages(&before, &applied.doc));

    let deleted = deleted(&before, &applied.differences);
    if !admin::resource::fencing_left_without_sbd(&applied.doc).0.is_empty() {
        reports.0.extend(fencing_left(env, &before, &deleted));
    }

    let mut to_stop = Vec::new();
    if env.store.is_live() {
        reports.0.extend(unknown_nodes(&before, &applied));
        to_stop = stops(&before, &applied, &mut reports);
    }
    env.settle(reports)?;

    let steps = Steps { source, differences: &applied.differences, to_stop: &to_stop };
    let effects = Some(Effects::predict(env, before, &steps)?);
    Ok(Plan { differences: applied.differences, effects, staying: applied.staying, to_stop })
}

/// What the agents say about their new parameters. As in pcs, these are warnings, because an agent may look for something that
/// exists only where the resource runs.
fn agent_findings(env: &Env<'_>, before: &Document, after: &Document) -> Vec<Finding> {
    let library = Library::new(&env.paths.agents);
    let mut known = HashMap::new();
    let mut findings = Vec::new();
    for (id, (agent, parameters)) in simulate::what_if::redefined(before, after, &verify::scheduler_options())
    {
        let Ok(metadata) = known.entry(agent.to_string()).or_insert_with(|| library.metadata(&agent)) else {
            continue;
        };
        for report in self_validation::validate(env, metadata, &id, None, &parameters, false).0 {
            if let Some(SelfValidationReport::Output { .. }) = report.kind() {
                findings.push(Finding {
                    object: id.clone(),
                    text: format!("{id}: {report}"),
                    is_error: false,
                });
            }
        }
    }
    findings
}

fn evaluate(cib: &Document, source: Source<'_>) -> Result<Applied, Error> {
    declared::apply(cib, source).map_err(|error| {
        Error::failed(match error {
            crm_lang::Error::AtLine { line, error } => {
                ApplyReport::Mistake { line: Some(line), reason: error.to_string() }
            }
            other => ApplyReport::Mistake { line: None, reason: other.to_string() },
        })
    })
}

fn schema_faults(applied: &Applied) -> Reports {
    let mut reports = Reports::default();
    for fault in cib::schema::validate(&applied.doc).err().unwrap_or_default() {
        // A container precedes its members, so the last match is the innermost object.
        let objects = crm_lang::objects(&applied.doc);
        let owner =
            objects.iter().rfind(|it| fault.place.starts_with(&applied.doc.xpath_of(it.element.id())));
        let line = owner.and_then(|owner| applied.lines.get(owner.name())).copied();
        reports.push(Report::new(ApplyReport::Mistake { line, reason: fault.to_string() }));
    }
    reports
}

/// The scheduler's new errors. It runs the rest of such a configuration, so they are warnings here.
fn scheduler_messages(before: &Document, after: &Document) -> Vec<Report> {
    let errors = |cib: &Document| -> Vec<String> {
        // In the status, a deleted clone would look like one resource that is active on several nodes.
        let schedule = scheduler::schedule(cib::without_status(cib.clone()), &verify::scheduler_options());
        let messages = schedule.iter().flat_map(scheduler::Schedule::messages);
        messages.filter(|it| it.level == scheduler::Level::Error).map(|it| it.text.to_string()).collect()
    };

    let mut found = errors(after);
    if !found.is_empty() {
        let known = errors(before);
        found.retain(|text| !known.contains(text));
    }
    found.into_iter().map(|reason| Report::warning(ApplyReport::Mistake { line: None, reason })).collect()
}

/// The cluster would try to fence a node that exists only in the file.
fn unknown_nodes(before: &Document, applied: &Applied) -> Vec<Report> {
    let known = cib_model::nodes::members(before);
    let members =
        cib_model::nodes::all(&applied.doc).filter(|node| !node.is_remote()).filter_map(|node| node.name());
    let report = |name: &str| {
        let reason =
            format!("{name} is not a node of this cluster; correct the name, or use 'pcs cluster node add'");
        Report::new(ApplyReport::Mistake { line: applied.lines.get(name).copied(), reason })
    };
    members.filter(|name| !known.iter().any(|it| it == name)).map(report).collect()
}

/// The deleted primitives and bundles. The members of a deleted group or clone may stay.
fn deleted<'d>(cib: &'d Document, differences: &[Difference]) -> Vec<Resource<'d>> {
    let is_meant =
        |it: &&Difference| it.action == Action::Delete && matches!(it.kind, Kind::Primitive | Kind::Bundle);
    let ids: HashSet<&str> = differences.iter().filter(is_meant).map(|it| it.name.as_str()).collect();
    Resource::all(cib).filter(|resource| ids.contains(resource.id())).collect()
}

/// A fence device leaves nothing running, and must stay usable until its successor is configured.
fn stoppable(resources: &[Resource<'_>]) -> Vec<String> {
    resources.iter().filter(|it| !it.is_fence_device()).map(|it| it.id().to_string()).collect()
}

/// The resources that must have stopped before the commit.
fn stopped_first(cib: &Document, after: &Document, differences: &[Difference]) -> Vec<String> {
    without_writers(cib, after, deleted(cib, differences))
}

/// Those of the deleted resources that must have stopped before `after` is committed.
///
/// The cluster stops the writer of an attribute after the commit instead, as a removed resource. Otherwise the rules that
/// are deleted with it would still apply when the attribute disappears, and would stop their services.
pub(crate) fn without_writers(
    cib: &Document,
    after: &Document,
    mut resources: Vec<Resource<'_>>,
) -> Vec<String> {
    let read = |cib: &Document| scheduler::ClusterState::read(cib.clone(), &verify::scheduler_options());
    if !resources.is_empty() && read(after).config.options.stop_removed_resources {
        let state = read(cib);
        let writers = state.config.resources.indices().filter(|it| Writer::of(&state, *it, None).is_some());
        let writers: HashSet<&str> = writers.map(|it| state.resource(it).configured_id().as_str()).collect();
        resources.retain(|it| !writers.contains(it.id()));
    }
    stoppable(&resources)
}

pub(crate) fn active(state: &State, ids: &[String]) -> Vec<String> {
    ids.iter().filter(|id| !state.active(id).is_empty() || state.is_stopping(id)).cloned().collect()
}

fn stops(cib: &Document, applied: &Applied, reports: &mut Reports) -> Vec<String> {
    let state = State::of(cib);
    let all = stoppable(&deleted(cib, &applied.differences));
    for resource_id in active(&state, &all).into_iter().filter(|id| !state.is_managed(id)) {
        reports.push(Report::new(ApplyReport::Unmanaged { resource_id }));
    }

    // Inactive resources are disabled too, because one of them might start when another has stopped.
    let ids = stopped_first(cib, &applied.doc, &applied.differences);
    if active(&state, &ids).is_empty() { Vec::new() } else { ids }
}

pub(crate) fn disable(cib: &mut Document, ids: &[String]) {
    let chosen = Resource::all(cib).filter(|resource| ids.iter().any(|id| id == resource.id()));
    let nodes: Vec<_> = chosen.map(Resource::node).collect();
    nvset::set_meta_of_all(cib, nodes, "target-role", "Stopped");
}

/// Asks for confirmation, stops the resources to be deleted, commits the file, and verifies the result. Returns `None` if
/// there is nothing to change.
///
/// # Errors
/// If an affected object has changed since the plan, or a resource does not stop within `timeout_s`.
pub fn commit(
    env: &mut Env<'_>,
    source: Source<'_>,
    plan: &Plan,
    timeout_s: u64,
) -> Result<Option<Committed>, Error> {
    let Some(effects) = &plan.effects else { return Ok(None) };
    let steps = Steps { source, differences: &plan.differences, to_stop: &plan.to_stop };
    if !env.force.has(admin::ForceFlag::Confirm) {
        if !env.confirm(ApplyReport::Confirm)? {
            return Err(Error::Reported);
        }
        require_planned_effects(env, &steps, effects)?;
    }

    // After the first stop, an abrupt end would leave services down that only depend on a deleted resource.
    let mut signals = None;
    if !plan.to_stop.is_empty() {
        signals = SignalFd::unless_ignored(&[SIGINT, SIGHUP, SIGTERM]).ok();
    }
    steps.run(env, timeout_s, signals.as_ref())?;
    if !env.store.is_live() {
        return Ok(Some(Committed::default()));
    }

    // The exit reason of an agent may quote a secret.
    let cib = env.load()?;
    let shown = |text: String| Mask::of(&cib).apply(&text);

    let outcome = effects.verify(env, timeout_s, signals.as_ref());
    let failure = outcome
        .as_ref()
        .err()
        .map(|error| Error::failed(ApplyReport::Unverified { reason: shown(error.to_string()) }));
    let health = outcome.or_else(|_| View::load(env).map(|view| view.health)).ok();
    Ok(Some(Committed { health: health.map(|it| (it.level, shown(block::health_summary(&it)))), failure }))
}

/// What a commit does to the cluster.
struct Steps<'a> {
    source: Source<'a>,
    differences: &'a [Difference],
    to_stop: &'a [String],
}

impl Steps<'_> {
    fn run(&self, env: &mut Env<'_>, timeout_s: u64, signals: Option<&SignalFd>) -> Result<(), Error> {
        let Steps { source, differences, to_stop } = *self;
        if to_stop.is_empty() {
            return write(env, source, differences, &FormerRoles::default());
        }

        let (roles, expected) = env.change(|env, cib| {
            as_planned(cib, source, differences)?;
            env.info(ApplyReport::Stopping { resources: to_stop.to_vec() });
            let roles = FormerRoles::of(cib, to_stop);
            disable(cib, to_stop);
            let expected = evaluate(&roles.restored_in(cib), source)?.differences;
            Ok((roles, expected))
        })?;

        let outcome =
            await_stops(env, timeout_s, signals).and_then(|()| write(env, source, &expected, &roles));
        if outcome.is_err() {
            let restored = env.change(|_, cib| {
                *cib = roles.restored_in(cib);
                Ok(())
            });
            match restored {
                Ok(()) => env.info(ApplyReport::Restored),
                Err(_) => env.warn(ApplyReport::LeftDisabled { resources: to_stop.to_vec() }),
            }
        }
        outcome
    }
}

/// While the question was open, a new constraint or a failover may have made the same changes affect other services.
fn require_planned_effects(env: &mut Env<'_>, steps: &Steps<'_>, shown: &Effects) -> Result<(), Error> {
    let cib = env.load()?;
    let outlook = Effects::predict(env, cib, steps)?.outlook;

    let is_planned = |change| shown.outlook.found.changes.contains(change);
    let effects: Vec<String> =
        outlook.found.changes.iter().filter(|it| !is_planned(it)).map(ToString::to_string).collect();
    if effects.is_empty() { Ok(()) } else { Err(Error::failed(ApplyReport::OtherEffects { effects })) }
}

/// The timeout is no error here, because other actions may keep the cluster busy. The commit checks what is still active.
fn await_stops(env: &mut Env<'_>, timeout_s: u64, signals: Option<&SignalFd>) -> Result<(), Error> {
    let require_no_signal = || match signals.and_then(SignalFd::next_signal) {
        Some(_) => Err(Error::failed(ApplyReport::Interrupted)),
        None => Ok(()),
    };
    crate::idle::wait(env, timeout_s, require_no_signal).map(drop)
}

/// What [`disable`] overwrites, by resource: the target role in its first set of meta attributes, or an empty text.
#[derive(Default)]
pub(crate) struct FormerRoles(HashMap<String, String>);

impl FormerRoles {
    pub(crate) fn of(cib: &Document, ids: &[String]) -> FormerRoles {
        let mut roles = HashMap::new();
        for resource in Resource::all(cib).filter(|it| ids.iter().any(|id| id == it.id())) {
            let first = nvset::sets(resource.element(), nvset::SetKind::Meta).next();
            let role = first.and_then(|set| set.pair("target-role")?.value());
            roles.insert(resource.id().into(), role.unwrap_or_default().into());
        }
        FormerRoles(roles)
    }

    pub(crate) fn restored_in(&self, cib: &Document) -> Document {
        let mut restored = cib.clone();
        let roles: Vec<_> =
            Resource::all(&restored).filter_map(|it| Some((it.node(), self.0.get(it.id())?))).collect();
        for (node, role) in roles {
            nvset::set_meta(&mut restored, node, "target-role", role);
        }
        restored
    }
}

fn write(
    env: &mut Env<'_>,
    source: Source<'_>,
    expected: &[Difference],
    roles: &FormerRoles,
) -> Result<(), Error> {
    env.change(|env, cib| {
        // A primitive that outlives its bundle would otherwise inherit this command's stop, as if an operator had ordered it.
        let after = as_planned(&roles.restored_in(cib), source, expected)?;

        let deleted = stopped_first(cib, &after, expected);
        if env.store.is_live() && !deleted.is_empty() {
            let resources = active(&State::of(cib), &deleted);
            if !resources.is_empty() {
                return Err(Error::failed(ApplyReport::StillActive { resources }));
            }
        }

        *cib = after;
        Ok(())
    })
}

/// The result of applying the file to the present CIB, if that makes exactly the changes which the user has seen.
fn as_planned(cib: &Document, source: Source<'_>, expected: &[Difference]) -> Result<Document, Error> {
    let applied = evaluate(cib, source)?;
    let found = &applied.differences;
    let added = found.iter().filter(|it| !expected.contains(it));
    let missing = expected.iter().filter(|it| !found.contains(it));

    let mut objects: Vec<String> = added.chain(missing).map(|it| it.name.clone()).collect();
    objects.sort();
    objects.dedup();
    if objects.is_empty() { Ok(applied.doc) } else { Err(Error::failed(ApplyReport::Outdated { objects })) }
}
