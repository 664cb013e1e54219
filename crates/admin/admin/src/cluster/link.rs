//! The links between the nodes, and their options.

use cib_model::Pairs;
use corosync_conf::{MAX_LINKS, Section, address_key};

use super::conf::{self, Apply};
use super::options::{self, Purpose};
use super::plan::{self, IpVersion};
use super::{NewNode, OptionReport, PlanReport, config, duplicates, membership};
use crate::report::common::node_not_found;
use crate::report::strings;
use crate::report::{plural, quoted_list};
use crate::{Env, Error, Report, Reports, reports};

reports! {
    pub enum LinkReport {
        BadTransport { is_removal: bool, actual_transport: String } = CorosyncCannotAddRemoveLinksBadTransport(
            "Cluster is using {actual_transport} transport which does not support {} links", if *is_removal { "removing" } else { "adding" }
        ),
        TooMany { links_new_count: usize } = CorosyncCannotAddRemoveLinksTooManyFewLinks(
            "Cannot add 1 link: the cluster would have {links_new_count} links, and the limit is \
             {MAX_LINKS}"
        ),
        TooFew { links_change_count: usize } = CorosyncCannotAddRemoveLinksTooManyFewLinks(
            "Cannot remove {links_change_count} link{}: the cluster needs at least one",
            plural(*links_change_count)
        ),
        Exists { link_number: String } = CorosyncLinkAlreadyExistsCannotAdd("Cannot add link '{link_number}', it already exists"),
        NotFound { link_list: Vec<String>, existing_link_list: Vec<String> } = CorosyncLinkDoesNotExistCannotRemove(
            "Cannot remove non-existent link{} {}, existing links: {}",
            plural(link_list.len()), quoted_list(link_list), quoted_list(existing_link_list)
        ),
        NoKnownHost = Other("No node of this cluster is known to pcs, so the new configuration cannot be distributed"),
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Link {
    /// By node name.
    pub addresses: Pairs,
    pub options: Pairs,
}

fn numbers(conf: &Section) -> Vec<String> {
    conf.links().iter().map(ToString::to_string).collect()
}

/// `link`: the link whose addresses are replaced, if it exists. `others`: the addresses of remote nodes.
fn check_addresses(
    conf: &Section,
    given: &Pairs,
    link: Option<&str>,
    others: &[String],
    issues: &mut Reports,
) {
    for (name, _) in given.iter().filter(|(name, _)| !conf.node_names().any(|known| known == *name)) {
        issues.push(node_not_found(name).meant(name, conf.node_names()));
    }
    let number: Option<usize> = link.and_then(|link| link.parse().ok());
    let kept = conf.nodes().flat_map(|node| {
        let is_given = node.name().is_some_and(|name| given.has(name));
        node.addresses()
            .filter(move |(link, _)| !(is_given && Some(*link) == number))
            .map(|(_, address)| address)
    });
    let used: Vec<&str> = kept.chain(others.iter().map(String::as_str)).collect();
    let address_list =
        strings(given.iter().map(|(_, address)| address).filter(|address| used.contains(address)));
    if !address_list.is_empty() {
        issues.push(Report::new(PlanReport::AddressesInUse { address_list }));
    }
    issues.extend(
        given
            .iter()
            .filter_map(|(_, address)| plan::check_version(address, IpVersion::required_by(conf), link)),
    );
    let nodes: Vec<NewNode> = given
        .iter()
        .map(|(name, address)| NewNode { name: name.into(), addresses: vec![address.into()] })
        .collect();
    plan::check_nodes(&nodes, "knet", issues);
    let on_link = conf
        .nodes()
        .filter_map(|node| node.name().and_then(|name| given.value(name)).or_else(|| node.address(number?)));
    if plan::mixes_versions(on_link) {
        issues.push(Report::new(PlanReport::MixedIpVersions { link_numbers: Vec::new() }));
    }
}

fn require_knet(conf: &Section, is_removal: bool) -> Result<(), Report> {
    match conf.transport() {
        "knet" => Ok(()),
        other => Err(Report::new(LinkReport::BadTransport { is_removal, actual_transport: other.into() })),
    }
}

/// Adds a link, with an address for every node.
///
/// # Errors
/// When the link is invalid or cannot be distributed.
pub fn add(env: &mut Env<'_>, link: &Link) -> Result<(), Error> {
    let mut conf = conf::read(env.paths)?;
    require_knet(&conf, false)?;
    let existing = numbers(&conf);
    let Some(free) =
        (0..MAX_LINKS).map(|number| number.to_string()).find(|number| !existing.contains(number))
    else {
        return Err(Report::new(LinkReport::TooMany { links_new_count: existing.len() + 1 }).into());
    };
    let mut issues = Reports::default();
    for name in conf.node_names().filter(|name| !link.addresses.has(name)) {
        issues.push(Report::new(PlanReport::AddressCount {
            node_name: name.into(),
            actual_count: 0,
            min_count: 1,
            max_count: 1,
        }));
    }
    // An explicit file belongs to no running cluster.
    let remotes = if env.is_explicit_corosync_conf {
        Vec::new()
    } else {
        membership::remote_nodes(env.load().ok().as_ref(), &mut issues)
    };
    check_addresses(
        &conf,
        &link.addresses,
        None,
        &strings(remotes.iter().map(|node| &node.address)),
        &mut issues,
    );
    options::link_knet(&link.options, Purpose::NewCluster, &mut issues);
    let number = link.options.value("linknumber").map_or(free, str::to_string);
    if existing.contains(&number) {
        issues.push(Report::new(LinkReport::Exists { link_number: number.clone() }));
    }
    env.settle(issues)?;
    set_addresses(&mut conf, &number, &link.addresses);
    set_options(&mut conf, &number, &link.options);
    commit(env, &conf, Apply::Live)
}

fn set_addresses(conf: &mut Section, link: &str, given: &Pairs) {
    for node in conf.nodes_mut() {
        if let Some(address) = node.value("name").and_then(|name| given.value(name)) {
            node.set(&address_key(link), address);
        }
    }
}

fn configures(section: &Section, link: &str) -> bool {
    section.name == "interface" && section.link_number() == link
}

/// A link has an `interface` section only while it has options.
fn set_options(conf: &mut Section, link: &str, options: &Pairs) {
    let is_knet = conf.transport() == "knet";
    let totem = conf.ensure("totem");
    if !totem.sections.iter().any(|section| configures(section, link)) {
        let mut section = Section::new("interface");
        plan::set_link_options(&mut section, link, options, is_knet);
        totem.sections.push(section);
    } else {
        let existing = totem.sections.iter_mut().filter(|section| configures(section, link));
        existing.for_each(|section| plan::set_link_options(section, link, options, is_knet));
    }
    let is_empty = |section: &Section| section.attributes().all(|(name, _)| name == "linknumber");
    totem.sections.retain(|section| !(configures(section, link) && is_empty(section)));
}

/// # Errors
/// When a link does not exist, none would be left, or the change cannot be distributed.
pub fn remove(env: &mut Env<'_>, links: &[String]) -> Result<(), Error> {
    let mut conf = conf::read(env.paths)?;
    require_knet(&conf, true)?;
    let (existing, mut issues) = (numbers(&conf), Reports::default());
    let link_number_list = duplicates(links);
    if !link_number_list.is_empty() {
        issues.push(Report::new(OptionReport::DuplicateLinks { link_number_list }));
    }
    let (removed, link_list): (Vec<String>, Vec<String>) =
        links.iter().cloned().partition(|link| existing.contains(link));
    if removed.len() >= existing.len() {
        issues.push(Report::new(LinkReport::TooFew { links_change_count: removed.len() }));
    }
    if !link_list.is_empty() {
        issues.push(Report::new(LinkReport::NotFound { link_list, existing_link_list: existing }));
    }
    env.settle(issues)?;
    for link in links {
        conf.ensure("totem").sections.retain(|section| !configures(section, link));
        conf.nodes_mut().for_each(|node| node.set(&address_key(link), ""));
    }
    conf.prune();
    commit(env, &conf, Apply::Live)
}

/// Changes addresses or options of a link; an empty value removes an option. The cluster must be stopped.
///
/// # Errors
/// When the change is invalid or cannot be distributed.
pub fn update(env: &mut Env<'_>, number: &str, link: &Link) -> Result<(), Error> {
    let mut conf = conf::read(env.paths)?;
    let existing_link_list = numbers(&conf);
    if !existing_link_list.iter().any(|existing| existing == number) {
        return Err(
            Report::new(OptionReport::NoSuchLink { link_number: number.into(), existing_link_list }).into()
        );
    }
    let (is_knet, mut issues) = (conf.transport() == "knet", Reports::default());
    match is_knet {
        true => options::link_knet(&link.options, Purpose::Change, &mut issues),
        false => options::link_udp(&link.options, Purpose::Change, &mut issues),
    }
    if !link.options.is_empty() {
        set_options(&mut conf, number, &link.options);
        let sections =
            conf.all("totem").flat_map(|totem| &totem.sections).filter(|inner| configures(inner, number));
        options::link_dependencies(
            &Pairs(sections.flat_map(config::link_options).collect()),
            is_knet,
            &mut issues,
        );
    }
    // The cluster is stopped, so its remote nodes cannot be looked up.
    check_addresses(&conf, &link.addresses, Some(number), &[], &mut issues);
    env.settle(issues)?;
    set_addresses(&mut conf, number, &link.addresses);
    commit(env, &conf, Apply::WhileStopped)
}

fn commit(env: &mut Env<'_>, conf: &Section, apply: Apply) -> Result<(), Error> {
    if env.is_explicit_corosync_conf {
        return conf::save(env.paths, conf);
    }
    if conf::push(env, conf, apply)? {
        Ok(())
    } else {
        Err(Report::new(LinkReport::NoKnownHost).try_next("pcs cluster auth").into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_option_of_a_link_creates_its_section() {
        let mut conf = Section::default();
        set_options(&mut conf, "1", &Pairs(vec![("link_priority".into(), "5".into())]));
        assert_eq!(
            conf.text(),
            "totem {\n    interface {\n        knet_link_priority: 5\n        linknumber: 1\n    }\n}\n"
        );
    }
}
