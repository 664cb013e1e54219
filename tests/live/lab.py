"""The hosts of `relevo lab`, seen from outside."""

import ctypes
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterable
from contextlib import suppress
from functools import cached_property
from ipaddress import IPv6Address
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from .checks import ScenarioError, check

# Scripts signal processes by name and change mounts, which must never happen outside a host's namespaces.
ONLY_IN_A_HOST = "grep -qa __init /proc/1/cmdline || exit 125"
TIMED_OUT = 124  # as timeout(1)
SHOWN_OUTPUT_CHARS = 1000
# How long the barrier's last observations may outlast its time limit.
BARRIER_GRACE_S = 120


class LabError(Exception):
    """The run cannot take place. This is no verdict on the cluster."""


class Result(NamedTuple):
    status: int
    output: str
    errors: str

    @property
    def ok(self) -> bool:
        return self.status == 0

    @property
    def text(self) -> str:
        return self.output + self.errors

    def xml(self) -> ElementTree.Element | None:
        """The document in the output, without any messages around it."""
        try:
            return ElementTree.fromstring(self.output[self.output.find("<") : self.output.rfind(">") + 1])
        except ElementTree.ParseError:
            return None

    def checked(self, what: str) -> str:
        """The text of a command that must have succeeded."""
        check(self.ok, f"{what}: status {self.status}: {self.text[-SHOWN_OUTPUT_CHARS:].strip()}")
        return self.text.strip()


class Fencing(NamedTuple):
    """An entry in the log of the lab's power strips."""

    strip: str
    action: str
    host: str


def enter_network(path: Path) -> None:
    """Moves the calling thread into a network namespace."""
    with path.open() as namespace:
        if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0) != 0:
            raise LabError(f"cannot enter {path}: {os.strerror(ctypes.get_errno())}")


def read_text(path: Path) -> str:
    """The content of a file, or nothing if it has gone."""
    try:
        return path.read_text(errors="replace")
    except OSError:
        return ""


def descendants(process: Path) -> list[Path]:
    """The /proc entries of a process's children, and of theirs."""
    found = []
    with suppress(FileNotFoundError, ProcessLookupError):
        for thread in (process / "task").iterdir():
            for pid in read_text(thread / "children").split():
                child = Path("/proc", pid)
                found += [child, *descendants(child)]
    return found


