"""The networks between the nodes and their clients. The cluster itself always communicates over IPv4."""

from dataclasses import dataclass

#: The network namespace, inside the client's host, of the clients for which that host is the router.
BEHIND_ROUTER = "client"


@dataclass(frozen=True)
class Family:
    title: str
    address: str
    prefix: int
    #: The router's address on the nodes' segment.
    gateway: str
    #: The network behind the router, without the last digit of its addresses.
    remote: str
    remote_prefix: int

    @property
    def is_ipv6(self) -> bool:
        return ":" in self.address

    @property
    def url(self) -> str:
        return f"http://[{self.address}]" if self.is_ipv6 else f"http://{self.address}"


FAMILIES = {
    "ipv4": Family("IPv4", "172.31.0.100", 16, gateway="172.31.0.1", remote="192.0.2.", remote_prefix=24),
    "ipv6": Family("IPv6", "fd00:31::100", 64, gateway="fd00:31::1", remote="fd00:32::", remote_prefix=64),
}


@dataclass(frozen=True)
class Network:
    title: str
    has_router: bool = False
    has_firewalls: bool = False

    @property
    def client_namespace(self) -> str:
        """The clients' network namespace, relative to the /proc entry of their host."""
        return f"root/run/netns/{BEHIND_ROUTER}" if self.has_router else "ns/net"


NETWORKS = {
    "direct": Network("no firewall"),
    "router": Network("router", has_router=True),
    "firewalls": Network("router and firewalls", has_router=True, has_firewalls=True),
}

ROUTER = """
ip netns add {namespace}
ip link add lan up type veth peer name eth0 netns {namespace}
ip address add {remote}1/{prefix} dev lan {flags}
ip -n {namespace} address add {remote}2/{prefix} dev eth0 {flags}
ip -n {namespace} link set eth0 up
ip -n {namespace} route add default via {remote}1
sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
nft -f - <<END
table inet router {{
    chain forward {{
        type filter hook forward priority 0; policy drop
        ct state invalid drop
        ct state established,related accept
        iifname lan accept
    }}
}}
END
"""

# The nodes answer no ping. Protocol 112 is keepalived's, and `relevo rolling` needs SSH.
FIREWALL = """
nft -f - <<END
table inet firewall {{
    chain input {{
        type filter hook input priority 0; policy drop
        ct state invalid drop
        ct state established,related accept
        iifname lo accept
        icmpv6 type {{ nd-neighbor-solicit, nd-neighbor-advert }} accept
        ip saddr {{ {nodes} }} tcp dport {{ 22, 2224 }} accept
        ip saddr {{ {nodes} }} udp dport {{ 5405, 5406 }} accept
        meta l4proto 112 accept
        tcp dport {{ {ports} }} accept
    }}
}}
END
"""


def own_address(node: str) -> str:
    return f"172.31.0.1{node[-1]}"


def client_script(family: Family, network: Network) -> str:
    """The commands that configure the client's host."""
    lines = []
    if family.is_ipv6:
        lines.append(f"ip address add {family.gateway}/{family.prefix} dev eth0 nodad")
    if network.has_router:
        flags = "nodad" if family.is_ipv6 else ""
        lines.append(
            ROUTER.format(namespace=BEHIND_ROUTER, remote=family.remote, prefix=family.remote_prefix, flags=flags)
        )
    return "\n".join(lines)


def node_script(family: Family, network: Network, node: str, nodes: list[str], ports: list[int]) -> str:
    """The commands that configure a node after each boot. `ports` are those of its services."""
    lines = []
    if family.is_ipv6:
        lines.append(f"ip address add fd00:31::1{node[-1]}/{family.prefix} dev eth0 nodad")
    if network.has_router:
        lines.append(f"ip route add {family.remote}0/{family.remote_prefix} via {family.gateway}")
    if network.has_firewalls:
        lines.append(FIREWALL.format(nodes=", ".join(map(own_address, nodes)), ports=", ".join(map(str, ports))))
    return "\n".join(lines)
