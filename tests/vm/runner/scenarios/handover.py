"""With `--handover`, a rolling reboot of an nginx pair under load loses no request."""

import time
from collections.abc import Sequence

from connections.clients import FILES, NGINX, Clients, Kind, Request
from live.checks import check, wait_for, wait_until

from .. import cluster
from ..bed import Bed, run_on
from ..guest import Cause, Guest
from ..timeouts import CHECK_INTERVAL_S, CHECK_TIMEOUT_S, HANDOVER_S, ROLLING_S, SETTLE_S

IPV4, IPV6 = "10.77.0.100", "fd00:77::100"
WEB_ROOT = "/srv/www"
# A light load, because the guests may be emulated.
PARALLEL_REQUESTS = 4
KEEP_ALIVE_PAUSE_S = 0.2
SHOWN_REQUESTS = 10

IPV6_UNIT = """[Unit]
After=vm-setup.service
Before=corosync.service ssh.service
[Service]
Type=oneshot
ExecStart=ip address add fd00:77::{number}/64 dev eth0 nodad
[Install]
WantedBy=multi-user.target
"""


def prepare(nodes: Sequence[Guest]) -> None:
    """Gives the nodes IPv6 addresses, nginx and SSH logins, all of which start at boot."""
    sizes = "; ".join(f"truncate --size={size} {WEB_ROOT}/{name}" for name, size in FILES.items())
    for node in nodes:
        node.write("/etc/systemd/system/ipv6.service", IPV6_UNIT.format(number=node.address.rpartition(".")[2]))
        node.write("/etc/nginx/nginx.conf", NGINX.format(node=node.name, root=WEB_ROOT, workers=1))
    run_on(nodes, f"mkdir {WEB_ROOT}; {sizes}; systemctl enable --now ipv6 nginx ssh")

    keys = run_on(nodes, "ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; cat /root/.ssh/id_ed25519.pub")
    for node in nodes:
        node.write("/root/.ssh/authorized_keys", "".join(keys))
    # All guests have the host key of the image.
    run_on(nodes, 'echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >/root/.ssh/known_hosts')


def roll(bed: Bed, holder: Guest, backup: Guest) -> None:
    """Runs the command on the backup, so that the address moves twice."""
    begin = bed.note("relevo rolling --reboot")
    # The reboot of its own node may end the command before it has answered.
    result = backup.attempt(f"HOME=/root relevo rolling --reboot --yes --timeout {ROLLING_S}", 2 * ROLLING_S)
    check(holder.resets_since(begin), f"{holder.name} has not rebooted:\n{result.output}")

    backup.wait_for_reset(begin)
    backup.wait_for_boot()
    holder.wait_until("relevo rolling status --json | grep '\"run\": *null'", ROLLING_S)
    for node in (holder, backup):
        causes = [reset.cause for reset in node.resets_since(begin)]
        check(causes == [Cause.REBOOT], f"{node.name} has not rebooted exactly once: {causes}")


def start_load(address: str, holder: Guest) -> Clients:
    clients = Clients(address, PARALLEL_REQUESTS, KEEP_ALIVE_PAUSE_S)
    clients.start_steady_load()
    wait_for(f"an answer from {holder.name} at {address}", lambda: holder.name in clients.first_answer, SETTLE_S)
    return clients


def finish_load(bed: Bed, address: str, clients: Clients, holder: Guest, backup: Guest) -> list[Request]:
    """Returns the requests that were lost or hang."""
    clients.stop()
    wait_until(lambda: all(request.ended for request in clients.requests()), HANDOVER_S)

    requests = clients.requests()
    lost = [request for request in requests if request.is_lost]
    hanging = [request for request in requests if request.ended is None]
    bed.note(f"  {address}: {len(requests)} requests, {len(lost)} lost, {len(hanging)} hang")

    # The clients' clock differs from that of the log.
    offset = time.monotonic() - bed.now()
    for request in lost[:SHOWN_REQUESTS]:
        bed.note(f"    {request.kind} at {(request.ended or request.began) - offset:.1f} s: {request.error}")

    answers = clients.last_answer
    check({request.kind for request in requests} == set(Kind), f"not all kinds of clients have run at {address}")
    check(answers[holder.name] > answers.get(backup.name, 0) > 0, f"{address} has not moved twice")
    return lost + hanging


def roll_under_load(bed: Bed, holder: Guest, backup: Guest, watch: str) -> None:
    bed.note(f"relevo vip add {watch}")
    times = f"--interval {CHECK_INTERVAL_S}s --timeout {CHECK_TIMEOUT_S}s --handover {HANDOVER_S}s"
    holder.run(f"relevo vip add {IPV4}/24 {IPV6}/64 {watch} {times} --yes", ROLLING_S)
    holder.run(f"relevo vip move vip {holder.name}")
    backup.wait_until("HOME=/root relevo rolling --reboot --dry-run")

    loads = {address: start_load(address, holder) for address in (IPV4, IPV6)}
    roll(bed, holder, backup)
    harmed = [finish_load(bed, address, clients, holder, backup) for address, clients in loads.items()]
    check(not any(harmed), "requests were lost or hang")


def run(bed: Bed) -> None:
    nodes = bed.boot("n1", "n2")
    holder, backup = nodes
    bed.note("set up")
    prepare(nodes)
    cluster.set_up(nodes)
    cluster.start(nodes)
    holder.run("pcs property set stonith-enabled=false; pcs cluster enable --all")

    roll_under_load(bed, holder, backup, "--check http://localhost/")

    # From now on the cluster starts nginx.
    run_on(nodes, "systemctl disable nginx")
    roll_under_load(bed, holder, backup, "--service nginx")
