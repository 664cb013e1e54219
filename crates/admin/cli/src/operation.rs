//! Runs an administrative operation for one of Relevo's own commands.

use admin::client_store::ClientStore;
use admin::{Env, Paths, Report, Severity};
use base::ExitCode;
use pacemaker_client::{Cib, Place};

use crate::{err, out};

const CLIENT: &str = "relevo";

/// Prints the operation's reports; problems get the name of the `command`.
pub(crate) fn run(
    command: &str,
    operation: impl FnOnce(&mut Env<'_>) -> Result<(), admin::Error>,
) -> ExitCode {
    let open = Place::chosen(None).and_then(|place| Ok(ClientStore::new(Cib::open(CLIENT, &place)?, place)));
    let mut store = match open {
        Ok(store) => store,
        Err(error) => {
            err(&format!("{command}: cannot connect to the cluster: {error}"));
            return error.exit();
        }
    };
    let (paths, mut reports) = (Paths::default(), Vec::<Report>::new());
    let result = operation(&mut Env::new(&paths, &mut store, &mut reports));
    let status = if result.is_ok() { ExitCode::OK } else { ExitCode::ERROR };
    reports.extend(result.err().into_iter().flat_map(admin::Error::into_reports));
    for report in reports {
        if report.severity == Severity::Info {
            out(&report.to_string());
            continue;
        }
        let near = report.near.as_ref().map(|near| format!(" (did you mean '{near}'?)"));
        let next = report.next.as_ref().map(|next| format!(" ({next})"));
        err(&format!("{command}: {report}{}", near.or(next).unwrap_or_default()));
    }
    status
}
