"""Plans: which steps an administrator can take in which state, as text and chosen at random.

A plan depends only on its seed. It has no step whose result on upstream would be unsafe or a matter of chance.
"""

from dataclasses import dataclass, field
from itertools import product
from random import Random

from .configuration import FAVOURED, HOSTS, PLACED_BY, Form

# The name of a method of `Administrator`, and its arguments.
Step = tuple[str, ...]
Plan = list[Step]

# The relative frequencies of the kinds of steps that differ from 1.
WEIGHTS = {"start": 5, "stop": 3, "add": 3, "power": 2, "firewall": 2, "restore": 2, "reinstall": 2, "restart": 1.5}
# How much likelier a stop is after a stop, so that whole clusters are shut down.
SHUTDOWN_FACTOR = 4
# The same for a change while a node misses it, and for the end of maintenance mode.
URGENCY_FACTOR = 4


@dataclass
class State:
    """What the steps so far should have led to."""

    members: set[str] = field(default_factory=set)
    running: set[str] = field(default_factory=set)
    # The hosts that have the latest configuration.
    current: set[str] = field(default_factory=set)
    is_in_maintenance: bool = False
    # The numbers of the steps after which a configuration was saved that can be restored.
    checkpoints: list[str] = field(default_factory=list)
    taken: Plan = field(default_factory=list)

    def choices(self) -> list[Step]:
        if not self.members:
            return list(product(["setup"], Form, "23"))

        running = sorted(self.running)
        steps: list[Step] = list(product(["start"], sorted(self.members - self.running)))
        # A node that stops in maintenance mode leaves its resources running, so it has to return before the mode ends.
        if self.is_in_maintenance:
            steps.append(("maintenance", "false"))
        else:
            steps += product(["stop"], running)

        # If two copies were changed separately, the winner would depend on how often each stack raises the epoch.
        if self.running & self.current:
            steps += product(["change"], running)
            steps += product(["prefer"], PLACED_BY, sorted(self.members))

        if self.running == self.members:
            steps += product(["restart", "replace", "cleanup", "refresh"], running)
            steps += product(["firewall"], running, ["drop", "reject"], ["brief"])
            if not self.is_in_maintenance:
                steps += self._disruptions()
        return steps

    def _disruptions(self) -> list[Step]:
        """The steps that need a complete cluster that manages its resources."""
        members = sorted(self.members)
        unfavoured = sorted(self.members - {FAVOURED})
        is_pair = len(members) == 2

        steps: list[Step] = [("maintenance", "true")]
        steps += product(["crash"], ["app", "vm"])
        steps += product(["power", "push", "rename"], members)
        steps += product(["restore"], self.checkpoints)
        steps += product(["reinstall"], members, "0135")
        steps += product(["firewall"], unfavoured if is_pair else members, ["drop", "reject"], ["lasting"])
        steps += product(["add"], sorted(set(HOSTS) - self.members))
        if not is_pair:
            steps += product(["remove"], unfavoured, ["everywhere", "corosync"])
        return steps

    def take(self, step: Step) -> None:
        match step:
            case ("setup", _, count):
                self.members = set(HOSTS[: int(count)])
                self.running = set(self.members)
                self.current = set(self.members)
            case ("start" | "add", host):
                self.members.add(host)
                self.running.add(host)
            case ("stop" | "power", host) | ("firewall", host, _, "lasting"):
                self.running.remove(host)
            case ("remove", host, _):
                self.members.remove(host)
                self.running.remove(host)
                self.current.remove(host)
            case ("change" | "prefer", *_):
                self.current = set(self.running)
            case ("maintenance", value):
                self.is_in_maintenance = value == "true"
            case ("rename", _):
                # The device would fence the running host under its former name.
                self.checkpoints.clear()

        self.taken.append(step)
        if self.running & self.current:
            self.current |= self.running
        if self.running == self.members and not self.is_in_maintenance:
            self.checkpoints.append(str(len(self.taken)))

    def weight(self, kind: str) -> float:
        weight = WEIGHTS.get(kind, 1)
        if kind == "stop" and self.taken[-1][0] == "stop":
            return weight * SHUTDOWN_FACTOR
        if kind == "change" and self.current != self.running:
            return weight * URGENCY_FACTOR
        if kind == "maintenance" and self.is_in_maintenance:
            return weight * URGENCY_FACTOR
        return weight


def random_plan(random: Random, length: int) -> Plan:
    state = State()
    for _ in range(length):
        choices = state.choices()
        kinds = sorted({step[0] for step in choices})
        [kind] = random.choices(kinds, [state.weight(kind) for kind in kinds])
        state.take(random.choice([step for step in choices if step[0] == kind]))
    return state.taken


def parse(text: str) -> Plan:
    state = State()
    for part in text.split(";"):
        step = tuple(part.split())
        if step not in state.choices():
            raise ValueError(f"'{part.strip()}' is not possible at that point; use one of: {show(state.choices())}")
        state.take(step)
    return state.taken


def show(plan: Plan) -> str:
    return "; ".join(" ".join(step) for step in plan)
