"""The faults of one node. Each lasts as long as its context."""

import random
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial

from live.faults import CGROUP_ROOT, control_group
from live.lab import Lab, LabError, descendants
from matrix import LASTING_S
from networks import BRIDGE, create_bridge

#: Drops all IP packets. Neighbour discovery passes, as ARP does.
FIREWALL = "".join(
    f"chain {hook} {{ type filter hook {hook} priority 0; policy drop; "
    "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept; }; "
    for hook in ("input", "output")
)

#: A starved node gets this much of each period of 100 ms.
QUOTA_US = 5000
#: The loops begin when they are in the control group, and end by themselves if the runner is killed.
BUSY_LOOPS = f"""for i in $(seq 20); do
    (sleep 1; while ((SECONDS < {2 * LASTING_S})); do :; done) >/dev/null 2>&1 &
    echo $! >>/run/loops
done"""


@contextmanager
def between(lab: Lab, begin: list[str], end: list[str]) -> Iterator[None]:
    lab.command(*begin).checked(" ".join(begin))
    try:
        yield
    finally:
        lab.command(*end).checked(" ".join(end))


def loss(percent: int, lab: Lab, node: str) -> AbstractContextManager[None]:
    """The switch port drops packets in both directions, and keeps its carrier."""
    return between(lab, ["loss", node, str(percent)], ["loss", node, "0"])


def carrier(lab: Lab, node: str) -> AbstractContextManager[None]:
    return between(lab, ["cut", node], ["heal", node])


def pause(lab: Lab, node: str) -> AbstractContextManager[None]:
    """All processes stop. The kernel still answers ARP."""
    return between(lab, ["freeze", node], ["thaw", node])


@contextmanager
def vm(lab: Lab, node: str) -> Iterator[None]:
    """The whole machine stops, as in a snapshot or a live migration."""
    with pause(lab, node), loss(100, lab, node):
        yield


def firewall(lab: Lab, node: str) -> AbstractContextManager[None]:
    nft = ["exec", node, "--", "nft"]
    return between(lab, [*nft, f"table inet reload {{ {FIREWALL} }}"], [*nft, "delete table inet reload"])


def recreate(lab: Lab, node: str) -> AbstractContextManager[None]:
    """The bridge is deleted with all its addresses, and returns with the node's own."""
    shell = ["exec", node, "--", "sh", "-c"]
    return between(lab, [*shell, f"ip link delete {BRIDGE}"], [*shell, create_bridge(node)])


@contextmanager
def starve(lab: Lab, node: str) -> Iterator[None]:
    """The node's ordinary processes share 5 % of a processor with twenty busy loops."""
    init = lab.init(node)
    if init is None:
        raise LabError(f"{node} is off")

    with control_group(lab, "cpu") as group:
        is_version_2 = (CGROUP_ROOT / "cgroup.controllers").exists()
        (group / ("cpu.max" if is_version_2 else "cpu.cfs_quota_us")).write_text(str(QUOTA_US))

        lab.shell(node, BUSY_LOOPS).checked("the busy loops")
        try:
            for process in descendants(init):
                # The quota does not apply to real-time processes, and some kernels refuse to move them.
                with suppress(OSError):
                    (group / "cgroup.procs").write_text(process.name)
            if not (group / "cgroup.procs").read_text():
                raise LabError(f"cannot move any process to {group}")
            yield
        finally:
            lab.shell(node, "kill -9 $(cat /run/loops); rm /run/loops")


@contextmanager
def steal(lab: Lab, node: str) -> Iterator[None]:
    """An overcommitted hypervisor: the machine stops for 0.2 to 1.2 s, every few seconds."""
    ended = threading.Event()

    def repeat() -> None:
        lengths = random.Random(1)
        while not ended.wait(lengths.uniform(1, 4)):
            with vm(lab, node):
                time.sleep(lengths.uniform(0.2, 1.2))

    with ThreadPoolExecutor(1) as pool:
        stops = pool.submit(repeat)
        try:
            yield
        finally:
            ended.set()
        stops.result()


@contextmanager
def power(lab: Lab, node: str) -> Iterator[None]:
    """The node does not return."""
    lab.command("kill", node).checked(f"kill {node}")
    yield


FAULTS: dict[str, Callable[[Lab, str], AbstractContextManager[None]]] = {
    "drop": partial(loss, 100),
    "loss5": partial(loss, 5),
    "loss20": partial(loss, 20),
    "carrier": carrier,
    "pause": pause,
    "vm": vm,
    "firewall": firewall,
    "recreate": recreate,
    "starve": starve,
    "steal": steal,
    "power": power,
}
