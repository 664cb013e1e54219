//! `pcs cluster link`: more or fewer links between the nodes, and their options.

use admin::report::quoted_list;
use admin::{Report, Reports};
use cib_model::Pairs;
use corosync_conf::Section;

use super::conf::{MIXED, addresses, check_link, check_version, interface, ip_version, mixes_versions};
use super::members::{links, nodes, of_remotes, transport};
use super::push::{self, When};
use super::rules::{self, LINKS_MAX, Purpose};
use super::shown::link_options;
use crate::cmd::quorum;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::{groups, joined, pairs};

/// Addresses by node, and the options of the link.
fn parse(words: &[String]) -> Result<(Pairs, Pairs), Failure> {
    let (nodes, found) = groups(words, &["options"]);
    if found.len() > 1 {
        return Err(Failure::usage("'options' cannot be used more than once"));
    }
    Ok((pairs(&nodes)?, pairs(&joined(&found, "options"))?))
}

/// What speaks against these addresses of a link. `link`: the one whose addresses they replace. `others`: those of
/// remote nodes.
fn check_addresses(
    conf: &Section,
    given: &Pairs,
    link: Option<&str>,
    others: &[String],
    issues: &mut Reports,
) {
    let names: Vec<&str> = nodes(conf).filter_map(|node| node.value("name")).collect();
    let unknown = given.iter().filter(|(name, _)| !names.contains(name));
    issues.0.extend(unknown.map(|(name, _)| {
        let text = format!("Node '{name}' does not appear to exist in configuration");
        Report::new(text).meant(name, names.iter().copied())
    }));
    let own = link.map(|link| format!("ring{link}_addr"));
    let stays = |node: &Section, key: &str| {
        let is_replaced =
            own.as_deref() == Some(key) && node.value("name").is_some_and(|name| given.has(name));
        key.ends_with("_addr") && !is_replaced
    };
    let used = nodes(conf).flat_map(|node| {
        node.attributes().filter(|(key, _)| stays(node, key)).map(|(_, value)| value).collect::<Vec<_>>()
    });
    let used: Vec<&str> = used.chain(others.iter().map(String::as_str)).collect();
    let taken: Vec<&str> = given.iter().map(|(_, address)| address).filter(|a| used.contains(a)).collect();
    if !taken.is_empty() {
        let (plural, is) = if taken.len() == 1 { ("", "is") } else { ("es", "are") };
        issues.push(Report::new(format!(
            "Node address{plural} {} {is} already used by existing nodes; please, use other address{plural}",
            quoted_list(taken)
        )));
    }
    given.iter().for_each(|(_, address)| check_version(address, ip_version(conf), link, issues));
    check_link(given, issues);
    let on_link = nodes(conf).filter_map(|node| {
        node.value("name").and_then(|name| given.value(name)).or_else(|| node.value(own.as_deref()?))
    });
    if mixes_versions(on_link) {
        issues.push(Report::new(MIXED));
    }
}

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    let (given, mut options) = parse(words)?;
    let mut conf = quorum::read(context)?;
    let used = links(&conf);
    let mut issues = Reports::default();
    if transport(&conf) != "knet" {
        let text =
            format!("Cluster is using {} transport which does not support adding links", transport(&conf));
        return context.settle(Reports(vec![Report::new(text)]));
    }
    if used.len() >= LINKS_MAX {
        let text = format!(
            "Cannot add 1 link, there would be {} links defined which is more than allowed number of {LINKS_MAX} links",
            used.len() + 1
        );
        return context.settle(Reports(vec![Report::new(text)]));
    }
    let without = nodes(&conf).filter_map(|node| node.value("name")).filter(|name| !given.has(name));
    issues.0.extend(without.map(|name| {
        Report::new(format!(
            "1 address must be specified for a node, {} specified for node '{name}'",
            addresses(0)
        ))
    }));
    // A file that is only tried out belongs to no running cluster.
    let remotes =
        if context.options.has("--corosync_conf") { Vec::new() } else { of_remotes(context, &mut issues) };
    let others: Vec<String> = remotes.into_iter().map(|node| node.address).collect();
    check_addresses(&conf, &given, None, &others, &mut issues);
    rules::link_knet(&options, Purpose::NewCluster, &mut issues);
    if let Some(number) =
        options.value("linknumber").filter(|n| used.iter().any(|link| link.to_string() == **n))
    {
        issues.push(Report::new(format!("Cannot add link '{number}', it already exists")));
    }
    context.settle(issues)?;
    let free = (0..LINKS_MAX).find(|link| !used.contains(link)).unwrap_or_default().to_string();
    let number = options.take("linknumber").unwrap_or(free);
    set_addresses(&mut conf, &number, &given);
    set_options(&mut conf, &number, &options);
    finish(context, &conf, When::AtOnce)
}

