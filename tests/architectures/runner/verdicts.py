"""Judges our run of a case by that of the reference."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import StrEnum, auto
from functools import cache
from typing import NamedTuple

from .cluster import Cluster
from .services import Service, broken_colocations, describe, family, services, wanted_offers
from .transitions import Graph, Run, Scheduler, is_change, settle

COSTS_SHOWN = 8
NOTIFIED_NODES = [
    f"notify_{name}_uname" for name in ("active", "promoted", "unpromoted", "start", "stop", "promote", "demote")
]


class Verdict(StrEnum):
    """The README defines these."""

    UNSAFE = auto()
    DOWN = auto()
    DIFFERENT = auto()
    LISTED = auto()
    EQUAL = auto()
    SKIPPED = auto()


@dataclass
class Comparison:
    """The runs of both schedulers from one state."""

    start: Cluster
    ours: Run
    reference: Run
    our_scheduler: Scheduler


def surplus(run: Run, other: Run) -> list[Service]:
    return list((Counter(services(run.cluster)) - Counter(services(other.cluster))).elements())


def orderings(graph: Graph) -> dict[str, set[str]]:
    """Each change or notification, with all real actions for which it waits."""

    @cache
    def awaited(key: str) -> frozenset[str]:
        if key in entered or key not in graph:
            return frozenset()
        entered.add(key)
        return graph[key].inputs.union(*map(awaited, graph[key].inputs))

    entered: set[str] = set()
    labels = {key: action.label for key, action in graph.items() if not action.is_pseudo}
    return {
        label: {labels[first] for first in awaited(key) if first in labels}
        for key, label in labels.items()
        if is_change(graph[key]) or graph[key].task == "notify"
    }


def plan_defects(ours: Graph, reference: Graph) -> Iterator[str]:
    """What our plan lacks, if both make the same changes."""
    if {a.label for a in ours.values() if is_change(a)} != {a.label for a in reference.values() if is_change(a)}:
        return
    own = orderings(ours)
    right = orderings(reference)
    binding = set(own)

    if any(action.is_pseudo and action.task == "stonith" for action in ours.values()):
        # The recovery of a failed guest need not wait for notifications.
        binding -= {action.label for action in ours.values() if action.task == "notify"}
    for label in own.keys() & right.keys():
        yield from (f"{label} does not wait for {first}" for first in (right[label] - own[label]) & binding)

    def variables(graph: Graph) -> dict[tuple[str, str], list[str]]:
        return {
            (action.label, name): sorted(action.meta(name).split())
            for action in graph.values()
            if not action.is_pseudo and action.label in own
            for name in (*NOTIFIED_NODES, "priority_fencing_delay", "timeout")
        }

    if any(map(is_change, ours.values())):
        yield from (f"omits {label}" for label in right.keys() - own.keys())
        values = variables(ours)
        yield from (
            f"other {name}"
            for (label, name), value in variables(reference).items()
            if value and values.get((label, name), value) != value
        )


class Costs(NamedTuple):
    """What a run has cost, the gravest kind first. In each, less is better."""

    violations: Counter[str]
    dangers: Counter[str]
    missing: Counter[str]
    lesser: Counter[str]

    def beyond(self, other: "Costs") -> "Costs":
        return Costs(*(own - theirs for own, theirs in zip(self, other, strict=True)))

    def has_fencing(self) -> bool:
        return any(cost.startswith("fence ") for cost in self.lesser)

    def __str__(self) -> str:
        return ", ".join([cost for kind in self for cost in sorted(kind)][:COSTS_SHOWN])


def costs(cluster: Cluster) -> Costs:
    dangers = cluster.dangers.copy()
    lesser = cluster.interruptions.copy()
    missing: Counter[str] = Counter()
    running = services(cluster)

    if cluster.architecture.has_fencing:
        dangers.update(f"{node} is not fenced" for node in cluster.nodes_that_are("lost"))
    missing.subtract(f"{resource} is not {role.lower()}" for resource, role, _ in wanted_offers(cluster))
    if cluster.lacks_quorum():
        dangers.update(
            f"{resource} is {role.lower()} without quorum"
            for resource, role, node in running
            if cluster.nodes[node] == "online"
        )

    for (dependent, primary, amount), _ in broken_colocations(cluster, running):
        (dangers if "INFINITY" in amount else lesser)[
            f"{dependent} is {'beside' if amount[0] == '-' else 'apart from'} {primary}"
        ] += 1

    if not any(name.startswith("maintenance") for _, name in cluster.overrides):
        lesser.update(
            f"{family(place.resource)} is unwatched" for place in cluster.roles.keys() - cluster.monitors.keys()
        )
    return Costs(cluster.violations, dangers, missing, lesser)


def further_costs(ours: Run, reference: Run) -> Costs:
    further = costs(ours.cluster).beyond(costs(reference.cluster))
    for cib in ours.plans.keys() & reference.plans.keys():
        # Without quorum, the reference announces stops on nodes that it cannot reach.
        defects = plan_defects(ours.plans[cib], reference.plans[cib])
        further.lesser.update(
            defect for defect in defects if 'have-quorum="1"' in cib or not defect.startswith("other notify")
        )
    return further


def meets_fault_alone(case: Comparison) -> bool:
    """Whether a fault hits an action that only we perform, and nothing is unsafe or down if that action succeeds."""
    performed = {(action.task, action.place) for action in case.reference.changes}
    spared = case.start.copy()
    spared.faults = {key: fault for key, fault in spared.faults.items() if key in performed}
    if spared.faults == case.start.faults:
        return False

    other = replace(case, start=spared, ours=settle(case.our_scheduler, spared))
    return compare(other)[0] in (Verdict.EQUAL, Verdict.DIFFERENT)


def compare(case: Comparison) -> tuple[Verdict, str]:
    """The verdict on our run, with its details. No gain makes up for a further cost."""
    further = further_costs(case.ours, case.reference)
    sides = {
        "costs": str(further),
        "only ours": describe(surplus(case.ours, case.reference)),
        "only the reference": describe(surplus(case.reference, case.ours)),
    }
    details = "; ".join(f"{side}: {text}" for side, text in sides.items() if text)

    if further.violations:
        return Verdict.UNSAFE, details
    if (further.has_fencing() or further.missing) and meets_fault_alone(case):
        return Verdict.SKIPPED, f"{details} (the reference does not meet the fault)"
    if further.has_fencing():
        return Verdict.UNSAFE, details
    if further.missing:
        return Verdict.DOWN, details
    return Verdict.DIFFERENT if details else Verdict.EQUAL, details
