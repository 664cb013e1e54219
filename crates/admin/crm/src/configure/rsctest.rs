//! `rsctest`: starts and stops resources on each node without the cluster, so that they can be tried before a commit.

use std::fmt::Write as _;

use admin::agent::{AgentName, environment};
use admin::remote::ssh::Prompts;
use agents::catalog::{AgentDirs, ResolveError, Resolved};
use agents::installed::Installed;
use base::shell::quote;
use cib_model::resource::Resource;
use crm_lang::{Kind, objects, select};
use scheduler::ClusterState;

use crate::Error;
use crate::output::{error, info};
use crate::peers::Peers;
use crate::scratch::Scratch;
use crate::shell::{Shell, unpack};

/// The exit status of `timeout` when the time is up.
const TIMED_OUT: i32 = 124;

#[derive(Debug, thiserror::Error)]
pub enum TestError {
    #[error("{resource} cannot be tested: {reason}")]
    Untestable { resource: String, reason: &'static str },
    #[error("{action} of {resource} on {node} {}{output}", outcome(*.status))]
    Action { resource: String, action: &'static str, node: String, status: i32, output: String },
    #[error("{resource} is running on {node}; stop it before testing it")]
    Running { resource: String, node: String },
    #[error(
        "{resource} may still be running on {node}, so no further node was tested; stop it there by hand"
    )]
    NotStopped { resource: String, node: String },
    #[error("the test failed on {}", .0.join(", "))]
    FailedOn(Vec<String>),
}

fn outcome(status: i32) -> String {
    if status == TIMED_OUT { "timed out".into() } else { format!("failed with exit status {status}") }
}

/// How an agent is called.
enum Standard {
    /// The command line without the action.
    Ocf(String),
    Lsb(String),
    Systemd(String),
}

struct Subject<'d> {
    id: &'d str,
    agent: AgentName,
    standard: Standard,
    is_promotable: bool,
}

struct Tester<'s> {
    peers: &'s Peers,
    cluster: ClusterState,
    directory: Scratch,
}

