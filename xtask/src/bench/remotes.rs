//! Three cluster nodes with many remote nodes: the time to start everything, recovery from the loss of a cluster node, and
//! memory.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use lab::{LabOptions, Stack};

use super::cluster::Cluster;
use super::table::{Row, Table};
use crate::run::{command, target};

const REMOTES: u8 = 100;
const RESOURCES_EACH: usize = 5;
const NODES: [&str; 3] = ["nodo1", "nodo2", "nodo3"];
const LIMIT: Duration = Duration::from_secs(1_800);
/// Port 3121 as the kernel lists it, followed by the state "established".
const CONNECTED: &str = ":0C31 01 ";

const ROWS: [&str; 4] = [
    "from configuration until all resources run (s)",
    "from the loss of a cluster node until the cluster is idle again (s)",
    "resident memory of one pacemaker-remoted (MB)",
    "resident memory of Pacemaker on the DC (MB)",
];

/// Measures both stacks.
pub fn run(program: &Path) -> Result<Table, String> {
    let ours = measure(LabOptions::new(program))?;
    eprintln!("Relevo: {ours:.1?}");
    let remoted = Some(upstream_remoted()?);
    let theirs = measure(LabOptions { stack: Stack::Upstream, remoted, ..LabOptions::new(program) })?;
    let row = |(at, what): (usize, &str)| Row {
        what: what.into(),
        ours: vec![ours[at]],
        theirs: vec![theirs[at]],
        more_is_better: false,
    };
    Ok(Table {
        title: format!(
            "{} cluster nodes and {REMOTES} remote nodes with {RESOURCES_EACH} resources each",
            NODES.len()
        ),
        unit: "measurement",
        rows: ROWS.into_iter().enumerate().map(row).collect(),
    })
}

/// Debian's package cannot be installed beside `pacemaker`, so it is only unpacked.
fn upstream_remoted() -> Result<PathBuf, String> {
    let dir = target().join("pacemaker-remote");
    let script = r#"rm -rf "$0" && mkdir "$0" && cd "$0" && apt-get -qq download pacemaker-remote && dpkg -x ./*.deb ."#;
    command("sh", &["-c", script, &dir.to_string_lossy()])?;
    Ok(dir.join("usr/sbin/pacemaker-remoted"))
}

/// Each resource is probed only on its own node, as is usual at this size, and has its state file in `states`.
fn configuration(states: &Path) -> String {
    let (mut resources, mut constraints) = (String::new(), String::new());
    let monitor = |id: &str| {
        format!(
            "<operations><op id='{id}-monitor' name='monitor' interval='60s' timeout='60s'/></operations>"
        )
    };
    for node in (1..=REMOTES).map(|n| format!("remote{n}")) {
        let _ = write!(
            resources,
            "<primitive id='{node}' class='ocf' provider='pacemaker' type='remote'>{}</primitive>",
            monitor(&node)
        );
        for id in (1..=RESOURCES_EACH).map(|n| format!("{node}-app{n}")) {
            let _ = write!(
                resources,
                "<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'><instance_attributes id='{id}-p'>\
                 <nvpair id='{id}-state' name='state' value='{}'/></instance_attributes>{}</primitive>",
                states.join(&id).display(),
                monitor(&id)
            );
            let _ = write!(
                constraints,
                "<rsc_location id='{id}-l' rsc='{id}' node='{node}' score='100' resource-discovery='exclusive'/>"
            );
        }
    }
    format!(
        "<configuration><resources>{resources}</resources><constraints>{constraints}</constraints></configuration>"
    )
}

fn measure(options: LabOptions) -> Result<[f64; 4], String> {
    let cluster = Cluster::formed(LabOptions { nodes: 3, remotes: REMOTES, ..options }, 3)?;
    let (states, file) = (cluster.lab.dir().join("states"), cluster.lab.dir().join("configuration.xml"));
    std::fs::create_dir(&states)
        .and_then(|()| std::fs::write(&file, configuration(&states)))
        .map_err(|error| error.to_string())?;
    cluster.must("nodo1", "pcs stonith create plugs fence_lab && pcs property set stonith-action=off")?;
    cluster.must("nodo1", "pcs resource defaults update resource-stickiness=100")?;
    let key = cluster.must("nodo1", "base64 -w0 /etc/pacemaker/authkey")?;
    for host in (1..=REMOTES).map(|n| format!("remote{n}")) {
        cluster.must(&host, &format!(
            "echo {key} | base64 -d > /etc/pacemaker/authkey; systemctl stop pcsd; systemctl start pacemaker_remote; \
             timeout 120 sh -c 'until grep -q :0C31 /proc/net/tcp*; do sleep 0.1; done'"
        ))?;
    }
    let dc = cluster.must("nodo1", "crmadmin -qD")?.trim().to_string();
    let is_idle = || cluster.says(&format!("crmadmin -S {dc}"), "S_IDLE");

    let begin = Instant::now();
    cluster
        .must("nodo1", &format!("cibadmin --modify --allow-create -o configuration -x {}", file.display()))?;
    let count = || std::fs::read_dir(&states).map_or(0, Iterator::count);
    let started_s = seconds_until(begin, || count() == usize::from(REMOTES) * RESOURCES_EACH)?;
    cluster.lab.settle(&NODES, LIMIT).map_err(|error| error.to_string())?;
    let dc_host = dc.split('.').next().unwrap_or_default();
    let memory = |host| cluster.must(host, "ps -e -o rss=,args=").map(|text| pacemaker_mb(&text));
    let (remoted_mb, dc_mb) = (memory("remote1")?, memory(dc_host)?);

    let lost = NODES.into_iter().rfind(|node| *node != dc_host).unwrap_or_default();
    let connections = |node| {
        let table = cluster
            .lab
            .pid(node)
            .ok()
            .and_then(|pid| std::fs::read_to_string(format!("/proc/{pid}/net/tcp")).ok());
        table.unwrap_or_default().matches(CONNECTED).count()
    };
    let begin = Instant::now();
    cluster.lab.kill(lost).map_err(|error| error.to_string())?;
    let held = || NODES.into_iter().filter(|node| *node != lost).map(connections).sum::<usize>();
    let recovered_s = seconds_until(begin, || held() == usize::from(REMOTES) && is_idle())?;
    Ok([started_s, recovered_s, remoted_mb, dc_mb])
}

fn seconds_until(begin: Instant, holds: impl Fn() -> bool) -> Result<f64, String> {
    while !holds() {
        if begin.elapsed() > LIMIT {
            return Err(format!("the cluster has not settled after {} s", LIMIT.as_secs()));
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    Ok(begin.elapsed().as_secs_f64())
}

/// Adds up the sizes of Pacemaker's processes in the output of `ps -o rss=,args=`.
fn pacemaker_mb(text: &str) -> f64 {
    // Relevo is one program with many names, so the name can also be the first argument.
    let is_pacemaker = |line: &&str| line.split_whitespace().take(3).any(|word| word.contains("pacemaker"));
    let sizes_kb = text
        .lines()
        .filter(is_pacemaker)
        .filter_map(|line| line.split_whitespace().next()?.parse::<f64>().ok());
    sizes_kb.sum::<f64>() / 1024.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pacemaker_is_counted() {
        let text =
            " 2048 /usr/sbin/corosync -f\n 1024 /usr/lib/pacemaker/pacemaker-based\n 3072 pacemakerd -f\n";
        assert_eq!(pacemaker_mb(text), 4.0);
    }
}
