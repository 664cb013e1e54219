"""The topologies, with their corosync.conf and initial CIB."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

from live.configuration import section, value_set

VIP = "172.31.0.100"
REMOTE = "remote1"
# The lab host that runs corosync-qnetd.
ARBITER = "host"

# The first node is fenced this much later, because the nodes of a split pair would otherwise fence each other.
FENCING_DELAY_S = 5
# With FENCING_DELAY_S, this is the delay of docs/how-to/fencing.md, which favours the active node of a pair.
PRIORITY_DELAY_S = 15
SHARED_DEVICE = "power"
WEB_SERVER = "/run/relevo/relevo lab __hello"

LOGGING = ("to_logfile: yes", "logfile: /var/log/corosync/corosync.log", "to_syslog: no", "timestamp: hires")
SERVICE_AGENT = 'class="ocf" provider="ledger" type="Service"'


class Topology(StrEnum):
    FENCED = "fenced"
    UNFENCED = "unfenced"
    QDEVICE = "qdevice"
    LEVELS = "levels"
    REMOTE = "remote"
    MIXED = "mixed"
    FILE = "file"


@dataclass(frozen=True)
class Setup:
    topology: Topology = Topology.FENCED
    node_count: int = 2
    transport: str = "knet"
    is_upstream: bool = False
    has_upstream_corosync: bool = False
    # Only standbys have faults.
    spares_active_node: bool = False
    # The only service is an address of `relevo vip`.
    has_only_address: bool = False

    @property
    def options(self) -> list[str]:
        """The runner's arguments for this setup."""
        flags = {
            "--upstream": self.is_upstream,
            "--corosync=upstream": self.has_upstream_corosync,
            "--standby": self.spares_active_node,
            "--vip": self.has_only_address,
        }
        values = [f"--topology={self.topology}", f"--nodes={self.node_count}", f"--transport={self.transport}"]
        return values + [flag for flag, is_set in flags.items() if is_set]

    @property
    def nodes(self) -> list[str]:
        return [f"nodo{number}" for number in range(1, self.node_count + 1)]

    @property
    def hosts(self) -> list[str]:
        """The cluster nodes and the remote node."""
        return [*self.nodes, REMOTE] if self.topology == Topology.REMOTE else self.nodes

    @property
    def upstream_nodes(self) -> list[str]:
        if self.is_upstream:
            return self.nodes
        return self.nodes[1::2] if self.topology == Topology.MIXED else []

    @property
    def has_fencing(self) -> bool:
        return self.topology not in (Topology.UNFENCED, Topology.FILE)

    @property
    def has_fence_races(self) -> bool:
        return self.node_count == 2 and self.topology != Topology.QDEVICE

    @property
    def token_s(self) -> float:
        return 3 + 0.65 * (self.node_count - 2)

    @property
    def detection_s(self) -> float:
        """How long a node may be silent with Corosync's default timeouts: `token` plus `consensus`."""
        return self.token_s + 1.2 * self.token_s

    @property
    def primary_timeout_s(self) -> int:
        """The timeout of the primary's monitor. No write to the CIB completes until a silent node has been removed."""
        return round(self.detection_s) + 5 if self.spares_active_node else 20

    @property
    def exclusive_services(self) -> list[str]:
        """The services that must run on exactly one host."""
        common = ["primary", "fs", "app", "vip"]
        return [*common, "job"] if self.topology == Topology.REMOTE else common

    def units(self, host: str) -> list[str]:
        """The system services of a host, in the order in which they start."""
        if host == REMOTE:
            return ["pacemaker_remote"]
        if self.topology == Topology.FILE:
            return ["relevo"]
        if self.topology == Topology.QDEVICE:
            return ["corosync", "corosync-qdevice", "pacemaker"]
        return ["corosync", "pacemaker"]


def address(host: str) -> str:
    number = 151 if host == REMOTE else 10 + int(host.removeprefix("nodo"))
    return f"172.31.0.{number}"


def corosync_conf(setup: Setup, members: list[str]) -> str:
    totem = ["version: 2", "cluster_name: soak", f"transport: {setup.transport}", "ip_version: ipv4"]
    if setup.transport == "knet":
        totem += ["crypto_cipher: aes256", "crypto_hash: sha256"]
    if not (setup.has_fencing or setup.is_upstream or setup.has_upstream_corosync):
        # Most faults then outlast the token timeout.
        totem += ["token: 500", "token_coefficient: 0"]

    if setup.topology == Topology.QDEVICE:
        net = section("net", f"host: {ARBITER}", "algorithm: ffsplit", "tls: off")
        votes = section("device", "model: net", "votes: 1", net)
    else:
        votes = f"two_node: {int(len(members) == 2)}"

    nodes = [
        section("node", f"name: {node}", f"nodeid: {number}", f"ring0_addr: {address(node)}")
        for number, node in enumerate(setup.nodes, 1)
        if node in members
    ]
    return (
        section("totem", *totem)
        + section("nodelist", *nodes)
        + section("quorum", "provider: corosync_votequorum", votes)
        + section("logging", *LOGGING)
    )


