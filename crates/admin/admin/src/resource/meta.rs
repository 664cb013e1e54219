//! Meta attributes and utilization of a resource.

use cib_model::nvset::SetKind;
use cib_model::resource::{Kind, Resource};
use cib_model::{Pairs, nvset};
use xml::{Document, NodeId};

use super::{Expected, clone, guest, wait_for_state};
use crate::report::{common, plural, quoted_list};
use crate::{Env, Error, Report, Reports, Wait, reports};

reports! {
    pub enum MetaReport {
        NotValidated { of: &'static str } = MetaAttrsNotValidatedUnsupportedType("Meta attributes of {of} are not validated"),
        Unknown { meta_type: &'static str, unknown_meta: Vec<String>, known_meta: Vec<&'static str> } = MetaAttrsUnknownToPcmk(
            "{meta_type} meta attribute{} {} {} no effect on cluster resource handling, meta attributes with effect: {}",
            plural(unknown_meta.len()),
            quoted_list(unknown_meta),
            if unknown_meta.len() == 1 { "has" } else { "have" },
            quoted_list(known_meta)
        ),
        NoSuchPrimitive { id: String } = Other("Unable to find a resource: {id}"),
    }
}

/// The meta attributes of primitives that Pacemaker uses, as `crm_resource --list-options=primitive` lists them.
pub const KNOWN_META: &[&str] = &[
    "allow-migrate",
    "allow-unhealthy-nodes",
    "container-attribute-target",
    "critical",
    "failure-timeout",
    "is-managed",
    "maintenance",
    "migration-threshold",
    "multiple-active",
    "priority",
    "remote-addr",
    "remote-allow-migrate",
    "remote-connect-timeout",
    "remote-node",
    "remote-port",
    "requires",
    "resource-stickiness",
    "target-role",
];

/// What meta attributes are set for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MetaScope {
    Resource,
    FenceDevice,
    /// Resource defaults, which apply to both.
    Defaults,
}

/// A warning about the meta attributes that Pacemaker stores but does not use.
pub fn unknown_meta(scope: MetaScope, meta: &Pairs) -> Option<Report> {
    let (meta_type, extra) = match scope {
        MetaScope::Resource => ("Resource", None),
        MetaScope::FenceDevice => ("Stonith", Some("provides")),
        MetaScope::Defaults => ("Resource / stonith", Some("provides")),
    };
    let known_meta: Vec<&str> = KNOWN_META.iter().copied().chain(extra).collect();
    let has_effect = |name: &str| known_meta.contains(&name) || name == cib_model::vip::QUORUM;
    let unknown = meta.iter().filter(|(name, value)| !value.is_empty() && !has_effect(name));
    let mut unknown_meta: Vec<String> = unknown.map(|(name, _)| name.to_string()).collect();
    unknown_meta.sort();
    (!unknown_meta.is_empty())
        .then(|| Report::warning(MetaReport::Unknown { meta_type, unknown_meta, known_meta }))
}

/// Whether any pair sets a value, as opposed to removing one.
pub(super) fn has_values(pairs: &Pairs) -> bool {
    pairs.iter().any(|(_, value)| !value.is_empty())
}

#[derive(Debug, Clone, Default)]
pub struct UpdateMeta {
    pub id: String,
    /// An empty value removes an attribute.
    pub meta: Pairs,
    pub wait: Wait,
}

/// Validates meta attributes and writes them to the resource's first set.
///
/// # Errors
/// If validation fails or the change is refused.
pub fn update_meta(env: &mut Env<'_>, request: &UpdateMeta) -> Result<(), Error> {
    let UpdateMeta { id, meta, wait } = request;
    env.check_wait(*wait)?;
    guest::change_options(env, id, |env, doc| {
        let resource = Resource::find(doc, id)
            .ok_or_else(|| Error::Failed(common::id_not_found(doc, "resource", id)))?;
        env.settle(check_meta(env, resource, meta))?;
        let node = resource.node();
        if resource.is_legacy_master() {
            use_current_role_names(doc, node);
            clone::convert_master(doc, node);
        }
        if let Some(set) = nvset::set_for(doc, node, SetKind::Meta, &meta.sorted()) {
            meta.iter().for_each(|(name, value)| nvset::set_brief_pair(doc, set, name, value));
        }
        Ok(())
    })?;
    wait_for_state(env, std::slice::from_ref(id), *wait, Expected::Any)
}

