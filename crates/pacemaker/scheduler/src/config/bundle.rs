//! The resources and nodes that a bundle implies.
//!
//! The parameters built here enter digests, so any change to their text restarts existing containers.

use std::sync::Arc;

use base::{Task, parse_bool};
use cib_model::text::{Str, Table, min_int, parse_int};
use xml::Element;

use super::definition::{Templates, present};
use super::draft::{self, Draft, INSTANCES_MAX};
use super::tree::{insert, link_node};
use super::{Bundle, Configuration, Definition, Details, Kind, Operation, Replica, Resource, meta, nodes};
use crate::{Messages, ResourceIdx};

const AUTHKEY: &str = "/etc/pacemaker/authkey";
const DEFAULT_CONTROL_PORT: &str = "3121";
/// Stands for the address of a replica that has none although the bundle has a range.
const NO_ADDRESS: &str = "(null)";

/// Adds a bundle with all its parts. Returns `None` if it is invalid.
pub(super) fn add(
    config: &mut Configuration,
    element: Element<'_>,
    templates: &Templates<'_>,
) -> Option<ResourceIdx> {
    Some(BundleDraft::read(config, element, templates)?.expand(config))
}

/// A valid bundle that is not yet part of the configuration. An invalid one therefore leaves no parts or nodes behind.
struct BundleDraft<'a> {
    source: Source<'a>,
    resource: Resource,
    bundle: Bundle,
    /// The clone of the primitive, if there is one.
    service: Option<Draft>,
}

impl<'a> BundleDraft<'a> {
    fn read(
        config: &mut Configuration,
        element: Element<'a>,
        templates: &Templates<'_>,
    ) -> Option<BundleDraft<'a>> {
        let definition = Definition::read(element, templates, &mut config.messages)?;
        let source = Source::of(element)?;
        let mut bundle = source.limits();
        if bundle.replicas_max > INSTANCES_MAX {
            config.messages.error(format!("Bundle {} has more than {INSTANCES_MAX} replicas", source.id));
            return None;
        }

        let resource = Resource {
            is_unique: bundle.replicas_per_host > 1,
            details: Details::Bundle(Box::new(bundle.clone())),
            ..meta::resolve(config, definition, Kind::Bundle, &[])
        };
        if !source.has_primitive {
            return Some(BundleDraft { source, resource, bundle, service: None });
        }

        bundle.replicas_per_host =
            source.reachable_per_host(bundle.replicas_per_host, &mut config.messages)?;
        let service = draft::clone(config, source.inner_clone(&bundle), element, templates, &[&resource])?;
        Some(BundleDraft { source, resource, bundle, service: Some(service) })
    }

    /// There is one replica for each instance of the primitive, whose agent may allow fewer than are configured.
    fn replica_count(&self) -> u32 {
        let clone = self.service.as_ref().and_then(|service| service.resource.as_clone());
        clone.map_or(self.bundle.replicas_max, |clone| clone.max)
    }

    fn expand(self, config: &mut Configuration) -> ResourceIdx {
        let addresses = self.source.addresses(self.replica_count());
        let BundleDraft { source, resource, mut bundle, service } = self;
        let index = insert(config, Draft { resource: resource.clone(), parts: Vec::new() }, None, None);
        for number in 0..addresses.len() {
            let replica = add_replica(config, &source, (index, &resource), &addresses, number);
            bundle.containers.push(replica.container);
            bundle.replicas.push(replica);
        }

        if let Some(service) = service {
            let clone = insert(config, service, Some(index), None);
            let instances = config.resources[clone].children.clone();
            for (replica, instance) in bundle.replicas.iter_mut().zip(instances) {
                attach_instance(config, replica, instance, clone, index);
            }
            bundle.inner_clone = Some(clone);
        }

        config.resources[index].details = Details::Bundle(Box::new(bundle));
        index
    }
}

