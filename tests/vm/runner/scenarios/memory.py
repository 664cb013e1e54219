"""Corosync locks its memory under systemd. Reports the memory that the daemons of an idle pair use."""

import secrets
import time
from collections.abc import Sequence

from live.checks import check
from live.configuration import section

from .. import cluster
from ..bed import Bed, run_on
from ..guest import Guest
from ..timeouts import HOLD_MS, TOKEN_S

UNITS = ("corosync", "pacemaker", "pcsd")
IDLE_S = 30


def size_mb(node: Guest, unit: str, field: str) -> float:
    """Adds up a field of `smaps_rollup` over the processes of a unit. Upstream's pcsd consists of two units."""
    pids = node.run(f"cat /sys/fs/cgroup/system.slice/{unit}*.service/cgroup.procs").split()
    check(pids, f"{unit} has no processes on {node.name}")

    text = node.run("cat " + " ".join(f"/proc/{pid}/smaps_rollup" for pid in pids))
    return sum(int(line.split()[1]) for line in text.splitlines() if line.startswith(f"{field}:")) / 1024


def start_pair(nodes: Sequence[Guest]) -> None:
    """Starts an encrypted knet pair. Upstream's `pcs cluster setup` has a fixed timeout that emulated guests exceed."""
    encryption = ("crypto_cipher: aes256", "crypto_hash: sha256")
    timeouts = (f"token: {TOKEN_S * 1000}", f"hold: {HOLD_MS}")
    entries = [
        section("node", f"name: {node.name}", f"ring0_addr: {node.name}", f"nodeid: {number}")
        for number, node in enumerate(nodes, 1)
    ]
    configuration = (
        section("totem", "version: 2", "cluster_name: test", "transport: knet", *encryption, *timeouts)
        + section("nodelist", *entries)
        + section("quorum", "provider: corosync_votequorum", "two_node: 1")
    )

    key = secrets.token_hex(128)
    for node in nodes:
        node.write("/etc/corosync/authkey", key)
        node.write("/etc/corosync/corosync.conf", configuration)

    run_on(nodes, "chmod 400 /etc/corosync/authkey; systemctl start corosync pacemaker")
    cluster.wait_online(nodes)


def run(bed: Bed) -> None:
    nodes = bed.boot("n1", "n2")
    bed.note("set up")
    cluster.authenticate(nodes[0], nodes)
    start_pair(nodes)
    nodes[0].run("pcs property set stonith-enabled=false")
    # The long interval keeps agents from running during the measurement.
    nodes[0].run("pcs resource create service ocf:heartbeat:Dummy op monitor interval=1h")
    cluster.wait_idle(nodes[0])
    time.sleep(IDLE_S)

    for node in nodes:
        check(size_mb(node, "corosync", "Locked") > 0, f"Corosync has not locked its memory on {node.name}")
        sizes = {unit: size_mb(node, unit, "Pss") for unit in UNITS}
        parts = ", ".join(f"{unit} {size:.1f}" for unit, size in sizes.items())
        bed.note(f"{node.name} uses {sum(sizes.values()):.1f} MB (PSS): {parts}")
