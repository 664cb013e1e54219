//! The next step after a command has failed on a host without a running cluster.

use std::path::Path;

use admin::Paths;
use admin::cluster::conf;
use base::ExitCode;
use pacemaker_client::{Cib, Error, Place};

use crate::definition::{Command, Form};

const CREATE: &str = "\
This host is in no cluster. To create one: relevo vip add ADDRESS --nodes A,B
To try Relevo on this machine alone: relevo lab tour";

const START: &str = "The cluster is not running on this node. To start it: pcs cluster start";

const START_UNIT: &str = "The cluster is not running on this node. To start it: systemctl start relevo";

const WAITING: &str = "\
'relevo run' is starting, or waits until this host has one of the addresses in [nodes] of its file. Its log says which";

const SAMPLE: &str = "\
This host has only the sample corosync.conf of a distribution's package. To remove it: pcs cluster destroy
To create a cluster after that: relevo vip add ADDRESS --nodes A,B";

pub(crate) fn advice(command: &Command, form: &Form, status: ExitCode) -> Option<&'static str> {
    let is_configured = Paths::default().has_cluster();
    let needs_cluster = match command.name {
        // These two can create a cluster, and give their own advice.
        "vip" => !matches!(form.keywords().as_slice(), ["add" | "import"]),
        "protect" | "drain" | "rolling" | "export" | "apply" | "events" | "incidents" => true,
        _ => status == ExitCode::DISCONNECT,
    };
    if status == ExitCode::OK || !needs_cluster || !is_stopped() {
        return None;
    }

    if node::is_running() {
        return Some(WAITING);
    }
    if is_configured {
        // The other commands give their own advice, and a procedure may have stopped the node on purpose.
        return matches!(
            command.name,
            "status" | "vip" | "export" | "apply" | "notify" | "warnings" | "events"
        )
        .then(|| if has_sample() { SAMPLE } else { start() });
    }

    if Path::new(::vip::file::PATH).exists() {
        return Some(START_UNIT);
    }
    (!snapshot::live::is_remote_host()).then_some(CREATE)
}

/// The advice for a procedure that finds its node stopped before it begins.
pub(crate) fn advice_to_start() -> Option<&'static str> {
    (Paths::default().has_cluster() && !has_sample() && is_stopped()).then(start)
}

fn start() -> &'static str {
    if sys::service::is_one_unit() { START_UNIT } else { START }
}

fn has_sample() -> bool {
    matches!(conf::find(&Paths::default()), Ok(Some(found)) if conf::is_sample(&found))
}

fn is_stopped() -> bool {
    matches!(Place::chosen(None), Ok(Place::Live))
        && matches!(Cib::open("relevo", &Place::Live), Err(Error::NotConnected))
}
