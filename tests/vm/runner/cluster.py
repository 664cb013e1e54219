"""Sets a cluster up with pcs and reads its state."""

from collections.abc import Sequence
from xml.etree import ElementTree

from live.checks import wait_for

from .bed import run_on
from .guest import Guest
from .timeouts import HOLD_MS, POLL_S, SETTLE_S, TOKEN_S


def names(guests: Sequence[Guest]) -> str:
    return " ".join(guest.name for guest in guests)


def authenticate(node: Guest, hosts: Sequence[Guest]) -> None:
    node.run(f"pcs host auth {names(hosts)} -u hacluster -p hacluster")


def set_up(nodes: Sequence[Guest], options: str = "") -> None:
    """Creates a cluster that is stopped and does not start at boot. `options` are for `pcs cluster setup`."""
    authenticate(nodes[0], nodes)
    nodes[0].run(f"pcs cluster setup test {names(nodes)} totem token={TOKEN_S * 1000} hold={HOLD_MS} {options}")
    run_on(nodes, "sync")


def start(nodes: Sequence[Guest]) -> None:
    nodes[0].run(f"pcs cluster start {names(nodes)}")
    wait_online(nodes)


def status(node: Guest) -> ElementTree.Element:
    """The XML of crm_mon, or an empty element while it fails."""
    result = node.attempt("crm_mon --output-as=xml --exclude=all --include=dc,nodes,resources 2>/dev/null")
    return ElementTree.fromstring(result.output) if result.status == 0 else ElementTree.Element("none")


def wait_online(nodes: Sequence[Guest]) -> None:
    """Waits until the first node has a DC and quorum, and sees all of them online."""

    def is_ready() -> bool:
        state = status(nodes[0])
        online = {node.get("name") for node in state.iterfind("nodes/node[@online='true'][@pending='false']")}
        has_quorum = state.find("summary/current_dc[@with_quorum='true']") is not None
        return has_quorum and online >= {node.name for node in nodes}

    wait_for(f"{names(nodes)} to be online", is_ready, SETTLE_S, POLL_S)


def wait_idle(node: Guest) -> None:
    """Waits until the cluster has no action left to run."""
    # One attempt at a time, because frequent polling would leave the agents of an emulated guest little processor time.
    barrier = "relevo lab settle --local --seconds 0"
    node.wait_until(f"if command -v relevo; then {barrier}; else crm_resource --wait --timeout=10s; fi")


def locations(node: Guest, resource: str, role: str = "Started") -> list[str]:
    """The nodes on which `node` sees the primitive `resource` in this role."""
    found = status(node).iterfind(f"resources//resource[@id='{resource}'][@role='{role}']/node")
    return sorted(element.attrib["name"] for element in found)
