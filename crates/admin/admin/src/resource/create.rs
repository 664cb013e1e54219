//! Creating primitives and fence devices.

use cib_model::nvset::SetKind;
use cib_model::resource::{AgentName, Kind, Resource};
use cib_model::{Pairs, find, id, nodes, nvset, role};
use xml::{Document, NodeId};

use super::guest::{self, GuestReport};
use super::meta::{MetaReport, MetaScope, has_values, unknown_meta};
use super::{
    Adjacent, Expected, GroupReport, bundle, clone, fence_device_deprecated, group, invalid, missing,
    self_validation, wait_for_state,
};
use crate::agent::{self, AgentReport, Library, Metadata};
use crate::report::common;
use crate::{Env, Error, Report, Reports, Wait, reports, schema};

reports! {
    pub enum CreateReport {
        BundleOccupied { bundle_id: String, resource_id: String } = ResourceBundleAlreadyContainsAResource(
            "bundle '{bundle_id}' already contains resource '{resource_id}', a bundle may contain at most one resource"
        ),
    }
}

/// The codes to put into [`Force::codes`](crate::Force) to override one check of a new resource and no other.
pub mod allow {
    use crate::Code;

    pub const ABSENT_AGENT: &[Code] = &[Code::UnableToGetAgentMetadata];
    pub const INVALID_OPERATION: &[Code] = &[Code::InvalidOptionValue];
    pub const INVALID_INSTANCE_ATTRIBUTES: &[Code] = &[
        Code::AgentSelfValidationResult,
        Code::DeprecatedOption,
        Code::InvalidOptions,
        Code::RequiredOptionOfAlternativesIsMissing,
        Code::RequiredOptionsAreMissing,
        Code::ResourceInstanceAttrGroupValueNotUnique,
        Code::ResourceInstanceAttrValueNotUnique,
    ];
    pub const NOT_SUITABLE_COMMAND: &[Code] = &[Code::UseCommandNodeAddGuest, Code::UseCommandNodeAddRemote];
    pub const INCOMPATIBLE_CLONE_META: &[Code] = &[Code::ResourceCloneIncompatibleMetaAttributes];
}

#[derive(Debug, Clone, Default)]
pub struct NewPrimitive {
    pub id: String,
    /// A full name, or the type of an installed OCF agent.
    pub agent: String,
    pub parameters: Pairs,
    pub meta: Pairs,
    /// Each has the name of its action under the key `name`.
    pub operations: Vec<Pairs>,
    pub disabled: bool,
    /// Of the operations that the agent recommends, add only the monitors.
    pub no_default_operations: bool,
    /// Treat a failure of the agent's `validate-all` as an error instead of a warning.
    pub enforce_agent_validation: bool,
}

/// Where a new primitive goes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Place {
    #[default]
    Top,
    /// A new clone. It is promotable if `meta` says so.
    Clone { id: Option<String>, meta: Pairs },
    /// An existing bundle.
    Bundle(String),
    /// A group, which is created if it does not exist.
    Group { id: String, adjacent: Option<Adjacent> },
}

#[derive(Debug, Clone, Default)]
pub struct Create {
    pub primitive: NewPrimitive,
    pub place: Place,
    pub wait: Wait,
}

/// Creates a resource. For a fence device this is deprecated; see [`create_fence_device`].
///
/// # Errors
/// If validation fails, the change is refused, or the resource does not reach its configured state.
pub fn create(env: &mut Env<'_>, request: &Create) -> Result<(), Error> {
    let Create { primitive, place, wait } = request;
    if primitive.agent.starts_with("stonith:") {
        env.report(fence_device_deprecated());
    }
    env.check_wait(*wait)?;
    let library = Library::new(&env.paths.agents);
    let look_up = || look_up(&library, &primitive.agent);
    #[allow(clippy::disallowed_methods, reason = "the thread only reads the agent's metadata")]
    std::thread::scope(|scope| {
        // The agent prints its metadata while the CIB is loaded.
        let mut pending = Some(scope.spawn(look_up));
        env.change(|env, doc| {
            let found = pending.take().and_then(|pending| pending.join().ok());
            let metadata = accept_agent(env, &primitive.agent, found.unwrap_or_else(look_up))?;
            add_in_place(env, doc, &with_unfencing(primitive, &metadata), &metadata, place)
        })
    })?;
    wait_for_state(env, std::slice::from_ref(&primitive.id), *wait, Expected::AsConfigured)
}

