//! The API of pcs: named calls with JSON parameters, which pcsd offers to other nodes, web UIs and automation.
//!
//! Each call deserialises its parameters and runs one operation of [`admin`]. Reports go to the environment's reporter as
//! they arise, and serialise to the form that callers expect. To add a call, add an entry to the `calls!` table of its topic,
//! and its name to the table of the crate `privileges`.

mod agents;
mod cluster;
mod config;
mod constraints;
mod create;
mod meta_attributes;
mod params;
mod quorum;
mod resources;
mod status;

use admin::{Env, Error, Report, Reporter, Severity, reports};
use privileges::{Entrance, Privilege, Requirement};
use serde::{Deserialize, Serialize};
use serde_json::Value;

reports! {
    pub enum ApiReport {
        UnknownCommand { command: String } = CommandUnknown("Unknown command '{command}'"),
        InvalidPayload { reason: String } = CommandInvalidPayload("Invalid command payload: {reason}"),
        NotAuthorized = NotAuthorized("Current user is not authorized for this operation"),
        InvalidResult { reason: String } = Other("the response cannot be parsed: {reason}"),
    }
}

/// One call of the API.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Call {
    pub command: String,
    /// `command` is a name of API version 1, such as `acl-create-role/v1`.
    #[serde(default)]
    pub is_old: bool,
    pub params: Value,
    /// Timeout of one request to another node, in seconds.
    #[serde(default)]
    pub request_timeout: Option<i64>,
    /// The caller's permissions, named as in `pcs_settings.conf`.
    #[serde(default)]
    pub allowed: Vec<String>,
}

impl Call {
    /// The privileges that the call of this name uses; `None` if the table of privileges does not list it.
    fn privileges(&self, name: &str) -> Option<Vec<Privilege>> {
        let listed = Entrance::Api(name).privilege()?;
        let properties = self.params["cluster_properties"].as_object().into_iter().flatten();
        Some(match name {
            "cluster_property.set_properties" => {
                privileges::of_properties(properties.map(|(name, _)| name.as_str()))
            }
            _ => vec![listed],
        })
    }

    fn has(&self, privilege: Privilege) -> bool {
        let name = match privilege.requirement() {
            Requirement::Nothing | Requirement::Login => return true,
            Requirement::Has(permission) => permission.name(),
            Requirement::Superuser => "superuser",
        };
        self.allowed.iter().any(|granted| granted == name)
    }
}

struct Entry {
    name: &'static str,
    run: fn(&mut Env<'_>, Value) -> Result<Value, Error>,
}

/// Declares a table of calls. Each has a name, its required parameters and, after a semicolon, its optional
/// ones. The expression gives a `Result` of anything that serialises.
macro_rules! calls {
    ($env:ident; $(
        $name:literal($($required:ident: $type:ty),* $(; $($optional:ident: $kind:ty),*)?) => $body:expr,
    )*) => {
        pub(crate) const CALLS: &[$crate::Entry] = &[$($crate::Entry {
            name: $name,
            #[allow(unused_variables, reason = "some parameters are accepted only for compatibility")]
            run: |$env, params| {
                #[derive(serde::Deserialize)]
                #[serde(deny_unknown_fields)]
                struct Params {
                    $($required: $type,)*
                    $($(#[serde(default)] $optional: $kind,)*)?
                }
                let Params { $($required,)* $($($optional,)*)? } =
                    serde_json::from_value(params).map_err($crate::params::invalid)?;
                $crate::serialize($body)
            },
        },)*];
    };
}
use calls;

fn serialize(result: Result<impl Serialize, Error>) -> Result<Value, Error> {
    serde_json::to_value(result?)
        .map_err(|error| Error::failed(ApiReport::InvalidResult { reason: error.to_string() }))
}

const TABLES: &[&[Entry]] = &[
    agents::CALLS,
    cluster::CALLS,
    config::CALLS,
    constraints::CALLS,
    create::CALLS,
    quorum::CALLS,
    resources::CALLS,
    status::CALLS,
];

/// Names in the first version of the interface that do not follow from the others.
const OLD_NAMES: &[(&str, &str)] = &[
    ("cluster-property-remove-name/v1", "cluster_property.remove_cluster_name"),
    ("node-maintenance-unmaintenance/v1", "node.maintenance_unmaintenance_list"),
    ("node-standby-unstandby/v1", "node.standby_unstandby_list"),
    ("scsi-unfence-node/v2", "scsi.unfence_node"),
];

/// Calls that only the first version of the interface and nodes make.
const OLD_ONLY: &[&str] = &[
    "resource_agent.describe_agent",
    "resource_agent.list_agents",
    "resource_agent.list_agents_for_standard_and_provider",
    "resource_agent.list_ocf_providers",
    "resource_agent.list_standards",
    "status.full_cluster_status_plaintext",
    "stonith_agent.describe_agent",
    "stonith_agent.list_agents",
];

fn entries() -> impl Iterator<Item = &'static Entry> {
    TABLES.iter().flat_map(|table| table.iter())
}

/// The names of all calls.
pub fn names() -> impl Iterator<Item = &'static str> {
    entries().map(|entry| entry.name)
}

/// `acl.create_role`, in the first version of the interface `acl-create-role/v1`.
fn find(name: &str, is_old: bool) -> Option<&'static Entry> {
    if !is_old {
        return entries().find(|call| call.name == name && !OLD_ONLY.contains(&name));
    }
    if let Some((_, today)) = OLD_NAMES.iter().find(|(old, _)| *old == name) {
        return entries().find(|call| call.name == *today);
    }
    let stem = name.strip_suffix("/v1")?;
    entries().find(|call| call.name.replace(['.', '_'], "-") == stem)
}

/// Drops hints, which refer to the command line.
struct WithoutHints<'a>(&'a mut dyn Reporter);

impl Reporter for WithoutHints<'_> {
    fn report(&mut self, report: Report) {
        if report.severity != Severity::Hint {
            self.0.report(report);
        }
    }
}

/// Calls without parameters that ignore any that they get, as in earlier releases.
const IGNORE_PARAMETERS: &[&str] =
    &["cluster.get_corosync_conf", "nodes.status", "resource.get_configured_resources"];

/// Runs a call and returns its result. Only the call's own parameters override errors.
///
/// # Errors
/// Those of the operation, or an [`ApiReport`].
pub fn call(env: &mut Env<'_>, call: Call) -> Result<Value, Error> {
    let Some(entry) = find(&call.command, call.is_old) else {
        return Err(Error::failed(ApiReport::UnknownCommand { command: call.command }));
    };
    if !call.privileges(entry.name).is_some_and(|all| all.into_iter().all(|privilege| call.has(privilege))) {
        return Err(Error::failed(ApiReport::NotAuthorized));
    }
    let given =
        call.request_timeout.and_then(|seconds| u64::try_from(seconds).ok()).filter(|seconds| *seconds > 0);
    let request_timeout_s = given.or(cluster::default_timeout_s(entry.name)).unwrap_or(env.request_timeout_s);
    let mut reporter = WithoutHints(&mut *env.reporter);
    (entry.run)(
        &mut Env { request_timeout_s, ..Env::new(env.paths, &mut *env.store, &mut reporter) },
        if IGNORE_PARAMETERS.contains(&entry.name) { Value::Object(Default::default()) } else { call.params },
    )
}

#[cfg(test)]
mod tests;