fn check_meta(env: &Env<'_>, resource: Resource<'_>, meta: &Pairs) -> Reports {
    let mut reports = Reports::default();
    reports.extend(if resource.kind().is_multi_instance() {
        has_values(meta).then(|| Report::warning(MetaReport::NotValidated { of: "bundle / clone" }))
    } else {
        unknown_meta(
            if resource.is_fence_device() { MetaScope::FenceDevice } else { MetaScope::Resource },
            meta,
        )
    });
    if !resource.is_fence_device() {
        let current =
            resource.element().child("meta_attributes").into_iter().flat_map(nvset::pairs).collect();
        guest::check_meta(resource.element().document(), meta, &current, &mut reports);
        reports.extend(guest::member_conflicts(env, meta.value("remote-node"), meta.value("remote-addr")));
    }
    if resource.is(Kind::Clone) {
        reports.extend(clone::check_options(env, resource, meta).0);
    }
    reports
}

fn use_current_role_names(doc: &mut Document, resource: NodeId) {
    let monitors =
        Resource::at(doc, resource).into_iter().flat_map(Resource::operations).filter(|op| op.is_monitor());
    let roles: Vec<(NodeId, String)> =
        monitors.filter_map(|op| Some((op.node(), op.role()?.into()))).collect();
    roles.into_iter().for_each(|(monitor, role)| doc.set_attr(monitor, "role", &role));
}

/// Sets the utilization of a primitive. An empty value removes an attribute.
///
/// # Errors
/// If there is no such primitive, or a value is not an integer.
pub fn set_utilization(env: &mut Env<'_>, id: &str, utilization: &Pairs) -> Result<(), Error> {
    env.change(|_, doc| {
        let found = Resource::find(doc, id).filter(|found| found.is(Kind::Primitive));
        let node = found.ok_or_else(|| Error::failed(MetaReport::NoSuchPrimitive { id: id.into() }))?.node();
        common::invalid_utilization(&utilization.sorted()).map(Error::Failed).map_or(Ok(()), Err)?;
        nvset::update(doc, node, SetKind::Utilization, &utilization.sorted());
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use crate::resource::{self, UpdateMeta};
    use crate::store::MemoryStore;
    use crate::{Env, Force, ForceFlag, Paths, Severity};

    #[test]
    fn a_new_invalid_value_is_refused_or_warned_about() {
        let cib = "<cib><configuration><resources><primitive id='A' class='lsb' type='a'><meta_attributes id='m'>\
                   <nvpair id='p' name='priority' value='high'/></meta_attributes></primitive></resources></configuration></cib>";
        let set = |value: &str, is_strict, flags: &[ForceFlag]| {
            let (paths, mut reports) = (Paths::default(), Vec::new());
            let mut store = MemoryStore(Document::parse(cib).unwrap());
            let mut request = UpdateMeta { id: "A".into(), ..UpdateMeta::default() };
            request.meta.set("target-role", value);
            let force = Force::flags(flags.iter().copied());
            let env = &mut Env { is_strict, force, ..Env::new(&paths, &mut store, &mut reports) };
            let is_ok = resource::update_meta(env, &request).is_ok();
            assert_eq!(is_ok, store.0.to_text().contains(value));
            (is_ok, reports.iter().filter(|report| report.severity == Severity::Warning).count())
        };
        assert_eq!(set("Stopped", true, &[]), (true, 0));
        assert_eq!(set("Stoped", true, &[]), (false, 0));
        assert_eq!(set("Stoped", true, &[ForceFlag::Force]), (true, 1));
        assert_eq!(set("Stoped", false, &[]), (true, 1));
    }
}