class Lab:
    def __init__(
        self, program: Path, directory: str | None = None, interpreter: str = "sh", timeout_s: float = 20
    ) -> None:
        """`directory` holds the lab's state. `interpreter` and `timeout_s` apply to scripts on the hosts."""
        self.program = program
        # All hosts see this directory under the same path.
        self.shared = Path(tempfile.mkdtemp(prefix="relevo-test-", dir="/var/tmp"))
        self.shared.chmod(0o755)
        self.directory = Path(directory or self.shared / "lab").resolve()

        self._environment = dict(os.environ, RELEVO_LAB_DIR=str(self.directory))
        self._interpreter = interpreter
        self._timeout_s = timeout_s
        self._inits: dict[str, Path] = {}

    def up(self, *options: str) -> None:
        result = self.command("up", *options, seconds=300)
        if not result.ok:
            raise LabError(f"the lab does not start: {result.text}")

    def down(self) -> None:
        self.command("down")
        shutil.rmtree(self.shared, ignore_errors=True)

    def share(self, name: str, content: str | bytes, mode: int = 0o755) -> Path:
        """Writes a file in the shared directory, whose path replaces @SHARED@ in a text."""
        if isinstance(content, str):
            content = content.replace("@SHARED@", str(self.shared)).encode()

        path = self.shared / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        path.chmod(mode)
        return path

    # Commands

    def command(self, *words: str, seconds: float = 120) -> Result:
        """Runs `relevo lab`."""
        try:
            process = subprocess.run(
                [self.program, "lab", *words],
                env=self._environment,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                errors="replace",
                timeout=seconds,
            )
        except subprocess.TimeoutExpired:
            return Result(TIMED_OUT, "", "timed out")
        return Result(process.returncode, process.stdout, process.stderr)

    def shell(self, host: str, script: str, seconds: float | None = None) -> Result:
        seconds = seconds or self._timeout_s
        words = ["timeout", "--kill-after=1", str(seconds), *self._interpret(script)]
        return self.command("exec", host, "--", *words, seconds=seconds + 3)

    def spawn(self, host: str, script: str) -> subprocess.Popen[bytes]:
        """Starts a script that has no time limit."""
        return subprocess.Popen(
            [self.program, "lab", "exec", host, "--", *self._interpret(script)],
            env=self._environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )

    def unrest(self, hosts: Iterable[str] = (), seconds: int = 0) -> str | None:
        """Runs the barrier, `relevo lab settle`. If the cluster is not at rest after this time, returns the reason."""
        result = self.command("settle", "--seconds", str(seconds), *hosts, seconds=seconds + BARRIER_GRACE_S)
        return None if result.ok else " ".join(result.text.split())

    def settle(self, hosts: Iterable[str] = (), seconds: int = 60) -> None:
        """The same for a cluster that must come to rest."""
        if reason := self.unrest(hosts, seconds):
            raise ScenarioError(reason)

    def _interpret(self, script: str) -> list[str]:
        return [self._interpreter, "-c", f"{ONLY_IN_A_HOST}; {script}"]

    def beside_hosts(self, script: str) -> None:
        """Runs a script in the lab's private mount namespace, which a host inherits when it boots."""
        if os.readlink(self._keeper / "ns/mnt") == os.readlink("/proc/self/ns/mnt"):
            raise LabError("the lab has no mount namespace of its own")
        if subprocess.run(["nsenter", "--mount", "--target", self._keeper.name, "sh", "-ec", script]).returncode:
            raise LabError(f"failed in the lab's mount namespace: {script}")

    # The state of the hosts

    @cached_property
    def _keeper(self) -> Path:
        """The /proc entry of the process that boots the hosts."""

        def is_init(process: Path) -> bool:
            return "__init\0" in read_text(process / "cmdline")

        for process in filter(is_init, Path("/proc").glob("[0-9]*")):
            fields = read_text(process / "stat").rpartition(")")[2].split()
            if fields and f"{self.directory}/hosts/" in read_text(process / "mountinfo"):
                parent = Path("/proc", fields[1])
                # A child of an init has the same command line until it executes its program.
                if not is_init(parent):
                    return parent
        raise LabError("cannot find the lab's processes")

    def init(self, host: str) -> Path | None:
        """The /proc entry of a host's first process, which differs after each boot. None while the host is off."""
        words = f"__init\0{host}\0"
        known = self._inits.get(host)
        if known and words in read_text(known / "cmdline"):
            return known

        for pid in read_text(self._keeper / "task" / self._keeper.name / "children").split():
            process = Path("/proc", pid)
            if words in read_text(process / "cmdline"):
                self._inits[host] = process
                return process
        return None

    def enter_network(self, host: str) -> None:
        """Moves the calling thread into a host's network namespace."""
        init = self.init(host)
        if init is None:
            raise LabError(f"{host} is off")
        enter_network(init / "ns/net")

    def has_address(self, host: str, address: str) -> bool:
        init = self.init(host)
        if init is None:
            return False
        if ":" in address:
            return IPv6Address(address).packed.hex() in read_text(init / "net/if_inet6")
        # The kernel uses only the first route of an address, and one of the type "throw" makes it a foreign one.
        return re.search(rf"-- {re.escape(address)}\n(?!.* THROW\n)", read_text(init / "net/fib_trie")) is not None

    def read_directory(self, host: str, directory: str, inner: str = "") -> dict[str, str]:
        """The content of each entry of a directory, or of the file `inner` in it. Empty while the host is off."""
        init = self.init(host)
        if init is None:
            return {}
        try:
            return {entry.name: read_text(entry / inner).strip() for entry in (init / "root" / directory).iterdir()}
        except OSError:
            return {}

    def files(self, host: str) -> Path:
        """The files of a host that survive a power cut."""
        return self.directory / "hosts" / host

    def logs(self, host: str) -> list[Path]:
        logs = self.files(host) / "log"
        return [*logs.glob("*.out"), *logs.glob("pacemaker/*.log"), *logs.glob("corosync/*.log")]

    def fencings(self) -> list[Fencing]:
        """The latest entries in the log of the power strips."""
        return [Fencing(*line.split()[:3]) for line in self.command("strip").output.splitlines() if " for " in line]
