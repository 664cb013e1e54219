//! Recognises the clients that an agent has started, whichever tool they are.

use std::fs;

/// Every agent has the first variable, and passes it on to the programs that it runs. DRBD's handlers have the second, and
/// the primary's I/O is suspended while they wait.
const AGENT_VARIABLES: [&[u8]; 2] = [b"PCMK_service=", b"DRBD_RESOURCE="];
/// The most ancestors of a client that are examined.
const ANCESTORS_MAX: usize = 64;

/// Whether a process works for a resource, fence or alert agent.
///
/// Its ancestry shows that even if `su` or `sudo` has reset the environment. Its environment shows it even if it runs in the
/// background, or an earlier daemon started the agent.
pub fn is_agent(pid: u32) -> bool {
    descends_from(pid, std::process::id()) || has_agent_environment(pid)
}

fn descends_from(pid: u32, ancestor: u32) -> bool {
    let ancestors = std::iter::successors(parent_of(pid), |pid| parent_of(*pid));
    ancestors.take(ANCESTORS_MAX).any(|pid| pid == ancestor)
}

fn parent_of(pid: u32) -> Option<u32> {
    let status = fs::read(format!("/proc/{pid}/status")).ok()?;
    String::from_utf8_lossy(&status).lines().find_map(|line| line.strip_prefix("PPid:"))?.trim().parse().ok()
}

fn has_agent_environment(pid: u32) -> bool {
    let is_mark = |entry: &[u8]| AGENT_VARIABLES.iter().any(|variable| entry.starts_with(variable));
    fs::read(format!("/proc/{pid}/environ")).is_ok_and(|all| all.split(|byte| *byte == 0).any(is_mark))
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader};
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn a_tool_is_recognised_by_its_ancestry_or_its_environment() {
        for (prefix, has_variable) in
            [("env -i", false), ("PCMK_service=pacemaker-execd", true), ("DRBD_RESOURCE=r0", true)]
        {
            let script = format!("{prefix} /bin/sh -c 'echo $$; read line'; true");
            let mut shell = Command::new("/bin/sh");
            let mut agent =
                shell.args(["-c", &script]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
            let line = BufReader::new(agent.stdout.take().unwrap()).lines().next().unwrap().unwrap();
            let tool = line.parse().unwrap();

            assert!(is_agent(tool));
            assert_eq!(has_agent_environment(tool), has_variable);
            agent.wait().unwrap();
        }
        assert!(!is_agent(std::process::id()));
    }
}
