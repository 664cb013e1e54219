//! Test messages. The daemon of each node sends one, because any node may become the DC, and because the daemon has neither
//! the environment nor the user of the administrator's shell.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use event_log::notification::{TEST_ATTRIBUTE, Test, TestStage};
use pacemaker_client::{Attributes, Place, Update};
use serde::{Deserialize, Serialize};

use super::{Message, NotificationReport, Sender, Target, deliver, target};
use crate::{Env, Error, Report, dry_run};

const CLIENT: &str = "relevo notify";
/// How long a daemon may take to begin, and to finish.
const BEGIN_TIMEOUT: Duration = Duration::from_secs(15);
const TIMEOUT: Duration = Duration::from_secs(40);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const PROXY_VARIABLES: [&str; 5] = ["http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"];

/// The result of the last test of a target. Each tested node keeps it in a private attribute, so that every node can show it
/// and the CIB does not change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastTest {
    pub at_ms: i64,
    /// Tells the target from a later one with the same id.
    destination: String,
    /// Empty if the test has succeeded.
    pub failures: Vec<String>,
}

/// Has a test message sent from every node that is online.
///
/// # Errors
/// If there is no such target, a message was not accepted, or no node has sent one.
pub fn test(env: &mut Env<'_>, id: &str) -> Result<(), Error> {
    let doc = env.load()?;
    let target = target(&doc, id)?;
    let destination = target.channel.destination();
    if dry_run::instead(|| format!("A test message is sent to {destination}.")) {
        return Ok(());
    }

    let not_sent = |reason: String| NotificationReport::NotSent { id: id.into(), reason };
    let sent = |node| NotificationReport::Sent { id: id.into(), destination: destination.clone(), node };
    if !env.store.is_live() {
        let message = Message::test(&Sender::of(&doc));
        deliver(&target, &message).map_err(|error| Error::failed(not_sent(error.to_string())))?;
        env.info(sent("this command, not from the cluster's daemons".into()));
        return Ok(());
    }

    let (online, offline): (Vec<_>, Vec<_>) =
        cib_model::status::nodes(&doc).filter(|it| !it.is_remote()).partition(|it| it.is_online());
    for node in offline.iter().filter_map(|it| it.name()) {
        env.warn(NotificationReport::Offline { node: node.into() });
    }
    let mut nodes: Vec<String> = online.iter().filter_map(|it| it.name()).map(str::to_string).collect();
    // Until a DC has been elected, no node is shown as online.
    if nodes.is_empty() {
        nodes.push(env.local_node()?);
    }

    let stages = ask(id, &nodes).map_err(|error| Error::failed(not_sent(error.to_string())))?;
    let mut failures = Vec::new();
    if stages.values().all(|stage| *stage == TestStage::Requested) {
        failures.push("no node has answered".into());
    }
    for (node, stage) in stages {
        match stage {
            TestStage::Sent => env.info(sent(node)),
            TestStage::Requested => env.warn(NotificationReport::NoAnswer { node }),
            TestStage::Sending => failures.push(format!("{node}: timed out")),
            TestStage::Failed(reason) => failures.push(format!("{node}: {reason}")),
        }
    }

    let result = LastTest { at_ms: snapshot::incidents::now_ms(), destination, failures: failures.clone() };
    if let Err(error) = record(id, &nodes, &result) {
        env.warn(NotificationReport::NotRecorded { reason: error.to_string() });
    }
    if failures.is_empty() {
        return Ok(());
    }

    if target.options.proxy.is_none() && PROXY_VARIABLES.iter().any(|name| std::env::var_os(name).is_some()) {
        env.warn(NotificationReport::ProxyOfShell);
    }
    Err(env.fail(failures.into_iter().map(|reason| Report::new(not_sent(reason)))))
}

#[allow(clippy::disallowed_methods, reason = "a dry run ends before the test begins")]
fn connect() -> Result<Attributes, pacemaker_client::Error> {
    Attributes::open(CLIENT, &Place::Live)
}

fn publish(
    attributes: &mut Attributes,
    node: Option<&str>,
    test: Option<&Test>,
) -> Result<(), pacemaker_client::Error> {
    set_private(attributes, TEST_ATTRIBUTE, node, test)
}

