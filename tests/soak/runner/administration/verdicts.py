"""What a step did to one stack, and in which ways Relevo did worse than upstream."""

import time
from collections import Counter
from dataclasses import dataclass, replace
from enum import StrEnum

from .stack import Stack

# How much later than upstream Relevo may start a service. This covers the phase of a monitor, and a loaded machine.
LATER_S = 10
SETTINGS = ("resources//primitive", "constraints/*", "rsc_defaults//nvpair")


class Verdict(StrEnum):
    TWICE = "twice"
    FENCED = "fenced"
    INTERRUPTED = "interrupted"
    LOST = "lost"
    LATER = "later"
    FAILED = "failed"


@dataclass(frozen=True)
class Effects:
    error: str | None
    duplicates: list[str]
    fencings: Counter[str]
    # Services with their hosts: those that ran before the step and were stopped, and those that run now.
    interrupted: set[tuple[str, str]]
    instances: set[tuple[str, str]]
    # When each service was last started, in seconds since the step began.
    started_s: dict[str, float]
    settings: set[str]
    # Members that the CIB does not list. Upstream sometimes deletes an absent node that has no name in corosync.conf,
    # and then starts its resources without the fencing that is due.
    unlisted: set[str]


class Watch:
    """Observes one stack from the beginning of a step."""

    def __init__(self, stack: Stack) -> None:
        self.error: str | None = None
        self.unlisted: set[str] = set()
        self._stack = stack
        self._fencings = stack.fencings()
        self._instances = stack.instances()
        self._began = time.time()

    def effects(self) -> Effects:
        stack = self._stack
        duplicates = []
        released = set()
        started_s = {}
        for entry in stack.ledger.entries(self._began):
            match entry.split():
                case [_, _, "TWICE", *_]:
                    duplicates.append(entry.strip())
                case [_, host, "releases", service]:
                    released.add((service, host))
                case [seconds, _, "takes", service]:
                    started_s[service] = float(seconds)

        elements = [element for path in SETTINGS for element in stack.cib.findall(f"configuration/{path}")]
        return Effects(
            error=self.error,
            duplicates=duplicates,
            fencings=stack.fencings() - self._fencings,
            interrupted=released & self._instances,
            instances=stack.instances(),
            started_s=started_s,
            settings={f"{one.get('name', one.get('id'))} {one.get('score', '')}".strip() for one in elements},
            unlisted=self.unlisted,
        )


def judge(relevo: Effects, upstream: Effects) -> dict[Verdict, str]:
    verdicts = {}
    if relevo.duplicates:
        verdicts[Verdict.TWICE] = relevo.duplicates[0]
    if upstream.error:
        return verdicts

    if more := [host for host in relevo.fencings - upstream.fencings if host not in upstream.unlisted]:
        verdicts[Verdict.FENCED] = " ".join(more)
    # A node that is cut off may or may not stop its services before the fencing ends them, on either stack.
    spared = {(service, host) for service, host in relevo.interrupted if host not in upstream.fencings}
    if interrupted := spared - upstream.interrupted:
        verdicts[Verdict.INTERRUPTED] = describe(interrupted)
    if complaint := lateness(relevo, upstream):
        verdicts[Verdict.LATER] = complaint

    # After an error, the settings are those of the previous step.
    if relevo.error:
        verdicts[Verdict.FAILED] = relevo.error
    elif lost := sorted(upstream.settings - relevo.settings):
        verdicts[Verdict.LOST] = f"{len(lost)} settings, such as {lost[0]}"
    return verdicts


def notices_extra_fencing() -> bool:
    """The self-test of the exception for a node that upstream has deleted: it excuses the fencing of no other node."""
    upstream = Effects(None, [], Counter(), set(), set(), {}, set(), unlisted={"nodo3"})
    relevo = replace(upstream, fencings=Counter(["nodo2", "nodo3"]), unlisted=set())
    return judge(relevo, upstream) == {Verdict.FENCED: "nodo2"}


def notices_extra_interruption() -> bool:
    """The self-test of the exception for a host that upstream has fenced: it excuses no stop on another host."""
    upstream = Effects(None, [], Counter(["nodo3"]), set(), set(), {}, set(), set())
    relevo = replace(upstream, interrupted={("app", "nodo2"), ("primary", "nodo3")})
    return judge(relevo, upstream) == {Verdict.INTERRUPTED: "app on nodo2"}


def lateness(relevo: Effects, upstream: Effects) -> str | None:
    if missing := upstream.instances - relevo.instances:
        return f"not running: {describe(missing)}"

    for service, upstream_s in upstream.started_s.items():
        relevo_s = relevo.started_s.get(service, 0)
        if relevo_s > upstream_s + LATER_S:
            return f"{service} started after {relevo_s:.0f} s instead of {upstream_s:.0f} s"
    return None


def divergence(relevo: Effects, upstream: Effects) -> str | None:
    """Why further steps on these clusters could not be compared."""
    if upstream.error:
        return f"upstream failed: {upstream.error}"
    if forgotten := upstream.unlisted & set(relevo.fencings - upstream.fencings):
        return f"upstream has deleted {' '.join(sorted(forgotten))} from its CIB"
    if more := relevo.instances - upstream.instances:
        return f"only Relevo runs {describe(more)}"
    if relevo.settings != upstream.settings:
        return "the configurations differ"
    return None


def describe(instances: set[tuple[str, str]]) -> str:
    return ", ".join(f"{service} on {host}" for service, host in sorted(instances))
