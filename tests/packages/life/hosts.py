"""Debian hosts that boot systemd on an isolated network, as their installer and an administrator would leave them.

All state is in files, so that a second process can control the hosts of a running test:

    host NAME root COMMAND    runs a command as root
    host NAME admin COMMAND   runs it as the user with sudo, without a terminal
    host NAME type COMMAND    types it at that user's terminal, gives each password and confirms each question
    host NAME cut|boot        cuts the power, or switches the host on
    host NAME reinstall       replaces it with a new host
    host client COMMAND       runs a program of this machine on the switch, which has a port for each NAME
"""

import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import threading
import time
import uuid
from contextlib import suppress
from pathlib import Path

from live.checks import check, wait_for

PASSWORD = "secreto"
NETWORK = "192.0.2"
INTERFACES = {"lb1": "ens18", "lb2": "enp1s0", "lb3": "eth0"}
COMMAND_TIMEOUT_S = 400
BOOT_TIMEOUT_S = 120
# The exit status with which systemd-nspawn asks to be started again.
REBOOT = 133
PROMPT = re.compile(rb"(?i)(password[^\n]*: |type 'yes'[^\n]*: |\(yes/no[^\n]*\? )$")
SITE = """server {
    listen 80;
    keepalive_requests 1000000;
    location / { return 200 $hostname; }
}
"""


def run(line: str) -> None:
    subprocess.run(["sh", "-ec", line], check=True)


class Site:
    """A switch with a client's address, and the hosts that can be connected to it."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.name = directory.name
        self.hosts = {name: Host(self, name) for name in INTERFACES}

    def create(self) -> None:
        self.directory.mkdir()
        run(f"""ip netns add {self.name}
            ip -n {self.name} link set lo up
            ip -n {self.name} link add switch address 02:00:00:00:00:01 up type bridge mcast_snooping 0
            ip -n {self.name} address add {NETWORK}.1/24 dev switch""")

    def running(self) -> list["Host"]:
        return [host for host in self.hosts.values() if host.init() is not None]

    def clear(self) -> None:
        for host in self.hosts.values():
            host.discard()

    def write_control_script(self) -> Path:
        """The program with which the hosts are controlled from outside the test's namespaces."""
        namespaces = os.environ["NAMESPACES"]
        script = self.directory / "host"
        script.write_text(
            f"#!/bin/sh\nexec nsenter --mount={namespaces}/mnt --pid={namespaces}/pid_for_children "
            f'env PYTHONPATH={os.environ["PYTHONPATH"]} {sys.executable} -B -m life.hosts {self.directory} "$@"\n'
        )
        script.chmod(0o755)
        return script


