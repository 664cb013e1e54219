//! Changes to the input that the user asks for.

use base::leading_int;
use cib_model::text::parse_op_key;
use executor::history;
use scheduler::{ClusterState, ResourceIdx};

use crate::fake::{self, Fake};
use crate::record::Record;

/// What to change before the scheduler runs.
#[derive(Debug, Clone, Default)]
pub struct Injections {
    pub quorum: Option<String>,
    pub watchdog: Option<String>,
    pub node_up: Vec<String>,
    pub node_down: Vec<String>,
    pub node_fail: Vec<String>,
    pub op_inject: Vec<String>,
    pub ticket_grant: Vec<String>,
    pub ticket_revoke: Vec<String>,
    pub ticket_standby: Vec<String>,
    pub ticket_activate: Vec<String>,
}

impl Injections {
    /// Whether anything is to be changed. As in upstream, quorum alone does not count.
    pub fn any(&self) -> bool {
        let lists = [
            &self.node_up,
            &self.node_down,
            &self.node_fail,
            &self.op_inject,
            &self.ticket_grant,
            &self.ticket_revoke,
            &self.ticket_standby,
            &self.ticket_activate,
        ];
        self.watchdog.is_some() || lists.iter().any(|l| !l.is_empty())
    }

    /// Applies the changes. Returns their descriptions, and any errors.
    pub fn apply(&self, cib: &mut Fake, cluster: &ClusterState, when_s: i64) -> (Vec<Record>, Vec<String>) {
        let (mut out, mut errors) = (self.apply_options(cib), Vec::new());
        out.extend(self.apply_nodes(cib));
        out.extend(self.apply_tickets(cib));
        for spec in &self.op_inject {
            let text = format!("Injecting {spec} into the configuration");
            out.push(Record::new("inject_spec", text, &[("spec", spec)]));
            match Incident::parse(spec, cluster) {
                Ok(incident) => out.extend(cib.inject(
                    incident.spec.node,
                    incident.result(cluster, when_s),
                    cluster.config.options.start_failure_is_fatal,
                )),
                Err(error) => errors.push(error.to_string()),
            }
        }
        (out, errors)
    }

    fn apply_options(&self, cib: &mut Fake) -> Vec<Record> {
        let mut out = Vec::new();
        if let Some(quorum) = &self.quorum {
            out.push(Record::new("quorum", format!("Setting quorum: {quorum}"), &[("value", quorum)]));
            let root = cib.doc.root();
            cib.set(root, "have-quorum", quorum);
            cib.commit();
        }
        if let Some(watchdog) = &self.watchdog {
            out.push(Record::new(
                "watchdog",
                format!("Setting watchdog: {watchdog}"),
                &[("value", watchdog)],
            ));
            cib.set_option("have-watchdog", watchdog);
        }
        out
    }

    fn apply_nodes(&self, cib: &mut Fake) -> Vec<Record> {
        let mut out = Vec::new();
        let mut say = |action: &str, node: &str, text: String| {
            out.push(Record::new("modify_node", text, &[("action", action), ("node", node)]));
        };
        for node in &self.node_up {
            say("Online", node, format!("Bringing node {node} online"));
            cib.bring_up(node);
        }
        for node in &self.node_down {
            say("Offline", node, format!("Taking node {node} offline"));
            cib.take_down(node);
        }
        for node in &self.node_fail {
            say("Failing", node, format!("Failing node {node}"));
            cib.fail(node);
        }
        out
    }

    fn apply_tickets(&self, cib: &mut Fake) -> Vec<Record> {
        let tickets = [
            (&self.ticket_grant, "Granting", "Granting ticket", "", "granted", true),
            (&self.ticket_revoke, "Revoking", "Revoking ticket", "", "granted", false),
            (&self.ticket_standby, "Standby", "Making ticket", " standby", "standby", true),
            (&self.ticket_activate, "Activating", "Activating ticket", "", "standby", false),
        ];
        let mut out = Vec::new();
        for (list, action, before, after, attr, value) in tickets {
            for ticket in list {
                let text = format!("{before} {ticket}{after}");
                out.push(Record::new("modify_ticket", text, &[("action", action), ("ticket", ticket)]));
                cib.set_ticket(ticket, attr, value);
            }
        }
        out
    }
}

/// A requested result whose primitive exists. Whatever can be refused is refused before the CIB is touched.
struct Incident<'a> {
    spec: ResultSpec<'a>,
    primitive: ResourceIdx,
    name: &'a str,
    task: base::Task,
    interval_ms: u32,
}

impl<'a> Incident<'a> {
    fn parse(text: &'a str, cluster: &ClusterState) -> Result<Incident<'a>, InjectError> {
        let spec = ResultSpec::parse(text)?;
        let (name, task, interval_ms) =
            parse_op_key(spec.key).ok_or_else(|| InjectError::UnknownResource(spec.key.into()))?;
        match cluster.find(name) {
            Some(primitive) if cluster.resource(primitive).is_primitive() => {
                Ok(Incident { spec, primitive, name, task: task.into(), interval_ms })
            }
            Some(_) => Err(InjectError::NoHistory { resource: name.into(), node: spec.node.into() }),
            None => Err(InjectError::UnknownResource(name.into())),
        }
    }

    /// It has the digest of the present configuration, so that the definition does not appear to have changed.
    fn result(&self, cluster: &ClusterState, when_s: i64) -> history::Record {
        let agent = cluster.resource(self.primitive).agent();
        let agent = [&agent.class, &agent.provider, &agent.kind].map(Option::as_deref);
        let node = cluster.config.node_named(self.spec.node);
        let digest = node.map(|node| {
            scheduler::digest::configured(cluster, self.primitive, node, &self.task, self.interval_ms)
        });
        history::Record {
            rc: self.spec.exit,
            exit_reason: "Simulated action result".to_string(),
            digests: history::Digests { all: digest.unwrap_or_default(), ..history::Digests::default() },
            ..fake::success(self.name, agent, self.task.clone(), self.interval_ms, when_s)
        }
    }
}

/// `RSC_TASK_INTERVAL@NODE=EXITCODE`.
pub(crate) struct ResultSpec<'a> {
    pub key: &'a str,
    pub node: &'a str,
    pub exit: i32,
}

impl<'a> ResultSpec<'a> {
    pub fn parse(spec: &'a str) -> Result<ResultSpec<'a>, InjectError> {
        let (key, rest) = spec.split_once('@').ok_or_else(|| bad_spec(spec, 1))?;
        let (node, exit) = rest.split_once('=').ok_or_else(|| bad_spec(spec, 2))?;
        let exit = leading_int(exit)
            .and_then(|(exit, _)| i32::try_from(exit).ok())
            .ok_or_else(|| bad_spec(spec, 2))?;
        Ok(ResultSpec { key, node, exit })
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum InjectError {
    #[error("Invalid operation spec: {spec}.  Only found {found} fields")]
    Syntax { spec: String, found: usize },
    #[error("Invalid resource name: {0}")]
    UnknownResource(String),
    #[error("Resource {resource} has no history on {node}; specify its class and type")]
    NoHistory { resource: String, node: String },
}

fn bad_spec(spec: &str, found: usize) -> InjectError {
    InjectError::Syntax { spec: spec.into(), found }
}
