//! The memory use of all daemons on an idle node.

use std::path::Path;

use lab::Stack;

use super::cluster::Cluster;
use super::table::{Row, Table};

const GROUPS: &[(&str, &[&str])] =
    &[("Corosync", &["corosync"]), ("Pacemaker", &["pacemaker"]), ("pcsd", &["pcsd", "ruby", "python"])];

const TOTAL: &str = "all three, counting each shared page once";
/// Prints the size of the distinct physical pages that the given processes map, in MB.
const DISTINCT_PAGES: &str = r#"
import mmap, os, sys
frames = set()
for pid in sys.argv[1:]:
    pagemap = os.open(f"/proc/{pid}/pagemap", os.O_RDONLY)
    for line in open(f"/proc/{pid}/maps"):
        start, end = (int(word, 16) // mmap.PAGESIZE * 8 for word in line.split()[0].split("-"))
        entries = memoryview(os.pread(pagemap, end - start, start)).cast("Q")
        frames.update(entry % 2**55 for entry in entries if entry >> 63)
assert len(frames) > 1, "the kernel hides page frame numbers"
print(len(frames) * mmap.PAGESIZE / 2**20)
"#;

/// Reads the resident memory on both stacks.
pub fn run(program: &Path) -> Result<Table, String> {
    let ours = measure(program, Stack::Relevo)?;
    let theirs = measure(program, Stack::Upstream)?;
    let rows = GROUPS.iter().map(|(what, _)| *what).chain([TOTAL]).enumerate();
    let rows = rows.map(|(i, what)| Row {
        what: what.into(),
        ours: vec![ours[i]],
        theirs: vec![theirs[i]],
        more_is_better: false,
    });
    Ok(Table { title: "Resident memory of an idle node's daemons".into(), unit: "MB", rows: rows.collect() })
}

fn measure(program: &Path, stack: Stack) -> Result<Vec<f64>, String> {
    let cluster = Cluster::up(program, stack)?;
    cluster.settle()?;
    // Use the full command line, because Relevo is one program with many names.
    let text = cluster.must("nodo1", "ps -e -o rss=,args=")?;
    let mut values: Vec<f64> = GROUPS.iter().map(|(_, names)| total_mb(&text, names)).collect();

    let text = cluster.must("nodo1", "ps -e -o pid=,args=")?;
    let pids: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| first_column(&text, names)).collect();
    let total = cluster.must("nodo1", &format!("python3 -c '{DISTINCT_PAGES}' {}", pids.join(" ")))?;
    values.push(total.trim().parse().map_err(|_| format!("not a size: {total}"))?);
    Ok(values)
}

/// The first column of the lines of `ps` whose command has one of these names.
fn first_column<'a>(text: &'a str, names: &[&str]) -> impl Iterator<Item = &'a str> {
    let of_group = |line: &&str| {
        let program = line.split_whitespace().skip(1).take(2).collect::<Vec<_>>().join(" ");
        names.iter().any(|name| program.contains(name))
    };
    text.lines().filter(of_group).filter_map(|line| line.split_whitespace().next())
}

pub fn total_mb(text: &str, names: &[&str]) -> f64 {
    let kilobytes: f64 = first_column(text, names).filter_map(|word| word.parse::<f64>().ok()).sum();
    kilobytes / 1024.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_summed_by_group() {
        let text =
            " 2048 /usr/sbin/corosync -f\n 1024 /usr/lib/pacemaker/pacemaker-based\n 3072 pacemakerd -f\n";
        assert_eq!(total_mb(text, &["corosync"]), 2.0);
        assert_eq!(total_mb(text, &["pacemaker"]), 4.0);
        assert_eq!(total_mb(text, &["pcsd"]), 0.0);
    }
}
