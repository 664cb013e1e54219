//! Guests and remote nodes. In the running cluster their hosts are prepared as well; with a copy that is left to the user.

use admin::check::{Check, Force};
use admin::report::quoted_list;
use admin::resource::guest::{address_in_use, guest_conflicts, name_in_use};
use admin::resource::removal::{self, Removed};
use admin::resource::{
    DeleteReport, Expected, add_primitive, load_agent, missing, stop_and_remove, wait_for_state,
};
use admin::values::seconds;
use admin::{Report, Reports};
use cib_model::nodes::{Remote, remotes};
use cib_model::{find, id, nvset};
use xml::{Document, Element};

use super::members::crm_node_remove;
use super::remote_host;
use crate::cmd::host::{load, warn_if_missing};
use crate::cmd::resource::{delete_request, deprecated_wait, new_primitive};
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words;

const GUEST_OPTIONS: &[&str] = &["remote-addr", "remote-connect-timeout", "remote-port"];
/// Why things are left out.
const COPY: &str = "because the command does not run on a live cluster (e.g. -f was used)";

/// The address at which a node is reached: as given, or as known.
fn address(context: &mut Context<'_>, name: &str, given: Option<&str>) -> Result<String, Failure> {
    if let Some(given) = given {
        return Ok(given.to_string());
    }
    warn_if_missing(context);
    let known = load(context)?;
    let found = known.hosts.get(name).map_or_else(|| name.to_string(), |host| host.address.clone());
    context.info(format!("No addresses specified for host '{name}', using '{found}'"));
    Ok(found)
}

/// Names and addresses of the cluster's full members, if this is one.
fn taken(context: &mut Context<'_>) -> Result<Vec<String>, Failure> {
    if context.store.is_live() {
        return remote_host::taken(context);
    }
    context.info(format!("Unable to check if there is a conflict with nodes set in corosync {COPY}"));
    Ok(Vec::new())
}

/// Makes the host ready, or says what the user has to do there.
fn prepare(context: &mut Context<'_>, name: &str) -> Outcome {
    if context.store.is_live() {
        return remote_host::prepare(context, name);
    }
    left_to_do(context, name);
    Ok(())
}

/// What the user has to do on the host of a new node.
fn left_to_do(context: &mut Context<'_>, name: &str) {
    context.info(format!(
        "Distribution of 'pacemaker authkey' to '{name}' was skipped {COPY}. Please, distribute the file(s) manually."
    ));
    context.info(format!(
        "Running action(s) 'pacemaker_remote enable', 'pacemaker_remote start' on '{name}' was skipped {COPY}. Please, \
         run the action(s) manually."
    ));
}

/// The same for nodes that are no longer wanted.
fn left_to_undo(context: &mut Context<'_>, names: &str) {
    context.info(format!(
        "Running action(s) 'pacemaker_remote disable', 'pacemaker_remote stop' on {names} was skipped {COPY}. Please, \
         run the action(s) manually."
    ));
    context.info(format!(
        "Removing 'pacemaker authkey' from {names} was skipped {COPY}. Please, remove the file(s) manually."
    ));
}

fn left_in_manager(context: &mut Context<'_>, names: &[String]) {
    let plural = if names.len() == 1 { "" } else { "s" };
    context.warn(format!(
        "Skipping removal of node{plural} {} from pacemaker because the command does not run on a live cluster",
        quoted_list(names)
    ));
}

