//! The barrier of the tests: waits until a cluster has nothing left to do.
//!
//! It asks each node through `cibadmin` and `crmadmin`, so it also works for upstream and for earlier releases.

use std::collections::BTreeMap;
use std::process::{Command, Output};
use std::time::{Duration, Instant};

use cib_model::status::{self, Join, NodeState};
use xml::{Document, Element};

use crate::api::Lab;
use crate::error::{Context, Error, Result};
use crate::layout::Role;

/// The cluster must be at rest in two observations this far apart. Upstream's controller hears of a change only after the
/// CIB shows it, and a node publishes the incidents that it has received only every 250 ms.
const QUIET: Duration = Duration::from_millis(300);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

const IS_RUNNING: &str = "grep -qxsE 'pacemakerd|pacemaker-contr' /proc/[0-9]*/comm";
/// Prints the file in which pacemakerd reports its assessment, as one line, and then the node's own CIB. A daemon that
/// hangs must not hold up the barrier.
const READ_NODE: &str = r#"echo "$(cat /run/relevo-incidents/assessed 2>/dev/null)"; exec timeout -k 1 10 "$@" cibadmin --query --local"#;
const PING: &str = r#"exec timeout -k 1 10 "$@" crmadmin --status "$0" 2>&1"#;

/// What one node reports.
struct Report {
    host: String,
    cib: Document,
    /// The CIB version whose health the node has assessed. `None` if another node does that, or if its daemon does not say.
    assessed: Option<String>,
}

/// Either the state of a cluster at rest, or the reason why it is not at rest.
type Observation<T> = std::result::Result<T, String>;

impl Report {
    fn parse(host: &str, output: &Output) -> Observation<Report> {
        if !output.status.success() {
            let error = String::from_utf8_lossy(&output.stderr);
            let reason = if error.is_empty() { "it does not answer" } else { error.trim() };
            return Err(format!("{host} gives no CIB: {reason}"));
        }

        let text = String::from_utf8_lossy(&output.stdout);
        let (assessed, cib) = text.split_once('\n').unwrap_or_default();
        let cib = Document::parse(cib).map_err(|error| format!("the CIB of {host} is not valid: {error}"))?;
        Ok(Report { host: host.into(), cib, assessed: (!assessed.is_empty()).then(|| assessed.into()) })
    }

    fn version(&self) -> String {
        let root = self.cib.root_element();
        ["admin_epoch", "epoch", "num_updates"].map(|name| root.attr(name).unwrap_or("0")).join(".")
    }

    /// The states of the cluster nodes whose controllers have joined the DC.
    fn members(&self) -> impl Iterator<Item = NodeState<'_>> {
        status::nodes(&self.cib)
            .filter(|state| !state.is_remote() && state.is_online() && state.join() == Some(Join::Member))
    }

    fn dc(&self) -> Option<&str> {
        let id = self.cib.root_element().attr("dc-uuid")?;
        self.members().find(|state| state.id() == Some(id))?.name()
    }

    /// A probe or another action that a member has begun and not finished.
    fn pending_action(&self) -> Option<&str> {
        let mut records = self.members().flat_map(NodeState::histories).flat_map(|history| history.records());
        records.find(|record| record.is_pending() && record.interval_ms() == 0)?.key()
    }

    /// The other attributes of the root say when and by whom each copy was written.
    fn agrees_with(&self, other: &Report) -> bool {
        let (ours, theirs) = (self.cib.root_element(), other.cib.root_element());
        let is_same = |name: &&str| ours.attr(name) == theirs.attr(name);
        ["admin_epoch", "epoch", "dc-uuid"].iter().all(is_same) && have_same_children(ours, theirs)
    }
}

/// Ignores the order of the attributes, in which the stacks differ.
fn have_same_children(ours: Element<'_>, theirs: Element<'_>) -> bool {
    let is_same = |(ours, theirs): (Element<'_>, Element<'_>)| {
        ours.name() == theirs.name()
            && BTreeMap::from_iter(ours.attrs()) == BTreeMap::from_iter(theirs.attrs())
            && have_same_children(ours, theirs)
    };
    ours.children().count() == theirs.children().count()
        && ours.children().zip(theirs.children()).all(is_same)
}

