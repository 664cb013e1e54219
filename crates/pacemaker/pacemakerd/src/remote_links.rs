//! The daemon's links to remote nodes.

use pacemaker_core::{Input, LinkEvent};
use remote::connection::LinkFailure;
use remote_transport::{Event, Failure};
use xml::Document;

use crate::daemon::Daemon;

impl Daemon {
    pub(crate) fn remote_events(&mut self) {
        for event in self.remote_links.dispatch() {
            let (link, event) = match event {
                Event::Opened { link, .. } => (link, LinkEvent::Opened),
                Event::Closed { link, failure } => (link, LinkEvent::Closed(classify(&failure))),
                Event::Message { link, text } => match Document::parse(&text) {
                    Ok(message) => (link, LinkEvent::Message(message)),
                    // It may come from a tool on that node, which must not be able to get it fenced.
                    Err(error) => {
                        let text = format!("Ignoring a message from a remote node: invalid XML ({error})");
                        self.log.error("pacemaker-controld", &text);
                        continue;
                    }
                },
                Event::Refused { .. } => continue,
            };
            self.handle_input(Input::Link { link, event });
            self.pump();
        }
    }
}

fn classify(failure: &Failure) -> LinkFailure {
    match failure {
        Failure::NoKey { .. } | Failure::Setup(_) => LinkFailure::Unusable(failure.to_string()),
        Failure::Rejected(reason) => LinkFailure::Rejected(reason.clone()),
        Failure::ClosedInHandshake => LinkFailure::ClosedInHandshake,
        _ => LinkFailure::Broken(failure.to_string()),
    }
}
