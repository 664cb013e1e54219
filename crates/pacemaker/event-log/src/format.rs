//! Formats entries as English sentences.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use base::{FenceAction, text};

use crate::decision::Verb;
use crate::incident::FenceCause;
use crate::notification::Attempt;
use crate::{Change, ChangeAction, DC_CLIENT, Entry, Event};

/// Formats entries in order. It must see all of them from the first one, in order to compute downtimes.
#[derive(Debug, Default)]
pub struct Formatter {
    /// The nodes on which each resource is active.
    places: BTreeMap<String, Vec<String>>,
    /// The Unix time in ms since which each resource has been down.
    away_since_ms: BTreeMap<String, i64>,
    /// The same two for the promoted role.
    promoted: BTreeMap<String, Vec<String>>,
    unpromoted_since_ms: BTreeMap<String, i64>,
    /// Nodes on which Pacemaker has crashed and has not come back.
    crashed: BTreeSet<String>,
    /// The scheduler's reason for fencing each unclean node.
    fence_reasons: BTreeMap<String, String>,
    /// Nodes that were members when their fencing was requested.
    fence_targets: BTreeSet<String>,
    /// The primitives that only support a virtual IP.
    helpers: BTreeSet<String>,
}

/// The effect of an entry on resources.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Effect {
    /// The resources that were active on the lost node.
    pub ran: Vec<String>,
    /// Those of them that are now active nowhere, or promoted nowhere.
    pub missing: Vec<String>,
    /// The downtime in ms that this start or promotion ended.
    pub away_ms: Option<i64>,
    /// The resource kept running: the history records a reload as a start.
    pub is_reload: bool,
    /// Pacemaker runs again on a node on which it had crashed.
    pub is_back: bool,
    /// Why the fencing was requested.
    pub fence_cause: Option<FenceCause>,
    /// The lost node was being fenced.
    pub follows_fencing: bool,
}

impl Formatter {
    /// A formatter that knows the helpers which the DC has named in these entries.
    #[must_use]
    pub fn for_log(entries: &[Entry]) -> Formatter {
        let mut formatter = Formatter::default();
        formatter.learn_helpers(entries);
        formatter
    }

    pub fn learn_helpers(&mut self, entries: &[Entry]) {
        for entry in entries {
            if let Event::Health(report) = &entry.event {
                self.helpers.extend(report.helpers.iter().cloned());
            }
        }
    }

    /// The helper whose routine work an entry reports. Lists for people omit such entries.
    #[must_use]
    pub fn helper_of(&self, entry: &Entry) -> Option<&String> {
        match &entry.event {
            Event::Operation { resource: id, failure: None, .. } | Event::Found { resource: id, .. } => {
                self.helpers.get(id)
            }
            // A new virtual IP gets its checks in a change of their own.
            Event::Changed { changes, .. } => {
                changes.iter().map(|it| self.created_check(it)).collect::<Option<Vec<_>>>()?.pop()
            }
            // A check also publishes attributes such as `ID-unit`.
            Event::Attribute { name, .. } => {
                self.helpers.get(name).or_else(|| self.helpers.get(name.rsplit_once('-')?.0))
            }
            _ => None,
        }
    }

    fn created_check(&self, change: &str) -> Option<&String> {
        let Change::Element { element, action: ChangeAction::Created } = Change::from_stored(change) else {
            return None;
        };
        self.helpers.get(element.id?.strip_suffix("-clone")?)
    }

    /// The stored changes, without the helpers and constraints that come and go with a virtual IP.
    #[must_use]
    pub fn main_changes(&self, changes: &[String]) -> Vec<String> {
        let mut main = Vec::new();
        let mut has_service = false;
        for change in changes {
            if let Change::Element { element, .. } = Change::from_stored(change)
                && let Some(id) = element.id
            {
                let is_generated =
                    element.name.starts_with("rsc_") && id.starts_with(cib_model::vip::CONSTRAINT_PREFIX);
                if is_generated || self.helpers.contains(id.strip_suffix("-clone").unwrap_or(&id)) {
                    continue;
                }
                has_service |= element.name == "primitive";
            }
            main.push(change.clone());
        }

        // When a virtual IP is only modified, its helpers are what has changed.
        if has_service { main } else { changes.to_vec() }
    }

