//! Moving and banning resources with location constraints, and clearing those constraints.

use std::collections::BTreeSet;

use cib_model::resource::{Kind, Resource};
use cib_model::{find, nodes, role};
use pacemaker_client::placement::{self, Placement};
use status::Whereabouts;
use xml::Document;

use super::forecast::{Forecast, settled};
use super::{ANY, ResourceReport, Roles, State, fence_device_deprecated, invalid, missing};
use crate::report::{common, plural, quoted_list, strings};
use crate::{Env, Error, Report, Reports, Wait, reports};

/// The most constraints that are tried as the cause of a refused move. Each costs a simulation.
const OBSTACLES_MAX: usize = 16;

reports! {
    pub enum MoveReport {
        InvalidLifetime { lifetime: String } =
            Other("'{lifetime}' is not a valid lifetime, use an ISO 8601 duration such as PT30M or P1D"),
        MoveInBundle { resource_id: String, bundle_id: String } = Other(
            "A bundled resource moves only with its bundle; move '{bundle_id}' instead"
        ),
        BanInBundle { resource_id: String, bundle_id: String } = Other(
            "A ban applies to a whole bundle; ban '{bundle_id}' instead of its resource '{resource_id}'"
        ),
        MoveInClone { resource_id: String, clone_id: String } =
            Other("to move clone resources you must use the clone id ({clone_id})"),
        MoveInPromotable { resource_id: String, promotable_id: String } =
            Other("to move promotable clone resources you must use the promotable clone id ({promotable_id})"),
        NotPromotable { resource_id: String, promotable_id: Option<String> } = Other(
            "when specifying --promoted you must use the promotable clone id{}",
            promotable_id.as_ref().map(|id| format!(" ({id})")).unwrap_or_default()
        ),
        StoppedAndNoNode { resource_id: String } =
            CannotBanResourceStoppedNoNodeSpecified("You must specify a node when moving/banning a stopped resource"),
        SeveralInstancesAndNoNode { resource_id: String, is_ban: bool, active: Vec<String>, promoted: Vec<String> } = Other(
            "resource '{resource_id}' has several active instances, so it cannot be {} without naming a \
             node",
            if *is_ban { "banned" } else { "moved" }
        ),
        SeveralInstances { resource_id: String } =
            Other("resource '{resource_id}' has several active instances, so it cannot be moved"),
        AlreadyThere { resource_id: String, node: String } = Other(
            "cannot move resource '{resource_id}'\ncrm_resource: Error performing operation: Requested \
             item already exists\nit is already running on node '{node}'"
        ),
        Banned { constraint_id: String, resource_id: String, node: String, promoted_only: bool } = Other(
            "Creating location constraint '{constraint_id}' with a score of -INFINITY for resource {resource_id} on {node}.\n\
             \tThe ban keeps {resource_id} from {} on {node}, even when no other node is available.\n\
             \tTo lift it, run 'pcs resource clear {resource_id} {node}'",
            if *promoted_only { "being promoted" } else { "running" }
        ),
        MayNotMove { resource_id: String } = ResourceMayOrMayNotMove(
            "A move constraint has been created and the resource '{resource_id}' may or may not move depending on other \
             configuration"
        ),
        Expires { end: String } = Other("Migration will take effect until: {end}"),
        Cleared { constraint_id: String } = Other("Removing constraint: {constraint_id}"),
        NotRunning { resource_id: String } = CannotMoveResourceNotRunning(
            "Resource '{resource_id}' is not running, so there is nothing to move"
        ),
        AffectsOthers { resource_id: String, affected_resources: Vec<String> } = Other(
            "Moving resource '{resource_id}' affects resource{}: {}",
            plural(affected_resources.len()),
            quoted_list(affected_resources)
        ),
        WouldNotMove { resource_id: String, constraint_ids: Vec<String> } = ResourceMoveNotAffectingResource(
            "Unable to move resource '{resource_id}' using a location constraint. Current location of the resource may be \
             affected by some other constraint.{}",
            if constraint_ids.is_empty() { String::new() } else { format!("\nThe move conflicts with: {}", quoted_list(constraint_ids)) }
        ),
        WouldNotStay { resource_id: String, others_affected: bool, move_constraint_left_in_cib: bool } =
            ResourceMoveAutocleanSimulationFailure(
                "Resource '{resource_id}'{} might move again once the temporary move constraint is \
                 deleted.{}",
                if *others_affected { " or other resources" } else { "" },
                if *move_constraint_left_in_cib { CONSTRAINT_LEFT } else { "" }
            ),
        ConstraintCreated { resource_id: String } =
            ResourceMoveConstraintCreated("Location constraint to move resource '{resource_id}' has been created"),
        ConstraintRemoved { resource_id: String } =
            ResourceMoveConstraintRemoved("Location constraint created to move resource '{resource_id}' has been removed"),
    }
}

