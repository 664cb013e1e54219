//! Quorum, certificates for its devices, and booth, as other nodes and automation ask for them.

use serde_json::Value;

use super::line::Line;
use super::{Access, Answer, Arguments, Call, Session, arguments, change, data, read, text};
use crate::cmd::booth;
use crate::cmd::quorum::PRESENT;

pub const CALLS: &[Call] = &[
    Call { name: "booth.get_config_and_authfile", access: Access::Read, run: data::<BoothFiles> },
    Call { name: "booth.ticket_cleanup", access: Access::Write, run: change::<Clean> },
    Call { name: "booth.ticket_cleanup_auto", access: Access::Write, run: change::<CleanStale> },
    Call { name: "booth.ticket_standby", access: Access::Write, run: change::<Standby> },
    Call { name: "booth.ticket_unstandby", access: Access::Write, run: change::<Unstandby> },
    Call { name: "qdevice.client_net_destroy", access: Access::Full, run: change::<Forget> },
    Call { name: "qdevice.client_net_import_certificate", access: Access::Full, run: change::<Import> },
    Call { name: "qdevice.client_net_setup", access: Access::Full, run: change::<Trust> },
    Call { name: "qdevice.qdevice_net_sign_certificate_request", access: Access::Write, run: text::<Sign> },
    Call { name: "quorum.device_net_certificate_check_local", access: Access::Read, run: is_certified },
    Call { name: "quorum.device_net_certificate_setup_local", access: Access::Write, run: change::<Certify> },
    Call { name: "quorum.status_text", access: Access::Read, run: text::<Votes> },
];

arguments!(BoothFiles { ; instance_name: Option<String> } |a|
    Line::to("booth config").by(booth::export).valued("--name", a.instance_name));
arguments!(Clean { ticket_name: String } | a | Line::to("booth ticket cleanup").word(a.ticket_name));
arguments!(CleanStale { ; instance_name: Option<String> } |a|
    Line::to("booth ticket cleanup").valued("--name", a.instance_name));
arguments!(Standby { ticket_name: String } | a | Line::to("booth ticket standby").word(a.ticket_name));
arguments!(Unstandby { ticket_name: String } | a | Line::to("booth ticket unstandby").word(a.ticket_name));
arguments!(Votes {} | _a | Line::to("quorum status"));
arguments!(Forget {} | _a | Line::to("qdevice net-client destroy"));
arguments!(
    Import { certificate: String }
        | a
        | Line::to("qdevice net-client import-certificate").word(a.certificate)
);
arguments!(
    Trust { ca_certificate: String } | a | Line::to("qdevice net-client setup").word(a.ca_certificate)
);
arguments!(
    Sign { certificate_request: String, cluster_name: String }
        | a
        | Line::to("qdevice sign-net-cert-request")
            .word(a.certificate_request)
            .valued("--name", Some(a.cluster_name))
);
arguments!(
    Certified { qnetd_host: String, cluster_name: String }
        | a
        | Line::to("quorum device check_local_qnetd_certs").word(a.qnetd_host).word(a.cluster_name)
);
arguments!(
    Certify { qnetd_host: String, cluster_name: String }
        | a
        | Line::to("quorum device setup_local_qnetd_certs").word(a.qnetd_host).word(a.cluster_name)
);

fn is_certified(session: &mut Session<'_>, params: Value) -> Answer {
    let arguments: Certified = read(session, params)?;
    session.run(arguments.line()).map(|said| Value::from(said == PRESENT))
}

#[cfg(test)]
mod tests {
    use admin::Paths;
    use pacemaker_client::Place;
    use serde_json::json;

    use super::*;

    /// As the Ansible role ha_cluster calls them: the first on each cluster without a quorum device.
    #[test]
    fn a_member_without_certificates_has_none_to_lose() {
        let folder = std::env::temp_dir().join(format!("relevo-library-certificates-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("cert9.db"), "").unwrap();
        let mut reports = Vec::new();
        let mut tell = |report| reports.push(report);
        let paths = Paths { qdevice_certificates: folder.clone(), ..Paths::default() };
        let mut session = Session { paths, place: Place::Live, request_timeout_s: None, tell: &mut tell };
        let mut call = |name: &str, params: Value| {
            let call = CALLS.iter().find(|call| call.name == name).unwrap();
            (call.run)(&mut session, params)
        };
        assert_eq!(call("qdevice.client_net_destroy", json!({})), Ok(Value::Null));
        assert!(!folder.exists());
        assert_eq!(call("qdevice.client_net_destroy", json!({})), Ok(Value::Null));
        let server = json!({"qnetd_host": "none.example.com", "cluster_name": "c"});
        assert_eq!(call("quorum.device_net_certificate_check_local", server), Ok(Value::from(false)));
        assert!(reports.iter().all(|report| !report.is_error()), "{reports:?}");
    }
}