/// Changes the CIB, and with `--wait` waits until the resource is in its configured state.
fn change_and_wait(
    context: &mut Context<'_>,
    ids: &[String],
    change: impl FnMut(&mut Context<'_>, &mut Document) -> Outcome,
) -> Outcome {
    let wait = deprecated_wait(context)?;
    context.change(change)?;
    Ok(wait_for_state(&mut context.env(), ids, wait, Expected::AsConfigured)?)
}

pub(super) fn add_guest(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name, resource, options @ ..] = words else { return Err(Failure::USAGE) };
    let mut options = words::pairs(options)?;
    let members = taken(context)?;
    let address = address(context, name, options.value("remote-addr"))?;
    options.set("remote-addr", &address);
    change_and_wait(context, std::slice::from_ref(resource), |context, doc| {
        let mut issues = Reports::default();
        let mut check = Check::new(&options, "guest", &mut issues);
        check.names(GUEST_OPTIONS, Force::No);
        let interval = "time interval (e.g. 1, 2s, 3m, 4h, ...)";
        check.value("remote-connect-timeout", interval, Force::No, |value| seconds(value).is_some());
        check.port("remote-port");
        if name.trim().is_empty() {
            issues.push(Report::new("node name cannot be empty"));
        }
        guest_conflicts(doc, name, Some(&address), &mut issues);
        if members.contains(name) && !id::exists(doc, name) {
            issues.push(name_in_use(name));
        }
        if members.contains(&address) {
            issues.push(address_in_use(&address));
        }
        let node = find::resource(doc, resource).filter(|node| doc.name(*node) == "primitive");
        match node {
            None => issues.push(missing(doc, resource, "resource")),
            Some(node) if nvset::value(doc.element(node), "meta_attributes", "remote-node").is_some() => {
                issues.push(Report::new(format!("the resource '{resource}' is already a guest node")));
            }
            // A guest without its connection counts as failed, with the resource that it is in.
            Some(_) if context.store.is_live() => issues.push(Report::forceable(format!(
                "Relevo does not connect guest nodes yet: '{resource}' itself would stop and not start again"
            ))),
            Some(_) => {}
        }
        context.settle(issues)?;
        let mut pairs = options.clone();
        pairs.set("remote-node", name);
        if let Some(node) = node {
            nvset::update_first(doc, node, "meta_attributes", &pairs.sorted());
        }
        prepare(context, name)
    })
}

pub(super) fn add_remote(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let Some((name, rest)) = words.split_first() else { return Err(Failure::USAGE) };
    let is_address = |word: &&String| !word.contains('=') && !matches!(word.as_str(), "op" | "meta");
    let given = rest.first().filter(is_address).map(String::as_str);
    let rest = if given.is_some() { rest.get(1..).unwrap_or_default() } else { rest };
    let new = new_primitive(context, name, "ocf:pacemaker:remote", rest)?;
    let members = taken(context)?;
    let address = address(context, name, given)?;
    change_and_wait(context, std::slice::from_ref(name), |context, doc| {
        let mut agent = load_agent(&mut context.env(), &new.agent)?;
        // The address has its own place on the command line.
        agent.parameters.retain(|parameter| parameter.name != "server");
        let mut issues = Reports::default();
        if new.parameters.has("server") {
            let allowed = agent.parameters.iter().map(|parameter| parameter.name.as_str());
            let issue = admin::report::common::invalid_options(&["server"], allowed, "resource");
            issues.0.extend(issue.map(|issue| Report { forceable: false, near: None, ..issue }));
        }
        let known = remotes(doc);
        let taken = |wanted: &str| Report::new(format!("'{wanted}' already exists"));
        let is_used = members.contains(&address) || known.iter().any(|node| node.address == address);
        if is_used {
            issues.push(taken(&address));
        }
        let is_known = members.contains(name) || known.iter().any(|node| node.name == *name);
        if (!is_used || address != *name) && is_known {
            issues.push(taken(name));
        }
        context.settle(issues)?;
        if id::exists(doc, name) {
            return Err(Failure::issue(taken(name)));
        }
        id::validate("resource name", name).map_err(|text| Failure::issue(Report::new(text)))?;
        let primitive = add_primitive(&mut context.env(), doc, &new, &agent)?;
        let mut options = new.parameters.clone();
        options.set("server", &address);
        if let Some(set) = doc.child(primitive, "instance_attributes") {
            doc.remove(set);
        }
        nvset::update_first(doc, primitive, "instance_attributes", &options.sorted());
        prepare(context, name)
    })
}

