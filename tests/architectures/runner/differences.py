"""The documented differences that permit another final placement than that of the reference.

Each predicate explains the whole difference of a case, or nothing. None is asked about an unsafe case. Only those in
COSTLY_DIFFERENCES are asked about a harmful one, and they have to name each of its costs.
Where it can, a predicate has the reference confirm its explanation on a changed input.
"""

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cached_property

from .cluster import Cluster
from .description import Statement, qualified
from .services import Service, is_banned, is_forfeited, offers, offers_among, services
from .transitions import Graph, Run, Scheduler, is_change, settle


@dataclass
class Comparison:
    """The runs of both schedulers from one state."""

    start: Cluster
    ours: Run
    reference: Run
    our_scheduler: Scheduler
    reference_scheduler: Scheduler

    @cached_property
    def only_ours(self) -> list[Service]:
        return surplus(self.ours, self.reference)

    @cached_property
    def only_reference(self) -> list[Service]:
        return surplus(self.reference, self.ours)

    def we_only_give_up(self, fits: Callable[[Service], bool]) -> bool:
        """Whether the whole difference is that we have stopped or demoted services that fit."""
        demoted = {(resource, "Started", node) for resource, role, node in self.only_reference if role == "Promoted"}
        return demoted.issuperset(self.only_ours) and all(map(fits, self.only_reference))

    def only_nodes_differ(self) -> bool:
        own = sorted((resource, role) for resource, role, _ in self.only_ours)
        return own == sorted((resource, role) for resource, role, _ in self.only_reference)

    def we_only_leave_alone(self) -> bool:
        """Whether the whole difference is that the reference has moved or stopped what we have left in place."""
        own = Counter((resource, role) for resource, role, _ in self.only_ours)
        theirs = Counter((resource, role) for resource, role, _ in self.only_reference)
        return theirs <= own and set(self.only_ours) <= set(services(self.start))

    def reference_rests_in(self, cluster: Cluster) -> bool:
        return not changes(self.reference_scheduler.plan(cluster.xml()))

    def differing_tops(self) -> set[str]:
        return {self.start.architecture.top(resource).name for resource, _, _ in self.only_ours + self.only_reference}


def surplus(run: Run, other: Run) -> list[Service]:
    return list((Counter(services(run.cluster)) - Counter(services(other.cluster))).elements())


def changes(graph: Graph) -> set[str]:
    return {action.label for action in graph.values() if is_change(action)}


def colocations(cluster: Cluster) -> list[Statement]:
    return [statement for statement in cluster.architecture.constraints if statement.keyword == "colocate"]


def colocated_with(cluster: Cluster, tops: set[str]) -> set[str]:
    """These resources, and those that any chain of colocations connects with them."""
    reached = set(tops)
    for _ in colocations(cluster):
        for statement in colocations(cluster):
            names = {qualified(word)[0] for word in statement.words[:-1]}
            if names & reached:
                reached |= names
    return reached


def is_forfeit(case: Comparison) -> bool:
    """The reference keeps roles, or their dependents, that are lost with quorum or a ticket."""
    cluster = case.reference.cluster
    kept = [service for service in services(cluster) if not is_forfeited(cluster, service)]
    lost = offers(cluster) - offers_among(cluster, kept)
    return case.we_only_give_up(lambda service: service in lost or is_forfeited(cluster, service))


def is_dependent_without_primary(case: Comparison) -> bool:
    """The reference keeps a dependent running where its mandatory primary is not."""
    supported = offers(case.reference.cluster)
    return case.we_only_give_up(lambda service: service not in supported)


def is_ban_of_promoted_bundle(case: Comparison) -> bool:
    """The reference ignores the ban of a bundle's promoted role."""

    def fits(service: Service) -> bool:
        resource, role, _ = service
        is_bundled = case.start.architecture.top(resource).kind == "bundle"
        return is_bundled and role == "Promoted" and is_banned(case.start, service)

    return case.we_only_give_up(fits) and len(case.only_ours) == len(case.only_reference)


