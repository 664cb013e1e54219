//! `relevo vip convert`: gives legacy virtual IPs the present layout, unless that would discard the administrator's edits.

use std::collections::BTreeSet;

use admin::{Env, Error, Report, Reports, reports};
use cib_model::constraint::Constraint;
use cib_model::vip::{self, Level, Part, VirtualIp};

use super::judge::{self, Predecessor};
use super::plan::{Insertions, Planner, Variant};
use super::request::is_gateway;
use super::site::Site;
use super::{Plan, Request, fast};

reports! {
    enum ConversionReport {
        Edited { id: String } = Other(
            "The constraint {id} was changed by hand, and the conversion would discard that. To keep it, create it under another id"
        ),
        Unused { check: String, id: String } = Other(
            "The constraint {check}-score was deleted, but after the conversion a failure of {check} would move {id} again. \
             If that is unwanted, delete {check}"
        ),
        Renamed { check: String, name: String } = Other(
            "{check} sets the node attribute {name}, which the conversion would rename to {check}. Change the rules that read it"
        ),
    }
}

/// Plans to give all virtual IPs of the legacy layout the present one.
///
/// # Errors
/// As [`crate::plan()`].
pub fn plan_conversion(env: &mut Env<'_>) -> Result<Plan, Error> {
    let mut planner = Planner::new(Site::find(env, &[])?);
    let mut legacy = vip::all(&planner.site.cib);
    legacy.retain(|vip| vip.is_legacy);
    env.settle(Reports(legacy.iter().flat_map(|vip| lost_edits(vip).0).collect()))?;

    let requests: Vec<_> = legacy.iter().map(Request::of).collect();
    for mut request in requests {
        // The administrator may have ended the fast token timeout by hand.
        request.is_fast &= fast::is_in_effect(planner.site.conf.as_ref());
        // The gateway check stays as it is, and may have names or several hosts, which the option does not take.
        request.gateway = request.gateway.filter(|hosts| is_gateway(hosts));

        let candidate = planner.survey(env, request.wanted()?)?;
        env.settle(judge::problems(&candidate, &Predecessor::default()))?;
        planner.place(env, &candidate, Variant { is_conversion: true, ..Variant::default() })?;
    }

    note_unconverted(&mut planner);
    Ok(planner.finish(Insertions::default()))
}

/// Names what a new virtual IP would get, but a conversion leaves alone because it restarts nothing.
fn note_unconverted(planner: &mut Planner) {
    for vip in vip::all(&planner.site.cib).iter().filter(|vip| planner.ids.iter().any(|id| id == vip.id)) {
        for (resource, ip) in vip.addresses() {
            if ip.is_ipv6() && resource.parameter("preferred_lft").is_none() {
                let command = format!("pcs resource update {} preferred_lft=0", resource.id());
                planner.notes.push(base::text!(
                    "Outgoing connections may still use {ip} as their source. This ends that, and restarts the address: {command}",
                    "Las conexiones salientes aún pueden usar {ip} como origen. Esto lo evita, y reinicia la dirección: {command}"
                ));
            }
        }
    }
}

/// The attribute, the operation and the value of an expression.
type Condition<'a> = [Option<&'a str>; 3];

/// Whether the constraint has nothing but one rule, which has this kind of score and requires exactly these conditions.
fn has_rule<'a>(constraint: Constraint<'a>, score: &str, expected: &BTreeSet<Condition<'a>>) -> bool {
    let element = constraint.element();
    let [rule] = element.children().collect::<Vec<_>>()[..] else { return false };
    let conditions: BTreeSet<_> =
        rule.children().map(|one| ["attribute", "operation", "value"].map(|name| one.attr(name))).collect();

    element.attrs().all(|(name, _)| ["id", "rsc"].contains(&name))
        && rule.attr(score).is_some()
        && rule.attr("boolean-op") != Some("or")
        && conditions == *expected
}

/// Another score for the preference is no edit in this sense, because the conversion keeps it.
fn is_unedited(vip: &VirtualIp<'_>, constraint: Constraint<'_>) -> bool {
    if let Some(check) = constraint.id().strip_suffix("-score") {
        return has_rule(constraint, "score-attribute", &[[Some(check), Some("defined"), None]].into())
            && constraint.rules().all(|rule| rule.attr("score-attribute") == Some(check));
    }

    let healthy = Level::Healthy.score().to_string();
    let first = constraint.element().path(&["rule", "expression"]);
    let mut expected =
        BTreeSet::from([[Some("#uname"), Some("eq"), first.and_then(|one| one.attr("value"))]]);
    expected.extend(
        vip.checks.iter().map(|check| [Some(check.resource.id()), Some("eq"), Some(healthy.as_str())]),
    );
    has_rule(constraint, "score", &expected)
}

/// All of them are forceable.
fn lost_edits(vip: &VirtualIp<'_>) -> Reports {
    let constraints = vip.constraints();
    let mut lost = Vec::new();
    for constraint in constraints.iter().filter(|one| !is_unedited(vip, **one)) {
        lost.push(ConversionReport::Edited { id: constraint.id().into() });
    }

    for resource in vip.checks.iter().map(|check| check.resource) {
        let check = resource.id().to_string();
        let name = resource.parameter("name").unwrap_or("pingd");
        if Part::by_agent(resource) == Some(Part::Gateway) && name != check {
            lost.push(ConversionReport::Renamed { check, name: name.into() });
        } else if constraints.iter().all(|one| one.id().strip_suffix("-score") != Some(&check)) {
            lost.push(ConversionReport::Unused { check, id: vip.id.into() });
        }
    }
    Reports(lost.into_iter().map(Report::forceable).collect())
}
