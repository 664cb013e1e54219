//! Whether the loss of a node, and its return, start and stop nothing but virtual IPs, with their routes and commands.
//!
//! That holds for an anonymous clone if the fate of each instance depends only on its own node. The test is conservative: it
//! evaluates no rule and follows no reference, and whatever it cannot judge counts as affected.

use std::collections::BTreeSet;

use cib_model::ClusterOptions;
use cib_model::constraint::{self, Constraint};
use cib_model::nvset::{self, SetKind};
use cib_model::resource::{Kind, Resource};
use cib_model::vip::Part;
use xml::{Document, Element};

/// Agents that only assign an address, as provider and type.
const VIRTUAL_IP_AGENTS: [(&str, &str); 4] =
    [("heartbeat", "IPaddr2"), ("heartbeat", "IPaddr"), ("heartbeat", "IPv6addr"), ("relevo", "IPaddr2")];

/// `is_quorate_alone`: every node keeps quorum without the others.
pub(crate) fn affects_only_virtual_ips(
    cib: &Document,
    options: &ClusterOptions,
    is_quorate_alone: bool,
) -> bool {
    let section = |name| cib.root_element().path(&["configuration", name]);
    let Some(resources) = section("resources") else { return false };
    let (mut addresses, mut clones) = (BTreeSet::new(), Vec::new());
    for resource in resources.children().filter_map(Resource::of) {
        if !resource.is(Kind::Bundle)
            && resource
                .primitives()
                .all(|one| is_virtual_ip(one.element(), resources) || follows_address(one))
        {
            addresses.extend(resource.subtree().map(Resource::id));
        } else if resource.is(Kind::Clone) && !resource.is_legacy_master() {
            clones.push(resource);
        } else {
            return false;
        }
    }
    if addresses.is_empty() || clones.is_empty() {
        return !addresses.is_empty();
    }
    let is = |name, value: &str| options.get(name).map(|own| own.eq_ignore_ascii_case(value));
    let ignores_quorum = is_quorate_alone || is("no-quorum-policy", "ignore") == Some(true);
    let survives = |one: Resource<'_>| !one.is_fence_device() && (ignores_quorum || requires_nothing(one));
    // An address could take the capacity that an instance needs, and health attributes are lost with their node.
    is("placement-strategy", "default") != Some(false)
        && is("node-health-strategy", "none") != Some(false)
        && section("rsc_defaults").is_none_or(has_independent_instances)
        && clones
            .iter()
            .all(|clone| has_independent_instances(clone.element()) && clone.primitives().all(survives))
        && constraint::all(cib).all(|constraint| spares_clones(constraint, &addresses))
}

fn is_virtual_ip(resource: Element<'_>, resources: Element<'_>) -> bool {
    let template = |id| resources.children_named("template").find(|template| template.attr("id") == Some(id));
    let definition = resource.attr("template").and_then(template).unwrap_or(resource);
    let agent = definition.attr("provider").zip(definition.attr("type"));
    definition.attr("class") == Some("ocf") && agent.is_some_and(|agent| VIRTUAL_IP_AGENTS.contains(&agent))
}

fn follows_address(primitive: Resource<'_>) -> bool {
    matches!(Part::of(primitive), Some(Part::Marker | Part::Route | Part::Hook))
}

fn requires_nothing(primitive: Resource<'_>) -> bool {
    let owners = std::iter::successors(Some(primitive), |resource| resource.parent());
    let pairs = owners.flat_map(|owner| nvset::own_pairs(owner.element(), SetKind::Meta));
    let mut values = pairs.filter(|pair| pair.is_named("requires")).peekable();
    values.peek().is_some() && values.all(|pair| pair.value() == Some("nothing"))
}

/// Whether no setting below this element makes an instance depend on the others or on a node attribute.
fn has_independent_instances(top: Element<'_>) -> bool {
    let is_indirect =
        |part: Element<'_>| part.name() == "rule" || part.attr("id-ref").or(part.attr("template")).is_some();
    !top.descendants().any(is_indirect)
        && nvset::pairs_below(top).filter_map(|pair| pair.entry()).all(|(name, value)| match name {
            "promotable" | "globally-unique" | "notify" | "ordered" => value.eq_ignore_ascii_case("false"),
            "clone-node-max" => value == "1",
            "clone-max" | "remote-node" => false,
            _ => true,
        })
}

