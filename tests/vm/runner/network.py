"""The bed's network: one bridge in the runner's own network namespace, with no route to anywhere else."""

from collections.abc import Iterable

from .host import run

BRIDGE = "switch"
PREFIX_LENGTH = 24
# The runner's own address, where the power switch and the iSCSI target listen.
BED_ADDRESS = "10.77.0.1"
# The guests have no IPv6 address unless a scenario adds one.
BED_IPV6_ADDRESS = "fd00:77::1/64"
ADDRESSES = {"n1": "10.77.0.11", "n2": "10.77.0.12", "n3": "10.77.0.13", "n4": "10.77.0.14", "witness": "10.77.0.20"}

FILTER = """
add table bridge bed
add set bridge bed cut { type ifname . ifname; }
add chain bridge bed forward { type filter hook forward priority 0; }
add rule bridge bed forward iifname . oifname @cut drop
"""


def hosts_file() -> str:
    entries = {"localhost": "127.0.0.1", "power-switch": BED_ADDRESS, **ADDRESSES}
    return "".join(f"{address} {name}\n" for name, address in entries.items())


def create() -> None:
    run("ip", "link", "set", "lo", "up")
    # A bridge would otherwise change its MAC address when a port is added.
    run("ip", "link", "add", BRIDGE, "address", "52:54:00:77:00:01", "up", "type", "bridge")
    run("ip", "address", "add", f"{BED_ADDRESS}/{PREFIX_LENGTH}", "dev", BRIDGE)
    run("ip", "address", "add", BED_IPV6_ADDRESS, "dev", BRIDGE, "nodad")
    run("nft", FILTER)


def add_port(name: str) -> None:
    run("ip", "tuntap", "add", name, "mode", "tap")
    run("ip", "link", "set", name, "master", BRIDGE, "up")


def cut(pairs: Iterable[tuple[str, str]]) -> None:
    """Drops all frames between the two ports of each pair, in both directions."""
    elements = ", ".join(f'"{one}" . "{other}", "{other}" . "{one}"' for one, other in pairs)
    run("nft", f"add element bridge bed cut {{ {elements} }}")


def heal() -> None:
    run("nft", "flush set bridge bed cut")
