//! Alerts: which alert agents run for an event, and their environment (`<alerts>` in the configuration).

use base::{NodeId, Task};
use cib_model::nvset::{NvSet, SetKind, sets};
use cib_model::rules::{RuleInput, unpack_table};
use cib_model::text::Table;
use xml::{Document, Element};

/// Default timeout of an alert agent, in ms.
const DEFAULT_TIMEOUT_MS: u64 = 30_000;
const DEFAULT_TIMESTAMP_FORMAT: &str = "%H:%M:%S.%06N";
/// Digits of a fraction of a second that `%N` can print.
const FRACTION_DIGITS: usize = 6;

/// What an event is about, as `<select>` and `CRM_alert_kind` name it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Node,
    Fencing,
    Resource,
    Attribute,
}

impl Kind {
    /// The event kinds that are sent when `<select>` lists none.
    const USUAL: [Kind; 3] = [Kind::Node, Kind::Fencing, Kind::Resource];

    fn name(self) -> &'static str {
        match self {
            Kind::Node => "node",
            Kind::Fencing => "fencing",
            Kind::Resource => "resource",
            Kind::Attribute => "attribute",
        }
    }

    fn selected(element: &str) -> Option<Kind> {
        Some(match element {
            "select_nodes" => Kind::Node,
            "select_fencing" => Kind::Fencing,
            "select_resources" => Kind::Resource,
            "select_attributes" => Kind::Attribute,
            _ => return None,
        })
    }
}

/// An alert agent with one of its recipients.
#[derive(Debug, Clone)]
pub struct Alert {
    pub id: String,
    pub path: String,
    pub timeout_ms: u64,
    timestamp_format: String,
    recipient: String,
    /// The instance attributes, as environment variables.
    variables: Vec<(String, String)>,
    kinds: Vec<Kind>,
    /// Names of the selected attributes; empty selects all.
    attributes: Vec<String>,
}

impl Alert {
    /// The enabled alerts of a configuration. `input` is for rules in their options.
    pub fn all(cib: &Document, input: &RuleInput<'_>) -> Vec<Alert> {
        let section = cib.root_element().path(&["configuration", "alerts"]);
        let mut found = Vec::new();
        for element in section.into_iter().flat_map(|alerts| alerts.children_named("alert")) {
            let plain = Alert {
                id: element.attr("id").unwrap_or("").to_string(),
                path: element.attr("path").unwrap_or("").to_string(),
                timeout_ms: DEFAULT_TIMEOUT_MS,
                timestamp_format: DEFAULT_TIMESTAMP_FORMAT.to_string(),
                recipient: String::new(),
                variables: Vec::new(),
                kinds: Kind::USUAL.to_vec(),
                attributes: Vec::new(),
            };
            let Some(alert) = plain.with_options_of(element, input) else { continue };
            let recipients: Vec<Element<'_>> = element.children_named("recipient").collect();
            if recipients.is_empty() {
                found.push(alert);
                continue;
            }
            found.extend(recipients.into_iter().filter_map(|recipient| {
                let value = recipient.attr("value").unwrap_or("").to_string();
                Alert { recipient: value, ..alert.clone() }.with_options_of(recipient, input)
            }));
        }
        found
    }

    /// Adds the options of an alert or recipient. `None` if it is disabled.
    fn with_options_of(mut self, element: Element<'_>, input: &RuleInput<'_>) -> Option<Alert> {
        let mut options = Table::default();
        unpack_table(element.document(), Some(element.id()), SetKind::Meta, input, &mut None, &mut options);
        if options.get("enabled").is_some_and(|enabled| !base::is_true(enabled)) {
            return None;
        }
        let timeout = options.get("timeout").and_then(base::configured_interval_ms).filter(|ms| *ms > 0);
        self.timeout_ms = timeout.unwrap_or(self.timeout_ms);
        if let Some(format) = options.get("timestamp-format") {
            self.timestamp_format = format.to_string();
        }
        for pair in sets(element, SetKind::Instance).take(1).flat_map(NvSet::pairs) {
            let Some(name) = pair.name() else { continue };
            self.variables.retain(|(known, _)| known != name);
            self.variables.push((name.to_string(), pair.value().unwrap_or("").to_string()));
        }
        let selected: Vec<Element<'_>> =
            element.child("select").into_iter().flat_map(|select| select.children()).collect();
        let kinds: Vec<Kind> = selected.iter().filter_map(|kind| Kind::selected(kind.name())).collect();
        if !kinds.is_empty() {
            self.kinds = kinds;
        }
        let names = selected.iter().flat_map(|kind| kind.children_named("attribute"));
        let names: Vec<String> =
            names.filter_map(|attribute| attribute.attr("name").map(str::to_string)).collect();
        if !names.is_empty() {
            self.attributes = names;
        }
        Some(self)
    }

