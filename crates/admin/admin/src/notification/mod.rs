//! Notification targets: who is told of incidents. Each is stored as an alert.

mod delivery;
mod message;

use cib_model::nvset::{self, SetKind};
use cib_model::{find, id};
pub use delivery::deliver;
pub use event_log::notification::{Channel, Target};
use event_log::notification::{MARKER, SINCE, host};
pub use message::{Message, Sender};
use xml::Document;

use crate::report::common;
use crate::{Env, Error, Report, Reports, dry_run, reports};

/// An alert must name an agent, although the cluster never runs this one for it.
const AGENT: &str = "/usr/sbin/relevo";

reports! {
    pub enum NotificationReport {
        InvalidAddress { address: String } = Other("'{address}' is not a mail address"),
        InvalidUrl { scheme: String } =
            Other("the URL must begin with {scheme}:// or {scheme}s://, name a host and contain no spaces"),
        InvalidScript { path: String } = Other("'{path}' is not an absolute path"),
        Exists { id: String } = Other("notification target '{id}' already has this destination"),
        NotFound { id: String } = Other("notification target '{id}' does not exist"),
        NotSent { id: String, reason: String } = Other("could not send a test message to '{id}': {reason}"),
        Sent { id: String, destination: String } = Other("Sent a test message to '{id}' ({destination})"),
    }
}

/// Rejects whatever could be read as an option, a header or a line of curl's configuration.
fn check(channel: &Channel) -> Result<(), NotificationReport> {
    let check_url = |url: &str, scheme: &str| {
        let has_scheme =
            url.strip_prefix(scheme).is_some_and(|it| it.starts_with("://") || it.starts_with("s://"));
        let is_plain = url.chars().all(|c| c.is_ascii_graphic() && !matches!(c, '"' | '\\'));
        let is_valid = has_scheme && is_plain && !host(url).is_empty();
        if is_valid { Ok(()) } else { Err(NotificationReport::InvalidUrl { scheme: scheme.into() }) }
    };
    match channel {
        Channel::Mail { to, from, server } => {
            for address in std::iter::once(to).chain(from) {
                let is_plain = address.chars().all(|c| c.is_ascii_alphanumeric() || "@.+-_='".contains(c));
                if !is_plain || !address.starts_with(|c: char| c.is_ascii_alphanumeric()) {
                    return Err(NotificationReport::InvalidAddress { address: address.clone() });
                }
            }
            server.iter().try_for_each(|server| check_url(server, "smtp"))
        }
        Channel::Webhook { url } | Channel::Chat { url } => check_url(url, "http"),
        Channel::Script { path } if path.starts_with('/') => Ok(()),
        Channel::Script { path } => Err(NotificationReport::InvalidScript { path: path.clone() }),
    }
}

/// Adds a target and returns its id.
///
/// # Errors
/// If the channel or the id is invalid or exists already.
pub fn add(env: &mut Env<'_>, id: Option<&str>, channel: &Channel) -> Result<String, Error> {
    check(channel).map_err(Error::failed)?;
    env.change(|env, doc| {
        if let Some(same) = Target::all(doc).into_iter().find(|target| target.channel == *channel) {
            return Err(Error::failed(NotificationReport::Exists { id: same.id }));
        }
        let id = id.map_or_else(|| id::unique(doc, &format!("notify-{}", channel.kind())), str::to_string);
        let mut found = Reports::default();
        found.extend(common::invalid_new_id(doc, "alert-id", &id));
        env.settle(found)?;
        let alerts = find::section(doc, "alerts");
        let description = "Incident notifications: see relevo notify";
        let alert =
            doc.append_with(alerts, "alert", &[("id", &id), ("path", AGENT), ("description", description)]);
        let select = doc.append(alert, "select");
        let attributes = doc.append(select, "select_attributes");
        let marker_id = id::unique(doc, &format!("{id}-select"));
        doc.append_with(attributes, "attribute", &[("id", &marker_id), ("name", MARKER)]);
        let (since, mut pairs) = (sys::clock::now_s().to_string(), channel.parameters());
        pairs.push((SINCE, &since));
        nvset::append(doc, alert, SetKind::Instance, &pairs);
        Ok(id)
    })
}

fn target(doc: &Document, id: &str) -> Result<Target, Error> {
    let missing =
        || Report::new(NotificationReport::NotFound { id: id.into() }).try_next("relevo notify").into();
    Target::all(doc).into_iter().find(|target| target.id == id).ok_or_else(missing)
}

/// # Errors
/// If there is no such target.
pub fn remove(env: &mut Env<'_>, id: &str) -> Result<(), Error> {
    let target = target(&env.load()?, id)?;
    crate::alert::delete(env, &[target.id])
}

/// Sends a test message from this node.
///
/// # Errors
/// If there is no such target, or the message was not accepted.
pub fn test(env: &mut Env<'_>, id: &str) -> Result<(), Error> {
    let doc = env.load()?;
    let Target { id, channel, .. } = target(&doc, id)?;
    let destination = channel.destination();
    if dry_run::instead(|| format!("A test message is sent to {destination}.")) {
        return Ok(());
    }
    if let Err(error) = deliver(&channel, &Message::test(&Sender::of(&doc))) {
        return Err(Error::failed(NotificationReport::NotSent { id, reason: error.to_string() }));
    }
    env.info(NotificationReport::Sent { id, destination });
    Ok(())
}