/// Creates a fence device. The agent's name may omit `stonith:`.
///
/// # Errors
/// As [`create`].
pub fn create_fence_device(env: &mut Env<'_>, device: &NewPrimitive, wait: Wait) -> Result<(), Error> {
    let kind = device.agent.trim_start_matches("stonith:");
    if kind.contains(':') {
        return Err(invalid(AgentReport::InvalidFenceAgentName { name: device.agent.clone() }));
    }
    env.check_wait(wait)?;
    let device = NewPrimitive { agent: format!("stonith:{kind}"), ..device.clone() };
    env.change(|env, doc| {
        let metadata = load_agent(env, &device.agent)?;
        add_primitive(env, doc, &with_unfencing(&device, &metadata), &metadata).map(drop)
    })?;
    wait_for_state(env, &[device.id], wait, Expected::AsConfigured)
}

/// The cluster starts no resource on a node until the devices that provide unfencing have unfenced it.
fn with_unfencing(new: &NewPrimitive, metadata: &Metadata) -> NewPrimitive {
    let mut new = new.clone();
    if metadata.unfences && metadata.name.is_fence_agent() {
        new.meta.set("provides", "unfencing");
    }
    new
}

fn add_in_place(
    env: &mut Env<'_>,
    doc: &mut Document,
    new: &NewPrimitive,
    metadata: &Metadata,
    place: &Place,
) -> Result<(), Error> {
    if let Place::Clone { meta, .. } = place {
        env.settle(Reports(clone::incompatible_options(metadata, meta, None)))?;
    }
    if new.operations.iter().any(|operation| operation.value("on-fail") == Some("demote")) {
        schema::require(env, doc, schema::DEMOTE, schema::UPGRADED)?;
    }
    env.settle(check_remote(env, doc, new, &metadata.name))?;
    let pending = check_place(env, doc, place)?;
    let primitive = insert(env, doc, new, metadata, pending)?;
    let outer = match place {
        Place::Top => primitive,
        Place::Clone { id, meta } => {
            let clone = clone::wrap(doc, primitive, id.as_deref())?;
            nvset::first_meta(doc, clone, &meta.sorted());
            clone
        }
        Place::Bundle(bundle) => put_in_bundle(env, doc, primitive, bundle).map(|()| primitive)?,
        Place::Group { id, adjacent } => {
            put_in_group(doc, primitive, id, adjacent.as_ref()).map(|()| primitive)?
        }
    };
    disable_if(new.disabled, doc, outer);
    Ok(())
}

pub(super) fn disable_if(disabled: bool, doc: &mut Document, resource: NodeId) {
    if disabled {
        nvset::set_meta(doc, resource, "target-role", "Stopped");
    }
}

/// Returns the findings that are to be reported together with those about the primitive.
fn check_place(env: &mut Env<'_>, doc: &Document, place: &Place) -> Result<Reports, Error> {
    let mut reports = Reports::default();
    match place {
        Place::Clone { id: clone_id, meta } => {
            if let Some(clone_id) = clone_id {
                reports.extend(common::invalid_id("id", clone_id));
                reports.extend(id::exists(doc, clone_id).then(|| common::id_exists(clone_id)));
            }
            if has_values(meta) {
                reports.push(Report::warning(MetaReport::NotValidated { of: "clone" }));
            }
            env.settle(std::mem::take(&mut reports))?;
        }
        Place::Group { id: group, adjacent } => {
            if let Some(adjacent) = adjacent.as_ref().filter(|adjacent| !id::exists(doc, adjacent.id())) {
                return Err(missing(doc, adjacent.id(), "").into());
            }
            if !id::exists(doc, group) {
                reports.extend(common::invalid_id("group name", group));
            }
        }
        Place::Top | Place::Bundle(_) => {}
    }
    Ok(reports)
}

fn check_remote(env: &Env<'_>, doc: &Document, new: &NewPrimitive, agent: &AgentName) -> Reports {
    let mut reports = Reports::default();
    if agent.is_remote_connection() {
        reports.push(Report::forceable(GuestReport::UseAddRemote));
        let address = new.parameters.value("server").unwrap_or(&new.id);
        if nodes::remotes(doc).iter().any(|node| node.address == address) {
            reports.push(guest::address_in_use(address));
        }
        reports.extend(guest::member_conflicts(env, None, Some(address)));
    }
    if let Some(name) = new.meta.value("remote-node") {
        reports.push(Report::forceable(GuestReport::UseAddGuest));
        guest::guest_conflicts(doc, name, new.meta.value("remote-addr"), &mut reports);
        reports.extend(guest::member_conflicts(env, Some(name), new.meta.value("remote-addr")));
    }
    reports
}

