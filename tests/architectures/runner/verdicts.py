"""Decides which of two runs has served the cluster better."""

from collections import Counter
from collections.abc import Iterator
from functools import cache

from .cluster import Cluster
from .services import broken_colocations, family, offers, services
from .transitions import Graph, Run, is_change

NOTIFIED_NODES = [
    f"notify_{name}_uname" for name in ("active", "promoted", "unpromoted", "start", "stop", "promote", "demote")
]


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


def costs(cluster: Cluster) -> tuple[Counter[str], ...]:
    """Dangers, missing services, and lesser costs. In each, less is better."""
    dangers = cluster.dangers.copy()
    lesser = cluster.interruptions.copy()
    missing: Counter[str] = Counter()
    running = services(cluster)

    if cluster.has_quorum() or "no-quorum-policy" in cluster.architecture.options:
        missing.subtract(f"{resource} is not {role.lower()}" for resource, role, _ in offers(cluster))
    else:
        dangers.update(
            f"{resource} is {role.lower()} without quorum"
            for resource, role, node in running
            if cluster.nodes[node] == "online"
        )

    for (dependent, primary, amount), _ in broken_colocations(cluster, running):
        (dangers if "INFINITY" in amount else lesser)[
            f"{dependent} is {'beside' if amount[0] == '-' else 'apart from'} {primary}"
        ] += 1
    for resource, role, node in running:
        top = cluster.architecture.top(resource)
        if top.kind == "bundle" and f"locate {top.name}:{role} -INFINITY {node}" in cluster.constraints:
            dangers[f"{resource} is promoted against a ban"] += 1

    if not any(name.startswith("maintenance") for _, name in cluster.overrides):
        lesser.update(
            f"{family(place.resource)} is unwatched" for place in cluster.roles.keys() - cluster.monitors.keys()
        )
    return dangers, missing, lesser


def is_harmful(ours: Run, reference: Run) -> bool:
    """Whether our run has a further danger, missing service, demotion or fencing."""
    pairs = list(zip(costs(ours.cluster), costs(reference.cluster), strict=True))
    dangers, missing, lesser = (own - right for own, right in pairs)
    _, kept, spared = (right - own for own, right in pairs)
    for name in ours.cluster.architecture.resources:
        if ours.cluster.overrides.get((ours.cluster.architecture.top(name).name, "target-role")) == "Stopped":
            del missing[f"{name} is not started"]

    # A stalled reference has only failed to carry out a requested stop. A stop below a dependent remains a danger.
    if "a transition stalls" in reference.cluster.interruptions:
        missing -= Counter(
            f"{resource} is not started"
            for resource, role, node in offers(reference.cluster) - offers(ours.cluster)
            if role == "Started" and reference.cluster.is_leaving(node)
        )

    # If capacity is short, a running service may stay instead of one for which the reference stops it.
    left_alone = sum(count for cost, count in kept.items() if f"stop {cost.split()[0]}" in spared)
    if "placement-strategy" in ours.cluster.architecture.options and left_alone >= missing.total():
        missing.clear()

    # Beside a blocked resource, each scheduler may have to break another colocation.
    is_trade = all(" is apart from " in cost for cost in dangers) and compare(ours, reference)[0] == "mixed"
    is_disruptive = any(cost.startswith(("demote ", "fence ")) for cost in lesser)
    return bool(missing) or is_disruptive or (bool(dangers) and not is_trade)


def compare(ours: Run, reference: Run) -> tuple[str, str]:
    """The gravest kind of cost that differs decides."""
    own = costs(ours.cluster)
    right = costs(reference.cluster)
    for cib in ours.plans.keys() & reference.plans.keys():
        # Without quorum, the reference announces stops on nodes that it cannot reach.
        defects = plan_defects(ours.plans[cib], reference.plans[cib])
        own[-1].update(
            defect for defect in defects if 'have-quorum="1"' in cib or not defect.startswith("other notify")
        )

    differences = [
        (sorted(one - other), sorted(other - one)) for one, other in zip(own, right, strict=True) if one != other
    ]
    if differences:
        losses, gains = differences[0]
        sides = {
            side: [item for pair in differences for item in pair[index]]
            for index, side in enumerate(("ours", "reference"))
        }
        details = "; ".join(f"{side}: {', '.join(items[:8])}" for side, items in sides.items() if items)
        return "mixed" if losses and gains else "worse" if losses else "better", details

    moved = sorted(set(services(ours.cluster)) - set(services(reference.cluster)))
    return "elsewhere" if moved else "equal", ", ".join(
        f"{resource} {role} on {node}" for resource, role, node in moved[:8]
    )
