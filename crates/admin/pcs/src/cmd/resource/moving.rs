//! Moving: move, ban, clear.

use admin::{Report, Reports, Wait};
use cib_model::iso8601::Zone;
use cib_model::{find, nodes};
use pacemaker_client::placement::{self, Placement};
use simulate::sim;
use status::Whereabouts;
use xml::{Document, NodeId};

use super::forecast::Forecast;
use super::standing::Roles;
use super::{ANY, OPERATIONS, Standing, existing_or, is_promotable};
use crate::context::Context;
use crate::report::{Failure, Outcome};

/// What the words of a move say.
struct Request {
    resource: String,
    node: Option<String>,
    lifetime: Option<String>,
}

fn parse(words: &[String], verb: &str) -> Result<Request, Failure> {
    let Some((resource, rest)) = words.split_first() else {
        return Err(Failure::usage(format!("must specify a resource to {verb}")));
    };
    let mut request = Request { resource: resource.clone(), node: None, lifetime: None };
    for word in rest {
        if let Some(lifetime) = word.strip_prefix("lifetime=") {
            if request.lifetime.is_some() {
                return Err(Failure::USAGE);
            }
            // A bare number of units is a duration too: 1H stands for P1H.
            let full = lifetime.starts_with(|c: char| c.is_ascii_digit());
            request.lifetime = Some(if full { format!("P{lifetime}") } else { lifetime.to_string() });
        } else if request.node.is_none() {
            request.node = Some(word.clone());
        } else {
            return Err(Failure::USAGE);
        }
    }
    Ok(request)
}

/// What is to be done with constraints; the texts differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verb {
    Move,
    Ban,
    Clear,
}

/// Why a constraint cannot be about this resource: what is in a clone or a bundle goes where that is.
fn misplaced(doc: &Document, resource: NodeId, verb: Verb, promoted: bool) -> Option<Report> {
    let wrapper = find::wrapper(doc, resource);
    let outer = wrapper.and_then(|outer| doc.attr(outer, "id")).unwrap_or_default();
    let is_in = |kinds: &[&str]| wrapper.is_some_and(|outer| kinds.contains(&doc.name(outer)));
    let is_in_promotable = wrapper.is_some_and(|outer| is_promotable(doc, outer));
    let id = doc.attr(resource, "id").unwrap_or_default();
    let text = match verb {
        Verb::Move if is_in(&["bundle"]) => format!(
            "Resources cannot be moved out of their bundles. If you want to move a bundle, use the bundle id ({outer})"
        ),
        Verb::Ban if is_in(&["bundle"]) => format!(
            "Resource '{id}' is in a bundle and cannot be banned. If you want to ban the bundle, use the bundle id ({outer})"
        ),
        Verb::Move if is_in(&["clone", "master"]) && !is_in_promotable => {
            format!("to move clone resources you must use the clone id ({outer})")
        }
        Verb::Move if is_in_promotable && !promoted => {
            format!("to move promotable clone resources you must use the promotable clone id ({outer})")
        }
        _ if promoted && is_in_promotable => {
            format!("when specifying --promoted you must use the promotable clone id ({outer})")
        }
        _ if promoted && !is_promotable(doc, resource) => {
            "when specifying --promoted you must use the promotable clone id".to_string()
        }
        _ => return None,
    };
    Some(Report::new(text))
}

/// Checks resource and node against the configuration.
fn check(context: &mut Context<'_>, doc: &Document, request: &Request, verb: Verb) -> Outcome {
    let mut issues = Reports::default();
    if let Some(issue) = existing_or(doc, &request.resource, ANY) {
        issues.push(issue);
    }
    if let Some(resource) = find::resource(doc, &request.resource) {
        if find::is_stonith(doc.element(resource)) {
            issues.push(Report::new("This command does not accept stonith resource."));
        }
        issues.0.extend(misplaced(doc, resource, verb, promoted_only(context)));
    }
    if let Some(node) = &request.node
        && !nodes::names(doc).contains(node)
    {
        issues.push(crate::cmd::node::unknown_node(doc, node));
    }
    context.settle(issues)
}

/// End of a lifetime from now, as it is written.
fn until(lifetime: Option<&str>) -> Result<Option<String>, Failure> {
    let Some(text) = lifetime else { return Ok(None) };
    let end = placement::end_of_lifetime(text, jiff::Timestamp::now().as_second());
    end.map(Some).ok_or_else(|| {
        Failure::issue(Report::new(format!(
            "'{text}' is not a valid lifetime, use an ISO 8601 duration such as PT30M or P1D"
        )))
    })
}

/// Whether only the promoted role is meant; `--master` is its name of old.
fn promoted_only(context: &Context<'_>) -> bool {
    context.options.has("--promoted") || context.options.has("--master")
}

