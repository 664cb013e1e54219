//! Manages units through systemd's D-Bus interface (org.freedesktop.systemd1).

use std::future::poll_fn;
use std::pin::Pin;
use std::time::Duration;

use base::{OcfExit, Task};
use futures_core::Stream;
use zbus::{Connection, Message, MessageStream, OwnedObjectPath, OwnedVariant, fdo};

use super::{NoAnswer, POLL, State, Unit, after_start, masked};
use crate::Outcome;

const NAME: &str = "org.freedesktop.systemd1";
const PATH: &str = "/org/freedesktop/systemd1";
const MANAGER: &str = "org.freedesktop.systemd1.Manager";
const UNIT: &str = "org.freedesktop.systemd1.Unit";
const JOB: &str = "org.freedesktop.systemd1.Job";
const PROPERTIES: &str = "org.freedesktop.DBus.Properties";
const JOBS_END: &str = "type='signal',sender='org.freedesktop.systemd1',interface='org.freedesktop.systemd1.Manager',\
    member='JobRemoved'";
/// A job that takes longer than this may have to be abandoned.
const WAIT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long systemd may take to tell a unit's state, and how often it is asked in case a signal was lost.
const FOLLOW_TIMEOUT: Duration = Duration::from_secs(30);
/// The error returned for a unit that is masked on this host.
const MASKED: &str = "org.freedesktop.systemd1.UnitMasked";
/// Errors that mean that there is no such unit.
const MISSING: [&str; 3] = [
    "org.freedesktop.systemd1.NoSuchUnit",
    "org.freedesktop.systemd1.LoadFailed",
    "org.freedesktop.systemd1.InvalidName",
];

/// `None` if there is no bus.
pub(super) fn run(action: &Task, unit: &Unit) -> Option<Result<Outcome, NoAnswer>> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    runtime.block_on(async {
        let connection = Connection::system().await.ok()?;
        Some(on_bus(&connection, action, unit).await)
    })
}

/// Reports the unit's state, at first and after each change. Returns when the bus fails.
pub(super) fn follow(unit: &Unit, report: impl FnMut(State)) -> Option<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    runtime.block_on(async { follow_on(&Connection::system().await.ok()?, unit, report).await.ok() })
}

async fn follow_on(connection: &Connection, unit: &Unit, mut report: impl FnMut(State)) -> zbus::Result<()> {
    let path: OwnedObjectPath =
        call(connection, "LoadUnit", &unit.name.as_str()).await?.body().deserialize()?;
    let rule = format!("type='signal',interface='{PROPERTIES}',path='{}'", path.as_str());
    let mut changes = MessageStream::for_match_rule(rule.as_str(), connection, None).await?;
    subscribe(connection).await?;
    let mut previous = None;
    while let Ok(state) =
        tokio::time::timeout(FOLLOW_TIMEOUT, text_of(connection, &path, (UNIT, "ActiveState"))).await
    {
        let state = State::read(&state?);
        if previous.replace(state) != Some(state) {
            report(state);
        }
        let next = poll_fn(|context| Pin::new(&mut changes).poll_next(context));
        if let Ok(None) = tokio::time::timeout(FOLLOW_TIMEOUT, next).await {
            break;
        }
    }
    Ok(())
}

async fn on_bus(connection: &Connection, action: &Task, unit: &Unit) -> Result<Outcome, NoAnswer> {
    let ended = match action {
        Task::Monitor | Task::Status => monitor(connection, unit).await,
        Task::Start => start(connection, unit).await,
        Task::Stop => stop(connection, unit).await,
        Task::MetaData => property(connection, unit, "Description").await.map(|text| unit.describe(&text)),
        other => Ok(Outcome::because(
            OcfExit::UNIMPLEMENTED,
            format!("action '{other}' is not supported for systemd units"),
        )),
    };
    ended.or_else(|error| {
        let kind = if let zbus::Error::MethodError(name, ..) = &error { name.as_str() } else { "" };
        match (MISSING.contains(&kind), action) {
            // Stopping a missing unit succeeds.
            (true, &Task::Stop) => Ok(Outcome::of(OcfExit::OK)),
            (true, _) => {
                Ok(Outcome::because(OcfExit::NOT_INSTALLED, format!("unit {} not found", unit.name)))
            }
            _ if kind == MASKED => Ok(masked(unit)),
            _ if is_unanswered(&error) => Err(NoAnswer(format!("systemd: {error}"))),
            _ => Ok(Outcome::because(OcfExit::UNKNOWN_ERROR, format!("systemd: {error}"))),
        }
    })
}

