//! What the tools share: connections, the scheduler's view of the cluster, and error texts.

use base::ExitCode;
use pacemaker_client::{Attributes, Controller, Error, Place};
use scheduler::{ClusterState, Level};
use xml::Document;

pub use admin::verify::scheduler_options as options;

/// The cluster described by a CIB.
pub fn cluster(cib: &Document) -> ClusterState {
    let cluster = ClusterState::read(cib.clone(), &options());
    if logs_to_stderr() {
        for message in cluster.messages().filter(|message| message.level == Level::Error) {
            // This is not part of the output, whatever its format.
            sys::errln!("{STEP} \terror: {}", message.text);
        }
    }
    cluster
}

/// Logs the scheduler's errors to standard error, for tools that do not otherwise unpack the CIB.
pub fn log_errors(cib: &Document) {
    if logs_to_stderr() {
        cluster(cib);
    }
}

fn logs_to_stderr() -> bool {
    std::env::var("PCMK_stderr").is_ok_and(|text| base::is_true(&text))
}

/// The function that upstream's log names for such errors.
const STEP: &str = "unpack_resources";

/// Whether the tools work on the running cluster rather than a CIB file.
pub fn is_live() -> bool {
    Place::chosen(None).is_ok_and(|place| place.is_live())
}

/// The attribute manager. On a CIB file it changes nothing.
pub fn attributes(tool: &str) -> Result<Attributes, Error> {
    Attributes::open(tool, &Place::chosen(None)?)
}

/// The local controller. On a CIB file it changes nothing.
pub fn controller(tool: &str) -> Result<Controller, Error> {
    Controller::open(tool, &Place::chosen(None)?)
}

/// Loads the CIB. Errors have already been printed.
pub fn load_cib(tool: &str) -> Result<(pacemaker_client::Cib, Document), ExitCode> {
    let mut cib = crate::open_cib(tool).map_err(|error| {
        crate::err(&format!("{tool}: Could not connect to the CIB: {error}"));
        crate::err(&format!("Error performing operation: {}", error.exit().text()));
        error.exit()
    })?;
    match cib.query(None, 0) {
        Ok(doc) => Ok((cib, doc)),
        Err(error) if tool == "crm_resource" => {
            crate::err(&format!("Could not obtain the current CIB: {error}"));
            crate::err(&format!("{tool}: Error performing operation: {}", error.exit().text()));
            Err(error.exit())
        }
        Err(error) => {
            crate::err(&format!("{tool}: Error performing operation: {error}"));
            Err(error.exit())
        }
    }
}

/// Prints a failure as `crm_resource` and related tools do.
pub fn failed(status: ExitCode) -> ExitCode {
    crate::err(&format!("Error performing operation: {}", status.text()));
    status
}

/// Pacemaker's name for the local node.
pub fn local_node(tool: &str) -> Result<String, Error> {
    let info = controller(tool)?.node_info(None)?;
    info.name.ok_or_else(|| Error::Protocol("the local node has no name yet".into()))
}

/// The CIB that the environment selects, or why it cannot be read.
pub fn query_cib(client: &str) -> Result<Document, String> {
    let loaded = crate::open_cib(client).and_then(|mut cib| cib.query(None, 0));
    loaded.map_err(|error| error.to_string())
}
