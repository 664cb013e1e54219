"""`relevo protect --witness` gives a running pair watchdog fencing and a quorum device."""

from .. import cluster
from ..bed import Bed
from ..protect import protect_and_test, unfenced_cluster


def run(bed: Bed) -> None:
    *nodes, witness = bed.boot("n1", "n2", "witness")
    protected = unfenced_cluster(bed, nodes)
    cluster.authenticate(nodes[0], [witness])
    protect_and_test(protected, "--witness witness")
