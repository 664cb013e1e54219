//! Client for the CIB, live or in a file.

use std::io::Write;
use std::os::fd::BorrowedFd;
use std::time::Duration;

use base::CibError;
use cib::Operation;
use cib::options::SYNC_CALL;
use pacemaker_wire::own::cib::{COMMAND, WARNING};
use xml::{Document, Element};

use crate::connection::Connection;
use crate::error::Error;
use crate::file::{FileCib, acting_user};
use crate::place::Place;
use crate::remote_cib::RemoteCib;
use crate::shadow;

/// How long a call waits for its reply.
const CALL_TIMEOUT: Duration = Duration::from_secs(120);

/// A change request.
#[derive(Debug, Clone, Copy)]
pub struct Change<'a> {
    pub operation: Operation,
    /// Section name, or an XPath if that option is set.
    pub section: Option<&'a str>,
    pub input: Option<&'a Document>,
    /// Bits of [`cib::options`]; the synchronous bit is set by the call.
    pub options: u32,
}

/// The data returned by a call, if any.
pub type Answer = Option<Document>;

/// A CIB, either live or in a file.
#[derive(Debug)]
pub enum Cib {
    Live(LiveCib),
    File(FileCib),
}

impl Cib {
    /// Opens the CIB at `place`. Changes are attributed to `client`.
    ///
    /// # Errors
    /// When Pacemaker does not answer or the file cannot be read.
    pub fn open(client: &str, place: &Place) -> Result<Cib, Error> {
        let path = match place {
            Place::Live => return LiveCib::open(client).map(Cib::Live),
            Place::Remote(port) => return LiveCib::open_remote(client, *port).map(Cib::Live),
            Place::File(path) => path.clone(),
            Place::Shadow(name) => Some(shadow::file(name))
                .filter(|path| path.exists())
                .ok_or_else(|| Error::NoShadow(name.clone()))?,
        };
        FileCib::open(path, client).map(Cib::File)
    }

    /// Queries a section or XPath, or the whole CIB if none is given.
    ///
    /// # Errors
    /// When nothing matches, or on a connection error.
    pub fn query(&mut self, section: Option<&str>, options: u32) -> Result<Document, Error> {
        match self {
            Cib::Live(live) => live.query(section, options),
            Cib::File(file) => file.query(section, options),
        }
    }

    /// Makes a change.
    ///
    /// # Errors
    /// When it is refused, or on a connection error.
    pub fn change(&mut self, change: &Change<'_>) -> Result<Answer, Error> {
        match self {
            Cib::Live(live) => live.change(change),
            Cib::File(file) => file.change(change),
        }
    }

    /// Applies the difference between two versions on top of concurrent changes. If it needs a newer schema, the CIB is
    /// upgraded to the newest, as pcs does.
    ///
    /// # Errors
    /// As [`Cib::change`]; [`CibError::OldData`] on a conflicting concurrent change.
    pub fn apply(&mut self, before: &Document, after: &Document) -> Result<(), Error> {
        // Most files have no concurrent writer, so the result can be written without a diff.
        if let Cib::File(file) = self
            && let Some(done) = file.replace(before, after)
        {
            return done;
        }
        let newest = needs_newest(before, after);
        let after = newest.as_ref().unwrap_or(after);
        if let Some(update) = cib::as_update(before, after) {
            return self.make(Operation::Modify, Some("configuration"), &update);
        }
        for _ in 0..APPLY_ATTEMPTS {
            let fresh = self.query(None, 0)?;
            let Some(patch) = cib::rebase(before, after, &fresh) else { break };
            if patch.first_child(patch.root()).is_none() {
                return Ok(());
            }
            match self.make(Operation::ApplyPatch, None, &patch) {
                Err(error) if error.cib() == Some(CibError::DiffFailed) => {}
                result => return result,
            }
        }
        Err(Error::Refused { error: CibError::OldData, details: None })
    }

    fn make(&mut self, operation: Operation, section: Option<&str>, input: &Document) -> Result<(), Error> {
        self.change(&Change { operation, section, input: Some(input), options: 0 }).map(|_| ())
    }

    /// Applies this user's ACLs to subsequent calls. Only root and the cluster user may request this.
    pub fn act_for(&mut self, user: &str) {
        match self {
            Cib::Live(live) => live.acts_for = user.to_string(),
            Cib::File(file) => file.acts_for = user.to_string(),
        }
    }

