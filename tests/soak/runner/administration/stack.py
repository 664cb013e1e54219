"""The cluster of one stack, whose nodes are started only by the administrator."""

import os
from collections import Counter
from collections.abc import Iterable
from pathlib import Path
from xml.etree.ElementTree import Element

from live.bed import Bed
from live.checks import ScenarioError, wait_until

from .configuration import HOSTS, SERVICES

# The limit for a command, and for a cluster to come to rest.
PATIENCE_S = 60


class Stack(Bed):
    def __init__(self, program: Path, name: str) -> None:
        super().__init__(program, HOSTS)
        self.name = name
        # The hosts on which the cluster should run, each with its boot.
        self.running: dict[str, Path | None] = {}
        # The CIB when the cluster was last at rest.
        self.cib = Element("cib")

    def _create(self) -> None:
        self.lab.up("--nodes", str(len(HOSTS)), "--stack", self.name)
        self.lab.command("strip", "strip-a", "pause=300")
        self._install_agent()
        for host in HOSTS:
            self._prepare(host, "systemctl disable pcsd")
            self.lab.command("kill", host)

        key = os.urandom(256)
        for host in HOSTS:
            file = self.lab.files(host) / "etc/corosync/authkey"
            file.write_bytes(key)
            file.chmod(0o400)
            self.lab.command("boot", host)

    def must(self, host: str, script: str) -> None:
        self.on(host, f"set -eo pipefail; {script}", PATIENCE_S).checked(f"{host}: {script[:80]}")

    def instances(self) -> set[tuple[str, str]]:
        """The services that really run, each with its host."""
        return {(service, host) for service in SERVICES for host in self.holders(service)}

    def fencings(self) -> Counter[str]:
        """How often the power strip has switched each host."""
        return Counter(fencing.host for fencing in self.lab.fencings())

    def await_fencing(self, host: str, count_before: int) -> None:
        if not wait_until(lambda: self.fencings()[host] > count_before, PATIENCE_S):
            raise ScenarioError(f"{host} was not fenced")

    def settle(self) -> None:
        if self.running:
            self.cib = self.await_rest(self.running)

    def await_rest(self, hosts: Iterable[str]) -> Element:
        """Waits until just these hosts form a cluster that is at rest, and returns its CIB."""
        members = sorted(hosts)
        reason = self.lab.unrest(members, PATIENCE_S)
        for host, boot in self.running.items():
            if self.lab.init(host) != boot:
                raise ScenarioError(f"{host} lost its power")
        if reason:
            raise ScenarioError(reason)

        cib = self.query(members[0], "cibadmin --query")
        if cib is None:
            raise ScenarioError(f"{members[0]} gives no CIB")
        return cib
