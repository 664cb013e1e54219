//! Restored values that may have missed an update.
//!
//! A primary bars an outdated standby by setting an attribute of the standby's node. If that node's controller is down at
//! the time, it restores the old value. So each restored value that decides a promotion gets a mark, which is an attribute
//! itself and therefore reaches any DC together with the value. The mark is removed when:
//!
//! - a node that has kept the value sends it, which is the usual case;
//! - the value is set again; or
//! - all other nodes have returned from crashes too, and none of them ever set that attribute for another node.

use std::collections::BTreeSet;

use attributes::{Source, Update, message};
use pacemaker_wire::own::attributes::SET_FOR_OTHERS;
use xml::{Document, Element};

use super::promotion::{self, BARRED, SCORE_PREFIX};
use super::{Attrd, Context};
use crate::interface::SAVED_STATE_LIFETIME_MS;

const MARK_PREFIX: &str = "#unconfirmed-";

/// The attribute that a mark refers to; `None` for any other name.
pub(super) fn marked_name(name: &str) -> Option<&str> {
    name.strip_prefix(MARK_PREFIX)
}

fn mark_of(name: &str) -> String {
    format!("{MARK_PREFIX}{name}")
}

#[derive(Debug, Default)]
pub(super) struct Unconfirmed {
    /// The attributes that this node has set for other nodes; `None` after a restore from a file that does not say.
    set_for_others: Option<BTreeSet<String>>,
    inquiry: Option<Inquiry>,
}

/// The wait for nodes that crashed at about the same time as this one.
#[derive(Debug)]
struct Inquiry {
    /// After this time, no node can return with its state.
    until_ms: u64,
    unheard: BTreeSet<String>,
    /// What the nodes that were heard have set for others.
    suspect: BTreeSet<String>,
}

impl Unconfirmed {
    pub fn poll_timeout(&self) -> Option<u64> {
        self.inquiry.as_ref().map(|inquiry| inquiry.until_ms)
    }

    pub fn start_afresh(&mut self) {
        self.set_for_others = Some(BTreeSet::new());
    }

    pub fn describe_saved(&self, table: &mut Document) {
        if let Some(names) = &self.set_for_others {
            SET_FOR_OTHERS.write(table, names);
        }
    }

    /// A node that has started afresh does not know what it set before, so only one that has restored its state says.
    pub fn describe_sent(&self, table: &mut Document) {
        if self.inquiry.is_some() {
            self.describe_saved(table);
        }
    }
}

impl Attrd {
    pub(super) fn is_marked(&self, node: &str, name: &str) -> bool {
        self.table.value(&mark_of(name), node).is_some()
    }

    pub(super) fn own_marked_names(&self, context: &Context<'_>) -> Vec<String> {
        let names = self.table.names().filter_map(marked_name);
        names.filter(|name| self.is_marked(context.name, name)).map(str::to_string).collect()
    }

    /// Marks the values that have just been restored. `was_alone`: no other node has run since they were saved.
    pub(super) fn mark_restored(&mut self, context: &Context<'_>, saved: Element<'_>, was_alone: bool) {
        let others = context.controller.peers().filter(|peer| !context.is_own_node(&peer.name));
        let unheard: BTreeSet<String> = others.map(|peer| peer.name.clone()).collect();
        if !was_alone && !unheard.is_empty() {
            for entry in self.table.entries(|node| context.is_own_node(node)) {
                if !promotion::decided_by(context.cib, &entry.name).is_empty() {
                    let mark = Update { value: Some("true".into()), ..mark_removal(context, &entry.name) };
                    self.table.apply(context.now.ms, &mark, Source::Saved);
                    self.members.note_own_change(&mark.name);
                }
            }
        }

        // The other nodes may have started afresh since the crash that an older mark comes from.
        let names = message::Entry::all(saved).into_iter().filter_map(message::Entry::name);
        let suspect = names.filter_map(marked_name).map(str::to_string).collect();
        self.unconfirmed = Unconfirmed {
            set_for_others: SET_FOR_OTHERS.read(saved),
            inquiry: Some(Inquiry { until_ms: context.now.ms + SAVED_STATE_LIFETIME_MS, unheard, suspect }),
        };
    }

    /// Follows an update that has been applied, whether or not it has changed the value.
    pub(super) fn note_update(&mut self, context: &Context<'_>, from: &str, update: &Update) {
        if update.task == attributes::Task::Delay || self.table.definition(&update.name).is_none() {
            return;
        }
        if context.is_own_node(&update.node) {
            if self.is_marked(context.name, &update.name) {
                // The CIB has the old value until its write delay ends, and the mark must not go before that.
                let delay_ms = Some(self.table.delay_ms(&update.name));
                let removal =
                    Update { task: attributes::Task::Both, delay_ms, ..mark_removal(context, &update.name) };
                self.broadcast(&message::updates(&[removal]));
            }
        } else if context.is_own_node(from)
            && let Some(names) = &mut self.unconfirmed.set_for_others
            && names.insert(update.name.clone())
        {
            self.members.note_own_change(&update.name);
        }
    }

    /// The own values that need no mark any more, now that this table has arrived from a node that has crashed too.
    pub(super) fn cleared_by_inquiry(
        &mut self,
        context: &Context<'_>,
        from: &str,
        table: Element<'_>,
    ) -> Vec<String> {
        let Some(names) = SET_FOR_OTHERS.read(table) else { return Vec::new() };
        let mut marked = self.own_marked_names(context);
        let Some(inquiry) = &mut self.unconfirmed.inquiry else { return Vec::new() };
        inquiry.unheard.remove(from);
        inquiry.suspect.extend(names);

        marked.retain(|name| inquiry.unheard.is_empty() && !inquiry.suspect.contains(name));
        marked
    }

    /// Removes the mark of an own value. Returns the entries that tell the other nodes, which may have the restored value.
    pub(super) fn confirm(&mut self, context: &Context<'_>, name: &str) -> Vec<Update> {
        // Pacemaker ignores a table entry without a delay, and would keep the mark in the CIB.
        let removal = Update { delay_ms: Some(0), ..mark_removal(context, name) };
        self.apply(context, context.name, &removal, Source::Owner);
        self.table
            .entries_of(name)
            .filter(|entry| context.is_own_node(&entry.node))
            .chain([removal])
            .collect()
    }

    /// Replaces the scores that nobody has confirmed. Some agents set a score only if it differs from the present one, and
    /// would never remove the mark.
    pub(super) fn end_inquiry_if_due(&mut self, context: &Context<'_>) {
        if self.unconfirmed.inquiry.take_if(|inquiry| inquiry.until_ms <= context.now.ms).is_none() {
            return;
        }
        let Some(node) = cib_model::status::node_named(context.cib, context.name) else { return };
        for name in self.own_marked_names(context) {
            if let Some(instance) = name.strip_prefix(SCORE_PREFIX)
                && promotion::is_promoted(node, instance) == Some(false)
            {
                self.set(context, context.name, &name, Some(BARRED));
            }
        }
    }
}

fn mark_removal(context: &Context<'_>, name: &str) -> Update {
    context.identify(Update { name: mark_of(name), node: context.name.into(), ..Update::default() })
}
