"""Compares a scheduler with Pacemaker's recorded answers for each combination of a stuck resource and an event."""

import argparse
import re
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from .cluster import Cluster
from .description import Architecture, Statement
from .transitions import Scheduler, settle

SHAPES = Path(__file__).parent.parent / "stuck"
TABLE = SHAPES / "answers.txt"
HEADING = """\
# Pacemaker 3.0's answers, as `python3 -m runner.stuck --record` has written them. ../README.md explains the columns.
# SHAPE | EVENTS | ACTIONS | BROKEN ORDERINGS
"""
COMMON = """
nodes n1 n2 n3
defaults resource-stickiness=100
primitives fence agent=fence
"""


class Answer(NamedTuple):
    """What a scheduler does after the last event, until the cluster is at rest."""

    actions: list[str]
    violations: list[str]


class Difference(NamedTuple):
    """Cases in which Relevo may answer otherwise. It never breaks a further ordering."""

    # The first cell of the row in the manual that explains them.
    row: str
    cases: str
    # The further stops and demotions that Relevo may perform. Without any, it can only hold more.
    further: str = ""


DIFFERENCES = [
    Difference(
        "a ticket or quorum is lost, and a dependent is blocked, unmanaged or out of reach",
        r".*; (revoke site|lose n2 \+ lose n3)",
        further=r".*",
    ),
    Difference(
        "a blocked resource is ordered after a clone or a group, or its group after another resource",
        r"(clones|interleaved|(lower|middle|upper)-group|middle-(clone|promoted)|.*on-\w+) \| .*stop fails.*",
    ),
    Difference(
        "a blocked resource is ordered after an unmanaged one",
        r"(set|stack) \| unmanage b \+ fail c .*",
    ),
    Difference(
        "a stop or demotion cannot happen",
        r"(demotion|.*on-promoted) \| .*; (disable a-clone|change a|ban a-clone n2 .*)",
        further=r"stop a@n[23]",
    ),
    Difference(
        "a healthy primary cannot be demoted for a switchover",
        r"(demotion|group-on-promoted) \| .*; ban a-clone:Promoted .*",
    ),
    Difference(
        "an unmanaged instance keeps its interleaved partner on a node that the partner should leave",
        r"(on-)?interleaved \| unmanage b-clone; ban .*",
    ),
    Difference(
        "a promoted instance recovers below an unmanaged dependent, or its node shuts down",
        r"on-promoted \| unmanage b; (.*kill a|shutdown) .*",
    ),
    Difference(
        "the colocated prerequisite of an unmanaged resource has moved to another node",
        r"stack \| unmanage b; ban a n1",
    ),
]


def architecture_of(file: Path) -> Architecture:
    """A shape in which everything prefers n1, a failed stop blocks its resource, and `a` needs a ticket."""
    architecture = Architecture(file, COMMON)
    for resource in architecture.resources.values():
        if resource.kind == "primitive":
            resource.settings = resource.settings | {"stop.on-fail": "block"}

    for top in architecture.tops:
        architecture.add(Statement.parse(f"locate {top.name} 20 n1"))
        architecture.add(Statement.parse(f"locate {top.name} 10 n2"))
    architecture.add(Statement.parse(f"ticket {architecture.top('a').name} site loss-policy=stop"))
    architecture.tickets.append("site")
    return architecture


def subject(architecture: Architecture, primitive: str) -> str:
    """The resource that an administrator names to change a primitive: its own clone, if it has one."""
    parent = architecture.resources[primitive].parent
    return parent if parent and architecture.resources[parent].kind == "clone" else primitive


def holders(healthy: Cluster) -> Iterator[str]:
    """The ways in which a dependent of `a` gets stuck."""
    architecture = healthy.architecture
    for name in ("b", "c"):
        node = min(place.node for place in healthy.roles if place.resource == name)
        yield f"unmanage {subject(architecture, name)}"
        yield f"fail {name} {node} + stop fails {name} {node}"
        if node != "n1":
            yield from (f"maintain {name}", f"maintain-node {node}")
    if "m" in architecture.resources:
        yield "unmanage b + maintain m"
    yield f"unmanage {subject(architecture, 'b')} + fail c n1 + stop fails c n1"


