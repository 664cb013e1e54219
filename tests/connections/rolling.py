"""`relevo rolling` reboots both nodes under load. It runs on the backup, so that the address moves twice."""

import json
import os
import subprocess
import time
from collections import Counter
from pathlib import Path

from cases import Outcome
from clients import Clients, Kind
from events import LEAD_S
from live.checks import check, wait_for, wait_until
from live.lab import LabError, read_text
from pair import BACKUP, CHECK, HOLDER, NODES, Pair

TARGET = Path(os.environ.get("CARGO_TARGET_DIR", Path(__file__).resolve().parents[2] / "target"))
STEP_TIMEOUT_S = 180
#: Longer than a download.
FINISH_S = 15

# The systemctl of a lab cannot reboot a host or enable a new unit. This wrapper notes those requests.
SYSTEMCTL = """#!/bin/sh
case "$*" in
reboot) touch /run/reboot-requested ;;
enable*/relevo-rolling.service) ln -s "$2" /root/unit ;;
disable*relevo-rolling.service) rm /root/unit ;;
*) exec /run/relevo/bin/systemctl "$@" ;;
esac
"""
LOGIN = """
chmod 700 /root
mkdir /root/.ssh
cp {shared}/key /root/.ssh/id_ed25519
cp {shared}/key.pub /root/.ssh/authorized_keys
echo "* $(cat {shared}/key.pub)" >/root/.ssh/known_hosts
grep -q ^sshd: /etc/passwd || echo sshd:x:990:65534::/run/sshd:/usr/sbin/nologin >>/etc/passwd
printf '%s\\n' 'HostKey /root/.ssh/id_ed25519' 'PasswordAuthentication no' 'KexAlgorithms curve25519-sha256' \\
    "SetEnv PATH={shared}/bin:$PATH" >/root/sshd_config
usermod --password '*' root
"""


def ssh_server() -> Path | None:
    """The sshd that `cargo xtask test --install` unpacks, or the machine's."""
    return next(filter(Path.exists, [TARGET / "unpacked/usr/sbin/sshd", Path("/usr/sbin/sshd")]), None)


def allow_logins(pair: Pair) -> None:
    server = ssh_server()
    if server is None:
        raise LabError("there is no sshd")

    # A host cannot see a checkout below /root.
    pair.lab.share("sshd", server.read_bytes())
    pair.lab.share("bin/systemctl", SYSTEMCTL)
    pair.run(HOLDER, f"ssh-keygen -q -t ed25519 -N '' -f {pair.lab.shared}/key")
    for node in NODES:
        pair.run(node, LOGIN.format(shared=pair.lab.shared))
        start_ssh_server(pair, node)


def start_ssh_server(pair: Pair, node: str) -> None:
    pair.run(node, f"mkdir -p /run/sshd; {pair.lab.shared}/sshd -f /root/sshd_config -E /var/log/sshd.out")


def wants_reboot(pair: Pair, node: str) -> bool:
    init = pair.lab.init(node)
    return init is not None and (init / "root/run/reboot-requested").exists()


def reboot(pair: Pair, node: str) -> None:
    """Does what systemd would. nginx stops first, because no dependency makes it wait for the cluster."""
    pair.run(node, "systemctl stop nginx pacemaker corosync")
    pair.lab.command("kill", node).checked(f"switching {node} off")
    pair.lab.command("boot", node).checked(f"booting {node}")

    pair.configure(node)
    if pair.case.scenario == "rolling-check":
        pair.run(node, "systemctl start nginx")
    start_ssh_server(pair, node)
    pair.run(node, f"PATH={pair.lab.shared}/bin:$PATH; $(sed -n s/^ExecStart=//p /root/unit) >/var/log/unit.out 2>&1")


def has_finished(pair: Pair) -> bool:
    return json.loads(pair.run(HOLDER, "relevo rolling status --json"))["run"] is None


def roll(pair: Pair) -> None:
    command = f"PATH={pair.lab.shared}/bin:$PATH relevo rolling --reboot --yes >/var/log/rolling.out 2>&1"
    process = pair.lab.spawn(BACKUP, command)

    for node in NODES:
        await_reboot_request(pair, node, process)
        reboot(pair, node)
    wait_for("the end of the run", lambda: has_finished(pair), STEP_TIMEOUT_S, interval_s=1)


def await_reboot_request(pair: Pair, node: str, process: subprocess.Popen[bytes]) -> None:
    wait_until(lambda: wants_reboot(pair, node) or process.poll() is not None, STEP_TIMEOUT_S, interval_s=0.1)
    output = read_text(pair.lab.files(BACKUP) / "log/rolling.out")
    check(wants_reboot(pair, node), f"relevo rolling has not rebooted {node}:\n{output}")


def judge(clients: Clients, began: float) -> Outcome:
    requests = clients.requests()
    for kind in Kind:
        check(any(request.kind == kind for request in requests), f"no {kind} client has run")
    check(clients.last_answer[HOLDER] > clients.last_answer.get(BACKUP, 0) > 0, "the address has not moved twice")

    lost = [request for request in requests if request.is_lost]
    hanging = Counter(request.kind for request in requests if request.ended is None)
    parts = [f"{len(lost)} of {sum(request.kind != Kind.WAITING for request in requests)} requests lost"]
    if lost:
        parts.append(f"the first began at {lost[0].began - began:.1f} s ({lost[0].kind}: {lost[0].error})")
    parts += [f"{kind}: {count} hang" for kind, count in hanging.items()]
    return Outcome(not lost and not hanging, "; ".join(parts), hanging.total(), len(lost))


def measure(pair: Pair) -> Outcome:
    pair.set_up(CHECK if pair.case.scenario == "rolling-check" else "--service nginx")
    allow_logins(pair)

    clients = Clients(pair.family.address)
    pair.as_client(clients.start_steady_load)
    time.sleep(LEAD_S)

    began = time.monotonic()
    roll(pair)

    clients.stop()
    wait_until(lambda: all(request.ended for request in clients.requests()), FINISH_S)
    return judge(clients, began)
