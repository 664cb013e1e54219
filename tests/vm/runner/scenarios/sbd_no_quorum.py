"""Three nodes with diskless SBD: a node that loses quorum is reset under every no-quorum-policy."""

from .. import sbd
from ..bed import Bed
from ..guest import Guest


def run(bed: Bed) -> None:
    protected = sbd.three_diskless_nodes(bed)

    def set_policy(policy: str) -> None:
        protected.nodes[0].run(f"pcs property set no-quorum-policy={policy}")
        protected.settle()

    def isolate_and_crash(service: str) -> sbd.Fault:
        def fault(node: Guest) -> None:
            node.run("touch /run/fail-stop")
            protected.isolate(node)
            node.run(f"systemctl kill --kill-whom=main --signal=KILL {service}")

        return fault

    # A daemon that is restarted must not disarm the watchdog, which alone ends a resource that cannot be stopped.
    set_policy("freeze")
    for service in ("corosync", "pacemaker"):
        protected.survive(f"partition and crash of {service}", isolate_and_crash(service))

    for policy in ("freeze", "ignore", "stop", "demote", "suicide"):
        set_policy(policy)
        protected.survive(f"partition with no-quorum-policy={policy}", protected.isolate)
