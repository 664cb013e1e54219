"""Plays rounds on one cluster and gives the verdicts."""

import re
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from enum import StrEnum
from itertools import permutations

from live.lab import LabError, read_text

from . import health, reports
from .cluster import Cluster
from .configuration import FENCING_DELAY_S
from .faults import KINDS
from .pager import Pager
from .plan import Plan, Step, show

# Marks a step in the ledger, such as a signal to a host that was off.
NO_EFFECT = "without effect:"

START_TIMEOUT_S = 180
# How long a cluster must stay healthy. This exceeds the monitor interval, so that a failure has been noticed.
STABLE_S = 3.5
# The same while a fault lasts, in addition to the detection time. It also covers a delayed fencing.
STABLE_DURING_FAULT_S = STABLE_S + FENCING_DELAY_S

PANIC = re.compile(r"panicked at|Internal error|terminated with signal (4|6|7|11)\b|the scheduler failed on this")
# How far a measure may exceed its first value, by unit.
ALLOWED_GROWTH = {"kB": 20_000, "descriptors": 25, "threads": 8, "files": 60, "zombies": 5}
# Prints lines of OWNER UNIT VALUE.
MEASURE = """
    for name in corosync pacemakerd pacemaker-contr pacemaker-remot pcsd run watch-network; do
        pid=$(pgrep -ox $name || pgrep -of "^[^ ]*relevo (healthcheck )?$name") || continue
        awk -v name=$name '/^RssAnon/ {print name, "kB", $2} /^Threads/ {print name, "threads", $2}' /proc/$pid/status
        echo $name descriptors $(ls /proc/$pid/fd | wc -l)
    done
    for place in /run /dev/shm; do echo $place files $(find $place -xdev | wc -l); done
    echo host zombies $(ps axo stat | grep -c Z)"""
WAITS_FOR_ALL = "corosync-quorumtool -s | grep '^Flags:.*WaitForAll' | grep -v Quorate"
OWN_FENCING = "We were allegedly just fenced"
LEFT_BY_COMMANDS = "//nvpair[@name='standby' or @name='maintenance-mode']|//rsc_location[starts-with(@id,'cli-')]"


class Verdict(StrEnum):
    TWICE = "twice"
    OVERLAP = "overlap"
    STALLED = "stalled"
    OUTAGE = "outage"
    DEGRADED = "degraded"
    LOST = "lost"
    PANIC = "panic"
    GROWTH = "growth"
    MISREPORTED = "misreported"
    FENCED = "fenced"
    INTERRUPTED = "interrupted"
    UNSERVED = "unserved"


@dataclass
class Outcome:
    began: float = field(default_factory=time.time)
    verdicts: dict[Verdict, str] = field(default_factory=dict)
    # The time spent waiting for recovery, during lasting faults and after all faults.
    recovery_s: float = 0
    # The hosts that had the roles, if the round's summary names them.
    roles: dict[str, str] = field(default_factory=dict)

    def add(self, verdict: Verdict, complaint: str | None) -> None:
        if complaint:
            self.verdicts.setdefault(verdict, complaint)

    def __str__(self) -> str:
        verdicts = ", ".join(f"{verdict.upper()} ({complaint})" for verdict, complaint in self.verdicts.items())
        roles = "".join(f", {role} {host}" for role, host in self.roles.items())
        return f"{verdicts or 'ok'} after {self.recovery_s:.0f} s{roles}"


