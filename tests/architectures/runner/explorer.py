"""Generates series of events, and counts their verdicts."""

import random
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from .cluster import ROLE_AFTER, Cluster
from .services import services
from .transitions import Run, Scheduler, settle
from .verdicts import compare, is_harmful

WALK_LENGTH = 4
ACCEPTED = (Path(__file__).parent.parent / "accepted.txt").read_text().splitlines()


@dataclass
class Explorer:
    ours: Scheduler
    reference: Scheduler
    is_verbose: bool
    counts: Counter[str] = field(default_factory=Counter)
    grades: Counter[str] = field(default_factory=Counter)
    seen: set[int] = field(default_factory=set)

    def advance(self, cluster: Cluster, event: str) -> Cluster:
        event, _, steps = event.partition(" @")
        later = cluster if event == "start" else cluster.after(event)
        return settle(self.reference, later, float(steps)).cluster if steps else later

    def judge(self, cluster: Cluster, events: list[str]) -> Run:
        """Compares the schedulers on the last event, and returns the run of the reference."""
        start = self.advance(cluster, events[-1])
        reference = settle(self.reference, start)
        identity = hash((*reference.plans, *start.faults.items()))

        # If the last node crashes, nothing fences it, and the model would count its resources as running.
        has_crashed = any(" crashes " in event for event in events) and not reference.cluster.nodes_that_are("online")
        if identity in self.seen or has_crashed:
            return reference
        self.seen.add(identity)

        ours = settle(self.ours, start)
        verdict, details = compare(ours, reference)

        self.counts[verdict] += 1
        case = f"{cluster.architecture.name} '{'; '.join(events)}'"
        if verdict in ("worse", "mixed"):
            grade = "accepted" if case in ACCEPTED else "harmful" if is_harmful(ours, reference) else "minor"
            self.grades[grade] += 1
            print(f"{verdict} {case} {details} ({grade})", flush=True)
        elif self.is_verbose and verdict != "equal":
            print(f"{verdict} {case} {details}", flush=True)
        return reference

    def single_events(self, healthy: Cluster, pattern: re.Pattern[str]) -> None:
        for event in filter(pattern.search, all_events(healthy)):
            self.judge(healthy, [event])

    def recoveries(self, healthy: Cluster) -> None:
        """Tries each event, each repair after it, and each way to disturb a failover."""
        for event in all_events(healthy):
            run = self.judge(healthy, [event])
            if run.cluster.nodes_that_are("online"):
                for second in run.cluster.repairs():
                    self.judge(run.cluster, [event, second])
            if event.startswith(("lose", "standby", "ban")):
                for variant in disturbances(event, run):
                    self.judge(healthy, [variant])

    def pairs(self, healthy: Cluster, pattern: re.Pattern[str]) -> None:
        for first in filter(pattern.search, all_events(healthy)):
            cluster = settle(self.reference, healthy.after(first)).cluster
            if cluster.nodes_that_are("online"):
                for second in filter(pattern.search, all_events(cluster)):
                    self.judge(cluster, [first, second])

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
            if run.changes and dice.random() < 0.3:
                event = dice.choice([event, *disturbances(event, run, ("fails", "crashes"))])
                run = self.judge(cluster, [*events, event])
            cluster = self.advance(cluster, event) if " @" in event else run.cluster
            events.append(event)

    def replay(self, cluster: Cluster, events: list[str], keep: Path | None) -> None:
        for event in events[:-1] if events[0].startswith("start") else ["start", *events[:-1]]:
            cluster = self.advance(cluster, event)
            cluster = cluster if " @" in event else settle(self.reference, cluster).cluster
        start = self.advance(cluster, events[-1])
        print(f"before: {describe(start)}")

        for side, scheduler in (("ours", self.ours), ("reference", self.reference)):
            run = settle(scheduler, start)
            print(f"{side}: {' > '.join(run.trace)}\n  at rest: {describe(run.cluster)}")
            if keep:
                keep.mkdir(parents=True, exist_ok=True)
                for number, cib in enumerate(run.plans):
                    (keep / f"{side}-{number}.xml").write_text(cib)

        self.judge(cluster, events)


def describe(cluster: Cluster) -> str:
    return " ".join(f"{resource}{'*' * (role == 'Promoted')}@{node}" for resource, role, node in services(cluster))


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
