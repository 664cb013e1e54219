//! Rule-heavy configurations: several scored blocks for the same names, each conditional on date, node, resource and
//! operation, scheduled at one of many dates.

use base::iso8601::{Time, Zone};
use xml::{Document, NodeId, XmlError};

use super::config;
use super::dice::Dice;
use super::evolve::{elements, set_pair, values};
use super::themes::{configuration, ids, option, resources};

/// Ends of years, months, weeks and days, in several formats and zones. All are in the past.
const DATES: [&str; 12] = [
    "2020-01-01 12:00:00Z",
    "2019-12-30T00:00:00Z",
    "2021-01-03 23:59:59Z",
    "2020-02-29 06:30:15Z",
    "2020-12-31T23:59:59Z",
    "2021-07-04 02:30:00 +05:30",
    "2022-03-31 10:00:00Z",
    "2019-06-30 23:59:00Z",
    "2020-W10-3T10:00:00+02:00",
    "2020-366T01:02:03-03:00",
    "2021-001 00:00:00Z",
    "20200229T000000-1100",
];

const SCORES: [&str; 8] = ["INFINITY", "-INFINITY", "100", "-100", "7", "0", "1", "1"];

/// Attribute values that are, or resemble, numbers and versions.
const VALUES: [&str; 22] = [
    "1",
    "2",
    "10",
    "1.5",
    "1.50",
    "1.10",
    "1.2.3",
    "1.2.3-rc1",
    "-3",
    "+2",
    " 2",
    "2 ",
    "2abc",
    "abc",
    "ABC",
    "",
    "1e1",
    "0x10",
    "INFINITY",
    "9223372036854775808",
    "010",
    "1..2",
];
const NAMES: [&str; 4] = ["rack", "version", "site", "pingd"];

type Pairs = &'static [(&'static str, &'static [&'static str])];

const METAS: Pairs = &[
    ("priority", &["1", "5", "10", "-1"]),
    ("resource-stickiness", &["1", "50", "INFINITY"]),
    ("target-role", &["Started", "Stopped", "Unpromoted", "Promoted"]),
    ("is-managed", &["true", "false"]),
    ("allow-unhealthy-nodes", &["true", "false"]),
    ("migration-threshold", &["1", "3"]),
    ("clone-max", &["1", "2", "4"]),
    ("rack", &["1", "2"]),
];
const PARAMETERS: Pairs = &[("fake", &["1", "2", "abc"]), ("state", &["a", "b"]), ("rack", &["1", "1.5"])];
const ATTRIBUTES: Pairs = &[("rack", &["1", "2", "10"]), ("standby", &["on", "off"]), ("site", &["a", "b"])];
const SIZES: Pairs = &[("cpu", &["1", "2", "5"]), ("memory", &["1", "1024"])];
const OPERATION: Pairs = &[
    ("timeout", &["11s", "22s", "PT33S"]),
    ("on-fail", &["ignore", "block", "stop", "standby"]),
    ("enabled", &["true", "false"]),
    ("start-delay", &["1s", "2s"]),
    ("record-pending", &["true", "false"]),
];
const OPTIONS: Pairs = &[
    ("priority-fencing-delay", &["0", "15s", "60"]),
    ("fencing-action", &["reboot", "off"]),
    ("concurrent-fencing", &["true", "false"]),
    ("shutdown-lock", &["true", "false"]),
    ("shutdown-lock-limit", &["0", "1h", "5min"]),
    ("node-pending-timeout", &["0", "2h", "1min"]),
    ("no-quorum-policy", &["stop", "freeze", "ignore", "demote"]),
    ("placement-strategy", &["default", "utilization", "balanced"]),
    ("symmetric-cluster", &["true", "true", "false"]),
    ("maintenance-mode", &["false", "false", "true"]),
];

/// Where rules are added: the elements, their blocks, and the probability in percent.
const PLACES: [(&str, &str, Pairs, usize); 15] = [
    ("primitive", "meta_attributes", METAS, 35),
    ("primitive", "instance_attributes", PARAMETERS, 50),
    ("primitive", "utilization", SIZES, 15),
    ("template", "meta_attributes", METAS, 50),
    ("template", "instance_attributes", PARAMETERS, 50),
    ("group", "meta_attributes", METAS, 40),
    ("clone", "meta_attributes", METAS, 40),
    ("bundle", "meta_attributes", METAS, 30),
    ("op", "meta_attributes", OPERATION, 30),
    ("op", "instance_attributes", PARAMETERS, 30),
    ("node", "instance_attributes", ATTRIBUTES, 40),
    ("node", "utilization", SIZES, 30),
    ("crm_config", "cluster_property_set", OPTIONS, 60),
    ("rsc_defaults", "meta_attributes", METAS, 80),
    ("op_defaults", "meta_attributes", OPERATION, 80),
];

struct Ruler<'a> {
    doc: &'a mut Document,
    dice: Dice,
    now: Time,
    last_id: usize,
}