fn subject<'d>(primitive: Resource<'d>, all: &[crm_lang::Object<'d>]) -> Result<Subject<'d>, Error> {
    let untestable = |reason| TestError::Untestable { resource: primitive.id().into(), reason };
    let definition = super::objects::primitive(all, primitive.id())?;
    let agent = definition.agent();
    if definition.parameters().any(|(_, value)| value == Some("lrm://")) {
        return Err(untestable("it has a parameter that is stored with cibsecret").into());
    } else if primitive.wrapper().is_some_and(|wrapper| wrapper.is(cib_model::resource::Kind::Bundle)) {
        return Err(untestable("it runs in a container").into());
    }

    let standard = match AgentDirs::default().resolve(&agent.class, agent.provider.as_deref(), &agent.kind) {
        Ok(Resolved::Ocf(Installed::Packaged(path))) => Standard::Ocf(quote(&path.to_string_lossy())),
        // The path of this program may differ on the other nodes.
        Ok(Resolved::Ocf(Installed::Own(own))) => Standard::Ocf(format!("relevo {}", own.name)),
        Ok(Resolved::InitScript(path)) => Standard::Lsb(quote(&path.to_string_lossy())),
        // The nodes under test may have the script.
        Err(ResolveError::NotInstalled(path)) if agent.class == "lsb" => {
            Standard::Lsb(quote(&path.to_string_lossy()))
        }
        Ok(Resolved::Unit(name)) => Standard::Systemd(quote(&name)),
        Err(_) if agent.class == "ocf" => return Err(untestable("its agent is not installed here").into()),
        _ => return Err(untestable("only OCF, LSB and systemd resources can be").into()),
    };
    Ok(Subject {
        id: primitive.id(),
        agent,
        standard,
        is_promotable: primitive.wrapper().is_some_and(Resource::is_promotable),
    })
}

impl Tester<'_> {
    /// A shell script that runs an action. It is passed on standard input, because parameters may be secret.
    fn script(&mut self, subject: &Subject<'_>, action: &str, node: &str) -> Result<String, Error> {
        let cluster = &self.cluster;
        let rsc = cluster
            .config
            .resources
            .indices()
            .find(|rsc| cluster.resource(*rsc).configured_id() == subject.id);
        let rsc = rsc.ok_or(TestError::Untestable {
            resource: subject.id.into(),
            reason: "its definition is invalid",
        })?;
        let timeout_ms = environment::timeout_ms(cluster, rsc, &action.into());
        let on = cluster.config.node_named(node);
        let mut parameters = environment::parameters(cluster, rsc, on);
        let implied =
            [("timeout", timeout_ms.to_string()), ("interval", "0".into()), ("on_node", node.into())];
        parameters.extend(implied.map(|(name, value)| (format!("CRM_meta_{name}"), value)));
        let parameters = parameters.iter().map(|(name, value)| (name, value));
        let mut script = String::new();
        for (name, value) in environment::variables(&subject.agent, subject.id, parameters) {
            let name = name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_");
            let _ = writeln!(script, "export {name}={}", quote(&value));
        }
        let command = match (&subject.standard, action) {
            (Standard::Lsb(script), "monitor") => format!("{script} status"),
            (Standard::Ocf(agent) | Standard::Lsb(agent), _) => format!("{agent} {action}"),
            (Standard::Systemd(unit), "monitor") => format!("systemctl is-active -- {unit}"),
            (Standard::Systemd(unit), _) => format!("systemctl {action} -- {unit}"),
        };
        // A daemon that the agent starts would keep a pipe open.
        let run = format!("timeout --foreground --kill-after=5 {} {command}", timeout_ms.div_ceil(1000));
        Ok(format!(
            "{script}log=$(mktemp) || exit 1\n{run} </dev/null >\"$log\" 2>&1\nrc=$?; tail -n 20 \"$log\"; rm -f \"$log\"; exit $rc\n"
        ))
    }

    /// Runs an action, and returns its exit status if it is one of the `expected` ones.
    fn run(
        &mut self,
        subject: &Subject<'_>,
        action: &'static str,
        node: &str,
        expected: &[i32],
    ) -> Result<i32, Error> {
        let path = self.directory.path().join("action.sh");
        std::fs::write(&path, self.script(subject, action, node)?)?;
        let mut command =
            self.peers.ssh.command(&self.peers.member(node)?, "exec /bin/sh -s", Prompts::Never);
        let output =
            command.stdin(std::fs::File::open(&path)?).output().map_err(|error| Error::at("ssh", error))?;
        let status = output.status.code().unwrap_or(1);
        if expected.contains(&status) {
            return Ok(status);
        }
        let output = String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
            .lines()
            .flat_map(|line| ["\n  ", line])
            .collect();
        Err(TestError::Action { resource: subject.id.into(), action, node: node.into(), status, output }
            .into())
    }

    fn require_stopped(&mut self, subject: &Subject<'_>, node: &str) -> Result<(), Error> {
        // 0 is running and 8 is promoted; the others are stopped, or not installed on that node.
        let expected: &[i32] =
            if matches!(subject.standard, Standard::Ocf(_)) { &[0, 8, 7, 5] } else { &[0, 3] };
        match self.run(subject, "monitor", node, expected)? {
            0 | 8 => Err(TestError::Running { resource: subject.id.into(), node: node.into() }.into()),
            _ => Ok(()),
        }
    }

    /// Starts the resources in order and stops them in reverse. Returns whether all of them started.
    fn test(&mut self, subjects: &[Subject<'_>], node: &str) -> Result<bool, Error> {
        let (mut tried, mut result) = (Vec::new(), Ok(0));
        for subject in subjects {
            // A failed start may have started part of the resource.
            tried.push(subject);
            result = self.run(subject, "start", node, &[0]);
            if result.is_ok() && subject.is_promotable {
                result = self.run(subject, "promote", node, &[0]);
            }
            if let Err(failure) = &result {
                error(failure);
                break;
            }
        }
        for subject in tried.into_iter().rev() {
            if subject.is_promotable {
                // Only the result of the stop matters.
                let _ = self.run(subject, "demote", node, &[0]);
            }
            if let Err(failure) = self.run(subject, "stop", node, &[0]) {
                error(&failure);
                return Err(TestError::NotStopped { resource: subject.id.into(), node: node.into() }.into());
            }
        }
        Ok(result.is_ok())
    }
}

/// `rsctest <resource>... [<node>...]`
pub(super) fn rsctest(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let doc = shell.working()?;
    let all = objects(&doc);
    let (mut subjects, mut nodes) = (Vec::new(), Vec::new());
    for word in words {
        let object = select::find(&all, word)?;
        match Resource::of(object.element).filter(|_| object.kind.is_resource()) {
            Some(resource) => {
                for primitive in resource.primitives() {
                    subjects.push(subject(primitive, &all)?);
                }
            }
            None if object.kind == Kind::Node => nodes.push(object.name().to_string()),
            None => return Err(Error::BadArguments),
        }
    }
    if subjects.is_empty() {
        return Err(Error::BadArguments);
    }
    let peers = Peers::over_ssh(shell)?;
    let members = peers.named_or_all(&[])?;
    nodes.iter().try_for_each(|node| peers.member(node).map(drop))?;
    let mut tester = Tester { peers: &peers, cluster: unpack(&doc), directory: Scratch::new()? };
    info("probing the resources on all nodes");
    for (subject, node) in subjects.iter().flat_map(|subject| members.iter().map(move |node| (subject, node)))
    {
        tester.require_stopped(subject, node)?;
    }
    let mut failed = Vec::new();
    for node in if nodes.is_empty() { members } else { nodes } {
        info(&format!(
            "testing on {node}: {}",
            Vec::from_iter(subjects.iter().map(|subject| subject.id)).join(" ")
        ));
        if !tester.test(&subjects, &node)? {
            failed.push(node);
        }
    }
    if failed.is_empty() { Ok(()) } else { Err(TestError::FailedOn(failed).into()) }
}

impl From<TestError> for Error {
    fn from(failure: TestError) -> Error {
        super::ConfigureError::Test(failure).into()
    }
}
