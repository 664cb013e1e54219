"""Two nodes with nginx, on which one product manages a virtual IP."""

import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import TypeVar

import clients
import networks
from cases import RELEVO, Case
from live.checks import wait_for
from live.client import CLIENT_HOST
from live.lab import Lab, LabError, enter_network

T = TypeVar("T")

HOLDER, BACKUP = "nodo1", "nodo2"
NODES = [HOLDER, BACKUP]
HANDOVER_S = 20
CHECK = "--check http://localhost/"
COMMAND_TIMEOUT_S = 150
START_TIMEOUT_S = 90
#: After this time, the checks of both nodes have passed and the address has been announced.
SETTLE_S = 6

KEEPALIVED = """global_defs {{
    script_user root
}}
vrrp_script web {{
    script "/usr/bin/curl -sf -m 2 -o /dev/null http://127.0.0.1/"
    interval 1
    timeout 3
}}
vrrp_instance front {{
    interface eth0
    virtual_router_id 7
    priority {priority}
    virtual_ipaddress {{
        {address}/{prefix}
    }}
    track_script {{
        web
    }}
}}
"""
KEEPALIVED_PID = "/run/keepalived.pid"


class Pair:
    def __init__(self, program: Path, case: Case) -> None:
        self.lab = Lab(program, timeout_s=COMMAND_TIMEOUT_S)
        self.case = case
        self.family = networks.FAMILIES[case.family]
        self._network = networks.NETWORKS[case.network]

    def run(self, host: str, script: str) -> str:
        result = self.lab.shell(host, f"set -e; {script}")
        result.checked(f"{host}: {script}")
        return result.output

    def as_client(self, action: Callable[[], T]) -> T:
        """Calls a function in the clients' network namespace, which its threads and processes inherit."""
        init = self.lab.init(CLIENT_HOST)
        if init is None:
            raise LabError("the client's host is off")

        # If its thread cannot enter the namespace, the pool runs nothing.
        namespace = init / self._network.client_namespace
        with ThreadPoolExecutor(1, initializer=enter_network, initargs=(namespace,)) as pool:
            return pool.submit(action).result()

    def set_up(self, watch: str = CHECK, other_ports: Iterable[int] = (), workers: int = 1) -> None:
        """Leaves the address on `HOLDER`. `watch` has the options with which Relevo watches nginx."""
        product = self.case.product
        self.lab.up("--nodes", "2", "--stack", "upstream" if product == "upstream" else "relevo")
        self.run(CLIENT_HOST, networks.client_script(self.family, self._network))

        for name, size in clients.FILES.items():
            self.lab.share(f"www/{name}", bytes(size))
        for node in NODES:
            self._write_boot_script(node, [clients.PORT, *other_ports], workers)
            self.configure(node)
            self.run(node, "systemctl start nginx")

        if product in RELEVO:
            self._start_relevo(watch)
        elif product == "upstream":
            self._start_upstream()
        else:
            self._start_keepalived()

        wait_for(f"a page from {HOLDER}", lambda: self.answering_node() == HOLDER, START_TIMEOUT_S, interval_s=0.5)
        time.sleep(SETTLE_S)

    def _write_boot_script(self, node: str, ports: list[int], workers: int) -> None:
        conf = self.lab.share(f"{node}.nginx", clients.NGINX.format(node=node, root="@SHARED@/www", workers=workers))
        network = networks.node_script(self.family, self._network, node, NODES, ports)
        self.lab.share(f"{node}.boot", f"{network}\nmount -t tmpfs conf /etc/nginx\ncp {conf} /etc/nginx/nginx.conf\n")

    def configure(self, node: str) -> None:
        """Gives a node the settings that a boot loses: those of its network and of nginx."""
        self.run(node, f". {self.lab.shared}/{node}.boot")

    def answering_node(self) -> str | None:
        def ask() -> str | None:
            try:
                with closing(HTTPConnection(self.family.address, clients.PORT, timeout=1)) as connection:
                    connection.request("GET", "/")
                    return connection.getresponse().getheader("X-Node")
            except (OSError, HTTPException):
                return None

        return self.as_client(ask)

    def established(self, port: int) -> int:
        """The number of connections that `HOLDER` has to a port of the address."""
        return int(self.run(HOLDER, f"ss -Htn state established src [{self.family.address}]:{port} | wc -l"))

    def _authenticate(self) -> str:
        """Returns the nodes as pcs takes them."""
        for node in NODES:
            self.run(node, "echo hacluster:secret | chpasswd")

        hosts = " ".join(f"{node} addr={networks.own_address(node)}" for node in NODES)
        command = f"pcs host auth {hosts} -u hacluster -p secret"
        wait_for("pcsd on both nodes", lambda: self.lab.shell(HOLDER, command).ok, START_TIMEOUT_S, interval_s=0.5)
        return hosts

    def _start_relevo(self, watch: str) -> None:
        self._authenticate()
        address = f"{self.family.address}/{self.family.prefix}"
        handover = f"--handover {HANDOVER_S}s" if self.case.product == "handover" else ""
        self.run(HOLDER, f"relevo vip add {address} --nodes {','.join(NODES)} {watch} {handover} --yes")
        self.run(HOLDER, f"relevo vip move vip {HOLDER}")

    def _start_upstream(self) -> None:
        hosts = self._authenticate()
        for command in (
            f"pcs cluster setup pair {hosts} --force --start --wait",
            "pcs property set stonith-enabled=false",
            f"pcs resource create vip IPaddr2 ip={self.family.address} cidr_netmask={self.family.prefix}",
            f"pcs constraint location vip prefers {HOLDER}=100",
        ):
            self.run(HOLDER, command)

    def _start_keepalived(self) -> None:
        for node, priority in ((HOLDER, 150), (BACKUP, 100)):
            text = KEEPALIVED.format(priority=priority, address=self.family.address, prefix=self.family.prefix)
            conf = self.lab.share(f"{node}.keepalived", text, mode=0o644)
            self.run(node, f"keepalived -f {conf} -p {KEEPALIVED_PID} -r /run/vrrp.pid --vrrp")
