//! The table of attributes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base::Score;
use cib_model::nvset::SetKind;

use crate::MAX_ATTRIBUTES;
use crate::status::Status;

/// The kind of set that an attribute is written to.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum SetType {
    #[default]
    Instance,
    Utilization,
}

impl SetType {
    pub fn element(self) -> &'static str {
        match self {
            SetType::Instance => SetKind::Instance.element(),
            SetType::Utilization => SetKind::Utilization.element(),
        }
    }
}

/// Properties that the first update of an attribute fixes for all nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Definition {
    /// The attribute is never written to the CIB.
    pub is_private: bool,
    /// Id of its set, if not the default one.
    pub set: Option<String>,
    pub set_type: SetType,
}

/// What an update changes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Task {
    /// The value. The delay is used only if the attribute is new.
    #[default]
    Value,
    /// The write delay (dampening) of an existing attribute.
    Delay,
    Both,
}

/// One update, or one entry of a table.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Update {
    pub task: Task,
    pub name: String,
    /// `None` deletes the value.
    pub value: Option<String>,
    pub node: String,
    /// Empty if it is not known; the value cannot be written until it is.
    pub node_id: String,
    pub delay_ms: Option<u64>,
    pub definition: Definition,
}

/// Where a value comes from, from the least to the most reliable.
///
/// A table is copied before it is sent, so an update can overtake it. Between two membership changes, a value is therefore
/// never replaced by one from a less reliable source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// Saved by the node's daemon before it crashed. The other nodes may have received newer values since.
    Saved,
    /// The table of another node.
    Peer,
    /// The table of the node that the value belongs to.
    Owner,
    Update,
}

/// A value that has changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    pub name: String,
    pub node: String,
    pub node_id: String,
    pub old: Option<String>,
    pub new: Option<String>,
}

#[derive(Debug, Default)]
struct Attribute {
    /// Keyed by lowercase node name, because node names are case-insensitive.
    values: BTreeMap<String, Value>,
    definition: Definition,
    delay_ms: u64,
    /// When the current dampening delay expires.
    publish_at_ms: Option<u64>,
}

#[derive(Debug)]
struct Value {
    node: String,
    node_id: String,
    current: Option<String>,
    /// The value for the CIB. It follows `current` when the delay ends.
    published: Option<String>,
    needs_write: bool,
    /// The membership round in which the value was last set, and from where.
    origin: (u64, Source),
}

/// The attributes of all nodes. A change costs the same however many there are.
#[derive(Debug, Default)]
pub struct Attributes {
    table: BTreeMap<String, Attribute>,
    is_writer: bool,
    /// Number of membership changes so far.
    round: u64,
    /// Names with values to write now.
    unwritten: BTreeSet<String>,
    /// Attributes with a running delay, and when it expires.
    delayed: BTreeSet<(u64, String)>,
    published: VecDeque<Change>,
    /// The values that were removed while this node was not the writer, and that the CIB may still have: the node's id, by
    /// lowercase node name and attribute.
    removed: BTreeMap<String, BTreeMap<String, String>>,
    /// How many attributes were visited to write some.
    #[cfg(test)]
    visits: usize,
}

impl Attributes {
    pub fn new() -> Self {
        Attributes::default()
    }

    /// All pending values as one write. Each write changes the CIB on every node, so call this only when no other input is
    /// waiting.
    pub fn poll_write(&mut self) -> Option<Status> {
        if self.unwritten.is_empty() {
            return None;
        }
        let mut status = Status::default();
        if self.is_writer {
            self.delete_removed(&mut status);
        }

        for name in std::mem::take(&mut self.unwritten) {
            #[cfg(test)]
            {
                self.visits += 1;
            }
            let Some(attribute) = self.table.get_mut(&name) else { continue };
            if attribute.definition.is_private {
                continue;
            }
            let values = attribute.values.values_mut();
            for value in values.filter(|value| value.needs_write && !value.node_id.is_empty()) {
                value.needs_write = false;
                status.add(&name, &attribute.definition, &value.node_id, value.published.as_deref());
            }
        }
        (!status.is_empty()).then_some(status)
    }

    /// Deletes the former values of nodes that have returned. No writer has done so if a node left during an election, and its
    /// old shutdown request would then stop it again. The controller deletes the values of nodes that are still absent.
    fn delete_removed(&mut self, status: &mut Status) {
        for (key, removed) in std::mem::take(&mut self.removed) {
            if self.table.values().all(|attribute| !attribute.values.contains_key(&key)) {
                continue;
            }

            for (name, node_id) in removed {
                if let Some(attribute) = self.table.get(&name).filter(|it| !it.values.contains_key(&key)) {
                    status.add(&name, &attribute.definition, &node_id, None);
                }
            }
        }
    }

