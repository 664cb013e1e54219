//! `pcs resource bundle`: containers with a resource in them.

use admin::check::{Check, Force, is_port, number};
use admin::{Report, Reports};
use cib_model::find::{CONTAINERS, container};
use cib_model::{Pairs, find, id, nvset};
use xml::{Document, Element, NodeId};

use super::{change_and_show, change_and_wait};
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::{groups, joined, pairs};

const CONTAINER_OPTIONS: &[&str] =
    &["image", "network", "options", "promoted-max", "replicas", "replicas-per-host", "run-command"];
const NETWORK_OPTIONS: &[&str] = &["control-port", "host-interface", "host-netmask", "ip-range-start"];
const PORT_OPTIONS: &[&str] = &["id", "internal-port", "port", "range"];
const STORAGE_OPTIONS: &[&str] = &["id", "options", "source-dir", "source-dir-root", "target-dir"];
const KEYWORDS: &[&str] = &["container", "network", "port-map", "storage-map", "meta"];

/// What the words ask for.
#[derive(Default)]
struct Wanted {
    container: Pairs,
    network: Pairs,
    ports: Vec<Pairs>,
    storage: Vec<Pairs>,
    /// Ids of maps to be removed.
    ports_removed: Vec<String>,
    storage_removed: Vec<String>,
    meta: Pairs,
}

/// Words by keyword, of which none stands alone.
fn split(words: &[String]) -> Result<Vec<(&str, Vec<&str>)>, Failure> {
    let (first, found) = groups(words, KEYWORDS);
    if !first.is_empty() {
        return Err(Failure::USAGE);
    }
    // Only maps are there for each of their keywords; what stands behind the others counts together.
    let is_empty = |keyword: &str, words: &[&str]| match keyword {
        "port-map" | "storage-map" => words.is_empty(),
        _ => joined(&found, keyword).is_empty(),
    };
    let order = ["meta", "container", "network", "port-map", "storage-map"];
    let mut empty: Vec<&str> = found
        .iter()
        .filter(|(keyword, words)| is_empty(keyword, words))
        .map(|(keyword, _)| *keyword)
        .collect();
    empty.sort_by_key(|keyword| order.iter().position(|known| known == keyword));
    match empty.first() {
        Some(keyword) => {
            Err(Failure::Usage { message: Some(format!("No {keyword} options specified")), hint: None })
        }
        None => Ok(found),
    }
}

impl Wanted {
    fn new(found: &[(&str, Vec<&str>)], container: &[&str]) -> Result<Wanted, Failure> {
        let maps = |keyword: &str| -> Result<Vec<Pairs>, Failure> {
            found.iter().filter(|(k, _)| *k == keyword).map(|(_, words)| pairs(words)).collect()
        };
        Ok(Wanted {
            container: pairs(container)?,
            network: pairs(&joined(found, "network"))?,
            ports: maps("port-map")?,
            storage: maps("storage-map")?,
            meta: pairs(&joined(found, "meta"))?,
            ..Wanted::default()
        })
    }

    fn update(found: &[(&str, Vec<&str>)]) -> Result<Wanted, Failure> {
        let mut wanted = Wanted {
            container: pairs(&joined(found, "container"))?,
            network: pairs(&joined(found, "network"))?,
            meta: pairs(&joined(found, "meta"))?,
            ..Wanted::default()
        };
        for (keyword, words) in found {
            let (added, removed) = match *keyword {
                "port-map" => (&mut wanted.ports, &mut wanted.ports_removed),
                "storage-map" => (&mut wanted.storage, &mut wanted.storage_removed),
                _ => continue,
            };
            match words.as_slice() {
                ["add", options @ ..] if !options.is_empty() => added.push(pairs(options)?),
                ["delete" | "remove", ids @ ..] if !ids.is_empty() => {
                    removed.extend(ids.iter().map(ToString::to_string));
                }
                _ => {
                    return Err(Failure::usage(format!(
                        "When using '{keyword}' you must specify either 'add' and options or either of 'delete' or \
                         'remove' and id(s)"
                    )));
                }
            }
        }
        Ok(wanted)
    }