def is_stalled_stop(case: Comparison) -> bool:
    """The reference has planned the same stops or shutdowns, but its transition stalls before them."""
    cluster = case.reference.cluster
    stalled = {
        (action.place.resource, cluster.host(action.place.node))
        for action in case.reference.stalled
        if action.task == "stop"
    }
    departing = {action.place.node for action in case.reference.stalled if action.task == "do_shutdown"}
    departed = departing & set(case.ours.cluster.nodes_that_are("down"))

    # Nobody can use or stop what a crashed node last ran.
    reachable = [node for _, _, node in case.only_ours if node not in cluster.nodes_that_are("lost")]
    are_stalled = [(resource, node) in stalled or node in departed for resource, _, node in case.only_reference]
    return not reachable and bool(are_stalled) and all(are_stalled)


def is_held_by_ordering(case: Comparison) -> bool:
    """We keep a resource in place that the reference stops against a mandatory ordering."""
    broken = case.reference.cluster.violations - case.ours.cluster.violations
    held = {violation.split()[1] for violation in broken if violation.startswith("stop ")}
    differing = {resource for resource, _, _ in case.only_ours + case.only_reference}
    return differing <= held and set(case.only_ours) <= set(services(case.start))


def is_failure_of_needless_action(case: Comparison) -> bool:
    """An action fails that only the reference performs. Without that failure, the case is equal or documented."""
    performed = {(action.task, action.place) for action in case.ours.changes}
    spared = case.start.copy()
    spared.faults = {key: fault for key, fault in spared.faults.items() if key in performed}
    if spared.faults == case.start.faults:
        return False

    other = replace(case, start=spared, reference=settle(case.reference_scheduler, spared))
    return not (other.only_ours or other.only_reference) or documented_difference(other) is not None


def is_timing(case: Comparison) -> bool:
    """The reference plans the same changes from each of our states. Only the points of the aborts differ."""
    # The reference also repeats the promotion of an instance that keeps its role, which changes nothing.
    touched = {action.place for action in case.ours.changes}
    promoted = {place for place, role in case.start.roles.items() if role == "Promoted"}
    repeated = {f"promote {resource}@{node}" for resource, node in promoted - touched}

    plan_of_reference = case.reference_scheduler.plan
    return all(changes(plan) == changes(plan_of_reference(cib)) - repeated for cib, plan in case.ours.plans.items())


def dependents(cluster: Cluster) -> set[str]:
    named = {qualified(statement.words[0])[0] for statement in colocations(cluster)}
    return named & cluster.architecture.resources.keys()


def stopped_dependents(cluster: Cluster) -> set[str]:
    """The primitives that run nowhere, among the dependents of colocations."""
    running = {resource for resource, _, _ in services(cluster)}
    return {name for top in dependents(cluster) for name in cluster.architecture.primitives(top)} - running


def without_bans(original: Cluster, tops: set[str], stopped: set[str]) -> Cluster:
    """A copy that lacks the bans and failures of some resources, and the failures of some stopped primitives."""
    cluster = original.copy()
    architecture = cluster.architecture

    locations = [one for one in architecture.constraints if one.keyword == "locate" and one.words[0] in tops]
    cluster.architecture = architecture.without([one for one in locations if one.words[1] == "-INFINITY"])
    cluster.constraints = [line for line in cluster.constraints if line.split()[1] not in tops]
    for place in cluster.failed_places():
        if place.resource in stopped:
            cluster.erase_history(place)
        elif architecture.top(place.resource).name in tops:
            cluster.clear_failures(place)
    return cluster