/// Whether the connection has failed, or the bus has answered for a systemd that has left it.
fn is_unanswered(error: &zbus::Error) -> bool {
    use fdo::Error::{Disconnected, NameHasNoOwner, NoReply, ServiceUnknown, SpawnChildExited, TimedOut};
    match error {
        zbus::Error::MethodError(..) => false,
        zbus::Error::FDO(error) => matches!(
            **error,
            NoReply(_)
                | Disconnected(_)
                | ServiceUnknown(_)
                | NameHasNoOwner(_)
                | TimedOut(_)
                | SpawnChildExited(_)
        ),
        _ => true,
    }
}

async fn is_gone(connection: &Connection, job: &OwnedObjectPath) -> bool {
    let state = text_of(connection, job, (JOB, "State")).await;
    matches!(state, Err(zbus::Error::FDO(error)) if matches!(*error, fdo::Error::UnknownObject(_)))
}

async fn call<B>(connection: &Connection, method: &str, body: &B) -> zbus::Result<Message>
where
    B: serde::Serialize + zbus::DynamicType,
{
    connection.call_method(Some(NAME), PATH, Some(MANAGER), method, body).await
}

/// After a restart of the bus, systemd may take a new client for a former one with the same name, and answer
/// `AlreadySubscribed`. No refusal is a reason to fail an action, because the callers also poll.
async fn subscribe(connection: &Connection) -> zbus::Result<()> {
    match call(connection, "Subscribe", &()).await {
        Err(error) if is_unanswered(&error) => Err(error),
        _ => Ok(()),
    }
}

/// A string property of a unit.
async fn property(connection: &Connection, unit: &Unit, name: &str) -> zbus::Result<String> {
    let loaded = call(connection, "LoadUnit", &unit.name.as_str()).await?;
    text_of(connection, &loaded.body().deserialize()?, (UNIT, name)).await
}

/// A property of one of systemd's objects, by its interface and name.
async fn text_of(
    connection: &Connection,
    path: &OwnedObjectPath,
    asked: (&str, &str),
) -> zbus::Result<String> {
    let answer = connection.call_method(Some(NAME), path, Some(PROPERTIES), "Get", &asked).await?;
    String::try_from(answer.body().deserialize::<OwnedVariant>()?)
}

/// Waits while the unit is in a transitional state. The caller enforces the timeout.
async fn monitor(connection: &Connection, unit: &Unit) -> zbus::Result<Outcome> {
    loop {
        let text = property(connection, unit, "ActiveState").await?;
        if let Some(outcome) = State::read(&text).outcome(&text) {
            return Ok(outcome);
        }
        tokio::time::sleep(POLL).await;
    }
}

/// Job completion only means that systemd is done. The unit's state shows whether the service is running.
async fn start(connection: &Connection, unit: &Unit) -> zbus::Result<Outcome> {
    if unit.take() {
        reload(connection).await;
    }
    let ended = job(connection, "StartUnit", unit).await?;
    if ended.exit != OcfExit::OK {
        return Ok(ended);
    }
    Ok(after_start(unit, monitor(connection, unit).await?))
}

async fn stop(connection: &Connection, unit: &Unit) -> zbus::Result<Outcome> {
    if unit.give_back() {
        reload(connection).await;
    }
    let ended = job(connection, "StopUnit", unit).await?;
    if ended.exit != OcfExit::OK {
        return Ok(ended);
    }
    while monitor(connection, unit).await?.exit == OcfExit::OK {
        tokio::time::sleep(POLL).await;
    }
    Ok(ended)
}

/// If the reload fails, the only consequence is that the drop-in has no effect.
async fn reload(connection: &Connection) {
    let _ = call(connection, "Reload", &()).await;
}

/// Submits a job to systemd and waits for it to complete.
async fn job(connection: &Connection, method: &str, unit: &Unit) -> zbus::Result<Outcome> {
    // Subscribe before submitting the job, or its completion could be missed.
    let mut ends = MessageStream::for_match_rule(JOBS_END, connection, None).await?;
    subscribe(connection).await?;
    let answer = call(connection, method, &(unit.name.as_str(), "replace")).await?;
    let ours: OwnedObjectPath = answer.body().deserialize()?;
    let mut has_ended = false;
    loop {
        let next = poll_fn(|context| Pin::new(&mut ends).poll_next(context));
        let Ok(next) = tokio::time::timeout(WAIT_TIMEOUT, next).await else {
            // The signal is lost if the job ends while systemd is not on the bus. The caller then goes by the unit's state.
            if has_ended {
                return Ok(Outcome::of(OcfExit::OK));
            }
            has_ended = is_gone(connection, &ours).await;

            if method == "StartUnit" && waits_for_our_end(connection, &ours).await.unwrap_or(false) {
                connection.call_method(Some(NAME), &ours, Some(JOB), "Cancel", &()).await?;
                let text =
                    format!("{} is stopping, so systemd will not start {} yet", pacemaker_unit(), unit.name);
                return Ok(Outcome::because(OcfExit::UNKNOWN_ERROR, text));
            }
            continue;
        };
        let Some(message) = next else { break };
        let body = message?.body();
        let (_, job, _, result): (u32, OwnedObjectPath, String, String) = body.deserialize()?;
        if job == ours {
            let text = format!("the systemd job for {} finished with result '{result}'", unit.name);
            return Ok(match result.as_str() {
                "done" => Outcome::of(OcfExit::OK),
                _ => Outcome::because(OcfExit::UNKNOWN_ERROR, text),
            });
        }
    }
    Err(zbus::Error::Failure("the system bus has closed the connection".into()))
}

