//! An answer as text.

use std::fmt::Write;

use base::{INFINITY, Task};
use scheduler::plan::Phase;
use status::Remedy;

use super::diagnosis::{Diagnosis, fencing_advice, further_reading};
use super::reason::{Colocation, ColocationOrigin};
use super::repair::Repair;
use super::trace::{Effect, Origin};
use super::{Answer, Candidacy, NodeGroup, Outlook, Place, Progress, Reason, ReasonKind, Step};

/// Width of a score.
const SCORE_WIDTH: usize = 9;

fn score(value: Option<i32>) -> String {
    match value {
        None => "not allowed".to_string(),
        Some(value) if value >= INFINITY => "INFINITY".to_string(),
        Some(value) if value <= -INFINITY => "-INFINITY".to_string(),
        Some(value) => value.to_string(),
    }
}

/// What is the case and what is planned, in one sentence.
pub(super) fn headline(answer: &Answer) -> String {
    let condition = answer.reasons.iter().find_map(|reason| match &reason.kind {
        ReasonKind::WaitsForFencing { node, .. } => Some(format!(" once {node} has been fenced")),
        _ => None,
    });
    let condition = condition.filter(|_| answer.delayed_activation().is_none()).unwrap_or_default();
    let subject = format!("{} ({})", answer.resource, answer.agent);
    match &answer.progress {
        Some(progress @ Progress::Unknown { node: lost }) => {
            let next = match &answer.wanted_on {
                _ if answer.outlook == Outlook::LeftAlone => "is not under cluster control".to_string(),
                Some(node) if start_is_delayed(answer) => format!("cannot start on {node} yet"),
                Some(node) if answer.active_on.contains(node) => format!("is to run on {node}{condition}"),
                Some(node) => format!("will start on {node}{condition}"),
                None => "cannot start on any other node".to_string(),
            };
            format!("{subject}: {progress}. It was active on {lost}, which is unclean, and {next}.")
        }
        Some(Progress::InProgress { phase: Phase::Promote, node }) => {
            format!("{subject} is being promoted on {node}.")
        }
        Some(Progress::InProgress { phase: Phase::Demote, node }) => {
            format!("{subject} is being demoted on {node}.")
        }
        Some(progress @ Progress::InProgress { node, .. }) => format!("{subject} is {progress} on {node}."),
        Some(Progress::WaitsForFencing { .. }) | None => {
            format!("{subject} {}{condition}.", state_and_plan(answer))
        }
    }
}

fn start_is_delayed(answer: &Answer) -> bool {
    answer.delayed_activation().is_some_and(|action| action.task == Task::Start)
}

fn state_and_plan(answer: &Answer) -> String {
    let is_blocked = answer.reasons.iter().any(|reason| reason.kind == ReasonKind::Blocked);
    let failed_connection = answer.reasons.iter().find_map(|reason| match &reason.kind {
        ReasonKind::OperationFailed { resource, .. } => Some(resource),
        _ => None,
    });
    let now = match answer.active_on.as_slice() {
        [] => "is stopped".to_string(),
        [node] if is_blocked => format!("has failed on {node} (state unknown)"),
        [node] if failed_connection == Some(&answer.resource) => format!("has failed on {node}"),
        [node] if failed_connection.is_some() => {
            format!("was active on {node}, whose connection has failed,")
        }
        [node] if answer.outlook == Outlook::Recovery => format!("has failed on {node}"),
        [node] if answer.is_unmonitored => format!("was active on {node} when it was last monitored,"),
        [node] if answer.role == "Promoted" => format!("is promoted on {node}"),
        [node] => format!("is running on {node}"),
        several => format!("is active on multiple nodes ({})", several.join(", ")),
    };
    let promoted = answer.performs(&Task::Promote);
    let next = match (&answer.wanted_on, answer.active_on.as_slice()) {
        (None, []) => "and cannot start".to_string(),
        _ if answer.outlook == Outlook::LeftAlone => "and is not under cluster control".to_string(),
        _ if answer.outlook == Outlook::Waiting => "and is waiting for other actions".to_string(),
        (None, _) => "and will be stopped".to_string(),
        (Some(node), _) if start_is_delayed(answer) && answer.performs(&Task::Stop) => {
            format!("and will be stopped, but cannot start on {node} yet")
        }
        (Some(node), _) if start_is_delayed(answer) => format!("and cannot start on {node} yet"),
        (Some(node), [_]) if answer.outlook == Outlook::Recovery => {
            format!("and will be recovered on {node}")
        }
        (Some(node), [_, _, ..]) => format!("and will run only on {node}"),
        (Some(node), [here]) if node == here => plan_in_place(answer).to_string(),
        (Some(node), []) if promoted => format!("and will be promoted on {node}"),
        (Some(node), []) if answer.wanted_role == "Promoted" => {
            format!("and is to start on {node}, but cannot be promoted yet")
        }
        (Some(node), []) => format!("and will start on {node}"),
        (Some(node), _) => format!("and will move to {node}"),
    };
    format!("{now} {next}")
}

