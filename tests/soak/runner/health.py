"""Checks of a cluster's present state. Each returns a complaint, or None."""

from xml.etree.ElementTree import Element

from .cluster import Cluster
from .configuration import Topology

STATUS = "crm_mon -1 --output-as=xml"


def outage(cluster: Cluster) -> str | None:
    for service in cluster.setup.exclusive_services:
        holders = cluster.holders(service)
        if len(holders) != 1:
            return f"{service} runs on {holders}"
    return None


def unmonitored(cluster: Cluster, services: list[str], since: float) -> str | None:
    """This also finds a service on a frozen host, which still holds its lock."""
    for service in services:
        for host in cluster.holders(service):
            if service != "vip" and not cluster.ledger.was_monitored(host, service, since):
                return f"{service} is not monitored on {host}"
    return None


def any_defect(cluster: Cluster) -> str | None:
    """None if everything runs, all nodes agree and report the truth, and the cluster is at rest."""
    nodes = cluster.setup.nodes
    if complaint := outage(cluster):
        return complaint
    if (holders := cluster.holders("db")) != nodes:
        return f"db runs on {holders}"

    dcs = set()
    for node in nodes:
        status = cluster.query(node, STATUS)
        if status is None:
            return f"{node} gives no status"
        if complaint := wrong_status(cluster, status):
            return f"{node} {complaint}"
        dcs.add(dc_of(status))
    if len(dcs) != 1 or None in dcs:
        return f"the nodes name these DCs: {dcs}"

    return cluster.lab.unrest(nodes) or missing_device_vote(cluster)


def dc_of(status: Element) -> str | None:
    dc = status.find("summary/current_dc")
    return None if dc is None else dc.get("name")


def wrong_status(cluster: Cluster, status: Element) -> str | None:
    online = [node.get("name") for node in status.findall("nodes/node[@online='true'][@unclean='false']")]
    if set(online) != set(cluster.setup.hosts):
        return f"shows only {online} online"
    if status.find("fence_history/fence_event[@status='pending']") is not None:
        return "shows pending fencing"
    # Plans for a cluster without fencing make no action fail, or clean up afterwards.
    if not cluster.setup.has_fencing and status.find("failures/failure") is not None:
        return "shows a failed action"

    for service in cluster.setup.exclusive_services:
        which = "@role='Promoted'" if service == "primary" else f"@id='{service}'"
        shown = [node.get("name") for node in status.findall(f"resources//resource[{which}][@failed='false']/node")]
        if shown != (holders := cluster.holders(service)):
            return f"shows {service} on {shown}, but it runs on {holders}"
    return None


def missing_device_vote(cluster: Cluster) -> str | None:
    if cluster.setup.topology != Topology.QDEVICE:
        return None
    for node in cluster.setup.nodes:
        if not cluster.on(node, f"corosync-quorumtool -s | grep 'Total votes: *{cluster.setup.node_count + 1}'").ok:
            return f"{node} lacks the vote of the quorum device"
    return None


def lost_change(cluster: Cluster) -> str | None:
    for node in cluster.setup.nodes:
        copy = cluster.on(node, "cibadmin --query --scope rsc_defaults")
        lost = [name for name in cluster.acknowledged if f'"{name}"' not in copy.output]
        if copy.ok and lost:
            return f"{node} lacks {lost}"
    return None


def refused_change(cluster: Cluster, number: int) -> str | None:
    node = cluster.setup.nodes[number % cluster.setup.node_count]
    result = cluster.on(node, f"crm_attribute -n probe --update {number} && crm_attribute -n probe --query --quiet")
    if result.output.strip() != str(number):
        return f"{node} does not accept a change: {result.output}{result.errors}"
    return None
