//! What `corosync-quorumtool -p -s` prints, as far as it tells whether some nodes can be missed.

const TOOL: &str = "corosync-quorumtool";

/// Votes of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumState {
    pub is_quorate: bool,
    needed: u32,
    device_votes: u32,
    nodes: Vec<Voter>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Voter {
    pub name: String,
    votes: u32,
    /// It is the node that was asked.
    pub is_local: bool,
}

impl QuorumState {
    /// As the engine of this node has it; nothing when it does not run.
    ///
    /// # Errors
    /// Why it cannot be told.
    pub fn here() -> Result<Option<QuorumState>, String> {
        let told = crate::program::output(std::process::Command::new(TOOL).args(["-p", "-s"]));
        let told = told.map_err(|error| format!("{TOOL}: {error}"))?;
        QuorumState::read(&String::from_utf8_lossy(&told.stdout), &String::from_utf8_lossy(&told.stderr))
    }

    fn read(stdout: &str, stderr: &str) -> Result<Option<QuorumState>, String> {
        if [stdout, stderr].iter().any(|text| text.contains("Cannot initialize")) {
            return Ok(None);
        }
        let why = stderr.lines().next().unwrap_or("its answer is not understood");
        QuorumState::parse(stdout).map(Some).ok_or_else(|| format!("{TOOL}: {why}"))
    }

    /// Nothing when the engine does not run, or speaks of something else.
    pub fn parse(text: &str) -> Option<QuorumState> {
        let (head, members) = text.split_once("Membership information")?;
        let value = |wanted: &str| {
            let mut pairs = head.lines().filter_map(|line| line.split_once(':'));
            pairs.find(|(name, _)| name.trim() == wanted).map(|(_, value)| value.trim())
        };
        let is_quorate = value("Quorate")?.eq_ignore_ascii_case("yes");
        let needed = value("Quorum")?.split(' ').next()?.parse().ok()?;
        let (mut device_votes, mut nodes) = (0, Vec::new());
        for line in members.lines() {
            let words: Vec<&str> = line.split_whitespace().collect();
            let (Some(id), Some(votes)) = (number(words.first()), number(words.get(1))) else { continue };
            if id == 0 {
                device_votes += votes;
                continue;
            }
            // Between votes and name are the flags of a quorum device, or nothing.
            let is_local = words.last() == Some(&"(local)");
            let name = words.iter().rev().nth(usize::from(is_local))?;
            nodes.push(Voter { name: (*name).to_string(), votes, is_local });
        }
        (!nodes.is_empty()).then_some(QuorumState { is_quorate, needed, device_votes, nodes })
    }

    pub fn has(&self, name: &str) -> bool {
        self.nodes.iter().any(|node| node.name == name)
    }

    /// Whether the others lose their quorum when these nodes leave. Where nobody stays, nobody loses anything.
    pub fn is_lost_without(&self, is_leaving: impl Fn(&Voter) -> bool) -> bool {
        let staying: Vec<&Voter> = self.nodes.iter().filter(|node| !is_leaving(node)).collect();
        let votes: u32 = staying.iter().map(|node| node.votes).sum();
        self.is_quorate && !staying.is_empty() && votes + self.device_votes < self.needed
    }
}

fn number(word: Option<&&str>) -> Option<u32> {
    word?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const THREE: &str = "Quorum information\n------------------\nDate: now\nNodes: 3\nQuorate:          Yes\n\n\
                         Votequorum information\n----------------------\nExpected votes:   3\nQuorum:           2  \n\
                         Flags:            Quorate \n\nMembership information\n----------------------\n    Nodeid      \
                         Votes    Qdevice Name\n         1          1         NR n1 (local)\n         2          1         \
                         NR n2\n         3          1         NR n3\n";

    #[test]
    fn only_an_engine_that_does_not_run_has_no_quorum_to_lose() {
        assert!(matches!(QuorumState::read("", "Cannot initialize CMAP service\n"), Ok(None)));
        assert!(
            QuorumState::read("", "Unable to get node 1 info\n").is_err_and(|why| why.contains("node 1"))
        );
    }

    #[test]
    fn one_of_three_can_be_missed() {
        let state = QuorumState::parse(THREE).unwrap();
        assert!(!state.is_lost_without(|node| node.is_local));
        assert!(state.is_lost_without(|node| node.name != "n1"));
        assert!(!state.is_lost_without(|_| true), "nobody is left");
        let blocked =
            QuorumState::parse(&THREE.replace("Yes", "No").replace("2  ", "2 Activity blocked")).unwrap();
        assert!(!blocked.is_lost_without(|node| node.is_local), "there is none to lose");
        let with_device =
            QuorumState::parse(&format!("{THREE}         0          1            Qdevice\n")).unwrap();
        assert!(!with_device.is_lost_without(|node| node.name != "n1"));
        assert_eq!(QuorumState::parse("Cannot initialize QUORUM service\n"), None);
    }
}