const CONSTRAINT_LEFT: &str = " The constraint to move the resource has not been removed from configuration. When you delete it, resources \
             may move again.";

/// The time at which a move or ban ends.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expiry(String);

impl Expiry {
    /// The end of a lifetime that starts now: an ISO 8601 duration, or an interval such as `30min`.
    ///
    /// # Errors
    /// If the text is neither, or the duration is zero or too long.
    pub fn after(lifetime: &str) -> Result<Expiry, Error> {
        let end = placement::end_of_lifetime(lifetime, sys::clock::now_s());
        end.map(Expiry).ok_or_else(|| invalid(MoveReport::InvalidLifetime { lifetime: lifetime.into() }))
    }

    /// In ISO 8601 format.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The upstream program whose rules a request follows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Rules {
    /// Refuses a move to the resource's only node, a move for which it is unclear which instance is meant, resources inside
    /// clones and bundles, and unknown nodes.
    #[default]
    Pcs,
    /// Refuses only a move to the resource's only node, unless it is forced.
    CrmResource,
    /// Refuses none of these.
    Crm,
}

/// The request of [`move_with_constraint`] and [`ban`]. It has what the user has typed; what that means is decided here for
/// all front ends.
#[derive(Debug, Clone, Default)]
pub struct Move {
    pub id: String,
    /// Without a node, the resource is banned from the node on which it runs.
    pub node: Option<String>,
    pub promoted_only: bool,
    pub until: Option<Expiry>,
    /// A move to a node also bans the resource from the one on which it runs, so that even an infinite stickiness yields.
    pub is_forced: bool,
    pub rules: Rules,
    pub wait: Wait,
}

#[derive(Debug, Clone, Default)]
pub struct MoveAutoclean {
    pub id: String,
    pub node: Option<String>,
    pub promoted_only: bool,
    /// Refuse if any other resource would start, stop or change its role.
    pub strict: bool,
    /// The operation always waits, so [`Wait::No`] means no limit.
    pub wait: Wait,
}

#[derive(Debug, Clone, Default)]
pub struct Clear {
    /// `None` is meaningful only with `expired_only`, where it stands for all resources.
    pub id: Option<String>,
    pub node: Option<String>,
    /// With `expired_only`: only constraints on the promoted role.
    pub promoted_only: bool,
    pub expired_only: bool,
    /// With a node: the constraint of a move is removed even if it names another node.
    pub is_forced: bool,
    pub rules: Rules,
    pub wait: Wait,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verb {
    Move,
    Ban,
    Clear,
}

impl Move {
    fn check(&self, doc: &Document, verb: Verb) -> Reports {
        let is_strict = self.rules == Rules::Pcs;
        let mut reports = Reports::default();
        match Resource::find(doc, &self.id) {
            None => reports.push(missing(doc, &self.id, ANY)),
            Some(_) if !is_strict => {}
            Some(resource) => {
                reports.extend(resource.is_fence_device().then(fence_device_deprecated));
                reports.extend(check_target(resource, verb, self.promoted_only).map(Report::new));
            }
        }
        let unknown = self.node.as_ref().filter(|node| is_strict && !nodes::names(doc).contains(node));
        reports.extend(unknown.map(|node| common::unknown_node(doc, node)));
        reports
    }

    fn placement<'a>(&'a self, doc: &Document, node: &'a str) -> Placement<'a> {
        let role = self.promoted_only.then(|| role::for_cib("Promoted", role::new_names(doc)));
        Placement { resource: &self.id, node, role, until: self.until.as_ref().map(Expiry::as_str) }
    }

    /// The node that is meant if none is named.
    fn current_node(&self, doc: &Document, verb: Verb) -> Result<String, Report> {
        let roles = State::of(doc).active(&self.id);
        let places = Whereabouts { active: strings(roles.nodes()), promoted: strings(&roles.promoted) };
        if let Some(node) = places.meant() {
            return Ok(node.to_string());
        }
        let (resource_id, Whereabouts { active, promoted }) = (self.id.clone(), places);
        Err(Report::new(if active.is_empty() {
            MoveReport::StoppedAndNoNode { resource_id }
        } else {
            MoveReport::SeveralInstancesAndNoNode { resource_id, is_ban: verb == Verb::Ban, active, promoted }
        }))
    }

