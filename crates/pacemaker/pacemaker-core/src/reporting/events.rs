//! Produces the event log. It is the same on every node, because all nodes receive the same messages.

use cib::Before;
use controller::Role;
use event_log::{Event, Observer};
use pacemaker_wire::own::Value;
use pacemaker_wire::own::cib::COMMAND;
use xml::{Document, Element};

use super::change_log;
use crate::common::{Effects, Shared};
use crate::interface::{Level, Members, Output};

/// Call before the controller receives the new membership. Nodes that are already present when this node joins are not
/// logged.
pub(crate) fn note_members(shared: &Shared, effects: &mut Effects, members: &Members) {
    if shared.controller.role() == Role::Starting {
        return;
    }
    if members.after_pause {
        return effects.note(Event::Stalled { node: shared.identity.name.clone() });
    }
    let mut news = Vec::new();
    for peer in
        shared.controller.peers().filter(|peer| peer.id != shared.identity.id && !peer.name.is_empty())
    {
        let (node, is_there) = (peer.name.clone(), members.nodes.contains(&peer.id));
        match (peer.is_running(), is_there) {
            (false, true) => news.push(Event::Joined { node }),
            (true, false) if shared.controller.is_expected_to_go(peer.id) => {
                news.push(Event::Left { node });
            }
            (true, false) if !members.dead.contains(&peer.id) => news.push(Event::Crashed { node }),
            (true, false) => {
                let resources = event_log::active_on(&shared.cib, &node);
                news.push(Event::Lost { node, noticed_after_ms: None, resources });
            }
            _ => {}
        }
    }
    news.into_iter().for_each(|event| effects.note(event));
}

#[derive(Debug, Default)]
pub(crate) struct Events {
    observer: Observer,
}

impl Events {
    /// Logs the resource results and configuration changes in a CIB update.
    pub fn note_change(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        message: &Document,
        before: &Before,
        patch: Option<Element<'_>>,
    ) {
        let at_ms = shared.now.wall_ms();
        let entries = self.observer.entries(message, before.document(), &shared.cib, at_ms);
        for entry in entries {
            effects.output(Output::Note(entry));
        }
        let root = message.root_element();
        let is_by_client = root.attr("cib_clientid").is_some_and(|id| id != cib::message::INTERNAL)
            && root.attr("cib_delegated_from").is_some();
        if !is_by_client {
            return;
        }
        let own = if patch.is_none() { before.patch_to(&shared.cib) } else { None };
        let patch = patch.or_else(|| own.as_ref().map(Document::root_element));
        let changes =
            patch.map(|patch| event_log::changes(patch, before.document(), &shared.cib)).unwrap_or_default();
        if !changes.is_empty() {
            let text = |name: &str| root.attr(name).unwrap_or("?").to_string();
            let (user, client, node) = (text("cib_user"), text("cib_clientname"), text("cib_delegated_from"));
            let connection = root.attr("cib_clientid").map(str::to_string);
            let command = COMMAND.read(root).map(|command| command.encode());
            let event = Event::Changed { user, client, node, changes, connection, command };
            effects.note_with_id(shared.cib.epochs().1.to_string(), event);
            if let Some(event) = event_log::target_roles(before.document(), &shared.cib) {
                effects.note(event);
            }
            let secrets = cib_model::secrets::Secrets::of(&shared.cib);
            for line in patch.map(|patch| change_log::lines(patch, &secrets)).unwrap_or_default() {
                effects.line("pacemaker-based", Level::Info, &line);
            }
        }
    }
}
