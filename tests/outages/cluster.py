"""Nodes with nginx, on which Relevo and keepalived each manage one address."""

import json
import time
from dataclasses import dataclass
from pathlib import Path

from live.checks import wait_for
from live.client import CLIENT_HOST
from live.lab import Lab, LabError, enter_network
from matrix import AFTERMATH_S, SETTINGS, Setup
from networks import NETWORKS, own_address

HOLDER = "nodo1"
COMMAND_TIMEOUT_S = 180
RETURN_TIMEOUT_S = 30

NGINX = """master_process off; pid /run/nginx.pid; error_log stderr; events {{}}
http {{
    access_log off; keepalive_requests 1000000; keepalive_timeout 600;
    server {{ listen 80; listen [::]:80; return 200 {node}; }}
}}
"""
KEEPALIVED = """global_defs {{
    script_user root
}}
vrrp_instance front {{
    version {version}
    advert_int {interval_s:g}
    state BACKUP
    nopreempt
    interface {interface}
    virtual_router_id 7
    priority {priority}
    virtual_ipaddress {{
        {address}/{prefix}
    }}
    notify {script}
}}
"""
NOTIFY = """#!/bin/sh
echo "$(date +%T) $(hostname) $* $(head -c 200 | head -1)" >>{log}
"""
START_KEEPALIVED = "keepalived -f @SHARED@/$(hostname -s).conf -p /run/k.pid -r /run/v.pid --vrrp"
STOP_KEEPALIVED = "kill $(cat /run/k.pid) && while [ -e /run/k.pid ]; do sleep 0.1; done"


def priority(node: str) -> int:
    return 120 - 10 * int(node[-1])


@dataclass
class Product:
    address: str
    script: Path
    #: The script adds a line to this file for each notification.
    log: Path
    tolerance_s: float = 0

    def messages(self) -> list[str]:
        return self.log.read_text().splitlines()


class Cluster:
    def __init__(self, program: Path, setup: Setup) -> None:
        self.lab = Lab(program, interpreter="bash", timeout_s=COMMAND_TIMEOUT_S)
        self.nodes = [f"nodo{number}" for number in range(1, setup.nodes + 1)]
        self._setting = SETTINGS[setup.setting]
        self._network = NETWORKS[setup.network]
        self.relevo = self._product("relevo", self._network.relevo_address)
        self.keepalived = self._product("keepalived", self._network.keepalived_address)

    def _product(self, name: str, address: str) -> Product:
        log = self.lab.share(f"{name}.log", "", mode=0o666)
        return Product(address, self.lab.share(f"{name}.sh", NOTIFY.format(log=log)), log)

    def run(self, host: str, script: str) -> str:
        result = self.lab.shell(host, script.replace("@SHARED@", str(self.lab.shared)))
        result.checked(f"{host}: {script}")
        return result.output

    def set_up(self) -> None:
        self.lab.up("--nodes", str(len(self.nodes)))
        if self._network.prepare:
            self._network.prepare(self.lab, self.nodes)

        for node in self.nodes:
            conf = self.lab.share(f"{node}.nginx", NGINX.format(node=node))
            self.run(node, f"mount -t tmpfs conf /etc/nginx && cp {conf} /etc/nginx/nginx.conf")
            self.run(node, "systemctl start nginx")

        self._start_keepalived()
        self._start_relevo()

    def _start_keepalived(self) -> None:
        interval_s = self._setting.advert_interval_s
        for node in self.nodes:
            conf = KEEPALIVED.format(
                # Only version 3 has IPv6.
                version=3 if ":" in self.keepalived.address else self._setting.vrrp_version,
                interval_s=interval_s,
                interface=self._network.interface,
                priority=priority(node),
                address=self.keepalived.address,
                prefix=self._network.prefix,
                script=self.keepalived.script,
            )
            self.lab.share(f"{node}.conf", conf, mode=0o644)
            self.run(node, START_KEEPALIVED)

        # The first backup waits for three advertisements, plus a skew that depends on its priority.
        self.keepalived.tolerance_s = (3 + (256 - priority(self.nodes[1])) / 256) * interval_s

    def _start_relevo(self) -> None:
        for node in self.nodes:
            self.run(node, "echo hacluster:secret | chpasswd")
        hosts = " ".join(f"{node} addr={own_address(node)}" for node in self.nodes)
        authenticate = f"pcs host auth {hosts} -u hacluster -p secret"
        wait_for("pcsd on all nodes", lambda: self.lab.shell(HOLDER, authenticate).ok, 30, interval_s=0.5)

        address = f"{self.relevo.address}/{self._network.prefix}"
        self.run(HOLDER, f"relevo vip add {address} --nodes {','.join(self.nodes)} --yes {self._setting.vip_options}")
        self.run(HOLDER, f"relevo notify add script {self.relevo.script} --rate-limit 10000")
        time.sleep(AFTERMATH_S)

        detection = json.loads(self.run(HOLDER, "relevo failover-time --output-as=json"))["detection"]
        self.relevo.tolerance_s = (detection["token_ms"] + detection["consensus_ms"]) / 1000

    def holders(self, product: Product) -> list[str]:
        return [node for node in self.nodes if self.lab.has_address(node, product.address)]

    def return_addresses(self) -> None:
        """Leaves both addresses on the first node alone."""
        if self.holders(self.keepalived) != [HOLDER]:
            # The holder's keepalived restarts too, because it does not use a bridge that has been recreated.
            for node in self.nodes:
                self.run(node, STOP_KEEPALIVED)
            self.run(HOLDER, START_KEEPALIVED)
            self._await_return(self.keepalived)
            for node in self.nodes[1:]:
                self.run(node, START_KEEPALIVED)
            time.sleep(1)

        if self.holders(self.relevo) != [HOLDER]:
            move = f"relevo vip move vip {HOLDER}"
            wait_for(move, lambda: self.lab.shell(HOLDER, move).ok, RETURN_TIMEOUT_S, interval_s=1)

        for product in (self.relevo, self.keepalived):
            self._await_return(product)
            # After a split, keepalived can leave the client or its router with the other node's MAC address.
            self.run(CLIENT_HOST, f"ip neighbour flush to {product.address}")

    def _await_return(self, product: Product) -> None:
        wait_for(f"{product.address} on {HOLDER}", lambda: self.holders(product) == [HOLDER], RETURN_TIMEOUT_S)

    def enter_client_network(self) -> None:
        """Moves the calling thread into the client's network namespace."""
        init = self.lab.init(CLIENT_HOST)
        if init is None:
            raise LabError("the client's host is off")
        enter_network(init / self._network.client_namespace)
