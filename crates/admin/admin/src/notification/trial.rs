//! Test messages. The daemon of each node sends one, because any node may become the DC, and because the daemon has neither
//! the environment nor the user of the administrator's shell.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use event_log::notification::{TEST_ATTRIBUTE, Test, TestStage};
use pacemaker_client::{Attributes, Place, Update};

use super::{Message, NotificationReport, Sender, Target, deliver, target};
use crate::{Env, Error, Report, dry_run};

const CLIENT: &str = "relevo notify";
/// How long a daemon may take to begin, and to finish.
const BEGIN_TIMEOUT: Duration = Duration::from_secs(15);
const TIMEOUT: Duration = Duration::from_secs(40);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const PROXY_VARIABLES: [&str; 5] = ["http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"];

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
    let value = test.map(|test| serde_json::json!(test).to_string());
    attributes.update(&Update {
        name: TEST_ATTRIBUTE,
        value: value.as_deref(),
        node,
        private: true,
        ..Update::default()
    })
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