    /// Whether this alert selects the event.
    pub fn wants(&self, event: &Event) -> bool {
        let is_named = || self.attributes.is_empty() || self.attributes.contains(&event.attribute);
        self.kinds.contains(&event.kind) && (event.kind != Kind::Attribute || is_named())
    }

    /// The alert agent's environment for an event. `number` is this node's alert sequence number.
    pub fn environment(
        &self,
        event: &Event,
        number: u64,
        version: &str,
        moment: &Moment<'_>,
    ) -> Vec<(String, String)> {
        let own = [
            ("kind", event.kind.name().to_string()),
            ("version", version.to_string()),
            ("recipient", self.recipient.clone()),
            ("node_sequence", number.to_string()),
            ("timestamp", moment.text(&self.timestamp_format)),
            ("timestamp_epoch", moment.epoch_s.to_string()),
            ("timestamp_usec", format!("{:06}", moment.microseconds)),
        ];
        let facts = event.facts.iter().map(|(name, value)| (*name, value.clone())).chain(own);
        // The second name is that of Pacemaker before 1.1.15.
        let both = facts.flat_map(|(name, value)| {
            [(format!("CRM_alert_{name}"), value.clone()), (format!("CRM_notify_{name}"), value)]
        });
        both.chain(self.variables.iter().cloned()).collect()
    }
}

/// The time of an event.
pub struct Moment<'a> {
    pub epoch_s: i64,
    pub microseconds: u32,
    /// Formats the time in the local time zone with a `strftime` format; `None` if the format is invalid.
    pub print: &'a dyn Fn(&str) -> Option<String>,
}

impl Moment<'_> {
    /// As `strftime`, and `%N` for the fraction of the second, with as many digits as it says (`%06N`).
    fn text(&self, format: &str) -> String {
        let mut plain = String::new();
        let mut rest = format;
        while let Some(place) = rest.find('%') {
            let (before, mark) = rest.split_at(place);
            plain += before;
            let width = mark[1..].chars().take_while(char::is_ascii_digit).count();
            let (head, tail) = mark.split_at(1 + width);
            match tail.chars().next() {
                Some('N') => {
                    let digits = head[1..].parse().unwrap_or(FRACTION_DIGITS).clamp(1, FRACTION_DIGITS);
                    plain += &format!("{:06}", self.microseconds)[..digits];
                    rest = &tail[1..];
                }
                Some(letter) => {
                    plain += head;
                    plain.push(letter);
                    rest = &tail[letter.len_utf8()..];
                }
                None => {
                    plain += head;
                    rest = tail;
                }
            }
        }
        (self.print)(&(plain + rest)).unwrap_or_default()
    }
}