    /// Sets the timeout of subsequent calls. It has no effect on a file.
    pub fn limit(&mut self, limit: Duration) {
        if let Cib::Live(live) = self {
            live.limit = limit;
        }
    }

    pub fn is_live(&self) -> bool {
        matches!(self, Cib::Live(_))
    }
}

/// The desired configuration upgraded to the newest schema, if its own schema lacks syntax that it uses.
fn needs_newest(before: &Document, after: &Document) -> Option<Document> {
    cib::schema::refuse_newer_words(before, after).err()?;
    let mut newest = after.clone();
    cib::schema::upgrade(&mut newest).ok().map(|()| newest)
}

/// Maximum attempts for a change that conflicts with concurrent ones.
const APPLY_ATTEMPTS: usize = 20;

/// How a [`LiveCib`] is reached.
#[derive(Debug)]
#[allow(clippy::large_enum_variant, reason = "a client has one channel, which is almost always local")]
enum Channel {
    Local(Connection),
    /// Notifications have a connection of their own, as upstream's server expects.
    Remote {
        calls: Box<RemoteCib>,
        notifications: Option<Box<RemoteCib>>,
    },
}

/// The CIB of a running cluster.
#[derive(Debug)]
pub struct LiveCib {
    channel: Channel,
    client_id: String,
    call_id: i32,
    acts_for: String,
    /// Timeout of one call.
    limit: Duration,
}

impl LiveCib {
    /// Connects and registers under a name.
    ///
    /// # Errors
    /// [`Error::NotConnected`] if the CIB manager is not running.
    pub fn open(client: &str) -> Result<LiveCib, Error> {
        let mut connection = Connection::open("cib_rw")?;
        let mut hello = Document::new("cib_command");
        let root = hello.root();
        for (name, value) in [
            ("t", "cib"),
            ("cib_op", "register"),
            ("cib_clientname", client),
            ("cib_callopt", &SYNC_CALL.to_string()),
        ] {
            hello.set_attr(root, name, value);
        }
        let reply = connection.request(&hello, CALL_TIMEOUT)?;
        let reply = reply.root_element();
        if reply.attr("cib_op") != Some("register") {
            return Err(Error::Protocol("unexpected reply to the registration".into()));
        }
        let client_id = reply
            .attr("cib_clientid")
            .ok_or_else(|| Error::Protocol("the registration reply has no client id".into()))?
            .to_string();
        Ok(LiveCib {
            channel: Channel::Local(connection),
            client_id,
            call_id: 0,
            acts_for: acting_user(),
            limit: CALL_TIMEOUT,
        })
    }

    fn open_remote(client: &str, port: u16) -> Result<LiveCib, Error> {
        let channel =
            Channel::Remote { calls: Box::new(RemoteCib::open(port, client)?), notifications: None };
        Ok(LiveCib {
            channel,
            client_id: client.to_string(),
            call_id: 0,
            acts_for: String::new(),
            limit: CALL_TIMEOUT,
        })
    }

    /// As [`Cib::query`].
    ///
    /// # Errors
    /// As [`Cib::query`].
    pub fn query(&mut self, section: Option<&str>, options: u32) -> Result<Document, Error> {
        let found = self.call("cib_query", section, None, options)?;
        found.ok_or_else(|| Error::Protocol("the query reply has no data".into()))
    }

    /// As [`Cib::change`].
    ///
    /// # Errors
    /// As [`Cib::change`].
    pub fn change(&mut self, change: &Change<'_>) -> Result<Answer, Error> {
        self.call(change.operation.name(), change.section, change.input, change.options)
    }

    /// Subscribes to changes; see [`LiveCib::next_change`].
    ///
    /// # Errors
    /// On a connection error.
    pub fn watch(&mut self) -> Result<(), Error> {
        let mut message = Document::new("cib_command");
        let root = message.root();
        for (name, value) in [
            ("t", "cib"),
            ("cib_op", "cib_notify"),
            ("cib_notify_type", "cib_diff_notify"),
            ("cib_notify_activate", "1"),
        ] {
            message.set_attr(root, name, value);
        }
        match &mut self.channel {
            Channel::Local(connection) => connection.request(&message, CALL_TIMEOUT).map(|_| ()),
            Channel::Remote { calls, notifications } => {
                notifications
                    .insert(Box::new(RemoteCib::open(calls.port(), &self.client_id)?))
                    .post(&message);
                Ok(())
            }
        }
    }