    /// The next change that has become due for the CIB, whether or not this node writes it.
    pub fn poll_published(&mut self) -> Option<Change> {
        self.published.pop_front()
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.delayed.first().map(|(at_ms, _)| *at_ms)
    }

    pub fn handle_timeout(&mut self, now_ms: u64) {
        while let Some((_, name)) = self.delayed.first().filter(|(at_ms, _)| *at_ms <= now_ms).cloned() {
            self.end_delay(&name);
        }
    }

    /// Whether this node writes. A new writer writes everything.
    pub fn set_writer(&mut self, is_writer: bool) {
        if is_writer != self.is_writer {
            self.is_writer = is_writer;
            self.unwritten.clear();
            self.write_again();
        }
    }

    /// The status section was replaced: the writer writes everything again.
    pub fn write_again(&mut self) {
        if self.is_writer {
            self.write_all();
        }
    }

    /// Writes everything once, even if this node is not the writer.
    pub fn write_all(&mut self) {
        for value in self.table.values_mut().flat_map(|attribute| attribute.values.values_mut()) {
            value.needs_write = true;
        }
        self.unwritten.extend(self.table.keys().cloned());
    }

    /// Ends all running delays.
    pub fn end_delays(&mut self) {
        self.handle_timeout(u64::MAX);
    }

    /// The membership has changed, so the tables that arrive next may replace any value.
    pub fn begin_round(&mut self) {
        self.round += 1;
    }

    /// Applies an update that all nodes receive, and returns the change of the value.
    pub fn apply(&mut self, now_ms: u64, update: &Update, source: Source) -> Option<Change> {
        let origin = (self.round, source);
        if update.task == Task::Both && update.delay_ms.is_none() && source == Source::Update {
            return None;
        }
        if !self.table.contains_key(&update.name) {
            if update.task == Task::Delay || self.table.len() >= MAX_ATTRIBUTES {
                return None;
            }
            let (definition, delay_ms) = (update.definition.clone(), update.delay_ms.unwrap_or(0));
            self.table
                .insert(update.name.clone(), Attribute { definition, delay_ms, ..Attribute::default() });
        }
        if let (Task::Delay | Task::Both, Source::Update, Some(delay_ms)) =
            (update.task, source, update.delay_ms)
        {
            self.set_delay(&update.name, delay_ms);
        }
        if update.task == Task::Delay {
            return None;
        }
        let attribute = self.table.get_mut(&update.name)?;
        let key = update.node.to_ascii_lowercase();
        if attribute.values.get(&key).is_some_and(|value| source == Source::Saved || value.origin > origin) {
            return None;
        }
        let value = attribute.values.entry(key).or_insert_with(|| Value {
            node: update.node.clone(),
            node_id: String::new(),
            current: None,
            published: None,
            needs_write: false,
            origin,
        });
        value.origin = origin;
        if !update.node_id.is_empty() && update.node_id != value.node_id {
            value.node_id.clone_from(&update.node_id);
            if value.needs_write && self.is_writer {
                self.unwritten.insert(update.name.clone());
            }
        }
        if is_same(value.current.as_deref(), update.value.as_deref()) {
            return None;
        }
        let old = std::mem::replace(&mut value.current, update.value.clone());
        let change = value.change(&update.name, old);
        if attribute.delay_ms > 0 && source == Source::Update {
            // Each change starts the delay again, so a value that flaps is not written.
            let at_ms = now_ms.saturating_add(attribute.delay_ms);
            if let Some(old_ms) = attribute.publish_at_ms.replace(at_ms) {
                self.delayed.remove(&(old_ms, update.name.clone()));
            }
            self.delayed.insert((at_ms, update.name.clone()));
        } else {
            self.publish(&update.name, Some(&update.node));
        }
        Some(change)
    }

    /// Changing the delay writes pending values immediately.
    fn set_delay(&mut self, name: &str, delay_ms: u64) {
        if let Some(attribute) = self.table.get_mut(name).filter(|attribute| attribute.delay_ms != delay_ms) {
            attribute.delay_ms = delay_ms;
            self.end_delay(name);
        }
    }

    fn end_delay(&mut self, name: &str) {
        if let Some(at_ms) = self.table.get_mut(name).and_then(|attribute| attribute.publish_at_ms.take()) {
            self.delayed.remove(&(at_ms, name.to_string()));
            self.publish(name, None);
        }
    }

