//! Quorum, quorum device certificates, booth and SCSI unfencing, which other nodes and automation call.

use std::collections::BTreeSet;

use admin::booth::{self, Instance};
use admin::qdevice::certificates::{self, decode_input};
use admin::quorum::{self, device};
use admin::{Error, scsi};

use crate::calls;

calls! { env;
    "booth.get_config_and_authfile"(; instance_name: Option<String>) => {
        let instance = Instance::new(env.paths, instance_name.as_deref())?;
        booth::sync::export(env, &instance).map_err(Error::from)
    },
    "booth.ticket_cleanup"(ticket_name: String) => booth::ticket::cleanup(env, &ticket_name),
    "booth.ticket_cleanup_auto"(; instance_name: Option<String>) => {
        let instance = Instance::new(env.paths, instance_name.as_deref())?;
        booth::ticket::cleanup_stale(env, &instance)
    },
    "booth.ticket_standby"(ticket_name: String) => booth::ticket::set_standby(env, &ticket_name, true),
    "booth.ticket_unstandby"(ticket_name: String) => booth::ticket::set_standby(env, &ticket_name, false),
    "qdevice.client_net_destroy"() => certificates::destroy(&env.paths.qdevice_certificates),
    "qdevice.client_net_import_certificate"(certificate: String) =>
        certificates::import_client(env.paths, &decode_input(&certificate, "qnetd client certificate")?),
    "qdevice.client_net_setup"(ca_certificate: String) =>
        certificates::init_client(env.paths, &decode_input(&ca_certificate, "qnetd CA certificate")?),
    "qdevice.qdevice_net_sign_certificate_request"(certificate_request: String, cluster_name: String) => {
        let request = decode_input(&certificate_request, "qnetd certificate request")?;
        Ok(certificates::encode(&certificates::sign(env.paths, &request, &cluster_name)?))
    },
    "quorum.device_net_certificate_check_local"(qnetd_host: String, cluster_name: String) =>
        device::has_local_certificates(env, &qnetd_host, &cluster_name),
    "quorum.device_net_certificate_setup_local"(qnetd_host: String, cluster_name: String) =>
        device::set_up_local_certificates(env, &qnetd_host, &cluster_name),
    "quorum.status_text"() => quorum::tool::status(env),
    "scsi.unfence_node"(
        node: String, original_devices: BTreeSet<String>, updated_devices: BTreeSet<String>
    ) => scsi::unfence(env, scsi::Agent::Scsi, &node, &original_devices, &updated_devices),
    "scsi.unfence_node_mpath"(
        key: String, original_devices: BTreeSet<String>, updated_devices: BTreeSet<String>
    ) => scsi::unfence(env, scsi::Agent::Mpath, &key, &original_devices, &updated_devices),
}
