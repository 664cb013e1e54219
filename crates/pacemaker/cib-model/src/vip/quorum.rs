//! Whether a virtual IP needs quorum, and why.
//!
//! A service that needs quorum stops in a minority. If its address stayed there, clients would reach a node without the
//! service. The rule is therefore derived from the whole configuration, and does not depend on the tool that has changed it.

use base::iso8601::Moment;
use base::{Text, text};
use xml::Document;

use super::{VirtualIp, WITHOUT_QUORUM};
use crate::ClusterOptions;
use crate::dependents::Dependencies;
use crate::resource::Resource;
use crate::rules::RuleInput;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuorumReason {
    /// With `no-quorum-policy=ignore`, nothing needs quorum.
    Policy,
    /// The address lacks [`WITHOUT_QUORUM`].
    Configured,
    /// The administrator has set [`super::QUORUM`] to false.
    Waived,
    Dependents,
    NoDependents,
}

impl QuorumReason {
    /// The word for JSON.
    pub const fn name(self) -> &'static str {
        match self {
            QuorumReason::Policy => "policy",
            QuorumReason::Configured => "configured",
            QuorumReason::Waived => "waived",
            QuorumReason::Dependents => "dependents",
            QuorumReason::NoDependents => "no-dependents",
        }
    }
}

/// The rule that is in force for one virtual IP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quorum {
    pub reason: QuorumReason,
    /// The enabled primitives and bundles that need both the virtual IP and quorum, sorted. Its own parts are not among them.
    pub dependents: Vec<String>,
}

impl Quorum {
    pub fn is_needed(&self) -> bool {
        matches!(self.reason, QuorumReason::Configured | QuorumReason::Dependents)
    }

    /// The rule and its reason, as a phrase that follows the label "Quorum".
    pub fn describe(&self) -> Text {
        let Text { english, spanish } = Text::list(&self.dependents);
        match self.reason {
            QuorumReason::Policy => text!(
                "not needed, because no-quorum-policy is ignore",
                "no es necesario, porque no-quorum-policy es ignore"
            ),
            QuorumReason::Configured => text!(
                "needed, because the majority rule is configured",
                "necesario, porque está configurada la regla de la mayoría"
            ),
            QuorumReason::Waived if self.dependents.is_empty() => {
                text!(
                    "not needed, because a meta attribute says so",
                    "no es necesario, porque lo indica un metaatributo"
                )
            }
            QuorumReason::Waived => text!(
                "not needed, because a meta attribute says so; a minority keeps the address without {english}",
                "no es necesario, porque lo indica un metaatributo; una minoría conserva la dirección sin {spanish}"
            ),
            QuorumReason::Dependents => text!(
                "needed, because a dependent resource needs it: {english}",
                "necesario, porque un recurso dependiente lo necesita: {spanish}"
            ),
            QuorumReason::NoDependents => text!(
                "not needed, because nothing that needs quorum depends on the address",
                "no es necesario, porque nada que necesite quórum depende de la dirección"
            ),
        }
    }
}

/// Determines the rules of the virtual IPs in one CIB. It reads the constraints once for all of them.
pub struct QuorumRules<'a> {
    dependencies: Dependencies<'a>,
    now: Moment,
    is_quorum_ignored: bool,
}

impl<'a> QuorumRules<'a> {
    pub fn new(cib: &'a Document, now: Moment) -> QuorumRules<'a> {
        let options = ClusterOptions::of(cib, now);
        let policy = options.get("no-quorum-policy").unwrap_or_default();
        QuorumRules {
            dependencies: Dependencies::of(cib, &RuleInput::at(now)),
            now,
            is_quorum_ignored: policy.eq_ignore_ascii_case("ignore"),
        }
    }

    pub fn of(&self, vip: &VirtualIp<'a>) -> Quorum {
        if self.is_quorum_ignored {
            return Quorum { reason: QuorumReason::Policy, dependents: Vec::new() };
        }

        let parts = Vec::from_iter(vip.moving_parts().map(Resource::id));
        let mut dependents = Vec::new();
        for resource in self.dependencies.enabled_dependents(&parts, &RuleInput::at(self.now)) {
            if !vip.owns(resource) && self.needs_quorum(resource) {
                dependents.push(resource.id().to_string());
            }
        }
        dependents.sort();

        // No release has written `requires` in the legacy layout, so there it is the administrator's choice.
        let reason = match vip.chosen_quorum() {
            _ if vip.has_majority_rule() => QuorumReason::Configured,
            Some(false) => QuorumReason::Waived,
            _ if vip.is_legacy => QuorumReason::Waived,
            _ if dependents.is_empty() => QuorumReason::NoDependents,
            _ => QuorumReason::Dependents,
        };
        Quorum { reason, dependents }
    }

    fn needs_quorum(&self, resource: Resource<'_>) -> bool {
        // A rule in the resource defaults may select an agent.
        let definition = resource.template().unwrap_or(resource.element());
        let input = RuleInput {
            class: definition.attr("class"),
            provider: definition.attr("provider"),
            agent: definition.attr("type"),
            ..RuleInput::at(self.now)
        };

        let (name, value) = WITHOUT_QUORUM;
        !resource.effective_meta(name, &input).is_some_and(|own| own.eq_ignore_ascii_case(value))
    }
}

#[cfg(test)]
mod tests {
    use base::iso8601::Zone;