fn role(context: &Context<'_>, doc: &Document) -> Option<&'static str> {
    let name = if cib_model::role::new_names(doc) { "Promoted" } else { "Master" };
    promoted_only(context).then_some(name)
}

/// The node that is meant when none is named.
fn current_node(doc: &Document, resource: &str, verb: Verb) -> Result<String, Failure> {
    let roles = Standing::of(doc).active(resource);
    let active = roles.nodes().into_iter().map(str::to_string).collect();
    let places = Whereabouts { active, promoted: roles.promoted.into_iter().collect() };
    if let Some(node) = places.meant() {
        return Ok(node.to_string());
    }
    Err(Failure::issue(Report::new(if places.active.is_empty() {
        "You must specify a node when moving/banning a stopped resource".to_string()
    } else {
        let done = if verb == Verb::Ban { "banned" } else { "moved" };
        format!(
            "more than one instance of resource '{resource}' is running, thus the resource cannot be {done}, unless a \
             destination node is specified"
        )
    })))
}

/// Refuses to move a resource to where it is, and what is in several places. Of a clone any instance may come; once one
/// is promoted, that is meant.
fn ensure_elsewhere(doc: &Document, resource: &str, node: &str, promoted_only: bool) -> Outcome {
    let roles = Standing::of(doc).active(resource);
    let is_of_role = promoted_only || !roles.promoted.is_empty();
    let is_clone =
        find::resource(doc, resource).is_some_and(|found| matches!(doc.name(found), "clone" | "master"));
    match Vec::from_iter(if is_of_role { roles.serving() } else { roles.nodes() }).as_slice() {
        [only] if *only == node => Err(Failure::Error(format!(
            "cannot move resource '{resource}'\ncrm_resource: Error performing operation: Requested item already exists\n\
                 it is on node '{node}' already"
        ))),
        [_, _, ..] if is_of_role || !is_clone => Err(Failure::Error(format!(
            "more than one instance of resource '{resource}' is running, thus the resource cannot be moved"
        ))),
        _ => Ok(()),
    }
}

fn ban_warning(context: &mut Context<'_>, id: &str, resource: &str, node: &str) {
    let what = if promoted_only(context) { "being promoted" } else { "running" };
    context.warn(format!(
        "Creating location constraint '{id}' with a score of -INFINITY for resource {resource} on {node}.\n\
         \tThis will prevent {resource} from {what} on {node} until the constraint is removed.\n\
         \tThis will be the case even if {node} is the last node in the cluster"
    ));
}

/// Bans (or without a node to move to, bans from where it is).
fn constrain(context: &mut Context<'_>, request: &Request, banned: bool) -> Outcome {
    let wait = context.wait_limit()?;
    let end = until(request.lifetime.as_deref())?;
    let (mut left, mut before) = (None, Roles::default());
    let verb = if banned { Verb::Ban } else { Verb::Move };
    context.change(|context, doc| {
        check(context, doc, request, verb)?;
        if wait != Wait::No {
            before = Standing::of(doc).working(&request.resource);
        }
        let role = role(context, doc);
        let place = |node| Placement { resource: &request.resource, node, role, until: end.as_deref() };
        match (&request.node, banned) {
            (Some(node), false) => {
                let elsewhere = ensure_elsewhere(doc, &request.resource, node, role.is_some());
                context.plainly(elsewhere)?;
                placement::bring(doc, &place(node));
                if end.is_none() {
                    context.warn(format!(
                        "A move constraint has been created and the resource '{}' may or may not move depending on other \
                         configuration",
                        request.resource
                    ));
                }
            }
            (node, _) => {
                let node = match node {
                    Some(node) => node.clone(),
                    None => match current_node(doc, &request.resource, verb) {
                        Ok(node) => node,
                        Err(failure) => return context.plainly(Err(failure)),
                    },
                };
                let id = placement::ban(doc, &place(&node));
                ban_warning(context, &id, &request.resource, &node);
                left = Some(node);
            }
        }
        if let Some(end) = &end {
            context.info(format!("Migration will take effect until: {end}"));
        }
        Ok(())
    })?;
    let promoted_only = promoted_only(context);
    // Nobody expects it to run if it did not before.
    finish(context, wait, &request.resource, |after| match left.filter(|_| banned) {
        Some(left) => {
            let places = if promoted_only { after.serving() } else { after.nodes() };
            !places.contains(left.as_str()) && (before.is_empty() || !after.serving().is_empty())
        }
        None => before.is_empty() || has_moved(&before, after, request.node.as_deref()),
    })
}

/// Whether a resource is of use in another place than before: on that node, if one was named.
fn has_moved(before: &Roles, after: &Roles, to: Option<&str>) -> bool {
    let places = after.serving();
    !places.is_empty() && to.is_none_or(|to| places.contains(to)) && before != after
}

/// Waits if asked to, tells where the resource is, and fails unless that is what was wanted.
fn finish(
    context: &mut Context<'_>,
    wait: Wait,
    resource: &str,
    is_wanted: impl FnOnce(&Roles) -> bool,
) -> Outcome {
    if wait == Wait::No {
        return Ok(());
    }
    context.settle_wait(wait)?;
    let roles = Standing::of(&context.load()?).working(resource);
    if !is_wanted(&roles) {
        return Err(Failure::issue(Report::new(roles.text(resource))));
    }
    context.info(roles.text(resource));
    Ok(())
}

pub(super) fn ban(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request = parse(words, "ban")?;
    constrain(context, &request, true)
}

pub(super) fn move_with_constraint(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request = parse(words, "move")?;
    if context.options.wait().is_some() {
        context.deprecated(super::WAIT);
    }
    let limit = context.wait_limit().map(|_| ());
    context.plainly(limit)?;
    constrain(context, &request, false)
}

pub(super) fn clear(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::usage("must specify a resource to clear"));
    }
    let request = parse(words, "clear")?;
    let wait = context.wait_limit()?;
    let expired = context.options.has("--expired");
    let removed = context.change(|context, doc| {
        check(context, doc, &request, Verb::Clear)?;
        if expired {
            let (resource, node) = (Some(request.resource.as_str()), request.node.as_deref());
            return Ok(placement::clear_expired(
                doc,
                resource,
                node,
                promoted_only(context),
                sys::clock::now_s(),
            ));
        }
        Ok(placement::clear(doc, &request.resource, request.node.as_deref()))
    })?;
    for id in removed {
        context.info(format!("Removing constraint: {id}"));
    }
    finish(context, wait, &request.resource, |_| true)
}