/// The resources that make nodes of this name or address; more than one must be forced.
fn wanted(
    context: &mut Context<'_>,
    doc: &Document,
    word: &str,
    kind: &str,
    is_kind: impl Fn(&Element<'_>) -> bool,
) -> Result<Vec<Remote>, Failure> {
    let is_wanted = |node: &Remote| {
        let resource = find::resource(doc, &node.resource).map(|resource| doc.element(resource));
        let is_named = [&node.resource, &node.name, &node.address].iter().any(|known| *known == word);
        is_named && resource.is_some_and(|resource| is_kind(&resource))
    };
    let found: Vec<Remote> = remotes(doc).into_iter().filter(is_wanted).collect();
    let ids: Vec<&String> = found.iter().map(|node| &node.resource).collect();
    let issue = match found.len() {
        0 => Some(Report::new(format!("{kind} node '{word}' does not appear to exist in configuration"))),
        1 => None,
        _ => Some(Report::forceable(format!(
            "more than one resource for '{word}' found: {}",
            quoted_list(ids)
        ))),
    };
    context.settle(Reports(issue.into_iter().collect()))?;
    Ok(found)
}

fn names(found: &[Remote]) -> Vec<String> {
    let mut all: Vec<String> = found.iter().map(|node| node.name.clone()).collect();
    all.sort();
    all.dedup();
    all
}

pub(super) fn remove_guest(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [word] = words else { return Err(Failure::USAGE) };
    let is_live = context.store.is_live();
    let wait = context.wait_limit()?;
    let names = context.change(|context, doc| {
        let found = wanted(context, doc, word, "guest", |resource| !is_remote(resource))?;
        let names = names(&found);
        if is_live {
            remote_host::release(context, &names)?;
        } else {
            left_to_undo(context, &quoted_list(&names));
        }
        for node in found {
            let Some(resource) = find::resource(doc, &node.resource) else { continue };
            for set in doc.child_elements(resource) {
                if doc.name(set) == "meta_attributes" {
                    let all = GUEST_OPTIONS.iter().chain(["remote-node"].iter());
                    all.for_each(|name| nvset::set_pair(doc, set, name, ""));
                }
            }
        }
        Ok(names)
    })?;
    if is_live {
        context.settle_wait(wait)?;
        return forget(context, &names);
    }
    left_in_manager(context, &names);
    Ok(())
}

/// Lets the manager forget what it knows of nodes that are gone.
pub(crate) fn forget(context: &mut Context<'_>, names: &[String]) -> Outcome {
    let doc = context.load()?;
    let known = doc.root_element().descendants().filter(|e| matches!(e.name(), "node" | "node_state"));
    let known: Vec<&str> = known.filter_map(|node| node.attr("uname")).collect();
    names.iter().filter(|name| known.contains(&name.as_str())).try_for_each(|name| crm_node_remove(name))
}

fn is_remote(resource: &Element<'_>) -> bool {
    find::agent_name(*resource) == "ocf:pacemaker:remote"
}

pub(super) fn remove_remote(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [word] = words else { return Err(Failure::USAGE) };
    if context.store.is_live() {
        let doc = context.load()?;
        let found = wanted(context, &doc, word, "remote", is_remote)?;
        let names = names(&found);
        let ids: Vec<String> = found.into_iter().map(|node| node.resource).collect();
        remote_host::release(context, &names)?;
        let request = delete_request(context, &ids);
        stop_and_remove(&mut context.env(), &request)?;
        return forget(context, &names);
    }
    context.env().warn(DeleteReport::StopSkipped);
    let names = context.change(|context, doc| {
        let found = wanted(context, doc, word, "remote", is_remote)?;
        let ids: Vec<String> = found.iter().map(|node| node.resource.clone()).collect();
        context.env().warn(DeleteReport::CheckSkipped { resource_id_list: ids.clone() });
        let names = names(&found);
        left_to_undo(context, &quoted_list(&names));
        let plural = if ids.len() == 1 { "" } else { "s" };
        context.info(format!("Removing resource{plural}: {}", quoted_list(&ids)));
        let before = doc.clone();
        for id in &ids {
            if let Some(node) = find::resource(doc, id) {
                cib_model::removal::remove(doc, &[node]);
            }
        }
        removal::report(&mut context.env(), &Removed::between(&before, doc), &ids);
        Ok(names)
    })?;
    left_in_manager(context, &names);
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, dummy, run};

    #[test]
    fn a_remote_node_needs_a_free_and_valid_id() {
        for (name, told) in [("A", "'A' already exists"), ("1x", "invalid resource name '1x'")] {
            let said =
                run(&cib(&dummy("A")), &format!("cluster node add-remote {name} 127.0.0.9")).unwrap_err();
            assert!(
                matches!(&said, super::Failure::Issues(all) if all[0].to_string().starts_with(told)),
                "{said:?}"
            );
        }
    }

    #[test]
    fn a_resource_becomes_a_guest_and_back() {
        let doc = cib(&format!("{}{}", dummy("A"), dummy("B")));
        let (doc, _) = run(&doc, "cluster node add-guest g A remote-addr=x").unwrap();
        assert!(doc.to_text().contains("name=\"remote-node\" value=\"g\""));
        assert!(run(&doc, "cluster node add-guest g B remote-addr=y").is_err());
        assert!(run(&doc, "cluster node add-guest h B remote-addr=x").is_err());
        let (doc, _) = run(&doc, "cluster node remove-guest x").unwrap();
        assert!(!doc.to_text().contains("remote-"));
        assert!(run(&doc, "cluster node remove-guest x").is_err());
    }
}
