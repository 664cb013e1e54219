"""Random plans that leave the active node its quorum."""

from dataclasses import dataclass, replace
from random import Random

from ..configuration import FENCING_DELAY_S, PRIORITY_DELAY_S, SHARED_DEVICE, Setup
from ..faults import INSTANT, UPSTREAM_PROCESS_NAMES
from ..plan import Plan, Step

ROLES = ("dc", "member", "active", "standby", "spare")

# The timeout of an operation, and how long the others wait for a controller that has crashed.
DEFAULT_TIMEOUT_S = 20
# When pacemakerd kills a controller that hangs.
HEARTBEAT_TIMEOUT_S = 25
# How far the length of a fault may be from a timeout.
SPREAD_S = 1.5
# In a pair, an outage that ends this close to the detection time can cause a split that only the standby notices.
# On both stacks, the standby then fences the active node.
SHORT_SPLIT_S = 0.3
BEYOND_DELAYS_S = PRIORITY_DELAY_S + FENCING_DELAY_S + 2
STATE_DIRECTORIES = ("/var/lib/pacemaker", "/var/lib/corosync")


@dataclass(frozen=True)
class Choice:
    weight: int
    kind: str
    arguments: tuple[str, ...]
    # The fault lasts about as long as one of these.
    timeouts: tuple[float, ...]


def disk_faults(setup: Setup) -> list[Choice]:
    """The faults that do not cost a node its vote."""
    timeouts = (setup.primary_timeout_s, DEFAULT_TIMEOUT_S, HEARTBEAT_TIMEOUT_S)
    return [
        Choice(4, "stuck", ("/var/lib", *STATE_DIRECTORIES), timeouts),
        Choice(2, "full", ("/var/lib",), timeouts),
        Choice(2, "readonly", STATE_DIRECTORIES, timeouts),
    ]


def all_faults(setup: Setup) -> list[Choice]:
    ring = (setup.token_s, setup.detection_s, setup.detection_s, setup.primary_timeout_s)
    outage: tuple[float, ...] = (*ring, setup.detection_s + PRIORITY_DELAY_S)
    if setup.upstream_nodes and setup.has_fence_races:
        # Upstream's active node does not notice a split that ends at once, and its links take 2 s to return.
        outage = (setup.token_s - 1, setup.primary_timeout_s, setup.detection_s + PRIORITY_DELAY_S)
    stall = (setup.token_s, setup.primary_timeout_s, DEFAULT_TIMEOUT_S, HEARTBEAT_TIMEOUT_S)
    pacemaker: tuple[str, ...] = ("controld", "controld", "pacemakerd")
    if setup.upstream_nodes:
        pacemaker += tuple(UPSTREAM_PROCESS_NAMES)

    return [
        *disk_faults(setup),
        Choice(1, "stuck", ("agents",), stall),
        Choice(2, "full", ("/run", "/dev/shm"), stall),
        Choice(2, "nofork", ("",), stall),
        Choice(3, "hang", pacemaker, stall),
        Choice(2, "hang", ("corosync",), ring),
        Choice(3, "kill", (*pacemaker, "pacemakerd controld"), INSTANT),
        Choice(2, "kill", ("corosync", "corosync", "pacemakerd controld corosync"), INSTANT),
        Choice(1, "crashloop", ("controld", "corosync"), ring),
        Choice(2, "port", ("3", "10", "30"), stall),
        Choice(4, "port", ("100",), outage),
        Choice(2, "partition", ("deaf", "mute"), outage),
        Choice(2, "flap", ("0.3 1", "1 1", f"{setup.token_s:g} 2"), outage),
        Choice(5, "host", ("cut heal", "freeze thaw", "kill boot"), outage),
        Choice(2, "reboot", ("",), (0, *ring)),
        Choice(1, "fence", ("",), INSTANT),
        Choice(2, "remove", ("",), (0, setup.token_s)),
    ]


def choices(setup: Setup) -> list[str]:
    return sorted({choice.kind for choice in all_faults(setup)})


def random_plan(random: Random, setup: Setup, allowed: list[str]) -> Plan:
    device_node = random.choice(("active", "standby", "spare"))
    arrangement = Step(0, 0, "arrange", random.choice(("dc", "member")), device_node)
    faults = [without_short_split(step, setup) for step in random_faults(random, setup, allowed)]
    return [arrangement, *circumstances(random, setup, faults), *faults]


def without_short_split(step: Step, setup: Setup) -> Step:
    """Prolongs a one-way outage of a pair that would end at the moment at which it is detected."""
    is_close = step.duration is not None and abs(step.duration - setup.detection_s) <= SHORT_SPLIT_S
    if setup.has_fence_races and step.kind == "partition" and is_close:
        return replace(step, duration=round(setup.detection_s + 2 * SHORT_SPLIT_S, 1))
    return step


def random_faults(random: Random, setup: Setup, allowed: list[str]) -> Plan:
    target, other = ("standby", "spare") if setup.node_count == 2 or random.random() < 0.65 else ("spare", "standby")
    candidates = [choice for choice in all_faults(setup) if choice.kind in allowed]
    first = random_step(random, candidates, target, 0.5)
    plan = [first]

    # An administrator would not continue a removal if the node failed meanwhile. As upstream, a pair's standby that is
    # cut off at the end of its shutdown is not fenced, and so it fences the active node.
    played_alone = ["remove", "reboot"] if setup.has_fence_races else ["remove"]
    # An upstream standby that rejoins while it cannot create processes fails its probes, which restarts the services.
    if setup.upstream_nodes:
        played_alone.append("nofork")
    if first.kind not in played_alone and random.random() < 0.3:
        candidates = [choice for choice in candidates if choice.kind not in (first.kind, *played_alone)]
        if candidates:
            plan.append(random_step(random, candidates, target, round(random.uniform(0.5, setup.detection_s), 1)))

    # Upstream's Corosync cannot form a ring without its disk, so the active node would lose its quorum.
    keeps_vote = not (setup.upstream_nodes or setup.has_upstream_corosync)
    disks = [choice for choice in disk_faults(setup) if choice.kind in allowed]
    if setup.node_count > 2 and keeps_vote and disks and random.random() < 0.25:
        plan.insert(0, random_step(random, disks, other, 0))
    return plan


def random_step(random: Random, candidates: list[Choice], target: str, start: float) -> Step:
    [choice] = random.choices(candidates, [choice.weight for choice in candidates])
    duration = random.choice(choice.timeouts)
    if duration:
        duration = round(duration + random.uniform(-SPREAD_S, SPREAD_S), 1)
    return Step(start, duration, choice.kind, target, random.choice(choice.arguments))


def circumstances(random: Random, setup: Setup, faults: Plan) -> Plan:
    """Agents that write and a slow fence device, until the cluster has reacted to the faults."""
    duration = round(max(step.start + max(step.duration or 0, setup.detection_s) for step in faults) + 3)
    plan = []
    # Not in every round: each change makes the DC schedule again, which can hide a stall.
    if random.random() < 0.7:
        plan.append(Step(0, duration, "attributes", "active"))
    if random.random() < 0.6:
        # Upstream lets a running monitor finish before it fences, so the fencing delay has to cover the monitor.
        seconds = random.choice((2, 7) if setup.upstream_nodes else (7, BEYOND_DELAYS_S, BEYOND_DELAYS_S))
        plan.append(Step(0, duration, "slow", "active", f"{SHARED_DEVICE} monitor {seconds}"))
    if random.random() < 0.3:
        plan.append(Step(0, duration, "slow", "active", f"{SHARED_DEVICE} reboot {random.choice((1, 4))}"))
    return plan