    /// Formats an entry as one line.
    pub fn format(&mut self, entry: &Entry) -> String {
        one_line(&self.sentence(entry))
    }

    fn sentence(&mut self, entry: &Entry) -> String {
        let mut effect = self.track(entry);
        effect.ran.retain(|id| !self.helpers.contains(id));
        match &entry.event {
            Event::Started { node } | Event::Joined { node } if effect.is_back => {
                format!("Pacemaker restarted on {node}")
            }
            Event::Crashed { node } => {
                format!("Pacemaker exited unexpectedly on {node}; the node itself is still up")
            }
            Event::Found { resource, node, promoted } => {
                format!("{resource} was found {} on {node}", if *promoted { "promoted" } else { "running" })
            }
            Event::Attribute { node, name, from, to } => {
                attribute_change(node, name, from.as_deref(), to.as_deref())
            }
            Event::Check { resource, node, failure } => match failure {
                Some(reason) => format!("{resource} on {node}: the check failed: {reason}"),
                None => format!("{resource} on {node}: the check passes again"),
            },
            Event::Connections { address, node, finished, reset, former } => match former {
                Some(former) => {
                    format!("connections to {address} that {former} had: {reset} reset by {node}")
                }
                None => format!("connections to {address} on {node}: {finished} finished, {reset} reset"),
            },
            Event::Started { node } => format!("the cluster was started on {node}"),
            Event::Stopped { node } => format!("the cluster was stopped on {node}"),
            Event::Joined { node } => format!("{node} joined the cluster"),
            Event::Left { node } => format!("{node} left the cluster"),
            Event::Lost { node, noticed_after_ms, .. } => {
                let noticed = match effect.follows_fencing {
                    true => Some(" after its fencing had been requested".to_string()),
                    false => noticed_after_ms.map(|ms| format!(", detected after {}", seconds(ms))),
                };
                let ran =
                    (!effect.ran.is_empty()).then(|| format!("; it was running {}", effect.ran.join(", ")));
                format!("{node} was lost{}{}", noticed.unwrap_or_default(), ran.unwrap_or_default())
            }
            Event::Stalled { node } => {
                format!("the other nodes formed a membership without {node}: it stalled, or they restarted")
            }
            Event::Quorum { has: true } => "quorum acquired".into(),
            Event::Quorum { has: false } => "quorum lost".into(),
            Event::Fenced { node, action, by, failure } => fenced(node, action, by, failure.as_deref()),
            Event::Operation { resource, operation, node, failure: Some(failure), .. } => {
                match operation.as_str() {
                    "monitor" | "asyncmon" => format!("{resource} failed on {node}: {failure}"),
                    _ => format!("{operation} of {resource} failed on {node}: {failure}"),
                }
            }
            Event::Operation { resource, operation, node, took_ms, is_address, .. } => {
                let is_back = *is_address && effect.away_ms.is_some();
                let until = if is_back { " until the address was assigned again" } else { "" };
                done(resource, operation, node, &seconds(*took_ms), &effect) + until
            }
            Event::Changed { user, client, node, changes, .. } => {
                let changes: Vec<String> = self
                    .main_changes(changes)
                    .iter()
                    .map(|change| Change::from_stored(change).to_string())
                    .collect();
                format!("{user} on {node} ({client}) changed: {}", changes.join(", "))
            }
            Event::FencingRequested { node, action, .. } => {
                let cause = effect.fence_cause.unwrap_or(FenceCause::Unknown);
                format!("fencing ({action}) of {node} was requested ({cause})")
            }
            Event::AgentOutput { resource, operation, node, lines } => {
                format!("{operation} of {resource} on {node} reported: {}", lines.join(" | "))
            }
            Event::Notified(Attempt { incident, target, failure: Some(failure), .. }) => {
                format!("could not notify {target} of incident {incident}: {failure}")
            }
            Event::Notified(_)
            | Event::Cleared { .. }
            | Event::TargetRoles { .. }
            | Event::Decided(_)
            | Event::Health(_)
            | Event::Host { .. }
            | Event::Unknown => String::new(),
        }
    }

