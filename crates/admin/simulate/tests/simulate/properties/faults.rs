//! If one fault stops resources that would run without it, that fault is their root cause.

use base::iso8601::Zone;
use cib_model::text::clone_strip;
use scheduler::Schedule;
use scheduler_tests::random::Dice;
use simulate::what_if::{Scenario, at_rest, predict};
use simulate::why::{Reason, ReasonKind, explain_all, obstacle, obstacle_now};
use status::Remedy;
use xml::Document;

use super::{Findings, NOW_S, append, decide, is_resource, overriding, root_of, suite};

#[derive(Debug, Clone, Copy)]
enum Fault {
    Disabled,
    FailedEverywhere,
    NoTicket,
    NoConnectivity,
    PromotionBanned,
}

const FAULTS: [Fault; 5] = [
    Fault::Disabled,
    Fault::FailedEverywhere,
    Fault::NoTicket,
    Fault::NoConnectivity,
    Fault::PromotionBanned,
];

impl Fault {
    /// `top` is the top-level resource of the primitive.
    fn inject(self, cib: &Document, primitive: &str, top: &str) -> Document {
        let mut cib = cib.clone();
        let rule = |role| {
            format!(
                "<rsc_location id='fault' rsc='{top}'><rule id='fault-rule' score='-INFINITY' {role}>\
                 <expression id='fault-test' attribute='uplink' operation='not_defined'/></rule></rsc_location>"
            )
        };
        let (parent, text) = match self {
            Fault::Disabled => (None, overriding("meta_attributes", "target-role", "Stopped")),
            Fault::FailedEverywhere => (
                Some("node"),
                overriding("instance_attributes", &format!("fail-count-{primitive}#start_0"), "INFINITY"),
            ),
            Fault::NoTicket => {
                (Some("constraints"), format!("<rsc_ticket id='fault' rsc='{top}' ticket='fault'/>"))
            }
            Fault::NoConnectivity => (Some("constraints"), rule("")),
            Fault::PromotionBanned => (Some("constraints"), rule("role='Promoted'")),
        };
        append(
            &mut cib,
            |element| parent.map_or(is_resource(element, primitive), |name| element.name() == name),
            &text,
        );
        cib
    }

    fn is_named_by(self, reason: &Reason, primitive: &str) -> bool {
        match self {
            Fault::Disabled => {
                matches!(&reason.remedy, Some(Remedy::EnableResource(resource) | Remedy::SetMeta { resource, name: "target-role", .. }) if resource == primitive)
            }
            Fault::FailedEverywhere => reason.remedy == Some(Remedy::CleanUpResource(primitive.into())),
            Fault::NoTicket => {
                matches!(reason.kind, ReasonKind::TicketNotGranted { .. } | ReasonKind::TicketLost { .. })
            }
            Fault::NoConnectivity | Fault::PromotionBanned => reason.cause == "fault-rule",
        }
    }
}

/// Three nodes, and resources of all kinds that depend on earlier ones. Some are banned from `n1`, which harms nothing.
fn healthy_cluster(dice: &mut Dice) -> Document {
    let primitive =
        |id: &str| format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Stateful'/>");
    let (mut resources, mut constraints, mut scores, mut promotable) =
        (String::new(), String::new(), String::new(), Vec::new());
    for number in 0..6 {
        let (id, inner) = (format!("r{number}"), primitive(&format!("a{number}")));
        let members = inner.clone() + &primitive(&format!("b{number}"));
        let interleave = overriding("meta_attributes", "interleave", ["true", "false"][dice.roll(2)]);
        resources += &match dice.roll(6) {
            0 => format!("<group id='{id}'>{members}</group>"),
            1 => format!("<clone id='{id}'>{interleave}{inner}</clone>"),
            2 => format!("<clone id='{id}'>{interleave}<group id='g{number}'>{members}</group></clone>"),
            3 => {
                promotable.push(number);
                scores += &overriding("instance_attributes", &format!("master-a{number}"), "10");
                format!(
                    "<clone id='{id}'>{}{inner}</clone>",
                    overriding("meta_attributes", "promotable", "true")
                )
            }
            _ => primitive(&id),
        };
        if dice.roll(2) == 0 {
            constraints +=
                &format!("<rsc_location id='no-data-{id}' rsc='{id}' node='n1' score='-INFINITY'/>");
        }
        if number > 0 {
            let (first, kinds) = (dice.roll(number), dice.roll(3));
            let (action, role) =
                if promotable.contains(&first) { ("promote", "Promoted") } else { ("start", "Started") };
            if kinds != 0 {
                constraints += &format!(
                    "<rsc_order id='o-{id}' first='r{first}' first-action='{action}' then='{id}' then-action='start'/>"
                );
            }
            if kinds != 1 {
                constraints += &format!(
                    "<rsc_colocation id='c-{id}' rsc='{id}' with-rsc='r{first}' with-rsc-role='{role}' score='INFINITY'/>"
                );
            }
        }
    }
    let nodes = [1, 2, 3].map(|id| format!("<node id='{id}' uname='n{id}'>{scores}</node>")).concat();
    let states = [1, 2, 3].map(|id| format!("<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' expected='member'/>"));
    let text = format!(
        "<cib validate-with='pacemaker-4.0' have-quorum='1'><configuration><crm_config>{}</crm_config><nodes>{nodes}</nodes>\
         <resources>{resources}</resources><constraints>{constraints}</constraints></configuration><status>{}</status></cib>",
        overriding("cluster_property_set", "fencing-enabled", "false"),
        states.concat()
    );
    Document::parse(&text).expect("well-formed")
}