/// Adds the resources that make up one replica.
fn add_replica(
    config: &mut Configuration,
    source: &Source<'_>,
    (index, bundle): (ResourceIdx, &Resource),
    addresses: &[Option<Str>],
    number: usize,
) -> Replica {
    let add_part = |config: &mut Configuration, definition| {
        let part = Draft::primitive(config, definition, &[bundle]);
        insert(config, part, Some(index), None)
    };
    let address = addresses[number].as_deref();
    let container = add_part(config, source.container(addresses, number));
    let ip = source.first_address().map(|_| add_part(config, source.ip(address)));
    let mut replica = Replica {
        address: address.map(Str::from),
        container,
        ip,
        connection: None,
        instance: None,
        node: None,
    };
    if let Some(primitive) = source.element.child("primitive") {
        let mut name = format!("{}-{number}", source.id);
        if config.resource_with_id(&name).is_some() {
            name = format!(
                "pcmk-internal-{}:{number}-remote-{number}",
                primitive.attr("id").unwrap_or_default()
            );
        }
        let launcher = &config.resources[container].id;
        let definition =
            Definition::connection(&name, launcher, address.or(Some("#uname")), Some(source.control_port()));
        let (node, connection) = (nodes::imply(config, &name), add_part(config, definition));
        config.resources[connection].uses_host_address = address.is_none();
        config.nodes[node].replica = Some((index, number));
        link_node(config, connection);
        (replica.node, replica.connection) = (Some(node), Some(connection));
    }
    replica
}

/// Ties an instance of the bundled primitive to the replica that runs it.
fn attach_instance(
    config: &mut Configuration,
    replica: &mut Replica,
    instance: ResourceIdx,
    clone: ResourceIdx,
    bundle: ResourceIdx,
) {
    let resources = &mut config.resources;
    replica.instance = Some(instance);
    if let Some(address) = &replica.address {
        Arc::make_mut(&mut resources[instance].meta).add("external-ip", address.clone());
    }
    resources[replica.container].utilization = std::mem::take(&mut resources[instance].utilization);
    resources[clone].notify |= resources[instance].notify;
    if let Some(target) = resources[instance].meta.get_str("container-attribute-target") {
        for ancestor in [clone, bundle] {
            Arc::make_mut(&mut resources[ancestor].meta).set("container-attribute-target", target.clone());
            resources[ancestor].uses_host_attributes = resources[instance].uses_host_attributes;
        }
    }
}

/// A `<bundle>`.
struct Source<'a> {
    id: &'a str,
    element: Element<'a>,
    engine_name: &'static str,
    engine: Element<'a>,
    has_primitive: bool,
}

/// A path of the host that is visible in a container.
struct Mount<'a> {
    source: String,
    target: &'a str,
    options: Option<&'a str>,
    is_per_replica: bool,
}

impl<'a> Source<'a> {
    fn of(element: Element<'a>) -> Option<Source<'a>> {
        let (engine_name, engine) =
            ["docker", "podman"].into_iter().find_map(|name| Some((name, element.child(name)?)))?;
        Some(Source {
            id: element.attr("id")?,
            element,
            engine_name,
            engine,
            has_primitive: element.child("primitive").is_some(),
        })
    }

    fn network(&self, attribute: &str) -> Option<&'a str> {
        self.element.child("network")?.attr(attribute)
    }

