"""Plays rounds in which the active node must not be fenced, stop anything, or fail its client."""

import re
import time
from contextlib import contextmanager

from live.client import requests
from live.lab import LabError

from .. import faults, health
from ..cluster import Cluster
from ..configuration import VIP
from ..judge import STABLE_S, Judge, Outcome, Verdict
from ..plan import Plan, Step

DEFAULT_ARRANGEMENT = Step(0, 0, "arrange", "dc", "standby")


class ActiveNode:
    """What has happened to a node since this object was created."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self._cluster = cluster
        self._name = name
        self._boot = cluster.lab.init(name)
        self._since = time.time()

    def fencing(self) -> str | None:
        return None if self._cluster.lab.init(self._name) == self._boot else f"{self._name} lost its power"

    def interruption(self) -> str | None:
        # A failed monitor counts by itself, because its failure can expire before the DC gets to the recovery.
        harm = re.compile(rf" {self._name} (begins stop|begins demote|failed) | vip on (?!\['{self._name}'\])")
        for entry in self._cluster.ledger.entries(self._since):
            if harm.search(entry):
                return entry.split(maxsplit=1)[1]

        for service in ("db", *self._cluster.setup.exclusive_services):
            if self._name not in self._cluster.holders(service):
                return f"{service} does not run on {self._name}"
        return None


class StandbyJudge(Judge):
    _POLL_S = 2.0

    def play(self, plan: Plan) -> Outcome:
        arrangement, *steps = plan if plan[0].kind == "arrange" else [DEFAULT_ARRANGEMENT, *plan]
        roles = self._cast(arrangement.target)
        outcome = Outcome(roles={role: roles[role] for role in ("active", "dc")})

        self._arrange(roles["active"], roles.get(arrangement.arguments, arrangement.arguments), outcome)
        if steps and not outcome.verdicts:
            self._play_faults(steps, roles, outcome)
        self._judge_logs(outcome)
        return outcome

    def _cast(self, target: str) -> dict[str, str]:
        """The roles once the services have moved to the target."""
        roles = self._roles()
        active = roles.get(target, target)
        if active not in self._cluster.setup.nodes:
            raise LabError("the target of 'arrange' must be dc, member or a host")

        standbys = [node for node in self._cluster.setup.nodes if node != active]
        standbys.sort(key=lambda node: node != roles["dc"])
        return {
            "dc": roles["dc"],
            "member": roles["member"],
            "active": active,
            "standby": standbys[0],
            "spare": standbys[-1],
        }

    def _arrange(self, active: str, device_node: str, outcome: Outcome) -> None:
        cluster = self._cluster
        # A fencing that the previous round has left behind must not pass unnoticed.
        serving = [ActiveNode(cluster, node) for node in cluster.holders("app")]

        with contextmanager(faults.arrange)(cluster, active, device_node) as has_arrived:
            if not has_arrived:
                outcome.add(Verdict.DEGRADED, f"the resources did not move to {active} and {device_node}")
            else:
                outcome.add(Verdict.DEGRADED, cluster.lab.unrest(cluster.setup.nodes, round(self._patience_s)))

        for node in serving:
            outcome.add(Verdict.FENCED, node.fencing())

    def _play_faults(self, steps: Plan, roles: dict[str, str], outcome: Outcome) -> None:
        cluster = self._cluster
        active = ActiveNode(cluster, roles["active"])

        def check() -> str | None:
            self._start_nodes_after_late_fencing(outcome)
            return health.any_defect(cluster)

        with requests(cluster, VIP, roles["active"]) as failure:
            self._apply(steps, roles, outcome)
            cluster.ledger.note("faults ended")

            # The standby's return belongs to the round, because it can do harm too.
            if not active.interruption():
                services = ["db", *cluster.setup.exclusive_services]
                defect, outcome.recovery_s = self._await(check, services, STABLE_S, self._patience_s)
                outcome.add(Verdict.DEGRADED, defect)

        outcome.add(Verdict.FENCED, active.fencing())
        outcome.add(Verdict.INTERRUPTED, active.interruption())
        outcome.add(Verdict.UNSERVED, failure.result())