fn set_addresses(conf: &mut Section, link: &str, given: &Pairs) {
    for list in conf.sections.iter_mut().filter(|section| section.name == "nodelist") {
        for node in &mut list.sections {
            let address = node.value("name").and_then(|name| given.value(name)).map(str::to_string);
            if let Some(address) = address {
                node.set(&format!("ring{link}_addr"), &address);
            }
        }
    }
}

/// Whether a section has the options of this link; without a number it is the first one's.
fn is_of(section: &Section, link: &str) -> bool {
    section.name == "interface" && section.value("linknumber").unwrap_or("0") == link
}

/// Changes the options of a link. It has a section only while there are any.
fn set_options(conf: &mut Section, link: &str, options: &Pairs) {
    let lines = interface(link, options, transport(conf) == "knet");
    let totem = conf.ensure("totem");
    if !totem.sections.iter().any(|section| is_of(section, link)) {
        totem.sections.push(Section::new("interface"));
    }
    for section in totem.sections.iter_mut().filter(|section| is_of(section, link)) {
        lines.iter().for_each(|(name, value)| section.set(name, value));
    }
    let is_bare = |section: &Section| section.attributes().all(|(name, _)| name == "linknumber");
    totem.sections.retain(|section| !(is_of(section, link) && is_bare(section)));
}

pub(super) fn remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    let mut conf = quorum::read(context)?;
    if transport(&conf) != "knet" {
        let text =
            format!("Cluster is using {} transport which does not support removing links", transport(&conf));
        return context.settle(Reports(vec![Report::new(text)]));
    }
    let existing: Vec<String> = links(&conf).iter().map(ToString::to_string).collect();
    let mut issues = Reports::default();
    let mut double: Vec<&String> =
        words.iter().filter(|w| words.iter().filter(|o| o == w).count() > 1).collect();
    double.dedup();
    if !double.is_empty() {
        let list = quoted_list(double);
        issues.push(Report::new(format!("Link numbers must be unique, duplicate link numbers: {list}")));
    }
    let (gone, unknown): (Vec<&String>, Vec<&String>) =
        words.iter().partition(|word| existing.contains(word));
    if gone.len() >= existing.len() {
        let plural = if gone.len() == 1 { "" } else { "s" };
        issues.push(Report::new(format!(
            "Cannot remove {} link{plural}, there would be 0 links defined which is less than allowed number of 1 link",
            gone.len()
        )));
    }
    if !unknown.is_empty() {
        let plural = if unknown.len() == 1 { "" } else { "s" };
        issues.push(Report::new(format!(
            "Cannot remove non-existent link{plural} {}, existing links: {}",
            quoted_list(unknown),
            quoted_list(&existing)
        )));
    }
    context.settle(issues)?;
    for link in words {
        for section in &mut conf.sections {
            match section.name.as_str() {
                "totem" => section.sections.retain(|inner| !is_of(inner, link)),
                "nodelist" => {
                    section.sections.iter_mut().for_each(|node| node.set(&format!("ring{link}_addr"), ""));
                }
                _ => {}
            }
        }
    }
    conf.prune();
    finish(context, &conf, When::AtOnce)
}

pub(super) fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [link, rest @ ..] = words else { return Err(Failure::USAGE) };
    if rest.is_empty() {
        return Err(Failure::USAGE);
    }
    let (given, options) = parse(rest)?;
    let mut conf = quorum::read(context)?;
    let existing: Vec<String> = links(&conf).iter().map(ToString::to_string).collect();
    if !existing.contains(link) {
        let list = quoted_list(&existing);
        let text = format!("Cannot set options for non-existent link '{link}', existing links: {list}");
        return context.settle(Reports(vec![Report::new(text)]));
    }
    let mut issues = Reports::default();
    let is_knet = transport(&conf) == "knet";
    match is_knet {
        true => rules::link_knet(&options, Purpose::Change, &mut issues),
        false => rules::link_udp(&options, Purpose::Change, &mut issues),
    }
    if !options.is_empty() {
        set_options(&mut conf, link, &options);
        let sections = conf.all("totem").flat_map(|totem| &totem.sections).filter(|inner| is_of(inner, link));
        rules::together(&Pairs(sections.flat_map(link_options).collect()), is_knet, &mut issues);
    }
    // The cluster is stopped, and shows nobody its remote nodes.
    check_addresses(&conf, &given, Some(link), &[], &mut issues);
    context.settle(issues)?;
    set_addresses(&mut conf, link, &given);
    finish(context, &conf, When::Stopped)
}

fn finish(context: &mut Context<'_>, conf: &Section, when: When) -> Outcome {
    if context.options.has("--corosync_conf") {
        return quorum::save(context, conf);
    }
    if push::push(context, conf, when)? {
        return Ok(());
    }
    let text = "No node of this cluster is known to pcs, so none can be given the new configuration";
    Err(Failure::issue(Report { next: Some("pcs cluster auth".into()), ..Report::new(text) }))
}