/// Moves and removes the constraint again. With a lifetime, the constraint stays and ends by itself.
pub(super) fn move_resource(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request = parse(words, "move")?;
    if request.lifetime.is_some() {
        return constrain(context, &request, false);
    }
    if context.options.file().is_some() {
        return Err(Failure::unsupported(&["-f"], Some(crate::router::CHANGED)));
    }
    context.need_live()?;
    let wait = match context.wait_limit()? {
        Wait::No => Wait::Forever,
        other => other,
    };
    let before = context.load()?;
    check(context, &before, &request, Verb::Move)?;
    let resource = request.resource.as_str();
    let from = movable(&before, resource)?;
    let mut moved = before.clone();
    let role = role(context, &before);
    let place = |node| Placement { resource, node, role, until: None };
    let constraint = match &request.node {
        Some(node) => {
            ensure_elsewhere(&before, resource, node, role.is_some())?;
            placement::bring(&mut moved, &place(node))
        }
        None => placement::ban(&mut moved, &place(&current_node(&before, resource, Verb::Move)?)),
    };
    let journey = Journey {
        resource,
        to: request.node.as_deref(),
        constraint,
        from,
        is_strict: context.options.has("--strict"),
    };
    journey.try_out(&moved)?;
    context.save(&before, &moved)?;
    context.info(format!("Location constraint to move resource '{resource}' has been created"));
    context.settle_wait(wait)?;
    let arrived = context.load()?;
    // Where it could not go, the constraint is of no use. Where it would not stay, only the user can choose.
    if journey.is_done(&arrived) && !journey.stays(&arrived)? {
        return Err(journey.would_return(true));
    }
    context.change(|_, doc| {
        journey.release(doc);
        Ok(())
    })?;
    context.info(format!("Location constraint created to move resource '{resource}' has been removed"));
    finish(context, wait, resource, |after| has_moved(&journey.from, after, journey.to))
}

/// A move that leaves no constraint behind.
struct Journey<'a> {
    resource: &'a str,
    to: Option<&'a str>,
    /// Id of the constraint that moves it.
    constraint: String,
    from: Roles,
    /// Other resources must not notice.
    is_strict: bool,
}

