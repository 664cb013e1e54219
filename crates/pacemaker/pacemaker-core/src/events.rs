//! Produces the event log. It is the same on every node, because all nodes receive the same messages.

use cib::Before;
use controller::Role;
use event_log::{Entry, Event};
use xml::{Document, Element};

use crate::core::Pacemaker;
use crate::output::{Members, Output};

impl Pacemaker {
    fn wall_ms(&self) -> i64 {
        self.now.wall_s.saturating_mul(1_000).saturating_add(i64::from(self.now.wall_ns / 1_000_000))
    }

    pub(crate) fn note(&mut self, event: Event) {
        self.outputs.push_back(Output::Note(Entry {
            at_ms: self.wall_ms(),
            event,
            is_late: false,
            id: None,
        }));
    }

    /// Logs an event with an id that all nodes give it alike.
    pub(crate) fn note_with_id(&mut self, id: String, event: Event) {
        self.outputs.push_back(Output::Note(Entry { id: Some(id), ..Entry::new(self.wall_ms(), event) }));
    }

    /// Call before the controller receives the new membership. Nodes that are already present when this node joins are not
    /// logged.
    pub(crate) fn note_members(&mut self, members: &Members) {
        if self.controller.role() == Role::Starting {
            return;
        }
        if members.after_pause {
            return self.note(Event::Stalled { node: self.identity.name.clone() });
        }
        let mut news = Vec::new();
        for peer in
            self.controller.peers().filter(|peer| peer.id != self.identity.id && !peer.name.is_empty())
        {
            let (node, is_there) = (peer.name.clone(), members.nodes.contains(&peer.id));
            match (peer.is_running(), is_there) {
                (false, true) => news.push(Event::Joined { node }),
                (true, false) if self.controller.is_expected_to_go(peer.id) => {
                    news.push(Event::Left { node });
                }
                (true, false) if !members.dead.contains(&peer.id) => news.push(Event::Crashed { node }),
                (true, false) => {
                    let resources = event_log::active_on(&self.cib, &node);
                    news.push(Event::Lost { node, noticed_after_ms: None, resources });
                }
                _ => {}
            }
        }
        news.into_iter().for_each(|event| self.note(event));
    }

    /// Logs the resource results and configuration changes in a CIB update.
    pub(crate) fn note_change(&mut self, message: &Document, before: &Before, patch: Option<Element<'_>>) {
        let at_ms = self.wall_ms();
        let entries = self.observer.entries(message, before.document(), &self.cib, at_ms);
        self.outputs.extend(entries.into_iter().map(Output::Note));
        let root = message.root_element();
        let is_by_client = root.attr("cib_clientid").is_some_and(|id| id != cib::message::INTERNAL)
            && root.attr("cib_delegated_from").is_some();
        if !is_by_client {
            return;
        }
        let own = if patch.is_none() { before.patch_to(&self.cib) } else { None };
        let patch = patch.or_else(|| own.as_ref().map(Document::root_element));
        let changes =
            patch.map(|patch| event_log::changes(patch, before.document(), &self.cib)).unwrap_or_default();
        if !changes.is_empty() {
            let text = |name: &str| root.attr(name).unwrap_or("?").to_string();
            let (user, client, node) = (text("cib_user"), text("cib_clientname"), text("cib_delegated_from"));
            self.note_with_id(
                self.cib.epochs().1.to_string(),
                Event::Changed { user, client, node, changes },
            );
            if let Some(event) = event_log::target_roles(before.document(), &self.cib) {
                self.note(event);
            }
            let secrets = cib_model::secrets::Secrets::of(&self.cib);
            for line in patch.map(|patch| crate::change_log::lines(patch, &secrets)).unwrap_or_default() {
                self.log.line("pacemaker-based", crate::Level::Info, &line);
            }
        }
    }
}
