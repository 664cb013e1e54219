"""Asks a scheduler for transitions, and executes them until the cluster is at rest."""

import hashlib
import os
import shlex
import sqlite3
import subprocess
import xml.etree.ElementTree as ET
import zlib
from collections import Counter
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path

from .cluster import ROLE_AFTER, Action, Cluster, Place
from .description import attributes
from .orderings import Moment, broken_orderings
from .services import Service, is_wanted, offers, services

TRANSITIONS_MAX = 20
Graph = dict[str, Action]


@lru_cache(maxsize=256)
def parse_graph(text: bytes) -> Graph:
    graph = {}
    for synapse in ET.fromstring(text):
        element = synapse.findall("action_set/*")[0]
        primitive = {name: value for child in element.iter("primitive") for name, value in child.items()}
        graph[element.attrib["id"]] = Action(
            task=element.attrib["operation"],
            place=Place(primitive.get("id", ""), element.get("on_node", "")),
            agent=attributes({name: primitive.get(name, "") for name in ("class", "provider", "type")}),
            variables={
                name: value
                for child in element.iter("attributes")
                for name, value in child.items()
                if name not in ("crm_feature_set", "pcmk_external_ip")
            },
            inputs=frozenset(trigger.attrib["id"] for trigger in synapse.findall("inputs/trigger/*")),
            is_pseudo=element.tag == "pseudo_event",
            survives_abort=int(synapse.get("priority", 0)) >= 1_000_000,
        )
    return graph


class NoPlanError(Exception):
    """A scheduler has refused its input, or has crashed."""

    def __init__(self, scheduler: "Scheduler") -> None:
        super().__init__(f"{scheduler.command} gives no plan")
        self.scheduler = scheduler


class Scheduler:
    def __init__(self, command: str, work: Path, cache_file: str = ":memory:") -> None:
        self.command = command
        self.work = work
        self.environment = {"PATH": os.environ["PATH"], "LC_ALL": "C", "TZ": "UTC", "CIB_shadow_dir": str(work)}
        self.answers = sqlite3.connect(cache_file, isolation_level=None, timeout=60)
        self.answers.executescript(
            "PRAGMA journal_mode=WAL; PRAGMA synchronous=OFF; "
            "CREATE TABLE IF NOT EXISTS answers (question PRIMARY KEY, graph)"
        )

    def plan(self, cib: str) -> Graph:
        question = hashlib.md5((self.command + cib).encode()).digest()
        if row := self.answers.execute("SELECT graph FROM answers WHERE question = ?", [question]).fetchone():
            return parse_graph(zlib.decompress(row[0]))
        source = self.work / "cib"
        answer = self.work / "graph"
        source.write_text(cib)
        answer.unlink(missing_ok=True)
        subprocess.run(
            [*shlex.split(self.command), "-x", source, "-Q", "-R", "-G", answer],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            check=False,
            env=self.environment,
        )
        if not answer.exists():
            raise NoPlanError(self)

        text = answer.read_bytes()
        self.answers.execute("INSERT OR IGNORE INTO answers VALUES (?, ?)", [question, zlib.compress(text, 1)])
        return parse_graph(text)


@dataclass
class Run:
    """How one scheduler has brought a cluster to rest."""

    cluster: Cluster
    # These lacked a primary from the beginning, so their first stop costs nothing.
    broken: set[Service]
    plans: dict[str, Graph] = field(default_factory=dict)
    trace: list[str] = field(default_factory=list)
    changes: list[Action] = field(default_factory=list)
    steps: int = 0

    def execute(self, graph: Graph, steps_max: float | None) -> None:
        """Performs all actions that are ready at once, step by step."""
        done: set[str] = set()
        is_aborted = False
        # The result of an earlier action aborts the transition, but only after its first actions have been sent.
        is_overtaken = bool(self.cluster.in_flight)
        self.cluster.finish()

        while ready := [
            key
            for key, action in graph.items()
            if key not in done and action.inputs <= done and (action.survives_abort or not is_aborted)
        ]:
            ready = [key for key in ready if graph[key].is_pseudo] or sorted(ready, key=lambda key: graph[key].label)
            done.update(ready)
            changes = [graph[key] for key in ready if is_change(graph[key])]
            if changes and self.steps + 0.5 == steps_max:
                for action in [action for action in changes if action.task in ROLE_AFTER]:
                    self.cluster.begin(action)
                self.steps += 1
                return
            before = offers(self.cluster) if changes else set()
            for action in changes:
                broken = broken_orderings(self.cluster, action, Moment(graph.values(), changes))
                self.cluster.violations |= Counter(set(broken))
            is_aborted |= is_overtaken and not graph[ready[0]].is_pseudo
            is_aborted |= not all([self.cluster.perform(graph[key]) for key in ready])
            if changes:
                self.count_interruptions(before, changes)
                self.changes += changes
                self.trace.append(", ".join(action.label for action in changes))
                self.steps += 1
                is_aborted |= self.steps == steps_max

        if not is_aborted and any(is_change(graph[key]) for key in graph.keys() - done):
            self.cluster.interruptions["a transition stalls"] = 1

    def count_interruptions(self, before: set[Service], changes: list[Action]) -> None:
        migrating = {action.place.resource for action in changes if action.task == "migrate_to"}
        lost = before - offers(self.cluster) - self.broken
        self.broken -= {
            (action.place.resource, role, action.place.node)
            for action in changes
            if action.task == "stop"
            for role in ("Started", "Promoted")
        }
        for resource, role, node in lost:
            if role == "Promoted" and not is_wanted(self.cluster, (resource, role, node)):
                continue
            verb = "demote" if role == "Promoted" else "migrate" if resource in migrating else "stop"
            self.cluster.interruptions[f"{verb} {resource}"] += 1
            if verb == "stop" and self.cluster.architecture.setting(resource, "allow-migrate"):
                self.cluster.interruptions[f"migrate {resource}"] += 1


def is_change(action: Action) -> bool:
    return not action.is_pseudo and (action.task in ROLE_AFTER or action.task in ("stonith", "do_shutdown"))


def settle(scheduler: Scheduler, start: Cluster, steps_max: float | None = None) -> Run:
    run = Run(
        start.copy(),
        {(resource, offered, node) for resource, role, node in services(start) for offered in ("Started", role)}
        - offers(start),
    )
    for number in range(TRANSITIONS_MAX):
        if not run.cluster.nodes_that_are("online") or (steps_max and run.steps >= steps_max):
            return run
        cib = run.cluster.xml()
        steps = run.steps
        is_repeated = cib in run.plans
        graph = run.plans[cib] = scheduler.plan(cib)
        if all(action.is_pseudo for action in graph.values()) and not run.cluster.in_flight:
            return run
        run.trace.append(f"(plan {number})")
        run.execute(graph, steps_max)
        if is_repeated and run.steps == steps:
            return run

    run.cluster.violations["never rests"] = 1
    return run
