//! `pcs cluster node`: members, remote nodes and guest nodes.

use admin::cluster::{self, AddNode};
use admin::remote_node;

use crate::cmd::resource::{delete_request, deprecated_wait, new_primitive};
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::pairs;

fn parse_new(words: &[String]) -> Result<AddNode, Failure> {
    let Some((name, options)) = words.split_first() else { return Err(Failure::USAGE) };
    if name.contains('=') {
        return Err(Failure::usage(format!("Invalid character '=' in node name '{name}'")));
    }
    let mut new = AddNode::default();
    new.node.name.clone_from(name);
    for option in options {
        match option.split_once('=') {
            Some(("addr", address)) => new.node.addresses.push(address.into()),
            Some(("watchdog", path)) => new.watchdog = Some(path.into()),
            Some(("device", path)) => new.devices.push(path.into()),
            Some((other, _)) => return Err(Failure::usage(format!("Unknown option '{other}'"))),
            None => return Err(Failure::usage(format!("missing value of '{option}' option"))),
        }
    }
    Ok(new)
}

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let mut request = parse_new(words)?;
    request.startup = super::startup(context)?;
    request.no_watchdog_validation = context.options.has("--no-watchdog-validation");
    Ok(cluster::add_node(&mut context.env(), &request)?)
}

pub(super) fn remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    Ok(cluster::remove_nodes(&mut context.env(), words)?)
}

pub(super) fn clear(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name] = words else { return Err(Failure::USAGE) };
    Ok(cluster::clear_node(&mut context.env(), name)?)
}

pub(super) fn remove_from_cib(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::usage("No nodes specified"));
    }
    Ok(cluster::remove_nodes_from_cib(&mut context.env(), words)?)
}

pub(super) fn rename_in_cib(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [old, new] = words else { return Err(Failure::USAGE) };
    Ok(cluster::rename_node_in_cib(&mut context.env(), old, new)?)
}

pub(super) fn rename_in_corosync(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [old, new] = words else { return Err(Failure::USAGE) };
    Ok(cluster::rename_node_in_corosync(&mut context.env(), old, new)?)
}

pub(super) fn add_guest(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name, resource, options @ ..] = words else { return Err(Failure::USAGE) };
    let (options, wait) = (pairs(options)?, deprecated_wait(context)?);
    Ok(remote_node::add_guest(&mut context.env(), name, resource, &options, wait)?)
}

pub(super) fn add_remote(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (name, address, rest) = match words {
        [name, address, rest @ ..]
            if !address.contains('=') && !matches!(address.as_str(), "op" | "meta") =>
        {
            (name, Some(address.as_str()), rest)
        }
        [name, rest @ ..] => (name, None, rest),
        [] => return Err(Failure::USAGE),
    };
    let (connection, wait) = (new_primitive(context, name, "", rest)?, deprecated_wait(context)?);
    Ok(remote_node::add_remote(&mut context.env(), &connection, address, wait)?)
}

pub(super) fn remove_guest(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [identifier] = words else { return Err(Failure::USAGE) };
    let wait = context.wait_limit()?;
    Ok(remote_node::remove_guest(&mut context.env(), identifier, wait)?)
}

pub(super) fn remove_remote(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [identifier] = words else { return Err(Failure::USAGE) };
    let no_stop = delete_request(context, &[]).no_stop;
    Ok(remote_node::remove_remote(&mut context.env(), identifier, no_stop)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, dummy, run};

    #[test]
    fn an_unknown_option_of_a_new_node_is_refused() {
        assert!(parse_new(&["n2".to_string(), "adr=1".to_string()]).is_err());
    }

    #[test]
    fn names_are_checked_first() {
        let said = |line: &str| run(&cib(""), line).unwrap_err();
        assert!(
            matches!(said("cluster node rename-corosync a a"), Failure::Issues(all) if all[0].to_string().contains("already has that name"))
        );
        let long = "x".repeat(40);
        assert!(matches!(said(&format!("cluster rename {long}")), Failure::Issues(all) if all[0].forceable));
    }

    #[test]
    fn a_node_is_renamed_wherever_it_is_named() {
        let doc = cib("<primitive id='F' class='stonith' type='fence_x'><instance_attributes id='F-i'>\
             <nvpair id='F-l' name='pcmk_host_list' value='ab,a'/></instance_attributes></primitive>");
        let (doc, _) = run(&doc, "constraint location F prefers nodo1.example.com").unwrap();
        let (doc, said) = run(&doc, "cluster node rename-cib nodo1.example.com n1").unwrap();
        assert!(doc.to_text().contains("node=\"n1\""));
        assert_eq!(said.len(), 1);
        let (doc, _) = run(&doc, "cluster node rename-cib a c").unwrap();
        assert!(doc.to_text().contains("value=\"ab,c\""));
    }

    #[test]
    fn a_remote_node_needs_a_free_and_valid_id() {
        for (name, told) in [("A", "'A' already exists"), ("1x", "invalid resource name '1x'")] {
            let said =
                run(&cib(&dummy("A")), &format!("cluster node add-remote {name} 127.0.0.9")).unwrap_err();
            assert!(
                matches!(&said, Failure::Issues(all) if all[0].to_string().starts_with(told)),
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