    fn check_container(&self, issues: &mut Reports) {
        let mut check = Check::new(&self.container, "container", issues);
        check.names(CONTAINER_OPTIONS, Force::Yes);
        check.required(&["image"]);
        check.not_empty("image", "image name");
        check.not_negative("promoted-max");
        check.positive("replicas");
        check.positive("replicas-per-host");
    }

    fn check_network(&self, removable: bool, issues: &mut Reports) {
        let mut check = Check::new(&self.network, "network", issues);
        if removable {
            check = check.removable();
        }
        check.names(NETWORK_OPTIONS, Force::Yes);
        check.port("control-port");
        check.value("host-netmask", "a number of bits of the mask (1..32)", Force::Yes, |value| {
            number(value).is_some_and(|bits| (1..=32).contains(&bits))
        });
    }

    fn check_maps(&self, doc: &Document, bundle_id: &str, issues: &mut Reports) {
        // What the command itself makes is not in the configuration yet.
        let mut made = vec![bundle_id.to_string()];
        let mut check_id = |map: &Pairs, what: &str, issues: &mut Reports| {
            let Some(given) = map.value("id") else { return };
            let mut faults = id::faults_of_new(doc, what, given);
            if faults.is_empty() && made.iter().any(|id| id == given) {
                faults.push(format!("'{given}' already exists"));
            }
            made.push(given.to_string());
            issues.0.extend(faults.into_iter().map(Report::new));
        };
        for map in &self.ports {
            Check::new(map, "port-map", issues).names(PORT_OPTIONS, Force::Yes);
            check_id(map, "port-map id", issues);
            let mut check = Check::new(map, "port-map", issues);
            check.depends("internal-port", "port");
            check.one_of(&["port", "range"]);
            check.port("port");
            check.port("internal-port");
            check.value("range", "port-port", Force::Yes, |value| {
                value.split_once('-').is_some_and(|(from, to)| is_port(from) && is_port(to))
            });
        }
        for map in &self.storage {
            Check::new(map, "storage-map", issues).names(STORAGE_OPTIONS, Force::Yes);
            check_id(map, "storage-map id", issues);
            let mut check = Check::new(map, "storage-map", issues);
            check.one_of(&["source-dir", "source-dir-root"]);
            check.required(&["target-dir"]);
        }
    }

    fn check_meta(&self, issues: &mut Reports) {
        if self.meta.iter().any(|(_, value)| !value.is_empty()) {
            issues.push(Report::warning("Meta attributes of bundle are not validated"));
        }
    }

    fn write(&self, doc: &mut Document, bundle: NodeId) {
        if let Some(container) = container(doc.element(bundle)).map(Element::id) {
            write_options(doc, container, &self.container);
        }
        let bundle_id = doc.attr(bundle, "id").unwrap_or_default().to_string();
        let given: Vec<&str> =
            self.ports.iter().chain(&self.storage).filter_map(|map| map.value("id")).collect();
        let has_options = self.network.iter().any(|(_, value)| !value.is_empty());
        if has_options || !self.ports.is_empty() || doc.child(bundle, "network").is_some() {
            let network = find::child_or_new(doc, bundle, "network");
            write_options(doc, network, &self.network);
            for map in &self.ports {
                let suffix = map.value("port").or(map.value("range")).unwrap_or_default();
                write_map(
                    doc,
                    network,
                    "port-mapping",
                    map,
                    &format!("{bundle_id}-port-map-{suffix}"),
                    &given,
                );
            }
        }
        if !self.storage.is_empty() {
            let storage = find::child_or_new(doc, bundle, "storage");
            for map in &self.storage {
                write_map(doc, storage, "storage-mapping", map, &format!("{bundle_id}-storage-map"), &given);
            }
        }
    }
}