    /// Updates the state with an entry, without formatting it.
    pub fn track(&mut self, entry: &Entry) -> Effect {
        let at_ms = entry.at_ms;
        let before = |ms: u64| at_ms.saturating_sub(i64::try_from(ms).unwrap_or(i64::MAX));
        match &entry.event {
            // Resources that seemed down may have run in the other partition.
            Event::Joined { node } => {
                let is_back = self.crashed.remove(node);
                self.fence_targets.remove(node);
                // Its probes will show what runs there.
                self.lost(node, at_ms);
                self.away_since_ms.clear();
                self.unpromoted_since_ms.clear();
                Effect { is_back, ..Effect::default() }
            }
            Event::Started { node } | Event::Stalled { node } => {
                let is_back = self.crashed.contains(node);
                *self = Formatter { helpers: std::mem::take(&mut self.helpers), ..Formatter::default() };
                Effect { is_back, ..Effect::default() }
            }
            Event::Crashed { node } => {
                self.crashed.insert(node.clone());
                Effect::default()
            }
            Event::Lost { node, noticed_after_ms, resources } => {
                for (resource, active) in resources {
                    self.places.insert(resource.clone(), active.nodes.clone());
                    self.promoted.insert(resource.clone(), active.promoted.clone());

                    // It has run until now, although this log may lack its start in another partition.
                    self.away_since_ms.remove(resource);
                    if !active.promoted.is_empty() {
                        self.unpromoted_since_ms.remove(resource);
                    }
                }
                let follows_fencing = self.fence_targets.remove(node);
                Effect { follows_fencing, ..self.lost(node, before(noticed_after_ms.unwrap_or(0))) }
            }
            Event::Decided(decision) => {
                for action in decision.actions.iter().filter(|action| action.verb == Verb::Fence) {
                    self.fence_reasons
                        .extend(action.reason.clone().map(|text| (action.subject.clone(), text)));
                }
                Effect::default()
            }
            Event::FencingRequested { node, client, origin, user, is_member, .. } => {
                self.fence_targets.extend(is_member.then(|| node.clone()));
                let fence_cause = match client == DC_CLIENT {
                    true => {
                        self.fence_reasons.get(node).cloned().map(|reason| FenceCause::Scheduler { reason })
                    }
                    false => Some(FenceCause::Request {
                        client: client.clone(),
                        origin: origin.clone(),
                        user: user.clone(),
                    }),
                };
                Effect { fence_cause, ..Effect::default() }
            }
            Event::Fenced { node, failure: Some(_), .. } => {
                self.fence_targets.remove(node);
                Effect::default()
            }
            Event::Fenced { node, action, failure: None, .. }
                if FenceAction::parse(action) != Some(FenceAction::On) =>
            {
                self.crashed.remove(node);
                self.fence_reasons.remove(node);
                self.lost(node, at_ms)
            }
            Event::Found { resource, node, promoted } => {
                self.done(resource, "probe", node, [at_ms; 2]);
                if *promoted {
                    self.done(resource, "promote", node, [at_ms; 2]);
                }
                Effect::default()
            }
            Event::Operation { resource, operation, node, took_ms, failure: Some(_), .. } => {
                // The outage begins with the failure, not with the recovery. Other instances of a clone are unaffected.
                if matches!(operation.as_str(), "monitor" | "asyncmon" | "stop") {
                    let at_ms = if operation == "stop" { before(*took_ms) } else { at_ms };
                    if self.places.get(resource).is_none_or(|places| places.iter().all(|place| place == node))
                    {
                        self.away_since_ms.entry(resource.clone()).or_insert(at_ms);
                    }
                    self.demoted(resource, node, at_ms);
                }
                Effect::default()
            }
            Event::Operation { resource, operation, node, took_ms, .. } => {
                self.done(resource, operation, node, [before(*took_ms), at_ms])
            }
            Event::Changed { changes, .. } => {
                // A new resource has no downtime, even if an earlier one had the same id.
                for change in changes {
                    if let Change::Element { element, action: ChangeAction::Created } =
                        Change::from_stored(change)
                        && let Some(id) = element.id
                    {
                        self.away_since_ms.remove(&id);
                    }
                }
                Effect::default()
            }
            _ => Effect::default(),
        }
    }