    /// Checks where the resource runs now, and returns the node from which the resource must be banned as well.
    fn check_source(
        &self,
        doc: &Document,
        state: &State,
        destination: &str,
    ) -> Result<Option<String>, Error> {
        let roles = state.active(&self.id);
        let is_strict = self.rules == Rules::Pcs;
        // Any instance of a clone may move; but once an instance is promoted, that one is meant.
        let by_role = self.promoted_only || ((is_strict || self.is_forced) && !roles.promoted.is_empty());
        let is_clone = Resource::find(doc, &self.id).is_some_and(|found| found.is(Kind::Clone));
        let nodes = match (by_role, is_strict) {
            (true, true) => roles.serving(),
            (true, false) => roles.promoted.iter().map(String::as_str).collect(),
            (false, _) => roles.nodes(),
        };
        let resource_id = self.id.clone();
        match *Vec::from_iter(nodes).as_slice() {
            [only] if self.is_forced => Ok((only != destination).then(|| only.to_string())),
            [only] if only == destination && self.rules != Rules::Crm => {
                Err(Error::failed(MoveReport::AlreadyThere { resource_id, node: only.into() }))
            }
            [_, _, ..] if is_strict && (by_role || !is_clone) => {
                Err(Error::failed(MoveReport::SeveralInstances { resource_id }))
            }
            _ => Ok(None),
        }
    }

