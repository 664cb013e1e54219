"""The hosts of `relevo lab`, seen from outside."""

import ctypes
import os
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

# Scripts signal processes by name and change mounts, which must never happen outside a host's namespaces.
ONLY_IN_A_HOST = "grep -qa __init /proc/1/cmdline || exit 125"


class LabError(Exception):
    """The run cannot take place. This is no verdict on the cluster."""


class Result(NamedTuple):
    ok: bool
    output: str
    errors: str


def wait_until(condition: Callable[[], bool], seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.5)
    return True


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
    def __init__(self, program: Path, directory: Path) -> None:
        self.directory = directory
        self._program = program
        self._keeper = Path("/proc/self")
        self._inits: dict[str, Path] = {}

    def command(self, *words: str, seconds: float = 120) -> Result:
        try:
            process = subprocess.run(
                [self._program, "lab", *words],
                env=dict(os.environ, RELEVO_LAB_DIR=str(self.directory)),
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                errors="replace",
                timeout=seconds,
            )
        except subprocess.TimeoutExpired:
            return Result(False, "", "timed out")
        return Result(process.returncode == 0, process.stdout, process.stderr)

    def up(self, *options: str) -> None:
        result = self.command("up", *options)
        if not result.ok:
            raise LabError(result.errors)

        for process in Path("/proc").glob("[0-9]*"):
            is_init = "__init\0" in read_text(process / "cmdline")
            if is_init and f"{self.directory.parent.name}/" in read_text(process / "mountinfo"):
                parent = read_text(process / "stat").rpartition(")")[2].split()[1]
                self._keeper = Path("/proc", parent)
                return
        raise LabError("cannot find the lab's processes")

    def shell(self, host: str, script: str, seconds: float) -> Result:
        words = ["timeout", "--kill-after=1", str(seconds), "bash", "-c", f"{ONLY_IN_A_HOST}\n{script}"]
        return self.command("exec", host, "--", *words, seconds=seconds + 3)

    def beside_hosts(self, script: str) -> None:
        """Runs a script in the lab's private mount namespace, which a host inherits when it boots."""
        if os.readlink(self._keeper / "ns/mnt") == os.readlink("/proc/self/ns/mnt"):
            raise LabError("the lab has no mount namespace of its own")
        if subprocess.run(["nsenter", "--mount", "--target", self._keeper.name, "sh", "-ec", script]).returncode:
            raise LabError(f"failed in the lab's mount namespace: {script}")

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
        with (init / "ns/net").open() as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0) != 0:
                raise LabError(f"cannot enter the network of {host}: {os.strerror(ctypes.get_errno())}")

    def has_address(self, host: str, address: str) -> bool:
        init = self.init(host)
        return init is not None and f"-- {address}\n" in read_text(init / "net/fib_trie")

    def files(self, host: str) -> Path:
        return self.directory / "hosts" / host

    def logs(self, host: str) -> list[Path]:
        logs = self.files(host) / "log"
        return [*logs.glob("*.out"), *logs.glob("pacemaker/*.log"), *logs.glob("corosync/*.log")]

    def fencings(self) -> list[str]:
        """The latest entries in the log of the power strips."""
        return [line for line in self.command("strip").output.splitlines() if " for " in line]
