"""The networks between the nodes and their client. The cluster itself always communicates over IPv4."""

from collections.abc import Callable
from dataclasses import dataclass

from live.client import CLIENT_HOST
from live.lab import Lab

BRIDGE = "br0"
#: The network namespace, inside the client's host, of a client for which that host is the router.
BEHIND_ROUTER = "client"

ROUTER = f"""
ip netns add {BEHIND_ROUTER}
ip link add lan up type veth peer name eth0 netns {BEHIND_ROUTER}
ip address add 192.0.2.1/24 dev lan
ip -n {BEHIND_ROUTER} address add 192.0.2.2/24 dev eth0
ip -n {BEHIND_ROUTER} link set eth0 up
ip -n {BEHIND_ROUTER} route add default via 192.0.2.1
echo 1 >/proc/sys/net/ipv4/ip_forward
"""


def own_address(node: str) -> str:
    return f"172.31.0.1{node[-1]}"


def create_bridge(node: str) -> str:
    """The script that puts a node's address on a bridge above its interface."""
    return f"""ip -batch - <<END
link add {BRIDGE} type bridge
link set eth0 master {BRIDGE}
address add {own_address(node)}/16 dev {BRIDGE}
link set {BRIDGE} up
END"""


def add_ipv6(lab: Lab, nodes: list[str]) -> None:
    for number, host in enumerate([CLIENT_HOST, *nodes], start=1):
        lab.shell(host, f"ip address add fd00::{number}/64 dev eth0 nodad").checked(f"IPv6 on {host}")


def add_router(lab: Lab, nodes: list[str]) -> None:
    lab.shell(CLIENT_HOST, f"set -e; {ROUTER}").checked("the router")
    for node in nodes:
        lab.shell(node, "ip route add 192.0.2.0/24 via 172.31.0.1").checked(f"the route of {node}")


def add_bridges(lab: Lab, nodes: list[str]) -> None:
    for node in nodes:
        lab.shell(node, f"ip address flush dev eth0 && {create_bridge(node)}").checked(f"the bridge of {node}")


@dataclass(frozen=True)
class Network:
    title: str
    prepare: Callable[[Lab, list[str]], None] | None = None
    relevo_address: str = "172.31.0.100"
    keepalived_address: str = "172.31.0.101"
    prefix: int = 16
    interface: str = "eth0"
    #: The client's network namespace, relative to the /proc entry of its host.
    client_namespace: str = "ns/net"


NETWORKS = {
    "ipv4": Network("IPv4"),
    "ipv6": Network("IPv6", add_ipv6, relevo_address="fd00::100", keepalived_address="fd00::101", prefix=64),
    "router": Network("client behind a router", add_router, client_namespace=f"root/run/netns/{BEHIND_ROUTER}"),
    "bridge": Network("addresses on a bridge", add_bridges, interface=BRIDGE),
}