    fn ban_from(&self, env: &mut Env<'_>, doc: &mut Document, node: &str) {
        let constraint_id = placement::ban(doc, &self.placement(doc, node));
        let (resource_id, promoted_only) = (self.id.clone(), self.promoted_only);
        env.warn(MoveReport::Banned { constraint_id, resource_id, node: node.into(), promoted_only });
    }
}

/// A resource inside a clone or bundle is placed through that clone or bundle.
fn check_target(resource: Resource<'_>, verb: Verb, promoted_only: bool) -> Option<MoveReport> {
    let wrapper = resource.wrapper();
    let (resource_id, outer) =
        (resource.id().to_string(), wrapper.map(Resource::id).unwrap_or_default().to_string());
    let in_promotable = wrapper.is_some_and(Resource::is_promotable);
    Some(match (verb, wrapper.map(Resource::kind)) {
        (Verb::Move, Some(Kind::Bundle)) => MoveReport::MoveInBundle { resource_id, bundle_id: outer },
        (Verb::Ban, Some(Kind::Bundle)) => MoveReport::BanInBundle { resource_id, bundle_id: outer },
        (Verb::Move, Some(_)) if !in_promotable => MoveReport::MoveInClone { resource_id, clone_id: outer },
        (Verb::Move, Some(_)) if !promoted_only => {
            MoveReport::MoveInPromotable { resource_id, promotable_id: outer }
        }
        _ if promoted_only && !resource.is_promotable() => {
            MoveReport::NotPromotable { resource_id, promotable_id: in_promotable.then_some(outer) }
        }
        _ => return None,
    })
}

/// Moves a resource with a constraint that stays until it is cleared or expires. Returns the node in the constraint.
///
/// # Errors
/// If validation fails, the change is refused, or the resource has not moved after the wait.
pub fn move_with_constraint(env: &mut Env<'_>, request: &Move) -> Result<String, Error> {
    constrain(env, request, Verb::Move)
}

/// Keeps a resource off a node. Returns that node.
///
/// # Errors
/// As [`move_with_constraint`].
pub fn ban(env: &mut Env<'_>, request: &Move) -> Result<String, Error> {
    constrain(env, request, Verb::Ban)
}

fn constrain(env: &mut Env<'_>, request: &Move, verb: Verb) -> Result<String, Error> {
    env.check_wait(request.wait)?;
    let (node, before) = env.change(|env, doc| {
        env.settle(request.check(doc, verb))?;
        let before =
            if request.wait == Wait::No { Roles::default() } else { State::of(doc).working(&request.id) };
        let node = request
            .node
            .clone()
            .map_or_else(|| request.current_node(doc, verb), Ok)
            .map_err(Error::Failed)?;
        if verb == Verb::Move && request.node.is_some() {
            let source = request.check_source(doc, &State::of(doc), &node)?;
            placement::bring(doc, &request.placement(doc, &node));
            if let Some(source) = source {
                request.ban_from(env, doc, &source);
            }
            if request.until.is_none() {
                env.warn(MoveReport::MayNotMove { resource_id: request.id.clone() });
            }
        } else {
            request.ban_from(env, doc, &node);
        }
        if let Some(Expiry(end)) = request.until.clone() {
            env.info(MoveReport::Expires { end });
        }
        Ok((node, before))
    })?;
    // A resource that was not running before is not expected to run now.
    wait_until(env, request.wait, &request.id, |after| {
        if verb == Verb::Move {
            return before.is_empty() || has_moved(&before, after, request.node.as_deref());
        }
        let places = if request.promoted_only { after.serving() } else { after.nodes() };
        !places.contains(node.as_str()) && (before.is_empty() || !after.serving().is_empty())
    })?;
    Ok(node)
}

/// Whether the resource serves somewhere else than before; on the destination, if there is one.
fn has_moved(before: &Roles, after: &Roles, destination: Option<&str>) -> bool {
    let places = after.serving();
    !places.is_empty() && destination.is_none_or(|node| places.contains(node)) && before != after
}

/// Waits and reports where the resource runs, as an error if that is not as expected.
fn wait_until(
    env: &mut Env<'_>,
    wait: Wait,
    id: &str,
    is_expected: impl FnOnce(&Roles) -> bool,
) -> Result<(), Error> {
    if wait == Wait::No {
        return Ok(());
    }
    env.wait(wait)?;
    let roles = State::of(&env.load()?).working(id);
    if !is_expected(&roles) {
        return Err(invalid(roles.report(id)));
    }
    env.info(roles.report(id));
    Ok(())
}

/// Removes the constraints that moves and bans have created.
///
/// # Errors
/// If validation fails or the change is refused.
pub fn clear(env: &mut Env<'_>, request: &Clear) -> Result<(), Error> {
    let Clear { promoted_only, expired_only, is_forced, rules, wait, .. } = *request;
    let (id, node) = (request.id.as_deref(), request.node.as_deref());
    env.check_wait(wait)?;
    let removed = env.change(|env, doc| {
        if let Some(id) = id {
            let target =
                Move { id: id.into(), node: request.node.clone(), promoted_only, rules, ..Move::default() };
            env.settle(target.check(doc, Verb::Clear))?;
        }
        Ok(match id {
            Some(id) if !expired_only => {
                let mut removed = placement::clear(doc, id, node);
                if is_forced {
                    removed.extend(placement::clear_preference(doc, id));
                }
                removed
            }
            _ => placement::clear_expired(doc, id, node, promoted_only, sys::clock::now_s()),
        })
    })?;
    removed.into_iter().for_each(|constraint_id| env.info(MoveReport::Cleared { constraint_id }));
    id.map_or(Ok(()), |id| wait_until(env, wait, id, |_| true))
}

/// Moves a resource in the running cluster, and removes the constraint again when it has arrived.
///
/// # Errors
/// If validation fails, or a simulation shows that the resource would not move or would move back. In that case nothing is
/// changed. If this shows only after the move, the constraint is kept.
pub fn move_autoclean(env: &mut Env<'_>, request: &MoveAutoclean) -> Result<(), Error> {
    env.need_live()?;
    let wait = if request.wait == Wait::No { Wait::Forever } else { request.wait };
    let (id, node) = (request.id.as_str(), request.node.as_deref());
    let before = env.load()?;
    let (plan, moved) = plan_move(env, &before, request)?;
    env.save(&before, &moved)?;
    env.info(MoveReport::ConstraintCreated { resource_id: id.into() });
    env.wait(wait)?;
    let arrived = env.load()?;

    // If the resource could not move, the constraint is useless. If it would move back, the user must decide.
    let roles = plan.roles(&arrived);
    if plan.is_done(&roles) && !plan.stays(&arrived, &roles)? {
        return Err(plan.would_not_stay(true));
    }
    env.change(|_, doc| {
        plan.remove_constraint(doc);
        Ok(())
    })?;
    env.info(MoveReport::ConstraintRemoved { resource_id: id.into() });
    wait_until(env, wait, id, |after| has_moved(&plan.from, after, node))
}

fn plan_move<'a>(
    env: &mut Env<'_>,
    before: &Document,
    request: &'a MoveAutoclean,
) -> Result<(TemporaryMove<'a>, Document), Error> {
    let (id, node) = (request.id.as_str(), request.node.as_deref());
    let step = Move {
        id: id.into(),
        node: request.node.clone(),
        promoted_only: request.promoted_only,
        ..Move::default()
    };
    env.settle(step.check(before, Verb::Move))?;
    let state = State::of(before);
    let from = check_movable(&state, id)?;
    let mut moved = before.clone();
    let constraint = match node {
        Some(node) => {
            step.check_source(before, &state, node)?;
            placement::bring(&mut moved, &step.placement(before, node))
        }
        None => placement::ban(&mut moved, &step.placement(before, &step.current_node(before, Verb::Move)?)),
    };
    let plan = TemporaryMove { request, constraint, from };
    plan.simulate(&moved)?;
    Ok((plan, moved))
}