fn write_options(doc: &mut Document, element: NodeId, options: &Pairs) {
    for (name, value) in options.iter() {
        if value.is_empty() {
            doc.remove_attr(element, name);
        } else {
            doc.set_attr(element, name, value);
        }
    }
}

/// An id for a map without one: neither in the configuration nor among those that the command gives to other maps.
fn free_id(doc: &Document, base: &str, given: &[&str]) -> String {
    id::first_free(&id::sanitize(base), |id| id::exists(doc, id) || given.contains(&id))
}

fn write_map(
    doc: &mut Document,
    owner: NodeId,
    name: &str,
    options: &Pairs,
    default_id: &str,
    given: &[&str],
) {
    let map_id = match options.value("id") {
        Some(given) => given.to_string(),
        None => free_id(doc, default_id, given),
    };
    let map = doc.append_with(owner, name, &[("id", &map_id)]);
    write_options(doc, map, options);
}

/// The bundle to change. If its containers are to change too, they must be of a kind that we know how to configure.
fn find_bundle(doc: &Document, bundle_id: &str, with_containers: bool) -> Result<NodeId, Failure> {
    let found = find::resource(doc, bundle_id).filter(|node| doc.name(*node) == "bundle");
    let bundle = found.ok_or_else(|| {
        Failure::Error(match id::exists(doc, bundle_id) {
            true => format!("'{bundle_id}' is not a bundle"),
            false => format!("bundle '{bundle_id}' does not exist"),
        })
    })?;
    if with_containers && container(doc.element(bundle)).is_none() {
        return Err(Failure::issue(Report::new(format!(
            "Bundle '{bundle_id}' uses unsupported container type, therefore it is not possible to set its container \
             options. Supported container types are: 'docker', 'podman'"
        ))));
    }
    Ok(bundle)
}

fn disable(doc: &mut Document, bundle: NodeId, context: &Context<'_>) {
    if context.options.has("--disabled") {
        nvset::set_meta(doc, bundle, "target-role", "Stopped");
    }
}