def until_stuck(scheduler: Scheduler, start: Cluster) -> Cluster:
    """The state in which a stop has just failed, if one does. Both schedulers reach it in the same way."""
    rested = settle(scheduler, start)
    for steps in range(1, rested.steps):
        cluster = settle(scheduler, start, steps).cluster
        if any(cluster.histories[place]["last_failure_0"].task == "stop" for place in cluster.failed_places()):
            return cluster
    return rested.cluster


def demands(architecture: Architecture) -> Iterator[str]:
    """The reasons for which `a` has to give up its role on n1."""
    top = architecture.top("a").name
    yield from (f"ban {top} n1", f"disable {subject(architecture, 'a')}", "kill a n1", "kill a n1 + kill c n1")
    yield from ("change a", "standby n1", "shutdown n1", "lose n1", "lose n2 + lose n3", "revoke site")
    if architecture.top("a").kind == "clone":
        yield f"ban {top} n2 + kill a n1"
    if architecture.promoted_max("a"):
        yield from (f"ban {top}:Promoted n1", f"ban {top}:Promoted n1 + kill d n1")


def answers(scheduler: Scheduler) -> Iterator[tuple[str, Answer]]:
    for file in sorted(SHAPES.glob("*.arch")):
        healthy = settle(scheduler, Cluster(architecture_of(file))).cluster
        for holder in holders(healthy):
            stuck = until_stuck(scheduler, healthy.after(holder))
            for demand in demands(healthy.architecture):
                # The failure of a resource needs a monitor that finds it.
                killed = {(words[1], words[2]) for words in map(str.split, demand.split(" + ")) if words[0] == "kill"}
                if not killed <= stuck.monitors.keys():
                    continue

                run = settle(scheduler, stuck.after(demand))
                actions = sorted(action.label for action in run.changes if action.place.resource != "fence")
                yield f"{file.stem} | {holder}; {demand}", Answer(actions, sorted(run.cluster.violations))


def record(scheduler: Scheduler) -> None:
    rows = [" | ".join([case, *(", ".join(cell) or "-" for cell in answer)]) for case, answer in answers(scheduler)]
    TABLE.write_text(HEADING + "".join(f"{row}\n" for row in rows))


def recorded() -> dict[str, Answer]:
    table = {}
    for line in TABLE.read_text().splitlines():
        if not line.startswith("#"):
            case, *cells = line.rsplit(" | ", 2)
            table[case] = Answer(*([] if cell == "-" else cell.split(", ") for cell in cells))
    return table


def faults(case: str, ours: Answer, reference: Answer) -> Iterator[str]:
    """What is wrong with our answer."""
    yield from sorted(set(ours.violations) - set(reference.violations))

    added = Counter(ours.actions) - Counter(reference.actions)
    omitted = Counter(reference.actions) - Counter(ours.actions)
    differences = [difference for difference in DIFFERENCES if re.fullmatch(difference.cases, case)]
    if not differences:
        yield from (f"adds {action}" for action in added)
        yield from (f"omits {action}" for action in omitted)
        return

    for action in added:
        is_permitted = any(re.fullmatch(difference.further, action) for difference in differences)
        if action.startswith("fence ") or (action.startswith(("stop ", "demote ")) and not is_permitted):
            yield f"adds {action}"


def check(scheduler: Scheduler) -> bool:
    table = recorded()
    ours = dict(answers(scheduler))
    problems = [f"{case}: only one scheduler reaches this case" for case in sorted(table.keys() ^ ours.keys())]
    for case in sorted(table.keys() & ours.keys()):
        if found := list(faults(case, ours[case], table[case])):
            problems.append(f"{case}: {', '.join(found)}")

    equal = sum(ours.get(case) == answer for case, answer in table.items())
    print(*problems, f"{len(table)} cases, {equal} equal, {len(problems)} failed", sep="\n")
    return bool(table) and not problems


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("simulate", help="a crm_simulate program")
    parser.add_argument("--record", action="store_true", help="replace the table with the answers of that program")
    arguments = parser.parse_args()

    with tempfile.TemporaryDirectory() as directory:
        scheduler = Scheduler(arguments.simulate, Path(directory))
        if arguments.record:
            record(scheduler)
            return 0
        return 0 if check(scheduler) else 1


if __name__ == "__main__":
    sys.exit(main())
