//! The messages that a fencer receives, in upstream's format.
//!
//! Decoding never fails: an incomplete request must be answered, so it keeps its kind and lacks its content. An
//! [`xml::NodeId`] refers to an element of the decoded message.

mod action;
mod offer;

use xml::{Document, Element};

pub use self::action::{Action, Caller};
pub use self::offer::{Offer, Terms};
use crate::own::fencer::{AGE, INCARNATION};

/// A message of a local client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FromClient {
    /// The client asks for its id.
    Connect,
    /// Changes the kinds of notifications that the client receives.
    Subscribe {
        add: Option<String>,
        remove: Option<String>,
    },
    Request(Request),
}

impl FromClient {
    pub fn decode(message: Element<'_>) -> FromClient {
        match operation_name(message) {
            "register" => FromClient::Connect,
            "st_notify" => FromClient::Subscribe {
                add: owned(message, "st_notify_activate"),
                remove: owned(message, "st_notify_deactivate"),
            },
            _ => FromClient::Request(Request::decode(message)),
        }
    }
}

/// A message of any node's fencer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FromPeer {
    /// Sent when a node joins. Upstream tells neither its incarnation nor its age.
    Greeting {
        incarnation: Option<u64>,
        age_ms: Option<u64>,
    },
    /// The reply to a query.
    Offers {
        operation: String,
        offers: Vec<Offer>,
    },
    /// The result of a whole operation if it is final, and otherwise that of one order.
    Result {
        operation: String,
        is_final: bool,
    },
    /// One of those two replies without its operation or its list of devices.
    IncompleteReply,
    /// The reply to a request that needs none.
    UnexpectedReply,
    Request(Request),
}

impl FromPeer {
    pub fn decode(message: Element<'_>) -> FromPeer {
        let is_reply = named(message, "st-reply").is_some();
        let operation = find_attr(message, "st_remote_op").map(str::to_string);
        match (operation_name(message), is_reply) {
            ("poke", _) => {
                FromPeer::Greeting { incarnation: INCARNATION.read(message), age_ms: AGE.read(message) }
            }
            ("st_query", true) => match operation.zip(Offer::read_list(message)) {
                Some((operation, offers)) => FromPeer::Offers { operation, offers },
                None => FromPeer::IncompleteReply,
            },
            ("st_notify" | "st_fence", true) => match operation {
                Some(operation) => {
                    FromPeer::Result { operation, is_final: message.attr("subt") == Some("broadcast") }
                }
                None => FromPeer::IncompleteReply,
            },
            (_, true) => FromPeer::UnexpectedReply,
            ("st_fence", false) => FromPeer::Request(Request::Order(
                Action::read(message).filter(|action| action.target.is_some()),
            )),
            (_, false) => FromPeer::Request(Request::decode(message)),
        }
    }
}

/// What a client or a peer asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Request {
    AddDevice(Option<xml::NodeId>),
    RemoveDevice(Option<xml::NodeId>),
    AddLevel(Option<xml::NodeId>),
    RemoveLevel(Option<xml::NodeId>),
    /// Run an action on one local device.
    Execute(Option<Action>),
    /// A coordinator has chosen this node to act on a target.
    Order(Option<Action>),
    /// Coordinate the fencing of a node.
    Fence(Option<Fencing>),
    /// Coordinate a fencing for its target, which has received the request.
    Relay(Option<Fencing>),
    Query(Query),
    /// Read, share or clear the history, according to the call options.
    History,
    /// Tell a local client how long its call may take.
    TimeoutUpdate {
        client: String,
        call_id: String,
        timeout_s: i64,
    },
    Unknown,
}