pub(super) fn create(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [bundle_id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let found = split(rest)?;
    let container = joined(&found, "container");
    let kind = container.first().copied().filter(|word| !word.contains('=')).unwrap_or_default();
    let options: Vec<&str> = container.iter().copied().filter(|word| word.contains('=')).collect();
    let wanted = Wanted::new(&found, &options)?;
    change_and_wait(context, std::slice::from_ref(bundle_id), |context, doc| {
        let mut issues = Reports::default();
        issues.0.extend(id::faults_of_new(doc, "bundle name", bundle_id).into_iter().map(Report::new));
        if CONTAINERS.contains(&kind) {
            wanted.check_container(&mut issues);
        } else {
            let text = format!("'{kind}' is not a valid container type value, use 'docker', 'podman'");
            issues.push(Report::new(text));
        }
        wanted.check_network(false, &mut issues);
        wanted.check_maps(doc, bundle_id, &mut issues);
        wanted.check_meta(&mut issues);
        context.settle(issues)?;
        let top = find::resources(doc);
        let bundle = doc.append_with(top, "bundle", &[("id", bundle_id)]);
        doc.append(bundle, kind);
        wanted.write(doc, bundle);
        nvset::first_meta(doc, bundle, &wanted.meta.sorted());
        disable(doc, bundle, context);
        Ok(())
    })
}

/// Sets a bundle up anew; the resource in it stays.
pub(super) fn reset(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [bundle_id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let found = split(rest)?;
    let wanted = Wanted::new(&found, &joined(&found, "container"))?;
    change_and_wait(context, std::slice::from_ref(bundle_id), |context, doc| {
        let bundle = find_bundle(doc, bundle_id, true)?;
        clear(doc, bundle);
        let mut issues = Reports::default();
        wanted.check_container(&mut issues);
        wanted.check_network(false, &mut issues);
        wanted.check_maps(doc, bundle_id, &mut issues);
        wanted.check_meta(&mut issues);
        context.settle(issues)?;
        wanted.write(doc, bundle);
        nvset::update_first(doc, bundle, "meta_attributes", &wanted.meta.sorted());
        disable(doc, bundle, context);
        Ok(())
    })
}

/// Takes all options away. Parts stay where they are, empty: a user may be allowed to change them and not to remove them.
fn clear(doc: &mut Document, bundle: NodeId) {
    for part in doc.child_elements(bundle) {
        let kept = match doc.name(part) {
            "network" | "storage" => "",
            "meta_attributes" => "id",
            name if CONTAINERS.contains(&name) => "image",
            _ => continue,
        };
        let names: Vec<String> = doc.element(part).attrs().map(|(name, _)| name.to_string()).collect();
        for name in names.iter().filter(|name| *name != kept) {
            doc.remove_attr(part, name);
        }
        doc.child_elements(part).into_iter().for_each(|inner| doc.remove(inner));
    }
}

pub(super) fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [bundle_id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let wanted = Wanted::update(&split(rest)?)?;
    change_and_show(context, std::slice::from_ref(bundle_id), |context, doc| {
        let bundle = find_bundle(doc, bundle_id, !wanted.container.is_empty())?;
        let mut issues = Reports::default();
        check_container_update(doc.element(bundle), &wanted, &mut issues);
        check_reachable(doc.element(bundle), &wanted.network, &mut issues);
        wanted.check_network(doc.child(bundle, "network").is_some(), &mut issues);
        wanted.check_maps(doc, bundle_id, &mut issues);
        let mut removed = Vec::new();
        for (name, label, ids) in [
            ("port-mapping", "port-map", &wanted.ports_removed),
            ("storage-mapping", "storage-map", &wanted.storage_removed),
        ] {
            let maps = || doc.element(bundle).descendants().filter(|e| e.name() == name);
            for wanted in ids {
                match maps().find(|map| map.attr("id") == Some(wanted)) {
                    Some(map) => removed.push(map.id()),
                    None if id::find(doc, wanted).is_some_and(|found| found.name() == name) => {
                        let text =
                            format!("{name} '{wanted}' exists but does not belong to bundle '{bundle_id}'");
                        issues.push(Report::new(text));
                    }
                    None if id::exists(doc, wanted) => {
                        issues.push(Report::new(id::absent(doc, label, wanted)))
                    }
                    None => issues.push(Report::new(format!(
                        "there is no {label} '{wanted}' in the bundle '{bundle_id}'"
                    ))),
                }
            }
        }
        wanted.check_meta(&mut issues);
        context.settle(issues)?;
        // What is added may take the place of what goes.
        removed.into_iter().for_each(|map| doc.remove(map));
        wanted.write(doc, bundle);
        nvset::update_first(doc, bundle, "meta_attributes", &wanted.meta.sorted());
        Ok(())
    })
}

fn check_container_update(bundle: Element<'_>, wanted: &Wanted, issues: &mut Reports) {
    let mut check = Check::new(&wanted.container, "container", issues).removable();
    check.names(CONTAINER_OPTIONS, Force::Yes);
    check.not_empty("image", "image name");
    check.not_negative("promoted-max");
    check.positive("replicas");
    check.positive("replicas-per-host");
    let old = container(bundle).is_some_and(|container| container.attr("masters").is_some());
    let given = |name: &str| wanted.container.value(name);
    if old && given("promoted-max").is_some_and(|value| !value.is_empty()) && given("masters") != Some("") {
        issues.push(Report::new(
            "Cannot set container option 'promoted-max' because container option 'masters' is already set",
        ));
    }
}

/// Options by which the cluster reaches a resource in a container.
const WAYS: [&str; 2] = ["control-port", "ip-range-start"];

/// The cluster talks to the resource in a container by its port or its address.
fn check_reachable(bundle: Element<'_>, network: &Pairs, issues: &mut Reports) {
    let (Some(inner), Some(old)) = (bundle.child("primitive"), bundle.child("network")) else { return };
    let before = WAYS.iter().any(|name| old.attr(name).is_some());
    let after =
        WAYS.iter().any(|name| network.value(name).or(old.attr(name)).is_some_and(|value| !value.is_empty()));
    if before && !after {
        let id = |element: Element<'_>| element.attr("id").unwrap_or_default().to_string();
        issues.push(out_of_reach(&id(inner), &id(bundle)));
    }
}

/// Whether the cluster can talk to a resource in the containers.
pub(super) fn is_reachable(bundle: Element<'_>) -> bool {
    let has = |name: &&str| {
        bundle.child("network").and_then(|network| network.attr(name)).is_some_and(|v| !v.is_empty())
    };
    WAYS.iter().any(has)
}

pub(super) fn out_of_reach(resource: &str, bundle: &str) -> Report {
    Report::forceable(format!(
        "Resource '{resource}' will not be accessible by the cluster inside bundle '{bundle}', at least one of bundle \
         options 'control-port' or 'ip-range-start' has to be specified"
    ))
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, run};

    #[test]
    fn bundles_are_made_changed_and_reset() {
        let line = "resource bundle create B container docker image=i replicas=2 network control-port=99 port-map port=80 \
                    storage-map source-dir=/a target-dir=/b meta priority=1";
        let (doc, _) = run(&cib(""), line).unwrap();
        let (doc, _) =
            run(&doc, "resource create A ocf:heartbeat:IPaddr2 ip=192.0.2.1 bundle B --force").unwrap();
        let line = "resource bundle update B container replicas= port-map delete B-port-map-80 port-map add range=1-9";
        let (doc, _) = run(&doc, line).unwrap();
        assert!(cib::schema::validate(&doc).is_ok(), "{}", doc.to_text());
        for wrong in [
            "update B network control-port=",
            "update B port-map add port=x",
            "update B port-map delete nope",
            "update nope meta a=b",
            "create B container docker image=i",
            "create C container lxc image=i",
            "create C container docker",
            "create C container docker image=i port-map port=1 range=1-2",
            "create C container",
        ] {
            assert!(run(&doc, &format!("resource bundle {wrong}")).is_err(), "{wrong}");
        }
        let (doc, _) = run(&doc, "resource bundle reset B container image=j").unwrap();
        let text = doc.to_text();
        assert!(text.contains("<docker image=\"j\"/><network/><storage/>"), "{text}");
    }

    #[test]
    fn containers_of_an_unknown_kind_keep_only_their_own_options_from_changing() {
        let doc = cib("<bundle id='B'><rkt image='i'/></bundle>");
        assert!(run(&doc, "resource bundle update B network control-port=99").is_ok());
        assert!(run(&doc, "resource bundle update B container replicas=2").is_err());
    }

    /// As pcs 0.12.3 does it.
    #[test]
    fn later_storage_comes_last() {
        let doc = cib(&format!("<bundle id='B'><docker image='i'/>{}</bundle>", crate::testing::dummy("A")));
        let line = "resource bundle update B storage-map add source-dir=/a target-dir=/b --force";
        let text = run(&doc, line).unwrap().0.to_text();
        assert!(text.contains("</storage></bundle>"), "{text}");
    }

    /// As pcs 0.12.3 does it.
    #[test]
    fn later_meta_attributes_come_first() {
        let made = run(&cib(""), "resource bundle create B container docker image=i").unwrap().0;
        for line in ["reset B container image=j", "update B"] {
            let (doc, _) = run(&made, &format!("resource bundle {line} meta priority=1")).unwrap();
            assert!(doc.to_text().contains("<bundle id=\"B\"><meta_attributes"), "{}", doc.to_text());
        }
    }
}