    use super::*;
    use crate::vip;

    fn meta(pairs: &str) -> String {
        let pairs = pairs.split_whitespace().filter_map(|pair| pair.split_once('='));
        let pairs: String =
            pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")).collect();
        format!("<meta_attributes>{pairs}</meta_attributes>")
    }

    fn dummy(id: &str, pairs: &str) -> String {
        format!(
            "<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'>{}</primitive>",
            meta(pairs)
        )
    }

    fn address(pairs: &str) -> String {
        let pairs = meta(&format!("relevo-vip=vip {pairs}"));
        format!("<primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'>{pairs}</primitive>")
    }

    fn with(dependent: &str, primary: &str) -> String {
        format!("<rsc_colocation rsc='{dependent}' with-rsc='{primary}' score='INFINITY'/>")
    }

    fn set(options: &str, members: &str) -> String {
        let members: String = members.split(' ').map(|id| format!("<resource_ref id='{id}'/>")).collect();
        format!("<resource_set {options}>{members}</resource_set>")
    }

    fn quorum(resources: &str, constraints: &str, sections: &str) -> Quorum {
        let cib = Document::parse(&format!(
            "<cib><configuration><resources>{resources}</resources><constraints>{constraints}</constraints>{sections}\
             </configuration></cib>"
        ))
        .unwrap();
        QuorumRules::new(&cib, Moment { epoch_s: 0, zone: Zone::Fixed(0) }).of(&vip::all(&cib)[0])
    }

    /// The dependents of an address with the default rule.
    fn dependents(resources: &str, constraints: &str, sections: &str) -> String {
        let found = quorum(&(address("requires=nothing") + resources), constraints, sections);
        assert_eq!(found.is_needed(), !found.dependents.is_empty());
        found.dependents.join(" ")
    }

    /// The directions are those of Pacemaker Explained, "Resource Constraints".
    #[test]
    fn only_mandatory_constraints_towards_the_address_count() {
        let colocation = |sets: String| format!("<rsc_colocation score='INFINITY'>{sets}</rsc_colocation>");
        let ordering = |sets: String| format!("<rsc_order>{sets}</rsc_order>");
        for (constraints, expected) in [
            (with("a", "vip"), "a"),
            (with("vip", "a"), ""),
            (with("a", "vip").replace("INFINITY", "1000000"), "a"),
            (with("a", "vip").replace("INFINITY", "500"), ""),
            (with("a", "vip").replace("INFINITY", "-INFINITY"), ""),
            (with("a", "vip") + &with("b", "a") + &with("a", "b"), "a b"),
            (with("both", "vip"), "a b"),
            ("<rsc_order first='vip' then='a'/>".into(), "a"),
            ("<rsc_order first='vip' then='a' then-action='promote' symmetrical='false'/>".into(), "a"),
            ("<rsc_order first='a' then='vip'/>".into(), ""),
            ("<rsc_order first='vip' then='a' kind='Optional'/>".into(), ""),
            ("<rsc_order first='vip' then='a' kind='Serialize'/>".into(), ""),
            ("<rsc_order first='vip' then='a' score='0'/>".into(), ""),
            ("<rsc_order first='a' first-action='stop' then='vip'/>".into(), "a"),
            ("<rsc_order first='a' first-action='stop' then='vip' symmetrical='false'/>".into(), ""),
            ("<rsc_order first='vip' first-action='stop' then='a' then-action='start'/>".into(), ""),
            (colocation(set("", "a vip b")), "b"),
            (colocation(set("sequential='false'", "vip a")), ""),
            (colocation(set("sequential='false'", "a b") + &set("", "vip")), "a b"),
            (colocation(set("", "vip") + &set("", "a")), ""),
            (ordering(set("", "a vip b")), "b"),
            (ordering(set("", "vip") + &set("sequential='false'", "both")), "a b"),
            (ordering(set("kind='Optional'", "vip a")), ""),
            (ordering(set("action='stop'", "a vip b")), "a"),
        ] {
            let tag = "<tags><tag id='both'><obj_ref id='a'/><obj_ref id='b'/></tag></tags>";
            assert_eq!(
                dependents(&(dummy("a", "") + &dummy("b", "")), &constraints, tag),
                expected,
                "{constraints}"
            );
        }
    }

