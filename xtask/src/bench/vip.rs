//! A virtual IP in front of nginx on two nodes: what `relevo vip add` sets up, beside keepalived.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use lab::LabOptions;

use super::cluster::Cluster;
use super::table::show;

/// The address is on a second interface, so that its link can fail alone.
const VIP: &str = "172.30.0.100";
const NGINX: &str = "master_process off; pid /run/nginx.pid; error_log stderr; events {} \
                     http { access_log off; server { listen 80; return 200 $hostname; } }";
const KEEPALIVED: &str = "/usr/sbin/keepalived";
/// Prints a line at the first page from nodo1. At the first from nodo2, it prints the longest time without a page. It
/// also does if nodo1 serves at the end, because a monitor can restart nginx before the address moves.
const CLIENT: &str = r#"
import socket, sys, time
end, last, longest = time.monotonic() + 20, 0.0, 0.0
while time.monotonic() < end:
    time.sleep(0.005)
    try:
        with socket.create_connection((sys.argv[1], 80), 0.02) as connection:
            connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            page = connection.recv(4096)
    except OSError:
        continue
    now = time.monotonic()
    if not last and b"nodo1" in page:
        print("ready", flush=True)
        last = now
    elif last and page:
        longest, last = max(longest, now - last), now
        if b"nodo2" in page:
            break
if time.monotonic() - last < 1:
    print(longest * 1000)
"#;

#[derive(Clone, Copy)]
enum Product {
    Relevo { options: &'static str },
    Keepalived { interval_s: &'static str },
}

#[derive(Clone, Copy)]
enum Fault {
    Move,
    Link,
    Service,
    Power,
}

/// Each name ends with the silence after which the standby takes over.
const PRODUCTS: [(&str, Product); 4] = [
    ("Relevo (2.8 s)", Product::Relevo { options: "" }),
    ("keepalived (3.6 s)", Product::Keepalived { interval_s: "1" }),
    ("Relevo, `--fast` (0.225 s)", Product::Relevo { options: "--fast" }),
    ("keepalived, 0.1 s interval (0.36 s)", Product::Keepalived { interval_s: "0.1" }),
];
/// The power cut is last, because it is not repaired.
const FAULTS: [(&str, Fault); 4] = [
    ("planned move", Fault::Move),
    ("the interface of the address goes down", Fault::Link),
    ("nginx is killed", Fault::Service),
    ("power cut", Fault::Power),
];
/// These are measured on a second pair, which has a notify script.
const WITH_SCRIPT: [&str; 2] =
    ["power cut, with a notify script", "a node boots alone, from the start of the services"];
const ROUNDS: u32 = 5;
/// Each round waits this much longer before its faults, which spreads them evenly over timers of 1 s, 100 ms and 50 ms.
pub(super) const PHASE_STEP: Duration = Duration::from_millis(220);

/// Prints the rows of [`IDLE_COSTS`] for one host over 20 s. The processor time includes children that have exited.
const IDLE_METER: &str = r#"
import pathlib, re, time

def totals():
    ticks = wakeups = memory_kb = 0
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            if not re.match(r"\S*(corosync|pacemaker|keepalived|relevo\0(healthcheck|run))", (process / "cmdline").read_text()):
                continue
            ticks += sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[11:15]))
            for status in process.glob("task/*/status"):
                wakeups += int(re.search(r"\nvoluntary_ctxt_switches:\s*(\d+)", status.read_text())[1])
            memory_kb += sum(map(int, re.findall(r"\nPss:\s*(\d+)", (process / "smaps_rollup").read_text())))
        except OSError:
            continue
    packets = re.search(r"eth0:(.*)", pathlib.Path("/proc/net/dev").read_text())[1].split()[9]
    return ticks, wakeups, int(packets), memory_kb

before = totals()
time.sleep(20)
after = totals()
for index in range(3):
    print(f"{(after[index] - before[index]) / 20:.1f}")
print(f"{after[3] / 1024:.1f}")
"#;
pub(super) const IDLE_COSTS: [&str; 4] =
    ["processor, % of a core", "wakeups/s", "packets sent/s", "memory (PSS), MB"];