/// An event that can trigger alerts.
#[derive(Debug, Clone)]
pub struct Event {
    kind: Kind,
    /// Name of the changed attribute, for attribute events.
    attribute: String,
    /// Variable name suffixes and their values.
    facts: Vec<(&'static str, String)>,
}

impl Event {
    fn new(kind: Kind, facts: &[(&'static str, &str)]) -> Event {
        let facts = facts.iter().map(|(name, value)| (*name, value.to_string())).collect();
        Event { kind, attribute: String::new(), facts }
    }

    /// A node joined or left the membership.
    pub fn node(name: &str, id: NodeId, is_member: bool) -> Event {
        let state = if is_member { "member" } else { "lost" };
        Event::new(Kind::Node, &[("node", name), ("nodeid", &id.to_string()), ("desc", state)])
    }

    /// A fencing operation completed; `description` gives the operation and its result.
    pub fn fencing(target: &str, description: &str, rc: i32) -> Event {
        let facts =
            [("node", target), ("task", "st_notify_fence"), ("desc", description), ("rc", &rc.to_string())];
        Event::new(Kind::Fencing, &facts)
    }

    /// A node attribute changed; the value is "" if it was deleted.
    pub fn attribute(node: &str, id: &str, name: &str, value: &str) -> Event {
        let facts = [("node", node), ("nodeid", id), ("attribute_name", name), ("attribute_value", value)];
        Event { attribute: name.to_string(), ..Event::new(Kind::Attribute, &facts) }
    }

    /// A resource operation completed. `None` for a probe with the expected result.
    pub fn operation(node: &str, record: &executor::history::Record) -> Option<Event> {
        if record.operation == Task::Monitor && record.interval_ms == 0 && record.rc == record.target_rc {
            return None;
        }
        let description = record.description();
        let facts = [
            ("node", node),
            ("rsc", &record.resource),
            ("task", record.operation.as_str()),
            ("interval", &record.interval_ms.to_string()),
            ("target_rc", &record.target_rc.to_string()),
            ("status", &record.status.code().to_string()),
            ("rc", &record.rc.to_string()),
            ("exec_time", &record.exec_ms.to_string()),
            ("desc", description),
        ];
        Some(Event::new(Kind::Resource, &facts))
    }
}

#[cfg(test)]
mod tests {
    use base::iso8601::{Moment as RuleMoment, Zone};

    use super::*;

    const ALERTS: &str = "<cib><configuration><alerts>\
        <alert id='plain' path='/a'/>\
        <alert id='off' path='/b'><meta_attributes id='m'><nvpair id='m-e' name='enabled' value='false'/></meta_attributes>\
        <recipient id='off-r' value='x'/></alert>\
        <alert id='many' path='/c'><select><select_attributes><attribute id='s' name='pingd'/></select_attributes>\
        <select_nodes/></select><meta_attributes id='n'><nvpair id='n-t' name='timeout' value='5s'/>\
        <nvpair id='n-f' name='timestamp-format' value='%s %3N'/></meta_attributes>\
        <instance_attributes id='i'><nvpair id='i-a' name='a' value='1'/><nvpair id='i-b' name='b' value='1'/></instance_attributes>\
        <recipient id='r1' value='one'><instance_attributes id='j'><nvpair id='j-b' name='b' value='2'/></instance_attributes></recipient>\
        <recipient id='r2' value='two'><meta_attributes id='o'><nvpair id='o-t' name='timeout' value='7s'/></meta_attributes>\
        <select><select_fencing/></select></recipient></alert></alerts></configuration></cib>";

    fn alerts() -> Vec<Alert> {
        let input = RuleInput::at(RuleMoment { epoch_s: 0, zone: Zone::Fixed(0) });
        Alert::all(&Document::parse(ALERTS).unwrap(), &input)
    }

    #[test]
    fn recipients_inherit_unset_options() {
        let alerts = alerts();
        let told: Vec<(&str, &str, u64)> =
            alerts.iter().map(|a| (a.path.as_str(), a.recipient.as_str(), a.timeout_ms)).collect();
        assert_eq!(told, [("/a", "", 30_000), ("/c", "one", 5_000), ("/c", "two", 7_000)]);
        let pair = |name: &str, value: &str| (name.to_string(), value.to_string());
        assert_eq!(alerts[1].variables, [pair("a", "1"), pair("b", "2")]);
        assert_eq!(alerts[2].variables, [pair("a", "1"), pair("b", "1")]);
    }

    #[test]
    fn alerts_receive_only_selected_events() {
        let events = [
            Event::node("n1", NodeId(1), false),
            Event::fencing("n1", "off", 0),
            Event::attribute("n1", "1", "pingd", "0"),
            Event::attribute("n1", "1", "other", "0"),
        ];
        let wanted: Vec<Vec<bool>> =
            alerts().iter().map(|alert| events.iter().map(|event| alert.wants(event)).collect()).collect();
        assert_eq!(wanted[0], [true, true, false, false]);
        assert_eq!(wanted[1], [true, false, true, false]);
        assert_eq!(wanted[2], [false, true, false, false]);
    }

    /// Names and values as in the upstream documentation.
    #[test]
    fn the_program_finds_the_event_in_its_environment() {
        let moment =
            Moment { epoch_s: 17, microseconds: 1_234, print: &|format| Some(format.replace("%s", "17")) };
        let environment = alerts()[1].environment(&Event::node("n2", NodeId(2), true), 3, "2.1.5", &moment);
        let value =
            |name: &str| environment.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str());
        for (name, expected) in [
            ("CRM_alert_kind", "node"),
            ("CRM_alert_node", "n2"),
            ("CRM_alert_nodeid", "2"),
            ("CRM_alert_desc", "member"),
            ("CRM_alert_recipient", "one"),
            ("CRM_alert_node_sequence", "3"),
            ("CRM_alert_timestamp", "17 001"),
            ("CRM_alert_timestamp_epoch", "17"),
            ("CRM_alert_timestamp_usec", "001234"),
            ("CRM_notify_node", "n2"),
            ("b", "2"),
        ] {
            assert_eq!(value(name), Some(expected), "{name}");
        }
    }

    proptest::proptest! {
        #[test]
        fn any_format_is_printed(format in "[%0-9Nsé]{0,12}|\\PC{0,12}") {
            let moment = Moment { epoch_s: 0, microseconds: 999_999, print: &|format| Some(format.to_string()) };
            let printed = moment.text(&format);
            proptest::prop_assert!(format.contains('%') || printed == format);
        }
    }
}