    #[test]
    fn a_dependent_must_be_enabled_and_need_quorum() {
        let clone = |pairs| format!("<clone id='x'>{}{}</clone>", meta(pairs), dummy("a", ""));
        let template =
            |pairs| format!("<template id='x'>{}</template><primitive id='a' template='x'/>", meta(pairs));
        for (resources, expected) in [
            (dummy("x", "requires=fencing"), "x"),
            (dummy("x", "requires=nothing"), ""),
            (dummy("x", "target-role=Stopped"), ""),
            (clone("promotable=true"), "a"),
            (clone("target-role=stopped"), ""),
            (clone("requires=nothing"), ""),
            (template(""), "a"),
            (template("requires=nothing"), ""),
            ("<bundle id='x'/>".into(), "x"),
        ] {
            assert_eq!(dependents(&resources, &with("x", "vip"), ""), expected, "{resources}");
        }

        let defaults = format!("<rsc_defaults>{}</rsc_defaults>", meta("requires=nothing"));
        assert_eq!(dependents(&dummy("x", ""), &with("x", "vip"), &defaults), "");
    }

    #[test]
    fn a_chain_continues_through_all_but_disabled_resources() {
        let chain = with("link", "vip") + &with("a", "link");
        for (pairs, expected) in
            [("requires=nothing", "a"), ("relevo-vip=vip", "a"), ("target-role=Stopped", "")]
        {
            assert_eq!(
                dependents(&(dummy("link", pairs) + &dummy("a", "")), &chain, ""),
                expected,
                "{pairs}"
            );
        }
    }

    #[test]
    fn only_the_later_members_of_a_group_depend_on_the_address() {
        let members = dummy("a", "") + &address("requires=nothing") + &dummy("b", "");
        let group =
            |pairs| quorum(&format!("<group id='g'>{}{members}</group>", meta(pairs)), "", "").dependents;
        assert_eq!(group(""), ["b"]);
        assert_eq!(group("ordered=false collocated=false"), [""; 0]);
    }

    #[test]
    fn the_service_of_the_virtual_ip_is_one_of_its_parts() {
        let resources = "<clone id='k'><primitive id='check' class='ocf' provider='relevo' type='healthcheck'>\
            <instance_attributes><nvpair name='unit' value='web'/></instance_attributes></primitive></clone>\
            <clone id='own'><primitive id='web' class='systemd' type='web'/></clone>\
            <clone id='other'><primitive id='db' class='systemd' type='db'/></clone>";
        let ban = "<rsc_location id='relevo-ban' rsc='vip'><rule score='-INFINITY'><expression attribute='check'/></rule>\
            </rsc_location>";
        let constraints = format!("{ban}{}{}", with("own", "vip"), with("other", "vip"));
        assert_eq!(dependents(resources, &constraints, ""), "db");
    }

    #[test]
    fn explicit_settings_win() {
        let reason = |pairs, policy| {
            let options = format!(
                "<crm_config><cluster_property_set><nvpair name='no-quorum-policy' value='{policy}'/>\
                 </cluster_property_set></crm_config>"
            );
            quorum(&(address(pairs) + &dummy("a", "")), &with("a", "vip"), &options).reason
        };
        assert_eq!(reason("requires=nothing", "freeze"), QuorumReason::Dependents);
        assert_eq!(reason("requires=nothing", "ignore"), QuorumReason::Policy);
        assert_eq!(reason("requires=nothing relevo-vip-quorum=false", "stop"), QuorumReason::Waived);
        assert_eq!(reason("relevo-vip-quorum=false", "stop"), QuorumReason::Configured);
    }
}
