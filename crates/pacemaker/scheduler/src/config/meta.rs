//! The effective meta attributes of a resource, and their meaning.

use std::collections::HashSet;
use std::sync::Arc;

use base::Score;
use cib_model::nvset::SetKind;
use cib_model::text::{Table, interval_ms, is_true};
use cib_model::vip::{self, QuorumReason, QuorumRules};
use xml::Document;

use super::definition::{add_values, is_connection_agent};
use super::resource::{InitialState, UniquenessSource};
use super::{
    Configuration, Definition, Details, Kind, MultipleActive, QuorumPolicy, Requires, Resource, keyword,
};
use crate::{Recheck, Role};

/// Gives a definition its settings. `ancestors` are nearest first. The caller adds the details of a collective.
pub(super) fn resolve(
    config: &mut Configuration,
    definition: Definition,
    kind: Kind,
    ancestors: &[&Resource],
) -> Resource {
    let (meta, uniqueness_source) = effective_meta(config, &definition, ancestors);
    let (id, agent) = (&definition.id, &definition.agent);
    let flag = |name| is_true(meta.get(name));
    let explicit = |name| meta.get(name).filter(|value| !value.eq_ignore_ascii_case("default"));

    let is_fence_device = agent.has_class("stonith");
    let is_connection =
        is_connection_agent([&agent.class, &agent.provider, &agent.kind].map(|part| part.as_deref()));
    let connects_remote_node = is_connection && !meta.contains("container");
    let is_promotable = kind == Kind::Clone && flag("promotable");
    let can_be_promoted = is_promotable || ancestors.iter().any(|ancestor| ancestor.is_promotable);
    let maintenance = config.options.maintenance_mode || flag("maintenance");

    let input = config.rule_input();
    let mut utilization = Table::default();
    definition.add_values(&config.cib, SetKind::Utilization, &input, &mut config.recheck, &mut utilization);

    // Rules in parameters affect the recheck time only when the parameters are used.
    let mut unused = Recheck::new(config.settings.now_s);
    let recheck = if connects_remote_node { &mut config.recheck } else { &mut unused };
    let (mut parameters, mut has_rules) = (Table::default(), false);
    for owner in std::iter::once(&definition).chain(ancestors.iter().map(|ancestor| &*ancestor.definition)) {
        has_rules |= owner.add_values(&config.cib, SetKind::Instance, &input, recheck, &mut parameters);
    }
    let reconnect_interval = parameters.get("reconnect_interval").filter(|_| connects_remote_node);

    for operation in &definition.operations {
        operation.check_on_fail(config, id);
    }

    let mut score = |name| {
        let text = explicit(name)?;
        let score = config.options.score(text);
        if score.is_none() {
            config.messages.warning(format!(
                "Using default for resource {id} {name} because '{text}' is not a valid value"
            ));
        }
        score
    };
    Resource {
        priority: score("priority").unwrap_or_default(),
        stickiness: score("resource-stickiness").unwrap_or_default(),
        migration_threshold: score("migration-threshold")
            .filter(|score| *score >= Score::ZERO)
            .unwrap_or(Score::INFINITY),
        multiple_active: multiple_active(meta.get("multiple-active")),
        role_limit: role_limit(config, id, explicit("target-role"), can_be_promoted),
        requires: requires(config, id, meta.get("requires"), is_fence_device, is_connection),
        critical: meta.get("critical").is_none_or(base::is_true),
        notify: flag("notify"),
        interleave: flag("interleave"),
        allow_unhealthy_nodes: flag("allow-unhealthy-nodes"),
        uses_host_attributes: meta
            .get("container-attribute-target")
            .is_some_and(|target| target.eq_ignore_ascii_case("host")),
        reconnect_interval_ms: interval_ms(reconnect_interval),
        initial: InitialState {
            managed: !maintenance && explicit("is-managed").is_none_or(base::is_true),
            maintenance,
            allow_migrate: meta.get("allow-migrate").map_or(connects_remote_node, base::is_true),
            failure_timeout_ms: interval_ms(reconnect_interval.or(meta.get("failure-timeout"))),
        },
        is_orphan: false,
        is_unique: ancestors.iter().all(|ancestor| ancestor.kind() != Kind::Clone) || flag("globally-unique"),
        uniqueness_source,
        is_promotable,
        is_fence_device,
        is_connection,
        uses_host_address: false,
        id: id.clone(),
        instance: None,
        details: Details::Primitive,
        parent: None,
        children: Vec::new(),
        launcher: None,
        launched: Vec::new(),
        remote_node: None,
        utilization,
        fixed_parameters: (!has_rules).then(|| Arc::new(parameters)),
        meta: Arc::new(meta),
        definition: Arc::new(definition),
    }
}