impl Journey<'_> {
    /// Whether this state is what was asked for.
    fn is_done(&self, doc: &Document) -> bool {
        has_moved(&self.from, &Standing::of(doc).working(self.resource), self.to)
    }

    fn release(&self, doc: &mut Document) {
        let constraints = find::constraints(doc);
        if let Some(own) = doc.find_id(constraints, &self.constraint) {
            doc.remove(own);
        }
    }

    /// Whether the resource stays where it is now when the constraint goes; if strict, everything else as well.
    fn stays(&self, doc: &Document) -> Result<bool, Failure> {
        let mut released = doc.clone();
        self.release(&mut released);
        if self.is_strict {
            return Ok(touched(&released)?.is_empty());
        }
        let now = Standing::of(doc).working(self.resource);
        let later = Standing::of(&settled(&released)?).working(self.resource);
        Ok(now.serving() == later.serving())
    }

    /// Refuses what would not come to a good end, before anything is changed.
    fn try_out(&self, moved: &Document) -> Outcome {
        let resource = self.resource;
        if self.is_strict {
            let own = find::resource(moved, resource)
                .map(|own| find::primitives_in(moved, own))
                .unwrap_or_default();
            let is_own = |id: &String| own.iter().any(|own| moved.attr(*own, "id") == Some(id));
            let others: Vec<String> = touched(moved)?.into_iter().filter(|id| !is_own(id)).collect();
            if !others.is_empty() {
                let noun = if others.len() == 1 { "resource" } else { "resources" };
                let list = admin::report::quoted_list(&others);
                return Err(Failure::Error(format!("Moving resource '{resource}' affects {noun}: {list}")));
            }
        }
        let arrived = settled(moved)?;
        if !self.is_done(&arrived) {
            return Err(Failure::Error(format!(
                "Unable to move resource '{resource}' using a location constraint. Current location of the resource \
                 may be affected by some other constraint."
            )));
        }
        // Agents say anew who is fit to be promoted when roles change: that can only be seen afterwards.
        if self.from.promoted.is_empty() && !self.stays(&arrived)? {
            return Err(self.would_return(false));
        }
        Ok(())
    }

    fn would_return(&self, is_constraint_left: bool) -> Failure {
        let resource = self.resource;
        let others = if self.is_strict { " or other resources" } else { "" };
        let left = if is_constraint_left {
            " The constraint to move the resource has not been removed from configuration. Consider removing it manually. \
             Be aware that removing the constraint may cause resources to move to other nodes."
        } else {
            ""
        };
        Failure::Error(format!(
            "Unable to ensure that moved resource '{resource}'{others} will stay on the same node after a constraint used \
             for moving it is removed.{left}"
        ))
    }
}

/// Resources that the cluster would start, stop or give another role now.
fn touched(doc: &Document) -> Result<Vec<String>, Failure> {
    let forecast = Forecast::of(doc)?;
    let noticed = forecast.actions().filter(|action| OPERATIONS.contains(&action.operation));
    let all: std::collections::BTreeSet<String> = noticed.map(|action| action.resource.to_string()).collect();
    Ok(all.into_iter().collect())
}

/// Where a resource is that can be moved from there.
fn movable(doc: &Document, resource: &str) -> Result<Roles, Failure> {
    let standing = Standing::of(doc);
    if !standing.is_managed(resource) {
        return Err(Failure::Error(format!("'{resource}' is unmanaged")));
    }
    let roles = standing.working(resource);
    if roles.serving().is_empty() {
        return Err(Failure::Error(format!(
            "It is not possible to move resource '{resource}' as it is not running at the moment"
        )));
    }
    Ok(roles)
}

/// The configuration and state once the cluster has done all that it would do now.
fn settled(cib: &Document) -> Result<Document, Failure> {
    let zone = Zone::Local(sys::clock::utc_offset_s);
    let request = sim::Request {
        now_s: sys::clock::now_s(),
        zone,
        process: true,
        simulate: true,
        sanitized: true,
        quiet: true,
        ..sim::Request::default()
    };
    let run = sim::run(cib, &request);
    let output = run.ok().and_then(|run| run.output);
    output.map(|doc| (*doc).clone()).ok_or_else(|| Failure::error("the move could not be tried beforehand"))
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, dummy, run};

    #[test]
    fn bans_and_lifetimes() {
        let doc = cib(&dummy("A"));
        let (doc, _) = run(&doc, "resource ban A nodo1.example.com").unwrap();
        assert!(doc.to_text().contains("cli-ban-A-on-nodo1.example.com"));
        let (doc, messages) = run(&doc, "resource clear A").unwrap();
        assert!(!doc.to_text().contains("cli-ban"));
        assert_eq!(messages.len(), 1);
        let (doc, _) = run(&doc, "resource move A nodo2.example.com lifetime=PT10S").unwrap();
        assert!(doc.to_text().contains("cli-prefer-lifetime-end-A"));
        for wrong in [
            "resource ban A nodo9",
            "resource ban B nodo1.example.com",
            "resource ban A nodo1.example.com lifetime=soon",
            "resource move A",
            "resource move",
            "resource ban A",
        ] {
            assert!(run(&doc, wrong).is_err(), "{wrong}");
        }
    }
}
