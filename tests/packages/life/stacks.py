"""What an administrator types for each task: for Relevo as its manual says, and for keepalived."""

import re
import time
from abc import ABC, abstractmethod
from pathlib import Path

from live.checks import check, wait_for

from .hosts import NETWORK, Host, Site
from .playbook import play

ADDRESS = f"{NETWORK}.10"
CHECK = "http://localhost/health"
GUIDE = Path(__file__).resolve().parents[3] / "docs/how-to/virtual-ip.md"
READY_TIMEOUT_S = 90
TIME_WAIT_UNIT = "time-wait.service"
# Pacemaker would have started within this time if it did not wait.
ORDERING_WAIT_S = 5


def from_guide(start: str) -> str:
    """The first command of the guide that begins with these words."""
    lines = [line for line in GUIDE.read_text().splitlines() if line.startswith(start)]
    check(lines, f"{GUIDE.name} has no command '{start}'")
    return lines[0].split("  #")[0].strip()


class Stack(ABC):
    def __init__(self, site: Site) -> None:
        self.site = site
        self.members: list[Host] = []

    def holders(self, address: str = ADDRESS) -> list[Host]:
        return [host for host in self.site.running() if host.has(address)]

    def holder(self) -> Host:
        holders = self.holders()
        check(len(holders) == 1, f"the address is on {[host.name for host in holders]}")
        return holders[0]

    def standby(self) -> Host:
        return next(host for host in self.members if host is not self.holder())

    def await_ready(self) -> None:
        wait_for("a healthy cluster", lambda: self.is_ready() and len(self.holders()) == 1, READY_TIMEOUT_S, 1)

    def new_host(self, host: Host) -> None:
        host.install()
        self.install(host)

    def bare_pair(self) -> None:
        self.site.clear()
        self.members = [self.site.hosts["lb1"], self.site.hosts["lb2"]]
        for host in self.members:
            host.install()

    def new_pair(self) -> None:
        self.bare_pair()
        for host in self.members:
            self.install(host)

    def spare_host(self) -> Host:
        return next(host for host in self.site.hosts.values() if host not in self.members)

    def claims_health(self) -> bool:
        """Whether a host reports that all is well."""
        return False

    def set_up_by_hand(self) -> None:
        """A setup that needs less of the product, so that the other steps also run if `set_up` fails."""
        self.set_up()

    def set_up_by_playbook(self) -> None:
        """Installs and sets up bare hosts."""
        for host in self.members:
            self.install(host)
        self.set_up()

    @abstractmethod
    def install(self, host: Host) -> None: ...

    @abstractmethod
    def set_up(self) -> None: ...

    @abstractmethod
    def is_ready(self) -> bool:
        """Whether each running host could take over."""

    @abstractmethod
    def define(self, addresses: list[str], url: str) -> None: ...

    @abstractmethod
    def remove_address(self, address: str) -> None: ...

    @abstractmethod
    def run_on_each_drained(self, command: str) -> None: ...

    @abstractmethod
    def admit(self, hosts: list[Host]) -> None:
        """Makes these of the members work, after they were added, reinstalled or renumbered."""

    @abstractmethod
    def add_unreachable(self, host: Host) -> None:
        """Tries to add a host that the cluster's packets do not reach."""

    @abstractmethod
    def remove(self, host: Host) -> None:
        """Takes out a host that is no longer among the members."""

    @abstractmethod
    def check_ordering_with_data(self, host: Host) -> None:
        """While the clock of this standby is not synchronised, a cluster with other resources must not start there."""

    @abstractmethod
    def remove_everything(self) -> None: ...


