//! `pcs cluster rename` and `pcs cluster node rename-corosync`: another name for the cluster or for one of its nodes, given to
//! the engines while all of them stand still.

use admin::remote::{Body, Host};
use admin::{Report, Reports};
use cib_model::{find, nvset};
use pacemaker_client::{Cib, Place};
use serde_json::Value;

use super::conf::check_name;
use super::members::nodes;
use super::push::{self, Nameless, Skip, When};
use super::setup::remote_text;
use crate::cmd::host::{call_all, timeout};
use crate::cmd::quorum;
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};

/// Whoever names a file does not expect a change on all nodes.
pub(crate) fn refuse_files(context: &Context<'_>) -> Outcome {
    match ["--corosync_conf", "-f"].into_iter().find(|name| context.options.has(name)) {
        Some(option) => Err(Failure::unsupported(&[option], None)),
        None => Ok(()),
    }
}

/// Gives the cluster another name.
pub(super) fn cluster(context: &mut Context<'_>, words: &[String]) -> Outcome {
    refuse_files(context)?;
    let [name] = words else { return Err(Failure::USAGE) };
    let mut issues = Reports::default();
    check_name(name, &mut issues);
    context.settle(issues)?;
    let mut conf = quorum::read(context)?;
    warn_of_locks(context);
    let all = push::hosts(context, &conf, Nameless::Refused)?;
    let online = push::online(context, &all, Skip::Failing)?;
    push::ensure_stopped(context, &online)?;
    // The manager takes the new name from the engine at its next start, unless it has one.
    forget_everywhere(context, &online)?;
    conf.ensure("totem").set("cluster_name", name);
    push::distribute(context, &conf, &online)
}

/// File systems and lock managers keep the cluster's name on shared disks.
fn warn_of_locks(context: &mut Context<'_>) {
    let Ok(doc) = pacemaker_client::read_document(&context.paths.cib_dir.join("cib.xml")) else { return };
    let all = find::all(&doc);
    let is = |provider: &str, kind: &str| {
        let (provider, kind) = (provider.to_string(), kind.to_string());
        move |resource: &&xml::Element<'_>| {
            resource.attr("provider") == Some(&provider) && resource.attr("type") == Some(&kind)
        }
    };
    if all.iter().any(|resource| is("pacemaker", "controld")(&resource)) {
        context.warn(
            "The DLM cluster name in the shared volume groups metadata must be updated to reflect the name of the cluster \
             so that the volume groups can start",
        );
    }
    let is_gfs2 = |resource: &&xml::Element<'_>| {
        nvset::value(**resource, "instance_attributes", "fstype") == Some("gfs2")
    };
    if all.iter().filter(is("heartbeat", "Filesystem")).any(|resource| is_gfs2(&resource)) {
        context.warn(
            "The lock table name on each GFS2 filesystem must be updated to reflect the name of the cluster so that the \
             filesystems can be mounted",
        );
    }
}

fn forget_everywhere(context: &mut Context<'_>, hosts: &[Host]) -> Outcome {
    context.info("Removing CIB cluster name property on nodes...");
    let body = Body::Text("application/json", "{}".into());
    let limit = timeout(context);
    let mut has_failed = false;
    call_all(
        context,
        hosts,
        "api/v1/cluster-property-remove-name/v1",
        &body,
        limit,
        |context, name, reply| {
            let text = match reply {
                Ok(text) => text,
                Err(error) => {
                    has_failed = true;
                    return context.message(Message::Error(remote_text(error)));
                }
            };
            let answer: Value = serde_json::from_str(text).unwrap_or_default();
            let reports = answer.get("report_list").and_then(Value::as_array).into_iter().flatten();
            let errors = reports.filter(|report| report.pointer("/severity/level") == Some(&"ERROR".into()));
            let why: Vec<&str> = errors
                .filter_map(|report| report.pointer("/message/message").and_then(Value::as_str))
                .collect();
            match answer.get("status").and_then(Value::as_str) {
            Some("success") => context.info(format!("{name}: Succeeded")),
            // A daemon of pcs 0.11 cannot do it.
            Some("unknown_cmd") => context.warn(format!(
                "{name}: its pcsd is too old to remove the old name from the CIB; once the cluster runs: pcs property unset \
                 cluster-name"
            )),
            _ => {
                has_failed = true;
                let why = if why.is_empty() { "Invalid format of response".into() } else { why.join("; ") };
                context.message(Message::Error(format!("{name}: CIB cluster name property removal failed: {why}")));
            }
        }
        },
    )?;
    if has_failed {
        return Err(Failure::error(
            "the cluster keeps its name: the old one could not be removed everywhere",
        ));
    }
    Ok(())
}