/// The configured IDs of the primitives of which an instance is to run, each with its top-level resource.
fn running(schedule: &Schedule) -> Vec<(String, String)> {
    let config = &schedule.state.config;
    let mut all = Vec::new();
    for answer in explain_all(schedule).filter(|answer| answer.wanted_on.is_some()) {
        let top = config.top(config.resource_with_id(&answer.resource).expect("it exists"));
        all.push((clone_strip(&answer.resource).to_string(), config.resources[top].id.to_string()));
    }
    all.sort();
    all.dedup();
    all
}

fn check(case: &str, cib: &Document, faults: &[Fault], dice: &mut Dice, findings: &mut Findings) {
    let schedule = decide(cib.clone());
    let before = running(&schedule);
    for fault in faults.iter().filter(|_| !before.is_empty()) {
        let (victim, top) = &before[dice.roll(before.len())];
        let schedule = decide(fault.inject(cib, victim, top));
        let after = running(&schedule);
        for (id, _) in before.iter().filter(|one| !after.contains(one)) {
            // `why` and the status use the first, and `what-if` the second.
            let roots = [obstacle_now(&schedule, id), obstacle(&schedule, id)]
                .map(|reason| Some(root_of(&schedule, reason?)));
            let wrong =
                roots.iter().find(|root| !root.as_ref().is_some_and(|root| fault.is_named_by(root, victim)));
            findings.check(wrong.is_none(), || {
                format!(
                    "{case}: {fault:?} of {victim}: {id}: {:?}",
                    wrong.and_then(Option::as_ref).map(Reason::to_string)
                )
            });
        }
    }
}

#[test]
fn a_fault_in_a_generated_cluster_is_the_root_cause() {
    let mut findings = Findings::default();
    for seed in 0..150 {
        let mut dice = Dice::new(seed);
        let mut cib = healthy_cluster(&mut dice);
        if seed % 3 == 0 {
            cib = at_rest(cib, NOW_S, Zone::default()).expect("a CIB");
        }
        check(&format!("seed {seed}"), &cib, &FAULTS, &mut dice, &mut findings);
    }
    findings.assert_none(1000);
}

#[test]
fn a_fault_in_an_input_of_the_suite_is_the_root_cause() {
    let Some(cases) = suite() else { return };
    let (mut findings, mut dice) = (Findings::default(), Dice::new(1));
    for ((case, cib), fault) in cases.iter().zip(FAULTS.iter().cycle()) {
        check(case, cib, &[*fault], &mut dice, &mut findings);
    }
    findings.assert_none(500);
}

#[test]
fn what_if_blames_the_change_and_not_a_standing_ban() {
    let mut findings = Findings::default();
    for seed in 0..20 {
        let cib = at_rest(healthy_cluster(&mut Dice::new(seed)), NOW_S, Zone::default()).expect("a CIB");
        let changed = Fault::NoConnectivity.inject(&cib, "r0", "r0");
        // Everything depends on r0.
        for change in
            predict(&cib, changed, &Scenario::default(), NOW_S, Zone::default()).expect("a CIB").changes
        {
            let leads_to_fault = |reason: &Reason| {
                reason.cause == "fault-rule" || matches!(reason.remedy, Some(Remedy::ExplainResource(_)))
            };
            findings.check(change.obstacle.as_ref().is_some_and(leads_to_fault), || {
                format!("seed {seed}: {change:?}")
            });
        }
    }
    findings.assert_none(100);
}