def primitive(
    name: str,
    agent: str,
    parameters: Mapping[str, str],
    interval_s: int = 3,
    operations: str = "",
    meta: Mapping[str, str] | None = None,
    timeout_s: int | None = None,
) -> str:
    timeout = f' timeout="{timeout_s}s"' if timeout_s else ""
    monitor = f'<op id="{name}-monitor" name="monitor" interval="{interval_s}s"{timeout}/>'
    values = value_set("instance_attributes", f"{name}-values", parameters)
    if meta:
        values += value_set("meta_attributes", f"{name}-meta", meta)
    return f'<primitive id="{name}" {agent}>{values}<operations>{monitor}{operations}</operations></primitive>'


def fence_device(setup: Setup, host: str, strip: str) -> str:
    parameters = {"ip": strip, "pcmk_host_list": host, "pcmk_reboot_timeout": "15s"}
    if setup.has_fence_races and host == setup.nodes[0]:
        parameters["pcmk_delay_base"] = f"{FENCING_DELAY_S}s"
    return primitive(f"{strip}-{host}", 'class="stonith" type="fence_lab"', parameters, 60)


def shared_fence_device(setup: Setup) -> str:
    parameters = {"pcmk_host_list": " ".join(setup.nodes)}
    if setup.has_fence_races:
        parameters["pcmk_delay_base"] = f"{setup.nodes[0]}:{FENCING_DELAY_S}s"
    agent = 'class="stonith" type="fence_ledger"'
    start = f'<op id="{SHARED_DEVICE}-start" name="start" interval="0" timeout="60s"/>'
    return primitive(
        SHARED_DEVICE, agent, parameters, interval_s=20, operations=start, meta={"priority": "0"}, timeout_s=60
    )


def resources(setup: Setup) -> str:
    timeout = f"{setup.primary_timeout_s}s"
    primary_monitor = f'<op id="db-primary" name="monitor" interval="2s" role="Promoted" timeout="{timeout}"/>'
    # A recovery waits for several notifications on a host whose agents hang, and must end within the patience.
    notify = '<op id="db-notify" name="notify" interval="0" timeout="6s"/>'
    parts = [
        '<clone id="db-clone">',
        value_set("meta_attributes", "db-meta", {"promotable": "true", "notify": "true"}),
        primitive("db", SERVICE_AGENT, {}, operations=primary_monitor + notify),
        '</clone><group id="web">',
        primitive("fs", SERVICE_AGENT, {}),
        primitive("app", SERVICE_AGENT, {"command": WEB_SERVER} if setup.spares_active_node else {}),
        primitive("vip", 'class="ocf" provider="heartbeat" type="IPaddr2"', {"ip": VIP, "cidr_netmask": "16"}),
        "</group>",
    ]
    if setup.spares_active_node:
        parts.append(shared_fence_device(setup))
    elif setup.has_fencing:
        parts += [fence_device(setup, host, "strip-a") for host in setup.hosts]
    if setup.topology == Topology.LEVELS:
        parts += [fence_device(setup, host, "strip-b") for host in setup.hosts]
    if setup.topology == Topology.REMOTE:
        connection = {"server": address(REMOTE), "reconnect_interval": "15s"}
        parts.append(primitive(REMOTE, 'class="ocf" provider="pacemaker" type="remote"', connection))
        parts.append(primitive("job", SERVICE_AGENT, {}))
    return "".join(parts)


def constraints(setup: Setup) -> str:
    if setup.topology != Topology.REMOTE:
        return ""
    scores = {"job": "1000", "web": "-INFINITY", "db-clone": "-INFINITY"}
    return "".join(
        f'<rsc_location id="{name}-remote" rsc="{name}" node="{REMOTE}" score="{score}"/>'
        for name, score in scores.items()
    )


def fencing_levels(setup: Setup) -> str:
    if setup.topology != Topology.LEVELS:
        return ""
    levels = "".join(
        f'<fencing-level id="level-{index}-{host}" target="{host}" index="{index}" devices="{strip}-{host}"/>'
        for host in setup.hosts
        for index, strip in enumerate(("strip-a", "strip-b"), 1)
    )
    return f"<fencing-topology>{levels}</fencing-topology>"


def cib(setup: Setup) -> str:
    properties = {"stonith-enabled": str(setup.has_fencing).lower(), "load-threshold": "10000%"}
    defaults = {"resource-stickiness": "100"}
    if setup.has_fencing:
        # Fencing is retried and failures expire, because the cluster would otherwise rightly wait for an administrator.
        properties["stonith-max-attempts"] = "1000"
        defaults["failure-timeout"] = "15s"
    elif setup.node_count == 2:
        properties["no-quorum-policy"] = "ignore"
    if setup.spares_active_node and setup.has_fence_races:
        properties["priority-fencing-delay"] = f"{PRIORITY_DELAY_S}s"
        defaults["priority"] = "1"
    if setup.topology == Topology.REMOTE:
        # After a clean stop of the remote node, only the next scheduler run connects to it again.
        properties["cluster-recheck-interval"] = "45s"

    return f"""<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration>
        <crm_config>{value_set("cluster_property_set", "cib-bootstrap-options", properties)}</crm_config>
        <nodes/>
        <resources>{resources(setup)}</resources>
        <constraints>{constraints(setup)}</constraints>
        {fencing_levels(setup)}
        <rsc_defaults>{value_set("meta_attributes", "defaults", defaults)}</rsc_defaults>
        </configuration><status/></cib>"""