impl Request {
    fn decode(message: Element<'_>) -> Request {
        let element = |name| named(message, name).map(Element::id);
        match operation_name(message) {
            "st_device_register" => Request::AddDevice(element("st_device_id")),
            "st_device_remove" => Request::RemoveDevice(element("st_device_id")),
            "st_level_add" => Request::AddLevel(element("fencing-level")),
            "st_level_remove" => Request::RemoveLevel(element("fencing-level")),
            "st_execute" => Request::Execute(Action::read(message)),
            "st_fence" => Request::Fence(Fencing::read(message)),
            "st_relay" => Request::Relay(Fencing::read(message)),
            "st_query" => Request::Query(Query::read(message)),
            "st_fence_history" => Request::History,
            "st_timeout_update" => Request::TimeoutUpdate {
                client: owned(message, "st_clientid").unwrap_or_default(),
                call_id: owned(message, "st_callid").unwrap_or_default(),
                timeout_s: number(message, "st_timeout").unwrap_or(0),
            },
            _ => Request::Unknown,
        }
    }
}

/// A request to fence or unfence a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fencing {
    /// The element that names the target.
    pub element: xml::NodeId,
    pub target: Option<String>,
    pub action: Option<String>,
    /// A fencing that is at most this old satisfies the request.
    pub tolerance_s: i64,
}

impl Fencing {
    fn read(message: Element<'_>) -> Option<Fencing> {
        let element = with_attr(message, "st_target")?;
        Some(Fencing {
            element: element.id(),
            target: owned(element, "st_target"),
            action: owned(element, "st_device_action"),
            tolerance_s: number(element, "st_tolerance").unwrap_or(0),
        })
    }
}

/// Asks for the devices that can run an action against a target, or for all devices.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Query {
    pub target: Option<String>,
    pub action: Option<String>,
    pub timeout_s: i64,
    /// It only announces a manual confirmation, and gets no reply.
    pub is_confirmation: bool,
}

impl Query {
    fn read(message: Element<'_>) -> Query {
        let element = with_attr(message, "st_device_action");
        Query {
            target: element.and_then(|element| owned(element, "st_target")),
            action: element.and_then(|element| owned(element, "st_device_action")),
            timeout_s: seconds(message, "st_timeout"),
            is_confirmation: find_attr(message, "st_device_id") == Some("manual_ack"),
        }
    }
}

/// The name of a message's kind, for replies and logs.
pub fn operation_name(message: Element<'_>) -> &str {
    message.attr("st_op").unwrap_or_default()
}

fn find_attr<'a>(message: Element<'a>, name: &str) -> Option<&'a str> {
    with_attr(message, name)?.attr(name)
}

/// Sets attributes; those without a value are left out.
pub fn set(doc: &mut Document, place: xml::NodeId, values: &[(&str, Option<&str>)]) {
    for (name, value) in values {
        if let Some(value) = value {
            doc.set_attr(place, name, value);
        }
    }
}

/// The first element with this attribute. Requests nest their payload in different ways.
pub fn with_attr<'a>(message: Element<'a>, name: &str) -> Option<Element<'a>> {
    message.descendants().find(|element| element.attr(name).is_some())
}

pub fn named<'a>(message: Element<'a>, name: &str) -> Option<Element<'a>> {
    message.descendants().find(|element| element.name() == name)
}

pub fn number<T: std::str::FromStr>(element: Element<'_>, name: &str) -> Option<T> {
    element.attr(name)?.trim().parse().ok()
}

/// A duration, limited so that sums and conversions to ms cannot overflow; 0 if it is missing or negative.
pub fn seconds(element: Element<'_>, name: &str) -> i64 {
    number::<i64>(element, name).unwrap_or(0).clamp(0, i32::MAX.into())
}

pub fn call_options(message: Element<'_>) -> u32 {
    number::<i64>(message, "st_callopt").map_or(0, |bits| bits as u32)
}

/// The client's requested delay, in s; -1 disables all delays.
pub fn delay_s(message: Element<'_>) -> i64 {
    number::<i64>(message, "st_delay").unwrap_or(0).clamp(-1, i64::from(i32::MAX))
}

/// An attribute, unless it is empty.
pub fn owned(element: Element<'_>, name: &str) -> Option<String> {
    element.attr(name).filter(|text| !text.is_empty()).map(str::to_string)
}