/// The metadata of the agent for a new resource; empty metadata if the caller overrides a missing agent.
///
/// # Errors
/// If the name is invalid or ambiguous, or the agent provides no metadata.
pub fn load_agent(env: &mut Env<'_>, agent: &str) -> Result<Metadata, Error> {
    let found = look_up(&Library::new(&env.paths.agents), agent);
    accept_agent(env, agent, found)
}

/// An agent's full name and its metadata.
type Found = Result<(AgentName, Result<Metadata, Report>), Report>;

fn look_up(library: &Library, agent: &str) -> Found {
    let name = library.resolve(agent)?;
    let metadata = library.metadata(&name);
    Ok((name, metadata))
}

fn accept_agent(env: &mut Env<'_>, entered: &str, found: Found) -> Result<Metadata, Error> {
    let (name, metadata) = found?;
    agent::report_guess(env, entered, &name);
    metadata.or_else(|report| env.settle(Reports(vec![report])).map(|()| Metadata::unknown(&name)))
}

/// Validates a new primitive and appends it to the resources. This is a step for operations that create several elements.
///
/// # Errors
/// If validation fails.
pub fn add_primitive(
    env: &mut Env<'_>,
    doc: &mut Document,
    new: &NewPrimitive,
    metadata: &Metadata,
) -> Result<NodeId, Error> {
    let primitive = insert(env, doc, new, metadata, Reports::default())?;
    disable_if(new.disabled, doc, primitive);
    Ok(primitive)
}

fn check_id(doc: &Document, id: &str, noun: &str) -> Option<Report> {
    if !id::exists(doc, id) {
        return common::invalid_id(&format!("{noun} name"), id).into_iter().next();
    }
    let next = format!("pcs {noun} config {id} (to change it: pcs {noun} update {id} …)");
    Some(Report { next: find::resource(doc, id).map(|_| next), ..common::id_exists(id) })
}

/// `reports` are earlier findings, which are reported together with those made here.
fn insert(
    env: &mut Env<'_>,
    doc: &mut Document,
    new: &NewPrimitive,
    metadata: &Metadata,
    mut reports: Reports,
) -> Result<NodeId, Error> {
    let name = &metadata.name;
    let (noun, scope) = if name.is_fence_agent() {
        ("stonith", MetaScope::FenceDevice)
    } else {
        ("resource", MetaScope::Resource)
    };
    if let Some(report) = check_id(doc, &new.id, noun) {
        reports.0.into_iter().for_each(|earlier| env.report(earlier));
        return Err(Error::Failed(report));
    }
    let mut operations =
        agent::check_operations(metadata, &new.operations, role::new_names(doc), &mut reports);
    env.settle(reports)?;
    agent::add_default_operations(
        env,
        metadata,
        &mut operations,
        new.no_default_operations,
        role::new_names(doc),
    );

    let mut reports = Reports(agent::instance_attributes(metadata, &new.parameters, None, doc));
    reports.extend(unknown_meta(scope, &new.meta));
    env.settle(reports)?;
    let parameters = new.parameters.0.iter().cloned().collect();
    env.settle(self_validation::validate(
        env,
        metadata,
        &new.id,
        None,
        &parameters,
        new.enforce_agent_validation,
    ))?;

    let top = find::resources(doc);
    let primitive =
        doc.append_with(top, "primitive", &[("id", &new.id), ("class", &name.class), ("type", &name.kind)]);
    if let Some(provider) = &name.provider {
        doc.set_attr(primitive, "provider", provider);
    }
    if !new.parameters.is_empty() {
        nvset::append(doc, primitive, SetKind::Instance, &new.parameters.sorted());
    }
    nvset::first_meta(doc, primitive, &new.meta.sorted());
    write_operations(doc, primitive, &new.id, operations)?;
    Ok(primitive)
}

/// The order of the attributes of an `<op>`. Others follow in the order in which they were given.
const OPERATION_ORDER: [&str; 5] = ["name", "interval", "start-delay", "timeout", "role"];

fn write_operations(
    doc: &mut Document,
    primitive: NodeId,
    owner: &str,
    mut operations: Vec<Pairs>,
) -> Result<(), Error> {
    operations.sort_by(|a, b| a.value("name").cmp(&b.value("name")));
    let list = doc.append(primitive, "operations");
    for mut operation in operations {
        let level = operation.take("OCF_CHECK_LEVEL");
        let op_id = match operation.take("id") {
            Some(given) if id::exists(doc, &given) => return Err(Error::Failed(common::id_exists(&given))),
            Some(given) => given,
            None => {
                let [name, interval] =
                    ["name", "interval"].map(|key| operation.value(key).unwrap_or_default());
                id::unique(doc, &id::sanitize(&format!("{owner}-{name}-interval-{interval}")))
            }
        };
        let mut attributes: Vec<(&str, &str)> = operation.iter().collect();
        attributes
            .sort_by_key(|(name, _)| OPERATION_ORDER.iter().position(|n| n == name).unwrap_or(usize::MAX));
        attributes.push(("id", &op_id));
        let element = doc.append_with(list, "op", &attributes);
        if let Some(level) = level {
            nvset::append(doc, element, SetKind::Instance, &[("OCF_CHECK_LEVEL", &level)]);
        }
    }
    Ok(())
}

