"""The mode in which the cluster has only an address of `relevo vip`, to which clients hold idle connections."""

import os
import select
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from random import Random

from live.checks import wait_until
from live.client import CLIENT_HOST
from live.lab import LabError

from .cluster import Cluster
from .configuration import FENCING_DELAY_S, VIP, Setup, Topology, address
from .faults import KINDS
from .judge import STABLE_S, START_TIMEOUT_S, Judge, Outcome, Verdict
from .plan import Plan, Step

PORT = 7000
CHECK = "test -e /run/serving -a ! -e /run/sick"
# Answers each byte with the host's name, and never closes a connection by itself.
SERVER = f"""
import pathlib, socket, socketserver

class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        while self.request.recv(1):
            self.request.sendall(socket.gethostname().partition(".")[0].encode())

class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True

server = Server(("", {PORT}), Handler)
pathlib.Path("/run/serving").touch()
server.serve_forever()
"""
CONNECTIONS = 8
ANSWER_S = 10
# The holder has reported a connection of this age to the other nodes.
REPORTED_S = 3

# The kinds of steps, with their arguments if those differ.
STEPS: dict[str, tuple[str, ...]] = {
    **dict.fromkeys(("host", "loss", "service", "sick"), ()),
    "partition": ("both",),
    "kill": ("controld", "corosync", "pacemakerd"),
    "crash": ("vip",),
}


def choices(setup: Setup) -> list[str]:
    return [*STEPS, "edit" if setup.topology == Topology.FILE else "standby"]


def random_plan(random: Random, _setup: Setup, allowed: list[str]) -> Plan:
    """One fault, because a second one could take away the node that knows the connections."""
    name = random.choice(allowed)
    arguments = random.choice(STEPS.get(name) or KINDS[name].arguments)
    return [Step(0, random.choice(KINDS[name].durations), name, random.choice(("app", "app", "idle")), arguments)]


class VipCluster(Cluster):
    """It is set up as the guides describe: with commands, or with one file on each host."""

    def _create(self) -> None:
        self.lab.up("--nodes", str(self.setup.node_count))
        self.lab.share("server.py", SERVER)
        self._watch()
        if self.setup.topology == Topology.FILE:
            self._create_from_file()
        else:
            self._create_with_commands()

    def _after_boot(self, host: str) -> bool:
        return self.on(host, f"setsid python3 {self.lab.shared}/server.py &>/dev/null &").ok

    def _create_from_file(self) -> None:
        nodes = "".join(f'{node} = "{address(node)}"\n' for node in self.setup.nodes)
        text = f'key-file = "key"\n[nodes]\n{nodes}[vip.vip]\naddresses = "{VIP}"\ncheck = "{CHECK}"\n'
        key = os.urandom(32).hex()
        for node in self.setup.nodes:
            files = f"mkdir -p /etc/relevo; cd /etc/relevo; umask 77; echo {key} >key; echo '{text}' >relevo.toml"
            self._prepare(node, f"{files}; systemctl enable relevo; systemctl start relevo")

    def _create_with_commands(self) -> None:
        nodes = self.setup.nodes
        for node in nodes:
            self._prepare(node, "echo hacluster:soak | chpasswd")

        hosts = " ".join(f"{node} addr={address(node)}" for node in nodes)
        if not wait_until(lambda: self.on(nodes[0], f"pcs host auth {hosts} -u hacluster -p soak").ok, 60):
            raise LabError("pcsd does not answer")

        self._prepare(nodes[0], f"pcs cluster setup soak {hosts} --force --enable --start --wait")
        if self.setup.has_fencing:
            delay = f"pcmk_delay_base={nodes[0]}:{FENCING_DELAY_S}s"
            self._prepare(nodes[0], f"pcs stonith create power fence_lab pcmk_host_list='{' '.join(nodes)}' {delay}")
        else:
            self._prepare(nodes[0], "pcs property set stonith-enabled=false")
        self._prepare(nodes[0], f"relevo vip add {VIP}/16 --check '{CHECK}' --yes")


def ask(connection: socket.socket) -> str | None:
    """The host that answers, or None if the connection has been reset. A timeout is an exception."""
    try:
        connection.sendall(b"?")
        return connection.recv(100).decode() or None
    except ConnectionError:
        return None


class VipJudge(Judge):
    def await_start(self) -> Outcome:
        outcome = Outcome()
        self._await_address(outcome, START_TIMEOUT_S)
        self._first_sizes = self._sizes()
        self._judge_logs(outcome)
        return outcome

    def play(self, plan: Plan) -> Outcome:
        outcome = Outcome()
        # A socket belongs to the network of the thread that creates it.
        with ThreadPoolExecutor(1, initializer=self._cluster.lab.enter_network, initargs=(CLIENT_HOST,)) as pool:
            pool.submit(self._play_as_client, plan, outcome).result()

        outcome.add(Verdict.GROWTH, self._growth())
        self._judge_logs(outcome)
        return outcome

    def _play_as_client(self, plan: Plan, outcome: Outcome) -> None:
        roles = self._roles()
        with ExitStack() as stack:
            try:
                connections = [
                    stack.enter_context(socket.create_connection((VIP, PORT), ANSWER_S)) for _ in range(CONNECTIONS)
                ]
                if (answers := set(map(ask, connections))) != {roles["app"]}:
                    outcome.add(Verdict.UNSERVED, f"{roles['app']} has the address, but {answers} answered")
                    return

                boot = self._cluster.lab.init(roles["app"])
                time.sleep(REPORTED_S)
                self._apply(plan, roles, outcome)
                self._cluster.ledger.note("faults ended")
                self._await_address(outcome, self._patience_s)

                if not outcome.verdicts:
                    has_stayed = self._roles()["app"] == roles["app"] and self._cluster.lab.init(roles["app"]) == boot
                    outcome.add(Verdict.UNSERVED, self._waiting_clients(connections, has_stayed))
            except OSError as error:
                outcome.add(Verdict.UNSERVED, f"a client got no answer: {error}")

    def _waiting_clients(self, connections: list[socket.socket], has_stayed: bool) -> str | None:
        """A client whose server has gone must learn that without sending anything."""
        if has_stayed:
            answered = sum(ask(connection) is not None for connection in connections)
            self._cluster.ledger.note(f"{answered} connections have survived")
            return None

        def waiting() -> int:
            ended, _, _ = select.select(connections, [], [], 0)
            return len(connections) - len(ended)

        if wait_until(lambda: not waiting(), self._patience_s):
            return None
        return f"{waiting()} connections to the former holder were not reset"

    def _roles(self) -> dict[str, str]:
        nodes = self._cluster.setup.nodes
        holder = (self._cluster.holders("vip") or nodes)[0]
        other = [node for node in nodes if node != holder][-1]
        return super()._roles() | {"app": holder, "primary": holder, "idle": other}

    def _await_address(self, outcome: Outcome, timeout_s: float) -> None:
        cluster = self._cluster
        nodes = cluster.setup.nodes

        def defect() -> str | None:
            self._start_awaited_node(outcome)
            if len(holders := cluster.holders("vip")) != 1:
                return f"the address is on {holders}"
            for node in nodes:
                listing = cluster.on(node, "relevo vip").text
                if listing.count(": healthy") != len(nodes):
                    return f"{node} shows: {' '.join(listing.split())}"
            return cluster.lab.unrest(nodes)

        complaint, waited_s = self._await(defect, [], STABLE_S, timeout_s)
        outcome.recovery_s += waited_s
        outcome.add(Verdict.DEGRADED if len(cluster.holders("vip")) == 1 else Verdict.OUTAGE, complaint)
