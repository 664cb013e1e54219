//! The configured resources as data, with the member names and the order of upstream's JSON.

use cib_model::find;
use cib_model::nvset::{self, SetKind};
use cib_model::resource::{Kind, Operation, Resource};
use serde::Serialize;
use xml::{Document, Element, NodeId};

use crate::export::NvSet;
use crate::{Env, Error};

/// A copy of the CIB for display, in which each legacy `<master>` has the option `promotable`. The added pair has no id.
pub fn with_promotable(doc: &Document) -> Document {
    let mut shown = doc.clone();
    let masters: Vec<NodeId> =
        Resource::all(doc).filter(|one| one.is_legacy_master()).map(Resource::node).collect();
    for master in masters {
        let kind = SetKind::Meta.element();
        let set = shown.child(master, kind).unwrap_or_else(|| shown.append_with(master, kind, &[("id", "")]));
        nvset::append_pair(&mut shown, set, "", "promotable", "true");
    }
    shown
}

/// All resources and fence devices, as [`Configured`] serialises them.
///
/// # Errors
/// If the CIB cannot be read.
pub fn configured(env: &mut Env<'_>) -> Result<serde_json::Value, Error> {
    let doc = with_promotable(&env.load()?);
    super::bundle::all_unsupported(&doc).for_each(|warning| env.warn(warning));
    let mut all: Vec<Resource<'_>> = Resource::all(&doc).collect();
    all.sort_by_key(|resource| resource.is_fence_device() || resource.is_legacy_master());
    Ok(serde_json::json!(Configured::from_iter(all)))
}

/// Resources by kind, each in the order in which it was given.
#[derive(Debug, Default, Serialize)]
pub struct Configured<'a> {
    primitives: Vec<Primitive<'a>>,
    clones: Vec<CloneConfig<'a>>,
    groups: Vec<Group<'a>>,
    bundles: Vec<Bundle<'a>>,
}

impl<'a> FromIterator<Resource<'a>> for Configured<'a> {
    fn from_iter<I: IntoIterator<Item = Resource<'a>>>(resources: I) -> Self {
        let mut all = Configured::default();
        for resource in resources {
            let (id, element) = (resource.id(), resource.element());
            let (description, sets) = (element.attr("description"), Sets::of(element));
            let mut members = resource.children().map(Resource::id);
            match resource.kind() {
                Kind::Primitive => all.primitives.push(Primitive::of(resource)),
                Kind::Clone => {
                    all.clones.push(CloneConfig { id, description, member_id: members.next(), sets })
                }
                Kind::Group => {
                    all.groups.push(Group { id, description, member_ids: members.collect(), sets })
                }
                Kind::Bundle => all.bundles.push(Bundle::of(resource)),
            }
        }
        all
    }
}

fn boolean(element: Element<'_>, name: &str) -> Option<bool> {
    element.attr(name).map(base::is_true)
}

fn number(element: Element<'_>, name: &str) -> Option<i64> {
    element.attr(name)?.parse().ok()
}

#[derive(Debug, Serialize)]
struct Sets<'a> {
    meta_attributes: Vec<NvSet<'a>>,
    instance_attributes: Vec<NvSet<'a>>,
}

impl<'a> Sets<'a> {
    fn of(owner: Element<'a>) -> Self {
        Sets {
            meta_attributes: NvSet::all(owner, SetKind::Meta.element()),
            instance_attributes: NvSet::all(owner, SetKind::Instance.element()),
        }
    }
}

#[derive(Debug, Serialize)]
struct Agent<'a> {
    standard: Option<&'a str>,
    provider: Option<&'a str>,
    r#type: Option<&'a str>,
}

#[derive(Debug, Serialize)]
struct Primitive<'a> {
    id: &'a str,
    agent_name: Agent<'a>,
    description: Option<&'a str>,
    operations: Vec<OperationConfig<'a>>,
    #[serde(flatten)]
    sets: Sets<'a>,
    utilization: Vec<NvSet<'a>>,
}

impl<'a> Primitive<'a> {
    fn of(resource: Resource<'a>) -> Self {
        let element = resource.element();
        let text = |name: &str| element.attr(name);
        Primitive {
            id: resource.id(),
            agent_name: Agent { standard: text("class"), provider: text("provider"), r#type: text("type") },
            description: text("description"),
            operations: resource.operations().map(OperationConfig::of).collect(),
            sets: Sets::of(element),
            utilization: NvSet::all(element, SetKind::Utilization.element()),
        }
    }
}

#[derive(Debug, Serialize)]
struct OperationConfig<'a> {
    id: &'a str,
    name: &'a str,
    interval: Option<&'a str>,
    description: Option<&'a str>,
    start_delay: Option<&'a str>,
    interval_origin: Option<&'a str>,
    timeout: Option<&'a str>,
    enabled: Option<bool>,
    record_pending: Option<bool>,
    role: Option<&'a str>,
    on_fail: Option<&'a str>,
    #[serde(flatten)]
    sets: Sets<'a>,
}