    fn lost(&mut self, node: &str, since_ms: i64) -> Effect {
        let mut effect = Effect::default();
        for (resource, places) in &mut self.places {
            let before = places.len();
            places.retain(|place| place != node);
            if places.len() < before {
                effect.ran.push(resource.clone());
                if places.is_empty() {
                    self.away_since_ms.entry(resource.clone()).or_insert(since_ms);
                }
            }
        }
        for resource in &effect.ran {
            if self.demoted(resource, node, since_ms) || self.places.get(resource).is_some_and(Vec::is_empty)
            {
                effect.missing.push(resource.clone());
            }
        }
        effect
    }

    /// Whether this was the last node on which it was promoted.
    fn demoted(&mut self, resource: &str, node: &str, since_ms: i64) -> bool {
        let Some(places) = self.promoted.get_mut(resource).filter(|places| !places.is_empty()) else {
            return false;
        };
        places.retain(|place| place != node);
        if places.is_empty() {
            self.unpromoted_since_ms.insert(resource.to_string(), since_ms);
        }
        places.is_empty()
    }

    fn done(&mut self, resource: &str, operation: &str, node: &str, [began_ms, at_ms]: [i64; 2]) -> Effect {
        // It may have been promoted before the log begins.
        if operation == "demote" && !self.promoted.contains_key(resource) {
            self.promoted.insert(resource.to_string(), vec![node.to_string()]);
        }
        if matches!(operation, "demote" | "stop") {
            self.demoted(resource, node, began_ms);
        }
        let places = self.places.entry(resource.to_string()).or_default();
        let runs_here = places.iter().any(|place| place == node);
        match operation {
            "start" if runs_here => return Effect { is_reload: true, ..Effect::default() },
            "start" | "migrate_from" | "probe" => {
                places.retain(|place| place != node);
                places.push(node.to_string());
                let away_ms = self.away_since_ms.remove(resource).map(|since_ms| at_ms - since_ms);
                return Effect { away_ms: away_ms.filter(|ms| *ms >= 0), ..Effect::default() };
            }
            "promote" => {
                let promoted = self.promoted.entry(resource.to_string()).or_default();
                promoted.retain(|place| place != node);
                promoted.push(node.to_string());
                let away_ms = self.unpromoted_since_ms.remove(resource).map(|since_ms| at_ms - since_ms);
                return Effect { away_ms: away_ms.filter(|ms| *ms >= 0), ..Effect::default() };
            }
            "stop" => {
                places.retain(|place| place != node);
                if places.is_empty() {
                    self.away_since_ms.entry(resource.to_string()).or_insert(began_ms);
                }
            }
            _ => {}
        }
        Effect::default()
    }
}

impl fmt::Display for FenceCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            FenceCause::Scheduler { reason } => text!("reason: {reason}", "motivo: {reason}"),
            FenceCause::Request { client, origin, user: Some(user) } => text!(
                "on behalf of user {user} on {origin}, client {client}",
                "a petición del usuario {user} en {origin}, cliente {client}"
            ),
            FenceCause::Request { client, origin, user: None } => {
                text!("on behalf of {client} on {origin}", "a petición de {client} en {origin}")
            }
            FenceCause::Unknown => text!("reason not recorded", "motivo no registrado"),
        };
        text.fmt(f)
    }
}

/// Escapes control characters. A line break in a value or an exit reason would look like another entry.
#[must_use]
pub fn one_line(text: &str) -> String {
    let shown = |c: char| if c.is_control() { c.escape_default().to_string() } else { c.to_string() };
    if text.contains(char::is_control) { text.chars().map(shown).collect() } else { text.to_string() }
}

