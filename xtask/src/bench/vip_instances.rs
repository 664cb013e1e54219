//! One and fifty instances of keepalived.conf that share a check, under keepalived and after the import.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use super::cluster::Cluster;
use super::table::show;
use super::vip::{IDLE_COSTS, PHASE_STEP, add_idle_costs, hosts, start_keepalived};

const COUNTS: [usize; 2] = [1, 50];
const ROUNDS: u32 = 3;
/// The last byte of the first address.
const FIRST: usize = 100;
/// After a move, both products repeat their announcements for some seconds.
const CALMING: Duration = Duration::from_secs(15);
/// Each with the commands that cause and repair it. The power cut is last, because it is not repaired.
const FAULTS: [(&str, Option<[&str; 2]>); 3] = [
    ("the check fails", Some(["touch /run/sick", "rm /run/sick"])),
    ("the interface goes down", Some(["ip link set up0 down", "ip link set up0 up"])),
    ("power cut", None),
];
/// Prints a line when it is ready, and another once nodo2 has served a page at each of the addresses.
const CLIENT: &str = r#"
import socket, sys, time
print("ready", flush=True)
waiting, end = sys.argv[1:], time.monotonic() + 90
while waiting and time.monotonic() < end:
    try:
        with socket.create_connection((waiting[-1], 80), 0.02) as connection:
            connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            if b"nodo2" in connection.recv(4096):
                waiting.pop()
                continue
    except OSError:
        pass
    time.sleep(0.005)
if not waiting:
    print("served", flush=True)
"#;

fn addresses(count: usize) -> Vec<String> {
    (FIRST..FIRST + count).map(|last| format!("172.30.0.{last}")).collect()
}

fn file(addresses: &[String]) -> String {
    let mut text = "global_defs {\n script_user root\n}\n\
                    vrrp_script web {\n script \"/usr/bin/test ! -e /run/sick\"\n timeout 5\n}\n"
        .to_string();
    for (number, ip) in (1..).zip(addresses) {
        text += &format!(
            "vrrp_instance v{number} {{\n interface up0\n virtual_router_id {number}\n @nodo1 priority 150\n\
             virtual_ipaddress {{\n {ip}/24\n }}\n track_script {{\n web\n }}\n}}\n"
        );
    }
    text
}

fn await_on_first(cluster: &Cluster, addresses: &[String]) -> Result<(), String> {
    let held = |node| {
        cluster.must(node, "ip -o addr").map(|text| addresses.iter().filter(|ip| text.contains(*ip)).count())
    };
    cluster
        .until("all addresses are on nodo1", |_| {
            held("nodo1") == Ok(addresses.len()) && held("nodo2") == Ok(0)
        })
        .map(drop)
}

fn set_up(program: &Path, addresses: &[String], is_imported: bool) -> Result<Cluster, String> {
    let cluster = hosts(program)?;
    for node in ["nodo1", "nodo2"] {
        cluster.must(node, &format!("echo '{}' >/run/k.conf; {}", file(addresses), start_keepalived()))?;
    }
    await_on_first(&cluster, addresses)?;

    if is_imported {
        cluster.must(
            "nodo1",
            "relevo vip import /run/k.conf --nodes nodo1.example.com,nodo2.example.com --apply --yes",
        )?;
    }
    Ok(cluster)
}

fn failover_ms(cluster: &Cluster, addresses: &[String], cause: Option<&str>) -> Result<f64, String> {
    let mut words = vec!["python3", "-c", CLIENT];
    words.extend(addresses.iter().map(String::as_str));
    let mut client = cluster
        .lab
        .command("host", &words)
        .stdout(Stdio::piped())
        .spawn()
        .map_err(|error| error.to_string())?;
    let mut lines = BufReader::new(client.stdout.take().ok_or("the client has no output")?).lines();
    lines.next().and_then(Result::ok).ok_or("the client has not started")?;

    let began = std::time::Instant::now();
    match cause {
        Some(line) => drop(cluster.must("nodo1", line)?),
        None => cluster.lab.kill("nodo1").map_err(|error| error.to_string())?,
    }
    let time = lines.next().and_then(Result::ok).map(|_| began.elapsed().as_secs_f64() * 1e3);

    client.wait().map_err(|error| error.to_string())?;
    time.ok_or_else(|| "not all addresses failed over".into())
}

/// Adds one column to the rows of [`FAULTS`] and of [`IDLE_COSTS`].
fn measure(program: &Path, count: usize, is_imported: bool, rows: &mut [String]) -> Result<(), String> {
    let addresses = addresses(count);
    let mut times = FAULTS.map(|_| Vec::new());
    for round in 0..ROUNDS {
        let cluster = set_up(program, &addresses, is_imported)?;
        if round == 0 {
            std::thread::sleep(CALMING);
            add_idle_costs(&cluster, "nodo1", &mut rows[FAULTS.len()..])?;
        }

        for (values, (_, commands)) in times.iter_mut().zip(FAULTS) {
            await_on_first(&cluster, &addresses)?;
            std::thread::sleep(Duration::from_secs(1) + PHASE_STEP * 2 * round);
            values.push(failover_ms(&cluster, &addresses, commands.map(|[cause, _]| cause))?);
            if let Some([_, repair]) = commands {
                cluster.must("nodo1", repair)?;
            }
        }
    }

    for (row, values) in rows.iter_mut().zip(times) {
        row.push_str(&format!(" {} |", show(&values)));
    }
    Ok(())
}

/// Returns the table as Markdown.
pub fn run(program: &Path) -> Result<String, String> {
    let mut rows = FAULTS.map(|(name, _)| format!("| {name}, ms |")).to_vec();
    rows.extend(IDLE_COSTS.map(|name| format!("| idle: {name} |")));

    let mut header = String::new();
    for count in COUNTS {
        for (name, is_imported) in [("Relevo", true), ("keepalived", false)] {
            header += &format!(" {name}, {count} |");
            measure(program, count, is_imported, &mut rows)?;
        }
    }
    Ok(format!(
        "### One and fifty instances ({ROUNDS} rounds)\n\n| |{header}\n|---|---|---|---|---|\n{}\n",
        rows.join("\n")
    ))
}
