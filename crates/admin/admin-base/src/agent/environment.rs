//! The environment of an OCF agent that is run outside the cluster. (OCF Resource Agent API 1.1, "The environment".)

use scheduler::{ClusterState, NodeIdx, ResourceIdx};

use agents::installed::OCF_ROOT;

use super::AgentName;

/// The prefix of the line in which an agent gives its exit reason.
pub const EXIT_REASON: &str = "ocf-exit-reason:";

/// The variables for one call. A parameter that cannot be an environment variable is left out, as the executor does.
pub fn variables<'p>(
    agent: &AgentName,
    instance: &str,
    parameters: impl IntoIterator<Item = (&'p String, &'p String)>,
) -> Vec<(String, String)> {
    let fixed = [
        ("OCF_ROOT", OCF_ROOT),
        ("OCF_RA_VERSION_MAJOR", "1"),
        ("OCF_RA_VERSION_MINOR", "1"),
        ("OCF_EXIT_REASON_PREFIX", EXIT_REASON),
        ("OCF_RESOURCE_INSTANCE", instance),
        ("OCF_RESOURCE_TYPE", &agent.kind),
        ("OCF_RESOURCE_PROVIDER", agent.provider.as_deref().unwrap_or_default()),
        ("OCF_RESKEY_crm_feature_set", base::CRM_FEATURE_SET),
    ];
    let mut all = Vec::from(fixed.map(|(name, value)| (name.to_string(), value.to_string())));
    for (name, value) in parameters {
        if !name.is_empty() && !name.contains(['=', '\0']) && !value.contains('\0') {
            all.push((format!("OCF_RESKEY_{name}"), value.clone()));
        }
    }
    all
}

/// The parameters that the cluster gives the agent of a primitive on a node, including its meta attributes.
pub fn parameters(cluster: &ClusterState, rsc: ResourceIdx, node: Option<NodeIdx>) -> Vec<(String, String)> {
    let meta = cluster.resource(rsc).meta.iter();
    let mut all: Vec<(String, String)> = meta
        .map(|(name, value)| (format!("CRM_meta_{}", name.replace('-', "_")), value.to_string()))
        .collect();
    all.extend(
        cluster.resource(rsc).instance.map(|number| ("CRM_meta_clone".to_string(), number.to_string())),
    );
    all.extend(
        cluster.parameters_on(rsc, node).iter().map(|(name, value)| (name.to_string(), value.to_string())),
    );
    all
}

/// The timeout with which the cluster would run an action once.
pub fn timeout_ms(cluster: &ClusterState, rsc: ResourceIdx, task: &base::Task) -> u64 {
    let mut recheck = cluster.observed.recheck;
    cluster.operation_settings(rsc, task, 0, None, &mut recheck).timeout_ms.into()
}