#[must_use]
pub fn attribute_change(node: &str, name: &str, from: Option<&str>, to: Option<&str>) -> String {
    let change = match (from, to) {
        (Some(from), Some(to)) => format!("changed from {from} to {to}"),
        (None, Some(to)) => format!("was set to {to}"),
        (from, None) => format!("was deleted (it was {})", from.unwrap_or_default()),
    };
    format!("node attribute {name} on {node} {change}")
}

fn done(resource: &str, operation: &str, node: &str, took: &str, effect: &Effect) -> String {
    let away = effect.away_ms.and_then(|ms| u64::try_from(ms).ok()).map(seconds);
    match operation {
        "start" if effect.is_reload => format!("{resource} was reloaded on {node} in {took}"),
        "start" => {
            let away = away.map(|time| format!("; not running for {time}"));
            format!("{resource} was started on {node} in {took}{}", away.unwrap_or_default())
        }
        "stop" => format!("{resource} was stopped on {node} in {took}"),
        "promote" => {
            let away = away.map(|time| format!("; no instance was promoted for {time}"));
            format!("{resource} was promoted on {node} in {took}{}", away.unwrap_or_default())
        }
        "demote" => format!("{resource} was demoted on {node} in {took}"),
        "migrate_from" => format!("{resource} was live-migrated to {node} in {took}"),
        "migrate_to" => format!("{resource} was live-migrated away from {node} in {took}"),
        "reload" | "reload-agent" => format!("{resource} was reloaded on {node} in {took}"),
        other => format!("{other} of {resource} on {node} took {took}"),
    }
}

fn fenced(node: &str, action: &str, by: &str, failure: Option<&str>) -> String {
    match (FenceAction::parse(action), failure) {
        (Some(FenceAction::On), None) => format!("{node} was unfenced by {by}"),
        (_, None) => format!("{node} was fenced by {by} ({action})"),
        (_, Some(failure)) => format!("{by} could not fence {node} ({action}): {failure}"),
    }
}

