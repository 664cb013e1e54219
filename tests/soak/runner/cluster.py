"""A cluster in a lab, whose resources write to a ledger."""

import os
import shutil
import tempfile
import threading
from pathlib import Path
from typing import Self
from xml.etree import ElementTree

from .configuration import ARBITER, REMOTE, VIP, Setup, Topology, cib, corosync_conf
from .lab import Lab, LabError, Result
from .ledger import Ledger

VAR_LIB_SIZE = "128m"
SAVED_LOG_BYTES = 3_000_000
# Without Relevo's links, which each boot creates again, a host finds the machine's programs.
USE_UPSTREAM = "rm -f /run/relevo/bin/{corosync*,pacemaker*,crm*,cibadmin,attrd_updater,stonith_admin}"


class Cluster:
    """A context manager that boots the cluster and takes it down."""

    def __init__(self, program: Path, setup: Setup) -> None:
        self.setup = setup
        self._directory = Path(tempfile.mkdtemp(prefix="relevo-soak-", dir="/var/tmp"))
        self._directory.chmod(0o755)
        # A copy, because hosts could not boot while a build replaces the program.
        self.lab = Lab(Path(shutil.copy(program, self._directory / "relevo")), self._directory / "lab")
        self.ledger = Ledger(self._directory / "ledger")
        # The agent's interpreter has a directory of its own, so that a fault can block only its exec(2).
        self.interpreter_directory = self._directory / "interpreter"
        # The names of the resource defaults that a node in a majority has accepted.
        self.acknowledged: list[str] = []
        self._is_kept = False
        self._closed = threading.Event()
        self._watchers: list[threading.Thread] = []

    def __enter__(self) -> Self:
        try:
            self._create()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._closed.set()
        for watcher in self._watchers:
            watcher.join()
        if not self._is_kept:
            self.lab.command("down")
            shutil.rmtree(self._directory, ignore_errors=True)

    def keep(self) -> None:
        self._is_kept = True
        print(f"The lab is kept: RELEVO_LAB_DIR={self.lab.directory}")

    def on(self, host: str, script: str, seconds: float = 20) -> Result:
        if host in self.setup.upstream_nodes:
            script = f"{USE_UPSTREAM}\n{script}"
        return self.lab.shell(host, script, seconds)

    def query(self, host: str, script: str) -> ElementTree.Element | None:
        result = self.on(host, script, 10)
        return ElementTree.fromstring(result.output) if result.ok else None

    def start(self, host: str) -> bool:
        return self.on(host, " && ".join(f"systemctl start {unit}" for unit in self.setup.units(host))).ok

    def holders(self, service: str) -> list[str]:
        """The hosts on which a service really runs."""
        if service == "vip":
            return [host for host in self.setup.hosts if self.lab.has_address(host, VIP)]
        return [host for host in self.setup.hosts if self.ledger.is_held(host, service)]

    def save_logs(self, target: Path) -> None:
        target.mkdir(parents=True, exist_ok=True)
        shutil.copy(self.ledger.log, target / "ledger.log")
        for host in self.setup.hosts:
            for file in self.lab.logs(host):
                (target / f"{host}-{file.name}").write_bytes(file.read_bytes()[-SAVED_LOG_BYTES:])
            state = self.on(host, "exec 2>&1; ps axf; corosync-quorumtool; crm_mon -1rfA; cibadmin -Q -l", 5)
            (target / f"{host}-status.txt").write_text(state.output)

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
        key = os.urandom(256)
        for host in self.setup.hosts:
            self._configure(host, key)
        if self.setup.topology == Topology.QDEVICE:
            self._prepare(ARBITER, "mkdir -p /run/corosync-qnetd; /usr/bin/corosync-qnetd -s off &>/dev/null")

        for host in self.setup.hosts:
            self.lab.command("boot", host)
        watchers = [threading.Thread(target=self._watch_power, args=(host,)) for host in self.setup.hosts]
        for watcher in (*watchers, threading.Thread(target=self._watch_address)):
            watcher.start()
            self._watchers.append(watcher)

    def _prepare(self, host: str, script: str) -> None:
        result = self.on(host, f"set -e; {script}", 60)
        if not result.ok:
            raise LabError(f"{host}: {script}: {result.errors}")

    def _install_agent(self) -> None:
        """Shows the agent to the hosts, without changing the machine."""
        self.interpreter_directory.mkdir()
        interpreter = self.interpreter_directory / "bash"
        interpreter.symlink_to("/bin/bash")
        text = (Path(__file__).parent.parent / "service.sh").read_text()
        text = text.replace("/bin/bash", str(interpreter), 1).replace("@LEDGER@", str(self.ledger.directory))

        layer = self._directory / "layer"
        agent = layer / "usr/lib/ocf/resource.d/ledger/Service"
        agent.parent.mkdir(parents=True)
        agent.write_text(text)
        agent.chmod(0o755)
        top = "/usr/lib/ocf" if os.path.isdir("/usr/lib/ocf") else "/usr/lib"
        self.lab.beside_hosts(f"mount -t overlay -o lowerdir={layer}{top}:{top} overlay {top}")

    def _configure(self, host: str, key: bytes) -> None:
        """Writes a host's files and powers it off."""
        files = self.lab.files(host)
        (files / "etc/pacemaker/authkey").write_bytes(key)
        if host != REMOTE:
            (files / "etc/corosync/authkey").write_bytes(key)
            (files / "etc/corosync/authkey").chmod(0o400)
            (files / "etc/corosync/corosync.conf").write_text(corosync_conf(self.setup))
            (files / "var-lib/pacemaker/cib/cib.xml").write_text(cib(self.setup))

        self._prepare(host, "chown -R hacluster:haclient /var/lib/pacemaker; systemctl disable pcsd")
        if host not in self.setup.upstream_nodes:
            self._prepare(host, "; ".join(f"systemctl enable {unit}" for unit in self.setup.units(host)))
        self.lab.command("kill", host)

        # A file system of its own can be filled without filling the machine's disk.
        self.lab.beside_hosts(
            f"cd {files}; cp -a var-lib seed; mount -t tmpfs -o size={VAR_LIB_SIZE} tmpfs var-lib; cp -a seed/. var-lib"
        )

    def _watch_power(self, host: str) -> None:
        """Logs power changes. Also starts an upstream node after each boot, which by itself would start Relevo."""
        last = None
        needs_start = False
        while not self._closed.wait(0.2):
            init = self.lab.init(host)
            if init != last:
                self.ledger.note(f"{host} is {'on' if init else 'off'}")
                needs_start = init is not None and host in self.setup.upstream_nodes
                last = init
            if needs_start:
                needs_start = not self.start(host)

    def _watch_address(self) -> None:
        """Logs the holders of the virtual IP, whose agent does not write to the ledger."""
        last: list[str] = []
        while not self._closed.wait(0.1):
            holders = self.holders("vip")
            # One pass over the hosts is not atomic, so a second one must agree.
            if holders != last and holders == self.holders("vip"):
                self.ledger.note(f"{'TWICE ' if len(holders) > 1 else ''}vip on {holders}")
                last = holders