class Relevo(Stack):
    def install(self, host: Host) -> None:
        host.type(from_guide("sudo sh relevo"))
        check(not host.succeeds("test -e /usr/sbin/fence_ipmilan"), f"{host.name} has got the fence agents")

    def set_up(self) -> None:
        screen = self.members[0].type(from_guide("sudo relevo vip add"))
        check("pcs resource" not in screen, f"the plan shows pcs commands:\n{screen}")
        check(self.open_ports(screen) == self.members, f"not all firewalls have got commands:\n{screen}")

        self.await_ready()
        for host in self.members:
            host.type("sudo relevo doctor && sudo pcs cluster sync")

    def open_ports(self, screen: str) -> list[Host]:
        """Types the commands that the messages propose for each host, and returns those hosts."""
        proposals = re.findall(r"(.*)Run there:((?:\n +sudo .*)+)", screen)
        advised = []
        for host in self.site.running():
            if commands := "".join(lines for message, lines in proposals if host.name in message):
                host.type(f"set -e{commands}")
                advised.append(host)
        return advised

    def set_up_by_playbook(self) -> None:
        for host in self.members:
            host.type(f"sudo ufw allow from {NETWORK}.0/24")
        variables = {"virtual_ip": ADDRESS, "virtual_ip_options": ["--check", CHECK]}
        check(play(self.site, self.members, variables).changes() > 0, "the first run has reported no change")
        self.await_ready()

        state = "relevo cibadmin -Q -o configuration; cat /etc/corosync/corosync.conf; pidof corosync pacemakerd"
        before = [host.execute(state).stdout for host in self.members]
        check(play(self.site, self.members, variables).changes() == 0, "the second run has reported a change")
        check([host.execute(state).stdout for host in self.members] == before, "the second run has made a change")

    def set_up_by_hand(self) -> None:
        for host in self.members:
            host.type(f"sudo ufw allow from {NETWORK}.0/24 && sudo passwd hacluster")
        for host in self.members:
            self.members[0].type(f"sudo pcs host auth {host.name} addr={host.address} -u hacluster")
        self.members[0].type(f"sudo relevo vip add {ADDRESS} --nodes lb1,lb2 --check {CHECK}")

    def is_ready(self) -> bool:
        # The health stays degraded for some minutes after repeated faults.
        hosts = self.site.running()
        listings = (host.execute("relevo lab settle --local --seconds 10 && relevo vip").stdout for host in hosts)
        return all(listing.count(": healthy") == len(hosts) for listing in listings)

    def claims_health(self) -> bool:
        return any(host.succeeds("timeout 5 relevo status --check") for host in self.site.running())

    def define(self, addresses: list[str], url: str) -> None:
        self.standby().type(f"sudo relevo vip add {' '.join(addresses)} --check {url}")

    def remove_address(self, address: str) -> None:
        self.standby().type(f"sudo relevo vip remove {address}")
        check(self.holders(), "the removal of one address did not spare the other")

    def run_on_each_drained(self, command: str) -> None:
        self.members[0].type(f"sudo relevo rolling --run '{command}'")

    def declaration(self, hosts: list[Host]) -> str:
        """The guide's first command, with these nodes."""
        nodes = ",".join(host.address for host in hosts)
        return re.sub(r"--nodes \S+", f"--nodes {nodes}", from_guide("sudo relevo vip add"))

    def admit(self, hosts: list[Host]) -> None:
        command = self.declaration(self.members)
        holder = self.holder()
        status, screen = holder.at_terminal(command)
        has_opened_ports = bool(self.open_ports(screen))
        check(status == 0 or has_opened_ports, f"'{command}' failed on {holder.name}:\n{screen}")
        if status != 0:
            holder.type(command)

        self.await_ready()
        screen = holder.type(command)
        check("nothing to change" in screen, f"the repeated command has changed something:\n{screen}")

    def add_unreachable(self, host: Host) -> None:
        def configurations() -> list[str]:
            return [node.execute("cat /etc/corosync/corosync.conf; crm_node -l").stdout for node in self.members]

        before = configurations()
        host.type("sudo ufw allow 2224/tcp && sudo iptables -I INPUT -p udp -j DROP")
        status, screen = self.holder().at_terminal(self.declaration([*self.members, host]))
        check(status != 0, f"the addition of an unreachable node has succeeded:\n{screen}")
        # Pacemaker reads the node list a moment after its change.
        wait_for("the earlier configuration and nodes", lambda: configurations() == before, 10, 1)

    def remove(self, host: Host) -> None:
        self.holder().type(f"{self.declaration(self.members)} --remove-node {host.name}")
        check(not host.succeeds("pidof corosync pacemakerd"), f"the cluster still runs on {host.name}")

    def check_ordering_with_data(self, host: Host) -> None:
        def state() -> str:
            return host.execute("systemctl is-active pacemaker").stdout.strip()

        host.type("sudo pcs resource create data ocf:pacemaker:Dummy --wait && sudo systemctl stop pacemaker")
        host.type("sudo systemctl start --no-block pacemaker")
        time.sleep(ORDERING_WAIT_S)
        check(not host.succeeds("pidof pacemaker-controld"), "a cluster with data has not waited for the time")

        host.type(f"sudo systemctl stop {TIME_WAIT_UNIT}")
        wait_for("the start of Pacemaker", lambda: state() == "active", READY_TIMEOUT_S, 0.5)
        self.holder().type("sudo pcs resource delete data")

    def remove_everything(self) -> None:
        self.members[0].type("sudo pcs cluster destroy --all")
        for host in self.members:
            host.type("sudo apt-get -qy purge relevo")


class Keepalived(Stack):
    """With its default timers and without preemption, which is also Relevo's default."""

    def install(self, host: Host) -> None:
        host.type("sudo apt-get -qy --no-install-recommends install keepalived && sudo ufw allow to 224.0.0.18")

    def configure(self, host: Host, addresses: list[str], url: str) -> None:
        listed = "\n".join(f"{address}/24" for address in addresses)
        host.write(
            "/etc/keepalived/keepalived.conf",
            f"""global_defs {{
                script_user root
                enable_script_security
            }}
            vrrp_script web {{
                script "/usr/bin/curl -sf {url}"
                timeout 2
                fall 3
            }}
            vrrp_instance vip {{
                interface {host.interface}
                virtual_router_id 51
                nopreempt
                virtual_ipaddress {{
                    {listed}
                }}
                track_script {{
                    web
                }}
            }}
            """,
        )
        host.type("sudo systemctl reload-or-restart keepalived")

    def set_up(self) -> None:
        self.define([ADDRESS], CHECK)

    def is_ready(self) -> bool:
        state = "journalctl -b -u keepalived -o cat | grep Entering | tail -n 1 | grep -E 'BACKUP|MASTER'"
        return all(host.succeeds(f"systemctl is-active keepalived && {state}") for host in self.site.running())

    def define(self, addresses: list[str], url: str) -> None:
        for host in self.members:
            self.configure(host, addresses, url)

    def remove_address(self, address: str) -> None:
        self.set_up()

    def run_on_each_drained(self, command: str) -> None:
        for host in [self.standby(), self.holder()]:
            host.type(f"sudo systemctl stop keepalived && sudo {command} && sudo systemctl start keepalived")
            self.await_ready()

    def admit(self, hosts: list[Host]) -> None:
        for host in hosts:
            if not host.succeeds("test -e /etc/keepalived/keepalived.conf"):
                self.configure(host, [ADDRESS], CHECK)

    def add_unreachable(self, host: Host) -> None:
        """keepalived would have two masters, so Relevo is compared with an undisturbed pair."""

    def remove(self, host: Host) -> None:
        host.type("sudo systemctl stop keepalived")

    def check_ordering_with_data(self, host: Host) -> None:
        """keepalived has no other resources."""

    def remove_everything(self) -> None:
        for host in self.members:
            host.type("sudo apt-get -qy purge keepalived")
