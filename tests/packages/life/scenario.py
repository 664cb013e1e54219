"""What the tests of the file and of the playbook share: a list of steps, and what they verify on the hosts."""

import argparse
import json
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

from live.checks import ScenarioError, check, wait_for

from .client import Client, watching
from .hosts import NETWORK, Host, Site, keep
from .stacks import ADDRESS, READY_TIMEOUT_S

FILE = "/etc/relevo/relevo.toml"
KEY = "/etc/relevo/key"
# A planned move takes a fraction of this. A failover after the loss of a node takes longer.
MOVE_S = 2.5
BARRIER = "relevo lab settle --local --seconds 10"


def output(host: Host, line: str) -> str:
    result = host.execute(line)
    check(result.returncode == 0, f"'{line}' failed on {host.name}:\n{result.stdout}{result.stderr}")
    return result.stdout.strip()


def expect(host: Host, line: str, expected: str) -> None:
    found = host.execute(line).stdout.split()
    check(found == expected.split(), f"'{line}' says {found} on {host.name}, not '{expected}'")


def new_hosts(site: Site, *names: str) -> list[Host]:
    """Hosts without Relevo, whose firewalls admit Corosync's links."""
    hosts = [site.hosts[name] for name in names]
    for host in hosts:
        host.install()
        output(host, f"ufw allow proto udp from {NETWORK}.0/24 to any port 5405:5406")
    return hosts


def holders(site: Site, address: str = ADDRESS) -> list[Host]:
    return [host for host in site.running() if host.has(address)]


def await_cluster(hosts: list[Host], address: str = ADDRESS, barrier: str = BARRIER) -> Host:
    """Waits until each host sees all as healthy, and one of them has the address. Returns that one."""

    def sees_all(host: Host) -> bool:
        result = host.execute(f"{barrier} >&2 && relevo vip --json")
        virtual_ips = json.loads(result.stdout)["virtual_ips"] if result.returncode == 0 else []
        healthy = [[node["name"] for node in vip["nodes"] if not node["problems"]] for vip in virtual_ips]
        return bool(healthy) and all(sorted(names) == [one.name for one in hosts] for names in healthy)

    site = hosts[0].site
    wait_for(
        f"a healthy cluster with {address}",
        lambda: all(map(sees_all, hosts)) and len(holders(site, address)) == 1,
        READY_TIMEOUT_S,
        1,
    )
    return holders(site, address)[0]


@contextmanager
def unserved_for_at_most(site: Site, limit_s: float) -> Iterator[Client]:
    client = Client(ADDRESS, lambda: False)
    with watching(site, client):
        yield client

    print(f"  The client was unserved for {client.unserved_s:.1f} s.")
    check(client.unserved_s <= limit_s, f"the client was unserved for more than {limit_s} s")
    check(limit_s > 0 or not client.has_lost_connection, "the client has lost its connection")


def run(part: str, description: str | None, sequences: Mapping[str, Sequence[Callable[[Site], None]]]) -> int:
    """Each sequence begins with new hosts, and ends at its first failure."""
    parser = argparse.ArgumentParser(f"tests/packages/check {part} REPOSITORY TARGET", description=description)
    parser.add_argument("directory", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--only", nargs="+", choices=sequences, default=list(sequences))
    parser.add_argument("--keep", action="store_true", help="keep the hosts after the first failure")
    arguments = parser.parse_args()

    site = Site(arguments.directory / "now/relevo")
    site.create()
    failed = []
    for name in arguments.only:
        try:
            for step in sequences[name]:
                began = time.monotonic()
                print(f"▸ {name}: {step.__name__}")
                step(site)
                print(f"✓ {name}: {step.__name__} ({time.monotonic() - began:.0f} s)")
        except ScenarioError as error:
            failed.append(name)
            print(f"✗ {name}: {error}")
            for host in site.running():
                print(f"On {host.name}:", host.execute("relevo status; journalctl -u relevo -n 15").stdout, sep="\n")
            if arguments.keep:
                keep([site])
        finally:
            site.clear()

    print(f"Failed: {' '.join(failed)}" if failed else "All steps have passed.")
    return 1 if failed else 0
