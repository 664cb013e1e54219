//! Actions on resources: moving, restarting, waiting.

use std::time::{Duration, Instant};

use base::ExitCode;
use pacemaker_client::placement::{self, Placement};
use pacemaker_client::{Error, Place};
use scheduler::{Cluster, RscIx, Variant};
use status::Whereabouts;
use xml::{Document, Element, NodeId};

use super::{find, named_node, refuse_instance, time_limit, unpacked};
use crate::options::Parsed;
use crate::output::is_xml;
use crate::session;
use crate::{err, out};

pub(super) fn connection(error: Error) -> ExitCode {
    match &error {
        Error::Place(text) | Error::TrialCopy(text) => err(&format!("crm_resource: {text}")),
        other => {
            err(&format!("crm_resource: could not connect to the cluster manager: {}", other.explained()))
        }
    }
    session::failed(error.exit())
}

/// End of a lifetime from now.
fn until(parsed: &Parsed) -> Result<Option<String>, ExitCode> {
    let Some(text) = parsed.value("lifetime") else { return Ok(None) };
    match placement::end_of_lifetime(text, jiff::Timestamp::now().as_second()) {
        Some(end) => {
            if !parsed.has("quiet") {
                out(&format!("Migration will take effect until: {end}"));
            }
            Ok(Some(end))
        }
        None => {
            err(&format!("crm_resource: Invalid duration specified: {text}"));
            err(
                "Please refer to https://en.wikipedia.org/wiki/ISO_8601#Durations for examples of valid durations",
            );
            Err(session::failed(ExitCode(2)))
        }
    }
}

/// What the options say about a move.
struct Move<'a> {
    id: &'a str,
    promoted: bool,
    end: Option<String>,
    is_quiet: bool,
}

impl Move<'_> {
    fn to<'a>(&'a self, node: &'a str) -> Placement<'a> {
        Placement {
            resource: self.id,
            node,
            role: self.promoted.then_some("Promoted"),
            until: self.end.as_deref(),
        }
    }

    fn ban(&self, doc: &mut Document, node: &str) {
        let id = self.id;
        let constraint = placement::ban(doc, &self.to(node));
        if !is_xml() && !self.is_quiet {
            let what = if self.promoted { "being promoted" } else { "running" };
            out(&format!(
                "WARNING: Creating rsc_location constraint '{constraint}' with a score of -INFINITY for resource {id} \
                 on {node}.\n\tThis will prevent {id} from {what} on {node} until the constraint is removed using \
                 the clear option or by editing the CIB with an appropriate tool.\n\tThis will be the case even if \
                 {node} is the last node in the cluster"
            ));
        }
    }
}

pub(super) fn place(parsed: &Parsed, id: &str, banned: bool) -> Result<(), ExitCode> {
    let (mut cib, before) = session::load_cib("crm_resource")?;
    refuse_instance(&before, id)?;
    find(&before, id)?;
    let cluster = session::cluster(&before);
    let places = Whereabouts::of(&cluster, id);
    let node = named_node(&cluster, parsed)?;
    let mut after = before.clone();
    let end = until(parsed)?;
    let step = Move {
        id,
        promoted: parsed.has("promoted") || parsed.has("master"),
        end,
        is_quiet: parsed.has("quiet"),
    };
    match node.as_deref() {
        Some(node) if banned => step.ban(&mut after, node),
        None => step.ban(&mut after, meant(&places, id)?),
        Some(node) => {
            let from = places.nodes(step.promoted);
            let is_there = from.len() == 1 && from.iter().any(|n| n == node);
            let force = parsed.has("force");
            if is_there && !force {
                err("crm_resource: Error performing operation: Requested item already exists");
                return Err(ExitCode::EXISTS);
            }
            placement::bring(&mut after, &step.to(node));
            if let ([one], true, false) = (from, force, is_there) {
                step.ban(&mut after, one);
            }
        }
    }
    cib.apply(&before, &after).map_err(connection)?;
    // Constraints of an earlier move go in a step of their own there.
    let moves = node.is_some() && !banned;
    let had_some = !placement::clear(&mut before.clone(), id, None).is_empty();
    super::attribute::count(&mut cib, usize::from(moves && had_some)).map_err(connection)
}

