//! Who has asked for a fencing operation. This is only reported, and never decides anything.
//!
//! Upstream's messages have no user, and name the coordinating fencer as the client of a relayed request. Relevo adds
//! attributes for what is missing, which upstream ignores.

use xml::{Document, Element};

use crate::message::{owned, set};

const CLIENT: &str = "relevo_client";
const NODE: &str = "relevo_client_node";
const USER: &str = "relevo_client_user";

#[derive(Debug, Clone)]
pub struct Requester {
    /// The name of the program, without its process id.
    pub client: String,
    pub node: String,
    pub user: Option<String>,
}

impl Requester {
    /// The attributes that Relevo adds to messages.
    pub const ATTRIBUTES: [&str; 3] = [CLIENT, NODE, USER];

    /// Records the user in a client's request, and removes whatever the client claims about itself.
    pub fn identify(request: &mut Document, user: &str) {
        let root = request.root();
        for name in Requester::ATTRIBUTES {
            request.remove_attr(root, name);
        }
        request.set_attr(root, USER, user);
    }

    pub(crate) fn read(message: Element<'_>) -> Requester {
        let name = message.attr("st_clientname").unwrap_or_default();
        let program = name.rsplit_once('.').map_or(name, |(program, _)| program);
        let node = [NODE, "st_clientnode", "st_origin"].into_iter().find_map(|name| owned(message, name));
        Requester {
            client: message.attr(CLIENT).unwrap_or(program).to_string(),
            node: node.unwrap_or_default(),
            user: owned(message, USER),
        }
    }

    pub(crate) fn write(&self, message: &mut Document) {
        let root = message.root();
        set(
            message,
            root,
            &[(CLIENT, Some(&self.client)), (NODE, Some(&self.node)), (USER, self.user.as_deref())],
        );
    }
}