pub(super) fn add_idle_costs(cluster: &Cluster, host: &str, rows: &mut [String]) -> Result<(), String> {
    let values = cluster.must(host, &format!("python3 - <<'END'{IDLE_METER}END"))?;
    for (row, value) in rows.iter_mut().zip(values.lines()) {
        row.push_str(&format!(" {value} |"));
    }
    Ok(())
}

/// Returns the tables as Markdown.
pub fn run(program: &Path) -> Result<String, String> {
    let mut rows = FAULTS.map(|(name, ..)| format!("| {name} |"));
    let mut script_rows = WITH_SCRIPT.map(|name| format!("| {name} |"));
    let mut idle_rows = IDLE_COSTS.map(|name| format!("| {name} |"));
    for (_, product) in PRODUCTS {
        let mut outages = FAULTS.map(|_| Vec::new());
        for round in 0..ROUNDS {
            let cluster = set_up(program, product, None)?;
            if round == 0 {
                restore(&cluster, product)?;
                add_idle_costs(&cluster, "nodo1", &mut idle_rows)?;
            }
            for (values, (_, fault)) in outages.iter_mut().zip(FAULTS) {
                restore(&cluster, product)?;
                std::thread::sleep(PHASE_STEP * round);
                values.push(outage_ms(&cluster, product, fault)?);
            }
        }
        for (row, values) in
            rows.iter_mut().zip(outages).chain(script_rows.iter_mut().zip(with_script(program, product)?))
        {
            row.push_str(&format!(" {} |", show(&values)));
        }
    }
    let names = PRODUCTS.map(|(name, _)| name).join(" | ");
    Ok(format!(
        "### Longest time without a page ({ROUNDS} rounds)\n\n| ms | {names} |\n|---|---|---|---|---|\n{}\n\n\
         ### Idle cost of the holder, without pcsd\n\n| | {names} |\n|---|---|---|---|---|\n{}\n",
        [&rows[..], &script_rows].concat().join("\n"),
        idle_rows.join("\n")
    ))
}

/// The times of [`WITH_SCRIPT`].
fn with_script(program: &Path, product: Product) -> Result<[Vec<f64>; 2], String> {
    let mut power_cuts = Vec::new();
    let mut boots = Vec::new();
    for round in 0..ROUNDS {
        let cluster = set_up(program, product, Some("/bin/true"))?;
        restore(&cluster, product)?;
        std::thread::sleep(PHASE_STEP * round);
        power_cuts.push(outage_ms(&cluster, product, Fault::Power)?);
        boots.push(lone_boot_ms(&cluster, product)?);
    }
    Ok([power_cuts, boots])
}

/// Restarts nodo2 while nodo1 is off. Its services start by hand, because a lab host boots without `up0`.
fn lone_boot_ms(cluster: &Cluster, product: Product) -> Result<f64, String> {
    let (preparation, start) = match product {
        Product::Relevo { .. } => ("pcs cluster disable", "systemctl start corosync pacemaker".into()),
        Product::Keepalived { .. } => {
            ("cp /run/k.conf /etc", format!("cp /etc/k.conf /run; {}", start_keepalived()))
        }
    };
    cluster.must("nodo2", preparation)?;
    cluster.lab.kill("nodo2").and_then(|()| cluster.lab.boot("nodo2")).map_err(|error| error.to_string())?;
    prepare_host(cluster, "nodo2", 22)?;

    let began = Instant::now();
    cluster.must("nodo2", &start)?;
    let request = format!("curl -sf -m 0.05 --noproxy '*' http://{VIP}/");
    cluster.until("nodo2 serves", |c| c.must("host", &request).is_ok())?;
    Ok(began.elapsed().as_secs_f64() * 1e3)
}

pub(super) fn start_keepalived() -> String {
    format!("test -e /run/k.pid || {KEEPALIVED} -f /run/k.conf -p /run/k.pid -r /run/v.pid --vrrp")
}

/// Two hosts with nginx, and the second interface `up0`.
pub(super) fn hosts(program: &Path) -> Result<Cluster, String> {
    if let Some(missing) = [KEEPALIVED, "/usr/sbin/nginx"].iter().find(|path| !Path::new(path).exists()) {
        return Err(format!("{missing} is not installed"));
    }

    let (cluster, _) = Cluster::authenticated(LabOptions::new(program), 2)?;
    cluster.must("host", "ip addr add 172.30.0.1/24 dev eth0")?;
    prepare_host(&cluster, "nodo1", 21)?;
    prepare_host(&cluster, "nodo2", 22)?;
    Ok(cluster)
}

