//! Versions of the configuration, and the differences between them, without secrets.

use admin::store::Purpose;
use base::diff;
use base::iso8601::Zone;
use cib_model::nodes;
use cib_model::secrets::Secrets;
use event_log::{Change, ChangeAction};
use xml::Document;

use crate::components::zoned_time;
use crate::language::say;
use crate::{Effect, Language, phrases};

/// The client name of the controller, whose own changes record the members and its version.
pub const CONTROLLER: &str = "crmd";
/// Unchanged lines that are shown around a change.
const CONTEXT_LINES: usize = 3;
/// The most lines of a diff that are shown.
const LINES_MAX: usize = 3_000;
/// The most changes of one command that are listed.
pub(crate) const CHANGES_MAX: usize = 4;
/// The most later commands that the preview of a restore lists.
const LATER_MAX: usize = 10;

/// A checkpoint or the current configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Revision {
    /// The number of the checkpoint, or [`LIVE`](crate::LIVE).
    pub name: String,
    /// `admin_epoch.epoch`.
    pub version: String,
    /// When it was written.
    pub at_s: Option<i64>,
    /// The author of the last change that it contains.
    pub user: String,
    pub client: String,
    pub node: String,
    /// The name of the checkpoint before its last command, and the changes of that command as the event log stores them.
    pub previous: Option<(String, Vec<String>)>,
    pub purpose: Option<Purpose>,
}

impl Revision {
    pub fn new(
        name: &str,
        cib: &Document,
        at_s: Option<i64>,
        previous: Option<(&str, &Document)>,
        secrets: &Secrets,
    ) -> Revision {
        let text = |name: &str| cib.attr(cib.root(), name).unwrap_or_default().to_string();
        Revision {
            name: name.into(),
            version: format!("{}.{}", text("admin_epoch"), text("epoch")),
            at_s,
            user: text("update-user"),
            client: text("update-client"),
            node: text("update-origin"),
            previous: previous.map(|(name, old)| (name.into(), changes(old, cib, secrets))),
            purpose: None,
        }
    }
}

/// One page of the configuration history.
#[derive(Debug, Clone, Default)]
pub struct Revisions {
    /// The state after each command, newest first.
    pub page: Vec<Revision>,
    /// The names of all revisions, newest first.
    pub names: Vec<String>,
}

impl Revisions {
    pub const PAGE_SIZE: usize = 20;
}

/// What restoring a checkpoint would revert.
#[derive(Debug, Clone, Default)]
pub struct Reversal {
    /// The state after each later command, newest first.
    pub steps: Vec<Revision>,
    /// The checkpoint was written in the middle of a command.
    pub is_halfway: bool,
}

impl Reversal {
    /// The command that is undone, and the later ones that are reverted with it.
    pub fn effects(&self, l: Language, zone: Zone) -> Vec<Effect> {
        let mut effects = Vec::new();
        if self.is_halfway {
            let text = say!(
                l,
                "This checkpoint was written in the middle of a command, so its configuration may be incomplete.",
                "Este checkpoint se escribió en mitad de una orden, así que su configuración puede estar incompleta."
            );
            effects.push(Effect::new(text, true));
        }

        let mut summaries = self.steps.iter().rev().filter_map(|step| step.summary(l, zone));
        if let Some(first) = summaries.next() {
            let text = say!(l, "Undoes the change {first}.", "Deshace el cambio {first}.");
            effects.push(Effect::new(text, false));
        }
        for later in summaries.by_ref().take(LATER_MAX) {
            let text = say!(
                l,
                "Also reverts the later change {later}.",
                "Revierte también el cambio posterior {later}."
            );
            effects.push(Effect::new(text, true));
        }
        let more = summaries.count();
        if more > 0 {
            let text =
                say!(l, "Further changes that it reverts: {more}.", "Otros cambios que revierte: {more}.");
            effects.push(Effect::new(text, true));
        }
        effects
    }
}

impl Revision {
    /// The author, time and changes of its command; `None` if that has left the configuration as it was.
    pub fn summary(&self, l: Language, zone: Zone) -> Option<String> {
        let user = &self.user;
        let time = self.at_s.map(|at_s| zoned_time(zone, at_s)).unwrap_or_default();
        let Some((_, changes)) = &self.previous else {
            return Some(say!(
                l,
                "of {time}, next to a damaged checkpoint",
                "del {time}, junto a un checkpoint dañado"
            ));
        };
        if changes.is_empty() {
            return None;
        }

        let mut listed: Vec<_> = changes.iter().take(CHANGES_MAX).map(|it| phrases::change(l, it)).collect();
        if changes.len() > CHANGES_MAX {
            let more = changes.len() - CHANGES_MAX;
            listed.push(say!(l, "{more} more", "{more} más"));
        }
        let listed = listed.join("; ");
        Some(say!(l, "by {user} at {time}: {listed}", "de {user} del {time}: {listed}"))
    }
}