fn put_in_group(
    doc: &mut Document,
    primitive: NodeId,
    group_id: &str,
    adjacent: Option<&Adjacent>,
) -> Result<(), Error> {
    if doc.attr(primitive, "id") == Some(group_id) {
        return Err(Error::Failed(common::id_exists(group_id)));
    }
    let group = group::find_or_create(doc, group_id)?;
    if let Some(other) = adjacent.map(Adjacent::id)
        && find::resource(doc, other).is_none_or(|member| doc.parent(member) != Some(group))
    {
        return Err(invalid(GroupReport::AdjacentNotInGroup { id: other.into(), group_id: group_id.into() }));
    }
    let before = adjacent.and_then(|adjacent| adjacent.insertion_point(doc, &[]));
    doc.move_to(primitive, group, before);
    Ok(())
}

fn put_in_bundle(
    env: &mut Env<'_>,
    doc: &mut Document,
    primitive: NodeId,
    bundle_id: &str,
) -> Result<(), Error> {
    let found = Resource::find(doc, bundle_id).filter(|found| found.is(Kind::Bundle));
    let bundle = found.ok_or_else(|| Error::Failed(common::id_not_found(doc, "bundle", bundle_id)))?;
    if !bundle::is_reachable(bundle) {
        let inner = doc.attr(primitive, "id").unwrap_or_default();
        env.settle(Reports(vec![bundle::unreachable(inner, bundle_id)]))?;
    }
    if let Some(inner) = bundle.children().next() {
        let (bundle_id, resource_id) = (bundle_id.into(), inner.id().into());
        return Err(Error::failed(CreateReport::BundleOccupied { bundle_id, resource_id }));
    }
    doc.move_to(primitive, bundle.node(), None);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::MemoryStore;
    use crate::{Code, Force, Paths};

    /// The codes of the errors when a guest node is created with an unknown parameter and an unknown operation.
    fn errors(agent: &str, allowed: &[&[Code]]) -> Vec<Code> {
        let pair = |name: &str, value: &str| Pairs(vec![(name.into(), value.into())]);
        let primitive = NewPrimitive {
            id: "A".into(),
            agent: agent.into(),
            parameters: pair("bogus", "1"),
            meta: pair("remote-node", "g1"),
            operations: vec![pair("name", "dance")],
            ..NewPrimitive::default()
        };
        let (paths, mut store, mut reports) = (Paths::default(), MemoryStore(cib::empty_cib()), Vec::new());
        let mut env = Env::new(&paths, &mut store, &mut reports);
        env.force = Force { codes: allowed.concat(), ..Force::default() };
        let result = create(&mut env, &Create { primitive, ..Create::default() });
        assert_eq!(Resource::find(&store.0, "A").is_some(), result.is_ok());
        let reports = result.err().map(Error::into_reports).unwrap_or_default();
        reports.iter().filter(|report| report.is_error()).map(Report::code).collect()
    }

    #[test]
    fn allowing_one_check_does_not_allow_another() {
        use allow::{ABSENT_AGENT, INVALID_INSTANCE_ATTRIBUTES, INVALID_OPERATION, NOT_SUITABLE_COMMAND};
        let dummy = "ocf:pacemaker:Dummy";
        assert_eq!(errors("ocf:none:None", &[NOT_SUITABLE_COMMAND]), [Code::UnableToGetAgentMetadata]);
        assert_eq!(errors("ocf:none:None", &[ABSENT_AGENT]), [Code::UseCommandNodeAddGuest]);
        assert_eq!(
            errors(dummy, &[NOT_SUITABLE_COMMAND, INVALID_INSTANCE_ATTRIBUTES]),
            [Code::InvalidOptionValue]
        );
        assert_eq!(errors(dummy, &[NOT_SUITABLE_COMMAND, INVALID_OPERATION]), [Code::InvalidOptions]);
        assert_eq!(
            errors(dummy, &[NOT_SUITABLE_COMMAND, INVALID_OPERATION, INVALID_INSTANCE_ATTRIBUTES]),
            []
        );
    }
}
