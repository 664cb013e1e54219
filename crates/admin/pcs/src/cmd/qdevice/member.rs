//! What the members of a cluster do for their quorum device: they get certificates from its server, and run the service
//! that asks it for a vote.

use admin::Report;
use admin::remote::{Body, Host, ReplyError};
use corosync_conf::Section;

use super::certificates::{self, decoded, encoded};
use crate::cmd::cluster::setup::remote_text;
use crate::cmd::cluster::spread::{Progress, spread};
use crate::cmd::host::{call_all, load, timeout};
use crate::context::Context;
use crate::report::{Failure, Outcome};

pub(crate) const SERVICE: &str = "corosync-qdevice";

/// The device of a configuration.
pub(crate) fn device(conf: &Section) -> Option<&Section> {
    let devices = conf.all("quorum").flat_map(|quorum| quorum.all("device"));
    devices.filter(|device| device.value("model").is_some()).last()
}

/// The host with the server of a configuration's device, if this kind has one.
pub(crate) fn server(context: &Context<'_>, conf: &Section) -> Result<Option<Host>, Failure> {
    let Some(device) = device(conf).filter(|device| device.value("model") == Some("net")) else {
        return Ok(None);
    };
    let Some(name) = device.all("net").filter_map(|net| net.value("host")).last() else { return Ok(None) };
    Ok(Some(load(context)?.find(name)))
}

/// The name under which the cluster is known to the server.
pub(crate) fn cluster_name(conf: &Section) -> String {
    conf.all("totem").filter_map(|totem| totem.value("cluster_name")).last().unwrap_or_default().to_string()
}

fn field(name: &str, value: &str) -> (String, String) {
    (name.to_string(), value.to_string())
}

/// Asks the server for a certificate.
fn ask(context: &mut Context<'_>, server: &Host, call: &str, body: &Body) -> Result<Vec<u8>, Failure> {
    let limit = timeout(context);
    let path = format!("remote/{call}");
    let replies = call_all(context, std::slice::from_ref(server), &path, body, limit, |_, _, _| {})?;
    let name = &server.name;
    match replies.into_values().next() {
        Some(Ok(text)) => decoded(&text)
            .ok_or_else(|| Failure::issue(Report::new(format!("{name}: Invalid format of response")))),
        Some(Err(error)) => {
            // It answers, and has none.
            let is_bare = matches!(error, ReplyError::Status { status: 400, .. });
            let next = is_bare.then(|| format!("pcs qdevice setup model net --enable --start   (on {name})"));
            Err(Failure::issue(Report { next, ..Report::new(remote_text(&error)) }))
        }
        None => Err(Failure::Error(format!("{name}: no answer"))),
    }
}

pub(crate) fn authority(context: &mut Context<'_>, server: &Host) -> Result<Vec<u8>, Failure> {
    ask(context, server, "qdevice_net_get_ca_certificate", &Body::None)
}

/// Has the server sign a certificate for the cluster: with its key, as members take it.
pub(crate) fn signed(context: &mut Context<'_>, server: &Host, cluster: &str) -> Result<Vec<u8>, Failure> {
    let request = encoded(&certificates::request(&context.paths, cluster)?);
    let form = Body::Form(vec![field("certificate_request", &request), field("cluster_name", cluster)]);
    let signed = ask(context, server, "qdevice_net_sign_node_certificate", &form)?;
    certificates::bundle(&context.paths, &signed)
}

/// Gives hosts the certificates with which they reach the server. `then` says what it means if that fails halfway.
pub(crate) fn certify(
    context: &mut Context<'_>,
    server: &Host,
    cluster: &str,
    hosts: &[Host],
    then: &str,
) -> Outcome {
    context.info("Setting up qdevice certificates on nodes...");
    let authority = authority(context, server)?;
    let body = Body::Form(vec![field("ca_certificate", &encoded(&authority))]);
    spread(
        context,
        hosts,
        "remote/qdevice_net_client_init_certificate_storage",
        |_| body.clone(),
        |_, _, _| {},
    )?
    .finish("The certificate of the device's server is on", then)?;
    let body = Body::Form(vec![field("certificate", &encoded(&signed(context, server, cluster)?))]);
    let told = |context: &mut Context<'_>, name: &str, _: &str| context.info(format!("{name}: Succeeded"));
    spread(context, hosts, "remote/qdevice_net_client_import_certificate", |_| body.clone(), told)?
        .finish("The cluster's certificate for the device is on", then)
}

/// Takes the certificates from hosts.
pub(crate) fn forget(context: &mut Context<'_>, hosts: &[Host]) -> Result<Progress, Failure> {
    context.info("Removing qdevice certificates from nodes...");
    let told = |context: &mut Context<'_>, name: &str, _: &str| context.info(format!("{name}: Succeeded"));
    spread(context, hosts, "remote/qdevice_net_client_destroy", |_| Body::None, told)
}

/// What hosts can do with the service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verb {
    Start,
    Stop,
    Enable,
    Disable,
}

impl Verb {
    /// The name in calls, and how it is told while it happens and afterwards.
    fn words(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Verb::Start => ("start", "starting", "started"),
            Verb::Stop => ("stop", "stopping", "stopped"),
            Verb::Enable => ("enable", "enabling", "enabled"),
            Verb::Disable => ("disable", "disabling", "disabled"),
        }
    }
}

/// Has hosts do something with the service.
pub(crate) fn service(context: &mut Context<'_>, hosts: &[Host], verb: Verb) -> Result<Progress, Failure> {
    let (name, doing, done) = verb.words();
    let told = |context: &mut Context<'_>, host: &str, text: &str| {
        let skipped = text.trim().strip_suffix(", skipping");
        context.info(match skipped {
            Some(reason) => format!("{host}: not {doing} {SERVICE}: {reason}"),
            None => format!("{host}: {SERVICE} {done}"),
        });
    };
    spread(context, hosts, &format!("remote/qdevice_client_{name}"), |_| Body::None, told)
}

/// The same, announced.
pub(crate) fn announced(context: &mut Context<'_>, hosts: &[Host], verb: Verb) -> Result<Progress, Failure> {
    let doing = verb.words().1;
    let (first, rest) = doing.split_at(1);
    context.info(format!("{}{rest} {SERVICE}...", first.to_uppercase()));
    service(context, hosts, verb)
}

/// Lets the service read the changed configuration.
pub(crate) fn restart(context: &mut Context<'_>, hosts: &[Host]) -> Outcome {
    const THEN: &str =
        "the new options hold where it runs anew. On the others: systemctl restart corosync-qdevice";
    context.info("Reloading qdevice configuration on nodes...");
    let stopped = service(context, hosts, Verb::Stop)?;
    let started = service(context, hosts, Verb::Start)?;
    stopped.finish("corosync-qdevice was stopped on", THEN)?;
    started.finish("corosync-qdevice was started on", THEN)
}
