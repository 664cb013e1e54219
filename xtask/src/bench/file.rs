//! Three hosts that are configured by a file and started in no order: `relevo run` beside keepalived, with the same steps.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use lab::LabOptions;
use live::Hosts;

use super::cluster::Cluster;
use super::table::show;
use super::vip::{IDLE_COSTS, PHASE_STEP, add_idle_costs, start_keepalived};

const HOSTS: [&str; 3] = ["nodo1", "nodo2", "nodo3"];
const VIP: &str = "172.31.0.100";
const CHECK: &str = "/usr/bin/test ! -e /run/sick";
const ROUNDS: u32 = 3;
/// How long the client watches after a step. Both products have reacted by then.
const AFTERMATH: Duration = Duration::from_secs(7);
/// Prints a line when it is ready, and the longest time without an answer when its input ends. A refusal is an answer.
const CLIENT: &str = r#"
import select, socket, sys, time
print("ready", flush=True)
last, longest = time.monotonic(), 0.0
while not select.select([sys.stdin], [], [], 0.005)[0]:
    try:
        socket.create_connection((sys.argv[1], 9), 0.02).close()
    except ConnectionRefusedError:
        longest, last = max(longest, time.monotonic() - last), time.monotonic()
    except OSError:
        pass
print(max(longest, time.monotonic() - last) * 1000)
"#;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Product {
    Relevo,
    Keepalived,
}

#[derive(Clone, Copy)]
enum Step {
    StartFirst,
    StartOthers,
    AddAddress,
    ChangeKey,
    RestartStandby,
    RestartHolder,
    ReinstallHolder,
    StopAll,
    StartAlone,
}

/// Each step begins where the last one has ended.
const STEPS: [(&str, Step); 9] = [
    ("the first host starts", Step::StartFirst),
    ("the others start", Step::StartOthers),
    ("an address is added, and all reload", Step::AddAddress),
    ("the key changes, and all reload", Step::ChangeKey),
    ("a standby restarts", Step::RestartStandby),
    ("the holder restarts", Step::RestartHolder),
    ("the holder is reinstalled", Step::ReinstallHolder),
    ("the holder stops twice, so that one host remains", Step::StopAll),
    ("that host stops, and another starts", Step::StartAlone),
];

struct Site {
    cluster: Cluster,
    product: Product,
    key: u32,
    addresses: Vec<&'static str>,
}

impl Site {
    fn write(&self, host: &str) -> Result<(), String> {
        let Site { key, addresses, .. } = self;
        let line = match self.product {
            Product::Relevo => format!(
                "mkdir -p /etc/relevo; echo {key:040} >/etc/relevo/key; echo 'key-file = \"key\"\n\
                 nodes = {{ nodo1 = \"172.31.0.11\", nodo2 = \"172.31.0.12\", nodo3 = \"172.31.0.13\" }}\n\
                 vip.web = {{ addresses = {addresses:?}, check = \"{CHECK}\" }}' >/etc/relevo/relevo.toml"
            ),
            Product::Keepalived => format!(
                "echo 'global_defs {{\n script_user root\n}}\nvrrp_script web {{\n script \"{CHECK}\"\n}}\n\
                 vrrp_instance v {{\n interface eth0\n virtual_router_id 7\n nopreempt\n\
                 authentication {{\n auth_type PASS\n auth_pass {key}\n }}\n virtual_ipaddress {{\n {VIP}\n }}\n\
                 virtual_ipaddress_excluded {{\n {}\n }}\n track_script {{\n web\n }}\n}}' >/run/k.conf",
                addresses[1..].join("\n")
            ),
        };
        self.cluster.must(host, &line).map(drop)
    }

    fn run(&self, host: &str, ours: &str, theirs: &str) -> Result<(), String> {
        self.cluster.must(host, if self.product == Product::Relevo { ours } else { theirs }).map(drop)
    }

    fn start(&self, host: &str) -> Result<(), String> {
        self.write(host)?;
        self.run(host, "systemctl start relevo", &start_keepalived())
    }

    fn stop(&self, host: &str) -> Result<(), String> {
        let theirs =
            "kill $(cat /run/k.pid); timeout 10 sh -c 'while test -e /run/k.pid; do sleep 0.05; done'";
        self.run(host, "systemctl stop relevo", theirs)
    }

