"""Finds the actions that a mandatory ordering forbids, from what really runs."""

from collections.abc import Collection, Iterable, Iterator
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

    def lowers_role(self) -> bool:
        return self.task in ROLES_ENDED_BY

    def concerns(self, place: Place, role: str) -> bool:
        """Whether a primitive has the role that this step gives or ends."""
        roles = ROLES_ENDED_BY[self.task if self.lowers_role() else INVERSE[self.task]]
        return family(place.resource) == self.resource and role in roles


class Link(NamedTuple):
    """A step that has to come first."""

    first: Step
    # Whether only the node of the later step counts.
    is_local: bool
    # Whether the dependent needs the prerequisite for as long as it runs. Only such links form chains.
    is_lasting: bool


class Moment(NamedTuple):
    """A point in a transition."""

    planned: Collection[Action]
    # The changes that begin at this point.
    beginning: list[Action]


def steps(word: str) -> list[Step]:
    names, task = qualified(word)
    return [Step(task or "start", name) for name in names.split(",")]


def mandatory_orderings(architecture: Architecture) -> Iterator[tuple[Step, Step, bool]]:
    """Each first and later step, and whether their ordering is symmetrical."""
    for statement in architecture.constraints:
        if statement.keyword != "order" or statement.settings.get("kind", "Mandatory") != "Mandatory":
            continue
        for earlier, later in pairwise(statement.words):
            for first, then in product(steps(earlier), steps(later)):
                yield first, then, statement.settings.get("symmetrical") != "false"

    for resource in architecture.resources.values():
        if resource.kind == "group":
            for earlier, later in pairwise(resource.members):
                yield Step("start", earlier), Step("start", later), True


def parts(architecture: Architecture, step: Step) -> list[Step]:
    """The steps of primitives that make up a step. A bundle starts with its containers."""
    if architecture.resources[step.resource].kind == "bundle" and step.task == "start":
        return [Step("start", f"{step.resource}-podman")]
    return [Step(step.task, name) for name in architecture.primitives(step.resource)]


def is_local(architecture: Architecture, first: Step, then: Step) -> bool:
    """A resource can use the instance of a clone on another node, unless it is an interleaved instance itself."""
    earlier = architecture.top(first.resource)
    later = architecture.top(then.resource)
    if first.lowers_role():
        return "clone" in (earlier.kind, later.kind)
    return earlier.kind == later.kind == "clone" and (earlier is later or later.settings.get("interleave") == "true")


@cache
def links(architecture: Architecture) -> dict[Step, list[Link]]:
    """For each step of a primitive, the steps of primitives that it follows directly."""
    found: dict[Step, list[Link]] = {}
    for one, other, is_symmetrical in mandatory_orderings(architecture):
        directions = [(one, other), (other.inverse(), one.inverse())] if is_symmetrical else [(one, other)]
        for first, then in directions:
            is_lasting = is_symmetrical and first.lowers_role() == then.lowers_role()
            for earlier, later in product(parts(architecture, first), parts(architecture, then)):
                found.setdefault(later, []).append(Link(earlier, is_local(architecture, first, then), is_lasting))
    return found


def onward_links(cluster: Cluster, step: Step) -> list[Link]:
    """The links with which a chain continues beyond a step."""
    # A managed primary keeps its role while the prerequisite of its promotion restarts, so its dependents do too.
    if step.task in ("promote", "demote") and not cluster.is_unmanaged(step.resource):
        return []

    implied = {"promote": "start", "stop": "demote"}.get(step.task)
    own = [step, Step(implied, step.resource)] if implied and cluster.is_unmanaged(step.resource) else [step]
    return [link for one in own for link in links(cluster.architecture).get(one, []) if link.is_lasting]


def awaited_links(cluster: Cluster, step: Step) -> set[Link]:
    """The steps that have to come before a step, directly or through other resources."""
    found = set(links(cluster.architecture).get(step, []))
    unvisited = [link for link in found if link.is_lasting]
    while unvisited:
        near = unvisited.pop()
        for far in onward_links(cluster, near.first):
            # An instance anywhere satisfies a start unless all links are local, and holds a stop only if none is.
            combine = any if step.lowers_role() else all
            link = Link(far.first, combine((near.is_local, far.is_local)), is_lasting=True)
            if link not in found:
                found.add(link)
                unvisited.append(link)
    return found


def is_released(cluster: Cluster, task: str, place: Place, planned: Iterable[Action]) -> bool:
    """Whether nothing has to wait for a stop or demotion that is due."""
    # Neither scheduler repeats a failed demotion. The stop takes its place.
    failure = cluster.histories.get(place, {}).get("last_failure_0")
    if task == "demote" and failure and failure.task == "demote":
        return True

    # If another partition or site takes over, only the steps that can happen keep their order.
    is_taken_over = "false" in cluster.tickets.values() or cluster.lacks_quorum()
    return is_taken_over and not any((action.task, action.place) == (task, place) for action in planned)


def is_outstanding(cluster: Cluster, link: Link, node: str, moment: Moment) -> bool:
    """Whether the first step of a link has yet to happen, for a later step on a node."""
    first = link.first
    places = [
        place
        for place, role in cluster.roles.items()
        if first.concerns(place, role) and (place.node == node or not link.is_local)
    ]
    if first.lowers_role():
        return any(not is_released(cluster, first.task, place, moment.planned) for place in places)

    leaving = {action.place for action in moment.beginning if action.task in ("stop", INVERSE[first.task])}
    return leaving.issuperset(places)


def broken_orderings(cluster: Cluster, action: Action, moment: Moment) -> Iterator[str]:
    """The orderings that an action would break if it began now."""
    step = Step(action.task, family(action.place.resource))
    if step.task not in INVERSE:
        return
    # The stop of a dead resource and the repeated start of a running one change nothing.
    if step.concerns(action.place, cluster.roles.get(action.place, "")) != step.lowers_role():
        return

    for link in awaited_links(cluster, step):
        # An ordering ends with the deletion of either resource.
        if cluster.is_deleted(step.resource) or cluster.is_deleted(link.first.resource):
            continue
        if is_outstanding(cluster, link, action.place.node, moment):
            yield f"{step.task} {step.resource} precedes {link.first.task} {link.first.resource}"