impl<'a> OperationConfig<'a> {
    fn of(operation: Operation<'a>) -> Self {
        let element = operation.element();
        OperationConfig {
            id: operation.id(),
            name: operation.name(),
            interval: operation.interval(),
            description: element.attr("description"),
            start_delay: element.attr("start-delay"),
            interval_origin: element.attr("interval-origin"),
            timeout: element.attr("timeout"),
            enabled: boolean(element, "enabled"),
            record_pending: boolean(element, "record-pending"),
            role: operation.role(),
            on_fail: element.attr("on-fail"),
            sets: Sets::of(element),
        }
    }
}

#[derive(Debug, Serialize)]
struct CloneConfig<'a> {
    id: &'a str,
    description: Option<&'a str>,
    member_id: Option<&'a str>,
    #[serde(flatten)]
    sets: Sets<'a>,
}

#[derive(Debug, Serialize)]
struct Group<'a> {
    id: &'a str,
    description: Option<&'a str>,
    member_ids: Vec<&'a str>,
    #[serde(flatten)]
    sets: Sets<'a>,
}

#[derive(Debug, Serialize)]
struct Bundle<'a> {
    id: &'a str,
    description: Option<&'a str>,
    member_id: Option<&'a str>,
    container_type: Option<&'a str>,
    container_options: Option<Container<'a>>,
    network: Option<Network<'a>>,
    port_mappings: Vec<PortMapping<'a>>,
    storage_mappings: Vec<StorageMapping<'a>>,
    #[serde(flatten)]
    sets: Sets<'a>,
}

#[derive(Debug, Serialize)]
struct Container<'a> {
    image: Option<&'a str>,
    replicas: Option<i64>,
    replicas_per_host: Option<i64>,
    promoted_max: Option<i64>,
    run_command: Option<&'a str>,
    network: Option<&'a str>,
    options: Option<&'a str>,
}

#[derive(Debug, Serialize)]
struct Network<'a> {
    ip_range_start: Option<&'a str>,
    control_port: Option<i64>,
    host_interface: Option<&'a str>,
    host_netmask: Option<i64>,
    add_host: Option<bool>,
}

#[derive(Debug, Serialize)]
struct PortMapping<'a> {
    id: &'a str,
    port: Option<i64>,
    internal_port: Option<i64>,
    range: Option<&'a str>,
}

#[derive(Debug, Serialize)]
struct StorageMapping<'a> {
    id: &'a str,
    source_dir: Option<&'a str>,
    source_dir_root: Option<&'a str>,
    target_dir: Option<&'a str>,
    options: Option<&'a str>,
}

pub fn port_mappings(bundle: Element<'_>) -> impl Iterator<Item = Element<'_>> {
    bundle.child("network").into_iter().flat_map(|network| network.children_named("port-mapping"))
}

pub fn storage_mappings(bundle: Element<'_>) -> impl Iterator<Item = Element<'_>> {
    bundle.child("storage").into_iter().flat_map(|storage| storage.children_named("storage-mapping"))
}

impl<'a> Bundle<'a> {
    fn of(bundle: Resource<'a>) -> Self {
        let element = bundle.element();
        let container = find::container(element);
        let options = |container: Element<'a>| Container {
            image: container.attr("image"),
            replicas: number(container, "replicas"),
            replicas_per_host: number(container, "replicas-per-host"),
            promoted_max: number(container, "promoted-max").or(number(container, "masters")),
            run_command: container.attr("run-command"),
            network: container.attr("network"),
            options: container.attr("options"),
        };
        let network = |network: Element<'a>| Network {
            ip_range_start: network.attr("ip-range-start"),
            control_port: number(network, "control-port"),
            host_interface: network.attr("host-interface"),
            host_netmask: number(network, "host-netmask"),
            add_host: boolean(network, "add-host"),
        };
        let port = |map: Element<'a>| PortMapping {
            id: map.attr("id").unwrap_or_default(),
            port: number(map, "port"),
            internal_port: number(map, "internal-port"),
            range: map.attr("range"),
        };
        let storage = |map: Element<'a>| StorageMapping {
            id: map.attr("id").unwrap_or_default(),
            source_dir: map.attr("source-dir"),
            source_dir_root: map.attr("source-dir-root"),
            target_dir: map.attr("target-dir"),
            options: map.attr("options"),
        };
        Bundle {
            id: bundle.id(),
            description: element.attr("description"),
            member_id: bundle.children().next().map(Resource::id),
            container_type: container.map(Element::name),
            container_options: container.map(options),
            network: element.child("network").map(network),
            port_mappings: port_mappings(element).map(port).collect(),
            storage_mappings: storage_mappings(element).map(storage).collect(),
            sets: Sets::of(element),
        }
    }
}
