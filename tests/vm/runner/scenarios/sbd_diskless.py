"""Three nodes with diskless SBD: a failed node is reset, and only then is its resource recovered."""

from .. import sbd
from ..bed import Bed
from ..guest import Guest


def run(bed: Bed) -> None:
    protected = sbd.three_diskless_nodes(bed)
    protected.survive("power cut", Guest.power_off)
    protected.survive("hung Corosync", sbd.hang("corosync"))

    with protected.unnoticed("hung supervisor"):
        sbd.hang("pacemaker")(protected.active())
    protected.survive("hung supervisor and controller", sbd.hang_pacemaker)

    protected.survive("failed stop", protected.fail_stop)
    protected.survive("hung sbd", sbd.hang("sbd"))
    protected.fail_over("pcs stonith fence", protected.fence)