/// Checks everything except the state of the DC, and returns its name.
fn check_reports(reports: &[Report]) -> Observation<&str> {
    let first = reports.first().ok_or("Pacemaker runs on no node")?;
    let dc = first.dc().ok_or_else(|| format!("{} has no DC", first.host))?;
    if let Some(action) = first.pending_action() {
        return Err(format!("{action} is pending"));
    }

    for report in reports {
        let version = report.version();
        if !report.agrees_with(first) {
            let versions = format!("{} and {version}", first.version());
            return Err(format!("{} and {} have different CIBs ({versions})", first.host, report.host));
        }
        if report.assessed.as_ref().is_some_and(|assessed| *assessed != version) {
            return Err(format!("{} has not assessed the health of CIB {version}", report.host));
        }
    }
    Ok(dc)
}

fn check_members(reports: &[Report]) -> Observation<()> {
    let Some(first) = reports.first() else { return Ok(()) };
    let members: Vec<&str> = first.members().filter_map(NodeState::name).collect();
    if members.len() == reports.len() {
        return Ok(());
    }

    let hosts: Vec<&str> = reports.iter().map(|report| report.host.as_str()).collect();
    Err(format!("the members are [{}], and not [{}]", members.join(", "), hosts.join(", ")))
}

/// The nodes that the barrier asks.
enum Nodes<'a> {
    /// These hosts of a lab. If there are none: all nodes that run Pacemaker, unless they are cut off or frozen.
    OfLab(&'a Lab, &'a [&'a str]),
    /// The machine on which this program runs. Its cluster may have further members.
    Local,
}

impl Nodes<'_> {
    fn run(&self, host: &str, script: &str, argument: &str) -> Result<Output> {
        match self {
            Nodes::OfLab(lab, _) => lab.exec(host, &["/bin/sh", "-c", script, argument]),
            Nodes::Local => {
                // A minimal installation has no links for the tools, so the script gets this program as their prefix.
                let program = sys::child::own_program();
                let output = Command::new("/bin/sh").args(["-c", script, argument]).arg(program).output();
                output.context(|| "cannot run /bin/sh".into())
            }
        }
    }

    fn hosts(&self) -> Result<Vec<String>> {
        let lab = match self {
            Nodes::Local => return Ok(vec!["this node".into()]),
            Nodes::OfLab(lab, []) => lab,
            Nodes::OfLab(lab, names) => {
                return names.iter().map(|name| Ok(lab.plan().host(name)?.name)).collect();
            }
        };

        let mut hosts = Vec::new();
        for host in lab.reachable_hosts()? {
            if host.role == Role::Node && self.run(&host.name, IS_RUNNING, "sh")?.status.success() {
                hosts.push(host.name);
            }
        }
        Ok(hosts)
    }

    /// Returns each node's version of the CIB.
    fn observe(&self) -> Result<Observation<Vec<String>>> {
        let mut reports = Vec::new();
        for host in self.hosts()? {
            match Report::parse(&host, &self.run(&host, READ_NODE, "sh")?) {
                Ok(report) => reports.push(report),
                Err(reason) => return Ok(Err(reason)),
            }
        }

        let membership = if matches!(self, Nodes::Local) { Ok(()) } else { check_members(&reports) };
        let dc = match membership.and_then(|()| check_reports(&reports)) {
            Ok(dc) => dc,
            Err(reason) => return Ok(Err(reason)),
        };

        let answer = self.run(&reports[0].host, PING, dc)?;
        let answer = String::from_utf8_lossy(&answer.stdout);
        if !answer.contains("S_IDLE") {
            return Ok(Err(format!("the DC is not idle: {}", answer.trim())));
        }
        Ok(Ok(reports.iter().map(Report::version).collect()))
    }

    fn settle(&self, limit: Duration) -> Result<()> {
        let start = Instant::now();
        loop {
            let reason = match self.observe()? {
                Err(reason) => reason,
                Ok(first) => {
                    std::thread::sleep(QUIET);
                    match self.observe()? {
                        Ok(second) if second == first => return Ok(()),
                        Ok(_) => "the CIB keeps changing".into(),
                        Err(reason) => reason,
                    }
                }
            };

            if start.elapsed() >= limit {
                return Err(Error::Unsettled { seconds: limit.as_secs(), reason });
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

impl Lab {
    /// Waits until exactly these hosts form a cluster in which no transition or probe is pending, all CIBs agree, and the
    /// health of that version has been assessed.
    ///
    /// Without `hosts`, it takes all nodes that run Pacemaker and are neither cut off nor frozen. It does not wait for a
    /// timer, such as that of a monitor or of a dampened attribute.
    pub fn settle(&self, hosts: &[&str], limit: Duration) -> Result<()> {
        Nodes::OfLab(self, hosts).settle(limit)
    }
}

/// The same on a node outside a lab, as far as that node can tell.
pub(crate) fn settle_locally(limit: Duration) -> Result<()> {
    Nodes::Local.settle(limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib admin_epoch='0' epoch='4' num_updates='7' dc-uuid='2' update-origin='a'>\
        <configuration><nvpair name='x' value='1'/></configuration><status>\
        <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member'>\
        <lrm><lrm_resources><lrm_resource id='db'>\
        <lrm_rsc_op operation_key='db_monitor_0' interval='0' op-status='0'/>\
        </lrm_resource></lrm_resources></lrm></node_state>\
        <node_state id='2' uname='n2' in_ccm='1700000000' crmd='1700000001' join='member'/>\
        <node_state id='3' uname='n3' in_ccm='0' crmd='0' join='member'>\
        <lrm><lrm_resources><lrm_resource id='db'>\
        <lrm_rsc_op operation_key='db_stop_0' interval='0' op-status='-1'/>\
        </lrm_resource></lrm_resources></lrm></node_state></status></cib>";

    fn report(host: &str, cib: &str, assessed: Option<&str>) -> Report {
        Report { host: host.into(), cib: Document::parse(cib).unwrap(), assessed: assessed.map(Into::into) }
    }

    fn check(first: &str, second: &str, assessed: Option<&str>) -> Observation<String> {
        let reports = [report("a", first, None), report("b", second, assessed)];
        check_members(&reports)?;
        check_reports(&reports).map(Into::into)
    }

    #[test]
    fn copies_agree_whoever_has_written_them() {
        let other =
            CIB.replace("origin='a'", "origin='b'").replace("name='x' value='1'", "value='1' name='x'");

        assert_eq!(check(CIB, &other, Some("0.4.7")), Ok("n2".into()));
        assert_eq!(check(CIB, &other, None), Ok("n2".into()));
    }

    #[test]
    fn a_difference_between_the_copies_is_noticed() {
        for (from, to) in [
            ("epoch='4'", "epoch='5'"),
            ("dc-uuid='2'", "dc-uuid='1'"),
            ("value='1'", "value='2'"),
            ("op-status='0'", "op-status='2'"),
            ("</configuration>", "<more/></configuration>"),
        ] {
            assert!(check(CIB, &CIB.replace(from, to), None).unwrap_err().contains("different CIBs"), "{to}");
        }
    }

    #[test]
    fn unfinished_work_is_noticed() {
        for (from, to, reason) in [
            ("op-status='0'", "op-status='-1'", "db_monitor_0 is pending"),
            ("'online' join='member'", "'online' join='pending'", "the members are [n2]"),
            ("in_ccm='0' crmd='0'", "in_ccm='true' crmd='online'", "the members are [n1, n2, n3]"),
            ("dc-uuid='2'", "dc-uuid='3'", "has no DC"),
        ] {
            let cib = CIB.replace(from, to);
            assert!(check(&cib, &cib, None).unwrap_err().contains(reason), "{to}");
        }

        assert!(check(CIB, CIB, Some("0.4.6")).unwrap_err().contains("b has not assessed"));
        assert!(check_reports(&[]).is_err());
    }
}
