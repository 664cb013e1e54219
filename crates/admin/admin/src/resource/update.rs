//! Changing the parameters, meta attributes and operations of a resource in one step.

use cib_model::nvset::SetKind;
use cib_model::resource::{Kind, Resource};
use cib_model::{Pairs, find, nvset};
use xml::{Document, NodeId};

use super::meta::{MetaReport, has_values};
use super::operation::{self, NewOperation};
use super::self_validation::{self, Options};
use super::{Expected, ResourceReport, clone, guest, suggesting, wait_for_state};
use crate::agent::{self, Library, Metadata};
use crate::{Env, Error, Report, Reports, Wait, reports};

reports! {
    pub enum UpdateReport {
        OperationsOfClone = Other("op settings must be changed on base resource, not the clone"),
        ClonedFenceDevice { id: String } = Other(
            "No need to clone stonith resource '{id}', any node can fence with it, wherever it is started, unless a \
             constraint bans it from that node"
        ),
        MetaNotValidated { is_fence_device: bool } = Other(
            "Meta attributes are not validated by this command. 'pcs {} meta' checks them.",
            if *is_fence_device { "stonith" } else { "resource" }
        ),
    }
}

/// In `parameters` and `meta`, an empty value removes an attribute.
#[derive(Debug, Clone, Default)]
pub struct Update {
    /// A primitive, fence device or clone.
    pub id: String,
    /// For a clone, these are meta attributes too.
    pub parameters: Pairs,
    pub meta: Pairs,
    /// Each replaces the operation with the same action and role, or is added.
    pub operations: Vec<NewOperation>,
    /// Treat a failure of the agent's `validate-all` as an error instead of a warning.
    pub enforce_agent_validation: bool,
    pub wait: Wait,
}

impl Update {
    fn write_sets(&self, doc: &mut Document, primitive: NodeId) {
        for (kind, pairs) in [(SetKind::Instance, &self.parameters), (SetKind::Meta, &self.meta)] {
            nvset::update(doc, primitive, kind, &Vec::from_iter(pairs.iter()));
        }
        // The CIB that pcs produces has this element even if it is empty.
        find::child_or_new(doc, primitive, "operations");
    }
}

/// # Errors
/// If validation fails or the change is refused.
pub fn update(env: &mut Env<'_>, request: &Update) -> Result<(), Error> {
    env.check_wait(request.wait)?;
    let id = &request.id;
    let not_found = || Report::new(ResourceReport::NotFound { id: id.clone() });
    guest::change_options(env, id, |env, doc| {
        let resource =
            Resource::find(doc, id).ok_or_else(|| Error::Failed(suggesting(not_found(), doc, id)))?;
        let node = resource.node();
        match resource.kind() {
            Kind::Primitive => {
                let metadata = check_parameters(env, resource, request)?;
                env.settle(guest::check_node_name(resource, &request.meta))?;
                if has_values(&request.meta) {
                    env.warn(UpdateReport::MetaNotValidated { is_fence_device: resource.is_fence_device() });
                }
                request.write_sets(doc, node);
                request.operations.iter().try_for_each(|new| operation::put(env, doc, node, &metadata, new))
            }
            Kind::Clone => {
                let meta = check_clone(env, resource, request)?;
                if resource.is_legacy_master() {
                    clone::convert_master(doc, node);
                }
                nvset::update(doc, node, SetKind::Meta, &meta.sorted());
                Ok(())
            }
            kind @ (Kind::Group | Kind::Bundle) => {
                let command = if kind == Kind::Bundle { "resource bundle update" } else { "resource meta" };
                let next = format!("pcs {command} {id} …   (it is a {})", kind.name());
                Err(Error::Failed(Report { next: Some(next), ..not_found() }))
            }
        }
    })?;
    wait_for_state(env, std::slice::from_ref(id), request.wait, Expected::Any)
}

/// Returns the meta attributes to write.
fn check_clone(env: &mut Env<'_>, clone: Resource<'_>, request: &Update) -> Result<Pairs, Error> {
    if !request.operations.is_empty() {
        return Err(Error::failed(UpdateReport::OperationsOfClone));
    }
    if let Some(device) = clone.children().find(|child| child.is_fence_device()) {
        env.settle(Reports(vec![Report::forceable(UpdateReport::ClonedFenceDevice {
            id: device.id().into(),
        })]))?;
    }
    let mut meta = request.parameters.clone();
    request.meta.iter().for_each(|(name, value)| meta.set(name, value));
    env.settle(clone::check_options(env, clone, &meta))?;
    if has_values(&meta) {
        env.warn(MetaReport::NotValidated { of: "clone" });
    }
    Ok(meta)
}

/// Returns the agent's metadata.
fn check_parameters(env: &mut Env<'_>, primitive: Resource<'_>, request: &Update) -> Result<Metadata, Error> {
    let name = primitive.agent();
    let metadata = match Library::new(&env.paths.agents).metadata(&name) {
        Ok(metadata) => metadata,
        Err(report) => {
            env.settle(Reports(vec![Report { forceable: true, ..report }]))?;
            return Ok(Metadata::unknown(&name));
        }
    };
    let (id, element) = (primitive.id(), primitive.element());
    let before: Options = element.child("instance_attributes").into_iter().flat_map(nvset::pairs).collect();
    let mut reports =
        agent::instance_attributes(&metadata, &request.parameters, Some((id, &before)), element.document());
    if !reports.iter().any(|report| report.is_error() && !env.force.overrides(report)) {
        let mut after = before.clone();
        after.extend(request.parameters.0.iter().cloned());
        after.retain(|_, value| !value.is_empty());
        let enforce = request.enforce_agent_validation;
        reports.extend(self_validation::validate(env, &metadata, id, Some(&before), &after, enforce).0);
    }
    env.settle(Reports(reports)).map(|()| metadata)
}
