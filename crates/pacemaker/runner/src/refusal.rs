//! Resources that cannot or must not run here. Their start fails with a reason. They are reported as not running and their
//! stop succeeds, so that they never get a node fenced.

use std::net::IpAddr;

use base::Task;
use executor::{Finish, FinishStatus, Operation};

const CONFIGURED_NOT: i32 = 6;
const RUNNING_NOT: i32 = 7;

/// The result of an operation on such a resource; `None` for all others. `nodes` has the addresses of the nodes.
pub fn refused(operation: &Operation, nodes: &[(IpAddr, String)]) -> Option<Finish> {
    let reason = reason(operation, nodes)?;
    let finish = |rc, reason: String| Some(Finish::new(FinishStatus::Done, rc, reason));
    match operation.task {
        Task::Monitor | Task::Status => finish(RUNNING_NOT, String::new()),
        Task::Stop | Task::Demote | Task::Notify | Task::MigrateTo => finish(0, String::new()),
        _ => finish(CONFIGURED_NOT, reason),
    }
}

fn reason(operation: &Operation, nodes: &[(IpAddr, String)]) -> Option<String> {
    let agent = &operation.agent;
    if agent.class != "ocf" || !matches!(agent.kind.as_str(), "IPaddr2" | "IPaddr") {
        return None;
    }
    let ip = operation.parameters.iter().find(|(name, _)| name == "ip")?.1.trim().parse::<IpAddr>().ok()?;
    let (_, node) = nodes.iter().find(|(address, _)| *address == ip)?;
    Some(format!("{ip} is the address of node {node}: choose an unused address for the virtual IP"))
}

#[cfg(test)]
mod tests {
    use executor::Agent;

    use super::*;

    fn end(class: &str, provider: &str, kind: &str, name: &str, ip: &str) -> Option<(i32, String)> {
        let order = xml::Document::parse(&format!(
            "<rsc_op operation='{name}'><primitive id='r' class='c' type='t'/><attributes ip='{ip}'/></rsc_op>"
        ));
        let mut operation = Operation::read(order.unwrap().root_element()).unwrap();
        operation.agent = Agent { class: class.into(), provider: Some(provider.into()), kind: kind.into() };
        let nodes = [("172.31.0.11".parse().unwrap(), "nodo1".to_string())];
        refused(&operation, &nodes).map(|finish| (finish.rc, finish.exit_reason))
    }

    /// A failed stop gets the node fenced.
    #[test]
    fn only_the_start_fails() {
        let end = |name| end("ocf", "heartbeat", "IPaddr", name, "172.31.0.11");
        assert!(end("start").is_some_and(|(rc, _)| rc == 6));
        assert_eq!(end("monitor"), Some((7, String::new())));
        assert_eq!(end("stop"), Some((0, String::new())));
    }

    #[test]
    fn a_node_address_is_refused_as_a_virtual_ip() {
        let end = |name, ip| end("ocf", "heartbeat", "IPaddr2", name, ip);
        assert!(end("start", "172.31.0.11").is_some_and(|(rc, reason)| rc == 6 && reason.contains("nodo1")));
        assert_eq!(end("stop", "172.31.0.11"), Some((0, String::new())));
        assert_eq!(end("start", "172.31.0.100"), None);
    }
}
