"""Three lab hosts, and the directory that they share with the runner."""

import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from enum import StrEnum
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from . import debian13
from .configuration import HOSTS, Configuration

SUITE = Path(__file__).parent.parent
TIMEOUT_S = 45
TIMED_OUT = 124  # as timeout(1)


class Stack(StrEnum):
    """What the nodes run."""

    RELEVO = "relevo"
    REFERENCE = "reference"
    PACEMAKER_DC = "pacemaker-dc"
    PACEMAKER_MEMBER = "pacemaker-member"


class Result(NamedTuple):
    status: int
    output: str


class Fencing(NamedTuple):
    """An entry in the log of the lab's power strips."""

    strip: str
    action: str
    host: str


def in_parallel(work: Callable[[str], object], hosts: Iterable[str]) -> None:
    with ThreadPoolExecutor(len(HOSTS)) as pool:
        list(pool.map(work, hosts))


def read_text(path: Path) -> str:
    """The content of a file, or nothing if it has gone."""
    try:
        return path.read_text(errors="replace")
    except OSError:
        return ""


class Lab:
    def __init__(self, relevo: Path, directory: str, stack: Stack, debian_13: Path | None = None) -> None:
        self.relevo = relevo
        self.directory = directory
        self.stack = stack
        self.environment = dict(os.environ, RELEVO_LAB_DIR=directory)
        # The host that runs Pacemaker in a mixed cluster.
        self.upstream_host = HOSTS[2] if stack in (Stack.PACEMAKER_DC, Stack.PACEMAKER_MEMBER) else None
        # The next scenario cannot reuse the running cluster.
        self.needs_reset = True
        self.init_pids: dict[str, str] = {}
        self.shared = Path(tempfile.mkdtemp(prefix="twin-", dir="/tmp"))
        self.shared.chmod(0o755)
        self.install_agents()
        shutil.copy(SUITE / "corosync.conf", self.shared)
        self.debian_13 = debian_13
        if debian_13:
            debian13.write_wrappers(debian_13, self.shared / "debian-13")

    def install_agents(self) -> None:
        agents = self.shared / "resource.d"
        if os.path.isdir("/usr/lib/ocf/resource.d"):
            shutil.copytree("/usr/lib/ocf/resource.d", agents, symlinks=True)
        (agents / "twin").mkdir(parents=True)
        metadata = (SUITE / "agents/metadata.xml").read_text()
        for name, version, reload in (("Recorder", "1.1", "reload-agent"), ("Old", "1.0", "reload")):
            self.write_script(agents / "twin" / name, (SUITE / "agents/recorder.sh").read_text())
            (agents / "twin" / f"{name}.xml").write_text(metadata.format(name=name, version=version, reload=reload))
        self.write_script(self.shared / "alert", (SUITE / "agents/alert.sh").read_text())

    def write_script(self, path: Path, text: str) -> None:
        path.write_text(text.replace("@SHARED@", str(self.shared)))
        path.chmod(0o755)

    def up(self) -> None:
        self.command("down")
        stack = "reference" if self.stack == Stack.REFERENCE and not self.debian_13 else "relevo"
        result = self.command("up", "--nodes", "3", "--stack", stack, timeout_s=300)
        if result.status:
            print(result.output)
            raise SystemExit("the lab does not start")
        line = "systemctl disable pcsd; cp /etc/default/pacemaker /root/settings || : > /root/settings"
        in_parallel(lambda host: self.shell(host, line), HOSTS)

    def down(self) -> None:
        self.command("down")
        shutil.rmtree(self.shared, ignore_errors=True)

    def command(self, *arguments: str, timeout_s: int = TIMEOUT_S + 10) -> Result:
        """Runs `relevo lab`."""
        try:
            process = subprocess.run(
                [self.relevo, "lab", *arguments],
                env=self.environment,
                text=True,
                errors="replace",
                timeout=timeout_s,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
            )
        except subprocess.TimeoutExpired:
            return Result(TIMED_OUT, "")
        return Result(process.returncode, process.stdout)

    def shell(self, host: str, line: str) -> Result:
        return self.command("exec", host, "--", "timeout", str(TIMEOUT_S), "sh", "-c", line)

    def spawn(self, host: str, line: str) -> subprocess.Popen[bytes]:
        return subprocess.Popen(
            [self.relevo, "lab", "exec", host, "--", "sh", "-c", line],
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )

    def query(self, host: str, line: str) -> str:
        """The output of a simple command. It runs without a shell, because the runner polls with it."""
        return self.command("exec", host, "--", *line.split(), timeout_s=15).output

    def query_xml(self, host: str, line: str) -> Element | None:
        text = self.query(host, line)
        try:
            return ElementTree.fromstring(text[text.find("<") : text.rfind(">") + 1])
        except ElementTree.ParseError:
            return None

    def cib(self, host: str) -> Element | None:
        return self.query_xml(host, "cibadmin --query --local")

    def root(self, host: str) -> Path | None:
        """The file system as a host sees it, unless the host is off."""
        for pid in [self.init_pids.get(host, "0"), *os.listdir("/proc")]:
            process = Path("/proc", pid)
            is_init = f"__init\0{host}\0" in read_text(process / "cmdline")
            if is_init and f"{self.directory}/hosts/{host}/" in read_text(process / "mountinfo"):
                self.init_pids[host] = pid
                return process / "root"
        return None

    def files(self, host: str, directory: str, inner: str = "") -> dict[str, str]:
        """The content of each entry of a host's directory, or of the file `inner` in it."""
        root = self.root(host)
        if root is None:
            return {}
        try:
            return {entry.name: read_text(entry / inner).strip() for entry in (root / directory).iterdir()}
        except OSError:
            return {}

    def running_hosts(self) -> list[str]:
        return [host for host in HOSTS if "pacemakerd" in self.files(host, "proc", "comm").values()]

    def fencings(self) -> list[Fencing]:
        lines = self.command("strip").output.splitlines()
        return [Fencing(*line.split()[:3]) for line in lines if " for " in line]

    def prepare(self, host: str) -> None:
        """Powers a host on and mounts the agents, which a power cut removes."""
        use_upstream = "cd /run/relevo/bin && rm -f corosync* pacemaker* crm* cibadmin attrd_updater stonith_admin; "
        if self.debian_13:
            use_upstream += debian13.activation(self.debian_13, self.shared / "debian-13")
        is_upstream = host == self.upstream_host or (self.debian_13 and self.stack == Stack.REFERENCE)
        line = (
            f"[ -e /run/twin-node ] || {{ {use_upstream if is_upstream else ''}mkdir /run/twin; "
            f"mount --bind {self.shared}/resource.d /usr/lib/ocf/resource.d && echo {host} > /run/twin-node; }}"
        )
        for _ in range(20):
            if self.shell(host, line).status == 0:
                return
            self.command("boot", host)
            time.sleep(0.2)
        raise SystemExit(f"{host} does not boot")

    def start(self, host: str) -> None:
        self.prepare(host)
        self.shell(host, "systemctl start pacemaker")

    def clear_records(self) -> None:
        for name in ("calls", "faults", "alerts"):
            shutil.rmtree(self.shared / name, ignore_errors=True)
            (self.shared / name).mkdir(exist_ok=True)
            (self.shared / name).chmod(0o777)
        (self.shared / "log").write_text("")

    def reset(self, configuration: Configuration) -> None:
        """Reboots all hosts with this configuration on disk and the cluster stopped."""
        in_parallel(lambda host: self.command("kill", host), HOSTS)
        self.clear_records()
        for strip in ("strip-a", "strip-b"):
            self.command("strip", strip, "works", "delay=0", "pause=300", "password=")
        configuration.properties["dc-deadtime"] = "3s"
        (self.shared / "cib.xml").write_text(
            '<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">'
            f"{configuration.to_xml({})}<status/></cib>"
        )
        in_parallel(self.reset_host, HOSTS)

    def reset_host(self, host: str) -> None:
        self.command("boot", host)
        self.command("heal", host)
        self.prepare(host)
        self.shell(
            host,
            f"cp {self.shared}/corosync.conf /etc/corosync/; cp /root/settings /etc/default/pacemaker; "
            "find /var/lib/pacemaker /var/lib/corosync /var/log/pacemaker /var/log/corosync -type f -delete; "
            f"install -o hacluster -g haclient -m 600 {self.shared}/cib.xml /var/lib/pacemaker/cib/",
        )
