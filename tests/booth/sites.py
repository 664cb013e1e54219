"""Two clusters and an arbitrator in a lab, with the faults and observations that the scenarios need."""

import fcntl
import os
import re
import shutil
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
GUIDE = HERE.parents[1] / "docs/how-to/booth.md"
PASSWORD = "change-me"
TICKET = "service"
COMMAND_TIMEOUT_S = 120
WAIT_TIMEOUT_S = 120
POLL_S = 0.25


class CheckError(Exception):
    """A command has failed, or the clusters are not in the expected state."""


@dataclass(frozen=True)
class Site:
    name: str
    nodes: tuple[str, str]
    booth_address: str
    addresses: str


EAST = Site("east", ("nodo1", "nodo2"), "172.31.0.101", "172.31.0.11, 172.31.0.12, 172.31.0.101")
WEST = Site("west", ("nodo3", "nodo4"), "172.31.0.102", "172.31.0.13, 172.31.0.14, 172.31.0.102")
ARBITRATOR = "nodo5"
HOSTS = (*EAST.nodes, *WEST.nodes, ARBITRATOR)


def until(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + WAIT_TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            raise CheckError(f"not within {WAIT_TIMEOUT_S} s: {what}")
        time.sleep(POLL_S)


def require(what: str, is_true: bool) -> None:
    if not is_true:
        raise CheckError(f"expected: {what}")


class Sites:
    """`shared` is a directory that the hosts see under the same path; `boothd` is the program that they run."""

    def __init__(self, program: Path, shared: Path, boothd: Path) -> None:
        self.program, self.shared, self.boothd = program, shared, boothd
        shutil.copy(HERE / "hold.sh", shared)
        for name in ("starts", "overlaps"):
            (shared / name).touch()

    def try_lab(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [self.program, "lab", *words],
            env=os.environ | {"RELEVO_LAB_DIR": str(self.shared / "lab")},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=COMMAND_TIMEOUT_S,
        )

    def lab(self, *words: str) -> str:
        result = self.try_lab(*words)
        if result.returncode != 0:
            raise CheckError(f"relevo lab {' '.join(words)}: exit status {result.returncode}\n{result.stdout}")
        return result.stdout

    def run(self, host: str, line: str) -> str:
        return self.lab("exec", host, "--", "sh", "-c", line)

    def succeeds(self, host: str, line: str) -> bool:
        return self.try_lab("exec", host, "--", "sh", "-c", line).returncode == 0

    def output(self, host: str, line: str) -> str:
        return self.try_lab("exec", host, "--", "sh", "-c", line).stdout

    def follow_guide(self, heading: str) -> str:
        """Runs the commands of one section of the guide, and returns their output."""
        section = GUIDE.read_text().partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
        commands = re.findall(r"^(nodo\d)# (.*)$", section, re.MULTILINE)
        require(f"the guide has commands under '{heading}'", bool(commands))
        return "".join(self.run(host, line) for host, line in commands)

    def prepare(self, host: str) -> None:
        """Installs booth, which a host loses with its power, and waits for pcsd."""
        until(f"pcsd answers on {host}", lambda: self.succeeds(host, "curl -sk https://localhost:2224/healthz"))
        self.run(host, f"cp --remove-destination {self.boothd} /usr/sbin/boothd")

    def create(self) -> None:
        """Creates what the guide requires: two running clusters with fencing, and a fifth host."""
        self.lab("up", "--nodes", str(len(HOSTS)))
        for host in HOSTS:
            self.prepare(host)
            self.run(host, f"echo hacluster:{PASSWORD} | chpasswd")
        for site in (EAST, WEST):
            first, names = site.nodes[0], " ".join(site.nodes)
            self.run(first, f"pcs host auth {names} -u hacluster -p {PASSWORD}")
            self.run(first, f"pcs cluster setup {site.name} {names} --start --wait")
            self.run(first, f"pcs stonith create power fence_lab pcmk_host_list='{names}'")

    def add_lock_holder(self, site: Site) -> None:
        """Adds the service of hold.sh. It depends on the ticket only through the guide's resource."""
        self.run(
            site.nodes[0],
            f"pcs resource create hold ocf:heartbeat:anything binfile={self.shared}/hold.sh --disabled"
            " && pcs constraint order app then hold && pcs constraint colocation add hold with app"
            " && pcs resource enable hold",
        )

    def power_on(self, site: Site) -> None:
        for node in site.nodes:
            self.lab("boot", node)
            self.prepare(node)
        self.run(site.nodes[0], "pcs cluster start --all --wait")

    def isolate(self, site: Site) -> None:
        """Drops the traffic between a site and all other hosts. Its nodes still reach each other."""
        chains = "".join(
            f"chain {hook} {{ type filter hook {hook} priority 0; "
            f"{link} eth0 ip {peer} != {{ {site.addresses} }} drop; }}; "
            for hook, link, peer in (("input", "iifname", "saddr"), ("output", "oifname", "daddr"))
        )
        for node in site.nodes:
            self.run(node, f"nft 'table ip isolation {{ {chains} }}'")

    def reconnect(self, site: Site) -> None:
        for node in site.nodes:
            self.run(node, "nft delete table ip isolation")

    def runs_booth(self, site: Site) -> bool:
        status = self.output(site.nodes[0], "crm_mon -1")
        return re.search(r"booth-booth-service\s.*Started", status) is not None

    def has_ticket(self, site: Site) -> bool:
        """Whether the ticket is granted in the CIB of this site."""
        state = f"//ticket_state[@id='{TICKET}' and @granted='true']"
        return self.succeeds(site.nodes[0], f'cibadmin --query --xpath "{state}"')

    def names_leader(self, site: Site, leader: str) -> bool:
        """Whether the booth daemon of this site says that `leader` has the ticket."""
        return f"leader: {leader}" in self.run(site.nodes[0], f"booth list -s {site.booth_address}")

    def starts(self) -> list[str]:
        """The nodes on which the service has started, in order."""
        return (self.shared / "starts").read_text().split()

    def overlaps(self) -> list[str]:
        """The nodes on which the service has started while it ran elsewhere."""
        return (self.shared / "overlaps").read_text().split()

    def is_running(self) -> bool:
        with (self.shared / "turn").open("a") as turn, (self.shared / "lock").open("a") as lock:
            fcntl.flock(turn, fcntl.LOCK_EX)
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
            return False

    def runs_at(self, site: Site) -> bool:
        return self.is_running() and any(node in site.nodes for node in self.starts()[-1:])

    def describe(self) -> str:
        line = "booth list; crm_mon -1 --inactive --tickets; relevo events | tail -n 20"
        return "".join(f"---- {host}\n{self.output(host, line)}" for host in HOSTS)
