"""What the clients of a cluster can use."""

import re
from collections.abc import Iterator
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


def offers(cluster: Cluster) -> set[Service]:
    """The services that have their mandatory primaries. A promoted instance also counts as started."""
    running = services(cluster)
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