    /// Waits for a change notification; `None` on timeout.
    ///
    /// # Errors
    /// [`Error::NotConnected`] if Pacemaker disconnects.
    pub fn next_change(&mut self, timeout: Duration) -> Result<Option<Document>, Error> {
        match &mut self.channel {
            Channel::Local(connection) => connection.event(timeout),
            Channel::Remote { calls, notifications } => {
                notifications.as_mut().unwrap_or(calls).receive(timeout)
            }
        }
    }

    /// Readable when a notification is pending.
    pub fn event_fd(&self) -> BorrowedFd<'_> {
        match &self.channel {
            Channel::Local(connection) => connection.event_fd(),
            Channel::Remote { calls, notifications } => notifications.as_ref().unwrap_or(calls).fd(),
        }
    }

    fn call(
        &mut self,
        operation: &str,
        section: Option<&str>,
        input: Option<&Document>,
        options: u32,
    ) -> Result<Answer, Error> {
        self.call_id = self.call_id.checked_add(1).unwrap_or(1);
        let call_id = self.call_id.to_string();
        let mut message = Document::new("cib_command");
        let root = message.root();
        for (name, value) in [
            ("__name__", "cib_command"),
            ("t", "cib"),
            ("cib_async_id", self.client_id.as_str()),
            ("cib_op", operation),
        ] {
            message.set_attr(root, name, value);
        }
        if let Some(section) = section {
            message.set_attr(root, "cib_section", section);
        }
        if !self.acts_for.is_empty() {
            message.set_attr(root, "cib_user", &self.acts_for);
        }
        if operation != Operation::Query.name() {
            COMMAND.write(&mut message, &crate::command::current());
        }
        message.set_attr(root, "cib_callid", &call_id);
        message.set_attr(root, "cib_callopt", &(options | SYNC_CALL).to_string());
        if let Some(input) = input {
            let holder = message.append(root, "cib_calldata");
            message.import(holder, input, input.root());
        }
        let reply = match &mut self.channel {
            Channel::Local(connection) => connection.request(&message, self.limit)?,
            Channel::Remote { calls, .. } => {
                calls.post(&message);
                calls.receive(self.limit)?.ok_or(Error::Timeout)?
            }
        };
        show_warning(reply.root_element());
        answer(reply.root_element(), &call_id)
    }
}

/// Prints the daemon's warning about a successful change. Resource agents get none, since they may parse a tool's output.
fn show_warning(reply: Element<'_>) {
    if let Some(warning) = WARNING.read(reply)
        && std::env::var_os("OCF_RESOURCE_INSTANCE").is_none()
    {
        // The change has been made, so a closed standard error must not fail the command.
        let _ = writeln!(std::io::stderr(), "Warning: {warning}");
    }
}

/// Parses the reply to a call.
fn answer(reply: Element<'_>, call_id: &str) -> Result<Answer, Error> {
    if reply.attr("cib_callid") != Some(call_id) {
        return Err(Error::Protocol(format!("the reply <{}> belongs to another call", reply.name())));
    }
    let code: i32 = reply
        .attr("cib_rc")
        .and_then(|rc| rc.parse().ok())
        .ok_or_else(|| Error::Protocol("the reply has no result".into()))?;
    let data = reply
        .child("cib_calldata")
        .and_then(|holder| holder.children().next())
        .map(|found| found.document().extract(found.id()));
    match code {
        0 => Ok(data),
        code => match CibError::from_code(code) {
            Some(error) => Err(Error::Refused { error, details: data.map(Box::new) }),
            None => Err(Error::Protocol(format!("Pacemaker returned error code {code}"))),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies() {
        let parse = |text: &str| answer(Document::parse(text).unwrap().root_element(), "3");
        let found = parse("<r cib_callid='3' cib_rc='0'><cib_calldata><cib/></cib_calldata></r>").unwrap();
        assert_eq!(found.unwrap().to_text(), "<cib/>");
        assert!(matches!(
            parse("<r cib_callid='3' cib_rc='-6'/>"),
            Err(Error::Refused { error: CibError::NotFound, .. })
        ));
        assert!(matches!(parse("<r cib_callid='2' cib_rc='0'/>"), Err(Error::Protocol(_))));
        assert!(matches!(parse("<r cib_callid='3'/>"), Err(Error::Protocol(_))));
    }
}
