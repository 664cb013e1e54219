//! The nodes' side of a quorum device: their certificates, and the service that asks the server for a vote.

use corosync_conf::Section;

use super::QdeviceReport;
use super::certificates::{self, decode, encode};
use crate::cluster::Progress;
use crate::remote::{self, Body, Host, Outcome, Remedy, ReplyError, RequestReport, Step};
use crate::service::{Action, ServiceReport};
use crate::{Env, Error, Paths, Report, host};

pub(crate) const SERVICE: &str = "corosync-qdevice";

/// The host that runs the server, if the device has one.
pub fn server(paths: &Paths, conf: &Section) -> Result<Option<Host>, Error> {
    let device = conf.quorum_device().filter(|device| device.value("model") == Some("net"));
    device
        .and_then(|device| device.value_in("net", "host"))
        .map(|name| Ok(host::known(paths)?.find(name)))
        .transpose()
}

fn fetch(env: &mut Env<'_>, server: &Host, path: &str, body: &Body) -> Result<Vec<u8>, Error> {
    let node = server.name.clone();
    Ok(match remote::query_one(env, server, path, body)? {
        Ok(text) => decode(&text).ok_or_else(|| Report::new(RequestReport::InvalidResponse { node })),
        // The host responds, but has no certificates.
        Err(error @ ReplyError::Status { status: 400, .. }) => Err(error
            .report()
            .try_next(format!("pcs qdevice setup model net --enable --start   (on {node})"))),
        Err(error) => Err(error.report()),
    }?)
}

pub(crate) fn fetch_ca_certificate(env: &mut Env<'_>, server: &Host) -> Result<Vec<u8>, Error> {
    fetch(env, server, "remote/qdevice_net_get_ca_certificate", &Body::None)
}

/// The names of the clusters that are connected to the server; `None` if it does not tell, as upstream's pcsd does not.
pub(crate) fn connected_clusters(env: &mut Env<'_>, server: &Host) -> Result<Option<Vec<String>>, Error> {
    let reply = remote::query_one(env, server, &format!("remote/{}", super::LIST_CALL), &Body::None)?;
    let list = match reply {
        Ok(text) => decode(&text),
        Err(ReplyError::Status { .. }) => None,
        Err(error) => return Err(error.report().into()),
    };
    Ok(list.map(|list| super::connected_clusters(&String::from_utf8_lossy(&list))))
}

/// Has the server sign a new certificate for the cluster. Returns it with its key, as the nodes import it.
pub(crate) fn obtain_bundle(env: &mut Env<'_>, server: &Host, cluster: &str) -> Result<Vec<u8>, Error> {
    let request = encode(&certificates::signing_request(env.paths, cluster)?);
    let body = Body::form([("certificate_request", &request), ("cluster_name", cluster)]);
    certificates::bundle(env.paths, &fetch(env, server, "remote/qdevice_net_sign_node_certificate", &body)?)
}

/// Gives the hosts the certificates with which they connect to the server.
pub(crate) fn set_up_certificates(
    env: &mut Env<'_>,
    server: &Host,
    conf: &Section,
    hosts: &[Host],
    remedy: Remedy,
) -> Result<(), Error> {
    env.info(QdeviceReport::SettingUpCertificates);
    let body = Body::form([("ca_certificate", &encode(&fetch_ca_certificate(env, server)?))]);
    remote::broadcast_quietly(env, hosts, "remote/qdevice_net_client_init_certificate_storage", &body)?
        .finish(Step::SendQnetdCertificate, remedy)?;
    let body = Body::form([(
        "certificate",
        &encode(&obtain_bundle(env, server, conf.cluster_name().unwrap_or_default())?),
    )]);
    remote::broadcast(env, hosts, "remote/qdevice_net_client_import_certificate", &body, |node| {
        Progress::Succeeded { node }
    })?
    .finish(Step::SendQdeviceCertificate, remedy)
}

pub(crate) fn remove_certificates(env: &mut Env<'_>, hosts: &[Host]) -> Result<(), Error> {
    env.info(QdeviceReport::RemovingCertificates);
    remote::broadcast(env, hosts, "remote/qdevice_net_client_destroy", &Body::None, |node| {
        Progress::Succeeded { node }
    })?
    .finish(Step::RemoveQdeviceCertificates, Remedy::QdeviceNotRemoved)
}

fn request(env: &mut Env<'_>, hosts: &[Host], action: Action) -> Result<Outcome, Error> {
    remote::fan_out(
        env,
        hosts,
        &format!("remote/qdevice_client_{action}"),
        |_| Body::None,
        |env, node, text| {
            let service = SERVICE.into();
            env.info(match text.trim().strip_suffix(", skipping") {
                Some(reason) => ServiceReport::Skipped { action, service, node, reason: reason.into() },
                None => ServiceReport::SucceededOn { action, service, node },
            });
        },
    )
}

/// Starts, stops, enables or disables the service on the hosts.
pub(crate) fn run(env: &mut Env<'_>, hosts: &[Host], action: Action) -> Result<Outcome, Error> {
    env.info(ServiceReport::Started { action, service: SERVICE.into() });
    request(env, hosts, action)
}

/// Makes the service read the changed configuration.
pub(crate) fn restart(env: &mut Env<'_>, hosts: &[Host]) -> Result<(), Error> {
    env.info(QdeviceReport::ReloadingClients);
    let stopped = request(env, hosts, Action::Stop)?;
    let started = request(env, hosts, Action::Start)?;
    stopped.finish(Step::StopQdeviceForRestart, Remedy::RestartQdevice)?;
    started.finish(Step::RestartQdevice, Remedy::RestartQdevice)
}