fn changes(old: &Document, new: &Document, secrets: &Secrets) -> Vec<String> {
    let patch = xml::patch::diff(old, new);
    let stored = patch.map(|patch| event_log::changes_hiding(patch.root_element(), new, secrets));
    stored.into_iter().flatten().map(|change| with_node_name(change, old, new)).collect()
}

/// A change identifies a node by its id, which is only a number.
fn with_node_name(stored: String, old: &Document, new: &Document) -> String {
    let Change::Element { mut element, action } = Change::from_stored(&stored) else { return stored };
    let mut known = nodes::all(if action == ChangeAction::Removed { old } else { new });
    let node = known.find(|node| element.name == "node" && node.id() == element.id.as_deref());
    let Some(name) = node.and_then(|node| node.name()) else { return stored };

    element.id = Some(name.into());
    Change::Element { element, action }.to_stored()
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Line {
    Same(String),
    Removed(String),
    Added(String),
    /// Unchanged lines are omitted here.
    Skipped,
}

/// The difference between two configurations.
#[derive(Debug, Clone)]
pub struct Diff {
    pub(crate) revisions: [Revision; 2],
    pub(crate) changes: Vec<String>,
    pub(crate) lines: Vec<Line>,
    pub(crate) is_truncated: bool,
}

impl Diff {
    pub fn new(revisions: [Revision; 2], old: &Document, new: &Document, secrets: &Secrets) -> Diff {
        // The real values are compared, so that a changed secret shows as a changed line.
        let [old_text, new_text] = [old, new].map(configuration);
        let shown = [old, new].map(|cib| configuration(&masked(cib, secrets)));
        let [old_shown, new_shown] = shown.each_ref().map(|text| text.lines().collect::<Vec<_>>());
        let text = |shown: &[&str], index: usize| shown.get(index).copied().unwrap_or_default().to_string();
        let mut lines = Vec::new();
        for hunk in diff::hunks(&diff::lines(&old_text, &new_text), CONTEXT_LINES) {
            if !lines.is_empty() {
                lines.push(Line::Skipped);
            }
            lines.extend(hunk.iter().map(|line| match line.change {
                diff::Change::Same => Line::Same(text(&new_shown, line.new_index)),
                diff::Change::Removed => Line::Removed(text(&old_shown, line.old_index)),
                diff::Change::Added => Line::Added(text(&new_shown, line.new_index)),
            }));
        }
        let is_truncated = lines.len() > LINES_MAX;
        lines.truncate(LINES_MAX);
        Diff { revisions, changes: changes(old, new, secrets), lines, is_truncated }
    }
}

fn configuration(cib: &Document) -> String {
    cib.child(cib.root(), "configuration").map(|section| cib.node_to_pretty(section)).unwrap_or_default()
}

/// A copy in which secret values are replaced.
fn masked(cib: &Document, secrets: &Secrets) -> Document {
    let mut copy = cib.clone();
    secrets.hide(&mut copy);
    copy
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_of_the_members_names_them() {
        let cib = |nodes: &str| {
            Document::parse(&format!("<cib><configuration><nodes>{nodes}</nodes></configuration></cib>"))
                .unwrap()
        };
        let old = cib("<node id='1' uname='n1'/>");
        let replaced = cib("<node id='2' uname='n2'/>");
        assert_eq!(changes(&old, &replaced, &Secrets::default()), ["node n1 removed", "node n2 created"]);
    }

    #[test]
    fn a_changed_secret_is_a_changed_line_without_its_value() {
        let cib = |password: &str, ip: &str| {
            let text = format!(
                "<cib><configuration><resources><primitive id='p'><instance_attributes id='i'><nvpair id='a' name='password' \
                 value='{password}'/><nvpair id='b' name='ip' value='{ip}'/></instance_attributes></primitive></resources>\
                 </configuration><status/></cib>"
            );
            Document::parse(&text).unwrap()
        };
        let diff = Diff::new(
            Default::default(),
            &cib("old&#10;hush", "10.0.0.1"),
            &cib("new-hush", "10.0.0.2"),
            &Secrets::default(),
        );
        assert!(!format!("{diff:?}").contains("hush"), "{diff:?}");
        let added: Vec<&str> = diff
            .lines
            .iter()
            .filter_map(|line| if let Line::Added(text) = line { Some(text.trim()) } else { None })
            .collect();
        assert_eq!(
            added,
            [
                r#"<nvpair id="a" name="password" value="********"/>"#,
                r#"<nvpair id="b" name="ip" value="10.0.0.2"/>"#
            ]
        );
        assert!(
            Diff::new(Default::default(), &cib("a", "b"), &cib("a", "b"), &Secrets::default())
                .lines
                .is_empty()
        );
    }
}
