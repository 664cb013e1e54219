"""`relevo protect --disk` gives a running pair SBD with a shared disk."""

from .. import sbd
from ..bed import Bed
from ..protect import protect_and_test, unfenced_cluster


def run(bed: Bed) -> None:
    disk = bed.disk("sbd", 8)
    nodes = bed.boot("n1", "n2", disks={"n1": [disk], "n2": [disk]})
    protected = unfenced_cluster(bed, nodes)
    sbd.allow_slow_agent(nodes[0])
    protect_and_test(protected, f"--disk {disk.path}")