    fn first_address(&self) -> Option<&'a str> {
        self.network("ip-range-start")
    }

    fn control_port(&self) -> &'a str {
        self.network("control-port").unwrap_or(DEFAULT_CONTROL_PORT)
    }

    /// To how many of the `wanted` replicas on one host the cluster can connect. `None` if it can reach none.
    fn reachable_per_host(&self, wanted: u32, messages: &mut Messages) -> Option<u32> {
        let id = self.id;
        match (self.first_address(), self.network("control-port")) {
            (None, None) => {
                messages.error(format!(
                    "Cannot control the resource in {id} without either ip-range-start or control-port"
                ));
                None
            }
            // The replicas would share the host's address and the port.
            (None, Some(_)) if wanted > 1 => {
                messages
                    .error(format!("Specifying the 'control-port' for {id} requires 'replicas-per-host=1'"));
                Some(1)
            }
            _ => Some(wanted),
        }
    }

    /// How many replicas there are in all, on one host, and in the promoted role.
    fn limits(&self) -> Bundle {
        let limit =
            |name, minimum| self.engine.attr(name).map(|text| min_int(Some(text), minimum).unsigned_abs());
        let promoted_max = limit("promoted-max", 0).or(limit("masters", 0)).unwrap_or(0);
        Bundle {
            engine: self.engine_name,
            image: self.engine.attr("image").map(Str::from),
            replicas_max: limit("replicas", 1).unwrap_or(promoted_max.max(1)),
            replicas_per_host: limit("replicas-per-host", 1).unwrap_or(1),
            promoted_max,
            inner_clone: None,
            replicas: Vec::new(),
            containers: Vec::new(),
        }
    }

    /// The clone that holds the instances of the bundled primitive.
    fn inner_clone(&self, limits: &Bundle) -> Definition {
        let mut implied_meta = Table::from_iter([
            ("ordered", "true".to_string()),
            ("clone-max", limits.replicas_max.to_string()),
            ("clone-node-max", limits.replicas_per_host.to_string()),
            ("globally-unique", (limits.replicas_per_host > 1).to_string()),
        ]);
        let mut suffix = "clone";
        if limits.promoted_max > 0 {
            suffix = "master";
            implied_meta.set("promotable", "true");
            implied_meta.set("promoted-max", limits.promoted_max.to_string());
        }
        Definition {
            implied_meta,
            ..Definition::with_attributes(Table::from_iter([("id", format!("{}-{suffix}", self.id))]))
        }
    }

    /// The IP address of each replica, if the bundle has a range.
    fn addresses(&self, count: u32) -> Vec<Option<Str>> {
        let mut addresses: Vec<Option<Str>> = Vec::new();
        for _ in 0..count {
            addresses.push(match addresses.last() {
                Some(Some(previous)) => next_address(previous),
                _ => self.first_address().map(Str::from),
            });
        }
        addresses
    }

    /// The resource that gives a replica its IP address.
    fn ip(&self, address: Option<&str>) -> Definition {
        let netmask = self.network("host-netmask").or(Some("32"));
        let parameters =
            present([("ip", address), ("nic", self.network("host-interface")), ("cidr_netmask", netmask)]);
        monitored_part(&format!("{}-ip-{}", self.id, address.unwrap_or(NO_ADDRESS)), "IPaddr2", parameters)
    }

    /// The resource that runs a replica's container.
    fn container(&self, addresses: &[Option<Str>], number: usize) -> Definition {
        let mounts = self.mounts(number);
        let mount_points: Vec<&str> =
            mounts.iter().filter(|mount| mount.is_per_replica).map(|mount| &*mount.source).collect();
        let parameters = present([
            ("image", self.engine.attr("image")),
            ("allow_pull", Some("true")),
            ("force_kill", Some("false")),
            ("reuse", Some("false")),
            ("run_opts", Some(&self.run_options(&mounts, addresses, number))),
            ("mount_points", Some(&mount_points.join(","))),
            (
                "run_cmd",
                self.engine
                    .attr("run-command")
                    .or(self.has_primitive.then_some("/usr/sbin/pacemaker-remoted")),
            ),
            ("monitor_cmd", Some("/bin/true")),
        ]);
        monitored_part(&format!("{}-{}-{number}", self.id, self.engine_name), self.engine_name, parameters)
    }

    /// The configured mounts of a replica, and those that Pacemaker Remote needs.
    fn mounts(&self, number: usize) -> Vec<Mount<'a>> {
        let shared = |source: &str, target, options| Mount {
            source: source.to_string(),
            target,
            options,
            is_per_replica: false,
        };
        let per_replica = |root: &str, target, options| Mount {
            source: format!("{root}/{}-{number}", self.id),
            target,
            options,
            is_per_replica: true,
        };
        let mut mounts = Vec::new();
        for mapping in
            self.element.child("storage").into_iter().flat_map(|all| all.children_named("storage-mapping"))
        {
            match ["source-dir", "source-dir-root", "target-dir", "options"].map(|name| mapping.attr(name)) {
                [Some(source), _, Some(target), options] => mounts.push(shared(source, target, options)),
                [None, Some(root), Some(target), options] => mounts.push(per_replica(root, target, options)),
                _ => {}
            }
        }
        if self.has_primitive {
            mounts.push(shared(AUTHKEY, AUTHKEY, None));
            if mounts.iter().all(|mount| mount.target != "/var/log") {
                mounts.push(per_replica("/var/log/pacemaker/bundles", "/var/log", None));
            }
        }
        mounts
    }

    /// Each port of the host with that of the container.
    fn ports(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let mappings =
            self.element.child("network").into_iter().flat_map(|all| all.children_named("port-mapping"));
        let configured = mappings.filter_map(|mapping| match mapping.attr("port") {
            Some(port) => Some((port, mapping.attr("internal-port").unwrap_or(port))),
            None => mapping.attr("range").map(|range| (range, range)),
        });
        configured.chain(self.has_primitive.then_some((self.control_port(), self.control_port())))
    }

    /// The options for the container runtime. They enter the digest, so any change restarts the containers.
    fn run_options(&self, mounts: &[Mount<'_>], addresses: &[Option<Str>], number: usize) -> String {
        let (id, network) = (self.id, self.engine.attr("network"));
        let mut text = String::new();
        if self.engine_name == "docker" {
            text += " --restart=no";
        }
        if self.first_address().is_some() {
            text += &format!(" -h {id}-{number}");
        }
        text += " -e PCMK_stderr=1";
        if let Some(network) = network {
            text += &format!(" --net={network}");
        }
        text += &format!(" -e PCMK_remote_port={}", self.control_port());
        for mount in mounts {
            text += &format!(" -v {}:{}", mount.source, mount.target);
            if let Some(options) = mount.options {
                text += &format!(":{options}");
            }
        }
        for (port, target) in self.ports() {
            match &addresses[number] {
                Some(address) => text += &format!(" -p {address}:{port}:{target}"),
                None if network != Some("host") => text += &format!(" -p {port}:{target}"),
                None => {}
            }
        }
        if let Some(options) = self.engine.attr("options") {
            text += &format!(" {options}");
        }
        text.push(' ');
        if self.first_address().is_some() {
            let add_host = self.network("add-host").and_then(parse_bool).unwrap_or(true);
            for (peer, address) in addresses.iter().enumerate() {
                let address = address.as_deref().unwrap_or(NO_ADDRESS);
                if add_host {
                    text += &format!(" --add-host={id}-{peer}:{address}");
                } else {
                    text += &format!(" --hosts-entry={address}={id}-{peer}");
                }
            }
        }
        text
    }
}

/// A container or IP address.
fn monitored_part(name: &str, agent: &str, implied_parameters: Table) -> Definition {
    let valid = |(position, letter): (usize, char)| match letter {
        _ if letter.is_alphabetic() || matches!(letter, '_' | ':') => letter,
        _ if position == 0 => '_',
        '0'..='9' | '-' => letter,
        _ => '.',
    };
    let id: String = name.chars().enumerate().map(valid).collect();
    let operations = vec![Operation::implied(&id, Task::Monitor, "60s", None)];
    Definition { implied_parameters, operations, ..Definition::implied(&id, "heartbeat", agent) }
}

fn next_address(address: &str) -> Option<Str> {
    let octets: Vec<u32> =
        address.splitn(4, '.').map(|octet| Some(parse_int(octet)? as u32)).collect::<Option<_>>()?;
    match octets[..] {
        [a, b, c @ ..=253, d @ ..=253] => Some(format!("{a}.{b}.{c}.{}", d + 1).into()),
        [a, b, c @ ..=253, _] => Some(format!("{a}.{b}.{}.1", c + 1).into()),
        _ => None,
    }
}