/// What is planned for a resource that keeps its node.
fn plan_in_place(answer: &Answer) -> &'static str {
    let restarts = answer.outlook == Outlook::Interrupted;
    match (answer.role == "Promoted", answer.wanted_role == "Promoted") {
        (false, true) if restarts && answer.performs(&Task::Promote) => {
            "and will be restarted and promoted there"
        }
        (false, true) if answer.performs(&Task::Promote) => "and will be promoted there",
        (true, false) if restarts => "and will be demoted and restarted there",
        _ if restarts => "and will be restarted there",
        (false, true) => "and cannot be promoted yet",
        (true, _) if answer.performs(&Task::Demote) && answer.performs(&Task::Promote) => {
            "and will be demoted and promoted again there"
        }
        (true, _) if answer.performs(&Task::Demote) => "and will be demoted there",
        (true, false) => "and cannot be demoted yet",
        _ if answer.performs(&Task::ReloadAgent) => "and will be reloaded there",
        _ if answer.performs(&Task::Start) => "and will be started again there",
        // The source of an unfinished migration does not count as active.
        _ if answer.performs(&Task::Stop) => "and keeps running there, with a stop on another node",
        (false, false) if answer.delayed_activation().is_some_and(|action| action.task == Task::Promote) => {
            "and cannot be promoted"
        }
        _ => "and stays there",
    }
}

/// The whole answer. `obstacle` is why the resource cannot run anywhere, and `diagnosis` what lies behind that.
pub(super) fn answer(answer: &Answer, obstacle: Option<&Reason>, diagnosis: &Diagnosis) -> String {
    let mut out = headline(answer) + "\n";
    let obstacle = obstacle.filter(|_| answer.reasons.is_empty());
    let of_actions = answer.action_reasons().into_iter().filter(|reason| Some(*reason) != obstacle);
    let reasons: Vec<&Reason> = answer.reasons.iter().chain(obstacle).chain(of_actions).collect();
    for reason in &reasons {
        let _ = writeln!(out, "  Reason: {reason}");
    }
    if let Some(Progress::WaitsForFencing { node, chain }) = &answer.progress
        && chain.len() > 1
    {
        let _ = writeln!(out, "  Waits for: {} → the fencing of {node}", chain.join(" → "));
    }
    write_origins(&mut out, answer, &reasons, &diagnosis.origins);
    out.push_str("Scores:\n");
    for group in answer.node_groups() {
        node(&mut out, &group);
    }
    out.push_str(tie(answer));
    if let Some(Candidacy { node, chosen, score: total, steps, reason }) = &answer.promotion {
        let _ = writeln!(out, "Promotion score:\n  {node}: {}", score(Some(*total)));
        write_steps(&mut out, steps);
        let promotion = answer.actions.iter().find(|action| action.task == Task::Promote);
        let _ = match promotion.and_then(|action| action.blocked_by.as_ref()) {
            Some(obstacle) => writeln!(out, "  Cannot be promoted: {obstacle}"),
            None => writeln!(out, "  {}: {reason}", if *chosen { "Chosen" } else { "Not chosen" }),
        };
    }
    write_repair(&mut out, answer, diagnosis.repair.as_ref());
    for untied in &diagnosis.untied {
        let _ = writeln!(out, "Note: {}", untied.text());
    }
    out
}

