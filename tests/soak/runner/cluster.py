"""A cluster in a lab, whose resources write to a ledger."""

import os
import threading
from pathlib import Path

from live.bed import Bed
from live.lab import Result
from live.upstream import USE_UPSTREAM

from .configuration import ARBITER, REMOTE, VIP, Setup, Topology, cib, corosync_conf

VAR_LIB_SIZE = "128m"
FENCE_AGENT = Path(__file__).parent.parent / "fence.sh"


class Cluster(Bed):
    """A context manager that boots the cluster and takes it down."""

    def __init__(self, program: Path, setup: Setup) -> None:
        super().__init__(program, setup.hosts)
        self.setup = setup
        # The names of the resource defaults that a node in a majority has accepted.
        self.acknowledged: list[str] = []
        self._closed = threading.Event()
        self._watchers: list[threading.Thread] = []

    def __exit__(self, *_: object) -> None:
        self._closed.set()
        for watcher in self._watchers:
            watcher.join()
        super().__exit__()

    def on(self, host: str, script: str, seconds: float = 20) -> Result:
        if host in self.setup.upstream_nodes:
            script = f"{USE_UPSTREAM}\n{script}"
        return super().on(host, script, seconds)

    def start(self, host: str) -> bool:
        return self.on(host, " && ".join(f"systemctl start {unit}" for unit in self.setup.units(host))).ok

    def holders(self, service: str) -> list[str]:
        if service == "vip":
            return [host for host in self.setup.hosts if self.lab.has_address(host, VIP)]
        return super().holders(service)

    def _create(self) -> None:
        options = ["--nodes", str(self.setup.node_count)]
        if self.setup.is_upstream:
            options += ["--stack", "upstream"]
        if self.setup.has_upstream_corosync:
            options += ["--corosync", "upstream"]
        if REMOTE in self.setup.hosts:
            options += ["--remotes", "1"]
        self.lab.up(*options)

        self._install_agent()
        if self.setup.spares_active_node:
            self._install_script(FENCE_AGENT, "/usr/sbin/fence_ledger", "/usr/sbin")
        key = os.urandom(256)
        for host in self.setup.hosts:
            self._configure(host, key)
        if self.setup.topology == Topology.QDEVICE:
            self._prepare(ARBITER, "mkdir -p /run/corosync-qnetd; /usr/bin/corosync-qnetd -s off &>/dev/null")

        for host in self.setup.hosts:
            self.lab.command("boot", host)
        self._watch()

    def _watch(self) -> None:
        watchers = [threading.Thread(target=self._watch_power, args=(host,)) for host in self.setup.hosts]
        for watcher in (*watchers, threading.Thread(target=self._watch_address)):
            watcher.start()
            self._watchers.append(watcher)

    def _configure(self, host: str, key: bytes) -> None:
        """Writes a host's files and powers it off."""
        files = self.lab.files(host)
        (files / "etc/pacemaker/authkey").write_bytes(key)
        if host != REMOTE:
            (files / "etc/corosync/authkey").write_bytes(key)
            (files / "etc/corosync/authkey").chmod(0o400)
            (files / "etc/corosync/corosync.conf").write_text(corosync_conf(self.setup, self.setup.nodes))
            (files / "var-lib/pacemaker/cib/cib.xml").write_text(cib(self.setup))

        self._prepare(host, "chown -R hacluster:haclient /var/lib/pacemaker; systemctl disable pcsd")
        if host not in self.setup.upstream_nodes:
            self._prepare(host, "; ".join(f"systemctl enable {unit}" for unit in self.setup.units(host)))
        self.lab.command("kill", host)

        # A file system of its own can be filled without filling the machine's disk.
        self.lab.beside_hosts(
            f"cd {files}; cp -a var-lib seed; mount -t tmpfs -o size={VAR_LIB_SIZE} tmpfs var-lib; cp -a seed/. var-lib"
        )

    def _after_boot(self, host: str) -> bool:
        """Starts an upstream node, which by itself would start Relevo. This is repeated until it succeeds."""
        return host not in self.setup.upstream_nodes or self.start(host)

    def _watch_power(self, host: str) -> None:
        """Logs power changes, and completes each boot."""
        last = None
        needs_start = False
        while not self._closed.wait(0.2):
            init = self.lab.init(host)
            if init != last:
                self.ledger.note(f"{host} is {'on' if init else 'off'}")
                needs_start = init is not None
                last = init
            if needs_start:
                needs_start = not self._after_boot(host)

    def _watch_address(self) -> None:
        """Logs the holders of the virtual IP, whose agent does not write to the ledger."""
        last: list[str] = []
        while not self._closed.wait(0.1):
            holders = self.holders("vip")
            # One pass over the hosts is not atomic, so a second one must agree.
            if holders != last and holders == self.holders("vip"):
                self.ledger.note(f"{'TWICE ' if len(holders) > 1 else ''}vip on {holders}")
                last = holders
