"""A remote node with diskless SBD: it is reset before its resource is recovered, and not after a clean stop."""

from .. import cluster, sbd
from ..bed import Bed
from ..log import check
from ..timeouts import TOKEN_S, WATCHDOG_S


def run(bed: Bed) -> None:
    node, remote = bed.boot("n1", "n2")
    bed.note("set up")
    cluster.set_up([node])
    sbd.enable_diskless([node])
    remote.run("dpkg --remove --force-depends pacemaker; dpkg --install /srv/pacemaker-remote_*.deb")
    remote.run(f"sed -i 's/^SBD_WATCHDOG_TIMEOUT=.*/SBD_WATCHDOG_TIMEOUT={WATCHDOG_S}/' /etc/default/sbd")
    remote.run("systemctl enable sbd_remote")
    cluster.authenticate(node, [remote])
    node.run(f"pcs cluster node add-remote n2 op monitor interval={TOKEN_S}s timeout={WATCHDOG_S}s")
    protected = sbd.protect(bed, [node, remote])
    node.run(f"pcs constraint location {protected.service.name} prefers n2=1000")

    def reconnect() -> None:
        bed.heal()
        remote.wait_for_boot()
        remote.run("systemctl start pacemaker_remote")
        node.run("pcs resource refresh n2")
        protected.settle()

    protected.settle()
    # The cluster connects as soon as it can, which must not be before sbd has started.
    check("cannot be fenced" not in node.run("pcs status"), "the cluster has not found sbd on the remote node")
    with protected.harmless("systemctl stop pacemaker_remote") as begin:
        remote.run("systemctl stop pacemaker_remote")
        protected.service.wait_running(begin)
    for name, fault in (
        ("partition", protected.isolate),
        ("hung pacemaker-remoted", sbd.hang("pacemaker_remote")),
        ("failed stop", protected.fail_stop),
    ):
        reconnect()
        check(protected.active() is remote, "the resource has not returned to the remote node")
        protected.fail_over(name, fault)