/// The origins that the reasons do not give. If no other resource is involved, the scores show them all.
fn write_origins(out: &mut String, answer: &Answer, reasons: &[&Reason], origins: &[Origin]) {
    let is_own = |origin: &Origin| origin.resource == cib_model::text::clone_strip(&answer.resource);
    let names_other = reasons.iter().any(|reason| matches!(reason.remedy, Some(Remedy::ExplainResource(_))));
    if !names_other && origins.iter().all(|origin| is_own(origin) || origin.effect == Effect::General) {
        return;
    }

    for origin in origins.iter().filter(|origin| is_own(origin) && !reasons.contains(&&origin.reason)) {
        let _ = writeln!(out, "  Reason: {origin}");
    }
    for origin in origins.iter().filter(|origin| !is_own(origin)) {
        let _ = writeln!(out, "  Root cause: {origin}");
    }
}

fn write_repair(out: &mut String, answer: &Answer, repair: Option<&Repair>) {
    match repair {
        None => write_list(out, "To change this:", &fixes(answer)),
        Some(Repair::Needless) => {
            out.push_str(
                "It will start once the pending actions have succeeded and all joining nodes have joined.\n",
            );
            write_list(out, "To change this:", &fencing_advice(answer));
        }
        Some(Repair::Enough(alternatives)) => {
            for (position, commands) in alternatives.iter().enumerate() {
                write_list(out, if position == 0 { "To change this:" } else { "Or:" }, commands);
            }
        }
        Some(Repair::Uncertain(steps)) if steps.is_empty() => out.push_str("No remedy is known.\n"),
        Some(Repair::Uncertain(steps)) => {
            write_list(out, "To change this:", steps);
            out.push_str("Whether that is enough is not known, because its result cannot be simulated.\n");
        }
        Some(Repair::Unknown { tried, remaining }) => {
            out.push_str("No remedy is known.\n");
            if !tried.is_empty() {
                write_list(out, "These commands would not be enough:", tried);
                write_list(out, "These causes would remain:", remaining);
            }
            write_list(out, "To learn more:", &further_reading(remaining));
        }
    }
}

/// A heading and its items, or nothing without items.
fn write_list(out: &mut String, heading: &str, items: &[impl std::fmt::Display]) {
    if !items.is_empty() {
        let _ = writeln!(out, "{heading}");
    }
    for item in items {
        let _ = writeln!(out, "  {item}");
    }
}

/// A note on how the scheduler breaks a tie, if there is one.
fn tie(answer: &Answer) -> &'static str {
    let best = answer.nodes.iter().find(|place| place.chosen);
    let same = |place: &&Place| {
        !place.chosen && place.unusable.is_none() && best.is_some_and(|best| best.score == place.score)
    };
    match answer.nodes.iter().find(same) {
        Some(Place { score: Some(0), .. }) => {
            "  (On scores of 0, by default the node with fewer resources is preferred, then the current node, \
             then the first by name.)\n"
        }
        Some(_) => {
            "  (On equal scores, by default the current node is preferred, then the node with fewer resources, \
             then the first by name.)\n"
        }
        None => "",
    }
}

fn node(out: &mut String, NodeGroup { nodes, place, steps }: &NodeGroup<'_>) {
    let (nodes, mark) = (nodes.join(", "), if place.chosen { "  ← best" } else { "" });
    let _ = match &place.unusable {
        Some(reason) => writeln!(out, "  {nodes}: {reason}"),
        None => writeln!(out, "  {nodes}: {}{mark}", score(place.score)),
    };
    write_steps(out, steps.iter().copied());
}

fn write_steps<'a>(out: &mut String, steps: impl IntoIterator<Item = &'a Step>) {
    for step in steps {
        if step.is_from_helper() {
            let cause = step
                .origin
                .as_ref()
                .map_or("the other parts of the virtual IP".into(), |it| it.kind.root().to_string());
            let _ = writeln!(out, "    {:>SCORE_WIDTH$}  {cause}", score(step.to));
            continue;
        }

        let _ = writeln!(out, "    {:>SCORE_WIDTH$}  {}", score(step.to), step.reason.kind);
        if let Some(origin) = &step.origin {
            let _ = writeln!(out, "    {:SCORE_WIDTH$}  {origin}", "");
        }
    }
}

