"""Generates series of events, and counts their verdicts."""

import random
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from .cluster import ROLE_AFTER, Cluster
from .differences import Comparison
from .services import describe, services
from .tally import Tally, is_ordinary
from .transitions import NoPlanError, Run, Scheduler, settle
from .verdicts import Verdict, compare

WALK_LENGTH = 4


@dataclass
class Explorer:
    ours: Scheduler
    reference: Scheduler
    is_verbose: bool = False
    # Whether our scheduler handles the events before the last one. It then meets the states that it has created.
    is_ours_leading: bool = False
    tally: Tally = field(default_factory=Tally)
    seen: set[int] = field(default_factory=set)

    @property
    def leader(self) -> Scheduler:
        return self.ours if self.is_ours_leading else self.reference

    def advance(self, cluster: Cluster, event: str) -> Cluster:
        event, _, steps = event.partition(" @")
        later = cluster if event == "start" else cluster.after(event)
        return settle(self.leader, later, float(steps)).cluster if steps else later

    def judge(self, cluster: Cluster, events: list[str]) -> Run | None:
        """Compares the schedulers on the last event. Returns the run of the leader, unless a plan is missing."""
        try:
            start = self.advance(cluster, events[-1])
            reference = settle(self.reference, start)

            # If the last node crashes, nothing fences it, and the model would count its resources as running.
            has_crash = any(" crashes " in event for event in events)
            is_judged = bool(reference.cluster.nodes_that_are("online")) or not has_crash
            identity = hash((is_ordinary(events), *reference.plans, *start.faults.items()))
            if is_judged and identity not in self.seen:
                self.seen.add(identity)
                case = Comparison(start, settle(self.ours, start), reference, self.ours, self.reference)
                self.record(cluster, events, *compare(case))
                return case.ours if self.is_ours_leading else reference
            return settle(self.ours, start) if self.is_ours_leading else reference
        except NoPlanError as error:
            verdict = Verdict.SKIPPED if error.scheduler is self.reference else Verdict.UNSAFE
            self.record(cluster, events, verdict, str(error))
            return None

    def record(self, cluster: Cluster, events: list[str], verdict: Verdict, details: str) -> None:
        self.tally.add(events, verdict)
        if verdict != Verdict.EQUAL and (verdict != Verdict.DOCUMENTED or self.is_verbose):
            kind = "ordinary" if is_ordinary(events) else "irregular"
            leader = " --ours-leads" if self.is_ours_leading else ""
            print(f"{verdict} {kind} {cluster.architecture.name}{leader} '{'; '.join(events)}' {details}", flush=True)

    def single_events(self, healthy: Cluster, pattern: re.Pattern[str]) -> None:
        for event in filter(pattern.search, all_events(healthy)):
            self.judge(healthy, [event])

    def recoveries(self, healthy: Cluster) -> None:
        """Tries each event, each repair after it, and each way to disturb a failover."""
        for event in all_events(healthy):
            run = self.judge(healthy, [event])
            if not run:
                continue
            if run.cluster.nodes_that_are("online"):
                for second in run.cluster.repairs():
                    self.judge(run.cluster, [event, second])
            if event.startswith(("lose", "standby", "ban")):
                for variant in disturbances(event, run):
                    self.judge(healthy, [variant])

    def pairs(self, healthy: Cluster, pattern: re.Pattern[str]) -> None:
        for first in filter(pattern.search, all_events(healthy)):
            run = self.judge(healthy, [first])
            if run and run.cluster.nodes_that_are("online"):
                for second in filter(pattern.search, all_events(run.cluster)):
                    self.judge(run.cluster, [first, second])

    def walk(self, cluster: Cluster, dice: random.Random) -> None:
        events: list[str] = []
        while len(events) < WALK_LENGTH and cluster.nodes_that_are("online"):
            kinds = [
                list(kind)
                for kind in (
                    cluster.node_events(),
                    cluster.failures(),
                    cluster.commands(),
                    cluster.surprises(),
                    cluster.repairs(),
                )
            ]
            event = dice.choice(dice.choice([kind for kind in kinds if kind]))
            run = self.judge(cluster, [*events, event])
            if run and run.changes and dice.random() < 0.3:
                event = dice.choice([event, *disturbances(event, run, ("fails", "crashes"))])
                run = self.judge(cluster, [*events, event])
            if not run:
                return
            cluster = self.advance(cluster, event) if " @" in event else run.cluster
            events.append(event)

    def replay(self, cluster: Cluster, events: list[str], keep: Path | None) -> None:
        for event in events[:-1] if events[0].startswith("start") else ["start", *events[:-1]]:
            cluster = self.advance(cluster, event)
            cluster = cluster if " @" in event else settle(self.leader, cluster).cluster
        start = self.advance(cluster, events[-1])
        print(f"before: {describe(services(start))}")

        for side, scheduler in (("ours", self.ours), ("reference", self.reference)):
            run = settle(scheduler, start)
            print(f"{side}: {' > '.join(run.trace)}\n  at rest: {describe(services(run.cluster))}")
            if keep:
                keep.mkdir(parents=True, exist_ok=True)
                for number, cib in enumerate(run.plans):
                    (keep / f"{side}-{number}.xml").write_text(cib)

        self.judge(cluster, events)


def all_events(cluster: Cluster) -> list[str]:
    return [*cluster.node_events(), *cluster.failures(), *cluster.commands(), *cluster.surprises(), *cluster.repairs()]


def disturbances(event: str, run: Run, faults: tuple[str, ...] = ("fails",)) -> Iterator[str]:
    """The variants of an event in which its recovery is interrupted."""
    yield from (f"{event} @{halves / 2:g}" for halves in range(1, 2 * run.steps))
    architecture = run.cluster.architecture
    for action in run.changes:
        if (
            action.task in ROLE_AFTER
            and action.place.node in architecture.nodes
            and architecture.setting(action.place.resource, "agent") != "fence"
        ):
            yield from (
                f"{event} + {action.task} {fault} {action.place.resource} {action.place.node}" for fault in faults
            )