    fn reload_all(&self) -> Result<(), String> {
        for host in HOSTS {
            self.write(host)?;
            self.run(host, "systemctl reload relevo", "kill -HUP $(cat /run/k.pid)")?;
        }
        Ok(())
    }

    fn holder(&self) -> Result<&'static str, String> {
        match Vec::from_iter(HOSTS.into_iter().filter(|host| self.cluster.lab.has_address(host)))[..] {
            [holder] => Ok(holder),
            ref holders => Err(format!("the address is not on one host, but on {holders:?}")),
        }
    }

    fn standby(&self) -> Result<&'static str, String> {
        Ok(if self.holder()? == HOSTS[0] { HOSTS[1] } else { HOSTS[0] })
    }

    fn take(&mut self, step: Step) -> Result<(), String> {
        match step {
            Step::StartFirst => self.start(HOSTS[1]),
            Step::StartOthers => self.start(HOSTS[2]).and_then(|()| self.start(HOSTS[0])),
            Step::AddAddress => {
                self.addresses.push("172.31.0.101");
                self.reload_all()
            }
            Step::ChangeKey => {
                self.key += 1;
                self.reload_all()
            }
            Step::RestartStandby => self.replace(self.standby()?, self.standby()?),
            Step::RestartHolder => self.replace(self.holder()?, self.holder()?),
            Step::ReinstallHolder => {
                let host = self.holder()?;
                self.stop(host)?;
                self.cluster.must(host, "rm -rf /etc/corosync/* /var/lib/corosync/* /var/lib/pacemaker/*")?;
                self.start(host)
            }
            Step::StopAll => {
                self.stop(self.holder()?)?;
                std::thread::sleep(AFTERMATH);
                self.stop(self.holder()?)
            }
            Step::StartAlone => self.replace(self.holder()?, self.standby()?),
        }
    }

    fn replace(&self, stopping: &str, starting: &str) -> Result<(), String> {
        self.stop(stopping)?;
        self.start(starting)
    }

    fn gap_ms(&mut self, step: Step) -> Result<f64, String> {
        let mut command = self.cluster.lab.command("host", &["python3", "-c", CLIENT, VIP]);
        let mut client = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .map_err(|error| error.to_string())?;
        let mut lines = BufReader::new(client.stdout.take().ok_or("the client has no output")?).lines();
        lines.next().and_then(Result::ok).ok_or("the client has not started")?;

        let outcome = self.take(step);
        std::thread::sleep(AFTERMATH);
        client.wait().map_err(|error| error.to_string())?;
        outcome?;

        self.holder()?;
        lines.next().and_then(|line| line.ok()?.parse().ok()).ok_or_else(|| "the client has no result".into())
    }
}

/// Returns the table as Markdown.
pub fn run(program: &Path) -> Result<String, String> {
    let mut rows = STEPS.map(|(name, _)| format!("| {name}, ms |"));
    let mut idle_rows = IDLE_COSTS.map(|name| format!("| idle: {name} |"));

    for product in [Product::Relevo, Product::Keepalived] {
        let mut gaps = STEPS.map(|_| Vec::new());
        for round in 0..ROUNDS {
            let lab = Hosts::up("bench", LabOptions { nodes: 3, ..LabOptions::new(program) })?;
            let mut site = Site { cluster: Cluster { lab }, product, key: 1, addresses: vec![VIP] };

            for (values, (_, step)) in gaps.iter_mut().zip(STEPS) {
                std::thread::sleep(PHASE_STEP * round);
                values.push(site.gap_ms(step)?);
                if round == 0 && matches!(step, Step::StartOthers) {
                    add_idle_costs(&site.cluster, site.holder()?, &mut idle_rows)?;
                }
            }
        }

        for (row, values) in rows.iter_mut().zip(gaps) {
            row.push_str(&format!(" {} |", show(&values)));
        }
    }
    Ok(format!(
        "### Three hosts with a file ({ROUNDS} rounds)\n\n| | Relevo | keepalived |\n|---|---|---|\n{}\n",
        [&rows[..], &idle_rows].concat().join("\n")
    ))
}