/// The rule-heavy configuration for a seed, and the date at which to schedule it.
///
/// # Errors
/// As [`config::cib`].
pub fn ruled(seed: u64) -> Result<(Document, &'static str), XmlError> {
    let mut doc = config::cib(seed)?;
    let mut dice = Dice::new(seed.rotate_left(32));
    let date = dice.pick(&DATES);
    let start = Time::from_epoch(config::NOW_S, 0);
    let now = Time::parse(date, start).unwrap_or(start);
    let mut ruler = Ruler { doc: &mut doc, dice, now, last_id: 0 };
    ruler.everywhere();
    ruler.locations().unwrap_or_default();
    Ok((doc, date))
}

impl Ruler<'_> {
    fn id(&mut self) -> String {
        self.last_id += 1;
        format!("ruled-{}", self.last_id)
    }

    fn append(&mut self, parent: NodeId, name: &str, attrs: &[(&str, &str)]) -> NodeId {
        let id = self.id();
        let at = self.doc.append_with(parent, name, &[("id", &id)]);
        for (name, value) in attrs {
            self.doc.set_attr(at, name, value);
        }
        at
    }

    fn everywhere(&mut self) {
        for node in elements(self.doc, "node") {
            for name in NAMES {
                if self.dice.chance(60) {
                    set_pair(self.doc, node, "instance_attributes", name, self.dice.pick(&VALUES));
                }
            }
        }
        if let Some(parent) = configuration(self.doc, &[]) {
            for name in ["rsc_defaults", "op_defaults"] {
                if self.doc.child(parent, name).is_none() {
                    self.doc.append(parent, name);
                }
            }
        }
        if self.dice.chance(30) {
            option(self.doc, "node-health-strategy", "only-green").unwrap_or_default();
        }
        for (owner, block, pairs, percent) in PLACES {
            for at in elements(self.doc, owner) {
                // The status has elements of these names too.
                let configured = configuration(self.doc, &[])
                    .is_some_and(|c| self.doc.element(c).descendants().any(|e| e.id() == at));
                if configured && self.dice.chance(percent) {
                    self.blocks(at, block, pairs);
                }
            }
        }
    }

    /// Adds blocks that set the same names, so that rules and scores select among them.
    fn blocks(&mut self, owner: NodeId, name: &str, pairs: Pairs) {
        for _ in 0..self.dice.between(1, 3) {
            let block = self.append(owner, name, &[]);
            // In other elements, blocks precede the owner's children.
            if let Some(first) = self.doc.first_child(owner).filter(|first| *first != block) {
                self.doc.move_to(block, owner, Some(first));
            }
            if self.dice.chance(60) {
                self.doc.set_attr(block, "score", self.dice.pick(&SCORES));
            }
            if self.dice.chance(85) {
                self.rule(block, 1);
            }
            for (pair, values) in pairs {
                if self.dice.chance(35) {
                    let value = self.dice.pick(values);
                    self.append(block, "nvpair", &[("name", pair), ("value", value)]);
                }
            }
        }
    }

    fn locations(&mut self) -> Option<()> {
        let constraints = configuration(self.doc, &["constraints"])?;
        let all = ids(self.doc, &resources(self.doc, &["primitive", "group", "clone", "bundle"]));
        for _ in 0..self.dice.between(1, 5) {
            let rsc = self.dice.name(&all);
            let location = self.append(constraints, "rsc_location", &[("rsc", &rsc)]);
            let rule = self.rule(location, 1);
            match self.dice.chance(20) {
                true => self.doc.set_attr(rule, "score-attribute", self.dice.pick(&NAMES)),
                false => self.doc.set_attr(rule, "score", self.dice.pick(&SCORES)),
            }
        }
        Some(())
    }

    fn rule(&mut self, parent: NodeId, depth: usize) -> NodeId {
        let rule = self.append(parent, "rule", &[]);
        if self.dice.chance(70) {
            self.doc.set_attr(rule, "boolean-op", self.dice.pick(&["and", "or", "or"]));
        }
        for _ in 0..self.dice.between(1, 3) {
            match self.dice.roll(10) {
                0..=3 => self.date(rule),
                4 => self.resource(rule),
                5 => self.operation(rule),
                6 if depth < 4 => {
                    self.rule(rule, depth + 1);
                }
                _ => self.expression(rule),
            }
        }
        rule
    }

    fn expression(&mut self, rule: NodeId) {
        let operation =
            self.dice.pick(&["eq", "ne", "lt", "lte", "gt", "gte", "eq", "defined", "not_defined"]);
        let at = self.append(rule, "expression", &[("operation", operation)]);
        let attribute = self.dice.pick(&["rack", "version", "site", "pingd", "#uname", "#kind", "none"]);
        self.doc.set_attr(at, "attribute", attribute);
        if operation.ends_with("defined") {
            return;
        }
        let nodes = values(self.doc, "node", "uname");
        let mut value = match attribute {
            "#uname" => self.dice.name(&nodes),
            _ => self.dice.pick(&VALUES).to_string(),
        };
        if self.dice.chance(25) {
            self.doc.set_attr(at, "value-source", self.dice.pick(&["param", "meta", "literal"]));
            value = self.dice.pick(&["rack", "fake", "priority", "none"]).to_string();
        }
        if self.dice.chance(97) {
            self.doc.set_attr(at, "value", &value);
        }
        if self.dice.chance(75) {
            self.doc.set_attr(at, "type", self.dice.pick(&["string", "integer", "number", "version"]));
        }
    }

    fn resource(&mut self, rule: NodeId) {
        let at = self.append(rule, "rsc_expression", &[]);
        let kinds: [(&str, &[&str]); 3] = [
            ("class", &["ocf", "stonith", "systemd", "OCF"]),
            ("provider", &["pacemaker", "heartbeat", ""]),
            ("type", &["Dummy", "Stateful", "remote", "dummy"]),
        ];
        for (name, values) in kinds {
            if self.dice.chance(45) {
                self.doc.set_attr(at, name, self.dice.pick(values));
            }
        }
    }

    fn operation(&mut self, rule: NodeId) {
        let name = self.dice.pick(&["monitor", "start", "stop", "promote", "demote", "notify"]);
        let at = self.append(rule, "op_expression", &[("name", name)]);
        if self.dice.chance(40) {
            self.doc.set_attr(at, "interval", self.dice.pick(&["0", "10s", "10000ms", "PT10S", "x", ""]));
        }
    }

    /// A time that is usually close to the simulated one, in one of the common formats.
    fn moment(&mut self) -> String {
        const UNITS: [i64; 6] = [0, 1, 3600, 86_400, 2_678_400, 31_622_400];
        let unit = UNITS.get(self.dice.roll(UNITS.len())).copied().unwrap_or_default();
        let away = unit * (self.dice.between(0, 4) as i64 - 2);
        let zones = [0, 0, 7200, -12_600];
        let offset = zones.get(self.dice.roll(zones.len())).copied().unwrap_or_default();
        let epoch_s = self.now.epoch() + away;
        // Pacemaker treats such a midnight as the end of the previous day (see docs/reference/differences.md).
        let offset = if epoch_s % 86_400 < 60 { offset.max(0) } else { offset };
        let time = Zone::Fixed(offset).time(epoch_s);
        let ((year, month, day), (hour, minute, second)) = (time.calendar(), time.clock());
        let (sign, ahead) = (if offset < 0 { '-' } else { '+' }, offset.abs());
        let zone = match offset {
            0 => "Z".to_string(),
            _ => format!("{sign}{:02}:{:02}", ahead / 3600, ahead % 3600 / 60),
        };
        let (week_year, week, weekday) = time.week();
        match self.dice.roll(6) {
            0 => format!("{year:04}-{month:02}-{day:02}"),
            1 => format!("{year:04}-{:03} {hour:02}:{minute:02}{zone}", time.day),
            2 => format!("{week_year:04}-W{week:02}-{weekday}T{hour:02}:{minute:02}:{second:02}{zone}"),
            3 => format!("{year:04}{month:02}{day:02}T{hour:02}{minute:02}{second:02}{zone}"),
            _ => format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}{zone}"),
        }
    }

    fn date(&mut self, rule: NodeId) {
        let operation = self.dice.pick(&["in_range", "in_range", "date_spec", "date_spec", "gt", "lt"]);
        let at = self.append(rule, "date_expression", &[("operation", operation)]);
        let (start, end) = (self.moment(), self.moment());
        match operation {
            "gt" => self.doc.set_attr(at, "start", &start),
            "lt" => self.doc.set_attr(at, "end", &end),
            "date_spec" => self.spec(at),
            _ => {
                let has = self.dice.roll(4);
                if has != 0 {
                    self.doc.set_attr(at, "start", &start);
                }
                if has < 2 {
                    self.doc.set_attr(at, "end", &end);
                }
                if has > 0 && self.dice.chance(60) {
                    self.duration(at);
                }
            }
        }
    }

    fn duration(&mut self, parent: NodeId) {
        let at = self.append(parent, "duration", &[]);
        for name in ["years", "months", "weeks", "days", "hours", "minutes", "seconds"] {
            if self.dice.chance(25) {
                self.doc.set_attr(at, name, self.dice.pick(&["0", "1", "2", "13", "30", "-1", "100", "x"]));
            }
        }
    }

    /// Ranges around the current values of some fields.
    fn spec(&mut self, parent: NodeId) {
        let at = self.append(parent, "date_spec", &[]);
        for (name, value) in self.now.spec_parts() {
            if !self.dice.chance(20) {
                continue;
            }
            let (before, after) = ((value - 1).max(0), value + 1);
            let range = match self.dice.roll(10) {
                0 => format!("{value}"),
                1 => format!("{value}-"),
                2 => format!("-{value}"),
                3 => format!("{before}-{after}"),
                4 => format!("{value}-{value}"),
                5 => format!("{after}-"),
                6 => format!("-{before}"),
                7 => format!("{after}-{before}"),
                8 => format!("{before}-{value}"),
                _ => self.dice.pick(&["", "x", "1-x", "-", "0", "1,2", " 1", "1 - 40"]).to_string(),
            };
            self.doc.set_attr(at, name, &range);
        }
    }
}