/// Returns where the resource runs.
fn check_movable(state: &State, id: &str) -> Result<Roles, Error> {
    if !state.is_managed(id) {
        return Err(Error::failed(ResourceReport::Unmanaged { resource_id: id.into() }));
    }
    let roles = state.working(id);
    if roles.serving().is_empty() {
        return Err(Error::failed(MoveReport::NotRunning { resource_id: id.into() }));
    }
    Ok(roles)
}

struct TemporaryMove<'a> {
    request: &'a MoveAutoclean,
    /// The id of the constraint that moves the resource.
    constraint: String,
    from: Roles,
}

impl TemporaryMove<'_> {
    fn roles(&self, doc: &Document) -> Roles {
        State::of(doc).working(&self.request.id)
    }

    fn is_done(&self, roles: &Roles) -> bool {
        has_moved(&self.from, roles, self.request.node.as_deref())
    }

    fn remove_constraint(&self, doc: &mut Document) {
        let constraints = find::constraints(doc);
        if let Some(constraint) = doc.find_id(constraints, &self.constraint) {
            doc.remove(constraint);
        }
    }

    /// Whether the resource keeps the `roles` that it has in `doc` once the constraint is removed; in strict mode, all other resources too.
    fn stays(&self, doc: &Document, roles: &Roles) -> Result<bool, Error> {
        let mut released = doc.clone();
        self.remove_constraint(&mut released);
        if changing(&released)?.is_empty() {
            return Ok(true);
        }
        Ok(!self.request.strict && roles.serving() == self.roles(&settled(&released)?).serving())
    }

    fn simulate(&self, moved: &Document) -> Result<(), Error> {
        let resource_id = self.request.id.clone();
        if self.request.strict {
            let mut others = changing(moved)?;
            for own in Resource::find(moved, &resource_id).into_iter().flat_map(Resource::primitives) {
                others.remove(own.id());
            }
            if !others.is_empty() {
                return Err(Error::failed(MoveReport::AffectsOthers {
                    resource_id,
                    affected_resources: strings(others),
                }));
            }
        }
        let arrived = settled(moved)?;
        let roles = self.roles(&arrived);
        if !self.is_done(&roles) {
            let constraint_ids = self.obstacles(moved)?;
            return Err(Error::failed(MoveReport::WouldNotMove { resource_id, constraint_ids }));
        }
        // Agents update their promotion scores when roles change, so the result cannot be predicted for promoted resources.
        if self.from.promoted.is_empty() && !self.stays(&arrived, &roles)? {
            return Err(self.would_not_stay(false));
        }
        Ok(())
    }

    /// A minimal set of constraints without which the resource would move; empty if none is found.
    fn obstacles(&self, moved: &Document) -> Result<Vec<String>, Error> {
        let moves_without = |ids: &[String]| {
            let mut doc = moved.clone();
            let section = find::constraints(&mut doc);
            for id in ids {
                if let Some(constraint) = doc.find_id(section, id) {
                    doc.remove(constraint);
                }
            }
            settled(&doc).map(|doc| self.is_done(&self.roles(&doc)))
        };
        let mut ids = Forecast::of(moved)?.placement_constraints(&self.request.id);
        ids.retain(|id| *id != self.constraint);
        if ids.is_empty() || ids.len() > OBSTACLES_MAX || !moves_without(&ids)? {
            return Ok(Vec::new());
        }
        for index in (0..ids.len()).rev() {
            let id = ids.remove(index);
            if !moves_without(&ids)? {
                ids.insert(index, id);
            }
        }
        Ok(ids)
    }

    fn would_not_stay(&self, move_constraint_left_in_cib: bool) -> Error {
        let (resource_id, others_affected) = (self.request.id.clone(), self.request.strict);
        Error::failed(MoveReport::WouldNotStay { resource_id, others_affected, move_constraint_left_in_cib })
    }
}

/// The resources that the next transition starts, stops, promotes, demotes or migrates.
fn changing(doc: &Document) -> Result<BTreeSet<String>, Error> {
    Ok(Forecast::of(doc)?.state_changes().map(|action| action.resource.to_string()).collect())
}
