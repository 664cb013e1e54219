//! Bundles: containers that may run a resource.

use std::iter::successors;

use cib_model::find::{CONTAINERS, container};
use cib_model::nvset::SetKind;
use cib_model::resource::{Kind, Resource};
use cib_model::{Pairs, find, id, nvset};
use xml::{Document, Element, NodeId, NodeKind};

use super::create::disable_if;
use super::meta::{MetaReport, has_values};
use super::{Expected, invalid, wait_for_state};
use crate::check::{Check, Force, is_port, number};
use crate::report::{common, quoted_list};
use crate::{Env, Error, Report, Reports, Wait, reports};

reports! {
    pub enum BundleReport {
        UnsupportedContainer { bundle_id: String, updating_options: bool } = Other(
            "Bundle '{bundle_id}' uses unsupported container type{}. Supported container types are: {}",
            if *updating_options { ", therefore it is not possible to set its container options" } else { "" },
            quoted_list(CONTAINERS)
        ),
        MastersAlreadySet =
            Other("Cannot set container option 'promoted-max' because container option 'masters' is already set"),
        MapOfOtherBundle { element: &'static str, id: String, bundle_id: String } =
            Other("{element} '{id}' exists but does not belong to bundle '{bundle_id}'"),
        MapNotFound { map_type: &'static str, id: String, bundle_id: String } =
            Other("there is no {map_type} '{id}' in the bundle '{bundle_id}'"),
        Unreachable { bundle_id: String, inner_resource_id: String } = ResourceInBundleNotAccessible(
            "Resource '{inner_resource_id}' will not be accessible by the cluster inside bundle '{bundle_id}', at least one \
             of bundle options 'control-port' or 'ip-range-start' has to be specified"
        ),
    }
}

const CONTAINER_OPTIONS: &[&str] =
    &["image", "network", "options", "promoted-max", "replicas", "replicas-per-host", "run-command"];
const NETWORK_OPTIONS: &[&str] = &["control-port", "host-interface", "host-netmask", "ip-range-start"];
const PORT_OPTIONS: &[&str] = &["id", "internal-port", "port", "range"];
const STORAGE_OPTIONS: &[&str] = &["id", "options", "source-dir", "source-dir-root", "target-dir"];
/// The cluster reaches a resource in a container through one of these network options.
const ACCESS_OPTIONS: [&str; 2] = ["control-port", "ip-range-start"];

/// The request of [`create`], [`reset`] and [`update`].
#[derive(Debug, Clone, Default)]
pub struct Bundle {
    pub id: String,
    pub container: Pairs,
    pub network: Pairs,
    /// Port mappings to add.
    pub ports: Vec<Pairs>,
    /// Storage mappings to add.
    pub storage: Vec<Pairs>,
    pub meta: Pairs,
    pub disabled: bool,
    pub wait: Wait,
}

/// The ids of the mappings that an update removes.
#[derive(Debug, Clone, Default)]
pub struct RemovedMaps {
    pub ports: Vec<String>,
    pub storage: Vec<String>,
}

impl Bundle {
    /// In an update, no option is required and an empty value removes an option.
    fn check_container(&self, is_update: bool, reports: &mut Reports) {
        let mut check = Check::new(&self.container, "container", reports).removable_if(is_update);
        check.names(CONTAINER_OPTIONS, Force::Yes);
        if !is_update {
            check.required(&["image"]);
        }
        check.not_empty("image", "image name");
        check.not_negative("promoted-max");
        check.positive("replicas");
        check.positive("replicas-per-host");
    }

    fn check_network(&self, removable: bool, reports: &mut Reports) {
        let mut check = Check::new(&self.network, "network", reports).removable_if(removable);
        check.names(NETWORK_OPTIONS, Force::Yes);
        check.port("control-port");
        check.value("host-netmask", "a number of bits of the mask (1..32)", Force::Yes, |value| {
            number(value).is_some_and(|bits| (1..=32).contains(&bits))
        });
    }

    fn check_maps(&self, doc: &Document, bundle_id: &str, reports: &mut Reports) {
        // The ids that this request creates are not in the CIB yet.
        let mut made = vec![bundle_id.to_string()];
        let mut check_id = |map: &Pairs, what: &str, reports: &mut Reports| {
            let Some(given) = map.value("id") else { return };
            let faults = common::invalid_new_id(doc, what, given);
            let is_repeated = faults.is_empty() && made.iter().any(|id| id == given);
            reports.extend(faults.into_iter().chain(is_repeated.then(|| common::id_exists(given))));
            made.push(given.to_string());
        };
        for map in &self.ports {
            Check::new(map, "port-map", reports).names(PORT_OPTIONS, Force::Yes);
            check_id(map, "port-map id", reports);
            let mut check = Check::new(map, "port-map", reports);
            check.depends("internal-port", "port");
            check.one_of(&["port", "range"]);
            check.port("port");
            check.port("internal-port");
            check.value("range", "port-port", Force::Yes, |value| {
                value.split_once('-').is_some_and(|(from, to)| is_port(from) && is_port(to))
            });
        }
        for map in &self.storage {
            Check::new(map, "storage-map", reports).names(STORAGE_OPTIONS, Force::Yes);
            check_id(map, "storage-map id", reports);
            let mut check = Check::new(map, "storage-map", reports);
            check.one_of(&["source-dir", "source-dir-root"]);
            check.required(&["target-dir"]);
        }
    }

    fn check_meta(&self, reports: &mut Reports) {
        if has_values(&self.meta) {
            reports.push(Report::warning(MetaReport::NotValidated { of: "bundle" }));
        }
    }

    /// Checks all but the container, for a request that describes a whole bundle.
    fn check_complete(&self, doc: &Document, reports: &mut Reports) {
        self.check_network(false, reports);
        self.check_maps(doc, &self.id, reports);
        self.check_meta(reports);
    }

    /// Applies the request on top of what an existing bundle has.
    fn merge_into(&self, doc: &mut Document, bundle: NodeId) {
        self.write(doc, bundle);
        nvset::update_first(doc, bundle, SetKind::Meta, &self.meta.sorted());
        disable_if(self.disabled, doc, bundle);
    }

    fn write(&self, doc: &mut Document, bundle: NodeId) {
        if let Some(container) = container(doc.element(bundle)).map(Element::id) {
            write_options(doc, container, &self.container);
        }
        let bundle_id = doc.attr(bundle, "id").unwrap_or_default().to_string();
        let given: Vec<&str> =
            self.ports.iter().chain(&self.storage).filter_map(|map| map.value("id")).collect();
        let has_options = has_values(&self.network);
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

/// An id for a mapping that is neither in the CIB nor given to another mapping of this request.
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

/// A warning if the bundle's container type is not supported.
pub fn unsupported(bundle: Element<'_>) -> Option<BundleReport> {
    let bundle_id = bundle.attr("id").unwrap_or_default().to_string();
    container(bundle)
        .is_none()
        .then_some(BundleReport::UnsupportedContainer { bundle_id, updating_options: false })
}

/// [`unsupported`] for all bundles.
pub fn all_unsupported(doc: &Document) -> impl Iterator<Item = BundleReport> {
    Resource::all(doc)
        .filter(|resource| resource.is(Kind::Bundle))
        .map(Resource::element)
        .filter_map(unsupported)
}

/// Container options can be changed only for a supported container type.
fn find_bundle<'a>(doc: &'a Document, id: &str, changes_container: bool) -> Result<Resource<'a>, Error> {
    let found = Resource::find(doc, id).filter(|found| found.is(Kind::Bundle));
    let bundle = found.ok_or_else(|| Error::Failed(common::id_not_found(doc, "bundle", id)))?;
    if changes_container && container(bundle.element()).is_none() {
        return Err(invalid(BundleReport::UnsupportedContainer {
            bundle_id: id.into(),
            updating_options: true,
        }));
    }
    Ok(bundle)
}

/// Creates an empty bundle. `container_type` is `docker` or `podman`.
///
/// # Errors
/// If validation fails, the change is refused, or the bundle does not reach its configured state.
pub fn create(env: &mut Env<'_>, container_type: &str, request: &Bundle) -> Result<(), Error> {
    env.check_wait(request.wait)?;
    env.change(|env, doc| {
        let mut reports = Reports(common::invalid_new_id(doc, "bundle name", &request.id));
        if CONTAINERS.contains(&container_type) {
            request.check_container(false, &mut reports);
        } else {
            reports.push(common::invalid_value("container type", container_type, &quoted_list(CONTAINERS)));
        }
        request.check_complete(doc, &mut reports);
        env.settle(reports)?;
        let top = find::resources(doc);
        let bundle = doc.append_with(top, "bundle", &[("id", &request.id)]);
        doc.append(bundle, container_type);
        request.write(doc, bundle);
        nvset::first_meta(doc, bundle, &request.meta.sorted());
        disable_if(request.disabled, doc, bundle);
        Ok(())
    })?;
    wait_for_state(env, std::slice::from_ref(&request.id), request.wait, Expected::AsConfigured)
}

/// Replaces all options of a bundle. Its resource stays.
///
/// # Errors
/// As [`create`].
pub fn reset(env: &mut Env<'_>, request: &Bundle) -> Result<(), Error> {
    env.check_wait(request.wait)?;
    env.change(|env, doc| {
        let bundle = find_bundle(doc, &request.id, true)?.node();
        // The request is checked against what remains, so that it can reuse the ids of the old options.
        let remainder = without_options(doc.element(bundle));
        doc.overwrite(bundle, &remainder, remainder.root());

        let mut reports = Reports::default();
        request.check_container(false, &mut reports);
        request.check_complete(doc, &mut reports);
        env.settle(reports)?;
        request.merge_into(doc, bundle);
        Ok(())
    })?;
    wait_for_state(env, std::slice::from_ref(&request.id), request.wait, Expected::AsConfigured)
}

/// A copy of a bundle with only what a request cannot express, such as its resource and comments. The elements that hold
/// options are copied empty, because ACLs may allow a user to change them but not to remove them.
fn without_options(bundle: Element<'_>) -> Document {
    let source = bundle.document();
    let nodes_in = |parent| successors(source.first_child(parent), move |node| source.next_sibling(*node));
    let is_element = |node| source.kind(node) == NodeKind::Element;
    let holds_options =
        |name| CONTAINERS.contains(&name) || ["network", "storage", SetKind::Meta.element()].contains(&name);

    let mut copy = Document::new(bundle.name());
    let top = copy.root();
    for (name, value) in bundle.attrs() {
        copy.set_attr(top, name, value);
    }

    for node in nodes_in(bundle.id()) {
        if is_element(node) && holds_options(source.name(node)) {
            let id = source.attr(node, "id").map(|id| ("id", id));
            let holder = copy.append_with(top, source.name(node), id.as_slice());
            for comment in nodes_in(node).filter(|inner| !is_element(*inner)) {
                copy.import(holder, source, comment);
            }
        } else {
            copy.import(top, source, node);
        }
    }
    copy
}

/// Changes options of a bundle. An empty value removes an option.
///
/// # Errors
/// If validation fails or the change is refused.
pub fn update(env: &mut Env<'_>, request: &Bundle, removed: &RemovedMaps) -> Result<(), Error> {
    env.check_wait(request.wait)?;
    env.change(|env, doc| {
        let bundle = find_bundle(doc, &request.id, !request.container.is_empty())?;
        let mut reports = Reports::default();
        request.check_container(true, &mut reports);
        reports.extend(check_masters(bundle, &request.container));
        reports.extend(check_reachable(bundle, &request.network));
        request.check_network(bundle.element().child("network").is_some(), &mut reports);
        request.check_maps(doc, &request.id, &mut reports);
        let ports = removed.ports.iter().map(|id| find_map(bundle, "port-mapping", "port-map", id));
        let storage = removed.storage.iter().map(|id| find_map(bundle, "storage-mapping", "storage-map", id));
        let maps: Vec<NodeId> =
            ports.chain(storage).filter_map(|map| map.map_err(|report| reports.push(report)).ok()).collect();
        request.check_meta(&mut reports);
        env.settle(reports)?;
        let bundle = bundle.node();
        // Removal comes first, so that a new mapping can reuse the id of an old one.
        maps.into_iter().for_each(|map| doc.remove(map));
        request.merge_into(doc, bundle);
        Ok(())
    })?;
    wait_for_state(env, std::slice::from_ref(&request.id), request.wait, Expected::Any)
}

fn find_map(
    bundle: Resource<'_>,
    element: &'static str,
    map_type: &'static str,
    id: &str,
) -> Result<NodeId, Report> {
    let doc = bundle.element().document();
    let own = bundle.element().descendants().find(|map| map.name() == element && map.attr("id") == Some(id));
    let bundle_id = bundle.id().to_string();
    own.map(Element::id).ok_or_else(|| match id::find(doc, id) {
        Some(other) if other.name() == element => {
            Report::new(BundleReport::MapOfOtherBundle { element, id: id.into(), bundle_id })
        }
        Some(_) => common::id_not_found(doc, map_type, id),
        None => Report::new(BundleReport::MapNotFound { map_type, id: id.into(), bundle_id }),
    })
}

/// `masters` is the former name of `promoted-max`, and the two exclude each other.
fn check_masters(bundle: Resource<'_>, given: &Pairs) -> Option<Report> {
    let has_masters =
        container(bundle.element())?.attr("masters").is_some() && given.value("masters") != Some("");
    (has_masters && !given.value("promoted-max")?.is_empty())
        .then(|| Report::new(BundleReport::MastersAlreadySet))
}

fn check_reachable(bundle: Resource<'_>, given: &Pairs) -> Option<Report> {
    let (inner, old) = (bundle.children().next()?, bundle.element().child("network")?);
    let before = ACCESS_OPTIONS.iter().any(|name| old.attr(name).is_some());
    let after =
        ACCESS_OPTIONS.iter().any(|name| given.value(name).or(old.attr(name)).is_some_and(|v| !v.is_empty()));
    (before && !after).then(|| unreachable(inner.id(), bundle.id()))
}

/// Whether the cluster can reach a resource in the bundle's containers.
pub(super) fn is_reachable(bundle: Resource<'_>) -> bool {
    let network = bundle.element().child("network");
    ACCESS_OPTIONS
        .iter()
        .any(|name| network.and_then(|network| network.attr(name)).is_some_and(|v| !v.is_empty()))
}

pub(super) fn unreachable(resource: &str, bundle: &str) -> Report {
    Report::forceable(BundleReport::Unreachable {
        bundle_id: bundle.into(),
        inner_resource_id: resource.into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reset_keeps_what_a_request_cannot_express() {
        let bundle = |parts: &str| {
            let text = format!(
                "<bundle id='b' description='d'><!--c-->{parts}<primitive id='p' type='T'/></bundle>"
            );
            Document::parse(&text).unwrap()
        };
        let old = bundle(
            "<podman image='i'/><meta_attributes id='m' score='1'><!--k--><nvpair id='n'/></meta_attributes>",
        );
        let expected = bundle("<podman/><meta_attributes id='m'><!--k--></meta_attributes>");
        assert_eq!(without_options(old.root_element()).to_text(), expected.to_text());
    }
}
