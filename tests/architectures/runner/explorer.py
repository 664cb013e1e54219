"""Generates series of events, and counts their verdicts."""

import random
import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

from .cluster import ROLE_AFTER, Cluster
from .listed import Case, Entry
from .services import describe, services
from .tally import Tally
from .transitions import NoPlanError, Run, Scheduler, settle
from .verdicts import Comparison, Verdict, compare

WALK_LENGTH = 4


@dataclass
class Explorer:
    ours: Scheduler
    reference: Scheduler
    # An exact case may also end as it does with this scheduler.
    older_reference: Scheduler | None = None
    # The listed cases that have not occurred yet.
    listed: dict[Case, Entry] = field(default_factory=dict)
    # Whether a case must end as with a reference. Otherwise it must only keep the invariants.
    is_exact: bool = True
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
            identity = hash((self.is_exact, *reference.plans, *start.faults.items()))
            if is_judged and identity not in self.seen:
                self.seen.add(identity)
                case = Comparison(start, settle(self.ours, start), reference, self.ours)
                self.record(cluster, events, *self.verdict(case))
                return case.ours if self.is_ours_leading else reference
            return settle(self.ours, start) if self.is_ours_leading else reference
        except NoPlanError as error:
            verdict = Verdict.UNSAFE if error.scheduler is self.ours else Verdict.SKIPPED
            self.record(cluster, events, verdict, str(error))
            return None

    def verdict(self, case: Comparison) -> tuple[Verdict, str]:
        verdict, details = compare(case)
        if self.is_exact and self.older_reference and verdict in (Verdict.DOWN, Verdict.DIFFERENT):
            older = compare(replace(case, reference=settle(self.older_reference, case.start)))
            if older[0] == Verdict.EQUAL:
                return older
        return verdict, details

    def record(self, cluster: Cluster, events: list[str], verdict: Verdict, details: str) -> None:
        case = Case(cluster.architecture.name, "; ".join(events))
        entry = self.listed.get(case)
        if self.is_exact and entry and entry.details == details and verdict != Verdict.UNSAFE:
            del self.listed[case]
            verdict = Verdict.LISTED

        counts = self.tally.exact if self.is_exact else self.tally.combined
        counts[verdict] += 1
        if verdict not in (Verdict.EQUAL, Verdict.LISTED):
            kind = "exact" if self.is_exact else "combined"
            leader = " --ours-leads" if self.is_ours_leading else ""
            print(f"{verdict} {kind} {case.architecture}{leader} '{case.events}' {details}", flush=True)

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
                    # A fault during the recovery is a second event.
                    replace(self, is_exact=" @" in variant).judge(healthy, [variant])

        for case in self.listed:
            self.tally.outdated += 1
            print(f"outdated {case.architecture} '{case.events}'", flush=True)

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