/// The remedies for whatever keeps the resource from running, or from running elsewhere.
pub(super) fn fixes(answer: &Answer) -> Vec<Remedy> {
    let mut all: Vec<&Reason> = answer.reasons.iter().collect();
    let is_settled = answer.actions.is_empty()
        && answer.wanted_on.as_slice() == answer.active_on
        && answer.wanted_on.is_some();
    for place in answer.nodes.iter().filter(|place| !place.chosen) {
        // That a resource could also run there is no reason to fence a node.
        let is_needless = |it: &Reason| is_settled && matches!(it.remedy, Some(Remedy::FenceNode(_)));
        all.extend(place.unusable.iter().filter(|it| !is_needless(it)));
        // Colocated resources ban each other from an unusable node, so there the colocation is not the cause.
        let is_own = |step: &&Step| {
            place.unusable.is_none()
                || !matches!(
                    step.reason.kind,
                    ReasonKind::Colocation(Colocation { origin: ColocationOrigin::Constraint { .. }, .. })
                )
        };
        let bans = place.steps.iter().filter(|step| step.to == Some(-INFINITY)).filter(is_own);
        all.extend(bans.map(|step| step.origin.as_ref().unwrap_or(&step.reason)));
    }
    all.extend(answer.action_reasons());
    all.extend(answer.promotion.as_ref().map(|candidacy| &candidacy.reason));

    let mut found: Vec<Remedy> = Vec::new();
    for fix in all.into_iter().filter_map(|reason| reason.remedy.clone()) {
        if !found.contains(&fix) {
            found.push(fix);
        }
    }
    // Confirming the fencing of a node that still runs can destroy data, so it comes after everything else.
    for index in 0..found.len() {
        if let Remedy::FenceNode(node) = &found[index] {
            found.push(Remedy::ConfirmUnclean(node.clone()));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::why::NodeCondition;

    /// `web` was on n1, which is unclean; the colocated `db` bans it from there.
    #[test]
    fn a_recovery_is_shown_as_waiting_for_fencing_and_then_as_starting() {
        let colocation = Colocation {
            origin: ColocationOrigin::Constraint { id: "c1".into(), is_negative: false },
            dependent: "db".into(),
            primary: "web".into(),
            primary_role: scheduler::Role::Started,
            missing: None,
        };
        let beside = Step {
            reason: Reason::new("c1", ReasonKind::Colocation(colocation), Some(Remedy::ShowConstraints)),
            from: Some(0),
            to: Some(-INFINITY),
            origin: None,
        };
        let place = |node: &str, unusable: Option<Reason>| Place {
            node: node.to_string(),
            chosen: unusable.is_none(),
            steps: unusable.iter().map(|_| beside.clone()).collect(),
            unusable,
            score: Some(0),
        };
        let fence = Remedy::FenceNode("n1".into());
        let unclean = Reason::new("unclean", ReasonKind::Node(NodeCondition::Unclean), Some(fence.clone()));
        let found = Answer {
            resource: "web".into(),
            agent: "ocf:x:y".into(),
            active_on: vec!["n1".into()],
            role: "Started",
            progress: Some(Progress::Unknown { node: "n1".into() }),
            wanted_on: Some("n2".into()),
            wanted_role: "Started",
            outlook: Outlook::Normal,
            is_unmonitored: false,
            reasons: vec![Reason::new(
                "fencing",
                ReasonKind::WaitsForFencing { node: "n1".into(), through: None },
                None,
            )],
            nodes: vec![place("n1", Some(unclean)), place("n2", None)],
            actions: Vec::new(),
            promotion: None,
        };
        let said = "web (ocf:x:y): state unknown. It was active on n1, which is unclean, and will start on n2 once n1 has been fenced.";
        assert_eq!(headline(&found), said);
        assert_eq!(fixes(&found), [fence, Remedy::ConfirmUnclean("n1".into())]);

        let starting = Answer {
            active_on: vec!["n2".into()],
            progress: Some(Progress::InProgress { phase: Phase::Start, node: "n2".into() }),
            ..found
        };
        assert_eq!(headline(&starting), "web (ocf:x:y) is starting on n2.");
    }

    #[test]
    fn a_running_unmanaged_resource_is_no_root_cause() {
        let primitive = |id: &str, name: &str, value: &str| {
            format!(
                "<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'><meta_attributes id='{id}-m'>\
                 <nvpair id='{id}-p' name='{name}' value='{value}'/></meta_attributes></primitive>"
            )
        };
        let resources = primitive("fs", "target-role", "Stopped")
            + &primitive("daemon", "is-managed", "false")
            + &primitive("export", "priority", "0");
        let cib = format!(
            "<cib validate-with='pacemaker-3.9' have-quorum='1'><configuration><crm_config>\
             <cluster_property_set id='o'><nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set>\
             </crm_config><nodes><node id='1' uname='alpha'/></nodes><resources>{resources}</resources><constraints>\
             <rsc_order id='y' first='fs' then='daemon'/><rsc_order id='z' first='daemon' then='export'/>\
             </constraints></configuration><status>\
             <node_state id='1' uname='alpha' in_ccm='true' crmd='online' join='member' expected='member'><lrm><lrm_resources>\
             <lrm_resource id='daemon' class='ocf' provider='pacemaker' type='Dummy'><lrm_rsc_op id='daemon_last_0' \
             operation='start' interval='0' call-id='1' op-status='0' rc-code='0' transition-key='1:1:0:dc'/></lrm_resource>\
             </lrm_resources></lrm></node_state></status></cib>"
        );
        let schedule =
            scheduler::schedule(xml::Document::parse(&cib).unwrap(), &scheduler::Settings::default())
                .unwrap();

        let text =
            super::answer(&crate::why::explain(&schedule, "export").unwrap()[0], None, &Diagnosis::default());
        assert!(text.contains("pcs resource enable fs") && !text.contains("unmanaged"), "{text}");
    }

    #[test]
    fn a_blocked_promotion_is_not_shown_as_chosen() {
        let cib = "<cib validate-with='pacemaker-3.9' have-quorum='1'><configuration><crm_config>\
            <cluster_property_set id='o'><nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set>\
            </crm_config><nodes><node id='1' uname='alpha'/></nodes><resources><clone id='c'><meta_attributes id='m'>\
            <nvpair id='p' name='promotable' value='true'/></meta_attributes>\
            <primitive id='db' class='ocf' provider='pacemaker' type='Stateful'/></clone>\
            <primitive id='disk' class='ocf' provider='pacemaker' type='Dummy'/></resources><constraints>\
            <rsc_location id='x' rsc='c' role='Promoted' node='alpha' score='10'/>\
            <rsc_location id='y' rsc='disk' node='alpha' score='-INFINITY'/>\
            <rsc_order id='z' first='disk' then='c' then-action='promote'/></constraints></configuration><status>\
            <node_state id='1' uname='alpha' in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>";
        let schedule =
            scheduler::schedule(xml::Document::parse(cib).unwrap(), &scheduler::Settings::default()).unwrap();

        let text =
            super::answer(&crate::why::explain(&schedule, "db").unwrap()[0], None, &Diagnosis::default());
        assert!(
            text.lines().any(|line| line.starts_with("  Cannot be promoted:") && line.contains("disk")),
            "{text}"
        );
    }

    #[test]
    fn a_resource_without_monitors_is_not_said_to_be_running() {
        let agent = "id='a' class='ocf' provider='pacemaker' type='Dummy'";
        for (name, value, state) in [
            ("maintenance", "true", "was active on n1 when it was last monitored,"),
            ("is-managed", "false", "is running on n1"),
        ] {
            let cib = format!(
                "<cib validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='1'><configuration><crm_config/>\
                 <nodes><node id='1' uname='n1'/></nodes><resources><primitive {agent}><meta_attributes id='m'>\
                 <nvpair id='p' name='{name}' value='{value}'/></meta_attributes></primitive></resources><constraints/>\
                 </configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' \
                 expected='member'><lrm id='1'><lrm_resources><lrm_resource {agent}><lrm_rsc_op id='a_last_0' \
                 operation='start' interval='0' call-id='5' rc-code='0' op-status='0' transition-key='1:1:0:x'/>\
                 </lrm_resource></lrm_resources></lrm></node_state></status></cib>"
            );
            let schedule =
                scheduler::schedule(xml::Document::parse(&cib).unwrap(), &Default::default()).unwrap();
            let text = headline(&crate::why::explain(&schedule, "a").unwrap()[0]);
            assert!(text.ends_with(&format!("{state} and is not under cluster control.")), "{text}");
        }
    }
}