/// The node to move a resource away from when the user names none.
fn meant<'a>(places: &'a Whereabouts, id: &str) -> Result<&'a str, ExitCode> {
    places.meant().ok_or_else(|| {
        let promoted = match places.promoted.len() {
            0 => String::new(),
            count => format!(" (promoted in {count})"),
        };
        err(&format!(
            "crm_resource: Resource '{id}' not moved: active in {} locations{promoted}.\n\
             To prevent '{id}' from running on a specific location, specify a node.",
            places.active.len()
        ));
        if !places.promoted.is_empty() {
            err(&format!(
                "To prevent '{id}' from being promoted at a specific location, specify a node and the --promoted option."
            ));
        }
        ExitCode::USAGE
    })
}

pub(super) fn clear(parsed: &Parsed, id: Option<&str>) -> Result<(), ExitCode> {
    let (mut cib, before) = session::load_cib("crm_resource")?;
    if let Some(id) = id {
        refuse_instance(&before, id)?;
        find(&before, id)?;
    }
    let node = named_node(&Cluster::unpack(&before, &session::options()), parsed)?;
    let mut after = before.clone();
    let removed = match id {
        Some(id) if !parsed.has("expired") => placement::clear(&mut after, id, node.as_deref()),
        _ => placement::clear_expired(&mut after, id, node.as_deref(), false, sys::clock::now_s()),
    };
    cib.apply(&before, &after).map_err(connection)?;
    removed.iter().for_each(|id| out(&format!("Removing constraint: {id}")));
    Ok(())
}

/// How often to look whether the cluster has settled.
const POLL: Duration = Duration::from_millis(50);
/// How many looks in a row must find it at rest.
const POLLS: u32 = 6;
/// Longest wait unless the user says otherwise.
const WAIT_LIMIT: Duration = Duration::from_secs(60 * 60);

fn deadline(parsed: &Parsed) -> Result<Instant, ExitCode> {
    Ok(Instant::now() + time_limit(parsed)?.unwrap_or(WAIT_LIMIT))
}

pub(super) fn wait(parsed: &Parsed) -> Result<(), ExitCode> {
    let deadline = deadline(parsed)?;
    if !Place::chosen(None).map_err(connection)?.is_live() {
        // Nothing is under way in a copy of the configuration.
        return Ok(());
    }
    settle(deadline)
}

fn settle(deadline: Instant) -> Result<(), ExitCode> {
    let mut controller = session::controller("crm_resource").map_err(connection)?;
    let mut quiet = 0;
    loop {
        std::thread::sleep(POLL);
        let idle = controller.ping(None).map_err(connection)?.state == "S_IDLE";
        quiet = if idle { quiet + 1 } else { 0 };
        if quiet >= POLLS {
            return Ok(());
        }
        if Instant::now() >= deadline {
            return Err(session::failed(ExitCode::TIMEOUT));
        }
    }
}

pub(super) fn restart(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let deadline = deadline(parsed)?;
    let place = Place::chosen(None).map_err(connection)?;
    place.must_be_live("a restart needs the running cluster").map_err(connection)?;
    let (_, doc) = session::load_cib("crm_resource")?;
    refuse_instance(&doc, id)?;
    let node = find(&doc, id)?;
    let cluster = session::cluster(&doc);
    let on = named_node(&cluster, parsed)?;
    let on = on.as_deref();
    let (running, here) = (active(&cluster, id, None)?, active(&cluster, id, on)?);
    if here == 0 {
        let place = on.map_or_else(|| "anywhere".to_string(), |node| format!("on {node}"));
        err(&format!("crm_resource: {id} is not running {place} and so cannot be restarted"));
        return Err(session::failed(ExitCode::NOSUCH));
    }
    // The instances of a clone on other nodes go on.
    let top = cluster.top_of(unpacked(&cluster, id)?, true);
    let is_on_nodes = matches!(cluster.rscs[top].variant, Variant::Clone | Variant::Bundle);
    let instance = on.filter(|_| is_on_nodes).map(|node| (cluster.rscs[top].id.to_string(), node));
    let old = role_pair(&doc, node).and_then(|p| doc.attr(p, "value")).map(str::to_string);
    match &instance {
        Some((top, node)) => keep_off(top, node, true)?,
        None => {
            out(&format!(
                "Set '{id}' option: id={id}-meta_attributes-target-role set={id}-meta_attributes name=target-role \
                 value=stopped"
            ));
            set_role(id, Some("Stopped"))?;
        }
    }
    out(&format!("Waiting for 1 resources to stop:\n * {id}"));
    let stopped = settle(deadline).and_then(|()| {
        let (_, doc) = session::load_cib("crm_resource")?;
        complete("shutdown", id, active(&session::cluster(&doc), id, on)?)
    });
    match &instance {
        Some((top, node)) => keep_off(top, node, false)?,
        None => {
            out(&format!("Deleted '{id}' option: id={id}-meta_attributes-target-role name=target-role"));
            set_role(id, old.as_deref())?;
        }
    }
    stopped?;
    out(&format!("Waiting for 1 resources to start again:\n * {id}"));
    settle(deadline)?;
    let (_, doc) = session::load_cib("crm_resource")?;
    complete("restart", id, running.saturating_sub(active(&session::cluster(&doc), id, None)?))
}

