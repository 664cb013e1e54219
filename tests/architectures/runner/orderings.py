"""Finds the stops and demotions that a mandatory ordering forbids, from what really runs."""

from collections.abc import Iterator
from functools import cache
from itertools import pairwise, product
from typing import NamedTuple

from .cluster import Action, Cluster, Place
from .description import Architecture, qualified
from .services import family

INVERSE = {"start": "stop", "promote": "demote", "stop": "start", "demote": "promote"}
ROLES_ENDED_BY = {"stop": ("Started", "Promoted"), "demote": ("Promoted",)}


class Step(NamedTuple):
    task: str
    resource: str

    def inverse(self) -> "Step":
        return Step(INVERSE[self.task], self.resource)


def steps(word: str) -> list[Step]:
    names, task = qualified(word)
    return [Step(task or "start", name) for name in names.split(",")]


def mandatory_orderings(architecture: Architecture) -> Iterator[tuple[Step, Step]]:
    for statement in architecture.constraints:
        if statement.keyword != "order" or statement.settings.get("kind", "Mandatory") != "Mandatory":
            continue
        for earlier, later in pairwise(statement.words):
            for first, then in product(steps(earlier), steps(later)):
                yield first, then
                if statement.settings.get("symmetrical") != "false":
                    yield then.inverse(), first.inverse()

    for resource in architecture.resources.values():
        if resource.kind == "group":
            for earlier, later in pairwise(resource.members):
                yield Step("stop", later), Step("stop", earlier)


@cache
def awaited_steps(architecture: Architecture) -> dict[Step, list[Step]]:
    """For the stop or demotion of each primitive, those of the primitives that have to come first."""
    awaited: dict[Step, list[Step]] = {}
    for first, then in mandatory_orderings(architecture):
        if first.task in ROLES_ENDED_BY and then.task in ROLES_ENDED_BY:
            for primitive in architecture.primitives(then.resource):
                awaited.setdefault(Step(then.task, primitive), []).extend(
                    Step(first.task, name) for name in architecture.primitives(first.resource)
                )
    return awaited


def is_awaited(cluster: Cluster, task: str, place: Place) -> bool:
    """Whether a step that is due has to come first."""
    # Neither scheduler repeats a failed demotion. The stop takes its place.
    failure = cluster.histories.get(place, {}).get("last_failure_0")
    if task == "demote" and failure and failure.task == "demote":
        return False

    # If another partition or site takes over without a fencing, nothing may wait for a step that cannot happen.
    is_taken_over = "false" in cluster.tickets.values() or (
        cluster.lacks_quorum() and not cluster.architecture.has_fencing
    )
    is_stuck = cluster.is_unmanaged(place.resource) or ("stop", place) in cluster.faults
    return not (is_taken_over and is_stuck)


def broken_orderings(cluster: Cluster, action: Action) -> Iterator[str]:
    """The orderings that an action would break if it began now."""
    architecture = cluster.architecture
    step = Step(action.task, family(action.place.resource))
    if cluster.roles.get(action.place) not in ROLES_ENDED_BY.get(step.task, ()):
        return

    for first in awaited_steps(architecture).get(step, []):
        # A resource on another node can use another instance of a clone.
        is_local = "clone" in (architecture.top(step.resource).kind, architecture.top(first.resource).kind)
        for place, role in cluster.roles.items():
            is_affected = place.node == action.place.node or not is_local
            is_due = family(place.resource) == first.resource and role in ROLES_ENDED_BY[first.task]
            if is_due and is_affected and is_awaited(cluster, first.task, place):
                yield f"{step.task} {step.resource} precedes {first.task} {first.resource}"
