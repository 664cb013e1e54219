//! Notification targets: who is told of incidents. Each is stored as an alert.

#[allow(clippy::disallowed_methods, reason = "a dry run ends before a test message is sent")]
mod delivery;
mod message;
mod template;
#[cfg(test)]
mod tests;
mod trial;

use cib_model::nvset::{self, SetKind};
use cib_model::vip::file;
use cib_model::{find, id};
pub use delivery::deliver;
pub use event_log::notification::{Channel, Options, Target};
use event_log::notification::{MARKER, host};
pub use message::{Message, Sender};
pub use trial::{LastTest, answer_test, last_tests, test};
use xml::Document;

use crate::report::common;
use crate::{Env, Error, Report, Reports, dry_run, reports};

/// An alert must name an agent, although the cluster never runs this one for it.
const AGENT: &str = "/usr/sbin/relevo";

/// The least size limit, without the template. It leaves room for the subject and the ids.
const MESSAGE_BYTES_MIN: usize = 1_000;

reports! {
    pub enum NotificationReport {
        InvalidAddress { address: String } = Other("'{address}' is not a mail address"),
        InvalidUrl { scheme: String } =
            Other("the URL must begin with {scheme}:// or {scheme}s://, name a host and contain no spaces; \
                   a user and password in it must be percent-encoded, and so must an @ after the host (%40)"),
        InvalidScript { path: String } = Other("'{path}' is not an absolute path"),
        Exists { id: String } = Other("notification target '{id}' already has this destination"),
        NotFound { id: String } = Other("notification target '{id}' does not exist"),
        InFile { id: String } =
            Other("'{id}' is in the file of this cluster. Delete it on each host, and run 'relevo run --reload' there"),
        NotAdded = Other("the target was not added, because its test failed (--no-test adds it anyway)"),
        NotSent { id: String, reason: String } = Other("could not send a test message to '{id}': {reason}"),
        Sent { id: String, destination: String, node: String } =
            Other("Sent a test message to '{id}' ({destination}) from {node}"),
        Offline { node: String } = Other("{node} is offline and was not tested"),
        NoAnswer { node: String } = Other("{node} did not answer and was not tested; it may run an earlier release"),
        NotRecorded { reason: String } = Other("the web UI may show the result of an earlier test: {reason}"),
        ProxyOfShell = Other("the daemons do not use the proxy of this shell; name it with --proxy"),
        InvalidProxy = Other("the proxy must be a URL such as http://HOST:PORT or socks5h://HOST:PORT"),
        InvalidHeader = Other("a header must have the form 'NAME: VALUE', on one line"),
        InvalidLogin = Other("a login needs both a user without a colon and a password, each on one line"),
        NeedsServer = Other("a login, STARTTLS and a proxy apply only with --server"),
        InvalidTemplate { reason: String } = Other("the template is not valid JSON: {reason}"),
        UnknownPlaceholder { name: String, known: String } =
            Other("the template has the unknown placeholder '{name}'; use {known}"),
        InvalidRate = Other("the rate limit must be at least one message per hour"),
        SizeTooSmall { least: usize } = Other("the size limit must be at least {least} bytes"),
    }
}

/// Validates a new target.
///
/// # Errors
/// The first value that is not valid.
pub fn check(channel: &Channel, options: &Options) -> Result<(), NotificationReport> {
    check_stored(channel, options)?;

    let (url, scheme) = match channel {
        Channel::Mail { server: Some(server), .. } => (server, "smtp"),
        Channel::Webhook { url } | Channel::Chat { url } => (url, "http"),
        _ => return Ok(()),
    };
    if host(url).is_empty() { Err(NotificationReport::InvalidUrl { scheme: scheme.into() }) } else { Ok(()) }
}

