//! How long commands take on a running cluster and on files, process start included.

use std::path::Path;

use lab::Stack;

use super::cluster::Cluster;
use super::table::{Row, Table};

const ROUNDS: usize = 11;

const COMMANDS: &[&str] = &[
    "pcs status",
    "pcs property config",
    "pcs resource config",
    "crm_mon -1",
    "cibadmin -Q",
    "corosync-quorumtool",
    "pcs resource create D ocf:heartbeat:Dummy",
];

/// The arguments after `pcs -f FILE`.
const ON_FILES: &[&str] = &[
    "resource create ip ocf:heartbeat:IPaddr2 ip=172.31.0.101",
    "resource update r1 ip=172.31.0.102",
    "constraint order r1 then r2",
    "resource delete r1",
    "config",
];

/// The numbers of resources in the files.
const SIZES: [usize; 2] = [3, 1000];

/// Creates a resource to wait for. Dummy creates its state file on start; without a monitor, that is the cluster's last
/// action.
const AWAITED: &str = "pcs resource create W ocf:heartbeat:Dummy state=/run/W.state op monitor enabled=false --disabled \
    && pcs constraint location W prefers nodo1.example.com";

/// A shell expression for the command's start time, in ns.
const SINCE_START: &str = "$a";

/// A command, and what undoes it before the next round.
struct Case {
    what: String,
    command: String,
    undo: String,
    /// A shell expression for the time from which to measure, in ns.
    since: &'static str,
}

fn cases() -> Vec<Case> {
    let live = COMMANDS.iter().map(|command| Case {
        what: format!("`{command}`"),
        command: command.to_string(),
        undo: if command.contains(" create ") { "pcs resource delete D" } else { ":" }.into(),
        since: SINCE_START,
    });
    let waiting = Case {
        what: "`pcs resource enable --wait`, from the start of the resource to the end of the command".into(),
        command: "pcs resource enable W --wait".into(),
        undo: "pcs resource disable W --wait".into(),
        since: "$(date -r /run/W.state +%s%N)",
    };
    let on_files = SIZES.iter().flat_map(|size| {
        ON_FILES.iter().map(move |words| Case {
            what: format!("`pcs -f FILE {words}`, {size} resources"),
            command: format!("pcs -f /run/{size}.xml {words}"),
            undo: format!("cp /run/{size}.first /run/{size}.xml"),
            since: SINCE_START,
        })
    });
    let shown = SIZES.iter().map(|size| Case {
        what: format!("`crm configure show` of a file, {size} resources"),
        command: format!("CIB_file=/run/{size}.xml crm configure show"),
        undo: ":".into(),
        since: SINCE_START,
    });
    live.chain([waiting]).chain(on_files).chain(shown).collect()
}

/// A script that writes a CIB file with `size` virtual IPs, each with the default pcs operations and a constraint.
fn file_of(size: usize) -> String {
    let op = |name: &str, interval: &str| {
        format!("<op id='r$i-{name}' name='{name}' interval='{interval}' timeout='20s'/>")
    };
    let operations = [op("monitor", "10s"), op("start", "0s"), op("stop", "0s")].concat();
    format!(
        r#"{{
echo "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.0' admin_epoch='0' epoch='1' num_updates='0'>"
echo "<configuration><crm_config/><nodes><node id='1' uname='nodo1.example.com'/></nodes><resources>"
for i in $(seq {size}); do
  echo "<primitive id='r$i' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes id='r$i-options'>"
  echo "<nvpair id='r$i-ip' name='ip' value='172.31.$((1 + i / 200)).$((1 + i % 200))'/></instance_attributes>"
  echo "<operations>{operations}</operations></primitive>"
done
echo "</resources><constraints>"
for i in $(seq {size}); do echo "<rsc_location id='l$i' rsc='r$i' node='nodo1.example.com' score='10'/>"; done
echo "</constraints></configuration><status/></cib>"
}} | tee /run/{size}.first > /run/{size}.xml"#
    )
}

/// Runs the commands on both stacks.
pub fn run(program: &Path) -> Result<Table, String> {
    let ours = measure(program, Stack::Relevo)?;
    let theirs = measure(program, Stack::Upstream)?;
    let rows = cases().into_iter().zip(ours.into_iter().zip(theirs));
    let rows = rows
        .map(|(case, (ours, theirs))| Row { what: case.what, ours, theirs, more_is_better: false })
        .collect();
    Ok(Table { title: format!("Commands ({ROUNDS} rounds; whole process)"), unit: "ms", rows })
}

fn measure(program: &Path, stack: Stack) -> Result<Vec<Vec<f64>>, String> {
    let cluster = Cluster::up(program, stack)?;
    for size in SIZES {
        cluster.must("nodo1", &file_of(size))?;
    }
    cluster.must("nodo1", AWAITED)?;
    cluster.settle()?;
    // The shell starts a program to read the clock; that overhead is subtracted from each result.
    let clock = median(time(&cluster, ":", ":", SINCE_START)?);
    let of = |case: &Case| {
        let times = time(&cluster, &case.command, &case.undo, case.since)?;
        Ok(times.into_iter().map(|ms| (ms - clock).max(0.0)).collect())
    };
    cases().iter().map(of).collect()
}

/// The median of these times; 0 if there are none.
fn median(mut times: Vec<f64>) -> f64 {
    times.sort_by(f64::total_cmp);
    times.get(times.len() / 2).copied().unwrap_or_default()
}

/// Measures inside the host, so that the cost of entering it is excluded.
fn time(cluster: &Cluster, command: &str, undo: &str, since: &str) -> Result<Vec<f64>, String> {
    let script = format!(
        "i=0; while [ $i -lt {ROUNDS} ]; do a=$(date +%s%N); {command} >/dev/null; s=$?; b=$(date +%s%N); \
         [ $s -eq 0 ] || exit 1; echo $((b - {since})); {undo} >/dev/null 2>&1 || exit 1; i=$((i + 1)); done"
    );
    let text = cluster.must("nodo1", &script)?;
    let times: Vec<f64> =
        text.lines().filter_map(|line| line.parse::<f64>().ok()).map(|ns| ns / 1e6).collect();
    if times.len() == ROUNDS {
        Ok(times)
    } else {
        Err(format!("{command}: {} of {ROUNDS} rounds", times.len()))
    }
}
