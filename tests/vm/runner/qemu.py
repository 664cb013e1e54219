"""A QEMU process, its monitor and its serial ports."""

import json
import queue
import socket
import subprocess
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .host import BedError
from .network import ADDRESSES, PREFIX_LENGTH
from .timeouts import UNIT_START_S

MEMORY_MIB = 1024
MONITOR_TIMEOUT_S = 30
# Apart from the console, the interface name and the timeout, these options only shorten an emulated boot.
KERNEL_OPTIONS = (
    "console=ttyS0 loglevel=5 systemd.show_status=no net.ifnames=0 panic=1 "
    f"systemd.default_timeout_start_sec={UNIT_START_S} "
    "mitigations=off cryptomgr.notests no_timer_check nokaslr norandmaps"
)

Message = dict[str, Any]


@dataclass(frozen=True)
class Machine:
    """What all guests of a bed have in common."""

    base: Path
    image: Path
    share: Path


def has_kvm() -> bool:
    """A virtual machine can have /dev/kvm without the processor's support, and its guests then never boot."""
    flags = Path("/proc/cpuinfo").read_text().split()
    return Path("/dev/kvm").exists() and ("vmx" in flags or "svm" in flags)


def command_line(name: str, machine: Machine, has_disks: bool, has_watchdog: bool) -> list[str]:
    address = ADDRESSES[name]
    mac = f"52:54:00:77:00:{int(address.split('.')[-1]):02x}"
    identity = f"systemd.hostname={name} vm.address={address}/{PREFIX_LENGTH}" + " vm.disks" * has_disks
    return [
        *("qemu-system-x86_64", "-nodefaults", "-display", "none", "-no-shutdown", "-S", "-m", str(MEMORY_MIB)),
        *(("-accel", "kvm", "-cpu", "host") if has_kvm() else ("-accel", "tcg", "-cpu", "qemu64")),
        *("-kernel", f"{machine.base}/vmlinux", "-initrd", f"{machine.base}/initrd"),
        *("-append", f"{KERNEL_OPTIONS} {identity}"),
        *("-drive", f"file={machine.image},format=raw,if=virtio,snapshot=on"),
        *("-netdev", f"tap,id=net,ifname={name},script=no,downscript=no"),
        *("-device", f"virtio-net-pci,netdev=net,mac={mac},romfile="),
        *("-device", "virtio-scsi-pci", "-device", "virtio-rng-pci", "-device", "virtio-serial-pci"),
        *("-device", "virtconsole,chardev=journal", "-device", "virtserialport,chardev=agent,nr=1"),
        *("-serial", "chardev:kernel", "-mon", "chardev=monitor,mode=control"),
        *("-virtfs", f"local,path={machine.share},mount_tag=share,security_model=none,readonly=on"),
        *(("-device", "i6300esb", "-action", "watchdog=reset") if has_watchdog else ()),
    ]


class Qemu:
    """Starts paused. The callbacks run on threads of their own."""

    def __init__(
        self,
        words: list[str],
        on_console: Callable[[str], object],
        on_agent: Callable[[str], None],
        on_event: Callable[[Message], None],
    ) -> None:
        self._on_event = on_event
        self._replies: queue.Queue[Message] = queue.Queue()
        self._monitor_lock = threading.Lock()
        self._agent_lock = threading.Lock()
        readers = {"kernel": on_console, "journal": on_console, "agent": on_agent, "monitor": self._on_monitor}
        self._ports: dict[str, socket.socket] = {}
        inherited = []
        for port, reader in readers.items():
            self._ports[port], theirs = socket.socketpair()
            inherited.append(theirs)
            words = [*words, "-chardev", f"socket,id={port},fd={theirs.fileno()}"]
            threading.Thread(target=self._read, args=(self._ports[port], reader), daemon=True).start()
        self._process = subprocess.Popen(words, stdin=subprocess.DEVNULL, pass_fds=[end.fileno() for end in inherited])
        for end in inherited:
            end.close()
        self.execute("qmp_capabilities")

    @staticmethod
    def _read(port: socket.socket, reader: Callable[[str], object]) -> None:
        for line in port.makefile(errors="replace"):
            if line.strip():
                reader(line.rstrip())

    def _on_monitor(self, line: str) -> None:
        message = json.loads(line)
        if "event" in message:
            self._on_event(message)
        elif "QMP" not in message:
            self._replies.put(message)

    def execute(self, command: str, arguments: Message | None = None) -> None:
        """Runs a command of the QEMU Machine Protocol."""
        with self._monitor_lock:
            self._ports["monitor"].sendall(json.dumps({"execute": command, "arguments": arguments or {}}).encode())
            try:
                reply = self._replies.get(timeout=MONITOR_TIMEOUT_S)
            except queue.Empty:
                raise BedError(f"QEMU does not answer {command}; exit status {self._process.poll()}") from None
        if "error" in reply:
            raise BedError(f"QEMU refuses {command}: {reply['error']['desc']}")

    def send_to_agent(self, line: str) -> None:
        with self._agent_lock:
            self._ports["agent"].sendall(f"\n{line}\n".encode())