/// Rejects whatever could be read as an option, a header or a line of curl's configuration. This also applies to the targets
/// of earlier releases, so a new rule belongs in [`check`].
fn check_stored(channel: &Channel, options: &Options) -> Result<(), NotificationReport> {
    check_options(channel, options)?;

    let check_url = |url: &str, scheme: &str| {
        let has_scheme =
            url.strip_prefix(scheme).is_some_and(|it| it.starts_with("://") || it.starts_with("s://"));
        let is_plain = url.chars().all(|c| c.is_ascii_graphic() && !matches!(c, '"' | '\\'));
        if has_scheme && is_plain {
            Ok(())
        } else {
            Err(NotificationReport::InvalidUrl { scheme: scheme.into() })
        }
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

fn check_options(channel: &Channel, options: &Options) -> Result<(), NotificationReport> {
    let require = |holds: bool, report| if holds { Ok(()) } else { Err(report) };
    let is_line = |text: &str| !text.trim().is_empty() && !text.contains(char::is_control);

    if let Some(proxy) = &options.proxy {
        let has_scheme =
            ["http://", "https://", "socks5://", "socks5h://"].iter().any(|it| proxy.starts_with(it));
        require(has_scheme && is_line(proxy) && !host(proxy).is_empty(), NotificationReport::InvalidProxy)?;
    }
    for header in &options.headers {
        let (name, value) = header.split_once(':').unwrap_or_default();
        let is_name =
            !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        require(is_name && is_line(value), NotificationReport::InvalidHeader)?;
    }

    let is_login_valid = match (&options.user, &options.password) {
        (Some(user), Some(password)) => is_line(user) && !user.contains(':') && is_line(password),
        (user, password) => user.is_none() && password.is_none(),
    };
    require(is_login_valid, NotificationReport::InvalidLogin)?;
    if matches!(channel, Channel::Mail { server: None, .. }) {
        require(
            options.user.is_none() && options.proxy.is_none() && !options.requires_starttls,
            NotificationReport::NeedsServer,
        )?;
    }

    let mut least = MESSAGE_BYTES_MIN;
    if let Some(template) = &options.template {
        least += template::fill(template, &template::NAMES)?.to_string().len();
    }
    require(options.max_bytes.is_none_or(|max| max >= least), NotificationReport::SizeTooSmall { least })?;
    require(options.rate_limit != Some(0), NotificationReport::InvalidRate)
}

/// Adds a target and returns its id.
///
/// # Errors
/// If the channel or the id is invalid or exists already.
pub fn add(
    env: &mut Env<'_>,
    id: Option<&str>,
    channel: &Channel,
    options: &Options,
) -> Result<String, Error> {
    check(channel, options).map_err(Error::failed)?;
    env.change(|env, doc| {
        // One URL can serve several recipients, which the body or a header tells apart.
        let is_same = |it: &Target| {
            it.channel == *channel
                && it.options.template == options.template
                && it.options.headers == options.headers
        };
        if let Some(same) = Target::all(doc).into_iter().find(is_same) {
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

        let optional = options.parameters();
        let mut pairs = channel.parameters();
        pairs.extend(optional.iter().map(|(name, value)| (name.as_str(), value.as_str())));
        nvset::append(doc, alert, SetKind::Instance, &pairs);
        Ok(id)
    })
}

/// Like [`add`], but keeps the target only if a test message reaches it.
///
/// # Errors
/// As [`add`], or if the test fails.
pub fn add_tested(
    env: &mut Env<'_>,
    id: Option<&str>,
    channel: &Channel,
    options: &Options,
) -> Result<String, Error> {
    let id = add(env, id, channel, options)?;
    if let Err(error) = test(env, &id) {
        remove(env, &id)?;
        return Err(
            env.fail(error.into_reports().into_iter().chain([Report::new(NotificationReport::NotAdded)]))
        );
    }
    Ok(id)
}

fn target(doc: &Document, id: &str) -> Result<Target, Error> {
    let missing =
        || Report::new(NotificationReport::NotFound { id: id.into() }).try_next("relevo notify").into();
    Target::all(doc).into_iter().find(|target| target.id == id).ok_or_else(missing)
}

/// # Errors
/// If there is no such target.
pub fn remove(env: &mut Env<'_>, id: &str) -> Result<(), Error> {
    let cib = env.load()?;
    let target = target(&cib, id)?;
    if env.store.is_live() && file::is_followed(&cib) && file::governed(&cib).contains(target.id.as_str()) {
        return Err(Error::failed(NotificationReport::InFile { id: target.id }));
    }

    crate::alert::delete(env, &[target.id])?;
    if env.store.is_live()
        && !dry_run::is_on()
        && let Err(error) = trial::forget(id)
    {
        env.warn(NotificationReport::NotRecorded { reason: error.to_string() });
    }
    Ok(())
}