fn prepare_host(cluster: &Cluster, node: &str, last: u8) -> Result<(), String> {
    let script = format!(
        "set -e; ip link add up0 link eth0 type macvlan mode bridge
         sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.rp_filter=0
         ip addr add 172.30.0.{last}/24 dev up0; ip link set up0 up
         mount -t tmpfs conf /etc/nginx; echo '{NGINX}' >/etc/nginx/nginx.conf; systemctl restart nginx"
    );
    cluster.must(node, &script)?;
    cluster.until("nginx answers", |c| c.must(node, "curl -sf http://127.0.0.1/").is_ok()).map(drop)
}

fn set_up(program: &Path, product: Product, script: Option<&str>) -> Result<Cluster, String> {
    let cluster = hosts(program)?;
    for (node, priority) in [("nodo1", 150), ("nodo2", 100)] {
        if let Product::Keepalived { interval_s } = product {
            let notify = script.map(|path| format!("notify_master {path}")).unwrap_or_default();
            let conf = format!(
                "global_defs {{\n vrrp_version 3\n script_user root\n}}\n\
                 vrrp_script web {{\n script \"/usr/bin/curl -sf -o /dev/null http://127.0.0.1/\"\n interval 1\n}}\n\
                 vrrp_instance v {{\n interface up0\n virtual_router_id 7\n priority {priority}\n advert_int {interval_s}\n\
                 virtual_ipaddress {{\n {VIP}/24\n }}\n track_script {{\n web\n }}\n {notify}\n}}"
            );
            cluster.must(node, &format!("echo '{conf}' >/run/k.conf; {}", start_keepalived()))?;
        }
    }
    if let Product::Relevo { options } = product {
        let notify = script.map(|path| format!("--notify-master {path}")).unwrap_or_default();
        let line = format!(
            "relevo vip add {VIP}/24 --nodes nodo1.example.com,nodo2.example.com --service systemd:nginx \
             --check http://127.0.0.1/ --yes {options} {notify}"
        );
        cluster.must("nodo1", &line)?;
    }
    Ok(cluster)
}

/// Repairs nodo1, and waits until it alone has the address.
fn restore(cluster: &Cluster, product: Product) -> Result<(), String> {
    cluster.must("nodo1", "ip link set up0 up && systemctl start nginx")?;
    match product {
        Product::Relevo { .. } => drop(
            cluster.until("nodo1 is healthy", |c| c.must("nodo1", "relevo vip move vip nodo1").is_ok())?,
        ),
        Product::Keepalived { .. } => drop(cluster.must("nodo1", &start_keepalived())?),
    }
    let has_it = |node| cluster.must(node, "ip -o addr").is_ok_and(|text| text.contains(VIP));
    cluster.until("the address is on nodo1", |_| has_it("nodo1") && !has_it("nodo2")).map(drop)
}

fn outage_ms(cluster: &Cluster, product: Product, fault: Fault) -> Result<f64, String> {
    let mut command = cluster.lab.command("host", &["python3", "-c", CLIENT, VIP]);
    let mut client = command.stdout(Stdio::piped()).spawn().map_err(|error| error.to_string())?;
    let mut lines = BufReader::new(client.stdout.take().ok_or("the client has no output")?).lines();
    lines.next().and_then(Result::ok).ok_or("nodo1 serves no page")?;
    let run = |line| cluster.must("nodo1", line).map(drop);
    match (fault, product) {
        (Fault::Move, Product::Relevo { .. }) => run("relevo vip move vip nodo2"),
        (Fault::Move, Product::Keepalived { .. }) => {
            run("kill $(cat /run/k.pid); timeout 10 sh -c 'while test -e /run/k.pid; do sleep 0.1; done'")
        }
        (Fault::Link, _) => run("ip link set up0 down"),
        (Fault::Service, _) => run("kill -9 $(cat /run/nginx.pid)"),
        (Fault::Power, _) => cluster.lab.kill("nodo1").map_err(|error| error.to_string()),
    }?;
    let outage = lines.next().and_then(|line| line.ok()?.parse().ok());
    client.wait().map_err(|error| error.to_string())?;
    outage.ok_or_else(|| "the address did not fail over".into())
}