    /// Makes the current value of one node, or of all, the one for the CIB.
    fn publish(&mut self, name: &str, node: Option<&str>) {
        let Some(attribute) = self.table.get_mut(name) else { return };
        for value in attribute.values.values_mut() {
            if value.published == value.current
                || node.is_some_and(|node| !node.eq_ignore_ascii_case(&value.node))
            {
                continue;
            }
            let old = std::mem::replace(&mut value.published, value.current.clone());
            if attribute.definition.is_private {
                continue;
            }
            value.needs_write = true;
            self.published.push_back(value.change(name, old));
            if self.is_writer {
                self.unwritten.insert(name.to_string());
            }
        }
    }

    /// Forgets all values of a node. The attributes themselves stay, with their delays and definitions.
    pub fn remove_node(&mut self, node: &str) {
        let key = node.to_ascii_lowercase();
        for (name, attribute) in &mut self.table {
            let Some(value) = attribute.values.remove(&key) else { continue };
            if !self.is_writer && !attribute.definition.is_private && !value.node_id.is_empty() {
                self.removed.entry(key.clone()).or_default().insert(name.clone(), value.node_id);
            }
        }
    }

    /// Expands an increment (`value++`, `value+=N`); any other value is returned unchanged.
    pub fn expand(&self, name: &str, node: &str, value: &str) -> String {
        let score = |text: &str| i64::from(text.parse::<Score>().unwrap_or(Score::ZERO).value());
        let step = match value.strip_prefix("value+=") {
            Some(step) => score(step),
            None if value == "value++" => 1,
            None => return value.to_string(),
        };
        Score::new(self.value(name, node).map_or(0, score) + step).value().to_string()
    }

    pub fn value(&self, name: &str, node: &str) -> Option<&str> {
        self.table.get(name)?.values.get(&node.to_ascii_lowercase())?.current.as_deref()
    }

    /// Whether an update would leave the value as it is.
    pub fn agrees_with(&self, update: &Update) -> bool {
        is_same(self.value(&update.name, &update.node), update.value.as_deref())
    }

    /// `None` if no node has ever set the attribute.
    pub fn definition(&self, name: &str) -> Option<&Definition> {
        self.table.get(name).map(|attribute| &attribute.definition)
    }

    pub fn delay_ms(&self, name: &str) -> u64 {
        self.table.get(name).map_or(0, |attribute| attribute.delay_ms)
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.table.keys().map(String::as_str)
    }

    /// The values of one attribute, including deleted ones.
    pub fn entries_of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = Update> + 'a {
        let attribute = self.table.get(name).into_iter();
        attribute.flat_map(move |attribute| {
            attribute.values.values().map(move |value| attribute.entry(name, value))
        })
    }

    /// The values of the chosen nodes, including deleted ones.
    pub fn entries(&self, is_chosen: impl Fn(&str) -> bool) -> Vec<Update> {
        let mut entries = Vec::new();
        for (name, attribute) in &self.table {
            let values = attribute.values.values().filter(|value| is_chosen(&value.node));
            entries.extend(values.map(|value| attribute.entry(name, value)));
        }
        entries
    }

    /// Names of the fail counts and last failures of a resource (or of all), for one operation or all.
    pub fn failure_names(&self, resource: Option<&str>, operation: Option<(&str, u64)>) -> Vec<String> {
        let wanted = operation.map(|(name, interval_ms)| format!("{name}_{interval_ms}"));
        let mut found = Vec::new();
        for prefix in ["fail-count-", "last-failure-"] {
            let start = format!("{prefix}{}", resource.unwrap_or(""));
            let names = self.table.range(start.clone()..).map(|(name, _)| name);
            for name in names.take_while(|name| name.starts_with(&start)) {
                // A name without an operation counts for all operations.
                let mut parts = name[prefix.len()..].splitn(2, '#');
                let (id, key) = (parts.next(), parts.next());
                if (resource.is_none() || id == resource)
                    && key.zip(wanted.as_deref()).is_none_or(|(a, b)| a == b)
                {
                    found.push(name.clone());
                }
            }
        }
        found
    }
}

impl Attribute {
    fn entry(&self, name: &str, value: &Value) -> Update {
        Update {
            task: Task::Both,
            name: name.to_string(),
            value: value.current.clone(),
            node: value.node.clone(),
            node_id: value.node_id.clone(),
            delay_ms: Some(self.delay_ms),
            definition: self.definition.clone(),
        }
    }
}

impl Value {
    fn change(&self, name: &str, old: Option<String>) -> Change {
        let (node, node_id) = (self.node.clone(), self.node_id.clone());
        Change { name: name.to_string(), node, node_id, old, new: self.current.clone() }
    }
}

/// Upstream compares values case-insensitively, and the tables of a mixed cluster must agree.
fn is_same(one: Option<&str>, other: Option<&str>) -> bool {
    one.zip(other).map_or(one == other, |(one, other)| one.eq_ignore_ascii_case(other))
}

#[cfg(test)]
mod tests;