class Host:
    def __init__(self, site: Site, name: str) -> None:
        self.site = site
        self.name = name
        self.interface = INTERFACES[name]
        self.root = site.directory / name
        self.namespace = f"{site.name}-{name}"
        self.pid_file = self.root.with_suffix(".pid")

    def write(self, path: str, text: str) -> None:
        (self.root / path.lstrip("/")).write_text(text)

    @property
    def address(self) -> str:
        return (self.root / "etc/network/interfaces").read_text().split("address ")[1].split("/")[0]

    @property
    def machine_id(self) -> str:
        return (self.root / "etc/machine-id").read_text().strip()

    def configure_address(self, address: str) -> None:
        self.write(
            "/etc/network/interfaces",
            f"auto lo {self.interface}\niface lo inet loopback\n"
            f"iface {self.interface} inet static\n    address {address}/24\n",
        )

    def install(self) -> None:
        """Creates and boots a new host, with the release's file in the administrator's home directory."""
        self.discard()
        bases = self.site.directory.parent.parent
        layers = f"lowerdir={bases}/stock:{bases}/minimal,upperdir={self.root}.changes,workdir={self.root}.work"
        run(f"""mkdir -p {self.root} {self.root}.changes {self.root}.work
            mount -t overlay overlay -o volatile,{layers} {self.root}""")

        self.write("/etc/hostname", f"{self.name}\n")
        self.write("/etc/machine-id", f"{uuid.uuid4().hex}\n")
        self.write("/etc/hosts", f"127.0.0.1 localhost\n127.0.1.1 {self.name}\n::1 localhost ip6-localhost\n")
        self.write("/etc/nginx/sites-available/default", SITE)
        self.configure_address(f"{NETWORK}.1{self.name[-1]}")
        shutil.copy(self.site.directory.parent / "relevo.run", self.root / "home/admin/relevo-test.run")
        self.boot()

        # A real installation outlasts the others' ARP entries for the former host.
        run(f"ip -n {self.site.name} neighbour flush to {self.address}")
        for host in self.site.running():
            host.execute(f"ip neighbour flush to {self.address}")

    def discard(self) -> None:
        self.cut_power()
        if self.root.is_mount():
            run(f"umount --lazy {self.root}; rm -rf --one-file-system {self.root}.changes {self.root}.work")

    def plug(self) -> None:
        """Creates the interface, with a MAC address that belongs to this installation."""
        mac = "02:" + bytes.fromhex(self.machine_id[:10]).hex(":")
        peer = f"peer name {self.name} netns {self.site.name}"
        run(f"""ip -n {self.namespace} link add {self.interface} address {mac} type veth {peer}
            ip -n {self.site.name} link set {self.name} master switch up""")

    def unplug(self) -> None:
        """Deletes the interface, if it still exists."""
        subprocess.run(["ip", "-n", self.site.name, "link", "delete", self.name], stderr=subprocess.DEVNULL)

    def control_groups(self) -> list[Path]:
        """Groups of its own, as this machine's systemd would create: hosts that share one see each other's units."""
        top = Path("/sys/fs/cgroup")
        hierarchies = {"name=systemd": top / "systemd", "": top / "unified" if (top / "unified").is_dir() else top}
        groups = []
        for line in Path("/proc/self/cgroup").read_text().splitlines():
            _, controllers, path = line.split(":", 2)
            if controllers in hierarchies:
                groups.append(hierarchies[controllers] / path.lstrip("/") / f"relevo-life-{self.machine_id}")
        return groups

    def supervise(self) -> None:
        """Runs the host until it is switched off. Each boot begins without addresses and firewall rules."""
        groups = self.control_groups()
        script = "".join(f"mkdir -p {group} && echo $$ >{group}/cgroup.procs; " for group in groups)
        script += (
            f"echo $$ >{self.pid_file}; exec systemd-nspawn --quiet --boot --register=no --keep-unit "
            f"--directory={self.root} --machine={self.namespace} --hostname={self.name} --resolv-conf=off "
            f"--timezone=off --network-namespace-path=/run/netns/{self.namespace} "
            "--capability=CAP_IPC_LOCK,CAP_NET_ADMIN,CAP_NET_RAW"
        )

        status = REBOOT
        while status == REBOOT:
            run(f"ip netns add {self.namespace}")
            self.plug()
            status = subprocess.run(["sh", "-c", script]).returncode
            self.unplug()
            run(f"ip netns delete {self.namespace}")
            for group in groups:
                subprocess.run(["find", group, "-depth", "-type", "d", "-delete"])
        self.pid_file.unlink()

    def init(self) -> int | None:
        """The id of the host's first process, unless the host is off."""
        try:
            nspawn = self.pid_file.read_text().strip()
            children = Path(f"/proc/{nspawn}/task/{nspawn}/children").read_text().split()
            # Until systemd runs, a child may still have this machine's root directory.
            return next((int(pid) for pid in children if Path(f"/proc/{pid}/comm").read_text() == "systemd\n"), None)
        except OSError:
            return None

    def switch_on(self) -> None:
        check(not self.pid_file.exists(), f"{self.name} is already running")
        with self.root.with_suffix(".console").open("a") as console:
            command = [sys.executable, "-B", "-m", "life.hosts", str(self.site.directory), self.name, "supervise"]
            subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=console, stderr=console, start_new_session=True)

    def is_up(self) -> bool:
        return self.succeeds("test -s /run/nginx.pid -a -s /run/sshd.pid")

    def boot(self) -> None:
        self.switch_on()
        wait_for(f"the boot of {self.name}", self.is_up, BOOT_TIMEOUT_S, 0.25)

    def reboot(self) -> None:
        before = self.init()
        self.execute("systemctl reboot")
        wait_for(f"the shutdown of {self.name}", lambda: self.init() != before, BOOT_TIMEOUT_S)
        wait_for(f"the boot of {self.name}", self.is_up, BOOT_TIMEOUT_S, 0.25)

    def cut_power(self) -> None:
        if init := self.init():
            # The kernel would otherwise announce the end of the host's connections.
            run(f"ip -n {self.site.name} link set {self.name} nomaster || true")
            with suppress(ProcessLookupError):
                os.kill(init, signal.SIGKILL)
        self.await_off()

    def await_off(self) -> None:
        wait_for(f"the end of {self.name}", lambda: not self.pid_file.exists(), BOOT_TIMEOUT_S)

    def command(self, line: str, user: str = "root") -> list[str]:
        init = self.init()
        if init is None:
            return ["sh", "-c", f"echo {self.name} is off >&2; exit 255"]

        enter = f"nsenter --target {init} --mount --uts --ipc --net --pid".split()
        become = f"setpriv --reuid {user} --regid {user} --init-groups --reset-env".split()
        return [*enter, *become, "env", "TERM=dumb", "bash", "-c", f"cd; {line}"]

    def execute(self, line: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            self.command(line), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=COMMAND_TIMEOUT_S
        )

    def succeeds(self, line: str) -> bool:
        return self.execute(line).returncode == 0

    def at_terminal(self, line: str, answer: str = "yes") -> tuple[int, str]:
        """The exit status and the screen of a command that the administrator types."""
        command = self.command(f"script -qec {shlex.quote(line)} /dev/null", "admin")
        screen = b""
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as terminal:
            assert terminal.stdin and terminal.stdout
            limit = threading.Timer(COMMAND_TIMEOUT_S, self.cut_power)
            limit.start()
            while output := terminal.stdout.read(4096):
                screen += output
                if prompt := PROMPT.search(screen[-200:]):
                    terminal.stdin.write(f"{answer if b'yes' in prompt[0] else PASSWORD}\n".encode())
            limit.cancel()

        text = screen.decode(errors="replace").replace("\r", "")
        with (self.site.directory / "transcript").open("a") as transcript:
            transcript.write(f"{self.name}$ {line}\n{text}")
        return terminal.returncode, text

    def type(self, line: str) -> str:
        status, screen = self.at_terminal(line)
        check(status == 0, f"'{line}' failed on {self.name}:\n{screen}")
        return screen

    def has(self, address: str) -> bool:
        return f" {address}/" in self.execute("ip -o address").stdout


def keep(sites: list[Site]) -> None:
    for site in sites:
        print(f"To control the hosts: {site.write_control_script()} --help")

    marker = sites[0].directory.parent / "keep"
    marker.touch()
    print(f"To end: rm {marker}")
    while marker.exists():
        time.sleep(1)


def control(site: Site, words: list[str]) -> int:
    match words:
        case ["client", line]:
            return subprocess.call(["ip", "netns", "exec", site.name, "sh", "-c", line])
        case [name, "root" | "admin" as user, line]:
            return subprocess.call(site.hosts[name].command(line, user))
        case [name, "type", line]:
            status, screen = site.hosts[name].at_terminal(line)
            print(screen, end="")
            return status
        case [name, "cut"]:
            site.hosts[name].cut_power()
        case [name, "boot"]:
            site.hosts[name].boot()
        case [name, "reinstall"]:
            site.hosts[name].install()
        case [name, "supervise"]:
            site.hosts[name].supervise()
        case _:
            print(__doc__, file=sys.stderr)
            return os.EX_USAGE
    return 0


if __name__ == "__main__":
    sys.exit(control(Site(Path(sys.argv[1])), sys.argv[2:]))