fn set_private(
    attributes: &mut Attributes,
    name: &str,
    node: Option<&str>,
    value: Option<&impl Serialize>,
) -> Result<(), pacemaker_client::Error> {
    let value = value.map(|value| serde_json::json!(value).to_string());
    attributes.update(&Update { name, value: value.as_deref(), node, private: true, ..Update::default() })
}

fn result_attribute(target: &str) -> String {
    format!("relevo-notify-result-{target}")
}

fn record(target: &str, nodes: &[String], result: &LastTest) -> Result<(), pacemaker_client::Error> {
    let mut attributes = connect()?;
    for node in nodes {
        set_private(&mut attributes, &result_attribute(target), Some(node), Some(result))?;
    }
    Ok(())
}

/// Deletes the result of a removed target.
pub(super) fn forget(target: &str) -> Result<(), pacemaker_client::Error> {
    let mut attributes = connect()?;
    let name = result_attribute(target);
    for answer in attributes.query(&name, None)? {
        set_private(&mut attributes, &name, Some(&answer.node), None::<&LastTest>)?;
    }
    Ok(())
}

/// The last test of each target that has had one, by its id.
///
/// # Errors
/// If Pacemaker does not answer.
pub fn last_tests(targets: &[Target]) -> Result<BTreeMap<String, LastTest>, pacemaker_client::Error> {
    let mut attributes = connect()?;
    let mut found = BTreeMap::new();
    for target in targets {
        let answers = attributes.query(&result_attribute(&target.id), None)?;
        let results =
            answers.into_iter().filter_map(|answer| serde_json::from_str::<LastTest>(&answer.value?).ok());
        let own = results.filter(|result| result.destination == target.channel.destination());
        found.extend(own.max_by_key(|result| result.at_ms).map(|result| (target.id.clone(), result)));
    }
    Ok(found)
}

/// Returns how far each node has got.
fn ask(target: &str, nodes: &[String]) -> Result<BTreeMap<String, TestStage>, pacemaker_client::Error> {
    let mut attributes = connect()?;
    let request = Test {
        id: sys::clock::realtime_ns().to_string(),
        target: target.into(),
        stage: TestStage::Requested,
    };
    let mut stages = BTreeMap::new();
    for node in nodes {
        publish(&mut attributes, Some(node), Some(&request))?;
        stages.insert(node.clone(), TestStage::Requested);
    }

    let start = Instant::now();
    let is_awaited = |stage: &TestStage| match stage {
        TestStage::Requested => start.elapsed() < BEGIN_TIMEOUT,
        TestStage::Sending => start.elapsed() < TIMEOUT,
        TestStage::Sent | TestStage::Failed(_) => false,
    };
    while stages.values().any(is_awaited) {
        std::thread::sleep(POLL_INTERVAL);
        for answer in attributes.query(TEST_ATTRIBUTE, None)? {
            let test = answer.value.and_then(|text| serde_json::from_str::<Test>(&text).ok());
            stages.extend(test.filter(|test| test.id == request.id).map(|test| (answer.node, test.stage)));
        }
    }

    for node in nodes {
        publish(&mut attributes, Some(node), None)?;
    }
    Ok(stages)
}

/// The daemon's part of [`test`].
///
/// # Errors
/// If Pacemaker does not answer.
pub fn answer_test(mut test: Test) -> Result<(), pacemaker_client::Error> {
    let mut attributes = connect()?;
    test.stage = TestStage::Sending;
    publish(&mut attributes, None, Some(&test))?;

    let cib = snapshot::live::connect(CLIENT, "")?.cib;
    let target = Target::all(&cib).into_iter().find(|target| target.id == test.target);
    test.stage = match target.map(|target| deliver(&target, &Message::test(&Sender::of(&cib)))) {
        Some(Ok(())) => TestStage::Sent,
        Some(Err(error)) => TestStage::Failed(error.to_string()),
        None => TestStage::Failed("this node does not have the target yet".into()),
    };
    publish(&mut attributes, None, Some(&test))
}