def is_ban_of_immobile_dependent(case: Comparison) -> bool:
    """The reference moves a primary for the bans or failures of a dependent that is unmanaged or stays stopped."""
    ours = case.ours.cluster
    architecture = ours.architecture
    stopped = stopped_dependents(ours)
    immobile = {
        top for top in dependents(ours) if ours.is_unmanaged(top) or stopped >= set(architecture.primitives(top))
    }

    cluster = without_bans(ours, immobile, stopped)
    if cluster.xml() == ours.xml():
        return False

    cluster.overrides |= {(name, "target-role"): "Stopped" for name in stopped}
    related = colocated_with(cluster, immobile | {architecture.top(name).name for name in stopped})
    # The move of the primary can also stop the running members of the dependent's group.
    is_only_the_move = case.only_nodes_differ() or case.we_only_leave_alone()
    return is_only_the_move and case.differing_tops() <= related and case.reference_rests_in(cluster)


def is_move_for_immobile_dependents(case: Comparison) -> bool:
    """We leave a primary in place whose dependents are all unmanaged or stopped. So does the reference without them."""
    cluster = case.ours.cluster.copy()
    architecture = cluster.architecture
    tops = case.differing_tops()
    others = colocated_with(cluster, tops) - tops
    running = {architecture.top(resource).name for resource, _, _ in services(cluster)}
    if not others or any(top in running and not cluster.is_unmanaged(top) for top in others):
        return False

    cluster.architecture = architecture.without(colocations(cluster))
    for top in others - running:
        cluster.overrides |= {(name, "target-role"): "Stopped" for name in architecture.primitives(top)}
    return case.only_nodes_differ() and case.we_only_leave_alone() and case.reference_rests_in(cluster)


def is_dependent_of_unpromoted_role(case: Comparison) -> bool:
    """The reference promotes the instance on the node that a dependent of the unpromoted role prefers."""
    cluster = case.ours.cluster.copy()
    statements = [statement for statement in colocations(cluster) if statement.words[1].endswith(":Unpromoted")]
    cluster.architecture = cluster.architecture.without(statements)

    clones = {qualified(statement.words[1])[0] for statement in statements}
    return bool(clones & case.differing_tops()) and case.only_nodes_differ() and case.reference_rests_in(cluster)


def is_choice_by_load(case: Comparison) -> bool:
    """The scores of the nodes are equal, so the least stickiness makes the reference accept our choice."""
    cluster = case.ours.cluster.copy()
    architecture = cluster.architecture
    if any(role == "Promoted" for _, role, _ in case.only_ours):
        return False

    has_strategy = "placement-strategy" in architecture.options
    for resource, _, _ in case.only_ours:
        stickiness = architecture.setting(resource, "resource-stickiness")
        if (stickiness or "resource-stickiness" in architecture.defaults) and not has_strategy:
            return False
        cluster.overrides[resource, "resource-stickiness"] = "1"
    return case.only_nodes_differ() and case.reference_rests_in(cluster)


def costs_of_held_promotion(case: Comparison) -> set[str]:
    """We leave an instance promoted below a dependent whose stop has failed. The reference breaks their ordering.

    The promotion then counts as missing if the administrator has excluded its node.
    """
    ours = case.ours.cluster
    blocked = {
        place.resource for place in ours.failed_places() if ours.histories[place]["last_failure_0"].task == "stop"
    }
    broken = case.reference.cluster.violations - ours.violations
    held = {
        resource
        for resource, role, _ in case.only_ours
        if role == "Promoted" and any(f"demote {resource} precedes stop {name}" in broken for name in blocked)
    }

    differing = {resource for resource, _, _ in case.only_ours + case.only_reference}
    if differing <= held and set(case.only_ours) <= set(services(case.start)):
        return {f"{resource} is not promoted" for resource in held}
    return set()


def unused_promotions(cluster: Cluster) -> set[str]:
    """The promoted resources that have dependents, none of which runs."""
    running = {cluster.architecture.top(resource).name for resource, _, _ in services(cluster)}
    unused = set()
    for resource, role, _ in services(cluster):
        clone = cluster.architecture.top(resource).name
        related = colocated_with(cluster, {clone}) - {clone}
        if role == "Promoted" and related and not related & running:
            unused.add(resource)
    return unused


