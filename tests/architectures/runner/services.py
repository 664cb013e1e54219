"""What the clients of a cluster can use."""

import re
from collections.abc import Iterable, Iterator
from functools import cache

from .cluster import Cluster
from .description import qualified

Service = tuple[str, str, str]  # resource, role, host


@cache
def family(name: str) -> str:
    """A name without the number of its replica or instance."""
    return re.sub(r"[-:]\d+$", "", name)


def services(cluster: Cluster) -> list[Service]:
    return sorted(
        (family(place.resource), role, cluster.host(place.node))
        for place, role in cluster.roles.items()
        if not cluster.architecture.setting(place.resource, "agent") and place.resource not in cluster.nodes
    )


def describe(running: Iterable[Service]) -> str:
    return " ".join(f"{resource}{'*' * (role == 'Promoted')}@{node}" for resource, role, node in sorted(running))


def broken_colocations(cluster: Cluster, running: list[Service]) -> Iterator[tuple[list[str], str]]:
    """The dependent, primary and score of each broken colocation, with the node."""

    def nodes(word: str) -> set[str]:
        name, wanted = qualified(word)
        roles = {"Promoted": ["Promoted"], "Unpromoted": ["Started"]}.get(wanted, ["Started", "Promoted"])
        # A later member of a group can run without the first, if it is blocked or the first was deleted.
        members = cluster.architecture.resources[name].members or [name]
        names = (*map(cluster.architecture.leader, members), f"{name}-podman")
        return {node for resource, role, node in running if resource in names and role in roles}

    for statement in cluster.architecture.constraints:
        if statement.keyword == "colocate" and not any("," in word for word in statement.words):
            dependent, primary, amount = statement.words
            if amount.startswith("-"):
                yield from ((statement.words, node) for node in nodes(dependent) & nodes(primary))
            elif amount == "INFINITY" or nodes(primary):
                yield from ((statement.words, node) for node in nodes(dependent) - nodes(primary))


def is_forfeited(cluster: Cluster, service: Service) -> bool:
    """Whether another partition or site may take a role over, because quorum or its ticket is lost."""
    resource, role, _ = service
    top = cluster.architecture.top(resource).name
    return cluster.lacks_quorum() or any(
        statement.words[0] in (top, f"{top}:{role}") and cluster.tickets[statement.words[1]] == "false"
        for statement in cluster.architecture.constraints
        if statement.keyword == "ticket"
    )


def is_banned(cluster: Cluster, service: Service) -> bool:
    resource, role, node = service
    top = cluster.architecture.top(resource).name
    return any(f"locate {subject} -INFINITY {node}" in cluster.constraints for subject in (top, f"{top}:{role}"))


def is_wanted(cluster: Cluster, service: Service) -> bool:
    """Whether the administrator allows a role on its node."""
    resource, role, node = service
    top = cluster.architecture.top(resource).name
    limits = {cluster.overrides.get((name, "target-role")) for name in (resource, top)}
    is_disabled = "Stopped" in limits or (role == "Promoted" and "Unpromoted" in limits)
    is_excluded = cluster.is_leaving(node) or is_banned(cluster, service)
    return not (is_disabled or is_excluded or is_forfeited(cluster, service))


def wanted_offers(cluster: Cluster) -> set[Service]:
    """The offers that the administrator allows. A scheduler gains nothing by running the others."""
    allowed = []
    for resource, role, node in services(cluster):
        if is_wanted(cluster, (resource, role, node)):
            allowed.append((resource, role, node))
        elif is_wanted(cluster, (resource, "Started", node)):
            allowed.append((resource, "Started", node))
    return offers_among(cluster, allowed)


def offers(cluster: Cluster) -> set[Service]:
    return offers_among(cluster, services(cluster))


def offers_among(cluster: Cluster, running: list[Service]) -> set[Service]:
    """The services that have their mandatory primaries. A promoted instance also counts as started."""
    useless = {
        (dependent, node)
        for (dependent, _, amount), node in broken_colocations(cluster, running)
        if amount == "INFINITY"
    }
    return {
        (resource, offered, node)
        for resource, role, node in running
        for offered in ("Started", role)
        if (cluster.architecture.top(resource).name, node) not in useless
    }