/// An address may depend on a clone, but a clone may depend on nothing that changes with the membership.
fn spares_clones(constraint: Constraint<'_>, addresses: &BTreeSet<&str>) -> bool {
    if constraint.has_sets() {
        return constraint
            .sets()
            .all(|set| set.attr("id-ref").is_none() && set.members().all(|id| addresses.contains(id)));
    }
    let is_address = |name| constraint.attr(name).is_some_and(|id| addresses.contains(id));
    let is_start = |name| constraint.attr(name).is_none_or(|action| action == "start");
    match constraint.kind() {
        constraint::Kind::Location => is_address("rsc") || !constraint.has_rules(),
        // An optional ordering causes no action.
        constraint::Kind::Order if constraint.attr("kind") == Some("Optional") => true,
        constraint::Kind::Order => {
            is_address("then") && (is_address("first") || is_start("first-action") && is_start("then-action"))
        }
        constraint::Kind::Colocation | constraint::Kind::Ticket => is_address("rsc"),
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use super::*;

    const VIP: &str = "<primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'/>";

    fn is_harmless(resources: &str, sections: &str, is_quorate_alone: bool) -> bool {
        let text =
            format!("<cib><configuration><resources>{resources}</resources>{sections}</configuration></cib>");
        let cib = Document::parse(&text).unwrap();
        let now = base::iso8601::Moment { epoch_s: 0, zone: base::iso8601::Zone::Fixed(0) };
        affects_only_virtual_ips(&cib, &ClusterOptions::of(&cib, now), is_quorate_alone)
    }

    fn set(kind: &str, pair: &str) -> String {
        let (name, value) = pair.split_once('=').unwrap();
        format!("<{kind}><nvpair name='{name}' value='{value}'/></{kind}>")
    }

    fn with_clone(meta: &str) -> String {
        format!(
            "{VIP}<clone id='c'>{}<primitive id='web' class='systemd' type='web'/></clone>",
            set("meta_attributes", meta)
        )
    }

    #[test]
    fn only_addresses_count_as_virtual_ips() {
        let only = |resources: &str| is_harmless(resources, "", false);
        let from_template = |kind: &str| {
            format!(
                "<template id='t' class='ocf' provider='heartbeat' type='{kind}'/><primitive id='b' template='t'/>"
            )
        };
        assert!(only(VIP));
        assert!(only(&format!("<group id='g'>{VIP}</group>{}", from_template("IPv6addr"))));
        assert!(!only(""));
        assert!(!only(&format!("{VIP}{}", from_template("Filesystem"))));
        assert!(!only(&format!("{VIP}<primitive id='f' class='stonith' type='fence_ipmilan'/>")));
        assert!(!only(&format!("<bundle id='b'>{VIP}</bundle>")));
        assert!(!only("<primitive id='a' class='ocf' provider='acme' type='IPaddr2'/>"));
    }

    #[test]
    fn the_parts_of_a_virtual_ip_count_as_addresses() {
        let with = |agent: &str, meta: &str| {
            let part =
                format!("<primitive id='p' class='ocf' {agent}>{}</primitive>", set("meta_attributes", meta));
            is_harmless(&format!("{VIP}{part}"), "", false)
        };
        assert!(with("provider='pacemaker' type='Dummy'", "relevo-vip=vip"));
        assert!(!with("provider='pacemaker' type='Dummy'", "priority=0"));
        assert!(with("provider='relevo' type='vip-hook'", "relevo-vip=vip"));

        let notify =
            "<clone id='c'><primitive id='n' class='ocf' provider='relevo' type='vip-notify'/></clone>";
        assert!(is_harmless(&format!("{VIP}{notify}"), "", true));
    }

    #[test]
    fn a_clone_must_survive_the_loss_of_quorum() {
        let property = |pair| format!("<crm_config>{}</crm_config>", set("cluster_property_set", pair));
        let plain = with_clone("interleave=true");
        assert!(is_harmless(&plain, "", true) && !is_harmless(&plain, "", false));
        assert!(is_harmless(&plain, &property("no-quorum-policy=ignore"), false));
        assert!(is_harmless(&with_clone("requires=nothing"), "", false));
        assert!(!is_harmless(&plain, &property("placement-strategy=balanced"), true));
        assert!(!is_harmless(&plain.replace(VIP, ""), "", true));
    }

    #[test]
    fn the_instances_must_be_independent() {
        for meta in [
            "promotable=true",
            "notify=yes",
            "globally-unique=1",
            "ordered=true",
            "clone-max=1",
            "clone-node-max=2",
        ] {
            assert!(!is_harmless(&with_clone(meta), "", true), "{meta}");
            let defaults = format!("<rsc_defaults>{}</rsc_defaults>", set("meta_attributes", meta));
            assert!(!is_harmless(&with_clone("interleave=true"), &defaults, true), "default {meta}");
        }
    }

    #[test]
    fn only_addresses_may_depend_on_something() {
        for (constraint, expected) in [
            ("<rsc_colocation rsc='vip' with-rsc='c'/>", true),
            ("<rsc_colocation rsc='c' with-rsc='vip'/>", false),
            ("<rsc_order first='c' then='vip'/>", true),
            ("<rsc_order first='vip' then='c'/>", false),
            ("<rsc_order first='vip' then='c' kind='Optional'/>", true),
            ("<rsc_order first='c' first-action='stop' then='vip'/>", false),
            (
                "<rsc_order><resource_set><resource_ref id='vip'/><resource_ref id='c'/></resource_set></rsc_order>",
                false,
            ),
            ("<rsc_location rsc='c' node='n1'/>", true),
            ("<rsc_location rsc='vip'><rule/></rsc_location>", true),
            ("<rsc_location rsc='web'><rule/></rsc_location>", false),
            ("<rsc_location rsc-pattern='.*'><rule/></rsc_location>", false),
            ("<rsc_ticket rsc='c' ticket='t'/>", false),
        ] {
            let section = format!("<constraints>{constraint}</constraints>");
            assert_eq!(is_harmless(&with_clone("notify=false"), &section, true), expected, "{constraint}");
        }
    }
}
