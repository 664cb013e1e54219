//! The upstream versions that Relevo reports. Scripts use them to detect the available commands and options.

pub use base::PACEMAKER_VERSION as PACEMAKER;

/// The version of pcs whose commands are provided.
pub const PCS: &str = "0.12.3";

/// The version of crmsh whose language is understood.
pub const CRMSH: &str = "4.4.1";

/// The `--version` output of Pacemaker's tools, including `pacemakerd`.
pub fn pacemaker() -> String {
    format!("Pacemaker {PACEMAKER}\nImplemented by Relevo")
}

/// The two programs that pcs consists of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    Pcs,
    Pcsd,
}

/// The output of `pcs --version` and `pcsd --version`; `full` adds the capabilities line that scripts check.
pub fn pcs(part: Part, full: bool) -> String {
    if full { format!("{PCS}\n{}", capabilities(part).join(" ")) } else { PCS.to_string() }
}

/// A part's supported capabilities under their pcs 0.12 names, sorted. Update `capabilities.txt` when a command or call is
/// added or removed (pcs: `pcsd/capabilities.xml`).
pub fn capabilities(part: Part) -> Vec<&'static str> {
    let own = if part == Part::Pcs { "pcs" } else { "pcsd" };
    let provided = capability_table().filter(|(_, parts, _)| *parts == own || *parts == "both");
    provided.map(|(name, ..)| name).collect()
}

/// All capabilities of pcs, including those that Relevo lacks, each with the first release of pcs that had it.
pub fn upstream_capabilities() -> impl Iterator<Item = (&'static str, &'static str)> {
    capability_table().map(|(name, _, since)| (name, since))
}

fn capability_table() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    let lines = include_str!("capabilities.txt").lines().filter(|line| !line.starts_with('#'));
    lines.filter_map(|line| {
        let mut words = line.split(' ');
        Some((words.next()?, words.next()?, words.next()?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_find_a_version_and_a_line_of_capabilities() {
        let text = pcs(Part::Pcs, true);
        let lines: Vec<&str> = text.lines().collect();
        let [version, words] = lines.as_slice() else { panic!("{text}") };
        // Callers that see a version below 0.10 use the old command syntax.
        let numbers: Vec<u32> = version.split('.').map(|part| part.parse().unwrap()).collect();
        assert!(numbers.as_slice() >= [0, 11, 5].as_slice(), "{version}");
        for name in ["pcmk.resource.create", "node.remote", "node.guest", "pcmk.resource.bundle"] {
            assert!(words.split(' ').any(|word| word == name), "{name}");
        }
        assert!(capabilities(Part::Pcs).is_sorted());
        let daemon = capabilities(Part::Pcsd);
        assert!(
            daemon.contains(&"pcs.rest-api.v2") && !daemon.contains(&"cluster.report"),
            "each part has its own"
        );
    }
}