def costs_of_completed_failover(case: Comparison) -> set[str]:
    """The reference gives up a failover for the bans or failures of a dependent that stays stopped under both.

    We must run more than the reference, which must confirm each of our plans once those dependents are disabled.
    Only the stops and demotions that the reference has itself planned in this case are explained, and the demotion
    of a clone that it leaves without any running dependent.
    """
    ours = case.ours.cluster
    own = Counter((resource, role) for resource, role, _ in offers(ours))
    theirs = Counter((resource, role) for resource, role, _ in offers(case.reference.cluster))
    stopped = stopped_dependents(ours)
    stranded = {top for top in dependents(ours) if stopped >= set(ours.architecture.primitives(top))}
    if not (stopped and theirs < own):
        return set()

    def is_confirmed(cib: str, plan: Graph) -> bool:
        if changes(plan) == changes(case.reference_scheduler.plan(cib)):
            return True

        cluster = without_bans(case.ours.states[cib], stranded, stopped)
        cluster.overrides |= {(name, "target-role"): "Stopped" for name in stopped}
        different = changes(plan) ^ changes(case.reference_scheduler.plan(cluster.xml()))
        return different <= {f"stop {name}@{node}" for name in stopped for node in cluster.nodes}

    if not all(is_confirmed(cib, plan) for cib, plan in case.ours.plans.items()):
        return set()

    planned = {
        f"{action.task} {action.place.resource}"
        for plan in case.reference.plans.values()
        for action in plan.values()
        if is_change(action) and action.task in ("stop", "demote")
    }
    return planned | {f"demote {resource}" for resource in unused_promotions(case.reference.cluster)}


def costs_of_kept_capacity(case: Comparison) -> set[str]:
    """The reference stops running resources, and gives their capacity to as many others. It accepts our result too."""
    stopped = {(action.place.resource, action.place.node) for action in case.reference.changes if action.task == "stop"}
    interrupted = {(action.place.resource, action.place.node) for action in case.ours.changes if action.task == "stop"}
    kept = {(resource, node) for resource, _, node in case.only_ours}
    is_exchange = sorted(node for _, node in kept) == sorted(node for _, _, node in case.only_reference)

    has_strategy = "placement-strategy" in case.start.architecture.options
    if has_strategy and is_exchange and kept <= stopped - interrupted and case.reference_rests_in(case.ours.cluster):
        return {f"{resource} is not started" for resource, _, _ in case.only_reference}
    return set()


# The README leads from each name to the row in the manual that documents the difference.
DIFFERENCES: dict[str, Callable[[Comparison], bool]] = {
    "forfeit": is_forfeit,
    "dependent without primary": is_dependent_without_primary,
    "ban of a promoted bundle": is_ban_of_promoted_bundle,
    "stalled stop": is_stalled_stop,
    "held by an ordering": is_held_by_ordering,
    "needless action": is_failure_of_needless_action,
    "timing": is_timing,
    "immobile dependent": is_ban_of_immobile_dependent,
    "immobile dependents": is_move_for_immobile_dependents,
    "dependent of the unpromoted role": is_dependent_of_unpromoted_role,
    "load": is_choice_by_load,
}
# Each returns the costs that it explains, or none if it does not apply.
COSTLY_DIFFERENCES: dict[str, Callable[[Comparison], set[str]]] = {
    "held promotion": costs_of_held_promotion,
    "completed failover": costs_of_completed_failover,
    "kept capacity": costs_of_kept_capacity,
}


def documented_difference(case: Comparison) -> str | None:
    return next((name for name, applies in DIFFERENCES.items() if applies(case)), None)


def costly_difference(case: Comparison, costs: set[str]) -> str | None:
    """The difference that explains the placement and all these costs."""
    for name, explain in COSTLY_DIFFERENCES.items():
        explained = explain(case)
        if explained and costs <= explained:
            return name
    return None
