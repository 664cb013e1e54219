//! Finds the arrivals and departures of remote and guest nodes. They are not in Corosync's membership, so the CIB is the only
//! source.

use std::collections::BTreeSet;

use cib_model::remote;
use cib_model::status::{NodeState, Presence};
use xml::{Document, Element};

use crate::{Event, active_on};

/// Remembers which remote nodes were lost, because they are marked as down only after they have been fenced.
#[derive(Debug, Default)]
pub(crate) struct Remotes {
    lost: BTreeSet<String>,
}

/// Returns `None` for an update that leaves the membership unchanged.
fn is_up(state: Element<'_>) -> Option<bool> {
    let membership = NodeState::new(state).membership();
    (membership != Presence::Unknown).then_some(membership.is_present())
}

impl Remotes {
    /// The event for an update of a remote node's `<node_state>`.
    pub fn updated(&mut self, state: Element<'_>, before: &Document) -> Option<Event> {
        let (node, is_now_up) = state.attr("id").filter(|_| remote::is_remote(state)).zip(is_up(state))?;
        let (was_up, node) = (remote::state(before, node).and_then(is_up) == Some(true), node.to_string());
        match (was_up, is_now_up) {
            (false, true) => {
                self.lost.remove(&node);
                Some(Event::Joined { node })
            }
            (true, false) if !self.lost.remove(&node) => Some(Event::Left { node }),
            _ => None,
        }
    }

    /// The event that follows from a result of a resource, if that is a connection whose monitor has failed.
    pub fn lost_by(&mut self, resource: Element<'_>, event: &Event, before: &Document) -> Option<Event> {
        let Event::Operation { resource: node, operation, failure: Some(_), .. } = event else { return None };
        (operation == "monitor" && remote::is_connection(resource) && self.lost.insert(node.clone())).then(
            || Event::Lost { node: node.clone(), noticed_after_ms: None, resources: active_on(before, node) },
        )
    }
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use crate::{Event, Observer};

    const FAILED: &str = "<node_state id='1' uname='n1'><lrm><lrm_resources><lrm_resource id='far' provider='pacemaker' \
        type='remote'><lrm_rsc_op operation='monitor' interval='3000' call-id='5' op-status='4' rc-code='1'/>\
        </lrm_resource></lrm_resources></lrm></node_state>";
    const STARTED: &str = "<lrm><lrm_resources><lrm_resource id='web'><lrm_rsc_op operation='start' on_node='n1' \
        interval='0' call-id='2' op-status='0' rc-code='0'/></lrm_resource></lrm_resources></lrm>";

    fn state(is_up: bool, history: &str) -> String {
        format!("<node_state id='far' uname='far' remote_node='true' in_ccm='{is_up}'>{history}</node_state>")
    }

    fn events(observer: &mut Observer, before: &str, update: &str) -> Vec<Event> {
        let before = Document::parse(&format!("<cib><status>{before}</status></cib>")).unwrap();
        let message =
            format!("<cib_command cib_op='cib_modify'><cib_calldata>{update}</cib_calldata></cib_command>");
        let entries = observer.entries(&Document::parse(&message).unwrap(), &before, &before, 0);
        entries.into_iter().map(|entry| entry.event).collect()
    }

    #[test]
    fn a_remote_node_joins_runs_resources_and_leaves() {
        let (observer, node) = (&mut Observer::default(), "far".to_string());
        assert_eq!(events(observer, "", &state(true, "")), [Event::Joined { node: node.clone() }]);
        let started = events(observer, &state(true, ""), &state(true, STARTED));
        assert!(matches!(&started[..], [Event::Operation { node, .. }] if node == "far"), "{started:?}");
        assert_eq!(events(observer, &state(true, ""), &state(false, "")), [Event::Left { node }]);
    }

    #[test]
    fn a_failed_connection_is_a_loss_and_not_also_a_shutdown() {
        let observer = &mut Observer::default();
        let failed = events(observer, &state(true, STARTED), FAILED);
        assert!(
            matches!(&failed[..], [_, Event::Lost { resources, .. }] if resources.contains_key("web")),
            "{failed:?}"
        );
        assert_eq!(events(observer, &state(true, STARTED), &state(false, "")), []);
    }
}
