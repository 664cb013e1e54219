"""Applies the suggestions of `relevo why` to stopped services, which must then run unless it knows no remedy."""

import argparse
import random
import re
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from .cluster import Cluster, discard
from .description import CLUSTERS, Architecture
from .transitions import Scheduler, settle

WALK_LENGTH = 3
# An answer that never knew a remedy would otherwise pass.
REPAIRED_SHARE_MIN = 0.85


def as_administered(cluster: Cluster) -> str:
    """The CIB, with the IDs that `pcs resource move` and `ban` give to their constraints."""
    cib = cluster.xml()
    configured = len(cluster.architecture.constraints)
    for number, statement in enumerate(cluster.constraints, configured):
        kind = "ban" if " -INFINITY " in statement else "prefer"
        cib = cib.replace(f'id="constraint-{number}"', f'id="cli-{kind}-{number}"')
    return cib


def suggestions(answer: str) -> list[list[str]]:
    """Each series of commands that the answer offers."""
    if "It will start once" in answer:
        return [[]]
    lists = re.findall(r"^(?:To change this|Or):\n((?:  .*\n)+)", answer, re.MULTILINE)
    return [[line.strip().split("   (")[0] for line in text.splitlines()] for text in lists]


def clean_up(cluster: Cluster, name: str) -> None:
    """The advice says to fix the cause first."""
    top = cluster.architecture.top
    discard(cluster.faults, lambda key: top(key[1].resource) == top(name))
    cluster.dead_remotes.discard(name)
    for place in cluster.failed_places():
        if top(place.resource) == top(name):
            cluster.erase_history(place)


@dataclass
class Administrator:
    scheduler: Scheduler
    why: str
    work: Path
    counts: Counter[str] = field(default_factory=Counter)

    def run(self, before: Cluster, command: str) -> Cluster:
        cluster = before.copy()
        match command.split():
            case ["pcs", "resource", "cleanup", name]:
                clean_up(cluster, name)
            case ["pcs", "resource", "clear", name]:
                cluster.constraints = [line for line in cluster.constraints if re.split("[ :]", line)[1] != name]
            case ["pcs", "resource", "move", name, node]:
                cluster = settle(self.scheduler, cluster.after(f"move {name} {node}")).cluster
                cluster.constraints.pop()
            case ["pcs", "resource", "enable", name]:
                cluster.overrides[name, "target-role"] = "Started"
            case ["pcs", "resource", "manage", name]:
                cluster.apply(f"undo unmanage {name}")
            case ["pcs", "resource", "meta", name, "maintenance=false"]:
                cluster.apply(f"undo maintain {name}")
            case ["pcs", "node", "unstandby", node]:
                cluster.overrides[f"node {node}", "standby"] = "off"
            case ["pcs", "node", "unmaintenance", node]:
                cluster.apply(f"undo maintain-node {node}")
            case ["pcs", "property", "set", "maintenance-mode=false"]:
                cluster.apply("undo maintain-all cluster")
            case ["pcs", "cluster", "start", node]:
                cluster.apply(f"return {node}")
            case _:
                self.counts["other commands"] += 1
        return settle(self.scheduler, cluster).cluster

    def repairs(self, cluster: Cluster, name: str, commands: list[str]) -> bool:
        for node in cluster.nodes_that_are("booting"):
            cluster = settle(self.scheduler, cluster.after(f"return {node}")).cluster
        for command in commands:
            cluster = self.run(cluster, command)
        return any(place.resource == name for place in cluster.roles)

    def check(self, cluster: Cluster, name: str, case: str) -> None:
        file = self.work / "why.xml"
        file.write_text(as_administered(cluster))
        answer = subprocess.run([self.why, file, name], capture_output=True, check=True, text=True).stdout

        # With `on-fail=ignore`, for example, the cluster does not know that the service is down.
        if "cannot start" not in answer.partition("\n")[0]:
            return

        # Only the faults that the cluster has met are in the CIB.
        cluster = cluster.copy()
        failed = cluster.failed_places()
        discard(cluster.faults, lambda key: key[1] not in failed)

        results = [self.repairs(cluster, name, commands) for commands in suggestions(answer)]
        if re.search(f"^  Root cause: {re.escape(name)} ", answer, re.MULTILINE):
            verdict = "wrong"
        elif results and all(results):
            verdict = "repaired"
        elif "No remedy is known" in answer:
            verdict = "no remedy"
        elif "Whether that is enough is not known" in answer:
            verdict = "uncertain"
        else:
            verdict = "wrong"

        self.counts[verdict] += 1
        if verdict != "repaired":
            print(f"{verdict}: {case}\n{answer}", flush=True)

    def walk(self, cluster: Cluster, dice: random.Random) -> None:
        events = []
        for _ in range(WALK_LENGTH):
            events.append(dice.choice(dice.choice([kind for kind in troubles(cluster) if kind])))
            cluster = settle(self.scheduler, cluster.after(events[-1])).cluster
            # A cluster that is shutting down needs no remedy.
            if all((node, "shutdown") in cluster.attributes for node in cluster.nodes_that_are("online")):
                return
            # In the model, the connection to a fenced remote node does not fail, so nothing restarts it.
            if cluster.nodes_that_are("fenced"):
                return

            if stopped := list(stopped_services(cluster)):
                self.check(cluster, dice.choice(stopped), f"{cluster.architecture.name} '{'; '.join(events)}'")


def troubles(cluster: Cluster) -> list[list[str]]:
    return [list(cluster.node_events()), list(cluster.failures()), list(cluster.commands())]


def stopped_services(cluster: Cluster) -> Iterator[str]:
    architecture = cluster.architecture
    running = {place.resource for place in cluster.roles}
    for name, resource in architecture.resources.items():
        is_single = resource.kind == "primitive" and architecture.top(name).kind in ("primitive", "group")
        if is_single and name not in running and not architecture.setting(name, "agent"):
            yield name


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("simulate", help="the program scheduler-simulate")
    parser.add_argument("why", help="the program scheduler-why")
    parser.add_argument("names", nargs="*", help="architectures; the default is all")
    parser.add_argument("--walks", type=int, default=2, metavar="N", help="random series for each architecture")
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_intermixed_args()

    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        administrator = Administrator(Scheduler(arguments.simulate, work), arguments.why, work)
        for name in arguments.names or sorted(file.stem for file in CLUSTERS.glob("*.arch")):
            healthy = settle(administrator.scheduler, Cluster(Architecture(CLUSTERS / f"{name}.arch"))).cluster
            for number in range(arguments.walks):
                administrator.walk(healthy, random.Random(f"{name} {arguments.seed} {number}"))

    counts = administrator.counts
    print(dict(counts))
    answers = counts.total() - counts["other commands"]
    return int(not answers or counts["wrong"] > 0 or counts["repaired"] < REPAIRED_SHARE_MIN * answers)


if __name__ == "__main__":
    sys.exit(main())
