//! `crm_resource --move`, `--ban` and `--clear`.

use admin::client_store::ClientFailure;
use admin::resource::{self, Clear, Expiry, Move, MoveReport, Rules};
use base::ExitCode;
use cib_model::resource::{Kind, Resource};
use pacemaker_client::placement;
use scheduler::ClusterState;

use super::{connection, find, named_node, open, other_failure, refuse_instance};
use crate::options::Parsed;
use crate::output::is_xml;
use crate::{err, out, session};

fn expiry(parsed: &Parsed) -> Result<Option<Expiry>, ExitCode> {
    let Some(text) = parsed.value("lifetime") else { return Ok(None) };
    let Ok(end) = Expiry::after(text) else {
        err(&format!("crm_resource: Invalid duration specified: {text}"));
        err("Give an ISO 8601 duration, such as PT30M for 30 minutes or P1D for one day");
        return Err(session::failed(ExitCode::INVALID_PARAM));
    };
    if !parsed.has("quiet") {
        out(&format!("Migration will take effect until: {}", end.as_str()));
    }
    Ok(Some(end))
}

fn is_promoted(parsed: &Parsed) -> bool {
    parsed.has("promoted") || parsed.has("master")
}

pub(super) fn place(parsed: &Parsed, id: &str, is_ban: bool) -> Result<(), ExitCode> {
    let (mut store, before) = open()?;
    refuse_instance(&before, id)?;
    find(&before, id)?;

    // A constraint on a role that the resource never has would move nothing.
    let may_be_promoted = Resource::find(&before, id)
        .map(Resource::outermost)
        .is_some_and(|top| top.is_promotable() || top.is(Kind::Bundle));
    let ignores_role = !is_ban && is_promoted(parsed) && !may_be_promoted;
    if ignores_role {
        err(&format!("crm_resource: --promoted has no effect, because {id} is not promotable"));
    }

    let request = Move {
        id: id.into(),
        node: named_node(&session::cluster(&before), parsed)?,
        promoted_only: is_promoted(parsed) && !ignores_role,
        until: expiry(parsed)?,
        is_forced: parsed.has("force"),
        rules: Rules::CrmResource,
        ..Move::default()
    };
    let operation = if is_ban { resource::ban } else { resource::move_with_constraint };
    let (_, reports) = store.run(|env| operation(env, &request)).map_err(|failure| not_moved(id, failure))?;
    for report in reports.iter().filter(|_| !is_xml() && !parsed.has("quiet")) {
        if let Some(MoveReport::Banned { constraint_id, node, promoted_only, .. }) = report.kind() {
            let what = if *promoted_only { "being promoted" } else { "running" };
            out(&format!(
                "WARNING: Creating rsc_location constraint '{constraint_id}' with a score of -INFINITY for resource {id} \
                 on {node}.\n\tThe ban keeps {id} from {what} on {node}, even when no other node is available.\n\
                 \tTo lift it, run 'crm_resource --clear -r {id} -N {node}'"
            ));
        }
    }
    // Upstream removes the constraints of an earlier move in a separate update.
    let is_replacing =
        request.node.is_some() && !is_ban && !placement::clear(&mut before.clone(), id, None).is_empty();
    super::attribute::bump_epoch(&mut store.cib, usize::from(is_replacing)).map_err(connection)
}

fn not_moved(id: &str, failure: ClientFailure) -> ExitCode {
    let ClientFailure::Report(report) = &failure else { return other_failure(failure) };
    let (active, promoted) = match report.kind() {
        Some(MoveReport::AlreadyThere { .. }) => {
            err("crm_resource: Error performing operation: Requested item already exists");
            return ExitCode::EXISTS;
        }
        Some(MoveReport::StoppedAndNoNode { .. }) => (0, 0),
        Some(MoveReport::SeveralInstancesAndNoNode { active, promoted, .. }) => {
            (active.len(), promoted.len())
        }
        _ => return other_failure(failure),
    };
    let of_which = if promoted == 0 { String::new() } else { format!(" (promoted in {promoted})") };
    err(&format!(
        "crm_resource: Resource '{id}' not moved: active in {active} locations{of_which}.\n\
         Use --ban with --node to keep it off one node."
    ));
    if promoted > 0 {
        err("Add --promoted to ban only the promoted role there.");
    }
    ExitCode::USAGE
}

pub(super) fn clear(parsed: &Parsed, id: Option<&str>) -> Result<(), ExitCode> {
    let (mut store, doc) = open()?;
    if let Some(id) = id {
        refuse_instance(&doc, id)?;
        find(&doc, id)?;
    }
    let request = Clear {
        id: id.map(str::to_string),
        node: named_node(&ClusterState::read(doc.clone(), &session::options()), parsed)?,
        promoted_only: parsed.has("expired") && is_promoted(parsed),
        expired_only: parsed.has("expired"),
        is_forced: parsed.has("force"),
        rules: Rules::CrmResource,
        ..Clear::default()
    };
    let ((), reports) = store.run(|env| resource::clear(env, &request)).map_err(other_failure)?;
    reports
        .iter()
        .filter_map(|report| report.kind::<MoveReport>())
        .for_each(|cleared| out(&cleared.to_string()));
    Ok(())
}