/// The unit in which Pacemaker runs.
pub(super) fn pacemaker_unit() -> &'static str {
    if sys::service::is_one_unit() { "relevo.service" } else { "pacemaker.service" }
}

/// Whether a job is deferred until Pacemaker has stopped, while Pacemaker is waiting for this job. This deadlock arises
/// because the drop-in orders the unit before Pacemaker, and systemd runs all stops before a start.
async fn waits_for_our_end(connection: &Connection, job: &OwnedObjectPath) -> zbus::Result<bool> {
    let manager = Unit::new(pacemaker_unit(), "");
    Ok(text_of(connection, job, (JOB, "State")).await? == "waiting"
        && property(connection, &manager, "ActiveState").await? == "deactivating")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::os::unix::net::UnixStream;

    use zbus::connection::Builder;
    use zbus::{Guid, Variant};

    use super::*;

    /// A mock systemd. Each unit's name determines its behaviour.
    async fn systemd(socket: UnixStream) {
        let builder = Builder::unix_stream(socket).server(Guid::generate()).p2p();
        let mut calls = builder.build_message_stream().await.unwrap();
        let connection = Connection::from(&calls);
        let mut looks = 0;
        let mut running = BTreeSet::new();
        let mut is_subscribed = false;
        while let Some(Ok(message)) = poll_fn(|context| Pin::new(&mut calls).poll_next(context)).await {
            let header = message.header();
            match header.member().map(|member| member.as_str()).unwrap_or("") {
                "Subscribe" if std::mem::replace(&mut is_subscribed, true) => {
                    connection
                        .reply_error(&header, "org.freedesktop.systemd1.AlreadySubscribed", &"no")
                        .await
                        .unwrap();
                }
                "LoadUnit" => {
                    let name: String = message.body().deserialize().unwrap();
                    let path = format!("/unit/{}", name.split('.').next().unwrap());
                    connection.reply(&header, &OwnedObjectPath::try_from(path).unwrap()).await.unwrap();
                }
                "Get" if message.body().deserialize::<(String, String)>().unwrap().1 == "Description" => {
                    connection.reply(&header, &Variant::from("Ours & theirs")).await.unwrap();
                }
                "Get" if header.path().unwrap().as_str() == "/job/8" => {
                    connection
                        .reply_error(&header, "org.freedesktop.DBus.Error.UnknownObject", &"no")
                        .await
                        .unwrap();
                }
                "Get" => {
                    looks += 1;
                    let state = match header.path().unwrap().as_str() {
                        "/job/7" => "waiting",
                        "/unit/pacemaker" => "deactivating",
                        "/unit/slow" if looks % 3 != 0 => "activating",
                        path if running.contains(path) => "active",
                        _ => "failed",
                    };
                    connection.reply(&header, &Variant::from(state)).await.unwrap();
                }
                "StartUnit" | "StopUnit" => {
                    let (name, _): (String, String) = message.body().deserialize().unwrap();
                    let refusal = [
                        ("none", MISSING[0]),
                        ("veiled", MASKED),
                        ("reexec", "org.freedesktop.DBus.Error.NoReply"),
                    ];
                    if let Some((_, error)) = refusal.iter().find(|(begin, _)| name.starts_with(begin)) {
                        connection.reply_error(&header, *error, &"no").await.unwrap();
                        continue;
                    }
                    let job = |number: u32| OwnedObjectPath::try_from(format!("/job/{number}")).unwrap();
                    if name.starts_with("unsignalled") {
                        connection.reply(&header, &job(8)).await.unwrap();
                        continue;
                    }
                    connection.reply(&header, &job(7)).await.unwrap();
                    if name.starts_with("put-off") {
                        continue;
                    }
                    let result = if name.starts_with("bad") { "failed" } else { "done" };
                    let path = format!("/unit/{}", name.split('.').next().unwrap());
                    let runs = header.member().unwrap().as_str() == "StartUnit" && !name.starts_with("dead");
                    if runs {
                        running.insert(path)
                    } else {
                        running.remove(&path)
                    };
                    let path = format!("/unit/{}", name.split('.').next().unwrap());
                    connection
                        .emit_signal(None::<&str>, path.as_str(), PROPERTIES, "PropertiesChanged", &UNIT)
                        .await
                        .unwrap();
                    // An unrelated job completes first.
                    for (number, result) in [(6, "canceled"), (7, result)] {
                        let end = (number, job(number), name.as_str(), result);
                        let nobody: Option<&str> = None;
                        connection.emit_signal(nobody, PATH, MANAGER, "JobRemoved", &end).await.unwrap();
                    }
                }
                _ => connection.reply(&header, &()).await.unwrap(),
            }
        }
    }

    #[test]
    fn a_change_of_state_is_reported_without_polling() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let (ours, theirs) = UnixStream::pair().unwrap();
            tokio::spawn(systemd(theirs));
            let connection = Builder::unix_stream(ours).p2p().build().await.unwrap();
            let (unit, (sender, mut states)) = (Unit::new("good", "/nowhere"), tokio::sync::mpsc::channel(4));
            let changes = async {
                assert_eq!(states.recv().await, Some(false));
                for (action, is_active) in [(Task::Start, true), (Task::Stop, false)] {
                    on_bus(&connection, &action, &unit).await.unwrap();
                    assert_eq!(states.recv().await, Some(is_active));
                }
            };
            tokio::select! {
                ended = follow_on(&connection, &unit, |state| sender.try_send(state == State::Running).unwrap()) => panic!("{ended:?}"),
                done = tokio::time::timeout(FOLLOW_TIMEOUT, changes) => done.unwrap(),
            }
        });
    }

    #[test]
    fn units_are_managed_over_dbus() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let (ours, theirs) = UnixStream::pair().unwrap();
            tokio::spawn(systemd(theirs));
            let connection = Builder::unix_stream(ours).p2p().build().await.unwrap();
            let exit = async |action: &Task, name: &str| {
                let outcome = on_bus(&connection, action, &Unit::new(name, "/nowhere")).await.unwrap();
                (outcome.exit, outcome.reason)
            };
            assert_eq!(exit(&Task::Monitor, "good").await.0, OcfExit::NOT_RUNNING);
            assert_eq!(exit(&Task::Start, "good").await.0, OcfExit::OK);
            assert_eq!(exit(&Task::Monitor, "good").await.0, OcfExit::OK);
            // A job that fails, and a service that ends as soon as its job is done.
            for name in ["bad", "dead"] {
                let (status, reason) = exit(&Task::Start, name).await;
                assert!(status == OcfExit::UNKNOWN_ERROR && reason.contains("'failed'"), "{reason}");
            }
            assert_eq!(exit(&Task::Start, "none").await.0, OcfExit::NOT_INSTALLED);
            assert_eq!(exit(&Task::Stop, "none").await.0, OcfExit::OK);
            let (status, reason) = exit(&Task::Start, "veiled").await;
            assert!(
                status == OcfExit::UNKNOWN_ERROR && reason.contains("systemctl unmask veiled.service"),
                "{reason}"
            );
            assert_eq!(exit(&Task::Start, "slow").await.0, OcfExit::OK, "it is activating at first");
            let (status, reason) = exit(&Task::Start, "put-off").await;
            assert!(status == OcfExit::UNKNOWN_ERROR && reason.contains("is stopping"), "{reason}");
            assert_eq!(exit(&Task::Stop, "good").await.0, OcfExit::OK);
            assert_eq!(exit(&Task::Monitor, "good").await.0, OcfExit::NOT_RUNNING);
        });
    }

    #[test]
    fn an_absent_systemd_or_bus_does_not_fail_a_stop() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let (ours, theirs) = UnixStream::pair().unwrap();
            let socket = theirs.try_clone().unwrap();
            tokio::spawn(systemd(theirs));
            let connection = Builder::unix_stream(ours).p2p().build().await.unwrap();
            let stop =
                async |name: &str| on_bus(&connection, &Task::Stop, &Unit::new(name, "/nowhere")).await;

            assert!(stop("reexec").await.is_err());
            assert_eq!(stop("unsignalled").await.unwrap().exit, OcfExit::OK);
            socket.shutdown(std::net::Shutdown::Both).unwrap();
            assert!(stop("good").await.is_err());
        });
    }
}
