"""Plans: the steps of one round, as text and chosen at random."""

import re
from dataclasses import dataclass
from random import Random

from .configuration import REMOTE, Setup, Topology
from .faults import ACTIONS, KINDS

ROLES = ("dc", "member", "primary", "app", "idle")
LASTING = "lasting"
SHARE_OF_LASTING_ROUNDS = 0.15

# Combined with other steps, these may rightly lose a change or the record of a running resource.
PLAYED_ALONE = ("blackout", "restore")
# The kinds from which a cluster can recover without fencing.
WITHOUT_FENCING = (*PLAYED_ALONE, "host", "kill", "loss", "crash", "standby", "stop", "move", "ban")
# The kinds that apply to a remote node, with their arguments if those differ.
ON_REMOTE_NODE: dict[str, tuple[str, ...]] = {
    **dict.fromkeys(("host", "partition", "loss", "mtu", "standby", "stop", "fence"), ()),
    "kill": ("remoted",),
    "hang": ("remoted",),
    "crash": ("job",),
    "fail": ("job start", "job stop", "job monitor"),
}

# Each leaves the cluster a quorum and a fence device, so it has to recover while the fault lasts.
LASTING_PLANS = (
    # A failure that expires while an agent hangs is not recovered, by upstream either, so two plans keep theirs.
    "0 lasting remember dc web; 0 lasting remember dc db; 1 lasting stuck app agents; 2 0 crash app app",
    "0 lasting remember dc db; 1 lasting stuck idle agents; 5 0 crash primary primary",
    "0 lasting crashloop app corosync; 0.5 0 crash app app",
    "0 lasting crashloop app controld; 0.5 0 crash app app",
    "0 lasting hang app corosync; 1 0 crash app app",
    "0 lasting hang dc controld; 1 0 crash app app",
    "0 lasting full dc /var/lib; 1 0 crash primary primary",
    "0 lasting host app freeze thaw",
    "0 lasting partition primary both",
    "0 4 move member web; 6 lasting stuck dc /var/lib/pacemaker; 7 lasting host member kill boot",
)
LASTING_PLANS_OF_TOPOLOGY = {
    Topology.QDEVICE: ("0 lasting arbiter dc all; 15 0 crash app app",),
    Topology.LEVELS: (
        "0 lasting strip dc jammed; 1 lasting host app freeze thaw",
        "0 lasting strip dc silent; 1 lasting host primary kill boot",
    ),
    Topology.REMOTE: (
        f"0 lasting host {REMOTE} freeze thaw",
        f"0 lasting partition {REMOTE} both; 1 0 crash {REMOTE} job",
    ),
}


@dataclass(frozen=True)
class Step:
    start: float
    # None: until the services have recovered.
    duration: float | None
    kind: str
    target: str
    arguments: str = ""

    def __str__(self) -> str:
        duration = LASTING if self.duration is None else f"{self.duration:g}"
        return f"{self.start:g} {duration} {self.kind} {self.target} {self.arguments}".strip()


Plan = list[Step]


def parse(text: str) -> Plan:
    plan = []
    for part in text.split(";"):
        match = re.fullmatch(rf"([\d.]+) ([\d.]+|{LASTING}) (\w+) (\w+) ?(.*)", " ".join(part.split()))
        if match is None:
            raise ValueError(f"'{part}' is not START DURATION KIND TARGET [ARGUMENT...]")
        start, duration, kind, target, arguments = match.groups()
        if kind not in KINDS:
            raise ValueError(f"unknown kind of step '{kind}'; use one of: {', '.join(KINDS)}")
        plan.append(Step(float(start), None if duration == LASTING else float(duration), kind, target, arguments))
    return plan


def show(plan: Plan) -> str:
    return "; ".join(map(str, plan))


def choices(setup: Setup) -> list[str]:
    """What random plans for this cluster are made of: kinds of steps, and LASTING."""
    if not setup.has_fencing:
        return list(WITHOUT_FENCING)
    names = [name for name, kind in KINDS.items() if kind.weight]
    if setup.topology != Topology.QDEVICE:
        names.remove("arbiter")
    return [*names, LASTING]


def random_plan(random: Random, setup: Setup, allowed: list[str]) -> Plan:
    kinds = [name for name in allowed if name != LASTING]
    if not kinds or (LASTING in allowed and random.random() < SHARE_OF_LASTING_ROUNDS):
        specific = LASTING_PLANS_OF_TOPOLOGY.get(setup.topology)
        return parse(random.choice(specific if specific and random.random() < 0.5 else LASTING_PLANS))

    first = random_step(random, setup, kinds, 0.2)
    if first.kind in PLAYED_ALONE:
        return [first]

    plan = [first]
    # Not in every round: each change makes the DC schedule again, which can hide a stall.
    if random.random() < 0.35:
        plan.append(Step(0, 8, "writes", "dc"))
    if setup.has_fencing:
        plan += running_actions(random)
        kinds = [name for name in kinds if name not in PLAYED_ALONE]
        start = first.start
        for _ in range(random.randint(1, 4)):
            start = round(start + random.choice((0, 0.1, 1, 2, 4)) * random.random(), 2)
            plan.append(random_step(random, setup, kinds, start))
    elif first.kind == "crash":
        plan.append(Step(8, 0, "resource", "dc", "cleanup"))
    return sorted(plan, key=lambda step: step.start)


def running_actions(random: Random) -> Plan:
    """Slow agents and a switchover, so that faults meet actions in flight."""
    actions = random.sample(ACTIONS, random.randint(0, 4))
    plan = [Step(0, 10, "slow", "dc", f"{action} {random.choice((1, 2, 4))}") for action in actions]
    if random.random() < 0.5:
        plan.append(Step(0.1, random.choice((2, 5, 8)), "standby", random.choice(("app", "primary"))))
    return plan


def random_step(random: Random, setup: Setup, kinds: list[str], start: float) -> Step:
    [name] = random.choices(kinds, [KINDS[name].weight for name in kinds])
    target = random.choice(ROLES)
    arguments = KINDS[name].arguments
    if REMOTE in setup.hosts and name in ON_REMOTE_NODE and random.random() < 0.35:
        target = REMOTE
        arguments = ON_REMOTE_NODE[name] or arguments
    return Step(start, random.choice(KINDS[name].durations), name, target, random.choice(arguments))