/// The cluster is at rest; what remains will not come by waiting.
fn complete(what: &str, id: &str, remaining: usize) -> Result<(), ExitCode> {
    if remaining == 0 {
        return Ok(());
    }
    err(&format!("Could not complete {what} of {id}, {remaining} resources remaining"));
    err(&format!("Next: crm_resource --why -r {id}; crm_mon -1rf"));
    Err(session::failed(ExitCode::TIMEOUT))
}

/// In how many places the parts of a resource are active, on one node or on all.
fn active(cluster: &Cluster, id: &str, on: Option<&str>) -> Result<usize, ExitCode> {
    fn count(cluster: &Cluster, rsc: RscIx, on: Option<&str>) -> usize {
        let found = &cluster.rscs[rsc];
        let bundled = found.bundle.iter().flat_map(|bundle| bundle.replicas.iter().map(|r| r.container));
        let parts: Vec<RscIx> = found.children.iter().copied().chain(bundled).collect();
        if !parts.is_empty() {
            return parts.into_iter().map(|part| count(cluster, part, on)).sum();
        }
        let nodes =
            found.active_nodes.iter().filter(|node| on.is_none_or(|on| on == cluster.node_name(**node)));
        nodes.count()
    }
    let rsc = unpacked(cluster, id)?;
    // A part of a clone is meant with all its instances.
    let top = cluster.top_of(rsc, true);
    let rsc = if cluster.rscs[top].variant == Variant::Clone { top } else { rsc };
    Ok(count(cluster, rsc, on))
}

/// Keeps a clone off a node, or lets it back there.
fn keep_off(id: &str, node: &str, is_kept: bool) -> Result<(), ExitCode> {
    let (mut cib, before) = session::load_cib("crm_resource")?;
    let mut after = before.clone();
    if is_kept {
        placement::ban(&mut after, &Placement { resource: id, node, role: None, until: None });
    } else {
        // Nothing but that: what the user prefers stays.
        let own = format!("cli-ban-{id}-on-{node}");
        let all = before.root_element().path(&["configuration", "constraints"]);
        let found = all.into_iter().flat_map(Element::children).find(|c| c.attr("id") == Some(&own));
        found.into_iter().for_each(|constraint| after.remove(constraint.id()));
    }
    cib.apply(&before, &after).map_err(connection)
}

fn role_pair(doc: &Document, node: NodeId) -> Option<NodeId> {
    let set = doc.child(node, "meta_attributes")?;
    doc.element(set).children().find(|p| p.attr("name") == Some("target-role")).map(|p| p.id())
}

fn set_role(id: &str, role: Option<&str>) -> Result<(), ExitCode> {
    let (mut cib, before) = session::load_cib("crm_resource")?;
    let node = find(&before, id)?;
    let mut after = before.clone();
    match (role_pair(&before, node), role) {
        (Some(pair), Some(role)) => after.set_attr(pair, "value", role),
        (Some(pair), None) => after.remove(pair),
        (None, None) => {}
        (None, Some(role)) => {
            let set = match after.child(node, "meta_attributes") {
                Some(set) => set,
                None => {
                    let set = after.append_with(
                        node,
                        "meta_attributes",
                        &[("id", &format!("{id}-meta_attributes"))],
                    );
                    let first = after.element(node).children().find(|c| c.id() != set).map(|c| c.id());
                    after.move_to(set, node, first);
                    set
                }
            };
            let pair_id = format!("{id}-meta_attributes-target-role");
            after.append_with(set, "nvpair", &[("id", &pair_id), ("name", "target-role"), ("value", role)]);
        }
    }
    cib.apply(&before, &after).map_err(connection)
}