/// The effective meta attributes, and the source of `globally-unique` among them.
pub(super) fn effective_meta(
    config: &mut Configuration,
    definition: &Definition,
    ancestors: &[&Resource],
) -> (Table, UniquenessSource) {
    let input = definition.agent.visible_in(config.rule_input());
    let (cib, recheck) = (&config.cib, &mut config.recheck);
    let mut meta = definition.attributes.clone();
    definition.add_values(cib, SetKind::Meta, &input, recheck, &mut meta);
    // A separate table keeps an ancestor's `#default` from discarding the resource's own value.
    let mut inherited = Table::default();
    for ancestor in ancestors {
        ancestor.definition.add_values(cib, SetKind::Meta, &input, recheck, &mut inherited);
    }
    meta.fill_from(&inherited);
    add_values(cib, &config.resource_defaults, SetKind::Meta, &input, recheck, &mut meta);
    // The parent's table also has the implied value.
    let source = if meta.contains("globally-unique") {
        UniquenessSource::Configured
    } else {
        UniquenessSource::Implied
    };
    if let Some(parent) = ancestors.first() {
        meta.fill_from(&parent.meta);
    }
    (meta, source)
}

fn multiple_active(text: Option<&str>) -> MultipleActive {
    let words = [
        ("stop_start", MultipleActive::StopStart),
        ("stop_only", MultipleActive::StopOnly),
        ("block", MultipleActive::Block),
        ("stop_unexpected", MultipleActive::StopUnexpected),
    ];
    text.and_then(|text| keyword(text, &words)).unwrap_or(MultipleActive::StopStart)
}

/// The highest role that `target-role` permits.
fn role_limit(
    config: &mut Configuration,
    id: &str,
    text: Option<&str>,
    can_be_promoted: bool,
) -> Option<Role> {
    let text = text?;
    let problem = match Role::parse(text) {
        None => "is not valid",
        Some(Role::Unpromoted | Role::Promoted) if !can_be_promoted => {
            "only makes sense for promotable clones"
        }
        limit @ Some(Role::Stopped | Role::Unpromoted) => return limit,
        Some(_) => return None,
    };
    config.messages.error(format!("Ignoring 'target-role' for {id} because '{text}' {problem}"));
    None
}

/// Makes a virtual IP of `relevo vip` require quorum while one of its dependents does.
pub(super) fn require_quorum_for_dependents(config: &mut Configuration, cib: &Document) {
    let is_exempt = |resource: &Resource| resource.requires == Requires::Nothing;
    let has_exempt_part = config.resources.iter().any(|it| is_exempt(it) && it.meta.contains(vip::OWNER));
    if !has_exempt_part || config.resources.iter().all(is_exempt) {
        return;
    }

    let rules = QuorumRules::new(cib, config.settings.now());
    let mut parts = HashSet::new();
    for vip in vip::all(cib).iter().filter(|vip| rules.of(vip).reason == QuorumReason::Dependents) {
        parts.extend(vip.moving_parts().map(|part| part.id()));
    }

    for index in Vec::from_iter(config.resources.indices()) {
        let resource = &mut config.resources[index];
        if parts.contains(resource.configured_id().as_str()) {
            resource.requires = resource.requires.max(Requires::Quorum);
        }
    }
}

/// What must be assured before the resource may start: nothing, quorum, fencing or unfencing.
fn requires(
    config: &mut Configuration,
    id: &str,
    text: Option<&str>,
    is_fence_device: bool,
    is_connection: bool,
) -> Requires {
    let words = [
        ("nothing", Requires::Nothing),
        ("quorum", Requires::Quorum),
        ("fencing", Requires::Fencing),
        ("unfencing", Requires::Unfencing),
    ];
    let (options, messages) = (&config.options, &mut config.messages);
    let default = if is_fence_device || is_connection {
        Requires::Quorum
    } else if options.uses_unfencing {
        Requires::Unfencing
    } else if options.fencing_enabled {
        Requires::Fencing
    } else if options.no_quorum_policy == QuorumPolicy::Ignore {
        Requires::Nothing
    } else {
        Requires::Quorum
    };
    let configured = text.and_then(|text| keyword(text, &words));
    if let (Some(text), None) = (text, configured) {
        messages.error(format!("Resetting 'requires' for {id} because '{text}' is not valid"));
    }
    match configured.unwrap_or(default) {
        Requires::Unfencing if is_fence_device || !options.fencing_enabled => {
            let cause = if is_fence_device { "it is a fence device" } else { "fencing is disabled" };
            messages.warning(format!("Resetting \"requires\" for {id} to \"quorum\" because {cause}"));
            Requires::Quorum
        }
        Requires::Fencing if !options.fencing_enabled => {
            messages.warning(format!("{id} requires fencing but fencing is disabled"));
            Requires::Fencing
        }
        requires => requires,
    }
}
