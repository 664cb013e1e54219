//! What the tools share: the cluster as the scheduler sees it, the local time, error texts.

use base::ExitCode;
use cib_model::iso8601::Zone;
use pacemaker_client::{Attributes, Controller, Error, Place};
use scheduler::{Cluster, Level, Options};
use xml::Document;

/// Options for unpacking a CIB at this moment.
pub fn options() -> Options {
    let zone = Zone::Local(sys::clock::utc_offset_s);
    Options { now_s: sys::clock::now_s(), zone, ..Options::default() }
}

/// The cluster described by a CIB.
pub fn cluster(cib: &Document) -> Cluster {
    let cluster = Cluster::unpack(cib, &options());
    if logs_to_stderr() {
        for message in cluster.messages.iter().filter(|message| message.level == Level::Error) {
            // Not part of the answer, whatever its format is.
            sys::errln!("{STEP} \terror: {}", message.text);
        }
    }
    cluster
}

/// For tools that need no cluster otherwise: what the scheduler finds wrong belongs into a log on standard error.
pub fn tell_faults(cib: &Document) {
    if logs_to_stderr() {
        cluster(cib);
    }
}

fn logs_to_stderr() -> bool {
    std::env::var("PCMK_stderr").is_ok_and(|text| is_yes(&text))
}

/// Where the reference's log says that such errors are found.
const STEP: &str = "unpack_resources";

fn is_yes(text: &str) -> bool {
    matches!(text.to_ascii_lowercase().as_str(), "1" | "on" | "true" | "y" | "yes")
}

/// Whether the tools work on the running cluster, and not on a copy of its configuration.
pub fn is_live() -> bool {
    Place::chosen(None).is_ok_and(|place| place.is_live())
}

/// The manager of node attributes; it changes nothing for who works on a copy of the configuration.
pub fn attributes(tool: &str) -> Result<Attributes, Error> {
    Attributes::open(tool, &Place::chosen(None)?)
}

/// The controller on this node; it changes nothing for who works on a copy of the configuration.
pub fn controller(tool: &str) -> Result<Controller, Error> {
    Controller::open(tool, &Place::chosen(None)?)
}

/// The CIB alone; the error has been said.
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

/// What the running cluster is asked for and does not do.
pub fn unserved(cib: &Document) -> Vec<String> {
    status::unserved(cib).iter().map(ToString::to_string).collect()
}

/// A failure of the kind that crm_resource and its relatives report.
pub fn failed(status: ExitCode) -> ExitCode {
    crate::err(&format!("Error performing operation: {}", status.text()));
    status
}

/// Name of the local node as the manager knows it.
pub fn local_node(tool: &str) -> Result<String, Error> {
    let info = controller(tool)?.node_info(None)?;
    info.name.ok_or_else(|| Error::Protocol("the local node has no name yet".into()))
}