class Judge:
    _POLL_S = 1.0

    def __init__(self, cluster: Cluster, patience_s: float) -> None:
        self._cluster = cluster
        self._patience_s = patience_s
        self._rounds = 0
        self._pager = Pager(cluster)
        self._first_sizes: dict[tuple[str, str], int] = {}

    def await_start(self) -> Outcome:
        outcome = Outcome()
        self._await_health(outcome, START_TIMEOUT_S)
        if not outcome.verdicts:
            self._pager.subscribe()
        self._first_sizes = self._sizes()
        self._judge_logs(outcome)
        return outcome

    def play(self, plan: Plan) -> Outcome:
        cluster = self._cluster
        self._rounds += 1
        outcome = Outcome()
        with reports.Client(cluster, plan) as client:
            self._apply(plan, self._roles(), outcome)
            cluster.ledger.note("faults ended")
            if not outcome.verdicts:
                self._await_health(outcome, self._patience_s)

        outcome.add(Verdict.MISREPORTED, client.complaint())
        if not outcome.verdicts:
            alarm, _ = self._await(self._misreport, [], 0, self._patience_s)
            outcome.add(Verdict.MISREPORTED, alarm or self._pager.false_recovery(client))
            outcome.add(Verdict.LOST, health.lost_change(cluster))
            outcome.add(Verdict.GROWTH, self._growth())
            outcome.add(Verdict.DEGRADED, health.refused_change(cluster, self._rounds))
        self._judge_logs(outcome)
        return outcome

    def _erase_failed_fencing(self) -> None:
        """Does what the health asks for, once a failed fencing is its only problem on all nodes.

        A fencing that was abandoned or followed by a success stays in the history, where it must not affect the health.
        """
        cluster = self._cluster
        nodes = reports.reporting_nodes(cluster)
        if any(reports.problems(cluster, node) != ["unfenceable"] for node in nodes):
            return

        for node in nodes:
            for target in reports.failed_targets(cluster, node):
                cluster.ledger.note(f"{node} erases the fencing history of {target}")
                cluster.on(node, f"pcs stonith history cleanup {target}")

    def _misreport(self) -> str | None:
        self._erase_failed_fencing()
        return reports.false_alarm(self._cluster) or self._pager.loose_end()

    def _apply(self, plan: Plan, roles: dict[str, str], outcome: Outcome) -> None:
        """Runs the steps. Lasting faults end only after the services have recovered, or have failed to."""
        self._cluster.ledger.note(f"round {show(plan)} with {roles}")
        # Released by a lasting step when it has begun, and by any other when it has ended.
        progress = threading.Semaphore(0)
        judged = threading.Event()

        with ThreadPoolExecutor(len(plan)) as pool:
            try:
                results = pool.map(lambda step: self._perform(step, roles, progress, judged), plan)
                for _ in plan:
                    progress.acquire()
                if any(step.duration is None for step in plan):
                    self._await_services(outcome)
            finally:
                judged.set()
            list(results)

    def _perform(
        self, step: Step, roles: dict[str, str], progress: threading.Semaphore, judged: threading.Event
    ) -> None:
        ledger = self._cluster.ledger
        node = roles.get(step.target, step.target)
        label = f"{step.kind} {node} {step.arguments}"
        try:
            time.sleep(step.start)
            ledger.note(label)
            began = time.monotonic()
            with contextmanager(KINDS[step.kind].act)(self._cluster, node, *step.arguments.split()) as took_effect:
                if not took_effect:
                    ledger.note(f"{NO_EFFECT} {label}")
                if step.duration is None:
                    progress.release()
                judged.wait(step.duration)
        finally:
            progress.release()

        if step.duration != 0:
            ledger.note(f"end of {label} after {time.monotonic() - began:.2f} s")
        if step.duration is None and not took_effect:
            raise LabError(f"the lasting fault had no effect: {label}")

    def _roles(self) -> dict[str, str]:
        nodes = self._cluster.setup.nodes
        status = self._cluster.query(nodes[0], health.STATUS)
        dc = None if status is None else health.dc_of(status)
        roles = {"dc": dc or nodes[0]}
        for service in ("primary", "app"):
            roles[service] = (self._cluster.holders(service) or nodes)[0]
        roles["member"] = [node for node in nodes if node != roles["dc"]][-1]
        roles["idle"] = [node for node in nodes if node != roles["app"]][-1]
        return roles

    def _await_services(self, outcome: Outcome) -> None:
        cluster = self._cluster
        stable_s = cluster.setup.detection_s + STABLE_DURING_FAULT_S
        complaint, waited_s = self._await(
            lambda: health.outage(cluster), cluster.setup.exclusive_services, stable_s, self._patience_s
        )
        outcome.recovery_s += waited_s
        outcome.add(Verdict.STALLED, complaint)

    def _await_health(self, outcome: Outcome, timeout_s: float) -> None:
        cluster = self._cluster

        def check() -> str | None:
            self._withdraw_commands()
            self._start_awaited_node(outcome)
            self._start_nodes_after_late_fencing(outcome)
            return health.any_defect(cluster)

        complaint, waited_s = self._await(check, ["db", *cluster.setup.exclusive_services], STABLE_S, timeout_s)
        outcome.recovery_s += waited_s
        outcome.add(Verdict.OUTAGE if health.outage(cluster) else Verdict.DEGRADED, complaint)

    def _await(
        self, check: Callable[[], str | None], services: list[str], stable_s: float, timeout_s: float
    ) -> tuple[str | None, float]:
        """Waits until the check has passed for `stable_s`, and the services have been monitored in that period.

        Returns the complaint that remains at the timeout, and the time until that period began.
        """
        began = time.time()
        good_since = began
        while True:
            complaint = check()
            now = time.time()
            if complaint:
                good_since = now
            elif now - good_since > stable_s:
                complaint = health.unmonitored(self._cluster, services, good_since)
                if complaint is None:
                    return None, good_since - began

            if complaint and now - began > timeout_s:
                return complaint, now - began
            time.sleep(self._POLL_S)

    def _withdraw_commands(self) -> None:
        """An undo that a minority accepted may rightly be lost. This changes nothing unless that has happened."""
        selection = f'--xpath "{LEFT_BY_COMMANDS}"'
        script = f"cibadmin --query {selection} && cibadmin --delete-all --force {selection}"
        self._cluster.on(self._cluster.setup.nodes[0], script, 5)

    def _start_awaited_node(self, outcome: Outcome) -> None:
        """Starts a node whose Corosync was killed in this round, if its peer has restarted instead of fencing it.

        As upstream, `wait_for_all` then keeps a pair down until an administrator acts.
        """
        cluster = self._cluster
        if cluster.setup.node_count != 2 or not cluster.setup.has_fencing:
            return

        entries = cluster.ledger.entries(outcome.began)
        for node, peer in permutations(cluster.setup.nodes):
            was_killed = any(f" kill {node} " in entry and "corosync" in entry for entry in entries)
            if was_killed and cluster.on(node, "! pgrep -x corosync").ok and cluster.on(peer, WAITS_FOR_ALL).ok:
                cluster.ledger.note(f"{node} is started by hand, because {peer} waits for it")
                cluster.start(node)

    def _start_nodes_after_late_fencing(self, outcome: Outcome) -> None:
        """Starts each upstream node of a mixed cluster that learned of its fencing only after the reboot.

        Such a node also shuts down among upstream nodes, as this run shows:
        `--upstream --nodes 3 --plan '0 20 strip nodo2 late; 2 0 fence nodo2'`.
        """
        cluster = self._cluster
        if cluster.setup.is_upstream:
            return

        entries = cluster.ledger.entries(outcome.began)
        for node in cluster.setup.upstream_nodes:
            has_rebooted = any(f" {node} is on" in entry for entry in entries)
            log = read_text(cluster.lab.files(node) / "log/pacemaker/pacemaker.log")
            _, _, since_start = log.rpartition("Starting Pacemaker")
            if has_rebooted and OWN_FENCING in since_start and cluster.on(node, "! pgrep -x corosync").ok:
                cluster.ledger.note(f"{node} is started by hand, because it has shut down after its fencing")
                cluster.start(node)

    def _judge_logs(self, outcome: Outcome) -> None:
        cluster = self._cluster
        for entry in cluster.ledger.entries(outcome.began):
            # Without fencing, both sides of a partition rightly run a service.
            if " TWICE " in entry and cluster.setup.has_fencing:
                outcome.add(Verdict.TWICE, entry.strip())
            if " OVERLAP " in entry:
                outcome.add(Verdict.OVERLAP, entry.strip())

        for host in cluster.setup.hosts:
            for file in cluster.lab.logs(host):
                for line in filter(PANIC.search, read_text(file).splitlines()):
                    outcome.add(Verdict.PANIC, f"{host}: {line}")

    def _sizes(self) -> dict[tuple[str, str], int]:
        """The largest value on any host, by owner and unit. Upstream's leaks are not judged in a mixed cluster."""
        setup = self._cluster.setup
        sizes: dict[tuple[str, str], int] = {}
        for host in setup.hosts:
            if setup.is_upstream or host not in setup.upstream_nodes:
                for line in self._cluster.on(host, MEASURE).output.splitlines():
                    owner, unit, value = line.split()
                    sizes[owner, unit] = max(int(value), sizes.get((owner, unit), 0))
        return sizes

    def _growth(self) -> str | None:
        for (owner, unit), value in self._sizes().items():
            first = self._first_sizes.setdefault((owner, unit), value)
            if value > first + ALLOWED_GROWTH[unit]:
                return f"{owner}: from {first} to {value} {unit}"
        return None