/// Takes the cluster's name out of the stored configuration here: the manager writes it anew when it starts.
pub(crate) fn forget_name(context: &mut Context<'_>, _: &[String]) -> Outcome {
    if context.store.is_live() && context.local_node().is_ok() {
        return Err(Failure::error("Pacemaker is running"));
    }
    let place = match context.store.place() {
        Place::Live => Place::File(context.paths.cib_dir.join("cib.xml")),
        place => place,
    };
    if place.path().is_none_or(|path| !path.exists()) {
        return Ok(());
    }
    let failed = |error: pacemaker_client::Error| {
        Failure::Error(format!("CIB cluster name property removal failed: {}", error.explained()))
    };
    let mut cib = Cib::open("pcs", &place).map_err(failed)?;
    let before = cib.query(None, 0).map_err(failed)?;
    let mut after = before.clone();
    let options = before.root_element().path(&["configuration", "crm_config"]);
    let pairs = options.into_iter().flat_map(|options| options.descendants());
    let names = pairs.filter(|pair| pair.name() == "nvpair" && pair.attr("name") == Some("cluster-name"));
    let names: Vec<xml::NodeId> = names.map(xml::Element::id).collect();
    if names.is_empty() {
        return Ok(());
    }
    names.into_iter().for_each(|pair| after.remove(pair));
    admin::daemon_calls::change_stored(&mut cib, &before, &after).map_err(failed)
}

/// Gives a node another name in corosync.conf.
pub(super) fn node(context: &mut Context<'_>, words: &[String]) -> Outcome {
    refuse_files(context)?;
    let [old, new] = words else { return Err(Failure::USAGE) };
    if old == new {
        return Err(Failure::issue(Report::new(format!(
            "Unable to rename node '{old}': new name is the same as the current name"
        ))));
    }
    let mut conf = quorum::read(context)?;
    let has = |name: &String| nodes(&conf).any(|node| node.value("name") == Some(name));
    let mut issues = Reports::default();
    if !has(old) {
        let names = nodes(&conf).filter_map(|node| node.value("name"));
        let text = format!("Node '{old}' was not found in corosync.conf, unable to rename");
        issues.push(Report::new(text).meant(old, names));
    }
    if has(new) {
        issues.push(Report::new(format!("Node '{new}' already exists in corosync.conf, unable to rename")));
    }
    context.settle(issues)?;
    let mut addresses = Vec::new();
    for node in
        conf.sections.iter_mut().filter(|list| list.name == "nodelist").flat_map(|list| &mut list.sections)
    {
        if node.value("name") == Some(old) {
            node.set("name", new);
        }
        let named = node.attributes().filter(|(name, value)| name.ends_with("_addr") && value == old);
        let named: Vec<&str> = named.map(|(name, _)| name).collect();
        if !named.is_empty() {
            addresses.push(format!("{}: {}", node.value("name").unwrap_or("?"), named.join(", ")));
        }
    }
    if !addresses.is_empty() {
        context.warn(format!(
            "Node '{old}' has been renamed to '{new}', but the following addresses still reference the old name: {}",
            addresses.join("; ")
        ));
    }
    if !push::push(context, &conf, When::Stopped)? {
        return Err(Failure::Error(format!(
            "no node of the cluster is known to pcs: nothing was changed; try: pcs host auth {old}"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, run};

    #[test]
    fn the_name_is_taken_out_of_a_stored_configuration() {
        let path = std::env::temp_dir().join(format!("relevo-naming-{}.xml", std::process::id()));
        let text = cib("").to_text().replace(
            "<cluster_property_set id=\"cib-bootstrap-options\"/>",
            "<cluster_property_set id=\"cib-bootstrap-options\"><nvpair id=\"n\" name=\"cluster-name\" value=\"old\"/>\
             <nvpair id=\"o\" name=\"no-quorum-policy\" value=\"stop\"/></cluster_property_set>",
        );
        std::fs::write(&path, text).unwrap();
        let mut sink = crate::report::Kept::default();
        let mut context = Context {
            options: crate::options::Options::default(),
            paths: admin::Paths::default(),
            store: Box::new(admin::store::FileStore::new(Place::File(path.clone()))),
            sink: &mut sink,
            command: "",
        };
        forget_name(&mut context, &[]).unwrap();
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::remove_file(&path).unwrap();
        assert!(!text.contains("cluster-name") && text.contains("no-quorum-policy"), "{text}");
    }

    #[test]
    fn names_are_checked_first() {
        let said = |line: &str| run(&cib(""), line).unwrap_err();
        assert!(
            matches!(said("cluster node rename-corosync a a"), Failure::Issues(all) if all[0].to_string().contains("same as"))
        );
        let long = "x".repeat(40);
        assert!(matches!(said(&format!("cluster rename {long}")), Failure::Issues(all) if all[0].forceable));
    }
}