/// Formats a duration.
#[must_use]
pub fn seconds(ms: u64) -> String {
    match ms {
        0 => "less than 1 ms".into(),
        1..10 => format!("{ms} ms"),
        10..10_000 => format!("{}.{:02} s", ms / 1_000, ms % 1_000 / 10),
        _ => format!("{} s", ms / 1_000),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn operation(resource: &str, operation: &str, node: &str, took_ms: u64) -> Event {
        let [resource, operation, node] = [resource, operation, node].map(str::to_string);
        Event::Operation {
            resource,
            operation,
            node,
            took_ms,
            failure: None,
            is_address: false,
            active: None,
            interval_ms: None,
        }
    }

    #[test]
    fn a_new_virtual_ip_is_one_change() {
        let formatter = Formatter { helpers: ["vip-check".into()].into(), ..Formatter::default() };
        let changes = [
            "primitive vip created",
            "clone vip-check-clone created",
            "rsc_location relevo-vip-check created",
        ]
        .map(String::from);
        assert_eq!(formatter.main_changes(&changes), changes[..1]);
        assert_eq!(formatter.main_changes(&changes[1..]), changes[1..]);
    }

    #[test]
    fn a_failover_shows_its_downtime() {
        let (node, action, by) = ("n1".to_string(), "reboot".to_string(), "n2".to_string());
        let all = [
            (0, operation("vip", "start", "n1", 20)),
            (10, operation("web", "start", "n1", 1_500)),
            (
                5_000,
                Event::Lost { node: node.clone(), noticed_after_ms: Some(400), resources: BTreeMap::new() },
            ),
            (5_100, Event::Fenced { node, action, by, failure: None }),
            (5_150, operation("vip", "start", "n2", 30)),
            (20_150, operation("web", "start", "n2", 15_000)),
        ];
        let mut formatter = Formatter::default();
        let texts = all.map(|(at_ms, event)| formatter.format(&Entry::new(at_ms, event)));
        assert_eq!(
            texts,
            [
                "vip was started on n1 in 0.02 s",
                "web was started on n1 in 1.50 s",
                "n1 was lost, detected after 0.40 s; it was running vip, web",
                "n1 was fenced by n2 (reboot)",
                "vip was started on n2 in 0.03 s; not running for 0.55 s",
                "web was started on n2 in 15 s; not running for 15 s",
            ]
        );
    }

    #[test]
    fn the_stop_of_a_second_copy_does_not_begin_the_next_downtime() {
        let active = crate::active::Active { nodes: vec!["n2".into()], promoted: Vec::new() };
        let resources = [("vip".to_string(), active)].into();
        let mut formatter = Formatter::default();
        formatter.track(&Entry::new(0, Event::Joined { node: "n2".into() }));
        formatter.track(&Entry::new(100, operation("vip", "stop", "n1", 20)));
        formatter.track(&Entry::new(
            12_000,
            Event::Lost { node: "n2".into(), noticed_after_ms: Some(2_800), resources },
        ));

        let effect = formatter.track(&Entry::new(12_030, operation("vip", "start", "n1", 20)));
        assert_eq!(effect.away_ms, Some(2_830));
    }

    #[test]
    fn the_time_without_a_promoted_instance_is_shown() {
        let lost = |node: &str| Event::Lost {
            node: node.into(),
            noticed_after_ms: Some(400),
            resources: BTreeMap::new(),
        };
        let mut formatter = Formatter::default();
        let entry = |at_ms, event| Entry::new(at_ms, event);
        for node in ["n1", "n2", "n3", "n4"] {
            formatter.track(&entry(0, operation("db", "start", node, 1)));
        }
        assert_eq!(
            formatter.format(&entry(50, operation("db", "promote", "n1", 20))),
            "db was promoted on n1 in 0.02 s"
        );
        assert!(formatter.track(&entry(1_000, lost("n4"))).missing.is_empty());
        assert_eq!(formatter.track(&entry(5_000, lost("n1"))).missing, ["db"]);
        let back = formatter.format(&entry(6_000, operation("db", "promote", "n2", 20)));
        assert_eq!(back, "db was promoted on n2 in 0.02 s; no instance was promoted for 1.40 s");
        formatter.track(&entry(9_000, operation("db", "demote", "n2", 100)));
        assert_eq!(formatter.track(&entry(9_200, operation("db", "promote", "n3", 20))).away_ms, Some(300));
    }

    #[test]
    fn a_change_is_described_in_plain_words() {
        let [user, client, node] = ["ana", "cibadmin", "n1"].map(str::to_string);
        let changes =
            ["primitive web removed", "rsc_order o1 created", "vip: ip=10.0.0.7"].map(str::to_string);
        let event =
            Event::Changed { user, client, node, changes: changes.to_vec(), connection: None, command: None };
        let texts = Formatter::default().format(&Entry { at_ms: 0, event, is_late: false, id: None });
        let expected = "ana on n1 (cibadmin) changed: resource web removed, order constraint o1 created, vip: ip=10.0.0.7";
        assert_eq!(texts, expected);
        assert_eq!([seconds(0), seconds(3), seconds(12)], ["less than 1 ms", "3 ms", "0.01 s"]);
    }

    #[test]
    fn a_move_and_a_failure_show_their_downtime() {
        let failure = Some("not running".to_string());
        let monitor = Event::Operation {
            resource: "vip".into(),
            // As crm_resource --fail reports it.
            operation: "asyncmon".into(),
            node: "n1".into(),
            took_ms: 5,
            failure,
            is_address: false,
            active: None,
            interval_ms: None,
        };
        let all = [
            (1_000, operation("vip", "stop", "n2", 200)),
            (1_400, operation("vip", "start", "n1", 300)),
            (9_000, monitor),
            (9_100, operation("vip", "stop", "n1", 10)),
            (9_300, operation("vip", "start", "n1", 100)),
        ];
        let mut formatter = Formatter::default();
        let texts = all.map(|(at_ms, event)| formatter.format(&Entry::new(at_ms, event)));
        assert_eq!(texts[1], "vip was started on n1 in 0.30 s; not running for 0.60 s");
        assert_eq!(texts[2], "vip failed on n1: not running");
        assert_eq!(texts[4], "vip was started on n1 in 0.10 s; not running for 0.30 s");
    }

    #[test]
    fn unobserved_downtime_is_not_claimed() {
        let lost = || Event::Lost { node: "n2".into(), noticed_after_ms: None, resources: BTreeMap::new() };
        let all = [
            (0, operation("vip", "start", "n1", 20)),
            (1_000, lost()),
            (2_000, operation("vip", "stop", "n1", 20)),
            (9_000, Event::Joined { node: "n2".into() }),
            (20_000, lost()),
            (21_000, operation("vip", "start", "n1", 20)),
        ];
        let mut formatter = Formatter::default();
        let texts = all.map(|(at_ms, event)| formatter.format(&Entry::new(at_ms, event)));
        assert_eq!(
            (texts[4].as_str(), texts[5].as_str()),
            ("n2 was lost", "vip was started on n1 in 0.02 s")
        );
    }

    fn format_all(all: impl IntoIterator<Item = (i64, Event)>) -> Vec<String> {
        let mut formatter = Formatter::default();
        all.into_iter().map(|(at_ms, event)| formatter.format(&Entry::new(at_ms, event))).collect()
    }

    #[test]
    fn a_recreated_resource_has_no_downtime() {
        let [user, client, node] = ["root", "pcs", "n1"].map(str::to_string);
        let created = Event::Changed {
            user,
            client,
            node,
            changes: vec!["primitive web created".into()],
            connection: None,
            command: None,
        };
        let texts = format_all([
            (0, operation("web", "stop", "n1", 20)),
            (5_000, created),
            (5_100, operation("web", "start", "n1", 20)),
        ]);
        assert_eq!(texts[2], "web was started on n1 in 0.02 s");
    }

    fn failed_monitor(resource: &str, node: &str, reason: &str) -> Event {
        let [resource, operation, node] = [resource, "monitor", node].map(str::to_string);
        Event::Operation {
            resource,
            operation,
            node,
            took_ms: 0,
            failure: Some(reason.into()),
            is_address: false,
            active: None,
            interval_ms: None,
        }
    }

    #[test]
    fn the_time_without_a_primary_begins_with_its_failure() {
        let texts = format_all([
            (0, Event::Found { resource: "db".into(), node: "n1".into(), promoted: true }),
            (10_000, failed_monitor("db", "n1", "a\nb")),
            (20_000, operation("db", "demote", "n1", 100)),
            (33_000, operation("db", "promote", "n2", 100)),
        ]);
        assert_eq!(texts[..2], ["db was found promoted on n1", "db failed on n1: a\\nb"]);
        assert!(texts[3].ends_with("no instance was promoted for 23 s"), "{texts:?}");
    }

    #[test]
    fn a_lost_node_names_resources_that_the_log_never_saw_start() {
        let active = crate::Active { nodes: vec!["n1".into(), "n2".into()], promoted: vec!["n2".into()] };
        let lost = Event::Lost {
            node: "n2".into(),
            noticed_after_ms: None,
            resources: [("db".into(), active)].into(),
        };
        let texts = format_all([(1_000, lost), (4_000, operation("db", "promote", "n1", 20))]);
        assert_eq!(
            texts,
            [
                "n2 was lost; it was running db",
                "db was promoted on n1 in 0.02 s; no instance was promoted for 3.00 s"
            ]
        );
    }

    #[test]
    fn a_crash_of_pacemaker_is_an_outage_only_if_the_node_is_fenced() {
        let node = || "n2".to_string();
        let fenced = Event::Fenced { node: node(), action: "reboot".into(), by: "n1".into(), failure: None };
        let texts = format_all([
            (1_000, Event::Crashed { node: node() }),
            (2_000, Event::Joined { node: node() }),
            (3_000, Event::Found { resource: "vip".into(), node: node(), promoted: false }),
            (4_000, Event::Crashed { node: node() }),
            (9_000, fenced),
            (9_500, operation("vip", "start", "n1", 20)),
        ]);
        assert_eq!(
            texts[..2],
            ["Pacemaker exited unexpectedly on n2; the node itself is still up", "Pacemaker restarted on n2"]
        );
        assert!(texts[5].ends_with("not running for 0.50 s"), "{texts:?}");
    }
}
